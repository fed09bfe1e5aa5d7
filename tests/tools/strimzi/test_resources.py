"""Tests the resources of a first `render --to strimzi`, and the designs that it refuses."""

import json
import subprocess
from pathlib import Path

import pytest

from momlint.cli.drafting.starters import starter
from tests.tools.compose.designs import contents, shops
from tests.tools.compose.kafka_files import SAFE, design
from tests.tools.strimzi.designs import ONE_CLUSTER, TWO_SITES, edited, may, render, resources, spec, written

EXISTING = "apiVersion: kafka.strimzi.io/v1\nkind: Kafka\nmetadata: {name: main}\nspec: {}\n"


def affinity(resource):
    return resource["template"]["pod"]["affinity"]


def zones_of(resource):
    (term,) = affinity(resource)["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"]
    return term["matchExpressions"][0]["values"]


def kept_apart_by(resource):
    return affinity(resource)["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"][0]["topologyKey"]


def test_one_cluster_gets_a_base_and_an_overlay(run):
    output = written(run, ONE_CLUSTER)
    assert "Wrote 3 files for 3 Kafka brokers to `deploy`" in output
    assert "They need Strimzi 1.4, and nodes in the zones `a`, `b` and `c`." in output
    assert "are for a new cluster" in output
    kafka = spec("Kafka", "main")["kafka"]
    assert [(each["tls"], each["authentication"]["type"]) for each in kafka["listeners"]] == [(True, "tls")]
    assert kafka["rack"] == {"topologyKey": "topology.kubernetes.io/zone"}
    assert (kafka["config"]["delete.topic.enable"], kafka["config"]["auto.create.topics.enable"]) == (False, False)
    pools = resources("KafkaNodePool").values()
    assert [zones_of(pool["spec"]) for pool in pools] == [["a"], ["b"], ["c"]]
    assert [pool["metadata"]["annotations"]["strimzi.io/next-node-ids"] for pool in pools] == ["[1]", "[2]", "[3]"]
    topic = {"topicName": "orders", "partitions": 4, "replicas": 3, "config": {"min.insync.replicas": 2}}
    assert spec("KafkaTopic", "main.orders") == topic
    assert b"deleteClaim" not in b"".join(contents().values())
    allowed = [may("app-main", "production", operation, "orders") for operation in ("Read", "Write", "Delete", "Alter")]
    assert allowed == [True, True, False, False]


@pytest.mark.parametrize("zone", ["", ", zone: a"], ids=["no zone", "one zone"])
def test_servers_that_no_zone_keeps_apart_need_a_machine_each(run, zone):
    output = written(
        run,
        design(
            f"orders: {{publishers: [log], subscribers: [log], {SAFE}}}",
            brokers='{"log-{n}": {for_each: {n: 1..3}, cluster: log' + zone + "}}",
        ),
    )
    assert "a node for each server" in output
    pools = resources("KafkaNodePool").values()
    assert [kept_apart_by(pool["spec"]) for pool in pools] == ["kubernetes.io/hostname"] * 3


@pytest.mark.slow
def test_the_starter_has_three_controllers_in_each_cluster(run):
    written(run, starter("kafka"))
    for site in ("east", "west"):
        pools = [pool["spec"] for pool in resources("KafkaNodePool", site).values()]
        assert len(pools) == 6
        voters = [zones_of(pool) for pool in pools if "controller" in pool["roles"]]
        assert voters == [[f"{site}-{zone}"] for zone in "abc"]


def test_a_mirror_runs_at_its_target_and_dials_the_outer_listener(run):
    output = written(run, TWO_SITES)
    assert "Point the name `east.east.internal` at the Service `east-kafka-outer-bootstrap`" in output
    assert "a load balancer, which may be public" in output
    for cluster in ("east", "west"):
        assert f"Clients of `{cluster}` dial `{cluster}-kafka-bootstrap:9093`" in output
    assert "`east-cluster-ca-cert` and `link-east-to-west-at-east` from the site `east` to `west`" in output
    assert resources("KafkaMirrorMaker2", "east") == {}
    workers = spec("KafkaMirrorMaker2", "east-to-west", "west")
    (mirror,) = workers["mirrors"]
    assert (workers["replicas"], kept_apart_by(workers)) == (2, "topology.kubernetes.io/zone")
    assert mirror["source"]["bootstrapServers"] == "east.east.internal:9094"
    assert mirror["sourceConnector"]["autoRestart"] == {"enabled": True}
    source = spec("Kafka", "east", "east")
    assert source["kafka"]["listeners"][1]["configuration"]["bootstrap"]["alternativeNames"] == ["east.east.internal"]
    assert source["clusterCa"] == source["clientsCa"] == {"validityDays": 3650}
    assert len(spec("Kafka", "west", "west")["kafka"]["listeners"]) == 1
    assert may("link-east-to-west-at-east", "east", "Read", "orders.new")
    assert not may("link-east-to-west-at-east", "east", "Read", "payments")
    assert may("link-east-to-west-at-west", "west", "Alter", "east.orders.new")


