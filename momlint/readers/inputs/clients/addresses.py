"""Resolves the addresses of one client, and those to which its brokers send it.

Each address gets an outcome with a reason. Together, the outcomes form the client's entry in the census.
`pairing_doubt` decides whether the files show that the client and a broker run together.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.base.hosts import DOCKER_HOST, is_internal, is_loopback
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole
from momlint.model.network.addresses import Address
from momlint.model.network.applications import Application
from momlint.model.network.peers import PeerKey, Resolution
from momlint.readers.formats.compose import MAIN_NAMES
from momlint.readers.formats.model import Project, real_place
from momlint.readers.inputs.addresses.endpoints import (
    Answer,
    BrokerEndpoint,
    ClientEnd,
    Dial,
    NetworkEnd,
    Purpose,
)
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.paths.ends import Repository
from momlint.source.workspace import Workspace

#: For a server and the name of a listener, the addresses to which that listener may send a client.
Advertised: TypeAlias = Mapping[tuple[BrokerEndpoint, str | None], Sequence[Address]]
_HIDDEN: Final = "the repository does not show its address"


class AddressOutcome(NamedTuple):
    """What became of one address. `reason` is a clause that follows "because"."""

    outcome: WorkloadOutcome
    reason: str = ""


class Reach(NamedTuple):
    """One answer to an address of a client. The first three fields are as in `DeployedClient.reaches`."""

    session: int
    key: PeerKey | None
    resolution: Resolution
    outcome: AddressOutcome
    #: A broker of the project that checks the connection, if there is one.
    broker: NetworkEnd | None


def reaches_of(client: ClientEnd, index: AddressIndex, repository: Repository) -> Iterator[Reach]:
    """Resolve each address of a client. A session without a known address dials a hidden one."""
    for number, session in enumerate(client.application.sessions):
        addresses = (connection.address for connection in session.connections)
        known = [address for address in addresses if address is not None and not address.unknown]
        for address in known or [Address("", "", None, session.at, unknown=True)]:
            dial = Dial(client, address, Purpose.CLIENT, session.protocol)
            key = (client.application.owner.id, address.host, address.port) if known else None
            for answer in index.resolve(dial):
                resolution = answer.resolution
                outcome = outcome_of(dial, answer, repository, implies_broker=not session.connections)
                is_attached = resolution.targets or (resolution.kind == "declared" and answer.ends)
                broker = answer.ends[0] if is_attached else None
                if broker and (doubt := pairing_doubt(client, broker, repository.claims.workspace)):
                    resolution = resolution._replace(doubt=doubt)
                yield Reach(number, key, resolution, outcome, broker)


def advertised_by(brokers: Sequence[BrokerEndpoint], peers: Iterable[tuple[PeerKey, Resolution]]) -> Advertised:
    """Return what the servers of each cluster advertise. `peers` has the addresses that they dial."""
    cluster_of = _possible_clusters([broker for broker in brokers if not broker.broker.shares_nodes], peers)
    by_cluster: dict[Hashable, list[Address]] = defaultdict(list)
    advertised: dict[tuple[BrokerEndpoint, str | None], Sequence[Address]] = {}
    for broker in brokers:
        if broker.packaged is None:
            continue
        for listener in broker.packaged.listeners:
            addresses = by_cluster[broker.home, cluster_of.get(broker.broker.id), listener.name]
            advertised[broker, listener.name] = addresses
            if (address := listener.advertised) and address.host and not address.unknown:
                addresses.append(address)
    return advertised if any(by_cluster.values()) else {}


def _possible_clusters(
    servers: Sequence[BrokerEndpoint], peers: Iterable[tuple[PeerKey, Resolution]]
) -> dict[str, int]:
    """Number the groups of servers that may form a cluster, by broker id. Only linking finds the exact clusters."""
    ids = dict.fromkeys(server.broker.id for server in servers)
    first_with_seed: dict[str, str] = {}
    edges = []
    for server in servers:
        # Servers with unknown seeds may all belong together.
        for seed in server.broker.seeds or ("",):
            edges.append((server.broker.id, first_with_seed.setdefault(seed, server.broker.id)))
    for (source, _, _), resolution in peers:
        if source in ids:
            edges += ((source, target) for target in resolution.targets if target in ids)
    return {id_: number for number, group in enumerate(connected(ids, edges)) for id_ in group}


def advertised_reaches(
    client: ClientEnd, reaches: Sequence[Reach], advertised: Advertised, index: AddressIndex
) -> Iterator[Reach]:
    """Resolve the addresses to which the listeners at a client's own addresses may send it."""
    known = {(reach.broker.home, reach.key) for reach in reaches if reach.broker}
    for reach in reaches:
        broker = reach.broker
        if reach.key is None or not isinstance(broker, BrokerEndpoint) or broker.packaged is None:
            continue
        owner, _, outer_port = reach.key
        port = dict(reach.resolution.forwarded).get(outer_port or 0, outer_port)
        protocol = client.application.sessions[reach.session].protocol
        names = (listener.name for listener in broker.packaged.listeners if listener.port == port)
        for address in advertised.get((broker, next(names, None)), ()):
            if (broker.home, key := (owner, address.host, address.port)) in known:
                continue
            known.add((broker.home, key))
            for answer in index.resolve(Dial(client, address, Purpose.CLIENT, protocol, is_learnt=True)):
                if answer.resolution.targets and answer.ends[0].home is broker.home:
                    yield reach._replace(key=key, resolution=answer.resolution)


