"""Applies the ``brokers`` section of a topology file to the brokers that momlint found.

The section states *facts* that the configuration files do not show: the ``hosts`` at which a broker runs, and its
``version``. A broker is *configured* if the deployment has its configuration, and *implied* if only the address in
another broker's link mentions it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.hosts import local_network_of
from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.base.versions import Version
from momlint.findings import Draft, Place
from momlint.model.network.addresses import read_address
from momlint.model.network.applications import client_id_of, is_client_id, unmatched_servers
from momlint.model.network.locations import TOP
from momlint.model.network.model import NodeId
from momlint.model.network.peers import EXTERNAL, PeerKey, Resolution
from momlint.model.topology.design import servers_by_cluster
from momlint.model.topology.load import LoadedTopology, broker_key_place, version_place
from momlint.model.topology.validation.nearest import broker_hint, name_help
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.model.units import DeclaredHosts, DeployedClient
from momlint.readers.inputs.joining import DeploymentPart
from momlint.readers.inputs.paths.ends import misses_name
from momlint.readers.inputs.topology_files.manifest import config_paths, read_version
from momlint.readers.products.registry import is_cluster_server

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry

#: The broker name for each host and port. A port of None matches any port.
Hosts: TypeAlias = dict[tuple[str, int | None], str]
#: The resolutions that only guess, so that a broker which is named like the host wins.
_GUESSES = ("external", "similar", "service")


class Facts(NamedTuple):
    """What a topology file adds to a deployment.

    `versions` is keyed by broker id. `others` names the brokers that the file declares and the deployment does not
    configure. `drafts` are the mistakes in the section.
    """

    peers: tuple[tuple[PeerKey, Resolution], ...] = ()
    versions: Mapping[str, Version] = {}
    others: tuple[str, ...] = ()
    drafts: Sequence[Draft] = ()
    #: The ids of the configured brokers at each address under ``hosts``.
    hosts: Mapping[tuple[str, int | None], tuple[str, ...]] = {}
    #: The private addresses of mirrors that only ``hosts`` resolves.
    mirror_peers: tuple[tuple[PeerKey, Resolution], ...] = ()

    def applied_to_mirrors(self, peers: Sequence[tuple[PeerKey, Resolution]]) -> tuple[tuple[PeerKey, Resolution], ...]:
        """Settle the uncertain addresses that ``hosts`` lists, and omit the faulty ones. Those are then assumed."""
        kept: list[tuple[PeerKey, Resolution]] = []
        for (caller, host, port), resolution in peers:
            is_declared = (host, port) in self.hosts or (host, None) in self.hosts
            is_faulty = resolution.kind == "closed" or resolution.is_dead_port or misses_name(resolution)
            if is_declared and is_uncertain((caller, host, port), resolution):
                ids = self.hosts.get((host, port)) or self.hosts.get((host, None), ())
                if servers := tuple(id_ for id_ in ids if id_ in resolution.targets)[:1]:
                    keys = (caller, host, port), (client_id_of(caller), host, port)
                    kept += ((key, Resolution("found", servers)) for key in keys)
            elif not (is_declared and is_faulty and is_client_id(caller)):
                kept.append(((caller, host, port), resolution))
        return (*kept, *self.mirror_peers)

    def applied_to(self, client: DeployedClient) -> DeployedClient:
        """Return a client whose declared addresses lead to their brokers."""

        def resolved(key: PeerKey | None, resolution: Resolution) -> Resolution:
            if not key:
                return resolution
            _, host, port = key
            ids = self.hosts.get((host, port)) or self.hosts.get((host, None))
            if not ids or (resolution.kind == "found" and resolution.targets[0] in ids):
                return resolution
            return Resolution("found", ids[:1])

        return client._replace(
            reaches=tuple((session, key, resolved(key, resolution)) for session, key, resolution in client.reaches)
        )


def is_uncertain(key: PeerKey, resolution: Resolution) -> bool:
    """Return whether only ``hosts`` can decide which cluster a mirror's address reaches."""
    return resolution.kind == "ambiguous" or (resolution.kind == "similar" and not is_client_id(key[0]))


def broker_entries(documents: Sequence[ValidatedDocument]) -> Iterator[tuple[int, str, BrokerEntry | None]]:
    """Yield the document number, name and attributes of each entry of ``brokers``."""
    for number, checked in enumerate(documents):
        if checked.model and checked.model.brokers:
            for name, entry in checked.model.brokers.items():
                yield number, name, entry


