"""Describes the stores of linked ActiveMQ brokers, for the analysis of failures.

Several brokers may share a store. The one that holds its lock is the master, and the others wait.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.base.components import DisjointSets
from momlint.model.facts.stores import Cluster
from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.clusters import location_of
from momlint.model.network.network import Link, Network
from momlint.model.network.peers import AttachmentRequest, Peers
from momlint.readers.products.activemq.model import settings_of
from momlint.readers.products.journals import (
    Clusters,
    FailoverGroup,
    Journal,
    JournalHost,
    LinkFailover,
    StoredQueue,
    traffic,
)


def clusters(brokers: Sequence[Broker], network: Network) -> Iterator[Cluster]:
    """Yield a cluster for each store, with the brokers that share it as members."""
    builder = Clusters(network, LinkFailover(lambda slave, link: _has_same_link(network, slave, link), lambda _: False))
    required: dict[str, list[AttachmentRequest]] = defaultdict(list)
    for request in network.peers.requests:
        if request.is_required_queue:
            required[request.broker].append(request)
    for ids in shared_stores([broker for broker in brokers if settings_of(broker).journals], network.peers):
        users = [network.brokers[id_] for id_ in ids]
        queues = {
            (queue.key, queue.name): queue
            for broker in reversed(users)
            for queue in _queues(broker, required[broker.id])
        }
        yield builder.describe(_group(users), [*queues.values()], lambda _: True, _routes_through(network, users))


def _group(users: Sequence[Broker]) -> FailoverGroup:
    """Return the failover group of the brokers that use one store. Each replica of a broker counts as a copy.

    A group of several brokers assumes ``shared-store``, unless their journals have the same known identity.
    """
    hosts = [JournalHost(broker, settings_of(broker).journals, settings_of(broker).replicas) for broker in users]
    journals = [journal for broker in users if (journal := shareable_journal(broker))]
    identities = {journal.identity for journal in journals}
    is_shown = len(identities) == 1 and all(identities)
    if len(hosts) == 1 and not is_shown:
        return FailoverGroup(hosts)
    copies = sum(max(len(host.replicas), 1) for host in hosts)
    return FailoverGroup(hosts, copies, () if is_shown else ("shared-store",))


def _queues(broker: Broker, required: Sequence[AttachmentRequest]) -> Iterator[StoredQueue]:
    """Yield the queues that requirements name, and then the declared ones. A broker creates any queue on demand."""
    for request in required:
        yield StoredQueue(request.key, request.name, location_of(broker, request.at))
    for key, names in settings_of(broker).queues.items():
        yield from (StoredQueue(key, name.text, location_of(broker, name.at)) for name in names)


def _routes_through(network: Network, users: Sequence[Broker]) -> dict[str, list[str]]:
    """Return the ids of the queue routes that pass through these brokers, by broker key."""
    passing: dict[str, list[str]] = defaultdict(list)
    for broker in users:
        for key, owner, route in settings_of(broker).relays:
            passing[key].append(f"{network.peers.names[owner]}.{route}")
    return passing


def _has_same_link(network: Network, slave: Broker, link: Link) -> bool:
    """Return whether a slave has a connector like the one behind a link of its master."""
    if link.route.cuts:  # The path of a queue needs the connector at its location.
        same_connector = (other for other in network.links[link.owner.id] if other.route.at == link.route.at)
        return all(_has_same_link(network, slave, other) for other in same_connector if not other.route.cuts)
    return any(_purpose(other) == _purpose(link) for other in network.links[slave.id])


def _purpose(link: Link) -> tuple[object, ...]:
    """Return the remote brokers and the traffic of a link. Equivalent links have equal results."""
    remote = link.head if link.route.outward else link.tail
    return frozenset((remote, *link.alternatives)), traffic(link.route)


def shared_stores(brokers: Sequence[BrokerView], peers: Peers) -> list[list[str]]:
    """Return the ids of the brokers that use each store. The first one stands for the master."""
    journals = {broker.id: journal for broker in brokers if (journal := shareable_journal(broker))}
    groups: DisjointSets[str] = DisjointSets()
    first_users: dict[tuple[str, str], str] = {}
    for broker in brokers:
        journal = journals.get(broker.id)
        if journal is not None and journal.identity:
            scope = "" if journal.is_in_database else broker.project
            groups.join(broker.id, first_users.setdefault((scope, journal.identity), broker.id))
    for master, *slaves in _failover_lists(brokers, peers):
        for slave in slaves:
            if master in journals and slave in journals and _may_be_same(journals[master], journals[slave]):
                groups.join(master, slave)
    users: dict[str, list[str]] = {}
    for broker in brokers:
        users.setdefault(groups.root(broker.id), []).append(broker.id)
    return [*users.values()]


def shareable_journal(broker: BrokerView) -> Journal | None:
    """Return the journal of a file's only broker, if it is on disk."""
    journal = settings_of(broker).journals.get("")
    return journal if journal is not None and journal.medium in ("disk", "erased") else None


def _failover_lists(brokers: Sequence[BrokerView], peers: Peers) -> Iterator[list[str]]:
    """Yield the ids of the brokers that a connector lists as one remote broker."""
    for broker in brokers:
        for addresses in (remote for connector in settings_of(broker).connectors for remote in connector.remotes):
            targets = [target.id for address in addresses if (target := peers.target(broker, address))]
            if len(targets) > 1:
                yield targets


def _may_be_same(journal: Journal, other: Journal) -> bool:
    """Return whether two journals have the same absolute path, on file systems that the repository does not show."""
    if not (journal.folder and other.folder and journal.may_be_mounted and other.may_be_mounted):
        return False
    return journal.folder.path == other.folder.path and journal.folder.path.startswith("/")
