"""Shortens recovery tables: merges the next hops of all colours, and gives each leaf default routes.

`condense` reads the base and the deltas, and builds no table for each colour. For example, broker 1 reaches broker 4
via 2, but via 3 in colour 5. That gives two rows: "to 4 via 2, except [5]" and "to 4 via 3, colours [5]".

`table_with_defaults` replaces most routes of a leaf, and `expand_defaults` restores them. In a `RecoveryTable` of N
brokers, a default route has the destination N. It applies unless an exact route does::

    - {to: "*", via: hub-1, except: [hub-1-down]}
    - {to: "*", via: hub-2, scenarios: [hub-1-down]}
    - {to: hub-2, via: hub-2, except: [hub-2-down]}

Every reachable destination keeps its planned next hop. A message for an unreachable one takes the default route, and
the next broker drops it. It cannot loop, because no path crosses a leaf.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from momlint.base.progress import announce_step
from momlint.model.routed.arrays import ValueIndex, compact, distinct, first_absent, gather, starts_of
from momlint.model.routed.overlay import NO_HOP, Keys, Overlay, Packing
from momlint.model.routed.recovery_tables import RecoveryTable, RouteBatch, join, table_of_arrays, tidy
from momlint.model.topology.resolution.recovery_patterns import ColourSets, PatternRoute, RouteArrays, expanded_routes
from momlint.model.topology.resolution.route_patterns import Precedence

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


#: A broker's table stays exact unless patterns save this many routes, because exact routes are easier to read.
LEAST_SAVING = 10


def condense(
    n: int,
    colours: int,
    base: NDArray[np.int32],
    delta_key: NDArray[np.int64],
    delta_next: NDArray[np.int32],
    first_dest: int = 0,
    first_broker: int = 0,
) -> RecoveryTable:
    """Build each broker's condensed recovery table from its normal next hops and their changes per colour.

    Each base entry becomes one row, which applies in every colour that has no delta for it. The deltas, grouped by next
    hop, form the other rows. An entry without a next hop has no row. Time and memory grow with n² and the number of
    deltas. The rows of `base` are the consecutive destinations from `first_dest`, and its columns the brokers from
    `first_broker`.

    Rows are sorted by broker, then by the first colour in which they apply, then by destination.
    """
    keys, group_of = Keys(n), Packing(n)  # a group is one (broker, destination, next hop)
    key, hop = delta_key, delta_next
    pair_of = Packing(len(base))  # packs (broker, row of `base`)
    _, dest, loc = keys.split(key)
    dest -= first_dest
    loc -= first_broker
    differs = hop != base[dest, loc]
    if not differs.all():  # drop deltas that repeat the base
        key, hop, dest, loc = key[differs], hop[differs], dest[differs], loc[differs]
    colour = keys.colour_of(key).astype(np.int32)
    pair = pair_of.pack(loc, dest)

    # A base row lists the colours in which it does not apply: those of its deltas.
    # Keys ascend by colour, so a stable sort leaves every run of colours ascending.
    by_pair = np.argsort(pair, kind="stable")
    in_pair = np.bincount(pair, minlength=base.size)
    routed = np.flatnonzero(base.T.ravel() != NO_HOP)
    base_start, base_list = gather(starts_of(in_pair), colour[by_pair], routed)

    # A delta row lists the colours that share its broker, destination and next hop.
    leads = np.flatnonzero(hop != NO_HOP)
    group = group_of.pack(pair[leads], hop[leads])
    by_group = np.argsort(group, kind="stable")
    group = group[by_group]
    first = np.flatnonzero(np.diff(group, prepend=-1))
    delta_start = np.append(first, group.size)
    delta_list = colour[leads][by_group]
    delta_pair, delta_hop = group_of.split(group[first])

    # Combine both kinds of row, and sort them.
    row_pair = np.concatenate((routed, delta_pair))
    via = np.concatenate((base.T.ravel()[routed], delta_hop.astype(np.int32)))
    inverted = np.zeros(row_pair.size, bool)
    inverted[: routed.size] = True
    start = np.concatenate((base_start, base_start[-1] + delta_start[1:]))
    start, listed, inverted = compact(start, np.concatenate((base_list, delta_list)), inverted, colours)

    broker, to = pair_of.split(row_pair)
    order = np.lexsort((to, first_colours(start, listed, inverted, colours), broker))
    lengths = np.diff(start)
    alive = np.where(inverted, True, lengths > 0)  # drop a base row that every colour overrides
    order = order[alive[order]]
    start, listed = gather(start, listed, order)
    return RecoveryTable(
        colours,
        broker=(broker[order] + first_broker).astype(np.int32),
        to=(to[order] + first_dest).astype(np.int32),
        via=via[order],
        inverted=inverted[order],
        start=start,
        listed=listed,
        position=np.arange(order.size, dtype=np.int32),
    )


def first_colours(
    start: NDArray[np.int64], listed: NDArray[np.int32], inverted: NDArray[np.bool_], colours: int
) -> NDArray[np.int64]:
    """Return the first colour in which each row applies, or `colours` if it applies in none."""
    result = first_absent(start, listed)  # correct only for inverted rows
    plain = np.flatnonzero(~inverted)
    filled = plain[start[plain] < start[plain + 1]]
    result[plain] = colours
    result[filled] = listed[start[filled]]
    return result


def table_with_defaults(overlay: Overlay, least_saving: int = LEAST_SAVING) -> RecoveryTable:
    """Condense the next hops of an overlay that has leaves. Only one broker's exact routes exist at a time."""
    assert overlay.transit is not None
    n = overlay.n
    deltas_at = ValueIndex(overlay.keys.loc_of(overlay.delta_key), n)
    parts: list[RouteBatch] = []
    for broker in range(n):
        announce_step("condensing table", broker, n)
        _, deltas = deltas_at.members(np.array([broker]))
        table = condense(
            n,
            overlay.colours,
            base=overlay.base[:, [broker]],
            delta_key=overlay.delta_key[deltas],
            delta_next=overlay.delta_next[deltas],
            first_broker=broker,
        )
        short = () if overlay.transit[broker] else _leaf_routes(table, overlay.transit)
        if short and sum(part.to.size for part in short) + least_saving <= table.rows:
            parts += short
        else:
            parts.append(_rows_listing(table, np.ones(table.rows, np.bool_), np.ones(table.listed.size, np.bool_)))
    return join(parts, overlay.colours)[0]


