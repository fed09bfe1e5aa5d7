"""Tests the configuration files that lie beside a project, and that none of its containers runs."""

import pytest

from tests.support.evidence import compose
from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.every_case]

BARN = mosquitto("hub:1883", more="remote_clientid barn\n")
HEADER = "momlint: 1\ndeployment: .\n"
REQUIREMENT = f'{HEADER}topics: {{"t/#": {{publishers: [barn], subscribers: [hub]}}}}\n'
DESIGN = HEADER + 'design: true\nbrokers: [barn, hub]\nlinks: [{from: barn, to: hub, topics: [{filter: "t/#"}]}]\n'
CLASH = ["MOM809 error"]


def service(file, **more):
    return {"image": "eclipse-mosquitto:2.0.22", "volumes": [f"{file}:/mosquitto/config/mosquitto.conf"], **more}


def farm(ports=(), **services):
    return {
        "compose.yaml": compose(hub=service("./hub.conf", ports=[*ports]), barn=service("./barn.conf"), **services),
        "hub.conf": mosquitto(),
        "barn.conf": BARN,
    }


@pytest.mark.parametrize("file", ["barn-v1.conf", "barn-old.conf", "attic/barn.conf"])
@pytest.mark.parametrize("topology", [REQUIREMENT, DESIGN], ids=["requirement", "design"])
def test_an_old_copy_is_no_broker_of_the_project(file, topology):
    write(farm(ports=["1883:1883"]) | {file: BARN, "topology.yaml": topology})
    report = check()
    assert codes(report) == []
    assert verdict(report).startswith("Proved")


def test_an_old_copy_without_links_is_no_difference_from_the_design():
    write(farm() | {"hub-v1.conf": mosquitto(), "topology.yaml": DESIGN})
    assert codes(check()) == []


def test_an_old_copy_of_a_cluster_member_has_no_ambiguous_route():
    nats = {"image": "nats:2.10", "command": "-c /nats.conf"}
    member = 'server_name: {}\ncluster {{name: c, port: 6222, routes: ["nats://east:6222", "nats://west:6222"]}}\n'
    services = {name: nats | {"volumes": [f"./{name}.conf:/nats.conf"]} for name in ("east", "west")}
    write({f"{name}.conf": member.format(name) for name in services})
    write({"compose.yaml": compose(**services), "west-v1.conf": member.format("west")})
    assert codes(check()) == []


def test_an_old_copy_may_lie_beside_the_mounted_file():
    project = compose(hub=service("../config/hub.conf"), barn=service("../config/barn.conf"))
    write({"hub.conf": mosquitto(), "barn.conf": BARN, "barn-v1.conf": BARN}, "config")
    write({"docker/compose.yaml": project})
    assert codes(check()) == []


@pytest.mark.parametrize(
    ("topology", "expected"),
    [
        (REQUIREMENT, "Incomplete"),
        (REQUIREMENT + "brokers: {hub: {hosts: [hub]}}\n", "Proved"),
        (DESIGN, "Failed: 1 difference"),
    ],
    ids=["requirement", "hosts", "design"],
)
def test_a_removed_service_leaves_its_file_behind(topology, expected):
    write(farm() | {"compose.yaml": compose(hub=service("./hub.conf")), "topology.yaml": topology})
    assert verdict(check("topology.yaml")).startswith(expected)


def test_a_file_that_the_user_names_runs():
    write(farm() | {"shed.conf": BARN})
    assert codes(check(["compose.yaml", "shed.conf"])) == CLASH


def test_a_service_with_the_name_of_a_file_may_run_it():
    write(farm(shed={"image": "acme/shed:1"}) | {"shed.conf": BARN})
    assert codes(check()) == CLASH


def test_a_file_may_reach_a_published_port_from_another_machine():
    project = compose(hub=service("./hub.conf", ports=["1883:1883"]))
    write({"compose.yaml": project, "hub.conf": mosquitto(), "barn.conf": BARN})
    summary = check().summary
    assert (summary.deployments, summary.brokers) == (1, 2)
    write({"barn.conf": mosquitto("hub:1884")})
    assert [finding.code for finding in check().findings] == ["MOM808"]
