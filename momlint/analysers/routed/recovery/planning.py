"""Compute the next hops for every failure that a topology must tolerate."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.super_tables import RecoveryTable
from momlint.analysers.routed.recovery.colours import MAX_COLOURS, PlannedColour, planned_colours
from momlint.analysers.routed.recovery.condensing import condense
from momlint.analysers.routed.recovery.defaults import table_with_defaults
from momlint.analysers.routed.recovery.sizes import Sizes, neighbour_counts, sizes
from momlint.model.topology.resolved import Colour, Link, Topology
from momlint.model.topology.uplinks import has_client_edges


@dataclass(frozen=True, slots=True)
class RecoveryPlan:
    """The planned colours and the shortest paths in each.

    `colours` has the same order as the overlay. `home` is the first colour without failures. `overlay` holds the arcs,
    the failed elements, the next hops without failures (``base``) and the changes per colour (``delta_key``,
    ``delta_next``).
    """

    colours: tuple[PlannedColour, ...]
    home: int
    overlay: Overlay

    def table(self) -> RecoveryTable:
        """Return the condensed recovery tables of all brokers."""
        overlay = self.overlay
        return condense(overlay.n, overlay.colours, overlay.base, overlay.delta_key, overlay.delta_next)

    def short_table(self) -> RecoveryTable:
        """Return `table` with default routes for the non-transit brokers (see `defaults`)."""
        return self.table() if self.overlay.transit is None else table_with_defaults(self.overlay)

    def sizes(self, table: RecoveryTable) -> Sizes:
        """Return the sizes of this plan's tables before and after condensing them into `table`."""
        overlay = self.overlay
        return sizes(table, overlay.n, neighbour_counts(overlay.n, overlay.arc_tail, overlay.arc_head))


def planned_links(topology: Topology) -> Sequence[Link]:
    """Return the links, in order. With ``uplinks: one``, those of the edges carry nothing, so they get no routes."""
    if not has_client_edges(topology):
        return topology.links
    is_hub = [broker.transit for broker in topology.brokers]
    return [
        link if is_hub[link.tail] and is_hub[link.head] else replace(link, head=link.tail) for link in topology.links
    ]


def plan(topology: Topology, most: int = MAX_COLOURS, *, named: bool = False) -> RecoveryPlan:
    """Plan the recovery tables of a topology: the shortest remaining paths in each of `planned_colours`.

    Ties go to the next hop that is listed first in ``brokers``. For each failure, only the affected part of a
    destination's shortest-path tree is recomputed. Recovery tables replace ``routing.tables`` and ``after_failure``.

    See `planned_colours` for `most`, `named` and the errors.
    """
    colours = tuple(planned_colours(topology, most, named=named))
    healing = replace(
        topology,
        topics=(),
        links=planned_links(topology),
        uplinks="best",
        after_failure="heal",
        protocol="shortest-path",
        table_rows=(),
        recovery_rows=None,
        recovery_file=None,
        colours_declared=True,
        colours=[
            Colour(
                colour.name,
                colour.place or topology.place,
                colour.failure.links,
                colour.failure.brokers,
            )
            for colour in colours
        ],
    )
    home = next(index for index, colour in enumerate(colours) if not any(colour.failure))
    return RecoveryPlan(colours, home, build_overlay(healing))
