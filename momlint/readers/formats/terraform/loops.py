"""Evaluates ``for`` expressions, also over collections that are only partly known.

Such a collection has *entries*, each of which exists under a guard. A *sample* is an entry that stands
for an unknown number of elements. See `momlint.readers.formats.terraform.choices`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.conditions import both, is_possible
from momlint.readers.formats.terraform.choices import collection, entries_of, guard_of
from momlint.readers.formats.terraform.premises import ExpressionEvaluator
from momlint.readers.formats.terraform.tree import Expression
from momlint.readers.formats.terraform.values import (
    EvaluationFailure,
    GuardedEntry,
    NotKnown,
    Object,
    Tuple,
    Unknown,
    boolean,
    entries,
    is_known,
    string,
)


class Loop(NamedTuple):
    """A ``for`` expression. `results` holds the value, or the key and the value."""

    names: Sequence[str]
    source: Expression
    results: Sequence[Expression]
    conditions: Sequence[Expression]
    groups: bool


def iterations(scope: ExpressionEvaluator, names: Sequence[str], items: Any) -> Iterator[ExpressionEvaluator]:
    """Yield a scope for each element of a known collection."""
    return (_bound(scope, names, key, value) for key, value in entries(items))


def evaluate_loop(scope: ExpressionEvaluator, loop: Loop) -> Any:
    """Return the result. If the collection, a condition or a key is unknown, it has the possible entries."""
    items = scope.evaluate(loop.source)
    if isinstance(items, Unknown):
        return _partial(scope, loop, items, items.name)
    try:
        return _known(scope, loop, items)
    except NotKnown as missing:
        if not missing.is_operand:
            raise
        return _partial(scope, loop, items, missing.name)


def _bound(scope: ExpressionEvaluator, names: Sequence[str], key: Any, value: Any) -> ExpressionEvaluator:
    return scope.with_names(dict(zip(names, (key, value)[-len(names) :], strict=True)))


def _known(outer: ExpressionEvaluator, loop: Loop, items: Any) -> Any:
    """Evaluate a ``for`` expression over a known collection. It gives a tuple, or an object if it has keys."""
    scopes = [*iterations(outer, loop.names, items)]
    if not scopes:
        for condition in loop.conditions:  # Terraform reports its errors even without an element.
            outer.with_names({name: Unknown(name) for name in loop.names}).evaluate(condition)
    rows = [
        [scope.evaluate(result) for result in loop.results]
        for scope in scopes
        if all(boolean(scope.evaluate(condition)) for condition in loop.conditions)
    ]
    if len(loop.results) == 1:
        return Tuple(row[0] for row in rows)
    table: dict[str, list[Any]] = {}
    for key, value in rows:
        table.setdefault(string(key), Tuple()).append(value)
    if not loop.groups and len(table) < len(rows):
        raise EvaluationFailure(phrase("repeated-key"))
    return Object(table if loop.groups else {key: values[0] for key, values in table.items()})


def _partial(scope: ExpressionEvaluator, loop: Loop, items: Any, unknown: str) -> Any:
    """Evaluate a loop that depends on the value `unknown`."""
    if loop.groups or (isinstance(items, Unknown) and items.alternatives):
        raise NotKnown(unknown, is_operand=True, operand=items)
    try:
        results = [
            *filter(None, (_entry(scope, loop, entry, unknown) for entry in entries_of(items, scope.premise.loops)))
        ]
    except EvaluationFailure as failure:
        raise NotKnown(unknown, operand=items) from failure
    if len(loop.results) > 1:
        return collection(unknown, Object, results)
    is_ordered = not isinstance(items, Unknown) or items.shape in (list, Tuple)
    has_positions = not loop.conditions and (is_ordered or not items.entries)
    if not has_positions:
        results = [entry._replace(key=None) for entry in results]
    return collection(unknown, Tuple if is_ordered else None, results)


def _entry(outer: ExpressionEvaluator, loop: Loop, entry: GuardedEntry, unknown: str) -> GuardedEntry | None:
    """Return the result for one entry, or None if the conditions exclude it."""
    scope = _bound(outer, loop.names, Unknown(unknown) if entry.key is None else entry.key, entry.value)
    scope, guard = scope.assuming(entry.guard, loops=outer.premise.loops + int(entry.is_sample)), entry.guard
    for condition in loop.conditions:
        if is_possible(guard, outer.premise.guard):
            guard = both(guard, guard_of(scope.evaluate(condition)))
    if not is_possible(guard, outer.premise.guard):
        # If only the premise excludes a sample, the collection may still have other elements.
        is_open = entry.is_sample and guard is not False
        return GuardedEntry(guard, Unknown(unknown), Unknown(unknown), is_sample=True) if is_open else None
    *keys, value = map(scope.assuming(guard).evaluate, loop.results)
    key = keys[0] if keys else entry.key
    if keys and is_known(key):
        key = string(key)
    return entry._replace(guard=guard, key=key, value=value)
