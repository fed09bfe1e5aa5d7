"""Finds the keys of a Kafka design that Strimzi's resources cannot hold, or that its operator would not apply."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import counted, joined
from momlint.checking.options import Options
from momlint.deployments.plans.strimzi import NEW_CLUSTER, START, internal_replicas
from momlint.findings import Place
from momlint.model.written_files import LIST_FILE
from momlint.plan.design import Design, Refusal
from momlint.plan.kafka.records import History, PlannedCluster, PlannedFlow
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, text_of
from momlint.readers.inputs.packagings import known_products
from momlint.readers.products.kafka.packaging.strimzi_fields import GROUP
from momlint.tools.folders.folder import Folder
from momlint.tools.folders.kafka import config_refusals
from momlint.tools.strimzi import names

_LABEL_VALUE: Final = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?")


def cluster_refusals(design: Design, clusters: Sequence[PlannedCluster]) -> Iterator[Refusal]:
    """Yield the refusals of the written clusters."""
    if not clusters:
        reason = "every cluster is `external`, so Strimzi has nothing to run"
        yield Refusal(design.topology.section_places.get("brokers", design.topology.place).key, reason)
    for cluster in clusters:
        if len(cluster.name) > names.LONGEST_CLUSTER or not names.LABEL.fullmatch(cluster.name):
            advice = f"start with a letter, and use at most {names.LONGEST_CLUSTER} small letters, digits and `-`"
            yield Refusal(_name_place(cluster), f"Strimzi cannot have a cluster called `{cluster.name}`", advice)
        yield from _server_refusals(cluster)
        if release := names.release_of(cluster.servers[0]):
            yield from config_refusals(cluster, release, f"Kafka {names.version_text(release)}", "Strimzi's image")
        yield from _growth_refusals(design, cluster)


def _name_place(cluster: PlannedCluster) -> Place:
    place = cluster.servers[0].written.place
    return place.below("cluster") if cluster.has_members else place.key


def _server_refusals(cluster: PlannedCluster) -> Iterator[Refusal]:
    first = cluster.servers[0]
    for server in cluster.servers:
        place = server.written.place
        if names.stated_site(server) != names.stated_site(first):
            reason = f"`{cluster.name}` spans several sites, and Strimzi runs a cluster in one Kubernetes cluster"
            advice = "give its servers one `site` and several zones, or give each site a cluster and link them"
            yield Refusal(place.below("site"), reason, advice)
        zone = names.zone_of(server)
        if zone is not None and not _LABEL_VALUE.fullmatch(zone):
            advice = "write the label `topology.kubernetes.io/zone` of the nodes, such as `eu-west-1a`"
            yield Refusal(place.below("zone"), f"no Kubernetes node can be in the zone `{zone}`", advice)
        if not names.release_of(server):
            supported = joined([names.version_text(release) for release in names.KAFKA_RELEASES], "or")
            reason = f"Strimzi {names.STRIMZI_RELEASE} does not run Kafka {server.written.version}"
            yield Refusal(place.below("version"), reason, f"state {supported}, or remove `version`")
        elif names.release_of(first) not in ((), names.release_of(server)):
            reason = f"Strimzi runs one version on all servers of `{cluster.name}`"
            yield Refusal(place.below("version"), reason, "give them the same `version`")


def _growth_refusals(design: Design, cluster: PlannedCluster) -> Iterator[Refusal]:
    """Refuse a proof that needs replicas on further brokers. The existing topics stay on the first ones."""
    start = design.earlier.get(START.noun, {}).get(cluster.name)
    tolerates = [tolerate for _, tolerate in cluster.required if tolerate is not None]
    if start is None or not cluster.has_members:
        return
    needed = internal_replicas(cluster)
    most = max([needed, *(topic.replication.replicas for topic in cluster.topics.values())])
    for tolerate in tolerates:
        keys = [key for key in ("zones", "brokers") if key in tolerate.key_places]
        if keys and start["internal_replicas"] < needed:
            had = counted(start["internal_replicas"], "replica")
            reason = f"the proof needs {needed} replicas of Kafka's own topics, but `{cluster.name}` created {had}"
        elif "zones" in keys and start["zones"] < min(most, len(names.zones_of(cluster.brokers))):
            had = counted(start["zones"], "zone")
            reason = f"the proof spreads the replicas of `{cluster.name}` over further zones, but they stay in {had}"
        else:
            continue
        advice = f"tolerate only the failures that its first brokers survive, or {NEW_CLUSTER}"
        yield Refusal(tolerate.key_places[keys[0]], reason, advice)


def clashing_flows(flows: Sequence[PlannedFlow]) -> Iterator[Refusal]:
    """Yield a refusal for each flow whose resources would have the names of another's."""
    owners: dict[str, str] = {}
    for flow in flows:
        name = names.mirror_name(flow)
        if owners.setdefault(name, flow.name) != flow.name:
            yield Refusal(flow.links[0].place, f"the files need the name `{name}` twice", "rename a cluster")


def deployed_elsewhere(
    design: Design, clusters: Sequence[PlannedCluster], folder: Folder, options: Options
) -> Iterator[Refusal]:
    """Yield a refusal for each cluster that is new to a folder, if the folder's repository has its ``Kafka``."""
    known = History(design.earlier).voters
    new = {cluster.name: cluster for cluster in clusters if cluster.name not in known}
    if not new:
        return
    for name, file in _deployed_clusters(folder, options):
        if name in new:
            reason = (
                f"{os.path.relpath(file)} already deploys a `Kafka` called `{name}`, "
                "and Strimzi would erase the settings that these files do not state"
            )
            advice = (
                "to check the existing files against the design, add `deployment` and `design: true` to it; "
                "for a new cluster, choose another name"
            )
            yield Refusal(_name_place(new.pop(name)), reason, advice)


def _deployed_clusters(folder: Folder, options: Options) -> Iterator[tuple[str, str]]:
    """Yield the name and the file of each ``Kafka`` in the repository of a folder, which may be missing."""
    nearest = os.path.abspath(folder.path)
    while not os.path.isdir(nearest):
        nearest = os.path.dirname(nearest)
    beside, workspace = os.path.join(nearest, LIST_FILE), options.workspace()
    access = workspace.access(beside)
    access.excludes = workspace.excludes
    repository = ManifestRepository(beside, access, workspace.variables, known_products())
    for file in repository.having(GROUP.encode(), b"Kafka"):
        for document in repository.documents(file):
            if text_of(document, "kind") == "Kafka" and text_of(document, "apiVersion").startswith(GROUP):
                yield text_of(document, "metadata.name"), file
