"""Tests that the engines agree about a static route whose next hop is an edge with several uplinks."""

import pytest

import momlint

NETWORK = """\
momlint: 1
routing: {{product: zenoh, static_rows: withdraw, tables: {{east: {{kiosk: [west]}}{further}}}}}
brokers: {{van: {{transit: false}}, east: , north: , west: , kiosk: {{transit: false}}}}
links:
  - {{id: cable, between: [north, west]}}
  - [west, east]
  - [east, north]
  - [kiosk, west]
  - [kiosk, east]
  - [van, north]
  - [van, west]
topics:
  sales: {{publishers: [van], subscribers: [kiosk]{budget}}}
colours: {{cut: [cable]}}
"""


@pytest.mark.every_case
@pytest.mark.parametrize("budget", ["", ", max_hops: 4"])
@pytest.mark.parametrize("further", ["", ", west: {kiosk: [kiosk]}"])
def test_an_unused_uplink_does_not_withdraw_the_route_for_a_hub(further, budget):
    report = momlint.check_text(NETWORK.format(further=further, budget=budget), ignore=["MOM306", "MOM501"])
    assert {finding.code for finding in report.findings} == {"MOM304", "MOM308"}
