"""Terraform's values: None, booleans, numbers, strings, lists, dictionaries and the classes below.

`Unknown` stands for a value that the repository does not determine. The conversion functions, such as `string` and
`number`, raise `NotKnown` for it, and `EvaluationFailure` for a value of the wrong type. A `Guard` is a condition on
unknown values.

`unified` converts values to a common type, as Terraform does for a collection's elements and a condition's results. For
example, ``tolist([1, "a"])`` gives ``["1", "a"]``. momlint does not track types. Where the result depends on one, a
number or boolean becomes `Untyped`. During that conversion, `typed` values show their type, while `hidden` values are
null or unknown and may have any type.
"""

from __future__ import annotations

import math
import re
from abc import abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import count, islice
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.conditions import Guard, digest
from momlint.readers.formats.strings import LocatedString, inserted, placeholder
from momlint.source.values import YAML_BOOLEANS, Invalid, Scalar, Table, Value

CONVERSION = "a type conversion"

#: Limits of one root module. A step evaluates one expression, or produces one element or 100 characters.
MAX_STEPS = 1_000_000
MAX_DEPTH = 100
_MAX_SYMBOL = 100
#: Numbers the unknown values that have no origin.
_ANONYMOUS = count()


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


class EvaluationFailure(Exception):
    """An error that Terraform would report too, and that ``try`` catches."""


class MissingInput(EvaluationFailure):
    """An error that may not occur in the real run, because a step before it can create the file."""


class NotKnown(Exception):
    """Stops an operation that needs the unknown value `name`. If that is no operand, the operation may be an error.

    `operand` is that value, and `origin` becomes the `Unknown.origin` of the result.
    """

    def __init__(self, name: str, *, is_operand: bool = False, operand: Any = None) -> None:
        super().__init__(name)
        self.name, self.is_operand, self.operand = name, is_operand, operand
        self.origin: tuple[Any, ...] = ()


class GuardedEntry(NamedTuple):
    """An element that a collection has under a guard. `key` is None if its position in a list is unknown.

    A sample stands for each of an unknown number of elements. If it `is_uniform`, they do not depend on their keys.
    """

    guard: Guard
    key: Any
    value: Any
    is_sample: bool = False
    is_uniform: bool = False


@dataclass(frozen=True)
class Unknown:
    """A value that depends on `name`. If it `is_reference`, it is the value of `name` itself."""

    name: str
    is_reference: bool = False
    #: The name and the operands of the operation that gave it.
    origin: tuple[Any, ...] = field(default=(), compare=False, repr=False)
    #: Whether it is a string that is not empty, such as an ARN.
    is_filled: bool = field(default=False, compare=False, repr=False)
    #: The values that an unknown condition chooses from. In any other case, the evaluation is an error.
    alternatives: tuple[tuple[Guard, Any], ...] = field(default=(), compare=False, repr=False)
    #: The elements of a collection, its class if that is known, and its length if another unknown value gives it.
    entries: tuple[GuardedEntry, ...] = field(default=(), compare=False, repr=False)
    shape: type | None = field(default=None, compare=False, repr=False)
    size: Unknown | None = field(default=None, compare=False, repr=False)

    @cached_property
    def symbol(self) -> str:
        """Return a name that only equal values share."""
        if self.is_reference:
            return self.name
        match self.origin:
            case ("[]", table, str(key)) if is_known(key) and re.fullmatch(r"[\w-]+", key):
                written = f"{symbol_of(table)}.{key}"
            case ("[]", table, key):
                written = f"{symbol_of(table)}[{symbol_of(key)}]"
            case (word,):
                written = word
            case (operation, *operands):
                written = f"{_word(operation)}({','.join(map(symbol_of, operands))})"
            case _ if self.alternatives or self.entries:
                parts = [(guard, *map(symbol_of, values)) for guard, *values in self.alternatives or self.entries]
                written = f"{_word(self.name)}~{digest(repr(parts))}"
            case _:
                written = f"{_word(self.name)}~{next(_ANONYMOUS)}"
        return written if len(written) <= _MAX_SYMBOL else f"{_word(self.name)}~{digest(written)}"


def _word(name: str) -> str:
    return name if re.fullmatch(r"[\w.-]{1,60}", name) else digest(name)


def symbol_of(value: Any) -> str:
    """Return a name that only equal values share. It does not show a string, which may be a secret."""
    if isinstance(value, Unknown):
        return value.symbol
    if isinstance(value, LocatedString) and value.unknown:
        whole = re.fullmatch(r"\$\{([^{}]*)\}", value.exact or value)
        return whole[1] if whole else f"~{digest(value.exact or value)}"
    if isinstance(value, Lazy):
        return f"~{digest(getattr(value, 'address', None) or str(id(value)))}"
    if isinstance(value, dict):
        return f"~{digest(repr([(key, symbol_of(item)) for key, item in value.items()]))}"
    if isinstance(value, list | tuple):
        return f"~{digest(repr([*map(symbol_of, value), isinstance(value, TerraformSet)]))}"
    return f"~{digest(repr(str(value)))}" if isinstance(value, str) else f"~{value}"


