"""Terraform's functions for strings and encodings. The first argument of each is the location of the call."""

from __future__ import annotations

import base64
import json
import posixpath
import re
from collections.abc import Callable, Iterator, Mapping
from itertools import pairwise
from typing import Any
from urllib.parse import quote_plus

from momlint.base.phrasing import phrase
from momlint.readers.formats.strings import Encoded, LocatedString, concatenate, encoding_of, separated
from momlint.readers.formats.terraform.values import (
    CONVERSION,
    EvaluationFailure,
    Lazy,
    NotKnown,
    Object,
    Tuple,
    Unknown,
    Untyped,
    ascii_string,
    boolean,
    entries,
    from_document,
    number,
    present,
    sequence,
    string,
    text,
    whole,
)
from momlint.source import yaml_values
from momlint.source.decoding import Text
from momlint.source.generated_text import MAX_CHARACTERS
from momlint.source.values import Invalid, PackagingFile, Scalar

#: Any verb of ``format``, such as ``%s``, ``%-8.2f`` or ``%%``. The group makes `re.split` keep the verbs.
_VERB = re.compile(r"(%[-+ #0]*[0-9]{0,3}(?:\.[0-9]+)?(?:\[[0-9]+\])?.)")
#: A verb that momlint evaluates, such as ``%03[2]d``. The groups are the flag, width, argument number and letter.
_SIMPLE_VERB = re.compile(r"%([-0]?)([0-9]*)(?:\[([0-9]+)\])?([sdvtq])")
#: Python's regular expressions backtrack. A match may take at most about this many steps.
_MAX_MATCH_STEPS = 10**8


def _format(at: Scalar, pattern: Any, *arguments: Any) -> LocatedString:
    """Evaluate ``format``. Raise `NotKnown` for a verb or an argument that momlint cannot format exactly."""
    parts, index, highest = [], 0, 0
    # An unknown part of the pattern is taken to have no verb.
    written = text(present(pattern), at)
    if written.startswith("${") and written.endswith("}") and written.count("${") == 1:
        string(written)  # Raises `NotKnown` if the whole pattern is unknown.
    end = 0
    for position, word in enumerate(_VERB.split(written)):
        end += len(word)
        if position % 2 == 0:
            parts.append(written.cut(end - len(word), end) if written.unknown else text(word, at))
            continue
        if word == "%%":
            parts.append(text("%", at))
            continue
        verb = _SIMPLE_VERB.fullmatch(word)
        if verb is None:
            raise NotKnown("format()")
        flag, width, stated_index, letter = verb.groups()
        index = int(stated_index) if stated_index else index + 1
        if index == 0 or isinstance(value := arguments[index - 1], list | Mapping | float | None):
            raise NotKnown("format()")
        highest = max(highest, index)
        if letter in "dt" and not isinstance(value, Unknown):
            value = whole(value) if letter == "d" else boolean(value)
        if letter == "q":
            value = _jsonencode(at, text(value, at))
        if width:
            # momlint pads no boolean verb, pads only ``%d`` with zeros, and pads ``%v`` only for a string.
            if letter == "t" or (flag == "0" and letter != "d") or (letter == "v" and not isinstance(value, str)):
                raise NotKnown("format()")
            value = {"-": str.ljust, "0": str.zfill, "": str.rjust}[flag](ascii_string(value), int(width))
        parts.append(text(value, at))
    if highest < len(arguments):
        raise IndexError(highest)
    return concatenate(parts)


def _formatlist(at: Scalar, pattern: Any, *arguments: Any) -> list[LocatedString]:
    lengths = {len(argument) for argument in arguments if isinstance(argument, list)}
    if not lengths:
        return [_format(at, pattern, *map(present, arguments))]
    (length,) = lengths
    results, size = [], 0
    for row in range(length):
        results.append(
            _format(at, pattern, *(argument[row] if isinstance(argument, list) else argument for argument in arguments))
        )
        size += len(results[-1])
        _check_size(size, at)
    return results


def _join(at: Scalar, glue: Any, *lists: Any) -> Any:
    items = [item for members in lists for item in sequence(members)]
    if len(items) == 1 and isinstance(items[0], Unknown) and items[0].is_filled:
        return items[0]
    return separated(text(glue, at), (text(item, at) for item in items))


