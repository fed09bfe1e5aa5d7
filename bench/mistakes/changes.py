"""Builds whole changes to an estate: harmless edits in several hunks, with or without one mistake among them.

`estates.yaml` lists the estates, with the names and the harmless edits of each. Comments and reordered lines need no
entry there.
"""

from __future__ import annotations

import random
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from bench.mistakes.lines import is_deployed, line_mistakes_in, word_pattern
from bench.mistakes.making import TOPOLOGY, Mistake, mistakes_in, statement_mistakes_in
from bench.mistakes.repositories import FOLDER, network, read_files

DEPLOYED, STATED, FORGOTTEN, HARMLESS = "deployed", "topology", "forgotten", "harmless"
_HARMLESS_KINDS = ("comments", "reordering", "settings", "growth", "rename", "mixture")
_HARMLESS_VARIANTS = 5
_COMMENTS = ("Checked in the last review.", "Keep this in step with the runbook.", "Ask the platform team first.")
#: Two neighbours that match the same pattern can change places.
_UNORDERED = (r" *- \{.*\}", r" *topic .*", r" *[A-Z_]+: .*", r"[\w>.-]+ = .*", r" *\{\".*\},", r" +[\w-]+: \{.*\}")

Rename = tuple[str, str]


class Edit(NamedTuple):
    """New `lines` in place of `count` lines of a file, from the number `start`. With no count, they go before it."""

    file: str
    start: int
    count: int
    lines: tuple[str, ...]

    def overlaps(self, other: Edit) -> bool:
        """Tell whether both edits need the same line."""
        starts_before_end = self.start < other.start + other.count and other.start < self.start + self.count
        return self.file == other.file and starts_before_end


class Plan(NamedTuple):
    """One change to make. The `index` selects among the changes of that kind to the estate."""

    estate: str
    group: str
    kind: str
    index_in_kind: int

    @property
    def name(self) -> str:
        """Return the name by which `--write` finds the change."""
        return f"{self.estate}/{self.group}/{self.kind.replace(' ', '-')}/{self.index_in_kind}"


@dataclass(frozen=True)
class Change:
    """The `files` after a change. The report of a mistake should be at one of the `places`."""

    files: dict[str, str]
    places: tuple[tuple[str, int], ...] = ()
    description: str = ""


