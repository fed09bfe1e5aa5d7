"""Checks that the results for deduplicated links hold in every order of arrival."""

from __future__ import annotations

import json
import random
from collections import Counter

import pytest

import momlint
from momlint.analysers.bridged.choices.guarantees import uncertain_spots
from momlint.analysers.bridged.model.form import relay_of
from momlint.findings import Report
from momlint.findings.verdict import Status
from momlint.tools.flow.message import TracedMessage
from tests.analysers.bridged.arrival_orders import directions, random_network, walk
from tests.analysers.bridged.engines import topology_of
from tests.support.budget import examples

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


@pytest.mark.slow
def test_the_search_agrees_with_the_walker_at_every_broker() -> None:
    kinds: Counter[str] = Counter()
    for seed in range(examples(2000)):
        document = random_network(random.Random(seed))
        walked, message = walk(document), TracedMessage(relay_of(topology_of(json.dumps(document))), 0, "news")
        copies = Counter("a")
        for delivery in message.deliveries():
            copies[delivery.broker] += delivery.copies or 2
        uncertain = {message.relay.names[spot[0]] for spot in uncertain_spots(message.relay, message.topic_class)}
        assert (message.loops, set(copies)) == (walked.loops, walked.sometimes), seed
        assert set(copies) - uncertain == walked.always, seed
        if not walked.loops:
            assert {broker for broker, count in copies.items() if count > 1} == walked.twice, seed
        kinds.update(loop=walked.loops, duplicate=bool(walked.twice), race=walked.always != walked.sometimes)
    assert all(kinds.values())


@pytest.fixture(params=["whole", "reduced"])
def reductions(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "reduced":
        for name in ("propagation.outcomes.REDUCE_FROM", "fault_tolerance.survival.PRUNE_FROM", "search.scope.FEW"):
            monkeypatch.setattr(f"momlint.analysers.bridged.{name}", 0)


@pytest.mark.slow
@pytest.mark.usefixtures("reductions")
def test_the_findings_agree_with_the_walker() -> None:
    for seed in range(examples(1000)):
        rng = random.Random(seed)
        document = random_network(rng)
        walked = walk(document)
        other, *subscribers = rng.sample([*document["brokers"]][1:], len(document["brokers"]) - 1)
        topic = {"publishers": ["a"], "subscribers": subscribers} | ({"never": [other]} if seed % 2 else {})
        found = messages(momlint.check_text(json.dumps(document | {"topics": {"news": topic}}), "t.yaml"))
        expected = {
            "MOM801": walked.loops,
            "MOM803": not walked.always.issuperset(subscribers),
            "MOM819": "never" in topic and other in walked.sometimes,
            "MOM901": False,
            "MOM902": False,
        }
        if not walked.loops:
            expected["MOM804"] = not walked.twice.isdisjoint(subscribers)
        assert {code: code in found for code in expected} == expected, seed


@pytest.mark.slow
@pytest.mark.usefixtures("reductions")
def test_tolerated_failures_agree_with_the_walker() -> None:
    """Take only the networks in which the failure of a broker leaves a delivery to the order of arrival."""
    rng, checked = random.Random(0), 0
    while checked < examples(40):
        document = random_network(rng)
        failed = rng.choice([*document["brokers"]][1:])
        working = [link for link in document["links"] if failed not in directions(link)[0]]
        after = walk(document | {"links": working})
        if after.always == after.sometimes or not (after.sometimes - after.always) & walk(document).always:
            continue
        checked += 1
        document["failures"] = {"tolerate": {"brokers": 1, "among": [failed]}}
        for subscriber in sorted(walk(document).always - {"a", failed}):
            document["topics"] = {"news": {"publishers": ["a"], "subscribers": [subscriber]}}
            if checked % 2:  # This turns the subscription into a requirement.
                document["topics"]["local"] = {"publishers": ["a"], "subscribers": ["a"], "max_hops": 1}
            codes = messages(momlint.check_text(json.dumps(document), "t.yaml")).keys() & {"MOM502", "MOM901", "MOM902"}
            assert codes == (set() if subscriber in after.always else {"MOM502"}), json.dumps(document)
