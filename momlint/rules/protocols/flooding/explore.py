"""Search every order in which links fail, brokers detect the failures and their notices arrive.

A *notice* is a broker's announcement of its dead links. That broker is its *origin*, and its *version* counts the
origin's notices from 1. A *port* is one end of a link: ``port >> 1`` is the link and ``port ^ 1`` is the other end. A
broker *shuts* a port when it detects that the link is dead. A *strike* is one failure or recovery.

Notices from different origins propagate independently. The search therefore enumerates only the orders of failures and
detections, and keeps a separate set of reachable states for each origin. It applies the limit on lost messages when it
combines their final states.

For example, if only the link a–b fails, one run is: the strike, a shuts its port, b shuts its port. Those steps are its
*spine*. After each of them, a *stage* holds every state that the notices of a can reach, and separately those of b. At
the end, each settled state of a is combined with each of b, and the brokers' colours are compared.

A notice is *stale* for a broker that does not consider it newer than the one that it knows.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from itertools import compress, product
from typing import NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.rules.protocols.flooding.model import (
    LARGEST,
    Fault,
    ProtocolElement,
    RecoveryCounterexample,
    RecoveryStep,
    RecoveryWorld,
    Tick,
)

#: ``table[a][b]`` is true if a broker considers version a newer than version b.
_Table: TypeAlias = tuple[tuple[bool, ...], ...]
_Steps: TypeAlias = tuple[RecoveryStep, ...]


class _State(NamedTuple):
    """The progress of one broker's failure notices through the network.

    - `start`: the index of the sequence-number comparison table in use.
    - `known`, `content`: for each broker, the newest version it has seen and the version it believes.
    - `waiting`: for each port, the unacknowledged version.
    - `in_transit`, `answers`: for each sending port, bit masks of the copies and acknowledgements in transit.
    - `cost`: the number of messages lost.

    Version 0 is the last notice before the run, and in `waiting` it means none. Bit v of a mask stands for version v.
    """

    start: int
    known: tuple[int, ...]
    content: tuple[int, ...]
    waiting: tuple[int, ...]
    in_transit: tuple[int, ...]
    answers: tuple[int, ...]
    cost: int


#: Maps each state to its predecessor, the steps taken, and whether the predecessor is in the same stage.
_Stage: TypeAlias = dict[_State, "tuple[_State | None, _Steps, bool]"]


class _End(NamedTuple):
    """The outcome of flooding one broker's notices: what each broker believes, missing acknowledgements and losses."""

    content: tuple[int, ...]
    waits: bool
    cost: int
    state: _State


@dataclass(slots=True)
class _NetworkState:
    """The failed elements, whether each link works, and the shut ports.

    ``announced[origin][version]`` holds the dead links of a notice. It starts with the empty version 0, so an origin
    with one item has sent nothing.
    """

    down: frozenset[ProtocolElement]
    works: tuple[bool, ...]
    shut: frozenset[int]
    announced: tuple[tuple[frozenset[int], ...], ...]


def explore(
    world: RecoveryWorld, wanted: Collection[Fault], tick: Tick, *, first: bool = False, reduced: bool = True
) -> dict[Fault, RecoveryCounterexample]:
    """Return a counterexample for each requested fault that can occur.

    With `first`, stop at the first one. `reduced` skips equivalent interleavings; only tests disable it.
    """
    search = _Search(world, frozenset(wanted), tick, first=first, reduced=reduced)
    for sequence in world.sequences():
        search.run(sequence)
        if search.done:
            break
    return search.found


@cache
def newer_tables(most: int, naive: bool) -> tuple[tuple[int, _Table], ...]:
    """Return each way that consecutive sequence numbers can compare when they wrap around.

    Each is an "is newer than" table for `most` notices, with a start number that produces it.

    Index 0 is the last notice before the run.
    """

    def is_newer(number: int, other: int) -> bool:
        if naive:
            return number > other
        return 0 < (number - other) % LARGEST <= LARGEST // 2

    starts: dict[_Table, int] = {}
    for start in range(1, LARGEST + 1):
        numbers = [(start + offset - 1) % LARGEST + 1 for offset in range(most + 1)]
        table = tuple(tuple(is_newer(number, other) for other in numbers) for number in numbers)
        starts.setdefault(table, start)
    return tuple((start, table) for table, start in starts.items())


