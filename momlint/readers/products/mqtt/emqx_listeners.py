"""Reads the listeners of EMQX and NanoMQ, and states whom they admit."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address, read_address, read_port
from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.model import Listener
from momlint.model.network.users import PlainPassword, User, UserList
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.readers.products.mqtt.connections import (
    EVERYBODY,
    SERVES_MQTT,
    SERVES_WEBSOCKETS,
    UNRESTRICTED,
    literal_login,
)
from momlint.readers.products.mqtt.hocon_syntax import entry_at, is_off, is_set, last_entries, map_of, text_of, value_of
from momlint.readers.products.mqtt.server import add_hosts, add_ports
from momlint.readers.products.settings import NOT_MODELLED
from momlint.readers.products.support import support_of
from momlint.source.placeholders import unknown_names

_DEFAULT_PORTS: Final = {"tcp": 1883, "ssl": 8883, "ws": 8083, "wss": 8084}
_SERVICES: Final = {"tcp": SERVES_MQTT, "ssl": SERVES_MQTT, "ws": SERVES_WEBSOCKETS, "wss": SERVES_WEBSOCKETS}
_SIZE: Final = re.compile(r"([0-9]{1,10})(|KB|MB)", re.IGNORECASE)
_UNITS: Final = {"": 1, "KB": 1024, "MB": 1024 * 1024}


class _Waiting(NamedTuple):
    """An entry below ``listeners``, the kind of listener that it belongs to, and the block that holds it."""

    entry: ConfigEntry
    transport: str
    block: Map


def read_listeners(broker: BrokerBuilder, root: Map, *, flat: bool, is_final: bool) -> None:
    """Record the listeners. `is_final` means that no script or template changes their settings."""
    node = text_of(entry_at(root, "node", "name"))
    if node is not None and "@" in node.text and not unknown_names(node.text):
        add_hosts(broker, node.text.rpartition("@")[2].lower())
    is_final = is_final and not flat and not root.partial
    sections = ("listeners", "listener", "zone", "url")
    waiting = [_Waiting(entry, "", root) for entry in root.entries if entry.key.lower() in sections]
    while waiting:
        entry, transport, block = waiting.pop()
        key, value = entry.key.lower(), entry.value
        if isinstance(value, Map):
            transport = transport or ("" if key in sections else key)
            children = value.entries if flat else last_entries(value)
            waiting += (_Waiting(child, transport, value) for child in children)
        elif (setting := support_of("emqx").find("listener", key)) and setting.effect and is_set(entry):
            broker.incomplete(entry.at, phrase("listener-setting", key=key), NOT_MODELLED)
        elif isinstance(value, ConfigScalar) and key in ("bind", "url", "external", "internal", "default"):
            address = read_address(f":{value.text}" if read_port(value.text) else value.text, value.at)
            _add_listener(broker, address, transport if is_final else "", block)
    if flat:
        broker.ports_known = False  # Listeners have arbitrary names and may be in other files.
    elif broker.kind == "emqx":
        for transport, port in _DEFAULT_PORTS.items():
            block = map_of(entry_at(root, "listeners", transport, "default")) or Map(root.at)
            if block.get("bind") is None:
                listener = Listener(port, broker.nodes[0].at)
                broker.listeners.append(_with_facts(listener, transport if is_final else "", block))
    if not broker.ports:
        add_ports(broker, 1883)


def read_admission(broker: BrokerBuilder, root: Map, *, is_complete: bool) -> None:
    """Record the users and limits of a broker. `is_complete` means that the repository shows all its settings."""
    if root.partial or root.get("zones", "zone"):
        return
    limit = entry_at(root, "mqtt", "max_packet_size")
    if limit and (size := _SIZE.fullmatch(value_of(limit))):
        limited = SizeLimit(int(size[1]) * _UNITS[size[2].upper()], limit.at, "mqtt.max_packet_size")
        broker.nodes[0] = broker.nodes[0]._replace(size_limit=limited)
    if not any(entry_at(root, "mqtt", key) for key in ("retain_available", "max_qos_allowed")):
        broker.features.update(UNRESTRICTED)
    if broker.kind == "nanomq":
        broker.users = _nanomq_users(broker, map_of(root.get("auth")) or Map(root.at), is_complete=is_complete)
    elif not _has_own_authentication(root):
        broker.users = _emqx_users(root.get("authentication"), is_complete=is_complete)


def _add_listener(broker: BrokerBuilder, address: Address, transport: str, block: Map) -> None:
    if address.port is None:
        broker.ports_known = False
    else:
        is_local = transport in _SERVICES and address.host not in ANY_HOST and is_loopback(address.host)
        listener = Listener(address.port, address.at, loopback=address.at if is_local else None, bind=address.host)
        broker.listeners.append(_with_facts(listener, transport, block))
    if address.host not in ANY_HOST and not address.unknown:
        add_hosts(broker, address.host)


def _with_facts(listener: Listener, transport: str, block: Map) -> Listener:
    """Return a listener with its service and its TLS settings, unless it may be off or behind a proxy."""
    is_on = all(value_of(block.get(key)) in ("", "true") for key in ("enable", "enabled"))
    is_proxied = value_of(block.get("proxy_protocol")) not in ("", "false")
    if transport not in _SERVICES or block.partial or is_proxied or not is_on:
        return listener
    uses_tls = transport in ("ssl", "wss")
    options = map_of(block.get("ssl_options")) or block
    verifies = value_of(options.get("verify")) == "verify_peer" or value_of(options.get("verify_peer")) == "true"
    requires_certificate = uses_tls and verifies and value_of(options.get("fail_if_no_peer_cert")) == "true"
    return listener._replace(
        services=_SERVICES[transport], uses_tls=uses_tls, requires_certificate=requires_certificate
    )


def _has_own_authentication(root: Map) -> bool:
    """Return whether a listener of EMQX replaces or skips the global authenticators, or may do so."""
    transports = [map_of(entry) for entry in last_entries(map_of(root.get("listeners")))]
    blocks = [map_of(entry) for transport in transports for entry in last_entries(transport)]
    return any(block is None or block.partial or block.get("authentication", "enable_authn") for block in blocks)


def _emqx_users(entry: ConfigEntry | None, *, is_complete: bool) -> UserList | None:
    """Return the users of EMQX 5. Those of its built-in database are added at run time."""
    values: list[Value] = []
    if entry is not None:
        values = entry.value.values if isinstance(entry.value, Items) else [entry.value]
    if not all(isinstance(value, Map) and not value.partial for value in values):
        return None
    enabled = [value for value in values if isinstance(value, Map) and not is_off(value.get("enable"))]
    if entry is None or not enabled:
        return EVERYBODY if is_complete else None
    kinds = {tuple(value_of(block.get(key)) for key in ("mechanism", "backend")) for block in enabled}
    is_certain = all(
        value_of(block.get("enable")) in ("", "true") and not block.get("precondition") for block in enabled
    )
    if is_certain and kinds == {("password_based", "built_in_database")}:
        return UserList(entry.key_at, has_unread_users=True)
    return None


def _nanomq_users(broker: BrokerBuilder, auth: Map, *, is_complete: bool) -> UserList | None:
    """Return the users that NanoMQ's ``auth`` block admits, or None if they are unknown.

    Without ``allow_anonymous``, everybody is admitted, but only if the repository shows all settings (`is_complete`).
    """
    switch, passwords = auth.get("allow_anonymous"), auth.get("password")
    if auth.partial or auth.get("http_auth"):
        return None
    if switch is None:
        return EVERYBODY if is_complete else None
    if value_of(switch) != "false":
        return EVERYBODY._replace(at=switch.at) if value_of(switch) == "true" else None
    block = map_of(passwords)
    entries = block.entries if block and not block.partial else []
    if not entries or not all(text_of(entry) and entry.key != "enable" for entry in entries):
        return UserList(switch.at, has_unread_users=True)
    # The location is the switch, because the line of the block may hold a password.
    return UserList(switch.at, {entry.key: _nanomq_user(broker, entry, entries) for entry in entries})


def _nanomq_user(broker: BrokerBuilder, entry: ConfigEntry, entries: list[ConfigEntry]) -> User:
    password = literal_login(broker, text_of(entry))
    is_repeated = sum(other.key == entry.key for other in entries) > 1
    return User(PlainPassword(password) if password and not is_repeated else None)
