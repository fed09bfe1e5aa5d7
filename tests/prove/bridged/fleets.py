"""Random Mosquitto fleets, and an oracle that follows help lines and messages without using momlint."""

from __future__ import annotations

import random
import re
from collections import Counter
from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

from tests.reference.bridged_topics import matches

#: One topic for each class that the filters distinguish.
TOPICS = ("a/x", "a/y", "b/x", "c/x", "d")
_FILTERS = (("#",), ("#",), ("a/#",), ("a/#", "b/#"), ("a/#", "b/#", "c/#"), ("a/x", "c/#"), ("a/x", "#"))


class Bridge(NamedTuple):
    """A bridge of the broker `owner`. `lines` holds (filter, direction), with a separate item for each direction."""

    owner: str
    addresses: tuple[str, ...]
    lines: tuple[tuple[str, str], ...]
    qos: int
    tls: bool
    persistent: bool


Fleet = dict[str, Bridge]


def random_fleet(rng: random.Random) -> tuple[list[str], Fleet]:
    """Return three to six brokers, joined by a tree and one or two extra bridges."""
    names = [f"n{number}" for number in range(rng.randint(3, 6))]
    pairs = [[name, rng.choice(names[:number])] for number, name in enumerate(names) if number]
    pairs += [rng.sample(names, 2) for _ in range(rng.randint(1, 2))]
    is_mixed = rng.random() < 0.4
    directions = [("out", "in")] * 4 + [("out",), ("in",)] * (rng.random() < 0.5)
    fleet = {}
    for number, (owner, remote) in enumerate(pairs):
        lines = tuple((pattern, way) for pattern in rng.choice(_FILTERS) for way in rng.choice(directions))
        addresses = (remote, "spare.example") if is_mixed and rng.random() < 0.1 else (remote,)
        quality = (rng.randrange(3), rng.random() < 0.3, rng.random() < 0.7) if is_mixed else (1, False, True)
        fleet[f"{owner}.c{number}"] = Bridge(owner, addresses, lines, *quality)
    return names, fleet


def config_files(names: list[str], fleet: Fleet) -> dict[str, str]:
    """Return the configuration file of each broker."""
    files = dict.fromkeys(names, "listener 1883\nlistener 8883\ncertfile server.pem\nkeyfile server.key\n")
    for name, bridge in fleet.items():
        addresses = " ".join(f"{host}:8883" if bridge.tls else host for host in bridge.addresses)
        text = f"connection {name.partition('.')[2]}\naddress {addresses}\n"
        text += "bridge_cafile ca.pem\n" * bridge.tls + "cleansession true\n" * (not bridge.persistent)
        for pattern in dict(bridge.lines):
            ways = [way for other, way in bridge.lines if other == pattern]
            text += f"topic {pattern} {'both' if len(ways) == 2 else ways[0]} {bridge.qos}\n"
        files[bridge.owner] += text
    return {f"{name}.conf": text for name, text in files.items()}


def follow_help(fleet: Fleet, help_: str) -> Fleet:
    """Return the fleet after the edits that a help line describes."""
    fleet = dict(fleet)
    for instruction in re.split(", | and ", help_.partition(";")[0]):
        match re.sub("`[^`]*`", "_", instruction), re.findall("`([^`]*)`", instruction):
            case "remove the connection _", [name]:
                del fleet[name]
            case "replace the connection _ with a standby address on _", [name, kept]:
                fleet[kept] = fleet[kept]._replace(addresses=fleet[kept].addresses + fleet.pop(name).addresses)
            case "remove the filter _ from _", [pattern, name]:
                fleet[name] = fleet[name]._replace(
                    lines=tuple(other for other in fleet[name].lines if other[0] != pattern)
                )
            case "stop forwarding _ from _ to _ on _", [pattern, source, _, name]:
                line = pattern, "out" if source == fleet[name].owner else "in"
                fleet[name] = fleet[name]._replace(lines=tuple(other for other in fleet[name].lines if other != line))
            case _:
                raise AssertionError(f"unknown instruction: {instruction}")
    return fleet


class Behaviour(NamedTuple):
    """`deliveries` holds (origin, topic, broker, QoS, TLS, persistence) for each level that a path reaches or exceeds.

    `faults` holds each (origin, topic) that loops or is duplicated.
    """

    deliveries: set[tuple[object, ...]]
    faults: set[tuple[str, str]]


def simulate(names: list[str], fleet: Fleet) -> Behaviour:
    """Publish every topic at every broker."""
    result = Behaviour(set(), set())
    for origin, topic in product(names, TOPICS):
        copies = Counter([origin])
        for broker, path in _copies(fleet, topic, (origin,), ()):
            copies[broker] += 1
            weakest = map(min, zip(*(fleet[name][3:] for name in path), strict=True))
            if broker != origin:
                levels = product(*(range(level + 1) for level in weakest))
                result.deliveries.update((origin, topic, broker, *level) for level in levels)
        if max(copies.values()) > 1:
            result.faults.add((origin, topic))
    return result


def _copies(
    fleet: Fleet, topic: str, brokers: tuple[str, ...], path: tuple[str, ...]
) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield the broker and the bridges crossed for each copy, up to its first return to a broker."""
    for name, bridge in fleet.items():
        for way, tail, head in (("out", bridge.owner, bridge.addresses[0]), ("in", bridge.addresses[0], bridge.owner)):
            forwards = any(direction == way and matches("mqtt", pattern, topic) for pattern, direction in bridge.lines)
            if tail == brokers[-1] and forwards and name not in path[-1:]:
                yield head, (*path, name)
                if head not in brokers:
                    yield from _copies(fleet, topic, (*brokers, head), (*path, name))
