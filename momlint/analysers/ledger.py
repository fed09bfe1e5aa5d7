"""Collects the result of each requirement (an entry of ``topics``) from all checks of one topology.

A requirement is violated if a check refutes it, undecided if a check did not finish, and unchecked if a check does not
apply to it. Otherwise it holds.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence, Set
from itertools import islice
from typing import TYPE_CHECKING, Final

from momlint.findings import CheckedRequirement
from momlint.findings.verdict import MAX_EXEMPTIONS, ExemptRoute, RequiredClient
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topic, Topology

if TYPE_CHECKING:
    from momlint.model.facts.queue_limits import Amount

#: The sections in which a dropped entry can change the result for any requirement.
_NEEDED_SECTIONS: Final = (
    "brokers",
    "links",
    "groups",
    "routing.protocol",
    "routing.tables",
    "failures.colours",
    "failures.recovery",
    "failures.takeover",
    "failures.tolerate",
)
_NO_CODES: Final = frozenset[str]()


class Ledger:
    """The results by the key of each entry. Where a method takes `keys`, None stands for all entries."""

    def __init__(self) -> None:
        self.violated: dict[str, frozenset[str]] = {}
        #: The exempt routes, once for each scenario. None holds the routes that no entry requires.
        self.exempt: Counter[str | None] = Counter()
        self.exemptions: list[ExemptRoute] = []
        #: The clients of each entry that has any, with what the checks assume of them.
        self.clients: dict[str, tuple[RequiredClient, ...]] = {}
        self._message_bytes: dict[str, int] = {}
        self._undecided: dict[str | None, str] = {}
        self._unchecked: dict[str | None, str] = {}
        self._parts: Mapping[str, Sequence[str]] = {}
        self._routes: Mapping[str, int] = {}
        self._heard: Set[str] = frozenset()

    def share(self, parts: Mapping[str, Sequence[str]], routes: Mapping[str, int], heard: Set[str]) -> None:
        """Record what the entries share with each other and with the lists of a bridged topology.

        The results under the keys in `parts` count for an entry, and `routes` replaces its own number of routes. An
        entry that is `heard` needs no route of its own.
        """
        self._parts, self._routes, self._heard = parts, routes, heard

    def routes_of(self, topic: Topic) -> int:
        """Return the number of routes that an entry requires."""
        return self._routes.get(topic.name, topic.routes)

    def violate(self, code: str, keys: Iterable[str]) -> None:
        """Record that some entries violate a rule."""
        codes = frozenset([code])
        for key in keys:
            self.violated[key] = self.violated[key] | codes if key in self.violated else codes

    def add(self, other: Ledger) -> None:
        """Record the results of a later check that has used its own ledger."""
        for key, codes in other.violated.items():
            self.violated[key] = self.violated.get(key, _NO_CODES) | codes
        self.exempt.update(other.exempt)
        self.name_exempt(other.exemptions)
        self.clients |= other.clients
        self._undecided = other._undecided | self._undecided
        self._unchecked = other._unchecked | self._unchecked

    @property
    def has_undecided(self) -> bool:
        """Return whether a check of any entry did not finish."""
        return bool(self._undecided)

    def violates(self, key: str, code: str) -> bool:
        """Return whether an entry is known to violate a rule."""
        return code in self.violated.get(key, ())

    def name_exempt(self, routes: Iterable[ExemptRoute]) -> None:
        """Record the names of exempt routes. Read no more of them than `MAX_EXEMPTIONS` allows."""
        self.exemptions += islice(routes, MAX_EXEMPTIONS - len(self.exemptions))

    def limit_size(self, key: str, most_bytes: Amount | None, messages: int) -> None:
        """Record that a number of messages, among them those of an entry, must fit into a limit in bytes."""
        if most_bytes and messages:
            average = int(most_bytes // messages)
            self._message_bytes[key] = min(average, self._message_bytes.get(key, average))

    def leave_undecided(self, why: str, keys: Iterable[str] | None = None) -> None:
        """Record that a check of some entries did not finish. The first reason stays."""
        _record_reason(self._undecided, why, keys)

    def leave_unchecked(self, why: str, keys: Iterable[str] | None = None) -> None:
        """Record that a check does not apply to some entries. The first reason stays."""
        _record_reason(self._unchecked, why, keys)

    def records(self, loaded: LoadedTopology) -> tuple[CheckedRequirement, ...]:
        """Return a record for each entry of ``topics``, in file order."""
        topology = loaded.topology
        assert topology is not None
        undecided = self._undecided.get(None, "")
        unchecked = _unreadable(topology) or self._unchecked.get(None, "")
        records = []
        for topic in topology.topics:
            key, routes, forbidden = topic.name, self.routes_of(topic), topic.forbidden_routes
            keys = (key, *self._parts.get(key, ()))
            vacuous = _vacuous(topic, routes + forbidden + (key in self._heard))
            file, span, _ = loaded.locate(topic.place.key)
            records.append(
                CheckedRequirement(
                    topic=key,
                    file=file,
                    span=span,
                    routes=routes,
                    forbidden=forbidden,
                    exempt=self.exempt.get(key, 0),
                    violated=_NO_CODES.union(*(self.violated.get(part, ()) for part in keys)),
                    undecided=_first_reason(self._undecided, keys) or undecided,
                    unchecked=vacuous or unchecked or _first_reason(self._unchecked, keys),
                    clients=self.clients.get(key, ()),
                    stated_filter=topic.stated_filter,
                    message_bytes=self._message_bytes.get(key),
                    row=loaded.origins.row_names.get(key),
                )
            )
        return tuple(records)


def _first_reason(reasons: Mapping[str | None, str], keys: Iterable[str]) -> str:
    return next((reasons[key] for key in keys if key in reasons), "")


def _record_reason(reasons: dict[str | None, str], reason: str, keys: Iterable[str] | None) -> None:
    if keys is None:
        reasons.setdefault(None, str(reason))
        return
    for key in keys:
        reasons.setdefault(key, str(reason))


def _unreadable(topology: Topology) -> str:
    """Return why no requirement of a topology can be checked in full, or an empty string."""
    for colour in topology.colours:
        if colour.incomplete:
            return f"the scenario `{colour.name}` has an unknown name"
    for section in _NEEDED_SECTIONS:
        if section in topology.incomplete:
            return f"`{section}` could not be read in full"
    return ""


def _vacuous(topic: Topic, pairs: int) -> str:
    """Return why an entry with a number of required and forbidden `pairs` cannot be checked, or an empty string."""
    if topic.incomplete:
        return "it could not be read in full"
    # An entry with only a rate declares the messages that fill queues.
    if pairs or (topic.publishers and (topic.wildcard_subscribers or (topic.rate and not topic.never))):
        return ""
    if not topic.publishers:
        return "it has no publishers"
    return "`never` names only its publisher" if topic.never else "it has no subscribers"
