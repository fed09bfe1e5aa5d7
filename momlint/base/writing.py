"""Writes files atomically. From momlint, this module imports only `momlint.base.signals`.

A run locks its temporary file, and the system releases that lock if the run is killed. The next write of the same file
removes the temporary files that have no lock. A process id would be unreliable, because containers can share a folder.
"""

from __future__ import annotations

import contextlib
import errno
import os
import re
import stat
import sys
from collections.abc import Iterator, Sequence
from typing import BinaryIO, NamedTuple

from momlint.base.signals import raising_on_termination

#: Paths here are written in place. ``/dev/stdout`` is a symlink, possibly to a regular file, and must not be replaced.
_SYSTEM = ("/dev/", "/proc/")
#: An ordinary file system below ``/dev``.
_SHARED_MEMORY = "/dev/shm/"
_NONBLOCKING = getattr(os, "O_NONBLOCK", 0) | getattr(os, "O_NOCTTY", 0)
#: The number of files that a process may have open beside its temporary files.
_OTHER_OPEN_FILES = 200
#: What the name of a temporary file adds to that of its file. Releases up to 0.12 used a process id, and took no lock.
_TEMPORARY_SUFFIX = r"\.(?:momlint-[0-9a-f]{8}|(?P<process>[1-9][0-9]{0,6})-0)\.part"


class Rewrite(NamedTuple):
    """The `new` content of a file, and the `old` content that the command has read. None means that it had none."""

    path: str
    old: bytes | None
    new: bytes


class FileChanged(OSError):
    """Another program has changed the file `filename` since momlint read it."""

    def __init__(self, path: str) -> None:
        super().__init__(errno.EAGAIN, "it changed while momlint ran; run the command again", path)


def rewrite_files(rewrites: Sequence[Rewrite], *, keep_owner: bool = False) -> None:
    """Replace a user's files, if all of them still have their old content. Every command that edits files uses this.

    Raises `FileChanged` before it replaces any file. Each `OSError` has the affected path as its `filename`. With
    `keep_owner`, it is also an error if a file cannot keep its owner and group. Symlinks are replaced, so pass real
    paths to edit their targets.
    """
    path = ""
    _allow_open_files(len(rewrites))
    try:
        with contextlib.ExitStack() as prepared_files:
            for path, _, new in rewrites:
                if _is_special(path):
                    prepared_files.enter_context(_written_afterwards(path, new))
                    continue
                with prepared_files.enter_context(atomic_replacement(path)) as stream:
                    stream.write(new)
                if keep_owner and os.path.exists(path):
                    copy_ownership(path, stream.name)
            # Editors take no lock, so compare as late as possible. Only the renames follow.
            for path, old, _ in rewrites:
                require_unchanged(path, old)
    except OSError as error:
        error.filename = error.filename2 or path
        raise


def _allow_open_files(count: int) -> None:
    """Raise the limit on open files if it leaves no room for `count` more. Each temporary file holds a lock."""
    if sys.platform == "win32":
        return
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = count + _OTHER_OPEN_FILES
    if soft != resource.RLIM_INFINITY and soft < wanted:
        resource.setrlimit(
            resource.RLIMIT_NOFILE, (wanted if hard == resource.RLIM_INFINITY else min(wanted, hard), hard)
        )


def require_unchanged(path: str, old: bytes | None) -> None:
    """Raise `FileChanged` unless a file has the content `old`."""
    if current_content(path) != old:
        raise FileChanged(path)


def current_content(path: str) -> bytes | None:
    """Return the content of a file that a command will rewrite, or None if it is missing, a device or a pipe."""
    try:
        if _is_special(path):
            return None
        with os.fdopen(os.open(path, os.O_RDONLY | _NONBLOCKING | getattr(os, "O_BINARY", 0)), "rb") as stream:
            return stream.read()
    except FileNotFoundError:
        return None


@contextlib.contextmanager
def _written_afterwards(path: str, data: bytes) -> Iterator[None]:
    yield
    write_file(path, data)


