"""Divides the failover check into small *slices*, and defines the protocol states that the search of a slice stores.

A slice fixes the published events and the sites that may fail. It watches one subscriber (two, for total order) and
keeps only the sites between the subscriber, the publishers and the sequencer. Equivalent slices are searched once.

`SliceModel` precomputes the routes of a slice, and answers queries about its immutable states. An event is an index
into `script`, which holds its publisher and topic. A site has one active broker at a time, and its *term* numbers those
brokers from 0. Publishers and subscribers are indices into ``world.members``, and an event's *home* is the site of its
publisher. A broker *takes* a copy when it receives it, and has a *turn* when it processes the event.

For example, suppose that one event travels from its home s1 through s2 to a subscriber at s3. With one crash, and a
standby at each site, there are three slices: s1, s2 or s3 may fail. They leave out the sites outside that path.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import combinations, product
from typing import NamedTuple, TypeAlias

from momlint.rules.protocols.sites.model import CLIENT, FailoverModel, FailoverStep, Fault

#: The (publisher, topic) of each event.
Script: TypeAlias = tuple[tuple[int, str], ...]

#: The scope of a sequence counter: ("publisher", p), ("link", from, to), ("all",) or ("subscriber", member).
Counter: TypeAlias = tuple[str | int, ...]
#: A fault with the events and subscribers that it affects.
FaultInstance: TypeAlias = tuple[Fault, tuple[int, ...], tuple[int, ...]]


class Slice(NamedTuple):
    """A part of the state space that is searched separately.

    `watched` holds the subscribers, and `failing` holds (site, maximum failures) pairs.
    """

    script: Script
    watched: tuple[int, ...]
    failing: tuple[tuple[int, int], ...]


def slices(world: FailoverModel, pairs_only: bool = False) -> Iterator[Slice]:
    """Yield the failover scenarios to search, those with the fewest events first, and skip equivalent ones.

    With `pairs_only`, yield only slices that watch two subscribers.
    """
    seen: set[object] = set()
    subscribers = [number for number, member in enumerate(world.members) if member.subscribes and member.checked]
    groups: list[tuple[int, ...]] = [] if pairs_only else [(subscriber,) for subscriber in subscribers]
    if world.order == "total" and not world.safeguards.counters:
        # Pairs matter only here: with replicated counters, the sequence numbers give all subscribers the same order.
        groups += list(combinations(subscribers, 2))
    has_replicated_counters = world.safeguards.counters and world.order != "none"
    for script in scripts(world):
        topics = {topic for _, topic in script}
        for watched in groups:
            if not all(topics & world.members[subscriber].subscribes for subscriber in watched):
                continue
            if (
                has_replicated_counters
                and len(script) == 2
                and all(topic in world.members[watched[0]].subscribes for _, topic in script)
            ):
                continue  # A one-event script already finds any such loss.
            if len(watched) == 2 and not _common(world, script, watched):
                continue
            for failing in _failing(world, sites_of(world, script, watched)):
                part = Slice(script, watched, failing)
                key = _key(world, part)
                if key not in seen:
                    seen.add(key)
                    yield part


class SliceModel:
    """The sites, routes and protocol conditions of one failover scenario."""

    def __init__(self, world: FailoverModel, part: Slice) -> None:
        self.world = world
        self.safe = world.safeguards
        self.script = part.script
        self.watched = part.watched
        self.failing = dict(part.failing)
        #: The maximum number of failures.
        self.budget = sum(self.failing.values())
        inside = set(sites_of(world, part.script, part.watched))
        self.sites = sorted(inside)
        #: The position of each site in `FailoverState.brokers`.
        self.at = {site: index for index, site in enumerate(self.sites)}
        self.homes = [world.members[publisher].site for publisher, _ in part.script]
        # For each event and site: the next sites (`onward`) and the previous site (`before`).
        self.onward: list[dict[int, tuple[int, ...]]] = []
        self.before: list[dict[int, int]] = []
        for home, (_, topic) in zip(self.homes, part.script, strict=True):
            onward = {
                site: tuple(next_site for next_site in next_sites if next_site in inside)
                for site, next_sites in world.onward(home, topic).items()
                if site in inside
            }
            self.onward.append(onward)
            self.before.append(
                {next_site: site for site, next_sites in onward.items() for next_site in next_sites} | {home: CLIENT}
            )
        #: The sequence number of each event among those of its publisher, from 1.
        self.own = [
            sum(other == publisher for other, _ in part.script[: number + 1])
            for number, (publisher, _) in enumerate(part.script)
        ]
        #: The watched subscribers of each event at each site.
        self.local = {
            (event, site): [
                subscriber
                for subscriber in part.watched
                if world.members[subscriber].site == site and topic in world.members[subscriber].subscribes
            ]
            for event, (_, topic) in enumerate(part.script)
            for site in self.sites
        }
        self.total = world.order == "total"
        #: Whether an event is lost if its receiver fails while it is in transit.
        self.lazily = not self.safe.retransmit

    def is_monotonic(self) -> bool:
        """Return whether the search needs to examine only the crash that loses the most events.

        With replicated counters, sequence numbers are unique and each is processed once, so loss is the only possible
        fault. The worst case is a broker that crashes before forwarding events that no sender retransmits.
        """
        return self.safe.counters and self.world.numbering is not None

    def processes_late(self) -> bool:
        """Return whether a failure between receiving an event and delivering it must be explored.

        Without replicated counters, the standby can deliver the event under a different number.
        """
        return not self.safe.counters and self.world.numbering is not None

    def events_at(self, state: FailoverState, site: int) -> list[int]:
        """Return the events that the active broker of a site has received."""
        return sorted({copy.event for copy in self.active(state, site).taken})

    def can_take(self, state: FailoverState, copy: EventCopy) -> bool:
        """Return whether an event in transit can arrive now."""
        return copy.term == self.term(state, copy.site) and not self.overtakes(state, copy)

    def publishes_late(self, home: int) -> bool:
        """Return whether the time of publication matters. If it does not, the events start in transit."""
        return self.lazily and home in self.failing

    def follows(self, event: int, before: Collection[int]) -> bool:
        """Return whether the given events include all that the same publisher sent before this event."""
        publisher = self.script[event][0]
        return all(other in before for other in range(event) if self.script[other][0] == publisher)

    def term(self, state: FailoverState, site: int) -> int:
        """Return the index of the site's active broker."""
        return len(state.brokers[self.at[site]]) - 1

    def active(self, state: FailoverState, site: int) -> SiteBrokerState:
        """Return the site's active broker."""
        return state.brokers[self.at[site]][-1]

    def knows_subscriptions(self, term: int) -> bool:
        """Return whether the broker that is active after `term` failovers knows the subscriptions."""
        return term == 0 or self.safe.subscriptions

    def overtakes(self, state: FailoverState, copy: EventCopy) -> bool:
        """Return whether an event in transit would overtake an earlier one on an ordered channel."""
        # The fields 1 to 4 are the sender and the receiver, which identify the channel.
        return self.safe.ordered and any(other.place < copy.place and other[1:5] == copy[1:5] for other in state.copies)

    def numberable(self, state: FailoverState, site: int) -> list[int]:
        """Return the events for which the active broker can now request a sequence number."""
        if not self.total:
            return []
        broker = self.active(state, site)
        numbered = {event for event, _ in broker.numbers}
        # A publisher's events are numbered in order. The requests of the replaced brokers count too.
        ever = {event for broker in state.brokers[self.at[site]] for event, _ in broker.numbers}
        return [
            event
            for event in sorted({copy.event for copy in broker.taken})
            if self.homes[event] == site and event not in numbered and self.follows(event, ever)
        ]

    def numbers_of(self, broker: SiteBrokerState, event: int) -> tuple[int, ...] | None:
        """Return the sequencer's numbers for an event, or None if the broker does not have them yet."""
        return next((numbers for other, numbers in broker.numbers if other == event), None)

    def positions(self, state: FailoverState, site: int, event: int) -> list[tuple[Counter, int, int, int]]:
        """Return the sequence numbers that decide when a broker may process an event.

        Each is (counter, number, `FailoverStep.other`, `FailoverStep.other_term`).
        """
        broker = self.active(state, site)
        numbering = self.world.numbering
        if numbering is None:
            return [((), 0, CLIENT, 0)]
        if numbering == "publisher":
            return [(("publisher", self.script[event][0]), self.own[event], CLIENT, 0)]
        if numbering == "link":
            return [
                (
                    ("publisher", self.script[event][0]) if copy.source == CLIENT else ("link", copy.source, site),
                    copy.numbers[0],
                    copy.source,
                    copy.source_term,
                )
                for copy in sorted(broker.taken)
                if copy.event == event
            ]
        numbers = self.numbers_of(broker, event)
        if numbers is None:
            return []
        if numbering == "sequencer":
            return [(("all",), numbers[0], CLIENT, 0)]
        return [
            (("subscriber", subscriber), numbers[self.watched.index(subscriber)], subscriber, 0)
            for subscriber in self.local[event, site]
            if numbers[self.watched.index(subscriber)] and self.knows_subscriptions(self.term(state, site))
        ]

    def processing_steps(self, state: FailoverState, site: int) -> list[FailoverStep]:
        """Return the steps that process the events that are next in sequence at a site."""
        broker, term = self.active(state, site), self.term(state, site)
        counters = dict(broker.counters)
        steps = []
        for event in sorted({copy.event for copy in broker.taken}):
            for counter, number, other, other_term in self.positions(state, site, event):
                # Without numbering, there is no counter, and an event is due until it is processed.
                is_next = number == counters.get(counter, 0) + 1 if counter else (event, CLIENT) not in broker.turned
                if is_next:
                    steps.append(
                        FailoverStep(kind="turn", event=event, site=site, term=term, other=other, other_term=other_term)
                    )
        return steps

    def unsent(self, state: FailoverState, site: int, term: int) -> list[tuple[int, int]]:
        """Return the (event, next site) pairs that a broker has yet to forward."""
        broker = state.brokers[self.at[site]][term]
        if self.world.filtering and not self.knows_subscriptions(term):
            return []
        if self.world.numbering == "link":
            ready: Collection[int] = broker.passed
        elif self.total:
            ready = {event for event, _ in broker.numbers}
        else:
            ready = {copy.event for copy in broker.taken}
        return [
            (event, next_site)
            for event in sorted(ready)
            for next_site in self.onward[event][site]
            if (event, next_site) not in broker.sent
        ]

    def is_processed(self, state: FailoverState, site: int, event: int) -> bool:
        """Return whether the broker has processed the event, so that only forwarding remains."""
        broker = self.active(state, site)
        counters = dict(broker.counters)
        if self.total and self.numbers_of(broker, event) is None:
            return False
        waiting = self.positions(state, site, event)
        is_past = (number <= counters.get(counter, 0) for counter, number, _, _ in waiting if counter)
        if self.world.numbering == "link":
            return event in broker.passed or any(is_past)
        return all(is_past) if self.total or self.world.numbering else (event, CLIENT) in broker.turned

    def downstream(self, state: FailoverState, site: int, event: int) -> tuple[int, ...]:
        """Return the sites that must acknowledge an event before this broker does."""
        broker = self.active(state, site)
        if self.world.filtering and not self.knows_subscriptions(self.term(state, site)):
            return ()
        if self.world.numbering == "link" and event not in broker.passed:
            return ()  # Another event used this number, so the broker treats this one as a duplicate.
        return self.onward[event][site]


