"""Decides which targets a message is certain to reach, and how soon, whatever the brokers choose at run time.

A fork is a set of arcs of which a broker picks one alternative for each copy, as a load balancer does. A copy is
certain to reach a target in three cases:

- It is at the target.
- An arc outside any fork leads to a copy that is certain to reach the target.
- Every alternative of one fork leads to such a copy.

Brokers choose for each copy separately, so `Certainty` decides this in one backward pass, without enumerating the
choices. `Guarantees` applies it to the `Arrivals` of one topic class. The order of arrival at the receiver of a
``deduplicated`` link is such a choice too. `RouteTimes` measures the latency of a route: the time of its earliest copy,
under the slowest choices.

For example, ``desk`` gives each job to ``left`` or ``right``, and both forward it to ``archive``. The pass starts at
``archive``, and gives that target to ``left`` and ``right``. Both alternatives then have it, so ``desk`` gains it too.
``desk`` never gains the target ``left``, because the job may go to ``right``.

A *spot* is a broker with the name that the topic has there, and a message reaches a numbered target if it reaches one
of its spots. A set of targets is an integer with one bit each, and so is a set of origins. A *state* is a copy at a
spot. A *junction* holds the moves that some states share, and each of those states has one *barred* group of moves,
which split horizon forbids. An *optional* fork may also pick no alternative, so it guarantees nothing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, partial, reduce
from heapq import heappop, heappush
from itertools import chain, product
from math import prod
from operator import or_
from typing import NamedTuple, TypeVar

from momlint.base.errors import TooLarge
from momlint.base.phrasing import arrow, phrase
from momlint.findings import Place
from momlint.model.bridged.forks import Fork
from momlint.model.bridged.network import Arc, BridgedNetwork, Time, arc_time, processing_time
from momlint.model.bridged.topic_class import BrokerTopic, Group, Junction, Move, Path, StateGraph, Step, TopicClass
from momlint.model.facts.choices import ChoiceCause
from momlint.prove.bridged.graph.arrival_orders import Orders, groups_of, meets_race
from momlint.prove.bridged.graph.arrivals import Arrivals, TimedCopy, bit_set, first_arrivals, members_of, timed_runs

#: The most combinations of picks for one topic class.
_MAX_PICKS = 256

State = TypeVar("State")


class Guarantees:
    """The arrivals that no choice can prevent. A message reaches a numbered target if it reaches one of its spots."""

    def __init__(self, net: BridgedNetwork, arrivals: Arrivals, targets: Mapping[int, Sequence[BrokerTopic]]) -> None:
        self._net, self._arrivals, self._targets = net, arrivals, targets
        #: The set of targets that each origin misses in some order of arrival, although no fork diverts it.
        self._raced: dict[int, int] = defaultdict(int)
        #: The first states of the search are the senders, in order.
        self._states = {origin: state for state, origin in enumerate(arrivals.senders)}
        goals: dict[BrokerTopic, int] = defaultdict(int)
        for number, spots in targets.items():
            for spot in spots:
                goals[spot] |= 1 << number
        search = arrivals.search
        self._certainty = Certainty(net, search.graph, [goals.get(copy.spot, 0) for copy in search.copies])
        if arrivals.has_race:
            self._find_lost_races()

    def _find_lost_races(self) -> None:
        """Fill `_raced`. Raises `TooLarge`."""
        for origin, state in self._states.items():
            for target in members_of(self._certainty.reached(state)):
                if self._arrivals.orders_from(origin).missing(self._targets[target]) is not None:
                    self._raced[origin] |= 1 << target

    def origins(self, limit: int | None = None) -> dict[int, int]:
        """Return the set of origins that are certain to reach each target, within `limit` hops if there is one."""
        by_targets: dict[int, int] = defaultdict(int)
        for origin, state in self._states.items():
            reached = self._certainty.reached(state, limit) & ~self._raced[origin]
            if limit is not None and self._arrivals.has_race:
                for target in members_of(reached):
                    if self._hops(self._arrivals.shortest_path(origin, self._targets[target])) > limit:
                        reached ^= 1 << target
            by_targets[reached] |= 1 << origin
        origins: dict[int, int] = defaultdict(int)
        for targets, alike in by_targets.items():
            for number in members_of(targets):
                origins[number] |= alike
        return origins

    def paths(self, origin: int, target: int, kind: Callable[[Path], Hashable] | None = None) -> Iterator[Path]:
        """Yield the paths of `Certainty.paths` for an origin that is certain to reach a target."""
        return self._certainty.paths(self._states[origin], target, kind)

    def needed_path(self, origin: int, target: int) -> Path:
        """Return the path that decides how many hops an origin needs to be certain to reach a target."""
        path = next(self.paths(origin, target))
        if not self._arrivals.has_race:
            return path
        return max(self._arrivals.shortest_path(origin, self._targets[target]), path, key=self._hops)

    def _hops(self, path: Path) -> int:
        return sum(self._net.hops_of(self._net.arcs[step.arc]) for step in path)

    def diversion(self, origin: int, target: int) -> Diversion:
        """Return the choice to blame for an origin that may reach a target, but need not."""
        if self._raced[origin] >> target & 1:
            return _lost_race(self._net, self._arrivals.orders_from(origin), self._targets[target])
        path = self._arrivals.paths_from(origin).to_nearest(self._targets[target])
        return self._certainty.diversion(self._states[origin], target, path)


def _lost_race(net: BridgedNetwork, orders: Orders, spots: Sequence[BrokerTopic]) -> Diversion:
    """Describe the dropped copy without which a message misses some spots."""
    drop = orders.cause(spots)
    arc = net.arcs[drop.dropped.arc]
    broker, sender = net.names[arc.head], net.names[arc.tail]
    if orders.shortest_path(spots) is None:
        reason = phrase("copy-always-dropped", broker=broker, sender=sender)
    else:
        path = arrow([net.names[orders.spots[0][0]], *(net.names[net.arcs[step.arc].head] for step in drop.earlier)])
        reason = phrase("copy-may-be-dropped", broker=broker, sender=sender, path=path)
    advice = f"add a link that bypasses `{broker}`, or change the loop prevention that stops its first copy"
    return Diversion(arc.place, reason, advice)


def may_divert(net: BridgedNetwork, topic_class: TopicClass) -> bool:
    """Return whether a fork or the order of arrival may affect where a class is delivered."""
    return meets_fork(net, topic_class) or meets_race(net, topic_class)


def uncertain_spots(net: BridgedNetwork, topic_class: TopicClass) -> set[BrokerTopic]:
    """Return where a class from its origin arrives only under some choices. Raises `TooLarge`."""
    if not may_divert(net, topic_class):
        return set()
    arrivals = Arrivals(net, topic_class, [topic_class.origin])
    spots = [*arrivals.spots]
    certain = Guarantees(net, arrivals, {number: [spot] for number, spot in enumerate(spots)}).origins()
    return {spot for number, spot in enumerate(spots) if number not in certain}


class RouteTimes:
    """The latencies from the senders of `arrivals` to some targets. `latencies` raises `TooLarge`."""

    def __init__(
        self,
        net: BridgedNetwork,
        topic_class: TopicClass,
        arrivals: Arrivals,
        targets: Mapping[int, Sequence[BrokerTopic]],
    ) -> None:
        self._net, self._arrivals, self._targets = net, arrivals, targets
        self._topic_class = topic_class
        self.has_fork = meets_fork(net, topic_class)
        #: The result of `_runs_from` for the origin that was asked about last.
        self._latest_runs: dict[int, list[dict[BrokerTopic, TimedCopy]]] = {}
        self._targets_at: dict[BrokerTopic, list[int]] = defaultdict(list)
        for target, spots in targets.items():
            for spot in spots:
                self._targets_at[spot].append(target)

    def latencies(self) -> Iterator[tuple[Time, int, int]]:
        """Yield each route that is certain to deliver once, as a latency, a target and a set of origins."""
        if self._arrivals.has_race:
            return self._through_races()
        return self._through_forks() if self.has_fork else self._without_choices()

    def path(self, origin: int, target: int) -> Path | None:
        """Return the path that decides the latency of a route, or None if that is unknown or may not exist."""
        if self._arrivals.has_race or not self.has_fork:
            try:
                copy = self._deciding_copy(origin, target)
            except TooLarge:
                return None
            return None if copy is None else copy.path
        state = self._arrivals.senders.index(origin)
        if not self._certainty.reached(state) >> target & 1:
            return None
        return next(self._certainty.paths(state, target))

    def _without_choices(self) -> Iterator[tuple[Time, int, int]]:
        served: dict[int, int] = defaultdict(int)
        for time, spot, origins in first_arrivals(self._net, self._arrivals):
            for target in self._targets_at.get(spot, ()):
                if new := origins & ~served[target]:
                    served[target] |= new
                    yield time, target, new

    def _through_forks(self) -> Iterator[tuple[Time, int, int]]:
        for state, origin in enumerate(self._arrivals.senders):
            for distance, targets in self._certainty.distances(state):
                for target in members_of(targets):
                    yield processing_time(self._net, origin) + distance, target, 1 << origin

    def _through_races(self) -> Iterator[tuple[Time, int, int]]:
        for origin in self._arrivals.senders:
            for target in self._targets:
                if (copy := self._deciding_copy(origin, target)) is not None:
                    yield copy.time, target, 1 << origin

    def _deciding_copy(self, origin: int, target: int) -> TimedCopy | None:
        """Return the earliest copy in the slowest run, or None if a run has no copy."""
        if origin not in self._latest_runs:
            self._latest_runs = {origin: self._runs_from(origin)}
        earliest = []
        for run in self._latest_runs[origin]:
            copies = [run[spot] for spot in self._targets[target] if spot in run]
            if not copies:
                return None
            earliest.append(min(copies))
        return max(earliest)

    def _runs_from(self, origin: int) -> list[dict[BrokerTopic, TimedCopy]]:
        """Return the runs of a message under each combination of picks. Raises `TooLarge`.

        Each broker picks once, which is exact only while a broker with a fork forwards one copy at most.
        """
        net, orders = self._net, self._arrivals.orders_from(origin)
        steps = [*chain.from_iterable(self._topic_class.steps.values())] if self.has_fork else []
        if any(step.unless for step in steps):
            raise TooLarge  # `once` makes a further link depend on a pick.
        forking = {net.arcs[step.arc].tail for step in steps if step.arc in net.forks.of_arc}
        runs = []
        for unpicked in unpicked_arcs(net, self._topic_class):
            runs += timed_runs(net, orders, drops=self._arrivals.has_race, unpicked=unpicked, forking=forking)
        return runs

    @cached_property
    def _certainty(self) -> Certainty:
        search = self._arrivals.search
        goals = [bit_set(self._targets_at.get(copy.spot, ())) for copy in search.copies]
        return Certainty(self._net, search.graph, goals, partial(arc_time, self._net))


def unpicked_arcs(net: BridgedNetwork, topic_class: TopicClass) -> list[frozenset[int]]:
    """Return the arcs that each combination of picks leaves out. Raises `TooLarge`."""
    of_arc = net.forks.of_arc if net.has_choices else {}
    steps = (step for outgoing in topic_class.steps.values() for step in outgoing)
    forks = dict.fromkeys(of_arc[step.arc] for step in steps if step.arc in of_arc)
    outcomes = []
    for fork in forks:
        arcs = frozenset(arc for alternative in fork.alternatives for arc in alternative)
        picks = (*fork.alternatives, ()) if fork.optional else fork.alternatives
        outcomes.append([arcs.difference(picked) for picked in picks])
    if prod(map(len, outcomes)) > _MAX_PICKS:
        raise TooLarge
    return [frozenset[int]().union(*combination) for combination in product(*outcomes)]


class Diversion(NamedTuple):
    """The run-time choice that may keep a message from a target. `reason` is a clause for the finding's message."""

    place: Place
    reason: str
    advice: str
    is_address: bool = False


