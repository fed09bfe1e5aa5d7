"""Tests the kinds of the rules that cover several faults: their examples, their reasons and the settings for them."""

from __future__ import annotations

import json
import runpy
from collections import Counter
from pathlib import Path

import pytest
import yaml

import momlint
from momlint.base.faults import declared_fault
from momlint.base.phrasing import entries, phrase, templates
from momlint.cli.commands import options
from momlint.findings.catalogue import RULES_WITH_KINDS, Rule, built_in_names, load_kinds, load_rules, rule_name
from momlint.tools.lsp.hovering import on_finding
from tests.rules.reasons import OF_STARTING, reasons_in, reported_reasons
from tests.support.commands import Run
from tests.support.paths import CHECKOUT

KINDS = {kind.id: kind for kind in load_kinds()}
PORT, OBJECT = "wrong-port", "undeclared-object"
BRIDGE = "connection up\n{comment}address hub.example 1883\ntopic plant/# out\n"


@pytest.fixture(autouse=True)
def working_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(files: dict[str, str]) -> None:
    for name, text in files.items():
        Path(name).write_text(text)


def write_two_faults(comment: str = "") -> None:
    """Write a Mosquitto bridge with a wrong port, and a MirrorMaker flow with an undeclared cluster."""
    write({"mosquitto.conf": BRIDGE.format(comment=comment), **KINDS[OBJECT].files(KINDS[OBJECT].bad)})


def reported(run: Run, *arguments: str) -> dict[str, str]:
    """Return the severity of each reported kind, or of each code without kinds."""
    findings = json.loads(run("check", "--engine", "graph", "-f", "json", *arguments).out)["findings"]
    return {finding.get("kind", finding["code"]): finding["severity"] for finding in findings}


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)
def test_the_examples_of_a_kind(kind: Rule, run: Run) -> None:
    write(kind.files(kind.bad))
    assert reported(run, "--select", kind.id) == {kind.id: kind.severity}
    hidden = momlint.check(["."], engine="graph", ignore=[kind.id], jobs=1)
    assert kind.id not in [finding.kind for finding in hidden.findings]
    if kind.code != "MOM805":  # An unused setting does not stop a proof.
        assert hidden.verdict.status != "proved"
    write(kind.files(kind.good))
    assert reported(run, "--ignore", "MOM501") == {}


def test_the_names_are_stable_and_distinct() -> None:
    contract = yaml.safe_load(Path(__file__).with_name("kinds.yaml").read_text())
    assert {rule.code: sorted(kind.id for kind in rule.kinds) for rule in load_rules() if rule.kinds} == contract
    assert tuple(contract) == RULES_WITH_KINDS
    assert len(set(built_in_names())) == len(built_in_names())
    # Settings match by prefix.
    assert [name for name in KINDS for other in KINDS if other != name and other.startswith(name)] == []


@pytest.mark.parametrize("code", RULES_WITH_KINDS)
def test_each_listed_reason_exists_and_has_one_kind(code: str) -> None:
    listed = Counter(reason for kind in rule_name(code).load().kinds for reason in kind.reasons)
    assert [reason for reason, count in listed.items() if count > 1 or reason not in templates()] == []


@pytest.mark.slow
def test_no_reported_reason_is_left_out() -> None:
    listed = {(kind.code, reason) for kind in KINDS.values() for reason in kind.reasons}
    in_source = {(code, reason) for code in RULES_WITH_KINDS for reason in reported_reasons()[code]}
    assert {code for code, _ in in_source} == set(RULES_WITH_KINDS)
    assert sorted(in_source - listed) == [], "add `kinds` to the entry of each reason in momlint/messages/"


@pytest.mark.slow
@pytest.mark.parametrize("code", OF_STARTING)
def test_each_refusal_declares_what_it_stops(code: str) -> None:
    assert reported_reasons()[code]
    assert sorted(reason for reason in reported_reasons()[code] if declared_fault(reason).stops is None) == []


def test_each_entry_declares_only_known_facts() -> None:
    selectors = {f"{kind.code}/{kind.id}" for kind in KINDS.values()}
    for reason, entry in entries().items():
        fault = declared_fault(reason)
        assert isinstance(entry, str) or entry.keys() <= {"text", *fault._fields}, reason
        assert selectors.issuperset(fault.kinds), reason
        assert not fault.wrong_field or f"{{{fault.wrong_field}}}" in templates()[reason], reason


@pytest.mark.slow
@pytest.mark.parametrize("name", ["wrong-port", "no-listener"])
def test_a_name_leads_to_its_code_and_its_tests(name: str) -> None:
    places = runpy.run_path(str(CHECKOUT / "scripts/find_fault.py"))["places"](name)
    assert any(place.startswith("momlint/readers/checks/hops/connecting.py:") for place in places["Reported"])
    assert any(place.startswith("momlint/messages/") for place in places["Declared"])
    assert len(places["Tested"]) > 1


