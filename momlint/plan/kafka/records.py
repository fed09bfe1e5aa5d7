"""Defines the parts of a `KafkaPlan`, and the `History` of what earlier runs of ``render`` have given its clusters.

`InternalTopics` has the replicas of the topics that Kafka and MirrorMaker create for themselves. Such a topic must
survive every failure that a required topic of its cluster survives.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.findings import Place
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import settings as facts
from momlint.model.facts.backlogs import Amount
from momlint.model.facts.settings import ProductSetting
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.covering import is_filter
from momlint.model.topology.resolved import Link, Topic
from momlint.model.topology.tolerated import Tolerate
from momlint.model.topology.topic_configs import Config
from momlint.model.written_files import RecordedPlan, Values
from momlint.plan.design import Server
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder
from momlint.prove.stores.outages import Outage, placement_of, stopping_failure

#: The kinds of items. A server has the name of its host.
CLUSTER: Final = "cluster"
SERVER: Final = "server"
TOPIC: Final = "topic"
FLOW: Final = "flow"
ACL: Final = "ACL"


class Replication(NamedTuple):
    """The replicas of a topic, and the number of them that a write needs."""

    replicas: int
    minimum: int


UNREPLICATED: Final = Replication(1, 1)


class Value(NamedTuple):
    """The planned value of a setting."""

    setting: ProductSetting
    value: str | int


@dataclass(slots=True)
class PlannedTopic:
    """A topic of one cluster, which `entry` needs. If `name` is a filter, it stands for all topics that match."""

    name: str
    entry: Topic
    replication: Replication
    #: Whether an entry states its replication, and whether equally narrow entries disagree on it.
    is_stated: bool = False
    is_ambiguous: bool = False
    #: Whether producers write to it in normal operation, after a failover, and whether a flow does.
    is_published: bool = False
    is_taken_over: bool = False
    is_mirror: bool = False
    #: Whether a link that the files leave out fills it. The program behind that link is a producer like any other.
    has_foreign_link: bool = False
    #: The longest ``max_outage`` for which its records wait for a flow or a subscriber, in seconds.
    outage: Amount = 0
    waits_for_subscriber: bool = False
    #: Its ``retention.ms``, in seconds. None leaves the brokers' value.
    retention: Amount | None = None
    #: The entry that states its ``partitions``, or those of the topic that it mirrors.
    partitioned_by: Topic | None = None
    #: The settings that its ``config``, or that of its source, gives it. A ``retention.ms`` there equals `retention`.
    config: Config = field(default_factory=dict)
    #: Whether that retention is higher than the stated one, because a link of this mirror needs that.
    is_retention_raised: bool = False

    @property
    def partitions(self) -> int:
        """Return the number of its partitions."""
        return (self.partitioned_by and self.partitioned_by.partitions) or 1

    @property
    def is_wildcard(self) -> bool:
        """Return whether `name` is a filter, so that the topics cannot be created in advance."""
        return is_filter(self.name, "kafka")


class PlannedServer(NamedTuple):
    """One process of a cluster. A cluster that the design writes as one broker may have several."""

    name: str
    host: str
    #: Its entry in the design.
    written: Server
    is_broker: bool = True
    is_controller: bool = True
    rack: str | None = None


@dataclass(slots=True)
class PlannedCluster:
    """A broker of the design. Its `name` is its alias in MirrorMaker."""

    name: str
    place: Place
    servers: list[PlannedServer]
    topics: dict[str, PlannedTopic]
    #: Whether the design lists its servers. Otherwise the plan chooses their number, and the verdict cannot rely on it.
    has_members: bool
    is_external: bool
    #: The replication of the topics on its routes, each with the ``tolerate`` of its entry.
    required: Collection[tuple[Replication, Tolerate | None]]
    #: Whether a required route begins at it, and whether one ends at it.
    has_producers: bool
    has_consumers: bool
    #: The longest ``max_outage`` that covers its consumers, in seconds.
    consumer_outage: Amount
    #: The settings that all its servers have.
    values: list[Value] = field(default_factory=list)
    #: The replicas of MirrorMaker's own topics in it.
    mirror_maker_replicas: int = 1
    #: The replication of automatically created topics.
    defaults: Replication = UNREPLICATED
    #: A wildcard whose replication `defaults` cannot provide, because other topics need another default.
    unserved_wildcard: PlannedTopic | None = None
    #: The members that the design makes controllers, and that join the running cluster as brokers only.
    non_voters: list[PlannedServer] = field(default_factory=list)

    @property
    def brokers(self) -> list[PlannedServer]:
        """Return the servers that hold topics."""
        return [server for server in self.servers if server.is_broker]

    @property
    def wildcards(self) -> list[PlannedTopic]:
        """Return the topics whose names are filters."""
        return [topic for topic in self.topics.values() if topic.is_wildcard]

    @property
    def created_wildcards(self) -> list[PlannedTopic]:
        """Return the wildcards whose topics a producer creates, by writing to them."""
        return [
            topic for topic in self.wildcards if topic.is_published or topic.is_taken_over or topic.has_foreign_link
        ]

    @property
    def creates_topics(self) -> bool:
        """Return whether producers need the brokers to create topics, because the design does not name them all."""
        return bool(self.created_wildcards)

    @property
    def default_partitions(self) -> int:
        """Return the partitions of the topics that producers create."""
        return max((topic.partitions for topic in self.created_wildcards), default=1)


class TopicExpression(NamedTuple):
    """A filter of a link as it is `written`, and as the regular expression that MirrorMaker takes."""

    written: str
    expression: str
    place: Place


@dataclass(slots=True)
class PlannedFlow:
    """One direction of a link, or of several parallel `links`."""

    links: list[Link]
    #: Their positions among the links of the topology.
    link_numbers: list[int]
    source: PlannedCluster
    target: PlannedCluster
    #: Whether a required route takes it.
    is_on_route: bool
    #: Its ``topics`` and its ``topics.exclude``. MirrorMaker has a default for an empty list.
    allowed: list[TopicExpression]
    denied: list[TopicExpression]
    #: The settings that take the prefix ``source->target.`` in a file with several flows.
    values: list[Value]
    workers: int
    #: The topics at its source that it carries on a durable route, each with whether it is a mirror itself.
    durable_topics: dict[str, bool]

    @property
    def name(self) -> str:
        """Return its name in MirrorMaker."""
        return f"{self.source.name}->{self.target.name}"

    @property
    def keeps_names(self) -> bool:
        """Return whether it has the identity policy."""
        return self.links[0].kind == "identity"

    @property
    def prefix(self) -> str:
        """Return what it adds to the name of a topic."""
        return "" if self.keeps_names else f"{self.source.name}."

    @property
    def offset_syncs_topic(self) -> str:
        """Return the name of its own topic at the source."""
        return f"mm2-offset-syncs.{self.target.name}.internal"

    @property
    def offset_syncs_topic_at_target(self) -> str:
        """Return the name of that topic under ``offset-syncs.topic.location: target``."""
        return f"mm2-offset-syncs.{self.source.name}.internal"

    @property
    def checkpoints_topic(self) -> str:
        """Return the name of the topic with its translated offsets."""
        return f"{self.source.name}.checkpoints.internal"

    @property
    def mirror_replicas(self) -> int:
        """Return the replicas of the mirrors that it creates."""
        return next(int(value) for setting, value in self.values if setting is facts.MIRROR_REPLICAS)

    @property
    def group(self) -> str:
        """Return the name of its workers' group."""
        return f"{self.source.name}-mm2"

    @property
    def worker_topics(self) -> list[str]:
        """Return the names of the topics with its workers' offsets and status."""
        return [f"mm2-{use}.{self.source.name}.internal" for use in ("offsets", "status")]

    @property
    def config_topics_prefix(self) -> str:
        """Return the start of the names of the topics with its workers' tasks. Each version of a flow has its own."""
        return f"mm2-configs.{self.source.name}.internal"


