"""Finds the names and numbers that a change replaces, and the lines that still have the old ones.

A change that turns ``hub-lon`` into ``hub-london`` and ``dmz-lon`` into ``dmz-london`` renames ``lon``, in two places.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.comparison.causes.suspects import is_comment
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.hunks import Hunk, WordEdit, word_edits

_WORD: Final = re.compile(r"[\w-]+")
_PART: Final = re.compile(r"[^\W_]+|.")
#: A shorter text occurs too often by chance, so its rename includes what surrounds it.
_SHORTEST: Final = 3


class Rename(NamedTuple):
    """A replacement, and the hunks that make it."""

    old: str
    new: str
    hunks: tuple[Hunk, ...]

    def applied(self, text: str) -> str:
        """Return a text with the new name in place of the old one."""
        # The new name may contain the old one.
        names = sorted((self.old, self.new), key=len, reverse=True)
        return _whole(*names).sub(lambda _: self.new, text)


def _whole(*names: str) -> re.Pattern[str]:
    return re.compile(rf"(?<![^\W_])(?:{'|'.join(map(re.escape, names))})(?![^\W_])")


def renames_in(hunks: Iterable[Hunk], files: Sequence[str], texts: ChangedTexts) -> list[Rename]:
    """Return the replacements of a word by one that the base lacks in all the `files`."""
    places: dict[tuple[str, str], list[Hunk]] = defaultdict(list)
    words: dict[tuple[str, str], set[tuple[str, str]]] = defaultdict(set)
    former_text = "\n".join(line for file in files for line in texts.former_lines(file) if not is_comment(line))
    for hunk in hunks:
        if not hunk.is_one_line:
            continue
        line = texts.lines(hunk.file)[hunk.lines.start]
        for edit in word_edits(hunk.text[0], line):
            if not (_WORD.fullmatch(edit.former) and _WORD.fullmatch(line, edit.start, edit.end)):
                continue
            old, new = _names(edit, line)
            written = max(new, line[edit.start : edit.end], key=len)
            if written not in former_text or not _whole(written).search(former_text):
                places[old, new].append(hunk)
                words[old, new].add((edit.former, line[edit.start : edit.end]))
    present_text = "\n".join(line for file in files for line in texts.lines(file))
    renames = []
    for names, edited in places.items():
        # If the change edits only one word, and that is still in use, its part alone is not meant.
        word, *other_words = words[names]
        is_whole_word = not other_words and len(word[0]) > len(names[0]) and _whole(word[0]).search(present_text)
        old, new = word if is_whole_word else names
        renames.append(Rename(old, new, tuple(edited)))
    return renames


def _names(edit: WordEdit, line: str) -> tuple[str, str]:
    """Return the part of a word that an edit replaces, and what replaces it."""
    old, new = edit.former, line[edit.start : edit.end]
    old_parts, new_parts = _PART.findall(old), _PART.findall(new)
    for end in (0, -1):
        while old_parts and new_parts and old_parts[end] == new_parts[end]:
            del old_parts[end], new_parts[end]
    if len("".join(old_parts)) >= _SHORTEST and new_parts:
        return "".join(old_parts), "".join(new_parts)
    if len(old) >= _SHORTEST:
        return old, new
    # For example, the last number of an address.
    before = line[: edit.start]
    prefix = before[len(before.rstrip("0123456789.")) :]
    return prefix + old, prefix + new


def missed_lines(rename: Rename, files: Sequence[str], texts: ChangedTexts) -> Iterator[Hunk]:
    """Yield a hunk that completes the rename for each line that still has the old name."""
    for file in files:
        for number, line in enumerate(texts.lines(file)):
            if rename.old in line and not is_comment(line) and (renamed := rename.applied(line)) != line:
                yield Hunk(file, range(number, number + 1), (renamed,))
