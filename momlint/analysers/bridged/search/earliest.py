"""Finds when the earliest copy of a message reaches each state, if every link takes its stated latency.

For example, ``a`` reaches ``c`` directly in 30 ms, and through ``b`` in 5 + 5 ms. The earliest copy takes 10 ms. If the
links to ``c`` are ``deduplicated``, only that copy travels on, although it has used one more hop.

See `orders` for nodes and stations.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Container, Iterator
from heapq import heappop, heappush
from itertools import count
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.delays import Time, arc_time, processing_time
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.search.arrivals import Arrivals
from momlint.analysers.bridged.search.orders import Orders
from momlint.analysers.bridged.search.states import Junction, Move, Path
from momlint.analysers.bridged.search.topic_class import BrokerTopic

#: The most ways to break the ties between the copies of one message.
_MAX_TIE_BREAKS = 1_024


class TimedCopy(NamedTuple):
    """The time and the path of a copy."""

    time: Time
    path: Path


def first_arrivals(net: BridgedNetwork, arrivals: Arrivals) -> Iterator[tuple[Time, BrokerTopic, int]]:
    """Yield, in order of time, the origins whose first copy reaches a state at a spot. This ignores deduplication."""
    reached = [0] * len(arrivals.search.copies)
    due: dict[Time, dict[int, int]] = {}
    times: list[Time] = []

    def schedule(time: Time, state: int, origins: int) -> None:
        if time not in due:
            due[time] = defaultdict(int)
            heappush(times, time)
        due[time][state] |= origins

    for state, origin in enumerate(arrivals.senders):
        schedule(processing_time(net, origin), state, 1 << origin)
    while times:
        now, frontier = heappop(times), {}
        for state, origins in due.pop(now).items():
            if new := origins & ~reached[state]:
                reached[state] |= new
                frontier[state] = new
                yield now, arrivals.search.copies[state].spot, new
        for move, origins in arrivals.sent(frontier):
            if origins:
                schedule(now + arc_time(net, net.arcs[move.passed.arc]), move.target, origins)


def timed_runs(
    net: BridgedNetwork,
    orders: Orders,
    *,
    drops: bool,
    unpicked: Container[int] = (),
    forking: Collection[int] = (),
) -> list[dict[BrokerTopic, TimedCopy]]:
    """Return the earliest copy of one message at each spot. Raises `TooLarge`.

    With `drops`, brokers drop later copies. Each way to break the ties between copies then has its own result. No copy
    crosses the `unpicked` arcs. A run in which one of the `forking` brokers forwards two copies is too large, because
    they may pick differently.
    """
    results = []
    for run in _runs(net, orders, unpicked, drops=drops):
        if any(run.forwarded[broker] > 1 for broker in forking):
            raise TooLarge
        if run.is_possible:
            results.append(run.earliest)
    return results


def opening_times(
    net: BridgedNetwork, orders: Orders, unpicked: Container[int], *, has_race: bool
) -> Iterator[dict[int, Time]]:
    """Yield when each station accepts its first copy, under the ties that can change that. Raises `TooLarge`."""
    known: list[dict[int, Time]] = []
    arcs = {move.passed.arc for junction in set(orders.graph.junctions) for move in junction.moves}
    ties_matter = has_race and any(arc_time(net, net.arcs[arc]) for arc in arcs)
    for run in _runs(net, orders, unpicked, drops=True):
        if run.is_possible and run.opened not in known:
            known.append(run.opened)
            yield run.opened
        if not ties_matter:
            return


def _runs(net: BridgedNetwork, orders: Orders, unpicked: Container[int], *, drops: bool) -> Iterator[_Run]:
    """Yield a run for each way to break the ties. Raises `TooLarge`."""
    cases = [frozenset[int]()]
    known = set(cases)
    for losers in cases:
        run = _Run(net, orders, losers, unpicked, drops=drops)
        yield run
        for node in sorted(set(run.tied)):
            case = losers | {node}
            if case not in known:
                known.add(case)
                cases.append(case)
        if len(cases) > _MAX_TIE_BREAKS:
            raise TooLarge


class _Run:
    """One message's copies in order of time. The nodes in `losers` give way to another copy that arrives with them."""

    def __init__(
        self, net: BridgedNetwork, orders: Orders, losers: frozenset[int], unpicked: Container[int], *, drops: bool
    ) -> None:
        self.earliest: dict[BrokerTopic, TimedCopy] = {}
        #: The number of accepted copies that each broker may send on.
        self.forwarded: Counter[int] = Counter()
        self._unpicked = unpicked
        self._net, self._orders, self._losers, self._drops = net, orders, losers, drops
        #: The sender of each accepted node.
        self._senders: dict[int, int | None] = {}
        # For each station: when it accepts a copy, the nodes that could be first, and its accepted droppable node.
        self.opened: dict[int, Time] = {}
        self._contenders: dict[int, set[int]] = defaultdict(set)
        self._winners: dict[int, int] = {}
        self._refusals: list[tuple[int, Time]] = []
        self._deliver()

    @property
    def is_possible(self) -> bool:
        """Return whether each loser had a copy to give way to."""
        return all(self.opened.get(station) == time for station, time in self._refusals)

    @property
    def tied(self) -> Iterator[int]:
        """Yield the accepted nodes that could have lost a tie which affects other brokers."""
        for station, winner in self._winners.items():
            contenders = self._contenders[station]
            if len(contenders) > 1 and any(self._orders.graph.junctions[node].moves for node in contenders):
                yield winner

    def _deliver(self) -> None:
        net, orders, ranks = self._net, self._orders, count(1)
        untaken: dict[Junction, list[Move]] = {}
        waiting: list[tuple[Time, int, int, int | None, Path]] = []
        waiting.append((processing_time(net, orders.spots[0][0]), 0, 0, None, ()))
        while waiting:
            time, _, node, sender, path = heappop(waiting)
            broker, may_send = orders.spots[node][0], bool(orders.graph.junctions[node].moves)
            if node in self._senders:
                self.forwarded[broker] += may_send and not orders.nodes[node].is_droppable
                continue
            if self._drops and not self._accept(node, sender, time):
                continue
            self.forwarded[broker] += may_send
            self._senders[node] = sender
            self.earliest.setdefault(orders.spots[node], TimedCopy(time, path))
            for move in orders.graph.take_moves(node, untaken):
                if move.passed.arc not in self._unpicked:
                    arc = net.arcs[move.passed.arc]
                    order = time + arc_time(net, arc), next(ranks)
                    heappush(waiting, (*order, move.target, node, (*path, move.passed)))

    def _accept(self, node: int, sender: int | None, time: Time) -> bool:
        """Record the arrival of a copy, and return whether its broker accepts it."""
        station, is_droppable = self._orders.stations[node], self._orders.nodes[node].is_droppable
        if station in self.opened and (self.opened[station] < time or self._has_visited(sender, station)):
            return not is_droppable
        if node in self._losers:
            self._refusals.append((station, time))
            return False
        self.opened[station] = time
        self._contenders[station].add(node)
        return not is_droppable or self._winners.setdefault(station, node) == node

    def _has_visited(self, node: int | None, station: int) -> bool:
        while node is not None and self._orders.stations[node] != station:
            node = self._senders[node]
        return node is not None
