"""Simulates the network around the brokers of a tree of sites: its clock, channels, clients and sites.

- `SimulatedNetwork` has the clock, the channels and the log.
- `Sender` implements the retransmission and failure suspicion that clients and brokers share.
- A `ClientNode` publishes or subscribes. It never fails, and connects to its site's active broker.
- A `SiteNode` tracks its active broker, and the presumed active brokers of its neighbours.
- `Memory` is the part of a broker's state that can be replicated to standbys.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Literal, NamedTuple, Protocol, TypeAlias

from momlint.tools.simulation.sites import (
    Acknowledgement,
    DeliveryPolicy,
    Envelope,
    Event,
    EventPayload,
    FailoverNotice,
    KeepAlive,
    Message,
    Note,
    NumberRequest,
    Payload,
    SimulatedDesign,
    Subscription,
    Suspicion,
    describe,
    key_of,
    kind_of,
)

if TYPE_CHECKING:
    import simpy


#: The number of times a sender tries all brokers of a site before it gives up.
ROUNDS = 10
#: Durations below this many milliseconds count as zero.
_INSTANT = 1e-6

#: Identifies a sequence counter: ``("of", publisher)``, ``("from", site)`` or ``("to", site)`` for a link,
#: ``("for", subscriber)``, or ``("all",)`` for the sequencer.
CounterKey: TypeAlias = tuple[str | int, ...]

State: TypeAlias = Literal["active", "standby", "suspected", "dead"]


class SimulatedNetwork:
    """A network that delays messages and may reorder them between sites, but never loses or changes them.

    Times are in milliseconds. `watch` is called for each new log line.
    """

    def __init__(self, env: simpy.Environment, setting: SimulatedDesign, policy: DeliveryPolicy, seed: int) -> None:
        self.env = env
        self.setting = setting
        self.policy = policy
        self.costs = setting.costs
        self.messages: Counter[str] = Counter()
        self.log: list[tuple[float, str]] = []
        self.watch: Callable[[str], None] | None = None
        self.receivers: dict[str, Receiver] = {}
        self.sites_of = {client.name: client.site for client in setting.clients}
        self._random = Random(seed)
        #: The latest arrival time on each ordered channel, by (sending site, receiving site).
        self._last: dict[tuple[int, int], float] = {}
        #: The number of pending actions and the time of the last one, excluding keep-alives and their timers.
        self.busy = 0
        self.moved = 0.0

    def write_log(self, line: str) -> None:
        """Append a line to the log."""
        self.log.append((self.env.now, line))
        if self.watch is not None:
            self.watch(line)

    def after(self, delay: float, action: Callable[[], None], *, idle: bool = False) -> None:
        """Schedule an action after a delay. An `idle` action, such as a keep-alive, does not keep the run going."""
        if not idle:
            self.busy += 1

        def act(_: object) -> None:
            if not idle:
                self.busy -= 1
                self.moved = self.env.now
            action()

        self.env.timeout(delay).callbacks.append(act)

    def near(self, name: str, message: Message, kind: str) -> None:
        """Send a message within a site, and count it under `kind`. The delay is constant, so order is preserved."""
        self.messages[kind] += 1
        self._deliver_after(name, message, self.costs.client)

    def _deliver_after(self, name: str, message: Message, delay: float) -> None:
        self.after(delay, lambda: self.receivers[name].take(message), idle=isinstance(message, KeepAlive))

    def far(self, here: int, there: int, name: str, message: Message, kind: str) -> None:
        """Send a message from site `here` to broker `name` at the neighbouring site `there`."""
        self.messages[kind] += 1
        latency = self.setting.latency(here, there)
        mean = latency * self.costs.jitter
        delay = latency + (self._random.expovariate(1.0 / mean) if mean > 0 else 0.0)
        if self.policy.ordered_channels:
            # A message must not overtake an earlier one.
            arrival = max(self.env.now + delay, self._last.get((here, there), 0.0))
            self._last[here, there] = arrival
            delay = arrival - self.env.now
        self._deliver_after(name, message, delay)


class Sender(ABC):
    """A client or broker at `site` that sends payloads and waits for their acknowledgements."""

    #: Whether the sender is a broker rather than a client.
    is_broker = False

    def __init__(self, name: str, site: int, network: SimulatedNetwork, presumed_active: dict[int, str]) -> None:
        self.name = name
        self.site = site
        self.network = network
        #: The presumed active broker of each site. A client knows only its own site. The brokers of a site share one.
        self.presumed_active = presumed_active
        #: The unacknowledged payloads, keyed by site and payload key.
        self.outbox: dict[tuple[int, Hashable], Sent] = {}
        #: For each unresponsive site: the standbys alerted in this round, and the number of completed rounds.
        self._alerted: dict[int, tuple[list[str], int]] = {}

    @property
    def acts(self) -> bool:
        """Return whether the sender is currently able to send."""
        return True

    def post(self, name: str, site: int, note: Note | Envelope, kind: str) -> None:
        """Send a message to a named client or broker at this site or a neighbouring one."""
        if site == self.site:
            self.network.near(name, note, kind)
        else:
            self.network.far(self.site, site, name, note, kind)

    def send(self, site: int, load: Payload) -> None:
        """Send a payload to a site's active broker and keep it until it is acknowledged."""
        self._launch(site, key_of(load), self.keep(site, load))

    def keep(self, site: int, load: Payload) -> Sent:
        """Add a payload to the outbox and return its entry."""
        entry = self.outbox.setdefault((site, key_of(load)), Sent(load, self.network.env.now))
        # A renumbered event has the same key but a different payload.
        entry.load = load
        return entry

    def _launch(self, site: int, key: Hashable, entry: Sent) -> None:
        """Transmit an outbox entry to the site's presumed active broker, and start its suspicion timer."""
        entry.attempt += 1
        attempt = entry.attempt
        entry.sign = self.network.env.now
        broker = self.presumed_active[site]
        self.network.write_log(f"{self.name} → {broker}: {describe(entry.load)}")
        envelope = Envelope(entry.load, self.name, self.site if self.is_broker else -1)
        self.post(broker, site, envelope, kind_of(entry.load))
        self._wait(site, key, attempt, self.network.policy.suspect_after)

    def _wait(self, site: int, key: Hashable, attempt: int, patience: float) -> None:
        self.network.after(patience, lambda: self._late(site, key, attempt), idle=True)

    def _late(self, site: int, key: Hashable, attempt: int) -> None:
        """Suspect the receiver if it has been silent for the suspicion timeout."""
        entry = self.outbox.get((site, key))
        if entry is None or entry.attempt != attempt or not self.acts:
            return
        patience = self.network.policy.suspect_after
        remaining = entry.sign + patience - self.network.env.now
        self._wait(site, key, attempt, remaining if remaining > _INSTANT else patience)
        if remaining <= _INSTANT and site not in self._alerted:
            self._alerted[site] = ([], 0)
            self._suspect(site)

    def sign(self, note: KeepAlive) -> None:
        """Reset a payload's suspicion timer when a keep-alive arrives."""
        entry = self.outbox.get((note.site, note.key))
        if entry is not None and self.presumed_active[note.site] == note.broker:
            entry.sign = self.network.env.now
            self._alerted.pop(note.site, None)

    def _suspect(self, site: int) -> None:
        """Alert the site's standbys one by one until a broker responds or the sender gives up."""
        if site not in self._alerted or not self.acts:
            self._alerted.pop(site, None)
            return
        if not any(to == site for to, _ in self.outbox):
            del self._alerted[site]
            return
        alerted, rounds = self._alerted[site]
        suspect = self.presumed_active[site]
        brokers = self.network.setting.sites[site].brokers
        # Go round the site's brokers, starting after the suspect.
        after = brokers.index(suspect) + 1
        not_alerted = [broker for broker in (*brokers[after:], *brokers[:after]) if broker not in alerted]
        if not_alerted[0] == suspect:
            # All standbys have been alerted. Retry the suspected broker, which may have recovered.
            rounds += 1
            if rounds >= ROUNDS:
                self.network.write_log(
                    f"{self.name} gives up on {self.network.setting.sites[site].name}: no broker answers"
                )
                self._forget(site)
                del self._alerted[site]
                return
            self._alerted[site] = ([], rounds)
            if self.network.policy.retransmit:
                self.resend(site)
        else:
            self._alerted[site] = ([*alerted, not_alerted[0]], rounds)
            self.network.write_log(f"{self.name} → {not_alerted[0]}: {suspect} does not answer")
            self.post(not_alerted[0], site, Suspicion(suspect, self.name, self.site), "suspicions")
        self.network.after(self.network.policy.suspect_after, lambda: self._suspect(site))

    def resend(self, site: int | None = None) -> None:
        """Retransmit the unacknowledged payloads in their original order, to one site or to all."""
        for (to, key), entry in list(self.outbox.items()):
            if site is None or to == site:
                self._launch(to, key, entry)

    def handle_failover(self, note: FailoverNotice) -> None:
        """Switch to a site's new active broker, and retransmit or drop the unacknowledged payloads."""
        self._alerted.pop(note.site, None)
        if self.presumed_active.get(note.site) == note.broker and note.site != self.site:
            return
        self.presumed_active[note.site] = note.broker
        if not self.network.policy.retransmit:
            # Sequencer requests are always retransmitted.
            self._forget(note.site, but=NumberRequest)
        self.resend(note.site)

    def _forget(self, site: int, but: type[Payload] | None = None) -> None:
        """Abandon the unacknowledged payloads for a site, except those of type `but`."""
        for key, entry in list(self.outbox.items()):
            if key[0] == site and (but is None or not isinstance(entry.load, but)):
                del self.outbox[key]
                self.abandon(site, entry)

    @abstractmethod
    def abandon(self, site: int, entry: Sent) -> None:
        """Handle a payload that is abandoned without an acknowledgement."""


