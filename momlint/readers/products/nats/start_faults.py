"""States the combinations of settings and flags with which a container's server exits (confirmed on 2.9.10).

A standalone file is not checked, because flags may complete it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import combinations
from typing import Final, NamedTuple

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address, read_port
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Map
from momlint.readers.products.nats.jetstream.quantities import seconds_of
from momlint.readers.products.nats.listeners import listener_block
from momlint.readers.products.nats.server import LEAF, NatsServer, server_of
from momlint.readers.products.nats.size_limits import DEFAULT_PAYLOAD, stated_size
from momlint.readers.products.nats.stated_values import StatedValues
from momlint.readers.products.nats.values import block_of, is_on, known_text, list_of, text_of
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

_SWITCHES: Final = re.compile(
    r"D|DVV?|T|VV?|debug|h|help|help_tls|jetstream|js|logtime|logtime_utc|no_advertise|s|syslog|t|tls|tlsverify|trace|v"
    r"|version"
)
_VALUE_FLAGS: Final = re.compile(
    r"P|a|addr|auth|c|client_advertise|cluster|cluster_(?:advertise|listen|name)|config|connect_retries|https?_port|l"
    r"|log|log_size_limit|m|max_traced_msg_len|ms|n|name|net|p|pass|pid|port|ports_file_dir|profile|r|remote_syslog"
    r"|routes|sd|server_name|signal|sl|store_dir|tlscacert|tlscert|tlskey|user"
)
_NUMBER_FLAGS: Final = re.compile(r"p|port|ms?|https?_port|profile|connect_retries|log_size_limit|max_traced_msg_len")
#: The settings of each monitoring port, with the setting that takes a whole address last.
_MONITORS: Final = {"monitoring": ("http_port", "monitor_port", "http"), "HTTPS monitoring": ("https_port", "https")}
_DEFAULT_PENDING: Final = 64 * 1024 * 1024
#: The default and the shortest duration of the lame duck mode, in seconds.
_LAME_DUCK: Final = 120
_SHORTEST_LAME_DUCK: Final = 30


class _Port(NamedTuple):
    kind: str
    number: int
    host: str
    at: At


def command_faults(broker: BrokerBuilder, arguments: Sequence[Sourced]) -> Iterator[Prerequisite]:
    """Yield the first argument that the server does not understand. No finding quotes it, as it may be a password."""
    words = iter(arguments)
    for word in words:
        if unknown_names(word.value.partition("=")[0]) or word.value == "--":
            return
        name, equals, value = word.value.removeprefix("-").removeprefix("-").partition("=")
        if not word.value.startswith("-"):
            yield _fault(broker.at(word), phrase("stray-argument"), "remove it; a switch such as `-js` takes no value")
            return
        if not (_SWITCHES.fullmatch(name) or _VALUE_FLAGS.fullmatch(name)):
            yield _fault(broker.at(word), phrase("unknown-server-flag"), "correct it, or use a configuration file")
            return
        if _VALUE_FLAGS.fullmatch(name) and not equals:
            value = next(words, word._replace(value="")).value
        if _NUMBER_FLAGS.fullmatch(name) and not re.fullmatch(r"[-+]?[0-9][0-9_]*|0[xob]\w+|.*[${%<].*", value):
            yield _fault(broker.at(word), phrase("invalid-flag-value", flag=f"-{name}"), "write a whole number")
        elif name in ("cluster", "cluster_listen") and re.fullmatch(r"[0-9.]*:[0-9]+|[0-9]+", value):
            yield _fault(broker.at(word), phrase("invalid-flag-value", flag=f"-{name}"), "write `nats://HOST:PORT`")


def setting_faults(broker: BrokerBuilder, values: StatedValues) -> Iterator[Prerequisite]:
    """Yield the faults of a server whose settings are all known, and the addresses that it may be unable to bind."""
    server = server_of(broker)
    ports = list(_ports(server))
    for port in ports:
        if port.host not in ANY_HOST and not is_loopback(port.host):
            yield Prerequisite(port.at, f"the container has the address of its {port.kind} port", None)
    for first, second in combinations(ports, 2):
        if first.number == second.number and (first.host == second.host or {first.host, second.host} & ANY_HOST):
            reason = phrase("listeners-share-port", kind=first.kind, other_kind=second.kind, port=first.number)
            yield _fault(second.at, reason, "give each listener its own port")
    yield from _tls_faults(server)
    yield from _gateway_faults(server)
    yield from _jetstream_faults(server)
    yield from _limit_faults(server.settings, values)


def _fault(at: At, why: str, advice: str) -> Prerequisite:
    return Prerequisite(
        at, "the server accepts its settings", is_met=False, fault=phrase("server-exits", why=why), advice=advice
    )


def _ports(server: NatsServer) -> Iterator[_Port]:
    """Yield the known ports that a server binds: those of its listeners, and its monitoring ports."""
    for kind, listener in server.listeners.items():
        block = listener_block(server.settings, kind)
        # A kind with a space, such as `cluster advertised`, is an advertised address that the server does not bind.
        if " " not in kind and kind not in server.portless and listener.port:
            entry = block.get("listen", "port", "host", "net")
            yield _Port(kind, listener.port, listener.bind or "", entry.key_at if entry else listener.at)
    for kind, keys in _MONITORS.items():
        entry = server.settings.get(*keys)
        if entry and (value := known_text(entry)):
            address = read_address(f":{value.text}" if read_port(value.text) else value.text, value.at)
            if address.port:
                host = address.host or (server.listeners["client"].bind if "client" in server.listeners else "")
                yield _Port(kind, address.port, host or "", entry.key_at)


def _tls_faults(server: NatsServer) -> Iterator[Prerequisite]:
    root = server.settings
    for port in _ports(server):
        if port.kind == "HTTPS monitoring" and not root.get("tls"):
            yield _fault(port.at, phrase("port-needs-tls", kind=port.kind), "add a `tls` block, or use `http_port`")
        block = listener_block(root, "websocket")
        if port.kind == "websocket" and not block.get("tls") and not is_on(block.get("no_tls")):
            advice = "add `tls` to the block, or `no_tls: true` if a proxy ends TLS"
            yield _fault(port.at, phrase("port-needs-tls", kind=port.kind), advice)


def _gateway_faults(server: NatsServer) -> Iterator[Prerequisite]:
    """Yield a fault for each name, port or URL that the ``gateway`` block or one of its remote gateways lacks."""
    block = block_of(server.settings, "gateway")
    if server.gateway_at is None or ("gateway" in server.portless and not block.get("name")):
        return  # The server ignores a block that has neither a name nor a port.
    if not block.get("name"):
        yield _lacks(server.gateway_at, "gateway", "name")
    if "gateway" in server.portless and not server.gateways:
        yield _lacks(server.gateway_at, "gateway", "port")
    for remote in list_of(block.get("gateways")):
        for keys in (("name",), ("url", "urls")):
            if isinstance(remote, Map) and not remote.partial and not remote.get(*keys):
                yield _lacks(remote.at, "gateways", keys[0])


def _jetstream_faults(server: NatsServer) -> Iterator[Prerequisite]:
    """Yield the settings that MQTT or a clustered JetStream needs, and that the server lacks."""
    root = server.settings
    is_named, mqtt, jetstream = root.get("server_name") is not None, root.get("mqtt"), root.get("jetstream")
    meshes = {"cluster", "gateway"}.intersection(server.ports) - server.portless
    if mqtt is not None and "mqtt" in server.ports:
        # Later releases need the name only in a cluster.
        if not is_named and (meshes or not server.version.at_least(2, 10)):
            yield _lacks(mqtt.key_at, "mqtt", "server_name")
        # MQTT needs JetStream. A server that connects to other servers may use theirs.
        elif not (server.has_jetstream or meshes or LEAF in server.ports or server.urls):
            yield _lacks(mqtt.key_at, "mqtt", "jetstream")
    if jetstream is None or not server.has_jetstream or "cluster" not in meshes:
        return
    if not is_named:
        yield _lacks(jetstream.key_at, "jetstream", "server_name")
    elif not (block_of(root, "cluster").get("name") or block_of(root, "gateway").get("name")):
        yield _lacks(jetstream.key_at, "jetstream", "cluster.name")
    elif all(url.kind == "gateway" for url in server.urls) and all(server.launch.flags.values()):
        yield _lacks(jetstream.key_at, "jetstream", "cluster.routes")


def _lacks(at: At, setting: str, needed: str) -> Prerequisite:
    return _fault(at, phrase("setting-needs-other", setting=setting, needed=needed), f"set `{needed}`")


def _limit_faults(root: Map, values: StatedValues) -> Iterator[Prerequisite]:
    """Yield a fault if ``max_payload`` exceeds ``max_pending``, or if the lame duck mode is too short."""
    payload, pending = root.get("max_payload"), root.get("max_pending")
    largest = stated_size(payload, values) if payload else DEFAULT_PAYLOAD
    buffered = stated_size(pending, values) if pending else _DEFAULT_PENDING
    if largest and buffered and largest > buffered and (entry := payload or pending):
        reason = phrase("setting-exceeds-other", setting="max_payload", limit="max_pending")
        yield _fault(entry.key_at, reason, f"set `max_pending` to at least {largest}")
    duration, grace = root.get("lame_duck_duration"), root.get("lame_duck_grace_period")
    seconds = _seconds(duration) if duration else _LAME_DUCK
    if duration and seconds is not None and seconds < _SHORTEST_LAME_DUCK:
        yield _fault(duration.key_at, phrase("lame-duck-too-short"), f"set it to at least {_SHORTEST_LAME_DUCK}s")
    elif grace and seconds is not None and (_seconds(grace) or 0) > seconds:
        reason = phrase("setting-exceeds-other", setting="lame_duck_grace_period", limit="lame_duck_duration")
        yield _fault(grace.key_at, reason, "shorten the grace period")


def _seconds(entry: ConfigEntry) -> float | None:
    value = text_of(entry)
    return seconds_of(value.text) if value else None
