"""Reads the listeners and bridges of VerneMQ, from ``vernemq.conf`` and ``DOCKER_VERNEMQ_*`` variables.

``try_private`` stops only the remote broker's echo: a bridge forwards the messages that it has received.
"""

from __future__ import annotations

import re
from typing import Final

from momlint.base.hosts import ANY_HOST
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Listener
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.executable_launch import Program, Startup, report_opaque, start
from momlint.readers.products.mqtt import VERNEMQ
from momlint.readers.products.mqtt.bridges import BridgeDoubt, BridgeSettings, add_connection, has_unknown_options
from momlint.readers.products.mqtt.server import ListenerAccess, add_hosts, add_ports, add_server, server_of
from momlint.readers.products.mqtt.sessions import QUEUEING
from momlint.readers.products.mqtt.vernemq_hops import HopFacts, uses_environment, variable_of
from momlint.readers.products.mqtt.vernemq_storage import storage_of
from momlint.readers.products.mqtt.vernemq_topics import read_topic
from momlint.readers.products.settings import (
    NOT_MODELLED,
    add_text,
    open_config,
    peer_address,
    report_unknown_setting,
    report_unread,
)
from momlint.readers.products.support import support_of
from momlint.readers.products.templates import FilledTemplate, has_hidden, hide, report_gap, reveal
from momlint.source.files import File
from momlint.source.template_variables import unknown_names

#: The image uses this file unchanged, and then ignores the settings in the environment.
_LOCAL: Final = "/etc/vernemq/vernemq.conf.local"
_PROGRAM: Final = Program(
    VERNEMQ,
    ("vernemq", "start_vernemq"),
    "vernemq/vernemq|erlio/docker-vernemq",
    (_LOCAL, "/vernemq/etc/vernemq.conf.local", "/etc/vernemq/vernemq.conf", "/vernemq/etc/vernemq.conf"),
    tool_arguments=("ping", "config", "chkconfig"),
)
_DEFAULT_LISTENERS: Final = {"listener.tcp.default": 1883, "listener.ws.default": 8080}
_FOLDERS: Final = ("/etc/vernemq/conf.d", "/vernemq/etc/conf.d")
#: A line such as ``allow_anonymous = on``. The groups hold the key, the optional ``=`` and the rest of the line.
_SETTING: Final = re.compile(r"^[ \t]*([^\s=#]+)[ \t]*(=?)[ \t]*([^\r\n]*)", re.MULTILINE)
_COMMENT: Final = re.compile(r"[ \t]#.*")
#: A line that a template block may hold without affecting routing: a setting outside bridges and listeners, such as
#: ``log.console = file``, or a login, such as ``vmq_bridge.tcp.hub.username = edge``.
_HARMLESS: Final = re.compile(r"(?!vmq_bridge|listener|plugins\.vmq_bridge)[\w.]+ *=|\S+\.(?:username|password) *=")
#: Matches ``vmq_bridge.tcp.hub.topic.1``. The groups hold the bridge (``hub``) and the optional key (``topic.1``).
_BRIDGE: Final = re.compile(r"vmq_bridge\.(?:tcp|ssl)\.([^.\s]+)(?:\.(.+))?")
_LISTENER: Final = re.compile(r"listener\.(?:tcp|ssl|wss?)\.[^.]+")
#: VerneMQ looks up only these keys below ``topic``.
_TOPIC_NUMBERS: Final = frozenset(map(str, range(1, 101)))
#: The values at which an unmodelled setting has no effect.
_DEFAULTS: Final = {"topic_max_depth": "10", "max_subscriptions_per_client": "0"}


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read a ``vernemq.conf`` and the files in ``conf.d`` next to it."""
    reader = _Reader(Startup(*open_config("vernemq", file, context)), context)
    if file.name.rpartition("/")[2] == "vernemq.conf":
        reader.folder(file.name, "conf.d")
    return reader.finish()


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the VerneMQ broker that a container runs, if it runs one."""
    startup = start(_PROGRAM, container, context)
    if startup is None:
        return None
    reader, broker = _Reader(startup, context, container), startup.broker
    reads_variables = uses_environment(container)
    for name, value in container.environment.items():
        key = name.removeprefix("DOCKER_VERNEMQ_").lower().replace("__", ".")
        if name.startswith("DOCKER_VERNEMQ_DISCOVERY_") and "KUBERNETES" not in name:
            broker.incomplete(broker.at(value), phrase("vernemq-cluster"), NOT_MODELLED)
            if name.endswith("_NODE"):
                broker.seeds |= {value.value.rpartition("@")[2]}
        elif name == "DOCKER_VERNEMQ_DISCOVERY_KUBERNETES":
            broker.seeds |= {broker.id}
        elif name.startswith("DOCKER_VERNEMQ_") and reads_variables:
            reader.settings[key] = broker.at(value), Token(value.value, broker.at(value))
    if reads_variables:
        reader.default_listeners = {
            key: port for key, port in _DEFAULT_LISTENERS.items() if variable_of(key) not in container.environment
        }
    for folder in _FOLDERS:
        if any(path.startswith(folder + "/") for path in container.paths):
            reader.folder("", folder)
        elif not startup.uncertain:
            report_opaque(broker, container, [folder])
    return reader.finish()


