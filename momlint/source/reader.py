"""Reads YAML bytes into documents with source positions. Invalid input produces problems, never an exception."""

from __future__ import annotations

import bisect
from collections.abc import Sequence
from dataclasses import dataclass

from momlint.base.phrasing import phrase
from momlint.findings import Position, Problem, Span
from momlint.source.collector import collector_paused
from momlint.source.comments import Comments
from momlint.source.decoding import Text, decode
from momlint.source.nodes import Document, Tree
from momlint.source.regions import DocumentRegion, ReadingLimits
from momlint.source.suppressions import Suppression, find_suppressions

_DEFAULT_LIMITS = ReadingLimits()


@dataclass(slots=True, eq=False, repr=False)
class Source:
    """A parsed file.

    `documents` holds the readable documents and `problems` the errors, both in source order. `unreadable` counts the
    documents that were dropped for invalid YAML or an unrendered template.
    """

    file: str
    _text: Text
    documents: list[Document]
    problems: list[Problem]
    suppressions: list[Suppression]
    unreadable: int

    @property
    def lines(self) -> list[str]:
        """Return the lines without line endings or byte order mark. Invalid characters appear as U+FFFD."""
        return self._text.lines

    @property
    def text(self) -> str:
        """Return the text without a byte order mark."""
        return self._text.text


def read_source(data: bytes, file: str = "<input>", *, limits: ReadingLimits = _DEFAULT_LIMITS) -> Source:
    """Parse a YAML file.

    Invalid YAML and exceeded limits are reported as MOM101, duplicate keys as MOM103, and unrendered templates as
    MOM107. An unreadable document does not affect the others. Raises `MomlintError` only if PyYAML lacks libyaml.
    """
    from momlint.source.composing import compose

    text, problems, is_text = decode(data)
    if not is_text:
        return Source(file, text, documents=[], problems=problems, suppressions=[], unreadable=1)
    with collector_paused():
        regions = compose(text, file, limits)
    comments = Comments(text, regions)
    templates, leftovers = _find_templates(text, comments, regions)
    documents: list[Document] = []
    for index, region in enumerate(regions):
        if index in templates:
            continue
        problems.extend(region.problems)
        if region.readable:
            documents.append(Tree(region.root, index, _document_span(text, region)))
    problems.extend(leftovers)
    problems.sort(key=lambda problem: (problem.span, problem.code))
    suppressions = find_suppressions(text, comments)
    return Source(file, text, documents, problems, suppressions, unreadable=len(regions) - len(documents))


def _find_templates(
    text: Text, comments: Comments, regions: Sequence[DocumentRegion]
) -> tuple[set[int], list[Problem]]:
    """Return the indices of the documents that contain template placeholders, and a problem for the first one."""
    from momlint.source.excerpts import excerpt
    from momlint.source.placeholders import find_placeholders

    placeholders, indices = [], set()
    first_lines = [region.first_line for region in regions]
    for start, end in find_placeholders(text.text):
        line, column = text.place(start)
        comment = comments.column(line)
        if comment is None or comment >= column:
            placeholders.append((start, end))
            indices.add(max(bisect.bisect_right(first_lines, line) - 1, 0))
    if not placeholders:
        return indices, []
    start, end = placeholders[0]
    more = phrase("more-in-file", count=len(placeholders) - 1) if len(placeholders) > 1 else ""
    message = phrase("leftover-placeholder", written=excerpt(text.text[start:end]), more=more)
    help_ = "render the template first, then check the result"
    return indices, [Problem("MOM107", text.span(start, end), message, help_)]


def _document_span(text: Text, region: DocumentRegion) -> Span:
    if region.root is not None:
        return region.root.span
    line = text.line(region.first_line)
    start = Position(region.first_line + 1, 1)
    return Span(start, Position(start.line, 4 if line.startswith("---") else 1))
