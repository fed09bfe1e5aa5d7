"""Finds the lines that an owner has edited in a written file, although the list has only the digest of the original.

The edited file differs from the new one by the owner's changes and by those of the design. Undoing exactly the owner's
gives the original, so its digest tells the two kinds apart.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterator, Sequence
from difflib import SequenceMatcher
from itertools import chain, combinations, islice
from typing import Final, NamedTuple

#: The search for the owner's changes hashes at most this many bytes, and tries at most that many sets.
_MAX_BYTES: Final = 200_000_000
_MAX_TRIES: Final = 20_000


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
    """Return the owner's changes in the `present` content of a file, whose next content would be `new`."""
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
