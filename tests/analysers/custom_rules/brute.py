"""A brute-force oracle for custom rules, which traces every message in every failure scenario.

It builds on the oracle of the contract tests and shares no code with momlint.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import yaml

from tests.analysers.routed.contract.oracle import (
    CALM,
    Failure,
    Topology,
    arcs,
    parse,
    promised,
    reach,
    states,
    tables_in,
    walked,
)

#: The names of the topics that violate a rule. The empty name represents a topology without topics.
Broken = set[str]


class Model:
    """A topology with its tags and sites, which the contract oracle ignores."""

    def __init__(self, text: str) -> None:
        self.topology: Topology = parse(text)
        data: dict[str, Any] = yaml.load(text, Loader=yaml.CBaseLoader)
        brokers = {name: found or {} for name, found in data["brokers"].items()}
        self.tags = {name: set(found.get("tags", ())) for name, found in brokers.items()}
        self.site = {name: found.get("site", ("none", name)) for name, found in brokers.items()}
        self.topic_tags = {name: set(topic.get("tags", ())) for name, topic in (data.get("topics") or {}).items()}

    def chosen(self, tag: str | None) -> set[str] | None:
        """Return the topics that have the tag, or None if there are none."""
        if not self.topology.topics:
            return {""} if tag is None else None
        return {name for name in self.topology.topics if tag is None or tag in self.topic_tags[name]} or None

    def pairs(self, topics: set[str]) -> Iterator[tuple[str, str, set[str]]]:
        """Yield each broker pair that these topics require, with the topics that require it."""
        for (source, dest), names in self.topology.pairs.items():
            of = set(names) & topics if names else {""} & topics
            if of:
                yield source, dest, of

    def walks(self, topics: set[str]) -> Iterator[tuple[str, str, str, list[str], set[str]]]:
        """Yield (publisher, subscriber, result, path, topics) for every delivery in every failure scenario.

        The clients of a failed broker move to its first live failover target.
        """
        topology = self.topology
        full = arcs(topology, CALM)
        for colour, failure in states(topology):
            left, tables = arcs(topology, failure), tables_in(topology, colour, failure)
            for source, dest, of in self.pairs(topics):
                at, to = self.placed(source, failure), self.placed(dest, failure)
                if at is None or to is None:
                    continue
                end, walk, _ = walked(topology, tables, (full, left), at, to)
                yield source, dest, end, [*walk, to] if {source, dest} & failure[1] else walk, of

    def placed(self, broker: str, failure: Failure) -> str | None:
        if broker not in failure[1]:
            return broker
        return next((target for target in self.topology.takeover.get(broker, ()) if target not in failure[1]), None)


def leaves(model: Model, topic_tag: str | None, broker_tag: str) -> Broken:
    """Return the topics whose messages reach a broker without the tag."""
    topics = model.chosen(topic_tag)
    if topics is None:
        return set()
    outside = {name for name, tags in model.tags.items() if broker_tag not in tags}
    broken = {
        name
        for name in topics & set(model.topology.topics)
        if outside & {*model.topology.topics[name]["publishers"], *model.topology.topics[name]["subscribers"]}
    }
    for source, dest, _, walk, of in model.walks(topics):
        # Without topics, clients are only assumed at every broker, so their location is not a violation.
        if not {source, dest} & outside and outside & set(walk):
            broken |= of
    return broken


def too_long(model: Model, topic_tag: str | None, most: int, between_sites: bool) -> Broken:
    """Return the topics that have a path of more than `most` hops."""
    broken: Broken = set()
    for source, dest, end, walk, of in model.walks(model.chosen(topic_tag) or set()):
        if between_sites and model.site[source] == model.site[dest]:
            continue
        if end == "arrives" and len(dict.fromkeys(walk)) - 1 > most:
            broken |= of
    return broken


def does_not_survive(model: Model, topic_tag: str | None, promise: tuple[int, int, int]) -> tuple[Broken, bool]:
    """Return the topics that lose messages in any tolerated scenario, and whether a needed colour is missing."""
    topics = model.chosen(topic_tag)
    if topics is None:
        return set(), False
    topology = replace(model.topology, promise=promise)
    full, broken, without_colour = arcs(topology, CALM), set[str](), False
    for failure in promised(topology):
        colours: list[str | None] = [name for name, failed in topology.colours.items() if failed == failure]
        if not topology.rows:
            colours = [None]
        without_colour |= not colours
        left = arcs(topology, failure)
        tables_by_colour = [tables_in(topology, colour, failure) for colour in colours]
        for source, dest, of in model.pairs(topics):
            if {source, dest} & failure[1]:
                continue
            if dest not in reach(left, source, topology.stubs):
                broken |= of
            for tables in tables_by_colour:
                if walked(topology, tables, (full, left), source, dest)[0] != "arrives":
                    broken |= of
    return broken, without_colour
