"""Builds the `Overlay` of a topology: its links, failures and next hops as arrays.

The base is indexed [destination, broker]. Deltas are passed around as two parallel arrays: `key` identifies the entry
(see `Keys`), and `hop` is its next hop.

With ``uplinks: one``, `with_routes_over_hubs` sets the next hops from and to the edges, if routes are configured or
kept. An edge is a client of its hub. Suppose that ``mill`` uses its uplink to ``east``. Its own messages then go to
``east``, whatever its table says. A message for ``mill`` follows the entries for ``east``, which delivers it.

The overlay holds one choice: each edge uses the hub of its cheapest working uplink. The package `uplinks` adds the
other choices.

An *edge* is a broker without transit, its *hubs* are its transit neighbours, and the *core* is all transit brokers. A
*row* is a configured route, or its index. A *wider* row matches more destinations than the row that hides it, and
applies only while that one is withdrawn. A *cell* is a destination with a broker.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arcs import NeighbourHops, failed_arcs, failed_hops
from momlint.model.routed.arrays import ValueIndex, among, distinct
from momlint.model.routed.overlay import (
    NO_HOP,
    NO_ROW,
    Keys,
    Overlay,
    limit_all_pairs,
    limit_entries,
    limit_scenarios,
    marked,
)
from momlint.model.routed.required_routes import Needs
from momlint.model.topology.static_rows import hidden_rows, rows_naming
from momlint.model.topology.uplinks import hub_routed
from momlint.prove.routed.next_hops.routing import entries as entries_of
from momlint.prove.routed.next_hops.routing import with_routes
from momlint.prove.routed.next_hops.shortest_paths import ShortestPaths, healed_deltas, solve

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Link, Topology
    from momlint.prove.routed.recovery.tables import ExpandedTables


#: The maximum number of keys in memory while comparing tables.
_BLOCK = 1 << 22


def build(
    topology: Topology,
    needs: Needs | None = None,
    beyond: Sequence[tuple[Sequence[int], Sequence[int]]] = (),
    dests: range | None = None,
    routed: Collection[int] | None = None,
) -> tuple[Overlay, ExpandedTables | None]:
    """Return the topology's `Overlay` and its expanded recovery tables (None if it has none).

    `needs` reuses precomputed required pairs. `beyond` lists failures (links, brokers) to append as extra colours, for
    topologies without recovery tables. `dests` restricts the required pairs to those destinations.

    With `routed`, brokers that compute shortest paths give a partial overlay. It has all next hops towards these
    destinations, the static routes, and the paths of the required pairs that may leave the shortest working paths.

    With recovery tables, the base comes from the first colour without failures, or else the first colour. Entries whose
    next hop or route differs become deltas, and a missing entry becomes a delta to `NO_HOP`. ``base_row`` and
    ``delta_row`` index ``topology.recovery_rows``. See `uncondense` for one exception.

    Otherwise, the base holds the configured routes, on top of shortest paths if the protocol is ``shortest-path``.
    ``base_row`` indexes ``topology.table_rows``. After a failure, next hops either stay unchanged or are recomputed as
    deltas (see `Topology.heals`). Static routes on top of shortest paths stay active, unless they are set to be
    withdrawn while their hop is down. With ``protocol: tables``, recomputed paths replace the configured routes.
    With ``uplinks: one``, `with_routes_over_hubs` then replaces the entries of and for the edges.

    The first of two conflicting routes wins. A route whose destination is its own broker is ignored, and so is a link
    from a broker to itself. The required pairs are the distinct publisher and subscriber brokers of each topic, or all
    ordered pairs if there are no topics. Raises `InputTooLarge` if the arrays cannot fit.
    """
    n = len(topology.brokers)
    pair_source, pair_dest = _needed_pairs(topology, needs, range(n) if dests is None else dests)
    arcs = arcs_of(topology.links)
    failures = [(colour.failed_links, colour.failed_brokers) for colour in topology.colours] or [((), ())]
    failures += [(tuple(links), tuple(brokers)) for links, brokers in beyond]
    failed_link, failed_broker = failure_masks(failures, len(topology.links), n)
    intact: NDArray[np.bool_] = np.logical_not(failed_link.any(axis=1) | failed_broker.any(axis=1))

    is_transit = np.array([broker.transit for broker in topology.brokers], np.bool_)
    transit = None if is_transit.all() else is_transit

    entries: ExpandedTables | None = None
    is_computed = topology.protocol == "shortest-path" and topology.recovery_rows is None
    key, hop, delta_row = np.zeros(0, np.int64), np.zeros(0, np.int32), np.zeros(0, np.int32)
    if not is_computed:
        limit_entries(n, n)
    if is_computed:
        base = base_row = np.zeros((0, n), np.int32)
    elif topology.recovery_rows is not None:
        # Import lazily, because most topologies have no recovery tables.
        from momlint.model.routed.recovery_tables import FileRows, table_of_rows
        from momlint.prove.routed.recovery.tables import uncondense

        rows = table_of_rows(topology.recovery_rows, failed_link.shape[0])
        held = topology.recovery_rows.held if isinstance(topology.recovery_rows, FileRows) else None
        entries = uncondense(rows, n, int(intact.argmax()), held)
        base, base_row = entries.base, entries.base_row
        key, hop, delta_row = entries.delta_key, entries.delta_next, entries.delta_row
    else:
        configured = static_entries(topology)
        base, base_row = np.full((n, n), NO_HOP, np.int32), np.full((n, n), NO_ROW, np.int32)
        base[configured.dest, configured.loc] = configured.via
        base_row[configured.dest, configured.loc] = configured.row
        if topology.heals and not intact.all():
            solved = solve(n, arcs.tail, arcs.head, arcs.cost, transit)
            key, hop = healed_deltas(solved, arcs.link, failed_link, failed_broker)
            key, hop = rebased(solved, key, hop, base, np.flatnonzero(~intact))
            delta_row = np.full(key.size, NO_ROW, np.int32)

    if transit is not None and not is_computed:
        base, hop = _without_non_transit_hops(base, key, hop, transit)
    overlay = Overlay(
        n=n,
        arc_tail=arcs.tail,
        arc_head=arcs.head,
        arc_cost=arcs.cost,
        arc_latency=arcs.latency,
        arc_link=arcs.link,
        links=len(topology.links),
        base=base,
        base_row=base_row,
        delta_key=key,
        delta_next=hop,
        delta_row=delta_row,
        failed_link=failed_link,
        failed_broker=failed_broker,
        pair_source=pair_source,
        pair_dest=pair_dest,
        transit=transit,
        heals=topology.heals,
    )
    over_hubs = hub_routed(topology)
    if is_computed and n:
        # The entries for an edge are copied from those for its hubs, so a partial overlay needs both.
        if over_hubs and routed is not None:
            hubs = arcs.tail[np.isin(arcs.head, list(over_hubs)) & ~is_transit[arcs.head] & is_transit[arcs.tail]]
            routed = over_hubs.union(routed, hubs.tolist())
        overlay = _with_computed_routes(topology, overlay, routed)
    if over_hubs:
        if entries is not None:
            overlay = replace(overlay, base_row=base_row.copy())  # `entries` keeps the routes as they are written.
        overlay = with_routes_over_hubs(topology, overlay, over_hubs)
    return overlay, entries


def build_overlay(topology: Topology, routed: Collection[int] | None = None) -> Overlay:
    """Build the `Overlay` of a topology; see `build` for details."""
    return build(topology, routed=routed)[0]


def as_written(overlay: Overlay, entries: ExpandedTables) -> Overlay:
    """Return an overlay with only the routes of its recovery tables, and without those that edges take over hubs."""
    assert overlay.transit is not None
    base, hop = _without_non_transit_hops(entries.base, entries.delta_key, entries.delta_next, overlay.transit)
    return replace(
        overlay,
        base=base,
        base_row=entries.base_row,
        delta_key=entries.delta_key,
        delta_next=hop,
        delta_row=entries.delta_row,
    )


def _with_computed_routes(topology: Topology, overlay: Overlay, routed: Collection[int] | None) -> Overlay:
    """Give an overlay without next hops its shortest paths and static routes. See `build` for `routed`."""
    overlay = replace(overlay, routed=np.zeros(overlay.n, np.bool_), attached=np.zeros((0, overlay.n), np.bool_))
    overlay = with_routes(overlay, None if routed is None else list(routed))
    static = static_entries(topology)
    if overlay.routed is not None:
        # A message may leave the shortest working paths at a static route, or if next hops ignore a failure. The
        # engines must follow it, so its path needs entries.
        may_leave = np.full(overlay.n, not overlay.heals and overlay.changes)
        may_leave[static.dest] = True
        is_followed = may_leave[overlay.pair_dest]
        dests = np.concatenate((static.dest, overlay.pair_dest[is_followed]))
        overlay = with_routes(overlay, dests, np.concatenate((static.loc, overlay.pair_source[is_followed])))
    if not static.dest.size:
        return overlay
    # The base is new and may be large, so the static routes replace its entries in place.
    overlay.base_row[static.dest, static.loc] = static.row
    # Several routes may name one entry. The last assignment remains, and only that route counts from here on.
    wins = overlay.base_row[static.dest, static.loc] == static.row
    static = StaticEntries._make(values[wins] for values in static)
    overlay = _with_static_deltas(topology, overlay, static)
    overlay.base[static.dest, static.loc] = _accepted_hops(overlay, static)
    return overlay


def failure_masks(
    failures: Sequence[tuple[Sequence[int], Sequence[int]]], links: int, brokers: int
) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
    """Convert the failed (links, brokers) of each colour to masks: bool[C, L] and bool[C, N]."""
    limit_scenarios(len(failures), links + brokers)
    failed_link = np.zeros((len(failures), links), bool)
    failed_broker = np.zeros((len(failures), brokers), bool)
    for colour, (failed_links, failed_brokers) in enumerate(failures):
        failed_link[colour, list(failed_links)] = True
        failed_broker[colour, list(failed_brokers)] = True
    return failed_link, failed_broker


class Arcs(NamedTuple):
    """The arc arrays of `Overlay`."""

    tail: NDArray[np.int32]
    head: NDArray[np.int32]
    cost: NDArray[np.float64]
    latency: NDArray[np.float64]
    link: NDArray[np.int32]


def arcs_of(links: Sequence[Link]) -> Arcs:
    """Return the directed links, sorted by (tail, head, cost, link)."""
    ends = [(link.tail, link.head) for link in links]
    forth = [index for index, (tail, head) in enumerate(ends) if tail != head]
    back = [index for index in forth if not links[index].one_way]
    link = np.array(forth + back, np.int32)
    backwards = np.arange(link.size) >= len(forth)
    tail = np.array([ends[index][0] for index in forth] + [ends[index][1] for index in back], np.int32)
    head = np.array([ends[index][1] for index in forth] + [ends[index][0] for index in back], np.int32)
    cost = np.array([declared.cost for declared in links], np.float64)[link]
    latency = np.array([declared.latency_ms for declared in links], np.float64)[link]
    if any(declared.cost_back is not None or declared.latency_ms_back is not None for declared in links):
        cost_back = [declared.cost if declared.cost_back is None else declared.cost_back for declared in links]
        latency_back = [
            declared.latency_ms if declared.latency_ms_back is None else declared.latency_ms_back for declared in links
        ]
        cost = np.where(backwards, np.array(cost_back, np.float64)[link], cost)
        latency = np.where(backwards, np.array(latency_back, np.float64)[link], latency)
    order = np.lexsort((link, cost, head, tail))
    return Arcs(tail[order], head[order], cost[order], latency[order], link[order])


class StaticEntries(NamedTuple):
    """The entries of ``routing.tables``, as parallel arrays. `row` is the index of the route that gives each `via`."""

    dest: NDArray[np.int64]
    loc: NDArray[np.int64]
    via: NDArray[np.int32]
    row: NDArray[np.int32]


def static_entries(topology: Topology) -> StaticEntries:
    """Return the entries of ``routing.tables``. Assign them in order, because the route that wins comes last."""
    rows = topology.table_rows
    dest_counts = np.array([len(row.destinations) for row in rows], np.int64)
    limit_entries(int(dest_counts.max(initial=0)), len(topology.brokers))
    dest = np.fromiter(chain.from_iterable(row.destinations for row in rows), np.int64, int(dest_counts.sum()))
    row = np.repeat(np.arange(len(rows), dtype=np.int32), dest_counts)
    loc = np.array([declared.location for declared in rows], np.int64)[row]
    via = np.array([declared.via for declared in rows], np.int32)[row]
    kept = np.flatnonzero(loc != dest)[::-1]
    return StaticEntries(dest[kept], loc[kept], via[kept], row[kept])


def _without_non_transit_hops(
    base: NDArray[np.int32], key: NDArray[np.int64], hop: NDArray[np.int32], transit: NDArray[np.bool_]
) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Remove the next hops that would forward through a non-transit broker, in normal and failure routes."""
    n = transit.size
    at = np.arange(n, dtype=np.int32)
    stub = ~transit
    dest = Keys(n).dest_of(key)
    # A hop to a non-transit broker stays if that is the destination, or the broker itself, which makes a loop.
    through_stub = (base != NO_HOP) & stub[np.maximum(base, 0)] & (base != at[:, None]) & (base != at[None, :])
    delta_through_stub = (hop != NO_HOP) & stub[np.maximum(hop, 0)] & (hop != dest) & (hop != Keys(n).loc_of(key))
    usable_base = np.where(through_stub, np.int32(NO_HOP), base)
    usable_hop = np.where(delta_through_stub, np.int32(NO_HOP), hop).astype(np.int32)
    return usable_base, usable_hop


