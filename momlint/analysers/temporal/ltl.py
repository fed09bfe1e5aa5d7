"""Checks LTL formulas, including past-time operators, by searching for an infinite run that violates them.

The method is the tableau of Lichtenstein and Pnueli, in the symbolic form of Clarke, Grumberg and Hamaguchi. Each
subformula that depends on the next state (X, U) or the previous state (Y, S) gets one bit. A product state is a model
state plus a guess of these bits. Transitions must agree with the guesses, and fairness requires every U to be
fulfilled. The formula is false if a fair path starts in an initial state that satisfies its negation. Emptiness is
checked with the Emerson-Lei fixpoint on arrays.
"""

from __future__ import annotations

import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.temporal.formula import TRUE, Formula, Junction, Not, Path
from momlint.analysers.temporal.system import Run, System, junction
from momlint.base.phrasing import phrase
from momlint.solving.limits import GaveUp

if TYPE_CHECKING:
    from numpy.typing import NDArray

#: The maximum number of product states.
MAX_STATES = 1 << 21


class TooManyStates(Exception):
    """The product of a model and a formula with this many temporal operators exceeds `MAX_STATES`."""

    def __init__(self, operators: int) -> None:
        super().__init__(operators)
        self.operators = operators


def refute_ltl(model: System, formula: Formula, deadline: float | None = None) -> Run | None:
    """Return an infinite path from the initial state that violates the formula, or None if there is none.

    Raises `TooManyStates`, and `GaveUp` after `deadline`, a `time.monotonic` value.
    """
    return _Product(model, _core(Not(formula)), deadline).fair_lasso()


def _core(formula: Formula) -> Formula:
    """Rewrite a formula using only ``!``, ``&``, ``|``, ``xor``, X, U, Y, S and atoms."""
    match formula:
        case Not(operand):
            return Not(_core(operand))
        case Junction("->", left, right):
            return Junction("|", Not(_core(left)), _core(right))
        case Junction("xnor", left, right):
            return Not(Junction("xor", _core(left), _core(right)))
        case Junction(operator, left, right):
            return Junction(operator, _core(left), _core(right))
        case Path(operator, operand, left):
            inner = _core(operand)
            match operator:
                case "X" | "Y":
                    return Path(operator, inner)
                case "Z":
                    return Not(Path("Y", Not(inner)))
                case "F":
                    return Path("U", inner, TRUE)
                case "G":
                    return Not(Path("U", Not(inner), TRUE))
                case "O":
                    return Path("S", inner, TRUE)
                case "H":
                    return Not(Path("S", Not(inner), TRUE))
            assert left is not None
            first = _core(left)
            match operator:
                case "U" | "S":
                    return Path(operator, inner, first)
                case "V":
                    return Not(Path("U", Not(inner), Not(first)))
                case "T":
                    return Not(Path("S", Not(inner), Not(first)))
            raise AssertionError(operator)
    return formula


@dataclass(frozen=True, slots=True)
class _Bit:
    """A state bit that tracks a subformula about the next state (X, U) or the previous state (Y, S)."""

    path: Path
    future: bool


