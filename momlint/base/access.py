"""Restricts reading to regular files of limited size below a root folder.

Input is untrusted. A path in it must not reach files outside the root or in ``.git``, where CI jobs keep tokens.
A named pipe or device must not block the check.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Callable, Iterator, Mapping, Sequence
from io import BufferedReader
from typing import BinaryIO

from momlint.base.globs import matches_name
from momlint.base.phrasing import phrase
from momlint.base.read_cache import keep_content, kept_content, once_per_run, real_path
from momlint.base.snapshots import absolute_path, through_snapshot
from momlint.base.tracing import StepTrace

#: The default size limit of one file, in MB (10⁶ bytes). A parsed file needs many times its size in memory.
MAX_MEGABYTES = 100
MEGABYTE = 1_000_000
#: The maximum number of folder entries that all patterns of one topology may search.
MAX_LOOKED_AT = 100_000

#: The names of configuration files, and their size limit in bytes.
CONFIGURATIONS = ("momlint.toml", "pyproject.toml")
MAX_OF_CONFIGURATION = MEGABYTE

#: Sizes in bytes: a disk block, the first read of a file, and each further read.
_BLOCK, _SMALL, _PIECE = 1 << 9, 1 << 16, 1 << 20
_MAGIC = frozenset("*?[")
_NO_FILES: frozenset[str] = frozenset()
_KINDS = (
    (stat.S_ISDIR, "a folder"),
    (stat.S_ISFIFO, "a named pipe"),
    (stat.S_ISCHR, "a device"),
    (stat.S_ISBLK, "a device"),
    (stat.S_ISSOCK, "a socket"),
)
#: Virtual file systems, whose entries can look like regular files.
_SYSTEM = ("/proc/", "/sys/", "/dev/")
_NONBLOCKING = (
    getattr(os, "O_NONBLOCK", 0) | getattr(os, "O_NOCTTY", 0) | getattr(os, "O_CLOEXEC", 0) | getattr(os, "O_BINARY", 0)
)


class Refused(OSError):
    """A file may not be read. `strerror` gives the reason, and `help` gives advice."""

    def __init__(self, why: str, help_: str = "name a regular file") -> None:
        super().__init__(errno.EACCES, why)
        self.help = help_

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.strerror, self.help)


def open_regular(path: str) -> BufferedReader:
    """Open a regular file without blocking. Raise `Refused` for other file types, or `OSError` like `open`."""
    seen = os.stat(path)
    _check_kind(seen.st_mode, path)
    # The file could be replaced by a pipe after `stat`, so opening must not block.
    descriptor = os.open(path, os.O_RDONLY | _NONBLOCKING)
    try:
        opened = os.fstat(descriptor)
        if not os.path.samestat(seen, opened):
            _check_kind(opened.st_mode, path)
        return os.fdopen(descriptor, "rb")
    except BaseException:
        os.close(descriptor)
        raise


def read_regular(path: str, most: int | None = MAX_MEGABYTES * MEGABYTE) -> bytes:
    """Read a regular file. Raise `Refused` if it has more than `most` bytes or another file type."""
    with open_regular(path) as stream:
        if most is None:
            return stream.read()
        size = os.fstat(stream.fileno()).st_size
        if size > most:
            raise too_large(most)
        return read_stream(stream, most, size)


def read_start(file: str | os.DirEntry[str], most: int) -> bytes:
    """Read at most `most` bytes of a regular file. A folder entry needs fewer system calls, as its type is known."""
    path = os.fspath(file)
    if not isinstance(file, str) and file.is_file(follow_symlinks=False) and not _is_system(path[: -len(file.name)]):
        descriptor = os.open(path, os.O_RDONLY | _NONBLOCKING)
        try:
            data = os.read(descriptor, min(most, _SMALL))
            # A file system that returns less than it has stops at the end of a block.
            return data if len(data) % _BLOCK else data + _read_rest(descriptor, most - len(data))
        finally:
            os.close(descriptor)
    with open_regular(path) as stream:
        return stream.read(min(most, os.fstat(stream.fileno()).st_size))


def _read_rest(descriptor: int, most: int) -> bytes:
    pieces = []
    while piece := os.read(descriptor, min(most, _PIECE)):
        pieces.append(piece)
        most -= len(piece)
    return b"".join(pieces)


def read_stream(stream: BinaryIO | BufferedReader, most: int, expected: int = 0) -> bytes:
    """Read a whole stream of about `expected` bytes. Raise `Refused` if it has more than `most` bytes."""
    # Read in chunks, because `read(most)` would allocate `most` bytes.
    pieces = [stream.read(expected + 1)]
    size = len(pieces[0])
    while size <= most and pieces[-1]:
        pieces.append(stream.read(_PIECE))
        size += len(pieces[-1])
    if size > most:
        raise too_large(most)
    return b"".join(pieces) if len(pieces) > 2 else pieces[0]


def reason(error: OSError) -> str:
    """Return the reason for a read error, as a clause for an error message."""
    words = error.strerror or str(error)
    return phrase("read-refused", why=words) if isinstance(error, Refused) else words


def too_large(most: int) -> Refused:
    """Return the error for a file that has more than `most` bytes."""
    return Refused(phrase("file-too-large", limit=most / MEGABYTE), "split it, or allow more with `--max-file-mb`")


def _check_kind(mode: int, path: str) -> None:
    for is_kind, words in _KINDS:
        if is_kind(mode):
            raise Refused(phrase("not-regular-file", kind=words))
    if _is_system(path):
        raise Refused(phrase("system-file"))


@once_per_run
def _is_system(path: str) -> bool:
    return f"{real_path(path)}/".startswith(_SYSTEM)


def _is_in_git_folder(real: str) -> bool:
    # Some file systems ignore the case of a name.
    return f"{os.sep}.git{os.sep}" in real.lower() + os.sep


def within_work_tree(folder: str, path: str) -> str:
    """Return `folder`, or the Git work tree of `path` if the folder lies above it."""
    work_tree = work_tree_of(path if os.path.isdir(path) else os.path.dirname(path) or os.curdir)
    if work_tree is None or real_path(work_tree) == real_path(folder) or not Access(folder).has(work_tree):
        return folder
    return work_tree


def configured_folder(file: str) -> str | None:
    """Return the folder of the configuration that applies to `file`, or None if there is none."""
    folder = os.path.dirname(absolute_path(file))
    while True:
        for name in CONFIGURATIONS:
            path = os.path.join(folder, name)
            if os.path.isfile(path) and (name != "pyproject.toml" or b"[tool.momlint" in _start_of(path)):
                return folder
        parent = os.path.dirname(folder)
        if parent == folder:
            return None
        folder = parent


@once_per_run
def work_tree_of(folder: str) -> str | None:
    """Return the absolute path of the Git work tree that contains a folder, or None."""
    top = absolute_path(folder)
    while not os.path.lexists(os.path.join(top, ".git")):
        top, name = os.path.split(top)
        if not name:
            return None
    return top


def _start_of(path: str) -> bytes:
    try:
        return read_regular(path, MAX_OF_CONFIGURATION)
    except OSError:
        return b""  # Loading the configuration reports the error.


class Access:
    """Permission to read files of at most `most` bytes below `root`, after resolving symbolic links.

    Without a root, any regular file is allowed. Use that only for paths from the command line.
    """

    def __init__(self, root: str | None, most: int = MAX_MEGABYTES * MEGABYTE) -> None:
        self.most = most
        self._root = None if root is None else real_path(root)
        self._others: Sequence[Access] = ()
        #: The real roots of the other inputs that are read together with this one.
        self._input_roots: tuple[str, ...] = ()
        self._looked_at = 0
        self._identities: dict[str, str] = {}
        self.contents: Mapping[str, bytes] = {}
        #: Whether the user has excluded a file. A search skips such a file, but another input may still name it.
        self.excludes: Callable[[str], bool] = _NO_FILES.__contains__
        #: Parsed values that a reader uses instead of those in the files. See `Workspace.kept`.
        self.kept: Mapping[tuple[str, ...], object] = {}
        #: The rows that replace the file of a table, by its real path. See `Workspace.tables`.
        self.tables: Mapping[str, object] = {}

    @classmethod
    def of(cls, file: str, root: str | None = None, most: int = MAX_MEGABYTES * MEGABYTE) -> Access:
        """Return permission to read below `root` if it contains the file, or else below the file's folder."""
        if root is not None:
            access = cls(root, most)
            if access.has(file):
                return access
        return cls(os.path.dirname(file) or os.curdir, most)

    def instead(self, contents: Mapping[str, bytes]) -> Access:
        """Return a copy that reads `contents`, keyed by real path, instead of those files on disk."""
        access = Access(self._root, self.most)
        access.contents, access._others, access.excludes = contents, self._others, self.excludes
        access.kept, access.tables, access._input_roots = self.kept, self.tables, self._input_roots
        return access

    def with_roots(self, roots: Sequence[str]) -> Access:
        """Return a copy that may also read below `roots`."""
        access = self.instead(self.contents)
        access._others = [*self._others, *map(Access, roots)]
        return access

    def with_input_roots(self, roots: Sequence[str]) -> Access:
        """Return a copy for further inputs below `roots`. Each keeps the root that it has when it is read alone."""
        access = self.with_roots(roots)
        access._input_roots = (*self._input_roots, *map(real_path, roots))
        return access

    def root_for(self, file: str) -> str:
        """Return the root folder as it is spelt in the path of `file`, which may contain symbolic links."""
        folder = os.path.dirname(absolute_path(file))
        input_root = None
        while (real := real_path(folder)) != self._root:
            if input_root is None and real in self._input_roots:
                input_root = folder
            if folder == os.path.dirname(folder):
                return input_root or self._root or folder
            folder = os.path.dirname(folder)
        return folder

    def widest_root_for(self, file: str) -> str:
        """Return the highest of all roots that contain `file`."""
        others = (other.root_for(file) for other in self._others if other.has(file))
        return min([self.root_for(file), *others], key=len)

    def anew(self) -> Access:
        """Return a copy without cached paths, because a file may have become a symbolic link."""
        access = Access(None, self.most)
        access._root, access._others = self._root, [other.anew() for other in self._others]
        access.excludes, access._input_roots = self.excludes, self._input_roots
        return access

    def settings(self) -> tuple[object, ...]:
        """Return everything that decides what it may read."""
        replaced = self.contents, self.kept, self.tables
        return self._root, self.most, self._others, self._input_roots, self.excludes, *replaced

    def content_instead(self, file: str) -> bytes | None:
        """Return the in-memory replacement for a file, or None if there is none."""
        return self.contents.get(self.identity(file)) if self.contents else None

    def table_instead(self, file: str) -> object:
        """Return the rows that replace the file of a table, or None if there are none."""
        return self.tables.get(self.identity(file)) if self.tables else None

    def identity(self, file: str) -> str:
        """Return the real path of a file. Raise `ValueError` if the path is invalid."""
        real = self._identities.get(file)
        # An access can outlive a traced step, and each step must record the links that it follows.
        if real is None or StepTrace.current:
            real = self._identities[file] = real_path(file)
        return real

    def has(self, file: str) -> bool:
        """Return whether the file is below the root and outside ``.git``, after resolving symbolic links."""
        if self._root is None:
            return True
        real = self.identity(file)
        is_below = real == self._root or real.startswith(self._root.rstrip(os.sep) + os.sep)
        return (is_below and not _is_in_git_folder(real)) or any(other.has(file) for other in self._others)

    def check(self, file: str) -> None:
        """Raise `Refused` if the path is outside the root, whether or not the file exists."""
        if self.has(file):
            return
        if _is_in_git_folder(self.identity(file)):
            raise Refused(phrase("in-git-folder"), "name a file of the work tree")
        raise Refused(
            phrase("outside-root"),
            "momlint reads only files below the configuration's folder (or the input's, without one); use "
            "`--root` to allow a parent folder",
        )

    def read(self, file: str) -> bytes:
        """Read a regular file below the root. Raise `Refused` or `OSError` on failure."""
        self.check(file)
        if self.contents and (content := self.contents.get(self.identity(file))) is not None:
            return content
        return through_snapshot(("content", file, self.most), lambda: self._read_from_disk(file))

    def _read_from_disk(self, file: str) -> bytes:
        data = kept_content(file)
        if data is None or len(data) > self.most:
            data = read_regular(file, self.most)
            keep_content(file, data)
        return data

    def check_table(self, path: str) -> None:
        """Raise `Refused` if a recovery table file or folder leads outside the root or is a special file."""
        self.check(path)
        if not os.path.isdir(path):
            if os.path.exists(path):
                _check_kind(os.stat(path).st_mode, path)
            return
        for name, _, is_link in self._names(path):
            if is_link:
                self.check(os.path.join(path, name))

    def find(self, pattern: str) -> list[str]:
        """Return the sorted files that match a glob pattern (see `names`)."""
        return through_snapshot(("files", pattern, self._root), lambda: [*filter(os.path.isfile, self.names(pattern))])

    def names(self, pattern: str) -> list[str]:
        """Return the sorted files and folders that match a glob pattern.

        Hidden names match only an explicit dot. ``**`` is recursive and does not follow symbolic links. Raise `Refused`
        if the search starts outside the root or visits too many entries.
        """
        parts = pattern.split("/")
        first = next(index for index, part in enumerate(parts) if not _MAGIC.isdisjoint(part))
        if os.pardir in parts[first:]:
            raise Refused(phrase("parent-after-wildcard"), "name the folder")
        fixed = "/".join(parts[:first]) or ("/" if pattern.startswith("/") else "")
        self.check(fixed or os.curdir)
        return sorted(set(self._glob(fixed, [part for part in parts[first:] if part not in ("", os.curdir)])))

    def _glob(self, folder: str, parts: list[str]) -> Iterator[str]:
        """Yield the paths below `folder` that match `parts`, the levels of a glob pattern.

        ``**`` matches any number of levels. It skips hidden names, and does not follow symbolic links.
        """
        part, rest = parts[0], parts[1:]
        while part == "**" and rest and rest[0] == "**":
            rest = rest[1:]
        for name, is_folder, is_link in self._names(folder):
            path = f"{folder.rstrip('/')}/{name}" if folder else name
            if part == "**":
                if name.startswith("."):
                    continue
                if not rest:
                    yield path
                if is_folder and not is_link:
                    yield from self._glob(path, parts)
            elif _hidden_alike(part, name) and matches_name(part, name):
                if not rest:
                    yield path
                elif is_folder:
                    yield from self._glob(path, rest)
        if part == "**" and rest:
            yield from self._glob(folder, rest)

    def _names(self, folder: str) -> list[tuple[str, bool, bool]]:
        names = []
        try:
            with os.scandir(folder or os.curdir) as entries:
                for entry in entries:
                    self._looked_at += 1
                    if self._looked_at > MAX_LOOKED_AT:
                        raise Refused(
                            phrase("include-search-limit", limit=MAX_LOOKED_AT), "name the folder the files are in"
                        )
                    names.append((entry.name, entry.is_dir(), entry.is_symlink()))
        except (NotADirectoryError, FileNotFoundError, PermissionError):
            return []
        return sorted(names)


def _hidden_alike(part: str, name: str) -> bool:
    return not name.startswith(".") or part.startswith(".")
