"""Decides which files Git ignores.

Only ``.gitignore`` files count, because the user's and the clone's own ignore lists differ between machines. A tracked
file is never ignored. Where a rule or the index cannot be evaluated, files are searched rather than skipped.
"""

from __future__ import annotations

import os
import re
from bisect import bisect_left
from collections.abc import Callable, Container
from functools import cached_property, lru_cache
from typing import NamedTuple

from momlint.base.access import read_regular
from momlint.base.recording import note_answer, paused

#: Limits on a file's size and on the wildcards of one rule. pathspec's regular expressions backtrack at each wildcard.
MAX_BYTES, MAX_WILDCARDS = 200_000, 3
#: Character sets that pathspec reads differently from Git.
_UNSUPPORTED = r"\[:|\[[^\[\]]*/"


class _Rule(NamedTuple):
    """One line. Every name that it matches contains `literal`, and also matches the regular expression `hint`."""

    pattern: str
    ignores: bool
    folders_only: bool
    literal: str
    hint: str

    def matches(self, path: str, name: str) -> bool:
        """Return whether the rule matches this entry itself. pathspec also matches everything below a folder."""
        if not _matcher(self.pattern.rpartition("/")[2])(name):
            return False
        pattern = self.pattern.removeprefix("/")
        has_depth = "**" in pattern or pattern.count("/") == path.count("/")
        return "/" not in self.pattern or (has_depth and _matcher(pattern)(path))


@lru_cache(maxsize=4096)
def _matcher(pattern: str) -> Callable[[str], bool]:
    if not re.search(r"[*?\[\\]", pattern):
        return lambda path: path == pattern
    from pathspec import GitIgnoreSpec

    try:
        return GitIgnoreSpec.from_lines([f"/{pattern}"]).match_file
    except (ValueError, re.error):
        return lambda _: False  # In Git, an invalid pattern matches nothing.


def _read_rules(file: str) -> list[_Rule]:
    """Return the rules of a file, last first. Like Git, skip a symbolic link and a file that cannot be read."""
    try:
        data = b"" if os.path.islink(file) else read_regular(file, MAX_BYTES)
    except OSError:
        return []
    rules = []
    for raw in reversed(data.removeprefix(b"\xef\xbb\xbf").splitlines()):
        line = os.fsdecode(raw if raw.endswith(b"\\ ") else raw.rstrip(b" "))
        pattern, ignores = line.removeprefix("!").removesuffix("/"), not line.startswith("!")
        if not pattern or line.startswith("#"):
            continue
        if pattern.count("*") - pattern.split("/").count("**") > MAX_WILDCARDS or re.search(_UNSUPPORTED, pattern):
            if ignores:
                continue
            pattern = "*"
        rules.append(_Rule(pattern, ignores, line.endswith("/"), *_fast_tests(pattern.rpartition("/")[2])))
    return rules


def _fast_tests(name: str) -> tuple[str, str]:
    """Return the `literal` and `hint` of a rule. The hint keeps ``*.py[cod]`` from being tried on every Python file."""
    literal = max(re.split(r"[*?]|\\.|\[.*", name), key=len)
    after = name.partition(literal)[2] if literal and name.count(literal) == 1 else "*"
    if after.startswith("*"):
        return literal, re.escape(literal)
    return literal, re.escape(literal) + ("[^/]" if after else "$")


class _IgnoreFile:
    """The rules in one folder, whose path below the top folder is `prefix`."""

    def __init__(self, folder: str, prefix: str) -> None:
        self._prefix = prefix
        self._rules = _read_rules(os.path.join(folder, ".gitignore"))
        self._unfiltered = [rule for rule in self._rules if not rule.literal]
        self._hints = re.compile("|".join({rule.hint for rule in self._rules if rule.literal}))

    def ignores(self, path: str, name: str, is_folder: bool) -> bool | None:
        """Return the decision of the last matching rule, or None if no rule matches."""
        rules = self._rules if self._hints.search(name) else self._unfiltered
        for rule in rules:
            applies = rule.literal in name and (is_folder or not rule.folders_only)
            if applies and rule.matches(path.removeprefix(self._prefix), name):
                return rule.ignores
        return None


