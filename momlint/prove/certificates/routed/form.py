"""Reads and writes the certificate file format.

A certificate consists of JSON lines: a header, one *record* per topology, and the SHA-256 of all preceding bytes. The
digest detects accidental damage; the checker detects false claims. A record looks like this:

    {"file": "estate.yaml", "document": 0, "sources": [["estate.yaml", "<sha256>"], …], "unit": "1/10",
     "claims": {"brokers": 3, "colours": 4, "intact": 0, "promised": 0, "unspoken": 0, "pairs": 6, "cut_calm": 0,
                "cut_failing": 0, "cut_promised": 0},
     "distances": null, "walks": {"base": …, "counts": …, "cells": …, "values": …}, "levels": …}

File names are relative to the certificate's folder. A list of numbers is stored as LEB128 in base 64. This encoding is
compact and deterministic, and unlike compression it cannot expand into a huge input.

Version 1 also has a *legacy* record, which earlier releases wrote. It has only the `LEGACY_CLAIMS` and covers only the
declared colours. If there are none, it covers the no-failure state and counts that as one colour. Any further change to
the format needs a new version number.

A *potential* is the remaining path cost from a broker to a destination. A *colour* is a declared failure scenario.
"""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

__all__: list[str] = []

#: A special potential: no path of live arcs leads to the destination.
CUT = -1
#: A special potential: the certificate makes no claim.
NONE = -2
#: The strongest claim for a destination: all paths are shortest, and ties go to the smallest next hop.
MAX_LEVEL = 2
#: The keys of ``claims`` in a legacy record.
LEGACY_CLAIMS = ("brokers", "colours", "pairs", "cut_calm", "cut_failing")

_HEAD = '{"momlint-certificate": 1}'
#: Format 2 adds records for bridged topologies.
_BRIDGED_HEAD = '{"momlint-certificate": 2}'
#: Format 3 adds ``deliveries`` to those records.
_DELIVERY_HEAD = '{"momlint-certificate": 3}'
#: Format 4 adds ``domains``.
_DOMAINS_HEAD = '{"momlint-certificate": 4}'
#: Format 5 adds ``leaves`` as the first field of a routed record. See `Record`.
_LEAVES_HEAD = '{"momlint-certificate": 5}'
#: Format 6 adds its value `HUBS_ONLY`.
_HUBS_HEAD = '{"momlint-certificate": 6}'
_HEADS = (_HEAD, _BRIDGED_HEAD, _DELIVERY_HEAD, _DOMAINS_HEAD, _LEAVES_HEAD, _HUBS_HEAD)
#: The value of ``leaves`` in a record that covers only the paths between the hubs of each route.
HUBS_ONLY = "hubs"
#: The maximum bytes in one number. This fits the sum of a thousand link costs of any allowed size.
_LONGEST = 256
_INT64_BYTES = 9
#: The maximum length of the cost unit, written as a fraction.
_UNIT_LENGTH = 1000


