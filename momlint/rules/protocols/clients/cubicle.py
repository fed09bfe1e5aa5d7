"""Exports the clients to Cubicle, an SMT-based model checker for array systems.

Client actions are executed symbolically. Reading an unknown value forks one path per possible value. A path consists of
a condition and the resulting updates. A client's step becomes one transition per path. An effect on all clients becomes
one `case` per path.

For example, an action may read ``Connected``, and stop unless it is true. `CubicleModel.paths` runs it once with each
value, and keeps the path that requires ``Connected[x] = True``.

Each variable of a client is an *array*, indexed by client. In the output, ``x`` is the acting client, ``j`` is any
client in an update, and ``z`` is any client in a guard. ``z1``, ``z2`` and so on are the clients of a property. The
arrays correspond to the fields of `Local`: ``On0`` is the subscription to topic 0, and ``Listed0``, ``Done0`` and
``Awaiting0`` are the flags of worker 0 (see `compiled`).
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from momlint.base.rendering import template
from momlint.findings.masking import mask
from momlint.rules.protocols.clients.model import (
    All,
    Any,
    Atom,
    ClientConstant,
    Formula,
    Negation,
    PubsubModel,
    RoleStep,
    atoms,
)
from momlint.solvers.smv_formulas import comment

#: A value of an array: a constructor of its type.
Value: TypeAlias = str
TRUE, FALSE = "True", "False"


class ActionBranch(NamedTuple):
    """One branch through a client action, with the values that it requires (`asked`) and writes (`changed`)."""

    asked: dict[str, Value]
    changed: dict[str, Value]


class ArrayUpdate(NamedTuple):
    """An update of a client variable in a Cubicle model.

    The first matching entry of `cases` applies. Without a match, the value is unchanged.
    """

    array: str
    cases: tuple[tuple[str, Value], ...]


@dataclass(slots=True)
class CubicleTransition:
    """A Cubicle transition.

    `client` is true if a client acts. `requires` holds the guard's literals. Every client must satisfy one of the
    alternatives in `everybody`.
    """

    name: str
    what: str
    client: bool
    requires: list[str]
    everybody: list[str] = field(default_factory=list)
    assigns: list[tuple[str, Value]] = field(default_factory=list)
    changes: list[ArrayUpdate] = field(default_factory=list)


class Unsafe(NamedTuple):
    """A Cubicle `unsafe` declaration: the property's title, the client variables and the literals."""

    what: str
    clients: str
    literals: tuple[str, ...]


def render(form: PubsubModel, name: str) -> str:
    """Render the clients and all their properties as one Cubicle file."""
    return template("smt/clients.cub.j2").render(m=CubicleModel(form), name=_comment(name))


class _Infeasible(Exception):
    """The conditions on the current branch of a client action contradict each other."""


class _Client:
    """A stand-in client that records which variables one branch of an action reads and writes.

    `answers` gives the position of the value to choose at each fork. Further forks choose the first value.
    """

    def __init__(self, domains: dict[str, tuple[Value, ...]], answers: Sequence[int]) -> None:
        self._domains = domains
        self._answers = list(answers)
        self.open: list[int] = []  # the value chosen at each fork
        self.path = ActionBranch({}, {})

    def get(self, array: str) -> Value:
        """Return the value of a client variable. If it is unknown, explore each possible value."""
        if array in self.path.changed:
            return self.path.changed[array]
        if array not in self.path.asked:
            number = self._answers[len(self.open)] if len(self.open) < len(self._answers) else 0
            self.open.append(number)
            self.path.asked[array] = self._domains[array][number]
        return self.path.asked[array]

    def set(self, array: str, value: Value) -> None:
        """Set the client's value in an array."""
        self.path.changed[array] = value


