"""Checks the Kafka Connect cluster that Strimzi starts for each ``KafkaMirrorMaker2``."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.readers.formats.kubernetes.model.cluster import Pod
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.readers.products.kafka.mirrors.hosts import canonical
from momlint.readers.products.kafka.packaging.kafka_users import DEFAULT_GROUPS
from momlint.source.gaps import as_fault
from momlint.source.template_variables import unknown_names
from momlint.source.values import Scalar, Table


class Workers:
    """Checks each resource by itself and against the earlier ones."""

    def __init__(self) -> None:
        #: The first resource and its source aliases, by target alias, bootstrap servers and group id.
        self._groups: dict[tuple[str, frozenset[str], str], tuple[Pod, set[str]]] = {}

    def check(self, pod: Pod) -> None:
        """Add the problems of a resource to its pod."""
        spec = pod.owner.spec
        clusters = {cluster.string("alias"): cluster for cluster in tables(spec, "clusters")}
        connect_cluster = spec.table("target") or clusters.get(spec.string("connectCluster"))
        if not connect_cluster or not pod.requests or spec.string("replicas") == "0":
            return
        mirrors = [mirror for mirror in tables(spec, "mirrors") if mirror.get("sourceConnector") is not None]
        if "target" not in spec:
            for mirror in mirrors:
                if (alias := mirror.scalar("targetCluster")) and alias.value in clusters:
                    _check_target(pod, mirror, alias, connect_cluster, clusters[alias.value])
        sources = {mirror.string("sourceCluster") or mirror.table("source").string("alias") for mirror in mirrors}
        self._check_group(pod, connect_cluster, sources)

    def _check_group(self, pod: Pod, connect_cluster: Table, sources: set[str]) -> None:
        """Report a shared group. Resources with a common source are usually alternatives, so they are skipped."""
        group = (
            connect_cluster.string("groupId")
            or connect_cluster.table("config").string("group.id")
            or DEFAULT_GROUPS[pod.owner.kind]
        )
        servers = _servers(pod, connect_cluster)
        if not servers or unknown_names(group):
            return
        first, others = self._groups.setdefault((connect_cluster.string("alias"), servers, group), (pod, sources))
        if first is not pod and sources.isdisjoint(others):
            problem = pod.owner.name.problem(
                phrase("shared-connect-group", pod=pod.name, name=first.name, group=group[:80]),
                "list both mirrors in one resource, or give each resource its own group id and storage topics",
            )
            pod.problems.append(as_fault(problem, "MOM809", severity=Severity.WARNING, label="shared group"))


def _check_target(pod: Pod, mirror: Table, alias: Scalar, connect_cluster: Table, target: Table) -> None:
    """Report a target that is not the worker's cluster. Before 0.41, Strimzi writes to the wrong cluster."""
    has_override = "producer.override.bootstrap.servers" in mirror.table("sourceConnector").table("config")
    if has_override or "producer.bootstrap.servers" in connect_cluster.table("config"):
        return
    actual, intended = _servers(pod, connect_cluster), _servers(pod, target)
    if actual and intended and actual.isdisjoint(intended):
        problem = alias.problem(
            phrase("not-connect-cluster", alias=alias.value[:80]),
            "use one resource for each target cluster, and set its `connectCluster` to that target",
        )
        pod.problems.append(as_fault(problem, "MOM813", label="not the Connect cluster"))


def _servers(pod: Pod, cluster: Table) -> frozenset[str]:
    """Return the bootstrap servers of a cluster, or none if any is unknown."""
    text = cluster.string("bootstrapServers")
    listed = [] if unknown_names(text) else text.replace(",", " ").split()
    return frozenset(canonical(server, pod.owner.namespace) for server in listed)
