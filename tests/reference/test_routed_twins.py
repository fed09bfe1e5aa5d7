"""Checks specifications on edges that are alike except for the last. The reductions check only two that are alike."""

from random import Random

import pytest

from tests.reference.routed import RoutedNetwork
from tests.reference.routed_series import checked, differences
from tests.reference.routed_specs import random_spec
from tests.reference.routed_twins import topology_with_odd_edge
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(14))
@pytest.mark.sample(5)
def test_the_reductions_keep_a_destination_that_differs(seed):
    rng = Random(f"odd destination {seed}")
    topology = topology_with_odd_edge(rng, seed)
    network = RoutedNetwork(topology)
    topology["specs"] = [random_spec(rng, network, f"spec{number}") for number in range(2)]
    assert differences(topology, checked(topology, "auto", is_reduced=True)) == []
