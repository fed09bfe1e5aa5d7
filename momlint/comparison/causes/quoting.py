"""Locates hunks, and quotes their text unless it may be secret."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from momlint.base.credentials import SourceLines, credentials_of
from momlint.comparison.causes.read_values import ReadValues
from momlint.comparison.causes.search import Explanation, has_refused_login
from momlint.findings import Position, Related, Span
from momlint.findings.masking import mask_lines
from momlint.findings.masking.comparisons import unread_words
from momlint.findings.masking.understood import excerpt_lines
from momlint.lint.results import FileResult
from momlint.model.opened import Opened
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.hunks import Hunk, WordEdit, applied, word_edits
from momlint.source.decoding import decode

#: An instruction quotes at most this many characters of each version.
_MAX_QUOTED: Final = 60
#: A cause locates this many further lines.
MAX_OTHERS: Final = 3


class Quoter:
    """Quotes the hunks of an explanation. It adds their files to the `result`, so that the report can show them.

    The excerpt and the help both quote the result of `_masked`. A mistake can keep a reader from recognising a
    credential, so whatever the trial has read as one stays masked too.
    """

    def __init__(self, explanation: Explanation, texts: ChangedTexts, result: FileResult, opened: Opened) -> None:
        self._values = ReadValues([opened, explanation.outcome.opened], explanation.findings)
        self._is_about_login = has_refused_login(explanation.findings)
        renamed = explanation.rename.hunks[:1] if explanation.rename else ()
        hunks = (*explanation.hunks[: MAX_OTHERS + 1], *explanation.missed[:MAX_OTHERS], *renamed)
        self._lines = {hunk.file: texts.lines(hunk.file) for hunk in hunks}
        self._secrets: set[str] = set()
        #: The masked text of each hunk of one line.
        self._replacements: dict[Hunk, str] = {}
        for hunk in hunks:
            self._add_replacement(hunk, explanation.outcome.result)
        self._shown: dict[str, Sequence[str]] = {}
        for file, lines in self._lines.items():
            known = credentials_of(lines) | credentials_of(result.sources.get(file, ()))
            own_hunks = [hunk for hunk in hunks if hunk.file == file]
            result.sources[file] = self._masked(SourceLines(lines, known), own_hunks)
            self._shown[file] = self._excerpt(file, result.sources[file])

    def _add_replacement(self, hunk: Hunk, trial: FileResult) -> None:
        """Mask the text that a hunk puts into its file, with the marks that the trial has made in it."""
        lines = self._lines[hunk.file]
        content = "".join(f"{line}\n" for line in applied(lines, [hunk]))
        tried = decode(content.encode(errors="replace"))[0].lines
        self._secrets.update(_masked_words(tried, mask_lines(tried)))
        if not hunk.is_one_line:
            return
        read = trial.sources.get(hunk.file, ())
        if [*read] == tried:
            tried = SourceLines(tried, credentials_of(tried) | credentials_of(read))
        inverse = hunk._replace(text=(lines[hunk.lines.start],))
        self._replacements[hunk] = self._excerpt(hunk.file, self._masked(tried, [inverse]))[hunk.lines.start]

    def _excerpt(self, file: str, lines: Sequence[str]) -> Sequence[str]:
        return excerpt_lines(self._values.understanding.masked(file, lines))

    def _masked(self, lines: Sequence[str], hunks: Sequence[Hunk]) -> SourceLines:
        """Mark what may be secret in and beside some hunks of one file."""
        numbers = {number for hunk in hunks for number in range(hunk.lines.start - 1, hunk.lines.stop + 1)}
        masked = self._values.masked(hunks[0].file, lines, numbers)
        masked.credentials.values |= self._secrets
        if self._is_about_login:
            starts = mask_lines(lines).starts
            for hunk in hunks:
                for number in hunk.lines:
                    for start, end in _edited_values(lines[number], hunk):
                        masked.credentials.ranges.add((starts[number] + start, starts[number] + end))
        return masked

    def span(self, hunk: Hunk) -> Span:
        """Return the words that a hunk replaces, or else its first line that is not empty."""
        lines = self._lines[hunk.file]
        if hunk.is_one_line and (edit := self._edit(hunk)).start < edit.end:
            return Span(Position(hunk.lines.start + 1, edit.start + 1), Position(hunk.lines.start + 1, edit.end + 1))
        number = next((number for number in hunk.lines if lines[number].strip()), min(hunk.lines.start, len(lines) - 1))
        line = lines[number] if lines else ""
        indent = len(line) - len(line.lstrip())
        return Span(Position(max(number + 1, 1), indent + 1), Position(max(number + 1, 1), len(line) + 1))

    def place(self, hunk: Hunk, label: str) -> Related:
        """Return the location of a hunk with a label."""
        return Related(hunk.file, self.span(hunk), label)

    def words(self, hunk: Hunk) -> tuple[str, str] | None:
        """Return the words that a line has and those that a hunk puts there, unless they must not be quoted."""
        if not hunk.is_one_line:
            return None
        edit, line = self._edit(hunk), self._lines[hunk.file][hunk.lines.start]
        written = line[edit.start : edit.end]
        if self._shown[hunk.file][hunk.lines.start][edit.start : edit.end] != written:
            return None
        if not self._replacements[hunk].startswith(edit.former, edit.start):
            return None
        if max(len(written), len(edit.former)) > _MAX_QUOTED or "`" in written + edit.former:
            return None
        return written.strip(", "), edit.former.strip(", ")

    def undoing(self, hunk: Hunk) -> str:
        """Return the instruction to undo a hunk."""
        if not hunk.lines:
            where = "before" if hunk.lines.start < len(self._lines[hunk.file]) else "after"
            return f"restore what the change removes {where} this line"
        lines = f"lines {hunk.lines.start + 1} to {hunk.lines.stop}"
        if not hunk.text:
            return f"remove what the change adds {'here' if len(hunk.lines) == 1 else f'in {lines}'}"
        written, former = self.words(hunk) or ("", "")
        if written and former:
            return f"change `{written}` back to `{former}`"
        if written or former:
            return f"restore `{former}`" if former else f"remove `{written}` again"
        return "undo this change" if len(hunk.lines) == 1 else f"undo this change in {lines}"

    def _edit(self, hunk: Hunk) -> WordEdit:
        """Return one edit that covers all those of a line."""
        line, former = self._lines[hunk.file][hunk.lines.start], hunk.text[0]
        edits = word_edits(former, line)
        start, end = edits[0].start, edits[-1].end
        return WordEdit(start, end, former[start : len(former) - (len(line) - end)])


def _edited_values(line: str, hunk: Hunk) -> Iterator[tuple[int, int]]:
    """Yield the offsets of the edited words in a line of a hunk, and of the whole values that contain them."""
    values = [*unread_words(line, ())]
    if not hunk.is_one_line:
        yield from values
        return
    for edit in word_edits(hunk.text[0], line):
        yield edit.start, edit.end
        yield from ((start, end) for start, end in values if start <= edit.end and edit.start <= end)


def _masked_words(lines: Iterable[str], masked_lines: Iterable[str]) -> Iterator[str]:
    """Yield the texts that asterisks replace."""
    for line, masked in zip(lines, masked_lines, strict=True):
        if line != masked:
            hidden = "".join(own if shown == "*" else "\n" for own, shown in zip(line, masked, strict=True))
            yield from (word for word in hidden.split("\n") if word.strip("*"))
