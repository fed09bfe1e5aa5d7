"""Define the result of the query about single points of failure."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias


@dataclass(frozen=True, slots=True)
class Cut:
    """A single point of failure, with the number of required pairs that it disconnects and the first such pair."""

    element: int
    pairs: int
    source: int
    dest: int


#: All single points of failure, sorted by element.
Survey: TypeAlias = tuple[Cut, ...]
