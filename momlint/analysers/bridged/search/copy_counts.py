"""Counts the copies of a message at each spot, and finds its loops.

With ``deduplicated`` links, both depend on the order of arrival (see `orders`). A *root* is the published message, a
copy that a broker accepts from such a link, or a pick (see `nodes`). Every other copy follows a root over plain links,
whatever the order is. So a spot gets two copies only if one root has two plain paths to it, or if some order accepts
two roots that have one.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import combinations, product

from momlint.analysers.bridged.search.cycles import find_cycles
from momlint.analysers.bridged.search.nodes import only_moves_to
from momlint.analysers.bridged.search.orders import Order, Orders
from momlint.analysers.bridged.search.states import Junction, Move, Path, StateGraph
from momlint.analysers.bridged.search.topic_class import BrokerTopic, Step

#: Copy counts are capped at this number.
MAX_COPIES = 1_000
#: The split-horizon group of the moves that stand for roots. No state is barred from it.
_ROOTS = "\0roots"


@dataclass
class CopyCounts:
    """The copies and loops of a message.

    - `arrivals`: the number of copies per (broker, topic), up to `MAX_COPIES`. Looping copies are not counted.
    - `ways`: the paths of the first two copies per (broker, topic).
    - `cycles`: a shortest cycle for each arc of `looping`, within the limit of `find_cycles`.
    - `endless`: the (broker, topic) pairs that receive infinitely many copies.
    - `looping`: the arcs that are on a cycle.
    """

    arrivals: dict[BrokerTopic, int] = field(default_factory=dict)
    ways: dict[BrokerTopic, list[Path]] = field(default_factory=dict)
    cycles: list[Path] = field(default_factory=list)
    endless: set[BrokerTopic] = field(default_factory=set)
    looping: Collection[int] = ()

    def count(self, graph: StateGraph, spots: Sequence[BrokerTopic], expand: Callable[[Path], Path] = tuple) -> None:
        """Fill empty counts with the paths from state 0 of a graph. `expand` turns such a path into a message's."""
        endless = set(range(len(spots)))
        for state, count, paths in graph.count_paths(MAX_COPIES):
            endless.remove(state)
            if state:
                spot = spots[state]
                ways = [*self.ways.get(spot, []), *map(expand, paths)]
                self.arrivals[spot] = min(MAX_COPIES, self.arrivals.get(spot, 0) + count)
                self.ways[spot] = sorted(ways, key=_path_order)[:2] if len(ways) > 1 else ways
        if endless:
            self.endless = {spots[state] for state in endless}
            cycles, looping = find_cycles(graph, sorted(endless))
            self.cycles = [*map(expand, cycles)]
            self.looping = looping.union(step.arc for cycle in self.cycles for step in cycle)

    def keep_worst(self, other: CopyCounts) -> None:
        """Add the loops of another order of arrival, and take its copies where it has more."""
        for spot, count in other.arrivals.items():
            if count > self.arrivals.get(spot, 0):
                self.arrivals[spot], self.ways[spot] = count, other.ways[spot]
        self.cycles += [cycle for cycle in other.cycles if any(step.arc not in self.looping for step in cycle)]
        self.looping = {*self.looping, *other.looping}
        self.endless |= other.endless

    def is_repeated(self, spot: BrokerTopic) -> bool:
        """Return whether links bring more than one copy to a spot."""
        return spot in self.endless or self.arrivals.get(spot, 0) > 1


def _path_order(path: Path) -> tuple[int, list[int]]:
    return len(path), [step.arc for step in path]


