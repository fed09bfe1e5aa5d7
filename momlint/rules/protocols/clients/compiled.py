"""Compiles a client model and one query into numbered broker states, client states and transitions.

A configuration is a global state plus a local state per client. The global state holds each worker's message and each
topic's retained message. A local state holds the client's role, state, connection, subscriptions, queue, history flags
and pending deliveries.

A *transition* maps the global state, the acting client's state and the other clients' states independently. Each case
of a step is therefore a separate transition, and the preimage of a product of sets is again a product. Each map is an
array from a state's number to its successor, or to `NONE` if the transition is disabled. In array shapes, L is the
number of client states.

Three reductions shrink the model without changing the length of any trace:

* history is tracked only if the query or a guard uses it;
* equivalent messages are merged (`merge_messages`);
* indistinguishable local states are merged (`merge_states`, the coarsest congruence).

Idle workers are interchangeable, so the first idle worker takes each published message.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Sequence
from itertools import islice
from typing import NamedTuple, TypeVar

import numpy as np
from numpy.typing import NDArray

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.rules.protocols.clients.model import (
    NONE,
    ClientModelTooLarge,
    ClientQuery,
    ClientTransition,
    Compiled,
    GlobalState,
    Ints,
    Kind,
    Local,
    LocalMap,
    PubsubModel,
    RoleStep,
    TraceMove,
    atoms,
    holds,
)

#: The size limits of a compiled model.
MAX_LOCAL = 40_000
MAX_GLOBAL = 4_000
MAX_WORKERS = 64

# Flags for the delivery that one worker has pending for a client.
_LISTED = 1  # snapshot: the client is in the snapshot and, with `each`, not yet served
_DONE = 2  # live, with `each`: the client has been served
_AWAITING = 4  # the client was connected and subscribed at publication; the message is not yet delivered or queued

T = TypeVar("T", bound=Hashable)


class _Rule(NamedTuple):
    """A transition expressed as functions, before the states are numbered."""

    move: TraceMove
    world: Callable[[GlobalState], GlobalState | None]
    actor: LocalMap | None
    others: LocalMap | None


def compile_question(form: PubsubModel, question: ClientQuery) -> Compiled:
    """Compile the clients for one query. Raises `ClientModelTooLarge` if the model exceeds a size limit."""
    return _Compiler(form, question).run()


class _Compiler:
    """Compiles one query. `run` is the entry point.

    `rules` states each transition as functions on states. `run` applies them to find and number the states, and
    `reduced` merges the equivalent ones. `same` maps each message to the one that stands for it.
    """

    def __init__(self, form: PubsubModel, question: ClientQuery) -> None:
        self.form = form
        self.question = question
        used: dict[Kind, int] = {}
        guards = [step.condition for role in form.roles for step in role.steps]
        for formula in (*question.never, *guards):
            for atom in atoms(formula):
                used[atom.kind] = used.get(atom.kind, 0) | 1 << atom.number
        # The topics or messages whose history a formula uses, as bit masks.
        self.ever = used.get("ever", 0)
        self.twice = used.get("twice", 0)
        # A duplicate shows only if the first delivery is remembered.
        self.received = used.get("received", 0) | self.twice
        self.late = used.get("late", 0)
        self.missed = used.get("missed", 0)
        self.same = self.merge_messages()

    def merge_messages(self) -> tuple[int, ...]:
        """Map each message to the first equivalent message.

        Equivalent messages have the same topic and retain flag, have no tracked history, and trigger the same steps in
        every role. With persistent sessions they must trigger no steps, because a queue delivers both messages.
        """
        form = self.form
        remembered = self.received | self.twice | self.late | self.missed
        first: dict[object, int] = {}
        representatives = []
        for index, message in enumerate(form.messages):
            # A message whose key stays its own index is merged with no other.
            key: object = index
            if not remembered >> index & 1:
                reactions = tuple(
                    tuple(
                        (step.sources, step.target, step.condition, self.question.step == (number, position))
                        for position, step in enumerate(role.steps)
                        if step.verb == "on" and step.object == index
                    )
                    for number, role in enumerate(form.roles)
                )
                if not any(reactions) or not form.broker.persistent:
                    key = message.topic, message.retained, reactions
            representatives.append(first.setdefault(key, index))
        return tuple(representatives)

    # -- rules --------------------------------------------------------------------------------------------------------

    def rules(self) -> list[_Rule]:
        """Return all transitions, in order of preference for traces."""
        form = self.form
        rules: list[_Rule] = []
        for number, role in enumerate(form.roles):
            for index, step in enumerate(role.steps):
                if step.verb != "on":
                    rules += self.step_rules(number, index, step)
        crashing = {number for number, role in enumerate(form.roles) if role.crash}
        if crashing:
            rules.append(_Rule(TraceMove("crash"), lambda world: world, self.crash(crashing), None))
        published = dict.fromkeys(
            self.same[step.object] for role in form.roles for step in role.steps if step.verb == "publish"
        )
        for worker in range(form.broker.workers):
            for message in published:
                rules += self.worker_rules(worker, message)
        return rules

    def step_rules(self, number: int, index: int, step: RoleStep) -> list[_Rule]:
        """Return the transitions of step `index` of role `number`, one for each retained message or worker."""
        move = TraceMove("step", step=index)
        go = self.go(number, index, step)
        topic = step.object
        match step.verb:
            case "subscribe":
                retained_messages: list[int] = list(
                    dict.fromkeys(self.same[client] for client in self.form.retained_on(topic))
                )
                return [
                    _Rule(
                        move,
                        _where_retained(topic, value) if retained_messages else _anywhere,
                        self.subscribe(go, topic, value),
                        None,
                    )
                    for value in (NONE, *retained_messages)
                ]
            case "unsubscribe":
                go = _then(go, lambda client: client._replace(subscribed=client.subscribed & ~(1 << topic)))
            case "disconnect":
                go = _then(go, self.disconnect)
            case "connect":
                go = _then(go, self.connect)
            case "publish":
                message = self.same[step.object]
                return [
                    _Rule(
                        move._replace(worker=worker),
                        self.taken_by(worker, message),
                        _then(go, self.copied(worker, message)),
                        self.copied(worker, message),
                    )
                    for worker in range(self.form.broker.workers)
                ]
        return [_Rule(move, _anywhere, go, None)]

    def go(self, number: int, index: int, step: RoleStep) -> LocalMap:
        """Return a function that moves a client to the step's target state if the step is enabled."""
        online = step.verb != "connect"
        is_queried = self.question.step == (number, index)

        def moved(client: Local) -> Local | None:
            if client.role != number or client.connected != online or client.state not in step.sources:
                return None
            if not holds(step.condition, client):
                return None
            return self.moved(client, step, is_queried)

        return moved

    @staticmethod
    def moved(client: Local, step: RoleStep, mine: bool) -> Local:
        """Return the client in the target state of a step. `mine` says that it is the queried step."""
        state = client.state if step.target is None else step.target
        return client._replace(state=state, taken=client.taken or mine)

    def subscribe(self, go: LocalMap, topic: int, retained: int) -> LocalMap:
        """Return the change to a client that subscribes. It at once receives `retained`, unless that is `NONE`."""

        def subscribed(client: Local) -> Local | None:
            after = go(client)
            if after is None:
                return None
            bit = 1 << topic
            after = after._replace(subscribed=after.subscribed | bit, ever=after.ever | (bit & self.ever))
            return after if retained == NONE else self.receive(after, retained)

        return subscribed

    def connect(self, client: Local) -> Local:
        """Connect the client and deliver its queued messages."""
        queue = client.queue
        client = client._replace(connected=True, queue=0)
        for message in range(queue.bit_length()):
            if queue >> message & 1:
                client = self.receive(client, message)
        return client

    def disconnect(self, client: Local) -> Local:
        return client._replace(connected=False, subscribed=client.subscribed if self.form.broker.persistent else 0)

    def crash(self, crashing: set[int]) -> LocalMap:
        return lambda client: client._replace(connected=False) if client.connected and client.role in crashing else None

    def taken_by(self, worker: int, message: int) -> Callable[[GlobalState], GlobalState | None]:
        """Return a function that assigns a message to `worker` if it is the first idle worker."""
        kind = self.form.messages[message]

        def taken(world: GlobalState) -> GlobalState | None:
            if world.workers[worker] != NONE or NONE in world.workers[:worker]:
                return None
            retained = world.retained
            if kind.retained:
                retained = (*retained[: kind.topic], message, *retained[kind.topic + 1 :])
            return GlobalState((*world.workers[:worker], message, *world.workers[worker + 1 :]), retained)

        return taken

    def copied(self, worker: int, message: int) -> Callable[[Local], Local]:
        """Return a function that sets a client's pending-delivery flags when a worker takes a message."""
        topic = self.form.messages[message].topic
        listed = 0 if self.form.broker.live else _LISTED
        awaiting = _AWAITING if self.missed >> message & 1 else 0

        def copied(client: Local) -> Local:
            if not client.subscribed >> topic & 1:
                return client
            return self.with_work(client, worker, listed | (awaiting if client.connected else 0))

        return copied

    @staticmethod
    def with_work(client: Local, worker: int, work: int) -> Local:
        if client.work[worker] == work:
            return client
        return client._replace(work=(*client.work[:worker], work, *client.work[worker + 1 :]))

    def worker_rules(self, worker: int, message: int) -> list[_Rule]:
        """Return the transitions in which a worker delivers a message, to all recipients at once or one by one."""
        broker = self.form.broker
        free, holding = _freed(worker, message), _holding(worker, message)
        if not broker.each:
            return [_Rule(TraceMove("notify", worker=worker), free, None, self.notified(worker, message))]
        rules = [_Rule(TraceMove("hand", worker=worker), holding, self.deliver_one(worker, message, lost=False), None)]
        if broker.acknowledged:
            lost = self.deliver_one(worker, message, lost=True)
            rules.append(_Rule(TraceMove("hand", worker=worker, lost=True), holding, lost, None))
        rules.append(_Rule(TraceMove("idle", worker=worker), free, None, self.idle(worker, message)))
        return rules

    def is_target(self, client: Local, worker: int, message: int) -> bool:
        """Return whether a worker still has to deliver its message to a client."""
        work = client.work[worker]
        if not self.form.broker.live:
            return bool(work & _LISTED)
        return bool(client.subscribed >> self.form.messages[message].topic & 1) and not work & _DONE

    def served(self, client: Local, worker: int, message: int) -> Local:
        """Deliver a message to one recipient. If the recipient is offline, queue or drop the message."""
        if client.connected:
            client = self.with_work(client, worker, client.work[worker] & ~_AWAITING)
            return self.receive(client, message)
        if self.form.broker.persistent:
            client = self.with_work(client, worker, client.work[worker] & ~_AWAITING)
            return client._replace(queue=client.queue | 1 << message)
        return client

    def notified(self, worker: int, message: int) -> LocalMap:
        """Return the change to each client when a worker delivers a message to all recipients at once."""

        def notified(client: Local) -> Local:
            if self.is_target(client, worker, message):
                client = self.served(client, worker, message)
            return self.forgotten(client, worker, message)

        return notified

    def forgotten(self, client: Local, worker: int, message: int) -> Local:
        """Update a client's state once the broker has finished delivering a message.

        This clears the worker's flags, and records an undelivered message as missed.
        """
        if client.work[worker] & _AWAITING:
            client = client._replace(missed=client.missed | 1 << message)
        return self.with_work(client, worker, 0)

    def deliver_one(self, worker: int, message: int, *, lost: bool) -> LocalMap:
        """Return the change to the client that a worker serves. If the ack is `lost`, it stays a recipient."""
        live = self.form.broker.live

        def deliver_one(client: Local) -> Local | None:
            if not self.is_target(client, worker, message) or (lost and not client.connected):
                return None
            client = self.served(client, worker, message)
            if lost:
                return client
            work = client.work[worker]
            return self.with_work(client, worker, work | _DONE if live else work & ~_LISTED)

        return deliver_one

    def idle(self, worker: int, message: int) -> LocalMap:
        """Return the change to each client when a worker finishes. Unless it may abort, no recipient must be left."""
        abort = self.form.broker.abort

        def idle(client: Local) -> Local | None:
            if not abort and self.is_target(client, worker, message):
                return None
            return self.forgotten(client, worker, message)

        return idle

    def receive(self, client: Local, message: int) -> Local:
        """Apply the client's first matching `on` step and update its history flags."""
        for index, step in enumerate(self.form.roles[client.role].steps):
            applies = step.verb == "on" and self.same[step.object] == message and client.state in step.sources
            if applies and holds(step.condition, client):
                moved = self.moved(client, step, self.question.step == (client.role, index))
                break
        else:
            moved = client
        bit = 1 << message
        is_subscribed = client.subscribed >> self.form.messages[message].topic & 1
        return moved._replace(
            received=client.received | (bit & self.received),
            twice=client.twice | (bit & client.received & self.twice),
            late=client.late if is_subscribed else client.late | (bit & self.late),
        )

    # -- state numbering ----------------------------------------------------------------------------------------------

    def run(self) -> Compiled:
        """Number the reachable states, tabulate the transitions and merge the indistinguishable client states.

        Raises `ClientModelTooLarge` if the model has too many workers or states.
        """
        form = self.form
        workers = form.broker.workers
        if workers > MAX_WORKERS:
            raise ClientModelTooLarge(phrase("too-many-workers", workers=workers))
        rules = self.rules()
        first = GlobalState((NONE,) * workers, (NONE,) * len(form.topics))
        worlds = reachable_states([first], [rule.world for rule in rules], MAX_GLOBAL, "states of the broker")
        starts = [
            Local(number, role.start, not role.offline, work=(0,) * workers) for number, role in enumerate(form.roles)
        ]
        maps: list[LocalMap] = [map_ for rule in rules for map_ in (rule.actor, rule.others) if map_ is not None]
        present = [start for start, role in zip(starts, form.roles, strict=True) if role.count != 0]
        states = reachable_states(present, maps, MAX_LOCAL, "states of a client")
        world_number = {world: number for number, world in enumerate(worlds)}
        number = {state: index for index, state in enumerate(states)}
        transitions = [
            ClientTransition(
                rule.move,
                numbered_map(worlds, rule.world, world_number),
                None if rule.actor is None else numbered_map(states, rule.actor, number),
                None if rule.others is None else numbered_map(states, rule.others, number),
            )
            for rule in rules
        ]
        if self.question.never:
            rows = [[holds(formula, state) for state in states] for formula in self.question.never]
        else:
            rows = [[state.taken for state in states]]
        bad = np.array(rows, bool).reshape(len(rows), len(states))
        # A role with a fixed `count` must keep its own states, because the searches count its clients by them.
        counted = [NONE if role.count is None else index for index, role in enumerate(form.roles)]
        kinds = np.array([counted[state.role] for state in states], np.int32)
        label = merge_states(np.vstack((bad, kinds)), transitions)
        return self.reduced(
            worlds,
            states,
            starts=[number.get(start, NONE) for start in starts],
            transitions=transitions,
            bad=bad,
            label=label,
        )

    def reduced(
        self,
        worlds: Sequence[GlobalState],
        states: Sequence[Local],
        starts: Sequence[int],
        transitions: Iterable[ClientTransition],
        bad: NDArray[np.bool_],
        label: Ints,
    ) -> Compiled:
        """Build a smaller model in which the client states with the same label are merged."""
        _, chosen = np.unique(label, return_index=True)
        distinct_transitions: list[ClientTransition] = []
        seen: set[tuple[bytes, bytes | None, bytes | None]] = set()
        for transition in transitions:
            actor, others = reduced_map(transition.actor, label, chosen), reduced_map(transition.others, label, chosen)
            key = transition.world.tobytes(), _bytes(actor), _bytes(others)
            # Drop a duplicate transition, and a transition that no global state or no actor can take.
            if key in seen or (transition.world == NONE).all() or (actor is not None and (actor == NONE).all()):
                continue
            if others is not None and (others == np.arange(others.size)).all():
                others = None
            seen.add(key)
            distinct_transitions.append(ClientTransition(transition.move, transition.world, actor, others))
        return Compiled(
            worlds=tuple(worlds),
            states=tuple(states[index] for index in chosen),
            starts=tuple(NONE if start == NONE else int(label[start]) for start in starts),
            counts=tuple(role.count for role in self.form.roles),
            role_of=np.array([states[index].role for index in chosen], np.int32),
            bad=bad[:, chosen],
            transitions=tuple(distinct_transitions),
            messages=self.same,
        )


