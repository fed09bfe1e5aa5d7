"""Compares the report of ``check`` with the reference."""

import json
import tempfile
from contextlib import contextmanager, nullcontext
from pathlib import Path

import pytest

import momlint
from tests.reference.bridged import WARNINGS
from tests.reference.clusters import all_faults
from tests.support.reductions import forced_reductions
from tests.support.verdicts import own_severity

#: The code and severity of a finding → the kinds of fault that it can report.
KINDS = {
    ("MOM409", "error"): {"stranded"},
    ("MOM502", "error"): {"loss", "cut"},
    ("MOM503", "error"): {"cut"},
    ("MOM504", "error"): {"store", "store-delay"},
    ("MOM506", "error"): {"cut"},
    ("MOM510", "warning"): {"core-cut"},
    ("MOM601", "error"): {"budget"},
    ("MOM602", "error"): {"budget"},
    ("MOM701", "error"): {"specification"},
    ("MOM701", "warning"): {"fragile-specification"},
    ("MOM801", "error"): {"loop"},
    ("MOM803", "error"): {"loss", "cut"},
    ("MOM803", "warning"): {"partial-loss"},
    ("MOM804", "warning"): {"duplicate"},
    ("MOM807", "error"): {"loop"},
    ("MOM816", "note"): {"unknown-durability"},
    ("MOM819", "error"): {"leak"},
    ("MOM819", "warning"): {"standby-leak"},
    ("MOM820", "error"): {"not-durable", "also-not-durable", "empty-standby", "lost-write"},
    ("ACME1", "error"): {"escape"},
    ("ACME1", "warning"): {"standby-escape"},
    ("ACME2", "error"): {"detour"},
    ("ACME3", "error"): {"interruption"},
}
#: The code of the custom rule with each check.
RULE_CODES = {"stays-within": "ACME1", "hops-within": "ACME2", "survives": "ACME3"}
#: Warnings that the reference does not define. They point out an unused part of a file, or a loop outside the
#: declared failures, and may withhold the proof.
ADVICE = {
    *("MOM201", "MOM202", "MOM203", "MOM204", "MOM205"),
    *("MOM503", "MOM511", "MOM603", "MOM801", "MOM805", "MOM807", "MOM812"),
}
UNDECIDED = "MOM901"
LOOP_RULES = "MOM801", "MOM807"
#: One mistake gets one finding. So a kind of fault needs none beside a finding of these kinds.
HIDDEN_BY = {
    "also-not-durable": {"loss", "cut"},
    "budget": {"loss", "cut"},
    "detour": {"loss", "cut"},
    "core-cut": {"loss", "cut", "stranded"},
    "duplicate": {"loop"},
    "empty-standby": {"loss"},
    "flooded": {"loop"},
    "lost-write": {"store"},
    "partial-loss": {"loss"},
    "standby-leak": {"leak"},
    "standby-escape": {"escape"},
    "undeclared-loop": {"loop"},
    "unknown-durability": {"not-durable"},
}
#: The kinds of fault that keep each property from holding. Delivery after a failure counts as fault tolerance.
REFUTING = {
    "loop-freedom": {"loop", "undeclared-loop"},
    "duplicate-freedom": {"duplicate"},
    "forbidden-delivery": {"leak", "standby-leak"},
    "budgets": {"budget"},
    "durability": {"not-durable", "unknown-durability", "empty-standby"},
    "specifications": {"specification"},
}
UNDELIVERED = {"loss", "cut", "core-cut", "stranded", "store"}


def text_of(document):
    """Write a topology as YAML, with a line for each broker, link and entry."""
    lines = []
    for section, value in document.items():
        if section == "rules":
            continue
        if value and isinstance(value, list):
            lines += [f"{section}:", *(f"  - {json.dumps(item)}" for item in value)]
        elif value and isinstance(value, dict):
            lines += [f"{section}:", *(f"  {json.dumps(key)}: {json.dumps(item)}" for key, item in value.items())]
        else:
            lines.append(f"{section}: {json.dumps(value)}")
    return "\n".join(lines) + "\n"


def rule_files(document):
    """Return the text of the settings and of the custom rules of a document, by file name."""
    rules = []
    for name, parameters in document.get("rules", {}).items():
        about = {"code": RULE_CODES[name], "id": name, "title": name, "severity": "error", "why": "It is our policy."}
        rules.append(json.dumps(about | {"check": name, "with": parameters}))
    return {"momlint.toml": 'rules = ["rules.yaml"]\n', "rules.yaml": "\n---\n".join(rules)} if rules else {}


@contextmanager
def _settings_of(document):
    """Write the custom rules of a document, and yield the path of their settings, or None."""
    if not document.get("rules"):
        yield None
        return
    with tempfile.TemporaryDirectory() as folder:
        for name, text in rule_files(document).items():
            Path(folder, name).write_text(text, encoding="utf-8")
        yield Path(folder, "momlint.toml")


def check(document, *, reduced=False, engine="auto"):
    """Check a file. Skip the slow searches for corrections, root causes and MOM501, which decide no verdict."""
    with forced_reductions() if reduced else nullcontext(), pytest.MonkeyPatch.context() as patch:
        patch.setattr("momlint.checking.advice.corrections._MAX_TRIALS", 0)
        patch.setattr("momlint.checking.advice.causes.search._MAX_CAUSES", 0)
        with _settings_of(document) as config:
            return momlint.check_text(
                text_of(document), "topology.yaml", ignore=["MOM501"], config=config, engine=engine
            )


def advice_of(report):
    return {
        finding.code for finding in report.findings if finding.code in ADVICE and own_severity(finding) == "warning"
    }


