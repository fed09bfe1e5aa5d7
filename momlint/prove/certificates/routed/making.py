"""Builds certificate records from the path costs of a topology.

This module may use the overlay and all searches. The independent checker verifies each record before it is written.

A *record* is one topology's part of a certificate, and `form` describes it. Its ``distances`` are the costs of shortest
paths, and its ``walks`` those along the next hops. The *base* holds the costs without failures. A *cell* is
``dest * n + broker``, and a *key* is ``colour * n * n + cell``. Each colour here is one of the record's `States`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.errors import InputTooLarge
from momlint.base.progress import announce_step
from momlint.model.routed.blocks import LinkData, blocks
from momlint.model.routed.overlay import NO_HOP, Keys, Overlay, limit_entries
from momlint.model.routed.tables import only_entries, used_entries
from momlint.model.topology.uplinks import between_hubs, hub_routed
from momlint.prove.certificates.digests import seen_from
from momlint.prove.certificates.routed.checker import check_record, digest
from momlint.prove.certificates.routed.form import (
    CUT,
    HUBS_ONLY,
    MAX_LEVEL,
    NONE,
    ClaimedCosts,
    InvalidCertificate,
    dump,
    pack,
    write_potentials,
)
from momlint.prove.certificates.routed.inputs import States, needed_cells
from momlint.prove.routed.graph.cuts import disconnected_cells
from momlint.prove.routed.next_hops.build import build, failure_masks
from momlint.prove.routed.next_hops.costs import Potentials as WalkCosts
from momlint.prove.routed.next_hops.routing import with_routes
from momlint.prove.routed.next_hops.shortest_paths import ShortestPaths, heal_in_batches, solve

if TYPE_CHECKING:
    from momlint.model.topology import LoadedTopology
    from momlint.model.topology.resolved import Topology

#: The number of colours whose routes are compared in one batch.
_COLOURS = 256
#: A record omits the unrequired paths from non-transit brokers if there are this many. Fewer keep an older format.
MANY_PATHS = 10_000

#: The sorted keys of some routing entries, and a cost or a next hop for each.
_Entries = tuple[NDArray[np.int64], NDArray[Any]]


class RoutedCertificate(NamedTuple):
    """A serialised record, or None and the reason why the topology cannot be certified."""

    record: str | None
    reason: str = ""


def certify(loaded: LoadedTopology, overlay: Overlay, folder: str) -> RoutedCertificate:
    """Build and verify a topology's record for a certificate in `folder`.

    The digests come from reading the files again, while the claims come from the loaded topology. If a file changed in
    between, ``momlint verify`` checks the claims against the new content.
    """
    topology = loaded.topology
    assert topology is not None
    files = list(dict.fromkeys(source.file for source in loaded.sources))
    try:
        sources = [[seen_from(folder, file), digest(file)] for file in files]
        record = {"file": sources[0][0], "document": loaded.index, "sources": sources, **claims(topology, overlay)}
        # `form.write` recognises the format by this first field.
        if "leaves" in record:
            record = {"leaves": record["leaves"], **record}
        check_record(topology, record)
    except (InvalidCertificate, InputTooLarge) as error:
        return RoutedCertificate(None, f"{files[0]}: `{topology.name}` cannot be certified: {error}")
    return RoutedCertificate(dump(record))


def claims(topology: Topology, overlay: Overlay) -> dict[str, Any]:
    """Return the claims and path costs for a topology's certificate (see `momlint.prove.certificates.routed.form`).

    `overlay` covers the declared colours. Another is built if the record needs next hops that it lacks.
    """
    limit_entries(overlay.n, overlay.n)
    if not hub_routed(topology):
        covered = used_entries(overlay, overlay.pair_source, overlay.pair_dest)
        if np.count_nonzero(~covered) >= MANY_PATHS:
            return {"leaves": "required", **_claims(topology, overlay, covered)}
        return _claims(topology, overlay, np.ones_like(covered))
    core = between_hubs(topology)
    overlay, _ = build(core, routed=())
    covered = used_entries(overlay, overlay.pair_source, overlay.pair_dest)
    return {"leaves": HUBS_ONLY, **_claims(core, overlay, covered)}


def _claims(topology: Topology, overlay: Overlay, covered: NDArray[np.bool_]) -> dict[str, Any]:
    """Return the claims about the paths that `covered` (bool[dest, loc]) marks."""
    states = States.of(topology)
    has_static_routes = any(set(row.destinations) - {row.location} for row in topology.table_rows)
    is_computed = topology.recovery_rows is None and topology.protocol == "shortest-path" and not has_static_routes
    needs_hops = not (is_computed and topology.heals)
    if not needs_hops:
        failed_link, failed_broker = failure_masks(states.failed, overlay.links, overlay.n)
        overlay = replace(overlay.without_routes(), failed_link=failed_link, failed_broker=failed_broker)
    elif overlay.colours < len(states.failed):
        overlay, _ = build(topology, beyond=states.failed[overlay.colours :], routed=())
    solved = solve(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.arc_cost, overlay.transit)
    intact = ~(overlay.failed_link.any(axis=1) | overlay.failed_broker.any(axis=1))
    # No failure changes an entry that has no next hop.
    solved = replace(solved, next=np.where(covered, solved.next, NO_HOP))
    if needs_hops:
        overlay = only_entries(with_routes(overlay, *np.nonzero(covered)), covered)
    best, healed = _distances(overlay, covered, solved, with_hops=needs_hops)
    # Choose the costs that the record needs. `check_record` lists the cases.
    distances, walks = None, None
    everywhere = True
    if topology.recovery_rows is not None:
        walks = _path_costs(overlay, covered)
    elif topology.protocol == "shortest-path":
        distances = best if topology.heals else _without_changes(best)
        if has_static_routes or not (topology.heals or intact.all()):
            walks = _path_costs(overlay, covered)
    elif topology.heals:
        everywhere = bool(intact.all())
        distances = None if everywhere else best
        walks = _intact_path_costs(overlay, covered) if intact.any() else None
    else:
        walks = _path_costs(overlay, covered)
    levels = None if walks is None else _levels(overlay, walks, best, solved, healed, everywhere=everywhere)
    cut = _cut_pairs(overlay, covered, needed_cells(topology, states))
    declared = np.arange(overlay.colours) < states.colours
    return {
        "unit": str(solved.costs.unit),
        "claims": {
            "brokers": overlay.n,
            "colours": states.colours,
            "intact": states.intact,
            "promised": states.promised,
            "unspoken": states.unspoken,
            "pairs": len(overlay.pair_source),
            "cut_calm": int(cut[intact].sum()),
            "cut_failing": int(cut[~intact & declared].sum()),
            "cut_promised": int(cut[~intact & ~declared].sum()),
        },
        "distances": None if distances is None else write_potentials(distances),
        "walks": None if walks is None else write_potentials(walks),
        "levels": None if levels is None else pack(levels),
    }


def _distances(
    overlay: Overlay, covered: NDArray[np.bool_], solved: ShortestPaths, *, with_hops: bool
) -> tuple[ClaimedCosts, _Entries]:
    """Return the shortest distances in every colour, and the next hops that change if `with_hops` is true."""
    infinite = solved.costs.infinite
    base = np.where(solved.whole >= infinite, CUT, solved.whole).reshape(-1)
    base[~covered.reshape(-1)] = NONE
    costs: list[_Entries] = []
    hops: list[_Entries] = []
    for healed in heal_in_batches(solved, overlay.arc_link, overlay.failed_link, overlay.failed_broker):
        costs.append(_changes(overlay, base, healed.key, np.where(healed.whole >= infinite, CUT, healed.whole)))
        if with_hops:
            hops.append((healed.key[healed.changed], healed.next[healed.changed]))
    return _condensed(overlay, base, *_joined(costs)), _joined(hops)


def _joined(parts: Sequence[_Entries]) -> _Entries:
    if not parts:
        return np.zeros(0, np.int64), np.zeros(0, np.int64)
    return np.concatenate([key for key, _ in parts]), np.concatenate([value for _, value in parts])


def _path_costs(overlay: Overlay, covered: NDArray[np.bool_]) -> ClaimedCosts:
    """Return the path costs along the next hops in every colour."""
    network = LinkData(overlay)
    infinite = network.costs.infinite
    base = np.zeros(overlay.keys.cells, network.costs.whole.dtype)
    changes = []
    for block in blocks(overlay):
        announce_step("measuring the paths to broker", block.first, overlay.n)
        costs = WalkCosts.of(overlay, block, network)
        base.reshape(overlay.n, overlay.n)[block.first : block.last] = np.where(
            costs.base >= infinite, NONE, costs.base
        )
        changes.append(_changes(overlay, base, costs.key, np.where(costs.value >= infinite, NONE, costs.value)))
    intact = replace(
        overlay,
        failed_link=np.zeros_like(overlay.failed_link[:1]),
        failed_broker=np.zeros_like(overlay.failed_broker[:1]),
    )
    for _, cells in _cut_cells(intact, covered):
        base[cells] = CUT
    cut = [
        _changes(overlay, base, overlay.keys.in_colour(colour, cells), np.full(cells.size, CUT))
        for colour, cells in _cut_cells(overlay, covered)
    ]
    # If a key occurs twice, the first entry wins.
    keys, values = _joined([*cut, *changes])
    key, first = np.unique(keys, return_index=True)
    return _condensed(overlay, base, key, values[first])


def _intact_path_costs(overlay: Overlay, covered: NDArray[np.bool_]) -> ClaimedCosts:
    """Return the path costs in normal operation only."""
    intact = replace(
        overlay.with_deltas(slice(0)),
        failed_link=np.zeros_like(overlay.failed_link[:1]),
        failed_broker=np.zeros_like(overlay.failed_broker[:1]),
    )
    return _without_changes(replace(_path_costs(intact, covered), bounds=np.zeros(overlay.colours + 1, np.int64)))


def _without_changes(potentials: ClaimedCosts) -> ClaimedCosts:
    """Return the path costs without the changes that failures cause."""
    return ClaimedCosts(potentials.base, np.zeros_like(potentials.bounds), potentials.cells[:0], potentials.values[:0])


def _changes(overlay: Overlay, base: NDArray[Any], key: NDArray[np.int64], value: NDArray[Any]) -> _Entries:
    """Omit the path costs that a failure leaves unchanged, and those of failed brokers."""
    colour, cell = overlay.keys.colour_and_cell(key)
    dest, loc = overlay.keys.split_cell(cell)
    end_failed = overlay.failed_broker[colour, dest] | overlay.failed_broker[colour, loc]
    kept = np.flatnonzero(~end_failed & (dest != loc) & np.asarray(value != base[cell], bool))
    return key[kept], value[kept]


def _condensed(overlay: Overlay, base: NDArray[Any], key: NDArray[np.int64], value: NDArray[Any]) -> ClaimedCosts:
    """Divide the sorted `_changes` by colour."""
    bounds = np.searchsorted(key, overlay.keys.in_colour(np.arange(overlay.colours + 1), 0))
    return ClaimedCosts(base, bounds, overlay.keys.cell_of(key), value)


def _cut_cells(overlay: Overlay, covered: NDArray[np.bool_]) -> Iterator[tuple[int, NDArray[np.int64]]]:
    """Yield each colour that disconnects brokers, with the (destination, broker) indices that have no path.

    Failed brokers are omitted, and so are the paths that the record does not cover.
    """
    for colour, cells in disconnected_cells(overlay, np.arange(overlay.colours)):
        dest, loc = overlay.keys.split_cell(cells)
        failed = overlay.failed_broker[colour]
        yield colour, cells[covered[dest, loc] & ~(failed[dest] | failed[loc])]


def _cut_pairs(overlay: Overlay, covered: NDArray[np.bool_], needed: Sequence[NDArray[np.bool_]]) -> NDArray[np.int64]:
    """Count the `needed` broker pairs that each colour disconnects while both ends are up (int64[C])."""
    count = np.zeros(overlay.colours, np.int64)
    for colour, cells in _cut_cells(overlay, covered):
        count[colour] = np.count_nonzero(needed[colour][cells])
    return count


def _levels(
    overlay: Overlay,
    walks: ClaimedCosts,
    best: ClaimedCosts,
    solved: ShortestPaths,
    healed: _Entries,
    *,
    everywhere: bool,
) -> NDArray[np.int64]:
    """Return what the certificate can claim for each destination: delivery, shortest paths or exact next hops.

    The result is int64[N]; see `form.Record`.

    The level covers all states if `everywhere` is true, and otherwise only the states without failures.
    """
    n, keys = overlay.n, overlay.keys
    shortest = (walks.base == best.base).reshape(n, n).all(axis=1)
    hop, best_hop = overlay.base.reshape(-1), solved.next.reshape(-1)
    reached = best.base > 0
    smallest = ~((hop != best_hop) & reached).reshape(n, n).any(axis=1)
    compared = overlay.colours if everywhere else 0
    for first in range(0, compared, _COLOURS):
        last = min(first + _COLOURS, compared)
        distances = _by_key(best, keys, first, last)
        # ``NONE - 1`` is no cost and no broker, so it stands for an entry that a table lacks.
        shortest[keys.dest_of(_differing(_by_key(walks, keys, first, last), distances, NONE - 1))] = False
        # An entry for an unreachable destination does not affect the level.
        actual = _in_colours((overlay.delta_key, overlay.delta_next), keys, first, last)
        expected = _in_colours(healed, keys, first, last)
        key = _differing(actual, expected, NONE - 1)
        colour, cell = keys.colour_and_cell(key)
        actual_hop, expected_hop = _look_up(actual, key, hop[cell]), _look_up(expected, key, best_hop[cell])
        value = _look_up(distances, key, best.base[cell])
        dest, loc = keys.split_cell(cell)
        alive = ~(overlay.failed_broker[colour, dest] | overlay.failed_broker[colour, loc])
        smallest[dest[alive & np.asarray(value > 0, bool) & (actual_hop != expected_hop)]] = False
    return np.where(shortest, np.where(smallest, MAX_LEVEL, 1), 0)


def _by_key(potentials: ClaimedCosts, keys: Keys, first: int, last: int) -> _Entries:
    """Return the costs that differ from the base in a half-open range of colours."""
    bounds = potentials.bounds[first : last + 1]
    colour, part = np.repeat(np.arange(first, last), np.diff(bounds)), slice(bounds[0], bounds[-1])
    return keys.in_colour(colour, potentials.cells[part]), potentials.values[part]


def _in_colours(entries: _Entries, keys: Keys, first: int, last: int) -> _Entries:
    """Return the entries in a half-open range of colours."""
    key, value = entries
    part = slice(*np.searchsorted(key, keys.in_colour(np.array((first, last)), 0)))
    return key[part], value[part]


def _differing(first: _Entries, second: _Entries, absent: int) -> NDArray[np.int64]:
    """Return the routing entries that differ between two tables or occur in only one, as packed integers."""
    both: NDArray[np.int64] = np.sort(np.concatenate((first[0], second[0])))
    key = both[np.diff(both, prepend=-1) > 0]
    differs: NDArray[np.bool_] = np.asarray(_look_up(first, key, absent) != _look_up(second, key, absent), bool)
    return key[differs]


def _look_up(pairs: _Entries, key: NDArray[np.int64], default: NDArray[Any] | int) -> NDArray[Any]:
    """Look up routing entries in a sorted table, and return `default` for the missing ones."""
    if not pairs[0].size:
        return np.broadcast_to(np.asarray(default), key.shape)
    place = np.minimum(np.searchsorted(pairs[0], key), pairs[0].size - 1)
    return np.where(pairs[0][place] == key, pairs[1][place], default)
