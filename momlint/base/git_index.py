"""Reads the names of tracked files from a Git index, without running Git. gitformat-index(5) describes the format."""

from __future__ import annotations

import contextlib
import os
import struct

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, read_regular

#: The signature, the format version and the number of entries.
_HEADER = struct.Struct(">4sII")
#: The size of the file metadata at the start of each entry.
_STAT_BYTES = 40
#: Masks for an entry's flags: whether two more bytes of flags follow, and the length of its name.
_EXTENDED, _NAME_LENGTH = 0x4000, 0xFFF
#: The sizes of SHA-1 and SHA-256 object names. The index does not record which it uses.
_HASH_SIZES = (20, 32)


def tracked_files(work_tree: str) -> list[bytes] | None:
    """Return the sorted paths in a work tree's index, or None if the index is unreadable or split."""
    git = os.path.join(work_tree, ".git")
    try:
        if os.path.isfile(git):  # A submodule or a linked work tree.
            git = os.path.join(work_tree, os.fsdecode(read_regular(git, MEGABYTE).removeprefix(b"gitdir:").strip()))
        index = os.path.join(git, "index")
        if os.path.isdir(git) and not os.path.lexists(index):
            return []
        data = read_regular(index)
    except (OSError, ValueError):
        return None
    for hash_size in _HASH_SIZES:
        with contextlib.suppress(ValueError, IndexError, struct.error):
            return _names(data, hash_size)
    return None


def _names(data: bytes, hash_size: int) -> list[bytes]:
    """Return the path of each index entry. Raise `ValueError` for an unknown format, a bad entry or a split index."""
    signature, version, count = _HEADER.unpack_from(data)
    if signature != b"DIRC" or version not in (2, 3, 4):
        raise ValueError("unknown index format")
    names, name, start, total = [], b"", _HEADER.size, 0
    for _ in range(count):
        at = start + _STAT_BYTES + hash_size
        flags = data[at] << 8 | data[at + 1]
        at += 4 if flags & _EXTENDED else 2
        # Version 4 stores how many bytes to remove from the previous name, and then what to append.
        removed, at = _number(data, at) if version == 4 else (len(name), at)
        end = data.index(0, at)
        name = name[: len(name) - removed] + data[at:end]
        total += len(name)
        if len(name) != flags & _NAME_LENGTH or total > MAX_MEGABYTES * MEGABYTE:
            raise ValueError("invalid index entry")
        names.append(name)
        # Before version 4, each entry is padded to a multiple of eight bytes.
        start = end + 1 if version == 4 else start + (end - start) // 8 * 8 + 8
    # Extensions follow the entries, up to the final checksum.
    while start != len(data) - hash_size:
        extension, size = struct.unpack_from(">4sI", data, start)
        if extension == b"link":
            raise ValueError("other entries are in a shared index")
        start += 8 + size
    return names


def _number(data: bytes, at: int) -> tuple[int, int]:
    """Decode a number of one or two bytes, which is enough for any path. Also return the offset after it."""
    if data[at] < 0x80:
        return data[at], at + 1
    return (data[at] - 0x7F) << 7 | data[at + 1], at + 2
