"""Finds the owner's line that makes a folder fail its check.

A finding is often elsewhere. If the owner moves a listener to another port, it is at each link that dials the old one.
The search knows no format. It adds the owner's lines to the unedited files in order, and bisects for the line with
which the failure appears.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Final, NamedTuple

from momlint.findings import Severity
from momlint.tools.compose.confirming import Confirmation

#: A block takes effect at its last line. The search tries this many lines before it.
_LINES_OF_BLOCK: Final = 6


class OwnLine(NamedTuple):
    """A line that the unedited file lacks. `position` starts at 0."""

    path: str
    position: int


def blamed_line(
    unedited: Mapping[str, bytes],
    future: Mapping[str, bytes],
    failed: Confirmation,
    check: Callable[[Mapping[str, bytes]], Confirmation],
) -> OwnLine | None:
    """Return the line without which the first error of `failed` goes, unless that error is there already.

    There may be no such line, as when the owner has removed one.
    """
    error = next((finding for finding in failed.report.findings if finding.severity is Severity.ERROR), None)
    if error is None:
        return None
    lines = [*_own_lines(unedited, future)]
    if any(error.file.endswith(f"/{path}") and error.span.start.line == index + 1 for path, index in lines):
        return None

    def has_error(confirmation: Confirmation) -> bool:
        return any((each.code, each.label) == (error.code, error.label) for each in confirmation.report.findings)

    count = bisect_left(range(len(lines)), 1, key=lambda kept: has_error(check(_without(future, lines[kept:]))))
    for line in reversed(lines[max(count - _LINES_OF_BLOCK, 0) : count]):
        # Without the end of a block, the error goes too, but only because the file is no longer valid.
        if check(_without(future, [line, *lines[count:]])).is_proved:
            return line
    return None


def _own_lines(unedited: Mapping[str, bytes], future: Mapping[str, bytes]) -> Iterator[OwnLine]:
    for path, content in future.items():
        if content != unedited.get(path):
            written = set(unedited.get(path, b"").splitlines())
            for index, line in enumerate(content.splitlines()):
                if line not in written and line.strip()[:1] not in (b"", b"#"):
                    yield OwnLine(path, index)


def _without(files: Mapping[str, bytes], lines: Collection[OwnLine]) -> dict[str, bytes]:
    """Return the files with some lines blank. A file with nothing else is left out."""
    indices = defaultdict(set)
    for path, index in lines:
        indices[path].add(index)
    result = dict(files)
    for path, blank in indices.items():
        result[path] = b"\n".join(b"" if at in blank else line for at, line in enumerate(files[path].splitlines()))
        if not result[path].strip():
            del result[path]
    return result
