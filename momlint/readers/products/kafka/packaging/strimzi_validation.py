"""Reports what Strimzi's operators refuse or ignore in a cluster, a node pool, a topic or a user.

Some faults depend on the clusters and node pools in the rest of the repository, such as those of `pool_clashes`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Final

from momlint.base.drives import nearness
from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings import Problem, Related
from momlint.readers.formats.kubernetes.admission.refusals import (
    Refusal,
    is_built,
    is_excerpt,
    is_final,
    is_placeholder,
    lacks,
    missing,
)
from momlint.readers.formats.kubernetes.discovery.custom_resources import ListedObject, inventory_of, listed_elsewhere
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number
from momlint.readers.products.catalogues.resources import resource_problems
from momlint.readers.products.kafka.model.declared import DeclaredCluster, EntityOperators
from momlint.readers.products.kafka.model.servers import ServerSetting
from momlint.readers.products.kafka.nodes.setting_checks import server_problems, topic_problems
from momlint.readers.products.kafka.packaging.strimzi_affinity import affinity_problems
from momlint.readers.products.kafka.packaging.strimzi_clusters import is_forbidden, pools_of
from momlint.readers.products.kafka.packaging.strimzi_entities import is_applied
from momlint.readers.products.kafka.packaging.strimzi_fields import (
    CATALOGUE,
    CLUSTER_LABEL,
    GROUP,
    annotation,
    cluster_name,
    settings_in,
    stated,
    tables_at,
)
from momlint.readers.products.kafka.packaging.strimzi_listeners import listener_refusals
from momlint.readers.products.kafka.packaging.strimzi_versions import version_refusals
from momlint.source.values import Scalar, Table, folder_of, table_at, text_at

#: The settings that may not exceed the number of brokers, even if no client needs their topic.
_FACTORS: Final = (
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
)
#: The operators that served these API versions accepted ACLs for any cluster.
_OLD_APIS: Final = ("/v1alpha1", "/v1beta1")
#: Unquoted booleans and numbers that reach the operator in another spelling, such as ``6.048e+08``.
_CONVERTED: Final = re.compile(r"(?i)yes|no|on|off|y|n|[-+]?(?:[0-9.]+e[-+]?[0-9]+|[0-9]+(?:\.0*|_[0-9_]+)|0[xob]\w+)")
_LONGEST_COMMON_NAME: Final = 64
#: The start script of each operator. A Deployment that runs it is a standalone operator.
_STANDALONE: Final = {"topicOperator": rb"topic_operator_run\.sh", "userOperator": rb"user_operator_run\.sh"}


def cluster_problems(
    cluster: KubernetesCluster, kafka: KubernetesObject, pools: Sequence[KubernetesObject], declared: DeclaredCluster
) -> Iterator[Problem]:
    """Yield the problems of a ``Kafka`` and its node `pools`."""
    spec = table_at(kafka.body, "spec", "kafka")
    brokers = sum(member.is_broker for member in declared.members)
    refusals = chain(
        listener_refusals(spec, brokers),
        version_refusals(cluster, kafka, spec),
        _mode_refusals(kafka, pools, declared),
        _size_refusals(cluster, kafka, pools, declared),
        _authorisation_refusals(spec),
    )
    yield from resource_problems(CATALOGUE, GROUP, kafka, cluster, refusals if spec else ())
    for pool in pools:
        yield from resource_problems(CATALOGUE, GROUP, pool, cluster, _pool_refusals(table_at(pool.body, "spec")))
        yield from affinity_problems(cluster, pool)
    yield from pool_clashes(cluster, kafka)
    yield from _embedded_problems(cluster, kafka, server_problems(_as_written(declared.settings), declared.version))
    for key in filter(is_forbidden, settings_in(spec) or ()):
        at, message = table_at(spec, "config").at[key], phrase("operator-ignores-setting", name=key[:120])
        advice = "remove it, and use the fields of `spec.kafka`, such as `listeners` or `authorization`"
        yield Problem("MOM840", at.span, message, advice, file=at.source.file)


def member_problems(cluster: KubernetesCluster, resource: KubernetesObject, version: Version) -> Iterator[Problem]:
    """Yield the problems of a ``KafkaTopic`` or a ``KafkaUser``, whose cluster runs that `version` of Kafka."""
    refusals, name = [], resource.name
    has_certificate = text_at(resource.body, "spec", "authentication", "type") == "tls"
    if has_certificate and len(name.value) > _LONGEST_COMMON_NAME and not is_placeholder(name.value):
        advice = f"use at most {_LONGEST_COMMON_NAME} characters, which is the limit of a certificate's name"
        refusals.append(Refusal(name, phrase("field-invalid", field="metadata.name"), advice))
    yield from resource_problems(CATALOGUE, GROUP, resource, cluster, refusals)
    settings = settings_in(table_at(resource.body, "spec"))
    if settings and resource.kind == "KafkaTopic" and is_applied(resource):
        yield from _embedded_problems(cluster, resource, topic_problems(_as_written(settings), version))


def _embedded_problems(
    cluster: KubernetesCluster, resource: KubernetesObject, problems: Iterable[Problem]
) -> Iterator[Problem]:
    return (problem for problem in problems if is_final(resource) and not is_excerpt(resource, cluster))


def _as_written(settings: Mapping[str, Scalar]) -> dict[str, ServerSetting]:
    """Return the settings of a ``config``. A value is unknown if YAML or a template changes it."""
    written = {}
    for key, value in settings.items():
        is_changed = is_placeholder(value.value) or (value.plain and _CONVERTED.fullmatch(value.value))
        written[key] = ServerSetting(None if is_changed else value.value.strip(), key, (value.source.file, value.span))
    return written


def entity_operators(cluster: KubernetesCluster, kafka: KubernetesObject) -> EntityOperators | None:
    """Describe what applies the topics and users of a cluster. Return None if the resource may not be whole."""
    spec = table_at(kafka.body, "spec")
    if not is_final(kafka) or lacks(spec, "kafka", "listeners") or is_excerpt(kafka, cluster):
        return None
    absent = [operator for operator in _STANDALONE if lacks(spec, "entityOperator", operator)]
    has_no_acls = lacks(spec, "kafka", "authorization") or text_at(spec, "kafka", "authorization", "type") == "opa"
    return EntityOperators(
        spec.at.get("entityOperator", kafka.name),
        missing=tuple(operator for operator in absent if not inventory_of(cluster).mentions(_STANDALONE[operator])),
        refuses_acls=has_no_acls and "userOperator" not in absent and not kafka.api_version.endswith(_OLD_APIS),
        own_files=tuple(sorted({entry.file for entry in cluster.resources})) if is_built(cluster) else (kafka.file,),
        namesake_files=namesake_files(cluster, kafka),
    )


def _mode_refusals(
    kafka: KubernetesObject, pools: Sequence[KubernetesObject], declared: DeclaredCluster
) -> Iterator[Refusal]:
    """Yield what does not fit the choice between ZooKeeper and KRaft."""
    spec = table_at(kafka.body, "spec")
    if not declared.uses_zookeeper:
        return
    if text_at(spec, "kafka", "version").startswith("4."):
        advice = "keep Kafka 3.9 until you have migrated the cluster to KRaft"
        at = table_at(spec, "kafka").at["version"]
        yield Refusal(at, phrase("zookeeper-removed"), advice)
        return
    yield from _storage_refusals(table_at(spec, "zookeeper"))
    if not pools and not annotation(kafka, "node-pools"):
        yield from (
            missing(spec.at["kafka"], field) for field in ("replicas", "storage") if lacks(spec, "kafka", field)
        )
        yield from _storage_refusals(table_at(spec, "kafka"))


def _size_refusals(
    cluster: KubernetesCluster, kafka: KubernetesObject, pools: Sequence[KubernetesObject], declared: DeclaredCluster
) -> Iterator[Refusal]:
    """Yield the missing roles, and the settings that need more brokers. Without any pool, the size is unknown."""
    sizes = [pool.replicas for pool in pools_of(kafka, pools, uses_zookeeper=declared.uses_zookeeper)]
    if not sizes or None in sizes:
        return
    refusals = [*_missing_roles(kafka, declared)] or [*_too_few_brokers(kafka, declared)]
    if refusals and not may_have_other_pools(cluster, kafka):
        yield from refusals


def _missing_roles(kafka: KubernetesObject, declared: DeclaredCluster) -> Iterator[Refusal]:
    has_role = {
        "broker": any(member.is_broker for member in declared.members),
        "controller": declared.uses_zookeeper or any(member.is_controller for member in declared.members),
    }
    for role, is_present in has_role.items():
        if not is_present:
            advice = f"add such a pool with the label `{CLUSTER_LABEL}: {kafka.name.value}`, in the cluster's namespace"
            yield Refusal(kafka.name, phrase("pool-role-missing", role=role), advice)
            return


def _too_few_brokers(kafka: KubernetesObject, declared: DeclaredCluster) -> Iterator[Refusal]:
    spec, brokers = table_at(kafka.body, "spec"), sum(member.is_broker for member in declared.members)
    for key in _FACTORS:
        value = declared.settings.get(key)
        if value and (needed := number(value.value) or 0) > brokers:
            why = phrase("field-exceeds-brokers", field=key, needed=needed, brokers=brokers)
            yield Refusal(value, why, f"add brokers, or lower it to {brokers}")
    if isinstance(spec.get("cruiseControl"), Table) and brokers == 1:
        why = phrase("field-exceeds-brokers", field="cruiseControl", needed=2, brokers=brokers)
        yield Refusal(spec.at["cruiseControl"], why, "add a broker, or remove `cruiseControl`")


def _authorisation_refusals(spec: Table) -> Iterator[Refusal]:
    logins = [text_at(listener, "authentication", "type") for listener in tables_at(spec, "listeners")]
    may_have_oauth = not logins or any(login == "oauth" or is_placeholder(login) for login in logins)
    if text_at(spec, "authorization", "type") == "keycloak" and not may_have_oauth:
        why = phrase("field-needs", field="authorization.type: keycloak", other="authentication.type: oauth")
        yield Refusal(spec.at["authorization"], why, "add a listener with OAuth authentication")


def _pool_refusals(spec: Table) -> Iterator[Refusal]:
    if spec.get("roles") == []:
        yield missing(spec.at["roles"], "roles", "list `broker`, `controller` or both")
    yield from _storage_refusals(spec)


def _storage_refusals(spec: Table) -> Iterator[Refusal]:
    storage = table_at(spec, "storage")
    is_jbod = text_at(storage, "type") == "jbod"
    if is_jbod and (lacks(storage, "volumes") or storage.get("volumes") == []):
        yield missing(storage.at["type"], "volumes")
    volumes = tables_at(storage, "volumes") if is_jbod else [storage]
    for volume in volumes:
        kind = stated(volume, "type")
        if kind and kind.value == "persistent-claim" and lacks(volume, "size"):
            yield missing(kind, "size")
        if kind and is_jbod and lacks(volume, "id"):
            yield missing(kind, "id")


def namesake_files(cluster: KubernetesCluster, kafka: KubernetesObject) -> tuple[str, ...]:
    """Return the files of other projects that define a cluster with the same name. A patch does not count."""
    return tuple(
        other.file
        for other in listed_elsewhere(cluster, "Kafka", GROUP)
        if other.name.value == kafka.name.value and "listeners" in table_at(other.body, "spec", "kafka")
    )


def may_have_other_pools(cluster: KubernetesCluster, kafka: KubernetesObject) -> bool:
    """Return whether a template, a remote base or another project may add a node pool to a cluster."""
    pools = cluster.of_kind("KafkaNodePool", group=GROUP)
    if cluster.project.problems or any(is_placeholder(cluster_name(pool)) or not is_final(pool) for pool in pools):
        return True
    names, namesakes = {pool.name.value for pool in pools}, namesake_files(cluster, kafka)
    for other in listed_elsewhere(cluster, "KafkaNodePool", GROUP):
        is_version = other.name.value in names
        is_foreign = any(nearness(other.file, file) > nearness(other.file, kafka.file) for file in namesakes)
        if (_label(other) in ("", kafka.name.value) or is_placeholder(_label(other))) and not (
            is_version or is_foreign
        ):
            return True
    return False


def pool_clashes(cluster: KubernetesCluster, kafka: KubernetesObject) -> Iterator[Problem]:
    """Yield an error for each node pool whose name a second cluster in the same folder and namespace uses.

    The clusters could be alternatives, so one file must define both or dial both. Only the later pool is reported.
    """
    if is_built(cluster) or not is_final(kafka):
        return
    inventory, name = inventory_of(cluster), kafka.name.value
    files = (file for file in inventory.files("KafkaNodePool", GROUP) if folder_of(file) == folder_of(kafka.file))
    firsts: dict[tuple[str, str], ListedObject] = {}
    for pool in (pool for file in sorted(files) for pool in inventory.objects(file, "KafkaNodePool")):
        namespace = text_at(pool.body, "metadata", "namespace")
        first = firsts.setdefault((namespace, pool.name.value), pool)
        other = _label(first)
        if _label(pool) != name or other in ("", name) or is_placeholder(f"{namespace} {pool.name.value} {other}"):
            continue
        if first.file == pool.file or _are_dialled_together(cluster, (name, other), namespace):
            yield Problem(
                "MOM813",
                pool.name.span,
                phrase("node-pool-name-taken", cluster=name, other=other, name=pool.name.value),
                "rename the pool of the cluster that does not run yet; a renamed pool gets new, empty volumes",
                related=(Related(first.file, first.name.span, "the other pool"),),
                file=pool.file,
            )


def _are_dialled_together(cluster: KubernetesCluster, names: tuple[str, str], namespace: str) -> bool:
    """Return whether one document, such as a mirror, finds both clusters in one namespace."""
    suffix = rf"(?:\.{re.escape(namespace)}(?:\.svc[\w.]*)?)?" if namespace else ""
    addresses = [re.compile(rf"(?m)^[^#\n]*(?<![\w-]){re.escape(name)}-kafka-bootstrap{suffix}:") for name in names]
    repository = inventory_of(cluster).repository
    texts = (repository.source(file).text.text for file in repository.having(b"-kafka-bootstrap"))
    documents = (document for text in texts for document in text.split("\n---"))
    return any(all(address.search(document) for address in addresses) for document in documents)


def _label(pool: ListedObject) -> str:
    return text_at(pool.body, "metadata", "labels", CLUSTER_LABEL)
