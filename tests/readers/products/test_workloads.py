"""Tests which containers are brokers, and the ``images`` setting."""

import re

import pytest
import yaml

from tests.support.evidence import client, compose, kafka
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

NATS_CLIENT = client("nats://bus:4222", "NATS_URL")
WITH_ZOOKEEPER = {
    "KAFKA_ZOOKEEPER_CONNECT": "keeper.example:2181",
    "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://bus:9092",
}


def named(role):
    return sorted(entry.name for entry in check().verdict.census if entry.role == role)


@pytest.mark.parametrize(
    ("command", "listeners", "is_broker"),
    [
        ("cub kafka-ready -b bus:9092 1 60 && /jobs/seed.sh", "PLAINTEXT://seed:9092", False),
        ("/jobs/seed.sh", "ignored", False),
        ("/jobs/start.sh", "PLAINTEXT://seed:9092", True),
        ("cub kafka-ready -b bus:9092 1 60 && /etc/confluent/docker/run", "PLAINTEXT://seed:9092", True),
    ],
)
def test_a_container_that_runs_tools_is_no_broker(command, listeners, is_broker):
    seed = client(listeners, "KAFKA_ADVERTISED_LISTENERS", "confluentinc/cp-kafka:7.7.1")
    write({"compose.yaml": compose(bus=kafka(), seed=seed | {"command": ["bash", "-c", command]})})
    assert ("seed" in named("broker")) == is_broker


@pytest.mark.parametrize("image", ["acme/kafka-with-audit:3.6", "acme/event-bus:1"])
def test_a_custom_kafka_image_is_a_broker_but_a_service_with_its_variables_is_not(image):
    services = {"bus": image, "orders": "acme/orders", "ui": "acme/kafka-ui"}
    write(
        {
            "compose.yaml": compose(
                **{name: {"image": services[name], "environment": WITH_ZOOKEEPER} for name in services}
            )
        }
    )
    assert named("broker") == ["bus"]


@pytest.mark.parametrize(
    ("image", "url", "more", "is_broker"),
    [
        ("nats", "nats://bus:4222", {}, False),
        ("nats", "nats://bus:4222", {"ports": ["4223:4222"]}, True),
        ("rabbitmq", "amqp://bus:5672", {}, False),
        ("rabbitmq", "amqp://alerts:5672", {}, True),
    ],
)
def test_an_image_that_is_named_after_its_broker(image, url, more, is_broker):
    write(
        {"compose.yaml": compose(bus={"image": image}, alerts=client(url, "BROKER_URL", f"acme/alerts-{image}") | more)}
    )
    assert ("alerts" in named("broker")) == is_broker


@pytest.mark.parametrize(
    ("command", "clients"), [("echo built", []), ("/bin/true", []), ("sh -c 'echo hi; ./serve'", ["app"])]
)
def test_a_service_that_exits_at_once_is_no_client(command, clients):
    write({"compose.yaml": compose(bus=kafka(), app=client() | {"command": command})})
    assert named("client") == clients


def manifests(**services):
    documents = []
    for name, service in services.items():
        variables = [{"name": key, "value": value} for key, value in service.get("environment", {}).items()]
        header = {"apiVersion": "v1", "metadata": {"name": name, "labels": {"app": name}}}
        documents += [
            header
            | {"kind": "Pod", "spec": {"containers": [{"name": name, "image": service["image"], "env": variables}]}},
            header | {"kind": "Service", "spec": {"selector": {"app": name}, "ports": [{"port": 4222}]}},
        ]
    return yaml.safe_dump_all(documents)


@pytest.mark.parametrize("packaging", [compose, manifests])
def test_the_setting_says_what_a_private_image_is(packaging):
    services = {
        "bus": {"image": "registry.example/acme/event-bus:7"},
        "orders": NATS_CLIENT,
        "job": {"image": "acme/sync-nats"},
    }
    settings = '[images]\n"acme/*" = "application"\n"acme/event-bus" = "nats:2.10"\n'
    write({"stack.yaml": packaging(**services), "momlint.toml": settings})
    assert named("broker") == ["bus"]
    assert verdict(check()).startswith("Proved: 1 service reaches")
    assert "Each private image holds the product that `images` names" in verdict(check())


@pytest.mark.parametrize("image", ["acme/hardened-nats:3", "${REGISTRY}/acme/acme-activemq:5", "acme/rabbitmq-fips"])
def test_the_step_out_of_a_custom_image_works_when_pasted(image):
    write({"compose.yaml": compose(bus={"image": image})})
    (gap,) = check().findings
    write({"momlint.toml": re.search(r"`(images\..*?)`", gap.help)[1]})
    assert check().summary.complete
    assert named("broker") == ["bus"]


@pytest.mark.parametrize(
    ("settings", "complaint"),
    [
        ('images."a/b" = "apache/kafak:3.9"', "did you mean `apache/kafka`"),
        ('images = ["a/b"]', "a table of strings"),
        ('[images]\nregistry.example = "nats"', "in quotes"),
    ],
)
def test_a_mistake_in_the_setting(settings, complaint, capsys):
    write({"momlint.toml": settings})
    assert run("check")[0] == 2
    assert complaint in capsys.readouterr().err


def test_a_file_that_an_init_container_completes_is_not_checked_alone():
    properties = "process.roles=broker,controller\ncontroller.quorum.voters=0@localhost:9093\n"
    properties += "controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n"
    properties += "offsets.topic.replication.factor=1\n"
    image, path = "acme/hardened-kafka:3.6", "/opt/bitnami/kafka/config/server.properties"
    script = 'cp /base/server.properties /final/ && echo "node.id=${HOSTNAME##*-}" >> /final/server.properties'
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in ("base", "final")]
    pod = {
        "initContainers": [
            {"name": "prepare", "image": image, "command": ["sh", "-c", script], "volumeMounts": mounts}
        ],
        "containers": [
            {
                "name": "kafka",
                "image": image,
                "volumeMounts": [{"name": "final", "mountPath": path, "subPath": "server.properties"}],
            }
        ],
        "volumes": [{"name": "base", "configMap": {"name": "base"}}, {"name": "final", "emptyDir": {}}],
    }
    documents = [
        {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": "base"},
            "data": {"server.properties": properties},
        },
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "bus-0"}, "spec": pod},
    ]
    write({"kafka.yaml": yaml.safe_dump_all(documents)})
    assert (codes(check()), named("broker")) == ([], ["bus-0"])


@pytest.mark.parametrize(("name", "expected"), [("crane", "MOM816 note"), ("winch", "MOM104 error")])
def test_a_required_workload_without_an_address_is_a_gap(name, expected):
    topology = f"momlint: 1\ndeployment: .\ntopics:\n  lifts: {{publishers: [bus], subscribers: [{name}]}}\n"
    write({"compose.yaml": compose(bus={"image": "nats"}, crane={"image": "acme/crane"}), "topology.yaml": topology})
    assert codes(check()) == [expected]
