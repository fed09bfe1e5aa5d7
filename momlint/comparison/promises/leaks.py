"""Finds out whether a topic now arrives where a removed or narrowed ``never`` forbade it.

The new topology gets the old ``never`` as a further entry. The answers of ``diff`` then give its leaks.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice

from momlint.answers.bridged.routes import BridgedAnswers
from momlint.base.phrasing import listed, phrase
from momlint.checking.broken_links import without_broken_links
from momlint.comparison.promises.failures import AllowedRoutes, Weakening
from momlint.model.bridged.scenarios import MAX_FAILURES, Scenario, colours_of, tolerated
from momlint.model.topology import LoadedTopology, Topic, Topology
from momlint.model.topology.forbidden import ForbiddenBrokers
from momlint.model.topology.resolved_clients import ClientEnd


def with_leaks(weakenings: Sequence[Weakening], new: LoadedTopology) -> list[Weakening]:
    """Return the weaker promises, and mark those whose `allowed` routes deliver in `new`. Raises `TooLarge`."""
    if new.topology is None or new.topology.protocol != "relay" or new.content is not None:
        return [*weakenings]
    topology = without_broken_links(new)[0]
    entries: list[Topic] = []
    owners: dict[str, Weakening] = {}
    for weakening in weakenings:
        for routes in weakening.allowed:
            entry = _entry(f"{weakening.subject} (never {len(entries)})", routes, topology)
            entries.append(entry)
            owners[entry.name] = weakening
    answers = BridgedAnswers(replace(topology, topics=[*topology.topics, *entries]))
    leaks: dict[Weakening, Weakening] = {}
    for scenario in _scenarios(answers):
        receivers: dict[Weakening, set[str]] = {}
        for route, requirement, _ in answers.route_statuses(answers.described(scenario)).having(["leaks"]):
            if requirement.entry in owners:
                receivers.setdefault(owners[requirement.entry], set()).add(route.destination)
        when = phrase("after-failure-of", names=listed(scenario.names)) if scenario.failed else ""
        for weakening, names in receivers.items():
            message = phrase("allowed-routes-leak", promise=weakening.message, ends=listed(sorted(names)), when=when)
            leaks.setdefault(weakening, weakening._replace(message=message, allowed=(), leaks=True))
    return [leaks.get(weakening, weakening) for weakening in weakenings]


def _scenarios(answers: BridgedAnswers) -> Iterator[Scenario]:
    """Yield normal operation, and the failures if one can move a link or a client."""
    net = answers.net
    yield Scenario(net, ())
    if net.topology.takeover or any(link.alternatives or link.choice for link in net.topology.links):
        yield from (scenario for scenario in colours_of(net) if scenario.failed)
        yield from islice(tolerated(net), MAX_FAILURES)


def _entry(name: str, routes: AllowedRoutes, topology: Topology) -> Topic:
    """Return an entry that forbids some routes. A client counts at each broker that it reaches now."""
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    publishers = [numbers[source] for source in routes.sources if source in numbers]
    clients = []
    for hop in topology.client_hops:
        if hop.node in numbers and hop.client in routes.sources:
            publishers.append(numbers[hop.node])
            clients.append(ClientEnd("publishers", topology.place, numbers[hop.node], hop))
        if hop.node in numbers and hop.client in routes.dests:
            clients.append(ClientEnd("never", topology.place, numbers[hop.node], hop))
    forbidden = [numbers[dest] for dest in routes.dests if dest in numbers and numbers[dest] not in publishers]
    unique = tuple(dict.fromkeys(publishers))
    return Topic(
        name,
        topology.place,
        publishers=unique,
        subscribers=(),
        publisher_index=range(len(unique)),
        is_filter=routes.is_filter,
        never=ForbiddenBrokers({broker: index for index, broker in enumerate(forbidden)}),
        clients=tuple(clients),
        stated_filter=routes.filter,
    )
