"""The files that a broker can see, independent of where they are stored."""

from __future__ import annotations

import errno
import os
from collections.abc import Iterator
from typing import NamedTuple, Protocol

from momlint.base.access import Access, Refused
from momlint.base.escaping import plain_path
from momlint.base.phrasing import phrase

#: The largest number of files that one included folder may hold.
MAX_INCLUDED = 1_000


class File(NamedTuple):
    """A file's content, and the name under which findings report it."""

    name: str
    data: bytes


class Files(Protocol):
    """Resolves the paths in a broker's configuration. All methods raise `OSError` or `ValueError`.

    `parent` is the `File.name` of the file that contains the path. It is empty for a path on a command line.
    """

    def read(self, parent: str, path: str) -> File:
        """Read the file at `path`."""

    def folder(self, parent: str, path: str, suffix: str) -> list[File]:
        """Read the files in the folder `path` whose names end with `suffix`, sorted by name."""

    def entries(self, parent: str, path: str) -> list[str]:
        """Return the sorted names of the files and folders in the folder `path`."""


class NoFiles:
    """The `Files` of a broker that has no configuration on disk."""

    def read(self, parent: str, path: str) -> File:
        """Raise `FileNotFoundError`."""
        raise FileNotFoundError(path)

    def folder(self, parent: str, path: str, suffix: str) -> list[File]:
        """Raise `FileNotFoundError`."""
        raise FileNotFoundError(path)

    def entries(self, parent: str, path: str) -> list[str]:
        """Raise `FileNotFoundError`."""
        raise FileNotFoundError(path)


class RecordingFiles:
    """Wraps `Files` and records the names of the files that were read."""

    def __init__(self, files: Files) -> None:
        self.wrapped = files
        self.names: list[str] = []

    def read(self, parent: str, path: str) -> File:
        """Read the file at `path`."""
        file = self.wrapped.read(parent, path)
        self.names.append(file.name)
        return file

    def folder(self, parent: str, path: str, suffix: str) -> list[File]:
        """Read the files in the folder `path` whose names end with `suffix`, sorted by name."""
        files = self.wrapped.folder(parent, path, suffix)
        self.names += [file.name for file in files]
        return files

    def entries(self, parent: str, path: str) -> list[str]:
        """Return the sorted names of the files and folders in the folder `path`."""
        return self.wrapped.entries(parent, path)


class RepositoryFiles:
    """The files next to a configuration file that no container mounts.

    An absolute path refers to the broker's host. It is used as written only if it lies below the folder of the
    including file. Otherwise the longest tail of the path that exists in that folder is used.
    """

    def __init__(self, access: Access) -> None:
        self._access = access

    def read(self, parent: str, path: str) -> File:
        """Read the file at `path`."""
        name = self._locate(parent, path)
        return File(name, self._access.read(name))

    def folder(self, parent: str, path: str, suffix: str) -> list[File]:
        """Read the files in the folder `path` whose names end with `suffix`, sorted by name."""
        folder = self._locate(parent, path)
        names = [name for name in self.entries(parent, path) if name.endswith(suffix) and not name.startswith(".")]
        if len(names) > MAX_INCLUDED:
            raise Refused(phrase("too-many-files", limit=MAX_INCLUDED))
        files = (_join(folder, name) for name in names)
        return [File(file, self._access.read(file)) for file in files if file != _join("", parent)]

    def entries(self, parent: str, path: str) -> list[str]:
        """Return the sorted names of the files and folders in the folder `path`."""
        folder = self._locate(parent, path)
        self._access.check(folder)
        return sorted(os.listdir(folder))

    def _locate(self, parent: str, path: str) -> str:
        folder = os.path.dirname(parent)
        if not os.path.isabs(path):
            return _join(folder, path)
        if Access(folder or os.curdir).has(path):
            return _join(folder, os.path.relpath(os.path.realpath(path), os.path.realpath(folder)))
        for tail in _tails(path):
            name = _join(folder, tail)
            if os.path.lexists(name):
                return name
        raise FileNotFoundError(errno.ENOENT, phrase("path-on-broker-host"))


def _tails(path: str) -> Iterator[str]:
    parts = _join("", path).strip("/").split("/")
    return ("/".join(parts[start:]) for start in range(len(parts)))


def _join(folder: str, name: str) -> str:
    return plain_path(os.path.normpath(os.path.join(folder, name)).replace(os.sep, "/"))
