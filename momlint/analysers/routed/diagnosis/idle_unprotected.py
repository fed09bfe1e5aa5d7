"""MOM205: report the items of ``failures.unprotected`` that exempt no route."""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import replace

import numpy as np

from momlint.analysers.routed.cases.cuts import CutFinder, CutQuery
from momlint.analysers.routed.cases.search import Ends
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.unprotected import pairs_at
from momlint.analysers.unprotected import idle_entry, separate_entries
from momlint.findings import Draft
from momlint.model.topology.resolved import Topology
from momlint.model.topology.takeover import ROLES


def idle_entries(levels: Sequence[CheckContext], whole: CheckContext) -> Iterator[Draft]:
    """Yield a finding for each item that no service level needs."""
    exempting = [level for level in levels if level.topology.unprotected]
    if not exempting:
        yield from _all_entries(whole.topology)
        return
    first, *others = exempting
    idle_elsewhere = [{draft.place for draft in _idle_in(level)} for level in others]
    for draft in _idle_in(first):
        if all(draft.place in places for places in idle_elsewhere):
            yield draft


def _all_entries(topology: Topology) -> Iterator[Draft]:
    """Yield a finding for every item, because no entry of ``topics`` must survive a failure."""
    if topology.tolerate is not None and not topology.incomplete:
        for place, brokers in separate_entries(topology).items():
            yield idle_entry(topology, place, brokers)


def _idle_in(context: CheckContext) -> Iterator[Draft]:
    topology, overlay, cutting = context.topology, context.overlay, context.cutting
    tolerate = topology.tolerate
    if tolerate is None or topology.incomplete or context.ask.undecided:
        return
    at_home = CutQuery(overlay, cutting.elements, replace(tolerate, unprotected=frozenset()), takeover={})
    with_failover = CutQuery(overlay, cutting.elements, tolerate, topology.takeover)
    for place, brokers in separate_entries(topology).items():
        pairs = pairs_at(overlay, brokers)
        # MOM301 reports a route that has no path in normal operation.
        if not cutting.connected[pairs].all() or CutFinder(at_home).has_cut(pairs):
            continue
        if not topology.takeover or not _is_cut_after_failover(context, with_failover, set(brokers)):
            yield idle_entry(topology, place, brokers)


def _is_cut_after_failover(context: CheckContext, query: CutQuery, brokers: Set[int]) -> bool:
    """Return whether a moved route with an unprotected end loses its path, and has one of some brokers at an end."""
    takeover, size = query.takeover, query.elements.largest(query.tolerate)
    homes = brokers | {home for home, entry in takeover.items() if not brokers.isdisjoint(entry.brokers)}
    sources, dests = context.failover_pairs
    is_named = np.isin(sources, [*homes]) | np.isin(dests, [*homes])
    for route in zip(sources[is_named].tolist(), dests[is_named].tolist(), strict=True):
        for role, home in zip(ROLES, route, strict=True):
            if home not in takeover:
                continue
            for cut in query.search.cuts(Ends.of(takeover, *route, role), size, {}):
                if cut.unprotected and not brokers.isdisjoint((*route, *cut.servers)):
                    return True
    return False
