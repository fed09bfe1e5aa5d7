"""Recognises a topology file that lacks the ``momlint`` key. Other tools use its key names too."""

from __future__ import annotations

import os

from momlint.base.recording import note_unrepeatable
from momlint.source.reader import read_any
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode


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
