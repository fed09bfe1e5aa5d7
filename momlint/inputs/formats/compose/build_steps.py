"""Selects the ``RUN`` instructions of a Dockerfile that may change a configuration file."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence

from momlint.findings import Problem
from momlint.inputs.formats.compose.dockerfile import Instruction, exec_form
from momlint.inputs.formats.filesystem import Mount
from momlint.source.values import Scalar, join

CONFIG_NAME = re.compile(r"(?<![\w.-])[\w.-]+\.(?:conf|cfg|config|hocon|json|properties|xml)\b")
_WRITES = re.compile(r"\b(?:sed|awk|perl|envsubst|cp|mv|rm|ln|tee|patch|xmlstarlet|jq)\s|>")
#: The effect of a link or an API call depends on the running container. `find` and `xargs` hide the edited file.
_UNSUPPORTED = re.compile(r"\b(?:ln|find|xargs)\s|rabbitmq(?:ctl|admin)|/api/")


def command_of(arguments: Scalar) -> list[Scalar]:
    """Return the words of a command in exec form or shell form."""
    words = exec_form(arguments)
    return [arguments.with_value("/bin/sh"), arguments.with_value("-c"), arguments] if words is None else words


def edit_command(instruction: Instruction) -> list[Scalar]:
    """Return the command of a ``RUN`` that writes a config file and can be evaluated, or else no words."""
    at, script = instruction.arguments, _script(instruction)
    if not _written_names(script) or _UNSUPPORTED.search(script) or "mount" in instruction.flags:
        return []
    if not instruction.heredocs:
        return command_of(at)
    last = instruction.heredocs[-1].body
    if re.fullmatch(r"<<\S+", at.value):
        return [] if re.match(r"#!(?!.*sh\b)", last.value) else command_of(last)
    return command_of(Scalar(script, at.source, at.start, last.end))


def unread_edit(instruction: Instruction, copies: Sequence[Mount]) -> tuple[Problem, ...]:
    """Return the problem to report if a ``RUN`` that may change or move a copied config file is not evaluated."""
    for name in _written_names(_script(instruction)):
        if any(
            one.target.endswith(f"/{name}") or (one.name and os.path.isfile(join(one.name, name))) for one in copies
        ):
            message = f"this `RUN` instruction may change or move `{name}`, and momlint does not run it"
            return (instruction.arguments.problem(message, "copy or mount the finished file at its final path"),)
    return ()


def _script(instruction: Instruction) -> str:
    return "\n".join([instruction.arguments.value, *(one.body.value + one.name for one in instruction.heredocs)])


def _written_names(script: str) -> list[str]:
    commands = re.findall(r"""(?:"[^"]*"|'[^']*'|[^;&\n])+""", script)
    return [name for command in commands if _WRITES.search(command) for name in CONFIG_NAME.findall(command)]
