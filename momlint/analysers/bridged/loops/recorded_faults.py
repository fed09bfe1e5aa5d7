"""Describes a loop or a duplicate for a baseline: its hops, its topics with their publisher, and its subscribers.

The example topic of the finding would not do, because an unrelated filter can change it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from momlint.analysers.bridged.matching.patterns import whole
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.needs import overlapping_filter
from momlint.analysers.bridged.model.topic_subsets import TopicSubset
from momlint.analysers.bridged.propagation.outcomes import AnalysedClass, Outcomes
from momlint.analysers.bridged.search.subscribers import reading_entries
from momlint.analysers.bridged.search.topic_class import Step, TopicClass
from momlint.findings.routes import DetailedRoutes, RouteSet, TopicRoutes

#: Stands for the entry of a subscriber that this list states.
_LISTED: Final = "subscriptions"


def hops_of(net: BridgedNetwork, steps: Iterable[Step]) -> Iterator[TopicRoutes]:
    """Yield the ends and the filter of each step."""
    for step in steps:
        arc = net.arcs[step.arc]
        written = arc.entries[step.entry].given
        yield RouteSet(
            written.filter if written else "", net.names[arc.head], 1 << arc.tail, net.names, has_old_topic=True
        )


def topics_of(outcomes: Outcomes, topic_class: TopicClass) -> list[TopicRoutes]:
    """Return the topics of a class, once for each publication that declares them.

    A reduced search omits some origins, and any broker may publish an undeclared topic. Neither names a publisher.
    """
    net, origin, example = outcomes.net, topic_class.origin, topic_class.example
    subset = TopicSubset.of(net, origin, topic_class.topics.rest())
    publisher = 1 << origin if outcomes.reduction is None else 0
    faults: list[TopicRoutes] = []
    for need in net.published_index.along(origin, example):
        if need.pattern is None or not outcomes.classes.sets.matches(whole(need.pattern), example):
            continue
        if overlapping_filter(net.topology, need.name):  # The entry that shares its publishers has these topics too.
            faults.append(RouteSet(need.name, has_old_topic=True))
        else:
            faults += RouteSet(need.name), DetailedRoutes(RouteSet(need.name, "", publisher, net.names), subset)
    is_declared = any(isinstance(fault, DetailedRoutes) for fault in faults)
    return faults if is_declared else [*faults, DetailedRoutes(RouteSet(""), subset)]


def subscriber_at(net: BridgedNetwork, key: str, broker: int) -> TopicRoutes:
    """Return the subscriber of an entry at a broker. An empty `key` stands for ``subscriptions``."""
    return DetailedRoutes(RouteSet(overlapping_filter(net.topology, key) or key or _LISTED, net.names[broker]))


def flooded_subscribers(outcomes: Outcomes, analysed: AnalysedClass, entries: frozenset[str]) -> list[TopicRoutes]:
    """Return the subscribers that get the copies of a class's loops. They belong to some `entries`."""
    topic_class, outcome = analysed
    if not entries:
        return []
    spots = [*outcome.arrivals] if outcome.growth else [*outcome.endless]
    subscribers: list[TopicRoutes] = []
    for broker, name in spots:
        keys = entries.intersection(reading_entries(outcomes.classes, topic_class, broker, name, frozenset()))
        subscribers += (subscriber_at(outcomes.net, key, broker) for key in sorted(keys))
    return subscribers


def distinct(faults: Iterable[TopicRoutes]) -> list[TopicRoutes]:
    """Return each of some faults once. They have the same list of brokers, which is too long to compare."""
    by_key: dict[object, TopicRoutes] = {}
    for fault in faults:
        by_key[(fault.routes[:3], fault.subset) if isinstance(fault, DetailedRoutes) else fault[:3]] = fault
    return [*by_key.values()]