def is_design(documents: Sequence[ValidatedDocument]) -> bool:
    """Return whether a topology file has ``design: true``."""
    return any(checked.model and checked.model.design for checked in documents)


def declared_hosts(documents: Sequence[ValidatedDocument]) -> Hosts:
    """Return the addresses that ``hosts`` lists."""
    hosts: Hosts = {}
    for _, name, entry in broker_entries(documents):
        if entry and entry.hosts:
            for host in entry.hosts:
                address = read_address(host, TOP)
                hosts[address.host, address.port] = name
    return hosts


def hosts_for_clients(documents: Sequence[ValidatedDocument]) -> DeclaredHosts:
    """Return the addresses that ``hosts`` lists, each with whether its broker is external."""
    external = {name for _, name, entry in broker_entries(documents) if entry and entry.external}
    return frozenset((host, port, name in external) for (host, port), name in declared_hosts(documents).items())


def declared_name(hosts: Hosts, host: str, port: int | None) -> str | None:
    """Return the name of the broker that is declared at an address, or None."""
    return hosts.get((host, port)) or hosts.get((host, None))


def read_facts(
    loaded: LoadedTopology, parts: Sequence[DeploymentPart], peers: Sequence[tuple[PeerKey, Resolution]]
) -> Facts:
    """Match the entries of ``brokers`` to the brokers of `parts`, by name or in a manifest by ``config``."""
    configured = _configured(loaded, parts)
    implied = {name for part in parts for name in part.names} - configured.keys()
    is_whole = is_design(loaded.checked)
    if is_whole:
        implied.update(step for part in parts for step in part.joined.parts if step not in configured)
    linking = {broker.id for part in parts for broker in part.brokers if not is_cluster_server(broker.kind)}
    for _, name, entry in broker_entries(loaded.checked):
        # A pipeline's target counts as external, even if the deployment has a cluster of that name.
        if (
            entry
            and entry.external
            and linking
            and linking.isdisjoint(node.broker for node in configured.get(name, ()))
        ):
            configured.pop(name, None)
    routers = {name for part in parts if part.joined.routed for name in part.configured}
    # A mirror names clusters that it does not run.
    mirrors = {broker.id for part in parts for broker in part.brokers if broker.shares_nodes}
    only_named = {name for name, nodes in configured.items() if mirrors.issuperset(node.broker for node in nodes)}
    hosts = declared_hosts(loaded.checked)
    versions: dict[str, Version] = {}
    others: list[str] = []
    drafts: list[Draft] = []

    def reject(place: Place, message: str, help_: str) -> None:
        drafts.append(Draft("MOM102", place, message, help_))

    # Validate each entry, and collect the versions and the brokers that run elsewhere.
    for number, name, entry in broker_entries(loaded.checked):
        # An unknown broker is reported below, so its keys are not validated.
        if entry is not None and (entry.external or name in configured or name in implied):
            is_configured = name in configured and not (entry.external and name in only_named)
            misplaced = _misplaced(
                name, entry, is_configured=is_configured, is_router=name in routers, in_design=is_whole
            )
            for key, message in misplaced:
                reject(broker_key_place(number, name, key), message, f"remove `{key}`")
            version = read_version(entry.version, version_place(number, name), reject, "the topology file")
            versions.update({node.broker: version for node in configured.get(name, ()) if version.numbers})
        # The deployment already has this broker. An implied broker with `hosts` counts as running elsewhere.
        if name in configured or (name in implied and not (entry and entry.hosts)):
            continue
        others.append(name)
        if name in implied:
            address = read_address(name, TOP)
            hosts.setdefault((address.host, address.port), name)
        elif entry is not None and entry.config:
            reject(
                broker_key_place(number, name, "config"),
                phrase("key-with-deployment", key="config"),
                "remove `config`",
            )
        elif not (is_whole or (entry and entry.external)):  # The comparison reports a missing broker of a design.
            hint = broker_hint(name, [*configured, *implied])
            message = phrase("broker-not-in-deployment", name=name, hint=hint)
            help_ = "add `external: true` to a broker that runs elsewhere"
            help_ = name_help(hint, help_) if hint else f"`momlint inspect` lists the brokers; {help_}"
            drafts.append(Draft("MOM104", broker_key_place(number, name), message, help_))
    # Resolve each address again with the declared hosts and names.
    by_label = {name.lower(): name for name in (*others, *config_paths(loaded))}
    families = {broker.id: broker.family for part in reversed(parts) for broker in part.brokers}

    def resolved(key: PeerKey, resolution: Resolution) -> Resolution:
        source, host, port = key
        name = declared_name(hosts, host, port)
        if name is None and (resolution.kind in _GUESSES or misses_name(resolution)):
            name = by_label.get(host) or by_label.get(host.partition(".")[0])
        if name is None:
            return resolution
        resolution = EXTERNAL if misses_name(resolution) else resolution
        servers = tuple(node.broker for node in configured.get(name, ()) if not node.key and node.broker in linking)
        if not servers:
            return Resolution("declared", (name,), path=resolution.path if resolution.kind == "external" else None)
        if resolution.kind in ("found", "foreign") and not {*servers}.isdisjoint(resolution.targets):
            return resolution
        return Resolution("found" if families[source].connects_to(families[servers[0]]) else "foreign", servers[:1])

    # A mirror's alias hides the cluster of that name until `hosts` joins the two.
    clusters = [broker.id for part in parts for broker in part.brokers if is_cluster_server(broker.kind)]

    def ids_named(name: str) -> tuple[str, ...]:
        hidden = [id_ for id_ in clusters if id_.endswith(f"#{name}")]
        return tuple(dict.fromkeys((*(node.broker for node in configured.get(name, ())), *hidden)))

    ids = {address: ids_named(name) for address, name in hosts.items()}
    return Facts(
        peers=tuple((key, resolved(key, resolution)) for key, resolution in peers),
        versions=versions,
        others=tuple(others),
        drafts=drafts,
        hosts=ids,
        mirror_peers=tuple(_declared_servers(parts, hosts, {name: ids_named(name) for name in hosts.values()})),
    )


