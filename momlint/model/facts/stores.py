"""Describes clusters and the stores that they hold. The product readers create these records for the shared checks.

A store is a queue, a stream, a Kafka topic or the backlog of a bridge. None always means that the repository does not
show a value. A single broker that stores messages is a cluster with one member.
"""

from __future__ import annotations

from typing import Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import counted, reworded
from momlint.findings import Span
from momlint.model.facts.backlogs import KEPT, ConfiguredLimit, Durability, QueueLimits
from momlint.model.facts.streams import Consumer, StreamFacts

#: A file and a span in it.
Location: TypeAlias = tuple[str, Span]
#: A kind of failure domain. A machine lies in one zone.
DomainKind: TypeAlias = Literal["machine", "zone"]
#: What a placement rule decides.
PlacementAspect: TypeAlias = Literal["machine", "zone", "drain"]
#: The condition of a proof about a Kafka cluster that a cloud service runs.
MANAGED_KAFKA = "managed-kafka"
#: The name of the store that stands for the quorum of a deployed Kafka cluster's controllers.
KAFKA_METADATA_LOG = "__cluster_metadata"
#: The condition of a proof that takes the servers or the topics of an external Kafka cluster from the design.
EXTERNAL_AS_DESIGNED = "external-as-designed"


class StoreSetting(NamedTuple):
    """The setting that decides a fact, or the location where it would go. `advice` describes the fix.

    The advice for a number contains ``{count}``, which the check replaces. `migration` describes what the change needs
    besides the edit, such as a new queue. It is empty if the edit is enough.
    """

    location: Location
    advice: str = ""
    migration: str = ""
    #: The value as it is written, if the location covers more than that.
    value: str = ""

    def help(self, count: int = 0) -> str:
        """Return the advice for a number, with its migration."""
        advice = self.advice.replace("{count}", str(count))
        return f"{advice}; {self.migration}" if self.migration else advice


class DataFolder(NamedTuple):
    """The folder in which a member keeps its stores."""

    path: str
    setting: StoreSetting
    #: Whether its content outlives the process and its container.
    is_lasting: bool | None = None
    #: A lasting volume that is declared for the broker's data, although the folder is not on it.
    unused_volume: Location | None = None
    #: How to make it persistent, if an operator or a chart mounts its volume.
    mount_advice: str = ""
    #: The image's own ``VOLUME`` that covers this part of the `unused_volume`, if there is one.
    image_volume: str = ""

    @property
    def help(self) -> str:
        """Return how to make it last. No volume can replace ``/``, so that folder must move."""
        if self.path == "/" and self.setting.advice:
            return self.setting.help()
        return self.mount_advice or f"mount a lasting volume at `{self.path}` in the broker's container"


class Coordinator(NamedTuple):
    """A service that keeps the metadata of a cluster, such as ZooKeeper. The members need it to use their data."""

    product: str
    #: Its folders that a new container does not keep. There is at least one.
    lost_folders: tuple[str, ...]
    setting: StoreSetting
    #: Whether it may have several servers, so that one of them can restart empty.
    may_be_replicated: bool


class ClusterMember(NamedTuple):
    """One process of a cluster. `name` is unique in the deployment, and is the name of its pod if it has one."""

    name: str
    location: Location
    #: The broker of the topology that this member is by itself, as a NATS server is. Otherwise it is empty.
    broker: str = ""
    data: DataFolder | None = None
    #: Set if a recreated member gets another node name, and then ignores its data.
    changing_name: StoreSetting | None = None
    #: Whether it holds no messages, as a Kafka controller or a NATS server without JetStream.
    holds_nothing: bool = False
    #: The first labels of its own host names, if they may differ from `name`.
    hosts: tuple[str, ...] = ()
    #: The id of the broker of the network that runs it, if an address of that broker reaches no other's members.
    workload: str = ""
    #: The id of the broker of the network that runs it. The members of one broker have the order of its pods.
    runner: str = ""
    #: Whether it has a tag that JetStream's ``unique_tag`` selects, so that its rack gets one replica of a stream.
    has_unique_tag: bool = False
    #: Its release, if a check depends on it and the files state it.
    release: tuple[int, ...] = ()
    #: The remaining fields are set only in a cluster that a topology file declares.
    votes: bool = False
    site: str | None = None
    zone: str | None = None
    rack: str | None = None
    tags: tuple[str, ...] = ()


