"""A deleted or weakened line of the written files is noticed, and is one block at that line with `--base`."""

import random
import re

import pytest

from momlint.cli.drafting.starters import starter
from tests.deployments.designs import strimzi_lines
from tests.deployments.designs.edits import (
    Edit,
    blocks,
    checked_after,
    commit,
    deletions_of,
    edits_of,
    is_one_block_at,
    judged,
    reaction,
)
from tests.deployments.designs.round_trip import check, design_text, round_trip
from tests.support.budget import seeds
from tests.support.repositories import write

pytestmark = pytest.mark.slow

#: The file, the start of a line and what replaces it. None deletes the line. Each edit breaks a promise.
BREAKING = {
    "mosquitto": [
        ("shop-1/mosquitto.conf", "max_queued_messages", "max_queued_messages 1"),
        ("shop-1/mosquitto.conf", "topic sales", None),
        ("shop-1/mosquitto.conf", "addresses", "addresses hub-a:8884"),
        ("shop-1/mosquitto.conf", "bridge_cafile", None),
        ("shop-1/mosquitto.conf", "listener", "listener 1"),
        ("office/mosquitto.conf", "listener", "listener 1"),
        ("compose.yaml", "- ./hub-a:", None),
        ("compose.yaml", "- ./office:", None),
        ("compose.yaml", "office-data:", None),
        ("compose.yaml", '- "127.0.0.1:', None),
    ],
    "rabbitmq": [
        ("compose.yaml", "image:", None),
        ("eu/enabled_plugins", "[", None),
        ("eu/definitions.json", '"queue-type"', None),
        ("eu/definitions.json", '{"name": "/"}', None),
    ],
    "nats": [
        ("compose.yaml", "- ./create-streams.sh:", None),
    ],
    "kafka": [
        ("west/plan.txt", "topic orders", None),
        ("mirrors/east-to-west.properties", "east->west.enabled", "east->west.enabled = false"),
    ],
}


def edit_of(files, file, start, new):
    candidates = (edit for edit in edits_of(files) if edit.file == file and edit.old.strip().startswith(start))
    return next(edit for edit in candidates if edit.new == new)


@pytest.mark.parametrize("product", BREAKING)
@pytest.mark.sample(1)
def test_a_breaking_edit_is_one_block_at_its_line(product, tmp_path):
    files = round_trip(starter(product), tmp_path).files
    commit(tmp_path)
    for row in BREAKING[product]:
        edit = edit_of(files, *row)
        assert checked_after(edit, files, tmp_path).verdict.status == "failed", row
        report = checked_after(edit, files, tmp_path, base="HEAD")
        assert is_one_block_at(report, edit), (row, [block.message for block in blocks(report)])


@pytest.mark.parametrize("product", BREAKING)
@pytest.mark.sample(1)
def test_a_comment_gives_no_finding(product, tmp_path):
    files = round_trip(starter(product), tmp_path).files
    commit(tmp_path)
    edit = edit_of(files, "compose.yaml", "name:", None)
    report = checked_after(edit._replace(new=f"{edit.old}  # a comment"), files, tmp_path, base="HEAD")
    assert (report.verdict.status, [*report.findings]) == ("proved", [])


def test_the_verdict_assumes_a_script_that_no_service_runs(tmp_path):
    files = round_trip(starter("nats"), tmp_path).files
    edit = edit_of(files, "compose.yaml", 'command: ["sh", "/setup/create-streams.sh"]', None)
    before, after = check(tmp_path), checked_after(edit, files, tmp_path)
    assert "scripts-are-run" not in {entry.condition for entry in before.verdict.assumptions}
    assert after.verdict.status == "proved"
    assert "scripts-are-run" in {entry.condition for entry in after.verdict.assumptions}


def test_an_unknown_image_may_bring_the_script_of_its_job(tmp_path):
    files = round_trip(starter("nats"), tmp_path).files
    files["compose.yaml"] = files["compose.yaml"].replace("natsio/nats-box", "example/streams")
    edit = edit_of(files, "compose.yaml", "- ./create-streams.sh:", None)
    assert "MOM855" not in {finding.code for finding in checked_after(edit, files, tmp_path).findings}


LEAF_WITH_SOURCE = """\
momlint: 1
routing: {product: nats}
brokers:
  "hub-{n}": {for_each: {n: 1..3}, cluster: hub}
  shop:
links: [{between: [shop, hub], kind: leaf, durable: true}]
topics:
  orders.>: {publishers: [hub], subscribers: [shop], replicas: 3, durable: true}
"""


