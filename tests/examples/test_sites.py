"""Check the findings of the site examples."""

from __future__ import annotations

import json

import pytest

from tests.examples.checking import momlint


@pytest.mark.slow
def test_seven_sites() -> None:
    code, printed = momlint("check", "examples/protocols/sites/seven-sites.yaml")
    assert code == 0
    assert "Proved: 7 sites form a tree.\n  2 subscribers never wait" in printed
    assert "No violation with up to 3 events of 2 publishers and 2 crashes" in printed


@pytest.mark.parametrize("engine", ["graph", pytest.param("smt", marks=pytest.mark.release)])
@pytest.mark.slow
def test_a_shared_counter_starves_a_subscriber(engine: str) -> None:
    """Topics A and B both reach s6, so subscriber2 sees every number. B does not reach s5."""
    code, printed = momlint(
        "check", "--format", "json", "--engine", engine, "examples/protocols/sites/seven-sites-starving.yaml"
    )
    assert code == 1
    (finding,) = json.loads(printed)["findings"]
    assert (finding["code"], finding["data"]["subscriber"]) == ("MOM822", "subscriber1")
    assert finding["data"]["topics"] == ["B", "A"]


@pytest.mark.slow
def test_failover_example_reports_both_faults() -> None:
    """Early acknowledgement loses an event, and the standby then waits for ever."""
    code, printed = momlint("check", "--format", "concise", "examples/protocols/sites/take-over.yaml")
    assert code == 1
    assert [line.split()[1] for line in printed.splitlines() if line.startswith("examples")] == ["MOM827", "MOM826"]
