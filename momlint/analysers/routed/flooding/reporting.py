"""Turn a counterexample of the recovery protocol into a MOM410 finding with a trace."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.flooding.queries import ConvergenceCheck, ProtocolViolation
from momlint.analysers.routed.flooding.replay import Notice, ReplayedRecoveryStep
from momlint.analysers.routed.flooding.world import LARGEST
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft, Place, RelatedDraft, Witness

CODE = "MOM410"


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
