"""Tests the changes of a design that `render --to strimzi` applies, and those that it refuses."""

from pathlib import Path

import pytest

from momlint.tools.folders.confirming import check_files
from tests.tools.compose.designs import contents
from tests.tools.compose.kafka_files import SAFE, design
from tests.tools.strimzi.designs import ONE_CLUSTER, TWO_SITES, edited, may, render, resources, spec, written

AUDIT = f"  audit: {{publishers: [main], subscribers: [main], {SAFE}}}\n"
FURTHER_BROKER = edited(ONE_CLUSTER, "brokers:\n", "brokers:\n  kafka-0: {cluster: main, zone: d}\n")
BOTH_ROLES = "roles: [broker, controller]"
FOUR_CONTROLLERS = edited(FURTHER_BROKER, "{cluster", f"{{{BOTH_ROLES}, cluster")
WITH_BROKER_ONLY = edited(FOUR_CONTROLLERS, f"kafka-0: {{{BOTH_ROLES}", "kafka-0: {roles: [broker]")
UNLINKED = TWO_SITES.partition("links:")[0] + (
    f"topics:\n  orders.new: {{publishers: [east], subscribers: [east], {SAFE}, partitions: 4}}\n"
)


def names_in_base():
    kinds = "Kafka", "KafkaNodePool", "KafkaTopic", "KafkaUser", "KafkaMirrorMaker2"
    sites = [path.name for path in Path("deploy/base").iterdir()]
    return {(site, kind, name) for site in sites for kind in kinds for name in resources(kind, site)}


def workers():
    return spec("KafkaMirrorMaker2", "east-to-west", "west")


def test_a_topic_is_added_retired_and_adopted_again(run):
    written(run, ONE_CLUSTER)
    assert "This run adds the topic `main/audit`." in written(run, ONE_CLUSTER + AUDIT)
    managed = resources("KafkaTopic")["main.audit"]
    assert "This run retires the topic `main/audit`." in written(run, ONE_CLUSTER)
    assert "This run changes nothing on the brokers." in written(run, ONE_CLUSTER)
    retired = resources("KafkaTopic")["main.audit"]
    assert retired["metadata"]["annotations"] == {"strimzi.io/managed": "false"}
    assert retired["spec"] == managed["spec"]
    written(run, ONE_CLUSTER + AUDIT)
    assert resources("KafkaTopic")["main.audit"] == managed


@pytest.mark.slow
def test_both_ends_of_a_mirror_get_more_partitions_and_the_target_comes_first(run):
    written(run, TWO_SITES)
    output = written(run, edited(TWO_SITES, "partitions: 4", "partitions: 6"))
    assert "`kubectl apply -k deploy/overlays/west` and `kubectl apply -k deploy/overlays/east`" in output
    assert spec("KafkaTopic", "east.orders.new", "east")["partitions"] == 6
    assert spec("KafkaTopic", "west.east.orders.new", "west")["partitions"] == 6


@pytest.mark.slow
def test_a_changed_config_is_applied_and_a_lower_retention_needs_the_option(run):
    kept = edited(ONE_CLUSTER, "partitions: 4", "partitions: 4, config: {retention.ms: 30d, compression.type: zstd}")
    written(run, ONE_CLUSTER)
    written(run, kept)
    config = {"min.insync.replicas": 2, "retention.ms": "2592000000", "compression.type": "zstd"}
    assert spec("KafkaTopic", "main.orders")["config"] == config
    code, output, _ = render(run, ONE_CLUSTER)
    assert (code, "--allow-loss" in output) == (1, True)
    assert "You allowed a loss" in written(run, ONE_CLUSTER, "--allow-loss")
    assert spec("KafkaTopic", "main.orders")["config"] == {"min.insync.replicas": 2}


