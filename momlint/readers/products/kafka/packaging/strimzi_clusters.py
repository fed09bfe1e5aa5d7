"""Translates a Strimzi ``Kafka`` and its node pools to a declared cluster, with its pods and its disruption budget.

The facts about pods and budgets are from the operator's ``KafkaPool.java``, ``Labels.java`` and
``PodDisruptionBudgetUtils.java``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, count, islice
from typing import Final, NamedTuple

from momlint.base.versions import CURRENT, Version, parse_version
from momlint.model.facts.stores import Coordinator, DataFolder, Racks, Store, StoreSetting, majority
from momlint.readers.formats.containers import MAX_NAMED_REPLICAS
from momlint.readers.formats.kubernetes.addresses.claims import addresses_in
from momlint.readers.formats.kubernetes.admission.refusals import is_final, switch_at
from momlint.readers.formats.kubernetes.model.cluster import Budget, Pod, PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.mappings import build, pick, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, number
from momlint.readers.formats.kubernetes.model.workloads import POD_NAME, replica_count
from momlint.readers.formats.kubernetes.placement.budgets import generated_budget
from momlint.readers.products.kafka.model.acls import Authoriser, is_unknown
from momlint.readers.products.kafka.model.declared import DeclaredCluster, DeclaredListener, DeclaredMember
from momlint.readers.products.kafka.packaging.strimzi_fields import (
    CLUSTER_AUTHORITY,
    CLUSTER_LABEL,
    annotation,
    paused_by,
    settings_in,
    stated,
    tables_at,
)
from momlint.readers.products.kafka.packaging.strimzi_listeners import ROUTED
from momlint.source.values import YAML_BOOLEANS, Scalar, Table, table_at, text_at, walk

#: A larger pool counts as one of unknown size.
_MAX_REPLICAS: Final = 1_000
#: The operator removes these settings from ``config``, and writes its own.
_FORBIDDEN: Final = (
    "advertised.", "authorizer.", "broker.", "controller.", "host.name", "inter.broker.listener.name", "listener.",
    "listeners", "log.dir", "metadata.log.dir", "node.id", "password.", "port", "process.roles", "sasl.", "security.",
    "ssl.", "super.user", "zookeeper.connect", "zookeeper.set.acl", "zookeeper.ssl",
)  # fmt: skip
#: The endings of the settings that some release keeps in spite of their prefix.
_EXCEPTIONS: Final = (
    "broker.heartbeat.interval.ms", "broker.session.timeout.ms", "connections.max.reauth.ms",
    "controller.quorum.election.backoff.max.ms", "controller.quorum.election.timeout.ms",
    "controller.quorum.fetch.timeout.ms", "controller.socket.timeout.ms", "max.connection.creation.rate",
    "max.connections", "sasl.server.max.receive.size", "ssl.cipher.suites", "ssl.enabled.protocols", "ssl.protocol",
    "ssl.secure.random.implementation", "zookeeper.connection.timeout.ms",
)  # fmt: skip
#: The listeners of API versions before v1beta2, which have fixed names and ports.
_FIXED_PORTS: Final = {"plain": 9092, "tls": 9093, "external": 9094}
_HTTPS: Final = 443
_REPLICATION_PORT: Final = 9091
_IS_LASTING: Final = {"persistent-claim": True, "ephemeral": False}
_STORAGE_ADVICE: Final = "use storage of the type `persistent-claim`"
_STORAGE_MIGRATION: Final = "Strimzi keeps the storage type of a node, so move the partitions to a new node pool"
_RACK_ADVICE: Final = "set `rack: {topologyKey: topology.kubernetes.io/zone}` in `spec.kafka`"

_NAME: Final = "strimzi.io/name"
_POOL: Final = "strimzi.io/pool-name"
#: The labels of a resource that its pods do not inherit.
_NOT_INHERITED: Final = re.compile(r"app\.kubernetes\.io/(?!part-of)|kustomize\.toolkit\.fluxcd\.io")
#: The component that each section of a ``Kafka`` starts beside the nodes.
_COMPONENTS: Final = {
    "zookeeper": "zookeeper",
    "entityOperator": "entity-operator",
    "cruiseControl": "cruise-control",
    "kafkaExporter": "kafka-exporter",
}
#: The operator's variable, and the value of its chart.
_BUDGET_SWITCHES: Final = ("STRIMZI_POD_DISRUPTION_BUDGET_GENERATION", "generatePodDisruptionBudget")
#: The Kafka releases that Strimzi supports both before and from 0.49.
_AROUND_0_49: Final = ("4.0.0", "4.1.0")
_RULES: Final = ("affinity", "topologySpreadConstraints", "schedulerName")


class NodePool(NamedTuple):
    """Nodes with the same roles and storage. `spec` has their ``replicas`` and ``storage``."""

    name: str
    spec: Table
    roles: frozenset[str]
    next_ids: str = ""
    is_exact: bool = True

    @property
    def replicas(self) -> int | None:
        """Return the number of nodes, or None if it is unknown."""
        replicas = number(text_at(self.spec, "replicas"))
        has_roles = self.roles and self.roles <= {"broker", "controller"}
        return replicas if self.is_exact and has_roles and (replicas or 0) <= _MAX_REPLICAS else None


def pod_of(kafka: KubernetesObject, node_pools: Sequence[KubernetesObject]) -> Pod:
    """Return one pod that stands for all nodes of a cluster."""
    name, spec = kafka.name.value, table_at(kafka.body, "spec", "kafka")
    # From 0.48, the operator needs no annotation for KRaft, and ignores a remaining `zookeeper`.
    uses_kraft = annotation(kafka, "kraft") == "enabled" or (node_pools and text_at(spec, "version").startswith("4."))
    uses_zookeeper = "zookeeper" in table_at(kafka.body, "spec") and not uses_kraft
    pools = pools_of(kafka, node_pools, uses_zookeeper=uses_zookeeper)
    members = [*_members(name, pools)]
    has_roles = any(member.is_broker for member in members) and (
        uses_zookeeper or any(member.is_controller for member in members)
    )
    settings = settings_in(spec) if kafka.is_exact else None
    listeners = [*_listeners(spec, _generated_authority(kafka))]
    addresses = sorted(addresses_in(spec.get("listeners")))
    secret_prefix = text_at(kafka.body, "spec", "entityOperator", "userOperator", "secretPrefix")
    declared = DeclaredCluster(
        kafka.name,
        members,
        settings={key: value for key, value in (settings or {}).items() if not is_forbidden(key)},
        settings_at=spec.at.get("config", kafka.name),
        has_all_settings=settings is not None,
        is_size_known=has_roles and all(pool.replicas is not None for pool in pools),
        version=_version(spec, uses_zookeeper=uses_zookeeper),
        listeners=[*listeners, *_routed(spec, listeners), _replication(kafka)] if kafka.is_exact else (),
        uses_zookeeper=uses_zookeeper,
        volatile_zookeeper=_volatile_zookeeper(kafka) if uses_zookeeper else None,
        zookeeper_store=_zookeeper_store(kafka) if uses_zookeeper else None,
        has_all_listeners=kafka.is_exact and _has_known_ports(spec, listeners),
        authoriser=authoriser_of(kafka)._replace(is_exact=settings is not None),
        has_user_resources=True,
        secret_prefix=None if is_unknown(secret_prefix) else secret_prefix,
        racks=_racks(kafka, spec),
    )
    outer = (f"{name}-kafka-{listener.name.value}-bootstrap" for listener in listeners)
    return Pod(
        kafka,
        name,
        product="kafka",
        image="strimzi/kafka",
        labels={CLUSTER_LABEL: name, "strimzi.io/kind": "Kafka", "strimzi.io/name": f"{name}-kafka"},
        services=[f"{name}-kafka-bootstrap", f"{name}-kafka-brokers", *outer],
        hosts=[f"{member.name.value}.{name}-kafka-brokers" for member in members],
        addresses=addresses,
        declared=declared,
        paused_at=paused_by(kafka),
        pod_sets=partial(pod_sets, kafka, node_pools, declared),
    )


def _racks(kafka: KubernetesObject, spec: Table) -> Racks:
    """Describe ``rack``. Racks that come from an environment variable are unknown."""
    label = stated(table_at(spec, "rack"), "topologyKey")
    at = label or spec.at.get("rack") or table_at(kafka.body, "spec").at.get("kafka", kafka.name)
    setting = StoreSetting((at.source.file, at.span), _RACK_ADVICE)
    if label and kafka.is_exact and not is_unknown(label.value):
        return Racks(setting, label.value)
    return Racks(setting, is_known=kafka.is_exact and not spec.get("rack"))


def is_forbidden(key: str) -> bool:
    """Return whether the operator removes a setting from ``config``."""
    return key.startswith(_FORBIDDEN) and not key.endswith(_EXCEPTIONS)


def pools_of(
    kafka: KubernetesObject, node_pools: Sequence[KubernetesObject], *, uses_zookeeper: bool
) -> list[NodePool]:
    """Return the pools in the order in which they get node ids. KRaft always needs node pools."""
    if uses_zookeeper and annotation(kafka, "node-pools") != "enabled":
        return [
            NodePool("kafka", table_at(kafka.body, "spec", "kafka"), frozenset({"broker"}), is_exact=kafka.is_exact)
        ]
    pools = []
    for pool in sorted(node_pools, key=lambda pool: pool.name.value):
        spec = table_at(pool.body, "spec")
        roles = frozenset(role.value for _, role in walk(spec.get("roles")))
        pools.append(NodePool(pool.name.value, spec, roles, annotation(pool, "next-node-ids"), pool.is_exact))
    return pools


def _members(cluster: str, pools: Sequence[NodePool]) -> Iterator[DeclaredMember]:
    """Yield the nodes with the ids that a new cluster gives them: the preferred ones, and then the lowest free ones."""
    used: set[int] = set()
    for pool in pools:
        free = (node_id for node_id in chain(_preferred_ids(pool.next_ids), count()) if node_id not in used)
        for node_id in islice(free, pool.replicas or 0):
            used.add(node_id)
            at = stated(pool.spec, "replicas") or pool.spec.at["replicas"]
            yield DeclaredMember(
                at.with_value(f"{cluster}-{pool.name}-{node_id}"),
                is_broker="broker" in pool.roles,
                is_controller="controller" in pool.roles,
                node_id=node_id,
                data=_data_folder(pool.spec, node_id, at),
            )


def _preferred_ids(text: str) -> Iterator[int]:
    """Yield the ids in an annotation such as ``[3, 10-20]``."""
    if not text.startswith("["):
        return
    for first, last in re.findall(r"([0-9]{1,9})(?:\s*-\s*([0-9]{1,9}))?", text):
        yield from range(int(first), int(last or first) + 1)


def _data_folder(spec: Table, node_id: int, at: Scalar) -> DataFolder:
    """Describe a node's least persistent volume, because a partition may be on any of its volumes."""
    storage = table_at(spec, "storage")
    is_jbod = text_at(storage, "type") == "jbod"
    listed = tables_at(storage, "volumes") if is_jbod else []
    volumes = listed or [storage]
    order = (False, None, True)
    volume = min(volumes, key=lambda volume: order.index(_IS_LASTING.get(text_at(volume, "type"))))
    mount = f"data-{text_at(volume, 'id')}" if is_jbod else "data"
    place = stated(volume, "type") or at
    setting = StoreSetting((place.source.file, place.span), _STORAGE_ADVICE, _STORAGE_MIGRATION)
    return DataFolder(f"/var/lib/kafka/{mount}/kafka-log{node_id}", setting, _IS_LASTING.get(text_at(volume, "type")))


