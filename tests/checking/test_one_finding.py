"""Tests that one wrong line gives one finding, which lists the requirements that it fails."""

import random
from pathlib import Path

import pytest

from momlint.checking.one_cause import with_consequences_merged
from momlint.findings.verdict import Status
from tests.checking.deployments import CLOSED, OPEN, bridge, compose, mosquittos, topology
from tests.support.first_use import EDITS
from tests.support.repositories import check, run, write

CONFIG = "/mosquitto/config/mosquitto.conf"
FAILOVER = "failures:\n  scenarios: {hub-down: [hub]}\n  takeover: {hub: [spare]}\n"


@pytest.fixture(autouse=True)
def in_any_order(monkeypatch):
    """Verify in each test that shuffled findings are merged into the same ones."""

    def groups(findings):
        return {(finding, frozenset(finding.repeats)) for finding in findings}

    def merge(findings):
        merged = with_consequences_merged(findings)
        for seed in range(5):
            shuffled = random.Random(seed).sample(findings, len(findings))
            assert groups(with_consequences_merged(shuffled)) == groups(merged)
        return merged

    monkeypatch.setattr("momlint.checking.one_cause.with_consequences_merged", merge)


def faults(report):
    return [finding for finding in report.findings if finding.severity != "note"]


def lines(report):
    return [f"{finding.file}:{finding.span.start.line}" for finding in faults(report)]


def test_a_setting_that_admits_another_caller_is_not_the_cause():
    wrong = OPEN + bridge("hub:1884")
    write(mosquittos(east=wrong, west=wrong, north=OPEN + bridge("hub:1883"), hub=OPEN))
    assert lines(check()) == ["east/mosquitto.conf:4", "west/mosquitto.conf:4"]


def test_different_closed_ports_are_different_faults():
    write(mosquittos(east=OPEN + bridge("hub:1884"), west=OPEN + bridge("hub:1885"), hub=OPEN))
    assert lines(check()) == ["east/mosquitto.conf:4", "west/mosquitto.conf:4"]


@pytest.mark.slow
def test_a_baseline_still_hides_a_finding_that_has_moved_to_its_cause():
    edge = OPEN + bridge("hub:1883")
    write(mosquittos(east=edge, hub=CLOSED))
    assert lines(check()) == ["east/mosquitto.conf:4"]
    run("baseline", "write", "-o", "known.json")
    write(mosquittos(east=edge, west=edge, hub=CLOSED))
    assert lines(check()) == ["hub/mosquitto.conf:2"]
    _, output = run("check", ".", "--baseline", "known.json")
    assert ("east/mosquitto.conf" in output, "west/mosquitto.conf" in output) == (False, True)


@pytest.mark.slow
@pytest.mark.parametrize("broker", ["renamed: {image: 'nats:2.10'}", "bus: {image: 'nats:2.10', networks: [back]}"])
def test_a_broker_that_no_client_finds_gets_one_error(broker):
    client = "{image: app, environment: {NATS_URL: 'nats://bus:4222'}}"
    write({"compose.yaml": f"services:\n  {broker}\n  till: {client}\n  ledger: {client}\nnetworks: {{back: {{}}}}\n"})
    assert lines(check()) == ["compose.yaml:2"]


def test_clients_that_share_a_wrong_setting_get_one_error():
    client = "{image: app, env_file: app.env}"
    services = f"services:\n  bus: {{image: 'nats:2.10'}}\n  till: {client}\n  ledger: {client}\n"
    write({"compose.yaml": services, "app.env": "NATS_URL=nats://bus:4229\n"})
    (error,) = faults(check())
    assert "2 clients (`ledger` and `till`)" in error.help


@pytest.mark.slow
@pytest.mark.parametrize(
    ("hub", "spare", "blamed"),
    [
        ("write", "write", []),
        ("read", "write", ["hub"]),
        ("write", "read", ["spare"]),
        ("write", "deny", ["spare"]),
        ("read", "read", ["hub"]),
    ],
)
def test_the_acl_at_each_address_of_a_bridge_applies(hub, spare, blamed):
    brokers = {
        name: {CONFIG: OPEN + "acl_file /acl\n", "/acl": f"topic {access} t/#\nuser office\ntopic read t/#\n"}
        for name, access in {"hub": hub, "spare": spare}.items()
    }
    brokers["edge"] = {CONFIG: OPEN + bridge("hub:1883 spare:1883")}
    required = topology('"t/#": {publishers: [edge], subscribers: [hub]}', more=FAILOVER)
    write(compose("eclipse-mosquitto:2.0.18", brokers) | required)
    report = check()
    errors = [finding.file for finding in report.findings if finding.severity == "error"]
    assert errors == [f"{name}/acl" for name in blamed]
    assert report.verdict.status is (Status.FAILED if blamed else Status.PROVED)


@pytest.mark.slow
def test_a_listener_that_no_user_fits_gets_one_error_with_a_single_client():
    line = EDITS["tls-listener"].write(Path())
    Path("topology.yaml").unlink()
    base = Path("base/kustomization.yaml")
    base.write_text(base.read_text().replace("  - apps/invoicer.yaml\n", ""))
    Path("base/apps/invoicer.yaml").unlink()
    (error,) = faults(check())
    places = {(place.file, place.span.start.line) for place in (error, *error.related)}
    assert {("base/kafka/cluster.yaml", line), ("base/apps/booking-api.yaml", 18)} <= places
