"""Reads the listeners, bridges and storage of VerneMQ, from ``vernemq.conf`` and ``DOCKER_VERNEMQ_*`` variables.

``try_private`` stops only the remote broker's echo: a bridge forwards the messages that it has received.

`read_topic` parses the topic line of a bridge, as ``vmq_bridge.schema`` does. A line is ``pattern [direction] [qos]
[retain] [local-prefix remote-prefix]``. The first ``*`` stands for ``#``, and a prefix consists of whole levels.

`HopFacts` records what decides whether a bridge can connect and log in: the broker's listeners and users, the
connection of each bridge, and the need for the bridge plugin. `storage_of` reads where the broker keeps its offline
messages and the queues of its bridges.

Each matching topic line counts as one copy of a message. VerneMQ can send more.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Final

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import ConfiguredLimit
from momlint.model.facts.stores import StoreSetting
from momlint.model.network.addresses import read_address
from momlint.model.network.broker import BrokerView
from momlint.model.network.clusters import location_of
from momlint.model.network.hop_facts import Connection, Prerequisite, SizeLimit
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Listener
from momlint.model.network.users import PlainPassword, User, UserList
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import StockImage, has_path, is_predictable
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.data_folders import FolderLayout, data_folder
from momlint.readers.products.executable_launch import Program, Startup, report_opaque, start
from momlint.readers.products.mqtt import VERNEMQ, bridges
from momlint.readers.products.mqtt.bridges import (
    DIRECTIONS,
    BridgeDoubt,
    BridgeSettings,
    TopicLine,
    add_connection,
    has_unknown_options,
)
from momlint.readers.products.mqtt.connections import (
    EVERYBODY,
    MQTT,
    SERVES_MQTT,
    SERVES_WEBSOCKETS,
    UNRESTRICTED,
    literal_login,
    logins_of,
)
from momlint.readers.products.mqtt.password_file import read_users
from momlint.readers.products.mqtt.server import (
    ListenerAccess,
    MessageStorage,
    Storage,
    add_hosts,
    add_ports,
    add_server,
    server_of,
)
from momlint.readers.products.mqtt.sessions import QUEUEING
from momlint.readers.products.settings import (
    NOT_MODELLED,
    add_text,
    open_config,
    peer_address,
    refuse,
    report_unknown_setting,
    report_unread,
)
from momlint.readers.products.support import support_of
from momlint.readers.products.templates import FilledTemplate, has_hidden, hide, report_gap, reveal
from momlint.source.files import File
from momlint.source.placeholders import unknown_names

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

_USER_VARIABLE: Final = "DOCKER_VERNEMQ_USER_"
_PASSWORD_FILES: Final = ("/vernemq/etc/vmq.passwd", "/etc/vernemq/vmq.passwd")
_FLAGS: Final = {"on": True, "off": False}
#: The plugins that admit no user besides those of the password file.
_PLAIN_PLUGINS: Final = ("plugins.vmq_passwd", "plugins.vmq_acl", "plugins.vmq_bridge")
_OTHER_LOGIN: Final = re.compile(r"plugins\.|listener\..*\.(?:allow_anonymous_override|use_identity|auth_plugins)")

_IMAGE: Final = FolderLayout(
    ("/vernemq/etc", "/vernemq/log"),
    {"/var/lib/vernemq": "/vernemq/data", "/etc/vernemq": "/vernemq/etc", "/var/log/vernemq": "/vernemq/log"},
    ("/vernemq/data", "/vernemq/etc", "/vernemq/log"),
    "/vernemq",
)
#: The ends of the settings that move or replace the message store, or the subscriptions.
_OWN_STORE: Final = ("message_store_plugin", "store_dir", "data_dir", "data_root", ".directory")
_DURING_NETSPLIT: Final = tuple(f"allow_{action}_during_netsplit" for action in ("register", "publish", "subscribe"))

_EMPTY: Final = "$empty"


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


class HopFacts:
    """Derives facts from the last value of each setting. `container` is None for a standalone file.

    `is_final` means that no script or template changes the settings.
    """

    def __init__(
        self,
        broker: BrokerBuilder,
        settings: Mapping[str, tuple[At, Token]],
        container: Container | None,
        *,
        is_final: bool,
    ) -> None:
        self._broker = broker
        self._settings = settings
        self._container = container
        self._is_final = is_final
        #: Whether a setting that is absent has its default. A standalone file may get more from the environment.
        self._is_complete = is_final and container is not None and is_predictable(container)
        self._uses_environment = container is not None and uses_environment(container)

    def listener(self, key: str, listener: Listener) -> Listener:
        """Return the listener of the setting `key` with its service, its TLS settings and its interface."""
        transport = key.split(".")[1]
        if not self._is_final or self._listener_flag(key, "proxy_protocol") is not False:
            return listener
        uses_tls = transport in ("ssl", "wss")
        is_local = listener.bind is not None and listener.bind not in ANY_HOST and is_loopback(listener.bind)
        return listener._replace(
            loopback=listener.at if is_local and not self._may_be_rebound(key) else None,
            services=SERVES_WEBSOCKETS if transport.startswith("ws") else SERVES_MQTT,
            uses_tls=uses_tls,
            requires_certificate=uses_tls and self._listener_flag(key, "require_certificate"),
        )

    def add_admission(self, context: ReaderContext) -> None:
        """Record the broker's users and limits."""
        if not self._is_final:
            return
        broker = self._broker
        broker.features.update(UNRESTRICTED)
        broker.users = self._users(context)
        at, limit = self._settings.get("max_message_size", (None, None))
        if at is not None and limit is not None and re.fullmatch("[1-9][0-9]{0,11}", limit.text):
            broker.nodes[0] = broker.nodes[0]._replace(size_limit=SizeLimit(int(limit.text), at, "max_message_size"))

    def add_connection(self, bridge: bridges.BridgeSettings) -> None:
        """Record how a bridge connects."""
        values = bridge.values
        for address in bridge.addresses:
            connection = Connection(address.at, address, MQTT, bridge.tls)
            password = values.get("password")
            if self._is_final and not (password and "#" in password.text):
                logins = logins_of(self._broker, values.get("username"), password, is_deployed=self._is_complete)
                connection = connection._replace(has_certificate="certfile" in values or "psk" in values, logins=logins)
            self._broker.connections.append(connection)

    def add_plugin(self) -> None:
        """Record that all routes need the bridge plugin, which is off by default."""
        links = tuple(dict.fromkeys(route.at for route in self._broker.routes))
        if not links:
            return
        at, value = self._settings.get("plugins.vmq_bridge", (links[0], None))
        default = False if self._is_complete else None
        is_on = default if value is None else _FLAGS.get(value.text)
        if not (self._is_final and (is_on or self._broker.is_fully_read)):
            is_on = None
        fault, advice = phrase("bridge-plugin-off"), "set `plugins.vmq_bridge = on`"
        self._broker.prerequisites.append(
            Prerequisite(
                at, subject="the plugin `vmq_bridge` is on", is_met=is_on, fault=fault, advice=advice, links=links
            )
        )

    def _listener_flag(self, key: str, name: str) -> bool | None:
        """Return a flag of a listener, which inherits it from its kind."""
        setting = self._settings.get(f"{key}.{name}") or self._settings.get(f"{key.rpartition('.')[0]}.{name}")
        return False if setting is None else _FLAGS.get(setting[1].text)

    def _may_be_rebound(self, key: str) -> bool:
        """Return whether the image's entrypoint may bind a default listener to the container's address instead."""
        if not key.endswith(".default"):
            return False
        if self._container is None:
            return True
        return self._uses_environment and variable_of(key) not in self._container.environment

    def _users(self, context: ReaderContext) -> UserList | None:
        """Return who may log in, or None if that is unknown.

        It is unknown if ``allow_anonymous`` is uncertain, or if another plugin or a listener may admit more users.
        """
        at, switch = self._settings.get("allow_anonymous", (None, None))
        if switch is not None and switch.text == "on":
            return EVERYBODY._replace(at=at)
        is_closed = self._is_complete if switch is None else switch.text == "off"
        has_others = any(
            _OTHER_LOGIN.match(key) and key not in _PLAIN_PLUGINS and value.text != "off"
            for key, (_, value) in self._settings.items()
        )
        if not is_closed or has_others:
            return None
        plugin = self._settings.get("plugins.vmq_passwd")
        users = self._listed_users(context) if plugin is None or plugin[1].text == "on" else None
        return UserList(at, users or {}, has_unread_users=not users)

    def _listed_users(self, context: ReaderContext) -> Mapping[str, User] | None:
        """Return the users of the password file or of the environment, or None unless they are all known."""
        container = self._container
        if container is not None and not self._is_complete:
            return None
        variables = container.environment.items() if container and self._uses_environment else ()
        user_variables = {name: value for name, value in variables if name.startswith(_USER_VARIABLE)}
        if container is not None and user_variables:
            if any(has_path(container, path, StockImage()) is not False for path in _PASSWORD_FILES):
                return None
            tokens = {name: Token(value.value, self._broker.at(value)) for name, value in user_variables.items()}
            return {name.removeprefix(_USER_VARIABLE).lower(): self._user(token) for name, token in tokens.items()}
        setting = self._settings.get("vmq_passwd.password_file")
        paths = (setting[1].text,) if setting else _PASSWORD_FILES
        for path in paths:
            try:
                return read_users(context.files.read(self._broker.file, path).data, has_pbkdf2=False)
            except (OSError, ValueError):
                continue  # The users stay unknown if no file is found.
        return None

    def _user(self, value: Token) -> User:
        password = literal_login(self._broker, value)
        # The entrypoint splits a variable at these characters.
        return User(PlainPassword(password) if password and not re.search(r"[=\s]", password) else None)


