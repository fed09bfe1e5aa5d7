"""Reports the links and brokers that lack a setting on which a requirement depends.

    MOM603   a route with a latency limit may take a link without a latency
    MOM511   a route that must survive the loss of a zone or site may pass a relay that has none

Both rules *mark* such hops, and `marked_walks` finds the routes that may take one. The rules about latency limits
already follow every path that a message may take: in each scenario and tolerated failure, over each uplink, and for
each way to break a tie. A *probe* is a copy of the topology in which a marked hop takes 1 ms, and everything else takes
none. A route exceeds a limit of 0.5 ms there exactly if it may take such a hop.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import Final, TypeAlias

from momlint.base.errors import InputTooLarge
from momlint.findings import Draft
from momlint.model.topology.resolved import UNLISTED, Link, Topic
from momlint.model.topology.service_levels import ServiceLevel
from momlint.prove.routed.confirm import QueryRunner
from momlint.rules.failures import unmeasured_budgets
from momlint.rules.interface import Request
from momlint.rules.routed import budgets, routes
from momlint.rules.routed.context import CheckContext
from momlint.rules.routed.service_levels import contexts_of

#: Says whether a link is marked in the direction that enters a broker.
IsMarked: TypeAlias = Callable[[Link, int], bool]
#: The limit of a topic whose routes must take no marked hop.
NO_MARKS: Final = 0.5
_ADVICE: Final = "give each link its `latency_ms`, and each relay its `zone` or `site`, so that no search is needed"
_CHECKS: Final = budgets.find_latency_budget_exceeded, budgets.find_tie_exceeds_budget, routes.only_findings


def find_budget_without_latencies(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for all topics whose routes may take a link without a latency, at the first limit."""
    topology = context.topology
    timed = [topic for topic in topology.topics if topic.has_latency_budget]
    unstated = _unstated_hops(topology.links) if timed else {}
    if not unstated:
        return

    names: set[str] = set()
    links: dict[str, Link] = {}
    for name, walk in marked_walks(context, [*map(_without_marks, timed)], _lacks_latency):
        names.add(name)
        links.update((link.id, link) for hop in pairwise(walk) for link in unstated.get(hop, ()))
    yield from unmeasured_budgets([topic for topic in timed if topic.name in names], [*links.values()])


def find_relay_without_location(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each written broker and missing key."""
    if any(group.noun in ("zone", "site") for group in context.topology.groups):
        from momlint.rules.failures import unlocated_relays

        yield from unlocated_relays(context.topology, partial(_relays, context))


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
    if topic.max_latency_ms is None:
        return replace(topic, normal_latency_ms=NO_MARKS)
    return replace(topic, max_latency_ms=NO_MARKS, normal_latency_ms=None)


def _relays(
    context: CheckContext, levels: Sequence[ServiceLevel], brokers: Collection[int]
) -> Iterator[tuple[int, str]]:
    """Yield those of some `brokers` that pass on a topic, each with its name. Each topic shows one path."""
    topology = context.topology
    neighbours: dict[int, set[int]] = defaultdict(set)
    for link in topology.links:
        neighbours[link.tail].add(link.head)
        neighbours[link.head].add(link.tail)
    marked = {broker for broker in brokers if topology.brokers[broker].transit and len(neighbours[broker]) > 1}
    if not marked:
        return

    # Each hop into such a broker is marked. A subscriber on one is no relay, so its limit allows one marked hop.
    # Each probe is named by its position, because one topic may need two. `names` leads back to the topic.
    probes: list[Topic] = []
    names = {}
    for topic in (topic.with_wildcard_subscribers() for level in levels for topic in level.topics):
        for allowed in (0, 1):
            subscribers = tuple(broker for broker in topic.subscribers if (broker in marked) == allowed)
            if subscribers:
                name = str(len(probes))
                names[name] = topic.name
                own = replace(topic, name=name, subscribers=subscribers, subscriber_index=[UNLISTED] * len(subscribers))
                probes.append(replace(own, max_latency_ms=allowed + NO_MARKS, normal_latency_ms=None))
    for name, walk in marked_walks(context, probes, lambda _, head: head in marked):
        yield from ((broker, names[name]) for broker in walk[1:-1] if broker in marked)


def marked_walks(
    context: CheckContext, topics: Sequence[Topic], is_marked: IsMarked
) -> Iterator[tuple[str, list[int]]]:
    """Yield the name of each topic with more marked hops than its latency limit, and the brokers of such a path.

    Raises `InputTooLarge` if the search does not finish.
    """
    topology = context.topology
    links = []
    for link in topology.links:
        back = None if link.one_way else float(is_marked(link, link.tail))
        links.append(replace(link, latency_ms=float(is_marked(link, link.head)), latency_ms_back=back))
    probe = replace(
        topology,
        brokers=[replace(broker, processing_ms=0.0) for broker in topology.brokers],
        links=links,
        topics=[replace(topic, max_hops=None) for topic in topics],
    )
    ask = QueryRunner("graph", context.ask.timeout)
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    _, levels = contexts_of(probe, ask, Request(lambda _: True, engine="graph"), is_large=True)
    for _, level in levels:
        for draft in (draft for check in _CHECKS for draft in check(level)):
            is_late = draft.code == "MOM601" or draft.data.get("measure") == "latency"
            if is_late and draft.witness is not None:
                yield str(draft.data["topic"]), [numbers[name] for name in draft.witness.walk]
    if ask.undecided:
        raise InputTooLarge(ask.undecided[0][1], _ADVICE)
