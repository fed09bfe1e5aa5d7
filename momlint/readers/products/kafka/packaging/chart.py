"""Derives the workloads and Services of Bitnami's Kafka chart from a release's values.

The chart has a StatefulSet for each *pool*: ``controller``, whose servers are brokers too by default, and ``broker``.
`PoolSettings` derives the listeners and users in a pool's ``server.properties``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple

from momlint.readers.formats.containers import MAX_NAMED_REPLICAS, ApiRequest
from momlint.readers.formats.kubernetes.charts.adapters import ChartOutput, ChartService, ChartValues, ChartWorkload
from momlint.readers.formats.kubernetes.model.mappings import build, is_on
from momlint.readers.formats.kubernetes.model.objects import strings, tables
from momlint.readers.formats.kubernetes.model.workloads import POD_NAME
from momlint.readers.products import bitnami_charts
from momlint.readers.products.bitnami_charts import BitnamiPlacement
from momlint.readers.products.kafka.model.declared import DeclaredTopic, topic_request
from momlint.readers.products.kafka.model.servers import (
    ADVERTISED,
    CONTROLLER_NAMES,
    CONTROLLERS,
    INTER_BROKER_NAME,
    LISTENERS,
    MECHANISMS,
    PROTOCOL_MAP,
    RACK,
    ROLES,
    ZOOKEEPER,
    ChartServer,
)
from momlint.readers.products.kafka.packaging.topic_api import unknown_topic
from momlint.readers.products.properties_syntax import read_properties
from momlint.source.decoding import Text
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

#: This version drops ZooKeeper, and replaces ``extraConfig`` with ``overrideConfiguration``.
KRAFT_ONLY: Final = 32
#: The chart's init container replaces this text with the name of the pod.
_OWN_HOST: Final = "advertised-address-placeholder"
_VARIABLE_PREFIX: Final = "KAFKA_CFG_"
_UNKNOWN: Final = "${value}"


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


class ChartListener(NamedTuple):
    """An entry of the value ``listeners``. `port_name` is the name of its container port."""

    port_name: str
    name: str
    port: Scalar
    protocol: Scalar
    client_auth: Scalar


def pool_names(values: ChartValues, pool: str) -> tuple[str, str]:
    """Return the names of a pool's StatefulSet and headless Service."""
    name = f"{bitnami_charts.full_name(values)}-{pool}"
    return bitnami_charts.shortened(name), bitnami_charts.shortened(f"{name}-headless")


