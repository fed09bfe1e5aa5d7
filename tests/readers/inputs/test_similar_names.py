"""Tests that a container reaches a broker only by a host name, and not by the name of its file or in its settings."""

import pytest

from tests.support.evidence import compose
from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.every_case]

REQUIREMENT = 'momlint: 1\ndeployment: .\ntopics: {"t/#": {publishers: [barn], subscribers: [mqtt]}}\n'


def service(file, **more):
    return {"image": "eclipse-mosquitto:2.0.22", "volumes": [f"./{file}:/mosquitto/config/mosquitto.conf"], **more}


def farm(address="hub", file="hub.conf", **more):
    return {
        "compose.yaml": compose(mqtt=service(file, **more), barn=service("barn.conf")),
        file: mosquitto(),
        "barn.conf": mosquitto(address),
        "topology.yaml": REQUIREMENT,
    }


def similar(report):
    return [finding.data["broker"] for finding in report.findings if finding.reason == "similar-address"]


@pytest.mark.parametrize(
    "files",
    [farm(), farm(file="hub/mosquitto.conf"), farm("hub.example.com"), farm(ports=["1883:1883"])],
    ids=["file", "folder", "domain", "published"],
)
def test_the_name_of_a_file_proves_no_route(files):
    write(files)
    report = check()
    assert verdict(report).startswith("Incomplete")
    assert len(similar(report)) == 1


@pytest.mark.parametrize(
    "more", [{"container_name": "hub"}, {"hostname": "hub"}, {"networks": {"default": {"aliases": ["hub"]}}}]
)
def test_a_host_name_of_the_container_proves_the_route(more):
    write(farm(**more))
    assert verdict(check()).startswith("Proved")


def test_the_advised_hosts_entry_proves_the_route():
    write(farm())
    (finding,) = check().findings
    assert 'add `hosts: ["hub"]`' in finding.help
    write({"topology.yaml": f"{REQUIREMENT}brokers: {{mqtt: {{hosts: [hub]}}}}\n"})
    assert verdict(check()).startswith("Proved")


def test_a_file_without_a_service_proves_no_route():
    files = farm() | {"compose.yaml": compose(barn=service("barn.conf"))}
    write(files | {"topology.yaml": REQUIREMENT.replace("mqtt", "hub")})
    assert verdict(check()).startswith("Incomplete")


@pytest.mark.parametrize(("host", "expected"), [("centre", "Incomplete"), ("mqtt", "Proved")])
def test_a_server_name_proves_no_route(host, expected):
    services = {
        name: {"image": "nats:2.10", "command": "-c /nats.conf", "volumes": [f"./{name}.conf:/nats.conf"]}
        for name in ("mqtt", "barn")
    }
    write(
        {
            "compose.yaml": compose(**services),
            "mqtt.conf": "server_name: centre\nleafnodes { port: 7422 }\n",
            "barn.conf": f'leafnodes {{ remotes: [{{url: "nats-leaf://{host}:7422"}}] }}\n',
            "topology.yaml": REQUIREMENT.replace("t/#", "t.>"),
        }
    )
    assert verdict(check()).startswith(expected)


@pytest.mark.parametrize(("host", "expected"), [("centre", "Incomplete"), ("mqtt", "Proved")])
def test_a_router_id_proves_no_route(host, expected):
    services = {
        name: {
            "image": "quay.io/interconnectedcloud/qdrouterd:1.17.1",
            "volumes": [f"./{name}.conf:/etc/qpid-dispatch/qdrouterd.conf"],
        }
        for name in ("mqtt", "barn")
    }
    router = "router {{\n mode: interior\n id: {}\n}}\n{} {{\n host: {}\n port: 55672\n role: inter-router\n}}\n"
    write(
        {
            "compose.yaml": compose(**services),
            "mqtt.conf": router.format("centre", "listener", "0.0.0.0"),
            "barn.conf": router.format("barn", "connector", host),
            "topology.yaml": REQUIREMENT.replace("t/#", "t"),
        }
    )
    assert verdict(check()).startswith(expected)


@pytest.mark.parametrize(("ports", "expected"), [(["1883:1883"], "Proved"), ([], "Incomplete")])
def test_another_project_may_run_on_a_machine_with_that_name(ports, expected):
    write(
        {
            "hub/compose.yaml": compose(mqtt=service("mosquitto.conf", ports=ports)),
            "hub/mosquitto.conf": mosquitto(),
            "barn/compose.yaml": compose(barn=service("mosquitto.conf")),
            "barn/mosquitto.conf": mosquitto("hub"),
            "topology.yaml": REQUIREMENT,
        }
    )
    assert verdict(check()).startswith(expected)


def test_a_loop_through_a_similar_name_is_a_warning():
    write(farm() | {"hub.conf": mosquitto("barn")})
    assert codes(check("compose.yaml")) == ["MOM815 warning"]
