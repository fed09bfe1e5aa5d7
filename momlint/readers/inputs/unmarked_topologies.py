"""Recognises a topology file that lacks the line ``momlint: 1``.

Other tools use its key names and its file name too, and their users may call a job or a service ``momlint``.
"""

from __future__ import annotations

import os
import re
from typing import Final

from momlint.base.recording import note_unrepeatable
from momlint.base.spelling import closest
from momlint.model.topology.model import TopologyFile
from momlint.source.reader import read_any
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

#: A line that starts with an action of a Go or Jinja template.
_ACTION: Final = re.compile(r"(?m)^[ \t]*\{[{%]")
#: A key of a block mapping. The groups hold its indentation, a dash if it starts an item of a list, and its name.
_KEY: Final = re.compile(r"""(?m)^( *)(- +)?["']?([^\s#:"'{\[]+)["']?[ \t]*:(?:\s|$)""")
#: The files of many tools have these sections, so they alone do not show a topology.
_COMMON_SECTIONS: Final = frozenset(("name", "design", "groups", "links", "queues", "subscriptions", "topics"))
#: Each of these sections shows a topology, whatever else the file has.
_OWN_SECTIONS: Final = frozenset(("brokers", "failures", "specs", "subscriptions", "publications"))
_SECTIONS: Final = frozenset(field.alias or name for name, field in TopologyFile.model_fields.items())
_REQUIREMENT: Final = re.compile(r"\b(?:publishers|subscribers)\b")


def is_foreign(data: bytes) -> bool:
    """Return whether a ``topology.yaml`` without the ``momlint`` key belongs to another tool.

    Such a file is a template, a list of mappings, or a mapping with mostly other keys. The file may be malformed, so
    this reads only its text. A file that shows nothing, such as an empty one, is not foreign.
    """
    text = data.decode(errors="replace")
    if _ACTION.search(text):
        return True
    entries = _KEY.findall(text)
    if not entries:
        return False
    indentation, dash, _ = entries[0]
    if dash:
        return True
    keys = {name for spaces, item, name in entries if spaces == indentation and not item}
    if any(closest(key, ["momlint"]) for key in keys):
        return False
    sections = keys & _SECTIONS
    if sections <= _COMMON_SECTIONS and not _REQUIREMENT.search(text):
        return True
    return len(sections) < len(keys - sections)


def is_named_after_momlint(path: str, data: bytes) -> bool:
    """Return whether the top-level key ``momlint`` names an entry of another tool, such as a CI job or Helm values.

    A file that does not parse, or that shows any sign of a topology, counts as a topology and gets its error.
    """
    if _REQUIREMENT.search(data.decode(errors="replace")):
        return False
    roots = [document.root for document in read_any(data, path).documents if document.find(("momlint",)) is not None]
    return bool(roots) and all(map(_has_foreign_entry, roots))


def _has_foreign_entry(root: Node | None) -> bool:
    entry = root.get("momlint") if isinstance(root, MappingNode) else None
    if entry is None or isinstance(entry.value, ScalarNode):
        return False
    value = entry.value
    # A list of mappings may be the rules of a label, and its keys then count like those of one mapping.
    nodes = value.items if isinstance(value, SequenceNode) else [value]
    inner = {key for node in nodes for key in _keys_of(node)}
    outer = _keys_of(root) - {"momlint"}
    if not _OWN_SECTIONS.isdisjoint(inner | outer):
        return False
    # The author of a topology may have written ``momlint: {version: 1}``, or indented the sections below the key.
    return bool(inner - _SECTIONS - {"version"}) or len(outer & _SECTIONS) < len(outer - _SECTIONS)


def _keys_of(node: Node | None) -> set[str]:
    return {entry.key.text for entry in node.entries} if isinstance(node, MappingNode) else set()


def is_requirements_file(path: str, data: bytes) -> bool:
    """Return whether a YAML file has a ``deployment`` that exists, and an entry of ``topics`` with publishers."""
    for document in read_any(data, path).documents:
        deployment = document.find(("deployment", "path")) or document.find(("deployment",))
        topics = document.find(("topics",))
        if not isinstance(deployment, ScalarNode) or not isinstance(topics, MappingNode):
            continue
        if isinstance(deployment.value, str) and any(_has_publishers(entry.value) for entry in topics.entries):
            if deployment.value and os.path.exists(os.path.join(os.path.dirname(path), deployment.value)):
                return True
            note_unrepeatable()  # The deployment may appear outside the searched folders.
    return False


def is_network_file(path: str, data: bytes) -> bool:
    """Return whether a YAML file has ``brokers``, ``links``, and an entry of ``topics`` with publishers."""
    for document in read_any(data, path).documents:
        topics = document.find(("topics",))
        has_network = document.find(("brokers",)) is not None and document.find(("links",)) is not None
        if (
            has_network
            and isinstance(topics, MappingNode)
            and any(_has_publishers(entry.value) for entry in topics.entries)
        ):
            return True
    return False


def _has_publishers(entry: Node) -> bool:
    return isinstance(entry, MappingNode) and entry.get("publishers") is not None
