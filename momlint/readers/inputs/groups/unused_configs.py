"""Finds the configuration files that lie beside a project, and that none of its containers runs.

Such a *leftover* is often an old copy, and still has the address of one of the project's services. Only a container of
the project can resolve that name, so the address does not make the file a broker of the project.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from momlint.base.hosts import is_short
from momlint.model.network.peers import PeerKey, Resolution
from momlint.readers.checks.certainty import doubt_about
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint
from momlint.readers.inputs.groups.candidates import DeploymentCandidate
from momlint.readers.inputs.groups.edges import Peers
from momlint.source.workspace import Workspace, enclosing_folders


class Leftovers:
    """The leftovers among the standalone files of a run. A file that the user has named is none."""

    def __init__(self, candidates: Sequence[DeploymentCandidate], workspace: Workspace) -> None:
        projects: dict[str, list[DeploymentCandidate]] = defaultdict(list)
        for candidate in candidates:
            for folder in _folders_of_project(candidate):
                projects[folder].append(candidate)
        #: The projects that each leftover lies beside.
        self._beside: dict[BrokerEndpoint, list[DeploymentCandidate]] = {}
        for endpoint in (endpoint for candidate in candidates for endpoint in candidate.endpoints):
            if not projects or endpoint.placement or not workspace.searched_folder(endpoint.broker.file):
                continue
            around = [project for folder in endpoint.folders for project in projects.get(folder, ())]
            alike = [project for project in dict.fromkeys(around) if _runs_product_of(project, endpoint)]
            if alike and not any(_may_run(project, endpoint) for project in around):
                self._beside[endpoint] = alike

    def cover(self, candidates: Sequence[DeploymentCandidate]) -> bool:
        """Return whether each of the candidates is a leftover."""
        return all(candidate.endpoints and candidate.endpoints[0] in self._beside for candidate in candidates)

    def without_service_names(self, peers: Peers) -> Peers:
        """Remove the addresses of leftovers that work only inside a project."""
        remaining = dict(peers)
        for leftover, projects in self._beside.items():
            remaining[leftover] = {
                key: resolution
                for key, resolution in peers[leftover].items()
                if not any(_is_inside(project, key, resolution) for project in projects)
            }
        return remaining


def _folders_of_project(candidate: DeploymentCandidate) -> set[str]:
    """Return the folders of a project and of its brokers' files, if it runs brokers in containers."""
    folders = set()
    for endpoint in candidate.endpoints:
        if endpoint.packaged and endpoint.service and endpoint.service.container.image:
            folders.add(endpoint.folders[0])
            if endpoint.broker.has_config and endpoint.broker.file not in endpoint.packaged.origins:
                folders.add(enclosing_folders(endpoint.broker.file.partition("#")[0])[0])
    return folders


def _runs_product_of(project: DeploymentCandidate, file: BrokerEndpoint) -> bool:
    return any(endpoint.broker.kind == file.broker.kind for endpoint in project.endpoints)


def _may_run(project: DeploymentCandidate, file: BrokerEndpoint) -> bool:
    """Return whether unread input may start a file, or a service with its name may have it in its image."""
    assert project.project is not None
    alike = [endpoint for endpoint in project.endpoints if endpoint.broker.kind == file.broker.kind]
    if project.project.link_problems or doubt_about(endpoint.packaged for endpoint in alike):
        return True
    configured = {endpoint.name for endpoint in project.endpoints if endpoint.broker.has_config}
    others = {service.name for service in project.project.services} - configured
    return not file.file_names.isdisjoint(others)


def _is_inside(project: DeploymentCandidate, key: PeerKey, resolution: Resolution) -> bool:
    """Return whether an address means a service of a project, and not a machine with the same name.

    That is so if a broker of the project dials the same host, or if the service listens there and publishes no port.
    """
    _, host, _ = key
    targets = [endpoint for endpoint in project.endpoints if endpoint.broker.id in resolution.targets]
    named = [endpoint for endpoint in targets if host in endpoint.service_names and endpoint.stack != "host"]
    if not is_short(host) or not named:
        return False
    is_published = any(endpoint.placement and endpoint.placement.published for endpoint in named)
    dialled = {address.host for endpoint in project.endpoints for address in endpoint.broker.addresses}
    return host in dialled or not (is_published or resolution.kind == "closed")
