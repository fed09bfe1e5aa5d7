"""Finds the effects of an edit on the running system for ``momlint diff``, in the same way as ``check --base``."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from momlint.base.old_files import is_old, plain_name
from momlint.checking.base_revision import BaseCopy
from momlint.checking.results import FileResult, add_problem
from momlint.checking.units import files_of
from momlint.cli import topologies
from momlint.deployments.changes.effects.check import ChangeEffects
from momlint.findings import Severity
from momlint.findings.change_records import AppliedEffect, ChangedLine
from momlint.run.options import ReadingOptions, comparison_arguments_of
from momlint.source.revisions.git import Revision, relative_name
from momlint.source.workspace import Workspace, attempt


def effects_between(old: str, new: str, old_files: Sequence[str], reading: ReadingOptions) -> list[AppliedEffect]:
    """Return the effects of replacing a folder, or a file with one of the same name. Other paths have none."""
    if os.path.isdir(old) and os.path.isdir(new):
        path = os.curdir
    elif os.path.isfile(old) and os.path.isfile(new) and os.path.basename(old) == os.path.basename(new):
        path, old, new = os.path.basename(new), os.path.dirname(old) or os.curdir, os.path.dirname(new) or os.curdir
    else:
        return []
    revision = Revision(work_tree=Path(new).resolve(), folder=Path(old).resolve(), submodules=[])
    names = [os.path.relpath(file, old) for file in old_files]
    reading = reading._replace(
        root=reading.root and os.path.abspath(reading.root),
        var_file=[*map(os.path.abspath, reading.var_file)],
        values=[*map(os.path.abspath, reading.values)],
    )
    with contextlib.chdir(new):
        effects = effects_since(revision, [path], names, reading)
    return [_in_folder(effect, old if effect.line.is_old else new) for effect in effects]


def effects_since(
    revision: Revision, paths: Sequence[str], old_files: Sequence[str], reading: ReadingOptions
) -> list[AppliedEffect]:
    """Return the effects of the edits at some paths. `old_files` are those that the revision's deployments read.

    Raise `ReadTimeout`.
    """
    paths = [*map(relative_name, paths)]
    run = topologies.run_of(paths, reading)
    with run.inputs.reading():
        units, workspace = run.inputs.units(), run.options.workspace()
        arguments = comparison_arguments_of(run.arguments)
        base = BaseCopy(revision, arguments, workspace)
        base.search(paths, (), arguments)
        used = (file for unit in units for file in files_of(unit, workspace))
        files = {*map(relative_name, (*old_files, *used, *base.kinds, *run.inputs.kinds))}
        with base.entered():
            former = {file: _content(file, base.workspace) for file in files}
        edited = {file for file in files if _content(file, workspace) != former[file]}
        if not edited:
            return []
        effects = ChangeEffects(base, edited, run.inputs.kinds, units, workspace)
        workspace.in_time(effects.compare, len(files) * 10)
        problems = workspace.in_time(partial(effects.problems, designs=()), len(files) * 10)
        result = FileResult()
        for problem in problems:
            add_problem(result, problem, min(edited), run.options)
    return [
        AppliedEffect(
            effect=str(problem.data["effect"]),
            breaking=finding.severity is Severity.ERROR,
            code=finding.code,
            name=str(problem.data["name"]),
            address=str(problem.data["address"]),
            message=str(finding.message),
            help=str(finding.help),
            line=ChangedLine(plain_name(finding.file), finding.span.start.line, is_old(finding.file)),
        )
        for problem, finding in zip(problems, result.findings, strict=True)
        if "effect" in problem.data and "fields" not in problem.data  # A field without a rule has no effect to list.
    ]


def _content(file: str, workspace: Workspace) -> bytes | None:
    return attempt(partial(workspace.access(file).read, file))


def _in_folder(effect: AppliedEffect, folder: str) -> AppliedEffect:
    return effect._replace(line=effect.line._replace(file=os.path.normpath(os.path.join(folder, effect.line.file))))
