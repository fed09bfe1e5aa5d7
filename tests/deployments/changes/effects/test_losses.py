"""Tests that a loss fails ``check --base`` in each format and design, and that the line in its help accepts it."""

import re
from pathlib import Path

import pytest

from tests.deployments.changes.effects.histories import check_change, commit, edit, effects_in, topic
from tests.deployments.changes.effects.revisions import COMPOSE, importing, queue_entry, resource, stream
from tests.support.repositories import check

pytestmark = pytest.mark.slow

KEPT = topic("kept", '"kept"')
KAFKA = """\
services:
  log:
    image: apache/kafka:4.0.0
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://log:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@log:9093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      SETTING
  setup:
    image: apache/kafka:4.0.0
    volumes: ["./topics.sh:/topics.sh"]
    command: [sh, /topics.sh]
volumes: {data: {}}
"""
CREATE = "kafka-topics.sh --bootstrap-server log:9092 --create --if-not-exists --topic orders"
ALTER = "kafka-configs.sh --bootstrap-server log:9092 --alter --entity-type topics --entity-name orders --add-config"
CLUSTER = '"quay-{z}": {for_each: {z: [a, b, c]}, cluster: quay, zone: "{z}"}'


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def configured(**config):
    lines = "".join(f'    "{key.replace("_", ".")}" = "{value}"\n' for key, value in config.items())
    return topic(more=f"config = {{\n{lines}  }}")


def strimzi(*names, **config):
    spec = {"partitions": 3, "replicas": 3, "config": {key.replace("_", "."): value for key, value in config.items()}}
    labels = {"strimzi.io/cluster": "log"}
    return {
        "topics.yaml": "".join(
            resource("kafka.strimzi.io/v1", "KafkaTopic", name, spec, labels=labels) for name in names
        )
    }


def kafka(setting="", script=CREATE):
    return {"compose.yaml": KAFKA.replace("SETTING", setting), "topics.sh": f"#!/bin/sh\n{script}\n"}


def policy(**definition):
    keys = {key.replace("_", "-"): value for key, value in definition.items()}
    policies = [{"vhost": "/", "name": "limit", "pattern": "^warp$", "apply-to": "queues", "definition": keys}]
    return importing(queues=[queue_entry("warp")], policies=policies if keys else [])


def policy_resource(length):
    spec = {"name": "limit", "pattern": ".*", "definition": {"max-length": length}}
    spec["rabbitmqClusterReference"] = {"name": "shop"}
    return {"policy.yaml": resource("rabbitmq.com/v1beta1", "Policy", "limit", spec)}


def terraform_policy(ttl):
    body = f'pattern = ".*"\n    priority = 0\n    apply_to = "queues"\n    definition = {{ message-ttl = {ttl} }}'
    return f'resource "rabbitmq_policy" "a" {{\n  name = "limit"\n  vhost = "/"\n  policy {{\n    {body}\n  }}\n}}\n'


def design(product, topics, brokers=CLUSTER, link=None):
    text = f"momlint: 1\nrouting: {{product: {product}}}\nbrokers: {{{brokers}}}\n"
    text += f"links: [{{{link}}}]\n" if link else ""
    return {"topology.yaml": f"{text}topics:\n" + "".join(f"  {entry}\n" for entry in topics)}


def berths(keys, name="berths"):
    return f"{name}: {{publishers: [quay], subscribers: [quay], {keys}}}"


def linked(product, backlog):
    ends = "between: [shop, hub], kind: leaf" if product == "nats" else "from: shop, to: hub"
    keys = {"kafka": ", arrives_as: shop.sales", "nats": ", replicas: 1"}.get(product, "")
    brokers = "shop: {}, core: {cluster: hub}" if product == "nats" else "shop: {}, hub: {}"
    entry = f"sales: {{publishers: [shop], subscribers: [hub], durable: true, max_outage: 1h, rate: 1/min{keys}}}"
    return design(product, [entry], brokers, f"{ends}, topics: [sales], durable: true, backlog: {{{backlog}}}")


def table(partitions):
    entry = berths('for_each: topics.csv, replicas: 3, partitions: "{partitions}"', '"{name}"')
    return design("kafka", [entry]) | {"topics.csv": f"name,partitions\ncranes,6\nberths,{partitions}\n"}