def _with_static_deltas(topology: Topology, overlay: Overlay, static: StaticEntries) -> Overlay:
    """Return an overlay in which the entries of static routes have deltas only where those are withdrawn.

    ``base_row`` must name the static routes already, and ``base`` must still hold the computed next hops.
    """
    withdrawn = _withdrawn(overlay, static) if topology.withdraws_rows else overlay.delta_key[:0]
    instead = entries_of(overlay, *overlay.keys.split(withdrawn))
    instead_row = np.full(withdrawn.size, NO_ROW, np.int32)
    withdrawn_cell = overlay.keys.cell_of(withdrawn)
    # The first wider row that is not withdrawn too replaces a withdrawn one. Without any, the computed hop does.
    for wider in _hidden_entries(topology):
        cells = overlay.keys.cell(wider.dest, wider.loc)
        applies = (instead_row == NO_ROW) & among(withdrawn_cell, cells) & ~among(withdrawn, _withdrawn(overlay, wider))
        position = np.searchsorted(cells, withdrawn_cell[applies])
        instead[applies], instead_row[applies] = _accepted_hops(overlay, wider)[position], wider.row[position]
    kept = overlay.base_row[overlay.keys.split(overlay.delta_key)[1:]] == NO_ROW
    key = np.concatenate((overlay.delta_key[kept], withdrawn))
    hop = np.concatenate((overlay.delta_next[kept], instead))
    row = np.concatenate((overlay.delta_row[kept], instead_row))
    order = np.argsort(key, kind="stable")
    return replace(overlay, delta_key=key[order], delta_next=hop[order], delta_row=row[order])


