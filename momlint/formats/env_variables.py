"""Reads variable values from ``.env`` files. The environment of the checking host is never used."""

from __future__ import annotations

import io

from momlint.source.utf8 import as_utf8


def parse_env(data: bytes) -> tuple[dict[str, str], list[int]]:
    """Return the variables in a ``.env`` file, and the numbers of the lines that are not ``NAME=VALUE``."""
    from dotenv.parser import parse_stream

    bindings = list(parse_stream(io.StringIO(as_utf8(data).decode("utf-8", "replace"))))
    values = {one.key: one.value for one in bindings if one.key is not None and one.value is not None}
    return values, [one.original.line for one in bindings if one.error or (one.key and one.value is None)]
