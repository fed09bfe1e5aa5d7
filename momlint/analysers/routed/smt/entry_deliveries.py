"""Translate faulty routing entries into failed deliveries. `entries` defines the terms, and has the example.

There, the override of ``b`` in ``red`` is faulty. The normal hop of ``a`` leads to it, and ``red`` leaves that hop
alone. The delivery from ``a`` in ``red`` therefore fails. A delivery is the integer
``(colour * n + destination) * n + source``, for n brokers.
"""

from __future__ import annotations

from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.keys import Keys, Packing
from momlint.analysers.routed.overlay.ragged import among, distinct, ramp
from momlint.analysers.routed.smt.entries import NO_ENTRY, EntryGraph

if TYPE_CHECKING:
    from numpy.typing import NDArray


class EntryDeliveries:
    """Finds the deliveries that some entries of a graph decide."""

    def __init__(self, graph: EntryGraph) -> None:
        self._graph = graph

    def failing(self, trapped: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the deliveries that fail, given the entries from which messages never arrive."""
        graph = self._graph
        normal_cells = trapped[trapped < len(graph.normal_successors)]
        overrides = graph.override_keys[among(graph.override_entries, trapped)]
        return self._deliveries(normal_cells, self._decided_by(overrides))

    def exceeding(self, counts: NDArray[np.int64], bound: int) -> NDArray[np.int64]:
        """Return the deliveries that take more than `bound` hops, given the hops that remain from each entry."""
        graph = self._graph
        overrides = graph.override_keys
        spare_hops = bound - counts[graph.override_entries]
        if bound >= graph.broker_count - 1:
            # No path that arrives is longer than that, so only the entries that never arrive matter.
            never_arrives = spare_hops < 0
            overrides = overrides[never_arrives]
            spare_hops = spare_hops[never_arrives]
        normal_cells = np.flatnonzero(counts[: len(graph.normal_successors)] > bound)
        return self._deliveries(normal_cells, self._decided_by(overrides, spare_hops))

    def _deliveries(self, normal_cells: NDArray[np.int64], keys: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the queried deliveries from the cells whose normal path fails, and from the failing keys."""
        graph = self._graph
        script = graph.script
        normal_cells = normal_cells[graph.is_source[normal_cells]]
        cells, colour_indices = graph.keys.split(np.concatenate((keys, self._without_override(normal_cells))))
        colours = np.array(script.colours, np.int64)[colour_indices]

        # A normal path also fails in the plain colours, which change nothing for its destination.
        plain_colours = [script.plain[row] for row in graph.cells.first(normal_cells).tolist()]
        counts = np.array([len(plain) for plain in plain_colours], np.int64)
        cells = np.concatenate((cells, np.repeat(normal_cells, counts)))
        colours = np.concatenate((colours, np.fromiter(chain.from_iterable(plain_colours), np.int64)))

        rows, sources = graph.cells.split(cells)
        is_down = among(Packing(graph.broker_count).pack(colours, sources), self._failed_sources)
        is_queried = graph.is_source[cells] & ~is_down
        destinations = np.array(script.dests, np.int64)[rows[is_queried]]
        return Keys(graph.broker_count).pack(colours[is_queried], destinations, sources[is_queried])

    def _without_override(self, cells: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the key of each cell in each colour that affects its destination, but not its normal path."""
        if not len(cells):
            return cells
        graph = self._graph
        rows = graph.cells.first(cells)
        override_rows = graph.cells.first(graph.keys.first(graph.override_keys))
        overridden = np.sort(self._decided_by(graph.override_keys[among(override_rows, distinct(rows))]))
        positions, colours = np.nonzero(graph.script.differs[rows])
        keys: NDArray[np.int64] = graph.keys.pack(cells[positions], colours)
        return keys[~among(keys, overridden)]

    def _decided_by(self, keys: NDArray[np.int64], spare_hops: NDArray[np.int64] | None = None) -> NDArray[np.int64]:
        """Return the keys of some overrides, and of all cells for which one of them is the first on the path.

        The search follows the normal hops backwards. `spare_hops` omits the cells within so many hops of each override.
        """
        graph = self._graph
        if spare_hops is None:
            spare_hops = np.full(len(keys), -1)
        decided = [keys[spare_hops < 0]]
        while len(keys):
            senders, receivers = self._normal_hops
            cells, colours = graph.keys.split(keys)
            first_sender = np.searchsorted(receivers, cells)
            sender_counts = np.searchsorted(receivers, cells, side="right") - first_sender
            previous_cells = senders[np.repeat(first_sender, sender_counts) + ramp(sender_counts)]
            previous_keys = graph.keys.pack(previous_cells, np.repeat(colours, sender_counts))
            keeps_normal_hop = ~among(previous_keys, graph.override_keys)
            keys = previous_keys[keeps_normal_hop]
            spare_hops = np.repeat(spare_hops, sender_counts)[keeps_normal_hop] - 1
            decided.append(keys[spare_hops < 0])
        return np.concatenate(decided)

    @cached_property
    def _normal_hops(self) -> tuple[NDArray[np.intp], NDArray[np.int64]]:
        """Return the sending and the receiving cell of each normal hop, sorted by the latter."""
        successors = self._graph.normal_successors
        senders = np.flatnonzero(successors != NO_ENTRY)
        senders = senders[np.argsort(successors[senders], kind="stable")]
        return senders, successors[senders]

    @cached_property
    def _failed_sources(self) -> NDArray[np.int64]:
        """Return the packed (colour, broker) of each source that is down in a colour, ascending."""
        packing = Packing(self._graph.broker_count)
        packed = [packing.pack(colour, broker) for colour, broker in self._graph.script.absent]
        return np.array(sorted(packed), np.int64)
