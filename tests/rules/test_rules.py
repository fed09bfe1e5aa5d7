"""Tests each rule's description, examples and fixtures.

A ``fail*`` fixture in ``tests/rules/<CODE>/`` lists all its findings in comments such as ``# expect: MOM302
13:9-13:15``. A ``pass*`` fixture has no findings.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest
import yaml

from momlint.base.loading import load
from momlint.checking import Options
from momlint.findings.catalogue import RuleName, load_rules, rule_names
from momlint.findings.wording import table
from momlint.rules import structure
from momlint.rules.bridged import filters
from momlint.rules.protocols.clients import rules as clients
from momlint.rules.protocols.sites import rules as sites
from momlint.rules.routed.checks import CHECKS as ROUTED_CHECKS
from momlint.rules.routed.stages import FAMILIES
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.checking import lint_files

HERE = Path(__file__).parent
#: The table that lists the checks of each rule category.
CHECKS = {
    **dict.fromkeys(FAMILIES, ROUTED_CHECKS),
    structure.FAMILY: structure.CHECKS,
    "relayed": filters.CHECKS,
    clients.FAMILY: clients.CHECKS,
    sites.FAMILY: sites.CHECKS,
}
#: The rules about bridged topologies that need an earlier result, so that a later stage reports them.
IN_OTHER_STAGES = {"MOM801", "MOM802", "MOM803", "MOM804", "MOM807", "MOM819", "MOM820", "MOM834", "MOM839"}
#: Rules that no single file triggers. tests/prove covers MOM901 and MOM902, and tests/readers/products covers
#: MOM309 and MOM802.
WITHOUT_FIXTURE = {"MOM309", "MOM504", "MOM507", "MOM802", "MOM836", "MOM855", "MOM856", "MOM901", "MOM902"}
CASES = sorted(path for path in HERE.glob("MOM*/*") if path.suffix in (".yaml", ".conf", ".json"))
#: Most small topologies have a single point of failure, so MOM501 is enabled only for the fixtures of these rules.
OFTEN = {"MOM501": {"MOM501", "MOM502"}}
#: z3 needs more than a second for these fixtures.
SLOW_RUNS = {"MOM410/pass"}
EXPECTATION = re.compile(r"^# expect: (MOM\d+ \d+:\d+-\d+:\d+)$", re.MULTILINE)


@pytest.fixture(autouse=True)
def working_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def findings_of(text: str, engine: str, code: str, file: str = "case.yaml") -> list[str]:
    """Return the codes and spans found in a fixture of rule `code`. The name `file` selects the reader."""
    ignore = tuple(often for often, rules in OFTEN.items() if code not in rules)
    options = Options(engine=engine, ignore=ignore, protocol=code == "MOM410")  # type: ignore[arg-type]
    Path(file).write_text(text)
    report = lint_files([file], options)
    return [
        f"{f.code} {f.span.start.line}:{f.span.start.column}-{f.span.end.line}:{f.span.end.column}"
        for f in report.findings
    ]


def fixture_run(case: Path) -> object:
    name = f"{case.parent.name}/{case.stem}"
    return pytest.param(case, id=name, marks=[pytest.mark.slow] if name in SLOW_RUNS else [])


@pytest.mark.parametrize("case", [*map(fixture_run, CASES)])
def test_fixture(case: Path) -> None:
    """The engine `auto` runs both `graph` and `smt`, and reports a disagreement."""
    text = case.read_text()
    # JSON has no comments.
    beside = case.with_suffix(".expect")
    expected = EXPECTATION.findall(beside.read_text() if beside.exists() else text)
    assert bool(expected) == case.stem.startswith("fail"), "exactly the failing fixtures must list expected findings"
    assert sorted(findings_of(text, "auto", case.parent.name, f"case{case.suffix}")) == sorted(expected)
    if expected:
        assert any(line.startswith(case.parent.name) for line in expected)


@pytest.mark.parametrize(
    "case", [case for case in CASES if case.suffix == ".yaml"], ids=lambda path: f"{path.parent.name}/{path.stem}"
)
@pytest.mark.slow
@pytest.mark.sample(22)
def test_fixture_with_nusmv(case: Path) -> None:
    """The NuSMV engine gives the same findings."""
    nusmv()
    text = case.read_text()
    assert sorted(findings_of(text, "nusmv", case.parent.name)) == sorted(EXPECTATION.findall(text))


@pytest.mark.parametrize("name", rule_names(), ids=lambda name: name.code)
@pytest.mark.every_case
def test_rule_has_a_description_and_fixtures(name: RuleName) -> None:
    rule = name.load()
    assert (rule.code, rule.id) == (name.code, name.id)
    assert len(rule.why) > 40
    assert len(rule.remedy) > 20
    if (
        name.code in WITHOUT_FIXTURE or rule.base
    ):  # tests/deployments/changes/effects/test_rules.py covers the rules that need a base.
        return
    kinds = {case.stem.split("-")[0] for case in CASES if case.parent.name == name.code}
    assert kinds == {"pass", "fail"}


@pytest.mark.parametrize(
    "name", [name for name in rule_names() if name.family not in ("verdict", "changes")], ids=lambda name: name.code
)
@pytest.mark.every_case
def test_the_wrong_example_has_the_finding_and_the_corrected_one_has_none(name: RuleName) -> None:
    rule = name.load()
    ignore = tuple(often for often, rules in OFTEN.items() if name.code not in rules)
    options = Options(engine="graph", ignore=ignore, protocol=name.code == "MOM410")

    def codes(example: str) -> set[str]:
        for file, text in rule.files(example).items():
            Path(file).write_text(text)
        return {finding.code for finding in lint_files(sorted(rule.files(rule.bad)), options).findings}

    assert name.code in codes(rule.bad)
    assert codes(rule.good) == set()
    if name.family in ("relayed", "native"):
        assert "protocol: relay" not in rule.bad, "show a real broker's configuration"


def test_the_rules_of_the_first_release_say_so() -> None:
    first = {code for code in table("0.1.0") if code.startswith("MOM")} - {"MOM816"}  # 0.1.0 called it MOM814.
    assert {rule.since for rule in load_rules() if rule.code in first} == {"0.1.0"}


def test_codes_and_ids_are_those_of_the_contract() -> None:
    """Rule codes, ids and severities must match the stable list in contract.yaml."""
    contract = yaml.safe_load((HERE / "contract.yaml").read_text())
    for rule in load_rules():
        severity, identifier = contract[rule.code].split(" ", 1)
        assert (rule.severity.value[0].upper(), rule.id) == (severity, identifier)


@pytest.mark.parametrize("family", sorted(CHECKS))
def test_a_table_of_checks_lists_the_rules_of_its_categories(family: str) -> None:
    checks = CHECKS[family]
    codes = {name.code for name in rule_names() if CHECKS.get(name.family) is checks}
    assert checks.keys() == codes - IN_OTHER_STAGES
    assert all(callable(load(check) if isinstance(check, str) else check) for check in checks.values())
