"""Turns Artemis core bridges, and the diverts that feed them, into links. Bridges have no loop prevention."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import worst
from momlint.model.network.choices import queue_consumer
from momlint.model.network.locations import Token
from momlint.model.network.model import End, Filter, Route
from momlint.readers.products.artemis.brokers import ArtemisBrokers
from momlint.readers.products.artemis.config import ArtemisConfig, undeclared_note
from momlint.readers.products.artemis.dropped_messages import read_routing_type
from momlint.readers.products.artemis.durability import queue_durability, reconnection
from momlint.readers.products.artemis.security import bridge_login
from momlint.readers.products.artemis.transports import add_core_connections
from momlint.readers.products.xml_syntax import XmlElement


def read_bridge(config: ArtemisConfig, element: XmlElement) -> None:
    """Add the link for a core bridge."""
    config.check(element, "bridge", "a bridge")
    (name, at), queue = element.attribute("name", "bridge"), element.value("queue-name")
    if queue is None:
        if config.lacks_xml:
            config.incomplete(at, phrase("source-queue-unknown"), "set `queueName`")
        elif not config.partial:
            help_ = "add `<queue-name>…</queue-name>` with the bridge's source queue"
            config.broker.report("MOM813", at, phrase("bridge-without-queue"), help_, label="no source queue")
        return
    addresses = config.failover_addresses(element)
    config.broker.peers += addresses[:1]
    config.report_unmodelled(element)
    address = config.bound_to(queue)
    source = config.pattern(Token(address, queue.at))
    forwarding = element.value("forwarding-address")
    target = None if forwarding is None else config.pattern(forwarding)
    # A link needs a usable source and a remote broker. A stated forwarding address must be usable too.
    if source is None or not addresses or (forwarding is not None and target is None):
        return
    source_filter = _renamed(config, source, target)
    if source_filter is not None:
        route_id = config.unique_id(name)
        consumes = f"consumes the queue `{queue.text}`, which could fill up"
        route = Route(
            route_id,
            at,
            outward=True,
            filters=(source_filter,),
            remote=End(addresses=tuple(addresses)),
            unguarded=True,
            unmodelled=consumes,
        )
        source_queue = queue_durability(config.broker, config.server, queue.text)
        route = route._replace(durability=worst(reconnection(config.broker, element), source_queue))
        selector = config.selector(element)
        if not selector:  # A bridge with a filter may leave the other bridges exactly the messages that they need.
            route = route._replace(choice=queue_consumer(config.broker, queue.at, route_id, queue.text))
        config.broker.routes.append(_with_diverts(config, route, address, target or source))
        add_core_connections(config, element, bridge_login(config, element), [at])
        read_routing_type(config, element, queue.text, route_id)
        config.server.bridges[route_id] = queue.text
        config.add_selector(selector or config.queue_filters.get(queue.text), at)
        if config.is_undeclared(queue):
            config.server.undeclared[route_id] = queue


def report_undeclared(brokers: ArtemisBrokers) -> None:
    """Report MOM816 for an undeclared source queue, unless no address can make its bridge loop or duplicate."""
    for broker, server in brokers:
        for route_id, queue in server.undeclared.items():
            is_only_link = all(
                (owner, route.id) == (broker, route_id) and brokers.remote(owner, route) != broker.id
                for owner, route in brokers.routes()
                if broker.id in brokers.ends(owner, route)
            )
            # The queue's address can matter if any other link, divert or client may carry the same messages.
            if brokers.has_declarations or brokers.linker.requests or server.diverts or not is_only_link:
                broker.incomplete(*undeclared_note(queue))


def _with_diverts(config: ArtemisConfig, route: Route, address: str, target: Token) -> Route:
    """Add a filter for each divert to the bridge's source `address`. The messages arrive as `target`."""
    filters = [*route.filters]
    for divert_source, divert in config.diverts.get(address, ()):
        if diverted := config.pattern(divert_source):
            config.add_selector(config.selector(divert), route.at, diverted.text)
            config.bridged_diverts.setdefault(id(divert), []).append(route.id)
            # Filters at one location count as used together, so the bridge's own address needs no publisher.
            if renaming := _renamed(config, diverted._replace(at=filters[0].at), target):
                filters.append(renaming)
    return route._replace(filters=tuple(filters))


def _renamed(config: ArtemisConfig, source: Token, target: Token | None) -> Filter | None:
    """Return the filter that forwards `source` as `target`. Report MOM816 if it would merge several addresses."""
    if target is None or target.text == source.text:
        return Filter(source.text, "", "", source.at)
    if {"#", "*"} & set(source.text.split(".")):
        config.incomplete(target.at, phrase("merging-bridge", source=source.text[:80]))
        return None
    return Filter(source.text, source.text, target.text, source.at)