def uses_environment(container: Container) -> bool:
    """Return whether the image's entrypoint writes the variables into the configuration."""
    return not any(path.endswith("/vernemq.conf.local") for path in container.paths)


def variable_of(key: str) -> str:
    """Return the name of the variable that the image's entrypoint converts to the setting `key`."""
    return "DOCKER_VERNEMQ_" + key.upper().replace(".", "__")


def storage_of(
    broker: BrokerView,
    settings: Mapping[str, tuple[At, Token]],
    bridges: Iterable[BridgeSettings],
    context: ReaderContext,
    *,
    is_final: bool,
) -> Storage:
    """Describe the stores of a broker. `is_final` means that no template, script or custom image changes it."""
    container, location = context.container, location_of(broker, broker.nodes[0].at)
    setting = StoreSetting(location, "keep the default message store, on a lasting volume")
    if not is_final or not broker.is_fully_read:
        return Storage(MessageStorage(None, setting), MessageStorage(None, setting))
    is_native = container is None or container.platform == "host"
    layout = FolderLayout() if is_native else _IMAGE
    is_default = not any(key.endswith(_OWN_STORE) for key in settings)
    data = data_folder(container, "/var/lib/vernemq" if is_native else "/vernemq/data", setting, layout)
    sessions = MessageStorage("disk" if is_default else None, setting)
    if container is not None and not is_native and data.is_lasting and not _has_fixed_name(container):
        # The image names the node after its IP address, which a new container may not get again.
        advice = "set `DOCKER_VERNEMQ_NODENAME` to a fixed host name"
        sessions = MessageStorage(None, StoreSetting(location, advice, "the node then ignores its present sessions"))
    queues = {bridge.name: _queue(broker, bridge, context, layout) for bridge in bridges}
    blocking = [key for key in _DURING_NETSPLIT if key not in settings or settings[key][1].text == "off"]
    needs_all_nodes = None
    if blocking:
        advice = "set " + " and ".join(f"`{key} = on`" for key in blocking)
        needs_all_nodes = StoreSetting(location, advice, "messages for a session on the failed node can then be lost")
    return Storage(
        sessions,
        backlog=MessageStorage(None, setting),
        data=data if is_default else None,
        bridges=queues,
        changing_ids={},
        needs_all_nodes=needs_all_nodes,
        session_capacity=_capacity(broker, settings),
    )


