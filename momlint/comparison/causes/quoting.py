"""Locates hunks, and quotes their text unless it may be secret."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.comparison.causes.search import Explanation, contents_with
from momlint.findings import Position, Related, Span
from momlint.findings.masking import mask_lines
from momlint.lint.results import FileResult
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.hunks import Hunk, WordEdit, word_edits
from momlint.source.decoding import decode

#: An instruction quotes at most this many characters of each version.
_MAX_QUOTED: Final = 60


class Quoter:
    """Quotes the hunks of an explanation. It adds their files to the `result`, so that the report can show them.

    A mistake can keep a reader from recognising a credential. So whatever a trial has read as one stays masked too.
    """

    def __init__(self, explanation: Explanation, texts: ChangedTexts, result: FileResult) -> None:
        renamed = explanation.rename.hunks[:1] if explanation.rename else ()
        self._secrets: set[str] = set()
        self._lines: dict[str, Sequence[str]] = {}
        for hunks in (explanation.hunks, explanation.missed, renamed):
            self._lines |= {hunk.file: texts.lines(hunk.file) for hunk in hunks}
            for content in (contents_with(frozenset(hunks), texts) or {}).values():
                tried = decode(content)[0].lines
                self._secrets.update(_masked_words(tried, mask_lines(tried)))
        self._masked: dict[str, Sequence[str]] = {}
        for file, lines in self._lines.items():
            known = credentials_of(lines) | credentials_of(result.sources.get(file, ()))
            result.sources[file] = SourceLines(lines, known | FileCredentials(values=self._secrets))
            self._masked[file] = mask_lines(result.sources[file])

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
        if self._masked[hunk.file][hunk.lines.start][edit.start : edit.end] != written:
            return None
        if self._has_secret(hunk.text[0], edit.start, edit.start + len(edit.former)):
            return None
        is_one_cell = bool(written) and not any(sign in written + edit.former for sign in ",;\t")
        # The old text of a sheet may be in a column that no output shows.
        if hunk.file.lower().endswith((".csv", ".tsv", ".txt")) and not is_one_cell:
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
        return f"undo the change of {'this line' if len(hunk.lines) == 1 else lines}"

    def _has_secret(self, line: str, start: int, end: int) -> bool:
        """Return whether a part of a line overlaps a secret."""
        return any(secret in line[max(start - len(secret) + 1, 0) : end + len(secret) - 1] for secret in self._secrets)

    def _edit(self, hunk: Hunk) -> WordEdit:
        """Return one edit that covers all those of a line."""
        line, former = self._lines[hunk.file][hunk.lines.start], hunk.text[0]
        edits = word_edits(former, line)
        start, end = edits[0].start, edits[-1].end
        return WordEdit(start, end, former[start : len(former) - (len(line) - end)])


def _masked_words(lines: Iterable[str], masked_lines: Iterable[str]) -> Iterator[str]:
    """Yield the texts that asterisks replace."""
    for line, masked in zip(lines, masked_lines, strict=True):
        if line != masked:
            hidden = "".join(own if shown == "*" else "\n" for own, shown in zip(line, masked, strict=True))
            yield from (word for word in hidden.split("\n") if word.strip("*"))
