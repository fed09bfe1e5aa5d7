"""Defines the results of a delivery simulation and detects duplicates and ordering violations."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations, pairwise
from typing import NamedTuple

from momlint.analysers.sites.form import Order
from momlint.simulation.wire import Event


class Delivered(NamedTuple):
    """An event and its delivery time in milliseconds from the start of the script."""

    event: Event
    at_ms: float


class Missing(NamedTuple):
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
class Outcome:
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
    lost: Sequence[Missing]
    missed: Sequence[Missing]
    duplicates: Sequence[Missing]
    disorder: Sequence[Disorder]
    statuses: Sequence[tuple[float, Mapping[str, str]]]
    settled: bool
    log: Sequence[tuple[float, str]]

    @property
    def last_delivery_ms(self) -> float | None:
        """Return the time of the last delivery, or None."""
        return max((one.at_ms for got in self.deliveries.values() for one in got), default=None)

    @property
    def latencies_ms(self) -> list[float]:
        """Return the sorted latencies from publication to first delivery, for each event and subscriber."""
        since = dict(self.published)
        found = []
        for got in self.deliveries.values():
            firsts = {one.event: one.at_ms for one in reversed(got)}
            found += [at - since[event] for event, at in firsts.items()]
        return sorted(found)

    @property
    def delivered(self) -> int:
        """Return the number of deliveries, excluding duplicates."""
        return sum(len({one.event for one in got}) for got in self.deliveries.values())

    @property
    def messages_sent(self) -> int:
        """Return the total number of messages, including control and replication messages."""
        return sum(self.messages.values())


def duplicates_of(deliveries: Mapping[str, Sequence[Delivered]]) -> list[Missing]:
    """Return one entry per repeated delivery."""
    again = []
    for name, got in deliveries.items():
        counts = Counter(one.event for one in got)
        again += [Missing(name, event) for event, count in counts.items() for _ in range(count - 1)]
    return again


def disorder_of(order: Order, deliveries: Mapping[str, Sequence[Delivered]]) -> list[Disorder]:
    """Return the first ordering violation for each subscriber and publisher, and for each pair of subscribers."""
    firsts = {name: list(dict.fromkeys(one.event for one in got)) for name, got in deliveries.items()}
    found = []
    if order != "none":
        for name, events in firsts.items():
            latest: dict[str, Event] = {}
            reported = set()
            for event in events:
                before = latest.get(event.publisher)
                if before is not None and before.number > event.number and event.publisher not in reported:
                    reported.add(event.publisher)
                    found.append(Disorder(name, event.publisher, event, before))
                if before is None or before.number < event.number:
                    latest[event.publisher] = event
    if order == "total":
        for name, other in combinations(firsts, 2):
            if (pair := _crossed(firsts[name], firsts[other])) is not None:
                found.append(Disorder(other, name, *pair))
    return found


def _crossed(one: Sequence[Event], other: Sequence[Event]) -> tuple[Event, Event] | None:
    """Return two events, ordered as in `one`, that `other` has in the opposite order, or None."""
    places = {event: place for place, event in enumerate(other)}
    common = [event for event in one if event in places]
    for first, second in pairwise(common):
        if places[first] > places[second]:
            return first, second
    return None