def _capacity(broker: BrokerView, settings: Mapping[str, tuple[At, Token]]) -> ConfiguredLimit | None:
    """Return the stated length of an offline queue. -1 is no limit."""
    key = "max_offline_messages"
    length = settings[key][1] if key in settings else None
    if length is None or not re.fullmatch("[0-9]{1,9}", length.text):
        return None
    return ConfiguredLimit(int(length.text), key, location_of(broker, length.at))


def _has_fixed_name(container: Container) -> bool:
    name = container.environment.get("DOCKER_VERNEMQ_NODENAME")
    if name is not None and not unknown_names(name.value):
        return True
    return "DOCKER_VERNEMQ_DISCOVERY_KUBERNETES" in container.environment and bool(container.has_stable_host_name)


def _queue(broker: BrokerView, bridge: BridgeSettings, context: ReaderContext, layout: FolderLayout) -> MessageStorage:
    """Return how a bridge keeps its outgoing messages."""
    switch, folder = bridge.values.get("persistent_queue"), bridge.values.get("queue_dir")
    advice = "set the bridge's `persistent_queue = on` and `queue_dir = ./data/NAME`, which needs VerneMQ 2.0"
    setting = StoreSetting(location_of(broker, switch.at if switch else bridge.at), advice)
    if switch is None or switch.text != "on":
        return MessageStorage("memory" if switch is None or switch.text == "off" else None, setting)
    folder_setting = StoreSetting(
        location_of(broker, (folder or switch).at), "set the bridge's `queue_dir = ./data/NAME`"
    )
    # VerneMQ resolves even an absolute path in its working directory.
    path = f"./{folder.text}" if folder else "./qdata"
    return MessageStorage(
        "disk",
        setting,
        folder=data_folder(context.container, path, folder_setting, layout)._replace(unused_volume=None),
    )


