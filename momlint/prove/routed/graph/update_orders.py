"""Find an order in which brokers can switch routing tables without causing a transient loop.

A broker switches its whole table at once, so one order must suit all destinations. A single destination always has an
order: outwards from the destination. Several may have none, and the general problem is NP-hard.

Brokers outside every loop core (`momlint.prove.routed.graph.transient_loops`) may switch at any time. Groups of
brokers that share no core are ordered independently.

If a's new path leads to b and b's old path leads back to a, then b must switch first. A cycle of such constraints
proves that no order exists.

Otherwise, a search visits each set of switched brokers at most once. A broker whose new paths cross only switched
brokers is safe and switches immediately. An exhausted search proves that no order exists. After `MAX_SETS` sets, the
result is unknown.

A *core* holds the brokers that may loop for one destination. Its `before` and `after` map a broker to the next one of
the core, under the old and the new table.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from momlint.base.components import DisjointSets
from momlint.prove.routed.graph.transient_loops import Core

#: The maximum number of subsets to search per group of brokers. The search is exhaustive for up to 12 brokers.
MAX_SETS = 4096


class Precedence(NamedTuple):
    """A constraint that `first` switches tables before `second`, or messages for `dest` loop between them."""

    first: int
    second: int
    dest: int


@dataclass(frozen=True, slots=True)
class Order:
    """The result of the search for a loop-free update order.

    With ``found``, `brokers` is the order, and unlisted brokers may switch at any time. With ``none``, `conflict` is a
    cycle of constraints, or empty if the search exhausted all `sets`. ``unknown`` means that the search gave up.
    `involved` lists the ordered brokers, or the group that could not be ordered, ascending.
    """

    verdict: Literal["found", "none", "unknown"]
    brokers: tuple[int, ...] = ()
    involved: tuple[int, ...] = ()
    conflict: tuple[Precedence, ...] = ()
    sets: int = 0


def update_order(cores: Sequence[Core], most_sets: int = MAX_SETS) -> Order:
    """Find a loop-free order for switching from the normal tables to one colour. Reverse it to switch back.

    Every prefix of the order is loop-free for every destination. The verdict is ``unknown`` after `most_sets` subsets.
    """
    order: list[int] = []
    sets = 0
    unknown: Order | None = None
    for brokers, their_cores in _components(cores):
        part = _ordered(brokers, their_cores, most_sets)
        if part.verdict == "none":
            return part
        if part.verdict == "unknown":
            unknown = unknown or part
        order += part.brokers
        sets += part.sets
    return unknown or Order("found", tuple(order), tuple(sorted(order)), sets=sets)


def precedences(cores: Iterable[Core]) -> list[Precedence]:
    """Return the sorted ordering constraints between pairs of brokers, each with its first destination."""
    constraints: dict[tuple[int, int], int] = {}
    for core in cores:
        for second, first in core.after.items():
            if core.before.get(first) == second:
                constraints.setdefault((first, second), core.dest)
    return sorted(Precedence(first, second, dest) for (first, second), dest in constraints.items())


def _components(cores: Sequence[Core]) -> Iterator[tuple[list[int], list[Core]]]:
    """Yield each sorted group of brokers that share potential loops, with those loops, by lowest broker id."""
    groups: DisjointSets[int] = DisjointSets()
    brokers: set[int] = set()
    firsts = []
    for core in cores:
        members = sorted(_members(core))
        firsts.append(members[0])
        brokers.update(members)
        for member in members:
            groups.join(members[0], member)
    parts: dict[int, tuple[list[int], list[Core]]] = {}
    for broker in sorted(brokers):
        parts.setdefault(groups.root(broker), ([], []))[0].append(broker)
    for core, first in zip(cores, firsts, strict=True):
        parts[groups.root(first)][1].append(core)
    yield from parts.values()


def _members(core: Core) -> set[int]:
    return {*core.before, *core.after, *core.before.values(), *core.after.values()}


def _ordered(brokers: list[int], cores: list[Core], most_sets: int) -> Order:
    """Find a loop-free order for one group of brokers."""
    constraints = precedences(cores)
    cycle = _constraint_cycle(constraints)
    if cycle:
        return Order("none", involved=tuple(brokers), conflict=cycle)
    search = _Search(brokers, cores)
    order = search.run(_topological(brokers, constraints), most_sets)
    if order is not None:
        return Order("found", order, tuple(brokers), sets=search.seen)
    return Order("unknown" if search.gave_up else "none", involved=tuple(brokers), sets=search.seen)


class _Search:
    """A depth-first search over the sets of brokers that have switched tables.

    Such a set is a bit mask named ``changed``, and `bit` gives each broker's bit.
    """

    def __init__(self, brokers: list[int], cores: list[Core]) -> None:
        self.bit = {broker: 1 << place for place, broker in enumerate(brokers)}
        self.cores_of: dict[int, list[Core]] = {broker: [] for broker in brokers}
        for core in cores:
            for broker in _members(core):
                self.cores_of[broker].append(core)
        self.seen = 0
        self.gave_up = False

    def run(self, brokers: Sequence[int], most_sets: int) -> tuple[int, ...] | None:
        """Return a complete update order, trying `brokers` in sequence, or None if the search fails or gives up."""
        known: set[int] = set()
        order: list[int] = []
        # Each level holds the previous length of the order, the switched set and the remaining candidates.
        levels: list[tuple[int, int, Iterator[int]]] = []

        def enter(changed: int) -> bool:
            """Visit a set of switched brokers, and return whether all brokers have now switched."""
            length = len(order)
            changed = self._settle(brokers, changed, order)
            if len(order) == len(brokers):
                return True
            if changed not in known:
                known.add(changed)
                self.seen += 1
                levels.append((length, changed, self._candidates(brokers, changed)))
            else:
                del order[length:]
            return False

        if enter(0):
            return tuple(order)
        while levels:
            if self.seen > most_sets:
                self.gave_up = True
                return None
            length, changed, candidates = levels[-1]
            broker = next(candidates, None)
            if broker is None:
                levels.pop()
                # Also remove the broker whose choice opened this level.
                del order[max(length - 1, 0) :]
                continue
            order.append(broker)
            depth = len(levels)
            if enter(changed | self.bit[broker]):
                return tuple(order)
            if len(levels) == depth:  # That set was visited before, so undo the choice.
                order.pop()
        return None

    def _settle(self, brokers: Sequence[int], changed: int, order: list[int]) -> int:
        """Switch to the new routing table every broker whose new paths cross only brokers that have switched.

        Repeat until no such broker remains, and return the set of switched brokers.
        """
        moved = True
        while moved:
            moved = False
            for broker in brokers:
                if not changed & self.bit[broker] and all(
                    self._is_final(core, broker, changed) for core in self.cores_of[broker]
                ):
                    changed |= self.bit[broker]
                    order.append(broker)
                    moved = True
        return changed

    def _is_final(self, core: Core, broker: int, changed: int) -> bool:
        """Return whether the broker's new path in `core` crosses only brokers that have switched."""
        at = core.after.get(broker)
        while at is not None:
            if not changed & self.bit[at]:
                return False
            at = core.after.get(at)
        return True

    def _candidates(self, brokers: Sequence[int], changed: int) -> Iterator[int]:
        """Yield the brokers that can switch next without creating a loop."""
        for broker in brokers:
            if not changed & self.bit[broker] and not any(
                self._loops(core, broker, changed) for core in self.cores_of[broker]
            ):
                yield broker

    def _loops(self, core: Core, broker: int, changed: int) -> bool:
        """Return whether switching `broker` creates a loop, assuming that none exists yet."""
        at = core.after.get(broker)
        while at is not None and at != broker:
            table = core.after if changed & self.bit[at] else core.before
            at = table.get(at)
        return at == broker


