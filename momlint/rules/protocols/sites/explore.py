"""Searches all interleavings within the bound, breadth first, for a shortest counterexample to each failover fault.

`explore` searches each slice of the problem (see `steps`). `Choices` lists the protocol steps and broker failures that
can happen next. `Effects` applies one to a state, and detects the violations that it causes.

A site has one active broker at a time. Its *term* numbers those brokers from 0, and rises with each failover. A term of
-1 selects the active broker. A *slow* broker has been replaced because it was suspected, but can still send.

One *move* of the search is a choice, followed by all steps whose timing cannot matter (`Effects.settle`). In
particular, a site that cannot fail takes its steps immediately. This loses no behaviour, because a site that waits is
equivalent to a delayed message.

Duplicates, wrong orders and reused numbers show in the step that causes them. A loss shows only in a *settled* state,
in which no move *must* still happen. Failures and the sends of a slow broker need never happen.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterator
from itertools import combinations, permutations
from typing import Literal

from momlint.rules.protocols.sites.model import (
    CLIENT,
    FAULTS,
    FailoverCounterexample,
    FailoverModel,
    FailoverStep,
    Fault,
    Tick,
)
from momlint.rules.protocols.sites.steps import (
    Counter,
    EventCopy,
    FailoverState,
    FaultInstance,
    SiteBrokerState,
    Slice,
    SliceModel,
    slices,
    take_step,
)

__all__ = ["explore"]


def explore(
    world: FailoverModel, wanted: Collection[Fault] = FAULTS, tick: Tick = lambda: None, *, first: bool = False
) -> dict[Fault, FailoverCounterexample]:
    """Return a counterexample with the fewest events for each requested fault that can occur.

    With `first`, stop at the first counterexample. Exceptions from `tick` propagate.
    """
    counterexamples: dict[Fault, FailoverCounterexample] = {}
    for part in slices(world, pairs_only=set(wanted) == {"order"} and world.order == "total"):
        open_faults = [fault for fault in wanted if fault not in counterexamples]
        if not open_faults:
            break
        tick()
        search = _Search(world, part, open_faults, tick)
        search.run(first=first)
        counterexamples |= search.found
        if counterexamples and first:
            break
    return counterexamples


class _Search:
    """A breadth-first search of one failover scenario. `found` holds the first counterexample of each fault."""

    def __init__(self, world: FailoverModel, part: Slice, wanted: list[Fault], tick: Tick) -> None:
        self.model = SliceModel(world, part)
        self.choices = Choices(self.model)
        self.effects = Effects(self.model)
        self.wanted, self.tick = wanted, tick
        self.found: dict[Fault, FailoverCounterexample] = {}
        self.states = 0
        #: The predecessor of each state, and the steps from there.
        self._come_from: dict[FailoverState, tuple[FailoverState | None, tuple[FailoverStep, ...]]] = {}

    def run(self, first: bool = False) -> None:
        """Search until the states run out or every fault is found. With `first`, stop at the first fault."""
        enough = 1 if first else len(self.wanted)
        start = FailoverState(
            tuple((SiteBrokerState(),) for _ in self.model.sites), tuple(() for _ in self.model.watched)
        )
        self.effects.steps, self.effects.violations = [], []
        for event, home in enumerate(self.model.homes):
            if not self.model.publishes_late(home):
                start = self.effects.publish(start, event)
        start = self.effects.settle(start)
        come_from = self._come_from
        come_from[start] = None, tuple(self.effects.steps)
        self._note(start, [])
        waiting = deque([start])
        while waiting and len(self.found) < enough:
            state = waiting.popleft()
            self.states += 1
            if self.states % 64 == 0:
                self.tick()
            settled = True
            for must, after, steps, violations in self._successors(state):
                settled = settled and not must
                if after not in come_from:
                    come_from[after] = state, steps
                    waiting.append(after)
                if violations:
                    self._record_violations(violations, state, steps)
            if settled and "lost" in self.wanted and "lost" not in self.found:
                self._note(state, self._missing(state))

    def _note(self, state: FailoverState, violations: list[FaultInstance]) -> None:
        """Record the `violations` of a state, and any that `effects` still holds."""
        if violations or self.effects.violations:
            self._record_violations(violations + self.effects.violations, state, ())
        self.effects.violations = []

    def _missing(self, state: FailoverState) -> list[FaultInstance]:
        """Return a loss for each event that a subscriber lacks in a state in which no step has to happen."""
        return [
            ("lost", (event,), (subscriber,))
            for subscriber, got in zip(self.model.watched, state.got, strict=True)
            for event, (_, topic) in enumerate(self.model.script)
            if topic in self.model.world.members[subscriber].subscribes and event not in got
        ]

    def _record_violations(
        self, violations: list[FaultInstance], state: FailoverState, last: tuple[FailoverStep, ...]
    ) -> None:
        """Store a counterexample for each new fault: the steps that lead to `state`, followed by `last`."""
        for fault, events, subscribers in violations:
            if fault in self.wanted and fault not in self.found:
                parts = [last]
                at: FailoverState | None = state
                while at is not None:
                    at, steps = self._come_from[at]
                    parts.append(steps)
                taken_steps = tuple(step for steps in reversed(parts) for step in steps)
                self.found[fault] = FailoverCounterexample(fault, self.model.script, taken_steps, events, subscribers)

    def _successors(
        self, state: FailoverState
    ) -> Iterator[tuple[bool, FailoverState, tuple[FailoverStep, ...], list[FaultInstance]]]:
        """Yield each successor as (whether the step must eventually happen, state, steps taken, violations)."""
        for must, steps in self.choices.enabled(state):
            self.effects.steps, self.effects.violations = [], []
            after = state
            for step in steps:
                after = self.effects.apply(after, step)
            # A failure can enable acknowledgements or sends at any site.
            failed = any(step.kind in ("crash", "suspect") for step in steps)
            senders = {step.other for step in steps if step.kind == "take"} - {CLIENT}
            touched = {step.site for step in steps} | senders
            after = self.effects.settle(after, None if failed else touched)
            yield must, after, tuple(self.effects.steps), self.effects.violations
        self.effects.violations = []


class Choices:
    """Lists the protocol steps that are possible in a state."""

    def __init__(self, model: SliceModel) -> None:
        self.model = model

    def enabled(self, state: FailoverState) -> Iterator[tuple[bool, list[FailoverStep]]]:
        """Yield each action that can happen next, as whether it must eventually happen and its protocol steps."""
        for steps in self._moves(state):
            yield True, steps
        for site, terms in zip(self.model.sites, state.brokers, strict=True):
            for late in range(len(terms) - 1):
                if (site, late) in state.slow:
                    for event, next_site in self.model.unsent(state, site, late):
                        yield False, [FailoverStep("send", event, site, late, next_site)]
        if state.failures < self.model.budget:
            for site, last_term in self.model.failing.items():
                if self.model.term(state, site) < last_term:
                    for steps in self._failures(state, site):
                        yield False, steps

    def _moves(self, state: FailoverState) -> Iterator[list[FailoverStep]]:
        """Yield the enabled steps that involve no failure."""
        for event, home in enumerate(self.model.homes):
            if event not in state.published and self.model.follows(event, state.published):
                yield [FailoverStep("publish", event, home, self.model.term(state, home))]
        for copy in sorted(state.copies):
            if self.model.can_take(state, copy):
                yield [take_step(copy)]
        if self.model.processes_late():
            for site in self.model.sites:
                for event in self.model.numberable(state, site):
                    yield [FailoverStep("number", event, site, self.model.term(state, site))]
        for site, last_term in self.model.failing.items():
            term = self.model.term(state, site)
            # `Effects.settle` takes the steps of a site that cannot fail again.
            if term >= last_term:
                continue
            if self.model.processes_late() and state.failures < self.model.budget:
                yield from ([step] for step in self.model.processing_steps(state, site))
            for event, next_site in self.model.unsent(state, site, term):
                # Send and receive in one move. A copy in transit differs from an unsent one only when the sender fails,
                # and `_failures` covers that case.
                sent = FailoverStep("send", event, site, term, next_site)
                yield [
                    sent,
                    FailoverStep(
                        kind="take",
                        event=event,
                        site=next_site,
                        term=self.model.term(state, next_site),
                        other=site,
                        other_term=term,
                    ),
                ]

    def _failures(self, state: FailoverState, site: int) -> Iterator[list[FailoverStep]]:
        """Yield each way in which a site's active broker can fail.

        Each lists the sends and acknowledgements that the broker completes first.
        """
        term = self.model.term(state, site)
        kinds: tuple[Literal["crash", "suspect"], ...] = ("crash", "suspect") if self.model.budget > 1 else ("crash",)
        acks = [
            ack_steps for event in self.model.events_at(state, site) if (ack_steps := self._acks(state, site, event))
        ]
        if self.model.safe.early:
            # The broker can receive and acknowledge an event, then fail before processing it.
            coming = [copy for copy in sorted(state.copies) if copy.site == site and self.model.can_take(state, copy)]
            acks += [[take_step(copy), FailoverStep("ack", copy.event, site, term)] for copy in coming]
        # If only a loss is possible, try only the worst crash: the broker acknowledges all it can, and sends nothing.
        if self.model.is_monotonic():
            worst = [step for steps in self._sends_in_transit(state, site) for step in steps]
            worst += [step for steps in acks for step in steps]
            yield [*dict.fromkeys(worst), FailoverStep("crash", site=site, term=term)]
            return
        unsent = self.model.unsent(state, site, term)
        # The order of the sends matters only on ordered channels.
        orders = permutations if self.model.safe.ordered else combinations
        for count in range(len(unsent) + 1):
            for sent in orders(unsent, count):
                sends = [FailoverStep("send", event, site, term, next_site) for event, next_site in sent]
                for acked in _subsets(acks):
                    taken_steps = list(dict.fromkeys(step for steps in acked for step in steps))
                    for late in self._sends_in_transit(state, site):
                        for kind in kinds:
                            yield [*sends, *late, *taken_steps, FailoverStep(kind, site=site, term=term)]

    def _sends_in_transit(self, state: FailoverState, site: int) -> Iterator[list[FailoverStep]]:
        """Yield each combination of events that can be lost in transit when the receiving broker fails."""
        if self.model.safe.retransmit:
            yield []  # The sender would repeat them.
            return
        coming = [
            FailoverStep("send", event, other, self.model.term(state, other), site)
            for other in self.model.failing
            for event, next_site in self.model.unsent(state, other, self.model.term(state, other))
            if next_site == site
        ]
        for subset in _subsets([[step] for step in coming]):
            yield [step for steps in subset for step in steps]

    def _acks(self, state: FailoverState, site: int, event: int) -> list[FailoverStep] | None:
        """Return the steps that let this site acknowledge the event, or None if it cannot yet.

        They start with the acknowledgements of the downstream sites. The list is empty if it has already acknowledged.
        """
        broker, term = self.model.active(state, site), self.model.term(state, site)
        if all(copy.event != event for copy in broker.taken):
            return None
        if event in broker.acked:
            return []
        taken_steps = []
        if not self.model.safe.early:
            if not self.model.is_processed(state, site, event):
                return None
            for next_site in self.model.downstream(state, site, event):
                if (event, next_site) in broker.heard:
                    continue
                next_broker = self.model.active(state, next_site)
                if all(
                    (copy.event, copy.source, copy.source_term) != (event, site, term) for copy in next_broker.taken
                ):
                    return None
                before = self._acks(state, next_site, event)
                if before is None:
                    return None
                taken_steps += before
        return [*taken_steps, FailoverStep("ack", event, site, term)]


def _subsets(parts: list[list[FailoverStep]]) -> Iterator[tuple[list[FailoverStep], ...]]:
    for count in range(len(parts) + 1):
        yield from combinations(parts, count)


class Effects:
    """Applies protocol steps and records the delivery violations that they cause.

    The caller resets `steps` and `violations` before each move.
    """

    def __init__(self, model: SliceModel) -> None:
        self.model = model
        self.steps: list[FailoverStep] = []
        self.violations: list[FaultInstance] = []

    def settle(self, state: FailoverState, touched: set[int] | None = None) -> FailoverState:
        """Run all protocol steps whose timing cannot affect the result.

        A site that can still fail postpones forwarding. `touched` holds the sites to start from, and None means all.
        """
        waiting = list(self.model.sites) if touched is None else sorted(touched)
        while True:
            while waiting:
                site = waiting[-1]
                step = self._immediate_step(state, site)
                if step is None:
                    waiting.pop()
                    continue
                state = self.apply(state, step)
                if step.kind == "ack":
                    # The upstream site may now have all the acknowledgements it needs.
                    before = self.model.before[step.event][site]
                    if before != CLIENT:
                        waiting.append(before)
            copy = self._immediate_arrival(state)
            if copy is None:
                return state
            before = self.model.before[copy.event][copy.site]
            state = self.apply(state, take_step(copy))
            waiting = [copy.site] if before == CLIENT else [before, copy.site]

    def _immediate_arrival(self, state: FailoverState) -> EventCopy | None:
        """Return an event in transit that can arrive at once without affecting the result, or None."""
        for copy in sorted(state.copies):
            if not self.model.can_take(state, copy):
                continue
            if self._is_timing_irrelevant(state, copy) or self._is_known(state, copy):
                return copy
        return None

    def _is_timing_irrelevant(self, state: FailoverState, copy: EventCopy) -> bool:
        """Return whether an event in transit has the same effect whenever it arrives.

        With replicated counters, sequence numbers are unique. A site's deliveries then depend only on which copies
        arrive. Timing still matters to a broker that can fail, and to the assignment of numbers.
        """
        if not self.model.is_monotonic():
            return False
        if state.failures < self.model.budget and copy.term < self.model.failing.get(copy.site, 0):
            return False
        if self.model.world.numbering == "publisher":
            return True
        # The order of arrival assigns numbers at a publisher's site, and where per-link numbering merges two sources.
        sources = {before[copy.site] for before in self.model.before if copy.site in before}
        return copy.source != CLIENT and (self.model.total or len(sources) == 1)

    def _is_known(self, state: FailoverState, copy: EventCopy) -> bool:
        """Return whether the receiving broker already has an equivalent copy of the event."""
        return copy.term == self.model.term(state, copy.site) and any(
            (other.event, other.numbers) == (copy.event, copy.numbers)
            and (other.source == copy.source or self.model.world.numbering != "link")
            for other in self.model.active(state, copy.site).taken
        )

    def _immediate_step(self, state: FailoverState, site: int) -> FailoverStep | None:
        """Return a step that a site can take at once without affecting the result, or None."""
        broker = self.model.active(state, site)
        if not broker.taken:
            return None
        term = self.model.term(state, site)
        if not self.model.processes_late() and (events := self.model.numberable(state, site)):
            return FailoverStep("number", events[0], site, term)
        may_fail = state.failures < self.model.budget and term < self.model.failing.get(site, 0)
        if not (may_fail and self.model.processes_late()):
            steps = self.model.processing_steps(state, site)
            if steps:
                return steps[0]
        if may_fail:
            return None  # The broker may fail before it forwards or acknowledges, so `Choices` tries each order.
        if unsent := self.model.unsent(state, site, term):
            event, next_site = unsent[0]
            return FailoverStep("send", event, site, term, next_site)
        # Acknowledgements only decide what is retransmitted after a failure, so skip them after the last failure.
        if state.failures < self.model.budget:
            for event in self.model.events_at(state, site):
                if event not in broker.acked and self._is_done(state, site, event):
                    return FailoverStep("ack", event, site, term)
        return None

    def _is_done(self, state: FailoverState, site: int, event: int) -> bool:
        """Return whether the active broker of a site may acknowledge an event."""
        broker = self.model.active(state, site)
        return self.model.safe.early or (
            self.model.is_processed(state, site, event)
            and all((event, next_site) in broker.heard for next_site in self.model.downstream(state, site, event))
        )

    def apply(self, state: FailoverState, step: FailoverStep) -> FailoverState:
        """Apply one step and return the new state."""
        if step.kind == "publish":
            return self.publish(state, step.event)
        self.steps.append(step)
        if step.kind == "take":
            return self._take(state, step)
        if step.kind == "number":
            return self._number(state, step)
        if step.kind == "turn":
            return self._turn(state, step)
        if step.kind == "send":
            return self._send(state, step)
        if step.kind == "ack":
            return self._ack(state, step.event, step.site)
        return self._fail(state, step)

    def _with(self, state: FailoverState, site: int, broker: SiteBrokerState, term: int = -1) -> FailoverState:
        """Return the state with one broker of a site replaced."""
        index = self.model.at[site]
        terms = list(state.brokers[index])
        terms[term] = broker
        return state._replace(brokers=(*state.brokers[:index], tuple(terms), *state.brokers[index + 1 :]))

    def publish(self, state: FailoverState, event: int) -> FailoverState:
        """Send an event from its publisher to the site's active broker."""
        home = self.model.homes[event]
        term = self.model.term(state, home)
        self.steps.append(FailoverStep("publish", event, home, term))
        numbers = (self.model.own[event],) if self.model.world.numbering == "link" else ()
        copy = EventCopy(
            event,
            source=CLIENT,
            source_term=self.model.script[event][0],
            site=home,
            term=term,
            numbers=numbers,
            place=self.model.own[event],
        )
        return state._replace(copies=state.copies | {copy}, published=state.published | {event})

    def _take(self, state: FailoverState, step: FailoverStep) -> FailoverState:
        """Let a broker receive an event that is in transit."""
        (copy,) = [
            copy
            for copy in state.copies
            # `step[1:]` is every field of the step except its kind.
            if (copy.event, copy.site, copy.term, copy.source, copy.source_term) == step[1:]
        ]
        broker = self.model.active(state, step.site)
        event = step.event
        is_first = all(other.event != event for other in broker.taken)
        broker = broker._replace(taken=broker.taken | {copy})
        if is_first and self.model.total and copy.source != CLIENT:
            broker = broker._replace(numbers=broker.numbers | {(event, copy.numbers)})
        # The replicated counter is past an event that a predecessor processed. The standby can only forward it.
        was_processed = self.model.safe.counters and any(
            key[0] == event for broker in state.brokers[self.model.at[step.site]][:-1] for key in broker.turned
        )
        if self.model.world.numbering == "link" and was_processed:
            broker = broker._replace(passed=broker.passed | {event})
        state = self._with(state, step.site, broker)._replace(copies=state.copies - {copy})
        # A further copy of an acknowledged event is acknowledged at once.
        return self._receive_ack(state, copy) if event in broker.acked else state

    def _number(self, state: FailoverState, step: FailoverStep) -> FailoverState:
        """Let the sequencer number an event, once for all subscribers or once for each."""
        event = step.event
        if self.model.world.numbering == "sequencer":
            state, number = self._assign_number(state, self.model.world.sequencer, -1, ("all",), event)
            numbers: tuple[int, ...] = (number,)
        else:
            numbers = ()
            for subscriber in self.model.watched:
                number = 0  # Numbers start at 1, so this means none.
                is_subscribed = self.model.script[event][1] in self.model.world.members[subscriber].subscribes
                if is_subscribed and self.model.knows_subscriptions(step.term):
                    state, number = self._assign_number(
                        state, self.model.world.sequencer, -1, ("subscriber", subscriber), event
                    )
                numbers = (*numbers, number)
        broker = self.model.active(state, step.site)
        return self._with(state, step.site, broker._replace(numbers=broker.numbers | {(event, numbers)}))

    def _assign_number(
        self, state: FailoverState, site: int, term: int, counter: Counter, event: int
    ) -> tuple[FailoverState, int]:
        """Assign the counter's next number to an event, or reuse the number that the broker remembers for it."""
        broker = state.brokers[self.model.at[site]][term]
        entries = [entry for entry in broker.table if entry[0] == counter]
        for _, other, number in entries:
            if other == event:
                return state, number
        number = len(entries) + 1
        state = self._with(state, site, broker._replace(table=broker.table | {(counter, event, number)}), term)
        if not self.model.safe.counters:
            # Sort, because only the first clash is reported and the output must be deterministic.
            for other in sorted(
                other
                for used_counter, other, used_number in state.given
                if (used_counter, used_number) == (counter, number)
            ):
                if other != event:
                    affected = self._affected(counter, event, other)
                    if affected:
                        self.violations.append(("number", tuple(sorted((other, event))), affected))
            state = state._replace(given=state.given | {(counter, event, number)})
        return state, number

    def _affected(self, counter: Counter, *events: int) -> tuple[int, ...]:
        """Return the first checked subscriber that is affected when two events get the same sequence number."""
        topics = {self.model.script[event][1] for event in events}
        for subscriber in self.model.watched:
            member = self.model.world.members[subscriber]
            if not topics & member.subscribes:
                continue
            # A clash on the link (from, to) affects only the subscribers behind `to`.
            if counter[0] == "link" and int(counter[1]) in self.model.world.path(int(counter[2]), member.site):
                continue
            if counter[0] == "subscriber" and counter[1] != subscriber:
                continue
            return (subscriber,)
        return ()

    def _turn(self, state: FailoverState, step: FailoverStep) -> FailoverState:
        """Process an event at a broker: advance its sequence counter, and deliver the event to local subscribers."""
        event, site = step.event, step.site
        broker = self.model.active(state, site)
        for counter, number, other, other_term in self.model.positions(state, site, event):
            if counter and (other, other_term) == (step.other, step.other_term):
                counters = dict(broker.counters)
                counters[counter] = number
                broker = broker._replace(counters=frozenset(counters.items()))
        per_subscriber = self.model.world.numbering == "subscriber"
        key = (event, step.other if per_subscriber else CLIENT)
        delivered = key in broker.seen or key in broker.turned
        broker = broker._replace(turned=broker.turned | {key}, seen=broker.seen | {key})
        if self.model.world.numbering == "link":
            broker = broker._replace(passed=broker.passed | {event})
        state = self._with(state, site, broker)
        knows_subscriptions = self.model.knows_subscriptions(step.term)
        if self.model.world.numbering == "link" and (knows_subscriptions or not self.model.world.filtering):
            for next_site in self.model.onward[event][site]:
                state, _ = self._assign_number(state, site, -1, ("link", site, next_site), event)
        if not delivered and knows_subscriptions:
            subscribers = (step.other,) if per_subscriber else self.model.local[event, site]
            for subscriber in subscribers:
                state = self._deliver(state, subscriber, event)
        return state

    def _deliver(self, state: FailoverState, subscriber: int, event: int) -> FailoverState:
        """Deliver an event to a subscriber, and record a duplicate or a wrong order."""
        index = self.model.watched.index(subscriber)
        got = state.got[index]
        if event in got:
            self.violations.append(("twice", (event,), (subscriber,)))
            return state
        publisher = self.model.script[event][0]
        if self.model.world.order == "fifo":
            subscribes = self.model.world.members[subscriber].subscribes
            for other in range(event):
                if (
                    self.model.script[other][0] == publisher
                    and self.model.script[other][1] in subscribes
                    and other not in got
                ):
                    self.violations.append(("order", (other, event), (subscriber,)))
        after = (*got, event)
        if not self.model.total:
            # Only the order of each publisher's events matters.
            after = tuple(sorted(after, key=lambda other: self.model.script[other][0]))
        state = state._replace(got=(*state.got[:index], after, *state.got[index + 1 :]))
        if self.model.total and len(self.model.watched) == 2:
            first, second = state.got
            for one_event, other_event in combinations([event for event in first if event in second], 2):
                if second.index(one_event) > second.index(other_event):
                    self.violations.append(("order", (one_event, other_event), self.model.watched))
        return state

    def _send(self, state: FailoverState, step: FailoverStep) -> FailoverState:
        """Let a broker forward an event to the active broker of the next site."""
        event, site, term, next_site = step.event, step.site, step.term, step.other
        broker = state.brokers[self.model.at[site]][term]
        numbers: tuple[int, ...] = ()
        if self.model.world.numbering == "link":
            state, number = self._assign_number(state, site, term, ("link", site, next_site), event)
            broker = state.brokers[self.model.at[site]][term]
            numbers = (number,)
        elif self.model.total:
            numbers = self.model.numbers_of(broker, event) or ()
        place = sum(receiver == next_site for _, receiver in broker.sent) if self.model.safe.ordered else 0
        state = self._with(state, site, broker._replace(sent=(*broker.sent, (event, next_site))), term)
        copy = EventCopy(
            event,
            source=site,
            source_term=term,
            site=next_site,
            term=self.model.term(state, next_site),
            numbers=numbers,
            place=place,
        )
        return state._replace(copies=state.copies | {copy})

    def _ack(self, state: FailoverState, event: int, site: int) -> FailoverState:
        broker = self.model.active(state, site)
        state = self._with(state, site, broker._replace(acked=broker.acked | {event}))
        for copy in sorted(broker.taken):
            if copy.event == event:
                state = self._receive_ack(state, copy)
        return state

    def _receive_ack(self, state: FailoverState, copy: EventCopy) -> FailoverState:
        """Record that the sender of an event has received its acknowledgement."""
        if copy.source == CLIENT:
            return state._replace(confirmed=state.confirmed | {copy.event})
        broker = state.brokers[self.model.at[copy.source]][copy.source_term]
        broker = broker._replace(heard=broker.heard | {(copy.event, copy.site)})
        return self._with(state, copy.source, broker, copy.source_term)

    def _fail(self, state: FailoverState, step: FailoverStep) -> FailoverState:
        """Replace a site's active broker by a standby that has only the replicated state.

        The events that the failed broker had, or was about to receive, are lost unless their senders retransmit them.
        """
        site, term = step.site, step.term
        index = self.model.at[site]
        failed = state.brokers[index][-1]
        safe = self.model.safe
        successor = SiteBrokerState(
            seen=failed.seen if safe.seen else frozenset(),
            counters=failed.counters if safe.counters else frozenset(),
            table=failed.table if safe.counters else frozenset(),
        )
        retransmitted = set()
        unaffected = set()
        for copy in state.copies | failed.taken:
            if (copy.site, copy.term) != (site, term):
                unaffected.add(copy)
            elif safe.retransmit and not self._confirmed(state, copy) and self._sender_is_active(state, copy):
                retransmitted.add(copy._replace(term=term + 1))
        brokers = (*state.brokers[:index], (*state.brokers[index], successor), *state.brokers[index + 1 :])
        slow = state.slow | {(site, term)} if step.kind == "suspect" else state.slow
        return state._replace(
            brokers=brokers, slow=slow, copies=frozenset(unaffected | retransmitted), failures=state.failures + 1
        )

    def _confirmed(self, state: FailoverState, copy: EventCopy) -> bool:
        if copy.source == CLIENT:
            return copy.event in state.confirmed
        return (copy.event, copy.site) in state.brokers[self.model.at[copy.source]][copy.source_term].heard

    def _sender_is_active(self, state: FailoverState, copy: EventCopy) -> bool:
        return copy.source == CLIENT or copy.source_term == self.model.term(state, copy.source)