class Racks(NamedTuple):
    """How a product learns the racks to which it deals a store's copies in turn.

    `setting` is where the racks are set, or would be. `Store.zones` lists their members, if the files show them.
    """

    setting: StoreSetting
    #: The node label whose value is each member's rack, if the scheduler decides the racks.
    label: str = ""
    #: False if the copies may follow racks that the files do not show.
    is_known: bool = True


class Store(NamedTuple):
    """A place that keeps messages. `noun` names its kind in a message, such as ``quorum queue``.

    It has `copies` on different members among `holders`, and a write needs `needs` of those copies.
    """

    name: str
    noun: str
    location: Location
    #: The broker of the topology under which a requirement names it. It is empty if any of the cluster's does.
    node: str = ""
    copies: int | None = 1
    needs: int | None = 1
    #: The names of the members that may hold a copy. None stands for all members that hold messages.
    holders: tuple[str, ...] | None = None
    copies_setting: StoreSetting | None = None
    #: Set if the user chooses `needs`. Otherwise `needs` is a majority or a single copy, depending on `is_majority`.
    needs_setting: StoreSetting | None = None
    is_majority: bool = False
    #: The number of copies that the configuration states, if the product refuses that many or makes fewer.
    #: A store that the product refuses has 0 `copies`, or more than it has holders.
    requested_copies: int | None = None
    #: Whether the product creates it by itself, and no file states its number of copies.
    is_implicit: bool = False
    #: An ``erased`` store is on disk, but the broker deletes its messages whenever it starts.
    medium: Literal["disk", "memory", "erased"] | None = None
    medium_setting: StoreSetting | None = None
    #: Set if the product writes to disk only at intervals, so that a crash loses the latest messages.
    save_interval: StoreSetting | None = None
    #: Set if it holds its latest messages only in the process until a save, and each stop kills that process.
    killed_unsaved: StoreSetting | None = None
    #: The ids of the topology's links that keep their messages in it, or that cannot deliver without it.
    links: tuple[str, ...] = ()
    #: Whether every message with the topic `name` is written to it, as to a Kafka topic.
    is_topic: bool = False
    #: The `needs` that the configuration states, if the product caps it at `copies`. It applies once there are more.
    requested_needs: int | None = None
    #: The most copies that the product allows.
    max_copies: int | None = None
    #: Divides `holders` into groups of which each holds at most one copy. It is empty if there is no such rule.
    #: With `racks`, there may be more copies than groups, and each group gets its turn before any gets another copy.
    zones: tuple[tuple[str, ...], ...] = ()
    #: Its own folder, if it is not in the members' `data`.
    folder: DataFolder | None = None
    #: Set if it belongs to a client id that changes when a container is recreated. No client then reads it again.
    changing_client_id: StoreSetting | None = None
    #: Whether it takes the messages that arrive after a restart, before its subscribers have reconnected.
    until_reconnected: Durability = KEPT
    #: Whether it only stands for the members that its `links` need, as an address does. A restart loses nothing in it.
    holds_nothing: bool = False
    #: Why it may exist although the product refuses its declaration, as a clause that follows "unless".
    doubt: str = ""
    #: Whether a mirror ends if the product refuses it.
    ends_mirror: bool = False
    #: Set if the product can deal its copies to racks.
    racks: Racks | None = None
    #: The `holders` of each partition, if the configuration assigns different ones.
    partitions: tuple[tuple[str, ...], ...] = ()
    #: How many messages it keeps and for how long, if momlint reads that for its product.
    limits: QueueLimits | None = None
    #: A number of messages that the files state, if momlint does not read all its `limits`.
    stated_capacity: ConfiguredLimit | None = None
    #: Whether it keeps the messages that it has acknowledged, apart from its `limits` and the loss of its copies.
    acknowledged: Durability = KEPT
    #: The copies to which its cluster grows it after its creation. It is 0 if the cluster does not.
    grows_to: int = 0
    #: Set for a deployed JetStream stream, and for the node of subscribers that read such streams.
    stream: StreamFacts | None = None
    consumer: Consumer | None = None
    #: The AMQP filters of the topics whose subscribers may read this queue, if a design names only their broker.
    subscribed: tuple[str, ...] = ()


