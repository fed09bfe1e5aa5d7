"""Adapts the MQTT bridges that end at a broker of another protocol, such as a Mosquitto bridge to RabbitMQ.

Such a broker keeps the levels of an MQTT topic as the words of its own topic, and may put a prefix in front. For
example, RabbitMQ publishes ``a/b`` with the routing key ``a.b`` to the exchange ``amq.topic``.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.model.network.broker import Broker
from momlint.model.network.model import Route
from momlint.model.network.peers import MqttBridge, Peers
from momlint.source.gaps import Gap, gap


def adapt_bridges(peers: Peers) -> Peers:
    """Return `peers` with the adapted bridges, both in their brokers and in `Peers.mqtt_bridges`.

    A broker of another protocol keeps the levels of an MQTT topic as the words of its own topic, and may put a prefix
    in front. For example, RabbitMQ publishes ``a/b`` with the routing key ``a.b`` to the exchange ``amq.topic``.
    """
    bridges: list[MqttBridge] = []
    brokers = {**peers.brokers}
    is_mixed = len({broker.family.name for broker in brokers.values()}) > 1
    for owner in peers.brokers.values():
        if not is_mixed or owner.family.protocol != "mqtt":
            continue
        for route in owner.routes:
            target = peers.target(owner, route.remote.addresses[0]) if route.remote.addresses else None
            if target is not None and target.family is not owner.family:
                bridges.append(_adapted(owner, route, target, peers))
                brokers[owner.id] = brokers[owner.id].with_problems(*_gaps(bridges[-1], peers.name_of(target)))
    return with_bridges(replace(peers, brokers=brokers, mqtt_bridges=tuple(bridges)), bridges)


def with_bridges(peers: Peers, bridges: Sequence[MqttBridge]) -> Peers:
    """Give the owners of `bridges` these routes and their gaps, and update `Peers.mqtt_bridges` from its owners."""
    brokers = {**peers.brokers}
    for bridge in bridges:
        owner = brokers[bridge.owner.id]
        routes = tuple(bridge.route if route.id == bridge.route.id else route for route in owner.routes)
        brokers[owner.id] = replace(owner, routes=routes).with_problems(*bridge.gaps)
    # The owner's family may have changed, split or removed a route.
    ends = {(bridge.owner.id, bridge.route.remote.addresses): bridge for bridge in peers.mqtt_bridges}
    current = tuple(
        MqttBridge(brokers[id_], route, known.target, known.prefix)
        for id_ in dict.fromkeys(id_ for id_, _ in ends)
        for route in brokers[id_].routes
        if (known := ends.get((id_, route.remote.addresses)))
    )
    return replace(peers, brokers=brokers, mqtt_bridges=current)


def _adapted(owner: Broker, route: Route, target: Broker, peers: Peers) -> MqttBridge:
    """Adapt a route. Hop counts and visited lists do not survive the change of protocol, and the target echoes."""
    keys = [node.key for node in target.nodes]
    separator = SYNTAXES[peers.syntax].separator
    prefix = peers.prefix(target).removesuffix(separator).replace(separator, ".") or target.family.mqtt_prefix
    route = route._replace(remote=route.remote._replace(key="" if "" in keys else keys[0]), forgets=True, syntax="mqtt")
    if route.outward:
        added = f"{prefix}.".replace(".", "/") if target.family.mqtt_prefix else ""
        route = route._replace(echoes=True, filters=tuple(entry.prefixed(added) for entry in route.filters))
    return MqttBridge(owner, route, target, prefix)


def _gaps(bridge: MqttBridge, name: str) -> Iterator[Gap]:
    owner, route, nodes = bridge.owner, bridge.route, bridge.target.nodes
    if len(nodes) > 1 and route.remote.key:
        at = route.remote.addresses[0].at
        yield gap(
            at.span,
            phrase("virtual-host-assumed", name=name, count=len(nodes), key=nodes[0].key),
            "if the bridge uses a different virtual host or account, check it in a separate topology file",
            file=owner.file_of(at),
        )
    for entry in route.filters:
        if "." in entry.pattern + entry.strip + entry.add + entry.to:
            yield gap(
                entry.at.span,
                phrase("dot-as-separator", name=name, filter=entry.pattern),
                "avoid dots in topics that cross from MQTT to another protocol",
                file=owner.file_of(entry.at),
            )
