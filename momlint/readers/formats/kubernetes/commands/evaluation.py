"""Finds the scripts and Makefiles near a manifest, and evaluates them without running anything.

`recipes` extracts the shell code of a Makefile. Each character keeps its location.

The search covers the manifest's folder, three folders above it, and their `_SUBFOLDERS`.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from functools import partial
from itertools import filterfalse

from momlint.base.access import Access
from momlint.base.screening import NameTest, read_if_matching
from momlint.base.tracing import reusable
from momlint.readers.formats.filesystem import names_in, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.commands.kubectl import Commands, read_commands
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

#: A Make assignment, such as ``export HOST ?= mq``. The groups hold ``export``, the name and the value.
_ASSIGNMENT = re.compile(r"(?m)^(export +)?(\w++) *[:?]*= *([^\r\n#]*)")
#: A recipe line as shell code, if it is one command without a redirection, such as ``( bash tests/render.sh -v\n)``.
_SCRIPT_RECIPE = re.compile(r'\( (?:\w+=[^\s;&|<>()`]* +)*(?:(?:ba)?sh +)?"?(?P<script>[\w./${}-]+)[^\n;&|<>()`]*\n\)')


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


def evaluate(
    source: PackagingFile,
    access: Access,
    variables: Mapping[str, str],
    products: Products,
    skipped: Collection[str] = (),
) -> Shell:
    """Evaluate a script or a Makefile. Leave out each recipe line that only runs a script with a `skipped` name."""
    text = Str.of(source.whole())
    disk, path = repository_disk(source.whole(), access, products)
    values = {**variables, "0": path, "BASH_SOURCE": path, "IFS": " \t\n"}
    environment = {name: Variable({"0": text.with_value(value)}, name in variables) for name, value in values.items()}
    shell = Interpreter(ShellState(environment, disk.files.working_dir), disk, text, variables)
    for part in _shell_code(source, text, variables):
        if (call := _SCRIPT_RECIPE.fullmatch(part.value)) and os.path.basename(call["script"]) in skipped:
            continue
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


def recipes(makefile: Str, given: Mapping[str, str]) -> Iterator[Str]:
    """Yield a Makefile's assignments and recipe lines, except for the recipes in a conditional block.

    A variable stays unknown if it has several assignments, or if an included file may override it.
    """
    last_include = max((include.start() for include in re.finditer(r"(?m)^[-s]?include ", makefile.value)), default=-1)
    counts = Counter(re.findall(r"""\b(\w++) *+[:?+]*+=(?!["']?\$[({]\1\b)""", makefile.value))
    if re.search(r"(?m)^(?:export\s*$|\.EXPORT_ALL_VARIABLES)", makefile.value):
        yield makefile.with_value("set -a")
    for match in _ASSIGNMENT.finditer(makefile.value):
        may_be_overridden = match.start() < last_include or (last_include >= 0 and "?=" in match[0])
        if counts[match[2]] == 1 and match[2] not in given and not may_be_overridden:
            yield _as_shell(makefile.cut(*match.span()).with_value(f'{match[1] or ""}{match[2]}="{match[3].strip()}"'))
    yield from makefile.find_all(r"(?m)^export [\w ]++(?=\r?$)")
    depth = 0
    for line in makefile.find_all(r"(?m)^\t(?:.*\\\r?\n)*+.*|^ *+(?:ifn?(?:eq|def)|endif)\b"):
        if not line.value.startswith("\t"):
            depth += -1 if line.value.endswith("endif") else 1
        elif depth == 0:
            yield _as_shell(line.sub(r"^[\s@+-]+", lambda _: "( ")).plus("\n)")


def _as_shell(line: Str) -> Str:
    return line.sub(r"\$\$|\$\((\w+)\)", lambda match: f"${{{match[1]}}}" if match[1] else "$")
