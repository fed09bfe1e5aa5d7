"""Checks ActiveMQ network connectors once their remote brokers are known. `link` runs after every broker has been read.

A `Bridge` is one direction of a connector to one remote broker. A `NodeId` is a file's id and the key of a broker in
that file. An external broker has an empty id.

Two checks concern the whole network:

- `check_default_ttl` warns if the default TTL of 1 stops messages between two brokers of a connected network.
- `check_duplicates` finds the connectors that send a topic to the same broker more than once. Each network subscription
  receives its own copy. A broker merges the subscriptions that it creates for one remote subscriber, but not those for
  static destinations.

In normal operation, each subscriber of a requirement must get its messages even if no other subscriber is connected.
The checks of failures, ``trace`` and ``why`` assume that all are connected, and count a static topic as a consumer at
the near end of its connector. ``trace`` and ``diff`` show one copy for parallel connectors.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice, product

from momlint.base.labels import reserve
from momlint.base.phrasing import listed, phrase
from momlint.findings import Severity
from momlint.model.facts.choices import ChoiceCause
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.choices import replicas_at
from momlint.model.network.locations import At
from momlint.model.network.model import AnyOf, End, NodeId, Route
from momlint.model.network.peers import Linked, Peers
from momlint.model.network.queues import QueueRoute, QueueRoutes
from momlint.model.network.topics import EVERYTHING, TooMany, Words, example, literal
from momlint.readers.products.activemq.attachments import ClientAttachments
from momlint.readers.products.activemq.connectors import DECLARE_PEERS, check_reconnects
from momlint.readers.products.activemq.model import (
    KINDS,
    Bridge,
    NetworkConnector,
    common_name,
    pattern_of,
    patterns,
    settings_of,
)
from momlint.readers.products.activemq.security import allows_connector
from momlint.readers.products.activemq.topic_links import ALSO_QUEUES, is_audited, topic_links
from momlint.readers.products.activemq.transports import connections_of
from momlint.readers.products.activemq.virtual_destinations import check_forwards
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.discovery import Discovery
from momlint.readers.products.linker import Linker
from momlint.readers.products.xml_syntax import DECLARE_LINKS
from momlint.source.gaps import Effect, is_unread

#: The number of destination names of each kind that are tried.
_MAX_NAMES = 32

_SEPARATE = "give the two connectors topics that do not overlap"


def link(members: Sequence[Broker], peers: Peers) -> Linked:
    """Remove the routes that carry nothing, and check TTLs, duplicates, queues and broker settings."""
    linker = Linker(members, peers)
    brokers, network = linker.brokers, _Network(linker)
    network.discover()
    bridges = [
        bridge
        for broker in brokers
        for connector in settings_of(broker).connectors
        for bridge in network.bridges(broker, connector)
    ]
    network.settle_permissions(bridges)
    for broker in brokers:
        network.add_connections(broker)
        broker.routes = [settled for route in broker.routes if (settled := network.settled(broker, route))]
        broker.client_ids = [id_ for id_ in broker.client_ids if network.at(broker, id_.address) != (broker.id, "")]
    problems = (problem for broker in brokers for problem in broker.problems)
    is_complete = not any(problem.code == "MOM101" or is_unread(problem) for problem in problems)
    if is_complete and not linker.manifest.replaces_clients and not linker.manifest.queues:
        check_default_ttl(bridges, linker)
    clients = ClientAttachments(bridges, linker)
    network.check_settings(bridges, clients.nodes)
    check_forwards(bridges, network.restricted, linker)
    unaudited = [bridge for bridge in bridges if not network.audits(bridge.target, bridge.included("topic"))]
    check_duplicates(unaudited, linker, has_subscriptions=bool(network.subscribed))
    linker.route_queues(lambda name: filter(None, (hop.route("queue", literal(name)) for hop in bridges)))
    clients.attach(network.restricted)
    return linker.build()


class _Network:
    """Resolves the addresses of all connectors, and applies what the brokers at both ends allow."""

    def __init__(self, linker: Linker) -> None:
        self.brokers = linker.by_id
        self.linker = linker
        #: The brokers that each multicast connector finds, by the id of its broker and its location.
        self.discovered: dict[tuple[str, At], list[NodeId]] = {}
        #: The brokers whose authorisation plugin may restrict a bridge.
        self.restricted: set[NodeId] = set()
        nodes = ((broker, node.key) for broker in linker.brokers for node in broker.nodes)
        #: The topics of all declared subscriptions.
        self.subscribed = [pattern_of(name) for node in nodes for name in linker.peers.subscribed(*node)]

    def discover(self) -> None:
        """Link each multicast connector to the brokers that announce themselves on its group."""
        groups = [
            (broker, connector, connector.group)
            for broker in self.brokers.values()
            for connector in settings_of(broker).connectors
            if connector.group
        ]
        discovery = Discovery(list(self.brokers.values()) if groups else [])
        for broker, connector, group in groups:
            announcers = [NodeId(remote_broker.id) for remote_broker in discovery.announcers(broker, group)]
            self.discovered[broker.id, connector.at] = announcers
            if not announcers:
                broker.incomplete(group.at, phrase("multicast-discovery"), DECLARE_PEERS)
            taken = {route.connection or "" for route in broker.routes}
            for remote in announcers:
                name = reserve(f"{connector.name.text} to {self.linker.peers.name(*remote)}", taken)
                broker.routes += topic_links(connector, name, End(*remote))

    def at(self, broker: BrokerBuilder, address: Address) -> NodeId:
        """Return the broker at an address. The port selects one of several brokers in a file."""
        remote_broker = self.linker.broker_at(broker, address)
        if remote_broker is None:
            return NodeId("", address.text)
        return NodeId(remote_broker.id, settings_of(remote_broker).nodes.get(address.port, remote_broker.nodes[0].key))

    def no_advisories(self, node: NodeId) -> At | None:
        """Return the location of a broker's ``advisorySupport="false"``, if it has one."""
        return settings_of(self.brokers[node.broker]).no_advisories.get(node.key) if node.broker else None

    def audits(self, node: NodeId, carried: list[Words]) -> bool:
        """Return whether a broker drops the second copy of each of these topics that has a subscriber."""
        audits = settings_of(self.brokers[node.broker]).audits.get(node.key) if node.broker else None
        return bool(audits and is_audited(audits, carried, self.subscribed or [EVERYTHING]))

    def bridges(self, broker: BrokerBuilder, connector: NetworkConnector) -> Iterator[Bridge]:
        """Yield a bridge for each direction of a connector and each broker that it may connect to."""
        local = NodeId(broker.id, connector.node)
        failovers = [[self.at(broker, address) for address in addresses] for addresses in connector.remotes]
        failovers += ([end] for end in self.discovered.get((broker.id, connector.at), ()))
        for position, remotes in enumerate(failovers):
            for index, remote in enumerate(end for end in dict.fromkeys(remotes) if end != local):
                directions = [(local, remote), (remote, local)] if connector.duplex else [(local, remote)]
                for source, target in directions:
                    sees_demand = self.no_advisories(target) is None
                    yield Bridge(
                        owner=broker,
                        connector=connector,
                        source=source,
                        target=target,
                        sees_demand=sees_demand,
                        is_standby=index > 0,
                        remote=position,
                    )

    def add_connections(self, broker: BrokerBuilder) -> None:
        """Record the connections of a broker's connectors, except those to its own address."""
        for connector in settings_of(broker).connectors:
            stated = (address for failover in connector.remotes for address in failover)
            addresses = [address for address in stated if self.at(broker, address) != (broker.id, connector.node)]
            discovered = [remote.broker for remote in self.discovered.get((broker.id, connector.at), ())]
            broker.connections += connections_of(broker, connector, addresses, discovered, self.linker)

    def settle_permissions(self, bridges: Sequence[Bridge]) -> None:
        """Find the authorisation plugins that may restrict a bridge."""
        plugins = {
            (id_, key): plugin
            for id_, broker in self.brokers.items()
            for key, plugin in settings_of(broker).authorisation.items()
        }
        self.restricted = {
            end
            for bridge in bridges
            for end in (bridge.source, bridge.target)
            if end in plugins
            and not allows_connector(
                plugins[end], bridge.connector, is_local=end == (bridge.owner.id, bridge.connector.node)
            )
        }

    def settled(self, broker: BrokerBuilder, route: Route) -> Route | None:
        """Return a route with its remote broker, or None if it cannot carry messages."""
        local = NodeId(broker.id, route.local.key)
        # A broker skips its own address, so all brokers can share one list (confirmed on ActiveMQ 5.17.2).
        addresses = tuple(address for address in route.remote.addresses if self.at(broker, address) != local)
        if not addresses and not route.remote.broker:
            return None
        remote = self.at(broker, addresses[0]) if addresses else NodeId(route.remote.broker)
        route = route._replace(remote=route.remote._replace(addresses=addresses, key=remote.broker and remote.key))
        if len(addresses) > 1:
            returns = dict(pair for connector in settings_of(broker).connectors for pair in connector.returns)
            route = route._replace(remote=route.remote._replace(returns=returns.get(addresses[0].at)))
        if choice := self._failover_choice(broker, route):
            route = route._replace(remote=route.remote._replace(any_of=(choice,)))
        has_forwards = any(not forward.is_built_in for forward in settings_of(broker).forwards)
        if (self.linker.manifest.queues and route.guarantees) or has_forwards:
            route = route._replace(unmodelled=ALSO_QUEUES)
        # A connector logs in at both ends.
        if local in self.restricted or remote in self.restricted:
            route = route.may_block()
        receivers = [remote, *(self.at(broker, address) for address in addresses[1:])] if route.outward else [local]
        carried = [pattern_of(entry.pattern) for entry in route.filters if not entry.denied]
        route = route._replace(deduplicated=all(self.audits(receiver, carried) for receiver in receivers))
        sees_demand = self.no_advisories(receivers[0]) is None
        return route if route.demand_hops is None or sees_demand else None

    def _failover_choice(self, broker: BrokerBuilder, route: Route) -> AnyOf | None:
        """Return the choice of a shuffled ``failover:`` list, unless its brokers may wait for one store."""
        addresses = route.remote.addresses
        connectors = (connector for connector in settings_of(broker).connectors if connector.at == route.at)
        if len(addresses) < 2 or not any(addresses[0].at in connector.shuffled for connector in connectors):
            return None
        ends = [self.at(broker, address) for address in addresses]
        if not all(end.broker and settings_of(self.brokers[end.broker]).is_independent for end in ends):
            return None
        peers = self.linker.peers
        replicas = (NodeId(id_) for address in addresses for id_ in replicas_at(broker, address, peers))
        nodes = tuple(dict.fromkeys((*ends, *replicas)))
        reason = phrase("shuffled-failover", brokers=listed([peers.name(*node) for node in nodes]))
        advice = "set `randomize=false` and list the intended broker first"
        location = broker.file_of(addresses[0].at), addresses[0].at.span
        return AnyOf(nodes, ChoiceCause(reason, advice, location, is_address=True))

    def check_settings(self, bridges: Sequence[Bridge], attached: set[NodeId]) -> None:
        """Report the settings of each broker that affect its bridges, or the transfers at `attached` brokers."""
        linked = attached | {end for bridge in bridges for end in (bridge.source, bridge.target)}
        for bridge in bridges:
            self._check_advisories(bridge)
        for broker in self.brokers.values():
            settings = settings_of(broker)
            for connector in settings.connectors:
                check_reconnects(broker, connector, has_failures=self.linker.manifest.declares_failures)
                # Without declared clients, every broker already counts as a subscriber.
                if connector.virtual_demand and (self.linker.manifest.declares_interest or self.linker.manifest.queues):
                    message = phrase("virtual-subscriptions")
                    broker.incomplete(connector.virtual_demand, message, DECLARE_LINKS)
            for key in (node.key for node in broker.nodes if (broker.id, node.key) in linked):
                for at, message in settings.unmodelled.get(key, ()):
                    broker.incomplete(at, message, DECLARE_LINKS)
                if (broker.id, key) in self.restricted:
                    message = phrase("authorisation-plugin")
                    help_ = "check that the connector's user may read and write its topics and the advisory topics"
                    broker.incomplete(settings.authorisation[key].at, message, help_, effect=Effect.FILTER)

    def _check_advisories(self, bridge: Bridge) -> None:
        disabled, lists = self.no_advisories(bridge.target), bridge.connector.lists.values()
        if (
            disabled is None
            or any(kind_lists.static for kind_lists in lists)
            or all(kind_lists.is_empty for kind_lists in lists)
        ):
            return
        receiver = self.brokers[bridge.target.broker]
        bridge.owner.report(
            "MOM805",
            bridge.connector.at,
            phrase("no-advisories", broker=self.linker.peers.name_of(receiver)),
            "enable `advisorySupport` there, or list the topics in `staticallyIncludedDestinations`",
            label="forwards nothing on demand",
            related=(receiver.related(disabled, "advisory messages are disabled here"),),
        )


