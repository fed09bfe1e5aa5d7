"""Removes from a formula about `loc` the duty to reach brokers that a tolerated failure excuses.

While ``hq`` is down, ``EF loc = hq & AG loc != cloud`` becomes ``AG loc != cloud``. A *goal* is what a next, eventually
or until operator asks for. It is *lost* if only absent brokers could meet it. What a formula forbids stays forbidden.
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import replace
from typing import Final

from momlint.analysers.temporal.formula import (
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
