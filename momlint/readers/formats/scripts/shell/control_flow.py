"""Evaluates ``if``, ``case``, ``&&``, ``||`` and loops.

If a condition is undecidable, `fork` evaluates every branch, and `merge_states` combines the resulting states. Each
branch runs under a guard, which marks its calls as conditional. A guard is *settled* if the script can only succeed
through that branch. A *jump* is an ``exit``, ``return``, ``break`` or ``continue``. If only some branches jump, the
jump stays *pending* until `scope` reaches its target.

Each kind of loop has a generator that prepares the next pass, and yields whether that pass certainly happens. A loop
that waits or retries is assumed to succeed.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial

from momlint.readers.formats.conditions import any_of, negated
from momlint.readers.formats.filesystem import OPTIONAL
from momlint.readers.formats.scripts.shell.arithmetic import calculate
from momlint.readers.formats.scripts.shell.expansion import (
    ARGUMENT,
    OUTPUT,
    elements,
    expand,
    expand_fields,
    expand_pattern,
)
from momlint.readers.formats.scripts.shell.instances import is_first_start
from momlint.readers.formats.scripts.shell.patterns import is_decidable, matches
from momlint.readers.formats.scripts.shell.resource_settings import TUNING, without_tuning
from momlint.readers.formats.scripts.shell.state import BranchGuard, BranchOutcome, Jump, Shell, ShellState, Variable
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.readers.formats.scripts.shell.syntax import Parameter, ShellStatement, Status

#: The number of passes after which a `while true` loop that sleeps counts as endless.
_MAX_ENDLESS = 100

#: A configuration line that cannot affect routing: a comment, or a setting for credentials, logs or resources.
_IRRELEVANT = re.compile(
    r"(?i)\s*(?:#|$|(?![\w.]*definitions)[\w.]*"
    r"(?:passw|_pass|user|ssl|tls|cert|ca(?:file|path)|keyfile|log[_.]|persist|anonymous|listener|disk_|memory)"
    rf"|[\w.]*{TUNING}[\w.]*[ :=]+\S+\s*$"
    r"|protocol )"
)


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


def run_loop(shell: Shell, statement: ShellStatement) -> Status:
    """Evaluate a ``for``, ``while`` or ``until`` loop."""
    return scope(shell, [f"break{shell.loop_depth}"], partial(_repeat, shell, statement))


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


def merge_states(shell: Shell, states: Sequence[ShellState], guard: BranchGuard) -> ShellState:
    """Return a state in which everything that differs between `states` is unknown."""
    first, at = states[0], guard.at
    if all(state is first for state in states):
        return first
    shell.spend(sum(len(state.variables) + len(state.files) for state in states) // 10)
    variables, functions = _merge_variables(states, guard), first.functions
    if any(state.functions is not functions for state in states):
        functions = {name: _definitions(name, states) for state in states for name in state.functions}
    files = _merge_files(shell, states, guard)
    options = frozenset.intersection(*(state.options for state in states))
    # Without the two options that only end a script, it makes at least the same calls.
    differing = sorted({name for state in states for name in state.options} - options - {"errexit", "nounset"})
    unmodelled = [*(state.unmodelled for state in states), *(BranchGuard(at, "", construct=name) for name in differing)]
    return first._replace(
        variables=variables,
        files=files,
        functions=functions,
        closed=all(state.closed for state in states),
        is_overridden=any(state.is_overridden for state in states),
        options=options,
        traps=tuple(dict.fromkeys(code for state in states for code in state.traps)),
        unmodelled=next(filter(None, unmodelled), None),
        folder=first.folder if len({state.folder for state in states}) == 1 else "/" + at.unknown("PWD").value,
        arguments=first.arguments if all(state.arguments == first.arguments for state in states) else None,
    )


def _merge_variables(states: Sequence[ShellState], guard: BranchGuard) -> Mapping[str, Variable]:
    """Merge the variables that a branch has changed. The others are the same objects in all states."""
    first = states[0].variables
    changed: dict[str, None] = {}
    for other in (state.variables for state in states if state.variables is not first):
        changed |= {name: None for name, variable in other.items() if first.get(name) is not variable}
        changed |= dict.fromkeys(first.keys() - other.keys())
    merged = {name: _variable(name, [state.variables.get(name) for state in states], guard) for name in changed}
    return {**first, **merged} if merged else first


def _merge_files(shell: Shell, states: Sequence[ShellState], guard: BranchGuard) -> dict[str, Str | None]:
    """Merge the versions of each file that any branch has written or removed."""
    first, at = states[0], guard.at
    files: dict[str, Str | None] = {}
    switched = _register_switch(shell, states, guard)
    instances = tuple(f"{folder}/" for folder in shell.instances if is_first_start(guard, first, folder))
    for path in dict.fromkeys(path for state in states for path in state.files):
        versions = [state.files[path] if path in state.files else shell.disk.read(path) for state in states]
        if path != switched and all(version is versions[0] for version in versions):
            files[path] = versions[0]
            continue
        shell.conditional_files.add(path)
        # After `[ -f FILE ] || create FILE`, the file has the created content.
        tested = re.findall(r"(?m)^test (?:! )?-[efds] (\S+)$", guard.evidence)
        is_tested = any(f"{path}/".startswith(first.path(name) + "/") for name in tested)
        is_created = path == switched or is_tested or path.startswith(instances)
        texts = [version or at.with_value("") for version in versions if version or not is_created]
        files[path] = merge_texts(shell, texts, at) if any(versions) else None
        if path == switched and not all(versions) and (fragment := files[path]):
            files[path] = at.join([at.with_value(OPTIONAL), fragment])
    return files


def _definitions(name: str, states: Sequence[ShellState]) -> tuple[tuple[ShellStatement, Str], ...]:
    return tuple({id(pair[0]): pair for state in states for pair in state.functions.get(name, ())}.values())


def _register_switch(shell: Shell, states: Sequence[ShellState], guard: BranchGuard) -> str | None:
    """Register a condition that either writes one file to a ``.d`` folder or removes it. Return that file.

    All such fragments are checked together, which covers every combination. Switches must not share an input.
    """
    first, last = states[0].files, states[-1].files
    changed = [path for path in {*first, *last} if first.get(path) is not last.get(path)]
    if len(states) != 2 or len(changed) != 1 or not re.search(r"\.d/[^/]+\.conf$", path := changed[0]):
        return None
    inputs = {line for line in guard.evidence.splitlines() if not line.startswith("test ")}
    inputs.update(re.findall(r"\$\{(?!COMMAND_OUTPUT)(\w+)\}", guard.evidence))
    is_independent = bool(inputs) and inputs.isdisjoint(shell.switches)
    shell.switches |= inputs
    return path if is_independent and path in first and path in last else None


def merge_texts(shell: Shell, texts: Sequence[Str], at: Str) -> Str:
    """Return the lines that all texts share. The result has a doubt if the other lines could affect routing."""
    longest = max(texts, key=lambda text: len(text.value))
    if all(text.value == longest.value for text in texts):
        return next((text for text in texts if text.doubt), longest)
    shell.spend(sum(text.value.count("\n") for text in texts))
    all_lines = [text.lines() for text in texts]
    relevant = [[line for line in lines if not _is_irrelevant(line.value)] for lines in all_lines]
    if len({tuple(without_tuning(line.value) for line in lines) for lines in relevant}) == 1:
        return longest.doubted(at) if any(text.doubt for text in texts) else longest
    if len({len(lines) for lines in relevant}) == 1:
        merged = iter([_setting(lines) for lines in zip(*relevant, strict=True)])
        return at.join(line if _is_irrelevant(line.value) else next(merged) for line in all_lines[0]).doubted(at)
    shared = set.intersection(*({line.value for line in lines} for lines in all_lines))
    shortest = min(texts, key=lambda text: len(text.value))
    return (shortest if all(line.value in shared for line in shortest.lines()) else at.with_value("")).doubted(at)


def _is_irrelevant(line: str) -> bool:
    # A single word is a value, such as the output of a function, and not a setting.
    return _IRRELEVANT.match(line) is not None and re.fullmatch(r"[^\s=]+\n?", line) is None


def _setting(lines: Sequence[Str]) -> Str:
    """Merge versions of one line. If they set the same key, its value becomes unknown."""
    first = lines[0]
    if all(line.value == first.value for line in lines):
        return first
    key = re.match(r"\s*[\w.]+[ :=]+", first.value)
    size = key.end() if key and all(line.value.startswith(key[0]) for line in lines) else 0
    return first.join([first.cut(0, size), first.cut(size).unknown("CONDITIONAL_VALUE").plus("\n")])


def _variable(name: str, versions: Sequence[Variable | None], guard: BranchGuard) -> Variable:
    """Merge the versions of a variable from several branches. None means that a branch does not have the variable.

    The result is unknown if the versions differ.
    """
    present = [variable for variable in versions if variable is not None]
    values = {(variable.partial, *((key, item.value) for key, item in variable.items.items())) for variable in present}
    # `[ -z "$NAME" ] && NAME=value` sets a default, like `${NAME:=value}`.
    if len(values) == 1 and (len(present) == len(versions) or f"-z ${{{name}}}" in guard.evidence):
        return present[0]
    is_array = any(variable.partial or variable.items.keys() - {"0"} for variable in present)
    return present[0]._replace(items={} if is_array else {"0": guard.at.unknown(name)}, partial=is_array)
