"""Manage the temporary folders of Spark sessions, and remove those of killed sessions.

A session holds a lock in its folder while its process lives. A process id would be unreliable, because containers can
share the temporary directory.
"""

from __future__ import annotations

import contextlib
import os
import re
import secrets
import shutil
import tempfile
import time

_PREFIX = "momlint-spark-"
_NAME = re.compile(_PREFIX + "[0-9a-f]{16}")
_LOCK = "momlint.lock"


def new_name() -> str:
    """Return a unique path for a new session folder."""
    return os.path.join(tempfile.gettempdir(), _PREFIX + secrets.token_hex(8))


def occupy(folder: str) -> int | None:
    """Create and lock the folder, and return the lock's descriptor.

    Return None if locks are unsupported; `sweep` then never removes the folder.
    """
    os.mkdir(folder, 0o700)
    try:
        import fcntl
    except ImportError:
        return None
    # Use a temporary name, so that `sweep` cannot find the file before it is locked.
    early = os.path.join(folder, "early.lock")
    descriptor = os.open(early, os.O_CREAT | os.O_RDWR, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.rename(early, os.path.join(folder, _LOCK))
    except OSError:
        os.close(descriptor)
        return None
    return descriptor


def sweep() -> None:
    """Remove the folders left by this user's killed sessions."""
    try:
        import fcntl
    except ImportError:
        return
    with contextlib.suppress(OSError), os.scandir(tempfile.gettempdir()) as entries:
        for entry in entries:
            if not _NAME.fullmatch(entry.name):
                continue
            # Skip folders that are locked, belong to another user or no longer exist.
            with contextlib.suppress(OSError):
                if not entry.is_dir(follow_symlinks=False):
                    continue
                if entry.stat(follow_symlinks=False).st_uid != os.geteuid():
                    continue
                descriptor = os.open(os.path.join(entry.path, _LOCK), os.O_RDWR | os.O_NOFOLLOW)
                try:
                    fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    shutil.rmtree(entry.path, ignore_errors=True)
                finally:
                    os.close(descriptor)


def remove(folder: str) -> None:
    """Remove the folder. Retry, because the thread that starts Java may still create files in it."""
    for _ in range(20):
        shutil.rmtree(folder, ignore_errors=True)
        if not os.path.exists(folder):
            return
        time.sleep(0.1)
