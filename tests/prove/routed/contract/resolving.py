"""Resolves a generated topology file."""

from __future__ import annotations

from momlint.model.topology import Topology as Resolved
from momlint.model.topology import load_source
from momlint.source import read_source


def resolved(text: str) -> Resolved:
    (loaded,) = load_source(read_source(text.encode(), "estate.yaml"))
    assert loaded.topology is not None
    return loaded.topology
