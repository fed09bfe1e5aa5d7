"""Check CTL formulas on the path of a message.

`src`, `dest`, `colour` and `topic` are fixed, and `loc` moves.

`loc` starts at `src` and follows the overlay's next hops. A message that arrives or is dropped stays in place. Every
state has exactly one successor, so each temporal operator takes a few array passes with pointer doubling. The module
`alternatives` checks the other paths.

The checker simplifies the formula for each destination and for each class of colours and sources that it cannot
distinguish. Most specifications name their endpoints, which leaves one routing column. A column that colours share with
the base table is checked once.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.moves import Moves
from momlint.analysers.routed.overlay.moves import moves as moves_of
from momlint.analysers.routed.specs.lasso import ALIKE, Lasso, TracedMessage, trace_of
from momlint.analysers.solving.limits import GaveUp
from momlint.analysers.temporal.formula import (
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
from momlint.analysers.temporal.result import SpecFalse, SpecResult, SpecTrace, SpecTrue
from momlint.analysers.temporal.system import junction
from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase
from momlint.model.topology.takeover import ROLES, Role, targets_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.temporal.vocabulary import SpecVocabulary

#: The maximum number of truth values in one array.
_BLOCK = 1 << 22


class _Valuation(NamedTuple):
    """A failing initial state. The field order determines which one is reported."""

    colour: int
    source: int
    dest: int
    topic: int


def decide_walks(
    overlay: Overlay,
    names: SpecVocabulary,
    formula: Formula,
    deadline: float | None = None,
    moves: Moves | None = None,
    is_client: Sequence[bool] | None = None,
) -> SpecResult:
    """Decide whether a formula holds on the overlay's paths.

    With `is_client`, this skips the messages whose clients fail over, and those from and to the marked brokers.

    Raises `GaveUp` after `deadline`, a `cpu_seconds` value. `moves` may be precomputed.
    """
    search = _Search(overlay, names, deadline, moves or moves_of(overlay), is_client)
    first = search.first_failing(formula)
    if first is None:
        return SpecTrue()
    return SpecFalse(search.trace(formula, first))


def destinations_read(names: SpecVocabulary, formula: Formula) -> set[int]:
    """Return the destinations whose next hops may decide a formula."""
    return {dest for dest, _, _ in _by_destination(names, formula)}


def _by_destination(names: SpecVocabulary, formula: Formula) -> Iterator[tuple[int, Formula, Sequence[int]]]:
    """Yield each destination for which a formula may be false, the simplified formula, and the topics that go there."""
    for for_topic, topics in by_topic(names, formula):
        topics_to: dict[int, list[int]] = {}
        for topic in topics:
            dests = range(len(names.brokers)) if topic < 0 else names.topics[topic].subscribers
            for dest in dests:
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


class _Search:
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
        self._moves_publishers = np.asarray(self.publishers_move.any(axis=1))

    def _moving(self, role: Role) -> NDArray[np.bool_]:
        """Mark the brokers whose publishers or subscribers are at a failover target in each colour (bool[C, N])."""
        moving = np.zeros_like(self.down)
        for home in self._takeover:
            targets = list(targets_of(self._takeover, home, role))
            moving[:, home] = self.down[:, home] & ~self.down[:, targets].all(axis=1)
        return moving

    # Choosing the initial states to check

    def first_failing(self, formula: Formula) -> _Valuation | None:
        """Return the first initial state in which the formula is false, or None."""
        first: _Valuation | None = None
        for dest, by_dest, topics in _by_destination(self.names, formula):
            may_start = self._sources(topics)
            may_start &= ~(self.is_client | self.is_client[dest]) | (np.arange(self.n) == dest)
            if not may_start.any():
                continue
            for folded, colours in self._colours(by_dest):
                if folded == TruthValue(value=True):
                    continue
                key = self._column_failing(folded, dest, colours, may_start)
                if key is None:
                    continue
                colour, source = key
                topic = next(topic for topic in topics if self._sources([topic])[source])
                candidate = _Valuation(colour, source, dest, topic)
                first = candidate if first is None else min(first, candidate)
        return first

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
        self, formula: Formula, dest: int, colours: NDArray[np.int64], may_start: NDArray[np.bool_]
    ) -> tuple[int, int] | None:
        """Return the first colour and source broker whose path to a destination violates a formula, or None.

        The formula refers only to `src` and `loc`.
        """
        n, colours = self.n, colours[~self.subscribers_move[colours, dest]]
        firsts = Keys(n).pack(colours, dest, 0)
        starts, ends = np.searchsorted(self.moves.key, firsts), np.searchsorted(self.moves.key, firsts + n)
        differs = (starts < ends) | self._moves_publishers[colours]
        # All colours without their own routing entries behave alike, so check only the first.
        is_checked = differs.copy()
        if not differs.all():
            is_checked[np.flatnonzero(~differs)[0]] = True
        chosen = np.flatnonzero(is_checked)
        sources = [atom.values for atom in atoms(formula) if isinstance(atom, VariableIn) and atom.variable == "src"]
        related = any(isinstance(atom, Same) for atom in atoms(formula))
        classes = [[source] for source in range(n)] if related else _classes(n, sources)
        best: tuple[int, int] | None = None
        for members in classes:
            starting = [source for source in members if may_start[source]]
            if not starting:
                continue
            folded = fold(formula, partial(_with_source, source=members[0]))
            if folded == TruthValue(value=True):
                continue
            step = max(1, _BLOCK // n)
            for first in range(0, chosen.size, step):
                self._check_time()
                block = chosen[first : first + step]
                successor = np.tile(self.moves.base[dest], (block.size, 1))
                for row, which in enumerate(block.tolist()):
                    overrides = slice(starts[which], ends[which])
                    successor[row, self.moves.key[overrides] - firsts[which]] = self.moves.next[overrides]
                holds = (_Columns(successor).holds(folded) | self.publishers_move[colours[block]])[:, starting]
                failing = np.flatnonzero(~holds.all(axis=1))
                if failing.size:
                    row = int(failing[0])
                    candidate = (int(colours[block[row]]), starting[int(np.flatnonzero(~holds[row])[0])])
                    best = candidate if best is None else min(best, candidate)
                    break
        return best

    def _check_time(self) -> None:
        if self.deadline is not None and cpu_seconds() > self.deadline:
            raise GaveUp(phrase("time-limit-reached"))

    # The counterexample

    def trace(self, formula: Formula, at: _Valuation) -> SpecTrace:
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


class _Columns:
    """Evaluates formulas about a message's location on K next-hop tables of N brokers at once."""

    def __init__(self, successor: NDArray[np.int32]) -> None:
        rows, n = successor.shape
        self.shape = (rows, n)
        flat = (successor + (np.arange(rows, dtype=np.int64) * n)[:, None]).ravel()
        #: The successors after 1, 2, 4, … steps, which together cover at least n steps.
        self.powers = [flat]
        while 1 << len(self.powers) <= n:
            self.powers.append(self.powers[-1][self.powers[-1]])

    def holds(self, formula: Formula) -> NDArray[np.bool_]:
        """Evaluate a formula at every broker of every next-hop table (bool[K, N])."""
        return self._eval(formula).reshape(self.shape)

    def _eval(self, formula: Formula) -> NDArray[np.bool_]:
        match formula:
            case TruthValue(value):
                return np.full(self.shape, value).ravel()
            case VariableIn("loc", values):
                row = np.zeros(self.shape[1], bool)
                row[sorted(values)] = True
                return np.tile(row, self.shape[0])
            case Not(operand):
                return ~self._eval(operand)
            case BooleanOperation(operator, left, right):
                return junction(operator, self._eval(left), self._eval(right))
            case TemporalOperation(operator, operand, left):
                return self._path(ALIKE.get(operator, operator), operand, left)
        raise AssertionError(formula)

    def _path(self, operator: str, operand: Formula, left: Formula | None) -> NDArray[np.bool_]:
        goal = self._eval(operand)
        if operator == "EX":
            result: NDArray[np.bool_] = goal[self.powers[0]]
            return result
        if operator == "EF":
            return self._until(None, goal)
        if operator == "EG":
            return ~self._until(None, ~goal)
        assert left is not None
        if operator == "EU":
            return self._until(self._eval(left), goal)
        assert operator == "V"
        return ~self._until(~self._eval(left), ~goal)

    def _until(self, meanwhile: NDArray[np.bool_] | None, goal: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Evaluate the temporal operator "until" as a least fixpoint. Round k covers 2^k - 1 hops."""
        reached, passing = goal, meanwhile
        for jump in self.powers:
            ahead = reached[jump]
            reached = reached | (ahead if passing is None else passing & ahead)
            if passing is not None:
                passing = passing & passing[jump]
        return reached
