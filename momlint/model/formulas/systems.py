"""Defines what the CTL and LTL checkers read and return: a transition `System`, and the result of a specification.

`without_lost_goals` prepares a formula about `loc` for a tolerated failure. While ``hq`` is down, ``EF loc = hq & AG
loc != cloud`` becomes ``AG loc != cloud``. A *goal* is what a next, eventually or until operator asks for. It is *lost*
if only absent brokers could meet it. What a formula forbids stays forbidden.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from dataclasses import dataclass, replace
from typing import Final, NamedTuple, Protocol, TypeAlias, TypeVar

import numpy as np
from numpy.typing import NDArray

from momlint.model.formulas.syntax import (
    FALSE,
    TRUE,
    Atom,
    BooleanOperation,
    Formula,
    Not,
    TemporalOperation,
    VariableIn,
    fold,
)

_WITH_GOAL: Final = frozenset({"X", "EX", "AX", "F", "EF", "AF", "U", "EU", "AU"})
#: Without its goal, the left side of these operators must hold for ever.
_WITHOUT_GOAL: Final = {"U": "G", "AU": "AG"}
_DUAL_PAIRS: Final = ("X", "X"), ("EX", "AX"), ("F", "G"), ("EF", "AG"), ("AF", "EG"), ("U", "V")
_DUALS: Final = dict(_DUAL_PAIRS) | {second: first for first, second in _DUAL_PAIRS}

T = TypeVar("T")
#: A truth value for each state.
Truth: TypeAlias = NDArray[np.bool_]


class System(Protocol):
    """A transition system with numbered states. State 0 is the initial state, and every state has a successor."""

    def atom(self, atom: Atom) -> Truth:
        """Evaluate a basic condition in every state."""
        ...

    def successors(self, state: int) -> NDArray[np.int64]:
        """Return the successors of a state in ascending order."""
        ...

    def before(self, targets: Truth) -> Truth:
        """Return the states with a successor in `targets` (the CTL operator EX). Further axes are kept."""
        ...


class SystemRun(NamedTuple):
    """A path of a system. `loop` is the index of the state that follows the last one, or None for a finite path."""

    states: list[int]
    loop: int | None = None


@dataclass(frozen=True, slots=True)
class SpecTrace:
    """A counterexample: a sequence of states, each mapping the relevant variables to names.

    `loop` is the index of the state that follows the last one, or None for a finite trace. A false existential
    specification (``EF …``) has a single-state trace.

    In the path model, `colour` (None without colours), `source` and `dest` are ids, and `walk` lists the brokers
    visited. A loop of several brokers repeats its first broker, as in ``(1, 3, 1)``. In the failover model these fields
    are None or empty.

    A path `is_alternative` if it comes from a failover, an uplink or a tie. `uplinks` describes those that the edges
    have chosen. With `needs_tie`, the formula holds if ties are broken in the order of the brokers.
    """

    states: tuple[Mapping[str, str], ...]
    loop: int | None = None
    colour: int | None = None
    source: int | None = None
    dest: int | None = None
    topic: int | None = None
    walk: tuple[int, ...] = ()
    is_alternative: bool = False
    needs_tie: bool = False
    uplinks: str = ""

    def lines(self) -> list[str]:
        """Format the trace: the first state in full, then the changes in each state, then the loop if there is one."""
        lines: list[str] = []
        before: Mapping[str, str] = {}
        for number, state in enumerate(self.states, 1):
            changes = [f"{name} = {value}" for name, value in state.items() if before.get(name) != value]
            lines.append(f"{number}: {', '.join(changes) or 'unchanged'}")
            before = state
        if self.loop is not None:
            last = len(self.states) - 1
            lines.append(f"repeats from state {self.loop + 1}" if self.loop < last else "stays in this state")
        return lines


@dataclass(frozen=True, slots=True)
class SpecTrue:
    """The specification holds in every initial state."""


@dataclass(frozen=True, slots=True)
class SpecFalse:
    """The specification is false.

    `trace` starts at the first failing initial state, ordered by colour, source, destination and topic.
    """

    trace: SpecTrace


@dataclass(frozen=True, slots=True)
class SpecError:
    """The specification is invalid. `start` and `end` (exclusive) are character offsets."""

    message: str
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class SpecUndecided:
    """The specification is undecided, which never counts as a pass. `reason` is a clause shown to the user."""

    reason: str


def without_lost_goals(formula: Formula, present: Set[int]) -> Formula:
    """Return what a formula still requires if a message can only be at the `present` brokers."""
    return fold(_Goals(present).remaining(_normal_form(formula)), lambda atom: atom)


class _Goals:
    def __init__(self, present: Set[int]) -> None:
        self._present = present

    def remaining(self, formula: Formula) -> Formula:
        """Remove the lost goals of a formula in `_normal_form`."""
        match formula:
            case BooleanOperation("&", left, right):
                return BooleanOperation("&", self.remaining(left), self.remaining(right))
            case BooleanOperation("|"):
                return self._remaining_choice([*_alternatives(formula)])
            case TemporalOperation(operator, operand, left):
                left = None if left is None else self.remaining(left)
                if not self._is_lost(formula):
                    return TemporalOperation(operator, self.remaining(operand), left)
                if left is not None and operator in _WITHOUT_GOAL:
                    return TemporalOperation(_WITHOUT_GOAL[operator], left)
                return TRUE
        return formula

    def _remaining_choice(self, alternatives: list[Formula]) -> Formula:
        """Keep the duty to reach one of several goals while any of them is left."""
        others = [alternative for alternative in alternatives if not self._is_lost(alternative)]
        if any(map(_has_goal, others)):
            alternatives = others
        choice: Formula = FALSE
        for alternative in alternatives:
            choice = BooleanOperation("|", choice, self.remaining(alternative))
        return choice

    def _is_lost(self, formula: Formula) -> bool:
        if not (isinstance(formula, TemporalOperation) and _has_goal(formula)):
            return False
        return fold(self.remaining(formula.operand), self._at_present_brokers) == FALSE

    def _at_present_brokers(self, atom: Atom) -> Atom:
        if not isinstance(atom, VariableIn):
            return atom
        if atom.values.isdisjoint(self._present):
            return FALSE
        return TRUE if self._present <= atom.values else atom


def _has_goal(formula: Formula) -> bool:
    return isinstance(formula, TemporalOperation) and formula.operator in _WITH_GOAL


def _alternatives(formula: Formula) -> Iterator[Formula]:
    if isinstance(formula, BooleanOperation) and formula.operator == "|":
        yield from _alternatives(formula.left)
        yield from _alternatives(formula.right)
    else:
        yield formula


def _normal_form(formula: Formula) -> Formula:
    """Write a formula with ``&`` and ``|``, and move each negation inwards as far as the operators allow."""
    match formula:
        case Not(operand):
            return _negation(_normal_form(operand))
        case BooleanOperation("->", left, right):
            return _normal_form(BooleanOperation("|", Not(left), right))
        case BooleanOperation("xor", left, right):
            return _normal_form(BooleanOperation("xnor", Not(left), right))
        case BooleanOperation("xnor", left, right):
            both_ways = BooleanOperation("&", BooleanOperation("->", left, right), BooleanOperation("->", right, left))
            return _normal_form(both_ways)
        case BooleanOperation(_, left, right):
            return replace(formula, left=_normal_form(left), right=_normal_form(right))
        case TemporalOperation(operator, operand, first):
            return TemporalOperation(operator, _normal_form(operand), None if first is None else _normal_form(first))
    return formula


def _negation(formula: Formula) -> Formula:
    """Negate a formula in `_normal_form`."""
    match formula:
        case Not(operand):
            return operand
        case BooleanOperation(operator, left, right):
            return BooleanOperation("|" if operator == "&" else "&", _negation(left), _negation(right))
        case TemporalOperation(operator, operand, first) if operator in _DUALS:
            return TemporalOperation(_DUALS[operator], _negation(operand), None if first is None else _negation(first))
    return Not(formula)


SpecResult: TypeAlias = SpecTrue | SpecFalse | SpecError | SpecUndecided


def junction(operator: str, left: Truth, right: Truth) -> Truth:
    """Apply a binary Boolean operator to two arrays."""
    match operator:
        case "&":
            return left & right
        case "|":
            return left | right
        case "xor":
            return left ^ right
        case "xnor":
            return ~(left ^ right)
    assert operator == "->"
    return ~left | right


def fixpoint(step: Callable[[Truth], Truth], start: Truth) -> Truth:
    """Apply `step` until the set of states no longer changes."""
    while ((after := step(start)) != start).any():
        start = after
    return start


def walk_to(start: int, successors: Callable[[int], Iterable[int]], goal: Truth) -> list[int]:
    """Return a shortest non-empty path to a `goal` state, excluding `start`, or an empty list if there is none."""
    predecessors: dict[int, int] = {}
    todo = [start]
    for state in todo:
        for after in successors(state):
            if after in predecessors:
                continue
            predecessors[after] = state
            if goal[after]:
                path = [after]
                while predecessors[path[-1]] != start:
                    path.append(predecessors[path[-1]])
                return path[::-1]
            todo.append(after)
    return []


def shortened(states: list[T], loop: int) -> tuple[list[T], int]:
    """Return the shortest prefix and loop that describe the same infinite sequence of states."""
    stem, cycle = states[:loop], states[loop:]
    for length in range(1, len(cycle)):
        if len(cycle) % length == 0 and cycle == cycle[:length] * (len(cycle) // length):
            cycle = cycle[:length]
            break
    while stem and stem[-1] == cycle[-1]:
        stem.pop()
        cycle = [cycle[-1], *cycle[:-1]]
    return [*stem, *cycle], len(stem)
