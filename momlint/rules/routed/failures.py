"""MOM510: report a tolerated failure that cuts a route with an unprotected end, and does not cut that end off.

`momlint.prove.exemptions` states the rule. The searches of MOM502 and MOM409 find the cuts.

MOM503: report failure scenarios that leave no required route to check.

MOM502: report failures within `tolerate` that disconnect a required broker pair or break its static route.

A failure is a tuple of element ids. ``context.cutting`` is the `FailureImpact`, which computes the pairs that a failure
disconnects. A bool[P] mask has one value for each required pair. An argument named ``promise`` is the ``tolerate``
requirement.

MOM506: report failure scenarios that leave no path between a working publisher and a working subscriber.

MOM501: report each link, broker or shared-risk group that is a single point of failure.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, counted, listed, phrase
from momlint.base.search import reachable
from momlint.findings import Affected, Draft, Place, Witness
from momlint.model.routed.arcs import Elements, with_failures
from momlint.model.routed.arrays import among, distinct, without
from momlint.model.routed.form import Overlay
from momlint.model.routed.questions import CutClaim, Refuted, RoutingQuery
from momlint.model.topology.resolved import Tolerate
from momlint.model.topology.takeover import ROLES, server_of, targets_of
from momlint.model.topology.tolerated import ToleratedCase, describe_cases
from momlint.prove.conclusions import ALL_ENTRIES
from momlint.prove.exemptions import RouteEnd, core_cut, core_of, judge_cut, with_uplink_advice
from momlint.prove.routed.graph.cuts import AdjacencyLists
from momlint.prove.routed.next_hops.routing import walk
from momlint.rules.failures import CutRoutes, cut_colour, empty_colour, empty_tolerance, exempting_tolerance
from momlint.rules.routed.context import CheckContext
from momlint.rules.routed.subjects import FIXED_ROUTES

if TYPE_CHECKING:
    from numpy.typing import NDArray


_STATIC_TABLES_HELP = (
    "another path exists, but static tables do not switch to it: run `momlint plan` to generate recovery "
    "tables, or use `protocol: shortest-path`"
)

_HELP = {
    "link": "add a second path between the ends of this link, or ignore this note if a tree is intended",
    "broker": "add a path that bypasses this broker, or ignore this note if no redundancy is needed",
    "group": "move one of the links or brokers out of this shared-risk group",
}


class _Cut(NamedTuple):
    """Some failed elements, and the routes that they cut beyond the uplinks. A route is a packed pair of homes."""

    failed: tuple[int, ...]
    routes: NDArray[np.int64]


def find_cut_beyond_uplink(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for all such failures. It shows the first that cuts no protected route."""
    topology, cutting = context.topology, context.cutting
    tolerate = topology.tolerate
    if tolerate is None or not tolerate.unprotected or not cutting.input_complete:
        return
    if not context.is_whole("failures.tolerate", "groups"):
        return
    cuts = [*_cuts_at_home(context, tolerate), *_cuts_after_failover(context)]
    if not cuts:
        return
    failed, routes = next((cut for cut in cuts if not cutting.pairs(cut.failed).any()), cuts[0])
    names = [cutting.name(element) for element in failed]
    servers = _replayed_servers(context, failed, int(routes[0]))
    draft = core_cut(topology, cutting.place(failed[0]), cutting.words(failed), names, servers)
    all_routes = distinct(np.concatenate([cut.routes for cut in cuts]))
    others = f"; {counted(len(cuts) - 1, 'more failure cuts', 'more failures cut')} such routes" if cuts[1:] else ""
    yield replace(
        draft,
        label=draft.label + others,
        affected=context.of_pairs(all_routes),
        about=[frozenset({("element", failed[0])})] if len(failed) == 1 and cutting.pairs(failed).any() else (),
    )


def _cuts_at_home(context: CheckContext, tolerate: Tolerate) -> Iterator[_Cut]:
    """Yield the smallest cut of each topic, among the routes whose clients stay at their own brokers."""
    overlay, cutting = context.overlay, context.cutting
    asked = cutting.connected & ~cutting.protected
    if not asked.any():
        return
    all_pairs = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
    subject = phrase("whether-cut-beyond-uplink", failures=describe_tolerance(tolerate))
    for failed in smallest_cuts(context, tolerate, asked, cutting.beyond_uplinks, subject):
        yield _Cut(failed, all_pairs[cutting.beyond_uplinks(failed)])


def _cuts_after_failover(context: CheckContext) -> Iterator[_Cut]:
    """Yield the cuts of the routes whose clients have moved, smallest first."""
    if not context.topology.takeover:
        return
    overlay, cuts = context.overlay, []
    colours, home_sources, home_dests, _, _ = context.causes.after_failover.beyond_uplinks
    routes = overlay.keys.pair(home_sources, home_dests)
    # A route without a path in normal operation has its own finding.
    always_cut = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)[~context.cutting.connected]
    is_new = ~np.isin(routes, always_cut)
    for colour in distinct(colours[is_new]).tolist():
        failed = np.flatnonzero(np.concatenate((overlay.failed_link[colour], overlay.failed_broker[colour])))
        cuts.append(_Cut(tuple(failed.tolist()), routes[is_new & (colours == colour)]))
    yield from sorted(cuts, key=lambda cut: (len(cut.failed), cut.failed))


def _replayed_servers(context: CheckContext, failed: tuple[int, ...], route: int) -> tuple[int, int]:
    """Return the brokers that serve the ends of a cut route. Raise `ReplayError` if the plain rule disagrees."""
    topology, graph = context.topology, AdjacencyLists(context.overlay)
    links, brokers = context.cutting.elements.kills(failed)

    def reached(start: int, arcs: Sequence[Sequence[tuple[int, int]]]) -> set[int]:
        def neighbours(broker: int) -> list[int]:
            if broker != start and not topology.brokers[broker].transit:
                return []
            return [other for other, link in arcs[broker] if link not in links and other not in brokers]

        return {start, *reachable([start], neighbours)}

    publisher_home, subscriber_home = context.overlay.keys.split_pair(route)
    source = server_of(topology.takeover, publisher_home, "publishers", brokers.__contains__)
    dest = server_of(topology.takeover, subscriber_home, "subscribers", brokers.__contains__)
    assert source is not None
    assert dest is not None
    onward, core = reached(source, graph.out), core_of(topology)
    publisher = RouteEnd(publisher_home, source, not core.isdisjoint(onward))
    subscriber = RouteEnd(subscriber_home, dest, not core.isdisjoint(reached(dest, graph.into)))
    if dest in onward or judge_cut(topology, publisher, subscriber) != "MOM510":
        raise ReplayError(phrase("failure-not-replayed", failed=context.cutting.words(failed)))
    return source, dest


