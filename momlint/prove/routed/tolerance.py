"""Finds the failures within ``tolerate`` that disconnect a required route or break its static route.

Suppose that a publishes to c in the ring a – b – c – d – a, and that any two links may fail. No single failure
disconnects the route, so `disconnecting_combinations` returns a smallest one, such as a–b together with a–d. If the
brokers keep the route a → b → c after a failure, `broken_static_routes` returns a–b and b–c, although a path remains.

A failure is a tuple of element ids. ``context.cutting`` is the `FailureImpact`, which computes the pairs that a failure
disconnects. A bool[P] mask has one value for each required pair. An argument named ``promise`` is the ``tolerate``
requirement.

A pair is *protected* if ``failures.unprotected`` lists neither of its ends. A failure may cut an unprotected end off.
It cuts the pair *beyond the uplinks* (MOM510) if each unprotected end still reaches the core, but no path joins the
two.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, listed, phrase
from momlint.base.search import reachable
from momlint.model.routed.arcs import Elements, with_failures
from momlint.model.routed.arrays import among, distinct
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import CutClaim, Refuted, RoutingQuery
from momlint.model.topology.takeover import server_of
from momlint.model.topology.tolerated import Tolerate, ToleratedCase, describe_cases
from momlint.prove.conclusions import ALL_ENTRIES
from momlint.prove.exemptions import RouteEnd, core_of, judge_cut
from momlint.prove.routed.graph.cuts import AdjacencyLists

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.prove.routed.context import SearchContext
    from momlint.prove.routed.failure_impact import Undelivered


class CutBeyondUplinks(NamedTuple):
    """Some failed elements, and the routes that they cut beyond the uplinks. A route is a packed pair of homes."""

    failed: tuple[int, ...]
    routes: NDArray[np.int64]


class BrokenRoutes(NamedTuple):
    """Deliveries that a tolerated failure breaks although another path exists.

    `failure` indexes `asked`, and `pair` is ``source * n + dest``.
    """

    asked: list[tuple[int, ...]]
    failure: NDArray[np.int64]
    pair: NDArray[np.int64]


def disconnecting_combinations(context: SearchContext, promise: Tolerate) -> list[tuple[int, ...]]:
    """Return the smallest failure combinations that disconnect topics which survive every single failure."""
    cutting = context.cutting
    if cutting.elements.largest(promise) < 2:
        return []
    subject = phrase("whether-tolerates", failures=describe_tolerance(promise))
    reported = cut_by_single_failures(context, promise)
    return smallest_cuts(context, promise, cutting.protected & cutting.connected, cutting.pairs, subject, reported)


def smallest_cuts(
    context: SearchContext,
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
    # If the single failures are known, each remaining cut has at least two elements.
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
        # `first_cuts` reads this mask again for its next cut. A topology without topics gets only one cut.
        remaining &= ~cut & pairs_of_unreported_topics(context, all_pairs, reported | cut) & bool(topics)
    if (unproved := remaining & ~finder.is_proved).any() or not finder.is_finished:
        names = list(context.topics_of(all_pairs[unproved]))
        about = phrase("whether-named-topics-tolerate", topics=listed(names), failures=describe_tolerance(promise))
        ask.leave_unfinished(about if names else subject, names if topics else ALL_ENTRIES)
    if (proved := remaining & finder.is_proved).any():
        ends = overlay.pair_source[proved], overlay.pair_dest[proved]
        ask.confirm_cases(CutClaim(replace(context.topology, tolerate=promise), "nobody", *ends, finder.proof), subject)
    return combinations


def cut_by_single_failures(context: SearchContext, tolerate: Tolerate) -> NDArray[np.bool_]:
    """Return a mask (bool[P]) of the pairs that a single tolerated failure disconnects."""
    cutting = context.cutting
    reported = np.zeros(len(context.overlay.pair_source), np.bool_)
    for element in cutting.elements.within(tolerate):
        if element in cutting.cutting:
            reported |= cutting.pairs((element,))
    return reported


def pairs_of_unreported_topics(
    context: SearchContext, every: NDArray[np.int64], reported: NDArray[np.bool_]
) -> NDArray[np.bool_]:
    """Mark the broker pairs of the topics that no finding mentions yet (bool[P], aligned with `every`).

    If the topology has no topics, all pairs are selected.
    """
    if not context.topology.topics:
        return np.ones(len(every), np.bool_)
    return context.needs.of_other_topics(every, every[reported])


def describe_tolerance(promise: Tolerate) -> str:
    """Describe the fault-tolerance requirement, such as ``any 2 links and any broker at once``."""
    return describe_cases(promise.cases)


def broken_static_routes(context: SearchContext, tolerate: Tolerate) -> BrokenRoutes:
    """Return the deliveries that tolerated failures break because the brokers keep their routes."""
    if context.changes_kept_routes:
        return _lost_in_colours(context, tolerate)
    return _lost_under_tolerated_failures(context, tolerate)


def path_breaking_failures(context: SearchContext, tolerate: Tolerate) -> list[tuple[int, ...]]:
    """Return the tolerated failures to check if the routes stay fixed.

    A combined failure breaks a path only if one element breaks it alone, or if it removes all parallel links of a hop.
    Checking those two cases is therefore enough.
    """
    elements = context.cutting.elements
    singles = [(element,) for element in elements.within(tolerate)]
    return [*singles, *_failures_of_whole_hops(context.overlay, elements, tolerate)]


def _lost_under_tolerated_failures(context: SearchContext, tolerate: Tolerate) -> BrokenRoutes:
    """Return the deliveries over static routes that tolerated failures break."""
    cutting, overlay = context.cutting, context.overlay
    nothing = np.empty(0, np.int64)
    asked = path_breaking_failures(context, tolerate)
    if not asked:
        return BrokenRoutes([], nothing, nothing)
    # Colour 0 is normal operation, and colour i + 1 is the failure ``asked[i]``.
    static = with_failures(overlay, cutting.elements, [(), *asked])
    colours = np.arange(static.colours, dtype=np.int32)
    subject = phrase("whether-static-routes-survive")
    verdict = context.ask(static, RoutingQuery("arrive", overlay.pair_source, overlay.pair_dest, colours), subject)
    if not isinstance(verdict, Refuted):
        return BrokenRoutes(asked, nothing, nothing)
    colour, cell = overlay.keys.colour_and_cell(verdict.failing)
    # Other rules report the pairs that already fail in normal operation.
    keep = (colour > 0) & ~among(cell, cell[colour == 0])
    colour, cell = colour[keep], cell[keep]
    starts = np.searchsorted(colour, np.arange(static.colours + 1))
    has_path = np.ones(colour.size, dtype=np.bool_)
    for index, failure in enumerate(asked):
        # An element that is no single point of failure disconnects no protected pair, so it needs no search.
        if len(failure) > 1 or failure[0] in cutting.cutting or tolerate.unprotected:
            # These pairs have no remaining path, so they are exempt or are reported as disconnected.
            cut = np.flatnonzero(cutting.lacking_path(failure) if tolerate.unprotected else cutting.pairs(failure))
            cut_cells = overlay.keys.cell(overlay.pair_dest[cut], overlay.pair_source[cut])
            part = slice(starts[index + 1], starts[index + 2])
            has_path[part] = ~np.isin(cell[part], cut_cells)
    dest, source = overlay.keys.split_cell(cell[has_path])
    return BrokenRoutes(asked, colour[has_path] - 1, overlay.keys.pair(source, dest))


def _lost_in_colours(context: SearchContext, tolerate: Tolerate) -> BrokenRoutes:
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
        # An implied colour is always tolerated. A declared one counts only if ``tolerate`` covers it.
        if colour >= context.named_colours or elements.promises(tolerate, links, brokers):
            asked[colour] = (*links, *(elements.links + broker for broker in brokers))
    order = sorted(asked, key=lambda colour: (len(asked[colour]), asked[colour]))
    number = np.full(overlay.colours, -1, np.int64)
    number[order] = np.arange(len(order))
    failure = number[colours]
    return BrokenRoutes(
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


def replay_broken_route(context: SearchContext, failed: tuple[int, ...], brokers: tuple[int, ...]) -> None:
    """Raise `ReplayError` unless the path through `brokers` depends on a failed link or broker."""
    overlay = context.overlay
    links, down = context.cutting.elements.kills(failed)
    for at, to in pairwise(brokers):
        over = overlay.arc_link[(overlay.arc_tail == at) & (overlay.arc_head == to)]
        if {at, to} & down or links.issuperset(over.tolist()):
            return
    raise ReplayError(f"the walk {arrow(context.names(brokers))} does not need {context.cutting.words(failed)}")


def cuts_at_home(context: SearchContext, tolerate: Tolerate) -> Iterator[CutBeyondUplinks]:
    """Yield the smallest cut of each topic, among the routes whose clients stay at their own brokers."""
    overlay, cutting = context.overlay, context.cutting
    asked = cutting.connected & ~cutting.protected
    if not asked.any():
        return
    all_pairs = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
    subject = phrase("whether-cut-beyond-uplink", failures=describe_tolerance(tolerate))
    for failed in smallest_cuts(context, tolerate, asked, cutting.beyond_uplinks, subject):
        yield CutBeyondUplinks(failed, all_pairs[cutting.beyond_uplinks(failed)])


def cuts_after_failover(context: SearchContext, moved: Undelivered) -> Iterator[CutBeyondUplinks]:
    """Yield the cuts of the routes whose clients have moved, smallest first."""
    overlay, cuts = context.overlay, []
    colours, home_sources, home_dests, _, _ = moved.beyond_uplinks
    routes = overlay.keys.pair(home_sources, home_dests)
    # A route without a path in normal operation has its own finding.
    always_cut = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)[~context.cutting.connected]
    is_new = ~np.isin(routes, always_cut)
    for colour in distinct(colours[is_new]).tolist():
        failed = np.flatnonzero(np.concatenate((overlay.failed_link[colour], overlay.failed_broker[colour])))
        cuts.append(CutBeyondUplinks(tuple(failed.tolist()), routes[is_new & (colours == colour)]))
    yield from sorted(cuts, key=lambda cut: (len(cut.failed), cut.failed))


def replayed_servers(context: SearchContext, failed: tuple[int, ...], route: int) -> tuple[int, int]:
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