class _Gain(NamedTuple):
    """The `targets` that round `turn` of the backward pass adds to a state. The state reaches them within `distance`.

    A gain depends only on the gains of earlier rounds.
    """

    turn: int
    distance: Time
    targets: int


def meets_fork(net: BridgedNetwork, topic_class: TopicClass) -> bool:
    """Return whether a choice may affect a class."""
    forked = net.forks.of_arc if net.has_choices else {}
    return bool(forked) and any(step.arc in forked for steps in topic_class.steps.values() for step in steps)


def graph_of(successors: Mapping[State, Iterable[tuple[Step, State]]]) -> StateGraph:
    """Number the states of a mapping in its order."""
    graph, numbers = StateGraph(), {state: number for number, state in enumerate(successors)}
    for steps in successors.values():
        junction = Junction()
        junction.moves += (Move(rank, step, numbers[after], "") for rank, (step, after) in enumerate(steps))
        graph.add_state(junction, None)
    return graph


class Certainty:
    """The targets that each state of a graph is certain to reach. `goals` holds the targets at each state itself.

    `length` measures an arc. By default, distances count hops.
    """

    def __init__(
        self, net: BridgedNetwork, graph: StateGraph, goals: Sequence[int], length: Callable[[Arc], Time] | None = None
    ) -> None:
        self._length: Callable[[Arc], Time] = length or net.hops_of
        self._net, self._graph, self._goals = net, graph, goals
        self._gains = [[_Gain(0, 0, targets)] for targets in goals]
        self._reached = [*goals]
        #: For a state and the length of an arc to it, the targets that the arc leads to within the current distance.
        self._nearer: dict[tuple[int, Time], int] = defaultdict(int)
        self._states: dict[Junction, list[int]] = defaultdict(list)
        for state, junction in enumerate(graph.junctions):
            self._states[junction].append(state)
        #: The fork of each arc, by junction.
        self._forks = {junction: _forks_of(net, junction) for junction in self._states}
        self._solve()

    def reached(self, state: int, limit: int | None = None) -> int:
        """Return the targets that a state is certain to reach, within `limit` hops if there is one."""
        if limit is None:
            return self._reached[state]
        return reduce(or_, (gain.targets for gain in self._gains[state] if gain.distance <= limit))

    def distances(self, state: int) -> Iterator[tuple[Time, int]]:
        """Yield each distance at which a state is certain to reach further targets, with those targets."""
        return ((gain.distance, gain.targets) for gain in self._gains[state])

    def paths(self, state: int, target: int, kind: Callable[[Path], Hashable] | None = None) -> Iterator[Path]:
        """Yield paths to a target, such that one of them remains under any choices. A longest path comes first.

        The state must be certain to reach the target. `kind` classifies paths. With it, yield only enough paths to take
        each step once after each kind of path.
        """
        seen: set[tuple[int, Hashable]] = set()
        waiting: list[tuple[int, Path]] = [(state, ())]
        while waiting:
            state, path = waiting.pop()
            if self._goals[state] >> target & 1:
                yield path
                continue
            moves = self._needed_moves(state, target)
            if kind is not None:
                key = state, kind(path)
                moves = moves[-1:] if key in seen else moves
                seen.add(key)
            waiting += ((move.target, (*path, move.passed)) for move in moves)

    def diversion(self, state: int, target: int, path: Path) -> Diversion:
        """Return the last choice that may keep a state's copy from a target, to which `path` leads it."""
        uncertain = []
        for step in path:
            if not self._reached[state] >> target & 1:
                uncertain.append((state, step))
            state = next(move.target for move in self._moves(state) if move.passed == step)
        # After this step the copy is certain to arrive, so a choice at this step is what may stop it.
        state, step = uncertain[-1]
        fork = self._forks[self._graph.junctions[state]][step.arc]
        if step.unless:
            return _diversion(self._net, min(step.unless), 0, is_rival=True)
        if fork.optional:
            return _diversion(self._net, step.arc, step.entry, is_rival=False)
        arriving = {move.passed.arc for move in self._moves(state) if self._reached[move.target] >> target & 1}
        rivals = next(arcs for arcs in fork.alternatives if arriving.isdisjoint(arcs))
        rival = next((arc for arc in rivals if self._net.arcs[arc].choice), step.arc)
        return _diversion(self._net, rival, 0, is_rival=True)

    def _solve(self) -> None:
        """Propagate targets backwards, nearest first, until no state gains a target."""
        sources: dict[int, dict[Time, set[Junction]]] = defaultdict(lambda: defaultdict(set))
        for junction in self._states:
            for move in junction.moves:
                sources[move.target][self._length(self._net.arcs[move.passed.arc])].add(junction)
        # Each entry says that from some distance on, the arcs of one length to a state lead to some targets.
        due: list[tuple[Time, int, Time, int]] = []
        for state, targets in enumerate(self._goals):
            if not targets:
                continue
            for length in sources[state]:
                heappush(due, (length, state, length, targets))
        turn = 0
        while due:
            turn, distance, junctions = turn + 1, due[0][0], set[Junction]()
            while due and due[0][0] == distance:
                _, state, length, targets = heappop(due)
                self._nearer[state, length] |= targets
                junctions |= sources[state][length]
            gains = [gain for junction in junctions for gain in self._new_targets(junction)]
            for state, targets in gains:
                self._reached[state] |= targets
                self._gains[state].append(_Gain(turn, distance, targets))
                for length in sources[state]:
                    heappush(due, (distance + length, state, length, targets))

    def _new_targets(self, junction: Junction) -> Iterator[tuple[int, int]]:
        """Yield the states of a junction whose moves are certain to reach further targets, with those targets."""
        net, of_arc = self._net, self._forks[junction]
        groups: dict[Group, int] = defaultdict(int)
        forked: dict[int, list[tuple[Group, int]]] = defaultdict(list)
        for move in junction.moves:
            arc = move.passed.arc
            targets = self._nearer.get((move.target, self._length(net.arcs[arc])), 0)
            if arc not in of_arc:
                groups[move.group] |= targets
            elif targets:
                forked[arc].append((move.group, targets))
        # `once` has the targets to which at least one group leads, and `twice` those to which at least two do. Split
        # horizon bars only one group, so it does not restrict the latter.
        once = twice = 0
        for targets in groups.values():
            twice |= once & targets
            once |= targets
        forks = _binding_forks(of_arc, forked)
        for state in self._states[junction]:
            barred = self._graph.barred[state]
            targets = (once ^ groups.get(barred, 0)) | twice
            for fork in forks:
                # A fork guarantees only the targets that all its alternatives reach.
                common = -1
                for arcs in fork.alternatives:
                    by_alternative = 0
                    for arc in arcs:
                        for group, reachable in forked.get(arc, ()):
                            if group != barred:
                                by_alternative |= reachable
                    common &= by_alternative
                targets |= common
            if new := targets & ~self._reached[state]:
                yield state, new

    def _moves(self, state: int) -> list[Move]:
        """Return the moves that split horizon allows from a state."""
        return [move for move in self._graph.junctions[state].moves if move.group != self._graph.barred[state]]

    def _gain(self, state: int, target: int) -> _Gain | None:
        """Return the round of the backward pass in which a state gained a target, or None."""
        return next((gain for gain in self._gains[state] if gain.targets >> target & 1), None)

    def _needed_moves(self, state: int, target: int) -> list[Move]:
        """Return one move without a fork, or one for each alternative of a fork with the slowest last."""
        net, state_gain = self._net, self._gain(state, target)
        assert state_gain is not None
        of_arc = self._forks[self._graph.junctions[state]]
        nearest: dict[int, tuple[Time, Move]] = {}
        for move in self._moves(state):
            arc, gain = move.passed.arc, self._gain(move.target, target)
            # Only a state that had the target earlier counts, so a path cannot circle over arcs of length 0.
            if gain is None or gain.turn >= state_gain.turn:
                continue
            distance = gain.distance + self._length(net.arcs[arc])
            if distance > state_gain.distance:
                continue
            if arc not in of_arc:
                return [move]
            nearest[arc] = distance, move
        forks = _binding_forks(of_arc, nearest)
        # Take the first fork that has a suitable move in every alternative.
        fork = next(fork for fork in forks if not any(map(nearest.keys().isdisjoint, fork.alternatives)))
        best = (min(nearest[arc] for arc in arcs if arc in nearest) for arcs in fork.alternatives)
        return [move for _, move in sorted(best)]


