"""Defines a parsed YAML document, and the limits for parsing one file."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.findings import Problem, Related, Span
from momlint.source.decoding import Text
from momlint.source.nodes import Node

#: The budget for merged entries: one per character of the file, with a minimum for small files. A merge key takes about
#: ten characters and typically adds only a few defaults.
_MERGED_A_CHARACTER = 1
_FEW_MERGED = 20_000


class ReadingLimits(NamedTuple):
    """Resource limits for parsing one file.

    `depth` limits nesting, with aliases expanded. `alias_nodes` limits the total number of nodes that aliases expand
    to. `merged_entries` limits the total number of entries that merge keys add. Small files get a lower merge limit
    (see `most_merged`), so the cost stays proportional to the file size.
    """

    depth: int = 100
    alias_nodes: int = 5_000_000
    merged_entries: int = 1_000_000


@dataclass(slots=True, eq=False)
class DocumentRegion:
    """One YAML document of a file, parsed as far as possible.

    It runs from `first_line` (0-based) to the next region.

    - `sure_until`: the (line, column) up to which the tree is reliable.
    - `readable`: False if an error makes the document's meaning uncertain.
    - `explicit_end`: the document ends with ``...``.
    """

    first_line: int
    root: Node | None = None
    readable: bool = True
    explicit_end: bool = False
    sure_until: tuple[int, int] = (0, 0)
    problems: list[Problem] = field(default_factory=list)

    def report(self, span: Span, message: str, advice: str, *related: Related) -> None:
        """Record a syntax error that does not end the document."""
        self.problems.append(Problem("MOM101", span, message, advice, related))


class Abandoned(Exception):
    """A document exceeded a reading limit at the 0-based `line`."""

    def __init__(self, span: Span, message: str, advice: str) -> None:
        super().__init__(message)
        self.problem = Problem("MOM101", span, message, advice)
        self.line = span.start.line - 1


def most_merged(text: Text, limits: ReadingLimits) -> int:
    """Return the maximum number of entries that merge keys may add in this text."""
    return min(limits.merged_entries, max(_FEW_MERGED, _MERGED_A_CHARACTER * len(text.text)))
