"""Applies the loop prevention of EMQX and NanoMQ to their bridges.

The actions and sources of an EMQX connector have two settings. ``no_local`` stops the remote broker's echo.
``direct_dispatch`` hides a received message from the local rules.

MQTT 3 has the bridge flag, which is ``bridge_mode`` in EMQX and ``no_local_v4`` in NanoMQ. The flag asks the remote
broker not to echo a client's messages. The local broker still forwards what it receives. The reader calls
`record_flag`. Linking calls `apply_flags`, because the effect depends on the remote broker.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.model.network.locations import At
from momlint.model.network.model import Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Map
from momlint.readers.products.linker import Linker
from momlint.readers.products.mqtt.filters import overlap, published
from momlint.readers.products.mqtt.hocon_syntax import entry_at, is_off, is_set, text_of, value_of
from momlint.readers.products.mqtt.samples import has_sample, may_overlap
from momlint.readers.products.mqtt.server import BridgeFlag, Echo, server_of
from momlint.readers.products.settings import NOT_MODELLED
from momlint.readers.products.support import support_of
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names


def prevent_echoes(
    broker: BrokerBuilder, sessions: Mapping[str, ConnectorSession], direct: Mapping[At, ConfigEntry], *, widen: bool
) -> None:
    """Model both settings where the result is exact, and report them elsewhere.

    `direct` holds each ``direct_dispatch`` setting by the source location of its filter. With `widen`, a route whose
    setting cannot be modelled keeps its filters. Otherwise it forwards nothing.
    """
    routes = broker.routes
    for name, session in sessions.items():
        no_local = _no_local(broker, session, widen=widen)
        if no_local or any(entry.at in direct for number in session.channels for entry in routes[number].filters):
            for number in session.channels:
                echoes = not (routes[number].outward and no_local)
                routes[number] = routes[number]._replace(connection=f"connectors.{name}", echoes=echoes)
        user = text_of(session.connector.get("username"))
        if user is not None and not unknown_names(user.text):
            server_of(broker).users.update((routes[number].connection, user.text) for number in session.channels)
    for number, route in enumerate(routes):
        settings = [direct[entry.at] for entry in route.filters if entry.at in direct]
        if not settings:
            continue
        others = (other for other in routes if other.outward and other.connection != route.connection)
        is_direct = [*map(value_of, settings)] == ["true"] * len(route.filters)
        if is_direct and not any(feeds(route, other) for other in others):
            routes[number] = route._replace(echoes=False)
        else:
            _report(broker, number, settings[0], widen=widen)


def record_flag(
    broker: BrokerBuilder, block: Map, numbers: Sequence[int], version: Version, *, one_client: bool
) -> None:
    """Record the flag if a bridge or connector sends it.

    `numbers` are the positions of its routes in the broker. `one_client` is true if they share an MQTT client.
    """
    routes = [broker.routes[number] for number in numbers]
    key = "no_local_v4" if broker.kind == "nanomq" else "bridge_mode"
    entry, protocol = block.get(key), value_of(block.get("proto_ver"))
    if not routes or is_off(entry) or protocol.lower() in ("5", "v5", "mqttv5"):
        return
    if broker.kind == "nanomq":
        assumption = version.assumed("NanoMQ", support_of("nanomq").current)
        for number, route in zip(numbers, routes, strict=True):
            broker.routes[number] = route._replace(assumption=assumption)
        if protocol == "3" or not version.at_least(0, 24, 13):
            return
    elif entry is None:
        return
    is_exact = one_client and not unknown_names(protocol + value_of(entry))
    connections = frozenset(route.connection for route in routes)
    server_of(broker).flags.append(BridgeFlag(key, entry.key_at if entry else routes[0].at, connections, is_exact))


def apply_flags(broker: BrokerBuilder, linker: Linker) -> None:
    """Remove the echoes that the flag certainly prevents, and report those that it may prevent."""
    for flag in server_of(broker).flags:
        routes = {number: route for number, route in enumerate(broker.routes) if route.connection in flag.connections}
        outward = [route for route in routes.values() if route.outward]
        echoed = [
            number
            for number, route in routes.items()
            if not route.outward and any(feeds(sending, route) for sending in outward)
        ]
        if not echoed:
            continue
        first = next(iter(routes.values()))
        remote = linker.broker_at(broker, first.remote.addresses[0])
        echo = server_of(remote).echo if remote else Echo.UNKNOWN
        if echo is Echo.SUPPRESSED and flag.is_exact:
            for number, route in routes.items():
                # Routes that already share a connection keep the effect of `direct_dispatch`.
                echoes_locally = not route.outward and (route.echoes or len(flag.connections) > 1)
                broker.routes[number] = route._replace(echoes=echoes_locally, connection=first.connection)
        elif echo in (Echo.SUPPRESSED, Echo.UNKNOWN):
            message = phrase("echo-unknown", key=flag.key)
            broker.incomplete(flag.at, message, "use different topics in each direction", effect=Effect.FILTER)
            for number in echoed:
                broker.routes[number] = routes[number].may_block()


class ConnectorSession(NamedTuple):
    """A connector, and the settings of its actions and sources, by the position of their route in the broker."""

    connector: Map
    channels: dict[int, Map]


def _no_local(broker: BrokerBuilder, session: ConnectorSession, *, widen: bool) -> bool:
    """Return whether No Local stops every echo. Only the first client of a pool subscribes, but all of them publish."""
    routes = broker.routes
    actions = [routes[number] for number in session.channels if routes[number].outward]
    echoed = [
        (number, entry_at(block, "parameters", "no_local"))
        for number, block in session.channels.items()
        if not routes[number].outward and any(feeds(action, routes[number]) for action in actions)
    ]
    is_one_client = [value_of(session.connector.get(key)) for key in ("pool_size", "proto_ver")] == ["1", "v5"]
    if is_one_client and {value_of(entry) for _, entry in echoed} == {"true"}:
        return True
    for number, entry in echoed:
        if entry is not None and is_set(entry):
            help_ = "set `proto_ver = v5` and `pool_size = 1` on the connector, and `no_local` on all its sources"
            _report(broker, number, entry, help_, widen=widen)
    return False


def feeds(first: Route, second: Route) -> bool:
    """Return whether `second` may match a topic that `first` publishes."""
    # A prefix that ends inside a level cannot be joined to a wildcard.
    sent = ("#" if entry.add[-1:] not in ("", "/") and not entry.strip else published(entry) for entry in first.filters)
    meet = may_overlap if any(map(has_sample, first.filters + second.filters)) else overlap
    return any(meet(filter_, entry.pattern) for filter_ in sent for entry in second.filters)


def _report(broker: BrokerBuilder, number: int, entry: ConfigEntry, help_: str = NOT_MODELLED, *, widen: bool) -> None:
    broker.incomplete(entry.at, phrase("not-modelled", key=entry.key), help_, effect=Effect.FILTER)
    if not widen:
        broker.routes[number] = broker.routes[number]._replace(filters=())
