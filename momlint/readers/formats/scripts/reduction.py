"""Reduces the calls of a container's start script to the command that starts its broker.

The product's reader then sees a plain command such as ``mosquitto -c FILE``. The other calls become its `steps`.
"""

from __future__ import annotations

import re

from momlint.readers.formats.containers import is_harmless
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Service
from momlint.readers.formats.scripts.certainty import open_guards, undecided
from momlint.readers.formats.scripts.runs import ScriptRun
from momlint.readers.formats.scripts.shell.state import ProgramCall, ShellState
from momlint.source.origin import Sourced


def reduce_command(service: Service, run: ScriptRun, done: set[int]) -> ShellState:
    """Replace a service's command with its main call, and return the state in which that call runs.

    The calls whose ids are `done` have become set-ups, so they keep only their program.
    """
    container, starts = service.container, broker_starts(run)
    calls = [call for call in run.shell.calls if not any(call.state.target)]
    is_unreached = not starts and (run.problem or run.shell.abort or _runs_default(run))
    if is_unreached or not calls:
        # If the entrypoint is unknown, the image and the mounted files identify the broker.
        program = container.service._replace(value="entrypoint" if is_unreached else ":")
        service.container = container._replace(entrypoint=(), command=[program])
        return run.shell.state
    # The main call is the last broker start. Without one, it is the last call that may matter.
    main = (starts or [call for call in calls if not is_harmless(call.program)] or calls)[-1]
    if len({_effect(start, run.shell.products) for start in starts}) > 1 and (guards := open_guards(main)):
        service.problems = [*service.problems, undecided(main, guards[0])]
        # The shortest start has the fewest links.
        main = min(starts, key=lambda start: len(repr(_effect(start, run.shell.products))))
        calls = [call for call in calls if call is main or not any(call is start for start in starts)]
    main_last = sorted(calls, key=lambda call: call is main)
    *steps, command = (words_of(call)[:1] if id(call) in done else words_of(call) for call in main_last)
    environment = {**container.environment, **_exported(run, main)}
    service.container = container._replace(
        entrypoint=(), command=command, steps=[*container.steps, *steps], environment=environment
    )
    return main.state if starts else main.state._replace(files=run.shell.state.files)


def _exported(run: ScriptRun, call: ProgramCall) -> dict[str, Sourced]:
    """Return the environment variables that the script has set for a call."""
    before = {name: value.value for name, value in run.start.environment().items()}
    after = call.state.environment()
    return {name: value.scalar().sourced() for name, value in after.items() if before.get(name) != value.value}


def words_of(call: ProgramCall) -> list[Sourced]:
    """Convert the words of a call for the product readers."""
    return [word.scalar().sourced() for word in call.words]


def broker_starts(run: ScriptRun) -> list[ProgramCall]:
    """Return the calls that start a broker in the container itself."""
    local = (call for call in run.shell.calls if not any(call.state.target))
    return [call for call in local if run.shell.products.starts_broker([word.value for word in call.words])]


def _effect(call: ProgramCall, products: Products) -> object:
    """Return what distinguishes one way to start a broker from another."""
    words = tuple(word.value for word in call.words[1:] if word.value not in ("-detached", "-d", "-v", "-D", "-DV"))
    return words, tuple(
        content and content.value for path, content in call.state.files.items() if products.may_be_config(path)
    )


def _runs_default(run: ScriptRun) -> bool:
    """Return whether an entrypoint runs its arguments, but momlint knows none."""
    return run.word_count <= 2 and any(re.search(r'exec .*"\$\{?@', script.value) for script in run.shell.scripts[:1])
