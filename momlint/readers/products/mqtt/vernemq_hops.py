"""Records the hop facts of VerneMQ, which decide whether a bridge can connect and log in.

They are the broker's listeners and users, the connection of each bridge, and the need for the bridge plugin.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Connection, Prerequisite, SizeLimit
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Listener
from momlint.model.network.passwords import PlainPassword
from momlint.model.network.users import User, UserList
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_loading import is_predictable
from momlint.readers.products.container_files import StockImage, has_path
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt import bridges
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

_USER_VARIABLE: Final = "DOCKER_VERNEMQ_USER_"
_PASSWORD_FILES: Final = ("/vernemq/etc/vmq.passwd", "/etc/vernemq/vmq.passwd")
_FLAGS: Final = {"on": True, "off": False}
#: The plugins that admit no user besides those of the password file.
_PLAIN_PLUGINS: Final = ("plugins.vmq_passwd", "plugins.vmq_acl", "plugins.vmq_bridge")
_OTHER_LOGIN: Final = re.compile(r"plugins\.|listener\..*\.(?:allow_anonymous_override|use_identity|auth_plugins)")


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
