"""Fails if the files that CI compares with a reference stop applying a reduction."""

import re
from pathlib import Path

import pytest

from tests.reference import bridged_fleets, bridged_mixed, routed_series
from tests.reference.bridged_comparison import check, disagreements
from tests.reference.bridged_generator import is_reduced
from tests.support.counters import counted_reductions, short_name
from tests.support.reductions import THRESHOLDS

README = Path(__file__).parents[2] / "momlint" / "analysers" / "README.md"
#: The files with a reduction that the first 32 lack.
MIXED_SEEDS = [*range(20_000, 20_032), 20_062, 20_078, 20_086, 20_087, 20_110, 20_167]


def table():
    return README.read_text(encoding="utf-8").partition("## The table of reductions")[2].partition("\n## ")[0]


def counters_of(series):
    """Return the counters of the rows whose test is a series."""
    rows = [line.split("|") for line in table().splitlines() if line.endswith(f"`{series}` |")]
    assert rows
    return {counter for row in rows for counter in re.findall("`(.+?)`", row[-3])}


def test_the_table_has_each_threshold():
    text = table()
    assert [name for name in map(short_name, THRESHOLDS) if f"`{name}`" not in text] == []


@pytest.mark.slow
def test_the_bridged_series_applies_each_counted_reduction():
    fleets = [bridged_fleets.generate(shape, seed) for shape in bridged_fleets.SHAPES for seed in (0, 1)]
    files = [(bridged_mixed.generate(seed), is_reduced(seed)) for seed in MIXED_SEEDS]
    with counted_reductions() as counts:
        for document, reduced in (*files, *((fleet, True) for fleet in fleets)):
            assert disagreements(document, check(document, reduced=reduced)) == [], document
    assert sorted(counters_of("bridged_series") - set(+counts)) == []


@pytest.mark.slow
def test_the_routed_series_applies_each_counted_reduction():
    with counted_reductions() as counts:
        for seed in range(0, 24, 4):
            topology = routed_series.topology_with_policies(seed)
            assert (
                routed_series.differences(topology, routed_series.checked(topology, "auto", is_reduced=True)) == []
            ), seed
    assert sorted(counters_of("routed_series") - set(+counts)) == []
