"""Reads the logins and permissions of an Artemis broker and its links, and reports the permissions that stop a link.

Only the user that Apache's image creates has a known role.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Route
from momlint.model.network.rights import Grant, Login, RequiredRight
from momlint.model.network.topics import subsumes, words_of
from momlint.model.network.users import (
    ANONYMOUS,
    UNKNOWN_CREDENTIALS,
    Credentials,
    Password,
    Pbkdf2Hash,
    PlainPassword,
    User,
    UserList,
)
from momlint.readers.formats.containers import Container
from momlint.readers.products.artemis.brokers import ArtemisBrokers, overlaps
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.image import INSTANCE, OVERRIDE, is_stock, lacks
from momlint.readers.products.artemis.model import BY_ADDRESS, BY_AMQP, ArtemisServer
from momlint.readers.products.artemis.uris import options
from momlint.readers.products.java_security import is_clear, login_modules, shown_secret, users_in
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

#: The default cluster login. A core bridge also uses it by default, whatever the broker's own cluster login is.
_DEFAULT: Final = Credentials("ACTIVEMQ.CLUSTER.ADMIN.USER", "CHANGE ME!!")
#: The oldest release that is known to refuse that login. 2.53 accepts it.
_REFUSES_DEFAULT: Final = (2, 56)
_USER_FILE: Final = "artemis-users.properties"
_ROLE_FILE: Final = "artemis-roles.properties"
_CREATED_ROLE: Final = "amq"
#: The default codec's one-way form: the iterations, the salt and the key of PBKDF2 with HMAC-SHA1.
_HASH: Final = re.compile(r"ENC\(([0-9]{1,9}):((?:[0-9A-Fa-f]{2})+):((?:[0-9A-Fa-f]{2})+)\)")
#: The options of ``artemis create`` that change who may log in.
_LOGIN_OPTION: Final = re.compile(r"--(?:user|password|allow-anonymous|security-manager|etc)|\$")

_ACTIONS: Final = ("send", "consume", "createAddress", "createDurableQueue")
#: The address to which an AMQP federation sends its commands.
_CONTROL_ADDRESS: Final = "$ACTIVEMQ_ARTEMIS_FEDERATION"


def read_logins(config: ArtemisConfig, core: XmlElement) -> None:
    """Record the broker's users, and the login with which it joins a cluster."""
    masked = core.value("mask-password")
    config.masks_passwords = masked is not None and masked.text.lower() not in config.false
    if masked is not None and config.masks_passwords:
        config.broker.prerequisites.append(Prerequisite(masked.at, "the broker can decode its passwords", None))
    login = _credentials(config, core.value("cluster-user"), core.value("cluster-password"), _DEFAULT)
    # A password without a user is for the default user, unless an unknown or outlined `broker.xml` may name another.
    if core.value("cluster-password") and not (core.value("cluster-user") or config.lacks_xml or config.is_outline):
        login = Credentials(_DEFAULT.user, login.password)  # A script that adds a cluster user also adds its password.
    config.server.cluster_login = login
    enabled = core.value("security-enabled")
    if enabled is None or enabled.text.lower() == "true":
        config.broker.users = _users(config, core, login)
    elif enabled.text.lower() == "false":
        config.broker.users = UserList(enabled.at, admits_anonymous=True, admits_any_user=True, covers_all_ports=True)


def read_permissions(config: ArtemisConfig, core: XmlElement) -> None:
    """Record the security settings, and those that withdraw `send` or `consume` from a role that has it elsewhere."""
    enabled = core.value("security-enabled")
    if enabled is not None and enabled.text.lower() in config.false:
        return
    settings = {
        child.attributes["match"]: child for child in core.all("security-setting") if "match" in child.attributes
    }
    has_other_source = config.has_properties or any(core.all("security-setting-plugin", "role-mapping"))
    has_queue_match = any("::" in match.text or unknown_names(match.text) for match in settings)
    stated = config.server.security_settings = {
        Token(config.wildcards.standard(match.text), match.at): {action: _roles(setting, action) for action in _ACTIONS}
        for match, setting in settings.items()
    }
    if config.is_loaded_as_written and not (has_other_source or has_queue_match):
        config.server.permissions = {match.text: roles for match, roles in stated.items()}
    general = next((setting for match, setting in settings.items() if match.text == config.wildcards.any_words), None)
    if general is None:
        return
    for match, setting in settings.items():
        if match.text.startswith("activemq."):
            continue
        for action in ("send", "consume"):
            if _roles(general, action) - _roles(setting, action):
                config.server.restricted.append((action, Token(config.wildcards.standard(match.text), match.at)))


