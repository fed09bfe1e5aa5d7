"""MOM407: report transient loops that can occur while brokers switch colours."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.columns import DestinationBlock, LinkData
from momlint.analysers.routed.overlay.excerpt import SHOWN_LOOPS, LoopSummary
from momlint.analysers.routed.overlay.subnetworks import Subnetwork, few_relays, subnetworks
from momlint.analysers.routed.overlay.sweeps import loops_of, summary_of, sweep
from momlint.base.phrasing import arrow, counted, phrase
from momlint.findings import Draft, RelatedDraft, Witness


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding at ``colours``, with a cycle for the first affected colour and destination."""
    place = context.topology.section_places.get("failures.colours")
    if place is None or not context.has_normal_routes:
        return
    loops = transient_loops(context) if context.block_report is None else context.block_report.loops
    colours, total = loops.colour.tolist(), int(loops.count.sum())
    if not colours:
        return
    cycles, dests = [*map(context.names, loops.cycles)], context.names(loops.dest[:SHOWN_LOOPS].tolist())
    witness = Witness(colour=context.colour_name(colours[0]), destination=dests[0], walk=cycles[0])
    related = []
    for colour, dest, cycle, count in zip(colours, dests, cycles, loops.count.tolist(), strict=False):
        more = f", and {counted(count - 1, 'other destination')}" if count > 1 else ""
        related.append(
            RelatedDraft(
                context.topology.colours[colour].place,
                f"scenario `{context.colour_name(colour)}`: {arrow(cycle)}, for `{dest}`{more}",
            )
        )
    changing = f"{len(colours):,} of {counted(len(context.topology.colours), 'failure scenario')}"
    message = phrase("mixed-colour-loop", colour=witness.colour, destination=witness.destination)
    help_ = "run `momlint check --explain-transients` to search for an update order that avoids loops"
    if context.topology.protocol == "shortest-path" and context.assumed == "heal" and not context.rows_are_recovery:
        message = phrase("computed-routes-loop", colour=witness.colour, destination=witness.destination)
        help_ = "the loop ends once all brokers know of the failure, so the topology needs no change"
    yield Draft(
        "MOM407",
        place,
        message,
        label=f"loops are possible in {changing}, for {counted(total, 'destination')} in total",
        help=help_,
        data={
            "colour": str(witness.colour),
            "destination": str(witness.destination),
            "colours": len(colours),
            "destinations": total,
        },
        witness=witness,
        related=related,
    )


def transient_loops(context: CheckContext) -> LoopSummary:
    """Scan the tables for transient loops, and replay those that the finding shows."""
    overlay = context.declared_overlay
    if context.recovery is not None and context.is_hub_routed.any():
        overlay = context.recovery.written
    if overlay.routed is not None:
        if not overlay.heals and not overlay.delta_key.size:
            return LoopSummary.joined([])  # No broker changes a next hop.
        if (relays := few_relays(overlay)) is not None:
            return LoopSummary.joined([_loops_in(context, part) for part in subnetworks(overlay, relays)])
        if context.by_destination is not None:
            return context.by_destination.loops
        overlay = context.complete_overlay
    scanned = context.swept("loops", overlay, phrase("whether-mixed-colours-loop"))
    return summary_of(loops_of(overlay, scanned), context.name)


def _loops_in(context: CheckContext, part: Subnetwork) -> LoopSummary:
    block = DestinationBlock(part.dests.start, part.dests.stop)
    loops = loops_of(part.overlay, [sweep("loops", part.overlay, block, LinkData(part.overlay))])
    return summary_of(loops, context.name, part.brokers)
