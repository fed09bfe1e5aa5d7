"""Pack colour and broker ids into single integers for fast sorting, joining and set operations.

All path queries and results use these encodings. With n brokers:

==========  =====================================  =====================================================
name        number                                 meaning
==========  =====================================  =====================================================
``key``     ``(colour * n + dest) * n + loc``      the routing entry at loc for dest in a colour; for
                                                   a failed delivery, loc is the source
``cell``    ``dest * n + loc``                     a base entry, and its index in ``base.ravel()``
``column``  ``colour * n + dest``                  all next hops of a colour for one destination
``pair``    ``source * n + dest``                  a source and a destination, in that order; also a broker
                                                   and a neighbour, or a broker and a route's destination
==========  =====================================  =====================================================

Sorting keys groups them by colour and then by column. The certificate checker does not use this module, because it
must share no code with the engines.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar, overload

import numpy as np
from numpy.typing import NDArray

#: A plain number, or an array of any shape.
N = TypeVar("N", int, NDArray[np.int64])
#: An integer or an integer array. Arrays are widened to int64, and integers are broadcast.
Numbers: TypeAlias = "int | NDArray[np.integer[Any]]"


@dataclass(frozen=True, slots=True)
class Packing:
    """Packs two integers as ``first * width + second``, where `second` is less than `width`.

    Integer arrays of any shape pack to int64 arrays. Two plain integers pack to a plain integer.
    """

    width: int

    @overload
    def pack(self, first: int, second: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def pack(self, first: Numbers, second: Numbers) -> NDArray[np.int64]: ...
    def pack(self, first: Numbers, second: Numbers) -> Any:
        """Pack two values as ``first * width + second``."""
        return _wide(first) * self.width + _wide(second)

    def split(self, packed: N) -> tuple[N, N]:
        """Unpack a value into its two components."""
        return _divided(packed, self.width)

    def first(self, packed: N) -> N:
        """Return the first component of a packed value."""
        return packed // (self.width or 1)

    def second(self, packed: N) -> N:
        """Return the second component of a packed value."""
        return _divided(packed, self.width)[1]


def marked(mask: NDArray[np.bool_]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the rows and columns of the true cells of a matrix. This is a faster ``np.nonzero`` if they are few."""
    return Packing(mask.shape[1]).split(np.flatnonzero(mask))


@dataclass(frozen=True, slots=True)
class Keys:
    """Packs colour, destination and broker ids into integer keys, and unpacks them. Accepts integers or arrays."""

    n: int

    @property
    def cells(self) -> int:
        """Return the number of (destination, broker) combinations in one colour."""
        return self.n * self.n

    # -- keys ------------------------------------------------------------------------------------------------------

    @overload
    def pack(self, colour: int, dest: int, loc: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def pack(self, colour: Numbers, dest: Numbers, loc: Numbers) -> NDArray[np.int64]: ...
    def pack(self, colour: Numbers, dest: Numbers, loc: Numbers) -> Any:
        """Pack a colour, a destination and a broker into one integer."""
        return (_wide(colour) * self.n + _wide(dest)) * self.n + _wide(loc)

    def split(self, key: N) -> tuple[N, N, N]:
        """Unpack a routing entry's integer id into its colour, destination and broker."""
        rest, loc = _divided(key, self.n)
        colour, dest = _divided(rest, self.n)
        return colour, dest, loc

    @overload
    def in_colour(self, colour: int, cell: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def in_colour(self, colour: Numbers, cell: Numbers) -> NDArray[np.int64]: ...
    def in_colour(self, colour: Numbers, cell: Numbers) -> Any:
        """Combine a colour and a packed (destination, broker) into one integer."""
        return _wide(colour) * self.cells + _wide(cell)

    @overload
    def in_column(self, column: int, loc: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def in_column(self, column: Numbers, loc: Numbers) -> NDArray[np.int64]: ...
    def in_column(self, column: Numbers, loc: Numbers) -> Any:
        """Combine a packed (colour, destination) and a broker into one integer."""
        return _wide(column) * self.n + _wide(loc)

    def colour_and_cell(self, key: N) -> tuple[N, N]:
        """Split a routing entry's integer id into its colour and its packed (destination, broker)."""
        return _divided(key, self.cells)

    def column_and_loc(self, key: N) -> tuple[N, N]:
        """Split a routing entry's integer id into its packed (colour, destination) and its broker."""
        return _divided(key, self.n)

    def colour_of(self, key: N) -> N:
        """Extract the colour from a packed (colour, destination, broker)."""
        return key // (self.cells or 1)

    def column_of(self, key: N) -> N:
        """Return the packed (colour, destination) of a routing entry's integer id."""
        return key // (self.n or 1)

    def cell_of(self, key: N) -> N:
        """Return the packed (destination, broker) of a routing entry's integer id."""
        return _divided(key, self.cells)[1]

    def dest_of(self, key: N) -> N:
        """Extract the destination from a packed (destination, broker), with or without a colour."""
        return self.loc_of(self.column_of(key))

    def loc_of(self, key: N) -> N:
        """Extract the broker from a packed routing entry. For a failed delivery, this is the source."""
        return _divided(key, self.n)[1]

    def pair_of(self, key: N) -> N:
        """Convert a packed delivery, with or without a colour, to a packed (source, destination) pair."""
        return self.loc_of(key) * self.n + self.dest_of(key)

    # -- cells, columns, pairs -------------------------------------------------------------------------------------

    @overload
    def cell(self, dest: int, loc: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def cell(self, dest: Numbers, loc: Numbers) -> NDArray[np.int64]: ...
    def cell(self, dest: Numbers, loc: Numbers) -> Any:
        """Pack a destination and a broker into one index into a flattened routing table."""
        return _wide(dest) * self.n + _wide(loc)

    def split_cell(self, cell: N) -> tuple[N, N]:
        """Unpack an index into a flattened routing table into its destination and broker."""
        return _divided(cell, self.n)

    @overload
    def column(self, colour: int, dest: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def column(self, colour: Numbers, dest: Numbers) -> NDArray[np.int64]: ...
    def column(self, colour: Numbers, dest: Numbers) -> Any:
        """Pack a colour and a destination into one integer."""
        return _wide(colour) * self.n + _wide(dest)

    def split_column(self, column: N) -> tuple[N, N]:
        """Unpack an integer into the colour and destination that it encodes."""
        return _divided(column, self.n)

    @overload
    def pair(self, source: int, dest: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def pair(self, source: Numbers, dest: Numbers) -> NDArray[np.int64]: ...
    def pair(self, source: Numbers, dest: Numbers) -> Any:
        """Pack an ordered pair of brokers into one integer."""
        return _wide(source) * self.n + _wide(dest)

    def split_pair(self, pair: N) -> tuple[N, N]:
        """Unpack a pair into its source and destination."""
        return _divided(pair, self.n)


def _wide(numbers: Numbers) -> Any:
    """Widen an array to int64, so that packing cannot overflow. Plain integers are unchanged."""
    return numbers if isinstance(numbers, int) else numbers.astype(np.int64, copy=False)


def _divided(packed: N, width: int) -> tuple[N, N]:
    """Return the quotient and the remainder. numpy vectorises a division by a constant, but not `divmod` or ``%``."""
    width = width or 1
    quotient = packed // width
    return quotient, packed - quotient * width
