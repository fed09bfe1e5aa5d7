"""Build the array that finds a broker's route by destination and colour in constant time."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.super_tables import RecoveryTable


@dataclass(frozen=True, slots=True)
class LookUp:
    """One broker's look-up arrays, with a row per destination and a column per colour.

    `address` (uint[N, C]) is the 1-based row in the broker's super routing table. It is 0 if no row applies, and for
    the broker itself. `next_hop` (int[N, C]) is that row's next hop, `NO_HOP` if no row applies, or the broker itself
    for local delivery. Both arrays are contiguous and use the smallest dtype, so that more fits into the CPU cache.
    """

    broker: int
    address: NDArray[np.unsignedinteger[Any]]
    next_hop: NDArray[np.signedinteger[Any]]


def look_up(table: RecoveryTable, broker: int, n: int) -> LookUp:
    """Build the look-up arrays of `broker` in a network of `n` brokers. If rows overlap, the first wins."""
    rows = np.flatnonzero(table.broker == broker)
    address = np.zeros((n, table.colours), np.min_scalar_type(rows.size))
    # The smallest dtype that holds -1 (no hop) and the last broker.
    next_hop = np.full((n, table.colours), NO_HOP, np.min_scalar_type(-max(n, 2)))
    for number in range(rows.size, 0, -1):  # backwards, so that the first row wins
        row = int(rows[number - 1])
        to, colours = table.to[row], table.colours_of(row)
        address[to, colours] = number
        next_hop[to, colours] = table.via[row]
    address[broker] = 0
    next_hop[broker] = broker
    return LookUp(broker, address, next_hop)
