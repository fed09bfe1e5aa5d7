"""Locates the data folders `rules/`, `templates/` and `examples/designs/`.

They are at the root of a checkout, or under ``momlint/_data`` in an installed wheel. This module avoids `pathlib`,
which is slow to import.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Literal, TypeAlias

from momlint.base.errors import InternalError

if TYPE_CHECKING:
    from collections.abc import Iterator

Folder: TypeAlias = Literal["rules", "templates", "examples/designs"]


def folder(name: Folder) -> str:
    """Return the path of the data folder `name`. Raises `InternalError` if it is missing."""
    package = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
    checkout = os.path.dirname(package)
    # Require pyproject.toml, because a `templates` folder in site-packages belongs to another project.
    if os.path.isfile(os.path.join(checkout, "pyproject.toml")) and os.path.isdir(os.path.join(checkout, name)):
        return os.path.join(checkout, name)
    packed = os.path.join(package, "_data", name)
    if not os.path.isdir(packed):
        raise InternalError(
            f"this installation of momlint has no folder {name!r}; reinstall it, and if that does "
            "not help, report it with the command you used to install it"
        )
    return packed


def read_text(name: Folder, path: str) -> str:
    """Return the text of a data file. `path` uses ``/`` separators. Raises `InternalError` if the file is missing."""
    try:
        with open(os.path.join(folder(name), *path.split("/")), encoding="utf-8") as stream:
            return stream.read()
    except OSError as error:
        raise InternalError(f"this installation of momlint lacks its file {name}/{path}; please report it") from error


def names(name: Folder, ending: str) -> Iterator[str]:
    """Yield the sorted relative paths of all files under a data folder whose names end with `ending`."""
    yield from sorted(_walk(folder(name), "", ending))


def _walk(place: str, prefix: str, ending: str) -> Iterator[str]:
    with os.scandir(place) as children:
        for child in children:
            if child.is_dir():
                yield from _walk(child.path, f"{prefix}{child.name}/", ending)
            elif child.name.endswith(ending):
                yield prefix + child.name