def _volatile_zookeeper(kafka: KubernetesObject) -> Coordinator | None:
    spec = table_at(kafka.body, "spec", "zookeeper")
    storage = stated(table_at(spec, "storage"), "type")
    if storage is None or storage.value != "ephemeral" or not kafka.is_exact:
        return None
    migration = "Strimzi keeps the storage type of a running ZooKeeper, so migrate to KRaft or to a new cluster"
    setting = StoreSetting((storage.source.file, storage.span), _STORAGE_ADVICE, migration)
    return Coordinator("ZooKeeper", ("/var/lib/zookeeper",), setting, text_at(spec, "replicas") != "1")


def _zookeeper_store(kafka: KubernetesObject) -> Store | None:
    replicas = stated(table_at(kafka.body, "spec", "zookeeper"), "replicas")
    if replicas is None or not kafka.is_exact or not (count := number(replicas.value)):
        return None
    location = replicas.source.file, replicas.span
    setting = StoreSetting(location, "set `replicas: {count}`, and spread the pods in `spec.zookeeper.template.pod`")
    return Store("ZooKeeper", "metadata", location, copies=count, needs=majority(count), copies_setting=setting)


def _generated_authority(kafka: KubernetesObject) -> str:
    """Return the Secret of the cluster's authority, or an empty string if the owner may supply that authority."""
    is_generated = text_at(kafka.body, "spec", "clusterCa", "generateCertificateAuthority") in ("", "true")
    has_other_issuer = bool(text_at(kafka.body, "spec", "clusterCa", "type"))
    return kafka.name.value + CLUSTER_AUTHORITY if is_generated and is_final(kafka) and not has_other_issuer else ""


