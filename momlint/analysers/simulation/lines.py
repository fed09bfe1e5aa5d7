"""Split simulation scripts into words with source positions. A script has one step per line and ``#`` comments."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from momlint.base.phrasing import phrase
from momlint.findings import Position, Problem, Span

_LINE = re.compile(r"\r\n?|\n")
_WORD = re.compile(r"\S+")
#: The largest duration or count that a script may contain.
LARGEST_WHOLE = 1_000_000_000


@dataclass(frozen=True, slots=True)
class ScriptWord:
    """A word of a script with its 1-based line and column."""

    text: str
    line: int
    column: int

    @property
    def span(self) -> Span:
        """Return the word's source span."""
        return Span(Position(self.line, self.column), Position(self.line, self.column + len(self.text)))

    def problem(self, message: str, help: str = "") -> Problem:
        """Create a MOM102 problem located at this word."""
        return Problem("MOM102", self.span, message, help)

    def error(self, message: str, help: str = "") -> ScriptError:
        """Create the error for a problem at this word."""
        return ScriptError(self.problem(message, help))


def lines_of(text: str) -> list[str]:
    """Split text into lines without their line endings."""
    return _LINE.split(text)


def tokenise(text: str) -> Iterator[list[ScriptWord]]:
    """Yield the words of each non-empty line. A word that starts with ``#`` begins a comment."""
    for number, line in enumerate(lines_of(text), 1):
        words = []
        for match in _WORD.finditer(line):
            if match[0].startswith("#"):
                break
            words.append(ScriptWord(match[0], number, match.start() + 1))
        if words:
            yield words


def parse_integer(word: ScriptWord, what: str, least: int = 0) -> int:
    """Parse a word as an integer of at least `least`. Raises `ScriptError` if it is invalid."""
    if not re.fullmatch("[0-9]{1,10}", word.text) or not least <= int(word.text) <= LARGEST_WHOLE:
        raise word.error(phrase("whole-number-expected", what=what, least=least, word=word.text))
    return int(word.text)


class ScriptError(Exception):
    """An error in one line of a script."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem
