"""Defines the input, the messages and the results of a delivery simulation in a tree of sites.

A `SimulatedDesign` has the sites and the clients, and runs under one of six routing and ordering policies.
`duplicates_of` and `disorder_of` find the violations in its `DeliveryOutcome`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import combinations, pairwise
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.base.errors import UsageError
from momlint.rules.protocols.sites.model import Numbering, Order, Site, SiteClient, SiteTree, read, tree_of

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.sections.protocols import DeliveryEntry


#: The policy names, in the form routing/order.
POLICIES: Final = tuple(
    f"{routing}/{order}" for routing in ("flooding", "filtering") for order in ("none", "fifo", "total")
)


@dataclass(frozen=True, slots=True)
class Costs:
    """The assumed timings, in milliseconds, that a topology file cannot set.

    They are not measured values.

    - `link`: a hop between sites without `latency_ms`.
    - `client`: a hop between a client and its site.
    - `handle`: processing one message.
    - `send`: sending one copy.
    - `replicate`: replicating a change to the standbys.
    - `pause`: the gap between processing and acknowledging.
    - `jitter`: the mean of an exponential extra delay between sites, as a fraction of the latency.
    """

    link: float = 1.0
    client: float = 0.5
    handle: float = 1.0
    send: float = 0.1
    replicate: float = 0.5
    pause: float = 0.1
    jitter: float = 1.0


@dataclass(frozen=True, slots=True)
class DeliveryPolicy:
    """The routing, ordering and failover settings. `numbering` is None without ordering. Times are in milliseconds."""

    filtering: bool
    order: Order
    numbering: Numbering | None
    sequencer: int
    ordered_channels: bool
    replicate: frozenset[str]
    acknowledge_first: bool
    retransmit: bool
    suspect_after: float
    dead_after: float

    @property
    def name(self) -> str:
        """Return the policy's name, such as ``filtering/fifo``."""
        return f"{'filtering' if self.filtering else 'flooding'}/{self.order}"


@dataclass(frozen=True, slots=True)
class SimulatedDesign:
    """A design that is ready to simulate: a valid tree of sites with all its clients."""

    sites: tuple[Site, ...]
    clients: tuple[SiteClient, ...]
    root: int
    #: Next hop from a site (row) towards a site (column); itself on the diagonal.
    towards: tuple[tuple[int, ...], ...]
    neighbours: tuple[tuple[int, ...], ...]
    policy: DeliveryPolicy
    costs: Costs = Costs()

    def under(self, name: str) -> DeliveryPolicy:
        """Return the topology's policy with the routing and order given by `name` (see `POLICIES`).

        Any policy other than the topology's own uses a numbering that cannot starve subscribers: `publisher` or
        `sequencer` with flooding, `link` or `subscriber` with filtering. Raises `UsageError` for an unknown name.
        """
        if name not in POLICIES:
            raise UsageError(f"--policy: there is no policy `{name}`; choose one of {', '.join(POLICIES)}")
        declared = self.policy
        if name == declared.name:
            return declared
        routing, order = name.split("/")
        filtering = routing == "filtering"
        numberings: dict[str, tuple[Order, Numbering | None]] = {
            "none": ("none", None),
            "fifo": ("fifo", "link" if filtering else "publisher"),
            "total": ("total", "subscriber" if filtering else "sequencer"),
        }
        kind, numbering = numberings[order]
        return replace(declared, filtering=filtering, order=kind, numbering=numbering)

    def latency(self, one: int, other: int) -> float:
        """Return the latency between two neighbouring sites, which is the same in both directions."""
        child = one if self.sites[one].parent == other else other  # a site declares the latency to its parent
        declared_ms = self.sites[child].latency_ms
        return self.costs.link if declared_ms is None else declared_ms

    @property
    def brokers(self) -> list[str]:
        """Return all broker names, grouped by site."""
        return [broker for site in self.sites for broker in site.brokers]


