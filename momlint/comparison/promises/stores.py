"""Finds the clusters and entries of a design whose copies a new version no longer checks."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import listed, phrase
from momlint.comparison.promises.records import Weakening, location_of
from momlint.model.topology import LoadedTopology


def dropped_stores(old: LoadedTopology, new: LoadedTopology) -> Iterator[Weakening]:
    """Yield the clusters that have become plain brokers, or else the entries that have lost their stream."""
    assert old.topology is not None
    assert new.topology is not None
    if not old.origins.members or new.configuration is not None:
        return
    former_clusters = old.origins.members.keys() - new.origins.members.keys()
    plain = [broker for broker in new.topology.brokers if broker.id in former_clusters]
    if plain:
        message = phrase("members-dropped", clusters=listed([broker.id for broker in plain]))
        yield Weakening("dropped-requirement", message, location_of(new, plain[0].place), "cluster", len(plain))
        return
    unstored = []
    for topic in new.topology.topics:
        if old.topology.entry_stores.get(topic.name) and new.topology.entry_stores.get(topic.name) == ():
            unstored.append(topic)
    if unstored:
        message = phrase("replicas-dropped", keys=listed([topic.name for topic in unstored]))
        yield Weakening("dropped-requirement", message, location_of(new, unstored[0].place), "replicas", len(unstored))