def _leaf_routes(table: RecoveryTable, transit: NDArray[np.bool_]) -> Sequence[RouteBatch]:
    """Return the default routes for the table of one leaf and their exceptions, or nothing if it uses no uplink."""
    uplinks = distinct(table.via[transit[table.via]])
    if not uplinks.size:
        return ()
    row_of = np.repeat(np.arange(table.rows), np.diff(table.start))
    is_exception, via = table.inverted[row_of], table.via[row_of]
    # Count the destinations behind each uplink in each colour.
    uses = np.zeros((uplinks.size, table.colours), np.int64)
    for counts, uplink in zip(uses, uplinks, strict=True):
        counts[:] = (
            np.count_nonzero(table.inverted & (table.via == uplink))
            - np.bincount(table.listed[is_exception & (via == uplink)], minlength=table.colours)
            + np.bincount(table.listed[~is_exception & (via == uplink)], minlength=table.colours)
        )
    # The main uplink is the default wherever it is used at all, so that it needs no exact route.
    main = int(uses.sum(axis=1).argmax())
    default = np.full(table.colours, uplinks[main])
    without_main = np.flatnonzero(uses[main] == 0)
    standby_uses = uses[:, without_main]
    default[without_main] = np.where(standby_uses.any(axis=0), uplinks[standby_uses.argmax(axis=0)], NO_HOP)

    is_needed = is_exception | (default[table.listed] != via)
    has_colours = table.inverted | (np.bincount(row_of[is_needed], minlength=table.rows) > 0)
    kept = has_colours & (table.via != uplinks[main])
    standbys = distinct(default[without_main])
    hops = np.append(uplinks[main], standbys[standbys != NO_HOP])
    lists = [without_main, *(np.flatnonzero(default == hop) for hop in hops[1:])]
    defaults = tidy(
        table.colours,
        broker=np.full(hops.size, table.broker[0]),
        to=np.full(hops.size, transit.size, np.int32),
        via=hops,
        inverted=hops == uplinks[main],
        lengths=np.array([colours.size for colours in lists], np.int64),
        listed=np.concatenate(lists).astype(np.int32),
        position=np.zeros(hops.size, np.int32),
    )
    return defaults, _rows_listing(table, kept, is_needed & kept[row_of])


def _rows_listing(table: RecoveryTable, rows: NDArray[np.bool_], listed: NDArray[np.bool_]) -> RouteBatch:
    """Return the marked rows, with only the marked elements of their colour lists. Other rows must have none."""
    listed_before = np.append(0, np.cumsum(listed))
    return RouteBatch(
        broker=table.broker[rows],
        to=table.to[rows],
        via=table.via[rows],
        inverted=table.inverted[rows],
        start=listed_before[table.start[np.append(rows, True)]],
        listed=table.listed[listed],
        position=table.position[rows],
        repeated=np.zeros(np.count_nonzero(rows), np.bool_),
    )


def expand_defaults(table: RecoveryTable, topology: Topology, held: NDArray[np.bool_] | None = None) -> RecoveryTable:
    """Replace each default route of a table file with a row for each destination, or for those in `held` (bool[N])."""
    n = len(topology.brokers)
    is_default = table.to == n
    if not is_default.any():
        return table
    destinations = range(n) if held is None else np.flatnonzero(held).tolist()
    routes = [
        PatternRoute(
            position=int(table.position[row]),
            precedence=Precedence("*", None),
            locations=[int(table.broker[row])],
            destinations=destinations,
            via=int(table.via[row]),
            colours=tuple(table.listed[table.start[row] : table.start[row + 1]].tolist()),
            inverted=bool(table.inverted[row]),
        )
        for row in np.flatnonzero(is_default).tolist()
    ]
    rows = np.flatnonzero(~is_default)
    sets = ColourSets(table.inverted[rows], *gather(table.start, table.listed, rows))
    exact = RouteArrays(table.broker[rows], table.to[rows], table.via[rows], sets, table.position[rows])
    return table_of_arrays(expanded_routes(routes, exact, n, topology.colours), table.colours, exact=rows.size)
