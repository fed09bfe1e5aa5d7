"""Tests that no line below ``Proved`` reads as if it withdrew the proof."""

from pathlib import Path

import pytest

from tests.support.verdicts import items_under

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
OWN_ENDS = "While `ash`, `birch` or `cedar` is down, its own clients cannot send or receive `news`."


def check(run, text, *options):
    Path("topology.yaml").write_text(text)
    return run("check", "topology.yaml", *options).out


@pytest.mark.parametrize("text", [RING, STAR], ids=["routed", "bridged"])
def test_only_the_full_verdict_lists_the_routes_whose_end_can_fail(run, text):
    brief = check(run, text)
    assert "\nProved: 1 topic is delivered" in brief
    assert items_under("Exempt", brief) == [OWN_ENDS]
    assert items_under("Exempt", check(run, text, "--verbose")) == [
        OWN_ENDS,
        "After a tolerated failure: `news` from `ash` to `birch` and `cedar`, because the failure stops the publisher "
        "or the subscriber.",
    ]


def test_an_accepted_cut_is_named(run):
    text = STAR.replace("failures: {tolerate: {brokers: 1}}", "colours: {green: [], dig: [ash--birch]}")
    out = check(run, text, "--ignore", "MOM506")
    assert items_under("Exempt", out) == [
        "In scenario `dig`, `birch` may miss `news` from `ash`, because no path is left."
    ]