def _accepted_hops(overlay: Overlay, static: StaticEntries) -> NDArray[np.int32]:
    """Return the next hops of some entries, with `NO_HOP` for those that would forward through a non-transit broker."""
    dest, loc, via, _ = static
    if overlay.transit is None:
        return via
    return np.where(overlay.transit[via] | (via == dest) | (via == loc), via, np.int32(NO_HOP))


def _hidden_entries(topology: Topology) -> Iterator[StaticEntries]:
    """Yield the entries of the first wider row of each cell, then those of the second, and so on. Cells ascend."""
    hidden = sorted(hidden_rows(topology).items())
    for depth in range(max((len(rows) for _, rows in hidden), default=0)):
        dest, loc, row = np.array([(*cell, rows[depth]) for cell, rows in hidden if depth < len(rows)], np.int64).T
        via = np.array([topology.table_rows[index].via for index in row.tolist()], np.int32)
        yield StaticEntries(dest, loc, via, row.astype(np.int32))


def _withdrawn(overlay: Overlay, static: StaticEntries) -> NDArray[np.int64]:
    """Return the sorted keys of the static entries whose next hop has failed, or has lost all its links from there."""
    hops = NeighbourHops.of(overlay)
    hop_of_arc = np.repeat(np.arange(hops.tail.size), np.diff(hops.start))
    arcs = failed_arcs(
        overlay.arc_link, overlay.arc_tail, overlay.arc_head, overlay.failed_link, overlay.failed_broker[:0]
    )
    by_hop = ValueIndex(hops.index[static.loc, static.via], hops.tail.size), failed_hops(*arcs, hop_of_arc)
    by_broker = ValueIndex(static.via, overlay.n), marked(overlay.failed_broker)
    keys = []
    for users, (colour, failed) in (by_hop, by_broker):
        failure, entry = users.members(failed)
        keys.append(overlay.keys.pack(colour[failure], static.dest[entry], static.loc[entry]))
    return distinct(np.concatenate(keys))


