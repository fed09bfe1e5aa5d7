"""A `durable` topic must keep its acknowledged records, and the help gives numbers with which it does."""

import re

import pytest

from tests.deployments.designs.kafka_regions import FILES
from tests.prove.stores.designs import check, cluster, design, faults
from tests.support import repositories

RISK = "a write then needs only {}, so acknowledged records can be lost"
NO_NUMBERS = "these zones allow no numbers that keep both the topic writable and its acknowledged records"
THREE = "set `replicas: 3`, and set `min_insync_replicas: 2`"
TWO_SITES = (
    cluster("main", "aabb", 'rack: "{z}", roles: [broker]'),
    '"voter-{z}": {for_each: {z: [a, b, c]}, cluster: main, zone: "{z}", roles: [controller]}',
)
HELPS = {
    "room for three": (
        design(cluster("main"), keys="durable: true"),
        "set `replicas: 3`, and set `min_insync_replicas: 2`",
    ),
    "room for five": (
        design(cluster("main", "abcde"), keys="durable: true", failures="tolerate: {zones: 2}"),
        "set `replicas: 5`, and set `min_insync_replicas: 3`",
    ),
    "two racks": (
        design(*TWO_SITES, keys="durable: true"),
        f"{NO_NUMBERS}; add 1 broker in a third zone, with `roles: [broker]` and a new `rack`, to `main`, and {THREE}",
    ),
    "two brokers": (
        design(cluster("main", "ab", "roles: [broker]"), TWO_SITES[1], keys="durable: true"),
        f"{NO_NUMBERS}; add 1 broker in a third zone, with `roles: [broker]`, to `main`, and {THREE}",
    ),
    "not durable": (design(cluster("main"), keys=""), "set `replicas: 2`; " + RISK.format("1 replica")),
    "a majority": (design(cluster("main"), product="rabbitmq", keys="durable: true"), "set `replicas: 3`"),
}


@pytest.mark.parametrize("name", HELPS)
def test_the_first_help(name: str) -> None:
    text, expected = HELPS[name]
    assert [finding.help for finding in faults(check(text))] == [expected]


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("tolerate", ["brokers", "machines"])
@pytest.mark.parametrize(("durable", "ending"), [("true", "`min.insync.replicas` to 2"), ("false", "can be lost")])
def test_the_help_for_a_deployed_topic(tolerate: str, durable: str, ending: str) -> None:
    east = FILES["east.yaml"].replace("factor: 3, min.insync.replicas: 2", "factor: 1")
    entry = f"orders: {{publishers: [east], subscribers: [east], durable: {durable}}}"
    topology = f"momlint: 1\ndeployment: .\ntopics: {{{entry}}}\nfailures: {{tolerate: {{{tolerate}: 1}}}}\n"
    repositories.write({"east.yaml": east, "topology.yaml": topology})
    (finding,) = (finding for finding in faults(repositories.check()) if finding.data.get("store") == "orders")
    assert finding.help.endswith(ending)


@pytest.mark.parametrize(
    ("keys", "zones", "tolerate", "lost"),
    [
        pytest.param("replicas: 3", "abc", "brokers: 1", "`main-1` fails", id="an omitted minimum is 1"),
        pytest.param("replicas: 3, min_insync_replicas: 1", "abc", "zones: 1", "zone `a` fails", id="one zone"),
        pytest.param("replicas: 5, min_insync_replicas: 2", "abcde", "zones: 2", "zone `b` fail", id="two zones"),
    ],
)
def test_a_failure_that_can_take_a_write_is_an_error_that_the_help_repairs(keys, zones, tolerate, lost):
    def with_keys(keys):
        return design(cluster("main", zones), keys=f"{keys}, durable: true", failures=f"tolerate: {{{tolerate}}}")

    report = check(with_keys(keys))
    (finding,) = faults(report)
    assert (finding.code, report.verdict.status) == ("MOM820", "failed")
    assert lost in finding.message
    assert "leaves the in-sync set" in finding.message
    (minimum,) = re.findall(r"^set `(min_insync_replicas: [0-9])`$", finding.help)
    assert check(with_keys(f"{keys.partition(',')[0]}, {minimum}")).verdict.status == "proved"


@pytest.mark.parametrize(
    ("keys", "failures"),
    [("replicas: 3", "tolerate: {zones: 1}"), ("replicas: 3, durable: true, max_outage: 1h", "tolerate: {links: 1}")],
    ids=["not durable", "no broker fails"],
)
def test_a_minimum_of_one_is_otherwise_proved(keys, failures):
    assert check(design(cluster("main"), keys=keys, failures=failures)).verdict.status == "proved"


APART = """\
  template:
    pod:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {strimzi.io/cluster: east}}}
"""
RELAYED = """\
momlint: 1
routing: {product: kafka}
brokers:
  east: {}
  west: {}
  "mid-{n}": {for_each: {n: 1..3}, cluster: mid}
links:
  - {from: east, to: west, kind: identity, topics: [DIRECT]}
  - {from: east, to: mid, kind: identity, topics: [RELAYED]}
  - {from: mid, to: west, kind: identity}
topics:
  orders: {publishers: [east], subscribers: [west], replicas: 3, durable: true}
  views: {publishers: [east], subscribers: [west], replicas: 3}
failures: {scenarios: {one: [mid-1]}}
"""


@pytest.mark.parametrize(("direct", "relayed", "codes"), [("views", "orders", ["MOM820"]), ("orders", "views", [])])
def test_a_cluster_on_the_way_counts_only_if_it_carries_the_topic(direct, relayed, codes):
    report = check(RELAYED.replace("DIRECT", direct).replace("RELAYED", relayed))
    assert [finding.code for finding in faults(report)] == codes


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("tolerate", ["brokers", "machines"])
@pytest.mark.parametrize(("minimum", "is_lost"), [("1", True), ('"${MINIMUM}"', False)])
def test_a_deployed_topic_is_reported_only_if_the_files_settle_its_numbers(tolerate, minimum, is_lost):
    east = FILES["east.yaml"].replace("min.insync.replicas: 2", f"min.insync.replicas: {minimum}") + APART
    entry = "orders: {publishers: [east], subscribers: [east], durable: true}"
    topology = f"momlint: 1\ndeployment: .\ntopics: {{{entry}}}\nfailures: {{tolerate: {{{tolerate}: 1}}}}\n"
    repositories.write({"east.yaml": east, "topology.yaml": topology})
    report = repositories.check()
    found = [(finding.file, finding.help) for finding in report.findings if finding.code == "MOM820"]
    assert found == [("east.yaml", "set `min.insync.replicas` to 2")] * is_lost
    assert report.verdict.status != "proved"
