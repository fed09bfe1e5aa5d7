"""Describes the members and topics of each Kafka cluster, for the analysis of failures.

`clusters` is the entry point. A *member* is one server process, and a `Store` is a topic or the KRaft metadata log.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

from momlint.model.facts.stores import (
    KAFKA_METADATA_LOG,
    MANAGED_KAFKA,
    Cluster,
    ClusterMember,
    Coordinator,
    Store,
    StoreSetting,
    majority,
)
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import node_names
from momlint.model.network.network import Network
from momlint.readers.products.kafka.clustering.topics import ClusterReplication
from momlint.readers.products.kafka.membership import is_server, is_whole
from momlint.readers.products.kafka.model.servers import VOTERS, KafkaServer


def clusters(brokers: Sequence[Broker], network: Network) -> list[Cluster]:
    """Return each cluster that has a server. A cluster that only a mirror names has no known members."""
    mirrors = (broker for broker in brokers if not is_server(broker))
    mirrored = {name for mirror in mirrors for name in node_names(network, mirror)}
    found, replications = [], replications_of(brokers, network)
    for name, group in _servers_by_cluster(brokers, network).items():
        replication = replications[name]
        cluster = _cluster(name, group[0], replication)
        cluster = cluster._replace(
            volatile_coordinator=_volatile_zookeeper(group[0], network),
            coordinator_store=group[0].settings_as(KafkaServer).zookeeper_store,
        )
        # If a mirror's cluster has unknown members, it fails as a whole, like one that has no server.
        is_undivided = network.peers.manifest.declares_failures and not cluster.is_size_known
        if name not in mirrored:
            found.append(cluster)
        elif not is_undivided:
            from momlint.readers.products.kafka.clustering.mirrored_topics import with_mirrors

            found.append(with_mirrors(cluster, replication, network))
    if not mirrored:
        return found
    from momlint.readers.products.kafka.clustering.mirrored_topics import with_copied_retention

    return with_copied_retention(found, replications, network)


def replications_of(brokers: Sequence[Broker], network: Network) -> dict[str, ClusterReplication]:
    """Return the settings and topics of each cluster that has a server, by its name."""
    by_name = _servers_by_cluster(brokers, network)
    servers = (broker.settings_as(KafkaServer) for group in by_name.values() for broker in group)
    uses = Counter(process.name for server in servers for process in server.processes)
    replications = {}
    for name, group in by_name.items():
        members = _members(name, group, uses, network)
        replications[name] = ClusterReplication(
            [broker.settings_as(KafkaServer) for broker in group], members, is_whole(group, network.peers)
        )
    return replications


def _servers_by_cluster(brokers: Sequence[Broker], network: Network) -> dict[str, list[Broker]]:
    by_name: dict[str, list[Broker]] = defaultdict(list)
    for broker in filter(is_server, brokers):
        by_name[network.peers.name(broker.id)].append(broker)
    return by_name


def _volatile_zookeeper(broker: Broker, network: Network) -> Coordinator | None:
    """Return the ZooKeeper of a server, if none of its addresses leads to a container that keeps its data."""
    server = broker.settings_as(KafkaServer)
    if server.is_declared:
        return server.volatile_zookeeper
    described = [network.peers.resolution(broker, address).volatile_coordinator for address in server.coordinators()]
    return described[0] if described and all(described) else None


def _members(cluster: str, brokers: Sequence[Broker], uses: Counter[str], network: Network) -> list[ClusterMember]:
    """Return a member for each process, in their order. A name that several clusters have gets a prefix."""
    members = []
    for broker in brokers:
        server = broker.settings_as(KafkaServer)
        for process in server.processes:
            name = process.name or network.peers.name_of(broker)
            if len(brokers) == len(server.processes) == 1 and not server.is_workload:
                name = cluster
            elif process.name and uses[name] > 1:
                name = f"{cluster}/{name}"
            members.append(
                ClusterMember(
                    name,
                    process.location,
                    data=process.data,
                    changing_name=server.changing_name,
                    holds_nothing=not process.is_broker,
                    runner=broker.id,
                )
            )
    return members


def _cluster(name: str, first: Broker, replication: ClusterReplication) -> Cluster:
    at = first.nodes[0].at
    location = first.file_of(at), at.span
    controllers = _controllers(replication)
    assumes = ["acks-all"]
    service = replication.servers[0].service
    if service is not None:
        assumes.append(MANAGED_KAFKA)
    elif controllers is None:
        uses_zookeeper = any(server.uses_zookeeper for server in replication.servers)
        assumes.append("zookeeper" if uses_zookeeper else "kafka-controllers")
    return Cluster(
        name,
        location,
        nodes=(name,),
        members=tuple(replication.members) or (ClusterMember(name, location, runner=first.id),),
        stores=tuple(replication.declared_stores()),
        own_stores=tuple(filter(None, [replication.offsets_store(), controllers])),
        group_store=replication.offsets_store(),
        transaction_store=replication.transaction_store(),
        default_topic=replication.default_store(),
        is_size_known=replication.is_size_known,
        # A client learns all brokers from any one of them.
        has_shared_address=True,
        advertises_to="kafka",
        assumes=tuple(assumes),
        creates_topics=replication.may_have_other_topics,
        placement=None if service is None else service.placement,
        has_stand_ins=service is not None and service.has_stand_ins,
    )


def _controllers(replication: ClusterReplication) -> Store | None:
    """Return the metadata log of KRaft, unless some of its voters run elsewhere."""
    controllers = [(member, process) for member, process in replication.running if process.is_controller]
    voters = replication.servers[0].get(VOTERS)
    ids = [item.partition("@")[0] for item in voters.items]
    # Some voters run elsewhere if the list has more ids than there are controllers. Without a list, the number of
    # voters is known only if the size of the cluster is.
    if not controllers or len(ids) > len(controllers) or not (ids or replication.is_size_known):
        return None
    voting = [member for member, process in controllers if str(process.node_id) in ids]
    holders = voting if ids and len(voting) == len(ids) else [member for member, _ in controllers]
    copies = len(ids) or len(holders)
    location = voters.location if ids else holders[0].location
    advice = "run {count} controllers"
    if ids:
        advice += f" and list them in `{voters.name}`"
    return Store(
        KAFKA_METADATA_LOG,
        "controllers' log",
        location,
        copies=copies,
        needs=majority(copies),
        holders=tuple(member.name for member in holders),
        copies_setting=StoreSetting(
            location, advice, "a cluster with static voters must be built again to change them"
        ),
        is_majority=True,
        medium="disk",
    )
