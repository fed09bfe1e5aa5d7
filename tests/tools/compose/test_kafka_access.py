"""Tests the ACLs in the files of Kafka designs, and what `check` makes of a missing one."""

import os
import re
import signal
import subprocess
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.serialization import pkcs12

from momlint.tools.compose.text import rendered
from tests.deployments.designs.round_trip import check, round_trip
from tests.support.timing import HANG_SECONDS
from tests.tools.compose.designs import contents
from tests.tools.compose.kafka_files import FLOW, ORDERS, SAFE, TWO_CLUSTERS, design, plan_lines, written

LINK = "link-east-to-west"
CARDS = "cards: {publishers: [east], subscribers: [east], never: [west]}"


def confirmed(text):
    trip = round_trip(text, Path.cwd())
    assert (trip.outcome, trip.details) == ("confirmed", ())


def may(cluster, user, operation, topic):
    """Decide as Kafka's authoriser does: some ACL must allow the operation, and none may deny it."""
    effects = set()
    for effect, login, operations, kind, pattern, name in map(str.split, plan_lines(cluster, "allow", "deny")):
        matches = topic.startswith(name) if pattern == "prefixed" else name in (topic, "*")
        if matches and (login, kind) == (user, "topic") and {operation, "All"}.intersection(operations.split(",")):
            effects.add(effect)
    return effects == {"allow"}


def errors():
    report = check(Path.cwd())
    assert report.verdict.status == "failed"
    return [finding for finding in report.findings if finding.severity == "error"]


def replace(file, old, new):
    path = Path("deploy", file)
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


@pytest.mark.parametrize(
    ("topics", "readable"),
    [
        ("[orders]", {"orders"}),
        ('["or*"]', {"orders", "ore"}),
        ('["/(orders|ore)/"]', {"orders", "ore"}),
        ('["*ers"]', {"orders", "ore", "other"}),
        ('["/[a-z]+ers/"]', {"orders", "ore", "other"}),
        ('[{filter: "car*", deny: true}, {filter: ore, deny: true}, "*"]', {"orders", "other"}),
    ],
)
@pytest.mark.sample(2)
def test_a_flow_reads_no_more_than_prefixes_require(topics, readable):
    confirmed(design(ORDERS, CARDS, links=[f"{FLOW}, topics: {topics}"]))
    names = ("orders", "ore", "other", "cards", "__consumer_offsets")
    assert {name for name in names if may("east", LINK, "Read", name)} == readable


def test_applications_cannot_change_what_the_plan_has():
    wildcard = '"log-?": {publishers: [west], subscribers: [west]}'
    confirmed(design(ORDERS, wildcard, links=[f"{FLOW}, topics: [orders]"]))
    operations = ("Read", "Write", "Delete", "AlterConfigs")
    names = ("east.orders", "log-1", "mm2-configs.east.internal", "__consumer_offsets", "replies")
    allowed = [[operation for operation in operations if may("west", "app-west", operation, name)] for name in names]
    assert allowed == [["Read", "Write"], ["Read", "Write"], [], [], [*operations]]


def test_a_flow_that_keeps_all_names_cannot_use_the_state_of_another():
    links = ["from: east, to: hub, kind: identity", "from: west, to: hub, topics: [stock]"]
    confirmed(design("orders: {publishers: [east], subscribers: [hub]}", links=links, brokers="[east, west, hub]"))
    writable = [
        may("hub", "link-east-to-hub", "Write", f"mm2-offsets.{source}.internal") for source in ("east", "west")
    ]
    assert writable == [True, False]


@pytest.mark.parametrize(
    ("cluster", "grant", "lacking"),
    [
        ("east", "Read", "`Read` on the topic `orders`"),
        ("west", "Write,Create,Alter", "`Write` on the topic `east.orders`"),
        ("west", "group literal east-mm2", "`Read` on the group `east-mm2`"),
        ("east", "", "`Read` on the topic `orders`"),
    ],
)
@pytest.mark.sample(2)
def test_a_flow_without_a_grant_fails(cluster, grant, lacking):
    confirmed(design(ORDERS, links=[f"{FLOW}, topics: [orders]"]))
    for line in plan_lines(cluster, "allow"):
        if LINK in line and grant in line:
            replace(f"{cluster}/plan.txt", line, "")
    assert any(finding.code == "MOM855" and lacking in finding.help for finding in errors())