def check_default_ttl(bridges: Sequence[Bridge], linker: Linker) -> None:
    """Report the first pair of brokers that would exchange a destination if the default TTLs were unlimited."""
    bridges = [bridge for bridge in bridges if bridge.source.broker and bridge.target.broker]
    if not any(bridge.connector.defaults for bridge in bridges):
        return
    standbys = _standbys(bridges)
    for kind in KINDS:
        for name in islice(_names(bridges, kind), _MAX_NAMES):
            carrying = [(bridge, route) for bridge in bridges if (route := bridge.route(kind, name))]
            actual = QueueRoutes(route for _, route in carrying)
            raised = QueueRoutes(_without_default_ttls(bridge, route) for bridge, route in carrying)
            for start in actual.leaving:
                reached = {*actual.paths(start), *standbys[start]}
                blocked_paths = (path for end, path in raised.paths(start).items() if end not in reached)
                if path := next(blocked_paths, None):
                    _report(path, kind, name, linker)
                    return


def _standbys(bridges: Sequence[Bridge]) -> dict[NodeId, set[NodeId]]:
    """Return the brokers that share a failover list with each broker. They never run at the same time."""
    standbys: dict[NodeId, set[NodeId]] = defaultdict(set)
    group: set[NodeId] = set()
    for bridge in bridges:
        if bridge.source != (bridge.owner.id, bridge.connector.node):
            continue  # The reverse direction of a duplex connector.
        group = {bridge.target, *(group if bridge.is_standby else ())}
        for member in group:
            standbys[member] |= group
    return standbys


