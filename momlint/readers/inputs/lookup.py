"""Finds the deployments that the ``deployment`` key of a topology file names.

A path may hold several deployments. The names in the topology file show which of them belong together:

- One environment often has a project for each product, such as ``kafka/prod`` and ``rabbitmq/prod``. No link joins
  them, so the search finds two deployments. A file that names brokers or clients of both describes them together.
- A broken link splits a network into *pieces*, which no address joins any longer.
"""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from functools import reduce

from momlint.base.access import Refused
from momlint.base.components import connected
from momlint.base.drives import is_within, relative_path
from momlint.base.phrasing import listed, phrase
from momlint.base.read_cache import Parsed, real_path
from momlint.model.network.peers import Resolution
from momlint.model.topology.design import servers_by_cluster
from momlint.model.topology.files import directory, is_address, join
from momlint.model.topology.includes import filled_documents
from momlint.model.topology.load import LoadedTopology, Reject, section_place
from momlint.model.topology.requirements.dividing import written_names
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.model.units import DeclaredHosts, DeployedClient, Deployment, DocumentRef, Package
from momlint.model.written_files import BASES, OVERLAYS
from momlint.readers.inputs.deployment import parts_of
from momlint.readers.inputs.discovery.discover import discover
from momlint.readers.inputs.grouping import deployments_named, deployments_to_describe
from momlint.readers.inputs.joining import DeploymentPart
from momlint.readers.inputs.topology_files.description import documents_of, outlines_of, workspace_of
from momlint.readers.inputs.topology_files.facts import (
    broker_entries,
    declared_hosts,
    declared_name,
    hosts_for_clients,
    is_design,
    is_uncertain,
)
from momlint.readers.products.registry import is_cluster_server
from momlint.source.workspace import Workspace

_RELATIVE = "the path is relative to this file"
_MAX_LISTED = 30
_DEPLOYMENTS: Parsed[list[Deployment]] = Parsed()


class _NotFound(Exception):
    """The value of ``deployment`` selects no single deployment."""

    def __init__(self, message: str, help_: str) -> None:
        super().__init__(message)
        self.message, self.help = message, help_


def named_by(file: str, workspace: Workspace) -> list[Deployment]:
    """Return the deployment of each document of a file. Return none unless every document has one."""
    documents = [loader.loaded for loader in outlines_of(file, workspace)]
    models = (loaded.checked[0].model for loaded in documents)
    if not all(model and model.deployment for model in models):
        return []
    try:
        return [_find(loaded, workspace) for loaded in documents]
    except _NotFound:
        return []  # The file stays a unit of its own, and `explain_failure` reports the reason.


def written_to(document: DocumentRef, folder: str, workspace: Workspace, *, has_overlays: bool) -> list[Deployment]:
    """Return the single deployment in a folder that was written from a document, if it has one.

    A folder that `has_overlays` may have several environments, and the document then describes each.
    """
    loaded = documents_of(document.file, workspace, folder)[document.number].loaded
    workspace = workspace_of(document.file, workspace).searching(folder)
    found = deployments_at(folder, workspace, hosts_for_clients(loaded.checked))
    files = [file for deployment in found for file in deployment.files]
    are_overlays = all(is_within(file, join(folder, OVERLAYS)) for each in found for file in each.main_files)
    if has_overlays and found and are_overlays and len(set(files)) == len(files):
        # Environments share their bases. So these are the sites of one environment, even if an address is wrong.
        merged = reduce(_merged, found)
        if (resolved := _with_written_addresses(merged, folder, loaded, workspace)) != merged:
            found = [resolved]
    try:
        deployments = [_selected(found, loaded, workspace)]
    except _NotFound:
        deployments = [_selected([each], loaded, workspace) for each in found if has_overlays]
    return [deployment._replace(described_by=document._replace(written_to=folder)) for deployment in deployments]


def _with_written_addresses(
    deployment: Deployment, folder: str, loaded: LoadedTopology, workspace: Workspace
) -> Deployment:
    """Resolve each address in a written base that only resembles a cluster.

    Such a mirror certainly means that cluster. The comparison with the design reports that no listener has the name.
    """
    similar = {}
    for (_, host, port), resolution in deployment.cluster_peers:
        is_single = resolution.kind == "similar" and len(resolution.targets) == 1
        if is_single and not declared_name(declared_hosts(loaded.checked), host, port):
            similar[host, port] = Resolution("found", resolution.targets)
    if not similar:
        return deployment
    bases = [file for file in deployment.files if is_within(file, join(folder, BASES))]
    text = b"".join(workspace.access(file).read(file) for file in bases).lower()
    written = {end: found for end, found in similar.items() if f"servers: {end[0]}:{end[1]}".encode() in text}
    peers = tuple((key, written.get(key[1:], known)) for key, known in deployment.cluster_peers)
    return deployment._replace(cluster_peers=peers)


