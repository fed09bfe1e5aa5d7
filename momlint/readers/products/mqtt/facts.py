"""Describes the rights in the ACL files of Mosquitto, for ``momlint diff``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.model.facts.stores import Location
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.declared_facts import EVERYONE, Ability, Fact, NameRule, NameRules, UnknownFacts
from momlint.model.network.network import Network
from momlint.readers.products.mqtt.acl import AclRule, located_rules
from momlint.readers.products.mqtt.server import ListenerAccess, server_of


def facts(brokers: Sequence[Broker], network: Network) -> Iterator[Fact]:
    """Yield the rights at the first listener of each broker, and at each listener that has other ones."""
    for broker in brokers:
        server = server_of(broker)
        everyone = Ability(network.peers.name(broker.id), "user", EVERYONE, "", "topic")
        if broker.kind != "mosquitto":
            yield UnknownFacts(everyone.node, "right", location_of(broker, broker.nodes[0].at), is_external=True)
            continue
        first = server.access_at(min(broker.ports, default=None))
        yield from _rights(broker, first, everyone)
        for port in sorted(broker.ports):
            access = server.access_at(port)
            if access.rules != first.rules:
                yield from _rights(broker, access, everyone._replace(conditions=((f"on port {port}", ""),)))


def _rights(broker: Broker, access: ListenerAccess, everyone: Ability) -> Iterator[Fact]:
    setting = location_of(broker, access.at or broker.nodes[0].at)
    lines: dict[str | None, list[tuple[AclRule, Location]]] = defaultdict(list, {None: []})
    if access.at is None:
        lines[None] = [(AclRule(None, "readwrite", "#"), setting), (AclRule(None, "read", "$SYS/#"), setting)]
    elif access.rules is None or access.file is None:
        yield UnknownFacts(everyone.node, "right", setting, repr(access.file and access.file.data))
        return
    else:
        for rule, at in located_rules(access.file.data):
            lines[rule.user].append((rule, (access.file.name, at.span)))
    # Mosquitto tries the user's lines before the patterns, and in each group the denials first.
    for group in lines.values():
        group.sort(key=lambda line: line[0].access != "deny")
    for user, own in lines.items():
        is_secret = bool(user) and not _needs_password(broker, access, user or "")
        for action in ("read", "write"):
            rules = tuple(
                NameRule(rule.filter, location, denies=rule.access == "deny", is_default=access.at is None)
                for rule, location in (*own, *lines[None])
                if action in rule.access or rule.access == "deny"
            )
            general = everyone._replace(action=action)
            ability = general if user is None else general._replace(holder=user)
            fallback = ability._replace(conditions=()) if ability.conditions else general
            yield NameRules(
                ability, "mqtt", rules, fallback, restricted_at=setting, is_secret=is_secret, holder_sign="%u"
            )


def _needs_password(broker: Broker, access: ListenerAccess, user: str) -> bool:
    """Return whether a user's name alone is not enough to log in."""
    lists = [listener.users for listener in broker.listeners if listener.users is not None]
    return user in access.users or any(user in users.users or users.has_unread_users for users in lists)
