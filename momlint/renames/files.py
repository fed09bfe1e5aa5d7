"""Loads ``words.toml``, and selects the files that may have mentions."""

from __future__ import annotations

import pkgutil
import posixpath
import tomllib
from collections.abc import Mapping
from functools import cache, lru_cache

from momlint.formats.searched_folders import is_searched
from momlint.products.applications.keys import words_of


@cache
def word_lists() -> Mapping[str, frozenset[str]]:
    """Return the lists of ``words.toml``."""
    data = tomllib.loads((pkgutil.get_data("momlint.renames", "words.toml") or b"").decode())
    return {name: frozenset(words) for name, words in data.items()}


def suffix_of(file: str) -> str:
    """Return the suffix that shows a file's syntax. That of ``.env.prod`` is ``.env``."""
    name = posixpath.basename(file)
    return ".env" if name.startswith(".env") else posixpath.splitext(name)[1].lower()


def is_settings(file: str) -> bool:
    """Return whether a file has settings, and not code."""
    return suffix_of(file) in word_lists()["settings"]


def is_scanned(path: str) -> bool:
    """Return whether a path below a checked folder holds the code or the settings of a service."""
    lists, suffix = word_lists(), suffix_of(path)
    if not any(suffix in lists[syntax] for syntax in ("settings", "hash_comments", "slash_comments")):
        return False
    *folders, name = path.split("/")
    stem = name.removesuffix(suffix)
    if any(map(_is_unused, folders)) or "/bin/Debug/" in path or "/bin/Release/" in path:
        return False
    return not _is_test(stem) and lists["unused_files"].isdisjoint(stem.replace("-", ".").split("."))


@lru_cache(maxsize=4096)
def _is_unused(folder: str) -> bool:
    return not is_searched(folder) or folder in word_lists()["unused_folders"] or _is_test(folder)


def _is_test(name: str) -> bool:
    words = words_of(name)
    return not word_lists()["tests"].isdisjoint((*words[:1], *words[-1:]))