def explain_failure(loaded: LoadedTopology, reject: Reject, workspace: Workspace) -> None:
    """Report why `named_by` found nothing for a document that has ``deployment``."""
    place = section_place(0, "deployment", "value")
    try:
        _find(loaded, workspace)
    except _NotFound as error:
        reject(place, error.message, error.help)
    else:
        reject(place, phrase("deployment-not-in-each-document"), "correct that document, or move it to its own file")


def _find(loaded: LoadedTopology, workspace: Workspace) -> Deployment:
    """Return the deployment that a topology file names, with the topology's own files added.

    Raise `_NotFound` unless the file describes exactly one environment.
    """
    file = loaded.source.file
    workspace = workspace_of(file, workspace).without_draft(file)
    written, _ = _path_and_name(loaded)
    return _selected(_search(written, loaded, workspace), loaded, workspace)


def _path_and_name(loaded: LoadedTopology) -> tuple[str, str | None]:
    model = loaded.checked[0].model
    assert model is not None
    assert model.deployment is not None
    value = model.deployment
    return (value, None) if isinstance(value, str) else (value.path, value.name)


def _selected(found: Sequence[Deployment], loaded: LoadedTopology, workspace: Workspace) -> Deployment:
    """Choose among the deployments at the path of a topology file, and merge those that it describes together."""
    model, file = loaded.checked[0].model, loaded.source.file
    assert model is not None
    written, name = _path_and_name(loaded)
    deployments = _joined_by_hosts(found, loaded, workspace)
    if not deployments:
        raise _NotFound(phrase("no-deployment-at-path", path=written), "`momlint inspect` shows what a folder holds")
    names = listed([deployment.name for deployment in deployments], _MAX_LISTED)
    deployed = [deployment for deployment in deployments if not deployment.is_test_data]
    if name is None:
        selected = deployed or [*deployments]
    elif name.startswith("./"):
        selected = with_main_file(name, join(directory(file), written), deployments)
        # The name only settles a doubt. A lost link may have divided the deployment into pieces.
        if selected and selected[0] in _chosen(deployed or deployments, loaded, workspace):
            selected = deployed or [*deployments]
            name = None
    else:
        selected = _called(name, deployments, with_folders=model.design)
    if not selected:
        raise _NotFound(phrase("no-such-deployment", name=name, path=written, names=names), "correct `name`")
    described = _described(selected, deployments, loaded, workspace) if name else _chosen(selected, loaded, workspace)
    if not described and name is None:
        described = _only_caller(selected, loaded)
    if not described:
        message = phrase("several-deployments", path=written, count=len(deployments), names=names)
        help_ = "select one with `deployment: {path: …, name: …}`; if they should be linked, check their addresses"
        raise _NotFound(message, help_)
    deployment = reduce(_merged, described)
    if len(described) > 1:
        deployment = deployment._replace(name=name or os.path.basename(os.path.abspath(join(directory(file), written))))
    files = (*deployment.files, *(source.file for source in loaded.sources))
    return deployment._replace(
        files=tuple(dict.fromkeys(files)), described_by=DocumentRef(file, loaded.index), is_test_data=False
    )


def _only_caller(deployments: Sequence[Deployment], loaded: LoadedTopology) -> list[Deployment]:
    """Return the deployment that dials the ``hosts`` of a topology file, if only one does."""
    hosts = declared_hosts(loaded.checked)
    callers = [
        deployment
        for deployment in deployments
        if any(declared_name(hosts, host, port) for (_, host, port), _ in deployment.peers)
    ]
    return callers if len(callers) == 1 else []