def _common(world: FailoverModel, script: Script, watched: tuple[int, ...]) -> bool:
    """Return whether both subscribers receive at least two common events, so that their order can differ."""
    first, other = (world.members[number].subscribes for number in watched)
    return sum(topic in first and topic in other for _, topic in script) > 1


def scripts(world: FailoverModel) -> Iterator[Script]:
    """Yield every sequence of publications within the bound, shortest first, with events grouped by publisher."""
    publishers = [number for number, member in enumerate(world.members) if member.publishes]
    # Without ordering, events are independent. With per-publisher numbering, publishers are independent. With
    # replicated counters two events suffice: one that is lost and one that waits for it.
    if world.order == "none":
        enough = 1
    elif world.safeguards.counters:
        enough = 2
    else:
        enough = world.bound.events
    most = min(world.bound.events, enough)
    together = 1 if world.order == "none" or world.numbering == "publisher" else world.bound.publishers
    for length in range(1, most + 1):
        for count in range(1, min(together, length, len(publishers)) + 1):
            for chosen in combinations(publishers, count):
                for lengths in _splits(length, count):
                    yield from _scripts_of(world, chosen, lengths)


def _scripts_of(world: FailoverModel, publishers: tuple[int, ...], lengths: tuple[int, ...]) -> Iterator[Script]:
    """Yield every script in which each publisher sends its number of events in `lengths`."""
    per_publisher = []
    for publisher, length in zip(publishers, lengths, strict=True):
        events = [(publisher, topic) for topic in world.members[publisher].publishes]
        per_publisher.append(product(events, repeat=length))
    for parts in product(*per_publisher):
        yield tuple(event for part in parts for event in part)