def _forks_of(net: BridgedNetwork, junction: Junction) -> Mapping[int, Fork]:
    """Return the fork of each arc. A junction has a fork of its own if ``once`` makes a move depend on a pick."""
    steps = [move.passed for move in junction.moves if move.passed.unless]
    if not steps:
        return net.forks.of_arc
    group = groups_of(net, steps)[steps[0].arc]
    alternatives = tuple(arcs for arcs in group.alternatives if arcs not in group.depriving)
    fork = Fork(net.arcs[steps[0].arc].tail, alternatives, optional=() in alternatives)
    return net.forks.of_arc | {arc: fork for arcs in group.alternatives for arc in arcs}


def _binding_forks(of_arc: Mapping[int, Fork], arcs: Iterable[int]) -> list[Fork]:
    """Return the forks of some arcs that must give a copy to an alternative."""
    binding: dict[Fork, None] = {}
    for arc in arcs:
        fork = of_arc.get(arc)
        if fork is not None and not fork.optional:
            binding[fork] = None
    return [*binding]


def located(cause: ChoiceCause, place: Place) -> Diversion:
    """Return the diversion for a setting. `place` is the entry of the topology that the setting belongs to."""
    return Diversion(cause.place_in(place), cause.reason, cause.advice, cause.is_address)


def _diversion(net: BridgedNetwork, number: int, entry: int, *, is_rival: bool) -> Diversion:
    """Describe an arc that may take a message in place of another, or that need not take it."""
    arc = net.arcs[number]
    assert arc.choice is not None
    if causes := arc.choice.causes:
        return located(causes[min(entry, len(causes) - 1)], arc.place)
    link = net.topology.links[arc.link].id
    if is_rival:
        advice = "lead every alternative to the subscriber, or give the subscriber a link of its own"
        return Diversion(arc.place, phrase("rival-link", link=link), advice)
    return Diversion(arc.place, phrase("conditional-link", link=link), "add a path that takes every message")
