"""Describes the queues, exchanges, bindings and permissions of each RabbitMQ cluster, for ``momlint diff``."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.declared_facts import (
    APPLY,
    RECEIVE,
    Ability,
    DeclaredStore,
    Fact,
    NameRule,
    NameRules,
    StoreValue,
    UnknownFacts,
)
from momlint.model.network.locations import At, Token
from momlint.model.network.network import Network
from momlint.model.network.topics import literal
from momlint.readers.products.rabbitmq.exchanges.routing import KeyFlow, VhostRouting, binding_words
from momlint.readers.products.rabbitmq.exchanges.topics import topic_filter
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredExchange, RabbitPolicy, RabbitQueue, Vhost
from momlint.readers.products.rabbitmq.objects.users import ACCESS
from momlint.source.placeholders import unknown_names

#: The policy key of each field of `Limits`.
_LIMIT_KEYS: Final = ("message-ttl", "max-length", "max-length-bytes", "overflow", "delivery-limit", "expires")
_POLICY_KEYS: Final = (*_LIMIT_KEYS, "max-age", "dead-letter-exchange", "dead-letter-routing-key", "alternate-exchange")


def facts(brokers: Sequence[Broker], network: Network) -> Iterator[Fact]:
    """Yield the facts of each virtual host. The first node of a cluster has the definitions of all."""
    for broker in brokers:
        server = rabbit(broker)
        if server.leader != broker.id:
            continue
        nodes = {name: network.peers.name(broker.id, key) for name, key in server.keys.items()}
        for name, vhost in server.definitions.vhosts.items():
            yield from _stores(broker, nodes[name], vhost)
            yield from _bindings(broker, nodes[name], vhost)
            yield from _policies(broker, nodes[name], "policy setting", vhost.policies)
            yield from _policies(broker, nodes[name], "operator policy setting", vhost.operator_policies)
        for (name, user), patterns in server.definitions.users.patterns.items():
            ability = Ability(nodes.get(name, ""), "user", user, "", "resource")
            if name not in nodes:
                ability = ability._replace(conditions=((f"in the virtual host `{name}`", ""),))
            yield from _permissions(broker, ability, name, patterns)


def _stores(broker: Broker, node: str, vhost: Vhost) -> Iterator[DeclaredStore]:
    def store(noun: str, name: str, at: At, settings: dict[str, Token | None]) -> DeclaredStore:
        values = {
            key: StoreValue(None if unknown_names(token.text) else token.text, location_of(broker, token.at))
            for key, token in settings.items()
            if token is not None
        }
        return DeclaredStore(node, noun, name, location_of(broker, at), values)

    for name, queue in vhost.queues.items():
        if queue.replication is not None and not queue.replication.is_internal:
            yield store("queue", name, queue.at, _queue_settings(queue))
    for name, exchange in vhost.exchanges.items():
        if exchange.declared and not exchange.assumed and not name.startswith("amq."):
            kind = Token(exchange.kind, exchange.at)
            yield store("exchange", name, exchange.at, {"type": kind, "alternate-exchange": exchange.alternate})


def _queue_settings(queue: RabbitQueue) -> dict[str, Token | None]:
    replication = queue.replication
    assert replication is not None
    durable = Token("true" if replication.is_durability_known else "${durable}", queue.at)
    kind = Token(queue.kind.removesuffix("_queues").removesuffix("s"), queue.at)
    return {
        "type": replication.type or kind,
        "durable": Token("false", replication.transient.at) if replication.transient else durable,
        "replicas": replication.group_size or replication.stream_size,
        "dead-letter-exchange": queue.dead,
        "dead-letter-routing-key": queue.dead_key,
        **dict(zip(_LIMIT_KEYS, queue.limits, strict=True)),
    }


def _bindings(broker: Broker, node: str, vhost: Vhost) -> Iterator[Fact]:
    """Yield the topics that reach each queue by any path, and those that each exchange takes directly from another."""
    # An application may declare the source of a binding. A topic exchange gives each key its widest meaning.
    sources = (binding.source for binding in vhost.bindings)
    exchanges = {name: DeclaredExchange(name, "topic", at) for name, at in sources} | vhost.exchanges
    routing = VhostRouting(replace(vhost, exchanges=exchanges), dead_letters=False)
    flows: dict[Ability, list[KeyFlow]] = defaultdict(list)
    queues: dict[str, At] = {}
    for binding in vhost.bindings:
        source, target = binding.source.text, binding.destination.text
        if binding.to_exchange:
            flow = KeyFlow(binding_words(exchanges[source].kind, binding.key.text), at=binding.at)
            flows[Ability(node, "exchange", target, RECEIVE, "topic", "exchange", source)].append(flow)
        else:
            queues[target] = binding.at
    for queue, at in queues.items():
        for (kind, source), reaching in routing.flows(("queue", queue)).items():
            if kind == "exchange":
                flows[Ability(node, "queue", queue, RECEIVE, "topic", "exchange", source)] = reaching
        if routing.cut:
            yield UnknownFacts(node, "binding", location_of(broker, at), holder=queue)
    keys = {binding.at: binding.key.at for binding in vhost.bindings if binding.key.text}
    for ability, entering in flows.items():
        label = ".".join(literal(ability.scope))
        rules: list[NameRule] = []
        # Only an alternate exchange excludes keys. Those flows come last, so that they hide no other.
        for flow in sorted(entering, key=lambda candidate: len(candidate.without)):
            binding_at = flow.at or vhost.at
            location = location_of(broker, keys.get(binding_at, binding_at))
            rules += (NameRule(topic_filter(label, words), location, denies=True) for words in sorted(flow.without))
            rules.append(NameRule(topic_filter(label, flow.pattern), location))
        yield NameRules(ability, "amqp", tuple(rules))


def _policies(broker: Broker, node: str, noun: str, policies: Sequence[RabbitPolicy]) -> Iterator[Fact]:
    """Yield the names to which each setting applies, including those of objects that applications declare."""
    rules: dict[RabbitPolicy, NameRule] = {}
    for policy in sorted(policies, key=lambda candidate: (-candidate.priority, candidate.name)):
        location = location_of(broker, policy.pattern_at)
        if policy.pattern is None:
            yield UnknownFacts(node, "policy", location)
        else:
            rules[policy] = NameRule(policy.pattern.pattern or ".*", location)
    for kind in sorted({kind for policy in rules for kind in policy.kinds}):
        earlier: list[NameRule] = []
        of_setting: dict[str, list[NameRule]] = defaultdict(list)
        for policy in (policy for policy in rules if kind in policy.kinds):
            for key, value in policy.settings.items():
                if key in _POLICY_KEYS and (key == "alternate-exchange") == (kind == "exchanges"):
                    # Only the first matching policy applies, so each one without the setting denies it.
                    own = of_setting[f"{key}: {value}"]
                    own += [*earlier[len(own) :], rules[policy]]
            earlier.append(rules[policy]._replace(denies=True))
        objects = "exchange" if kind == "exchanges" else "queue"
        for setting, own in of_setting.items():
            yield NameRules(Ability(node, noun, setting, APPLY, objects, conditions=(("", kind),)), "regex", tuple(own))


def _permissions(broker: Broker, user: Ability, vhost: str, patterns: dict[str, Token | None]) -> Iterator[Fact]:
    """Yield the rights of one user in a virtual host."""
    entry = patterns.get(ACCESS)
    entry_at = location_of(broker, entry.at if entry else broker.nodes[0].at)
    for key, pattern in patterns.items():
        if key == ACCESS:
            continue
        if pattern is None or unknown_names(pattern.text):
            yield UnknownFacts(user.node, "right", entry_at, f"{key} {pattern and pattern.text}", user.holder)
            continue
        action, _, exchange = key.partition(" ")
        on_keys = user._replace(action=action, noun="routing key")
        # An empty pattern matches only the empty name.
        rule = NameRule(pattern.text or "^$", location_of(broker, pattern.at))
        if exchange:
            expanded = rule.pattern.replace("{username}", user.holder).replace("{vhost}", vhost)
            rule = rule._replace(pattern=expanded.replace("{client_id}", re.escape("{client_id}")))
            yield NameRules(on_keys._replace(scope_noun="exchange", scope=exchange), "regex", (rule,), on_keys)
        else:
            yield NameRules(user._replace(action=action), "regex", (rule,))
            # Routing keys are unrestricted until the user has a topic permission for the exchange.
            yield NameRules(on_keys, "regex", (NameRule(".*", entry_at, is_default=True),), is_auxiliary=True)
