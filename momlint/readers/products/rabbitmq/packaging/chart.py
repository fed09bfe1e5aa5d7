"""Derives the workload of Bitnami's RabbitMQ chart from a release's values.

The chart mounts a whole configuration, so its image adds no defaults. The workload therefore runs the official image
with the same settings, plugins and default user.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.readers.formats.kubernetes.charts.values import ChartValues
from momlint.readers.formats.kubernetes.charts.workloads import ChartOutput, ChartService, ChartWorkload
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.kubernetes.model.objects import strings, tables
from momlint.readers.products import bitnami_charts
from momlint.readers.products.bitnami_placement import BitnamiPlacement
from momlint.readers.products.rabbitmq.nodes.node_config import PLUGINS_FILE
from momlint.readers.products.rabbitmq.nodes.node_data import DATA_FOLDER
from momlint.source.generated import TextBuilder
from momlint.source.values import Scalar, Table

DEFAULTS: Final = {
    "auth.username": "user",
    "auth.tls.enabled": "false",
    "auth.tls.failIfNoPeerCert": "true",
    "auth.tls.sslOptionsVerify": "verify_peer",
    "clusterDomain": "cluster.local",
    "clustering.enabled": "true",
    "clustering.partitionHandling": "autoheal",
    "containerPorts.amqp": "5672",
    "containerPorts.amqpTls": "5671",
    "containerPorts.dist": "25672",
    "containerPorts.epmd": "4369",
    "containerPorts.manager": "15672",
    "extraPlugins": "rabbitmq_auth_backend_ldap",
    "loadDefinition.file": "/app/load_definition.json",
    "persistence.enabled": "true",
    "plugins": "rabbitmq_management rabbitmq_peer_discovery_k8s",
    "podAntiAffinityPreset": "soft",
    "replicaCount": "1",
    "service.managerPortEnabled": "true",
    "service.portEnabled": "true",
    "service.ports.amqp": "5672",
    "service.ports.amqpTls": "5671",
    "service.ports.manager": "15672",
}
#: These change the configuration in other ways, or run programs that may declare users and links.
_UNREAD: Final = (
    "configurationExistingSecret", "extraConfigurationExistingSecret", "advancedConfigurationExistingSecret",
    "configuration", "command", "args", "lifecycleHooks.postStart", "initScripts", "initScriptsCM", "initScriptsSecret",
    "sidecars", "extraEnvVarsCM", "extraEnvVarsSecret", "auth.enableLoopbackUser",
)  # fmt: skip
#: The first major version in which every release applies ``servicenameOverride``.
_RENAMES_HEADLESS_SERVICE: Final = 12
#: The name of the container port for each key of ``containerPorts`` and ``service.ports``.
_PORT_NAMES: Final = {"amqp": "amqp", "amqpTls": "amqp-tls", "manager": "stats"}
#: The variables of Bitnami's image that change a user, a virtual host, a listener or a file's path.
_CHANGING_VARIABLE: Final = re.compile(r"RABBITMQ_\w*(?:USER|PASS|VHOST|PORT|SSL|LDAP|PLUGINS|DEFINITIONS|CONF)")


def derive(values: ChartValues) -> ChartOutput:
    """Return the StatefulSet, the Service and the extra Secrets. Raise `Invalid` if the values do not show them."""
    bitnami_charts.reject_unread(values)
    values.reject(*_UNREAD)
    if values.major < _RENAMES_HEADLESS_SERVICE:
        values.reject("servicenameOverride")
    at, name = values.chart, bitnami_charts.full_name(values)
    files: dict[str, Scalar | TextBuilder] = {
        "/etc/rabbitmq/rabbitmq.conf": _configuration(values),
        PLUGINS_FILE: _plugins(values),
    }
    if values.scalar("advancedConfiguration").value:
        files["/etc/rabbitmq/advanced.config"] = values.filled(values.scalar("advancedConfiguration"))
    ports = {port_name: values.number(f"containerPorts.{key}") for key, port_name in _PORT_NAMES.items()}
    for port in tables(values.stated, "extraContainerPorts"):
        if port.string("containerPort").isdecimal():
            ports[port.string("name")] = int(port.string("containerPort"))
    volumes, mounts = tables(values.stated, "extraVolumes"), tables(values.stated, "extraVolumeMounts")
    if values.is_on("loadDefinition.enabled") and values.scalar("loadDefinition.existingSecret").value:
        secret = values.filled(values.scalar("loadDefinition.existingSecret"))
        volumes.append(build(secret, name="load-definition", secret=build(secret, secretName=secret)))
        mounts.append(build(secret, name="load-definition", mountPath="/app"))
    selector = bitnami_charts.selector_labels(values)
    placement = BitnamiPlacement(
        values=values, prefix="", selector=selector, has_budget_since=(14, 4), old_limit="minAvailable"
    )
    workload = ChartWorkload(
        name=name,
        subdomain=f"{name}-{values.text('servicenameOverride') or 'headless'}",
        replicas=values.number("replicaCount"),
        labels=bitnami_charts.pod_labels(values, "podLabels"),
        image=f"rabbitmq:{bitnami_charts.broker_version(values)}",
        ports=ports,
        data_folder=values.scalar("persistence.enabled").with_value(DATA_FOLDER),
        is_persistent=values.is_on("persistence.enabled"),
        pod_sets=placement.pod_sets,
        container=build(at, env=[*_variables(values)], volumeMounts=[*mounts]),
        volumes=volumes,
        files=files,
    )
    service = ChartService(name, selector, [*_service_ports(values)], values.table("service"))
    admitted = (values.number(f"containerPorts.{key}") for key in (*_PORT_NAMES, "dist", "epmd"))
    policies = bitnami_charts.network_policies(values, admitted, since=(12, 9))
    return ChartOutput(values.text("namespaceOverride"), [workload], [service], _extra_secrets(values), policies)


def _service_ports(values: ChartValues) -> Iterator[Table]:
    has_tls = values.is_on("auth.tls.enabled")
    switches = {
        "amqp": values.is_on("service.portEnabled") or not has_tls,
        "amqpTls": has_tls,
        "manager": values.is_on("service.managerPortEnabled"),
    }
    yield from (bitnami_charts.service_port(values, key, _PORT_NAMES[key]) for key in switches if switches[key])
    yield from tables(values.table("service"), "extraPorts")


def _configuration(values: ChartValues) -> TextBuilder:
    """Return the lines of ``rabbitmq.conf`` that decide the listeners, the users and the cluster."""
    text = TextBuilder(values.chart)

    def add(key: str, path: str) -> None:
        value = values.scalar(path)
        text.add(f"{key} = {value.value}\n", value)

    add("default_user", "auth.username")
    if values.is_on("clustering.enabled"):
        text.add("cluster_formation.peer_discovery_backend = rabbit_peer_discovery_k8s\n", values.chart)
        add("cluster_partition_handling", "clustering.partitionHandling")
    if values.is_on("loadDefinition.enabled"):
        add("load_definitions", "loadDefinition.file")
        add("cluster_formation.target_cluster_size_hint", "replicaCount")
    text.copy(values.filled(values.scalar("extraConfiguration")))
    text.add("\n")
    if values.is_on("auth.tls.enabled"):
        add("listeners.ssl.default", "service.ports.amqpTls")
        add("ssl_options.verify", "auth.tls.sslOptionsVerify")
        add("ssl_options.fail_if_no_peer_cert", "auth.tls.failIfNoPeerCert")
    if values.is_on("ldap.enabled"):
        text.add("auth_backends.1 = ldap\nauth_backends.2 = internal\n", values.scalar("ldap.enabled"))
    return text


def _plugins(values: ChartValues) -> TextBuilder:
    names = re.findall(r"[^,;\s]+", f"{values.text('plugins')} {values.text('extraPlugins')}")
    if values.is_on("metrics.enabled"):
        names.append("rabbitmq_prometheus")
    text = TextBuilder(values.scalar("extraPlugins"))
    text.add(f"[{','.join(names)}].\n")
    return text


def _variables(values: ChartValues) -> Iterator[Table]:
    at, extra = values.chart, tables(values.stated, "extraEnvVars")
    if any(_CHANGING_VARIABLE.match(variable.string("name")) for variable in extra):
        raise values.unread("extraEnvVars")
    password = values.scalar("auth.password")
    if re.search(r"(?m)^\s*default_(?:user|pass)\b", values.scalar("extraConfiguration").value):
        password = at.with_value("")  # The image may or may not replace that password after the first start.
    elif values.scalar("auth.existingPasswordSecret").value:
        key = values.text("auth.existingSecretPasswordKey") or "rabbitmq-password"
        password = values.secret("auth.existingPasswordSecret", key)
    yield build(at, name="RABBITMQ_DEFAULT_PASS", value=bitnami_charts.password_or_unknown(password))
    yield build(at, name="RABBITMQ_ERLANG_COOKIE", value="${cookie}")
    yield from extra


def _extra_secrets(values: ChartValues) -> dict[str, dict[str, Scalar]]:
    prefix = f"{values.release}-" if values.is_on("extraSecretsPrependReleaseName") else ""
    secrets = values.table("extraSecrets")
    return {
        prefix + name: {key: values.filled(content) for key, content in strings(secrets.table(name)).items()}
        for name in secrets
    }
