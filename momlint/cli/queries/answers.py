"""Holds the answer of ``trace`` or ``why`` for bridged brokers, and formats its tables."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.columns import aligned
from momlint.findings import span_object

if TYPE_CHECKING:
    from momlint.answers.records import BrokerDelivery, ReplayedRoute
    from momlint.cli.queries.chains import Chain
    from momlint.tools.flow.topology import SourceLine

#: Limits for text output: rows per table, and characters per source line.
_MAX_ROWS, _MAX_TEXT = 200, 60


class MessageReach(NamedTuple):
    """The brokers that messages from `start` reach.

    `copies` holds the deliveries of one topic, including the original. `goal` is the broker that serves ``--to``.
    """

    start: int
    goal: int | None
    copies: Sequence[BrokerDelivery] = ()


class BridgedAnswer(NamedTuple):
    """The text and the JSON data of an answer. The conditions of each hop follow `lines`."""

    success: bool
    lines: list[str]
    data: dict[str, object]
    reach: MessageReach | None = None
    chains: Sequence[Chain] = ()
    #: The results of ``check`` for the routes to ``--to``.
    routes: Sequence[ReplayedRoute] = ()


def line_data(line: SourceLine, hop: str, reason: str) -> dict[str, object]:
    """Return the JSON form of a line that ``why`` lists."""
    data: dict[str, object] = {"kind": "link", "name": hop, "file": line.file, "span": span_object(line.span)}
    return data | {"text": line.text} | ({"reason": reason} if reason else {})


def shorten(text: str) -> str:
    """Cut a source line to the width of its column."""
    return text if len(text) <= _MAX_TEXT else text[: _MAX_TEXT - 3] + "..."


def table(rows: Iterable[Sequence[str]]) -> list[str]:
    """Align rows in indented columns, and count those beyond the limit."""
    everything = [*rows]
    lines = [f"  {line}" for line in aligned(everything[:_MAX_ROWS])]
    if len(everything) > _MAX_ROWS:
        lines.append(f"  and {len(everything) - _MAX_ROWS:,} more (--format json lists them all)")
    return lines
