"""Represents Terraform values that depend on unknown conditions.

A *choice* is an unknown value with alternatives, each of which applies under a guard. For example,
``var.prod ? "a" : "b"`` is ``"a"`` under the guard ``var.prod``, and ``"b"`` under its opposite.

An *entry* is an element of a collection that exists under a guard. A *sample* is an entry that stands for each of an
unknown number of elements, as in a loop over an unknown list.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from momlint.readers.formats.conditions import Guard, both, either, equals, implies, is_possible, opposite
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.values import (
    GuardedEntry,
    Lazy,
    NotKnown,
    Object,
    TerraformSet,
    Unknown,
    boolean,
    entries,
    is_known,
    known,
    symbol_of,
)

#: A value with more alternatives is only unknown. The same limit applies to the nested cases of one expression.
MAX_ALTERNATIVES = 32


def alternatives_of(value: Any) -> tuple[tuple[Guard, Any], ...]:
    """Return the values that a value may be, each with its guard."""
    if isinstance(value, Unknown | LocatedString) and value.alternatives:
        return value.alternatives
    return ((True, value),)


def choice(summary: Unknown | LocatedString, alternatives: Iterable[tuple[Guard, Any]]) -> Any:
    """Return the one value that all alternatives have, or else `summary` with the alternatives."""
    # Flatten nested choices, and join the guards of equal values.
    merged: dict[str, tuple[Guard, Any]] = {}
    for outer, nested in alternatives:
        for inner, value in alternatives_of(nested):
            if (guard := both(outer, inner)) is not False:
                earlier, first = merged.get(symbol_of(value), (False, value))
                merged[symbol_of(value)] = either((earlier, guard)), first
    if len(merged) == 1:
        return next(iter(merged.values()))[1]
    if not merged or len(merged) > MAX_ALTERNATIVES:
        return summary
    if isinstance(summary, LocatedString):
        return summary.with_alternatives(tuple(merged.values()))
    return Unknown(summary.name, alternatives=tuple(merged.values()))


def truth(name: str, guard: Guard) -> Any:
    """Return the boolean that is true under a guard. `name` is the unknown value that decides it."""
    return choice(Unknown(name), ((guard, True), (opposite(guard), False)))


def guard_of(condition: Any) -> Guard:
    """Return the guard under which a boolean is true."""
    return either(
        both(guard, boolean(value) if is_known(value) else equals(symbol_of(value)))
        for guard, value in alternatives_of(condition)
    )


def narrowed(value: Any, given: Guard) -> Any:
    """Remove the alternatives and entries that a guard excludes, also from the elements of a collection."""
    if isinstance(value, list):
        items = [narrowed(item, given) for item in value]
        return value if _are_same(items, value) else type(value)(items)
    if isinstance(value, dict):
        items = [narrowed(item, given) for item in value.values()]
        return value if _are_same(items, value.values()) else type(value)(zip(value, items, strict=True))
    return selected(value, given)


def selected(value: Any, given: Guard) -> Any:
    """Like `narrowed`, but leave a known collection as it is."""
    if not isinstance(value, Unknown | LocatedString):
        return value
    if value.alternatives:
        possible = [(guard, inner) for guard, inner in value.alternatives if is_possible(guard, given)]
        if len(possible) == 1:
            return narrowed(possible[0][1], given)
        return choice(value, possible) if 0 < len(possible) < len(value.alternatives) else value
    if isinstance(value, Unknown) and value.entries and not any(entry.is_sample for entry in value.entries):
        kept = (entry for entry in value.entries if is_possible(entry.guard, given))
        decided = (entry._replace(guard=implies(given, entry.guard) or entry.guard) for entry in kept)
        result = collection(value.name, value.shape, decided)
        return result if isinstance(result, Unknown) else narrowed(result, given)
    return value


def cases_in(value: Any) -> list[Guard]:
    """Return the guards of the first choice in a value. Under each of them, more of the value is known."""
    if isinstance(value, list | tuple | dict):
        items = value.values() if isinstance(value, dict) else value
        return next(filter(None, map(cases_in, items)), [])
    if isinstance(value, Unknown | LocatedString) and value.alternatives:
        return [guard for guard, _ in value.alternatives]
    if isinstance(value, Unknown) and not any(entry.is_sample for entry in value.entries):
        for entry in value.entries:
            if entry.guard is not True:
                return [entry.guard, opposite(entry.guard)]
    return []


def collection(name: str, shape: type | None, found: Iterable[GuardedEntry], size: Any = None) -> Any:
    """Return the collection that has some entries. It is known if they are all certain."""
    kept = tuple(merged_entries(name, found))
    if not kept:
        return (shape or list)(())
    if all(entry.guard is True and not entry.is_sample for entry in kept):
        values = [entry.value for entry in kept]
        if shape in (dict, Object) and all(is_known(entry.key) for entry in kept):
            return shape({entry.key: entry.value for entry in kept})
        # A set is known only if all its elements are, because an unknown element may equal another element.
        if shape is not None and issubclass(shape, list) and (shape is not TerraformSet or all(map(is_known, values))):
            return shape(values)
    return Unknown(name, entries=kept, shape=shape, size=size)


def entries_of(value: Any, depth: int = 0) -> list[GuardedEntry]:
    """Return the entries that a collection may have. `depth` counts the loops over unknown collections around it."""
    if not isinstance(value, Unknown):
        return [GuardedEntry(guard=True, key=key, value=item) for key, item in entries(value)]
    if value.entries:
        return list(value.entries)
    if not value.alternatives:
        key = sample_key(value.name, depth)
        return [GuardedEntry(has_key(size_of(value), key), key, element_at(value, key), is_sample=True)]
    possible = (
        entry._replace(guard=both(guard, entry.guard))
        for guard, inner in value.alternatives
        if inner is not None  # A loop over null is an error.
        for entry in entries_of(inner, depth)
    )
    return list(merged_entries(value.name, possible))


def listed(value: Any) -> Any:
    """Turn the samples in the lists of a document into optional elements, and give these lists an order."""
    if isinstance(value, dict):
        return type(value)({key: listed(item) for key, item in value.items()})
    if isinstance(value, list):
        return list(map(listed, value))
    if not isinstance(value, Unknown) or not value.entries or is_map(value):
        return value
    elements = (GuardedEntry(presence(entry, value.name), None, listed(entry.value)) for entry in value.entries)
    return collection(value.name, list, elements)


def presence(entry: GuardedEntry, name: str) -> Guard:
    """Return the guard under which a list has an element like an entry. Without its sample, it may have others."""
    return either((entry.guard, equals(f"others in {name}"))) if entry.is_sample else entry.guard


def as_set(value: Any, name: str) -> Any:
    """Return the set of the elements of a collection."""
    elements = (
        entry._replace(guard=both(entry.guard, guard), key=element, value=element)
        for entry in entries_of(value)
        for guard, element in alternatives_of(entry.value)
    )
    return collection(name, TerraformSet, elements)


def sample_key(name: str, depth: int = 0) -> Unknown:
    """Return the key or index of a sample. All collections share it, so ``x[each.key]`` is the sample of ``x``."""
    return Unknown(name, origin=(f"each.key[{depth}]",))


def has_key(size: Unknown, key: Unknown) -> Guard:
    """Return the guard that the collection with an unknown size has a key."""
    return both(equals(f"{key.symbol} in {size.symbol}"), is_positive(size))


def is_positive(number: Any) -> Guard:
    """Return the guard under which an unknown number is not 0. A collection with an entry has a positive length."""
    guard = opposite(equals(symbol_of(number), "0"))
    if isinstance(number, Unknown) and number.origin[:1] == ("length",) and isinstance(number.origin[1], Unknown):
        return either((guard, *(entry.guard for entry in number.origin[1].entries)))
    return guard


def size_of(value: Unknown) -> Unknown:
    """Return the length of an unknown collection."""
    return value.size or Unknown(value.name, origin=("length", value))


def element_at(value: Any, key: Any) -> Unknown:
    """Return the symbol for an element if the collection or the key is unknown."""
    return Unknown(name_in(value, key), origin=("[]", value, key))


def name_in(*values: Any) -> str:
    """Return the name of the first unknown value."""
    try:
        known(list(values))
    except NotKnown as missing:
        return missing.name
    raise ValueError("all values are known")


def is_map(value: Any) -> bool:
    """Return whether a value is sure to be a map or an object."""
    if isinstance(value, Unknown):
        return value.shape in (dict, Object)
    return isinstance(value, Mapping) and not isinstance(value, Lazy)


def merged_entries(name: str, found: Iterable[GuardedEntry]) -> Iterator[GuardedEntry]:
    """Join the entries that have the same key. The later one wins where both exist."""
    by_key: dict[object, GuardedEntry] = {}
    for position, entry in enumerate(entry for entry in found if entry.guard is not False):
        key = position if entry.key is None else symbol_of(entry.key)
        if earlier := by_key.get(key):
            remaining = both(earlier.guard, opposite(entry.guard))
            value = choice(Unknown(name), ((entry.guard, entry.value), (remaining, earlier.value)))
            by_key[key] = entry._replace(guard=either((earlier.guard, entry.guard)), value=value)
        else:
            by_key[key] = entry
    return iter(by_key.values())


def _are_same(items: Iterable[Any], originals: Iterable[Any]) -> bool:
    return all(item is original for item, original in zip(items, originals, strict=True))
