"""Compares momlint with the real parsers on a seeded sample. ``bench.accuracy.compare_parsers`` runs longer series."""

from __future__ import annotations

import pytest

from tests.brokers.parsers.comparison import PARSERS, disagreements, observe
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("name", PARSERS)
def test_momlint_refuses_what_the_parser_refuses(name):
    cases = observe(PARSERS[name], seeds(80))
    false_alarms, misses = disagreements(PARSERS[name], cases)
    refused = sum(bool(case.refusal) for case in cases)
    assert false_alarms == []
    # The script requires 95 % of a long series. In this sample, one miss is already about 3 %.
    assert len(misses) <= 0.1 * refused, misses
    assert len(cases) / 4 < refused < len(cases) * 7 / 8
