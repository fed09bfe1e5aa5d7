"""Reads the authentication and authorisation of an ActiveMQ broker, and the logins of its network connectors.

An ``authorizationPlugin`` must let a connector use every destination that it forwards. The entries that match a
destination add up, so a more specific entry never withdraws a permission.
"""

from __future__ import annotations

import posixpath
from typing import Final

from momlint.model.network.locations import At, Token
from momlint.model.network.topics import Words, covered
from momlint.model.network.users import UNKNOWN_CREDENTIALS, Credentials, PlainPassword, User, UserList
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.image import CONFIG_FOLDER, is_stock
from momlint.readers.products.activemq.model import KINDS, Authorisation, NetworkConnector, pattern_of, patterns
from momlint.readers.products.container_files import StockImage, has_path
from momlint.readers.products.java_security import is_clear, login_modules, shown_secret, users_in
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

#: The plugins that take no part in a login.
_HARMLESS_PLUGINS: Final = frozenset(
    (
        *("connectionDotFilePlugin", "destinationDotFilePlugin", "discardingDLQBrokerPlugin", "loggingBrokerPlugin"),
        *("forcePersistencyModeBrokerPlugin", "redeliveryPlugin", "statisticsBrokerPlugin", "timeStampingBrokerPlugin"),
    )
)
_LOGIN_CONFIG_PROPERTY: Final = "java.security.auth.login.config"

_ACTIONS = ("read", "write", "admin")
_ADVISORIES = pattern_of("ActiveMQ.Advisory.>")


def read_users(config: ActiveMqConfig, broker: XmlElement) -> UserList | None:
    """Return the users of a broker, or None if the repository does not show them."""
    plugins = [child for child in broker.walk() if child.name.endswith("AuthenticationPlugin")]
    match [plugin.name for plugin in plugins]:
        case ["simpleAuthenticationPlugin"]:
            return _simple_users(config, plugins[0])
        case ["jaasAuthenticationPlugin"] if config.is_final:
            return _jaas_users(config, plugins[0])
        case [] if _is_open(config, broker):
            return UserList(broker.at, admits_anonymous=True, admits_any_user=True, covers_all_ports=True)
    return None


def read_credentials(config: ActiveMqConfig, connector: XmlElement, user_key: str, password_key: str) -> Credentials:
    """Return the login in two attributes of a network connector."""
    if any(child.name in (user_key, password_key, "property") for child in connector.children):
        return UNKNOWN_CREDENTIALS
    user, password = (shown_secret(config.broker, connector.attribute(key)) for key in (user_key, password_key))
    return Credentials(user, password if config.is_final else None)


def read_authorisation(broker: XmlElement) -> Authorisation | None:
    """Return a broker's entries, and the users of its ``simpleAuthenticationPlugin``."""
    plugins = [*broker.all("authorizationPlugin")]
    if not plugins:
        return None
    authorisation = Authorisation(plugins[-1].at, {}, {(kind, action): [] for kind in KINDS for action in _ACTIONS})
    logins = [element for element in broker.walk() if element.name.endswith("AuthenticationPlugin")]
    if len(plugins) > 1 or any("groupClass" in element.attributes for element in plugins[0].walk()):
        return authorisation
    sections = plugins[0].all("authorizationEntries")
    entries = [entry for section in sections for entry in section.all("authorizationEntry")]
    for entry in entries:
        for (kind, action), granted in authorisation.entries.items():
            if kind in entry.attributes:
                granted.append((pattern_of(attribute(entry, kind)), _groups(attribute(entry, action)), entry.at))
    if len(logins) != 1:
        return authorisation
    for user in logins[0].all("authenticationUser"):
        if name := attribute(user, "username"):
            authorisation.groups[name] = _groups(attribute(user, "groups"))
    if attribute(logins[0], "anonymousAccessAllowed") == "true":
        authorisation.groups[""] = _groups(attribute(logins[0], "anonymousGroup", "anonymous"))
    return authorisation


