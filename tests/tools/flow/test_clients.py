"""Compares the client changes of ``diff`` with following single messages and matching single topics."""

from __future__ import annotations

import random
from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest

from momlint.answers.bridged.message import TracedMessage
from momlint.cli import topologies
from momlint.findings import Position, Span
from momlint.findings.change_records import ClientChange
from momlint.model.bridged.network import net_of
from momlint.model.facts.clients import ClientHop, ClientName, Filters
from momlint.run.options import ReadingOptions
from momlint.tools.diff.matching import RepositoryVersion, match
from momlint.tools.diff.review import review
from momlint.tools.flow.topology import OpenedTopology, topologies_of
from tests.support.budget import seeds

EDGES = ("e1", "e2", "e3")
FILTERS = ("#", "a/#", "b/#", "a/+", "+/b", "a/b", "b/a/#")
TOPICS = ["/".join(levels) for length in (1, 2, 3) for levels in product("ab", repeat=length)]
HERE = ("topology.yaml", Span(Position(1, 1), Position(1, 2)))


def matches(pattern: str, topic: str) -> bool:
    wanted, levels = pattern.split("/"), topic.split("/")
    if wanted[-1] == "#":
        wanted = wanted[:-1]
        levels = levels[: len(wanted)]
    return len(wanted) == len(levels) and all(word in ("+", level) for word, level in zip(wanted, levels, strict=True))


def allows(filters: Filters, topic: str) -> bool:
    return next((not denies for pattern, denies in filters if matches(pattern, topic)), False)


def version(folder: Path, generator: random.Random, hops: list[ClientHop]) -> OpenedTopology:
    """Return a hub with three equal edges, and the given clients."""
    up, down = (generator.choice(FILTERS) for _ in range(2))
    prefix = generator.choice(("", "", "b/"))
    links = [f"{{from: {edge}, to: hub, topics: [{{filter: '{up}', add: '{prefix}'}}]}}" for edge in EDGES]
    links += (f"{{from: hub, to: {edge}, topics: [{{filter: '{down}'}}]}}" for edge in EDGES)
    folder.mkdir()
    (folder / "topology.yaml").write_text(
        "momlint: 1\nrouting: {protocol: relay, guard: {hops: 2, visited: broker}}\n"
        f"brokers: {{hub: {{}}, e1: {{}}, e2: {{}}, e3: {{}}}}\nlinks: [{', '.join(links)}]\n"
    )
    (topology,) = topologies_of(topologies.open_all([str(folder)], ReadingOptions()))
    assert len(topology.topology.links) == len(links)
    topology.topology = replace(topology.topology, client_hops=hops)
    return topology


def client_changes(old: OpenedTopology, new: OpenedTopology) -> list[ClientChange]:
    matches = match(RepositoryVersion([old], "."), RepositoryVersion([new], "."))
    (deployment,) = review([old], [new], matches, lambda _: None).deployments
    return deployment.clients


def covers(change: ClientChange, topic: str) -> bool:
    assert change.names is not None
    is_excluded = any(matches(pattern, topic) for pattern in change.names.excluded)
    return not is_excluded and any(matches(pattern, topic) for pattern in change.names.filters)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(5))
def test_changed_rights_are_exactly_the_reported_topics(tmp_path: Path, seed: int) -> None:
    generator = random.Random(seed)
    rights = [tuple((pattern, generator.random() < 0.3) for pattern in generator.sample(FILTERS, 3)) for _ in range(2)]
    old, new = (
        version(tmp_path / name, random.Random(0), [ClientHop("app", HERE, "hub", readable=own, protocol="mqtt")])
        for name, own in zip(("old", "new"), rights, strict=True)
    )
    changes = client_changes(old, new)
    for topic in TOPICS:
        before, after = (allows(own, topic) for own in rights)
        expected = set() if before == after else {"lost" if before else "gained"}
        assert {change.kind for change in changes if covers(change, topic)} == expected, topic


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(5))
def test_changed_deliveries_are_those_of_single_messages(tmp_path: Path, seed: int) -> None:
    generator = random.Random(seed)
    wanted = {node: generator.choice(FILTERS) for node in ("hub", *EDGES)}
    hops = [
        ClientHop(f"at-{node}", HERE, node, names=(ClientName("topic", pattern, HERE, "reads"),), protocol="mqtt")
        for node, pattern in wanted.items()
    ]
    old, new = (version(tmp_path / name, generator, hops) for name in ("old", "new"))
    nets = [net_of(topology.topology) for topology in (old, new)]
    expected = set()
    for origin, topic in product(wanted, (*TOPICS, "c", "a/c", "c/b", "a/c/c", "b/a/c")):
        before, after = (
            {copy.broker for copy in deliveries if matches(wanted[copy.broker], copy.topic)} - {origin}
            for deliveries in (TracedMessage(net, net.numbers[origin], topic).deliveries() for net in nets)
        )
        expected |= {("lost" if node in before else "gained", origin, node) for node in before ^ after}
    reported = {
        (change.kind, source, change.broker) for change in client_changes(old, new) for source in change.sources
    }
    assert reported == expected