@contextlib.contextmanager
def atomic_replacement(path: str) -> Iterator[BinaryIO]:
    """Yield a temporary file next to `path`, and rename it to `path` if the block succeeds. Raises `OSError`.

    Write only through the stream, because the lock blocks other descriptors on an SMB share. The block may close it.
    A symlink at `path` is replaced, not followed, because it may come from an untrusted repository.
    """
    _remove_leftovers(path)
    with raising_on_termination(), contextlib.ExitStack() as lock:
        stream = _new_file(path)
        try:
            with stream:
                if sys.platform != "win32":  # The copy keeps the lock until the rename. Windows renames no open file.
                    lock.callback(os.close, os.dup(stream.fileno()))
                with contextlib.suppress(OSError):  # preserve the permissions
                    os.chmod(stream.name, stat.S_IMODE(os.lstat(path).st_mode) if not os.path.islink(path) else 0o600)
                yield stream
            os.replace(stream.name, path)
        except BaseException:
            with contextlib.suppress(OSError):
                os.unlink(stream.name)
            raise


def copy_ownership(original: str, replacement: str) -> None:
    """Give `replacement` the owner, group and mode of `original`. Raises `OSError` if that is not permitted."""
    old, new = os.stat(original), os.stat(replacement)
    if (old.st_uid, old.st_gid) != (new.st_uid, new.st_gid):
        try:
            os.chown(replacement, old.st_uid, old.st_gid)
        except OSError as error:
            owner = f"{old.st_uid}:{old.st_gid}"
            raise OSError(error.errno, f"its owner and group ({owner}) cannot be kept; run as that user") from error
    if stat.S_IMODE(os.stat(replacement).st_mode) != stat.S_IMODE(old.st_mode):
        os.chmod(replacement, stat.S_IMODE(old.st_mode))


def write_file(path: str, data: bytes) -> None:
    """Write a regular file atomically, or write directly to a device or pipe. Raises `OSError`."""
    if _is_special(path):
        # Fail immediately on a pipe without a reader, instead of blocking.
        descriptor = os.open(path, os.O_WRONLY | os.O_TRUNC | _NONBLOCKING)
        os.set_blocking(descriptor, True)
        with os.fdopen(descriptor, "wb") as stream:
            stream.write(data)
        return
    with atomic_replacement(path) as stream:
        stream.write(data)


def _is_special(path: str) -> bool:
    absolute = os.path.abspath(path)
    is_system = absolute.startswith(_SYSTEM) and not absolute.startswith(_SHARED_MEMORY)
    try:
        return not stat.S_ISREG(os.stat(path).st_mode) or is_system
    except FileNotFoundError:
        return False


def _new_file(path: str) -> BinaryIO:
    """Create a temporary file for `path`, and lock it where the system can."""
    while True:
        # Create the file exclusively, because an existing name could be a symlink.
        stream = open(f"{path}.momlint-{os.urandom(4).hex()}.part", "xb")  # noqa: SIM115
        if sys.platform != "win32":
            import fcntl

            with contextlib.suppress(OSError):  # On a file system without locks, no run removes the file.
                fcntl.flock(stream, fcntl.LOCK_EX)
        if os.path.lexists(stream.name):
            return stream
        stream.close()  # Another run has taken it for a leftover, just before the lock.


def _remove_leftovers(path: str) -> None:
    """Remove the temporary files that killed runs have left for `path`, as far as the folder allows it."""
    if sys.platform == "win32":
        return
    import fcntl

    folder, name = os.path.split(path)
    try:
        neighbours = os.listdir(folder or os.curdir)
    except OSError:
        return  # The write itself reports a missing folder.
    for neighbour in neighbours:
        match = neighbour.startswith(name) and re.fullmatch(_TEMPORARY_SUFFIX, neighbour[len(name) :])
        if not match or (match["process"] and _is_running(int(match["process"]))):
            continue
        leftover = os.path.join(folder, neighbour)
        with contextlib.suppress(OSError):  # It is locked, a symlink or another user's.
            descriptor = os.open(leftover, os.O_RDONLY | os.O_NOFOLLOW | _NONBLOCKING)
            try:
                fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
                os.unlink(leftover)
            finally:
                os.close(descriptor)


def _is_running(process: int) -> bool:
    try:
        os.kill(process, 0)
    except OSError as error:
        return error.errno != errno.ESRCH
    return True