@pytest.mark.slow
def test_a_further_server_is_only_a_broker_and_the_others_keep_their_ids(run):
    written(run, ONE_CLUSTER)
    before = resources("KafkaNodePool")
    assert "Its further servers are brokers only." in written(run, FURTHER_BROKER)
    pools = resources("KafkaNodePool")
    added = pools.pop("kafka-0")
    assert pools == before
    assert (added["spec"]["roles"], added["metadata"]["annotations"]) == (
        ["broker"],
        {"strimzi.io/next-node-ids": "[4]"},
    )
    assert run("check", "topology.yaml").code == 0


@pytest.mark.slow
def test_a_flow_is_added_retired_and_started_again(run):
    written(run, UNLINKED)
    output = written(run, TWO_SITES)
    assert "the flow `east->west`" in output
    assert "Copy the Secrets" in output
    running, names = workers(), names_in_base()
    assert "A retired flow keeps its resources" in written(run, UNLINKED)
    written(run, UNLINKED)
    # `kubectl apply` without pruning then has the same effect as with it.
    assert names_in_base() == names
    assert (workers()["replicas"], workers()["mirrors"]) == (0, [])
    for site in ("east", "west"):
        assert spec("KafkaUser", f"link-east-to-west-at-{site}", site)["authorization"]["acls"] == []
    written(run, TWO_SITES)
    assert workers() == running


@pytest.mark.slow
def test_a_new_name_of_the_source_is_listed_once(run):
    written(run, TWO_SITES)
    renamed = edited(TWO_SITES, 'site: "{c}"', 'site: "{c}", hosts: ["{c}.example.net"]')
    assert "Point the name `east.example.net`" in written(run, renamed)
    assert "Point the name" not in written(run, renamed)


@pytest.mark.slow
def test_a_new_never_takes_the_old_filter_and_the_right_to_read(run):
    written(run, TWO_SITES)
    before = workers()["target"]
    assert may("link-east-to-west-at-east", "east", "Read", "orders.secret")
    narrowed = edited(TWO_SITES, '["orders.*"]', "[orders.new]")
    output = written(run, narrowed + "  orders.secret: {publishers: [east], never: [west]}\n")
    assert "`never` holds for the messages that are published after" in output
    after = workers()["target"]
    assert {key for key in after if after[key] != before[key]} == {"groupId", "configStorageTopic"}
    assert workers()["mirrors"][0]["topicsPattern"] == "orders[.]new"
    assert not may("link-east-to-west-at-east", "east", "Read", "orders.secret")


WILDCARD = edited(ONE_CLUSTER, "  orders:", '  "orders.*":')
CARRIED = (
    TWO_SITES.replace("replicas: 3", "replicas: 2")
    + f"  orders.old: {{publishers: [east], subscribers: [east], {SAFE}}}\n"
)

#: The design before and after, the reason and the way.
REFUSED = {
    "fewer partitions": (ONE_CLUSTER, ("partitions: 4", "partitions: 2"), "has 4 partitions", "write `partitions: 4`"),
    "other replicas": (WITH_BROKER_ONLY, ("replicas: 3", "replicas: 4"), "has 3 replicas", "write `replicas: 3`"),
    "fewer controllers": (
        FOUR_CONTROLLERS,
        (f"kafka-0: {{{BOTH_ROLES}", "kafka-0: {roles: [broker]"),
        "the controllers of `main` cannot change",
        "keep `kafka-0` with the role `controller`",
    ),
    "a broker becomes a controller": (
        WITH_BROKER_ONLY,
        ("roles: [broker],", f"{BOTH_ROLES},"),
        "Strimzi cannot add a controller",
        "give it `roles: [broker]`",
    ),
    "a removed server": (
        WITH_BROKER_ONLY,
        ("  kafka-0: {roles: [broker], cluster: main, zone: d}\n", ""),
        "has lost the server `kafka-0`",
        "keep `kafka-0`",
    ),
    "a renamed server": (WITH_BROKER_ONLY, ("kafka-0", "kafka-e"), "has lost the server `kafka-0`", "keep `kafka-0`"),
    "another zone": (ONE_CLUSTER, ("zone: c", "zone: d"), "is in the zone `c`", "write `zone: c`"),
    "another site": (ONE_CLUSTER, ("zone: ", "site: east, zone: "), "in the site `production`", "`site: production`"),
    "a renamed cluster": (ONE_CLUSTER, ("main", "primary"), "belongs to the cluster `main`", "write `cluster: main`"),
    "an older version": (ONE_CLUSTER, ("zone: ", "version: 4.3.2, zone: "), "cannot read", "write `version: 4.4.0`"),
    "a topic that a producer may have created": (
        edited(WILDCARD, "failures: {tolerate: {zones: 1}}\n", ""),
        ("topics:\n", "topics:\n  orders.new: {publishers: [main], subscribers: [main], replicas: 2, partitions: 4}\n"),
        "may have created `orders.new` at `main` with 3 replicas",
        "write `replicas: 3`",
    ),
    "a mirror that a flow has created": (
        CARRIED,
        ("subscribers: [east]", "subscribers: [west], arrives_as: east.orders.old"),
        "may have created `east.orders.old` at `west` with 2 replicas",
        "write `replicas: 2`",
    ),
}


