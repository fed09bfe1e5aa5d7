"""Translates Strimzi's replication resources to Kafka Connect API calls and MirrorMaker 1 settings."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.readers.products.catalogues.resources import resource_problems
from momlint.readers.products.kafka.mirrors.hosts import NAMESPACE
from momlint.readers.products.kafka.mirrors.legacy import STRIMZI
from momlint.readers.products.kafka.mirrors.sizes import CLUSTER_LIMIT, WORKER_LIMIT
from momlint.readers.products.kafka.packaging.kafka_users import message_limit
from momlint.readers.products.kafka.packaging.mirror_workers import Workers
from momlint.readers.products.kafka.packaging.strimzi_certificates import certificate_problems
from momlint.readers.products.kafka.packaging.strimzi_clients import client_settings, worker_settings
from momlint.readers.products.kafka.packaging.strimzi_fields import CATALOGUE, GROUP
from momlint.source.gaps import as_fault
from momlint.source.template_variables import unknown_names
from momlint.source.values import Invalid, Scalar, Table, overlaid, table_of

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
            pod.problems += resource_problems(CATALOGUE, GROUP, pod.owner, cluster)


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
    pod.environment[NAMESPACE] = resource.name.with_value(resource.namespace)
    return pod


def _connector(resource: KubernetesObject, cluster: KubernetesCluster) -> Pod:
    """Return a worker for a ``KafkaConnector``, with the settings of the ``KafkaConnect`` that its label names."""
    connect = cluster.find("KafkaConnect", _connect_name(resource), resource.namespace)
    worker = Table() if connect is None else connect.spec
    pod = _worker(resource, worker)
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
