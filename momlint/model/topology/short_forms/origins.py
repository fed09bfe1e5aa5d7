"""Maps places in the long form of a topology to the entries that the user wrote."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple, TypeAlias

from momlint.findings import Place

_Key: TypeAlias = tuple[int, tuple[str | int, ...]]


class Match(NamedTuple):
    """One of the `total` entries that the written `entry` stands for. `name` is its broker, link id or key."""

    entry: Place
    name: str
    total: int


class Origins:
    """The written entry behind each entry that a short form stands for."""

    def __init__(self) -> None:
        self._written: dict[_Key, Place] = {}
        self._matches: dict[_Key, Match] = {}

    def add(self, place: Place, written: Place) -> None:
        """Record that `place`, and everything below it, is written at `written`."""
        self._written[place.document, place.path] = written

    def add_match(self, place: Place, match: Match) -> None:
        """Record that a selector or a ``for_each`` has made the entry at `place`."""
        self._written[place.document, place.path] = match.entry
        self._matches[place.document, place.path] = match

    def add_siblings(self, entry: Place, names: Collection[str]) -> None:
        """Record that a written entry stands for those with the keys `names` in the same mapping."""
        document, section, total = entry.document, entry.path[:-1], len(names)
        matches = {(document, (*section, name)): Match(entry, name, total) for name in names}
        self._matches.update(matches)
        self._written.update(dict.fromkeys(matches, entry))

    @property
    def has_matches(self) -> bool:
        """Return whether a selector or a ``for_each`` has made an entry."""
        return bool(self._matches)

    def is_match(self, place: Place) -> bool:
        """Return whether a selector or a ``for_each`` has made the entry at exactly this place."""
        return (place.document, place.path) in self._matches

    def written(self, place: Place) -> Place:
        """Return where `place` is written. For a link ``[a, b]``, ``links.0.between.1`` is at ``links.0.1``."""
        return self._follow(place)[0]

    def match_of(self, place: Place) -> Match | None:
        """Return the match that contains `place`, or None if the place is written for itself alone."""
        return self._follow(place)[1] if self._matches else None

    def _follow(self, place: Place) -> tuple[Place, Match | None]:
        """Follow the origins of a place, because one short form may contain another."""
        match = None
        followed: list[_Key] = []
        while self._written and (key := self._innermost(place, followed)):
            followed.append(key)
            match = match or self._matches.get(key)
            origin = self._written[key]
            place = place._replace(document=origin.document, path=origin.path + place.path[len(key[1]) :])
        return place, match

    def _innermost(self, place: Place, followed: list[_Key]) -> _Key | None:
        for length in range(len(place.path), 0, -1):
            key = place.document, place.path[:length]
            if key in self._written and key not in followed:
                return key
        return None
