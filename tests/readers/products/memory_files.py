"""Runs a product reader on files that exist only in memory."""

from __future__ import annotations

import errno
import posixpath
from collections.abc import Mapping

from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.reading import read_config
from momlint.source.files import File


class MemoryFiles:
    """Implements `Files` with a mapping from path to content."""

    def __init__(self, files: Mapping[str, str]) -> None:
        self.files = files

    def read(self, parent: str, path: str) -> File:
        name = posixpath.normpath(posixpath.join(posixpath.dirname(parent), path))
        if name not in self.files:
            raise FileNotFoundError(errno.ENOENT, "No such file")
        return File(name, self.files[name].encode())

    def folder(self, parent: str, path: str, suffix: str) -> list[File]:
        names = sorted(name for name in self.files if posixpath.dirname(name) == path.rstrip("/"))
        if not names:
            raise FileNotFoundError(errno.ENOENT, "No such folder")
        return [self.read(parent, name) for name in names if name.endswith(suffix)]


def read_bytes(kind: str, data: bytes, name: str) -> BrokerBuilder:
    """Read one file that has no includes and no variables."""
    return read_config(kind, File(name, data), ReaderContext(name, MemoryFiles({}), {}))
