"""Compare the copies that momlint allows in some racks with those that Kafka puts there."""

from __future__ import annotations

import json
from itertools import chain, combinations_with_replacement
from pathlib import Path

import pytest

from momlint.checking.reading import open_unit
from momlint.model.facts.stores import Cluster
from momlint.prove.stores.outages import placement_of
from momlint.source.workspace import Workspace
from tests.brokers.java import JavaProgram, output_of
from tests.brokers.kafka import running
from tests.prove.stores.oracle import subsets
from tests.prove.stores.racks import groups_of, hosts_of, servers, tolerating, with_topics
from tests.support.repositories import write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

#: Every way to divide up to nine brokers among two to four racks.
EVERY_LAYOUT = [
    "".join(rack * size for rack, size in zip("abcd", sizes, strict=False))
    for count in (2, 3, 4)
    for sizes in combinations_with_replacement(range(1, 9), count)
    if sum(sizes) <= 9
]
FEW_LAYOUTS = ["aabbcc", "abbb", "aaabbb", "abbcccc", "aaabbbccc"]


def read_cluster(layout: str, mode: str) -> Cluster:
    """Return a cluster that has a topic for each possible replication factor."""
    topics = {f"copies{copies}": f"--replication-factor {copies}" for copies in range(1, len(layout) + 1)}
    write(with_topics(servers(layout, mode), topics) | tolerating({"tolerate": {"brokers": 1}}))
    topologies = open_unit("topology.yaml", Workspace(".")).topologies
    (cluster,) = (cluster for loaded in topologies if loaded.topology for cluster in loaded.topology.clusters)
    assert len(cluster.stores) == len(layout)
    return cluster


def compare(layout: str, cluster: Cluster, copies: int, answer: str) -> None:
    """No failed brokers may hold more copies than momlint allows. A known rack must reach that number."""
    partitions = [{f"kafka-{number}" for number in ids} for ids in json.loads(answer)]
    store = next(store for store in cluster.stores if store.copies == copies)
    placement, racks = placement_of(cluster, store), set(map(frozenset, groups_of(layout).values()))
    for failed in map(frozenset, subsets(hosts_of(layout), len(layout))):
        real, allowed = max(len(partition & failed) for partition in partitions), placement.lost(copies, failed)
        assert real <= allowed, (layout, copies, failed)
        if failed in racks and store.racks.is_known:
            assert real == allowed, (layout, copies, failed)


@pytest.mark.parametrize("mode", ["kraft", "zookeeper"])
@pytest.mark.parametrize(
    "with_racks", [FEW_LAYOUTS, pytest.param(EVERY_LAYOUT, marks=pytest.mark.release)], ids=["few", "every"]
)
def test_kafkas_placer_agrees(mode: str, with_racks: list[str]) -> None:
    layouts = chain(with_racks, ["aabb--", "a---"] if mode == "kraft" else [])
    clusters = {layout: read_cluster(layout, mode) for layout in layouts}
    cases = [(layout, copies) for layout in clusters for copies in range(1, len(layout) + 1)]
    placer = JavaProgram(Path(__file__).with_name("KafkaPlacer.java"), "kafka-3")
    output = output_of([*placer.command(), *(f"{mode}:{layout}:{copies}" for layout, copies in cases)])
    for (layout, copies), answer in zip(cases, output.splitlines(), strict=True):
        compare(layout, clusters[layout], copies, answer)
    stores = (store for cluster in clusters.values() for store in cluster.stores)
    assert all(store.racks.is_known for store in stores if mode == "kraft" or store.copies <= 3)


@pytest.mark.release
def test_a_cluster_with_unequal_racks_agrees() -> None:
    layout = "aaab-"
    cluster = read_cluster(layout, "kraft")
    with running(servers(layout)) as console:
        for copies in (2, 3, 4):
            console.require([f"kafka-1:9092 place copies{copies} {copies} {len(layout)}"])
            (answer,) = console.ask([f"kafka-1:9092 replicas copies{copies}"])
            compare(layout, cluster, copies, answer)
