"""Models diverts, which copy or move messages to another address of the same broker.

A link needs two ends, so diverted messages pass through the extra broker ``NAME/diverts``. On a broker outside a
cluster, a divert that only feeds a core bridge is part of that bridge's link instead.
"""

from __future__ import annotations

from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Filter, Node, Route
from momlint.model.network.topics import has_wildcard
from momlint.readers.products.artemis.brokers import ArtemisBrokers, blocked, filter_for
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.dropped_messages import read_routing_type
from momlint.readers.products.artemis.model import BY_CLUSTER, DIVERTS, ArtemisServer, Divert, is_match
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.gaps import Effect

_LOCAL: Final = "delivers to the queues of its own broker"


def read_diverts(config: ArtemisConfig, core: XmlElement) -> None:
    """Add the links of a broker's diverts. Call this after reading its bridges."""
    broker = config.broker
    targets: dict[str, Token] = {}
    for element in core.all("divert"):
        if config.has_room():
            targets.update((target.text, target) for target in _read_divert(config, element))
            if source := element.value("address"):
                read_routing_type(config, element, source.text)
    if targets:
        at = next(iter(targets.values())).at
        broker.nodes.append(Node(DIVERTS, at, part_of=""))
        filters = tuple(Filter(target, "", "", at) for target in targets)
        broker.routes.append(_local_route(config, Token(DIVERTS, at), filters, outward=False))


def _local_route(config: ArtemisConfig, name: Token, filters: tuple[Filter, ...], *, outward: bool) -> Route:
    """Return a route to the broker's extra diverts node, or back from it unless `outward`."""
    remote = End(config.broker.id, DIVERTS)
    return Route(
        config.unique_id(name.text),
        name.at,
        outward,
        filters,
        remote,
        durability=KEPT,
        unguarded=True,
        unmodelled=_LOCAL,
    )


def _read_divert(config: ArtemisConfig, element: XmlElement) -> list[Token]:
    """Add the links to the extra broker for one divert, and return their target addresses."""
    config.check(element, "divert", "a divert")
    config.report_unmodelled(element)
    source_address, forwarding = element.value("address"), element.value("forwarding-address")
    if source_address is None or forwarding is None:
        config.incomplete(element.at, phrase("divert-without-address"), "set `address` and `forwarding-address`")
        return []
    source, selector = config.pattern(source_address), config.selector(element)
    if source is None:
        return []
    names = (Token(part.strip(), forwarding.at) for part in forwarding.text.split(",") if part.strip())
    targets = [target for target in map(config.pattern, names) if target is not None]
    if any(has_wildcard(target.text) for target in (source, *targets)):
        config.incomplete(source.at, phrase("wildcard-divert"))
        return []
    exclusive = config.truth("exclusive", element.value("exclusive"), default=False) and selector is None
    if bridges := config.bridged_diverts.get(id(element)):
        config.server.diverts.append(Divert(source, exclusive, tuple(bridges), config.dotted(forwarding.text)))
        return []
    name = element.attribute("name", "divert")
    config.add_selector(selector, name.at)
    filters = (Filter(source.text, source.text, target.text, source.at) for target in targets)
    routes = [_local_route(config, name, (entry,), outward=True) for entry in filters]
    config.broker.routes += routes
    config.server.diverts.append(Divert(source, exclusive, tuple(route.id for route in routes)))
    return targets


def apply_diverts(brokers: ArtemisBrokers) -> None:
    """Adjust the other routes of the deployment to each broker's diverts."""
    for broker, server in brokers:
        if server.diverts:
            _require_demand(brokers, broker, server)
            _join_cluster(brokers, broker)
            _take_exclusively(brokers, broker, server)
            _report_diverted_subscriptions(brokers, broker, server)


