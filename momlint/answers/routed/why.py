"""Answers ``momlint why``: whether one message arrives in one colour, its path, and the lines that this depends on.

A delivery depends on a line if some change to that line alone stops the message. A change redirects or removes a route,
moves or removes a link, or alters a colour's failures. If static routes and computed next hops are mixed, the only link
change considered is removal. For a lost message, `smallest_fix` finds the fewest changes that deliver it.

`explain` uses one or both engines:

- `dependencies_by_graph` follows the message.
- `dependencies_by_smt` uses unsatisfiable cores. Each line is an assumption in the formula "the message does not
  arrive". The solver variable ``r3`` stands for route 3, ``k3`` for link 3, and ``b3`` for broker 3.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import pairwise
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeAlias

import numpy as np

from momlint.answers.records import Route
from momlint.answers.routed.routes import RoutedAnswers
from momlint.base.clock import cpu_seconds
from momlint.base.errors import InternalError
from momlint.base.phrasing import joined
from momlint.base.rendering import template
from momlint.base.search import reachable
from momlint.model.failures import Scenario
from momlint.model.routed.arcs import with_arcs
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Overlay
from momlint.model.routed.tables import MessagePath
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.uplinks import hub_routed
from momlint.prove.routed.graph.latency import followed_path
from momlint.prove.routed.next_hops.build import build, build_overlay
from momlint.prove.routed.next_hops.routing import entry, shortest_hops, with_routes
from momlint.rules.config_lines import ConfigLine, Lines
from momlint.solvers.sessions import SolverLimits
from momlint.solvers.with_z3 import CoreSolver

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


Engine: TypeAlias = Literal["auto", "graph", "smt"]
#: The z3 resource limit per query.
_RLIMIT = 200_000_000
_order = attrgetter("order")

#: The origin of a colour's next hops: configured routes, shortest paths over live links, or both.
Basis: TypeAlias = Literal["rows", "links", "both"]


@dataclass(frozen=True, slots=True)
class DeliveryExplanation:
    """The explanation of why a message is or is not delivered.

    A delivery depends on all of `lines` and on one link from each group in `either`. For a failed delivery, `lines` are
    the lines to change. `walk` lists the brokers on the current path, and `way` those on the path after the fix.
    """

    arrives: bool
    walk: tuple[str, ...]
    end: Literal["arrived", "stopped", "looped", "failed"]
    lines: tuple[ConfigLine, ...]
    either: tuple[tuple[ConfigLine, ...], ...] = ()
    way: tuple[str, ...] = ()
    #: The routes and links that a delivered message takes, in order.
    path: tuple[ConfigLine, ...] = ()


def explain(
    loaded: LoadedTopology, answers: RoutedAnswers, route: Route, scenario: Scenario, engine: Engine, seconds: float
) -> DeliveryExplanation:
    """Explain the usual walk of a route, and add the links that its other uplinks need. See `answer` for errors."""
    walks, known = answers.walks_for(route, scenario), answers.of(route, scenario)
    table = walks.table
    colour = table.colour_of(scenario)
    question = WhyQuery(table.topology, with_routes(table.overlay, [known.dest]), colour, known.source, known.dest)
    result = answer(loaded, question, engine, seconds)
    if not known.arrives or table.topology.uplinks != "one":
        return result
    links = walks.uplinks.needed_links(known.source, known.dest, walks.uplinks.scenario(colour))
    needed = dict.fromkeys((*result.lines, *map(Lines(loaded, table.topology).link, links)))
    either = tuple(group for group in result.either if needed.keys().isdisjoint(group))
    return replace(result, lines=tuple(sorted(needed, key=_order)), either=either)


def answer(loaded: LoadedTopology, question: WhyQuery, engine: Engine, seconds: float) -> DeliveryExplanation:
    """Explain why the message is or is not delivered.

    Raises `InternalError` if the engines disagree, and `momlint.solvers.sessions.GaveUp` if z3 gives up.
    """
    lines = Lines(loaded, question.topology)
    names = [broker.id for broker in question.topology.brokers]
    walk = () if question.failed_ends else tuple(names[broker] for broker in question.walk.brokers)
    if question.arrives and len(walk) == 1:  # a failover has brought both ends to one broker
        return DeliveryExplanation(arrives=True, walk=walk, end="arrived", lines=(), either=())
    if question.arrives:
        needed = _checked_dependencies(question, engine, seconds)
        result = lines_of(lines, question, needed)
        either = tuple(tuple(sorted(map(lines.link, group), key=_order)) for group in needed.either)
        path = _path_lines(lines, question)
        return DeliveryExplanation(arrives=True, walk=walk, end="arrived", lines=result, either=either, path=path)
    # The message is lost. Let the SMT engine confirm that where it can, and then find a fix.
    can_confirm = engine != "graph" and question.basis != "both" and not question.failed_ends
    if can_confirm and dependencies_by_smt(question, _limits(seconds)) is not None:
        raise _disagreement(question)
    fix = smallest_fix(question)
    _replay(question, fix)
    fixed_path = tuple(names[broker] for broker in fix.walk)
    end = "failed" if question.failed_ends else question.walk.end
    return DeliveryExplanation(
        arrives=False, walk=walk, end=end, lines=_fix_lines(lines, question, fix, names), either=(), way=fixed_path
    )


def answers_without(answers: RoutedAnswers, links: Iterable[int]) -> RoutedAnswers:
    """Return the answers about a topology without some of its links. They accept the same routes and scenarios."""
    return RoutedAnswers(without_links(answers.topology, links))


def needed_by_budgets(answers: RoutedAnswers, route: Route, scenario: Scenario) -> list[int]:
    """Return the links of a route that holds, without each of which its message arrives but exceeds a budget."""
    links = [hop.link for hop in answers.of(route, scenario).walks[0].hops]
    return [
        link for link in links if answers_without(answers, [link]).of(route, scenario, is_brief=True).status == "late"
    ]


def lines_of(lines: Lines, question: WhyQuery, needed: Dependencies) -> tuple[ConfigLine, ...]:
    """Return the route, link and colour lines that a delivery depends on, sorted by source location."""
    result = [lines.row(row, question.dest) for row in needed.rows] + [lines.link(link) for link in needed.links]
    colour = lines.colour(question.colour)
    if colour is not None:
        result.append(colour)
    return tuple(sorted(result, key=_order))


def _path_lines(lines: Lines, question: WhyQuery) -> tuple[ConfigLine, ...]:
    """Return the configured route, if any, and the link of each hop of a delivered message."""
    path = []
    for hop, row in zip(pairwise(question.walk.brokers), question.walk.rows, strict=True):
        if row != NO_ROW:
            path.append(lines.row(row, question.dest))
        path.append(lines.link(question.live[hop][0]))
    return tuple(path)


def _checked_dependencies(question: WhyQuery, engine: Engine, seconds: float) -> Dependencies:
    """Return the dependencies of a delivery. Unless `engine` is ``graph``, both engines must agree where both apply."""
    by_graph = dependencies_by_graph(question)
    if engine == "graph" or question.basis == "both":
        return by_graph

    by_smt = dependencies_by_smt(question, _limits(seconds))
    if by_smt is None or sorted(by_smt.rows) != sorted(by_graph.rows):
        raise _disagreement(question)
    if by_smt.links != by_graph.links or by_smt.either != by_graph.either:
        raise _disagreement(question)
    return by_graph if engine == "auto" else by_smt


def _limits(seconds: float) -> SolverLimits:
    return SolverLimits(_RLIMIT, cpu_seconds() + seconds, seconds)


def _disagreement(question: WhyQuery) -> InternalError:
    names = question.topology.brokers
    pair = f"{names[question.source].id} to {names[question.dest].id}"
    return InternalError(
        f"the engines disagree on the lines needed for delivery from {pair}; this is a bug in momlint: please "
        "report the file"
    )


def _fix_lines(lines: Lines, question: WhyQuery, fix: DeliveryFix, names: list[str]) -> tuple[ConfigLine, ...]:
    """Return the config lines to change or add, each with its suggested change."""
    result: list[ConfigLine] = []
    for loc, hop in fix.rows:
        row = question.entry(loc)[1]
        if row >= 0:
            result.append(lines.row(row, question.dest, f"next hop {names[hop]}"))
        else:
            result.append(lines.new_row(loc, question.dest, f"add: to {names[question.dest]} via {names[hop]}"))
    if fix.restores:
        failed = _failed_on(question, fix.walk)
        change = f"do not fail {joined(failed)}"
        result.append(lines.colour(question.colour, change) or lines.failure(failed[0], change))
    if fix.link is not None:
        tail, head = fix.link
        result.append(lines.new_link(tail, head, f"add a link between {names[tail]} and {names[head]}"))
    return tuple(sorted(result, key=_order))


def _failed_on(question: WhyQuery, walk: tuple[int, ...]) -> list[str]:
    """Return the names of the failed brokers and links on a path. Parallel links are represented by the first."""
    overlay, topology = question.overlay, question.topology
    failed = [topology.brokers[broker].id for broker in walk if overlay.failed_broker[question.colour, broker]]
    for hop in pairwise(walk):
        links = question.all_arcs.get(hop, ())
        if links and all(overlay.failed_link[question.colour, link] for link in links):
            failed.append(topology.links[links[0]].id)
    return failed


def _replay(question: WhyQuery, fix: DeliveryFix) -> None:
    """Verify hop by hop that the suggested fix delivers the message. Raise `InternalError` otherwise."""
    changed = dict(fix.rows)
    loc, steps = question.source, list(pairwise(fix.walk))
    for tail, head in steps:
        arcs = question.all_arcs if fix.restores else question.live
        is_new = fix.link == (tail, head)
        hop = changed.get(tail, head if question.basis == "links" else question.entry(tail)[0])
        # Each hop must continue the walk, agree with the fixed table, use a link, and leave a broker that forwards.
        if tail != loc or hop != head or not (is_new or (tail, head) in arcs) or not question.passes(tail):
            raise InternalError(
                "the suggested fix failed verification; this is a bug in momlint: please report the file"
            )
        loc = head
    if loc != question.dest:
        raise InternalError(
            "the suggested fix does not deliver the message; this is a bug in momlint: please report the file"
        )


def dependencies_by_smt(question: WhyQuery, limits: SolverLimits) -> Dependencies | None:
    """Return the routes and links that a delivery depends on, or None if the message does not arrive.

    The lines in an unsatisfiable core guarantee delivery. Each one is either essential or one of several alternatives.
    A mix of static routes and computed next hops is not supported. Raises `momlint.solvers.sessions.GaveUp`.
    """
    steps = _steps(question)
    rows = sorted({step["row"] for step in steps if step["row"]})
    links = sorted({link for step in steps for link in step["links"]})
    names = rows + links
    render = partial(
        template("smt/why.smt2.j2").render,
        title=f"{question.source} to {question.dest} in colour {question.colour}",
        brokers=[f"b{broker}" for broker in range(question.overlay.n)],
        lines=names,
        source=f"b{question.source}",
        dest=f"b{question.dest}",
        steps=steps,
    )
    solver = CoreSolver(render(kept=()), limits)
    core = solver.core(names)
    if core is None:
        return None
    # A line is essential if all the other lines together do not guarantee delivery.
    with_others = CoreSolver(render(kept=sorted(set(names).difference(core))), limits)
    essential = [line for line in core if with_others.core([name for name in core if name != line]) is None]
    for line in [name for name in core if name not in essential]:
        # z3 does not guarantee a minimal core.
        core = solver.core([name for name in core if name != line]) or core
    in_core = set(core) - set(essential)
    either = [step["links"] for step in steps if question.basis == "rows" and not in_core.isdisjoint(step["links"])]
    return Dependencies(
        tuple(int(line[1:]) for line in essential if line[0] == "r"),
        tuple(sorted(int(line[1:]) for line in essential if line[0] == "k")),
        tuple(sorted(tuple(int(link[1:]) for link in links) for links in either)),
    )


def _steps(question: WhyQuery) -> list[dict[str, Any]]:
    """Return the possible forwarding steps from each broker: its configured route, or else every live link."""
    steps: list[dict[str, Any]] = []
    if question.basis == "rows":
        for loc in filter(question.passes, range(question.overlay.n)):
            hop, row = question.entry(loc)
            links = question.live.get((loc, hop), ()) if hop != NO_HOP else ()
            if loc != question.dest and links:
                steps.append(_step(loc, hop, links, row))
        return steps
    for (tail, head), links in sorted(question.live.items()):
        if tail != question.dest and question.passes(tail) and (head == question.dest or question.passes(head)):
            steps.append(_step(tail, head, links, NO_ROW))
    return steps


def _step(tail: int, head: int, links: tuple[int, ...], row: int) -> dict[str, Any]:
    return {
        "tail": f"b{tail}",
        "head": f"b{head}",
        "row": f"r{row}" if row != NO_ROW else "",
        "links": [f"k{link}" for link in links],
    }


class Dependencies(NamedTuple):
    """The route and link indices that a delivery depends on. It also needs one link from each group in `either`."""

    rows: tuple[int, ...]
    links: tuple[int, ...]
    either: tuple[tuple[int, ...], ...]


class DeliveryFix(NamedTuple):
    """The smallest change that makes a message arrive.

    `rows` lists (broker, new next hop). `restores` means that the path's elements must be removed from the colour's
    failures. `link` gives the ends of a link to add.
    """

    walk: tuple[int, ...]
    rows: tuple[tuple[int, int], ...]
    restores: bool = False
    link: tuple[int, int] | None = None

    @property
    def size(self) -> int:
        """Return the number of lines to change or add."""
        return len(self.rows) + self.restores + (self.link is not None)


def dependencies_by_graph(question: WhyQuery) -> Dependencies:
    """Return the routes and links that a successful delivery depends on."""
    hops = list(pairwise(question.walk.brokers))
    links_of_hops = [question.live[hop] for hop in hops]
    rows = tuple(row for row in question.walk.rows if row != NO_ROW)
    if question.basis == "rows":
        single = {links[0] for links in links_of_hops if len(links) == 1}
        either = {links for links in links_of_hops if len(links) > 1}
        # A hop's only link is essential. No individual parallel link is.
        return Dependencies(rows, tuple(sorted(single)), tuple(sorted(either)))
    if question.basis == "links":
        links = {links[0] for links in links_of_hops if len(links) == 1}
        return Dependencies(rows, tuple(sorted(link for link in links if not reaches(question, link))), ())
    needed = (link for link in _deciding_links(question) if not question.without_link(link).arrives)
    return Dependencies(rows, tuple(needed), ())


def _deciding_links(question: WhyQuery) -> list[int]:
    """Return the sorted links whose removal may change a path on which brokers compute some next hops.

    A broker keeps its next hop while its shortest path and the links of its static route stay.
    """
    visited = question.walk.brokers
    is_to_client = question.follows_hubs and not question.topology.brokers[question.dest].transit
    computed = shortest_hops(question.overlay, question.colour, visited[-2] if is_to_client else question.dest).tolist()
    hops = set(pairwise(visited))
    for start in visited:
        broker = start
        while computed[broker] != NO_HOP:
            hops.add((broker, computed[broker]))
            broker = computed[broker]
    for row in question.topology.table_rows:
        is_for_dest = question.dest in row.destinations or any(hidden.broker == question.dest for hidden in row.hidden)
        if row.location in visited and (is_for_dest or question.follows_hubs):
            hops.add((row.location, row.via))
    return sorted({link for hop in hops for link in question.all_arcs.get(hop, ())})


def smallest_fix(question: WhyQuery) -> DeliveryFix:
    """Return the smallest fix for an undelivered message.

    The fix changes only routes if possible. Otherwise it restores failed elements or, as a last resort, adds a link.
    """
    if not question.failed_ends:
        walk = _cheapest(question, question.live)
        if walk is not None:
            return DeliveryFix(walk, _changed(question, walk))
    walk = _cheapest(question, question.all_arcs)
    if walk is not None:
        # Once the elements are restored, computed next hops adapt automatically.
        return DeliveryFix(walk, _changed(question, walk), restores=True)
    return _with_link(question)


def _cost(question: WhyQuery, tail: int, head: int) -> int:
    """Return 1 if forwarding from `tail` to `head` needs a route change, and otherwise 0."""
    if question.basis == "links":
        return 0
    return int(question.entry(tail)[0] != head)


def _changed(question: WhyQuery, walk: tuple[int, ...]) -> tuple[tuple[int, int], ...]:
    return tuple((tail, head) for tail, head in pairwise(walk) if _cost(question, tail, head))


class _Reached(NamedTuple):
    """The route changes and hops needed to reach a broker, and its predecessor (itself at the start)."""

    rows: int
    hops: int
    before: int


def _distances(
    question: WhyQuery, arcs: Mapping[tuple[int, int], tuple[int, ...]], *, backwards: bool = False
) -> dict[int, _Reached]:
    """Return the cost of reaching each broker from the source or, with `backwards`, of reaching the destination."""
    neighbours: dict[int, list[int]] = {}
    for tail, head in sorted(arcs):
        if question.passes(tail) and tail != question.dest:
            ends = (head, tail) if backwards else (tail, head)
            neighbours.setdefault(ends[0], []).append(ends[1])
    start = question.dest if backwards else question.source
    reached: dict[int, _Reached] = {}
    waiting = [(0, 0, start, start)]
    while waiting:
        rows, hops, loc, before = heapq.heappop(waiting)
        if loc in reached:
            continue
        reached[loc] = _Reached(rows, hops, before)
        for other in neighbours.get(loc, ()):
            if other not in reached:
                cost = _cost(question, other, loc) if backwards else _cost(question, loc, other)
                heapq.heappush(waiting, (rows + cost, hops + 1, other, loc))
    return reached


def _cheapest(question: WhyQuery, arcs: Mapping[tuple[int, int], tuple[int, ...]]) -> tuple[int, ...] | None:
    """Return the path with the fewest route changes and then the fewest hops, or None if there is no path."""
    reached = _distances(question, arcs)
    return tuple(_path_back(reached, question.dest))[::-1] if question.dest in reached else None


def _path_back(reached: Mapping[int, _Reached], loc: int) -> Iterator[int]:
    """Yield the brokers from `loc` back to the start of the search."""
    yield loc
    while reached[loc].before != loc:
        loc = reached[loc].before
        yield loc


def _with_link(question: WhyQuery) -> DeliveryFix:
    """Return the fix that adds one link and changes the fewest routes."""
    restores = bool(question.failed_ends)
    arcs = question.all_arcs if restores else question.live
    from_source, to_dest = _distances(question, arcs), _distances(question, arcs, backwards=True)
    alive = set(range(question.overlay.n))
    if not restores:
        alive -= set(question.overlay.failed_broker[question.colour].nonzero()[0].tolist())
    # Try a link from each broker that the source reaches to each broker that reaches the destination.
    best: tuple[int, int, int, int] | None = None  # (route changes, hops, tail, head)
    heads = [head for head in sorted(to_dest.keys() & alive) if head == question.dest or question.passes(head)]
    for tail in sorted(from_source.keys() & alive):
        if not question.passes(tail):
            continue
        for head in heads:
            rows = from_source[tail].rows + _cost(question, tail, head) + to_dest[head].rows
            candidate = (rows, from_source[tail].hops + to_dest[head].hops, tail, head)
            if best is None or candidate < best:
                best = candidate
    assert best is not None  # a direct link is always a candidate
    _, _, tail, head = best
    walk = (*tuple(_path_back(from_source, tail))[::-1], *_path_back(to_dest, head))
    return DeliveryFix(walk, _changed(question, walk), restores, (tail, head))


def basis(topology: Topology, overlay: Overlay, colour: int) -> Basis:
    """Return the origin of the colour's next hops: configured routes, shortest paths or both."""
    if topology.recovery_rows is not None:
        return "rows"
    intact = not overlay.failed_link[colour].any() and not overlay.failed_broker[colour].any()
    if topology.protocol == "tables":
        return "rows" if intact or not topology.heals else "links"
    return "links" if not topology.table_rows and (intact or topology.heals) else "both"