def _constraint_cycle(constraints: Sequence[Precedence]) -> tuple[Precedence, ...]:
    """Return a cycle of contradictory ordering constraints, or an empty tuple."""
    onward: dict[int, list[Precedence]] = {}
    for constraint in constraints:
        onward.setdefault(constraint.first, []).append(constraint)
    done: set[int] = set()
    for start in sorted(onward):
        path: list[Precedence] = []
        on_path = {start: 0}
        work = [iter(onward[start] if start not in done else ())]
        while work:
            step = next(work[-1], None)
            if step is None:
                work.pop()
                if path:
                    finished = path.pop().second
                    del on_path[finished]
                    done.add(finished)
            elif step.second in on_path:
                return (*path[on_path[step.second] :], step)
            elif step.second not in done:
                path.append(step)
                on_path[step.second] = len(path)
                work.append(iter(onward.get(step.second, ())))
        done.add(start)
    return ()


def _topological(brokers: Sequence[int], constraints: Sequence[Precedence]) -> list[int]:
    """Sort the brokers topologically by the constraints. Ties go to the lowest id."""
    from heapq import heapify, heappop, heappush

    waits = dict.fromkeys(brokers, 0)
    successors: dict[int, list[int]] = {}
    for constraint in constraints:
        waits[constraint.second] += 1
        successors.setdefault(constraint.first, []).append(constraint.second)
    free = [broker for broker, number in waits.items() if not number]
    heapify(free)
    order = []
    while free:
        broker = heappop(free)
        order.append(broker)
        for later in successors.get(broker, ()):
            waits[later] -= 1
            if not waits[later]:
                heappush(free, later)
    return order
