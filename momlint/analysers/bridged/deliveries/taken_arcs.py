"""Finds the arcs over which required messages may reach their subscribers, in normal operation and after a failure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain
from typing import TypeAlias

from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
from momlint.analysers.bridged.model.picks import with_every_end
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import MAX_FAILURES, Scenario, colours_of, movable_brokers, tolerated
from momlint.analysers.bridged.search.following import Followed, Follower, with_demand
from momlint.analysers.bridged.search.states import Junction, Move

#: Says whether to follow a requirement in the scenario of a network.
IsWanted: TypeAlias = Callable[[BridgedNetwork, Requirement], bool]
#: A followed class, with its network and its requirement.
FollowedClass: TypeAlias = tuple[BridgedNetwork, Requirement, Followed]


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
