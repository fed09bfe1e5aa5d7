"""Computes where the messages of one topic class arrive, for many publishing brokers at once.

All origins share one graph of message states. Each state stores the set of origins whose messages reach it.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property

from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.search.classes import Step, TopicClass
from momlint.analysers.bridged.search.cycles import components
from momlint.analysers.bridged.search.graph import MAX_STATES, Guards, StateSearch
from momlint.analysers.bridged.search.orders import Orders
from momlint.analysers.bridged.search.races import meets_race
from momlint.analysers.bridged.search.states import Group, Junction, Move, Path
from momlint.analysers.bridged.search.topic_class import BrokerTopic
from momlint.base.search import reachable


def bit_set(members: Iterable[int]) -> int:
    """Return the integer whose bits are the distinct `members`."""
    return sum(1 << member for member in members)


def members_of(bits: int) -> Iterator[int]:
    """Yield the members of a bit set in ascending order."""
    while bits:
        lowest = bits & -bits
        yield lowest.bit_length() - 1
        bits ^= lowest


class Arrivals:
    """Where the messages of a class from `senders` arrive. An origin has its own messages. Raises `TooLarge`.

    `origins` holds the set of origins for each state of `search`, and `spots` for each broker and name. Both ignore
    deduplication. If the class `has_race`, they are only upper bounds, and `orders_from` decides.
    """

    def __init__(self, net: BridgedNetwork, topic_class: TopicClass, senders: Sequence[int]) -> None:
        self.senders = senders
        self.search = search = StateSearch(net, topic_class, Guards(), MAX_STATES + 4 * len(net.arcs))
        self.spots: dict[BrokerTopic, int] = defaultdict(int)
        self._net, self._topic_class = net, topic_class
        self._latest_orders: dict[int, Orders] = {}
        search.explore(senders)
        self.origins = [0] * len(search.copies)
        ordered, successors = components(search.graph, range(len(search.copies)))
        reaching = {state: 1 << origin for state, origin in enumerate(senders)}
        for component in reversed(ordered):
            origins = 0
            for node in component:
                origins |= reaching.pop(node, 0)
            for node in component:
                # An entry for a node of this component is never read.
                for after in successors[node]:
                    reaching[after] = reaching[after] | origins if after in reaching else origins
                if node >= 0:
                    self.origins[node] = origins
                    spot = search.copies[node].spot
                    self.spots[spot] = self.spots[spot] | origins if spot in self.spots else origins

    def within(self, limit: int) -> tuple[dict[BrokerTopic, int], int]:
        """Return `spots` for the copies that cross at most `limit` links, and the most links that one of them needs."""
        reached = [0] * len(self.search.copies)
        frontier = {state: 1 << origin for state, origin in enumerate(self.senders)}
        # The origins that may be new at each state, by the links that they have crossed.
        waiting: dict[int, dict[int, int]] = {0: frontier}
        needed = 0
        while waiting:
            hops = min(waiting)
            frontier = _unseen(waiting.pop(hops), reached)
            for state, origins in frontier.items():
                reached[state] |= origins
                needed = hops
            for move, origins in self.sent(frontier):
                after = hops + self._net.hops_of(self._net.arcs[move.passed.arc])
                if after <= limit:
                    waiting.setdefault(after, defaultdict(int))[move.target] |= origins
        spots: dict[BrokerTopic, int] = defaultdict(int)
        for copy, origins in zip(self.search.copies, reached, strict=True):
            spots[copy.spot] |= origins
        return spots, needed

    def sent(self, frontier: dict[int, int]) -> Iterator[tuple[Move, int]]:
        """Yield each move that leaves some states, with the origins whose messages take it."""
        graph = self.search.graph
        entered: dict[Junction, dict[Group, int]] = defaultdict(lambda: defaultdict(int))
        for state, origins in frontier.items():
            if graph.junctions[state].moves:
                entered[graph.junctions[state]][graph.barred[state]] |= origins
        for junction, groups in entered.items():
            # Split horizon does not restrict the origins whose messages arrive over two groups.
            once = twice = 0
            for origins in groups.values():
                twice |= once & origins
                once |= origins
            for move in junction.moves:
                if move.group in groups:
                    yield move, (once ^ groups[move.group]) | twice
                else:
                    yield move, once

    def paths_from(self, origin: int, allowed: Mapping[Junction, list[Move]] | None = None) -> FewestLinkPaths:
        """Return the shortest paths of the messages from one of the senders, over all moves or the `allowed` ones."""
        return FewestLinkPaths(self._net, self.search, self._first_states[origin], allowed)

    def moves_towards(self, spots: Collection[BrokerTopic]) -> dict[Junction, list[Move]]:
        """Return the moves of each junction that may lead to one of some spots. A path there needs no others."""
        states: dict[Junction, list[int]] = defaultdict(list)
        for state, junction in enumerate(self.search.graph.junctions):
            if junction.moves:
                states[junction].append(state)
        entering: dict[int | Junction, list[int | Junction]] = defaultdict(list)
        for junction, sharing in states.items():
            entering[junction] += sharing
            for move in junction.moves:
                entering[move.target].append(junction)
        ends: list[int | Junction] = [state for state, copy in enumerate(self.search.copies) if copy.spot in spots]
        useful = set(reachable(ends, entering.__getitem__))
        return {junction: [move for move in junction.moves if move.target in useful] for junction in states}

    @cached_property
    def has_race(self) -> bool:
        """Return whether deduplication may keep the messages from some of `spots`."""
        return meets_race(self._net, self._topic_class)

    def orders_from(self, origin: int) -> Orders:
        """Return the orders of arrival of a message from one of the senders."""
        if origin not in self._latest_orders:
            orders = Orders(self._net, self.search.graph, self._state_spots, self._first_states[origin])
            self._latest_orders = {origin: orders}
        return self._latest_orders[origin]

    def undropped(self, origins: int, spots: Sequence[BrokerTopic]) -> int:
        """Return those `origins` whose copy reaches one of `spots` in some order, despite deduplication."""
        if not self.has_race:
            return origins
        paths = {origin: self.orders_from(origin).shortest_path(spots) for origin in members_of(origins)}
        return bit_set(origin for origin, path in paths.items() if path is not None)

    def shortest_path(self, origin: int, spots: Sequence[BrokerTopic]) -> Path:
        """Return the path to the nearest of some spots. The messages must reach one of them in some order."""
        if not self.has_race:
            return self.paths_from(origin).to_nearest(spots)
        path = self.orders_from(origin).shortest_path(spots)
        assert path is not None
        return path

    @cached_property
    def _state_spots(self) -> list[BrokerTopic]:
        return [copy.spot for copy in self.search.copies]

    @cached_property
    def _first_states(self) -> dict[int, int]:
        return {origin: state for state, origin in enumerate(self.senders)}


def _unseen(candidates: dict[int, int], reached: Sequence[int]) -> dict[int, int]:
    """Return the candidate origins of each state, without those that have already reached it."""
    return {state: new for state, origins in candidates.items() if (new := origins ^ (origins & reached[state]))}


class FewestLinkPaths:
    """The paths with the fewest links from one state to all others."""

    def __init__(
        self, net: BridgedNetwork, search: StateSearch, start: int, allowed: Mapping[Junction, list[Move]] | None = None
    ) -> None:
        self._came: dict[int, tuple[int, Step] | None] = {}
        #: The nearest state at each broker and name, with its rank by distance.
        self._nearest: dict[BrokerTopic, tuple[int, int]] = {}
        untaken = dict(allowed or {})
        waiting: deque[tuple[int, tuple[int, Step] | None]] = deque([(start, None)])
        while waiting:
            state, predecessor = waiting.popleft()
            if state in self._came:
                continue
            self._came[state] = predecessor
            self._nearest.setdefault(search.copies[state].spot, (len(self._came), state))
            for move in search.graph.take_moves(state, untaken):
                add = waiting.append if net.is_hop(net.arcs[move.passed.arc]) else waiting.appendleft
                add((move.target, (state, move.passed)))

    @property
    def spots(self) -> Collection[BrokerTopic]:
        """Return the brokers and names that the messages reach, nearest first."""
        return self._nearest.keys()

    def state_at(self, spot: BrokerTopic) -> int:
        """Return the nearest state at a spot that the messages reach."""
        return self._nearest[spot][1]

    def to_state(self, state: int) -> Path:
        """Return the path to a state that the messages reach."""
        steps = []
        while (predecessor := self._came[state]) is not None:
            state, step = predecessor
            steps.append(step)
        return tuple(reversed(steps))

    def to_nearest(self, spots: Iterable[BrokerTopic]) -> Path:
        """Return the path to the nearest of some spots. The messages must reach one of them."""
        return self.to_state(min(self._nearest[spot] for spot in spots if spot in self._nearest)[1])


def origins_at(reached: Mapping[BrokerTopic, int], spots: Iterable[BrokerTopic]) -> int:
    """Return the set of publishers that reach any of some spots."""
    origins = 0
    for spot in spots:
        origins |= reached.get(spot, 0)
    return origins
