"""Adds or replaces a top-level section of a YAML file.

The edit works on source spans and does not serialise a tree, so all other comments, layout, quotes and line endings are
preserved.
"""

from __future__ import annotations

from momlint.base.errors import UsageError
from momlint.source.nodes import Document, MappingEntry, MappingNode
from momlint.source.patching import Patches


def put_section(patches: Patches, document: Document, key: str, section: str) -> None:
    """Put `section` in place of the top-level entry `key`, or append it to `document`.

    `section` consists of whole lines and starts with an unindented ``key:``. It adopts the document's indentation and
    line endings. Raises `UsageError` if the document is not a block mapping, or the entry comes from a merge key or
    alias.
    """
    root, text, line_break = document.root, patches.text.text, patches.line_break
    if not isinstance(root, MappingNode) or not root.entries or text.startswith("{", patches.place_of(root)[0]):
        raise UsageError("only a document in block style, with one key per line, can be changed in place")
    margin = " " * min(entry.key.start_column for entry in root.entries)
    lines = [(margin + line if line else line) for line in section.splitlines()]
    entry = root.get(key)
    if entry is None:
        start = end = patches.index(_last(root).span.end.line)
        before = "" if not start or text[start - 1] in "\r\n" else line_break
        body = before + line_break.join(lines) + line_break
    else:
        if entry.via or entry.alias is not None:
            raise UsageError(f"`{key}` comes from an anchor or a merge key; write it out first")
        start, end = patches.index(entry.key.start_line), patches.range(entry.span)[1]
        body = line_break.join(lines)
    patches.put(start, end, body)


def _last(root: MappingNode) -> MappingEntry:
    """Return the last entry in the document, ignoring merged entries."""
    written = [entry for entry in root.entries if not entry.via]
    return max(written or root.entries, key=lambda entry: entry.span.end)
