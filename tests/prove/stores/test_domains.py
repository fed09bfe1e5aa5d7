"""Checks ``machines``, ``zones`` and ``drains`` on manifests."""

import json
import re
import shutil
from pathlib import Path

import pytest
import yaml

import momlint
from bench.deployments.bench_domains import RACK, write_cluster
from tests.prove.stores.placed import IN_KAFKA, TO_QUEUE, broker, checked, queue
from tests.readers.formats.kubernetes.placement.manifests import (
    HOST,
    NAME,
    OWN,
    REQUIRED,
    ZONE,
    apart,
    budget,
    kafka,
    nats_values,
    pool,
    release,
    resource,
    spread,
    term,
)
from tests.support.paths import TESTS
from tests.support.repositories import check, mosquitto, run, verdict, write

pytestmark = pytest.mark.slow
CASES = sorted((Path(__file__).parent / "domain_cases").iterdir())
PLATFORM = TESTS / "journeys" / "platform"
TOGETHER = {"affinity": {"podAffinity": {REQUIRED: [term(OWN, ZONE)]}}}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def faults(report):
    return [finding for finding in report.findings if finding.severity != "note" or finding.code == "MOM816"]


def replicated_kafka():
    cluster = kafka()
    cluster["spec"]["kafka"]["config"] = {"default.replication.factor": 3, "min.insync.replicas": 2}
    return cluster


def follow(advice, documents):
    """Paste each YAML snippet of some advice where it says. The first document is the cluster."""
    for snippet, path, pool_name in re.findall(
        r"(?:add|set) `([^`]+)` (?:to|in) `([^`]+)`(?: of the pool `([^`]+)`)?", advice
    ):
        target = next(document for document in documents if pool_name in ("", document["metadata"]["name"]))
        if target["kind"] == "HelmRelease":
            target = target["spec"]["values"]
        for key in path.split("."):
            target = target.setdefault(key, {})
        target.update(yaml.safe_load(snippet))
    for snippet in re.findall(r"add a PodDisruptionBudget with `([^`]+)`", advice):
        documents.append(budget({}) | yaml.safe_load(snippet))


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_case(case, monkeypatch):
    monkeypatch.chdir(case)
    expected, report = json.loads((case / "EXPECT").read_text()), momlint.check(".")
    serious = faults(report)
    assert len(serious) == len(expected.get("must", ()))
    for finding, wanted in zip(serious, expected.get("must", ()), strict=True):
        assert finding.code in ("MOM504", "MOM507", "MOM509")
        assert finding.file.endswith(wanted.get("file", ""))
        assert wanted.get("mentions", "") in finding.message + finding.help
    if "verdict" in expected:
        assert report.verdict.status == ("proved" if expected["verdict"] == "Proved" else "failed")


def platform():
    shutil.copytree(PLATFORM, ".", dirs_exist_ok=True)
    topics = Path("topology.yaml").read_text().partition("groups:\n")[0]
    write({"topology.yaml": topics + "failures:\n  tolerate: {zones: 1, drains: 1, restarts: 1}\n"})


def test_the_platform_survives_a_zone_and_drains():
    platform()
    report = check()
    assert not faults(report)
    assert "in normal operation, and if any one zone is lost, or if any one machine is drained.\n" in verdict(report)
    assert {"balanced-spread", "ready-members"} <= dict(report.verdict.assumptions).keys()


@pytest.mark.parametrize(
    ("file", "old", "new", "code", "blamed"),
    [
        ("kustomization", "  - path: kafka-zones.yaml\n", "", "MOM504", "kafka/cluster"),
        ("kustomization", "  - path: rabbitmq-zones.yaml\n", "", "MOM504", "rabbitmq/cluster"),
        ("rabbitmq-zones", "podAntiAffinity", "podAffinity", "MOM504", "rabbitmq-zones"),
        ("pdb", "maxUnavailable: 1", "maxUnavailable: 0", "MOM507", "pdb"),
        ("pdb", "maxUnavailable: 1", "maxUnavailable: 2", "MOM504", "pdb"),
        ("kafka-zones", "maxUnavailable: 1", "maxUnavailable: 2", "MOM504", "kafka-zones"),
        ("kafka-zones", "maxUnavailable: 1", "maxUnavailable: 0", "MOM816", "kafka-zones"),
    ],
)
@pytest.mark.sample(3)
def test_a_weakened_platform_gets_one_finding(file, old, new, code, blamed):
    platform()
    path = Path(f"overlays/prod/{file}.yaml")
    path.write_text(path.read_text().replace(old, new))
    report = check()
    (finding,) = faults(report)
    assert (finding.code, report.verdict.status) == (code, "incomplete" if code == "MOM816" else "failed")
    assert finding.file.endswith(f"{blamed}.yaml")


