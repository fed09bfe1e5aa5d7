"""Computes the time that a message spends on links and in brokers. Sums are exact, so 0.1 + 0.2 equals 0.3."""

from __future__ import annotations

from collections.abc import Iterable
from fractions import Fraction
from functools import lru_cache
from typing import TypeAlias

from momlint.analysers.bridged.model.form import Arc, Relay
from momlint.base.decimals import decimal_of, written
from momlint.model.topology.resolved import Topic

#: Milliseconds. Whole numbers stay integers, which are faster to add.
Time: TypeAlias = int | Fraction


@lru_cache(maxsize=4096)
def exact_time(milliseconds: float) -> Time:
    """Return the number that the user wrote."""
    value = decimal_of(milliseconds)
    return value.numerator if value.denominator == 1 else value


def written_time(time: Time) -> str:
    """Format a time with all its digits and without its unit."""
    return written(Fraction(time))


def time_limit(relay: Relay, topic: Topic) -> Time | None:
    """Return the latency budget of a topic in the scenario of `relay`, or None if none applies."""
    budget = topic.latency_budget(has_failure=relay.has_failure)
    return None if budget is None else exact_time(budget)


def processing_time(relay: Relay, node: int) -> Time:
    """Return the ``processing_ms`` of a node's broker. A virtual host or account defaults to that of its host."""
    brokers = relay.topology.brokers
    broker = brokers[relay.owners[node]]
    if not broker.processing_ms and broker.host is not None and broker.host in relay.numbers:
        broker = brokers[relay.numbers[broker.host]]
    return exact_time(broker.processing_ms)


def arc_time(relay: Relay, arc: Arc) -> Time:
    """Return the latency of an arc, plus the processing time of the broker that it enters."""
    latency = exact_time(arc.latency_ms)
    return latency if _is_inside_broker(relay, arc) else latency + processing_time(relay, arc.head)


def path_time(relay: Relay, source: int, arcs: Iterable[Arc]) -> Time:
    """Return the time of a path, including the brokers at both ends."""
    return processing_time(relay, source) + sum(arc_time(relay, arc) for arc in arcs)


def has_times(relay: Relay) -> bool:
    """Return whether any link or broker takes time."""
    return any(arc.latency_ms for arc in relay.arcs) or any(broker.processing_ms for broker in relay.topology.brokers)


def states_latency(relay: Relay, arc: Arc) -> bool:
    """Return whether the file gives an arc a latency, which may be 0."""
    return bool(arc.latency_ms) or relay.topology.links[arc.link].has_latency


def lacks_latency(relay: Relay, arc: Arc) -> bool:
    """Return whether an arc between two brokers counts a link as 0 ms only because the file gives it no latency."""
    if relay.topology.links[arc.link].wiring.latency_gap is not None:
        return True
    return not (states_latency(relay, arc) or _is_inside_broker(relay, arc))


def has_unknown_latency(relay: Relay, arc: Arc) -> bool:
    """Return whether an arc may cross a link that the brokers discover, and that has no latency."""
    wiring = relay.topology.links[arc.link].wiring
    return wiring.latency_gap == "discovered" or (
        wiring.is_discovered and not relay.topology.links[arc.link].has_latency
    )


def _is_inside_broker(relay: Relay, arc: Arc) -> bool:
    return relay.owners[arc.tail] == relay.owners[arc.head]
