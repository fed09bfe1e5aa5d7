"""Reads the deployments that a change touches, in both revisions. Nothing is read or checked twice, or unasked.

`Additions` finds what the change adds to the text of its files. That covers the input which no reader expands.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple, TypeAlias

from momlint.checking.base_revision import BaseCopy, text_of
from momlint.checking.options import Options
from momlint.checking.pipeline import analyse_and_adjust
from momlint.checking.results import FileResult
from momlint.findings import Finding, Span
from momlint.model.network.addresses import Address
from momlint.model.network.applications import Application
from momlint.model.network.broker import Broker
from momlint.model.units import DeployedClient, Deployment, Package, Unit
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.clients.reading import applications_of, projects_again
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.readers.inputs.reading.packages import read_packages
from momlint.readers.interface import open_deployment
from momlint.source.decoding import Text
from momlint.source.workspace import Workspace

_Read: TypeAlias = Callable[[str], Text | None]

_DOCUMENTS: Final = (".md", ".rst", ".adoc")
_COMMENT: Final = re.compile(r"(?m)(?:^|\s)#.*")
#: A Kustomize patch that only removes an object.
_DELETION: Final = re.compile(r"\$patch: *delete")
_WORD: Final = re.compile(r"[\w.]+")
#: An image without its tag. momlint knows the names of a Compose file's services, so this counts only elsewhere.
_IMAGE: Final = re.compile(r"""\b(?:image|repository|newName)["']? *[:=] *["']?[\w./${}-]+""")
#: A text that may give a host name to something that momlint does not read.
_NAME_SOURCE: Final = re.compile(
    r"""(?mx)
    ^\ *kind:\ *(?:Service|ServiceEntry|ServiceImport|Endpoints|EndpointSlice|Helm\w+|Kustomization)\b
    | ^\ *kind:\ *Application(?:Set)?\b
    | \b(?:externalName|hostAliases|dnsConfig|extra_hosts|external_links|network_mode|dns|hosts|chart|helmCharts)\ *:.*
    | \bexternal\ *:\ *(?:true|$)
    | ^include\ *:
    | ^\ *-\ *(?:https://|git@|github\.com/|oci://)\S+
    | \b(?:helm\ +(?:install|upgrade)|(?:docker|podman)\ +(?:run|network)|kubectl\ +(?:apply|create|expose))\b.*
    | \bresource\ +"(?:helm|kubernetes|kubectl|docker)_.*
    """
)


class Client(NamedTuple):
    """An application of a deployment, under the name that findings use. A scaler has no `service`."""

    application: Application
    service: Service | None
    package: Package
    project: Project
    deployed: DeployedClient

    def addresses(self) -> Iterator[Address]:
        """Yield the addresses of all its sessions."""
        for session in self.application.sessions:
            yield from (connection.address for connection in session.connections if connection.address)


class Contents(NamedTuple):
    """An opened deployment, its brokers by id, and its clients by name."""

    opened: OpenedDeployment
    brokers: Mapping[str, Broker]
    clients: Mapping[str, Client]


class BaseState(NamedTuple):
    """The result of a deployment in the base, and the names of the clients that reach all their brokers there."""

    result: FileResult
    reaching: Collection[str]
    has_working_links: bool


class TouchedDeployments:
    """The touched deployments of one revision. Its file names and its `workspace` apply inside `entered`."""

    def __init__(
        self,
        units: Sequence[Unit],
        kinds: Mapping[str, str],
        workspace: Workspace,
        entered: Callable[[], AbstractContextManager[None]] = nullcontext,
    ) -> None:
        self.units = [unit for unit in units if isinstance(unit, Deployment) and not unit.is_test_data]
        self.kinds, self.workspace, self.entered = kinds, workspace, entered
        # A deployment is slow to hash, so its identity is the key.
        self._contents: dict[int, Contents] = {}

    @cached_property
    def files(self) -> set[str]:
        """Return the files that the deployments read."""
        return {file for unit in self.units for file in unit.files}

    @cached_property
    def projects(self) -> dict[Package, Project]:
        """Return all projects that can have clients, also those that belong to no deployment."""
        kinds = {file: kind for file, kind in self.kinds.items() if kind in FORMATS and FORMATS[kind].has_clients}
        with self.entered():
            packages = read_packages(kinds, self.workspace)
        return {package: project for package, project in packages.items() if project is not None}

    def text_of(self, file: str) -> Text | None:
        """Return the text of a file, or None if the revision lacks it."""
        with self.entered():
            return text_of(file, self.workspace)

    def contents(self, unit: Deployment) -> Contents:
        """Open one of the `units`."""
        if id(unit) not in self._contents:
            with self.entered():
                opened = open_deployment(unit, self.workspace)
                networks = [part.network for part in opened.joined.values()]
                brokers = {broker.id: broker for network in networks for broker in network.brokers.values()}
                clients = {client.application.name: client for client in self._clients(unit, opened)}
            self._contents[id(unit)] = Contents(opened, brokers, clients)
        return self._contents[id(unit)]

    def _clients(self, unit: Deployment, opened: OpenedDeployment) -> Iterator[Client]:
        attached = (part.network.attached for part in opened.joined.values())
        named = {application.owner.id: application for own in attached for application in own.applications}
        projects = projects_again([package for package, _ in unit.clients], self.workspace)
        for package, clients in unit.clients:
            running = applications_of(package, projects[package], self.workspace)
            for client in clients:
                if client.id in named:
                    yield Client(named[client.id], running[client.id].service, package, projects[package], client)


class Revisions:
    """The `old` and the `new` deployments that read the `edited` files, or that share a file with one that does."""

    def __init__(
        self,
        base: BaseCopy,
        old_units: Sequence[Unit],
        new: TouchedDeployments,
        edited: Collection[str],
        options: Options,
    ) -> None:
        self.old, self.new = TouchedDeployments(old_units, base.kinds, base.workspace, base.entered), new
        self.edited = edited
        self.additions = Additions(edited, new.kinds, self.old.text_of, new.text_of)
        self._options = replace(options, engine="graph", sections=(), certificate_folder=None, finds_corrections=False)
        self._states: dict[int, BaseState] = {}

    def state_of(self, unit: Deployment) -> BaseState:
        """Check one of the old deployments."""
        if id(unit) not in self._states:
            opened = self.old.contents(unit).opened
            with self.old.entered():
                result = analyse_and_adjust(opened, self._options)
            of_brokers = (finding for finding in result.findings if "client" not in finding.data)
            has_fault = any(finding.meaning.link or finding.doubts for finding in of_brokers)
            self._states[id(unit)] = BaseState(result, {client.name for client in result.proof.reaching}, not has_fault)
        return self._states[id(unit)]

    def predecessor(self, unit: Deployment) -> Deployment | None:
        """Return the old deployment with the same projects and standalone brokers, or else with the same name."""
        return self._old_units.get(_identity(unit)) or self._old_units.get(unit.name)

    def has_lost_broker(self) -> bool:
        """Return whether a project no longer starts one of its brokers."""
        return not {*_broker_services(self.old.units)} <= {*_broker_services(self.new.units)}

    @cached_property
    def _old_units(self) -> dict[Hashable, Deployment]:
        return {key: unit for unit in self.old.units for key in (_identity(unit), unit.name)}


def _identity(unit: Deployment) -> Hashable:
    packages = [(package.file, package.variant) for package in unit.packages]
    return frozenset((*packages, *(loose.file for loose in unit.loose)))


def _broker_services(units: Sequence[Deployment]) -> Iterator[tuple[str, str, str]]:
    for unit in units:
        for package in unit.packages:
            yield from ((package.file, package.variant, service) for service in package.services)


def places_of(finding: Finding) -> Iterator[tuple[str, Span]]:
    """Yield the location of a finding, and its related ones."""
    yield finding.file, finding.span
    yield from ((place.file, place.span) for place in finding.related)


class Additions:
    """The additions to the `edited` files. `kinds` has the inputs of the work tree."""

    def __init__(self, edited: Collection[str], kinds: Mapping[str, str], read_old: _Read, read_new: _Read) -> None:
        self._edited, self._kinds, self._read_old, self._read_new = edited, kinds, read_old, read_new

    @cached_property
    def may_supply_names(self) -> bool:
        """Return whether a file gains a workload, a Service, a chart or another source of host names."""
        return any(self._name_sources(file, new) - self._name_sources(file, old) for file, old, new in self._texts())

    @cached_property
    def words(self) -> frozenset[str]:
        """Return the words, such as names of variables, that some file has more often than before."""
        added: set[str] = set()
        for _, old, new in self._texts():
            added.update(Counter(_WORD.findall(new)) - Counter(_WORD.findall(old)))
        return frozenset(added)

    def _name_sources(self, file: str, text: str) -> Counter[str]:
        sources: Counter[str] = Counter()
        for document in re.split(r"(?m)^---", text):
            if not _DELETION.search(document):
                images = [] if self._kinds.get(file) == "compose" else _IMAGE.findall(document)
                sources.update(source.strip() for source in (*images, *_NAME_SOURCE.findall(document)))
        return sources

    def _texts(self) -> Iterator[tuple[str, str, str]]:
        """Yield each file with its old and its new text, without comments. Documentation deploys nothing."""
        for file in self._edited:
            if not is_document(file) and (new := self._read_new(file)):
                old = self._read_old(file)
                yield file, _COMMENT.sub("", old.text if old else ""), _COMMENT.sub("", new.text)


def is_document(file: str) -> bool:
    """Return whether a file is documentation."""
    return file.endswith(_DOCUMENTS)
