"""Test the client ids of replicas. An MQTT broker closes the older connection of an id (MQTT 3.1.1, section 3.1.4)."""

import pytest
import yaml

from tests.prove.bridged.requirements.applications import Project
from tests.readers.inputs.packagings.workloads import PRODUCTS, kubernetes
from tests.support.repositories import check, codes, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

CLASH = ["MOM809 warning"]
POD_NAME = {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}


@pytest.mark.parametrize(
    ("replicas", "client_id", "expected"), [(2, "ledger", CLASH), (1, "ledger", []), (2, "ledger-{{.Task.Slot}}", [])]
)
def test_replicas_of_a_service_need_their_own_ids(replicas, client_id, expected):
    project = Project("mqtt")
    project.books["MQTT_CLIENT_ID"] = client_id
    project.services["books"]["deploy"] = {"replicas": replicas}
    project.write()
    report = check()
    (requirement,) = report.verdict.requirements
    assert (codes(report), requirement.state == "holds") == (expected, not expected)


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
@pytest.mark.parametrize(("client_id", "expected"), [("ledger", CLASH), ("ledger-$(POD)", [])])
def test_pods_need_their_own_ids(kind, client_id, expected):
    variables = [POD_NAME, {"name": "MQTT_URL", "value": "mqtt://bus"}, {"name": "MQTT_CLIENT_ID", "value": client_id}]
    template = {"spec": {"containers": [{"name": "till", "image": "acme/till:1", "env": variables}]}}
    workload = {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": "till"},
        "spec": {"replicas": 2, "template": template},
    }
    write({**kubernetes(PRODUCTS["emqx"].broker), "till.yaml": yaml.safe_dump(workload)})
    assert codes(check()) == expected
