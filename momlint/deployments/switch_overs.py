"""Withdraws a loop whose links may never run together, because a runbook stops one before it starts another."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.phrasing import phrase
from momlint.checking.adjusting import analyse_input
from momlint.checking.options import Options
from momlint.checking.results import FileResult, add_problem
from momlint.checking.units import units_of
from momlint.deployments.finishing import finish_deployment
from momlint.deployments.incomplete import account_for_gaps
from momlint.findings import Finding, Problem, Severity
from momlint.model.units import Deployment
from momlint.readers.interface import open_deployment
from momlint.rules.interface import FleetServices
from momlint.source.gaps import gap

if TYPE_CHECKING:
    from momlint.readers.formats.runbooks import SwitchOver
    from momlint.readers.inputs.opened import OpenedDeployment

_LOOP = "MOM801"
#: The largest number of states of one deployment that are checked. A loop in any further state stays an error.
_MAX_STATES = 16


def account_for_switch_overs(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Replace each such loop with a gap that names it. The findings must be at their real locations.

    One finding may stand for several loops, so the states before and after the switch-over are checked on their own.
    """
    assert opened.deployment is not None
    states = _States(opened.deployment, options, services)
    for loop in _loops(result):
        steps = states.switch_over(loop)
        remaining = None if steps is None else states.loops_around(steps, {})
        if steps is None or remaining is None:
            continue
        result.findings.remove(loop)
        for other in remaining:
            if all(_places(other) != _places(known) for known in _loops(result)):
                result.findings.append(other)
        doubt = _doubt(loop, steps)
        add_problem(result, replace(doubt, severity=Severity.NOTE) if loop.is_hidden else doubt, loop.file, options)
        result.proof.gaps += (doubt,)
        result.proof.may_loop = 1
        result.summary.complete = False
    return result


class _States:
    """Checks a deployment without some of its links."""

    def __init__(self, deployment: Deployment, options: Options, services: FleetServices) -> None:
        self._deployment, self._options, self._services = deployment, options, services
        self._count = 0

    def switch_over(self, loop: Finding) -> SwitchOver | None:
        """Return the steps that replace one link of a loop with another."""
        from momlint.readers.formats.runbooks import declaration_at, service_with, switch_over

        access = self._options.workspace().access(loop.file)
        projects = [package.file for package in self._deployment.packages if package.format == "compose"]
        try:
            links = {
                link
                for file, line in _places(loop)
                if (link := declaration_at(file, line, access) or service_with(file, projects, access))
            }
            return switch_over(links, access) if len(links) > 1 else None
        except OSError:
            return None  # A file that cannot be read shows no order, so the loop stays an error.

    def loops_around(self, steps: SwitchOver, contents: Mapping[str, bytes]) -> list[Finding] | None:
        """Return the loops before and after a switch-over, or None if a state could not be checked."""
        from momlint.readers.formats.runbooks import without_declaration

        all_loops = []
        for link in (steps.started, steps.stopped):
            access = self._options.workspace(contents).access(link.file)
            edited = {**contents, link.file: without_declaration(link, access)}
            loops = self._loops_with(edited)
            if loops is None:
                return None
            for loop in loops:
                inner = self.switch_over(loop)
                remaining = self.loops_around(inner, edited) if inner else None
                all_loops += [loop] if remaining is None else remaining
        return all_loops

    def _loops_with(self, contents: Mapping[str, bytes]) -> list[Finding] | None:
        """Return the loops that remain after an edit, or None if that is undecided. The edit may split the group."""
        self._count += 1
        if self._count > _MAX_STATES:
            return None
        workspace = self._options.workspace(contents)
        emptied = {file for file, data in contents.items() if not data.strip(b"-\r\n ")}
        files = [file for file in self._deployment.files if file not in emptied]
        try:
            units = [unit for unit in units_of(files, workspace) if isinstance(unit, Deployment)]
            deployments = [open_deployment(unit, workspace) for unit in units]
        except (OSError, UsageError):
            return None  # Another file needs the link's file, so the loop stays an error.
        loops = []
        for opened in deployments:
            state = analyse_input(opened, self._options, self._services)
            account_for_gaps(state, opened, self._options, self._services)
            finish_deployment(state, opened, self._options, self._services)
            if state.summary.undecided:
                return None
            loops += _loops(state)
        return loops


def _loops(result: FileResult) -> list[Finding]:
    return [finding for finding in result.findings if finding.code == _LOOP]


def _places(loop: Finding) -> set[tuple[str, int]]:
    places = {(place.file, place.span.start.line) for place in (*loop.related, *loop.steps)}
    return places | {(loop.file, loop.span.start.line)}


def _doubt(loop: Finding, steps: SwitchOver) -> Problem:
    runbook = f"{os.path.basename(steps.stop.source.file)}:{steps.stop.span.start.line}"
    return gap(
        loop.span,
        phrase("switch-over", runbook=runbook, loop=loop.phrase),
        "if they never run together, check each state on its own: `--exclude` the file of the stopped link",
        related=loop.related,
        file=loop.file,
        severity=Severity.WARNING,
    )