@pytest.mark.slow
def test_a_mirror_has_a_worker_left_after_the_loss_of_the_tolerated_zones(run):
    design = edited(edited(TWO_SITES, "[a, b, c]", "[a, b, c, d, e]"), "replicas: 3", "replicas: 5")
    written(run, design + "failures: {tolerate: {zones: 2}}\n")
    workers = spec("KafkaMirrorMaker2", "east-to-west", "west")
    assert (workers["replicas"], kept_apart_by(workers)) == (3, "topology.kubernetes.io/zone")


@pytest.mark.slow
@pytest.mark.parametrize(("sources", "targets"), [(3, 1), (1, 3)])
def test_a_mirror_keeps_its_offset_syncs_at_its_target(run, sources, targets):
    """A real mirror that started while its source restarted never created them there, and then stalled."""
    east = f'"east-{{n}}": {{for_each: {{n: 1..{sources}}}, cluster: east, site: a}}'
    west = f'"west-{{n}}": {{for_each: {{n: 1..{targets}}}, cluster: west, site: b}}'
    topic = "orders: {publishers: [east], subscribers: [west], arrives_as: east.orders}"
    written(run, design(topic, links=["from: east, to: west"], brokers=f"{{{east}, {west}}}"))
    (mirror,) = spec("KafkaMirrorMaker2", "east-to-west", "b")["mirrors"]
    for connector in ("sourceConnector", "checkpointConnector"):
        assert mirror[connector]["config"]["offset-syncs.topic.location"] == "target"
    assert mirror["sourceConnector"]["config"].get("offset-syncs.topic.replication.factor", 3) == targets
    assert may("link-east-to-west-at-west", "b", "Create", "mm2-offset-syncs.east.internal")
    assert not may("app-west", "b", "Write", "mm2-offset-syncs.east.internal")
    assert not may("link-east-to-west-at-east", "a", "Write", "mm2-offset-syncs.west.internal")


@pytest.mark.slow
def test_the_outer_listener_has_the_hosts_of_its_cluster(run):
    brokers = "{east: {site: a, hosts: [kafka.example.net]}, west: {site: b}}"
    topic = "orders: {publishers: [east], subscribers: [west], arrives_as: east.orders}"
    assert "`kafka.example.net`" in written(run, design(topic, links=["from: east, to: west"], brokers=brokers))
    (mirror,) = spec("KafkaMirrorMaker2", "east-to-west", "b")["mirrors"]
    assert mirror["source"]["bootstrapServers"] == "kafka.example.net:9094"


@pytest.mark.slow
def test_two_clusters_of_one_site_need_no_outer_listener(run):
    topic = "orders: {publishers: [east], subscribers: [west]}"
    assert "Copy" not in written(run, design(topic, links=["from: east, to: west, kind: identity"]))
    (mirror,) = spec("KafkaMirrorMaker2", "east-to-west")["mirrors"]
    assert mirror["source"]["bootstrapServers"] == "east-kafka-bootstrap:9093"
    for connector in ("sourceConnector", "checkpointConnector"):
        assert mirror[connector]["config"]["replication.policy.class"].endswith(".IdentityReplicationPolicy")
    assert {*resources("KafkaTopic")} == {"east.orders", "west.orders"}


@pytest.mark.slow
@pytest.mark.parametrize(("source", "target"), [("cloud", "east"), ("east", "cloud")])
def test_an_external_cluster_takes_its_login_from_a_secret(run, source, target):
    brokers = '{east: {}, cloud: {external: true, hosts: ["kafka.example.net:9096"]}}'
    topic = f"orders: {{publishers: [{source}], subscribers: [{target}], arrives_as: {source}.orders}}"
    output = written(run, design(topic, links=[f"from: {source}, to: {target}"], brokers=brokers))
    assert "Create the Secret `cloud-login`" in output
    workers = spec("KafkaMirrorMaker2", f"{source}-to-{target}")
    end = workers["target"] if target == "cloud" else workers["mirrors"][0]["source"]
    assert end["bootstrapServers"] == "kafka.example.net:9096"
    assert end["authentication"]["certificateAndKey"]["secretName"] == "cloud-login"
    assert [*resources("Kafka")] == ["east"]