def _bytes(successors: Ints | None) -> bytes | None:
    return None if successors is None else successors.tobytes()


def _then(first: LocalMap, second: Callable[[Local], Local]) -> LocalMap:
    def both(client: Local) -> Local | None:
        after = first(client)
        return None if after is None else second(after)

    return both


def _anywhere(world: GlobalState) -> GlobalState:
    return world


def _where_retained(topic: int, message: int) -> Callable[[GlobalState], GlobalState | None]:
    return lambda world: world if world.retained[topic] == message else None


def _holding(worker: int, message: int) -> Callable[[GlobalState], GlobalState | None]:
    return lambda world: world if world.workers[worker] == message else None


def _freed(worker: int, message: int) -> Callable[[GlobalState], GlobalState | None]:
    def freed(world: GlobalState) -> GlobalState | None:
        if world.workers[worker] != message:
            return None
        return GlobalState((*world.workers[:worker], NONE, *world.workers[worker + 1 :]), world.retained)

    return freed


def merge_states(observations: NDArray[np.generic], transitions: Sequence[ClientTransition]) -> Ints:
    """Group the client states that behave identically, and return each state's group (int32[L]).

    States are equivalent if `observations` ([rows, L]) cannot distinguish them after any sequence of transitions.
    """
    maps = {
        successors.tobytes(): successors
        for step in transitions
        for successors in (step.actor, step.others)
        if successors is not None
    }
    columns = list(maps.values())
    label = _labels(np.ascontiguousarray(observations.T.astype(np.int32)))
    while True:
        after = [np.where(successors == NONE, NONE, label[successors]) for successors in columns]
        refined = _labels(np.ascontiguousarray(np.stack([label, *after], axis=1)))
        # A round can only split groups, so it has changed nothing if their number is the same.
        if refined.max(initial=0) == label.max(initial=0):
            return refined
        label = refined


