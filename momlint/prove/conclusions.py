"""Defines what a search has proved, assumed or left out, and adds up the state of each requirement.

A requirement is an entry of ``topics``, and its *key* is its name there. A check reports *states*, each for the keys of
some entries. For example:

    Violated("MOM803", ["orders"])                  `orders` fails
    Undecided("it takes too long", ALL_ENTRIES)     every other entry is undecided

A `Ledger` adds them up. A requirement is violated if a check refutes it, undecided if a check did not finish, and
unchecked if a check does not apply to it. Otherwise it holds. `momlint.rules.conclusions` adds the findings.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from enum import Enum
from itertools import islice
from typing import TYPE_CHECKING, Final, TypeAlias

from momlint.findings import CheckedRequirement
from momlint.findings.verdict import MAX_EXEMPTIONS, ExemptRoute, RequiredClient
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topic, Topology

if TYPE_CHECKING:
    from momlint.findings.routes import DetailedRoutes
    from momlint.model.facts.backlogs import Amount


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


@dataclass(frozen=True)
class Checked:
    """How much a search has checked. The verdict states the totals."""

    required_routes: int = 0
    durable_routes: int = 0
    writable_stores: int = 0
    #: The pairs of brokers that a failure exempts in a routed topology, once for each scenario.
    exempt_pairs: int = 0
    #: The number of failure scenarios.
    scenarios: int = 0
    specifications: int = 0
    #: The specifications that the solver or NuSMV has confirmed.
    confirmed_specifications: int = 0
    #: The highest latency of a route with a budget.
    slowest_ms: float = 0.0
    #: Describes each outage of machines or zones, with the number of routes that must survive it.
    domain_outages: Mapping[str, int] = field(default_factory=dict)
    #: Whether a subscriber misses a message in normal operation.
    has_missed_message: bool = False
    #: Whether the check of ``max_outage`` has left out a queue. A loop gives a queue no finite backlog.
    has_uncounted_backlog: bool = False


@dataclass(frozen=True)
class Assumed:
    """The proof needs these conditions. An `AssumedDetail` states a condition together with its subject."""

    conditions: Collection[str]


@dataclass(frozen=True)
class Settled:
    """These conditions need no assumption, because the links of the clients were checked."""

    conditions: Collection[str]


@dataclass(frozen=True)
class CutShort:
    """The rule with this `code` may have more findings than the report counts."""

    code: str


@dataclass(frozen=True)
class Unanswered:
    """The query about `subject` has exceeded a limit (MOM901)."""

    subject: str
    why: str


@dataclass(frozen=True)
class Repeated:
    """This unanswered `query` was recorded once more, and does not count again."""

    query: Unanswered


@dataclass(frozen=True)
class Disagreement:
    """The engines disagree about `subject`, which is a bug in momlint (MOM902)."""

    subject: str
    details: str


class StageValue:
    """The base of a value that a search passes to its own stage. Other stages ignore it."""


@dataclass(frozen=True)
class Violated:
    """Some entries violate the rule with this `code`."""

    code: str
    keys: Collection[str]


@dataclass(frozen=True)
class FaultyRoutes:
    """Some routes violate the rule with this `code`. A baseline must record them, even if no finding shows them."""

    code: str
    details: Sequence[DetailedRoutes]


class AllEntries(Enum):
    """The type of `ALL_ENTRIES`."""

    ALL = "all"


Keys: TypeAlias = Collection[str] | AllEntries


@dataclass(frozen=True)
class Undecided:
    """A check of some entries did not finish. An entry keeps its first reason."""

    why: str
    keys: Keys


@dataclass(frozen=True)
class Unchecked:
    """A check does not apply to some entries. An entry keeps its first reason."""

    why: str
    keys: Keys


@dataclass(frozen=True)
class Exempted:
    """Failures exempt some routes. `counts` is like `Ledger.exempt`, and `examples` names the first routes."""

    counts: Mapping[str | None, int]
    examples: Sequence[ExemptRoute]


@dataclass(frozen=True)
class SizeLimit:
    """A number of `messages`, among them those of the entry with this `key`, must fit into a limit in bytes."""

    key: str
    most_bytes: Amount | None
    messages: int


@dataclass(frozen=True)
class EntryClients:
    """The clients that an entry names, with what the checks assume of them."""

    key: str
    clients: tuple[RequiredClient, ...]


@dataclass(frozen=True)
class SharedRoutes:
    """What the entries share with each other, and with the lists of a bridged topology."""

    #: For an entry, the further keys whose states count for it.
    parts: Mapping[str, Sequence[str]] = field(default_factory=dict)
    #: For an entry, the number of routes that replaces its own.
    routes: Mapping[str, int] = field(default_factory=dict)
    #: The entries that need no route of their own.
    heard: Set[str] = frozenset()


EntryState: TypeAlias = (
    Violated | FaultyRoutes | Undecided | Unchecked | Exempted | SizeLimit | EntryClients | SharedRoutes
)


#: Stands for the keys of all entries.
ALL_ENTRIES: Final = AllEntries.ALL
_Reasons: TypeAlias = dict[str | AllEntries, str]


class Ledger:
    """The sum of some states, by the key of each entry.

    A long search gets a ledger of its own. It looks up what is violated already, and records each new state at once.
    If a time limit stops the search, its caller still has the `states`.
    """

    def __init__(self, states: Iterable[EntryState] = ()) -> None:
        #: The codes of the rules that each entry violates.
        self.violated: dict[str, frozenset[str]] = {}
        #: The exempt routes, once for each scenario. None holds the routes that no entry requires.
        self.exempt: Counter[str | None] = Counter()
        self.exemptions: list[ExemptRoute] = []
        self._faulty_routes: list[FaultyRoutes] = []
        self._clients: dict[str, tuple[RequiredClient, ...]] = {}
        self._message_bytes: dict[str, int] = {}
        self._undecided: _Reasons = {}
        self._unchecked: _Reasons = {}
        self._shared = SharedRoutes()
        self.add(states)

    def add(self, states: Iterable[EntryState]) -> None:
        """Record some states, in their order."""
        for state in states:
            match state:
                case Violated(code, keys):
                    self.violate(code, keys)
                case FaultyRoutes():
                    self._faulty_routes.append(state)
                case Undecided(why, keys):
                    self.leave_undecided(why, keys)
                case Unchecked(why, keys):
                    self.leave_unchecked(why, keys)
                case Exempted(counts, examples):
                    self.exempt.update(counts)
                    self.name_exempt(examples)
                case SizeLimit(key, most_bytes, messages):
                    self._limit_size(key, most_bytes, messages)
                case EntryClients(key, clients):
                    self._clients[key] = clients
                case SharedRoutes():
                    self._shared = state

    def states(self) -> Iterator[EntryState]:
        """Yield what a search has recorded: the violated, undecided and unchecked entries, and the exempt routes."""
        keys_by_code: dict[str, list[str]] = defaultdict(list)
        for key, codes in self.violated.items():
            for code in codes:
                keys_by_code[code].append(key)
        for code, keys in keys_by_code.items():
            yield Violated(code, keys)
        yield from self._faulty_routes
        for scope, why in self._undecided.items():
            yield Undecided(why, scope if scope is ALL_ENTRIES else [scope])
        for scope, why in self._unchecked.items():
            yield Unchecked(why, scope if scope is ALL_ENTRIES else [scope])
        yield Exempted(self.exempt.copy(), tuple(self.exemptions))

    def routes_of(self, topic: Topic) -> int:
        """Return the number of routes that an entry requires."""
        return self._shared.routes.get(topic.name, topic.routes)

    def violate(self, code: str, keys: Iterable[str]) -> None:
        """Record that some entries violate a rule."""
        codes = frozenset([code])
        for key in keys:
            self.violated[key] = self.violated[key] | codes if key in self.violated else codes

    @property
    def has_undecided(self) -> bool:
        """Return whether a check of any entry did not finish."""
        return bool(self._undecided)

    def violates(self, key: str, code: str) -> bool:
        """Return whether an entry is known to violate a rule."""
        return code in self.violated.get(key, ())

    def is_unchecked(self, key: str) -> bool:
        """Return whether a check names an entry as one that it does not apply to."""
        return key in self._unchecked

    def name_exempt(self, routes: Iterable[ExemptRoute]) -> None:
        """Record the names of exempt routes. Read no more of them than `MAX_EXEMPTIONS` allows."""
        self.exemptions += islice(routes, MAX_EXEMPTIONS - len(self.exemptions))

    def _limit_size(self, key: str, most_bytes: Amount | None, messages: int) -> None:
        """Record the largest average size at which the messages of an entry fit into every limit so far."""
        if most_bytes and messages:
            average = int(most_bytes // messages)
            self._message_bytes[key] = min(average, self._message_bytes.get(key, average))

    def leave_undecided(self, why: str, keys: Iterable[str] | AllEntries = ALL_ENTRIES) -> None:
        """Record that a check of some entries did not finish. The first reason stays."""
        self._undecided |= _new_reasons(self._undecided, why, keys)

    def leave_unchecked(self, why: str, keys: Iterable[str] | AllEntries = ALL_ENTRIES) -> None:
        """Record that a check does not apply to some entries. The first reason stays."""
        self._unchecked |= _new_reasons(self._unchecked, why, keys)

    def records(self, loaded: LoadedTopology) -> tuple[CheckedRequirement, ...]:
        """Return a record for each entry of ``topics``, in file order."""
        topology = loaded.topology
        assert topology is not None
        undecided = self._undecided.get(ALL_ENTRIES, "")
        unchecked = _unreadable(topology) or self._unchecked.get(ALL_ENTRIES, "")
        records = []
        for topic in topology.topics:
            key, routes, forbidden = topic.name, self.routes_of(topic), topic.forbidden_routes
            keys = (key, *self._shared.parts.get(key, ()))
            vacuous = _vacuous(topic, routes + forbidden + (key in self._shared.heard))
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
                    clients=self._clients.get(key, ()),
                    stated_filter=topic.stated_filter,
                    message_bytes=self._message_bytes.get(key),
                    row=loaded.origins.row_names.get(key),
                )
            )
        return tuple(records)


def _first_reason(reasons: _Reasons, keys: Iterable[str]) -> str:
    return next((reasons[key] for key in keys if key in reasons), "")


def _new_reasons(known: _Reasons, reason: str, keys: Iterable[str] | AllEntries) -> _Reasons:
    """Give a reason to those of the `keys` that have none yet."""
    scopes: Iterable[str | AllEntries] = [ALL_ENTRIES] if keys is ALL_ENTRIES else keys
    return {scope: str(reason) for scope in scopes if scope not in known}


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
