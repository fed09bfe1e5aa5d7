"""Runs the laws about accepted findings. See `acceptance_laws`."""

import pytest

from tests.reference.acceptance_laws import KINDS, WAYS, alone, wider
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.sample(3)
def test_accepting_one_finding_hides_no_other_fault(kind, way, seed):
    assert alone(KINDS[kind], seed, way)[1] == []


@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.parametrize("way", ["baseline", "base"])
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.sample(3)
def test_a_wider_fault_is_reported_and_a_narrower_one_is_not(kind, way, seed):
    assert wider(KINDS[kind], seed, way)[1] == []
