"""Lets the loops that read many files report their progress, without a callback in every signature."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sized
from typing import TypeVar

_T = TypeVar("_T")

#: The progress lines that are open. The last one receives the counts.
LISTENERS: list[Callable[[str], None]] = []


def announce(activity: str, file: str) -> None:
    """Show what the run does with a file, as in ``evaluating: start.sh``."""
    if LISTENERS:
        LISTENERS[-1](f"{activity}: {file}")


def counting(activity: str, items: Iterable[_T], file_of: Callable[[_T], str]) -> Iterator[_T]:
    """Yield `items`, and announce each as in ``reading file 3 of 40: a.conf``. An unknown total is omitted."""
    total = f" of {len(items):,}" if isinstance(items, Sized) else ""
    for number, item in enumerate(items, 1):
        if LISTENERS:
            announce(f"{activity} {number:,}{total}", file_of(item))
        yield item
