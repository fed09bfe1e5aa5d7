"""Recovers the placeholders that ``envsubst`` or ``sed`` has replaced in a manifest.

The shell evaluator's output remembers which pieces are copied from the manifest. The text between those pieces is the
replacement, for example ``{"${SITE}": "east"}``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.readers.formats.kubernetes.model.objects import any_of
from momlint.readers.formats.scripts.shell.strings import Str, visible
from momlint.source.placeholders import unknown_names
from momlint.source.values import PackagingFile

MAX_PLACEHOLDERS = 200


def replacements(content: Str, source: PackagingFile) -> dict[str, str]:
    """Return the text that replaces each placeholder. Return nothing if `content` has other changes."""
    changes = dict(_changes(content, source))
    are_placeholders = all(unknown_names(old) or re.fullmatch(r"[A-Z][A-Z0-9_-]+", old) for old in changes)
    if content.doubt or not are_placeholders or not 0 < len(changes) <= MAX_PLACEHOLDERS:
        return {}
    # Check that replacing every occurrence of each placeholder reproduces the content.
    parts = re.split(f"({any_of(changes)})", source.text.text.rstrip())
    parts[1::2] = [changes[old] for old in parts[1::2]]
    if sum(map(len, parts)) > len(content.value) or "".join(parts).rstrip() != content.text.rstrip():
        return {}
    # A line break would change the structure of the YAML. An unset variable keeps its spelling, such as `$SYS`.
    return {old: new for old, new in changes.items() if "\n" not in new and new != f"${{{old.strip('${}')}}}"}


def _changes(content: Str, source: PackagingFile) -> Iterator[tuple[str, str]]:
    """Yield the old and the new text between the pieces that are copied from `source`."""
    text, position, new = source.text.text, 0, ""
    for piece in content.pieces:
        is_own = piece.source.file == source.file
        if is_own and piece.text and piece.text == text[piece.start : piece.end]:
            if text[position : piece.start] != new:
                # `sed` writes its own line break after a changed line.
                yield text[position : piece.start].removesuffix("\n"), new.removesuffix("\n")
            position, new = piece.end, ""
        else:
            new += visible(piece.text)
    if text[position:].strip():
        yield text[position:].rstrip(), new.rstrip()
