"""Decides a `Network` by trying every failure and every placement of every store's copies."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from itertools import chain, combinations, product

from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.tolerated import Tolerate
from tests.prove.stores.networks import TOPIC, Network


def subsets(items, most):
    return chain.from_iterable(combinations(items, size) for size in range(most + 1))


def failures(network: Network) -> set[frozenset[str]]:
    """Return the failed members, links and other brokers of normal operation and of each declared failure."""
    promise = network.tolerate or Tolerate()
    nodes = {node for cluster in network.clusters for node in cluster.nodes}
    members = [member.name for cluster in network.clusters for member in cluster.members]
    units = [*members, *(broker for broker in network.brokers if broker not in nodes)]
    kinds = (network.links, promise.links), (units, promise.brokers), (network.groups.values(), promise.groups)
    tolerated = product(*(subsets(*kind) for kind in kinds))
    found = {frozenset(chain(links, alone, *groups)) for links, alone, groups in tolerated}
    return found | set(map(frozenset, network.colours.values()))


def states(cluster: Cluster, store: Store, failed: frozenset[str]) -> set[bool]:
    """Return whether a store is writable, under each placement of its copies."""
    holders = store.holders or tuple(member.name for member in cluster.members if not member.holds_nothing)
    return _states(holders, store.zones, store.copies, store.needs, failed.intersection(holders))


@cache
def _states(holders, zones, copies, needs, failed):
    placements = map(set, combinations(holders, copies))
    allowed = (placed for placed in placements if all(len(placed.intersection(zone)) <= 1 for zone in zones))
    return {len(placed - failed) >= needs for placed in allowed} or {False}


def topic_store(cluster: Cluster) -> list[Store]:
    named = {store.name: store for store in cluster.stores if store.is_topic}
    return [*filter(None, [named.get(TOPIC) or named.get("ord*") or cluster.default_topic])]


def stores_at_ends(network: Network, cluster: Cluster) -> list[Store]:
    if {network.publisher, network.subscriber}.isdisjoint(cluster.nodes):
        return []
    stores = topic_store(cluster)
    if network.queue is not None and network.subscriber in cluster.nodes:
        stores += [store for store in cluster.stores if store.name == network.queue]
    return [*stores, *(cluster.own_stores if stores else ()), *filter(None, [cluster.quorum])]


def effects(network: Network, cluster: Cluster) -> Iterator[tuple[Store, set[str]]]:
    """Yield each store with the links and brokers that stop with it."""
    onward = {link for link in network.links if link.split(">")[0] in cluster.nodes and cluster.default_topic}
    yield from ((store, onward) for store in topic_store(cluster))
    yield from ((store, {*store.links}) for store in cluster.stores)
    yield from ((own, onward.union(*(store.links for store in cluster.stores))) for own in cluster.own_stores)
    if cluster.quorum is not None:
        yield cluster.quorum, {*cluster.nodes}


def delivers(network: Network, stopped: frozenset[str]) -> bool:
    reached = [network.publisher] if network.publisher not in stopped else []
    for broker in reached:
        for link in network.links:
            tail, head = link.split(">")
            if tail == broker and link not in stopped and head not in stopped and head not in reached:
                reached.append(head)
    return network.subscriber in reached


def fault(network: Network, failed: frozenset[str]) -> str:
    """Return where a store breaks the requirement after a failure: ``end``, ``way`` or nowhere."""
    working = [own for own in network.clusters if any(member.name not in failed for member in own.members)]
    if any(False in states(own, store, failed) for own in working for store in stores_at_ends(network, own)):
        return "end"
    down = failed.union(*(own.nodes for own in network.clusters if own not in working))
    outcomes = {down}
    for own in working:
        for store, stopping in effects(network, own):
            possible = states(own, store, failed)
            outcomes = {stopped if works else stopped | stopping for stopped in outcomes for works in possible}
    return "way" if delivers(network, down) and not all(delivers(network, stopped) for stopped in outcomes) else ""


def faults(network: Network) -> set[str]:
    return {fault(network, failed) for failed in failures(network)} - {""}
