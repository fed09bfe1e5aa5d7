"""Defines the values of packaging files. Each string keeps its source location through interpolation and merging.

A string has three forms. The *source* is as the file has it, with quotes and indentation. The *raw* text is the parsed
string. The *value* is the raw text after variable interpolation, whose replacements are the *edits*.
"""

from __future__ import annotations

import os
import re
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple, TypeAlias

from momlint.base.escaping import plain_path
from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related, Span
from momlint.source.decoding import Text
from momlint.source.gaps import gap
from momlint.source.origin import Sourced
from momlint.source.yaml_nodes import ScalarNode, inside

#: An opening quote, or the header line of a YAML block or a heredoc.
_OPENING = re.compile(r"""["']|(?:[|>]|<<)[^\n]*\n|""")

YAML_BOOLEANS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
#: Locating one word takes time in proportion to the whole string. In longer strings, all words share one span.
_MAX_LOCATED = 2_000
#: A shell word with its quotes and escapes, such as `--name="a b"`.
_WORD = re.compile(r"""(?:[^\s'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*+")++|\S+""", re.DOTALL)
#: An escaped character (group 1), or the text in single quotes (group 2) or double quotes (group 3).
_QUOTED = re.compile(r"""\\(.)|'([^']*)'|"((?:[^"\\]|\\.)*+)\"""", re.DOTALL)


class PackagingFile(NamedTuple):
    """A packaging file. Relative paths in it start at `folder`."""

    file: str
    text: Text
    folder: str

    def whole(self) -> Scalar:
        """Return the content of the file as one string."""
        return Scalar(self.text.text, self, 0, len(self.text.text), self.text.text)


class InterpolationEdit(NamedTuple):
    """Records that interpolation replaced the characters from `start` to `end` with `length` characters."""

    start: int
    end: int
    length: int
    #: The assignment that supplied the characters, if it is in a file.
    definition: Scalar | None = None


class Scalar(NamedTuple):
    """A string between the offsets `start` and `end` of its source. `edits` turn the `raw` string into `value`.

    `plain` marks an unquoted value, which may be a number or a boolean. An unknown part is written as ``${NAME}``.
    """

    value: str
    source: PackagingFile
    start: int = 0
    end: int = 0
    raw: str | None = None
    edits: tuple[InterpolationEdit, ...] = ()
    plain: bool = False

    @classmethod
    def of(cls, sourced: Sourced) -> Scalar:
        """Convert a string from the type that product readers use."""
        start, end = (sourced.text.starts[line - 1] + column - 1 for line, column in sourced.span)
        source = PackagingFile(sourced.file, sourced.text, folder_of(sourced.file))
        return cls(sourced.value, source, start, end, sourced.value)

    @property
    def span(self) -> Span:
        """Return the location of the whole string."""
        return self.source.text.span(self.start, self.end)

    @property
    def location(self) -> tuple[str, Span]:
        """Return the file and span of the string."""
        return self.source.file, self.span

    @property
    def unset(self) -> str | None:
        """Return the first variable in the string that has no value."""
        match = re.search(r"\$\{(\w+)", self.value)
        return match[1] if match else None

    def with_value(self, value: str) -> Scalar:
        """Return another string at the same location."""
        return Scalar(value, self.source, self.start, self.end)

    def sourced(self) -> Sourced:
        """Convert the string to the type that product readers use."""
        return Sourced(self.value, self.source.file, self.source.text, self.span)

    def related(self, message: str) -> Related:
        """Return a secondary location of a finding at this string."""
        return Related(self.source.file, self.span, message)

    def problem(self, message: str, help_: str) -> Problem:
        """Return a gap at this string."""
        return gap(self.span, message, help_, file=self.source.file)

    def unknown(self, what: str) -> Problem:
        """Return the problem that `what` depends on the unset variable in this string."""
        message = phrase("depends-on-variable", what=what, name=self.unset)
        help_ = f"set it in `.env`, or pass `--var {self.unset}=VALUE`"
        return gap(self.span, message, help_, file=self.source.file, cause=self.unset or "")

    def path(self, folder: str | None = None) -> str | None:
        """Return the repository path that the string names, or None for a host path, a URL or an unknown path."""
        path = self.value.replace("\\", "/")
        if self.unset or re.match(r"[/~]|[A-Za-z]:/|\w+://|git@", path) or re.search(r"[\0\ud800-\udfff]", path):
            return None
        return join(self.source.folder if folder is None else folder, path)

    def locate(self, start: int, end: int) -> Span:
        """Return the location of ``value[start:end]``. Substituted text maps to its whole variable reference."""
        if self.raw is None or self.start == self.end:
            return self.span
        text = self.source.text
        if self.end - self.start == len(self.raw) and text.text.startswith(self.raw, self.start):
            return text.span(
                self.start + self._raw_offset(start, is_end=False), self.start + self._raw_offset(end, is_end=True)
            )
        node = ScalarNode(self.raw, "", *text.place(self.start), *text.place(self.end))
        return (
            inside(node, text.lines, self._raw_offset(start, is_end=False), self._raw_offset(end, is_end=True))
            or self.span
        )

    def words(self) -> list[Scalar]:
        """Split the string into words, removing shell quotes."""
        words = []
        starts = self.source.text.starts
        for match in _WORD.finditer(self.value):
            span = self.locate(*match.span()) if self.end - self.start <= _MAX_LOCATED else self.span
            start, end = (starts[line - 1] + column - 1 for line, column in span)
            words.append(Scalar(_QUOTED.sub(_unquote, match[0]), self.source, start, end))
        return words

    def _raw_offset(self, offset: int, is_end: bool) -> int:
        for edit in self.edits:
            if offset < edit.start or (is_end and offset == edit.start):
                break
            if offset < edit.start + edit.length:
                return edit.end if is_end else edit.start
            offset += edit.end - edit.start - edit.length
        return offset


