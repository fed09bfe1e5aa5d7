"""Classify momlint's verdict on a deployment by what real brokers did with it."""

from __future__ import annotations

import enum
import tempfile
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import momlint
from momlint import Finding, Report, Severity, State, Status
from momlint.cli.checking.check import exit_code
from tests.brokers.edits.records import Deployment, Observation

#: The rules that say that a broker does not start or that a link does not work.
_BROKEN_LINKS = frozenset({"MOM808", "MOM809", "MOM810", "MOM813", "MOM835"})
#: The condition that each assumption about a client stands for.
_CLIENT_CONDITIONS = {
    "brokers-start": "start",
    "client-start": "start",
    "client-connect": "connect",
    "client-network": "connect",
    "client-port": "connect",
    "client-tls": "connect",
    "client-sasl": "connect",
    "client-advertised": "connect",
    "client-login": "login",
    "client-permission": "permission",
    "client-accept": "accept",
}


class Result(enum.StrEnum):
    """How a verdict relates to an observation."""

    AGREED_ARRIVED = "agreement, arrived"
    AGREED_LOST = "agreement, lost"
    FALSE_ALARM = "false alarm"
    FALSE_PROOF = "false proof outside a named assumption"
    ASSUMED = "false proof inside a named assumption"
    OPEN_ARRIVED = "no verdict, arrived"
    OPEN_LOST = "no verdict, lost"
    LOCKED_OUT = "test client locked out"
    SKIPPED = "not run"


#: The results that are faults of momlint.
FAULTS = frozenset({Result.FALSE_ALARM, Result.FALSE_PROOF})


def check(deployment: Deployment) -> Report:
    """Return momlint's report on a deployment."""
    with tempfile.TemporaryDirectory() as folder:
        deployment.write(Path(folder))
        return momlint.check(folder, root=folder, jobs=1)


def check_texts(files: Mapping[str, str]) -> Report:
    """Return momlint's report on a folder with these files."""
    return check(Deployment(0, "", "", files))


def alarms(report: Report) -> list[Finding]:
    """Return the errors and warnings of a report."""
    return [finding for finding in report.findings if finding.severity in {Severity.ERROR, Severity.WARNING}]


def exits_with_1(report: Report) -> bool:
    """Return whether ``momlint check`` fails for a certain fault. A requirement in doubt may work in a trial."""
    certain = [finding for finding in report.findings if not finding.is_enforced]
    return exit_code(replace(report, findings=certain), "error") == 1


def classify(report: Report, observation: Observation) -> Result:
    """Compare each requirement's state with its deliveries, and return the worst result.

    A requirement that holds is a proof, even if another one fails. A finding about a broken link is true, although
    everything arrives, if the brokers' logs show a failed condition: the requirements may not need that link.
    """
    if observation.skipped:
        return Result.SKIPPED
    states = {entry.topic: entry.apart_from_duplicates().state for entry in report.verdict.requirements}
    lost = {delivery.topic for delivery in observation.deliveries if delivery.is_lost}
    untried = {delivery.topic for delivery in observation.deliveries if delivery.is_locked_out}
    arrived = {delivery.topic for delivery in observation.deliveries} - lost - untried
    reports_broken_link = any(finding.code in _BROKEN_LINKS for finding in alarms(report))

    has_false_proof = any(states.get(topic) is State.HOLDS for topic in lost)
    assumptions = (assumption.condition for assumption in report.verdict.assumptions)
    assumed = {_CLIENT_CONDITIONS.get(assumption, assumption) for assumption in assumptions}
    if has_false_proof and assumed.isdisjoint(observation.failed):
        return Result.FALSE_PROOF
    if any(states.get(topic) is State.FAILS for topic in arrived):
        return Result.FALSE_ALARM
    if has_false_proof:
        return Result.ASSUMED
    if lost:
        return Result.AGREED_LOST if report.verdict.status is Status.FAILED else Result.OPEN_LOST
    if untried:
        return Result.LOCKED_OUT
    if reports_broken_link and not observation.failed:
        return Result.FALSE_ALARM
    if all(states.get(topic) is State.HOLDS for topic in arrived):
        return Result.AGREED_ARRIVED
    return Result.OPEN_ARRIVED


def describe(deployment: Deployment, observation: Observation, report: Report) -> str:
    """Return the edit, the verdict, and what the brokers did, in several lines."""
    verdict = report.verdict
    assumed = ", ".join(assumption.condition for assumption in verdict.assumptions) or "nothing"
    lines = [f"seed {deployment.seed} ({deployment.base}): {deployment.edit}"]
    lines.append(f"momlint: {verdict.status}, assumes {assumed}")
    lines += [f"  {requirement.topic}: {requirement.state}" for requirement in verdict.requirements]
    lines += [f"  {finding.code} {finding.severity}: {finding.message}" for finding in report.findings]
    lines.append(f"brokers: failed conditions: {', '.join(observation.failed) or 'none'}")
    lines += [f"  {name} does not run" for name, is_running in observation.started.items() if not is_running]
    lines += [
        f"  lost {delivery.topic} from {delivery.publisher} to {delivery.subscriber}"
        for delivery in observation.deliveries
        if delivery.is_lost
    ]
    lines += [f"  {line}" for line in observation.log]
    return "\n  ".join(lines)
