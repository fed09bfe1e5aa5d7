"""The graph engine: finds where the messages of a topic class arrive and whether they loop.

It searches states of (broker, topic, hops, visited set, connection). The state includes all loop prevention, so the
result is exact: a cycle of states is a message loop.

The exception is a ``deduplicated`` link, whose receiver remembers the messages that it has seen. The states ignore that
memory, and `orders` adds it. They ignore choices too, and `rivals` corrects the counts.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Literal, NamedTuple, TypeAlias

from momlint.analysers.bridged.matching.patterns import Tokens, TooLarge
from momlint.analysers.bridged.model.form import NO_LINK, UNTRACKED_LINK, BridgedNetwork, Need
from momlint.analysers.bridged.search.copy_counts import CopyCounts, WorstOrders
from momlint.analysers.bridged.search.orders import Orders
from momlint.analysers.bridged.search.races import meets_deduplication
from momlint.analysers.bridged.search.rivals import drop_rivals
from momlint.analysers.bridged.search.states import Junction, Move, Path, StateGraph
from momlint.analysers.bridged.search.topic_class import BrokerTopic, Rewritten, Step, TopicClass
from momlint.base.steps import add_steps

#: The maximum number of states searched for one topic class.
MAX_STATES = 200_000

_NOWHERE: frozenset[int] = frozenset()
#: Why a broker does not forward a copy over a link whose filter matches.
Refusal: TypeAlias = Literal["transit", "split", "hops", "once", "visited"]


class Copy(NamedTuple):
    """The state of one copy of a message: its broker, topic, hop counts and incoming connection.

    `hops` packs all hop counters (see `net.counted`). `visited` holds the brokers that the copy left over guarded
    links, if loop detection records them.
    """

    broker: int
    topic: Rewritten
    hops: int
    visited: frozenset[int]
    connection: str
    #: The number of the incoming link, `NO_LINK` or `UNTRACKED_LINK`.
    link: int

    @staticmethod
    def published_at(origin: int) -> Copy:
        """Return a message that has just been published at the broker `origin`."""
        return Copy(broker=origin, topic=Rewritten(), hops=0, visited=_NOWHERE, connection="", link=NO_LINK)

    @property
    def spot(self) -> BrokerTopic:
        """Return the broker that holds the copy, and its topic there."""
        return self.broker, self.topic


class Guards(NamedTuple):
    """Selects which kinds of loop prevention apply, in order to test what would happen without them."""

    hops: bool = True
    visited: bool = True


class RenamedCopies(NamedTuple):
    """The `copies` that one subscriber gets of a message on the topic `example`, and the paths of two."""

    subscriber: Need
    example: Tokens
    copies: int
    ways: list[Path]


@dataclass
class ClassOutcome(CopyCounts):
    """Where the messages of a topic class arrive in any order of arrival, and whether they loop.

    - `growth`: a cycle that lengthens the topic on every pass, if any. The search stops following it, so the other
      fields are then incomplete.
    - `ended_cycles`: the cycles that end because a ``deduplicated`` link drops the returning copy.
    - `cut_off`: the spots to which links lead, but only for a copy that is dropped in every order.
    - `renamed_copies`: at most one such duplicate for each broker and entry. Only the search for faults has them.
    """

    growth: tuple[Step, ...] = ()
    cut_off: Collection[BrokerTopic] = ()
    ended_cycles: list[tuple[Step, ...]] = field(default_factory=list)
    renamed_copies: Sequence[RenamedCopies] = ()
    #: The number of states searched.
    states: int = 0

    @cached_property
    def topics_at(self) -> dict[int, list[Rewritten]]:
        """Return the topics under which messages arrive at each broker."""
        topics: dict[int, list[Rewritten]] = {}
        for broker, topic in (*self.arrivals, *self.endless):
            topics.setdefault(broker, []).append(topic)
        return topics

    def is_from_later_round(self, spot: BrokerTopic) -> bool:
        """Return whether the first copy at a spot has crossed a link twice, in a loop that renames it."""
        if not self.growth or spot not in self.ways:
            return False
        path = self.ways[spot][0]
        return len({step.arc for step in path}) < len(path)


def compute_outcome(
    net: BridgedNetwork,
    topic_class: TopicClass,
    guards: Guards = Guards(),  # noqa: B008 - it is a tuple
    most_states: int = MAX_STATES,
    *,
    counts_rivals: bool = False,
) -> ClassOutcome:
    """Compute where a set of topics is delivered and whether it loops.

    With `counts_rivals`, the counts include copies that no combination of picks delivers together. Raises `TooLarge` if
    the search needs more than `most_states` states.
    """
    search = StateSearch(net, topic_class, guards, most_states)
    search.explore([topic_class.origin])
    spots = [copy.spot for copy in search.copies]
    outcome, orders = ClassOutcome(growth=search.growth, states=len(spots)), None
    outcome.count(search.graph, spots)
    if meets_deduplication(net, topic_class):
        orders = Orders(net, search.graph, spots)
        outcome = _deduplicated(net, orders, outcome)
    if not counts_rivals and net.has_choices:
        drop_rivals(net, search.graph, spots, outcome, orders)
    return outcome


def _deduplicated(net: BridgedNetwork, orders: Orders, undropped: ClassOutcome) -> ClassOutcome:
    """Return the outcome in the worst orders of arrival, given the one in which no broker drops a copy."""
    spots = orders.spots
    result = ClassOutcome(growth=undropped.growth, states=undropped.states)
    may_renew_forever = any(net.arcs[arc].forgets for arc in undropped.looping)
    WorstOrders(orders, result).count(may_renew_forever=may_renew_forever)
    result.cut_off = set(spots) - {spots[0], *result.arrivals, *result.endless}
    for cycle in undropped.cycles:
        if any(net.arcs[step.arc].deduplicated and step.arc not in result.looping for step in cycle):
            result.ended_cycles.append(cycle)
    return result


def sends(net: BridgedNetwork, topic_class: TopicClass, copy: Copy, guards: Guards) -> Iterator[tuple[Step, Copy]]:
    """Yield each step over which a broker forwards `copy`, with the resulting copy."""
    return offered(net, topic_class.steps[copy.broker, copy.topic], copy, guards, refused={})


def offered(
    net: BridgedNetwork, steps: Iterable[Step], copy: Copy, guards: Guards, refused: dict[int, Refusal]
) -> Iterator[tuple[Step, Copy]]:
    """Like `sends`, for some steps whose filters match. Add the arcs of the others to `refused`, with the reason."""
    guard = net.guards[copy.broker]
    only_to_clients = copy.link != NO_LINK and not guard.passes_on
    parallel: dict[BrokerTopic, list[int]] = defaultdict(list)
    for passed in steps:
        arc = net.arcs[passed.arc]
        if only_to_clients and not arc.is_client:
            refused[passed.arc] = "transit"
            continue
        # Split horizon stops a copy from leaving over the connection or link on which it arrived.
        is_split = copy.link != NO_LINK and (
            (guard.split == "connection" and arc.connection == copy.connection)
            or (guard.split == "link" and arc.link == copy.link)
        )
        if guards.hops and arc.max_hops is not None and net.counted(arc, copy.hops) + 1 > arc.max_hops:
            refused[passed.arc] = "split" if is_split else "hops"
            continue
        if guard.once and not arc.forgets:
            earlier = parallel[arc.head, passed.topic]
            earlier.append(passed.arc)
            if earlier[0] != passed.arc:
                unless = net.forks.replacing(passed.arc, earlier[: earlier.index(passed.arc)])
                if unless is None:
                    refused[passed.arc] = "split" if is_split else "once"
                    continue
                passed = passed._replace(unless=unless)  # noqa: PLW2901 - the same step, with its condition
        if is_split:
            refused[passed.arc] = "split"
            continue
        if arc.unguarded:
            hops, visited = (0, _NOWHERE) if arc.forgets else (copy.hops, copy.visited)
            yield passed, Copy(arc.head, passed.topic, hops, visited, *arc.came)
            continue
        identity = net.identity[arc.head]
        # Record only the brokers that loop detection can identify.
        visited_after = copy.visited if net.identity[copy.broker] is None else copy.visited | {copy.broker}
        if guards.visited and identity is not None and identity in {net.identity[broker] for broker in visited_after}:
            refused[passed.arc] = "visited"
            continue
        hops = net.raised(arc, copy.hops) if guards.hops else 0
        visited = visited_after if guards.visited else copy.visited
        yield passed, Copy(arc.head, passed.topic, hops, visited, *arc.came)


class StateSearch:
    """Builds the state graph of a topic class. `copies` holds the states in breadth-first order, origins first."""

    def __init__(self, net: BridgedNetwork, topic_class: TopicClass, guards: Guards, most_states: int) -> None:
        self.graph = StateGraph()
        self.copies: list[Copy] = []
        self.growth: tuple[Step, ...] = ()
        self._net = net
        self._topic_class = topic_class
        self._guards = guards
        self._most_states = most_states
        self._numbers: dict[Copy, int] = {}
        self._came: dict[int, tuple[Step, int]] = {}

    def explore(self, origins: Iterable[int]) -> None:
        """Add all states that messages from these brokers reach. Raises `TooLarge`."""
        net, graph = self._net, self.graph
        self.copies += [Copy.published_at(origin) for origin in origins]
        junctions: dict[Copy, tuple[Junction, list[tuple[int, tuple[Step, Copy]]]]] = {}
        for state, copy in enumerate(self.copies):
            add_steps(4)
            # This copy has no incoming connection, so split horizon does not restrict it.
            free = copy
            if copy.link != NO_LINK:
                free = Copy(copy.broker, copy.topic, copy.hops, copy.visited, "", UNTRACKED_LINK)
            if free not in junctions:
                junctions[free] = Junction(), [*enumerate(sends(net, self._topic_class, free, self._guards))]
            junction, untaken = junctions[free]
            split = net.guards[copy.broker].split
            barred: int | str | None = None
            if split != "none":
                barred = copy.link if split == "link" else copy.connection
            graph.add_state(junction, barred)
            # A junction gets a move once some state may take it. The barred ones wait for a later state.
            candidates, untaken[:] = untaken[:], ()
            taken = len(junction.moves)
            for candidate in candidates:
                rank, (passed, after) = candidate
                arc = net.arcs[passed.arc]
                group = arc.link if split == "link" else arc.connection
                if group == barred:
                    untaken.append(candidate)
                elif after.spot in self._topic_class.deep:
                    self.growth = self.growth or self._topic_class.loop or self._growing(passed, state)
                else:
                    junction.moves.append(Move(rank, passed, self._number(after, passed, state), group))
            if 0 < taken < len(junction.moves):
                junction.moves.sort()

    def _number(self, copy: Copy, passed: Step, before: int) -> int:
        number = self._numbers.setdefault(copy, len(self.copies))
        if number == len(self.copies):
            if number >= self._most_states:
                raise TooLarge
            self.copies.append(copy)
            self._came[number] = passed, before
        return number

    def _growing(self, last: Step, state: int) -> tuple[Step, ...]:
        """Return the loop that makes a topic grow: the hops since the message last crossed the same link."""
        steps = [last]
        while state in self._came:
            step, state = self._came[state]
            if step.arc == last.arc:
                break
            steps.append(step)
        return tuple(reversed(steps))
