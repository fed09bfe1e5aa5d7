"""Lets long loops report their progress, without a callback in every signature."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sized
from typing import TypeVar

_T = TypeVar("_T")

#: The progress lines that are open. The last one receives the counts.
LISTENERS: list[Callable[[str], None]] = []


class ProgressStep(str):
    """A message that adds detail to the current activity, and does not replace it."""

    __slots__ = ()


class ProgressCount(str):
    """A message that says how far the current step is. The next step removes it."""

    __slots__ = ()


def announce(activity: str, file: str) -> None:
    """Show what the run does with a file, as in ``evaluating: start.sh``."""
    if LISTENERS:
        LISTENERS[-1](f"{activity}: {file}")


def announce_step(activity: str, index: int = 0, total: int | None = None) -> None:
    """Show a step of the current activity. A 0-based `index` and a `total` give ``routing scenario 3 of 40``."""
    if LISTENERS:
        LISTENERS[-1](ProgressStep(activity if total is None else f"{activity} {index + 1:,} of {total:,}"))


def counting_in_step(noun: str, items: Collection[_T]) -> Iterator[_T]:
    """Yield `items`, and show each beside the current step, as in ``topic 3 of 40``. One item needs no count."""
    for number, item in enumerate(items, 1):
        if LISTENERS and len(items) > 1:
            LISTENERS[-1](ProgressCount(f"{noun} {number:,} of {len(items):,}"))
        yield item


def counting(activity: str, items: Iterable[_T], file_of: Callable[[_T], str]) -> Iterator[_T]:
    """Yield `items`, and announce each as in ``reading file 3 of 40: a.conf``. An unknown total is omitted."""
    total = f" of {len(items):,}" if isinstance(items, Sized) else ""
    for number, item in enumerate(items, 1):
        if LISTENERS:
            announce(f"{activity} {number:,}{total}", file_of(item))
        yield item
