"""Reads the listeners and bridges of RSMB, the Really Small Message Broker for MQTT and MQTT-SN."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.model.facts.stores import StoreSetting
from momlint.model.network import hop_facts
from momlint.model.network.addresses import read_port
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import TOP
from momlint.model.network.model import Listener
from momlint.model.network.topics import MAX_FILTERS
from momlint.model.network.users import UserList
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.bridges import DIRECTIONS, BridgeDoubt, BridgeSettings, TopicLine, add_connection
from momlint.readers.products.mqtt.connections import EVERYBODY, MQTT, SERVES_MQTT, UNRESTRICTED, logins_of
from momlint.readers.products.mqtt.filters import is_filter, overlap
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine, flag_of, lines_of
from momlint.readers.products.mqtt.server import (
    Echo,
    ListenerAccess,
    MessageStorage,
    Storage,
    add_hosts,
    add_server,
    server_of,
)
from momlint.readers.products.settings import NOT_MODELLED, open_config, peer_address
from momlint.readers.products.support import support_of
from momlint.readers.products.templates import report_gap
from momlint.source.files import File
from momlint.source.placeholders import unknown_names


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read an RSMB configuration. Like the broker, skip unknown and misplaced settings."""
    broker, is_text = open_config("rsmb", file, context)
    add_server(broker, TOP).echo = Echo.UNKNOWN  # RSMB accepts the bridge flag only with MQTT 3.1.
    bridges: dict[str, BridgeSettings] = {}
    general: dict[str, MosquittoLine] = {}
    current = None
    lines = lines_of(broker, 0, context.variables) if is_text else ()
    for line in lines:
        if line.gap:
            report_gap(broker, line.key, line.at)
            current, broker.ports_known = None, False
        elif not line.words:
            continue
        elif line.key == "connection":
            name = line.words[0].text
            if name in bridges:
                broker.incomplete(line.at, phrase("repeated-rsmb-connection"), "use a unique name")
                break
            current = bridges[name] = BridgeSettings(name, line.at)
        elif current is None or line.key == "listener":
            current = None
            general[line.key] = line
            _broker_setting(broker, line)
        else:
            _bridge_setting(broker, current, line, context)
    for bridge in bridges.values():
        _add_bridge(broker, bridge)
    # RSMB's `persistence` saves only subscriptions and retained messages.
    storage = MessageStorage(
        "memory", StoreSetting(location_of(broker, TOP), "use a broker that saves queued messages")
    )
    server_of(broker).storage = Storage(storage, storage)
    broker.users = _users(general)
    broker.features.update(UNRESTRICTED)
    return broker


def _listener(port: int, line: MosquittoLine) -> Listener:
    """Read ``listener port [host [protocol]]``. The protocol ``mqtts`` is MQTT-SN, which uses UDP."""
    _, host, protocol, *_ = *line.arguments, "", ""
    if protocol not in ("", "mqtt") or line.key == "port":
        return Listener(port, line.at, bind="")
    loopback = line.at if host not in ANY_HOST and is_loopback(host) else None
    return Listener(port, line.at, loopback=loopback, bind="", services=SERVES_MQTT, uses_tls=False)


def _users(general: Mapping[str, MosquittoLine]) -> UserList:
    """Return whom the broker admits. It checks no login without a password file."""
    if "password_file" not in general:
        return EVERYBODY
    admits_anonymous = flag_of(general, "allow_anonymous", default=False)
    return UserList(general["password_file"].at, admits_anonymous=admits_anonymous, has_unread_users=True)


def _broker_setting(broker: BrokerBuilder, line: MosquittoLine) -> None:
    """Record a listener, the access control, or an unmodelled setting that affects incoming bridges."""
    if line.key in ("listener", "port"):
        if port := read_port(line.words[0].text):
            broker.listeners.append(_listener(port, line))
        else:
            broker.ports_known = False
        for host in (word.text.lower() for word in line.words[1:2] if not unknown_names(word.text)):
            if host not in (*ANY_HOST, "inaddr_any") and not host.startswith("#"):
                add_hosts(broker, host)
    elif line.key in ("acl_file", "clientid_prefixes"):
        server_of(broker).access[None] = ListenerAccess(line.at)
    elif support_of("rsmb").find("incoming", line.key):
        server_of(broker).incoming.append(("incoming", line.key, line.at))