class InvalidCertificate(Exception):
    """The certificate does not prove its claims. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class ClaimedCosts:
    """The claimed path costs between all brokers: those in normal operation, and the changes after each failure.

    A state is a set of failures (see `inputs.States`). A *cell* is ``destination * N + broker``. `base` is int64 (or
    object) [N * N]. State c differs at the cells ``cells[bounds[c]:bounds[c + 1]]`` (ascending), and the same slice of
    `values` holds its potentials. A potential is a cost in units of `Record.unit`, or `CUT` or `NONE`.
    """

    base: NDArray[Any]
    bounds: NDArray[np.int64]
    cells: NDArray[np.int64]
    values: NDArray[Any]


@dataclass(frozen=True, slots=True)
class Record:
    """One topology's part of a certificate.

    `distances` holds shortest-path costs for computed next hops. `walks` holds path costs along next hops that are
    static or do not react to failures. `levels` (int64[N]) gives the claim for each destination: 0 means that messages
    arrive, 1 that paths are also shortest, and 2 that ties also go to the smallest next hop.

    With `only_required` (``"leaves": "required"``), the record claims nothing about the paths from a non-transit broker
    that no topic requires. No other path leads through that broker, so no other claim depends on them. With
    ``"leaves": "hubs"``, a topic also requires only the paths between the hubs of its publishers and subscribers.
    """

    unit: Fraction
    claims: Mapping[str, Any]
    distances: ClaimedCosts | None
    walks: ClaimedCosts | None
    levels: NDArray[np.int64] | None
    only_required: bool = False


class ProvedCounts(NamedTuple):
    """The numbers of brokers, failure states and deliveries that a certificate covers.

    The record's ``claims`` repeat all fields except the last two.

    * `brokers`, `colours`, `pairs`: the numbers of brokers, colours and required publisher-subscriber pairs.
    * `intact`: 1 if the record covers the no-failure state although that state has no colour.
    * `promised`: the tolerated failures without a colour that the record covers.
    * `unspoken`: the tolerated states that it does not cover, or None if there are too many to count.
    * `cut_calm`, `cut_failing`, `cut_promised`: the disconnected (pair, state) combinations without failures, in
      colours with failures, and in tolerated failures without a colour. Pairs with a failed end do not count.
    * `shortest`, `smallest`: the destinations proved at level 1 or higher, and at level 2 (see `Record`).
    """

    brokers: int
    colours: int
    intact: int
    promised: int
    unspoken: int | None
    pairs: int
    cut_calm: int
    cut_failing: int
    cut_promised: int
    shortest: int
    smallest: int


# -- numbers ----------------------------------------------------------------------------------------------------------


def pack(values: NDArray[Any]) -> str:
    """Encode non-negative integers of any size as LEB128 in base 64.

    LEB128 stores seven bits in each byte, lowest bits first. The top bit is set in all bytes of a number but the last.
    """
    if not values.size:
        return ""
    lengths = np.ones(values.size, np.int64)
    rest = values >> 7
    while (more := np.asarray(rest > 0, bool)).any():
        lengths += more
        rest = rest >> 7
    start = np.cumsum(lengths) - lengths
    data = np.zeros(int(lengths.sum()), np.uint8)
    for place in range(int(lengths.max())):
        longer = np.flatnonzero(lengths > place)
        digit = ((values[longer] >> (7 * place)) & 127).astype(np.uint8)
        data[start[longer] + place] = digit | np.where(lengths[longer] > place + 1, 128, 0).astype(np.uint8)
    return base64.b64encode(data.tobytes()).decode("ascii")


def unpack(text: object, count: int) -> NDArray[Any]:
    """Decode `count` numbers that `pack` wrote. Raise `InvalidCertificate` if the text is invalid.

    The result is int64, or Python integers if a number exceeds 63 bits. Memory use is linear in the text's length.
    """
    if not isinstance(text, str):
        raise InvalidCertificate("a list of numbers in the certificate is missing")
    try:
        data = np.frombuffer(base64.b64decode(text, validate=True), np.uint8)
    except ValueError as error:
        raise InvalidCertificate("a list of numbers in the certificate is not base 64") from error
    last = np.flatnonzero(data < 128)
    if last.size != count or (data.size > 0 and data[-1] > 127):
        raise InvalidCertificate(f"a list in the certificate has {last.size} numbers but the topology needs {count}")
    if not count:
        return np.zeros(0, np.int64)
    start = np.concatenate((np.zeros(1, np.int64), last[:-1] + 1))
    lengths = last - start + 1
    longest = int(lengths.max())
    if longest > _LONGEST or (data[last[lengths > 1]] == 0).any():
        raise InvalidCertificate("a number is malformed")
    if longest > _INT64_BYTES:
        numbers = [_number(data[first : first + size].tobytes()) for first, size in zip(start, lengths, strict=True)]
        result = np.empty(count, np.object_)
        result[:] = numbers
        return result
    values = np.zeros(count, np.int64)
    for place in range(longest):
        longer = np.flatnonzero(lengths > place)
        values[longer] |= (data[start[longer] + place] & 127).astype(np.int64) << (7 * place)
    return values


def _number(data: bytes) -> int:
    value = 0
    for digit in reversed(data):
        value = value << 7 | digit & 127
    return value


# -- potentials -------------------------------------------------------------------------------------------------------


def write_potentials(found: ClaimedCosts) -> dict[str, str]:
    """Convert path costs to JSON, delta-encoding their indices within each failure state."""
    gaps = np.diff(found.cells, prepend=0)
    counts = np.diff(found.bounds)
    first = found.bounds[:-1][counts > 0]
    gaps[first] = found.cells[first]
    # Subtracting `NONE`, the lowest potential, makes every number non-negative.
    return {
        "base": pack(found.base - NONE),
        "counts": pack(counts),
        "cells": pack(gaps),
        "values": pack(found.values - NONE),
    }


def read_potentials(data: object, n: int, states: int) -> ClaimedCosts | None:
    """Decode the path costs between `n` brokers from JSON. Raise `InvalidCertificate` if they are invalid."""
    if data is None:
        return None
    if not isinstance(data, dict):
        raise InvalidCertificate("potentials are missing")
    base = unpack(data.get("base"), n * n) + NONE
    counts = unpack(data.get("counts"), states)
    if counts.dtype == np.object_ or (counts > len(str(data.get("cells")))).any():
        raise InvalidCertificate("a failure state declares more path costs than the certificate contains")
    bounds = np.concatenate((np.zeros(1, np.int64), np.cumsum(counts)))
    total = int(bounds[-1])
    gaps, values = unpack(data.get("cells"), total), unpack(data.get("values"), total) + NONE
    first = bounds[:-1][counts > 0]
    inner = np.ones(total, bool)
    inner[first] = False
    if gaps.dtype == np.object_ or (gaps >= n * n).any() or (gaps[inner] == 0).any():
        raise InvalidCertificate("the path costs of a failure state are not in order")
    # Undo the delta encoding: a running sum that restarts with each state.
    run = np.cumsum(gaps)
    cells = run - np.repeat((run - gaps)[first], counts[counts > 0])
    if (cells >= n * n).any():
        raise InvalidCertificate("a failure state refers to a broker pair that does not exist")
    return ClaimedCosts(base, bounds, cells, values)


def is_legacy(data: Mapping[str, Any]) -> bool:
    """Return whether a certificate record has the format of an earlier release."""
    claims = data.get("claims")
    return isinstance(claims, dict) and set(claims) == set(LEGACY_CLAIMS)


def _parse_fraction(text: object) -> Fraction | None:
    """Parse a fraction such as ``1/10``, or return None. An exponent is refused, because it can expand hugely."""
    if not isinstance(text, str) or len(text) > _UNIT_LENGTH or "e" in text.lower():
        return None
    try:
        return Fraction(text)
    except (ValueError, ZeroDivisionError):
        return None


def read_record(data: Mapping[str, Any], n: int, states: int) -> Record:
    """Decode a record for a topology with `n` brokers and `states` states.

    Raise `InvalidCertificate` if it is invalid.
    """
    unit, claims, levels = data.get("unit"), data.get("claims"), data.get("levels")
    cost_unit = _parse_fraction(unit)
    if cost_unit is None or cost_unit <= 0 or str(cost_unit) != unit:
        raise InvalidCertificate("the certificate's cost unit is not a number above 0")
    if not isinstance(claims, dict):
        raise InvalidCertificate("a record has no `claims`")
    grades = None if levels is None else unpack(levels, n)
    if grades is not None and (grades > MAX_LEVEL).any():
        raise InvalidCertificate("a record has invalid `levels`")
    if data.get("leaves", "required") not in ("required", HUBS_ONLY):
        raise InvalidCertificate("a record has invalid `leaves`")
    return Record(
        cost_unit,
        claims,
        read_potentials(data.get("distances"), n, states),
        read_potentials(data.get("walks"), n, states),
        grades,
        only_required="leaves" in data,
    )


# -- the file ---------------------------------------------------------------------------------------------------------


def dump(record: Mapping[str, Any]) -> str:
    """Return a record as one line of JSON, without a newline."""
    return json.dumps(record, ensure_ascii=True)


def write(records: Iterable[str]) -> str:
    """Return the ASCII text of a certificate that contains these records, in the oldest format that can."""
    records = [*records]
    bridged = [json.loads(record) for record in records if record.startswith('{"discipline":"bridged"')]
    if any(record.startswith(f'{{"leaves": "{HUBS_ONLY}"') for record in records):
        head = _HUBS_HEAD
    elif any(record.startswith('{"leaves":') for record in records):
        head = _LEAVES_HEAD
    elif any("domains" in record for record in bridged):
        head = _DOMAINS_HEAD
    elif any("deliveries" in record for record in bridged):
        head = _DELIVERY_HEAD
    elif bridged:
        head = _BRIDGED_HEAD
    else:
        head = _HEAD
    body = "".join(f"{line}\n" for line in (head, *records))
    return body + json.dumps({"sha256": hashlib.sha256(body.encode("ascii")).hexdigest()}) + "\n"


def read(data: bytes) -> list[dict[str, Any]]:
    """Return the records of a certificate file. Raise `InvalidCertificate` if the file is malformed or damaged."""
    if data.partition(b"\n")[0].decode("ascii", "replace") not in _HEADS:
        raise InvalidCertificate(f"this is not a certificate: it does not begin with the line {_HEAD}")
    body, _, _ = data[:-1].rpartition(b"\n")
    body += b"\n"
    if data != body + json.dumps({"sha256": hashlib.sha256(body).hexdigest()}).encode("ascii") + b"\n":
        raise InvalidCertificate("the file is damaged or truncated: its checksum does not match its content")
    lines = body.decode("ascii", "replace").splitlines()[1:]
    if not lines:
        raise InvalidCertificate("the certificate has no records")
    return [_record(line, number) for number, line in enumerate(lines, 2)]


def _record(line: str, number: int) -> dict[str, Any]:
    try:
        record = json.loads(line)
    except (ValueError, RecursionError) as error:
        raise InvalidCertificate(f"line {number} is not JSON") from error
    if not isinstance(record, dict):
        raise InvalidCertificate(f"line {number} is not a topology record")
    return record
