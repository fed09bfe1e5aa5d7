"""Finds the deployments into which a broken link has split the network of a topology file.

No address joins these *pieces* any longer. Only the names in that file show that they belong together.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence

from momlint.model.topology.design import servers_by_cluster
from momlint.model.topology.requirements.dividing import written_names
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.model.units import Deployment
from momlint.readers.inputs.deployment import parts_of
from momlint.readers.inputs.topology_files.facts import broker_entries
from momlint.readers.products.registry import is_cluster_server
from momlint.source.workspace import Workspace


def with_pieces(
    described: Sequence[Deployment],
    deployments: Sequence[Deployment],
    documents: Sequence[ValidatedDocument],
    workspace: Workspace,
) -> list[Deployment]:
    """Add the `deployments` that have the designed brokers which the `described` ones lack.

    Another environment repeats the names of brokers. It is therefore no piece, and nothing is added if it may be one.
    """
    files = {file for deployment in described for file in deployment.main_files}
    others = [other for other in deployments if files.isdisjoint(other.main_files) and not other.is_test_data]
    # Without a designed link, the broker of another environment could pass for one that was removed.
    has_links = any(checked.model and checked.model.links for checked in documents)
    if not others or (described and not has_links):
        return [*described]
    designed = {name for _, name, entry in broker_entries(documents) if not (entry and entry.external)}
    missing = designed.difference(*(_designed_in(deployment, designed, workspace) for deployment in described))
    if not missing:
        return [*described]
    pieces = []
    owners: Counter[str] = Counter()
    for other in others:
        names = _designed_in(other, designed, workspace)
        if names and names <= missing:
            pieces.append(other)
            owners.update(names)
    is_ambiguous = any(count > 1 for count in owners.values())
    return [*described] if is_ambiguous else [*described, *pieces]


def named_pieces(
    deployments: Sequence[Deployment], documents: Sequence[ValidatedDocument], workspace: Workspace
) -> list[Deployment]:
    """Return the `deployments` if the requirements name a broker of each, and no name fits two of them.

    The topology file then takes them for one network, so a missing link fails its routes.
    """
    written = written_names(documents)
    owners: Counter[str] = Counter()
    pieces = []
    for deployment in deployments:
        names = _designed_in(deployment, written, workspace)
        if names:
            pieces.append(deployment)
            owners.update(names)
        elif not deployment.has_only_servers:
            return []
    return pieces if len(pieces) > 1 and max(owners.values()) == 1 else []


def _designed_in(deployment: Deployment, designed: Collection[str], workspace: Workspace) -> set[str]:
    """Return the designed names that a deployment's brokers have, also with a prefix such as ``eu/`` for their folder.

    A broker has that prefix only while a broker with the same name is in its deployment.
    """
    folders: dict[str, set[str]] = {}
    for part in parts_of(deployment, workspace):
        paths = {broker.id: f"{broker.id}/{broker.file}".replace("\\", "/") for broker in part.brokers}
        for name, nodes in part.configured.items():
            folders[name] = {folder for node in nodes for folder in paths.get(node.broker, "").split("/")}
        for name, servers in servers_by_cluster(part.joined.clusters).items():
            folders.setdefault(name, folders.get(servers[0], set()))
        # A cluster has the alias of a mirror until another cluster with its own name is beside it.
        for id_, name in part.joined.network.peers.names.items():
            if is_cluster_server(part.joined.network.brokers[id_].kind):
                folders.setdefault(name, {*paths[id_].split("/")})
    names = set()
    for name in designed:
        steps = name.split("/")
        for length in range(len(steps)):
            own_folders = folders.get("/".join(steps[length:]))
            if own_folders is not None and own_folders.issuperset(steps[:length]):
                names.add(name)
    return names
