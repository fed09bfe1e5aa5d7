"""Replay a counterexample of the recovery protocol to validate it before it is reported.

This interpreter follows docs/routed/simulate-traffic.md without any state-space reduction. It shares only the data
model with the search engines. `model` describes the kinds of step.

A *port* is one end of a link: ``port // 2`` is the link and ``port ^ 1`` is the other end. A broker *shuts* a port when
it detects that the link is dead.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.base.errors import ReplayError
from momlint.rules.protocols.flooding.model import (
    LARGEST,
    ProtocolElement,
    RecoveryCounterexample,
    RecoveryStep,
    RecoveryWorld,
)


@dataclass(slots=True)
class Notice:
    """A broker's announcement of its dead links, with a sequence number."""

    origin: int
    version: int
    number: int
    dead: frozenset[int]


@dataclass(slots=True)
class _Message:
    """A notice or acknowledgement in transit. For both, `port` is the port that sent the notice."""

    notice: Notice
    port: int
    is_answer: bool


@dataclass(slots=True)
class _Broker:
    """A broker's state.

    For each origin, `numbers` holds the newest sequence number and `beliefs` the dead links. `waiting` maps (port,
    origin) to the notice that is not yet acknowledged. `notices` holds the broker's own announcements.
    """

    numbers: list[int]
    beliefs: list[frozenset[int]]
    shut: set[int] = field(default_factory=set)
    waiting: dict[tuple[int, int], Notice] = field(default_factory=dict)
    notices: list[Notice] = field(default_factory=list)


class ReplayedRecoveryStep(NamedTuple):
    """A replayed step, its notice, and whether that notice was new to the receiver."""

    step: RecoveryStep
    notice: Notice | None
    news: bool


class FinalState(NamedTuple):
    """The final state of a run.

    - `colours`: each broker's colour, or None if the broker has failed.
    - `right`: each broker's correct colour. None if no colour matches what it can know; then only agreement matters.
    - `parts`: the connected components.
    - `planned`: whether a colour matches the actual failures.
    - `waiting`: the (port, notice) pairs that are never acknowledged.
    """

    colours: tuple[int | None, ...]
    right: tuple[int | None, ...]
    parts: tuple[tuple[int, ...], ...]
    planned: bool
    waiting: tuple[tuple[int, Notice], ...]


