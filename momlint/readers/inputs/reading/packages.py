"""Reads the projects of all packaging formats in a run, such as Compose, Kubernetes and Terraform.

The files of one format are read as a batch. Some formats split a batch into *pieces*, such as Terraform root modules,
which are read and cached separately. A project *covers* the files that it fully accounts for.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.fingerprints import fingerprint
from momlint.base.loading import load
from momlint.base.read_cache import Parsed, caching
from momlint.base.variable_scopes import variables_for
from momlint.model.units import Package
from momlint.readers.formats.model import Project
from momlint.readers.formats.registry import FORMATS
from momlint.readers.formats.scripts.containers import evaluate_containers
from momlint.readers.inputs.packagings import known_products
from momlint.readers.inputs.reading.brokers import PROJECTS, access_to, read_projects
from momlint.readers.inputs.reading.outlines import keep_for_check
from momlint.readers.inputs.reading.scoped_variables import read_scoped, variables_of
from momlint.source.workspace import Workspace, attempt_files


class _Read(NamedTuple):
    """The projects in some files, and the files of each piece that could not be read."""

    projects: list[Project]
    failed: list[tuple[str, ...]]


#: The packages of each batch that was read in full. `PROJECTS` has their projects.
_BATCHES: Parsed[tuple[Package, ...]] = Parsed()


def read_packages(
    kinds: Mapping[str, str], workspace: Workspace, *, reuse: bool = False
) -> dict[Package, Project | None]:
    """Return the projects in the packaging files of `kinds`. A file that cannot be read maps to None.

    A project is omitted if a project of another format covers its main file, as a container covers its entrypoint.
    With `reuse`, a batch that this run has already read gives the same projects, which the caller must not modify.
    """
    batches: dict[tuple[str, str], list[str]] = defaultdict(list)
    for file, kind in kinds.items():
        if kind in FORMATS:
            batches[kind, "" if FORMATS[kind].joins_roots else workspace.root_of(file)].append(file)
    projects: dict[Package, Project | None] = {}
    for (kind, _), files in batches.items():
        known = _BATCHES.get((kind, *files), workspace) if reuse else None
        read = {package: PROJECTS.get(package, workspace) for package in known or ()}
        if known is None or not all(read.values()):
            read = dict(_read(kind, files, workspace))
            _BATCHES.put((kind, *files), workspace, tuple(read))
        projects.update(read)
    # The formats whose projects cover each file.
    covering: dict[str, set[str]] = defaultdict(set)
    for package, project in projects.items():
        if not project:
            continue
        source = project.environment_file
        if source and source not in kinds and workspace.excludes(source):
            # Its templates stay covered, so that they are not checked as loose files.
            projects[package] = Project(project.file, project.variant, covers=project.covers)
        for file in project.covers:
            covering[file].add(package.format)
    kept = {
        package: project
        for package, project in projects.items()
        # A release may be named after the file that installs it. Another format reads the rest of that file.
        if covering[package.file] <= {package.format}
        or (FORMATS[package.format].renders and package.file not in package.files)
    }
    if not any(project and project.joinable for project in kept.values()):
        return kept
    from momlint.readers.inputs.reading.stacks import with_joined

    return with_joined(kept, workspace)


def _read(kind: str, files: Sequence[str], workspace: Workspace) -> Iterator[tuple[Package, Project | None]]:
    """Read the files of one format. If that fails, separate the files that cause the failure from the others."""

    def read(batch: Sequence[str]) -> _Read | None:
        read_batch = partial(_read_batch, kind, batch, workspace)
        return attempt_files(lambda: workspace.in_time(read_batch, len(batch)), batch)

    batches = {tuple(files): read(files)}
    if None in batches.values() and len(files) > 1:
        batches = {(file,): read([file]) for file in files}
        readable = tuple(file for file in files if batches[file,] is not None)
        if FORMATS[kind].reads_together and len(readable) > 1:
            batches = {batch: None for batch, projects in batches.items() if projects is None}
            batches[readable] = read(readable)
    for batch, result in batches.items():
        if result is None:
            yield Package(kind, batch[0], "", batch), None
            continue
        for failed in result.failed:
            yield Package(kind, failed[0], "", failed), None
        yield from _packages(kind, batch, result.projects, workspace)


def _read_batch(kind: str, files: Sequence[str], workspace: Workspace) -> _Read:
    """Read files together, or piece by piece if the format can."""
    format_ = FORMATS[kind]
    if not format_.pieces:
        return _Read(read_projects(kind, files, workspace), [])
    from momlint.readers.inputs.reading.steps import ReadingStep, run_steps

    access, result = access_to(files, workspace), _Read([], [])
    settings = fingerprint((kind, workspace, access))
    with caching():
        pieces = load(format_.pieces)(files, access, variables_for(workspace.variables), known_products())
        steps = [
            ReadingStep(
                (settings, piece), partial(_read_piece, kind, piece, piece.files, access, workspace), piece.files
            )
            for piece in pieces
        ]
        for piece, projects in zip(pieces, run_steps(steps, workspace), strict=True):
            if projects is None:
                result.failed.append(piece.files)
            else:
                result.projects.extend(projects)
    return result


def _read_piece(
    kind: str, piece: object, files: Sequence[str], access: Access, workspace: Workspace, variant: str | None = None
) -> list[Project]:
    products = known_products()

    def read(_: Sequence[str], variables: Mapping[str, str]) -> list[Project]:
        # The copy has its own limit on the number of names that patterns may search.
        found: list[Project] = load(FORMATS[kind].read_piece)(
            piece, access.instead(access.contents), variables, products, variant
        )
        return found

    projects = read_scoped(read, files, workspace.variables)
    for project in projects:
        evaluate_containers(project, variables_of(project, workspace.variables), products, is_compose=False)
    return projects


def _packages(
    kind: str, files: tuple[str, ...], projects: Sequence[Project], workspace: Workspace
) -> Iterator[tuple[Package, Project]]:
    """Yield each project with its package, which lists those of the `files` that any variant of it has read."""
    related: dict[str, set[str]] = defaultdict(set)
    for project in projects:
        related[project.file].update(project.texts, [project.file])
    batch = set(files)
    for project in projects:
        read_files = tuple(sorted(related[project.file] & batch))
        package = Package(
            kind,
            project.file,
            project.variant,
            read_files,
            project_name=project.compose_name,
            has_stated_image=any(service.container.is_image_stated for service in project.services),
        )
        keep_for_check(package, project, workspace)
        yield package, project
