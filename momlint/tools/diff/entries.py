"""Lists what a change does to the entries of a topology file: its brokers, links, promises, backlogs and configs.

A change of ``max_outage``, ``rate`` or ``backlog`` is listed once for each written entry and pair of values.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from typing import Literal, NamedTuple

from momlint.comparison.promises.failures import exposed_writes, link_keys
from momlint.comparison.promises.weakening import weaker_promises
from momlint.findings import Place
from momlint.findings.change_records import (
    BacklogChange,
    ChangedLine,
    EntryChange,
    FactChange,
    TopicDescription,
    WeakerPromise,
)
from momlint.model.facts.amounts import per_second, seconds_of
from momlint.model.facts.backlogs import LIMIT_KEYS
from momlint.model.topology.design import directions
from momlint.model.topology.topic_configs import EVERYWHERE, Config
from momlint.model.topology.written_entries import broker_entries, topic_label, written_entries
from momlint.tools.flow.topology import OpenedTopology


def entry_changes(old: OpenedTopology, new: OpenedTopology) -> list[EntryChange]:
    """Return the brokers that only one version has. Add the links if the files do not spell them out."""
    changes = [*_only_in(old, new, "removed"), *_only_in(new, old, "added")]
    changes += (*_members_only_in(old, new, "removed"), *_members_only_in(new, old, "added"))
    is_expanded = old.topology.is_expanded or new.topology.is_expanded
    return [change for change in changes if is_expanded or change.noun != "link"]


def promise_changes(old: OpenedTopology, successors: Sequence[OpenedTopology]) -> Iterator[WeakerPromise]:
    """Yield what the successors of a topology no longer promise."""
    weakenings = [*weaker_promises(old.loaded, [new.loaded for new in successors])]
    if len(successors) == 1 and not successors[0].topology.incomplete:
        weakenings += exposed_writes(old.loaded, successors[0].loaded)
    for weakening in weakenings:
        file, span, is_old = weakening.location
        yield WeakerPromise(weakening.kind, weakening.message[:], ChangedLine(file, span.start.line, is_old))


def entry_labels(*versions: OpenedTopology) -> dict[str, str]:
    """Return the key of the entry that declares each broker. A later version wins."""
    labels: dict[str, str] = {}
    for version in versions:
        for entry in broker_entries(version.loaded):
            labels |= {version.brokers[broker]: entry.label for broker in entry.members}
    return labels


def _members_only_in(
    own: OpenedTopology, other: OpenedTopology, change: Literal["added", "removed"]
) -> Iterator[EntryChange]:
    """Yield the members that one version adds to a broker of both."""
    for cluster, members in own.loaded.origins.members.items():
        known = {member.name for member in other.loaded.origins.members.get(cluster, ())}
        names = tuple(member.name for member in members if member.name not in known)
        if names and cluster in other.brokers:
            yield EntryChange(change, "member", cluster, names)


def _only_in(own: OpenedTopology, other: OpenedTopology, change: Literal["added", "removed"]) -> Iterator[EntryChange]:
    brokers, links, keys = set(other.brokers), set(link_keys(other.topology)), link_keys(own.topology)
    if brokers.issuperset(own.brokers) and links.issuperset(keys):
        return
    entries = written_entries(own.loaded)
    for entry in entries.brokers:
        if names := tuple(own.brokers[index] for index in entry.members if own.brokers[index] not in brokers):
            yield EntryChange(change, "broker", entry.label, names)
    for entry in entries.links:
        if names := tuple(own.topology.links[index].id for index in entry.members if keys[index] not in links):
            yield EntryChange(change, "link", entry.label, names)


def config_changes(old: OpenedTopology, new: OpenedTopology) -> Iterator[FactChange]:
    """Yield the changed settings of the topics that two Kafka designs name. Broker files have their own comparison."""
    has_configs = old.topology.topic_configs or new.topology.topic_configs
    if not has_configs or (old.opened.deployment and new.opened.deployment):
        return
    before = _configs(old)
    for (cluster, name), config in _configs(new).items():
        former = before.get((cluster, name), before.get(("", name), config))
        for key, latest in {**former, **config}.items():
            old_value, new_value = (own[key].text if key in own else None for own in (former, config))
            if old_value != new_value:
                line = (new if key in config else old).line(latest.place)
                changed = ChangedLine(line.file, line.span.start.line, is_old=key not in config)
                change = FactChange("changed", "store", cluster, "topic", TopicDescription((name,), (), name), changed)
                yield change._replace(setting=key, old_value=old_value, new_value=new_value)


def _configs(version: OpenedTopology) -> dict[tuple[str, str], Config]:
    """Return the config of each named topic at each publisher. The cluster is empty if its entries name none."""
    configs: dict[tuple[str, str], Config] = {}
    stated = version.topology.topic_configs
    for entry in version.topology.entries:
        if entry.is_filter:
            continue
        for broker in entry.publishers or (EVERYWHERE,):
            cluster = "" if broker == EVERYWHERE else version.brokers[broker]
            configs[cluster, entry.filter] = {} if stated is None else stated.of(entry.filter, broker)
    published = {name for cluster, name in configs if cluster}
    return {(cluster, name): config for (cluster, name), config in configs.items() if cluster or name not in published}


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
