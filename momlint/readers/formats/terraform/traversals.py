"""Evaluates attributes, indices and splats, as in ``aws_instance.broker[*].private_ip``.

An unknown collection may still have *entries*, each of which exists under a condition. See
`momlint.readers.formats.terraform.choices`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from momlint.base.phrasing import phrase
from momlint.readers.formats.conditions import either
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.choices import cases_in, choice, collection, element_at, name_in, selected
from momlint.readers.formats.terraform.partial_functions import matching
from momlint.readers.formats.terraform.premises import ExpressionEvaluator
from momlint.readers.formats.terraform.tree import Expression
from momlint.readers.formats.terraform.values import (
    EvaluationFailure,
    Lazy,
    NotKnown,
    Object,
    TerraformSet,
    Unknown,
    is_known,
    present,
    string,
    whole,
)


def follow(scope: ExpressionEvaluator, value: Any, steps: Sequence[Expression | str]) -> Any:
    """Apply keys to a value. A string among the `steps` is a splat."""
    for index, step in enumerate(steps):
        if isinstance(value, Unknown):
            value = selected(value, scope.premise.guard)
        if isinstance(step, str):
            return _splat(scope, value, steps[index + 1 :])
        is_name = step.kind == "constant"
        key = step.operands[0] if is_name else scope.evaluate(step)
        if isinstance(value, Unknown) or not (is_name or is_known(key)):
            value = _unknown_element(scope, value, key)
        elif isinstance(value, list) and not isinstance(value, TerraformSet) and 0 <= whole(key) < len(value):
            value = value[whole(key)]
        elif isinstance(value, Lazy) or (isinstance(value, dict) and string(key) in value):
            value = value[string(key)]
        else:
            raise EvaluationFailure(phrase("attribute-missing"))
    return value


def _splat(scope: ExpressionEvaluator, value: Any, steps: Sequence[Expression | str]) -> Any:
    """Apply `steps` to each element, as ``[*]`` does. Null has no elements, and any other non-list counts as one."""
    if isinstance(value, Unknown) and value.entries and value.shape not in (dict, Object):
        followed = [
            entry._replace(value=follow(scope.assuming(entry.guard), entry.value, steps)) for entry in value.entries
        ]
        if value.shape is TerraformSet:
            return collection(value.name, None, (entry._replace(key=None) for entry in followed))
        return collection(value.name, value.shape and list, followed, value.size)
    if value is None:
        return []
    items = value if isinstance(present(value), list) else [value]
    return [follow(scope, item, steps) for item in items]


def _unknown_element(scope: ExpressionEvaluator, value: Any, key: Any) -> Any:
    """Return an element of a collection if the collection or the key is unknown."""
    name = name_in(value, key)
    for operand in (value, key):
        if isinstance(operand, Unknown | LocatedString) and operand.alternatives:
            raise NotKnown(name, is_operand=True, operand=operand)
    if isinstance(value, Unknown) and value.is_reference and is_known(key):
        return scope.reference(f"{value.name}.{string(key)}")
    if isinstance(value, Lazy) or (isinstance(value, Unknown) and not value.entries):
        return element_at(value, key)
    if isinstance(value, Unknown) and value.entries[0].is_uniform and key in (0, "0"):
        key = value.entries[0].key
    try:
        matches = matching(value, key)
    except NotKnown:
        if cases_in(value) and isinstance(value, Unknown):
            raise NotKnown(name, is_operand=True, operand=value) from None
        return element_at(value, key)
    scope.require(either(guard for guard, _ in matches))
    return choice(element_at(value, key), matches)
