"""Defines the failover model, which tracks the failed broker and client connections, and checks CTL on it.

At most one broker is down, initially none. Any failure state can follow any other. A client moves to the failover
target one step after its broker fails, and returns one step after it recovers. That step is the X in the standard
properties.

A state is the pair (previously failed broker, currently failed broker), and (b, n) can step to any (n, m). Truth values
are bool[before, now] arrays, with index 0 for no broker and i + 1 for broker i.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, TypeVar

import numpy as np

from momlint.analysers.routed.specs.ctl import junction
from momlint.analysers.routed.specs.ends import Ends, ends_of
from momlint.analysers.routed.specs.formula import (
    Atom,
    Attached,
    BrokerUp,
    Fixed,
    Formula,
    Junction,
    Not,
    Path,
    SameTopic,
    TopicOf,
    atoms,
)
from momlint.analysers.routed.specs.result import SpecFalse, SpecResult, SpecTrue, Trace

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.specs.vocabulary import Names

T = TypeVar("T")

#: A state is (previously failed broker, currently failed broker).
State = tuple[int, int]
START: State = (0, 0)


class Takeover:
    """The failover model of one topology."""

    def __init__(self, names: Names) -> None:
        self.names = names
        self.ends: Ends = ends_of(names)
        self.size = len(names.brokers) + 1

    def atom(self, atom: Atom) -> NDArray[np.bool_]:
        """Evaluate a basic condition in every state of the failover model (bool[before, now])."""
        shape = (self.size, self.size)
        index = np.arange(self.size)
        match atom:
            case Fixed(value):
                return np.full(shape, value)
            case BrokerUp(broker):
                return np.broadcast_to(index != broker + 1, shape)
            case Attached(number, broker):
                end = self.ends.nodes[number]
                on = np.where(index == end.home + 1, end.adopter, end.home) == broker
                return np.broadcast_to(on[:, None], shape)
            case TopicOf(number, topics):
                return np.full(shape, self.ends.nodes[number].topic in topics)
            case SameTopic(left, right):
                return np.full(shape, self.ends.nodes[left].topic == self.ends.nodes[right].topic)
        raise AssertionError(atom)

    def trace(self, formula: Formula, states: list[State], loop: int | None) -> Trace:
        """Build a trace that names the failed broker and the connection of each client in the formula."""
        ends = sorted({atom.end for atom in atoms(formula) if isinstance(atom, Attached)})
        named = []
        for before, now in states:
            state = {"failed": "none" if now == 0 else self.names.brokers[now - 1]}
            for number in ends:
                end = self.ends.nodes[number]
                on = end.adopter if before == end.home + 1 else end.home
                state[f"{end.name} on"] = self.names.brokers[on]
            named.append(state)
        if loop is not None:
            named, loop = shortened(named, loop)
        return Trace(tuple(named), loop)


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


def decide_ctl(names: Names, formula: Formula) -> SpecResult:
    """Decide whether a CTL formula holds in the failure-free state."""
    checker = _Checker(Takeover(names))
    if checker.holds(formula)[START]:
        return SpecTrue()
    states, loop = checker.against(formula, START)
    return SpecFalse(checker.model.trace(formula, states, loop))


class _Checker:
    """A fixpoint-based CTL checker that also builds counterexample and witness paths."""

    def __init__(self, model: Takeover) -> None:
        self.model = model
        self.memo: dict[int, tuple[Formula, NDArray[np.bool_]]] = {}

    def holds(self, formula: Formula) -> NDArray[np.bool_]:
        """Evaluate a formula in every state of the failover model (bool[before, now])."""
        if id(formula) not in self.memo:
            # Keep a reference to the formula so that its id is not reused.
            self.memo[id(formula)] = (formula, self._holds(formula))
        return self.memo[id(formula)][1]

    def _holds(self, formula: Formula) -> NDArray[np.bool_]:
        match formula:
            case Not(operand):
                return ~self.holds(operand)
            case Junction(operator, left, right):
                return junction(operator, self.holds(left), self.holds(right))
            case Path(operator, operand, left):
                goal = self.holds(operand)
                everywhere = np.ones_like(goal)
                match operator:
                    case "EX":
                        return _some(goal)
                    case "AX":
                        return ~_some(~goal)
                    case "EF":
                        return _until(everywhere, goal)
                    case "AG":
                        return ~_until(everywhere, ~goal)
                    case "EG":
                        return _always(goal)
                    case "AF":
                        return ~_always(~goal)
                    case "EU" | "AU":
                        assert left is not None
                        meanwhile = self.holds(left)
                        if operator == "EU":
                            return _until(meanwhile, goal)
                        return ~(_until(~goal, ~meanwhile & ~goal) | _always(~goal))
                raise AssertionError(operator)
        return self.model.atom(formula)

    def against(self, formula: Formula, at: State) -> tuple[list[State], int | None]:
        """Return a path that shows the formula to be false in state `at`."""
        match formula:
            case Not(operand):
                return self.for_(operand, at)
            case Junction(operator, left, right):
                return self._junction(operator, left, right, at, value=False)
            case Path("AX", operand):
                bad = ~self.holds(operand)
                return self._then(at, [self._successor(at, bad)], lambda end: self.against(operand, end))
            case Path("AG", operand):
                bad = ~self.holds(operand)
                return self._reach(at, np.ones_like(bad), bad, lambda end: self.against(operand, end))
            case Path("AF", operand):
                return self._stay(at, _always(~self.holds(operand)))
            case Path("AU", operand, left) if left is not None:
                never = ~self.holds(operand)
                broken = never & ~self.holds(left)
                if _until(never, broken)[at]:
                    return self._reach(at, never, broken, lambda end: self.against(left, end))
                return self._stay(at, _always(never))
        # No single path can refute an existential formula.
        return [at], None

    def for_(self, formula: Formula, at: State) -> tuple[list[State], int | None]:
        """Return a path that shows the formula to be true in state `at`."""
        match formula:
            case Not(operand):
                return self.against(operand, at)
            case Junction(operator, left, right):
                return self._junction(operator, left, right, at, value=True)
            case Path("EX", operand):
                return self._then(at, [self._successor(at, self.holds(operand))], lambda end: self.for_(operand, end))
            case Path("EF", operand):
                goal = self.holds(operand)
                return self._reach(at, np.ones_like(goal), goal, lambda end: self.for_(operand, end))
            case Path("EG", operand):
                return self._stay(at, _always(self.holds(operand)))
            case Path("EU", operand, left) if left is not None:
                return self._reach(at, self.holds(left), self.holds(operand), lambda end: self.for_(operand, end))
        return [at], None

    def _junction(
        self, operator: str, left: Formula, right: Formula, at: State, *, value: bool
    ) -> tuple[list[State], int | None]:
        # A path can explain only one operand. Choose the longest path among the operands that decide the result.
        sides = []
        for side in (left, right):
            path = (self.for_ if self.holds(side)[at] else self.against)(side, at)
            sides.append((self.holds(side)[at], path))
        settles = {"&": (False, False), "|": (True, True), "->": (False, True)}.get(operator)
        if settles is not None and value == (operator != "&"):
            paths = [path for (now, path), wanted in zip(sides, settles, strict=True) if now == wanted]
        else:
            paths = [path for _, path in sides]
        return max(paths, key=lambda path: len(path[0]))

    def _successor(self, at: State, allowed: NDArray[np.bool_]) -> State:
        return at[1], int(np.flatnonzero(allowed[at[1]])[0])

    def _then(
        self, at: State, more: list[State], rest: Callable[[State], tuple[list[State], int | None]]
    ) -> tuple[list[State], int | None]:
        path = [at, *more]
        tail, loop = rest(path[-1])
        return path[:-1] + tail, None if loop is None else loop + len(path) - 1

    def _reach(
        self,
        at: State,
        through: NDArray[np.bool_],
        goal: NDArray[np.bool_],
        rest: Callable[[State], tuple[list[State], int | None]],
    ) -> tuple[list[State], int | None]:
        """Return a shortest path through the allowed states to a goal state, continued by `rest`."""
        return self._then(at, shortest(at, through, goal)[1:], rest)

    def _stay(self, at: State, inside: NDArray[np.bool_]) -> tuple[list[State], int | None]:
        """Return a looping path that stays in a set of states. Each state must have a successor in the set."""
        path, where = [at], {at: 0}
        while True:
            # Prefer a visited state, which gives a shorter lasso.
            back = [s for s in path if s[0] == path[-1][1] and inside[s]]
            after = back[0] if back else self._successor(path[-1], inside)
            if after in where:
                return path, where[after]
            where[after] = len(path)
            path.append(after)


def _some(z: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return the states from which one step can lead into the set `z` (the CTL operator EX)."""
    return np.broadcast_to(z.any(axis=1), z.shape)


