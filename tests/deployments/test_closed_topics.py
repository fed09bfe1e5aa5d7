"""Tests the finding about a required topic that an access list refuses to every login."""

from pathlib import Path

import pytest

import momlint

BROKER = "listener 1883\nallow_anonymous true\n"
BRIDGES = "connection a\naddress main:1883\ntopic sales/# out\nconnection b\naddress standby:1883\ntopic sales/# out\n"
TOPOLOGY = """\
momlint: 1
brokers: {shop: {config: shop.conf}, main: {config: main.conf}, standby: {config: standby.conf}}
topics: {"sales/#": {publishers: [shop], subscribers: [main]}}
failures:
  takeover: {main: [standby]}
"""


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("grant", "failures", "refusing"),
    [
        ("write", "  tolerate: {brokers: 1, among: [main]}\n", ["standby.conf"]),
        ("readwrite", "  tolerate: {brokers: 1, among: [main]}\n", []),
        ("write", "  tolerate: {brokers: 1, among: [standby]}\n", []),
    ],
    ids=["closed", "open", "no failure moves the clients"],
)
def test_a_subscriber_needs_its_grant_at_the_failover_target(tmp_path, grant, failures, refusing):
    files = {
        "topology.yaml": TOPOLOGY + failures,
        "shop.conf": BROKER + BRIDGES,
        "main.conf": BROKER,
        "standby.conf": BROKER + "acl_file standby.acl\n",
        "standby.acl": f"topic {grant} sales/#\n",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    report = momlint.check(tmp_path / "topology.yaml", engine="graph")
    assert [Path(finding.file).name for finding in report.findings if finding.severity == "error"] == refusing
    assert (report.verdict.status == "proved") == (not refusing)
