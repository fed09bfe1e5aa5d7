"""Replays a counterexample step by step to validate it before it is reported.

This interpreter follows the protocol in docs/routed/check-protocols.md without any state-space reduction. It
shares only the data model with the search engines.

`model` describes the kinds of step. A site has one active broker at a time, and its *term* numbers those brokers from
0. The sequence numbers of a copy are a dictionary with these keys:

- ``link``: its number on the last link, or its publisher's number.
- ``number``: the sequencer's number for all subscribers. ``for 3`` is its number for the subscriber with index 3.
- ``asked``, ``none``: markers, see `FailoverReplay._number`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.base.errors import ReplayError
from momlint.rules.protocols.sites.model import CLIENT, FailoverCounterexample, FailoverModel, FailoverStep


@dataclass(slots=True)
class _Broker:
    """The state of one broker. A sender is a site with its term, or `CLIENT` with a publisher."""

    #: Whether it knows the subscriptions.
    knows: bool = True
    #: The sequence numbers of each copy received, by event and sender.
    taken: dict[tuple[int, int, int], dict[str, int]] = field(default_factory=dict)
    #: The sequence numbers of each event: those of its first copy, or those that the sequencer assigned.
    first: dict[int, dict[str, int]] = field(default_factory=dict)
    #: The last number processed, by counter name.
    counters: dict[str, int] = field(default_factory=dict)
    #: The numbers that its site has assigned, by counter name and then event.
    table: dict[str, dict[int, int]] = field(default_factory=dict)
    #: The (event, subscriber or `CLIENT`) pairs that it knows its site has processed, and those it processed itself.
    seen: set[tuple[int, int]] = field(default_factory=set)
    turned: set[tuple[int, int]] = field(default_factory=set)
    #: With per-link numbering, the events that it may forward.
    passed: set[int] = field(default_factory=set)
    #: The time at which it forwarded each (event, site) pair.
    sent: dict[tuple[int, int], int] = field(default_factory=dict)
    acknowledged: set[int] = field(default_factory=set)
    #: The forwarded pairs that the next site has acknowledged.
    heard: set[tuple[int, int]] = field(default_factory=set)
    crashed: bool = False


@dataclass(slots=True)
class _Copy:
    """A transmitted event with its sender, receiver and sequence numbers. `sent` is the time of first transmission."""

    event: int
    source: tuple[int, int]
    to: tuple[int, int]
    numbers: dict[str, int]
    sent: int


class FailoverReplay:
    """One execution of the protocol. `got` lists the events that each client has received, in order."""

    def __init__(self, world: FailoverModel, script: tuple[tuple[int, str], ...]) -> None:
        self.world = world
        self.script = script
        #: Each site's brokers by term. The last one is active.
        self.sites: list[list[_Broker]] = [[_Broker()] for _ in world.parents]
        self.in_transit: list[_Copy] = []
        self.published: list[int] = []
        #: The events whose publisher has received an acknowledgement.
        self.confirmed: set[int] = set()
        self.got: dict[int, list[int]] = {
            number: [] for number, member in enumerate(world.members) if member.subscribes
        }
        #: All (event, number) assignments of each counter, including those that a standby has forgotten.
        self.given: dict[str, list[tuple[int, int]]] = {}
        self.failed = 0
        self.clock = 0
        #: The (member, event) pairs that the last step delivered.
        self.delivered: list[tuple[int, int]] = []
        #: The sequence number of the last step and the copies it lost. See `ReplayedFailoverStep`.
        self.number = 0
        self.lost: list[tuple[int, int, int]] = []
        self.onward = [world.onward(world.members[publisher].site, topic) for publisher, topic in script]

    def do(self, step: FailoverStep) -> None:
        """Execute one step. Raises `ReplayError` if the step is not enabled."""
        self.clock += 1
        self.delivered, self.number, self.lost = [], 0, []
        getattr(self, f"_{step.kind}")(step)

    def _require(self, holds: bool, step: FailoverStep, why: str) -> None:
        if not holds:
            raise ReplayError(f"step {self.clock}, {step.kind} of event {step.event} at site {step.site}: {why}")

    def term(self, site: int) -> int:
        """Return the index of the site's active broker."""
        return len(self.sites[site]) - 1

    def _home(self, event: int) -> int:
        return self.world.members[self.script[event][0]].site

    def _earlier(self, event: int) -> list[int]:
        """Return the events that the same publisher sends before this one."""
        return [other for other in range(event) if self.script[other][0] == self.script[event][0]]

    def _acting(self, step: FailoverStep) -> _Broker:
        self._require(self.term(step.site) == step.term, step, "the step needs the site's active broker")
        return self.sites[step.site][step.term]

    def _publish(self, step: FailoverStep) -> None:
        event = step.event
        self._require(event not in self.published, step, "the event was already published")
        self._require(set(self._earlier(event)) <= set(self.published), step, "an earlier event was not published")
        self._require(step.site == self._home(event), step, "its publisher is elsewhere")
        self.published.append(event)
        number = len(self._earlier(event)) + 1
        to = (step.site, self.term(step.site))
        self._require(to[1] == step.term, step, "the receiving broker is not active")
        self.in_transit.append(_Copy(event, (CLIENT, self.script[event][0]), to, {"link": number}, self.clock))

    def _take(self, step: FailoverStep) -> None:
        """Replay the arrival of an event at a broker. On an ordered channel, the event must not overtake another."""
        active = self._acting(step)
        source, to = (step.other, step.other_term), (step.site, step.term)
        channel = [copy for copy in self.in_transit if copy.source == source and copy.to == to]
        copy = next((copy for copy in channel if copy.event == step.event), None)
        self._require(copy is not None, step, "the event is not in transit to that broker")
        assert copy is not None
        if self.world.safeguards.ordered:
            self._require(all(other.sent >= copy.sent for other in channel), step, "it would overtake an earlier event")
        self.in_transit.remove(copy)
        active.taken[(step.event, *source)] = copy.numbers
        if self.world.numbering is not None and source[0] != CLIENT:
            self.number = copy.numbers.get("link", copy.numbers.get("number", 0))
        if step.event not in active.first:
            active.first[step.event] = copy.numbers
        before = self.sites[step.site][:-1]
        if self.world.safeguards.counters and any(key[0] == step.event for old in before for key in old.turned):
            active.passed.add(step.event)
        if step.event in active.acknowledged:
            self._receive_ack(step.event, source, step.site)

    def _number(self, step: FailoverStep) -> None:
        """Replay the step in which the sequencer numbers an event, either once or for each subscriber."""
        world, event = self.world, step.event
        active = self._acting(step)
        self._require(world.order == "total" and step.site == self._home(event), step, "the site needs no sequencer")
        self._require(any(key[0] == event for key in active.taken), step, "the event has not arrived")
        self._require(
            "number" not in active.first[event] and "none" not in active.first[event], step, "already numbered"
        )
        asked = {other for broker in self.sites[step.site] for other, kept in broker.first.items() if "asked" in kept}
        self._require(set(self._earlier(event)) <= asked, step, "an earlier event has no sequence number")
        # "asked" marks an event that the sequencer has seen, and "none" one without a number for all subscribers.
        numbers = {"asked": 1}
        if world.numbering == "sequencer":
            numbers["number"] = self._give("number", world.sequencer, self.term(world.sequencer), event)
            self.number = numbers["number"]
        else:
            numbers["none"] = 0
            for subscriber, member in enumerate(world.members):
                if self.script[event][1] in member.subscribes and active.knows:
                    name = f"for {subscriber}"
                    numbers[name] = self._give(name, world.sequencer, self.term(world.sequencer), event)
        active.first[event] = numbers

    def _give(self, counter: str, site: int, term: int, event: int) -> int:
        """Return the number of an event on a counter of a broker. Assign the next number if it has none."""
        table = self.sites[site][term].table.setdefault(counter, {})
        if event not in table:
            table[event] = len(table) + 1
            self.given.setdefault(counter, []).append((event, table[event]))
        return table[event]

    def _turns(self, site: int, term: int, event: int) -> list[tuple[str, int, int, int]]:
        """Return the sequence numbers that decide when a broker may process an event.

        Each is (counter, number, `FailoverStep.other`, `FailoverStep.other_term`).
        """
        active, numbering = self.sites[site][term], self.world.numbering
        publisher = self.script[event][0]
        if numbering is None:
            return [("", 0, CLIENT, 0)]
        if numbering == "publisher":
            return [(f"of {publisher}", len(self._earlier(event)) + 1, CLIENT, 0)]
        if numbering == "link":
            return [
                (f"of {publisher}" if source == CLIENT else f"from {source}", numbers["link"], source, source_term)
                for (other, source, source_term), numbers in active.taken.items()
                if other == event
            ]
        numbers = active.first[event]
        if numbering == "sequencer":
            return [("all", numbers["number"], CLIENT, 0)] if "number" in numbers else []
        return [
            (f"for {subscriber}", numbers[f"for {subscriber}"], subscriber, 0)
            for subscriber, member in enumerate(self.world.members)
            if member.site == site and f"for {subscriber}" in numbers and active.knows
        ]

    def _turn(self, step: FailoverStep) -> None:
        """Replay the step in which a broker processes an event and delivers it to the subscribers at its site.

        A numbered event must be next in its sequence. The broker delivers no event that it has seen before.
        """
        active, event = self._acting(step), step.event
        self._require(event in active.first, step, "the event has not arrived")
        turns = [turn for turn in self._turns(step.site, step.term, event) if turn[2:] == (step.other, step.other_term)]
        self._require(bool(turns), step, "this site does not need to process the event")
        counter, number, _, _ = turns[0]
        per_subscriber = self.world.numbering == "subscriber"
        key = (event, step.other if per_subscriber else CLIENT)
        if counter:
            self._require(active.counters.get(counter, 0) + 1 == number, step, "the event is not next in sequence")
            active.counters[counter] = number
        else:
            self._require(key not in active.turned, step, "the event was already processed")
        known = key in active.seen or key in active.turned
        active.turned.add(key)
        active.seen.add(key)
        if self.world.numbering == "link":
            active.passed.add(event)
            if active.knows or not self.world.filtering:
                for next_site in self.onward[event][step.site]:
                    self._give(f"link {step.site} {next_site}", step.site, step.term, event)
        if known or not active.knows:
            return
        topic = self.script[event][1]
        for subscriber, member in enumerate(self.world.members):
            if (
                member.site == step.site
                and topic in member.subscribes
                and (not per_subscriber or subscriber == step.other)
            ):
                self.got[subscriber].append(event)
                self.delivered.append((subscriber, event))

    def _is_ready(self, site: int, term: int, event: int) -> bool:
        """Return whether a broker may forward the event."""
        broker = self.sites[site][term]
        if self.world.numbering == "link":
            return event in broker.passed
        if event not in broker.first:
            return False
        return self.world.order != "total" or "asked" in broker.first[event]

    def _targets(self, site: int, term: int, event: int) -> tuple[int, ...]:
        if self.world.filtering and not self.sites[site][term].knows:
            return ()
        return self.onward[event].get(site, ())

    def _send(self, step: FailoverStep) -> None:
        broker = self.sites[step.site][step.term]
        event, next_site = step.event, step.other
        self._require(not broker.crashed, step, "its broker has crashed")
        self._require(self._is_ready(step.site, step.term, event), step, "the event is not ready to be forwarded")
        self._require(
            next_site in self._targets(step.site, step.term, event), step, "the event is not routed to that site"
        )
        self._require((event, next_site) not in broker.sent, step, "the event was already forwarded")
        broker.sent[event, next_site] = self.clock
        numbers = dict(broker.first[event])
        if self.world.numbering == "link":
            numbers = {"link": self._give(f"link {step.site} {next_site}", step.site, step.term, event)}
        self.in_transit.append(
            _Copy(event, (step.site, step.term), (next_site, self.term(next_site)), numbers, self.clock)
        )

    def _is_handled(self, site: int, term: int, event: int) -> bool:
        """Return whether a broker has processed an event, or its counter is already past the event's number."""
        active = self.sites[site][term]
        turns = self._turns(site, term, event)
        over = [number <= active.counters.get(counter, 0) for counter, number, _, _ in turns if counter]
        if self.world.numbering is None:
            return (event, CLIENT) in active.turned
        if self.world.numbering == "link":
            return event in active.passed or any(over)
        return (self.world.order != "total" or "asked" in active.first[event]) and all(over)

    def _ack(self, step: FailoverStep) -> None:
        active, event = self._acting(step), step.event
        fault = self.ack_blocker(step.site, step.term, event)
        self._require(fault is None, step, fault or "")
        active.acknowledged.add(event)
        for other, source, source_term in active.taken:
            if other == event:
                self._receive_ack(event, (source, source_term), step.site)

    def ack_blocker(self, site: int, term: int, event: int) -> str | None:
        """Return the reason why the broker may not acknowledge the event, or None if it may."""
        active = self.sites[site][term]
        if event not in active.first:
            return "the event has not arrived"
        if event in active.acknowledged:
            return "the event was already acknowledged"
        if self.world.safeguards.early:
            return None
        if not self._is_handled(site, term, event):
            return "the event has not been processed"
        goes_on = self.world.numbering != "link" or event in active.passed
        if goes_on and any((event, next_site) not in active.heard for next_site in self._targets(site, term, event)):
            return "a downstream site has not acknowledged the event"
        return None

    def _receive_ack(self, event: int, source: tuple[int, int], site: int) -> None:
        if source[0] == CLIENT:
            self.confirmed.add(event)
        else:
            self.sites[source[0]][source[1]].heard.add((event, site))

    def _crash(self, step: FailoverStep) -> None:
        self._acting(step).crashed = True
        self._fail(step)

    def _suspect(self, step: FailoverStep) -> None:
        self._fail(step)

    def _fail(self, step: FailoverStep) -> None:
        """Replace a site's active broker by a standby, and retransmit or lose the events that it had."""
        world, safe, site = self.world, self.world.safeguards, step.site
        failed = self._acting(step)
        self.failed += 1
        self._require(self.failed <= world.bound.crashes, step, "there are more failures than `--bound` allows")
        self._require(step.term < world.spare[site], step, "no more brokers of the site may fail")
        successor = _Broker(knows=safe.subscriptions)
        if safe.seen:
            successor.seen = set(failed.seen)
        if safe.counters:
            successor.counters = dict(failed.counters)
            successor.table = {counter: dict(entries) for counter, entries in failed.table.items()}
        lost = [copy for copy in self.in_transit if copy.to == (site, step.term)]
        self.in_transit = [copy for copy in self.in_transit if copy.to != (site, step.term)]
        for (event, source, source_term), numbers in failed.taken.items():
            if source == CLIENT:
                sent = self.published.index(event)
            else:
                sent = self.sites[source][source_term].sent[event, site]
            lost.append(_Copy(event, (source, source_term), (site, step.term), numbers, sent))
        # `lost` starts with the copies in transit. Only those appear as lost in the trace.
        in_transit = len(lost) - len(failed.taken)
        self.sites[site].append(successor)
        for number, copy in enumerate(lost):
            source, source_term = copy.source
            if source == CLIENT:
                is_unacknowledged = copy.event not in self.confirmed
            else:
                heard = (copy.event, site) in self.sites[source][source_term].heard
                is_unacknowledged = source_term == self.term(source) and not heard
            if is_unacknowledged and safe.retransmit:
                copy.to = (site, step.term + 1)
                self.in_transit.append(copy)
            elif number < in_transit:
                self.lost.append((copy.event, source, source_term))

    # -- fault detection --------------------------------------------------------------------------------------------

    def due(self) -> FailoverStep | None:
        """Return a step that must eventually happen, or None if the run is complete."""
        for event in range(len(self.script)):
            if event not in self.published:
                return FailoverStep("publish", event, self._home(event), self.term(self._home(event)))
        coming = [copy for copy in self.in_transit if copy.to[1] == self.term(copy.to[0])]
        if coming:
            copy = min(coming, key=lambda copy: copy.sent)
            return FailoverStep("take", copy.event, *copy.to, *copy.source)
        for site, brokers in enumerate(self.sites):
            for event in brokers[-1].first:
                step = self._due_at(site, len(brokers) - 1, event)
                if step is not None:
                    return step
        return None

    def _due_at(self, site: int, term: int, event: int) -> FailoverStep | None:
        active = self.sites[site][term]
        if self.world.order == "total" and site == self._home(event) and "asked" not in active.first[event]:
            asked = {other for broker in self.sites[site] for other, kept in broker.first.items() if "asked" in kept}
            return FailoverStep("number", event, site, term) if set(self._earlier(event)) <= asked else None
        return next(self._pending(site, term, event), None)

    def _pending(self, site: int, term: int, event: int) -> Iterator[FailoverStep]:
        """Yield the steps with which a broker can now process an event, and then those that forward it."""
        active = self.sites[site][term]
        for counter, number, other, other_term in self._turns(site, term, event):
            is_next = active.counters.get(counter, 0) + 1 == number if counter else (event, CLIENT) not in active.turned
            if is_next:
                yield FailoverStep(kind="turn", event=event, site=site, term=term, other=other, other_term=other_term)
        if self._is_ready(site, term, event):
            for next_site in self._targets(site, term, event):
                if (event, next_site) not in active.sent:
                    yield FailoverStep("send", event, site, term, next_site)

    def omitted_step(self, inside: set[int], watched: set[int]) -> FailoverStep | None:
        """Return a pending protocol step for a site or client that the search skipped, or None.

        The search covered the sites in `inside` and the clients in `watched`.
        """
        for copy in self.in_transit:
            if copy.to[0] not in inside and copy.to[1] == self.term(copy.to[0]):
                return FailoverStep("take", copy.event, *copy.to, *copy.source)
        for site, brokers in enumerate(self.sites):
            term, active = len(brokers) - 1, brokers[-1]
            for event in active.first:
                for step in self._pending(site, term, event):
                    is_turn = step.kind == "turn"
                    is_outside = (site if is_turn else step.other) not in inside
                    # If each subscriber has its own numbers, a turn belongs to the subscriber `step.other`.
                    if is_outside or (is_turn and self.world.numbering == "subscriber" and step.other not in watched):
                        return step
                if site not in inside and self.ack_blocker(site, term, event) is None:
                    return FailoverStep("ack", event, site, term)
        return None

    def finish(self) -> None:
        """Execute all remaining steps without further failures."""
        while (step := self.due()) is not None:
            self.do(step)

    def shows(self, trace: FailoverCounterexample) -> bool:
        """Return whether this run exhibits the counterexample's fault."""
        events, members = trace.events, trace.subscribers
        if trace.fault == "lost":
            subscribes = self.script[events[0]][1] in self.world.members[members[0]].subscribes
            return subscribes and self.due() is None and events[0] not in self.got[members[0]]
        if trace.fault == "twice":
            return self.got[members[0]].count(events[0]) > 1
        if trace.fault == "number":
            return any(
                (events[0], number) in entries and (events[1], number) in entries
                for entries in self.given.values()
                for _, number in entries
            )
        first, second = events
        if self.world.order == "fifo":
            got = self.got[members[0]]
            return second in got and first not in got[: got.index(second)]
        got_first, got_second = (self.got[member] for member in members)
        if not all(event in got for event in events for got in (got_first, got_second)):
            return False
        is_first_in_order = got_first.index(first) < got_first.index(second)
        is_second_in_order = got_second.index(first) < got_second.index(second)
        return is_first_in_order != is_second_in_order


