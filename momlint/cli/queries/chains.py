"""Formats the conditions of each hop of a route for ``momlint why``."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.answers.records import Crossing
from momlint.base.columns import aligned
from momlint.base.phrasing import arrow
from momlint.findings.verdict import Condition, Standing
from momlint.tools.flow.conditions import CheckedCondition, LinkConditions
from momlint.tools.flow.topology import OpenedTopology


class Chain(NamedTuple):
    """The conditions of one hop, in the order in which a message needs them."""

    source: str
    target: str
    link: str
    conditions: Sequence[CheckedCondition]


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
