"""Computes the time that a message spends on links and in brokers. Sums are exact, so 0.1 + 0.2 equals 0.3."""

from __future__ import annotations

from collections.abc import Iterable
from fractions import Fraction
from functools import lru_cache
from typing import TypeAlias

from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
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


def time_limit(net: BridgedNetwork, topic: Topic) -> Time | None:
    """Return the latency budget of a topic in the scenario of `net`, or None if none applies."""
    budget = topic.latency_budget(has_failure=net.has_failure)
    return None if budget is None else exact_time(budget)


def processing_time(net: BridgedNetwork, node: int) -> Time:
    """Return the ``processing_ms`` of a node's broker. A virtual host or account defaults to that of its host."""
    brokers = net.topology.brokers
    broker = brokers[net.owners[node]]
    if not broker.processing_ms and broker.host is not None and broker.host in net.numbers:
        broker = brokers[net.numbers[broker.host]]
    return exact_time(broker.processing_ms)


def arc_time(net: BridgedNetwork, arc: Arc) -> Time:
    """Return the latency of an arc, plus the processing time of the broker that it enters."""
    latency = exact_time(arc.latency_ms)
    return latency if _is_inside_broker(net, arc) else latency + processing_time(net, arc.head)


def path_time(net: BridgedNetwork, source: int, arcs: Iterable[Arc]) -> Time:
    """Return the time of a path, including the brokers at both ends."""
    return processing_time(net, source) + sum(arc_time(net, arc) for arc in arcs)


def has_times(net: BridgedNetwork) -> bool:
    """Return whether any link or broker takes time."""
    return any(arc.latency_ms for arc in net.arcs) or any(broker.processing_ms for broker in net.topology.brokers)


def states_latency(net: BridgedNetwork, arc: Arc) -> bool:
    """Return whether the file gives an arc a latency, which may be 0."""
    return bool(arc.latency_ms) or net.topology.links[arc.link].has_latency


def lacks_latency(net: BridgedNetwork, arc: Arc) -> bool:
    """Return whether an arc between two brokers counts a link as 0 ms only because the file gives it no latency."""
    if arc.is_client:
        return False
    if net.topology.links[arc.link].wiring.latency_gap is not None:
        return True
    return not (states_latency(net, arc) or _is_inside_broker(net, arc))


def has_unknown_latency(net: BridgedNetwork, arc: Arc) -> bool:
    """Return whether an arc may cross a link that the brokers discover, and that has no latency."""
    wiring = net.topology.links[arc.link].wiring
    return wiring.latency_gap == "discovered" or (wiring.is_discovered and not net.topology.links[arc.link].has_latency)


def _is_inside_broker(net: BridgedNetwork, arc: Arc) -> bool:
    return net.owners[arc.tail] == net.owners[arc.head]
