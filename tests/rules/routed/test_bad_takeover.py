"""Test MOM409 against a brute-force failover model and a three-broker ring."""

from __future__ import annotations

from itertools import product

import numpy as np
import pytest

from momlint.findings import Draft
from momlint.model.routed.required_routes import placed
from momlint.rules.routed.failover import find_bad_takeover
from tests.rules.routed.timed_topologies import Reference, context_of, random_text
from tests.support.budget import seeds


def expected(text: str) -> tuple[set[tuple[str, str]], dict[str, tuple[int, tuple[str, ...]]]]:
    """Return the expected (fault, broker) set, and the lost pair count and topics per ``takeover`` entry."""
    context = context_of(text)
    topology, reference = context.topology, Reference(context)
    colours = range(reference.oracle.colours)
    failed = reference.oracle.failed_brokers
    name = {index: broker.id for index, broker in enumerate(topology.brokers)}
    kinds: set[tuple[str, str]] = set()
    if not topology.takeover:
        return kinds, {}
    for broker, targets in topology.takeover.items():
        (adopter,) = targets.brokers
        if broker == adopter:
            kinds.add(("itself", name[broker]))
        elif any({broker, adopter} <= failed[c] for c in colours):
            kinds.add(("together", name[broker]))
    clients = {b for topic in topology.topics for b in (*topic.publishers, *topic.subscribers)}
    for broker in clients:
        if broker not in topology.takeover and any(broker in failed[c] for c in colours):
            kinds.add(("nobody", name[broker]))
    lost: dict[str, tuple[set[tuple[int, int]], set[str]]] = {}
    for topic in topology.topics:
        for source, dest in product(topic.publishers, topic.subscribers):
            for colour in colours:
                at, to = reference.place(colour, source), reference.place(colour, dest)
                if (at, to) == (source, dest) or None in {at, to} or source == dest:
                    continue
                # These topologies recompute their routes, so an undelivered pair is disconnected.
                if at != to and reference.way(colour, source, dest) is None:
                    culprit = name[source if source in failed[colour] else dest]
                    pairs, topics = lost.setdefault(culprit, (set(), set()))
                    pairs.add((source, dest))
    for pairs, topics in lost.values():
        topics.update(
            topic.name
            for topic in topology.topics
            if any((s, d) in pairs for s, d in product(topic.publishers, topic.subscribers))
        )
    order = [topic.name for topic in topology.topics]
    return kinds, {
        entry: (len(pairs), tuple(sorted(topics, key=order.index))) for entry, (pairs, topics) in lost.items()
    }


def reported(drafts: list[Draft]) -> tuple[set[tuple[str, str]], dict[str, tuple[int, tuple[str, ...]]]]:
    kinds = set()
    lost = {}
    for draft in drafts:
        path = draft.place.path
        assert path[:2] == ("failures", "takeover")
        if "no broker takes over" in draft.message:
            assert len(path) == 2
            kinds |= {("nobody", broker) for broker in draft.data["brokers"]}
        elif "takes over from itself" in draft.message:
            kinds.add(("itself", str(path[2])))
        elif "fail together" in draft.message:
            kinds.add(("together", str(path[2])))
        else:
            assert draft.affected is not None
            assert str(path[2]) not in lost
            lost[str(path[2])] = (draft.affected.pairs, draft.affected.topics)
    return kinds, lost


@pytest.mark.parametrize("seed", seeds(45))
def test_failover_findings_match_brute_force(seed: int) -> None:
    text = random_text(seed)
    assert reported(list(find_bad_takeover(context_of(text)))) == expected(text)


@pytest.mark.slow
def test_random_topologies_cover_every_fault() -> None:
    seen: set[str] = set()
    lost = 0
    for seed in range(400):
        kinds, out_of_reach = expected(random_text(seed))
        seen |= {kind for kind, _ in kinds}
        lost += bool(out_of_reach)
    assert seen == {"itself", "together", "nobody"}
    assert lost > 20


THREE = """\
momlint: 1
brokers: {1: , 2: , 3: }
links: [{between: [1, 2]}, {between: [2, 3]}, {between: [3, 1]}]
topics:
  T1: {publishers: [1], subscribers: [1]}
  T2: {publishers: [2], subscribers: [2]}
  T3: {publishers: [3], subscribers: [3]}
failures:
  colours: {s0: [], s1: [1], s2: [2], s3: [3]}
  takeover: {1: 2, 2: 3, 3: 1}
"""


def places(text: str, colour: int) -> list[int]:
    """Return the brokers that serve the clients of brokers 1, 2 and 3, with 0 for none."""
    context = context_of(text)
    brokers = np.arange(context.overlay.n, dtype=np.int32)
    colours = np.full(brokers.size, colour)
    return (placed(context.overlay, colours, brokers, context.topology.takeover, "publishers") + 1).tolist()


def test_clients_fail_over_around_a_ring() -> None:
    """Only the failed broker's clients move, to the next broker in the ring."""
    assert [places(THREE, colour) for colour in range(4)] == [[1, 2, 3], [2, 2, 3], [1, 3, 3], [1, 2, 1]]
    assert list(find_bad_takeover(context_of(THREE))) == []


def test_clients_follow_a_failure_that_moves_from_1_to_3() -> None:
    """Client 1 returns to broker 1, and client 3 fails over to broker 1."""
    before, after = places(THREE, 1), places(THREE, 3)
    assert (before[0], after[0]) == (2, 1)
    assert (before[2], after[2]) == (3, 1)


@pytest.mark.parametrize("seed", seeds(60))
def test_clients_return_when_their_broker_recovers(seed: int) -> None:
    """Clients return to a recovered broker for every sequence of two colours."""
    context = context_of(random_text(seed))
    brokers = np.arange(context.overlay.n, dtype=np.int32)
    there = [
        placed(context.overlay, np.full(brokers.size, colour), brokers, context.topology.takeover, "publishers")
        for colour in range(context.overlay.colours)
    ]
    for before, after in product(range(context.overlay.colours), repeat=2):
        back = context.overlay.failed_broker[before] & ~context.overlay.failed_broker[after]
        assert (there[after][back] == brokers[back]).all()
        up = ~context.overlay.failed_broker[after]
        assert up[there[after][there[after] >= 0]].all(), "no client is on a failed broker"


def test_failover_is_not_transitive() -> None:
    text = THREE.replace("colours: {", "colours: {s12: [1, 2], ")
    (draft,) = find_bad_takeover(context_of(text))
    assert draft.message == "broker `1` and its failover target `2` fail together in scenario `s12`"
    assert draft.place.path == ("failures", "takeover", "1")
    assert places(text, 0) == [0, 3, 3]


@pytest.mark.slow
def test_temporal_model_agrees_on_client_placement() -> None:
    """One step after a failure, the temporal model puts clients on the same brokers as `placed`."""
    from momlint.model.formulas.syntax import ClientAttached
    from momlint.model.formulas.vocabulary import names_of
    from momlint.prove.routed.specifications.failover_model import Takeover

    context = context_of(THREE)
    model = Takeover(names_of(context.topology))
    for colour in range(4):
        for number, end in enumerate(model.ends.nodes):
            where = [broker for broker in range(3) if model.atom(ClientAttached(number, broker))[colour * model.size]]
            assert where == [places(THREE, colour)[end.home] - 1]
