"""Copies a Git revision to a temporary folder.

Only raw objects are read. ``git checkout`` and ``git archive`` would run the repository's hooks or filters.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import cache
from pathlib import Path
from typing import NamedTuple

from momlint.base.access import read_regular
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.signals import raising_on_termination
from momlint.base.table_limit import MAX_TABLE_BYTES
from momlint.revisions.git import SUBMODULE, SYMLINK, GitRepository, TreeEntry, not_fetched

#: A check by class may read such a file beyond the usual limit.
_TABLE_SUFFIXES = ".csv", ".tsv", ".parquet"
#: The end of a copy that was cut. The file then exceeds the limit, and is binary for a reader with a wider one.
_CUT = b"\0\xff"


class Revision(NamedTuple):
    """A copy of a revision in `folder`. `submodules` are paths in the `work_tree` whose content the copy lacks."""

    work_tree: Path
    folder: Path
    submodules: list[Path]

    def path_of(self, path: str) -> Path | None:
        """Return the location of a work tree path in the copy, or None if it is outside the repository."""
        for candidate in (Path(os.path.abspath(path)), Path(os.path.realpath(path))):
            if candidate.is_relative_to(self.work_tree):
                return self.folder / candidate.relative_to(self.work_tree)
        return None

    def mirror_of(self, path: str) -> Path:
        """Return the path that is to the copy what `path` is to the work tree. It may be outside the repository."""
        return Path(os.path.normpath(self.folder / relative_path(os.path.realpath(path), self.work_tree)))


def copy_of(ref: str, path: str, max_bytes: int) -> AbstractContextManager[Revision]:
    """Copy revision `ref` of the repository that contains `path`. Raise `UsageError` if it cannot be read."""
    repository = GitRepository.containing(path)
    return copy_of_entries(repository, ref, repository.entries(ref), max_bytes)


@contextmanager
def copy_of_entries(
    repository: GitRepository, ref: str, entries: Mapping[str, TreeEntry], max_bytes: int
) -> Iterator[Revision]:
    """Copy some files of revision `ref`. Raise `UsageError` if they cannot be read."""
    work_tree = repository.work_tree
    import tempfile  # It is slow to import, and most runs of the hook need no copy.

    with raising_on_termination(), tempfile.TemporaryDirectory(prefix="momlint-") as temporary:
        _require_readable(Path(temporary))
        # The copy repeats the work tree's whole path, so that deployments and relative paths keep their names.
        revision = Revision(work_tree, Path(temporary, *work_tree.parts[1:]).resolve(), [])
        try:
            _extract(repository, revision, entries, max_bytes)
            # The default root of the copy must be its top, as in the work tree.
            (revision.folder / ".git").mkdir(parents=True, exist_ok=True)
        except _MissingObject as error:
            raise UsageError(f"--base: {not_fetched(ref)}") from error
        except (OSError, ValueError) as error:
            raise UsageError(f"--base: `{ref}` cannot be read: {error}") from error
        yield revision


@contextmanager
def blob_reader(repository: GitRepository, ref: str, max_bytes: int) -> Iterator[Callable[[TreeEntry], bytes]]:
    """Yield a function that reads a file of revision `ref` without a copy. It may raise `UsageError`."""

    def read(entry: TreeEntry) -> bytes:
        try:
            return _blob(git(), entry.object_id, max_bytes)
        except (_MissingObject, OSError) as error:
            raise UsageError(f"--base: {not_fetched(ref)}") from error

    with ExitStack() as stack:
        git = cache(lambda: stack.enter_context(repository.object_reader()))
        yield read


def _require_readable(folder: Path) -> None:
    """Raise `UsageError` if the readers refuse the files in a folder, as in ``/dev/shm``. The base would seem empty."""
    probe = folder / ".probe"
    try:
        probe.touch()
        read_regular(str(probe))
    except OSError as error:
        raise UsageError(f"--base: {folder.parent} cannot hold the revision; set TMPDIR to another folder") from error


class _MissingObject(Exception):
    """A partial clone lacks the content of a file."""


def _extract(repository: GitRepository, revision: Revision, entries: Mapping[str, TreeEntry], max_bytes: int) -> None:
    """Write the files. Create symbolic links last, so that no write follows one."""
    links: dict[Path, str] = {}
    for folder in {*map(os.path.dirname, entries)}:
        (revision.folder / folder).mkdir(parents=True, exist_ok=True)
    with repository.object_reader() as git:
        for name, (mode, object_id) in entries.items():
            target = revision.folder / name
            if target.name == ".gitignore":
                continue  # Every file of a revision is tracked, so none is ignored.
            if mode == SUBMODULE:
                revision.submodules.append(revision.work_tree / name)
            elif mode == SYMLINK:
                links[target] = os.fsdecode(_blob(git, object_id, max_bytes))
            else:
                most = max(max_bytes, MAX_TABLE_BYTES) if name.lower().endswith(_TABLE_SUFFIXES) else max_bytes
                data = _blob(git, object_id, most + 1)
                target.write_bytes(data if len(data) <= most else data[:most] + _CUT)
    for link, destination in links.items():
        # An absolute link into the work tree must lead into the copy instead.
        in_copy = revision.path_of(destination) if os.path.isabs(destination) else None
        link.symlink_to(in_copy or destination)


def _blob(git: subprocess.Popen[bytes], object_id: str, max_bytes: int) -> bytes:
    """Return the first `max_bytes` bytes of an object from ``git cat-file --batch``."""
    assert git.stdin is not None
    assert git.stdout is not None
    git.stdin.write(f"{object_id}\n".encode())
    git.stdin.flush()
    last_word = git.stdout.readline().rpartition(b" ")[2].strip()
    if not last_word.isdigit():
        raise _MissingObject
    size = int(last_word)
    data = git.stdout.read(min(size, max_bytes))
    remaining = size - len(data) + 1  # A newline follows the content.
    while remaining:
        skipped = git.stdout.read(min(remaining, max_bytes))
        if not skipped:
            raise OSError("git stopped unexpectedly")
        remaining -= len(skipped)
    return data
