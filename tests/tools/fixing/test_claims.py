"""Check each rule's description of its fix against the rule's failing examples."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.findings.catalogue import NO_FIX_PREFIX, Rule, load_rules
from momlint.tools.fixing.fixer import Fixer, FixResult
from tests.readers.products.field_cases import CASES
from tests.support.paths import TESTS
from tests.tools.fixing.field_cases import WANTED

TOPOLOGIES = TESTS / "rules"
JOURNEYS = TESTS / "journeys"
RULES = load_rules()
#: No input file triggers these rules; see tests/rules/test_rules.py.
WITHOUT_TOPOLOGY = {"MOM901", "MOM902"}
#: This rule replaces other findings in a report, and `fix` sees those instead.
SUMMARY = "MOM411"
#: Fixable inputs for the rules whose own examples cannot be fixed.
ELSEWHERE: dict[str, str | Path] = {
    "MOM408": """\
momlint: 1
brokers: {a: , b: , c: , d: , e: }
links: [{between: [a, b]}, {between: [b, c]}, {between: [d, e]}]
topics: {t: {publishers: [a], subscribers: [c]}}
failures:
  colours: {up: []}
  recovery:
    a: [{to: c, via: b, colours: [up]}]
    b: [{to: c, via: c, colours: [up]}]
    d: [{to: c, via: e, colours: [up]}]
    e: [{to: c, via: d, colours: [up]}]
""",
    "MOM802": CASES / "43-nats-leaf-triangle-loop-rejected",
    "MOM803": """\
momlint: 1
brokers: {a: , b: }
routing: {protocol: relay, syntax: mqtt}
links: [{from: a, to: b, topics: [{filter: "plnat/#"}]}]
topics: {plant/t: {publishers: [a], subscribers: [b]}}
""",
    "MOM805": CASES / "15-mosq-shadowed-mapping",
    "MOM812": """\
momlint: 1
brokers: {a: , b: }
routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}
links: [{from: a, to: b, topics: [{filter: "#", add: plant}]}]
publications: [{at: a, filter: "t/#"}]
subscriptions: [{at: b, filter: "plant/t/#"}]
""",
}
#: Fixable Compose files, which must be on disk.
COMPOSE = {
    "MOM835": (JOURNEYS / "shop/compose.yaml").read_text().replace("://kafka-2:29092", "://kafka-2:29093"),
    "MOM840": next(rule.bad for rule in RULES if rule.code == "MOM840"),
}


def fix_files(files: dict[str, bytes]) -> list[FixResult]:
    """Fix in-memory files as if they were in one folder."""
    return Fixer(Options(protocol=True), files).fix(sorted(files))


def failing(code: str) -> list[dict[str, bytes]]:
    """Return the failing examples of a rule."""
    paths = sorted(path for path in (TOPOLOGIES / code).glob("fail*") if path.suffix in (".yaml", ".conf", ".json"))
    return [{path.name: path.read_bytes()} for path in paths]


def number(found: list[FixResult], code: str, *, gone: bool) -> int:
    by_result = [result.gone if gone else result.left for result in found]
    return sum(finding.code == code for findings in by_result for finding in findings)


@pytest.mark.parametrize("rule", [rule for rule in RULES if rule.is_fixable])
@pytest.mark.slow
@pytest.mark.sample(12)
def test_rules_with_a_documented_fix_are_fixed(rule: Rule, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if rule.code in COMPOSE:
        monkeypatch.chdir(tmp_path)
        Path("compose.yaml").write_text(COMPOSE[rule.code])
        assert number(Fixer(Options()).fix(["compose.yaml"]), rule.code, gone=True)
        return
    other = ELSEWHERE.get(rule.code)
    if isinstance(other, str):
        topologies = [{"estate.yaml": other.encode()}]
    elif other is None:
        topologies = failing(rule.code)
    else:
        manifest = {"topology.yaml": f"momlint: 1\n{WANTED[other.name][0]}".encode()} if other.name in WANTED else {}
        for name, data in manifest.items():
            (tmp_path / name).write_bytes(data)
        for path in other.iterdir():
            (tmp_path / path.name).write_bytes(path.read_bytes())
        monkeypatch.chdir(tmp_path)
        names = sorted(manifest) or sorted(path.name for path in other.iterdir() if path.suffix == ".conf")
        found = Fixer(Options()).fix(names)
        assert number(found, rule.code, gone=True)
        return
    for files in topologies:
        found = fix_files(files)
        if number(found, rule.code, gone=True):
            after = fix_files(files | {name: data for result in found for name, data in result.contents.items()})
            assert number(after, rule.code, gone=True) == 0
            assert number(after, rule.code, gone=False) == number(found, rule.code, gone=False)
            return
    raise AssertionError(f"no failing example of {rule.code} is fixed")


@pytest.mark.parametrize("rule", [rule for rule in RULES if not (rule.is_fixable or rule.base or rule.code == SUMMARY)])
@pytest.mark.slow
@pytest.mark.sample(10)
def test_rules_without_a_documented_fix_are_not_fixed(rule: Rule, tmp_path, monkeypatch) -> None:
    results = [fix_files(files) for files in failing(rule.code)]
    if not results and rule.code not in WITHOUT_TOPOLOGY:  # Its only example is a deployment of several files.
        monkeypatch.chdir(tmp_path)
        for name, text in rule.files(rule.bad).items():
            (tmp_path / name).write_text(text)
        results = [Fixer(Options()).fix(["topology.yaml"])]
    for found in results:
        assert number(found, rule.code, gone=True) == 0
        assert number(found, rule.code, gone=False) > 0


@pytest.mark.slow
def test_fix_treats_the_findings_behind_outdated_tables() -> None:
    (result,) = fix_files(failing(SUMMARY)[0])
    assert result.gone
    assert SUMMARY not in {finding.code for finding in result.gone}
    assert result.left == []


def test_every_rule_documents_its_fix() -> None:
    for rule in RULES:
        assert rule.mend.endswith("."), rule.code
        assert rule.is_fixable != rule.mend.startswith(NO_FIX_PREFIX), rule.code
