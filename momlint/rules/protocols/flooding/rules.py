"""Runs the bounded check of a topology's recovery protocol, and turns a counterexample into MOM410 with a trace.

`ConvergenceCheck` asks one query for each subnetwork, or *part*, and stops at the first that has a violation. It also
records how each query was decided. A ``world`` is the model of a part, with its own numbers for brokers, links and
colours. `model` explains notices and ports.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.clock import with_timer_paused
from momlint.base.errors import ReplayError, UsageError
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft, Place, RelatedDraft, Witness
from momlint.prove.bounded import CROSS_CHECK_RLIMIT, EXPLORER, SOLVER, BoundedCheck, BoundedCheckTimeout
from momlint.rules.protocols.flooding.explore import explore
from momlint.rules.protocols.flooding.model import (
    FAULTS,
    LARGEST,
    Fault,
    ProtocolOptions,
    RecoveryBound,
    RecoveryCounterexample,
    RecoveryWorld,
    Subnetwork,
    parts,
)
from momlint.rules.protocols.flooding.replay import FinalState, Notice, ReplayedRecoveryStep, replay
from momlint.solvers.sessions import SolverLimits

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.sections.protocols import SimulationEntry
    from momlint.prove.routed.recovery.colours import FailedElements
    from momlint.rules.interface import Request


CODE = "MOM410"

#: z3 resource units for a query.
RLIMIT: Final = 1_000_000_000
#: A model is cross-checked only if it has at most this many sequences of failures and recoveries.
FEW: Final = 20
#: Cross-checks stop after this fraction of the time limit, so that the main search can finish.
SPARE: Final = 1 / 3


class ProtocolViolation(NamedTuple):
    """A violation in a subnetwork, with its counterexample, replayed steps and final state."""

    part: Subnetwork
    trace: RecoveryCounterexample
    replayed: tuple[ReplayedRecoveryStep, ...]
    ending: FinalState


class ConvergenceCheck(BoundedCheck):
    """The check of a topology's recovery protocol."""

    def __init__(self, topology: Topology, setting: WrapSetting, request: Request) -> None:
        super().__init__(request.timeout)
        self.request = request
        self.topology = topology
        self.setting = setting
        self._violations: list[ProtocolViolation] | None = None
        self._colours: tuple[list[str], list[FailedElements]] | None = None

    @property
    def bound(self) -> RecoveryBound:
        """Return the search bound."""
        limits = {name: limit for name, limit in self.request.bound if name in RecoveryBound._fields}
        return RecoveryBound(**limits)

    @property
    def is_whole(self) -> bool:
        """Return whether the whole network fits the bound and need not be split into subnetworks."""
        return len(self.topology.brokers) <= self.bound.brokers

    def colours(self) -> tuple[list[str], list[FailedElements]]:
        """Return the names and failures of the colours.

        Use the declared colours if there are recovery tables, otherwise the planned ones. Raises `UsageError` if a plan
        would have too many colours.
        """
        if self._colours is None:
            self._colours = self._read_colours()
        return self._colours

    def _read_colours(self) -> tuple[list[str], list[FailedElements]]:
        from momlint.prove.routed.recovery.colours import FailedElements, planned_colours

        topology = self.topology
        if topology.recovery_rows is not None or topology.recovery_file is not None:
            failures = [
                FailedElements(tuple(colour.failed_links), tuple(colour.failed_brokers)) for colour in topology.colours
            ]
            return [colour.name for colour in topology.colours], failures
        planned = planned_colours(topology, named=True)
        return [colour.name for colour in planned], [colour.failure for colour in planned]

    def skip_reason(self) -> str | None:
        """Return the reason why the check is skipped, or None if it applies."""
        if any(link.one_way for link in self.topology.links):
            return "a link is one-way, so its sender cannot detect that it has failed"
        if self.topology.incomplete:
            return "part of the topology could not be read"
        if not self.topology.colours_declared and self.topology.tolerate is None:
            return "there are no failure scenarios; declare some, or add `tolerate`"
        try:
            _, failures = self.colours()
        except UsageError:
            return None  # The check itself reports this error as undecided.
        if not any(failure.links or failure.brokers for failure in failures):
            return "no failure scenario contains a failure"
        return None

    def within(self) -> str:
        """Describe the search bound."""
        brokers, failures, losses = self.bound
        where = "" if self.is_whole else phrase("in-subnetworks", brokers=brokers)
        several = "1 failure or recovery" if failures == 1 else f"{failures:,} failures or recoveries"
        if not losses:
            lost: str = phrase("no-lost-message")
        elif losses == 1:
            lost = "1 lost message"
        else:
            lost = f"{losses:,} lost messages"
        return phrase("recovery-bound", where=where, several=several, lost=lost)

    def subject(self) -> str:
        """Describe the query and its bound for MOM901 and MOM902."""
        return phrase("whether-recovery-converges", within=self.within())

    def violations(self) -> list[ProtocolViolation]:
        """Return the violations in the first failing subnetwork. The check runs on the first call."""
        if self._violations is None:
            self._violations = []
            if self.skip_reason() is None:
                with_timer_paused(self._ask)
        return self._violations

    def _ask(self) -> None:
        assert self._violations is not None
        options = ProtocolOptions(wrap="naive" if self.setting.naive else "serial")
        with self._timed():
            try:
                _, failures = self.colours()
                brokers, links = len(self.topology.brokers), self.topology.links
                for part in parts(
                    n=brokers, links=links, failures=failures, options=options, bound=self.bound, tick=self._tick
                ):
                    self._violations += self._replay_all(part, self._decide(part.world))
                    if self._violations:
                        break
            except UsageError as error:
                self.undecided.append((self.subject(), str(error)))

    def _decide(self, world: RecoveryWorld) -> dict[Fault, RecoveryCounterexample]:
        """Find counterexamples with the selected engines. The reported traces do not depend on the engine."""
        self.questions += 1
        if self.request.engine == SOLVER:
            self.engines.add(SOLVER)
            return self._shorten(world, self._solve(world, RLIMIT, self._deadline))
        self.engines.add(EXPLORER)
        counterexamples = explore(world, FAULTS, self._tick, first=True)
        if self.request.engine == "auto" and len(world.sequences()) <= FEW:
            solve = partial(self._solve, world, CROSS_CHECK_RLIMIT, self._deadline - self.seconds * (1 - SPARE))
            # Each engine stops at its first fault, so compare only whether there is one.
            self._cross_check(counterexamples, solve, partial(replay, world), bool)
        return counterexamples

    def _shorten(
        self, world: RecoveryWorld, solved: dict[Fault, RecoveryCounterexample]
    ) -> dict[Fault, RecoveryCounterexample]:
        """Replace the solver's counterexamples with the shorter one of the explicit search, if time allows."""
        if not solved:
            return {}
        try:
            shorter = explore(world, FAULTS, self._tick, first=True)
        except BoundedCheckTimeout:
            return solved
        if not shorter:
            faults = " and ".join(sorted(solved))
            self._disagree(phrase("explorer-finds-nothing", explorer=EXPLORER, solver=SOLVER, found=faults))
        return shorter or solved

    def _solve(self, world: RecoveryWorld, rlimit: int, deadline: float) -> dict[Fault, RecoveryCounterexample]:
        from momlint.rules.protocols.flooding.smt import decide

        limits = SolverLimits(rlimit, deadline, self.seconds)
        return decide(world, FAULTS, limits, self.request.solver, first=True)

    def _replay_all(self, part: Subnetwork, found: dict[Fault, RecoveryCounterexample]) -> list[ProtocolViolation]:
        violations = []
        for trace in found.values():
            try:
                replayed, ending = replay(part.world, trace)
            except ReplayError as error:
                self._disagree(phrase("trace-not-replayed", why=error))
                continue
            violations.append(ProtocolViolation(part, trace, tuple(replayed), ending))
        return violations


