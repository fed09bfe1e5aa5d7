"""Identifies the input files of a certificate by relative path and SHA-256 digest."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from momlint.base.access import open_regular
from momlint.base.drives import relative_path

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


def digest(file: str) -> str:
    """Return the hexadecimal SHA-256 digest of a file.

    Raises `FileNotFoundError` if it is not a regular file, and `OSError` or `ValueError` if it cannot be read.
    """
    # A device or a pipe might never end.
    if not os.path.isfile(file):
        raise FileNotFoundError(file)
    with open_regular(file) as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def seen_from(folder: str, file: str) -> str:
    """Return `file` relative to `folder` with ``/`` separators, or its absolute path if it is on another drive."""
    return relative_path(file, folder)


def named(loaded: LoadedTopology, folder: str) -> dict[str, Any]:
    """Return the file names and checksums that a certificate records. Raises the errors of `digest`."""
    files: Sequence[str] = list(dict.fromkeys(source.file for source in loaded.sources))
    sources = [[seen_from(folder, file), digest(file)] for file in files]
    return {"file": sources[0][0], "document": loaded.index, "sources": sources}
