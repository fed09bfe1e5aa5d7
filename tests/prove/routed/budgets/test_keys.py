"""Separate latency budgets, routing by latency, and ties between equally short paths."""

from pathlib import Path

import pytest

import momlint

pytestmark = pytest.mark.usefixtures("empty_folder")

TRIANGLE = """\
momlint: 1
brokers: [lon, fra, ams]
links:
  - {between: [lon, fra], latency_ms: 40}
  - {between: [lon, ams], latency_ms: 3}
  - {between: [ams, fra], latency_ms: 3}
topics:
  prices: {publishers: [lon], subscribers: [fra], max_latency_ms: BUDGET}
"""
BY_LATENCY = "routing: {metric: latency}\nfailures: {tolerate: single-link}\n"


def check(text):
    Path("t.yaml").write_text(text)
    return momlint.check("t.yaml")


def test_the_help_shows_a_faster_path():
    (finding,) = check(TRIANGLE.replace("BUDGET", "10")).findings
    assert finding.help.startswith("lon → ams → fra takes 6 ms")
    assert "metric: latency" in finding.help
    (finding,) = check(TRIANGLE.replace("BUDGET", "5")).findings
    assert "ams" not in finding.help


@pytest.mark.parametrize(
    ("budget", "exceeded"),
    [
        ("{normal: 6, failure: 40}", []),
        ("{normal: 5, failure: 39}", ["5", "39"]),
        ("{normal: 6}", []),
        ("{normal: 5}", ["5"]),
        ("{failure: 39}", ["39"]),
    ],
)
def test_each_budget_applies_in_its_scenarios(budget, exceeded):
    report = check(TRIANGLE.replace("BUDGET", budget) + BY_LATENCY)
    assert sorted((finding.data["allowed_ms"] for finding in report.findings), key=int) == exceeded
    assert report.verdict.status == ("failed" if exceeded else "proved")


@pytest.mark.parametrize("budget", ["{}", "{normal: 50, failure: 40}", "{normal: fast}", "{usual: 4}", "[4, 5]"])
def test_a_wrong_budget_is_reported_at_its_line(budget):
    report = check(TRIANGLE.replace("BUDGET", budget) + BY_LATENCY)
    assert {(finding.code, finding.span.start.line) for finding in report.findings} == {("MOM102", 8)}


def test_routing_by_latency_needs_every_latency_but_accepts_zero():
    text = TRIANGLE.replace("BUDGET", "{normal: 0, failure: 40}") + BY_LATENCY
    (finding,) = check(text.replace("ams], latency_ms: 3", "ams]")).findings
    assert (finding.code, finding.span.start.line) == ("MOM102", 5)
    assert check(text.replace("latency_ms: 3", "latency_ms: 0")).verdict.status == "proved"


def test_a_certificate_follows_the_metric(run):
    text = TRIANGLE.replace("BUDGET", "40") + BY_LATENCY
    Path("t.yaml").write_text(text)
    assert run("check", "t.yaml", "--certificate", "proof.json").code == 0
    assert run("verify", "proof.json").code == 0
    assert "ams" in run("trace", "t.yaml", "--from", "lon", "--to", "fra").out


@pytest.mark.parametrize(("first", "second", "code"), [(2, 30, "MOM604"), (30, 2, "MOM601")])
def test_the_order_of_parallel_links_never_gives_a_proof(first, second, code):
    report = check(
        "momlint: 1\nbrokers: [a, b]\nlinks:\n"
        f"  - {{id: p, between: [a, b], latency_ms: {first}}}\n  - {{id: q, between: [a, b], latency_ms: {second}}}\n"
        "topics: {t: {publishers: [a], subscribers: [b], max_latency_ms: 10}}\n"
    )
    assert [finding.code for finding in report.findings] == [code]
    assert report.verdict.status != "proved"


def test_the_claimed_latency_covers_every_tie():
    text = TRIANGLE.replace("BUDGET", "50").replace("[lon, fra], ", "[lon, fra], cost: 2, ")
    for order in ("[lon, fra, ams]", "[lon, ams, fra]"):
        assert check(text.replace("[lon, fra, ams]", order)).proof.slowest_ms == 40