def report_refusals(brokers: ArtemisBrokers) -> None:
    """Record the rights that each link needs, and report MOM816 where a setting may withdraw one.

    A link that certainly lacks a right is removed. Call this before adding cluster links, whose user has every right.
    """
    for broker in brokers.by_id.values():
        users = {connection.at: connection.logins[0].user for connection in broker.connections if connection.logins}
        server = brokers.server(broker.id)
        for route in (*(mirror for mirror, _ in server.mirrors), *(policy.route for policy in server.queue_policies)):
            if login := _login(brokers, brokers.remote(broker, route), route, users):
                everything = tuple(_need(action, "#", is_certain=False) for action in _ACTIONS)
                broker.logins.append(login._replace(needs=everything))
        refused = set()
        for index, route in enumerate(broker.routes):
            remote = brokers.remote(broker, route)
            if remote == broker.id:
                continue
            if login := _login(brokers, remote, route, users):
                broker.logins.append(login)
                if login.missing:
                    refused.add(route.id)
                if login.missing or login.is_granted:
                    continue
            for action, match in brokers.server(remote).restricted:
                if route.outward == (action == "send") and _may_carry(route, match.text):
                    broker.routes[index] = route.may_block()
                    brokers.by_id[remote].incomplete(
                        match.at,
                        phrase("security-setting", action=action, broker=brokers.name(broker.id)),
                        "make sure that the link's user has one of these roles, and then suppress this note",
                        effect=Effect.FILTER,
                    )
        broker.routes = [route for route in broker.routes if route.id not in refused]


def bridge_login(config: ArtemisConfig, bridge: XmlElement) -> Credentials:
    """Return the login of a core bridge."""
    return _credentials(config, bridge.value("user"), bridge.value("password"), _DEFAULT)


def attribute_login(config: ArtemisConfig, *elements: XmlElement) -> Credentials:
    """Return the login of an AMQP connection, or of a stream and its federation. The first stated value counts."""

    def first_stated(key: str) -> Token | None:
        return next((element.attributes[key] for element in elements if element.attribute(key).text), None)

    return _credentials(config, first_stated("user"), first_stated("password"), ANONYMOUS)


def stream_login(config: ArtemisConfig, stream: XmlElement, federation: XmlElement) -> Credentials:
    """Return the login of an upstream or downstream. In 2.57.0, it connects without the login of its federation."""
    own, inherited = attribute_login(config, stream), attribute_login(config, stream, federation)
    version = config.context.version.numbers
    if own == inherited or version < (2, 57):
        return inherited
    return own if version == (2, 57, 0) and stream.name == "upstream" else UNKNOWN_CREDENTIALS


def _credentials(
    config: ArtemisConfig, user: Token | None, password: Token | None, default: Credentials
) -> Credentials:
    default = default if config.shows_defaults else UNKNOWN_CREDENTIALS
    name = default.user if user is None else shown_secret(config.broker, user)
    if password is None:
        return Credentials(name, default.password)
    if password.text == _DEFAULT.password and config.shows_defaults:
        return Credentials(name, password.text)
    return Credentials(name, None if config.masks_passwords else shown_secret(config.broker, password))


def _users(config: ArtemisConfig, core: XmlElement, cluster: Credentials) -> UserList:
    """Return the users of a secured broker. The broker checks its cluster user before it asks a login module."""
    has_other_domain = any("securityDomain" in options(acceptor) for acceptor in core.all("acceptor"))
    listed = _read_module_users(config, core.at) if config.shows_defaults and not has_other_domain else None
    listed = listed or UserList(core.at, admits_anonymous=None, is_extensible=True, covers_all_ports=True)
    stated = core.value("cluster-password")
    if cluster.user is None:
        return listed._replace(is_extensible=True)
    if cluster == _DEFAULT and config.context.version.numbers >= _REFUSES_DEFAULT:
        return listed
    user = User(None if cluster.password is None else PlainPassword(cluster.password), stated and stated.at)
    return listed._replace(users={**listed.users, cluster.user: user})


def _read_module_users(config: ArtemisConfig, at: At) -> UserList | None:
    """Read the users of the JAAS domain, if one properties file or the image's variables hold all of them."""
    container = config.container
    bootstrap, login_config = (config.resource(Token(name, at)) for name in ("bootstrap.xml", "login.config"))
    domain = re.search(rb"<jaas-security\s+domain=[\"']([\w-]+)[\"']\s*/>", bootstrap.data) if bootstrap else None
    if bootstrap is not None and (domain is None or b"<security-manager" in bootstrap.data):
        return None
    is_created = container is not None and _creates_plain_login(container)
    # `bootstrap.xml` names the domain. The default is assumed only outside a container and in a new stock instance.
    if login_config is not None and (bootstrap is not None or container is None or is_created):
        modules = login_modules(login_config, domain[1].decode() if domain else "activemq")
        name = modules[0].user_file if len(modules) == 1 else None
    elif container is not None and is_created and lacks(container, f"{OVERRIDE}/login.config"):
        name = _USER_FILE
    else:
        return None
    file = config.resource(Token(name, at)) if name else None
    if file:
        return users_in(file, at, _stored)
    # The stock image writes the file of users from its variables, unless `etc-override` replaces that file.
    if container is not None and is_created and name == _USER_FILE and lacks(container, f"{OVERRIDE}/{name}"):
        return _read_created_user(config, container, at)
    return None


