"""Checks CTL formulas on the path of a message, such as ``AG loc != b``.

`src`, `dest`, `colour` and `topic` are fixed. `loc` starts at `src` and follows the overlay's next hops. A message that
arrives or is dropped stays in place. Every state has exactly one successor, so each temporal operator takes a few array
passes with pointer doubling.

The checker simplifies the formula for each destination and for each class of colours and sources that it cannot
distinguish. Most specifications name their endpoints, which leaves one routing column. `path_states` merges the paths
that a colour shares with normal operation, so that they are checked once.

A *colour* is a failure scenario, and a *column* holds all next hops for one destination. To *fold* a formula is to
substitute known values into its atoms, and to simplify it. The topic -1 stands for any topic.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase
from momlint.model.formulas.syntax import (
    Atom,
    BooleanOperation,
    BrokerUp,
    Formula,
    Not,
    Same,
    TemporalOperation,
    TruthValue,
    VariableIn,
    atoms,
    fold,
)
from momlint.model.formulas.systems import (
    SpecFalse,
    SpecResult,
    SpecTrace,
    SpecTrue,
    junction,
)
from momlint.model.routed.arrays import runs
from momlint.model.routed.overlay import NO_HOP, Keys, Packing
from momlint.model.routed.queries import InitialState
from momlint.model.routed.subtrees import Subtrees, Upstream
from momlint.model.routed.tables import Moves
from momlint.model.routed.tables import moves as moves_of
from momlint.model.topology.takeover import ROLES, Role, targets_of
from momlint.prove.routed.specifications.traces import ALIKE, Lasso, TracedMessage, trace_of
from momlint.solvers.sessions import GaveUp

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.routed.overlay import Overlay


#: The most combinations of a destination, a colour and a broker in one batch. Few of them have a state.
_BLOCK = 1 << 24


def decide_walks(
    overlay: Overlay,
    names: SpecVocabulary,
    formula: Formula,
    deadline: float | None = None,
    moves: Moves | None = None,
    is_client: Sequence[bool] | None = None,
    dests: Container[int] | None = None,
) -> SpecResult:
    """Decide whether a formula holds on the overlay's paths to `dests`, or to all brokers.

    With `is_client`, this skips the messages whose clients fail over, and those from and to the marked brokers.

    Raises `GaveUp` after `deadline`, a `cpu_seconds` value. `moves` may be precomputed.
    """
    search = PathChecker(overlay, names, deadline, moves or moves_of(overlay), is_client)
    first = search.first_failing(formula, dests)
    if first is None:
        return SpecTrue()
    return SpecFalse(search.trace(formula, first))


def destinations_read(names: SpecVocabulary, formula: Formula) -> set[int]:
    """Return the destinations whose next hops may decide a formula."""
    return {dest for dest, _, _ in _by_destination(names, formula)}


def _by_destination(
    names: SpecVocabulary, formula: Formula, among: Container[int] | None = None
) -> Iterator[tuple[int, Formula, Sequence[int]]]:
    """Yield each destination for which a formula may be false, the simplified formula, and the topics that go there."""
    for for_topic, topics in by_topic(names, formula):
        topics_to: dict[int, list[int]] = {}
        for topic in topics:
            dests = range(len(names.brokers)) if topic < 0 else names.topics[topic].subscribers
            for dest in dests:
                if among is None or dest in among:
                    topics_to.setdefault(dest, []).append(topic)
        for dest, carried in topics_to.items():
            by_dest = fold(for_topic, partial(_with_dest, dest=dest))
            if by_dest != TruthValue(value=True):
                yield dest, by_dest, carried


def by_topic(names: SpecVocabulary, formula: Formula) -> Iterator[tuple[Formula, Sequence[int]]]:
    """Group the topics that a formula treats alike, and yield the formula simplified for each group.

    The group is (-1,) if the formula mentions no topic.
    """
    sets = [atom.values for atom in atoms(formula) if isinstance(atom, VariableIn) and atom.variable == "topic"]
    if not sets:
        yield formula, (-1,)
        return
    for members in _classes(len(names.topics), sets):
        yield fold(formula, partial(_known, variable="topic", value=members[0])), members


def _with_dest(atom: Atom, dest: int) -> Atom:
    """Substitute the destination into an atom."""
    if isinstance(atom, Same) and "dest" in (atom.left, atom.right):
        other = atom.left if atom.right == "dest" else atom.right
        return VariableIn(other, frozenset({dest}))
    return _known(atom, "dest", dest)


class PathChecker:
    """Finds the first initial state of the path model in which a formula is false."""

    def __init__(
        self,
        overlay: Overlay,
        names: SpecVocabulary,
        deadline: float | None,
        moves: Moves,
        is_client: Sequence[bool] | None,
    ) -> None:
        self.n = overlay.n
        self.moves = moves
        self.names = names
        self.down = overlay.failed_broker
        self.deadline = deadline
        self._takeover = {} if is_client is None else names.takeover
        self.is_client = np.array(is_client or [False] * overlay.n)
        self.publishers_move, self.subscribers_move = (self._moving(role) for role in ROLES)
        self._last_classes: tuple[tuple[frozenset[int], ...], list[NDArray[np.int64]]] | None = None

    def _moving(self, role: Role) -> NDArray[np.bool_]:
        """Mark the brokers whose publishers or subscribers are at a failover target in each colour (bool[C, N])."""
        moving = np.zeros_like(self.down)
        for home in self._takeover:
            targets = list(targets_of(self._takeover, home, role))
            moving[:, home] = self.down[:, home] & ~self.down[:, targets].all(axis=1)
        return moving

    # Choosing the initial states to check

    def first_failing(self, formula: Formula, dests: Container[int] | None = None) -> InitialState | None:
        """Return the first initial state in which the formula is false, or None.

        `dests` limits the destinations, and the overlay needs only their next hops. The least result of several
        blocks of destinations is that of all.
        """
        cases: dict[int, list[tuple[Formula, Sequence[int]]]] = {}
        for dest, by_dest, topics in _by_destination(self.names, formula, dests):
            cases.setdefault(dest, []).append((by_dest, topics))
        failing: list[InitialState] = []
        for dest, states in zip(cases, path_states(self.moves, list(cases)), strict=True):
            for by_dest, topics in cases[dest]:
                failing += self._failing_towards(dest, states, by_dest, topics)
        return min(failing, default=None)

    def _failing_towards(
        self, dest: int, states: PathStates, formula: Formula, topics: Sequence[int]
    ) -> Iterator[InitialState]:
        """Yield the first failing initial state of each class of colours and sources that has one."""
        may_start = self._sources(topics)
        # `refute_alternatives` checks the messages from and to a client of a hub, unless they stay at one broker.
        may_start &= ~(self.is_client | self.is_client[dest]) | (np.arange(self.n) == dest)
        if not may_start.any():
            return
        for folded, colours in self._colours(formula):
            if folded == TruthValue(value=True):
                continue
            is_checked = np.zeros(len(self.down), np.bool_)
            is_checked[colours] = ~self.subscribers_move[colours, dest]
            in_colours = states.in_colours(is_checked)
            for colour, source in self._column_failing(folded, dest, in_colours, is_checked, may_start):
                topic = next(topic for topic in topics if self._sources([topic])[source])
                yield InitialState(colour, source, dest, topic)

    def _sources(self, topics: Sequence[int]) -> NDArray[np.bool_]:
        """Mark the brokers that publish one of the topics. Each broker publishes topic -1."""
        may_start = np.full(self.n, topics[0] < 0)
        for topic in topics:
            if topic >= 0:
                may_start[list(self.names.topics[topic].publishers)] = True
        return may_start

    def _colours(self, formula: Formula) -> Iterator[tuple[Formula, NDArray[np.int64]]]:
        """Group the colours that a formula treats alike, and yield the formula simplified for each group."""
        for members in colour_classes(formula, self.down):
            yield fold(formula, partial(with_colour, down=self.down, colour=members[0])), np.array(members)

    # One destination, one class of colours

    def _column_failing(
        self,
        formula: Formula,
        dest: int,
        states: PathStates,
        is_checked: NDArray[np.bool_],
        may_start: NDArray[np.bool_],
    ) -> Iterator[tuple[int, int]]:
        """Yield the first colour and source broker whose path violates a formula, for each class of sources.

        The formula refers only to `src` and `loc`. `states` holds only the colours that `is_checked` marks.
        """
        n, evaluator = self.n, _Evaluator(states)
        sources = [atom.values for atom in atoms(formula) if isinstance(atom, VariableIn) and atom.variable == "src"]
        # A formula that compares `src` with `loc` differs for each source, so each is a class of its own.
        related = any(isinstance(atom, Same) for atom in atoms(formula))
        classes = np.arange(n)[:, None] if related else self._source_classes(tuple(sources))
        for members in classes:
            is_starting = np.zeros(n, np.bool_)
            is_starting[members] = True
            is_starting &= may_start
            if not is_starting.any():
                continue
            folded = fold(formula, partial(_with_source, source=int(members[0])))
            if folded == TruthValue(value=True):
                continue
            self._check_time()
            fails = ~evaluator.holds(folded) & is_starting[states.loc]
            if fails.any():
                yield from self._first_marked(dest, states, fails, is_checked)

    def _source_classes(self, sets: tuple[frozenset[int], ...]) -> list[NDArray[np.int64]]:
        """Group the brokers that belong to the same sets. Most destinations ask for the same ones."""
        if self._last_classes is None or self._last_classes[0] != sets:
            self._last_classes = sets, [np.array(members) for members in _classes(self.n, sets)]
        return self._last_classes[1]

    def _first_marked(
        self, dest: int, states: PathStates, is_marked: NDArray[np.bool_], is_checked: NDArray[np.bool_]
    ) -> Iterator[tuple[int, int]]:
        """Yield the first checked colour and broker whose state is marked, unless it is exempt or has moved."""
        n = self.n
        # A broker has its normal state in each colour, unless that colour gives it a state of its own.
        by_colour = is_checked[:, None] & is_marked[:n]
        by_colour[states.colour, states.loc[n:]] = is_marked[n:]
        by_colour &= ~self.publishers_move
        for colours, sources, dests in self.names.exempt:
            if dests is None or dest in dests:
                by_colour[np.ix_([*colours], range(n) if sources is None else [*sources])] = False
        colour, source = divmod(int(by_colour.argmax()), n)
        if by_colour[colour, source]:
            yield colour, source

    def _check_time(self) -> None:
        if self.deadline is not None and cpu_seconds() > self.deadline:
            raise GaveUp(phrase("time-limit-reached"))

    # The counterexample

    def trace(self, formula: Formula, at: InitialState) -> SpecTrace:
        """Return the part of the message's path that shows the formula to be false."""
        column = self.moves.column(at.colour, at.dest).tolist()
        walk, visited = [at.source], set()
        while walk[-1] not in visited:
            visited.add(walk[-1])
            walk.append(column[walk[-1]])
        message = TracedMessage(at.source, at.dest, at.topic, at.source, at.dest)
        folded = fold(fold(formula, message.known), partial(with_colour, down=self.down, colour=at.colour))
        return trace_of(self.names, message, at.colour, Lasso.of(walk), folded)


