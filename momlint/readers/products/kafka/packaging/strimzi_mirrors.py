"""Translates Strimzi's replication resources to Kafka Connect API calls and MirrorMaker 1 settings.

`Workers` checks the Kafka Connect cluster that Strimzi starts for each ``KafkaMirrorMaker2``. `mirror_sites` recognises
mirrors that have the same name because each runs at another site.
"""

from __future__ import annotations

import contextlib
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.admission.refusals import is_final, is_placeholder
from momlint.readers.formats.kubernetes.admission.review import review_rules
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, tables
from momlint.readers.formats.kubernetes.placement.affinity import pinned_zones
from momlint.readers.products.catalogues.resources import resource_problems
from momlint.readers.products.kafka.mirrors.connect import CLUSTER_LIMIT, WORKER_LIMIT
from momlint.readers.products.kafka.mirrors.flows import NAMESPACE, canonical_address
from momlint.readers.products.kafka.mirrors.launch import STRIMZI
from momlint.readers.products.kafka.packaging.strimzi_affinity import affinity_problems
from momlint.readers.products.kafka.packaging.strimzi_clients import (
    DEFAULT_GROUPS,
    certificate_problems,
    client_settings,
    login_refusals,
    message_limit,
    trusted_secrets,
    worker_settings,
)
from momlint.readers.products.kafka.packaging.strimzi_fields import CATALOGUE, GROUP, paused_by
from momlint.readers.products.kafka.packaging.strimzi_versions import version_refusals
from momlint.source.gaps import as_fault
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Table, folder_of, overlaid, table_at, table_of

#: The connector setting for each field of a mirror. Later fields win.
_PATTERNS = {
    "topicsPattern": "topics",
    "topicsBlacklistPattern": "topics.exclude",
    "topicsExcludePattern": "topics.exclude",
}


def read(cluster: KubernetesCluster) -> None:
    """Add a worker for each resource that replicates topics."""
    for resource in cluster.of_kind("KafkaMirrorMaker2"):
        with cluster.reading(resource):
            pod = _worker(resource, resource.spec)
            for mirror in tables(resource.spec, "mirrors"):
                pod.requests += _mirror(mirror, pod, cluster)
            _add(cluster, pod)
    workers = Workers()
    for pod in [candidate for candidate in cluster.pods if candidate.owner.kind == "KafkaMirrorMaker2"]:
        with cluster.reading(pod.owner):
            workers.check(pod)
    for resource in cluster.of_kind("KafkaConnector"):
        with cluster.reading(resource):
            _add(cluster, _connector(resource, cluster))
    _share_checkpoints([pod for pod in cluster.pods if pod.owner.kind == "KafkaConnector"])
    for resource in cluster.of_kind("KafkaMirrorMaker"):
        with cluster.reading(resource):
            if resource.spec.string("replicas") != "0":
                cluster.pods.append(_legacy(resource, cluster))
    for pod in cluster.pods:
        if pod.owner.kind in ("KafkaMirrorMaker2", "KafkaConnector", "KafkaMirrorMaker"):
            spec = table_at(pod.owner.body, "spec")
            placement = review_rules(table_at(spec, "template", "pod"), pod.owner.name)
            refusals = chain(placement.refusals, version_refusals(cluster, pod.owner, spec), login_refusals(spec))
            pod.problems += resource_problems(CATALOGUE, GROUP, pod.owner, cluster, refusals)
            pod.problems += affinity_problems(cluster, pod.owner)


def _legacy(resource: KubernetesObject, cluster: KubernetesCluster) -> Pod:
    """Return a MirrorMaker 1 process. Its variables hold the topic pattern and the client settings."""
    spec = resource.spec
    topics = spec.scalar("include") or spec.scalar("whitelist")
    if topics is None or not topics.value:
        raise Invalid(resource.name, phrase("no-include-list"))
    pod = _worker(resource, spec)
    pod.environment[f"{STRIMZI}include"] = topics
    for name in ("consumer", "producer"):
        client = spec.table(name)
        settings = {**client_settings(cluster, resource, client), "group.id": client.scalar("groupId")}
        pod.environment |= {f"{STRIMZI}{name}.{key}": setting for key, setting in settings.items() if setting}
    return pod


def _add(cluster: KubernetesCluster, pod: Pod) -> None:
    if pod.requests or pod.problems:
        cluster.pods.append(pod)


def _worker(resource: KubernetesObject, spec: Table) -> Pod:
    """Return a worker with the variables that config providers can read, and an image that states its version."""
    pod = Pod(resource, resource.name.value, product="mm2", image=f"apache/kafka:{spec.string('version') or 'latest'}")
    containers = map(spec.table("template").table, ("connectContainer", "mirrorMakerContainer"))
    holders = spec.table("externalConfiguration"), *containers
    pod.container.put(
        resource.name.with_value("env"), [variable for holder in holders for variable in tables(holder, "env")]
    )
    with contextlib.suppress(Invalid):  # A template fills in the placement, which does not change the links.
        zones = pinned_zones(table_at(spec, "template", "pod"))
        if zones and is_final(resource) and not is_placeholder(zones.value):
            pod.worker_zones = tuple(zones.value.split(", ")), zones.location
        # MirrorMaker 1 is a Deployment, which replaces a pod on an unreachable node. A StrimziPodSet does not.
        replicas = spec.scalar("replicas") if resource.kind != "KafkaMirrorMaker" else None
        if replicas and is_final(resource) and (count := number(replicas.value)):
            pod.worker_count = count, replicas.location
    pod.paused_at = paused_by(resource)
    pod.environment[NAMESPACE] = resource.name.with_value(resource.namespace)
    return pod