def _listeners(spec: Table, authority: str) -> Iterator[DeclaredListener]:
    for listener in tables_at(spec, "listeners"):
        name, port = stated(listener, "name"), number(text_at(listener, "port"))
        if name and port:
            login_at = stated(table_at(listener, "authentication"), "type")
            alternatives = walk(table_at(listener, "configuration", "bootstrap").get("alternativeNames"))
            has_own_certificate = "brokerCertChainAndKey" in table_at(listener, "configuration")
            yield DeclaredListener(
                name,
                port,
                switch_at(listener, "tls"),
                _login(listener),
                authentication_at=login_at,
                is_internal=_is_internal(listener),
                outer_names=frozenset(addresses_in(listener)),
                alternative_name=next((value for _, value in alternatives), None),
                authority_secret=authority if switch_at(listener, "tls") and not has_own_certificate else "",
            )
    fixed = table_at(spec, "listeners")
    for key, fixed_port in _FIXED_PORTS.items():
        if key in fixed:
            uses_tls = YAML_BOOLEANS.get(text_at(fixed, key, "tls").lower(), key != "plain")
            yield DeclaredListener(fixed.at[key], fixed_port, uses_tls, _login(table_at(fixed, key)))


def _is_internal(listener: Table) -> bool:
    """Return whether a listener advertises the names that Kubernetes gives its pods or Services."""
    paths = (path for path, _ in walk(listener.get("configuration")))
    is_renamed = any(not path or path[-1].startswith("advertisedHost") for path in paths)
    return text_at(listener, "type") in ("internal", "cluster-ip") and not is_renamed


