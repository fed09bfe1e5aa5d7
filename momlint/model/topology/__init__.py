"""Validates topology files and resolves their names to consecutive integer indices.

Start with `load`, which runs `short_forms`, `validation` and `resolution`. `model` and `sections` define the file
format, and `resolved` defines the result.

`load_source` returns one `LoadedTopology` per YAML document, with the topology, its problems and its source files.
Invalid entries are dropped and recorded in `Topology.incomplete` and `Topic.incomplete`. `json_schema` returns the
schema of the file format.

Invalid input never raises an exception. It produces MOM102 (invalid value), MOM103 (declared in two files), MOM104
(unknown broker), MOM105 (duplicate link), MOM106 (self-link) or MOM108 (unknown link). Included files can also produce
the YAML reader's codes.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from momlint.model.topology.files import read_file
from momlint.model.topology.load import LoadedTopology, load_source
from momlint.model.topology.resolved import Broker, Colour, Group, Link, RecoveryRow, Spec, TableRow, Topic, Topology
from momlint.model.topology.tolerated import Tolerate


def json_schema(kinds: Iterable[str] = ()) -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) of a topology document, in which `kind` is one of `kinds`."""
    from momlint.model.topology.model import json_schema as make

    return make(kinds)


__all__ = [
    "Broker",
    "Colour",
    "Group",
    "Link",
    "LoadedTopology",
    "RecoveryRow",
    "Spec",
    "TableRow",
    "Tolerate",
    "Topic",
    "Topology",
    "json_schema",
    "load_source",
    "read_file",
]
