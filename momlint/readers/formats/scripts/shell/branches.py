"""Evaluates ``if``, ``case``, ``&&`` and ``||``.

If a condition is undecidable, `fork` evaluates every branch and merges the resulting states. Each branch runs under a
guard, which marks its calls as conditional. A guard is *settled* if the script can only succeed through that branch.
A *jump* is an ``exit``, ``return``, ``break`` or ``continue``. If only some branches jump, the jump stays *pending*
until `scope` reaches its target.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from functools import partial

from momlint.readers.formats.conditions import any_of
from momlint.readers.formats.scripts.shell.expansion import expand, expand_pattern
from momlint.readers.formats.scripts.shell.merging import merge_states, merge_texts
from momlint.readers.formats.scripts.shell.parameters import ARGUMENT
from momlint.readers.formats.scripts.shell.patterns import is_decidable, matches
from momlint.readers.formats.scripts.shell.state import BranchGuard, BranchOutcome, Jump, Shell
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.syntax import ShellStatement, Status


def fork(shell: Shell, branches: Sequence[Callable[[], Status]], since: int) -> Status:
    """Evaluate alternative branches and merge their effects. The condition starts at index `since` of the trace.

    An error handler is assumed not to run. If one branch creates the marker file that the condition tests, the other
    branch is also assumed not to run.
    """
    at, before, stdout = shell.at, shell.state, shell.stdout
    evidence = "\n".join(shell.trace[since:][-20:])
    # Run each branch from the same state.
    outcomes, outputs = [], []
    for branch in branches:
        shell.state, shell.stdout = before, []
        calls = len(shell.calls)
        outcome = _attempt(shell, branch, BranchGuard(at, evidence))
        if _handles_error(outcome):
            shell.unlikely += shell.calls[calls:]
            del shell.calls[calls:]
        else:
            outcomes.append(outcome)
            outputs.append(at.join(shell.stdout))
    shell.stdout = stdout
    if not outcomes:
        raise Jump("exit", status=False)
    stdout.append(merge_texts(shell, outputs, at))
    successes = [outcome for outcome in outcomes if not (outcome.jump and outcome.status is False)]
    if len(successes) == 1:
        successes[0].guard.settled = True
    # The script continues from the branches that do not jump. The jumps of the others stay pending.
    continuing = [outcome for outcome in outcomes if outcome.jump is None] or outcomes[-1:]
    continuing = [outcome for outcome in continuing if outcome.guard.settled] or continuing
    for outcome in outcomes:
        if outcome.jump and all(outcome is not other for other in continuing):
            shell.pending.append((outcome, BranchGuard(at, evidence, settled=outcome.status is False)))
    shell.state = merge_states(shell, [outcome.state for outcome in continuing], continuing[0].guard)
    if continuing[0].jump:
        raise continuing[0].jump
    return _common([outcome.status for outcome in continuing])


def explore(shell: Shell, at: Str, action: Callable[[], Status], *, merges: bool = False) -> None:
    """Evaluate code that is assumed not to run, and record its calls as unlikely.

    If it `merges`, the variables and files that it changes become unknown.
    """
    if at.pieces[0] in shell.exploring:
        return
    before, calls, pending, trace = shell.state, len(shell.calls), len(shell.pending), len(shell.trace)
    saved = shell.at, shell.stdin, shell.stdout, shell.status, shell.code, shell.switch, shell.is_assumed
    writers = shell.writers if merges else dict(shell.writers)
    shell.stdout = []
    shell.exploring.add(at.pieces[0])
    outcome = _attempt(shell, action, BranchGuard(at, ""))
    shell.exploring.remove(at.pieces[0])
    shell.unlikely += shell.calls[calls:]
    del shell.calls[calls:], shell.pending[pending:], shell.trace[trace:]
    shell.at, shell.stdin, shell.stdout, shell.status, shell.code, shell.switch, shell.is_assumed = saved
    shell.writers = writers
    is_merged = merges and outcome.jump is None
    shell.state = merge_states(shell, [before, outcome.state], outcome.guard) if is_merged else before


def explore_functions(shell: Shell, names: Iterable[str]) -> None:
    """Explore the functions that something may call with unknown arguments."""
    for name in [name for name in names if name in shell.state.functions]:
        words = [shell.at.with_value(name), shell.at.unknown(f"{ARGUMENT}1")]
        explore(shell, words[0], partial(shell.call_function, words))


def scope(shell: Shell, kinds: Sequence[str], action: Callable[[], Status]) -> Status:
    """Evaluate the body of a loop, function or subshell, and catch the jumps of the given kinds.

    The states in which a pending jump may have left the body are merged with the state at its end.
    """
    start, passing = len(shell.pending), None
    try:
        status = action()
    except Jump as jump:
        status = jump.status
        if jump.kind not in kinds:
            passing = jump
    ended = [pair for pair in shell.pending[start:] if pair[0].jump and pair[0].jump.kind in kinds]
    if not ended:
        if passing:
            raise passing
        return status
    shell.pending[start:] = [pair for pair in shell.pending[start:] if pair[0].jump and pair[0].jump.kind not in kinds]
    outcomes, guard = [outcome for outcome, _ in ended], ended[0][1]
    if passing is None:
        outcomes.append(BranchOutcome(guard, shell.state, status, None))
    elif status is not False:
        shell.pending.append((BranchOutcome(guard, shell.state, status, passing), guard))
    shell.state = merge_states(shell, [outcome.state for outcome in outcomes], guard)
    return _common([outcome.status for outcome in outcomes])


def run_tested(shell: Shell, statement: ShellStatement, *, is_condition: bool = False) -> Status:
    """Evaluate a statement whose status is used. In a condition, a program is not assumed to succeed."""
    outer = shell.in_condition, shell.is_tested
    shell.in_condition, shell.is_tested = is_condition or shell.in_condition, True
    try:
        return shell.run(statement)
    finally:
        shell.in_condition, shell.is_tested = outer


def run_if(shell: Shell, statement: ShellStatement) -> Status:
    """Evaluate an ``if`` statement."""
    condition, *branches = statement.children
    at, since = shell.at, len(shell.trace)
    status = run_tested(shell, condition, is_condition=True)
    if status is not None:
        then, otherwise = branches
        taken, skipped = (then, otherwise) if status else (otherwise, then)
        if shell.is_assumed:
            explore(shell, at, partial(shell.run, skipped))
        return shell.run(taken)
    shell.at = at
    return fork(shell, [partial(shell.run, branch) for branch in branches], since)


def run_list(shell: Shell, statement: ShellStatement) -> Status:
    """Evaluate commands that ``&&`` and ``||`` join."""
    at, since, assumptions = shell.at, len(shell.trace), shell.assumptions
    status = run_tested(shell, statement.children[0])
    for link in statement.children[1:]:
        wanted, command = link.kind == "&&", link.children[0]
        action = partial(shell.run, command) if link is statement.children[-1] else partial(run_tested, shell, command)
        if status is None:
            status = fork(shell, [action, partial(bool, not wanted)], since)
        elif status == wanted:
            status = action()
        elif shell.assumptions > assumptions:
            explore(shell, at, action, merges=True)
    return status


def run_case(shell: Shell, statement: ShellStatement) -> Status:
    """Evaluate a ``case`` statement."""
    subject = expand(shell, statement.words[0])
    shell.trace.append(f"test {subject.text}")
    branches: list[Callable[[], Status]] = []
    for item in statement.children:
        status = any_of(
            _matches(None if shell.state.unmodelled else subject.settled, expand_pattern(shell, word))
            for word in item.words
        )
        if status is not False:
            branches.append(partial(shell.run, item))
        if status:
            break
    else:
        branches.append(lambda: True)
    return branches[0]() if len(branches) == 1 else fork(shell, branches, len(shell.trace) - 1)


def _handles_error(outcome: BranchOutcome) -> bool:
    """Return whether a branch exits with an error, or returns one after it has checked the response to an API call."""
    if outcome.jump is None or outcome.status is not False:
        return False
    return (
        outcome.jump.kind == "exit" or re.search(r"(?m)^curl .*\bX?(?:PUT|POST)\b", outcome.guard.evidence) is not None
    )


def _matches(subject: str | None, pattern: str) -> Status:
    if pattern == "*":
        return True
    if subject is None or not is_decidable(pattern):
        return None
    return matches(subject, pattern)


def _attempt(shell: Shell, branch: Callable[[], Status], guard: BranchGuard) -> BranchOutcome:
    """Evaluate one branch under a guard, and return its final state with any jump that ended it."""
    shell.guards.append(guard)
    shell.status, shell.is_assumed = True, True  # A `return` without a code here is not known to be an error.
    try:
        status = branch()
    except Jump as jump:
        return BranchOutcome(guard, shell.state, jump.status, jump)
    finally:
        shell.guards.pop()
    return BranchOutcome(guard, shell.state, status, None)


def _common(statuses: Sequence[Status]) -> Status:
    return statuses[0] if len(set(statuses)) == 1 else None
