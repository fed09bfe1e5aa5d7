"""Finds the small part of a large topology that a failure scenario can affect.

A *leaf* is a broker that forwards nothing it receives, and exchanges each topic with at most one neighbour. No message
between other brokers depends on it. A *stub* forwards only to and from leaves, like the hub of some edges.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from functools import cached_property

from momlint.analysers.bridged.matching.patterns import Tokens
from momlint.analysers.bridged.model.delays import processing_time
from momlint.analysers.bridged.model.form import Arc, ArcFilter, Relay
from momlint.analysers.bridged.model.ports import Channel, is_tree_edge, may_follow, topic_channels
from momlint.analysers.bridged.model.prefixes import overlap, prefix_after, prefix_of
from momlint.analysers.bridged.model.scenarios import Scenario


class Pruner:
    """Prunes the leaves of one topology."""

    def __init__(self, relay: Relay) -> None:
        self._relay = relay

    @cached_property
    def leaves(self) -> set[int]:
        """Return the leaves.

        Standby brokers, takeover targets, internal steps and the ends of choices are never leaves. Neither is a member
        of a cluster, if clients or streams can move to it.
        """
        relay = self._relay
        if any(arc.demand_hops is not None for arc in relay.arcs):
            return set()  # a subscription at a leaf creates demand on other links
        ports: dict[tuple[int, int], list[Channel]] = defaultdict(list)
        for channel in topic_channels(relay):
            ports[relay.arcs[channel.arc].tail, channel.tail].append(channel)
            ports[relay.arcs[channel.arc].head, channel.head].append(channel)
        inner = {broker for (broker, port), channels in ports.items() if not self._is_leaf_port(port, channels)}
        for end, standbys in (pair for link in relay.topology.links for pair in link.alternatives):
            inner.update((end, *standbys))
        for link in map(relay.topology.links.__getitem__, relay.variants):
            if any(variant.filters is not None for variant in link.wiring.variants):
                inner.update((link.tail, link.head))
        # Without one of its alternatives, a choice would have fewer ways to lose a message.
        inner.update(end for arc in relay.arcs if arc.choice for end in (arc.tail, arc.head))
        inner.update(number for number, owner in enumerate(relay.owners) if owner != number)
        inner.update(target for targets in relay.topology.takeover.values() for target in targets.brokers)
        inner.update(relay.membership.peers)
        for node in relay.membership.floating.values():
            inner.update(broker for name in node.members for broker in relay.membership.set_of[name].brokers)
        return set(range(len(relay.outs))) - inner

    def _is_leaf_port(self, port: int, channels: Sequence[Channel]) -> bool:
        """Return whether a broker acts as a leaf at one port, given all the `channels` that touch the port.

        At most one channel may arrive and one may leave. The arriving channel must not merge topics. If both exist,
        they must connect to the same port, and no message may return.
        """
        relay = self._relay
        arriving = [channel for channel in channels if channel.head == port]
        leaving = [channel for channel in channels if channel.tail == port]
        if len(arriving) > 1 or len(leaving) > 1:
            return False
        if not arriving:
            return True
        inward = relay.arcs[arriving[0].arc]
        if _may_merge_topics([inward.entries[index] for index in arriving[0].entries]):
            return False
        return not leaving or (
            leaving[0].head == arriving[0].tail
            and not may_follow(relay, inward, relay.arcs[leaving[0].arc])
            and is_tree_edge(relay, channels)
        )

    @cached_property
    def _arcs_at(self) -> dict[int, list[int]]:
        arcs_at: dict[int, list[int]] = defaultdict(list)
        for number, arc in enumerate(self._relay.arcs):
            arcs_at[arc.tail].append(number)
            arcs_at[arc.head].append(number)
        return arcs_at

    @cached_property
    def inner_arcs(self) -> list[int]:
        """Return the arcs between the brokers that are no leaves."""
        leaves = self.leaves
        return [number for number, arc in enumerate(self._relay.arcs) if leaves.isdisjoint((arc.tail, arc.head))]

    @cached_property
    def sole_connections(self) -> dict[str, set[int]]:
        """Return the connections that only carry the messages of leaves which have no other, each with those leaves."""
        arcs, leaves_of = self._relay.arcs, defaultdict[str, set[int]](set)
        for leaf in self.leaves:
            connections = {arcs[number].wire for number in self._arcs_at.get(leaf, ())}
            if len(connections) == 1:
                leaves_of[connections.pop()].add(leaf)
        for arc in arcs:
            if leaves_of.get(arc.wire, set()).isdisjoint((arc.tail, arc.head)):
                leaves_of.pop(arc.wire, None)
            for wire, _ in arc.needs:
                leaves_of.pop(wire, None)
        return dict(leaves_of)

    def keeping(self, scenario: Scenario, brokers: Collection[int]) -> tuple[Relay, list[int]]:
        """Return the topology of a scenario without the leaves outside `brokers`, and the old number of each arc."""
        arcs, leaves = scenario.relay.arcs, self.leaves
        leaf_arcs = {number for leaf in leaves.intersection(brokers) for number in self._arcs_at[leaf]}
        numbers = sorted(
            number for number in leaf_arcs.union(self.inner_arcs) if scenario.changed.get(number, True) is not None
        )
        return scenario.relay.with_arcs([arcs[number] for number in numbers]), numbers

    def affected(self, scenario: Scenario) -> set[int] | None:
        """Return the brokers whose own messages a scenario may affect. The paths between all others stay the same.

        Return None if the scenario changes more than leaves and stubs.
        """
        relay, leaves = self._relay, self.leaves
        affected = set(scenario.down)
        for number, moved in scenario.changed.items():
            ends = {relay.arcs[number].tail, relay.arcs[number].head}
            staying = ends if moved is None else ends & {moved.tail, moved.head}
            if staying & leaves:
                affected |= staying & leaves
                continue
            stubs = [broker for broker in staying if self._is_stub(scenario, broker)]
            if not stubs:
                return None
            stub = min(stubs, key=lambda broker: (broker not in scenario.down, len(self._arcs_at[broker])))
            arcs = [relay.arcs[number] for number in self._arcs_at[stub]]
            affected |= {stub} | leaves.intersection(end for arc in arcs for end in (arc.tail, arc.head))
        return affected

    def _is_stub(self, scenario: Scenario, broker: int) -> bool:
        relay = self._relay
        moved = [arc for arc in map(scenario.changed.get, self.inner_arcs) if arc is not None]
        arcs = [*(relay.arcs[number] for number in self.inner_arcs), *moved]
        arriving, leaving = [arc for arc in arcs if arc.head == broker], [arc for arc in arcs if arc.tail == broker]
        return not any(_may_pass_on(relay, first, second) for first in arriving for second in leaving)

    def twins(
        self, brokers: Iterable[int], prefix_at: Callable[[int], Tokens], *, publishing: bool, is_timed: bool = False
    ) -> list[list[int]]:
        """Group the leaves that send, or receive, some topics alike. Other brokers stay alone.

        `prefix_at` returns a prefix of those topics at a broker.
        If the requirement `is_timed`, twins also have the same latencies.
        """
        groups: dict[Hashable, list[int]] = defaultdict(list)
        for broker in brokers:
            key: Hashable = broker
            if broker in self.leaves:
                key = tuple(self._role(broker, prefix_at(broker), publishing)), is_timed and self._times(broker)
            groups[key].append(broker)
        return [*groups.values()]

    def _times(self, leaf: int) -> Hashable:
        relay = self._relay
        arcs = [relay.arcs[number] for number in self._arcs_at[leaf]]
        variants = (relay.topology.links[arc.link].wiring.variants for arc in arcs)
        return processing_time(relay, leaf), *(arc.latency_ms for arc in arcs), *variants

    def changes(self, leaf: int, scenario: Scenario) -> tuple[int | None, ...]:
        """Return the neighbour at the other end of each arc of a leaf in a scenario, or None if the arc has failed."""
        arcs = (scenario.changed.get(number, self._relay.arcs[number]) for number in self._arcs_at[leaf])
        neighbours: list[int | None] = []
        for arc in arcs:
            if arc is None:
                neighbours.append(None)
            else:
                neighbours.append(arc.head if arc.tail == leaf else arc.tail)
        return tuple(neighbours)

    def _role(self, leaf: int, prefix: Tokens, publishing: bool) -> Iterator[Hashable]:
        """Yield values that are equal for two leaves if they send, or receive, the topics with a prefix alike."""
        relay = self._relay
        identity = relay.identity[leaf]
        # Loop detection treats all unique identities alike. A shared one blocks the messages of its other holders.
        yield relay.guards[leaf], relay.prefixes[leaf], self._holders[identity] == 1 or identity
        yield leaf in relay.topology.unprotected
        for arc in (relay.arcs[number] for number in self._arcs_at[leaf]):
            outward = arc.tail == leaf
            if outward != publishing:
                relevant = []
            elif publishing:
                relevant = [prefix]
            else:
                relevant = [prefix_of(entry.pattern) for entry in arc.entries if overlap(prefix_after(entry), prefix)]
            entries = (
                entry for entry in arc.entries if any(overlap(prefix_of(entry.pattern), tokens) for tokens in relevant)
            )
            # The neighbour, the connection if a third broker shares it, the addresses, loop prevention and the filters.
            yield (
                (outward, arc.head if outward else arc.tail),
                self._connection_ends[arc.connection] > 2 and arc.connection,
                tuple(choice.brokers for choice in relay.topology.links[arc.link].address_choices),
                (arc.max_hops, arc.counter, arc.echoes, arc.unguarded, arc.forgets, arc.deduplicated),
                tuple((entry.pattern, entry.strip, entry.add, entry.deny, entry.whole) for entry in entries),
            )

    @cached_property
    def _holders(self) -> Counter[str | None]:
        """Count the brokers that have each identity in loop detection."""
        return Counter(identity for identity in self._relay.identity if identity is not None)

    @cached_property
    def _connection_ends(self) -> dict[str, int]:
        ends: dict[str, set[int]] = defaultdict(set)
        for arc in self._relay.arcs:
            ends[arc.connection].update((arc.tail, arc.head))
        return {connection: len(brokers) for connection, brokers in ends.items()}


def without_dead_ends(relay: Relay, ends: Collection[int]) -> Relay:
    """Remove the arcs to brokers that are not in `ends` and cannot forward what arrives over them."""
    arcs, brokers = relay.arcs, relay.topology.brokers
    return relay.with_arcs(
        [
            arc
            for arc in arcs
            if arc.head in ends
            or arc.choice
            or (arc.head in relay.deduplicating and relay.outs[arc.head])
            or brokers[arc.head].part_of is not None
            or any(may_follow(relay, arc, arcs[number]) for number in relay.outs[arc.head])
        ]
    )


def _may_merge_topics(entries: Sequence[ArcFilter]) -> bool:
    """Return whether some filters may give the same name to topics that arrive from different families."""
    if not any(entry.add or entry.strip for entry in entries):
        return False
    first = entries[0]
    return len(entries) > 1 or first.whole or prefix_of(first.pattern)[: len(first.strip)] != first.strip


def _may_pass_on(relay: Relay, first: Arc, second: Arc) -> bool:
    return may_follow(relay, first, second) and any(
        overlap(prefix_after(arriving), prefix_of(leaving.pattern))
        for arriving in first.entries
        for leaving in second.entries
    )
