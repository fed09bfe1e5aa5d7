"""A small deployment, and an oracle that follows concrete messages through it. It imports nothing from momlint."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import combinations
from typing import NamedTuple


class Rule(NamedTuple):
    """A filter of a bridge. `pattern` has MQTT's syntax, except that MirrorMaker's is a regular expression."""

    direction: str
    pattern: str
    remote_prefix: str = ""
    kind: str = "topic"
    denies: bool = False


class Bridge(NamedTuple):
    """A connection that `owner` opens to the first of `addresses` that is up."""

    owner: str
    addresses: tuple[str, ...]
    rules: tuple[Rule, ...]
    max_hops: int = 6
    #: Whether it forwards every topic that no rule denies.
    is_open: bool = False
    #: The broker that has its user, whatever an edit does to `addresses`.
    parent: str = ""


class Binding(NamedTuple):
    """A RabbitMQ binding. The first level of `pattern` is the exchange."""

    broker: str
    queue: str
    pattern: str


class Deployment(NamedTuple):
    """Brokers and bridges, with the topics that the oracle publishes at every broker."""

    product: str
    brokers: tuple[str, ...]
    bridges: tuple[Bridge, ...]
    topics: tuple[str, ...]
    bindings: tuple[Binding, ...] = ()
    #: Whether MirrorMaker prepends the alias of the source cluster.
    renames: bool = False


def deliveries(deployment: Deployment, failed: frozenset[str] = frozenset()) -> set[tuple[str, ...]]:
    """Return each kind, publisher and topic with a broker or queue that it reaches, and its name there."""
    found = set()
    kinds = ("topic", "queue") if deployment.product == "ActiveMQ" else ("topic",)
    for kind in kinds:
        for publisher in {*deployment.brokers} - failed:
            for topic in deployment.topics:
                for broker, name in _copies(deployment, failed, kind, (publisher, topic), None, 1):
                    found.add((kind, publisher, topic, broker, name))
                    bound = (binding for binding in deployment.bindings if _matches(binding.pattern, name))
                    found.update((kind, publisher, topic, broker, name, own.queue) for own in bound if own[0] == broker)
    return found


def failures(deployment: Deployment) -> list[frozenset[str]]:
    """Return the failures of one or two of the brokers in the lists that have a standby address."""
    hubs = sorted({address for bridge in deployment.bridges if bridge.addresses[1:] for address in bridge.addresses})
    return [frozenset(failed) for count in (1, 2) for failed in combinations(hubs, count)]


def _copies(
    deployment: Deployment, failed: frozenset[str], kind: str, copy: tuple[str, str], came_by: Bridge | None, hop: int
) -> Iterator[tuple[str, str]]:
    yield copy
    broker, name = copy
    for bridge in deployment.bridges:
        remote = next((host for host in bridge.addresses if host in deployment.brokers and host not in failed), None)
        if remote is None or bridge is came_by or bridge.owner in failed or hop > bridge.max_hops:
            continue
        for direction, source, target in (("out", bridge.owner, remote), ("in", remote, bridge.owner)):
            if source == broker and (forwarded := _forwarded(deployment, bridge, (direction, kind), source, name)):
                yield from _copies(deployment, failed, kind, (target, forwarded), bridge, hop + 1)


def _forwarded(deployment: Deployment, bridge: Bridge, way: tuple[str, str], source: str, name: str) -> str | None:
    for rule in (rule for rule in bridge.rules if (rule.direction, rule.kind) == way):
        if deployment.product == "MirrorMaker 2":
            if re.fullmatch(rule.pattern, name):
                return f"{source}.{name}" if deployment.renames else name
        elif rule.direction == "out" and _matches(rule.pattern, name):
            return None if rule.denies else rule.remote_prefix + name
        elif rule.direction == "in" and _matches(rule.remote_prefix + rule.pattern, name):
            return None if rule.denies else name.removeprefix(rule.remote_prefix)
    return name if bridge.is_open else None


def _matches(pattern: str, topic: str) -> bool:
    """Match a filter whose ``#`` needs a further level. The topics have one, so the products agree."""
    levels = ({"#": ".+", "+": "[^/]+"}.get(level, re.escape(level)) for level in pattern.split("/"))
    return bool(re.fullmatch("/".join(levels), topic))
