"""`Not covered` names a requirement that no check uses, and the design stays proved."""

import pytest

import momlint
from momlint.report import render

DESIGN = """\
momlint: 1
routing: {product: kafka}
brokers:
  "k-{n}": {for_each: {n: 1..3}, cluster: main}
BROKERS
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 3, min_insync_replicas: 2, KEYS}
"""
OUTSIDE = "  a: {}\n  b: {}\nlinks: [{from: a, to: b, kind: identity}]"
VIEWS = "  views: {publishers: [a], subscribers: [b], replicas: 3}\n"


def idle(text):
    report = momlint.check_text(text, engine="graph")
    assert report.verdict.status == "proved"
    return {limit.name: limit.subjects for limit in report.verdict.limits if limit.name.startswith("idle-")}, report


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ("durable: true, max_outage: 1d", {}),
        ("durable: true, tolerate: {brokers: 1}", {}),
        ("tolerate: {links: 1, brokers: 1}", {"idle-tolerate": ("links",)}),
        ("durable: true, tolerate: {restarts: 1}", {}),
    ],
)
def test_a_key_of_a_single_cluster(keys, expected):
    assert idle(DESIGN.replace("BROKERS", "").replace("KEYS", keys))[0] == expected


def test_replicas_outside_every_cluster_are_not_called_writable():
    text = DESIGN.replace("BROKERS", OUTSIDE).replace(", KEYS", "") + VIEWS
    limits, report = idle(text + "failures: {tolerate: {brokers: 1, among: [main]}}\n")
    assert limits == {"idle-replicas": ("views",)}
    assert render("text", report).text.count("It stays writable") == 1