class ClientNode(Sender):
    """A simulated client. `delivered` is called for each event it receives."""

    def __init__(
        self, name: str, site: int, network: SimulatedNetwork, delivered: Callable[[str, Event], None]
    ) -> None:
        super().__init__(name, site, network, {site: network.setting.sites[site].brokers[0]})
        self._delivered = delivered
        self._published = 0
        self._versions = 0

    def publish(self, topic: str) -> Event:
        """Publish a new event to the client's site and return it."""
        self._published += 1
        event = Event(self.name, self._published, topic)
        self.send(self.site, EventPayload(event))
        return event

    def subscribe(self, topic: str, wanted: bool) -> Subscription:
        """Subscribe to a topic, or unsubscribe if `wanted` is false."""
        self._versions += 1
        subscription = Subscription(self.name, topic, wanted, self._versions)
        self.send(self.site, subscription)
        return subscription

    def abandon(self, site: int, entry: Sent) -> None:
        """Do nothing, because a client does not track abandoned messages."""

    def take(self, message: Message) -> None:
        """Handle an event, acknowledgement, keep-alive or failover announcement."""
        match message:
            case Envelope(EventPayload(event)):
                self._delivered(self.name, event)
            case Acknowledgement(key, site):
                self.outbox.pop((site, key), None)
            case KeepAlive():
                self.sign(message)
            case FailoverNotice():
                # A client receives announcements only about its own site.
                if self.presumed_active[self.site] != message.broker:
                    self.handle_failover(message)
                else:
                    self._alerted.pop(self.site, None)


