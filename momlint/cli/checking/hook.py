"""Implements ``check --deletions``, which the pre-commit hook runs with the changed files after its options.

pre-commit passes no deleted file, and does not separate the files from the options.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from momlint.base.access import Access
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.read_cache import real_path

if TYPE_CHECKING:
    from momlint.run.arguments import Arguments

#: A renamed file counts as deleted, because other files may refer to its old name.
_LIST_DELETED = ("diff", "--name-only", "--no-renames", "--diff-filter=D")


def with_plain_paths(words: Sequence[str]) -> list[str]:
    """Return the words after ``check``, with ``./`` before each file name that starts with a hyphen.

    The hook's entry cannot end with ``--``, because the user's ``args`` follow it. The files come last, they exist,
    and none is repeated.
    """
    options, files = [*words], dict[str, None]()
    while options and os.path.lexists(options[-1]) and options[-1] not in files:
        files[options.pop()] = None
    return [*options, *(f"./{file}" if file.startswith("-") else file for file in reversed(files))]


def with_deletions(arguments: Arguments) -> Arguments | None:
    """Return the arguments that also cover the deleted files, or None if there is nothing to check.

    A deleted file does not show which deployment it belonged to, so it affects all of them. So does a symbolic
    link that leads to no file in this folder. A repository may have no deployment left.
    """
    if not arguments.changed:
        raise UsageError("--deletions needs --changed")
    # Reports normalise `./-` to the name of standard input, so only a search of the folder can cover that file.
    paths = [path for path in arguments.paths if path != "./-" and not _is_opaque_link(path)]
    if len(paths) < len(arguments.paths) or _deletes_files():
        return arguments._replace(paths=[*paths, os.curdir], allow_empty=True)
    return arguments if paths else None


def untracked_files(files: Iterable[str]) -> tuple[str, ...]:
    """Return those of the `files` that are in the work tree, and that the commit will not have.

    pre-commit sets unstaged edits aside, but leaves untracked and ignored files in place.
    """
    names = {file: relative_path(real_path(file)) for file in files if os.path.isfile(file)}
    if not names:
        return ()
    tracked = set(os.fsdecode(_git("ls-files", "-z", "--cached", "--recurse-submodules")).split("\0"))
    return tuple(sorted(file for file, name in names.items() if name not in tracked and not name.startswith("../")))


def _is_opaque_link(path: str) -> bool:
    """Return whether a path is a symbolic link that dangles, leads to a folder, or leaves the current folder."""
    return os.path.islink(path) and not (os.path.isfile(path) and Access(os.curdir).has(path))


def _deletes_files() -> bool:
    """Return whether the staged changes, or the commits that pre-commit names for a push, delete a file."""
    first, last = os.environ.get("PRE_COMMIT_FROM_REF"), os.environ.get("PRE_COMMIT_TO_REF")
    changes = ["--end-of-options", f"{first}...{last}"] if first and last else ["--cached"]
    return bool(_git(*_LIST_DELETED, *changes, "--"))


def _git(*arguments: str) -> bytes:
    try:
        ran = subprocess.run(["git", "-c", "core.fsmonitor=false", *arguments], capture_output=True, check=False)
    except OSError as error:
        raise UsageError(f"--deletions: git cannot be started: {error}") from error
    if ran.returncode:
        raise UsageError("--deletions: Git cannot list the changes", *os.fsdecode(ran.stderr).splitlines()[:1])
    return ran.stdout
