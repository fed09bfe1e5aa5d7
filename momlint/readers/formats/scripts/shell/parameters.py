"""Expands parameters, such as ``$1``, ``${hosts[@]}`` and ``${name:-default}``."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence

from momlint.readers.formats.scripts.shell.arithmetic import calculate, integer
from momlint.readers.formats.scripts.shell.patterns import is_decidable, matches
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Parameter

#: The name of the unknown value that stands for a script's arguments. ``$1`` is ``ARG1``.
ARGUMENT = "ARG"
#: The parameters whose value is known only when the script runs.
_RUN_TIME_NAMES = frozenset(
    ("?", "$", "!", "-", "", "RANDOM", "SECONDS", "UID", "EUID", "BASH_REMATCH", "PIPESTATUS", "FUNCNAME", "_")
)


def passed_on(words: Sequence[Str]) -> Sequence[Str] | None:
    """Return the arguments of a function or script, or None if they are the caller's unknown arguments."""
    return None if [word.text for word in words] == [f"${{{ARGUMENT}1}}"] else words


def element_key(shell: Shell, name: str, index: Str) -> str | None:
    """Return the key of an array element, or None if it is unknown."""
    variable = shell.state.variables.get(name)
    if variable and variable.associative:
        return index.settled
    number = calculate(shell, index.value)
    if number is not None and number < 0 and variable:
        number += max(map(int, filter(str.isdigit, variable.items)), default=-1) + 1
    return None if number is None else str(number)


def elements(shell: Shell, parameter: Parameter, at: Str) -> list[Str]:
    """Return all positional parameters, or all values or keys of an array."""
    if parameter.index is None:
        return [at.unknown(f"{ARGUMENT}1")] if shell.state.arguments is None else [*shell.state.arguments]
    variable = shell.state.variables.get(parameter.name)
    if variable is None:
        return [shell.missing(parameter.name, at)]
    keys = [*variable.items] if variable.associative else sorted(variable.items, key=lambda key: (len(key), key))
    values = [at.with_value(key) if parameter.prefix == "!" else variable.items[key] for key in keys]
    if variable.partial:
        values.append(at.unknown(parameter.name))
    return values


def look_up(shell: Shell, name: str, index: Str | None, at: Str) -> Str | None:
    """Return one value, or None if it is not set."""
    arguments = shell.state.arguments
    if position := integer(name):
        return arguments[position - 1] if arguments and 0 < position <= len(arguments) else None
    if name == "#":
        return at.unknown(f"{ARGUMENT}1") if arguments is None else at.with_value(str(len(arguments)))
    if name == "?" and shell.status is not None and not shell.is_assumed:
        return at.with_value("0" if shell.status else str(shell.code))
    if name in ("UID", "EUID") and shell.state.user:
        return at.with_value(shell.state.user)
    if name == "PWD":
        return at.with_value(shell.state.folder)
    if name in _RUN_TIME_NAMES:
        return at.unknown(name if name.isidentifier() else "PROCESS")
    variable = shell.state.variables.get(name)
    key = element_key(shell, name, index) if index else "0"
    if key is None or (variable.partial if variable else shell.state.is_overridden):
        return at.unknown(name)
    return variable.items.get(key) if variable else None


def absent(shell: Shell, name: str, at: Str) -> Str:
    """Return what a parameter without a value expands to."""
    if name.isdigit():
        return at.unknown(ARGUMENT + name) if shell.state.arguments is None else at.with_value("")
    return at.with_value("") if name in shell.state.variables else shell.missing(name, at)


def uses_default(value: Str | None, operator: str) -> bool:
    """Return whether a value counts as missing for an operator such as ``:-``."""
    return value is None or (operator.startswith(":") and value.settled == "")


def bounds(shell: Shell, text: str, length: int) -> tuple[int, int] | None:
    """Return the range that ``offset:length`` selects, or None if it is unknown."""
    first, colon, second = text.partition(":")
    start, count = calculate(shell, first or "0"), calculate(shell, second) if colon else length
    if start is None or count is None:
        return None
    if start >= 0:
        start = min(start, length)
    elif -start <= length:
        start += length
    else:
        start = length
    return start, start + count if count >= 0 else max(length + count, 0)


def transform(shell: Shell, value: Str, operator: str, pattern: str, replacement: str) -> Str | None:
    """Apply an operator that edits a value. Return None if the result is unknown."""
    text = value.value
    is_literal = re.search(r"[*?\[]", pattern) is None
    # A value with unknown parts supports only the removal of a literal prefix or suffix. After an unsupported edit, a
    # wholly unknown value keeps its placeholder.
    if not is_decidable(pattern) or (not value.known and not (is_literal and operator[0] in "#%")):
        return value if MARKER.fullmatch(text) else None
    shell.spend(len(text) // 10 + len(text) ** 2 // 10_000)
    if operator == ":":
        return value.cut(*found) if (found := bounds(shell, pattern, len(text))) else None
    if "&" in replacement or (operator[0] in "^," and pattern):
        return None
    if operator[0] in "^,":  # These change the case of the first letter or, if doubled, of all letters.
        change: Callable[[str], str] = str.upper if operator[0] == "^" else str.lower
        return value.with_value(change(text) if operator[1:] else change(text[:1]) + text[1:])
    # `#` and `%` take the shortest prefix or suffix that matches. The two-character operators take the longest.
    sizes = range(len(text), -1, -1) if len(operator) > 1 else range(len(text) + 1)
    if operator in ("#", "##", "/#"):
        size = next((size for size in sizes if matches(text[:size], pattern)), None)
        return value if size is None else value.join([value.with_value(replacement), value.cut(size)])
    if operator in ("%", "%%", "/%"):
        size = next((size for size in sizes if matches(text[len(text) - size :], pattern)), None)
        return value if size is None else value.cut(0, len(text) - size).plus(replacement)
    if operator[0] != "/":
        return None
    if is_literal:
        return value.sub(re.escape(pattern), lambda _: replacement, operator == "/") if pattern else value
    return _replace(shell, value, pattern, replacement, once=operator == "/") if text else None


def _replace(shell: Shell, value: Str, pattern: str, replacement: str, *, once: bool) -> Str:
    text, parts, done = value.value, [], 0
    for start in range(len(text)):
        ends = range(len(text) if "*" in pattern else min(len(text), start + len(pattern)), start, -1)
        shell.spend(len(ends) // 10)
        if start >= done and (end := next((end for end in ends if matches(text[start:end], pattern)), None)):
            parts += [value.cut(done, start), value.cut(start, end).with_value(replacement)]
            done = end
            if once:
                break
    return value.join([*parts, value.cut(done)])
