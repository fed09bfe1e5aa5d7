"""Decides whether an ``authorizationPlugin`` lets a network connector use every destination that it forwards.

The entries that match a destination add up, so a more specific entry never withdraws a permission.
"""

from __future__ import annotations

from momlint.model.network.topics import Words, covered
from momlint.readers.products.activemq.config import attribute
from momlint.readers.products.activemq.model import KINDS, Authorisation, NetworkConnector, pattern_of, patterns
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.template_variables import unknown_names

_ACTIONS = ("read", "write", "admin")
_ADVISORIES = pattern_of("ActiveMQ.Advisory.>")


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


def _groups(text: str) -> frozenset[str]:
    return frozenset(filter(None, map(str.strip, text.split(","))))


def allows(authorisation: Authorisation, connector: NetworkConnector, *, is_local: bool) -> bool:
    """Return whether a broker certainly allows everything to its own connector, or to that of another broker."""
    # The far end of a duplex connector logs in to its own broker with `userName` too.
    users = {connector.user} if is_local or connector.duplex else set()
    if not is_local:
        users.add(connector.remote_user)
    return all((is_local or not unknown_names(user)) and _allows_user(authorisation, connector, user) for user in users)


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
