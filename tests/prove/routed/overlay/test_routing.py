"""A partial overlay gives the next hops of the reference, and only holds those that something needs."""

from random import Random

import numpy as np
import pytest

import momlint
from momlint.model.routed.overlay import NO_HOP
from momlint.prove.routed.next_hops import routing
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.next_hops.routing import entry, with_routes
from momlint.prove.routed.table_scans import may_relay
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_answers import declared_scenarios, first_hops
from tests.reference.routed_generator import random_topology
from tests.reference.routed_series import text_of
from tests.rules.routed.timed_topologies import context_of
from tests.support.budget import seeds

ESTATE = """\
momlint: 1
brokers: {a: , b: , c: , "e{n}": {for_each: {n: 1..200}, transit: false}}
links: [[a, b], [b, c], [a, c], ["e*", a], ["e*", b]]
topics:
  up: {publishers: ["e*"], subscribers: [c]}
  down: {publishers: [c], subscribers: ["e*"]}
"""


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(10))
@pytest.mark.sample(4)
def test_entries_can_be_added_in_any_order(seed):
    rng = Random(seed)
    topology = random_topology(rng, edges=True, static_rows=True, colours=True, tables=False, recovery=False)
    topology["routing"].pop("uplinks", None)  # The reference has one table for each choice of uplinks.
    text, expected = text_of(topology), RoutedNetwork(topology)
    names = list(expected.brokers)
    overlay = build_overlay(context_of(text).topology, routed=())
    relays = may_relay(overlay)
    for _ in range(3):
        overlay = with_routes(overlay, rng.choices(range(overlay.n), k=3), rng.choices(range(overlay.n), k=3))
    complete = with_routes(overlay)
    assert complete.routed is None
    for colour, scenario in enumerate(declared_scenarios(expected)):
        for (at, to), via in first_hops(expected, scenario).items():
            if at in scenario.failed:
                continue
            hop = NO_HOP if via != to and via in expected.edges else names.index(via)
            for source in (overlay, complete):
                assert entry(source, colour, names.index(to), names.index(at))[0] == hop
            assert via == to or hop == NO_HOP or relays[hop]


def test_a_missing_row_cannot_be_read():
    overlay = build_overlay(context_of(ESTATE).topology, routed=[2])
    assert overlay.base[2, 3] == 0
    with pytest.raises(IndexError):
        overlay.base[1, 3]
    with pytest.raises(IndexError):
        np.asarray(overlay.base)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "status"),
    [
        ("colours: {red: [a]}", "proved"),
        ("routing: {tables: {e1: {b: [c]}}}", "proved"),
        ("routing: {tables: {e1: {b: ['*']}}, static_rows: withdraw}\ncolours: {red: [b]}", "proved"),
        ("routing: {tables: {a: {b: [e1]}, b: {a: [e1]}}}", "failed"),
        ("failures: {tolerate: {brokers: 1, among: [c]}, takeover: {c: a}}", "proved"),
        ("specs: [{ctl: 'dest = e7 -> AF loc = dest'}]", "proved"),
        ("specs: [{ctl: 'dest = e7 -> AG loc != a'}]", "failed"),
        ("  fast: {publishers: [c], subscribers: ['e*'], max_hops: 2}", "proved"),
    ],
)
def test_no_key_needs_the_next_hops_between_all_leaves(monkeypatch, key, status):
    computed, compute = [], routing._computed

    def counted(overlay, dests, is_new):
        computed.append(is_new.sum())
        return compute(overlay, dests, is_new)

    monkeypatch.setattr(routing, "_computed", counted)
    assert momlint.check_text(f"{ESTATE}{key}\n", engine="graph").verdict.status == status
    assert sum(computed) < 10 * 200