def rebased(
    solved: ShortestPaths,
    key: NDArray[np.int64],
    hop: NDArray[np.int32],
    base: NDArray[np.int32],
    colours: NDArray[np.intp],
) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Express each colour's shortest-path next hops as differences from another base table.

    The input differences are relative to ``solved.next``, and `colours` must be sorted.
    """
    packing = Keys(solved.n)
    planned, configured = solved.next.ravel(), base.ravel()
    differing = np.flatnonzero(planned != configured)
    if not differing.size:
        return key, hop
    # A delta stays valid where both bases agree. The other cells are compared again in every colour.
    rank = np.full(packing.cells, -1, np.int64)
    rank[differing] = np.arange(differing.size)
    place = rank[packing.cell_of(key)]
    keys, hops = [key[place < 0]], [hop[place < 0]]
    step = max(1, _BLOCK // differing.size)
    for first in range(0, colours.size, step):
        block = colours[first : first + step].astype(np.int64)
        value = np.tile(planned[differing], (block.size, 1))
        begin, end = np.searchsorted(key, packing.in_colour(np.array((block[0], block[-1] + 1)), 0))
        inside = begin + np.flatnonzero(place[begin:end] >= 0)
        value[np.searchsorted(block, packing.colour_of(key[inside])), place[inside]] = hop[inside]
        which, where = np.nonzero(value != configured[differing])
        keys.append(packing.in_colour(block[which], differing[where]))
        hops.append(value[which, where])
    all_keys = np.concatenate(keys)
    order = np.argsort(all_keys, kind="stable")
    return all_keys[order], np.concatenate(hops)[order]


def _needed_pairs(topology: Topology, needs: Needs | None, dests: range) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    n = len(topology.brokers)
    if not topology.topics:
        limit_all_pairs((n - 1) * len(dests))
        return pairs_towards(n, dests)
    source, dest = Keys(n).split_pair((needs or Needs.of(n, topology.topics)).pairs)
    kept = (dest >= dests.start) & (dest < dests.stop)
    return source[kept].astype(np.int32), dest[kept].astype(np.int32)


def pairs_towards(n: int, dests: range) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return all pairs of different brokers whose destination is in `dests`, sorted by (source, destination)."""
    source = np.repeat(np.arange(n, dtype=np.int32), len(dests))
    dest = np.tile(np.arange(dests.start, dests.stop, dtype=np.int32), n)
    kept = source != dest
    return source[kept], dest[kept]


