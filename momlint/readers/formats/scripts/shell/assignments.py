"""Evaluates assignments, declarations and the built-in commands that read into variables.

Every variable is stored as an array, and a plain string is its element ``"0"``. `MARKER` matches the placeholder for an
unknown part of a string.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.readers.formats.scripts.shell.arithmetic import calculate, integer
from momlint.readers.formats.scripts.shell.control_flow import explore_functions
from momlint.readers.formats.scripts.shell.expansion import (
    OUTPUT,
    element_key,
    expand,
    expand_fields,
    separator_pattern,
)
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import Shell, Variable
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import ShellWord, Status

#: The start of an assignment, such as ``hosts[1]+=``. The groups hold the name, the index and the ``+``.
ASSIGNMENT = re.compile(r"([A-Za-z_]\w*)(?:\[([^\]]*)\])?(\+?)=")
DECLARATIONS = ("export", "local", "declare", "typeset", "readonly")


def is_assignment(shell: Shell, word: ShellWord) -> bool:
    """Return whether a word is written as an assignment."""
    return ASSIGNMENT.match(shell.script.value, word.start, word.end) is not None


def assign(shell: Shell, text: Str, items: Sequence[ShellWord] | None = None, *, export: bool = False) -> None:
    """Apply an expanded ``NAME=VALUE``, ``NAME[KEY]=VALUE`` or ``NAME+=VALUE``. `items` are an array's elements."""
    match = ASSIGNMENT.match(text.value)
    if match is None:
        return
    name, index, appends = match.groups()
    value = text.cut(match.end())
    old = shell.state.variables.get(name, Variable({}))
    if items is not None:
        _assign_array(shell, name, old if appends else old._replace(items={}, partial=False), items)
    elif (key := element_key(shell, name, text.cut(*match.span(2))) if index else "0") is None:
        shell.define(name, old._replace(partial=True))
    else:
        # An unknown value takes the variable's name, so that `--var NAME=VALUE` can supply it.
        if MARKER.fullmatch(value.value) and (value.text == f"${{{OUTPUT}}}" or name in shell.given):
            value = value.with_value(shell.given[name]) if name in shell.given else value.unknown(name)
            shell.producers[name] = "\n".join(shell.trace[-2:])
        if old.numeric:
            number = calculate(shell, f"{name}+({value.value})" if appends else value.value)
            value = value.unknown(name) if number is None else value.with_value(str(number))
        elif appends and key in old.items:
            value = value.join([old.items[key], value])
        shell.assign(name, value, key, export=export)


def _assign_array(shell: Shell, name: str, old: Variable, words: Sequence[ShellWord]) -> None:
    """Add the elements of ``name=(a b [5]=c)`` to those of `old`, and store the result.

    An unquoted unknown value may expand to any number of elements, so it makes the array `partial`.
    """
    items, partial = dict(old.items), old.partial
    last = max((integer(key) or 0 for key in items), default=-1)
    for word in words:
        is_keyed = shell.script.value.startswith("[", word.start)
        fields = [expand(shell, word)] if is_keyed else expand_fields(shell, [word])
        for item in fields:
            if is_keyed and (match := re.match(r"\[([^\]]*)\]=", item.value)):
                items[match[1]], last = item.cut(match.end()), integer(match[1]) or 0
            elif MARKER.fullmatch(item.value) and not any(part.quoted for part in word.parts):
                partial = True
            else:
                last += 1
                items[str(last)] = item
    shell.define(name, old._replace(items=items, partial=partial))


def declare(shell: Shell, command: str, words: Sequence[ShellWord]) -> Status:
    """Evaluate one of the `DECLARATIONS`."""
    fields: list[tuple[Str, list[ShellWord] | None]] = []
    for word in words:
        if is_assignment(shell, word):
            fields.append((expand(shell, word), word.items))
        else:
            fields += [(field, word.items) for field in expand_fields(shell, [word])]
    options = CommandOptions.of("declare", [field for field, _ in fields])
    flags = "".join(name for name, _ in options.given if len(name) == 1)
    if re.search("[fFp]", flags):
        if "f" in flags:  # Another shell can now call these functions.
            explore_functions(shell, [word.value for word in options.operands] or shell.state.functions)
        shell.stdout.append(shell.unknown_output())
        return None
    if options.gap:
        shell.skip(options.gap)
    elif any(field.value.startswith("+") for field, _ in fields):
        shell.skip("declare +")
    for field, items in fields:
        if MARKER.search(field.value.partition("=")[0]):
            shell.override()
        if not (match := re.match(r"\w+", field.value)):
            continue
        name = match[0]
        old = shell.state.variables.get(name)
        if shell.frames and command not in ("export", "readonly") and "g" not in flags:
            shell.frames[-1].setdefault(name, old)
            old = Variable({})
        if old is None:
            old = Variable({"0": shell.missing(name, field)} if command == "export" and field.value == name else {})
        exported = old.exported or command == "export" or "x" in flags
        associative, numeric = old.associative or "A" in flags, old.numeric or "i" in flags
        shell.define(name, old._replace(exported=exported, associative=associative, numeric=numeric))
        assign(shell, field, items)
        if command == "readonly" or "r" in flags:
            shell.define(name, shell.state.variables[name]._replace(readonly=True))
    return True


def read(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``read``."""
    options = CommandOptions.of("read", words)
    names = [word.value for word in options.operands] or ["REPLY"]
    stdin, array = shell.read("-"), options.text("a")
    if any(map(MARKER.search, [array, *names])):
        shell.override()
    if stdin.doubt or MARKER.fullmatch(stdin.value.strip()) or options.get("n N u"):
        targets = [array] if array else names
        for name in targets:
            value = shell.at.with_value(shell.given[name]) if name in shell.given else shell.at.unknown(name)
            shell.define(name, Variable({} if array else {"0": value}, partial=bool(array)))
        return None
    text, delimiter, _ = stdin.value.partition(options.text("d", "\n")[:1] or "\0")
    line, shell.stdin = stdin.cut(0, len(text)), stdin.cut(len(text) + len(delimiter))
    if not options.get("r"):
        line = line.sub(r"(?s)\\(.)", lambda match: match[1].strip("\n"))
    fields = _fields(shell, line, len(text) + 1 if array else len(names))
    if array:
        shell.define(array, Variable({str(index): field for index, field in enumerate(fields)}))
    else:
        for index, name in enumerate(names):
            shell.assign(name, fields[index] if index < len(fields) else line.with_value(""))
    return bool(delimiter)


def _fields(shell: Shell, line: Str, most: int) -> list[Str]:
    """Split a line as ``read`` does. The last of at most `most` fields holds the rest of the line."""
    fields: list[Str] = []
    start, end = 0, len(line.value)
    for match in re.finditer(separator_pattern(shell), line.value):
        shell.spend()
        if not match[1] and match.start() == 0:
            start = match.end()
        elif not match[1] and match.end() == end:
            end = match.start()
        elif len(fields) < most - 1:
            fields.append(line.cut(start, match.start()))
            start = match.end()
    return [*fields, line.cut(start, end)] if start < end else fields


def read_lines(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``mapfile``."""
    options, stdin = CommandOptions.of("mapfile", words), shell.read("-")
    shell.spend(stdin.value.count("\n"))
    items = {str(index): line.chomp() if options.get("t") else line for index, line in enumerate(stdin.lines())}
    name = options.operands[-1].value if options.operands else "MAPFILE"
    shell.define(name, Variable(items) if stdin.known and options.only("t") else Variable({}, partial=True))
    return True