class AffinityRule(NamedTuple):
    """A required affinity or anti-affinity term of the members `owners`. Its selector matches the members `matched`."""

    domain: DomainKind
    owners: tuple[str, ...]
    matched: tuple[str, ...]
    location: Location
    #: The number of matched pods that are not members.
    other_pods: int = 0


class SpreadRule(NamedTuple):
    """A hard spread constraint of the members `owners`. It counts the members `matched`, and `other_pods` more pods.

    It does not restrict a matched member that is not an owner. Equal constraints of several pod templates are one rule.
    """

    domain: DomainKind
    owners: tuple[str, ...]
    matched: tuple[str, ...]
    location: Location
    max_skew: int = 1
    min_domains: int | None = None
    other_pods: int = 0


class Pin(NamedTuple):
    """Restricts each of `members` to the domains that are named in `values`."""

    domain: DomainKind
    members: tuple[str, ...]
    values: tuple[str, ...]
    location: Location


class DisruptionBudget(NamedTuple):
    """Allows `evictions` pods to be down at once, among `members` and `other_pods` more pods."""

    name: str
    members: tuple[str, ...]
    evictions: int
    #: The advice sets the number of evictions to ``{count}``.
    setting: StoreSetting
    other_pods: int = 0
    #: Whether an operator or a chart creates it.
    is_generated: bool = False


class PlacementNote(NamedTuple):
    """A setting that concerns `aspects` of some members. `reason` is a clause, such as "the rule is only preferred"."""

    aspects: tuple[PlacementAspect, ...]
    members: tuple[str, ...]
    location: Location
    reason: str
    advice: str = ""


class MemberTemplate(NamedTuple):
    """Members with one pod template. `location` is their number of replicas. Each advice gives the YAML of a rule."""

    members: tuple[str, ...]
    location: Location
    machine_advice: str = ""
    zone_advice: str = ""
    drain_advice: str = ""


class Placement(NamedTuple):
    """The rules by which Kubernetes schedules and evicts the members of a cluster. They use the members' names."""

    templates: tuple[MemberTemplate, ...] = ()
    #: No owner shares a domain with another matched member.
    anti_affinities: tuple[AffinityRule, ...] = ()
    #: Each owner shares a domain with a matched member. These selectors match no other pods.
    affinities: tuple[AffinityRule, ...] = ()
    spreads: tuple[SpreadRule, ...] = ()
    pins: tuple[Pin, ...] = ()
    budgets: tuple[DisruptionBudget, ...] = ()
    #: Set if an evicted member stops only when each of its stores has a spare copy.
    stop_hook: Location | None = None
    #: The rules that guarantee nothing, such as preferences and selectors that miss the members.
    weak_rules: tuple[PlacementNote, ...] = ()
    #: The settings that may add rules. A rule that may not apply is listed only here.
    unknowns: tuple[PlacementNote, ...] = ()


class PlacedPods(NamedTuple):
    """The ids of the pods that a broker stands for, and the rules of their templates. The rules use the same ids."""

    pods: tuple[str, ...]
    rules: tuple[Placement, ...]