def overlay_towards(
    topology: Topology, subscribers: Iterable[int], beyond: Sequence[tuple[Sequence[int], Sequence[int]]] = ()
) -> Overlay:
    """Build an overlay for messages to some brokers and their failover targets. See `build` for `beyond`.

    It lacks most required pairs, because `build` would compute their next hops too.
    """
    dests = set(subscribers)
    for home in dests.intersection(topology.takeover):
        dests.update(topology.takeover[home].brokers)
    first = min(dests, default=0)
    return build(topology, beyond=beyond, dests=range(first, first + 1), routed=sorted(dests))[0]


@dataclass(frozen=True)
class WhyQuery:
    """A delivery query for one message. Brokers and colours are numeric ids, and `source` differs from `dest`."""

    topology: Topology
    overlay: Overlay
    colour: int
    source: int
    dest: int

    @cached_property
    def basis(self) -> Basis:
        """Return the origin of the colour's next hops: configured routes, shortest paths or both."""
        if self.follows_hubs:
            return "both"
        return basis(self.topology, self.overlay, self.colour)

    @cached_property
    def follows_hubs(self) -> bool:
        """Return whether the message has an edge at one end, and follows configured routes between the hubs."""
        brokers = self.topology.brokers
        has_edge = not (brokers[self.source].transit and brokers[self.dest].transit)
        return has_edge and self.dest in hub_routed(self.topology)

    @cached_property
    def walk(self) -> MessagePath:
        """Return the message's path, assuming that its source and destination are up."""
        return followed_path(self.topology, self.overlay, self.colour, self.source, self.dest)

    @property
    def failed_ends(self) -> list[int]:
        """Return the endpoints that have failed in this colour."""
        return [broker for broker in (self.source, self.dest) if self.overlay.failed_broker[self.colour, broker]]

    @property
    def arrives(self) -> bool:
        """Return whether the message is delivered."""
        return not self.failed_ends and self.walk.end == "arrived"

    def entry(self, loc: int) -> tuple[int, int]:
        """Return the next hop and route index at broker `loc`, even if the hop is unusable."""
        return entry(self.overlay, self.colour, self.dest, loc)

    @cached_property
    def live(self) -> Mapping[tuple[int, int], tuple[int, ...]]:
        """Map each hop (from, to) to its live links in this colour."""
        return live_links(self.overlay, self.colour)

    @cached_property
    def all_arcs(self) -> Mapping[tuple[int, int], tuple[int, ...]]:
        """Map each hop (from, to) to all its links, ignoring failures."""
        return live_links(self.overlay, None)

    def passes(self, loc: int) -> bool:
        """Return whether the broker may forward the message, as its source or as a transit broker."""
        transit = self.overlay.transit
        return loc == self.source or transit is None or bool(transit[loc])

    def without_link(self, link: int) -> WhyQuery:
        """Return the same query on the topology without `link`."""
        removed = [link]
        topology = without_links(self.topology, removed)
        if topology.recovery_rows is not None and self.follows_hubs:
            return replace(self, topology=topology, overlay=overlay_towards(topology, [self.dest]))
        if topology.recovery_rows is not None:
            overlay = with_arcs(self.overlay, ~np.isin(self.overlay.arc_link, removed))
            return replace(self, topology=topology, overlay=overlay)
        # Compute only the routes of this failure, which may have no declared colour.
        masks = self.overlay.failed_link, self.overlay.failed_broker
        failed_links, failed_brokers = (mask[self.colour].nonzero()[0].tolist() for mask in masks)
        topology = replace(topology, colours=(), colours_declared=False)
        homes = [home for home, entry in topology.takeover.items() if self.dest in entry.brokers]
        overlay = overlay_towards(
            topology, [self.dest, *set(homes) & set(failed_brokers)], [(failed_links, failed_brokers)]
        )
        return replace(self, topology=topology, overlay=overlay, colour=1)


