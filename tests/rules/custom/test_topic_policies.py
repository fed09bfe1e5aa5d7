"""Tests the custom check ``topics-match`` on designs and on brokers' files."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.rules.custom.making import topic_rule
from tests.rules.custom.topic_files import DESIGN, FORMATS, KAFKA, Declared, kafka_topic
from tests.support.paths import CHECKOUT
from tests.support.repositories import run, write
from tests.support.timing import HANG_SECONDS

POLICY = """
    properties:
      name: {pattern: '^[a-z.]+[.]v[0-9]+$'}
      replicas: {minimum: 3}
      partitions: {maximum: 50}
      config: {properties: {retention.ms: {maximum: 2592000000}}}"""
REPLICAS = "{properties: {replicas: {minimum: 3}}}"
RETENTION = "{properties: {config: {properties: {retention.ms: {maximum: 2592000000}}}}}"
OWNER = "{required: [owner]}"
NAME = "{properties: {name: {pattern: '[.]v[0-9]$'}}}"
CREATE = "kafka-topics.sh --bootstrap-server kafka.example.net:9092 --create"


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


class Checked(NamedTuple):
    code: int
    report: dict[str, Any]

    def of(self, code: str) -> list[dict[str, Any]]:
        return [finding for finding in self.report["findings"] if finding["code"] == code]

    @property
    def broken(self) -> list[tuple[str, str]]:
        """Return the topic and the wrong values of each violation."""
        return sorted((finding["data"]["topic"], finding["data"]["found"]) for finding in self.of("ACME1"))

    @property
    def unknown(self) -> list[tuple[str, ...]]:
        """Return the topic and the unknown fields of each gap."""
        gaps = (finding["data"] for finding in self.of("MOM816") if "fields" in finding["data"])
        return sorted((data["topic"], *data["fields"]) for data in gaps)


def check(schema: str, files: Mapping[str, str], *options: str, **rule: str) -> Checked:
    write({"momlint.toml": 'rules = ["policy.yaml"]\n', "policy.yaml": topic_rule(schema, **rule), **files})
    code, output = run("check", "--format", "json", "--engine", "graph", "--no-cache", *options)
    checked = Checked(code, json.loads(output))
    assert not checked.of("MOM902")
    return checked


def text_at(finding: Mapping[str, Any]) -> str:
    start, end = finding["span"]["start"], finding["span"]["end"]
    line = Path(finding["file"]).read_text(encoding="utf-8").splitlines()[start["line"] - 1]
    return line[start["column"] - 1 : end["column"] - 1 if end["line"] == start["line"] else None]


def design(topics: str, more: str = "") -> dict[str, str]:
    return {"topology.yaml": f"{DESIGN}{more}topics:\n{topics}"}


def strimzi(settings: str, *topics: str) -> dict[str, str]:
    return {"kafka.yaml": KAFKA.replace("SETTINGS", settings) + "".join(topics)}


@pytest.mark.parametrize("form", FORMATS)
def test_each_format_gives_the_same_findings(form: str) -> None:
    topics = [
        Declared("good.v1"),
        Declared("orders"),
        Declared("wide.v1", partitions=64),
        Declared("long.v1", config={"retention.ms": "5184000000", "cleanup.policy": "delete"}),
        Declared("endless.v1", config={"retention.ms": "-1", "cleanup.policy": "delete"}),
        Declared("state.v1", config={"retention.ms": "1000", "cleanup.policy": "compact"}),
        Declared("thin.v1", replicas=2),
    ]
    rule, limit = "the rule `topic-policy`", "`retention.ms` is at most 2592000000 (30 days)"
    expected = {
        f"the topic `orders` breaks {rule}, which requires that `name` matches `^[a-z.]+[.]v[0-9]+$`": "orders",
        f"the topic `wide.v1` has `partitions` 64, but {rule} requires that `partitions` is at most 50": "64",
        f"the topic `long.v1` has `retention.ms` 5184000000 (60 days), but {rule} requires that {limit}": "5184000000",
        f"the topic `endless.v1` has `retention.ms` -1 (no limit), but {rule} requires that {limit}": "-1",
        "the topic `state.v1` has no limit on `retention.ms` (its `cleanup.policy` lacks `delete`), "
        f"but {rule} requires that {limit}": "compact",
    }
    if form != "confluent":  # Confluent Cloud always keeps three replicas.
        expected[f"the topic `thin.v1` has `replicas` 2, but {rule} requires that `replicas` is at least 3"] = "2"
    checked = check(POLICY, FORMATS[form](topics))
    found = {finding["message"]: re.findall(r"[\w.-]+", text_at(finding))[-1] for finding in checked.of("ACME1")}
    assert (checked.code, found, checked.unknown) == (1, expected, [])


@pytest.mark.sample(3)
@pytest.mark.parametrize("form", FORMATS)
def test_topics_that_follow_the_policy_are_proved(form: str) -> None:
    write({"momlint.toml": 'rules = ["policy.yaml"]\n', "policy.yaml": topic_rule(POLICY)})
    write(FORMATS[form]([Declared("orders.v1"), Declared("refunds.v1")]))
    code, output = run("check", "--engine", "graph", "--no-cache")
    assert code == 0
    assert "Proved:" in output
    assert "2 topics follow `topic-policy`" in output


@pytest.mark.sample(2)
@pytest.mark.parametrize("form", ["design", "table", "strimzi", "kafka_topic"])
def test_many_topics_with_one_cause_are_one_finding(form: str) -> None:
    names = [f"t{number}" for number in range(12)]
    (finding,) = check(OWNER, FORMATS[form]([*map(Declared, names)])).of("ACME1")
    assert sorted(finding["affected"]["topics"]) == sorted(names)


@pytest.mark.parametrize(
    ("settings", "spec", "schema", "found", "at"),
    [
        ("{}", "{partitions: 1}", REPLICAS, "`replicas` 1", "orders"),
        ("{default.replication.factor: 2}", "{replicas: -1}", REPLICAS, "`replicas` 2", "2"),
        ("{log.retention.hours: 1440}", "{replicas: 3}", RETENTION, "`retention.ms` 5184000000 (60 days)", "1440"),
        ("{log.retention.hours: 1, log.retention.ms: -1}", "{replicas: 3}", RETENTION, "-1 (no limit)", "-1"),
        ("{log.cleanup.policy: compact}", "{config: {retention.ms: 5}}", RETENTION, "lacks `delete`", "compact"),
        ("{num.partitions: 64}", "{replicas: 3}", "{properties: {partitions: {maximum: 9}}}", "64", "64"),
        ("{}", "{replicas: 3}", "{properties: {min_insync_replicas: {minimum: 2}}}", "replicas` 1", "orders"),
        (
            "{compression.type: gzip}",
            "{replicas: 3}",
            "{properties: {config: {properties: {compression.type: {enum: [zstd, producer]}}}}}",
            "`compression.type` `gzip`",
            "gzip",
        ),
    ],
)
def test_a_record_has_the_defaults_of_the_brokers(settings: str, spec: str, schema: str, found: str, at: str) -> None:
    (finding,) = check(schema, strimzi(settings, kafka_topic("orders", spec))).of("ACME1")
    assert found in finding["data"]["found"]
    assert text_at(finding) == at


@pytest.mark.parametrize(
    ("command", "schema", "unknown"),
    [
        (f"{CREATE} --topic orders", REPLICAS, ("orders", "replicas")),
        (f"{CREATE} --topic orders", RETENTION, ("orders", "retention.ms")),
        (f'{CREATE} --topic orders --replication-factor "$COPIES"', REPLICAS, ("orders", "replicas")),
        (f'{CREATE} --topic "$STAGE.orders.v1" --replication-factor 3', NAME, ("${STAGE}.orders.v1", "name")),
        (f"{CREATE} --topic orders --config retention.ms=5 $MORE", RETENTION, ("orders", "retention.ms")),
    ],
)
def test_an_unknown_value_leaves_the_run_open(command: str, schema: str, unknown: tuple[str, ...]) -> None:
    checked = check(schema, {"create-topics.sh": f"#!/bin/sh\n{command}\n"})
    assert (checked.code, checked.broken, checked.unknown) == (3, [], [unknown])
    assert "state " in checked.of("MOM816")[-1]["help"]


def test_the_topics_of_an_image_have_their_cleanup_policy() -> None:
    environment = "{KAFKA_ADVERTISED_HOST_NAME: kafka, KAFKA_CREATE_TOPICS: 'state:1:1:compact,orders:1:1'}"
    compose = f"services:\n  kafka:\n    image: wurstmeister/kafka\n    environment: {environment}\n"
    assert [topic for topic, _ in check(RETENTION, {"compose.yaml": compose}).broken] == ["state"]


def test_an_unknown_value_hides_no_violation() -> None:
    checked = check(POLICY, {"create-topics.sh": f"#!/bin/sh\n{CREATE} --topic a.v1 --replication-factor 2\n"})
    assert (checked.code, checked.broken) == (1, [("a.v1", "`replicas` 2")])
    assert checked.unknown == [("a.v1", "partitions", "retention.ms")]


def test_a_module_that_may_declare_topics_leaves_the_run_open() -> None:
    files = FORMATS["kafka_topic"]([Declared("orders.v1")])
    files["main.tf"] += 'module "more" {\n  source = "git::https://example.net/kafka-topics.git"\n}\n'
    assert check(REPLICAS, files).code == 3


def test_an_unread_broker_leaves_the_run_open() -> None:
    environment = "{KAFKA_CREATE_TOPICS: 'orders:1:1'}"
    compose = f"services:\n  kafka:\n    image: wurstmeister/kafka\n    environment: {environment}\n"
    assert check(REPLICAS, {"compose.yaml": compose}).code == 3


def test_a_role_binding_hides_no_topic() -> None:
    files = FORMATS["confluent"]([Declared("orders.v1")])
    files["main.tf"] += 'resource "confluent_role_binding" "reader" {\n  role_name = "DeveloperRead"\n}\n'
    assert check(REPLICAS, files).code == 0


def test_a_rule_that_only_warns_is_no_requirement() -> None:
    checked = check(REPLICAS, {"create-topics.sh": f"#!/bin/sh\n{CREATE} --topic orders\n"}, severity="warning")
    assert (checked.code, checked.unknown) == (0, [("orders", "replicas")])


def test_internal_and_retired_topics_are_left_out() -> None:
    topics = [
        kafka_topic("offsets", "{topicName: __consumer_offsets, replicas: 1}"),
        kafka_topic("old", "{replicas: 1}", ", annotations: {strimzi.io/managed: 'false'}"),
        kafka_topic("orders", "{replicas: 1}"),
    ]
    checked = check(REPLICAS, strimzi("{}", *topics))
    assert (checked.broken, checked.unknown) == ([("orders", "`replicas` 1")], [])


@pytest.mark.slow
@pytest.mark.sample(1)
@pytest.mark.parametrize(("kind", "mirror"), [("", "main.orders"), ("kind: identity, ", "orders")])
def test_written_files_get_the_findings_of_their_design(kind: str, mirror: str) -> None:
    entry = f"  orders: {{publishers: [main], subscribers: [lake], arrives_as: {mirror}, replicas: 2, owner: shop}}\n"
    write(design(entry, f"links: [{{from: main, to: lake, {kind}topics: [orders]}}]\n"), "design")
    assert run("render", "design/topology.yaml", "--to", "compose", "-o", "deploy")[0] == 0
    schema = "{required: [owner], properties: {replicas: {minimum: 3}, cluster: {const: main}}}"
    for folder in ("design", "deploy"):
        checked = check(schema, {}, folder)
        assert ({*checked.broken}, checked.unknown) == ({("orders", "`replicas` 2")}, [])


def test_an_undeclared_topic_has_the_defaults_of_brokers_that_create_it() -> None:
    topology = "momlint: 1\ndeployment: .\ntopics:\n  orders: {publishers: [main], subscribers: [main]}\n"
    files = {**strimzi("{default.replication.factor: 2}"), "topology.yaml": topology}
    assert check(REPLICAS, files).broken == [("orders", "`replicas` 2")]
    files |= strimzi("{default.replication.factor: 3, auto.create.topics.enable: false}")
    assert check(REPLICAS, files).unknown == [("orders", "replicas")]


def test_a_standby_holds_fewer_replicas() -> None:
    more = "  spare-1: {cluster: spare}\nfailures: {takeover: {main: spare}}\n"
    (finding,) = check(REPLICAS, design("  a: {publishers: [main], subscribers: [main], replicas: 3}\n", more)).of(
        "ACME1"
    )
    assert (finding["data"]["found"], finding["label"]) == ("`replicas` 1", "`spare` has only 1 server")


def test_a_later_command_changes_the_defaults() -> None:
    alter = CREATE.replace("kafka-topics", "kafka-configs").replace("--create", "--alter --entity-type brokers")
    text = f"#!/bin/sh\n{CREATE} --topic a --config retention.ms=5\n"
    assert check(RETENTION, {"create-topics.sh": text}).of("ACME1") == []
    assert "cleanup.policy" in run("check", "--verbose")[1]
    text += f"{alter} --entity-default --add-config log.cleanup.policy=compact\n"
    (finding,) = check(RETENTION, {"create-topics.sh": text}).of("ACME1")
    assert text_at(finding) == "compact"


def test_the_narrowest_entry_decides() -> None:
    topics = """\
  "shop.*": {publishers: [main], subscribers: [main], replicas: 3, owner: shop, tags: [gold]}
  shop.orders: {description: Paid orders.}
  shop.clicks: {publishers: [main], subscribers: [main], replicas: 2}
  logs: {publishers: [lake], subscribers: [lake], replicas: 1}
