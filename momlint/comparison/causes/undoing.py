"""Words the edit that undoes a hunk. It quotes whole values and removed lines, unless they may be secret.

The syntax of a topology file, a broker's configuration or a manifest says what a value means, so patterns find their
secrets. A *variable* has no such meaning, whatever its name. Every line of any other file counts as a variable.
`ReadValues` shows its value only if a reader has taken it for a host, a port, a topic or the name of an object.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.columns import indent_of
from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.base.phrasing import counted
from momlint.findings import Position, Span
from momlint.findings.masking import mask, mask_lines
from momlint.findings.masking.comparisons import unread_words
from momlint.findings.masking.lengths import shortened
from momlint.findings.masking.text import words_in
from momlint.findings.meaning import FindingRole
from momlint.model.read_names import Understanding
from momlint.source.credentials import MIN_VALUE
from momlint.source.revisions.hunks import Hunk, WordEdit, word_edits

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.network.broker import Broker
    from momlint.model.opened import Opened


_SHEETS: Final = (".csv", ".tsv", ".txt")
#: The further files of a broker that have its syntax. Others may be lists of passwords.
_INCLUDES: Final = (".conf", ".config", ".json", ".xml", "acl")
#: A line that shows its file to be a Compose file, a manifest, a template of CloudFormation or a Terraform module.
_PACKAGING: Final = re.compile(r'services:|apiVersion:|Resources:|resource "')
#: The start of a block of variables in such a file.
_VARIABLES: Final = re.compile(
    r"(?i)(?<![\w.-])(?:env|environment|stringData|literals|values|parameters|args|command|secrets)[\"']?\s*[:={]"
    r"|^(?:x-|variable |locals )|^[\s\"'-]*(?:value|default)[\"']?\s*[:=]"
)
_CAPITAL_NAME: Final = re.compile(r"""[\s"'-]*(?:export )?[A-Z][A-Z0-9_]*["']?\s*[:=]""")

#: An instruction quotes at most this many characters of each version.
_MAX_QUOTED: Final = 100
#: A help lists at most this many lines of the base, and this many characters of each.
_MAX_LISTED, _MAX_COLUMNS = 20, 400
_QUOTED: Final = r"""(?<!\w)(?:"[^"]*"|'[^']*')"""
#: A value is a quoted text, or a run of characters without spaces, brackets and separators.
_VALUE: Final = re.compile(rf"{_QUOTED}|(?:[^\s,;:=\[\]{{}}<>\"']|:(?=\S))+")
_BRACKET: Final = re.compile(rf"{_QUOTED}|(?P<opening>[\[{{])|(?P<closing>[\]}}])")
_YAML_COMMENT: Final = re.compile(rf"{_QUOTED}|(?P<comment>\s+#)")


class ReadValues:
    """What the readers have found in some versions of one topology file or deployment.

    `findings` are printed beside the lines. What one says about input that momlint has understood is no secret.
    """

    def __init__(self, versions: Iterable[Opened], findings: Iterable[Finding] = ()) -> None:
        self._names: set[str] = set()
        for finding in findings:
            if finding.meaning.role is FindingRole.FAULT:
                self._names.update(mask(finding.message).split("`")[1::2])
        self._passwords: set[str] = set()
        self._topology_files: set[str] = set()
        self._configurations: set[str] = set()
        for opened in versions:
            self._add(opened)

    def _add(self, opened: Opened) -> None:
        self._topology_files |= opened.topology_files()
        self._names |= opened.read_names()
        self._passwords.update(password for password in opened.read_passwords() if len(password) >= MIN_VALUE)
        for part in opened.joined.values():
            for broker in part.network.brokers.values():
                self._configurations.update(_configurations_of(broker, opened))

    @cached_property
    def understanding(self) -> Understanding:
        """Return what excerpts may show of any of the versions."""
        return Understanding(frozenset(self._topology_files), frozenset(words_in(self._names - self._passwords)))

    def masked(self, file: str, lines: Sequence[str], numbers: Iterable[int]) -> SourceLines:
        """Return the lines of a file with the passwords marked, and the unread values in some lines, counted from 0."""
        # A password that is also the name of a host would hide that host in every line.
        credentials = credentials_of(lines) | FileCredentials(values=self._passwords - self._names)
        # The reader of a sheet has marked the cells that it does not use.
        is_read_sheet = file.lower().endswith(_SHEETS) and bool(credentials.ranges)
        if is_read_sheet or file in self._topology_files:
            return SourceLines(lines, credentials)
        has_syntax = file in self._configurations or any(map(_PACKAGING.match, lines))
        harmless = (self._names - self._passwords) | self.understanding.words
        starts = mask_lines(lines).starts
        for number in numbers:
            if 0 <= number < len(lines) and (not has_syntax or _is_variable(lines, number)):
                for start, end in unread_words(lines[number], harmless):
                    credentials.ranges.add((starts[number] + start, starts[number] + end))
        return SourceLines(lines, credentials)


def _is_variable(lines: Sequence[str], number: int) -> bool:
    """Return whether a line assigns a name in capitals, or is in a block of variables."""
    if _CAPITAL_NAME.match(lines[number]):
        return True
    depth = len(lines[number]) + 1
    for line in reversed(lines[: number + 1]):
        content = line.lstrip(" \t-")
        indent = len(line) - len(content)
        if content and not content.startswith("#") and indent < depth:
            if _VARIABLES.search(line):
                return True
            depth = indent
    return False


def _configurations_of(broker: Broker, opened: Opened) -> Iterator[str]:
    """Yield the files that have the syntax of a broker, and their templates."""
    for file, _ in broker.texts:
        if file.endswith(_INCLUDES) or (file == broker.file and broker.has_config):
            yield file
            if file in opened.origins and opened.origins[file].file.endswith((".j2", ".tpl", ".tftpl", ".template")):
                yield opened.origins[file].file


class Undoing(NamedTuple):
    """A hunk and the `lines` of its file. `shown` has those lines with their masks, and `former` the hunk's text."""

    hunk: Hunk
    lines: Sequence[str]
    shown: Sequence[str]
    former: Sequence[str]

    def span(self) -> Span:
        """Return the value that the hunk replaces, or else its first line. A removal is at a line beside it."""
        hunk, lines = self.hunk, self.lines
        if hunk.is_one_line and (edit := self._quoted_edit() or self._edit()).start < edit.end:
            return Span(Position(hunk.lines.start + 1, edit.start + 1), Position(hunk.lines.start + 1, edit.end + 1))
        if hunk.lines:
            number = next((number for number in hunk.lines if lines[number].strip()), hunk.lines.start)
        else:
            number, _ = self._neighbour()
        line = lines[number] if lines else ""
        return Span(Position(number + 1, indent_of(line) + 1), Position(number + 1, self._end(line) + 1))

    def removal_label(self) -> str:
        """Return the label of the line beside a removal."""
        _, side = self._neighbour()
        removed = "a line" if len(self.hunk.text) == 1 else counted(len(self.hunk.text), "line")
        return f"the change removes {removed} {side} this one"

    def is_quotable(self) -> bool:
        """Return whether the hunk is one line, and a help may quote both versions of its edited words."""
        return self._quoted_edit() is not None

    def instruction(self, *, names_line: bool = False) -> str:
        """Return the instruction to undo the hunk. With `names_line`, it places a removed line by a line number."""
        hunk = self.hunk
        if not hunk.lines:
            return self._restoration(names_line=names_line)
        lines = f"lines {hunk.lines.start + 1} to {hunk.lines.stop}"
        if not hunk.text:
            return f"remove what the change adds {'here' if len(hunk.lines) == 1 else f'in {lines}'}"
        written, former = self._versions()
        if written and former:
            return f"change `{written}` back to `{former}`"
        if written or former:
            return f"restore `{former}`" if former else f"remove `{written}` again"
        return "undo this change" if len(hunk.lines) == 1 else f"undo this change in {lines}"

    def old_value(self) -> str:
        """Return the text of the base that the instruction quotes, if it is a whole value or line."""
        if not self.hunk.lines:
            return self._removed_line()
        written, former = self._versions()
        return former if written else ""

    def shows_base(self) -> bool:
        """Return whether the hunk has text of the base, and masks do not hide all that the change does to it."""
        looks_unchanged = [*self.former] == [self.shown[number] for number in self.hunk.lines]
        return bool("".join(self.former).strip()) and not looks_unchanged

    def with_old_lines(self, advice: str) -> str:
        """Return a help that ends in the lines of the base, unless the instruction quotes them or they are masked."""
        if self.old_value() or not self.shows_base():
            return advice
        indent = self._former_indent()
        former = map(shortened, self.former[:_MAX_LISTED], self.hunk.text)
        listed = [line[indent : indent + _MAX_COLUMNS] for line in former]
        if len(self.former) > _MAX_LISTED:
            listed.append(f"... and {counted(len(self.former) - _MAX_LISTED, 'more line')}")
        separator = "\n" if "\n" in advice else "; "
        return "\n".join([f"{advice}{separator}the base has:", *listed])

    def _restoration(self, *, names_line: bool) -> str:
        number, side = self._neighbour()
        quoted = self._removed_line()
        removed = "the removed line" if len(self.hunk.text) == 1 else "the removed lines"
        place = f"line {number + 1}" if names_line else "this line"
        instruction = f"restore {f'`{quoted}`' if quoted else removed} {side} {place}"
        indent = self._former_indent()
        if not self.lines or indent == indent_of(self.lines[number]):
            return instruction
        return f"{instruction}, indented by {counted(indent, 'space')}" if indent else f"{instruction}, not indented"

    def _removed_line(self) -> str:
        """Return the only line that the change removes, unless it must not be quoted."""
        if len(self.hunk.text) != 1:
            return ""
        line = self.hunk.text[0]
        content = line[: self._end(line)]
        return content.strip() if self.former[0].startswith(content) and _fits(content.strip()) else ""

    def _neighbour(self) -> tuple[int, str]:
        """Return the line that stands for a removal, and the side of it. The next line may be in another block."""
        lines, start = self.lines, self.hunk.lines.start
        previous = next((number for number in reversed(range(start)) if lines[number].strip()), None)
        following = next((number for number in range(start, len(lines)) if lines[number].strip()), None)
        ends_paragraph = previous == start - 1 and following != start
        is_last = following is None or ends_paragraph or indent_of(lines[following]) < self._former_indent()
        if previous is not None and is_last:
            return previous, "after"
        return following or 0, "before"

    def _former_indent(self) -> int:
        return min((indent_of(line) for line in self.hunk.text if line.strip()), default=0)

    def _versions(self) -> tuple[str, str]:
        """Return the text that a line has and the text that the hunk puts there, or nothing if either is masked."""
        edit = self._quoted_edit()
        if edit is None:
            return "", ""
        return self.lines[self.hunk.lines.start][edit.start : edit.end].strip(", "), edit.former.strip(", ")

    def _quoted_edit(self) -> WordEdit | None:
        """Return the first form of the line's edit that is short and has no mask."""
        if not self.hunk.is_one_line:
            return None
        number = self.hunk.lines.start
        for edit in self._forms():
            written = self.lines[number][edit.start : edit.end]
            is_shown = self.shown[number][edit.start : edit.end] == written
            if is_shown and self.former[0].startswith(edit.former, edit.start) and _fits(written, edit.former):
                return edit
        return None

    def _forms(self) -> Iterator[WordEdit]:
        """Yield the edit of a line with its whole values. An added or removed value comes with its list or line."""
        line, former = self.lines[self.hunk.lines.start], self.hunk.text[0]
        edit = self._edit()
        # Both versions have the same `head` and `tail`, which count characters.
        head, tail = edit.start, len(line) - edit.end
        for version in (line, former, line):
            start, end = _whole_values(version, head, len(version) - tail)
            head, tail = start, len(version) - end
        values = _between(line, former, head, tail)
        if line[values.start : values.end].strip(", ") and values.former.strip(", "):
            yield values
        else:
            start, end = _enclosure(line, values.start, values.end) or (indent_of(line), self._end(line))
            yield _between(line, former, min(start, head), min(len(line) - end, tail))
            yield values
        yield edit

    def _edit(self) -> WordEdit:
        """Return one edit that covers all the edited words of a line."""
        line, former = self.lines[self.hunk.lines.start], self.hunk.text[0]
        edits = word_edits(former, line)
        return _between(line, former, edits[0].start, len(line) - edits[-1].end)

    def _end(self, line: str) -> int:
        """Return the length of a line without its trailing spaces and, in YAML, without its comment."""
        if self.hunk.file.endswith((".yaml", ".yml")):
            for match in _YAML_COMMENT.finditer(line, indent_of(line)):
                if match["comment"]:
                    return match.start()
        return max(len(line.rstrip()), indent_of(line))


def _between(line: str, former: str, head: int, tail: int) -> WordEdit:
    return WordEdit(head, len(line) - tail, former[head : len(former) - tail])


def _whole_values(line: str, start: int, end: int) -> tuple[int, int]:
    """Extend a part of a line, so that it divides no value."""
    for value in _VALUE.finditer(line):
        if value.start() < start < value.end():
            start = value.start()
        if value.start() < end < value.end():
            end = value.end()
    return start, end


def _enclosure(line: str, start: int, end: int) -> tuple[int, int] | None:
    """Return the innermost brackets around a part of a line."""
    openings: list[int] = []
    for match in _BRACKET.finditer(line):
        if match["opening"]:
            openings.append(match.start())
        elif match["closing"] and openings and (opening := openings.pop()) < start and end < match.end():
            return opening, match.end()
    return None


def _fits(*texts: str) -> bool:
    return all(len(text) <= _MAX_QUOTED and "`" not in text for text in texts)
