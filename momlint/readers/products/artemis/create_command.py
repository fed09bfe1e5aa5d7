"""Models ``artemis create``: parses its arguments, and generates an outline of the ``broker.xml`` that it writes.

The outline has the elements that affect routing or the store, and a few that scripts use as anchors. Their order,
spelling and line breaks match the real file, so that line-based edits apply. It has no comments, credentials or tuning
settings.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.versions import Version
from momlint.readers.products.artemis import OUTLINE
from momlint.source.placeholders import PLACEHOLDER

_BUFFERS: Final = "tcpSendBufferSize=1048576;tcpReceiveBufferSize=1048576;"
#: The default port and the protocols of each acceptor.
_ACCEPTORS: Final = {
    "artemis": ("61616", "CORE,AMQP,STOMP,HORNETQ,MQTT,OPENWIRE"),
    "amqp": ("5672", "AMQP"),
    "stomp": ("61613", "STOMP"),
    "hornetq": ("5445", "HORNETQ,STOMP"),
    "mqtt": ("1883", "MQTT"),
}
_PERMISSIONS: Final = (
    *(verb + what for what in ("NonDurableQueue", "DurableQueue", "Address") for verb in ("create", "delete")),
    *("consume", "browse", "send", "manage"),
)

#: The options that add a cluster connection.
CLUSTERED: Final = re.compile(r"--(?:clustered|static-?[cC]luster|replicated|shared-store)\b")
#: The options without a value.
_SWITCH: Final = re.compile(
    r"no-.*|clustered|replicated|shared-store|backup|failover-on-shutdown|force|silent|verbose|help|allow-anonymous"
    r"|require-login|relax-jolokia|use-client-auth|paging|blocking|auto(?:create|delete)|[an]io|mapped|jdbc|windows"
    r"|cygwin|linux|disable-persistence|purge-page-folders|support-advisory|suppress-internal-management-objects"
)
_ALIASES: Final = {"staticCluster": "static-cluster", "slave": "backup"}


class CreateOptions:
    """The words after ``create``, in which an unknown value is ``${NAME}``. Option names have no leading dashes."""

    def __init__(self, words: Sequence[str]) -> None:
        #: The last value of each option, and the index of its word. The value of a switch is empty.
        self.values: dict[str, str] = {}
        self.positions: dict[str, int] = {}
        #: The indices of the words that are neither options nor their values.
        self.operands: list[int] = []
        waiting = ""
        for index, word in enumerate(words):
            if word.startswith("--"):
                name, equals, value = word[2:].partition("=")
                name = _ALIASES.get(name, name)
                self.values[name], self.positions[name] = value, index
                waiting = "" if equals or _SWITCH.fullmatch(name) else name
            elif waiting:
                self.values[waiting], self.positions[waiting], waiting = word, index, ""
            else:
                self.operands.append(index)
        #: Whether an option has an unknown name, or makes the broker read other settings.
        self.is_unsupported = (
            any(map(PLACEHOLDER.search, self.values))
            or any(word.startswith("@") for word in (words[index] for index in self.operands))
            or self.values.get("etc", "etc") != "etc"
        )

    @property
    def cluster_option(self) -> str:
        """Return the first option that adds a cluster connection, or an empty string."""
        return next((name for name in self.values if CLUSTERED.fullmatch(f"--{name}")), "")

    def items(self, name: str) -> list[str]:
        """Return the items of a comma-separated value."""
        return [part.strip() for part in self.values.get(name, "").split(",") if part.strip()]

    def port(self, base: str) -> str:
        """Return a port with ``--port-offset`` added, or a placeholder if either number is unknown."""
        numbers = (base, self.values.get("port-offset", "0"))
        if all(re.fullmatch(r"-?[0-9]{1,9}", number) for number in numbers):
            return str(sum(map(int, numbers)))
        placeholder = PLACEHOLDER.search(" ".join(numbers))
        return placeholder[0] if placeholder else "${PORT}"


def outline(options: CreateOptions, version: Version) -> list[OutlineLine]:
    """Return the outline for the options. The current release is assumed if `version` is empty."""
    values, is_clustered = options.values, bool(options.cluster_option)
    host = values.get("host", "0.0.0.0")
    if is_clustered and host == "0.0.0.0":
        host = "localhost"  # The command asks for another host, and this is the default answer.
    core = _element(
        'core xmlns="urn:activemq:core"',
        _value("name", values.get("name", host), "name"),
        *_database(options),
        *(_value(*setting) for setting in storage_settings(options)),
        *(_element("connectors", *_connectors(options, host)) if is_clustered else ()),
        _value("max-disk-usage", "90"),
        *_element("acceptors", *_acceptors(options, host)),
        *(_cluster(options, version) if is_clustered else ()),
        *_ha_policy(options, version),
        *_settings(options),
        *_element("addresses", *_addresses(options)),
    )
    root = 'configuration xmlns="urn:activemq" xmlns:xi="http://www.w3.org/2001/XInclude"'
    return [OutlineLine(OUTLINE), *_element(root, *core)]


class OutlineLine(NamedTuple):
    """A line without its line break, and the option that determines it, if any."""

    text: str
    option: str = ""


def storage_settings(options: CreateOptions) -> Iterator[tuple[str, str, str]]:
    """Yield the name and value of each setting of the journal, with the option that determines it."""
    values = options.values
    yield "persistence-enabled", str("disable-persistence" not in values).lower(), "disable-persistence"
    for name in ("paging", "bindings", "journal", "large-messages"):
        yield f"{name}-directory", f"{values.get('data', 'data')}/{name}", "data"
    yield "journal-datasync", str("no-fsync" not in values).lower(), "no-fsync"


def _database(options: CreateOptions) -> list[OutlineLine]:
    if "jdbc" not in options.values:
        return []
    # The URL may hold a password after its host and path.
    url = re.split("[?;&]", options.values.get("jdbc-connection-url", "jdbc:derby:data"))[0]
    return _element("store", *_element("database-store", _value("jdbc-connection-url", url, "jdbc-connection-url")))


def _element(tag: str, *children: OutlineLine) -> list[OutlineLine]:
    inner = (child._replace(text=f"   {child.text}") for child in children)
    return [OutlineLine(f"<{tag}>"), *inner, OutlineLine(f"</{tag.split(maxsplit=1)[0]}>")]


def _value(tag: str, value: str, option: str = "") -> OutlineLine:
    return OutlineLine(f"<{tag}>{value}</{tag.split(maxsplit=1)[0]}>", option)


def _port(options: CreateOptions, acceptor: str) -> str:
    default = _ACCEPTORS[acceptor][0]
    return options.port(options.values.get("default-port", default) if acceptor == "artemis" else default)


def _connectors(options: CreateOptions, host: str) -> Iterator[OutlineLine]:
    yield _value('connector name="artemis"', f"tcp://{host}:{_port(options, 'artemis')}", "host")
    for number, uri in enumerate(options.items("static-cluster")):
        yield _value(f'connector name = "node{number}"', uri, "static-cluster")


def _acceptors(options: CreateOptions, host: str) -> Iterator[OutlineLine]:
    for name, (_, protocols) in _ACCEPTORS.items():
        if f"no-{name}-acceptor" not in options.values:
            query = f"{'' if name == 'hornetq' else _BUFFERS}protocols={protocols};useEpoll=true"
            yield _value(f'acceptor name="{name}"', f"tcp://{host}:{_port(options, name)}?{query}", "host")


def _cluster(options: CreateOptions, version: Version) -> Iterator[OutlineLine]:
    own_connector = _value("connector-ref", "artemis")
    if seeds := options.items("static-cluster"):
        references = (_value("connector-ref", f"node{number}", "static-cluster") for number in range(len(seeds)))
        peers = _element("static-connectors", *references)
    else:
        group = _value("group-address", "231.7.7.7"), _value("group-port", "9876")
        period, timeout = _value("broadcast-period", "5000"), _value("refresh-timeout", "10000")
        yield from _element(
            "broadcast-groups", *_element('broadcast-group name="bg-group1"', *group, period, own_connector)
        )
        yield from _element("discovery-groups", *_element('discovery-group name="dg-group1"', *group, timeout))
        peers = [OutlineLine('<discovery-group-ref discovery-group-name="dg-group1"/>', options.cluster_option)]
    defaults = {"message-load-balancing": "ON_DEMAND", "max-hops": "1" if version.at_least(2, 44) else "0"}
    settings = (_value(name, options.values.get(name, default), name) for name, default in defaults.items())
    connection = _element('cluster-connection name="my-cluster"', own_connector, *settings, *peers)
    yield from _element("cluster-connections", *connection)


def _ha_policy(options: CreateOptions, version: Version) -> Iterator[OutlineLine]:
    """Yield the policy. ``--backup`` has no effect without ``--replicated`` or ``--shared-store``."""
    is_backup = "backup" in options.values
    primary, backup = ("primary", "backup") if version.at_least(2, 32) else ("master", "slave")
    role = backup if is_backup else primary
    if "replicated" in options.values:
        mode = (
            [OutlineLine(f"<{role}/>")] if is_backup else _element(role, _value("vote-on-replication-failure", "true"))
        )
        yield from _element("ha-policy", *_element("replication", *mode))
    if "shared-store" in options.values:
        failover = _value("failover-on-shutdown", str("failover-on-shutdown" in options.values).lower())
        yield from _element("ha-policy", *_element("shared-store", *_element(role, failover)))


def _settings(options: CreateOptions) -> Iterator[OutlineLine]:
    role = options.values.get("role", "amq")
    permissions = (
        OutlineLine(f'<permission type="{permission}" roles="{role}"/>', "role") for permission in _PERMISSIONS
    )
    yield from _element("security-settings", *_element('security-setting match="#"', *permissions))
    defaults = {"dead-letter-address": "DLQ", "expiry-address": "ExpiryQueue", "redelivery-delay": "0"}
    lines = [_value(name, value) for name, value in defaults.items()]
    settings = (_element(f'address-setting match="{match}"', *lines) for match in ("activemq.management.#", "#"))
    yield from _element("address-settings", *(line for setting in settings for line in setting))


def _addresses(options: CreateOptions) -> Iterator[OutlineLine]:
    for item in ("DLQ", "ExpiryQueue", *options.items("queues")):
        name, kind = _routing_type(item, "anycast")
        yield from _element(
            f'address name="{name}"', *_element(kind, OutlineLine(f'<queue name="{name}" />', "queues"))
        )
    for item in options.items("addresses"):
        name, kind = _routing_type(item, "multicast")
        yield from _element(f'address name="{name}"', OutlineLine(f"<{kind}/>", "addresses"))


def _routing_type(item: str, default: str) -> tuple[str, str]:
    name, *rest = (part.strip() for part in item.split(":"))
    return name, rest[0] if len(rest) == 1 and rest[0] else default


def artemis_instance(words: Sequence[str]) -> str | None:
    """Return the folder of the Artemis instance that a command starts, if its path shows it."""
    match = re.fullmatch(r"(.*)/artemis(?: run|-service (?:re)?start)", " ".join(words[:2]))
    return posixpath.normpath(f"{match[1]}/..") if match else None
