"""Derives the workloads and Services of Bitnami's Kafka chart from a release's values.

The chart has a StatefulSet for each *pool*: ``controller``, whose servers are brokers too by default, and ``broker``.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.readers.formats.containers import MAX_NAMED_REPLICAS, ApiRequest
from momlint.readers.formats.kubernetes.charts.values import ChartValues
from momlint.readers.formats.kubernetes.charts.workloads import ChartOutput, ChartService, ChartWorkload
from momlint.readers.formats.kubernetes.model.mappings import build, is_on
from momlint.readers.formats.kubernetes.model.objects import strings, tables
from momlint.readers.formats.kubernetes.model.workloads import POD_NAME
from momlint.readers.products import bitnami_charts
from momlint.readers.products.bitnami_charts import BitnamiPlacement
from momlint.readers.products.kafka.model.declared import DeclaredTopic, topic_request
from momlint.readers.products.kafka.packaging.chart_settings import KRAFT_ONLY, PoolSettings, pool_names
from momlint.readers.products.kafka.packaging.topic_api import unknown_topic
from momlint.source.values import Scalar, Table

DEFAULTS: Final = {
    "broker.persistence.enabled": "true",
    "broker.persistence.size": "8Gi",
    "broker.podAntiAffinityPreset": "soft",
    "broker.podManagementPolicy": "Parallel",
    "broker.replicaCount": "0",
    "clusterDomain": "cluster.local",
    "controller.persistence.enabled": "true",
    "controller.persistence.size": "8Gi",
    "controller.podAntiAffinityPreset": "soft",
    "controller.podManagementPolicy": "Parallel",
    "controller.replicaCount": "3",
    "externalAccess.broker.service.ports.external": "9094",
    "externalAccess.controller.service.ports.external": "9094",
    "kraft.enabled": "true",
    "listeners.client.containerPort": "9092",
    "listeners.client.name": "CLIENT",
    "listeners.client.protocol": "SASL_PLAINTEXT",
    "listeners.controller.containerPort": "9093",
    "listeners.controller.name": "CONTROLLER",
    "listeners.controller.protocol": "SASL_PLAINTEXT",
    "listeners.external.containerPort": "9095",
    "listeners.external.name": "EXTERNAL",
    "listeners.external.protocol": "SASL_PLAINTEXT",
    "listeners.interbroker.containerPort": "9094",
    "listeners.interbroker.name": "INTERNAL",
    "listeners.interbroker.protocol": "SASL_PLAINTEXT",
    "provisioning.numPartitions": "1",
    "provisioning.replicationFactor": "1",
    "sasl.enabledMechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "sasl.interbroker.user": "inter_broker_user",
    "service.ports.client": "9092",
    "service.ports.external": "9095",
    "tls.sslClientAuth": "required",
}
#: The first versions in which every release behaves as described here.
_NAMES_EXTERNAL_BY_POOL: Final = 27
_BINDS_EXTRA_LISTENERS: Final = 30
_ADMITS_EXTRA_LISTENERS: Final = (32, 1)
_COMPONENT: Final = "app.kubernetes.io/component"
_COMPONENTS: Final = {"controller": "controller-eligible", "broker": "broker"}
#: These replace or extend the configuration in a way that the values do not show, for all pools or for one.
_UNREAD: Final = (
    "config", "existingConfigmap", "existingSecretConfig", "extraInit", "command", "args", "sidecars", "hostNetwork",
    "autoscaling.enabled", "autoscaling.hpa.enabled", "zookeeperMigrationMode",
)  # fmt: skip
_PROVISIONING_CODE: Final = ("command", "args", "preScript", "postScript", "extraProvisioningCommands")


def derive(values: ChartValues) -> ChartOutput:
    """Return the StatefulSets and Services. Raise `Invalid` if the values do not show them."""
    bitnami_charts.reject_unread(values)
    values.reject(*(prefix + path for prefix in ("", "controller.", "broker.") for path in _UNREAD))
    pools = [settings for pool in _COMPONENTS if (settings := PoolSettings(values, pool)).replicas]
    if values.major < KRAFT_ONLY:
        _validate(values, pools)
    if not any(pool.is_broker for pool in pools):
        raise values.unread("broker.replicaCount")
    if values.major < _BINDS_EXTRA_LISTENERS and not values.is_on("listeners.overrideListeners"):
        values.reject("listeners.extraListeners")
    if values.major < _NAMES_EXTERNAL_BY_POOL and values.number("broker.replicaCount"):
        values.reject("externalAccess.enabled")
    selector = bitnami_charts.selector_labels(values)
    if not all(pool.is_broker for pool in pools):
        selector[_COMPONENT] = "broker"
    ports = [bitnami_charts.service_port(values, "client", "client"), *tables(values.table("service"), "extraPorts")]
    external: list[ChartService] = []
    if values.is_on("externalAccess.enabled"):
        ports.append(bitnami_charts.service_port(values, "external", "external"))
        external += (service for pool in pools if pool.is_broker for service in _external_services(values, pool))
    main = ChartService(bitnami_charts.full_name(values), selector, ports, values.table("service"))
    return ChartOutput(
        namespace=values.text("namespaceOverride"),
        workloads=[_workload(values, pool) for pool in pools],
        services=[main, *external],
        policies=bitnami_charts.network_policies(values, _admitted_ports(values, pools), since=(28,)),
    )


def _validate(values: ChartValues, pools: list[PoolSettings]) -> None:
    """Raise `Invalid` for the common mistakes that ``kafka.validateValues`` refuses."""
    has_kraft, controllers = values.is_on("kraft.enabled"), values.number("controller.replicaCount")
    has_zookeeper = values.is_on("zookeeper.enabled") or values.may_be_on("externalZookeeper.servers")
    if has_kraft and has_zookeeper:
        raise values.refusal("ZooKeeper unless `kraft.enabled` is false")
    if not has_kraft and not has_zookeeper:
        raise values.refusal("Kafka without `kraft.enabled` or ZooKeeper")
    if has_zookeeper and controllers:
        raise values.refusal("ZooKeeper unless `controller.replicaCount` is 0")
    if has_kraft and not controllers and not values.may_be_on("kraft.controllerQuorumVoters"):
        raise values.refusal("KRaft without controllers")
    discovers = values.is_on("externalAccess.enabled") and values.is_on("externalAccess.autoDiscovery.enabled")
    if discovers and not values.may_be_on("rbac.create"):
        raise values.refusal("`externalAccess.autoDiscovery` without `rbac.create`")
    protocols = {listener.protocol.value.upper() for pool in pools for listener in pool.listeners}
    has_certificates = values.may_be_on("tls.existingSecret") or values.may_be_on("tls.autoGenerated")
    if protocols & {"SSL", "SASL_SSL"} and not has_certificates:
        raise values.refusal("a TLS listener without `tls.existingSecret` or `tls.autoGenerated`")


def _admitted_ports(values: ChartValues, pools: list[PoolSettings]) -> Iterator[int]:
    """Yield the ports in the chart's NetworkPolicy."""
    admits_extra = values.is_at_least(_ADMITS_EXTRA_LISTENERS) is not False
    for listener in (listener for pool in pools for listener in pool.listeners):
        if admits_extra or listener.port_name in ("client", "interbroker", "controller", "external"):
            yield int(listener.port.value)


