"""Describes the queues of each Artemis broker and the permissions of its roles, for ``momlint diff``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.declared_facts import (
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
from momlint.readers.products.artemis.model import server_of


def facts(brokers: Sequence[Broker], network: Network) -> Iterator[Fact]:
    """Yield the facts of each broker."""
    for broker in brokers:
        server, node = server_of(broker), network.peers.name(broker.id)
        for name, queue in server.declared_queues.items():
            location = location_of(broker, queue.at)
            routing_type = StoreValue("anycast" if queue.is_anycast else "multicast", location)
            yield DeclaredStore(node, "queue", name, location, {"routing-type": routing_type})
            address = NameRule(server.wildcards.standard(queue.address), location)
            yield NameRules(Ability(node, "queue", name, RECEIVE, "address"), "amqp", (address,))
        yield from _rights(broker, node)


def _rights(broker: Broker, node: str) -> Iterator[Fact]:
    settings = server_of(broker).security_settings
    if settings is None:
        yield UnknownFacts(node, "right", location_of(broker, broker.nodes[0].at), is_external=True)
        return
    # Only the most specific security setting applies.
    matches = sorted(settings, key=lambda match: ("#" in match.text, "*" in match.text, -len(match.text), match.text))
    places = {match: location_of(broker, match.at) for match in matches}
    for action, permission in (("read", "consume"), ("write", "send")):
        for role in sorted({role for roles in settings.values() for role in roles[permission]}):
            rules = (NameRule(match.text, places[match], role not in settings[match][permission]) for match in matches)
            yield NameRules(Ability(node, "role", role, action, "address"), "amqp", tuple(rules))
