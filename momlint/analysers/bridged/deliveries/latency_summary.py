"""Summarises the latency budgets for the verdict: the slowest route, and the latencies that the file omits.

The checks only decide whether a budget holds, and they skip the failures that cannot break it. This module measures
every scenario of a small topology. In a large one, the highest budget stands for the slowest route.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain

from momlint.analysers.bridged.choices.timing import RouteTimes
from momlint.analysers.bridged.deliveries.taken_arcs import classes_on_all_paths, delivering_arcs, followed_classes
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.delays import (
    has_times,
    has_unknown_latency,
    lacks_latency,
    time_limit,
)
from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import (
    Scenario,
    colours_of,
    tolerance_of,
    tolerated,
)
from momlint.analysers.bridged.search.following import Followed
from momlint.analysers.unmeasured_budgets import unmeasured_budgets
from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft
from momlint.model.topology.resolved import Topic

#: All scenarios are measured if their number, times the arcs and the requirements with a budget, is at most this.
_MAX_MEASURED = 20_000


@dataclass
class LatencySummary:
    """`slowest_ms` bounds the routes that meet their budget. `drafts` has MOM603, if any."""

    slowest_ms: float = 0.0
    assumed: set[str] = field(default_factory=set)
    drafts: list[Draft] = field(default_factory=list)


def summarise_latencies(net: BridgedNetwork, requirements: Sequence[Requirement]) -> LatencySummary:
    """Return the summary of a topology with latency budgets. Raises `TooLarge`."""
    keys = {entry.entry for entry in requirements if entry.topic.has_latency_budget and entry.subscribers}
    topics = [topic for topic in net.topology.topics if topic.name in keys]
    normal, colours = Scenario(net, ()), [colour for colour in colours_of(net) if colour.failed]
    count = 1 + len(colours) + tolerance_of(net).failures
    is_small = count * len(net.arcs) * len(topics) <= _MAX_MEASURED and not net.topology.has_address_choices
    highest_budget = max((topic.max_latency_ms or topic.normal_latency_ms or 0.0 for topic in topics), default=0.0)
    summary = LatencySummary(0.0 if is_small else highest_budget)
    may_move = count > 1 and any(topic.max_latency_ms is not None for topic in topics)
    for link in net.topology.links:
        # A link with a wire takes the latency that the file states for its standby.
        if link.alternatives and (may_move or link.address_choices) and not link.wiring.noun:
            summary.assumed.add("standby-latency")
    if is_small:
        for scenario in chain([normal], colours, tolerated(net)):
            for working, _, followed in followed_classes(scenario, requirements, _has_limit):
                summary.slowest_ms = max(summary.slowest_ms, _slowest_ms(working, followed, highest_budget))
    summary.drafts += _without_latencies(net, requirements, topics)
    return summary


def _has_limit(net: BridgedNetwork, requirement: Requirement) -> bool:
    return time_limit(net, requirement.topic) is not None


def _without_latencies(
    net: BridgedNetwork, requirements: Sequence[Requirement], topics: Sequence[Topic]
) -> Iterator[Draft]:
    """Yield MOM603 for the `topics` that may cross a link without a latency. Raises `TooLarge`."""
    if not (topics and any(lacks_latency(net, arc) for arc in net.arcs)):
        return
    tells_discovered = has_times(net)
    discovered: dict[str, Arc] = {}
    unstated: dict[str, set[int]] = defaultdict(set)

    def is_done() -> bool:
        return all(topic.name in discovered or topic.name in unstated for topic in topics)

    for working, requirement, followed in classes_on_all_paths(net, requirements, _has_limit, is_done):
        for arc in delivering_arcs(working, followed):
            if tells_discovered and has_unknown_latency(working, arc):
                discovered.setdefault(requirement.label, arc)
            elif lacks_latency(working, arc):
                unstated[requirement.label].add(arc.link)
    unmeasured = [topic for topic in topics if topic.name in unstated and topic.name not in discovered]
    links = sorted({link for topic in unmeasured for link in unstated[topic.name]})
    yield from unmeasured_budgets(unmeasured, [net.topology.links[link] for link in links])
    if unknown := [topic for topic in topics if topic.name in discovered]:
        yield _unknown_latency(net, unknown, discovered[unknown[0].name])


def _unknown_latency(net: BridgedNetwork, topics: Sequence[Topic], arc: Arc) -> Draft:
    """Return MOM603 for some budgets. The first one depends on `arc`."""
    names, tail, head = tuple(topic.name for topic in topics), net.names[arc.tail], net.names[arc.head]
    wiring = net.topology.links[arc.link].wiring
    link = f"the {wiring.noun} between `{tail}` and `{head}`" if wiring.is_discovered else f"a route to `{head}`"
    return Draft(
        "MOM603",
        topics[0].latency_place,
        phrase("budget-over-discovered-link", topics=listed(names), link=link),
        label="depends on an unknown latency",
        help="add the discovered link to `links`, with its `latency_ms`",
        affected=Affected(names),
        data={"topics": tuple(sorted(names))},
    )


def _slowest_ms(net: BridgedNetwork, followed: Followed, highest_budget: float) -> float:
    times = RouteTimes(net, followed.topic_class, followed.arrivals, followed.accepted)
    try:
        return float(max((time for time, _, _ in times.latencies()), default=0))
    except TooLarge:
        return highest_budget  # The check of the requirement reports that it is undecided.
