"""Writes the ``deployment`` key by which a new topology file selects its deployment."""

from __future__ import annotations

import os
from collections.abc import Sequence

from momlint.base.drives import relative_path
from momlint.model.units import Deployment
from momlint.readers.inputs.grouping import deployments_named
from momlint.readers.inputs.lookup import deployments_at, with_main_file
from momlint.readers.products.naming import stem_of
from momlint.source.quoting import yaml_name
from momlint.source.workspace import Workspace


def deployment_key(
    deployment: Deployment, deployments: Sequence[Deployment], path: str, home: str, workspace: Workspace
) -> str:
    """Return the line that selects one of the `deployments` at `path`, for a topology file in the folder `home`."""
    name = _portable_name(deployment, deployments, path) if len(deployments) > 1 else None
    if name is not None and deployment.name == _checkout_name() and _is_alone_in_its_file(deployment, workspace):
        path, name = deployment.packages[0].file, None
    return _key(path, name, home)


def pinned_deployment_key(
    deployment: Deployment, deployments: Sequence[Deployment], path: str, home: str, workspace: Workspace
) -> str:
    """Like `deployment_key`, but name a main file, so that the line still holds if `path` gets another deployment."""
    _, colon, variant = deployment.name.partition(":")
    files = deployment.main_files if os.path.isdir(path) else ()
    for file in files:
        name = "./" + relative_path(file, path).replace(os.sep, "/") + colon + variant
        if with_main_file(name, path, deployments) == [deployment]:
            return _key(path, name, home)
    return deployment_key(deployment, deployments, path, home, workspace)


def _key(path: str, name: str | None, home: str) -> str:
    written = literal(relative_path(os.path.realpath(path), os.path.realpath(home)).replace(os.sep, "/"))
    if name is not None:
        written = f"{{path: {written}, name: {literal(name)}}}"
    return f"deployment: {written}\n"


def literal(name: str) -> str:
    """Return a YAML scalar that cannot be read as a template placeholder. A name with a brace is always quoted."""
    return yaml_name(name).replace("{", "\\x7b")


def _checkout_name() -> str:
    return os.path.basename(os.getcwd())


def _portable_name(deployment: Deployment, deployments: Sequence[Deployment], path: str) -> str:
    """Return a name that selects a deployment, if possible whatever the checkout's folder is called."""
    project, colon, variant = deployment.name.partition(":")
    names = [variant] if variant else []
    if project.partition("/")[0] == _checkout_name():
        names += [
            project.partition("/")[2] + colon + variant,
            stem_of(os.path.basename(deployment.files[0])) + colon + variant,
        ]
    if any(other.name.startswith(f"{deployment.name.partition(' #')[0]} #") for other in deployments):
        # Names such as `compose #2` move to another deployment when one is added.
        file = relative_path(deployment.main_files[0], path if os.path.isdir(path) else os.path.dirname(path))
        names.append(file.replace(os.sep, "/") + colon + variant)
    return next(
        (name for name in names if name and deployments_named(name, deployments) == [deployment]), deployment.name
    )


def _is_alone_in_its_file(deployment: Deployment, workspace: Workspace) -> bool:
    """Return whether the main file of a deployment gives that whole deployment, and no other."""
    if not deployment.packages:
        return False
    in_file = deployments_at(deployment.packages[0].file, workspace)
    return [set(other.files) for other in in_file] == [set(deployment.files)]
