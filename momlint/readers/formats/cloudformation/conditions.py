"""Converts the conditions of a template to guards, so that unknown ones can be compared.

A guard is the condition under which a resource or a value exists (see `momlint.readers.formats.conditions`).
"""

from __future__ import annotations

from collections.abc import Callable
from functools import reduce

from momlint.readers.formats.conditions import Guard, both, digest, either, equals, opposite
from momlint.readers.formats.strings import LocatedString
from momlint.source.values import Scalar, Table, Value


class StackConditions:
    """The guards of one stack. `string` evaluates a value. `prefix` distinguishes stacks that share a template."""

    def __init__(self, template: Table, string: Callable[[Value, Scalar], LocatedString], prefix: str) -> None:
        self._template, self._string, self._prefix = template, string, prefix
        self._guards: dict[str, Guard] = {}

    def named(self, name: Scalar) -> Guard:
        """Return the guard of a condition. Raise `Invalid` if it is malformed."""
        if name.value not in self._guards:
            reference = Table([(name.with_value("Condition"), name)])
            stated = self._template.table("Conditions").get(name.value)
            self._guards[name.value] = self._guard(stated or reference, name, is_declared=stated is not None)
        return self._guards[name.value]

    def _guard(self, value: Value, at: Scalar, *, is_declared: bool = True) -> Guard:
        """Convert a condition to a guard. An expression of another form becomes one unknown boolean."""
        truth = self._string(value, at)
        if not truth.unknown:
            return truth == "true"
        function, operands = next(iter(value.items())) if isinstance(value, Table) and is_declared else ("", None)
        match function, operands:
            case "Condition", Scalar() as name:
                return self.named(name)
            case "Fn::Not", [operand]:
                return opposite(self._guard(operand, at))
            case "Fn::And", list(conjuncts) if conjuncts:
                return reduce(both, (self._guard(operand, at) for operand in conjuncts))
            case "Fn::Or", list(disjuncts) if disjuncts:
                return either(self._guard(operand, at) for operand in disjuncts)
            case "Fn::Equals", [left, right]:
                for subject, other in ((left, right), (right, left)):
                    if not (constant := self._string(other, at)).unknown:
                        return equals(self._subject(subject, at), str(constant))
        return equals(self._subject(value, at))

    def _subject(self, value: Value, at: Scalar) -> str:
        """Return a unique name for an expression. All functions of one parameter share a placeholder."""
        return digest(f"{at.source.file} {self._prefix} {_written(value)}")


def _written(value: Value) -> object:
    """Return a value as plain dictionaries, lists and strings, without its locations."""
    if isinstance(value, Table):
        return {key: _written(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_written(item) for item in value]
    return value and value.value
