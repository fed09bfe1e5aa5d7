"""Build certificate records from the path costs of a topology.

This module may use all of `momlint.analysers.routed.overlay`. The independent checker verifies each record before it is
written.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.digests import seen_from
from momlint.analysers.routed.certificate.claims import check_record, digest
from momlint.analysers.routed.certificate.form import (
    CUT,
    MAX_LEVEL,
    NONE,
    ClaimedCosts,
    InvalidCertificate,
    dump,
    pack,
    write_potentials,
)
from momlint.analysers.routed.certificate.given import States
from momlint.analysers.routed.overlay.arcs import components, is_two_way, reach
from momlint.analysers.routed.overlay.build import build
from momlint.analysers.routed.overlay.form import NO_ROW, Overlay
from momlint.analysers.routed.overlay.healing import Healed, heal
from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.paths import ShortestPaths, solve
from momlint.analysers.routed.overlay.potentials import Potentials as WalkCosts

if TYPE_CHECKING:
    from momlint.model.topology import LoadedTopology
    from momlint.model.topology.resolved import Topology

#: The number of colours whose connected components are computed in one batch.
_COLOURS = 256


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
        check_record(topology, record)
    except InvalidCertificate as error:
        return RoutedCertificate(None, f"{files[0]}: `{topology.name}` cannot be certified: {error}")
    return RoutedCertificate(dump(record))


def claims(topology: Topology, overlay: Overlay) -> dict[str, Any]:
    """Return the claims and path costs for a topology's certificate (see `momlint.analysers.routed.certificate.form`).

    `overlay` covers the declared colours. A larger overlay is built if the record covers more states.
    """
    states = States.of(topology)
    if overlay.colours < len(states.failed):
        overlay, _ = build(topology, beyond=states.failed[overlay.colours :])
    solved = solve(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.arc_cost, overlay.transit)
    intact = ~(overlay.failed_link.any(axis=1) | overlay.failed_broker.any(axis=1))
    healed = heal(solved, overlay.arc_link, overlay.failed_link, overlay.failed_broker)
    best = _distances(overlay, solved, healed)
    # Choose the costs that the record needs. `claims.check_record` lists the cases.
    distances, walks = None, None
    everywhere = True
    if topology.recovery_rows is not None:
        walks = _path_costs(overlay)
    elif topology.protocol == "shortest-path":
        distances = best if topology.heals else _without_changes(best)
        if (overlay.base_row != NO_ROW).any() or not (topology.heals or intact.all()):
            walks = _path_costs(overlay)
    elif topology.heals:
        everywhere = bool(intact.all())
        distances = None if everywhere else best
        walks = _intact_path_costs(overlay) if intact.any() else None
    else:
        walks = _path_costs(overlay)
    levels = None if walks is None else _levels(overlay, walks, best, solved, healed, everywhere=everywhere)
    cut = _cut_pairs(overlay)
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


def _distances(overlay: Overlay, solved: ShortestPaths, healed: Healed) -> ClaimedCosts:
    """Return the shortest distances in every colour."""
    infinite = solved.costs.infinite
    base = np.where(solved.whole >= infinite, CUT, solved.whole).reshape(-1)
    return _condensed(overlay, base, healed.key, np.where(healed.whole >= infinite, CUT, healed.whole))


def _path_costs(overlay: Overlay) -> ClaimedCosts:
    """Return the path costs along the next hops in every colour."""
    walk_costs = WalkCosts.of(overlay)
    infinite = walk_costs.costs.infinite
    base = np.where(walk_costs.base >= infinite, NONE, walk_costs.base).reshape(-1)
    intact = replace(
        overlay,
        failed_link=np.zeros_like(overlay.failed_link[:1]),
        failed_broker=np.zeros_like(overlay.failed_broker[:1]),
    )
    for _, cells in _cut_cells(intact):
        base[cells] = CUT
    cut = [np.zeros(0, np.int64)]
    cut += [colour * overlay.n**2 + cells for colour, cells in _cut_cells(overlay)]
    # If a key occurs twice, the first entry wins.
    keys = np.concatenate((*cut, walk_costs.key))
    values = np.concatenate(
        (np.full(keys.size - walk_costs.key.size, CUT), np.where(walk_costs.value >= infinite, NONE, walk_costs.value))
    )
    key, first = np.unique(keys, return_index=True)
    return _condensed(overlay, base, key, values[first])


def _intact_path_costs(overlay: Overlay) -> ClaimedCosts:
    """Return the path costs in normal operation only."""
    intact = replace(
        overlay.with_deltas(slice(0)),
        failed_link=np.zeros_like(overlay.failed_link[:1]),
        failed_broker=np.zeros_like(overlay.failed_broker[:1]),
    )
    return _without_changes(replace(_path_costs(intact), bounds=np.zeros(overlay.colours + 1, np.int64)))


def _without_changes(potentials: ClaimedCosts) -> ClaimedCosts:
    """Return the path costs without the changes that failures cause."""
    return ClaimedCosts(potentials.base, np.zeros_like(potentials.bounds), potentials.cells[:0], potentials.values[:0])


def _condensed(overlay: Overlay, base: NDArray[Any], key: NDArray[np.int64], value: NDArray[Any]) -> ClaimedCosts:
    """Store path costs compactly, omitting those that a failure leaves unchanged and those of failed brokers."""
    colour, cell = overlay.keys.colour_and_cell(key)
    dest, loc = overlay.keys.split_cell(cell)
    end_failed = overlay.failed_broker[colour, dest] | overlay.failed_broker[colour, loc]
    kept = np.flatnonzero(~end_failed & (dest != loc) & np.asarray(value != base[cell], bool))
    bounds = np.searchsorted(key[kept], overlay.keys.in_colour(np.arange(overlay.colours + 1), 0))
    return ClaimedCosts(base, bounds, cell[kept], value[kept])


def _cut_cells(overlay: Overlay) -> Iterator[tuple[int, NDArray[np.int64]]]:
    """Yield each colour that disconnects brokers, with the (destination, broker) indices that have no path.

    Failed brokers are omitted.
    """
    two_way = is_two_way(overlay)
    for first in range(0, overlay.colours, _COLOURS):
        colours = np.arange(first, min(first + _COLOURS, overlay.colours))
        labels = components(overlay, colours) if two_way else np.zeros((0, 0), np.int32)
        for place, colour in enumerate(colours.tolist()):
            alive = ~overlay.failed_broker[colour]
            if two_way:
                if np.unique(labels[place][alive]).size < 2:
                    continue  # most colours leave the network connected
                apart = labels[place][:, None] != labels[place]
            else:
                apart = ~reach(overlay, colour)
            yield colour, np.flatnonzero(apart & alive & alive[:, None])


def _cut_pairs(overlay: Overlay) -> NDArray[np.int64]:
    """Count the required broker pairs that each colour disconnects while both ends are up (int64[C])."""
    needed = np.zeros(overlay.keys.cells, bool)
    needed[overlay.keys.cell(overlay.pair_dest, overlay.pair_source)] = True
    count = np.zeros(overlay.colours, np.int64)
    for colour, cells in _cut_cells(overlay):
        count[colour] = np.count_nonzero(needed[cells])
    return count


def _levels(
    overlay: Overlay,
    walks: ClaimedCosts,
    best: ClaimedCosts,
    solved: ShortestPaths,
    healed: Healed,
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
    if everywhere:
        shortest[keys.dest_of(_differing(_by_key(walks, keys), _by_key(best, keys), NONE - 1))] = False
        # An entry for an unreachable destination does not affect the level.
        actual = overlay.delta_key, overlay.delta_next
        expected = healed.key[healed.changed], healed.next[healed.changed]
        key = _differing(actual, expected, NONE - 1)
        colour, cell = keys.colour_and_cell(key)
        actual_hop, expected_hop = _look_up(actual, key, hop[cell]), _look_up(expected, key, best_hop[cell])
        value = _look_up(_by_key(best, keys), key, best.base[cell])
        dest, loc = keys.split_cell(cell)
        alive = ~(overlay.failed_broker[colour, dest] | overlay.failed_broker[colour, loc])
        smallest[dest[alive & np.asarray(value > 0, bool) & (actual_hop != expected_hop)]] = False
    return np.where(shortest, np.where(smallest, MAX_LEVEL, 1), 0)


def _by_key(potentials: ClaimedCosts, keys: Keys) -> tuple[NDArray[np.int64], NDArray[Any]]:
    """Return the costs that differ from the base as a table: (sorted keys, costs)."""
    colour = np.repeat(np.arange(potentials.bounds.size - 1), np.diff(potentials.bounds))
    return keys.in_colour(colour, potentials.cells), potentials.values


def _differing(
    first: tuple[NDArray[np.int64], NDArray[Any]], second: tuple[NDArray[np.int64], NDArray[Any]], absent: int
) -> NDArray[np.int64]:
    """Return the routing entries that differ between two tables or occur in only one, as packed integers."""
    both: NDArray[np.int64] = np.sort(np.concatenate((first[0], second[0])))
    key = both[np.diff(both, prepend=-1) > 0]
    differs: NDArray[np.bool_] = np.asarray(_look_up(first, key, absent) != _look_up(second, key, absent), bool)
    return key[differs]


def _look_up(
    pairs: tuple[NDArray[np.int64], NDArray[Any]], key: NDArray[np.int64], default: NDArray[Any] | int
) -> NDArray[Any]:
    """Look up routing entries in a sorted table, and return `default` for the missing ones."""
    if not pairs[0].size:
        return np.broadcast_to(np.asarray(default), key.shape)
    place = np.minimum(np.searchsorted(pairs[0], key), pairs[0].size - 1)
    return np.where(pairs[0][place] == key, pairs[1][place], default)
