"""Finds the files of a repository that specify how its charts and manifests are deployed."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable, Iterator, Mapping
from functools import cached_property

from momlint.base.access import MAX_LOOKED_AT, Access
from momlint.base.labels import VARIANT_WORDS
from momlint.base.screening import read_if_matching
from momlint.formats.filesystem import files_below, open_source, root_of
from momlint.formats.known_products import Products
from momlint.formats.kubernetes import document_ranges
from momlint.formats.kubernetes.discovery.go_templates import parse_template
from momlint.formats.searched_folders import is_vendor
from momlint.source.utf8 import as_utf8
from momlint.source.value_parsing import parse
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join, text_at

YAML = (".yaml", ".yml")
#: The names of the files to read: ``values.yaml``, ``deploy.sh``, ``Makefile``, or any name without a dot.
_NAME = re.compile(r"(?i).*(?:\.(?:ya?ml|gotmpl|tpl|sh|bash|tf|tofu|mk)|file)|[^.]+")


class ManifestRepository:
    """The files below the root of `file`. The search does not depend on which files a check was given.

    A project is read again from its own files only, and must then find the same releases.
    """

    def __init__(self, file: str, access: Access, variables: Mapping[str, str], products: Products) -> None:
        self.access, self.variables, self.products = access, variables, products
        self.root = root_of(file, access)
        self._documents: dict[tuple[str, bool], list[Table]] = {}
        self._sources: dict[str, PackagingFile] = {}
        self._containing: dict[str, list[str]] = {}
        #: The error in each file that has a malformed document.
        self.errors: dict[str, Invalid] = {}

    @cached_property
    def files(self) -> dict[str, bytes]:
        """Return the YAML files, scripts and Terraform files that are not excluded."""
        return self._read(_NAME.fullmatch, self.access.read)

    def files_ending(self, suffixes: tuple[str, ...], pattern: str) -> dict[str, bytes]:
        """Return the files that have one of the lower-case suffixes, match the pattern and are not excluded."""
        return self._read(
            lambda name: name.lower().endswith(suffixes), lambda file: read_if_matching(pattern, file, self.access)
        )

    def _read(self, is_wanted: Callable[[str], object], read: Callable[[str], bytes | None]) -> dict[str, bytes]:
        files, excludes = {}, self.access.excludes
        for file in files_below(self.root, is_wanted, lambda path: is_vendor(path) or excludes(path), MAX_LOOKED_AT):
            with contextlib.suppress(OSError):  # Discovery reports an unreadable file.
                if (data := read(file)) is not None:
                    files[file] = data
        return files

    def having(self, *words: bytes) -> list[str]:
        """Return the YAML files that contain all the words."""
        return [file for file, data in self.files.items() if file.endswith(YAML) and all(map(data.__contains__, words))]

    def containing(self, word: str) -> list[str]:
        """Return the files of any type that contain a word."""
        if word not in self._containing:
            wanted = word.encode(errors="replace")
            self._containing[word] = [file for file, data in self.files.items() if wanted in as_utf8(data)]
        return self._containing[word]

    def source(self, file: str) -> PackagingFile:
        """Read a text file. Raise `OSError` on failure."""
        if file not in self._sources:
            self._sources[file] = open_source(file, self.access)
        return self._sources[file]

    def documents(self, file: str, *, is_template: bool = False) -> list[Table]:
        """Return the well-formed documents of a file, with the items of each ``List``."""
        if (file, is_template) not in self._documents:
            self._documents[file, is_template] = [*self._parse(self.source(file), is_template)]
        return self._documents[file, is_template]

    def _parse(self, source: PackagingFile, is_template: bool) -> Iterator[Table]:
        for start, end in document_ranges(source.text.text):
            try:
                if is_template:
                    bodies = parse_template(source, start, end)
                else:
                    bodies = parse(source, start, end, unique_keys=False)
                for body in bodies:
                    yield body
                    if text_of(body, "kind").endswith("List"):
                        yield from (item for item in body.entries("items") if isinstance(item, Table))
            except Invalid as error:
                self.errors.setdefault(source.file, error)

    def folders_above(self, file: str) -> list[str]:
        """Return the folders from that of `file` up to the root."""
        depth = os.path.relpath(file, self.root).count(os.sep)
        return [join(folder_of(file), "../" * up) for up in range(depth + 1)]

    def from_top(self, path: Scalar) -> str | None:
        """Return the existing file or folder for a path that starts at the top of the Git repository.

        The top may be below the root, or above it if only a part of the repository is checked.
        """
        relative = path.value.lstrip("/")
        if not relative.isprintable():
            return None
        above = [join(self.root, "../" * up) for up in range(1, relative.count("/") + 2)]
        for folder in (*reversed(self.folders_above(path.source.file)), *above):
            file = join(self.root, os.path.relpath(join(folder, relative), self.root))
            if self.access.has(file) and os.path.exists(file):
                return file
        return None

    def words(self, file: str) -> frozenset[str]:
        """Return the words in the path of a file."""
        return words_of(os.path.splitext(os.path.relpath(file, self.root))[0])


def words_of(text: str) -> frozenset[str]:
    """Return the lower-case words in a name."""
    return frozenset(re.findall(r"[^\W_]+", text.lower()))


def environment_of(words: frozenset[str]) -> frozenset[str]:
    """Return the words that name an environment."""
    return words & VARIANT_WORDS


def text_of(table: Table, path: str) -> str:
    """Return the string at a dotted path, or an empty string if there is none. The document may be of any kind."""
    return text_at(table, *path.split("."))
