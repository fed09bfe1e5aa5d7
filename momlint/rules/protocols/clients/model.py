"""Defines the model of the `pubsub` section: its messages, roles and properties, and its compiled states.

In a `PubsubModel`, names are consecutive integer ids. States are numbered per role, topics in order of first use, and
messages and roles in document order.

Other modules call a `PubsubModel` ``form``, and a `Compiled` one ``model``. A ``world`` is a global state, which is
the state of the broker. A *local* state is that of one client. In array shapes, G and L count them.

`parse` reads a formula about one client, such as ``lead and not received(claim)``, and `holds` evaluates it. ``not``
binds tightest, then ``and``, then ``or``. A word is a predicate, a state, ``role.state`` or a role. A name needs quotes
if it has characters other than letters, digits, ``_``, ``-`` and ``.``.

A `SearchBudget` limits the size and duration of a search. Exceeding it leaves the query undecided.

The broker does not notice a crash, so a crashed client keeps its subscriptions. A received message for which no step
applies leaves the state unchanged. With ``notify: each``, a worker is free one step after its last delivery.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final, Literal, NamedTuple, NoReturn, TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase
from momlint.findings import Place
from momlint.model.formulas.syntax import FormulaError
from momlint.model.topology.validation.nearest import did_you_mean

#: The nesting limit, far above that of any realistic formula.
MAX_DEPTH = 100
#: One token, in the group that names its kind: ``"a b"`` is `quoted`, ``lead.idle`` is a `word`, ``(`` is a `sign`, and
#: ``&`` is `other`.
_TOKEN = re.compile(
    r"""\s*(?: (?P<quoted> "[^"\n]*" | '[^'\n]*' ) | (?P<word> \w(?:[\w.-]*\w)? )
         | (?P<sign> [()] ) | (?P<other> \S ) )""",
    re.VERBOSE,
)
#: The operators of other languages, each with the word that an error suggests instead.
_FOREIGN = {
    "&": "and", "&&": "and", "|": "or", "||": "or", "!": "not", "AND": "and", "OR": "or", "NOT": "not", "TRUE": "true",
    "∧": "and", "∨": "or", "¬": "not",
}  # fmt: skip


Ints = NDArray[np.int32]
#: Marks a state in which a transition is disabled.
NONE: Final = -1

#: The maximum length of the formula text that serves as the title of an unnamed property.
_LONGEST = 60

Verb: TypeAlias = Literal["local", "subscribe", "unsubscribe", "publish", "disconnect", "connect", "on"]
#: The predicates on a client. `Atom.number` is a role for ``role``, a topic for ``subscribed`` and ``ever``, and a
#: message for ``received``, ``twice``, ``late`` and ``missed``.
Kind: TypeAlias = Literal["state", "role", "connected", "subscribed", "ever", "received", "twice", "late", "missed"]

#: step: a client takes a step of its role. crash: it goes offline unnoticed. notify: a worker delivers to all
#: recipients at once. hand: it delivers to one. idle: it finishes a message that it delivers one by one.
MoveKind: TypeAlias = Literal["step", "crash", "notify", "hand", "idle"]


#: The atom kind and argument type of each predicate that takes an argument.
CALLS: dict[str, tuple[Kind, str]] = {
    "subscribed": ("subscribed", "topic"),
    "ever_subscribed": ("ever", "topic"),
    "received": ("received", "message"),
    "twice": ("twice", "message"),
    "late": ("late", "message"),
    "missed": ("missed", "message"),
}


@dataclass(frozen=True, slots=True)
class PubsubMessage:
    """A message type. `topic` is a topic id."""

    name: str
    topic: int
    retained: bool


class ClientConstant(NamedTuple):
    """The formula ``true`` or ``false``."""

    value: bool


class Atom(NamedTuple):
    """A predicate on one client.

    For the kind ``state``, `states` holds the matching (role, state) pairs. `start` and `end` (exclusive) are offsets
    into the formula text.
    """

    kind: Kind
    number: int = 0
    states: frozenset[tuple[int, int]] = frozenset()
    start: int = 0
    end: int = 0


class Negation(NamedTuple):
    """The negation of a formula."""

    part: Formula


@dataclass(frozen=True, slots=True)
class All:
    """A conjunction of formulas. As a tuple, it would equal the disjunction of the same formulas."""

    parts: tuple[Formula, ...]


@dataclass(frozen=True, slots=True)
class Any:
    """A disjunction of formulas."""

    parts: tuple[Formula, ...]


Formula: TypeAlias = ClientConstant | Atom | Negation | All | Any


@dataclass(frozen=True, slots=True)
class RoleStep:
    """A transition of a role's state machine.

    `target` is None if the state does not change. `object` is a topic for ``subscribe`` and ``unsubscribe``, and a
    message for ``publish`` and ``on``. `place` is the source location of the step.
    """

    sources: frozenset[int]
    target: int | None
    verb: Verb
    object: int
    condition: Formula
    place: Place


@dataclass(frozen=True, slots=True)
class PubsubRole:
    """A group of clients that follow one state machine. `count` is None for any number of clients."""

    name: str
    states: tuple[str, ...]
    start: int
    count: int | None
    offline: bool
    crash: bool
    steps: tuple[RoleStep, ...]


@dataclass(frozen=True, slots=True)
class PubsubBroker:
    """The broker's delivery settings. See docs/routed/check-protocols.md.

    - `workers`: the number of messages that the broker delivers at the same time.
    - `live`: a worker reads the current subscribers, instead of a snapshot from the time of publication.
    - `each`: a worker delivers to one recipient per step, instead of all at once.
    - `abort`: a worker may give up before it has served every recipient.
    - `acknowledged`: deliveries use QoS 1, so a lost acknowledgement causes a duplicate.
    - `persistent`: sessions keep their subscriptions and queue messages while the client is offline.
    """

    workers: int = 1
    live: bool = False
    each: bool = False
    abort: bool = False
    acknowledged: bool = False
    persistent: bool = False


@dataclass(frozen=True, slots=True)
class ClientProperty:
    """A safety property: distinct clients never satisfy all formulas in `never` at once. `texts` is their source."""

    name: str
    never: tuple[Formula, ...]
    texts: tuple[str, ...]
    place: Place

    @property
    def title(self) -> str:
        """Return the property's title for messages, using its formulas if it has no name."""
        if self.name:
            return f"property `{self.name}`"
        never = ", ".join(self.texts)
        return f"property `never: {never if len(never) <= _LONGEST else never[: _LONGEST - 1] + '…'}`"


