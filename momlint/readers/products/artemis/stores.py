"""Describes the stores of linked Artemis brokers. Each member of a symmetric cluster has its own."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.model.facts.stores import Cluster, StoreSetting
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.network import Link, Network
from momlint.readers.products.artemis.model import DISCOVERY, server_of
from momlint.readers.products.artemis.pairs import groups_of
from momlint.readers.products.journal_clusters import Clusters, LinkFailover, StoredQueue
from momlint.readers.products.journals import Journal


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
