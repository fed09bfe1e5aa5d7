"""Defines a topic class, a set of topics that every filter on their paths treats alike, and its graph of states.

A class records the steps that forward it. A topic is a tuple of tokens, and a `Rewritten` gives its name after some
links. For example, a link that replaces the prefix ``site/`` by ``hq/site1/`` gives ``Rewritten(cut=1, add=("hq",
"site1"))``.

A `StateGraph` stores the states of a message in linear space, and counts their paths. A hub with n connections has n
states, each with n - 1 successors. States that differ only in their incoming connection therefore share one list of
moves, a *junction*. Each state skips the moves of its own split-horizon group.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.link_filters import PrefixIndex
from momlint.model.bridged.topic_sets import Constrained, Constraint, beginning, is_single

#: A split-horizon group: a connection or a link.
Group: TypeAlias = str | int | None

#: A `Rewritten.cut` that removes every token of any topic.
_EVERYTHING = 2**31 - 1


class Rewritten(NamedTuple):
    """A topic rewrite: remove the first `cut` tokens of the published topic, then prepend `add`.

    Within a class, two different rewrites never give one topic the same name at the same broker.
    """

    cut: int = 0
    add: Tokens = ()

    @staticmethod
    def fixed(name: Tokens) -> Rewritten:
        """Return the rewrite that gives every topic the same name."""
        return Rewritten(_EVERYTHING, name)

    @staticmethod
    def between(topic: Tokens, name: Tokens) -> Rewritten:
        """Return the smallest rewrite that turns one topic into `name`."""
        return shortest_rewrite(topic, len(topic), name)

    @property
    def is_fixed(self) -> bool:
        """Return whether the new name is `add`, whatever the published topic is."""
        return self.cut == _EVERYTHING


class Step(NamedTuple):
    """A forwarding step: the `arc`, the position `entry` of its matching filter, and the `topic` after it.

    `nth` numbers the copies from 0 if the arc carries several. If the broker picks one of the arcs in `unless`, it
    does not take this step, because of ``once``. Only `sends` sets that field.
    """

    arc: int
    entry: int
    topic: Rewritten
    nth: int = 0
    unless: frozenset[int] = frozenset()


class NarrowingSet:
    """A set of topics that is narrowed down as filters are applied.

    Its topics match all `inside` constraints and no `outside` constraint.
    """

    def __init__(self, inside: tuple[Constraint, ...], outside: Iterable[Constraint] = ()) -> None:
        self.inside = inside
        self.outside: list[Constraint] = []
        #: The prefix that all topics of the class share.
        self.beginning: Tokens = max((beginning(constraint) for constraint in inside), key=len, default=())
        #: Whether it has no other topic than `beginning`. No filter can then split it.
        self.is_single = any(map(is_single, inside))
        self._index = PrefixIndex()
        for constraint in outside:
            self.exclude(constraint)

    def exclude(self, constraint: Constraint) -> None:
        """Remove the topics that match `constraint`."""
        self._index.add(beginning(constraint), len(self.outside))
        self.outside.append(constraint)

    def part(self, constraint: Constraint) -> Constrained:
        """Return the subset of these topics that matches a filter constraint.

        The result omits the exclusions whose prefix cannot overlap it.
        """
        longest = max(self.beginning, beginning(constraint), key=len)
        outside = tuple(self.outside[number] for number in self._index.along(longest))
        return Constrained((*self.inside, constraint), outside)

    def rest(self, constraint: Constraint | None = None) -> Constrained:
        """Return the topics that do not match `constraint`, or all topics if it is None."""
        outside = [self.outside[number] for number in self._index.along(self.beginning)]
        if constraint is not None:
            outside.append(constraint)
        return Constrained(self.inside, tuple(outside))


#: A broker, and the name that a topic has there.
BrokerTopic: TypeAlias = tuple[int, Rewritten]


@dataclass
class TopicClass:
    """Topics published at `origin` that every filter on their paths treats alike. `example` is one of them.

    `steps` maps (broker, topic) to the arcs that forward the class, before loop prevention. `deep` holds the (broker,
    topic) pairs where the topic has grown or shrunk more than a loop-free path allows. The search stops there.
    """

    origin: int
    topics: NarrowingSet
    example: Tokens
    steps: dict[BrokerTopic, tuple[Step, ...]] = field(default_factory=dict)
    deep: set[BrokerTopic] = field(default_factory=set)
    #: Steps that filters and hop limits allow, but that no subscription creates demand for.
    unasked: dict[BrokerTopic, tuple[Step, ...]] = field(default_factory=dict)
    #: Cached results of constraints. They hold for the whole class, and so for any part of it.
    known: dict[Constraint, bool] = field(default_factory=dict)
    #: Whether the class is one topic that `coinciding` found. None of its rewrites is then fixed.
    is_isolated: bool = False
    #: If the search stopped at a loop that renames the topic in every round, one such round.
    loop: tuple[Step, ...] = ()
    #: Whether an index has left out some links, filters or clients. The solver cannot notice a mistake in that.
    is_indexed: bool = False

    def can_shrink(self, topic: Rewritten) -> bool:
        """Return whether a loop could strip ever more tokens from the topics after this rewrite."""
        return not self.is_isolated and topic.cut != _EVERYTHING

    def exceeds(self, topic: Rewritten, limit: int) -> bool:
        """Return whether a rewrite adds or strips more than `limit` tokens."""
        return len(topic.add) > limit or (topic.cut > limit and self.can_shrink(topic))

    def called(self, topic: Rewritten) -> Tokens:
        """Return an example of these topics after a topic rewrite."""
        return (*topic.add, *self.example[topic.cut :])

    def prefix(self, topic: Rewritten) -> Tokens:
        """Return the prefix that all these topics share after a topic rewrite."""
        return topic.add + self.topics.beginning[topic.cut :]


Path: TypeAlias = tuple[Step, ...]


class Move(NamedTuple):
    """A forwarding step to the state `target`. `rank` orders the moves of a junction."""

    rank: int
    passed: Step
    target: int
    group: Group


class Junction:
    """The moves that some states share. `sizes` counts those states by the group that they may not use."""

    __slots__ = ("moves", "sizes")

    def __init__(self) -> None:
        self.moves: list[Move] = []
        self.sizes: dict[Group, int] = {}


class StateGraph:
    """Numbered states, each with its junction and the group that it may not use."""

    def __init__(self) -> None:
        self.junctions: list[Junction] = []
        self.barred: list[Group] = []

    def add_state(self, junction: Junction, barred: Group) -> None:
        """Add the next state."""
        self.junctions.append(junction)
        self.barred.append(barred)
        junction.sizes[barred] = junction.sizes.get(barred, 0) + 1

    def take_moves(self, state: int, untaken: dict[Junction, list[Move]]) -> list[Move]:
        """Remove the moves of a state from `untaken`, and return them. A traversal thus takes each move only once."""
        junction, barred = self.junctions[state], self.barred[state]
        moves = untaken.get(junction, junction.moves)
        if not moves:
            return moves
        untaken[junction] = [move for move in moves if move.group == barred]
        return [move for move in moves if move.group != barred]

    def count_paths(self, most: int) -> Iterator[tuple[int, int, list[Path]]]:
        """Yield each state that no cycle leads to, with its number of paths from state 0 and the first two of them.

        The order is topological, and the numbers are capped at `most`.
        """
        ingoing, counts = [0] * len(self.junctions), [0] * len(self.junctions)
        tallies = {junction: _Tally(junction) for junction in set(self.junctions) if junction.moves}
        for junction in tallies:
            for move in junction.moves:
                ingoing[move.target] += 1
        # The candidate paths to each state. The numbers before each path only order the candidates.
        offers: dict[int, list[tuple[int, int, int, Path]]] = {0: [(0, 0, 0, ())]}
        counts[0], ready = 1, [0]
        for turn, state in enumerate(ready):
            count, paths = min(most, counts[state]), [offer[3] for offer in sorted(offers.pop(state))[:2]]
            yield state, count, paths
            tally = tallies.get(self.junctions[state])
            if tally is None:
                continue
            for rank, passed, target, group in tally.add(self.barred[state], turn, count, paths):
                counts[target] += tally.total - tally.counts.get(group, 0)
                offers.setdefault(target, []).extend(
                    [(when, rank, nth, (*path, passed)) for entered, when, nth, path in tally.paths if entered != group]
                )
                ingoing[target] -= 1
                if not ingoing[target]:
                    ready.append(target)


class _Tally:
    """The paths that have reached a junction so far. It keeps enough of them to offer two to every group."""

    __slots__ = ("_awaited", "_moves", "counts", "paths", "total")

    def __init__(self, junction: Junction) -> None:
        self.total = 0
        self.counts: dict[Group, int] = {}
        self.paths: list[tuple[Group, int, int, Path]] = []
        self._awaited = dict(junction.sizes)
        self._moves = junction.moves

    def add(self, group: Group, turn: int, count: int, paths: list[Path]) -> list[Move]:
        """Add the paths of a state. Return the moves for which it was the last predecessor."""
        earlier = self.counts.get(group, 0)
        if earlier < 2 and len(self.paths) < 4:
            self.paths += [(group, turn, nth, path) for nth, path in enumerate(paths[: 2 - earlier])]
        self.total += count
        self.counts[group] = earlier + count
        self._awaited[group] -= 1
        if self._awaited[group]:
            return []
        del self._awaited[group]
        if not self._awaited:
            return self._moves
        if len(self._awaited) > 1:
            return []
        # The states of the last awaited group may not take that group's moves, so those moves are complete.
        moves, self._moves = self._moves, [move for move in self._moves if move.group not in self._awaited]
        return [move for move in moves if move.group in self._awaited]


def coinciding(example: Tokens, spots: Iterable[tuple[Hashable, Rewritten]]) -> list[Tokens]:
    """Return the topics to which a fixed rewrite and another rewrite give the same name at one broker.

    `spots` pairs brokers with the rewrites of a set of topics, and `example` is one of those topics. The result may
    include topics outside the set.
    """
    fixed: dict[Hashable, list[Tokens]] = {}
    others = []
    for broker, rewrite in spots:
        if rewrite.is_fixed:
            fixed.setdefault(broker, []).append(rewrite.add)
        else:
            others.append((broker, rewrite))
    if not fixed:
        return []
    topics = (
        example[:cut] + name[len(add) :]
        for broker, (cut, add) in others
        for name in fixed.get(broker, ())
        if name[: len(add)] == add
    )
    return [topic for topic in dict.fromkeys(topics) if topic not in ((), ("",))]


def shortest_rewrite(example: Tokens, cut: int, add: Tokens) -> Rewritten:
    """Normalise a rewrite by cancelling the tokens that it removes and then adds back."""
    while cut and add and add[-1] == example[cut - 1]:
        cut, add = cut - 1, add[:-1]
    return Rewritten(cut, add)
