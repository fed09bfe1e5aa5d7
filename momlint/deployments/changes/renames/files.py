"""Loads ``words.toml``, and selects the files that may have mentions."""

from __future__ import annotations

import pkgutil
import posixpath
import tomllib
from collections.abc import Mapping
from functools import cache, lru_cache

from momlint.readers.formats.searched_folders import is_searched
from momlint.readers.products.applications.keys import words_of


@cache
def word_lists() -> Mapping[str, frozenset[str]]:
    """Return the lists of ``words.toml``."""
    data = tomllib.loads((pkgutil.get_data("momlint.deployments.changes.renames", "words.toml") or b"").decode())
    return {name: frozenset(words) for name, words in data.items()}


def suffix_of(file: str) -> str:
    """Return the suffix that shows a file's syntax. That of ``.env.prod`` is ``.env``."""
    name = posixpath.basename(file)
    return ".env" if name.startswith(".env") else posixpath.splitext(name)[1].lower()


def is_settings(file: str) -> bool:
    """Return whether a file has settings, and not code."""
    return suffix_of(file) in word_lists()["settings"]


def is_markup(file: str) -> bool:
    """Return whether a file has settings in XML."""
    return suffix_of(file) in word_lists()["markup"]


def is_scanned(path: str) -> bool:
    """Return whether a path below a checked folder holds the code or the settings of a service."""
    lists, suffix = word_lists(), suffix_of(path)
    has_syntax = any(suffix in lists[syntax] for syntax in ("settings", "hash_comments", "slash_comments"))
    return has_syntax and not is_sample(path)


def is_address_file(path: str) -> bool:
    """Return whether such a path may hold the address of a deployed broker. Editors and builds have their own."""
    if not (is_scanned(path) or (is_markup(path) and not is_sample(path))):
        return False
    *folders, name = path.lower().split("/")
    is_hidden = any(folder.startswith(".") and folder not in (".docker", ".env") for folder in folders)
    return not is_hidden and name.lstrip(".").partition(".")[0] not in word_lists()["build_settings"]


def is_sample(path: str) -> bool:
    """Return whether such a path belongs to documentation, a test, a sample or another project."""
    *folders, name = path.split("/")
    stem = name.removesuffix(suffix_of(path))
    if any(map(_is_unused, folders)) or "/bin/Debug/" in path or "/bin/Release/" in path:
        return True
    return _is_test(stem) or not word_lists()["unused_files"].isdisjoint(stem.replace("-", ".").split("."))


@lru_cache(maxsize=4096)
def _is_unused(folder: str) -> bool:
    return not is_searched(folder) or folder in word_lists()["unused_folders"] or _is_test(folder)


def _is_test(name: str) -> bool:
    words = words_of(name)
    return not word_lists()["tests"].isdisjoint((*words[:1], *words[-1:]))
