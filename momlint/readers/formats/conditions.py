"""Represents conditions on unknown values, such as the one under which a Terraform resource exists.

A *guard* is stored as True, False or a tree of `Decision` tests. For example, ``both(equals("env", "prod"),
equals("ha"))`` holds if ``env`` is ``prod`` and ``ha`` is true. The tree is an ordered binary decision diagram, so
equivalent conditions are equal.

`all_of`, `any_of` and `negated` are simpler. They use three-valued logic, in which None stands for unknown.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache, reduce
from hashlib import blake2s
from typing import NamedTuple, TypeAlias

#: The limit for the product of the sizes of two guards. A larger conjunction becomes one test of its own.
_MAX_SIZE = 2_000

Guard: TypeAlias = "Decision | bool"

#: None means unknown.
Verdict: TypeAlias = bool | None


class Decision(NamedTuple):
    """Tests whether the unknown `subject` has a `value`. `size` counts this test and those below it."""

    subject: str
    value: str
    if_equal: Guard
    otherwise: Guard
    size: int


def equals(subject: str, value: str = "true") -> Guard:
    """Return the guard that an unknown value is a constant."""
    return Decision(subject, value, if_equal=True, otherwise=False, size=1)


def digest(text: str) -> str:
    """Return a short word that stands for a text."""
    return blake2s(text.encode(errors="replace"), digest_size=5).hexdigest()


@lru_cache(maxsize=4096)
def opposite(guard: Guard) -> Guard:
    """Return the negation of a guard."""
    if isinstance(guard, bool):
        return not guard
    return guard._replace(if_equal=opposite(guard.if_equal), otherwise=opposite(guard.otherwise))


@lru_cache(maxsize=4096)
def both(left: Guard, right: Guard) -> Guard:
    """Return the conjunction of two guards."""
    if isinstance(left, bool):
        return left and right
    if isinstance(right, bool):
        return right and left
    if left.size * right.size > _MAX_SIZE:
        return equals(digest(repr((left, right))))
    # Split on the test that comes first in the order, and combine the two outcomes separately.
    subject, value = min(left[:2], right[:2])
    if_equal = both(_given(left, subject, value), _given(right, subject, value))
    otherwise = both(_unless(left, subject, value), _unless(right, subject, value))
    if if_equal == _given(otherwise, subject, value):
        return otherwise
    return Decision(subject, value, if_equal, otherwise, 1 + _size(if_equal) + _size(otherwise))


def either(guards: Iterable[Guard]) -> Guard:
    """Return the disjunction of guards."""
    none: Guard = True
    return opposite(reduce(both, map(opposite, guards), none))


def is_possible(guard: Guard, given: Guard) -> bool:
    """Return whether two guards may hold together."""
    return both(guard, given) is not False


def implies(given: Guard, guard: Guard) -> bool:
    """Return whether `guard` is sure to hold whenever `given` does."""
    return given == guard or both(given, opposite(guard)) is False


def _given(guard: Guard, subject: str, value: str) -> Guard:
    """Decide the first tests of a guard. A subject that has one value has no other."""
    while isinstance(guard, Decision) and guard.subject == subject:
        guard = guard.if_equal if guard.value == value else guard.otherwise
    return guard


def _unless(guard: Decision, subject: str, value: str) -> Guard:
    """Return what remains of a guard if `subject` does not have `value`."""
    return guard.otherwise if guard[:2] == (subject, value) else guard


def _size(guard: Guard) -> int:
    return 0 if isinstance(guard, bool) else guard.size


def all_of(verdicts: Iterable[Verdict]) -> Verdict:
    """Return the conjunction of verdicts."""
    return negated(any_of(map(negated, verdicts)))


def any_of(verdicts: Iterable[Verdict]) -> Verdict:
    """Return the disjunction of verdicts."""
    outcomes = set(verdicts)
    if True in outcomes:
        return True
    return None if None in outcomes else False


def negated(verdict: Verdict) -> Verdict:
    """Return the negation of a verdict."""
    return None if verdict is None else not verdict
