"""Matches names against patterns such as ``shop-{r}-*``.

``*`` matches any text. A variable such as ``{r}`` matches non-empty text without a slash. Each wildcard takes the
shortest text that lets the name match, from the left. So ``shop-{r}-*`` gives ``r`` the value ``eu`` in
``shop-eu-west-1``.

Matching never tries combinations of positions, so many wildcards cannot make it slow.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple, TypeAlias

#: The value of each variable, by its name without braces.
Bindings: TypeAlias = Mapping[str, str]

VARIABLE = re.compile(r"\{([A-Za-z_]\w*)\}")
_WILDCARD = re.compile(r"\*+|\{([A-Za-z_]\w*)\}")
#: The index compares at most this many characters from the inside of a name.
_MAX_FRAGMENT = 12
#: It is faster to test this many names than to narrow them down.
_FEW = 16
#: The most readings of one name that `NamePattern.readings` returns.
MAX_READINGS = 256


def substitute(text: str, bindings: Bindings) -> str:
    """Return a text with values in place of the bound variables. Other braces stay."""
    if "{" not in text:
        return text
    result, variables = _parsed(text)
    for name, following in variables:
        result += bindings.get(name, f"{{{name}}}") + following
    return result


@lru_cache(maxsize=1_000)  # Each row of a table fills the same texts.
def _parsed(text: str) -> tuple[str, tuple[tuple[str, str], ...]]:
    """Return the text before the first variable, and each variable with the text that follows it."""
    first, *rest = VARIABLE.split(text)
    return first, tuple(zip(rest[::2], rest[1::2], strict=True))


class NamePattern(NamedTuple):
    """A parsed pattern. A wildcard stands between each two `literals`, and is a variable's name or None for ``*``."""

    literals: tuple[str, ...]
    wildcards: tuple[str | None, ...]

    @classmethod
    def parse(cls, text: str, bindings: Bindings) -> NamePattern:
        """Parse a pattern. The value of a bound variable is literal, even if it contains a wildcard."""
        first, *rest = _WILDCARD.split(text)
        literals = [first]
        wildcards: list[str | None] = []
        for variable, literal in zip(rest[::2], rest[1::2], strict=True):
            if variable in bindings:
                literals[-1] += bindings[variable] + literal
            else:
                wildcards.append(variable)
                literals.append(literal)
        return cls(tuple(literals), tuple(wildcards))

    @classmethod
    def parse_stars(cls, text: str) -> NamePattern:
        """Parse a pattern in which only ``*`` is special."""
        literals = tuple(re.split(r"\*+", text))
        return cls(literals, (None,) * (len(literals) - 1))

    def match(self, name: str) -> dict[str, str] | None:
        """Return the values of the variables, or None if the name does not match.

        A variable that occurs twice must get the same text both times.
        """
        if not self.wildcards:
            return {} if name == self.literals[0] else None
        if not (name.startswith(self.literals[0]) and name.endswith(self.literals[-1])):
            return None
        if self.wildcards == (None,):  # The commonest pattern needs no search.
            return {} if len(name) >= len(self.literals[0]) + len(self.literals[1]) else None
        starts = self._literal_starts(name)
        if starts is None:
            return None
        values: dict[str, str] = {}
        for number, variable in enumerate(self.wildcards):
            if variable is not None:
                value = name[starts[number] + len(self.literals[number]) : starts[number + 1]]
                if values.setdefault(variable, value) != value:
                    return None
        return values

    def readings(self, name: str) -> list[dict[str, str]]:
        """Return the different values with which a name matches, the shortest first, up to `MAX_READINGS`."""
        if not name.startswith(self.literals[0]):
            return []
        # The values so far, by the position at which the next wildcard starts.
        partial: dict[int, list[dict[str, str]]] = {len(self.literals[0]): [{}]}
        for variable, literal in zip(self.wildcards, self.literals[1:], strict=True):
            extended: dict[int, list[dict[str, str]]] = {}
            for start, earlier in sorted(partial.items()):
                end = name.find(literal, start + 1 if variable else start)
                while end >= 0 and not (variable and "/" in name[start:end]):
                    _extend(extended.setdefault(end + len(literal), []), earlier, variable, name[start:end])
                    end = name.find(literal, end + 1)
            partial = extended
        return partial.get(len(name), [])

    def _literal_starts(self, name: str) -> list[int] | None:
        """Return the leftmost position of each literal. The name must have the first and the last literal.

        A position only ever moves right. If a variable would contain a slash, the literal before it moves past it.
        """
        literals = self.literals
        last = len(literals) - 1
        starts = [0] * last + [len(name) - len(literals[last])]
        number = 1
        while number <= last:
            is_variable = self.wildcards[number - 1] is not None
            wildcard_start = starts[number - 1] + len(literals[number - 1])
            earliest = wildcard_start + 1 if is_variable else wildcard_start
            start = starts[number] = name.find(literals[number], max(earliest, starts[number]))
            if start < 0:
                return None
            slash = name.rfind("/", wildcard_start, start) if is_variable else -1
            if slash < 0:
                number += 1
            elif number == 1:
                return None
            else:
                number -= 1
                starts[number] = slash + 1 - len(literals[number])
        return starts


