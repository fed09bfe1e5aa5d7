"""Evaluates conditional statements. Every branch of an undecidable condition is evaluated under a guard."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from functools import partial

from momlint.formats.scripts.shell.conditions import any_of
from momlint.formats.scripts.shell.expansion import expand, expand_pattern
from momlint.formats.scripts.shell.merging import merge_states, merge_texts
from momlint.formats.scripts.shell.patterns import matches
from momlint.formats.scripts.shell.state import Guard, Jump, Outcome, Shell
from momlint.formats.scripts.shell.strings import MARKER
from momlint.formats.scripts.shell.syntax import Statement, Status


def fork(shell: Shell, branches: Sequence[Callable[[], Status]], since: int) -> Status:
    """Evaluate alternative branches and merge their effects. The condition starts at index `since` of the trace.

    Error handlers are assumed not to run.
    """
    at, before, stdout, evidence = shell.at, shell.state, shell.stdout, "\n".join(shell.trace[since:][-20:])
    outcomes, outputs = [], []
    for branch in branches:
        shell.state, shell.stdout, calls = before, [], len(shell.calls)
        outcome = _attempt(shell, branch, Guard(at, evidence))
        is_idle = len(shell.calls) == calls and outcome.state.files is before.files
        if _handles_error(outcome) or (is_idle and _lacks_installer(outcome)):
            del shell.calls[calls:]
        else:
            outcomes.append(outcome)
            outputs.append(at.join(shell.stdout))
    shell.stdout = stdout
    if not outcomes:
        raise Jump("exit", False)
    stdout.append(merge_texts(shell, outputs, at))
    successes = [one for one in outcomes if not (one.jump and one.status is False)]
    if len(successes) == 1:
        successes[0].guard.settled = True
    continuing = [one for one in outcomes if one.jump is None] or outcomes[-1:]
    for one in outcomes:
        if all(one is not other for other in continuing):
            shell.pending.append((one, Guard(at, evidence, settled=one.status is False)))
    shell.state = merge_states(shell, [one.state for one in continuing], continuing[0].guard)
    if continuing[0].jump:
        raise continuing[0].jump
    return _common([one.status for one in continuing])


def scope(shell: Shell, kinds: Sequence[str], action: Callable[[], Status]) -> Status:
    """Evaluate `action`, and end the certain and possible jumps of the given kinds."""
    start, passing = len(shell.pending), None
    try:
        status = action()
    except Jump as jump:
        status, passing = jump.status, None if jump.kind in kinds else jump
    ended = [pair for pair in shell.pending[start:] if pair[0].jump and pair[0].jump.kind in kinds]
    if not ended:
        if passing:
            raise passing
        return status
    shell.pending[start:] = [pair for pair in shell.pending[start:] if pair[0].jump and pair[0].jump.kind not in kinds]
    outcomes, guard = [one for one, _ in ended], ended[0][1]
    if passing is None:
        outcomes.append(Outcome(guard, shell.state, status, None))
    elif status is not False:
        shell.pending.append((Outcome(guard, shell.state, status, passing), guard))
    shell.state = merge_states(shell, [one.state for one in outcomes], guard)
    return _common([one.status for one in outcomes])


def run_condition(shell: Shell, condition: Statement) -> Status:
    """Evaluate the condition of ``if`` or ``while``, in which a program is not assumed to succeed."""
    outer, shell.in_condition = shell.in_condition, True
    try:
        return shell.run(condition)
    finally:
        shell.in_condition = outer


def run_if(shell: Shell, statement: Statement) -> Status:
    """Evaluate an ``if`` statement."""
    condition, *branches = statement.children
    at, since = shell.at, len(shell.trace)
    status = run_condition(shell, condition)
    if status is not None:
        return shell.run(branches[not status])
    shell.at = at
    return fork(shell, [partial(shell.run, one) for one in branches], since)


def run_list(shell: Shell, statement: Statement) -> Status:
    """Evaluate commands that ``&&`` and ``||`` join."""
    since = len(shell.trace)
    status = shell.run(statement.children[0])
    for link in statement.children[1:]:
        wanted = link.kind == "&&"
        if status is None:
            status = fork(shell, [partial(shell.run, link.children[0]), partial(bool, not wanted)], since)
        elif status == wanted:
            status = shell.run(link.children[0])
    return status


def run_case(shell: Shell, statement: Statement) -> Status:
    """Evaluate a ``case`` statement."""
    subject = expand(shell, statement.words[0])
    shell.trace.append(f"test {subject.text}")
    branches: list[Callable[[], Status]] = []
    for item in statement.children:
        status = any_of(_matches(subject.settled, expand_pattern(shell, word)) for word in item.words)
        if status is not False:
            branches.append(partial(shell.run, item))
        if status:
            break
    else:
        branches.append(lambda: True)
    return branches[0]() if len(branches) == 1 else fork(shell, branches, len(shell.trace) - 1)


def _handles_error(outcome: Outcome) -> bool:
    """Return whether a branch exits with an error, or returns one after it has checked the response to an API call."""
    if outcome.jump is None or outcome.status is not False:
        return False
    return (
        outcome.jump.kind == "exit" or re.search(r"(?m)^curl .*\bX?(?:PUT|POST)\b", outcome.guard.evidence) is not None
    )


def _lacks_installer(outcome: Outcome) -> bool:
    """Return whether a branch exits after a test for an archive, which the user has to download."""
    test = r"(?:! )?-[efrsL] \S+\.(?:zip|tgz|tar\.gz)"
    is_exit = outcome.jump is not None and outcome.jump.kind == "exit"
    return is_exit and re.fullmatch(rf"test {test}(?: \S+ {test})?", outcome.guard.evidence) is not None


def _matches(subject: str | None, pattern: str) -> Status:
    return True if pattern == "*" else None if subject is None or MARKER.search(pattern) else matches(subject, pattern)


def _attempt(shell: Shell, branch: Callable[[], Status], guard: Guard) -> Outcome:
    shell.guards.append(guard)
    shell.status = True  # A `return` without a code in this branch is not known to be an error.
    try:
        status = branch()
    except Jump as jump:
        return Outcome(guard, shell.state, jump.status, jump)
    finally:
        shell.guards.pop()
    return Outcome(guard, shell.state, status, None)


def _common(statuses: Sequence[Status]) -> Status:
    return statuses[0] if len(set(statuses)) == 1 else None
