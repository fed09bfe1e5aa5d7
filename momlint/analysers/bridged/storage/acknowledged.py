"""Decides whether the acknowledged messages of the ``durable`` entries survive inside each cluster.

For example, a Kafka topic has three replicas and a minimum of one. Two replicas may lag, so the third can acknowledge a
record alone, and the loss of its zone takes that record. With a minimum of two, every record is in two zones.

A write is acknowledged by `Store.needs` replicas. A failure can take that many exactly if it would stop a store that
needed all the other replicas and one more. The search for a stopped store therefore finds it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.model.form import relay_of
from momlint.analysers.bridged.model.required_stores import ClusterStore
from momlint.analysers.bridged.model.requirements import requirements_of
from momlint.analysers.bridged.storage.route_ends import RouteEnds, RouteFinder
from momlint.analysers.stores.outages import MemberFailure, Outage, most_failed, placement_of, stopping_failure
from momlint.base.phrasing import joined
from momlint.findings.settings import Acknowledgement
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.resolved import Tolerate, Topology


class AcknowledgedWrites(NamedTuple):
    """The result for one store of the entry with the key `topic`. `lost_in` is as in `Acknowledgement`."""

    topic: str
    cluster: Cluster
    store: Store
    lost_in: str
    #: Whether the failures of members leave enough replicas for a write.
    stays_writable: bool


def writes_of(topology: Topology) -> list[AcknowledgedWrites]:
    """Return the results for the entries of a topology that is not being checked. Raises `TooLarge`."""
    finder = RouteFinder(relay_of(topology))
    return [*acknowledged_writes(finder, finder.ends(requirements_of(finder.relay)))]


def acknowledged_writes(finder: RouteFinder, routes: Iterable[RouteEnds]) -> Iterator[AcknowledgedWrites]:
    """Yield a result for each replicated store of a durable route that can lose a replica. Raises `TooLarge`."""
    clusters = finder.relay.topology.clusters
    decided: dict[Hashable, tuple[str | None, bool]] = {}
    for ends in routes:
        entry = ends.requirement.entry
        if entry is None or not ends.requirement.topic.durable:
            continue
        for held in finder.all_stores(ends):
            cluster = clusters[held.cluster]
            if not _has_known_replicas(held, cluster):
                continue
            key = held.kind, ends.tolerate
            if key not in decided:
                outages = finder.outages(ends.tolerate)
                losing = _losing_failure(cluster, held.store, outages, ends.tolerate)
                decided[key] = losing, _stays_writable(cluster, held.store, outages)
            lost_in, stays_writable = decided[key]
            if lost_in is not None:
                yield AcknowledgedWrites(entry, cluster, held.store, lost_in, stays_writable)


def acknowledgements(finder: RouteFinder, routes: Iterable[RouteEnds]) -> list[Acknowledgement]:
    """Group the entries with one result at a cluster. An entry is safe only if all its stores there are.

    Raises `TooLarge`.
    """
    lost_in: dict[tuple[str, str], str] = {}
    others = []
    # The entries of a catalogue have few different numbers, so each cluster is asked once for those.
    known: dict[tuple[Hashable, int], str | None] = {}
    for ends in routes:
        plain = finder.plain_numbers(ends)
        if plain is None or not ends.requirement.topic.durable:
            others.append(ends)
            continue
        for broker in (*ends.publishers, *ends.subscribers, *finder.between(ends)):
            if (plain, broker) not in known:
                known[plain, broker] = _plain_result(finder, ends, broker)
            if (failure := known[plain, broker]) is not None:
                lost_in[ends.requirement.topic.name, finder.relay.names[broker]] = failure
    for write in acknowledged_writes(finder, others):
        key = write.topic, write.cluster.name
        lost_in[key] = lost_in.get(key) or write.lost_in
    topics: dict[tuple[str, str], list[str]] = defaultdict(list)
    for (topic, cluster), failure in lost_in.items():
        topics[cluster, failure].append(topic)
    return [Acknowledgement(tuple(keys), cluster, failure) for (cluster, failure), keys in topics.items()]


def _plain_result(finder: RouteFinder, ends: RouteEnds, broker: int) -> str | None:
    """Return `_losing_failure` for the only store of a requirement at a broker, or None if it has no replicas."""
    for held in finder.stores.of_entry(ends.requirement, broker):
        cluster = finder.relay.topology.clusters[held.cluster]
        if _has_known_replicas(held, cluster):
            return _losing_failure(cluster, held.store, finder.outages(ends.tolerate), ends.tolerate)
    return None


def _has_known_replicas(held: ClusterStore, cluster: Cluster) -> bool:
    """Return whether a store has several replicas, and a write waits for a known number of them."""
    store = held.store
    if store.copies is None or not store.needs or not cluster.is_size_known:
        return False
    return store.needs <= store.copies > 1 and (store.is_majority or store.is_topic)


def _stays_writable(cluster: Cluster, store: Store, outages: Sequence[Outage]) -> bool:
    placement = placement_of(cluster, store)
    return all(stopping_failure(placement, store.copies or 0, store.needs or 0, outage) is None for outage in outages)


def _losing_failure(cluster: Cluster, store: Store, outages: Sequence[Outage], tolerate: Tolerate | None) -> str | None:
    """Describe a failure that can take every replica of a write, or return an empty string.

    Return None if there is nothing to claim, because no replica can fail or their placement is unknown.
    """
    assert store.copies is not None
    assert store.needs is not None
    needs = store.copies - store.needs + 1
    placement = placement_of(cluster, store)
    for outage in outages:
        failure = stopping_failure(placement, store.copies, needs, outage)
        if failure is not None:
            return _described(failure, outage)
    if tolerate is not None and tolerate.domain_counts and not cluster.is_designed:
        return _losing_domain(cluster, store._replace(needs=needs), tolerate)
    return "" if any(most_failed(placement, outage) for outage in outages) else None


def _losing_domain(cluster: Cluster, store: Store, tolerate: Tolerate) -> str | None:
    """Like `_losing_failure`, for the machines and zones of Kubernetes. A drain stops its members in an orderly way."""
    from momlint.analysers.stores.domains import domain_outages, judge_store

    results = [judge_store(cluster, store, outage) for outage in domain_outages(tolerate) if outage.key != "drains"]
    for result in results:
        if result.failure is not None and result.failure.members:
            return _loss_of([f"`{member}`" for member in result.failure.members])
    return "" if results and all(result.holds for result in results) else None


def _described(failure: MemberFailure, outage: Outage) -> str:
    """Name the failed groups, and then the members that have failed outside them."""
    failed_groups = set(zip(failure.groups, failure.nouns, strict=True))
    names = []
    in_groups: set[str] = set()
    for group in outage.groups:
        if (group.name, group.noun) in failed_groups:
            names.append(f"{group.noun} `{group.name}`")
            in_groups |= group.names
    return _loss_of(names + [f"`{member}`" for member in failure.members if member not in in_groups])


def _loss_of(names: Sequence[str]) -> str:
    return f"the loss of {joined(names)}"