def kinds_of(finding):
    if finding.reason == "undeclared-loop" and "standby" not in finding.data:
        return {"undeclared-loop"}
    if finding.code == "MOM816" and finding.reason not in ("durability-unknown", "backlog-unknown"):
        return set()
    return KINDS.get((finding.code, own_severity(finding).value), set())


def reported_kinds(report):
    return {kind for finding in report.findings for kind in kinds_of(finding)}


def is_undecided(report):
    return any(finding.code == UNDECIDED for finding in report.findings)


def omits_undeclared_loops(report):
    """Return whether the verdict says that the search among undeclared topics has reached its limit."""
    return any(limit.name == "undeclared-loops" for limit in report.verdict.limits)


def _keys_by_line(document):
    if not document.get("topics"):
        return {}
    return dict(enumerate(document["topics"], text_of(document).splitlines().index("topics:") + 2))


def entry_states(document, report):
    """Return the states of each entry of ``topics``, apart from its copies. It has a further state for each overlap."""
    keys = _keys_by_line(document)
    states = {key: set() for key in keys.values()}
    for requirement in report.verdict.requirements:
        if requirement.line in keys:
            states[keys[requirement.line]].add(requirement.apart_from_duplicates().state.value)
    return states


def disagreements(document, report):
    """Return one line for each way in which a report differs from the reference. Equal causes give equal lines."""
    faults = [*all_faults(document)]
    expected, reported = {fault.kind for fault in faults}, reported_kinds(report)
    if omits_undeclared_loops(report):
        faults = [fault for fault in faults if fault.kind != "undeclared-loop"]
    lines = [f"failure: {failure}" for failure in report.failures]
    has_advice = bool(advice_of(report))
    # The warning about a standby that leads a declared message into a loop also covers that loop's other topics.
    if any(finding.code in LOOP_RULES and finding.reason == "after-failover" for finding in report.findings):
        reported.add("undeclared-loop")
    for finding in report.findings:
        name = f"{finding.code} {own_severity(finding).value}"
        if kinds_of(finding):
            lines += [] if kinds_of(finding) & expected else [f"false {name}"]
        elif finding.severity != "note" and finding.code not in (*advice_of(report), UNDECIDED):
            lines.append(f"unexpected {name}")
    is_proved = report.verdict.status is momlint.Status.PROVED
    if is_proved and faults:
        return [f"false proof: {' and '.join(sorted(expected))}"]
    if not is_undecided(report):
        missed = {fault.kind for fault in faults} - reported
        lines += [f"missed {kind}" for kind in sorted(missed) if not HIDDEN_BY.get(kind, set()) & reported]
        if not (is_proved or faults or has_advice or lines):
            lines.append(f"sound file is {report.verdict.status.value}")
    # MOM503 reports a colour that cuts every route, and only puts the entries in doubt.
    cuts_all = any(finding.code == "MOM503" and kinds_of(finding) for finding in report.findings)
    warnings = WARNINGS | {"cut"} if cuts_all else WARNINGS
    lines += _copy_disagreements(document, report, faults)
    for key, states in entry_states(document, report).items():
        kinds = {fault.kind for fault in faults if fault.entry == key}
        # An entry has one state, so a doubt hides that it is also undecided.
        if is_undecided(report) and "doubted" in states:
            states.add("undecided")
        lines += _entry_disagreements(kinds, kinds - warnings, states, bool(faults) or has_advice)
    return [*dict.fromkeys([*lines, *_property_disagreements(report, faults)])]


def _copy_disagreements(document, report, faults):
    """Yield a line for each entry that does not fail and have a witness exactly if its subscribers get further copies.

    The finding about a loop also stands for the duplicates of a message that floods an entry.
    """
    for line, key in _keys_by_line(document).items():
        expected = {fault.kind for fault in faults if key in fault.readers}
        witnessed = set()
        for finding in report.findings:
            if any(span.start.line == line for _, span, _ in finding.concerns or ()):
                witnessed |= kinds_of(finding) & {"loop", "duplicate"}
        states = {entry.state for entry in report.verdict.requirements if entry.line == line}
        yield from (f"an entry has a false witness of a {kind}" for kind in sorted(witnessed - expected))
        if "undecided" in states or is_undecided(report):
            continue
        if expected and "fails" not in states:
            yield f"an entry does not fail despite its {' and '.join(sorted(expected))}"
        flooding = {(fault.publisher, fault.topic) for fault in faults if key in fault.readers and fault.kind == "loop"}
        needed = {
            fault.kind for fault in faults if key in fault.readers and (fault.publisher, fault.topic) not in flooding
        }
        for kind in sorted((needed | expected & {"loop"}) - witnessed):
            yield f"an entry lacks the witness of its {kind}"


def _property_disagreements(report, faults):
    """Yield a line for each property that holds, although the reference has a fault of its kind."""
    holding = {entry.name.value for entry in report.verdict.properties if entry.state == "holds"}
    for fault in faults:
        refuted = {name for name, kinds in REFUTING.items() if fault.kind in kinds}
        if fault.kind in UNDELIVERED:
            refuted.add("fault-tolerance" if fault.failed else "delivery")
        yield from (f"{name} holds despite {fault.kind}" for name in refuted & holding)


def _entry_disagreements(kinds, errors, states, may_be_doubted):
    if "fails" in states:
        return [] if kinds - WARNINGS else ["an entry fails without a fault"]
    if kinds and states == {"holds"}:
        return [f"an entry holds despite {' and '.join(sorted(kinds))}"]
    if "undecided" in states:
        return []
    if errors:
        return [f"an entry is {' and '.join(sorted(states))} despite {' and '.join(sorted(errors))}"]
    if states - {"holds"} and not may_be_doubted:
        return [f"a sound entry is {' and '.join(sorted(states))}"]
    return []
