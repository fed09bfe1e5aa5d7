"""Reads the sites of both revisions, and finds the files that have addresses of their own."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import cached_property, partial
from typing import Final, NamedTuple

from momlint.deployments.changes.connections.edits import Edits, words_in
from momlint.deployments.changes.connections.mentions import AddressMention, mentions_of
from momlint.deployments.changes.connections.revisions import Change, Revision, pair_sites
from momlint.deployments.changes.connections.sites import COMPOSE, KUBERNETES, KubernetesObjects, Reading, Site
from momlint.deployments.changes.renames.files import suffix_of
from momlint.deployments.changes.renames.services import Service, nearest_folder, service_folders
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.manifests import read_manifest
from momlint.readers.formats.model import Project
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.packagings import known_products
from momlint.readers.inputs.reading.packages import read_packages
from momlint.readers.products.applications.keys import key_table
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.source.workspace import attempt

#: The platform of each format that has sites.
_PLATFORMS: Final = {
    "compose": COMPOSE,
    **dict.fromkeys(("kubernetes", "helm", "helm-values", "helm-command"), KUBERNETES),
}
#: The name of a Kubernetes object, or a value that gives the objects of a chart their name.
_DEFINITION: Final = re.compile(r"""(?:^  name|fullnameOverride|releaseName) *: *["']?([\w-]+)["']?\s*$""")
#: The keys with which a kustomization may change a name, a selector or a port.
_CHANGES_OBJECTS: Final = re.compile(r"(?m)^(?:patch|name(?:Pre|Suf)fix|replacements|transformers|components|replicas)")


class Repository(NamedTuple):
    """The files of the work tree. Those in `scanned` may have addresses."""

    files: Collection[str]
    scanned: Sequence[str]
    lines_of: Callable[[str], Sequence[str]]
    #: Returns the mentions of a file at the base and in the work tree. See `mentions.mentions_in`.
    mentions_in: Callable[[str, Callable[[str], str]], tuple[Sequence[AddressMention], Sequence[AddressMention]]]
    #: Returns false for the files of tests and samples.
    is_deployed: Callable[[str], bool]


def read_change(old: Reading | None, new: Reading, repository: Repository, edits: Edits) -> Change:
    """Read a change. Without an `old` reading, both revisions have the same sites."""
    new_sites = [*_sites(new, repository)]
    old_sites = [*_sites(old, repository)] if old else [*new_sites]
    pair_sites(old_sites, new_sites)
    _keep_services(old_sites, new_sites, new)
    covered = {
        file for site in (*old_sites, *new_sites) if not site.is_plain or site.has_brokers for file in site.files
    }
    folders = _folders_with_services(new, covered, repository, edits)
    loose = [*_loose_sites(new, folders, covered)]
    old_sites += _loose_sites(old, folders, covered) if old else loose
    new_sites += loose
    # A site whose files are the same needs no comparison.
    current = {site.key: site for site in new_sites}
    old_sites = [site if _may_differ(site, current, edits) else current[site.key] for site in old_sites]
    stacks = {posixpath.dirname(site.project.file) for site in new_sites if _starts_broker(site)}
    revision = Revision(new_sites, stacks)
    files = _Files(new, revision, repository, edits)
    change = Change(Revision(old_sites, stacks), revision, edits, files)
    change.add(*([mention for site in sites for mention in mentions_of(site)] for sites in (old_sites, new_sites)))
    change.add(*files.edited())
    return change


class _Files:
    """The settings and the code that the sites do not account for."""

    def __init__(self, reading: Reading, revision: Revision, repository: Repository, edits: Edits) -> None:
        sites = [*revision.sites.values()]
        self._revision, self._sites, self._repository, self._edits = revision, sites, repository, edits
        self._covered = {file for site in sites for file in site.files}
        self._charts = {
            posixpath.dirname(file) or "." for file in repository.files if posixpath.basename(file) == "Chart.yaml"
        }
        resolved = {file for site in sites if not site.is_plain for file in site.files if suffix_of(file) != ".env"}
        packaging = {file for file, kind in reading.kinds.items() if kind in FORMATS and kind != "kubernetes"}
        resolved -= {mount.name for site in sites for client in site.clients for mount in client.mounts}
        self._unread = {file for file in repository.scanned if file not in resolved and file not in packaging}
        self._unread = {file for file in self._unread if not self._is_in_chart(file)}

    def edited(self) -> tuple[list[AddressMention], list[AddressMention]]:
        """Return the old and the new mentions of the edited files."""
        return self._take([file for file in self._unread if file in self._edits.files])

    def search(self, labels: Collection[str]) -> tuple[list[AddressMention], list[AddressMention]]:
        """Return the mentions of the files that have one of some words, and that no earlier call has covered."""
        files = []
        for file in self._unread:
            text = "\n".join(self._repository.lines_of(file)).lower()
            is_likely = len(labels) > 8 or any(label in text for label in labels)
            if is_likely and not words_in(text).isdisjoint(labels):
                files.append(file)
        return self._take(files)

    def defines(self, label: str, *, is_new: bool = False) -> bool:
        """Return whether an object that no site has may have a name. With `is_new`, the change must add it."""
        return label in (self._added_names if is_new else self._names)

    def _take(self, files: Sequence[str]) -> tuple[list[AddressMention], list[AddressMention]]:
        self._unread.difference_update(files)
        old: list[AddressMention] = []
        new: list[AddressMention] = []
        for file in sorted(files):
            service = Service(folder=nearest_folder(file, self._folders))
            before, after = self._repository.mentions_in(file, partial(self._revision.host_in, service))
            if not after:
                continue
            # A container has the value after its variables and patches are resolved.
            kept = [mention for mention in after if mention.place.line not in self._resolved_lines]
            if suffix_of(file) == ".env" and file in self._covered:
                kept = [mention for mention in kept if mention.address.host.key not in self._references]
            old += (_placed(mention, service) for mention in before)
            new += (_placed(mention, service) for mention in kept)
        return old, new

    def _is_in_chart(self, file: str) -> bool:
        is_yaml = suffix_of(file) in (".yaml", ".yml")
        folder = nearest_folder(file, self._charts)
        return folder in self._charts and (is_yaml or folder != ".")

    @cached_property
    def _folders(self) -> set[str]:
        return service_folders(self._repository.files)

    @cached_property
    def _resolved_lines(self) -> set[tuple[str, int]]:
        return {found.address.host.place.line for site in self._sites for found in site.addresses}

    @cached_property
    def _references(self) -> set[str]:
        """Return the variables to which the sites refer."""
        texts = {file: text for site in self._sites for file, text in site.project.texts.items()}
        return {name for text in texts.values() for name in re.findall(r"\$\{?(\w+)", text.text)}

    @cached_property
    def _names(self) -> set[str]:
        names: set[str] = set()
        for file in self._repository.scanned:
            if file not in self._covered and suffix_of(file) in (".yaml", ".yml"):
                lines = self._repository.lines_of(file)
                if any(
                    re.match(r"kind: *(?:Service|HelmRelease)\b|.*(?:fullnameOverride|releaseName)", line)
                    for line in lines
                ):
                    names.update(match[1] for match in map(_DEFINITION.search, lines) if match)
        return names

    @cached_property
    def _added_names(self) -> set[str]:
        files = [file for file in self._edits.files if file not in self._covered]
        lines = (line for file in files for line in self._edits.of(file).added.values())
        return {match[1] for match in map(_DEFINITION.search, lines) if match}


def _placed(mention: AddressMention, service: Service) -> AddressMention:
    return mention if mention.service.platform else mention._replace(service=service)


def _sites(reading: Reading, repository: Repository) -> Iterator[Site]:
    kinds = {file: kind for file, kind in sorted(reading.kinds.items()) if kind in _PLATFORMS}
    with reading.entered():
        projects = read_packages(kinds, reading.workspace, reuse=True)
    for package, project in projects.items():
        if project is not None and repository.is_deployed(project.file):
            is_plain = package.format == "kubernetes" and posixpath.basename(project.file) not in KUSTOMIZATIONS
            yield Site(_PLATFORMS[package.format], project, reading, is_plain=is_plain)


def _keep_services(old_sites: Sequence[Site], new_sites: Sequence[Site], reading: Reading) -> None:
    """Give each site the Services that it has lost. Only its selector joins one in another folder to a broker."""
    current = {site.key: site for site in new_sites}
    taken = {file for site in new_sites if site.is_plain and site.project.broker_services for file in site.files}
    for old in old_sites:
        new = current.get(old.key)
        if new is None or not old.is_plain:
            continue
        lost = Project(new.project.file)
        objects = _read_manifests(
            lost,
            [file for file in sorted(old.files - new.files - taken) if reading.kinds.get(file) == "kubernetes"],
            reading,
        )
        if services := [resource for resource in objects if resource.kind == "Service"]:
            new.files = new.files.union(lost.texts)
            new.objects = KubernetesObjects(new.project, [*services, *new.project.objects])


def _read_manifests(project: Project, files: Sequence[str], reading: Reading) -> list[KubernetesObject]:
    """Add some files to a project, and return their objects as written. Other checks report an unreadable one."""
    objects: list[KubernetesObject] = []
    for file in files:
        with reading.entered():
            source = attempt(partial(open_source, file, reading.workspace.access(file)))
        if source is not None:
            project.texts[file] = source.text
            objects += read_manifest(source, {}, known_products()).resources
    return objects


def _folders_with_services(
    reading: Reading, covered: Collection[str], repository: Repository, edits: Edits
) -> set[str]:
    """Return the folders of the other manifests that have a broker's usual port in either revision."""
    port = re.compile(rf"""port["']? *: *["']?(?:{"|".join(map(str, key_table().ports))})\b""", re.IGNORECASE)
    folders = set()
    for file, kind in reading.kinds.items():
        is_loose = kind == "kubernetes" and file not in covered and repository.is_deployed(file)
        if is_loose and port.search("\n".join((*repository.lines_of(file), *edits.of(file).removed.values()))):
            folders.add(posixpath.dirname(file))
    return folders


def _loose_sites(reading: Reading, folders: Collection[str], covered: Collection[str]) -> Iterator[Site]:
    """Yield the plain manifests of each folder as a site. No reader has them, because they run no known broker."""
    files = defaultdict(list)
    for file, kind in sorted(reading.kinds.items()):
        if kind == "kubernetes" and posixpath.dirname(file) in folders and file not in covered:
            files[posixpath.dirname(file)].append(file)
    for folder, members in files.items():
        project = Project(f"{folder or '.'}/")
        project.objects = _read_manifests(project, members, reading)
        kustomizations = (text for file, text in project.texts.items() if posixpath.basename(file) in KUSTOMIZATIONS)
        if not any(_CHANGES_OBJECTS.search(text.text) for text in kustomizations):
            yield Site(KUBERNETES, project, reading, is_plain=True)


def _may_differ(site: Site, current: Mapping[tuple[str, str, str], Site], edits: Edits) -> bool:
    new = current.get(site.key)
    if new is None or new is site:
        return new is None
    if site.files != new.files or any(file in edits.files for file in site.files):
        return True
    return any(file in edits.files for server in site.servers.values() for file in server.files)


def _starts_broker(site: Site) -> bool:
    images = (container.container.image for container in site.project.services)
    return site.platform == COMPOSE and any(map(DISTRIBUTIONS.of_image, images))
