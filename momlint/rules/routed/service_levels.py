"""Builds the contexts in which the rules check a routed topology: one for all of it, and one for each service level.

A *service level* is the topics that share one ``tolerate``. Suppose that ``payments`` must survive one failed link, and
``logs`` none. Each then gets a context with only its own topics and failures. The *whole* context has the failures of
both, and checks only that no message loops in them.

A colour *binds* a level if the level's messages must arrive in it. A colour that ``plan`` has added binds only the
levels that tolerate its failure.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from momlint.model.routed.arcs import Elements
from momlint.model.routed.arrays import among
from momlint.model.routed.required_routes import Needs
from momlint.model.topology.service_levels import ServiceLevel, has_service_levels, required_levels, service_levels
from momlint.model.topology.uplinks import hub_routed
from momlint.prove.routed.next_hops.build import build
from momlint.rules.routed.context import CheckContext, ContextRole

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

    from momlint.findings import Draft
    from momlint.model.topology.resolved import Colour, Topic, Topology
    from momlint.model.topology.tolerated import Tolerate
    from momlint.prove.routed.confirm import QueryRunner
    from momlint.prove.routed.recovery.colours import FailedElements
    from momlint.rules.interface import Request
    from momlint.rules.protocols.flooding.rules import ConvergenceCheck

#: From this many levels, they share the queries about paths, single points of failure and the proof of delivery.
MANY_LEVELS = 4


def contexts_of(
    topology: Topology, ask: QueryRunner, request: Request, *, is_large: bool, settling: ConvergenceCheck | None = None
) -> tuple[CheckContext, list[tuple[ServiceLevel, CheckContext]]]:
    """Return the context of the whole topology, and that of each level with topics. Raises `InputTooLarge`.

    If the topology `is_large`, its overlays have only the next hops that something needs. Only the whole topology
    gets `settling`, the search of its recovery protocol.
    """
    # If there are service levels, the whole context only looks for loops in the failures of all of them.
    has_levels = has_service_levels(topology)
    role = ContextRole(request.selects, checks_only_loops=has_levels, settling=settling)
    whole = _context(topology, ask, role, is_large=is_large)
    if not has_levels:
        return whole, [(ServiceLevel(topology.tolerate, topology.topics, is_default=True), whole)]

    with_topics = [level for level in service_levels(topology) if level.topics]
    topologies = [level_topology(topology, level.topics, level.tolerate) for level in with_topics]
    # A level can use the answers of the whole context only if both have the same unprotected brokers.
    are_alike = [alone.unprotected == topology.unprotected for alone in topologies]
    shared = whole if sum(are_alike) >= MANY_LEVELS else None
    clients, levels = _clients_of(topology.topics), []
    for level, alone, is_alike in zip(with_topics, topologies, are_alike, strict=True):
        others = clients - _clients_of(level.topics)
        role = ContextRole(request.selects, other_clients=others, of_all_levels=shared if is_alike else None)
        if whole.rows_are_recovery:
            context: CheckContext = _TableContext(alone, whole, role)
        else:
            context = _context(alone, ask, role, is_large=is_large)
        levels.append((level, context))
    return whole, levels


def _clients_of(topics: Sequence[Topic]) -> set[int]:
    return {broker for topic in topics for broker in (*topic.publishers, *topic.subscribers)}


def further_loops(loops: Sequence[Draft], of_levels: Sequence[Draft]) -> list[Draft]:
    """Return the findings about loops whose faulty route has no equally severe finding in a level."""
    further = []
    for loop in loops:
        subjects = frozenset().union(*loop.about)
        as_severe = (draft for draft in of_levels if loop.warned or not draft.warned)
        if not any(draft.place == loop.place or not all(map(subjects.isdisjoint, draft.about)) for draft in as_severe):
            further.append(loop)
    return further


def level_topologies(topology: Topology) -> list[Topology]:
    """Return the `level_topology` of each level with topics, or the topology itself if it has only one ``tolerate``."""
    if not has_service_levels(topology):
        return [topology]
    return [level_topology(topology, level.topics, level.tolerate) for level in required_levels(topology)]


def level_topology(topology: Topology, topics: Sequence[Topic], tolerate: Tolerate | None) -> Topology:
    """Return a topology in which only some topics must be delivered, and only under one ``tolerate``."""
    planned = topology.planned.scenarios if topology.planned else frozenset()
    elements = Elements.of(topology)

    def binds(colour: Colour) -> bool:
        if colour.name not in planned or not colour.has_failures:
            return True
        return tolerate is not None and elements.promises(tolerate, colour.failed_links, colour.failed_brokers)

    colours = topology.colours
    if planned and has_service_levels(topology):
        colours = [replace(colour, is_binding=binds(colour)) for colour in colours]
    return replace(topology, topics=topics, tolerate=tolerate, colours=colours)


def _context(topology: Topology, ask: QueryRunner, role: ContextRole, *, is_large: bool) -> CheckContext:
    """Build an overlay that has the declared colours, and the tolerated failures that must be checked one by one."""
    needs = Needs.of(len(topology.brokers), topology.topics)
    only_loops = role.checks_only_loops
    implied: Sequence[FailedElements] = ()
    if topology.colours_declared or topology.tolerate is not None:
        from momlint.prove.routed.listed_failures import listed_failures

        # Computed paths have no loops.
        has_no_loops = only_loops and not (topology.table_rows or hub_routed(topology))
        implied = listed_failures(
            replace(topology, tolerate=None) if has_no_loops else topology, ask, only_loops=only_loops
        )
    routed = None
    if is_large:
        from momlint.prove.routed.recovery.colours import budget_destinations

        routed = budget_destinations(topology)
    overlay, entries = build(topology, needs, implied, routed=routed)
    return CheckContext(topology, overlay, ask, entries, needs, role)


class _TableContext(CheckContext):
    """A level of a topology with recovery tables. It selects its deliveries from those of the whole topology."""

    def __init__(self, topology: Topology, whole: CheckContext, role: ContextRole) -> None:
        needs = Needs.of(len(topology.brokers), topology.topics)
        source, dest = whole.overlay.keys.split_pair(needs.pairs)
        overlay = replace(whole.overlay, pair_source=source.astype(np.int32), pair_dest=dest.astype(np.int32))
        super().__init__(topology, overlay, whole.ask, whole.entries, needs, role)
        self._whole = whole

    @cached_property
    def not_arriving_in_overlay(self) -> NDArray[np.int64]:
        """Return the failed deliveries of this level's routes in the colours that bind it."""
        keys, lost = self.overlay.keys, self._whole.not_arriving_in_overlay
        is_own = among(keys.pair_of(lost), self.needs.pairs) & np.isin(keys.colour_of(lost), self.all_colours)
        own: NDArray[np.int64] = lost[is_own]
        return own
