"""Completes the links that depend on several Artemis brokers. `link` runs once, after every broker has been read.

The order of its phases matters, because each works on the routes that the earlier ones leave. One phase,
`route_queues`, finds the brokers that the messages of a topology file's queues can reach.

Delivery over two core address federations in a row is not proved. The XML parser of Artemis 2.57.0 takes a policy's hop
limit from ``max-consumers``, and not from ``max-hops``. The limit therefore stays at one hop. Another release may apply
it, so the links keep the written limit for loops.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import End, NodeId, Route
from momlint.model.network.peers import Linked, Peers
from momlint.model.network.queues import QueueRoute
from momlint.readers.products.artemis.bridges import report_undeclared
from momlint.readers.products.artemis.brokers import ArtemisBrokers, blocked, filter_for
from momlint.readers.products.artemis.clusters import Carried, link_clusters, report_unknown
from momlint.readers.products.artemis.diverts import apply_diverts
from momlint.readers.products.artemis.dropped_messages import report_missing_queues, report_routing_types
from momlint.readers.products.artemis.mirrors import hops_of, link_hops
from momlint.readers.products.artemis.model import (
    BY_ADDRESS,
    BY_AMQP,
    BY_CLUSTER,
    DISCOVERY,
    STOCK_QUEUES,
    AmqpPolicy,
    ArtemisServer,
    server_of,
)
from momlint.readers.products.artemis.other_products import (
    attach_termini,
    find_termini,
    remove_transferred,
    report_created,
)
from momlint.readers.products.artemis.prefixes import NOTHING
from momlint.readers.products.artemis.security import report_refusals
from momlint.readers.products.artemis.selectors import settle_selectors
from momlint.readers.products.artemis.stores import Pairing
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.discovery import Discovery
from momlint.readers.products.journals import traffic
from momlint.readers.products.linker import Linker
from momlint.readers.products.support import support_of

_CHAIN_ADVICE = "federate each pair of brokers directly, with a `max-hops` of 1, or use AMQP federation"

#: Limits of the search, because a loop of bridges can add prefixes without end.
_MAX_LENGTH, _MAX_STATES = 1_000, 100_000
_QUEUE_ADVICE = (
    "connect the two brokers with a queue policy, a bridge or a cluster that balances load; "
    "a queue policy needs `include-federated` to forward over a second hop"
)


def link(members: Sequence[Broker], peers: Peers) -> Linked:
    """Add the routes of clusters, mirrors and queue policies, and adjust the others to the brokers at their ends."""
    linker = Linker(members, peers)
    brokers, discovery = ArtemisBrokers(linker), Discovery(linker.brokers)
    has_pairs = any(server.ha_policy for _, server in brokers)
    declared = {broker.id: _declared_traffic(broker, server) for broker, server in brokers if has_pairs}
    transferred = _settle_declared_routes(brokers, discovery)
    report_federation_chains(brokers)
    _add_implied_routes(brokers, discovery)

    # These steps need the complete routes.
    report_undeclared(brokers)
    report_missing_queues(brokers)
    report_created(brokers, transferred)
    _record_pairing(brokers, declared)
    _finish_routes(brokers)
    return linker.build()


def _settle_declared_routes(brokers: ArtemisBrokers, discovery: Discovery) -> list[tuple[BrokerBuilder, AmqpPolicy]]:
    """Decide which declared routes run, where they lead and what they carry. Return what `report_created` needs."""
    linker = brokers.linker
    _stop_backups(brokers)
    declare_queues(brokers)
    transferred = remove_transferred(brokers)
    find_termini(brokers, linker.requests)
    for broker in linker.brokers:
        _resolve(brokers, discovery, broker)
        _skip_standby_routes(brokers, broker)
        broker.routes = [
            _without_anycast(brokers, broker, _without_reflection(brokers, broker, route)) for route in broker.routes
        ]
    report_refusals(brokers)
    report_routing_types(brokers)
    return transferred


def _add_implied_routes(brokers: ArtemisBrokers, discovery: Discovery) -> None:
    """Add the routes of clusters, mirrors and queue policies to the settled ones, and apply the diverts."""
    hops = hops_of(brokers)
    carried = link_clusters(brokers, discovery)
    if hops:
        link_hops(brokers, hops, carried)
    _share_bridges(brokers, carried)
    apply_diverts(brokers)


def _finish_routes(brokers: ArtemisBrokers) -> None:
    """Attach other products, and settle selectors and queues. The pairing must already be recorded."""
    attach_termini(brokers, Pairing(brokers.linker.brokers).primaries)
    settle_selectors(brokers)
    route_queues(brokers)
    brokers.change(lambda _, route: _in_one_file(route))


def _in_one_file(route: Route) -> Route:
    """Locate the filters of another file at the route, because a route and its filters must be in one file."""
    filters = (entry if entry.at.text == route.at.text else entry._replace(at=route.at) for entry in route.filters)
    return route._replace(filters=tuple(filters))


def _declared(broker: BrokerBuilder, server: ArtemisServer) -> list[Route]:
    mirrors = (route for route, _ in server.mirrors)
    return [*broker.routes, *mirrors, *(policy.route for policy in server.queue_policies)]


def _declared_traffic(broker: BrokerBuilder, server: ArtemisServer) -> dict[At, frozenset[object]]:
    by_location: dict[At, frozenset[object]] = defaultdict(frozenset)
    for route in _declared(broker, server):
        by_location[route.at] |= {traffic(route)}
    return dict(by_location)


def _record_pairing(brokers: ArtemisBrokers, declared: Mapping[str, dict[At, frozenset[object]]]) -> None:
    """Keep what `momlint.readers.products.artemis.stores` needs. `declared` is empty if no broker has an HA policy."""
    for id_, declared_traffic in declared.items():
        broker = brokers.by_id[id_]
        broker.settings = replace(
            server_of(broker),
            cluster_id=brokers.cluster_ids.get(id_, ""),
            has_outside_seeds=id_ in brokers.with_outside_seeds,
            traffic=declared_traffic,
        )


def _stop_backups(brokers: ArtemisBrokers) -> None:
    """Remove the routes of backups, which start only after a failover. Report those that no primary has."""
    active = {
        traffic(route) for broker, server in brokers if server.backup is None for route in _declared(broker, server)
    }
    for broker, server in brokers:
        if server.backup is None:
            continue
        if any(traffic(route) not in active for route in _declared(broker, server)):
            help_ = "give the backup the same links as its primary, and check them together"
            broker.incomplete(server.backup, phrase("backup-failover"), help_)
        broker.routes, broker.nodes = [], broker.nodes[:1]
        brokers.servers[broker.id] = replace(
            server, mirrors=[], queue_policies=[], diverts=[], selectors=[], undeclared={}
        )


def _resolve(brokers: ArtemisBrokers, discovery: Discovery, broker: BrokerBuilder) -> None:
    """Choose the broker that each route, mirror and queue policy connects to: the first one that is not a backup."""

    def is_backup(address: Address) -> bool:
        remote_broker = brokers.linker.broker_at(broker, address)
        return remote_broker is not None and brokers.server(remote_broker.id).backup is not None

    def resolved(route: Route) -> Route:
        remote = route.remote
        if not remote.addresses:
            return route
        if remote.addresses[0].path == DISCOVERY:
            announcers = discovery.announcers(broker, remote.addresses[0])
            if announcers:
                standby = tuple(NodeId(other.id) for other in announcers[1:])
                return route._replace(remote=remote._replace(broker=announcers[0].id, standby=standby))
            report_unknown(broker, remote.addresses[0])
            return route
        addresses = tuple(sorted(remote.addresses, key=is_backup))
        # A connection tries another address only when it has failed.
        route = route._replace(remote=remote._replace(addresses=addresses, returns=False, can_return=False))
        if addresses[0].port in brokers.server(brokers.remote(broker, route)).routed_ports:
            message = phrase("connection-router")
            broker.incomplete(addresses[0].at, message, "connect to an acceptor without `router`")
        return route

    server = brokers.server(broker.id)
    broker.routes = [*map(resolved, broker.routes)]
    brokers.servers[broker.id] = replace(
        server,
        mirrors=[(resolved(route), carries) for route, carries in server.mirrors],
        queue_policies=[policy._replace(route=resolved(policy.route)) for policy in server.queue_policies],
    )


def _skip_standby_routes(brokers: ArtemisBrokers, broker: BrokerBuilder) -> None:
    """Remove a route to a backup if the broker has the same route to an active broker."""
    standby = {route.id for route in broker.routes if brokers.server(brokers.remote(broker, route)).backup is not None}
    active = {traffic(route) for route in broker.routes if route.id not in standby}
    broker.routes = [route for route in broker.routes if route.id not in standby or traffic(route) not in active]


def _without_reflection(brokers: ArtemisBrokers, broker: BrokerBuilder, route: Route) -> Route:
    """Put the AMQP federation routes between two brokers in one split-horizon group (ARTEMIS-4658)."""
    if route.counter != BY_AMQP:
        return route
    ends = brokers.ends(broker, route)
    if any(brokers.server(end).version.at_least(2, 33) for end in ends):
        first, second = sorted(map(brokers.name, ends))
        return route._replace(connection=f"AMQP between {first} and {second}", global_connection=True)
    assumed = brokers.server(broker.id).version.assumed("Artemis", support_of("artemis").current)
    return route._replace(assumption=f"{assumed} (before 2.33, AMQP federation returns messages to their sender)")


def _without_anycast(brokers: ArtemisBrokers, broker: BrokerBuilder, route: Route) -> Route:
    """Keep anycast addresses out of address policies, which match only multicast ones (`FederatedAddress.match`)."""
    if route.id not in brokers.server(broker.id).policies:
        return route
    anycast = {name for end in brokers.ends(broker, route) for name in brokers.server(end).anycast} - STOCK_QUEUES
    for entry in route.filters:
        if entry.pattern in anycast and not entry.denied:
            message = phrase("anycast-not-federated", filter=entry.pattern[:80])
            help_ = "use a queue policy, or declare the address as multicast"
            broker.report("MOM805", entry.at, message, help_, label="never used")
    return blocked(route, anycast)


def _share_bridges(brokers: ArtemisBrokers, carried: Carried) -> None:
    """Model the bridges of a queue that exists on several cluster members as sending one message between them.

    Only one member receives each message, so these bridges cause no duplicates.
    """
    groups = {owner.id: route.connection for owner, route in brokers.routes() if route.counter == BY_CLUSTER}
    # By cluster, address and queue: the index of the bridge's route in each broker that has one.
    shared: dict[tuple[str | None, str, str], dict[str, int]] = defaultdict(dict)
    for broker, server in brokers:
        if broker.id not in groups:
            continue
        for index, route in enumerate(broker.routes):
            if route.id in server.bridges and groups.get(brokers.remote(broker, route)) != groups[broker.id]:
                address = route.filters[0].pattern
                queue = "" if address in server.anycast else server.bridges[route.id]
                shared[groups[broker.id], address, queue][broker.id] = index
    for (group, address, _), bridges in shared.items():
        if len(bridges) < 2:
            continue
        for id_, index in bridges.items():
            routes = brokers.by_id[id_].routes
            routes[index] = routes[index]._replace(
                connection=group, global_connection=True, unguarded=False, counter="bridge"
            )
        # A member without the bridge reaches it through the cluster.
        for member in [id_ for id_ in groups if id_ not in bridges]:
            owner = next((id_ for id_ in bridges if address in carried.get((member, id_), NOTHING)), None)
            if owner is not None:
                routes = brokers.by_id[owner].routes
                bridge = routes[bridges[owner]]
                routes.append(bridge._replace(id=f"{bridge.id} from {brokers.name(member)}", local=End(member)))


def report_federation_chains(brokers: ArtemisBrokers) -> None:
    """Warn of each ``max-hops`` in XML that would admit the federated messages of a third broker."""
    if not brokers.linker.manifest.declares_interest:
        return
    federated = [(broker, route) for broker, _ in brokers for route in broker.routes if route.counter == BY_ADDRESS]
    senders: dict[str, set[str]] = defaultdict(set)
    for broker, route in federated:
        sender, receiver = brokers.ends(broker, route)
        senders[receiver].add(sender)
    for broker, route in federated:
        sender, receiver = brokers.ends(broker, route)
        is_in_xml = not broker.file_of(route.at).endswith((".properties", ".json"))
        if route.max_hops != 1 and is_in_xml and senders[sender] - {receiver}:
            broker.report(
                "MOM811", route.at, phrase("xml-hop-limit-ignored"), _CHAIN_ADVICE, label="may have no effect"
            )


def declare_queues(brokers: ArtemisBrokers) -> None:
    """Make each queue of the topology file an anycast address, as its clients do, unless it is multicast."""
    topics = {address for _, server in brokers for address in server.multicast}
    names = {_address(brokers, queue.name) for queue in brokers.peers.manifest.queues} - topics
    if not names:
        return
    for broker, server in brokers:
        brokers.servers[broker.id] = replace(server, anycast=server.anycast | names)


def route_queues(brokers: ArtemisBrokers) -> None:
    """Record where the messages of each declared queue can arrive. Call this when the links are complete."""
    leaving: dict[NodeId, list[tuple[Route, NodeId]]] = defaultdict(list)
    for owner, route in brokers.routes():
        local = NodeId(route.local.broker or owner.id)
        remote = NodeId(brokers.remote(owner, route), route.remote.key)
        sender, receiver = (local, remote) if route.outward else (remote, local)
        leaving[sender].append((route, receiver))

    def routes(queue: str) -> Iterator[QueueRoute]:
        """Yield a route for each pair of connected brokers. A route is a whole path, so its hop limit is 1."""
        address = _address(brokers, queue)
        for broker, _ in brokers:
            targets = _reached(NodeId(broker.id), address, leaving)
            if targets is None:
                message = phrase("queue-search-limit", queue=queue, limit=_MAX_STATES)
                broker.incomplete(broker.nodes[0].at, message, "remove the loops of bridges that add a prefix")
                return
            for target in targets:
                # An exclusive divert takes the message away before it reaches the queue.
                diverts = brokers.server(target.broker).diverts
                if not any(divert.exclusive and divert.source.text == address for divert in diverts):
                    yield QueueRoute(NodeId(broker.id), target, broker.id, broker.nodes[0].at, max_hops=1)

    brokers.linker.route_queues(routes, advice=_QUEUE_ADVICE)


def _address(brokers: ArtemisBrokers, queue: str) -> str:
    """Return the address that a queue is bound to; of several, the first in order.

    An undeclared queue has the address of its own name, or the first part of ``address::queue``.
    """
    declared = (address for _, server in brokers for address, name in server.queues if name == queue)
    return min(declared, default=queue.partition("::")[0])


def _reached(
    start: NodeId, address: str, leaving: Mapping[NodeId, Sequence[tuple[Route, NodeId]]]
) -> list[NodeId] | None:
    """Return the brokers where a message can arrive under the address that it was sent to.

    Return None if the search reaches its limit of states.
    """
    # A state is a broker, the message's address there, and the connection by which the message arrived.
    states: list[tuple[NodeId, str, str | None]] = [(start, address, None)]
    seen = set(states)
    for node, name, arrived_by in states:
        if len(seen) >= _MAX_STATES:
            return None
        for route, target in leaving.get(node, ()):
            if arrived_by is not None and route.connection == arrived_by:
                continue  # Split horizon: a message does not leave by the connection by which it arrived.
            entry = filter_for(route, name)
            if entry is not None and len(name) < _MAX_LENGTH:
                state = target, entry.add + name.removeprefix(entry.strip), route.connection
                if state not in seen:
                    seen.add(state)
                    states.append(state)
    return sorted({node for node, name, _ in states if name == address})
