"""Loads libyaml on first use, and feeds it a range of text."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint.base.errors import MomlintError

if TYPE_CHECKING:
    import yaml


#: The range of chunk sizes for libyaml, in characters. Chunks start small, because every invalid document needs a new
#: parser.
_SMALLEST_PIECE = 1 << 11
_LARGEST_PIECE = 1 << 16


class Feed:
    """A stream that feeds a range of the text to libyaml."""

    def __init__(self, text: str, index: int, stop: int) -> None:
        self._text = text
        self._index = index
        self._stop = stop
        self._size = _SMALLEST_PIECE
        self._first = True

    def read(self, _size: int) -> str:
        """Return the next chunk. Its size doubles with each call."""
        piece = self._text[self._index : min(self._index + self._size, self._stop)]
        self._index += len(piece)
        self._size = min(self._size * 2, _LARGEST_PIECE)
        if self._first and piece.startswith("\ufeff"):
            # At the start of a stream libyaml drops a byte order mark without counting it; elsewhere it counts.
            piece = "\ufeff" + piece
        self._first = False
        return piece

    def with_header(self, header: str) -> _HeaderFeed:
        """Return a stream that yields the line `header` before this text."""
        self._first = False
        return _HeaderFeed(header, self)


class _HeaderFeed:
    """A stream that yields a header line and then the text."""

    def __init__(self, header: str, feed: Feed) -> None:
        self._header = header
        self._feed = feed

    def read(self, size: int) -> str:
        header, self._header = self._header, ""
        return header or self._feed.read(size)


class Libyaml(NamedTuple):
    """The PyYAML classes that the composer uses. They are imported when the first file is read."""

    parser: Callable[[Any], Any]
    error: type[yaml.YAMLError]
    scalar: type[yaml.ScalarEvent]
    alias: type[yaml.AliasEvent]
    sequence_start: type[yaml.SequenceStartEvent]
    sequence_end: type[yaml.SequenceEndEvent]
    mapping_start: type[yaml.MappingStartEvent]
    mapping_end: type[yaml.MappingEndEvent]
    document_start: type[yaml.DocumentStartEvent]


def load_libyaml() -> Libyaml:
    """Import PyYAML. Raises `MomlintError` if it was built without libyaml."""
    import yaml

    try:
        from yaml._yaml import CParser
    except ImportError as error:
        raise MomlintError(
            "momlint needs PyYAML with libyaml, and this PyYAML was built without it; "
            "install PyYAML from one of its wheels"
        ) from error
    return Libyaml(
        CParser,
        yaml.YAMLError,
        yaml.ScalarEvent,
        yaml.AliasEvent,
        yaml.SequenceStartEvent,
        yaml.SequenceEndEvent,
        yaml.MappingStartEvent,
        yaml.MappingEndEvent,
        yaml.DocumentStartEvent,
    )
