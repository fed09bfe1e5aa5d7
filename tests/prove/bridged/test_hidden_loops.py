"""Checks that loops and duplicates are found behind on-demand links and at external brokers."""

from __future__ import annotations

import pytest

import momlint


def codes(text: str) -> list[str]:
    return [finding.code for finding in momlint.check_text(text, "t.yaml", ignore=["MOM501"]).findings]


@pytest.mark.parametrize(("demand_hops", "expected"), [(2, "error"), (1, "warning")])
def test_a_topic_grows_over_an_on_demand_link(demand_hops, expected):
    """The link from `hub` always forwards, so it creates demand for each longer topic, two links from `spoke`.

    If that is too far, the loop needs a subscriber that the file does not declare.
    """
    text = f"""\
momlint: 1
brokers: [hub, spoke, edge]
routing: {{protocol: relay}}
links:
  - {{from: hub, to: spoke}}
  - {{from: spoke, to: edge, topics: [{{filter: "#", add: p/}}], demand_hops: {demand_hops}}}
  - {{from: edge, to: hub, demand_hops: 1}}
topics:
  a/x: {{publishers: [hub], subscribers: [spoke]}}
"""
    findings = momlint.check_text(text, "t.yaml").findings
    loops = [(finding.code, finding.severity) for finding in findings if finding.code in ("MOM801", "MOM807")]
    assert loops == [("MOM807", expected)]


def test_only_a_declared_subscriber_of_an_external_broker_gets_duplicates():
    text = """\
momlint: 1
brokers: {plant: {}, cloud: {external: true}}
routing: {protocol: relay}
links:
  - {id: first, from: plant, to: cloud}
  - {id: second, from: plant, to: cloud}
"""
    assert codes(text) == []
    assert codes(text + "topics: {readings: {publishers: [plant], subscribers: [cloud]}}\n") == ["MOM804"]
