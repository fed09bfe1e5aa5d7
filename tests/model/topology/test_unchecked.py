"""Tests requirements that a bridged topology does not check, imported findings and product names."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.checking import Options, lint_bytes
from momlint.cli.information.schema import schema_of
from momlint.readers.products.registry import PRODUCTS
from momlint.tools.lsp.completing import DeclaredNames, offers
from tests.support.repositories import mosquitto, run, write

BRIDGED = "momlint: 1\nbrokers: {a: , b: }\nrouting: {protocol: relay}\nlinks: [{from: a, to: b}]\n"
MANIFEST = "momlint: 1\nbrokers: {a: {config: a.conf}, b: {config: b.conf}}\n"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def findings(text: str) -> list[tuple[str, str]]:
    return [(finding.code, finding.message) for finding in lint_bytes(text.encode(), "t.yaml", Options()).findings]


@pytest.mark.parametrize("start", [BRIDGED, MANIFEST])
@pytest.mark.parametrize(
    "requirement",
    [
        "groups: {rack: [b]}\nfailures: {tolerate: {groups: 1}}",
        "failures: {tolerate: single-link}",
        "subscriptions: [{at: b, filter: t/x}]\nfailures: {tolerate: single-link}",
    ],
)
def test_an_unchecked_requirement_prevents_a_proof(start: str, requirement: str) -> None:
    write({"a.conf": mosquitto("b"), "b.conf": mosquitto(), "t.yaml": f"{start}{requirement}\n"})
    code, output = run("check", "--strict", "t.yaml")
    assert (code, "MOM816" in output, "Incomplete" in output, "Proved" in output) == (3, True, True, False)


def test_tolerated_failures_are_checked_for_declared_topics() -> None:
    text = BRIDGED + "topics: {t: {publishers: [a], subscribers: [b]}}\nfailures: {tolerate: single-link}"
    assert [code for code, _ in findings(text)] == ["MOM502"]


@pytest.mark.parametrize(
    ("code", "reported"), [("MOM804", "MOM804"), ("MOM807", "MOM807"), ("MOM000", "MOM102"), ("loop", "MOM102")]
)
def test_an_imported_finding_names_any_rule(code: str, reported: str) -> None:
    assert [found for found, _ in findings(BRIDGED + f"findings: [{{code: {code}, at: 'f:1:1', message: m}}]")] == [
        reported
    ]


def test_a_wrong_kind_is_one_error() -> None:
    write(
        {
            "a.conf": mosquitto("b"),
            "b.conf": mosquitto(),
            "t.yaml": MANIFEST.replace("a.conf", "a.conf, kind: mosquito"),
        }
    )
    output = run("check", "t.yaml")[1]
    assert output.count("error[") == 1
    assert "`kind` of broker `a` takes activemq or " in output
    assert "not the string `mosquito`; did you mean `mosquitto`?" in output


@pytest.mark.slow
def test_the_registry_alone_defines_the_kinds(monkeypatch: pytest.MonkeyPatch) -> None:
    assert {offer.label for offer in offers("brokers:\n  a:\n    kind: ", DeclaredNames())} == set(PRODUCTS)
    monkeypatch.setitem(PRODUCTS, "new", PRODUCTS["mosquitto"])
    idle = ("MOM102", "`kind` has no effect, because the broker has no `config`")
    assert findings(BRIDGED.replace("a: ,", "a: {kind: new},")) == [idle]
    assert "new" in schema_of("topology")["$defs"]["BrokerEntry"]["properties"]["kind"]["anyOf"][0]["enum"]


def test_an_imported_mirrormaker_loop_is_a_valid_topology() -> None:
    servers = "A.bootstrap.servers = kafka:9092\nB.bootstrap.servers = kafka:9092\n"
    flow = "A->B.enabled = true\nA->B.topics = .*\nreplication.policy.separator = _\n"
    write({"mm2.properties": f"clusters = A, B\n{servers}{flow}"})
    codes = [code for code, _ in findings(run("import", "mm2.properties")[1])]
    assert "MOM807" in codes
    assert "MOM102" not in codes
