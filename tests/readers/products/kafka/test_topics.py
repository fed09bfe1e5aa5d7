"""Tests the topics of Kafka's command-line tools and of Terraform."""

import json

import pytest

from tests.readers.products.kafka.strimzi_clusters import UNKNOWN, clusters, kafka, pool, topics, topics_by_cluster
from tests.support.repositories import check, codes, mosquitto, write

pytestmark = pytest.mark.usefixtures("repository")

TOPICS = "kafka-topics --bootstrap-server k1:9092"
CREATE = f"{TOPICS} --create --topic t --replication-factor 3"
CONFIGS = "kafka-configs.sh --bootstrap-server k1:9092 --alter"


def compose(command=None):
    services = {"zk": {"image": "confluentinc/cp-zookeeper:7.4.0", "ports": ["2181:2181"]}}
    for number in (1, 2, 3):
        services[f"k{number}"] = {
            "image": "confluentinc/cp-kafka:7.4.0",
            "ports": [f"{number}9092:9092"],
            "environment": {
                "KAFKA_BROKER_ID": number,
                "KAFKA_ZOOKEEPER_CONNECT": "zk:2181",
                "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://k{number}:9092",
                "KAFKA_DEFAULT_REPLICATION_FACTOR": 2,
            },
        }
    if command:
        services["init"] = {"image": "confluentinc/cp-kafka:7.4.0", "command": ["bash", "-c", command]}
    return json.dumps({"services": services})


def known_topics():
    (cluster,) = (cluster for cluster in clusters() if len(cluster["members"]) == 3)
    return topics(cluster)


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (f"{CREATE} --config min.insync.replicas=2 --if-not-exists", {"t": (3, 2)}),
        ("/opt/kafka/bin/kafka-topics.sh --bootstrap-server=k2:9092,k1:9092 --create --topic=t", {"t": (2, 1)}),
        (f"{TOPICS} --create --topic t --replication 3 -partitions 1", {"t": (3, 1)}),
        (f"{TOPICS} --create --topic t --replica-assignment 1:2,2:1", {"t": (2, 1)}),
        (f'for t in a b; do {TOPICS} --create --topic "$t"; done', {"a": (2, 1), "b": (2, 1)}),
        (f"until {TOPICS} --list; do sleep 1; done\n{CREATE}", {"t": (3, 1)}),
        (f"if ! {TOPICS} --list | grep -q '^t$'; then {CREATE}; fi", {"t": (3, 1)}),
        (f"{TOPICS} --create --topic t\n{CREATE}", {"t": (2, 1)}),
        (f"{TOPICS} --create --topic t\n{TOPICS} --delete --topic t\n{CREATE}", {"t": (3, 1)}),
        (f"{CREATE}\nif [ -f /x ]; then {TOPICS} --delete --topic t; fi", {"t": (3, 1)}),
        (f"{CREATE}\n{TOPICS} --alter --topic t --config min.insync.replicas=2", {"t": (3, 2)}),
        (
            f"{CREATE}\n{CONFIGS} --topic t --add-config cleanup.policy=[compact,delete],min.insync.replicas=2",
            {"t": (3, 2)},
        ),
        (
            f"{CREATE} --config min.insync.replicas=2\n"
            f"{CONFIGS} --entity-type topics --entity-name t --delete-config min.insync.replicas",
            {"t": (3, 1)},
        ),
        (
            f"{CREATE}\n{CONFIGS} --entity-type brokers --entity-default --add-config min.insync.replicas=2",
            {"t": (3, 2)},
        ),
        (f"{CREATE}\n{CONFIGS} --topic t --add-config-file missing.properties", {"t": (3, None)}),
        (f"{TOPICS} --create --topic t $OPTIONS", {"t": UNKNOWN}),
        (f'if [ "$(hostname)" = a ]; then {CREATE}; fi', {"t": UNKNOWN}),
        (f"run-twice {CREATE}", {"t": UNKNOWN}),
        ('kafka-topics --bootstrap-server "$SERVERS" --create --topic t --replication-factor 9', {"t": UNKNOWN}),
        (f'for t in $(cat "$LIST"); do {TOPICS} --create --topic "$t"; done', {}),
        (f"{CREATE} --help", {}),
    ],
)
def test_commands(script, expected):
    write({"compose.yaml": compose(), "topics.sh": f"#!/bin/bash\n{script}\n"})
    assert known_topics() == expected


@pytest.mark.parametrize(
    "start",
    [
        "kafka-topics --bootstrap-server localhost:29092",
        "kafka-topics --zookeeper localhost:2181",
        "docker exec k2 kafka-topics --bootstrap-server localhost:9092",
        "docker compose exec zk kafka-topics --zookeeper localhost:2181",
        "docker compose exec zk kafka-topics --bootstrap-server k3:9092",
        "docker run --rm confluentinc/cp-kafka kafka-topics --zookeeper zk:2181",
    ],
)
def test_a_command_finds_its_cluster(start):
    write({"compose.yaml": compose(), "topics.sh": f"{start} --create --topic t --replication-factor 3\n"})
    assert [*topics_by_cluster().values()] == [{"t": (3, 1)}]


