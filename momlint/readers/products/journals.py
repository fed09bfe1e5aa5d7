"""Describes the stores of ActiveMQ and Artemis brokers, for the analysis of failures.

Such a broker keeps all its persistent messages in one `Journal`. `Clusters` groups the brokers.

A cluster here is one broker alone, or an active broker with its backups. Each backup keeps its nodes and its name.
Every member can run all these nodes, so the active node and its links work as long as one member works. A link that
cannot follow a failover is *tied*: it gets a store of its own, held by the members that can serve it.
"""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Final, Literal, NamedTuple

from momlint.model.facts.stores import Cluster, ClusterMember, DataFolder, Location, Store, StoreSetting
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import link_id, location_of, node_names
from momlint.model.network.model import End, Route
from momlint.model.network.network import Link, Network
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import below
from momlint.source.placeholders import unknown_names

_DECLARE_LINK: Final = "give the backup the same link"
_LIST_BACKUP: Final = "list the address of each broker of the pair"

#: A driver or URL of a database that runs inside the broker and writes to its files.
_EMBEDDED: Final = re.compile(r"Embedded|jdbc:(?:derby:(?!//)|h2:(?!tcp:|ssl:)|hsqldb:(?!hsqls?:|https?:)|sqlite:)")
#: Matches a loopback host in a JDBC URL, as in ``jdbc:mysql://localhost/db`` or ``jdbc:oracle:thin:@127.0.0.1:1521``.
_LOCAL_HOST: Final = re.compile(r"(?://|@)(?:localhost|127\.[\d.]+|\[::1\])(?![\w.-])")


class Journal(NamedTuple):
    """The store of one broker. The fields have the meanings that they have in `momlint.model.facts.stores`."""

    location: Location
    medium: Literal["disk", "memory", "erased"] | None = None
    medium_setting: StoreSetting | None = None
    folder: DataFolder | None = None
    save_interval: StoreSetting | None = None
    changing_name: StoreSetting | None = None
    #: Identifies the storage, which brokers of one project may share. It is empty if none is known to share it.
    identity: str = ""
    #: Whether the folder may be on a network file system that the repository does not show.
    may_be_mounted: bool = False
    is_in_database: bool = False


class Clusters:
    """Builds the clusters of one family in a network."""

    def __init__(self, network: Network, failover: LinkFailover) -> None:
        self._network, self._failover = network, failover
        self._leaving: dict[str, list[Link]] = defaultdict(list)
        self._entering: dict[str, list[Link]] = defaultdict(list)
        for link in network.all_links():
            self._leaving[link.tail].append(link)
            self._entering[link.head].append(link)

    def describe(
        self,
        group: FailoverGroup,
        queues: Sequence[StoredQueue],
        holds: Callable[[Link], bool],
        relayed: Mapping[str, list[str]],
    ) -> Cluster:
        """Return the cluster of a group.

        `holds` returns whether a link's messages wait in the journal of the node that they leave. `relayed` has the ids
        of further links that pass through each node, by its key.
        """
        network, active = self._network, group.hosts[0]
        broker = active.broker
        members = tuple(member for host in group.hosts for member in self._members(host))
        backlogs = {key: self._backlog(group, key, holds, relayed.get(key, ())) for key in active.journals}
        stores = [
            self._store(group, queue.key, queue.journal or active.journals[queue.key], "queue")._replace(
                name=queue.name, location=queue.location
            )
            for queue in queues
            if queue.key in active.journals
        ]
        stores += (backlog for backlog in backlogs.values() if backlog.links)
        if len(group.hosts) > 1:
            stores += self._tied_links(group)
        has_database = any(journal.is_in_database for journal in active.journals.values())
        database_assumption = ("external-database",) if has_database else ()
        first = next(iter(backlogs.values()))
        return Cluster(
            network.peers.name_of(broker),
            location_of(broker, broker.nodes[0].at),
            tuple(name for host in group.hosts for name in node_names(network, host.broker)),
            members,
            tuple(stores),
            quorum=self._vote(group),
            subscriber_store=first._replace(links=()) if len(backlogs) == 1 else None,
            is_size_known=all(host.broker.replicas is not None for host in group.hosts),
            has_shared_address=len(members) > 1,
            assumes=("persistent-messages", *database_assumption, *group.assumes),
            standbys=tuple(self._standbys(group)),
            failover_vote=self._vote_of_others(group),
        )

    def _names(self, host: JournalHost) -> Sequence[str]:
        return host.replicas if len(host.replicas) > 1 else (self._network.peers.name_of(host.broker),)

    def _members(self, host: JournalHost) -> Iterator[ClusterMember]:
        journals = host.journals.values()
        folder = common_folder([journal.folder for journal in journals])
        changing_name = next((journal.changing_name for journal in journals if journal.changing_name), None)
        location = location_of(host.broker, host.broker.nodes[0].at)
        for name in self._names(host):
            yield ClusterMember(name, location, data=folder, changing_name=changing_name, runner=host.broker.id)

    def _store(self, group: FailoverGroup, key: str, journal: Journal, noun: str) -> Store:
        active, copies, medium = group.hosts[0], group.copies, journal.medium
        if medium == "memory" and len(group.hosts) > 1:
            medium = "erased"  # A backup serves the store after a failover, but starts it empty.
        elif medium == "memory":
            copies = 1
        node = self._network.peers.name(active.broker.id, key)
        return Store(
            node,
            noun,
            journal.location,
            node=node if len(active.journals) > 1 else "",
            copies=copies,
            medium=medium,
            medium_setting=journal.medium_setting,
            save_interval=journal.save_interval,
            folder=journal.folder if len(active.journals) > 1 else None,
        )

    def _backlog(
        self, group: FailoverGroup, key: str, holds: Callable[[Link], bool], relayed: Collection[str]
    ) -> Store:
        """Return the store of the messages that wait at a node for a link or a subscriber."""
        name, ids = self._network.peers.name, [*relayed]
        for host in group.hosts:
            broker = host.broker
            parts = (name(broker.id, node.key) for node in broker.nodes if key in (node.key, node.part_of))
            leaving = (link for part in parts for link in self._leaving.get(part, ()))
            for link in filter(holds, leaving):
                ids.append(link_id(self._network, link.owner, link.route))
                if link.tail == link.head and link.route.republishes:  # Lowering adds this link.
                    ids.append(f"{ids[-1]} return")
        return self._store(group, key, group.hosts[0].journals[key], "message store")._replace(links=tuple(ids))

    def _vote(self, group: FailoverGroup) -> Store | None:
        """Return a quorum that only the active broker holds, if a setting prevents every failover."""
        if (setting := group.blocked_failover) is None:
            return None
        holders = tuple(self._names(group.hosts[0]))
        return Store(holders[0], "failover vote", setting.location, holders=holders, copies_setting=setting)

    def _vote_of_others(self, group: FailoverGroup) -> Store | None:
        if not group.voters:
            return None
        backup = group.hosts[1].broker
        voters = tuple(map(self._network.peers.name_of, group.voters))
        location = location_of(backup, backup.nodes[0].at)
        return Store("", "failover vote", location, copies=len(voters), needs=group.votes_needed, holders=voters)

    def _standbys(self, group: FailoverGroup) -> Iterator[tuple[str, str]]:
        """Yield the name of each node of a backup, with that of the active node which it replaces."""
        name, active = self._network.peers.name, group.hosts[0].broker
        keys = {node.key for node in active.nodes}
        for host in group.hosts[1:]:
            for node in host.broker.nodes:
                if node.key in keys:
                    yield name(host.broker.id, node.key), name(active.id, node.key)

    def _tied_links(self, group: FailoverGroup) -> Iterator[Store]:
        """Yield a store for each link of the active broker that only some members can serve."""
        network, hosts = self._network, {host.broker.id: host for host in group.hosts}
        active = group.hosts[0].broker
        nodes = {name for host in group.hosts for name in node_names(network, host.broker)}
        touching = (link for name in sorted(nodes) for side in (self._leaving, self._entering) for link in side[name])
        links = [link for link in touching if (link.tail in nodes) != (link.head in nodes)]
        # A connector that lists both brokers gives two links, and one of them is always connected.
        reached: dict[object, set[str | None]] = defaultdict(set)
        for link in links:
            if link.owner.id in hosts:
                continue
            end = link.route.source if link.tail in nodes else link.route.target
            reached_brokers = (
                hosts if self._failover.finds_backup(link) or not end.addresses else self._reached(link, end)
            )
            reached[link.owner.id, traffic(link.route)].update(reached_brokers)
        for link in links:
            if link.owner is active:
                backups = (host.broker for host in group.hosts[1:])
                serving = {active.id, *(backup.id for backup in backups if self._failover.takes_over(backup, link))}
                yield from self._tied_link(group, link, serving, _DECLARE_LINK)
            elif link.owner.id not in hosts:
                yield from self._tied_link(group, link, reached[link.owner.id, traffic(link.route)], _LIST_BACKUP)

    def _reached(self, link: Link, end: End) -> Iterator[str | None]:
        """Yield the ids of the brokers that the addresses of an end lead to, and None for an unknown broker."""
        for address in end.addresses:
            resolution = self._network.peers.resolution(link.owner, address)
            yield from (*resolution.targets, *resolution.replicas) or (None,)

    def _tied_link(
        self, group: FailoverGroup, link: Link, serving: Collection[str | None], advice: str
    ) -> Iterator[Store]:
        """Yield a store for a link if only some of the group's brokers are `serving` it."""
        hosts = [host for host in group.hosts if host.broker.id in serving]
        if not 0 < len(hosts) < len(group.hosts):
            return
        holders = tuple(name for host in hosts for name in self._names(host))
        id_, location = link_id(self._network, link.owner, link.route), location_of(link.owner, link.route.at)
        copies = None if None in serving else len(holders)
        setting = StoreSetting(location, advice)
        yield Store(
            id_,
            "link",
            location,
            copies=copies,
            holders=holders,
            copies_setting=setting,
            links=(id_,),
            holds_nothing=True,
        )