def _names(bridges: Sequence[Bridge], kind: str) -> Iterator[Words]:
    """Yield a destination name for each different pattern."""
    groups = ((pattern, tuple(bridge.excluded(kind))) for bridge in bridges for pattern in bridge.included(kind))
    for pattern, excluded in dict.fromkeys(groups):
        with suppress(TooMany):  # This warning is advice, and no proof depends on it.
            if name := example(pattern, excluded):
                yield name


def _without_default_ttls(bridge: Bridge, route: QueueRoute) -> QueueRoute:
    defaults = bridge.connector.defaults
    return route._replace(
        max_hops=None if "messageTTL" in defaults else route.max_hops,
        demand_hops=None if "consumerTTL" in defaults else route.demand_hops,
    )


def _report(path: Sequence[QueueRoute], kind: str, name: Words, linker: Linker) -> None:
    names = [linker.peers.name(*path[0].source), *(linker.peers.name(*hop.target) for hop in path)]
    route = next((hop for hop in path[1:] if hop.max_hops is None), None)
    route = route or next(hop for hop in path if hop.demand_hops is None)
    message = phrase("default-ttl", kind=kind, name=".".join(name), source=names[0], target=names[-1], hops=len(path))
    help_ = (
        f'set `networkTTL="{len(path)}"` on each connector of {" → ".join(names)} and check again for duplicates; '
        'if the separation is intended, set `networkTTL="1"`'
    )
    linker.by_id[route.owner].report("MOM803", route.at, message, help_, label="default TTL", severity=Severity.WARNING)


