"""Implements ``check --deletions``, which the pre-commit hook runs with the changed files after its options.

pre-commit passes no deleted file, and does not separate the files from the options.

The hook checks everything if a commit deletes or renames a file, or changes momlint's own settings, baseline, rules or
variables. It prints one report for each nearest ``momlint.toml``, and ``--output`` keeps the one with the worst result.
A finding can repeat if pre-commit splits a large commit into batches.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from pathlib import PurePath
from typing import TYPE_CHECKING

from momlint.base.access import CONFIGURATIONS, MAX_MEGABYTES, MEGABYTE, Access
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.read_cache import real_path
from momlint.run import settings as config
from momlint.run.options import exclusion

if TYPE_CHECKING:
    from momlint.run.options import Arguments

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


def with_compared_range(arguments: Arguments, note: Callable[[str], None]) -> Arguments:
    """Let ``--base HEAD`` stand for the start of the commits that pre-commit checks. Note if nothing differs."""
    base, commits = "HEAD", _checked_range()
    if commits is not None:
        found = _run_git("merge-base", "--end-of-options", *commits)
        # If there is none, the comparison says what to fetch.
        base = "...".join(commits) if found.returncode else found.stdout.decode().strip()
    if _is_unchanged(base):
        advice = "in CI, use `pre-commit run --from-ref BASE --to-ref HEAD`"
        note(f"--base: no tracked file differs from the base, so there is nothing to compare; {advice}")
    return arguments._replace(base=base)


def _is_unchanged(base: str) -> bool:
    from momlint.source.revisions.git import GitRepository, edited_files

    if _run_git("diff-index", "--cached", "--quiet", "--end-of-options", base, "--").returncode:
        return False
    # Git would run the repository's filters to compare the work tree.
    edited = edited_files(GitRepository.containing(os.curdir), base, MAX_MEGABYTES * MEGABYTE)
    return not (edited.modified or edited.deleted)


class SettingsScope:
    """The files to which some `settings` are the nearest."""

    def __init__(self, settings: config.Config) -> None:
        self.settings = settings
        self._settings_in = cache(config.find)

    def owns(self, file: str) -> bool:
        """Return whether the settings apply to a file."""
        return self._settings_in(os.path.dirname(file) or os.curdir).file == self.settings.file


def settings_scopes(arguments: Arguments) -> list[SettingsScope]:
    """Return the scopes whose inputs may read a changed file: its own and those around it. The outermost is first."""
    outermost = config.find(os.curdir)
    files = [relative_path(path) for path in arguments.paths]
    if os.curdir in files:
        patterns = (f"*/{name}" for name in CONFIGURATIONS)
        files += os.fsdecode(_git("ls-files", "-z", "--", *patterns)).split("\0")[:-1]
    is_excluded = exclusion(arguments.exclude, outermost)
    folders = {folder for file in files if not is_excluded(file) for folder in PurePath(file).parents}
    found = {outermost.file: outermost}
    for folder in sorted(folders):
        if any(os.path.lexists(folder / name) for name in CONFIGURATIONS):
            settings = config.find(str(folder))
            found.setdefault(settings.file, settings)
    return [*map(SettingsScope, found.values())]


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
    commits = _checked_range()
    changes = ["--end-of-options", "...".join(commits)] if commits else ["--cached"]
    return bool(_git(*_LIST_DELETED, *changes, "--"))


def _checked_range() -> tuple[str, str] | None:
    """Return the revisions of ``pre-commit run --from-ref``, or of a push."""
    first, last = os.environ.get("PRE_COMMIT_FROM_REF"), os.environ.get("PRE_COMMIT_TO_REF")
    return (first, last) if first and last else None


def _run_git(*arguments: str) -> subprocess.CompletedProcess[bytes]:
    try:
        return subprocess.run(["git", "-c", "core.fsmonitor=false", *arguments], capture_output=True, check=False)
    except OSError as error:
        raise UsageError(f"--deletions: git cannot be started: {error}") from error


def _git(*arguments: str) -> bytes:
    ran = _run_git(*arguments)
    if ran.returncode:
        raise UsageError("--deletions: Git cannot list the changes", *os.fsdecode(ran.stderr).splitlines()[:1])
    return ran.stdout
