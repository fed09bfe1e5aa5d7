"""Decides whether a link picks a hub cluster or one of its servers, and keeps the cluster from returning messages.

An *origin* is a leaf cluster, or a single leaf node. The servers of a hub cluster are *interchangeable* for it if no
result depends on the one that a link uses. All links of the origin then try them in the same order, so they need no
address choice among them. They also meet at one server, whose split horizon stops a returning message.

Otherwise each link keeps its own servers. The links of the origin then share a hop counter for that hub cluster, and a
message can cross only one of them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from typing import NamedTuple

from momlint.model.facts.choices import AddressChoice
from momlint.model.facts.wiring import Dialling, HubCluster, Variant
from momlint.model.topology.resolution.possible_failures import PossibleFailures
from momlint.model.topology.resolved import Link, Topology


class _Uplink(NamedTuple):
    """The end of a `link` that is in a hub cluster. `order` has the servers that it tries, with their clusters."""

    link: Link
    at_head: bool
    dialling: Dialling
    order: dict[int, HubCluster]

    @property
    def leaf_node(self) -> int:
        return self.link.tail if self.at_head else self.link.head

    @property
    def is_direct(self) -> bool:
        """Return whether the link is the leaf node's own, and no short cut for a path through it."""
        return not self.link.wiring.needs

    @property
    def choices(self) -> list[AddressChoice]:
        return [choice for choice in self.link.address_choices if choice.at_head == self.at_head]

    def servers_in(self, cluster: HubCluster) -> list[int]:
        return [server for server, own in self.order.items() if own == cluster]


