"""Decides the conditions of ``test``, ``[`` and ``[[``."""

from __future__ import annotations

import operator
from collections.abc import Sequence

from momlint.readers.formats.conditions import all_of, any_of, negated
from momlint.readers.formats.filesystem import OPTIONAL, below
from momlint.readers.formats.scripts.shell.arithmetic import integer
from momlint.readers.formats.scripts.shell.parameters import absent
from momlint.readers.formats.scripts.shell.patterns import is_decidable, matches, regex
from momlint.readers.formats.scripts.shell.programs import changed_paths
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Status

_NUMERIC = {f"-{name}": getattr(operator, name) for name in ("eq", "ne", "lt", "le", "gt", "ge")}
_MAX_WORDS = 100


def decide(shell: Shell, words: Sequence[Str], *, extended: bool = False) -> Status:
    """Decide a condition. If it is `extended`, the right side of a string comparison is a pattern."""
    values = [word.value for word in words]
    if len(words) > _MAX_WORDS:
        return None
    if len(words) == 3 and values[1] in ("=", "==", "!=", "=~", *_NUMERIC):
        return _compare(words[0].settled, values[1], words[2].settled, extended)
    for signs in (("||", "-o"), ("&&", "-a")):
        for index in range(1, len(words) - 1):
            if values[index] in signs and values[:index].count("(") == values[:index].count(")"):
                sides = [decide(shell, side, extended=extended) for side in (words[:index], words[index + 1 :])]
                return any_of(sides) if "||" in signs else all_of(sides)
    match values:
        case []:
            return False
        case [_] | ["-n", _]:
            return _is_filled(words[-1])
        case ["!", *_]:
            return negated(decide(shell, words[1:], extended=extended))
        case ["(", *_, ")"]:
            return decide(shell, words[1:-1], extended=extended)
        case ["-z", _]:
            return negated(_is_filled(words[1]))
        case ["-v", name]:
            return _is_filled(shell.at.with_value("set") if shell.get(name) else absent(shell, name, shell.at))
        case ["-e" | "-f" | "-r" | "-s" | "-x" | "-w" | "-d" as flag, _]:
            return _exists(shell, flag, words[1].settled)
        case ["=" | "==" | "!=", _]:
            return False  # An unquoted empty variable makes `test` fail.
    return None


def _is_filled(word: Str) -> Status:
    if MARKER.sub("", word.value):
        return True
    return None if word.settled is None else False


def _compare(left: str | None, sign: str, right: str | None, extended: bool) -> Status:
    """Decide a comparison of two strings or numbers. An operand of None is unknown, and so is a result of None.

    If the condition is `extended`, the right side of ``=``, ``==`` and ``!=`` is a shell pattern.
    """
    if left is None or right is None:
        return None
    if sign in _NUMERIC:
        numbers = integer(left), integer(right)
        return None if None in numbers else bool(_NUMERIC[sign](*numbers))
    if sign == "=~":
        pattern = regex(right, extended=True)
        return None if pattern is None else pattern.search(left) is not None
    if extended and not is_decidable(right):
        return None
    return (matches(left, right) if extended else left == right) == (sign != "!=")


def _may_have_created(shell: Shell, name: str) -> bool:
    """Return whether an earlier command may have created a file unseen."""
    path = shell.state.path(name)
    is_copied = any(below(path, other) or "*" in other or MARKER.search(other) for other in shell.state.files)
    return is_copied or any(below(path, other) is not None for call in shell.calls for other in changed_paths(call))


def _exists(shell: Shell, flag: str, name: str | None) -> Status:
    """Decide a file test such as ``-f name``. Return None if the name or the file is unknown.

    Permissions are not modelled, so ``-r``, ``-w`` and ``-x`` only test that the path exists.
    """
    if not name:
        return None if name is None else False
    if content := shell.state.read(name, shell.disk):
        if content.doubt or content.value.startswith(OPTIONAL):
            return None
        return flag != "-d" and (flag != "-s" or bool(content.value))
    if shell.names(name):
        return flag != "-f"
    if shell.state.path(name) in shell.state.files or (shell.state.closed and "*" in name):
        return False
    if flag == "-f" and shell.disk.lacks(shell.state.path(name)) and not _may_have_created(shell, name):
        return False
    return None  # The image or the user's machine may have the file.
