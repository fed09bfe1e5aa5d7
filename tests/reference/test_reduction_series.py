"""Runs the samples of the series that are made for the reductions."""

import pytest

from tests.reference import bridged_fleets, premise_series, reduction_series, rim_series, shortcut_series, trial_series
from tests.support.budget import SCALE, seeds

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("network", bridged_fleets.NETWORKS)
@pytest.mark.parametrize("seed", reduction_series.CI_SEEDS)
@pytest.mark.sample(6)
def test_a_reduced_check_agrees_with_the_reference_and_with_a_plain_check(network, seed):
    assert reduction_series.differences(bridged_fleets.generate(network, seed)) == []


@pytest.mark.parametrize("edit", trial_series.EDITS)
@pytest.mark.parametrize("seed", trial_series.CI_SEEDS)
@pytest.mark.sample(8)
def test_a_narrowed_trial_agrees_with_the_reference_and_with_a_whole_check(edit, seed):
    assert trial_series.differences(edit, seed) == []


@pytest.mark.parametrize("first", range(0, 160 * SCALE, 20))
@pytest.mark.sample(1)
def test_the_premises_of_the_reductions_hold_in_the_reference(first):
    refuted, confirmed = premise_series.series(range(first, first + 20))
    assert refuted == []
    assert confirmed.keys() == {premise.__name__ for premise in premise_series.PREMISES}


@pytest.mark.parametrize("first", range(0, 60 * SCALE, 10))
@pytest.mark.sample(1)
def test_a_shortcut_gives_the_answer_of_the_search_that_it_replaces(first):
    refuted, confirmed = shortcut_series.series(range(first, first + 10))
    assert refuted == []
    assert confirmed.keys() == {premise.__name__ for premise in shortcut_series.PREMISES}


@pytest.mark.parametrize("seed", seeds(50))
@pytest.mark.sample(11)
def test_a_reduced_routed_check_agrees_with_the_reference_and_with_a_plain_check(seed):
    assert rim_series.compare(seed).wrong == []
