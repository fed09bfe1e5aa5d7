"""Finds the comments of a file, and the suppressions among them.

`Comments` distinguishes a YAML comment from a `#` inside a value, without parsing the file again. A suppression, such
as ``# momlint: ignore[MOM302]``, stands on a finding's line or the line above.
"""

from __future__ import annotations

import bisect
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Final

from momlint.findings import Span
from momlint.source.decoding import Text
from momlint.source.yaml_nodes import AliasUse, DocumentRegion, Node, ScalarNode

#: The comment marker of YAML and most config formats.
HASH: Final = ("#",)

_BLOCK_OPENERS = frozenset("|>")
_HASH = re.compile(r"(?<![^ \t\ufeff])#")
#: Used after a syntax error. Matches a one-line quoted value, or the `#` of a comment.
_QUOTED_OR_HASH = re.compile(
    r"""(?<![^\s\[{,:(-])(?:'(?:[^']|'')*+'|"(?:[^"\\]|\\.)*+")|(?<![^ \t\ufeff])(?P<hash>#)"""
)


class Comments:
    """Finds comments using the parsed tree. A `#` after whitespace starts a comment unless it is inside a scalar.

    Text after a syntax error is scanned line by line.
    """

    def __init__(self, text: Text, regions: Sequence[DocumentRegion]) -> None:
        self._text = text
        self._regions = regions
        self._first_lines = [region.first_line for region in regions]
        self._latest: tuple[int, int | None] = (-1, None)

    def column(self, line: int) -> int | None:
        """Return the 0-based column at which the comment of a line starts, or None if it has none."""
        if self._latest[0] != line:
            self._latest = (line, self._find(line))
        return self._latest[1]

    def _find(self, line: int) -> int | None:
        """Return the 0-based column of a line's comment, or None.

        Where the parsed tree is reliable, it shows whether a `#` is inside a value. Elsewhere, only quotes are
        considered.
        """
        written = self._text.line(line)
        if "#" not in written:
            return None
        index = max(bisect.bisect_right(self._first_lines, line) - 1, 0)
        region = self._regions[index] if self._regions else None
        known = 0  # the parsed tree is reliable up to this column
        if region is not None and (line, 0) < region.sure_until:
            last_line, last_column = region.sure_until
            known = last_column if line == last_line else len(written)
            for match in _HASH.finditer(written, 0, known):
                if not self._covered(region.root, (line, match.start())):
                    return match.start()
        for match in _QUOTED_OR_HASH.finditer(written, known):
            if match["hash"]:
                return match.start()
        return None

    def _covered(self, root: Node | None, position: tuple[int, int]) -> bool:
        """Return whether a scalar under `root` covers a 0-based position. Children must be in source order."""
        node: Node | AliasUse | None = root
        while node is not None and not isinstance(node, AliasUse):
            if isinstance(node, ScalarNode):
                if not _start(node) <= position < (node.end_line, node.end_column):
                    return False
                # The line of `|` or `>` may end with a comment; the text starts on the next.
                opener = self._text.line(node.start_line)[node.start_column : node.start_column + 1]
                return opener not in _BLOCK_OPENERS or position[0] > node.start_line
            index = bisect.bisect_right(node.children, position, key=_start) - 1
            node = node.children[index] if index >= 0 else None
        return False


def _start(node: Node | AliasUse) -> tuple[int, int]:
    return node.start_line, node.start_column


@cache
def _patterns(signs: tuple[str, ...]) -> tuple[re.Pattern[str], re.Pattern[str]]:
    """Return one pattern for valid suppression comments, and one that also matches malformed attempts."""
    sign = f"(?:{'|'.join(map(re.escape, signs))})"
    comment = re.compile(sign + r"[ \t]*momlint:[ \t]*ignore[ \t]*\[([^\]\r\n]*)\]")
    attempt = re.compile(
        rf"(?<![^ \t\r\n\ufeff]){sign}[ \t]*momlint(?:[ \t]*:[ \t]*|[ \t]+)"
        r"(?:ignore|disable|suppress|skip|allow|noqa|nolint|off)(?![\w-])[^#\r\n]*",
        re.IGNORECASE,
    )
    return comment, attempt


@dataclass(frozen=True, slots=True)
class Suppression:
    """A comment that suppresses findings.

    `line` is the comment's 1-based line. `target` is the same line for a trailing comment, and otherwise the next
    non-comment line. `codes` holds the listed rule codes or prefixes, and is empty for a malformed comment. `span` runs
    to the closing bracket, or to the end of the line if the comment is malformed. Users may add a reason after it.
    """

    line: int
    target: int
    codes: tuple[str, ...]
    span: Span
    #: The number of lines after `target` that continue its command or string, and so cannot have a comment.
    continuation: int = 0


def find_suppressions(text: Text, comments: Comments, signs: tuple[str, ...] = HASH) -> list[Suppression]:
    """Return the suppressions of a file in order. `signs` are the comment markers, which are ignored inside values."""
    suppressions: list[Suppression] = []
    # Searching for the marker is much faster than searching for the pattern.
    if not any(sign in text.text for sign in signs):
        return suppressions
    comment, attempt_pattern = _patterns(signs)
    block = range(0)  # a run of comment lines, plus the line after it
    for attempt in _find_attempts(text.text, attempt_pattern, signs):
        line, column = text.place(attempt.start())
        first = comments.column(line)
        if first is None or first > column:
            continue
        target = line
        if line in block:
            target = block[-1]
        elif not text.line(line)[:first].strip():
            block = _comment_block(text, line, signs)
            target = block[-1]
        match = comment.match(text.text, attempt.start())
        codes = [code.strip() for code in (match[1] if match else "").split(",")]
        codes = [code.upper() if code[:3].upper() == "MOM" else code for code in codes if code]
        end = match.end() if match and codes else attempt.start() + len(attempt[0].rstrip())
        suppressions.append(Suppression(line + 1, target + 1, tuple(codes), text.span(attempt.start(), end)))
    return suppressions


def _find_attempts(text: str, attempt: re.Pattern[str], signs: tuple[str, ...]) -> Iterator[re.Match[str]]:
    """Yield the comments that look like suppressions, including malformed ones.

    For speed, the pattern `attempt` is tried only at comment markers.
    """
    end = 0
    for sign in re.finditer("|".join(map(re.escape, signs)), text):
        match = attempt.match(text, sign.start()) if sign.start() >= end else None
        if match is not None:
            end = match.end()
            yield match


def _comment_block(text: Text, line: int, signs: tuple[str, ...]) -> range:
    """Return the range from the comment at `line` up to and including the next non-comment line."""
    following = line + 1
    while text.line(following).lstrip().startswith(signs):
        following += 1
    return range(line, following + 1)
