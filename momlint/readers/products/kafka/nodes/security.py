"""Reads the TLS and SASL settings of a Kafka server's listeners, and checks what they need to start.

A listener takes its JAAS entry for a mechanism from ``listener.name.NAME.MECHANISM.sasl.jaas.config``. Without that, it
uses the section ``NAME.KafkaServer`` or ``KafkaServer`` of the JVM's JAAS file.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.broker import BrokerView
from momlint.model.network.model import Listener
from momlint.model.network.users import UNKNOWN_CREDENTIALS, Credentials, PlainPassword, User, UserList
from momlint.readers.formats.containers import Container
from momlint.readers.products.container_files import StockImage, has_path
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.distributions import is_stock_image
from momlint.readers.products.java_security import LoginModule, is_clear, is_login_entry, may_set_property, modules_in
from momlint.readers.products.kafka.model.servers import (
    CONTROLLER_MECHANISM,
    INTER_BROKER_MECHANISM,
    MECHANISMS,
    PROTOCOL_MAP,
    KafkaServer,
    ServerSetting,
    StartFault,
    setting_at,
    stated,
)
from momlint.readers.products.kafka.nodes.images import APACHE, CONFLUENT, KafkaImage
from momlint.readers.products.kafka.nodes.listeners import ListenerPlan
from momlint.readers.products.text import optional_file
from momlint.source.placeholders import unknown_names

_LOGIN_PROPERTY: Final = r"java\.security\.auth\.login\.config"
_LOGIN_OPTION: Final = re.compile(_LOGIN_PROPERTY + r"=+(/[^\s\"']+)")
#: A JAAS section whose last option has no semicolon.
_UNTERMINATED: Final = re.compile(r'(?m)^[ \t]*[\w-]+ ?= ?"[^"\n]*"\s*\}')
#: Any of these can give a listener its key. The images turn ``ssl.keystore.filename`` into a location.
_KEY_SOURCES: Final = (
    "ssl.keystore.location",
    "ssl.keystore.key",
    "ssl.keystore.filename",
    "ssl.engine.factory.class",
    "security.providers",
)
#: No image ships a key store or a JAAS file, but these scripts generate or copy some.
_STOCK: Final = StockImage(unknown_folders=("/opt/bitnami", "/opt/java", "/opt/kafka/config"))


def login_file_of(container: Container, image: KafkaImage, context: ReaderContext) -> str | None:
    """Return the text of a server's JAAS file, as in `KafkaServer.login_file`."""
    if path := _login_path(container):
        file = optional_file(context.files, "", path)
        return file.data.decode("utf-8", "replace") if file and path not in container.edited else None
    return "" if image in (APACHE, CONFLUENT) and not may_set_property(container, _LOGIN_PROPERTY) else None


def _login_path(container: Container) -> str:
    options = container.environment.get("KAFKA_OPTS")
    paths = _LOGIN_OPTION.findall(options.value) if options else []
    return str(paths[-1]) if paths else ""


def login_setting(server: KafkaServer, listener: str, mechanism: str) -> ServerSetting:
    """Return the JAAS entry of a listener for one mechanism."""
    key = f"{mechanism.lower()}.sasl.jaas.config"
    own_key = f"listener.name.{listener.lower()}.{key}"
    return server.values.get(own_key) or server.values.get(key) or server.get(own_key)


def _module(server: KafkaServer, listener: str, mechanism: str) -> LoginModule | None:
    """Return the login module of a listener and a mechanism, if there is exactly one and it is known."""
    setting = login_setting(server, listener, mechanism)
    text = server.login_file if setting.text == "" else f"KafkaServer {{{setting.text or setting.template}}}"
    if not text or re.search(r"\\|'|\{[{%]", text):  # The parser knows no escapes, single quotes or templates.
        return None
    modules = modules_in(text, f"{listener.lower()}.KafkaServer") or modules_in(text, "KafkaServer")
    return modules[0] if len(modules) == 1 else None


def own_login(server: KafkaServer, listener: str, mechanism: str) -> Credentials:
    """Return the login with which a server connects to the same listener of another."""
    module = _module(server, listener, mechanism)
    if module is None or module.name not in ("PlainLoginModule", "ScramLoginModule"):
        return UNKNOWN_CREDENTIALS
    user, password = (module.options.get(key, "") for key in ("username", "password"))
    return Credentials(user if is_clear(user) else None, password if is_clear(password) else None)


