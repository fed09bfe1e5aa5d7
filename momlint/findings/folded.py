"""Keeps the requirements of a large table as columns, and builds their records only when someone reads them.

A *group* is some requirements that no finding concerns, and that differ only in their names, locations and counts. Its
*stand-in* is one record with the sums of those counts, so it gets the same state as each member.

`Folded` is the sequence of all records. Code that only adds up counts or tests states reads `abridged` instead, whose
length does not depend on the size of the groups.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import repeat
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar, cast, overload

from momlint.findings.guarantees import RowName
from momlint.findings.locations import Position, Span
from momlint.findings.verdict import RequirementState

if TYPE_CHECKING:
    from momlint.findings import CheckedRequirement

Record = TypeVar("Record", bound="CheckedRequirement | RequirementState")
Other = TypeVar("Other", bound="CheckedRequirement | RequirementState")

#: The fields that a stand-in adds up.
COUNTS: Final = ("routes", "forbidden", "exempt", "alike")
#: The fields in which members differ, and that both kinds of record have.
_SHARED: Final = ("topic", "file", *COUNTS)
#: Those that only a `CheckedRequirement` has.
_DETAILS: Final = ("span", "stated_filter", "row", "message_bytes")
_VARYING: Final = frozenset((*_SHARED, *_DETAILS))


class Group(NamedTuple):
    """The members of a group, as JSON objects of columns. A state needs only the `shared` ones."""

    size: int
    shared: str
    details: str

    @classmethod
    def of(cls, members: Sequence[CheckedRequirement]) -> Group:
        """Return the columns of some requirements."""
        columns = dict(zip(members[0]._fields, zip(*members, strict=True), strict=True))
        shared = {name: columns[name] for name in _SHARED} | {"line": [span.start.line for span in columns["span"]]}
        return cls(len(members), json.dumps(shared), json.dumps({name: columns[name] for name in _DETAILS}))

    def records_like(self, stand_in: Record) -> Iterator[Record]:
        """Yield the record of each member. Its other fields are those of the stand-in."""
        columns = json.loads(self.shared)
        if not isinstance(stand_in, RequirementState):
            columns |= json.loads(self.details)
            columns["span"] = [Span(Position(*start), Position(*end)) for start, end in columns["span"]]
            columns["row"] = [row and RowName(*row) for row in columns["row"]]
        fields = (columns.get(name, repeat(value)) for name, value in stand_in._asdict().items())
        return cast("Iterator[Record]", map(type(stand_in)._make, zip(*fields, strict=False)))


def common_fields(requirement: CheckedRequirement) -> tuple[object, ...]:
    """Return what a requirement must have in common with the other members of its group."""
    fixed = (value for name, value in zip(requirement._fields, requirement, strict=True) if name not in _VARYING)
    kind_of_row = requirement.row and requirement.row.is_in_key
    return *fixed, bool(requirement.routes), bool(requirement.forbidden), bool(requirement.exempt), kind_of_row


@dataclass(frozen=True, eq=False)
class Folded(Sequence[Record]):
    """The `single` records, followed by the members of `groups`. It equals the tuple of those records."""

    single: tuple[Record, ...]
    stand_ins: tuple[Record, ...]
    groups: tuple[Group, ...]
    #: Whether the records are ordered by their location instead, as in a verdict.
    is_sorted: bool = False

    @cached_property
    def _records(self) -> tuple[Record, ...]:
        records = [*self.single]
        for stand_in, group in zip(self.stand_ins, self.groups, strict=True):
            records += group.records_like(stand_in)
        if self.is_sorted:
            records.sort(key=_location)
        return tuple(records)

    def __len__(self) -> int:
        return len(self.single) + sum(group.size for group in self.groups)

    def __iter__(self) -> Iterator[Record]:
        return iter(self._records)

    @overload
    def __getitem__(self, index: int) -> Record: ...
    @overload
    def __getitem__(self, index: slice) -> tuple[Record, ...]: ...
    def __getitem__(self, index: int | slice) -> Record | tuple[Record, ...]:
        return self._records[index]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, tuple | Folded) and self._records == tuple(other)

    def __hash__(self) -> int:
        return hash(self._records)

    def __add__(self, other: Sequence[Record]) -> tuple[Record, ...]:
        return (*self, *other)

    def __radd__(self, other: Sequence[Record]) -> tuple[Record, ...]:
        return (*other, *self)

    def __reduce__(self) -> tuple[Any, ...]:
        return Folded, (self.single, self.stand_ins, self.groups, self.is_sorted)


def _location(state: Any) -> tuple[str, int, RequirementState]:
    return state.file, state.line, state


def abridged(records: Sequence[Record]) -> Sequence[Record]:
    """Return some records with a stand-in for each group. Only the names and locations of its members are missing."""
    return (*records.single, *records.stand_ins) if isinstance(records, Folded) else records


def unabridged(original: Sequence[Record], changed: Iterable[Other]) -> Sequence[Other]:
    """Return all records, given one that replaces each of `abridged(original)`. Members keep their own columns."""
    records = tuple(changed)
    if not isinstance(original, Folded):
        return records
    count = len(original.single)
    return Folded(records[:count], records[count:], original.groups, original.is_sorted)


def concatenated(parts: Iterable[Sequence[Record]]) -> Sequence[Record]:
    """Return the records of some parts. The members of groups come last."""
    single: list[Record] = []
    stand_ins: list[Record] = []
    groups: list[Group] = []
    for part in parts:
        if isinstance(part, Folded):
            single += part.single
            stand_ins += part.stand_ins
            groups += part.groups
        else:
            single += part
    return Folded(tuple(single), tuple(stand_ins), tuple(groups)) if groups else tuple(single)


def by_location(states: Sequence[RequirementState]) -> Sequence[RequirementState]:
    """Sort some states by their file and line."""
    if isinstance(states, Folded):
        return replace(states, single=tuple(sorted(states.single, key=_location)), is_sorted=True)
    return tuple(sorted(states, key=_location))
