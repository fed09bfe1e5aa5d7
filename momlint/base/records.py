"""Provides a ``dataclass`` decorator that creates classes faster, to reduce start-up time.

The standard decorator compiles ``__eq__``, ``__hash__`` and ``__repr__`` for every class. This one shares a single
implementation of each and delegates the rest. Type checkers see the standard decorator. This module imports nothing
from momlint.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from dataclasses import dataclass as dataclass  # noqa: PLC0414  exported under its own name
else:
    import dataclasses
    from functools import cache
    from operator import attrgetter
    from reprlib import recursive_repr

    def dataclass(cls=None, /, *, frozen=False, slots=False, eq=True, repr=True):
        """Create a dataclass, supporting the `dataclasses.dataclass` options that momlint uses."""

        def decorate(cls):
            if eq and "__eq__" not in cls.__dict__:
                cls.__eq__ = _equal
                # As in the standard library, mutable instances are unhashable.
                if "__hash__" not in cls.__dict__:
                    cls.__hash__ = _hash if frozen else None
            if repr and "__repr__" not in cls.__dict__:
                cls.__repr__ = _repr
            return dataclasses.dataclass(cls, frozen=frozen, slots=slots, eq=False, repr=False)

        return decorate if cls is None else decorate(cls)

    @cache
    def _values(cls, hashed):
        """Return a getter for the tuple of fields that `cls` compares or, with `hashed`, hashes."""
        names = [
            field.name
            for field in dataclasses.fields(cls)
            if (field.compare if field.hash is None or not hashed else field.hash)
        ]
        if len(names) > 1:
            return attrgetter(*names)
        return (lambda one: (getattr(one, names[0]),)) if names else (lambda one: ())

    def _equal(self, other):
        cls = self.__class__
        if other.__class__ is not cls:
            return NotImplemented
        values = _values(cls, False)
        return values(self) == values(other)

    def _hash(self):
        return hash(_values(self.__class__, True)(self))

    @recursive_repr()
    def _repr(self):
        cls = self.__class__
        parts = [f"{field.name}={getattr(self, field.name)!r}" for field in dataclasses.fields(cls) if field.repr]
        return f"{cls.__qualname__}({', '.join(parts)})"