class Invalid(Exception):
    """Stops reading a malformed file."""

    def __init__(self, at: Scalar, why: str) -> None:
        super().__init__(why)
        self.at, self.why = at, why
        self.problem = at.problem(
            phrase("file-not-read", why=why), "correct the file, or exclude it if it does not start a broker"
        )


class Table(dict[str, "Value"]):
    """A mapping. `at` locates each key. `replaced` holds the keys tagged ``!reset`` or ``!override``.

    The typed accessors treat null as absent and raise `Invalid` for a value of another type.
    """

    def __init__(self, entries: Iterable[tuple[Scalar, Value]] = ()) -> None:
        super().__init__()
        self.at: dict[str, Scalar] = {}
        self.replaced: set[str] = set()
        for key, value in entries:
            self.put(key, value)

    def put(self, key: Scalar, value: Value) -> None:
        """Set an entry and the location of its key."""
        self[key.value] = value
        self.at[key.value] = key

    def scalar(self, key: str) -> Scalar | None:
        """Return the scalar under `key`."""
        value = self.get(key)
        if value is None or isinstance(value, Scalar):
            return value
        raise Invalid(self.at[key], phrase("must-be-string", key=key))

    def string(self, key: str) -> str:
        """Return the text under `key`, or an empty string."""
        value = self.scalar(key)
        return value.value if value else ""

    def table(self, key: str) -> Table:
        """Return the mapping under `key`."""
        value = self.get(key)
        if isinstance(value, Table):
            return value
        if not value:
            return Table()
        raise Invalid(self.at[key], phrase("must-be-mapping", key=key))

    def entries(self, key: str) -> list[Scalar | Table]:
        """Return the list under `key`. A single value counts as a list of one."""
        value = self.get(key)
        items = value if isinstance(value, list) else [value]
        if any(isinstance(item, list) for item in items):
            raise Invalid(self.at[key], phrase("nested-list", key=key))
        return [item for item in items if item and not isinstance(item, list)]

    def scalars(self, key: str) -> list[Scalar]:
        """Return the list of scalars under `key`."""
        items = self.entries(key)
        if any(isinstance(item, Table) for item in items):
            raise Invalid(self.at[key], phrase("must-be-strings", key=key))
        return [item for item in items if isinstance(item, Scalar)]


Value: TypeAlias = Scalar | Table | list["Value"] | None


def table_of(**entries: Scalar) -> Table:
    """Build a mapping whose keys are located at their values."""
    return Table((value.with_value(key), value) for key, value in entries.items())


def nested_value(value: Value, *keys: str) -> Value:
    """Return the value at a path of keys, or None if there is none."""
    for key in keys:
        value = value.get(key) if isinstance(value, Table) else None
    return value


def mapping_of(value: Value) -> Table:
    """Return a value if it is a mapping, or else an empty one."""
    return value if isinstance(value, Table) else Table()


def table_at(value: Value, *keys: str) -> Table:
    """Return the mapping at a path of keys, or an empty one if the value has another shape."""
    return mapping_of(nested_value(value, *keys))


