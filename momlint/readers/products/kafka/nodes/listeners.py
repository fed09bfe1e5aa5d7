"""Parses and checks the listener settings of a Kafka server, and describes what a listener requires of its clients.

`listener_faults` checks that the settings agree with each other, as ``KafkaConfig`` does. Up to five settings name the
same listener. If they disagree, the fault lies at the one that differs from the others.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import joined, listed, phrase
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
    ROLES,
    KafkaServer,
    ServerSetting,
    StartFault,
)
from momlint.source.placeholders import unknown_names

PROTOCOLS: Final = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
_HOST_AND_PORT: Final = re.compile(r"\[?([0-9A-Za-z%._:-]*)\]?:([0-9]{1,5})")
_LAST_PORT: Final = 65_535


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


def listener_faults(plan: ListenerPlan) -> Iterator[StartFault]:
    """Yield the faults of the listeners. Each may be the cause of the later ones."""
    for check in (_syntax, _repeats, _controllers, _unbound, _unmapped, _between_brokers, _wildcards):
        yield from check(plan)


def _syntax(plan: ListenerPlan) -> Iterator[StartFault]:
    for listeners in (plan.advertised, plan.bound):
        for entry in listeners.malformed:
            why = phrase("entry-malformed", name=listeners.setting.name, entry=entry)
            yield StartFault(listeners.setting, why, "write `NAME://HOST:PORT`, with a comma between entries")
    mapped = plan.server.get(PROTOCOL_MAP)
    for entry in mapped.items:
        name, _, protocol = entry.rpartition(":")
        if not name or protocol.strip().upper() not in PROTOCOLS:
            advice = f"write `NAME:PROTOCOL`, where the protocol is {joined(PROTOCOLS, 'or')}"
            yield StartFault(mapped, phrase("entry-malformed", name=mapped.name, entry=entry), advice)


def _repeats(plan: ListenerPlan) -> Iterator[StartFault]:
    for listeners in (plan.advertised, plan.bound):
        names = set()
        for name in listeners.names:
            if name in names:
                why = phrase("listener-name-repeated", name=listeners.setting.name, listener=name)
                yield StartFault(listeners.setting, why, "give each listener its own name")
            names.add(name)
    setting, ports = plan.bound.setting, set()
    for _, address in plan.bound.entries:
        key = address.port, ":" in address.host  # An IPv4 and an IPv6 address may share a port.
        if address.port and key in ports:
            why = phrase("listener-port-repeated", name=setting.name, port=address.port)
            yield StartFault(setting, why, f"give each listener its own port{_derivation(plan)}")
        ports.add(key)


def _derivation(plan: ListenerPlan) -> str:
    """Return a remark for the advice if the image derives the bound listeners from the advertised ones."""
    bound, advertised = plan.bound.setting, plan.advertised.setting
    is_derived = bound.location == advertised.location != plan.server.location and bound.name != advertised.name
    return f"; without `{bound.name}`, the image binds the advertised ports" if is_derived else ""


def _missing(plan: ListenerPlan, name: str, naming: ServerSetting, listeners: ListenerList) -> StartFault:
    """Return the fault that `listeners` lacks a name. If no third setting has that name, `naming` is misspelt."""
    lacking = listeners.setting
    if (name in (plan.protocols or ()) and name not in PROTOCOLS) or name in plan.bound.names:
        why = phrase("listener-missing", name=lacking.name, listener=name)
        return StartFault(lacking, why, f"add it, because `{naming.name}` names it{_derivation(plan)}", (naming,))
    why = phrase("listener-unknown", name=naming.name, listener=name, other=lacking.name)
    advice = f"add that listener, or correct the name; the listeners are {listed(listeners.names) or 'missing'}"
    return StartFault(naming, why, advice, (lacking,))


def _controllers(plan: ListenerPlan) -> Iterator[StartFault]:
    server, bound = plan.server, plan.bound
    roles, names = server.get(ROLES), server.get(CONTROLLER_NAMES)
    if not roles.items or not names.text or not server.version.at_least(3, 1):
        return
    # Kafka converts the names of the listeners to upper case, but not these.
    for name in names.items:
        if "controller" in roles.items and bound.lacks(name):
            yield _missing(plan, name, names, bound)
        if roles.items == ["broker"] and name in bound.names:
            why = phrase("controller-listener-misplaced", name=bound.setting.name, listener=name)
            yield StartFault(bound.setting, why, "remove it, because this server is only a broker", (roles,))
        if ADVERTISED in server.values and name in plan.advertised.names and not server.version.at_least(3, 9):
            why = phrase("controller-listener-misplaced", name=plan.advertised.setting.name, listener=name)
            yield StartFault(plan.advertised.setting, why, "remove it; Kafka accepts it only from 3.9 on", (names,))
    for name in bound.names:
        if server.is_controller_only and name not in plan.controller_names:
            why = phrase("broker-listener-on-controller", listener=name)
            yield StartFault(roles, why, "add the role `broker`, or remove that listener", (bound.setting,))


def _unbound(plan: ListenerPlan) -> Iterator[StartFault]:
    server = plan.server
    for name in plan.advertised.names:
        if plan.bound.lacks(name) and name not in plan.controller_names and not server.is_controller_only:
            yield _missing(plan, name, plan.advertised.setting, plan.bound)
    early = server.get("early.start.listeners")
    for name in early.items:
        if server.version.at_least(3, 3) and plan.bound.lacks(name):
            yield _missing(plan, name, early, plan.bound)


def _unmapped(plan: ListenerPlan) -> Iterator[StartFault]:
    server, mapped = plan.server, plan.server.get(PROTOCOL_MAP)
    if plan.protocols is None or (not mapped.text and server.get(CONTROLLER_NAMES).text is None):
        return
    naming = dict.fromkeys(plan.advertised.names, plan.advertised.setting)
    naming |= dict.fromkeys(plan.bound.names, plan.bound.setting)
    if server.roles:
        naming |= dict.fromkeys(plan.controller_names, server.get(CONTROLLER_NAMES))
    if server.is_controller_only and server.get(INTER_BROKER_NAME).text:
        naming[plan.inter_broker_name] = plan.inter_broker_setting
    for name, setting in naming.items():
        if name not in plan.protocols:
            why = phrase("listener-missing", name=mapped.name, listener=name)
            yield StartFault(mapped, why, f"add `{name}:PROTOCOL` with the protocol of that listener", (setting,))


def _between_brokers(plan: ListenerPlan) -> Iterator[StartFault]:
    server, name, setting = plan.server, plan.inter_broker_name, plan.inter_broker_setting
    named, protocol = server.get(INTER_BROKER_NAME), server.get(INTER_BROKER_PROTOCOL)
    if named.text and protocol.text and INTER_BROKER_PROTOCOL in server.values:
        why = phrase("server-settings-exclusive", name=named.name, other=protocol.name)
        yield StartFault(protocol, why, f"remove `{protocol.name}`; the listener has its own protocol", (named,))
    is_broker = not server.is_controller_only and (server.roles is not None or ROLES not in server.values)
    checks_controllers = bool(named.text) and server.version.numbers >= (4, 1)
    if name in plan.controller_names and server.roles and (is_broker or checks_controllers):
        why = phrase("inter-broker-is-controller", listener=name)
        yield StartFault(setting, why, "give each of them its own listener", (server.get(CONTROLLER_NAMES),))
    if not is_broker or not name or not plan.advertised.lacks(name):
        return
    if named.text or INTER_BROKER_PROTOCOL in server.values:
        yield _missing(plan, name, setting, plan.advertised)
    else:
        why = phrase("inter-broker-default-missing", name=plan.advertised.setting.name)
        advice = f"set `{named.name}` to a listener whose advertised address the other brokers can reach"
        yield StartFault(plan.advertised.setting, why, advice, (named, protocol))


def _wildcards(plan: ListenerPlan) -> Iterator[StartFault]:
    server, advertised = plan.server, plan.server.get(ADVERTISED)
    is_stated = ADVERTISED in server.values
    for name, address in plan.advertised.entries:
        may_be_controller = name in plan.controller_names or server.get(CONTROLLER_NAMES).text is None
        if address.host == "0.0.0.0" and (is_stated or not may_be_controller) and server.version.at_least(1):
            advice = f"give it a host name that its clients can reach in `{advertised.name}`"
            yield StartFault(
                plan.advertised.setting, phrase("wildcard-advertised", listener=name), advice, (advertised,)
            )
    if server.version.numbers != (3, 9, 0):
        return
    for name, address in plan.bound.entries:
        is_derived = advertised.text == "" or plan.advertised.lacks(name)
        if address.host == "0.0.0.0" and name in plan.controller_names and is_derived:
            advice = f"write `{name}://:{address.port}`; Kafka 3.9.0 advertises the address that a controller binds"
            yield StartFault(plan.bound.setting, phrase("wildcard-advertised", listener=name), advice)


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
