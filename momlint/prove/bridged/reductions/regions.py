"""Finds the small parts of a large topology that may have a loop or a duplicate, or that a failure can affect.

`momlint.model.bridged.families` splits a topology into families that share no topics. A family is a graph of
ports (a broker with a topic prefix) and channels, and consists of a cyclic core and the trees around it.

A `Reduction` searches each core as if every filter matched, without computing any topic class. A port from which that
search reaches no port twice is safe for all topics. The other ports are *suspects*, and a family with suspects is a
*region* that needs the exact search.

A `Pruner` serves the failure scenarios. No message between other brokers depends on a *leaf*, such as a shop with one
hub. Here a *stub* is a broker that forwards only to and from leaves, such as that hub.

A *channel* holds the filters of one arc that lead from one port to another. For example, 1,000 shops each have a link
to one of three hubs, which form a triangle. The triangle is the core, and the links of the shops are the trees. Only
the three hubs can be suspects.

The *shape* of a core lists its channels as (arc, tail port, head port), with the ports numbered from 0. Its *signature*
also replaces the arcs with their settings, so that cores which differ only in names share one search.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from typing import NamedTuple

from momlint.model.bridged.families import (
    Channel,
    TopicFamily,
    broker_channels,
    families_of,
    may_follow,
    may_loop,
    renames,
    topic_channels,
    without_pendant_meshes,
)
from momlint.model.bridged.leaves import Leaves, Numbering, arc_traits, broker_traits, may_forward
from momlint.model.bridged.network import NO_LINK, BridgedNetwork
from momlint.model.bridged.scenarios import Scenario
from momlint.model.bridged.topic_class import BrokerTopic, NarrowingSet, Rewritten, Step, TopicClass
from momlint.prove.bridged.confirm import CrossCheck
from momlint.prove.bridged.graph.copies import ClassOutcome, Copy, Guards, sends

#: This many brokers from a family's trees are searched as well, because a loop's example topic is the first broker's.
WITNESS_ORIGINS = 8
#: After this many suspects, the remaining ports of a family count as suspects without a search.
_MAX_SUSPECTS = 16


class SuspectRegion(NamedTuple):
    """A family that may have a fault, and the brokers whose messages show all its faults.

    With `is_self_contained`, each fault shows in the messages of the core broker at which its paths diverge.
    """

    family: TopicFamily
    origins: list[int]
    is_self_contained: bool
    may_loop: bool


class Reduction:
    """Reduces a topology to regions. `applied` counts the uses of each reduction."""

    def __init__(self, net: BridgedNetwork, cross_check: CrossCheck, applied: Counter[str]) -> None:
        self._net = net
        self._cross_check = cross_check
        self._applied = applied
        #: The suspects of each `_signature` of a core, by the numbers of its ports.
        self._suspects: dict[Hashable, list[int]] = {}
        #: For each arc, a number that is equal for arcs with the same settings and the same settings at both ends.
        self._settings: dict[int, int] = {}
        self._setting_numbers = Numbering[Hashable]()

    @cached_property
    def _by_broker(self) -> list[TopicFamily]:
        """Return the families that arise if each broker is a single port, whatever the topics are."""
        return [*families_of(self._net, broker_channels(self._net))]

    @cached_property
    def families(self) -> list[TopicFamily]:
        """Return all topic families."""
        return [*families_of(self._net, topic_channels(self._net))]

    def regions(self) -> list[SuspectRegion]:
        """Return the regions that may have a loop or a duplicate."""
        return [region for region in self.suspect_regions() if region.origins]

    def suspect_regions(self) -> list[SuspectRegion]:
        """Return the regions that have suspects, even if no broker publishes in them."""
        # One port per broker is cheap to check, and often leaves no suspect.
        suspect_brokers = (port for family in self._by_broker for port in self._search(_shape(family.core)[0]))
        if next(suspect_brokers, None) is None:
            self._confirm_trees(self._by_broker)
            return []
        self._confirm_trees(self.families)
        self._applied["topic families"] += len(self.families) > len(self._by_broker)
        cyclic = ((family, self._suspects_of(family)) for family in self.families if family.core)
        return [self._region(family, suspects) for family, suspects in cyclic if suspects]

    def looping_regions(self, net: BridgedNetwork) -> list[SuspectRegion]:
        """Return the regions that may have a loop under the weaker loop prevention of `net`."""
        if not any(may_loop(net, family.core) for family in self._by_broker):
            return []
        looping = [family for family in self.families if may_loop(net, family.core)]
        return [
            self._region(family, {channel.tail for channel in family.core})._replace(may_loop=True)
            for family in looping
        ]

    def _confirm_trees(self, families: Sequence[TopicFamily]) -> None:
        self._applied["trees"] += any(family.inward or family.outward for family in families)
        self._cross_check.trees(self._net, families)

    def _suspects_of(self, family: TopicFamily) -> set[int]:
        shape, ports = _shape(family.core)
        signature = self._signature(shape)
        if signature in self._suspects:
            self._applied["equal families"] += 1
        else:
            self._suspects[signature] = [*self._search(shape)]
        return {ports[number] for number in self._suspects[signature]}

    def _signature(self, shape: Sequence[tuple[int, int, int]]) -> Hashable:
        """Return a key for a core, with numbers for its brokers, their identities, its connections and its links."""
        net = self._net
        names = Numbering[Hashable]()
        rows = []
        for number, tail, head in shape:
            arc = net.arcs[number]
            if number not in self._settings:
                ends = [(broker_traits(net, end), net.identity[end] is None) for end in (arc.tail, arc.head)]
                self._settings[number] = self._setting_numbers[arc_traits(net, arc), arc.choice, *ends]
            brokers = names[arc.tail], names[arc.head]
            identities = names["identity", net.identity[arc.tail]], names["identity", net.identity[arc.head]]
            wiring = names["arc", number], names["link", arc.link], names[arc.connection]
            rows.append((tail, head, self._settings[number], *brokers, *identities, *wiring))
        return tuple(rows)

    @cached_property
    def _unfiltered(self) -> BridgedNetwork:
        """Return the topology without `once`, whose effect depends on the filters."""
        guards = self._net.guards
        return replace(self._net, guards=tuple(guard._replace(once=False) if guard.once else guard for guard in guards))

    def _search(self, shape: Sequence[tuple[int, int, int]]) -> Iterator[int]:
        """Yield the suspect ports of a core, given as (arc, tail port, head port).

        The search skips a *pendant* mesh, which acts like a tree edge. Its ports are suspects if one of its exits is.
        """
        core = without_pendant_meshes(self._net, [Channel(*ends, entries=(), rivals=()) for ends in shape])
        self._applied["pendant meshes"] += len(core.removed)
        suspects = set()
        for port in self._search_all([channel[:3] for channel in core.channels]):
            suspects.add(port)
            yield port
        for inner, outer in core.removed:
            if not suspects.isdisjoint(outer):
                suspects |= inner
                yield from sorted(inner)

    def _search_all(self, shape: Sequence[tuple[int, int, int]]) -> Iterator[int]:
        """Search from each port for suspects. This uses a class in which port n has the topic `Rewritten(n + 1)`."""
        net = self._unfiltered
        # The rewrite only labels the port, so that the graph engine keeps the ports of one broker apart. Two copies on
        # an arc stand for any number of subscriptions.
        steps: dict[BrokerTopic, list[Step]] = {}
        for number, tail, head in shape:
            arc, port_topic = net.arcs[number], Rewritten(head + 1)
            copies = range(2 if net.asks and arc.per_subscription else 1)
            steps.setdefault((arc.tail, Rewritten(tail + 1)), []).extend(
                Step(number, 0, port_topic, nth) for nth in copies
            )
            steps.setdefault((arc.head, port_topic), [])
        topic_class = TopicClass(0, NarrowingSet(()), (), {spot: tuple(outgoing) for spot, outgoing in steps.items()})
        suspects = 0
        for origin, topic in (spot for spot, outgoing in steps.items() if outgoing):
            topic_class.origin = origin
            outcome = _single_copies(net, topic_class, topic) if suspects < _MAX_SUSPECTS else None
            if outcome is None:
                suspects += 1
                yield topic.cut - 1
            else:
                self._applied["unfiltered search"] += 1
                self._cross_check.outcome(net, topic_class, outcome, topic)

    def _region(self, family: TopicFamily, suspects: set[int]) -> SuspectRegion:
        """Return the region of some suspect ports. Its origins are their brokers, and those whose trees feed them."""
        net = self._net
        roots = {net.arcs[channel.arc].tail for channel in family.core if channel.tail in suspects}
        feeding, upstream = set(suspects), set()
        for channel in family.inward:
            if channel.head in feeding:
                feeding.add(channel.tail)
                upstream.add(net.arcs[channel.arc].tail)
        others = publishers(net, upstream - roots)
        is_self_contained = _core_represents_trees(net, family, roots)
        if is_self_contained and len(others) > WITNESS_ORIGINS:
            self._applied["core origins"] += 1
            others = others[:WITNESS_ORIGINS]
        return SuspectRegion(
            family, sorted([*publishers(net, roots), *others]), is_self_contained, may_loop(net, family.core)
        )


class Pruner:
    """Prunes the leaves of one topology. `rim` indexes its edges and their arcs.

    With `is_for_delivery`, an edge with several hubs is a leaf too, if it can cause only duplicates for others.
    """

    def __init__(self, net: BridgedNetwork, rim: Leaves | None = None, *, is_for_delivery: bool = False) -> None:
        self._net = net
        self.rim = rim or Leaves(net)
        self._is_for_delivery = is_for_delivery

    @property
    def leaves(self) -> set[int]:
        """Return the brokers that may be pruned."""
        return self.rim.passive if self._is_for_delivery else self.rim.brokers

    @cached_property
    def for_delivery(self) -> Pruner:
        """Return a pruner that keeps each delivery, but not each duplicate."""
        return Pruner(self._net, self.rim, is_for_delivery=True)

    @cached_property
    def inner_arcs(self) -> list[int]:
        """Return the arcs between the brokers that are no leaves."""
        leaves = self.leaves
        return [number for number, arc in enumerate(self._net.arcs) if leaves.isdisjoint((arc.tail, arc.head))]

    @cached_property
    def sole_connections(self) -> dict[str, set[int]]:
        """Return the connections that only carry the messages of leaves which have no other, each with those leaves."""
        arcs, leaves_of = self._net.arcs, defaultdict[str, set[int]](set)
        for leaf in self.leaves:
            connections = {arcs[number].wire for number in self.rim.arcs_at.get(leaf, ())}
            if len(connections) == 1:
                leaves_of[connections.pop()].add(leaf)
        for arc in arcs:
            if leaves_of.get(arc.wire, set()).isdisjoint((arc.tail, arc.head)):
                leaves_of.pop(arc.wire, None)
            for wire, _ in arc.needs:
                leaves_of.pop(wire, None)
        return dict(leaves_of)

    def keeping(self, scenario: Scenario, brokers: Collection[int]) -> tuple[BridgedNetwork, list[int]]:
        """Return the topology of a scenario without the leaves outside `brokers`, and the old number of each arc."""
        arcs, leaves = scenario.net.arcs, self.leaves
        leaf_arcs = {number for leaf in leaves.intersection(brokers) for number in self.rim.arcs_at[leaf]}
        # `scenario.changed` has None for a failed arc.
        numbers = sorted(
            number for number in leaf_arcs.union(self.inner_arcs) if scenario.changed.get(number, True) is not None
        )
        return scenario.net.with_arcs([arcs[number] for number in numbers]), numbers

    def affected(self, scenario: Scenario) -> set[int] | None:
        """Return the brokers whose own messages a scenario may affect. The paths between all others stay the same.

        Return None if the scenario changes more than leaves and stubs.
        """
        net, leaves = self._net, self.leaves
        affected, stubs = set(scenario.down), set()
        is_stub = cache(partial(self._is_stub, scenario))
        for number, moved in scenario.changed.items():
            if moved is not None and moved.choice and moved.tail != net.arcs[number].tail:
                return None  # It may take any message from the other alternatives at its new sender.
            # Charge each changed arc to a leaf or a stub at an end that has not moved. `moved` is None if the arc has
            # failed. Of two stubs, prefer one that is down, and then the one with fewer arcs.
            ends = {net.arcs[number].tail, net.arcs[number].head}
            staying = ends if moved is None else ends & {moved.tail, moved.head}
            if staying & leaves:
                affected |= staying & leaves
                continue
            candidates = [*filter(is_stub, staying)]
            if not candidates:
                return None
            stubs.add(min(candidates, key=lambda broker: (broker not in scenario.down, len(self.rim.arcs_at[broker]))))
        for stub in stubs:
            affected |= {stub} | leaves.intersection(
                end for arc in self.rim.arcs_of(stub) for end in (arc.tail, arc.head)
            )
        return affected

    def _is_stub(self, scenario: Scenario, broker: int) -> bool:
        net, leaves = self._net, self.leaves
        arcs = [arc for arc in self.rim.arcs_of(broker) if leaves.isdisjoint((arc.tail, arc.head))]
        for number in scenario.gained.get(broker, ()):
            if leaves.isdisjoint((net.arcs[number].tail, net.arcs[number].head)):
                arcs.append(scenario.net.arcs[number])
        return not may_forward(net, broker, arcs)

    def changes(self, leaf: int, scenario: Scenario) -> tuple[int | None, ...]:
        """Return the neighbour at the other end of each arc of a leaf in a scenario, or None if the arc has failed."""
        arcs = (scenario.changed.get(number, self._net.arcs[number]) for number in self.rim.arcs_at[leaf])
        neighbours: list[int | None] = []
        for arc in arcs:
            if arc is None:
                neighbours.append(None)
            else:
                neighbours.append(arc.head if arc.tail == leaf else arc.tail)
        return tuple(neighbours)


def without_dead_ends(net: BridgedNetwork, ends: Collection[int]) -> BridgedNetwork:
    """Remove the arcs to brokers that are not in `ends` and cannot forward what arrives over them.

    An arc of a choice stays, because it can take a message from another. So does an arc to a deduplicating broker that
    forwards, because its copy can displace another.
    """
    arcs, brokers = net.arcs, net.topology.brokers
    return net.with_arcs(
        [
            arc
            for arc in arcs
            if arc.head in ends
            or arc.choice
            or (arc.head in net.deduplicating and net.outs[arc.head])
            or brokers[arc.head].part_of is not None
            or any(may_follow(net, arc, arcs[number]) for number in net.outs[arc.head])
        ]
    )


def publishers(net: BridgedNetwork, brokers: set[int]) -> list[int]:
    """Return, in order, those of the brokers whose messages are checked."""
    return [broker for broker in sorted(brokers) if broker in net.origins]


def _shape(core: Sequence[Channel]) -> tuple[tuple[tuple[int, int, int], ...], list[int]]:
    """Return the channels as (arc, tail, head) with the ports renumbered from 0, and the original ports."""
    ports: dict[int, int] = {}
    shape = [
        (channel.arc, ports.setdefault(channel.tail, len(ports)), ports.setdefault(channel.head, len(ports)))
        for channel in core
    ]
    return tuple(shape), [*ports]


def _single_copies(net: BridgedNetwork, topic_class: TopicClass, topic: Rewritten) -> ClassOutcome | None:
    """Return the outcome of a class, or None as soon as a broker gets the message twice under one name."""
    outcome, guards, home = ClassOutcome(), Guards(), (topic_class.origin, topic)
    copies = [Copy(broker=topic_class.origin, topic=topic, hops=0, visited=frozenset(), connection="", link=NO_LINK)]
    for copy in copies:
        for _, after in sends(net, topic_class, copy, guards):
            if after.spot in outcome.arrivals or after.spot == home:
                return None
            outcome.arrivals[after.spot] = 1
            copies.append(after)
    return outcome


def _core_represents_trees(net: BridgedNetwork, family: TopicFamily, roots: set[int]) -> bool:
    """Return whether each fault of a message from a tree also affects a message published at the tree's root.

    A new message passes all loop prevention that an older one passes. There are two exceptions. With `once`, it may
    take another of two parallel links. And a remapped message may regain its topic only on the way back into its tree,
    or match the same subscription there.
    """
    if not net.publishes_anything or any(net.topology.brokers[broker].external for broker in roots):
        return False
    limited = [(channel.tail, channel.head) for channel in family.core if net.guards[net.arcs[channel.arc].tail].once]
    if net.most_hops and len(set(limited)) < len(limited):
        return False
    trees = {(channel.tail, channel.head): channel for channel in (*family.inward, *family.outward)}
    two_way = [channel for channel in trees.values() if (channel.head, channel.tail) in trees]
    may_match_again = renames(net, two_way) or bool(two_way and net.joined_prefixes)
    return not (may_match_again and renames(net, family.core))
