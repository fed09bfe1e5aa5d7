"""Resolves and reads the file paths that a topology file refers to."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence

from momlint.base.access import Access
from momlint.base.escaping import plain_path
from momlint.source import Source
from momlint.source.reader import read_any

_MAGIC = frozenset("*?[")
_ADDRESS = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*://")


class IncludedFiles:
    """Reads included files and caches the matches of each pattern."""

    def __init__(
        self,
        access: Access,
        read: Callable[[str], Source] | None,
        find: Callable[[str], Sequence[str]] | None,
    ) -> None:
        self.access = access
        self.read = read or (lambda file: read_file(file, access))
        self._find = find or access.find
        self._found: dict[str, list[str]] = {}

    def find(self, pattern: str) -> list[str]:
        """Return the sorted matches of a pattern. Raise `OSError` or `ValueError`."""
        matches = self._found.get(pattern)
        if matches is None:
            matches = self._found[pattern] = sorted(self._find(pattern))
        return matches


def read_file(file: str, access: Access | None = None) -> Source:
    """Read and parse a regular file, within the limits of `access` if given. Raises `OSError`."""
    from momlint.base.access import read_regular

    return read_any(read_regular(file) if access is None else access.read(file), file)


def directory(file: str) -> str:
    """Return the directory of `file` with ``/`` separators, or an empty string for the working directory."""
    return file.replace(os.sep, "/").rpartition("/")[0] or ("/" if file.startswith("/") else "")


def join(parent: str, name: str) -> str:
    """Resolve `name` against the directory `parent`. Relative paths stay relative, and remote URLs are unchanged."""
    name = file_url_to_path(name)
    if is_address(name):
        return name
    name = name.replace(os.sep, "/")
    while name.startswith("./"):
        name = name[2:]
    if not parent or os.path.isabs(name):
        return plain_path(name)
    return parent + name if parent.endswith("/") else f"{parent}/{name}"


def is_address(name: str) -> bool:
    """Return whether `name` is a URL such as ``hdfs://…``, which only Spark can read."""
    return _ADDRESS.match(name) is not None


def file_url_to_path(name: str) -> str:
    """Convert a ``file://`` URL to a local path, and return any other name unchanged."""
    if name[:7].lower() != "file://":
        return name
    from urllib.request import url2pathname

    # Ignore the host, because Spark reads the local path regardless.
    _, slash, path = re.split("[?#]", name[7:])[0].partition("/")
    return url2pathname(slash + path)


def is_pattern(name: str) -> bool:
    """Return whether `name` contains a glob wildcard."""
    return not _MAGIC.isdisjoint(name)