REACHED: Final = AddressOutcome(WorkloadOutcome.CHECKED)
NOT_STARTED: Final = AddressOutcome(WorkloadOutcome.NOT_STARTED, "no variant of its project starts it")
ELSEWHERE: Final = AddressOutcome(
    WorkloadOutcome.UNRESOLVED, "the broker at its address belongs to another environment"
)


def outcome_of(
    dial: Dial[ClientEnd], answer: Answer, repository: Repository, *, implies_broker: bool
) -> AddressOutcome:
    """Return the outcome of an address. With `implies_broker`, a hidden one stands for the only broker."""
    resolution, host, _ = answer
    path = resolution.path
    fault = path.reason[:] if path and path.is_open is False else ""  # A phrase becomes plain text.
    if dial.address.unknown:
        is_partial = implies_broker and resolution.targets
        return AddressOutcome(WorkloadOutcome.PARTIAL if is_partial else WorkloadOutcome.UNREAD, _HIDDEN)
    if resolution.kind == "ambiguous":
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, "several brokers have its address")
    if resolution.kind == "declared" and not answer.ends:
        return AddressOutcome(WorkloadOutcome.EXTERNAL, "the topology file declares its broker as external")
    if resolution.targets or resolution.kind == "declared":
        return AddressOutcome(WorkloadOutcome.CHECKED, fault)
    if broker := repository.unread_broker_at(dial, host):
        return AddressOutcome(WorkloadOutcome.UNREAD, f"it uses `{broker}`, whose clients momlint cannot check")
    if fault:
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, fault)
    if resolution.kind == "service":
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, f"`{host}` is not a known broker for its protocol")
    if resolution.kind == "private":
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, "it dials loopback, where no known broker listens")
    if is_loopback(host) or host in DOCKER_HOST:
        return AddressOutcome(WorkloadOutcome.EXTERNAL, "its broker runs on the machine, outside its project")
    if is_internal(host):
        return AddressOutcome(WorkloadOutcome.UNRESOLVED, "no broker that runs with it has its address")
    return AddressOutcome(WorkloadOutcome.EXTERNAL, "its broker runs outside the repository")


def entry_of(application: Application, project: Project, outcomes: Sequence[AddressOutcome]) -> CensusEntry:
    """Return the entry of a client. It is partial if only some of its addresses are checked."""
    unchecked = [address for address in outcomes if address.outcome is not WorkloadOutcome.CHECKED]
    outcome, reason = next((address for address in unchecked or outcomes if address.reason), REACHED)
    if reason == _HIDDEN:
        reason = application.exceeded_limit or reason
    if 0 < len(unchecked) < len(outcomes):
        outcome = WorkloadOutcome.PARTIAL
    file, span = real_place(project, application.owner.file_of(application.at), application.at.span)
    return CensusEntry(application.name, WorkloadRole.CLIENT, outcome, file=file, line=span.start.line, reason=reason)


def pairing_doubt(client: ClientEnd, broker: NetworkEnd, workspace: Workspace) -> str:
    """Return the doubt about two Compose files that only share a folder, or an empty string for any other pair."""
    if broker.home is None or {client.home.package.format, broker.home.package.format} != {"compose"}:
        return ""
    own, other = client.home.project, broker.home.project
    # An alternative to the default file belongs to that file's project, but does not load it.
    if own.compose_files == other.compose_files:
        return ""
    if own.file in other.compose_files or other.file in own.compose_files or client.folders != broker.folders:
        return ""
    # A network with a name of its own, or an external one, is shared on purpose.
    membership = client.placement.membership if client.placement else None
    shared = {*client.networks} & {*broker.networks}
    if any("/" not in network for network in shared) or (membership and membership.external):
        return ""
    # The last file that gives the client a setting may override several projects.
    settings = dict(client.application.owner.texts)
    file = next((file for file in reversed(own.compose_files) if file in settings), own.file)
    if _scripts_starting(file, workspace) & _scripts_starting(other.file, workspace):
        return ""
    return f"`{os.path.basename(file)}` never runs with `{os.path.basename(other.file)}`"


def _scripts_starting(file: str, workspace: Workspace) -> set[str]:
    from momlint.readers.formats.compose.start_commands import commands_for

    access = workspace.access(file)
    access.excludes = workspace.excludes
    scripts = set()
    for command in commands_for(file, access):
        started = command.files
        if started == ():
            started = tuple(os.path.join(command.folder, name) for name in MAIN_NAMES)
        if os.path.normpath(file) in map(os.path.normpath, started or ()):
            # The targets of a Makefile and the jobs of a pipeline may be alternatives.
            is_script = command.name.endswith((".sh", ".bash"))
            scripts.add(command.name if is_script else f"{command.name} {started}")
    return scripts
