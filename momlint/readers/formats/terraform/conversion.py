"""Converts values to a common type, as Terraform does for a collection's elements and a condition's results.

For example, ``tolist([1, "a"])`` gives ``["1", "a"]``. momlint does not track types. Where the result depends on one, a
number or boolean becomes `Untyped`. In this module, `typed` values show their type, while `hidden` values are null or
unknown and may have any type.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Any

from momlint.readers.formats.terraform.values import (
    Lazy,
    NotKnown,
    Object,
    TerraformSet,
    Tuple,
    Unknown,
    Untyped,
    identity,
    string,
)

CONVERSION = "a type conversion"


def unified(values: Iterable[Any], *, is_certain: bool = True) -> list[Any]:
    """Convert values to one type. Unless it `is_certain`, Terraform may also leave them as they are.

    Raise `NotKnown` if the structure of the result depends on types.
    """
    values = list(values)
    typed = [value for value in values if value is not None and not isinstance(value, Unknown)]
    if len(values) < 2 or any(isinstance(value, Lazy) for value in typed):
        return values
    hidden = [value for value in values if value is None or isinstance(value, Unknown)]
    if all(isinstance(value, list) for value in typed):
        if any(typed) and any(hidden):
            raise NotKnown(CONVERSION)  # The unknown value may be a set, which has another order.
        converted = _lists(typed, hidden[:1], is_certain)
    elif all(isinstance(value, dict) for value in typed):
        converted = _maps(typed, hidden[:1], is_certain)
    elif any(isinstance(value, list | dict) for value in typed):
        if is_certain:
            raise NotKnown(CONVERSION)
        converted = list(map(untyped, typed))
    elif is_certain and not hidden and any(kind_of(value) is str for value in typed):
        converted = [value if kind_of(value) is str else str(string(value)) for value in typed]
    elif is_certain and {bool, float} <= {*map(kind_of, typed)} and str not in map(kind_of, typed):
        raise NotKnown(CONVERSION)
    elif hidden or len({*map(kind_of, typed)}) > 1:
        converted = [value if isinstance(value, str) else untyped(value) for value in typed]
    else:
        converted = typed
    rest = iter(converted)
    return [value if value is None or isinstance(value, Unknown) else next(rest) for value in values]


def untyped(value: Any) -> Any:
    """Return a value whose numbers and booleans may have become strings."""
    if isinstance(value, dict):
        return {key: untyped(item) for key, item in value.items()}
    if isinstance(value, list):
        return (TerraformSet if isinstance(value, TerraformSet) else list)(map(untyped, value))
    return Untyped(string(value)) if isinstance(value, int | float) else value


def are_equal(left: Any, right: Any) -> bool:
    """Compare known values. Raise `NotKnown` if that depends on their types: a list never equals a tuple."""
    # Null, and lazy objects such as resources, equal only themselves.
    if left is None or right is None or isinstance(left, Lazy) or isinstance(right, Lazy):
        return left is right
    if _is_literal(left) and _is_literal(right):
        return identity(left) == identity(right)
    if identity(untyped(left)) != identity(untyped(right)):
        return False
    raise NotKnown(CONVERSION)


def _is_literal(value: Any) -> bool:
    if isinstance(value, Tuple | Object):
        return all(map(_is_literal, value.values() if isinstance(value, Object) else value))
    return kind_of(value) in (str, bool, float)


def kind_of(value: Any) -> type:
    """Return the class of a value. All numbers have the class `float`."""
    return next(
        (kind for kind in (Untyped, str, bool) if isinstance(value, kind)),
        float if isinstance(value, int) else type(value),
    )


def _lists(lists: Sequence[list[Any]], hidden: Sequence[Any], is_certain: bool) -> list[Any]:
    """Convert lists, tuples and sets to one type. Tuples of equal length are converted position by position."""
    kinds, is_even = set(map(type, lists)), len(set(map(len, lists))) == 1
    if kinds == {Tuple} and is_even and not hidden:
        columns = [unified(column, is_certain=is_certain) for column in zip(*lists, strict=True)]
        return [Tuple(column[row] for column in columns) for row in range(len(lists))]
    # A mix of sets and other sequences has a known result only if the others are tuples and the conversion is certain,
    # or if all are empty.
    if TerraformSet in kinds and kinds != {TerraformSet} and (list in kinds or not is_certain) and any(lists):
        raise NotKnown(CONVERSION)
    kind = TerraformSet if TerraformSet in kinds else list
    items = _elements(lists, hidden, is_certain and (not is_even or TerraformSet in kinds))
    return [kind(islice(items, len(original))) for original in lists]


def _maps(maps: Sequence[dict[str, Any]], hidden: Sequence[Any], is_certain: bool) -> list[Any]:
    """Convert maps and objects to one type. Objects with the same attributes are converted attribute by attribute."""
    is_even = len(set(map(frozenset, maps))) == 1
    if is_even and all(isinstance(table, Object) for table in maps):
        columns = {key: unified([*(table[key] for table in maps), *hidden], is_certain=is_certain) for key in maps[0]}
        return [
            (dict if hidden else Object)({key: columns[key][row] for key in table}) for row, table in enumerate(maps)
        ]
    items = _elements(maps, hidden, is_certain and not is_even)
    return [dict(zip(table, items, strict=False)) for table in maps]


def _elements(collections: Sequence[Any], hidden: Sequence[Any], is_certain: bool) -> Any:
    """Return an iterator over the converted elements. An empty collection has an element type that is not tracked."""
    items: list[Any] = []
    for collection in collections:
        items += collection.values() if isinstance(collection, dict) else collection
    has_hidden_type = hidden or any(
        not collection and not isinstance(collection, Tuple | Object) for collection in collections
    )
    return iter(unified([*items, None] if has_hidden_type else items, is_certain=is_certain))