@dataclass(slots=True)
class Sent:
    """A payload that has been sent but not acknowledged.

    `sign` is the time of the last transmission or keep-alive. `attempt` counts transmissions, which identifies stale
    timers.
    """

    load: Payload
    sign: float
    attempt: int = 0


class SequencePosition(NamedTuple):
    """An event's position in a sequence. With per-subscriber numbering, `name` is the subscriber."""

    counter: CounterKey
    number: int
    name: str = ""


@dataclass(slots=True, eq=False)
class BrokerJob:
    """A payload that a broker is processing. Jobs are not replicated.

    - `load`: the first copy received, updated with the sequencer's numbers.
    - `came`: the neighbouring site that sent it, or -1 for a client.
    - `sources`: every copy, keyed by sender and sender's site.
    - `asked`, `numbered`: whether its sequence number has been requested, and whether it is known.
    - `targets`: the sites to forward it to, once known.
    - `sent`, `heard`: the targets it was sent to, and those that acknowledged it.
    - `turned`: the `SequencePosition.name` of each position already processed.
    """

    load: Payload
    came: int
    sources: dict[tuple[str, int], Payload] = field(default_factory=dict)
    numbered: bool = False
    asked: bool = False
    targets: tuple[int, ...] | None = None
    sent: set[int] = field(default_factory=set)
    heard: set[int] = field(default_factory=set)
    turned: set[str] = field(default_factory=set)
    acknowledged: bool = False

    @property
    def carry(self) -> EventPayload:
        """Return the payload, which must be an event."""
        assert isinstance(self.load, EventPayload)
        return self.load


