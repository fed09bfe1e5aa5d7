"""Tests ``never`` where the pick of an address decides which brokers have demand."""

import pytest

import momlint

DESIGN = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [home, abroad, edge]
links:
  - {between: [home, abroad], demand_hops: 1}
  - {from: home, to: edge, alternatives: {home: [abroad]}, topics: [FILTER]}
topics:
  records: {publishers: [home], subscribers: [home], never: [abroad]}
"""


@pytest.mark.parametrize(("link_filter", "leaks"), [("records", True), ("news", False)])
def test_a_link_that_picks_a_forbidden_broker_draws_its_topics_there(link_filter, leaks):
    report = momlint.check_text(DESIGN.replace("FILTER", link_filter))
    assert any(finding.code == "MOM819" and finding.severity == "error" for finding in report.findings) == leaks
