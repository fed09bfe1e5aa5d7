"""Builds a broker and a client in Compose and Kubernetes, and grades their faults."""

import yaml

from tests.readers.formats.kubernetes.manifests import workload
from tests.support.repositories import check, mosquitto, write

HUB = {"image": "eclipse-mosquitto:2", "volumes": ["./hub.conf:/mosquitto/config/mosquitto.conf"]}
NETWORKS = {"back": {}, "outer": {"external": True}, "fixed": {"name": "fixed"}, "inner": {"internal": True}}


def app(address, **more):
    return {"image": "app", "environment": {"MQTT_URL": f"mqtt://{address}"}, **more}


def compose(edge, folder=".", **others):
    services = {"hub": HUB, "edge": edge, **others}
    write({"compose.yaml": yaml.dump({"services": services, "networks": NETWORKS}), "hub.conf": mosquitto()}, folder)


def pod(address, *sidecars, **spec):
    container = {"name": "main", "image": "app", "env": [{"name": "MQTT_URL", "value": f"mqtt://{address}"}]}
    return workload("edge", pod={"containers": [container, *sidecars], "volumes": [], **spec})


def faults(report):
    return [finding for finding in report.findings if finding.code == "MOM808"]


def assert_graded(doubt):
    """Assert that there is no fault (None), an error (an empty doubt), or a warning that names the doubt."""
    found = faults(check())
    expected = {None: set(), "": {"error"}}.get(doubt, {"warning"})
    assert {str(finding.severity) for finding in found} == expected
    assert all(doubt in finding.help.partition(" unless ")[2] for finding in found)
