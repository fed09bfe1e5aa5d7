"""MOM502: report failures within `tolerate` that disconnect a required broker pair or break its static route.

A failure is a tuple of element ids. ``context.cutting`` is the `FailureImpact`, which computes the pairs that a failure
disconnects. A bool[P] mask has one value for each required pair. An argument named ``promise`` is the ``tolerate``
requirement.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.ledger import ALL_ENTRIES
from momlint.analysers.routed.cases.proofs import CutClaim
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import FIXED_ROUTES
from momlint.analysers.routed.overlay.elements import Elements, with_failures
from momlint.analysers.routed.overlay.following import walk
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.ragged import among, distinct
from momlint.analysers.routed.questions.question import Refuted, RoutingQuery
from momlint.analysers.unprotected import with_uplink_advice
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, counted, listed, phrase
from momlint.findings import Affected, Draft, Place, Witness
from momlint.model.topology.resolved import Tolerate
from momlint.model.topology.tolerated import ToleratedCase, describe_cases

if TYPE_CHECKING:
    from numpy.typing import NDArray


def find(context: CheckContext) -> Iterator[Draft]:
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
    from momlint.analysers.routed.cases.cuts import CutQuery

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


_STATIC_TABLES_HELP = (
    "another path exists, but static tables do not switch to it: run `momlint plan` to generate recovery "
    "tables, or use `protocol: shortest-path`"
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
