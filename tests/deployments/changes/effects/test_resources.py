"""Edits of custom resources have the effects that the source of their operators gives them."""

import shutil

import pytest

from momlint.deployments.changes.effects.records import Persistence
from momlint.source.workspace import RenderSettings
from tests.deployments.changes.effects.custom_resources import (
    CLAIM,
    EPHEMERAL,
    MEMBER,
    STRIMZI,
    binding,
    cluster,
    exchange,
    kafka,
    member,
    queue,
    topic,
)
from tests.deployments.changes.effects.revisions import WORKSPACE, compared, nats_server, resource, stream

pytestmark = pytest.mark.slow
ONE_DAY = kafka(config={"log.retention.hours": 24})


def pool(*sizes, replicas=3, roles=("broker", "controller")):
    volumes = [{**CLAIM, "id": number, "size": size} for number, size in enumerate(sizes)]
    spec = {"replicas": replicas, "roles": [*roles], "storage": {"type": "jbod", "volumes": volumes}}
    cluster = resource(STRIMZI, "Kafka", "main", {"kafka": {"version": "4.0.0"}})
    return cluster + resource(STRIMZI, "KafkaNodePool", "nodes", spec, labels=MEMBER)


def policy(name):
    return member("Policy", "limit", name=name, pattern=".*", definition={"max-length": 5})


def overlay(partitions=6, namespace="prod"):
    return {
        "base/kustomization.yaml": "resources: [all.yaml]\n",
        "base/all.yaml": kafka() + topic(),
        "prod/kustomization.yaml": f"namespace: {namespace}\nresources: [../base]\npatches: [{{path: size.yaml}}]\n",
        "prod/size.yaml": resource(STRIMZI, "KafkaTopic", "orders", {"partitions": partitions}),
    }


def listing(files):
    return {"kustomization.yaml": f"resources: [{files}]\n", "kafka.yaml": kafka(), "topic.yaml": topic()}


def chart(partitions):
    return {
        "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
        "shop/values.yaml": f"partitions: {partitions}\n",
        "shop/templates/all.yaml": kafka() + topic().replace("partitions: 6", "partitions: {{ .Values.partitions }}"),
    }