@pytest.mark.parametrize("server", ["hub-1", "hub-3"])
@pytest.mark.sample(1)
def test_a_server_without_the_domain_of_its_cluster_withholds_the_proof(server, tmp_path):
    files = round_trip(LEAF_WITH_SOURCE, tmp_path).files
    commit(tmp_path)
    edit = edit_of(files, f"servers/{server}.conf", "domain:", None)
    report = checked_after(edit, files, tmp_path)
    assert report.verdict.status == "incomplete"
    (finding,) = report.findings
    assert (finding.code, finding.help) == ("MOM816", "set `domain: hub` in its `jetstream` block")
    assert finding.file.endswith(edit.file)
    assert is_one_block_at(checked_after(edit, files, tmp_path, base="HEAD"), edit)


@pytest.mark.parametrize("seed", seeds(1, first=1006))
def test_a_deleted_line_of_strimzi_has_a_finding_or_a_judgement(seed, tmp_path):
    trip = round_trip(design_text("kafka", seed, "detailed"), tmp_path, "strimzi")
    if trip.outcome != "confirmed":
        pytest.skip(f"the design is {trip.outcome}")
    before = check(tmp_path)
    edits = random.Random(seed).sample(deletions_of(trip.files), 15)
    results = {edit: judged(edit, trip.files, before, checked_after(edit, trip.files, tmp_path)) for edit in edits}
    assert [edit for edit, result in results.items() if result == strimzi_lines.UNJUDGED] == []
    assert strimzi_lines.FINDING in results.values()


def test_a_deleted_setting_returns_to_the_list(tmp_path):
    files = round_trip(starter("mosquitto"), tmp_path).files
    edit = edit_of(files, "office/mosquitto.conf", "persistence true", None)
    assert reaction(check(tmp_path), checked_after(edit, files, tmp_path)) == "listed"


TWO_KAFKA_BROKERS = """\
momlint: 1
routing: {product: kafka}
brokers:
  "main-{n}": {for_each: {n: [a, b]}, cluster: main, roles: [broker, controller]}
  witness: {cluster: main, roles: [controller]}
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 2, min_insync_replicas: 1}
failures: {tolerate: {brokers: 1}}
"""
OFFSETS = "offsets.topic.replication.factor"


@pytest.mark.parametrize(
    ("file", "start", "new", "message"),
    [
        ("main/main-a.properties", OFFSETS, None, "asks for 3 replicas, but `main` has 2 brokers"),
        ("main/main-b.properties", OFFSETS, f"{OFFSETS}=1", "it has 1 replica"),
        ("main/main-a.properties", "advertised.listeners", None, "the random host name of its container"),
        ("compose.yaml", "test:", None, "it has no health check"),
    ],
)
@pytest.mark.sample(2)
def test_an_edit_of_only_one_kafka_broker_is_one_block_at_its_line(file, start, new, message, tmp_path):
    files = round_trip(TWO_KAFKA_BROKERS, tmp_path).files
    commit(tmp_path)
    edit = edit_of(files, file, start, new)
    report = checked_after(edit, files, tmp_path, base="HEAD")
    assert is_one_block_at(report, edit)
    assert message in blocks(report)[0].message


MIRRORED_WILDCARD = """\
momlint: 1
routing: {product: kafka}
brokers: [shop, hub]
links: [{from: shop, to: hub, kind: identity}]
topics:
  metrics-?: {publishers: [shop], subscribers: [hub]}
  metrics-a: {publishers: [shop], subscribers: [hub]}
"""


@pytest.mark.parametrize("start", ["kafka() {", "}"])
def test_a_mirror_that_waits_for_an_invalid_script_is_not_proved(start, tmp_path):
    files = round_trip(MIRRORED_WILDCARD, tmp_path).files
    report = checked_after(edit_of(files, "apply-plan.sh", start, None), files, tmp_path)
    assert report.verdict.status != "proved"
    assert "MOM856" in {finding.code for finding in report.findings if finding.file.endswith("apply-plan.sh")}


