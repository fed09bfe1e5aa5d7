"""Follows messages through a network whose routes select them by their content, and not by a topic.

A message is a JSON value. The product's `ContentSelection` decides what its filters mean.

A *barrier* stops every message on a link, as a missing permission does. An *obstacle* is a barrier, or a filter that
stops the messages in question.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from copy import copy
from functools import cached_property
from heapq import heappop, heappush
from itertools import count
from typing import NamedTuple, Protocol, TypeAlias

from momlint.base.loading import load
from momlint.base.phrasing import listed, phrase
from momlint.base.search import reachable
from momlint.model.network.locations import At
from momlint.model.network.managed_services import node_names, self_links
from momlint.model.network.model import Cause, Passage
from momlint.model.network.network import Link, Network
from momlint.source.gaps import Gap

#: Links in the order in which a message crosses them. It is never empty.
Path: TypeAlias = tuple[Link, ...]
#: The key of a requirement that covers every message.
ANY_MESSAGE = "#"


class Example(NamedTuple):
    """A message in JSON, or an empty string. If it `is_certain`, the message arrives, or no message does."""

    message: str
    is_certain: bool


class FilterStop(NamedTuple):
    """Why the last link of a path stops a message. Unless it `is_certain`, the message may also pass."""

    cause: Cause
    is_certain: bool = True


class Sample(NamedTuple):
    """A `message` in JSON for one entry of a filter, and its `values` in that entry's `field`. It may have none."""

    field: str
    values: tuple[object, ...]
    #: Whether the filter names the value itself. Otherwise the value is an example for an operator.
    is_literal: bool
    #: Whether the filter names the value in order to stop it.
    is_excluded: bool
    message: str
    #: A short name for the message.
    label: str


class Miss(NamedTuple):
    """The fewest `fields` that would have to differ for a message to pass a filter, and the number that it accepts."""

    fields: tuple[str, ...] = ()
    accepted: int = 0

    @property
    def distance(self) -> float:
        """Return a number that grows with the rejected fields. The accepted ones only break ties."""
        return len(self.fields) + 1 / (self.accepted + 2) if self.fields else 0


class ContentSelection(Protocol):
    """The filters of one product."""

    #: The condition that a proof assumes. `momlint.report.claims` words it.
    assumption: str

    def barrier(self, path: Path) -> Cause | None:
        """Return why the last link never forwards what the links before it bring."""

    def example(self, path: Path, key: str, unless: Sequence[Path]) -> Example:
        """Find a message that has the topic `key`, and passes the filters of `path` but of no path in `unless`."""

    def stop(self, path: Path, message: object) -> FilterStop | None:
        """Return why the filter of the last link stops a message that has crossed the links before it."""

    def miss(self, path: Path, message: object) -> Miss:
        """Return how narrowly a message misses the filter of the last link."""

    def field_place(self, link: Link, field: str) -> At:
        """Return where the filter of a link reads a field, or else the location of the filter or of the link."""

    def signature(self, link: Link) -> Hashable:
        """Return a value that is equal only for links that select and change messages alike."""

    def has_topics(self, link: Link) -> bool:
        """Return whether a key states a part of the messages that enter a link. Otherwise it is only a label."""

    def passes_all(self, paths: Sequence[Path], key: str) -> bool:
        """Return whether every message with the topic `key` is known to pass the filters of one of some paths."""

    def mistake(self, link: Link, message: object) -> str:
        """Return why a message cannot be published at the tail of a link, or an empty string."""

    def samples(self, link: Link) -> Iterator[Sample]:
        """Yield a message for each entry of a link's filter."""

    def message_with(self, link: Link, value: str) -> str:
        """Return a message in JSON that has a value in the only field that a link reads, or an empty string."""


def has_fallback(path: Path) -> bool:
    """Return whether a link of the path is a fallback."""
    return any(passage_of(link).is_fallback for link in path)


def passage_of(link: Link) -> Passage:
    """Return how a link selects messages."""
    assert link.route.passage is not None
    return link.route.passage


def _is_cycle(path: Path) -> bool:
    return any(link.tail == path[-1].head for link in path)


class ContentArrival(NamedTuple):
    """A path that no link stops a message on. Unless it `is_certain`, the message may still be lost."""

    path: Path
    is_certain: bool


class _Attempt(NamedTuple):
    """A path and its obstacles. The first four fields order the search."""

    cost: int
    #: The sum of each `Miss.distance`.
    distance: float
    length: int
    number: int
    path: Path
    obstacles: list[tuple[Link, Cause]]
    #: Whether its filters already stop every message.
    is_filtered: bool


#: Given a path and whether an earlier filter stops the messages, returns why its last filter does, and how widely.
_Mismatch: TypeAlias = Callable[[Path, bool], tuple[Cause, float] | None]


