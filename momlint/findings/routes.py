"""Defines the compact forms in which a check lists the routes of a finding. Only `shown_faults` expands them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple, Protocol, TypeAlias


class RouteSet(NamedTuple):
    """The routes of a topic to one subscriber. `publishers` has a bit for each of `brokers`, and may be empty."""

    topic: str
    subscriber: str = ""
    publishers: int = 0
    brokers: Sequence[str] = ()
    #: Whether only format 1 records its `topic`, such as the filter of a loop's hop. A repair can change that name.
    has_old_topic: bool = False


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


class RecordedSubset(NamedTuple):
    """The topics that match all the `matching` filters and no `excluded` one, as a baseline records them."""

    matching: tuple[str, ...]
    excluded: tuple[str, ...] = ()


class Subset(Protocol):
    """Some of the topics of a filter, under the names that their publisher uses. See `LostTopics`."""

    def __hash__(self) -> int:
        """Return a hash, so that the routes which share a subset can share its comparison."""
        ...

    def recorded(self) -> RecordedSubset:
        """Return the form for a baseline."""
        ...

    def first_beyond(self, accepted: Sequence[RecordedSubset]) -> str | None:
        """Return one of the topics that no `accepted` subset has, or None."""
        ...

    def data(self) -> list[object]:
        """Return the JSON data in which a worker sends it."""
        ...

    def has(self, topic: str) -> bool:
        """Return whether it has a topic, under the name that the publisher's broker uses."""
        ...


class DetailedRoutes(NamedTuple):
    """Routes that are faulty for a `subset` of their topics, or only in one `scenario`. Format 1 records neither.

    Without a `subset`, the check does not tell which topics are faulty.
    """

    routes: RouteSet
    subset: Subset | None = None
    scenario: str = ""

    @property
    def topic(self) -> str:
        """Return the entry or subscription of the routes."""
        return self.routes.topic

    @property
    def subscriber(self) -> str:
        """Return the end of the routes."""
        return self.routes.subscriber

    def among(self, publishers: int) -> DetailedRoutes:
        """Return the routes from some publishers."""
        return self._replace(routes=self.routes._replace(publishers=self.routes.publishers & publishers))


TopicRoutes: TypeAlias = RouteSet | DetailedRoutes
RoutePart: TypeAlias = TopicRoutes | PackedRoutes | LostTopics


def shows_one_combination(data: Mapping[str, object]) -> bool:
    """Return whether the ``data`` of a finding names one of the combinations of failures that cut its entries.

    The search ends at the first combination for each entry, so other routes of those entries may fail too.
    """
    elements = data.get("elements")
    return "promised" in data and isinstance(elements, tuple) and len(elements) > 1
