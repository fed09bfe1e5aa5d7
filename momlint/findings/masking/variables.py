"""Masks the values of the variables that share a quoted line with the reported one, whatever their names.

In ``environment: {NATS_URL: "nats://bus:4229", PIN: 4711}``, a finding about the URL has no use for ``4711``, and no
pattern can tell whether it is secret. A *variable* is an assignment such as ``PIN=4711``, or an entry of a mapping that
holds an environment or the settings of a client. The other settings of brokers and topology files stay readable.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.findings.masking.text import merged, substitute

if TYPE_CHECKING:
    from momlint.findings import Span

_QUOTED: Final = r"""(?:"(?:[^"\\]|\\.)*+"?|'(?:[^']|'')*+'?)"""
_EXPANSION: Final = r"(?:\$\{[^}]*+\}?|\$\([^)]*+\)?|\{\{[^}]*+\}*+)"
#: The `NAME=` of an assignment. `option` is a word before it that sets a variable.
_ASSIGNMENT: Final = re.compile(
    r"""(?:(?<![^\s"'\[(,;])|(?<=\\n))(?P<option>(?:-e ?|--(?:env|set|build-arg|from-literal)[ =]|export |ENV )"""
    r"""["']?|-D)?(?P<name>[A-Za-z_][\w.-]*+)=(?![=>])"""
)
#: The value of an assignment that is a word of a command, or an unquoted item of a flow list.
_WORD: Final = re.compile(rf"""(?:{_EXPANSION}|\\[^n]|(?!["'](?:[,\]]|$)){_QUOTED}|(?![,;][\w.-]++=)[^\s\\"'])*+""")
_LIST_ITEM: Final = re.compile(rf"(?:{_EXPANSION}|[^,\]])*+")
#: An entry of a YAML, JSON, TOML or HCL mapping. Its value is a scalar or a list of scalars.
_ENTRY: Final = re.compile(
    r"""(?:^\s*+(?:- )?|(?<=[{,])\s*+)\\?["']?(?P<name>[\w.-]++)(?:\\?["']\s*+[:=]|\s*+:\s|\s++=|=(?="))\s*+"""
    r"(?:[&!]\S++\s++)?+"  # a YAML anchor or tag
    rf"""(?P<value>{_QUOTED}|\[[^\[\]{{=]*+\]|(?:{_EXPANSION}|[^,{{}}\[\]])++(?![{{\[]))"""
)
#: A key whose value holds variables.
_ENVIRONMENT: Final = re.compile(
    r"""(?i:env|envs|environment|vars|variables|literals|\bdata|stringData)["']?\s*+[:=]\s*+(?:&\S++\s*+)?"""
    r"(?:\w++\()?(?:[{\[]|$)"
)
#: A name such as `NATS_URL` as a key or in a name and value pair.
_VARIABLE_NAME: Final = re.compile(
    r"""(?<![\w${])[A-Z][A-Z\d]*+_\w++\\?["']?\s*+[:=]|\{["'][A-Z][A-Z\d]*+_|\b[Nn]ame\W{2,5}[A-Z][A-Z\d]*+_"""
)
#: The address in the settings of a client, as in `mqtt: {server: hub}` or `kafka_brokers: bus`.
_CLIENT_ADDRESS: Final = re.compile(
    r"""(?i)(?:mqtt|amqp|mq|kafka|nats)(?:["']?\s*+[:=]\s*+\{[^{}\[]{0,300}?|[\w.-]{0,20}?)"""
    r"""(?:ur[il]s?|host(?:name)?|servers?|brokers?)["']?\s*+[:=]"""
)
#: An address, whose credentials are already masked, or a reference to another variable.
_ADDRESS: Final = re.compile(r"""["']?[a-z][\w+-]*+://""")
_REFERENCE: Final = re.compile(r"""["']?(?:\$\{\w++\}|\$[A-Z_]++)["']?|[|>][+-]?""")
#: The number of earlier lines that are searched for the key of a mapping.
_LOOK_BACK: Final = 50


class _Value(NamedTuple):
    """The offsets of a variable's value in its line. An `is_option` value may be a part of another value."""

    start: int
    end: int
    is_option: bool = False


def excerpt(lines: Sequence[str], number: int, spans: Sequence[Span] = ()) -> str:
    """Return a line of masked `lines` with only the variables that `spans` point at. It keeps its length.

    Without `spans`, the whole line is meant. A span that covers several variables keeps only the addresses among them.
    """
    line = lines[number - 1]
    values = _values(line, is_in_environment=_is_in_environment(lines, number))
    reported = [_offsets(span, number, line) for span in spans if span.start.line <= number <= span.end.line]
    if not spans:
        reported = [(0, len(line))]
    kept: set[_Value] = set()
    for start, end in reported:
        kept.update(_reported(values, line, start, end))
    return _without(line, [value for value in values if value not in kept])


