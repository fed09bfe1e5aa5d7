"""Opens and parses the files that Terraform modules use."""

from __future__ import annotations

import glob
import os
from collections import OrderedDict
from collections.abc import Callable, Collection
from typing import Any, NamedTuple, TypeVar

from momlint.base.access import Access, reason
from momlint.base.read_cache import once_per_run
from momlint.readers.formats.filesystem import open_source
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar, folder_of, join

T = TypeVar("T")
#: The total length of the shared files that a run keeps parsed. A syntax tree needs about 100 bytes for each character.
MAX_SHARED_CHARACTERS = 500_000


class _Opened(NamedTuple):
    """A file, and its parsed forms by parser."""

    source: PackagingFile
    parsed: dict[object, Any]


class _SharedFiles:
    """The recently used files that several root modules may need, such as those of a module that they call."""

    def __init__(self) -> None:
        self._files: OrderedDict[tuple[str, str], _Opened] = OrderedDict()
        self._characters = 0

    def equal_to(self, source: PackagingFile) -> _Opened:
        """Return the kept file with the same name and text as `source`, which is added if there is none."""
        key = source.file, source.text.text
        if key not in self._files:
            self._files[key] = _Opened(source, {})
            self._characters += len(source.text.text)
        self._files.move_to_end(key)
        opened = self._files[key]
        while self._characters > MAX_SHARED_CHARACTERS:
            (_, text), _ = self._files.popitem(last=False)
            self._characters -= len(text)
        return opened


@once_per_run
def _shared_files() -> _SharedFiles:
    return _SharedFiles()


class ModuleFiles:
    """Reads and parses each file once. The run shares the parsed forms of the files outside the `own_folders`."""

    def __init__(self, access: Access, own_folders: Collection[str] = ()) -> None:
        self.access = access
        self._own_folders = own_folders
        self._opened: dict[str, _Opened] = {}

    def find(self, folder: str, pattern: str) -> list[str]:
        """Return the files that match a glob pattern in a folder below the root."""
        names = self.access.names(f"{glob.escape(folder)}/{pattern}") if self.access.has(folder) else []
        return [join("", name) for name in names if not os.path.isdir(name)]

    def open(self, file: str) -> PackagingFile:
        """Read a file. Raise `Invalid` if that fails."""
        if file not in self._opened:
            try:
                source = open_source(file, self.access)
            except OSError as error:
                raise Invalid(Scalar("", PackagingFile(file, Text(""), "")), reason(error)) from error
            is_own = join("", folder_of(file)) in self._own_folders
            self._opened[file] = _Opened(source, {}) if is_own else _shared_files().equal_to(source)
        return self._opened[file].source

    def text(self, file: str) -> Text:
        """Return the text of an opened file. It is empty if the file could not be read."""
        return self._opened[file].source.text if file in self._opened else Text("")

    def parsed(self, file: str, parse: Callable[[PackagingFile], T]) -> T:
        """Read and parse a file. Raise `Invalid` if either fails."""
        source = self.open(file)
        forms = self._opened[file].parsed
        if parse not in forms:
            forms[parse] = parse(source)
        result: T = forms[parse]
        return result
