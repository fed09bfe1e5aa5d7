"""Builds a project for each plan, and for each environment of each root module that configures brokers."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any

from momlint.base.access import Access
from momlint.base.hosts import is_loopback
from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.readers.formats.terraform import VARIABLE_SUFFIXES, declarations
from momlint.readers.formats.terraform.declarations import Declarations, ModuleFiles
from momlint.readers.formats.terraform.environments import environments
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.plans import read_plans
from momlint.readers.formats.terraform.root_reader import RootReader
from momlint.readers.formats.terraform.roots import Root
from momlint.readers.formats.terraform.variables import MAX_ENVIRONMENTS, ModuleEnvironment, read_values
from momlint.source.gaps import Effect, gap
from momlint.source.garbage_collector import collector_paused
from momlint.source.values import PackagingFile, Scalar

_GUESS_HELP = "name the files of each deployment with `-var-file` in a script"


def read_roots(
    roots: Sequence[Root],
    plans: Sequence[str],
    access: Access,
    variables: Mapping[str, str],
    products: Products,
    variant: str | None = None,
) -> Iterator[Project]:
    """Yield the projects of the plans, and of the root modules that no plan replaces.

    With a `variant`, the other environments of a root module may be omitted.
    """
    # The other variants are likely to follow, and then share the parsed files.
    files = ModuleFiles(access, own_folders=() if variant else {root.folder for root in roots})
    declarations_in = cache(partial(declarations.load, files=files))
    planned, replaced = read_plans(
        plans, [root.folder for root in roots], RootEvaluation("", files, variables, products), declarations_in
    )
    yield from planned
    for root in roots:
        with collector_paused():
            module = declarations_in(root.folder)
        if not module.files or root.folder in replaced:
            continue
        new_run = partial(RootEvaluation, root.folder, files, variables, products)
        variable_files = [name for name in files.find(root.folder, "*.tfvars*") if name.endswith(VARIABLE_SUFFIXES)]
        deployments = environments(
            new_run(), module, [*variable_files, *sorted(root.variable_files)], is_called=root.is_called
        )
        wanted = [environment for environment in deployments if _variant_of(environment, root.folder) == variant]
        if len(wanted) == 1:
            deployments = wanted
        with collector_paused():
            projects = list(_read_environments(deployments, new_run, declarations_in))
        yield from _as_sites(projects, deployments, files) or (project for _, project in projects)


def _variant_of(environment: ModuleEnvironment, folder: str) -> str:
    paths = (os.path.relpath(file, folder) for file in environment.named or [environment.file] if file)
    return "+".join(paths).replace(os.sep, "/")


def _read_environments(
    deployments: Sequence[ModuleEnvironment],
    new_run: Callable[[], RootEvaluation],
    declarations_in: Callable[[str], Declarations],
) -> Iterator[tuple[ModuleEnvironment, Project]]:
    """Read each environment. Skip a guess if the variables that matter have the values of an earlier environment."""
    seen: list[dict[str, Any]] = []
    variants: set[str] = set()
    for environment in deployments[:MAX_ENVIRONMENTS]:
        run = new_run()
        reader = RootReader(run, declarations_in, declarations_in(run.folder))
        values = read_values(new_run(), reader.root, environment, [])
        if environment.is_guess and any(all(values.get(name) == used[name] for name in used) for used in seen):
            continue
        variant = reserve(_variant_of(environment, run.folder), variants)
        file = environment.file or reader.project.file
        at = Scalar("", PackagingFile(file, run.files.text(file), ""))
        if environment.is_guess:
            message, effect = phrase("guessed-variable-files"), Effect.BLOCK | Effect.GUESS
            reader.project.problems.append(gap(at.span, message, _GUESS_HELP, file=at.source.file, effect=effect))
        if len(deployments) > MAX_ENVIRONMENTS and not seen:
            message = phrase("too-many-environments", limit=MAX_ENVIRONMENTS)
            reader.project.problems.append(at.problem(message, _GUESS_HELP))
        project = reader.read(environment)
        names = (block.labels[0] for block in reader.root.all("variable") if block.extent in run.used)
        seen.append({name: values.get(name) for name in names})
        if project:
            project.variant = variant
            yield environment, project


def _as_sites(
    projects: Sequence[tuple[ModuleEnvironment, Project]], deployments: Sequence[ModuleEnvironment], files: ModuleFiles
) -> list[Project]:
    """Return projects that run together, if the environments configure different brokers that connect to each other.

    The environments that configure the same brokers remain alternatives.
    """
    sites: dict[frozenset[str], list[tuple[ModuleEnvironment, Project]]] = defaultdict(list)
    for environment, project in projects:
        sites[frozenset(setup.host for setup in project.setups)].append((environment, project))
    sites = {hosts: members for hosts, members in sites.items() if not members[0][0].is_guess}
    everywhere = {host for hosts in sites for host in hosts}
    if len(everywhere) != sum(map(len, sites)):  # Two sites share a broker.
        return []
    links_to_other_site = any(
        host in everywhere - hosts and not is_loopback(host)
        for hosts, members in sites.items()
        for _, project in members
        for setup in project.setups
        for host in setup.api.link_hosts(setup.requests)
    )
    if not links_to_other_site:
        return []
    for members in sites.values():
        for _, project in members:
            project.file = members[0][0].file or project.file
            if len(members) == 1:
                project.variant = ""
            project.texts.update({name: files.text(name) for environment in deployments for name in environment.files})
    return [project for members in sites.values() for _, project in members]
