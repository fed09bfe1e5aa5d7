"""Scan blocks of destinations for detours, failed hops and transient loops.

The results are plain numeric arrays, so that worker processes can return them.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.columns import DestinationBlock, LinkData, towards
from momlint.analysers.routed.overlay.excerpt import SHOWN_LOOPS, LoopSummary
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay
from momlint.analysers.routed.overlay.potentials import Potentials, dead_base_entries
from momlint.analysers.routed.overlay.ragged import Finder, distinct
from momlint.analysers.routed.overlay.transients import LoopEntries, MixedLoops, closes, joined, loop_entries_in
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, phrase

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

#: ``longer`` finds delivering entries for destinations that have a detour. ``dead`` finds entries over failed hops.
#: ``loops`` finds transient loops (`momlint.analysers.routed.overlay.transients`, phase ``back``).
SweepKind: TypeAlias = Literal["longer", "dead", "loops"]


@dataclass(frozen=True, slots=True)
class SweepResult:
    """The routing entries found by scanning one block of destinations.

    ``longer`` fills only `key`, sorted. ``dead`` fills `key` and `row`, base entries first. ``loops`` fills the sorted
    `key` and the successor indices `before` and `after` (-1 for none). `undecided` gives the reason if the scan did not
    finish.
    """

    key: NDArray[np.int64]
    row: NDArray[np.int32]
    before: NDArray[np.int32]
    after: NDArray[np.int32]
    undecided: str | None = None


def undecided_sweep(reason: str) -> SweepResult:
    """Return an empty, undecided result for a block that could not be scanned."""
    none = np.zeros(0, np.int32)
    return SweepResult(np.zeros(0, np.int64), none, none, none, reason)


def sweep(kind: SweepKind, overlay: Overlay, block: DestinationBlock, network: LinkData) -> SweepResult:
    """Scan the destinations in `block` for the given kind of fault."""
    none = np.zeros(0, np.int32)
    if kind == "longer":
        return SweepResult(_longer(overlay, block, network), none, none, none)
    if kind == "dead":
        return SweepResult(*_dead(overlay, block, network), none, none)
    loop_entries = loop_entries_in(overlay, block, network)
    return SweepResult(
        overlay.keys.in_column(loop_entries.group, loop_entries.loc), none, loop_entries.before, loop_entries.after
    )


def loops_of(overlay: Overlay, parts: Sequence[SweepResult]) -> MixedLoops:
    """Merge the per-block results of a transient loop scan."""
    return joined(overlay, [_left_of(overlay, part) for part in parts])


def summary_of(loops: MixedLoops, name: Callable[[int], str], brokers: NDArray[np.int64] | None = None) -> LoopSummary:
    """Summarise the loops by colour. `name` names a broker in an error.

    `brokers` holds the original ids, if the loops are those of a subnetwork.
    """
    colours, first, counts = np.unique(loops.colour, return_index=True, return_counts=True)
    cycles = tuple(replayed(loops, index, name, brokers) for index in first[:SHOWN_LOOPS].tolist())
    dests = loops.dest[first].astype(np.int64) if brokers is None else brokers[loops.dest[first]]
    return LoopSummary(colours.astype(np.int64), dests, counts, cycles)


def replayed(
    loops: MixedLoops, index: int, name: Callable[[int], str], brokers: NDArray[np.int64] | None = None
) -> tuple[int, ...]:
    """Return the brokers on cycle `index`. Raise `ReplayError` if a hop matches neither routing table."""
    cycle = loops.cycle(index)
    is_closed = closes(loops.overlay, loops, index, cycle)
    if brokers is not None:
        cycle = tuple(brokers[list(cycle)].tolist())
    if not is_closed:
        raise ReplayError(phrase("transient-loop-not-replayed", walk=arrow([*map(name, cycle)])))
    return cycle


def _left_of(overlay: Overlay, part: SweepResult) -> LoopEntries:
    group, loc = overlay.keys.column_and_loc(part.key)
    return LoopEntries(group, loc.astype(np.int32), part.before, part.after)


def _longer(overlay: Overlay, block: DestinationBlock, network: LinkData) -> NDArray[np.int64]:
    """Return the delivering entries of every (colour, destination) in which some entry has a cheaper next hop."""
    potentials = Potentials.of(overlay, block, network)
    columns = distinct(overlay.keys.column_of(potentials.improvable))
    if not columns.size:
        return columns
    arrives = np.asarray(potentials.value < potentials.costs.infinite, bool)
    entries: NDArray[np.int64] = potentials.key[Finder(columns).has(overlay.keys.column_of(potentials.key)) & arrives]
    return entries


def _dead(overlay: Overlay, block: DestinationBlock, network: LinkData) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Return the keys and route indices of the entries whose hop has failed: base entries first, then deltas."""
    keys, part, hops = overlay.keys, towards(overlay, block), network.hops
    base = dead_base_entries(overlay, block, network)
    base = base[~Finder(part.delta_key).has(base)]
    colour, _, loc = keys.split(part.delta_key)
    hop = part.delta_next
    number = np.where((hop == NO_HOP) | (hop == loc), -1, hops.index[loc, np.maximum(hop, 0)])
    known = np.flatnonzero((number >= 0) & (part.delta_row != NO_ROW))
    dead = known[network.is_dead(colour[known], number[known])]
    rows = overlay.base_row.reshape(-1)[keys.cell_of(base)]
    return np.concatenate((base, part.delta_key[dead])), np.concatenate((rows, part.delta_row[dead]))