def with_main_file(name: str, path: str, deployments: Sequence[Deployment]) -> list[Deployment]:
    """Return the deployments for a name such as ``./deploy/compose.yaml:prod``, which is relative to `path`.

    No other deployment and no name of a clone changes what it selects. If the file is gone, its folder selects.
    """
    file, _, variant = name.partition(":")
    wanted = real_path(os.path.join(path, file))
    selected = []
    for deployment in deployments:
        main_files = {*map(real_path, deployment.main_files)}
        is_renamed = not os.path.lexists(wanted) and os.path.dirname(wanted) in map(os.path.dirname, main_files)
        if wanted in main_files or is_renamed:
            selected.append(deployment)
    # The main file of a chart is Chart.yaml if Helm renders it, and otherwise its values. Either name must work.
    selected = selected or [deployment for deployment in deployments if _reads_beside_main_file(deployment, wanted)]
    same_variant = [deployment for deployment in selected if deployment.name.partition(":")[2] == variant]
    return same_variant if variant or same_variant else selected


def _reads_beside_main_file(deployment: Deployment, real_file: str) -> bool:
    """Return whether a deployment reads a file that is in the folder of one of its main files."""
    folders = {os.path.dirname(real_path(file)) for file in deployment.main_files}
    return os.path.dirname(real_file) in folders and real_file in map(real_path, deployment.files)


def _called(name: str, deployments: Sequence[Deployment], *, with_folders: bool) -> list[Deployment]:
    """Return the deployments that a name selects, or else, `with_folders`, all those in a folder with that name."""
    selected = deployments_named(name, deployments)
    if selected and not selected[0].has_only_servers:
        # The name of `kafka/prod` is its path if `rabbitmq/prod` has taken `prod`.
        clusters = [other for other in deployments if other.has_only_servers and other not in selected]
        return [*selected, *deployments_named(name, clusters)]
    if selected or not with_folders:
        return selected
    folder = f"/{name}/"
    return [
        deployment
        for deployment in deployments
        if all(folder in "/" + relative_path(file).replace(os.sep, "/") for file in deployment.main_files)
    ]


def _chosen(deployments: Sequence[Deployment], loaded: LoadedTopology, workspace: Workspace) -> list[Deployment]:
    """Return the deployments of a document whose ``deployment`` has no name.

    `import` names each document after its deployment, so that name selects for a design. A file's only design gets
    the whole path if it can, because any further broker there is a difference.
    """
    model = loaded.checked[0].model
    assert model is not None
    selections = [deployments]
    if model.design and model.name and len(deployments) > 1:
        # The document for one protocol of a deployment has a name such as `prod/nats`.
        titled = _called(model.name, deployments, with_folders=True)
        titled = titled or _called(model.name.rpartition("/")[0] or model.name, deployments, with_folders=True)
        is_alone = len(filled_documents(loaded.source)) == 1
        selections = [deployments, titled] if is_alone else [titled, deployments]
    for selected in filter(None, selections):
        if described := _described(selected, deployments, loaded, workspace):
            return described
    return []


def _described(
    selected: Sequence[Deployment], deployments: Sequence[Deployment], loaded: LoadedTopology, workspace: Workspace
) -> list[Deployment]:
    """Return the `selected` deployments that a document describes, and the other `deployments` that belong to them."""
    documents = loaded.checked
    leftovers = [
        deployment
        for deployment in deployments
        if deployment.is_leftover and any(connects_to(deployment, other) for other in selected)
    ]
    selected = [deployment for deployment in selected if deployment not in leftovers]
    described = described_together(selected, documents, workspace)
    if not is_design(documents):
        # A cluster that has lost its link has also lost the prefix of its folder, so it seems to be unnamed.
        pieces = named_pieces(selected, documents, workspace) if len(described) < len(selected) else []
        if pieces and all(deployment in pieces for deployment in described):
            described = pieces
        return described + named_leftovers(leftovers, described, documents, workspace)
    # A designed broker is missing if its service is removed, also if its file stays.
    others = [deployment for deployment in deployments if deployment not in leftovers]
    return with_pieces(described, others if described else selected, documents, workspace)


def _search(written: str, loaded: LoadedTopology, workspace: Workspace) -> list[Deployment]:
    """Return the deployments at a path that a topology file names."""
    path = join(directory(loaded.source.file), written) or os.curdir
    if is_address(path):
        raise _NotFound(phrase("deployment-is-url", path=written), _RELATIVE)
    try:
        loaded.access.check(path)
        os.stat(path)
    except Refused as error:
        raise _NotFound(phrase("unreadable-file", file=written, why=error.strerror), error.help) from error
    except OSError as error:
        raise _NotFound(
            phrase("unreadable-file", file=written, why=(error.strerror or "").lower()), _RELATIVE
        ) from error
    except ValueError as error:
        raise _NotFound(phrase("not-a-path", path=written), _RELATIVE) from error
    path = os.path.normpath(path)
    if path == "-":  # A file with this name is not standard input.
        path = os.path.join(os.curdir, path)
    try:
        return deployments_at(path, workspace, hosts_for_clients(loaded.checked))
    except OSError as error:
        raise _NotFound(phrase("unreadable-file", file=written, why=error), "exclude what cannot be read") from error


