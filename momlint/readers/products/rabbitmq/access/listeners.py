"""Reads the AMQP and MQTT listeners of a RabbitMQ node."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.model.network.addresses import read_port
from momlint.model.network.model import Listener
from momlint.model.network.protocols import Protocol
from momlint.model.network.users import UserList
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.model import AMQP, MQTT
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig, written_value
from momlint.source.origin import Sourced


class _Kind(NamedTuple):
    """The listeners whose settings start with `prefix`."""

    prefix: str
    protocols: frozenset[Protocol]
    default_port: int


_KINDS: Final = (_Kind("listeners.", AMQP, 5672), _Kind("mqtt.listeners.", MQTT, 1883))
_PORT_KEY: Final = re.compile(r"listeners\.(?:tcp|ssl)\.|web_mqtt.*port$")
#: The default ports of MQTT over WebSocket, without and with TLS.
_WEB_PORTS: Final = {15675: MQTT, 15676: MQTT}
_USUAL_PORTS: Final = {5672: AMQP, 5671: AMQP, 1883: MQTT, 8883: MQTT, **_WEB_PORTS}


def add_listeners(broker: BrokerBuilder, config: NodeConfig, mqtt_users: UserList | None) -> None:
    """Add a node's listeners. Unless the input shows all of them, it may also listen on each usual port."""
    values = {key: value for key, value in config.settings.items() if _PORT_KEY.search(key)}
    environment = config.container.environment
    values.update({name: value for name, value in environment.items() if re.match("RABBITMQ_NODE_.*PORT", name)})
    ports = {key: read_port(value.value.rpartition(":")[2]) for key, value in values.items()}
    broker.ports_known = not config.erlang_sets("listeners") and None not in ports.values()
    are_shown = broker.ports_known and _are_shown(config)
    if are_shown:
        for kind in _KINDS:
            users = mqtt_users if kind.protocols == MQTT else None
            broker.listeners += (listener._replace(users=users) for listener in _listeners(broker, config, kind))
    stated = broker.ports
    usual = _WEB_PORTS if are_shown and config.is_exhaustive else _USUAL_PORTS
    node_at = broker.nodes[0].at
    broker.listeners += (Listener(port, node_at, usual[port]) for port in usual if port not in stated)
    for key, port in ports.items():
        if port and port not in stated:
            at = broker.at(values[key]) if key in config.settings else node_at
            broker.listeners.append(Listener(port, at, _protocols_of(key)))


def _protocols_of(key: str) -> frozenset[Protocol]:
    """Return the protocols of the port in a setting or an environment variable."""
    if key.startswith(("listeners.", "RABBITMQ_")):
        return AMQP
    return MQTT if "mqtt" in key else frozenset()


def _are_shown(config: NodeConfig) -> bool:
    """Return whether the ``.conf`` files alone decide the listeners. The Bitnami image generates its own."""
    has_variable = any(re.match("RABBITMQ_(?:SSL|NODE_(?:PORT|IP))", name) for name in config.container.environment)
    settings = config.settings.items()
    are_written = all(written_value(value) is not None for key, value in settings if "listeners." in key)
    has_proxy = any(key.endswith("proxy_protocol") and value.value != "false" for key, value in settings)
    return config.is_shown and config.distribution != "bitnami" and are_written and not (has_variable or has_proxy)


def _listeners(broker: BrokerBuilder, config: NodeConfig, kind: _Kind) -> Iterator[Listener]:
    """Yield the listeners of one protocol. A plain listener replaces the default one, and a TLS listener does not."""
    offers = {protocol: broker.features.get(protocol) for protocol in kind.protocols}
    services = frozenset[str](name for name, offer in offers.items() if offer is None or offer.is_offered)
    # A protocol whose plugin is unknown must count as neither served nor refused.
    if any(offer and offer.is_offered is None for offer in offers.values()):
        services = frozenset()
    has_default = not any(key.startswith(f"{kind.prefix}tcp") for key in config.settings)
    if has_default and config.distribution != "host":
        at = broker.at(config.container.service)
        yield Listener(kind.default_port, at, kind.protocols, services=services, uses_tls=False)
    for transport in ("tcp", "ssl"):
        if config.value(f"{kind.prefix}{transport}") == "none":
            continue
        for key, value in config.settings.items():
            if key.startswith(f"{kind.prefix}{transport}."):
                listener = _bound(broker, value)._replace(protocols=kind.protocols, services=services, uses_tls=False)
                if transport == "ssl":
                    listener = listener._replace(uses_tls=True, requires_certificate=_requires_certificate(config))
                yield listener


def _bound(broker: BrokerBuilder, setting: Sourced) -> Listener:
    """Return the listener of a value such as ``5672``, ``127.0.0.1:5672`` or ``::1:5672``."""
    host, _, port = setting.value.rpartition(":")
    at, bind = broker.at(setting), "" if host in ANY_HOST else host.strip("[]")
    return Listener(int(port), at, loopback=at if bind not in ANY_HOST and is_loopback(bind) else None, bind=bind)


def _requires_certificate(config: NodeConfig) -> bool | None:
    """Return whether TLS clients need a certificate. The default under `verify_peer` depends on the Erlang release."""
    if config.erlang_sets("ssl_options"):
        return None
    if config.value("ssl_options.verify") != "verify_peer":
        return False if config.is_exhaustive else None
    return {"true": True, "false": False}.get(config.value("ssl_options.fail_if_no_peer_cert"))
