"""Reports the inputs that belong to no unit, although they may hold requirements."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.findings import Position, Problem, Severity, Span, Summary
from momlint.findings.verdict import Property
from momlint.lint.options import Options
from momlint.lint.results import FileResult, add_problem
from momlint.model.units import Deployment, Unit
from momlint.model.written_files import COMPOSE_FILE, WrittenFolder
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.readers.interface import written_folders

_START = Span(Position(1, 1), Position(1, 1))
_RENDER = "`momlint render --to compose`"


def closed_link_results(links: Sequence[str], kinds: Mapping[str, str], options: Options) -> Iterator[FileResult]:
    """Yield an incomplete result for each YAML file that is a link out of the root. It may be a topology file.

    It leaves a requirement open only in a run with topology files, because most YAML files are none.
    """
    for link in links:
        help_ = "replace the link with the file, allow its folder with `--root`, or use `exclude` if it is no topology"
        problem = Problem("MOM816", _START, phrase("link-leaves-root"), help_, file=link)
        result = FileResult(summary=Summary(complete=False), sources={link: ()})
        result.proof.gaps, result.proof.may_loop = (problem,), 1
        result.proof.with_requirements = int(TOPOLOGY in kinds.values())
        add_problem(result, problem, link, options)
        yield result


def uncompared_results(
    kinds: Mapping[str, str], all_units: Sequence[Unit], units: Sequence[Unit], options: Options
) -> Iterator[FileResult]:
    """Yield a result for each written folder that no unit compares with its design, if the checked `units` touch it."""
    compared = {unit.written_folder for unit in all_units if isinstance(unit, Deployment)}
    uncompared = [written for written in written_folders(kinds, options.workspace()) if written.folder not in compared]
    if not uncompared:
        return
    checked = {real_path(unit) for unit in units if isinstance(unit, str)}
    checked.update(real_path(file) for unit in units if isinstance(unit, Deployment) for file in unit.files)
    checked_folders = {*map(os.path.dirname, checked)}
    for written in uncompared:
        is_beside = bool(written.fault) and os.path.dirname(real_path(written.folder)) in checked_folders
        if not (is_beside or real_path(written.folder) in checked_folders or real_path(written.design) in checked):
            continue
        problem = _problem_of(written)
        result = FileResult(sources={written.list_file: ()})
        if problem.severity is Severity.ERROR:
            result.proof.checked |= {Property.DESIGN}
        add_problem(result, replace(problem, file=written.list_file), written.list_file, options)
        yield result


def _problem_of(written: WrittenFolder) -> Problem:
    if written.fault:
        help_ = "restore the list from Git; if it has the markers of a merge, keep either side and run " + _RENDER
        return Problem("MOM856", _START, phrase("unusable-list", why=written.fault), help_, severity=Severity.ERROR)
    design = written.listed.design
    if written.design:
        help_ = f"correct any mistake in the design or in `{COMPOSE_FILE}`; {_RENDER} restores a deleted file"
        message = phrase("written-files-not-compared", design=design)
        return Problem("MOM856", _START, message, help_, severity=Severity.ERROR)
    help_ = f"if the design has moved, run {_RENDER} with its new path; if it is obsolete, delete this list"
    return Problem("MOM856", _START, phrase("design-is-missing", design=design), help_)