def check_duplicates(bridges: Sequence[Bridge], linker: Linker, *, has_subscriptions: bool) -> None:
    """Report MOM804 at most once for each connector. The topic engine counts the copies for declared subscriptions."""
    parallel: dict[tuple[NodeId, NodeId], list[Bridge]] = defaultdict(list)
    reported: set[tuple[str, At]] = set()
    for bridge in bridges:
        if bridge.is_standby or bridge.connector.lists["topic"].is_empty:
            continue
        earlier, key = parallel[bridge.source, bridge.target], (bridge.owner.id, bridge.connector.at)
        try:
            if key not in reported and (
                _check_parallel(bridge, earlier, linker) or _check_conduit(bridge, has_subscriptions)
            ):
                reported.add(key)
        except TooMany:
            message = phrase("parallel-connector")
            bridge.owner.incomplete(bridge.connector.at, message, _SEPARATE)
        earlier.append(bridge)


def _subscriptions(bridge: Bridge) -> Iterator[tuple[list[Words], bool]]:
    """Yield groups of topics, each with whether the broker merges its subscriptions with those of other bridges."""
    lists = bridge.connector.lists["topic"]
    yield patterns(lists.static), False
    if bridge.sees_demand:
        yield patterns(lists.dynamic), bridge.connector.suppresses_duplicates


