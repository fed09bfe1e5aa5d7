"""Holds the answer of ``trace`` or ``why`` for bridged brokers, and formats the tables of both commands.

A `Chain` lists the conditions of a hop for ``why``, such as the connection and the login.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.answers.records import Crossing
from momlint.base.columns import aligned
from momlint.base.phrasing import arrow
from momlint.findings import span_object
from momlint.findings.verdict import Condition, Standing
from momlint.tools.flow.conditions import CheckedCondition, LinkConditions
from momlint.tools.flow.topology import OpenedTopology

if TYPE_CHECKING:
    from momlint.answers.records import BrokerDelivery, ReplayedRoute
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


class Chain(NamedTuple):
    """The conditions of one hop, in the order in which a message needs them."""

    source: str
    target: str
    link: str
    conditions: Sequence[CheckedCondition]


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


def chains_of(topology: OpenedTopology, crossings: Iterable[Crossing]) -> list[Chain]:
    """Return the chain of each hop that broker configuration declares."""
    conditions = LinkConditions(topology.opened, topology.loaded)
    chains = []
    for crossing in crossings:
        by_condition = {entry.condition: entry for entry in conditions.of(crossing.link)}
        if not by_condition:
            continue
        if crossing.obstacle or Condition.FILTER not in by_condition:
            by_condition[Condition.FILTER] = _filter(topology, crossing)
        ordered = [by_condition[condition] for condition in Condition if condition in by_condition]
        chains.append(Chain(crossing.source, crossing.target, crossing.link, ordered))
    return chains


def _filter(topology: OpenedTopology, crossing: Crossing) -> CheckedCondition:
    line = topology.line(crossing.place)
    standing = Standing.BROKEN if crossing.obstacle else Standing.MET
    reason = crossing.obstacle or "the link forwards the message"
    return CheckedCondition(Condition.FILTER, standing, reason, line.file, line.span.start.line)


def broken_conditions(chains: Iterable[Chain]) -> list[CheckedCondition]:
    """Return the conditions that some hops do not meet."""
    return [entry for chain in chains for entry in chain.conditions if entry.standing is Standing.BROKEN]


def chain_lines(chains: Sequence[Chain]) -> Iterator[str]:
    """Yield a heading and a table for each hop."""
    for chain in chains:
        yield f"Conditions of {arrow((chain.source, chain.target))}:"
        rows = [(entry.condition, entry.standing, entry.location, entry.reason) for entry in chain.conditions]
        yield from (f"  {line}" for line in aligned(rows))


def chain_data(chains: Sequence[Chain]) -> dict[str, object]:
    """Return the JSON key of the chains, if there are any."""
    hops = [
        {
            "from": chain.source,
            "to": chain.target,
            "link": chain.link,
            "conditions": [entry.plain() for entry in chain.conditions],
        }
        for chain in chains
    ]
    return {"hops": hops} if hops else {}
