"""Selects a reader by file extension, with YAML as the default, and caches parsed files.

Every reader returns a `momlint.source.Source`, so later stages are independent of the format. Invalid input is reported
in `Source.problems`.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

from momlint.source.reader import Source, read_source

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
class _Read:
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
        self._read: OrderedDict[str, _Read] = OrderedDict()

    def __call__(self, data: bytes, file: str) -> Source:
        before = self._read.get(file)
        if before is not None and before.data == data:
            return before.source
        source = read_any(data, file)
        self._keep(file, _Read(data, source))
        return source

    def _keep(self, file: str, read: _Read) -> None:
        # Copy and swap, so that other threads see either the old or the new cache.
        kept = OrderedDict(self._read)
        kept[file] = read
        kept.move_to_end(file)
        size = sum(len(entry.data) for entry in kept.values())
        while size > self._most and len(kept) > 1:
            size -= len(kept.popitem(last=False)[1].data)
        self._read = kept