def _bridge_setting(broker: BrokerBuilder, bridge: BridgeSettings, line: MosquittoLine, context: ReaderContext) -> None:
    """Record one line of a bridge. A protocol other than ``mqtt``, or a manual start, leaves the bridge unchecked."""
    first = line.words[0]
    bridge.settings.append((line.key, first.text))
    bridge.end = line.at
    if line.key in ("address", "addresses"):
        for word in line.words:
            if word.text.startswith("#"):
                break
            address = peer_address(broker, word.text, word.at, "bridge address", context.variables)
            bridge.addresses.append(address._replace(port=address.port or 1883))
    elif line.key == "topic":
        if topic := _topic(broker, line):
            bridge.topics.append(topic)
    elif line.key in ("username", "password"):
        # RSMB may read quotes, which momlint does not. An empty value is unknown.
        bridge.values[line.key] = first._replace(text="") if '"' in line.value else first
    elif line.key == "clientid":
        bridge.client_id = first
    elif line.key == "try_private":
        broker.is_unknown(first.text, first.at, "bridge's loop prevention")
    elif (line.key == "protocol" and first.text != "mqtt") or (line.key, first.text) == ("start_type", "manual"):
        broker.incomplete(line.at, phrase("bridge-not-checked", key=line.key), NOT_MODELLED)
        bridge.doubt = BridgeDoubt.UNMODELLED_SETTING


def _topic(broker: BrokerBuilder, line: MosquittoLine) -> TopicLine | None:
    """Read ``topic pattern [direction [local-prefix [remote-prefix]]]``, which has no QoS level."""
    if broker.is_unknown(line.value, line.at, "topic line"):
        return None
    words = [word.text for word in line.words]
    pattern, direction, local, remote = (word.strip('"') for word in [*words, "", "", ""][:4])
    if local in ("0", "1", "2"):
        message = phrase("qos-as-prefix", local=local)
        broker.report("MOM812", line.words[2].at, message, "remove the QoS level")
        return None
    is_valid = all(
        "+" not in prefix and "#" not in prefix and is_filter(prefix + pattern) for prefix in (local, remote)
    )
    if not is_valid or any(word.count('"') % 2 for word in words):
        help_ = "write a valid filter without spaces, and put comments on their own line"
        broker.incomplete(line.at, phrase("topic-line-not-checked"), help_)
        return None
    return TopicLine(pattern, *DIRECTIONS.get(direction, DIRECTIONS["out"]), local, remote, line.at, "2")


def _add_bridge(broker: BrokerBuilder, bridge: BridgeSettings) -> None:
    """Add the routes and connections of a bridge.

    Report a gap instead if the bridge lacks an address or a topic, or if its topics are too many or may overlap.
    """
    if not bridge.addresses or not bridge.topics:
        broker.incomplete(bridge.at, phrase("unusable-connection"), "add the missing line")
    elif len(bridge.topics) > MAX_FILTERS or any(_compete(*pair) for pair in combinations(bridge.topics, 2)):
        message = phrase("prefixes-may-overlap")
        broker.incomplete(bridge.at, message, f"use at most {MAX_FILTERS} patterns that do not overlap")
    elif not bridge.doubt:
        settings, server = dict(bridge.settings), server_of(broker)
        bridge.remote_echoes = settings.get("try_private") == "false"
        if not bridge.remote_echoes:
            server.private.add(bridge.name)
        if not unknown_names(user := settings.get("username", "")):
            server.users[bridge.name] = user.strip('"')
        add_connection(broker, bridge, widen=False)
        logins = logins_of(broker, bridge.values.get("username"), bridge.values.get("password"), is_deployed=False)
        broker.connections += (
            hop_facts.Connection(address.at, address, MQTT, uses_tls=False, has_certificate=False, logins=logins)
            for address in bridge.addresses
        )


def _compete(topic: TopicLine, other: TopicLine) -> bool:
    """Return whether two lines rename a topic differently. RSMB then uses the more specific one."""
    local = overlap(topic.local_prefix + topic.pattern, other.local_prefix + other.pattern)
    remote = overlap(topic.remote_prefix + topic.pattern, other.remote_prefix + other.pattern)
    differ = (topic.local_prefix, topic.remote_prefix) != (other.local_prefix, other.remote_prefix)
    return differ and ((topic.outward and other.outward and local) or (topic.inward and other.inward and remote))
