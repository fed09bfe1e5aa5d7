"""Checks that a fault needs one combination of picks and one order of arrival."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace

import pytest

import momlint
from momlint.findings import Report
from momlint.findings.verdict import Status
from momlint.prove.bridged.graph import copies
from tests.support.reductions import forced_reductions

MESH = """\
momlint: 1
brokers: [plant, hub-a, hub-b, hub-c]
routing: {product: mosquitto}
topics:
  "line/#": {publishers: [plant], subscribers: ["hub-*"]}
links:
  - {from: plant, to: [hub-a, hub-b], choice: {group: hubs}}
  - {between: ["hub-*", "hub-*"], deduplicated: true}
"""
#: `balancer` accepts one copy, and gives it to `left` or `right`. A copy from there has no hop left.
BALANCED = """\
momlint: 1
brokers: [plant, east, west, balancer, left, right, shop]
routing: {protocol: relay, guard: {hops: 3}}
topics:
  orders: {publishers: [plant], subscribers: [shop]}
links:
  - {from: plant, to: [east, west]}
  - {from: [east, west], to: balancer, deduplicated: true}
  - {from: balancer, to: [left, right], choice: {group: sides}, deduplicated: true}
  - {from: plant, to: [left, right], deduplicated: true}
  - {from: [left, right], to: shop, deduplicated: true}
"""
TWO_COPIES = ("to: balancer, deduplicated: true", "to: balancer")


@pytest.fixture(params=["whole", "reduced"])
def reductions(request):
    with forced_reductions() if request.param == "reduced" else nullcontext():
        yield


def check(text: str) -> Report:
    return momlint.check_text(text, "t.yaml", ignore=["MOM501", "MOM802"])


def codes(text: str) -> list[str]:
    return [finding.code for finding in check(text).findings]


@pytest.mark.usefixtures("reductions")
def test_a_choice_into_a_deduplicated_mesh_delivers_one_copy():
    report = check(MESH)
    assert report.verdict.status is Status.PROVED
    assert report.proof.decided_twice == report.proof.questions
    assert codes(MESH.replace(", choice: {group: hubs}", "")) == ["MOM804"]


@pytest.mark.usefixtures("reductions")
def test_a_duplicate_shows_two_paths_that_one_pick_delivers():
    (finding,) = check(MESH + "  - {from: plant, to: hub-c, deduplicated: true}\n").findings
    assert finding.code == "MOM804"
    assert finding.witness.paths == ("plant → hub-a", "plant → hub-c → hub-a")


@pytest.mark.usefixtures("reductions")
def test_a_standby_address_is_a_rival_only_within_the_choice():
    text = MESH.replace("hub-c]", "hub-c, lab]") + "  - {from: plant, to: lab, alternatives: {lab: [hub-c]}}\n"
    text += "failures: {colours: {green: [], red: [lab]}}\n"
    assert "MOM804" in codes(text)
    text = text.replace("[hub-c]}}", "[hub-c]}, choice: {group: hubs}}")
    assert "MOM804" not in codes(text)


@pytest.mark.usefixtures("reductions")
def test_a_loss_cannot_use_two_alternatives_of_one_copy():
    report = check(BALANCED)
    assert report.verdict.status is Status.PROVED
    assert report.proof.decided_twice == report.proof.questions


def test_a_loss_may_need_a_pick_and_an_order():
    (finding,) = check(BALANCED.replace("[left, right], to: shop", "right, to: shop")).findings
    assert finding.code == "MOM803"
    assert "plant → east → balancer → right" in finding.message


def test_a_fallback_takes_no_copy_that_would_lose_the_message():
    text = BALANCED.replace("[left, right], to: shop", "right, to: shop")
    text = text.replace("to: [left, right], choice", "to: left, choice")
    text += "  - {from: balancer, to: right, choice: {group: sides, fallback: true}, deduplicated: true}\n"
    assert check(text).verdict.status is Status.PROVED


def test_two_copies_that_pick_differently_lose_the_message():
    assert codes(BALANCED.replace(*TWO_COPIES)) == ["MOM803"]


def test_two_copies_that_pick_differently_are_duplicates():
    text = BALANCED.replace("hops: 3", "hops: 4").replace("to: shop, deduplicated: true", "to: shop")
    text = text.replace("  - {from: plant, to: [left, right], deduplicated: true}\n", "")
    assert codes(text) == []
    assert codes(text.replace(*TWO_COPIES)) == ["MOM804"]


def test_rival_copies_hide_no_duplicate_of_another_publisher():
    text = """\
momlint: 1
brokers: [first, second, east, west, shop]
routing: {protocol: relay}
links:
  - {from: first, to: [east, west], choice: {group: sides}, connection: uplinks}
  - {from: second, to: east, connection: eastern}
  - {from: second, to: west, connection: western}
  - {from: east, to: shop, connection: eastern}
  - {from: west, to: shop, connection: western}
"""
    with forced_reductions():
        assert codes(text) == ["MOM804"]


@pytest.mark.parametrize("is_deduplicated", [True, False])
def test_z3_catches_a_duplicate_that_is_taken_for_a_rival(monkeypatch, is_deduplicated):
    def all_rivals(_net, _graph, _spots, outcome, _orders):
        return replace(outcome, arrivals=dict.fromkeys(outcome.arrivals, 1))

    text = MESH + "  - {from: plant, to: hub-a, id: second}\n"
    if not is_deduplicated:
        text = text.replace('between: ["hub-*", "hub-*"], deduplicated: true', "from: [hub-a, hub-b], to: hub-c")
    monkeypatch.setattr(copies, "without_rivals", all_rivals)
    assert "MOM902" in codes(text)


PARALLEL = """\
momlint: 1
brokers: [plant, hub]
routing: {protocol: relay, guard: {once: true}}
topics:
  orders: {publishers: [plant], subscribers: [hub]}
links:
  - {id: first, from: plant, to: hub, choice: {group: lines}}
  - {id: second, from: plant, to: hub, choice: {group: lines}}
"""


def test_once_applies_only_to_the_picked_links():
    assert check(PARALLEL).verdict.status is Status.PROVED
    assert check(PARALLEL + "  - {id: third, from: plant, to: hub}\n").verdict.status is Status.PROVED


def test_a_parallel_link_replaces_one_that_is_not_picked():
    text = PARALLEL.replace("{group: lines}", "{group: own, optional: true}", 1)
    assert check(text).verdict.status is Status.PROVED
    # Only the pick of `spare` leaves `second` in use.
    text = PARALLEL.replace("hub]\n", "hub, spare]\n", 1).replace("hub, choice: {group: lines}}\n", "hub}\n")
    text = text.replace("first, from: plant, to: hub}", "first, from: plant, to: hub, choice: {group: lines}}")
    text += "  - {from: plant, to: spare, choice: {group: lines}}\n  - {from: spare, to: hub}\n"
    (finding,) = check(text).findings
    assert finding.witness.paths == ("plant → hub", "plant → spare → hub")