class CubicleModel:
    """The template data for a Cubicle file."""

    def __init__(self, form: PubsubModel) -> None:
        self.form = form
        self.states = {
            (number, state): f"{_upper(role.name)}_{_word(name)}_{number}_{state}"
            for number, role in enumerate(form.roles)
            for state, name in enumerate(role.states)
        }
        #: The constructor of each message.
        self.kinds = [f"M{number}_{_word(message.name)}" for number, message in enumerate(form.messages)]
        self.workers = [f"Worker{number}" for number in range(form.broker.workers)]
        self.retained = {topic: f"Retained{topic}" for topic in range(len(form.topics)) if form.retained_on(topic)}
        used = {
            (atom.kind, atom.number)
            for formula in self.formulas()
            for atom in atoms(formula)
            if atom.kind in ("ever", "received", "twice", "late", "missed")
        }
        used |= {("received", number) for kind, number in used if kind == "twice"}
        #: The array of each history predicate that a formula uses, by (kind, topic or message).
        self.remembered = {key: f"{_upper(key[0])}{key[1]}" for key in sorted(used)}
        #: The possible values of each array.
        self.domains: dict[str, tuple[Value, ...]] = {
            "State": tuple(self.states.values()),
            "Connected": (TRUE, FALSE),
        }
        booleans = [f"On{topic}" for topic in range(len(form.topics))]
        booleans += [f"Queued{number}" for number in range(len(form.messages)) if form.broker.persistent]
        booleans += self.remembered.values()
        for number in range(form.broker.workers):
            if not form.broker.live:
                booleans.append(f"Listed{number}")
            elif form.broker.each:
                booleans.append(f"Done{number}")
            if any(kind == "missed" for kind, _ in self.remembered):
                booleans.append(f"Awaiting{number}")
        self.domains |= dict.fromkeys(booleans, (FALSE, TRUE))

    def formulas(self) -> Iterator[Formula]:
        """Yield all guards and property formulas."""
        for role in self.form.roles:
            yield from (step.condition for step in role.steps)
        for client_property in self.form.properties:
            yield from client_property.never

    @property
    def booleans(self) -> list[str]:
        """Return the names of the Boolean arrays."""
        return [name for name in self.domains if name != "State"]

    @property
    def starts(self) -> list[tuple[str, str]]:
        """Return each role's initial (state, connected) values."""
        return [
            (self.states[number, role.start], FALSE if role.offline else TRUE)
            for number, role in enumerate(self.form.roles)
            if role.count != 0
        ]

    @property
    def initially_false(self) -> list[str]:
        """Return the arrays that are initially false for every client."""
        return [name for name in self.booleans if name != "Connected"]

    @property
    def counts(self) -> list[str]:
        """Return a comment for each fixed client count, which Cubicle cannot express."""
        return [
            f"exactly {role.count} of role {_comment(role.name)}: Cubicle takes any number"
            for role in self.form.roles
            if role.count is not None
        ]

    # -- properties

    def unsafe(self) -> Iterator[Unsafe]:
        """Yield an `unsafe` declaration for each way to violate a property."""
        for client_property in self.form.properties:
            names = [f"z{number + 1}" for number in range(len(client_property.never))]
            conjunctions: list[tuple[str, ...]] = [()]
            for name, formula in zip(names, client_property.never, strict=True):

                def ask(client: _Client, formula: Formula = formula) -> None:
                    if not self.holds(formula, client):
                        raise _Infeasible

                branches = [_literals(path.asked, name) for path in self.paths(ask)]
                # A branch without a condition gets a literal that always holds.
                conjunctions = [
                    (*before, *(after or (f"State[{name}] = State[{name}]",)))
                    for before in conjunctions
                    for after in branches
                ]
            for conjunction in conjunctions:
                yield Unsafe(_comment(client_property.title), " ".join(names), conjunction)

    # -- transitions

    def transitions(self) -> Iterator[CubicleTransition]:
        """Yield all transitions with unique names."""
        for number, transition in enumerate(self._transitions(), 1):
            transition.name = f"t{number}_{transition.name}"
            yield transition

    def _transitions(self) -> Iterator[CubicleTransition]:
        """Yield the transitions for the clients' own steps, for crashes, and for each worker with each message."""
        form = self.form
        for number, role in enumerate(form.roles):
            for index, step in enumerate(role.steps):
                if step.verb != "on":
                    yield from self.step(number, index, step)
        crashing = {number for number, role in enumerate(form.roles) if role.crash}

        def crash(client: _Client) -> None:
            if client.get("Connected") != TRUE or self.role_of(client) not in crashing:
                raise _Infeasible
            client.set("Connected", FALSE)

        if crashing:
            yield from self.acting("crash", "goes offline, unnoticed", crash)
        for worker in range(form.broker.workers):
            for message in range(len(form.messages)):
                yield from self.working(worker, message)

    def acting(
        self,
        name: str,
        what: str,
        do: Callable[[_Client], None],
        requires: Sequence[str] = (),
        assigns: Sequence[tuple[str, Value]] = (),
        everybody: Callable[[_Client], None] | None = None,
    ) -> Iterator[CubicleTransition]:
        """Yield a Cubicle transition for each branch of a client action.

        `everybody` updates all clients, including the one that acts.
        """
        for path in self.paths(do):
            # The action and the update of all clients write to different arrays.
            changes = [ArrayUpdate(array, (("j = x", value),)) for array, value in path.changed.items()]
            if everybody is not None:
                changes += self.changes(everybody)
            yield CubicleTransition(
                name,
                what,
                client=True,
                requires=[*requires, *_literals(path.asked, "x")],
                assigns=list(assigns),
                changes=changes,
            )

    def step(self, number: int, index: int, step: RoleStep) -> Iterator[CubicleTransition]:
        """Yield the transitions of step `index` of role `number`."""
        role = self.form.roles[number]
        name = f"{_word(role.name).lower()}_{index + 1}"
        noun: tuple[str, ...] = ()
        if step.verb in ("subscribe", "unsubscribe"):
            noun = self.form.topics
        elif step.verb == "publish":
            noun = tuple(message.name for message in self.form.messages)
        what = _comment(f"{role.name}: {step.verb} {noun[step.object]}" if noun else f"{role.name}: {step.verb}")

        def go(client: _Client) -> None:
            current = [
                state
                for (role_number, state), value in self.states.items()
                if role_number == number and value == client.get("State")
            ]
            if not current or current[0] not in step.sources:
                raise _Infeasible
            if (client.get("Connected") == TRUE) == (step.verb == "connect") or not self.holds(step.condition, client):
                raise _Infeasible
            if step.target is not None:
                client.set("State", self.states[number, step.target])

        if step.verb == "publish":
            yield from self.publishing(name, what, go, step.object)
            return
        if step.verb == "subscribe" and step.object in self.retained:
            variable = self.retained[step.object]
            for kept in (None, *self.form.retained_on(step.object)):

                def subscribe(client: _Client, kept: int | None = kept) -> None:
                    go(client)
                    self.subscribed(client, step.object)
                    if kept is not None:
                        self.receive(client, kept)

                value = "Idle" if kept is None else self.kinds[kept]
                yield from self.acting(name, what, subscribe, [f"{variable} = {value}"])
            return

        def do(client: _Client) -> None:
            go(client)
            self.apply_plain_step(client, step)

        yield from self.acting(name, what, do)

    def apply_plain_step(self, client: _Client, step: RoleStep) -> None:
        """Apply a step that neither publishes nor receives a retained message."""
        match step.verb:
            case "subscribe":
                self.subscribed(client, step.object)
            case "unsubscribe":
                client.set(f"On{step.object}", FALSE)
            case "disconnect":
                client.set("Connected", FALSE)
                if not self.form.broker.persistent:
                    for topic in range(len(self.form.topics)):
                        client.set(f"On{topic}", FALSE)
            case "connect":
                client.set("Connected", TRUE)
                if self.form.broker.persistent:
                    for message in range(len(self.form.messages)):
                        if client.get(f"Queued{message}") == TRUE:
                            client.set(f"Queued{message}", FALSE)
                            self.receive(client, message)

    def publishing(
        self, name: str, what: str, go: Callable[[_Client], None], message: int
    ) -> Iterator[CubicleTransition]:
        """Yield the transitions in which the first idle worker takes a published message. `go` moves the publisher."""
        kind = self.form.messages[message]
        for worker, variable in enumerate(self.workers):

            def copy(client: _Client, worker: int = worker) -> None:
                on_list = client.get(f"On{kind.topic}")
                if not self.form.broker.live:
                    client.set(f"Listed{worker}", on_list)
                if ("missed", message) in self.remembered and on_list == TRUE:
                    client.set(f"Awaiting{worker}", client.get("Connected"))

            busy = [f"{other} <> Idle" for other in self.workers[:worker]]
            assigns = [(variable, self.kinds[message])]
            if kind.retained:
                assigns.append((self.retained[kind.topic], self.kinds[message]))
            yield from self.acting(
                name, what, do=go, requires=[*busy, f"{variable} = Idle"], assigns=assigns, everybody=copy
            )

    def working(self, worker: int, message: int) -> Iterator[CubicleTransition]:
        """Yield the transitions in which a worker delivers a message."""
        broker = self.form.broker
        variable, kind = self.workers[worker], self.kinds[message]
        name = f"worker_{worker + 1}_{_word(self.form.messages[message].name).lower()}"
        what = _comment(f"worker {worker + 1}: {self.form.messages[message].name}")
        holding = [f"{variable} = {kind}"]

        def notified(client: _Client) -> None:
            if self.is_target(client, worker, message):
                self.served(client, worker, message)
            self.forget(client, worker, message)

        if not broker.each:
            yield CubicleTransition(
                name,
                what,
                client=False,
                requires=holding,
                everybody=[],
                assigns=[(variable, "Idle")],
                changes=self.changes(notified),
            )
            return

        def deliver(client: _Client) -> None:
            if not self.is_target(client, worker, message):
                raise _Infeasible
            self.served(client, worker, message)
            if broker.live:
                client.set(f"Done{worker}", TRUE)
            else:
                client.set(f"Listed{worker}", FALSE)

        def lose(client: _Client) -> None:
            if not self.is_target(client, worker, message) or client.get("Connected") != TRUE:
                raise _Infeasible
            self.served(client, worker, message)

        yield from self.acting(name, f"{what}, delivered to one client", deliver, holding)
        if broker.acknowledged:
            yield from self.acting(
                name, f"{what}, delivered to one client; the acknowledgement gets lost", lose, holding
            )

        def idle(client: _Client) -> None:
            self.forget(client, worker, message)

        def no_target(client: _Client) -> None:
            if self.is_target(client, worker, message):
                raise _Infeasible

        everybody = [] if broker.abort else [" && ".join(_literals(path.asked, "z")) for path in self.paths(no_target)]
        yield CubicleTransition(
            name,
            what=f"{what}, done",
            client=False,
            requires=holding,
            everybody=everybody,
            assigns=[(variable, "Idle")],
            changes=self.changes(idle),
        )

    # -- one client

    def is_target(self, client: _Client, worker: int, message: int) -> bool:
        """Return whether a worker still has to deliver its message to a client."""
        if not self.form.broker.live:
            return client.get(f"Listed{worker}") == TRUE
        if client.get(f"On{self.form.messages[message].topic}") != TRUE:
            return False
        return not self.form.broker.each or client.get(f"Done{worker}") == FALSE

    def served(self, client: _Client, worker: int, message: int) -> None:
        """Deliver a message to one recipient. If the recipient is offline, queue or drop the message."""
        connected = client.get("Connected") == TRUE
        if (connected or self.form.broker.persistent) and ("missed", message) in self.remembered:
            client.set(f"Awaiting{worker}", FALSE)
        if connected:
            self.receive(client, message)
        elif self.form.broker.persistent:
            client.set(f"Queued{message}", TRUE)

    def forget(self, client: _Client, worker: int, message: int) -> None:
        """Clear a worker's flags for a client, and record an undelivered message as missed."""
        missed = self.remembered.get(("missed", message))
        if missed is not None and client.get(f"Awaiting{worker}") == TRUE:
            client.set(missed, TRUE)
        for array in (f"Listed{worker}", f"Done{worker}", f"Awaiting{worker}"):
            if array in self.domains:
                client.set(array, FALSE)

    def subscribed(self, client: _Client, topic: int) -> None:
        client.set(f"On{topic}", TRUE)
        ever = self.remembered.get(("ever", topic))
        if ever is not None:
            client.set(ever, TRUE)

    def receive(self, client: _Client, message: int) -> None:
        """Apply the client's first matching `on` step, and update its history flags."""
        role = self.role_of(client)
        state = client.get("State")
        for step in self.form.roles[role].steps:
            if (
                step.verb != "on"
                or step.object != message
                or state not in {self.states[role, source] for source in step.sources}
            ):
                continue
            if self.holds(step.condition, client):
                target = state if step.target is None else self.states[role, step.target]
                break
        else:
            target = state
        received, twice, late = (self.remembered.get((kind, message)) for kind in ("received", "twice", "late"))
        if twice is not None and received is not None and client.get(received) == TRUE:
            client.set(twice, TRUE)
        if received is not None:
            client.set(received, TRUE)
        if late is not None and client.get(f"On{self.form.messages[message].topic}") == FALSE:
            client.set(late, TRUE)
        client.set("State", target)

    def role_of(self, client: _Client) -> int:
        value = client.get("State")
        return next(role for (role, _), other in self.states.items() if other == value)

    def holds(self, formula: Formula, client: _Client) -> bool:
        match formula:
            case ClientConstant(value):
                return value
            case Negation(part):
                return not self.holds(part, client)
            case All(parts):
                return all(self.holds(part, client) for part in parts)
            case Any(parts):
                return any(self.holds(part, client) for part in parts)
            case Atom(kind, number, states):
                if kind == "state":
                    return client.get("State") in {self.states[pair] for pair in states}
                if kind == "role":
                    return self.role_of(client) == number
                if kind == "connected":
                    return client.get("Connected") == TRUE
                if kind == "subscribed":
                    return client.get(f"On{number}") == TRUE
                return client.get(self.remembered[kind, number]) == TRUE

    # -- paths

    def paths(self, do: Callable[[_Client], None]) -> list[ActionBranch]:
        """Return every possible branch through a client action, omitting writes that change nothing."""
        paths = []
        answers: list[int] = []
        while True:
            client = _Client(self.domains, answers)
            try:
                do(client)
            except _Infeasible:
                pass
            else:
                asked, changed = client.path
                paths.append(
                    ActionBranch(asked, {name: value for name, value in changed.items() if asked.get(name) != value})
                )
            # Backtrack to the last fork that has an untried value.
            answers = client.open
            order = [len(self.domains[name]) for name in client.path.asked]
            while answers and answers[-1] + 1 == order[len(answers) - 1]:
                answers.pop()
            if not answers:
                return paths
            answers[-1] += 1

    def changes(self, do: Callable[[_Client], None]) -> list[ArrayUpdate]:
        """Return the Cubicle array updates that apply an action to every client."""
        cases: dict[str, list[tuple[str, Value]]] = {}
        for path in self.paths(do):
            condition = " && ".join(_literals(path.asked, "j")) or "j = j"
            for array, value in path.changed.items():
                cases.setdefault(array, []).append((condition, value))
        return [ArrayUpdate(array, tuple(array_cases)) for array, array_cases in cases.items()]


def _literals(asked: dict[str, Value], client: str) -> tuple[str, ...]:
    return tuple(f"{array}[{client}] = {value}" for array, value in asked.items())


def _word(name: str) -> str:
    """Replace characters other than letters, digits and underscores with underscores."""
    return re.sub(r"[^A-Za-z0-9_]", "_", mask(name))


def _upper(name: str) -> str:
    """Convert a name to a Cubicle constructor, which starts with a capital letter."""
    word = _word(name)
    return word[:1].upper() + word[1:] if word[:1].isalpha() else f"N{word}"


def _comment(text: str) -> str:
    """Make text safe for a comment by removing line breaks and comment delimiters."""
    return re.sub(r"\(\*|\*\)", "( *", comment(mask(text)))
