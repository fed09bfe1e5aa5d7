"""Builds the topology of brokers that run together.

`join` names and links the brokers, checks the resulting network, and converts ("lowers") it to the topology language. A
`DeploymentPart` keeps the arguments of `join`, so that it can be repeated with the settings of a topology file.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import NamedTuple

from momlint.base.globs import matching_names
from momlint.base.labels import is_written
from momlint.model.network.applications import Application, AttachedApplications
from momlint.model.network.broker import Broker
from momlint.model.network.linking import Assumption, link
from momlint.model.network.lowering import Lowered, lower
from momlint.model.network.model import NodeId
from momlint.model.network.peers import ManifestSettings, PeerKey, Resolution
from momlint.readers.checks import checked
from momlint.readers.products.naming import folder_names, unique_names
from momlint.readers.products.registry import is_cluster_server
from momlint.source.gaps import Effect, has_effect


class Visitor(NamedTuple):
    """An application of a deployment. `reaches` is as in `momlint.model.units.DeployedClient`."""

    application: Application
    reaches: Sequence[tuple[int, PeerKey | None, Resolution]]


class ClusterNames(NamedTuple):
    """The names that a design gives to clusters, by their deployed names."""

    #: For the clusters whose servers run one broker together, as in Kafka and RabbitMQ. That broker gets the name.
    merged: Mapping[str, str] = {}
    #: For those whose servers are separate brokers, as in NATS. The servers keep their names.
    separate: Mapping[str, str] = {}


@dataclass(frozen=True)
class DeploymentPart:
    """The brokers of one of a deployment's topologies, with the arguments of `join`."""

    brokers: Sequence[Broker]
    peers: Mapping[PeerKey, Resolution]
    preferred_names: Mapping[str, str]
    assumption: Assumption | None
    written: str = ""
    visitors: Sequence[Visitor] = ()
    #: The addresses of pipelines that lead to shared clusters. Such a cluster is external unless it is in this part.
    pipeline_peers: Sequence[tuple[PeerKey, Resolution]] = ()
    cluster_names: ClusterNames = field(default_factory=ClusterNames)
    #: See `ManifestSettings.named_parts`.
    named_parts: frozenset[str] | None = None
    #: By broker id, the name of each Helm release that has one server.
    release_names: Mapping[str, str] = field(default_factory=dict)

    @property
    def has_only_servers(self) -> bool:
        """Return whether the part consists of shared clusters, without any mirror."""
        return all(is_cluster_server(broker.kind) for broker in self.brokers)

    @cached_property
    def joined(self) -> Lowered:
        """Return the topology of the brokers alone."""
        return self.joined_with(None)

    def joined_with(self, manifest: ManifestSettings | None) -> Lowered:
        """Return the topology under the settings of a topology file."""
        brokers, names = self.brokers, self.preferred_names
        ids = {broker.id for broker in brokers} if self.pipeline_peers else set()
        inside = {key: resolution for key, resolution in self.pipeline_peers if not ids.isdisjoint(resolution.targets)}
        merged, separate = self.cluster_names
        if merged or self.named_parts is not None:
            manifest = (manifest or ManifestSettings())._replace(cluster_names=merged, named_parts=self.named_parts)
        joined = join(
            brokers,
            resolutions={**self.peers, **inside} if inside else self.peers,
            preferred_names=names,
            manifest=manifest,
            assumption=self.assumption,
            written=self.written,
            attached=self.attached,
            release_names=self.release_names,
        )
        if not separate:
            return joined
        clusters = (cluster._replace(name=separate.get(cluster.name, cluster.name)) for cluster in joined.clusters)
        return joined._replace(network=replace(joined.network, clusters=tuple(clusters)))

    @cached_property
    def attached(self) -> AttachedApplications:
        """Return the applications that use the brokers, each with only those sessions."""
        ids = {broker.id for broker in self.brokers} if self.visitors else set()
        applications = []
        resolutions: dict[PeerKey, Resolution] = {}
        for application, reaches in self.visitors:
            inside = {number for number, _, resolution in reaches if not ids.isdisjoint(resolution.targets)}
            outside = {number for number, _, resolution in reaches if not ids.issuperset(resolution.targets)}
            # A hidden address that may lead to another topology belongs to none.
            sessions = tuple(
                session
                for number, session in enumerate(application.sessions)
                if number in inside and (session.connections or number not in outside)
            )
            if sessions:
                applications.append(application._replace(sessions=sessions))
                resolutions |= {
                    key: resolution for _, key, resolution in reaches if key and not ids.isdisjoint(resolution.targets)
                }
        return AttachedApplications(tuple(applications), resolutions)

    @cached_property
    def configured(self) -> dict[str, list[NodeId]]:
        """Map the name of each configured broker to its nodes. The servers of a cluster share a name."""
        peers, nodes = self.joined.network.peers, defaultdict(list)
        for broker in peers.brokers.values():
            for node in broker.nodes:
                nodes[peers.name(broker.id, node.key)].append(NodeId(broker.id, node.key))
        return dict(nodes)

    @cached_property
    def names(self) -> set[str]:
        """Return the names of all brokers, including those that only an address stands for."""
        return {*self.configured, *(node.name for nodes in self.joined.network.implied.values() for node in nodes)}


