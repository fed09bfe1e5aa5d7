"""Check CTL formulas on the path of a message.

`src`, `dest`, `colour` and `topic` are fixed, and `loc` moves.

The model is the same as ``templates/overlay.smv.j2``. `loc` starts at `src` and follows the next hops. A message that
arrives or is dropped stays in place. Every state has exactly one successor, so each temporal operator takes a few array
passes with pointer doubling.

The checker simplifies the formula for each destination and for each class of colours and sources that it cannot
distinguish. Most specifications name their endpoints, which leaves one routing column. A column that colours share with
the base table is checked once.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.moves import Moves
from momlint.analysers.routed.overlay.moves import moves as moves_of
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
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.temporal.vocabulary import SpecVocabulary

#: The maximum number of truth values in one array.
_BLOCK = 1 << 22

#: With only one path, the LTL, universal and existential operators are equivalent.
_ALIKE = {"X": "EX", "AX": "EX", "F": "EF", "AF": "EF", "G": "EG", "AG": "EG", "U": "EU", "AU": "EU"}
#: For each operator, the value of the left and of the right operand that decides the result by itself.
_DECIDING_VALUES = {"&": (False, False), "|": (True, True), "->": (False, True)}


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
) -> SpecResult:
    """Decide whether a formula holds in every initial state of the path model.

    Raises `GaveUp` after `deadline`, a `cpu_seconds` value. `moves` may be precomputed.
    """
    search = _Search(overlay, names, deadline, moves or moves_of(overlay))
    first = search.first_failing(formula)
    if first is None:
        return SpecTrue()
    return SpecFalse(search.trace(formula, first))


def destinations_read(names: SpecVocabulary, formula: Formula) -> set[int]:
    """Return the destinations whose next hops may decide a formula."""
    return {dest for dest, _, _ in _by_destination(names, formula)}


def _by_destination(names: SpecVocabulary, formula: Formula) -> Iterator[tuple[int, Formula, Sequence[int]]]:
    """Yield each destination for which a formula may be false, the simplified formula, and the topics that go there."""
    for by_topic, topics in _by_topic(names, formula):
        topics_to: dict[int, list[int]] = {}
        for topic in topics:
            dests = range(len(names.brokers)) if topic < 0 else names.topics[topic].subscribers
            for dest in dests:
                topics_to.setdefault(dest, []).append(topic)
        for dest, carried in topics_to.items():
            by_dest = fold(by_topic, partial(_with_dest, dest=dest))
            if by_dest != TruthValue(value=True):
                yield dest, by_dest, carried


def _by_topic(names: SpecVocabulary, formula: Formula) -> Iterator[tuple[Formula, Sequence[int]]]:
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

    def __init__(self, overlay: Overlay, names: SpecVocabulary, deadline: float | None, moves: Moves) -> None:
        self.n = overlay.n
        self.moves = moves
        self.names = names
        self.down = overlay.failed_broker
        self.deadline = deadline

    # Choosing the initial states to check

    def first_failing(self, formula: Formula) -> _Valuation | None:
        """Return the first initial state in which the formula is false, or None."""
        first: _Valuation | None = None
        for dest, by_dest, topics in _by_destination(self.names, formula):
            may_start = self._sources(topics)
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
        if self.moves.colours == 1:
            yield fold(formula, partial(self._with_colour, colour=0)), np.zeros(1, np.int64)
            return
        sets: list[frozenset[int]] = []
        for atom in atoms(formula):
            if isinstance(atom, VariableIn) and atom.variable == "colour":
                sets.append(atom.values)
            elif isinstance(atom, BrokerUp):
                sets.append(frozenset(np.flatnonzero(self.down[:, atom.broker]).tolist()))
        for members in _classes(self.moves.colours, sets):
            folded = fold(formula, partial(self._with_colour, colour=members[0]))
            yield folded, np.array(members)

    def _with_colour(self, atom: Atom, colour: int) -> Atom:
        """Substitute the colour, and the broker states that follow from it, into an atom."""
        if isinstance(atom, BrokerUp):
            return TruthValue(not self.down[colour, atom.broker])
        return _known(atom, "colour", colour)

    # One destination, one class of colours

    def _column_failing(
        self, formula: Formula, dest: int, colours: NDArray[np.int64], may_start: NDArray[np.bool_]
    ) -> tuple[int, int] | None:
        """Return the first colour and source broker whose path to a destination violates a formula, or None.

        The formula refers only to `src` and `loc`.
        """
        n = self.n
        firsts = Keys(n).pack(colours, dest, 0)
        starts, ends = np.searchsorted(self.moves.key, firsts), np.searchsorted(self.moves.key, firsts + n)
        differs = starts < ends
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
                holds = _Columns(successor).holds(folded)[:, starting]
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
        walk, position_of = [at.source], {at.source: 0}
        while column[walk[-1]] not in position_of:
            walk.append(column[walk[-1]])
            position_of[walk[-1]] = len(walk) - 1
        loop = position_of[column[walk[-1]]]

        def known(atom: Atom) -> Atom:
            values: Mapping[str, int] = {"src": at.source, "dest": at.dest, "topic": at.topic}
            if isinstance(atom, Same):
                left, right = (None if variable == "loc" else values[variable] for variable in (atom.left, atom.right))
                if left is not None and right is not None:
                    return TruthValue(left == right)
                other = left if left is not None else right
                assert other is not None
                return VariableIn("loc", frozenset({other}))
            if isinstance(atom, VariableIn) and atom.variable in values:
                return TruthValue(values[atom.variable] in atom.values)
            return self._with_colour(atom, at.colour)

        lasso = _Lasso(walk, loop)
        folded = fold(formula, known)
        if lasso.holds(folded, 0):
            raise ReplayError("a refuted specification holds on its own counterexample")
        needed = lasso.needed(folded, 0)
        is_complete = needed >= len(walk)
        shown = walk if is_complete else walk[: needed + 1]
        names = self.names
        frozen = {"src": names.brokers[at.source], "dest": names.brokers[at.dest]}
        if names.colours:
            frozen["colour"] = names.colours[at.colour]
        if at.topic >= 0:
            frozen["topic"] = names.topics[at.topic].name
        closing = (walk[loop],) if is_complete and loop < len(walk) - 1 else ()
        return SpecTrace(
            states=tuple({**frozen, "loc": names.brokers[loc]} for loc in shown),
            loop=loop if is_complete else None,
            colour=at.colour if names.colours else None,
            source=at.source,
            dest=at.dest,
            topic=at.topic if at.topic >= 0 else None,
            walk=(*shown, *closing),
        )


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
                return self._path(_ALIKE.get(operator, operator), operand, left)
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


class _Lasso:
    """An evaluator of formulas on one path that loops back to position `loop`.

    It is independent of `_Columns`, so building a trace also cross-checks the verdict.
    """

    def __init__(self, walk: Sequence[int], loop: int) -> None:
        self.walk = walk
        self.loop = loop
        self.memo: dict[tuple[int, int], bool] = {}
        self.steps: dict[tuple[int, int], int] = {}
        self.kept: list[Formula] = []

    def place(self, index: int) -> int:
        """Return the position on the path after `index` steps, going round the loop as needed."""
        length = len(self.walk)
        return index if index < length else self.loop + (index - self.loop) % (length - self.loop)

    def holds(self, formula: Formula, index: int) -> bool:
        """Return whether the formula holds after `index` steps."""
        key = (id(formula), self.place(index))
        if key not in self.memo:
            self.kept.append(formula)  # Keep a reference so that the id is not reused.
            self.memo[key] = self._holds(formula, self.place(index))
        return self.memo[key]

    def _ahead(self, index: int) -> range:
        return range(index, index + len(self.walk))

    def _holds(self, formula: Formula, i: int) -> bool:
        """Evaluate a formula after `i` steps, for `holds` to cache. ``EU`` is "until", and ``V`` is "release"."""
        match formula:
            case TruthValue(value):
                return value
            case VariableIn("loc", values):
                return self.walk[i] in values
            case Not(operand):
                return not self.holds(operand, i)
            case BooleanOperation(operator, left, right):
                left_holds, right_holds = self.holds(left, i), self.holds(right, i)
                return {
                    "&": left_holds and right_holds,
                    "|": left_holds or right_holds,
                    "xor": left_holds != right_holds,
                    "xnor": left_holds == right_holds,
                    "->": not left_holds or right_holds,
                }[operator]
            case TemporalOperation(operator, operand, left):
                match _ALIKE.get(operator, operator):
                    case "EX":
                        return self.holds(operand, i + 1)
                    case "EF":
                        return any(self.holds(operand, j) for j in self._ahead(i))
                    case "EG":
                        return all(self.holds(operand, j) for j in self._ahead(i))
                    case "EU":
                        assert left is not None
                        for j in self._ahead(i):
                            if self.holds(operand, j):
                                return True
                            if not self.holds(left, j):
                                return False
                        return False
                    case "V":
                        assert left is not None
                        for j in self._ahead(i):
                            if not self.holds(operand, j):
                                return False
                            if self.holds(left, j):
                                return True
                        return True
        raise AssertionError(formula)

    def needed(self, formula: Formula, i: int) -> int:
        """Return how far a message's path must be followed to evaluate a formula at step `i`.

        A result of at least the path's length means that the whole path is needed.
        """
        key = (id(formula), i)
        if key not in self.steps:
            self.kept.append(formula)
            self.steps[key] = self._needed(formula, i)
        return self.steps[key]

    def _needed(self, formula: Formula, i: int) -> int:
        """Return the last step that the value of a formula at step `i` depends on, for `needed` to cache.

        If one operand decides a Boolean operation, only that operand counts. A temporal operator that no step decides
        needs the whole path.
        """
        match formula:
            case Not(operand):
                return self.needed(operand, i)
            case BooleanOperation(operator, left, right):
                left_holds, right_holds = self.holds(left, i), self.holds(right, i)
                first, second = self.needed(left, i), self.needed(right, i)
                if operator in _DECIDING_VALUES:
                    left_decides, right_decides = _DECIDING_VALUES[operator]
                    enough = []
                    if left_holds == left_decides:
                        enough.append(first)
                    if right_holds == right_decides:
                        enough.append(second)
                    if enough:
                        return min(enough)
                return max(first, second)
            case TemporalOperation(operator, operand, left):
                kind = _ALIKE.get(operator, operator)
                if kind == "EX":
                    return self.needed(operand, i + 1)
                # Find the first position at which either operand decides the formula.
                wanted = kind in ("EF", "EU")
                for j in self._ahead(i):
                    if self.holds(operand, j) == wanted:
                        before = [] if left is None else [self.needed(left, k) for k in range(i, j)]
                        return max([*before, self.needed(operand, j)])
                    if left is not None and self.holds(left, j) != wanted:
                        return max([*(self.needed(operand, k) for k in range(i, j + 1)), self.needed(left, j)])
                return 2 * len(self.walk) + i
        return i
