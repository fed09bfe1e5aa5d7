"""Finds the files and folders that a change moves. As in Git, a moved file keeps at least half of its content."""

from __future__ import annotations

import posixpath
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import cache

from momlint.base.old_files import old_name
from momlint.source.decoding import Text

_MIN_SIMILARITY = 0.5
#: An added file is compared with at most this many deleted files of its name.
_MAX_CANDIDATES = 20


def moved_files(
    added: Iterable[str],
    deleted: Iterable[str],
    read: Callable[[str], Text | None],
    alike: Callable[[str], str] = posixpath.basename,
) -> dict[str, str]:
    """Return the old path of each added file that has moved. `read` also takes an `old_name`.

    `alike` returns the part of a path that a move keeps.
    """

    @cache
    def lines_of(file: str) -> set[str]:
        text = read(file)
        return {*text.lines} if text else set()

    by_name = defaultdict(list)
    for old in sorted(deleted):
        by_name[alike(old)].append(old)
    pairs = []
    for new in added:
        candidates = [(_common_ending(old, new), old) for old in by_name[alike(new)]]
        for ending, old in sorted(candidates)[-_MAX_CANDIDATES:]:
            before, after = lines_of(old_name(old)), lines_of(new)
            similarity = len(before & after) / max(len(before), len(after), 1)
            if similarity >= _MIN_SIMILARITY:
                pairs.append((ending, similarity, old, new))
    moves: dict[str, str] = {}
    taken = set()
    for _, _, old, new in sorted(pairs, reverse=True):
        if new not in moves and old not in taken:
            moves[new] = old
            taken.add(old)
    return moves


def former_paths(path: str, moves: Mapping[str, str]) -> set[str]:
    """Return the outermost files or folders from which the moved files at a path come."""
    if path in moves:
        return {moves[path]}
    folders = set()
    for new, old in moves.items():
        if below := path_below(new, path):
            folders.add("/".join(old.split("/")[: -_common_ending(old, below)]) or posixpath.curdir)
    return {folder for folder in folders if not files_at(folders - {folder}, [folder])}


def files_at(paths: Collection[str], files: Iterable[str]) -> set[str]:
    """Return the files that are among some paths, or lie below one. All are relative to the current folder."""
    return {file for file in files if any(path_below(file, path) for path in paths)}


def path_below(file: str, path: str) -> str:
    """Return the path of a file from a folder, its name if `path` is the file itself, or else an empty string."""
    if file == path:
        return posixpath.basename(file)
    if path.strip("./"):
        return file.removeprefix(f"{path}/") if file.startswith(f"{path}/") else ""
    below = file if path == posixpath.curdir else posixpath.relpath(file, path)
    return "" if below.startswith("../") else below


def _common_ending(first: str, second: str) -> int:
    """Return the number of names with which both paths end."""
    return len(posixpath.commonprefix([first.split("/")[::-1], second.split("/")[::-1]]))