def read_topic(broker: BrokerBuilder, words: list[str], at: At, context: ReaderContext) -> TopicLine | None:
    """Return a topic line, or report that VerneMQ refuses it and return None."""
    if not words:
        refuse(broker, at, phrase("topic-line-without-pattern"), "write `<pattern> out`, with `*` in place of `#`")
        return None
    pattern, *rest = words
    direction = rest.pop(0) if rest and rest[0] in DIRECTIONS else ""
    has_qos = bool(rest) and (rest[0] in ("0", "1", "2") or (len(rest) % 2 == 1 and bool(unknown_names(rest[0]))))
    qos = rest.pop(0) if has_qos else ""
    if rest[:1] == ["retain"] and context.version.at_least(2, 1):
        rest.pop(0)
    if len(rest) not in (0, 2):
        refuse(broker, at, *_fault(direction, qos, rest))
        return None
    for prefix in rest:
        if advice := _prefix_advice(prefix):
            broker.report("MOM812", at, phrase("prefix-as-written", prefix=prefix[:80]), advice, label="wrong prefix")
            break
    local, remote = ("" if prefix == _EMPTY else f"{prefix}/" for prefix in rest or (_EMPTY, _EMPTY))
    if not unknown_names(pattern):
        pattern = pattern.replace("*", "#", 1)
    elif pattern.endswith("/*"):
        pattern = pattern.removesuffix("*") + "#"
    return TopicLine(pattern, *DIRECTIONS[direction or "out"], local, remote, at, qos)


def _fault(direction: str, qos: str, rest: list[str]) -> tuple[str, str]:
    """Return the reason and the advice for words that are left over."""
    if not (direction or qos):
        return phrase("invalid-direction", direction=rest[0]), "write out, in or both"
    if not qos and rest[0].isdigit():
        return phrase("invalid-qos", qos=rest[0]), "write 0, 1 or 2"
    return phrase("prefixes-not-paired"), f"write a local and a remote prefix, and `{_EMPTY}` for an empty one"


def _prefix_advice(prefix: str) -> str:
    """Return advice for a prefix that is written as for Mosquitto, or an empty string."""
    if prefix in ('""', "''"):
        return f"write `{_EMPTY}` for an empty prefix"
    if prefix.endswith("/"):
        return "remove the final slash, because VerneMQ adds one"
    return "write the direction in lower case" if prefix.lower() in DIRECTIONS and not prefix.islower() else ""