def _creates_plain_login(container: Container) -> bool:
    """Return whether the stock image creates an instance whose only login module reads the file of users."""
    anonymous, extra = (container.environment.get(name) for name in ("ANONYMOUS_LOGIN", "EXTRA_ARGS"))
    is_changed = (anonymous and anonymous.value.lower() != "false") or (extra and _LOGIN_OPTION.search(extra.value))
    is_new = f"{OVERRIDE}/broker.xml" in container.paths and f"{INSTANCE}/etc/broker.xml" not in container.paths
    return is_stock(container) and container.is_environment_known and is_new and not is_changed


def _read_created_user(config: ArtemisConfig, container: Container, at: At) -> UserList | None:
    """Read the one user that the stock image creates, and give the server its role.

    An instance on a volume may have got further users.
    """
    stated = [container.environment.get(name) for name in ("ARTEMIS_USER", "ARTEMIS_PASSWORD")]
    name, password = ("artemis" if value is None else value.value for value in stated)
    if not name or not is_clear(name):
        return None
    user = User(PlainPassword(password) if password and is_clear(password) else None)
    if lacks(container, f"{OVERRIDE}/{_ROLE_FILE}") and lacks(container, f"{INSTANCE}/etc/{_ROLE_FILE}"):
        extra = container.environment.get("EXTRA_ARGS")
        config.server.roles = {} if extra and "--role" in extra.value else {name: _CREATED_ROLE}
    is_kept = not lacks(container, f"{INSTANCE}/etc/{_USER_FILE}")
    return UserList(config.broker.at(container.service), {name: user}, is_extensible=is_kept, covers_all_ports=True)


def _stored(password: str) -> Password | None:
    if hashed := _HASH.fullmatch(password):
        return Pbkdf2Hash("sha1", bytes.fromhex(hashed[3]), bytes.fromhex(hashed[2]), int(hashed[1]))
    return PlainPassword(password) if is_clear(password) else None


def _roles(setting: XmlElement, action: str) -> set[str]:
    permissions = ({key: value.text for key, value in child.attributes.items()} for child in setting.all("permission"))
    return {
        role.strip()
        for permission in permissions
        if permission.get("type") == action
        for role in permission.get("roles", "").split(",")
    }


def _login(brokers: ArtemisBrokers, remote: str, route: Route, users: Mapping[At, str | None]) -> Login | None:
    """Return the rights that a route needs and has. Return None if the remote broker does not check them."""
    if remote not in brokers.by_id or not route.remote.addresses:
        return None
    server, admitted, at = brokers.server(remote), brokers.by_id[remote].users, route.remote.addresses[0].at
    user = users.get(at)
    if (admitted and admitted.admits_any_user) or (user and user == server.cluster_login.user):
        return None
    return Login(
        route.at,
        brokers.name(remote),
        needs=tuple(_needs(route, server)),
        grants=tuple(_grants(server, user)),
        covers=_covers,
        meet=_meet,
        is_complete=server.permissions is not None and user in server.roles and len(route.remote.addresses) == 1,
    )


def _needs(route: Route, server: ArtemisServer) -> Iterator[RequiredRight]:
    """Yield the rights for a route. One of several addresses may be unused, and a downstream consumes for itself."""
    names, is_federation = _remote_names(route), route.counter in (BY_ADDRESS, BY_AMQP)
    is_certain = len(names) == 1 and not (route.outward and is_federation)
    if route.counter == BY_AMQP:
        yield _need("send", _CONTROL_ADDRESS, is_certain=True)
    for name in names:
        yield _need("send" if route.outward else "consume", name, is_certain=is_certain)
        if not route.outward:
            yield _need("createDurableQueue", name, is_certain=is_certain and is_federation)
        if name not in server.addresses:
            yield _need("createAddress", name, is_certain=False)


def _need(action: str, name: str, *, is_certain: bool) -> RequiredRight:
    what = phrase("artemis-right", action=action, address=name)
    advice = f"give the user's role `{action}` in the `security-setting` for `{name}`"
    return RequiredRight((action,), name, what, advice, is_certain)


def _grants(server: ArtemisServer, user: str | None) -> Iterator[Grant]:
    """Yield the grants of a user whose role is known. Only the most specific security setting applies."""
    if server.permissions is None or user not in server.roles:
        return
    for match in sorted(server.permissions, key=lambda match: ("#" in match, "*" in match, -len(match))):
        for action, roles in server.permissions[match].items():
            if any(map(unknown_names, roles)):
                yield Grant(action, None)
            yield Grant(action, match, allows=server.roles[user] in roles)


def _covers(pattern: str, name: str) -> bool:
    return subsumes(words_of(pattern), words_of(name))


def _meet(pattern: str, name: str) -> str | None:
    return name if overlaps(pattern, name) else None


def _remote_names(route: Route) -> list[str]:
    """Return the address patterns that a route uses at the remote broker."""
    carried = (entry for entry in route.filters if not entry.denied)
    names = (
        entry.add + entry.pattern.removeprefix(entry.strip) if route.outward else entry.pattern for entry in carried
    )
    return list(dict.fromkeys(names))


def _may_carry(route: Route, pattern: str) -> bool:
    return any(overlaps(name, pattern) for name in _remote_names(route))