def _until(meanwhile: NDArray[np.bool_], goal: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return the states from which some path reaches a goal through allowed states only.

    This is ``E [meanwhile U goal]``, computed as a least fixpoint.
    """
    z = goal
    while True:
        larger = goal | meanwhile & _some(z)
        if (larger == z).all():
            return z
        z = larger


def _always(inside: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return the states from which some path stays in the given set forever.

    This is ``EG inside``, computed as a greatest fixpoint.
    """
    z = inside
    while True:
        smaller = inside & _some(z)
        if (smaller == z).all():
            return z
        z = smaller


def shortest(at: State, through: NDArray[np.bool_], goal: NDArray[np.bool_]) -> list[State]:
    """Return a shortest path from `at` to `goal`, inclusive, that stays within `through`."""
    came: dict[State, State | None] = {at: None}
    todo = [at]
    for state in todo:
        if goal[state]:
            return list(_back(came, state))[::-1]
        if not through[state]:
            continue
        for now in np.flatnonzero(through[state[1]] | goal[state[1]]).tolist():
            after = (state[1], now)
            if after not in came:
                came[after] = state
                todo.append(after)
    raise AssertionError("no path was found to a state that is known to be reachable")


def _back(came: dict[State, State | None], state: State | None) -> Iterator[State]:
    while state is not None:
        yield state
        state = came[state]
