"""Reads Mosquitto's listeners and their access control.

The reader in `mosquitto` passes each line that is not part of a bridge to `Listeners.read`, and then calls `finish`. A
setting belongs to the preceding ``listener`` line or to the whole broker.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.base.versions import CURRENT
from momlint.findings.verdict import Condition
from momlint.model.facts.forwarding import MOSQUITTO_COPIES_SINCE
from momlint.model.network.addresses import read_port
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import TOP, At, Token
from momlint.model.network.model import Listener
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.acl import AclRule, first_invalid_line, first_refused_rule, read_acl, read_user_names
from momlint.readers.products.mqtt.connections import SERVES_MQTT, SERVES_WEBSOCKETS
from momlint.readers.products.mqtt.mosquitto_admission import CERTIFICATE_LOGINS, Admission
from momlint.readers.products.mqtt.mosquitto_connections import size_limit
from momlint.readers.products.mqtt.mosquitto_files import NeededFiles
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine, flag_of, section_of
from momlint.readers.products.mqtt.queue_limits import queue_limits
from momlint.readers.products.mqtt.server import ListenerAccess, add_hosts, server_of
from momlint.readers.products.mqtt.sessions import QUEUEING, per_listener_queue
from momlint.readers.products.support import support_of
from momlint.source.files import File
from momlint.source.template_variables import unknown_names

_PLUGINS: Final = ("plugin", "auth_plugin", "global_plugin", "plugin_load", "plugin_use")
_PER_LISTENER: Final = ("acl_file", "allow_anonymous", "password_file", "psk_file", "plugin", "auth_plugin")
_HARMLESS_PLUGIN: Final = re.compile(r"mosquitto_(?:persist_sqlite|password_file|message_timestamp)\.")
_ACCESS_PLUGIN: Final = re.compile(r"auth|security|acl|jwt")
_SERVICES: Final = {"mqtt": SERVES_MQTT, "websockets": SERVES_WEBSOCKETS}
_DECLARATIONS: Final = ("listener", "port", "bind_address")


@dataclass(slots=True)
class _Listener:
    port: int | None
    settings: dict[str, MosquittoLine] = field(default_factory=dict)
    host: str = ""
    at: At | None = None


class Listeners:
    """Collects the settings that do not belong to a bridge. `files` is None outside a container."""

    def __init__(self, broker: BrokerBuilder, context: ReaderContext, files: NeededFiles | None) -> None:
        self.broker = broker
        self.context = context
        self.files = files
        #: The image tag of a process on a host is made up, so it shows no defaults.
        self.version = CURRENT if files and files.container.is_process else context.version
        self.server = server_of(broker)
        self.general: dict[str, MosquittoLine] = {}
        self.plugins: list[MosquittoLine] = []
        self.declared: list[_Listener] = []
        #: Each file starts with the default listener, which ``port`` configures.
        self.current = self.default = _Listener(1883)
        self.has_gap = False
        #: The ACL files by their path in the configuration, each with its rules. Several listeners may share one.
        self._acls: dict[str, tuple[File | None, list[AclRule] | None]] = {}
        #: Whether the plugin of Mosquitto 2.1 reads a password file.
        self.has_password_plugin = False

    def gap(self, text: str) -> None:
        """Handle template text that may expand to any number of settings."""
        self.has_gap = True
        if "listener" in text:
            self.listen("")

    def listen(self, port: str) -> None:
        """Start a listener."""
        self.current = _Listener(read_port(port))
        self.declared.append(self.current)

    def read(self, line: MosquittoLine) -> None:
        """Record a setting."""
        key, section = line.key, section_of(line.key)
        if section is None or not line.arguments:
            return
        if key in _PLUGINS and _HARMLESS_PLUGIN.search(line.value):
            self.has_password_plugin |= "password_file" in line.value
            return
        if key == "listener":
            self.listen(line.arguments[0])
            self.current.at = line.at
            if line.arguments[1:]:
                self._bind(self.current, line.arguments[1])
        elif key == "port":
            self.default.port, self.default.at = read_port(line.arguments[0]), line.at
            self.declared.append(self.default)
        elif key == "bind_address":
            self._bind(self.default, line.arguments[0])
        elif key in _PLUGINS:
            self.plugins.append(line)
        elif (setting := support_of("mosquitto").find(section, key)) and setting.status == "not_modelled":
            self.server.incoming.append((section, key, line.at))
        if key in QUEUEING and (key != "max_qos" or line.words[0].text not in ("1", "2")):
            self.server.queueing[key] = line.words[0]
        is_per_listener = section == "listener" or (
            key in _PER_LISTENER and _flag(self.general, "per_listener_settings")
        )
        settings = self.current.settings if is_per_listener else self.general
        settings[key] = line

    def _bind(self, listener: _Listener, host: str) -> None:
        listener.host = host
        if host not in ANY_HOST and not re.search("[/#]", host) and not unknown_names(host):
            add_hosts(self.broker, host.lower())

    def finish(self, *, is_final: bool) -> None:
        """Record the listeners, after the bridges. `is_final` means that no template or script changes them."""
        self.server.has_final_listeners = is_final
        for listener in self._active():
            self._add(listener)
        if is_final:
            if limit := size_limit(self.general, "message_size_limit", "max_packet_size"):
                self.broker.nodes[0] = self.broker.nodes[0]._replace(size_limit=limit)
            if self.files is not None:
                loaded = (line for line in self.plugins if line.key.endswith("plugin"))
                self.broker.prerequisites += map(self.files.of_line, loaded)
        # A connection to an unknown port gets the rules of the listeners only if they all have the same.
        accesses = [*self.server.access.values()]
        first, *others = accesses
        if others.count(first) < len(others):
            first = ListenerAccess(next((access.at for access in accesses if access.at), None))
        self.server.access[None] = first
        if _flag(self.general, "per_listener_settings"):
            switch = self.general["per_listener_settings"].words[0]
            self.server.offline_queue = per_listener_queue(self.broker, switch, self.version)
        version = self.context.version
        if self.broker.kind == "mosquitto":
            values = {key: line.words[0] for key, line in self.general.items() if line.words}
            self.server.limits = queue_limits(self.broker, values, version, TOP)
        self.server.duplicates = _flag(self.general, "allow_duplicate_messages")
        if self.server.duplicates is None and version.numbers:
            self.server.duplicates = version.at_least(*MOSQUITTO_COPIES_SINCE)
        # Access control does not apply to the broker's own bridges.
        plugins = [(line.key, line.at) for line in self.plugins if not _ACCESS_PLUGIN.search(line.raw)]
        if self.broker.routes:
            for plugin in plugins:
                support_of("mosquitto").check(self.broker, "general", *plugin)
        else:
            self.server.plugins = plugins

    def _active(self) -> list[_Listener]:
        uses_default = not self.declared or "bind_address" in self.general
        return [self.default, *self.declared] if uses_default and self.default not in self.declared else self.declared

    def _add(self, listener: _Listener) -> None:
        port, settings = listener.port, self.general | listener.settings
        if port is None:
            self.broker.ports_known = False
        else:
            self.broker.listeners.append(self._listener(port, listener, settings))
        if mount := settings.get("mount_point"):
            self.server.mounts[port] = Token(mount.value, mount.at)
        access = self._access(settings)
        other = self.server.access.get(port, access)  # Listeners on different interfaces can share a port.
        self.server.access[port] = (
            access if access is other or access == other else ListenerAccess(access.at or other.at)
        )

    def _listener(self, port: int, listener: _Listener, settings: dict[str, MosquittoLine]) -> Listener:
        """Return the facts about a listener, and record the files that it needs."""
        at, bind = listener.at or self.broker.nodes[0].at, listener.host if listener.at else None
        protocol = settings["protocol"].arguments[0] if "protocol" in settings else "mqtt"
        services = _SERVICES.get(protocol, frozenset())
        if not self.server.has_final_listeners:
            return Listener(port, at, bind=bind, services=services)
        admission = Admission(settings, self.version, self._is_local_mode())
        if "acl_file" in settings:
            self._need(*self._acl_needs(settings["acl_file"]))
        if self.files is not None:
            self._need(*self.files.of_listener(admission), *_reach_assumptions(listener, at))
            for line in filter(None, map(settings.get, ("password_file", "acl_file"))):
                if self._read(line) is None:  # The path may exist, but be a folder.
                    self._need(Prerequisite(line.at, f"`{line.value}` is a valid `{line.key}`", None))
        if flag_of(settings, "use_username_as_clientid", default=False):
            self.server.renaming_ports[port] = not any(_flag(settings, key) for key in CERTIFICATE_LOGINS)
        has_plugin = self.has_password_plugin or not settings.keys().isdisjoint(_PLUGINS)
        return Listener(
            port,
            at,
            loopback=self._loopback(listener, admission),
            bind=bind,
            services=services,
            uses_tls=admission.uses_tls,
            requires_certificate=admission.requires_certificate,
            users=None if has_plugin else admission.users(self._read_final),
            features=admission.features(),
        )

    def _acl_needs(self, line: MosquittoLine) -> Iterator[Prerequisite]:
        """Yield the need for a valid ACL file, if the file has a fault or momlint cannot evaluate it."""
        file, rules = self._acl(line)
        if file is None:
            return
        fault = first_refused_rule(file, self.version)
        has_fault_of_keyword = fault and self.files is not None and first_invalid_line(file.data) is not None
        if fault is not None and not has_fault_of_keyword and self._read_final(line) is not None:
            yield Prerequisite(
                self.broker.at(fault.text),
                f"`{line.value}` is a valid ACL file",
                is_met=False,
                fault=phrase("acl-refused", why=fault.why) if fault.exits else fault.why,
                advice=fault.advice,
            )
        elif self.files is not None and (fault is not None or rules is None):
            yield self.files.of_acl(line, file.data)

    def _need(self, *needs: Prerequisite) -> None:
        """Record prerequisites. Several listeners may have the same one."""
        self.broker.prerequisites += [need for need in needs if need not in self.broker.prerequisites]

    def _is_local_mode(self) -> bool:
        """Return whether version 2 runs without a listener of its own, and so binds only loopback."""
        if not (self.version.numbers and self.version.at_least(2) and self.general.keys().isdisjoint(_DECLARATIONS)):
            return False
        # Before 2.0.12, a listener's setting starts the default listener on every interface.
        if self.default.settings and not self.version.at_least(2, 0, 12):
            return False
        # A file with only bridges, or in a folder such as `conf.d`, may belong to a main file that has the listeners.
        folder, _, name = self.broker.file.rpartition("/")
        is_main = name.endswith("mosquitto.conf") or (bool(self.general) and not folder.endswith(".d"))
        return self.files is not None or (is_main and not self.context.siblings)

    def _loopback(self, listener: _Listener, admission: Admission) -> At | None:
        if admission.is_local_mode:
            return self.broker.nodes[0].at
        if listener.host in ANY_HOST or not is_loopback(listener.host):
            return None
        return self.general["bind_address"].at if listener is self.default else listener.at

    def _read_final(self, line: MosquittoLine) -> bytes | None:
        """Return a file that no command changes before the broker reads it."""
        return None if self.files and may_change_files(self.files.container) else self._read(line)

    def _access(self, settings: dict[str, MosquittoLine]) -> ListenerAccess:
        """Return the access control of a listener. Its rules are unknown unless a readable ACL file alone decides."""
        plugin = next(filter(None, map(settings.get, _PLUGINS)), None)
        line = plugin or settings.get("acl_file")
        if line is None:
            return ListenerAccess()
        by_common_name = Admission(settings, self.version, self._is_local_mode()).uses_common_name
        has_unknown_users = not by_common_name and any(_flag(settings, key) for key in CERTIFICATE_LOGINS)
        has_unknown_scope = (scope := settings.get("per_listener_settings")) and unknown_names(scope.value)
        if plugin or has_unknown_users or has_unknown_scope or self.has_gap:
            return ListenerAccess(line.at)
        file, rules = self._acl(line)
        has_scopes = _flag(settings, "per_listener_settings") and len(self._active()) > 1
        passwords = None if rules is None or has_scopes or by_common_name else self._read(settings.get("password_file"))
        return ListenerAccess(
            line.at,
            rules,
            user_is_client_id=bool(_flag(settings, "use_username_as_clientid")),
            user_is_common_name=by_common_name,
            users=read_user_names(passwords or b""),
            file=None if rules is None else file,
        )

    def _acl(self, line: MosquittoLine) -> tuple[File | None, list[AclRule] | None]:
        if line.value not in self._acls:
            file = self._file(line)
            self._acls[line.value] = file, None if file is None else read_acl(file.data)
        return self._acls[line.value]

    def _read(self, line: MosquittoLine | None) -> bytes | None:
        file = self._file(line)
        return None if file is None else file.data

    def _file(self, line: MosquittoLine | None) -> File | None:
        try:
            return self.context.files.read(self.broker.file, line.value) if line else None
        except (OSError, ValueError):
            return None  # `listeners.link` reports the unknown rules if a bridge connects.


def _reach_assumptions(listener: _Listener, at: At) -> Iterator[Prerequisite]:
    """Yield an assumption for each setting that may keep other containers from reaching a listener."""
    if listener.host not in ANY_HOST and not is_loopback(listener.host) and not listener.host.startswith("#"):
        yield Prerequisite(at, "the container has the address that the listener binds", None)
    for key, line in listener.settings.items():
        if key == "bind_interface" or (key, line.value) in (("socket_domain", "ipv6"), ("max_connections", "0")):
            subject = f"`{key}` lets other brokers reach the listener"
            yield Prerequisite(line.at, subject, None, condition=Condition.CONNECT)


def _flag(settings: dict[str, MosquittoLine], key: str) -> bool | None:
    """Return None for an absent setting. A placeholder counts as true."""
    return settings[key].arguments[0] not in ("false", "0") if key in settings else None