def test_the_search_for_reasons_follows_a_variable() -> None:
    source = """def read():
        message = phrase("first")
        broker.report("MOM813", at, message)
        message = phrase("second") if is_old else phrase("third")
        broker.report("MOM805", at, message)
    """
    assert [*reasons_in(source)] == [("MOM813", "first"), ("MOM805", "second"), ("MOM805", "third")]


def test_the_first_kind_with_a_reason_of_the_message_applies() -> None:
    rule = rule_name("MOM808").load()
    closed = phrase("no-listener", broker="hub", port=1)
    advertised = phrase("advertises-unreachable", address="hub:1", port=2, why=closed)
    assert rule.kind_of(phrase("client-refused", client="orders", why=closed)) == PORT
    assert rule.kind_of(phrase("client-refused", client="orders", why=advertised)) == "wrong-advertised-address"
    assert rule.kind_of(closed[:]) == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ('select = ["unknown-peer"]', {PORT: "error", OBJECT: "error"}),
        ('ignore = ["unknown-peer"]', {}),
        ('ignore = ["wrong-port"]', {OBJECT: "error"}),
        ('select = ["MOM808"]\nextend-ignore = ["wrong-port"]', {OBJECT: "error"}),
        ('ignore = ["MOM808"]\nextend-select = ["wrong-port"]', {PORT: "error"}),
        ('per-file-ignores = {"*" = ["wrong-port"]}', {OBJECT: "error"}),
        ('severity = {wrong-port = "note", MOM808 = "warning"}', {PORT: "note", OBJECT: "warning"}),
    ],
)
def test_settings_take_kinds(settings: str, expected: dict[str, str], run: Run) -> None:
    write_two_faults()
    write({"momlint.toml": settings})
    assert reported(run) == expected


@pytest.mark.slow
def test_a_comment_hides_only_its_kind(run: Run) -> None:
    write_two_faults("# momlint: ignore[wrong-port]\n")
    assert reported(run) == reported(run, "--ignore", PORT) == {OBJECT: "error"}
    write_two_faults("# momlint: ignore[MOM808]\n")
    assert reported(run, "--ignore", PORT) == {OBJECT: "error"}
    write_two_faults("# momlint: ignore[tls-mismatch]\n")
    assert reported(run).keys() == {PORT, OBJECT, "MOM109"}
    assert "nothing here is reported as tls-mismatch" in run("check").out
    run("fix", "--select", "MOM109,tls-mismatch")
    assert "ignore" not in Path("mosquitto.conf").read_text()
    write_two_faults("# momlint: ignore[wrong-prot]\n")
    assert "did you mean `wrong-port`?" in run("check").out


@pytest.mark.slow
@pytest.mark.parametrize("brokers", ["deployment: .", "brokers: {edge: {config: mosquitto.conf}}"])
def test_an_ignore_entry_takes_a_kind(brokers: str, run: Run) -> None:
    write({"mosquitto.conf": BRIDGE.format(comment="")})
    for name, expected in ((PORT, set()), ("unknown-peer", set()), (OBJECT, {PORT}), ("wrong-prot", {PORT, "MOM109"})):
        write({"topology.yaml": f"momlint: 1\n{brokers}\nignore: [{{code: {name}}}]\n"})
        assert reported(run).keys() == expected
    assert "did you mean `wrong-port`?" in run("check").out


@pytest.mark.slow
def test_an_imported_finding_keeps_its_kind_and_its_comment(run: Run) -> None:
    for comment, expected in (("", {PORT: "error"}), ("# momlint: ignore[wrong-port]\n", {})):
        write_two_faults(comment)
        write({"imported.yaml": run("import", "mosquitto.conf").out})
        assert reported(run, "imported.yaml") == expected


@pytest.mark.slow
def test_reports_and_the_editor_show_the_kind(run: Run) -> None:
    write_two_faults()
    for form in ("text", "json", "sarif", "github", "gitlab", "junit", "markdown"):
        assert PORT in run("check", "-f", form).out
    assert PORT in run("check", "--statistics").out
    (finding,) = momlint.check(["."], select=[PORT], jobs=1).findings
    assert (finding.code, finding.rule, finding.kind) == ("MOM808", "unknown-peer", PORT)
    assert KINDS[PORT].title in on_finding(finding, rule_name("MOM808").load())


@pytest.mark.slow
def test_a_kind_is_explained_completed_and_suggested(run: Run) -> None:
    assert run("explain", PORT).out.startswith(f"MOM808 wrong-port\n{KINDS[PORT].title}\nerror, a kind of unknown-peer")
    assert "- wrong-port: " in run("explain", "unknown-peer").out
    assert options.complete_codes("MOM3,wrong-p") == [("MOM3,wrong-port", "MOM808")]
    for command in (["explain"], ["check", "--ignore"]):
        assert "did you mean `wrong-port`?" in run(*command, "wrong-prot").err
