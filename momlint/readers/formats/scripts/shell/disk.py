"""The files that exist before a script starts."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator, Sequence

from momlint.readers.formats.filesystem import ContainerFiles, below, listing
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.scripts.shell.strings import MAX_CHARACTERS, Str, StringPiece
from momlint.source.decoding import Text, decode
from momlint.source.values import PackagingFile, folder_of, join

#: The files of another container or machine have paths that start with this prefix and its name.
REMOTE = "/@"
#: The first line of an image's file of which only some lines are known.
ABRIDGED = "# (abridged)\n"


class Disk:
    """Reads the repository's files by absolute path. `texts` collects them by name.

    `search` lists the folders from which a user may start the script. The first one is assumed, and a missing file is
    looked up in the others. A remote file matches the longest tail of its path in these folders.
    """

    def __init__(self, files: ContainerFiles, products: Products, search: Sequence[str] = ()) -> None:
        self.files = files
        self.products = products
        self.texts: dict[str, Text] = {}
        self.search = search
        self.image = ""
        #: The image's own files, and the paths of its unseen files to which an earlier command has appended.
        self.stock: dict[str, Str] = {}
        self.extended: set[str] = set()
        #: The mount paths of the volumes that have only the files that evaluated commands have written.
        self.listed: Sequence[str] = ()
        self._contents: dict[str, Str | None] = {}

    def locate(self, path: str) -> str:
        """Return the path under which a file or folder exists, or else `path`."""
        return next(
            (candidate for candidate in self._candidates(path) if self.has(candidate) or self.names(candidate)), path
        )

    def has(self, path: str) -> bool:
        """Return whether the repository provides a file at exactly this path."""
        return path.isprintable() and self.files.find(path) is not None

    def read(self, path: str) -> Str | None:
        """Return a file's content, or None if it is missing, unreadable or too large."""
        if path not in self._contents:
            self._contents[path] = self.stock.get(path) or self._load(self.locate(path))
        return self._contents[path]

    def names(self, folder: str) -> set[str]:
        """Return the names of the files and folders that the repository provides in a folder."""
        names: set[str] = set()
        if not folder.isprintable():
            return names
        for mount in self.files.mounts:
            if mount.name and (inner := below(mount.target, folder)):
                names.add(inner.partition("/")[0])
            elif mount.name and (rest := below(folder, mount.target)) is not None:
                name = join(mount.name, rest)
                if os.path.isdir(name) and self.files.access.has(name):
                    names.update(*listing(name))
        return names

    def is_opaque(self, path: str) -> bool:
        """Return whether a path is on a mount with unknown content."""
        return any(mount.unknown and below(path, mount.target) is not None for mount in self.files.mounts)

    def lacks(self, path: str) -> bool:
        """Return whether a file that the repository does not provide is known to be absent."""
        if self.image and re.fullmatch(self.products.images.state_files, path):
            return True
        mount = next((mount for mount in self.files.mounts if below(path, mount.target) is not None), None)
        return mount is not None and mount.target in self.listed

    def _candidates(self, path: str) -> Iterator[str]:
        yield path
        if path.startswith(REMOTE):
            parts = path.split("/")[2:][-8:]
            yield from (posixpath.join(folder, *parts[start:]) for start in range(len(parts)) for folder in self.search)
        elif self.search and (rest := below(path, self.search[0])):
            yield from (posixpath.join(folder, rest) for folder in self.search[1:])

    def _load(self, path: str) -> Str | None:
        found = self.files.find(path) if path.isprintable() else None
        if found is None:
            return None
        if content := found[0].content:
            return Str.of(content)
        try:
            name, data = self.files.read("", path)
        except (OSError, ValueError):
            return None  # The content is unknown, which is reported where it affects routing.
        if len(data) > MAX_CHARACTERS:
            return None
        text = self.texts.setdefault(name, decode(data)[0])
        return Str([StringPiece(text.text, PackagingFile(name, text, folder_of(name)), 0, len(text.text))])