@dataclass(frozen=True, slots=True)
class PubsubModel:
    """A parsed `pubsub` section."""

    topics: tuple[str, ...]
    messages: tuple[PubsubMessage, ...]
    roles: tuple[PubsubRole, ...]
    broker: PubsubBroker
    properties: tuple[ClientProperty, ...]

    @property
    def exact(self) -> bool:
        """Return whether every role has a fixed number of clients."""
        return all(role.count is not None for role in self.roles)

    def retained_on(self, topic: int) -> list[int]:
        """Return the messages that the broker retains on a topic."""
        return [index for index, message in enumerate(self.messages) if message.retained and message.topic == topic]


class OutOfBudget(Exception):
    """The search reached a limit without a result. The message is a clause shown to the user."""


@dataclass(slots=True)
class SearchBudget:
    """The limits of a search: a number of states (or sets of states) and a `cpu_seconds` deadline."""

    most: int
    deadline: float | None = None
    seconds: float | None = None

    def check(self, used: int) -> None:
        """Raise `OutOfBudget` if a limit is exceeded."""
        if used > self.most:
            raise OutOfBudget(phrase("configuration-limit", most=self.most))
        if self.deadline is not None and cpu_seconds() > self.deadline:
            raise OutOfBudget(phrase("time-limit", seconds=self.seconds))


