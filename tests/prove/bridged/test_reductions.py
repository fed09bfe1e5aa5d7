"""Compares the reduced analysis with brute force. The size thresholds are disabled, so small topologies are reduced."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import pytest

from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.prove.bridged.deliveries.subscriptions import missing
from momlint.prove.bridged.graph.arrivals import members_of
from momlint.prove.bridged.loops.causes import duplicates_of
from momlint.prove.bridged.loops.search import Outcomes
from momlint.rules.bridged.loops.link_edits import TrafficIndex
from tests.prove.bridged.brute import GENERATORS, Found, parsed, published, random_filter, random_topic
from tests.prove.bridged.duplicates import MAX_STATES, is_duplicated, receives
from tests.prove.bridged.engines import in_normal_operation, single_points, topology_of
from tests.prove.bridged.fleets import random_fleet, simulate
from tests.prove.bridged.following_advice import check, follow_all
from tests.reference.bridged_topics import matches
from tests.support.budget import SCALE, seeds

pytestmark = pytest.mark.slow

REDUCTIONS = {
    "trees",
    "topic families",
    "equal families",
    "unfiltered search",
    "core origins",
    "skipped origins",
    "widened classes",
    "last hop",
    "shared classes",
    "dead ends",
    "branch failures",
    "shared failures",
}
#: The number of topologies in a block. Each block must exercise every reduction.
A_BLOCK = 60


@pytest.fixture(autouse=True)
def reduce_everything(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in (
        "momlint.prove.bridged.loops.search.REDUCE_FROM",
        "momlint.prove.bridged.reductions.regions.WITNESS_ORIGINS",
        "momlint.prove.bridged.loops.shards.PROBE_FROM",
        "momlint.prove.bridged.graph.forwarding.FEW",
        "momlint.rules.bridged.loops.link_edits.LOCAL_FROM",
        "momlint.prove.bridged.deliveries.subscriptions.UNREDUCED_UP_TO",
    ):
        monkeypatch.setattr(name, 0)


def random_topology(rng: random.Random, generate: Callable[..., str]) -> str:
    """Return a topology that may declare subscriptions, and publications of single topics."""
    text = generate(rng)
    brokers, syntax = [*parsed(text)["brokers"]], parsed(text)["routing"]["syntax"]
    topics = [random_topic(rng, syntax), "a", "b"]
    sections = [("subscriptions", [*topics, random_filter(rng, syntax)]), ("publications", topics)]
    for key, filters in sections[: rng.randrange(3)]:
        chosen = sorted({(rng.choice(brokers), rng.choice(filters)) for _ in range(5)})
        text += f"{key}:\n" + "".join(f'  - {{at: {broker}, filter: "{pattern}"}}\n' for broker, pattern in chosen)
    return text


def undelivered(net: BridgedNetwork, results: dict[tuple[int, str], Found]) -> set[tuple[int, str, int | None]]:
    """Return (broker, filter, source) for each missed message. The source is None if nothing arrives at all."""
    found: set[tuple[int, str, int | None]] = set()
    for need in net.wanted:
        arriving = {
            key
            for key, result in results.items()
            if key[0] != need.broker and receives(net, need.broker, need.name, result)
        }
        matching = {
            key for key in results if not net.publishes_anything and matches(net.language.syntax, need.name, key[1])
        }
        found |= {(need.broker, need.name, source) for source, _ in matching - arriving if source != need.broker}
        if not arriving and not matching:
            found.add((need.broker, need.name, None))
    return found


def compare(text: str) -> Counter[str] | None:
    """Return the reductions that were applied, or None if brute force cannot decide the topology."""
    net = net_of(topology_of(text))
    # The unreduced classes supply one topic of each kind. test_brute.py checks that they cover all topics.
    full, reduced = Outcomes(net, "graph"), Outcomes(net)
    full.compute()
    if not full.whole or sum(analysed.class_outcome.states for analysed in full.analysed) > MAX_STATES:
        return None
    reduced.find_faults()
    assert reduced.queries.confirmed == reduced.queries.asked
    messages = [(analysed.topic_class.origin, full.name(analysed.topic_class)) for analysed in full.analysed]
    results = {(origin, topic): published(text, net.names[origin], topic) for origin, topic in messages}
    loops = any(result.loops or result.grows for result in results.values())
    is_exact = not any(result.many or result.grows for result in results.values())
    # Brute force sees no fault in a topic that shrinks on every pass.
    if not loops and (not is_exact or any(analysed.class_outcome.growth for analysed in full.analysed)):
        return None
    assert any(outcome.cycles or outcome.growth for _, outcome in reduced.analysed) == loops, text
    if not loops:
        duplicates = any(True for analysed in reduced.analysed for _ in duplicates_of(reduced, analysed))
        assert duplicates == any(is_duplicated(net, *item) for item in results.items()), text
    if is_exact:
        found = {(message.need.broker, message.need.name, None) for message in missing(reduced)}
        for lost in in_normal_operation(reduced).lost:
            subscription = lost.requirement.subscription.name
            found |= {(lost.subscriber.broker, subscription, source) for source in members_of(lost.publishers)}
        assert found == undelivered(net, results), text
        assert single_points(reduced) == single_points(full), text
    return reduced.applied


@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.parametrize("generate", GENERATORS)
def test_every_reduction_is_exercised_and_matches_brute_force(
    block: int, generate: Callable[..., str], monkeypatch: pytest.MonkeyPatch
) -> None:
    # The causes of missing deliveries are not compared, and are slow to search in a loop.
    monkeypatch.setattr("momlint.prove.bridged.deliveries.obstacles.MAX_COPIES", 50)
    rng = random.Random(f"reductions {block}")
    applied: Counter[str] = Counter()
    compared = 0
    while compared < A_BLOCK:
        if (used := compare(random_topology(rng, generate))) is not None:
            applied += used
            compared += 1
    assert applied.keys() == REDUCTIONS


def test_repairs_that_are_checked_locally_lose_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    calls, local = [], TrafficIndex._local
    monkeypatch.setattr(TrafficIndex, "_local", lambda *given: calls.append(1) or local(*given))
    rng = random.Random(26)
    repaired, count = 0, 15 * SCALE
    for names, fleet in (random_fleet(rng) for _ in range(count)):
        final, left = follow_all(names, fleet, check(names, fleet))
        assert bool(left) == bool(simulate(names, final).faults)
        repaired += final != fleet
    assert len(calls) > repaired > count / 4