def _declared_servers(
    parts: Sequence[DeploymentPart], hosts: Hosts, ids: Mapping[str, Sequence[str]]
) -> Iterator[tuple[PeerKey, Resolution]]:
    """Resolve the private bootstrap servers of mirrors that ``hosts`` lists. `ids` has the brokers with each name."""
    for peers in (part.joined.network.peers for part in parts if hosts):
        for mirror in peers.brokers.values():
            for address in unmatched_servers(mirror, peers):
                name = declared_name(hosts, address.host, address.port)
                if name is None or local_network_of(address.host) is None:
                    continue
                named = (peers.brokers[id_] for id_ in ids[name] if id_ in peers.brokers)
                servers = tuple(broker.id for broker in named if is_cluster_server(broker.kind))
                resolution = Resolution("found", servers[:1]) if servers else Resolution("declared", (name,))
                yield (mirror.id, address.host, address.port), resolution


def _configured(loaded: LoadedTopology, parts: Sequence[DeploymentPart]) -> dict[str, list[NodeId]]:
    """Return the nodes that each name may stand for."""
    nodes: dict[str, list[NodeId]] = defaultdict(list)
    if (model := loaded.checked[0].model) is not None and model.deployment is not None:
        for part in parts:
            for name, own_nodes in part.configured.items():
                nodes[name] += own_nodes
        return _with_clusters(nodes, parts)
    names = {path: name for name, path in config_paths(loaded).items()}
    for broker in (broker for part in parts for broker in part.brokers if broker.has_config):
        if (path := real_path(broker.file)) in names:
            nodes[names[path]].append(NodeId(broker.id, ""))
    return _with_clusters(nodes, parts) if is_design(loaded.checked) else dict(nodes)


def _with_clusters(nodes: Mapping[str, list[NodeId]], parts: Sequence[DeploymentPart]) -> dict[str, list[NodeId]]:
    """Add the name of each cluster whose servers are separate brokers. It stands for the `nodes` of them all."""
    clusters = servers_by_cluster(cluster for part in parts for cluster in part.joined.clusters)
    of_clusters = {
        name: [node for server in servers for node in nodes.get(server, ())] for name, servers in clusters.items()
    }
    return {**nodes, **{name: own for name, own in of_clusters.items() if name not in nodes}}


def _misplaced(
    name: str, entry: BrokerEntry, *, is_configured: bool, is_router: bool, in_design: bool
) -> Iterator[tuple[str, str]]:
    """Yield each key of a broker that cannot apply, with a message. A design also describes its external brokers."""
    for key in ("config", "kind"):
        if getattr(entry, key) is not None:
            yield key, phrase("key-with-deployment", key=key)
    if is_configured and entry.external:
        yield "external", phrase("broker-not-external", name=name)
    if not (is_configured or (in_design and entry.external)) and entry.version is not None:
        yield "version", phrase("version-without-config", name=name)
    if is_router and entry.version is not None:
        yield "version", phrase("idle-key", key="version", why=phrase("routers-have-no-versions"))
