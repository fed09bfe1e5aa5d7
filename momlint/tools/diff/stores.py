"""Compares the failures that stores, such as queues and topics, survive in two versions of a deployment."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from momlint.answers.bridged.stores import StoreLevels
from momlint.comparison.promises.failures import exposed_writes
from momlint.findings.change_records import StoreChange
from momlint.model.facts.stores import Cluster, Location, Store
from momlint.model.topology.resolved import Topology
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.stores.domains import domain_outages, judge_store
from momlint.prove.stores.outages import (
    Strength,
    declared_outages,
    placement_of,
    product_stores,
    stopping_failure,
    strength_of,
)
from momlint.tools.flow.topology import OpenedTopology

#: The failures that a store should still survive if the deployment declares no ``tolerate``.
_BY_DEFAULT = Tolerate(brokers=1, restarts=1)


class _Former(NamedTuple):
    """A store in the old version."""

    store: Store
    strength: Strength


def weakened_stores(old: OpenedTopology, new: OpenedTopology, renamed: Mapping[str, str]) -> list[StoreChange]:
    """Return the stores that survive fewer failures than before.

    Stores that one setting weakens in the same way share a change. `renamed` maps old broker names to new ones.
    """
    return _compared(old, new, renamed, partial(_losses, StoreLevels(new.topology, _BY_DEFAULT)))


def strengthened_stores(old: OpenedTopology, new: OpenedTopology, renamed: Mapping[str, str]) -> list[StoreChange]:
    """Return the stores that survive more failures than before, grouped as in `weakened_stores`.

    A lower minimum is no gain if it exposes acknowledged messages. It is a weaker promise then.
    """
    gains = _compared(old, new, renamed, _gains)
    if not gains:
        return []
    exposing = (new.line_at(*weakening.location[:2]) for weakening in exposed_writes(old.loaded, new.loaded))
    lines = {(line.file, line.span.start.line) for line in exposing}
    return [gain for gain in gains if (gain.file, gain.line) not in lines]


def _compared(
    old: OpenedTopology,
    new: OpenedTopology,
    renamed: Mapping[str, str],
    changes_of: Callable[[OpenedTopology, Cluster, Store, _Former], Iterator[StoreChange]],
) -> list[StoreChange]:
    former = {renamed.get(node): cluster for cluster in old.topology.clusters for node in cluster.nodes}
    stores: dict[StoreChange, list[str]] = defaultdict(list)
    for cluster in new.topology.clusters:
        before = next((former[node] for node in cluster.nodes if node in former), None)
        if before is None:
            continue
        for was, store in _pairs(before, cluster, renamed):
            for change in changes_of(new, cluster, store, _Former(was, strength_of(before, was))):
                stores[change].append(store.name)
    changes = [change._replace(stores=tuple(sorted(names))) for change, names in stores.items()]
    return sorted(changes, key=lambda change: not change.breaking)


def _pairs(old: Cluster, new: Cluster, renamed: Mapping[str, str]) -> Iterator[tuple[Store, Store]]:
    """Yield the old and the new form of each store that both versions have."""
    declared = {(renamed.get(store.node, store.node), store.name): store for store in old.stores}
    for store in new.stores:
        if (store.node, store.name) in declared:
            yield declared[store.node, store.name], store
    built_in = {store.name: store for store in product_stores(old)}
    yield from ((built_in[store.name], store) for store in product_stores(new) if store.name in built_in)
    for before, after in ((old.default_topic, new.default_topic), (old.subscriber_store, new.subscriber_store)):
        if before is not None and after is not None:
            yield before, after


def _gains(new: OpenedTopology, cluster: Cluster, store: Store, former: _Former) -> Iterator[StoreChange]:
    """Yield a change if a store survives more failures than before, and one without numbers for a restart."""
    was, now, is_subscribers = former.strength, strength_of(cluster, store), store is cluster.subscriber_store
    if was.failures is not None and now.failures is not None and now.failures > was.failures and not is_subscribers:
        gain = _change(new, cluster, store, _deciding_setting(cluster, store, former.store), breaking=False)
        yield gain._replace(old_failures=was.failures, new_failures=now.failures)
    if was.restart.state == "lost" and now.restart.state == "kept" and store not in product_stores(cluster):
        yield _change(new, cluster, store, (store.medium_setting or store).location, breaking=False)


def _change(new: OpenedTopology, cluster: Cluster, store: Store, location: Location, *, breaking: bool) -> StoreChange:
    line = new.line_at(*location)
    return StoreChange(
        cluster=cluster.name, noun=store.noun, stores=(), breaking=breaking, file=line.file, line=line.span.start.line
    )


def _losses(
    levels: StoreLevels, new: OpenedTopology, cluster: Cluster, store: Store, former: _Former
) -> Iterator[StoreChange]:
    """Yield a change if a store survives fewer failures than before, and another if a restart now loses its messages.

    A change is breaking if the store no longer meets the tolerance.
    """
    was, now, tolerance = former.strength, strength_of(cluster, store), levels.of(cluster, store)
    change = partial(_change, new, cluster, store)
    is_subscribers = store is cluster.subscriber_store
    # Both numbers must be known. The store in which messages wait for subscribers counts only for restarts.
    if was.failures is not None and now.failures is not None and now.failures < was.failures and not is_subscribers:
        topology = replace(new.topology, tolerate=tolerance)
        is_breaking = now.failures < tolerance.brokers or _stops(topology, cluster, store)
        weakening = change(_deciding_setting(cluster, store, former.store), breaking=is_breaking)
        yield weakening._replace(old_failures=was.failures, new_failures=now.failures)
    is_built_in = store in cluster.own_stores or store is cluster.quorum
    if was.restart.state == "kept" and now.restart.state == "lost" and not is_built_in:
        weakening = change(now.restart.location or store.location, breaking=bool(tolerance.restarts))
        yield weakening._replace(lost_in_restart=str(now.restart.reason))


def _stops(topology: Topology, cluster: Cluster, store: Store) -> bool:
    """Return whether a tolerated failure or a declared scenario stops a store whose copies are known."""
    assert store.copies is not None
    assert store.needs is not None
    if any(judge_store(cluster, store, outage).failure for outage in domain_outages(topology.tolerate)):
        return True
    placement = placement_of(cluster, store)
    failures = (stopping_failure(placement, store.copies, store.needs, outage) for outage in declared_outages(topology))
    return any(failure is not None for failure in failures)


def _deciding_setting(cluster: Cluster, store: Store, former: Store) -> Location:
    """Return the setting that most likely limits a store: the cluster's size, the copies of a write, or all copies."""
    if (store.requested_copies or 0) > len(cluster.holders_of(store)):
        return cluster.location
    has_other_needs = store.needs != former.needs and store.copies == former.copies
    has_other_copies = store.copies != former.copies and store.needs == former.needs
    is_everywhere = store.copies == len(cluster.holders_of(store)) > 1
    if store.needs_setting is not None and (has_other_needs or (is_everywhere and not has_other_copies)):
        return store.needs_setting.location
    return store.location if store.copies_setting is None else store.copies_setting.location
