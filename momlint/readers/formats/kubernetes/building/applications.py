"""Adds the workloads that neither start nor configure a broker, and KEDA's scalers, to a project.

These *applications* are added after the brokers, so they change neither the names nor the grouping of brokers. A scaler
is read with the values that its triggers take from other objects.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.readers.formats.kubernetes import AUTHENTICATIONS, CONFIG_KINDS, SCALERS, WORKLOADS
from momlint.readers.formats.kubernetes.addresses.networks import connect
from momlint.readers.formats.kubernetes.building.assembly import name_services
from momlint.readers.formats.kubernetes.containers import ContainerEnvironment, start
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.discovery.unread_workloads import CHANGED, Cause, invalid, unread_object
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables, unknown
from momlint.readers.formats.kubernetes.model.workloads import pod_spec, pods_of, replica_count
from momlint.readers.formats.kubernetes.parsing import app_template
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES, references
from momlint.readers.formats.model import Project, Scaler, Service, Trigger, UnreadWorkload
from momlint.source.values import Invalid, Scalar, Table

_FROM_VARIABLE: Final = "FromEnv"
#: The parts of an authentication that take parameters from an object of the cluster.
_STORES: Final = {"configMapTargetRef": "ConfigMap", "secretTargetRef": "Secret"}
#: The parts that list parameters from a vault, under the key ``secrets``.
_VAULTS: Final = ("hashiCorpVault", "azureKeyVault", "awsSecretManager", "gcpSecretManager")


def add_applications(
    project: Project,
    resources: Sequence[KubernetesObject],
    repository: ManifestRepository,
    *,
    started: Collection[object] = (),
    supporting: Sequence[KubernetesObject] = (),
) -> None:
    """Add the containers and scalers of `resources`, or an unread workload for each that cannot be read.

    `started` has the `definition` of each workload that is already in a project. The `supporting` objects only supply
    values.
    """
    own = {resource.key: resource for resource in with_releases(resources, repository, project.unread)}.values()
    # Embedded texts are named after this file, because the applications of several variants may use one broker.
    embedding = Project(f"{project.file}#clients:{project.variant}", texts=project.texts, origins=project.origins)
    objects = [resource for resource in (*supporting, *own) if _is_known(resource)]
    cluster = KubernetesCluster(objects, embedding, repository.access, repository.variables, repository.products)
    config_objects = {
        (config_object.kind, config_object.name.value): config_object
        for config_object in (*supporting, *own)
        if config_object.kind in CONFIG_KINDS
    }

    def add_unread(resource: KubernetesObject, cause: Cause) -> None:
        used = filter(None, map(config_objects.get, references(resource)))
        project.unread += unread_object(resource, used, cause, repository.products)

    running: dict[Pod, Service] = {}
    stopped: list[Service] = []
    scalers = []
    for resource in own:
        if resource.kind not in (*WORKLOADS, *SCALERS) or resource.definition in started:
            continue
        try:
            if not (_is_known(resource) and resource.is_exact):
                add_unread(resource, CHANGED)
            elif resource.kind in SCALERS:
                scalers.append(read_scaler(cluster, resource))
            elif replica_count(resource.spec) == 0:
                for service in _containers(cluster, _with_one_replica(resource)).values():
                    service.container = service.container._replace(replicas=0)
                    stopped.append(service)
            else:
                running |= _containers(cluster, resource)
        except Invalid as error:
            add_unread(resource, invalid(error))
    name_services(running, (service.name for service in project.services))
    connect(cluster, running, ())
    project.services += running.values()
    project.objects = [*project.objects, *(resource for resource in own if resource.kind in ("Service", *WORKLOADS))]
    project.scalers, project.stopped = [*project.scalers, *scalers], [*project.stopped, *stopped]


def with_releases(
    resources: Iterable[KubernetesObject], repository: ManifestRepository, unread: list[UnreadWorkload]
) -> Iterator[KubernetesObject]:
    """Replace each release of the ``app-template`` chart with its objects. `unread` gets those that cannot be read."""
    for resource in resources:
        if resource.kind not in RELEASES:
            yield resource
            continue
        try:
            yield from app_template.expand(resource, repository.products, needs_broker=False)
        except Invalid as error:
            unread += unread_object(resource, (), Cause(str(error)), repository.products)


def _is_known(resource: KubernetesObject) -> bool:
    return not (resource.has_unapplied_patch or resource.has_unread_change)


def _containers(cluster: KubernetesCluster, workload: KubernetesObject) -> dict[Pod, Service]:
    """Return the containers of a workload's first pod, which stands for all. May raise `Invalid`."""
    services: dict[Pod, Service] = {}
    name = workload.name.value
    for pod in pods_of(workload, cluster.products, ()):
        if services and pod.main is None:
            break
        pod.name = name if pod.main is None else f"{name}-{pod.container.string('name')}"
        pod.is_application = True
        if pod.replica_of:
            pod.replicas = replica_count(workload.spec)
        services[pod] = start(cluster, pod).service
    return services


def _with_one_replica(workload: KubernetesObject) -> KubernetesObject:
    at = workload.name
    return replace(workload, body=merged(workload.body, build(at, spec=build(at, replicas="1"))))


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
