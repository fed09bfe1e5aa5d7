"""Evaluate a formula on one path of a message, and cut that path to a counterexample.

Formulas speak of endless paths, so each path is a *lasso*: some brokers, and a loop back to one of them. The path
a → b → c → b loops back to position 1. A message that arrives or is dropped loops at its last broker.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import ReplayError
from momlint.model.formulas.syntax import (
    Atom,
    BooleanOperation,
    Formula,
    Not,
    Same,
    TemporalOperation,
    TruthValue,
    VariableIn,
    subformulas,
)
from momlint.model.formulas.systems import SpecTrace

if TYPE_CHECKING:
    from momlint.model.formulas.vocabulary import SpecVocabulary

#: With only one path, the LTL, universal and existential operators are equivalent.
ALIKE = {"X": "EX", "AX": "EX", "F": "EF", "AF": "EF", "G": "EG", "AG": "EG", "U": "EU", "AU": "EU"}
#: For each operator, the value of the left and of the right operand that decides the result by itself.
_DECIDING_VALUES = {"&": (False, False), "|": (True, True), "->": (False, True)}


class TracedMessage(NamedTuple):
    """The homes of a message's clients, its topic or -1, and the brokers that serve those clients."""

    source: int
    dest: int
    topic: int
    start: int
    goal: int

    def known(self, atom: Atom) -> Atom:
        """Substitute the message into an atom."""
        if isinstance(atom, Same):
            if "loc" not in (atom.left, atom.right):
                return TruthValue(self.source == self.dest)
            return VariableIn("loc", frozenset({self.start if "src" in (atom.left, atom.right) else self.goal}))
        values = {"src": self.source, "dest": self.dest, "topic": self.topic}
        if isinstance(atom, VariableIn) and atom.variable in values:
            return TruthValue(values[atom.variable] in atom.values)
        return atom


def trace_of(names: SpecVocabulary, message: TracedMessage, colour: int, lasso: Lasso, formula: Formula) -> SpecTrace:
    """Return the part of a message's path that shows a formula about `loc` to be false."""
    if lasso.holds(formula, 0):
        raise ReplayError("a refuted specification holds on its own counterexample")
    walk, loop, needed = lasso.walk, lasso.loop, lasso.needed(formula, 0)
    is_complete = needed >= len(walk)
    shown = walk if is_complete else walk[: needed + 1]
    frozen = {"src": names.brokers[message.source], "dest": names.brokers[message.dest]}
    if names.colours:
        frozen["colour"] = names.colours[colour]
    if message.topic >= 0:
        frozen["topic"] = names.topics[message.topic].name
    closing = (walk[loop],) if is_complete and loop < len(walk) - 1 else ()
    return SpecTrace(
        states=tuple({**frozen, "loc": names.brokers[loc]} for loc in shown),
        loop=loop if is_complete else None,
        colour=colour if names.colours else None,
        source=message.source,
        dest=message.dest,
        topic=message.topic if message.topic >= 0 else None,
        walk=(*shown, *closing),
    )


class Lasso:
    """An evaluator of formulas on one path that loops back to position `loop`.

    It is independent of the arrays in `path_model`, so building a trace also cross-checks the verdict.
    """

    def __init__(self, walk: Sequence[int], loop: int) -> None:
        self.walk = walk
        self.loop = loop
        self.memo: dict[tuple[int, int], bool] = {}
        self.steps: dict[tuple[int, int], int] = {}
        self.kept: list[Formula] = []

    @classmethod
    def of(cls, brokers: Sequence[int]) -> Lasso:
        """Return the evaluator of a path that ends where the message stays, or with the first repeated broker."""
        loop = brokers.index(brokers[-1])
        return cls(brokers if loop == len(brokers) - 1 else brokers[:-1], loop)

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
                match ALIKE.get(operator, operator):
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
                kind = ALIKE.get(operator, operator)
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


class PathValues:
    """Evaluates one formula about `loc` on many paths.

    The *label* of a broker says which conditions of the formula it meets. Paths with the same labels have the same
    values. For ``AG loc != c``, the paths a → b → d and e → f → g therefore need only one evaluation.
    """

    def __init__(self, formula: Formula) -> None:
        self._parts = list(subformulas(formula))
        #: Each label has one bit for each condition. A broker that meets none has no entry.
        self._labels: dict[int, int] = {}
        conditions = [part for part in self._parts if isinstance(part, VariableIn)]
        for bit, condition in enumerate(conditions):
            for broker in condition.values:
                self._labels[broker] = self._labels.get(broker, 0) | 1 << bit
        self._known: dict[tuple[int, tuple[int, ...]], tuple[bool, ...]] = {}

    def of_parts(self, path: Sequence[int]) -> tuple[bool, ...]:
        """Return the value of each subformula at the start of a path, which is as for `Lasso.of`."""
        loop = path.index(path[-1])
        key = loop, tuple([self._labels.get(broker, 0) for broker in path])
        if key not in self._known:
            lasso = Lasso.of(path)
            self._known[key] = tuple(lasso.holds(part, 0) for part in self._parts)
        return self._known[key]

    def holds(self, path: Sequence[int]) -> bool:
        """Return whether the formula holds on a path."""
        return self.of_parts(path)[-1]  # The last subformula is the whole.

    def holds_on_all(self, brokers: Iterable[int]) -> bool:
        """Return whether some brokers share one label, and the formula holds on every path among them."""
        examples = {self._labels.get(broker, 0): broker for broker in brokers}
        return len(examples) == 1 and self.holds([*examples.values()])
