"""Describes the stores of linked Artemis brokers, and assigns the backups to their primaries.

Each member of a symmetric cluster has its own store. A backup with a shared store waits for the lock of its own store.
A replicating backup takes any primary of its cluster that has no backup, and that has its ``group-name`` if it sets
one.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.model.facts.stores import Cluster, StoreSetting
from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.clusters import location_of
from momlint.model.network.network import Link, Network
from momlint.readers.products.artemis.model import DISCOVERY, HaPolicy, server_of
from momlint.readers.products.journals import Clusters, FailoverGroup, Journal, JournalHost, LinkFailover, StoredQueue


def clusters(brokers: Sequence[Broker], network: Network) -> Iterator[Cluster]:
    """Yield a cluster for each primary with its backups, and for each other broker."""
    builder = Clusters(network, LinkFailover(_has_same_link, _finds_backup))
    for group in groups_of(brokers):
        # A path through several brokers has backlogs at all of them, and the link names only its ends.
        yield builder.describe(group, [*_queues(group.hosts[0].broker)], lambda link: not link.route.cuts, {})


def _queues(broker: Broker) -> Iterator[StoredQueue]:
    for name, queue in server_of(broker).declared_queues.items():
        location = location_of(broker, queue.at)
        if queue.is_durable is None:
            yield StoredQueue("", name, location, Journal(location))
        elif queue.is_durable:
            yield StoredQueue("", name, location)
        else:
            setting = StoreSetting(location, "set `durable` to `true`", "drain the queue before the broker restarts")
            yield StoredQueue("", name, location, Journal(location, "memory", setting))


def _has_same_link(backup: Broker, link: Link) -> bool:
    """Return whether a backup declares a link too. The links of a cluster connection need no declaration."""
    declared = server_of(link.owner).traffic.get(link.route.at, frozenset())
    return declared <= frozenset().union(*server_of(backup).traffic.values())


def _finds_backup(link: Link) -> bool:
    following = server_of(link.owner).following
    return any(address.path == DISCOVERY or address.at in following for address in link.route.addresses())


def groups_of(brokers: Sequence[Broker]) -> Iterator[FailoverGroup]:
    """Yield each primary with its backups, and each other broker alone."""
    pairing = Pairing(brokers)
    by_id = {broker.id: broker for broker in brokers}
    for broker in brokers:
        if broker.id in pairing.primaries:  # It is a backup.
            continue
        policy = server_of(broker).ha_policy
        if backups := pairing.backups.get(broker.id):
            yield _pair(broker, [by_id[backup.id] for backup in backups], brokers)
        elif policy is not None and not policy.replicates and len(_host(broker).replicas) > 1:
            # Replicas that share one store are each other's backups.
            host = _host(broker)
            yield FailoverGroup([host], copies=len(host.replicas) if _journal(broker).identity else 1)
        else:
            is_uncertain = broker.id in pairing.uncertain or _may_have_partner(broker)
            yield FailoverGroup([_host(broker)], copies=None if is_uncertain else 1)


def _may_have_partner(broker: Broker) -> bool:
    """Return whether a broker without a known partner may have one that the input does not show."""
    server = server_of(broker)
    if server.ha_policy is None:
        return False
    if server.ha_policy.replicates:
        return bool(server.cluster_id) and (server.has_outside_seeds or not broker.project)
    return _journal(broker).may_be_mounted


class Pairing:
    """The backups of each primary by its id, and the ids of the primaries that may have one."""

    def __init__(self, brokers: Sequence[BrokerView]) -> None:
        self.backups: dict[str, list[BrokerView]] = defaultdict(list)
        capable = [broker for broker in brokers if server_of(broker).ha_policy and _journal(broker).medium != "memory"]
        self.uncertain = {broker.id for broker in capable if _policy(broker).is_colocated}
        capable = [broker for broker in capable if broker.id not in self.uncertain]
        primaries = [broker for broker in capable if not _policy(broker).is_backup]
        self._join_locked([broker for broker in primaries if not _policy(broker).replicates])
        primaries = [broker for broker in primaries if not any(broker in others for others in self.backups.values())]
        by_choice: dict[tuple[BrokerView, ...], list[BrokerView]] = defaultdict(list)
        for broker in capable:
            if _policy(broker).is_backup:
                candidates = tuple(primary for primary in primaries if _may_pair(primary, broker))
                by_choice[candidates].append(broker)
        for choice in sorted(by_choice, key=len):
            self._assign(choice, by_choice[choice])
        #: The id of the primary of each backup, by the backup's id.
        self.primaries = {backup.id: id_ for id_, backups in self.backups.items() for backup in backups}

    def _join_locked(self, primaries: Sequence[BrokerView]) -> None:
        """Treat a primary as a backup if an earlier primary uses the same store, and so holds its lock."""
        first_users: dict[tuple[str, str], BrokerView] = {}
        for broker in primaries:
            if not _journal(broker).identity:
                continue
            first = first_users.setdefault((broker.project, _journal(broker).identity), broker)
            if first is not broker:
                self.backups[first.id].append(broker)

    def _assign(self, primaries: Sequence[BrokerView], backups: Sequence[BrokerView]) -> None:
        """Distribute backups that can each take any of the primaries."""
        free = [primary for primary in primaries if primary.id not in self.backups] or primaries
        is_ambiguous = len(free) > len(backups) or (len(free) > 1 and not _policy(backups[0]).replicates)
        # A backup that scales down moves its messages to another broker, and serves no client.
        if is_ambiguous or any(_policy(backup).scales_down for backup in backups):
            self.uncertain.update(primary.id for primary in free)
            return
        if free:
            for number, backup in enumerate(backups):
                self.backups[free[number % len(free)].id].append(backup)


def _may_pair(primary: BrokerView, backup: BrokerView) -> bool:
    """Return whether a backup can take over from a primary: they replicate in one cluster, or may share a store."""
    primary_policy, backup_policy = _policy(primary), _policy(backup)
    if primary_policy.replicates != backup_policy.replicates:
        return False
    cluster, other_cluster = server_of(primary).cluster_id, server_of(backup).cluster_id
    if backup_policy.replicates:
        is_same_kind = primary_policy.has_lock_manager == backup_policy.has_lock_manager
        return (
            is_same_kind
            and bool(cluster)
            and cluster == other_cluster
            and backup_policy.group in ("", primary_policy.group)
        )
    journal, other = _journal(primary), _journal(backup)
    if journal.identity and journal.identity == other.identity:
        return journal.is_in_database or primary.project == backup.project
    # Without a common identity, the brokers can share a store only through a mount that the repository does not show.
    if not (journal.folder and other.folder and journal.may_be_mounted and other.may_be_mounted):
        return False
    if journal.identity and other.identity and not journal.is_in_database:
        return False
    return cluster == other_cluster and journal.folder.path == other.folder.path


def _pair(primary: Broker, backups: Sequence[Broker], brokers: Sequence[Broker]) -> FailoverGroup:
    """Describe a primary and its backups: the number of copies of the journal, and what a failover assumes."""
    hosts = [_host(broker) for broker in (primary, *backups)]
    if not _policy(primary).replicates:
        identities = {_journal(host.broker).identity for host in hosts}
        is_shown = len(identities) == 1 and all(identities)
        return FailoverGroup(
            hosts, sum(max(len(host.replicas), 1) for host in hosts), () if is_shown else ("shared-store",)
        )
    if _policy(primary).has_lock_manager:
        return FailoverGroup(hosts, 2, ("backup-in-sync", "lock-manager"))
    # Without a lock manager, the other active brokers of the cluster vote on a failover.
    servers = (server_of(broker) for broker in brokers if broker is not primary)
    cluster = [server for server in servers if server.cluster_id == server_of(primary).cluster_id]
    voters = sum(max(len(server.replicas), 1) for server in cluster if server.backup is None)
    is_cluster_known = not any(server.has_outside_seeds for server in (server_of(primary), *cluster))
    size = _policy(backups[0]).quorum_size
    needed = _votes_needed(int(size.text) if size and size.text.isdecimal() and len(size.text) < 10 else voters + 1)
    if size is not None and needed > voters and is_cluster_known:
        advice = "remove `quorum-size`, or add primaries to the cluster"
        return FailoverGroup(hosts, 2, ("backup-in-sync",), StoreSetting(location_of(backups[0], size.at), advice))
    has_vote = needed > 0 or not is_cluster_known or (size is not None and not size.text.lstrip("-").isdecimal())
    group = FailoverGroup(hosts, 2, ("backup-in-sync", "backup-vote") if has_vote else ("backup-in-sync",))
    others = [broker for broker in brokers if broker is not primary and _votes_with(broker, primary)]
    if needed and is_cluster_known and len(others) == voters and (size is None or size.text.isdecimal()):
        return group._replace(voters=others, votes_needed=needed)
    return group


def _votes_with(broker: Broker, primary: Broker) -> bool:
    """Return whether a broker is an active member of a primary's cluster, and no backup replaces it without a vote."""
    server = server_of(broker)
    if server.cluster_id != server_of(primary).cluster_id or server.backup is not None:
        return False
    return server.ha_policy is None or (server.ha_policy.replicates and not server.ha_policy.has_lock_manager)


def _votes_needed(size: int) -> int:
    """Return how many other active brokers must agree to a failover (`QuorumVoteServerConnect`)."""
    return size // 2 if size <= 2 else size // 2 + 1


def _host(broker: Broker) -> JournalHost:
    return JournalHost(broker, {"": _journal(broker)}, server_of(broker).replicas)


def _journal(broker: BrokerView) -> Journal:
    return server_of(broker).journal or Journal(location_of(broker, broker.nodes[0].at))


def _policy(broker: BrokerView) -> HaPolicy:
    policy = server_of(broker).ha_policy
    assert policy is not None
    return policy