"""
    schema = "{required: [owner], properties: {replicas: {minimum: 3}}}"
    assert check(schema, design(topics), topics="{tags: [gold]}").broken == [("shop.clicks", "`replicas` 2")]
    assert check(schema, design(topics), topics="{names: ['l*']}").broken == [
        ("logs", "`replicas` 1"),
        ("logs", "no `owner`"),
    ]


def test_the_names_of_a_wildcard_are_unknown() -> None:
    files = design('  "logs.*": {publishers: [main], subscribers: [main], replicas: 2}\n')
    assert check(REPLICAS, files).broken == [("logs.*", "`replicas` 2")]
    checked = check(NAME, files)
    assert (checked.code, checked.unknown) == (3, [("logs.*", "name")])
    assert [entry["state"] for entry in checked.report["verdict"]["requirements"]] == ["holds"]
    assert check(NAME, files, topics="{names: ['shop.*']}").code == 0


def test_a_derived_retention_counts() -> None:
    entry = "{publishers: [main], subscribers: [lake], replicas: 3, min_insync_replicas: 2, durable: true"
    link = "links: [{from: main, to: lake, kind: identity, topics: [orders], durable: true}]\n"
    checked = check(RETENTION, design(f"  orders: {entry}, max_outage: 60d}}\n", link))
    assert checked.broken == [("orders", "`retention.ms` 5184000000 (60 days)")]


def test_an_invisible_cell_is_no_owner() -> None:
    files = design('  "{name}": {for_each: topics.csv, publishers: [main], subscribers: [main], owner: "{team}"}\n')
    files["topics.csv"] = "name,team\norders,shop\nlogs,\u200b\n"
    assert check(OWNER, files).broken == [("logs", "no `owner`")]


def test_a_topology_file_gives_deployed_topics_their_owners() -> None:
    files = strimzi("{}", *(kafka_topic(name, "{replicas: 3}") for name in ("shop.orders", "logs")))
    files["topology.yaml"] = 'momlint: 1\ndeployment: .\ntopics:\n  "shop.*": {owner: shop}\n'
    assert check(OWNER, files).broken == [("logs", "no `owner`")]


@pytest.mark.parametrize(
    ("product", "topic", "noun"), [("rabbitmq", "orders.paid", "queue"), ("nats", "orders.paid", "stream")]
)
def test_the_stores_of_other_designs(product: str, topic: str, noun: str) -> None:
    files = design(f"  {topic}: {{publishers: [main], subscribers: [main], replicas: 1}}\n")
    (finding,) = check(POLICY, {"topology.yaml": files["topology.yaml"].replace("kafka", product)}).of("ACME1")[1:]
    assert finding["message"].startswith(f"the {noun} `{topic}` has `replicas` 1, but")


def test_a_topic_without_a_store_has_only_the_fields_of_its_entry() -> None:
    text = "momlint: 1\nbrokers: [a, b]\nlinks: [{between: [a, b]}]\n"
    text += "topics:\n  alarms: {publishers: [a], subscribers: [b]}\n"
    schema = "{required: [owner], properties: {replicas: {minimum: 3}}}"
    assert check(schema, {"topology.yaml": text}).broken == [("alarms", "no `owner`")]


def test_deployed_queues() -> None:
    queues = [
        {"name": name, "vhost": "/", "durable": True, "auto_delete": False, "arguments": arguments}
        for name, arguments in {
            "thin": {"x-queue-type": "quorum", "x-quorum-initial-group-size": 1},
            "classic": {"x-queue-type": "classic"},
        }.items()
    ]
    definitions = json.dumps({"rabbit_version": "4.1.0", "vhosts": [{"name": "/"}], "queues": queues}, indent=1)
    checked = check(REPLICAS, {"definitions.json": definitions})
    assert checked.broken == [("classic", "`replicas` 1"), ("thin", "`replicas` 1")]


def test_deployed_streams() -> None:
    add = "nats -s nats://nats.example.net:4222 stream add"
    text = (
        f"#!/bin/sh\n{add} THIN --subjects a --replicas 1 --defaults\n{add} FULL --subjects b --replicas 3 --defaults\n"
    )
    checked = check(REPLICAS, {"streams.sh": text})
    assert (checked.broken, checked.unknown) == ([("THIN", "`replicas` 1")], [])


def test_a_comment_exempts_one_of_many_topics() -> None:
    topics = "".join(f"  t{number}: {{publishers: [main], subscribers: [main]}}\n" for number in range(6))
    (finding,) = check(OWNER, design(topics.replace("}\n", "}  # momlint: ignore[ACME1]\n", 1))).of("ACME1")
    assert finding["affected"]["topics"] == ["t1", "t2", "t3", "t4", "t5"]


@pytest.mark.slow
@pytest.mark.parametrize("form", ["design", "table"])
def test_a_baseline_hides_only_the_known_topics(form: str) -> None:
    topics = [Declared(f"t{number}") for number in range(8)]
    baseline = "--baseline", "momlint-baseline.json"
    assert check(OWNER, FORMATS[form](topics[:7])).code == 1
    assert run("baseline", "write")[0] == 0
    assert check(OWNER, FORMATS[form](topics[1:7]), *baseline).code == 0
    assert check(OWNER, FORMATS[form](topics), *baseline).code == 1


@pytest.mark.parametrize(
    ("schema", "words"),
    [
        ("{anyOf: [{required: [owner]}, {required: [description]}]}", "`owner` is stated or `description` is stated"),
        ("{properties: {name: {not: {pattern: '^o'}}}}", "`name` does not match `^o`"),
        ("{properties: {tags: {contains: {enum: [gold, silver]}}}}", "some tag is `gold` or `silver`"),
        (
            "{if: {properties: {cluster: {const: lake}}}, else: {required: [owner]}}",
            "`owner` is stated if `cluster` is not `lake`",
        ),
    ],
)
def test_the_requirement_is_in_plain_words(schema: str, words: str) -> None:
    (finding,) = check(schema, design("  orders: {publishers: [main], subscribers: [main]}\n")).of("ACME1")
    assert finding["message"].endswith(f"requires that {words}")


@pytest.mark.slow
def test_the_example_follows_its_rules_and_passes_its_own_tests() -> None:
    example = CHECKOUT / "examples" / "topologies" / "topic-policy"
    code, output = run("check", "--no-cache", str(example))
    assert (code, output.count("3 topics follow")) == (0, 4)
    shutil.copytree(example, "copy")
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider"]
    tested = subprocess.run(command, cwd="copy", capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
    assert tested.returncode == 0, tested.stdout


def local_topic(keys: str) -> dict[str, str]:
    """Return a design whose only topic stays at a cluster without nodes."""
    head = "momlint: 1\nrouting: {product: kafka}\nbrokers: [east]\n"
    return {"topology.yaml": f"{head}topics:\n  orders: {{publishers: [east], subscribers: [east], {keys}}}\n"}


@pytest.mark.parametrize(("retention", "code"), [("30d", 0), ("60d", 1)])
def test_a_topic_that_only_a_policy_judges_is_no_empty_requirement(retention: str, code: int) -> None:
    checked = check(RETENTION, local_topic(f"config: {{retention.ms: {retention}}}"))
    assert (checked.code, len(checked.of("ACME1")), checked.of("MOM205")) == (code, code, [])


def test_a_policy_for_other_topics_leaves_the_requirement_empty() -> None:
    (finding,) = check(OWNER, local_topic("owner: shop"), topics="{names: [rides]}").of("MOM205")
    assert "list its nodes with `cluster: east` and state `replicas`" in finding["help"]
