"""Lists what the proof about a design's stores assumes of the clusters that will run it.

The proof gives mirrored topics, internal topics and the queues of links the numbers of their entry. The products have
other defaults, so the verdict names each setting that the operator must change.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.phrasing import joined, listed
from momlint.findings.verdict import AssumedDetail
from momlint.model.facts.designed_stores import CLUSTERING, DefaultSetting
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.resolved import Topology


def assumed_of_stores(topology: Topology, stores: Mapping[int, Sequence[Store]]) -> Iterator[AssumedDetail]:
    """Yield the assumptions about the required `stores` of each cluster, which has its index in the topology."""
    uses: dict[str, set[str]] = defaultdict(set)
    for link in topology.links:
        uses[topology.brokers[link.tail].id].update(("linked", link.kind or "federation"))
        uses[topology.brokers[link.head].id].update(("linked", "target"))
    with_settings: dict[str, list[str]] = defaultdict(list)
    for number, of_cluster in sorted(stores.items()):
        cluster = topology.clusters[number]
        rules = CLUSTERING[cluster.product]
        cluster_uses = uses[cluster.name] | {"always"}
        if "linked" in cluster_uses:
            yield from map(AssumedDetail, rules.links_assume)
        settings = (_changed(setting, cluster, of_cluster) for setting in rules.defaults if setting.use in cluster_uses)
        with_settings[joined([*filter(None, settings)])].append(cluster.name)
        for store in of_cluster:
            if store.copies and store.requested_copies:
                yield AssumedDetail("fewer-copies", f"`{cluster.name}` to {store.copies}")
            elif store.requested_needs:
                yield AssumedDetail("fewer-insync-replicas")
    for text, names in with_settings.items():
        if text:
            yield AssumedDetail("changed-defaults", f"at {listed(names, len(names))}, {text}")


def _changed(setting: DefaultSetting, cluster: Cluster, stores: Sequence[Store]) -> str:
    """Return the setting that some stores need, or an empty string if its default is enough and fits the cluster."""
    count = max(getattr(store, setting.number) for store in stores)
    is_refused = CLUSTERING[cluster.product].refuses_excess and setting.default > len(cluster.holders_of(stores[0]))
    return setting.text.format(count=count) if count > setting.default or is_refused else ""
