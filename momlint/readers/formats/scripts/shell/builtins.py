"""The commands that change the state of the shell or its files, such as ``set``, ``cd`` and ``cp``.

`BUILTINS` maps each name to a function that takes the expanded arguments and returns the command's status.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Sequence
from functools import partial

from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.filesystem import container_path
from momlint.readers.formats.scripts.shell import assignments, printing, programs
from momlint.readers.formats.scripts.shell.arithmetic import calculate, integer
from momlint.readers.formats.scripts.shell.conditions import decide
from momlint.readers.formats.scripts.shell.expansion import OUTPUT
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.parameters import element_key
from momlint.readers.formats.scripts.shell.sed import sed
from momlint.readers.formats.scripts.shell.state import Jump, Shell, Variable
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Status

_LETTERS = {"a": "allexport", "e": "errexit", "f": "noglob", "u": "nounset"}


def run_test(shell: Shell, words: Sequence[Str], *, extended: bool = False) -> Status:
    """Decide a condition, and add it to the trace with the commands that produced its unknown values."""
    status = decide(shell, words, extended=extended)
    line = " ".join(word.text for word in words)
    shell.trace.append(f"test {line}")
    shell.trace += [shell.producers[name] for name in re.findall(r"\$\{(\w+)\}", line) if name in shell.producers]
    return status


def copy(shell: Shell, source: str, target: str, *, move: bool = False) -> None:
    """Copy a file or a folder to its new path."""
    waiting = [(source, target)]
    while waiting:
        source, target = waiting.pop()
        if names := shell.names(source):
            waiting += [(f"{source}/{name}", f"{target}/{name}") for name in names]
        elif shell.state.path(source) != shell.state.path(target):
            shell.write(target, shell.read(source))
            if move:
                shell.write(source, None)


def destination(shell: Shell, source: str, target: str) -> str:
    """Return the path of a copy. The image's folders are unknown, so a target without a suffix counts as a folder."""
    name = posixpath.basename(source.rstrip("/"))
    is_folder = "." in name and posixpath.splitext(target)[1] in ("", ".d") and not shell.names(source)
    # A trailing slash or existing entries prove a folder. The guess `is_folder` does not apply to a known file.
    if target.endswith("/") or shell.names(target) or (is_folder and not shell.state.read(target, shell.disk)):
        return posixpath.join(target, name)
    return target


def _copy(shell: Shell, words: Sequence[Str], *, move: bool = False) -> Status:
    options = CommandOptions.of("install", words)
    names = [word.value for word in (*options.operands, *(folder.plus("/") for folder in options.all("t")))]
    for source in names[:-1]:
        # With several sources, the last operand is a folder.
        target = destination(shell, source, f"{names[-1]}/" if len(names) > 2 else names[-1])
        if not (options.get("n") and shell.state.read(target, shell.disk)):
            copy(shell, source, target, move=move)
    return True


def _remove(shell: Shell, words: Sequence[Str]) -> Status:
    waiting = [word.value for word in CommandOptions(words).operands if word.value]
    while waiting:
        name = waiting.pop()
        inside = shell.names(name) if shell.state.closed else []
        waiting += [f"{name}/{child}" for child in inside]
        if not inside:
            shell.write(name, None)
    return True


def _touch(shell: Shell, words: Sequence[Str]) -> Status:
    for name in CommandOptions.of("touch", words).operands:
        if not shell.state.read(name.value, shell.disk):
            shell.write(name.value, name.with_value(""), append=True)
    return True


def _tee(shell: Shell, words: Sequence[Str]) -> Status:
    options, content = CommandOptions(words), shell.read("-")
    for name in options.operands:
        shell.write(name.value, content, append=bool(options.get("a append")))
    shell.stdout.append(content)
    return True


def _change_folder(shell: Shell, words: Sequence[Str]) -> Status:
    names = CommandOptions(words).operands or [shell.at.with_value("/root")]
    name = (shell.get("OLDPWD") if names[0].value == "-" else None) or names[0]
    shell.assign("OLDPWD", name.with_value(shell.state.folder))
    shell.state = shell.state._replace(folder=shell.disk.locate(container_path(shell.state.folder, name.value)))
    return True


