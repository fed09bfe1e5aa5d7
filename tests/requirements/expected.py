"""Turns the walker's violations into the rule codes, counts and verdict that a report must have."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

from tests.requirements.model import Deployment, Queue
from tests.requirements.walker import Scenario, Violation, on_standby, tolerated_failures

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
    required_routes: int = 0
    #: The required routes that a colour disconnects, summed over the colours.
    disconnected: int = 0


def code_of(violation: Violation, scenario: Scenario, stage: Stage) -> str | None:
    """Return the rule that reports a violation, or None if the stage allows it."""
    if violation.fault == "undelivered" and stage == "tolerate":
        return "MOM502"
    if violation.fault == "undelivered" and scenario.failed:
        return None if scenario.is_disconnected(violation.source, violation.destination) else "MOM803"
    if stage == "standby" and violation.fault != "loop":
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
    expected = Expected(required_routes=sum(publisher != subscriber for publisher, subscriber in _routes(normal)))
    expected.disconnected = sum(colour.is_disconnected(*route) for colour in colours for route in _routes(colour))
    # A route that fails in normal operation is one MOM803, and no failure causes it.
    broken = {_route(violation) for violation in normal.violations() if violation.fault == "undelivered"}
    looping: set[str] = set()
    for stage, group in scenarios.items():
        for scenario in group:
            violations = scenario.violations()
            for loop in (violation for violation in violations if violation.fault == "loop"):
                looping.update(filter(None, scenario.walk(loop.source, loop.topic).connections))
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


def _duplicates_without(scenario: Scenario, connections: set[str]) -> bool:
    """Return whether a duplicate remains without some connections. A loop's finding covers the others."""
    rest = Scenario(scenario.deployment, (*scenario.failed, *connections))
    return any(violation.fault == "duplicate" for violation in rest.violations())


def _routes(scenario: Scenario) -> list[tuple[str, str | Queue]]:
    return [route for entry in scenario.deployment.entries for route in scenario.routes(entry)]


def _route(violation: Violation) -> tuple[object, ...]:
    return violation.fault, violation.key, violation.source, violation.destination
