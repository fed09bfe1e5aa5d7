"""Gives the steps of ``check --base`` the two versions of a file.

`OpenedFiles` shares the bridged topology files that one step has read with the later steps. `FileVersions` relates
findings to the old and the new text.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING

from momlint.base.old_files import is_old, old_name, plain_name
from momlint.checking.options import covers
from momlint.checking.pipeline import ALONE, open_input
from momlint.checking.suppressions import CHANGE_RULES
from momlint.findings import RENAMED_RULES, Finding, Position, Related, Span
from momlint.model.network.ignore_comments import suppressions_of
from momlint.model.opened import Opened
from momlint.model.units import Unit
from momlint.source.comments import Suppression
from momlint.source.decoding import Text
from momlint.source.revisions.hunks import LineBlock, line_blocks

if TYPE_CHECKING:
    from momlint.checking.options import Options


_COMMENT_SIGNS = ("#", "//")


class OpenedFiles:
    """The files of one revision. A routed file is read again, because a check attaches its recovery tables."""

    def __init__(self, known: Iterable[tuple[Unit, Opened]] = ()) -> None:
        self._by_file: dict[str, Opened] = {}
        for unit, opened in known:
            topologies = [loaded.topology for loaded in opened.topologies]
            is_bridged = all(topology is not None and topology.protocol == "relay" for topology in topologies)
            if isinstance(unit, str) and is_bridged and not opened.joined:
                self._by_file[unit] = opened

    def known(self, unit: Unit) -> Opened | None:
        """Return a unit if it has been read already."""
        return self._by_file.get(unit) if isinstance(unit, str) else None

    def open(self, unit: Unit, options: Options) -> Opened:
        """Return a unit, and read it if necessary. Raise as `open_input` does."""
        return self.known(unit) or open_input(unit, options, ALONE)


class FileVersions:
    """The old and new texts. `read` takes a name or an `old_name`, and returns None if there is no such version."""

    def __init__(self, read: Callable[[str], Text | None]) -> None:
        self.text_of = cache(read)
        self._blocks = cache(self._compare)

    def shown(self, file: str) -> Text | None:
        """Return the text that a report quotes under a name. A deleted file has only its old text."""
        return self.text_of(file) or self.text_of(old_name(file))

    def in_work_tree(self, finding: Finding) -> Finding:
        """Move a finding from the base to the place where its text was removed. A deleted file keeps its lines."""
        if not is_old(finding.file):
            return finding
        file, line = plain_name(finding.file), finding.span.start.line
        moved = replace(finding, file=file, anchor=finding.stable_location)
        text = self.text_of(file)
        if text is None:
            return replace(moved, label="the change deletes this file")
        if (old_text := self.text_of(finding.file)) is not None and old_text.lines == text.lines:
            return moved
        label, new_line = "removed before this line", len(text.lines) + 1
        for is_equal, old_lines, new_lines in self._blocks(file):
            if line in old_lines:
                new_line = new_lines.start + (line - old_lines.start if is_equal else 0)
                label = "the change is here" if new_lines else label
        if new_line > len(text.lines):
            label, new_line = "removed after this line", max(len(text.lines), 1)
        content = "".join(text.lines[new_line - 1 : new_line])
        start = Position(new_line, len(content) - len(content.lstrip()) + 1)
        old_place = Related(finding.file, finding.span, finding.label or "in the base")
        return replace(moved, span=Span(start, start), label=label, related=(old_place, *finding.related))

    def has_new_comment(self, finding: Finding) -> bool:
        """Return whether a comment that the base lacks suppresses a finding. An older one accepted another change."""
        text = self.text_of(finding.file)
        if text is None or finding.code not in CHANGE_RULES:
            return False
        for comment in suppressions_of(text, _COMMENT_SIGNS):
            is_named = any(
                RENAMED_RULES.get(code, code) == finding.rule or covers(code, finding.code) for code in comment.codes
            )
            is_placed = finding.span.start.line in (comment.line, comment.target)
            if (
                is_named
                and is_placed
                and _wording(comment, text) not in self._old_comments(finding.file, comment, finding.related)
            ):
                return True
        return False

    def is_new_comment(self, file: str, line: int) -> bool:
        """Return whether the base lacks the comment on a line, at that place."""
        text = self.text_of(file)
        if text is None:
            return False
        comments = (comment for comment in suppressions_of(text, _COMMENT_SIGNS) if comment.line == line)
        return all(_wording(comment, text) not in self._old_comments(file, comment) for comment in comments)

    def _old_comments(self, new_file: str, comment: Suppression, related: Sequence[Related] = ()) -> Iterator[str]:
        """Yield the comments of the base at the place of a new comment, and at the old lines of its finding."""
        places = [(place.file, {place.span.start.line}) for place in related if is_old(place.file)]
        for is_equal, old_lines, new_lines in self._blocks(new_file):
            if comment.line in new_lines:
                lines = {old_lines[comment.line - new_lines.start]} if is_equal else {*old_lines}
                places.append((old_name(new_file), lines))
        for file, lines in places:
            if (text := self.text_of(file)) is not None:
                comments = suppressions_of(text, _COMMENT_SIGNS)
                yield from (_wording(old, text) for old in comments if old.line in lines or old.target in lines)

    def _compare(self, file: str) -> list[LineBlock]:
        """Return the blocks of a file, or none if one version lacks it."""
        old, new = self.text_of(old_name(file)), self.text_of(file)
        if old is None or new is None:
            return []
        return line_blocks(old.lines, new.lines)


def _wording(comment: Suppression, text: Text) -> str:
    """Return a comment with the reason that follows it, without its sign and white space."""
    return "".join(text.lines[comment.line - 1][comment.span.start.column - 1 :].split()).lstrip("#/")
