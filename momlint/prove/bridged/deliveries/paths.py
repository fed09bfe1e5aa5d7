"""Finds the paths and arcs over which required messages arrive, in normal operation and after a failure.

`delivering_paths` lists the paths for a certificate, and `delivering_arcs` finds every arc that a message may need.
`LostStreams` finds the routes whose paths need a stream in an unprotected cluster.

A set of brokers is an `int` with one bit for each. A *way* picks one broker for each link address that may lead to
several. A cluster is *unprotected* if the topology file accepts its loss.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain, islice
from typing import TypeAlias

from momlint.base.errors import TooLarge
from momlint.model.bridged.address_choices import with_every_end
from momlint.model.bridged.clients import EndNodes
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement, requirements_of
from momlint.model.bridged.scenarios import MAX_FAILURES, Scenario, colours_of, is_tolerated, movable_brokers, tolerated
from momlint.model.bridged.topic_class import BrokerTopic, Junction, Move
from momlint.prove.bridged.choices.addresses import TrafficEnds, Ways
from momlint.prove.bridged.choices.certainty import Guarantees, meets_fork
from momlint.prove.bridged.graph.arrivals import Followed, Follower, bit_set, members_of, with_demand

#: The most paths of one route that a certificate lists. Each choice on the way multiplies them.
_MAX_CHOSEN_PATHS = 1_024

#: Says whether to follow a requirement in the scenario of a network.
IsWanted: TypeAlias = Callable[[BridgedNetwork, Requirement], bool]
#: A followed class, with its network and its requirement.
FollowedClass: TypeAlias = tuple[BridgedNetwork, Requirement, Followed]


def delivering_paths(net: BridgedNetwork, most: int) -> dict[str, list[list[int]]]:
    """Return the shortest paths of each requirement's messages, as arc numbers. Raises `TooLarge`.

    The result covers at most `most` routes, and omits the requirements that do not fit. The arcs are those of
    `with_every_end`, and the paths cover every pick of an address. The checker adds the links of clients.
    """
    result = _shortest_paths(net, most)
    if not net.topology.has_address_choices:
        return result
    # Each way numbers its arcs differently. Their first three fields, (link, tail, head), identify them in all.
    numbers = {(arc.link, arc.tail, arc.head): number for number, arc in enumerate(with_every_end(net).arcs)}
    paths_by_key = {key: {*map(tuple, paths)} for key, paths in result.items()}
    traffic = (
        TrafficEnds(
            requirement.publishers,
            [subscriber.broker for subscriber in requirement.subscribers],
            None,
            merges_topics=True,
        )
        for requirement in map(Requirement.with_picks, requirements_of(net))
        if requirement.topic.name in result
    )
    for way in Ways(net).covering(traffic):
        picked = Scenario(net, (), way=way).net
        for key, paths in _shortest_paths(picked, most).items():
            ends = ([picked.arcs[number][:3] for number in path] for path in paths)
            paths_by_key[key].update(tuple(numbers[arc] for arc in path) for path in ends)
    return {key: sorted(map(list, paths)) for key, paths in paths_by_key.items()}


def _shortest_paths(net: BridgedNetwork, most: int) -> dict[str, list[list[int]]]:
    """Return the result of `delivering_paths` for the addresses that the topology specifies."""
    requirements = requirements_of(net)
    ends = EndNodes(with_demand(net, requirements), requirements)
    requirements = [*map(ends.lowered, requirements)]
    follower = Follower(ends.net, requirements)
    result = {}
    for requirement in requirements:
        if not 0 < requirement.stated_routes <= most:
            continue
        most -= requirement.stated_routes
        arc_paths: dict[tuple[int, ...], None] = {}
        for followed in follower.follow(requirement):
            if followed.arrivals.has_race:
                continue  # A path proves nothing if its copy may be dropped, so the certificate omits the requirement.
            if meets_fork(follower.net, followed.topic_class):
                guarantees = Guarantees(follower.net, followed.arrivals, followed.accepted)
                for number, origins in guarantees.origins().items():
                    for source in members_of(origins):
                        chosen = islice(guarantees.paths(source, number), _MAX_CHOSEN_PATHS)
                        arc_paths.update((tuple(step.arc for step in path), None) for path in chosen)
                continue
            satisfied: dict[BrokerTopic, list[int]] = {}
            for number, spots in followed.accepted.items():
                for spot in spots:
                    satisfied.setdefault(spot, []).append(number)
            if not satisfied:
                continue
            for source in followed.arrivals.senders:
                paths = followed.arrivals.paths_from(source)
                # The spots come nearest first, so in reverse order the nearest one overwrites the others.
                nearest = {number: spot for spot in reversed([*paths.spots]) for number in satisfied.get(spot, ())}
                arc_paths.update(
                    (tuple(step.arc for step in paths.to_nearest([spot])), None) for spot in nearest.values()
                )
        # The links of clients come after the arcs of `net`.
        between_brokers = {tuple(arc for arc in path if arc < len(net.arcs)) for path in arc_paths}
        result[requirement.topic.name] = sorted(list(path) for path in between_brokers if path)
    return result


def unprotected_holders(net: BridgedNetwork) -> list[int]:
    """Return the set of brokers of each unprotected cluster that has a deployed stream."""
    if not net.streams:
        return []
    holders = []
    for cluster in net.topology.clusters:
        if cluster.is_unprotected and any(store.stream for store in cluster.stores):
            holders.append(bit_set(net.numbers[node] for node in cluster.nodes if node in net.numbers))
    return holders


class LostStreams:
    """The lost streams of one scenario. `sources` holds the set of brokers from which links lead to each broker.

    With ``placement: xr``, the route from ``us`` to ``eu`` passes a stream in ``xr``. If ``xr`` is unprotected, that
    route need not deliver while ``xr`` is down, or while a tolerated failure cuts it off. Links must still join ``us``
    to ``eu``. `momlint.prove.bridged.stores.streams` applies the same rule to a design alone.
    """

    def __init__(self, scenario: Scenario, sources: Mapping[int, int] | Sequence[int]) -> None:
        self._scenario = scenario
        self._sources = sources
        self._holders = unprotected_holders(scenario.normal)
        self._publishers_of: dict[int, int] = {}

    def publishers_of(self, consumer: int) -> int:
        """Return the working brokers whose messages can reach the node of a consumer only through a lost stream."""
        if not self._holders or consumer not in self._consumers:
            return 0
        if consumer not in self._publishers_of:
            self._publishers_of[consumer] = self._find_publishers(consumer)
        return self._publishers_of[consumer]

    def _find_publishers(self, consumer: int) -> int:
        scenario = self._scenario
        server = scenario.homes.get(consumer, scenario.normal.owners[consumer])
        if server is None:
            return 0
        # A cluster is lost if all its brokers are down, or if a tolerated failure cuts them all off from the server.
        linked, working, lost = self._sources[server], ~bit_set(scenario.down), 0
        for brokers in self._holders:
            if not brokers & working or (not brokers & linked and is_tolerated(scenario)):
                lost |= brokers
        if not lost:
            return 0
        lost_streams = lost & bit_set(scenario.normal.streams)
        return linked & self._leading_to(consumer, avoided=0) & ~self._leading_to(consumer, avoided=lost_streams)

    def _leading_to(self, consumer: int, avoided: int) -> int:
        """Return the brokers from which working or failed links lead to a consumer, around the `avoided` brokers."""
        found, pending = 1 << consumer, [consumer]
        while pending:
            for sender in self._senders[pending.pop()]:
                if not (found | avoided) >> sender & 1:
                    found |= 1 << sender
                    pending.append(sender)
        return found

    @cached_property
    def _senders(self) -> dict[int, list[int]]:
        senders = defaultdict(list)
        for arc in self._scenario.net.arcs:
            senders[arc.head].append(arc.tail)
        return senders

    @cached_property
    def _consumers(self) -> set[int]:
        net = self._scenario.normal
        nodes = (store.node for cluster in net.topology.clusters for store in cluster.stores if store.consumer)
        return {net.numbers[node] for node in nodes if node in net.numbers}


def followed_classes(
    scenario: Scenario, requirements: Sequence[Requirement], is_wanted: IsWanted, further: Sequence[Arc] = ()
) -> Iterator[FollowedClass]:
    """Yield the classes of the wanted requirements in one scenario, whose network also has the `further` arcs."""
    moved = [entry.moved(scenario.moved) for entry in requirements] if scenario.moved else requirements
    working = scenario.working.with_arcs([*scenario.working.arcs, *further]) if further else scenario.working
    net = with_demand(working, moved)
    wanted = [entry.with_picks() for entry in moved if is_wanted(net, entry)]
    follower = Follower(net, wanted)
    for requirement in wanted:
        for followed in follower.follow(requirement):
            yield net, requirement, followed


def classes_on_all_paths(
    net: BridgedNetwork, requirements: Sequence[Requirement], is_wanted: IsWanted, is_done: Callable[[], bool]
) -> Iterator[FollowedClass]:
    """Yield the wanted classes in each scenario that may give them another path. Raises `TooLarge`.

    The search ends after the first scenario in which the caller `is_done`.
    """
    # The further arcs that other picks of an address would give.
    picked = with_every_end(net).arcs[len(net.arcs) :]
    # Only a failure that moves a link or a client gives a route another path.
    movable = movable_brokers(net).union(net.topology.with_hosted(net.topology.takeover))
    moving = tolerated(net, lambda unit: movable.isdisjoint(unit.brokers))
    for number, scenario in enumerate(chain([Scenario(net, ())], colours_of(net), moving)):
        if number > MAX_FAILURES + len(net.topology.colours):
            raise TooLarge
        units = scenario.units
        others = [arc for arc in picked if not arc.is_cut(units) and units.isdisjoint((arc.tail, arc.head))]
        yield from followed_classes(scenario, requirements, is_wanted, others)
        if is_done():
            return


def delivering_arcs(net: BridgedNetwork, followed: Followed) -> Iterator[Arc]:
    """Yield the arcs over which the copies of a class go on to a subscriber."""
    return (net.arcs[move.passed.arc] for move, _ in _moves_towards(followed, _accepted_states(followed)))


def arcs_before(net: BridgedNetwork, followed: Followed, is_link: Callable[[Arc], bool]) -> Iterator[Arc]:
    """Yield the delivering arcs after which a copy crosses another arc that `is_link`."""
    onward: set[int] = set()
    for move, states in _moves_towards(followed, _accepted_states(followed)):
        if is_link(net.arcs[move.passed.arc]):
            onward.update(states)
    return (net.arcs[move.passed.arc] for move, _ in _moves_towards(followed, onward))


def _accepted_states(followed: Followed) -> list[int]:
    accepted = {spot for spots in followed.accepted.values() for spot in spots}
    return [state for state, copy in enumerate(followed.arrivals.search.copies) if copy.spot in accepted]


def _moves_towards(followed: Followed, goals: Iterable[int]) -> Iterator[tuple[Move, Iterator[int]]]:
    """Yield each move on the way to some states, with the states that can make it."""
    graph = followed.arrivals.search.graph
    states_of: dict[Junction, list[int]] = defaultdict(list)
    for state, junction in enumerate(graph.junctions):
        states_of[junction].append(state)
    entering: dict[int, list[tuple[Junction, Move]]] = defaultdict(list)
    for junction in states_of:
        for move in junction.moves:
            entering[move.target].append((junction, move))
    # The states of each junction that are not yet known to lead to a goal.
    unseen = dict(states_of)
    waiting = [*goals]
    while waiting:
        for junction, move in entering.pop(waiting.pop(), ()):
            waiting += (state for state in unseen[junction] if graph.barred[state] != move.group)
            unseen[junction] = [state for state in unseen[junction] if graph.barred[state] == move.group]
            yield move, (state for state in states_of[junction] if graph.barred[state] != move.group)