class ProtocolRun:
    """One execution of the recovery protocol."""

    def __init__(self, world: RecoveryWorld, numbers: tuple[int, ...]) -> None:
        self.world = world
        self.brokers = [_Broker(list(numbers), [frozenset()] * world.n) for _ in range(world.n)]
        self.failed: set[ProtocolElement] = set()
        self.in_transit: list[_Message] = []
        #: The counts of failures and recoveries, of lost messages, and of all steps.
        self.struck = 0
        self.lost = 0
        self.done = 0

    def _require(self, holds: bool, step: RecoveryStep, reason: str) -> None:
        if not holds:
            raise ReplayError(f"step {self.done}, {step.kind} of {step.origin}.{step.version}: {reason}")

    def carries(self, port: int) -> bool:
        """Return whether the port's link is up."""
        link = port // 2
        ends = self.world.links[link]
        return not self.failed & {
            ProtocolElement(is_link=True, number=link),
            ProtocolElement(is_link=False, number=ends[0]),
            ProtocolElement(is_link=False, number=ends[1]),
        }

    def do(self, step: RecoveryStep) -> ReplayedRecoveryStep:
        """Execute one step. Raises `ReplayError` if the step is not enabled."""
        self.done += 1
        notice, news = None, False
        if step.kind == "strike":
            self._strike(step)
        elif step.kind == "notice":
            notice = self._notice(step)
        elif step.kind == "send":
            notice = self._send(step)
        else:
            is_answer = step.kind in ("answered", "unanswered")
            message = next(
                (candidate for candidate in self.in_transit if self._matches(candidate, step, is_answer)), None
            )
            self._require(message is not None, step, "the message is not in transit")
            assert message is not None
            notice = message.notice
            self.in_transit.remove(message)
            if step.kind == "arrive":
                news = self._arrive(message)
            elif step.kind == "answered":
                self._answered(message)
            else:
                self.lost += 1
                is_retransmitted = step.kind == "lose" and self.world.options.retransmit
                is_allowed = not is_retransmitted and self.lost <= self.world.bound.losses
                self._require(is_allowed, step, "too many messages are lost")
        return ReplayedRecoveryStep(step, notice, news)

    @staticmethod
    def _matches(message: _Message, step: RecoveryStep, is_answer: bool) -> bool:
        identity = (message.port, message.notice.origin, message.notice.version, message.is_answer)
        return identity == (step.port, step.origin, step.version, is_answer)

    def _strike(self, step: RecoveryStep) -> None:
        """Fail or restore an element. The messages on a dead link are lost."""
        self.struck += 1
        self._require(self.struck <= self.world.bound.failures, step, "there are more failures than `--bound` allows")
        self._require(step.element in self.world.elements, step, "the element cannot fail")
        assert step.element is not None
        self.failed ^= {step.element}
        self.in_transit = [message for message in self.in_transit if self.carries(message.port)]

    def _notice(self, step: RecoveryStep) -> Notice:
        """Let a broker detect a link change, and queue its new notice on all its ports."""
        broker_id = self.world.end(step.port)
        broker = self.brokers[broker_id]
        shut = step.port in broker.shut
        self._require(
            ProtocolElement(is_link=False, number=broker_id) not in self.failed, step, "its broker has failed"
        )
        self._require(self.carries(step.port) == shut, step, "the link state has not changed")
        if shut:
            broker.shut.remove(step.port)
        else:
            broker.shut.add(step.port)
            if not self.world.options.keep:
                broker.waiting = {key: queued for key, queued in broker.waiting.items() if key[0] != step.port}
        number = broker.numbers[broker_id] + 1 if broker.numbers[broker_id] < LARGEST else 1
        broker.numbers[broker_id] = number
        dead = self.world.announced(broker_id, frozenset(port // 2 for port in broker.shut))
        notice = Notice(broker_id, len(broker.notices) + 1, number, dead)
        self._require(
            (step.origin, step.version) == (broker_id, notice.version),
            step,
            "the failure notice has an unexpected version",
        )
        broker.notices.append(notice)
        for port in self.world.ports[broker_id]:
            self._enqueue(port, notice)
        # Without retransmission, a port that reopens sends its other queued notices once.
        if shut and not self.world.options.retransmit:
            for (port, _), other in broker.waiting.items():
                if port == step.port and other is not notice:
                    self.in_transit.append(_Message(other, port, is_answer=False))
        return notice

    def _enqueue(self, port: int, notice: Notice) -> None:
        broker = self.brokers[self.world.end(port)]
        is_open = port not in broker.shut
        if is_open or self.world.options.keep:
            broker.waiting[port, notice.origin] = notice
        if is_open and not self.world.options.retransmit and self.carries(port):
            self.in_transit.append(_Message(notice, port, is_answer=False))

    def _send(self, step: RecoveryStep) -> Notice:
        broker = self.brokers[self.world.end(step.port)]
        notice = broker.waiting.get((step.port, step.origin))
        self._require(
            notice is not None and notice.version == step.version, step, "the failure notice is not waiting to be sent"
        )
        self._require(self.world.options.retransmit, step, "retransmission is disabled")
        self._require(step.port not in broker.shut and self.carries(step.port), step, "the link is dead")
        assert notice is not None
        self.in_transit.append(_Message(notice, step.port, is_answer=False))
        return notice

    def _is_new(self, broker: int, notice: Notice) -> bool:
        if broker == notice.origin:
            return False
        known = self.brokers[broker].numbers[notice.origin]
        if self.world.options.wrap == "naive":
            return notice.number > known
        # Serial number arithmetic, as in RFC 1982.
        ahead = notice.number - known if notice.number >= known else notice.number - known + LARGEST
        return 1 <= ahead <= LARGEST // 2

    def _arrive(self, message: _Message) -> bool:
        """Deliver a notice, acknowledge it, and forward it if it is new. Return whether it was new."""
        notice = message.notice
        receiving_port = message.port ^ 1
        broker_id = self.world.end(receiving_port)
        news = self._is_new(broker_id, notice)
        acknowledge = self.world.options.acknowledge
        if acknowledge == "always" or (acknowledge == "new" and news):
            self.in_transit.append(_Message(notice, message.port, is_answer=True))
        if news:
            self.brokers[broker_id].numbers[notice.origin] = notice.number
            for port in self.world.ports[broker_id]:
                if port != receiving_port:
                    self._enqueue(port, notice)
        if broker_id != notice.origin and (news or not self.world.options.newest):
            self.brokers[broker_id].beliefs[notice.origin] = notice.dead
        return news

    def _answered(self, message: _Message) -> None:
        broker = self.brokers[self.world.end(message.port)]
        key = (message.port, message.notice.origin)
        waiting = broker.waiting.get(key)
        if waiting is not None and (waiting is message.notice or not self.world.options.matched):
            del broker.waiting[key]

    def ending(self) -> FinalState:
        """Return the final state. Raises `ReplayError` if steps are still pending."""
        last = RecoveryStep("arrive")
        self._require(not self.in_transit, last, "a message is still in transit")
        waiting = []
        for broker_id, broker in enumerate(self.brokers):
            if ProtocolElement(is_link=False, number=broker_id) in self.failed:
                continue
            for port in self.world.ports[broker_id]:
                self._require(self.carries(port) != (port in broker.shut), last, "a link change is undetected")
            for (port, _), notice in broker.waiting.items():
                if port not in broker.shut:
                    self._require(not self._would_help(port, notice), last, "a retransmission is pending")
                    waiting.append((port, notice))
        colours, right, parts = self._colours()
        dead = frozenset(link for link in range(len(self.world.links)) if not self.carries(2 * link))
        planned = self.world.colours.exactly(dead) is not None
        return FinalState(tuple(colours), tuple(right), parts, planned, tuple(waiting))

    def _would_help(self, port: int, notice: Notice) -> bool:
        """Return whether retransmitting the notice would change any state."""
        options = self.world.options
        if not options.retransmit:
            return False
        receiver = self.world.end(port ^ 1)
        differs = receiver != notice.origin and self.brokers[receiver].beliefs[notice.origin] is not notice.dead
        return options.acknowledge == "always" or self._is_new(receiver, notice) or (not options.newest and differs)

    def _colours(self) -> tuple[list[int | None], list[int | None], tuple[tuple[int, ...], ...]]:
        """Return the `colours`, `right` and `parts` of the `FinalState`."""
        world = self.world
        colours: list[int | None] = [None] * world.n
        right: list[int | None] = [None] * world.n
        parts = []
        for broker_id, broker in enumerate(self.brokers):
            if ProtocolElement(is_link=False, number=broker_id) in self.failed:
                continue
            own_links = world.own[broker_id]
            view = frozenset(port // 2 for port in broker.shut).union(
                *(belief - own_links for other, belief in enumerate(broker.beliefs) if other != broker_id)
            )
            colours[broker_id] = world.colours.of(view)
            part = self._connected(broker_id)
            if part[0] == broker_id:
                parts.append(part)
            # The broker can learn the state of these links. For the others, its last information counts as correct.
            seen = {link for other in part for link in world.own[other]}
            dead = {link for link in seen if not self.carries(2 * link)}
            right[broker_id] = world.colours.exactly(frozenset(dead | (view - seen)))
        return colours, right, tuple(parts)

    def _connected(self, start: int) -> tuple[int, ...]:
        reached = [start]
        for broker in reached:
            for port in self.world.ports[broker]:
                other = self.world.end(port ^ 1)
                if self.carries(port) and other not in reached:
                    reached.append(other)
        return tuple(sorted(reached))


def replay(world: RecoveryWorld, trace: RecoveryCounterexample) -> tuple[list[ReplayedRecoveryStep], FinalState]:
    """Replay a counterexample and return its steps and final state. Raises `ReplayError` if it is invalid."""
    run = ProtocolRun(world, trace.numbers)
    replayed = [run.do(step) for step in trace.steps]
    ending = run.ending()
    if trace.fault == "waiting":
        wrong = bool(ending.waiting)
    else:
        differ = any(len({ending.colours[broker] for broker in part}) > 1 for part in ending.parts)
        is_incorrect = any(
            expected not in (None, held) for expected, held in zip(ending.right, ending.colours, strict=True)
        )
        wrong = ending.planned and (differ or is_incorrect)
    if not wrong:
        raise ReplayError(f"after {len(replayed)} steps, the replay does not show the reported fault: {ending}")
    return replayed, ending