LOSSES = {
    "Terraform: removal": (topic() + KEPT, KEPT, "MOM844"),
    "Terraform: deleted folder": ({"eu/main.tf": topic(), "us/main.tf": KEPT}, {"eu/main.tf": None}, "MOM844"),
    "Terraform: name": (topic(), topic(name='"orders.v2"'), "MOM843"),
    "Terraform: retention": (configured(retention_ms=604800000), configured(retention_ms=600000), "MOM847"),
    "Terraform: compaction": (configured(cleanup_policy="delete"), configured(cleanup_policy="compact"), "MOM847"),
    "Terraform: policy": (terraform_policy(9000), terraform_policy(10), "MOM847"),
    "Strimzi: pruned removal": (strimzi("orders", "kept"), strimzi("kept"), "MOM844"),
    "Strimzi: retention": (strimzi("orders"), strimzi("orders", retention_ms=600000), "MOM847"),
    "NACK: limit": ({"stream.yaml": stream(maxMsgs=900)}, {"stream.yaml": stream(maxMsgs=9)}, "MOM847"),
    "operator: policy": (policy_resource(900), policy_resource(9), "MOM847"),
    "Compose: volume": (importing(), {"compose.yaml": COMPOSE.replace("data:", "store:")}, "MOM843"),
    "Compose: broker": (importing(), {"compose.yaml": "services:\n  web: {image: nginx}\n"}, "MOM844"),
    "Compose: first retention": (kafka(), kafka("KAFKA_LOG_RETENTION_HOURS: 1"), "MOM847"),
    "script: retention": (kafka(), kafka(script=f"{CREATE}\n{ALTER} retention.ms=600000"), "MOM847"),
    "definitions: lower policy": (policy(max_length=900), policy(max_length=9), "MOM847"),
    "definitions: new policy": (policy(), policy(message_ttl=9000), "MOM847"),
    "design: Kafka": (linked("kafka", "max_age: 30d"), linked("kafka", "max_age: 10d"), "MOM847"),
    **{
        f"design: {product}": (linked(product, "max_messages: 5000"), linked(product, "max_messages: 2000"), "MOM847")
        for product in ("mosquitto", "nats", "rabbitmq")
    },
    "design: product": (linked("mosquitto", "max_messages: 5000"), linked("rabbitmq", "max_messages: 5000"), "MOM843"),
}


def follow(help_):
    """Make the edit with which a help ends."""
    advice = help_.rpartition("to accept the loss, ")[2]
    if match := re.fullmatch(r"create `(.+)` with the lines `(.+)` and `(.+)`", advice):
        assert not Path(match[1]).exists()
        edit({match[1]: f"{match[2]}\n{match[3]}\n"})
    elif match := re.fullmatch(r"add `(.+)` to `changes.discard` in `(.+)`", advice):
        edit({match[2]: Path(match[2]).read_text().replace("discard: [", f"discard: [{match[1]}, ")})
    else:
        line, file = re.fullmatch(r"add `(.+)` to `(.+)`", advice).groups()
        edit({file: f"{Path(file).read_text()}{line}\n"})


def errors_in(report):
    assert not report.failures
    return [finding for finding in report.findings if finding.severity == "error" or finding.code == "MOM109"]


def accept_each(report):
    """Follow one help after another. Each must accept its own loss, and no other."""
    errors = errors_in(report)
    while errors:
        follow(errors[0].help)
        remaining = errors_in(check(base="HEAD"))
        assert len(remaining) == len(errors) - 1, remaining
        errors = remaining


@pytest.mark.parametrize(("before", "after", "code"), LOSSES.values(), ids=LOSSES)
@pytest.mark.sample(5)
def test_a_loss_is_an_error_until_the_help_is_followed(before, after, code):
    report = check_change(before, after)
    assert {finding.code for finding in errors_in(report)} == {code}
    accept_each(report)


SAFE = {
    "longer retention": (configured(retention_ms=600000), configured(retention_ms=-1)),
    "a second resource for one topic": (topic() + topic("twin"), topic()),
    "further partitions": (topic(), topic(partitions=12)),
    "retention of a compacted topic": tuple(configured(cleanup_policy="compact", retention_ms=ms) for ms in (900, 9)),
    "one cleanup policy fewer": (configured(cleanup_policy="compact,delete"), configured(cleanup_policy="delete")),
    "deletion without a limit": tuple(
        configured(cleanup_policy=name, retention_ms=-1) for name in ("compact", "delete")
    ),
    "the same retention in another unit": (
        kafka("KAFKA_LOG_RETENTION_HOURS: 1"),
        kafka("KAFKA_LOG_RETENTION_MS: 3600000"),
    ),
    "retention that the script ignores": (kafka(), kafka(script=f"{CREATE} --config retention.ms=600000")),
    "topic that a script leaves behind": (kafka(), kafka(script="true")),
    "queue that an import leaves behind": (policy(), importing()),
    "argument that an import ignores": (
        policy(),
        importing(queues=[queue_entry("warp", arguments={"x-max-length": 9})]),
    ),
    "limit that refuses messages": (policy(), policy(max_length=9, overflow="reject-publish")),
    "design: retired topic": (
        design("kafka", [berths("replicas: 3"), berths("replicas: 3", "cranes")]),
        design("kafka", [berths("replicas: 3")]),
    ),
    "design: a further replica of a queue": tuple(
        design("rabbitmq", [berths(f"replicas: {count}")], CLUSTER.replace("a, b, c", "a, b")) for count in (1, 2)
    ),
    "design: further partitions": (table(12), table(24)),
    "design: larger backlog": (linked("nats", "max_messages: 2000"), linked("nats", "max_messages: 5000")),
    "design: servers that Compose cannot rename": (
        design("kafka", [berths("replicas: 3")]),
        design("kafka", [berths("replicas: 3")], CLUSTER.replace("quay-", "dock-")),
    ),
}


