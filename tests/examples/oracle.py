"""Read the examples and trace their routes independently of momlint."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from tests.support.paths import CHECKOUT

EXAMPLES = CHECKOUT / "examples"


@dataclass(frozen=True)
class Topology:
    """A topology as plain dictionaries. ``next[broker][destination]`` is the next hop."""

    brokers: list[str]
    links: list[tuple[str, str]]
    next: dict[str, dict[str, str]]
    topics: dict[str, tuple[list[str], list[str]]]
    raw: dict[str, Any]

    @property
    def pairs(self) -> list[tuple[str, str]]:
        """Return the distinct (source, destination) pairs of all topics, in broker order."""
        found = {
            (s, d) for senders, subscribers in self.topics.values() for s in senders for d in subscribers if s != d
        }
        return sorted(found, key=lambda pair: [self.brokers.index(broker) for broker in pair])

    def walk(self, source: str, dest: str) -> tuple[str, ...]:
        """Return a message's path until it arrives, loops, or lacks a route or link."""
        linked = {frozenset(link) for link in self.links}
        path = [source]
        while path[-1] != dest:
            here = path[-1]
            hop = self.next.get(here, {}).get(dest)
            if hop is None or frozenset((here, hop)) not in linked:
                break
            path.append(hop)
            if hop in path[:-1]:
                break
        return tuple(path)

    def broken(self, pairs: list[tuple[str, str]] | None = None) -> list[tuple[str, str]]:
        """Return the undelivered pairs among `pairs`, which defaults to those of all topics."""
        checked = self.pairs if pairs is None else pairs
        return [(source, dest) for source, dest in checked if self.walk(source, dest)[-1] != dest]


def read(path: Path) -> Topology:
    """Read an example; every scalar is text."""
    raw: dict[str, Any] = yaml.load(path.read_text(encoding="utf-8"), yaml.BaseLoader)
    tables = raw["routing"].get("tables", {})
    return Topology(
        brokers=list(raw["brokers"]),
        links=[(link["between"][0], link["between"][1]) for link in raw["links"]],
        next={here: {to: hop for hop, dests in row.items() for to in dests} for here, row in tables.items()},
        topics={name: (topic["publishers"], topic["subscribers"]) for name, topic in raw["topics"].items()},
        raw=raw,
    )


def super_paths(topology: Topology, pairs: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """Return the pairs whose path is not a segment of another pair's path, by brute force."""
    covered: set[tuple[str, str]] = set()
    for pair in pairs:
        path = topology.walk(*pair)
        for i in range(len(path)):
            for j in range(i + 1, len(path)):
                part = (path[i], path[j])
                if part != pair and topology.walk(*part) == path[i : j + 1]:
                    covered.add(part)
    return [pair for pair in pairs if pair not in covered]
