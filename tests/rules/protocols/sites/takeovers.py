"""Replays failover counterexamples as an independent oracle and records the deliveries.

It follows docs/routed/check-protocols.md, stores relations rather than broker objects, and shares only data types
with the checker of sites. An invalid step raises `AssertionError`.
"""

from __future__ import annotations

from collections import defaultdict

from momlint.rules.protocols.sites.model import FailoverCounterexample, FailoverModel, FailoverStep

Broker = tuple[int, int]


class Facts:
    """The history of a run, stored as relations."""

    def __init__(self, world: FailoverModel, script: tuple[tuple[int, str], ...]) -> None:
        self.world, self.script = world, script
        self.active = [0] * len(world.parents)
        self.crashed: set[Broker] = set()
        # `sent` maps each (event, sender, receiver) to its numbers. `came` lists each broker's arrivals.
        self.sent: dict[tuple[int, object, Broker], dict] = {}
        self.when: dict[tuple[int, object, int], int] = {}
        self.came: dict[Broker, list[tuple[int, object]]] = defaultdict(list)
        self.numbered: dict[tuple[int, Broker], dict] = {}
        self.turns: dict[Broker, list[tuple[int, object, object, int]]] = defaultdict(list)
        self.acked: set[tuple[int, Broker]] = set()
        self.tables: dict[tuple[object, int], dict[int, int]] = defaultdict(dict)
        self.got: dict[int, list[int]] = defaultdict(list)
        self.clock = 0

    # -- tree traversal ---------------------------------------------------------------------------------------------

    def next_to(self, site: int) -> list[int]:
        parents = self.world.parents
        return [other for other in range(len(parents)) if parents[other] == site or parents[site] == other]

    def wants_beyond(self, topic: str, site: int, behind: int) -> bool:
        here = any(member.site == site and topic in member.subscribes for member in self.world.members)
        return here or any(self.wants_beyond(topic, on, site) for on in self.next_to(site) if on != behind)

    def towards(self, start: int, end: int) -> list[int]:
        if start == end:
            return [start]
        for on in self.next_to(start):
            walk = self._walk(on, end, start)
            if walk:
                return [start, *walk]
        raise AssertionError("the sites are not a tree")

    def _walk(self, here: int, end: int, behind: int) -> list[int]:
        if here == end:
            return [here]
        for on in self.next_to(here):
            if on != behind:
                walk = self._walk(on, end, here)
                if walk:
                    return [here, *walk]
        return []

    def home(self, event: int) -> int:
        return self.world.members[self.script[event][0]].site

    def before(self, event: int) -> list[int]:
        return [other for other in range(event) if self.script[other][0] == self.script[event][0]]

    def goes_to(self, event: int, broker: Broker) -> list[int]:
        site, take_overs = broker
        if self.world.filtering and take_overs and not self.world.safeguards.subscriptions:
            return []
        walk = self.towards(self.home(event), site)
        behind = walk[-2] if len(walk) > 1 else -1
        topic = self.script[event][1]
        on = [other for other in self.next_to(site) if other != behind]
        return [other for other in on if not self.world.filtering or self.wants_beyond(topic, other, site)]

    # -- counters ---------------------------------------------------------------------------------------------------

    def line(self, broker: Broker) -> list[Broker]:
        """Return the brokers whose counters this broker continues, ending with itself."""
        site, last = broker
        return [(site, term) for term in range(last + 1)] if self.world.safeguards.counters else [broker]

    def table(self, what: object, broker: Broker) -> dict[int, int]:
        return self.tables[what, 0 if self.world.safeguards.counters else broker[1]]

    def give(self, what: object, broker: Broker, event: int) -> int:
        table = self.table(what, broker)
        return table.setdefault(event, len(table) + 1)

    def reached(self, broker: Broker, counter: object) -> int:
        """Return the last number that the broker has processed for a counter."""
        return max(
            (n for predecessor in self.line(broker) for _, _, c, n in self.turns[predecessor] if c == counter),
            default=0,
        )

    def turns_of(self, event: int, broker: Broker) -> list[tuple[object, object, int]]:
        """Return (source or subscriber, counter, number) for each processing step that the event needs."""
        numbering, publisher = self.world.numbering, self.script[event][0]
        if numbering is None:
            return [(None, None, 0)]
        own = len(self.before(event)) + 1
        if numbering == "publisher":
            return [(None, publisher, own)]
        if numbering == "link":
            found = []
            for other, source in self.came[broker]:
                if other == event:
                    client = source == "client"
                    number = own if client else self.sent[event, source, broker]["number"]
                    found.append((source, ("client", publisher) if client else source[0], number))
            return found
        numbers = self.numbers(event, broker)
        if numbering == "sequencer":
            return [(None, "all", numbers["all"])] if numbers else []
        knows = broker[1] == 0 or self.world.safeguards.subscriptions
        return [
            (subscriber, subscriber, number)
            for subscriber, number in (numbers or {}).items()
            if isinstance(subscriber, int) and self.world.members[subscriber].site == broker[0] and knows
        ]

    def numbers(self, event: int, broker: Broker) -> dict | None:
        """Return the sequencer's numbers for an event as this broker knows them."""
        if broker[0] == self.home(event):
            return self.numbered.get((event, broker))
        first = next((source for other, source in self.came[broker] if other == event), None)
        return None if first is None else self.sent[event, first, broker]["numbers"]

    def may_pass(self, event: int, broker: Broker) -> bool:
        has = any(other == event for other, _ in self.came[broker])
        if self.world.numbering == "link":
            return has and any(
                other == event for predecessor in self.line(broker) for other, *_ in self.turns[predecessor]
            )
        return has and (self.world.order != "total" or self.numbers(event, broker) is not None)

    def is_acknowledged(self, event: int, source: object, site: int) -> bool:
        """Return whether a broker of the site has received this sender's copy and acknowledged it."""
        return any(
            (event, source) in self.came[site, term] and (event, (site, term)) in self.acked
            for term in range(self.active[site] + 1)
        )

    # -- steps ------------------------------------------------------------------------------------------------------

    def do(self, step: FailoverStep) -> None:
        self.clock += 1
        broker = (step.site, step.term)
        if step.kind != "send":
            assert self.active[step.site] == step.term, step
        getattr(self, step.kind)(step, broker)

    def publish(self, step: FailoverStep, broker: Broker) -> None:
        assert step.site == self.home(step.event)
        assert all((other, "client", self.home(other)) in self.when for other in self.before(step.event))
        assert (step.event, "client", step.site) not in self.when
        self.when[step.event, "client", step.site] = self.clock
        self.sent[step.event, "client", broker] = {}

    def take(self, step: FailoverStep, broker: Broker) -> None:
        source = "client" if step.other < 0 else (step.other, step.other_term)
        assert (step.event, source, broker) in self.sent, step
        assert (step.event, source) not in self.came[broker], step
        if self.world.safeguards.ordered:
            for other, sender, to in self.sent:
                same = source != "client" or self.script[other][0] == self.script[step.event][0]
                if (sender, to) == (source, broker) and same and (other, source) not in self.came[broker]:
                    sent_at = self.when[step.event, source, step.site]
                    assert self.when[other, source, step.site] >= sent_at, step
        self.came[broker].append((step.event, source))

    def number(self, step: FailoverStep, broker: Broker) -> None:
        event, world = step.event, self.world
        assert world.order == "total"
        assert (event, "client") in self.came[broker], step
        assert (event, broker) not in self.numbered, step
        site, term = broker
        assert all(any((o, (site, t)) in self.numbered for t in range(term + 1)) for o in self.before(event)), step
        giver = (world.sequencer, self.active[world.sequencer])
        knows = term == 0 or world.safeguards.subscriptions
        if world.numbering == "sequencer":
            numbers: dict = {"all": self.give("all", giver, event)}
        else:
            topic = self.script[event][1]
            want = [
                subscriber for subscriber, member in enumerate(world.members) if topic in member.subscribes and knows
            ]
            numbers = {
                "asked": True,
                **{subscriber: self.give(("for", subscriber), giver, event) for subscriber in want},
            }
        self.numbered[event, broker] = numbers

    def turn(self, step: FailoverStep, broker: Broker) -> None:
        event, numbering = step.event, self.world.numbering
        assert any(other == event for other, _ in self.came[broker]), step
        what: object = None
        if numbering == "link":
            what = "client" if step.other < 0 else (step.other, step.other_term)
        elif numbering == "subscriber":
            what = step.other
        ((_, counter, number),) = [turn for turn in self.turns_of(event, broker) if turn[0] == what]
        if numbering is None:
            assert not any(other == event for other, *_ in self.turns[broker]), step
        else:
            assert self.reached(broker, counter) + 1 == number, step
        knowing = [broker]
        if self.world.safeguards.seen:
            knowing = [(broker[0], term) for term in range(broker[1] + 1)]
        key = what if numbering == "subscriber" else None
        known = any(
            o == event and (key is None or w == key) for predecessor in knowing for o, w, *_ in self.turns[predecessor]
        )
        self.turns[broker].append((event, what, counter, number))
        if numbering == "link":
            for on in self.goes_to(event, broker):
                self.give((broker[0], on), broker, event)
        if known or (broker[1] and not self.world.safeguards.subscriptions):
            return
        for subscriber, member in enumerate(self.world.members):
            here = member.site == broker[0] and self.script[event][1] in member.subscribes
            if here and (key is None or key == subscriber):
                self.got[subscriber].append(event)

    def send(self, step: FailoverStep, broker: Broker) -> None:
        event, on = step.event, step.other
        assert broker not in self.crashed, step
        assert self.may_pass(event, broker), step
        assert on in self.goes_to(event, broker), step
        assert (event, broker, on) not in self.when, step
        self.when[event, broker, on] = self.clock
        carried: dict = {"numbers": self.numbers(event, broker)} if self.world.order == "total" else {}
        if self.world.numbering == "link":
            carried["number"] = self.give((broker[0], on), broker, event)
        self.sent[event, broker, (on, self.active[on])] = carried

    def ack(self, step: FailoverStep, broker: Broker) -> None:
        event = step.event
        assert any(other == event for other, _ in self.came[broker]), step
        assert (event, broker) not in self.acked
        if not self.world.safeguards.early:
            over = [
                self.reached(broker, counter) >= number
                for _, counter, number in self.turns_of(event, broker)
                if counter is not None
            ]
            passes = self.may_pass(event, broker)
            if self.world.numbering is None:
                assert any(other == event for other, *_ in self.turns[broker]), step
            elif self.world.numbering == "link":
                assert passes or any(over), step
            else:
                assert passes, step
                assert all(over), step
            if passes:
                assert all(self.is_acknowledged(event, broker, on) for on in self.goes_to(event, broker)), step
        self.acked.add((event, broker))

    def crash(self, step: FailoverStep, broker: Broker) -> None:
        self.crashed.add(broker)
        self.suspect(step, broker)

    def suspect(self, step: FailoverStep, broker: Broker) -> None:
        site, term = broker
        assert term < self.world.spare[site]
        assert sum(self.active) < self.world.bound.crashes
        again = {}
        for (event, source, to), carried in self.sent.items():
            alive = source == "client" or self.active[source[0]] == source[1]
            if to == broker and alive and not self.is_acknowledged(event, source, site):
                again[event, source, (site, term + 1)] = carried
        self.active[site] += 1
        if self.world.safeguards.retransmit:
            self.sent |= again


def follow(world: FailoverModel, script: tuple[tuple[int, str], ...], steps: list[FailoverStep]) -> Facts:
    """Execute the steps and return the resulting history."""
    facts = Facts(world, script)
    for step in steps:
        facts.do(step)
    return facts


def is_wrong(facts: Facts, trace: FailoverCounterexample) -> bool:
    """Return whether the history exhibits the counterexample's fault."""
    if trace.fault == "twice":
        return facts.got[trace.subscribers[0]].count(trace.events[0]) > 1
    if trace.fault == "lost":
        return trace.events[0] not in facts.got[trace.subscribers[0]]
    if trace.fault == "number":
        tables: dict[object, list[tuple[int, int]]] = defaultdict(list)
        for (what, _), table in facts.tables.items():
            tables[what] += table.items()
        first, second = trace.events
        return any(
            m == n for entries in tables.values() for e, m in entries for d, n in entries if (e, d) == (first, second)
        )
    first, second = trace.events
    if facts.world.order == "fifo":
        got = facts.got[trace.subscribers[0]]
        return second in got and first not in got[: got.index(second)]
    got_first, other = (facts.got[member] for member in trace.subscribers)
    return (got_first.index(first) < got_first.index(second)) != (other.index(first) < other.index(second))
