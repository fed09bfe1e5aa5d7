"""Test the baselines whose keys differ from today's. ``releases/README.md`` says how the releases wrote them."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

import momlint
from momlint.findings import Report
from momlint.findings.stored_addresses import credentials_in
from tests.support.commands import Run

CASES = Path(__file__).parent / "releases/baselines"


@pytest.fixture
def case(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(CASES / request.param, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def edit(file: str, old: str, new: str) -> None:
    text = Path(file).read_text("utf-8")
    assert old in text
    Path(file).write_text(text.replace(old, new), "utf-8")


def new_codes(baseline: str) -> list[str]:
    return codes_with_repeats(momlint.check(".", baseline=baseline, jobs=1))


def codes_with_repeats(report: Report) -> list[str]:
    return [occurrence.code for finding in report.findings for occurrence in (finding, *finding.repeats)]


@pytest.mark.parametrize(
    ("case", "baseline"), [(file.parent.name, file.name) for file in sorted(CASES.glob("*/*.json"))], indirect=["case"]
)
@pytest.mark.slow
def test_every_entry_hides_a_finding_and_no_finding_is_new(case: None, baseline: str) -> None:
    report = momlint.check(".", baseline=baseline, jobs=1)
    assert (report.findings, report.outdated) == ([], 0)
    assert len(report.known) == len(codes_with_repeats(momlint.check(".", jobs=1))) > 0


@pytest.mark.parametrize("case", ["wildcards"], indirect=True)
@pytest.mark.parametrize(
    ("old", "new", "codes"),
    [
        ("[plant/debug]", '["plant/#"]', ["MOM819"]),
        ("[plant/debug]", "[plant/debug, plant/keys]", ["MOM819"]),
        ("deny: true}", "deny: true}, {filter: office/pay, deny: true}", ["MOM803"]),
        ("subscribers: [lake]", "subscribers: [lake, pond]", ["MOM803"]),
        ('"ring/debug/#"', '"ring/#"', ["MOM801"]),
        ("links:", "links:  # Every line moves.\n", []),
        ("topics: [plant/debug]", "topics: [other]", []),
    ],
)
def test_format_1_reports_the_wider_faults_that_its_entries_show(
    case: None, old: str, new: str, codes: list[str]
) -> None:
    edit("topology.yaml", old, new)
    assert [code for code in new_codes("ea9c9260c.json") if code != "MOM805"] == codes


@pytest.mark.parametrize("case", ["password"], indirect=True)
def test_a_digest_does_not_hide_another_address(case: None) -> None:
    assert "sha256" in Path("bb19cf7.json").read_text("utf-8")
    edit("leaf.conf", "hub.example", "other.example")
    assert new_codes("bb19cf7.json") == ["MOM808"]


def test_addresses_with_credentials_are_found_in_each_syntax() -> None:
    lines = [
        'urls: ["nats://u:p@a:7422", nats://b:7422]',
        '<networkConnector uri="static:(tcp://c:61616?jms.userName=u&amp;jms.password=p)"/>',
        "uri=amqp://u:p@[::1]/vhost",
    ]
    assert credentials_in(lines) == [
        ("nats://a:7422", "nats://u:p@a:7422"),
        ("tcp://c:61616", "tcp://c:61616?jms.userName=u&jms.password=p"),
        ("amqp://[::1]/vhost", "amqp://u:p@[::1]/vhost"),
    ]


@pytest.mark.parametrize("case", ["replicas"], indirect=True)
def test_a_new_fault_of_the_replicas_is_reported(case: None) -> None:
    edit("edge/mosquitto.conf", "jobs/#", "tasks/#")
    assert new_codes("bb19cf7.json") == ["MOM804"] * 3


@pytest.mark.slow
@pytest.mark.parametrize("case", ["large"], indirect=True)
def test_a_new_baseline_of_a_large_topology_compares_the_examples(case: None, run: Run) -> None:
    assert run("baseline", "write", ".", "-o", "new.json").code == 0
    assert new_codes("new.json") == []
    written, released = (json.loads(Path(name).read_bytes()) for name in ("new.json", "491d104.json"))
    assert written == {**released, "version": 2, "exact_examples": True}
    edit("new.json", '"a hop limit", "topic": "x"', '"a hop limit", "topic": "y"')
    assert new_codes("new.json") == ["MOM802"]


@pytest.mark.parametrize("case", ["replicas"], indirect=True)
def test_a_small_topology_compares_the_examples(case: None) -> None:
    edit("491d104.json", '"topic": "d"', '"topic": "e"')
    assert new_codes("491d104.json") == ["MOM804"] * 3


@pytest.mark.parametrize("case", ["loopback-voters"], indirect=True)
@pytest.mark.parametrize(
    ("settings", "comment", "severities"),
    [
        ("", "", ["error"]),
        ("", "  # momlint: ignore[MOM835]", []),
        ('ignore = ["MOM835"]', "", []),
        ('per-file-ignores = {"compose.yaml" = ["unmet-prerequisite"]}', "", []),
        ('severity = {MOM835 = "warning"}', "", ["warning"]),
        ('severity = {MOM835 = "warning", MOM849 = "error"}', "", ["error"]),
    ],
)
def test_a_finding_keeps_its_former_code_and_line(
    case: None, settings: str, comment: str, severities: list[str]
) -> None:
    edit("compose.yaml", "KAFKA_NODE_ID: 1", f"KAFKA_NODE_ID: 1{comment}")
    Path("momlint.toml").write_text(settings, "utf-8")
    found = [(finding.code, finding.severity) for finding in momlint.check(".").findings if finding.severity != "note"]
    assert found == [("MOM849", severity) for severity in severities]
