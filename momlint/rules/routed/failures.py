"""Reports the failures of links, brokers and shared-risk groups that break a required route.

    MOM501   an element is a single point of failure
    MOM502   a failure within ``tolerate`` disconnects a required pair, or breaks its static route
    MOM503   a failure scenario leaves no required route to check
    MOM506   a failure scenario leaves no path between a working publisher and a working subscriber
    MOM510   a tolerated failure cuts a route with an unprotected end, and does not cut that end off

`momlint.prove.routed.tolerance` searches for these failures. A failure, ``failed``, is a tuple of element ids.
``context.cutting`` says which required pairs it disconnects, as a mask with one value for each pair. ``promise`` is the
``tolerate`` that must hold. An *unprotected* end is a broker that ``failures.unprotected`` lists.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from momlint.base.phrasing import counted, phrase
from momlint.findings import Affected, Draft, Place, Witness
from momlint.model.routed.arrays import among, distinct, without
from momlint.model.topology.takeover import ROLES, targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.exemptions import CutRoutes
from momlint.prove.routed.next_hops.routing import walk
from momlint.prove.routed.tolerance import (
    broken_static_routes,
    cut_by_single_failures,
    cuts_after_failover,
    cuts_at_home,
    describe_tolerance,
    disconnecting_combinations,
    replay_broken_route,
    replayed_servers,
)
from momlint.rules.failures import (
    core_cut,
    cut_colour,
    empty_colour,
    empty_tolerance,
    exempting_tolerance,
    with_uplink_advice,
)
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
        # The failed brokers whose publishers or subscribers have no working failover target.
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


def find_scenario_cuts_off_broker(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each colour that disconnects two working clients, unless ``plan`` has added it.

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


def find_cut_beyond_uplink(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for all failures that cut a route with an unprotected end, and do not exempt it.

    The finding shows the first failure that cuts no protected route, if there is one.
    `momlint.prove.exemptions` states the rule. The searches of MOM502 and MOM409 find the cuts.
    """
    topology, cutting = context.topology, context.cutting
    tolerate = topology.tolerate
    if tolerate is None or not tolerate.unprotected or not cutting.input_complete:
        return
    if not context.is_whole("failures.tolerate", "groups"):
        return
    cuts = [*cuts_at_home(context, tolerate)]
    if topology.takeover:
        cuts += cuts_after_failover(context, context.causes.after_failover)
    if not cuts:
        return
    failed, routes = next((cut for cut in cuts if not cutting.pairs(cut.failed).any()), cuts[0])
    names = [cutting.name(element) for element in failed]
    servers = replayed_servers(context, failed, int(routes[0]))
    draft = core_cut(topology, cutting.place(failed[0]), cutting.words(failed), names, servers)
    all_routes = distinct(np.concatenate([cut.routes for cut in cuts]))
    others = f"; {counted(len(cuts) - 1, 'more failure cuts', 'more failures cut')} such routes" if cuts[1:] else ""
    yield replace(
        draft,
        label=draft.label + others,
        affected=context.of_pairs(all_routes),
        about=[frozenset({("element", failed[0])})] if len(failed) == 1 and cutting.pairs(failed).any() else (),
    )


def _place(context: CheckContext) -> Place:
    return context.tolerate_place.entry


def _requiring_key(context: CheckContext, tolerate: Tolerate, failed: tuple[int, ...]) -> Place | None:
    """Return the location of the key in ``tolerate`` that covers a failure."""
    elements = context.cutting.elements
    return tolerate.place_requiring([(elements.kind(element), elements.index(element)) for element in failed])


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
    # If the search adds an undecided query, it may have missed a smaller combination.
    undecided = len(context.ask.undecided)
    combinations = disconnecting_combinations(context, tolerate)
    if not combinations:
        return
    cutting = context.cutting
    reported = cut_by_single_failures(context, tolerate)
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
        related=context.elements_declared(failed),
    )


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
    lost = None if promise is None else broken_static_routes(context, promise)
    # `lost` holds the pairs that tolerated failures break, and `of_colours` the keys that the colours break.
    of_colours = context.static_route_failures if beyond_promise else context.static_route_failures[:0]
    colours = distinct(keys.colour_of(of_colours))
    pairs = context.causes.required_pairs(of_colours)
    # The declared colours come before those that momlint adds.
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
    replay_broken_route(context, failed, path.brokers)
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
        related=context.elements_declared(failed),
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
