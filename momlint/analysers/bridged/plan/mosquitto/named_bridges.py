"""Gives the bridges their names, logins and sessions."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.plan.logins import OPERATOR, Login, is_login_name, link_login
from momlint.analysers.bridged.plan.mosquitto.bridges import Bridge
from momlint.analysers.bridged.plan.mosquitto.client_ids import default_local_id
from momlint.analysers.bridged.plan.mosquitto.grants import Grant, bridge_grants
from momlint.analysers.bridged.plan.mosquitto.recorded import Session, SessionLine
from momlint.analysers.bridged.plan.mosquitto.sessions import Sessions
from momlint.model.topology.resolved import Link


class NamedBridge(NamedTuple):
    """A bridge with its `name`, which is also its client id. A clean session keeps no backlog."""

    name: str
    local_id: str
    #: See `Session.link`.
    link: str
    bridge: Bridge
    #: The ids of its links that need QoS 1.
    with_qos: frozenset[str]
    #: The session at the remote broker holds the incoming messages, and the local one the outgoing messages.
    has_clean_remote_session: bool
    has_clean_local_session: bool
    #: A bridge that dials only external brokers has no login, and uses no TLS.
    has_login: bool
    #: The filters of earlier runs that a remote session may still have.
    stale_filters: Sequence[str] = ()

    @property
    def login(self) -> Login | None:
        """Return its login, which the dialled broker uses as the client id."""
        return Login(self.name, "link", self.name) if self.has_login else None

    @property
    def grants(self) -> list[Grant]:
        """Return the lines of its login at each broker that it dials."""
        return bridge_grants(self.bridge, self.name)

    def lines_of(self, direction: str) -> tuple[SessionLine, ...]:
        """Return the lines of the session for one direction."""
        lines = []
        for line in self.bridge.lines:
            if line.direction == direction:
                prefixes = line.local_prefix, line.remote_prefix
                strip, add = prefixes if direction == "out" else prefixes[::-1]
                lines.append(SessionLine(int(line.link.shown_id in self.with_qos), line.sent_filter, strip, add))
        return tuple(dict.fromkeys(lines))


def link_name(link: Link, taken: Collection[str] = ()) -> str:
    """Return a name for the bridge whose first link this is."""
    spelt = link.shown_id.replace("->", "-to-").replace("--", "-with-")
    name = re.sub(r"[^A-Za-z0-9_.-]+", "-", spelt)
    if name != spelt or name in taken:
        return f"{name.strip('-')}-{hashlib.sha256(repr(link.shown_id).encode()).hexdigest()[:6]}"
    return name


def named_bridge(bridge: Bridge, link: str, sessions: Sessions, *, has_login: bool) -> NamedBridge:
    """Return a bridge with the client ids that it has in a new folder."""
    is_free = link.lower() != OPERATOR.name and not link.lower().startswith(("app-", "server-", "link-"))
    name = link if not has_login or (is_free and is_login_name(link)) else link_login(link).name
    clean = {line.direction for line in bridge.lines if line.link.shown_id in sessions.clean}
    keeping = {line.direction for line in bridge.lines if line.link.durable}
    return NamedBridge(
        name=name,
        local_id=default_local_id(name),
        link=link,
        bridge=bridge,
        with_qos=frozenset(own.shown_id for own in bridge.links if own.shown_id in sessions.with_qos),
        has_clean_remote_session=bool(clean) and "in" not in keeping,
        has_clean_local_session=bool(clean) and "out" not in keeping,
        has_login=has_login,
    )


def sessions_of_bridge(
    named: NamedBridge, hosts: Sequence[str], saving: Collection[int], earlier: Mapping[str, Session]
) -> Iterator[Session]:
    """Yield the local session of a bridge, and then its remote ones. The brokers in `saving` save their sessions."""
    bridge = named.bridge
    denials = tuple(denial.remote_filter for denial in bridge.denials)
    for sender in (bridge.local, *bridge.remotes):
        is_local = sender == bridge.local
        is_clean = named.has_clean_local_session if is_local else named.has_clean_remote_session
        receivers = bridge.remotes if is_local else [bridge.local]
        session = Session(
            host=hosts[sender],
            client_id=named.local_id if is_local else named.name,
            link=named.link,
            is_local=is_local,
            receivers=tuple(hosts[receiver] for receiver in receivers),
            lines=named.lines_of("out" if is_local else "in"),
            denials=denials,
            is_saved=sender in saving and not is_clean,
        )
        saved = {line.filter for line in session.lines if session.is_saved}
        if session.name in earlier:
            saved.update(earlier[session.name].subscriptions)
        yield session._replace(subscriptions=tuple(sorted(saved)))