class ClientVocabulary(NamedTuple):
    """The names that formulas may use. `states` holds one list per role."""

    roles: Sequence[str]
    states: Sequence[Sequence[str]]
    topics: Sequence[str]
    messages: Sequence[str]


class _Token(NamedTuple):
    kind: str
    text: str
    start: int
    end: int

    def error(self, message: str) -> FormulaError:
        return FormulaError(message, self.start, self.end)


def parse(text: str, names: ClientVocabulary) -> Formula:
    """Parse a formula. Raises `FormulaError` if it is invalid."""
    return _Reader(text, names).whole()


class _Reader:
    """A recursive-descent parser with a depth limit."""

    def __init__(self, text: str, names: ClientVocabulary) -> None:
        self.text = text
        self.names = names
        self.depth = 0
        self.tokens: list[_Token] = []
        at = 0
        while (match := _TOKEN.match(text, at)) is not None:
            kind = match.lastgroup or "other"
            self.tokens.append(_Token(kind, match[kind], match.start(kind), match.end(kind)))
            at = match.end()
        end = len(text.rstrip())
        self.tokens.append(_Token("end", "", end, end + 1))
        self.at = 0

    @property
    def token(self) -> _Token:
        return self.tokens[self.at]

    def whole(self) -> Formula:
        formula = self.any()
        if self.token.kind != "end":
            self.refuse(self.token, phrase("operator-or-end"))
        return formula

    def any(self) -> Formula:
        return self.chain("or", self.all, Any)

    def all(self) -> Formula:
        return self.chain("and", self.not_, All)

    def chain(
        self, word: str, operand: Callable[[], Formula], make: Callable[[tuple[Formula, ...]], Formula]
    ) -> Formula:
        parts = [operand()]
        while self.takes(word):
            parts.append(operand())
        return parts[0] if len(parts) == 1 else make(tuple(parts))

    def not_(self) -> Formula:
        start = self.token
        if self.takes("not"):
            return Negation(self.nested(self.not_, start))
        if self.token.text == "(" and self.token.kind == "sign":
            self.at += 1
            inner = self.nested(self.any, start)
            if self.token.text != ")":
                self.refuse(self.token, "`)`")
            self.at += 1
            return inner
        return self.atom()

    def nested(self, inner: Callable[[], Formula], start: _Token) -> Formula:
        self.depth += 1
        if self.depth > MAX_DEPTH:
            raise start.error(phrase("formula-too-deep", limit=MAX_DEPTH))
        formula = inner()
        self.depth -= 1
        return formula

    def takes(self, word: str) -> bool:
        if self.token.kind == "word" and self.token.text == word:
            self.at += 1
            return True
        return False

    def atom(self) -> Formula:
        """Parse a constant, a predicate, or the name of a state or role. A quoted word is always a name.

        ``subscribed`` needs no argument if the model has only one topic.
        """
        token = self.token
        if token.kind not in ("word", "quoted") or token.text in ("and", "or"):
            self.refuse(token, phrase("a-predicate"))
        self.at += 1
        if token.kind == "word":
            if token.text in ("true", "false"):
                return ClientConstant(token.text == "true")
            is_state = any(token.text in states for states in self.names.states)
            if token.text == "connected":
                self.refuse_both(token, is_state, "")
                return Atom("connected", start=token.start, end=token.end)
            if self.token.text == "(":
                return self.call(token)
            if token.text == "subscribed" and len(self.names.topics) == 1:
                self.refuse_both(token, is_state, f"({self.names.topics[0]})")
                return Atom("subscribed", start=token.start, end=token.end)
            if token.text in CALLS and not is_state:
                return self.call(token)
        return self.name(token)

    def refuse_both(self, token: _Token, is_state: bool, argument: str) -> None:
        """Raise `FormulaError` if a word is both a predicate and a state."""
        if not is_state:
            return
        role = next(
            name for name, states in zip(self.names.roles, self.names.states, strict=True) if token.text in states
        )
        other = f", or `{token.text}{argument}`" if argument else phrase("rename-state")
        raise token.error(phrase("predicate-or-state", name=token.text, role=role, other=other))

    def call(self, word: _Token) -> Atom:
        """Parse a predicate with an argument, such as ``received(claim)``."""
        signature = CALLS.get(word.text)
        if signature is None:
            hint = did_you_mean(word.text, tuple(CALLS))
            raise word.error(phrase("unknown-predicate", name=word.text, hint=hint))
        kind, argument_type = signature
        known = self.names.topics if argument_type == "topic" else self.names.messages
        if self.token.text != "(":
            raise word.error(
                phrase("predicate-needs-argument", name=word.text, what=argument_type, example=argument_type.upper())
            )
        opening = self.token
        close = self.text.find(")", opening.end)
        if close < 0:
            raise opening.error(phrase("unclosed-formula-bracket"))
        written = self.text[opening.end : close]
        start = opening.end + len(written) - len(written.lstrip())
        argument = written.strip()
        if len(argument) > 1 and argument[0] == argument[-1] and argument[0] in "'\"":
            argument = argument[1:-1]
        if argument not in known:
            if not argument:
                raise FormulaError(
                    phrase("missing-argument", name=word.text, what=argument_type), word.start, close + 1
                )
            hint = did_you_mean(argument, known)
            raise FormulaError(
                phrase("unknown-name", what=argument_type, name=argument, hint=hint),
                start,
                start + len(written.strip()),
            )
        while self.token.start <= close and self.token.kind != "end":
            self.at += 1
        return Atom(kind, known.index(argument), start=word.start, end=close + 1)

    def name(self, token: _Token) -> Atom:
        """Resolve a state, ``role.state`` or role name."""
        name = token.text[1:-1] if token.kind == "quoted" else token.text
        states = frozenset(
            (role, state)
            for role, names in enumerate(self.names.states)
            for state, state_name in enumerate(names)
            if state_name == name
        )
        is_role = name in self.names.roles
        if states and is_role:
            raise token.error(phrase("role-or-state", name=name, role=self.names.roles[min(states)[0]]))
        if is_role:
            return Atom("role", self.names.roles.index(name), start=token.start, end=token.end)
        if not states:
            states = self.qualified(name, token)
        return Atom("state", 0, states, token.start, token.end)

    def qualified(self, name: str, token: _Token) -> frozenset[tuple[int, int]]:
        """Resolve ``role.state``. Raises `FormulaError` if it does not exist."""
        for dot in (place for place, letter in enumerate(name) if letter == "."):
            role, state = name[:dot], name[dot + 1 :]
            if role in self.names.roles:
                number = self.names.roles.index(role)
                if state in self.names.states[number]:
                    return frozenset({(number, self.names.states[number].index(state))})
                hint = did_you_mean(state, self.names.states[number])
                raise token.error(phrase("unknown-state", role=role, state=state, hint=hint))
        if name in _FOREIGN:
            raise token.error(phrase("foreign-operator", name=name, instead=_FOREIGN[name]))
        known = dict.fromkeys(state for states in self.names.states for state in states)
        words = (*known, *self.names.roles, "connected", *CALLS)
        raise token.error(phrase("unknown-formula-name", name=name, hint=did_you_mean(name, words)))

    def refuse(self, token: _Token, expected: str) -> NoReturn:
        if token.kind == "end":
            at = max(token.start - 1, 0)
            raise FormulaError(phrase("formula-ends-early", expected=expected), at, at + 1)
        end = token.end
        while token.kind == "other" and self.text[end : end + 1] == token.text:
            end += 1
        whole = self.text[token.start : end]
        if whole in _FOREIGN:
            raise FormulaError(phrase("foreign-operator", name=whole, instead=_FOREIGN[whole]), token.start, end)
        raise FormulaError(phrase("unexpected-formula-word", word=whole, expected=expected), token.start, end)


