"""Evaluates loops. A loop that waits or retries is assumed to succeed.

Each kind of loop has a generator that prepares the next pass, and yields whether that pass certainly happens.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial

from momlint.readers.formats.conditions import negated
from momlint.readers.formats.scripts.shell.arithmetic import calculate
from momlint.readers.formats.scripts.shell.branches import explore, fork, run_tested, scope
from momlint.readers.formats.scripts.shell.expansion import OUTPUT, expand, expand_fields
from momlint.readers.formats.scripts.shell.parameters import ARGUMENT, elements
from momlint.readers.formats.scripts.shell.state import Shell
from momlint.readers.formats.scripts.shell.strings import MARKER
from momlint.readers.formats.scripts.shell.syntax import Parameter, ShellStatement, Status

#: The number of passes after which a `while true` loop that sleeps counts as endless.
_MAX_ENDLESS = 100


def run_loop(shell: Shell, statement: ShellStatement) -> Status:
    """Evaluate a ``for``, ``while`` or ``until`` loop."""
    return scope(shell, [f"break{shell.loop_depth}"], partial(_repeat, shell, statement))


def _repeat(shell: Shell, statement: ShellStatement) -> Status:
    passes = {"for": _items, "for((": _counter}.get(statement.kind, _conditions)(shell, statement)
    continuing = f"continue{shell.loop_depth}"
    body = partial(scope, shell, [continuing], partial(shell.run, statement.children[-1]))
    shell.loop_depth += 1
    status: Status = True
    try:
        for is_certain in passes:
            pending, since = len(shell.pending), len(shell.trace)
            if is_certain:
                status = body()
            else:
                at, before = shell.at, _progress(shell)
                status = fork(shell, [body, lambda: True], since)
                if _progress(shell) != before:  # Later passes start with other values.
                    explore(shell, at, body, merges=True)
            if len(shell.pending) > pending and _has_slept(shell, since) and _is_retry(shell, statement):
                _finish_waiting(shell, pending)
    finally:
        shell.loop_depth -= 1
    return status


def _has_slept(shell: Shell, since: int) -> bool:
    return any(line.startswith("sleep ") for line in shell.trace[since:])


def _name(shell: Shell, loop: ShellStatement) -> str:
    return shell.script.value[loop.words[0].start : loop.words[0].end]


def _is_retry(shell: Shell, loop: ShellStatement) -> bool:
    """Return whether a loop counts attempts, as opposed to visiting a list of names."""
    item = shell.get(_name(shell, loop)) if loop.kind == "for" else None
    return item is None or item.value.isdigit() or not item.known


def _finish_waiting(shell: Shell, start: int) -> None:
    """Take the first successful jump out of a loop that waits for it."""
    for outcome, _ in shell.pending[start:]:
        if outcome.jump and outcome.status is not False:
            del shell.pending[start:]
            outcome.guard.settled = True
            shell.state = outcome.state
            raise outcome.jump


def _items(shell: Shell, loop: ShellStatement) -> Iterator[bool]:
    """Yield, for each pass of a loop, whether it certainly happens."""
    items = expand_fields(shell, loop.words[2:]) if loop.words[1:] else elements(shell, Parameter("@"), shell.at)
    if not items and shell.state.unmodelled:
        items = [shell.at.unknown(OUTPUT)]
    for item in items:
        shell.assign(_name(shell, loop), item)
        yield MARKER.fullmatch(item.value) is None


def _counter(shell: Shell, loop: ShellStatement) -> Iterator[bool]:
    """Yield the passes of ``for ((start; condition; step))``. `clause` evaluates one of these three parts."""

    def clause(number: int) -> int | None:
        return calculate(shell, f"{expand(shell, loop.words[0]).value};;".split(";")[number].strip() or "1")

    clause(0)
    while value := clause(1):
        yield True
        clause(2)
    if value is None:
        yield False


def _conditions(shell: Shell, loop: ShellStatement) -> Iterator[bool]:
    """Yield the passes of a ``while`` or ``until`` loop. Stop after an uncertain pass, or one that changes nothing."""
    endless = 0
    while endless < _MAX_ENDLESS:
        since, before, pending = len(shell.trace), _progress(shell), len(shell.pending)
        status = run_tested(shell, loop.children[0], is_condition=True)
        if loop.kind != "while":
            status = negated(status)
        is_options = re.match(rf"test .*\$\{{{ARGUMENT}1\}}", "".join(shell.trace[since : since + 1]))
        if status is None and is_options and shell.state.arguments is None:
            # A loop that parses unknown arguments may make calls, but the options keep their defaults.
            defaults = shell.state.variables
            yield False
            shell.used_defaults = True
            if not shell.ignores_defaults:
                shell.state = shell.state._replace(variables=defaults)
            del shell.pending[pending:]
            return
        if status is False:
            if shell.is_assumed:
                explore(shell, shell.at, partial(shell.run, loop.children[-1]))
            return
        is_constant = len(shell.trace) == since and _progress(shell) == before
        yield bool(status)
        if status is None or _progress(shell) == before:
            return
        if is_constant and (len(shell.pending) > pending or _has_slept(shell, since)):
            endless += 1


def _progress(shell: Shell) -> object:
    """Return what a loop must change in order to end."""
    shell.spend(len(shell.state.variables) // 10)
    values = {
        name: [item.value for item in variable.items.values()] for name, variable in shell.state.variables.items()
    }
    return values, shell.stdin, shell.state.arguments
