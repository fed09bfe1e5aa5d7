"""Replays a counterexample on individual clients to validate it before it is reported.

This interpreter shares no code with the searches and does not use the compiled model. Each valid move produces one
trace line. An invalid move raises `ReplayError`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import permutations

from momlint.base.errors import ReplayError
from momlint.base.phrasing import joined
from momlint.rules.protocols.clients.model import (
    All,
    Any,
    Atom,
    ClientConstant,
    Formula,
    Negation,
    PubsubModel,
    RoleStep,
    TraceMove,
)


@dataclass(slots=True)
class _Client:
    name: str
    role: int
    state: int
    connected: bool
    subscribed: set[int] = field(default_factory=set)
    queue: set[int] = field(default_factory=set)
    ever: set[int] = field(default_factory=set)
    received: set[int] = field(default_factory=set)
    twice: set[int] = field(default_factory=set)
    late: set[int] = field(default_factory=set)
    missed: set[int] = field(default_factory=set)


@dataclass(slots=True)
class _Task:
    """A message that a worker is delivering.

    `copy` holds the subscribers at publication. `awaiting` holds those that were connected then and for which the
    message is not yet delivered or queued. `done` holds the clients already served.
    """

    message: int
    copy: frozenset[int]
    awaiting: set[int]
    done: set[int] = field(default_factory=set)


class ClientReplay:
    """One execution with clients of the given roles. `taken` lists each (role, step) taken so far."""

    def __init__(self, form: PubsubModel, roles: Sequence[int]) -> None:
        self.form = form
        names = client_names(form, roles)
        self.clients = [
            _Client(name, role, form.roles[role].start, not form.roles[role].offline)
            for name, role in zip(names, roles, strict=True)
        ]
        self.workers: list[_Task | None] = [None] * form.broker.workers
        self.retained: dict[int, int] = {}
        self.taken: list[tuple[int, int]] = []

    @property
    def names(self) -> tuple[str, ...]:
        """Return the display names of the clients."""
        return tuple(client.name for client in self.clients)

    # -- queries ------------------------------------------------------------------------------------------------------

    def holds(self, formula: Formula, client: int) -> bool:
        """Return whether a client currently satisfies the formula."""
        match formula:
            case ClientConstant(value):
                return value
            case Negation(part):
                return not self.holds(part, client)
            case All(parts):
                return all(self.holds(part, client) for part in parts)
            case Any(parts):
                return any(self.holds(part, client) for part in parts)
            case Atom(kind, index, states):
                member = self.clients[client]
                match kind:
                    case "state":
                        return (member.role, member.state) in states
                    case "role":
                        return member.role == index
                    case "connected":
                        return member.connected
                    case _:
                        # Each other kind has a set of the same name.
                        return index in getattr(member, kind)

    def violates(self, never: Sequence[Formula]) -> bool:
        """Return whether distinct clients currently satisfy all the formulas."""
        fitting = [[number for number in range(len(self.clients)) if self.holds(formula, number)] for formula in never]
        if len(never) == 1:
            return bool(fitting[0])
        everybody = sorted({number for clients in fitting for number in clients})
        return any(
            all(number in clients for number, clients in zip(chosen, fitting, strict=True))
            for chosen in permutations(everybody, len(never))
        )

    # -- moves --------------------------------------------------------------------------------------------------------

    def do(self, move: TraceMove) -> str:
        """Execute a move and return its trace line. Raises `ReplayError` if the move is not enabled."""
        match move.kind:
            case "step":
                return self._step(move)
            case "crash":
                return self._crash(move.client)
            case "notify":
                return self._notify(move.worker)
            case "hand":
                return self._deliver_one(move)
            case "idle":
                return self._idle(move.worker)

    def _step(self, move: TraceMove) -> str:
        """Apply one step of a client's role, and return its trace line."""
        client = self.clients[move.client]
        steps = self.form.roles[client.role].steps
        step = steps[move.step]
        is_connection_right = client.connected == (step.verb != "connect")
        if step.verb == "on" or not is_connection_right or not self._fits(step, move.client):
            raise ReplayError(f"{client.name} cannot take step {move.step + 1} of its role")
        before = client.state
        self._go(move.client, move.step)
        change = self._state_change(client, before)
        match step.verb:
            case "subscribe":
                client.subscribed.add(step.object)
                client.ever.add(step.object)
                described = f"{client.name} subscribes to {self.form.topics[step.object]}{change}"
                retained_message = self.retained.get(step.object)
                if retained_message is None:
                    return described
                return f"{described} and at once receives the retained {self._receive(move.client, retained_message)}"
            case "unsubscribe":
                client.subscribed.discard(step.object)
                return f"{client.name} unsubscribes from {self.form.topics[step.object]}{change}"
            case "publish":
                return f"{client.name} publishes {self._publish(step.object, move.worker, change)}"
            case "disconnect":
                client.connected = False
                if not self.form.broker.persistent:
                    client.subscribed.clear()
                return f"{client.name} disconnects{change}"
            case "connect":
                client.connected = True
                queued = [message for message in range(len(self.form.messages)) if message in client.queue]
                client.queue.clear()
                described = f"{client.name} connects{change}"
                if not self.form.broker.persistent or not queued:
                    return described
                received = joined([self._receive(move.client, message) for message in queued])
                return f"{described} and receives its queued messages: {received}"
            case _:
                if change:
                    return f"{client.name} takes a local step{change}"
                return f"{client.name} stays {self._state(client)}"

    def _publish(self, message: int, worker: int, change: str) -> str:
        if self.workers[worker] is not None:
            raise ReplayError(f"worker {worker + 1} is not idle")
        kind = self.form.messages[message]
        on_list = frozenset(number for number, client in enumerate(self.clients) if kind.topic in client.subscribed)
        self.workers[worker] = _Task(message, on_list, {number for number in on_list if self.clients[number].connected})
        if kind.retained:
            self.retained[kind.topic] = message
        described = f"{kind.name}{change}; {self._worker(worker)} takes it"
        if self.form.broker.live:
            return described
        everybody = joined([self.clients[number].name for number in sorted(on_list)])
        return f"{described} for {everybody}" if on_list else f"{described}, but there are no subscribers"

    def _crash(self, number: int) -> str:
        client = self.clients[number]
        if not client.connected or not self.form.roles[client.role].crash:
            raise ReplayError(f"{client.name} cannot go offline")
        client.connected = False
        return f"{client.name} goes offline, and the broker does not notice"

    def _task(self, worker: int) -> _Task:
        task = self.workers[worker]
        if task is None:
            raise ReplayError(f"worker {worker + 1} holds no message")
        return task

    def _targets(self, task: _Task) -> list[int]:
        topic = self.form.messages[task.message].topic
        return [
            number
            for number, client in enumerate(self.clients)
            if number not in task.done
            and (topic in client.subscribed if self.form.broker.live else number in task.copy)
        ]

    def _notify(self, worker: int) -> str:
        """Deliver a worker's message to all recipients in one step, free the worker, and return the trace line.

        A persistent broker queues the message for an offline client. Any other broker drops it.
        """
        task = self._task(worker)
        if self.form.broker.each:
            raise ReplayError("the broker delivers to one recipient per step")
        described, queued, lost = [], [], []
        for number in self._targets(task):
            client = self.clients[number]
            if client.connected:
                text = self._receive(number, task.message).removeprefix(self.form.messages[task.message].name)
                described.append(f"{client.name}{text}")
                task.awaiting.discard(number)
            elif self.form.broker.persistent:
                client.queue.add(task.message)
                queued.append(client.name)
                task.awaiting.discard(number)
            else:
                lost.append(client.name)
        self._free(worker, task)
        name = self.form.messages[task.message].name
        parts = []
        if described:
            parts.append(f"delivers {name} to {joined(described)}")
        if queued:
            parts.append(f"queues {name} for {joined(queued)}")
        if lost:
            verb = "is" if len(lost) == 1 else "are"
            parts.append(f"drops it for {joined(lost)}, who {verb} offline")
        if not parts:
            return f"{self._worker(worker)} has no recipient for {name}"
        return f"{self._worker(worker)} {joined(parts)}"

    def _deliver_one(self, move: TraceMove) -> str:
        """Deliver a worker's message to one recipient, and return the trace line.

        If the acknowledgement is lost, the client stays a recipient and may get the message again.
        """
        task = self._task(move.worker)
        if not self.form.broker.each or move.client not in self._targets(task):
            raise ReplayError(f"{self.clients[move.client].name} is not a recipient of worker {move.worker + 1}")
        client = self.clients[move.client]
        name = self.form.messages[task.message].name
        if move.lost and not (self.form.broker.acknowledged and client.connected):
            raise ReplayError("this delivery has no acknowledgement to lose")
        if not move.lost:
            task.done.add(move.client)
        if client.connected:
            task.awaiting.discard(move.client)
            text = self._receive(move.client, task.message).removeprefix(name)
            end = "; the acknowledgement gets lost" if move.lost else ""
            return f"{self._worker(move.worker)} delivers {name} to {client.name}{text}{end}"
        if self.form.broker.persistent:
            client.queue.add(task.message)
            task.awaiting.discard(move.client)
            return f"{self._worker(move.worker)} queues {name} for {client.name}"
        return f"{self._worker(move.worker)} skips {client.name}, who is offline"

    def _idle(self, worker: int) -> str:
        task = self._task(worker)
        unserved = self._targets(task)
        if not self.form.broker.each or (unserved and not self.form.broker.abort):
            raise ReplayError(f"worker {worker + 1} is not done")
        self._free(worker, task)
        if unserved:
            without = joined([self.clients[number].name for number in unserved])
            return f"{self._worker(worker)} gives up on {self.form.messages[task.message].name} and skips {without}"
        return f"{self._worker(worker)} is done with {self.form.messages[task.message].name}"

    def _free(self, worker: int, task: _Task) -> None:
        for number in task.awaiting:
            self.clients[number].missed.add(task.message)
        self.workers[worker] = None

    # -- one client ---------------------------------------------------------------------------------------------------

    def _fits(self, step: RoleStep, number: int) -> bool:
        return self.clients[number].state in step.sources and self.holds(step.condition, number)

    def _go(self, number: int, index: int) -> None:
        client = self.clients[number]
        target = self.form.roles[client.role].steps[index].target
        self.taken.append((client.role, index))
        if target is not None:
            client.state = target

    def _receive(self, number: int, message: int) -> str:
        """Deliver a message to a client. Return its name with notes on any state change, duplicate or late delivery."""
        client = self.clients[number]
        before = client.state
        steps = self.form.roles[client.role].steps
        for index, step in enumerate(steps):
            if step.verb == "on" and step.object == message and self._fits(step, number):
                self._go(number, index)
                break
        remarks = []
        if message in client.received:
            client.twice.add(message)
            remarks.append("as a duplicate")
        client.received.add(message)
        topic = self.form.messages[message].topic
        if topic not in client.subscribed:
            client.late.add(message)
            remarks.append(f"though it is not subscribed to {self.form.topics[topic]}")
        wording = "".join(f", {remark}," for remark in remarks).removesuffix(",").replace(",,", ",")
        return f"{self.form.messages[message].name}{self._state_change(client, before)}{wording}"

    def _state(self, client: _Client) -> str:
        return self.form.roles[client.role].states[client.state]

    def _state_change(self, client: _Client, before: int) -> str:
        """Format a state change, such as `` (init → ready)``. Return an empty string if there is none."""
        if client.state == before:
            return ""
        return f" ({self.form.roles[client.role].states[before]} → {self._state(client)})"

    def _worker(self, worker: int) -> str:
        return "the worker" if len(self.workers) == 1 else f"worker {worker + 1}"


def client_names(form: PubsubModel, roles: Sequence[int]) -> list[str]:
    """Name each client by its role and a letter, such as ``candidate A``."""
    counts: dict[int, int] = {}
    names = []
    for role in roles:
        number = counts[role] = counts.get(role, 0) + 1
        names.append(f"{form.roles[role].name} {_letters(number)}")
    return names


def _letters(number: int) -> str:
    """Convert 1, 2, … to A, B, … Z, AA, AB, …"""
    letters = ""
    while number:
        number, digit = divmod(number - 1, 26)
        letters = chr(ord("A") + digit) + letters
    return letters
