"""Applies the `Wiring` of links, once the requirements and the failures of a bridged topology are known."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.base.decimals import decimal_of
from momlint.model.facts.wiring import WireNeed
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolution.hub_clusters import HubClusters
from momlint.model.topology.resolution.possible_failures import PossibleFailures
from momlint.model.topology.resolution.refused_subscriptions import with_refusals
from momlint.model.topology.resolution.staying_links import with_staying_links
from momlint.model.topology.resolved import Link, Topology


def complete_links(topology: Topology, membership: ClusterMembership, written: int) -> None:
    """Add to the links where they may be, and what they then do. See `with_staying_links` for `written`."""
    links = topology.links
    if not any(link.wiring.noun for link in links):
        topology.links, assumed = with_staying_links(topology, links, membership, written)
        topology.assumed_returns |= assumed
        return
    links = _through_entries(topology, with_refusals(topology))
    failures = PossibleFailures(topology, membership)
    intact = PossibleFailures(replace(topology, tolerate=None, colours=()), membership)
    links = HubClusters(topology, links, intact, may_pool=True).with_fault_pools()

    def placed(*, may_pool: bool) -> tuple[list[Link], set[str]]:
        at_hubs = HubClusters(topology, links, failures, may_pool=may_pool).links()
        return with_staying_links(topology, at_hubs, membership, written)

    has_budget = any(topic.has_latency_budget or topic.max_hops is not None for topic in topology.topics)
    topology.links, assumed = placed(may_pool=not (has_budget or topology.specs))
    topology.assumed_returns |= assumed
    if any(link.wiring.pools for link in topology.links):
        topology.links_without_pools, assumed = placed(may_pool=False)
        topology.assumed_returns |= assumed


def _through_entries(topology: Topology, links: Sequence[Link]) -> list[Link]:
    """Give each link with `Wiring.entries` the wires and the latency of the worst path that it stands for."""
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    direct = {(link.tail, link.head): link for link in reversed(links) if link.wiring.noun and not link.wiring.needs}
    result = []
    for link in links:
        paths = []
        for name in link.wiring.entries:
            entry = numbers.get(name, -1)
            first, second = direct.get((link.tail, entry)), direct.get((entry, link.head))
            if first is not None and second is not None:
                paths.append((first, second))
        result.append(_with_paths(topology, link, paths) if paths else link)
    return result


def _with_paths(topology: Topology, link: Link, paths: Sequence[tuple[Link, Link]]) -> Link:
    """Return a link that may also take some paths of two links."""
    needs, gap, delays = [*link.wiring.needs], link.wiring.latency_gap, set()
    for first, second in paths:
        entry = topology.brokers[first.head]
        needs.append(WireNeed(second.wire or second.id, via=entry.id))
        delays.add((first.latency_ms, entry.processing_ms, second.latency_ms))
        for part in (first, second):
            if not (part.has_latency or part.latency_ms or gap == "discovered"):
                gap = "discovered" if part.wiring.is_discovered else "unstated"
    latency = max(float(sum(map(decimal_of, parts))) for parts in delays)
    wiring = link.wiring._replace(needs=tuple(needs), latency_gap=gap)
    return replace(link, wiring=wiring, latency_ms=max(link.latency_ms, latency))