class WorstOrders:
    """Fills `counts` with each arrival, duplicate and loop that some order has. Methods raise `TooLarge`.

    A count is that of one order. If it is two or more, another order may have a higher one. With `only`, the
    counts of all other spots may be too low.
    """

    def __init__(self, orders: Orders, counts: CopyCounts, only: Collection[BrokerTopic] | None = None) -> None:
        self._orders, self._counts = orders, counts
        self._spots = set(orders.spots) if only is None else only
        self._tried: set[tuple[tuple[int, ...], ...]] = set()
        #: The nodes that the orders so far have accepted.
        self._accepted: set[int] = set()
        self._plain = only_moves_to(orders.graph, lambda node: not orders.nodes[node].is_droppable)

    def count(self, *, may_renew_forever: bool) -> None:
        """Try the orders that may show more. `may_renew_forever` says that a link that forgets is on a cycle."""
        orders, counts = self._orders, self._counts
        self._try()
        # The groups of roots that lead to each spot, by their station.
        feeding: dict[BrokerTopic, dict[int, list[tuple[int, ...]]]] = defaultdict(lambda: defaultdict(list))
        for roots in self._alike_roots():
            copies = {spot: count for spot, count in self._plain_copies(roots[0]).items() if spot in self._spots}
            shows_more = any(count > 1 or spot not in counts.arrivals for spot, count in copies.items())
            if shows_more and self._accepted.isdisjoint(roots):
                self._try(roots)
            for spot in copies:
                feeding[spot][orders.stations[roots[0]]].append(roots)
        for spot, by_station in feeding.items():
            for pair in _pairs(by_station.values()):
                if counts.is_repeated(spot):
                    break
                self._try(*pair)
        if self._may_repeat_roots(may_renew_forever):
            for order in orders.all_orders():
                self._add(order)
                if not self._may_repeat_roots(may_renew_forever):
                    break

    def _may_repeat_roots(self, may_renew_forever: bool) -> bool:
        """Return whether a link that forgets may hide a further fault. Each of its messages has its own roots."""
        nodes, spots, counts = self._orders.nodes, self._orders.spots, self._counts
        if may_renew_forever:
            return not counts.cycles
        # A message begins before its copies, so one pass finds both.
        repeated_messages = set()
        for node, spot in zip(nodes[1:], spots[1:], strict=True):
            if node.is_original and counts.is_repeated(spot):
                repeated_messages.add(node.message)
            elif node.message in repeated_messages and spot in self._spots and not counts.is_repeated(spot):
                return True
        return False

    def _alike_roots(self) -> list[tuple[int, ...]]:
        """Group the roots that have the same station and the same plain moves."""
        orders, plain = self._orders, self._plain
        exits = {junction: {move.group for move in junction.moves} for junction in set(plain.junctions)}
        groups: dict[Hashable, list[int]] = defaultdict(list)
        for number, node in enumerate(orders.nodes):
            if node.is_droppable and orders.stations[number] != orders.stations[0]:
                junction, barred = plain.junctions[number], plain.barred[number]
                moves = junction if junction.moves else None, barred if barred in exits[junction] else None
                groups[orders.stations[number], moves].append(number)
        return [(0,), *map(tuple, groups.values())]

    def _plain_copies(self, root: int) -> Counter[BrokerTopic]:
        """Count the copies that follow a root over plain links, with the root. A count above 1 is a lower bound."""
        copies: Counter[BrokerTopic] = Counter()
        # Each move is taken twice at most: once from each of these records.
        unused: dict[Junction, list[Move]] = {}
        used_once: dict[Junction, list[Move]] = defaultdict(list)
        waiting = [root]
        for node in waiting:
            copies[self._orders.spots[node]] += 1
            junction = self._plain.junctions[node]
            repeated = self._plain.take_moves(node, used_once) if used_once[junction] else []
            new = self._plain.take_moves(node, unused)
            used_once[junction] += new
            waiting += (move.target for move in (*repeated, *new))
        return copies

    def _try(self, *groups: tuple[int, ...]) -> None:
        """Count an order that accepts a root of each group, if there is one."""
        if groups not in self._tried:
            self._tried.add(groups)
            if (order := self._orders.accepting(*groups)) is not None:
                self._add(order)

    def _add(self, order: Order) -> None:
        """Count the roots of an order and the copies that follow them.

        A root exists once, however many copies reach its sender. So one move leads to it from its original message.
        """
        self._accepted.update(order)
        roots, root_paths = self._root_moves(order)
        graph, members, numbers = StateGraph(), [0], {0: 0}
        junctions: dict[Junction, Junction] = defaultdict(Junction)
        untaken: dict[Junction, list[Move]] = {}
        for node in members:
            if node in roots:
                junction, moves = Junction(), [*self._plain.take_moves(node, {}), *roots[node]]
            else:
                junction, moves = junctions[self._plain.junctions[node]], self._plain.take_moves(node, untaken)
            graph.add_state(junction, self._plain.barred[node])
            for move in moves:
                if move.target not in numbers:
                    numbers[move.target] = len(members)
                    members.append(move.target)
                junction.moves.append(move._replace(target=numbers[move.target]))

        def expand(path: Path) -> Path:
            return tuple(step for shortcut in path for step in root_paths.get(shortcut, (shortcut,)))

        counts = CopyCounts()
        counts.count(graph, [self._orders.spots[node] for node in members], expand)
        self._counts.keep_worst(counts)

    def _root_moves(self, order: Order) -> tuple[dict[int, list[Move]], dict[Step, Path]]:
        """Return the moves from each original message to its roots, and the path for which each move's step stands."""
        nodes = self._orders.nodes
        originals = {nodes[node].message: node for node in order if nodes[node].is_original}
        paths: dict[int, Path] = dict.fromkeys(originals.values(), ())
        moves: dict[int, list[Move]] = defaultdict(list)
        root_paths: dict[Step, Path] = {}
        for node, arrival in order.items():
            if arrival is None or nodes[node].is_original:
                continue
            sender, step = arrival
            paths[node] = paths[sender] if nodes[node].group else (*paths[sender], step)
            if nodes[node].is_droppable:
                shortcut = step._replace(nth=-node)  # No real step has a negative number.
                root_paths[shortcut] = paths[node]
                moves[originals[nodes[node].message]].append(Move(len(nodes) + node, shortcut, node, _ROOTS))
        return moves, root_paths


def _pairs(stations: Collection[list[tuple[int, ...]]]) -> Iterator[tuple[tuple[int, ...], tuple[int, ...]]]:
    """Yield each pair of groups of roots at different stations."""
    for first, second in combinations(stations, 2):
        yield from product(first, second)