@pytest.mark.parametrize(("replicas", "status"), [("0", "failed"), ("-2", "failed"), ("-1", "proved")])
def test_a_worker_needs_replicas_for_its_own_topics(replicas, status, tmp_path):
    files = round_trip(MIRRORED_WILDCARD, tmp_path).files
    key = "hub.config.storage.replication.factor"
    edit = edit_of(files, "mirrors/shop-to-hub.properties", key, None)
    report = checked_after(edit._replace(new=f"{key} = {replicas}"), files, tmp_path)
    assert report.verdict.status == status
    assert ("MOM813" in {finding.code for finding in report.findings}) == (status == "failed")


SHOVEL = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [shop, hub]
links: [{from: shop, to: hub, kind: shovel, topics: ["sales.#"], durable: true}]
topics:
  sales.#: {publishers: [shop], subscribers: [hub], durable: true}
"""


@pytest.mark.parametrize(("durable", "codes"), [("true", ["MOM855"]), ("false", [])])
def test_the_queue_of_a_durable_entry_may_not_delete_itself(durable, codes, tmp_path):
    files = round_trip(SHOVEL.replace("[hub], durable: true", f"[hub], durable: {durable}"), tmp_path).files
    edit = edit_of(files, "hub/definitions.json", '{"vhost": "/", "name": "sales", "durable"', None)
    edit = edit._replace(new=edit.old.replace('"auto_delete": false', '"auto_delete": true'))
    findings = checked_after(edit, files, tmp_path).findings
    assert [(finding.code, finding.span.start.line) for finding in findings] == [(code, edit.line) for code in codes]


def test_a_list_that_joins_the_host_name_is_one_block_at_its_line(tmp_path):
    files = round_trip(SHOVEL, tmp_path).files
    files["compose.yaml"] = re.sub(r"(?s)    env_file:.*?(?=    ports:)", "", files["compose.yaml"])
    write(files, tmp_path / "deploy")
    commit(tmp_path)
    edit = edit_of(files, "compose.yaml", "ports:", None)
    (finding,) = checked_after(edit, files, tmp_path).findings
    assert (finding.code, finding.message) == ("MOM855", "the `hostname` of the service `shop` has a space")
    assert is_one_block_at(checked_after(edit, files, tmp_path, base="HEAD"), edit)


def test_a_topic_without_partitions_is_not_created(tmp_path):
    files = round_trip(TWO_KAFKA_BROKERS, tmp_path).files
    edit = edit_of(files, "main/plan.txt", "topic ", None)
    edit = edit._replace(new=edit.old.replace("partitions=1", "partitions=0"))
    assert checked_after(edit, files, tmp_path).verdict.status != "proved"


def test_the_verdict_assumes_that_no_early_client_creates_a_topic(tmp_path):
    files = round_trip(TWO_KAFKA_BROKERS, tmp_path).files
    edit = edit_of(files, "main/main-a.properties", "auto.create.topics.enable", None)
    before, after = check(tmp_path), checked_after(edit, files, tmp_path)
    assert "topics-before-clients" not in {entry.condition for entry in before.verdict.assumptions}
    assert "topics-before-clients" in {entry.condition for entry in after.verdict.assumptions}


ONE_BRIDGE = """\
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub]
links: [{from: shop, to: hub, topics: ["sales/#"]}]
topics:
  "sales/#": {publishers: [shop], subscribers: [hub]}
"""
ACL_LINE = "acl_file /mosquitto/config/acl"


@pytest.mark.parametrize(
    ("file", "user", "grant", "block"),
    [
        ("hub/acl", "shop-to-hub", "topic write sales/#", ("MOM855", "shop/mosquitto.conf", "topic sales/# out 0")),
        ("hub/acl", "app-hub", "topic readwrite #", ("MOM803", "hub/mosquitto.conf", ACL_LINE)),
        (
            "shop/acl",
            "app-shop",
            "topic readwrite #",
            ("MOM803", "shop/mosquitto.conf", ACL_LINE),
        ),
        (
            "shop/acl",
            "operator",
            "topic read $SYS/#",
            ("MOM855", "shop/mosquitto.conf", ACL_LINE),
        ),
    ],
)
def test_a_deleted_mosquitto_grant_is_one_block(file, user, grant, block, tmp_path):
    files = round_trip(ONE_BRIDGE, tmp_path).files
    lines = files[file].split("\n")
    edit = Edit(file, lines.index(grant, lines.index(f"user {user}")) + 1, grant, None)
    (finding,) = blocks(checked_after(edit, files, tmp_path))
    name = finding.file.partition("/deploy/")[2] or finding.file.removeprefix("deploy/")
    assert (finding.code, name, files[name].split("\n")[finding.span.start.line - 1]) == block
