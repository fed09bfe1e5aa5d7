"""Names the routes of one version in one scenario, so that ``diff`` and ``check --base`` can find them in another."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.bridged.search.arrivals import members_of

if TYPE_CHECKING:
    from momlint.analysers.answers import Status
    from momlint.analysers.bridged.answers.results import RequiredAnswers, ScenarioAnswers
    from momlint.analysers.bridged.model.requirements import Requirement
    from momlint.analysers.bridged.route_results import RouteSet


class NamedRoute(NamedTuple):
    """A route by the names of its brokers or clients. `queue` is empty unless it ends at one."""

    source: str
    destination: str
    queue: str


class _Group(NamedTuple):
    """The `publishers` of some `routes` that share a status, with one bit for each broker."""

    routes: RouteSet
    status: Status
    publishers: int


class RouteStatuses:
    """The status of each required and forbidden route. `renamed` gives some brokers other names."""

    def __init__(self, required: RequiredAnswers, answers: ScenarioAnswers, renamed: Mapping[str, str]) -> None:
        self._names = [renamed.get(name, name) for name in answers.scenario.normal.names]
        self._numbers = {name: number for number, name in enumerate(self._names)}
        self._by_receiver: dict[tuple[str, str], list[_Group]] = defaultdict(list)
        self._by_broker: dict[int, list[_Group]] = defaultdict(list)
        for number, status, publishers in answers.statuses():
            group = _Group(required.checker.sets[number], status, publishers)
            self._by_receiver[self._receiver(group)].append(group)
            self._by_broker[group.routes.subscriber.broker].append(group)

    def having(self, statuses: Collection[Status]) -> Iterator[tuple[NamedRoute, Requirement, Status]]:
        """Yield the routes that have one of some statuses."""
        for groups in self._by_receiver.values():
            for group in groups:
                if group.status in statuses:
                    for publisher in members_of(group.publishers):
                        yield self._named(group, publisher), group.routes.requirement, group.status

    def between(self, source: int, dest: int) -> Iterator[tuple[NamedRoute, Requirement]]:
        """Yield the required routes whose ends have two home brokers."""
        for group in self._by_broker.get(dest, ()):
            if group.publishers >> source & 1 and not group.routes.is_forbidden:
                yield self._named(group, source), group.routes.requirement

    def of(self, route: NamedRoute) -> Iterator[tuple[Requirement, Status]]:
        """Yield each requirement that has a route, with the status of the route."""
        number = self._numbers.get(route.source)
        for routes, status, publishers in self._by_receiver.get((route.destination, route.queue), ()):
            if routes.client is not None:
                has_source = routes.client.name == route.source
            else:
                has_source = number is not None and bool(publishers >> number & 1)
            if has_source:
                yield routes.requirement, status

    def _named(self, group: _Group, publisher: int) -> NamedRoute:
        client = group.routes.client
        return NamedRoute(client.name if client else self._names[publisher], *self._receiver(group))

    def _receiver(self, group: _Group) -> tuple[str, str]:
        subscriber = group.routes.subscriber
        name = subscriber.client.name if subscriber.client else self._names[subscriber.broker]
        return name, subscriber.queue.name if subscriber.queue else ""
