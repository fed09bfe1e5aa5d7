"""Reports the network connectors that a ``simpleAuthenticationPlugin`` refuses. Passwords are not compared."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.phrasing import phrase
from momlint.network.locations import At
from momlint.products.activemq.config import attribute
from momlint.products.activemq.model import Bridge, settings_of
from momlint.products.linker import Linker
from momlint.products.refused_links import report_refused_by
from momlint.products.xml_syntax import Element
from momlint.source.template_variables import unknown_names


def read_logins(broker: Element) -> tuple[At, set[str]] | None:
    """Return the plugin's location and its users, or None if any user may log in. An anonymous user has no name."""
    plugins = [child for child in broker.walk() if child.name.endswith("AuthenticationPlugin")]
    if [child.name for child in plugins] != ["simpleAuthenticationPlugin"]:
        return None
    users = {attribute(child, "username") for child in plugins[0].all("authenticationUser")}
    if not users or "" in users:
        return None  # Spring beans or nested properties declare the users.
    if attribute(plugins[0], "anonymousAccessAllowed", "false") != "false" or plugins[0].child(
        "anonymousAccessAllowed"
    ):
        users.add("")
    return plugins[0].at, users


def check_logins(bridges: Sequence[Bridge], linker: Linker) -> None:
    """Check the user of each connector at both ends, because a connector also logs in to its own broker."""
    for bridge in bridges:
        broker, connector = bridge.owner, bridge.connector
        if bridge.source != (broker.id, connector.node):
            continue
        for (id_, key), user in ((bridge.target, connector.remote_user), (bridge.source, connector.user)):
            logins = settings_of(linker.by_id[id_]).logins.get(key) if id_ else None
            if logins and _refuses(logins[1], user) and broker.is_fully_read and linker.by_id[id_].is_fully_read:
                fault = phrase("connector-user-unlisted") if user else phrase("connector-without-user")
                help_ = "set `userName` and `password` to a user that both brokers accept"
                related = linker.by_id[id_].related(logins[0], "the accepted users")
                report_refused_by(linker.peers.name(id_, key), broker, connector.at, fault, help_, related)
                break


def _refuses(users: set[str], user: str) -> bool:
    return user not in users and not (user and any(map(unknown_names, (user, *users))))