class GitWorkTree:
    """The index of the work tree in a folder."""

    def __init__(self, folder: str) -> None:
        self._folder = folder

    @cached_property
    def _files(self) -> list[bytes] | None:
        from momlint.base.git_index import tracked_files

        with paused():  # Every commit changes the index, so the cache compares only the answers of `may_track`.
            return tracked_files(self._folder)

    def may_track(self, path: str) -> bool:
        """Return whether the index may list this path or a file below it."""
        files, name = self._files, os.fsencode(path)
        # "0" is the character after "/".
        ranges = (name, name + b"\0"), (name + b"/", name + b"0")
        answer = files is None or any(bisect_left(files, low) < bisect_left(files, high) for low, high in ranges)
        note_answer(("tracked", self._folder, path), answer)
        return answer


class Ignores(NamedTuple):
    """The ignore rules for the entries of one folder.

    `prefix` is the folder's path below the top folder. `files` are nearest first. If `everything` is set, the folder
    itself is ignored, and is searched only for its tracked files.
    """

    repository: GitWorkTree | None = None
    prefix: str = ""
    files: tuple[_IgnoreFile, ...] = ()
    everything: bool = False

    def with_own(self, folder: str, names: Container[str]) -> Ignores:
        """Add the folder's own rules, given the `names` of its entries. A nested repository inherits none."""
        rules = Ignores(GitWorkTree(folder)) if ".git" in names else self
        return (
            rules._replace(files=(_IgnoreFile(folder, rules.prefix), *rules.files)) if ".gitignore" in names else rules
        )

    def below(self, name: str) -> Ignores:
        """Return the rules that a subfolder inherits."""
        return Ignores(self.repository, f"{self.prefix}{name}/", self.files, self.matches(name, is_folder=True))

    def skips(self, name: str, is_folder: bool) -> bool:
        """Return whether an entry is ignored and holds nothing that is tracked."""
        return self.matches(name, is_folder) and not (self.repository and self.repository.may_track(self.prefix + name))

    def matches(self, name: str, is_folder: bool) -> bool:
        """Return whether the rules ignore an entry, whether or not it is tracked."""
        if self.everything:
            return True
        for file in self.files:
            if (ignores := file.ignores(self.prefix + name, name, is_folder)) is not None:
                return ignores
        return False


def inherited(folder: str) -> Ignores | None:
    """Return the rules of a folder's parents, up to the repository root.

    Return None if they ignore the whole folder, as ``out/`` and ``out/*`` do. Naming such a folder overrides them.
    """
    ignores = _of_parents(folder)
    return None if ignores.matches("any name", is_folder=False) else ignores


def is_ignored(path: str) -> bool:
    """Return whether the rules ignore a path that need not exist. One without a suffix may be a folder."""
    folder, name = os.path.split(os.path.abspath(path))
    if "." not in name and inherited(path) is None:
        return True
    return _of_parents(folder).with_own(folder, [".gitignore"]).matches(name, is_folder=False)


def is_left_out_of_clone(file: str, top: str | None = None, *, is_folder: bool = False) -> bool:
    """Return whether a path is ignored and not tracked. Outside a repository, the rules below `top` count."""
    folder, name = os.path.split(os.path.realpath(file))
    rules = _of_parents(folder, top and os.path.realpath(top))
    return rules.with_own(folder, [".gitignore"]).skips(name, is_folder)


def _of_parents(folder: str, top: str | None = None) -> Ignores:
    real = os.path.realpath(folder)
    parent, names = real, []
    while not os.path.lexists(os.path.join(parent, ".git")):
        parent, name = os.path.split(parent)
        if not name:
            if top and real.startswith(top + os.sep):
                return _rules_down(Ignores(), top, os.path.relpath(real, top).split(os.sep))
            return Ignores()
        names.append(name)
    return _rules_down(Ignores(GitWorkTree(parent)), parent, names[::-1])


def _rules_down(ignores: Ignores, parent: str, names: list[str]) -> Ignores:
    """Return the rules that a folder inherits. `names` lead to it from `parent`, which inherits `ignores`."""
    for name in names:
        ignores = ignores.with_own(parent, [".gitignore"]).below(name)
        parent = os.path.join(parent, name)
    return ignores