class _Product:
    def __init__(self, model: System, formula: Formula, deadline: float | None) -> None:
        self.model = model
        self.deadline = deadline
        self.bits: list[_Bit] = []
        self._collect(formula)
        self.e = len(self.bits)
        self.shape = (model.atom(TRUE).size, 1 << self.e)
        if self.shape[0] << self.e > MAX_STATES:
            raise TooManyStates(self.e)
        self.memo: dict[Formula, NDArray[np.bool_]] = {}
        self.wanted = self.truth(formula).ravel()
        self._steps()

    def _collect(self, formula: Formula) -> None:
        match formula:
            case Not(operand):
                self._collect(operand)
            case Junction(_, left, right):
                self._collect(left)
                self._collect(right)
            case Path(operator, operand, left):
                if left is not None:
                    self._collect(left)
                self._collect(operand)
                bit = _Bit(formula, operator in ("X", "U"))
                if bit not in self.bits:
                    self.bits.append(bit)

    def truth(self, formula: Formula) -> NDArray[np.bool_]:
        """Evaluate a formula in every state of the LTL search (bool[model state, guess])."""
        if formula not in self.memo:
            self.memo[formula] = self._truth(formula)
        return self.memo[formula]

    def _guess(self, path: Path) -> NDArray[np.bool_]:
        number = next(i for i, bit in enumerate(self.bits) if bit.path == path)
        return np.broadcast_to(np.arange(1 << self.e) >> number & 1 == 1, self.shape)

    def _truth(self, formula: Formula) -> NDArray[np.bool_]:
        match formula:
            case Not(operand):
                return ~self.truth(operand)
            case Junction(operator, left, right):
                return junction(operator, self.truth(left), self.truth(right))
            case Path("X" | "Y"):
                return self._guess(formula)
            case Path(_, operand, left) if left is not None:
                return self.truth(operand) | self.truth(left) & self._guess(formula)
        assert not isinstance(formula, Path)
        return np.broadcast_to(self.model.atom(formula)[:, None], self.shape)

    def _steps(self) -> None:
        """Build the transitions of the model combined with the formula's automaton."""
        states = np.arange(self.shape[0] << self.e)
        guess = states & ((1 << self.e) - 1)
        fulfilled = np.zeros(states.size, np.int64)  # the actual value of each bit's subformula
        future = 0
        for number, bit in enumerate(self.bits):
            about = bit.path if bit.path.operator in ("U", "S") else bit.path.operand
            fulfilled |= self.truth(about).ravel().astype(np.int64) << number
            future |= bit.future << number
        past = ((1 << self.e) - 1) ^ future
        # In a step s → t, s's future bits match t, and t's past bits match s. That is, t asks for what s offers.
        self.asks = (states - guess) | (fulfilled & future) | (guess & past)
        self.offers = (states - guess) | (guess & future) | (fulfilled & past)
        self.start = (states == guess) & (guess & past == 0) & self.wanted
        self.fair = [
            (~self.truth(bit.path) | self.truth(bit.path.operand)).ravel()
            for bit in self.bits
            if bit.path.operator == "U"
        ] or [np.ones(states.size, bool)]

    def _some(self, z: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Return the states from which one step can lead into the set `z` (the CTL operator EX)."""
        if self.deadline is not None and time.monotonic() > self.deadline:
            raise GaveUp(phrase("time-limit-reached"))
        asked = np.zeros(z.size, bool)
        asked[self.asks[z]] = True
        before: NDArray[np.bool_] = self.model.before(asked.reshape(self.shape)).ravel()[self.offers]
        return before

    def _until(self, meanwhile: NDArray[np.bool_], goal: NDArray[np.bool_]) -> NDArray[np.bool_]:
        z = goal
        while True:
            larger = z | meanwhile & self._some(z)
            if (larger == z).all():
                return z
            z = larger

    def fair_lasso(self) -> Run | None:
        """Find an infinite run that violates the specification, or return None.

        The run visits every fairness set infinitely often.
        """
        z = np.ones(self.start.size, bool)
        while True:
            smaller = z
            for fair in self.fair:
                smaller = smaller & self._some(self._until(smaller, smaller & fair))
            if (smaller == z).all():
                break
            z = smaller
        if not (z & self.start).any():
            return None
        return self._lasso(z)

    def _successors(self, state: int) -> NDArray[np.int64]:
        guesses = self.shape[1]
        candidates = (self.model.successors(state >> self.e)[:, None] * guesses + np.arange(guesses)).ravel()
        result: NDArray[np.int64] = candidates[self.asks[candidates] % guesses == self.offers[state] % guesses]
        return result

    def _walk_to(self, state: int, inside: NDArray[np.bool_], goal: NDArray[np.bool_]) -> list[int]:
        """Return a shortest non-empty path from `state` to `goal`, excluding `state`."""
        came: dict[int, int] = {}
        todo = [state]
        for at in todo:
            for after in self._successors(at).tolist():
                if after in came or not inside[after]:
                    continue
                came[after] = at
                if goal[after]:
                    path = [after]
                    while came[path[-1]] != state:
                        path.append(came[path[-1]])
                    return path[::-1]
                todo.append(after)
        return []

    def _lasso(self, z: NDArray[np.bool_]) -> Run:
        path = [int(np.flatnonzero(z & self.start)[0])]
        while True:
            # Visit all fairness sets and try to close the loop. If that fails, the path has entered a later strongly
            # connected component, so retry from there. This terminates because the components are ordered.
            begin = len(path) - 1
            for fair in self.fair:
                path += self._walk_to(path[-1], z, z & fair)
            loop = begin + 1
            goal = np.zeros_like(z)
            goal[path[loop]] = True
            back = self._walk_to(path[-1], z, goal)
            if back:
                path += back[:-1]
                break
        return Run([state >> self.e for state in path], loop)
