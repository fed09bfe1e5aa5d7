"""Converts the content of a file to UTF-8 for detection, without loading the decoder in the usual case."""

from __future__ import annotations


def as_utf8(data: bytes) -> bytes:
    """Convert UTF-16 or UTF-32 content to UTF-8, and remove a byte order mark."""
    if b"\0" not in data[:4]:
        return data.removeprefix(b"\xef\xbb\xbf")
    from momlint.source.decoding import decode

    return decode(data)[0].text.encode("utf-8", "replace")
