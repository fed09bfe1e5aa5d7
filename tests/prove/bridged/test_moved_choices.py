"""Tests a link with a `choice` that moves to a standby broker, where it competes with that broker's own links."""

from contextlib import nullcontext

import pytest

import momlint
from tests.support.reductions import forced_reductions

TEXT = """momlint: 1
routing: {protocol: relay, guard: {split_horizon: connection}}
brokers: [hub1, hub2, edge]
links:
  - {between: [hub1, hub2], choice: {group: work}}
  - {from: hub2, to: edge, choice: {group: work}, alternatives: {hub2: [hub1]}, returns: false}
topics:
  jobs: {publishers: [hub1], subscribers: [hub2]}
failures:
  tolerate: {brokers: 1, among: [hub2]}
"""


@pytest.mark.parametrize("reductions", [nullcontext, forced_reductions])
def test_a_link_that_stays_at_its_standby_takes_the_messages_of_a_rival(reductions):
    with reductions():
        report = momlint.check_text(TEXT)
    assert "MOM803" in {finding.code for finding in report.findings}
