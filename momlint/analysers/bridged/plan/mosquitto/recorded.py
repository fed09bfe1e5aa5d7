"""Defines what the list of a folder records about Mosquitto's brokers: their sessions and their storage.

A bridge has a *local* session at its own broker, which queues the messages of its ``out`` lines. It has a *remote* one
at each broker that it dials, for its ``in`` lines. Both kinds are only a client id at the sender, with a queue and
subscriptions. One can therefore continue as the other, if a link changes its dialling end.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.servers import Server
from momlint.model.network.topics import MQTT_FILTERS
from momlint.model.recorded_plan import RecordedPlan, Values, is_retired

#: The kinds of the items.
SESSION: Final = "session"
DATABASE: Final = "database"
OLD_SESSIONS: Final = "anonymous sessions"
_EXTERNAL: Final = "external "


class SessionLine(NamedTuple):
    """A subscription of a session, with the prefix that the bridge removes and the one that it adds."""

    qos: int
    filter: str
    strip: str = ""
    add: str = ""


class Session(NamedTuple):
    """A session at the broker `host`. `link` is the name that a new folder gives to its bridge."""

    host: str
    client_id: str
    link: str
    is_local: bool
    receivers: tuple[str, ...]
    lines: tuple[SessionLine, ...]
    #: The filters that the dialled broker denies, under its own names.
    denials: tuple[str, ...]
    #: Whether it outlasts a restart.
    is_saved: bool
    #: Every filter that it may have saved in this or an earlier run.
    subscriptions: tuple[str, ...] = ()
    is_retired: bool = False

    @property
    def name(self) -> str:
        """Return the name of its item."""
        return f"{self.host}/{self.client_id}"

    @property
    def is_external(self) -> bool:
        """Return whether its broker runs outside the project."""
        return self.host.startswith(_EXTERNAL)

    @property
    def described(self) -> str:
        """Return a phrase that names it in a message."""
        return f"the session `{self.client_id}` at `{self.host.removeprefix(_EXTERNAL)}`"

    @property
    def queued_filters(self) -> list[str]:
        """Return the filters whose messages can wait in it across a restart."""
        return [line.filter for line in self.lines if line.qos and self.is_saved]

    def queues_topics_of(self, other: Session) -> bool:
        """Return whether it may hold a message that another session's lines match."""
        return any(MQTT_FILTERS.overlap(own, line.filter) for own in self.queued_filters for line in other.lines)

    def values(self) -> Values:
        """Return the fields of its item. No topic of a bridge has a space."""
        return {
            "link": self.link,
            "is_local": self.is_local,
            "receivers": [*self.receivers],
            "lines": [" ".join(map(str, line)).rstrip() for line in self.lines],
            "denials": [*self.denials],
            "is_saved": self.is_saved,
            "subscriptions": [*self.subscriptions],
        }


def session_of(name: str, values: Values) -> Session:
    """Return the session of an item."""
    host, _, client_id = name.rpartition("/")
    lines = (line.split(" ") for line in values["lines"])
    return Session(
        host=host,
        client_id=client_id,
        link=values["link"],
        is_local=values["is_local"],
        receivers=tuple(values["receivers"]),
        lines=tuple(SessionLine(int(qos), *words) for qos, *words in lines),
        denials=tuple(values["denials"]),
        is_saved=values["is_saved"],
        subscriptions=tuple(values["subscriptions"]),
        is_retired=is_retired(values),
    )


def recorded_sessions(plan: RecordedPlan) -> Iterator[Session]:
    """Yield the sessions of a record, including the retired ones."""
    return (session_of(name, values) for name, values in plan.get(SESSION, {}).items())


def session_host(server: Server) -> str:
    """Return the `Session.host` of a server. An external one is known by its address."""
    return external_host(server.addresses(0)[0]) if server.is_external else server.host


def external_host(address: str) -> str:
    """Return the `Session.host` of an external ``host:port``."""
    return _EXTERNAL + address.rpartition(":")[0]
