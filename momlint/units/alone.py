"""Removes the keys that name the brokers' files from a design, so that it can be checked alone."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.access import Access
from momlint.model.topology.load import read_without_tables
from momlint.source import Document, Source
from momlint.source.nodes import MappingEntry, MappingNode
from momlint.source.patching import Patches
from momlint.source.readers import read_any

_COMMA: Final = re.compile(r"\s*,")


def contents_alone(file: str, access: Access) -> dict[str, bytes]:
    """Return the contents of a topology file and its includes without ``deployment``, ``design`` and ``config``.

    Only the files that have such a key are returned. Every line and column stays the same. Raises `OSError`.
    """
    contents: dict[str, bytes] = {}
    for loader in read_without_tables(read_any(access.read(file), file), access):
        for source, _ in loader.loaded.documents:
            if (text := _without_deployment(source)) is not None:
                contents[source.file] = text
    return contents


def _without_deployment(source: Source) -> bytes | None:
    """Return the content of a file with spaces in place of those keys, or None if it has none."""
    entries = [entry for document in source.documents for entry in _deployment_entries(document)]
    if not entries:
        return None
    patches = Patches(source.text.encode())
    for entry in entries:
        start, end = patches.range(entry.span)
        # In a flow mapping, the comma goes too. A comma may stay before the closing brace.
        if comma := _COMMA.match(source.text, end):
            end = comma.end()
        patches.put(start, end, re.sub(r"[^\r\n]", " ", source.text[start:end]))
    return patches.made()


def _deployment_entries(document: Document) -> Iterator[MappingEntry]:
    root = document.root
    if not isinstance(root, MappingNode):
        return
    yield from filter(None, (root.get("deployment"), root.get("design")))
    brokers = document.find(("brokers",))
    if not isinstance(brokers, MappingNode):
        return
    for _, broker in brokers.pairs():
        if isinstance(broker, MappingNode) and (config := broker.get("config")):
            yield config