class Cluster(NamedTuple):
    """Members that share their stores. `nodes` are the brokers of the topology that the cluster runs."""

    name: str
    location: Location
    nodes: tuple[str, ...]
    members: tuple[ClusterMember, ...]
    stores: tuple[Store, ...] = ()
    #: The stores of the product itself, which every other store needs: Kafka's offsets, or JetStream's meta group.
    own_stores: tuple[Store, ...] = ()
    #: The vote without which the working members serve no client, such as that of RabbitMQ's ``pause_minority``.
    quorum: Store | None = None
    #: Set if every topic is a store. It describes the topics that `stores` does not list.
    default_topic: Store | None = None
    #: Where messages wait for a subscriber that names no queue. It counts for restarts only.
    subscriber_store: Store | None = None
    #: Whether `members` is complete. If not, the cluster may have more.
    is_size_known: bool = True
    #: Whether its clients use one address for all members, and so move to a working member by themselves.
    has_shared_address: bool = False
    #: The conditions under which its stores behave as stated, as `momlint.findings.verdict.Assumption` names them.
    assumes: tuple[str, ...] = ()
    #: Pairs each idle node of a backup with the active node that it stands in for. Both have the same clients.
    standbys: tuple[tuple[str, str], ...] = ()
    #: The protocol whose clients learn the addresses of all members from any one, if there is such a protocol.
    advertises_to: str = ""
    #: False if a topic exists only once something declares it, and the names of all declared topics are known.
    creates_topics: bool = True
    #: The store that a client needs to join a group, and the one that it needs for transactions.
    group_store: Store | None = None
    transaction_store: Store | None = None
    #: Describes a queue or stream that only an application declares, if its place is known.
    undeclared_store: Store | None = None
    #: Set if no server of its coordinator keeps its data.
    volatile_coordinator: Coordinator | None = None
    #: The metadata in its coordinator, if the same Kubernetes cluster runs a known number of those servers.
    coordinator_store: Store | None = None
    #: The votes that a backup needs to replace the first member. Its `holders` are members of other clusters.
    failover_vote: Store | None = None
    #: None unless Kubernetes or a managed service runs its members.
    placement: Placement | None = None
    #: Whether `members` only stand for the holders of a topic, because a managed service does not show its brokers.
    has_stand_ins: bool = False
    #: Whether no file shows it, so that its members and topics are those of the design.
    is_external: bool = False
    #: Its ``routing.product``, if a topology file declares it (see `momlint.model.facts.designed_stores`).
    product: str = ""
    #: Whether the topology file that declares it accepts its loss, also in a scenario.
    is_unprotected: bool = False
    #: Whether a design with zones writes it as one broker, and gives it none.
    is_outside_zones: bool = False
    #: What its product calls a member.
    server_noun: str = "broker"
    #: Whether an MQTT cluster keeps a session, with its waiting messages, on one member or on several.
    sessions: Literal["local", "replicated"] | None = None
    #: The replicas of each replicated session, if the files state their number.
    session_replicas: Store | None = None
    #: The conditions under which a link that one member runs moves to another when that member fails.
    moving_links_assume: tuple[str, ...] = ()

    @property
    def is_designed(self) -> bool:
        """Return whether a topology file declares it. Its `stores` then have the keys of the entries of ``topics``."""
        return bool(self.product)

    @property
    def is_plain_broker(self) -> bool:
        """Return whether it is a deployed server that runs alone. A single Kafka broker still forms a cluster."""
        return len(self.members) == 1 and self.is_size_known and not self.is_designed and self.default_topic is None

    def holders_of(self, store: Store) -> tuple[ClusterMember, ...]:
        """Return the members that may hold a copy of a store."""
        if store.holders is None:
            return tuple(member for member in self.members if not member.holds_nothing)
        holders = set(store.holders)
        return tuple(member for member in self.members if member.name in holders)


def replica_count(copies: int) -> str:
    """Word a number of copies for a finding."""
    return reworded(counted(copies, "replica"), counted(copies, "copy", "copies"))


def server_count(members: int, noun: str = "broker") -> str:
    """Word a number of members for a finding."""
    return reworded(counted(members, noun), counted(members, "member"))


def majority(copies: int) -> int:
    """Return the number of copies that a Raft group of this size needs."""
    return copies // 2 + 1
