"""Reads the brokers, custom resources and imported definitions of one revision."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final, NamedTuple

from momlint.base.loading import load
from momlint.checking.reading import open_unit
from momlint.checking.units import units_of
from momlint.deployments.changes.effects.matching import scope_in
from momlint.deployments.changes.effects.records import (
    FieldValue,
    ManagedObject,
    Protection,
    field_value,
    location_in,
    persistence_of,
)
from momlint.deployments.changes.effects.workloads.reading import Workload, workloads_of
from momlint.deployments.guesses import inputs_of
from momlint.model.facts.stores import Cluster
from momlint.model.network.broker import Broker
from momlint.model.units import Deployment, Unit
from momlint.readers.formats.guesses import GuessKind
from momlint.readers.formats.model import Project, real_place
from momlint.readers.inputs.deployment import contents_of, parts_of
from momlint.readers.products.managed import BrokerImports, ImportedObject, ManagedField, ManagedResource
from momlint.readers.products.registry import PRODUCTS
from momlint.source.credentials import mark_origins
from momlint.source.gaps import Gap
from momlint.source.placeholders import unknown_names
from momlint.source.workspace import Workspace, attempt

_RESOURCE_NAME: Final = re.compile(r"[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?")
_WITHOUT_IMPORTS: Final = ("terraform", "cloudformation", "serverless")


class DeployedResource(NamedTuple):
    """A custom resource, with each project that applies it."""

    managed: ManagedObject
    facts: ManagedResource
    projects: list[Project]


class ImportingBroker(NamedTuple):
    """A broker with its definitions. A standalone file has an empty project and no `service`."""

    project: Project
    service: str
    imports: BrokerImports

    @property
    def key(self) -> tuple[str, str, str]:
        """Return its key in `momlint.source.workspace.Workspace.kept`."""
        return self.project.file, self.project.variant, self.service


@dataclass
class Deployed:
    """The resources of a revision by scope and address, and its brokers by key. It needs no files once it is read."""

    resources: dict[tuple[str, str], DeployedResource] = field(default_factory=dict)
    brokers: dict[tuple[str, str, str], ImportingBroker] = field(default_factory=dict)
    workloads: dict[tuple[str, str], Workload] = field(default_factory=dict)
    #: The files that projects have read, and the files and scopes that may declare further resources.
    read_files: set[str] = field(default_factory=set)
    unread: set[str] = field(default_factory=set)
    #: The guessed name of the release of each chart.
    releases: dict[str, str] = field(default_factory=dict)


def read_deployed(units: Sequence[Unit], workspace: Workspace, releases: Mapping[str, str] | None = None) -> Deployed:
    """Read some units. The files of one that cannot be read count as unread, and its check reports the failure.

    `releases` are the `Deployed.releases` of the base.
    """
    deployed = Deployed()
    readings = [reading for given in units for reading in _with_release(given, workspace, releases or {})]
    for unit, own_workspace in readings:
        if isinstance(unit, str):
            _add_brokers(deployed, attempt(partial(_listed_brokers, unit, own_workspace)) or (), ())
        elif _may_have_objects(unit):
            contents = None if unit.timed_out else attempt(partial(contents_of, unit, own_workspace))
            deployed.unread.update(unit.unread if contents else unit.files)
            if contents:
                _mark_credentials(*contents)
                deployed.releases |= _guessed_releases(contents[1])
                _add_resources(deployed, *contents)
                imports = _add_brokers(deployed, *contents)
                clusters = attempt(partial(_clusters, unit, own_workspace))
                deployed.unread.update(unit.files if clusters is None else ())
                for workload in workloads_of(clusters or (), *contents, imports):
                    deployed.workloads.setdefault((workload.managed.scope, workload.managed.address), workload)
    return deployed


def _with_release(unit: Unit, workspace: Workspace, earlier: Mapping[str, str]) -> list[tuple[Unit, Workspace]]:
    """Read the only chart of a unit with the name that was guessed `earlier`. A renamed chart keeps its release."""
    if isinstance(unit, Deployment) and not unit.timed_out and any(entry.file in earlier for entry in unit.packages):
        contents = attempt(partial(contents_of, unit, workspace))
        guessed = _guessed_releases(contents[1]) if contents else {}
        names = [earlier[chart] for chart, name in guessed.items() if earlier.get(chart, name) != name]
        if names and len(guessed) == 1:
            renamed = workspace._replace(variables={**workspace.variables, GuessKind.RELEASE_NAME.variable: names[0]})
            return [(regrouped, renamed) for regrouped in units_of(inputs_of(unit), renamed)]
    return [(unit, workspace)]


def _guessed_releases(projects: Sequence[Project]) -> dict[str, str]:
    return {project.file: guess.name for project in projects for guess in project.guesses if guess.name}


def _clusters(deployment: Deployment, workspace: Workspace) -> list[Cluster]:
    return [
        cluster for part in parts_of(deployment._replace(clients=()), workspace) for cluster in part.joined.clusters
    ]


def _may_have_objects(deployment: Deployment) -> bool:
    packages = deployment.packages
    return bool(deployment.loose) or not packages or any(entry.format not in _WITHOUT_IMPORTS for entry in packages)


def _listed_brokers(file: str, workspace: Workspace) -> list[Broker]:
    """Return the brokers whose config files a topology file lists."""
    if b"config" not in workspace.topology_access(file).read(file):
        return []
    return [broker for part in open_unit(file, workspace).joined.values() for broker in part.network.brokers.values()]


def _mark_credentials(brokers: Sequence[Broker], projects: Sequence[Project]) -> None:
    """Mark the passwords in embedded texts. A report quotes the base, whose deployments no check opens."""
    origins = {name: origin for project in projects for name, origin in project.origins.items()}
    origins.update(item for broker in brokers for item in broker.origins.items())
    mark_origins({name: text for broker in brokers for name, text in broker.texts}, origins)


def _add_brokers(
    deployed: Deployed, brokers: Sequence[Broker], projects: Sequence[Project]
) -> dict[str, BrokerImports]:
    """Add the brokers that import definitions, and return those by the id of their broker."""
    imports = {}
    for broker in brokers:
        if broker.kind in PRODUCTS and (describe := PRODUCTS[broker.kind].imports):
            project = next((project for project in projects if project.file == broker.project), None)
            service = broker.id.removeprefix(f"{project.file}#") if project else ""
            importing = ImportingBroker(project or Project(broker.file), service, load(describe)(broker))
            deployed.brokers.setdefault(importing.key, importing)
            imports[broker.id] = importing.imports
    return imports


def _add_resources(deployed: Deployed, brokers: Sequence[Broker], projects: Sequence[Project]) -> None:
    for project in projects:
        deployed.read_files.update(project.texts)
        for problem in project.problems:
            if isinstance(problem, Gap) or problem.code == "MOM101":
                file = real_place(project, problem.file or project.file, problem.span)[0]
                deployed.unread |= {file, scope_in(project, file)}
    resources = [resource for project in projects for resource in project.custom_resources]
    owners = {id(resource): project for project in projects for resource in project.custom_resources}
    hooks = [product.managed_resources for product in PRODUCTS.values() if resources and product.managed_resources]
    for describe in hooks:
        for facts in load(describe)(resources, brokers):
            project = owners[id(facts.resource)]
            managed = _resource_object(facts, project)
            entry = DeployedResource(managed, facts, [])
            deployed.resources.setdefault((managed.scope, managed.address), entry).projects.append(project)


def can_exist(facts: ManagedResource) -> bool:
    """Return whether Kubernetes, the operator and the broker may have accepted a resource."""
    name = facts.resource.name.value
    return facts.can_exist and bool(_RESOURCE_NAME.fullmatch(name) or unknown_names(name))


def _resource_object(facts: ManagedResource, project: Project) -> ManagedObject:
    resource = facts.resource
    at = location_in(project, resource.name)
    scope, fields = scope_in(project, at.file), facts.fields
    if not resource.is_exact:
        fields = {name: value._replace(value=None) for name, value in fields.items()}
    protections = {
        Protection.UNMANAGED: facts.is_unmanaged,
        Protection.RETAINED: facts.is_retained,
        Protection.GUARDS_STORES: facts.guards_stores,
    }
    return ManagedObject(
        kind=resource.kind,
        scope=scope,
        address="/".join(filter(None, (resource.kind, resource.namespace, resource.name.value))),
        name=facts.name if resource.is_exact else None,
        at=at,
        fields=_values(fields, project),
        broker=facts.broker,
        protections=frozenset(protection for protection, is_set in protections.items() if is_set),
        ignored_fields=frozenset("*" if facts.skips_updates else ()),
        persistence=persistence_of(*facts.data),
        traits=facts.traits,
        delete_command=facts.delete_command,
        deployed_by=at.file if scope == at.file else project.file,
    )


def imported_object(imported: ImportedObject, project: Project, scope: str) -> ManagedObject:
    """Return the record of an entry in a definitions file."""
    return ManagedObject(
        kind=imported.kind,
        scope=scope,
        address=imported.address,
        name=imported.name,
        at=location_in(project, imported.at),
        fields=_values(imported.fields, project),
        broker=imported.vhost,
        persistence=persistence_of(*imported.data),
        delete_command=imported.delete_command,
        ignored_fields=imported.applied_fields,
    )


def _values(fields: Mapping[str, ManagedField], project: Project) -> dict[str, FieldValue]:
    return {name: field_value(value, project) for name, value in fields.items()}
