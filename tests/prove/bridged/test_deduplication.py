"""Checks that the results for deduplicated links hold in every order of arrival."""

from __future__ import annotations

import momlint
from momlint.findings import Report
from momlint.findings.verdict import Status

DIAMOND = """\
momlint: 1
brokers: [plant, east, west, office, region, shop]
routing: {protocol: relay, guard: {split_horizon: connection}}
links:
  - {from: plant, to: [east, west]}
  - {from: east, to: office, deduplicated: true}
  - {from: west, to: office, deduplicated: true}
  - [office, region]
  - [region, shop]
topics:
  orders: {publishers: [plant], subscribers: [shop]}
"""
#: Split horizon stops the first copy at `elm`, and `elm` drops the one that returns from `remote`.
RETURNING = """\
momlint: 1
brokers: [ash, elm, fir, remote]
routing: {protocol: relay, guard: {split_horizon: connection}}
topics:
  news: {publishers: [ash], subscribers: [fir]}
links:
  - {between: [elm, [ash, fir]], connection: cluster}
  - {from: elm, to: remote, deduplicated: true}
  - {from: remote, to: elm, deduplicated: true}
"""
#: The copy over `b` has no hop left at `c`.
DETOUR = """\
momlint: 1
brokers: [a, b, c, d]
routing: {protocol: relay, guard: {hops: 2}}
topics:
  news: {publishers: [a], subscribers: [d]}
links:
  - {from: a, to: b}
  - {from: [a, b], to: c, deduplicated: true}
  - {from: c, to: d, deduplicated: true}
"""


def messages(report: Report) -> dict[str, str]:
    return {finding.code: finding.message for finding in report.findings if finding.code not in ("MOM501", "MOM802")}


def test_a_tree_below_a_deduplicating_broker_gets_one_copy() -> None:
    report = momlint.check_text(DIAMOND, "t.yaml")
    assert report.verdict.status is Status.PROVED
    assert report.proof.decided_twice == report.proof.questions


def test_a_plain_link_beside_a_deduplicated_one_may_bring_a_second_copy() -> None:
    text = DIAMOND.replace("west, to: office, deduplicated: true", "west, to: office")
    assert [*messages(momlint.check_text(text, "t.yaml"))] == ["MOM804"]


def test_a_copy_that_is_always_dropped_neither_delivers_nor_leaks() -> None:
    assert "only the copy from `remote` could go on" in messages(momlint.check_text(RETURNING, "t.yaml"))["MOM803"]
    text = RETURNING.replace("subscribers: [fir]", "subscribers: [remote], never: [fir]")
    assert momlint.check_text(text, "t.yaml").verdict.status is Status.PROVED


def test_a_copy_that_is_always_dropped_meets_no_hop_budget() -> None:
    text = RETURNING.replace("remote]", "remote, p, q, r, s]").replace("[fir]}", "[fir], max_hops: 4}")
    text += "".join(
        f"  - {{from: {tail}, to: {head}}}\n" for tail, head in [("ash", "p"), "pq", "qr", "rs", ("s", "fir")]
    )
    assert "MOM602" in messages(momlint.check_text(text, "t.yaml"))
    assert "MOM602" not in messages(momlint.check_text(text.replace("max_hops: 4", "max_hops: 5"), "t.yaml"))


def test_a_first_copy_at_its_hop_limit_loses_the_message() -> None:
    assert "drops the copy from `a`" in messages(momlint.check_text(DETOUR, "t.yaml"))["MOM803"]
    assert momlint.check_text(DETOUR.replace("hops: 2", "hops: 3"), "t.yaml").verdict.status is Status.PROVED
