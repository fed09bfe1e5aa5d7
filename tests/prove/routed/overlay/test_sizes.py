"""A topology whose arrays cannot fit is refused with the reason, and a large star needs no such array."""

from pathlib import Path

import pytest

import momlint
from momlint.model.routed import overlay

TOPICS = "topics: {t: {publishers: [e1], subscribers: [e2]}}\n"
BROADCAST = "topics: {t: {publishers: ['e*'], subscribers: ['e*']}}\n"


def star(edges, rest="", transit="true"):
    brokers = f"{{hub: , 'e{{n}}': {{for_each: {{n: 1..{edges}}}, transit: {transit}}}}}"
    return f"momlint: 1\nbrokers: {brokers}\nlinks: [[hub, 'e*']]\n{rest}"


@pytest.mark.parametrize(
    ("limit", "rest", "reason", "advice"),
    [
        ("MAX_ROUTES", "", "all 110 pairs of brokers", "under `topics`"),
        ("MAX_ROUTES", BROADCAST, "the topics need 100 routes", "fewer publishers"),
        ("MAX_ENTRIES", TOPICS, "each of 11 brokers needs a next hop for 11", "fewer brokers"),
        ("MAX_ENTRIES", "routing: {protocol: tables, tables: {e1: {hub: [e2]}}}", "a next hop for 11", "fewer brokers"),
        ("MAX_STATES", "colours: {a: [], b: [e3]}", "2 scenarios of 21 links and brokers", "fewer scenarios"),
        ("MAX_SEARCHED", TOPICS, "the search has 11 brokers", "`transit: false`"),
    ],
)
def test_a_check_names_the_limit(monkeypatch, limit, rest, reason, advice):
    monkeypatch.setattr(overlay, limit, 10)
    report = momlint.check_text(star(10, rest), engine="graph")
    (finding,) = report.findings
    assert (finding.code, report.verdict.status) == ("MOM901", "undecided")
    assert reason in finding.message
    assert advice in finding.help


@pytest.mark.usefixtures("empty_folder")
def test_another_command_stops_with_the_reason(run, monkeypatch):
    monkeypatch.setattr(overlay, "MAX_ENTRIES", 10)
    Path("t.yaml").write_text(star(10, TOPICS))
    status, _, error = run("render", "t.yaml", "--to", "smv")
    assert status == 2
    assert "each of 11 brokers needs a next hop" in error


@pytest.mark.slow
@pytest.mark.parametrize("transit", ["true", "false"])
def test_a_star_needs_no_search_through_its_edges(monkeypatch, transit):
    monkeypatch.setattr(overlay, "MAX_SEARCHED", 10)
    monkeypatch.setattr(overlay, "MAX_ENTRIES", 10)
    report = momlint.check_text(star(1000, TOPICS + "failures: {tolerate: {links: 1}}", transit), engine="graph")
    found = {(finding.code, *finding.witness.cut) for finding in report.findings}
    assert found == {("MOM501", "hub"), ("MOM502", "hub--e1"), ("MOM502", "hub--e2")}
