"""Decide the bounded recovery check with an SMT solver, which chooses the timing of all steps.

Each failure sequence gets one script (templates/smt/flooding.smt2.j2) with a timestamp for every possible step. Unlike
`explore`, this engine uses no state-space reduction. The two engines share only the data model.

`model` explains notices and ports. ``port // 2`` is the link of a port, and ``port ^ 1`` is its other end.

A solver variable is named by a prefix and the id of a notice or of one transmitted copy:

- ``ch``, ``tc``: whether and when a broker detects the link change and creates the notice.
- ``ts``, ``tr``, ``tk``: when the copy is sent, when it is received, and when its acknowledgement is received.
- ``ar``, ``nw``, ``lo``: whether the copy arrives, is new to its receiver, or is lost.
- ``aw``, ``ul``: whether its acknowledgement arrives, or is lost.

The id of a notice is ``PORT_EPOCH``, and a copy adds its sending port and a suffix. So ``ar_0_1_2_0`` is true if the
first copy over port 2 arrives, of the notice that port 0 causes after the first failure.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from functools import cached_property
from itertools import combinations
from typing import NamedTuple

from momlint.base.rendering import template
from momlint.rules.protocols.flooding.model import (
    LARGEST,
    Fault,
    ProtocolElement,
    RecoveryCounterexample,
    RecoveryStep,
    RecoveryWorld,
)
from momlint.solvers.choose import open_session
from momlint.solvers.sessions import SolverLimits, SolverModel


class _Notice(NamedTuple):
    """A notice that a broker may send when one of its links goes down or comes up.

    It follows `epoch` failures or recoveries. `closes` means that the link is down.
    """

    id: str
    port: int
    origin: int
    epoch: int
    closes: bool


class _Copy(NamedTuple):
    """One transmission of a failure notice over a link.

    If the link's recovery triggers it, `change` is the notice of that recovery.
    """

    id: str
    notice: _Notice
    port: int
    change: str | None = None


class _Receipt(NamedTuple):
    """The solver variables for whether and when a broker learns of a failure notice in one particular way."""

    flag: str
    time: str


class _View(NamedTuple):
    """The link failures that a broker may believe in at the end of a run.

    `links` are the links that may be reported dead to it. `holds` groups their subsets by the resulting colour. `wrong`
    lists the subsets that give a wrong colour.
    """

    broker: int
    links: tuple[int, ...]
    holds: tuple[tuple[int, tuple[frozenset[int], ...]], ...]
    wrong: tuple[frozenset[int], ...]

    @property
    def colours(self) -> list[int]:
        """Return the colours that the broker can end up in."""
        return [colour for colour, _ in self.holds]


def decide(
    world: RecoveryWorld, wanted: Collection[Fault], limits: SolverLimits, solver: str = "z3", *, first: bool = False
) -> dict[Fault, RecoveryCounterexample]:
    """Return a counterexample for each requested fault that can occur.

    With `first`, stop at the first one. Raises `GaveUp` at a solver limit.
    """
    counterexamples: dict[Fault, RecoveryCounterexample] = {}
    for sequence in world.sequences():
        script = _Script(world, sequence)
        left = [fault for fault in wanted if fault not in counterexamples]
        if not left or (first and counterexamples):
            break
        if script.notices:
            counterexamples |= script.counterexamples(left, limits, solver)
    return counterexamples


class _Script:
    """The SMT script for one sequence of failures and recoveries.

    Each such event is a *strike*, and *epoch* e is the time after e strikes. `works[e]` and `alive[e]` mark the links
    and brokers that are up in epoch e.
    """

    def __init__(self, world: RecoveryWorld, sequence: tuple[ProtocolElement, ...]) -> None:
        self.world = world
        self.sequence = sequence
        self.strikes = len(sequence)
        down: frozenset[ProtocolElement] = frozenset()
        downs = [down]
        for element in sequence:
            down ^= {element}
            downs.append(down)
        self.works = [world.works(failed) for failed in downs]
        self.alive = [
            [ProtocolElement(is_link=False, number=broker) not in failed for broker in range(world.n)]
            for failed in downs
        ]
        self.notices = list(self._notices())
        self.origins = sorted({notice.origin for notice in self.notices})
        self.copies = [
            copy
            for notice in self.notices
            for port in range(2 * len(world.links))
            for copy in self._copies(notice, port)
        ]
        # The copies by (notice, sending port) and by (origin, receiving broker), and the notices by their port.
        self._copies_of: dict[tuple[str, int], list[_Copy]] = {}
        self._copies_to: dict[tuple[int, int], list[_Copy]] = {}
        self._changes: dict[int, list[_Notice]] = {}
        for copy in self.copies:
            self._copies_of.setdefault((copy.notice.id, copy.port), []).append(copy)
            self._copies_to.setdefault((copy.notice.origin, world.end(copy.port ^ 1)), []).append(copy)
        for notice in self.notices:
            self._changes.setdefault(notice.port, []).append(notice)

    def _notices(self) -> Iterator[_Notice]:
        """Yield each notice that may occur: a working broker finds its link dead, or alive after it was dead."""
        for broker, ports in enumerate(self.world.ports):
            for port in ports:
                for epoch in range(1, self.strikes + 1):
                    closes = not self.works[epoch][port // 2]
                    was_dead = any(not works[port // 2] for works in self.works[:epoch])
                    if self.alive[epoch][broker] and (closes or was_dead):
                        yield _Notice(f"{port}_{epoch}", port, broker, epoch, closes)

    def _copies(self, notice: _Notice, port: int) -> Iterator[_Copy]:
        """Yield the transmissions of a notice over one port that the script models.

        Without retransmission, a broker sends the notice once, and may send it again when the port's link recovers.
        """
        name = f"{notice.id}_{port}"
        options = self.world.options
        if options.retransmit:
            # A second, late copy matters only if brokers believe stale notices, do not acknowledge them, or mismatch
            # acknowledgements.
            plain = options.newest and options.matched and options.acknowledge == "always"
            for number in range(1 if plain else 2):
                yield _Copy(f"{name}_{number}", notice, port)
            return
        yield _Copy(f"{name}_0", notice, port)
        for change in self.notices:
            if change.port == port and not change.closes and change.origin != notice.origin:
                yield _Copy(f"{name}_x{change.id}", notice, port, change.id)

    # -- timestamps ---------------------------------------------------------------------------------------------------

    @cached_property
    def ranks(self) -> dict[str, int]:
        """Return the tie-breaking order for protocol steps with equal timestamps, lowest rank first."""
        names = [self.strike(number) for number in range(1, self.strikes + 1)]
        names += [f"tc_{notice.id}" for notice in self.notices]
        for kind in ("ts", "tr", "tk"):
            names += [f"{kind}_{copy.id}" for copy in self.copies]
        return {name: rank for rank, name in enumerate(names)}

    def strike(self, number: int) -> str:
        """Return the timestamp of the n-th failure or recovery (from 1), or ``begin`` or ``end`` if out of range."""
        if number < 1:
            return "begin"
        if number > self.strikes:
            return "end"
        return f"T_{number}"

    def before(self, one: str, other: str) -> str:
        """Return the formula that timestamp `one` precedes `other`."""
        if one == other:
            return "false"
        if one == "begin" or other == "end":
            return "true"
        if one == "end" or other == "begin":
            return "false"
        # Of two equal timestamps, the one with the lower rank comes first.
        return f"({'bvule' if self.ranks[one] < self.ranks[other] else 'bvult'} {one} {other})"

    def shut_by(self, port: int, time: str, notice: _Notice) -> str:
        """Return the formula that a broker considers its link down at `time`, including a change at that time."""
        parts = []
        for change in self._changes.get(port, []):
            happens, change_time = f"ch_{change.id}", f"tc_{change.id}"
            if time == change_time:
                parts.append(happens)
            else:
                parts.append(f"(and {happens} {self.before(change_time, time)})")
        # The changes of a port alternate, so it is shut after an odd number. `xor` needs at least two arguments.
        return f"(xor {' '.join(parts)} false false)"

    # -- propagation --------------------------------------------------------------------------------------------------

    def all_ways(self, notice: _Notice, broker: int) -> list[_Receipt]:
        """Return the ways in which a broker can first learn a notice."""
        if broker == notice.origin:
            return [_Receipt(f"ch_{notice.id}", f"tc_{notice.id}")]
        return [
            _Receipt(f"nw_{copy.id}", f"tr_{copy.id}")
            for copy in self._copies_to.get((notice.origin, broker), [])
            if copy.notice.id == notice.id
        ]

    def ways(self, notice: _Notice, port: int) -> list[_Receipt]:
        """Return the ways in which a notice gets queued at a port. A notice never returns through its arrival port."""
        broker = self.world.end(port)
        if broker == notice.origin:
            return self.all_ways(notice, broker)
        return [
            _Receipt(f"nw_{copy.id}", f"tr_{copy.id}")
            for copy in self._copies_to.get((notice.origin, broker), [])
            if copy.notice.id == notice.id and copy.port != port ^ 1
        ]

    def ports_that_change(self, broker: int) -> list[int]:
        return [port for port in self.world.ports[broker] if self._changes.get(port)]

    def announcements(self, broker: int) -> list[tuple[frozenset[int], frozenset[int]]]:
        """Return (dead links, announced links) for each set of links that a broker can detect as dead."""
        links = [port // 2 for port in self.ports_that_change(broker)]
        return [(dead, self.world.announced(broker, dead)) for dead in _subsets(links)]

    @cached_property
    def _announceable(self) -> dict[int, frozenset[int]]:
        """Map each broker to the links that it may announce as dead."""
        announceable = dict.fromkeys(range(self.world.n), frozenset[int]())
        for broker in self.origins:
            announceable[broker] = frozenset().union(*(contents for _, contents in self.announcements(broker)))
        return announceable

    # -- final states -------------------------------------------------------------------------------------------------

    def _parts(self) -> dict[int, int]:
        """Map each surviving broker to the lowest broker in its connected component."""
        part = {broker: broker for broker in range(self.world.n) if self.alive[-1][broker]}
        for _ in part:
            for link, (tail, other) in enumerate(self.world.links):
                if self.works[-1][link]:
                    part[tail] = part[other] = min(part[tail], part[other])
        return part

    def views(self) -> tuple[list[_View], list[tuple[_View, _View]]]:
        """Return the link failures that each broker may believe in, and the pairs of connected brokers.

        Both are empty if the failure has no colour.
        """
        world, works = self.world, self.works[-1]
        dead = frozenset(link for link, is_up in enumerate(works) if not is_up)
        if world.colours.exactly(dead) is None:
            return [], []
        part = self._parts()
        view_of: dict[int, _View] = {}
        for broker in part:
            own_links = world.own[broker]
            links = tuple(
                sorted(
                    frozenset().union(*(self._announceable[origin] for origin in self.origins if origin != broker))
                    - own_links
                )
            )
            # The links of the broker's component. For all other links, its last information counts as correct.
            near = frozenset().union(*(world.own[other] for other in part if part[other] == part[broker]))
            holds: dict[int, list[frozenset[int]]] = {}
            wrong = []
            for seen in _subsets(links):
                view = (dead & own_links) | seen
                colour = world.colours.of(view)
                holds.setdefault(colour, []).append(seen)
                if world.colours.exactly((dead & near) | (view - near)) not in (None, colour):
                    wrong.append(seen)
            cases = tuple((colour, tuple(sets)) for colour, sets in holds.items())
            view_of[broker] = _View(broker, links, cases, tuple(wrong))
        together = [
            (view_of[first], view_of[second])
            for first, second in combinations(view_of, 2)
            if part[first] == part[second]
        ]
        return list(view_of.values()), together

    # -- solving ------------------------------------------------------------------------------------------------------

    @property
    def width(self) -> int:
        """Return the number of bits needed to give every step its own timestamp."""
        return max(3, len(self.ranks).bit_length())

    def text(self) -> str:
        """Render the SMT-LIB script."""
        world, options = self.world, self.world.options
        views, together = self.views()
        # Each port of a surviving broker, and whether it must be shut at the end.
        final = [
            (port, not self.works[-1][port // 2])
            for broker in range(world.n)
            if self.alive[-1][broker]
            for port in world.ports[broker]
        ]
        return template("smt/flooding.smt2.j2").render(
            width=self.width,
            strikes=self.strikes,
            brokers=world.n,
            notices=self.notices,
            origins=self.origins,
            copies=self.copies,
            final=final,
            open_ports=[port for port, is_shut in final if not is_shut],
            views=views,
            together=together,
            largest=LARGEST,
            losses=world.bound.losses,
            naive=options.wrap == "naive",
            acknowledge=options.acknowledge,
            matched=options.matched,
            retransmit=options.retransmit,
            newest=options.newest,
            keep=options.keep,
            effect="nw" if options.newest else "ar",
            before=self.before,
            strike=self.strike,
            shut_by=self.shut_by,
            end=world.end,
            q_other=lambda port: port ^ 1,
            changes_of=lambda port: self._changes.get(port, []),
            notices_of=lambda origin: [notice for notice in self.notices if notice.origin == origin],
            copies_of=lambda notice, port: self._copies_of[notice.id, port],
            copies_to=lambda origin, broker: self._copies_to.get((origin, broker), []),
            copies_into=lambda broker: [
                copy
                for origin in self.origins
                if origin != broker
                for copy in self._copies_to.get((origin, broker), [])
            ],
            ways=self.ways,
            all_ways=self.all_ways,
            dead_epochs=lambda port: [
                epoch for epoch, works in enumerate(self.works) if epoch and not works[port // 2]
            ],
            ports_that_change=self.ports_that_change,
            announcements=self.announcements,
            announceable=lambda broker: sorted(self._announceable[broker]),
        )

    def counterexamples(
        self, wanted: Collection[Fault], limits: SolverLimits, solver: str
    ) -> dict[Fault, RecoveryCounterexample]:
        """Return a counterexample for each requested fault that can occur."""
        session = open_session(solver, self.text(), limits)
        by_fault: dict[Fault, RecoveryCounterexample] = {}
        for fault in wanted:
            model = session.find(fault)
            if model is not None:
                by_fault[fault] = self._counterexample(fault, model)
        return by_fault

    def _number(self, model: SolverModel, name: str, width: int) -> int:
        """Read a bit vector from the Booleans that the template declares for its bits."""
        return sum(1 << bit for bit in model.true([f"{name}_b{bit}" for bit in range(width)]))

    def _counterexample(self, fault: Fault, model: SolverModel) -> RecoveryCounterexample:
        """Convert the solver's model into a counterexample whose steps are sorted by their timestamps."""

        def when(name: str) -> tuple[int, int]:
            return self._number(model, name, self.width), self.ranks[name]

        def holds(name: str) -> bool:
            return bool(model.true([name]))

        timed = [
            (when(self.strike(i + 1)), RecoveryStep("strike", element=element))
            for i, element in enumerate(self.sequence)
        ]
        version: dict[str, int] = {}
        for origin in self.origins:
            sent = sorted(
                (when(f"tc_{notice.id}"), notice)
                for notice in self.notices
                if notice.origin == origin and holds(f"ch_{notice.id}")
            )
            for number, (moment, notice) in enumerate(sent, 1):
                version[notice.id] = number
                timed.append((moment, RecoveryStep("notice", notice.port, origin, number)))
        for copy in self.copies:
            if copy.notice.id not in version:
                continue
            about = (copy.port, copy.notice.origin, version[copy.notice.id])
            arrived, name = holds(f"ar_{copy.id}"), copy.id
            if arrived and self.world.options.retransmit:
                timed.append((when(f"ts_{name}"), RecoveryStep("send", *about)))
            if arrived or (not self.world.options.retransmit and holds(f"lo_{name}")):
                timed.append((when(f"tr_{name}"), RecoveryStep("arrive" if arrived else "lose", *about)))
            if holds(f"aw_{name}") or holds(f"ul_{name}"):
                timed.append(
                    (when(f"tk_{name}"), RecoveryStep("answered" if holds(f"aw_{name}") else "unanswered", *about))
                )
        numbers = [
            self._number(model, f"start_{broker}", 8) if broker in self.origins else 1 for broker in range(self.world.n)
        ]
        timed.sort(key=lambda entry: entry[0])
        return RecoveryCounterexample(fault, tuple(numbers), tuple(step for _, step in timed))


def _subsets(links: Collection[int]) -> list[frozenset[int]]:
    return [frozenset(subset) for count in range(len(links) + 1) for subset in combinations(sorted(links), count)]