@pytest.mark.parametrize(("before", "after"), SAFE.values(), ids=SAFE)
@pytest.mark.sample(6)
def test_a_change_without_a_loss_passes(before, after):
    assert errors_in(check_change(before, after)) == []


OLD_RELEASE = CLUSTER.replace("cluster:", "version: 3.5.0, cluster:")
REFUSALS = {
    "fewer partitions": [design("kafka", [berths(f"replicas: 3, partitions: {count}")]) for count in (24, 12)],
    "in a table": [table(24), table(12)],
    "in a release without an image": [
        design("kafka", [berths(f"replicas: 3, partitions: {count}")], OLD_RELEASE) for count in (24, 12)
    ],
}


@pytest.mark.parametrize(("before", "after"), REFUSALS.values(), ids=REFUSALS)
def test_no_way_of_deploying_removes_a_partition(before, after):
    (finding,) = errors_in(check_change(before, after))
    assert (finding.code, finding.data["name"]) == ("MOM842", "berths")
    assert "12" in Path(finding.file).read_text().splitlines()[finding.span.start.line - 1]


def test_a_design_is_compared_without_its_deployment():
    before, after = (
        {"topology.yaml": f"{files['topology.yaml']}deployment: deploy\n"} for files in REFUSALS["fewer partitions"]
    )
    report = check_change(before | {"deploy/compose.yaml": kafka()["compose.yaml"]}, after)
    assert effects_in(report) == ["MOM842 error"]


def test_each_environment_accepts_its_own_loss():
    files = ("dev/main.tf", "prod/main.tf")
    report = check_change(dict.fromkeys(files, topic() + topic("b", '"null"') + KEPT), dict.fromkeys(files, KEPT))
    assert effects_in(report) == ["MOM844 error"] * 4
    accept_each(report)


@pytest.mark.parametrize(
    "revisions",
    [
        [configured(retention_ms=ms) for ms in (9000, 900, 90)],
        [linked("rabbitmq", f"max_messages: {count}") for count in (9000, 5000, 2000)],
    ],
    ids=["Terraform", "design"],
)
def test_the_entry_of_an_earlier_change_accepts_no_further_loss(revisions):
    first, second, third = revisions
    accept_each(check_change(first, second))
    commit()
    if isinstance(third, dict):
        third = {"topology.yaml": Path("topology.yaml").read_text().replace("5000", "2000")}
    edit(third)
    report = check(base="HEAD")
    assert {*effects_in(report)} == {"MOM847 error"}
    accept_each(report)


def test_a_comment_accepts_only_the_loss_of_its_own_change():
    def commented(milliseconds):
        return configured(retention_ms=milliseconds).replace('"\n  }', '"  # momlint: ignore[MOM847]\n  }')

    assert effects_in(check_change(configured(retention_ms=9000), commented(900))) == []
    assert effects_in(check_change({}, commented(90))) == ["MOM847 error"]


def test_fewer_partitions_of_a_mirrored_topic_get_one_finding():
    text = """\
momlint: 1
routing: {product: kafka}
brokers: [quay, office, partner]
links: [{from: quay, to: [office, partner], kind: identity}]
topics:
  berths: {publishers: [quay], subscribers: [office, partner], partitions: 24}
"""
    report = check_change({"topology.yaml": text}, {"topology.yaml": text.replace("24", "12")})
    assert [(found.code, found.span.start.line) for found in report.findings if found.severity == "error"] == [
        ("MOM842", 6)
    ]


@pytest.mark.parametrize("file", ["topology.yaml", "changes.mom.yaml"])
def test_a_file_that_only_accepts_losses_is_no_deployment(run, tmp_path, monkeypatch, file):
    monkeypatch.chdir(tmp_path)
    edit({"main.tf": KEPT})
    without = run("check").out
    edit({file: "momlint: 1\nchanges: {discard: [legacy]}\n"})
    assert run("check").out == without.replace("1 file", "2 files")
    assert file not in run("inspect").out
    assert run("check", file).code == 0