def setting_of(loaded: LoadedTopology, costs: Costs = Costs()) -> SimulatedDesign:
    """Build the simulation input from a topology. Raises `UsageError` if the topology is invalid or incomplete."""
    file = loaded.source.file
    reading = read(loaded)
    design = reading.design
    advice = "run `momlint check` for details"
    if reading.drafts or loaded.problems or design.sites is None or design.clients is None:
        raise UsageError(f"{file}: cannot simulate this topology; {advice}")
    if design.settings is None:
        raise UsageError(f"{file}: this topology has no `delivery` section, which the simulation needs")
    tree = tree_of(design.sites)
    if tree is None:
        raise UsageError(f"{file}: the sites are not a tree; {advice}")
    entry = next(
        checked.model.delivery for checked in loaded.checked if checked.model is not None and checked.model.delivery
    )
    return make_setting(design.sites, design.clients, tree, _policy(design.settings.sequencer, entry, tree), costs)


def make_setting(
    sites: tuple[Site, ...],
    clients: tuple[SiteClient, ...],
    tree: SiteTree,
    policy: DeliveryPolicy,
    costs: Costs = Costs(),
) -> SimulatedDesign:
    """Build a `SimulatedDesign`, computing each site's neighbours and next hops."""

    def next_hop(source: int, target: int) -> int:
        return target if source == target else tree.path(source, target)[1]

    def are_neighbours(source: int, target: int) -> bool:
        return sites[source].parent == target or sites[target].parent == source

    indices = range(len(sites))
    towards = tuple(tuple(next_hop(source, target) for target in indices) for source in indices)
    neighbours = tuple(tuple(target for target in indices if are_neighbours(source, target)) for source in indices)
    return SimulatedDesign(sites, clients, tree.root, towards, neighbours, policy, costs)


def _policy(sequencer: int | None, entry: DeliveryEntry, tree: SiteTree) -> DeliveryPolicy:
    default: dict[str, Numbering | None] = {"none": None, "fifo": "publisher", "total": "sequencer"}
    return DeliveryPolicy(
        filtering=entry.routing == "filtering",
        order=entry.order,
        numbering=None if entry.order == "none" else entry.numbering or default[entry.order],
        sequencer=tree.root if sequencer is None else sequencer,
        ordered_channels=entry.channels == "ordered",
        replicate=frozenset(entry.replicate),
        acknowledge_first=entry.acknowledge == "before-forwarding",
        retransmit=entry.retransmit,
        suspect_after=entry.suspect_after_ms,
        dead_after=entry.dead_after_ms,
    )


class Event(NamedTuple):
    """A published event. `number` counts the publisher's events across all topics, from 1."""

    publisher: str
    number: int
    topic: str

    @property
    def name(self) -> str:
        """Return the event's display name, such as ``publisher1's A3``."""
        return f"{self.publisher}'s {self.topic}{self.number}"


class Delivered(NamedTuple):
    """An event and its delivery time in milliseconds from the start of the script."""

    event: Event
    at_ms: float


class SubscriberEvent(NamedTuple):
    """A subscriber and an event that it missed or received twice."""

    subscriber: str
    event: Event


class Disorder(NamedTuple):
    """An ordering violation: `subscriber` received `second` before `first`.

    `other` is a subscriber that received them in the opposite order or, for a FIFO violation, their publisher.
    """

    subscriber: str
    other: str
    first: Event
    second: Event


