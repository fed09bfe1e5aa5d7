"""Stores JSON values in a folder, one file for each key. No error in the folder ever fails a run."""

from __future__ import annotations

import contextlib
import json
import os
import re
from hashlib import blake2b
from typing import Any

from momlint.base.access import MEGABYTE, read_regular

#: The limits of a cache folder. The entries that were used least recently are removed first.
MAX_BYTES, MAX_ENTRIES = 100 * MEGABYTE, 1000

#: The number is the version of the format. An entry without one may hold rendered Secrets.
_SUFFIX = ".2.momlint-cache"
#: The name of an entry of any version, or of a temporary file that a killed run has left.
_OWN_NAME = r"[0-9a-f]{32}(\.[0-9]+)?\.momlint-cache(\.(momlint-[0-9a-f]{8}|[0-9]+-[0-9]+)\.part)?"


def default_folder() -> str | None:
    """Return momlint's folder in the user's cache folder, or None if the user has no home folder."""
    parents = os.environ.get("XDG_CACHE_HOME", ""), os.path.expanduser("~/.cache")
    return next((os.path.join(parent, "momlint") for parent in parents if os.path.isabs(parent)), None)


def digest_of(data: bytes) -> str:
    """Return 32 hexadecimal digits that identify `data`."""
    return blake2b(data, digest_size=16).hexdigest()


def read_entry(folder: str, key: str) -> Any:
    """Return the value of a key, or None if its entry is missing or damaged."""
    file = os.path.join(folder, key + _SUFFIX)
    try:
        checksum, _, body = read_regular(file, MAX_BYTES).partition(b"\n")
    except OSError:
        return None
    if checksum != _checksum(key, body):
        return None
    with contextlib.suppress(OSError):  # A read-only cache is still useful.
        os.utime(file)
    return json.loads(body)


def write_entry(folder: str, key: str, value: object) -> None:
    """Replace an entry atomically, if the folder allows it. Only the user may read the entry."""
    from momlint.base.writing import atomic_replacement

    body = json.dumps(value, separators=(",", ":")).encode()
    if len(body) > MAX_BYTES // 2:
        return
    with contextlib.suppress(OSError):
        with atomic_replacement(os.path.join(folder, key + _SUFFIX)) as stream:
            os.chmod(stream.name, 0o600)
            stream.write(_checksum(key, body) + b"\n" + body)
        _evict(folder)


def remove_entries(folder: str) -> int:
    """Remove momlint's entries from a folder, and return their number. Raise `OSError` if one cannot be removed."""
    entries = _entries(folder) if os.path.exists(folder) else []
    for _, _, file in entries:
        _remove(file)
    return len(entries)


def remove_outdated_entries(folder: str) -> None:
    """Remove the entries of other formats, if the folder allows it. Raise `OSError` if it cannot be listed."""
    for name in os.listdir(folder):
        if _SUFFIX not in name and re.fullmatch(_OWN_NAME, name):
            with contextlib.suppress(OSError):
                os.unlink(os.path.join(folder, name))


def _checksum(key: str, body: bytes) -> bytes:
    return digest_of(key.encode() + body).encode()


def _entries(folder: str) -> list[tuple[int, int, str]]:
    """Return the time of last use, the size and the path of each entry, newest first."""
    entries = []
    with os.scandir(folder) as files:
        for file in files:
            if re.fullmatch(_OWN_NAME, file.name) and file.is_file(follow_symlinks=False):
                with contextlib.suppress(FileNotFoundError):  # Another run has removed it.
                    entries.append((file.stat().st_mtime_ns, file.stat().st_size, file.path))
    return sorted(entries, reverse=True)


def _evict(folder: str) -> None:
    total = 0
    for number, (_, size, file) in enumerate(_entries(folder), 1):
        total += size
        if total > MAX_BYTES or number > MAX_ENTRIES:
            _remove(file)


def _remove(file: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(file)
