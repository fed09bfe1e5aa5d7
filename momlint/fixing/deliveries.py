"""Check that a change to a bridged topology preserves every delivery and its topic name.

Findings cover only declared subscriptions. Without subscriptions, removing a link could lose messages and cause no
finding. This module therefore compares the deliveries of every affected topic before and after the change.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.bridged.classes import Classes, Rewritten, TopicClass
from momlint.analysers.bridged.form import Arc, Need, Relay, relay_of
from momlint.analysers.bridged.graph import compute_outcome
from momlint.analysers.bridged.outcomes import Outcomes
from momlint.analysers.bridged.patterns import Tokens, TooLarge
from momlint.analysers.bridged.scenarios import colours_of
from momlint.flow.affected import affected_topics
from momlint.flow.network import Network, comparable_relays
from momlint.flow.spread import classes_with

if TYPE_CHECKING:
    from momlint.inputs.opened import Opened
    from momlint.topology.resolved import Topology


def loses(before: Topology, after: Topology) -> bool:
    """Return whether the change loses a delivery, in normal operation or in a colour. It may if that is undecided."""
    if before.syntax != after.syntax:
        return True
    old, new = comparable_relays(before, after)
    colours = zip(colours_of(old), colours_of(new), strict=False)
    return _relay_loses(old, new) or any(_relay_loses(was.working, now.working) for was, now in colours if was.failed)


def input_loses(before: Opened, after: Opened) -> bool:
    """Return whether the number of an input's topologies changes, or a bridged one loses a delivery."""
    return len(before.topologies) != len(after.topologies) or any(
        new.topology is None or loses(old.topology, new.topology)
        for old, new in zip(before.topologies, after.topologies, strict=True)
        if old.topology is not None and old.topology.protocol == "relay"
    )


def _relay_loses(old: Relay, later: Relay) -> bool:
    new = _numbered(later, old.topology)
    if new is None:
        return True
    # Without renumbering, the brokers correspond by position, even if one was renamed.
    names = [*old.names, *later.names[len(old.names) :]] if new is later else later.names
    affected = affected_topics(Network(old, old.names), Network(later, names))
    origins = [
        (number, prefix)
        for number, name in enumerate(old.names)
        for prefix, twin in affected.get(name, {}).items()
        if twin == name
    ]
    try:
        return _loses(old, new, origins)
    except TooLarge:
        return True


class Measurement(NamedTuple):
    """The fault count and size of a bridged topology.

    `faults` counts links on loops plus duplicates, over the analysed topic classes. `work` counts or estimates the
    states and steps of a search without reductions.
    """

    faults: int
    work: int


def measure(topology: Topology) -> Measurement:
    """Count the loops and duplicates of a topology, and the work needed to analyse it."""
    outcomes = Outcomes(relay_of(topology), "graph")
    try:
        outcomes.find_faults()
    except TooLarge:
        return Measurement(sys.maxsize, sys.maxsize)
    results = [one.class_outcome for one in outcomes.analysed]
    faults = sum(len(one.looping) + sum(copies - 1 for copies in one.arrivals.values()) for one in results)
    work = sum(one.class_outcome.states + sum(map(len, one.found.steps.values())) for one in outcomes.analysed)
    return Measurement(faults, work if outcomes.reduction is None else outcomes.size)


def _numbered(new: Relay, before: Topology) -> Relay | None:
    """Renumber the brokers of `new` to match `before`. Return None if a broker was removed."""
    names = [broker.id for broker in before.brokers]
    there = [broker.id for broker in new.topology.brokers]
    if names == there[: len(names)]:
        return new
    if len(names) == len(there) and len(set(names) - set(there)) == 1:
        return new  # one broker was renamed
    if not set(names) <= set(there):
        return None
    order = [there.index(name) for name in names] + [n for n, name in enumerate(there) if name not in names]
    number = {one: place for place, one in enumerate(order)}
    arcs = tuple(arc._replace(tail=number[arc.tail], head=number[arc.head]) for arc in new.arcs)
    outs: list[list[int]] = [[] for _ in order]
    for index, arc in enumerate(arcs):
        outs[arc.tail].append(index)
    return replace(
        new,
        arcs=arcs,
        outs=tuple(map(tuple, outs)),
        guards=tuple(new.guards[one] for one in order),
        identity=tuple(new.identity[one] for one in order),
        published=tuple(_moved(need, number) for need in new.published),
        wanted=tuple(_moved(need, number) for need in new.wanted),
    )


def _moved(need: Need, number: dict[int, int]) -> Need:
    return need._replace(broker=number[need.broker])


def _loses(old: Relay, new: Relay, origins: Iterable[tuple[int, Tokens]]) -> bool:
    """Return whether `new` loses a required delivery of `old` for these publishers and topic prefixes.

    The topic classes cover both topologies, so all topics of a class behave alike in each.
    """
    count = len(old.arcs)
    arcs = (*old.arcs, *new.arcs)
    outs = tuple(
        (*_at(old.outs, broker), *(one + count for one in _at(new.outs, broker)))
        for broker in range(max(len(old.outs), len(new.outs)))
    )
    hops, wanted = max(old.most_hops, new.most_hops), (*old.wanted, *new.wanted)
    classes = Classes(replace(old, arcs=arcs, outs=outs, most_hops=hops, wanted=wanted))
    first, second = (replace(one, arcs=arcs, outs=outs) for one in (old, new))
    for origin, prefix in origins:
        for found in classes_with(classes, origin, prefix):
            was = compute_outcome(first, _of(found, range(count)))
            if was.growth and _forwarding(arcs, found, range(count)) != _forwarding(
                arcs, found, range(count, len(arcs))
            ):
                return True  # the topic grows without limit, so its deliveries are unknown
            now = compute_outcome(second, _of(found, range(count, len(arcs))))
            came = {*was.arrivals, *was.endless}
            lost = came - {*now.arrivals, *now.endless, (origin, Rewritten())}
            if any(_is_needed(classes, old, found, *place) for place in lost):
                return True
    return False


def _forwarding(arcs: tuple[Arc, ...], found: TopicClass, among: range) -> set[object]:
    """Return how the given links forward a set of topics, for comparison before and after an edit.

    The result does not depend on link indices.
    """
    return {
        (place, arcs[one.arc].head, arcs[one.arc].max_hops, one.topic)
        for place, several in found.steps.items()
        for one in several
        if one.arc in among
    }


def _at(outs: tuple[tuple[int, ...], ...], broker: int) -> tuple[int, ...]:
    return outs[broker] if broker < len(outs) else ()


def _of(found: TopicClass, arcs: range) -> TopicClass:
    """Restrict a topic class to the given directed links."""
    steps = {place: tuple(step for step in several if step.arc in arcs) for place, several in found.steps.items()}
    return replace(found, steps=steps)


def _is_needed(classes: Classes, old: Relay, found: TopicClass, broker: int, topic: Rewritten) -> bool:
    """Return whether `broker` subscribes to the topic. Without declared subscriptions, every delivery counts."""
    if old.subscriptions_unknown(broker) or old.topology.brokers[broker].external:
        return True
    return any(need.broker == broker and classes.meets(found, topic, need) for need in old.wanted)
