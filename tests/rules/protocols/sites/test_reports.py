"""Tests that both engines produce byte-identical reports for MOM826 to MOM829, including traces."""

from __future__ import annotations

from random import Random

import pytest

from momlint.checking import Options, lint_bytes, merge
from momlint.report.json import render
from tests.support.budget import seeds
from tests.support.verdicts import without_engines
from tests.tools.simulation.random_designs import drawn


def json_report(text: str, engine: str) -> str:
    options = Options(engine=engine, bound=(("events", 2),))  # type: ignore[arg-type]
    return without_engines(render(merge([lint_bytes(text.encode(), "sites.yaml", options)], options)))


def compare(seed: int) -> bool:
    """Assert that both engines give the same report, and return whether it has a failover finding."""
    _, text = drawn(Random(seed))
    searched = json_report(text, "graph")
    assert json_report(text, "smt") == searched, (seed, text)
    return any(f'"MOM82{number}"' in searched for number in (6, 7, 8, 9))


@pytest.mark.slow
def test_engines_give_identical_reports() -> None:
    """The bound is two events to keep the solver fast. Seeds that are ten apart give a mix of designs."""
    assert sum(compare(10 * seed) for seed in seeds(12)) >= 3
