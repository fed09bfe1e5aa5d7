"""Applies `count`, `for_each` and `enabled`, whose values may be unknown.

`momlint.readers.formats.terraform.choices` defines the entries and samples that then stand for the instances.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from momlint.readers.formats.conditions import both, is_possible, opposite
from momlint.readers.formats.terraform.blocks import HclBlock
from momlint.readers.formats.terraform.bodies import INSTANCE_STEPS, Body
from momlint.readers.formats.terraform.choices import (
    alternatives_of,
    choice,
    collection,
    entries_of,
    guard_of,
    has_key,
    is_positive,
    merged_entries,
    name_in,
    sample_key,
)
from momlint.readers.formats.terraform.evaluation import ExpressionScope
from momlint.readers.formats.terraform.values import GuardedEntry, Unknown, entries, is_known, number, sequence, string

Create = Callable[[ExpressionScope, tuple[str, ...]], Any]


def expand(block: HclBlock, scope: ExpressionScope, create: Create, neighbours: Iterable[HclBlock] = ()) -> Any:
    """Return an instance, a list, a dictionary or None. `create` also receives the key.

    If the number of instances is unknown, so is the result, but it has their `entries` or `alternatives`.
    `neighbours` are the blocks of the same module.
    """
    meta, budget = Body(block, scope, ""), scope.run.budget
    if "count" in block.arguments:
        if not is_known(count := meta.given("count")):
            return _uncertain(block, scope, create, _indices(count, meta, _is_switch(block, neighbours)))
        count = int(number(count))
        budget.spend(max(count, 0) * INSTANCE_STEPS, meta.at("count"))
        return [create(scope.with_names({"count": {"index": index}}), (str(index),)) for index in range(count)]
    if "for_each" not in block.arguments:
        budget.spend(INSTANCE_STEPS, block.at)
        return _if_enabled(block, scope, create)
    value = meta.given("for_each")
    if isinstance(value, Unknown) or (isinstance(value, list) and not is_known(value)):
        return _uncertain(block, scope, create, _keyed(value))
    pairs = entries(value) if isinstance(value, Mapping) else [(string(item), item) for item in sequence(value)]
    budget.spend(len(pairs) * INSTANCE_STEPS, meta.at("for_each"))
    return {key: create(scope.with_names({"each": {"key": key, "value": item}}), (key,)) for key, item in pairs}


def _if_enabled(block: HclBlock, scope: ExpressionScope, create: Create) -> Any:
    for inner in block.blocks:
        if inner.type == "lifecycle" and "enabled" in inner.arguments:
            switch = Body(inner, scope, "").given("enabled")
            guard = guard_of(switch)
            if guard is False:
                return None
            if guard is not True:
                instance = create(scope.for_entry(GuardedEntry(guard, None, None), name_in(switch)), ())
                return choice(Unknown(name_in(switch)), ((guard, instance), (opposite(guard), None)))
    return create(scope, ())


def _indices(count: Any, meta: Body, is_switch: bool) -> Unknown:
    """Return the list of the indices for an unknown count."""
    name, indices = name_in(count), []
    for guard, value in alternatives_of(count):
        if is_known(value):
            meta.scope.run.budget.spend(max(int(number(value)), 0), meta.at("count"))
            indices += [GuardedEntry(guard, index, index) for index in range(int(number(value)))]
        else:
            size = value if isinstance(value, Unknown) else Unknown(name, origin=("tonumber", value))
            key = sample_key(name)
            exists = is_positive(size) if is_switch else has_key(size, key)
            indices.append(GuardedEntry(both(guard, exists), key, key, is_sample=True, is_uniform=is_switch))
    return Unknown(name, entries=tuple(indices), shape=list, size=count if isinstance(count, Unknown) else None)


def _keyed(value: Any) -> Unknown:
    """Return the map for an unknown `for_each`. The key of an element of a list is the element."""
    name = name_in(value)
    return Unknown(name, entries=tuple(_keyed_entries(value)), shape=dict)


def _keyed_entries(value: Any) -> Iterator[GuardedEntry]:
    for guard, inner in alternatives_of(value):
        if inner is None:
            continue
        for entry in entries_of(inner):
            key = entry.value if isinstance(inner, list) or entry.key is None else entry.key
            yield entry._replace(guard=both(guard, entry.guard), key=string(key) if is_known(key) else key)


def _uncertain(block: HclBlock, scope: ExpressionScope, create: Create, keys: Unknown) -> Any:
    """Create each instance that may exist, in a scope that assumes that it does."""
    possible = (entry for entry in keys.entries if is_possible(entry.guard, scope.premise.guard))
    candidates = [*merged_entries(keys.name, possible)]
    scope.run.budget.spend(len(candidates) * INSTANCE_STEPS, block.at)
    instances = []
    for position, entry in enumerate(candidates):
        names = {"count": {"index": entry.key}, "each": {"key": entry.key, "value": entry.value}}
        if len(candidates) == 1 and entry.guard is not True:
            words: tuple[str, ...] = ()
        elif is_known(entry.key):
            words = (string(entry.key),)
        else:
            words = (f"unknown{position}",)
        instances.append(entry._replace(value=create(scope.with_names(names).for_entry(entry, keys.name), words)))
    return collection(keys.name, keys.shape, instances, None if keys.size and keys.size.alternatives else keys.size)


def _is_switch(block: HclBlock, neighbours: Iterable[HclBlock]) -> bool:
    """Return whether a `count` only switches a block on or off: no block with that count uses ``count.index``."""
    alike = (other for other in (block, *neighbours) if other.literal("count") == block.literal("count"))
    return not any("count.index" in other.extent.value for other in alike)
