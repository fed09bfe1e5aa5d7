"""The screening of colours and of service levels changes no finding, and agrees with the reference."""

import copy
import random

import pytest

from tests.reference import bridged_comparison
from tests.reference.bridged_generator import _colour, generate
from tests.reference.bridged_levels import with_levels
from tests.support.budget import seeds
from tests.support.reductions import THRESHOLDS

_COLOURS = "momlint.analysers.bridged.fault_tolerance.screened_colours.SCREEN_FROM"
_LEVELS = "momlint.analysers.bridged.fault_tolerance.screened_levels.MANY_LEVELS"
_NEVER = 10**9

pytestmark = pytest.mark.slow


def with_colours(seed):
    document = copy.deepcopy(generate(seed))
    rng = random.Random(seed)
    for _ in range(4):
        _colour(document, rng)
    return document


def results_of(report):
    return report.findings, report.verdict.status, report.verdict.requirements, report.proof.exempt_routes


def assert_same_without(threshold, document):
    screened = bridged_comparison.check(document, reduced=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(THRESHOLDS, threshold, _NEVER)
        searched = bridged_comparison.check(document, reduced=True)
    assert results_of(screened) == results_of(searched)
    assert not bridged_comparison.disagreements(document, screened)


@pytest.mark.parametrize("seed", seeds(4))
def test_screened_colours_have_the_findings_of_a_search_of_each(seed):
    assert_same_without(_COLOURS, with_colours(seed))


@pytest.mark.parametrize("seed", seeds(4))
def test_screened_levels_have_the_findings_of_a_search_of_each(seed):
    assert_same_without(_LEVELS, with_levels(seed))
