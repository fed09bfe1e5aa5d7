"""Group faulty routing entries into root causes: an incorrect route, a broken hop or a broken broker.

`blame` finds the entry behind each failed delivery. Entries that share a broken hop form one cause. If every hop at a
broker is broken, the broker is the cause. The `find_*` checks turn causes into findings.

A *key* is a failed delivery, packed as ``(colour * n + dest) * n + source``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Literal

import numpy as np

from momlint.analysers.routed.diagnosis.blame import Blamed, TableEntry, blame
from momlint.analysers.routed.diagnosis.evidence import EngineResults
from momlint.analysers.routed.overlay.arcs import NeighbourHops, unconnected
from momlint.analysers.routed.overlay.following import entries, walk
from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.ragged import among, distinct, without
from momlint.analysers.routed.questions.question import RoutingQuery

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.diagnosis.failover import Undelivered

#: The extent of a cause: one configured route, all routes over one hop, or all hops at one broker.
Scope = Literal["row", "hop", "broker"]
Kind = Literal["loop", "black-hole", "missing", "not-neighbour", "failed-hop"]


@dataclass(slots=True)
class RoutingCause:
    """The root cause of a set of failed deliveries.

    `subject` depends on the scope: the route index, the hop's two brokers (in the first entry's direction), or the
    broker. `keys` are the failed deliveries that topics require, and `latent` are the others. `rows` are the indices of
    the configured routes involved, ascending.
    """

    kind: Kind
    scope: Scope
    subject: tuple[int, ...]
    entries: list[TableEntry] = field(default_factory=list)
    keys: list[int] = field(default_factory=list)
    latent: list[int] = field(default_factory=list)
    rows: list[int] = field(default_factory=list)

    @property
    def key_array(self) -> NDArray[np.int64]:
        """Return the required deliveries that this fault breaks.

        Each delivery is encoded as ``(colour * n + dest) * n + source``, in a sorted int64 array.
        """
        return np.array(sorted(self.keys), dtype=np.int64)

    @property
    def latent_array(self) -> NDArray[np.int64]:
        """Return the deliveries that this fault breaks but no topic requires.

        Each delivery is encoded as ``(colour * n + dest) * n + source``, in a sorted int64 array.
        """
        return np.array(sorted(self.latent), dtype=np.int64)


#: Identifies a cause while entries are grouped: its kind and its sorted subject.
_Group = tuple[str, tuple[int, ...]]


class Causes:
    """Computes and caches the root causes of a topology's active and latent routing faults."""

    def __init__(self, context: EngineResults) -> None:
        self.context = context

    @property
    def blamed(self) -> list[Blamed]:
        """Return the routing entries that use an undeclared link, or lose messages although a path exists."""
        return self._blamed[0]

    @cached_property
    def missing(self) -> dict[tuple[int, int, int], Blamed]:
        """Return the missing entries, keyed by (broker, destination, correct next hop)."""
        return {
            (blamed.entry.location, blamed.entry.dest, blamed.entry.hop): blamed
            for blamed in self.blamed
            if blamed.entry.fault == "missing"
        }

    @cached_property
    def lost_at_hop(self) -> dict[tuple[int, int], list[int]]:
        """Group the failed deliveries by the unusable hop (no link, or a non-transit broker) at which they stop."""
        by_hop: dict[tuple[int, int], list[int]] = {}
        for blamed in self.blamed:
            if blamed.entry.fault == "not-neighbour":
                by_hop.setdefault((blamed.entry.location, blamed.entry.hop), []).extend(blamed.keys)
        return by_hop

    @property
    def pathless(self) -> set[int]:
        """Return the routes that use an undeclared link, where adding that link would still not restore delivery."""
        return self._blamed[1]

    @cached_property
    def _blamed(self) -> tuple[list[Blamed], set[int]]:
        """Return `blamed` and `pathless`, which come from the same search."""
        context = self.context
        # A disconnected pair has no correct entry, and MOM301, MOM501 or MOM502 reports it. The exception is an entry
        # over a missing link, if adding the link would connect the pair.
        cut = context.cut if len(context.broken) else np.empty(0, np.int64)
        if not context.has_rows and np.isin(context.broken, cut).all():
            return [], set()
        broken = context.broken
        if context.overlay.routed is not None:
            # The other destinations have no configured routes, so their messages fail only without a path.
            broken = broken[context.overlay.routed[context.overlay.keys.dest_of(broken)]]
        if not self._any_non_neighbour:
            return blame(context.overlay, np.setdiff1d(broken, cut, assume_unique=True)), set()
        all_blamed = blame(context.overlay, broken)
        for blamed in all_blamed:
            if blamed.entry.fault == "not-neighbour" and blamed.entry.hop == NO_HOP:
                # The overlay omits next hops that are not transit brokers, so read the hop from the route.
                blamed.entry = replace(blamed.entry, hop=context.row_hop(blamed.entry.row)[1])
        unlinked = [blamed for blamed in all_blamed if blamed.entry.fault == "not-neighbour"]
        keys = np.array(sorted(key for blamed in unlinked for key in blamed.keys), np.int64)
        hops = sorted({(blamed.entry.location, blamed.entry.hop) for blamed in unlinked})
        lost = set(cut.tolist()) - set(self.joined_by_links(keys[among(keys, cut)], hops).tolist())
        for blamed in all_blamed:
            blamed.keys = [key for key in blamed.keys if key not in lost]
        pathless = {blamed.entry.row for blamed in unlinked if not blamed.keys}
        return [blamed for blamed in all_blamed if blamed.keys], pathless

    def joined_by_links(self, keys: NDArray[np.int64], hops: list[tuple[int, int]]) -> NDArray[np.int64]:
        """Return the failed deliveries that would have a path if the given hops had links.

        Each delivery is encoded as ``(colour * n + dest) * n + source``.
        """
        overlay = self.context.overlay
        ends = np.array(hops, np.int32).reshape(-1, 2)
        tail, head = np.concatenate([ends, ends[:, ::-1]]).T
        link = np.tile(overlay.links + np.arange(len(hops), dtype=np.int32), 2)
        arc_tail = np.concatenate([overlay.arc_tail, tail])
        arc_head = np.concatenate([overlay.arc_head, head])
        arc_cost = np.concatenate([overlay.arc_cost, np.ones(tail.size)])
        arc_latency = np.concatenate([overlay.arc_latency, np.zeros(tail.size)])
        arc_link = np.concatenate([overlay.arc_link, link])
        order = np.lexsort((arc_link, arc_cost, arc_head, arc_tail))
        with_links = replace(
            overlay,
            arc_tail=arc_tail[order],
            arc_head=arc_head[order],
            arc_cost=arc_cost[order],
            arc_latency=arc_latency[order],
            arc_link=arc_link[order],
            failed_link=np.concatenate([overlay.failed_link, np.zeros((overlay.colours, len(hops)), np.bool_)], axis=1),
        )
        joined = [np.empty(0, np.int64)]
        for colour in distinct(overlay.keys.colour_of(keys)):
            in_colour = keys[overlay.keys.colour_of(keys) == colour]
            _, dest, source = overlay.keys.split(in_colour)
            ((_, apart),) = unconnected(with_links, np.array([colour]), source, dest)
            joined.append(in_colour[~apart])
        return np.concatenate(joined)

    @cached_property
    def needed(self) -> list[RoutingCause]:
        """Return the causes that break a required broker pair, plus all routes whose next hop is not a neighbour."""
        groups: dict[_Group, RoutingCause] = {}
        for blamed in self.blamed:
            cause = _ensure_cause(groups, blamed.entry)
            cause.entries.append(blamed.entry)
            cause.keys.extend(blamed.keys)
        self._add_unused_non_neighbours(groups)
        causes = self._merge_brokers(groups)
        for cause in causes:
            cause.rows = self._rows(cause)
        return sorted(causes, key=lambda cause: (cause.rows or [-1], cause.kind, cause.subject))

    @cached_property
    def of_rows(self) -> dict[int, list[RoutingCause]]:
        """Map each route that loses messages over existing links to its faults, ordered by first failed delivery.

        A route has one cause per kind. It may loop in one colour, drop messages in another and use a failed link in a
        third.
        """
        by_row: defaultdict[int, list[RoutingCause]] = defaultdict(list)
        for cause in self.needed:
            if cause.scope == "row" and cause.keys:
                by_row[cause.subject[0]].append(cause)
        return {row: sorted(causes, key=lambda cause: min(cause.keys)) for row, causes in by_row.items()}

    def lost_by(self, row: int) -> NDArray[np.int64]:
        """Return all required deliveries that the route breaks.

        Each delivery is encoded as ``(colour * n + dest) * n + source``, in a sorted int64 array.
        """
        return np.array(sorted(key for cause in self.of_rows.get(row, ()) for key in cause.keys), np.int64)

    def _add_unused_non_neighbours(self, groups: dict[_Group, RoutingCause]) -> None:
        """Add every route whose next hop is unlinked or not a transit broker to `groups`, even if no topic uses it."""
        context = self.context
        if not context.has_rows:
            return
        n = context.overlay.n
        table = context.recovery_table
        transit = context.overlay.transit
        stub = np.zeros(n, np.bool_) if transit is None else ~transit
        if table is not None:
            is_unusable = (self._hops.index[table.broker, table.via] < 0) | (stub[table.via] & (table.via != table.to))
            is_unusable &= (table.broker != table.via) & (table.broker != table.to)
            wrong = [
                (row, int(table.broker[row]), int(table.via[row]), int(table.to[row]))
                for row in np.flatnonzero(is_unusable).tolist()
            ]
        else:
            wrong = []
            for index, route in enumerate(context.topology.table_rows):
                if route.via == route.location:
                    continue
                is_linked = self.is_adjacent(route.location, route.via)
                if is_linked and not stub[route.via]:
                    continue
                for dest in route.destinations:
                    # A non-transit neighbour is a valid next hop for messages addressed to it.
                    if dest != route.location and not (is_linked and dest == route.via):
                        wrong.append((index, route.location, route.via, dest))
                        break
        for index, location, via, dest in wrong:
            entry = TableEntry(
                colour=0,
                dest=dest,
                location=location,
                hop=via,
                row=index,
                fault="not-neighbour",
                end="stop",
                stop=location,
            )
            _ensure_cause(groups, entry).rows.append(index)

    @cached_property
    def hops_without_link(self) -> list[tuple[int, int]]:
        """Return the hops that routes use although no usable link exists (MOM304)."""
        rows = {row for cause in self.needed if cause.kind == "not-neighbour" for row in cause.rows}
        return sorted({self.context.row_hop(row) for row in rows})

    @cached_property
    def _any_non_neighbour(self) -> bool:
        """Return whether any next hop may be an unlinked or non-transit broker."""
        if self.context.overlay.transit is not None:
            return True
        overlay = self.context.overlay
        base = overlay.base[overlay.destinations]
        for at, hop in ((np.arange(overlay.n), base), (overlay.keys.loc_of(overlay.delta_key), overlay.delta_next)):
            is_unusable = (hop != NO_HOP) & (hop != at)
            is_unusable &= self._hops.index[at, np.maximum(hop, 0)] < 0
            if is_unusable.any():
                return True
        return False

    @cached_property
    def _hops(self) -> NeighbourHops:
        return NeighbourHops.of(self.context.overlay)

    def is_adjacent(self, at: int, to: int) -> bool:
        """Return whether a link leads from broker `at` to broker `to`."""
        return bool(self._hops.index[at, to] >= 0)

    def _rows(self, cause: RoutingCause) -> list[int]:
        """Return the indices of a root cause's faulty routes, including all routes over the same broken hop."""
        rows = {entry.row for entry in cause.entries if self.context.has_row(entry.row)} | set(cause.rows)
        return sorted(rows)

    @cached_property
    def after_failover(self) -> Undelivered:
        """Return the moved pairs that lose delivery."""
        from momlint.analysers.routed.diagnosis.failover import undelivered_after_failover

        return undelivered_after_failover(self.context)

    def required_pairs(self, lost: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the pairs of some failed deliveries, and the pairs that a failover moves onto them."""
        keys, pairs = self.context.overlay.keys, self.context.pairs_of(lost)
        if not self.context.topology.takeover or not lost.size:
            return pairs
        colour, home_source, home_dest, source, dest = self.after_failover.lost
        is_moved = np.isin(keys.pack(colour, dest, source), lost)
        return np.union1d(pairs, keys.pair(home_source[is_moved], home_dest[is_moved]))

    @property
    def asked_failover(self) -> bool:
        """Return whether any rule has computed `after_failover`."""
        return "after_failover" in self.__dict__

    # -- testing single hops -----------------------------------------------------------------------------------------

    def hop_is_broken(self, at: int, to: int) -> bool:
        """Return whether a message from `at` fails to reach `to` in one hop."""
        overlay = self.context.overlay
        colour = int(np.argmax(self.context.without_failure))
        path = walk(overlay, colour, at, to)
        return path.end != "arrived" or len(path.brokers) > 2

    def every_hop_is_broken(self, kind: Kind, broker: int, *, out: bool) -> bool:
        """Return whether all outgoing (or incoming) hops of a broker have the same kind of fault.

        Either the broker has no link in that direction, or every hop has a link that no route uses.
        """
        overlay = self.context.overlay
        brokers = np.arange(overlay.n)
        linked = (self._hops.index[broker, brokers] if out else self._hops.index[brokers, broker]) >= 0
        if kind == "not-neighbour":
            return not linked.any()
        base = overlay.base[overlay.destinations]  # Any entry that this lacks uses a link.
        used = base[:, broker] if out else np.nonzero(base == broker)[1]
        joined = linked.copy()
        joined[distinct(used[used != NO_HOP])] = True
        joined[broker] = False
        others = np.flatnonzero(joined).tolist()
        if out:
            return all(linked[other] and self.hop_is_broken(broker, other) for other in others)
        return all(linked[other] and self.hop_is_broken(other, broker) for other in others)

    def _merge_brokers(self, groups: dict[_Group, RoutingCause]) -> list[RoutingCause]:
        """Blame a broker instead of its individual hops if all its outgoing or all its incoming hops are broken.

        For example, `a` and `c` route to `hub` but have no link to it. The two causes become one at `hub` if no other
        hop leads there.
        """
        at_broker: defaultdict[tuple[Kind, int], list[_Group]] = defaultdict(list)
        for group, cause in groups.items():
            if cause.scope == "hop":
                for broker in cause.subject:
                    at_broker[cause.kind, broker].append(group)
        remaining = dict(groups)
        merged: list[RoutingCause] = []
        # Start with the broker that has the most causes, so that a failed hub is blamed instead of its neighbours.
        for kind, broker in sorted(at_broker, key=lambda place: (-len(at_broker[place]), place[1], place[0])):
            parts = [group for group in at_broker[kind, broker] if group in remaining]
            if len(parts) > 1:
                parts = self._of_broker(kind, broker, {group: groups[group] for group in parts})
            if len(parts) > 1:
                merged.append(_joined(kind, broker, [remaining.pop(group) for group in parts]))
        return merged + list(remaining.values())

    def _of_broker(self, kind: Kind, broker: int, causes: Mapping[_Group, RoutingCause]) -> list[_Group]:
        """Return the routing faults that are explained by a broker being unable to send, or unable to receive.

        A cause without entries consists of unused routes and matches either direction.
        """
        broken = {out for out in (True, False) if self.every_hop_is_broken(kind, broker, out=out)}
        if not broken:
            return []
        # An entry at the broker is an outgoing hop (True), and any other entry is an incoming hop (False).
        return [
            group for group, cause in causes.items() if {entry.location == broker for entry in cause.entries} <= broken
        ]

    # -- latent faults -----------------------------------------------------------------------------------------------

    @cached_property
    def latent(self) -> list[RoutingCause]:
        """Return the routing faults that affect no topic.

        All entries missing from one table form one cause. A missing entry at the source itself is not a fault, because
        tables only need to cover the topics.
        """
        context = self.context
        overlay = context.overlay
        if not len(context.topology.topics) or not context.has_rows:
            return []
        broken = context.unused_not_arriving
        broken = broken[entries(overlay, *overlay.keys.split(broken)) != NO_HOP]
        if broken.size and context.topology.takeover:
            # A route that `takeover` moves is required, so MOM409 reports it.
            colour, _, _, source, dest = self.after_failover.lost
            broken = without(broken, distinct(overlay.keys.pack(colour, dest, source)))
        if not broken.size:
            return []
        sources, dests = overlay.keys.split_pair(context.pairs_of(broken))
        colours = distinct(overlay.keys.colour_of(broken))
        cut = context.refuted(
            RoutingQuery("connected", sources.astype(np.int32), dests.astype(np.int32), colours.astype(np.int32)),
            "whether a path exists for pairs that no topic needs",
        )
        # An unreachable destination has no correct entry, so skip the disconnected pairs.
        blamed = blame(overlay, without(broken, cut))
        groups: dict[_Group, RoutingCause] = {}
        for faulty in blamed:
            if faulty.entry.fault != "not-neighbour":
                if faulty.entry.fault == "missing":
                    # Group missing routes by table, regardless of their next hops.
                    at = (faulty.entry.location,)
                    cause = groups.setdefault(("missing", at), RoutingCause("missing", "broker", at))
                else:
                    cause = _ensure_cause(groups, faulty.entry)
                cause.entries.append(faulty.entry)
                cause.latent.extend(faulty.keys)
        causes = _merge_by_route(groups.values())
        for cause in causes:
            cause.rows = self._rows(cause)
        return sorted(causes, key=lambda cause: (cause.rows or [-1], cause.kind, cause.subject))


def _merge_by_route(causes: Iterable[RoutingCause]) -> list[RoutingCause]:
    """Merge the causes that share a route. A route may loop for some pairs and drop messages for others."""
    merged: dict[tuple[str, tuple[int, ...]], RoutingCause] = {}
    for cause in sorted(causes, key=lambda cause: min(cause.latent)):
        group = "row" if cause.scope == "row" else cause.kind + cause.scope
        first = merged.setdefault((group, cause.subject), cause)
        if first is not cause:
            first.entries += cause.entries
            first.latent += cause.latent
    return list(merged.values())


def _joined(kind: Kind, broker: int, parts: list[RoutingCause]) -> RoutingCause:
    """Merge the faults of several hops into one root cause at their common broker."""
    return RoutingCause(
        kind,
        scope="broker",
        subject=(broker,),
        entries=[entry for part in parts for entry in part.entries],
        keys=[key for part in parts for key in part.keys],
        latent=[],
        rows=[row for part in parts for row in part.rows],
    )


def _ensure_cause(groups: dict[_Group, RoutingCause], entry: TableEntry) -> RoutingCause:
    """Add the root cause of a faulty routing entry to `groups` unless it is there, and return it."""
    kind: Kind
    scope: Scope = "row"
    subject: tuple[int, ...] = (entry.row,)
    if entry.fault == "not-neighbour" or entry.fault == "missing":  # noqa: PLR1714 (mypy narrows only this)
        kind, scope, subject = entry.fault, "hop", (entry.location, entry.hop)
    elif entry.fault == "failed-hop":
        kind = "failed-hop"
    else:
        kind = "loop" if entry.end == "loop" else "black-hole"
    group: _Group = (kind, tuple(sorted(subject)))
    if group not in groups:
        groups[group] = RoutingCause(kind, scope, subject)
    return groups[group]