class HubClusters:
    """The hub clusters of some `links`. Unless it `may_pool`, no servers count as interchangeable."""

    def __init__(
        self, topology: Topology, links: Sequence[Link], failures: PossibleFailures, *, may_pool: bool
    ) -> None:
        self._brokers, self._links = topology.brokers, links
        self._failures, self._may_pool = failures, may_pool
        #: The ends in each hub cluster, by their origin and that cluster.
        self._ends: dict[tuple[str, HubCluster], list[_Uplink]] = defaultdict(list)
        #: The ends of the links that each server dials, by its name.
        self._dialled_by: dict[str, list[_Uplink]] = defaultdict(list)
        #: The origins with a link that can reach several clusters.
        self._roaming: set[str] = set()
        #: The pairs of brokers whose link may fail.
        self._breakable: set[tuple[str, str]] = set()
        self._uniform: dict[HubCluster, bool] = {}
        self._pools: dict[tuple[str, HubCluster], list[int] | None] = {}
        for link in links:
            if link.wiring.noun and failures.stop_link(link):
                self._breakable.add((self._brokers[link.tail].id, self._brokers[link.head].id))
            for uplink in self._uplinks(link):
                clusters = dict.fromkeys(uplink.order.values())
                for cluster in clusters:
                    self._ends[uplink.dialling.origin, cluster].append(uplink)
                if len(clusters) > 1:
                    self._roaming.add(uplink.dialling.origin)
                if uplink.is_direct:
                    self._dialled_by[self._brokers[uplink.leaf_node].id].append(uplink)

    def links(self) -> list[Link]:
        """Return the links with their pools and counters."""
        split = {origin for origin, cluster in self._ends if self._may_split(origin, cluster)}
        links = []
        for declared in self._links:
            link = declared
            for uplink in self._uplinks(declared):
                link = self._pooled(link, uplink)
                if uplink.dialling.origin in split:
                    link = self._counted(link, uplink)
            links.append(link)
        return _forgetting_at(links, self._streams()) if split else links

    def with_fault_pools(self) -> list[Link]:
        """Return the links where they are, with their interchangeable servers as `Wiring.fault_pools`."""
        links = []
        for link in self._links:
            pools = []
            for uplink in self._uplinks(link):
                clusters = dict.fromkeys(uplink.order.values())
                pools += [own.servers for own in clusters if self._pool(uplink.dialling.origin, own)]
            links.append(replace(link, wiring=link.wiring._replace(fault_pools=tuple(pools))) if pools else link)
        return links

    def _uplinks(self, link: Link) -> Iterator[_Uplink]:
        for at_head, end in ((True, link.head), (False, link.tail)):
            if (dialling := link.wiring.dialling(at_head=at_head)) is None:
                continue
            cluster_of = {name: cluster for cluster in dialling.clusters for name in cluster.servers}
            order = {}
            for server in (end, *dict(link.alternatives).get(end, ())):
                name = self._brokers[server].id
                order[server] = cluster_of.get(name) or HubCluster((name,), is_uniform=True)
            yield _Uplink(link, at_head, dialling, order)

    def _pool(self, origin: str, cluster: HubCluster) -> list[int] | None:
        """Return the order in which all links of an origin try interchangeable servers, or else None."""
        if (origin, cluster) not in self._pools:
            ends = self._ends[origin, cluster]
            is_pool = self._may_pool and self._is_uniform(cluster) and self._use_alike(ends, cluster)
            self._pools[origin, cluster] = ends[0].servers_in(cluster) if is_pool else None
        return self._pools[origin, cluster]

    def _is_uniform(self, cluster: HubCluster) -> bool:
        """Return whether each server of a cluster reaches the same brokers after any failure that spares it."""
        if cluster not in self._uniform:
            self._uniform[cluster] = False  # A cycle of hubs has a finding of its own.
            servers = cluster.servers
            may_part = any((first, second) in self._breakable for first in servers for second in servers)
            outlooks = {self._outlook(server) for server in servers} if len(servers) > 1 else set()
            self._uniform[cluster] = cluster.is_uniform and not may_part and len(outlooks) <= 1
        return self._uniform[cluster]

    def _outlook(self, server: str) -> Hashable:
        """Return a value that is equal for two servers only if their own hubs treat them alike."""
        outlook = set()
        for uplink in self._dialled_by.get(server, ()):
            link, clusters = uplink.link, set(uplink.order.values())
            if len(clusters) > 1 or self._failures.stop_link(link):
                return server
            pool = self._pool(uplink.dialling.origin, clusters.pop())
            picks = () if pool else tuple(choice.brokers for choice in uplink.choices)
            filters = tuple((entry.filter, entry.strip, entry.add, entry.deny) for entry in link.filters or ())
            outlook.add((uplink.at_head, tuple(pool or uplink.order), picks, filters, link.wiring.variants))
        return frozenset(outlook)

    def _use_alike(self, ends: Sequence[_Uplink], cluster: HubCluster) -> bool:
        """Return whether the links of an origin may all use the servers of the first one."""
        servers = {frozenset(uplink.servers_in(cluster)) for uplink in ends}
        if len(servers) > 1 and any(not self._failures.brokers.isdisjoint(own) for own in servers):
            return False
        for uplink in ends:
            wiring, names = uplink.link.wiring, [self._brokers[server].id for own in servers for server in own]
            variants = (wiring.variant_at(name) or Variant(name) for name in names)
            if len({variant.filters for variant in variants}) > 1 or not self._tries_together(uplink, cluster):
                return False
        return True

    def _tries_together(self, uplink: _Uplink, cluster: HubCluster) -> bool:
        """Return whether a link tries the servers of a cluster one after the other, or may do so."""
        runs = [own for own, _ in groupby(uplink.order.values())]
        if runs.count(cluster) == 1:
            return True
        picked = {name for choice in uplink.choices for name in choice.brokers}
        return all(not picked.isdisjoint(own.servers) for own in runs)

    def _may_split(self, origin: str, cluster: HubCluster) -> bool:
        """Return whether two leaf nodes of an origin may be at different servers of a cluster."""
        ends = self._ends[origin, cluster]
        leaf_nodes = {uplink.leaf_node for uplink in ends if uplink.is_direct}
        servers = {server for uplink in ends for server in uplink.servers_in(cluster)}
        return len(leaf_nodes) > 1 and len(servers) > 1 and self._pool(origin, cluster) is None

    def _pooled(self, link: Link, uplink: _Uplink) -> Link:
        """Return a link whose end tries each pool in its common order, and picks only the first server of one."""
        order: dict[int, None] = {}
        pools, first_of = [], {}
        for server, cluster in uplink.order.items():
            pool = self._pool(uplink.dialling.origin, cluster) if len(cluster.servers) > 1 else None
            order.update(dict.fromkeys(pool or (server,)))
            if pool and cluster.servers[0] not in first_of:
                pools.append(tuple(self._brokers[member].id for member in pool))
                first_of.update(dict.fromkeys(cluster.servers, pools[-1][0]))
        if not pools:
            return link
        choices = [choice for choice in link.address_choices if choice.at_head != uplink.at_head]
        for choice in uplink.choices:
            brokers = tuple(dict.fromkeys(first_of.get(name, name) for name in choice.brokers))
            if len(brokers) > 1:
                choices.append(choice._replace(brokers=brokers))
        first, *standbys = order
        old_end = link.head if uplink.at_head else link.tail
        alternatives = [(end, others) for end, others in link.alternatives if end != old_end]
        if standbys:
            alternatives.append((first, tuple(standbys)))
        return replace(
            link,
            tail=link.tail if uplink.at_head else first,
            head=first if uplink.at_head else link.head,
            alternatives=tuple(alternatives),
            address_choices=tuple(choices),
            wiring=link.wiring._replace(pools=(*link.wiring.pools, *pools)),
        )

    def _counted(self, link: Link, uplink: _Uplink) -> Link:
        """Return a link with the counter of its origin. A gateway drops the origin, so each cluster needs its own."""
        origin, wiring = uplink.dialling.origin, link.wiring
        if origin not in self._roaming:
            return replace(link, counter=origin, max_hops=1)
        counters = {name: f"{origin} at {own.servers[0]}" for own in uplink.order.values() for name in own.servers}
        for name, counter in counters.items():
            wiring = wiring.with_variant((wiring.variant_at(name) or Variant(name))._replace(counter=counter))
        own_end = self._brokers[link.head if uplink.at_head else link.tail].id
        return replace(link, counter=counters[own_end], max_hops=1, wiring=wiring)

    def _streams(self) -> set[int]:
        """Return the internal steps of the servers, such as their streams."""
        servers = {end for link in self._links if link.wiring.noun for end in (link.tail, link.head)}
        return {number for number, broker in enumerate(self._brokers) if broker.part_of in servers}


def _forgetting_at(links: Sequence[Link], streams: set[int]) -> list[Link]:
    """Reset the counters of a message that enters a stream. The stream sends it on as a new message."""
    return [replace(link, forgets=True, unguarded=True) if link.head in streams else link for link in links]
