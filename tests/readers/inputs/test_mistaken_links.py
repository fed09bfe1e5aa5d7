"""The address of a link is a fault if it evidently means another broker of its project, and misses it."""

from pathlib import Path

import pytest
import yaml

from momlint import State
from tests.support.repositories import check, codes, mosquitto, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

CONFIG = "/mosquitto/config/mosquitto.conf"
REQUIRED = "momlint: 1\ndeployment: .\ntopics:\n  t/x: {publishers: [ferry], subscribers: [harbour]}\n"


def write_compose(address, **ferry):
    services = {
        name: {"image": "eclipse-mosquitto:2.0", "volumes": [f"./{name}.conf:{CONFIG}"]}
        for name in ("ferry", "harbour")
    }
    services["ferry"] |= ferry
    project = yaml.safe_dump({"services": services})
    write({"compose.yaml": project, "ferry.conf": mosquitto(address), "harbour.conf": mosquitto(port=1884)})


def reasons(report):
    return [finding.reason for finding in report.findings if finding.severity == "error"]


@pytest.mark.parametrize(
    ("address", "options", "expected"),
    [
        ("harbour:1884", {}, []),
        ("harbor:1884", {}, ["no-such-host"]),
        ("localhost:1884", {}, ["own-container"]),
        # These may lead to a broker outside the project.
        ("harbor:1885", {}, []),
        ("harbour2:1884", {}, []),
        ("lighthouse:1884", {}, []),
        ("harbor.example.com:1884", {}, []),
        ("harbor:1884", {"dns": ["10.0.0.2"]}, []),
        ("localhost:1884", {"network_mode": "host"}, []),
    ],
)
def test_a_host_in_compose(address, options, expected):
    write_compose(address, **options)
    assert reasons(check()) == expected


@pytest.mark.parametrize("host", ["harbor", "localhost"])
def test_the_route_fails_unless_the_topology_file_declares_the_host(host):
    write_compose(f"{host}:1884")
    write({"topology.yaml": REQUIRED})
    assert [requirement.state for requirement in check().verdict.requirements] == [State.FAILS]
    write({"topology.yaml": f"{REQUIRED}brokers: {{harbour: {{hosts: ['{host}:1884']}}}}\n"})
    report = check()
    assert (codes(report), report.verdict.status) == ([], "proved")


def test_a_manifest_can_declare_the_host():
    write_compose("harbor:1884")
    brokers = "brokers: {ferry: {config: ferry.conf}, harbour: {config: harbour.conf, hosts: [harbor]}}"
    write({"topology.yaml": REQUIRED.replace("deployment: .", brokers)})
    assert reasons(check()) == []


def workload(name, namespace, config):
    metadata, labels = {"name": name, "namespace": namespace}, {"app": name}
    container = {
        "name": name,
        "image": "eclipse-mosquitto:2.0",
        "volumeMounts": [{"name": "config", "mountPath": "/mosquitto/config"}],
    }
    pod = {"containers": [container], "volumes": [{"name": "config", "configMap": {"name": name}}]}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    return [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {**metadata}, "data": {"mosquitto.conf": config}},
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {**metadata}, "spec": spec},
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {**metadata},
            "spec": {"selector": labels, "ports": [{"port": 1883}]},
        },
    ]


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        ("harbour.shore.svc", []),
        ("harbour", ["no-such-service"]),
        ("harbor.shore.svc", ["no-such-service"]),
        ("harbour.abroad.svc", []),
    ],
)
def test_a_host_in_kubernetes(host, expected):
    objects = [*workload("ferry", "water", mosquitto(f"{host}:1883")), *workload("harbour", "shore", mosquitto())]
    write({"brokers.yaml": yaml.safe_dump_all(objects)})
    assert reasons(check()) == expected


@pytest.mark.parametrize("names", [("ferry", "harbour"), ("ferry/bus", "harbour/bus")])
@pytest.mark.parametrize(("port", "state"), [(1884, State.HOLDS), (1894, State.FAILS)])
def test_a_broken_link_between_two_projects_fails_its_route(names, port, state):
    for name, config in zip(names, (mosquitto(f"localhost:{port}"), mosquitto(port=1884)), strict=True):
        service = {"image": "eclipse-mosquitto:2.0", "network_mode": "host", "volumes": [f"./m.conf:{CONFIG}"]}
        project = yaml.safe_dump({"services": {name.rpartition("/")[2]: service}})
        write({"compose.yaml": project, "m.conf": config}, name.partition("/")[0])
    write({"topology.yaml": REQUIRED.replace("ferry", names[0]).replace("harbour", names[1])})
    assert [requirement.state for requirement in check().verdict.requirements] == [state]


@pytest.mark.parametrize(("host", "expected"), [("port-uk", []), ("port-usa", []), ("prot-us", ["no-such-host"])])
def test_a_sibling_is_no_typing_error(host, expected):
    write_compose(f"{host}:1884")
    write({"compose.yaml": Path("compose.yaml").read_text().replace("harbour:", "port-us:")})
    assert reasons(check()) == expected
