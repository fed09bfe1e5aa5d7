"""Describes the queues of each ActiveMQ Classic broker and the rights of its groups, for ``momlint diff``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.declared_facts import (
    EVERYONE,
    Ability,
    DeclaredStore,
    Fact,
    NameRule,
    NameRules,
    UnknownFacts,
)
from momlint.model.network.network import Network
from momlint.model.network.topics import Words
from momlint.readers.products.activemq.model import KINDS, settings_of


def facts(brokers: Sequence[Broker], network: Network) -> Iterator[Fact]:
    """Yield the facts of each broker."""
    for broker in brokers:
        settings = settings_of(broker)
        for node in broker.nodes:
            if node.part_of is not None:
                continue
            name = network.peers.name(broker.id, node.key)
            for queue in settings.queues.get(node.key, ()):
                yield DeclaredStore(name, "queue", queue.text, location_of(broker, queue.at))
            if node.key in settings.authorisation:
                yield from _rights(broker, node.key, name)
                continue
            everything = (NameRule(">", location_of(broker, node.at), is_default=True),)
            for kind in KINDS:
                for action in ("read", "write", "create"):
                    yield NameRules(Ability(name, "group", EVERYONE, action, kind), "jms", everything)


def _rights(broker: Broker, key: str, node: str) -> Iterator[Fact]:
    plugin = settings_of(broker).authorisation[key]
    if not any(plugin.entries.values()):
        yield UnknownFacts(node, "right", location_of(broker, plugin.at))
    for (kind, action), entries in plugin.entries.items():
        general = Ability(node, "group", EVERYONE, "create" if action == "admin" else action, kind)
        for group in sorted({group for _, groups, _ in entries for group in groups}):
            granted = ((words, at) for words, groups, at in entries if not groups.isdisjoint((group, EVERYONE)))
            rules = tuple(NameRule(_written(words), location_of(broker, at)) for words, at in granted)
            yield NameRules(general._replace(holder=group), "jms", rules, general)


def _written(pattern: Words) -> str:
    return ".".join(">" if word == "#" else word for word in pattern)
