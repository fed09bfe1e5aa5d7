"""Finds the mirrors in Kubernetes that dial a cluster at another site.

An overlay or a release is applied to one Kubernetes cluster. If the topology file gives the clusters of two overlays
different sites, each site is a Kubernetes cluster of its own. Its Services, its internal listeners and its
Secrets then exist only there. Clusters in one overlay share a Kubernetes cluster, whatever their sites are.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.deployments.claims import is_local_name
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.network.applications import as_client, link_sessions
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.model.servers import KafkaServer

if TYPE_CHECKING:
    from momlint.model.network.addresses import Address
    from momlint.model.network.applications import ClientSession
    from momlint.model.network.broker import Broker


class _SitedCluster(NamedTuple):
    """A cluster with the sites that the topology file gives it at `place`."""

    name: str
    sites: frozenset[str]
    place: Place


class MirrorEnd(NamedTuple):
    """An address with which a mirror dials a cluster. `home` has the sites at which the mirror runs."""

    mirror: Broker
    session: ClientSession
    address: Address
    cluster: _SitedCluster
    #: Whether its host or its listener works only inside the Kubernetes cluster of its server.
    is_internal: bool
    home: frozenset[str] = frozenset()

    def difference(self, sides: Sides) -> Difference:
        """Return the finding about an internal address."""
        name, sites, place = self.cluster
        at = sides.topology.place.at_setting((self.mirror.file_of(self.address.at), self.address.at.span))
        message = phrase(
            "design-local-name",
            home=listed(sorted(self.home)),
            address=f"{self.address.host}:{self.address.port}",
            name=name,
            site=listed(sorted(sites)),
        )
        draft = Draft(
            DIFFERS,
            at,
            message,
            f"give `{name}` an outer listener with TLS and a login, and dial its address; "
            "if one Kubernetes cluster spans both sites, list both clusters in one kustomization",
            related=[RelatedDraft(place.below("site"), "designed here")],
            label="works only at the other site",
            data={"broker": name, "key": "site"},
        )
        return Difference(draft, keys=(("local name", sides.source(at)),))


def ends_at_other_sites(sides: Sides) -> Iterator[MirrorEnd]:
    """Yield each address once. A mirror runs with the clusters of its own overlay, or else at its target."""
    network = sides.joined.network
    mirrors = [broker for broker in network.brokers.values() if broker.shares_nodes and broker.project]
    clusters = _sited_clusters(sides) if mirrors else {}
    for mirror in mirrors if clusters else ():
        if not any(service.pod for service in sides.services_of([mirror.id])):
            continue
        neighbours = (broker for broker in network.brokers.values() if broker.project == mirror.project)
        names = {network.peers.name(broker.id) for broker in neighbours if not broker.shares_nodes}
        names = names & clusters.keys() or {network.peers.name(mirror.id, route.remote.key) for route in mirror.routes}
        home = frozenset(site for name in names & clusters.keys() for site in clusters[name].sites)
        ends = {end.address: end for end in _ends_of(mirror, clusters, sides)}
        yield from (end._replace(home=home) for end in ends.values() if home and home.isdisjoint(end.cluster.sites))


def _ends_of(mirror: Broker, clusters: dict[str, _SitedCluster], sides: Sides) -> Iterator[MirrorEnd]:
    peers, client = sides.joined.network.peers, as_client(mirror)
    for own in link_sessions(mirror):
        for address in filter(None, (connection.address for connection in own.session.connections)):
            server = peers.target(client, address)
            if server is not None and is_server(server) and (cluster := clusters.get(peers.name(server.id))):
                is_local = any(is_local_name(address.host, service) for service in sides.services_of([server.id]))
                is_internal = peers.port_at(client, address) in server.settings_as(KafkaServer).internal_ports
                yield MirrorEnd(mirror, own.session, address, cluster, is_local or is_internal)


def _sited_clusters(sides: Sides) -> dict[str, _SitedCluster]:
    """Return the clusters that have a site, by their deployed names."""
    clusters = {}
    for broker, (name, place, entry) in sides.design.brokers.items():
        members = sides.loaded.origins.members.get(name, ())
        entries = [member.entry for member in members] or [entry]
        if sites := frozenset(each.site for each in entries if each and each.site):
            first = members[0].place if members else place
            clusters[sides.topology.brokers[broker].id] = _SitedCluster(name, sites, first)
    return clusters