def _splits(total: int, count: int) -> Iterator[tuple[int, ...]]:
    """Yield each way to write `total` as a sum of `count` positive numbers."""
    if count == 1:
        yield (total,)
        return
    for first in range(1, total - count + 2):
        for rest in _splits(total - first, count - 1):
            yield (first, *rest)


def _roles(world: FailoverModel, script: Script, watched: tuple[int, ...]) -> list[int]:
    """Return the sites of the publishers, the watched subscribers and the sequencer."""
    ends = [world.members[publisher].site for publisher in dict.fromkeys(publisher for publisher, _ in script)]
    ends += [world.members[subscriber].site for subscriber in watched]
    return [*ends, world.sequencer] if world.order == "total" else ends


def sites_of(world: FailoverModel, script: Script, watched: tuple[int, ...]) -> list[int]:
    """Return the sites that connect the publishers, the watched subscribers and the sequencer."""
    roles = _roles(world, script, watched)
    return sorted({site for end in roles for site in world.path(roles[0], end)})


def _failing(world: FailoverModel, sites: list[int]) -> Iterator[tuple[tuple[int, int], ...]]:
    """Yield each way to spread the maximum number of broker failures over the sites.

    Searching one of these also covers every case with fewer failures.
    """
    spare = [world.spare[site] for site in sites]
    most = min(world.bound.crashes, sum(spare))

    def spread(at: int, left: int) -> Iterator[tuple[tuple[int, int], ...]]:
        if at == len(sites):
            if not left:
                yield ()
            return
        for failures in range(min(left, spare[at]) + 1):
            for rest in spread(at + 1, left - failures):
                yield ((sites[at], failures), *rest) if failures else rest

    yield from spread(0, most)


