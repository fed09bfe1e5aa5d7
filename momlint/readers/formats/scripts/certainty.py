"""Decides whether a script's call counts as made, although it runs under a condition that momlint cannot decide.

A `BranchGuard` is such a condition. Its `evidence` is the text of the commands that the condition ran.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.scripts.shell.expansion import ARGUMENT
from momlint.readers.formats.scripts.shell.state import BranchGuard, ProgramCall
from momlint.readers.formats.scripts.shell.strings import Str, visible
from momlint.readers.formats.setups import Setup


def selects_subcommand(guard: BranchGuard) -> bool:
    """Return whether a condition depends only on the script's arguments."""
    names = re.findall(r"\$\{(\w+)\}", guard.evidence)
    is_test = all(line.startswith("test ") for line in guard.evidence.splitlines())
    return bool(names) and is_test and all(re.fullmatch(rf"{ARGUMENT}\d", name) for name in names)


def shared_subcommand(calls: Sequence[ProgramCall]) -> set[BranchGuard]:
    """Return the conditions on the script's arguments that all calls share, such as ``case $1 in setup)``.

    momlint assumes that they hold, because the script does nothing to a broker otherwise.
    """
    shared = set.intersection(*(set(call.guards) for call in calls)) if calls else set()
    return set(filter(selects_subcommand, shared))


def open_guards(
    call: ProgramCall, assumed: Collection[BranchGuard] = (), name: str = "", queries: str = ""
) -> list[BranchGuard]:
    """Return the conditions that may prevent a call.

    A condition that asks the broker whether the object `name` exists does not count, because it exists afterwards.
    The pattern `queries` matches such a query.
    """
    mention = rf"(?<![\w-]){re.escape(name)}(?![\w-])"
    return [
        guard
        for guard in call.guards
        if not guard.settled and guard not in assumed
        if not (name and re.search(queries, guard.evidence) and re.search(mention, guard.evidence))
    ]


def undecided(call: ProgramCall, guard: BranchGuard) -> Problem:
    """Return the problem that a call may or may not be made."""
    if guard.construct:
        return not_modelled(guard.at, guard.construct)
    variable = re.search(r"\$\{(?!COMMAND_OUTPUT|PROCESS)(\w+)\}", guard.evidence)
    help_ = f"pass `--var {variable[1]}=VALUE`" if variable else "check the configuration that the script produces"
    return call.words[0].scalar().problem(phrase("undecided-condition"), help_)


def not_modelled(at: Str, construct: str) -> Problem:
    """Return the problem that a construct is not on the allow-lists."""
    help_ = "export the broker's resulting configuration and check that file, then exclude this script"
    return at.scalar().problem(phrase("shell-not-modelled", what=visible(construct)[:60]), help_)


def for_one_machine(setups: Sequence[Setup]) -> Iterator[Setup]:
    """Yield the set-ups of a command list, but report the local ones if they set a link's policy twice.

    Such a list usually has one section for each machine. Applying it to one broker would hide all but the last.
    """
    local = [setup for setup in setups if not setup.host and not setup.container]
    seen: set[tuple[str, ...]] = set()
    for api, request in ((setup.api, request) for setup in local for request in setup.requests):
        path = tuple(part.value for part in request.path)
        if not api.is_link_policy(request):
            seen.discard(path)
        elif path in seen:
            message = phrase("policy-set-twice")
            help_ = "use one script for each broker, or add a `#!/bin/sh` line if all commands are for one broker"
            yield replace(local[0], requests=[], problems=[request.at.problem(message, help_)])
            yield from (setup for setup in setups if setup.host or setup.container)
            return
        else:
            seen.add(path)
    yield from setups
