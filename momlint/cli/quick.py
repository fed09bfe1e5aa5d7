"""Parses simple ``momlint check`` command lines without typer.

Importing typer takes longer than checking a small file. This parser accepts paths and well-formed options, and leaves
help, errors and unusual forms to typer. A test checks that both parsers agree.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from momlint.run.arguments import Arguments

if TYPE_CHECKING:
    from collections.abc import Sequence

_LETTERS = {"-f": "--format", "-o": "--output", "-j": "--jobs", "-q": "--quiet", "-v": "--verbose", "-w": "--watch"}
#: Maps each option to its field in `Arguments` and that field's type annotation as text, such as ``"bool"``.
#: A named tuple wraps that text in a `ForwardRef`.
_OPTIONS = {
    f"--{name.replace('_', '-')}": (name, getattr(kind, "__forward_arg__", kind))
    for name, kind in Arguments.__annotations__.items()
    if name != "paths"
}
#: The syntax and the converter of each numeric type.
_NUMBERS = {
    "int | None": (re.compile("[0-9]{1,9}"), int),
    "float | None": (re.compile("[0-9]{1,9}([.][0-9]+)?"), float),
}


def plain_check(words: Sequence[str]) -> Arguments | None:
    """Return the arguments in the words after ``check``, or None if typer must parse them instead."""
    values: dict[str, Any] = {}
    paths: list[str] = []
    rest = iter(words)
    for word in rest:
        if word == "--":
            paths.extend(rest)
            break
        if word == "-" or not word.startswith("-"):
            paths.append(word)
            continue
        option, equals_sign, value = word.partition("=")
        if equals_sign and option in _LETTERS:
            return None
        name, kind = _OPTIONS.get(_LETTERS.get(option, option), ("", ""))
        is_switch = kind in ("bool", "bool | None")
        if not kind or (equals_sign and is_switch):
            return None
        if is_switch:
            values[name] = True
            continue
        if not equals_sign:
            value = next(rest, "")
        if not value or value.startswith("-"):
            return None
        if kind == "Sequence[str]":
            values.setdefault(name, []).append(value)
        elif kind == "str | None":
            values[name] = value
        else:
            form, convert = _NUMBERS[kind]
            if not form.fullmatch(value):
                return None
            values[name] = convert(value)
    return Arguments(paths, **values)