def _check_size(size: int, at: Scalar) -> None:
    if size > MAX_CHARACTERS:
        raise Invalid(at, phrase("expansion-limit", limit=MAX_CHARACTERS))


def _json(at: Scalar, value: Any) -> Iterator[LocatedString]:
    """Yield the pieces of the JSON text that ``jsonencode`` gives. An unknown value becomes a quoted placeholder."""
    if isinstance(value, Lazy):
        raise NotKnown("jsonencode()")
    if isinstance(value, Untyped):
        value = Unknown(CONVERSION)
    if isinstance(value, dict | list):
        brackets = "{}" if isinstance(value, dict) else "[]"
        yield text(brackets[0], at)
        for index, (key, item) in enumerate(entries(value)):
            comma = "," if index else ""
            yield text(f"{comma}{_quoted(key)}:" if isinstance(value, dict) else comma, at)
            yield from _json(at, item)
        yield text(brackets[1], at)
    elif isinstance(value, str | Unknown):
        written = text(value, at)
        quoted = LocatedString([at.with_value(_quoted(written))], written.unknown)
        yield quoted.with_exact(written.exact and _quoted(written.exact))
    else:
        yield text("null" if value is None else value, at)


def _quoted(value: str) -> str:
    return re.sub("[<>&]", lambda match: f"\\u{ord(match[0]):04x}", json.dumps(value, ensure_ascii=False))


def _jsonencode(at: Scalar, value: Any) -> Encoded:
    return encoding_of(concatenate(_json(at, present(value))), value)


def jsondecode(_at: Scalar, value: Any) -> Any:
    """Parse JSON. Raise `EvaluationFailure` if it is malformed."""
    if isinstance(value, Encoded):
        return _structural(value.decoded)
    try:
        return _structural(json.loads(string(value)))
    except (ValueError, RecursionError) as error:
        raise EvaluationFailure(phrase("text-not-json")) from error


def _structural(value: Any) -> Any:
    if isinstance(value, dict):
        return Object({key: _structural(item) for key, item in value.items()})
    return Tuple(map(_structural, value)) if isinstance(value, list) else value


def _yamldecode(_at: Scalar, value: Any) -> Any:
    # The YAML reader needs a mapping at the top level.
    if not string(value).strip():
        raise NotKnown("yamldecode()")
    lines = (f" {line}\n" for line in string(value).split("\n") if line.rstrip() not in ("---", "..."))
    try:
        return from_document(yaml_values.parse(PackagingFile("", Text("value:\n" + "".join(lines)), ""))[0]["value"])
    except Invalid as error:
        raise NotKnown("yamldecode()") from error


def _base64encode(at: Scalar, value: Any) -> Encoded:
    written = text(present(value), at)
    digits: Any = base64.b64encode(written.encode()).decode()
    if written.unknown:
        digits = Unknown(written.unknown, origin=("base64encode", written))
    return encoding_of(text(digits, at), value if isinstance(value, LocatedString) else written)


def _base64decode(_at: Scalar, value: Any) -> Any:
    if isinstance(value, Encoded):
        return value.decoded
    return base64.b64decode(string(value), validate=True).decode()


def _pattern(pattern: str, subject: str) -> re.Pattern[str]:
    """Compile a regular expression, unless matching could be slow or differ from Go's."""
    bare = re.sub(r"\\.|\[[^\]]*\]|(?<=\()\?", "x", pattern)
    steps = (len(subject) + 1) ** (1 + len(re.findall("[*+{]", bare))) * 2 ** len(re.findall("[?|]", bare))
    if (
        steps > _MAX_MATCH_STEPS
        or re.search(r"\)[*+{]", bare)
        or re.search(r"\[\[|--|&&|\|\||~~|\\[1-9]|\(\?<?[=!]", pattern)
    ):
        raise NotKnown("regex()")
    try:
        compiled = re.compile(pattern, re.ASCII)
    except (re.error, RecursionError) as error:
        raise NotKnown("regex()") from error
    # Go skips an empty match after another match, and its `$` does not match before a final line feed.
    spans = [match.span() for match in compiled.finditer(subject)]
    if any(first[1] == second[1] or first[0] == second[0] for first, second in pairwise(spans)) or (
        "$" in bare and subject.endswith("\n")
    ):
        raise NotKnown("regex()")
    return compiled


