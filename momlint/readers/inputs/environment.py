"""Decides which of the deployments at a path a topology file describes.

One environment often has a project for each product, such as ``kafka/prod`` and ``rabbitmq/prod``. No link joins them,
so the search finds two deployments. A topology file that names brokers or clients of both describes them together.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from momlint.model.network.peers import Resolution
from momlint.model.topology.design import servers_by_cluster
from momlint.model.topology.requirements.dividing import written_names
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.model.units import Deployment
from momlint.readers.inputs.deployment import parts_of
from momlint.readers.inputs.joining import DeploymentPart
from momlint.source.workspace import Workspace


def described_together(
    selected: Sequence[Deployment], documents: Sequence[ValidatedDocument], workspace: Workspace
) -> list[Deployment]:
    """Return the deployments that the documents describe as one, or nothing if the choice is ambiguous."""
    with_brokers = [deployment for deployment in selected if deployment.loose or deployment.packages]
    if len(selected) == 1 or (len(with_brokers) == 1 and with_brokers[0].has_only_servers):
        return with_brokers or [*selected]
    parts = {deployment.name: parts_of(deployment, workspace) for deployment in selected}
    named = _named(parts, written_names(documents))
    kept = [
        deployment
        for deployment in selected
        if deployment.name in named or not (deployment.is_lone_script or deployment.is_leftover)
    ]
    if 0 < len(kept) < len(selected):
        return described_together(kept, documents, workspace)
    # A cluster that nothing links to takes part only if the documents name it.
    chosen = [deployment for deployment in selected if deployment.name in named or not deployment.has_only_servers]
    linking = [deployment.name for deployment in chosen if not deployment.has_only_servers]
    if any(checked.model and checked.model.design for checked in documents):
        # A missing link may split a designed network. Environments, unlike such pieces, repeat their broker names.
        names = [{name for part in parts[deployment.name] for name in part.configured} for deployment in chosen]
        if named and sum(map(len, names)) == len(set().union(*names)):
            return chosen
        # The file of a broker is read by itself once its service has lost the mount. The service is what runs.
        projects = [number for number, deployment in enumerate(chosen) if deployment.packages]
        if len(projects) == 1 and all(own <= names[projects[0]] for own in names):
            return [chosen[projects[0]]]
    if len(linking) > 1 and not named.issuperset(linking):
        return []
    # Two deployments of one family may be two environments, or may have lost the link between them.
    families: Counter[str] = Counter()
    for deployment in chosen:
        families.update({broker.family.name for part in parts[deployment.name] for broker in part.brokers})
    return chosen if all(count == 1 for count in families.values()) else []


def named_leftovers(
    leftovers: Sequence[Deployment],
    described: Sequence[Deployment],
    documents: Sequence[ValidatedDocument],
    workspace: Workspace,
) -> list[Deployment]:
    """Return the leftovers that the documents name, and that dial a service of the `described` deployments.

    Such a file may run on another machine, so the name of the service is only a similar one.
    """
    linked = [leftover for leftover in leftovers if any(connects_to(leftover, other) for other in described)]
    if not linked:
        return []
    # A copy may have the name of its original.
    written = written_names(documents)
    written.difference_update(*(part.configured for other in described for part in parts_of(other, workspace)))
    containers = {id_ for other in described for id_ in container_ids(other)}
    named = []
    for leftover in linked:
        if any(not written.isdisjoint(part.configured) for part in parts_of(leftover, workspace)):
            peers = dict(leftover.peers)
            for key, resolution in leftover.peers:
                if not containers.isdisjoint(resolution.targets):
                    peers[key] = Resolution("similar", resolution.targets)
            named.append(leftover._replace(peers=tuple(peers.items())))
    return named


def connects_to(leftover: Deployment, other: Deployment) -> bool:
    """Return whether an address of a leftover leads to a container of another deployment."""
    ids = container_ids(other)
    return any(not ids.isdisjoint(resolution.targets) for _, resolution in leftover.peers)


def container_ids(deployment: Deployment) -> set[str]:
    """Return the ids of a deployment's packaged brokers."""
    return {f"{package.file}#{service}" for package in deployment.packages for service in package.services}


def _named(parts: dict[str, list[DeploymentPart]], written: set[str]) -> set[str]:
    """Return the deployments with a broker, member or client that is `written`, and that no other deployment has."""
    names = {deployment: written & {name for part in own for name in _names(part)} for deployment, own in parts.items()}
    owners = Counter(name for own in names.values() for name in own)
    return {deployment for deployment, own in names.items() if any(owners[name] == 1 for name in own)}


def _names(part: DeploymentPart) -> set[str]:
    members = (member.name for cluster in part.joined.clusters for member in cluster.members)
    return {
        *part.names,
        *servers_by_cluster(part.joined.clusters),
        *members,
        *(hop.client for hop in part.joined.client_hops),
    }
