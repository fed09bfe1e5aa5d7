"""MOM510: report a tolerated failure that cuts a route with an unprotected end, and does not cut that end off.

`momlint.analysers.unprotected` states the rule. The searches of MOM502 and MOM409 find the cuts.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.checks.find_failure_not_tolerated import describe_tolerance, smallest_cuts
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.arcs import with_arcs
from momlint.analysers.routed.overlay.cuts import AdjacencyLists
from momlint.analysers.routed.overlay.elements import connected_pairs
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.unprotected import UnprotectedEnds
from momlint.analysers.routed.questions.failures import Tolerated
from momlint.analysers.routed.requests import SmallestCutRequest
from momlint.analysers.unprotected import RouteEnd, core_cut, core_of, judge_cut
from momlint.base.errors import ReplayError
from momlint.base.phrasing import counted, phrase
from momlint.base.search import reachable
from momlint.findings import Draft
from momlint.model.topology.takeover import server_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.topology.resolved import Tolerate

#: From this many unprotected brokers, it pays to ask first whether any failure splits their hubs from the other ends.
MANY_UNPROTECTED = 30


class _Cut(NamedTuple):
    """Some failed elements, and the routes that they cut beyond the uplinks. A route is a packed pair of homes."""

    failed: tuple[int, ...]
    routes: NDArray[np.int64]


def find(context: CheckContext) -> Iterator[Draft]:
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
    if not asked.any() or (len(tolerate.unprotected) >= MANY_UNPROTECTED and _core_holds(context, tolerate, asked)):
        return
    all_pairs = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
    subject = phrase("whether-cut-beyond-uplink", failures=describe_tolerance(tolerate))
    for failed in smallest_cuts(context, tolerate, asked, cutting.beyond_uplinks, subjects=(subject, subject)):
        yield _Cut(failed, all_pairs[cutting.beyond_uplinks(failed)])


def _core_holds(context: CheckContext, tolerate: Tolerate, asked: NDArray[np.bool_]) -> bool:
    """Return whether the core alone always joins every hub to the other ends. No `asked` pair then has such a cut.

    A *hub* is a broker of the core that has a link with an unprotected one. An end that is not cut off reaches a hub.
    """
    overlay, tail, head = context.overlay, context.overlay.arc_tail, context.overlay.arc_head
    core, is_listed, _ = UnprotectedEnds.of(overlay, tolerate.unprotected)
    first_hubs, last_hubs = distinct(head[is_listed[tail] & core[head]]), distinct(tail[core[tail] & is_listed[head]])
    sources, dests = overlay.pair_source[asked], overlay.pair_dest[asked]
    products = [(first_hubs, distinct(dests[~is_listed[dests]])), (distinct(sources[~is_listed[sources]]), last_hubs)]
    if (is_listed[sources] & is_listed[dests]).any():
        products.append((first_hubs, last_hubs))
    pairs = distinct(np.concatenate([overlay.keys.pair(firsts[:, None], lasts).ravel() for firsts, lasts in products]))
    sources, dests = (ends.astype(np.int32) for ends in overlay.keys.split_pair(pairs))
    between_hubs = replace(
        with_arcs(overlay, ~is_listed[tail] & ~is_listed[head]),
        transit=core,
        pair_source=sources[sources != dests],
        pair_dest=dests[sources != dests],
    )
    if not connected_pairs(between_hubs).all():
        return False
    subject = phrase("whether-hubs-stay-joined", failures=describe_tolerance(tolerate))
    request = SmallestCutRequest(between_hubs, context.cutting.elements, tolerate, 1, subject)
    return isinstance(context.ask.smallest(request), Tolerated)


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