def as_list(value: Value) -> list[Value]:
    """Return the elements of a list. A single value counts as a list of one."""
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def text_at(value: Value, *keys: str) -> str:
    """Return the string at a path of keys, or an empty string if the value has another shape."""
    found = nested_value(value, *keys)
    return found.value if isinstance(found, Scalar) else ""


def rewritten(table: Table, change: Callable[[str, Scalar], Scalar]) -> Table:
    """Copy a mapping, and replace each string value with the result of `change`, which also receives its key."""

    def copy(key: str, value: Value) -> Value:
        if isinstance(value, list):
            return [copy(key, entry) for entry in value]
        if isinstance(value, Table):
            return rewritten(value, change)
        return None if value is None else change(key, value)

    result = Table((table.at[key], copy(key, value)) for key, value in table.items())
    result.replaced = set(table.replaced)
    return result


def overlaid(*tables: Table) -> Table:
    """Return a new mapping with the entries of all `tables`. The last value of a key wins."""
    result = Table()
    for table in tables:
        result.update(table)
        result.at.update(table.at)
    return result


def walk(value: Value, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Scalar]]:
    """Yield every string in a value, with the keys that lead to it."""
    if isinstance(value, Scalar):
        yield path, value
    elif isinstance(value, Table):
        for key, entry in value.items():
            yield from walk(entry, (*path, key))
    else:
        for entry in value or ():
            yield from walk(entry, path)


@lru_cache(maxsize=8192)
def join(folder: str, path: str) -> str:
    """Join and normalise a repository path."""
    return plain_path(os.path.normpath(os.path.join(folder, path)).replace(os.sep, "/"))


def folder_of(file: str) -> str:
    """Return the folder of a file. The current folder is ``.``."""
    return os.path.dirname(file) or "."


def _unquote(match: re.Match[str]) -> str:
    escaped, single_quoted, double_quoted = match.groups()
    if double_quoted:
        return re.sub(r"(?s)\\(.)", r"\1", double_quoted)
    return escaped or single_quoted or ""


class Slicer:
    """Locates substrings of `text`. If its characters cannot be found in the source, every piece spans all of it.

    `Scalar.locate` scans the whole string at each call. This class scans it only once.
    """

    def __init__(self, text: Scalar) -> None:
        self._text = text
        self._offsets = _source_offsets(text)
        self._is_verbatim = isinstance(self._offsets, range) and not text.edits
        #: Where the replacement of each edit starts in the value.
        self._starts: list[int] = []
        growth = 0
        for edit in text.edits:
            self._starts.append(edit.start + growth)
            growth += edit.length - (edit.end - edit.start)

    def cut(self, start: int, end: int, value: str | None = None, *, plain: bool = False) -> Scalar:
        """Return `value`, or else the substring itself, located at ``text.value[start:end]``."""
        text, offsets = self._text, self._offsets
        value = text.value[start:end] if value is None else value
        if self._is_verbatim:
            return Scalar(
                value, text.source, start=text.start + start, end=text.start + end, raw=value, edits=(), plain=plain
            )
        if offsets is None:
            return Scalar(value, text.source, text.start, text.end, plain=plain)
        if self._starts:
            start, end = self._raw_offset(start, is_end=False), self._raw_offset(end, is_end=True)
        last = len(offsets) - 1
        first = offsets[min(start, last)]
        stop = offsets[min(end, last) - 1] + 1 if start < min(end, last) else first
        return Scalar(value, text.source, start=first, end=stop, raw=value, edits=(), plain=plain)

    def _raw_offset(self, offset: int, *, is_end: bool) -> int:
        """Convert an offset in the value to one in the raw text. An offset inside an edit moves to its start or end."""
        index = (bisect_left if is_end else bisect_right)(self._starts, offset) - 1
        if index < 0:
            return offset
        edit = self._text.edits[index]
        beyond = offset - self._starts[index] - edit.length
        return edit.end + max(beyond, 0) if is_end or beyond >= 0 else edit.start


def _source_offsets(text: Scalar) -> Sequence[int] | None:
    """Return the source offset of each raw character and of the end. Quoting and indentation only add characters."""
    raw, source = text.value if text.raw is None else text.raw, text.source.text.text
    if text.end - text.start == len(raw) and source.startswith(raw, text.start):
        return range(text.start, text.end + 1)
    opening = _OPENING.match(source, text.start, text.end)
    cursor = opening.end() if opening else text.start
    offsets = array("q")
    for character in raw:
        if character.isspace():
            offsets.append(cursor)
            continue
        cursor = source.find(character, cursor, text.end) + 1
        if not cursor:
            return None
        offsets.append(cursor - 1)
    offsets.append(cursor)
    return offsets