def deployments_at(path: str, workspace: Workspace, hosts: DeclaredHosts = frozenset()) -> list[Deployment]:
    """Return the deployments in a folder or file, as if it had no manifests. Raise `OSError` if the search fails."""
    # Each document of a topology file, and each draft of `init`, asks for the same folder.
    if (known := _DEPLOYMENTS.get((path, hosts), workspace)) is not None:
        return known
    found = discover(
        [path], workspace.excludes, most=workspace.max_bytes, gitignore=workspace.gitignore, root=workspace.root
    )
    if found.failures and found.kinds:
        raise OSError(found.failures[0])
    deployments = deployments_to_describe(dict(sorted(found.kinds.items())), workspace, hosts)
    _DEPLOYMENTS.put((path, hosts), workspace, deployments)
    return deployments


def _joined_by_hosts(
    deployments: Sequence[Deployment], loaded: LoadedTopology, workspace: Workspace
) -> Sequence[Deployment]:
    """Merge the deployments that the ``hosts`` of a topology file connect."""
    hosts = declared_hosts(loaded.checked)
    if len(deployments) < 2 or not hosts:
        return deployments
    owners: dict[str, set[int]] = defaultdict(set)
    for number, deployment in enumerate(deployments):
        for name in (name for part in parts_of(deployment, workspace) for name in part.configured):
            owners[name].add(number)
    homes = {id_: number for number, deployment in enumerate(deployments) for id_ in container_ids(deployment)}
    edges: list[tuple[int, int]] = []
    for number, deployment in enumerate(deployments):
        # Brokers with the same name get their folders as a prefix only if one deployment has them all.
        uncertain = [(key, resolution) for key, resolution in deployment.peers if resolution.kind == "ambiguous"]
        uncertain += (peer for peer in deployment.cluster_peers if is_uncertain(*peer))
        for (_, host, port), resolution in uncertain:
            declared = declared_name(hosts, host, port)
            if declared and len(owners.get(declared, ())) != 1:
                edges += ((number, homes[target]) for target in resolution.targets if target in homes)
            elif declared:
                edges.append((number, min(owners[declared])))
        for (_, host, port), _ in deployment.peers:
            targets = owners.get(declared_name(hosts, host, port) or "", ())
            if len(targets) == 1:
                edges.append((number, min(targets)))
    return [
        reduce(_merged, (deployments[number] for number in sorted(group)))
        for group in connected(range(len(deployments)), edges)
    ]


def _merged(first: Deployment, second: Deployment) -> Deployment:
    return Deployment(
        first.name,
        files=(*first.files, *second.files),
        loose=(*first.loose, *second.loose),
        packages=tuple(dict.fromkeys((*first.packages, *second.packages))),
        unread=tuple(dict.fromkeys((*first.unread, *second.unread))),
        peers=(*first.peers, *second.peers),
        former_names=(*first.former_names, *second.former_names),
        router_groups=(*first.router_groups, *second.router_groups),
        aliases=first.aliases,
        cluster_peers=(*first.cluster_peers, *second.cluster_peers),
        server_files=first.server_files | second.server_files,
        clients=_merged_clients([*first.clients, *second.clients]),
        unloaded=(*first.unloaded, *second.unloaded),
        census=tuple(dict.fromkeys((*first.census, *second.census))),
        workload_names=first.workload_names,
    )


def _merged_clients(
    clients: Sequence[tuple[Package, Sequence[DeployedClient]]],
) -> tuple[tuple[Package, tuple[DeployedClient, ...]], ...]:
    """List each client once, with the brokers that it reaches in any of the deployments."""
    merged: dict[Package, dict[str, DeployedClient]] = defaultdict(dict)
    for package, package_clients in clients:
        for client in package_clients:
            known = merged[package].get(client.id, client)
            merged[package][client.id] = known._replace(reaches=tuple(dict.fromkeys((*known.reaches, *client.reaches))))
    return tuple((package, tuple(by_id.values())) for package, by_id in merged.items())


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