class _Search:
    """A depth-first search over the orders of failures and detections.

    `spine` holds the failures and detections of the current run. `stages[i]` maps each origin to the states that its
    notices can reach after the first i of those steps. `_strike` and `_notice` replace `network`, and `_continue`
    restores it when they return.
    """

    def __init__(
        self, world: RecoveryWorld, wanted: frozenset[Fault], tick: Tick, *, first: bool, reduced: bool
    ) -> None:
        self.world = world
        self.wanted = wanted
        self.tick = tick
        self.first = first
        self.found: dict[Fault, RecoveryCounterexample] = {}
        options = world.options
        self.options = options
        #: True if the timing of stale notices is irrelevant, so they can be delivered and acknowledged at once.
        self.eager = (
            reduced and options.acknowledge == "always" and options.matched and options.retransmit and options.newest
        )
        self.sequence: tuple[ProtocolElement, ...] = ()
        #: The `newer_tables` of each origin. `_State.start` selects one.
        self.tables: list[tuple[tuple[int, _Table], ...]] = []
        self.spine: list[RecoveryStep] = []
        self.stages: list[dict[int, _Stage]] = []
        self.network = _NetworkState(frozenset(), (), frozenset(), ())

    @property
    def done(self) -> bool:
        return bool(self.found) if self.first else self.wanted <= self.found.keys()

    # -- failures and ports -------------------------------------------------------------------------------------------

    def run(self, sequence: tuple[ProtocolElement, ...]) -> None:
        """Search all runs in which the elements of `sequence` fail or recover in turn."""
        world = self.world
        self.sequence = sequence
        naive = self.options.wrap == "naive"
        self.tables = [newer_tables(self._max_notices(broker), naive) for broker in range(world.n)]
        self.network = _NetworkState(frozenset(), world.works(frozenset()), frozenset(), ((frozenset(),),) * world.n)
        none, nowhere = (0,) * world.n, (0,) * (2 * len(world.links))
        self.spine = []
        self.stages = [
            {
                origin: {
                    _State(
                        start, known=none, content=none, waiting=nowhere, in_transit=nowhere, answers=nowhere, cost=0
                    ): (None, (), False)
                    for start in range(len(self.tables[origin]))
                }
                for origin in range(world.n)
            }
        ]
        self._continue(0)

    def _max_notices(self, broker: int) -> int:
        """Return how often a broker's links can go down or come up in this failure sequence."""
        return sum(
            len([link for link in self.world.own[broker] if self._concerns(element, link)])
            for element in self.sequence
            if element != ProtocolElement(is_link=False, number=broker)
        )

    def _concerns(self, element: ProtocolElement, link: int) -> bool:
        return element.number == link if element.is_link else element.number in self.world.links[link]

    def _continue(self, struck: int) -> None:
        """Try each step that can come next. `struck` counts the failures and recoveries that have already happened."""
        self.tick()
        network = self.network
        if struck < len(self.sequence):
            self._strike(struck)
            self.network = network
        # The undetected changes: open ports of dead links, and shut ports of working links.
        changes = [
            port
            for broker, ports in enumerate(self.world.ports)
            if ProtocolElement(is_link=False, number=broker) not in network.down
            for port in ports
            if network.works[port >> 1] == (port in network.shut)
        ]
        if struck == len(self.sequence) and not changes:
            self._check_final_states()
        for port in changes:
            if self.done:
                return
            self._notice(port, struck)
            self.network = network

    def _push(self, step: RecoveryStep, seeds: dict[int, _Stage], struck: int) -> None:
        """Append a step and its reachable states to the run, search onwards, and then remove them again.

        `seeds` holds the states of each origin immediately after the step.
        """
        stage = {
            origin: self._reachable_states(origin, states) if len(self.network.announced[origin]) > 1 else states
            for origin, states in seeds.items()
        }
        self.spine.append(step)
        self.stages.append(stage)
        self._continue(struck)
        self.stages.pop()
        self.spine.pop()

    def _strike(self, struck: int) -> None:
        """Fail or restore the next element of the sequence, and continue the search."""
        element = self.sequence[struck]
        down = self.network.down ^ {element}
        works = self.world.works(down)
        self.network = _NetworkState(down, works, self.network.shut, self.network.announced)
        stage: dict[int, _Stage] = {}
        for origin, states in self.stages[-1].items():
            seeds: _Stage = {}
            for state in states:
                # The messages on a dead link are lost. They do not count against the limit.
                in_transit = tuple(bits if works[port >> 1] else 0 for port, bits in enumerate(state.in_transit))
                answers = tuple(bits if works[port >> 1] else 0 for port, bits in enumerate(state.answers))
                new, steps = self._flush_stale(origin, state._replace(in_transit=in_transit, answers=answers))
                seeds.setdefault(new, (state, steps, False))
            stage[origin] = seeds
        self._push(RecoveryStep("strike", element=element), stage, struck + 1)

    def _notice(self, port: int, struck: int) -> None:
        """Open or close a port, let its broker announce the change, and continue the search."""
        world, old = self.world, self.network
        broker = world.end(port)
        shut = old.shut ^ {port}
        dead = frozenset(own_port >> 1 for own_port in world.ports[broker] if own_port in shut)
        contents = (*old.announced[broker], world.announced(broker, dead))
        announced = tuple(contents if sender == broker else other for sender, other in enumerate(old.announced))
        self.network = _NetworkState(old.down, old.works, shut, announced)
        version = len(contents) - 1
        stage: dict[int, _Stage] = {}
        for origin, states in self.stages[-1].items():
            seeds: _Stage = {}
            for state in states:
                work = _MutableState(self, origin, state)
                if port in shut and not self.options.keep:
                    work.waiting[port] = 0
                if origin == broker:
                    for out in world.ports[broker]:
                        work.enqueue(out, version)
                # Without retransmission, a port that reopens sends its queued notice once.
                if port not in shut and not self.options.retransmit and work.waiting[port]:
                    work.put(port, work.waiting[port])
                new, steps = self._flush_stale(origin, work.state(), work.steps)
                seeds.setdefault(new, (state, steps, False))
            stage[origin] = seeds
        self._push(RecoveryStep("notice", port, broker, version), stage, struck)

    # -- notices ------------------------------------------------------------------------------------------------------

    def newer(self, origin: int, state: _State, version: int, broker: int) -> bool:
        """Return whether a failure notice is new to a broker. A broker ignores its own notices."""
        # An entry of `tables` is (first sequence number, comparison table).
        return broker != origin and self.tables[origin][state.start][1][version][state.known[broker]]

    def _reachable_states(self, origin: int, seeds: _Stage) -> _Stage:
        """Return some states, and all that are reachable from them without another failure or port change."""
        states = dict(seeds)
        successors = self._eagerly if self.eager else self._freely
        queue = list(states)
        for number, state in enumerate(queue):
            if not number % 512:
                self.tick()
            for new, steps in successors(origin, state):
                if new not in states:
                    states[new] = (state, steps, True)
                    queue.append(new)
        return states

    def _flush_stale(
        self, origin: int, state: _State, steps: _Steps | list[RecoveryStep] = ()
    ) -> tuple[_State, _Steps]:
        """In an `eager` search, deliver and acknowledge all stale notices. Return `steps` with the new ones."""
        if not self.eager or len(self.network.announced[origin]) == 1:
            return state, tuple(steps)
        works, shut = self.network.works, self.network.shut
        waiting, in_transit, done = list(state.waiting), list(state.in_transit), list(steps)
        for port, version in enumerate(waiting):
            if not works[port >> 1] or not (version or in_transit[port]):
                continue
            receiver = self.world.end(port ^ 1)
            for late in _versions(in_transit[port]):
                if not self.newer(origin, state, late, receiver):
                    in_transit[port] &= ~(1 << late)
                    done += (RecoveryStep("arrive", port, origin, late), RecoveryStep("answered", port, origin, late))
            if version and port not in shut and not self.newer(origin, state, version, receiver):
                waiting[port] = 0
                done += (RecoveryStep(kind, port, origin, version) for kind in ("send", "arrive", "answered"))
        return state._replace(waiting=tuple(waiting), in_transit=tuple(in_transit)), tuple(done)

    def _eagerly(self, origin: int, state: _State) -> Iterator[tuple[_State, _Steps]]:
        """Yield the next protocol states in which a new notice arrives and is acknowledged immediately."""
        works, shut = self.network.works, self.network.shut
        for port, version in enumerate(state.waiting):
            if not works[port >> 1]:
                continue
            receiver = self.world.end(port ^ 1)
            ready = list(_versions(state.in_transit[port]))
            fresh = version and port not in shut
            candidates = [*ready, version] if fresh and version not in ready else ready
            for chosen in candidates:
                if self.newer(origin, state, chosen, receiver):
                    work = _MutableState(self, origin, state)
                    if chosen in ready:
                        work.in_transit[port] &= ~(1 << chosen)
                    else:
                        work.steps.append(RecoveryStep("send", port, origin, chosen))
                    work.steps.append(RecoveryStep("arrive", port, origin, chosen))
                    work.take(port, chosen)
                    work.steps.append(RecoveryStep("answered", port, origin, chosen))
                    if version == chosen:
                        work.waiting[port] = 0
                    yield self._flush_stale(origin, work.state(), work.steps)

    def _freely(self, origin: int, state: _State) -> Iterator[tuple[_State, _Steps]]:
        """Yield the next protocol states in which one notice or acknowledgement is sent, received or lost."""
        works, shut, options = self.network.works, self.network.shut, self.options
        may_lose = state.cost < self.world.bound.losses
        for port, version in enumerate(state.waiting):
            if not works[port >> 1]:
                continue
            in_transit = state.in_transit[port]
            # An open port sends its unacknowledged notice again, unless a copy is still in transit.
            if options.retransmit and version and port not in shut and not in_transit >> version & 1:
                work = _MutableState(self, origin, state)
                work.put(port, version)
                yield work.state(), (RecoveryStep("send", port, origin, version),)
            for chosen in _versions(in_transit):
                work = _MutableState(self, origin, state)
                work.in_transit[port] &= ~(1 << chosen)
                if may_lose and not options.retransmit:
                    lost = work.state()._replace(cost=state.cost + 1)
                    yield lost, (RecoveryStep("lose", port, origin, chosen),)
                work.steps.append(RecoveryStep("arrive", port, origin, chosen))
                is_new = self.newer(origin, state, chosen, self.world.end(port ^ 1))
                work.take(port, chosen)
                if options.acknowledge == "always" or (options.acknowledge == "new" and is_new):
                    work.answers[port] |= 1 << chosen
                yield work.state(), tuple(work.steps)
            for chosen in _versions(state.answers[port]):
                work = _MutableState(self, origin, state)
                work.answers[port] &= ~(1 << chosen)
                if may_lose:
                    lost = work.state()._replace(cost=state.cost + 1)
                    yield lost, (RecoveryStep("unanswered", port, origin, chosen),)
                if work.waiting[port] == chosen or not options.matched:
                    work.waiting[port] = 0
                yield work.state(), (RecoveryStep("answered", port, origin, chosen),)

    # -- final states -------------------------------------------------------------------------------------------------

    def _check_final_states(self) -> None:
        """Check that the brokers agree in every possible final state, once all failures have been detected."""
        origins = [origin for origin in range(self.world.n) if len(self.network.announced[origin]) > 1]
        ends = [list(self._ends(origin)) for origin in origins]
        for chosen in product(*ends):
            if sum(end.cost for end in chosen) > self.world.bound.losses:
                continue
            faults: list[Fault] = ["waiting"] if any(end.waits for end in chosen) else []
            if self._has_wrong_colour({origin: end.content for origin, end in zip(origins, chosen, strict=True)}):
                faults.append("colour")
            for fault in faults:
                if fault in self.wanted and fault not in self.found:
                    self.found[fault] = self._counterexample(fault, dict(zip(origins, chosen, strict=True)))
            if self.done:
                return

    def _ends(self, origin: int) -> Iterator[_End]:
        """Yield the final states of one origin's notices. Of equivalent states, keep the one with the fewest losses."""
        best: dict[tuple[tuple[int, ...], bool], _End] = {}
        for state in self.stages[-1][origin]:
            waits = self._settled(origin, state)
            if waits is not None:
                key = (state.content, waits)
                if key not in best or state.cost < best[key].cost:
                    best[key] = _End(state.content, waits, state.cost, state)
        yield from best.values()

    def _settled(self, origin: int, state: _State) -> bool | None:
        """Return whether a final state lacks an acknowledgement, or None if the state is not final."""
        if any(state.in_transit) or any(state.answers):
            return None
        waits = False
        for port, version in enumerate(state.waiting):
            if version and self.network.works[port >> 1] and port not in self.network.shut:
                receiver = self.world.end(port ^ 1)
                # The state is not final if another copy would be acknowledged, or would change the receiver.
                if self.options.retransmit and (
                    self.options.acknowledge == "always"
                    or self.newer(origin, state, version, receiver)
                    or (receiver != origin and not self.options.newest and state.content[receiver] != version)
                ):
                    return None
                waits = True
        return waits

    def _has_wrong_colour(self, contents: Mapping[int, tuple[int, ...]]) -> bool:
        """Return whether connected brokers disagree, or use a colour that contradicts what they can know."""
        world, network = self.world, self.network
        # If no colour describes the final failures, the brokers need not agree.
        if world.colours.exactly(frozenset(link for link, works in enumerate(network.works) if not works)) is None:
            return False
        living = [
            broker for broker in range(world.n) if ProtocolElement(is_link=False, number=broker) not in network.down
        ]
        # The links that each broker believes dead. It knows its own links, and takes the others from notices.
        views = {}
        for broker in living:
            dead = {link for link in world.own[broker] if not network.works[link]}
            for origin, content in contents.items():
                if origin != broker:
                    dead |= network.announced[origin][content[broker]] - world.own[broker]
            views[broker] = frozenset(dead)
        for part in connected(living, compress(world.links, network.works)):
            visible_links = frozenset().union(*(world.own[broker] for broker in part))
            visible_dead = frozenset(link for link in visible_links if not network.works[link])
            held = set()
            for broker in part:
                colour = world.colours.of(views[broker])
                held.add(colour)
                # For links outside its partition, a broker's last information counts as correct.
                if world.colours.exactly(visible_dead | (views[broker] - visible_links)) not in (None, colour):
                    return True
            if len(held) > 1:
                return True
        return False

    def _counterexample(self, fault: Fault, ends: Mapping[int, _End]) -> RecoveryCounterexample:
        """Reconstruct the counterexample that leads to these final states."""
        parts: list[list[RecoveryStep]] = [[] for _ in self.stages]
        numbers = [1] * self.world.n
        for origin, end in ends.items():
            numbers[origin] = self.tables[origin][end.state.start][0]
            # Follow the predecessors back to the start, and assign each transition to its stage.
            current: _State | None = end.state
            depth = len(self.stages) - 1
            transitions: list[_Steps] = []
            while current is not None:
                before, steps, in_same_stage = self.stages[depth][origin][current]
                transitions.append(steps)
                if not in_same_stage:
                    parts[depth] += [step for transition in reversed(transitions) for step in transition]
                    transitions = []
                    depth -= 1
                current = before
        steps_of = [*parts[0]]
        for step, part in zip(self.spine, parts[1:], strict=True):
            # A delayed copy of the broker's previous notice must be sent before the new notice replaces it.
            late = [move for move in part if step.kind == "notice" and self._precedes(move, step)]
            steps_of += [*late, step, *(move for move in part if move not in late)]
        return RecoveryCounterexample(fault, tuple(numbers), tuple(steps_of))

    def _precedes(self, step: RecoveryStep, notice: RecoveryStep) -> bool:
        """Return whether `step` sends an older version from the origin of `notice`."""
        is_from_origin = step.origin == notice.origin and self.world.end(step.port) == notice.origin
        return is_from_origin and step.kind == "send" and step.version < notice.version