class ClientModelTooLarge(Exception):
    """The model exceeds a size limit. The message is a clause shown to the user."""


class ClientQuery(NamedTuple):
    """A query whether clients can reach forbidden states or take a given step.

    Distinct clients must satisfy the formulas in `never`. `step` is (role, step).
    """

    never: tuple[Formula, ...] = ()
    step: tuple[int, int] | None = None


class TraceMove(NamedTuple):
    """One action in a trace.

    `client` is the actor or recipient, `step` indexes its role's steps, and `worker` is the worker involved. `lost`
    means that the delivery's acknowledgement is lost.
    """

    kind: MoveKind
    client: int = -1
    step: int = -1
    worker: int = -1
    lost: bool = False


@dataclass(frozen=True, slots=True)
class ClientTransition:
    """A transition, stored as arrays that map each state to its successor, or to `NONE` if it is disabled.

    - `move`: the action, with the client unspecified.
    - `world`: int32[G], for the global state.
    - `actor`: int32[L], for the acting client. None if no client acts.
    - `others`: int32[L], for every other client. None if they are unaffected.
    """

    move: TraceMove
    world: Ints
    actor: Ints | None
    others: Ints | None


@dataclass(frozen=True, slots=True)
class Compiled:
    """The finite model for one query about clients.

    - `worlds`: the global states. State 0 is initial.
    - `states`: one representative `Local` for each local state.
    - `starts`: each role's initial local state. It may be `NONE` if the role has no clients.
    - `counts`: each role's number of clients, or None for any number.
    - `role_of`: int32[L], each local state's role. A state shared by unbounded roles has any one of them.
    - `bad`: bool[k, L], the local states that satisfy the k-th formula.
    - `messages`: for each message, the first equivalent one, which stands for it.
    """

    worlds: tuple[GlobalState, ...]
    states: tuple[Local, ...]
    starts: tuple[int, ...]
    counts: tuple[int | None, ...]
    role_of: Ints
    bad: NDArray[np.bool_]
    transitions: tuple[ClientTransition, ...]
    messages: tuple[int, ...]


