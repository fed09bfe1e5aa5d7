"""Define the results of a delivery simulation and detect duplicates and ordering violations."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations, pairwise
from typing import NamedTuple

from momlint.analysers.simulation.wire import Event
from momlint.analysers.sites.form import Order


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
