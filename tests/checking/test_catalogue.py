"""Tests generated from the rule catalogue: what each rule declares, and that hiding its findings proves nothing."""

import re
from pathlib import Path

import pytest
import yaml

import momlint
from momlint.base.errors import InternalError
from momlint.findings.catalogue import load_rules, meanings_of
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import Property, State, Status
from tests.checking.deployments import ON_A_REQUIRED_ROUTE, REFUSED
from tests.recipes.catalogue import with_rule
from tests.support.repositories import check, run, write

ROOT = Path(momlint.__file__).parent
RULES = {rule.code: rule for rule in load_rules() if rule.bad and rule.family not in ("verdict", "changes")}
#: The bounded searches of these rules take about a second each.
SLOW = {"MOM410", "MOM826", "MOM827", "MOM828", "MOM829"}
VERDICT_MODULES = [
    "findings/verdict.py",
    "findings/meaning.py",
    "checking/verdict.py",
    "report/verdict.py",
    "report/claims.py",
    "report/obstacles.py",
    "report/requirements.py",
]


def affects_delivery(rule):
    return any(
        Property.DELIVERY in meaning.refutes | meaning.doubts or meaning.role is not FindingRole.FAULT
        for meaning in rule.meanings.values()
    )


def inputs():
    examples = [(code, "example", rule.files(rule.bad)) for code, rule in RULES.items()]
    examples += [(code, "required", files) for code, files in ON_A_REQUIRED_ROUTE.items()]
    examples += [(code, name, files) for name, (code, files) in REFUSED.items()]
    for code, name, files in examples:
        yield pytest.param(code, files, id=f"{code}-{name}", marks=[pytest.mark.slow] if code in SLOW else [])


def report_of(code, files, **options):
    # A search of a folder skips a topology file that it cannot recognise.
    paths = [*files] if len(files) == 1 else "."
    return check(paths, protocol=code == "MOM410", **options)


def findings_of(code, report):
    """Include the findings that were merged into another with the same cause."""
    return [merged for finding in report.findings for merged in (finding, *finding.repeats) if merged.code == code]


def states(report):
    verdict = report.verdict
    return [entry[:2] for entry in verdict.properties], [(entry.topic, entry.state) for entry in verdict.requirements]


def states_with(report, code):
    """A reported input error leaves a requirement unchecked, whereas a hidden one is a doubt or a gap."""
    properties, requirements = states(report)
    alike = (
        dict.fromkeys([State.DOUBTED, State.DEPENDS_ON_GAP], State.UNCHECKED) if RULES[code].family == "input" else {}
    )
    return properties, [(topic, alike.get(state, state)) for topic, state in requirements]


def ignore_option(code, files, findings):
    return {"ignore": [code]}


def ignore_per_file(code, files, findings):
    write({"momlint.toml": f'[per-file-ignores]\n"*" = ["{code}"]\n'})
    return {}


def baseline(code, files, findings):
    paths = [*files] if len(files) == 1 else ["."]
    if code == "MOM410":
        write({"momlint.toml": "protocol = true\n"})
    assert run("baseline", "write", *paths, "--engine", "graph", "-o", "known.json")[0] == 0
    return {"baseline": "known.json"}


def in_the_files(code, files, findings):
    """Add a comment above each finding, or an `ignore` entry if the file cannot have comments."""
    for file, line in sorted({(finding.file, finding.span.start.line) for finding in findings}, reverse=True):
        if file.endswith(".json"):
            return ignore_entry(code, files, findings)
        lines = Path(file).read_text().splitlines()
        comment = f"<!-- momlint: ignore[{code}] -->" if file.endswith(".xml") else f"# momlint: ignore[{code}]"
        lines.insert(line - 1, re.match(" *", lines[line - 1])[0] + comment)
        write({file: "\n".join(lines) + "\n"})
    return {}


def ignore_entry(code, files, findings):
    described = files.get("topology.yaml", "")
    if "deployment:" not in described or any(finding.file == "topology.yaml" for finding in findings):
        return ignore_per_file(code, files, findings)
    write({"topology.yaml": f"{described}ignore:\n  - {{code: {code}}}\n"})
    return {}


@pytest.mark.parametrize(("code", "files"), [*inputs()])
@pytest.mark.slow
@pytest.mark.sample(2)
def test_hiding_a_finding_changes_no_state(code, files, tmp_path, monkeypatch):
    write(files)
    shown = report_of(code, files)
    findings = findings_of(code, shown)
    assert findings
    for hide in (ignore_option, ignore_per_file, baseline, in_the_files, ignore_entry):
        folder = tmp_path / hide.__name__
        write(files, folder)
        monkeypatch.chdir(folder)
        hidden = report_of(code, files, **hide(code, files, findings))
        # A comment cannot suppress a syntax error or another comment.
        assert not findings_of(code, hidden) or code in ("MOM101", "MOM109"), hide.__name__
        if findings[0].meaning.is_acceptable:
            assert (shown.verdict.status, hidden.verdict.status) == (Status.FAILED, Status.PROVED), hide.__name__
            continue
        assert states_with(hidden, code) == states_with(shown, code), hide.__name__
        if RULES[code].meaning(findings[0].reason).affects_verdict and shown.verdict.status is not Status.PROVED:
            assert hidden.verdict.status is not Status.PROVED, hide.__name__


@pytest.mark.parametrize("code", [code for code, rule in RULES.items() if affects_delivery(rule)])
@pytest.mark.sample(14)
def test_a_rule_that_affects_delivery_stops_the_proof_of_a_requirement_on_its_path(code):
    files = ON_A_REQUIRED_ROUTE.get(code) or RULES[code].files(RULES[code].bad)
    write(files)
    assert findings_of(code, report_of(code, files))
    verdict = report_of(code, files, ignore=["MOM"]).verdict
    assert verdict.status in (Status.NOT_PROVED, Status.INCOMPLETE)
    assert (Property.DELIVERY, State.HOLDS) not in [entry[:2] for entry in verdict.properties]
    assert not verdict.requirements or any(entry.state is not State.HOLDS for entry in verdict.requirements)


@pytest.mark.parametrize("module", VERDICT_MODULES)
def test_the_modules_that_decide_or_word_the_verdict_name_no_rule(module):
    assert not re.findall(r"MOM\d", (ROOT / module).read_text())


def test_each_reason_that_a_rule_overrides_has_a_message():
    from momlint.base.phrasing import templates

    assert {reason for rule in load_rules() for reason in rule.meanings} - {""} <= templates().keys()


def test_a_rule_without_a_verdict_section_does_not_load(tmp_path):
    with with_rule(tmp_path, "topology", "MOM299", "toy"):
        file = tmp_path / "rules" / "topology" / "MOM299-toy.yaml"
        declared = yaml.safe_load(file.read_text())
        del declared["verdict"]
        file.write_text(yaml.safe_dump(declared))
        with pytest.raises(InternalError, match=r"MOM299-toy\.yaml is not a valid rule file.*verdict"):
            load_rules()


@pytest.mark.parametrize(
    ("section", "complaint"),
    [
        ({"fault": "error"}, "a reason in `unaffected`"),
        ({"fault": "error", "refutes": ["delivery"], "unaffected": "It is harmless."}, "a reason in `unaffected`"),
        ({"fault": "error", "refutes": ["speed"]}, "speed"),
        ({"fault": "error", "refute": ["delivery"]}, "unknown key `refute`"),
    ],
)
def test_an_unclear_verdict_section_is_refused(section, complaint):
    with pytest.raises(ValueError, match=complaint):
        meanings_of(section)
