"""Compares the mirrors in Kubernetes with the sites and the zones of a topology file.

An overlay, a release or a manifest is applied to one Kubernetes cluster. If the topology file gives the clusters of two
overlays different sites, each site is a Kubernetes cluster of its own. Its Services, its internal listeners and its
Secrets then exist only there. Clusters in one overlay share a Kubernetes cluster, whatever their sites are.

A folder that ``render`` has written has all users and all listeners, so there a mirror must also fit those.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from functools import cached_property
from itertools import combinations, product
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import counted, listed, phrase
from momlint.deployments.claims import is_local_name
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.deployments.mirror_routes import MirrorHop, MirrorRoutes, connected_ends
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.network.applications import as_client, link_sessions
from momlint.model.network.clusters import location_of
from momlint.model.written_files import default_outer_host
from momlint.readers.products.kafka.access.users import KafkaPrincipals
from momlint.readers.products.kafka.client_rights import has_all_users
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.readers.products.kafka.packaging.strimzi_fields import CLIENTS_AUTHORITY, CLUSTER_AUTHORITY

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, Location, Pin
    from momlint.model.network.addresses import Address
    from momlint.model.network.applications import ClientSession
    from momlint.model.network.broker import Broker
    from momlint.prove.bridged.stores.routes import RouteEnds
    from momlint.readers.formats.model import Service


class _DesignedCluster(NamedTuple):
    """A cluster as the topology file states it at `place`."""

    name: str
    sites: frozenset[str]
    zones: frozenset[str]
    place: Place


class _MirrorEnd(NamedTuple):
    """An address with which a mirror dials a cluster."""

    mirror: Broker
    session: ClientSession
    address: Address
    login_at: Location
    cluster: _DesignedCluster
    server: Broker
    #: The sites of the mirror, if the cluster is at another one.
    other_sites: frozenset[str]


class _Workers(NamedTuple):
    """The workers of a mirror stop if `least` of `zones` fail. The value at `location` decides that number."""

    zones: tuple[str, ...]
    least: int
    location: Location
    #: Whether the number of workers decides `least`. Otherwise the number of their zones does.
    are_few: bool

    def stop_without(self, zones: frozenset[str]) -> bool:
        """Return whether the loss of some zones can stop every worker."""
        return len(zones.intersection(self.zones)) >= self.least


class MirrorComparison:
    """Compares the mirrors of one topology."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._peers = sides.joined.network.peers
        candidates = (broker for broker in self._peers.brokers.values() if broker.shares_nodes)
        self._mirrors = [mirror for mirror in candidates if any(own.pod for own in sides.services_of([mirror.id]))]
        self._ends = [end for mirror in self._mirrors for end in self._ends_of(mirror)]

    @property
    def needs_copied_secrets(self) -> bool:
        """Return whether a mirror logs in at another site."""
        return any(end.other_sites and (end.session.secrets or end.session.user) for end in self._ends)

    def differences(self) -> Iterator[Difference]:
        """Yield the connections that do not work, and the workers that a tolerated failure stops."""
        for end in self._ends:
            yield from self._address_difference(end)
            yield from self._login_difference(end)
            yield from self._trust_difference(end)
        for mirror in self._mirrors:
            yield from self._zone_difference(mirror)

    @cached_property
    def _clusters(self) -> dict[str, _DesignedCluster]:
        """Return the clusters of the topology file, by their deployed names."""
        sides, clusters = self._sides, {}
        for broker, (name, place, entry) in sides.design.brokers.items():
            members = sides.loaded.origins.members.get(name, ())
            entries = [member.entry for member in members] if members else [entry]
            sites = frozenset(each.site for each in entries if each and each.site)
            zones = frozenset(each.zone for each in entries if each and each.zone)
            first = members[0].place if members else place
            clusters[sides.topology.brokers[broker].id] = _DesignedCluster(name, sites, zones, first)
        return clusters

    @cached_property
    def _servers(self) -> dict[str, Broker]:
        return {self._peers.name(server.id): server for server in filter(is_server, self._peers.brokers.values())}

    @cached_property
    def _users(self) -> dict[str, KafkaPrincipals]:
        return {server.id: KafkaPrincipals([server.settings_as(KafkaServer)]) for server in self._servers.values()}

    def _targets_of(self, mirror: Broker) -> list[str]:
        return [self._peers.name(mirror.id, route.remote.key) for route in mirror.routes]

    def _sites_of(self, mirror: Broker) -> frozenset[str]:
        """Return the sites of the clusters in a mirror's own overlay, or else those of its targets."""
        names = [name for name, server in self._servers.items() if server.project == mirror.project]
        names = names or self._targets_of(mirror)
        return frozenset(site for name in names if name in self._clusters for site in self._clusters[name].sites)

    def _ends_of(self, mirror: Broker) -> list[_MirrorEnd]:
        home, ends = self._sites_of(mirror), {}
        for own in link_sessions(mirror):
            name = self._peers.name(mirror.id, own.node)
            if name not in self._clusters or name not in self._servers:
                continue
            cluster, server = self._clusters[name], self._servers[name]
            other_sites = home if cluster.sites and home.isdisjoint(cluster.sites) else frozenset()
            for connection in own.session.connections:
                if (address := connection.address) is not None and not address.unknown:
                    login_at = location_of(mirror, connection.login_at or address.at)
                    ends[address] = _MirrorEnd(mirror, own.session, address, login_at, cluster, server, other_sites)
        return [*ends.values()]

    def _address_difference(self, end: _MirrorEnd) -> Iterator[Difference]:
        if not end.other_sites:
            return
        name, address = end.cluster.name, f"{end.address.host}:{end.address.port}"
        location, client = location_of(end.mirror, end.address.at), as_client(end.mirror)
        server = end.server.settings_as(KafkaServer)
        is_local = any(is_local_name(end.address.host, own) for own in self._sides.services_of([end.server.id]))
        is_internal = is_local or self._peers.port_at(client, end.address) in server.internal_ports
        if is_internal and self._peers.target(client, end.address) is not None:
            home, site = listed(sorted(end.other_sites)), listed(sorted(end.cluster.sites))
            advice = (
                f"give `{name}` an outer listener with TLS and a login, and dial its address; "
                "if one Kubernetes cluster spans both sites, list both clusters in one kustomization"
            )
            message = phrase("design-local-name", home=home, address=address, name=name, site=site)
            yield self._difference(location, message, advice, name, end.cluster.place.below("site"))
            return
        is_named = end.address.host in server.outer_names.get(end.address.port or 0, ())
        # An owner may dial the load balancer's own name instead, but does so in an overlay.
        if not is_named and self._sides.is_written(location) and end.server.is_fully_read:
            advice = f"list `{end.address.host}` under `configuration.bootstrap.alternativeNames` of that listener"
            if any(end.address.host == default_outer_host(name, site) for site in end.cluster.sites):
                location = server.alternative_names_at.get(end.address.port or 0, location)
            else:
                advice = f"dial a name of `{name}`, or {advice}"
            message = phrase("design-unnamed-listener", name=name, address=address)
            yield self._difference(location, message, advice, name, end.cluster.place.key)

    def _login_difference(self, end: _MirrorEnd) -> Iterator[Difference]:
        server, secrets = end.server.settings_as(KafkaServer), end.session.secrets
        if not (self._sides.written_folder and secrets and server.has_user_resources and end.server.is_fully_read):
            return
        users = self._users[end.server.id]
        if server.secret_prefix is None or not has_all_users(users, [server]) or users.with_secrets(secrets, ""):
            return
        # The Secret of a user with an outside certificate may have any name, and so may an owner's copy.
        if any(user.login == "tls-external" for user in users.by_principal.values()):
            return
        if self._sides.is_written(end.login_at) or any(own.with_secrets(secrets, "") for own in self._users.values()):
            name = end.cluster.name
            message = phrase("design-unknown-login", name=name, secret=secrets[0])
            advice = f"use the Secret of the mirror's `KafkaUser` at `{name}`, or restore that user"
            yield self._difference(end.login_at, message, advice, name, end.cluster.place.key)

    def _trust_difference(self, end: _MirrorEnd) -> Iterator[Difference]:
        """Yield a difference if no trusted Secret can hold the generated authority of the dialled listener."""
        port = self._peers.port_at(as_client(end.mirror), end.address) or end.address.port
        wanted = end.server.settings_as(KafkaServer).authority_secrets.get(port or 0)
        stated = (own.trusted_secrets.get(end.address.text) for own in self._sides.services_of([end.mirror.id]))
        for secrets, location in filter(None, stated):
            if wanted is None or wanted in secrets:
                continue
            # An owner's copy of the right Secret may have any name that the operator does not use.
            is_certain = self._generated_secrets.issuperset(secrets) or self._sides.is_written(location)
            is_reported = any((problem.file, problem.span) == location for problem in end.mirror.problems)
            if is_certain and not is_reported:
                name = end.cluster.name
                advice = f"list the Secret `{wanted}` under `tls.trustedCertificates`"
                if end.other_sites:
                    advice += ", and copy it to the mirror's site"
                message = phrase("design-untrusted-authority", name=name)
                yield self._difference(location, message, advice, name, end.cluster.place.key)

    @cached_property
    def _generated_secrets(self) -> set[str]:
        """Return the Secrets of the authorities of those clusters that generate their own."""
        servers = (server.settings_as(KafkaServer) for server in self._servers.values())
        secrets = {secret for server in servers for secret in server.authority_secrets.values()}
        return secrets | {secret.removesuffix(CLUSTER_AUTHORITY) + CLIENTS_AUTHORITY for secret in secrets}

    @cached_property
    def _workers(self) -> dict[str, _Workers]:
        """Return the workers of each mirror that states their zones or their number, by its id."""
        by_mirror = {}
        for mirror in self._mirrors:
            for service in self._sides.services_of([mirror.id]):
                if workers := self._workers_of(mirror, service):
                    by_mirror[mirror.id] = workers
        return by_mirror

    def _workers_of(self, mirror: Broker, service: Service) -> _Workers | None:
        """Return the workers of a mirror. Without a pin, each may run in any designed zone of its target."""
        if service.worker_zones:
            zones = service.worker_zones[0]
        else:
            targets = self._clusters.keys() & self._targets_of(mirror)
            zones = tuple(sorted({zone for name in targets for zone in self._clusters[name].zones}))
        if service.worker_count and service.worker_count[0] < len(zones):
            return _Workers(zones, *service.worker_count, are_few=True)
        return service.worker_zones and _Workers(zones, len(zones), service.worker_zones[1], are_few=False)

    @cached_property
    def _routes(self) -> MirrorRoutes:
        return MirrorRoutes(self._sides.topology, self._sides.joined.network)

    def _zone_difference(self, mirror: Broker) -> Iterator[Difference]:
        """Yield a difference if a topic needs the mirror, and must survive a loss of zones that stops its workers."""
        if mirror.id not in self._workers:
            return
        topology, workers = self._sides.topology, self._workers[mirror.id]
        tolerated = filter(None, (topic.tolerate or topology.tolerate for topic in topology.topics))
        if all(tolerate.domain_counts.get("zones", 0) < workers.least for tolerate in tolerated):
            return
        for route in self._routes.required:
            most = 0 if route.tolerate is None else route.tolerate.domain_counts.get("zones", 0)
            if most < workers.least:
                continue
            hops = self._routes.hops(route)
            own = next((hop for hop in hops if hop.mirror == mirror.id), None)
            if own and any(self._needs(route, hops, mirror, lost) for lost in self._losses(hops, workers, most)):
                name, topic = self._sides.name(own.head), route.requirement.topic
                if workers.are_few:
                    count = counted(workers.least, "worker")
                    message = phrase("design-few-workers", name=name, workers=count, topic=topic.filter)
                    advice = f"run at least {most + 1} workers, each in its own zone"
                else:
                    zones = listed(workers.zones)
                    message = phrase("design-confined-workers", name=name, zones=zones, topic=topic.filter)
                    advice = "let the workers run in more zones than the topic may lose"
                yield self._difference(workers.location, message, advice, name, topic.place.key)
                return

    def _losses(self, hops: Sequence[MirrorHop], workers: _Workers, most: int) -> Iterator[frozenset[str]]:
        """Yield the smallest losses that stop `workers`, then those of up to `most` zones that may stop other paths."""
        smallest = [frozenset(zones) for zones in combinations(workers.zones, workers.least)]
        yield from smallest
        if workers.least == most:
            return
        brokers = self._sides.topology.brokers
        nodes = {brokers[end].id for hop in hops for end in (hop.tail, hop.head)}
        mirrors = self._workers.keys() & {hop.mirror for hop in hops}
        pinned = {zone for id_ in mirrors for zone in self._workers[id_].zones}
        for cluster in self._sides.topology.clusters:
            if not nodes.isdisjoint(cluster.nodes):
                pinned.update(zone for pin in _zone_pins(cluster) for zone in pin.values)
        for count, zones in product(range(1, most - workers.least + 1), smallest):
            yield from map(zones.union, combinations(sorted(pinned - zones), count))

    def _needs(self, route: RouteEnds, hops: Sequence[MirrorHop], mirror: Broker, zones: frozenset[str]) -> bool:
        """Return whether a route would survive the loss of some zones only if a mirror ran elsewhere."""
        stopped = {id_ for id_, workers in self._workers.items() if workers.stop_without(zones)}
        # The proof already covers a cluster that is lost with those zones, and so the flows at that cluster.
        lost = self._brokers_within(zones)
        left = [hop for hop in hops if lost.isdisjoint((hop.tail, hop.head))]
        running = [hop for hop in left if hop.mirror not in stopped]
        own = [hop for hop in left if hop.mirror == mirror.id]
        return connected_ends(route, running) < connected_ends(route, [*running, *own])

    def _brokers_within(self, zones: Collection[str]) -> set[int]:
        """Return the brokers whose clusters have all their pods in some zones."""
        nodes: set[str] = set()
        for cluster in self._sides.topology.clusters:
            pins = _zone_pins(cluster)
            pinned = {member for pin in pins if pin.values and {*pin.values} <= {*zones} for member in pin.members}
            if pinned and len(pinned) >= len(cluster.members):
                nodes.update(cluster.nodes)
        return {number for number, broker in enumerate(self._sides.topology.brokers) if broker.id in nodes}

    def _difference(self, location: Location, message: str, advice: str, name: str, stated: Place) -> Difference:
        place = self._sides.topology.place.at_setting(location)
        related = [RelatedDraft(stated, "designed here")]
        draft = Draft(
            DIFFERS, place, message, advice, related=related, label="differs from the design", data={"broker": name}
        )
        return Difference(draft, keys=(("mirror", self._sides.source(place)),))


def _zone_pins(cluster: Cluster) -> list[Pin]:
    return [pin for pin in cluster.placement.pins if pin.domain == "zone"] if cluster.placement else []
