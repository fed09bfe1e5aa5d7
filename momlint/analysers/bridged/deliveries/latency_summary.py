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
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.delays import lacks_latency, processing_time, states_latency, time_limit
from momlint.analysers.bridged.model.form import Arc, Relay
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import Scenario, colours_of, tolerance_of, tolerated
from momlint.analysers.bridged.search.following import Followed, Follower, with_demand
from momlint.analysers.bridged.search.states import Spot
from momlint.analysers.unmeasured_budgets import unmeasured_budgets
from momlint.findings import Draft

#: All scenarios are measured if their number, times the arcs and the requirements with a budget, is at most this.
_MAX_MEASURED = 20_000


@dataclass
class LatencySummary:
    """`slowest_ms` bounds the routes that meet their budget. `drafts` has MOM603, if any."""

    slowest_ms: float = 0.0
    assumed: set[str] = field(default_factory=set)
    drafts: list[Draft] = field(default_factory=list)


def summarise_latencies(relay: Relay, requirements: Sequence[Requirement]) -> LatencySummary:
    """Return the summary of a topology with latency budgets. Raises `TooLarge`."""
    keys = {entry.entry for entry in requirements if entry.topic.has_latency_budget and entry.subscribers}
    topics = [topic for topic in relay.topology.topics if topic.name in keys]
    normal, colours = Scenario(relay, ()), [colour for colour in colours_of(relay) if colour.failed]
    count = 1 + len(colours) + tolerance_of(relay).failures
    is_small = count * len(relay.arcs) * len(topics) <= _MAX_MEASURED and not relay.topology.has_address_choices
    has_gaps = any(lacks_latency(relay, arc) for arc in relay.arcs)
    highest_budget = max((topic.max_latency_ms or topic.normal_latency_ms or 0.0 for topic in topics), default=0.0)
    summary = LatencySummary(0.0 if is_small else highest_budget)
    if not (is_small or has_gaps):
        return summary
    # The keys of the requirements with a link that lacks a latency, and of those with a link or broker that has one.
    untimed, timed = set(), set()
    scenarios = chain([normal], colours, tolerated(relay)) if is_small else [normal]
    for scenario in scenarios:
        for working, key, followed in _budgeted_classes(scenario, requirements):
            if is_small:
                summary.slowest_ms = max(summary.slowest_ms, _slowest_ms(working, followed, highest_budget))
            if not has_gaps:
                continue
            for arc in _delivering_arcs(working, followed):
                if lacks_latency(working, arc):
                    untimed.add(key)
                if states_latency(working, arc) or any(processing_time(working, end) for end in (arc.tail, arc.head)):
                    timed.add(key)
    if untimed or not is_small:
        summary.assumed.add("missing-latencies")
    unmeasured = [topic for topic in topics if topic.name in untimed and topic.name not in timed]
    summary.drafts += unmeasured_budgets(unmeasured)
    return summary


def _budgeted_classes(scenario: Scenario, requirements: Sequence[Requirement]) -> Iterator[tuple[Relay, str, Followed]]:
    """Yield the classes that have a budget in a scenario, each with the topology and the key of its entry."""
    moved = [entry.moved(scenario.moved) for entry in requirements] if scenario.moved else requirements
    relay = with_demand(scenario.working, moved)
    budgeted = [entry.with_picks() for entry in moved if time_limit(relay, entry.topic) is not None]
    follower = Follower(relay, budgeted)
    for requirement in budgeted:
        for followed in follower.follow(requirement):
            yield relay, requirement.label, followed


def _slowest_ms(relay: Relay, followed: Followed, highest_budget: float) -> float:
    times = RouteTimes(relay, followed.found, followed.arrivals, followed.accepted)
    try:
        return float(max((time for time, _, _ in times.latencies()), default=0))
    except TooLarge:
        return highest_budget  # The check of the requirement reports that it is undecided.


def _delivering_arcs(relay: Relay, followed: Followed) -> Iterator[Arc]:
    """Yield the arcs from which the link filters let a class go on to a subscriber."""
    entering: dict[Spot, list[tuple[Spot, Arc]]] = defaultdict(list)
    for spot, steps in followed.found.steps.items():
        for step in steps:
            arc = relay.arcs[step.arc]
            entering[arc.head, step.topic].append((spot, arc))
    waiting = [spot for spots in followed.accepted.values() for spot in spots]
    while waiting:
        for sender, arc in entering.pop(waiting.pop(), ()):
            waiting.append(sender)
            yield arc