def drafts(case: ConvergenceCheck) -> Iterator[Draft]:
    """Yield a finding for the topology's first violation, if any."""
    violations = case.violations()
    if violations:
        yield _FindingBuilder(case, violations[0]).draft()


class _FindingBuilder:
    """Describes one violation. It translates the subnetwork's broker, link and colour numbers back to names."""

    def __init__(self, case: ConvergenceCheck, violation: ProtocolViolation) -> None:
        self.case, self.violation, self.part = case, violation, violation.part
        self.world = violation.part.world
        self.colours, _ = case.colours()

    def draft(self) -> Draft:
        """Build the finding, located at `wrap: naive` if present and otherwise at the colours."""
        case = self.case
        places = case.topology.section_places
        sections = [name for name in ("failures.recovery", "failures.colours", "failures.tolerate") if name in places]
        place = places[sections[0]] if sections else case.topology.place
        naive = case.setting.place
        trace = (*self._lines(), self._final_state_line())
        message = phrase("recovery-diverges", summary=self._summary())
        if naive:
            advice = "use `wrap: serial`, which compares sequence numbers correctly after they wrap around"
        else:
            advice = (
                "add a failure scenario for each failure in the trace, and one for their combination (`momlint plan`)"
            )
        return Draft(
            CODE,
            naive or place,
            message,
            help=advice,
            witness=Witness(trace=trace),
            label=case.within(),
            related=self._related(place) if naive else [],
            data={
                "fault": self.violation.trace.fault,
                "concerned": tuple(self.broker(broker) for broker in self._concerned()),
                "holds": tuple(self._colour(self.violation.ending.colours[broker]) for broker in self._concerned()),
                **case.bound._asdict(),
            },
        )

    def _related(self, place: Place) -> list[RelatedDraft]:
        return [RelatedDraft(place, "brokers select their routing table by these failure scenarios")]

    # -- names --------------------------------------------------------------------------------------------------------

    def broker(self, number: int) -> str:
        """Return the name of a broker in the subnetwork."""
        return self.case.topology.brokers[self.part.brokers[number]].id

    def link(self, number: int) -> str:
        """Return the name of a link in the subnetwork."""
        return self.case.topology.links[self.part.links[number]].id

    def _colour(self, number: int | None) -> str:
        return "" if number is None else self.colours[self.part.colours[number]]

    def _port(self, port: int) -> tuple[str, str]:
        """Return the names of the brokers at the near and far ends of a port's link."""
        return self.broker(self.world.end(port)), self.broker(self.world.end(port ^ 1))

    def _notice(self, notice: Notice) -> str:
        return f"notice {notice.number} of {self.broker(notice.origin)}"

    # -- sentences ----------------------------------------------------------------------------------------------------

    def _concerned(self) -> list[int]:
        """Return the brokers that the finding names.

        These are the two ends of an unacknowledged notice, or one broker for each colour in a component that disagrees,
        or the first broker with a wrong colour.
        """
        ending = self.violation.ending
        if self.violation.trace.fault == "waiting":
            port = ending.waiting[0][0]
            return [self.world.end(port), self.world.end(port ^ 1)]
        for part in ending.parts:
            first = {ending.colours[broker]: broker for broker in reversed(part)}
            if len(first) > 1:
                return sorted(first.values())
        violation = zip(ending.right, ending.colours, strict=True)
        return [broker for broker, (expected, held) in enumerate(violation) if expected not in (None, held)][:1]

    def _summary(self) -> str:
        ending, brokers = self.violation.ending, self._concerned()
        if self.violation.trace.fault == "waiting":
            return phrase(
                "waits-for-acknowledgement", broker=self.broker(brokers[0]), other_broker=self.broker(brokers[1])
            )
        broker, colour = self.broker(brokers[0]), self._colour(ending.colours[brokers[0]])
        if len(brokers) > 1:
            other, other_colour = self.broker(brokers[1]), self._colour(ending.colours[brokers[1]])
            return phrase("colours-never-agree", broker=broker, colour=colour, other=other, other_colour=other_colour)
        right = self._colour(ending.right[brokers[0]])
        return phrase("colour-never-switches", broker=broker, colour=colour, right=right)

    def _final_state_line(self) -> str:
        ending = self.violation.ending
        if self.violation.trace.fault == "waiting":
            port, notice = ending.waiting[0]
            sender, receiver = self._port(port)
            return f"final state: {sender} waits for {receiver} to acknowledge {self._notice(notice)}"
        held = [
            f"{self.broker(broker)} in scenario {self._colour(colour)}"
            for broker, colour in enumerate(ending.colours)
            if colour is not None
        ]
        return f"final state: {listed(held, plain=True)}"

    def _lines(self) -> Iterator[str]:
        """Yield the trace: a line for each broker whose sequence number wraps around, and then the steps."""
        replayed = self.violation.replayed
        down: set[object] = set()
        numbers = self.violation.trace.numbers
        origins = dict.fromkeys(
            entry.notice.origin for entry in replayed if entry.step.kind == "notice" and entry.notice
        )
        for origin in origins:
            notices = sum(entry.step.kind == "notice" and entry.step.origin == origin for entry in replayed)
            if numbers[origin] + notices > LARGEST:
                yield f"the last notice of {self.broker(origin)} had number {numbers[origin]}; the largest is {LARGEST}"
        for number, replayed_step in enumerate(replayed):
            step = replayed_step.step
            if step.kind == "strike":
                assert step.element is not None
                down ^= {step.element}
                name = self.link(step.element.number) if step.element.is_link else self.broker(step.element.number)
                yield f"{name} {'fails' if step.element in down else 'works again'}"
                continue
            assert replayed_step.notice is not None
            sender, receiver = self._port(step.port)
            notice_name = self._notice(replayed_step.notice)
            if step.kind == "notice":
                yield self._detection_line(replayed_step, sender)
            elif step.kind == "send":
                after = replayed[number + 1].step if number + 1 < len(replayed) else step
                # An immediate arrival needs no separate line for the send.
                if after != step._replace(kind="arrive"):
                    yield f"{sender} sends {notice_name} to {receiver}; the notice is delayed"
            elif step.kind == "arrive":
                if replayed_step.news:
                    remark = ""
                elif receiver == self.broker(replayed_step.notice.origin):
                    remark = ", its own"
                else:
                    remark = ", ignored as stale"
                yield f"{sender} → {receiver}: {notice_name}{remark}"
            elif step.kind == "lose":
                yield f"{sender} → {receiver}: {notice_name} is lost"
            else:
                lost = " is lost" if step.kind == "unanswered" else ""
                yield f"{receiver} → {sender}: acknowledgement of {notice_name}{lost}"

    def _detection_line(self, replayed_step: ReplayedRecoveryStep, sender: str) -> str:
        assert replayed_step.notice is not None
        link = self.link(replayed_step.step.port // 2)
        dead = sorted(self.link(link) for link in replayed_step.notice.dead)
        state = "dead" if self._marks_link_dead(replayed_step) else "alive again"
        content = f"{counted(len(dead), 'dead link')}, {listed(dead, plain=True)}" if dead else "no dead link"
        return f"{sender} marks {link} as {state}, notice {replayed_step.notice.number}: {content}"

    def _marks_link_dead(self, replayed_step: ReplayedRecoveryStep) -> bool:
        """Return whether a broker marks its link as down in this step, rather than as up again."""
        # The detections at one port alternate between dead and alive, starting with dead.
        before = 0
        for other in self.violation.replayed:
            if other is replayed_step:
                break
            before += other.step.kind == "notice" and other.step.port == replayed_step.step.port
        return before % 2 == 0


class WrapSetting(NamedTuple):
    """The `wrap` setting of the `simulation` section. `place` is its location if it is `naive`."""

    naive: bool
    place: Place | None


def setting_of(loaded: LoadedTopology) -> WrapSetting:
    """Read how the topology compares sequence numbers. The default is `serial`."""
    from momlint.model.topology import places as simulation_places

    for document, checked in enumerate(loaded.checked):
        section: SimulationEntry | None = None if checked.model is None else checked.model.simulation
        if section is not None and section.pcrt is not None:
            naive = section.pcrt.wrap == "naive"
            return WrapSetting(naive, simulation_places.pcrt_wrap(document) if naive else None)
    return WrapSetting(naive=False, place=None)
