"""Reads the AMQP and MQTT listeners of a RabbitMQ node.

In the AMQP handshake, a listener demands a large enough frame and a login mechanism.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.model.network.addresses import read_port
from momlint.model.network.hop_facts import Feature, FeatureNeed, Prerequisite, RefusalWording
from momlint.model.network.model import Listener
from momlint.model.network.protocols import Protocol
from momlint.model.network.users import UserList
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.model import AMQP, MQTT
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig, written_value
from momlint.source.origin import Sourced

_PORT_KEY: Final = re.compile(r"listeners\.(?:tcp|ssl)\.|web_mqtt.*port$")
#: The default ports of MQTT over WebSocket, without and with TLS.
_WEB_PORTS: Final = {15675: MQTT, 15676: MQTT}
_USUAL_PORTS: Final = {5672: AMQP, 5671: AMQP, 1883: MQTT, 8883: MQTT, **_WEB_PORTS}

#: The smallest ``frame_max`` in bytes that a node accepts, before 4.1 and from 4.1. A value of 0 means no limit.
_OLD_MINIMUM: Final = 4096
_MINIMUM: Final = 8192
_SMALL_FRAMES: Final = {size: f"a `frame_max` below {size}" for size in (_OLD_MINIMUM, _MINIMUM)}
_RAISE: Final = f"remove `frame_max`, or set it to at least {_MINIMUM}"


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


class _Kind(NamedTuple):
    """The listeners whose settings start with `prefix`."""

    prefix: str
    protocols: frozenset[Protocol]
    default_port: int


_KINDS: Final = (_Kind("listeners.", AMQP, 5672), _Kind("mqtt.listeners.", MQTT, 1883))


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


def frame_features(broker: BrokerBuilder, config: NodeConfig) -> dict[str, Feature]:
    """Return the frame sizes that a node accepts. With too small a limit of its own, it refuses all AMQP 0-9-1."""
    features = {name: Feature(_accepts(config, size - 1)) for size, name in _SMALL_FRAMES.items()}
    if _is_own_limit_usable(config) is False:
        wording = RefusalWording(phrase("own-frame-max-too-small"), f"at that broker, {_RAISE}")
        features["amqp091"] = Feature(is_offered=False, at=broker.at(config.settings["frame_max"]), wording=wording)
    return features


def frame_needs(frame_max: str) -> tuple[FeatureNeed, ...]:
    """Return what an AMQP 0-9-1 connection needs from a node, given the ``frame_max`` in its URI."""
    size = _size(frame_max)
    for minimum, name in _SMALL_FRAMES.items():
        if size and size < minimum:
            wording = RefusalWording(phrase("frame-max-too-small", size=size), f"in the URI, {_RAISE}")
            return (FeatureNeed(name, Condition.CONNECT, wording),)
    return ()


def with_mechanisms(broker: BrokerBuilder, config: NodeConfig, listener: Listener) -> Listener:
    """Return an AMQP listener with its SASL mechanisms, if they are known and lack ``PLAIN``."""
    stated = _mechanisms(config)
    if not _may_lack_plain(config) or not _are_mechanisms_known(config):
        return listener
    mechanisms = dict.fromkeys(setting.value for setting in stated)
    return listener._replace(mechanisms=mechanisms, mechanisms_at=broker.at(stated[0]))


def handshake_assumptions(broker: BrokerBuilder, config: NodeConfig) -> Iterator[Prerequisite]:
    """Yield an assumption for a frame size or a list of mechanisms that may refuse connections, but is not known to."""
    service = config.container.service
    if _is_own_limit_usable(config) is None:
        at = broker.at(config.settings.get("frame_max") or service)
        yield Prerequisite(at, "the node's `frame_max` is large enough", None, condition=Condition.CONNECT)
    if config.erlang_sets("auth_mechanisms") or (_may_lack_plain(config) and not _are_mechanisms_known(config)):
        at = broker.at(next(iter(_mechanisms(config)), service))
        yield Prerequisite(at, "the node's `auth_mechanisms` admit a password", None, condition=Condition.LOGIN)


def _size(text: str) -> int | None:
    return int(text) if re.fullmatch("[0-9]{1,12}", text) else None


def _accepts(config: NodeConfig, size: int) -> bool | None:
    """Return whether a node's release accepts frames of this size, or None if that depends on a hidden release."""
    if size == 0 or size >= _MINIMUM:
        return True
    if size < _OLD_MINIMUM:
        return False
    version = config.startup.context.version
    if not version.numbers and not (config.distribution == "official" and config.has_plain_entrypoint):
        return None
    return not version.at_least(4, 1)


def _is_own_limit_usable(config: NodeConfig) -> bool | None:
    setting = config.settings.get("frame_max")
    if config.erlang_sets(r"\bframe_max"):
        return None
    if setting is None:
        return True
    size = _size(written_value(setting) or "")
    is_usable = None if size is None else _accepts(config, size)
    return None if is_usable is False and not config.is_exhaustive else is_usable


def _mechanisms(config: NodeConfig) -> list[Sourced]:
    return [setting for key, setting in config.settings.items() if key.startswith("auth_mechanisms.")]


def _may_lack_plain(config: NodeConfig) -> bool:
    """Return whether the settings replace the default mechanisms, and do not name ``PLAIN``."""
    names = [setting.value for setting in _mechanisms(config)]
    return bool(names) and "PLAIN" not in names


def _are_mechanisms_known(config: NodeConfig) -> bool:
    are_written = all(re.fullmatch(r"[\w-]+", written_value(setting) or "") for setting in _mechanisms(config))
    return are_written and config.is_exhaustive and not config.erlang_sets("auth_mechanisms")
