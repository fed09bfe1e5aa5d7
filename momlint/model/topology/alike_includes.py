"""Combines the includes that have the same mistake into one finding."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft

#: The largest number of related locations for one include error.
_MAX_RELATED = 20


class AlikeIncludes:
    """Collects the includes with one kind of mistake. The first is reported, and the others are related locations."""

    def __init__(self) -> None:
        self.first: tuple[Place, str, str] | None = None
        self.others: list[Place] = []

    def add(self, place: Place, message: str, help_: str) -> None:
        if self.first is None:
            self.first = place, message, help_
        else:
            self.others.append(place)

    def drafts(self) -> list[Draft]:
        if self.first is None:
            return []
        place, message, help_ = self.first
        others = list(dict.fromkeys(other for other in self.others if other != place))
        if others:
            message = phrase(
                "same-include-error", message=message, count=len(others), s="" if len(others) == 1 else "s"
            )
        related = tuple(RelatedDraft(other, "the same here") for other in others[:_MAX_RELATED])
        return [Draft("MOM102", place, message, help_, related=related)]
