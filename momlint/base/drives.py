"""Compares paths that may be on different Windows drives, for which `os.path` raises `ValueError`."""

from __future__ import annotations

import os

from momlint.base.snapshots import absolute_path


def relative_path(path: str | os.PathLike[str], start: str | os.PathLike[str] = os.curdir) -> str:
    """Return `path` relative to the folder `start`, or absolute if it is on another drive. The separator is ``/``."""
    try:
        named = os.path.relpath(absolute_path(path), absolute_path(start))
    except ValueError:
        named = absolute_path(path)
    return named.replace(os.sep, "/")


def is_within(path: str, folder: str) -> bool:
    """Return whether `path` is `folder` or lies below it. Symbolic links are not resolved."""
    relative = relative_path(path, folder)
    return not os.path.isabs(relative) and relative.partition("/")[0] != os.pardir


def nearness(first: str, second: str) -> int:
    """Return the length of the absolute path that two paths share. It is 0 for different drives."""
    try:
        return len(os.path.commonpath([absolute_path(first), absolute_path(second)]))
    except ValueError:
        return 0
