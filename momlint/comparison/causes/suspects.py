"""Ranks the hunks of a change, so that the first trials are the most likely to remove a finding."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final, TypeAlias

from momlint.base.spelling import is_slip
from momlint.findings import Finding
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.hunks import Hunk, word_edits

#: Hunks that a trial undoes together.
Suspect: TypeAlias = tuple[Hunk, ...]

_WORD: Final = re.compile(r"\w{2,}")
_COMMENT: Final = re.compile(r"\s*(?:$|#(?!\S*[,;/])|//|;|<!--|\{#)")
#: What raises or lowers the rating of a hunk.
_AT_FINDING, _AT_RELATED, _NAMED, _SLIP, _REMOVAL = 3.0, 1.0, 1.5, 2.0, 0.5
_REPEATED, _MOVED, _ONLY_COMMENTS = -2.5, -4.0, -10.0


def is_comment(line: str) -> bool:
    """Return whether a line looks like a comment or is empty. That only decides the order of the trials."""
    return _COMMENT.match(line) is not None


class Clues:
    """The lines that some findings cite, and the words that they use."""

    def __init__(self, findings: Iterable[Finding], texts: ChangedTexts) -> None:
        self._texts = texts
        self._own_lines: set[tuple[str, int]] = set()
        self._related_lines: set[tuple[str, int]] = set()
        self._words: set[str] = set()
        for finding in findings:
            for file, span in ((finding.file, finding.span), finding.stable_location):
                self._own_lines.add((file, span.start.line - 1))
            for place in (*finding.related, *finding.steps):
                self._related_lines.add((place.file, place.span.start.line - 1))
            names = [*finding.message.split("`")[1::2], *(finding.witness.walk if finding.witness else ())]
            self._words.update(_WORD.findall(" ".join((*names, *map(str, finding.data.values())))))

    def is_at(self, hunk: Hunk) -> bool:
        """Return whether a finding is located in the lines of a hunk."""
        return any((hunk.file, line) in self._own_lines for line in hunk.lines)

    def rating(self, hunk: Hunk) -> float:
        """Return a number that is higher for a more likely cause."""
        written = self._texts.lines(hunk.file)[hunk.lines.start : hunk.lines.stop]
        if all(map(is_comment, (*written, *hunk.text))):
            return _ONLY_COMMENTS
        rating = _AT_FINDING * self.is_at(hunk) + _REMOVAL * (not hunk.lines)
        rating += _AT_RELATED * any((hunk.file, line) in self._related_lines for line in hunk.lines)
        new_words, old_words = set(_WORD.findall(" ".join(written))), set(_WORD.findall(" ".join(hunk.text)))
        rating += _NAMED * (not self._words.isdisjoint(new_words ^ old_words))
        rating += _NAMED / 2 * (not self._words.isdisjoint(new_words & old_words))
        if hunk.is_one_line:
            rating += _SLIP * any(is_slip(word, former) for former, word in _replacements(hunk, written[0]))
        return rating

    def ranked(self, hunks: Sequence[Hunk]) -> list[Suspect]:
        """Return the suspects among some hunks, the most likely first. Both hunks of a moved text are one suspect."""
        by_replacements: dict[frozenset[tuple[str, str]], list[Hunk]] = defaultdict(list)
        removals: dict[tuple[str, ...], list[Hunk]] = defaultdict(list)
        for hunk in hunks:
            if hunk.is_one_line:
                line = self._texts.lines(hunk.file)[hunk.lines.start]
                by_replacements[frozenset(_replacements(hunk, line))].append(hunk)
            elif not hunk.lines:
                removals[hunk.text].append(hunk)
        # An edit that the author has made in several lines is seldom a slip.
        repeated = {hunk for alike in by_replacements.values() if len(alike) > 1 for hunk in alike}
        ratings: dict[Suspect, float] = {}
        for hunk in hunks:
            ratings[hunk,] = self.rating(hunk) + _REPEATED * (hunk in repeated)
        for hunk in hunks:
            written = tuple(self._texts.lines(hunk.file)[hunk.lines.start : hunk.lines.stop])
            if not hunk.text and removals.get(written):
                removal = removals[written].pop()
                ratings[hunk, removal] = ratings.pop((hunk,)) + _MOVED
                ratings[removal,] += 2 * _MOVED
        return sorted(ratings, key=lambda suspect: -ratings[suspect])


def _replacements(hunk: Hunk, line: str) -> list[tuple[str, str]]:
    """Return the former and the present text of each edit in one line."""
    return [(edit.former, line[edit.start : edit.end]) for edit in word_edits(hunk.text[0], line)]
