"""Build the source snippet of a finding: numbered lines with carets under the span.

Spans count characters, but terminals count display columns. This module measures tabs, wide characters, combining marks
and control characters to keep the carets aligned.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.escaping import without_commands
from momlint.findings.masking.lengths import shortened_line, shortened_span

if TYPE_CHECKING:
    from momlint.findings import Span

#: The width of a tab. Tab stops are not used, because the start of a line may be cut off.
TAB = 4
_CUT = "..."
# The number of lines searched for the parent of an indented line.
_LOOK_BACK = 200


class SnippetLine(NamedTuple):
    """A snippet line: its number, its visible text and the carets below it, if any."""

    number: int
    text: str
    mark: str | None = None


def rows(lines: Sequence[str], span: Span, width: int, mark: str = "^", parent: bool = False) -> list[SnippetLine]:
    """Return the snippet lines for `span`, each at most `width` columns wide.

    `parent` adds the nearest earlier line with less indentation. A multi-line span shows its first and last lines. A
    span beyond the text points to the end of the last line. An empty text gives no lines. Masks are shortened.
    """
    if not lines:
        return []
    span, shown = shortened_span(lines, span), partial(shortened_line, lines)
    start_line = min(span.start.line, len(lines))
    start_column = span.start.column if span.start.line <= len(lines) else len(shown(len(lines))) + 1
    end_line = min(max(span.end.line, start_line), len(lines))
    end_column = span.end.column if span.end.line <= len(lines) else len(shown(len(lines))) + 1
    # A span that ends at the start of a line is shown as ending on the previous line.
    while end_line > start_line and not shown(end_line)[: end_column - 1].strip():
        end_line -= 1
        end_column = len(shown(end_line)) + 1

    snippet = []
    if parent and (above := _parent(lines, start_line)) is not None:
        line = shown(above)
        indent = len(line) - len(line.lstrip())
        snippet.append(SnippetLine(above, _window(line, indent, indent + 1, width, mark)[0]))
    first = shown(start_line)
    stop = end_column - 1 if end_line == start_line else len(first.rstrip())
    snippet.append(SnippetLine(start_line, *_window(first, start_column - 1, stop, width, mark)))
    if end_line > start_line:
        last = shown(end_line)
        indent = len(last) - len(last.lstrip())
        snippet.append(SnippetLine(end_line, *_window(last, indent, end_column - 1, width, mark)))
    return snippet


def rows_around(lines: Sequence[str], span: Span, labelled: Span, width: int) -> list[SnippetLine]:
    """Return the snippet of a finding's `span`, with carets only under its `labelled` part."""
    whole = rows(lines, span, width, parent=True)
    if labelled == span:
        return whole
    context = [row._replace(mark=None) for row in whole if row.number < labelled.start.line]
    return [*context, *rows(lines, labelled, width)]


def _parent(lines: Sequence[str], number: int) -> int | None:
    indent = _indent(lines[number - 1])
    if not indent:
        return None
    for above in range(number - 1, max(0, number - 1 - _LOOK_BACK), -1):
        line = lines[above - 1]
        bare = line.strip()
        if bare and not bare.startswith("#") and _indent(line) < indent:
            return above
    return None


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip(" "))


def _window(line: str, start: int, stop: int, width: int, mark: str) -> tuple[str, str]:
    """Cut `line` to `width` columns around the characters `start` to `stop`. Return the text and its carets."""
    width = max(width, 20)
    start = min(max(start, 0), len(line))
    stop = min(max(stop, start), len(line))
    left, right = 0, len(line)
    if len(line) > width or _columns(line) > width:
        # Show some context before the span, then as much as fits. Reserve room for an ellipsis on each side.
        left, before = start, 0
        while left > 0 and before + _columns(line[left - 1]) <= width // 4:
            left -= 1
            before += _columns(line[left])
        room = width - len(_CUT) * 2
        if left <= len(_CUT):
            left = 0
        right, used = left, 0
        while right < len(line) and used + _columns(line[right]) <= room:
            used += _columns(line[right])
            right += 1
        # At the end of the line, fill the remaining room with earlier text.
        while right == len(line) and left > 0 and used + _columns(line[left - 1]) <= room:
            left -= 1
            used += _columns(line[left])
    before_cut = _CUT if left > 0 else ""
    after_cut = _CUT if right < len(line) else ""
    text = before_cut + "".join(_shown(char) for char in line[left:right]) + after_cut
    pad = len(before_cut) + _columns(line[left:start])
    marks = _columns(line[start : min(stop, right)])
    return without_commands(text.rstrip(), "\ufffd"), " " * pad + mark * max(1, marks)


def _shown(char: str) -> str:
    if char == "\t":
        return " " * TAB
    if " " <= char < "\x7f":
        return char
    if char < " ":
        return chr(0x2400 + ord(char))
    if char == "\x7f":
        return "\u2421"
    # Other controls, marks that reorder text on screen, and lone surrogates.
    return "\ufffd" if _category(char) in _HIDDEN else char


_HIDDEN = {"Cc", "Cf", "Cs", "Zl", "Zp"}


def _category(char: str) -> str:
    # Zero-width joiners affect how text is drawn but do not hide any of it.
    import unicodedata  # needed only for non-ASCII lines

    return "Mn" if char in "\u200c\u200d" else unicodedata.category(char)


def _columns(text: str) -> int:
    """Return the display width of `text` after the replacements of `_shown`."""
    if text.isascii():
        return len(text) + (TAB - 1) * text.count("\t")
    return sum(_char_columns(char) for char in text)


def _char_columns(char: str) -> int:
    if char == "\t":
        return TAB
    if char.isascii() or _category(char) in _HIDDEN:
        return 1
    if _category(char) in {"Mn", "Me"}:
        return 0
    import unicodedata

    return 2 if unicodedata.east_asian_width(char) in "WF" else 1
