"""Asks `why` about each route of a generated topology."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterator

import jsonschema

from momlint.answers.routed.why import DeliveryExplanation, WhyQuery, answer
from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.topology.load import LoadedTopology
from momlint.prove.routed.next_hops.build import build_overlay
from tests.answers.routed.topologies import Mode, Topology
from tests.support.commands import Run

MODES: tuple[Mode, ...] = ("recovery", "tables", "links", "both")


def reported(run: Run, *arguments: str) -> dict[str, object]:
    ran = run("why", *arguments, "--format", "json")
    found: dict[str, object] = json.loads(ran.out)
    jsonschema.validate(found, json.loads(run("schema", "--of", "why").out))
    assert ran.code == (0 if found["arrives"] else 1)
    return found


def loaded_of(topology: Topology) -> LoadedTopology:
    (loaded,) = open_bytes(topology.text().encode(), "a.yaml", Access.of("a.yaml")).topologies
    assert loaded.topology is not None
    assert not loaded.problems, (topology.text(), loaded.problems)
    return loaded


def answers(topology: Topology, engine: str = "graph") -> Iterator[tuple[int, int, int, DeliveryExplanation]]:
    loaded = loaded_of(topology)
    assert loaded.topology is not None
    overlay = build_overlay(loaded.topology)
    for colour in range(len(topology.colours)):
        for source, dest in itertools.permutations(range(topology.n), 2):
            question = WhyQuery(loaded.topology, overlay, colour, source, dest)
            yield source, dest, colour, answer(loaded, question, engine, 60)  # type: ignore[arg-type]
