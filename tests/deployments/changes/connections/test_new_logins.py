"""Tests a broker that starts to demand a login."""

import pytest

from tests.deployments.changes.connections.deployments import compose, faults, report_of
from tests.support.repositories import run

pytestmark = pytest.mark.slow

TOKEN = "heron-92k"
PLAIN, WITH_TOKEN = {"NATS_URL": "nats://bus:4222"}, {"NATS_URL": f"nats://{TOKEN}@bus:4222"}


def project(command, *clients, config="port: 4222\n"):
    bus = {"image": "nats:2.11", "volumes": ["./bus.conf:/bus.conf"] if "-c" in command else []}
    services = {f"app{number}": {"image": "acme/app:1", "environment": {**own}} for number, own in enumerate(clients)}
    files = {"compose.yaml": compose(bus=bus | ({"command": command} if command else {}), **services)}
    return files | ({"bus.conf": config} if "-c" in command else {})


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (project("", PLAIN), project(f"--auth {TOKEN}", PLAIN)),
        (project("-js", PLAIN), project("-js --auth ${TOKEN}", PLAIN)),
        (project("-js", PLAIN), project(f"-js --user app --pass {TOKEN}", PLAIN)),
        (project("-c /bus.conf", PLAIN), project("-c /bus.conf", PLAIN, config=f"authorization {{token: {TOKEN}}}\n")),
        (project("-js", PLAIN, PLAIN), project(f"-js --auth {TOKEN}", WITH_TOKEN, PLAIN)),
        (project("-js", PLAIN), project(f"-js --auth {TOKEN}", PLAIN) | {"other.yaml": "a: 1\n"}),
        (project(f"--auth {TOKEN}", WITH_TOKEN), project(f"--auth {TOKEN}2", WITH_TOKEN)),
    ],
)
def test_an_unchanged_client_without_the_login_gets_one_finding(before, after):
    assert len(faults(report_of(before, after))) == 1
    assert TOKEN not in run("check", "--base", "HEAD", "--engine", "graph")[1]


@pytest.mark.parametrize(
    ("before", "after"), [(PLAIN, WITH_TOKEN), (PLAIN, PLAIN | {"NATS_TOKEN": "${TOKEN}"}), (WITH_TOKEN, WITH_TOKEN)]
)
def test_a_client_with_the_login_gets_none(before, after):
    assert not faults(report_of(project("-js", before), project(f"-js --auth {TOKEN}", after)))