class GlobalState(NamedTuple):
    """A global state: each worker's message (`NONE` if idle) and each topic's retained message."""

    workers: tuple[int, ...]
    retained: tuple[int, ...]


class Local(NamedTuple):
    """The local state of a client.

    - `subscribed`, `ever`: bit masks of the topics that it subscribes to now, and has ever subscribed to.
    - `queue`, `received`, `twice`: bit masks of the messages that wait for it, have arrived, and have arrived again.
    - `late`: a bit mask of the messages that arrived while it was not subscribed.
    - `missed`: a bit mask of the messages that were neither delivered nor queued, although it was connected and
      subscribed when they were published.
    - `taken`: whether it has taken the queried step.
    - `work`: the pending-delivery flags for each worker.
    """

    role: int
    state: int
    connected: bool
    subscribed: int = 0
    queue: int = 0
    ever: int = 0
    received: int = 0
    twice: int = 0
    late: int = 0
    missed: int = 0
    taken: bool = False
    work: tuple[int, ...] = ()


#: Maps a local state to its successor, or to None if the transition is disabled.
LocalMap = Callable[[Local], Local | None]


def holds(formula: Formula, client: Local) -> bool:
    """Return whether a client state satisfies the formula."""
    match formula:
        case ClientConstant(value):
            return value
        case Negation(part):
            return not holds(part, client)
        case All(parts):
            return all(holds(part, client) for part in parts)
        case Any(parts):
            return any(holds(part, client) for part in parts)
        case Atom(kind, index, states):
            match kind:
                case "state":
                    return (client.role, client.state) in states
                case "role":
                    return client.role == index
                case "connected":
                    return client.connected
                case _:
                    # Each other kind has a bit mask of the same name.
                    return bool(getattr(client, kind) >> index & 1)


def atoms(formula: Formula) -> Iterator[Atom]:
    """Yield the basic conditions (atoms) of a formula from left to right."""
    if isinstance(formula, Atom):
        yield formula
    elif isinstance(formula, Negation):
        yield from atoms(formula.part)
    elif isinstance(formula, All | Any):
        for part in formula.parts:
            yield from atoms(part)