@dataclass(frozen=True, slots=True)
class DeliveryOutcome:
    """The result of one run under one policy.

    - `deliveries`: each subscriber's events in arrival order, including duplicates.
    - `lost`: undelivered events whose subscription was known at every site at publication and was never cancelled.
    - `missed`: undelivered events whose subscription was still propagating.
    - `duplicates`: one entry per repeated delivery.
    - `statuses`: the time and broker states of each `Status` step.
    """

    policy: str
    numbering: str | None
    deliveries: Mapping[str, Sequence[Delivered]]
    published: Sequence[tuple[Event, float]]
    messages: Mapping[str, int]
    lost: Sequence[SubscriberEvent]
    missed: Sequence[SubscriberEvent]
    duplicates: Sequence[SubscriberEvent]
    disorder: Sequence[Disorder]
    statuses: Sequence[tuple[float, Mapping[str, str]]]
    settled: bool
    log: Sequence[tuple[float, str]]

    @property
    def last_delivery_ms(self) -> float | None:
        """Return the time of the last delivery, or None."""
        return max((delivery.at_ms for received in self.deliveries.values() for delivery in received), default=None)

    @property
    def latencies_ms(self) -> list[float]:
        """Return the sorted latencies from publication to first delivery, for each event and subscriber."""
        published_at = dict(self.published)
        latencies = []
        for received in self.deliveries.values():
            firsts = {delivery.event: delivery.at_ms for delivery in reversed(received)}
            latencies += [at - published_at[event] for event, at in firsts.items()]
        return sorted(latencies)

    @property
    def delivered(self) -> int:
        """Return the number of deliveries, excluding duplicates."""
        return sum(len({delivery.event for delivery in received}) for received in self.deliveries.values())

    @property
    def messages_sent(self) -> int:
        """Return the total number of messages, including control and replication messages."""
        return sum(self.messages.values())


def duplicates_of(deliveries: Mapping[str, Sequence[Delivered]]) -> list[SubscriberEvent]:
    """Return one entry per repeated delivery."""
    duplicates = []
    for name, received in deliveries.items():
        counts = Counter(delivery.event for delivery in received)
        duplicates += [SubscriberEvent(name, event) for event, count in counts.items() for _ in range(count - 1)]
    return duplicates


def disorder_of(order: Order, deliveries: Mapping[str, Sequence[Delivered]]) -> list[Disorder]:
    """Return the first ordering violation for each subscriber and publisher, and for each pair of subscribers."""
    firsts = {
        name: list(dict.fromkeys(delivery.event for delivery in received)) for name, received in deliveries.items()
    }
    violations = []
    if order != "none":
        for name, events in firsts.items():
            latest: dict[str, Event] = {}
            reported = set()
            for event in events:
                before = latest.get(event.publisher)
                if before is not None and before.number > event.number and event.publisher not in reported:
                    reported.add(event.publisher)
                    violations.append(Disorder(name, event.publisher, event, before))
                if before is None or before.number < event.number:
                    latest[event.publisher] = event
    if order == "total":
        for name, other in combinations(firsts, 2):
            if (pair := _crossed(firsts[name], firsts[other])) is not None:
                violations.append(Disorder(other, name, *pair))
    return violations


def _crossed(received: Sequence[Event], other_received: Sequence[Event]) -> tuple[Event, Event] | None:
    """Return two events, ordered as in `received`, that `other_received` has in the opposite order, or None."""
    places = {event: place for place, event in enumerate(other_received)}
    common = [event for event in received if event in places]
    for first, second in pairwise(common):
        if places[first] > places[second]:
            return first, second
    return None


@dataclass(frozen=True, slots=True)
class EventPayload:
    """An event in transit. `number` comes from the link or sequencer. `numbers` holds per-subscriber numbers."""

    event: Event
    number: int = 0
    numbers: tuple[tuple[str, int], ...] = ()


class NumberedEvent(NamedTuple):
    """An event with its sequence number, or with one number per subscriber."""

    event: Event
    number: int
    numbers: tuple[tuple[str, int], ...]


@dataclass(frozen=True, slots=True)
class NumberRequest:
    """A request from site `origin` to the sequencer to number a publisher's next events, in order.

    `wanted` pairs each event with its subscribers, for per-subscriber numbering.
    """

    wanted: tuple[tuple[Event, tuple[str, ...]], ...]
    origin: int

    @property
    def events(self) -> tuple[Event, ...]:
        """Return the events to be numbered."""
        return tuple(event for event, _ in self.wanted)


@dataclass(frozen=True, slots=True)
class NumberReply:
    """The sequencer's reply with the assigned numbers."""

    given: tuple[NumberedEvent, ...]
    origin: int

    @property
    def events(self) -> tuple[Event, ...]:
        """Return the numbered events."""
        return tuple(numbered.event for numbered in self.given)


