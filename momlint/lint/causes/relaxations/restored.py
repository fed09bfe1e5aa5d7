"""Lists the edits that undo a part of the change, for ``check --base``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence, Set
from difflib import SequenceMatcher
from typing import TYPE_CHECKING, Final

from momlint.findings import Position, Span
from momlint.findings.masking import mask_lines
from momlint.findings.root_causes import TextEdit
from momlint.lint.causes.relaxations.form import Relaxation, Tier
from momlint.source.decoding import decode

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Symptoms

#: A run of edited lines up to this length is also restored line by line.
_MAX_SINGLE_LINES: Final = 12


def relaxations(symptoms: Symptoms, former: Mapping[str, bytes], required: Set[tuple[str, int]]) -> list[Relaxation]:
    """Return a relaxation for each edited line or run of lines. `former` has the base's content of the edited files."""
    estate = symptoms.estate
    near = {}
    for rating, entry in symptoms.near_links:
        for line in range(entry.node.span.start.line, entry.node.span.end.line + 1):
            near[entry.file, line] = rating
    names = [estate.names[broker] for broker in symptoms.focus[:4]]
    restorations = []
    for source in estate.loaded.sources:
        if source.file not in former:
            continue
        old = decode(former[source.file])[0].lines
        restorer = _Restorer(source.file, old, source.lines, estate.files.line_break(source.file))
        for old_lines, new_lines in _hunks(old, source.lines):
            relaxation = restorer.restoring(old_lines, new_lines)
            lines = [(source.file, line + 1) for line in new_lines] or [relaxation.line]
            rating = max(near.get(line, 0.0) + (line in symptoms.cited) for line in lines)
            text = "\n".join([*(old[line] for line in old_lines), *(source.lines[line] for line in new_lines)])
            rating += any(word in text for name in names for word in name.split("-")[-1:])
            is_required = bool(new_lines) and not required.isdisjoint(lines)
            restorations.append(relaxation._replace(rating=rating - len(lines) / 1000, changes_requirement=is_required))
    return sorted(restorations, key=lambda each: (each.changes_requirement, -each.rating))


def _hunks(old: Sequence[str], new: Sequence[str]) -> Iterator[tuple[range, range]]:
    """Yield the 0-based lines that differ. A comment or an empty line causes no finding."""
    for tag, old_start, old_end, new_start, new_end in SequenceMatcher(None, old, new).get_opcodes():
        old_lines, new_lines = range(old_start, old_end), range(new_start, new_end)
        hunks = [] if tag == "equal" else [(old_lines, new_lines)]
        if hunks and 1 < max(len(old_lines), len(new_lines)) <= _MAX_SINGLE_LINES:
            if len(old_lines) == len(new_lines):
                hunks += [(old_lines[at : at + 1], new_lines[at : at + 1]) for at in range(len(new_lines))]
            elif not old_lines:
                hunks += [(old_lines, new_lines[at : at + 1]) for at in range(len(new_lines))]
        for removed, added in hunks:
            if _content(old, removed) != _content(new, added):
                yield removed, added


def _content(lines: Sequence[str], numbers: range) -> list[str]:
    texts = (lines[number].rstrip() for number in numbers)
    return [text for text in texts if text and not text.lstrip().startswith("# ")]


class _Restorer:
    def __init__(self, file: str, old: Sequence[str], new: Sequence[str], line_break: str) -> None:
        self._file, self._old, self._new, self._line_break = file, old, new, line_break
        self._masked = mask_lines(new)

    def restoring(self, old_lines: range, new_lines: range) -> Relaxation:
        """Return the relaxation that puts some old lines in place of some new ones."""
        text = "".join(self._old[line] + self._line_break for line in old_lines)
        if new_lines.start >= len(self._new):
            text = self._line_break + text  # The last line may lack its ending.
        edit = TextEdit(self._file, Span(Position(new_lines.start + 1, 1), Position(new_lines.stop + 1, 1)), text)
        span = self._whole_line(min(new_lines.start, len(self._new) - 1))
        if not new_lines:
            where = "before" if new_lines.start < len(self._new) else "after"
            instruction = f"restore what the change removes {where} this line"
        elif not old_lines:
            instruction = "remove what the change adds here"
        elif len(old_lines) == len(new_lines) == 1:
            span, instruction = self._in_line(self._old[old_lines.start], new_lines.start)
        else:
            instruction = f"undo the change of lines {new_lines.start + 1} to {new_lines.stop}"
        return Relaxation(Tier.RESTORED, 0.0, self._file, span, (edit,), instruction)

    def _whole_line(self, index: int) -> Span:
        line = self._new[index]
        return Span(Position(index + 1, len(line) - len(line.lstrip()) + 1), Position(index + 1, len(line) + 1))

    def _in_line(self, old: str, index: int) -> tuple[Span, str]:
        """Return the words that differ, and the instruction. It quotes the base only if no secret can be among them."""
        new = self._new[index]
        start = 0
        while start < min(len(old), len(new)) and old[start] == new[start]:
            start += 1
        end = 0
        while end < min(len(old), len(new)) - start and old[-1 - end] == new[-1 - end]:
            end += 1
        while start and _is_in_word(new[start - 1]):
            start -= 1
        while end and _is_in_word(new[-end]):
            end -= 1
        was, now = old[start : len(old) - end], new[start : len(new) - end]
        span = Span(Position(index + 1, start + 1), Position(index + 1, start + len(now) + 1))
        is_one_word = all(map(_is_in_word, was + now))
        is_sheet = self._file.lower().endswith(".csv")
        is_shown = self._masked[index][start : len(new) - end] == now and mask_lines([old])[0] == old
        if not is_shown or (is_sheet and not (is_one_word and now)):
            return span, "undo the change of this line"
        if was.strip(", ") and now.strip(", "):
            return span, f"change `{now}` back to `{was}`"
        return span, f"restore `{was.strip(', ')}`" if was.strip(", ") else f"remove `{now.strip(', ')}` again"


def _is_in_word(character: str) -> bool:
    return character.isalnum() or character in "-_./*#>+\"'"