def colour_classes(formula: Formula, down: NDArray[np.bool_]) -> list[list[int]]:
    """Group the colours that a formula treats alike. `down` (bool[C, N]) marks the failed brokers."""
    sets: list[frozenset[int]] = []
    for atom in atoms(formula):
        if isinstance(atom, VariableIn) and atom.variable == "colour":
            sets.append(atom.values)
        elif isinstance(atom, BrokerUp):
            sets.append(frozenset(np.flatnonzero(down[:, atom.broker]).tolist()))
    return _classes(len(down), sets)


def with_colour(atom: Atom, down: NDArray[np.bool_], colour: int) -> Atom:
    """Substitute the colour, and the broker states that follow from it, into an atom."""
    if isinstance(atom, BrokerUp):
        return TruthValue(not down[colour, atom.broker])
    return _known(atom, "colour", colour)


def _known(atom: Atom, variable: str, value: int) -> Atom:
    """Replace an atom about `variable` with its truth value, given that the variable has `value`."""
    if isinstance(atom, VariableIn) and atom.variable == variable:
        return TruthValue(value in atom.values)
    return atom


def _with_source(atom: Atom, source: int) -> Atom:
    # `dest` is already substituted, so the only remaining comparison is `src` with `loc`.
    if isinstance(atom, Same):
        return VariableIn("loc", frozenset({source}))
    return _known(atom, "src", source)


