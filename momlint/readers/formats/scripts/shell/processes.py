"""Starts the scripts that a command names, in the same shell or in a new one."""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections.abc import Sequence
from functools import partial

from momlint.base.loading import load
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.filesystem import container_path
from momlint.readers.formats.scripts.shell import programs
from momlint.readers.formats.scripts.shell.branches import scope
from momlint.readers.formats.scripts.shell.builtins import set_options
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.parameters import passed_on
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.syntax import Status

SHELLS = ("sh", "bash", "ash", "dash", "ksh", "zsh")
_PATH = ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin")
#: The entrypoints of stock images, which run their arguments.
_ENTRYPOINT = re.compile(r"(?:^|/)docker-entrypoint\.sh$|^/opt/bitnami/scripts/\w+/entrypoint\.sh$")


def source(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate a file in the current shell."""
    script, before = shell.read(words[0].value), shell.state
    if script.doubt:
        status = programs.call(shell, words)
        if allow_lists("shell")["includes"].find(words[0].value):
            shell.state = shell.state._replace(closed=False)
        elif "*" not in words[0].value:  # A pattern without a match names no file.
            shell.override()
        return status
    shell.scripts.append(script)
    shell.assign("BASH_SOURCE", _own_path(shell, words[0]))
    if words[1:]:
        shell.state = shell.state._replace(arguments=words[1:])
    status = scope(shell, ["return"], partial(shell.evaluate, script))
    shell.define("BASH_SOURCE", before.variables.get("BASH_SOURCE"))
    if words[1:]:
        shell.state = shell.state._replace(arguments=before.arguments)
    return status


def run_shell(shell: Shell, words: Sequence[Str]) -> Status:
    """Evaluate ``sh -c TEXT``, ``sh FILE`` or a script on standard input."""
    options = CommandOptions.of("bash", words[1:], mixed=False)
    operands, is_bash = options.operands, words[0].value.endswith("bash")
    if options.get("c") and operands:
        return _start(shell, operands[0], operands[1:] or words[:1], options, is_bash)
    if operands and not options.get("s"):
        return run_file(shell, operands, options, is_bash=is_bash)
    script, shell.stdin = shell.read("-"), None
    if script.doubt:
        return programs.call(shell, words)
    return _start(shell, script, [words[0], *operands], options, is_bash)


def run_file(
    shell: Shell, words: Sequence[Str], options: CommandOptions | None = None, *, is_bash: bool = False
) -> Status:
    """Evaluate a program if it is a shell script of the repository. Otherwise record its call."""
    name = words[0].value
    folders = [*_PATH, *(path.value.split(":") if (path := shell.get("PATH")) else ())]
    if "/" in name or name.endswith(".sh") or shell.state.closed:
        folders.insert(0, "")
    if re.fullmatch(shell.products.scripts.launchers, posixpath.basename(name)):
        folders = []  # A copy of a product's own launcher is not evaluated.
    elif "/" in name:
        folders = folders[:1]
    for folder in folders:
        if folder and any(shell.state.target):
            break
        script = shell.state.read(posixpath.join(folder, name), shell.disk)
        if script and not script.doubt and _is_shell(name, script.value):
            script_path = _own_path(shell, words[0].with_value(posixpath.join(folder, name)))
            shebang = script.value.partition("\n")[0] if script.value.startswith("#!") else ""
            first_line = script.cut(0, len(shebang))
            options = options or CommandOptions.of("bash", first_line.find_all(r"(?<= )(?:-(?!S)|(?<=o ))\S+"))
            return _start(
                shell, script, [script_path, *words[1:]], options, is_bash or bool(re.match(r"#!.*bash", script.value))
            )
    if _ENTRYPOINT.search(name) and words[1:]:
        return shell.invoke(words[1:])
    return programs.call(shell, words)


def _is_shell(name: str, text: str) -> bool:
    if text.startswith("#!"):
        return re.match(rf"#!.*\b(?:{'|'.join(SHELLS)}|bashio)\b", text) is not None
    return "\0" not in text and posixpath.splitext(name)[1] in ("", ".sh", ".bash")


def _own_path(shell: Shell, name: Str) -> Str:
    return name.with_value(shell.disk.locate(container_path(shell.state.folder, name.value)))


def _start(shell: Shell, script: Str, words: Sequence[Str], options: CommandOptions, is_bash: bool) -> Status:
    """Evaluate a script with the exported variables. `words` start with ``$0``."""
    state = shell.state
    variables = {name: old._replace(readonly=False) for name, old in state.variables.items() if old.exported}
    shell.state = state._replace(variables=variables, arguments=passed_on(words[1:]), options=frozenset())
    shell.skip(options.gap)
    for name, value in options.given:
        if name in ("o", "O", "a", "e", "f", "u"):
            set_options(shell, "shopt" if name == "O" else "set", [value.value or name], is_on=True)
    shell.scripts.append(script)
    shell.assign("0", words[0])
    shell.assign("BASH_SOURCE", words[0])
    if is_bash:
        shell.assign("BASH", words[0])
    shell.assign("IFS", words[0].with_value(" \t\n"))
    was_tested, shell.is_tested = shell.is_tested, False
    digest = hashlib.sha256(script.value.encode(errors="replace")).hexdigest()
    stand_in = shell.products.scripts.written_programs.get(digest)
    try:
        return load(stand_in)(shell) if stand_in else shell.evaluate(script)
    finally:
        shell.is_tested = was_tested
