"""Finds the ``durable`` entries whose acknowledged messages a change exposes to a tolerated failure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator
from typing import TYPE_CHECKING

from momlint.base.errors import TooLarge
from momlint.base.phrasing import listed, phrase
from momlint.comparison.promises.records import Location, Weakening
from momlint.model.topology import LoadedTopology
from momlint.model.topology.resolved import Topology

if TYPE_CHECKING:
    from momlint.analysers.bridged.storage.acknowledged import AcknowledgedWrites


def exposed_writes(old: LoadedTopology, new: LoadedTopology) -> Iterator[Weakening]:
    """Yield one weaker promise for the entries that one line exposes.

    A store that a failure stops has its own error. One that is only exposed to a newly tolerated failure is no weaker.
    """
    assert old.topology is not None
    assert new.topology is not None
    if not (_chooses_minimums(old.topology) and _chooses_minimums(new.topology)):
        return
    from momlint.analysers.bridged.storage.acknowledged import writes_of

    try:
        before, after = writes_of(old.topology), writes_of(new.topology)
    except TooLarge:
        return  # The check of that version reports the limit.
    safe = {(write.topic, write.cluster.name): write for write in before}
    for write in before:
        if write.lost_in:
            safe.pop((write.topic, write.cluster.name), None)
    exposed: dict[Location, list[AcknowledgedWrites]] = defaultdict(list)
    for write in after:
        former = safe.get((write.topic, write.cluster.name))
        if former and write.lost_in and write.stays_writable and _replication(write) != _replication(former):
            exposed[Location(*(write.store.needs_setting or write.store).location)].append(write)
    for location, writes in exposed.items():
        keys = [*dict.fromkeys(write.topic for write in writes)]
        first = writes[0]
        message = phrase("writes-exposed", keys=listed(keys), cluster=first.cluster.name, failure=first.lost_in)
        yield Weakening("lower-tolerance", message, location, f"acknowledged {keys[0]}", len(keys))


def _chooses_minimums(topology: Topology) -> bool:
    """Return whether a durable entry may use a cluster whose writes need no majority. Only those can be lost."""
    clusters = (cluster for cluster in topology.clusters if len(cluster.members) > 1)
    has_topics = any(cluster.product == "kafka" or cluster.default_topic for cluster in clusters)
    return has_topics and any(topic.durable for topic in topology.topics)


def _replication(write: AcknowledgedWrites) -> Hashable:
    """Return all that decides which failures take the replicas of a write."""
    members = tuple((member.name, member.site, member.zone) for member in write.cluster.members)
    return write.store.copies, write.store.needs, write.store.zones, write.store.holders, members
