"""Looks up what earlier runs of ``render`` have given the clusters of a folder.

`momlint.deployments.plans.kafka_items` writes these items.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import Final

from momlint.model.recorded_plan import RecordedPlan, Values

#: The kinds of items. A server has the name of its host.
CLUSTER: Final = "cluster"
SERVER: Final = "server"
TOPIC: Final = "topic"
FLOW: Final = "flow"
ACL: Final = "ACL"


def item_name(cluster: str, name: str) -> str:
    """Return the name of the item for a topic or an ACL. No cluster has a slash in its name."""
    return f"{cluster}/{name}"


class History:
    """The earlier items, including the retired ones. Each mapping has the name of a cluster as its key."""

    def __init__(self, earlier: RecordedPlan) -> None:
        self.topics = _by_cluster(earlier.get(TOPIC, {}))
        self.voters: dict[str, list[str]] = {
            name: values["voters"] for name, values in earlier.get(CLUSTER, {}).items()
        }
        self.acls = _by_cluster(earlier.get(ACL, {}))
        self.servers: dict[str, dict[str, Values]] = defaultdict(dict)
        for host, values in earlier.get(SERVER, {}).items():
            self.servers[values["cluster"]][host] = values


def _by_cluster(items: Mapping[str, Values]) -> dict[str, dict[str, Values]]:
    by_cluster: dict[str, dict[str, Values]] = defaultdict(dict)
    for key, values in items.items():
        cluster, _, name = key.partition("/")
        by_cluster[cluster][name] = values
    return by_cluster