def join(
    brokers: Sequence[Broker],
    resolutions: Mapping[PeerKey, Resolution],
    preferred_names: Mapping[str, str],
    manifest: ManifestSettings | None = None,
    assumption: Assumption | None = None,
    written: str = "",
    attached: AttachedApplications | None = None,
    release_names: Mapping[str, str] = {},
) -> Lowered:
    """Join brokers whose addresses are resolved. `preferred_names` holds the names of some broker ids.

    `written` is the content of the topology file, if there is one.
    """
    # The servers of a shared cluster get the names that the others leave, because those are part of link ids.
    servers = [broker for broker in brokers if is_cluster_server(broker.kind)]
    others = [broker for broker in brokers if not is_cluster_server(broker.kind)] if servers else brokers
    former = unique_names(others, preferred_names)
    names = _current_names(former, folder_names(others, preferred_names), written)
    names = _with_release_names(names, preferred_names, release_names, written)
    renamed = {former[id_]: name for id_, name in names.items() if name != former[id_]}
    if servers:
        plain = unique_names(servers, preferred_names, names.values())
        prefixed = {
            id_: name for id_, name in folder_names(servers, preferred_names).items() if name not in former.values()
        }
        names = {**names, **_current_names(plain, prefixed, written)}
    network = link(brokers, resolutions, names, (manifest or ManifestSettings())._replace(written=written), assumption)
    if attached and attached.applications:
        network = replace(network, attached=attached)
    network = checked(network)
    if renamed:
        network = replace(network, spellings={**network.spellings, **renamed})
    # A gap that can only block messages matters only if the topology file declares who needs them.
    if assumption != "conditions" and not (manifest and manifest.declares_interest):
        problems = tuple(problem for problem in network.problems if not has_effect(problem, Effect.BLOCK))
        network = replace(network, problems=problems, hides_conditions=len(problems) < len(network.problems))
    return lower(network, in_manifest=manifest is not None and manifest.exists)


def _with_release_names(
    names: Mapping[str, str], pods: Mapping[str, str], releases: Mapping[str, str], written: str
) -> dict[str, str]:
    """Name the only server of a release after it, unless the topology file selects it by the name of its pod."""
    patterns = re.findall(r"[^\s*]*\*\S*", written) if releases else []

    def is_selected(name: str) -> bool:
        return is_written([name], written) or any(matching_names(pattern, [name]) for pattern in patterns)

    chosen = dict(names)
    for id_ in sorted(names.keys() & releases.keys()):
        release = names[id_].removesuffix(pods[id_]) + releases[id_]
        is_pod_written = is_written([names[id_]], written) or (is_selected(names[id_]) and not is_selected(release))
        if not is_pod_written and release not in chosen.values():
            chosen[id_] = release
    return chosen


def _current_names(former: dict[str, str], prefixed: Mapping[str, str], written: str) -> dict[str, str]:
    """Return the broker names. Brokers with the same name get their folder as a prefix.

    Release 0.2 gave no prefix to the first of them. Its `former` names stay if the topology file uses only those.
    """
    names = {**former, **prefixed}
    old, new = {*former.values()}, {*names.values()}
    has_clash = len(new) < len(old)
    if has_clash or (is_written(old - new, written) and not is_written(new - old, written)):
        return former
    return names
