"""Compares momlint's report on a generated deployment with the walker."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from pathlib import Path
from typing import Any

import momlint
from momlint.findings import CheckedRequirement
from momlint.report import render
from tests.prove.bridged.requirements.expected import CODES, Expected, Stage, code_of
from tests.prove.bridged.requirements.files import write
from tests.prove.bridged.requirements.model import Deployment
from tests.prove.bridged.requirements.walker import (
    Scenario,
    Topic,
    Violation,
    broker_of,
    levels,
    on_standby,
    tolerated_failures,
)
from tests.support.verdicts import verdict_text

Finding = dict[str, Any]

COMPARED = (*CODES.values(), "MOM502")
#: Advice on filters and single points of failure, which does not change the verdict.
_ADVICE = ("MOM501", "MOM805", "MOM812")
_STAGES: tuple[Stage, ...] = ("normal", "colour", "tolerate", "standby")


def disagreements(deployment: Deployment, expected: Expected, folder: Path, engine: str | None) -> list[str]:
    """Check a deployment in a folder, and describe each difference from the walker."""
    report = momlint.check(write(deployment, folder), engine=engine)
    # The walker does not merge the findings of one cause.
    unmerged = [merged for finding in report.findings for merged in (finding, *finding.repeats)]
    findings = json.loads(render("json", replace(report, findings=unmerged)).text)["findings"]
    empty = {finding.get("data", {}).get("colour", "tolerate") for finding in findings if finding["code"] == "MOM503"}
    cutting = {finding["data"]["colour"] for finding in findings if finding["code"] == "MOM506"}
    stranded = {finding["data"]["broker"] for finding in findings if finding["code"] == "MOM409"}
    has_empty_requirement = any(finding["code"] == "MOM205" for finding in findings)
    findings = [finding for finding in findings if finding["code"] not in ("MOM205", "MOM409", "MOM503", "MOM506")]
    replays = [finding for finding in findings if (finding["code"], finding["severity"]) == ("MOM804", "note")]
    findings = [finding for finding in findings if finding not in replays]
    differences = [difference for finding in findings for difference in _objections(deployment, finding)]
    differences += [f"false replay: {note['message']}" for note in replays if not _may_replay(deployment, note)]
    for code, stage in expected.stages.items():
        if not any(
            _code(finding) == code and _STAGES.index(_stage(finding)) <= _STAGES.index(stage) for finding in findings
        ):
            differences.append(f"missing {code} ({stage})")
    verdict = verdict_of(expected)
    # A cycle that the topology's own guard ends is only a note.
    cycles = [finding for finding in findings if finding["code"] == "MOM802" and finding["severity"] != "note"]
    if verdict == "Proved" and cycles:
        verdict = "Not proved"
    results: dict[str, tuple[object, object]] = {
        "verdict": (_without_enforcement(report), verdict),
        "required routes": (report.proof.required_routes, sum(expected.routes.values())),
        "stranded brokers": (stranded, expected.stranded),
        "empty requirement": (has_empty_requirement, expected.has_empty_requirement),
        "empty scenarios": (empty, expected.empty),
        "scenarios that cut a route": (cutting, expected.cutting),
        "exempt routes": (report.proof.exempt_routes, expected.exempt.total()),
    }
    return differences + _unequal(results) + record_differences(report.proof.requirements, expected)


def _without_enforcement(report: momlint.Report) -> str:
    """Return the first words of a verdict, as if no requirement made a warning an error."""
    errors = [copy for finding in report.findings for copy in (finding, *finding.repeats) if copy.severity == "error"]
    if errors and all(error.is_enforced for error in errors):
        return "Not proved"
    return verdict_text(report).partition(":")[0]


def record_differences(records: Sequence[CheckedRequirement], expected: Expected) -> list[str]:
    """Describe each difference between the walker and the records of the entries of ``topics``."""
    results: dict[str, tuple[object, object]] = {}
    for key, record in zip(expected.routes, records, strict=True):
        violated = expected.violated.get(key, set())
        results[f"routes of {key}"] = (record.routes, record.exempt), (expected.routes[key], expected.exempt[key])
        results[f"open checks of {key}"] = record.undecided + record.unchecked, ""
        results[f"violations of {key}"] = _essential(record.violated), _essential(violated)
        results[f"false violations of {key}"] = record.violated - violated, frozenset()
    return _unequal(results)


def _unequal(results: dict[str, tuple[object, object]]) -> list[str]:
    return [f"{name}: {ours}, not {expected}" for name, (ours, expected) in results.items() if ours != expected]


def _essential(codes: Set[str]) -> set[str]:
    """Reduce an entry's violations to those that its record must have. A lost message ends the search for delays."""
    loses = not codes.isdisjoint(("MOM502", "MOM803"))
    return {"lost"} | {*codes} & {"MOM819"} if loses else {*codes}


