"""Compares the mirrors in Kubernetes with the sites and the zones of a topology file.

An overlay, a release or a manifest is applied to one Kubernetes cluster. If the topology file gives the clusters of two
overlays different sites, each site is a Kubernetes cluster of its own. Its Services, its internal listeners and its
Secrets then exist only there. Clusters in one overlay share a Kubernetes cluster, whatever their sites are.

A folder that ``render`` has written has all users and all listeners, so there a mirror must also fit those.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.deployments.claims import is_local_name
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.network.applications import as_client, link_sessions
from momlint.model.network.clusters import location_of
from momlint.readers.products.kafka.access.users import KafkaPrincipals
from momlint.readers.products.kafka.client_rights import has_all_users
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.model.servers import KafkaServer

if TYPE_CHECKING:
    from momlint.model.facts.stores import Location
    from momlint.model.network.addresses import Address
    from momlint.model.network.applications import ClientSession
    from momlint.model.network.broker import Broker


class _DesignedCluster(NamedTuple):
    """A cluster as the topology file states it at `place`."""

    name: str
    sites: frozenset[str]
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
        """Yield the addresses and logins that do not work, and the workers that a tolerated failure stops."""
        for end in self._ends:
            yield from self._address_difference(end)
            yield from self._login_difference(end)
        for mirror in self._mirrors:
            yield from self._zone_difference(mirror)

    @cached_property
    def _clusters(self) -> dict[str, _DesignedCluster]:
        """Return the clusters of the topology file, by their deployed names."""
        sides, clusters = self._sides, {}
        for broker, (name, place, entry) in sides.design.brokers.items():
            members = sides.loaded.origins.members.get(name, ())
            entries = [member.entry for member in members] or [entry]
            sites = frozenset(each.site for each in entries if each and each.site)
            first = members[0].place if members else place
            clusters[sides.topology.brokers[broker].id] = _DesignedCluster(name, sites, first)
        return clusters

    @cached_property
    def _servers(self) -> dict[str, Broker]:
        return {self._peers.name(server.id): server for server in filter(is_server, self._peers.brokers.values())}

    @cached_property
    def _users(self) -> dict[str, KafkaPrincipals]:
        return {server.id: KafkaPrincipals([server.settings_as(KafkaServer)]) for server in self._servers.values()}

    def _sites_of(self, mirror: Broker) -> frozenset[str]:
        """Return the sites of the clusters in a mirror's own overlay, or else those of its targets."""
        names = [name for name, server in self._servers.items() if server.project == mirror.project]
        names = names or [self._peers.name(mirror.id, route.remote.key) for route in mirror.routes]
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

    def _zone_difference(self, mirror: Broker) -> Iterator[Difference]:
        """Yield a difference if a topic must reach the mirror's target without all the zones of its workers."""
        topology = self._sides.topology
        targets = {self._peers.name(mirror.id, route.remote.key) for route in mirror.routes}
        for zones, location in filter(None, (own.worker_zones for own in self._sides.services_of([mirror.id]))):
            for topic in topology.topics:
                tolerate = topic.tolerate or topology.tolerate
                if not topic.publishers or tolerate is None or tolerate.domain_counts.get("zones", 0) < len(zones):
                    continue
                remote = {topology.brokers[broker].id for broker in {*topic.subscribers} - {*topic.publishers}}
                if name := min(remote & targets, default=None):
                    message = phrase("design-confined-workers", name=name, zones=listed(zones), topic=topic.filter)
                    advice = "let the workers run in more zones than the topic may lose"
                    yield self._difference(location, message, advice, name, topic.place.key)
                    break

    def _difference(self, location: Location, message: str, advice: str, name: str, stated: Place) -> Difference:
        place = self._sides.topology.place.at_setting(location)
        related = [RelatedDraft(stated, "designed here")]
        draft = Draft(
            DIFFERS, place, message, advice, related=related, label="differs from the design", data={"broker": name}
        )
        return Difference(draft, keys=(("mirror", self._sides.source(place)),))