def _connector(resource: KubernetesObject, cluster: KubernetesCluster) -> Pod:
    """Return a worker for a ``KafkaConnector``, with the settings of the ``KafkaConnect`` that its label names."""
    connect = cluster.find("KafkaConnect", _connect_name(resource), resource.namespace)
    worker = Table() if connect is None else connect.spec
    pod = _worker(resource, worker)
    pod.paused_at = pod.paused_at or (paused_by(connect) if connect else None)
    if servers := worker.table("config").scalar("producer.bootstrap.servers") or worker.scalar("bootstrapServers"):
        pod.environment["CONNECT_BOOTSTRAP_SERVERS"] = servers
    if class_ := resource.spec.scalar("class"):
        config = overlaid(resource.spec.table("config"), table_of(**{"connector.class": class_}))
        if connect is not None:
            _add_limits(config, cluster, connect, worker.string("bootstrapServers"), [worker])
            config = overlaid(config, worker_settings(cluster, connect, worker))
        pod.requests += _requests(resource.name, config, resource.spec, worker)
        pod.link_switch = _stop_setting(resource.spec, worker)
    return pod


def _mirror(mirror: Table, pod: Pod, cluster: KubernetesCluster) -> Iterator[ApiRequest]:
    """Yield the calls for one mirror. Without `sourceConnector`, the operator replicates no topics."""
    if mirror.get("sourceConnector") is None:
        return
    at, spec = mirror.at["sourceConnector"], pod.owner.spec
    source = mirror.table("source") or _resolve_alias(mirror.scalar("sourceCluster"), at, pod)
    target = spec.table("target") or _resolve_alias(
        mirror.scalar("targetCluster") or spec.scalar("connectCluster"), at, pod
    )
    if source is None or target is None:
        return
    connector = mirror.table("sourceConnector")
    fields = {key: value for field, key in _PATTERNS.items() if (value := mirror.scalar(field))}
    fields["connector.class"] = at.with_value("MirrorSourceConnector")
    settings = []
    for end, client in (("source", source), ("target", target)):
        wrong = certificate_problems(cluster, pod.owner, client)
        pod.problems += [problem for problem in wrong if problem not in pod.problems]
        pod.trusted_secrets |= trusted_secrets(pod.owner, client)
        settings.append(_end(end, client, pod, cluster))
    ends = overlaid(*settings)
    config = overlaid(ends, connector.table("config"), table_of(**fields))
    connect_alias = spec.string("connectCluster") or spec.table("target").string("alias")
    workers = [
        spec,
        *(client for client in (target, *tables(spec, "clusters")) if client.string("alias") == connect_alias),
    ]
    _add_limits(config, cluster, pod.owner, target.string("bootstrapServers"), workers)
    config = overlaid(config, worker_settings(cluster, pod.owner, workers[1] if workers[1:] else target))
    pod.link_switch = _stop_setting(connector, spec) or pod.link_switch
    yield from _requests(at.with_value(f"{source.string('alias')}->{target.string('alias')}"), config, connector, spec)
    if mirror.get("checkpointConnector") is not None:
        yield from _checkpoints(mirror, ends, spec)
    # The resource lists all its connectors, so a missing one is known to emit no heartbeats.
    heartbeats, class_ = mirror.table("heartbeatConnector"), at.with_value("MirrorHeartbeatConnector")
    fields = {"connector.class": class_, "emit.heartbeats.enabled": at.with_value(str("heartbeatConnector" in mirror))}
    name = at.with_value(f"{source.string('alias')} heartbeats")
    yield from _requests(name, overlaid(table_of(**fields), heartbeats.table("config")), heartbeats, spec)


def _checkpoints(mirror: Table, ends: Table, worker: Table) -> Iterator[ApiRequest]:
    """Yield the calls for the checkpoint connector of a mirror. It inherits no setting of the source connector."""
    at, connector = mirror.at["checkpointConnector"], mirror.table("checkpointConnector")
    class_ = table_of(**{"connector.class": at.with_value("MirrorCheckpointConnector")})
    config = overlaid(ends, connector.table("config"), class_)
    name = at.with_value(f"{ends.string('source.cluster.alias')}->{ends.string('target.cluster.alias')} checkpoints")
    yield from _requests(name, config, connector, worker)