class KafkaPlan(NamedTuple):
    """The clusters and flows to deploy. `clusters` has the order of the topology's brokers."""

    clusters: list[PlannedCluster]
    flows: list[PlannedFlow]


def item_name(cluster: str, name: str) -> str:
    """Return the name of the item for a topic or an ACL. No cluster has a slash in its name."""
    return f"{cluster}/{name}"


class History:
    """The earlier items, including the retired ones. Each mapping has the name of a cluster as its key."""

    def __init__(self, earlier: RecordedPlan) -> None:
        self.topics = by_cluster(earlier.get(TOPIC, {}))
        #: The topics that have had a ``config``.
        self.configured = {
            cluster: [name for name, values in topics.items() if "config" in values or "removed" in values]
            for cluster, topics in self.topics.items()
        }
        self.voters: dict[str, list[str]] = {
            name: values["voters"] for name, values in earlier.get(CLUSTER, {}).items()
        }
        self.acls = by_cluster(earlier.get(ACL, {}))
        self.servers: dict[str, dict[str, Values]] = defaultdict(dict)
        for host, values in earlier.get(SERVER, {}).items():
            self.servers[values["cluster"]][host] = values


def by_cluster(items: Mapping[str, Values]) -> dict[str, dict[str, Values]]:
    """Return the items with an `item_name` by its two parts. A cluster without any has an empty mapping."""
    grouped: dict[str, dict[str, Values]] = defaultdict(dict)
    for key, values in items.items():
        cluster, _, name = key.partition("/")
        grouped[cluster][name] = values
    return grouped


