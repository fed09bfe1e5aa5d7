"""Define the messages that simulated clients and brokers exchange in a tree of sites."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple, TypeAlias


class Event(NamedTuple):
    """A published event. `number` counts the publisher's events across all topics, from 1."""

    publisher: str
    number: int
    topic: str

    @property
    def name(self) -> str:
        """Return the event's display name, such as ``publisher1's A3``."""
        return f"{self.publisher}'s {self.topic}{self.number}"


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
