"""Find the path that shows the result of one route of a bridged topology in one scenario.

For a route that delivers, this is a shortest path to the subscriber, or the path that decides its latency budget. For
one that does not, it is the path to the broker nearest to the subscriber that the message still reaches.
`momlint.tools.view.bridged_routes` draws these paths.

An *arc* is one direction of a link. A *spot* is a broker together with the topic under which a message arrives there.
Sets of publishers are bit sets of broker indices.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.bridged.choices.timing import RouteTimes
from momlint.analysers.bridged.model.delays import Time, path_time
from momlint.analysers.bridged.route_results import receiver_of
from momlint.analysers.bridged.search.following import Followed, Follower, with_demand

if TYPE_CHECKING:
    from momlint.analysers.bridged.model.form import Arc, Relay
    from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
    from momlint.analysers.bridged.model.scenarios import Scenario
    from momlint.analysers.bridged.search.arrivals import FewestLinkPaths
    from momlint.analysers.bridged.search.states import Path
    from momlint.findings import Place


class Trail(NamedTuple):
    """The hops of an example message, each with the place of its filter, and its name after the last one.

    `refusal` is the next link on the way to the subscriber, which does not forward the message.
    """

    hops: tuple[tuple[Arc, Place], ...] = ()
    name: str = ""
    refusal: Arc | None = None
    is_accepted: bool = False
    #: The latency, if the route has a budget for it.
    time: Time | None = None


def hops_of(relay: Relay, path: Path) -> tuple[tuple[Arc, Place], ...]:
    """Return the arc and the place of the filter for each step of a path."""
    return tuple((relay.arcs[step.arc], relay.arcs[step.arc].entries[step.entry].place) for step in path)


class RoutePaths:
    """Follows the topics of the `drawn` requirements through a scenario. Its methods raise `TooLarge`.

    `everything` holds all requirements, whose subscribers create demand.
    """

    def __init__(self, scenario: Scenario, everything: Sequence[Requirement], drawn: Sequence[Requirement]) -> None:
        moved = scenario.moved
        demanding = [entry.moved(moved) for entry in everything] if scenario.normal.has_demand_links else []
        self._relay = with_demand(scenario.working, demanding)
        self._requirements = {entry.topic.name: entry.moved(moved) for entry in drawn}
        self._follower = Follower(self._relay, [*self._requirements.values()])
        self._classes: dict[str, list[Followed]] = {}
        self._paths: dict[tuple[int, int], FewestLinkPaths] = {}
        self._times: dict[int, RouteTimes] = {}
        self._onward: dict[int, dict[int, tuple[int, Arc | None]]] = {}

    def trail(self, key: str, source: int, subscriber: Subscriber, *, is_lost: bool) -> Trail:
        """Return the trail of a message that arrives or, if the route `is_lost`, of one that does not."""
        requirement = self._requirements[key]
        if key not in self._classes:
            self._classes[key] = [*self._follower.follow(requirement)]
        number = [*map(receiver_of, requirement.subscribers)].index(receiver_of(subscriber))
        arriving = None
        timed: list[Trail] = []
        for followed in self._classes[key]:
            if not followed.publishers >> source & 1:
                continue
            reached = followed.arrivals.spots
            spots = [spot for spot in followed.accepted.get(number, ()) if reached.get(spot, 0) >> source & 1]
            if not spots and is_lost:
                return self._nearest(followed, source, subscriber.broker)
            if spots and arriving is None:
                arriving = self._along(followed, self._paths_from(followed, source).to_nearest(spots))
            if spots and requirement.topic.has_latency_budget:
                timed += self._timed(followed, source, number)
        arriving = max(timed, key=lambda trail: trail.time or 0, default=arriving)
        return Trail() if arriving is None else arriving._replace(is_accepted=True)

    def _timed(self, followed: Followed, source: int, subscriber: int) -> Iterator[Trail]:
        """Yield the trail that decides the latency of a class, unless that is unknown."""
        relay = self._relay
        if id(followed) not in self._times:
            self._times[id(followed)] = RouteTimes(relay, followed.found, followed.arrivals, followed.accepted)
        if (path := self._times[id(followed)].path(source, subscriber)) is not None:
            time = path_time(relay, source, (relay.arcs[step.arc] for step in path))
            yield self._along(followed, path)._replace(time=time)

    def _paths_from(self, followed: Followed, source: int) -> FewestLinkPaths:
        if (id(followed), source) not in self._paths:
            self._paths[id(followed), source] = followed.arrivals.paths_from(source)
        return self._paths[id(followed), source]

    def _along(self, followed: Followed, path: Path) -> Trail:
        """Return the trail of the example message of `followed` along `path`."""
        name = followed.found.called(path[-1].topic) if path else followed.found.example
        return Trail(hops_of(self._relay, path), self._relay.language.text(name))

    def _nearest(self, followed: Followed, source: int, goal: int) -> Trail:
        """Follow a message to the broker that is the fewest links away from `goal`."""
        onward = self._links_to(goal)
        if source not in onward:
            return self._along(followed, ())
        if source not in followed.arrivals.senders:
            return self._along(followed, ())._replace(refusal=onward[source][1])
        paths = self._paths_from(followed, source)
        spot = min((spot for spot in paths.spots if spot[0] in onward), key=lambda spot: onward[spot[0]][0])
        return self._along(followed, paths.to_nearest([spot]))._replace(refusal=onward[spot[0]][1])

    def _links_to(self, goal: int) -> dict[int, tuple[int, Arc | None]]:
        """Return the distance to `goal` and the first link towards it, for each broker from which links lead there."""
        if goal not in self._onward:
            onward: dict[int, tuple[int, Arc | None]] = {goal: (0, None)}
            queue = [goal]
            for broker in queue:
                for arc in self._incoming.get(broker, ()):
                    if arc.tail not in onward:
                        onward[arc.tail] = onward[broker][0] + 1, arc
                        queue.append(arc.tail)
            self._onward[goal] = onward
        return self._onward[goal]

    @cached_property
    def _incoming(self) -> dict[int, list[Arc]]:
        incoming = defaultdict(list)
        for arc in self._relay.arcs:
            incoming[arc.head].append(arc)
        return incoming
