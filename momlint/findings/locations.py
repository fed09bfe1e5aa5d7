"""Defines the positions in a file that findings point at."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple


class Position(NamedTuple):
    """A position in a text. Lines and columns start at 1, and columns count characters, not bytes."""

    line: int
    column: int


class Span(NamedTuple):
    """A range of text that includes `start` and excludes `end`."""

    start: Position
    end: Position


def span_object(span: Span) -> dict[str, dict[str, int]]:
    """Convert a span to a JSON object. Lines and columns start at 1, and the end is exclusive."""
    return {"start": span.start._asdict(), "end": span.end._asdict()}


@dataclass(frozen=True, slots=True)
class Related:
    """A secondary location of a finding, with its message."""

    file: str
    span: Span
    message: str
    #: Whether it declares a link, broker or group whose tolerated failure causes the finding.
    is_critical: bool = field(default=False, repr=False, compare=False)
