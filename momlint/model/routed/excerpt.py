"""Describe recovery tables that were checked in blocks, so that no process has to hold all their routes.

A message uses only the routes to its own destination. Each block therefore reports which of its destinations have a
fault, and the rules then read only the routes to those destinations.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import reduce
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.phrasing import Phrase
from momlint.findings.verdict import EngineUse

#: The number of colours for which a transient loop is shown.
SHOWN_LOOPS = 20
#: The maximum number of entries to expand when making one colour the base of a block.
MAX_EXPANDED = 1 << 22


class RowGroup(NamedTuple):
    """A row group of a Parquet table.

    `before` counts the table's earlier rows. The group's destinations run from `lowest` to `highest`.
    """

    file: str
    group: int
    before: int
    rows: int
    lowest: int
    highest: int


@dataclass(frozen=True, slots=True)
class LoopSummary:
    """The transient loops of recovery tables, by colour.

    `colour` lists the colours that have a loop, ascending. `dest` holds the first looping destination of each, and
    `count` the number of its looping destinations. `cycles` holds a cycle for that first destination in each of the
    first `SHOWN_LOOPS` colours.
    """

    colour: NDArray[np.int64]
    dest: NDArray[np.int64]
    count: NDArray[np.int64]
    cycles: tuple[tuple[int, ...], ...] = ()

    @classmethod
    def joined(cls, parts: Sequence[LoopSummary]) -> LoopSummary:
        """Merge the summaries of several blocks."""
        none = np.zeros(0, np.int64)
        colour = np.concatenate([none, *(part.colour for part in parts)])
        dest = np.concatenate([none, *(part.dest for part in parts)])
        count = np.concatenate([none, *(part.count for part in parts)])
        order = np.lexsort((dest, colour))
        colours, first = np.unique(colour[order], return_index=True)
        dests = dest[order[first]]
        cycles = {
            (int(part.colour[index]), int(part.dest[index])): cycle
            for part in parts
            for index, cycle in enumerate(part.cycles)
        }
        shown = zip(colours[:SHOWN_LOOPS].tolist(), dests.tolist(), strict=False)
        return cls(colours, dests, np.add.reduceat(count[order], first), tuple(cycles[column] for column in shown))


@dataclass(frozen=True, slots=True)
class Deliveries:
    """The answer to a delivery query, and what `QueryRunner` recorded while it ran. `failing` is as in `Refuted`."""

    failing: NDArray[np.int64]
    engines: frozenset[str] = frozenset()
    confirmed: bool = True
    undecided: tuple[Phrase | str, ...] = ()
    disagreements: tuple[str, ...] = ()
    #: None if there was no pair to ask about.
    engine_use: EngineUse | None = None

    @classmethod
    def joined(cls, parts: Sequence[Deliveries]) -> Deliveries:
        """Merge the answers of several blocks."""
        asked = [part.engine_use for part in parts if part.engine_use is not None]
        return cls(
            np.sort(np.concatenate([part.failing for part in parts])),
            frozenset(engine for part in parts for engine in part.engines),
            all(part.confirmed for part in parts),
            tuple(dict.fromkeys(reason for part in parts for reason in part.undecided)),
            tuple(details for part in parts for details in part.disagreements),
            reduce(EngineUse.joined, asked) if asked else None,
        )


@dataclass(frozen=True, slots=True)
class BlockReport:
    """The result of checking one block of destinations and colours. All arrays are sorted sets of ids.

    - `faulty`: the destinations whose routes have a fault.
    - `consulted`: further destinations whose routes the rules must read.
    - `owners`: the brokers that have a route.
    - `unnamed`: the colours that have no route.
    - `required`, `unused`: the answers to the delivery query for the required pairs and for all other pairs.
    - `rebased`: an upper bound on the entries that `uncondense` expands.
    - `readable`: false if the tables have invalid content.
    - `lost`: the reason for each block that could not be checked.
    """

    faulty: NDArray[np.int64]
    consulted: NDArray[np.int64]
    owners: NDArray[np.int64]
    unnamed: NDArray[np.int64]
    required: Deliveries
    unused: Deliveries
    loops: LoopSummary
    rebased: int = 0
    readable: bool = True
    lost: tuple[Phrase | str, ...] = ()

    @property
    def usable(self) -> bool:
        """Return whether the report gives the same findings as a check of the whole tables."""
        return self.readable and self.rebased <= MAX_EXPANDED

    def needed_destinations(self, brokers: int) -> NDArray[np.bool_]:
        """Mark the destinations whose routes the rules read (bool[N])."""
        return np.isin(np.arange(brokers), np.union1d(self.faulty, self.consulted))

    @classmethod
    def joined(cls, parts: Sequence[BlockReport]) -> BlockReport:
        """Merge the reports of one or more blocks."""
        unnamed, times = np.unique(np.concatenate([part.unnamed for part in parts]), return_counts=True)
        return cls(
            faulty=np.unique(np.concatenate([part.faulty for part in parts])),
            consulted=np.unique(np.concatenate([part.consulted for part in parts])),
            owners=np.unique(np.concatenate([part.owners for part in parts])),
            unnamed=unnamed[times == len(parts)],  # the colours that have no route in any block
            required=Deliveries.joined([part.required for part in parts]),
            unused=Deliveries.joined([part.unused for part in parts]),
            loops=LoopSummary.joined([part.loops for part in parts]),
            rebased=sum(part.rebased for part in parts),
            readable=all(part.readable for part in parts),
            lost=tuple(reason for part in parts for reason in part.lost),
        )

    @classmethod
    def empty(cls, *, readable: bool = True, lost: tuple[str, ...] = ()) -> BlockReport:
        """Return the report of a block that was not checked."""
        none = np.zeros(0, np.int64)
        unanswered = Deliveries(none, confirmed=False, engine_use=EngineUse())
        return cls(
            faulty=none,
            consulted=none,
            owners=none,
            unnamed=none,
            required=unanswered,
            unused=unanswered,
            loops=LoopSummary.joined([]),
            readable=readable,
            lost=lost,
        )


class Excerpt(NamedTuple):
    """The merged report of all blocks of a table, and where to read the routes that the rules need."""

    pieces: Sequence[RowGroup]
    report: BlockReport