class Lazy(Mapping[str, Any]):
    """An object whose attributes are evaluated on first use, such as a resource."""

    @abstractmethod
    def names(self) -> Iterable[str]:
        """Return the names of the declared attributes."""

    def __iter__(self) -> Iterator[str]:
        return iter(self.names())

    def __bool__(self) -> bool:
        return True

    def __len__(self) -> int:
        return len(list(self.names()))


class Opaque(Lazy):
    """An object whose attributes are all references that start with its `address`."""

    address: str

    def __eq__(self, other: object) -> bool:
        return self is other

    def __hash__(self) -> int:
        return id(self)


class Tuple(list[Any]):
    """A tuple. A plain list may be a list or a tuple."""


class Object(dict[str, Any]):
    """An object. A plain dictionary may be a map or an object."""


class Untyped(str):
    """A number or boolean that Terraform may have converted to this string."""


class TerraformSet(list[Any]):
    """A set, in Terraform's order of iteration. Raises `NotKnown` if its size or order is unknown."""

    def __init__(self, items: Iterable[Any]) -> None:
        super().__init__(items)
        if len(self) > 1 and any(isinstance(present(item), Untyped) for item in self):
            raise NotKnown("a type conversion")
        self[:] = sorted(distinct(self), key=_rank)


def _rank(item: Any) -> tuple[int, Any]:
    if isinstance(item, int | float):
        return 0, item
    if isinstance(item, str):
        return 1, item
    return 2, _digest(item)


def _digest(value: Any) -> str:
    """Return the text by which Terraform sorts the collections in a set."""
    if isinstance(value, dict):
        closer = ">" if type(value) is Object else "}"
        return "<" + "".join(f"{key}:{_digest(value[key])};" for key in sorted(value)) + closer
    if isinstance(value, list):
        closer = ">" if type(value) is Tuple else "]"
        return "[" + "".join(f"{_digest(item)};" for item in value) + closer
    if isinstance(value, str):
        return f'"{value}"'
    return "~" if value is None or isinstance(value, Lazy) else str(value)


class EvaluationBudget:
    """Counts the work for one root module."""

    def __init__(self) -> None:
        self.steps = 0
        self.depth = 0
        #: The steps for the cases of unknown conditions. They have their own limit, beyond which no case is tried.
        self.case_steps = 0

    def spend(self, steps: int, at: Scalar) -> None:
        """Count steps. Raise `Invalid` beyond a limit."""
        self.steps += steps
        if self.steps > MAX_STEPS:
            raise Invalid(at, phrase("evaluation-step-limit", limit=MAX_STEPS))
        if self.depth > MAX_DEPTH:
            raise Invalid(at, phrase("references-too-deep", limit=MAX_DEPTH))

    def spend_on(self, value: Any, at: Scalar) -> None:
        """Count the size of a new value. A shared element counts each time, because later operations visit it."""
        level = [value]
        for _ in range(MAX_DEPTH):
            inner: list[Any] = []
            for member in level:
                if isinstance(member, list | dict):
                    self.spend(len(member), at)
                    inner += member.values() if isinstance(member, dict) else member
                elif isinstance(member, str):
                    self.spend(len(member) // 100 + len(getattr(member, "pieces", ())) // 4, at)
            if not (level := inner):
                return
        raise Invalid(at, phrase("value-too-deep", limit=MAX_DEPTH))


def present(value: Any) -> Any:
    """Return a value whose type is known. It may contain unknown parts."""
    if isinstance(value, Unknown):
        raise NotKnown(value.name, is_operand=True, operand=value)
    return value


def known(value: Any) -> Any:
    """Return a value that has no unknown part."""
    if isinstance(value, LocatedString) and value.unknown:
        raise NotKnown(value.unknown, is_operand=True, operand=value)
    if isinstance(value, list | dict):
        items = value.values() if isinstance(value, dict) else value
        for item in items:
            known(item)
    return present(value)


def is_known(value: Any) -> bool:
    """Return whether a value has no unknown part."""
    if isinstance(value, list | dict):
        return all(map(is_known, value.values() if isinstance(value, dict) else value))
    return not (isinstance(value, Unknown) or (isinstance(value, LocatedString) and value.unknown))


def string(value: Any) -> str:
    """Convert a known value to a string."""
    if isinstance(known(value), str):
        return value  # type: ignore[no-any-return]
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int | float):
        if not re.fullmatch(r"-?(?:[0-9]+|[0-9.]{1,14})", written := str(number(value))):
            raise NotKnown("a fraction")  # Terraform calculates with more digits.
        return written
    raise EvaluationFailure(phrase("string-required"))


def text(value: Any, at: Scalar) -> LocatedString:
    """Convert a value that is inserted at `at` to a string. An unknown value becomes a placeholder."""
    if isinstance(value, Unknown):
        return placeholder(value.name, at).with_exact(f"${{{value.symbol}}}")
    return inserted(value if isinstance(value, str) else string(value), at)


