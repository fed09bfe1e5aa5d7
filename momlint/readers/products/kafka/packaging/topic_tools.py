"""Translates the commands of ``kafka-topics``, ``kafka-configs`` and ``kafka-acls`` that change a topic or an ACL.

``--topic`` is read as a name, although ``--alter`` and ``--delete`` accept a pattern. If a command may not run, or its
address is unknown, its topic is unknown in the nearby clusters. If the name is unknown, so are all undeclared topics.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import product
from typing import Final, TypeAlias

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.setups import Setup
from momlint.readers.products.kafka.model.acls import ALL, READ, WILDCARD, WRITE
from momlint.readers.products.kafka.model.declared import (
    ACL_COMMANDS,
    KEY_STORES,
    UNREAD_CONFIG,
    DeclaredTopic,
    topic_request,
)
from momlint.readers.products.kafka.model.servers import is_dynamic_default
from momlint.readers.products.kafka.packaging.topic_api import setup_for
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar, Slicer, Table, Value, table_of

#: The options that take a value.
_VALUED: Final = (
    "add-config", "add-config-file", "bootstrap-controller", "bootstrap-server", "broker", "command-config", "config",
    "delete-config", "entity-name", "entity-type", "partitions", "replica-assignment", "replication-factor", "topic",
    "zookeeper",
)  # fmt: skip
_SWITCHES: Final = (
    "alter", "broker-defaults", "create", "delete", "describe", "disable-rack-aware", "entity-default", "force",
    "help", "if-exists", "if-not-exists", "list", "version",
)  # fmt: skip
#: The topic setting that input of unknown content may change.
_MIN_IN_SYNC: Final = "min.insync.replicas"
#: One entry of ``--add-config``. Brackets enclose a value that has commas.
_ENTRY: Final = re.compile(r"(?:\[[^\]]*\]|[^,])+")
_TLS_SETTING: Final = re.compile(r"(?m)^[ \t]*(security\.protocol|ssl\.keystore\.location)[ \t]*=[ \t]*(\S+)")
#: Returns the content of a file, or None if it is unknown.
_Read: TypeAlias = Callable[[Scalar], Scalar | None]

ACL_VALUED: Final = (
    "allow-host", "allow-principal", "authorizer", "authorizer-properties", "bootstrap-controller", "bootstrap-server",
    "command-config", "delegation-token", "deny-host", "deny-principal", "group", "operation", "principal",
    "resource-pattern-type", "topic", "transactional-id", "user-principal", "zk-tls-config-file",
)  # fmt: skip
ACL_SWITCHES: Final = (
    "add", "cluster", "consumer", "force", "help", "idempotent", "list", "producer", "remove", "version",
)  # fmt: skip
#: The kind of resource that each option names.
_KINDS: Final = {"topic": "topic", "group": "group", "transactional-id": "transactionalId", "cluster": "cluster"}
#: The operations that ``--producer`` and ``--consumer`` stand for, by the option of the resource.
_ROLES: Final[dict[str, dict[str, tuple[str, ...]]]] = {
    "producer": {"topic": (WRITE, "Describe", "Create"), "transactional-id": (WRITE, "Describe")},
    "consumer": {"topic": (READ, "Describe"), "group": (READ,)},
}
_COMPOUNDS: Final = {
    name.lower(): name for name in ("DescribeConfigs", "AlterConfigs", "ClusterAction", "IdempotentWrite")
}
_Options: TypeAlias = Mapping[str, Sequence[Scalar]]


def translate_topics(words: Sequence[Scalar], read: _Read) -> Setup | None:
    """Return the request of a ``kafka-topics`` command, or None if it changes no topic."""
    command = _Command(words)
    methods = {"create": "POST", "alter": "PATCH", "delete": "DELETE"}
    method = next((method for option, method in methods.items() if option in command.options), None)
    name = command.get("topic") or (command.unread and command.unread.with_value("${topic}"))
    if method is None or name is None:
        return None
    configs = _configs(command.options.get("config", ()), command)
    factor, assignment = command.get("replication-factor"), command.get("replica-assignment")
    if command.unread and not (factor or assignment):
        factor = command.unread.with_value("${replication_factor}")
    partitions = command.get("partitions")
    if method == "POST" and partitions and partitions.value == "0":
        return None  # The tool refuses it.
    topic = DeclaredTopic(name, partitions, factor, assignment, configs)
    if "disable-rack-aware" in command.options:
        # With `--bootstrap-server`, the controller places the replicas and never learns of this option.
        topic = topic._replace(ignores_racks=command.get("zookeeper"))
    if method == "PATCH" and not configs:
        return None  # Further partitions have as many replicas as the others.
    return command.setup(read, topic_request(topic, method))


def translate_configs(words: Sequence[Scalar], read: _Read) -> Setup | None:
    """Return the request of a ``kafka-configs`` command, or None unless it changes a topic or the brokers."""
    command = _Command(words)
    if "alter" not in command.options:
        return None
    entries = [entry for word in command.options.get("add-config", ()) for entry in _parts(word, _ENTRY)]
    if path := command.get("add-config-file"):
        content = read(path) or path.with_value("${configs}")
        entries += _parts(content, re.compile(r"(?m)^[ \t]*+[^#!\s].*"))
    configs = _configs(entries, command)
    types = [value.value for value in command.options.get("entity-type", ())]
    entity = command.get("entity-name")
    if name := command.get("topic") or (entity if types == ["topics"] else None):
        return command.setup(read, topic_request(DeclaredTopic(name, configs=configs), "PATCH"))
    is_modelled = any(map(is_dynamic_default, configs))
    if is_modelled and (types == ["brokers"] or {"broker", "broker-defaults"} & command.options.keys()):
        path_ = command.at.with_value("brokers"), command.get("broker") or entity or command.at.with_value("")
        body: Table = build(command.at, configs=table_of(**configs))
        return command.setup(read, ApiRequest("PATCH", path_, body, command.at))
    return None


def translate_acls(words: Sequence[Scalar], read: _Read) -> Setup | None:
    """Return the requests of a ``kafka-acls`` command, or None if it changes no ACL."""
    command = _Command(words, ACL_VALUED, ACL_SWITCHES)
    for entry in command.options.get("authorizer-properties", ()):
        key, _, value = entry.value.partition("=")
        if key == "zookeeper.connect":
            command.options["zookeeper"] = [entry.with_value(value)]
    requests = [*acl_requests(command.at, command.options, command.unread)]
    setup = command.setup(read, *requests) if requests else None
    if setup is not None:
        setup.client_settings.clear()  # `check` ignores these commands.
    return setup


class _Command:
    """A command line. `options` holds the values of each option by its full name."""

    def __init__(
        self, words: Sequence[Scalar], valued: Sequence[str] = _VALUED, switches: Sequence[str] = _SWITCHES
    ) -> None:
        self.at = words[0]
        self.options: dict[str, list[Scalar]] = {}
        #: An unknown word outside the options. It may hold further options.
        self.unread: Scalar | None = None
        rest = iter(words[1:])
        for word in rest:
            match = re.match(r"--?([a-z][a-z-]*)(?:=|$)", word.value)
            if match is None:
                if self.unread is None and unknown_names(word.value):
                    self.unread = word
                continue
            name, value = _full_name(match[1], (*valued, *switches)), Slicer(word).cut(match.end(), len(word.value))
            if name in valued and not match[0].endswith("="):
                value = next(rest, value)
            self.options.setdefault(name, []).append(value)

    def get(self, name: str) -> Scalar | None:
        """Return the last value of an option, unless it is empty."""
        values = self.options.get(name)
        return values[-1] if values and values[-1].value else None

    def setup(self, read: _Read, *requests: ApiRequest) -> Setup | None:
        """Return the set-up with some requests, or None if the command only prints text."""
        if not {"help", "version"}.isdisjoint(self.options):
            return None
        zookeeper, servers = self.get("zookeeper"), self.get("bootstrap-server") or self.get("bootstrap-controller")
        listed = ""
        if servers:
            listed = servers.value
        elif zookeeper:
            listed = zookeeper.value.partition("/")[0]
        setup = setup_for(self.at, listed.split(","))
        if not listed:
            setup.host = ""  # A wrapper or an unread word names the server, which is usually the local one.
        if bootstrap := self.get("bootstrap-server"):
            setup.client_settings["bootstrap.servers"] = bootstrap
            if self.get("command-config") or self.unread:
                setup.client_settings["security.protocol"] = bootstrap.with_value("${command_config}")
        setup.requests.extend(requests)
        path = self.get("command-config")
        if bootstrap and path and not self.unread and (content := read(path)):
            _add_certificate_login(setup, content)
        return setup


def client_setup(servers: Scalar, settings: Scalar, read: _Read) -> Setup:
    """Return the empty set-up of a tool that connects to some `servers` with a file of `settings`."""
    words = [servers, servers.with_value("--bootstrap-server"), servers, settings.with_value("--command-config")]
    setup = _Command([*words, settings]).setup(read)
    assert setup is not None
    return setup


def _add_certificate_login(setup: Setup, content: Scalar) -> None:
    """Add the TLS settings in the file of ``--command-config``, unless it logs in with SASL or is a template."""
    slicer = Slicer(content)
    settings = {match[1]: slicer.cut(*match.span(2)) for match in _TLS_SETTING.finditer(content.value)}
    protocol = settings["security.protocol"].value.upper() if "security.protocol" in settings else ""
    if protocol in ("SSL", "PLAINTEXT"):
        setup.client_settings |= settings
    elif "security.protocol" not in content.value and not unknown_names(content.value):
        del setup.client_settings["security.protocol"]
    if protocol == "SSL" and (key_store := settings.get("ssl.keystore.location")):
        setup.requests.append(ApiRequest("GET", (setup.at.with_value(KEY_STORES), key_store), None, setup.at))


def _full_name(option: str, names: Sequence[str]) -> str:
    """Complete an option. Kafka's tools accept any unambiguous prefix, such as ``--replication``."""
    matching = [name for name in names if name.startswith(option)]
    if option.startswith("bootstrap") and "bootstrap-server" in matching:
        return "bootstrap-server"  # `--bootstrap-controller` is recent, and `kafka-topics` lacks it.
    return matching[0] if len(matching) == 1 else option


