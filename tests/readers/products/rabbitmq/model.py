"""Generates random RabbitMQ clusters and their definitions, and simulates each copy of one message.

The simulation is independent of momlint. It follows the observed behaviour of RabbitMQ 3.10.8.
"""

from __future__ import annotations

import json
import random
import re
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from tests.prove.bridged.brute import random_filter
from tests.reference.bridged_topics import matches

TYPES = ["topic", "topic", "topic", "direct", "fanout"]
EXCHANGES = ["x", "y", "z"]
QUEUES = ["q", "r"]
KEYS = ["a", "b", "a.b", "b.a", "a.ab", "a.b.a", "ab", "x.a", "b.b"]


@dataclass
class Exchange:
    kind: str
    alternate: str | None = None


@dataclass
class Broker:
    """A virtual host. Each of `bindings` is (source, destination, destination is an exchange, key).

    Each of `pulls` is (local exchange, upstream broker, upstream exchange, limit). `drains` lists federated queues.
    """

    name: str
    file: str
    exchanges: dict[str, Exchange] = field(default_factory=dict)
    queues: list[str] = field(default_factory=list)
    bindings: list[tuple[str, str, bool, str]] = field(default_factory=list)
    pulls: list[tuple[str, str, str, int]] = field(default_factory=list)
    drains: list[tuple[str, str, str]] = field(default_factory=list)
    parameters: list[dict[str, Any]] = field(default_factory=list)
    policies: list[dict[str, Any]] = field(default_factory=list)


@dataclass
class Shovel:
    """`source`, `target`: (broker, exchange or queue, name); `key`: of its binding to a source exchange."""

    source: tuple[str, str, str]
    key: str
    target: tuple[str, str, str]


@dataclass
class Clusters:
    brokers: dict[str, Broker] = field(default_factory=dict)
    shovels: list[Shovel] = field(default_factory=list)

    @property
    def tapped(self) -> set[tuple[str, str]]:
        """Return the exchanges that a federation link or shovel consumes from."""
        found = {(whose, remote) for broker in self.brokers.values() for _, whose, remote, _ in broker.pulls}
        return found | {shovel.source[::2] for shovel in self.shovels if shovel.source[1] == "exchange"}  # type: ignore[misc]


def takes(kind: str, pattern: str, key: str) -> bool:
    if kind == "fanout":
        return True
    return pattern == key if kind == "direct" else matches("amqp", pattern, key)


def routed(clusters: Clusters, name: str, start: tuple[str, str], key: str) -> tuple[set[str], set[str]]:
    """Return the exchanges and queues of a broker that a message reaches."""
    broker = clusters.brokers[name]
    if start[0] == "queue":
        return set(), {start[1]}
    exchanges, queues = {start[1]}, set()
    waiting = [start[1]]
    while waiting:
        exchange = waiting.pop()
        about = broker.exchanges[exchange]
        to = [
            (destination, is_exchange)
            for source, destination, is_exchange, pattern in broker.bindings
            if source == exchange and takes(about.kind, pattern, key)
        ]
        if not to and about.alternate is not None and (name, exchange) not in clusters.tapped:
            to = [(about.alternate, True)]
        for destination, is_exchange in to:
            if not is_exchange:
                queues.add(destination)
            elif destination not in exchanges:
                exchanges.add(destination)
                waiting.append(destination)
    return exchanges, queues


@dataclass
class Found:
    """The copies of one message.

    `landed` counts arrivals over links by (broker, kind, name). `queued` counts all copies by (broker, queue).
    """

    landed: Counter[tuple[str, str, str]] = field(default_factory=Counter)
    queued: Counter[tuple[str, str]] = field(default_factory=Counter)
    loops: bool = False
    many: bool = False


def published(clusters: Clusters, broker: str, exchange: str, first_key: str, most: int = 300) -> Found:
    """Simulate one message. `x-received-from` lists the brokers that it has left through federation."""
    found = Found()
    limit = max((pull[3] for broker in clusters.brokers.values() for pull in broker.pulls), default=0)
    start = (broker, ("exchange", exchange), (), first_key)
    stack: list[tuple[Any, frozenset[Any]]] = [(start, frozenset())]
    while stack:
        (at, entry, received, key), path = stack.pop()
        if entry[0] == "queue":
            key = entry[1]  # A link publishes to a queue through the default exchange.
        if len(path) > 0:
            is_renamed = entry[0] == "exchange" and key != first_key
            found.landed[at, entry[0], f"{entry[1]}={key}" if is_renamed else entry[1]] += 1
        if sum(found.landed.values()) > most:
            found.many = True
            return found
        state = (at, entry, key, frozenset(received), min(len(received), limit + 1))
        if state in path:
            found.loops = True
            continue
        path = path | {state}
        exchanges, queues = routed(clusters, at, entry, key)
        for queue in queues:
            found.queued[at, queue] += 1
        for name, other in clusters.brokers.items():
            for local, whose, remote, hops in other.pulls:
                crosses = whose == at and remote in exchanges and len(received) < hops and name not in received
                if crosses and _is_bound(clusters, at, remote, name, local, key):
                    stack.append(((name, ("exchange", local), (*received, at), key), path))
            for local, whose, remote in other.drains:
                if whose == at and remote in queues and name not in received:
                    stack.append(((name, ("queue", local), (*received, at), key), path))
        for number, shovel in enumerate(clusters.shovels):
            where, what, name = shovel.source
            # Equal shovels from one queue share its messages.
            if where != at or (what == "queue" and shovel in clusters.shovels[:number]):
                continue
            if what == "exchange" and not (
                name in exchanges and takes(clusters.brokers[at].exchanges[name].kind, shovel.key, key)
            ):
                continue
            if what == "queue" and name not in queues:
                continue
            stack.append(((shovel.target[0], shovel.target[1:], received, key), path))
    return found


