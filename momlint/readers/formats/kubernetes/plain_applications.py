"""Finds the objects that the applications in plain manifests need. Files that share an object form one project.

A *client* is a workload or scaler that may use a broker. A *hint* is text that may be a broker's address. A client gets
the nearest definition of each config object that it refers to. An *environment* is a set of words in a path, such as
``prod``. A *sync* is a Flux or Argo CD object that applies a folder.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from typing import Final

from momlint.base.components import connected
from momlint.base.environments import are_apart, environments_in
from momlint.base.labels import reserve
from momlint.readers.formats.kubernetes import AUTHENTICATIONS, CONFIG_KINDS, SCALERS, WORKLOADS
from momlint.readers.formats.kubernetes.building.applications import scaler_references, with_releases
from momlint.readers.formats.kubernetes.building.installations import InstalledObjects, application_projects
from momlint.readers.formats.kubernetes.commands.evaluation import DeploymentScripts
from momlint.readers.formats.kubernetes.commands.instances import deployed
from momlint.readers.formats.kubernetes.kustomize.evaluation import after_sync, unsupported_in
from momlint.readers.formats.kubernetes.kustomize.patching import Patcher
from momlint.readers.formats.kubernetes.kustomize.plain_manifests import is_omitted
from momlint.readers.formats.kubernetes.kustomize.syncs import Sync, Syncs
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest, is_template, may_hold_value, read_manifest
from momlint.readers.formats.kubernetes.parsing.relevance import references
from momlint.readers.formats.model import Project
from momlint.source.values import Invalid, folder_of, join

#: The words in the paths of files that are copied and edited before they are applied.
_SAMPLES: Final = frozenset(("example", "sample", "template", "dist", "old", "orig", "bak", "backup"))
#: The kind of a workload in YAML or JSON, such as ``kind: Deployment`` or ``"kind": "Pod"``.
_WORKLOAD: Final = re.compile(rf"""kind["']? *: *["']?(?:{"|".join(WORKLOADS)})\b""".encode())


class PlainApplications:
    """The manifests that no kustomization lists. A file is parsed only if it names an object that a client needs.

    `parsed` are those that are already parsed. `started` is as for `add_applications`.
    """

    def __init__(
        self,
        contents: Mapping[str, bytes],
        parsed: Iterable[Manifest],
        started: Collection[object],
        scripts: DeploymentScripts,
        syncs: Syncs,
    ) -> None:
        self._contents, self._started, self._scripts = contents, started, scripts
        self._syncs, self._repository = syncs, syncs.repository
        self._parsed = {manifest.file: manifest for manifest in parsed}
        self._manifests: dict[str, Manifest] = {}
        self._searched: set[str] = set()
        #: The objects by the kind and name, in their file and in each folder above it.
        self._below: dict[tuple[str, str, str], list[KubernetesObject]] = defaultdict(list)
        self._file_of: dict[KubernetesObject, str] = {}
        self._environments_of = cache(lambda file: environments_in(self._repository.words(file)))
        self._is_omitted = cache(partial(is_omitted, syncs=syncs))
        self._places_of = cache(lambda file: (file, *self._repository.folders_above(file)))

    def projects(self, hinted: Sequence[str], hosts: Collection[str]) -> Iterator[Project]:
        """Yield the projects of the `hinted` files, and of those that name a config object with a hint or a host."""
        files = set(hinted)
        for config_object in (resource for file in hinted for resource in self._manifest(file).resources):
            if config_object.kind in CONFIG_KINDS and may_hold_value(
                _content_of(config_object), hosts, self._repository.products
            ):
                files.update(self._mentions.get(config_object.name.value.encode(errors="replace"), ()))
        starting = (file for file in sorted(files) if self._has_application(self._manifest(file)))
        projects = [project for file in starting for project in self._projects(file)]
        # The reader of applications must see which values several of them share.
        first: dict[tuple[str, str], int] = {}
        edges = [
            (first.setdefault((file, project.variant), number), number)
            for number, project in enumerate(projects)
            for file in project.texts
            if file in self._manifests
            and any(config_object.kind in CONFIG_KINDS for config_object in self._manifests[file].resources)
        ]
        for numbers in connected(range(len(projects)), edges):
            members = (projects[number] for number in sorted(numbers))
            # The first file names the project. That of a broker comes last, so that the broker gains no files.
            yield from _joined(sorted(members, key=lambda project: bool(self._manifests[project.file].relevant)))

    def _has_application(self, manifest: Manifest) -> bool:
        workloads = (resource for resource in manifest.resources if resource.kind in (*WORKLOADS, *SCALERS))
        return bool(manifest.unread) or any(workload.definition not in self._started for workload in workloads)

    def _projects(self, file: str) -> Iterator[Project]:
        """Yield a variant of a file's clients for each sync that applies it, and for each environment."""
        manifest, syncs = self._manifest(file), self._syncs.of(file)
        own = [resource for resource in manifest.resources if resource.definition not in self._started]
        # A scaler may take its variables from a workload that a broker's project has started.
        started = [resource for resource in manifest.resources if resource.definition in self._started]
        installations = []
        deployments: Sequence[Sync | None] = [*syncs] or [None]
        for sync in deployments:
            words = sync.words if sync and len(syncs) > 1 else frozenset()
            for environment in self._environments(file, words) or [frozenset()]:
                installation = InstalledObjects(file, words | environment, environment, unread=manifest.unread)
                needed = [*self._needed(file, words | environment), *self._policies_beside(file, words | environment)]
                used = [manifest, *(self._manifest(self._file_of[other]) for others in needed for other in others)]
                sources = (source for read in dict.fromkeys(used) for source in (read.source, *read.suppliers))
                installation.texts = {source.file: source.text for source in sources} | (sync.texts if sync else {})
                installation.resources = self._synced(own, sync)
                # A name with several contents stays unknown.
                certain = (others[0] for others in needed if len({other.digest for other in others}) == 1)
                installation.supporting = self._synced([*started, *certain], sync)
                installations.append(installation)
        for project in application_projects(file, installations, self._repository):
            if self._is_omitted(file):
                # A container without an image is a part of a patch.
                stopped = [service for service in (*project.services, *project.stopped) if service.container.image]
                yield replace(project, services=[], scalers=(), unread=[], policies=(), stopped=stopped)
            else:
                yield project

    def _synced(self, resources: Sequence[KubernetesObject], sync: Sync | None) -> list[KubernetesObject]:
        if sync is None:
            return [*resources]
        try:
            if sync.gaps or unsupported_in(sync.body):
                return [*map(_changed, resources)]
            variables = self._repository.variables
            built = after_sync(resources, sync.body, Patcher(self._repository.products, variables))
            return [sync.finish(resource, variables) for resource in built]
        except Invalid:
            return [*map(_changed, resources)]

    def _policies_beside(self, file: str, words: frozenset[str]) -> Iterator[list[KubernetesObject]]:
        """Yield the NetworkPolicies of the same environment in the other files of a folder."""
        environment = environments_in(words) | self._environments_of(file)
        for other in self._policy_files.get(folder_of(file), ()):
            if other != file and self._environments_of(other) <= environment and not self._is_omitted(other):
                yield from ([policy] for policy in self._manifest(other).resources if policy.kind == "NetworkPolicy")

    @cached_property
    def _policy_files(self) -> Mapping[str, list[str]]:
        files = defaultdict(list)
        for file, data in self._contents.items():
            if b"NetworkPolicy" in data:
                files[folder_of(file)].append(file)
        return files

    def _environments(self, file: str, words: frozenset[str]) -> list[frozenset[str]]:
        """Return the environments that have their own version of an object which a file needs."""
        environment = environments_in(words) | self._environments_of(file)
        others = (other for user in self._manifest(file).resources for other in self._used_by(user, environment))
        environments = {self._environment(other) - environment for alternatives in others for other in alternatives}
        return sorted(filter(None, environments), key=sorted)

    def _needed(self, file: str, words: frozenset[str]) -> list[list[KubernetesObject]]:
        """Return the alternatives for each object in another file that the objects of a file need."""
        environment = environments_in(words) | self._environments_of(file)
        pending, needed = [*self._manifest(file).resources], []
        seen = set(pending)
        for user in pending:
            for alternatives in self._used_by(user, environment):
                fitting = [other for other in alternatives if self._environment(other) <= environment]
                most = max((len(self._environment(other)) for other in fitting), default=0)
                fitting = [other for other in fitting if len(self._environment(other)) == most]
                if fitting and fitting[0] not in seen:
                    seen.add(fitting[0])
                    pending.append(fitting[0])
                    needed.append(fitting)
        return needed

    def _used_by(self, user: KubernetesObject, environment: frozenset[str]) -> Iterator[list[KubernetesObject]]:
        """Yield the nearest definitions of each object that `user` refers to."""
        file = self._file_of[user]
        for kind, name in _references(user):
            self._search(name)
            for place in self._places_of(file):
                below = self._below.get((place, kind, name), ())
                if usable := [other for other in below if self._may_use(user, other, environment)]:
                    yield usable
                    break

    def _may_use(self, user: KubernetesObject, other: KubernetesObject, environment: frozenset[str]) -> bool:
        """Return whether `other` can be the object that `user` refers to, given their environments and namespaces."""
        other_environment = self._environment(other)
        if are_apart(environment, other_environment) or not _SAMPLES.isdisjoint(other_environment - environment):
            return False
        are_stated = user.has_namespace and other.has_namespace
        if are_stated and other.kind != AUTHENTICATIONS[1]:
            return user.namespace == other.namespace
        # The objects in a folder with workloads belong to those, unless a scaler names the workload itself.
        folder = folder_of(self._file_of[other])
        return folder == folder_of(self._file_of[user]) or other.kind in WORKLOADS or folder not in self._occupied

    def _environment(self, resource: KubernetesObject) -> frozenset[str]:
        return self._environments_of(self._file_of[resource])

    def _search(self, name: str) -> None:
        if name not in self._searched:
            self._searched.add(name)
            for file in self._mentions.get(name.encode(errors="replace"), ()):
                self._manifest(file)

    @cached_property
    def _mentions(self) -> Mapping[bytes, list[str]]:
        files = defaultdict(list)
        for file, data in self._contents.items():
            for name in set(re.findall(rb"""[nN]ame["']? *: *["']?([\w.-]+)""", data)):
                files[name].append(file)
        return files

    @cached_property
    def _occupied(self) -> set[str]:
        return {folder_of(file) for file, data in self._contents.items() if _WORKLOAD.search(data)}

    def _manifest(self, file: str) -> Manifest:
        if file not in self._manifests:
            manifest = self._manifests[file] = self._read(file)
            places = (file,) if self._is_omitted(file) else self._places_of(file)
            for resource in manifest.resources:
                self._file_of[resource] = file
                for place in places:
                    self._below[place, resource.kind, resource.name.value].append(resource)
        return self._manifests[file]

    def _read(self, file: str) -> Manifest:
        """Return the objects that a file creates, as scripts deploy them."""
        repository = self._repository
        manifest = self._parsed.get(file)
        manifest = manifest or read_manifest(repository.source(file), repository.variables, repository.products)
        if is_template(manifest, repository.access):
            return Manifest(manifest.source)
        nearby = self._scripts.near(file)
        is_edited = any(join("", file) in commands.edited for commands in nearby)
        patched = {key for commands in nearby for key in commands.patched}
        manifest = deployed(manifest, nearby, repository.variables, repository.products)
        unread = [*manifest.unread]
        resources = [
            _changed(resource) if is_edited or (resource.kind, resource.name.value) in patched else resource
            for resource in with_releases(manifest.resources, repository, unread)
        ]
        return replace(manifest, resources=resources, unread=unread)


def _changed(resource: KubernetesObject) -> KubernetesObject:
    return replace(resource, has_unread_change=True)


def _joined(projects: Sequence[Project]) -> Iterator[Project]:
    """Merge projects into the first one. A project that repeats the name of a container stays apart."""
    first, *others = projects
    names = {service.name for service in first.services}
    joining = []
    for project in others:
        own_names = {service.name for service in project.services}
        if names.isdisjoint(own_names):
            names |= own_names
            joining.append(project)
        else:
            yield project
    absorb(first, joining)
    yield first


def absorb(project: Project, others: Sequence[Project]) -> None:
    """Add the applications of other projects to a project."""
    taken = {service.name for service in project.services}
    for other in others:
        names = {service.name: reserve(service.name, taken) for service in other.services}
        for service in other.services:
            stack = names.get(service.shares_network or "", service.shares_network)
            project.services.append(replace(service, name=names[service.name], shares_network=stack))
        project.texts |= other.texts
        project.origins |= other.origins
        project.unread += other.unread
    members = (project, *others)
    project.scalers = [scaler for member in members for scaler in member.scalers]
    project.objects = [resource for member in members for resource in member.objects]
    project.stopped = [service for member in members for service in member.stopped]
    if not project.broker_services:  # Grouping has chosen the policies of a broker.
        project.policies = [*dict.fromkeys(policy for member in members for policy in member.policies)]


def _references(resource: KubernetesObject) -> Iterable[tuple[str, str]]:
    referenced: Iterable[tuple[str, str]]
    try:
        if resource.kind in (*SCALERS, *AUTHENTICATIONS):
            referenced = scaler_references(resource)
        elif resource.kind in WORKLOADS:
            referenced = references(resource)
        else:
            return ()
        return dict.fromkeys((kind, name) for kind, name in referenced if name)
    except Invalid:
        return ()  # Reading the object fails in the same way, and names it as unread.


def _content_of(config_object: KubernetesObject) -> bytes:
    try:
        return "\n".join(f"{key}: {text.value}" for key, text in config_object.data.items()).encode(errors="replace")
    except Invalid:
        return b""  # A cluster rejects it too.
