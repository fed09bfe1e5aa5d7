"""Give an executor the files of a table, and let the driver test that it has read the right ones.

An executor reads a path itself, with the permissions of the check. Its machine may have another file at that path, such
as an older checkout, so both sides compute a digest. Spark reads a URL, because only Spark has its credentials.
"""

from __future__ import annotations

import errno
import hashlib
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from momlint.base.access import Access, open_regular, too_large
from momlint.base.table_limit import Dependent
from momlint.lint.classes.table_files import TableFile, most_table_bytes
from momlint.model.topology.files import is_address
from momlint.source.parquet_table import parquet_files

if TYPE_CHECKING:
    from momlint.lint import Options

#: Spark may complete the host of a URL, so only the paths are compared.
_SCHEME_AND_HOST: Final = re.compile(r"^[^:/]+:(?://[^/]*)?")


class TableContents(Access):
    """The files of one table, in memory. `received` has those that Spark has found at its URL, by Spark's name."""

    def __init__(self, source: TableFile, topology_file: str, options: Options, received: Mapping[str, bytes]) -> None:
        super().__init__(None, most_table_bytes(options))
        if is_address(source.file):
            self._files = {_name_below(source.file, name): data for name, data in received.items()}
        else:
            access = source.access(topology_file, options)
            self._files = {file: access.read(file) for file in _files_of(source, access)}

    def find(self, pattern: str) -> list[str]:
        """Return the files that match the pattern of `parquet_files`."""
        folder, _, ending = pattern.rpartition("**/*")
        return sorted(file for file in self._files if file.startswith(folder) and file.endswith(ending))

    def read(self, file: str) -> bytes:
        """Return the content of a file. Raise `OSError`."""
        if file not in self._files:
            raise FileNotFoundError(errno.ENOENT, "no such file", file)
        if len(self._files[file]) > self.most:
            raise too_large(self.most)
        return self._files[file]

    def digest(self) -> str:
        """Return a text that identifies the names and the contents of the files."""
        return _joined({file: hashlib.sha256(data).hexdigest() for file, data in self._files.items()})


def digest_on_disk(source: TableFile, topology_file: str, options: Options) -> str:
    """Return the `TableContents.digest` of a table that has a path, without holding its content. Raise `OSError`."""
    access, digests = source.access(topology_file, options), {}
    for file in _files_of(source, access):
        access.check(file)
        with open_regular(file) as stream:
            digests[file] = hashlib.file_digest(stream, "sha256").hexdigest()
    return _joined(digests)


def _joined(digests: Mapping[str, str]) -> str:
    return hashlib.sha256(ascii(sorted(digests.items())).encode()).hexdigest()


def _files_of(source: TableFile, access: Access) -> list[str]:
    return parquet_files(source.file, access) if source.is_parquet else [source.file]


def _name_below(address: str, name: str) -> str:
    """Spell a file that Spark has listed as the topology file spells the `address` of its table."""
    table = address.rstrip("/")
    folder, path = _SCHEME_AND_HOST.sub("", table), _SCHEME_AND_HOST.sub("", name)
    if path != folder and not path.startswith(f"{folder}/"):
        raise Dependent(f"`{address}` is not the name of one file or folder")
    return table + path.removeprefix(folder)
