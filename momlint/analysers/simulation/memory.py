"""Define a simulated broker's state: the part that can be replicated to standbys, and its local jobs."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from momlint.analysers.simulation.wire import EventPayload, Payload

#: Identifies a sequence counter: ``("of", publisher)``, ``("from", site)`` or ``("to", site)`` for a link,
#: ``("for", subscriber)``, or ``("all",)`` for the sequencer.
Counter: TypeAlias = tuple[str | int, ...]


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

    counter: Counter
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
    reached: dict[Counter, int] = field(default_factory=dict)
    given: dict[Counter, dict[Hashable, int]] = field(default_factory=dict)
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

    def give(self, counter: Counter, key: Hashable) -> int:
        """Return the event's sequence number, assigning the next one if it has none."""
        numbers = self.given.setdefault(counter, {})
        return numbers.setdefault(key, len(numbers) + 1)

    def subscribes_to(self, client: str, topic: str) -> bool:
        """Return whether this broker knows the client to be subscribed to the topic."""
        return self.subscriptions.get((client, topic), (0, False))[1]