def unplaced(product):
    if product == "rabbitmq":
        return broker(), TO_QUEUE
    if product == "nats":
        return [release("nats", "1.2.6", nats_values())], 'orders: {publishers: ["bus*"], subscribers: ["bus*"]}'
    data = pool("data", ["broker"])
    data["spec"]["replicas"] = 6
    return [replicated_kafka(), pool("voters", ["controller"]), data], IN_KAFKA


@pytest.mark.parametrize(
    ("product", "key"),
    [("rabbitmq", "drains"), *((name, key) for name in ("rabbitmq", "kafka", "nats") for key in ("machines", "zones"))],
)
def test_the_advice_gives_a_proof(product, key):
    documents, topic = unplaced(product)
    (finding,) = faults(checked(documents, f"{key}: 1", topic=topic))
    assert (finding.code, finding.data["domain"]) == ("MOM504", key)
    assert len(finding.witness.cut) > 1
    assert all(member in finding.message for member in finding.witness.cut)
    follow(finding.help, documents)
    assert checked(documents, f"{key}: 1", topic=topic).verdict.status == "proved"


def test_fix_adds_no_hard_rule():
    checked(broker(), "machines: 1")
    before = Path("deploy/cluster.yaml").read_text()
    run("fix")
    assert Path("deploy/cluster.yaml").read_text() == before


@pytest.mark.parametrize(
    ("pod", "tolerate", "domains", "status", "text"),
    [
        (spread(OWN), "zones: 1", "", "incomplete", "number of zones"),
        (spread(OWN), "zones: 1", "zones: 2", "failed", "more zones"),
        (spread(OWN), "zones: 2", "zones: 3", "failed", "more nodes"),
        (spread(OWN), "machines: 1", "zones: 3", "proved", "still spread evenly"),
        (spread(OWN, maxSkew=2), "zones: 1", "", "failed", "maxSkew: 1"),
        (spread(OWN, HOST), "machines: 1", "", "proved", "at least as many machines"),
        (spread(OWN, HOST), "machines: 1", "machines: 2", "failed", "more machines"),
        (apart(term(OWN, ZONE)), "zones: 1", "zones: 2", "incomplete", "need 3 zones"),
        (apart(term(OWN)), "zones: 1", "zones: 3", "failed", "may share a zone"),
        (apart(term(OWN)), "drains: 1", "", "proved", "`preStop` hook"),
        (apart(term(OWN, "example.com/rack")), "zones: 1", "", "incomplete", "example.com/rack"),
        ({"nodeSelector": {ZONE: "a"}} | spread(OWN), "zones: 1", "zones: 3", "failed", "no working broker"),
        (TOGETHER | spread(OWN), "zones: 1", "zones: 3", "incomplete", "remove the `podAffinity`"),
        (None, "brokers: 1", "", "proved", "run on the same machine"),
        (None, "nodes: 1", "", "failed", "`machines`?"),
        (None, "hosts: 1", "zones: 3", "failed", "`machines`?"),
        (None, "brokers: 1", "zones: 3", "failed", "`domains` has no effect"),
    ],
)
def test_rules_and_numbers_of_domains(pod, tolerate, domains, status, text):
    report = checked(broker(pod), tolerate, domains and f"domains: {{{domains}}}")
    assert report.verdict.status == status
    assert len(faults(report)) == (status != "proved")
    assert text in verdict(report) + "".join(finding.message + finding.help for finding in faults(report))


def test_one_constraint_for_two_pools_can_put_the_controllers_together():
    pod = spread({"strimzi.io/name": "ferry-kafka"}, minDomains=3)
    documents = [replicated_kafka(), pool("voters", ["controller"], {**pod}), pool("data", ["broker"], {**pod})]
    (finding,) = faults(checked(documents, "zones: 1", topic=IN_KAFKA))
    assert "several pools" in finding.label
    follow(finding.help, documents)
    assert checked(documents, "zones: 1", topic=IN_KAFKA).verdict.status == "proved"


def test_a_store_with_one_copy_gets_one_finding_for_all_keys():
    documents = [broker(apart(term(OWN, ZONE)))[0], *queue(kind="classic")]
    (finding,) = faults(checked(documents, "brokers: 1, machines: 1, zones: 1, drains: 1"))
    assert "quorum" in finding.help


def test_the_last_finding_counts_the_remaining_stores(monkeypatch):
    monkeypatch.setattr("momlint.rules.bridged.stores.domains.MAX_FINDINGS", 2)
    write_cluster(Path(), topics=6, members=6, rack=RACK, replicas=2)
    assert [finding.label for finding in faults(check())] == ["", "", "also applies to 3 other topics"]


