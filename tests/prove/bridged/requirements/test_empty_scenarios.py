"""A scenario that checks no route is no proof, and a route that ``takeover`` moves is required."""

from __future__ import annotations

from pathlib import Path

import pytest

import momlint
from momlint.findings import Report, Severity
from momlint.findings.verdict import Status
from tests.support.repositories import mosquitto, write

SITES = 30
BRIDGED = """momlint: 1
routing: {protocol: relay}
brokers: {site: , hub: , spare: }
links: [{id: up, from: site, to: hub}]
"""
ROUTED = (
    "momlint: 1\nbrokers: {site: , hub: , spare: }\nlinks: [{id: up, between: [site, hub]}, {between: [hub, spare]}]\n"
)
#: The ways to require that `hub` receives a topic from `site`.
REQUIREMENTS = {
    "filter": 'topics: {"t/#": {publishers: [site], subscribers: [hub]}}\n',
    "plain": "topics: {t: {publishers: [site], subscribers: [hub]}}\n",
    "subscription": "subscriptions: [{at: hub, filter: t}]\npublications: [{at: site, filter: t}]\n",
    "any publisher": "subscriptions: [{at: hub, filter: t}]\n",
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def check(text: str) -> Report:
    Path("t.yaml").write_text(text)
    return momlint.check("t.yaml", engine="graph")


def faults(report: Report) -> list[str]:
    return [finding.code for finding in report.findings if finding.severity is not Severity.NOTE]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("standbys", "takeover", "codes", "status", "exempt"),
    [
        ((), "", ["MOM503"], Status.FAILED, SITES),
        (("spare:1883",), "", ["MOM503"], Status.FAILED, SITES),
        ((), "takeover: {hub: spare}", ["MOM803"], Status.FAILED, 0),
        (("spare:1883",), "takeover: {hub: spare}", [], Status.PROVED, 0),
    ],
)
def test_a_fleet_needs_standby_addresses_and_takeover_to_survive_its_hub(
    standbys: tuple[str, ...], takeover: str, codes: list[str], status: Status, exempt: int, tmp_path: Path
) -> None:
    site = mosquitto(" ".join(["hub:1883", *standbys]))
    spare = mosquitto("hub:1883", topic="status out")
    files = {"hub.conf": mosquitto(), "spare.conf": spare, **{f"site{n}.conf": site for n in range(SITES)}}
    files["topology.yaml"] = (
        'momlint: 1\ndeployment: .\ntopics: {"t/#": {publishers: ["site*"], subscribers: [hub]}}\n'
        f"failures:\n  colours: {{hub-down: [hub]}}\n  {takeover}\n"
    )
    write(files, tmp_path)
    report = momlint.check(tmp_path, engine="graph")
    (record,) = report.proof.requirements
    assert (faults(report), report.verdict.status, record.routes, record.exempt) == (codes, status, SITES, exempt)


@pytest.mark.parametrize("failed", ["hub", "site", "up"])
@pytest.mark.parametrize(
    "text",
    [*(BRIDGED + text for text in REQUIREMENTS.values()), ROUTED + REQUIREMENTS["plain"]],
    ids=[*REQUIREMENTS, "routed"],
)
def test_a_scenario_that_leaves_no_route_is_no_proof(text: str, failed: str) -> None:
    report = check(f"{text}failures: {{colours: {{empty: [{failed}], harmless: [spare]}}}}")
    (finding,) = (finding for finding in report.findings if finding.severity is not Severity.NOTE)
    assert (finding.code, finding.data["colour"], report.verdict.status) == ("MOM503", "empty", Status.FAILED)
    assert "takeover" in finding.help
    assert report.proof.exempt_routes == 1


@pytest.mark.parametrize("kind", REQUIREMENTS)
@pytest.mark.slow
def test_a_moved_subscriber_is_required_unless_the_route_is_cut_anyway(kind: str) -> None:
    text = BRIDGED + REQUIREMENTS[kind] + "failures: {takeover: {hub: spare}, colours: {down: [%s]}}"
    assert faults(check(text % "hub")) == ["MOM803"]
    assert faults(check(text % "hub, up")) == ["MOM503"]


@pytest.mark.parametrize("kind", REQUIREMENTS)
def test_a_moved_publisher_is_required(kind: str) -> None:
    text = BRIDGED + REQUIREMENTS[kind] + "failures: {takeover: {site: spare}, colours: {down: [site]}}"
    assert faults(check(text)) == ["MOM803"]


@pytest.mark.slow
def test_takeover_makes_no_other_route_to_its_target_required() -> None:
    text = BRIDGED.replace("to: hub}", "to: hub}, {from: hub, to: spare}")
    text += (
        'topics: {"t/#": {publishers: [site], subscribers: [hub]}, "u/#": {publishers: [site], subscribers: [spare]}}\n'
    )
    records = check(text + "failures: {takeover: {hub: spare}, colours: {down: [hub]}}").proof.requirements
    assert [(record.violated, record.exempt) for record in records] == [({"MOM803"}, 0), (set(), 1)]


@pytest.mark.parametrize("kind", ["filter", "plain", "subscription"])
def test_tolerate_needs_one_failure_that_leaves_a_route(kind: str) -> None:
    text = REQUIREMENTS[kind] + "failures: {tolerate: {brokers: 1}}"
    assert faults(check(BRIDGED + text)) == []
    assert faults(check(BRIDGED.replace(", spare: ", "") + text)) == ["MOM503"]


def test_never_alone_requires_no_route() -> None:
    text = BRIDGED + 'topics: {"t/#": {publishers: [site], never: [spare]}}\nfailures: {colours: {down: [site]}}'
    assert check(text).verdict.status is Status.PROVED


def test_a_route_that_never_had_links_is_not_blamed_on_the_scenario() -> None:
    text = "topics: {t: {publishers: [hub], subscribers: [site]}}\nfailures: {colours: {down: [spare]}}"
    assert faults(check(BRIDGED + text)) == ["MOM803"]
