"""The help for a Kafka topic keeps acknowledged records, or says that it does not."""

import pytest

from tests.analysers.stores.designs import check, cluster, design, faults
from tests.deployments.designs.kafka_regions import FILES
from tests.support import repositories

RISK = "a write then needs only {}, so acknowledged records can be lost"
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
        "set `replicas: 4`, and set `min_insync_replicas: 2`; " + RISK.format("2 replicas"),
    ),
    "two brokers": (
        design(cluster("main", "ab", "roles: [broker]"), TWO_SITES[1], keys="durable: true"),
        "set `replicas: 2`; " + RISK.format("1 replica"),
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
