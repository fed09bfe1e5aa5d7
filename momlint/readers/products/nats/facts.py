"""Describes the streams of each NATS server and the permissions of its users, for ``momlint diff``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.model.facts.stores import Location
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.declared_facts import (
    EVERYONE,
    RECEIVE,
    Ability,
    DeclaredStore,
    Fact,
    NameRule,
    NameRules,
    StoreValue,
    UnknownFacts,
)
from momlint.model.network.network import Network
from momlint.readers.products.nats.jetstream.clusters import replicas_of
from momlint.readers.products.nats.permissions import SubjectRule, read_permissions
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import Stream


def facts(brokers: Sequence[Broker], network: Network) -> Iterator[Fact]:
    """Yield the facts of each server."""
    for broker in brokers:
        server = server_of(broker)
        for key, stream in server.membership.streams.items():
            yield from _stream(network.peers.name(broker.id, key), stream)
        # A refused stream is still declared.
        for stream in server.streams:
            if stream not in server.membership.streams.values():
                yield UnknownFacts("", "store", stream.name.location, holder=stream.name.value, is_external=True)
        yield from _users(broker, network)


def _stream(node: str, stream: Stream) -> Iterator[Fact]:
    name, replicas = stream.name, replicas_of(stream)
    settings = {"replicas": StoreValue(str(replicas) if replicas else None, (stream.replicas or name).location)}
    for key, value, default in (("storage", stream.storage, "file"), ("retention", stream.retention, "limits")):
        if value is None:
            settings[key] = StoreValue(default if stream.has_defaults else None, name.location)
        else:
            settings[key] = StoreValue(value.value.lower() or None, value.location)
    yield DeclaredStore(node, "stream", name.value, name.location, settings)
    rules = tuple(NameRule(subject.value, subject.location) for subject in stream.subjects)
    yield NameRules(Ability(node, "stream", name.value, RECEIVE, "subject"), "nats", rules)
    if stream.doubts:
        yield UnknownFacts(node, "binding", name.location, str(len(stream.doubts)), name.value)


def _users(broker: Broker, network: Network) -> Iterator[Fact]:
    server, keys = server_of(broker), {node.key: node.at for node in broker.nodes}
    secret = set(server.bare_users) - {server.client_default}
    top = location_of(broker, broker.nodes[0].at)
    if server.operator or server.open_users or server.open_accounts:
        yield UnknownFacts("", "right", top, is_external=True)
    elif not any(user.account in ("", "$G", *server.accounts) for user in server.client_users.values()):
        for action in ("read", "write"):
            general = Ability(network.peers.name(broker.id), "user", EVERYONE, action, "subject")
            yield NameRules(general, "nats", (NameRule(">", top, is_default=True),))
    for name, user in server.client_users.items():
        account = "" if user.account == "$G" else user.account
        if account not in keys:
            continue  # The system account carries no messages of applications.
        node, entry = network.peers.name(broker.id, account), server.permission_entries.get(name)
        permissions = user.permissions if entry is None else read_permissions(entry, of_client=True)
        location = location_of(broker, entry.key_at if entry else server.user_places.get(name, keys[account]))
        if not permissions.is_known:
            yield UnknownFacts(node, "right", location, holder=name)
            continue
        is_secret = name in secret or name not in server.user_places
        for action, rule in (("read", permissions.subscribe), ("write", permissions.publish)):
            for rules in _subject_rules(broker, Ability(node, "user", name, action, "subject"), rule, location):
                yield rules._replace(is_secret=is_secret)
        if permissions.responses is not None:
            replies = (NameRule(">", location_of(broker, permissions.responses)),)
            yield NameRules(Ability(node, "user", name, "reply to", "subject"), "nats", replies, is_secret=is_secret)


def _subject_rules(broker: Broker, ability: Ability, rule: SubjectRule, location: Location) -> Iterator[NameRules]:
    """Yield the rules without a queue group, and those in each group that an entry such as ``a.* workers`` names."""
    entries = []
    for subjects, denies in ((rule.deny, True), (rule.allow or (), False)):
        for text, at in subjects:
            subject, *groups = text.split()
            entries.append(("".join(groups), NameRule(subject, location_of(broker, at), denies)))
    if rule.allow is None:
        entries.append(("", NameRule(">", location, is_default=True)))
    for group in sorted({"", *(name for name, _ in entries)}):
        rules = tuple(entry for name, entry in entries if name in ("", group))
        if group:
            limited = ability._replace(conditions=((f"in the queue group `{group}`", ""),))
            yield NameRules(limited, "nats", rules, ability)
        else:
            yield NameRules(ability, "nats", rules, ability._replace(holder=EVERYONE))