@pytest.mark.parametrize("change", REFUSED)
def test_a_change_that_the_operator_cannot_apply_is_refused(run, change):
    before, edit, reason, way = REFUSED[change]
    after = edited(before, *edit)
    written(run, before)
    files = contents()
    code, output, _ = render(run, after, "--allow-loss")
    assert (code, reason in output, way in output) == (1, True, True), output
    assert "whose brokers start empty" not in output
    assert contents() == files


@pytest.mark.slow
def test_a_further_zone_does_not_spread_the_existing_replicas(run):
    roles = {"a": "broker, controller", "b": "broker, controller", "c": "controller"}
    servers = [f"kafka-{zone}: {{cluster: main, zone: {zone}, rack: {zone}, roles: [{roles[zone]}]}}" for zone in roles]
    servers.append("kafka-0: {cluster: main, zone: a, rack: a, roles: [broker]}")
    topic = f"orders: {{publishers: [main], subscribers: [main], {SAFE}}}"
    written(run, design(topic, brokers=f"{{{', '.join(servers)}}}"))
    servers.append("kafka-1: {cluster: main, zone: c, rack: c, roles: [broker]}")
    grown = design(topic, brokers=f"{{{', '.join(servers)}}}")
    written(run, grown)
    code, output, _ = render(run, grown + "failures: {tolerate: {zones: 1}}\n")
    assert (code, "they stay in 2 zones" in output) == (1, True), output


ONE_CONTROLLER = f"""\
momlint: 1
routing: {{product: kafka}}
topics:
  orders: {{publishers: [main], subscribers: [main], {SAFE}}}
brokers:
  kafka-a: {{cluster: main, zone: a, rack: a, {BOTH_ROLES}}}
  kafka-b: {{cluster: main, zone: b, rack: b, roles: [broker]}}
  kafka-c: {{cluster: main, zone: c, rack: c, roles: [broker]}}
"""


@pytest.mark.parametrize("key", ["brokers", "zones"])
def test_a_tolerance_that_needs_further_controllers_is_refused(run, key):
    written(run, ONE_CONTROLLER)
    further = "".join(f"  more-{zone}: {{cluster: main, zone: {zone}, rack: {zone}, {BOTH_ROLES}}}\n" for zone in "bc")
    ran = render(run, f"{ONE_CONTROLLER}{further}failures: {{tolerate: {{{key}: 1}}}}\n")
    assert "the proof needs further controllers" in ran.out


def test_another_fault_of_the_files_is_not_blamed_on_the_kept_controllers(run, monkeypatch):
    written(run, ONE_CLUSTER)

    def check_without_topic(loaded, folder, files, **options):
        faulty = {path: content.replace(b"orders", b"others") for path, content in files.items()}
        return check_files(loaded, folder, faulty, **options)

    assert "keeps the controllers" in written(run, FOUR_CONTROLLERS)
    monkeypatch.setattr("momlint.cli.converting.folders.check_files", check_without_topic)
    ran = render(run, FOUR_CONTROLLERS)
    assert "this is a fault in momlint" in ran.err
    assert "further controllers" not in ran.out + ran.err