def changed_values(values: Iterable[Value]) -> list[Value]:
    """Return the values that differ from their defaults."""
    return [value for value in values if str(value.value) != str(value.setting.default)]


class InternalTopics:
    """Chooses the replication of one cluster's internal topics.

    `required` has the replication and the ``tolerate`` of each required topic there. `example` is any of them.
    """

    def __init__(
        self,
        finder: RouteFinder,
        cluster: Cluster,
        example: Store,
        required: Collection[tuple[Replication, Tolerate | None]],
    ) -> None:
        self._placement = placement_of(cluster, example._replace(holders=None, partitions=()))
        self._most_replicas = max((replication.replicas for replication, _ in required), default=1)
        self._outages: list[Outage] = []
        for replication, tolerate in required:
            self._outages += (outage for outage in finder.outages(tolerate) if self._survives(replication, outage))

    def nearest(self, present: Replication) -> Replication:
        """Return the replication closest to `present` that survives. Add replicas before lowering the minimum."""
        fewest = min(present.replicas, self._placement.room)
        most = max(fewest, self._most_replicas)
        for minimum in range(present.minimum, 0, -1):
            for replicas in range(max(fewest, minimum), most + 1):
                replication = Replication(replicas, minimum)
                if all(self._survives(replication, outage) for outage in self._outages):
                    return replication
        return Replication(most, 1)

    def _survives(self, replication: Replication, outage: Outage) -> bool:
        return stopping_failure(self._placement, replication.replicas, replication.minimum, outage) is None


def deployed_transaction_settings(finder: RouteFinder, routes: Sequence[RouteEnds]) -> Iterator[tuple[Setting, bool]]:
    """Yield the replication that the transaction log of each deployed cluster lacks. Raises `TooLarge`.

    Each setting comes with whether the files leave it at its default.
    """
    clusters = finder.net.topology.clusters
    required: dict[int, dict[tuple[Replication, Tolerate | None], Store]] = defaultdict(dict)
    for ends in routes:
        for number, store, _ in finder.stores.written(ends.requirement):
            cluster = clusters[number]
            has_producers = any(finder.net.names[broker] in cluster.nodes for broker in ends.requirement.publishers)
            if has_producers and cluster.is_size_known and store.copies and store.needs:
                required[number][Replication(store.copies, store.needs), ends.tolerate] = store
    replicas_setting, minimum_setting = facts.KAFKA_TRANSACTIONS
    assert minimum_setting is not None
    for number, stores in required.items():
        cluster = clusters[number]
        log = cluster.transaction_store
        if log is not None and log.copies is not None and log.needs is not None:
            stated = Replication(log.requested_copies or log.copies, log.requested_needs or log.needs)
            needed = InternalTopics(finder, cluster, next(iter(stores.values())), stores).nearest(stated)
            brokers = SettingScope("broker", (cluster.name,))
            for setting, value, present in zip((replicas_setting, minimum_setting), needed, stated, strict=True):
                yield from ((each, present == setting.default) for each in setting.needed(brokers, value, present))
