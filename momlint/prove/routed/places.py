"""Looks up the names and source locations of a topology's brokers, routes, topics and colours."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, overload

import numpy as np

from momlint.base.phrasing import joined, phrase
from momlint.findings import Place
from momlint.model.routed.arcs import Elements
from momlint.model.routed.arrays import segment_starts
from momlint.model.routed.overlay import NO_ROW

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.excerpt import BlockReport
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.recovery_tables import FileRows, RecoveryTable
    from momlint.model.topology.resolved import RecoveryRow, TableRow, Topic, Topology


class SourceMap:
    """Maps the numeric ids of the routing model to names and source locations."""

    def __init__(self, topology: Topology, overlay: Overlay) -> None:
        self.topology = topology
        self.overlay = overlay

    def name(self, broker: int) -> str:
        """Return the broker's id as the user wrote it."""
        return self.topology.brokers[broker].id

    def names(self, brokers: Iterable[int]) -> tuple[str, ...]:
        """Return the ids of the brokers as the user wrote them."""
        return tuple(self.name(broker) for broker in brokers)

    def colour_name(self, colour: int) -> str | None:
        """Return the colour's name, or None if the colour is not declared (see `ImpliedFailures`)."""
        return self.topology.colours[colour].name if colour < self.named_colours else None

    @property
    def named_colours(self) -> int:
        """Return the number of declared colours, which come before those that momlint adds."""
        return len(self.topology.colours) if self.topology.colours_declared else 0

    def failed_names(self, colour: int) -> tuple[str, ...]:
        """Name the failed links and brokers of a colour that momlint added; empty for a declared colour."""
        if colour < self.named_colours:
            return ()
        overlay = self.overlay
        links = np.flatnonzero(overlay.failed_link[colour]).tolist()
        return (
            *(self.topology.links[link].id for link in links),
            *self.names(np.flatnonzero(overlay.failed_broker[colour]).tolist()),
        )

    def when(self, colour: int) -> str:
        """Describe a colour as a condition, such as ``in colour `x``` or ``when link `1--2` fails``."""
        if colour < self.named_colours:
            return phrase("in-colour", colour=self.colour_name(colour))
        links = np.flatnonzero(self.overlay.failed_link[colour]).tolist()
        brokers = np.flatnonzero(self.overlay.failed_broker[colour]).tolist()
        return self.when_failed(links, brokers)

    def when_failed(self, links: list[int], brokers: list[int]) -> str:
        """Like `when`, for a failure without a colour."""
        if not links and not brokers:
            return phrase("nothing-failed")
        return phrase(
            "when-failed",
            failed=self.failure_words(links, brokers),
            verb="fails" if len(links + brokers) == 1 else "fail",
        )

    def unnamed(self, colour: int) -> str:
        """Describe the failure in a colour that momlint added, with a leading space; empty for other colours."""
        return f" {self.when(colour)}" if self.failed_names(colour) else ""

    @property
    def rows_are_recovery(self) -> bool:
        """Return whether the routes come from ``failures.recovery`` rather than ``routing.tables``."""
        return self.topology.recovery_rows is not None

    def is_whole(self, *sections: str) -> bool:
        """Return whether all the given sections were read completely."""
        return self.topology.incomplete.isdisjoint(sections)

    @property
    def has_rows(self) -> bool:
        """Return whether the topology has any configured routes."""
        return bool(self.topology.recovery_rows) or (not self.rows_are_recovery and bool(self.topology.table_rows))

    def row_place(self, row: int) -> Place:
        """Return the source location of a configured route. `row` must not be `NO_ROW`."""
        if self.topology.recovery_rows is not None:
            return self.topology.recovery_rows[row].place
        return self.topology.table_rows[row].place

    def row_hop(self, row: int) -> tuple[int, int]:
        """Return the broker that owns the route, and the route's next hop."""
        if self.recovery_table is not None:
            return int(self.recovery_table.broker[row]), int(self.recovery_table.via[row])
        return self.topology.table_rows[row].location, self.topology.table_rows[row].via

    def tables_place(self, broker: int) -> Place:
        """Return the source location of the broker's routing table, or of the broker if it has no table."""
        return self._table_places.get(broker) or self.broker_place(broker)

    @cached_property
    def _table_places(self) -> dict[int, Place]:
        if self.file_rows is not None:
            return self.file_rows.table_places()
        rows: Sequence[TableRow | RecoveryRow] = self.topology.table_rows
        if self.topology.recovery_rows is not None and self.recovery_table is not None:
            # Patterns may stand for millions of rows, so read only the first of each run.
            rows = [self.topology.recovery_rows[row] for row in segment_starts(self.recovery_table.broker).tolist()]
        return {row.location: row.table_place for row in reversed(rows)}

    @cached_property
    def file_rows(self) -> FileRows | None:
        """Return the recovery routes if they come from a table file."""
        rows = self.topology.recovery_rows
        if rows is None:
            return None
        # Import lazily, because most topologies have no recovery tables.
        from momlint.model.routed.recovery_tables import FileRows

        return rows if isinstance(rows, FileRows) else None

    @property
    def block_report(self) -> BlockReport | None:
        """Return what workers found in the recovery tables, or None if this process checks the tables itself."""
        return None if self.file_rows is None else self.file_rows.report

    def broker_place(self, broker: int) -> Place:
        """Return the source location of the broker's declaration."""
        return self.topology.brokers[broker].declaration

    def subscriber_place(self, topic: int, broker: int) -> Place:
        """Return the source location of the broker in the topic's ``subscribers`` list."""
        return self.topology.topics[topic].subscriber_place(broker)

    @property
    def topology_place(self) -> Place:
        """Return the source location of the topology's ``momlint:`` key."""
        return self.topology.place

    @cached_property
    def recovery_table(self) -> RecoveryTable | None:
        """Return the routes of ``failures.recovery`` as arrays, or None if there are none."""
        rows = self.topology.recovery_rows
        if rows is None:
            return None
        from momlint.model.routed.recovery_tables import table_of_rows

        return table_of_rows(rows, self.overlay.colours)

    def has_row(self, row: int) -> bool:
        """Return whether `row` refers to a configured route rather than a computed entry."""
        return row != NO_ROW

    @property
    def tolerate_place(self) -> Place:
        """Return the source location of ``failures.tolerate``, or of the topology if that is absent."""
        tolerate = self.topology.tolerate
        return self.topology.place if tolerate is None or tolerate.place is None else tolerate.place

    def failure_words(self, links: Sequence[int], brokers: Sequence[int]) -> str:
        """Describe a failure, such as ``link `1--2` and broker `4``` or ``no failure``."""
        parts = [f"link `{self.topology.links[link].id}`" for link in links]
        parts += [f"broker `{self.name(broker)}`" for broker in brokers]
        return joined(parts) or "no failure"

    @cached_property
    def repeated_colours(self) -> dict[int, int]:
        """Map each duplicate colour to the first colour with the same failed links and brokers."""
        first: dict[tuple[tuple[int, ...], tuple[int, ...]], int] = {}
        repeated = {}
        for index, colour in enumerate(self.topology.colours):
            if not colour.incomplete:
                earlier = first.setdefault((colour.failed_links, colour.failed_brokers), index)
                if earlier != index:
                    repeated[index] = earlier
        return repeated

    @cached_property
    def merged_colours(self) -> list[tuple[int, tuple[str, ...]]]:
        """Return the colours that merge several tolerated failures, none of which has its own colour.

        A combination is valid if ``tolerate`` covers it, or if its single failures have their own colours.
        """
        tolerate = self.topology.tolerate
        if tolerate is None or not self.topology.needs_all_colours:
            return []
        single_links: set[int] = set()
        single_brokers: set[int] = set()
        for colour in self.topology.colours:
            if len(colour.failed_links) + len(colour.failed_brokers) == 1:
                single_links.update(colour.failed_links)
                single_brokers.update(colour.failed_brokers)
        groups = {(group.links, group.brokers) for group in self.topology.groups}
        elements = Elements.of(self.topology)
        tolerated_alone = set(elements.within(tolerate))
        merged = []
        for index, colour in enumerate(self.topology.colours):
            links, brokers = colour.failed_links, colour.failed_brokers
            if len(links) + len(brokers) < 2 or colour.incomplete or (links, brokers) in groups:
                continue
            if elements.promises(tolerate, links, brokers):
                continue
            bare_links = [link for link in links if tolerate.links and link not in single_links]
            bare_brokers = [
                broker
                for broker in brokers
                if elements.links + broker in tolerated_alone and broker not in single_brokers
            ]
            if len(bare_links) + len(bare_brokers) == len(links) + len(brokers):
                parts = [self.topology.links[link].id for link in bare_links]
                merged.append((index, (*parts, *self.names(bare_brokers))))
        return merged


