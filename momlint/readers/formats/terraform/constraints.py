"""Converts the value of an input variable to its declared type."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from momlint.readers.formats.terraform.choices import as_set, choice
from momlint.readers.formats.terraform.conversion import unified
from momlint.readers.formats.terraform.evaluation import ExpressionScope
from momlint.readers.formats.terraform.functions import FUNCTIONS
from momlint.readers.formats.terraform.partial_functions import PARTIAL_FUNCTIONS
from momlint.readers.formats.terraform.tree import Expression
from momlint.readers.formats.terraform.values import (
    EvaluationFailure,
    NotKnown,
    Object,
    TerraformSet,
    Tuple,
    Unknown,
    mapping,
    sequence,
    string,
)


def conform(value: Any, constraint: Expression, scope: ExpressionScope) -> Any:
    """Convert a value, and fill in the defaults of optional attributes.

    Raise `EvaluationFailure` if the type differs.
    """
    scope.run.budget.spend(1, constraint.at)
    # A constraint such as `list(string)` is parsed as a call, with the name `list` and the arguments `inner`.
    name = constraint.operands[0] if constraint.kind in ("name", "call") else ""
    inner = constraint.operands[1] if constraint.kind == "call" else []
    if name == "optional" and inner:
        return conform(scope.value(inner[1]) if value is None and len(inner) > 1 else value, inner[0], scope)
    if value is None:
        return value
    try:
        if isinstance(value, Unknown):
            return _unknown(value, constraint, scope)
        if name in ("string", "number", "bool"):
            return FUNCTIONS[f"to{name}"](value)
        if name in ("list", "set", "map"):
            return _collection(value, name, inner[0] if inner else None, scope)
        if name == "tuple" and inner and inner[0].kind == "tuple":
            pairs = zip(sequence(value), inner[0].operands, strict=False)
            return Tuple(conform(item, item_type, scope) for item, item_type in pairs)
        if name == "object" and inner and inner[0].kind == "object":
            return _object(mapping(value), inner[0], scope)
    except NotKnown as missing:
        return Unknown(missing.name)
    return value


def _collection(value: Any, kind: str, item_type: Expression | None, scope: ExpressionScope) -> Any:
    """Convert a known value to a ``list``, ``set`` or ``map``. Without an `item_type`, any element type is allowed."""
    items = list(mapping(value).values()) if kind == "map" else sequence(value)
    if item_type is not None:
        items = [conform(item, item_type, scope) for item in items]
    if item_type is None or re.search(r"\bany\b", item_type.at.value):
        items = unified(items)
    if kind == "map":
        return dict(zip(value, items, strict=True))
    return TerraformSet(items) if kind == "set" else items


def _unknown(value: Unknown, constraint: Expression, scope: ExpressionScope) -> Any:
    """Convert the alternatives or the entries of an unknown value."""
    if value.alternatives:
        try:
            return choice(value, [(guard, conform(inner, constraint, scope)) for guard, inner in value.alternatives])
        except EvaluationFailure:
            return Unknown(value.name)
    name, inner = constraint.operands[:2] if constraint.kind == "call" else ("", ())
    if name not in ("list", "set", "map"):
        return Unknown(value.name, origin=("convert", value)) if name and value.entries else value
    if value.entries and inner:
        converted = (entry._replace(value=conform(entry.value, inner[0], scope)) for entry in value.entries)
        value = replace(value, entries=tuple(converted))
    if name == "set":
        return as_set(value, value.name)
    if name == "list" and value.shape is TerraformSet:
        return PARTIAL_FUNCTIONS["tolist"](value.name, value)
    return value


def _object(value: Mapping[str, Any], attributes: Expression, scope: ExpressionScope) -> dict[str, Any]:
    constraints = {string(scope.evaluate(key)): constraint for key, constraint in attributes.operands}
    return Object({key: conform(value.get(key), constraint, scope) for key, constraint in constraints.items()})