def _login(listener: Table) -> str | None:
    if not listener.get("authentication"):
        return ""
    login = text_at(listener, "authentication", "type")
    return login if login and not is_unknown(login) else None


def _routed(spec: Table, listeners: Sequence[DeclaredListener]) -> Iterator[DeclaredListener]:
    """Yield the listeners that a Route, an Ingress or a gateway also offers on the port of HTTPS."""
    for listener in listeners:
        if _type_of(spec, listener) in ROUTED and listener.port != _HTTPS:
            yield DeclaredListener(listener.name, _HTTPS, authentication=listener.authentication)


def _replication(kafka: KubernetesObject) -> DeclaredListener:
    """Return the listener that the operator adds for the brokers and for its own components."""
    return DeclaredListener(kafka.name, _REPLICATION_PORT, uses_tls=True, authentication="tls")


def _type_of(spec: Table, listener: DeclaredListener) -> str:
    name = listener.name.value
    entries = [entry for entry in tables_at(spec, "listeners") if text_at(entry, "name") == name]
    return text_at(entries[0] if entries else table_at(spec, "listeners", name), "type")


def _has_known_ports(spec: Table, listeners: Sequence[DeclaredListener]) -> bool:
    """Return whether all listeners are known, and none has an external host name with a port that may differ."""
    listed = spec.get("listeners")
    if not isinstance(listed, (list, Table)) or not listeners or len(listed) != len(listeners):
        return False
    entries = listed.values() if isinstance(listed, Table) else listed
    named = (entry for entry in entries if addresses_in(entry))
    return all(text_at(entry, "type") in (*ROUTED, "loadbalancer") for entry in named)