@dataclass(frozen=True, slots=True)
class Subscription:
    """A subscribe or unsubscribe message. `version` counts the client's changes, and the highest version wins."""

    client: str
    topic: str
    wanted: bool
    version: int


#: A payload sent between sites. All except replies are retransmitted until acknowledged. A reply acknowledges its
#: request.
Payload: TypeAlias = EventPayload | NumberRequest | NumberReply | Subscription


def kind_of(load: Payload) -> str:
    """Return the category under which a payload is counted in reports."""
    names = {EventPayload: "events", NumberRequest: "questions", NumberReply: "answers", Subscription: "subscriptions"}
    return names[type(load)]


def key_of(load: Payload) -> tuple[object, ...]:
    """Return the key that identifies a payload on one hop. Retransmissions have the same key."""
    match load:
        case Subscription():
            return ("subscription", load.client, load.version)
        case NumberRequest():
            return request_key(load)
        case NumberReply():
            return ("answer", *request_key(load))
    return event_key(load.event)


def event_key(event: Event) -> tuple[object, ...]:
    """Return the identifier that an event shares with its retransmissions."""
    return ("event", event.publisher, event.number)


def request_key(load: NumberRequest | NumberReply) -> tuple[object, ...]:
    """Return the key that a sequencer request shares with its reply."""
    events = load.events
    return ("question", events[0].publisher, events[0].number, events[-1].number)


def _subscriber_numbers(numbers: tuple[tuple[str, int], ...]) -> str:
    return ", ".join(f"{subscriber} {number}" for subscriber, number in numbers)


def describe(load: Payload) -> str:
    """Describe a payload for the log."""
    match load:
        case EventPayload(event, number, numbers):
            text = f"{event.topic}{event.number} of {event.publisher}"
            if numbers:
                return f"{text} ({_subscriber_numbers(numbers)})"
            return f"{text} (number {number})" if number else text
        case NumberRequest():
            names = ", ".join(f"{event.topic}{event.number}" for event in load.events)
            asked = "numbers" if len(load.events) > 1 else "a number"
            return f"{asked} for {names} of {load.events[0].publisher}?"
        case NumberReply(given):
            formatted = ", ".join(
                f"{_subscriber_numbers(numbers) or number} for {event.topic}{event.number}"
                for event, number, numbers in given
            )
            return f"{formatted} of {given[0].event.publisher}"
        case Subscription(client, topic, wanted):
            return f"{client} {'subscribes to' if wanted else 'unsubscribes from'} {topic}"


@dataclass(frozen=True, slots=True)
class Envelope:
    """A payload with its sender. `came` is the sending broker's site, or -1 between a client and its site."""

    load: Payload
    sender: str
    came: int


@dataclass(frozen=True, slots=True)
class Acknowledgement:
    """Confirmation from `broker` that a payload has reached `site` and all sites downstream of it."""

    key: tuple[object, ...]
    site: int
    broker: str


@dataclass(frozen=True, slots=True)
class KeepAlive:
    """A periodic signal that the broker is still working on a payload, which prevents a false suspicion."""

    key: tuple[object, ...]
    site: int
    broker: str


@dataclass(frozen=True, slots=True)
class Suspicion:
    """A report from `reporter` that the presumed active broker `suspect` does not respond."""

    suspect: str
    reporter: str
    reporter_site: int


@dataclass(frozen=True, slots=True)
class FailoverNotice:
    """An announcement that `broker` has replaced `before` as its site's active broker."""

    site: int
    broker: str
    before: str


@dataclass(frozen=True, slots=True)
class LivenessProbe:
    """A liveness probe from the new active broker to the suspected one. `dead` means that it has been marked dead."""

    asker: str
    dead: bool = False


@dataclass(frozen=True, slots=True)
class Alive:
    """A suspected broker's reply to a `LivenessProbe`."""

    broker: str


Note: TypeAlias = Acknowledgement | KeepAlive | Suspicion | FailoverNotice | LivenessProbe | Alive
Message: TypeAlias = Envelope | Note
