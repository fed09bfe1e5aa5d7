"""Loads libyaml on first use, and feeds it a range of text."""

from __future__ import annotations

from typing import Any

from momlint.base.errors import MomlintError

#: The range of chunk sizes for libyaml, in characters. Chunks start small, because every invalid document needs a new
#: parser.
_SMALLEST_PIECE = 1 << 11
_LARGEST_PIECE = 1 << 16


class LibyamlStream:
    """A stream that feeds the text from `index` on to libyaml."""

    def __init__(self, text: str, index: int) -> None:
        self._text = text
        self._index = index
        self._size = _SMALLEST_PIECE
        self._first = True

    def read(self, _size: int) -> str:
        """Return the next chunk. Its size doubles with each call."""
        piece = self._text[self._index : self._index + self._size]
        self._index += len(piece)
        self._size = min(self._size * 2, _LARGEST_PIECE)
        if self._first and piece.startswith("\ufeff"):
            # At the start of a stream libyaml drops a byte order mark without counting it; elsewhere it counts.
            piece = "\ufeff" + piece
        self._first = False
        return piece


def load_libyaml() -> Any:
    """Import and return PyYAML. Raises `MomlintError` if it was built without libyaml."""
    import yaml

    if not yaml.__with_libyaml__:
        raise MomlintError(
            "momlint needs PyYAML with libyaml, and this PyYAML was built without it; "
            "install PyYAML from one of its wheels"
        )
    return yaml
