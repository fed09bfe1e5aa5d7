"""Finds the files of a repository that specify how its charts and manifests are deployed."""

from __future__ import annotations

import contextlib
import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import cached_property

from momlint.base.access import MAX_LOOKED_AT, Access
from momlint.base.drives import relative_path
from momlint.base.labels import VARIANT_WORDS
from momlint.base.literals import matches
from momlint.base.screening import NameTest, SearchedFiles, read_if_matching
from momlint.readers.formats.filesystem import files_below, open_source, root_of
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import document_ranges
from momlint.readers.formats.kubernetes.discovery.go_templates import parse_template
from momlint.readers.formats.searched_folders import is_vendor
from momlint.source.decoding import as_utf8
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join, text_at
from momlint.source.yaml_values import parse

YAML = (".yaml", ".yml")
#: The names of the files to read: ``values.yaml``, ``deploy.sh``, ``Makefile``, or any name without a dot.
_NAME = re.compile(r"(?i).*(?:\.(?:ya?ml|gotmpl|tpl|sh|bash|tf|tofu|mk)|file)|[^.]+")
#: The number of characters that a command may have on its further lines.
_PASSAGE_LENGTH = 1000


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
        self._passages: dict[tuple[str, str], dict[str, list[str]]] = {}
        self._defining: dict[str, list[str]] = {}
        #: The error in each file that has a malformed document.
        self.errors: dict[str, Invalid] = {}

    @cached_property
    def files(self) -> SearchedFiles:
        """Return the YAML files, scripts and Terraform files that are not excluded.

        Use `matching` or `having` to search them. A loop over all contents makes a cached result depend on them all.
        """
        return SearchedFiles(self._find(_may_deploy), _may_deploy, self.access)

    def other_files(self, wanted: NameTest, pattern: str = "") -> dict[str, bytes]:
        """Return the wanted files that match a pattern and are not excluded."""
        files = {}
        for file in self._find(wanted, pattern):
            with contextlib.suppress(OSError):  # Discovery reports an unreadable input.
                if (data := read_if_matching(pattern, file, self.access)) is not None:
                    files[file] = data
        return files

    def _find(self, wanted: NameTest, pattern: str = "") -> Iterator[str]:
        def skips(path: str) -> bool:
            return is_vendor(path) or self.access.excludes(path)

        return files_below(self.root, wanted, skips, MAX_LOOKED_AT, matching=pattern)

    def matching(self, pattern: bytes) -> dict[str, bytes]:
        """Return the files of any type whose text matches a regular expression."""
        return self.files.search(pattern, lambda data: matches(pattern, as_utf8(data)))

    def having(self, *words: bytes) -> list[str]:
        """Return the YAML files that contain all the words."""
        pattern = rb"(?s)\A" + b"".join(b"(?=.*%b)" % re.escape(word) for word in words)
        files = self.files.search(pattern, lambda data: all(map(data.__contains__, words)))
        return [file for file in files if file.endswith(YAML)]

    def defining(self, kind: str) -> list[str]:
        """Return the sorted absolute paths of the YAML files that have an object of a kind."""
        if kind not in self._defining:
            self._defining[kind] = sorted(map(os.path.abspath, self.having(f"kind: {kind}".encode())))
        return self._defining[kind]

    def containing(self, word: str) -> list[str]:
        """Return the files of any type that contain a word."""
        if word not in self._containing:
            wanted = word.encode(errors="replace")
            self._containing[word] = [*self.files.search(re.escape(wanted), lambda data: wanted in as_utf8(data))]
        return self._containing[word]

    def passages(self, word: str, start: str) -> dict[str, list[str]]:
        """Return the text after each match of the pattern `start`, by file, in the files that contain a word.

        A passage has no comment lines, and extends `_PASSAGE_LENGTH` characters beyond its first line. Callers that ask
        about many names search the passages, so that a large file is searched only once.
        """
        if (word, start) not in self._passages:
            by_file: dict[str, list[str]] = defaultdict(list)
            for file in self.containing(word):
                code = re.sub(r"(?m)^[ \t]*#.*", "", self.source(file).text.text)
                for match in re.finditer(f"(?:{start}).*", code):
                    by_file[file].append(code[match.start() : match.end() + _PASSAGE_LENGTH])
            self._passages[word, start] = dict(by_file)
        return self._passages[word, start]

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
        depth = relative_path(file, self.root).count("/")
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
            file = join(self.root, relative_path(join(folder, relative), self.root))
            if self.access.has(file) and os.path.exists(file):
                return file
        return None

    def words(self, file: str) -> frozenset[str]:
        """Return the words in the path of a file."""
        return words_of(os.path.splitext(relative_path(file, self.root))[0])


def words_of(text: str) -> frozenset[str]:
    """Return the lower-case words in a name."""
    return frozenset(re.findall(r"[^\W_]+", text.lower()))


def environment_of(words: frozenset[str]) -> frozenset[str]:
    """Return the words that name an environment."""
    return words & VARIANT_WORDS


def text_of(table: Table, path: str) -> str:
    """Return the string at a dotted path, or an empty string if there is none. The document may be of any kind."""
    return text_at(table, *path.split("."))


@NameTest
def _may_deploy(name: str) -> bool:
    return _NAME.fullmatch(name) is not None