class _Entries(NamedTuple):
    """The next hops and the route indices of the core towards one broker, in some states (int32[state, broker])."""

    hop: NDArray[np.int32]
    row: NDArray[np.int32]


def with_routes_over_hubs(topology: Topology, overlay: Overlay, dests: Collection[int]) -> Overlay:
    """Replace the entries of and for the edges towards `dests`. This changes the base in place.

    The overlay must hold all entries towards `dests` and towards their hubs.
    """
    return _HubRoutes(topology, overlay, np.array(sorted(dests), np.int64)).applied()


def uplink_counts(overlay: Overlay) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the number of ways in which each broker sends to the core, and the number in which it receives."""
    assert overlay.transit is not None
    transit, tail, head = overlay.transit, overlay.arc_tail, overlay.arc_head
    outward = np.bincount(tail[transit[head]], minlength=overlay.n)
    inward = np.bincount(head[transit[tail]], minlength=overlay.n)
    return np.where(transit, 1, outward), np.where(transit, 1, inward)


class _HubRoutes:
    """Builds the new entries. A *state* is a colour, or `_base_state` for the base table.

    The base is the last state. `_route_to` and `_route_from` write the base in place, and append their deltas to
    `_keys`, `_hops` and `_rows`. Those lists start with the deltas that stay.
    """

    def __init__(self, topology: Topology, overlay: Overlay, dests: NDArray[np.int64]) -> None:
        assert overlay.transit is not None
        self._topology, self._overlay, self._dests = topology, overlay, dests
        self._transit = overlay.transit
        self._core = np.flatnonzero(overlay.transit)
        self._base_state = overlay.colours
        self._leaving = ValueIndex(overlay.arc_tail, overlay.n)
        self._entering = ValueIndex(overlay.arc_head, overlay.n)
        _, dest, loc = overlay.keys.split(overlay.delta_key)
        self._core_deltas = ValueIndex(np.where(overlay.transit[loc], dest, -1), overlay.n)
        self._deltas_towards = cache(self._find_deltas_towards)
        is_kept = ~np.isin(dest, dests) | (overlay.transit[dest] & overlay.transit[loc])
        self._keys = [overlay.delta_key[is_kept]]
        self._hops = [overlay.delta_next[is_kept]]
        self._rows = [overlay.delta_row[is_kept]]

    def applied(self) -> Overlay:
        """Return the overlay with the new entries."""
        edges = self._dests[~self._transit[self._dests]].tolist()
        own_rows = {} if self._topology.recovery_rows is not None else rows_naming(self._topology, set(edges))
        for edge in edges:
            self._route_to(edge, own_rows.get(edge, {}))
        for edge in np.flatnonzero(~self._transit).tolist():
            self._route_from(edge)
        overlay = replace(
            self._overlay,
            delta_key=np.concatenate(self._keys),
            delta_next=np.concatenate(self._hops),
            delta_row=np.concatenate(self._rows),
        )
        return overlay.with_deltas(np.argsort(overlay.delta_key, kind="stable"))

    def _route_from(self, edge: int) -> None:
        """Send the messages of an edge to its hub, unless a link to the destination, another edge, works."""
        overlay = self._overlay
        _, arcs = self._leaving.members(np.array([edge]))
        heads = overlay.arc_head[arcs]
        hub = self._hub_in_each_state(arcs[self._transit[heads]], overlay.arc_head)
        dests = self._dests[self._dests != edge]
        is_direct = np.isin(dests, heads) & ~self._transit[dests]
        self._set_entries(edge, dests[~is_direct], hub)
        for dest in dests[is_direct].tolist():
            is_linked = self._works(arcs[heads == dest]).any(axis=1)
            self._set_entries(edge, np.array([dest]), np.where(is_linked, dest, hub))

    def _set_entries(self, broker: int, dests: NDArray[np.int64], hop: NDArray[np.int32]) -> None:
        """Give a broker the same next hop for some destinations, in each state."""
        overlay = self._overlay
        overlay.base[dests, broker], overlay.base_row[dests, broker] = hop[self._base_state], NO_ROW
        colours = np.flatnonzero(hop != hop[self._base_state])
        self._keys.append(overlay.keys.pack(colours[:, None], dests, broker).ravel())
        self._hops.append(np.repeat(hop[colours], dests.size).astype(np.int32))
        self._rows.append(np.full(colours.size * dests.size, NO_ROW, np.int32))

    def _route_to(self, edge: int, own_rows: Mapping[int, Sequence[int]]) -> None:
        """Let the core send the messages for an edge to its hub, and the hub deliver them."""
        overlay = self._overlay
        _, arcs = self._entering.members(np.array([edge]))
        uplinks = arcs[self._transit[overlay.arc_tail[arcs]]]
        if not uplinks.size:
            return
        hub = self._hub_in_each_state(uplinks, overlay.arc_tail)
        states = np.arange(hub.size) if own_rows else self._differing_states(edge, hub)
        hub = hub[states]
        entries = _Entries(*np.empty((2, states.size, self._core.size), np.int32))
        for used in distinct(hub).tolist():
            entries.hop[hub == used], entries.row[hub == used] = self._entries_towards(used, states[hub == used])
        at_hub = self._core == hub[:, None]
        entries.hop[at_hub], entries.row[at_hub] = edge, NO_ROW
        # An edge with one uplink keeps its own recovery routes at the brokers that have no row for its hub.
        if self._topology.recovery_rows is not None and uplinks.size == 1:
            own = self._entries_towards(edge, states)
            is_own = (entries.row == NO_ROW) & (~at_hub | (own.hop == edge))
            entries.hop[is_own & ~at_hub], entries.row[is_own] = own.hop[is_own & ~at_hub], own.row[is_own]
        # A static route that names the edge itself precedes the routes for its hub.
        for broker, rows in own_rows.items():
            position = int(np.searchsorted(self._core, broker))
            own = self._own_entries(edge, hub, broker, rows)
            applies = own.row != NO_ROW
            entries.hop[applies, position], entries.row[applies, position] = own.hop[applies], own.row[applies]

        base_hop, base_row = entries.hop[-1], entries.row[-1]
        overlay.base[edge, self._core], overlay.base_row[edge, self._core] = base_hop, base_row
        state, column = marked((entries.hop != base_hop) | (entries.row != base_row))
        self._keys.append(overlay.keys.pack(states[state], edge, self._core[column]))
        self._hops.append(entries.hop[state, column])
        self._rows.append(entries.row[state, column])

    def _differing_states(self, edge: int, hub: NDArray[np.int32]) -> NDArray[np.int64]:
        """Return the colours in which the entries for an edge may differ from the base, and then the base."""
        overlay, usual_hub = self._overlay, int(hub[self._base_state])
        is_included = hub != usual_hub
        for dest in (edge, usual_hub):
            is_included[overlay.keys.colour_of(overlay.delta_key[self._deltas_towards(dest)])] = True
        is_included[self._base_state] = True
        return np.flatnonzero(is_included)

    def _own_entries(self, edge: int, hub: NDArray[np.int32], broker: int, rows: Sequence[int]) -> _Entries:
        """Return a broker's first row that names the edge and applies, or `NO_ROW`, in each state (int32[state])."""
        overlay, topology = self._overlay, self._topology
        own = _Entries(np.full(hub.size, NO_HOP, np.int32), np.full(hub.size, NO_ROW, np.int32))
        _, leaving = self._leaving.members(np.array([broker]))
        for index in reversed(rows):  # The first row is written last, so it wins.
            via = topology.table_rows[index].via
            links = overlay.arc_link[leaving[overlay.arc_head[leaving] == via]]
            is_unused_uplink = (hub != broker) & (via == edge and links.size > 0)
            applies = np.ones(hub.size, np.bool_)
            # ``[:-1]`` selects the colours. In the base, which comes last, nothing has failed.
            if topology.protocol == "tables" and topology.heals:
                applies[:-1] = ~(overlay.failed_link.any(axis=1) | overlay.failed_broker.any(axis=1))
            elif topology.protocol == "shortest-path" and topology.withdraws_rows:
                has_lost_links = overlay.failed_link[:, links].all(axis=1) & (links.size > 0)
                applies[:-1] = ~(has_lost_links | overlay.failed_broker[:, via])
                applies &= ~is_unused_uplink
            is_refused = is_unused_uplink | (via != edge and not self._transit[via])
            own.hop[applies] = np.where(is_refused, NO_HOP, via)[applies]
            own.row[applies] = index
        return own

    def _entries_towards(self, dest: int, states: NDArray[np.int64]) -> _Entries:
        """Return the entries that the core has for a broker in some ascending states."""
        overlay = self._overlay
        hop = np.tile(overlay.base[dest, self._core], (states.size, 1))
        row = np.tile(overlay.base_row[dest, self._core], (states.size, 1))
        deltas = self._deltas_towards(dest)
        deltas = deltas[np.isin(overlay.keys.colour_of(overlay.delta_key[deltas]), states)]
        colour, _, loc = overlay.keys.split(overlay.delta_key[deltas])
        cells = np.searchsorted(states, colour), np.searchsorted(self._core, loc)
        hop[cells], row[cells] = overlay.delta_next[deltas], overlay.delta_row[deltas]
        return _Entries(hop, row)

    def _find_deltas_towards(self, dest: int) -> NDArray[np.intp]:
        return self._core_deltas.members(np.array([dest]))[1]

    def _hub_in_each_state(self, uplinks: NDArray[np.intp], hub_of_arc: NDArray[np.int32]) -> NDArray[np.int32]:
        """Return the hub of the cheapest working uplink, or of the cheapest one if none works."""
        overlay = self._overlay
        if not uplinks.size:
            return np.full(overlay.colours + 1, NO_HOP, np.int32)
        uplinks = uplinks[np.lexsort((hub_of_arc[uplinks], overlay.arc_cost[uplinks]))]
        hubs: NDArray[np.int32] = hub_of_arc[uplinks[self._works(uplinks).argmax(axis=1)]]
        return hubs

    def _works(self, arcs: NDArray[np.intp]) -> NDArray[np.bool_]:
        """Return whether each of some arcs works in each state (bool[state, arc])."""
        overlay = self._overlay
        is_down = overlay.failed_link[:, overlay.arc_link[arcs]]
        is_down |= overlay.failed_broker[:, overlay.arc_tail[arcs]] | overlay.failed_broker[:, overlay.arc_head[arcs]]
        return np.vstack((~is_down, np.ones(arcs.size, np.bool_)))
