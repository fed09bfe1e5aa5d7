"""Naming helpers that product readers may use, because they do not depend on the product registry."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from itertools import takewhile
from typing import Final

_ENVIRONMENTS = "dev development prod production stage staging test testing qa uat ci local docker example sample"
_ALTERNATIVES = (
    "debug dist template tls ssl notls secure insecure old orig bak backup preprod sandbox demo live integration"
)
#: The words that mark a file or folder as one variant of a configuration, as in ``broker-prod.conf``.
VARIANT_WORDS: Final = frozenset(f"{_ENVIRONMENTS} {_ALTERNATIVES}".split())
#: The words that mark a folder as a copy that no longer runs.
ARCHIVE_WORDS: Final = frozenset(("old", "orig", "bak", "backup", "backups", "archive", "archived", "copy", "trash"))


def reserve(name: str, taken: set[str], separator: str = " #") -> str:
    """Add `name` to `taken` and return it, with a number appended if it was taken."""
    unique, number = name, 2
    while unique in taken:
        unique, number = f"{name}{separator}{number}", number + 1
    taken.add(unique)
    return unique


def prefixed_by_project(ids: Sequence[str]) -> list[str]:
    """Return the names that packaged brokers get from their folders if one deployment has them all."""
    projects, _, names = zip(*(id_.rpartition("#") for id_ in ids), strict=True)
    if len({*names}) > 1:
        return [*names]
    return with_folders(names[0], [*map(folders_of, projects)])


def with_folders(name: str, paths: Sequence[Sequence[str]]) -> list[str]:
    """Return the name with the fewest folders of each path that make all results differ, or nothing."""
    start, end = _shared(paths), _shared([path[::-1] for path in paths])
    paths = [path[start : len(path) - end] for path in paths]
    for depth in range(1, max(map(len, paths)) + 1):
        prefixed = ["/".join([*path[-depth:], name]) for path in paths]
        if len({*prefixed}) == len(paths):
            return prefixed
    return []


def _shared(paths: Sequence[Sequence[str]]) -> int:
    """Return the number of leading folders that all paths have in common."""
    return len([*takewhile(lambda folders: len({*folders}) == 1, zip(*paths, strict=False))])


def folders_of(file: str) -> list[str]:
    """Return the folders in the path of a file."""
    return [part for part in file.replace("\\", "/").split("/")[:-1] if part not in ("", ".", "..")]


def is_written(names: Iterable[str], written: str) -> bool:
    """Return whether the text of a topology file has one of the names."""
    return any(name in written and re.search(rf"(?<![\w/]){re.escape(name)}(?!\w)", written) for name in names)
