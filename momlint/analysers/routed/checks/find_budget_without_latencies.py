"""MOM603: reports the latency limits whose routes may take a link without a latency."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.unmeasured_budgets import unmeasured_budgets
from momlint.findings import Draft
from momlint.model.topology.resolved import Link, Topic


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for all such topics, at the first limit."""
    topology = context.topology
    timed = [topic for topic in topology.topics if topic.has_latency_budget]
    unstated = _unstated_hops(topology.links) if timed else {}
    if not unstated:
        return
    from momlint.analysers.routed.checks.probes import marked_walks

    names: set[str] = set()
    links: dict[str, Link] = {}
    for name, walk in marked_walks(context, [*map(_without_marks, timed)], _lacks_latency):
        names.add(name)
        links.update((link.id, link) for hop in pairwise(walk) for link in unstated.get(hop, ()))
    yield from unmeasured_budgets([topic for topic in timed if topic.name in names], [*links.values()])


def _lacks_latency(link: Link, head: int) -> bool:
    """Return whether the direction of a link that enters a broker has no latency."""
    is_forward = head == link.head or link.latency_ms_back is None
    return not (link.has_latency or (link.latency_ms if is_forward else link.latency_ms_back))


def _unstated_hops(links: Sequence[Link]) -> dict[tuple[int, int], list[Link]]:
    """Return the links without a latency from each broker to each neighbour."""
    hops = defaultdict(list)
    for link in links:
        if _lacks_latency(link, link.head):
            hops[link.tail, link.head].append(link)
        if not link.one_way and _lacks_latency(link, link.tail):
            hops[link.head, link.tail].append(link)
    return hops


def _without_marks(topic: Topic) -> Topic:
    """Return a topic for the probe. A limit that applies only in normal operation stays so."""
    from momlint.analysers.routed.checks.probes import NO_MARKS

    if topic.max_latency_ms is None:
        return replace(topic, normal_latency_ms=NO_MARKS)
    return replace(topic, max_latency_ms=NO_MARKS, normal_latency_ms=None)
