"""Merges the Terraform root modules and CloudFormation templates that use each other's resources.

Each group of them becomes one *joined* project. The projects of a group are its *members*.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from momlint.base.fingerprints import fingerprint, traced
from momlint.base.loading import load
from momlint.base.tracing import UNREPEATABLE, StepTrace, current_store, note_queries
from momlint.model.units import Joined, Package
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.stack_outputs import summarised
from momlint.readers.inputs.reading.outlines import SealedProject, keep_for_check, unsealed
from momlint.readers.inputs.reading.steps import ReadingStep, run_steps
from momlint.source.decoding import decode
from momlint.source.values import Invalid
from momlint.source.workspace import Workspace

T = TypeVar("T")


def with_joined(projects: Mapping[Package, Project | None], workspace: Workspace) -> dict[Package, Project | None]:
    """Return the projects after joining. A group that cannot be read maps to None, like an unreadable file."""
    by_planner: dict[str, dict[Package, Project]] = defaultdict(dict)
    for package, project in projects.items():
        if project is not None and project.joinable is not None:
            project.joinable = summarised(project.joinable)
            by_planner[project.joinable.plan][package] = project
    result = dict(projects)
    for planner, joinable in by_planner.items():
        # The order must not depend on how the run has found the files.
        packages = sorted(joinable, key=lambda package: (package.file, package.variant))
        ordered = [joinable[package] for package in packages]
        groups = load(planner)(ordered, _Details(ordered, workspace))
        joined = [
            _package_of(Joined(tuple(packages[index] for index in group.members), group.first, group.plan))
            for group in groups
        ]
        steps = [_step_for(package, [joinable[member] for member in package.members], workspace) for package in joined]
        for package, read in zip(joined, run_steps(steps, workspace), strict=True):
            result[package] = read[0] if read else None
            if read:
                keep_for_check(package, read[0], workspace)
                result.update((member, _remainder(joinable[member])) for member in package.members)
    return result


class _Details:
    """Implements `momlint.readers.formats.stack_outputs.Details`. The cache keeps the answers about sealed projects."""

    def __init__(self, projects: Sequence[Project], workspace: Workspace) -> None:
        self._projects, self._workspace = projects, workspace
        self._settings = fingerprint(workspace)

    def ask(self, index: int, question: Callable[..., T], *arguments: object) -> T:
        """Return ``question(member, *arguments)`` for the project at `index`, from the cache if possible."""
        project = self._projects[index]

        def answer() -> T:
            joinable = unsealed(project).joinable
            assert joinable is not None
            return question(joinable.whole_member(), *arguments)

        store = current_store()
        if store is None or not isinstance(project, SealedProject) or self._workspace.contents:
            return answer()
        key = fingerprint((self._settings, project.file, project.variant, question, arguments))
        result: T
        if key and (stored := store.get(key)):
            result, queries = stored
        else:
            queries = set()
            with traced(queries):
                result = answer()
            if key:
                store.put(key, result, queries)
        if StepTrace.current:
            StepTrace.current.borrow(queries)
        return result

    def text_of(self, file: str) -> str:
        try:
            return decode(self._workspace.access(file).read(file))[0].text
        except OSError:
            return ""  # The reader has reported the file.


def _step_for(package: Package, members: Sequence[Project], workspace: Workspace) -> ReadingStep:
    def read() -> list[Project]:
        if not all(isinstance(member, SealedProject) for member in members):
            note_queries([UNREPEATABLE])  # Nothing shows what the other members have read.
        return [joined_project(package, [*map(unsealed, members)])]

    return ReadingStep((package, workspace), read, package.files)


def _package_of(joined: Joined) -> Package:
    """Return the package for a group. It has the file and the variant of the first member."""
    first = joined.members[joined.first]
    files = tuple(dict.fromkeys(file for member in joined.members for file in member.files))
    return Package(first.format, first.file, first.variant, files, joined=joined)


def joined_project(package: Package, projects: Sequence[Project]) -> Project:
    """Return the project of a group, from the `projects` of its members."""
    joined, joinable = package.joined, projects[0].joinable
    assert joined is not None
    assert joinable is not None
    project = Project(package.file, package.variant)
    for member in projects:
        project.texts |= member.texts
        project.covers |= member.covers
        project.problems += (replace(problem, file=problem.file or member.file) for problem in member.link_problems)
    try:
        service = load(joinable.join)(projects, joined.plan, joined.first)
    except Invalid as error:
        project.problems.append(error.problem)
        return project
    if service is not None:
        for own_service in filter(None, map(_own_service, projects)):
            service.problems += own_service.problems
        project.services.append(service)
    return project


def _own_service(project: Project) -> Service | None:
    """Return the service that a join replaces."""
    name = project.joinable.service if project.joinable else ""
    return next((service for service in project.services if service.name == name), None)


def _remainder(project: Project) -> Project:
    """Return what a member starts besides the joined service. Its problems stay only if they concern something else."""
    if isinstance(project, SealedProject):
        return project.without_service()
    own_service = _own_service(project)
    services = [service for service in project.services if service is not own_service]
    rest = replace(project, services=services)
    return rest if rest.broker_services or rest.setups else replace(rest, problems=[])
