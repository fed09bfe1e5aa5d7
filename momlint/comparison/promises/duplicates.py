"""Finds the subscribers that a new version lets receive several copies of a message.

A new entry counts too, because duplicates are also checked for the topics that no entry requires.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import listed, phrase
from momlint.comparison.promises.records import Weakening, location_of
from momlint.findings import Place
from momlint.model.topology import LoadedTopology, Topic, Topology
from momlint.model.topology.covering import TopicIndex, covers
from momlint.model.topology.written_entries import topic_label


def allowed_duplicates(old: LoadedTopology, successors: Sequence[LoadedTopology]) -> Iterator[Weakening]:
    """Yield each written entry that newly allows duplicates at a broker of the old topology."""
    assert old.topology is not None
    known, syntax = {broker.id for broker in old.topology.brokers}, old.topology.key_syntax
    allowed: dict[str, set[str]] = defaultdict(set)
    for _, subscription, brokers in _allowances(old.topology):
        allowed[subscription].update(brokers)
    index = TopicIndex(allowed, syntax)
    for loaded in successors:
        if loaded.topology is None:
            continue
        by_entry: dict[tuple[Place, str], dict[str, None]] = defaultdict(dict)
        for topic, subscription, brokers in _allowances(loaded.topology):
            wider = [allowed[text] for text in index.overlapping(subscription) if covers(text, subscription, syntax)]
            written = loaded.origins.written(topic.place)
            for broker in brokers:
                if broker in known and not any(broker in earlier for earlier in wider):
                    by_entry[written, topic_label(written, topic.name)][broker] = None
        for (place, key), newly_allowed in by_entry.items():
            message = phrase("duplicates-allowed", key=key, brokers=listed([*newly_allowed]))
            location = location_of(loaded, place)
            yield Weakening("new-exception", message, location, f"{key} duplicates", len(newly_allowed))


def _allowances(topology: Topology) -> Iterator[tuple[Topic, str, list[str]]]:
    """Yield each entry that allows duplicates, with the filter and the brokers of its subscribers."""
    for topic in topology.topics:
        if topic.allows_duplicates:
            sharing = topology.sharing.get(topic.name)
            subscription = topic.arrives_as or (topic.filter if sharing is None else sharing.subscribed)
            brokers = [*topic.subscribers, *(queue.broker for queue in topic.queues)]
            yield topic, subscription, [topology.brokers[broker].id for broker in brokers]
