"""Whether pipelines connect and log in, and whether a mirror carries the messages that its clusters allow."""

import json

import pytest

from tests.readers.checks.hops.chains import standings
from tests.readers.products.kafka.strimzi_clusters import PLAIN
from tests.readers.products.kafka.strimzi_mirrors import resource
from tests.readers.products.pipelines.configs import pipeline
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")
NATS = "port: 4222\nauthorization {user: ann, password: k7right}\n"


def deploy(url, environment=None, **settings):
    """Write a pipeline from a Mosquitto that admits everyone to the broker at `url`."""
    protocol, key = ("nats", "subject") if "core" in url else ("mqtt", "topic")
    source = {"mqtt": {"urls": ["tcp://edge:1883"], "topics": ["in"]}}
    services = {
        "edge": {"image": "eclipse-mosquitto:2", "volumes": ["./edge.conf:/mosquitto/config/mosquitto.conf"]},
        "core": {"image": "nats:2.10", "command": "-c /nats.conf", "volumes": ["./nats.conf:/nats.conf"]},
        "copy": {
            "image": "redpandadata/connect",
            "volumes": ["./copy.yaml:/connect.yaml"],
            "environment": environment or {},
        },
    }
    write(
        {
            "compose.yaml": f"services: {json.dumps(services, indent=1)}\n",
            "edge.conf": "per_listener_settings true\nlistener 1883\nallow_anonymous true\nlistener 1884\n",
            "nats.conf": NATS,
            "copy.yaml": pipeline(source, {protocol: {"urls": [url], key: "out", **settings}}),
        }
    )


@pytest.mark.parametrize(
    ("url", "settings", "expected"),
    [
        ("nats://ann:k7right@core:4222", {}, "met"),
        ("nats://ann:k7wrong@core:4222", {}, "broken"),
        ("nats://core:4222", {}, "broken"),
        ("nats://core:4222", {"auth": {"user": "ann", "password": "k7right"}}, "met"),
        ("nats://core:4222", {"auth": {"user": "ann", "password": "${SECRET:k7wrong}"}}, "assumed"),
        ("nats://ann:${SECRET}@core:4222", {}, "assumed"),
        ("nats://ann:${SECRET}@core:4222", {"environment": {"SECRET": "k7wrong"}}, "broken"),
    ],
)
@pytest.mark.slow
def test_a_pipeline_logs_in(url, settings, expected):
    deploy(url, **settings)
    found = standings("edge", "core", ".")
    assert (found["start"], found["connect"], found["login"]) == ("met", "met", expected)
    assert "k7" not in run("check", ".")[1]


@pytest.mark.parametrize(
    ("url", "is_refused"),
    [("tcp://edge:1883", False), ("ssl://edge:1883", True), ("tcp://edge:1884", True), ("ws://edge:1883", False)],
)
def test_a_pipeline_meets_the_listener(url, is_refused):
    deploy(url)
    assert codes(check()) == ["MOM808 error"] * is_refused


def mirrored(source, target, worker=None, connector=None):
    """Write a mirror between two Strimzi clusters that have these values of `message.max.bytes`."""
    for name, size in (("east", source), ("west", target)):
        config = {"message.max.bytes": size} if size else {}
        write({f"{name}.yaml": resource("Kafka", name, {"kafka": {"config": config, "listeners": [PLAIN]}})})
    clusters = [{"alias": name, "bootstrapServers": f"{name}-kafka-bootstrap:9092"} for name in ("east", "west")]
    clusters[1]["config"] = worker or {}
    mirror = {"sourceCluster": "east", "targetCluster": "west", "sourceConnector": {"config": connector or {}}}
    spec = {"connectCluster": "west", "clusters": clusters, "mirrors": [mirror]}
    write({"mirror.yaml": resource("KafkaMirrorMaker2", "mirror", spec)})


LARGE, OVERRIDE = 10_000_000, "producer.override.max.request.size"


@pytest.mark.parametrize(
    ("sizes", "settings", "is_lost"),
    [
        ((LARGE, LARGE), {}, True),
        ((LARGE, LARGE), {"connector": {OVERRIDE: LARGE}}, False),
        ((LARGE, LARGE), {"connector": {OVERRIDE: "${env:SIZE}"}}, False),
        ((LARGE, LARGE), {"worker": {"producer.max.request.size": LARGE}}, False),
        ((LARGE, LARGE), {"worker": {"producer.max.request.size": LARGE}, "connector": {OVERRIDE: 2_000_000}}, True),
        ((LARGE, None), {}, True),
        ((LARGE, None), {"connector": {OVERRIDE: LARGE}}, True),
        ((1_048_588, 1_048_588), {}, False),
    ],
)
def test_the_producer_of_a_mirror_limits_the_size(sizes, settings, is_lost):
    mirrored(*sizes, **settings)
    assert [code.split()[0] for code in codes(check())] == ["MOM811"] * is_lost


def test_a_mirror_connects_to_its_clusters_and_assumes_the_other_conditions():
    mirrored(None, None)
    conditions = standings("east", "west", ".")
    assert conditions["connect"] == "met"
    assert {conditions[name] for name in ("start", "permission", "accept")} == {"assumed"}