def allows_connector(authorisation: Authorisation, connector: NetworkConnector, *, is_local: bool) -> bool:
    """Return whether a broker certainly allows everything to its own connector, or to that of another broker."""
    # The far end of a duplex connector logs in to its own broker with `userName` too.
    users = {connector.user} if is_local or connector.duplex else set()
    if not is_local:
        users.add(connector.remote_user)
    return all((is_local or not unknown_names(user)) and _allows_user(authorisation, connector, user) for user in users)


def _is_open(config: ActiveMqConfig, broker: XmlElement) -> bool:
    """Return whether nothing adds authentication to a broker. Amazon MQ and the start scripts of images can."""
    container = config.container
    if container is not None and (not is_stock(container) or "ACTIVEMQ_CONNECTION_USER" in container.environment):
        return False
    plugins = {plugin.name for parent in broker.all("plugins") for plugin in parent.children}
    is_managed = not any("uri" in listener.attributes for listener in broker.all("transportConnector"))
    has_others = "plugins" in broker.attributes or not plugins <= _HARMLESS_PLUGINS
    return config.is_final and not (config.partial or is_managed or has_others)


def _simple_users(config: ActiveMqConfig, plugin: XmlElement) -> UserList | None:
    entries = [*plugin.all("authenticationUser")]
    users = {attribute(entry, "username"): _user(config, entry) for entry in entries}
    if not users or "" in users:
        return None  # Spring beans or nested properties declare the users.
    allowed = attribute(plugin, "anonymousAccessAllowed", "false").lower()
    is_stated = allowed in config.true | config.false and not plugin.child("anonymousAccessAllowed")
    return UserList(
        plugin.at,
        users,
        admits_anonymous=allowed in config.true if is_stated else None,
        is_extensible=any(shown_secret(config.broker, entry.attribute("username")) is None for entry in entries),
        covers_all_ports=True,
    )


def _user(config: ActiveMqConfig, entry: XmlElement) -> User:
    stated = entry.attributes.get("password")
    password = shown_secret(config.broker, stated) if stated and config.is_final else None
    return User(None if password is None else PlainPassword(password), entry.at)


def _jaas_users(config: ActiveMqConfig, plugin: XmlElement) -> UserList | None:
    """Return the users of a domain whose only module reads a properties file."""
    container = config.container
    if container is not None and "ACTIVEMQ_WEB_USER" in container.environment:
        return None  # The image's start script rewrites `users.properties`.
    path = _user_file(config, attribute(plugin, "configuration", "activemq-domain"), plugin.at)
    file = None if path is None else config.resource(Token(path, plugin.at))
    if file is None:
        return None
    return users_in(file, plugin.at, lambda password: PlainPassword(password) if is_clear(password) else None)


def _user_file(config: ActiveMqConfig, domain: str, at: At) -> str | None:
    """Return the path of the file that lists the users of a JAAS domain.

    Return None if the file is unknown, or if the domain does not have exactly one login module.
    """
    path = config.context.variables.get(_LOGIN_CONFIG_PROPERTY, "login.config")
    login_config = config.resource(Token(path, at))
    if login_config is None:
        container, stock_path = config.container, f"{CONFIG_FOLDER}/login.config"
        is_default = domain == "activemq" and path in ("login.config", stock_path)
        is_shipped = container and is_stock(container) and has_path(container, stock_path, StockImage()) is False
        return "users.properties" if is_default and is_shipped else None
    modules = login_modules(login_config, domain)
    name = modules[0].user_file if len(modules) == 1 else None
    return posixpath.join(posixpath.dirname(path), name) if name else name


def _groups(text: str) -> frozenset[str]:
    return frozenset(filter(None, map(str.strip, text.split(","))))


def _allows_user(authorisation: Authorisation, connector: NetworkConnector, user: str) -> bool:
    if not authorisation.groups.get(user):
        return False
    groups = authorisation.groups[user] | {"*"}
    for (kind, _), entries in authorisation.entries.items():
        lists = connector.lists[kind]
        granted: list[Words] = [pattern for pattern, allowed, _ in entries if allowed & groups]
        if kind == "topic" and not covered(_ADVISORIES, granted):
            return False
        granted += patterns(lists.excluded)
        if not all(covered(pattern, granted) for pattern in patterns([*lists.static, *lists.dynamic])):
            return False
    return True