def _parts(text: Scalar, pattern: re.Pattern[str]) -> list[Scalar]:
    slicer = Slicer(text)
    return [slicer.cut(*match.span()) for match in pattern.finditer(text.value)]


def _configs(entries: Sequence[Scalar], command: _Command) -> dict[str, Scalar]:
    """Return the settings in entries such as ``KEY=VALUE``. A setting that the command deletes is empty."""
    configs: dict[str, Scalar] = {}
    unread = command.unread
    for entry in entries:
        match = re.fullmatch(r"\s*([\w.-]+)\s*=\s*(.*?)\s*", entry.value, re.DOTALL)
        if match:
            configs[match[1]] = Slicer(entry).cut(*match.span(2))
        elif unknown_names(entry.value):
            unread = entry
    for word in command.options.get("delete-config", ()):
        configs |= {key.strip(): word.with_value("") for key in word.value.split(",")}
    if unread:
        configs.setdefault(_MIN_IN_SYNC, unread.with_value("${min_insync_replicas}"))
        configs.setdefault("retention.ms", unread.with_value("${retention_ms}"))
        configs[UNREAD_CONFIG] = unread.with_value("${config}")
    return configs


def acl_requests(at: Scalar, options: _Options, unread: Scalar | None) -> Iterator[ApiRequest]:
    """Yield a request for each principal. `unread` is an unknown word, which may hold further options."""
    if "add" not in options and "remove" not in options:
        return
    method, segment = "POST" if "add" in options else "DELETE", at.with_value(ACL_COMMANDS)
    rights = [*_rights(at, options)]
    principals = [(effect, name) for effect in ("allow", "deny") for name in options.get(f"{effect}-principal", ())]
    if unread or not (rights and principals):
        yield ApiRequest(method, (segment, at.with_value("${principal}")), None, at, is_certain=False)
    for effect, principal in principals:
        hosts = options.get(f"{effect}-host") or [at.with_value(WILDCARD)]
        acls: list[Value] = [
            build(at, resource=resource, operation=operation, type=effect, host=host)
            for (resource, operation), host in product(rights, hosts)
        ]
        user = principal.with_value(principal.value.strip().removeprefix("User:"))
        yield ApiRequest(method, (segment, user), build(at, acls=acls), at)


def _rights(at: Scalar, options: _Options) -> Iterator[tuple[Table, str]]:
    """Yield each resource with each of its operations."""
    pattern = "".join(word.value.lower() for word in options.get("resource-pattern-type", ())[-1:])
    pattern = {"": "literal", "prefixed": "prefix"}.get(pattern, pattern)
    words = [word.value.strip().lower().replace("_", "") for word in options.get("operation", ())]
    stated = [_COMPOUNDS.get(word, word.capitalize()) for word in words] or [ALL]
    roles = [by_option for role, by_option in _ROLES.items() if role in options]
    for option, kind in _KINDS.items():
        operations = [operation for role in roles for operation in role.get(option, ())] if roles else stated
        for name in options.get(option, ()):
            resource = build(at, type=kind, name=name, patternType="literal" if kind == "cluster" else pattern)
            yield from ((resource, operation) for operation in operations)
    if "producer" in options and "idempotent" in options:
        yield build(at, type="cluster"), "IdempotentWrite"
