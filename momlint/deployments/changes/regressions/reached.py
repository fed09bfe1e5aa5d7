"""Records which addresses of the work tree still lead to a broker. It opens no deployment, so it is cheap."""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Iterator

from momlint.deployments.changes.regressions.revisions import Revisions
from momlint.model.network.peers import PeerKey, Resolution
from momlint.model.units import DeployedClient, Deployment, Package
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS


class Reached:
    """The addresses of the new deployments that a broker answers."""

    def __init__(self, revisions: Revisions) -> None:
        #: The number of each client's sessions that a broker answers.
        self.sessions: Counter[str] = Counter()
        #: The ids of the clients that are checked, even against a broker that may not run with them.
        self.attached: set[str] = set()
        self.answered: set[PeerKey] = set()
        #: The new deployment of each packaged broker.
        self.homes: dict[str, Deployment] = {}
        #: The files that each kustomization with brokers applied in the base.
        self.applied: dict[str, set[str]] = defaultdict(set)
        for package in (package for unit in revisions.old.units for package in unit.packages):
            if os.path.basename(package.file) in KUSTOMIZATIONS:
                self.applied[package.file].update(file for file in package.files if file != package.file)
        old_reaches = (reach for unit in revisions.old.units for each in _clients_of(unit) for reach in each.reaches)
        self._certain_before = {key for _, key, resolution in old_reaches if not resolution.doubt}
        #: The other Compose file of each address that only a shared folder now leads to a broker.
        self.paired: dict[PeerKey, str] = {}
        for unit in revisions.new.units:
            for package, clients in unit.clients:
                for client in clients:
                    self._add_client(package, client)
            for package in unit.packages:
                self.homes.update((f"{package.file}#{service}", unit) for service in package.services)
            # The configuration of a removed container may stay behind, and then counts as a standalone broker.
            standalone = {loose.file for loose in unit.loose}
            for key, resolution in links_of(unit):
                if resolution.kind == "declared" or not standalone.issuperset(resolution.targets):
                    self.answered.add(key)

    def _add_client(self, package: Package, client: DeployedClient) -> None:
        """Record what a client of the work tree reaches.

        A broker that its kustomization no longer lists has become a project of its own, which nothing applies.
        A broker in another Compose file of the folder may never run with the client.
        """
        applied, sessions = self.applied.get(package.file, ()), set()
        for session, key, resolution in client.reaches:
            project = project_of(resolution.targets[0]) if resolution.targets else ""
            if key is None:
                continue
            self.attached.add(client.id)
            if resolution.doubt and key in self._certain_before:
                self.paired[key] = project
            elif project not in applied or project in package.files:
                sessions.add(session)
                self.answered.add(key)
        self.sessions[client.id] = max(self.sessions[client.id], len(sessions))

    def may_have_lost(self, unit: Deployment) -> bool:
        """Return whether a client or a link of an old deployment may have lost its broker."""
        links = (key for key, resolution in links_of(unit) if any(map(project_of, resolution.targets)))
        if any(map(self.is_lost_link, links)):
            return True
        return any(map(self.has_fewer_sessions, _clients_of(unit)))

    def has_fewer_sessions(self, client: DeployedClient) -> bool:
        """Return whether a client of the base now has fewer answered sessions under the same id."""
        return len(answered_sessions(client)) > self.sessions[client.id]

    def is_lost_link(self, key: PeerKey) -> bool:
        """Return whether a broker still runs, and no container answers one of its old addresses."""
        return key[0] in self.homes and key not in self.answered


def _clients_of(unit: Deployment) -> Iterator[DeployedClient]:
    return (client for _, clients in unit.clients for client in clients)


def links_of(unit: Deployment) -> Iterator[tuple[PeerKey, Resolution]]:
    """Yield the resolved addresses of a deployment's brokers and mirrors."""
    yield from unit.peers
    yield from unit.cluster_peers


def project_of(broker: str) -> str:
    """Return the main file of the project in the id of a packaged broker."""
    return broker.rpartition("#")[0]


def answered_sessions(client: DeployedClient) -> set[int]:
    """Return the numbers of the sessions that have a known address of a broker."""
    return {session for session, key, _ in client.reaches if key}
