"""Evaluates the commands that test or change the state of the shell and its files, and those that print.

Examples are ``set``, ``cd``, ``cp``, ``test``, ``[[``, ``echo`` and ``printf``. `BUILTINS` maps each name to a function
that takes the expanded arguments and returns the command's status.
"""

from __future__ import annotations

import operator
import posixpath
import re
from collections.abc import Callable, Iterable, Sequence
from functools import partial

from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import all_of, any_of, negated
from momlint.readers.formats.filesystem import OPTIONAL, below, container_path
from momlint.readers.formats.scripts.shell import assignments, programs
from momlint.readers.formats.scripts.shell.arithmetic import calculate, integer
from momlint.readers.formats.scripts.shell.expansion import OUTPUT, absent, element_key
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.parsing import ESCAPE, unescape
from momlint.readers.formats.scripts.shell.patterns import is_decidable, matches, regex
from momlint.readers.formats.scripts.shell.programs import changed_paths
from momlint.readers.formats.scripts.shell.sed import sed
from momlint.readers.formats.scripts.shell.state import Jump, Shell, Variable
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Status

_LETTERS = {"a": "allexport", "e": "errexit", "f": "noglob", "u": "nounset"}

_NUMERIC = {f"-{name}": getattr(operator, name) for name in ("eq", "ne", "lt", "le", "gt", "ge")}
_MAX_WORDS = 100

_DIRECTIVE = re.compile(ESCAPE + r"""|\\["']|%([-0]?[0-9]{0,3})(.)""")


def run_test(shell: Shell, words: Sequence[Str], *, extended: bool = False) -> Status:
    """Decide a condition, and add it to the trace with the commands that produced its unknown values."""
    status = decide_test(shell, words, extended=extended)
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


def echo(shell: Shell, words: Sequence[Str]) -> Status:
    """Print words. Outside Bash, escapes are interpreted without ``-e``, as Dash does."""
    flags = ""
    while words and re.fullmatch("-[neE]+", words[0].value):
        flags, words = flags + words[0].value, words[1:]
    text = shell.at.join(words, " ")
    if "e" in flags or (r"\n" in text.value and not shell.get("BASH")):
        text = text.sub(ESCAPE, unescape)
    shell.stdout.append(text if "n" in flags else text.plus("\n"))
    return True


def printf(shell: Shell, words: Sequence[Str]) -> Status:
    """Print formatted text, or assign it with ``-v``."""
    name = words[1].value if len(words) > 1 and words[0].value == "-v" else ""
    words = words[2:] if name else words
    waiting = [*reversed(words[1:] if words and words[0].value == "--" else words)]
    if not waiting:
        return False
    template, parts = waiting.pop(), []

    def convert(match: re.Match[str]) -> str | Str:
        if match[2] in (None, "%"):
            return match[2] or unescape(match)
        value = waiting.pop() if waiting else template.with_value("")
        if match[2] in "di" and (number := integer(value.value or "0")) is not None:
            return f"%{match[1]}d" % number
        if match[2] not in "sb":
            return value.unknown(OUTPUT) if value.known else value
        value = value.sub(ESCAPE, unescape) if match[2] == "b" else value
        return value if re.search(r'\s|":', value.value) and not match[1] else f"%{match[1]}s" % value.value

    # printf repeats its template until it has used all arguments.
    while True:
        count = len(waiting)
        shell.spend(1, template)
        parts.append(template.sub(_DIRECTIVE, convert))
        if len(waiting) in (0, count):
            break
    if name:
        shell.assign(name, template.join(parts))
    else:
        shell.stdout += parts
    return True


BUILTINS: dict[str, Callable[[Shell, Sequence[Str]], Status]] = {
    "shopt": _shopt,
    "trap": _trap,
    **dict.fromkeys((":", "true"), lambda _shell, _words: True),
    "false": lambda _shell, _words: False,
    "test": run_test,
    "[": lambda shell, words: run_test(shell, words[:-1]),
    "echo": echo,
    "printf": printf,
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


def decide_test(shell: Shell, words: Sequence[Str], *, extended: bool = False) -> Status:
    """Decide a condition. If it is `extended`, the right side of a string comparison is a pattern."""
    values = [word.value for word in words]
    if len(words) > _MAX_WORDS:
        return None
    if len(words) == 3 and values[1] in ("=", "==", "!=", "=~", *_NUMERIC):
        return _compare(words[0].settled, values[1], words[2].settled, extended)
    for signs in (("||", "-o"), ("&&", "-a")):
        for index in range(1, len(words) - 1):
            if values[index] in signs and values[:index].count("(") == values[:index].count(")"):
                sides = [decide_test(shell, side, extended=extended) for side in (words[:index], words[index + 1 :])]
                return any_of(sides) if "||" in signs else all_of(sides)
    match values:
        case []:
            return False
        case [_] | ["-n", _]:
            return _is_filled(words[-1])
        case ["!", *_]:
            return negated(decide_test(shell, words[1:], extended=extended))
        case ["(", *_, ")"]:
            return decide_test(shell, words[1:-1], extended=extended)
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
