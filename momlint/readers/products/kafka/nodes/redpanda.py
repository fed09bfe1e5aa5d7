"""Translates the configuration of a Redpanda node to the settings of a Kafka server.

``rpk redpanda start`` loads ``redpanda.yaml``, and then applies ``--set``, its variables and its other flags, in that
order. Logins, rights and replication are properties of the running cluster, so they stay unknown.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from typing import Final, NamedTuple

from momlint.base.hosts import ANY_HOST
from momlint.readers.formats.containers import Container, commands_of
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.distributions import is_stock_image
from momlint.readers.products.kafka.model.servers import (
    ADVERTISED,
    CONTROLLERS,
    DEFAULTS,
    LISTENERS,
    PROTOCOL_MAP,
    ROLES,
    KafkaServer,
    stated,
)
from momlint.readers.products.text import optional_file
from momlint.source.decoding import decode
from momlint.source.origin import Sourced
from momlint.source.values import YAML_BOOLEANS, Invalid, PackagingFile, Table, folder_of, text_at
from momlint.source.yaml_values import parse

_CONFIG_FILE: Final = "/etc/redpanda/redpanda.yaml"
#: The name of a listener that has none.
_UNNAMED: Final = "kafka"
#: ``[NAME://]HOST[:PORT][|METHOD]``
_ADDRESS: Final = re.compile(r"(?s)(?:(?P<name>[^:/]*)://)?(?P<host>\[.*?\]|[^:|]*)(?::(?P<port>[^|]*))?.*")


class _Property(NamedTuple):
    """A key of ``redpanda.yaml`` that holds addresses, with the flag and the variable that replace it."""

    key: str
    flag: str
    variable: str
    default_port: int


_BOUND: Final = _Property("kafka_api", "--kafka-addr", "REDPANDA_KAFKA_ADDRESS", 9092)
_ADVERTISED: Final = _Property(
    "advertised_kafka_api", "--advertise-kafka-addr", "REDPANDA_ADVERTISE_KAFKA_ADDRESS", 9092
)
_SEEDS: Final = _Property("seed_servers", "--seeds", "REDPANDA_SEEDS", 33145)
_RPC: Final = _Property("advertised_rpc_api", "--advertise-rpc-addr", "REDPANDA_ADVERTISE_RPC_ADDRESS", 33145)


class _Endpoint(NamedTuple):
    name: str
    host: str
    port: str

    def __str__(self) -> str:
        return f"{self.name}://{self.host}:{self.port}"


class _Endpoints(NamedTuple):
    """The value of a property. `setting` is the key, flag or variable that `at` locates."""

    entries: list[_Endpoint]
    setting: str
    at: Sourced


def translate(broker: BrokerBuilder, server: KafkaServer, container: Container, context: ReaderContext) -> None:
    """Fill in the listeners, the cluster and the data folder of a node."""
    broker.at(container.service)
    node = _Node(broker, container, context)
    unknown = dict.fromkeys((*DEFAULTS, ADVERTISED, PROTOCOL_MAP))
    server.defaults = {**unknown, ROLES: "broker,controller", "log.dirs": node.data_folder}
    for key, source, items in (*_listener_settings(node), *_cluster_settings(node)):
        broker.at(source.at)
        server.values[key] = stated(source.at._replace(value=",".join(items)), source.setting)


def _listener_settings(node: _Node) -> Iterator[tuple[str, _Endpoints, list[str]]]:
    bound, advertised = node.endpoints(_BOUND), node.endpoints(_ADVERTISED)
    if bound is None:
        return
    listeners = bound.entries or [_Endpoint(_UNNAMED, "0.0.0.0", str(_BOUND.default_port))]
    yield LISTENERS, bound, [*map(str, listeners)]
    if (with_tls := node.tls_listeners) is not None:
        # SASL without known mechanisms leaves the login open.
        protocols = {name: "SASL_SSL" if name in with_tls else "SASL_PLAINTEXT" for name, _, _ in listeners}
        yield PROTOCOL_MAP, bound, [f"{name}:{protocol}" for name, protocol in protocols.items()]
    if advertised is None or len({listener.name for listener in listeners}) < len(listeners):
        return
    # Without the property, old images advertise the bound address and new ones loopback. A wildcard acts as loopback.
    entries = advertised.entries or [listener for listener in listeners if listener.host in ANY_HOST]
    by_name = {entry.name: entry for entry in entries}
    yield ADVERTISED, advertised, [str(by_name.get(entry.name, entry._replace(host="${host}"))) for entry in listeners]


def _cluster_settings(node: _Node) -> Iterator[tuple[str, _Endpoints, list[str]]]:
    """Every node is a controller. A node without seeds starts a cluster at its own address."""
    seeds, own = node.endpoints(_SEEDS), node.endpoints(_RPC)
    if seeds is not None and own is not None:
        addresses = dict.fromkeys(f"{host}:{port}" for _, host, port in (*seeds.entries, *own.entries))
        yield CONTROLLERS, seeds, [*addresses] or [f"127.0.0.1:{_RPC.default_port}"]


class _Node:
    """The flags, variables and file of one container."""

    def __init__(self, broker: BrokerBuilder, container: Container, context: ReaderContext) -> None:
        self._container = container
        self._flags: dict[str, list[Sourced]] = defaultdict(list)
        words = [*_words(container)]
        self._has_unknown_flags = False
        for flag, value in pairwise(words):
            if flag.value.startswith("-"):
                self._flags["--seeds" if flag.value == "-s" else flag.value].append(value)
            elif value.value.startswith("$"):
                self._has_unknown_flags = True
        self._file = self._read_file(broker, context)

    def _read_file(self, broker: BrokerBuilder, context: ReaderContext) -> Table | None:
        """Read the section ``redpanda``, and report a syntax error in `broker`.

        The section is empty for the image's own file, and None if it is unknown.
        """
        container = self._container
        named = [*self._flags["--config"], *self._flags["--redpanda-cfg"]]
        path = named[-1].value if named else _CONFIG_FILE
        if path in container.edited or container.steps or container.has_helpers:
            return None
        file = optional_file(context.files, "", path)
        if file is None:
            is_mounted = any(path.startswith(mount.value) for mount in container.opaque)
            is_stock = is_stock_image(container.repository) and not may_change_files(container)
            return Table() if is_stock and path == _CONFIG_FILE and not is_mounted else None
        source = PackagingFile(file.name, decode(file.data)[0], folder_of(file.name))
        broker.at(source.whole().sourced())
        try:
            section = next(iter(parse(source, unique_keys=False)), Table()).table("redpanda")
            for key in (_BOUND.key, _ADVERTISED.key, _SEEDS.key, _RPC.key, "kafka_api_tls"):
                tables(section, key)  # Raises an error for a value of another type.
        except Invalid as error:
            broker.problems.append(error.problem)
            return None
        return section

    def _section_for(self, key: str) -> Table | None:
        """Return the file's section, unless ``--set`` or an unknown flag may change one of its keys."""
        is_set = any(re.match(rf"\$|redpanda(?:=|\.{key}\b)", option.value) for option in self._flags["--set"])
        return None if is_set or self._has_unknown_flags else self._file

    def endpoints(self, wanted: _Property) -> _Endpoints | None:
        """Return the addresses of a property, or None if they are unknown."""
        container = self._container
        if flags := self._flags[wanted.flag]:
            return _listed(flags, wanted.flag, wanted.default_port)
        if (variable := container.environment.get(wanted.variable)) and variable.value:
            return _listed([variable], wanted.variable, wanted.default_port)
        section = self._section_for(wanted.key)
        if section is None or not container.is_environment_known or "*" in container.environment:
            return None
        if not section.get(wanted.key):
            return _Endpoints([], wanted.flag, container.service)
        entries = []
        for entry in tables(section, wanted.key):
            socket = entry.get("host") or entry
            port = text_at(socket, "port") or "${port}"
            entries.append(_Endpoint(text_at(entry, "name") or _UNNAMED, text_at(socket, "address"), port))
        return _Endpoints(entries, wanted.key, section.at[wanted.key].sourced())

    @property
    def tls_listeners(self) -> set[str] | None:
        """Return the names of the listeners that use TLS, or None if they are unknown."""
        section = self._section_for("kafka_api_tls")
        if section is None:
            return None
        switches = {
            text_at(entry, "name") or _UNNAMED: YAML_BOOLEANS.get(text_at(entry, "enabled").lower() or "false")
            for entry in tables(section, "kafka_api_tls")
        }
        return None if None in switches.values() else {name for name in switches if switches[name]}

    @property
    def data_folder(self) -> str | None:
        """Return the folder of the node's data, or None if it is unknown."""
        section = self._section_for("data_directory")
        return None if section is None else text_at(section, "data_directory") or "/var/lib/redpanda/data"


def _words(container: Container) -> Iterator[Sourced]:
    """Yield the words of the start command. The image's entrypoint splits each argument at its spaces."""
    for command in commands_of(container):
        words = [word._replace(value=part) for word in command for part in word.value.split()]
        if not any(re.match("start$|--redpanda-cfg", word.value) for word in words):
            continue
        for word in words:
            parts = word.value.split("=", 1) if word.value.startswith("--") else [word.value]
            yield from (word._replace(value=part) for part in parts)


def _listed(values: list[Sourced], setting: str, default_port: int) -> _Endpoints | None:
    """Parse comma-separated addresses. Return None if a variable may stand for a whole address."""
    items = [item.strip("\"' ") for value in values for item in value.value.split(",")]
    matches = [*filter(None, map(_ADDRESS.fullmatch, filter(None, items)))]
    if any("$" in match[0] and not match["port"] for match in matches):
        return None
    entries = [
        _Endpoint(match["name"] or _UNNAMED, match["host"], match["port"] or str(default_port)) for match in matches
    ]
    return _Endpoints(entries, setting, values[0])
