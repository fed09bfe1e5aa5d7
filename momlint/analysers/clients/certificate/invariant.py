"""Defines a certificate's invariant as the broker and client states that can never occur."""

from __future__ import annotations

from typing import NamedTuple, TypeAlias


class Excluded(NamedTuple):
    """A set of broker and client states that can never occur.

    It contains those with a global state in `world` and a distinct client in each set of `clients`. Sets are bit masks
    over the states of a compiled model.
    """

    world: int
    clients: tuple[int, ...]


#: An invariant states that all these sets are unreachable.
Invariant: TypeAlias = tuple[Excluded, ...]
