"""Combines the delivery results for several picks of addresses.

Some link addresses may lead to any of several brokers. A way gives each such choice a pick (see `picks`). If only some
ways lose a message, the finding blames a choice in which they differ from a way that delivers it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import IntEnum
from functools import reduce
from operator import and_
from typing import TypeVar

from momlint.analysers.bridged.choices.certainty import Diversion, located
from momlint.analysers.bridged.choices.ways import TrafficEnds, Ways
from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict, Lost, Trip
from momlint.analysers.bridged.deliveries.undelivered import UndeliveredMessage, missing
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.delays import Time, path_time
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.picks import Way
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.findings import Place
from momlint.findings.routes import DetailedRoutes

Key = TypeVar("Key")


class Arrival(IntEnum):
    """Whether a message reaches a broker under no, some or all choices of links."""

    NEVER = 0
    POSSIBLE = 1
    CERTAIN = 2


def combined(ways: Ways, verdicts: Sequence[tuple[Way, DeliveryVerdict]]) -> DeliveryVerdict:
    """Merge the verdicts under several picks of addresses into the first. A route is violated if any pick breaks it."""
    first = verdicts[0][1]
    others = [verdict for _, verdict in verdicts[1:]]
    if not others:
        return first
    details: dict[tuple[str, object], list[DetailedRoutes]] = {}
    for verdict in (first, *others):
        for key, described in verdict.details.items():
            details.setdefault(key, []).extend(described)
    return replace(
        first,
        details=details,
        undelivered=_union(verdict.undelivered for verdict in (first, *others)),
        cut_beyond=_union(verdict.cut_beyond for verdict in (first, *others)),
        too_far=_union(verdict.too_far for verdict in (first, *others)),
        too_slow=_union(verdict.too_slow for verdict in (first, *others)),
        slowest=_slowest([first, *others]),
        leaked=_union(verdict.leaked for verdict in (first, *others)),
        stopped={key: client for verdict in (*others, first) for key, client in verdict.stopped.items()},
        lost=[*_losses(ways, verdicts)],
        late=[*first.late, *_new_delays(first, others)],
        forbidden=[
            *first.forbidden,
            *(trip._replace(net=verdict.net) for verdict in others for trip in verdict.forbidden),
        ],
    )


def _union(routes: Iterable[Mapping[Key, int]]) -> dict[Key, int]:
    union: dict[Key, int] = {}
    for publishers_of in routes:
        for key, publishers in publishers_of.items():
            union[key] = union.get(key, 0) | publishers
    return union


def _new_delays(first: DeliveryVerdict, others: Sequence[DeliveryVerdict]) -> Iterator[Trip]:
    """Yield one late copy for each requirement that the first verdict has none for."""
    shown = {trip.requirement.topic.name for trip in first.late}
    for verdict in others:
        for trip in verdict.late:
            if trip.requirement.topic.name not in shown:
                shown.add(trip.requirement.topic.name)
                yield trip._replace(net=verdict.net)


def _slowest(verdicts: Sequence[DeliveryVerdict]) -> dict[str, Trip]:
    """Return the slowest copy of each requirement that exceeds its latency budget in some verdict."""
    slowest: dict[str, Trip] = {}
    times: dict[str, Time] = {}
    for verdict in verdicts:
        for key, trip in verdict.slowest.items():
            time = path_time(verdict.net, trip.source, (verdict.net.arcs[step.arc] for step in trip.path))
            if time > times.get(key, 0):
                slowest[key], times[key] = trip._replace(net=verdict.net), time
    return slowest


def _losses(ways: Ways, verdicts: Sequence[tuple[Way, DeliveryVerdict]]) -> Iterator[Lost]:
    """Yield the losses that all ways share, and the losses of only some ways with the choice to blame."""
    # For each requirement and subscriber, the bit set of publishers whose loss is already blamed on a choice.
    blamed: dict[object, int] = {}
    for number, (way, verdict) in enumerate(verdicts):
        for loss in verdict.lost:
            key = loss.requirement.topic.name, loss.subscriber
            always = reduce(and_, (other.undelivered.get(key, 0) for _, other in verdicts))
            if number == 0 and loss.publishers & always:
                yield loss._replace(publishers=loss.publishers & always)
            if publishers := loss.publishers & ~always & ~blamed.get(key, 0):
                blamed[key] = blamed.get(key, 0) | publishers
                source = next(members_of(publishers))
                working = (picks for picks, other in verdicts if not other.undelivered.get(key, 0) >> source & 1)
                diversion = _blame(
                    ways,
                    failing=way,
                    working=working,
                    source=source,
                    target=loss.subscriber.broker,
                    place=loss.subscriber.place,
                )
                yield loss._replace(publishers=publishers, diversion=diversion)


def _blame(ways: Ways, failing: Way, working: Iterable[Way], source: int, target: int, place: Place) -> Diversion:
    """Return a choice in which a way that loses a message differs from the nearest way that delivers it."""
    differences = [
        [name for name in sorted({*failing, *way}) if failing.get(name, 0) != way.get(name, 0)] for way in working
    ]
    relevant = ways.dependence.between(source, target) if source >= 0 else set()
    narrowed = [[name for name in names if name in relevant] or names for names in differences]
    return located(ways.choices[min(narrowed, key=len)[0]].cause, place)


def arriving_scenario(
    scenario: Scenario, source: int, target: int, arrival: Callable[[BridgedNetwork], Arrival]
) -> tuple[Scenario, Diversion | None]:
    """Return a scenario with the picks under which a message is most certain to arrive. Raises `TooLarge`.

    Also return the choice that may keep the message away, if it fares worse under other picks.
    """
    ways = Ways(scenario.normal)
    others = ways.covering([TrafficEnds([source], [target], None, merges_topics=True)])
    if not others:
        return scenario, None
    results = [(way, arrival(replace(scenario, way=way).working)) for way in ({}, *others)]
    best = max(result for _, result in results)
    working = [way for way, result in results if result == best]
    failing = [way for way, result in results if result < best]
    if not failing:
        return scenario, None
    place = scenario.normal.topology.brokers[source].place
    diversion = _blame(ways, failing=failing[0], working=working, source=source, target=target, place=place)
    return replace(scenario, way=working[0]), diversion


def missing_in_some_way(outcomes: Outcomes) -> list[UndeliveredMessage]:
    """Return the messages that miss a subscription under some picks. Raises `TooLarge` or `ReplayError`."""
    net, ways = outcomes.net, outcomes.ways
    first = [*missing(outcomes)]
    targets = {need.broker for need in net.wanted if not (need.required or need.local)}
    if not (ways.choices and targets and net.publishes_anything):
        return first
    by_way: list[tuple[Way, list[UndeliveredMessage]]] = [({}, first)]
    other_ways = (
        ways.every()
        if ways.are_few
        else ways.covering([TrafficEnds(outcomes.origins, targets, None, merges_topics=True)])
    )
    for way in other_ways:
        after = outcomes.of(Scenario(net, (), way=way).working)
        after.find_faults()
        if not after.finished:
            raise TooLarge
        by_way.append((way, [*missing(after)]))
    keys = [{*map(_route, messages)} for _, messages in by_way]
    always = set.intersection(*keys)
    result = [message for message in first if _route(message) in always]
    blamed = {*always}
    for way, messages in by_way:
        for message in messages:
            if (route := _route(message)) not in blamed and message.source >= 0:
                blamed.add(route)
                working = (picks for (picks, _), lost in zip(by_way, keys, strict=True) if route not in lost)
                diversion = _blame(
                    ways,
                    failing=way,
                    working=working,
                    source=message.source,
                    target=message.need.broker,
                    place=message.need.place,
                )
                result.append(replace(message, changes=None, diversion=diversion))
    # A message without a known publisher keeps its plain finding, because no choice can be blamed.
    unnamed = {_route(message): message for _, messages in by_way for message in messages if message.source < 0}
    return [*result, *(message for route, message in unnamed.items() if route not in blamed)]


def _route(message: UndeliveredMessage) -> tuple[object, ...]:
    """Return a key for the subscription of a message, which is the same in every way."""
    return message.need.place, message.need.broker
