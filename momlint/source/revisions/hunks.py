"""Pairs each edited file with its version in the base, and divides their difference into small hunks.

`ChangedTexts` holds the pairs. It follows the files and folders that a change moves. As in Git, a moved file keeps at
least half of its content.

Each hunk of `hunks_of` can be undone alone. Git joins all adjacent edits, but here each old line is paired with the new
line that resembles it:

    - address hub:1883        one hunk
    + address hbu:1883
    + keepalive_interval 30   another hunk
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from difflib import SequenceMatcher
from functools import cache, cached_property
from itertools import pairwise
from typing import Final, NamedTuple

from momlint.base.old_files import old_name
from momlint.source.decoding import Text
from momlint.source.revisions.git import EditedFiles

#: A word, a run of spaces or any other character.
_TOKEN: Final = re.compile(r"[\w-]+|\s+|.")
#: Two lines are versions of each other if they have this share of their characters in common.
_ALIKE: Final = 0.55
#: The lines of a block are paired by their text only if that needs at most this many comparisons.
_MAX_COMPARISONS: Final = 900
#: A line that is unlike its old version is divided only into at most this many words.
_MAX_WORDS: Final = 3
#: Longer lines are neither compared nor divided into words.
_MAX_LINE: Final = 2_000

_MIN_SIMILARITY = 0.5
#: An added file is compared with at most this many deleted files of its name.
_MAX_CANDIDATES = 20


class ChangedTexts:
    """The texts of a change. `read` takes a name or an `old_name`, and returns None if there is no such version.

    The `reduced` files are large tables of which `read` returns only some rows. They have no hunks.
    """

    def __init__(self, edited: EditedFiles, read: Callable[[str], Text | None], reduced: Collection[str] = ()) -> None:
        self._reduced = reduced
        self.edited = edited
        self._read = read
        self.hunks = cache(self._hunks)

    @cached_property
    def _moves(self) -> dict[str, str]:
        return moved_files(self.edited.added, self.edited.deleted, self._read, alike=_suffix)

    def former_name(self, file: str) -> str | None:
        """Return the name of a file in the base, or None if the file is new."""
        return self._moves.get(file) if file in self.edited.added else file

    def lines(self, file: str) -> Sequence[str]:
        """Return the lines of a file in the work tree. A missing file has none."""
        text = self._read(file)
        return () if text is None else text.lines

    def former_lines(self, file: str) -> Sequence[str]:
        """Return the lines that a file has in the base."""
        former = self.former_name(file)
        return () if former is None else self.lines(old_name(former))

    def _hunks(self, file: str) -> list[Hunk]:
        """Return the hunks that undo the change of a file."""
        if file not in self.edited.paths or file in self._reduced:
            return []
        return hunks_of(file, self.former_lines(file), self.lines(file))


class Hunk(NamedTuple):
    """The `lines` of a file, counted from 0, and the `text` that a trial puts in their place."""

    file: str
    lines: range
    text: tuple[str, ...]

    @property
    def is_one_line(self) -> bool:
        """Return whether one line takes the place of another."""
        return len(self.lines) == len(self.text) == 1


def hunks_of(file: str, old: Sequence[str], new: Sequence[str]) -> list[Hunk]:
    """Return the hunks that together turn the `new` lines into the `old` ones."""
    hunks: list[Hunk] = []
    blocks = [block for block in line_blocks(old, new, first=0) if not block.is_equal]
    moved = _moved_lines(old, new, blocks)
    for block in blocks:
        old_start, new_start = block.old.start, block.new.start
        pairs, displaced = _pairs(old, block.old, new, block.new, moved)
        for old_line, new_line in (*pairs, (block.old.stop, block.new.stop)):
            rest = Hunk(file, range(new_start, new_line), tuple(old[old_start:old_line]))
            if hunks and _removes_last_items(hunks[-1], rest, new):
                hunks[-1] = hunks[-1]._replace(text=(*hunks[-1].text, *rest.text))
            elif rest.lines and rest.text and not displaced.isdisjoint((*rest.text, *new[new_start:new_line])):
                hunks += _as_addition_and_removal(rest)  # A line that has moved here replaces nothing.
            elif rest.lines or rest.text:
                hunks.append(rest)
            if new_line < block.new.stop and old[old_line] != new[new_line]:
                hunks.append(Hunk(file, range(new_line, new_line + 1), (old[old_line],)))
            old_start, new_start = old_line + 1, new_line + 1
    return hunks


def _suffix(file: str) -> str:
    return posixpath.splitext(file)[1].replace(".yml", ".yaml")


class WordEdit(NamedTuple):
    """The characters from `start` to `end` of a new line, and the text that the old line has there."""

    start: int
    end: int
    former: str


def _removes_last_items(previous: Hunk, hunk: Hunk, new: Sequence[str]) -> bool:
    """Return whether a hunk removes the end of a JSON list or object, and the `previous` one only the comma before it.

    Undoing either alone would give invalid JSON.
    """
    if hunk.lines or not hunk.text or not previous.is_one_line or previous.lines.stop != hunk.lines.start:
        return False
    return previous.text[0].rstrip() == f"{new[previous.lines.start].rstrip()},"


def _moved_lines(old: Sequence[str], new: Sequence[str], blocks: Sequence[LineBlock]) -> set[str]:
    """Return the texts that the change removes at one place and adds at another."""
    removed = {old[number] for block in blocks for number in block.old}
    return removed.intersection(new[number] for block in blocks for number in block.new)


def _pairs(
    old: Sequence[str], old_lines: range, new: Sequence[str], new_lines: range, moved: set[str]
) -> tuple[list[tuple[int, int]], set[str]]:
    """Pair the lines of a block that resemble each other. Also return the texts that have `moved`, with further ones.

    The most similar pair divides the rest of the block. A line whose twin is on the other side of it has moved too.
    """
    if len(old_lines) * len(new_lines) > _MAX_COMPARISONS:
        return [*zip(old_lines, new_lines, strict=True)] if len(old_lines) == len(new_lines) else [], moved
    rated = []
    for old_line in old_lines:
        for new_line in new_lines:
            before, after = old[old_line], new[new_line]
            likeness = 0.0 if before != after and (before in moved or after in moved) else _likeness(before, after)
            if likeness >= _ALIKE:
                offset = abs((old_line - old_lines.start) - (new_line - new_lines.start))
                rated.append((-likeness, offset, old_line, new_line))
    twins: dict[int, int] = {}
    pairs: list[tuple[int, int]] = []
    for _, _, old_line, new_line in sorted(rated):
        if old_line in twins or new_line in twins.values():
            continue
        twins[old_line] = new_line
        if all((old_line - other_old) * (new_line - other_new) > 0 for other_old, other_new in pairs):
            pairs.append((old_line, new_line))
        else:
            moved = moved | {old[old_line], new[new_line]}
    return sorted(pairs), moved


def _as_addition_and_removal(hunk: Hunk) -> list[Hunk]:
    return [Hunk(hunk.file, hunk.lines, ()), Hunk(hunk.file, hunk.lines[:0], hunk.text)]


def _likeness(old: str, new: str) -> float:
    if max(len(old), len(new)) > _MAX_LINE:
        return 0.0
    matcher = SequenceMatcher(None, old.strip(), new.strip(), autojunk=False)
    return matcher.ratio() if matcher.quick_ratio() >= _ALIKE else 0.0


def word_edits(old: str, new: str) -> list[WordEdit]:
    """Return the places at which two versions of a line differ, in whole words."""
    if max(len(old), len(new)) > _MAX_LINE:
        return [WordEdit(0, len(new), old)]
    old_tokens, new_tokens = _TOKEN.findall(old), _TOKEN.findall(new)
    edits = []
    matcher = SequenceMatcher(None, old_tokens, new_tokens, autojunk=False)
    for tag, old_start, old_end, new_start, new_end in matcher.get_opcodes():
        if tag != "equal":
            start, end = (len("".join(new_tokens[:position])) for position in (new_start, new_end))
            edits.append(WordEdit(start, end, "".join(old_tokens[old_start:old_end])))
    return edits


def parts_of(hunk: Hunk, new: Sequence[str]) -> list[Hunk]:
    """Divide a hunk further: a line into its edited words, and several lines into their entries."""
    file, lines, text = hunk
    if hunk.is_one_line:
        line = new[lines.start]
        edits = word_edits(text[0], line)
        undone = [line[: edit.start] + edit.former + line[edit.end :] for edit in edits]
        words = [Hunk(file, lines, (version,)) for version in undone] if len(edits) > 1 else []
        if _likeness(text[0], line) >= _ALIKE:
            return words
        # One line may have taken the place of an unrelated one.
        return [*(words if len(words) <= _MAX_WORDS else ()), *_as_addition_and_removal(hunk)]
    if lines and text:
        return _as_addition_and_removal(hunk)
    if lines:
        return [Hunk(file, lines[entry], ()) for entry in _entries(new[lines.start : lines.stop])]
    return [Hunk(file, lines, text[entry]) for entry in _entries(text)]


def _entries(lines: Sequence[str]) -> Iterator[slice]:
    """Divide some lines at their least indentation. If they are one entry, divide the lines below its first."""
    indents = {number: len(line) - len(line.lstrip()) for number, line in enumerate(lines) if line.strip()}
    if len(indents) < 2:
        return
    first = min(indents)
    if sum(indent <= indents[first] for indent in indents.values()) == 1:
        del indents[first]
    least = min(indents.values())
    starts = sorted({min(indents), *(number for number, indent in indents.items() if indent == least)})
    for start, end in pairwise((*starts, len(lines))):
        yield slice(start, end)


def applied(lines: Sequence[str], hunks: Iterable[Hunk]) -> list[str]:
    """Return the lines of a file with the text of some of its hunks, which must not overlap."""
    edited = [*lines]
    for hunk in sorted(hunks, key=lambda hunk: (hunk.lines.start, hunk.lines.stop), reverse=True):
        edited[hunk.lines.start : hunk.lines.stop] = hunk.text
    return edited


class LineBlock(NamedTuple):
    """Consecutive lines that are all unchanged or all edited, with their numbers in each version."""

    is_equal: bool
    old: range
    new: range


class EditedLines(NamedTuple):
    """The lines that only one version of a file has, by their number in that version."""

    removed: Mapping[int, str]
    added: Mapping[int, str]


def line_blocks(old: Sequence[str], new: Sequence[str], first: int = 1) -> list[LineBlock]:
    """Align two versions, whose lines are numbered from `first`. A moved line counts as edited."""
    blocks = []
    for tag, old_start, old_end, new_start, new_end in SequenceMatcher(None, old, new).get_opcodes():
        old_numbers, new_numbers = range(old_start + first, old_end + first), range(new_start + first, new_end + first)
        blocks.append(LineBlock(tag == "equal", old_numbers, new_numbers))
    return blocks


def edited_lines(old: Sequence[str], new: Sequence[str]) -> EditedLines:
    """Return the removed and added lines, in linear time. A moved line does not count as edited."""
    start, end, shortest = 0, 0, min(len(old), len(new))
    while start < shortest and old[start] == new[start]:
        start += 1
    while end < shortest - start and old[-1 - end] == new[-1 - end]:
        end += 1
    old, new = old[start : len(old) - end], new[start : len(new) - end]
    return EditedLines(_surplus(old, new, start), _surplus(new, old, start))


def _surplus(lines: Sequence[str], others: Sequence[str], skipped: int) -> dict[int, str]:
    """Return the lines that occur more often than in the `others`."""
    surplus = Counter(lines) - Counter(others)
    return {number: line for number, line in enumerate(lines, skipped + 1) if line in surplus}


def moved_files(
    added: Iterable[str],
    deleted: Iterable[str],
    read: Callable[[str], Text | None],
    alike: Callable[[str], str] = posixpath.basename,
) -> dict[str, str]:
    """Return the old path of each added file that has moved. `read` also takes an `old_name`.

    `alike` returns the part of a path that a move keeps.
    """

    @cache
    def lines_of(file: str) -> set[str]:
        text = read(file)
        return {*text.lines} if text else set()

    by_name = defaultdict(list)
    for old in sorted(deleted):
        by_name[alike(old)].append(old)
    pairs = []
    for new in added:
        candidates = [(_common_ending(old, new), old) for old in by_name[alike(new)]]
        for ending, old in sorted(candidates)[-_MAX_CANDIDATES:]:
            before, after = lines_of(old_name(old)), lines_of(new)
            similarity = len(before & after) / max(len(before), len(after), 1)
            if similarity >= _MIN_SIMILARITY:
                pairs.append((ending, similarity, old, new))
    moves: dict[str, str] = {}
    taken = set()
    for _, _, old, new in sorted(pairs, reverse=True):
        if new not in moves and old not in taken:
            moves[new] = old
            taken.add(old)
    return moves


def former_paths(path: str, moves: Mapping[str, str]) -> set[str]:
    """Return the outermost files or folders from which the moved files at a path come."""
    if path in moves:
        return {moves[path]}
    folders = set()
    for new, old in moves.items():
        if below := path_below(new, path):
            folders.add("/".join(old.split("/")[: -_common_ending(old, below)]) or posixpath.curdir)
    return {folder for folder in folders if not files_at(folders - {folder}, [folder])}


def files_at(paths: Collection[str], files: Iterable[str]) -> set[str]:
    """Return the files that are among some paths, or lie below one. All are relative to the current folder."""
    return {file for file in files if any(path_below(file, path) for path in paths)}


def path_below(file: str, path: str) -> str:
    """Return the path of a file from a folder, its name if `path` is the file itself, or else an empty string."""
    if file == path:
        return posixpath.basename(file)
    if path.strip("./"):
        return file.removeprefix(f"{path}/") if file.startswith(f"{path}/") else ""
    below = file if path == posixpath.curdir else posixpath.relpath(file, path)
    return "" if below.startswith("../") else below


def _common_ending(first: str, second: str) -> int:
    """Return the number of names with which both paths end."""
    return len(posixpath.commonprefix([first.split("/")[::-1], second.split("/")[::-1]]))
