"""Tests Kafka's servers: their settings, clusters and stores, and the mirrors that use them.

The expected values come from the source of Kafka 3.6 to 3.8, and from the start scripts of the images.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.cli.topologies import open_all
from momlint.model.facts.stores import Cluster
from momlint.run.options import ReadingOptions
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

CP = "confluentinc/cp-kafka:7.4.0"
OFFSETS = "OFFSETS_TOPIC_REPLICATION_FACTOR"
KRAFT = {
    "ZOOKEEPER_CONNECT": "",
    "NODE_ID": 1,
    "PROCESS_ROLES": "broker,controller",
    "LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
    "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "CONTROLLER_QUORUM_VOTERS": "1@localhost:9093",
}
MIRROR = "clusters = A, B\nA.bootstrap.servers = a-1:9092\nB.bootstrap.servers = b-1:9092\nA->B.enabled = true\n"
STATEFUL_SET = """\
apiVersion: v1
kind: ConfigMap
metadata: {name: kafka}
data:
  server.properties: |
    zookeeper.connect=zookeeper:2181
    log.dirs=/var/lib/kafka/data
    default.replication.factor=3
    min.insync.replicas=2
    offsets.topic.replication.factor=%d
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kafka}
spec:
  serviceName: kafka
  replicas: 3
  template:
    spec:
      containers:
        - name: kafka
          image: %s
          command: [kafka-server-start, /etc/kafka/server.properties%s]
          volumeMounts: [{name: conf, mountPath: /etc/kafka}, {name: store, mountPath: /var/lib/kafka/data}]
      volumes: [{name: conf, configMap: {name: kafka}}]
  volumeClaimTemplates:
    - metadata: {name: store}
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def server(image=CP, prefix="KAFKA_", zookeeper="zk:2181", **settings):
    listeners = dict.fromkeys(("LISTENERS", "ADVERTISED_LISTENERS"), "PLAINTEXT://:9092")
    settings = {**listeners, "ZOOKEEPER_CONNECT": zookeeper, **settings}
    return {"image": image, "environment": {prefix + key: str(value) for key, value in settings.items() if value}}


def brokers(name, count, **settings):
    """Return the services of a cluster that uses ZooKeeper."""
    return {
        f"{name}-{number}": server(zookeeper=f"zk:2181/{name}", BROKER_ID=number, **settings)
        for number in range(1, count + 1)
    }


def compose(services, file="compose.yaml"):
    write({file: json.dumps({"services": {"zk": {"image": "zookeeper"}, **services}}, indent=1)})


def clusters() -> dict[str, Cluster]:
    parts = (part for opened in open_all(["."], ReadingOptions(), allow_empty=True) for part in opened.joined.values())
    return {cluster.name: cluster for part in parts for cluster in part.clusters if "acks-all" in cluster.assumes}


def numbers(store):
    return store.copies, store.needs, store.requested_copies


