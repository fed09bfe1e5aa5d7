"""Loads, checks and traces the example topologies."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from pathlib import Path

import momlint
from momlint.findings import Finding
from momlint.model.topology import load_source
from momlint.model.topology.resolved import Topology
from momlint.prove.routed.graph.latency import served_ends
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.next_hops.routing import walk
from momlint.source import read_source

EXAMPLES = Path(__file__).parents[2] / "examples"


@cache
def topology(example: str) -> Topology:
    """Load an example."""
    file = EXAMPLES / example
    (loaded,) = load_source(read_source(file.read_bytes(), str(file)))
    assert loaded.topology is not None
    return loaded.topology


@cache
def errors(example: str) -> list[Finding]:
    """Return the errors of `momlint check`. They include undecided queries and disagreements between the engines."""
    return [finding for finding in momlint.check(EXAMPLES / example).findings if finding.severity == "error"]


def verdict(example: str) -> str:
    """Return ``holds`` if an example has no errors, or else the names of their rules."""
    return ", ".join(dict.fromkeys(finding.rule for finding in errors(example))) or "holds"


def path(example: str, source: str, dest: str, colour: int = 0) -> list[str]:
    """Return the brokers that a message passes from the publishers of one broker to the subscribers of another."""
    network = topology(example)
    names, overlay = [broker.id for broker in network.brokers], build_overlay(network)
    ends = served_ends(network, overlay, colour, names.index(source), names.index(dest))
    return [names[broker] for broker in walk(overlay, colour, ends.source, ends.dest).brokers]


def spaced(values: Iterable[object]) -> str:
    """Join values with spaces."""
    return " ".join(map(str, values))
