"""States how each product replicates a topic, for the clusters that a topology file declares."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.model.facts.stores import Cluster, ClusterMember, Location, Racks, Store, StoreSetting, majority
from momlint.model.facts.streams import StoredSubject


class Clustering(NamedTuple):
    """The rules of one product's clusters. The nouns name a store, the vote that it needs, and a voter."""

    store_noun: str
    quorum_noun: str
    voter_noun: str
    #: The keys of members and of topics that only some products have.
    keys: tuple[str, ...] = ()
    #: The copies of an entry without ``replicas``. With None, it has no store.
    default_copies: int | None = 1
    max_copies: int | None = None
    #: Whether it refuses to create a store with more copies than holders. Otherwise it makes fewer.
    refuses_excess: bool = True
    #: Whether a rack may hold several copies, which the racks get in turn.
    deals_to_racks: bool = False
    #: Whether all readers of a topic share one store.
    shares_topics: bool = False
    #: Whether a write fails if the store of any other subscriber of the message has stopped.
    writes_to_all: bool = False
    #: Whether the links from one cluster to another copy nothing once any topic that they write has stopped.
    shares_flows: bool = False
    #: Whether one cluster stores a topic for all that gateways join (see `momlint.model.facts.streams`).
    has_origins: bool = False
    #: Whether the clients of a design's cluster may use any of its servers, which are separate brokers in a deployment.
    has_interchangeable_servers: bool = False
    #: Whether a cluster without its quorum still forwards the messages that it does not store.
    forwards_without_quorum: bool = False
    #: Whether a store drops a message after too many redeliveries, by default.
    limits_deliveries: bool = False
    #: Whether the check of a design's files can take the members and stores of an external cluster from the design.
    #: That is sound only if no file decides which members a link or client reaches, or how the stores are replicated.
    #: A RabbitMQ upstream lists its URIs and its ``queue-type``, and a NATS leaf node lists its URLs.
    has_external_members: bool = False
    #: The conditions of a proof about any cluster, and about one with links.
    assumes: tuple[str, ...] = ()
    links_assume: tuple[str, ...] = ()
    #: See `Cluster.moving_links_assume`.
    moving_links_assume: tuple[str, ...] = ()


CLUSTERING: Final[Mapping[str, Clustering]] = {
    "kafka": Clustering(
        "topic",
        "controller quorum",
        "controller",
        keys=("rack", "roles", "min_insync_replicas", "partitions", "config"),
        deals_to_racks=True,
        shares_topics=True,
        shares_flows=True,
        has_external_members=True,
        assumes=("acks-all", "topics-as-designed"),
        links_assume=("mirror-workers",),
    ),
    "nats": Clustering(
        "stream",
        "JetStream meta group",
        "server",
        keys=("rack", "placement"),
        default_copies=None,
        max_copies=5,
        has_origins=True,
        has_interchangeable_servers=True,
        forwards_without_quorum=True,
    ),
    "rabbitmq": Clustering(
        "quorum queue",
        "metadata store",
        "node",
        refuses_excess=False,
        writes_to_all=True,
        limits_deliveries=True,
        assumes=("nodes-joined",),
        links_assume=("queues-as-designed",),
        moving_links_assume=("links-move",),
    ),
}
_NO_CLUSTERS: Final = Clustering("", "", "")


def clustering_of(product: str | None) -> Clustering:
    """Return the rules of a product's clusters. Without a row, each optional fact has its default."""
    return CLUSTERING.get(product or "", _NO_CLUSTERS)


#: The first release of Kafka that caps ``min.insync.replicas`` at the replication factor.
CAPS_MINIMUM_FROM: Final = (3, 7)
#: The key in `Topology.entry_stores` of the topics that only ``publications`` declares.
WITHOUT_ENTRY: Final = ""


class EntryStore(NamedTuple):
    """What the entry of ``topics`` with the key `name` states about its stores."""

    name: str
    location: Location
    replicas: int
    min_insync_replicas: int
    replicas_location: Location
    min_insync_location: Location
    #: The names of the brokers of its own publishers. For a JetStream origin, also that of its ``placement``.
    publishers: frozenset[str] = frozenset()
    #: Whether it has ``replicas``.
    is_stated: bool = False
    #: The subject of a JetStream origin. A NATS entry without publishers has none, and declares only a source.
    stream: StoredSubject | None = None
    placement: str = ""
    placement_location: Location | None = None


def stored_subject(entries: Iterable[EntryStore]) -> StoredSubject | None:
    """Return the subject whose JetStream origins are among some stores."""
    return next((entry.stream for entry in entries if entry.stream is not None), None)


def different_numbers(entry_stores: Mapping[str, Iterable[EntryStore]]) -> list[EntryStore]:
    """Return one store for each pair of ``replicas`` and ``min_insync_replicas`` in `Topology.entry_stores`."""
    examples: dict[tuple[int, int], EntryStore] = {}
    for entries in entry_stores.values():
        for entry in entries:
            examples.setdefault((entry.replicas, entry.min_insync_replicas), entry)
    return [*examples.values()]


def store_at(cluster: Cluster, entry: EntryStore) -> Store:
    """Return the store of an entry at a declared cluster."""
    rules = CLUSTERING[cluster.product]
    holders = [member for member in cluster.members if not member.holds_nothing]
    copies = entry.replicas
    if not (rules.refuses_excess and cluster.name in entry.publishers):
        copies = min(copies, len(holders))
    needs = majority(copies)
    needs_setting = None
    if "min_insync_replicas" in rules.keys:
        needs = min(entry.min_insync_replicas, copies)
        needs_setting = StoreSetting(entry.min_insync_location, "set `min_insync_replicas: {count}`")
    if rules.max_copies is not None and copies > rules.max_copies:
        copies = 0
    return Store(
        name=entry.name,
        noun=rules.store_noun,
        location=entry.location,
        node=cluster.name,
        copies=copies,
        needs=needs,
        copies_setting=StoreSetting(entry.replicas_location, "set `replicas: {count}`"),
        needs_setting=needs_setting,
        is_majority=needs_setting is None,
        requested_copies=entry.replicas if entry.replicas != copies else None,
        requested_needs=entry.min_insync_replicas if entry.min_insync_replicas > needs else None,
        medium="disk",
        is_topic=True,
        max_copies=rules.max_copies,
        zones=_racks_of(holders),
        racks=Racks(StoreSetting(holders[0].location, "set `rack`")) if rules.deals_to_racks else None,
    )


def _racks_of(holders: Sequence[ClusterMember]) -> tuple[tuple[str, ...], ...]:
    racks: dict[str, list[str]] = {}
    for member in holders:
        if member.rack is not None:
            racks.setdefault(member.rack, []).append(member.name)
    return tuple(map(tuple, racks.values()))


def quorum_of(product: str, voters: Sequence[ClusterMember]) -> Store:
    """Return the vote that each store needs. In a supercluster, the `voters` belong to several clusters."""
    return Store(
        name="",
        noun=CLUSTERING[product].quorum_noun,
        location=voters[0].location,
        copies=len(voters),
        needs=majority(len(voters)),
        holders=tuple(member.name for member in voters),
        is_majority=True,
        medium="disk",
    )
