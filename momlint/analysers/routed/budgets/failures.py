"""Select the tolerated failures that can change a budgeted route, if brokers always compute shortest paths.

Suppose that a → b → d is the only shortest path of a route. A failure that spares a, b, d and the two links leaves it
so. The search therefore fails each of those five elements in turn, finds the new shortest paths, and repeats that as
often as ``tolerate`` allows. Every tolerated failure then contains a selected one that gives the route the same paths.
The selected one has fewer elements and comes first, so it is also the one that a finding would show.

An *element* is a link, broker or shared-risk group (see `Elements`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from itertools import chain, product, starmap
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.analysers.routed.budgets.longest import Towards
from momlint.analysers.routed.budgets.model import BudgetModel, Failed
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.recovery.colours import FailedElements, count_tolerated, groups_of, tolerated
from momlint.model.topology.takeover import server_of

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Tolerate, Topic

#: The sorted elements that fail together.
Failure: TypeAlias = tuple[int, ...]
#: The home brokers of a publisher and a subscriber.
Route: TypeAlias = tuple[int, int]
#: Runs `route_failures` in parts, or returns None if the search is too small.
RouteSearch: TypeAlias = (
    "Callable[[BudgetModel, Tolerate, Sequence[Route], int], dict[Route, Collection[Failure]] | None]"
)
#: The place of a failure in the order of `Elements.failures`: its size, its split, and its elements.
_Rank: TypeAlias = tuple[int, int, tuple[int, ...]]


class SelectedFailures(NamedTuple):
    """The `failures` that can matter, in the order of `tolerated`, and the names of the topics that need too many."""

    failures: list[FailedElements]
    incomplete: list[str]


def select_failures(
    model: BudgetModel, tolerate: Tolerate, topics: Sequence[Topic], most: int, on_workers: RouteSearch | None = None
) -> SelectedFailures:
    """Return at most `most` failures for the routes of `topics`. They include the state in which nothing fails."""
    topology = model.topology
    sizes = len(topology.links), len(topology.brokers)
    routes = sum(len(topic.publishers) * len(topic.subscribers) for topic in topics)
    if count_tolerated(*sizes, tolerate, len(topology.groups)) <= min(routes, most):
        # Nearly every failure lies on some route, so a search would save nothing.
        return SelectedFailures(list(tolerated(*sizes, tolerate, groups_of(topology))), [])
    search = FailureSearch(model, tolerate)
    if on_workers is not None:
        distinct = {route for topic in topics for route in product(topic.publishers, topic.subscribers)}
        by_subscriber = sorted(distinct, key=lambda route: route[::-1])
        search.of_finished_route |= on_workers(model, tolerate, by_subscriber, most) or {}
    selected: set[Failure] = {()}
    incomplete = []
    for topic in topics:
        added = set()
        for failure in search.of_topic(topic):
            if failure not in selected:
                added.add(failure)
            if len(selected) + len(added) > most:
                incomplete.append(topic.name)
                break
        else:
            selected |= added
    return SelectedFailures(search.in_order(selected), incomplete)


def route_failures(
    model: BudgetModel, tolerate: Tolerate, routes: Sequence[Route], most: int
) -> dict[Route, Collection[Failure]]:
    """Search some routes in advance for `select_failures`, until they have more than `most` failures together."""
    search = FailureSearch(model, tolerate)
    selected: set[Failure] = set()
    for failure in chain.from_iterable(starmap(search.of_route, routes)):
        selected.add(failure)
        if len(selected) > most:
            break
    return search.of_finished_route


class FailureSearch:
    """Branches on the elements of a route's shortest paths."""

    def __init__(self, model: BudgetModel, tolerate: Tolerate) -> None:
        self._model = model
        self._tolerate = tolerate
        self._elements = elements = Elements.of(model.topology)
        self._largest = elements.largest(tolerate)
        #: The elements that take down each link and each broker.
        self._stopping_link: dict[int, list[int]] = defaultdict(list)
        self._stopping_broker: dict[int, list[int]] = defaultdict(list)
        for element in elements.within(tolerate):
            links, brokers = elements.kills((element,))
            for link in links:
                self._stopping_link[link].append(element)
            for broker in brokers:
                self._stopping_broker[broker].append(element)
        self._splits: dict[int, list[list[tuple[int, frozenset[int]]]]] = {}
        self._ranks: dict[Failure, _Rank | None] = {}
        self._towards: dict[int, Towards] = {}
        self.of_finished_route: dict[Route, Collection[Failure]] = {}

    def of_topic(self, topic: Topic) -> Iterator[Failure]:
        """Yield the failures that can change the routes of a topic, perhaps several times."""
        for route in product(topic.publishers, topic.subscribers):
            yield from self.of_finished_route.get(route) or self.of_route(*route)

    def of_route(self, publisher: int, subscriber: int) -> Iterator[Failure]:
        """Yield the failures that can change a route, and then remember them."""
        found = set()
        for failure in self._branch(partial(self._on_paths, publisher, subscriber)):
            found.add(failure)
            yield failure
        self.of_finished_route[publisher, subscriber] = found

    def changing(self, dependencies: Callable[[Failed], Failed]) -> list[Failed]:
        """Return the failures that can change a result, in order. `dependencies` says what it needs after a failure."""
        failures = self.in_order(set(self._branch(dependencies)))
        return [Failed(frozenset(links), frozenset(brokers)) for links, brokers in failures]

    def _branch(self, dependencies: Callable[[Failed], Failed]) -> Iterator[Failure]:
        found: set[Failure] = {()}
        waiting: list[Failure] = [()]
        while waiting:
            failure = waiting.pop()
            yield failure
            if len(failure) == self._largest:
                continue
            links, brokers = self._elements.kills(failure)
            needed = dependencies(Failed(frozenset(links), frozenset(brokers)))
            for element in self._stopping(needed).difference(failure):
                larger = tuple(sorted((*failure, element)))
                if larger not in found and self._rank(larger) is not None:
                    found.add(larger)
                    waiting.append(larger)

    def _on_paths(self, publisher: int, subscriber: int, failed: Failed) -> Failed:
        """Return the links and brokers on the shortest paths of a route after a failure, including its ends."""
        takeover = self._model.topology.takeover
        source = server_of(takeover, publisher, "publishers", failed.brokers.__contains__)
        dest = server_of(takeover, subscriber, "subscribers", failed.brokers.__contains__)
        if source is None or dest is None:
            return Failed()
        if dest not in self._towards:
            self._towards[dest] = Towards(self._model, dest)
        choices = self._towards[dest].choices(source, failed, has_failure=any(failed))
        return Failed(frozenset(choices.links), frozenset((source, dest, *choices.brokers)))

    def _stopping(self, needed: Failed) -> set[int]:
        """Return the elements that take down one of some links and brokers."""
        elements: set[int] = set()
        for link in needed.links:
            elements.update(self._stopping_link[link])
        for broker in needed.brokers:
            elements.update(self._stopping_broker[broker])
        return elements

    def _rank(self, failure: Failure) -> _Rank | None:
        """Return the place of a failure among the tolerated ones, or None if it is not tolerated."""
        if failure not in self._ranks:
            self._ranks[failure] = None
            for position, split in enumerate(self._splits_of(len(failure))):
                drawn = [sorted(pool.intersection(failure)) for _, pool in split]
                if [len(chosen) for chosen in drawn] == [number for number, _ in split]:
                    elements = tuple(element for chosen in drawn for element in chosen)
                    self._ranks[failure] = len(failure), position, elements
                    break
        return self._ranks[failure]

    def _splits_of(self, size: int) -> list[list[tuple[int, frozenset[int]]]]:
        """Return each tolerated way to fail `size` elements, as the number that it draws from each pool."""
        if size not in self._splits:
            self._splits[size] = []
            for split in self._elements.splits(self._tolerate, size):
                self._splits[size].append([(draw.number, frozenset(draw.pool)) for draw in split if draw.number])
        return self._splits[size]

    def in_order(self, failures: set[Failure]) -> list[FailedElements]:
        """Return the distinct sets of links and brokers that some tolerated failures take down."""
        ordered: dict[FailedElements, None] = {}
        for _, _, failure in sorted(filter(None, map(self._rank, failures))):
            links, brokers = self._elements.kills(failure)
            ordered[FailedElements(tuple(sorted(links)), tuple(sorted(brokers)))] = None
        return list(ordered)