def _workload(values: ChartValues, pool: PoolSettings) -> ChartWorkload:
    name, subdomain = pool_names(values, pool.name)
    own_labels = {_COMPONENT: _COMPONENTS[pool.name], "app.kubernetes.io/part-of": "kafka"}
    persistence = f"{pool.name}.persistence.enabled"
    placement = BitnamiPlacement(
        values=values,
        prefix=f"{pool.name}.",
        selector=bitnami_charts.selector_labels(values) | own_labels,
        has_budget_since=(29, 1, 2),
        old_limit="maxUnavailable",
        has_topology_key_since=(32, 2),
    )
    return ChartWorkload(
        name=name,
        subdomain=subdomain,
        replicas=pool.replicas,
        labels=bitnami_charts.pod_labels(values, f"{pool.name}.podLabels") | own_labels,
        image=f"bitnami/kafka:{bitnami_charts.broker_version(values)}",
        ports={listener.port_name: int(listener.port.value) for listener in pool.listeners},
        data_folder=values.scalar(persistence).with_value("/bitnami/kafka"),
        is_persistent=values.is_on(persistence),
        pod_sets=placement.pod_sets,
        declared=pool.server(),
        fixed_values=bitnami_charts.fixed_values(values, f"{pool.name}."),
        requests=[*_topics(values)] if values.is_on("provisioning.enabled") else [],
    )


def _topics(values: ChartValues) -> Iterator[ApiRequest]:
    """Yield the topics that the provisioning job creates. Its other commands may create or change any topic."""
    if any(values.is_on(f"provisioning.{key}") for key in _PROVISIONING_CODE):
        yield unknown_topic(values.chart)
        return

    def count(entry: Table, key: str, default_path: str) -> Scalar | None:
        return entry.scalar(key) if is_on(entry, key) else values.scalar(default_path)

    for entry in tables(values.table("provisioning"), "topics"):
        topic = DeclaredTopic(
            name=entry.scalar("name") or values.chart.with_value("${topic}"),
            partitions=count(entry, "partitions", "provisioning.numPartitions"),
            replication_factor=count(entry, "replicationFactor", "provisioning.replicationFactor"),
            configs=strings(entry.table("config")),
        )
        yield topic_request(topic)


def _external_services(values: ChartValues, pool: PoolSettings) -> Iterator[ChartService]:
    """Yield the Service of each pod. Their outer addresses are not derived."""
    name, _ = pool_names(values, pool.name)
    port = values.scalar(f"externalAccess.{pool.name}.service.ports.external")
    for ordinal in range(min(pool.replicas, MAX_NAMED_REPLICAS)):
        yield ChartService(
            name=bitnami_charts.shortened(f"{name}-{ordinal}-external"),
            selector={POD_NAME: f"{name}-{ordinal}"},
            ports=[build(port, port=port, targetPort="external")],
            options=Table(),
        )