def require(topics, more=""):
    write({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {topics}\n{more}"})
    return check()


TOLERATE = "failures: {tolerate: {brokers: 1}}\n"


# -- settings --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("offsets", "image", "options", "expected"),
    [
        (1, CP, "", ["MOM838 warning"]),
        (3, CP, "", []),
        (1, CP, ", --override, offsets.topic.replication.factor=3", []),
        (1, "confluentinc/cp-kafka:7.7.0", "", ["MOM505 note"]),
        (1, "confluentinc/cp-kafka:latest", "", []),
    ],
)
@pytest.mark.slow
def test_an_offsets_topic_with_fewer_copies_than_a_write_needs(offsets, image, options, expected):
    write({"kafka.yaml": STATEFUL_SET % (offsets, image, options)})
    report = check()
    assert codes(report) == expected
    assert all((finding.file, finding.span.start.line) == ("kafka.yaml", 10) for finding in report.findings)
    assert [member.name for member in clusters()["kafka"].members] == ["kafka-0", "kafka-1", "kafka-2"]


@pytest.mark.parametrize(
    ("service", "folder"),
    [
        ({"image": "apache/kafka"}, "/tmp/kraft-combined-logs"),
        ({"image": "confluentinc/confluent-local:7.6.0"}, "/tmp/kraft-combined-logs"),
        (server(**{OFFSETS: 1}), "/var/lib/kafka/data"),
        (server("apache/kafka:3.8.0", **KRAFT, **{OFFSETS: 1}), "/tmp/kafka-logs"),
        (server("docker.io/bitnami/kafka:3.6", "KAFKA_CFG_"), "/bitnami/kafka/data"),
        (server("wurstmeister/kafka:2.13-2.8.1"), "/kafka/kafka-logs-HOSTNAME"),
    ],
)
def test_a_development_server_is_quiet(service, folder):
    compose({"kafka": service})
    assert run("check", ".")[0] == 0
    report = check()
    assert codes(report) == []
    assert verdict(report).startswith("Nothing to prove")
    cluster = clusters()["kafka"]
    assert cluster.is_size_known
    assert [(member.name, member.data.path) for member in cluster.members] == [("kafka", folder)]
    assert numbers(cluster.own_stores[0]) == (1, 1, None)


@pytest.mark.parametrize(
    ("service", "is_refused"),
    [
        (server(), True),
        (server("apache/kafka:3.8.0", **KRAFT), True),
        (server("confluentinc/cp-kafka:3.2.1"), False),
        (server(zookeeper="zk.example.com:2181"), False),
        (server("registry.example.com/team/kafka:1"), False),
        ({**server(), "env_file": "missing.env"}, False),
        ({**server(), "deploy": {"replicas": 3}}, False),
        (server(**{OFFSETS: "${FACTOR}"}), False),
    ],
)
def test_three_offsets_replicas_need_the_whole_cluster_and_the_default(service, is_refused):
    compose({"kafka": service})
    assert (clusters()["kafka"].own_stores[0].copies == 0) == is_refused
    assert codes(check()) == []


@pytest.mark.parametrize("services", [brokers("kafka", 2), brokers("kafka", 1, **{OFFSETS: 3})])
def test_offsets_replicas_are_reported_if_they_are_stated_or_there_are_several_brokers(services):
    compose(services)
    assert codes(check()) == ["MOM838 warning"]


@pytest.mark.parametrize(
    "service",
    [
        {"image": CP},
        {**server(), "command": "sleep infinity"},
        {**server(), "command": ["bash", "-c", "cub kafka-ready -b kafka:9092 1 20"]},
        {"image": "apache/kafka", "command": "/opt/kafka/bin/connect-distributed.sh /config/worker.properties"},
        {"image": "bitnami/kafka", "command": "kafka-console-consumer.sh --topic orders"},
        {"image": "confluentinc/cp-kafka-connect:7.4.0"},
        {"image": "confluentinc/cp-kafka-rest", "environment": {"KAFKA_LISTENERS": "http://:8082"}},
    ],
)
def test_a_client_is_no_server(service):
    compose({"tool": service})
    assert clusters() == {}


def test_a_start_script_keeps_the_variables():
    script = f"export KAFKA_{OFFSETS}=1 && /etc/confluent/docker/run"
    compose({"kafka": {**server(), "command": ["bash", "-c", script]}})
    assert numbers(clusters()["kafka"].own_stores[0]) == (1, 1, None)


@pytest.mark.parametrize(
    ("image", "path", "expected"),
    [
        ("apache/kafka:3.8.0", "/mnt/shared/config/server.properties", 5),
        ("bitnami/kafka:3.7", "/bitnami/kafka/config/server.properties", 4),
    ],
)
def test_a_mounted_file_and_the_variables(image, path, expected):
    write({"server.properties": "broker.id=1\nzookeeper.connect=zk.example.com:2181\ndefault.replication.factor=4\n"})
    service = server(image, "KAFKA_CFG_" if "bitnami" in image else "KAFKA_", "", DEFAULT_REPLICATION_FACTOR=5)
    compose({"kafka": {**service, "volumes": [f"./server.properties:{path}"]}})
    assert {name: cluster.default_topic.copies for name, cluster in clusters().items()} == {"kafka": expected}


def test_a_volume_that_the_data_folder_is_not_on():
    compose({"kafka": {"image": "apache/kafka", "volumes": ["data:/var/lib/kafka/data"]}})
    assert codes(check()) == ["MOM837 warning"]


def test_created_topics():
    compose({"kafka": server("wurstmeister/kafka", CREATE_TOPICS="orders:4:1, audit:1:3:compact")})
    assert [(store.name, *numbers(store)) for store in clusters()["kafka"].stores] == [
        ("orders", 1, 1, None),
        ("audit", 0, 1, 3),
    ]
    (finding,) = check().findings
    assert (
        Path(finding.file).read_text().splitlines()[finding.span.start.line - 1][finding.span.start.column - 1] == "3"
    )


def test_a_count_that_kafka_cannot_parse():
    write({"server.properties": "broker.id=1\nzookeeper.connect=zk:2181\nmin.insync.replicas=2 # safe\n"})
    assert [(finding.code, finding.span.start.line) for finding in check().findings] == [("MOM813", 3)]


def test_listeners_keep_their_tls_setting():
    settings = "listeners=IN://:9092,OUT://:9094,C://:9093\nlistener.security.protocol.map=IN:PLAINTEXT,OUT:SASL_SSL\n"
    write({"server.properties": f"{settings}controller.listener.names=C\nbroker.id=1\nzookeeper.connect=zk\n"})
    (opened,) = open_all(["."], ReadingOptions())
    (broker,) = opened.joined[0].network.brokers.values()
    assert [(listener.port, listener.uses_tls) for listener in broker.listeners] == [
        (9092, False),
        (9094, True),
        (9093, None),
    ]


@pytest.mark.parametrize("output", ["text", "json", "sarif"])
def test_no_output_has_a_secret(output):
    secrets = 'sasl.jaas.config=PlainLoginModule required \\\n  password="qzx7wvk9" user_app="qzx7wvk9";\n'
    settings = "min.insync.replicas=2\nssl.keystore.password=qzx7wvk9\noffsets.topic.replication.factor=0\n"
    write({"server.properties": f"broker.id=1\nzookeeper.connect=zk:2181\n{secrets}{settings}"})
    compose({"kafka": server(SSL_KEYSTORE_PASSWORD="qzx7wvk9", **{OFFSETS: 3})})
    text = run("check", "--format", output, ".")[1] + run("inspect", ".")[1]
    assert "MOM838" in text
    assert "qzx7" not in text


# -- clusters --------------------------------------------------------------------------------------------------------


def test_servers_are_grouped_by_their_zookeeper_path():
    compose({**brokers("east", 3), **brokers("west", 2)})
    assert {name: len(cluster.members) for name, cluster in clusters().items()} == {"east": 3, "west": 2}


def test_controllers_hold_no_messages_and_need_a_majority():
    voters = ",".join(f"{number}@controller-{number}:9093" for number in (1, 2, 3))
    roles = {"controller-1": 1, "controller-2": 2, "controller-3": 3, "broker-1": 4, "broker-2": 5}
    compose(
        {
            name: server(zookeeper="", NODE_ID=id_, PROCESS_ROLES=name[:-2], CONTROLLER_QUORUM_VOTERS=voters)
            for name, id_ in roles.items()
        }
    )
    cluster = clusters()["broker"]
    offsets, metadata = cluster.own_stores
    assert numbers(offsets) == (0, 1, 3)
    assert (numbers(metadata), metadata.holders) == ((3, 2, None), ("controller-1", "controller-2", "controller-3"))


def test_single_nodes_with_one_cluster_id_stay_apart():
    compose({"east": {"image": "confluentinc/confluent-local"}, "west": {"image": "confluentinc/confluent-local"}})
    assert {name: cluster.is_size_known for name, cluster in clusters().items()} == {"east": True, "west": True}


def test_each_namespace_has_its_own_zookeeper():
    manifest = STATEFUL_SET % (3, CP, "")
    spaces = (manifest.replace("{name: kafka}\n", f"{{name: kafka, namespace: {name}}}\n") for name in ("east", "west"))
    write({"kafka.yaml": "---\n".join(spaces)})
    assert [len(cluster.members) for cluster in clusters().values()] == [3, 3]


def test_standalone_files_do_not_show_the_size():
    write({f"config/server-{id_}.properties": f"broker.id={id_}\nzookeeper.connect=zk:2181\n" for id_ in (1, 2)})
    cluster = clusters()["kafka"]
    assert (len(cluster.members), cluster.is_size_known) == (2, False)
    assert codes(check()) == []


def test_the_hosts_of_a_playbook_form_a_cluster():
    task = "{template: {src: server.properties.j2, dest: /opt/kafka/config/server.properties}}"
    write(
        {
            "hosts.ini": "[kafka]\nkafka1 id=1\nkafka2 id=2\n",
            "site.yml": f"- hosts: kafka\n  tasks:\n    - {task}\n",
            "templates/server.properties.j2": "broker.id={{ id }}\nzookeeper.connect=kafka1:2181\nlog.dirs=/data\n",
        }
    )
    assert [(member.name, member.data.is_lasting) for member in clusters()["kafka"].members] == [
        ("kafka1", True),
        ("kafka2", True),
    ]
    assert codes(check()) == ["MOM838 warning"]


# -- requirements ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("subscriber", ["kafka", "{broker: kafka, queue: orders}"])
@pytest.mark.parametrize(("factor", "expected"), [(3, []), (2, ["MOM504 error"])])
def test_a_topic_is_a_required_store(subscriber, factor, expected):
    compose(brokers("kafka", 3, DEFAULT_REPLICATION_FACTOR=factor, MIN_INSYNC_REPLICAS=2))
    report = require(f"orders: {{publishers: [kafka], subscribers: [{subscriber}]}}", TOLERATE)
    assert codes(report) == expected
    assert verdict(report).startswith("Failed" if expected else "Proved")


@pytest.mark.parametrize("file", ["compose.yaml", "kafka/compose.yaml"])
@pytest.mark.slow
def test_a_cluster_does_not_change_the_requirements_of_other_brokers(file):
    write({"edge.conf": mosquitto("hub:1883"), "hub.conf": mosquitto()})
    bridged = {
        name: {"image": "eclipse-mosquitto", "volumes": [f"./{name}.conf:/mosquitto/config/mosquitto.conf"]}
        for name in ("edge", "hub")
    }
    compose(bridged)
    topics = '"t/#": {publishers: [edge], subscribers: ["*"]}'
    before = verdict(require(topics))
    compose({**(bridged if file == "compose.yaml" else {}), "kafka": server(**{OFFSETS: 1})}, file)
    assert before.startswith("Proved")
    # A second deployment adds a line for each deployment.
    after = [line for line in verdict(require(topics)).splitlines() if "compose.yaml" not in line]
    assert after == before.splitlines()
    assert run("trace", ".", "--from", "edge", "--topic", "t/1")[0] == 0
    assert run("view", ".", "--output", "view.html")[0] == 0


# -- mirrors ---------------------------------------------------------------------------------------------------------


def mirrored(target_size=3, more="", **settings):
    safe = {"DEFAULT_REPLICATION_FACTOR": 3, "MIN_INSYNC_REPLICAS": 2}
    compose({**brokers("a", 3, **safe), **brokers("b", target_size, **settings)})
    write({"mm2.properties": MIRROR + more})


@pytest.mark.slow
def test_a_mirror_gives_its_aliases_to_the_clusters():
    mirrored()
    assert {name: cluster.members[0].name for name, cluster in clusters().items()} == {"A": "a-1", "B": "b-1"}
    assert len(inspect(".")) == 1
    remote = next(store for store in clusters()["B"].stores if store.name == "A.*")
    assert (numbers(remote), remote.links) == ((2, 1, None), ("mm2.A->B",))


@pytest.mark.slow
def test_a_mirror_cannot_create_more_copies_than_its_target_has_brokers():
    mirrored(1, "offset.storage.replication.factor = 1\nB.config.storage.replication.factor = 1\n", **{OFFSETS: 1})
    assert {store.name: store.requested_copies for store in clusters()["B"].stores} == {
        "A.*": 2,
        "mm2-offsets.A.internal": None,
        "mm2-configs.A.internal": None,
        "mm2-status.A.internal": 3,
    }
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM838", "mm2.properties")]


@pytest.mark.parametrize(("factor", "state"), [(3, "Proved"), (1, "Failed")])
@pytest.mark.slow
def test_a_remote_topic_has_the_factor_of_its_mirror(factor, state):
    mirrored(more=f"replication.factor = {factor}\n")
    report = require("orders: {publishers: [A], subscribers: [B], arrives_as: A.orders}", TOLERATE)
    assert verdict(report).startswith(state)


@pytest.mark.slow
def test_unknown_settings_keep_the_proof_of_a_mirror():
    write({"mm2.properties": MIRROR})
    topics = "orders: {publishers: [A], subscribers: [B], arrives_as: A.orders}"
    before = verdict(require(topics, TOLERATE))
    compose({name: server("example/kafka", zookeeper=f"{name}.example.com") for name in ("a-1", "b-1")})
    assert verdict(require(topics)).startswith("Proved")
    assert verdict(require(topics, TOLERATE)) == before


@pytest.mark.slow
def test_a_cluster_does_not_join_the_mirrors_of_two_environments():
    compose({**brokers("a", 3), **brokers("b", 3)})
    write({f"{name}/mm2.properties": MIRROR for name in ("dev", "prod")})
    assert [deployment["name"] for deployment in inspect(".")] == ["dev", "prod"]