def _classes(count: int, sets: Sequence[frozenset[int]]) -> list[list[int]]:
    """Group the ids below `count` that belong to exactly the same sets. Groups and their members are sorted."""
    if not sets:
        return [list(range(count))] if count else []
    mentioned = sorted(frozenset().union(*sets))
    classes: dict[tuple[bool, ...], list[int]] = {}
    for number in mentioned:
        classes.setdefault(tuple(number in values for values in sets), []).append(number)
    rest = sorted(set(range(count)).difference(mentioned))
    if rest:
        classes.setdefault((False,) * len(sets), []).extend(rest)
    return sorted(sorted(members) for members in classes.values())


class _Evaluator:
    """Evaluates formulas about a message's location in all states at once."""

    def __init__(self, states: PathStates) -> None:
        self._states = states
        #: The successors after 1, 2, 4, … steps, as far as a formula has needed them.
        self._powers = [states.successor]

    def holds(self, formula: Formula) -> NDArray[np.bool_]:
        """Evaluate a formula in every state."""
        match formula:
            case TruthValue(value):
                return np.full(self._states.loc.size, value)
            case VariableIn("loc", values):
                is_named = np.zeros(self._states.n, np.bool_)
                is_named[sorted(values)] = True
                return is_named[self._states.loc]
            case Not(operand):
                return ~self.holds(operand)
            case BooleanOperation(operator, left, right):
                return junction(operator, self.holds(left), self.holds(right))
            case TemporalOperation(operator, operand, left):
                return self._path(ALIKE.get(operator, operator), operand, left)
        raise AssertionError(formula)

    def _path(self, operator: str, operand: Formula, left: Formula | None) -> NDArray[np.bool_]:
        goal = self.holds(operand)
        if operator == "EX":
            result: NDArray[np.bool_] = goal[self._states.successor]
            return result
        if operator == "EF":
            return self._until(None, goal)
        if operator == "EG":
            return ~self._until(None, ~goal)
        assert left is not None
        if operator == "EU":
            return self._until(self.holds(left), goal)
        assert operator == "V"
        return ~self._until(~self.holds(left), ~goal)

    def _until(self, meanwhile: NDArray[np.bool_] | None, goal: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Evaluate the temporal operator "until" as a least fixpoint. Round k covers 2^k - 1 hops."""
        reached, passing = goal, meanwhile
        for level in range(self._states.n.bit_length()):  # A path visits at most n states.
            if level == len(self._powers):
                self._powers.append(self._powers[-1][self._powers[-1]])
            jump = self._powers[level]
            gained = reached[jump] & ~reached
            if passing is not None:
                gained &= passing
                passing = passing & passing[jump]
            if not gained.any():
                break
            reached = reached | gained
        return reached


class PathStates(NamedTuple):
    """The states of the messages for one destination, with the broker `loc` and the `successor` of each.

    The first `n` states are the brokers in normal operation. Each of the others has a `colour`.

    A broker whose normal path meets no changed next hop has the same path in a colour, and so satisfies the same
    formulas. The graph therefore has one state for each broker in normal operation, and a further state only where a
    colour changes the broker's path.
    """

    n: int
    loc: NDArray[np.int64]
    successor: NDArray[np.int64]
    colour: NDArray[np.int64]

    def in_colours(self, is_chosen: NDArray[np.bool_]) -> PathStates:
        """Drop the states of the colours that are not chosen."""
        is_kept = np.concatenate((np.ones(self.n, np.bool_), is_chosen[self.colour]))
        if is_kept.all():
            return self
        number = np.cumsum(is_kept) - 1
        return PathStates(self.n, self.loc[is_kept], number[self.successor[is_kept]], self.colour[is_kept[self.n :]])


def path_states(moves: Moves, dests: Sequence[int]) -> Iterator[PathStates]:
    """Yield the states of each of some distinct destinations."""
    step = max(1, _BLOCK // max(moves.colours * moves.n, 1))
    for first in range(0, len(dests), step):
        yield from _batch(moves, np.array(dests[first : first + step], np.int64))


def _batch(moves: Moves, dests: NDArray[np.int64]) -> Iterator[PathStates]:
    n, keys, brokers = moves.n, Keys(moves.n), np.arange(moves.n)
    base = moves.base[dests]
    # A group is a row of `base` with a colour.
    groups = Packing(moves.colours)
    # Find the changed next hops of each group. The brokers upstream of one get states of their own.
    firsts = keys.pack(np.arange(moves.colours)[:, None], dests, 0)
    starts, ends = (np.searchsorted(moves.key, firsts + loc).T.ravel() for loc in (0, n))
    group, change = runs(starts, ends - starts)
    changed_loc = keys.loc_of(moves.key[change])
    subtrees = Subtrees(np.where(base == brokers, np.int32(NO_HOP), base))
    states = Upstream(subtrees, firsts.size, group, keys.cell(groups.first(group), changed_loc))

    row, loc = keys.split_cell(states.cell)
    hop = base.ravel()[states.cell]
    hop[states.marks] = moves.next[change]
    onward = states.find(states.group, keys.cell(row, hop))
    bounds = np.searchsorted(row, np.arange(dests.size + 1))
    # A hop leads to the normal state of that broker, unless the group has its own. Those are numbered from n for each
    # destination.
    successor, colour = np.where(onward < 0, hop, n + onward - bounds[row]), groups.second(states.group)
    for index, normal in enumerate(base):
        part = slice(bounds[index], bounds[index + 1])
        yield PathStates(
            n, np.concatenate((brokers, loc[part])), np.concatenate((normal, successor[part])), colour[part]
        )
