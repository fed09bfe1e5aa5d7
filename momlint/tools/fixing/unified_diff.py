"""Print a fix as a unified diff for ``patch -p0``, without secrets.

No finding quotes the context of a change, and a comment or an ignored key there can hold anything. So a hunk has only
as much context as momlint has understood, even in a topology file. A changed line is masked like an excerpt.
"""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator, Sequence
from difflib import SequenceMatcher
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.findings.masking import mask_lines
from momlint.findings.masking.lengths import shortened
from momlint.findings.masking.text import words_in
from momlint.findings.masking.understood import understood_parts

if TYPE_CHECKING:
    from momlint.tools.fixing.fixer import FixResult

#: The most unchanged lines on each side of a change.
_CONTEXT: Final = 3
_LINE_END: Final = "\r\n"

#: A step of `SequenceMatcher`: its tag, and the start and end of its old and of its new lines.
_Opcode: TypeAlias = tuple[str, int, int, int, int]


class Diff(NamedTuple):
    """The `text` of a patch. It does not apply if it `is_masked`."""

    text: str
    is_masked: bool


def unified_diff(file: str, old: bytes, new: bytes, results: Sequence[FixResult]) -> Diff:
    """Return the patch of one file. It keeps the file's line ends."""
    before, after = (list(io.StringIO(data.decode("utf-8-sig"), newline="")) for data in (old, new))
    masked: dict[str, str] = {}
    for version in (before, after):
        bare = [line.rstrip(_LINE_END) for line in version]
        masked |= {line: shown for line, shown in zip(bare, mask_lines(bare), strict=True) if line != shown}
    harmless: set[str] = set()
    for result in results:
        masked.update(result.masked)
        harmless |= result.harmless

    def printed(line: str) -> str:
        text = line.rstrip(_LINE_END)
        return shortened(masked.get(text, text), text) + line[len(text) :]

    matcher = SequenceMatcher(None, before, after)
    changes = [opcode for opcode in matcher.get_opcodes() if opcode[0] != "equal"]
    changed = [line for _, line in _signed_lines(changes, before, after)]
    harmless |= words_in(map(printed, changed))

    @cache
    def may_be_context(number: int) -> bool:
        text = before[number].rstrip(_LINE_END)
        return text not in masked and understood_parts(text, harmless) == text

    lines = [f"--- {file}\n", f"+++ {file}\n"] if changes else []
    for hunk in _hunks(matcher, may_be_context):
        (_, old_start, _, new_start, _), (_, _, old_end, _, new_end) = hunk[0], hunk[-1]
        lines.append(f"@@ -{_range(old_start, old_end)} +{_range(new_start, new_end)} @@\n")
        lines += (sign + printed(line) for sign, line in _signed_lines(hunk, before, after))
    text = "".join(line if line.endswith("\n") else f"{line}\n\\ No newline at end of file\n" for line in lines)
    return Diff(text, is_masked=any(printed(line) != line for line in changed))


def _hunks(matcher: SequenceMatcher[str], may_be_context: Callable[[int], bool]) -> list[Sequence[_Opcode]]:
    """Return the hunks in order, each with the most context that it may have.

    Both sides of a hunk get the same number of lines, because ``patch`` takes a shorter side for the edge of the file.
    """
    hunks: list[Sequence[_Opcode]] = []
    covered: set[_Opcode] = set()
    for size in range(_CONTEXT, -1, -1):
        for hunk in matcher.get_grouped_opcodes(size):
            context = (number for tag, start, end, _, _ in hunk if tag == "equal" for number in range(start, end))
            changes = [opcode for opcode in hunk if opcode[0] != "equal"]
            if covered.isdisjoint(changes) and all(map(may_be_context, context)):
                hunks.append(hunk)
                covered.update(changes)
    return sorted(hunks, key=lambda hunk: hunk[0][1])


def _signed_lines(opcodes: Sequence[_Opcode], before: Sequence[str], after: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the lines of some steps, each with its sign in a patch."""
    for tag, old_start, old_end, new_start, new_end in opcodes:
        if tag == "equal":
            yield from ((" ", line) for line in before[old_start:old_end])
        else:
            yield from (("-", line) for line in before[old_start:old_end])
            yield from (("+", line) for line in after[new_start:new_end])


def _range(start: int, end: int) -> str:
    """Format the lines of a hunk for its header. An empty range names the line before it."""
    if end - start == 1:
        return str(end)
    return f"{start + 1 if end > start else start},{end - start}"
