"""`ArtemisBrokers`, which gives the steps of linking access to all Artemis brokers and the ends of their routes.

The functions at the end test and narrow the address filters of a route.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from momlint.model.network.model import Filter, Route
from momlint.model.network.peers import AttachmentRequest
from momlint.model.network.topics import may_meet, words_of
from momlint.readers.products.artemis.model import BY_CLUSTER, ArtemisServer, ArtemisTerminus, is_match, server_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker


class ArtemisBrokers:
    """The Artemis brokers of one deployment. An end is a broker's id, or the address of an external broker."""

    def __init__(self, linker: Linker) -> None:
        self.linker, self.peers, self.by_id = linker, linker.peers, linker.by_id
        #: The declarations of each broker. Linking replaces an entry, and never changes one.
        self.servers = {broker.id: server_of(broker) for broker in linker.brokers}
        #: The address and queue that each client, or link from another product, uses at these brokers.
        self.termini: dict[AttachmentRequest, ArtemisTerminus] = {}
        #: The cluster of each member, and the members whose cluster may have brokers that the input does not show.
        self.cluster_ids: dict[str, str] = {}
        self.with_outside_seeds: set[str] = set()

    def __iter__(self) -> Iterator[tuple[BrokerBuilder, ArtemisServer]]:
        return ((broker, self.servers[id_]) for id_, broker in self.by_id.items())

    @property
    def has_declarations(self) -> bool:
        """Return whether a manifest declares clients, failures or further links."""
        manifest = self.peers.manifest
        return (
            manifest.declares_interest or manifest.declares_failures or manifest.declares_links or bool(manifest.queues)
        )

    def server(self, end: str) -> ArtemisServer:
        """Return the declarations of the broker at an end."""
        return self.servers.get(end) or ArtemisServer()

    def name(self, end: str) -> str:
        """Return the name of the broker at an end."""
        return self.peers.name(end) if end in self.by_id else end

    def remote(self, owner: BrokerBuilder, route: Route) -> str:
        """Return the end that a route connects to."""
        if route.remote.broker:
            return route.remote.broker
        remote = self.linker.broker_at(owner, route.remote.addresses[0])
        return route.remote.addresses[0].text if remote is None else remote.id

    def ends(self, owner: BrokerBuilder, route: Route) -> tuple[str, str]:
        """Return the sender and the receiver of a route."""
        local, remote = route.local.broker or owner.id, self.remote(owner, route)
        return (local, remote) if route.outward else (remote, local)

    def leaves(self, owner: BrokerBuilder, route: Route, end: str) -> bool:
        """Return whether a route leads from `end` to another broker."""
        sender, receiver = self.ends(owner, route)
        return sender == end != receiver

    def clusters(self) -> dict[str, str]:
        """Return the split-horizon group of each end that a cluster, a mirror or a queue policy links."""
        linking = ((owner, route) for owner, route in self.routes() if route.counter == BY_CLUSTER)
        return {end: route.connection or end for owner, route in linking for end in self.ends(owner, route)}

    def used(self, end: str, *, only_consumed: bool = False) -> set[str]:
        """Return the address patterns that transfers use at a broker."""
        requests = (request for request in self.termini if request.consumes or not only_consumed)
        return {self.termini[request].topic for request in requests if request.broker == end}

    def routes(self) -> Iterator[tuple[BrokerBuilder, Route]]:
        """Yield every route with the broker that declares it."""
        return ((owner, route) for owner in self.by_id.values() for route in owner.routes)

    def change(self, changed: Callable[[BrokerBuilder, Route], Route]) -> None:
        """Replace every route with the result of `changed`."""
        for owner in self.by_id.values():
            owner.routes = [changed(owner, route) for route in owner.routes]


def overlaps(pattern: str, other: str) -> bool:
    """Return whether two wildcard patterns may match the same address."""
    return may_meet([words_of(pattern)], [words_of(other)])


def filter_for(route: Route, address: str) -> Filter | None:
    """Return the filter by which a route carries an address, or None."""
    for entry in route.filters:
        is_prefix = route.syntax == "kafka" and entry.pattern.endswith("*")
        matches = address.startswith(entry.pattern[:-1]) if is_prefix else is_match(entry.pattern, address)
        if matches:
            return None if entry.denied else entry
    return None


def blocked(route: Route, addresses: Iterable[str]) -> Route:
    """Return a route that does not carry these addresses."""
    denied = {}
    for name in sorted(addresses):
        if match := filter_for(route, name):
            denied[name] = Filter(name, "", "", match.at, denied=True)
    if not denied:
        return route
    kept = (entry for entry in route.filters if entry.pattern not in denied)
    return route._replace(filters=(*denied.values(), *kept), unfiltered=False)
