"""Gives `planning` access to all root modules and templates (the *members*) of a run.

Only a small summary of each member stays in memory. For any other query, the roster passes one of the functions below
to `Details.ask`, which calls it with the whole member and may have to read that member again.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache

from momlint.readers.formats.exchange import Details
from momlint.readers.formats.model import Project
from momlint.readers.formats.resources import REFERENCE
from momlint.readers.products.aws.joining.summaries import Holder, MemberSummary, ValueMeaning
from momlint.readers.products.aws.joining.summarising import holders_among, need_of
from momlint.readers.products.aws.packaging.members import StackMember


class Roster:
    """The members of a run by index. A query about a member may have to read it again."""

    def __init__(self, projects: Sequence[Project], details: Details) -> None:
        self.summaries = [*map(_summary_of, projects)]
        self._ask = cache(details.ask)
        self.text_of = cache(details.text_of)

    def has_value(self, index: int, number: int, path: tuple[str, ...]) -> bool:
        """Return whether the provided value with a `number` has a string at `path`."""
        return bool(self._ask(index, _has_value, number, path))

    def meaning(self, index: int, number: int, path: tuple[str, ...]) -> ValueMeaning:
        """Return the entity that the string at `path` in a provided value names, or the value that it passes on."""
        meaning: ValueMeaning = self._ask(index, _meaning, number, path)
        return meaning

    def holders(self, index: int) -> tuple[Holder, ...]:
        """Return all entities of a member that can receive a grant."""
        holders = self.summaries[index].holders
        return self._ask(index, _holders) if holders is None else holders


def _summary_of(project: Project) -> MemberSummary:
    assert project.joinable is not None
    assert isinstance(project.joinable.summary, MemberSummary)
    return project.joinable.summary


def _has_value(member: StackMember, number: int, path: tuple[str, ...]) -> bool:
    return member.value(number, path) is not None


def _meaning(member: StackMember, number: int, path: tuple[str, ...]) -> ValueMeaning:
    value = member.value(number, path)
    if value is None:
        return ValueMeaning()
    if entity := member.entity_in(value):
        return ValueMeaning(address=str(entity.address))
    reference = REFERENCE.fullmatch(value)
    return ValueMeaning(forwarded=need_of(member, reference[1]) if reference else None)


def _holders(member: StackMember) -> tuple[Holder, ...]:
    return holders_among(member.stack.entities, member)
