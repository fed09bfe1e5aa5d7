"""Redirects the input and output of a statement."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from momlint.readers.formats.scripts.shell.expansion import expand
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.syntax import Redirect


@contextmanager
def redirected(shell: Shell, redirects: Sequence[Redirect], *, lasting: bool = False) -> Iterator[None]:
    """Apply redirections. A file is unknown if it gets error output, or if ``exec`` makes a redirection `lasting`."""
    at, stdin, stdout = shell.at, shell.stdin, shell.stdout
    error_writes = shell.error_writes
    output = None
    appends = has_input = has_errors = False
    for redirect in redirects:
        target, operator = expand(shell, redirect.target), redirect.operator
        if operator.startswith("<"):
            if redirect.descriptor in ("", "0"):
                shell.stdin, has_input = _input(shell, operator, target), True
        elif operator + target.value in (">&1", ">/dev/stdout", ">>/dev/stdout"):
            has_errors |= redirect.descriptor == "2"
        elif redirect.descriptor in ("", "1", "&") and not lasting:
            if target.value in ("2", "/dev/stderr"):
                shell.error_writes += 1
            if operator == ">&" and target.value not in ("2", "-"):
                stdout.append(shell.unknown_output())  # The descriptor may be a copy of standard output.
            output = "/dev/null" if operator == ">&" else target.value
            appends = operator == ">>"
        elif operator != ">&":
            shell.write(target.value, shell.unknown_output())
    if output is not None:
        shell.stdout = []
    try:
        yield
    finally:
        if has_errors and shell.error_writes > error_writes:
            shell.stdout.append(shell.unknown_output())
        if has_input:
            shell.stdin = stdin
        if output is not None:
            written, shell.stdout = shell.stdout, stdout
            shell.write(output, at.join(written), append=appends)


def _input(shell: Shell, operator: str, target: Str) -> Str:
    match operator:
        case "<<<":
            return target.plus("\n")
        case "<<-":
            return target.sub(r"(?m)^\t+", lambda _: "")
        case "<<":
            return target
    return shell.read(target.value)