def _regexall(pattern: str, subject: str) -> list[Any]:
    matches = _pattern(pattern, subject).finditer(subject)
    return [Object(match.groupdict()) or Tuple(match.groups()) or match[0] for match in matches]


def _replace(at: Scalar, subject: Any, old: Any, new: Any) -> str:
    old, subject, new = string(old), text(present(subject), at), text(new, at)
    if len(old) > 1 and old[0] == old[-1] == "/":
        _check_size((len(subject) + 1) * len(new), at)
        return _pattern(old[1:-1], subject).sub(lambda match: _expanded(string(new), match), string(subject))
    if any(old in name for name in re.findall(r"\$\{[^{}]*\}", subject)):
        string(subject)  # Raises `NotKnown`, because the replacement would damage a placeholder.
    _check_size(subject.count(old) * (len(subject.pieces) + len(new) + 100), at)
    bounds = [0, *(bound for match in re.finditer(re.escape(old), subject) for bound in match.span()), len(subject)]
    return separated(new, map(subject.cut, bounds[::2], bounds[1::2]))


def _expanded(replacement: str, match: re.Match[str]) -> str:
    groups = {**match.groupdict(""), **{str(index): group for index, group in enumerate((match[0], *match.groups("")))}}
    return re.sub(r"\$(?:(\w+)|\{(\w+)\})", lambda name: groups.get(name[1] or name[2], ""), replacement)


def _trimmed(at: Scalar, value: Any, leading: str | None, trailing: str | None) -> LocatedString:
    written = text(present(value), at)
    return written.cut(len(written) - len(written.lstrip(leading)), len(written.rstrip(trailing)))


def _indent(at: Scalar, width: Any, value: Any) -> str:
    _check_size(int(number(width)), at)
    return _replace(at, value, "\n", "\n" + " " * int(number(width)))


def _substr(_at: Scalar, value: Any, start: Any, length: Any) -> str:
    if whole(start) < 0 and whole(length) == 0:
        raise NotKnown("substr()")
    return ascii_string(value)[whole(start) :][: whole(length) if whole(length) >= 0 else None]


def _plain(function: Callable[..., Any], convert: Callable[[Any], str] = string) -> Callable[..., Any]:
    """Adapt a function of known strings."""
    return lambda _at, *arguments: function(*(str(convert(argument)) for argument in arguments))


TEXT_FUNCTIONS: Mapping[str, Callable[..., Any]] = {
    "base64decode": _base64decode,
    "base64encode": _base64encode,
    "basename": _plain(lambda path: posixpath.basename(path.rstrip("/")) or path[:1] or "."),
    "chomp": lambda at, value: _trimmed(at, value, "", "\r\n"),
    "dirname": _plain(lambda path: re.sub("^//", "/", posixpath.normpath(posixpath.dirname(path)))),
    "endswith": _plain(str.endswith),
    "format": _format,
    "formatlist": _formatlist,
    "indent": _indent,
    "join": _join,
    "jsondecode": jsondecode,
    "jsonencode": _jsonencode,
    "lower": _plain(str.lower, ascii_string),
    "regex": _plain(lambda pattern, subject: _regexall(pattern, subject)[0]),
    "regexall": _plain(_regexall),
    "replace": _replace,
    "split": _plain(lambda glue, value: value.split(glue) if glue else list(value)),
    "startswith": _plain(str.startswith),
    "strcontains": _plain(str.__contains__),
    "substr": _substr,
    "title": _plain(lambda value: re.sub(r"\b\w", lambda match: match[0].upper(), value), ascii_string),
    "trim": _plain(str.strip),
    "trimprefix": _plain(str.removeprefix),
    "trimspace": lambda at, value: _trimmed(at, value, None, None),
    "trimsuffix": _plain(str.removesuffix),
    "upper": _plain(str.upper, ascii_string),
    "urlencode": _plain(quote_plus),
    "yamldecode": _yamldecode,
}