def test_a_single_broker_is_not_exempt():
    (finding,) = faults(checked(broker(replicas=1), "machines: 1, zones: 1, drains: 1"))
    assert "`pottery` has no working broker" in finding.message


@pytest.mark.parametrize(
    ("standby", "replicas", "status"),
    [
        (apart(term({NAME: "spare"}, ZONE)), 3, "proved"),
        ({"nodeSelector": {ZONE: "b"}}, 3, "proved"),
        (None, 3, "failed"),
        (None, 1, "incomplete"),
    ],
)
def test_takeover_needs_a_standby_that_survives(standby, replicas, status):
    documents = broker({"nodeSelector": {ZONE: "a"}}) + broker(standby, "spare", replicas=replicas)
    assert checked(documents, "zones: 1", "takeover: {pottery: spare}").verdict.status == status


def mirrored(middle):
    """Return three Kafka clusters in a chain. `middle` replaces fields of the second one's pool."""
    documents = []
    for name in ("east", "hub", "west"):
        cluster, nodes = replicated_kafka(), pool(name, pod=apart(term({"strimzi.io/name": f"{name}-kafka"})))
        cluster["metadata"]["name"] = nodes["metadata"]["labels"]["strimzi.io/cluster"] = name
        nodes["spec"] |= middle if name == "hub" else {}
        documents += cluster, nodes
    for source, target in (("east", "hub"), ("hub", "west")):
        spec = {
            "connectCluster": target,
            "clusters": [{"alias": end, "bootstrapServers": f"{end}-kafka-bootstrap:9092"} for end in (source, target)],
            "mirrors": [
                {
                    "sourceCluster": source,
                    "targetCluster": target,
                    "topicsPattern": ".*orders",
                    "sourceConnector": {"config": {"replication.factor": 3}},
                }
            ],
        }
        documents.append(resource("kafka.strimzi.io/v1beta2", "KafkaMirrorMaker2", f"to-{target}", spec))
    return documents


def test_a_cluster_on_the_way_must_survive():
    topic = "orders: {publishers: [east], subscribers: [west], arrives_as: hub.east.orders}"
    assert checked(mirrored({}), "machines: 1", topic=topic).verdict.status == "proved"
    (finding,) = faults(checked(mirrored({"template": {}}), "machines: 1", topic=topic))
    assert finding.data["cluster"] == "hub"


def test_a_stream_survives_with_the_servers_that_its_clients_use():
    documents, _ = unplaced("nats")
    stream = {"name": "ORDERS", "subjects": ["orders"], "replicas": 3, "servers": ["nats://bus-nats:4222"]}
    documents.append(resource("jetstream.nats.io/v1beta2", "Stream", "orders", stream))
    topic = "orders: {publishers: [bus-nats-1], subscribers: [{broker: bus-nats-0, queue: ORDERS}]}"
    (finding,) = faults(checked(documents, "zones: 1, drains: 1", topic=topic))
    assert finding.data["store"] == "ORDERS"
    follow(finding.help, documents)
    assert checked(documents, "zones: 1, drains: 1", topic=topic).verdict.status == "proved"


def test_a_single_broker_on_the_way_interrupts_the_route():
    documents = mirrored({"replicas": 1})
    factors = ("default", "offsets.topic", "transaction.state.log")
    documents[2]["spec"]["kafka"]["config"] = {f"{name}.replication.factor": 1 for name in factors}
    documents[-2]["spec"]["mirrors"][0]["sourceConnector"]["config"]["replication.factor"] = 1
    topic = "orders: {publishers: [east], subscribers: [west], arrives_as: hub.east.orders}"
    (finding,) = (
        finding for finding in faults(checked(documents, "machines: 1", topic=topic)) if "domain" in finding.data
    )
    assert (finding.code, finding.witness.cut) == ("MOM502", ("hub",))


ROUTE = "topics: {t/x: {publishers: [a], subscribers: [b]}}\n"


@pytest.mark.parametrize(
    ("topology", "code"),
    [
        ("deployment: deploy\n" + ROUTE, "MOM816"),
        ("deployment: deploy\n", "MOM816"),
        ("routing: {protocol: relay}\nbrokers: {a: , b: }\nlinks: [{from: a, to: b}]\n" + ROUTE, "MOM816"),
        ("brokers: {a: , b: }\nlinks: [{between: [a, b]}]\n" + ROUTE, "MOM102"),
    ],
)
def test_nothing_is_proved_outside_kubernetes(topology, code):
    write({"deploy/a.conf": mosquitto("b:1883"), "deploy/b.conf": mosquitto()})
    write({"topology.yaml": f"momlint: 1\n{topology}failures: {{tolerate: {{zones: 1}}}}\n"})
    report = check("topology.yaml")
    assert [finding.code for finding in faults(report)] == [code]
    assert report.verdict.status != "proved"
