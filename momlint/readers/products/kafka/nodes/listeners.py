"""Parses the listener settings of a Kafka server, and describes what a listener requires of its clients."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import TOP, At
from momlint.model.network.model import Listener
from momlint.model.network.users import UserList
from momlint.readers.products.kafka.model.servers import (
    ADVERTISED,
    CONTROLLER_NAMES,
    INTER_BROKER_NAME,
    INTER_BROKER_PROTOCOL,
    LISTENERS,
    PROTOCOL_MAP,
    KafkaServer,
    ServerSetting,
)
from momlint.source.template_variables import unknown_names

PROTOCOLS: Final = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
_HOST_AND_PORT: Final = re.compile(r"\[?([0-9A-Za-z%._:-]*)\]?:([0-9]{1,5})")
_LAST_PORT: Final = 65_535


class ListenerEntry(NamedTuple):
    """One ``NAME://HOST:PORT``. The name is in upper case, and the host may be empty."""

    name: str
    address: Address


class ListenerList(NamedTuple):
    """The entries of a setting such as ``listeners``."""

    setting: ServerSetting
    entries: tuple[ListenerEntry, ...] = ()
    #: Whether the name of every entry is known.
    is_complete: bool = False
    #: The items that Kafka cannot parse.
    malformed: tuple[str, ...] = ()

    @property
    def names(self) -> list[str]:
        """Return the name of each entry."""
        return [entry.name for entry in self.entries]

    def lacks(self, name: str) -> bool:
        """Return whether it certainly has no entry with a name."""
        return self.is_complete and name not in self.names


def _parse(setting: ServerSetting) -> ListenerList:
    """Parse a list of listeners. A placeholder in an address leaves the other entries known."""
    items = setting._replace(text=setting.text or setting.template).items
    entries, malformed = [], []
    for item in items:
        name, separator, address = item.rpartition("://")
        parts = _HOST_AND_PORT.fullmatch(address)
        if setting.template and (unknown_names(item) or not parts):
            if separator and not unknown_names(name):
                entries.append(ListenerEntry(name.upper(), read_address(address, TOP)._replace(unknown=True)))
        elif name and "://" not in name and parts and int(parts[2]) <= _LAST_PORT:
            host, port = parts[1].lower().rstrip("."), int(parts[2])
            # With port 0, the operating system chooses one.
            entries.append(ListenerEntry(name.upper(), Address(address, host, port or None, TOP, unknown=not port)))
        else:
            malformed.append(item)
    is_complete = len(entries) == len(items) and (setting.text is not None or bool(items))
    return ListenerList(setting, tuple(entries), is_complete, tuple(malformed))


class ListenerPlan:
    """The listeners of a server after Kafka's defaults, with the protocol and the purpose of each."""

    def __init__(self, server: KafkaServer) -> None:
        self.server = server
        self.bound = _parse(_bound(server))
        self.advertised = _parse(_advertised(server, self.bound))
        self.controller_names = [name.upper() for name in server.get(CONTROLLER_NAMES).items]
        named = server.get(INTER_BROKER_NAME)
        #: The setting that selects the listener between brokers, and that listener. It is empty if it is unknown.
        self.inter_broker_setting = server.get(INTER_BROKER_PROTOCOL) if named.text == "" else named
        self.inter_broker_name = (self.inter_broker_setting.text or "").upper()
        #: The protocol of each name, or None if the map is unknown.
        self.protocols = self._protocols()

    def protocol(self, name: str) -> str:
        """Return the security protocol of a listener, or an empty string if it is unknown or invalid."""
        protocol = (self.protocols or {}).get(name, "")
        return protocol if protocol in PROTOCOLS else ""

    def _protocols(self) -> dict[str, str] | None:
        mapped = self.server.get(PROTOCOL_MAP)
        if mapped.text is None:
            return None
        if mapped.text or PROTOCOL_MAP in self.server.values:
            pairs = (item.upper().rpartition(":") for item in mapped.items)
            return {name.strip(): protocol.strip() for name, _, protocol in pairs}
        protocols = {protocol: protocol for protocol in PROTOCOLS}
        if {*self.bound.names, *self.controller_names}.isdisjoint(PROTOCOLS[1:]):
            protocols |= dict.fromkeys(self.controller_names, "PLAINTEXT")
        return protocols


def _before_3(server: KafkaServer, key: str) -> ServerSetting | None:
    """Return a stated host or port setting that Kafka 3.0 removed. Its effect is unknown if the version is."""
    setting = server.values.get(key)
    if setting is None or not server.version.numbers:
        return None if setting is None or server.oldest_version.numbers else setting.as_unknown()
    return None if server.version.at_least(3) else setting


def _plain_listener(host: ServerSetting | None, port: ServerSetting | None) -> ServerSetting | None:
    """Return the listener that a host and a port setting stand for, if either is stated."""
    setting = host or port
    if setting is None:
        return None
    if (host and host.text is None) or (port and port.number is None):
        return setting.as_unknown()
    return setting._replace(text=f"PLAINTEXT://{host.text if host else ''}:{port.text if port else 9092}")


def _bound(server: KafkaServer) -> ServerSetting:
    bound = server.get(LISTENERS)
    if LISTENERS in server.values or bound.text is None:
        return bound
    return _plain_listener(_before_3(server, "host.name"), _before_3(server, "port")) or bound


def _advertised(server: KafkaServer, bound: ListenerList) -> ServerSetting:
    advertised = server.get(ADVERTISED)
    if advertised.text != "" or ADVERTISED in server.values:
        return advertised
    host, port = _before_3(server, "advertised.host.name"), _before_3(server, "advertised.port")
    if host or port:
        host, port = host or _before_3(server, "host.name"), port or _before_3(server, "port")
    return _plain_listener(host, port) or bound.setting


def listener_for(port: int, at: At, uses_tls: bool | None, authentication: str | None) -> Listener:
    """Return a listener. `authentication` is as in `momlint.readers.products.kafka.model.declared.DeclaredListener`."""
    users = None
    mechanisms: dict[str, UserList] | None = {} if authentication in ("", "tls") else None
    if authentication == "":
        users = UserList(at, admits_anonymous=True, admits_any_user=True)
    elif authentication == "scram-sha-512":
        # The operator generates the passwords, and users may be declared in other repositories.
        users = UserList(at, has_unread_users=True)
        mechanisms = {authentication.upper(): users}
    return Listener(
        port,
        at,
        frozenset({"kafka"}),
        services=frozenset({"kafka"}),
        uses_tls=uses_tls,
        requires_certificate=None if authentication is None else authentication == "tls",
        users=users,
        mechanisms=mechanisms,
    )
