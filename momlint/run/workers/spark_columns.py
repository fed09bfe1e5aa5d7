"""Convert results to and from Arrow columns.

``mapInArrow`` does not cast, so workers must yield exactly the declared schema. The schema and both conversions are
therefore derived from the result dataclass, and new fields are included automatically.

=====================================  ==============================================
Python                                 Arrow
=====================================  ==============================================
``str``, an enumeration of ``str``     ``string`` (see `escaped`)
``int``, ``float``, ``bool``           ``int64``, ``double``, ``bool``
``bytes``                              ``binary``
``X | None``                           the same as X, null
another union of plain values          ``string``, JSON in it
``Any``                                the same
``list``, ``tuple[X, ...]``, Sequence  ``list<X>``
``set``, ``frozenset``, Collection     ``list<X>``
``tuple[A, B]``                        ``struct<f0: A, f1: B>``
``dict[K, V]``                         ``list<struct<key: K, value: V>>``, in its order
dataclass, NamedTuple                  ``struct``, field by field
``NDArray[np.int64]``, ``int32``       ``list<int64>``, ``list<int32>``
=====================================  ==============================================
"""

from __future__ import annotations

import enum
import json
import re
import types
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields, is_dataclass
from functools import cache, partial
from itertools import accumulate, chain, pairwise
from operator import attrgetter, itemgetter
from typing import Any, Literal, NamedTuple, Union, get_args, get_origin, get_type_hints

import numpy as np
import pyarrow as pa

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.base.phrasing import Phrase
from momlint.findings.routes import BlockingLink, DetailedRoutes, FilterRule, PackedRoutes, RoutePart, RouteSet

#: The column with the number of the unit.
UNIT = "unit"

#: Lone surrogates, and the escape character that marks them.
_ODD = re.compile("[\ud800-\udfff\x10]")
_ESCAPE = re.compile("\x10([0-9a-f]{4})")


def escaped(text: str) -> str:
    """Escape lone surrogates, which come from non-UTF-8 file names, so that `text` can be encoded as UTF-8."""
    return _ODD.sub(lambda match: f"\x10{ord(match[0]):04x}", text)


def unescaped(text: str) -> str:
    """Restore the text that `escaped` encoded."""
    return _ESCAPE.sub(lambda match: chr(int(match[1], 16)), text)


class ArrowColumn(NamedTuple):
    """An Arrow type, with the functions that convert a whole column of Python values to an array and back."""

    type: pa.DataType
    write: Callable[[Sequence[Any]], pa.Array]
    read: Callable[[pa.Array], list[Any]]


def schema(result: type[Any]) -> pa.Schema:
    """Return the schema for a dataclass: `UNIT` (int64), then one column per field. No field may be named `unit`."""
    return pa.schema([pa.field(UNIT, pa.int64()), *(pa.field(name, column.type) for name, column in _fields(result))])


def batch(result: type[Any], rows: Sequence[tuple[int, Any]]) -> pa.RecordBatch:
    """Convert (unit, result) pairs to a record batch."""
    arrays = [pa.array([unit for unit, _ in rows], pa.int64())]
    arrays += [column.write([getattr(value, name) for _, value in rows]) for name, column in _fields(result)]
    return pa.RecordBatch.from_arrays(arrays, schema=schema(result))


def rows(result: type[Any], table: pa.Table) -> Iterator[tuple[int, Any]]:
    """Yield the (unit, result) pairs of a table. Raise `ValueError` if its schema does not match."""
    if not table.schema.equals(schema(result)):
        raise ValueError(f"the columns do not match {result.__name__}: {table.schema}")
    for part in table.to_batches():
        fields = (column.read(part.column(name)) for name, column in _fields(result))
        yield from zip(part.column(UNIT).to_pylist(), map(result, *fields), strict=True)


def _columns(result: type[Any]) -> tuple[tuple[str, ArrowColumn], ...]:
    hints = get_type_hints(result)
    return tuple((name, column_of(hints[name])) for name in _names(result))


#: The cached columns of a result type. The annotation is needed because mypy treats ``type[Any]`` as unhashable.
_fields: Callable[[Any], tuple[tuple[str, ArrowColumn], ...]] = cache(_columns)


def _names(kind: type[Any]) -> tuple[str, ...]:
    """Return the fields that workers send. Those that only the driver sets must be the last ones of their class."""
    if not is_dataclass(kind):
        names: tuple[str, ...] = kind._fields
        return names
    return tuple(field.name for field in fields(kind) if not field.metadata.get("is_set_by_driver"))