def _key(world: FailoverModel, part: Slice) -> object:
    """Return a key that is equal for equivalent failover scenarios, ignoring sites that only forward events."""
    script, watched, failing = part
    roles = _roles(world, script, watched)
    fails = dict(failing)
    # The events that reach each site, as a bit mask.
    events_at: dict[int, int] = {}
    for number, (publisher, topic) in enumerate(script):
        for site in world.onward(world.members[publisher].site, topic):
            events_at[site] = events_at.get(site, 0) | 1 << number
    inside = set(sites_of(world, script, watched))
    # The sites that only pass the same events on. They do not affect the result.
    relaying_sites = {
        site
        for site in inside
        if site not in roles
        and site not in fails
        and len([other for other in world.neighbours(site) if other in inside]) == 2
        and any(
            events_at.get(other, 0) == events_at.get(site, 0) for other in world.neighbours(site) if other in inside
        )
    }
    # For each two roles, the sites between them: how often each may fail, and which events reach it.
    paths = tuple(
        tuple(
            (fails.get(site, 0), events_at.get(site, 0))
            for site in world.path(role, other)
            if site not in relaying_sites
        )
        for role, other in combinations(roles, 2)
    ) or ((fails.get(roles[0], 0), 0),)
    # Renumber the publishers, and replace each topic with the watched subscribers that want it.
    names = {publisher: at for at, publisher in enumerate(dict.fromkeys(publisher for publisher, _ in script))}
    events = tuple(
        (names[publisher], tuple(topic in world.members[subscriber].subscribes for subscriber in watched))
        for publisher, topic in script
    )
    # A client that both publishes and subscribes behaves like two separate clients at the same site.
    return events, paths