def _labels(rows: NDArray[np.int32]) -> Ints:
    """Number the distinct rows in order of appearance and return each row's number."""
    known: dict[bytes, int] = {}
    return np.array([known.setdefault(row.tobytes(), len(known)) for row in rows], np.int32)


def reduced_map(successors: Ints | None, label: Ints, chosen: NDArray[np.intp]) -> Ints | None:
    """Return a transition on merged states. `label` holds each state's group, and `chosen` a state of each group."""
    if successors is None:
        return None
    after = successors[chosen]
    return np.where(after == NONE, NONE, label[after]).astype(np.int32)


def numbered_map(states: Sequence[T], map_: Callable[[T], T | None], number: dict[T, int]) -> Ints:
    """Tabulate a transition: return the number of each state's successor, or `NONE` if it is disabled."""
    after = (map_(state) for state in states)
    return np.array([NONE if successor is None else number[successor] for successor in after], np.int32)


def reachable_states(first: Sequence[T], maps: Sequence[Callable[[T], T | None]], most: int, what: str) -> list[T]:
    """Return all states that the transitions can reach. Raise `ClientModelTooLarge` if there are more than `most`."""
    states = reachable(first, lambda state: (after for step in maps if (after := step(state)) is not None))
    listed = list(islice(states, most + 1))
    if len(listed) > most:
        raise ClientModelTooLarge(phrase("too-many-states", most=most, what=what))
    return listed