class PoolSettings:
    """The servers of the pool ``controller`` or ``broker``. Methods raise `Invalid` for a value that is unknown."""

    def __init__(self, values: ChartValues, name: str) -> None:
        self._values, self.name = values, name
        self._has_kraft = values.major >= KRAFT_ONLY or values.is_on("kraft.enabled")
        self.replicas = values.number(f"{name}.replicaCount") if self._has_kraft or name == "broker" else 0
        self.is_broker = name == "broker" or not values.is_on("controller.controllerOnly")

    @cached_property
    def listeners(self) -> list[ChartListener]:
        """Return the listeners that the servers bind."""
        values = self._values
        keys = ["client", "interbroker"] if self.is_broker else []
        if self.is_broker and values.is_on("externalAccess.enabled"):
            keys.append("external")
        if self.name == "controller":
            keys.append("controller")
        listeners = [_listener(values, f"listeners.{key}.", key) for key in keys]
        if self.is_broker:
            for entry in tables(values.table("listeners"), "extraListeners"):
                listeners.append(_listener(replace(values, stated=entry), "", entry.string("name").lower()))
        return listeners

    def server(self) -> ChartServer:
        """Return the settings of the servers."""
        values = self._values
        settings = dict((*self._cluster(), *self._addresses(), *self._security(), *self._overrides()))
        if "authorizer.class.name" in settings:
            settings["authorizer.class.name"] = values.chart.with_value(_UNKNOWN)  # No value lists the ACLs.
        if values.is_on("brokerRackAssignment") or values.is_on("brokerRackAwareness.enabled"):
            settings[RACK] = values.chart.with_value(_UNKNOWN)  # Each pod asks its cloud provider.
        has_hidden = any(map(values.is_on, self._paths("extraEnvVarsCM", "extraEnvVarsSecret", "initContainers")))
        return ChartServer(
            settings={key: value.sourced() for key, value in settings.items()},
            scram_users={user: password.value for user, password in self._clients.items() if not password.unset},
            has_other_settings=has_hidden or any("$" in key for key in settings),
        )

    def _paths(self, *keys: str) -> list[str]:
        """Return the paths of some values for all pools and for this one, in rising precedence."""
        return [path for key in keys for path in (key, f"{self.name}.{key}")]

    def _host(self, pool: str, ordinal: int) -> str:
        name, subdomain = pool_names(self._values, pool)
        namespace = self._values.text("namespaceOverride") or self._values.namespace
        return f"{name}-{ordinal}.{subdomain}.{namespace}.svc.{self._values.text('clusterDomain')}"

    def _at(self, parts: Iterable[Scalar]) -> Scalar:
        """Locate a setting at the first of its parts that is not a default."""
        chart = self._values.chart
        return next(
            (part for part in parts if (part.source.file, part.start) != (chart.source.file, chart.start)), chart
        )

    def _cluster(self) -> Iterator[tuple[str, Scalar]]:
        values, at = self._values, self._values.chart
        yield "log.dir", at.with_value("/bitnami/kafka/data")
        if not self._has_kraft:
            yield ZOOKEEPER, at.with_value(_UNKNOWN)
            return
        roles = dict.fromkeys([self.name, "broker"] if self.is_broker else [self.name])
        yield ROLES, at.with_value(",".join(roles))
        yield CONTROLLER_NAMES, values.scalar("listeners.controller.name")
        port = values.number("listeners.controller.containerPort")
        ordinals = range(min(values.number("controller.replicaCount"), MAX_NAMED_REPLICAS))
        yield (
            CONTROLLERS,
            at.with_value(",".join(f"{self._host('controller', ordinal)}:{port}" for ordinal in ordinals)),
        )

    def _addresses(self) -> Iterator[tuple[str, Scalar]]:
        values, listeners = self._values, self.listeners

        def setting(override: str, at: Scalar, items: Iterable[str]) -> Scalar:
            stated = values.scalar(f"listeners.{override}")
            return stated if stated.value else at.with_value(",".join(items))

        ports_at = self._at(listener.port for listener in listeners)
        bound = (f"{listener.name}://:{listener.port.value}" for listener in listeners)
        yield LISTENERS, setting("overrideListeners", ports_at, bound)
        protocols = (f"{listener.name}:{listener.protocol.value}" for listener in listeners)
        yield PROTOCOL_MAP, setting("securityProtocolMap", listeners[0].protocol, protocols)
        if not self.is_broker:
            return
        yield INTER_BROKER_NAME, values.scalar("listeners.interbroker.name")
        inner = (listener for listener in listeners if listener.port_name not in ("controller", "external"))
        addresses = (f"{listener.name}://{_OWN_HOST}:{listener.port.value}" for listener in inner)
        advertised = setting("advertisedListeners", ports_at, addresses)
        items = [advertised.value.replace(_OWN_HOST, self._host(self.name, 0))]
        items += (f"{listener.name}://{_UNKNOWN}" for listener in listeners if listener.port_name == "external")
        yield ADVERTISED, advertised.with_value(",".join(items))

    @cached_property
    def _clients(self) -> dict[str, Scalar]:
        """Return the password of each user for clients."""
        values, client = self._values, self._values.table("sasl.client")
        users = [user.value for user in client.scalars("users")] if "users" in client else ["user1"]
        stated = client.scalars("passwords")
        if values.scalar("sasl.existingSecret").value:
            stated = [values.secret("sasl.existingSecret", "client-passwords")]
        passwords = [entry.with_value(part) for entry in stated for part in entry.value.split(",")]
        passwords += [values.chart.with_value("")] * len(users)
        return dict(zip(users, map(bitnami_charts.password_or_unknown, passwords), strict=False))

    def _security(self) -> Iterator[tuple[str, Scalar]]:
        values = self._values
        mechanisms = values.scalar("sasl.enabledMechanisms")
        yield MECHANISMS, mechanisms.with_value(mechanisms.value.upper())
        yield "ssl.client.auth", values.scalar("tls.sslClientAuth")
        users_at = self._at(values.table("sasl.client").scalars("users"))
        for listener in self.listeners:
            prefix = f"listener.name.{listener.name.lower()}"
            if listener.client_auth.value:
                yield f"{prefix}.ssl.client.auth", listener.client_auth
            if "SASL" in listener.protocol.value and listener.port_name != "controller":
                logins = {user: password.value for user, password in self._clients.items()}
                if listener.port_name == "interbroker":
                    logins[values.scalar("sasl.interbroker.user").value] = _UNKNOWN
                options = " ".join(f'user_{user}="{password}"' for user, password in logins.items())
                yield f"{prefix}.plain.sasl.jaas.config", users_at.with_value(f"PlainLoginModule required {options};")

    def _overrides(self) -> Iterator[tuple[str, Scalar]]:
        values = self._values
        is_current = values.major >= KRAFT_ONLY
        keys = ("overrideConfiguration",) if is_current else ("extraConfig", "extraConfigYaml")
        for path in self._paths(*keys, "secretConfig"):
            stated = values.get(path)
            if isinstance(stated, Scalar) and not path.endswith("overrideConfiguration"):
                for key, value in read_properties(Text(values.filled(stated).value)):
                    yield key.text, stated.with_value(value.text)
            else:
                table = values.document(path)
                for name, entry in table.items():
                    yield (
                        name,
                        values.filled(entry) if isinstance(entry, Scalar) else table.at[name].with_value(_UNKNOWN),
                    )
        # Whether such a variable overrides the mounted file depends on the build of the image.
        for variable in (*tables(values.stated, "extraEnvVars"), *tables(values.table(self.name), "extraEnvVars")):
            if variable.string("name").startswith(_VARIABLE_PREFIX):
                overridden = variable.string("name").removeprefix(_VARIABLE_PREFIX).lower().replace("_", ".")
                yield overridden, variable.at["name"].with_value(_UNKNOWN)


def _listener(values: ChartValues, prefix: str, port_name: str) -> ChartListener:
    port, protocol = f"{prefix}containerPort", f"{prefix}protocol"
    return ChartListener(
        port_name=port_name,
        name=values.text(f"{prefix}name").upper(),
        port=values.scalar(port).with_value(str(values.number(port))),
        protocol=values.scalar(protocol).with_value(values.text(protocol).upper()),
        client_auth=values.scalar(f"{prefix}sslClientAuth"),
    )