def secured(listener: Listener, broker: BrokerView, server: KafkaServer, protocol: str) -> Listener:
    """Add the logins that a listener with TLS or SASL requires."""
    if protocol == "SSL":
        mode = server.for_listener(listener.name, "ssl.client.auth").text
        return listener._replace(mechanisms={}, requires_certificate=None if mode is None else mode == "required")
    enabled = server.for_listener(listener.name, MECHANISMS)
    if not enabled.items:
        return listener
    mechanisms = {mechanism: _users(listener, broker, server, mechanism) for mechanism in enabled.items}
    users = mechanisms[enabled.items[0]] if len(mechanisms) == 1 else UserList(listener.at, has_unread_users=True)
    return listener._replace(users=users, mechanisms=mechanisms, mechanisms_at=setting_at(broker, enabled))


def _users(listener: Listener, broker: BrokerView, server: KafkaServer, mechanism: str) -> UserList:
    """Return who may log in with a mechanism. The cluster stores SCRAM users, so they can be added at any time."""
    at = setting_at(broker, login_setting(server, listener.name, mechanism))
    has_handler = any(key.endswith("sasl.server.callback.handler.class") for key in server.values)
    module = _module(server, listener.name, mechanism)
    if mechanism.startswith("SCRAM-") and server.scram_users:
        passwords = server.scram_users
    elif mechanism == "PLAIN" and module and module.name == "PlainLoginModule" and not has_handler:
        passwords = {key.removeprefix("user_"): text for key, text in module.options.items() if key.startswith("user_")}
    else:
        return UserList(at, has_unread_users=True, shows_names=True)
    users = {name: User(PlainPassword(text) if is_clear(text) else None) for name, text in passwords.items()}
    return UserList(at, users, is_extensible=mechanism != "PLAIN" or any(map(unknown_names, users)), shows_names=True)


def security_faults(plan: ListenerPlan, container: Container | None) -> Iterator[StartFault]:
    """Yield what keeps a listener with TLS or SASL from starting."""
    server = plan.server
    mapped = server.values.get(PROTOCOL_MAP, plan.bound.setting)
    # The listeners that the server itself connects to, each with the setting of its mechanism.
    dialled = dict.fromkeys(plan.controller_names[:1], server.get(CONTROLLER_MECHANISM))
    dialled[plan.inter_broker_name] = server.get(INTER_BROKER_MECHANISM)
    for name in plan.bound.names:
        protocol = plan.protocol(name)
        if protocol.startswith("SASL_"):
            yield from _login_faults(server, name, mapped)
            enabled, used = server.for_listener(name, MECHANISMS), dialled.get(name)
            if used and used.text and enabled.text is not None and used.text not in enabled.items:
                why = phrase("mechanism-not-enabled", listener=name, mechanism=used.text)
                yield StartFault(used, why, f"set `{used.name}` to a mechanism in `{enabled.name}`", (enabled,))
            needs_file = any(login_setting(server, name, mechanism).text == "" for mechanism in enabled.items)
            if container and needs_file and (path := _login_path(container)):
                options = stated(container.environment["KAFKA_OPTS"], "KAFKA_OPTS")
                yield from _file_faults(container, options, path)
                if server.login_file and "/*" not in server.login_file and _UNTERMINATED.search(server.login_file):
                    why = phrase("login-configuration-invalid", name=path)
                    yield StartFault(options, why, "end the last option of each login module with a semicolon")
        if protocol.endswith("SSL"):
            sources = [server.for_listener(name, key) for key in _KEY_SOURCES]
            if name in dialled and all(source.text == "" for source in sources):
                why = phrase("key-store-missing", listener=name)
                yield StartFault(mapped, why, f"mount one, and set `{sources[0].name}`", (sources[0],))
            if container and server.get("ssl.keystore.filename").text == "":
                for store in (sources[0], server.for_listener(name, "ssl.truststore.location")):
                    yield from _file_faults(container, store, store.text or "")


def _login_faults(server: KafkaServer, listener: str, mapped: ServerSetting) -> Iterator[StartFault]:
    enabled = server.for_listener(listener, MECHANISMS)
    for mechanism in enabled.items:
        setting = login_setting(server, listener, mechanism)
        if setting.text == "" and server.login_file is not None and "KafkaServer" not in server.login_file:
            why = phrase("login-configuration-missing", listener=listener, mechanism=mechanism)
            advice = f"set `{setting.name}`, or list only the configured mechanisms in `{enabled.name}`"
            yield StartFault(enabled, why, advice, (mapped, setting))
        elif setting.text and not is_login_entry(setting.text):
            advice = "write the class of a login module, `required`, its options and a final semicolon"
            yield StartFault(setting, phrase("login-configuration-invalid", name=setting.name), advice)


def _file_faults(container: Container, setting: ServerSetting, path: str) -> Iterator[StartFault]:
    if is_stock_image(container.repository) and has_path(container, path, _STOCK) is False:
        yield StartFault(setting, phrase("server-file-missing", path=path), "mount the file, or correct the path")