def _check_parallel(bridge: Bridge, earlier: Sequence[Bridge], linker: Linker) -> bool:
    """Report a bridge that duplicates a topic of an `earlier` one between the same brokers. Return whether it does."""
    for other in earlier:
        if other.connector is bridge.connector:
            continue
        excluded = [*bridge.excluded("topic"), *other.excluded("topic")]
        for (topics, merged), (other_topics, also_merged) in product(_subscriptions(bridge), _subscriptions(other)):
            if not (merged and also_merged) and (name := common_name(topics, other_topics, excluded)):
                source, target = (
                    linker.peers.name(*end) if end.broker else end.key for end in (bridge.source, bridge.target)
                )
                bridge.owner.report(
                    "MOM804",
                    bridge.connector.at,
                    phrase("parallel-connectors-duplicate", topic=".".join(name), source=source, target=target),
                    f"{_SEPARATE}; ActiveMQ merges only dynamic topics, and only with "
                    "`suppressDuplicateTopicSubscriptions`",
                    label="the second copy",
                    related=(other.owner.related(other.connector.at, "the first copy"),),
                )
                return True
    return False


def _check_conduit(bridge: Bridge, has_subscriptions: bool) -> bool:
    """Report ``conduitSubscriptions="false"`` if it duplicates a topic, and return whether it does."""
    at, lists = bridge.connector.no_conduit, bridge.connector.lists["topic"]
    if at is None or not bridge.sees_demand:
        return False
    dynamic = patterns(lists.dynamic)
    name = common_name(patterns(lists.static) if has_subscriptions else dynamic, dynamic, bridge.excluded("topic"))
    if name:
        bridge.owner.report(
            "MOM804",
            at,
            phrase("copy-per-subscription", topic=".".join(name)),
            'use two connectors: one for queues with `conduitSubscriptions="false"`, which excludes all topics, and '
            "one for topics without that setting",
            label="one copy per subscription",
        )
    return bool(name)