@dataclass(slots=True)
class Memory:
    """The broker state that can be replicated to standbys.

    - `subscriptions`: the latest (version, subscribed) for each client and topic.
    - `reached`: the last number processed for each counter.
    - `given`: the number assigned to each event by each counter.
    - `passed`: the events that are processed and ready to forward, with per-link numbering.
    - `seen`: the events already processed.

    `replicate: [counters]` covers `reached`, `given` and `passed`.
    """

    subscriptions: dict[tuple[str, str], tuple[int, bool]] = field(default_factory=dict)
    reached: dict[CounterKey, int] = field(default_factory=dict)
    given: dict[CounterKey, dict[Hashable, int]] = field(default_factory=dict)
    passed: set[Hashable] = field(default_factory=set)
    seen: set[Hashable] = field(default_factory=set)

    def inherited(self, parts: frozenset[str]) -> Memory:
        """Return the state that a standby has if only `parts` are replicated."""
        standby = Memory()
        if "subscriptions" in parts:
            standby.subscriptions = dict(self.subscriptions)
        if "counters" in parts:
            standby.reached = dict(self.reached)
            standby.given = {counter: dict(numbers) for counter, numbers in self.given.items()}
            standby.passed = set(self.passed)
        if "seen" in parts:
            standby.seen = set(self.seen)
        return standby

    def give(self, counter: CounterKey, key: Hashable) -> int:
        """Return the event's sequence number, assigning the next one if it has none."""
        numbers = self.given.setdefault(counter, {})
        return numbers.setdefault(key, len(numbers) + 1)

    def subscribes_to(self, client: str, topic: str) -> bool:
        """Return whether this broker knows the client to be subscribed to the topic."""
        return self.subscriptions.get((client, topic), (0, False))[1]


class SiteNode:
    """A site's brokers, in failover order, and their states.

    Failover is atomic, so a site never has two active brokers. `heard` is called when the site receives a subscription.
    """

    def __init__(self, index: int, network: SimulatedNetwork, heard: Callable[[int, Subscription], None]) -> None:
        self.index = index
        self.heard = heard
        names = network.setting.sites[index].brokers
        self.active = names[0]
        self.states: dict[str, State] = dict.fromkeys(names, "standby")
        self.states[names[0]] = "active"
        #: The presumed active broker of this site and of each neighbour.
        self.presumed_active = {
            other: network.setting.sites[other].brokers[0] for other in (index, *network.setting.neighbours[index])
        }
        self.clients = [client.name for client in network.setting.clients if client.site == index]
        #: The number of events that the sequencer has numbered for each publisher. Requests are made in order.
        self.asked: dict[str, int] = {}

    @property
    def standbys(self) -> int:
        """Return the number of standbys to which the active broker replicates."""
        return sum(state == "standby" for state in self.states.values())


class Receiver(Protocol):
    """A client or broker that receives messages."""

    name: str

    def take(self, message: Message) -> None:
        """Handle an incoming message."""
