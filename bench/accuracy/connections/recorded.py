r"""Reads and applies recorded edits. The tables hold only short tokens of a repository's text, and no old password.

``edits.tsv`` has the columns ``repository``, ``commit``, ``edit``, ``label`` (breaking or harmless), ``side``,
``kind`` and a reason. ``replacements.tsv`` has ``repository``, ``edit``, ``file``, ``place``, ``old`` and ``new``.
Lines and columns count from 1 in the unedited file, and ranges include both ends. In ``new``, ``\n`` starts a line.

=========== ==================================================================
``12``      Replace ``old``, which occurs once on line 12, with ``new``.
``12:5-9``  Replace columns 5 to 9 of line 12 with ``new``.
``12+``     Insert ``new`` after line 12.
``12-20``   Remove these lines.
``all``     Remove the file.
=========== ==================================================================
"""

from __future__ import annotations

import csv
import re
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

from bench.accuracy.ordinary.lines import read_text, write_text

_PLACE = re.compile(r"(?P<line>\d+)(?::(?P<start>\d+)-(?P<end>\d+)|(?P<after>\+)|-(?P<last>\d+))?")

#: For each edited file, the new number of each line that remains.
LineNumbers = dict[str, dict[int, int]]


class Replacement(NamedTuple):
    """One row of ``replacements.tsv``."""

    file: str
    place: str
    old: str
    new: str


class RecordedEdit(NamedTuple):
    """One row of ``edits.tsv``, with its replacements."""

    repository: str
    commit: str
    name: str
    label: str
    side: str
    kind: str
    replacements: list[Replacement]


def rows_of(table: Path) -> list[dict[str, str]]:
    """Return the rows of a tab-separated table in which quotes are ordinary text."""
    with table.open(encoding="utf-8", newline="") as lines:
        return list(csv.DictReader(lines, delimiter="\t", quoting=csv.QUOTE_NONE, restval=""))


def read_edits(folder: Path) -> list[RecordedEdit]:
    """Return the edits of the two tables in a folder."""
    replacements = defaultdict(list)
    for row in rows_of(folder / "replacements.tsv"):
        replacements[row["repository"], row["edit"]].append(Replacement(*(row[name] for name in Replacement._fields)))
    edits = []
    for row in rows_of(folder / "edits.tsv"):
        repository, name = row["repository"], row["edit"]
        if (repository, name) not in replacements:
            raise ValueError(f"edit `{name}` of {repository} has no replacement")
        labels = row["label"], row["side"], row["kind"]
        edits.append(RecordedEdit(repository, row["commit"], name, *labels, replacements[repository, name]))
    return edits


def apply(edit: RecordedEdit) -> LineNumbers:
    """Make an edit in the current folder."""
    by_file = defaultdict(list)
    for replacement in edit.replacements:
        by_file[replacement.file].append(replacement)
    numbers: LineNumbers = {}
    for file, replacements in by_file.items():
        numbers[file] = {}
        if any(replacement.place == "all" for replacement in replacements):
            Path(file).unlink()
            continue
        lines = dict(enumerate(read_text(Path(file)).split("\n"), start=1))
        for replacement in replacements:
            _replace(lines, replacement)
        write_text(Path(file), "\n".join(lines.values()))
        new_number = 1
        for number, text in lines.items():
            numbers[file][number] = new_number
            new_number += 1 + text.count("\n")
    return numbers


def _replace(lines: dict[int, str], replacement: Replacement) -> None:
    file, place, old, new = replacement
    match = _PLACE.fullmatch(place)
    if not match or int(match["line"]) not in lines:
        raise ValueError(f"{file} has no place `{place}`")
    number = int(match["line"])
    text = lines[number].removesuffix("\r")
    carriage_return = lines[number][len(text) :]
    line_break = carriage_return + "\n"
    new = new.replace(r"\n", line_break)
    if match["last"]:
        for removed in range(number, int(match["last"]) + 1):
            del lines[removed]
    elif match["after"]:
        lines[number] = text + line_break + new + carriage_return
    elif match["start"]:
        lines[number] = text[: int(match["start"]) - 1] + new + text[int(match["end"]) :] + carriage_return
    elif text.count(old) == 1:
        lines[number] = text.replace(old, new) + carriage_return
    else:
        raise ValueError(f"{file}:{number} has `{old}` {text.count(old)} times")
