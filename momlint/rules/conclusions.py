"""Defines what a rule about messages returns: its findings, and what it has proved, assumed or left out.

Each of these is a *conclusion*. A rule yields them as it goes, so a time limit loses none that it has reached. The
check of ``durable`` might yield:

    Checked(durable_routes=2)             it has followed two routes
    Assumed({"standby-backlog"})          the proof needs this condition
    Violated("MOM820", ["orders"])        this entry of ``topics`` fails
    Draft("MOM820", ...)                  the finding that says why
    Limit("outage-during-failure")        the verdict lists this as not covered

`momlint.rules.bridged.proof` and `momlint.rules.routed.proof` add up the conclusions of all stages.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from dataclasses import dataclass
from itertools import chain
from typing import TypeAlias, TypeVar

from momlint.findings import Draft
from momlint.findings.settings import Acknowledgement, Setting
from momlint.findings.verdict import AssumedDetail, Limit
from momlint.prove.conclusions import (
    Assumed,
    Checked,
    CutShort,
    Disagreement,
    EntryState,
    Ledger,
    Repeated,
    Settled,
    SharedRoutes,
    StageValue,
    Unanswered,
    Violated,
)

T = TypeVar("T")


@dataclass(frozen=True)
class Gap:
    """The subject of this finding (MOM816) makes the result incomplete."""

    draft: Draft


Conclusion: TypeAlias = (
    Draft
    # What a rule has proved.
    | Checked
    | EntryState
    | Acknowledgement
    # What it has assumed.
    | Assumed
    | AssumedDetail
    | Settled
    | Setting
    # What it has left out.
    | Limit
    | Gap
    | CutShort
    | Unanswered
    | Repeated
    | Disagreement
    | StageValue
)


class Conclusions:
    """An immutable sequence of conclusions. The constructor joins its `parts`, and so does ``+``."""

    def __init__(self, *parts: Iterable[Conclusion]) -> None:
        self._all = tuple(chain(*parts))

    def __iter__(self) -> Iterator[Conclusion]:
        return iter(self._all)

    def __add__(self, later: Iterable[Conclusion]) -> Conclusions:
        return Conclusions(self, later)

    def of(self, kind: type[T]) -> list[T]:
        """Return the conclusions of one kind, in their order."""
        return [conclusion for conclusion in self._all if isinstance(conclusion, kind)]

    @property
    def drafts(self) -> list[Draft]:
        """Return the findings."""
        return self.of(Draft)

    def without_drafts(self) -> Conclusions:
        """Return everything but the findings."""
        return Conclusions(conclusion for conclusion in self._all if not isinstance(conclusion, Draft))

    def has_error(self, *codes: str) -> bool:
        """Return whether one of some rules has a finding that its check did not lower to a warning."""
        return any(draft.code in codes and not draft.warned for draft in self.drafts)

    @property
    def assumed(self) -> set[str]:
        """Return the conditions that some check assumes, and that none has settled."""
        conditions = {condition for assumed in self.of(Assumed) for condition in assumed.conditions}
        conditions.update(detail.condition for detail in self.of(AssumedDetail))
        return conditions.difference(*(settled.conditions for settled in self.of(Settled)))

    def ledger(self) -> Ledger:
        """Return the state of each entry of ``topics``."""
        return Ledger(conclusion for conclusion in self._all if isinstance(conclusion, EntryState))

    def ledger_for_search(self) -> Ledger:
        """Return a new ledger for a later search. It has only the violations and routes, which never count twice."""
        return Ledger((*self.of(SharedRoutes), *self.of(Violated)))


def gaps_among(drafts: Iterable[Draft]) -> list[Gap]:
    """Return a gap for each finding about incomplete input."""
    return [Gap(draft) for draft in drafts if draft.code == "MOM816"]


def set_aside(kind: type[T], conclusions: Iterable[Conclusion]) -> Generator[Conclusion, None, list[T]]:
    """Yield the conclusions of all other kinds, and then return those of one `kind`, which need more work.

    For example, ``drafts = yield from set_aside(Draft, search)`` lets a rule merge its findings before it yields them.
    """
    kept: list[T] = []
    for conclusion in conclusions:
        if isinstance(conclusion, kind):
            kept.append(conclusion)
        else:
            yield conclusion
    return kept
