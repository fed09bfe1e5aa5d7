"""Tests `durable` for Mosquitto bridges with a standby address."""

from __future__ import annotations

from pathlib import Path

import pytest

import momlint
from momlint.findings import Report
from momlint.findings.verdict import Status

LISTENER = "listener 1883\nallow_anonymous true\n"
TAKEOVER = "failures: {takeover: {hub: spare}, colours: {hub-down: [hub]}}\n"


def forwarding(target: str, topic: str = "t") -> str:
    return f"connection to-{target}\naddress {target}:1883\ntopic {topic} out 1\n"


def check(folder: Path, route: str, lines: str = "topic t out 1", failures: str = "", **others: str) -> Report:
    files = {"site": f"connection up\naddress hub:1883 spare:1883\n{lines}\n", "hub": "", "spare": "", **others}
    for name, text in files.items():
        (folder / f"{name}.conf").write_text(LISTENER + text)
    source, target = route.split()
    requirement = f"topics:\n  t: {{publishers: [{source}], subscribers: [{target}], durable: true}}\n"
    (folder / "topology.yaml").write_text(f"momlint: 1\ndeployment: .\n{requirement}{failures}")
    return momlint.check(folder / "topology.yaml", engine="graph")


def assumed(report: Report) -> set[str]:
    assert report.verdict.status is Status.PROVED
    return {condition for condition, _ in report.verdict.assumptions if condition.endswith("backlog")}


def test_a_backlog_is_stranded_at_a_standby_without_subscribers(tmp_path: Path) -> None:
    (finding,) = check(tmp_path, "site hub").findings
    assert (finding.code, finding.data["standby"], finding.span.start) == ("MOM820", "spare", (4, 18))


def test_no_subscriber_moves_to_a_takeover_target_while_its_broker_runs(tmp_path: Path) -> None:
    (finding,) = check(tmp_path, "site hub", failures=TAKEOVER).findings
    assert (finding.code, finding.data["standby"]) == ("MOM820", "spare")


def test_a_standby_may_forward_the_backlog(tmp_path: Path) -> None:
    assert assumed(check(tmp_path, "site hub", spare=forwarding("hub"))) == {"standby-backlog"}


def test_a_standby_must_forward_the_required_topic(tmp_path: Path) -> None:
    report = check(tmp_path, "site cloud", hub=forwarding("cloud"), spare=forwarding("cloud", "other"), cloud="")
    assert [finding.code for finding in report.findings] == ["MOM820"]


def test_a_link_in_the_middle_of_a_path_strands_its_backlog(tmp_path: Path) -> None:
    (finding,) = check(tmp_path, "meter hub", meter=forwarding("site")).findings
    assert finding.data["link"] == "site.up.out"


def test_an_incoming_backlog_waits_at_the_first_broker(tmp_path: Path) -> None:
    assert assumed(check(tmp_path, "hub site", "topic t in 1")) == set()


@pytest.mark.parametrize(
    ("route", "lines", "spare"),
    [("hub site", "topic t in 1\nround_robin true", ""), ("site hub", "topic t out 1", "max_qos 0\n")],
)
def test_other_failovers_are_unknown(route: str, lines: str, spare: str, tmp_path: Path) -> None:
    report = check(tmp_path, route, lines, spare=spare)
    assert "durability-unknown" in {finding.reason for finding in report.findings}
    assert report.verdict.status is Status.INCOMPLETE


@pytest.mark.parametrize("second_is_durable", ["true", "false"])
def test_the_links_of_one_connection_leave_their_hub_together(second_is_durable: str) -> None:
    uplink = "from: site, to: hub, connection: up, alternatives: {hub: [spare]}"
    text = f"""\
momlint: 1
routing: {{product: mosquitto, guard: {{once: true}}}}
brokers: [site, hub, spare]
links:
  - {{id: first, {uplink}, durable: true}}
  - {{id: second, {uplink}, durable: {second_is_durable}}}
topics:
  t: {{publishers: [site], subscribers: [hub], durable: true}}
"""
    (finding,) = (finding for finding in momlint.check_text(text).findings if finding.code == "MOM820")
    assert finding.data["standby"] == "spare"


@pytest.mark.parametrize(
    ("failures", "expected"), [("failures: {tolerate: {brokers: 1, among: [hub]}}", {("t",)}), ("", set())]
)
def test_a_standby_has_no_session_for_an_incoming_bridge_before_a_failover(failures: str, expected: set) -> None:
    text = f"""\
momlint: 1
routing: {{product: mosquitto}}
brokers: [office, hub, spare, site]
links:
  - {{from: office, to: [hub, spare], durable: true}}
  - {{from: hub, to: site, alternatives: {{hub: [spare]}}, durable: true}}
topics:
  t: {{publishers: [office], subscribers: [site], durable: true}}
  u: {{publishers: [office], subscribers: [spare], durable: true}}
{failures}
"""
    verdict = momlint.check_text(text).verdict
    assert verdict.status is Status.PROVED
    assert {limit.subjects for limit in verdict.limits if limit.name == "pulled-from-standby"} == expected
