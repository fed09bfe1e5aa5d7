"""Writes the files of a design to a folder, and loses no edit.

The folder's list has the digest of each written file. A run replaces or removes only a file that still has that digest.
It writes in three steps, so that it can be interrupted at any time and then repeated:

1. The list gets the new digests beside the old ones.
2. The files are replaced and removed.
3. The list loses the old digests.

`find_edits` finds the lines that an owner has edited, although the list has only the digest of the original.
"""

from __future__ import annotations

import codecs
import contextlib
import hashlib
import os
import stat
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from difflib import SequenceMatcher
from itertools import chain, combinations, islice
from typing import Final, NamedTuple

from momlint.base.errors import InternalError, UsageError
from momlint.base.writing import Rewrite, current_content, require_unchanged, rewrite_files
from momlint.model.written_files import LIST_FILE, FileList, InvalidList, digest, is_inside, read_list

_ADVICE: Final = "write to another folder with `-o`, and compare the two"

#: The search for the owner's changes hashes at most this many bytes, and tries at most that many sets.
_MAX_BYTES: Final = 200_000_000
_MAX_TRIES: Final = 20_000


class Folder:
    """The folder of a design's files, which may be missing. Its methods raise `OSError` and `UsageError`."""

    def __init__(self, path: str) -> None:
        self.path = path
        if os.path.lexists(path) and not os.path.isdir(path):
            raise UsageError(f"--output: {path} is not a folder")
        if self._is_foreign(LIST_FILE):
            raise UsageError(f"{self.located(LIST_FILE)} is not a regular file; {_ADVICE}")
        self._list_content = current_content(self.located(LIST_FILE))
        try:
            self.list = FileList() if self._list_content is None else read_list(self._list_content)
        except InvalidList as error:
            raise UsageError(f"{self.located(LIST_FILE)} cannot be used, because {error}; {_ADVICE}") from error

    def update_for(self, files: Mapping[str, bytes]) -> Update:
        """Compare the folder with new files. Raise `Conflicts` if one would replace what momlint did not write."""
        update = Update()
        edited, foreign = {}, []
        for path, content in files.items():
            if not is_inside(path):
                raise InternalError(f"the file {path!r} would lie outside the folder; please report this")
            is_foreign = self._is_foreign(path)
            present = None if is_foreign else current_content(self.located(path))
            if present == content:
                continue
            if not is_foreign and (present is None or self.list.is_unedited(path, present)):
                update.written[path] = present
            elif self._is_as_listed(path, content):
                update.kept.append(path)
            elif present is not None and path in self.list.files:
                edited[path] = _with_lf(present)
            else:
                foreign.append(path)
        if edited or foreign:
            raise Conflicts(edited, foreign)
        for path in sorted({*self.list.files, *self.list.earlier_files}.difference(files)):
            if self._is_foreign(path):
                update.abandoned.append(path)
            elif (present := current_content(self.located(path))) is None:
                continue
            elif self.list.is_unedited(path, present):
                update.removed[path] = present
            else:
                update.abandoned.append(path)
        return update

    def write(self, files: Mapping[str, bytes], update: Update, final_list: FileList) -> None:
        """Apply an update. A failed write, such as on a full disk, leaves every old file whole."""
        if update.written or update.removed:
            earlier = {path: digest(old) for path, old in (update.written | update.removed).items() if old is not None}
            self._write_list(replace(final_list, earlier_files=earlier))
        rewrites = [Rewrite(self.located(path), old, files[path]) for path, old in update.written.items()]
        try:
            for parent in {os.path.dirname(rewrite.path) for rewrite in rewrites}:
                os.makedirs(parent, exist_ok=True)
            rewrite_files(rewrites)
            for path, old in update.removed.items():
                require_unchanged(self.located(path), old)
                os.unlink(self.located(path))
        finally:
            self._remove_empty_folders((*update.written, *update.removed))
        self._write_list(final_list)

    def unedited_files(self) -> dict[str, str]:
        """Return the text of each listed file that is still as momlint wrote it."""
        contents = {path: current_content(self.located(path)) for path in self.list.files if not self._is_foreign(path)}
        return {
            path: _with_lf(content).decode()
            for path, content in contents.items()
            if content is not None and self.list.is_unedited(path, content)
        }

    def kept_edits(self, files: Mapping[str, bytes]) -> list[str]:
        """Return the paths of the edited files that stay, because their new content is that of the last run."""
        unchanged = (path for path, content in files.items() if self._is_as_listed(path, content))
        contents = {path: current_content(self.located(path)) for path in unchanged if not self._is_foreign(path)}
        return [
            path
            for path, content in contents.items()
            if content is not None and not self.list.is_unedited(path, content)
        ]

    def own_content(self, path: str) -> bytes | None:
        """Return the content of a file that a run may create, or None if it is missing."""
        if self._is_foreign(path):
            raise UsageError(
                f"nothing was written, because {self.located(path)} is not a regular file in a regular folder",
                "momlint follows no symbolic link; copy the file there instead",
            )
        return current_content(self.located(path))

    def create(self, path: str, content: bytes) -> None:
        """Write a file unless its path is taken."""
        if not (self._is_foreign(path) or os.path.lexists(self.located(path))):
            os.makedirs(os.path.dirname(self.located(path)), exist_ok=True)
            rewrite_files([Rewrite(self.located(path), None, content)])

    def add_line(self, path: str, line: str) -> None:
        """Let a file of Git's rules have a line. It comes first, so the owner's lines stay and take precedence."""
        present = self.own_content(path)
        if line.encode() not in (present or b"").splitlines():
            os.makedirs(self.path, exist_ok=True)
            rest = (present or b"").removeprefix(codecs.BOM_UTF8)
            rewrite_files([Rewrite(self.located(path), present, f"{line}\n".encode() + rest)])

    def open_to_containers(self, paths: Collection[str], closed: str) -> None:
        """Let every user read some files and their folders, whatever the umask, except the folder `closed`.

        A bind mount keeps a file's owner and mode, and most images run as another user.
        """
        parents = {parent for path in paths for parent in _parents(path)}
        for path in {*paths, *parents} - {closed}:
            try:
                mode = os.lstat(self.located(path)).st_mode
            except FileNotFoundError:
                continue
            needed = 0o055 if stat.S_ISDIR(mode) else 0o044
            if mode & needed != needed and not self._is_foreign(path, may_be_folder=True):
                os.chmod(self.located(path), stat.S_IMODE(mode) | needed)

    def _is_as_listed(self, path: str, content: bytes) -> bool:
        """Return whether the last run has written a content, and has completed that."""
        return self.list.files.get(path) == digest(content) and path not in self.list.earlier_files

    def _write_list(self, new_list: FileList) -> None:
        content = new_list.encoded()
        if content != self._list_content:
            os.makedirs(self.path, exist_ok=True)
            rewrite_files([Rewrite(self.located(LIST_FILE), self._list_content, content)])
            self._list_content = content

    def _remove_empty_folders(self, paths: Iterable[str]) -> None:
        parents = {parent for path in paths for parent in _parents(path)}
        for parent in sorted(parents, reverse=True):
            with contextlib.suppress(OSError):  # The folder still has files.
                os.rmdir(self.located(parent))

    def _is_foreign(self, path: str, *, may_be_folder: bool = False) -> bool:
        """Return whether a path leads through a symbolic link or a file, or to something other than a file."""
        for step in (*_parents(path), path):
            try:
                mode = os.lstat(self.located(step)).st_mode
            except FileNotFoundError:
                return False
            is_file = stat.S_ISREG(mode) and step == path
            if not (is_file or (stat.S_ISDIR(mode) and (step != path or may_be_folder))):
                return True
        return False

    def located(self, path: str) -> str:
        """Return the path on disk of a relative path."""
        return os.path.join(self.path, *path.split("/"))


