"""Classifies the commands of a container. `momlint.readers.formats.scripts` has already evaluated its shell code."""

from __future__ import annotations

import posixpath
from collections.abc import Sequence

from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.containers import Container
from momlint.source.origin import Sourced


def commands_of(container: Container) -> list[list[Sourced]]:
    """Return the commands that a container runs. Its main command comes last."""
    return [[*words] for words in (*container.steps, [*container.entrypoint, *container.command]) if words]


def program_of(command: Sequence[Sourced]) -> str:
    """Return the name of a command's program, without its folder."""
    return posixpath.basename(command[0].value)


def is_harmless(program: str) -> bool:
    """Return whether a program neither starts a broker nor changes a config, apart from output that is redirected."""
    return allow_lists("shell")["programs"].status(program) == "harmless"