class ReplayedFailoverStep(NamedTuple):
    """A replayed step and its effects.

    - `delivered`: the (member, event) pairs delivered.
    - `number`: the sequence number received or assigned, or 0 if there is not exactly one.
    - `lost`: the (event, source, source_term) of each copy in transit to a failed broker that is not retransmitted.
    """

    step: FailoverStep
    delivered: tuple[tuple[int, int], ...] = ()
    number: int = 0
    lost: tuple[tuple[int, int, int], ...] = ()


def replay(world: FailoverModel, trace: FailoverCounterexample) -> list[ReplayedFailoverStep]:
    """Replay a counterexample and return its steps with their effects.

    Steps that the search omitted are inserted before an acknowledgement that needs them. Raises `ReplayError` if the
    counterexample is invalid.
    """
    run = FailoverReplay(world, trace.script)
    # The sites and subscribers that the trace covers. The search may have left out all others.
    inside = {step.site for step in trace.steps if step.site >= 0}
    inside |= {step.other for step in trace.steps if step.kind == "send"}
    inside |= {world.members[subscriber].site for subscriber in trace.subscribers}
    watched = {step.other for step in trace.steps if step.kind == "turn"} | set(trace.subscribers)
    replayed = []

    def do(step: FailoverStep) -> None:
        run.do(step)
        replayed.append(ReplayedFailoverStep(step, tuple(run.delivered), run.number, tuple(run.lost)))

    for step in trace.steps:
        while step.kind == "ack" and run.ack_blocker(step.site, step.term, step.event) is not None:
            other = run.omitted_step(inside, watched)
            if other is None:
                break
            do(other)
        do(step)
    if trace.fault == "lost":
        # Sites outside the counterexample may still have pending steps.
        run.finish()
    if not run.shows(trace):
        raise ReplayError(f"the trace ends without the violation: {trace.fault}")
    return replayed
