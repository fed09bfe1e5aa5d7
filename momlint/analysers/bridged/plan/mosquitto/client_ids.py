"""Chooses the client ids of the bridges, so that each continues the sessions of an earlier run.

A link keeps its sessions if it gets another id, a second direction, another dialling end or another receiver. Each
earlier session goes to the bridge that resembles it most. An unchanged design therefore keeps every id.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, count
from typing import NamedTuple

from momlint.analysers.bridged.plan.mosquitto.backlogs import Backlogs
from momlint.analysers.bridged.plan.mosquitto.recorded import Session


class ClientIds(NamedTuple):
    """The ids of a bridge at the brokers that it dials, and at its own."""

    remote: str
    local: str


def default_local_id(remote_id: str) -> str:
    """Return the id that Mosquitto gives to the local session of a bridge."""
    return f"local.{remote_id}"


def client_ids(
    wanted: Sequence[Session], earlier: Sequence[Session], backlogs: Backlogs, can_have: Callable[[Session, str], bool]
) -> dict[str, ClientIds]:
    """Return the ids of each bridge by its `Session.link`. The `wanted` sessions have the ids of a new folder."""
    choice = _Choice(can_have)
    choice.continue_best(_similar_pairs(wanted, earlier))
    unclaimed = (old for old in earlier if not old.is_retired and old.client_id not in choice.taken)
    if any(old.queued_filters for old in unclaimed):
        choice.continue_best(_moved_pairs([new for new in wanted if not choice.has(new)], backlogs))

    recorded = {(old.host, old.client_id) for old in earlier}
    by_link: dict[str, list[Session]] = defaultdict(list)
    for new in wanted:
        by_link[new.link].append(new)
    ids = {}
    for link, sessions in by_link.items():
        remotes = [new for new in sessions if not new.is_local]
        remote = choice.id_of(remotes, remotes[0].client_id, recorded)
        local = choice.id_of([new for new in sessions if new.is_local], default_local_id(remote), recorded)
        ids[link] = ClientIds(remote, local)
    return ids


class _Choice:
    """The ids that are given so far. A remote id is also a login, so each is unique in the whole project."""

    def __init__(self, can_have: Callable[[Session, str], bool]) -> None:
        self._can_have = can_have
        self._ids: dict[tuple[str, bool], str] = {}
        self.taken: set[str] = set()

    def has(self, new: Session) -> bool:
        return (new.link, new.is_local) in self._ids

    def continue_best(self, pairs: Iterable[tuple[Session, Session]]) -> None:
        """Give new sessions the ids of old ones, starting with the most similar pair."""
        for new, old in sorted(pairs, key=lambda pair: _similarity(*pair), reverse=True):
            if not self.has(new) and old.client_id not in self.taken and self._can_have(new, old.client_id):
                self._give(new, old.client_id)

    def id_of(self, sessions: Sequence[Session], wanted: str, recorded: set[tuple[str, str]]) -> str:
        """Return the id of one side of a bridge. A new id takes over no session of another link."""
        first = sessions[0]
        candidates = chain([wanted], (f"{wanted[:56]}-{number}" for number in count(2)))
        while not self.has(first):
            candidate = next(candidates)
            if candidate not in self.taken and not any((new.host, candidate) in recorded for new in sessions):
                self._give(first, candidate)
        return self._ids[first.link, first.is_local]

    def _give(self, new: Session, client_id: str) -> None:
        self._ids[new.link, new.is_local] = client_id
        self.taken.add(client_id)


def _similarity(new: Session, old: Session) -> tuple[bool, ...]:
    is_same_side, is_same_link = new.is_local == old.is_local, new.link == old.link
    is_unchanged = is_same_side and is_same_link and new.lines == old.lines
    return not old.is_retired, is_unchanged, old.queues_topics_of(new), is_same_link, is_same_side


def _similar_pairs(wanted: Sequence[Session], earlier: Sequence[Session]) -> Iterator[tuple[Session, Session]]:
    """Yield each new session with the old ones at its broker that have its link or one of its receivers."""
    index: dict[tuple[str, ...], list[Session]] = defaultdict(list)
    for old in earlier:
        for key in _keys(old):
            index[key].append(old)
    for new in wanted:
        for old in (old for key in _keys(new) for old in index[key]):
            if new.is_local == old.is_local or old.queues_topics_of(new):
                yield new, old


def _keys(session: Session) -> list[tuple[str, ...]]:
    return [(session.host, "link", session.link), *((session.host, "to", host) for host in session.receivers)]


def _moved_pairs(wanted: Sequence[Session], backlogs: Backlogs) -> Iterator[tuple[Session, Session]]:
    """Yield each new session with the old ones whose backlog it may deliver through another receiver."""
    by_host: dict[str, list[Session]] = defaultdict(list)
    for new in wanted:
        by_host[new.host].append(new)
    if not by_host:
        return
    for old in dict.fromkeys(backlog.session for backlog in backlogs.waiting):
        yield from ((new, old) for new in by_host[old.host] if old.queues_topics_of(new))
