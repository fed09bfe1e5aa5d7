"""Recognises the calls and conditions that concern a generated broker instance.

A *generator* is a tool that creates an instance folder with a config file, such as ``artemis create``.
"""

from __future__ import annotations

import re

from momlint.base.loading import load
from momlint.readers.formats.filesystem import below
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.scripts.shell.state import BranchGuard, ProgramCall, ShellState
from momlint.readers.formats.scripts.shell.strings import UNKNOWN


def created_config(call: ProgramCall, products: Products) -> str | None:
    """Return the absolute path of the config file of the instance that a call creates, if any."""
    for generator in products.scripts.generators:
        if folder := load(generator.created_folder)(call):
            return f"{folder}{generator.config}"
    return None


def is_first_start(guard: BranchGuard, state: ShellState, folder: str) -> bool:
    """Return whether a condition only tests whether an instance, or a file in it, exists."""
    tests = [re.fullmatch(r"test (?:! )?-[efdsx] (\S+)(?: -o .*)?", line) for line in guard.evidence.splitlines()]
    paths = [test and state.path(test[1].replace("${", UNKNOWN + "{")) for test in tests]
    return bool(paths) and all(path and below(path, folder) is not None for path in paths)