def _is_bound(clusters: Clusters, upstream: str, remote: str, downstream: str, local: str, key: str) -> bool:
    """Return whether a federation link binds its upstream exchange with a pattern that matches a key.

    The link uses the local exchange's binding keys and those that downstream links propagate.
    """
    kind = clusters.brokers[upstream].exchanges[remote].kind
    if kind == clusters.brokers[downstream].exchanges[local].kind:
        return True
    places = level = {(downstream, local)}
    for depth in range(2, 9):
        # A binding propagates upstream as far as the first link's limit, and never returns to a broker.
        level = {
            (name, local_exchange)
            for name, broker in clusters.brokers.items()
            for local_exchange, whose, upstream_exchange, hops in broker.pulls
            if (whose, upstream_exchange) in level and hops >= depth and name not in (upstream, downstream)
        }
        places = places | level
    keys = [
        pattern
        for name, exchange in places
        for source, _, _, pattern in clusters.brokers[name].bindings
        if source == exchange
    ] + [shovel.key for shovel in clusters.shovels if shovel.source[1] == "exchange" and shovel.source[::2] in places]
    return not keys or any(takes(kind, pattern, key) for pattern in keys)


# -- random clusters --------------------------------------------------------------------------------------------------


def random_clusters(
    rng: random.Random, *, one_cluster: bool = False, queues: bool = True, alike: bool = False, prefix: str = "v"
) -> Clusters:
    """Return two to five random brokers, whose virtual host names start with `prefix`.

    `one_cluster` puts them in one cluster. `queues` federates or shovels some queues. `alike` gives every broker the
    same exchanges and no alternate exchanges.
    """
    clusters = Clusters()
    types = {name: rng.choice(TYPES) for name in EXCHANGES}
    for number in range(rng.randint(2, 5)):
        file = "c" if one_cluster else f"n{number}"
        broker = Broker(f"{prefix}{number}" if one_cluster else f"n{number}", file)
        clusters.brokers[broker.name] = broker
        exchange_names = EXCHANGES if alike else EXCHANGES[: rng.randint(1, 3)]
        for name in exchange_names:
            broker.exchanges[name] = Exchange(types[name] if alike else rng.choice(TYPES))
        for exchange in broker.exchanges.values():
            if not alike and rng.random() < 0.15:
                exchange.alternate = rng.choice(list(broker.exchanges))
        broker.queues = QUEUES[: rng.randint(1, 2)]
        for source, about in broker.exchanges.items():
            for _ in range(rng.randint(0, 2)):
                to_exchange = len(broker.exchanges) > 1 and rng.random() < 0.5
                target = rng.choice(
                    [exchange for exchange in broker.exchanges if exchange != source] if to_exchange else broker.queues
                )
                broker.bindings.append((source, target, to_exchange, _key(rng, about.kind)))
    names = list(clusters.brokers)
    for name, broker in clusters.brokers.items():
        others = [other_name for other_name in names if other_name != name]
        for whose in rng.sample(others, rng.randint(0, len(others))):
            _federate(rng, broker, clusters.brokers[whose])
        _apply(rng, broker, clusters, queues=queues)
    source, target = rng.sample(names, 2)
    for number in range(rng.randint(0, 3)):
        # Some shovels run opposite to another one.
        source, target = (target, source) if rng.random() < 0.6 else rng.sample(names, 2)
        clusters.shovels.append(_shovel(rng, clusters, source, target, number, queues=queues))
    return clusters


def _key(rng: random.Random, kind: str) -> str:
    return rng.choice(KEYS) if kind == "direct" else random_filter(rng, "amqp")


def uri(broker: Broker, asking: Broker) -> str:
    """Return the URI with which `asking` connects to `broker`."""
    if broker.file != asking.file:
        return f"amqp://{broker.file}.example"
    return f"amqp:///{broker.name if broker.file == 'c' else '%2F'}"


def _federate(rng: random.Random, broker: Broker, other: Broker) -> None:
    value: dict[str, Any] = {"uri": uri(other, broker)}
    if rng.random() < 0.7:
        value["max-hops"] = rng.randint(1, 3)
    if rng.random() < 0.25:
        value["exchange"] = rng.choice(list(other.exchanges))
    broker.parameters.append({"component": "federation-upstream", "name": f"up-{other.name}", "value": value})


