"""Finds the ``momlint: ignore`` comments in a broker configuration file."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

from momlint.source.comments import Comments, Suppression, find_suppressions
from momlint.source.decoding import Text


class LineComments(Comments):
    """Finds comments with a function that looks at one line at a time."""

    def __init__(self, text: Text, column: Callable[[str], int | None]) -> None:
        super().__init__(text, ())
        self._lines = text
        self._column = column

    def column(self, line: int) -> int | None:
        """Return the column where the comment on a line starts, or None."""
        return self._column(self._lines.line(line))


class _Signs:
    """Finds a whole-line comment or a trailing momlint comment. Any other ``#`` may be part of a topic filter."""

    def __init__(self, signs: tuple[str, ...]) -> None:
        self._signs = signs
        self._ours = re.compile(rf"(?<![^ \t])(?:{'|'.join(map(re.escape, signs))})[ \t]*momlint\b", re.IGNORECASE)

    def __call__(self, line: str) -> int | None:
        bare = line.lstrip(" \t")
        if bare.startswith(self._signs):
            return len(line) - len(bare)
        match = self._ours.search(line)
        return None if match is None else match.start()


def suppressions_of(text: Text, signs: tuple[str, ...]) -> list[Suppression]:
    """Return the ``momlint: ignore`` comments in a configuration file whose comments start with `signs`."""
    if "momlint" not in text.text:
        return []
    if _XML_SIGN in signs and text.text.lstrip().startswith("<"):
        return list(_xml_suppressions(text))
    return find_suppressions(text, LineComments(text, _Signs(signs)), signs)


_XML_SIGN = "<!--"
_XML_COMMENT = re.compile(r"<!--.*?-->", re.DOTALL)
#: The start of a comment that is meant as a suppression, even if it is malformed.
_XML_MEANT = re.compile(
    r"<!--\s*momlint(?:\s*:\s*|\s+)(?:ignore|disable|suppress|skip|allow|noqa|nolint|off)(?![\w-])", re.IGNORECASE
)
#: The start of ``<!-- momlint: ignore[MOM803, MOM805] -->``. The group holds the list of codes.
_XML_CODES = re.compile(r"<!--\s*momlint:\s*ignore\s*\[([^\]\r\n]*)\]")
#: The white space and further comments between a comment and the next element.
_XML_BLANK = re.compile(r"(?:\s|<!--.*?-->)*", re.DOTALL)


def _xml_suppressions(text: Text) -> Iterator[Suppression]:
    """Yield the ignore comments in XML. A comment applies to its own line, or to the next element if it is alone."""
    source = text.text
    for comment in _XML_COMMENT.finditer(source):
        if not _XML_MEANT.match(comment[0]):
            continue
        line, column = text.place(comment.start())
        end_line, end_column = text.place(comment.end())
        alone = not text.line(line)[:column].strip() and not text.line(end_line)[end_column:].strip()
        target = line
        if alone:
            blank = _XML_BLANK.match(source, comment.end())
            target = text.place(blank.end() if blank else comment.end())[0]
        match = _XML_CODES.match(comment[0])
        codes = [code.strip() for code in (match[1] if match else "").split(",")]
        codes = [code.upper() if code[:3].upper() == "MOM" else code for code in codes if code]
        yield Suppression(line + 1, target + 1, tuple(codes), text.span(comment.start(), comment.end()))