class TopicNames(Sequence[str]):
    """A lazy sequence of topic names, in file order.

    One fault can affect tens of thousands of topics, but the text report shows only five. The sequence compares and
    pickles as a tuple of names.
    """

    __slots__ = ("_chosen", "_topics")

    def __init__(self, topics: Sequence[Topic], chosen: NDArray[np.int64]) -> None:
        """Select the `topics` at the indices in the one-dimensional array `chosen`."""
        self._topics = topics
        self._chosen = chosen

    def __len__(self) -> int:
        return len(self._chosen)

    @overload
    def __getitem__(self, index: int) -> str: ...
    @overload
    def __getitem__(self, index: slice) -> tuple[str, ...]: ...
    def __getitem__(self, index: int | slice) -> str | tuple[str, ...]:
        if isinstance(index, slice):
            return tuple(self._topics[position].name for position in self._chosen[index].tolist())
        return self._topics[int(self._chosen[index])].name

    def __iter__(self) -> Iterator[str]:
        topics = self._topics
        return (topics[position].name for position in self._chosen.tolist())

    def __eq__(self, other: object) -> bool:
        if isinstance(other, (tuple, TopicNames)):
            return len(self) == len(other) and tuple(self) == tuple(other)
        return NotImplemented

    def __hash__(self) -> int:
        return hash(tuple(self))

    def __repr__(self) -> str:
        return repr(tuple(self))

    def __reduce__(self) -> tuple[object, ...]:
        return tuple, (list(self),)
