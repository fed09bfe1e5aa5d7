"""Runs a seeded sample of the series about specifications in tolerated failures."""

import pytest

from tests.reference.tolerated_specs import KINDS, compare
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(3)
def test_check_agrees_with_the_reference_and_with_the_same_failures_as_colours(seed, kind):
    assert compare(seed * len(KINDS) + KINDS.index(kind)).wrong == []
