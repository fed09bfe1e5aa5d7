"""Converts the value of an input variable to its declared type."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from momlint.formats.terraform.evaluation import Scope
from momlint.formats.terraform.functions import FUNCTIONS
from momlint.formats.terraform.tree import Expression
from momlint.formats.terraform.values import NotKnown, Set, Unknown, mapping, sequence, string


def conform(value: Any, constraint: Expression, scope: Scope) -> Any:
    """Convert a value, and fill in the defaults of optional attributes. Raise `Failure` if the type differs."""
    scope.run.budget.spend(1, constraint.at)
    name = constraint.operands[0] if constraint.kind in ("name", "call") else ""
    inner = constraint.operands[1] if constraint.kind == "call" else []
    if name == "optional" and inner:
        return conform(scope.value(inner[1]) if value is None and len(inner) > 1 else value, inner[0], scope)
    if value is None or isinstance(value, Unknown):
        return value
    try:
        if name in ("string", "number", "bool"):
            return FUNCTIONS[f"to{name}"](value)
        if name in ("list", "set") and inner:
            items = [conform(item, inner[0], scope) for item in sequence(value)]
            return Set(items) if name == "set" else items
        if name == "map" and inner:
            return {key: conform(item, inner[0], scope) for key, item in mapping(value).items()}
        if name == "object" and inner and inner[0].kind == "object":
            return _object(mapping(value), inner[0], scope)
    except NotKnown as missing:
        return Unknown(missing.name)
    return value


def _object(value: Mapping[str, Any], attributes: Expression, scope: Scope) -> dict[str, Any]:
    constraints = {string(scope.evaluate(key)): one for key, one in attributes.operands}
    return {key: conform(value.get(key), one, scope) for key, one in constraints.items()}
