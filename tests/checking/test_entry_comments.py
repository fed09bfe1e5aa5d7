"""Tests that a suppression comment on an entry with `for_each` covers its rows, and no other entry."""

import pytest

import momlint
from tests.support.repositories import write

pytestmark = [pytest.mark.usefixtures("empty_folder"), pytest.mark.every_case]

NODES = "host,zone\nk1,a\nk2,b\nk3,b\n"
CLUSTER = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{host}":  FIRST
    for_each: ROWS  SECOND
    cluster: main
    zone: "{zone}"
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 3}  OTHER
failures: {tolerate: {zones: 1}}
"""
INLINE = "\n      - {host: k1, zone: a}\n      - {host: k2, zone: b}\n      - {host: k3, zone: b}"
FILTERS = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hub, k1, k2, k3]
links:
  - for_each: nodes.csv  FIRST
    from: "{host}"
    to: hub
    topics: [alarms, "unused/{zone}"]
  - for_each: nodes.csv  OTHER
    from: hub
    to: "{host}"
    topics: [prices]
topics:
  alarms: {publishers: ["k*"], subscribers: [hub]}
  prices: {publishers: [hub], subscribers: ["k*"]}
"""


def codes(text, line, code):
    """Return the rules of the errors and warnings, with a comment at one of the marked lines."""
    for mark in ("FIRST", "SECOND", "OTHER"):
        text = text.replace(mark, f"# momlint: ignore[{code}]" if mark == line else "")
    write({"topology.yaml": text, "nodes.csv": NODES})
    return {finding.code for finding in momlint.check("topology.yaml").findings if finding.severity != "note"}


@pytest.mark.parametrize(("rows", "line"), [("nodes.csv", "FIRST"), ("nodes.csv", "SECOND"), (INLINE, "FIRST")])
def test_a_comment_covers_the_members_of_a_cluster(rows, line):
    assert codes(CLUSTER.replace("ROWS", rows), line, "MOM504") == set()


def test_a_comment_covers_the_cells_of_a_key_on_another_line():
    assert codes(FILTERS, "FIRST", "MOM805") == set()


def test_a_comment_on_another_entry_covers_nothing():
    assert codes(CLUSTER.replace("ROWS", "nodes.csv"), "OTHER", "MOM504") == {"MOM504", "MOM109"}
    assert codes(FILTERS, "OTHER", "MOM805") == {"MOM805", "MOM109"}
