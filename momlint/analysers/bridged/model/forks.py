"""Finds the forks of a topology: the points at which a broker gives a message to only some of several links.

For example, a load-balanced set of links is one fork with an alternative for each link. An arc (one direction of a
link) belongs to a fork if it has a `Choice`. The arcs of one broker with the same ``group`` form one fork.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from momlint.model.facts.choices import Choice


class Fork(NamedTuple):
    """A decision at `broker`: the arcs of one alternative get a copy or, if it is `optional`, perhaps none.

    The chosen arcs then apply their filters and loop prevention.
    """

    broker: int
    alternatives: tuple[tuple[int, ...], ...]
    optional: bool


class Forks:
    """The forks of a topology, by broker and by arc. An arc without a fork gets every copy."""

    def __init__(self, arcs: Iterable[tuple[int, int, Choice]]) -> None:
        """Group the working arcs, given as (number, tail, choice)."""
        self.at: dict[int, list[Fork]] = {}
        self.of_arc: dict[int, Fork] = {}
        groups: dict[tuple[int, str, bool], dict[str, list[int]]] = {}
        optional = set()
        for number, tail, choice in arcs:
            key = tail, choice.group, choice.fallback
            groups.setdefault(key, {}).setdefault(choice.alternative, []).append(number)
            if choice.optional:
                optional.add(key)
        for key, alternatives in groups.items():
            tail, group, is_fallback = key
            # The fallbacks form their own fork, so that they never take a copy from the others.
            is_optional = key in optional or (is_fallback and (tail, group, False) in groups)
            if is_optional or len(alternatives) > 1:
                fork = Fork(tail, tuple(map(tuple, alternatives.values())), is_optional)
                self.at.setdefault(tail, []).append(fork)
                self.of_arc.update((number, fork) for numbers in fork.alternatives for number in numbers)