@pytest.mark.parametrize("server", ["--bootstrap-server k1:9092", "--zookeeper zk:2181"])
def test_a_compose_service_creates_topics(server):
    write({"compose.yaml": compose(f"cub kafka-ready -b k1:9092 3 60 && kafka-topics {server} --create --topic t")})
    assert [*topics_by_cluster().values()] == [{"t": (2, 1)}]


def test_jobs_and_kubectl_create_topics():
    create = "kafka-topics.sh --create --replication-factor 3 --bootstrap-server"
    container = {"name": "c", "image": "tools", "command": ["sh", "-c", f"{create} bus-kafka-bootstrap:9092 --topic a"]}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "topics"}}
    job["spec"] = {"template": {"spec": {"containers": [container]}}}
    script = f"kubectl exec bus-nodes-0 -- bin/{create} localhost:9092 --topic b\n"
    write({"kafka.yaml": kafka() + pool(), "job.yaml": json.dumps(job), "topics.sh": script})
    assert topics_by_cluster() == {"bus": {"a": (3, 1), "b": (3, 1)}}


@pytest.mark.parametrize(
    "script",
    [
        f"{CREATE}\nif then fi (",
        f': "${{NEEDED:?}}"\n{CREATE}',
        f'create() {{ {CREATE}; }}\n"$1"',
        f"cat topics.txt | xargs -n1 {TOPICS} --create --topic",
        f'{CREATE} || {TOPICS} --create --topic "$OTHER"',
    ],
)
def test_an_unreadable_command_is_no_gap(script):
    files = {"a/mosquitto.conf": mosquitto("b:1883"), "b/mosquitto.conf": mosquitto()}
    write({**files, "topics.sh": f"#!/bin/bash\nset -e\n{script}\n", "compose.yaml": compose(script)})
    assert "MOM816" not in {finding.code for finding in check().findings}


@pytest.mark.parametrize("files", [{}, {"compose.yaml": compose()}])
def test_topics_do_not_hide_an_unread_link(files):
    link = "kafka-cluster-links --create --link l # connect-mirror-maker"
    write({**files, "topics.sh": f"#!/bin/bash\n{CREATE}\n{link}\n"})
    assert codes(check(ignore=["MOM505"])) == ["MOM816 note"]


def provider(*servers):
    return f'provider "kafka" {{\n  bootstrap_servers = {json.dumps(servers)}\n}}\n'


def resource(name, factor=3, more=""):
    arguments = f"name = {name}\n  partitions = 1\n  replication_factor = {factor}\n  {more}"
    return f'resource "kafka_topic" "t" {{\n  {arguments}\n}}\n'


def test_terraform_modules_and_for_each():
    module = 'variable "topics" {}\n' + resource(
        "each.key", "each.value", 'for_each = var.topics\n  config = { "min.insync.replicas" = 2 }'
    )
    call = 'module "topics" {\n  source = "../module"\n  topics = { a = 3, b = 4 }\n}\n'
    write({"module/main.tf": module, "live/main.tf": provider("bus.example.com:9094") + call})
    assert topics_by_cluster() == {"bus.example.com": {"a": (3, 2), "b": (4, 2)}}


@pytest.mark.parametrize(("domain", "expected"), [("example.com", [["a", "b"]]), ("data.svc", [["a"], ["b"]])])
def test_root_modules_share_a_cluster_with_a_global_address(domain, expected):
    servers = [f"k{number}.{domain}:9092" for number in (1, 2)]
    write({"a/main.tf": provider(*servers) + resource('"a"'), "b/main.tf": provider(*servers[::-1]) + resource('"b"')})
    assert [[*topics(cluster)] for cluster in clusters()] == expected


def test_terraform_topics_join_a_cluster_in_the_repository():
    write({"compose.yaml": compose(), "main.tf": provider("localhost:19092") + resource('"t"', 4)})
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM838", "main.tf")]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (resource('"t"', "var.factor", "config = var.config"), {"t": UNKNOWN}),
        (resource('"t"', more="count = var.count"), {"t": UNKNOWN}),
        (resource("each.key", more="for_each = var.topics"), {}),
        (resource('"t"') + 'module "more" {\n  source = "git::https://example.com/more"\n}\n', {"t": (3, None)}),
    ],
)
def test_unknown_terraform_values_are_no_gap(text, expected):
    write({"live/main.tf": 'provider "kafka" {\n  bootstrap_servers = var.servers\n}\n' + text})
    assert topics_by_cluster() == {"live": expected}
