"""Lets a solver check proofs by cases (see `momlint.model.routed.queries.Case`), with ``cases.smt2.j2``.

The search supplies only cases and paths. This module reads the links, the groups, the failover targets and ``tolerate``
from the topology. A path that the topology does not have counts as stopped, and a branch without a case as no branch.
The solver then searches each case for a failure that escapes it. If none does, each failure leads from the first case
over branches to one with a working path.

For a budget, `CaseLengths` adds the check that routers take no path above a limit.

A *case* stands for each tolerated failure that contains some elements. Suppose that one link may fail, and that ``a → b
→ d`` and ``a → c → d`` join the ends of a route. One case then lists both paths, because no failure stops both. If they
shared a link, the case would *branch* on it, and that link would get a case of its own. A failure *escapes* a case if
it stops all its paths and contains none of its branches.

- An *element* is a number for something that can fail. The links come first, then the brokers and then the groups, so
  broker n is the element ``elements.links + n``.
- A *way* settles a case. It has the positions of its two ends in `RouteEnds`, and the elements that it needs.
- An *enclosure* is an end of a route with all the transit brokers that it still reaches. It shows that no path exists.
- A *backbone* is a set of transit brokers that reach each other. A route then needs only a path to and from it.
- A *shape* is a case without its names. The solver checks each shape once.
- A *case of* ``tolerate`` is something else: one combination of limits that the file tolerates.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, partial, reduce
from itertools import pairwise
from operator import or_
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

import numpy as np

from momlint.model.routed.arcs import Elements
from momlint.model.routed.budgets import Arc, BudgetModel, Measure
from momlint.model.routed.queries import Backbone, Case, Cases, CutClaim, Enclosure, FailedIndices, Path, WrongWitness
from momlint.model.topology.takeover import targets_of
from momlint.solvers.routed.budgets import check_stubs
from momlint.solvers.routed.script_data import conjunction, disjunction

if TYPE_CHECKING:
    from momlint.model.routed.budgets import BoundRow, LengthClaim
    from momlint.model.routed.queries import Labels
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.takeover import Role


#: The most cases in one script.
_PER_SCRIPT: Final = 32
#: The position of an end that any broker may serve.
_ANY: Final = -1
#: The limits that let an element fail, each as the number of a case of ``tolerate`` and a position in that case.
_Limits: TypeAlias = tuple[tuple[int, int], ...]


class CaseShapes:
    """Collects the cases of some proofs about one topology.

    Call `add` and `add_standbys` for all claims, and then `scripts`.
    """

    def __init__(self, topology: Topology) -> None:
        assert topology.tolerate is not None
        self._topology = topology
        self._elements = elements = Elements.of(topology)
        #: The most failures that each limit allows, for each case of ``tolerate``.
        self._mosts = [[limit.most for limit in case] for case in topology.tolerate.cases]
        #: The limits under which each element may fail.
        self._limits: list[_Limits] = [()] * len(elements)
        for number, case in enumerate(topology.tolerate.cases):
            for position, limit in enumerate(case):
                for element in elements.pool(limit):
                    self._limits[element] += ((number, position),)
        #: The groups of each link and broker, by its element.
        self._groups: dict[int, list[int]] = defaultdict(list)
        for group, members in zip(elements.of_kind("group"), elements.groups, strict=True):
            for member in elements.numbered(*members):
                self._groups[member].append(group)
        self._relays = [broker.transit for broker in topology.brokers]
        self._shapes: dict[_Shape, None] = {}

    def servers(self, home: int, role: Role) -> tuple[int, ...]:
        """Return the brokers that may serve the clients of a home, in order."""
        return home, *targets_of(self._topology.takeover, home, role)

    def add(
        self,
        ends: RouteEnds,
        cases: Cases,
        is_usable: Callable[[FailedIndices, Case, int], bool] | None = None,
        *,
        needs_path: bool = True,
    ) -> None:
        """Add the cases of a route. `is_usable` may refuse a path of a case, by its number.

        Without `needs_path`, any enclosure that separates the two ends settles a case. Otherwise it must exempt them.
        """
        waiting: list[FailedIndices] = [()]
        seen = set(waiting)
        while waiting:
            failure = waiting.pop()
            case = cases.get(failure, Case())
            branches = set()
            for element in set(case.branches).difference(failure):
                if (larger := tuple(sorted((*failure, element)))) in cases:
                    branches.add(element)
                    if larger not in seen:
                        seen.add(larger)
                        waiting.append(larger)
            # The failure has stopped every broker that the claim is about, so nothing is left to show.
            if ends.needed is not None and all(self._is_down(failure, broker=broker) for broker in ends.needed):
                continue
            ways = []
            for number, path in enumerate(case.paths):
                if self.is_walk(path) and (is_usable is None or is_usable(failure, case, number)):
                    parts = [*path.links, *(self._elements.links + broker for broker in path.brokers)]
                    ways += [(positions, parts) for positions in _positions(ends, path.brokers[0], path.brokers[-1])]
            if case.enclosure is not None and ends.needed is None:
                enclosed = self._enclosed(ends, failure, case.enclosure, needs_path=needs_path)
                ways += [(positions, []) for positions in enclosed]
            self._add_shape(ends, failure, branches, ways)

    def add_standbys(self, brokers: Sequence[int]) -> None:
        """Add the claim that no failure stops all of some brokers. Each is like a path that needs only itself."""
        ways = [((_ANY, _ANY), [self._elements.links + broker]) for broker in brokers]
        self._add_shape(RouteEnds((), ()), (), (), ways)

    def scripts(self) -> Iterator[list[_Formula]]:
        """Yield the cases of each script."""
        shapes = [*self._shapes]
        for first in range(0, len(shapes), _PER_SCRIPT):
            yield [_Formula(shape, number, self._mosts) for number, shape in enumerate(shapes[first:][:_PER_SCRIPT])]

    def _add_shape(
        self,
        ends: RouteEnds,
        failure: FailedIndices,
        branches: Container[int],
        ways: Sequence[tuple[tuple[int, int], Sequence[int]]],
    ) -> None:
        """Add the shape of the case for `failure`. `_Shape` gives the order of the parts."""
        first_broker = self._elements.links
        parts: list[Sequence[int]] = [[first_broker + broker] for broker in (*ends.sources, *ends.dests)]
        parts += [members for _, members in ways]
        if ends.down is not None:
            parts.append([first_broker + ends.down])
        # For each element, a bit for each part that stops if it fails.
        stops: dict[int, int] = defaultdict(int)
        for number, members in enumerate(parts):
            for member in members:
                for element in (member, *self._groups.get(member, ())):
                    stops[element] |= 1 << number
        limits = self._limits
        stopped = reduce(or_, (stops.pop(element, 0) for element in failure), 0)
        # Omit what can neither fail nor matter, so that more cases share a shape.
        used = Counter(limit for element in failure for limit in limits[element])
        spent = {(case, position) for (case, position), count in used.items() if count >= self._mosts[case][position]}
        elements = {(limits[each], bits) for each, bits in stops.items() if each not in branches}
        may_fail = [(own, bits) for own, bits in elements if not spent.issuperset(own)]
        unused = _unused_standbys(ends, reduce(or_, (bits for _, bits in may_fail), stopped))
        others = frozenset((own, kept) for own, bits in may_fail if (kept := bits & ~(stopped | unused)))
        failed = tuple((own, stopped & ~unused) for own in sorted(limits[element] for element in failure))
        paths = tuple(positions for positions, _ in ways)
        self._shapes[_Shape(failed, others, len(ends.sources), len(ends.dests), paths, ends.down is not None)] = None

    def is_walk(self, path: Path) -> bool:
        """Return whether each link of a path leads to the next broker, and whether its inner brokers relay."""
        if len(path.links) != len(path.brokers) - 1:
            return False
        for number, step in zip(path.links, pairwise(path.brokers), strict=True):
            link = self._topology.links[number]
            if step != (link.tail, link.head) and (link.one_way or step != (link.head, link.tail)):
                return False
        return all(self._relays[broker] for broker in path.brokers[1:-1])

    def _is_down(self, failure: FailedIndices, *, link: int | None = None, broker: int = 0) -> bool:
        member = self._elements.links + broker if link is None else link
        return member in failure or any(group in failure for group in self._groups.get(member, ()))

    def _enclosed(
        self, ends: RouteEnds, failure: FailedIndices, enclosure: Enclosure, *, needs_path: bool
    ) -> Iterator[tuple[int, int]]:
        """Yield the positions of the servers for which an enclosure settles the route."""
        near, far = (ends.sources, ends.dests) if enclosure.is_source else (ends.dests, ends.sources)
        inside, beyond = set(enclosure.brokers), set()
        for broker in inside:
            for neighbour, link in self._neighbours[enclosure.is_source][broker]:
                if not (self._is_down(failure, link=link) or self._is_down(failure, broker=neighbour)):
                    beyond.add(neighbour)
        # A working link leads to a transit broker outside, so the enclosure shows nothing.
        if any(self._relays[broker] for broker in beyond - inside):
            return
        unprotected = self._topology.unprotected
        is_cut_off = all(broker in unprotected for broker in inside) and bool(near) and near[0] in unprotected
        if needs_path:
            others = [_ANY] if is_cut_off else []
        else:
            others = [position for position, broker in enumerate(far) if broker not in inside | beyond]
        for position, broker in enumerate(near):
            if broker in inside:
                yield from ((position, other) if enclosure.is_source else (other, position) for other in others)

    @cached_property
    def _neighbours(self) -> Mapping[bool, Mapping[int, list[tuple[int, int]]]]:
        """Map True to the neighbours that each broker sends to, with the links, and False to those that send to it."""
        heads, tails = defaultdict(list), defaultdict(list)
        for number, link in enumerate(self._topology.links):
            for tail, head in ((link.tail, link.head), (link.head, link.tail))[: 1 if link.one_way else 2]:
                heads[tail].append((head, number))
                tails[head].append((tail, number))
        return {True: heads, False: tails}


def cut_shapes(claim: CutClaim) -> CaseShapes:
    """Return the cases that a claim needs. A route that the proof omits gets a case without any path."""
    shapes = CaseShapes(claim.topology)
    for brokers in claim.standbys:
        shapes.add_standbys(brokers)
    sources, dests = claim.sources, claim.dests
    for backbone in claim.proof.backbones:
        is_joined = np.isin(sources, [*backbone.senders]) & np.isin(dests, [*backbone.receivers])
        _add_members(shapes, claim.topology, backbone)
        for home in np.flatnonzero(np.bincount(sources[is_joined])).tolist():
            shapes.add(_ends(shapes, claim, home, None, backbone.members), backbone.senders[home])
        for home in np.flatnonzero(np.bincount(dests[is_joined])).tolist():
            shapes.add(_ends(shapes, claim, None, home, backbone.members), backbone.receivers[home])
        sources, dests = sources[~is_joined], dests[~is_joined]
    for route in zip(sources.tolist(), dests.tolist(), strict=True):
        shapes.add(_ends(shapes, claim, *route), claim.proof.routes.get(route, {}))
    return shapes


class CaseLengths:
    """The `shapes` and the `rows` of some claims.

    A working path is not enough, because routers take the cheapest paths. Each path of a case needs one of two
    arguments:

    - Its cost bounds the length of every path that costs no more, because no link adds more length for each unit of
      cost.
    - Its labels show that no path is cheaper, and that no equally cheap one is too long.

    Both become rows of ``path_lengths.smt2.j2``, with the costs and latencies of the topology.
    """

    def __init__(self, model: BudgetModel, claims: Iterable[LengthClaim]) -> None:
        check_stubs(model)
        self._model = model
        self._elements = Elements.of(model.topology)
        self.shapes = CaseShapes(model.topology)
        #: Each row (a, b, c) claims that a >= b + c. The solver checks all of them.
        self.rows: set[BoundRow] = set()
        #: Exceeds the cost of every path, and so stands for a broker without one.
        self._far = sum(arc.cost for arc in model.arcs) + 1
        #: The remaining costs whose rows exist, as (identity, goal, direction). The goal -1 stands for the rows that
        #: concern no goal.
        self._checked: set[tuple[int, int, bool]] = set()
        # No arc adds more length for each unit of cost than the steepest one.
        for measure, (length, cost) in model.steepest.items():
            self.rows.update((length * arc.cost, arc.length(measure) * cost, 0) for arc in model.arcs)
        for claim in claims:
            source, dest = claim.route
            ends = RouteEnds(self.shapes.servers(source, "publishers"), self.shapes.servers(dest, "subscribers"))
            self.shapes.add(ends, claim.cases, partial(self._is_usable, claim), needs_path=False)
            if claim.normal and (first := claim.cases.get((), Case())).paths:
                # Normal operation has its own limits. The first path must show them.
                path = first.paths[0]
                is_own = self.shapes.is_walk(path) and (path.brokers[0], path.brokers[-1]) == claim.route
                # If it does not show them, the row is (0, 1, 0), which the solver refuses.
                self.rows.add((int(is_own and self._is_bounded((), first, 0, claim.normal)), 1, 0))

    def _is_usable(self, claim: LengthClaim, failure: FailedIndices, case: Case, number: int) -> bool:
        return self._is_bounded(failure, case, number, claim.failure)

    def _is_bounded(self, failure: FailedIndices, case: Case, number: int, limits: Mapping[Measure, int]) -> bool:
        """Add the rows which show that some limits hold while a path works. Return False if there are none."""
        model, path = self._model, case.paths[number]
        cost, labelled = 0, []
        for link, step in zip(path.links, pairwise(path.brokers), strict=True):
            cost += max((arc.cost for arc in model.arcs_of_link[link] if arc[:2] == step), default=self._far)
        for measure, limit in limits.items():
            start, (length, per_cost) = model.start(measure, path.brokers[0]), model.steepest[measure]
            # This says limit >= start + cost * length / per_cost, without a division.
            row = limit * per_cost, start * per_cost, cost * length
            if row[0] < row[1] + row[2] and number == 0 and case.labels is not None:
                labelled.append((measure, limit, start))
            else:
                self.rows.add(row)
        return case.labels is None or not labelled or self._add_labels(failure, path, cost, case.labels, labelled)

    def _add_labels(
        self,
        failure: FailedIndices,
        path: Path,
        cost: int,
        labels: Labels,
        limits: list[tuple[Measure, int, int]],
    ) -> bool:
        """Add the rows which show that a path that costs at most `cost` keeps to the labels, and so to the limits."""
        # `reached` has the (cost, latency, hops) up to each labelled broker, and `remaining` the least cost from it.
        is_forward, remaining, reached = labels
        start, goal = (path.brokers[0], path.brokers[-1]) if is_forward else (path.brokers[-1], path.brokers[0])
        if reached.get(start) != (0, 0, 0) or goal not in reached:
            return False
        self._add_remaining(labels, goal)
        failed_links, failed_brokers = self._elements.kills(failure)
        rows, far = self.rows, self._far
        rows.add((reached[goal][0], cost, 0))
        rows.update((limit, first, reached[goal][1 if measure == "latency" else 2]) for measure, limit, first in limits)
        for broker, (spent, latency, hops) in reached.items():
            if broker == goal:
                continue
            least_outside = far
            for neighbour, arc in self._steps(broker, goal, is_forward=is_forward):
                if arc.link in failed_links or neighbour in failed_brokers:
                    continue
                label = reached.get(neighbour)
                if label is None:
                    least_outside = min(least_outside, arc.cost + remaining.get(neighbour, far))
                elif label[0] == spent + arc.cost:
                    rows.update(((label[1], arc.delay, latency), (label[2], 1, hops)))
                else:
                    rows.add((spent + arc.cost, label[0], 0))
            # A path that leaves the labelled brokers costs more.
            rows.add((spent + least_outside, cost, 1))
        return True

    def _add_remaining(self, labels: Labels, goal: int) -> None:
        """Add the rows which show that no arc undercuts the remaining costs, so that they are lower bounds."""
        is_forward, remaining, _ = labels
        model, far = self._model, self._far
        if (id(remaining), goal, is_forward) not in self._checked:
            self._checked.add((id(remaining), goal, is_forward))
            for broker, arc in (model.transit_tails if is_forward else model.transit_heads)[goal]:
                self.rows.add((arc.cost, remaining.get(broker, far), 0))
        if (id(remaining), -1, is_forward) not in self._checked:
            self._checked.add((id(remaining), -1, is_forward))
            before = model.transit_tails if is_forward else model.transit_heads
            for later, rest in remaining.items():
                self.rows.update((arc.cost + rest, remaining.get(broker, far), 0) for broker, arc in before[later])

    def _steps(self, broker: int, goal: int, *, is_forward: bool) -> list[tuple[int, Arc]]:
        """Return the neighbours to which a path to `goal` may lead from a broker, each with its arc."""
        model = self._model
        steps = (model.transit_heads if is_forward else model.transit_tails)[broker]
        if not model.is_stub[goal]:
            return steps
        last = model.hops[broker].get(goal, ()) if is_forward else model.hops[goal].get(broker, ())
        return steps + [(goal, arc) for arc in last]


class RouteEnds(NamedTuple):
    """What some cases must show: a path from the first working one of the `sources` to that of the `dests`.

    An end without brokers is any of the `members`. The failure must stop `down`, and spare one of the `needed` brokers.
    """

    sources: Sequence[int]
    dests: Sequence[int]
    down: int | None = None
    members: Container[int] = ()
    needed: Iterable[int] | None = None


class _Shape(NamedTuple):
    """A case without names. Its *parts* are the brokers of both ends, then its paths, and then the broker `down`.

    Each element has its limits, and a bit for each part that it stops. The `failed` ones all fail, so they share their
    bits. Each path has the positions of its two ends.
    """

    failed: tuple[tuple[_Limits, int], ...]
    others: frozenset[tuple[_Limits, int]]
    sources: int
    dests: int
    paths: tuple[tuple[int, int], ...]
    has_down: bool


class _Formula:
    """The data of one shape in ``cases.smt2.j2``. `mosts` has the numbers of each case of ``tolerate``."""

    def __init__(self, shape: _Shape, number: int, mosts: Sequence[Sequence[int]]) -> None:
        elements = {f"e{number}_{index}": each for index, each in enumerate((*shape.failed, *sorted(shape.others)))}
        self.elements = [*elements]
        self.failed = self.elements[: len(shape.failed)]
        self.bits = len(elements).bit_length() + 1
        #: For each case of ``tolerate``: the elements that it spares, and those of each limit with its number.
        self.tolerated: list[tuple[list[str], list[tuple[list[str], int]]]] = []
        for case in sorted({case for limits, _ in elements.values() for case, _ in limits} or {0}):
            by_limit: dict[int | None, list[str]] = defaultdict(list)
            for symbol, (limits, _) in elements.items():
                by_limit[dict(limits).get(case)].append(symbol)
            counts = [(symbols, mosts[case][limit]) for limit, symbols in by_limit.items() if limit is not None]
            self.tolerated.append((by_limit[None], [count for count in counts if len(count[0]) > count[1]]))
        # `stopped` has the term that each part has stopped. A path works if it has not, and if its ends are the first
        # working brokers of their lists.
        first_path = shape.sources + shape.dests
        stopped = []
        for part in range(first_path + len(shape.paths) + shape.has_down):
            stopped.append(disjunction([symbol for symbol, (_, parts) in elements.items() if parts >> part & 1]))
        ends = stopped[: shape.sources], stopped[shape.sources : first_path]
        self.conditions = [f"(not {conjunction(brokers)})" for brokers in ends if brokers]
        self.conditions += stopped[first_path + len(shape.paths) :]
        self.working = []
        for positions, is_stopped in zip(shape.paths, stopped[first_path:], strict=False):
            terms = [f"(not {is_stopped})"]
            for position, brokers in zip(positions, ends, strict=True):
                terms += [*brokers[:position], f"(not {brokers[position]})"] if position != _ANY else []
            self.working.append(conjunction(terms))


def _unused_standbys(ends: RouteEnds, may_stop: int) -> int:
    """Return a bit for each broker that follows one which keeps working. `may_stop` has the parts that need not."""
    unused = 0
    for first, count in ((0, len(ends.sources)), (len(ends.sources), len(ends.dests))):
        working = next((part for part in range(first, first + count) if not may_stop >> part & 1), first + count)
        unused |= sum(1 << part for part in range(working + 1, first + count))
    return unused


def _positions(ends: RouteEnds, source: int, dest: int) -> list[tuple[int, int]]:
    """Return the positions of the ends of a path among the brokers of a route, or nothing if one has none."""
    positions = []
    for brokers, end in ((ends.sources, source), (ends.dests, dest)):
        if end not in (brokers or ends.members):
            return []
        positions.append(brokers.index(end) if brokers else _ANY)
    return [(positions[0], positions[1])]


def _ends(
    shapes: CaseShapes, claim: CutClaim, source: int | None, dest: int | None, members: Collection[int] = ()
) -> RouteEnds:
    """Return the ends of the route between two homes. None stands for the `members` of a backbone."""
    sources = () if source is None else shapes.servers(source, "publishers")
    dests = () if dest is None else shapes.servers(dest, "subscribers")
    if claim.moved == "publishers":
        return RouteEnds(sources, dests, source, members)
    if claim.moved == "subscribers":
        return RouteEnds(sources[:1], dests, dest, members)
    return RouteEnds(sources[:1], dests[:1], None, members)


def _add_members(shapes: CaseShapes, topology: Topology, backbone: Backbone) -> None:
    """Add the cases which show that the working members of a backbone reach each other."""
    is_two_way = not any(link.one_way for link in topology.links)
    earlier: dict[int, None] = {}
    for broker, (outward, inward) in backbone.members.items():
        if not topology.brokers[broker].transit:
            raise WrongWitness(f"graph alone takes broker index {broker} for a transit broker")
        shapes.add(RouteEnds((broker,), (), members=earlier, needed=earlier), outward)
        if not is_two_way:
            shapes.add(RouteEnds((), (broker,), members=earlier, needed=earlier), inward or {})
        earlier[broker] = None