def authoriser_of(kafka: KubernetesObject) -> Authoriser:
    """Describe the authorisation of a ``Kafka``. The operator removes most settings for it from ``config``."""
    spec = table_at(kafka.body, "spec", "kafka")
    if not spec.get("authorization"):
        return Authoriser("none" if spec and kafka.is_exact else None)
    config = table_at(spec, "config")
    if text_at(spec, "authorization", "type") != "simple" or any("principal." in key for key in config):
        return Authoriser("other")
    super_users = frozenset(entry.value for _, entry in walk(table_at(spec, "authorization").get("superUsers")))
    unlisted = stated(config, "allow.everyone.if.no.acl.found")
    return Authoriser("acls", super_users, False if unlisted is None else YAML_BOOLEANS.get(unlisted.value.lower()))


def _version(spec: Table, *, uses_zookeeper: bool) -> Version:
    """Return the stated version. Without one, the operator runs the newest that it supports."""
    version = parse_version(text_at(spec, "version"), "`spec.kafka.version`")
    return Version((3,), "the use of ZooKeeper") if version == CURRENT and uses_zookeeper else version


def pod_sets(kafka: KubernetesObject, pools: Sequence[KubernetesObject], declared: DeclaredCluster) -> list[PodSet]:
    """Return the nodes of each pool in the order of the members, and then the other pods. May raise `Invalid`."""
    by_pool: dict[str, list[DeclaredMember]] = {}
    for member in declared.members:
        pool_name = member.name.value.removeprefix(f"{kafka.name.value}-").rpartition("-")[0]
        by_pool.setdefault(pool_name, []).append(member)
    uses_pools = not declared.uses_zookeeper or annotation(kafka, "node-pools") == "enabled"
    resources = {pool.name.value: pool for pool in pools if uses_pools}
    nodes = [_nodes(kafka, resources.get(name), members) for name, members in by_pool.items()]
    budget = _budget(kafka)
    for pod_set in nodes:
        pod_set.budgets = [budget]
        pod_set.pool_label = _POOL if len(nodes) > 1 else ""
        if not declared.is_size_known:
            pod_set.doubt = pod_set.doubt or f"the files do not show all nodes of `{kafka.name.value}`"
    return [*nodes, *_components(kafka, uses_zookeeper=declared.uses_zookeeper)]


def _nodes(kafka: KubernetesObject, pool: KubernetesObject | None, members: Sequence[DeclaredMember]) -> PodSet:
    """Describe a pool, or the brokers of a cluster without pools. A pool's pod template replaces the cluster's."""
    name, first = kafka.name.value, members[0]
    pool_name = pool.name.value if pool else "kafka"
    template, place = section(kafka.spec, "kafka.template.pod"), f"`spec.kafka.template.pod` of `{name}`"
    replaced, scheduling_doubt = Table(), ""
    own_template = pool.spec.get("template") if pool else None
    has_own_pod = isinstance(own_template, Table) and own_template.get("pod") is not None
    inherits = own_template is None or (not has_own_pod and _merges_templates(kafka, pool or kafka))
    reason = f"the pool `{pool_name}` has its own `template.pod`, which replaces this one"
    if not has_own_pod:
        reason = f"before Strimzi 0.49, any `template` of the pool `{pool_name}` replaces that of the cluster"
    if pool and (not template or inherits is False):
        replaced = pick(template, "affinity", "topologySpreadConstraints")
        template, place = section(pool.spec, "template.pod"), f"`spec.template.pod` of the pool `{pool_name}`"
    elif inherits is None and pick(template, *_RULES):
        scheduling_doubt = reason
    own_labels = {
        _POOL: pool_name,
        "strimzi.io/broker-role": str(first.is_broker).lower(),
        "strimzi.io/controller-role": str(first.is_controller).lower(),
        **_controller_labels(f"{name}-{pool_name}"),
    }
    return PodSet(
        owner=kafka,
        cluster_names=[name],
        at=first.name,
        pods=_pods(member.name.value for member in members),
        labels=_labels(name, pool or kafka, "kafka", template) | own_labels,
        # Early API versions have `affinity` beside the template.
        spec=pick(template, *_RULES) or pick(kafka.spec.table("kafka"), "affinity"),
        selector={_NAME: f"{name}-kafka"},
        affinity_place=place,
        spread_place=place,
        ignored_rules=[(at, reason) for key, at in replaced.at.items() if key not in template],
        doubt=doubt_about(kafka, pool or kafka),
        scheduling_doubt=scheduling_doubt,
    )