class EventCopy(NamedTuple):
    """An event in transit from a broker or publisher to a broker.

    - `source`, `source_term`: the sending site and its term, or `CLIENT` and the publisher.
    - `site`, `term`: the receiving broker.
    - `numbers`: the number on this link, the sequencer's number, or one number for each watched subscriber.
    - `place`: its position in an ordered channel.
    """

    event: int
    source: int
    source_term: int
    site: int
    term: int
    numbers: tuple[int, ...]
    place: int


class SiteBrokerState(NamedTuple):
    """The state of a current or former active broker.

    - `taken`: the copies received.
    - `numbers`: the sequencer's numbers for each event.
    - `turned`: the (event, subscriber or CLIENT) pairs that this broker has processed.
    - `seen`: the pairs that it knows its site has processed.
    - `counters`: the last number processed for each counter.
    - `passed`: with per-link numbering, the events that it may forward.
    - `table`: the (counter, event, number) assignments of the site.
    - `sent`: the (event, site) pairs forwarded, in order. `heard` holds those that were acknowledged.
    - `acked`: the events that this broker has acknowledged.
    """

    taken: frozenset[EventCopy] = frozenset()
    numbers: frozenset[tuple[int, tuple[int, ...]]] = frozenset()
    turned: frozenset[tuple[int, int]] = frozenset()
    seen: frozenset[tuple[int, int]] = frozenset()
    counters: frozenset[tuple[Counter, int]] = frozenset()
    passed: frozenset[int] = frozenset()
    table: frozenset[tuple[Counter, int, int]] = frozenset()
    sent: tuple[tuple[int, int], ...] = ()
    heard: frozenset[tuple[int, int]] = frozenset()
    acked: frozenset[int] = frozenset()


class FailoverState(NamedTuple):
    """A global state of the protocol.

    - `brokers`: each site's brokers by term. The last one is active.
    - `slow`: the (site, term) of each falsely suspected broker.
    - `given`: all (counter, event, number) assignments, tracked only if counters are not replicated.
    - `got`: the events that each watched subscriber has received.
    - `copies`: the events in transit.
    - `confirmed`: the events whose publisher has received an acknowledgement.
    """

    brokers: tuple[tuple[SiteBrokerState, ...], ...]
    got: tuple[tuple[int, ...], ...]
    slow: frozenset[tuple[int, int]] = frozenset()
    copies: frozenset[EventCopy] = frozenset()
    published: frozenset[int] = frozenset()
    confirmed: frozenset[int] = frozenset()
    given: frozenset[tuple[Counter, int, int]] = frozenset()
    failures: int = 0


def take_step(copy: EventCopy) -> FailoverStep:
    """Return the protocol step in which an event in transit reaches its broker."""
    return FailoverStep(
        kind="take", event=copy.event, site=copy.site, term=copy.term, other=copy.source, other_term=copy.source_term
    )