@cache
def column_of(kind: Any) -> ArrowColumn:
    """Return the Arrow column for a Python type. Raise `TypeError` if the type is unsupported."""
    origin, arguments = get_origin(kind), get_args(kind)
    if kind is str or origin is Literal:
        return _TEXT
    if kind in _SCALARS:
        return ArrowColumn(_SCALARS[kind], partial(pa.array, type=_SCALARS[kind]), _values)
    if as_json := _json_column(kind):
        return as_json
    if arguments == (Phrase, str, type(None)):
        return _optional(column_of(Phrase | str))
    if arguments[:1] == (SourceLines,):
        return _converted(column_of(tuple[list[str], list[tuple[int, int]], list[str]]), _lines_data, _lines_from_data)
    if origin in {Union, types.UnionType} and len(arguments) == 2 and arguments[1] is type(None):
        return _optional(column_of(arguments[0]))
    if origin in {Union, types.UnionType}:
        # Plain values of several types, as in a finding's data.
        return _converted(_TEXT, json.dumps, _from_json)
    if origin is np.ndarray:
        return _arrays(np.dtype(get_args(arguments[1])[0]))
    if origin is tuple and arguments[-1] is not Ellipsis:
        return _struct({f"f{index}": column_of(part) for index, part in enumerate(arguments)})
    if origin in {list, tuple, set, frozenset, Sequence, Collection}:
        return _sequence(column_of(arguments[0]), tuple if origin in {Sequence, Collection} else origin)
    if origin in {dict, Mapping}:
        items = _sequence(_struct({"key": column_of(arguments[0]), "value": column_of(arguments[1])}), dict)
        return items._replace(write=lambda values: items.write([value.items() for value in values]))
    if isinstance(kind, type) and issubclass(kind, enum.StrEnum):
        return _converted(_TEXT, str, kind)
    if isinstance(kind, type) and (is_dataclass(kind) or hasattr(kind, "_fields")):
        return _struct(dict(_fields(kind)), kind)
    raise TypeError(f"{kind} has no Arrow type")


def _json_column(kind: Any) -> ArrowColumn | None:
    """Return the column of a type that has its own encoding in JSON, or None for any other type."""
    arguments = get_args(kind)
    if kind is Any:
        # Such values are only ever output as JSON.
        return _converted(_TEXT, json.dumps, json.loads)
    if arguments == (Phrase, str):
        return _converted(_TEXT, lambda text: json.dumps(_phrase_data(text)), _phrase_from_json)
    if get_origin(kind) is Sequence and RouteSet in (arguments[0], *get_args(arguments[0])):
        return _converted(_TEXT, _routes_to_json, _routes_from_json)
    return None


def _values(array: pa.Array) -> list[Any]:
    values: list[Any] = array.to_numpy(zero_copy_only=False).tolist()
    return values


def _converted(inner: ArrowColumn, write: Callable[[Any], Any], read: Callable[[Any], Any]) -> ArrowColumn:
    """Return a column that stores values as `inner` does, converting each one with `write` and `read`."""
    return ArrowColumn(
        inner.type, lambda values: inner.write([*map(write, values)]), lambda array: [*map(read, inner.read(array))]
    )


_TEXT = _converted(ArrowColumn(pa.string(), partial(pa.array, type=pa.string()), _values), escaped, unescaped)
_SCALARS = {int: pa.int64(), float: pa.float64(), bool: pa.bool_(), bytes: pa.binary()}


def _from_json(text: str) -> Any:
    value = json.loads(text)
    return tuple(value) if isinstance(value, list) else value


def _phrase_data(value: Any) -> Any:
    """Return a message or one of its fields as JSON data that keeps the reason and fields of each phrase."""
    if isinstance(value, Phrase):
        fields = [[name, _phrase_data(field)] for name, field in value.fields.items()]
        return {"text": value[:], "reason": value.reason, "fields": fields, "recorded": value.recorded}
    if isinstance(value, tuple):
        return [*map(_phrase_data, value)]
    return value if isinstance(value, str | int | float) else format(value)


def _phrase_from_json(text: str) -> Any:
    def restored(data: Mapping[str, Any]) -> Phrase:
        fields = {name: tuple(field) if isinstance(field, list) else field for name, field in data["fields"]}
        return Phrase(data["text"], data["reason"], fields, data["recorded"])

    return json.loads(text, object_hook=restored)


def _lines_data(lines: Sequence[str]) -> tuple[Sequence[str], set[tuple[int, int]], set[str]]:
    """Return the lines of a file with its credentials, which the driver must mask."""
    credentials = credentials_of(lines)
    return lines, credentials.ranges, credentials.values


def _lines_from_data(data: tuple[list[str], list[tuple[int, int]], list[str]]) -> Sequence[str]:
    lines, ranges, values = data
    return SourceLines(lines, FileCredentials(ranges, values)) if lines or ranges or values else ()


