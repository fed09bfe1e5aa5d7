"""Finds the sessions in which a Mosquitto design keeps messages, and the messages that a new plan would strand.

A bridge has a *local* session at its own broker, which queues the messages of its ``out`` lines. It has a *remote* one
at each broker that it dials, for its ``in`` lines. Both kinds are only a client id at the sender, with a queue and
subscriptions. One can therefore continue as the other, if a link changes its dialling end.

`sessions_of` finds the links that must keep messages. In ``meter -> shop -> hub``, only the second link may be
``durable``. The first still needs QoS 1, because ``shop`` queues no message that arrives with QoS 0. That link *feeds*
the durable one.

`Backlogs` compares with the `recorded_sessions` of an earlier plan. In ``shop -> hub -> office``, a message may wait at
``shop`` under its own name, or at ``hub`` under a prefix. The new plan must keep that session, and its lines must lead
from there to the same subscribers. The search follows the new design's ``durable`` entries, so it ignores a route that
the design has dropped.

`old_sessions` plans the two steps in which the brokers of release 0.11 get their access lists. Their saved sessions
have no login, and so receive nothing until their client has reconnected. Only ``pattern`` lines apply to them, so the
first step has one for each ``durable`` filter. Those let every link read the topics, so the second step removes them.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache, cached_property
from typing import Final, NamedTuple

from momlint.base.search import reachable
from momlint.findings import Place
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.topic_class import BrokerTopic
from momlint.model.network.topics import MQTT_FILTERS
from momlint.model.topology.named_files import digest_of_design
from momlint.model.written_files import RecordedPlan, Values, is_retired
from momlint.plan.design import Design, Hop, Server, hops_of, servers_of
from momlint.prove.bridged.stores.routes import possible_steps

#: A pattern would replace `%c` and `%u`, and its line would lose some spaces.
_UNWRITABLE: Final = re.compile(r"[%\s]")

#: The kinds of the items.
SESSION: Final = "session"
DATABASE: Final = "database"
OLD_SESSIONS: Final = "anonymous sessions"
_EXTERNAL: Final = "external "


class Sessions(NamedTuple):
    """The ids of the links that need QoS 1, and of those among them that need a clean session."""

    with_qos: set[str]
    clean: set[str]
    #: The brokers that hold a backlog, or the session of a durable subscriber.
    persistent: set[int]


def sessions_of(design: Design) -> Sessions:
    """Return what the ``durable`` links and entries of a design need. Raises `TooLarge`."""
    net, links = design.net, design.topology.links
    durable = [ends for ends in design.routes if ends.requirement.topic.durable]
    queueing = {number for number, link in enumerate(links) if link.durable}
    feeding: set[int] = set()
    if _may_feed(net):
        for _, hops in hops_of(design.outcomes, durable):
            feeding.update(_before_durable_links(net, hops))
    persistent = {sender for sender, _, number in possible_steps(net) if number in queueing}
    persistent.update(broker for ends in durable for broker in ends.subscribers)
    return Sessions(
        with_qos={links[number].shown_id for number in queueing | feeding},
        # With QoS 1, such a link would get a backlog, and the proof about its failover assumes none.
        clean={links[number].shown_id for number in feeding if links[number].alternatives},
        persistent={broker for broker in persistent if not design.topology.brokers[broker].external},
    )


class DurableRoute(NamedTuple):
    """A ``durable`` entry. Its ends are values of `Session.host`."""

    filter: str
    publishers: Sequence[str]
    subscribers: frozenset[str]
    place: Place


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


class Backlog(NamedTuple):
    """The messages of a `route` that may wait in a `session` for some `subscribers`, with their name there."""

    route: DurableRoute
    session: Session
    filter: str
    subscribers: frozenset[str]


class _Step(NamedTuple):
    """Some topics that pass a session, under the names of its sender and of its receivers."""

    session: Session
    sent: str
    received: str

    @property
    def remote_filter(self) -> str:
        return self.received if self.session.is_local else self.sent


def _steps_of(session: Session, filter_: str) -> Iterator[_Step]:
    """Yield the parts of a filter that a session forwards. The first matching line with a prefix renames a topic."""
    for line in sorted(session.lines, key=lambda line: not (line.strip or line.add)):
        sent = MQTT_FILTERS.intersection(filter_, line.filter)
        if sent is None:
            continue
        step = _Step(session, sent, line.add + sent.removeprefix(line.strip))
        if not any(MQTT_FILTERS.covers(denial, step.remote_filter) for denial in session.denials):
            yield step
        if sent == filter_:
            return


class _Network:
    """The sessions of one plan. `allows` selects the steps that a filter may take."""

    def __init__(self, sessions: Iterable[Session], allows: Callable[[str, _Step], bool] = lambda *_: True) -> None:
        self._by_name = {session.name: session for session in sessions}
        self._by_host: dict[str, list[Session]] = defaultdict(list)
        for session in self._by_name.values():
            self._by_host[session.host].append(session)
        self._allows = allows
        self.steps_at = cache(lambda host, filter_: self._steps_in(self._by_host[host], filter_))

    def _steps_in(self, sessions: Iterable[Session], filter_: str) -> list[_Step]:
        steps = (step for session in sessions for step in _steps_of(session, filter_))
        return [step for step in steps if self._allows(filter_, step)]

    def walk(self, first: Iterable[_Step], subscribed: Collection[str] | None = None) -> Iterator[_Step]:
        """Yield some steps, and all that follow them. No path takes a bridge twice, so none returns or loops.

        A backlog may arrive before another broker's bridge has connected for the first time. Of the saved remote
        sessions, it can therefore rely only on those in `subscribed`.
        """
        pending: list[tuple[_Step, tuple[str, ...]]] = [(step, ()) for step in first]
        seen = set()
        while pending:
            step, links = pending.pop()
            session = step.session
            if session.link in links or (session.name, step.sent) in seen:
                continue
            if subscribed is not None and session.is_saved and not (session.is_local or session.name in subscribed):
                continue
            seen.add((session.name, step.sent))
            yield step
            taken = (*links, session.link)
            for receiver in session.receivers:
                pending += ((onward, taken) for onward in self.steps_at(receiver, step.received))

    def path(self, name: str, filter_: str, subscribed: Collection[str] | None = None) -> list[Session]:
        """Return the sessions that the messages in the session `name` pass after a restart."""
        session = self._by_name.get(name)
        first = self._steps_in([session], filter_) if session is not None and session.is_saved else []
        return [step.session for step in self.walk(first, subscribed)]


def _receivers(path: Iterable[Session]) -> set[str]:
    return {receiver for session in path for receiver in session.receivers}


class Backlogs:
    """The backlogs of some `routes` in the sessions of the last run."""

    def __init__(self, earlier: Iterable[Session], routes: Sequence[DurableRoute]) -> None:
        self._earlier = {session.name: session for session in earlier if not session.is_retired}
        self._network = _Network(self._earlier.values())
        self._routes = routes

    @cached_property
    def waiting(self) -> list[Backlog]:
        """Return every backlog."""
        network = self._network
        backlogs = []
        for route in self._routes:
            first = (step for publisher in route.publishers for step in network.steps_at(publisher, route.filter))
            for step in network.walk(first):
                if not any(MQTT_FILTERS.overlap(queued, step.sent) for queued in step.session.queued_filters):
                    continue
                if subscribers := route.subscribers & _receivers(network.path(step.session.name, step.sent)):
                    backlogs.append(Backlog(route, step.session, step.sent, subscribers))
        return backlogs

    def stranded_by(self, sessions: Sequence[Session]) -> Iterator[Backlog]:
        """Yield the backlogs that new sessions do not deliver, with the subscribers that would miss them."""
        by_name = {session.name: session for session in sessions}
        if all(_continues(old, by_name.get(name)) for name, old in self._earlier.items()):
            return
        before = _Network(self._earlier.values(), self._takes_all)
        wholly, partly = _Network(sessions, self._takes_all), _Network(sessions)
        for backlog in self.waiting:
            start = backlog.session.name, backlog.filter
            subscribed = {session.name for session in self._network.path(*start)}
            missing = backlog.subscribers - _receivers(wholly.path(*start, subscribed))
            if missing:
                # If a subscriber got only some of these topics on this path, then some are still enough.
                missing -= _receivers(partly.path(*start, subscribed)) - _receivers(before.path(*start))
            if missing:
                yield backlog._replace(subscribers=missing)

    @cached_property
    def _denials(self) -> set[str]:
        return {denial for session in self._earlier.values() for denial in session.denials}

    def _takes_all(self, filter_: str, step: _Step) -> bool:
        new_denials = (denial for denial in step.session.denials if denial not in self._denials)
        return step.sent == filter_ and not any(
            MQTT_FILTERS.overlap(denial, step.remote_filter) for denial in new_denials
        )


def _continues(old: Session, new: Session | None) -> bool:
    """Return whether a session certainly forwards all that it did. This only saves the search."""
    if not old.lines:
        return True
    if new is None or (old.is_saved and not new.is_saved):
        return False
    return (old.lines, old.denials, old.receivers) == (new.lines, new.denials, new.receivers)


class OldSessions(NamedTuple):
    """The filters that the sessions without a login may still read, by their host."""

    filters: dict[str, list[str]]
    #: The digest of the design, by which the next run sees whether it is unchanged.
    design: str = ""
    #: Whether this run replaces the files of 0.11, and whether it takes the second step.
    is_first_run: bool = False
    is_second_step: bool = False


def old_sessions(design: Design, sessions: Iterable[Session]) -> OldSessions:
    """Return the step of a run.

    ``--allow-loss`` takes the second step only for the unchanged design of the last run. Otherwise the owner may have
    passed it for another loss, or before the first step was even written.
    """
    recorded = {host: item for host, item in design.earlier.get(OLD_SESSIONS, {}).items() if not is_retired(item)}
    if not recorded:
        return OldSessions({})
    digest = digest_of_design(design.loaded)
    earlier_digests = {item["design"] for item in recorded.values()}
    if design.allows_loss and earlier_digests == {digest}:
        return OldSessions({}, is_second_step=True)
    filters: dict[str, set[str]] = defaultdict(set)
    for ends in design.routes:
        if ends.requirement.topic.durable:
            for broker in ends.subscribers:
                filters[session_host(servers_of(design, broker)[0])].add(ends.subscribed_filter)
    for session in sessions:
        if not session.is_local:
            filters[session.host].update(session.queued_filters)
    patterns = {host: sorted({*map(_pattern, filters[host])}) for host in recorded if filters[host]}
    return OldSessions(patterns, digest, is_first_run=earlier_digests == {""})


def _pattern(filter_: str) -> str:
    levels = filter_.split("/")
    return "/".join("+" if _UNWRITABLE.search(level) or not level.isprintable() else level for level in levels)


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


def _may_feed(net: BridgedNetwork) -> bool:
    """Return whether a link that is not durable leads to a durable one, other than the way back."""
    links = net.topology.links
    onward: dict[int, set[int]] = defaultdict(set)
    for arc in net.arcs:
        if links[arc.link].durable:
            onward[arc.tail].add(arc.head)
    for arc in net.arcs:
        heads = onward[arc.head]
        if not links[arc.link].durable and (len(heads) > 1 or (heads and arc.tail not in heads)):
            return True
    return False


def _before_durable_links(net: BridgedNetwork, hops: Sequence[Hop]) -> Iterator[int]:
    """Yield the links that are not durable and that lead to a durable one on these hops."""
    links = net.topology.links
    leading_to: dict[BrokerTopic, list[Hop]] = defaultdict(list)
    queued = []
    for hop in hops:
        if links[net.arcs[hop.arc].link].durable:
            queued.append(hop.start)
        else:
            leading_to[hop.end].append(hop)
    for spot in reachable(queued, lambda end: [hop.start for hop in leading_to[end]]):
        yield from (net.arcs[hop.arc].link for hop in leading_to[spot])