def without_variables(lines: Sequence[str], number: int) -> str:
    """Like `excerpt`, for a line that is only context."""
    line = lines[number - 1]
    return _without(line, _values(line, is_in_environment=_is_in_environment(lines, number)))


def _without(line: str, values: Sequence[_Value]) -> str:
    return substitute(line, merged(_unquoted(line, value) for value in values), lambda secret: "*" * len(secret))


def _offsets(span: Span, number: int, line: str) -> tuple[int, int]:
    start = span.start.column - 1 if span.start.line == number else 0
    return start, max(start + 1, span.end.column - 1 if span.end.line == number else len(line))


def _reported(values: Sequence[_Value], line: str, start: int, end: int) -> list[_Value]:
    """Return the values that a finding from `start` to `end` is about. It may point at a variable's name."""
    touched = [value for value in values if value.start < end and start < value.end]
    if not touched:
        return [value for value in values if 0 <= value.start - end <= len('" = ')]
    is_one_variable = sum(not value.is_option for value in touched) == 1 and " " not in line[start : touched[0].start]
    if is_one_variable:
        return touched
    return [
        value
        for value in touched
        if value.is_option
        or (value.start <= start and end <= value.end)
        or _ADDRESS.match(line, value.start)
        or _fills_line(value, line)
    ]


def _fills_line(value: _Value, line: str) -> bool:
    is_last = value.end >= len(line.rstrip("\"', "))
    return is_last and len(line[: value.start].strip(" -:=").split()) == 1


def _unquoted(line: str, value: _Value) -> tuple[int, int]:
    is_quoted = value.end - value.start > 1 and line[value.start] == line[value.end - 1] and line[value.start] in "\"'"
    return (value.start + 1, value.end - 1) if is_quoted else (value.start, value.end)


def _is_in_environment(lines: Sequence[str], number: int) -> bool:
    """Return whether a line continues the value of a key such as `environment`."""
    indent = _indent(lines[number - 1])
    for line in reversed(lines[max(0, number - 1 - _LOOK_BACK) : number - 1]):
        if line.strip() and _indent(line) < indent:
            return _ENVIRONMENT.search(line) is not None
    return False


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip(" \t-"))


@lru_cache(maxsize=16)
def _values(line: str, *, is_in_environment: bool) -> Sequence[_Value]:
    """Return the values of all variables in a line."""
    key = _ENVIRONMENT.search(line)
    is_named = _VARIABLE_NAME.search(line) or _CLIENT_ADDRESS.search(line)
    has_variables = bool(is_in_environment or key or is_named) and not line.lstrip().startswith("<")
    values = [*_assignments(line, has_variables=has_variables)]
    if has_variables:
        # The image and the other settings before `environment` are no variables.
        is_key_first = key is not None and not is_in_environment and not (is_named and is_named.start() < key.start())
        values += _entries(line, key.start() if key and is_key_first else 0)
    return sorted(
        value
        for value in {*values}
        if value.start < value.end and not _REFERENCE.fullmatch(line, value.start, value.end)
    )


def _assignments(line: str, *, has_variables: bool) -> Iterator[_Value]:
    """Yield the value of each `NAME=value`. A lower-case name counts only beside other variables."""
    offset = 0
    while match := _ASSIGNMENT.search(line, offset):
        before = line[max(0, match.start("name") - 2) : match.start("name")]
        is_item = before.endswith(("[", ", ", "[ "))
        pattern = _LIST_ITEM if is_item else _WORD
        quote = before[-1:]
        # A quoted assignment ends with its quote, unless the string is a command with more assignments.
        if quote in ("'", '"'):
            pattern = re.compile(rf"(?:\\[^n]|(?![ ;](?:-D)?[\w.]++=)[^\\{quote}])*+")
        value = pattern.match(line, match.end())
        assert value is not None
        is_variable = match["name"].isupper() or match["option"] not in (None, "-D")
        if has_variables or is_variable:
            is_listed = is_item or line.endswith(("[", ",", ", "), 0, max(0, match.start("name") - 1))
            yield _Value(*value.span(), is_option=not (is_variable or is_listed))
        offset = value.end()


def _entries(line: str, start: int) -> Iterator[_Value]:
    """Yield the value of each mapping entry after `start`. The name in a name and value pair is no value."""
    entries = [*_ENTRY.finditer(line, start)]
    has_pairs = len(entries) == 1 or any(entry["name"].lower() == "value" for entry in entries)
    for entry in entries:
        if not (has_pairs and entry["name"].lower() == "name"):
            first, last = entry.span("value")
            if len(entries) == 1 and entry.start() == 0 and line[first] not in "\"'[":
                last = len(line)  # Outside brackets, a value may contain commas.
            yield _Value(first, first + len(line[first:last].rstrip()))
