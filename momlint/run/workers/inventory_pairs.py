"""Build the inventory rows for the broker pairs of a routed topology."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.timing import timed
from momlint.analysers.routed.overlay.arcs import NeighbourHops
from momlint.analysers.routed.overlay.build import build
from momlint.analysers.routed.overlay.following import cheapest_live_arcs, entries
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.tables import NEVER
from momlint.analysers.routed.query_runner import QueryRunner
from momlint.analysers.routed.uplinks.routes import UplinkRoutes
from momlint.analysers.routed.walk_ends import served_ends
from momlint.run.workers.inventory_rows import PairRow

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.latency import Timings
    from momlint.model.topology import Topology


def pair_rows(file: str, topology: Topology) -> list[PairRow]:
    """Return a row for each pair of brokers that must exchange messages."""
    overlay, rows = build(topology)
    context = CheckContext(topology, overlay, QueryRunner("graph"), rows)
    if not len(overlay.pair_source):
        return []
    timings = timed(context, overlay.keys.pair(overlay.pair_source, overlay.pair_dest))
    intact = int(np.argmax(context.without_failure)) if context.without_failure.any() else 0
    links = _links_on_the_way(overlay, intact)
    hops_taken, latency = _in_colour(timings, intact)
    worst, colour = _worst(timings)
    protected = _protected(context)
    unit = timings.delays.unit
    site = [broker.site for broker in topology.brokers]
    pairs = []
    for index, (source, dest) in enumerate(zip(overlay.pair_source.tolist(), overlay.pair_dest.tolist(), strict=True)):
        arrives = hops_taken[index] != NEVER
        slowest = worst[index]
        topics = context.needs.topics_of_pair(overlay.keys.pair(source, dest)).tolist() if topology.topics else []
        pairs.append(
            PairRow(
                file,
                estate=topology.name,
                source=context.name(source),
                destination=context.name(dest),
                source_site=site[source],
                destination_site=site[dest],
                topics=tuple(topology.topics[topic].name for topic in topics),
                arrives=bool(arrives),
                hops=int(hops_taken[index]) if arrives else None,
                latency_ms=float(int(latency[index]) * unit) if arrives else None,
                worst_latency_ms=float(slowest * unit) if slowest is not None else None,
                worst_colour=context.colour_name(colour[index]) if slowest is not None else None,
                links=tuple(topology.links[link].id for link in links[index]) if arrives else (),
                protected=bool(protected[index]),
            )
        )
    return _over_each_uplink(context, pairs, intact) if context.needs_each_uplink else pairs


def _over_each_uplink(context: CheckContext, rows: list[PairRow], intact: int) -> list[PairRow]:
    """Correct what the rows say about delivery, protection and the worst latency for ``uplinks: one``."""
    topology, overlay = context.topology, context.overlay
    uplinks = UplinkRoutes(topology, overlay)
    scenarios = [uplinks.scenario(colour) for colour in range(overlay.colours)]
    corrected = []
    for best, source, dest in zip(rows, overlay.pair_source.tolist(), overlay.pair_dest.tolist(), strict=True):
        row = replace(best, protected=best.protected and uplinks.survives_single_failures(source, dest))
        for colour, scenario in enumerate(scenarios):
            start, goal, _ = served_ends(topology, overlay, colour, source, dest)
            for route in uplinks.between(start, goal, scenario):
                if route.path.arrives and float(route.latency_ms) > (row.worst_latency_ms or 0):
                    row = replace(
                        row, worst_latency_ms=float(route.latency_ms), worst_colour=context.colour_name(colour)
                    )
                elif not route.path.arrives and colour == intact:
                    row = replace(row, arrives=False, hops=None, latency_ms=None, links=())
        corrected.append(row)
    return corrected


def _in_colour(timings: Timings, colour: int) -> tuple[NDArray[np.int32], NDArray[Any]]:
    """Return the hop counts and latencies (integer units) of all broker pairs in one colour."""
    hops, latency = timings.hops.copy(), timings.latency.copy()
    in_colour = np.flatnonzero(timings.colour == colour)
    hops[timings.pair[in_colour]] = timings.colour_hops[in_colour]
    latency[timings.pair[in_colour]] = timings.colour_latency[in_colour]
    return hops, latency


def _worst(timings: Timings) -> tuple[list[int | None], list[int]]:
    """Return each pair's highest latency (integer units, None if undelivered) and the first colour that has it."""
    worst: list[int | None] = [None] * len(timings.source)
    colours = [0] * len(timings.source)
    as_base = (timings.hops != NEVER) & (timings.first_as_base < timings.colours)
    for pair in np.flatnonzero(as_base).tolist():
        worst[pair], colours[pair] = int(timings.latency[pair]), int(timings.first_as_base[pair])
    arriving = np.flatnonzero(timings.colour_hops != NEVER)
    for pair, colour, latency in zip(
        timings.pair[arriving].tolist(),
        timings.colour[arriving].tolist(),
        timings.colour_latency[arriving].tolist(),
        strict=True,
    ):
        known = worst[pair]
        if known is None or latency > known or (latency == known and colour < colours[pair]):
            worst[pair], colours[pair] = latency, colour
    return worst, colours


def _links_on_the_way(overlay: Overlay, colour: int) -> list[list[int]]:
    """Return the links on each required pair's path in one colour, up to where the message stops."""
    links: list[list[int]] = [[] for _ in range(len(overlay.pair_source))]
    network = NeighbourHops.of(overlay)
    going, loc = np.arange(len(links)), overlay.pair_source.astype(np.int64)
    dest = overlay.pair_dest.astype(np.int64)
    for _ in range(overlay.n):
        colours = np.full(going.size, colour, np.int64)
        hop = entries(overlay, colours, dest[going], loc)
        arc = cheapest_live_arcs(overlay, network, colours, loc, hop)
        moves = (arc >= 0) & (loc != dest[going])
        going, loc, arc = going[moves], hop[moves].astype(np.int64), arc[moves]
        if not going.size:
            break
        for pair, link in zip(going.tolist(), overlay.arc_link[arc].tolist(), strict=True):
            links[pair].append(link)
    return links


def _protected(context: CheckContext) -> NDArray[np.bool_]:
    """Return for each pair whether it stays connected under every single failure."""
    cutting = context.cutting
    protected: NDArray[np.bool_] = cutting.connected.copy()
    for cut_ in cutting.survey:
        protected &= np.logical_not(cutting.pairs((cut_.element,)))
    return protected
