"""Defines the options that control reading, such as ``--root``, ``--var`` and ``--render``."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import NamedTuple

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, Access, configured_folder, within_work_tree
from momlint.base.errors import UsageError

#: The upper limit of ``--max-file-mb``. A larger file would not fit in memory once parsed.
LARGEST_FILE = 100_000


class ReadingOptions(NamedTuple):
    """The reading options as given on the command line. The methods raise `UsageError` for invalid values."""

    root: str | None = None
    max_file_mb: int | None = None
    var: Sequence[str] = ()
    var_file: Sequence[str] = ()
    render: bool | None = None
    values: Sequence[str] = ()

    @property
    def max_bytes(self) -> int:
        """Return the size limit of one file, in bytes."""
        if self.max_file_mb is not None and not 1 <= self.max_file_mb <= LARGEST_FILE:
            raise UsageError(f"--max-file-mb must be from 1 to {LARGEST_FILE:,}, not {self.max_file_mb}")
        return (self.max_file_mb or MAX_MEGABYTES) * MEGABYTE

    def root_or(self, otherwise: str | None) -> str | None:
        """Return the ``--root`` folder, or `otherwise` if the option was not given."""
        if self.root is None:
            return otherwise
        if not os.path.isdir(self.root):
            raise UsageError(f"--root: there is no folder {self.root}")
        return self.root

    def access(self, file: str) -> Access:
        """Return the read access of a topology file: ``--root``, its configuration's folder, or else its own folder."""
        folder = configured_folder(file)
        return Access.of(file, self.root_or(folder and within_work_tree(folder, file)), self.max_bytes)