def _share_checkpoints(pods: Sequence[Pod]) -> None:
    """Show the worker of each ``KafkaConnector`` the checkpoint connectors of its Connect cluster."""
    checkpoints: dict[tuple[str, str], list[ApiRequest]] = defaultdict(list)
    others = []
    for pod in pods:
        if "MirrorCheckpoint" in pod.owner.spec.string("class"):
            checkpoints[pod.owner.namespace, _connect_name(pod.owner)] += pod.requests
        else:
            others.append(pod)
    for pod in others:
        pod.requests += checkpoints[pod.owner.namespace, _connect_name(pod.owner)]


def _connect_name(resource: KubernetesObject) -> str:
    labels = resource.body.table("metadata").table("labels")
    return next((labels.string(key) for key in labels if key.endswith("/cluster")), "")


def _add_limits(
    config: Table, cluster: KubernetesCluster, owner: KubernetesObject, target: str, workers: list[Table]
) -> None:
    """Add the size limits of a connector's clusters, and of the worker whose settings are in one of `workers`."""
    at = config.at["connector.class"]
    if any(key.endswith("bootstrap.servers") and ".cluster." not in key for key in config):
        return  # A client may use another cluster.
    for end, servers in (("source", config.string("source.cluster.bootstrap.servers")), ("target", target)):
        if limit := message_limit(cluster, owner, servers):
            config.put(at.with_value(CLUSTER_LIMIT.format(end=end)), limit)
    stated = (worker.table("config").scalar("producer.max.request.size") for worker in workers)
    config.put(at.with_value(WORKER_LIMIT), next(filter(None, stated), at.with_value("")))


def _resolve_alias(alias: Scalar | None, mirror: Scalar, pod: Pod) -> Table | None:
    """Resolve an alias to its entry of `clusters`, as API versions before v1 need. Report a missing entry."""
    if alias is None:
        raise Invalid(mirror, phrase("mirror-without-clusters"))
    clusters = {entry.string("alias"): entry for entry in tables(pod.owner.spec, "clusters")}
    if alias.value not in clusters:
        problem = alias.problem(
            phrase("unknown-alias", alias=alias.value[:80]), "correct the alias, or add the cluster"
        )
        is_certain = not unknown_names(" ".join([alias.value, *clusters]))
        pod.problems.append(as_fault(problem, "MOM808") if is_certain else problem)
    return clusters.get(alias.value)


def _end(end: str, client: Table, pod: Pod, cluster: KubernetesCluster) -> Table:
    """Return the connector settings for the ``source`` or ``target`` cluster."""
    settings = {"alias": client.scalar("alias"), **client_settings(cluster, pod.owner, client)}
    return table_of(**{f"{end}.cluster.{key}": value for key, value in settings.items() if value})


def _requests(name: Scalar, config: Table, connector: Table, worker: Table) -> Iterator[ApiRequest]:
    """Yield the calls that create a connector, and that stop it if it is paused or has no worker."""
    path = name.with_value("connectors"), name
    yield ApiRequest("PUT", (*path, name.with_value("config")), config, name)
    if _stop_setting(connector, worker):
        yield ApiRequest("PUT", (*path, name.with_value("stop")), None, name)


def _stop_setting(connector: Table, worker: Table) -> Scalar | None:
    """Return the value that pauses a connector or leaves it without a worker."""
    state = connector.string("state")
    if state in ("paused", "stopped"):
        return connector.scalar("state")
    if not state and connector.string("pause").lower() == "true":
        return connector.scalar("pause")
    return worker.scalar("replicas") if worker.string("replicas") == "0" else None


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
    return frozenset(canonical_address(server, pod.owner.namespace) for server in listed)


def mirror_sites(resources: Iterable[KubernetesObject]) -> dict[KubernetesObject, str]:
    """Return the target of each mirror that feeds another mirror with the same name in the same folder.

    Such mirrors run at different sites, so they are not alternative versions of one object.
    """
    mirrors = [resource for resource in resources if resource.kind in ("KafkaMirrorMaker", "KafkaMirrorMaker2")]
    consumers: dict[object, set[KubernetesObject]] = defaultdict(set)
    for mirror in mirrors:
        for name in _names(mirror, "source", "consumer"):
            consumers[folder_of(mirror.file), mirror.key, name].add(mirror)
    targets = {mirror: _names(mirror, "target", "producer") for mirror in mirrors}
    sites = {}
    for mirror, names in targets.items():
        downstream = (other for name in names for other in consumers[folder_of(mirror.file), mirror.key, name])
        if any(targets[other] != names for other in downstream):
            sites[mirror] = " ".join(sorted(names))
    return sites


def _names(resource: KubernetesObject, end: str, client: str) -> set[str]:
    """Return the aliases and servers of one end of a resource's mirrors."""
    with contextlib.suppress(Invalid):  # Reading the resource reports the error.
        spec, mirrors = resource.spec, tables(resource.spec, "mirrors")
        aliases = {mirror.string(f"{end}Cluster") for mirror in mirrors}
        clusters = [cluster for cluster in tables(spec, "clusters") if cluster.string("alias") in aliases]
        clusters += [spec.table(client), spec.table(end), *(mirror.table(end) for mirror in mirrors)]
        return {cluster.string(key) for cluster in clusters for key in ("alias", "bootstrapServers")} - {""}
    return set()
