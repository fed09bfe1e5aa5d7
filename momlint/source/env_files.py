"""Reads variable values from ``.env`` files. The environment of the checking host is never used."""

from __future__ import annotations

import errno
import io

from momlint.base.phrasing import phrase
from momlint.source.decoding import as_utf8

#: The parser is slow, and no process can start with an environment that is much larger.
MAX_CHARACTERS = 1_000_000


def parse_env(data: bytes) -> tuple[dict[str, str], list[int]]:
    """Return the variables in a ``.env`` file, and the numbers of the lines that are not ``NAME=VALUE``.

    Raise `OSError` if the file is too large.
    """
    from dotenv.parser import parse_stream

    if len(data) > MAX_CHARACTERS:
        raise OSError(errno.EFBIG, phrase("env-file-too-large", limit=MAX_CHARACTERS))
    bindings = list(parse_stream(io.StringIO(as_utf8(data).decode("utf-8", "replace"))))
    values = {
        binding.key: binding.value for binding in bindings if binding.key is not None and binding.value is not None
    }
    return values, [
        binding.original.line for binding in bindings if binding.error or (binding.key and binding.value is None)
    ]