@pytest.mark.slow
def test_producers_and_flows_create_the_topics_of_a_wildcard(run):
    written(run, edited(edited(TWO_SITES, "east.orders.new", '"east.orders.v?"'), "orders.new", '"orders.v?"'))
    config = spec("Kafka", "east", "east")["kafka"]["config"]
    keys = "auto.create.topics.enable", "default.replication.factor", "min.insync.replicas", "num.partitions"
    assert [config[key] for key in keys] == [True, 3, 2, 4]
    assert resources("KafkaTopic", "east") == resources("KafkaTopic", "west") == {}
    assert may("link-east-to-west-at-west", "west", "Create", "east.orders.v1")


@pytest.mark.slow
def test_a_mirror_states_the_retention_of_its_source(run):
    durable = edited(TWO_SITES, "partitions: 4", "durable: true, max_outage: 1d")
    written(run, edited(durable, '["orders.*"]', '["orders.*"], backlog: {max_age: 10d}'))
    for name, site in (("east.orders.new", "east"), ("west.east.orders.new", "west")):
        assert spec("KafkaTopic", name, site)["config"]["retention.ms"] == "864000000"


@pytest.mark.slow
def test_names_that_kubernetes_refuses_stay_apart(run):
    topics = [f"{name}: {{publishers: [log], subscribers: [log]}}" for name in ("Orders", "orders", "orders_", '"no"')]
    written(run, design(*topics, brokers='{"Log.one": {cluster: log, zone: "n", site: "New York"}}'))
    (site,) = [path.name for path in Path("deploy/base").iterdir()]
    by_name = resources("KafkaTopic", site)
    assert sorted(topic["spec"]["topicName"] for topic in by_name.values()) == ["Orders", "no", "orders", "orders_"]
    assert all(name == name.lower() and "_" not in name for name in (*by_name, *resources("KafkaNodePool", site)))


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("zone: ", "version: 4.2.0, zone: ", "Strimzi 1.4 does not run Kafka 4.2.0"),
        ("zone: ", "site: ", "`main` spans several sites"),
        ("main", "Main_1", "Strimzi cannot have a cluster called `Main_1`"),
        ("zone: c", "zone: north pole", "no Kubernetes node can be in the zone `north pole`"),
        ("partitions: 4", "config: {remote.storage.enable: true}", "no plugin for tiered storage"),
    ],
)
def test_a_key_that_strimzi_cannot_run_is_refused(run, old, new, reason):
    code, output, _ = render(run, edited(ONE_CLUSTER, old, new).replace("failures:", "# failures:"))
    assert (code, reason in output, "= help: " in output) == (1, True, True), output
    assert not Path("deploy").exists()


@pytest.mark.slow
def test_a_minor_version_takes_its_latest_release(run):
    written(run, edited(ONE_CLUSTER, "zone: ", 'version: "4.3", zone: '))
    assert spec("Kafka", "main")["kafka"]["version"] == "4.3.2"


def test_another_product_is_refused(run):
    code, _, error = render(run, shops())
    assert (code, "`routing.product` is `kafka`" in error) == (2, True)


@pytest.mark.parametrize("file", ["clusters/kafka.yaml", "deploy/mine.yaml"])
@pytest.mark.parametrize("has_git", [True, False])
def test_a_repository_that_deploys_the_cluster_is_refused(run, file, has_git):
    if has_git:
        subprocess.run(["git", "init", "--quiet"], check=True)
    Path(file).parent.mkdir()
    Path(file).write_text(EXISTING)
    code, output, _ = render(run, ONE_CLUSTER)
    assert (code, f"{file} already deploys a `Kafka` called `main`" in output) == (1, True), output
    assert not Path("deploy/base").exists()


@pytest.mark.slow
def test_a_cluster_of_another_name_is_no_obstacle(run):
    Path("kafka.yaml").write_text(EXISTING.replace("main", "legacy"))
    written(run, ONE_CLUSTER)
    assert "already deploys" in render(run, folder="second").out


@pytest.mark.slow
def test_the_rights_of_a_written_mirror_are_checked_and_not_assumed(run):
    def assumed(path):
        verdict = json.loads(run("check", "--format", "json", "--no-cache", path).out)["verdict"]
        return {assumption["condition"] for assumption in verdict["assumptions"]}

    written(run, TWO_SITES)
    conditions = assumed(".")
    assert "start" in conditions
    assert conditions.isdisjoint(("permission", "one-kubernetes-cluster"))
    source = Path("deploy/base/east/east.yaml")
    source.write_text(edited(source.read_text(), "authorization: {type: simple}", "authorization: {type: custom}"))
    assert "permission" in assumed(".")
