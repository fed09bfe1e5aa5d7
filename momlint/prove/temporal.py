"""Checks CTL and LTL formulas on a transition system, and builds counterexamples.

`refute_ctl` uses fixpoint iteration. `refute_ltl` searches for an infinite run that violates a formula, which may have
past-time operators. `formula_when_tolerated` states what a specification means in a failure that ``tolerate`` covers
and that no colour declares.

The method for LTL is the tableau of Lichtenstein and Pnueli, in the symbolic form of Clarke, Grumberg and Hamaguchi.
Each subformula that depends on the next state (X, U) or the previous state (Y, S) gets one bit. A product state is a
model state plus a guess of these bits. Transitions must agree with the guesses, and fairness requires every U to be
fulfilled. The formula is false if a fair path starts in an initial state that satisfies its negation. Emptiness is
checked with the Emerson-Lei fixpoint on arrays.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase
from momlint.model.formulas.reading import read_spec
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
    subformulas,
)
from momlint.model.formulas.systems import SpecError, System, SystemRun, Truth, fixpoint, junction, walk_to
from momlint.model.formulas.vocabulary import NORMAL, SpecVocabulary
from momlint.solvers.sessions import GaveUp

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.topology.resolved import Spec, Topology


#: The maximum number of product states.
MAX_STATES = 1 << 21


def refute_ctl(model: System, formula: Formula) -> SystemRun | None:
    """Return a path that shows the formula to be false in the initial state, or None if it holds there."""
    checker = _Checker(model)
    return None if checker.holds(formula)[0] else checker.against(formula, 0)


def refute_ltl(model: System, formula: Formula, deadline: float | None = None) -> SystemRun | None:
    """Return an infinite path from the initial state that violates the formula, or None if there is none.

    Raises `TooManyStates`, and `GaveUp` after `deadline`, a `cpu_seconds` value.
    """
    return _Product(model, _core(Not(formula)), deadline).fair_lasso()


class _Checker:
    """A fixpoint-based CTL checker that also builds counterexample and witness paths.

    States are numbers, and a `Truth` has one Boolean for each. `against` and `for_` call each other, because a negation
    turns a counterexample into a witness.
    """

    def __init__(self, model: System) -> None:
        self.model = model
        self.memo: dict[int, tuple[Formula, Truth]] = {}

    def holds(self, formula: Formula) -> Truth:
        """Evaluate a formula in every state."""
        if id(formula) not in self.memo:
            # Keep a reference to the formula so that its id is not reused.
            self.memo[id(formula)] = (formula, self._holds(formula))
        return self.memo[id(formula)][1]

    def _holds(self, formula: Formula) -> Truth:
        match formula:
            case Not(operand):
                return ~self.holds(operand)
            case BooleanOperation(operator, left, right):
                return junction(operator, self.holds(left), self.holds(right))
            case TemporalOperation(operator, operand, left):
                goal = self.holds(operand)
                everywhere = np.ones_like(goal)
                match operator:
                    case "EX":
                        return self.model.before(goal)
                    case "AX":
                        return ~self.model.before(~goal)
                    case "EF":
                        return self._until(everywhere, goal)
                    case "AG":
                        return ~self._until(everywhere, ~goal)
                    case "EG":
                        return self._always(goal)
                    case "AF":
                        return ~self._always(~goal)
                    case "EU" | "AU":
                        assert left is not None
                        meanwhile = self.holds(left)
                        if operator == "EU":
                            return self._until(meanwhile, goal)
                        return ~(self._until(~goal, ~meanwhile & ~goal) | self._always(~goal))
                raise AssertionError(operator)
        return self.model.atom(formula)

    def against(self, formula: Formula, at: int) -> SystemRun:
        """Return a path that shows the formula to be false in state `at`."""
        match formula:
            case Not(operand):
                return self.for_(operand, at)
            case BooleanOperation(operator, left, right):
                return self._junction(operator, left, right, at, value=False)
            case TemporalOperation("AX", operand):
                bad = ~self.holds(operand)
                return self._then(at, self._successors(at, bad)[:1], lambda end: self.against(operand, end))
            case TemporalOperation("AG", operand):
                bad = ~self.holds(operand)
                return self._reach(at, np.ones_like(bad), bad, lambda end: self.against(operand, end))
            case TemporalOperation("AF", operand):
                return self._stay(at, self._always(~self.holds(operand)))
            case TemporalOperation("AU", operand, left) if left is not None:
                never = ~self.holds(operand)
                broken = never & ~self.holds(left)
                if self._until(never, broken)[at]:
                    return self._reach(at, never, broken, lambda end: self.against(left, end))
                return self._stay(at, self._always(never))
        # No single path can refute an existential formula.
        return SystemRun([at])

    def for_(self, formula: Formula, at: int) -> SystemRun:
        """Return a path that shows the formula to be true in state `at`."""
        match formula:
            case Not(operand):
                return self.against(operand, at)
            case BooleanOperation(operator, left, right):
                return self._junction(operator, left, right, at, value=True)
            case TemporalOperation("EX", operand):
                return self._then(
                    at, self._successors(at, self.holds(operand))[:1], lambda end: self.for_(operand, end)
                )
            case TemporalOperation("EF", operand):
                goal = self.holds(operand)
                return self._reach(at, np.ones_like(goal), goal, lambda end: self.for_(operand, end))
            case TemporalOperation("EG", operand):
                return self._stay(at, self._always(self.holds(operand)))
            case TemporalOperation("EU", operand, left) if left is not None:
                return self._reach(at, self.holds(left), self.holds(operand), lambda end: self.for_(operand, end))
        return SystemRun([at])

    def _junction(self, operator: str, left: Formula, right: Formula, at: int, *, value: bool) -> SystemRun:
        # A path can explain only one operand. Choose the longest path among the operands that decide the result.
        sides = []
        for side in (left, right):
            path = self.for_(side, at) if self.holds(side)[at] else self.against(side, at)
            sides.append((self.holds(side)[at], path))
        # The value with which each operand decides the result alone.
        settles = {"&": (False, False), "|": (True, True), "->": (False, True)}.get(operator)
        if settles is not None and value == (operator != "&"):
            paths = [path for (is_true, path), wanted in zip(sides, settles, strict=True) if is_true == wanted]
        else:
            paths = [path for _, path in sides]
        return max(paths, key=lambda path: len(path.states))

    def _successors(self, at: int, allowed: Truth) -> list[int]:
        successors = self.model.successors(at)
        return [*successors[allowed[successors]].tolist()]

    def _then(self, at: int, more: list[int], rest: Callable[[int], SystemRun]) -> SystemRun:
        """Return the path from `at` over `more`, continued by `rest`. The start of its loop shifts accordingly."""
        path = [at, *more]
        tail, loop = rest(path[-1])
        return SystemRun(path[:-1] + tail, None if loop is None else loop + len(path) - 1)

    def _reach(self, at: int, through: Truth, goal: Truth, rest: Callable[[int], SystemRun]) -> SystemRun:
        """Return a shortest path through the allowed states to a goal state, continued by `rest`."""
        if goal[at]:
            return rest(at)
        allowed = through | goal
        more = walk_to(at, lambda state: self._successors(state, allowed), goal)
        assert more, "no path was found to a state that is known to be reachable"
        return self._then(at, more, rest)

    def _stay(self, at: int, inside: Truth) -> SystemRun:
        """Return a looping path that stays in a set of states. Each state must have a successor in the set."""
        path, position = [at], {at: 0}
        while True:
            # Prefer a visited state, which gives a shorter lasso.
            successors = set(self.model.successors(path[-1]).tolist())
            back = [state for state in path if state in successors]
            after = back[0] if back else self._successors(path[-1], inside)[0]
            if after in position:
                return SystemRun(path, position[after])
            position[after] = len(path)
            path.append(after)

    def _until(self, meanwhile: Truth, goal: Truth) -> Truth:
        """Evaluate ``E [meanwhile U goal]`` as a least fixpoint."""
        return fixpoint(lambda states: goal | (meanwhile & self.model.before(states)), goal)

    def _always(self, inside: Truth) -> Truth:
        """Evaluate ``EG inside`` as a greatest fixpoint."""
        return fixpoint(lambda states: inside & self.model.before(states), inside)


class TooManyStates(Exception):
    """The product of a model and a formula with this many temporal operators exceeds `MAX_STATES`."""

    def __init__(self, operators: int) -> None:
        super().__init__(operators)
        self.operators = operators


def _core(formula: Formula) -> Formula:
    """Rewrite a formula using only ``!``, ``&``, ``|``, ``xor``, X, U, Y, S and atoms."""
    match formula:
        case Not(operand):
            return Not(_core(operand))
        case BooleanOperation("->", left, right):
            return BooleanOperation("|", Not(_core(left)), _core(right))
        case BooleanOperation("xnor", left, right):
            return Not(BooleanOperation("xor", _core(left), _core(right)))
        case BooleanOperation(operator, left, right):
            return BooleanOperation(operator, _core(left), _core(right))
        case TemporalOperation(operator, operand, left):
            inner = _core(operand)
            match operator:
                case "X" | "Y":
                    return TemporalOperation(operator, inner)
                case "Z":
                    return Not(TemporalOperation("Y", Not(inner)))
                case "F":
                    return TemporalOperation("U", inner, TRUE)
                case "G":
                    return Not(TemporalOperation("U", Not(inner), TRUE))
                case "O":
                    return TemporalOperation("S", inner, TRUE)
                case "H":
                    return Not(TemporalOperation("S", Not(inner), TRUE))
            assert left is not None
            first = _core(left)
            match operator:
                case "U" | "S":
                    return TemporalOperation(operator, inner, first)
                case "V":
                    return Not(TemporalOperation("U", Not(inner), Not(first)))
                case "T":
                    return Not(TemporalOperation("S", Not(inner), Not(first)))
            raise AssertionError(operator)
    return formula


class _Product:
    """The product of a model and the tableau of a formula. A set of its states is a flat Boolean array.

    A *guess* has one bit for each of `bits`. The bit of ``X p`` says that ``p`` holds in the next state, and that of
    ``p U q`` that ``p U q`` does. Y and S say the same of the previous state. With two bits, product state 13 is model
    state 3 with the guess 01.

    The transitions are not stored. `offers` and `asks` give each product state a key, which is packed like a state.
    A step from s to t exists if the model has it, and the low bits of ``offers[s]`` equal those of ``asks[t]``.
    """

    def __init__(self, model: System, formula: Formula, deadline: float | None) -> None:
        self.model = model
        self.deadline = deadline
        #: Each state bit tracks a subformula about the next state (X, U) or the previous state (Y, S).
        self.bits = [*dict.fromkeys(part for part in subformulas(formula) if isinstance(part, TemporalOperation))]
        #: The number of bits. A product state is the model state shifted left by this, plus the guess.
        self.e = len(self.bits)
        self.shape = (model.atom(TRUE).size, 1 << self.e)
        if self.shape[0] << self.e > MAX_STATES:
            raise TooManyStates(self.e)
        self.memo: dict[Formula, NDArray[np.bool_]] = {}
        self.wanted = self.truth(formula).ravel()
        self._steps()

    def truth(self, formula: Formula) -> NDArray[np.bool_]:
        """Evaluate a formula in every state of the LTL search (bool[model state, guess])."""
        if formula not in self.memo:
            self.memo[formula] = self._truth(formula)
        return self.memo[formula]

    def _guess(self, path: TemporalOperation) -> NDArray[np.bool_]:
        number = self.bits.index(path)
        return np.broadcast_to(np.arange(1 << self.e) >> number & 1 == 1, self.shape)

    def _truth(self, formula: Formula) -> NDArray[np.bool_]:
        match formula:
            case Not(operand):
                return ~self.truth(operand)
            case BooleanOperation(operator, left, right):
                return junction(operator, self.truth(left), self.truth(right))
            case TemporalOperation("X" | "Y"):
                return self._guess(formula)
            case TemporalOperation(_, operand, left) if left is not None:
                return self.truth(operand) | (self.truth(left) & self._guess(formula))
        assert not isinstance(formula, TemporalOperation)
        return np.broadcast_to(self.model.atom(formula)[:, None], self.shape)

    def _steps(self) -> None:
        """Build the transitions of the model combined with the formula's automaton."""
        states = np.arange(self.shape[0] << self.e)
        guess = states & ((1 << self.e) - 1)
        fulfilled = np.zeros(states.size, np.int64)  # the actual value of each bit's subformula
        future = 0
        for number, bit in enumerate(self.bits):
            about = bit if bit.operator in ("U", "S") else bit.operand
            fulfilled |= self.truth(about).ravel().astype(np.int64) << number
            future |= (bit.operator in ("X", "U")) << number
        past = ((1 << self.e) - 1) ^ future
        # In a step s → t, s's future bits match t, and t's past bits match s. That is, t asks for what s offers.
        self.asks = (states - guess) | (fulfilled & future) | (guess & past)
        self.offers = (states - guess) | (guess & future) | (fulfilled & past)
        # A run starts in model state 0, where the number of a product state is its guess. It has no past.
        self.start = (states == guess) & (guess & past == 0) & self.wanted
        # A run must not put off the goal of a U for ever. Each set has the states where one U is false or fulfilled.
        self.fair = [(~self.truth(bit) | self.truth(bit.operand)).ravel() for bit in self.bits if bit.operator == "U"]
        if not self.fair:
            self.fair = [np.ones(states.size, bool)]

    def _some(self, states: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Return the states from which one step can lead into the set `states` (the CTL operator EX)."""
        if self.deadline is not None and cpu_seconds() > self.deadline:
            raise GaveUp(phrase("time-limit-reached"))
        asked = np.zeros(states.size, bool)
        asked[self.asks[states]] = True
        before: NDArray[np.bool_] = self.model.before(asked.reshape(self.shape)).ravel()[self.offers]
        return before

    def _until(self, meanwhile: NDArray[np.bool_], goal: NDArray[np.bool_]) -> NDArray[np.bool_]:
        return fixpoint(lambda states: states | (meanwhile & self._some(states)), goal)

    def fair_lasso(self) -> SystemRun | None:
        """Find an infinite run that violates the specification, or return None.

        The run visits every fairness set infinitely often.
        """

        def shrink(states: NDArray[np.bool_]) -> NDArray[np.bool_]:
            for fair in self.fair:
                states = states & self._some(self._until(states, states & fair))
            return states

        states = fixpoint(shrink, np.ones(self.start.size, bool))
        return self._lasso(states) if (states & self.start).any() else None

    def _successors(self, inside: NDArray[np.bool_], state: int) -> list[int]:
        guesses = self.shape[1]
        candidates = (self.model.successors(state >> self.e)[:, None] * guesses + np.arange(guesses)).ravel()
        fitting = self.asks[candidates] % guesses == self.offers[state] % guesses
        return [*candidates[fitting & inside[candidates]].tolist()]

    def _lasso(self, states: NDArray[np.bool_]) -> SystemRun:
        """Return a path that ends in a loop within `states`. The loop visits every fairness set."""
        path, successors = [int(np.flatnonzero(states & self.start)[0])], partial(self._successors, states)
        while True:
            # Visit all fairness sets and try to close the loop. If that fails, the path has entered a later strongly
            # connected component, so retry from there. This terminates because the components are ordered.
            begin = len(path) - 1
            for fair in self.fair:
                path += walk_to(path[-1], successors, states & fair)
            loop = begin + 1
            goal = np.zeros_like(states)
            goal[path[loop]] = True
            back = walk_to(path[-1], successors, goal)
            if back:
                path += back[:-1]
                break
        return SystemRun([state >> self.e for state in path], loop)


def formula_when_tolerated(topology: Topology, names: SpecVocabulary, spec: Spec) -> Formula:
    """Return what a specification requires of a message's path in such a failure. That may be nothing (`TRUE`).

    The failure is a further colour, so it equals none that the formula names.
    """
    formula = read_when_tolerated(topology, names, spec)
    return TRUE if formula is None else fold(formula, in_other_colour)


def read_when_tolerated(topology: Topology, names: SpecVocabulary, spec: Spec) -> Formula | None:
    """Return a formula with all its conditions on `colour`, or None if it concerns no such failure."""
    # Recovery tables have no routes for a failure without a colour. MOM402 reports that.
    has_recovery = topology.recovery_rows is not None or topology.recovery_file is not None
    if topology.tolerate is None or not topology.tolerate.has_failures or has_recovery:
        return None
    if not names.colours:
        # Otherwise `colour = normal` would be read as TRUE.
        names = replace(names, colours=(NORMAL,), intact=frozenset({0}))
    read = read_spec(names, spec.text, spec.logic)
    if isinstance(read, SpecError) or read.model != "overlay":
        return None
    return read.formula


def in_other_colour(atom: Atom) -> Atom:
    """Replace a condition on `colour` with FALSE."""
    return FALSE if isinstance(atom, VariableIn) and atom.variable == "colour" else atom


def how_to_limit(names: SpecVocabulary, spec: Spec) -> str:
    """Return the clause of a help line that limits a specification to normal operation."""
    normal = NORMAL
    if NORMAL in names.colours and names.colours.index(NORMAL) not in names.intact:
        normal = f'"{names.colours[min(names.intact)]}"'
    return f"if the formula is only about normal operation, write `colour = {normal} -> {spec.text.strip()}`"
