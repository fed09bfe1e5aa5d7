"""Strings that a format assembles from several places, and whose parts may be unknown."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, Self

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.conditions import Guard
from momlint.source.generated_text import MAX_CHARACTERS, TextBuilder
from momlint.source.origin import Origin
from momlint.source.placeholders import depends_on
from momlint.source.values import InterpolationEdit, Invalid, Scalar

_PLACEHOLDER = re.compile(r"\$\{[^{}]*\}")


class LocatedString(str):
    """The concatenation of `pieces`. `unknown` names the first part that is a placeholder, or is empty."""

    pieces: tuple[Scalar, ...]
    unknown: str
    #: The values that an unknown condition chooses from, each with its guard. They may have any type.
    alternatives: tuple[tuple[Guard, Any], ...] = ()
    #: The same text with a distinct placeholder for each distinct unknown value. It is empty if it equals the text.
    #: For example, the text has ``${env}`` for any value that depends on `env`, where `exact` has ``${lower(env)}``.
    exact: str = ""
    #: The original text, if this string is the `exact` form of another.
    written: str = ""

    def __new__(cls, pieces: Iterable[Scalar], unknown: str = "") -> Self:
        """Join the pieces. Raise `Invalid` if the string is too long."""
        kept, length = [], 0
        for piece in pieces:
            length += len(piece.value)
            if length > MAX_CHARACTERS:
                raise Invalid(piece, phrase("expansion-limit", limit=MAX_CHARACTERS))
            if piece.value:
                kept.append(piece)
        self = super().__new__(cls, "".join(piece.value for piece in kept))
        self.pieces, self.unknown = tuple(kept), unknown
        return self

    def with_alternatives(self, alternatives: tuple[tuple[Guard, Any], ...]) -> Self:
        """Return a copy that has other alternatives."""
        copy = str.__new__(type(self), self)
        vars(copy).update(vars(self), alternatives=alternatives)
        return copy

    def with_exact(self, exact: str) -> Self:
        """Set `exact` on a new string, and return the string."""
        if exact and exact != self:
            self.exact = exact
        return self

    def exact_form(self) -> Self:
        """Return a string with the text `exact`. It keeps what a subclass adds, such as a decoded value."""
        if not self.exact:
            return self
        form = type(self)([self.pieces[0].with_value(self.exact)], self.unknown)
        vars(form).update(vars(self), pieces=form.pieces, exact="", written=str(self))
        return form

    def origin(self, name: str) -> Origin:
        """Return the origin of a file `name` that holds this string, which must not be empty."""
        builder = TextBuilder(self.pieces[0])
        for piece in self.pieces:
            builder.copy(piece)
        return builder.build(name)[1]

    def cut(self, start: int, end: int) -> LocatedString:
        """Return ``self[start:end]`` with its locations."""
        part = LocatedString(self._cut(start, end), self.unknown if "${" in self[start:end] else "")
        if not (self.exact and part.unknown):
            return part
        # Give each placeholder of the part the exact form that it has in the whole string.
        symbols = iter(_PLACEHOLDER.findall(self.exact)[len(_PLACEHOLDER.findall(self[:start])) :])
        return part.with_exact(_PLACEHOLDER.sub(lambda match: next(symbols, match[0]), part))

    def _cut(self, start: int, end: int) -> Iterator[Scalar]:
        for piece in self.pieces:
            length = len(piece.value)
            if start <= 0 and end >= length:
                yield piece
            elif start < length and end > 0:
                yield part_of(piece, max(start, 0), min(end, length))
            start, end = start - length, end - length


class Derived(LocatedString):
    """A placeholder for a value that only depends on `unknown`, such as a choice between two values."""


class Encoded(LocatedString):
    """JSON or Base64 text that remembers the `decoded` value with its locations."""

    decoded: Any


def encoding_of(written: LocatedString, decoded: Any) -> Encoded:
    """Return the text `written` as the encoding of the value `decoded`."""
    result = Encoded(written.pieces, written.unknown).with_exact(written.exact)
    result.decoded = decoded
    return result


def part_of(scalar: Scalar, start: int, end: int) -> Scalar:
    """Return ``scalar.value[start:end]`` with its location. The scalar must not have edits of another kind."""
    value = scalar.value[start:end]
    if scalar.raw is None:
        return scalar.with_value(value)
    skipped = start + sum(edit.end for edit in scalar.edits)
    return scalar._replace(value=value, edits=(InterpolationEdit(0, skipped, 0),) if skipped else ())


def placeholder(name: str, at: Scalar) -> LocatedString:
    """Return the text that stands for an unknown value."""
    return LocatedString([at.with_value(f"${{{name}}}")], name)


def derived(name: str, at: Scalar) -> Derived:
    """Return the text that stands for a value that depends on an unknown one."""
    return Derived(placeholder(name, at).pieces, name)


def inserted(text: str, at: Scalar) -> LocatedString:
    """Locate a value at the reference `at` that inserts it. Lines and XML elements keep their own locations."""
    if not isinstance(text, LocatedString):
        return LocatedString([at.with_value(text)])
    if "\n" in text or "<" in text:
        return text
    moved = LocatedString([at.with_value(str(text))], text.unknown)
    return moved.with_exact(text.exact) if text.exact else moved


def concatenate(parts: Iterable[LocatedString]) -> LocatedString:
    """Join strings."""
    parts = list(parts)
    unknown = next((part.unknown for part in parts if part.unknown), "")
    joined = LocatedString((piece for part in parts for piece in part.pieces), unknown)
    return joined.with_exact("".join(part.exact or part for part in parts)) if unknown else joined


def separated(separator: LocatedString, parts: Iterable[LocatedString]) -> LocatedString:
    """Join strings with a separator."""
    return concatenate([string for part in parts for string in (separator, part)][1:])


def unknown_value(at: Scalar, what: str, name: str) -> Problem:
    """Report that `what` depends on the unknown value `name`."""
    help_ = (
        f"set it with `--var {name}=VALUE`" if re.fullmatch(r"[\w.-]+", name) else "use a literal value or a variable"
    )
    return at.problem(depends_on(what, name), help_)
