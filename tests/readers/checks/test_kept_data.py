"""Tests the data of ZooKeeper, and of a stream that an application declares (MOM836, MOM837)."""

import pytest

from tests.readers.inputs.packagings.common import dump, resource
from tests.readers.inputs.packagings.workloads import Planted, kubernetes
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow

CONFLUENT = "confluentinc/cp-zookeeper:7.6.1"
KAFKA = {
    "KAFKA_BROKER_ID": "1",
    "KAFKA_ZOOKEEPER_CONNECT": "zoo:2181",
    "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://log:9092",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def require_restart(subscriber="log"):
    topics = {"entries": {"publishers": ["log"], "subscribers": [subscriber], "durable": True}}
    write(
        {
            "topology.yaml": dump(
                {"momlint": 1, "deployment": ".", "topics": topics, "failures": {"tolerate": {"restarts": 1}}}
            )
        }
    )


def compose(image, folders, environment=(), kafka_folders=("/var/lib/kafka/data",)):
    zookeeper = {
        "image": image,
        "environment": dict(environment),
        "volumes": [f"./zoo{path}:{path}" for path in folders],
    }
    kafka = {
        "image": "confluentinc/cp-kafka:7.6.1",
        "environment": KAFKA,
        "volumes": [f"./log:{path}" for path in kafka_folders],
    }
    write({"compose.yaml": dump({"services": {"zoo": zookeeper, "log": kafka}})})


def faults():
    return {finding.code: finding for finding in check().findings if finding.severity != "note"}


@pytest.mark.parametrize(
    ("image", "folders", "lost"),
    [
        (CONFLUENT, [], "`/var/lib/zookeeper/data` and `/var/lib/zookeeper/log`"),
        (CONFLUENT, ["/var/lib/zookeeper/data"], "`/var/lib/zookeeper/log`"),
        ("zookeeper:3.9", ["/data"], "`/datalog`"),
        ("bitnami/zookeeper:3.9", [], "`/bitnami/zookeeper/data`"),
    ],
)
def test_kafka_needs_both_folders_of_zookeeper(image, folders, lost):
    compose(image, folders)
    assert f"metadata in {lost}," in faults()["MOM837"].message
    require_restart()
    assert f"metadata in {lost}," in faults()["MOM836"].message


@pytest.mark.parametrize(
    ("image", "folders", "environment"),
    [
        (CONFLUENT, ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"], {}),
        ("zookeeper:3.9", ["/data"], {"ZOO_DATA_LOG_DIR": "/data/log"}),
        (CONFLUENT, ["/var/lib/zookeeper/data/version-2", "/var/lib/zookeeper/log/version-2"], {}),
        ("zookeeper:3.9", ["/conf"], {}),
        ("bitnami/zookeeper:3.9", ["/bitnami"], {}),
        ("acme/zookeeper:1", [], {}),
    ],
)
def test_lasting_or_unknown_folders_pass(image, folders, environment):
    compose(image, folders, environment)
    require_restart()
    assert faults() == {}


def test_a_stack_without_volumes_is_meant_to_start_empty():
    compose(CONFLUENT, [], kafka_folders=())
    assert faults() == {}


def test_an_ensemble_survives_one_restart():
    compose(CONFLUENT, [], {"ZOOKEEPER_SERVERS": "zoo:2888:3888;b:2888:3888;c:2888:3888"})
    require_restart()
    assert "MOM836" not in faults()


@pytest.mark.parametrize("layout", ["one file", "two files", "kustomization"])
def test_a_zookeeper_pod_without_a_claim(layout):
    variables = [{"name": name, "value": value} for name, value in KAFKA.items()]
    mounts = [{"name": "data", "mountPath": "/var/lib/kafka/data"}]
    container = {"name": "log", "image": "confluentinc/cp-kafka:7.6.1", "env": variables, "volumeMounts": mounts}
    pod = {"containers": [container], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    labels = {"app": "log"}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    service = resource("v1", "Service", "log", spec={"selector": labels, "ports": [{"port": 9092}]})
    files = {"log.yaml": dump(resource("apps/v1", "Deployment", "log", spec=spec), service)}
    files |= kubernetes(Planted("zoo", "zookeeper:3.9"))
    if layout == "one file":
        files = {"all.yaml": "---\n".join(files.values())}
    elif layout == "kustomization":
        files["kustomization.yaml"] = dump({"resources": [*files]})
    write(files)
    assert faults()["MOM837"].file in ("zoo.yaml", "all.yaml")


@pytest.mark.parametrize(("storage", "expected"), [("ephemeral", ["MOM837"]), ("persistent-claim", [])])
def test_the_zookeeper_of_strimzi(storage, expected):
    listeners = [{"name": "plain", "port": 9092, "type": "internal", "tls": False}]
    kafka = {"replicas": 3, "listeners": listeners, "storage": {"type": "persistent-claim", "size": "1Gi"}}
    spec = {"kafka": kafka, "zookeeper": {"replicas": 3, "storage": {"type": storage, "size": "1Gi"}}}
    write({"kafka.yaml": dump(resource("kafka.strimzi.io/v1beta2", "Kafka", "log", spec=spec))})
    assert [*faults()] == expected


@pytest.mark.parametrize(("volumes", "expected"), [([], ["MOM836"]), (["./data:/data"], [])])
def test_an_undeclared_stream_needs_a_lasting_folder(volumes, expected):
    server = {"image": "nats:2.10", "command": ["-js", "-sd", "/data"], "volumes": volumes}
    write({"compose.yaml": dump({"services": {"log": server}})})
    require_restart({"broker": "log", "queue": "ENTRIES"})
    assert [*faults()] == expected