def verdict_of(expected: Expected) -> str:
    """Return the words that begin the verdict. Warnings alone give "Not proved"."""
    has_errors = any(code != "MOM804" and stage != "standby" for code, stage in expected.stages.items())
    if has_errors or expected.has_cut or expected.stranded:
        return "Failed"
    return "Not proved" if expected.stages or expected.empty or expected.has_empty_requirement else "Proved"


def _objections(deployment: Deployment, finding: Finding) -> Iterator[str]:
    code = finding["code"]
    if _code(finding) not in (*COMPARED, "MOM802", *_ADVICE):
        yield f"unexpected {code}: {finding['message']}"
    elif code not in _ADVICE and not _is_real(deployment, finding):
        yield f"false {code}: {finding['message']}"


def _may_replay(deployment: Deployment, note: Finding) -> bool:
    """Return whether a note names the incoming side of a connection with a standby. The walker has no backlogs."""
    movable = (connection for connection in deployment.connections if len(connection.addresses) > 1)
    return any(note["data"]["link"].startswith(f"{link.owner}.{link.name}.in") for link in movable)


def _code(finding: Finding) -> str:
    return "MOM801" if finding["code"] == "MOM807" else str(finding["code"])


def _stage(finding: Finding) -> Stage:
    witness = finding.get("witness", {})
    if "colour" in witness:
        return "colour"
    if witness.get("cut"):
        return "tolerate"
    return "standby" if "standby" in finding.get("data", {}) else "normal"


def _scenario(deployment: Deployment, finding: Finding) -> Scenario | None:
    """Return the scenario that a finding names, or None if the topology file does not cover it."""
    witness, data = finding["witness"], finding.get("data", {})
    if "standby" in data:
        return on_standby(deployment, data["connection"].rpartition(".")[2], data["standby"])
    if "colour" in witness:
        return Scenario(deployment, deployment.colours[witness["colour"]])
    failed = tuple(name.rpartition(".")[2] for name in witness.get("cut", ()))
    is_covered = not failed or set(failed) in map(set, tolerated_failures(deployment))
    return Scenario(deployment, failed) if is_covered else None


def _topic(deployment: Deployment, witness: Finding) -> Topic:
    """Return the levels of a witness's topic. On RabbitMQ, they follow the name of the exchange."""
    return tuple(witness["topic"].split(".")[1:]) if deployment.kind == "rabbitmq" else levels(witness["topic"])


def _violations(scenario: Scenario, witness: Finding) -> Iterator[Violation]:
    """Yield the faults of the witness's topic, or of all topics if it names none."""
    if "topic" not in witness:
        yield from scenario.violations()
        return
    deployment, topic = scenario.deployment, _topic(scenario.deployment, witness)
    for broker in deployment.brokers:
        yield from scenario.flow_violations(broker, topic)
    for entry in deployment.entries:
        for publisher in deployment.named(entry.publishers):
            yield from scenario.entry_violations(entry, publisher, topic)


def _is_real(deployment: Deployment, finding: Finding) -> bool:
    """Return whether the walker finds the fault with the witness's scenario, topic, source and destination."""
    scenario, witness = _scenario(deployment, finding), finding["witness"]
    if scenario is None:
        return False
    if _code(finding) in ("MOM801", "MOM802"):
        # The witness of a loop is its cycle, so the topic may be one that a link has remapped.
        is_loop = _code(finding) == "MOM801"
        if is_loop and not any(violation.fault == "loop" for violation in scenario.violations()):
            return False
        if finding["code"] == "MOM807":
            return True  # Its topic is one name on the cycle, which may be too short to make many passes.
        return any(scenario.walk(name, _topic(deployment, witness), guarded=is_loop).loops for name in witness["walk"])
    if finding["code"] == "MOM804" and "source" in witness:
        walk = scenario.walk(witness["source"], _topic(deployment, witness))
        if walk.loops:  # The walker reports only the loop of such a message.
            return any(broker == witness["destination"] and count > 1 for (broker, _), count in walk.copies.items())
    source = witness.get("source") or finding.get("data", {}).get("source")

    return any(
        code_of(violation, scenario, _stage(finding)) == _code(finding)
        and source in (None, violation.source, scenario.origin(violation.source))
        and witness.get("destination")
        in (None, broker_of(violation.destination), scenario.home(broker_of(violation.destination)))
        for violation in _violations(scenario, witness)
    )
