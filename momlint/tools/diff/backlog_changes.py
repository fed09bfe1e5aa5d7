"""Lists the changes of ``max_outage``, ``rate`` and ``backlog``, once for each written entry and pair of values."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from typing import NamedTuple

from momlint.comparison.promises.failures import link_keys
from momlint.findings import Place
from momlint.findings.change_records import BacklogChange, ChangedLine
from momlint.model.facts.amounts import per_second, seconds_of
from momlint.model.facts.queue_limits import LIMIT_KEYS
from momlint.model.topology.design import directions
from momlint.model.topology.written_entries import topic_label
from momlint.tools.flow.topology import OpenedTopology


class _Value(NamedTuple):
    """The value of one `key` of the topic or link `name`. `text` and `amount` are None if it is not stated."""

    key: str
    name: str
    place: Place
    text: str | None
    amount: object


def backlog_changes(old: OpenedTopology, new: OpenedTopology) -> list[BacklogChange]:
    """Return the changed values of the topics and links that both versions have."""
    if not (_has_keys(old) or _has_keys(new)):
        return []
    before = dict(_values(old))
    changes: dict[tuple[object, ...], BacklogChange] = {}
    for identity, value in _values(new):
        former = before.get(identity)
        if former is None or former.amount == value.amount:
            continue
        alike = value.key, former.text, value.text, new.loaded.origins.written(value.place)
        if alike not in changes:
            line = new.line(value.place)
            changed = ChangedLine(line.file, line.span.start.line)
            changes[alike] = BacklogChange(value.key, {}, former.text, value.text, changed)
        changes[alike].names[value.name] = None
    return [*changes.values()]


def _has_keys(version: OpenedTopology) -> bool:
    topology = version.topology
    return any(topic.max_outage or topic.rate for topic in topology.topics) or any(
        link.backlogs for link in topology.links
    )


def _values(version: OpenedTopology) -> Iterator[tuple[Hashable, _Value]]:
    """Yield each value with what identifies it in another version."""
    topology, origins = version.topology, version.loaded.origins
    for topic in topology.topics:
        label = topic_label(origins.written(topic.place), topic.name)
        for key, text, read in (("max_outage", topic.max_outage, seconds_of), ("rate", topic.rate, per_second)):
            place = topic.place if text is None else topic.place.below(key)
            yield (key, topic.name), _Value(key, label, place, text, None if text is None else read(text))
    for identity, link in zip(link_keys(topology), topology.links, strict=True):
        for direction in directions(link):
            sender, receiver = version.brokers[direction.tail], version.brokers[direction.head]
            backlog = link.backlog_from(sender)
            name = link.id if link.one_way else f"{sender}->{receiver}"
            for key in LIMIT_KEYS:
                value = _Value(key, name, link.place, None, None)
                if backlog is not None and backlog.amount(key) is not None:
                    value = _Value(key, name, backlog.place, str(getattr(backlog, key)), backlog.amount(key))
                yield (key, identity, sender), value
