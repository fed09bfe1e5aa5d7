"""Tests that each mistake of a new user gives one finding at its line, and that the verdict has the user's words."""

import shutil
from pathlib import Path

import pytest

import momlint
from tests.support.first_use import EDITS, HUB, JOURNEYS, SCRIPT, Edit
from tests.support.repositories import run, write
from tests.support.verdicts import verdict_in

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]


def cases():
    """Yield each edit with and without the topology file."""
    for name, edit in EDITS.items():
        yield pytest.param(edit, True, id=name)
        yield pytest.param(edit, False, id=f"{name}-without-topology")


@pytest.mark.parametrize(("edit", "has_topology"), [*cases()])
@pytest.mark.sample(8)
def test_an_edit_gives_one_finding_at_its_line(edit, has_topology):
    line = edit.write(Path())
    if not has_topology:
        Path("topology.yaml").unlink()
    report = momlint.check(".", engine="graph", jobs=1)
    # The sound fleet has this note too.
    findings = [finding for finding in report.findings if finding.reason != "restart-caveat"]
    expected = edit.finding if has_topology else edit.without_topology
    if not expected:
        assert (findings, report.verdict.status) == ([], "proved")
        return

    (finding,) = findings
    assert f"{finding.code} {finding.severity}" == expected
    places = [(place.file, place.span.start.line) for place in (finding, *finding.related)]
    if edit.cited:
        assert any(edit.cited in report.sources[file][number - 1] for file, number in places)
    elif edit in (EDITS["earlier-group"], EDITS["tls-user"]):  # Either of two lines may be wrong.
        assert (edit.file, line) in places
    else:
        assert (edit.file, line) == places[0]

    assert (report.verdict.status == "proved") == (expected == "MOM505 note")
    if has_topology and finding.severity == "error":
        assert any(entry.state != "holds" for entry in report.verdict.requirements)
    if failed := [entry for entry in report.verdict.requirements if entry.state == "fails"]:
        assert {entry.topic for entry in failed} == set(finding.affected.topics)
        assert {(entry.findings[0].code, entry.findings[0].file) for entry in failed} == {(finding.code, finding.file)}


def test_an_undeclared_topic_is_not_proved_when_its_finding_is_ignored():
    EDITS["no-topic"].write(Path())
    _, output = run("check", ".")
    assert "unless an application creates it" in output
    assert "automatically created" not in output
    verdict = momlint.check(".", engine="graph", jobs=1, ignore=["MOM839"]).verdict
    assert [entry.topic for entry in verdict.requirements if entry.state == "holds"] == ["orders.created"]


@pytest.mark.parametrize(
    ("edit", "route", "is_broken"),
    [
        (EDITS["refused-value"], "--from orders --to payments --topic orders.created", True),
        (Edit(HUB, "persistence true", "persistance true"), "--from alder --to hub --topic telemetry/soil", True),
        (Edit(SCRIPT, "--partitions 6", "--config retention.ms=7d"), "--from orders --to payments --topic x", False),
    ],
)
def test_only_a_refused_setting_of_the_broker_breaks_its_start(edit, route, is_broken):
    line = edit.write(Path())
    _, output = run("why", *route.split())
    start = next(text.split() for text in output.splitlines() if text.startswith("  start "))
    assert (start[1:3] == ["broken", f"{edit.file}:{line}"]) == is_broken


@pytest.mark.parametrize(
    ("journey", "checked", "failures"),
    [
        ("shop", "Kafka (3 brokers), 2 topics and 5 services.", "any one broker of a cluster"),
        (
            "platform",
            "Kafka, RabbitMQ and 6 services in 2 deployments.",
            "any one group",
        ),
    ],
)
def test_the_verdict_names_what_runs_and_what_it_survives(journey, checked, failures):
    shutil.copytree(JOURNEYS / journey, ".", dirs_exist_ok=True)
    _, output = run("check", ".", "--engine", "graph")
    assert f"\nChecked {checked}\nProved: " in output
    assert f"\nProved: 2 topics are delivered in normal operation, and if {failures} is lost.\n" in output
    assert "QoS" not in output
    assert "link" not in output


def test_the_verdict_names_no_failure_that_only_some_routes_survive():
    for name in ("east", "west"):
        shutil.copytree(JOURNEYS / "shop", name)
    topology = Path("west/topology.yaml")
    topology.write_text(topology.read_text().partition("failures:")[0])
    outcome, *lines = verdict_in(run("check", ".", "--engine", "graph")[1]).splitlines()
    assert outcome == "Proved: 2 topics are delivered in normal operation."
    east, west = (line for line in lines if line.startswith("  orders.created "))
    assert ("(in `east/topology.yaml`)" in east, "also delivered if any one broker" in east) == (True, True)
    assert ("(in `west/topology.yaml`)" in west, "No further failure is covered" in west) == (True, True)


def test_redpanda_is_not_called_kafka():
    broker = "{image: 'redpandadata/redpanda:v24.2.4', command: redpanda start --advertise-kafka-addr bus:9092}"
    client = "{image: app, environment: {KAFKA_BROKERS: 'bus:9092'}}"
    write({"compose.yaml": f"services:\n  bus: {broker}\n  till: {client}\n"})
    assert "Checked Redpanda (1 broker) and 1 service." in run("check", ".")[1]
    assert [entry.product for entry in momlint.check(".", jobs=1).verdict.census if entry.product] == ["Redpanda"]
