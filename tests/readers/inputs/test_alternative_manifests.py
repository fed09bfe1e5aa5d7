"""Tests that a second way to deploy a broker hides no fault of the first."""

import pytest

from tests.readers.inputs.packagings.common import dump, resource
from tests.readers.inputs.packagings.workloads import PRODUCTS, kubernetes
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow

NATS = PRODUCTS["nats"]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def stack(service="bus", replicas=1):
    labels = {"app": "bus"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "bus", "image": "nats:2.10"}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    address = resource("v1", "Service", service, spec={"selector": labels, "ports": [{"port": 4222}]})
    files = {
        "bus.yaml": dump(resource("apps/v1", "Deployment", "bus", spec=spec), address),
        **kubernetes(NATS.client()),
    }
    return files | {"kustomization.yaml": dump({"namespace": "shop", "resources": [*files]})}


def faults():
    return [finding.message for finding in check().findings if finding.severity != "note"]


def overlay(name, **fields):
    write({f"{name}/kustomization.yaml": dump({"resources": ["../base"], **fields})})


def test_a_client_does_not_use_the_service_of_another_copy_of_its_broker():
    write(stack(), "old")
    write(stack(), "new")
    assert faults() == []
    write(stack(service="postbox"), "new")
    (fault,) = faults()
    assert "has no Service `bus`" in fault


def test_an_unread_overlay_supplies_no_service_to_another():
    write(stack(service="postbox"), "base")
    overlay("prod")
    overlay("dev", transformers=["missing.yaml"])
    (fault,) = faults()
    assert "has no Service `bus`" in fault


@pytest.mark.parametrize(
    ("spec", "count"), [({"type": "NodePort"}, 1), ({"type": "ExternalName", "externalName": "bus.example.com"}, 0)]
)
def test_a_patched_service_of_a_broker_without_replicas(spec, count):
    write(stack(replicas=0), "base")
    overlay("prod", patches=[{"path": "service.yaml"}])
    write({"prod/service.yaml": dump(resource("v1", "Service", "bus", spec=spec))})
    assert len(faults()) == count


def test_a_client_is_checked_with_each_alternative_declaration():
    for file, is_durable in (("queues.yaml", True), ("queues-copy.yaml", False)):
        spec = {"name": "jobs", "durable": is_durable, "rabbitmqClusterReference": {"name": "bus"}}
        write({file: dump(resource("rabbitmq.com/v1beta1", "Queue", "jobs", spec=spec))}, "app")
    write({"mq/cluster.yaml": dump(resource("rabbitmq.com/v1beta1", "RabbitmqCluster", "bus", spec={"replicas": 1}))})
    write(kubernetes(PRODUCTS["rabbitmq"].client(port=5999)), "app")
    (fault,) = faults()
    assert "5999" in fault


@pytest.mark.parametrize(("folder", "count"), [(".", 1), ("other", 0)])
def test_the_topics_beside_a_renamed_strimzi_cluster(folder, count):
    nodes = {"replicas": 1, "storage": {"type": "ephemeral"}}
    listeners = [{"name": "plain", "port": 9092, "type": "internal", "tls": False}]
    kafka = {**nodes, "listeners": listeners, "config": {"offsets.topic.replication.factor": 1}}
    topic = resource("kafka.strimzi.io/v1beta2", "KafkaTopic", "fares", spec={"replicas": 1})
    topic["metadata"]["labels"] = {"strimzi.io/cluster": "events"}
    write(
        {
            "kafka.yaml": dump(
                resource("kafka.strimzi.io/v1beta2", "Kafka", "bus", spec={"kafka": kafka, "zookeeper": nodes})
            )
        }
    )
    write({"topic.yaml": dump(topic)}, folder)
    assert faults() == ["the KafkaTopic `fares` names the cluster `events`, but the repository declares `bus`"] * count
