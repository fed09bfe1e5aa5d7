"""MOM205: report the items of ``failures.unprotected`` that exempt no route."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.graph.cutsets import smallest
from momlint.analysers.routed.overlay.latency import failed_ends, placed_ends
from momlint.analysers.routed.overlay.unprotected import pairs_at, unprotected_cuts
from momlint.analysers.routed.questions.failures import Tolerated
from momlint.analysers.unprotected import idle_entry, separate_entries
from momlint.findings import Draft
from momlint.model.topology.resolved import Topology

#: The searches for all items together visit at most this many brokers and arcs.
_MAX_WORK = 3_000_000


def idle_entries(levels: Sequence[CheckContext], whole: CheckContext) -> Iterator[Draft]:
    """Yield a finding for each item that no service level needs. An item whose search is too large gets none."""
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
    used = _cut_off_after_failover(context)
    most_work = _MAX_WORK // len(tolerate.unprotected_entries)
    all_cuts = replace(tolerate, unprotected=frozenset())
    for place, brokers in separate_entries(topology).items():
        pairs = pairs_at(overlay, brokers)
        # MOM301 reports a route that has no path in normal operation.
        if not used.isdisjoint(brokers) or not cutting.connected[pairs].all():
            continue
        asked = replace(overlay, pair_source=overlay.pair_source[pairs], pair_dest=overlay.pair_dest[pairs])
        if isinstance(smallest(asked, cutting.elements, all_cuts, most_work=most_work), Tolerated):
            yield idle_entry(topology, place, brokers)


def _cut_off_after_failover(context: CheckContext) -> set[int]:
    """Return the home brokers and the serving brokers of the moved, unprotected routes that lose their path."""
    topology, overlay = context.topology, context.overlay
    brokers: set[int] = set()
    if not topology.takeover:
        return brokers
    sources, dests = context.failover_pairs
    colours, pairs = failed_ends(overlay, sources, dests)
    for colour in np.unique(colours).tolist():
        moved = pairs[colours == colour]
        cuts = unprotected_cuts(topology, overlay, colour, overlay.keys.pair(sources[moved], dests[moved]))
        cut = moved[cuts.exempt | cuts.beyond_uplinks]
        homes = sources[cut], dests[cut]
        servers = placed_ends(overlay, np.full(len(cut), colour), *homes, topology.takeover)
        brokers.update(np.concatenate((*homes, *servers)).tolist())
    return brokers
