"""Models the MQTT 3 bridge flag of EMQX (``bridge_mode``) and NanoMQ (``no_local_v4``).

The flag asks the remote broker not to echo a client's messages. The local broker still forwards what it receives. The
reader calls `record_flag`. Linking calls `apply_flags`, because the effect depends on the remote broker.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import Map
from momlint.readers.products.linker import Linker
from momlint.readers.products.mqtt.emqx_echoes import feeds
from momlint.readers.products.mqtt.hocon_values import is_off, value_of
from momlint.readers.products.mqtt.server import BridgeFlag, Echo, server_of
from momlint.readers.products.support import support_of
from momlint.source.gaps import Effect
from momlint.source.template_variables import unknown_names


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
