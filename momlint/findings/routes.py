"""Defines the compact forms in which a check lists the routes of a finding. Only `shown_faults` expands them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, Protocol, TypeAlias


class RouteSet(NamedTuple):
    """The routes of a topic to one subscriber. `publishers` has a bit for each of `brokers`, and may be empty."""

    topic: str
    subscriber: str = ""
    publishers: int = 0
    brokers: Sequence[str] = ()


class PackedRoutes(NamedTuple):
    """Routes of any topic. `pairs` holds ``source * len(brokers) + destination`` for each, as 64-bit integers."""

    pairs: bytes
    brokers: Sequence[str]


class FilterRule(NamedTuple):
    """A filter of a link. The first one that matches a topic forwards it, or with `deny` blocks it."""

    filter: str
    deny: bool = False


class BlockingLink(NamedTuple):
    """A link that blocks some topics of the wildcard entry `topic`, as a baseline records it."""

    topic: str
    #: The filter of the entry, under the names that its topics have at the link.
    arriving: str
    sender: str
    receiver: str
    #: The link's filters that match a topic of `arriving`.
    filters: tuple[FilterRule, ...]


class LostTopics(Protocol):
    """The topics of a wildcard entry that a link blocks. Only an analyser can compare two sets of topics."""

    @property
    def link(self) -> BlockingLink:
        """Return the link."""
        ...

    def first_beyond(self, accepted: Sequence[FilterRule]) -> str | None:
        """Return one of the topics that the `accepted` filters forward, or None."""
        ...


RoutePart: TypeAlias = RouteSet | PackedRoutes | LostTopics
