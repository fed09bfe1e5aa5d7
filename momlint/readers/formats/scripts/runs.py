"""Evaluates one command line, and records the files that it depends on."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.base.progress import announce
from momlint.findings import Problem
from momlint.readers.formats.filesystem import ContainerFiles, Mount, container_path
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.readers.formats.scripts.overlay import files_in
from momlint.readers.formats.scripts.shell.disk import Disk
from momlint.readers.formats.scripts.shell.interpreter import Interpreter
from momlint.readers.formats.scripts.shell.parameters import ARGUMENT
from momlint.readers.formats.scripts.shell.state import Shell, ShellState
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.syntax import Status
from momlint.source.values import Invalid, Scalar, folder_of, join

#: Where a script sees the checked folder, so that results do not depend on its real location.
ROOT = "/repository"


class ScriptRun(NamedTuple):
    """The result of an evaluation. If it stopped at a `problem`, the shell holds no calls and no written files."""

    shell: Shell
    start: ShellState
    word_count: int
    status: Status
    problem: Problem | None = None


def repository_disk(at: Scalar, access: Access, products: Products) -> tuple[Disk, str]:
    """Return the repository's files, and the path of the script that `at` is in. The disk starts in its folder."""
    file = at.source.file
    relative = os.path.relpath(file, access.root_for(file)).replace(os.sep, "/")
    root = join(folder_of(file), "../" * relative.count("/"))
    path = container_path(ROOT, relative)
    folders = [str(folder) for folder in PurePosixPath(path).parents][:-1]
    return Disk(ContainerFiles([Mount(ROOT, at, root)], folders[0], access), products, folders), path


def run_command(
    words: Sequence[Str],
    state: ShellState,
    disk: Disk,
    at: Str,
    given: Mapping[str, str],
    *,
    ignores_defaults: bool = False,
) -> ScriptRun:
    """Evaluate a command line. `given` holds the values from momlint's command line."""
    shell = Interpreter(state, disk, words[0] if words else at, given)
    announce("evaluating a script", shell.at.pieces[0].source.file)
    shell.ignores_defaults = ignores_defaults
    try:
        return ScriptRun(shell, state, len(words), shell.start(words))
    except Invalid as error:
        shell.state, shell.calls = state, []
        help_ = "correct the script, or check the configuration that it produces instead"
        problem = replace(error.problem, message=phrase("script-not-evaluated", why=error), help=help_)
        return ScriptRun(shell, state, len(words), None, problem)


def unfinished(run: ScriptRun) -> Iterator[Problem]:
    """Report why the evaluation may have missed a part of a script."""
    if run.shell.abort and run.status is False:
        message = phrase("script-stops")
        yield run.shell.abort.scalar().problem(message, "pass the missing values with `--var NAME=VALUE`")
    for call in run.shell.calls:
        if call.state.functions and f"${{{ARGUMENT}1}}" in call.words[0].text:
            message = phrase("function-from-arguments")
            yield call.words[0].scalar().problem(message, "call the script from another script in the repository")


def record_inputs(project: Project, run: ScriptRun, used: Iterable[Str]) -> None:
    """Add the files that a run read to a project. It covers the scripts and the sources of the `used` texts.

    A config that the script only tests or copies remains an ordinary config, which `fix` may edit.
    """
    texts, may_be_config = run.shell.disk.texts, run.shell.products.may_be_config
    covered = texts.keys() & {*files_in([*run.shell.scripts, *used])}
    project.covers |= covered
    project.texts.update((name, text) for name, text in texts.items() if name in covered or not may_be_config(name))