def _routes_to_json(parts: Sequence[RoutePart]) -> str:
    """Encode the routes of a finding. A bit set can exceed 64 bits, and the parts share their lists of brokers."""
    numbers: dict[int, int] = {}
    lists: list[list[str]] = []
    items: list[tuple[object, ...]] = []
    blocked: list[object] = []
    for given in parts:
        part = given.routes if isinstance(given, DetailedRoutes) else given
        if not isinstance(part, RouteSet | PackedRoutes):
            blocked.append(part)
            continue
        if id(part.brokers) not in numbers:
            numbers[id(part.brokers)] = len(lists)
            lists.append([*part.brokers])
        number = numbers[id(part.brokers)]
        if isinstance(part, RouteSet):
            detail = (given.scenario, given.subset and given.subset.data()) if isinstance(given, DetailedRoutes) else ()
            items.append((number, f"{part.publishers:x}", part.topic, part.subscriber, part.has_old_topic, *detail))
        else:
            items.append((number, part.pairs.hex()))
    return json.dumps([lists, items, blocked])


def _routes_from_json(text: str) -> tuple[RoutePart, ...]:
    lists, items, blocked = json.loads(text)
    brokers = [tuple(names) for names in lists]
    parts: list[RoutePart] = []
    for number, digits, *rest in items:
        if not rest:
            parts.append(PackedRoutes(bytes.fromhex(digits), brokers[number]))
            continue
        topic, subscriber, has_old_topic, *detail = rest
        routes = RouteSet(topic, subscriber, int(digits, 16), brokers[number], has_old_topic)
        parts.append(_detailed(routes, *detail) if detail else routes)
    if blocked:
        from momlint.rules.bridged.deliveries.undelivered import BlockedTopics

        for (topic, arriving, sender, receiver, rules), syntax, cause in blocked:
            link = BlockingLink(topic, arriving, sender, receiver, tuple(FilterRule(*rule) for rule in rules))
            parts.append(BlockedTopics(link, syntax, cause))
    return tuple(parts)


def _detailed(routes: RouteSet, scenario: str, subset: Any) -> DetailedRoutes:
    from momlint.model.bridged.topic_subsets import TopicSubset

    return DetailedRoutes(routes, subset and TopicSubset.from_data(subset), scenario)


def _optional(inner: ArrowColumn) -> ArrowColumn:
    """Return the column of ``X | None``, given that of X."""

    def write(values: Sequence[Any]) -> pa.Array:
        absent = np.array([value is None for value in values], np.bool_)
        present = inner.write([value for value in values if value is not None])
        return present.take(pa.array(np.cumsum(~absent) - 1, mask=absent))

    def read(array: pa.Array) -> list[Any]:
        present = iter(inner.read(array.drop_null()))
        return [next(present) if is_valid else None for is_valid in _values(array.is_valid())]

    return ArrowColumn(inner.type, write, read)


def _lists(lengths: Iterable[int], items: pa.Array) -> pa.Array:
    """Split a flat array into an array of lists with the given lengths."""
    return pa.ListArray.from_arrays(pa.array([0, *accumulate(lengths)], pa.int32()), items)


def _slices(array: pa.Array, items: Any) -> Iterator[Any]:
    """Split `items` into slices that are as long as the lists of `array`."""
    return (items[begin:end] for begin, end in pairwise([0, *accumulate(_values(array.value_lengths()))]))


def _sequence(inner: ArrowColumn, make: Callable[[Iterable[Any]], Any]) -> ArrowColumn:
    """Return the column of a collection, given that of its items. `make` rebuilds the collection."""

    def write(values: Sequence[Any]) -> pa.Array:
        lists = [*map(list, values)]
        return _lists(map(len, lists), inner.write([*chain.from_iterable(lists)]))

    return ArrowColumn(
        pa.list_(inner.type), write, lambda array: [*map(make, _slices(array, inner.read(array.flatten())))]
    )


def _arrays(dtype: np.dtype[Any]) -> ArrowColumn:
    """Return the column of one-dimensional numpy arrays."""
    item = pa.from_numpy_dtype(dtype)
    return ArrowColumn(
        pa.list_(item),
        lambda values: _lists(map(len, values), pa.array(np.concatenate([np.zeros(0, dtype), *values]), item)),
        lambda array: [*_slices(array, array.flatten().to_numpy())],
    )


def _struct(columns: Mapping[str, ArrowColumn], record: type[Any] | None = None) -> ArrowColumn:
    """Return the column of a dataclass or named tuple, or of a plain tuple if `record` is None."""
    kind = pa.struct([pa.field(name, column.type) for name, column in columns.items()])
    getters = [itemgetter(index) if record is None else attrgetter(name) for index, name in enumerate(columns)]

    def write(values: Sequence[Any]) -> pa.Array:
        arrays = [column.write([*map(get, values)]) for get, column in zip(getters, columns.values(), strict=True)]
        return pa.StructArray.from_arrays(arrays, fields=list(kind))

    def read(array: pa.Array) -> list[Any]:
        fields = [column.read(array.field(name)) for name, column in columns.items()]
        return [*(zip(*fields, strict=True) if record is None else map(record, *fields))]

    return ArrowColumn(kind, write, read)
