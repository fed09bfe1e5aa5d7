"""Finds the names that a permission pattern matches, without comparing every pattern with every name.

The index maps each piece (a substring of three characters) to the names that contain it. A pattern is compared only
with the names that contain the rarest of the pieces that it requires.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import Final

from momlint.readers.products.rabbitmq.syntax.patterns import alternatives, safe_pattern

#: The index holds the pieces of each name that have this length.
_PIECE: Final = 3
#: An index is not worth building for fewer names.
_FEWEST_NAMES: Final = 50
#: Captures each character that a pattern requires. It skips classes, counts and optional characters.
_REQUIRED: Final = re.compile(r"(?:([\w:/@ -])|\\(\W))(?![*?{])|\[(?:[^]\\]|\\.)*\]|\{[^}]*\}|\\.|.")
#: An escape that continues after its letter, such as ``\x41``.
_LONG_ESCAPE: Final = re.compile(r"\\[xuUN0]")


class PermissionNameIndex:
    """A set of exchange or queue names."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names = sorted(set(names))

    def matching(self, pattern: str) -> list[str]:
        """Return the names that a pattern matches, in order. `safe_pattern` must support it."""
        compiled = safe_pattern(pattern or "^$")
        assert compiled is not None
        return [name for name in self._candidates(pattern or "^$") if compiled.search(name[:255])]

    def _candidates(self, pattern: str) -> Sequence[str]:
        is_indexed = len(self._names) >= _FEWEST_NAMES and not _LONG_ESCAPE.search(pattern)
        texts = alternatives(pattern) if is_indexed else None
        if texts is None:
            return self._names
        candidates: set[str] = set()
        for text in texts:
            if text != "^$":
                holders = [self._holders.get(piece, []) for piece in _required_pieces(text)]
                rarest: list[str] = min([self._names, *holders], key=len)
                candidates.update(rarest)
        return sorted(candidates)

    @cached_property
    def _holders(self) -> dict[str, list[str]]:
        holders: dict[str, list[str]] = defaultdict(list)
        for name in self._names:
            for piece in _pieces(f"\0{name}\0"):
                holders[piece].append(name)
        return holders


def _pieces(text: str) -> set[str]:
    return {text[start : start + _PIECE] for start in range(len(text) - _PIECE + 1)}


def _required_pieces(pattern: str) -> set[str]:
    """Return the pieces that every match of a pattern without groups has. A zero stands for each end of the name."""
    anchors = {"^": "\0", "$": "\0"}
    # Keep each required character. A line break replaces everything else, and so ends a run of required characters.
    text = "".join(atom[1] or atom[2] or anchors.get(atom[0], "\n") for atom in _REQUIRED.finditer(pattern))
    return {piece for run in text.split("\n") for piece in _pieces(re.sub("\0+", "\0", run))}
