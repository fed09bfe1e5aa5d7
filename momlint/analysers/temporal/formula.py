"""Defines formulas with resolved names, for the model checkers and the SMV renderer."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Literal, TypeAlias

from momlint.base.records import dataclass

#: The variables of the path model. `src`, `dest` and `loc` hold brokers.
Variable: TypeAlias = Literal["src", "dest", "loc", "colour", "topic"]
BROKER_VARIABLES: tuple[Variable, ...] = ("src", "dest", "loc")


@dataclass(frozen=True, slots=True)
class Fixed:
    """The formula TRUE or FALSE."""

    value: bool


@dataclass(frozen=True, slots=True)
class VariableIn:
    """The condition that a variable has one of the ids in `values`."""

    variable: Variable
    values: frozenset[int]


@dataclass(frozen=True, slots=True)
class Same:
    """The condition that two broker variables are equal."""

    left: Variable
    right: Variable


@dataclass(frozen=True, slots=True)
class TopicMatches:
    """The condition ``topic = "FILTER"`` in a bridged topology: the published topic matches the filter."""

    filter: str


@dataclass(frozen=True, slots=True)
class BrokerUp:
    """The condition ``brokerN.state``: the broker is up."""

    broker: int


@dataclass(frozen=True, slots=True)
class Attached:
    """The condition ``publisherN.pub_broM`` or ``subscriberN.sub_broM``: client `end` is connected to `broker`."""

    end: int
    broker: int


@dataclass(frozen=True, slots=True)
class TopicOf:
    """The condition that client `end` has one of the topic ids in `topics`."""

    end: int
    topics: frozenset[int]


@dataclass(frozen=True, slots=True)
class SameTopic:
    """The condition that two clients have the same topic."""

    left: int
    right: int


Atom: TypeAlias = Fixed | VariableIn | Same | TopicMatches | BrokerUp | Attached | TopicOf | SameTopic


@dataclass(frozen=True, slots=True)
class Not:
    """The negation of a formula."""

    operand: Formula


@dataclass(frozen=True, slots=True)
class Junction:
    """A binary Boolean operation. ``<->`` is stored as ``xnor``."""

    operator: Literal["&", "|", "xor", "xnor", "->"]
    left: Formula
    right: Formula


@dataclass(frozen=True, slots=True)
class Path:
    """A temporal operation. `left` is set for binary operators, as in ``left U operand``."""

    operator: str
    operand: Formula
    left: Formula | None = None


Formula: TypeAlias = Atom | Not | Junction | Path
TRUE, FALSE = Fixed(True), Fixed(False)

#: The past-time operators of LTL.
PAST = frozenset({"Y", "Z", "O", "H", "S", "T"})


def atoms(formula: Formula) -> Iterator[Atom]:
    """Yield the basic conditions (atoms) of a formula from left to right."""
    match formula:
        case Not(operand):
            yield from atoms(operand)
        case Junction(_, left, right):
            yield from atoms(left)
            yield from atoms(right)
        case Path(_, operand, first):
            if first is not None:
                yield from atoms(first)
            yield from atoms(operand)
        case _:
            yield formula


def operators(formula: Formula) -> set[str]:
    """Return the temporal operators that a formula uses."""
    match formula:
        case Not(operand):
            return operators(operand)
        case Junction(_, left, right):
            return operators(left) | operators(right)
        case Path(operator, operand, first):
            return {operator} | operators(operand) | (operators(first) if first is not None else set())
    return set()


def fold(formula: Formula, value: Callable[[Atom], Atom]) -> Formula:
    """Replace each atom with ``value(atom)`` and fold the resulting constants."""
    match formula:
        case Not(operand):
            inner = fold(operand, value)
            return Fixed(not inner.value) if isinstance(inner, Fixed) else Not(inner)
        case Junction(operator, left, right):
            return _junction(operator, fold(left, value), fold(right, value))
        case Path(operator, operand, first):
            return _path(operator, fold(operand, value), None if first is None else fold(first, value))
    return value(formula)


def _junction(operator: Literal["&", "|", "xor", "xnor", "->"], left: Formula, right: Formula) -> Formula:
    def negated(one: Formula) -> Formula:
        return Fixed(not one.value) if isinstance(one, Fixed) else Not(one)

    if isinstance(left, Fixed):
        match operator:
            case "&":
                return right if left.value else FALSE
            case "|":
                return TRUE if left.value else right
            case "->":
                return right if left.value else TRUE
            case "xor":
                return negated(right) if left.value else right
            case _:
                return right if left.value else negated(right)
    if isinstance(right, Fixed):
        match operator:
            case "->":
                return TRUE if right.value else negated(left)
            case _:
                return _junction(operator, right, left)
    return Junction(operator, left, right)


def _path(operator: str, operand: Formula, left: Formula | None) -> Formula:
    if isinstance(operand, Fixed):
        # Paths are infinite, so most operators preserve a constant operand. Y and Z do not, because the first state has
        # no predecessor.
        if operator in ("EX", "EF", "EG", "AX", "AF", "AG", "X", "F", "G", "O", "H"):
            return operand
        if operator in ("EU", "AU", "U", "S") or (operator in ("V", "T") and not operand.value):
            return operand
    return Path(operator, operand, left)
