"""Holds the plan of one NATS design. Each part is built when it is first read."""

from __future__ import annotations

import re
from functools import cached_property
from typing import NamedTuple

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.nats.connections import Connection, connections_of
from momlint.analysers.bridged.plan.nats.earlier import EarlierPlan
from momlint.analysers.bridged.plan.nats.limits import Limits, stream_limits
from momlint.analysers.bridged.plan.nats.permissions import Permissions
from momlint.analysers.bridged.plan.servers import Server, servers_of
from momlint.analysers.bridged.storage.stream_layout import Stream, StreamLayout
from momlint.model.facts.nats_settings import SYSTEM_ACCOUNT_NAME


class Cluster(NamedTuple):
    """Servers with routes to each other, or a single server. A design that writes its routes has several `brokers`."""

    name: str
    brokers: tuple[int, ...]
    servers: tuple[Server, ...]


class Supercluster(NamedTuple):
    """Clusters with gateways to each other, or a single cluster. They share one JetStream meta group."""

    clusters: tuple[Cluster, ...]
    has_jetstream: bool
    #: Its JetStream domain. Without a leaf connection, it needs none.
    domain: str
    has_leaf_connection: bool

    @property
    def has_racks(self) -> bool:
        """Return whether it places replicas by rack. Any server may lead the meta group, so all need the setting."""
        servers = (server for cluster in self.clusters for server in cluster.servers)
        return self.has_jetstream and any(server.entry and server.entry.rack for server in servers)

    @property
    def needs_system_account(self) -> bool:
        """Return whether it has gateways and leaf connections. Such a server starts only with a system account."""
        return self.has_leaf_connection and len(self.clusters) > 1


def rack_tag(server: Server) -> str:
    """Return the tag of a server in a supercluster with racks. One without a tag would get no replica."""
    return f"rack:{(server.entry and server.entry.rack) or server.name}"


class NatsPlan:
    """What must exist for a design. Brokers are numbers in `names`. Its parts raise `TooLarge`."""

    def __init__(self, design: Design, layout: StreamLayout | None = None) -> None:
        self.design = design
        self.names = design.net.names
        self.earlier = EarlierPlan(design.earlier)
        self.layout = layout or StreamLayout(design.finder, design.routes, self.earlier.stream_names)
        self._routes = self.layout.normal

    @cached_property
    def connections(self) -> list[Connection]:
        """Return the leaf connections."""
        return connections_of(self.design.topology, self._routes.superclusters)

    @cached_property
    def denials(self) -> dict[Connection, list[str]]:
        """Return the subjects that each connection must deny, because it lies between two of their origins."""
        of_link = {number: connection for connection in self.connections for number in connection.links}
        denials: dict[Connection, dict[str, None]] = {}
        for subject, number in self.layout.denials:
            denials.setdefault(of_link[number], {})[subject] = None
        return {connection: [*subjects] for connection, subjects in denials.items()}

    @cached_property
    def domains(self) -> list[str]:
        """Return the domain of each broker. It is that of its whole supercluster."""
        members = self._routes.members
        brokers = [[self.names[broker] for broker in own] for own in members.values()]
        names = dict(zip(members, self.earlier.domain_names(brokers), strict=True))
        return [names[number] for number in self._routes.superclusters]

    @cached_property
    def permissions(self) -> Permissions:
        """Return what JetStream needs of the connections that have allow lists."""
        return Permissions(self.layout, self.connections, self.domains)

    @cached_property
    def limits(self) -> dict[Stream, Limits]:
        """Return the limits of the streams that have or need any."""
        return stream_limits(self.layout, self.design.finder)

    def system_account_of(self, supercluster: Supercluster) -> str:
        """Return the name of a system account. With another, a cluster forgets its streams, and then deletes them."""
        return str(self.earlier.domains.get(supercluster.domain, {}).get("system_account", SYSTEM_ACCOUNT_NAME))

    def is_remote(self, stream: Stream, reader: int) -> bool:
        """Return whether a broker reaches a stream only across a leaf connection."""
        return self.domains[stream.broker] != self.domains[reader]

    def placement_of(self, stream: Stream) -> str | None:
        """Return the ``placement.cluster`` of a stream, if its supercluster has several clusters."""
        has_others = len(self._routes.members[self._routes.superclusters[stream.broker]]) > 1
        return self.cluster_of[stream.broker].name if has_others else None

    @cached_property
    def cluster_of(self) -> dict[int, Cluster]:
        """Return the cluster of each broker."""
        numbers = self._routes.working.components(lambda hop: hop.mesh == "route")
        members: dict[int, list[int]] = {}
        for broker in range(len(self.design.topology.brokers)):
            members.setdefault(numbers[broker], []).append(broker)
        taken = set(self.names)
        clusters = {}
        for brokers in members.values():
            name = self.names[brokers[0]]
            # The servers `hub-eu-1` and `hub-eu-2` form the cluster `hub-eu`.
            stem = re.sub(r"[-_.][^-_.]*$|[0-9]+$", "", name)
            if len(brokers) > 1 and stem and stem not in taken:
                name = stem
                taken.add(name)
            servers = tuple(server for broker in brokers for server in servers_of(self.design, broker))
            clusters.update(dict.fromkeys(brokers, Cluster(name, tuple(brokers), servers)))
        return clusters

    @cached_property
    def superclusters(self) -> list[Supercluster]:
        """Return the superclusters, in the order of the file."""
        numbers = self._routes.superclusters
        with_streams = {numbers[stream.broker] for stream in self.layout.streams}
        with_streams.update(numbers[each] for each in self.cluster_of if self.earlier.has_jetstream(self.names[each]))
        with_leaves = {numbers[end] for connection in self.connections for end in (connection.leaf, *connection.hubs)}
        members: dict[int, list[Cluster]] = {}
        for broker, cluster in self.cluster_of.items():
            if broker == cluster.brokers[0]:
                members.setdefault(numbers[broker], []).append(cluster)
        return [
            Supercluster(
                clusters=tuple(clusters),
                has_jetstream=number in with_streams,
                domain=self.domains[clusters[0].brokers[0]],
                has_leaf_connection=number in with_leaves,
            )
            for number, clusters in members.items()
        ]
