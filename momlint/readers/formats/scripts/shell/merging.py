"""Combines the states that the branches of an undecidable condition leave behind."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from momlint.readers.formats.filesystem import OPTIONAL
from momlint.readers.formats.scripts.shell.instances import is_first_start
from momlint.readers.formats.scripts.shell.state import BranchGuard, Shell, ShellState, Variable
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.syntax import ShellStatement
from momlint.readers.formats.scripts.shell.tuning import TUNING, without_tuning

#: A configuration line that cannot affect routing: a comment, or a setting for credentials, logs or resources.
_IRRELEVANT = re.compile(
    r"(?i)\s*(?:#|$|(?![\w.]*definitions)[\w.]*"
    r"(?:passw|_pass|user|ssl|tls|cert|ca(?:file|path)|keyfile|log[_.]|persist|anonymous|listener|disk_|memory)"
    rf"|[\w.]*{TUNING}[\w.]*[ :=]+\S+\s*$"
    r"|protocol )"
)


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
