"""Derives a server's settings from its variables, as the start script of Bitnami's image does.

The script changed its defaults twice during Kafka 3.2 to 3.5, and Bitnami rebuilt those tags each time. A tag in that
range therefore does not show the default mode and listeners.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.model.servers import (
    ADVERTISED,
    CONTROLLER_MECHANISM,
    CONTROLLER_NAMES,
    INTER_BROKER_MECHANISM,
    INTER_BROKER_NAME,
    LISTENERS,
    MECHANISMS,
    PROTOCOL_MAP,
    ROLES,
    VOTERS,
    ZOOKEEPER,
    KafkaServer,
    ServerSetting,
    StartFault,
    stated,
)
from momlint.readers.products.kafka.nodes.images import BITNAMI
from momlint.readers.products.kafka.nodes.listeners import ListenerPlan

_PREFIX: Final = BITNAMI.prefix
#: Every image of this release or a later one has the current script.
_CURRENT_SCRIPT: Final = (3, 6)
#: ``KAFKA_NAME`` overrides ``KAFKA_CFG_NAME`` for these names.
_ALIASED: Final = re.compile(
    r"(?:ADVERTISED_)?LISTENERS|LISTENER_SECURITY_PROTOCOL_MAP|INTER_BROKER_LISTENER_NAME|BROKER_ID"
    r"|(?:DEFAULT|OFFSETS_TOPIC|TRANSACTION_STATE_LOG)_REPLICATION_FACTOR|TRANSACTION_STATE_LOG_MIN_ISR"
    r"|(?:AUTO_CREATE_TOPICS|DELETE_TOPIC)_ENABLE|MESSAGE_MAX_BYTES|SSL_ENDPOINT_IDENTIFICATION_ALGORITHM"
    r"|LOG_(?:DIRS|FLUSH_INTERVAL_(?:MESSAGES|MS)|MESSAGE_FORMAT_VERSION|RETENTION_(?:BYTES|HOURS)|SEGMENT_BYTES)"
    r"|NUM_(?:IO_THREADS|NETWORK_THREADS|PARTITIONS|RECOVERY_THREADS_PER_DATA_DIR)"
    r"|SOCKET_(?:RECEIVE_BUFFER|REQUEST_MAX|SEND_BUFFER)_BYTES|ZOOKEEPER_CONNECT(?:ION_TIMEOUT_MS)?"
)
_ALIASED_BY_CURRENT_SCRIPT: Final = ("NODE_ID", "CONTROLLER_QUORUM_VOTERS", "PROCESS_ROLES")
_RENAMED: Final = {
    "KAFKA_LOGS_DIRS": "KAFKA_CFG_LOG_DIRS",
    "KAFKA_SEGMENT_BYTES": "KAFKA_CFG_LOG_SEGMENT_BYTES",
    "KAFKA_MAX_MESSAGE_BYTES": "KAFKA_CFG_MESSAGE_MAX_BYTES",
    "KAFKA_BROKER_USER": "KAFKA_CLIENT_USERS",
    "KAFKA_BROKER_PASSWORD": "KAFKA_CLIENT_PASSWORDS",
}
#: The variables of each kind of login, with their defaults.
_CLIENTS: Final = {"KAFKA_CLIENT_USERS": "user", "KAFKA_CLIENT_PASSWORDS": "bitnami"}
_BROKERS: Final = {"KAFKA_INTER_BROKER_USER": "user", "KAFKA_INTER_BROKER_PASSWORD": "bitnami"}
_CONTROLLERS: Final = {"KAFKA_CONTROLLER_USER": "controller_user", "KAFKA_CONTROLLER_PASSWORD": "bitnami"}


def with_aliases(variables: Mapping[str, ServerSetting], version: Version) -> dict[str, ServerSetting]:
    """Return the variables after the script has applied aliases, files and commands."""
    effective = {**variables, **{new: variables[old] for old, new in _RENAMED.items() if old in variables}}
    for name, value in variables.items():
        suffix = name.removeprefix("KAFKA_")
        if name.endswith("_FILE"):
            effective[name.removesuffix("_FILE")] = value.as_unknown()
        elif suffix == name or name.startswith(_PREFIX):
            continue
        elif _ALIASED.fullmatch(suffix):
            effective[_PREFIX + suffix] = value
        elif suffix in _ALIASED_BY_CURRENT_SCRIPT:
            effective[_PREFIX + suffix] = value if version.at_least(*_CURRENT_SCRIPT) else value.as_unknown()
        elif suffix.endswith("_COMMAND"):
            effective[_PREFIX + suffix.removesuffix("_COMMAND")] = value.as_unknown()
        elif version.numbers and version.at_least(4, 1):  # A later script may have more aliases.
            effective.setdefault(_PREFIX + suffix, value.as_unknown())
    return effective


def add_variables(broker: BrokerBuilder, server: KafkaServer, container: Container, mounted_file: str) -> None:
    """Add the settings of the variables, unless the script uses the file at the path `mounted_file` as it is."""
    is_current = server.version.at_least(*_CURRENT_SCRIPT)
    if mounted_file == BITNAMI.final_file or (mounted_file and is_current):
        if container.is_prepared:
            _doubt_overridden(broker, server, container)
        return
    written = {name: value for name, value in container.environment.items() if name.startswith("KAFKA_")}
    for value in written.values():
        broker.at(value)
    variables = with_aliases({name: stated(value, name) for name, value in written.items()}, server.version)
    for name, setting in variables.items():
        if name.startswith(_PREFIX) and setting.text != "":
            server.values[_key_of(name)] = setting
    if server.defaults is None:
        return
    unknown = [*_unknown_defaults(server)]
    server.defaults = {**server.defaults, MECHANISMS: "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", **dict.fromkeys(unknown)}
    mounts = (*container.paths, *(mount.value for mount in container.opaque))
    if is_current and not any(path.endswith("/kafka_jaas.conf") for path in mounts):
        _add_logins(server, variables)


def _key_of(variable: str) -> str:
    return re.sub(r"sasl\.(?=ssl|plaintext)", "sasl_", variable.removeprefix(_PREFIX).lower().replace("_", "."))


def _doubt_overridden(broker: BrokerBuilder, server: KafkaServer, container: Container) -> None:
    """Make a setting unknown if a variable differs from a writable file. The build of the image decides which wins."""
    for name, value in container.environment.items():
        if name.startswith(_PREFIX) and value.value != server.get(_key_of(name)).text:
            broker.at(value)
            server.values[_key_of(name)] = stated(value, name).as_unknown()


def _unknown_defaults(server: KafkaServer) -> Iterator[str]:
    """Yield the settings that the script may give a value of its own."""
    if any("SSL" in (server.get(key).text or "") for key in (LISTENERS, PROTOCOL_MAP)):
        yield from ("ssl.keystore.location", "ssl.client.auth")
    if not server.version.at_least(*_CURRENT_SCRIPT):
        yield from (LISTENERS, ADVERTISED, INTER_BROKER_NAME, INTER_BROKER_MECHANISM, ZOOKEEPER)
        if server.version.at_least(3, 2):
            yield from (ROLES, VOTERS, CONTROLLER_NAMES, "node.id")


def _lists(variables: Mapping[str, ServerSetting], names: Mapping[str, str]) -> list[list[str]]:
    """Return the users and the passwords in a pair of variables, or nothing if one is unknown."""
    texts = {name: variables[name].text if name in variables else "" for name in names}
    if None in texts.values():
        return []
    return [re.findall(r"[^,;\s]+", text or names[name]) for name, text in texts.items()]


def _logins(variables: Mapping[str, ServerSetting], names: Mapping[str, str]) -> dict[str, str]:
    lists = _lists(variables, names)
    return dict(zip(lists[0], lists[1], strict=False)) if lists else {}


def _add_logins(server: KafkaServer, variables: Mapping[str, ServerSetting]) -> None:
    """Add the JAAS entry that the script writes for each SASL listener, and the SCRAM users that it creates."""
    plan, clients = ListenerPlan(server), _logins(variables, _CLIENTS)
    brokers = _logins(variables, _BROKERS)
    server.scram_users = {user: password for user, password in clients.items() if user not in brokers}
    generated: dict[str, str | None] = {}
    for name in plan.protocols or ():
        if not plan.protocol(name).startswith("SASL_") or PROTOCOL_MAP not in server.values:
            continue
        prefix = f"listener.name.{name.lower()}"
        own, users = {}, clients
        if name in plan.controller_names:
            server.values.setdefault(f"{prefix}.{MECHANISMS}", server.get(CONTROLLER_MECHANISM))
            own = users = _logins(variables, _CONTROLLERS)
        elif name == plan.inter_broker_name:
            own, users = brokers, clients | brokers if clients and brokers else {}
        options = [f'username="{user}" password="{password}"' for user, password in own.items()]
        options += (f'user_{user}="{password}"' for user, password in users.items())
        entry = f"PlainLoginModule required {' '.join(options)};"
        generated[f"{prefix}.plain.sasl.jaas.config"] = entry if users else None
    server.defaults = {**(server.defaults or {}), **generated}


def user_faults(server: KafkaServer, variables: Mapping[str, ServerSetting]) -> Iterator[StartFault]:
    """Yield the fault of a list of passwords that does not fit the list of users."""
    lists = _lists(variables, _CLIENTS)
    if lists and len(lists[0]) != len(lists[1]) and server.version.at_least(3):
        users, passwords = (variables.get(name, ServerSetting("", name, server.location)) for name in _CLIENTS)
        why = phrase("passwords-unlike-users", name=users.name, other=passwords.name)
        yield StartFault(users, why, "list one password for each user")