class ContentNetwork:
    """The paths of a network. Nodes have their ids, and `names` maps those to the names in reports."""

    def __init__(self, network: Network) -> None:
        self.links = [*network.all_links()]
        #: Every link that the input declares, also those that no path can use.
        self.declared_links = [*self.links, *self_links(network)]
        self.names = node_names(network)
        self.selection: ContentSelection = load(next(iter(network.brokers.values())).family.content or "")
        self.outgoing: dict[str, list[Link]] = defaultdict(list)
        for link in self.links:
            self.outgoing[link.tail].append(link)
        self._is_repaired = False
        self._toward: dict[str, dict[str, list[Link]]] = {}
        known = {(link.owner.file_of(link.route.at), link.route.at.span) for link in self.declared_links}
        #: Whether unread input may add links.
        self.is_open = any(isinstance(gap, Gap) and (gap.file, gap.span) not in known for gap in network.problems)

    @cached_property
    def repaired(self) -> ContentNetwork:
        """Return the network in which no link is refused. ``never`` must hold there, as a fix may open a link."""
        network = copy(self)
        network._is_repaired = True
        return network

    def barrier(self, path: Path) -> Cause | None:
        """Return why no message crosses the last link of a path."""
        refusal = None if self._is_repaired else passage_of(path[-1]).refusal
        return refusal.cause if refusal else self.selection.barrier(path)

    def mismatch(self, path: Path) -> Cause:
        """Return the cause for a path whose last filter passes none of the messages that reach it."""
        return Cause(passage_of(path[-1]).filter or path[-1].route.at, phrase("no-message-matches"))

    def paths(self, source: str, *, with_barriers: bool = False) -> Iterator[Path]:
        """Yield the paths from a broker that visit no broker twice, depth first. A barrier always ends a path."""
        pending: list[Path] = [(link,) for link in reversed(self.outgoing.get(source, ()))]
        while pending:
            path = pending.pop()
            if _is_cycle(path):
                continue
            if not self.barrier(path):
                yield path
                pending += ((*path, link) for link in reversed(self.outgoing.get(path[-1].head, ())))
            elif with_barriers:
                yield path

    def leads_to(self, path: Path, goal: str) -> bool:
        """Return whether links continue a path to `goal` through new brokers, whatever they stop."""
        seen, pending = {path[-1].head, *(link.tail for link in path)}, [path[-1].head]
        toward = self._links_toward(goal)
        while pending and goal not in pending:
            heads = {link.head for broker in pending for link in toward.get(broker, ())}
            pending = [*heads - seen]
            seen |= heads
        return bool(pending)

    def downstream(self, source: str) -> set[str]:
        """Return the other brokers that links lead to, whatever they stop."""
        return {*reachable([source], lambda broker: (link.head for link in self.outgoing.get(broker, ())))} - {source}

    def paths_between(self, source: str, goal: str) -> list[Path]:
        """Return the paths without a barrier from one broker to another, shortest first."""
        toward = self._links_toward(goal)
        paths = []
        pending: list[Path] = [(link,) for link in toward.get(source, ())]
        for path in pending:
            if _is_cycle(path) or self.barrier(path):
                continue
            if path[-1].head == goal:
                paths.append(path)
            else:
                pending += ((*path, link) for link in toward.get(path[-1].head, ()))
        return paths

    def paths_by_end(self, source: str) -> dict[str, list[Path]]:
        """Return the paths without a barrier from a broker to each other one, shortest first."""
        by_end = defaultdict(list)
        for path in sorted(self.paths(source), key=len):
            by_end[path[-1].head].append(path)
        return dict(by_end)

    def example(self, path: Path, key: str = ANY_MESSAGE, unless: Sequence[Path] = ()) -> Example:
        """Find a message as in `ContentSelection.example`. It is certain to arrive only if every link admits it."""
        example = self.selection.example(path, key, unless)
        is_admitted = all(passage_of(link).is_certain for link in path)
        return example if is_admitted or not example.message else Example(example.message, is_certain=False)

    def delivery(self, paths: Sequence[Path], key: str = ANY_MESSAGE) -> tuple[Path | None, Example]:
        """Return the first path that certainly delivers some message, or else one that may, or else None."""
        possible: tuple[Path | None, Example] = None, Example("", is_certain=True)
        for path in paths:
            example = self.example(path, key)
            if example.message and example.is_certain:
                return path, example
            if not example.is_certain and possible[0] is None:
                possible = path, example
        return possible

    def arrivals(self, source: str, message: object, goal: str | None = None) -> list[ContentArrival]:
        """Return each path of a message from a broker, or only those to `goal`. Certain and short ones come first."""
        toward = self.outgoing if goal is None else self._links_toward(goal)
        return self.arrivals_through(toward.get(source, ()), message, goal)

    def arrivals_through(self, first: Sequence[Link], message: object, goal: str | None = None) -> list[ContentArrival]:
        """Return the `arrivals` whose paths start with one of some links."""
        toward = self.outgoing if goal is None else self._links_toward(goal)
        arrivals = []
        pending = [ContentArrival((link,), is_certain=True) for link in first]
        for path, was_certain in pending:
            if _is_cycle(path) or self.barrier(path):
                continue
            stop = self.selection.stop(path, message)
            if stop and stop.is_certain:
                continue
            is_certain = was_certain and not stop and passage_of(path[-1]).is_certain
            if goal in (None, path[-1].head):
                arrivals.append(ContentArrival(path, is_certain))
            pending += (ContentArrival((*path, link), is_certain) for link in toward.get(path[-1].head, ()))
        return sorted(arrivals, key=lambda arrival: not arrival.is_certain)

    def obstacles(self, source: str, goal: str, key: str = ANY_MESSAGE) -> list[tuple[Link, Cause]]:
        """Return what stops all messages on a path to `goal` with few obstacles."""

        def mismatch(path: Path, is_filtered: bool) -> tuple[Cause, float] | None:
            if is_filtered or self.selection.example(path, key, ()) != Example("", is_certain=True):
                return None
            return self.mismatch(path), 0

        return self._fewest_obstacles(source, goal, mismatch)

    def obstacles_of(self, source: str, goal: str, message: object) -> list[tuple[Link, Cause]]:
        """Return what stops one message on the path to `goal` whose filters come closest to passing it."""

        return self._fewest_obstacles(source, goal, lambda path, _: self._rejection(path, message))

    def filters_as_close(self, link: Link, message: object) -> list[tuple[Link, Cause]]:
        """Return the other filters between the same brokers that miss a message published there just as narrowly."""
        distance = self.selection.miss((link,), message).distance
        siblings = (other for other in self.outgoing[link.tail] if other.head == link.head and other is not link)
        rejections = ((other, self._rejection((other,), message)) for other in siblings)
        return [(other, rejection[0]) for other, rejection in rejections if rejection and rejection[1] == distance]

    def _rejection(self, path: Path, message: object) -> tuple[Cause, float] | None:
        stop = self.selection.stop(path, message)
        if stop is None or not stop.is_certain:
            return None
        miss = self.selection.miss(path, message)
        if not miss.fields:
            return stop.cause, miss.distance
        at = self.selection.field_place(path[-1], miss.fields[0])
        return Cause(at, phrase("filter-rejects-fields", fields=listed(miss.fields))), miss.distance

    def _fewest_obstacles(self, source: str, goal: str, mismatch: _Mismatch) -> list[tuple[Link, Cause]]:
        """Search the paths with the fewest obstacles first.

        Only the best path to each link continues, because a mesh has exponentially many.
        """
        order, toward = count(), self._links_toward(goal)
        pending = [_Attempt(cost=0, distance=0, length=0, number=next(order), path=(), obstacles=[], is_filtered=False)]
        continued: set[tuple[int, bool]] = set()
        while pending:
            _, distance, _, _, path, obstacles, is_filtered = heappop(pending)
            if path and path[-1].head == goal:
                return obstacles
            state = id(path[-1]) if path else 0, is_filtered
            if state in continued:
                continue
            continued.add(state)
            for link in toward.get(path[-1].head if path else source, ()):
                longer = (*path, link)
                if _is_cycle(longer) or not self.leads_to(longer, goal):
                    continue
                stop, width = mismatch(longer, is_filtered) or (None, 0)
                more = [*obstacles, *((link, cause) for cause in (self.barrier(longer), stop) if cause)]
                rank = len(more), distance + width, len(longer), next(order)
                heappush(pending, _Attempt(*rank, longer, more, is_filtered or stop is not None))
        return []

    def _links_toward(self, goal: str) -> dict[str, list[Link]]:
        """Return the links from which `goal` can be reached, by their tails."""
        if goal not in self._toward:
            links: dict[str, list[Link]] = defaultdict(list)
            upstream = reachable([goal], lambda broker: (link.tail for _, link in self._incoming.get(broker, ())))
            numbered = [entry for broker in upstream for entry in self._incoming.get(broker, ())]
            for _, link in sorted(numbered, key=lambda entry: entry[0]):
                links[link.tail].append(link)
            self._toward[goal] = links
        return self._toward[goal]

    @cached_property
    def _incoming(self) -> dict[str, list[tuple[int, Link]]]:
        """Return the links into each broker, with their positions in `links`."""
        incoming = defaultdict(list)
        for number, link in enumerate(self.links):
            incoming[link.head].append((number, link))
        return incoming
