"""Reads KEDA's scalers, with the values that their triggers take from other objects."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.readers.formats.kubernetes import AUTHENTICATIONS
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables, unknown
from momlint.readers.formats.kubernetes.model.workloads import pod_spec
from momlint.readers.formats.kubernetes.pods.environment import ContainerEnvironment
from momlint.readers.formats.model import Scaler, Trigger
from momlint.source.values import Scalar, Table

_FROM_VARIABLE: Final = "FromEnv"
#: The parts of an authentication that take parameters from an object of the cluster.
_STORES: Final = {"configMapTargetRef": "ConfigMap", "secretTargetRef": "Secret"}
#: The parts that list parameters from a vault, under the key ``secrets``.
_VAULTS: Final = ("hashiCorpVault", "azureKeyVault", "awsSecretManager", "gcpSecretManager")


def scaler_references(resource: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the kind and name of each object that a scaler or an authentication needs. May raise `Invalid`."""
    spec = resource.spec
    if resource.kind in AUTHENTICATIONS:
        yield from ((kind, entry.string("name")) for key, kind in _STORES.items() for entry in tables(spec, key))
        return
    yield _target(spec)
    yield from map(_authentication, tables(spec, "triggers"))
    for container in tables(_job_spec(spec), "containers"):
        sources = [*tables(container, "envFrom"), *(entry.table("valueFrom") for entry in tables(container, "env"))]
        for source in sources:
            for key in source.keys() - {"prefix"}:
                yield "Secret" if key.startswith("secret") else "ConfigMap", source.table(key).string("name")


def _target(spec: Table) -> tuple[str, str]:
    reference = spec.table("scaleTargetRef")
    return reference.string("kind") or "Deployment", reference.string("name")


def _authentication(trigger: Table) -> tuple[str, str]:
    reference = trigger.table("authenticationRef")
    return reference.string("kind") or AUTHENTICATIONS[0], reference.string("name")


def _job_spec(spec: Table) -> Table:
    return spec.table("jobTargetRef").table("template").table("spec")


def read_scaler(cluster: KubernetesCluster, scaler: KubernetesObject) -> Scaler:
    """Return a ``ScaledObject`` or ``ScaledJob`` with its triggers. May raise `Invalid`."""
    variables = _variables(cluster, scaler)
    triggers = [
        _trigger(cluster, scaler, type_, trigger, variables)
        for trigger in tables(scaler.spec, "triggers")
        if (type_ := trigger.scalar("type"))
    ]
    return Scaler(scaler.name.value, scaler.name, scaler.namespace, triggers)


def _variables(cluster: KubernetesCluster, scaler: KubernetesObject) -> dict[str, Scalar]:
    """Return the variables of the container that is scaled. By default, that is the first one."""
    spec = scaler.spec
    workload = cluster.find(*_target(spec), scaler.namespace)
    pod = _job_spec(spec) if workload is None else pod_spec(workload)
    name = spec.string("envSourceContainerName") or spec.table("scaleTargetRef").string("envSourceContainerName")
    for container in tables(pod, "containers"):
        if name in ("", container.string("name")):
            return ContainerEnvironment(cluster, Pod(workload or scaler, scaler.name.value, spec=pod), container).values
    return {}


def _trigger(
    cluster: KubernetesCluster, scaler: KubernetesObject, type_: Scalar, trigger: Table, variables: dict[str, Scalar]
) -> Trigger:
    written = {key: value for key, value in trigger.table("metadata").items() if isinstance(value, Scalar)}
    settings = {
        key.removesuffix(_FROM_VARIABLE): variables.get(name.value) or unknown(name, name.value)
        for key, name in written.items()
        if key.endswith(_FROM_VARIABLE)
    }
    settings |= {key: value for key, value in written.items() if not key.endswith(_FROM_VARIABLE)}
    authentication = cluster.find(*_authentication(trigger), scaler.namespace)
    if authentication is None:
        return Trigger(type_, settings)
    secrets = [entry.string("name") for entry in tables(authentication.spec, "secretTargetRef")]
    return Trigger(type_, settings | dict(_parameters(cluster, authentication, variables)), secrets)


def _parameters(
    cluster: KubernetesCluster, authentication: KubernetesObject, variables: dict[str, Scalar]
) -> Iterator[tuple[str, Scalar]]:
    """Yield the name and value of each trigger parameter that an authentication object supplies.

    A value comes from the environment `variables`, a ConfigMap or a Secret. A missing value, or a value in a vault, is
    unknown.
    """
    spec = authentication.spec
    entries = [(entry, variables.get(entry.string("name"))) for entry in tables(spec, "env")]
    for key, kind in _STORES.items():
        entries += [
            (entry, cluster.value(kind, entry.string("name"), authentication.namespace, entry.string("key")))
            for entry in tables(spec, key)
        ]
    entries += [(entry, None) for vault in _VAULTS for entry in tables(spec.table(vault), "secrets")]
    for entry, value in entries:
        if parameter := entry.scalar("parameter"):
            yield parameter.value, value or unknown(parameter, parameter.value)
