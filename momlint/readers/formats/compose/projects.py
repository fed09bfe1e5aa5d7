"""Reads the Docker Compose projects of a repository."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

from momlint.base.access import Access
from momlint.base.drives import nearness
from momlint.base.labels import reserve
from momlint.findings import Problem
from momlint.readers.formats.compose import profiles, replicas, selection
from momlint.readers.formats.compose.claims import claims_of
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.services import is_scaled_to_zero, read_services
from momlint.readers.formats.compose.variants import other_starts, outline
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, StartFault
from momlint.source.origin import Origin
from momlint.source.values import Invalid, Scalar, Table


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return the projects that the Compose `files` define. `variables` take precedence over the repository's values.

    A malformed file gives a project with a problem and no services. Reading only the Compose files in the `texts` of
    a project gives that project again, possibly among others.
    """
    projects: list[Project] = []
    for _, group in groupby(selection.select(files, access, variables, products), lambda selected: selected.file):
        alternatives = [*group]
        others = [other for selected in alternatives for other in other_starts(selected, alternatives)]
        variants = [project for selected in alternatives for project in _projects(selected)]
        # Another start command adds a variant only if it changes something that concerns the brokers.
        outlines = [outline(project.services, products) for project in variants] if others else []
        taken = {project.variant for project in variants}
        for project in (project for selected in others for project in _projects(selected)):
            if (summary := outline(project.services, products)) not in outlines:
                outlines.append(summary)
                project.variant = reserve(project.variant, taken)
                variants.append(project)
        projects += variants
    _attach_external_networks(projects)
    return projects


def _projects(selected: selection.FileSelection) -> Iterator[Project]:
    """Yield a project for each set of profiles that run together."""
    file, variant, model = selected
    origins: dict[str, Origin] = {}
    problems: list[Problem] = []
    try:
        defined = read_services(model, origins)
        groups = profiles.select(model, [service for service in defined if not is_scaled_to_zero(model, service)])
        start_faults = _start_faults(model)
    except Invalid as error:
        defined, groups, start_faults = [], {"": []}, []
        problems.append(error.problem)
    # Reading the services may add problems to the model.
    problems = [*dict.fromkeys(model.problems), *problems]
    running = {service.name for services in groups.values() for service in services}
    for profile, services in groups.items():
        name = "+".join(part for part in (variant, profile) if part)
        expanded = [*replicas.expand(model, services)]
        project = Project(
            file,
            variant=name,
            services=expanded,
            texts=model.sources.texts,
            origins=origins,
            variables=model.variables,
            problems=problems,
            start_faults=start_faults,
            guesses=[*dict.fromkeys(model.guesses)],
        )
        project.compose_name, project.compose_files = model.name, model.files
        project.claims = [*claims_of(file, model, services)]
        project.stopped = [service for service in defined if service.name not in running]
        yield project


def _start_faults(model: ComposeModel) -> list[StartFault]:
    missing = [
        (service, name)
        for service in model.services
        for name in _required_services(model.services.table(service))
        if name.value not in model.services and "$" not in name.value
    ]
    if not missing or model.problems:
        return []
    from momlint.readers.formats.compose.dependencies import undefined_dependencies

    return [*undefined_dependencies(model, missing)]


def _required_services(definition: Table) -> Iterator[Scalar]:
    """Yield the names under ``depends_on`` and ``links``. Compose checks those of a profile only if it is active."""
    if definition.get("profiles"):
        return
    dependencies = definition.table("depends_on")
    for name, entry in dependencies.items():
        if not isinstance(entry, Table) or entry.string("required").lower() in ("", "true"):
            yield dependencies.at[name]
    yield from (link.with_value(link.value.partition(":")[0]) for link in definition.scalars("links"))


def _attach_external_networks(projects: list[Project]) -> None:
    """Add services on an external network such as ``hub_default`` to the private network that has this real name.

    If several projects create such a network, the projects in the nearest folder are used.
    """
    owners: defaultdict[str, dict[str, Project]] = defaultdict(dict)
    for project in projects:
        for network in {network for service in project.services for network in service.networks if "/" in network}:
            owners[network.rpartition("/")[2]].setdefault(network, project)
    for project in projects:
        for service in project.services:
            networks = dict(service.networks)
            for name in sorted(networks.keys() & owners.keys()):
                hosts = networks.pop(name)
                shared = {network: nearness(project.file, owner.file) for network, owner in owners[name].items()}
                nearest = max(shared.values())
                for network, owner in owners[name].items():
                    if shared[network] == nearest:
                        networks[network] = hosts
                        project.texts.update(owner.texts | project.texts)
            service.networks = networks
