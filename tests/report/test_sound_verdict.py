"""Tests that no line below ``Proved`` reads as if it withdrew the proof."""

from pathlib import Path

import pytest

pytestmark = [pytest.mark.every_case, pytest.mark.usefixtures("empty_folder")]

RING = """\
momlint: 1
brokers: [ash, birch, cedar]
links: [[ash, birch], [birch, cedar], [cedar, ash]]
topics:
  news: {publishers: [ash], subscribers: [birch, cedar]}
failures: {tolerate: {brokers: 1}}
"""
STAR = """\
momlint: 1
routing: {product: mosquitto}
brokers: [ash, birch, cedar]
links: [[ash, birch], [ash, cedar]]
topics:
  news: {publishers: [ash], subscribers: [birch, cedar]}
failures: {tolerate: {brokers: 1}}
"""
OWN_ENDS = "A route need not deliver while its own publisher or subscriber is down."


def check(run, text, *options):
    Path("topology.yaml").write_text(text)
    return run("check", "topology.yaml", *options).out


@pytest.mark.parametrize("text", [RING, STAR], ids=["routed", "bridged"])
def test_only_the_full_verdict_counts_the_routes_whose_end_can_fail(run, text):
    brief = check(run, text)
    assert "\nProved: 2 " in brief
    assert OWN_ENDS in brief
    assert "exempt" not in brief
    full = check(run, text, "--verbose")
    assert OWN_ENDS in full
    assert "2 routes are exempt for that time, with 4 exemptions in all." in full


def test_an_accepted_cut_is_still_counted(run):
    text = STAR.replace("failures: {tolerate: {brokers: 1}}", "colours: {green: [], dig: [ash--birch]}")
    out = check(run, text, "--ignore", "MOM506")
    assert "1 route is exempt in scenario `dig`." in out
    assert OWN_ENDS not in out
