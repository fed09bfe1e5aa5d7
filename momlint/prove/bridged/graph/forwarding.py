"""Selects the links and filters that a search follows.

Some links forward only on demand, so `keep_demanded` propagates the subscriptions upstream. For example, an ActiveMQ
network connector forwards a topic only while a consumer within ``consumerTTL`` links subscribes to it.
`Arc.demand_hops` is that range, and is None if the arc always forwards.

A `FilterIndex` indexes the link filters by topic prefix. It covers either the whole topology or some of its channels
(see `momlint.model.bridged.families`).

A *scope* is a `FilterIndex`. A *spot* is a broker with the name that a topic has there. A *channel* holds the filters
of one arc that lead from one *port* to another, and a port is a broker with a topic prefix.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from typing import Protocol, Self

from momlint.base.errors import TooLarge
from momlint.model.bridged.families import Channel, may_follow
from momlint.model.bridged.filters import Pattern, Tokens
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, overlap, prefix_of
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import BrokerTopic, Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import TopicSets

#: Limits on the subscription look-ups for one class, and on the copies counted for one arc.
_MAX_LOOKUPS, _MAX_COPIES = 20_000, 50
#: A class gets this many further look-ups for each spot that it reaches.
_LOOKUPS_PER_SPOT = 10

#: This many arcs or filters are scanned without an index.
FEW = 4


class SubscriptionMatcher(Protocol):
    """Matches topic classes against subscriptions."""

    def meets(self, topic_class: TopicClass, topic: Rewritten, need: Need) -> bool:
        """Return whether a class matches a subscription after a rewrite."""
        ...

    def is_subscribed(self, topic_class: TopicClass, broker: int, topic: Rewritten) -> bool:
        """Return whether `broker` subscribes to a class after a rewrite."""
        ...


def keep_demanded(
    net: BridgedNetwork,
    topic_class: TopicClass,
    steps: Mapping[BrokerTopic, Sequence[Step]],
    subscriptions: SubscriptionMatcher,
) -> None:
    """Remove the hops over links that forward only on demand and that no matching subscription reaches.

    Subscriptions propagate against the message flow, over links that forward the class, and never through the
    broker that is to receive them. An outgoing arc that is not demand-driven counts as a subscription. So does an
    external broker, whose subscriptions are unknown. `steps` must ignore hop limits.
    """
    # Find the spots that create demand, and index the on-demand hops by their target.
    predecessors: dict[BrokerTopic, list[tuple[BrokerTopic, int]]] = {}
    subscribed = []
    counter = SubscriptionCounter(net, steps, lambda spot, need: subscriptions.meets(topic_class, spot[1], need))
    for spot, outgoing in steps.items():
        broker, topic = spot
        has_demand = net.topology.brokers[broker].external or subscriptions.is_subscribed(topic_class, broker, topic)
        for passed in outgoing:
            limit = net.arcs[passed.arc].demand_hops
            if limit is None:
                # The link of a client passes all that it may read, but only its subscription creates demand.
                has_demand = has_demand or not net.arcs[passed.arc].is_client
            else:
                predecessors.setdefault((net.arcs[passed.arc].head, passed.topic), []).append((spot, limit))
        if has_demand:
            subscribed.append(spot)
    # Keep each hop that has demand within its range.
    ranges = _SubscriptionRanges(subscribed, predecessors)
    for spot, outgoing in topic_class.steps.items():
        if all(net.arcs[passed.arc].demand_hops is None for passed in outgoing):
            continue
        demanded: list[Step] = []
        unasked: list[Step] = []
        for passed in outgoing:
            arc = net.arcs[passed.arc]
            if arc.demand_hops is not None and not ranges.asks(spot[0], (arc.head, passed.topic), arc.demand_hops):
                unasked.append(passed)
                continue
            demanded.append(passed)
            if arc.per_subscription:
                # The arc sends one copy for each subscription, and each further copy is a step of its own.
                demanded += [passed._replace(nth=nth) for nth in range(1, counter.by(spot[0], passed))]
        if unasked:
            topic_class.unasked[spot] = tuple(unasked)
        topic_class.steps[spot] = tuple(demanded)


class _SubscriptionRanges:
    """Finds the nearest subscription that propagates to each spot.

    `into` maps each spot to its predecessors, each with the subscription range of the link.
    """

    def __init__(
        self, subscribed: Sequence[BrokerTopic], into: Mapping[BrokerTopic, Sequence[tuple[BrokerTopic, int]]]
    ) -> None:
        self._subscribed, self._into = subscribed, into
        self._nearest = self._search(without=None)
        self._detours: dict[int, dict[BrokerTopic, tuple[int, BrokerTopic | None]]] = {}

    def asks(self, sender: int, spot: BrokerTopic, limit: int) -> bool:
        """Return whether a subscription is fewer than `limit` links from a spot, on a path that avoids `sender`."""
        if not _is_within(self._nearest, spot, limit):
            return False
        step: BrokerTopic | None = spot
        while step is not None and step[0] != sender:
            _, step = self._nearest[step]
        if step is None:
            return True
        # Few senders lie on a shortest path, so few need a search of their own.
        if sender not in self._detours:
            self._detours[sender] = self._search(without=sender)
        return _is_within(self._detours[sender], spot, limit)

    def _search(self, without: int | None) -> dict[BrokerTopic, tuple[int, BrokerTopic | None]]:
        """Return the distance from each spot and the next spot, on paths that avoid the broker `without`."""
        nearest: dict[BrokerTopic, tuple[int, BrokerTopic | None]]
        nearest = {(broker, topic): (0, None) for broker, topic in self._subscribed if broker != without}
        waiting = deque(nearest)
        while waiting:
            spot = waiting.popleft()
            distance = nearest[spot][0] + 1
            for before, limit in self._into.get(spot, ()):
                if before not in nearest and before[0] != without and distance <= limit:
                    nearest[before] = distance, spot
                    waiting.append(before)
        return nearest


def _is_within(nearest: Mapping[BrokerTopic, tuple[int, BrokerTopic | None]], spot: BrokerTopic, limit: int) -> bool:
    return spot in nearest and nearest[spot][0] < limit


class SubscriptionCounter:
    """Counts the subscriptions that propagate over links which send one copy per subscription.

    `steps` holds every step that filters allow. `meets` tests a (broker, topic) against a subscription. A link that
    sends one copy for all subscribers counts as one subscription, as does a link that is not demand-driven.
    """

    def __init__(
        self,
        net: BridgedNetwork,
        steps: Mapping[BrokerTopic, Sequence[Step]],
        meets: Callable[[BrokerTopic, Need], bool],
    ) -> None:
        self._net = net
        self._steps = steps
        self._meets = meets
        self._left = _MAX_LOOKUPS + _LOOKUPS_PER_SPOT * len(steps)

    def by(self, tail: int, passed: Step) -> int:
        """Return the number of subscriptions that reach the broker `tail` over a directed link. Raises `TooLarge`."""
        arc = self._net.arcs[passed.arc]
        assert arc.demand_hops is not None
        near = [
            distance
            for distance in self._at((arc.head, passed.topic), frozenset((tail,)))
            if distance < arc.demand_hops
        ]
        return min(len(near), _MAX_COPIES)

    def _at(self, spot: BrokerTopic, visited: frozenset[int]) -> list[int]:
        """Return the distance to each matching subscription that propagates to a broker.

        The search avoids the brokers in `visited`.
        """
        self._left -= 1
        if self._left < 0:
            raise TooLarge
        net, (broker, _) = self._net, spot
        # The entries for the overlaps of one entry all have its subscription.
        needs = {(need.pattern, need.place) for need in net.wanted_at.get(broker, ()) if self._meets(spot, need)}
        distances = [0] * (1 if net.topology.brokers[broker].external else len(needs))
        carried: set[BrokerTopic] = set()
        for passed in self._steps[spot]:
            arc = net.arcs[passed.arc]
            next_spot = arc.head, passed.topic
            if arc.is_client or arc.head in visited or next_spot in carried:
                continue
            if net.guards[broker].once:
                carried.add(next_spot)
            if arc.demand_hops is None:
                distances.append(0)
                continue
            in_range = [
                distance + 1 for distance in self._at(next_spot, visited | {broker}) if distance < arc.demand_hops
            ]
            if arc.per_subscription:
                distances += in_range
            elif in_range:
                distances.append(min(in_range))
        return distances


class FilterIndex:
    """The arcs and filters of a topology, or of some of its channels.

    `brokers` bounds the length of a path that repeats no port. `blocked` holds the (arc, filter) pairs that lead out of
    the scope. `shortened` holds the arcs whose dead ends were skipped (see `skip_dead_ends`). `omissions` counts the
    look-ups in which an index has left out an arc or a filter.
    """

    def __init__(self, net: BridgedNetwork) -> None:
        self.brokers = len(net.outs)
        self.blocked: set[tuple[int, int]] = set()
        self.shortened: set[int] = set()
        self.omissions = 0
        self._skippable: Container[int] = ()
        self._net = net
        #: The arcs of each broker in the scope, or None if the scope is the whole topology.
        self._outs: dict[int, list[int]] | None = None
        #: The positions of the filters of each arc in a scope of channels.
        self._filters: dict[int, list[int]] = {}
        self._arc_index: dict[int, PrefixIndex] = {}
        self._filter_index: dict[int, PrefixIndex] = {}

    @classmethod
    def of(cls, net: BridgedNetwork, channels: Sequence[Channel], longest_path: int) -> Self:
        """Return the scope of some channels, in which a path has at most `longest_path` distinct ports."""
        scope = cls(net)
        scope.brokers = min(scope.brokers, longest_path)
        scope._outs = {}
        by_arc: dict[int, list[Channel]] = {}
        for channel in channels:
            by_arc.setdefault(channel.arc, []).append(channel)
        for arc, arc_channels in sorted(by_arc.items()):
            # Only the first matching filter applies, so the scope also needs those that compete with its own. They are
            # blocked, which means that a topic which matches one goes no further.
            rivals = {index for channel in arc_channels for index in channel.rivals}
            scope._outs.setdefault(net.arcs[arc].tail, []).append(arc)
            scope._filters[arc] = sorted(rivals)
            for channel in arc_channels:
                rivals.difference_update(channel.entries)
            scope.blocked.update((arc, index) for index in rivals)
        return scope

    def entries(self) -> Iterator[ArcFilter]:
        """Yield all filters."""
        arcs = self._net.arcs
        if self._outs is None:
            return (entry for arc in arcs for entry in arc.entries)
        return (arcs[arc].entries[index] for arc, filters in self._filters.items() for index in filters)

    def arcs(self, broker: int, prefix: Tokens) -> Sequence[int]:
        """Return, in order, the outgoing arcs of a broker that may forward a topic with this prefix."""
        outs = self._outs_of(broker)
        if len(outs) <= FEW:
            return outs
        if broker not in self._arc_index:
            # If the broker feeds many hubs, index those arcs only by the topics for which their hubs have a use.
            hubs = [arc for arc in outs if self._leads_to_hub(arc)]
            if len(hubs) > FEW:
                self.shortened.update(hubs)
            index = PrefixIndex()
            for arc in outs:
                prefixes = self._continued(arc) if arc in self.shortened else map(prefix_of, self._forwarding(arc))
                for forwarded in prefixes:
                    index.add(forwarded, arc)
            self._arc_index[broker] = index
        candidates = self._arc_index[broker].along(prefix)
        self.omissions += len(candidates) < len(outs)
        return candidates

    def publications(self, broker: int) -> Sequence[Need]:
        """Return the publications of a broker. A scope of channels omits those that none of its filters can forward."""
        if self._outs is None:
            return self._net.published_at.get(broker, ())
        prefixes = {prefix_of(pattern) for arc in self._outs_of(broker) for pattern in self._forwarding(arc)}
        return self._net.published_index.along_any(broker, prefixes)

    def skip_dead_ends(self, arcs: Container[int]) -> None:
        """Allow the search to omit these arcs for topics that the receiver neither forwards nor subscribes to.

        A command for one edge then visits one hub instead of all hubs.
        """
        self._skippable = arcs

    def _leads_to_hub(self, number: int) -> bool:
        """Return whether an arc may be shortened: it is skippable, renames nothing, and its head has many arcs."""
        arc = self._net.arcs[number]
        if number not in self._skippable or len(self._outs_of(arc.head)) <= FEW:
            return False
        if arc.head in self._net.deduplicating and self._net.guards[arc.head].passes_on:
            onward = (self._net.arcs[other] for other in self._outs_of(arc.head))
            if not all(may_follow(self._net, arc, other) for other in onward):
                return False  # A copy that stops at the receiver may displace one that would go on.
        return not any(entry.add or entry.strip for entry in arc.entries)

    def _continued(self, number: int) -> set[Tokens]:
        """Return the prefixes of the topics on an arc that its receiver may forward or subscribe to."""
        net, arc = self._net, self._net.arcs[number]
        onward = (onward_arc for onward_arc in self._outs_of(arc.head) if may_follow(net, arc, net.arcs[onward_arc]))
        prefixes = {prefix for onward_arc in onward for prefix in self._prefixes(onward_arc)}
        prefixes.update(prefix_of(need.pattern) for need in net.wanted_at.get(arc.head, ()))
        return {narrower for prefix in prefixes for narrower in self.narrowed(number, prefix)}

    def narrowed(self, arc: int, prefix: Tokens) -> Iterator[Tokens]:
        """Yield prefixes that cover the topics which begin with `prefix` and match a filter of the arc."""
        for index in self.filters(arc, prefix):
            literal = prefix_of(self._net.arcs[arc].entries[index].pattern)
            if overlap(literal, prefix):
                yield max(literal, prefix)

    def first_match(self, arc: int, topic: Tokens, sets: TopicSets) -> int | None:
        """Return the filter of an arc that applies to a topic, or None if none matches."""
        entries = self._net.arcs[arc].entries
        if arc not in self._filters:
            self.omissions += len(entries) > FEW
            return self._net.filter_lists.first_match(entries, topic, sets)
        for index in self.filters(arc, topic):
            if sets.selects(entries[index].pattern, topic):
                return index
        return None

    def filters(self, arc: int, prefix: Tokens) -> Sequence[int]:
        """Return, in order, the filters of an arc that may match a topic with this prefix."""
        filters = self._all_filters(arc)
        if len(filters) <= FEW:
            return filters
        self.omissions += 1
        if arc not in self._filters:
            return self._net.filter_lists.along(self._net.arcs[arc].entries, prefix)
        if arc not in self._filter_index:
            self._filter_index[arc] = PrefixIndex(self._prefixes(arc))
        return [filters[position] for position in self._filter_index[arc].along(prefix)]

    def _outs_of(self, broker: int) -> Sequence[int]:
        return self._net.outs[broker] if self._outs is None else self._outs.get(broker, ())

    def _all_filters(self, arc: int) -> Sequence[int]:
        return self._filters.get(arc) or range(len(self._net.arcs[arc].entries))

    def _forwarding(self, arc: int) -> list[Pattern | None]:
        """Return the filters of an arc without its exclusions. A final one often matches every topic."""
        entries = self._net.arcs[arc].entries
        return [entries[index].pattern for index in self._all_filters(arc) if not entries[index].deny]

    def _prefixes(self, arc: int) -> list[Tokens]:
        entries = self._net.arcs[arc].entries
        return [prefix_of(entries[index].pattern) for index in self._all_filters(arc)]
