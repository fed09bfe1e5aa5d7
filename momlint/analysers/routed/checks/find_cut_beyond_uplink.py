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
from momlint.analysers.routed.overlay.cuts import AdjacencyLists
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.unprotected import RouteEnd, core_cut, core_of, judge_cut
from momlint.base.errors import ReplayError
from momlint.base.phrasing import counted, phrase
from momlint.base.search import reachable
from momlint.findings import Draft
from momlint.model.topology.takeover import server_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.topology.resolved import Tolerate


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