def find_empty_scenario(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each colour that leaves no route to check, and one if ``tolerate`` leaves none.

    A colour that ``tolerate`` covers is checked with the other tolerated failures, because MOM402 may require it.
    """
    topology = context.topology
    if not topology.colours_declared and topology.tolerate is None:
        return
    if not context.is_whole("brokers", "links", "topics", "groups", "failures.takeover", "failures.tolerate"):
        return
    exemptions = context.exemptions
    if not exemptions.routes:
        return
    tolerance = exemptions.tolerance
    if tolerance.stops_brokers and (exemptions.tolerated == tolerance.failures).all():
        yield empty_tolerance(topology)
    elif topology.unprotected and context.cutting.exempts_every_route():
        yield exempting_tolerance(topology)
    empty = exemptions.empty_colours
    # MOM301 reports the routes that have no path even in normal operation.
    if not empty or len(context.pairs_of(context.cut_without_failure)) == exemptions.routes:
        return
    for index in empty:
        colour = topology.colours[index]
        failed = set(colour.failed_brokers)
        stranded = [
            broker
            for broker in colour.failed_brokers
            if any(
                failed.issuperset(targets_of(topology.takeover, broker, role)) and exemptions.has_clients(broker, role)
                for role in ROLES
            )
        ]
        # MOM409 reports a broker that fails together with its takeover targets.
        if topology.takeover.keys().isdisjoint(stranded):
            yield empty_colour(colour, context.names(stranded))


def find_failure_not_tolerated(context: CheckContext) -> Iterator[Draft]:
    """Report disconnecting single failures, the smallest disconnecting combination, and static routes that fail."""
    if not context.cutting.input_complete:
        return
    tolerate = context.topology.tolerate
    if tolerate is not None:
        sections = ("failures.tolerate", "groups") if tolerate.groups else ("failures.tolerate",)
        if not context.is_whole(*sections):
            tolerate = None
    if tolerate is not None:
        yield from _single_failures(context, tolerate)
        yield from _combined_failures(context, tolerate)
    yield from static_route_failures(context, tolerate)


def _place(context: CheckContext) -> Place:
    return context.tolerate_place.entry


def _requiring_key(context: CheckContext, tolerate: Tolerate, failed: tuple[int, ...]) -> Place | None:
    elements = context.cutting.elements
    return tolerate.place_requiring([(elements.kind(element), elements.index(element)) for element in failed])


def describe_tolerance(promise: Tolerate) -> str:
    """Describe the fault-tolerance requirement, such as ``any 2 links and any broker at once``."""
    return describe_cases(promise.cases)


def _single_failures(context: CheckContext, tolerate: Tolerate) -> Iterator[Draft]:
    """Report each tolerated link, broker or group whose failure alone disconnects a required pair."""
    cutting = context.cutting
    within = frozenset(cutting.elements.within(tolerate))
    for cut in cutting.survey:
        if cut.element not in within:
            continue
        failed = (cut.element,)
        if cutting.elements.kind(cut.element) == "group":
            # Pairs that one tolerated member of the group disconnects have their own finding.
            pairs = cutting.beyond_members(cut.element, within)
            if not pairs.any():
                continue
            witness, affected = cutting.shown(failed, pairs)
        else:
            witness, affected = cutting.shown_alone(cut)
        yield _disconnection_finding(context, tolerate, failed, witness, affected)


def _combined_failures(context: CheckContext, tolerate: Tolerate) -> Iterator[Draft]:
    """Report the smallest combination of failures that disconnects further pairs, and count the other ones."""
    undecided = len(context.ask.undecided)
    combinations = disconnecting_combinations(context, tolerate)
    if not combinations:
        return
    cutting = context.cutting
    reported = _cut_by_single_failures(context, tolerate)
    cut = np.zeros_like(reported)
    for failed in combinations:
        cut |= cutting.pairs(failed) & ~reported
    witness, _ = cutting.shown(combinations[0], cutting.pairs(combinations[0]) & ~reported)
    _, affected = cutting.shown(combinations[0], cut)
    yield _disconnection_finding(
        context,
        tolerate,
        failed=combinations[0],
        witness=witness,
        affected=affected,
        more=len(combinations) - 1,
        is_smallest=len(context.ask.undecided) == undecided,
    )


def _cut_by_single_failures(context: CheckContext, tolerate: Tolerate) -> NDArray[np.bool_]:
    """Return a mask (bool[P]) of the pairs that a single tolerated failure disconnects."""
    cutting = context.cutting
    reported = np.zeros(len(context.overlay.pair_source), np.bool_)
    for element in cutting.elements.within(tolerate):
        if element in cutting.cutting:
            reported |= cutting.pairs((element,))
    return reported


def disconnecting_combinations(context: CheckContext, promise: Tolerate) -> list[tuple[int, ...]]:
    """Return the smallest failure combinations that disconnect topics which survive every single failure."""
    cutting = context.cutting
    if cutting.elements.largest(promise) < 2:
        return []
    subject = phrase("whether-tolerates", failures=describe_tolerance(promise))
    reported = _cut_by_single_failures(context, promise)
    return smallest_cuts(context, promise, cutting.protected & cutting.connected, cutting.pairs, subject, reported)


def smallest_cuts(
    context: CheckContext,
    promise: Tolerate,
    asked_pairs: NDArray[np.bool_],
    pairs_cut_by: Callable[[tuple[int, ...]], NDArray[np.bool_]],
    subject: str,
    reported: NDArray[np.bool_] | None = None,
) -> list[tuple[int, ...]]:
    """Return the smallest failures that cut some `asked_pairs`. Each affects topics that the earlier ones do not.

    `reported` marks the pairs that single failures cut, if those are known. Their topics need no search.
    """
    ask, cutting, overlay, topics = context.ask, context.cutting, context.overlay, context.topology.topics
    all_pairs = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
    cut = np.zeros(len(all_pairs), np.bool_)
    at_least, reported = (1, cut.copy()) if reported is None else (2, reported)
    remaining = asked_pairs & ~reported & pairs_of_unreported_topics(context, all_pairs, reported)
    if not remaining.any():
        return []
    from momlint.prove.routed.cases import CutQuery

    finder = ask.cut_finder(CutQuery(overlay, cutting.elements, promise, takeover={}), at_least)
    combinations: list[tuple[int, ...]] = []
    for failed in ask.first_cuts(finder, remaining):
        combinations.append(failed)
        new = pairs_cut_by(failed) & ~reported
        if not (new & remaining).any():
            raise ReplayError(phrase("failures-not-replayed", failed=cutting.words(failed)))
        cut |= new
        remaining &= ~cut & pairs_of_unreported_topics(context, all_pairs, reported | cut) & bool(topics)
    if (unproved := remaining & ~finder.is_proved).any() or not finder.is_finished:
        names = list(context.topics_of(all_pairs[unproved]))
        about = phrase("whether-named-topics-tolerate", topics=listed(names), failures=describe_tolerance(promise))
        ask.leave_unfinished(about if names else subject, names if topics else ALL_ENTRIES)
    if (proved := remaining & finder.is_proved).any():
        ends = overlay.pair_source[proved], overlay.pair_dest[proved]
        ask.confirm_cases(CutClaim(replace(context.topology, tolerate=promise), "nobody", *ends, finder.proof), subject)
    return combinations


def pairs_of_unreported_topics(
    context: CheckContext, every: NDArray[np.int64], reported: NDArray[np.bool_]
) -> NDArray[np.bool_]:
    """Mark the broker pairs of the topics that no finding mentions yet (bool[P], aligned with `every`).

    If the topology has no topics, all pairs are selected.
    """
    if not context.topology.topics:
        return np.ones(len(every), np.bool_)
    return context.needs.of_other_topics(every, every[reported])


def _disconnection_finding(
    context: CheckContext,
    tolerate: Tolerate,
    failed: tuple[int, ...],
    witness: Witness,
    affected: Affected,
    more: int = 0,
    *,
    is_smallest: bool = True,
) -> Draft:
    """Build the finding for failures that disconnect a pair. `more` counts the further combinations that do so.

    `is_smallest` is false if a smaller combination might disconnect an undecided topic.
    """
    cutting = context.cutting
    if len(failed) == 1:
        condition = phrase("if-fails", failed=cutting.words(failed))
        label = "required here"
    else:
        condition = phrase("if-fail-together", failed=cutting.words(failed))
        label = "no smaller set of failures violates this requirement" if is_smallest else "required here"
        if more:
            label += f"; {counted(more, 'more combination disconnects', 'more combinations disconnect')} other topics"
    return Draft(
        "MOM502",
        _place(context),
        phrase("promise-broken", how=condition, source=witness.source, destination=witness.destination),
        label=label,
        label_place=_requiring_key(context, tolerate, failed),
        help=with_uplink_advice("add a redundant path, or lower `tolerate`", cutting.isolated_ends(failed, witness)),
        data={"promised": describe_tolerance(tolerate), "elements": witness.cut},
        # A combined failure does not supersede findings about its individual elements.
        about=[frozenset({("element", failed[0])})] if len(failed) == 1 else (),
        witness=witness,
        affected=affected,
        related=cutting.declared(failed),
    )


class _Lost(NamedTuple):
    """Deliveries that a tolerated failure breaks although another path exists.

    `failure` indexes `asked`, and `pair` is ``source * n + dest``.
    """

    asked: list[tuple[int, ...]]
    failure: NDArray[np.int64]
    pair: NDArray[np.int64]


def static_route_failures(
    context: CheckContext, promise: Tolerate | None, *, beyond_promise: bool = True
) -> Iterator[Draft]:
    """Report static routes that keep using a failed link or broker although another path exists.

    All such routes share one finding. It is located at ``tolerate`` if that covers the failure, and otherwise at
    ``colours``. If `beyond_promise` is false, colours outside ``tolerate`` are ignored.
    """
    if not context.keeps or not len(context.overlay.pair_source):
        return
    keys = context.overlay.keys
    lost = None
    if promise is not None:
        if context.changes_kept_routes:
            lost = _lost_in_colours(context, promise)
        else:
            lost = _lost_under_tolerated_failures(context, promise)
    of_colours = context.static_route_failures if beyond_promise else context.static_route_failures[:0]
    colours = distinct(keys.colour_of(of_colours))
    pairs = context.causes.required_pairs(of_colours)
    named = int(np.count_nonzero(colours < context.named_colours))
    if lost is None or not lost.pair.size:
        if named:
            yield _in_colours(context, pairs, named)
        return
    assert promise is not None
    # Show the first failure and its first pair, after checking that the failure does break the pair's path.
    source, dest = keys.split_pair(lost.pair)
    first = int(np.lexsort((dest, source, lost.failure))[0])
    failed = lost.asked[int(lost.failure[first])]
    first_source, first_dest = int(source[first]), int(dest[first])
    path = walk(context.overlay, int(np.argmax(context.without_failure)), first_source, first_dest)
    _replay(context, failed, path.brokers)
    pairs = distinct(np.concatenate((lost.pair, pairs)))
    witness = Witness(
        source=context.name(first_source),
        destination=context.name(first_dest),
        walk=context.names(path.brokers),
        cut=tuple(context.cutting.name(element) for element in failed),
    )
    more = len(distinct(lost.failure)) - 1
    others = f"; also violated by {counted(more, 'more failure')}" if more else ""
    when = phrase("it-fails") if len(failed) == 1 else phrase("they-fail")
    yield Draft(
        "MOM502",
        _place(context),
        phrase("static-route-fails", failed=context.cutting.words(failed), when=when),
        label=f"required here{others}",
        label_place=_requiring_key(context, promise, failed),
        help=_STATIC_TABLES_HELP,
        data={"promised": describe_tolerance(promise), "failures": more + 1, **({"colours": named} if named else {})},
        witness=witness,
        affected=context.of_pairs(pairs),
        related=context.cutting.declared(failed),
        about=[frozenset([FIXED_ROUTES])],
    )


def _in_colours(context: CheckContext, pairs: NDArray[np.int64], colours: int) -> Draft:
    """Report static routes that fail in declared colours outside ``tolerate``."""
    keys = context.static_route_failures
    witness, path = context.witness(keys[context.overlay.keys.colour_of(keys) < context.named_colours])
    others = f"; the same in {counted(colours - 1, 'more failure scenario')}" if colours > 1 else ""
    place = context.topology.section_places["failures.colours"]
    return Draft(
        "MOM502",
        place,
        phrase(
            "static-tables-unchanged",
            colour=witness.colour,
            destination=witness.destination,
            broker=context.name(path.brokers[-1]),
        ),
        label=f"the routes do not adapt to this failure{others}",
        help=_STATIC_TABLES_HELP,
        data={"colours": colours},
        witness=witness,
        affected=context.of_pairs(pairs),
        related=context.colour_defined(witness),
        about=[frozenset([FIXED_ROUTES])],
    )


def path_breaking_failures(context: CheckContext, tolerate: Tolerate) -> list[tuple[int, ...]]:
    """Return the tolerated failures to check if the routes stay fixed.

    A combined failure breaks a path only if one element breaks it alone, or if it removes all parallel links of a hop.
    Checking those two cases is therefore enough.
    """
    elements = context.cutting.elements
    singles = [(element,) for element in elements.within(tolerate)]
    return [*singles, *_failures_of_whole_hops(context.overlay, elements, tolerate)]


def _lost_under_tolerated_failures(context: CheckContext, tolerate: Tolerate) -> _Lost:
    """Return the deliveries over static routes that tolerated failures break."""
    cutting, overlay = context.cutting, context.overlay
    nothing = np.empty(0, np.int64)
    asked = path_breaking_failures(context, tolerate)
    if not asked:
        return _Lost([], nothing, nothing)
    # Colour 0 is normal operation, and colour i + 1 is the failure ``asked[i]``.
    static = with_failures(overlay, cutting.elements, [(), *asked])
    colours = np.arange(static.colours, dtype=np.int32)
    subject = phrase("whether-static-routes-survive")
    verdict = context.ask(static, RoutingQuery("arrive", overlay.pair_source, overlay.pair_dest, colours), subject)
    if not isinstance(verdict, Refuted):
        return _Lost(asked, nothing, nothing)
    colour, cell = overlay.keys.colour_and_cell(verdict.failing)
    # Other rules report the pairs that already fail in normal operation.
    keep = (colour > 0) & ~among(cell, cell[colour == 0])
    colour, cell = colour[keep], cell[keep]
    starts = np.searchsorted(colour, np.arange(static.colours + 1))
    has_path = np.ones(colour.size, dtype=np.bool_)
    for index, failure in enumerate(asked):
        if len(failure) > 1 or failure[0] in cutting.cutting or tolerate.unprotected:
            # These pairs have no remaining path, so they are exempt or are reported as disconnected.
            cut = np.flatnonzero(cutting.lacking_path(failure) if tolerate.unprotected else cutting.pairs(failure))
            cut_cells = overlay.keys.cell(overlay.pair_dest[cut], overlay.pair_source[cut])
            part = slice(starts[index + 1], starts[index + 2])
            has_path[part] = ~np.isin(cell[part], cut_cells)
    dest, source = overlay.keys.split_cell(cell[has_path])
    return _Lost(asked, colour[has_path] - 1, overlay.keys.pair(source, dest))


def _lost_in_colours(context: CheckContext, tolerate: Tolerate) -> _Lost:
    """Return the deliveries that tolerated failures break, if static routes are withdrawn or edges change hubs.

    In this mode, every tolerated failure has a declared or implied colour (see `ImpliedFailures`).
    """
    overlay, elements = context.overlay, context.cutting.elements
    keys = overlay.keys
    colours = keys.colour_of(context.static_route_failures)
    asked: dict[int, tuple[int, ...]] = {}
    for colour in distinct(colours).tolist():
        links = np.flatnonzero(overlay.failed_link[colour]).tolist()
        brokers = np.flatnonzero(overlay.failed_broker[colour]).tolist()
        if colour >= context.named_colours or elements.promises(tolerate, links, brokers):
            asked[colour] = (*links, *(elements.links + broker for broker in brokers))
    order = sorted(asked, key=lambda colour: (len(asked[colour]), asked[colour]))
    number = np.full(overlay.colours, -1, np.int64)
    number[order] = np.arange(len(order))
    failure = number[colours]
    return _Lost(
        [asked[colour] for colour in order],
        failure[failure >= 0],
        keys.pair_of(context.static_route_failures)[failure >= 0],
    )


def _failures_of_whole_hops(overlay: Overlay, elements: Elements, tolerate: Tolerate) -> list[tuple[int, ...]]:
    """Return the minimal tolerated failure combinations that remove all parallel links of a hop."""
    between: defaultdict[tuple[int, int], set[int]] = defaultdict(set)
    for tail, head, link in zip(
        overlay.arc_tail.tolist(), overlay.arc_head.tolist(), overlay.arc_link.tolist(), strict=True
    ):
        between[tail, head].add(link)
    failures: set[tuple[int, ...]] = set()
    for links in {frozenset(links) for links in between.values() if len(links) > 1}:
        for case in tolerate.cases:
            failures.update(_covers(links, elements, case))
    return sorted(failures, key=lambda failure: (len(failure), failure))


def _covers(links: frozenset[int], elements: Elements, case: ToleratedCase) -> Iterator[tuple[int, ...]]:
    """Yield the minimal tolerated sets of two or more links and groups that take down all `links`."""
    budgets = [(elements.pool(limit), limit.most) for limit in (case.links, case.groups)]
    links_of = {element: elements.kills((element,))[0] & links for pool, _ in budgets for element in pool}

    def is_necessary(member: int, failure: tuple[int, ...]) -> bool:
        """Return whether some link stays up if all elements of `failure` except `member` fail."""
        return bool(links.difference(*(links_of[other] for other in failure if other != member)))

    def extend(failure: tuple[int, ...], left: frozenset[int]) -> Iterator[tuple[int, ...]]:
        if any(sum(member in pool for member in failure) > budget for pool, budget in budgets):
            return
        if left:
            # Some member must take down the lowest remaining link, so try each element that does.
            for element, taken in links_of.items():
                if min(left) in taken:
                    yield from extend((*failure, element), left - taken)
        elif len(failure) > 1 and all(is_necessary(member, failure) for member in failure):
            yield tuple(sorted(failure))

    yield from extend((), links)


def _replay(context: CheckContext, failed: tuple[int, ...], brokers: tuple[int, ...]) -> None:
    """Raise `ReplayError` unless the path through `brokers` depends on a failed link or broker."""
    overlay = context.overlay
    links, down = context.cutting.elements.kills(failed)
    for at, to in pairwise(brokers):
        over = overlay.arc_link[(overlay.arc_tail == at) & (overlay.arc_head == to)]
        if {at, to} & down or links.issuperset(over.tolist()):
            return
    raise ReplayError(f"the walk {arrow(context.names(brokers))} does not need {context.cutting.words(failed)}")


def find_scenario_cuts_off_broker(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each such colour, unless ``plan`` has added it.

    MOM502 reports a colour that ``tolerate`` covers, and MOM301 a route that has no path in normal operation.
    """
    if not context.topology.colours_declared or not context.is_whole("brokers", "links", "groups", "failures.tolerate"):
        return
    if not len(context.cut):
        return
    colour_of = context.overlay.keys.colour_of(context.cut)
    never_connected = context.pairs_of(context.cut_without_failure)
    planned = context.topology.planned.scenarios if context.topology.planned else frozenset()
    for colour in sorted(set(colour_of.tolist()).intersection(context.exemptions.colours.tolist())):
        pairs = without(context.pairs_of(context.cut[colour_of == colour]), never_connected)
        if len(pairs) and context.colour_name(colour) not in planned:
            yield cut_colour(context.topology.colours[colour], _routes(context, pairs))


def _routes(context: CheckContext, pairs: NDArray[np.int64]) -> list[CutRoutes]:
    """Return the routes that need some packed broker pairs."""
    topics: list[str | None] = [None] * len(pairs)
    if context.topology.topics:
        needed = among(context.needs.pair, pairs)
        topics = [context.topology.topics[index].name for index in context.needs.topic[needed].tolist()]
        pairs = context.needs.pair[needed]
    sources, dests = context.overlay.keys.split_pair(pairs)
    sources_of: dict[tuple[str | None, int], list[int]] = {}
    for topic, source, dest in zip(topics, sources.tolist(), dests.tolist(), strict=True):
        sources_of.setdefault((topic, dest), []).append(source)
    return [CutRoutes(topic, context.names(cut), context.name(dest)) for (topic, dest), cut in sources_of.items()]


def find_single_point_of_failure(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per single point of failure. A group counts only if it disconnects more than its members.

    ``context.cutting`` is the `FailureImpact`. Its `survey` lists the elements whose failure alone disconnects a
    required pair.
    """
    cutting = context.cutting
    if not cutting.input_complete:
        return
    for cut in cutting.survey:
        kind = cutting.elements.kind(cut.element)
        failed = (cut.element,)
        if kind == "group":
            pairs = cutting.beyond_members(cut.element, cutting.cutting)
            if not pairs.any():
                continue
            witness, affected = cutting.shown(failed, pairs)
        else:
            witness, affected = cutting.shown_alone(cut)
        yield Draft(
            "MOM501",
            cutting.place(cut.element),
            phrase(
                "single-point-of-failure",
                failed=cutting.words(failed),
                source=witness.source,
                destination=witness.destination,
            ),
            label="single point of failure",
            help=_HELP[kind],
            data={"kind": kind, "element": cutting.name(cut.element)},
            witness=witness,
            affected=affected,
            about=[frozenset({("element", cut.element)})],
        )
