"""Opens and parses the files that Terraform modules use."""

from __future__ import annotations

import glob
import os
from collections.abc import Callable
from typing import Any, TypeVar

from momlint.base.access import Access, reason
from momlint.formats.filesystem import open_source
from momlint.source.decoding import Text
from momlint.source.values import Invalid, Scalar, Source, join

T = TypeVar("T")


class ModuleFiles:
    """Reads and parses each file once."""

    def __init__(self, access: Access) -> None:
        self.access = access
        self._sources: dict[str, Source] = {}
        self._parsed: dict[tuple[str, object], Any] = {}

    def find(self, folder: str, pattern: str) -> list[str]:
        """Return the files that match a glob pattern in a folder below the root."""
        names = self.access.names(f"{glob.escape(folder)}/{pattern}") if self.access.has(folder) else []
        return [join("", name) for name in names if not os.path.isdir(name)]

    def open(self, file: str) -> Source:
        """Read a file. Raise `Invalid` if that fails."""
        if file not in self._sources:
            try:
                self._sources[file] = open_source(file, self.access)
            except OSError as error:
                raise Invalid(Scalar("", Source(file, Text(""), "")), reason(error)) from error
        return self._sources[file]

    def text(self, file: str) -> Text:
        """Return the text of an opened file. It is empty if the file could not be read."""
        return self._sources[file].text if file in self._sources else Text("")

    def parsed(self, file: str, parse: Callable[[Source], T]) -> T:
        """Read and parse a file. Raise `Invalid` if either fails."""
        if (file, parse) not in self._parsed:
            self._parsed[file, parse] = parse(self.open(file))
        result: T = self._parsed[file, parse]
        return result