class StoredQueue(NamedTuple):
    """A queue of the node `key`. `journal` replaces the node's own."""

    key: str
    name: str
    location: Location
    journal: Journal | None = None


class JournalHost(NamedTuple):
    """A broker with the journal of each node, by its key. `replicas` names its processes if it has several."""

    broker: Broker
    journals: Mapping[str, Journal]
    replicas: Sequence[str] = ()


class FailoverGroup(NamedTuple):
    """An active broker, which is the first of `hosts`, and its backups. `copies` is None if it may have others."""

    hosts: Sequence[JournalHost]
    copies: int | None = 1
    assumes: tuple[str, ...] = ()
    #: Set if a setting prevents every failover.
    blocked_failover: StoreSetting | None = None
    #: The other active brokers, if all are known and a failover needs `votes_needed` of them.
    voters: Sequence[Broker] = ()
    votes_needed: int = 0


class LinkFailover(NamedTuple):
    """How a product's links behave after a failover to a backup."""

    #: Whether the given backup starts a link of its active broker.
    takes_over: Callable[[Broker, Link], bool]
    #: Whether a link learns the address of a backup from the broker that it connects to.
    finds_backup: Callable[[Link], bool]


def traffic(route: Route) -> tuple[object, ...]:
    """Return a value that is equal for routes that carry the same messages in the same direction."""
    filters = ((entry.pattern, entry.strip, entry.add, entry.denied) for entry in route.filters)
    return route.outward, route.counter, route.max_hops, *filters


def in_folder(location: Location, folder: DataFolder, container: Container | None) -> Journal:
    """Return the journal in a data folder."""
    volumes = (container.volumes if container else None) or ()
    around = (volume for volume in volumes if below(folder.path, volume.target) is not None)
    holder = max(around, key=lambda volume: len(volume.target), default=None)
    identity = ""
    # Brokers can share a journal only at a known path on a volume that other containers may also mount.
    if holder and holder.source and folder.is_lasting is not False and not unknown_names(folder.path):
        identity = posixpath.normpath(f"{holder.source}/{below(folder.path, holder.target)}")
    is_on_host = container is None or container.volumes is None or container.platform == "host"
    may_be_mounted = folder.is_lasting is None or (is_on_host and folder.is_lasting)
    return Journal(location, "disk", folder=folder, identity=identity, may_be_mounted=may_be_mounted)


def in_database(location: Location, settings: Sequence[str], tables: str) -> Journal:
    """Return the journal in a database. `settings` are the values that configure its driver, and `tables` its names."""
    if any(map(_EMBEDDED.search, settings)):
        return Journal(location, "disk")
    url = next((text for text in settings if text.startswith("jdbc:")), "").partition("?")[0]
    if url and not unknown_names(url):
        identity = "" if _LOCAL_HOST.search(url) else f"{url} {tables}"
    else:
        identity = " ".join((location[0], *settings, tables))  # Only brokers that run the same file are known to agree.
    if identity:  # Hash it, because it may hold a password.
        identity = hashlib.sha256(identity.encode(errors="replace")).hexdigest()
    folder = DataFolder("the database", StoreSetting(location), is_lasting=True)
    return Journal(location, "disk", folder=folder, identity=identity, may_be_mounted=True, is_in_database=True)


def common_folder(folders: Sequence[DataFolder | None]) -> DataFolder | None:
    """Return one folder that represents several. Whether it is lasting is unknown unless they all agree."""
    first = folders[0]
    if first is None or all(folder and folder.is_lasting == first.is_lasting for folder in folders):
        return first
    return DataFolder(first.path, first.setting)
