"""Let a solver check proofs by cases (see `momlint.analysers.routed.cases.proofs`), with ``cases.smt2.j2``.

The search supplies only cases and paths. This module reads the links, the groups, the failover targets and ``tolerate``
from the topology. A path that the topology does not have counts as stopped, and a branch without a case as no branch.
The solver then searches each case for a failure that escapes it. If none does, each failure leads from the first case
over branches to one with a working path.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, reduce
from itertools import pairwise
from operator import or_
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

import numpy as np

from momlint.analysers.routed.cases.proofs import Backbone, Case, Cases, CutClaim, Enclosure, FailedIndices, Path
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.questions.witness import WrongWitness
from momlint.analysers.routed.smt.scenarios import all_of, any_of
from momlint.model.topology.takeover import targets_of

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.takeover import Role

#: The most cases in one script.
_PER_SCRIPT: Final = 32
#: The position of an end that any broker may serve.
_ANY: Final = -1
#: The limits that let an element fail, each as the number of a case of ``tolerate`` and a position in that case.
_Limits: TypeAlias = tuple[tuple[int, int], ...]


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
        first_path = shape.sources + shape.dests
        stopped = []
        for part in range(first_path + len(shape.paths) + shape.has_down):
            stopped.append(any_of([symbol for symbol, (_, parts) in elements.items() if parts >> part & 1]))
        ends = stopped[: shape.sources], stopped[shape.sources : first_path]
        self.conditions = [f"(not {all_of(brokers)})" for brokers in ends if brokers]
        self.conditions += stopped[first_path + len(shape.paths) :]
        self.working = []
        for positions, is_stopped in zip(shape.paths, stopped[first_path:], strict=False):
            terms = [f"(not {is_stopped})"]
            for position, brokers in zip(positions, ends, strict=True):
                terms += [*brokers[:position], f"(not {brokers[position]})"] if position != _ANY else []
            self.working.append(all_of(terms))


class CaseShapes:
    """Collects the cases of some proofs about one topology."""

    def __init__(self, topology: Topology) -> None:
        assert topology.tolerate is not None
        self._topology = topology
        self._elements = elements = Elements.of(topology)
        self._mosts = [[limit.most for limit in case] for case in topology.tolerate.cases]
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
        first_broker = self._elements.links
        parts: list[Sequence[int]] = [[first_broker + broker] for broker in (*ends.sources, *ends.dests)]
        parts += [members for _, members in ways]
        if ends.down is not None:
            parts.append([first_broker + ends.down])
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