@pytest.mark.parametrize(
    ("file", "old", "new", "reason", "at"),
    [
        ("east/east.properties", "User:operator;", "", "create no topic", "operator.properties"),
        ("east/east.properties", ";User:server-east", "", "authoris", "east.properties"),
        ("operator.properties", "security.protocol=SSL", "security.protocol=PLAINTEXT", "TLS", ""),
        ("overrides/brokers.env", "# KAFKA_LOG4J_ROOT_LOGLEVEL=WARN", "KAFKA_SUPER_USERS=User:me", "", "brokers.env"),
    ],
)
@pytest.mark.sample(2)
def test_a_job_or_a_server_that_cannot_log_in_fails(file, old, new, reason, at):
    confirmed(design(ORDERS, links=[f"{FLOW}, topics: [orders]"]))
    replace(file, old, new)
    assert any(reason in finding.message and finding.file.endswith(at) for finding in errors())


@pytest.mark.parametrize(("kind", "advice"), [("topic", "orders`"), ("group", "`Read` on a consumer group")])
def test_applications_without_their_grant_fail(kind, advice):
    confirmed(design(ORDERS, links=[f"{FLOW}, topics: [orders]"]))
    replace("west/plan.txt", f"allow app-west All {kind} literal *", "")
    assert [(finding.code, advice in finding.help) for finding in errors()] == [("MOM803", True)]


def test_two_workers_share_a_key_store_that_a_later_run_keeps(run):
    failures = "failures: {tolerate: {brokers: 1}}\n"
    text = design(ORDERS.replace("}", f", {SAFE}}}"), links=[FLOW], brokers=TWO_CLUSTERS, more=failures)
    written(run, text)
    first, certificates = contents(), set()
    for worker in ("mirror-east-to-west-1", "mirror-east-to-west-2"):
        password = re.search(rb"KEY_STORE_PASSWORD=(.*)", first[f"secrets/variables/{worker}.env"])[1]
        store = first[f"secrets/services/{worker}/server-mirror-east-to-west.p12"]
        certificates.add(pkcs12.load_key_and_certificates(store, password)[1])
    assert len(certificates) == 1
    written(run, text)
    assert contents() == first


@pytest.mark.parametrize("hosts", ["up down", "down up", "down down up"])
def test_a_worker_starts_if_any_source_has_an_address(hosts, tmp_path):
    # Like Alpine's, this getent gives up at the first name that it cannot find.
    tools = "getent() { shift; for name; do [ $name = up ] || return 2; echo up; done; }; sleep() { exit 9; }"
    script = rendered("kafka/run-worker.sh.j2").replace("/tmp/", f"{tmp_path}/")
    command = ["sh", "-c", f"{tools}\n{script}", "run-worker.sh", "echo", "started"]
    options = {"capture_output": True, "text": True, "timeout": HANG_SECONDS}
    started = subprocess.run(command, env={**os.environ, "SOURCE_HOSTS": hosts}, check=True, **options)
    assert started.stdout == "started\n"
    without = hosts.replace("up", "down")
    assert subprocess.run(command, env={**os.environ, "SOURCE_HOSTS": without}, check=False, **options).returncode == 9


def test_a_worker_ends_if_it_finds_no_name_of_its_source(tmp_path):
    confirmed(design(ORDERS, links=[f"{FLOW}, topics: [orders]"]))
    script = Path("deploy/run-worker.sh").read_text().replace("/tmp/", f"{tmp_path}/")
    worker = "echo 'ConfigException: No resolvable bootstrap urls given'; exec sleep 3600"
    command = ["sh", "-c", script, "run-worker.sh", "sh", "-c", worker]
    environment = {**os.environ, "SOURCE_HOSTS": "localhost"}
    ended = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
    assert (ended.returncode, ended.stdout) == (
        -signal.SIGTERM,
        "ConfigException: No resolvable bootstrap urls given\n",
    )
