"""Finds the scripts and Makefiles near a manifest, and evaluates them without running anything."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterator, Mapping
from functools import partial
from itertools import filterfalse

from momlint.base.access import Access
from momlint.base.screening import NameTest, read_if_matching
from momlint.base.tracing import reusable
from momlint.readers.formats.filesystem import names_in, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.commands.kubectl import Commands, read_commands
from momlint.readers.formats.kubernetes.commands.shell_code import recipes
from momlint.readers.formats.scripts.runs import repository_disk
from momlint.readers.formats.scripts.shell.interpreter import Interpreter
from momlint.readers.formats.scripts.shell.state import Jump, Shell, ShellState, Variable
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.source.values import Invalid, PackagingFile, folder_of, join

MAX_CHARACTERS = 200_000
#: The number of folders above a manifest that are searched.
MAX_LEVELS = 3
_NAME = re.compile(r"(?i).*\.(?:sh|bash)|makefile|setup|deploy|install")
#: CI files are not evaluated. They are searched for further instances of a manifest.
_CI_FILE = re.compile(r"(?:^|/)(?:\.github/workflows/.+\.ya?ml|\.gitlab-ci\.yml|Jenkinsfile)$")
_SUBFOLDERS = ("", "scripts", "hack", "bin", ".github/workflows")
_TOOL = re.compile(r"kubectl|KUBECTL|\boc |skupper ")
#: A script that uses no tool counts only if it names another script.
_MAY_RUN_TOOL = rf"{_TOOL.pattern}|(?i:\.(?:ba)?sh)"
_SUPPLIES = re.compile(r"envsubst|\bsed | process | new-app |--from-file|skupper| patch | set +env | expose ")


class DeploymentScripts:
    """Evaluates each file at most once. `variables` are the environment of the commands."""

    def __init__(self, access: Access, variables: Mapping[str, str], products: Products) -> None:
        self._access, self._variables, self._products = access, variables, products
        self._sources: dict[str, list[PackagingFile]] = {}
        self._commands: dict[str, Commands] = {}
        self._near: dict[str, list[Commands]] = {}

    def near(self, file: str) -> list[Commands]:
        """Return the commands that may deploy a manifest. A script that another script runs is part of its caller."""
        folder = folder_of(file)
        if folder not in self._near:
            levels = os.path.relpath(file, self._access.root_for(file)).count(os.sep)
            places = (
                join(folder, "../" * up + sub) for up in range(min(levels, MAX_LEVELS) + 1) for sub in _SUBFOLDERS
            )
            sources = [source for place in dict.fromkeys(places) for source in self._in(place)]
            evaluated = [*map(self._read, _deploying(sources))]
            called = {name for commands in evaluated for name in commands.called}
            self._near[folder] = [commands for commands in evaluated if commands.source.file not in called]
        return self._near[folder]

    def _in(self, folder: str) -> list[PackagingFile]:
        if folder not in self._sources:
            self._sources[folder] = []
            names = names_in(folder, _may_deploy) if self._access.has(folder) else []
            files = (
                join(folder, name) for name in names if _NAME.fullmatch(name) or _CI_FILE.search(f"{folder}/{name}")
            )
            for file in sorted(filterfalse(self._access.excludes, files)):
                # An unreadable file supplies no values, and the missing values are reported.
                with contextlib.suppress(OSError):
                    if read_if_matching(_MAY_RUN_TOOL, file, self._access) is None:
                        continue
                    source = open_source(file, self._access)
                    if len(source.text.text) <= MAX_CHARACTERS:
                        self._sources[folder].append(source)
        return self._sources[folder]

    def _read(self, source: PackagingFile) -> Commands:
        if source.file not in self._commands:
            read = partial(_commands_of, source, self._access, self._variables, self._products)
            self._commands[source.file] = reusable(("commands", source.file), read)
        return self._commands[source.file]


def _commands_of(source: PackagingFile, access: Access, variables: Mapping[str, str], products: Products) -> Commands:
    return read_commands(source, evaluate(source, access, variables, products))


def _deploying(sources: list[PackagingFile]) -> Iterator[PackagingFile]:
    """Yield the files that may supply values to ``kubectl``, and the scripts that mention those files."""
    direct = {
        source.file for source in sources if _TOOL.search(source.text.text) and _SUPPLIES.search(source.text.text)
    }
    names = {os.path.basename(file) for file in direct if file.endswith("sh")}
    for source in sources:
        if source.file in direct or any(name in source.text.text for name in names):
            yield source


def evaluate(source: PackagingFile, access: Access, variables: Mapping[str, str], products: Products) -> Shell:
    """Evaluate a script or a Makefile."""
    text = Str.of(source.whole())
    disk, path = repository_disk(source.whole(), access, products)
    values = {**variables, "0": path, "BASH_SOURCE": path, "IFS": " \t\n"}
    environment = {name: Variable({"0": text.with_value(value)}, name in variables) for name, value in values.items()}
    shell = Interpreter(ShellState(environment, disk.files.working_dir), disk, text, variables)
    for part in _shell_code(source, text, variables):
        done = len(shell.calls)
        try:
            with contextlib.suppress(Jump):  # `exit` ends the part.
                shell.evaluate(part)
        except (Invalid, RecursionError):
            # `read_commands` finds the commands that are lost with this part.
            del shell.calls[done:]
    return shell


def _shell_code(source: PackagingFile, text: Str, variables: Mapping[str, str]) -> Iterator[Str]:
    if source.file.lower().endswith("makefile"):
        yield from recipes(text, variables)
    elif not _CI_FILE.search(source.file):
        yield text


@NameTest
def _may_deploy(name: str) -> bool:
    return bool(_NAME.fullmatch(name) or _CI_FILE.search(f".github/workflows/{name}"))