RENAMED = topic("new", topicName="orders")
BROKERS = pool("1Ti", roles=["broker"])
TWO_POOLS = BROKERS + BROKERS[BROKERS.rindex("---") :].replace("nodes", "more-nodes")
BOUND = queue() + exchange() + binding("a")
CRUISING = kafka(cruiseControl={})
CASES = {
    "fewer partitions": (topic(), topic(partitions=3), "refused"),
    "more partitions": (topic(), topic(partitions=9), "applied"),
    "unknown partitions": (topic(), topic(partitions="${COUNT}"), "unchecked"),
    "topic name": (topic(), topic(topicName="sales"), "refused"),
    "default topic name": (topic(), topic(topicName="orders"), ""),
    "replicas": (kafka() + topic(), kafka() + topic(replicas=3), "refused"),
    "replicas with Cruise Control": (kafka() + topic(), CRUISING + topic(replicas=3), ""),
    "replicas in an unknown cluster": (topic(), topic(replicas=3), "unchecked"),
    "same replicas in an unknown cluster": (kafka() + topic(), topic(), "removed"),
    "replicas that never fitted": (kafka() + topic(replicas=5), kafka() + topic(replicas=3), ""),
    "retention": (topic(config={"retention.ms": -1}), topic(config={"retention.ms": 9}), "trimmed"),
    "retention below the cluster's": (ONE_DAY + topic(), ONE_DAY + topic(config={"retention.ms": 9}), "trimmed"),
    "retention above the cluster's": (ONE_DAY + topic(), ONE_DAY + topic(config={"retention.ms": 90_000_000}), ""),
    "first retention of a cluster": (kafka() + topic(), ONE_DAY + topic(), "trimmed"),
    "retention in another unit": (ONE_DAY + topic(), kafka(config={"log.retention.minutes": 1440}) + topic(), ""),
    "topic address": (topic(), RENAMED, "pruned"),
    "topic address and file": (topic(), {"new.yaml": RENAMED}, "pruned"),
    "unmanaged topic address": (topic(annotations={"strimzi.io/managed": "false"}), RENAMED, ""),
    "invalid address": (topic("Orders_", topicName="orders"), RENAMED, ""),
    "namespace": (topic(), topic().replace("works", "shop"), "pruned"),
    "stated namespace": (topic().replace("  namespace: works\n", ""), topic(), ""),
    "file": (topic(), {"topics/orders.yaml": topic()}, ""),
    "file and partitions": (topic(), {"topics/orders.yaml": topic(partitions=1)}, "refused"),
    "other cluster": (topic(), topic(partitions=1).replace("main", "next"), "left-behind"),
    "removed topic": (kafka() + topic(), kafka(), "removed"),
    "removed topic without data": (kafka(EPHEMERAL, 1) + topic(), kafka(EPHEMERAL, 1), ""),
    "unlisted file": (listing("kafka.yaml, topic.yaml"), listing("kafka.yaml"), "removed"),
    "broken file": (topic(), topic() + "  x: [\n", "unchecked"),
    "unrendered chart": (kafka() + topic(), chart(6), "unchecked unchecked"),
    "patch": (overlay(12), overlay(8), "refused"),
    "overlay namespace": (overlay(), overlay(namespace="live"), "replaced pruned"),
    "storage type": (kafka(EPHEMERAL), kafka(), "refused"),
    "storage class": (kafka(), kafka({**CLAIM, "class": "fast"}), "refused"),
    "ZooKeeper storage": (kafka(zookeeper=EPHEMERAL), kafka(), "refused"),
    "smaller volume": (pool("1Ti"), pool("900Gi"), "refused"),
    "equal volume": (pool("1024Gi"), pool("1Ti"), ""),
    "added volume": (pool("1Ti"), pool("2Ti", "1Gi"), ""),
    "fewer controllers": (pool("1Ti", replicas=5), pool("1Ti"), "unsupported"),
    "fewer brokers": (pool("1Ti", replicas=5, roles=["broker"]), BROKERS, "applied"),
    "more brokers": (BROKERS, pool("1Ti", replicas=5, roles=["broker"]), ""),
    "removed volume": (pool("1Ti", "1Ti"), pool("1Ti"), "replaced"),
    "pool name": (BROKERS, BROKERS.replace("nodes", "data"), "replaced"),
    "names of two pools": (TWO_POOLS, TWO_POOLS.replace("nodes", "data"), "removed removed"),
    "exchange of another environment": (
        {"dev/all.yaml": BOUND, "prod/all.yaml": BOUND},
        {"dev/all.yaml": queue(), "prod/all.yaml": BOUND},
        "",
    ),
    "controller pool name": (pool("1Ti"), pool("1Ti").replace("nodes", "data"), "unsupported replaced"),
    "first pool under another name": (kafka(), BROKERS, "replaced unchecked"),
    "first pool that adopts the pods": (kafka(), BROKERS.replace("nodes", "kafka"), "unchecked"),
    "cluster name": (BROKERS + topic(), (BROKERS + topic()).replace("main", "next"), "replaced"),
    "name of an ephemeral cluster": (kafka(EPHEMERAL), kafka(EPHEMERAL).replace("main", "next"), ""),
    "unlisted topic setting": (topic(), topic(config={"remote.storage.enable": True}), "unchecked"),
    "RabbitMQ cluster name": (cluster(), cluster().replace("pottery", "studio"), "replaced"),
    "address of a bound queue": (queue() + binding("a"), queue("new") + binding("a"), "cascaded pruned"),
    "removed exchange and binding": (BOUND, queue(), ""),
    "removed virtual host": (member("Vhost", "v", name="v") + queue(vhost="v"), queue(vhost="v"), "cascaded removed"),
    "fewer nodes": (cluster(replicas=5), cluster(), "refused"),
    "no nodes": (cluster(), cluster(replicas=0), ""),
    "less than the default storage": (cluster(), cluster(persistence={"storage": "5Gi"}), "refused"),
    "persistent storage": (cluster(persistence={"storage": "0"}), cluster(), "refused"),
    "queue type": (queue(), queue(type="quorum"), "refused"),
    "queue argument": (queue(), queue(arguments={"x-max-length": 5}), "refused"),
    "queue defaults": (queue(), queue(vhost="/", autoDelete=False), ""),
    "queue that was never admitted": (queue(type="quorum", durable=False), queue(type="quorum"), ""),
    "queue address": (queue(), queue("new"), "pruned"),
    "retained queue address": (queue(deletionPolicy="retain"), queue("new"), ""),
    "exchange type": (exchange(), exchange(type="topic"), "refused"),
    "default exchange type": (exchange(), exchange(type="direct"), ""),
    "binding key": (binding("a"), binding("b"), "refused"),
    "binding key and address": (binding("a"), binding("b", "new"), ""),
    "policy name": (policy("a"), policy("b"), "refused"),
    "stream storage": (stream(), stream(storage="file"), "refused"),
    "default stream storage": (stream(), stream(storage="memory"), ""),
    "work queue": (stream(), stream(retention="workqueue"), "refused"),
    "interest": (nats_server("2.10.1") + stream(), nats_server("2.10.1") + stream(retention="interest"), "unchecked"),
    "interest in 2.9": (nats_server("2.9") + stream(), nats_server("2.9") + stream(retention="interest"), "refused"),
    "stream age": (stream(maxAge="2h"), stream(maxAge="90m"), "trimmed"),
    "stream name": (stream(), stream(name="SALES", subjects=["sales.>"], storage="file"), "left-behind"),
    "stream name with the old subjects": (stream(), stream(name="SALES"), "refused"),
    "stream address": (stream(), stream("new"), "pruned"),
    "protected stream address": (stream(preventDelete=True), stream("new"), ""),
}


@pytest.mark.parametrize(("old", "new", "effect"), CASES.values(), ids=CASES)
@pytest.mark.sample(34)
def test_the_effect_of_an_edit(tmp_path, old, new, effect):
    assert [change.effect for change in compared(tmp_path, old, new).changes] == effect.split()


def test_ephemeral_brokers_may_copy_a_topic_from_each_other(tmp_path):
    (change,) = compared(tmp_path, kafka(EPHEMERAL) + topic(), kafka(EPHEMERAL) + RENAMED).changes
    assert change.persistence is Persistence.ROLLING


def test_an_edit_is_located_in_its_patch(tmp_path):
    (change,) = compared(tmp_path, overlay(12), overlay(8)).changes
    assert change.edits[0].new.at.file == "prod/size.yaml"


@pytest.mark.skipif(shutil.which("helm") is None, reason="Helm is not installed")
def test_an_edit_of_helm_values_is_located_in_the_chart(tmp_path):
    (change,) = compared(tmp_path, chart(12), chart(8), WORKSPACE._replace(render=RenderSettings())).changes
    assert change.effect == "refused"
    assert change.edits[0].new.at.file in chart(8)