def _apply(rng: random.Random, broker: Broker, clusters: Clusters, *, queues: bool) -> None:
    """Add random policies, and apply the one with the highest priority to each exchange."""
    ups = [parameter["name"] for parameter in broker.parameters]
    if not ups:
        return
    chosen = rng.sample(ups, rng.randint(1, len(ups)))
    members = [{"upstream": name, **({"max-hops": rng.randint(1, 3)} if rng.random() < 0.3 else {})} for name in chosen]
    broker.parameters.append({"component": "federation-upstream-set", "name": "some", "value": members})
    for priority in rng.sample(range(9), rng.randint(1, 2)):
        definition: dict[str, Any] = rng.choice(
            [
                {"federation-upstream-set": "all"},
                {"federation-upstream-set": "some"},
                {"federation-upstream": rng.choice(ups)},
                {"max-length": 10},
            ]
        )
        pattern = rng.choice(["^x", "^[xy]$", ".*", "y|z"])
        broker.policies.append(
            {
                "name": f"p{priority}",
                "pattern": pattern,
                "apply-to": rng.choice(["exchanges", "exchanges", "all" if queues else "exchanges"]),
                "definition": definition,
                "priority": priority,
            }
        )
    values = {parameter["name"]: parameter["value"] for parameter in broker.parameters}

    def pulled(name: str, kind: str) -> list[tuple[str, dict[str, Any]]]:
        fitting = [
            policy
            for policy in broker.policies
            if policy["apply-to"] in (kind, "all") and re.search(policy["pattern"], name)
        ]
        definition = max(fitting, key=lambda policy: int(policy["priority"]))["definition"] if fitting else {}
        if "federation-upstream" in definition:
            return [(definition["federation-upstream"], {})]
        if definition.get("federation-upstream-set") == "all":
            return [(name, {}) for name in ups]
        return [(member["upstream"], member) for member in members] if "federation-upstream-set" in definition else []

    for exchange in broker.exchanges:
        for name, member in pulled(exchange, "exchanges"):
            value = values[name] | member
            remote = value.get("exchange", exchange)
            whose = name.removeprefix("up-")
            # The link creates the missing exchange, but nothing publishes to it.
            if remote in clusters.brokers[whose].exchanges:
                broker.pulls.append((exchange, whose, remote, value.get("max-hops", 1)))
    for queue in broker.queues:
        broker.drains += [(queue, name.removeprefix("up-"), queue) for name, _ in pulled(queue, "queues")]


def _shovel(rng: random.Random, clusters: Clusters, source: str, target: str, number: int, *, queues: bool) -> Shovel:
    source_broker, other = clusters.brokers[source], clusters.brokers[target]
    what = rng.choice(["exchange", "queue"]) if queues else "exchange"
    name = rng.choice(list(source_broker.exchanges) if what == "exchange" else source_broker.queues)
    key = _key(rng, source_broker.exchanges[name].kind) if what == "exchange" else ""
    to = rng.choice(["exchange", "queue"])
    to_name = rng.choice(list(other.exchanges) if to == "exchange" else other.queues)
    owner = rng.choice([source_broker, other])
    value: dict[str, Any] = {
        "src-uri": uri(source_broker, owner),
        "dest-uri": uri(other, owner),
        f"src-{what}": name,
        f"dest-{to}": to_name,
    }
    if what == "exchange":
        value["src-exchange-key"] = key
    owner.parameters.append({"component": "shovel", "name": f"s{number}", "value": value})
    return Shovel((source, what, name), key, (target, to, to_name))


def definitions(clusters: Clusters) -> dict[str, str]:
    """Return the definitions files by name, in RabbitMQ's export format."""
    files: dict[str, dict[str, Any]] = {}
    for broker in clusters.brokers.values():
        vhost = broker.name if broker.file == "c" else "/"
        file = files.setdefault(
            broker.file,
            {
                "rabbitmq_version": "3.10.8",
                "global_parameters": [{"name": "cluster_name", "value": broker.file}],
                **{
                    key: []
                    for key in ("vhosts", "parameters", "policies", "queues", "exchanges", "bindings", "permissions")
                },
            },
        )
        file["vhosts"].append({"name": vhost})
        file["parameters"] += [{"vhost": vhost, **parameter} for parameter in broker.parameters]
        file["policies"] += [{"vhost": vhost, **policy} for policy in broker.policies]
        file["queues"] += [
            {"name": name, "vhost": vhost, "durable": True, "auto_delete": False, "arguments": {}}
            for name in broker.queues
        ]
        file["exchanges"] += [
            {
                "name": name,
                "vhost": vhost,
                "type": about.kind,
                "durable": True,
                "auto_delete": False,
                "internal": False,
                "arguments": {} if about.alternate is None else {"alternate-exchange": about.alternate},
            }
            for name, about in broker.exchanges.items()
        ]
        file["bindings"] += [
            {
                "source": source,
                "vhost": vhost,
                "destination": target,
                "destination_type": "exchange" if to_exchange else "queue",
                "routing_key": key,
                "arguments": {},
            }
            for source, target, to_exchange, key in broker.bindings
        ]
    return {name: json.dumps(file, indent=1) for name, file in files.items()}