def live_links(overlay: Overlay, colour: int | None) -> dict[tuple[int, int], tuple[int, ...]]:
    """Map each hop (from, to) to its live links in `colour`. If `colour` is None, ignore failures."""
    links_of: dict[tuple[int, int], list[int]] = {}
    for tail, head, link in zip(
        overlay.arc_tail.tolist(), overlay.arc_head.tolist(), overlay.arc_link.tolist(), strict=True
    ):
        if colour is not None and (
            overlay.failed_link[colour, link]
            or overlay.failed_broker[colour, tail]
            or overlay.failed_broker[colour, head]
        ):
            continue
        links_of.setdefault((tail, head), []).append(link)
    return {ends: tuple(links) for ends, links in links_of.items()}


def overlay_without(topology: Topology, link: int) -> Overlay:
    """Build the routing model without `link`. The other links keep their ids."""
    return build_overlay(without_links(topology, [link]))


def without_links(topology: Topology, removed: Iterable[int]) -> Topology:
    """Return a topology in which some links carry nothing. All links keep their indices."""
    links = list(topology.links)
    for link in removed:
        # A link from a broker to itself carries nothing.
        links[link] = replace(links[link], head=links[link].tail)
    return replace(topology, links=links)


def reaches(question: WhyQuery, without: int | None = None) -> bool:
    """Return whether live links other than `without` connect the source to the destination."""
    neighbours: dict[int, list[int]] = {}
    for (tail, head), links in question.live.items():
        if any(link != without for link in links):
            neighbours.setdefault(tail, []).append(head)

    def successors(loc: int) -> list[int]:
        return neighbours.get(loc, []) if question.passes(loc) else []

    return question.dest in reachable([question.source], successors)
