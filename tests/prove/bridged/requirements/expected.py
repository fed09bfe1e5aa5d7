"""Turns the walker's violations into the rule codes, counts and verdict that a report must have."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Literal

from tests.prove.bridged.requirements.model import Deployment, Entry, Queue
from tests.prove.bridged.requirements.walker import (
    Scenario,
    Violation,
    broker_of,
    on_standby,
    pairs_of,
    tolerated_failures,
)

Stage = Literal["normal", "colour", "tolerate", "standby"]

#: The code of each fault. MOM801 also stands for MOM807, a loop in which the topic grows.
CODES = {
    "loop": "MOM801",
    "undelivered": "MOM803",
    "duplicate": "MOM804",
    "forbidden": "MOM819",
    "late": "MOM602",
}


@dataclass
class Expected:
    #: The first stage in which each rule must be reported.
    stages: dict[str, Stage] = field(default_factory=dict)
    #: By the key of each entry: its routes, its exempt routes in all scenarios, and the rules that it violates.
    routes: dict[str, int] = field(default_factory=dict)
    exempt: Counter[str] = field(default_factory=Counter)
    violated: dict[str, set[str]] = field(default_factory=dict)
    #: The colours that leave no required route, and "tolerate" if its failures leave none.
    empty: set[str] = field(default_factory=set)
    #: The other colours that exempt a route between two working ends.
    cutting: set[str] = field(default_factory=set)
    #: Whether any colour exempts such a route, even an empty one. That is an error.
    has_cut: bool = False
    #: The brokers with clients that can fail together with all their takeover targets.
    stranded: set[str] = field(default_factory=set)
    #: Whether brokers can fail, but none that has a takeover, or a budget has no route between two brokers.
    has_empty_requirement: bool = False


def code_of(violation: Violation, scenario: Scenario, stage: Stage) -> str | None:
    """Return the rule that reports a violation, or None if the stage allows it."""
    if violation.fault == "undelivered" and stage == "tolerate":
        return "MOM502"
    if violation.fault == "undelivered" and scenario.failed:
        return None if scenario.is_exempt(violation.source, violation.destination) else "MOM803"
    if stage == "standby" and violation.fault not in ("loop", "forbidden"):
        return None
    return CODES[violation.fault]


def expected_of(deployment: Deployment) -> Expected:
    """Walk a deployment in normal operation, in each colour, after each tolerated failure and on each standby."""
    normal = Scenario(deployment)
    colours = [Scenario(deployment, failed) for failed in deployment.colours.values() if failed]
    scenarios: dict[Stage, list[Scenario]] = {
        "normal": [normal],
        "colour": colours,
        "tolerate": [Scenario(deployment, failed) for failed in tolerated_failures(deployment)],
        "standby": [
            on_standby(deployment, connection.name, standby)
            for connection in deployment.connections
            for standby in connection.addresses[1:]
        ],
    }
    expected = Expected(routes={entry.key: len(_counted(deployment, entry)) for entry in deployment.entries})
    for entry in deployment.entries:
        routes = _counted(deployment, entry)
        for scenario in scenarios["tolerate"]:
            expected.exempt[entry.key] += len({*routes}.difference(scenario.routes(entry)))
        for colour in colours:
            if not _is_tolerated(colour):
                expected.exempt[entry.key] += sum(colour.is_exempt(*route) for route in routes)
    routes = [route for entry in deployment.entries for route in _counted(deployment, entry)]
    if not all(normal.is_exempt(*route) for route in routes):
        empty = (name for name, failed in deployment.colours.items() if _exempts(Scenario(deployment, failed), routes))
        expected.empty.update(name for name in empty if not _strands_an_end(deployment, name, routes))
    failures = [*colours, *scenarios["tolerate"]]
    expected.stranded.update(*map(_stranded, failures))
    expected.stranded &= _with_clients(deployment)
    failing = {broker for scenario in failures for broker in deployment.brokers if broker in scenario.failed}
    if deployment.kind == "yaml" and deployment.takeover and (failing or not deployment.colours):
        expected.has_empty_requirement = failing.isdisjoint(deployment.takeover)
    expected.has_empty_requirement |= any(_has_local_budget(deployment, entry) for entry in deployment.entries)
    for name, failed in deployment.colours.items():
        colour = Scenario(deployment, failed)
        served = (route for route in routes if colour.origin(route[0]) and colour.home(broker_of(route[1])))
        is_cutting = any(colour.is_exempt(*route) and not normal.is_exempt(*route) for route in served)
        expected.has_cut |= is_cutting and not _is_tolerated(colour)
        if is_cutting and name not in expected.empty and not _is_tolerated(colour):
            expected.cutting.add(name)
    tolerated = [(scenario, route) for scenario in scenarios["tolerate"] for route in routes]
    if tolerated and not any(
        scenario.origin(ends[0]) and scenario.home(broker_of(ends[1])) for scenario, ends in tolerated
    ):
        expected.empty.add("tolerate")
    # A route that fails in normal operation is one MOM803, and no failure causes it.
    broken = {_route(violation) for violation in normal.violations() if violation.fault == "undelivered"}
    looping: set[str] = set()
    for stage, group in scenarios.items():
        for scenario in group:
            violations = scenario.violations()
            for loop in (violation for violation in violations if violation.fault == "loop"):
                looping.update(filter(None, scenario.walk(loop.source, loop.topic).connections))
            for found in violations:
                if found.key and stage != "standby" and (code := code_of(found, scenario, stage)):
                    expected.violated.setdefault(found.key, set()).add(code)
            codes = {code_of(found, scenario, stage) for found in violations if _route(found) not in broken}
            # If a colour has the same failures, its MOM803 covers the routes that are still connected.
            lost = [found for found in violations if found.fault == "undelivered" and _route(found) not in broken]
            if any(colour.failed == scenario.failed for colour in colours) and not any(
                scenario.is_disconnected(found.source, found.destination) for found in lost
            ):
                codes.discard("MOM502")
            if broken:
                codes.add("MOM803")
            if "MOM804" in codes and looping and not _duplicates_without(scenario, looping):
                codes.remove("MOM804")
            for code in filter(None, codes):
                expected.stages.setdefault(code, stage)
    return expected


def _has_local_budget(deployment: Deployment, entry: Entry) -> bool:
    """Return whether an entry limits the hops of a topic whose two ends are always at one broker."""
    pairs = pairs_of(deployment, entry)
    if deployment.kind != "yaml" or entry.max_hops is None or len(pairs) != 1:
        return False
    ((source, end),) = pairs
    targets = deployment.takeover.get(source)
    return source == end and deployment.publisher_takeover.get(source, targets) == targets


def _with_clients(deployment: Deployment) -> set[str]:
    ends = tuple(broker_of(end) for entry in deployment.entries for end in (*entry.publishers, *entry.subscribers))
    return set(deployment.named(ends))


def _stranded(scenario: Scenario) -> set[str]:
    """Return the brokers whose takeover has no working target for their publishers or their subscribers."""
    return {
        broker for broker in scenario.deployment.takeover if not (scenario.origin(broker) and scenario.home(broker))
    }


def _strands_an_end(deployment: Deployment, name: str, routes: list[tuple[str, str | Queue]]) -> bool:
    """Return whether a colour stops an end of a route in spite of its takeover."""
    colour = Scenario(deployment, deployment.colours[name])
    ends = {source for source, _ in routes if not colour.origin(source)}
    ends |= {broker_of(end) for _, end in routes if not colour.home(broker_of(end))}
    return not ends.isdisjoint(deployment.takeover)


def _duplicates_without(scenario: Scenario, connections: set[str]) -> bool:
    """Return whether a duplicate remains without some connections. A loop's finding covers the others."""
    rest = Scenario(scenario.deployment, (*scenario.failed, *connections))
    return any(violation.fault == "duplicate" for violation in rest.violations())


def _counted(deployment: Deployment, entry: Entry) -> list[tuple[str, str | Queue]]:
    """Return the routes of an entry. A broker needs a route to itself only if the entry has no other."""
    pairs = pairs_of(deployment, entry)
    return [pair for pair in pairs if pair[0] != pair[1]] or pairs


def _exempts(colour: Scenario, routes: list[tuple[str, str | Queue]]) -> bool:
    return all(colour.is_exempt(*route) for route in routes)


def _is_tolerated(colour: Scenario) -> bool:
    """Return whether a colour is one tolerated group, or has no more links and brokers than ``tolerate`` allows."""
    deployment = colour.deployment
    promise, brokers = deployment.tolerate, len(colour.failed.intersection(deployment.brokers))
    if brokers <= promise.get("brokers", 0) and len(colour.failed) - brokers <= promise.get("links", 0):
        return True
    return "groups" in promise and colour.failed in map(frozenset, deployment.groups.values())


def _route(violation: Violation) -> tuple[object, ...]:
    return violation.fault, violation.key, violation.source, violation.destination