@dataclass(slots=True)
class Update:
    """What a run does to a folder. Each path is relative to it."""

    #: The content that each replaced file has now, or None for a new file.
    written: dict[str, bytes | None] = field(default_factory=dict)
    #: The content of each file that the design no longer needs.
    removed: dict[str, bytes] = field(default_factory=dict)
    #: The edited files that stay: those whose part of the design is the same, and those that it no longer needs.
    kept: list[str] = field(default_factory=list)
    abandoned: list[str] = field(default_factory=list)


class Conflicts(Exception):
    """A run would replace what momlint did not write. `edited` has the present content of each edited file."""

    def __init__(self, edited: Mapping[str, bytes], foreign: Sequence[str]) -> None:
        super().__init__([*edited, *foreign])
        self.edited, self.foreign = edited, foreign


def _with_lf(content: bytes) -> bytes:
    return content.replace(b"\r\n", b"\n")


def _parents(path: str) -> list[str]:
    """Return the folders above a relative path, outermost first."""
    parts = path.split("/")
    return ["/".join(parts[:depth]) for depth in range(1, len(parts))]


class Change(NamedTuple):
    """The lines `edited` begin at the index `start`. The written file has the lines `written` in their place."""

    start: int
    edited: Sequence[bytes]
    written: Sequence[bytes]


class Edits(NamedTuple):
    """Without `are_exact`, some `changes` may come from the design, as if both have changed one line."""

    changes: Sequence[Change]
    are_exact: bool


def find_edits(present: bytes, new: bytes, original_digests: Collection[str]) -> Edits:
    """Return the owner's changes in the `present` content of a file, whose next content would be `new`.

    The edited file differs from the new one by the owner's changes and by those of the design. Undoing exactly the
    owner's gives the original, so its digest tells the two kinds apart.
    """
    lines = present.splitlines(keepends=True)
    changes = [*_changes(lines, new.splitlines(keepends=True))]
    subsets = chain.from_iterable(combinations(changes, size) for size in range(1, len(changes) + 1))
    for subset in islice(subsets, min(_MAX_TRIES, _MAX_BYTES // (len(present) + 1))):
        if hashlib.sha256(_undone(lines, subset)).hexdigest() in original_digests:
            return Edits(subset, are_exact=True)
    return Edits(changes, are_exact=False)


def _changes(edited: list[bytes], written: list[bytes]) -> Iterator[Change]:
    """Yield the differences in order. A replaced block comes line by line, because it may have both kinds."""
    for kind, start, end, written_start, written_end in SequenceMatcher(None, edited, written).get_opcodes():
        if kind == "replace":
            yield from (Change(index, [edited[index]], []) for index in range(start, end))
            yield from (Change(end, [], [line]) for line in written[written_start:written_end])
        elif kind != "equal":
            yield Change(start, edited[start:end], written[written_start:written_end])


def _undone(lines: list[bytes], changes: Sequence[Change]) -> bytes:
    restored = [*lines]
    for change in reversed(changes):
        restored[change.start : change.start + len(change.edited)] = change.written
    return b"".join(restored)
