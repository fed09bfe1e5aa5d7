"""Computes digests of parsed input, so that the cache can tell whether a deployment has changed.

One reader may read the files of many deployments together. Only its result shows which of them an edit affects.

A method ``fingerprinted`` can return the attributes that count. The others are caches, or play no part in a check.
"""

from __future__ import annotations

import enum
import re
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from hashlib import blake2b
from types import BuiltinFunctionType, FunctionType, MappingProxyType, MethodType
from typing import Any, NamedTuple

from momlint.base.access import Access
from momlint.base.recording import Recording
from momlint.base.tracing import UNREPEATABLE, Query, StepTrace

#: A larger value has no fingerprint, because computing it could take longer than the check.
MAX_PARTS = 500_000

_LITERALS = frozenset((str, int, float, bool, bytes, type(None), range))


class _Opaque(Exception):
    """A value is too large, or has a state that Python cannot inspect."""


def fingerprint(value: object) -> str | None:
    """Return a digest that is equal in all runs for values with the same structure and content, or None."""
    try:
        return _Walk().digest(value)
    except (_Opaque, RecursionError):
        return None


class Inventory(NamedTuple):
    """The fingerprint of a value, and what it contains. Values with equal digests list it in the same order."""

    digest: str
    objects: list[object]
    strings: list[str]


def inventory_of(value: object) -> Inventory | None:
    """Return the inventory of a value, or None if it has no fingerprint."""
    walk = _Walk()
    try:
        digest = walk.digest(value)
    except (_Opaque, RecursionError):
        return None
    texts = (part.decode(errors="replace") if isinstance(part, bytes) else part for part in walk.parts)
    return Inventory(digest, walk.objects, [text for text in texts if isinstance(text, str)])


@contextmanager
def traced(queries: set[Query]) -> Iterator[None]:
    """Run the block as a step of its own, and add its queries to `queries`. A run without a cache traces nothing."""
    if Recording.running is None:
        queries.add(UNREPEATABLE)
        yield
        return
    trace = StepTrace(fingerprint)
    try:
        with trace.active():
            yield
    finally:
        queries |= trace.queries


class _Walk:
    """Flattens a value to literals. An object that occurs again becomes the number of its first occurrence."""

    def __init__(self) -> None:
        self.parts: list[object] = []
        self.objects: list[object] = []
        #: By id, the number of each mutable object. `objects` keeps its id from being reused.
        self._seen: dict[int, int] = {}

    def digest(self, value: object) -> str:
        self._add((value,))
        return blake2b(ascii(self.parts).encode(), digest_size=16).hexdigest()

    def _add(self, values: Iterable[object]) -> None:
        parts = self.parts
        for value in values:
            kind: type = type(value)
            if kind in _LITERALS:
                parts.append(value)
                continue
            if not isinstance(value, tuple | frozenset | str):
                if id(value) in self._seen:
                    # A list marks a back-reference.
                    parts.append([self._seen[id(value)]])
                    continue
                self._seen[id(value)] = len(self._seen)
            self.objects.append(value)
            label, contents_of = _reader_of(kind)
            parts.append(label)
            self._add(contents_of(value))
            parts.append(())  # The end of the contents.
        if len(parts) > MAX_PARTS:
            raise _Opaque


@cache
def _reader_of(kind: type) -> tuple[tuple[str], Callable[[Any], Iterable[object]]]:
    """Return the label of a class, and the function that lists the contents of an instance."""
    name = f"{kind.__module__}.{kind.__qualname__}"
    if "fingerprinted" in vars(kind):
        return (name,), vars(kind)["fingerprinted"]
    if issubclass(kind, enum.Enum | re.Pattern | type | BuiltinFunctionType):
        return (name,), _constant
    if kind in _CONTENTS:
        return (name,), _CONTENTS[kind]
    bases = [base for base in kind.__mro__ if base in _CONTENTS]
    slots = [slot for base in kind.__mro__ for slot in _slots_of(base) if not slot.startswith("__")]
    if not bases and not name.startswith("momlint."):
        raise _Opaque
    if issubclass(kind, tuple) and not kind.__dictoffset__:
        return (name,), iter
    return (name,), partial(_state, _CONTENTS[bases[0]] if bases else None, slots)


def _slots_of(kind: type) -> Iterable[str]:
    slots: str | Iterable[str] = vars(kind).get("__slots__", ())
    return [slots] if isinstance(slots, str) else slots


def _attributes(names: Iterable[str], value: object) -> list[object]:
    return [getattr(value, name, None) for name in names]


def _state(inherited: Callable[[Any], Iterable[object]] | None, slots: Iterable[str], value: object) -> list[object]:
    """Return an object's slots, the contents of its built-in base class (`inherited`) and its attributes."""
    state = _attributes(slots, value)
    if inherited is not None:
        state += inherited(value)
    if hasattr(value, "__dict__"):
        state += sorted(vars(value).items())
    return state


def _constant(value: Any) -> list[object]:
    if isinstance(value, re.Pattern):
        return [value.pattern, value.flags]
    if isinstance(value, BuiltinFunctionType):
        return [value.__qualname__, value.__self__]
    return [repr(value)]


def _members(members: Iterable[object]) -> list[str]:
    """Return the members of a set in an order that does not depend on the seed of `hash`."""
    return sorted(ascii(member) if type(member) in _LITERALS else _Walk().digest(member) for member in members)


def _function(function: FunctionType) -> list[object]:
    """Identify a function by its name, source line, defaults and captured variables."""
    try:
        captured = [cell.cell_contents for cell in function.__closure__ or ()]
    except ValueError as error:  # A cell is empty.
        raise _Opaque from error
    code = function.__code__
    return [function.__module__, code.co_qualname, code.co_firstlineno, function.__defaults__, *captured]


#: The function that lists the contents of each supported class.
_CONTENTS: dict[type, Callable[[Any], Iterable[object]]] = {
    tuple: iter,
    list: iter,
    deque: iter,
    set: _members,
    frozenset: _members,
    dict: dict.items,
    MappingProxyType: MappingProxyType.items,
    str: lambda text: [str.__getitem__(text, slice(None))],
    int: lambda number: [int(number)],
    FunctionType: _function,
    MethodType: lambda method: [method.__func__, method.__self__],
    partial: lambda call: [call.func, call.args, call.keywords],
    Access: Access.settings,
}
