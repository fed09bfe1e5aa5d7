"""Reads source files, and keeps the location of every value. Nothing here knows a broker product.

- Topology files: `reader` parses YAML into the `yaml_nodes`. Start there.
- Packaging files, such as Compose files: `yaml_values` and `json_values` parse them into the located `values`.
- Tables: `tables` defines them, and `csv_table` and `parquet_table` read them.
- Templates: `placeholders` finds what is not rendered, and `jinja` renders.
- Edits: `patching` changes a file and preserves its layout.
- The files of a run: `workspace` and `files` give access to them, and `revisions` reads them from Git.
"""

from momlint.source.comments import Suppression
from momlint.source.reader import Source, read_source
from momlint.source.yaml_nodes import (
    Document,
    Located,
    MappingEntry,
    MappingNode,
    Node,
    ReadingLimits,
    ScalarNode,
    ScalarValue,
    SequenceNode,
    Tree,
    inside,
)

__all__ = [
    "Document",
    "Located",
    "MappingEntry",
    "MappingNode",
    "Node",
    "ReadingLimits",
    "ScalarNode",
    "ScalarValue",
    "SequenceNode",
    "Source",
    "Suppression",
    "Tree",
    "inside",
    "read_source",
]
