"""Asks the engines which required messages do not arrive, and replays their counterexamples.

A *delivery* is a message from a source to a destination in one colour (failure scenario). It is packed into an int64
*key*, ``(colour * n + dest) * n + source``. The checks mainly read two sets of keys: `EngineResults.broken` (the
message does not arrive) and `EngineResults.cut` (no path exists). To *replay* a delivery is to follow its next hops
without an engine, which confirms the result and gives the path for the report.

In the ring a – b – c – d – a, a message goes from a through b to c. If the link a–b fails and the brokers keep their
routes, that delivery is in `not_arriving` and in `static_route_failures`. It is not in `cut`, because a path through d
remains. It is not in `broken`, which holds only normal operation while routes are kept.

An *edge* is a broker without transit, and its *hubs* are its transit neighbours. A *service level* is the topics that
have the same ``tolerate``, and has a context of its own. A *partial* overlay has next hops only towards the
destinations in `Overlay.routed`.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.findings import Affected, Witness
from momlint.findings.routes import PackedRoutes
from momlint.model.routed.arcs import Elements, failed_arcs, first_colours, unconnected, with_failures
from momlint.model.routed.arrays import among, distinct, segment_starts, without
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Overlay, marked
from momlint.model.routed.queries import Kind, Refuted, RoutingQuery
from momlint.model.routed.required_routes import Needs
from momlint.model.routed.tables import MessagePath
from momlint.model.topology.takeover import split_brokers
from momlint.model.topology.uplinks import hub_routed
from momlint.prove.routed.next_hops.build import pairs_towards
from momlint.prove.routed.next_hops.routing import reached_from, walk, with_routes
from momlint.prove.routed.places import SourceMap, TopicNames
from momlint.prove.routed.requests import Decide

if TYPE_CHECKING:
    from collections.abc import Sequence

    from momlint.model.routed.blocks import LinkData
    from momlint.model.routed.excerpt import Deliveries
    from momlint.model.topology.resolved import Topology
    from momlint.prove.routed.confirm import QueryRunner
    from momlint.prove.routed.table_scans import SweepKind, SweepResult


class EngineResults(SourceMap):
    """The engine results for one topology, computed lazily and cached."""

    #: Whether messages may be dropped or late here, because the contexts of the service levels check delivery.
    checks_only_loops = False
    #: For one of many service levels, the context that answers some queries for all of them at once.
    of_all_levels: EngineResults | None = None

    def __init__(self, topology: Topology, overlay: Overlay, ask: QueryRunner, needs: Needs | None = None) -> None:
        """Store the topology and its engines. Pass `needs` to reuse precomputed required broker pairs."""
        super().__init__(topology, overlay)
        self.ask = ask
        self._needs = needs
        #: The destinations that are checked.
        self.dests = range(overlay.n)

    @cached_property
    def declared_overlay(self) -> Overlay:
        """Return the routing model with only the declared colours, or with one colour if none is declared."""
        return first_colours(self.overlay, max(self.named_colours, 1))

    @cached_property
    def complete_overlay(self) -> Overlay:
        """Return `declared_overlay` with all next hops. Raises `InputTooLarge` if they cannot fit."""
        return with_routes(self.declared_overlay)

    @cached_property
    def declared_colours(self) -> NDArray[np.int32]:
        """Return the valid colours that the topology declares, excluding those added for `tolerate` (int32)."""
        return self.all_colours[self.all_colours < max(self.named_colours, 1)]

    # -- required pairs ----------------------------------------------------------------------------------------------

    @cached_property
    def needs(self) -> Needs:
        """Return the broker pairs that each topic requires. Without topics it is empty, and all pairs are checked."""
        return self._needs or Needs.of(self.overlay.n, self.topology.topics)

    @cached_property
    def failover_needs(self) -> Needs:
        """Return `needs` together with the same-broker pairs that a split failover may separate."""
        split = split_brokers(self.topology.takeover)
        return Needs.of(self.overlay.n, self.topology.topics, split) if split else self.needs

    @property
    def failover_pairs(self) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
        """Return the sources and destinations of `failover_needs`, or of all pairs if there are no topics."""
        keys = self.overlay.keys
        source, dest = keys.split_pair(self.failover_needs.pairs if self.topology.topics else np.arange(keys.cells))
        is_needed = (source != dest) | np.isin(source, split_brokers(self.topology.takeover))
        return source[is_needed].astype(np.int32), dest[is_needed].astype(np.int32)

    @cached_property
    def all_colours(self) -> NDArray[np.int32]:
        """Return the colours that bind the routes, and whose failed links and brokers are fully known (int32)."""
        known = np.ones(self.overlay.colours, np.bool_)
        if self.topology.colours_declared:
            known[: self.named_colours] = [colour.is_checked for colour in self.topology.colours]
        return np.flatnonzero(known).astype(np.int32)

    @property
    def has_known_colours(self) -> bool:
        """Return whether the failures of each colour are fully known."""
        return not any(colour.incomplete for colour in self.topology.colours)

    @property
    def has_binding_colours(self) -> bool:
        """Return whether each colour binds the routes."""
        return all(colour.is_binding for colour in self.topology.colours)

    @cached_property
    def without_failure(self) -> NDArray[np.bool_]:
        """Return a mask (bool[C]) of the colours in which nothing has failed."""
        overlay = self.overlay
        nothing_failed = np.logical_not(overlay.failed_link.any(axis=1) | overlay.failed_broker.any(axis=1))
        known = np.zeros(overlay.colours, np.bool_)
        known[self.all_colours] = True
        return nothing_failed & known

    def pairs_of(self, keys: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the distinct broker pairs of the given deliveries, packed as ``source * n + dest``."""
        return distinct(self.overlay.keys.pair_of(keys))

    def affected(self, keys: NDArray[np.int64]) -> Affected:
        """Return the topics and the number of broker pairs that the failed deliveries affect."""
        return self.of_pairs(self.pairs_of(keys))

    def of_pairs(self, pairs: NDArray[np.int64]) -> Affected:
        """Like `affected`, for distinct broker pairs (``source * n + dest``)."""
        return Affected(self.topics_of(pairs), len(pairs), [self._packed(pairs)])

    def of_topic(self, topic: int, pairs: NDArray[np.int64]) -> Affected:
        """Like `of_pairs`, for a fault that concerns only one topic."""
        return Affected((self.topology.topics[topic].name,), len(pairs), [self._packed(pairs)])

    def _packed(self, pairs: NDArray[np.int64]) -> PackedRoutes:
        return PackedRoutes(np.asarray(pairs, np.int64).tobytes(), self._broker_names)

    @cached_property
    def _broker_names(self) -> tuple[str, ...]:
        return self.names(range(len(self.topology.brokers)))

    def topics_of(self, pairs: NDArray[np.int64]) -> TopicNames:
        """Return the names of the topics that need any of `pairs` (``source * n + dest``), in the order of the file."""
        return TopicNames(self.topology.topics, self.failover_needs.topics_of(pairs))

    @cached_property
    def _network(self) -> LinkData:
        from momlint.model.routed.blocks import LinkData

        return LinkData(self.overlay)

    def swept(self, kind: SweepKind, overlay: Overlay, subject: str) -> Sequence[SweepResult]:
        """Scan the routing tables for faults, and return one result per block of destinations.

        `subject` describes the scan in the report if it stays undecided.
        """
        from momlint.model.routed.blocks import DestinationBlock, LinkData, blocks
        from momlint.prove.routed.table_scans import sweep

        network = self._network if overlay is self.overlay else LinkData(overlay)
        if self.file_rows is not None and self.file_rows.held is not None:
            suspects = np.flatnonzero(self.file_rows.held) if self.block_report is None else self.block_report.faulty
            # Only some destinations are loaded or faulty, so narrow each block to those that it contains.
            results = []
            for first, last in blocks(overlay):
                dests = suspects[(suspects >= first) & (suspects < last)].tolist()
                if dests:
                    results.append(sweep(kind, overlay, DestinationBlock(dests[0], dests[-1] + 1), network))
            return results
        if self.ask.spread is not None:
            parts = self.ask.spread.sweep(kind, self.ask.timeout, overlay)
            if parts is not None:
                self.ask.record_unanswered(subject, (part.undecided for part in parts if part.undecided is not None))
                return parts
        results = []
        for block in blocks(overlay):
            announce_step("scanning the routes to broker", block.first, overlay.n)
            results.append(sweep(kind, overlay, block, network))
        return results

    # -- queries -----------------------------------------------------------------------------------------------------

    def _required(self, kind: Kind) -> RoutingQuery:
        return RoutingQuery(kind, self.overlay.pair_source, self.overlay.pair_dest, self.all_colours)

    def refuted(self, question: RoutingQuery, subject: str, known: Deliveries | None = None) -> NDArray[np.int64]:
        """Return the deliveries that fail the query; empty if it is proved or undecided.

        Each delivery is encoded as ``(colour * n + dest) * n + source``. `known` is the answer that workers found.
        """
        if not len(question.sources) or not len(question.colours):
            return np.empty(0, dtype=np.int64)
        if known is not None:
            self.ask.adopt(Decide(self.overlay, question, subject), known)
            return known.failing
        verdict = self.ask(self.overlay, question, subject)
        return verdict.failing if isinstance(verdict, Refuted) else np.empty(0, dtype=np.int64)

    @property
    def keeps(self) -> bool:
        """Return whether next hops stay unchanged after a failure."""
        return not self.rows_are_recovery and self.topology.recovery_file is None and not self.topology.heals

    @property
    def assumed(self) -> Literal["heal", "keep"] | None:
        """Return the assumed ``after_failure`` mode, or None with recovery tables or without failures to check."""
        tolerate = self.topology.tolerate
        has_tolerance = tolerate is not None and bool(tolerate.links or tolerate.brokers or tolerate.groups)
        if not has_tolerance and self.without_failure[self.all_colours].all():
            return None
        if self.rows_are_recovery or self.topology.recovery_file is not None:
            return None
        return "heal" if self.topology.heals else "keep"

    @cached_property
    def changes_kept_routes(self) -> bool:
        """Return whether a failure can change a next hop although the brokers keep their routes."""
        from momlint.prove.routed.recovery.colours import changes_kept_routes

        return changes_kept_routes(self.topology)

    @cached_property
    def is_hub_routed(self) -> NDArray[np.bool_]:
        """Mark the destinations of `hub_routed` (bool[N])."""
        is_routed = np.zeros(self.overlay.n, np.bool_)
        is_routed[list(hub_routed(self.topology))] = True
        return is_routed

    def follows_hubs(self, sources: NDArray[np.integer], dests: NDArray[np.integer]) -> NDArray[np.bool_]:
        """Mark the pairs that have an edge, and whose messages follow configured routes between the hubs."""
        transit = self.overlay.transit
        follows: NDArray[np.bool_] = self.is_hub_routed[dests]
        return follows if transit is None else follows & ~(transit[sources] & transit[dests])

    def chooses_hubs(self, sources: NDArray[np.integer], dests: NDArray[np.integer]) -> NDArray[np.bool_]:
        """Mark the pairs whose messages follow configured routes between one of several pairs of uplinks."""
        if not self.is_hub_routed.any():
            return np.zeros(len(dests), np.bool_)
        from momlint.prove.routed.next_hops.build import uplink_counts

        outward, inward = uplink_counts(self.overlay)
        chooses: NDArray[np.bool_] = self.is_hub_routed[dests] & (outward[sources] * inward[dests] > 1)
        return chooses

    @cached_property
    def has_several_hubs(self) -> NDArray[np.bool_]:
        """Mark the edges whose messages follow the configured routes for any of several uplinks (bool[N])."""
        if not self.is_hub_routed.any():
            return self.is_hub_routed
        from momlint.prove.routed.next_hops.build import uplink_counts

        return self.is_hub_routed & (uplink_counts(self.overlay)[1] > 1)

    def without_uplink_losses(self, keys: NDArray[np.int64]) -> NDArray[np.int64]:
        """Drop the failed deliveries that have a path and a choice of hubs. MOM308 follows those over each uplink."""
        if not self.is_hub_routed.any():
            return keys
        colours, dests, sources = self.overlay.keys.split(keys)
        is_dropped = self.chooses_hubs(sources, dests)
        for colour in distinct(colours[is_dropped]).tolist():
            chosen = np.flatnonzero(is_dropped & (colours == colour))
            ((_, is_cut),) = unconnected(self.overlay, np.array([colour]), sources[chosen], dests[chosen])
            is_dropped[chosen[is_cut]] = False
        return keys[~is_dropped]

    @cached_property
    def not_arriving(self) -> NDArray[np.int64]:
        """Return the required deliveries that fail, encoded as in `refuted`. See `without_uplink_losses`."""
        return self.without_uplink_losses(self.not_arriving_in_overlay)

    @cached_property
    def not_arriving_in_overlay(self) -> NDArray[np.int64]:
        """Return `not_arriving`, with the deliveries that depend on a choice of hubs."""
        known = None if self.block_report is None else self.block_report.required
        overlay, query, subject = self.overlay, self._required("arrive"), phrase("whether-routes-deliver")
        if overlay.routed is None or not overlay.heals:
            return self.refuted(query, subject, known)
        # A message to an unrouted destination arrives whenever it has a path, so `cut` already has its answer.
        is_routed = overlay.routed[query.dests]
        lost = self.refuted(replace(query, sources=query.sources[is_routed], dests=query.dests[is_routed]), subject)
        return np.sort(np.concatenate((lost, self.cut[~overlay.routed[overlay.keys.dest_of(self.cut)]])))

    @cached_property
    def unused_pairs(self) -> RoutingQuery:
        """Return the delivery query for the pairs that no topic needs. It may omit pairs that no route can break."""
        overlay = self.overlay
        colours = np.flatnonzero(self.without_failure).astype(np.int32) if self.keeps else self.all_colours
        if overlay.routed is None:
            source, dest = pairs_towards(overlay.n, self.dests)
        else:
            source, dest = self._pairs_at_risk(colours)
        unused = ~among(overlay.keys.pair(source, dest), overlay.keys.pair(overlay.pair_source, overlay.pair_dest))
        if overlay.transit is not None and self.is_hub_routed.any():
            # These messages share the fate of those between their hubs.
            unused &= ~self.chooses_hubs(source, dest) & (overlay.transit[source] | ~self.is_hub_routed[dest])
        return RoutingQuery("arrive", source[unused], dest[unused], colours)

    def _pairs_at_risk(self, colours: NDArray[np.int32]) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
        """Return the sources and destinations whose messages a static route may lose, in a partial overlay.

        A message keeps a path until it meets a static route. From there, it shares the fate of that broker's own
        message. Other sources therefore matter only if a transit broker loses its own message although it has a path.
        """
        overlay, dests = self.overlay, self.overlay.destinations
        is_at_risk = overlay.base_row[dests] != NO_ROW
        row, source = marked(is_at_risk if overlay.transit is None else is_at_risk & overlay.transit)
        query = RoutingQuery("arrive", source.astype(np.int32), dests[row].astype(np.int32), colours)
        subject = phrase("whether-unused-routes-arrive")
        if (lost := self.refuted(query, subject)).size:
            lost = without(lost, self.refuted(replace(query, kind="connected"), subject))
        # The array is indexed [position in `dests`, source]. A loss puts every source of its destination at risk.
        is_at_risk[np.searchsorted(dests, distinct(overlay.keys.dest_of(lost)))] = True
        is_at_risk[np.arange(dests.size), dests] = False
        source, row = np.nonzero(is_at_risk.T)
        return source.astype(np.int32), dests[row].astype(np.int32)

    @cached_property
    def unused_not_arriving(self) -> NDArray[np.int64]:
        """Return the deliveries that fail and that no topic needs, encoded as in `refuted`."""
        known = None if self.block_report is None else self.block_report.unused
        return self.refuted(self.unused_pairs, phrase("whether-unused-routes-arrive"), known)

    @cached_property
    def broken(self) -> NDArray[np.int64]:
        """Return the failed required deliveries, excluding those in `static_route_failures`.

        Each delivery is encoded as ``(colour * n + dest) * n + source``.
        """
        if not self.keeps:
            return self.not_arriving
        return self.not_arriving[self.without_failure[self.overlay.keys.colour_of(self.not_arriving)]]

    @cached_property
    def static_route_failures(self) -> NDArray[np.int64]:
        """Return the deliveries that fail only because static routes do not avoid a failure.

        Each delivery is encoded as ``(colour * n + dest) * n + source``.
        """
        keys = self.overlay.keys
        if not self.keeps or not self.without_failure.any():
            return np.empty(0, np.int64)
        rest = self.not_arriving[~self.without_failure[keys.colour_of(self.not_arriving)]]
        if not len(rest):
            return rest
        broken_anyway = among(keys.cell_of(rest), distinct(keys.cell_of(self.broken)))
        failures: NDArray[np.int64] = without(rest[~broken_anyway], self.cut)
        return failures

    @cached_property
    def cut(self) -> NDArray[np.int64]:
        """Return the required deliveries that have no path over live links.

        Each delivery is encoded as ``(colour * n + dest) * n + source``.
        """
        whole = self.of_all_levels
        if whole is not None and self._has_colours_of(whole):
            return whole.cut_in_any_level[among(self.overlay.keys.pair_of(whole.cut_in_any_level), self.needs.pairs)]
        return self.refuted(self._required("connected"), phrase("whether-paths-exist"))

    @cached_property
    def cut_in_any_level(self) -> NDArray[np.int64]:
        """Like `cut`, for the service levels to select from. Only their own parts count in `refuted_pairs`."""
        return self.refuted(self._required("connected"), phrase("whether-paths-exist"))

    def _has_colours_of(self, other: EngineResults) -> bool:
        """Return whether the same colours bind two contexts, and have the same failures."""
        return (
            np.array_equal(self.all_colours, other.all_colours)
            and np.array_equal(self.overlay.failed_link, other.overlay.failed_link)
            and np.array_equal(self.overlay.failed_broker, other.overlay.failed_broker)
        )

    @cached_property
    def cut_without_failure(self) -> NDArray[np.int64]:
        """Return the required deliveries that have no path even in normal operation.

        Each delivery is encoded as ``(colour * n + dest) * n + source``.
        """
        overlay = self.overlay
        if self.without_failure.any() or not len(overlay.pair_source) or not len(self.all_colours):
            return self.cut[self.without_failure[overlay.keys.colour_of(self.cut)]]
        question = RoutingQuery("connected", overlay.pair_source, overlay.pair_dest, np.zeros(1, np.int32))
        verdict = self.ask(self._without_failures, question, phrase("whether-paths-exist-normally"))
        if not isinstance(verdict, Refuted):
            return np.empty(0, dtype=np.int64)
        # The query has only colour 0, so its failing keys are cells: ``dest * n + source``.
        disconnected = self.cut[among(overlay.keys.cell_of(self.cut), verdict.failing)]
        # A pair with a failed endpoint in every colour was never queried. Report it in the first colour.
        unasked = without(verdict.failing, overlay.keys.cell_of(disconnected))
        return distinct(np.concatenate([disconnected, overlay.keys.in_colour(int(self.all_colours[0]), unasked)]))

    @cached_property
    def _without_failures(self) -> Overlay:
        """Return the routing model with one colour, in which nothing has failed."""
        return with_failures(self.overlay, Elements(self.overlay.links, self.overlay.n), [()])

    def decide_delivery(self) -> NDArray[np.int64]:
        """Run the delivery query, unless it has run already, and return `broken`."""
        return self.broken

    @property
    def asked_arrival(self) -> bool:
        """Return whether any rule has run the delivery query."""
        return "broken" in self.__dict__

    @property
    def refuted_pairs(self) -> int:
        """Count the (pair, colour) combinations known to fail, without running further queries."""
        # A cached property appears in ``__dict__`` once it has been computed.
        known = [self.__dict__[name] for name in ("broken", "cut") if name in self.__dict__]
        if not known:
            return 0
        keys = distinct(np.concatenate(known))
        cut = self.__dict__.get("cut", np.empty(0, np.int64))
        # Do not count pairs that are disconnected only by a failure, because no table could deliver to them.
        unexcused = self.__dict__.get(
            "cut_without_failure", cut[self.without_failure[cut // max(self.overlay.n**2, 1)]]
        )
        return int(np.count_nonzero(~among(keys, cut) | among(keys, unexcused)))

    # -- witnesses ----------------------------------------------------------------------------------------------

    def _walk(self, key: int) -> tuple[Witness, MessagePath]:
        colour, dest, source = self.overlay.keys.split(key)
        path = walk(self.overlay, colour, source, dest)
        names = self.names(path.brokers)
        cut = self.failed_names(colour)
        return Witness(self.colour_name(colour), self.name(source), self.name(dest), names, cut=cut), path

    def walk_of(self, keys: NDArray[np.int64]) -> tuple[Witness, MessagePath]:
        """Return an example and its path for the first failed delivery, by colour, source and destination."""
        colour, dest, source = self.overlay.keys.split(keys)
        return self._walk(int(keys[np.lexsort((dest, source, colour))[0]]))

    def witness(self, keys: NDArray[np.int64]) -> tuple[Witness, MessagePath]:
        """Replay the first failed delivery, and return it as an example with its path.

        Raises `ReplayError` if the message arrives, which means that an engine is wrong.
        """
        witness, path = self.walk_of(keys)
        if path.end == "arrived":
            colour = f" in scenario {witness.colour}" if witness.colour is not None else ""
            raise ReplayError(
                phrase("loss-not-replayed", source=witness.source, dest=witness.destination, colour=colour)
            )
        return witness, path

    def confirm_cut(self, key: int) -> None:
        """Verify that two brokers are disconnected in normal operation. Raise `ReplayError` if a path exists."""
        colour, dest, source = self.overlay.keys.split(key)
        overlay = self.overlay
        if not self.without_failure.any():
            overlay, colour = self._without_failures, 0
        if dest in reached_from(overlay, colour, source):
            raise ReplayError(phrase("disconnection-not-replayed", source=self.name(source), dest=self.name(dest)))


class NormalRoutes(NamedTuple):
    """The routes to the sorted `dests` in the `colour` without failures, as int32[D, N].

    `live_hop` is the next hop if it is usable, and `shortest` is the next hop on a shortest path. Both may be `NO_HOP`.
    """

    colour: int
    dests: NDArray[np.int64]
    live_hop: NDArray[np.int32]
    shortest: NDArray[np.int32]


def repeating(overlay: Overlay, failing: NDArray[np.int64], normal: NormalRoutes) -> NDArray[np.bool_]:
    """Mark the failed deliveries whose colour repeats normal operation. `failing` holds their sorted keys.

    A wrong route usually applies in nearly every colour, and most failures are far from it. A colour *repeats* normal
    operation for a destination if the same sources fail, their messages meet the same entries and live hops, and the
    shortest paths from the brokers that they visit are intact.
    """
    colour, dest, source = overlay.keys.split(failing)
    # The extra row stands for the destinations to which nothing fails in normal operation.
    row_of = np.full(overlay.n, normal.dests.size)
    row_of[normal.dests] = np.arange(normal.dests.size)
    row = row_of[dest]
    fails_normally = np.zeros((normal.dests.size + 1, overlay.n), np.bool_)
    is_normal = colour == normal.colour
    fails_normally[row[is_normal], source[is_normal]] = True

    # Each run of keys has one colour and one destination. Its sources are the same as in normal operation if each of
    # them fails normally, and their numbers agree.
    starts = segment_starts(overlay.keys.column_of(failing))
    counts = np.diff(starts, append=failing.size)
    has_same_sources = np.logical_and.reduceat(fails_normally[row, source], starts)
    has_same_sources &= counts == fails_normally.sum(axis=1)[row[starts]]
    touches = _touching(overlay, normal, fails_normally, row_of)
    repeats: NDArray[np.bool_] = np.repeat(has_same_sources & ~touches[colour[starts], row[starts]], counts)
    repeats[is_normal] = False
    return repeats


def _touching(
    overlay: Overlay, normal: NormalRoutes, fails_normally: NDArray[np.bool_], row_of: NDArray[np.int64]
) -> NDArray[np.bool_]:
    """Mark (bool[C, D + 1]) the colours that change an entry, a hop or a distance that the failing messages meet."""
    visited = _followed(fails_normally, normal.live_hop)
    on_shortest = _followed(visited, normal.shortest)
    touches = np.zeros((overlay.colours, len(visited)), np.bool_)
    colour, dest, loc = overlay.keys.split(overlay.delta_key)
    is_met = visited[row_of[dest], loc]
    touches[colour[is_met], row_of[dest[is_met]]] = True
    # If normal operation itself differs from the base there, so does every colour without that difference.
    touches |= touches[normal.colour].copy()
    colour, arc = failed_arcs(
        overlay.arc_link, overlay.arc_tail, overlay.arc_head, overlay.failed_link, overlay.failed_broker
    )
    tail, head = overlay.arc_tail[arc], overlay.arc_head[arc]
    for row in range(normal.dests.size):
        is_used = visited[row, tail] & (normal.live_hop[row, tail] == head)
        is_used |= on_shortest[row, tail] & (normal.shortest[row, tail] == head)
        touches[colour[is_used], row] = True
    return touches


def _followed(start: NDArray[np.bool_], hop: NDArray[np.int32]) -> NDArray[np.bool_]:
    """Return the brokers that `hop` leads to from those in `start`, including these, for each destination."""
    reached = start.copy()
    row, loc = np.nonzero(start)
    while row.size:
        loc = hop[row, loc].astype(np.intp)
        is_new = (loc != NO_HOP) & ~reached[row, loc]
        row, loc = row[is_new], loc[is_new]
        reached[row, loc] = True
    return reached