class Estate:
    """The sound files of an estate, and the changes to them."""

    def __init__(self, name: str, entry: Mapping[str, Any]) -> None:
        self.name = name
        self.is_held_out = bool(entry.get("held_out"))
        self.files = read_files(FOLDER / name)
        self.renames = [(str(old), str(new)) for old, new in entry["renames"].items()]
        self.settings = [self._edit(*setting) for setting in entry["settings"]]
        self.growth = [self._edit(*step) for step in entry.get("growth", ())]
        self._names = entry.get("names", ())
        self._lines = {file: text.splitlines() for file, text in self.files.items()}

    def plans(self) -> Iterator[Plan]:
        """Yield every change to the estate."""
        for (group, kind), mistakes in self._mistakes.items():
            yield from (Plan(self.name, group, kind, index) for index in range(len(mistakes)))
        for kind, omissions in self._omissions.items():
            yield from (Plan(self.name, FORGOTTEN, kind, index) for index in range(len(omissions)))
        for kind in _HARMLESS_KINDS:
            if (kind != "growth" or self.growth) and (kind != "reordering" or self._reorderings):
                yield from (Plan(self.name, HARMLESS, kind, index) for index in range(_HARMLESS_VARIANTS))

    def change(self, plan: Plan, seed: int) -> Change:
        """Make a change. The seed chooses its harmless edits."""
        generator = random.Random(f"{seed} {plan.name}")
        if plan.group == HARMLESS:
            return self._harmless(plan.kind, generator)
        if plan.group == FORGOTTEN:
            rename, kept = self._omissions[plan.kind][plan.index_in_kind]
            edits = _compatible([kept], self._companions(generator))
            return self.changed(edits, rename, kept, f"{rename[0]} becomes {rename[1]}, but not here")
        mistake = self._mistakes[plan.group, plan.kind][plan.index_in_kind]
        wrong = Edit(mistake.file, mistake.line, mistake.line_count, () if mistake.text is None else (mistake.text,))
        neighbours = self._neighbours(wrong) if generator.random() < 1 / 3 else []
        edits = _compatible([wrong], [*([edit] for edit in neighbours[:1]), *self._companions(generator)])
        old = "\n".join(self._lines[wrong.file][wrong.start - 1 :][: wrong.count])
        renames = [rename for rename in self.renames if not word_pattern(rename[0]).search(f"{old} {mistake.text}")]
        chosen = generator.choice(renames) if renames and generator.random() < 1 / 4 else None
        return self.changed(edits, chosen, wrong, f"{old.strip()} => {(mistake.text or 'nothing').strip()}")

    def changed(
        self, edits: Sequence[Edit], rename: Rename | None = None, wrong: Edit | None = None, description: str = ""
    ) -> Change:
        """Make the edits, and then the rename in all paths and lines, except those of the `wrong` edit."""

        def renamed(text: str) -> str:
            return word_pattern(rename[0]).sub(rename[1], text) if rename else text

        files, places = {}, []
        for file in sorted({*self.files, *(edit.file for edit in edits)}):
            old, position = self._lines.get(file, []), 0
            new: list[str] = []
            for edit in sorted(edit for edit in edits if edit.file == file):
                new += map(renamed, old[position : edit.start - 1])
                position = edit.start - 1 + edit.count
                if edit is wrong:
                    # A diff shows the lines on each side of a deleted one.
                    numbers = [len(new) + 1] if edit.lines else [len(new) + 1, len(new)]
                    places = [(renamed(file), number) for number in numbers]
                new += edit.lines if edit is wrong else map(renamed, edit.lines)
            new += map(renamed, old[position:])
            files[renamed(file)] = "\n".join(new) + "\n"
        return Change(files, tuple(places), description)

    def _edit(self, file: str, old: str, new: str) -> Edit:
        """Replace `old` in the first line that has it. Without `old`, append to the file or create it."""
        lines = self.files.get(file, "").splitlines()
        if not old:
            return Edit(file, len(lines) + 1, 0, tuple(new.splitlines()))
        for number, line in enumerate(lines, 1):
            if old in line:
                first, *others = line.replace(old, new, 1).splitlines()
                if first == line:
                    return Edit(file, number + 1, 0, tuple(others))
                return Edit(file, number, 1, (first, *others))
        raise ValueError(f"{self.name}/{file} has no line with {old!r}")

    @cached_property
    def _mistakes(self) -> dict[tuple[str, str], list[Mistake]]:
        folder = FOLDER / self.name
        if any(map(is_deployed, self.files)):
            brokers = [name for similar in self._names for name in similar]
        else:
            brokers = network(folder)[0]
        mistakes = [*mistakes_in(folder, brokers), *statement_mistakes_in(folder, brokers)]
        pools: dict[tuple[str, str], list[Mistake]] = {}
        for mistake in (*mistakes, *line_mistakes_in(self.files, self._names)):
            group = DEPLOYED if is_deployed(mistake.file) else STATED
            pools.setdefault((group, mistake.kind), []).append(mistake)
        return pools

    @cached_property
    def _omissions(self) -> dict[str, list[tuple[Rename, Edit]]]:
        """List the lines that each rename could miss, as edits that keep them."""
        pools: dict[str, list[tuple[Rename, Edit]]] = {}
        for rename in self.renames:
            kind = "renumbering" if rename[0].isdigit() else "rename"
            for file, number, line in self._numbered_lines():
                if word_pattern(rename[0]).search(line) and not line.lstrip().startswith("#"):
                    pools.setdefault(kind, []).append((rename, Edit(file, number, 1, (line,))))
        return pools

    def _numbered_lines(self) -> Iterator[tuple[str, int, str]]:
        for file, lines in self._lines.items():
            yield from ((file, number, line) for number, line in enumerate(lines, 1))

    @cached_property
    def comments(self) -> list[Edit]:
        """List a new comment for each line that can have one above it."""
        edits = []
        for file, number, line in self._numbered_lines():
            if number == 1 or file.endswith((".csv", ".json")) or self._lines[file][number - 2].endswith("\\"):
                continue
            if line.strip() and not line.lstrip().startswith(("{{", "{%", "---")):
                text = _COMMENTS[number % len(_COMMENTS)]
                comment = f"<!-- {text} -->" if file.endswith(".xml") else f"# {text}"
                indent = line[: len(line) - len(line.lstrip())]
                edits.append(Edit(file, number, 0, (indent + comment,)))
        return edits

    @cached_property
    def _reorderings(self) -> list[Edit]:
        edits = []
        for file, number, line in self._numbered_lines():
            previous = self._lines[file][number - 2]
            patterns = (".*",) if file.endswith(".csv") else _UNORDERED
            is_alike = any(re.fullmatch(pattern, line) and re.fullmatch(pattern, previous) for pattern in patterns)
            is_level = len(line) - len(line.lstrip()) == len(previous) - len(previous.lstrip())
            if number > 2 and is_alike and is_level:
                edits.append(Edit(file, number - 1, 2, (line, previous)))
        return edits

    def _neighbours(self, wrong: Edit) -> list[Edit]:
        """List the harmless edits that Git puts in one hunk with the wrong one. Those with most substance are first."""
        lines = self._lines[wrong.file]
        candidates = [*self.settings, *self._reorderings]
        if wrong.start > 1 and wrong.file == TOPOLOGY:
            candidates.append(Edit(wrong.file, wrong.start - 1, 1, (f"{lines[wrong.start - 2]}  # {_COMMENTS[0]}",)))
        neighbours = []
        for edit in (*candidates, *self.comments):
            touches = edit.start + edit.count == wrong.start or edit.start == wrong.start + wrong.count
            if edit.file == wrong.file and touches:
                neighbours.append(edit)
        return neighbours

    def _companions(self, generator: random.Random) -> list[list[Edit]]:
        """Choose harmless edits of several kinds. The edits of one inner list belong together."""
        chosen = [self.growth] if generator.random() < 1 / 3 else []
        for edits, most in ((self.settings, 2), (self._reorderings, 1), (self.comments, 2)):
            chosen += _some(generator, edits, most)
        return chosen

    def _harmless(self, kind: str, generator: random.Random) -> Change:
        chosen = {
            "comments": _some(generator, self.comments, 4),
            "reordering": _some(generator, self._reorderings, 3),
            "settings": _some(generator, self.settings, 3),
            "growth": [self.growth, *_some(generator, self.comments, 1)],
            "rename": _some(generator, self.comments, 1),
            "mixture": self._companions(generator),
        }
        rename = generator.choice(self.renames) if kind in ("rename", "mixture") else None
        description = f"{rename[0]} becomes {rename[1]}" if rename else ""
        return self.changed(_compatible([], chosen[kind]), rename, description=description)


def _some(generator: random.Random, edits: Sequence[Edit], most: int) -> list[list[Edit]]:
    return [[edit] for edit in generator.sample(edits, min(most, len(edits)))]


def _compatible(required: Sequence[Edit], optional: Sequence[Sequence[Edit]]) -> list[Edit]:
    """Add each list of optional edits that overlaps no earlier edit."""
    chosen = list(required)
    for edits in optional:
        if not any(edit == other or edit.overlaps(other) for edit in edits for other in chosen):
            chosen += edits
    return chosen


def read_estates() -> dict[str, Estate]:
    """Return the estates of `estates.yaml` by name."""
    entries = yaml.safe_load(Path(__file__).with_name("estates.yaml").read_text(encoding="utf-8"))
    return {name: Estate(name, entry) for name, entry in entries.items()}