def _push_folder(shell: Shell, words: Sequence[Str]) -> Status:
    shell.spend(len(shell.state.pushed) // 50)
    shell.state = shell.state._replace(pushed=(*shell.state.pushed, shell.state.folder))
    return _change_folder(shell, words)


def _pop_folder(shell: Shell, _words: Sequence[Str]) -> Status:
    pushed = shell.state.pushed
    shell.state = shell.state._replace(pushed=pushed[:-1])
    return bool(pushed) and _change_folder(shell, [shell.at.with_value(pushed[-1])])


def set_options(shell: Shell, command: str, names: Iterable[str], *, is_on: bool) -> None:
    """Switch options of ``set`` or ``shopt``."""
    for name in names:
        status, options = allow_lists("shell")[f"{command}-options"].status(name), shell.state.options
        if status == "modelled":
            changed = {_LETTERS.get(name, name)}
            shell.state = shell.state._replace(options=options | changed if is_on else options - changed)
        elif status == "gap":
            shell.skip(f"{command} {name}")


def _set(shell: Shell, words: Sequence[Str]) -> Status:
    while words and re.fullmatch(r"[-+]\w+", flags := words[0].value):
        end = 1 + flags.count("o")
        names = [*flags[1:].replace("o", ""), *(word.value for word in words[1:end])]
        set_options(shell, "set", names, is_on=flags[0] == "-")
        words = words[end:]
    if words:
        # The output of a program may be any number of words.
        rest = [words[-1]] * 8 if words[-1].text == f"${{{OUTPUT}}}" else []
        if words[0].value in ("-", "--"):
            words = words[1:]
        shell.state = shell.state._replace(arguments=[*words, *rest])
    return True


def _shopt(shell: Shell, words: Sequence[Str]) -> Status:
    options = CommandOptions(words)
    if not options.get("s u"):
        return programs.call(shell, [shell.at.with_value("type")])
    names = [word.value for word in options.operands]
    set_options(shell, "set" if options.get("o") else "shopt", names, is_on=bool(options.get("s")))
    return True


def _trap(shell: Shell, words: Sequence[Str]) -> Status:
    operands = CommandOptions(words).operands
    signals = {word.value.upper() for word in operands[1:]}
    options = shell.state.options | (signals & {"ERR"})
    handlers = operands[:1] if signals else []
    shell.state = shell.state._replace(traps=(*shell.state.traps, *handlers), options=options)
    shell.skip("".join(f"trap {name}" for name in signals & {"DEBUG", "RETURN"}))
    return True


def _shift(shell: Shell, words: Sequence[Str]) -> Status:
    count, arguments = integer(words[0].value) if words else 1, shell.state.arguments
    if arguments is not None and count is not None and count > len(arguments):
        return False
    shell.state = shell.state._replace(arguments=None if arguments is None or count is None else arguments[count:])
    return True


def _unset(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``unset`` for functions, variables and array elements. An unknown name may refer to any variable."""
    for word in (options := CommandOptions(words)).operands:
        name, _, index = word.value.removesuffix("]").partition("[")
        if options.get("f") or (name in shell.state.functions and name not in shell.state.variables):
            functions = {other: bodies for other, bodies in shell.state.functions.items() if other != name}
            shell.state = shell.state._replace(functions=functions)
            continue
        if MARKER.search(name):
            shell.override()
        old = shell.state.variables.get(name, Variable({}))
        key = element_key(shell, name, word.with_value(index)) if index else None
        items = {other_key: item for other_key, item in old.items.items() if other_key != key}
        shell.define(name, old._replace(items=items, partial=old.partial or key is None) if index else Variable({}))
    return True


def _leave(kind: str, shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``exit`` or ``return``."""
    code = integer(words[0].value) if words else None
    code = code and code % 256
    shell.code = code or 1
    # Record a failing `exit` only if it does not depend on an undecidable condition.
    if kind == "exit" and code and not shell.guards and not shell.pending:
        shell.abort = shell.at
    if code is not None:
        raise Jump(kind, code == 0)
    if words:  # The exit code is unknown.
        raise Jump(kind, None)
    raise Jump(kind, shell.status or None)


def _leave_loop(kind: str, shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``break`` or ``continue``. The jump's kind ends with the depth of the loop that it targets."""
    if shell.loop_depth:
        levels = max(integer(words[0].value) or 1, 1) if words else 1
        raise Jump(f"{kind}{max(shell.loop_depth - levels, 0)}")
    return True


def _let(shell: Shell, words: Sequence[Str]) -> Status:
    value = calculate(shell, ",".join(word.value for word in words))
    return None if value is None else value != 0


def _getopts(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``getopts``. If the script may have options, the option and its value become unknown."""
    shell.assign("OPTIND", shell.at.with_value("1"))
    arguments = shell.state.arguments
    shell.used_defaults |= arguments is None
    if arguments is None:
        may_have_options = shell.ignores_defaults
    else:
        may_have_options = any(argument.value.startswith("-") for argument in arguments)
    if not may_have_options:
        return False
    for name in ("OPTARG", "OPTIND", *(word.value for word in words[1:2])):
        shell.assign(name, shell.at.unknown(name))
    return None


BUILTINS: dict[str, Callable[[Shell, Sequence[Str]], Status]] = {
    "shopt": _shopt,
    "trap": _trap,
    **dict.fromkeys((":", "true"), lambda _shell, _words: True),
    "false": lambda _shell, _words: False,
    "test": run_test,
    "[": lambda shell, words: run_test(shell, words[:-1]),
    "echo": printing.echo,
    "printf": printing.printf,
    "read": assignments.read,
    "mapfile": assignments.read_lines,
    "readarray": lambda shell, words: shell.invoke([shell.at.with_value("mapfile"), *words]),
    **dict.fromkeys(("cp", "ln", "install"), _copy),
    "mv": partial(_copy, move=True),
    "rm": _remove,
    "touch": _touch,
    "tee": _tee,
    "sed": sed,
    "cd": _change_folder,
    "pushd": _push_folder,
    "popd": _pop_folder,
    "set": _set,
    "shift": _shift,
    "unset": _unset,
    "let": _let,
    "getopts": _getopts,
    **{kind: partial(_leave, kind) for kind in ("exit", "return")},
    **{kind: partial(_leave_loop, kind) for kind in ("break", "continue")},
}
