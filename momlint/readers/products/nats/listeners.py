"""States what each listener of a server serves, whether it uses TLS, and who may log in there."""

from __future__ import annotations

from typing import Final

from momlint.model.network.broker import Broker
from momlint.model.network.model import Listener
from momlint.model.network.users import UserList
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import Map
from momlint.readers.products.nats.server import LEAF, LEAF_OVER_WEBSOCKET, NatsServer, server_of
from momlint.readers.products.nats.stated_values import StatedValues
from momlint.readers.products.nats.user_lists import UserLists
from momlint.readers.products.nats.values import block_of, is_on, text_of

_BLOCKS: Final = {"leafnodes": ("leafnodes", "leaf"), "websocket": ("websocket", "ws")}


def listener_block(root: Map, kind: str) -> Map:
    """Return the block that configures a kind of listener."""
    return root if kind == "client" else block_of(root, *_BLOCKS.get(kind, (kind,)))


def describe_listeners(broker: BrokerBuilder, values: StatedValues) -> None:
    """Add the hop facts to the listeners that the reader found."""
    server = server_of(broker)
    lists = UserLists(server, values)
    broker.listeners[:] = [
        _described(listener, name.partition(" ")[0], server, values, lists)
        for name, listener in server.listeners.items()
    ]


def unlinked_listeners(broker: Broker) -> list[Listener]:
    """Return the listeners of a server that is not linked. Those for clients have their users and TLS."""
    server, values = server_of(broker), StatedValues(broker)
    lists = UserLists(server, values)
    described = {}
    for kind in server.listeners.keys() & {"client", "mqtt"}:
        listener = server.listeners[kind]
        described[listener.port] = _described(listener, kind, server, values, lists)
    return [described.get(listener.port, listener) for listener in broker.listeners]


def _described(listener: Listener, kind: str, server: NatsServer, values: StatedValues, lists: UserLists) -> Listener:
    if kind in server.portless:
        return listener
    block = listener_block(server.settings, kind)
    # Something else forwards an advertised port, and may end TLS.
    uses_tls = values.has_tls(block) if listener.port == server.ports.get(kind) else None
    if uses_tls and is_on(block.get("allow_non_tls")):
        uses_tls = None
    users = _users(kind, block, server, lists)
    return listener._replace(
        services=_services(kind, server),
        uses_tls=uses_tls,
        requires_certificate=uses_tls and _verifies(kind, block_of(block, "tls"), values),
        users=users and users._replace(shows_names=True),
    )


def _services(kind: str, server: NatsServer) -> frozenset[str]:
    if kind != "websocket":
        return frozenset({"nats" if kind == "client" else kind})
    services = {"nats-websocket"}
    if LEAF in server.ports:
        services.add(LEAF_OVER_WEBSOCKET)
    if "mqtt" in server.ports:
        services.add("mqtt-websocket")
    return frozenset(services)


def _verifies(kind: str, tls: Map, values: StatedValues) -> bool | None:
    """Return whether a TLS listener requires a client certificate. Routes and gateways always do."""
    if kind in ("cluster", "gateway"):
        return True
    switches = [entry for key in ("verify", "verify_and_map") if (entry := tls.get(key)) and is_on(entry)]
    if not switches:
        return None if tls.partial else False
    return True if any(not (value := text_of(entry)) or values.is_stated(*value) for entry in switches) else None


def _users(kind: str, block: Map, server: NatsServer, lists: UserLists) -> UserList | None:
    if kind in ("cluster", "gateway"):
        return lists.of_mesh(block)
    if kind == LEAF:
        return lists.of_leaves()
    if kind == "websocket" and LEAF in server.ports:
        # A listener has one list, and MQTT bridges may log in as other users than leaf nodes.
        users = lists.of_leaves(over_websocket=True)
        is_shared = "mqtt" not in server.ports or users == lists.of_clients(block_of(server.settings, "mqtt"))
        return users if is_shared else None
    return lists.of_clients(block, is_mqtt=kind == "mqtt")
