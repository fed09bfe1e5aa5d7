"""Checks LTL formulas, including past-time operators, by searching for an infinite run that violates them.

The method is the tableau of Lichtenstein and Pnueli, in the symbolic form of Clarke, Grumberg and Hamaguchi. Each
subformula that depends on the next state (X, U) or the previous state (Y, S) gets one bit. A product state is a model
state plus a guess of these bits. Transitions must agree with the guesses, and fairness requires every U to be
fulfilled. The formula is false if a fair path starts in an initial state that satisfies its negation. Emptiness is
checked with the Emerson-Lei fixpoint on arrays.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.solving.limits import GaveUp
from momlint.analysers.temporal.formula import TRUE, BooleanOperation, Formula, Not, TemporalOperation, subformulas
from momlint.analysers.temporal.system import System, SystemRun, fixpoint, junction, walk_to
from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from numpy.typing import NDArray

#: The maximum number of product states.
MAX_STATES = 1 << 21


class TooManyStates(Exception):
    """The product of a model and a formula with this many temporal operators exceeds `MAX_STATES`."""

    def __init__(self, operators: int) -> None:
        super().__init__(operators)
        self.operators = operators


def refute_ltl(model: System, formula: Formula, deadline: float | None = None) -> SystemRun | None:
    """Return an infinite path from the initial state that violates the formula, or None if there is none.

    Raises `TooManyStates`, and `GaveUp` after `deadline`, a `cpu_seconds` value.
    """
    return _Product(model, _core(Not(formula)), deadline).fair_lasso()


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
    """The product of a model and the tableau of a formula. A set of its states is a flat Boolean array."""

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
        self.start = (states == guess) & (guess & past == 0) & self.wanted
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