def number(value: Any) -> float:
    """Convert a known value to a number. A whole number has the type `int`."""
    if isinstance(known(value), str) and re.fullmatch(r"-?(?:[0-9]{1,30}|[0-9]{1,8}\.[0-9]{1,6})", value):
        value = float(value) if "." in value else int(value)
    if isinstance(value, str) and re.fullmatch(r"(?i)[+-]?(?:inf|[0-9.]+(?:[ep][+-]?[0-9]+)?)", value):
        raise NotKnown("a number in another notation")
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise EvaluationFailure(phrase("number-required"))
    if abs(value) > (1e100 if isinstance(value, int) else 2**53) or math.isnan(value):
        raise NotKnown("a large number")
    return int(value) if value == int(value) else value


def boolean(value: Any) -> bool:
    """Convert a known value to a boolean."""
    if isinstance(known(value), bool) or value in ("true", "false", "1", "0"):
        if isinstance(value, Untyped) and value.isdigit():
            raise NotKnown("a type conversion")
        return value in (True, "true", "1")
    raise EvaluationFailure(phrase("boolean-required"))


def whole(value: Any) -> int:
    """Convert a known value to a whole number. Functions differ in how they treat a fraction."""
    result = number(value)
    if not isinstance(result, int):
        raise NotKnown("a fraction")
    return result


def ascii_string(value: Any) -> str:
    """Convert a known value to a string in which Python and Terraform agree on characters and their case."""
    if not string(value).isascii() or "\r\n" in string(value):
        raise NotKnown("a string that is not ASCII")
    return string(value)


def sequence(value: Any) -> list[Any]:
    """Return a list or set."""
    if not isinstance(present(value), list):
        raise EvaluationFailure(phrase("list-required"))
    return list(value)


def mapping(value: Any) -> Mapping[str, Any]:
    """Return a map or object."""
    present(value)
    if not isinstance(value, Mapping):
        raise EvaluationFailure(phrase("map-required"))
    return value


def members(value: Any) -> list[Any]:
    """Return the elements of a list or dictionary. Any other value counts as a list of one."""
    if isinstance(value, dict):
        return list(value.values())
    return value if isinstance(value, list) else [value]


def entries(value: Any) -> list[tuple[Any, Any]]:
    """Return the keys and elements of a collection, in the order of a ``for`` expression."""
    if isinstance(value, Mapping):
        return [(key, value[key]) for key in sorted(value)]
    return [(item if isinstance(value, TerraformSet) else index, item) for index, item in enumerate(sequence(value))]


def identity(value: Any) -> object:
    """Return a hashable form of a value. Equal values have equal forms."""
    if isinstance(value, dict):
        return frozenset((key, identity(item)) for key, item in value.items())
    if isinstance(value, list):
        return tuple(map(identity, value))
    if isinstance(value, Unknown) or (isinstance(value, LocatedString) and value.unknown):
        return Unknown, symbol_of(value)
    return id(value) if isinstance(value, Lazy) else (type(value) is bool, value)


def distinct(items: Iterable[Any]) -> list[Any]:
    """Remove repeated elements."""
    return list({identity(item): item for item in items}.values())


def from_document(value: Value) -> Any:
    """Convert parsed JSON or YAML."""
    if isinstance(value, Table):
        return Object({key: from_document(item) for key, item in value.items()})
    if isinstance(value, list):
        return Tuple(map(from_document, value))
    if value is None:
        return None
    if value.plain and value.value.lower() in YAML_BOOLEANS:
        return YAML_BOOLEANS[value.value.lower()]
    if value.plain and re.fullmatch(r"-?(?:0|[1-9][0-9]{0,30})|-?[0-9]{1,8}\.[0-9]{1,6}", value.value):
        return number(value.value)
    if value.plain and re.fullmatch(
        r"(?i)[yn]|[+-]?(?:\.?[0-9][0-9a-fox_]*(?:\.[0-9_]*)?(?:e[+-]?[0-9]+)?|\.inf|\.nan)|[0-9]{4}-[0-9].*",
        value.value,
    ):
        return Unknown("a YAML value in another notation")
    return value.value


def to_scalar(value: Any, at: Scalar) -> Scalar:
    """Convert a primitive value of the expression `at`. A string that is written inside it keeps its location."""
    pieces = value.pieces if isinstance(value, LocatedString) else ()
    if pieces and all(piece.source is at.source and at.start <= piece.start <= at.end for piece in pieces):
        if len(pieces) == 1:
            return pieces[0]
        at = at._replace(start=min(piece.start for piece in pieces), end=max(piece.end for piece in pieces))
    return at.with_value(str(text(value, at)))._replace(plain=isinstance(value, int | float))


def to_document(value: Any, at: Scalar) -> Value:
    """Convert the value of the expression `at` to a JSON body. Null entries are omitted."""
    if isinstance(value, dict):
        table = Table()
        for key, item in value.items():
            if item is not None:
                place = to_scalar(key, at)
                is_literal = isinstance(item, dict | list) or to_scalar(item, at).start != at.start
                table.put(place, to_document(item, at if is_literal else place))
        return table
    if isinstance(value, list):
        return [to_document(item, at) for item in value]
    return None if value is None else to_scalar(value, at)
