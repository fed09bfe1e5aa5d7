"""Computes the digest by which a written folder recognises that its design has changed.

The digest covers the values in a document, in its includes and in its tables. It is the same after a change of the
comments, layout, quotes, line ends or order of keys, and in every release.
"""

from __future__ import annotations

import codecs
import hashlib
import json
import os
from collections.abc import Iterator
from typing import Final

from momlint.model.topology.files import directory, join
from momlint.model.topology.load import LoadedTopology, Loader, read_without_tables
from momlint.model.topology.named_files import files_of_table
from momlint.model.topology.short_forms.detecting import entries_with_tables
from momlint.source.decoding import decode
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode

#: These keys only steer `check`, and change no written file.
_OF_CHECKS: Final = frozenset({"deployment", "design", "ignore", "changes"})


def digest_of_design(loaded: LoadedTopology) -> str:
    """Return the SHA-256 of a design. Raise `OSError` if one of its tables cannot be read."""
    loader = read_without_tables(loaded.source, loaded.access)[loaded.index]
    roots = [document.root for _, document in loader.loaded.documents]
    values = [_values(root, skipped=_OF_CHECKS) for root in roots if root is not None]
    digest = hashlib.sha256(json.dumps(values, sort_keys=True).encode())
    for file in _table_files(loader):
        data = loader.loaded.access.read(file)
        if not file.lower().endswith(".parquet"):
            data = _normalised_csv(data)
        digest.update(hashlib.sha256(data).digest())
    return digest.hexdigest()


def _normalised_csv(data: bytes) -> bytes:
    """Return a CSV file without empty lines, a byte order mark or the style of its line endings.

    Written folders and project names store the digest, so this result must not change. It therefore differs from
    `as_utf8`, which also converts UTF-16 that starts without a zero byte.
    """
    data = decode(data)[0].text.encode() if b"\0" in data[:4] else data.removeprefix(codecs.BOM_UTF8)
    return b"\n".join(filter(None, data.removeprefix(codecs.BOM_UTF8).splitlines()))


def _values(node: Node, skipped: frozenset[str] = frozenset()) -> object:
    if isinstance(node, ScalarNode):
        return "" if node.value is None else node.text
    if isinstance(node, MappingNode):
        return {key.text: _values(value) for key, value in node.pairs() if key.text not in skipped}
    return [_values(item) for item in node.items]


def _table_files(loader: Loader) -> Iterator[str]:
    for (source, _), checked in zip(loader.loaded.documents, loader.checked, strict=True):
        names = {entry.for_each for _, entry in entries_with_tables(checked) if isinstance(entry.for_each, str)}
        for name in sorted(names):
            path = os.path.normpath(join(directory(source.file), name))
            yield from files_of_table(path, loader.loaded.access)
