"""Describes the clusters of a topology and what their stores survive, for ``momlint inspect``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import counted
from momlint.model.opened import real_location
from momlint.prove.stores.outages import product_stores, strength_of

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, Store
    from momlint.model.opened import Opened
    from momlint.model.topology import LoadedTopology

_RESTARTS = {"kept": "survives a restart", "lost": "lost in a restart"}


class StoreInfo(NamedTuple):
    """A store. `failures` is as in `Strength`, and `restart` is ``kept``, ``lost`` or ``unknown``."""

    name: str
    noun: str
    file: str
    line: int
    copies: int | None
    needs: int | None
    failures: int | None
    restart: str
    is_topic: bool

    @property
    def words(self) -> str:
        """Return its copies and what it survives, without what is unknown."""
        clauses = [] if self.copies is None else [counted(self.copies, "copy", "copies")]
        if self.failures is not None:
            survives = f"survives {counted(self.failures, 'failed member')}" if self.failures else "stops with a member"
            clauses.append(survives if self.failures >= 0 else "accepts no writes")
        if self.restart in _RESTARTS:
            clauses.append(_RESTARTS[self.restart])
        return "; ".join(clauses)


class ClusterInfo(NamedTuple):
    """A cluster. Unless `is_size_known`, it may have more `members`.

    `node_sizes` has the number of brokers behind each node of the topology that stands for the whole cluster.
    """

    name: str
    members: tuple[str, ...]
    is_size_known: bool
    stores: tuple[StoreInfo, ...]
    node_sizes: Mapping[str, int]

    @property
    def has_several_members(self) -> bool:
        """Return whether the input shows more than one member."""
        return len(self.members) > 1

    @property
    def member_words(self) -> str:
        """Return the names of the members."""
        return ", ".join(self.members) + ("" if self.is_size_known else ", and possibly others")

    def plain(self) -> dict[str, object]:
        """Return the cluster as JSON data."""
        stores = [{key: value for key, value in store._asdict().items() if key != "is_topic"} for store in self.stores]
        return {"name": self.name, "members": self.members, "complete": self.is_size_known, "stores": stores}


def cluster_infos(opened: Opened, loaded: LoadedTopology) -> Iterator[ClusterInfo]:
    """Describe the clusters that have several members or any store."""
    if loaded.topology is None:
        return
    for cluster in loaded.topology.clusters:
        stores = (store for store in (*cluster.stores, *product_stores(cluster)) if not store.holds_nothing)
        infos = tuple(_store_info(opened, cluster, store) for store in stores)
        if infos or len(cluster.members) > 1:
            members = tuple(member.name for member in cluster.members)
            # A NATS server is a node by itself, and a Kafka controller is no broker.
            brokers = sum(not (member.broker or member.holds_nothing) for member in cluster.members)
            node_sizes = {cluster.nodes[0]: brokers} if brokers > 1 and len(cluster.nodes) == 1 else {}
            yield ClusterInfo(cluster.name, members, cluster.is_size_known, infos, node_sizes)


def _store_info(opened: Opened, cluster: Cluster, store: Store) -> StoreInfo:
    file, span = real_location(opened, *store.location)
    failures, restart = strength_of(cluster, store)
    return StoreInfo(
        store.name,
        store.noun,
        file,
        span.start.line,
        store.copies,
        store.needs,
        failures,
        restart=restart.state,
        is_topic=store.is_topic,
    )