class _MutableState:
    """A mutable copy of a state. `steps` records the steps applied to it."""

    def __init__(self, search: _Search, origin: int, state: _State) -> None:
        self.search = search
        self.origin = origin
        self.old = state
        self.known, self.content = list(state.known), list(state.content)
        self.waiting, self.in_transit, self.answers = list(state.waiting), list(state.in_transit), list(state.answers)
        self.steps: list[RecoveryStep] = []

    def state(self) -> _State:
        return self.old._replace(
            known=tuple(self.known),
            content=tuple(self.content),
            waiting=tuple(self.waiting),
            in_transit=tuple(self.in_transit),
            answers=tuple(self.answers),
        )

    def put(self, port: int, version: int) -> None:
        """Send a failure notice over a link. The notice is lost if the link is down."""
        if self.search.network.works[port >> 1]:
            self.in_transit[port] |= 1 << version

    def enqueue(self, port: int, version: int) -> None:
        """Queue a failure notice on a link until it is acknowledged."""
        search = self.search
        is_open = port not in search.network.shut
        if not is_open and not search.options.keep:
            return
        before = self.waiting[port]
        if search.eager and before and is_open and search.network.works[port >> 1]:
            receiver = search.world.end(port ^ 1)
            # A copy of the previous notice may arrive late. That matters only if it is new to the receiver.
            if search.newer(self.origin, self.old, before, receiver) and not self.in_transit[port] >> before & 1:
                self.in_transit[port] |= 1 << before
                self.steps.append(RecoveryStep("send", port, self.origin, before))
        self.waiting[port] = version
        if is_open and not search.options.retransmit:
            self.put(port, version)

    def take(self, port: int, version: int) -> None:
        """Receive a failure notice from a neighbour's port, and accept and forward it if it is new."""
        search = self.search
        receiver = search.world.end(port ^ 1)
        if search.newer(self.origin, self.old, version, receiver):
            self.known[receiver] = self.content[receiver] = version
            for out in search.world.ports[receiver]:
                if out != port ^ 1:
                    self.enqueue(out, version)
        elif not search.options.newest and receiver != self.origin:
            self.content[receiver] = version


def _versions(bits: int) -> Iterator[int]:
    """Yield the positions of the set bits, ascending."""
    version = 0
    while bits:
        if bits & 1:
            yield version
        bits >>= 1
        version += 1
