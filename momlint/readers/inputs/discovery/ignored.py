"""Finds the broker configuration that ``.gitignore`` files hide, so that it is never skipped silently."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import Final

from momlint.readers.inputs.discovery.walking import FolderWalk, is_broker_file, slashed
from momlint.readers.inputs.kinds import has_topology_name

HOW_TO_CHECK: Final = "pass the files as arguments, or set `respect-gitignore = false`"

#: Build output can be huge. These limit the entries listed and the files opened per ignored folder.
MAX_ENTRIES, MAX_FILES = 500, 50


def ignored_configs(entries: Sequence[os.DirEntry[str]], excluded: Callable[[str], bool]) -> Iterator[str]:
    """Yield the configuration and topology files among ignored entries and near the top of ignored folders."""
    from momlint.readers.products.registry import may_be_native

    for entry in entries:
        files = FolderWalk(excluded).files(entry.path, MAX_ENTRIES) if entry.is_dir(follow_symlinks=False) else [entry]
        candidates = (file for file in files if may_be_native(file.name) or has_topology_name(file.name))
        for file in islice(candidates, MAX_FILES):
            if has_topology_name(file.name) or is_broker_file(file):
                yield slashed(file.path)