def _require_demand(brokers: ArtemisBrokers, broker: BrokerBuilder, server: ArtemisServer) -> None:
    """Stop federating an address that only a divert needs, unless the policy has ``enable-divert-bindings``."""
    subscribed, consumed = brokers.peers.subscribed(broker, ""), brokers.used(broker.id, only_consumed=True)
    leaving = [route for owner, route in brokers.routes() if brokers.leaves(owner, route, broker.id)]
    manifest = brokers.peers.manifest
    # A required delivery may end beyond this broker, or in one of its queues.
    is_required = manifest.subscriptions or manifest.pattern_subscriptions or manifest.required_queues
    knows_demand = subscribed or (is_required and not manifest.replaces_clients)
    without_demand: set[str] = set()
    if knows_demand:
        sources = {divert.source.text for divert in server.diverts}
        for address in sources - {queue_address for queue_address, _ in server.queues}:
            has_consumer = any(is_match(pattern, address) for pattern in (*subscribed, *consumed))
            if not has_consumer and not any(filter_for(route, address) for route in leaving):
                without_demand.add(address)

    def narrow(owner: BrokerBuilder, route: Route) -> Route:
        counts_diverts = brokers.server(owner.id).policies.get(route.id, True)
        is_idle = not counts_diverts and brokers.ends(owner, route)[1] == broker.id
        narrowed = blocked(route, without_demand) if is_idle else route
        if narrowed is route or not manifest.restricts_any_subscriber:
            return narrowed
        # An unlisted consumer of the address would create demand.
        help_ = "set `enable-divert-bindings`, or require the delivery of the diverted address"
        owner.incomplete(route.at, phrase("divert-demand-unknown"), help_, effect=Effect.FILTER)
        return route

    brokers.change(narrow)


def _join_cluster(brokers: ArtemisBrokers, broker: BrokerBuilder) -> None:
    """Keep the messages from a cluster member or a mirror out of the diverts. They go straight to their queues."""
    arriving = (route for owner, route in brokers.routes() if brokers.ends(owner, route)[1] == broker.id)
    group = next((route.connection for route in arriving if route.counter == BY_CLUSTER), None)
    if not group:
        return

    def in_group(route: Route) -> Route:
        if route.outward and route.remote.key == DIVERTS:
            return route._replace(connection=group, global_connection=True, unguarded=False, counter=DIVERTS)
        return route

    broker.routes = [in_group(route) for route in broker.routes]


def _take_exclusively(brokers: ArtemisBrokers, broker: BrokerBuilder, server: ArtemisServer) -> None:
    """Keep the source address of each exclusive divert out of the routes that do not belong to such a divert."""
    exclusive = [divert for divert in server.diverts if divert.exclusive]
    diverting = {route_id for divert in server.diverts for route_id in divert.routes}

    def narrow(owner: BrokerBuilder, route: Route) -> Route:
        if not (owner is broker and route.id in diverting) and not brokers.leaves(owner, route, broker.id):
            return route
        own_sources = {divert.source.text for divert in exclusive if owner is broker and route.id in divert.routes}
        return blocked(route, {divert.source.text for divert in exclusive} - own_sources)

    if exclusive:
        brokers.change(narrow)


def _report_diverted_subscriptions(brokers: ArtemisBrokers, broker: BrokerBuilder, server: ArtemisServer) -> None:
    """Report the subscriptions to an address whose messages an exclusive divert takes."""
    subscribed, name = brokers.peers.subscribed(broker, ""), brokers.name(broker.id)
    local = {route.id: route for route in broker.routes if route.remote.key == DIVERTS}
    for divert in server.diverts:
        if not divert.exclusive:
            continue
        source = divert.source
        entries = (filter_for(local[id_], source.text) for id_ in divert.routes if id_ in local)
        targets = [entry.add for entry in entries if entry]
        matching = [pattern for pattern in subscribed if is_match(pattern, source.text)]
        if any(not any(is_match(pattern, target) for target in targets) for pattern in matching):
            broker.report(
                "MOM803",
                source.at,
                phrase("exclusive-divert", name=name, source=source.text[:80]),
                "set `exclusive` to false, or subscribe to the forwarding address",
                label="diverted exclusively",
                about={"broker": name},
            )
