"""Reads source files, and keeps the location of every value. Nothing here knows a broker product.

- Topology files: `reader` parses YAML into the `nodes`. Start there.
- Packaging files, such as Compose files: `values` defines located strings, and `value_parsing` and `json_values` parse
them.
- Edits: `patching` changes a file and preserves its layout.
- Records that the products fill and the checks read: `choices`, `clients`, `durability`, `gaps`, `inlets` and `stores`.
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