def _extend(readings: list[dict[str, str]], earlier: Iterable[dict[str, str]], variable: str | None, text: str) -> None:
    """Add each of the `earlier` readings to `readings`, with `text` as the value of the next wildcard."""
    for values in earlier:
        if len(readings) >= MAX_READINGS:
            return
        if variable is not None and values.get(variable, text) != text:
            continue
        reading = values if variable is None else {**values, variable: text}
        if reading not in readings:
            readings.append(reading)


class NameIndex:
    """Finds the names that a pattern matches, and tests only those that contain its rarest literal."""

    def __init__(self, names: Iterable[str]) -> None:
        self.names = list(names)
        # The positions in `names` by prefix, suffix and inner fragment. Each length is indexed on first use.
        self._by_prefix: dict[int, dict[str, list[int]]] = {}
        self._by_suffix: dict[int, dict[str, list[int]]] = {}
        self._by_fragment: dict[int, dict[str, list[int]]] = {}

    def matches(self, pattern: NamePattern) -> dict[str, dict[str, str]]:
        """Return the matching names in their order, each with the values of the variables."""
        matches = {}
        for position in self.candidates(pattern):
            values = pattern.match(self.names[position])
            if values is not None:
                matches[self.names[position]] = values
        return matches

    def candidates(self, pattern: NamePattern) -> Sequence[int]:
        """Return the positions of the names that may match."""
        prefix, suffix = pattern.literals[0], pattern.literals[-1]
        fewest: Sequence[int] = range(len(self.names))
        if prefix:
            fewest = self._with_affix(prefix, self._by_prefix, slice(len(prefix)))
        if suffix and len(fewest) > _FEW:
            fewest = min(fewest, self._with_affix(suffix, self._by_suffix, slice(-len(suffix), None)), key=len)
        for literal in pattern.literals[1:-1]:
            length = min(len(literal), _MAX_FRAGMENT)
            # A single character is usually a separator, which every name has.
            if length < 2 or len(fewest) <= _FEW:
                continue
            for start in range(len(literal) - length + 1):
                fewest = min(fewest, self._with_fragment(literal[start : start + length]), key=len)
        return fewest

    def _with_affix(self, affix: str, indexes: dict[int, dict[str, list[int]]], part: slice) -> Sequence[int]:
        if len(affix) not in indexes:
            index = indexes[len(affix)] = {}
            for position, name in enumerate(self.names):
                index.setdefault(name[part], []).append(position)
        return indexes[len(affix)].get(affix, ())

    def _with_fragment(self, fragment: str) -> Sequence[int]:
        length = len(fragment)
        if length not in self._by_fragment:
            index = self._by_fragment[length] = {}
            for position, name in enumerate(self.names):
                for text in {name[start : start + length] for start in range(len(name) - length + 1)}:
                    index.setdefault(text, []).append(position)
        return self._by_fragment[length].get(fragment, ())
