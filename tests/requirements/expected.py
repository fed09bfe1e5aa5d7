"""Turns the walker's violations into the rule codes, counts and verdict that a report must have."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

from tests.requirements.model import Deployment
from tests.requirements.walker import Scenario, Violation, on_standby, tolerated_failures

Stage = Literal["normal", "colour", "tolerate", "standby"]

#: The code of each fault. MOM801 also stands for MOM807, a loop in which the topic grows.
CODES = {
    "loop": "MOM801",
    "guarded cycle": "MOM802",
    "undelivered": "MOM803",
    "duplicate": "MOM804",
    "forbidden": "MOM819",
    "late": "MOM602",
}


@dataclass
class Expected:
    #: The first stage in which each rule is violated.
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
    expected = Expected(required_routes=sum(len(normal.routes(entry)) for entry in deployment.entries))
    for colour in colours:
        routes = [route for entry in deployment.entries for route in colour.routes(entry)]
        expected.disconnected += sum(colour.is_disconnected(*route) for route in routes)
    # A route that fails in normal operation is one MOM803, and no failure causes it.
    broken = {_route(violation) for violation in normal.violations() if violation.fault == "undelivered"}
    for stage, group in scenarios.items():
        for scenario in group:
            for violation in scenario.violations():
                code = code_of(violation, scenario, stage)
                if code and not (code == "MOM502" and _route(violation) in broken):
                    expected.stages.setdefault(code, stage)
    return expected


def _route(violation: Violation) -> tuple[object, ...]:
    return violation.key, violation.source, violation.destination