class _Reader:
    def __init__(self, startup: Startup, context: ReaderContext, container: Container | None = None) -> None:
        self.container = container
        #: Whether no script or template changes the settings.
        self.is_final = not startup.uncertain and (
            container is None or (startup.is_official and not container.is_scripted)
        )
        #: The listeners that the image's entrypoint adds, by setting.
        self.default_listeners: dict[str, int] = {}
        self.broker = startup.broker
        self.context = context
        self.at = startup.at
        add_server(self.broker, startup.at)
        self.connections: dict[str, BridgeSettings] = {}
        #: The location and value of each setting. The last one with a key wins.
        self.settings: dict[str, tuple[At, Token]] = {}
        if startup.has_config:
            self.read(0)

    def read(self, number: int) -> None:
        rendered = FilledTemplate(self.broker, number, self.context.variables, _HARMLESS.match)
        self.is_final &= not rendered.has_blocks
        for match in _SETTING.finditer(rendered.source):
            written = _COMMENT.sub("", match[3]).rstrip()
            end = match.start(3) + len(written)
            at = rendered.place(match.start(1), end)
            if has_hidden(match[1]):
                self.broker.ports_known = False
                report_gap(self.broker, reveal(match[1]), at)
            elif match[2]:
                self.settings[match[1]] = at, Token(reveal(written), rendered.place(match.start(3), end))
            elif match[1].startswith("vmq_bridge") or (match[1] == "include" and written != "conf.d/*.conf"):
                self.broker.incomplete(at, phrase("line-not-read"), "write the settings as `key = value` in this file")

    def folder(self, parent: str, path: str) -> None:
        try:
            files = self.context.files.folder(parent, path, ".conf")
        except FileNotFoundError:
            return  # The folder is optional.
        except (OSError, ValueError) as error:
            report_unread(self.broker, self.at, path, error)
            return
        for file in files:
            if (number := add_text(self.broker, file)) is not None:
                self.read(number)

    def finish(self) -> BrokerBuilder:
        """Evaluate the settings, and return the broker with its listeners, users, storage and bridges.

        No bridge is added if the value of ``plugins.vmq_bridge`` is unknown.
        """
        facts = HopFacts(self.broker, self.settings, self.container, is_final=self.is_final)
        self.broker.listeners += (
            facts.listener(key, Listener(port, self.at)) for key, port in self.default_listeners.items()
        )
        for key, (at, value) in self.settings.items():
            if key.endswith(".mountpoint") and value.text not in ("", "off"):
                self.broker.incomplete(at, phrase("mountpoints"), NOT_MODELLED)
            elif bridge := _BRIDGE.fullmatch(key):
                self.bridge(bridge[1], bridge[2], at, value)
                self.connections[bridge[1]].tls |= key.startswith("vmq_bridge.ssl.")
            elif _LISTENER.fullmatch(key):
                self.listener(key, value, facts)
            elif key == "nodename" and value.text and not unknown_names(value.text):
                add_hosts(self.broker, value.text.rpartition("@")[2].lower())
            elif value.text not in ("", "off", _DEFAULTS.get(key)):
                self.other(key, at)
        self.check_acl()
        facts.add_admission(self.context)
        server_of(self.broker).queueing = {key: self.settings[key][1] for key in QUEUEING if key in self.settings}
        server = server_of(self.broker)
        server.container = self.context.container
        server.storage = storage_of(
            self.broker, self.settings, self.connections.values(), self.context, is_final=self.is_final
        )
        if "listener.tcp.default" not in self.settings and not self.broker.ports:
            add_ports(self.broker, 1883)
        at, plugin = self.settings.get("plugins.vmq_bridge", (self.at, Token("on", self.at)))
        if self.connections and self.broker.is_unknown(plugin.text, at, "bridge plugin's state"):
            return self.broker
        for connection in self.connections.values():
            if not connection.addresses:
                message = phrase("bridge-address-missing", name=connection.name)
                self.broker.incomplete(connection.at, message, f"add `vmq_bridge.tcp.{connection.name} = host:1883`")
            self.identify(connection)
            add_connection(self.broker, connection, widen=self.context.widen)
            facts.add_connection(connection)
        facts.add_plugin()
        return self.broker

    def identify(self, connection: BridgeSettings) -> None:
        """Record a bridge's user name, and whether it sets the bridge flag, which only MQTT 3 has."""
        settings, server = dict(connection.settings), server_of(self.broker)
        if settings.get("try_private") != "off" and settings.get("mqtt_version") != "5":
            connection.guarded = connection.local_echoes = True
            server.private.add(connection.name)
        if (user := settings.get("username")) and not unknown_names(user):
            server.users.update(
                dict.fromkeys((connection.name, f"{connection.name} out", f"{connection.name} in"), user)
            )

    def other(self, key: str, at: At) -> None:
        """Report a setting that is not modelled, or that looks like a misspelt bridge."""
        support = support_of("vernemq")
        if support.find("incoming", key) is None:
            if support.check(self.broker, "general", key, at) is None and "bridge" in key:
                report_unknown_setting(self.broker, at, key)
        elif key.startswith("plugins."):
            server_of(self.broker).access[None] = ListenerAccess(at)
        elif key != "vmq_acl.acl_file":
            server_of(self.broker).incoming.append(("incoming", key, at))

    def check_acl(self) -> None:
        """Record an ACL file, unless it allows everything like the one that comes with VerneMQ."""
        if "plugins.vmq_acl" in self.settings and self.settings["plugins.vmq_acl"][1].text == "off":
            return
        at, path = self.settings.get("vmq_acl.acl_file", (self.at, Token("/etc/vernemq/vmq.acl", self.at)))
        try:
            data = self.context.files.read(self.broker.file, path.text).data
            is_open = re.sub(rb"(?m)^#.*", b"", data).split() == [b"topic", b"#"]
        except (OSError, ValueError):
            is_open = path.text.endswith("/vmq.acl")
        if not is_open:
            server_of(self.broker).access[None] = ListenerAccess(at)

    def listener(self, key: str, value: Token, facts: HopFacts) -> None:
        address = read_address(value.text, value.at)
        if address.port is not None:
            self.broker.listeners.append(facts.listener(key, Listener(address.port, value.at, bind=address.host)))
            if address.host not in ANY_HOST and not address.unknown:
                add_hosts(self.broker, address.host)
        elif address.unknown:
            self.broker.ports_known = False

    def bridge(self, name: str, key: str | None, at: At, value: Token) -> None:
        """Record one setting of the bridge `name`. `key` is None for the line that gives the bridge's address."""
        connection = self.connections.setdefault(name, BridgeSettings(name, at, guarded=False))
        connection.settings.append((key or "address", value.text))
        connection.values[key or "address"] = value
        if key is None:
            address = peer_address(self.broker, value.text, value.at, "bridge address", self.context.variables)
            connection.at = at
            connection.addresses = [address if address.port is not None else address._replace(port=1883)]
        elif key == "client_id":
            connection.client_id = None if value.text == "auto" else value
        elif key.startswith("topic."):
            self.topic(connection, key.removeprefix("topic."), at, value)
        elif support_of("vernemq").find("bridge", key) is None:
            report_unknown_setting(self.broker, at, key, " of a bridge")

    def topic(self, connection: BridgeSettings, number: str, at: At, value: Token) -> None:
        if number not in _TOPIC_NUMBERS:
            message = phrase("topic-number-ignored", number=number[:80])
            self.broker.report("MOM805", at, message, "number the topics from 1 to 100", label="never used")
            return
        words = [reveal(word) for word in self.uncommented(value, at).split()]
        if words and has_unknown_options(self.broker, words, at):
            return
        topic = read_topic(self.broker, words, at, self.context)
        if topic is None:
            connection.doubt = BridgeDoubt.UNUSABLE_TOPIC
        else:
            connection.topics.append(topic)

    def uncommented(self, value: Token, at: At) -> str:
        """Return a topic line with hidden placeholders. Outside single quotes, every ``#`` starts a comment."""
        text = hide(value.text)
        if quoted := re.fullmatch(r"'([^']*)'", text):
            return quoted[1]
        if text.startswith('"'):
            self.broker.report("MOM805", at, phrase("quotes-in-topic-line"), "remove the quotes", label="quoted")
        before_comment, sign, _ = text.partition("#")
        if sign and before_comment.endswith("/"):
            message = phrase("hash-starts-comment", pattern=reveal(before_comment)[:80])
            self.broker.report("MOM805", at, message, "write `*` in place of `#`", label="the rest is a comment")
        return before_comment
