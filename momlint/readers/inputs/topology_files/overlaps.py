"""Decides how to check the brokers that both a topology file and the search of a folder find.

For example, ``orders/main.tf`` declares an SNS topic, and ``billing/main.tf`` subscribes a queue to it. The search
joins the two root modules into one deployment. If a topology file names only ``orders``, `widened` applies its
requirements to the joined deployment. `without_described` then drops the search's copy, so that it is checked once.

A deployment is *described* if a topology file names it. A supplement checks the same brokers again with further
files, and adds only the findings that the first check lacks.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from functools import partial

from momlint.base.read_cache import real_path
from momlint.model.units import Deployment, DocumentRef, Package
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.grouping import deployments_of
from momlint.readers.inputs.topology_files.description import documents_of
from momlint.readers.inputs.topology_files.manifest import config_paths, packaging_files
from momlint.source.workspace import Workspace, attempt


def widened(described: Sequence[Deployment], found: Sequence[Deployment]) -> list[Deployment]:
    """Replace a described root module or template with the deployment to which the search has joined it.

    If several topology files describe parts of one joined deployment, each keeps its part.
    """
    containing: dict[Hashable, list[Deployment]] = defaultdict(list)
    for deployment in (deployment for deployment in found if any(package.joined for package in deployment.packages)):
        for member in _members(deployment):
            containing[member].append(deployment)
    uses = Counter(id(whole) for part in described for whole in _containing(part, containing))
    result = []
    for part in described:
        wholes = _containing(part, containing)
        is_only_part = len(wholes) == 1 and uses[id(wholes[0])] == 1 and _members(part) < _members(wholes[0])
        result.append(_described_like(part, wholes[0]) if is_only_part else part)
    return result


def _containing(part: Deployment, containing: Mapping[Hashable, list[Deployment]]) -> list[Deployment]:
    return containing.get(_identity(part.packages[0]), []) if part.packages else []


def _described_like(part: Deployment, whole: Deployment) -> Deployment:
    """Give a joined deployment the name and the topology file of one part. That part's resources keep their names."""
    packages = []
    for package in whole.packages:
        members = [*map(_identity, package.members)]
        if package.joined and _identity(part.packages[0]) in members:
            first = members.index(_identity(part.packages[0]))
            packages.append(package._replace(joined=package.joined._replace(first=first)))
        else:
            packages.append(package)
    files = tuple(dict.fromkeys((*part.files, *whole.files)))
    return whole._replace(name=part.name, files=files, packages=tuple(packages), described_by=part.described_by)


def _identity(package: Package) -> Hashable:
    return real_path(package.file), package.variant


def without_described(found: Sequence[Deployment], described: Sequence[Deployment]) -> Iterator[Deployment]:
    """Yield the deployments of a search, except those that a topology file names.

    The search may know more files of such a deployment, such as a script in another folder. It is then a supplement.
    """
    owners = {member: deployment for deployment in described for member in _members(deployment)}
    for deployment in found:
        members = _members(deployment)
        owner = owners.get(next(iter(members), None))
        if owner is None or not members <= _members(owner):
            yield deployment
        elif not {*map(real_path, deployment.files)} <= {*map(real_path, owner.files)}:
            assert owner.described_by is not None
            files = (*deployment.files, owner.described_by.file)
            yield deployment._replace(files=files, described_by=owner.described_by, is_supplement=True)


def _members(deployment: Deployment) -> set[Hashable]:
    """Identify the standalone files and projects of a deployment, however their paths are spelt."""
    files = [loose.file for loose in deployment.loose] if deployment.loose or deployment.packages else deployment.unread
    packages = (member for package in deployment.packages for member in package.members)
    return {*map(real_path, files), *map(_identity, packages)}


def manifest_supplements(manifests: Sequence[str], kinds: Mapping[str, str], workspace: Workspace) -> list[Deployment]:
    """Return the projects that run a manifest's configuration files. The manifest reads those without containers."""
    named = [file for file in manifests if workspace.searched_folder(file) is None]
    kinds = {**packaging_files(named, workspace), **kinds}
    if FORMATS.keys().isdisjoint(kinds.values()):
        return []
    listing: dict[str, list[DocumentRef]] = defaultdict(list)
    for file in manifests:
        for loader in attempt(partial(documents_of, file, workspace)) or ():
            for path in config_paths(loader.loaded).values():
                listing[path].append(DocumentRef(file, loader.loaded.index))
    if not listing:
        return []
    supplements = []
    for deployment in deployments_of(dict(sorted(kinds.items())), (), workspace):
        loose = {standalone.file for standalone in deployment.loose}
        documents = (ref for file in deployment.files if file not in loose for ref in listing.get(real_path(file), ()))
        if deployment.packages and (document := next(documents, None)):
            files = (*deployment.files, document.file)
            supplements.append(deployment._replace(files=files, described_by=document, is_supplement=True))
    return supplements
