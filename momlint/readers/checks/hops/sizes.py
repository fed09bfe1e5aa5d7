"""Checks that a link's message size limit is not lower than the limits of both its ends (MOM811)."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.network import Link, Network
from momlint.model.network.outcomes import ConditionOutcome, Subject
from momlint.readers.checks.hops.bottlenecks import bottleneck_outcomes


def size_outcomes(network: Network) -> Iterator[tuple[Subject, ConditionOutcome]]:
    """Yield an outcome for each link that has a size limit, if both of its ends state theirs."""
    limited = {
        network.peers.name(broker.id, node.key): (broker, limit)
        for broker in network.brokers.values()
        for node in broker.nodes
        if (limit := node.size_limit) is not None
    }
    if not limited:
        return
    for link in network.all_links():
        if link.route.size_limit is not None and link.tail in limited and link.head in limited:
            ends = limited[link.tail], limited[link.head]
            yield (link.owner.id, link.route.at), _outcome(link, link.route.size_limit, ends)
    yield from bottleneck_outcomes(network, limited)


def _outcome(link: Link, limit: SizeLimit, ends: tuple[tuple[Broker, SizeLimit], ...]) -> ConditionOutcome:
    owner = link.owner
    expected = min(end.size for _, end in ends)
    if limit.size >= expected:
        return ConditionOutcome(
            Condition.ACCEPT, Standing.MET, f"the link carries {limit.size:,} bytes", owner, limit.at
        )
    message = phrase("link-size-limit", limit=limit.size, source=link.tail, target=link.head, expected=expected)
    related = [broker.related(end.at, f"`{end.setting}` allows {end.size:,} bytes") for broker, end in ends]
    if limit.at != link.route.at:
        related.append(owner.related(link.route.at, "the link"))
    problem = Problem(
        "MOM811",
        limit.at.span,
        message,
        f"set `{limit.setting}` to at least {expected}",
        related=tuple(related),
        file=owner.file_of(limit.at),
        label="larger messages stop here",
    )
    return ConditionOutcome(
        condition=Condition.ACCEPT, standing=Standing.BROKEN, reason=message, broker=owner, at=limit.at, problem=problem
    )
