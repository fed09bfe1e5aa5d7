"""Finds the retention that each topic will have on the running brokers.

A topic keeps a ``retention.ms`` until something replaces it. So a topic that has ever had one always gets one.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.analysers.bridged.model.mirrored_names import MirroredNames
from momlint.analysers.bridged.plan.kafka.history import History
from momlint.analysers.bridged.plan.kafka.records import PlannedCluster, PlannedFlow
from momlint.model.facts import product_settings as facts
from momlint.model.recorded_plan import Values

#: The name of a cluster, and that of a topic there.
TopicKey: TypeAlias = tuple[str, str]
DEFAULT_MILLISECONDS: Final = int(facts.retention_ms(facts.KAFKA_DEFAULT_RETENTION))


class Retention(NamedTuple):
    """A value of ``retention.ms``. It comes from the brokers, the design, the source of a flow or an earlier run."""

    milliseconds: int
    origin: Literal["brokers", "design", "flow", "earlier"]

    @property
    def is_written(self) -> bool:
        """Return whether the job sets it."""
        return self.origin in ("design", "earlier")


def duration(milliseconds: int) -> float:
    """Return a value of ``retention.ms`` as a number that can be compared. Kafka takes -1 for no limit."""
    return math.inf if milliseconds < 0 else milliseconds


def default_retention(cluster: PlannedCluster) -> int:
    """Return the milliseconds of the topics without a retention of their own."""
    stated = (value for setting, value in cluster.values if setting is facts.KAFKA_BROKER_RETENTION)
    return int(next(stated, DEFAULT_MILLISECONDS))


def planned_retentions(
    clusters: Sequence[PlannedCluster], flows: Sequence[PlannedFlow], mirrors: MirroredNames, history: History
) -> dict[TopicKey, Retention]:
    """Return the retention of each topic and wildcard."""
    own: dict[TopicKey, Retention] = {}
    for cluster in clusters:
        default = default_retention(cluster)
        for name, topic in cluster.topics.items():
            if topic.is_wildcard:
                own[cluster.name, name] = Retention(default, "brokers")
            elif topic.retention is not None:
                own[cluster.name, name] = Retention(int(facts.retention_ms(topic.retention)), "design")
            else:
                own[cluster.name, name] = _unstated(default, history.topics[cluster.name].get(name))
    sources: dict[TopicKey, list[TopicKey]] = defaultdict(list)
    for flow in flows:
        if all(setting is not facts.MIRROR_SYNC_CONFIGS for setting, _ in flow.values):
            for name in flow.target.topics:
                source = name.removeprefix(flow.prefix)
                is_mirror = name.startswith(flow.prefix) and source in flow.source.topics
                if is_mirror and any(mirrors.may_carry(link, source) for link in flow.link_numbers):
                    sources[flow.target.name, name].append((flow.source.name, source))
    return with_copied_retentions(own, sources)


def with_copied_retentions(
    own: Mapping[TopicKey, Retention], sources: Mapping[TopicKey, Sequence[TopicKey]]
) -> dict[TopicKey, Retention]:
    """Give each mirror the shortest retention that a flow copies to it from one of its `sources`."""
    retentions = dict(own)
    for _ in sources:  # Each round follows one more flow.
        copied = {}
        for mirror, of_mirror in sources.items():
            stated = [retentions[each].milliseconds for each in of_mirror if retentions[each].origin != "brokers"]
            if stated and own[mirror].origin != "design":
                copied[mirror] = Retention(min(stated, key=duration), "flow")
        if copied.items() <= retentions.items():
            break
        retentions |= copied
    return retentions


def _unstated(default: int, earlier: Values | None) -> Retention:
    """Return the retention of a topic for which the design states none. Only the design's own edit shortens it."""
    if earlier is None or earlier["retention_from"] == "brokers":
        return Retention(default, "brokers")
    if earlier["retention_from"] == "design":
        return Retention(default, "earlier")
    return Retention(max(default, earlier["retention"], key=duration), "earlier")
