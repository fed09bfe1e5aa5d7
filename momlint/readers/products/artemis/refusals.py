"""Reports the permissions that can stop a link. Only the user that Apache's image creates has a known role."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Route
from momlint.model.network.rights import Grant, Login, RequiredRight
from momlint.model.network.topics import subsumes, words_of
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.ends import ArtemisBrokers, overlaps
from momlint.readers.products.artemis.model import BY_ADDRESS, BY_AMQP, ArtemisServer
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.gaps import Effect
from momlint.source.template_variables import unknown_names

_ACTIONS: Final = ("send", "consume", "createAddress", "createDurableQueue")
#: The address to which an AMQP federation sends its commands.
_CONTROL_ADDRESS: Final = "$ACTIVEMQ_ARTEMIS_FEDERATION"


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


def _roles(setting: XmlElement, action: str) -> set[str]:
    permissions = ({key: value.text for key, value in child.attributes.items()} for child in setting.all("permission"))
    return {
        role.strip()
        for permission in permissions
        if permission.get("type") == action
        for role in permission.get("roles", "").split(",")
    }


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
