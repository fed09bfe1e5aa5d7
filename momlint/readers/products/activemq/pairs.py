"""Finds the ActiveMQ brokers that share a store. The one that holds its lock is the master, and the others wait."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.components import DisjointSets
from momlint.model.network.broker import BrokerView
from momlint.model.network.peers import Peers
from momlint.readers.products.activemq.model import settings_of
from momlint.readers.products.journals import Journal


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
