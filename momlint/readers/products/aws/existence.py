"""Compares the conditions under which links and policies exist.

A resource with ``count = var.enabled ? 1 : 0`` may or may not exist. Its *doubt* is the name of the unknown value, here
``var.enabled``, and its guard is the Boolean condition on that value. An empty doubt means that the resource always
exists.

A policy counts for a link if it exists whenever the link or its destination does. If a condition chooses between
policies or keys, all branches must give the same result. Links between two unknown collections are checked only for
equal keys.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple, Self

from momlint.readers.formats.conditions import Guard, both, either, equals, implies, is_possible


class Doubt(str):
    """The name of the unknown value that decides whether something exists. Doubts with one `guard` are equal."""

    guard: Guard = True
    #: Whether the resource represents an unknown number of instances. Other instances may then exist without it.
    is_sample = False

    @classmethod
    def of(cls, name: str, guard: Guard, *, is_sample: bool = False) -> Self:
        """Return a doubt with a name and a guard."""
        doubt = cls(str(name))
        doubt.guard, doubt.is_sample = guard, is_sample
        return doubt

    def __eq__(self, other: object) -> bool:
        return isinstance(other, str) and self.guard == guard_of(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.guard)


class ConditionalStatement(NamedTuple):
    """A policy statement that is chosen by a condition.

    Each of the `cases` has a guard and the statements that apply under it. `summary` holds in every case.
    """

    summary: tuple[Any, ...]
    cases: tuple[tuple[Guard, tuple[Any, ...]], ...]


def guard_of(doubt: str) -> Guard:
    """Return the guard of a doubt. A plain name is a condition of its own, and an empty one always holds."""
    if isinstance(doubt, Doubt):
        return doubt.guard
    return equals(doubt) if doubt else True


def is_sample(doubt: str) -> bool:
    """Return whether a doubt belongs to a resource with an unknown number of instances."""
    return isinstance(doubt, Doubt) and doubt.is_sample


def narrower(doubt: str, other: str) -> str:
    """Return the doubt of a resource that exists only if the resources with both doubts exist."""
    if entails(doubt, [other]):
        return doubt
    guard = both(guard_of(doubt), guard_of(other))
    return Doubt.of(doubt or other, guard, is_sample=is_sample(doubt) or is_sample(other))


def on_holder(doubt: str, holder: str, *, is_only: bool) -> str:
    """Return the doubt of a policy, assuming that its holder exists. `holder` is the holder's own doubt.

    `is_only` means that the holder keeps one policy, so another policy replaces this one.
    """
    if is_only and is_sample(doubt) and not is_sample(holder):
        return Doubt.of(doubt, both(guard_of(doubt), equals("the last policy")), is_sample=True)
    return "" if entails(holder, [doubt]) else doubt


def entails(given: str, doubts: Iterable[str]) -> bool:
    """Return whether at least one of the resources with `doubts` exists whenever the resource with `given` does."""
    return implies(guard_of(given), either(map(guard_of, doubts)))


def excludes(given: str, doubt: str) -> bool:
    """Return whether the resources with two doubts never exist together."""
    return not (is_sample(doubt) or is_possible(guard_of(given), guard_of(doubt)))
