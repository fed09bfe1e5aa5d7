"""Tests that a `tolerate` proves nothing if `unprotected` exempts every route in each of its failures."""

import pytest

import momlint

CHAIN = """\
momlint: 1
routing: {routing}
brokers: [shop, hub, hq, depot]
links: [[shop, hub], [hub, hq], [depot, hq]]
topics:
  sales: {{publishers: [{publishers}], subscribers: [hq]}}
failures:
  tolerate: {{brokers: 1, among: [{among}]}}
  unprotected: [shop]
"""
ROUTINGS = ["{product: mosquitto}", "{protocol: shortest-path}"]


def check(routing, publishers, among):
    text = CHAIN.format(routing=routing, publishers=publishers, among=among)
    return momlint.check_text(text, ignore=["MOM501", "MOM20"])


@pytest.mark.every_case
@pytest.mark.parametrize("among", ["hub", "hub, shop"])
@pytest.mark.parametrize("routing", ROUTINGS)
def test_failures_that_only_cut_off_or_stop_the_publisher_prove_nothing(routing, among):
    report = check(routing, "shop", among)
    assert [(finding.code, finding.span.start.line) for finding in report.findings] == [("MOM503", 8)]
    assert report.verdict.status == "failed"


@pytest.mark.every_case
@pytest.mark.parametrize(("publishers", "among"), [("shop, depot", "hub"), ("shop", "hub, depot")])
@pytest.mark.parametrize("routing", ROUTINGS)
def test_one_route_in_one_failure_is_enough(routing, publishers, among):
    assert check(routing, publishers, among).verdict.status == "proved"
