"""Applies the ``--var`` values that are limited to one folder or file (a *scope*).

A format's reader takes one set of variables for all its files. `read_scoped` therefore calls it once with the common
values, and once more for each distinct set of scoped values.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from momlint.base.errors import UsageError
from momlint.base.variable_scopes import all_scopes, contains, variables_for, with_scope
from momlint.findings import Problem
from momlint.readers.formats.model import Project
from momlint.source.workspace import Workspace


def variables_of(project: Project, variables: Mapping[str, str]) -> Mapping[str, str]:
    """Return the values of ``--var`` that apply to a project."""
    return variables_for(variables, project.file, project.environment_file)


def read_scoped(
    read: Callable[[Sequence[str], Mapping[str, str]], list[Project]],
    files: Sequence[str],
    variables: Mapping[str, str],
) -> list[Project]:
    """Call `read` with the common variables, and again with the files and the values of each scope."""
    common = variables_for(variables)
    projects = read(files, common)
    if not all_scopes(variables):
        return projects
    # A variable may decide whether a file has a project. A part of a project, read by itself, would become one.
    parts = {file for project in projects for file in (*project.texts, *project.covers)}
    uses = [(variables_for(variables, file), [file]) for file in files if file not in parts]
    uses += [
        (variables_of(project, variables), [project.file, *project.texts, *project.covers]) for project in projects
    ]
    # The files that need each set of values other than the common one.
    wanted: dict[tuple[tuple[str, str], ...], set[str]] = {}
    for values, used in uses:
        if values != common:
            wanted.setdefault(tuple(sorted(values.items())), set()).update(used)
    result = [project for project in projects if variables_of(project, variables) == common]
    for items, names in wanted.items():
        if own_files := [file for file in files if file in names]:
            found = read(own_files, dict(items))
            result += [project for project in found if variables_of(project, variables) == dict(items)]
    return result


def with_scoped_help(problems: Iterable[Problem], project: Project) -> list[Problem]:
    """Make the help of each problem set variables only for the project, if others would get them too."""
    if not project.scope:
        return [*problems]
    return [replace(problem, help=with_scope(problem.help, project.scope)) for problem in problems]


def check_scopes(main_files: Collection[str], used_files: Collection[str], workspace: Workspace) -> None:
    """Raise `UsageError` for a scope that holds only parts of deployments, such as a Kustomize base."""
    for scope in all_scopes(workspace.variables):
        is_searched = any(contains(folder, scope) for folder in workspace.folders)
        is_used = is_searched and any(contains(scope, file) for file in used_files)
        if is_used and not any(contains(scope, file) for file in main_files):
            raise UsageError(
                f"the variables for `{scope}` apply to nothing, because it holds only parts of other deployments; "
                "name the folder of the overlay or project that uses them"
            )
