"""Find the leaves that differ only in name, so that one of them can stand for the others in the budget checks.

Suppose that edge-1 to edge-30 carry no transit, have the same two uplinks and publish the same topics. Exchanging
edge-1 and edge-9, with their links, maps each tolerated failure and each path to an equivalent one. No path leads
through a leaf, so the routes of edge-1 have the same worst values as those of edge-9. The checks measure edge-1 and
count it 30 times.

A finding shows the first of several equally bad routes. A leaf therefore stands only for twins that follow it in every
list: the brokers, the links and the topics.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from itertools import accumulate
from typing import TYPE_CHECKING

from momlint.analysers.routed.budgets.model import stubs_of
from momlint.model.topology.takeover import ROLES

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topic, Topology


@dataclass(slots=True)
class Twins:
    """The classes of twin leaves. The first member names its class, and a broker without a twin is in none."""

    #: The class of each member.
    class_of: dict[int, int] = field(default_factory=dict)
    #: The number of members of each class.
    sizes: dict[int, int] = field(default_factory=dict)
    #: The members that are not measured.
    omitted: set[int] = field(default_factory=set)

    def add(self, measured: Sequence[int], omitted: Sequence[int]) -> None:
        """Add a class."""
        self.class_of.update(dict.fromkeys((*measured, *omitted), measured[0]))
        self.sizes[measured[0]] = len(measured) + len(omitted)
        self.omitted.update(omitted)

    def count(self, pairs: Iterable[tuple[int, int]]) -> int:
        """Return the number of broker pairs that some measured pairs of one topic stand for, including themselves."""
        kinds = set()
        for source, dest in pairs:
            kinds.add((self.class_of.get(source, source), self.class_of.get(dest, dest), source == dest))
        total = 0
        for source, dest, is_one_broker in kinds:
            dests = 1 if is_one_broker else self.sizes.get(dest, 1) - (source == dest)
            total += self.sizes.get(source, 1) * dests
        return total

    def measured(self, topic: Topic) -> Topic:
        """Return a topic without the omitted brokers."""
        if self.omitted.isdisjoint(topic.publishers) and self.omitted.isdisjoint(topic.subscribers):
            return topic
        publishers = tuple(broker for broker in topic.publishers if broker not in self.omitted)
        subscribers = tuple(broker for broker in topic.subscribers if broker not in self.omitted)
        return replace(topic, publishers=publishers, subscribers=subscribers)


@dataclass(slots=True)
class _Leaf:
    """The `traits` that twins share, and the `positions` of a leaf in the brokers, the links and the topics."""

    traits: list[Hashable]
    positions: list[int]
    #: Whether one topic has both a publisher and a subscriber here. Its routes then also join two twins.
    has_both_roles: bool = False

    def follows(self, other: _Leaf) -> bool:
        return all(mine > theirs for mine, theirs in zip(self.positions, other.positions, strict=True))


def twins_of(topology: Topology) -> Twins:
    """Return the twins of a topology whose brokers always compute shortest paths."""
    alike: dict[tuple[Hashable, ...], list[int]] = defaultdict(list)
    leaves = _leaves(topology)
    for broker, leaf in leaves.items():
        alike[tuple(leaf.traits)].append(broker)
    twins = Twins()
    for first, *others in alike.values():
        needed = 2 if leaves[first].has_both_roles else 1
        measured, omitted = [first], []
        for broker in others:
            if not leaves[broker].follows(leaves[measured[-1]]):
                continue
            if len(measured) < needed:
                measured.append(broker)
            else:
                omitted.append(broker)
        if omitted:
            twins.add(measured, omitted)
    return twins


def _leaves(topology: Topology) -> dict[int, _Leaf]:
    """Describe each stub that takes no part in a failover."""
    is_stub = stubs_of(topology)
    in_failover = {broker for failed, targets in topology.takeover.items() for broker in (failed, *targets.brokers)}
    link_sets, broker_sets = _failure_sets(topology)
    # A tie between a direct link and a path through a neighbour goes to the broker that comes first.
    forwarders_before = list(accumulate(not stub for stub in is_stub))
    leaves = {}
    for index, broker in enumerate(topology.brokers):
        if is_stub[index] and index not in in_failover:
            leaves[index] = _Leaf([broker.processing_ms, forwarders_before[index], broker_sets[index]], [index])
    for index, link in enumerate(topology.links):
        lengths = link.cost, link.cost_back, link.latency_ms, link.latency_ms_back, link.has_latency
        for end, neighbour, side in ((link.tail, link.head, "tail"), (link.head, link.tail, "head")):
            if end in leaves:
                leaves[end].traits.append((side, neighbour, link.one_way, lengths, link_sets[index]))
                leaves[end].positions.append(index)
    for index, topic in enumerate(topology.topics):
        if not topic.has_latency_budget and topic.max_hops is None:
            continue
        roles: Counter[int] = Counter()
        for role, brokers in zip(ROLES, (topic.publishers, topic.subscribers), strict=True):
            for position, end in enumerate(brokers):
                if end in leaves:
                    roles[end] += 1
                    leaves[end].traits.append((role, index))
                    leaves[end].positions.append(position)
                    leaves[end].has_both_roles |= roles[end] > 1
    return leaves


def _failure_sets(topology: Topology) -> tuple[list[tuple[int, ...]], list[tuple[int, ...]]]:
    """Number the colours, groups and ``among`` lists. Return those that hold each link, and each broker."""
    sets: list[tuple[Iterable[int], Iterable[int]]] = [(group.links, group.brokers) for group in topology.groups]
    sets += ((colour.failed_links, colour.failed_brokers) for colour in topology.colours)
    if topology.tolerate is not None:
        sets += ((case.links.among or (), case.brokers.among or ()) for case in topology.tolerate.cases)
    of_link: list[tuple[int, ...]] = [()] * len(topology.links)
    of_broker: list[tuple[int, ...]] = [()] * len(topology.brokers)
    for number, (links, brokers) in enumerate(sets):
        for link in links:
            of_link[link] += (number,)
        for broker in brokers:
            of_broker[broker] += (number,)
    return of_link, of_broker
