"""Finds the messages that may wait in the sessions of an earlier plan, and those that a new plan would strand.

In ``shop -> hub -> office``, a message may wait at ``shop`` under its own name, or at ``hub`` under a prefix. The new
plan must keep that session, and its lines must lead from there to the same subscribers. The search follows the new
design's ``durable`` entries, so it ignores a route that the design has dropped.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache, cached_property
from typing import NamedTuple

from momlint.analysers.bridged.plan.mosquitto.recorded import Session
from momlint.findings import Place
from momlint.model.network.topics import MQTT_FILTERS


class DurableRoute(NamedTuple):
    """A ``durable`` entry. Its ends are values of `Session.host`."""

    filter: str
    publishers: Sequence[str]
    subscribers: frozenset[str]
    place: Place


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