def _merges_templates(kafka: KubernetesObject, pool: KubernetesObject) -> bool | None:
    """Return whether the operator is 0.49 or later, which merges templates by property. None means unknown."""
    if kafka.api_version.endswith("/v1") or pool.api_version.endswith("/v1"):
        return True
    version = text_at(kafka.spec, "kafka", "version")
    if version.startswith("3.") or (not version and "zookeeper" in kafka.spec):
        return False
    if version in _AROUND_0_49 or not re.fullmatch(r"\d+\.\d+\.\d+", version):
        return None
    return True


def _components(kafka: KubernetesObject, *, uses_zookeeper: bool) -> Iterator[PodSet]:
    """Yield the other pods. They count for a rule that selects only the cluster's name."""
    for key, component in _COMPONENTS.items():
        is_zookeeper = key == "zookeeper"
        if kafka.spec.get(key) is None or (is_zookeeper and not uses_zookeeper):
            continue
        name, spec = f"{kafka.name.value}-{component}", kafka.spec.table(key)
        if key == "entityOperator" and spec.keys().isdisjoint(("topicOperator", "userOperator")):
            continue
        template, count = section(spec, "template.pod"), replica_count(spec)
        own_labels = _controller_labels(name) if is_zookeeper else {}
        yield PodSet(
            owner=kafka,
            cluster_names=[name, kafka.name.value],
            at=kafka.spec.at[key],
            pods=_pods(f"{name}-{ordinal}" for ordinal in range(min(count or 1, MAX_NAMED_REPLICAS))),
            labels=_labels(kafka.name.value, kafka, component, template) | own_labels,
            spec=pick(template, *_RULES) if is_zookeeper else Table(),
            selector={_NAME: name},
            is_size_known=count is not None,
            are_members=False,
            doubt=doubt_about(kafka),
        )


def _labels(cluster: str, resource: KubernetesObject, component: str, template: Table) -> dict[str, str]:
    written = {**labels(section(resource.body, "metadata.labels")), **resource.added_labels}
    return {
        **{key: value for key, value in written.items() if not _NOT_INHERITED.match(key)},
        CLUSTER_LABEL: cluster,
        _NAME: f"{cluster}-{component}",
        "strimzi.io/kind": "Kafka",
        "strimzi.io/component-type": component,
        "app.kubernetes.io/name": component,
        "app.kubernetes.io/instance": cluster,
        "app.kubernetes.io/part-of": f"strimzi-{cluster}",
        "app.kubernetes.io/managed-by": "strimzi-cluster-operator",
        **labels(section(template, "metadata.labels")),
    }


def _controller_labels(name: str) -> dict[str, str]:
    return {"strimzi.io/controller": "strimzipodset", "strimzi.io/controller-name": name}


def _pods(names: Iterable[str]) -> dict[str, dict[str, str]]:
    return {name: {"strimzi.io/pod-name": name, POD_NAME: name} for name in names}


def _budget(kafka: KubernetesObject) -> Budget:
    """Return the one budget that covers all pools."""
    name = f"{kafka.name.value}-kafka"
    stated = section(kafka.spec, "kafka.template.podDisruptionBudget").scalar("maxUnavailable")
    at = stated or kafka.name.with_value("1")
    selector = build(at, matchLabels=build(at, **{CLUSTER_LABEL: kafka.name.value, _NAME: name}))
    body = build(at, spec=build(at, maxUnavailable=at, selector=selector))
    return Budget(
        generated_budget(kafka, at.with_value(name), body),
        doubt="a budget of 0 suggests that Strimzi's Drain Cleaner moves the pods" if at.value == "0" else "",
        advice="set `maxUnavailable: {count}` in `spec.kafka.template.podDisruptionBudget`",
        off_switches=_BUDGET_SWITCHES,
    )
