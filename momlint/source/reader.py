"""Reads a file into documents with source positions. Invalid input produces problems, never an exception.

`read_source` parses YAML. `read_any` first selects a reader by the file's extension. Every reader returns a `Source`,
so later stages are independent of the format. `Readings` caches the files that an editor has open.
"""

from __future__ import annotations

import bisect
from collections import OrderedDict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Position, Problem, Span
from momlint.source.comments import Comments, Suppression, find_suppressions
from momlint.source.decoding import Text, decode, excerpt
from momlint.source.garbage_collector import collector_paused
from momlint.source.yaml_nodes import Document, DocumentRegion, ReadingLimits, Tree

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
    from momlint.source.yaml_parser import compose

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


#: Parses a file, given its content and name. It must not raise on invalid content.
Reader: TypeAlias = Callable[[bytes, str], Source]

#: Readers by lower-case extension, including the dot. The longest match wins, and YAML is the default.
READERS: dict[str, Reader] = {}


def read_any(data: bytes, file: str) -> Source:
    """Parse a file with the reader for its extension."""
    reader = _reader_of(file)
    return read_source(data, file) if reader is None else reader(data, file)


def _reader_of(file: str) -> Reader | None:
    """Return the reader registered for a file's extension, or None for YAML."""
    name = file.lower()
    ending = max((extension for extension in READERS if name.endswith(extension)), key=len, default=None)
    return None if ending is None else READERS[ending]


@dataclass(slots=True)
class _ParsedFile:
    """A file's latest content and parse result."""

    data: bytes
    source: Source


class Readings:
    """A caching `Reader` for files that are being edited.

    It returns the same object for unchanged content, so callers must not modify sources. It is thread-safe and may be
    interrupted at any point. It keeps the most recently parsed files, up to `most` bytes of input. A parsed file takes
    about twenty times its size in memory.
    """

    def __init__(self, most: int = 5_000_000) -> None:
        self._most = most
        self._read: OrderedDict[str, _ParsedFile] = OrderedDict()

    def __call__(self, data: bytes, file: str) -> Source:
        before = self._read.get(file)
        if before is not None and before.data == data:
            return before.source
        source = read_any(data, file)
        self._keep(file, _ParsedFile(data, source))
        return source

    def _keep(self, file: str, read: _ParsedFile) -> None:
        # Copy and swap, so that other threads see either the old or the new cache.
        kept = OrderedDict(self._read)
        kept[file] = read
        kept.move_to_end(file)
        size = sum(len(entry.data) for entry in kept.values())
        while size > self._most and len(kept) > 1:
            size -= len(kept.popitem(last=False)[1].data)
        self._read = kept


def _find_templates(
    text: Text, comments: Comments, regions: Sequence[DocumentRegion]
) -> tuple[set[int], list[Problem]]:
    """Return the indices of the documents that contain template placeholders, and a problem for the first one."""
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
