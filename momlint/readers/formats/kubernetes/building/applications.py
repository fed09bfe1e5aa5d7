"""Adds the workloads that neither start nor configure a broker, and KEDA's scalers, to a project.

These *applications* are added after the brokers, so they change neither the names nor the grouping of brokers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from momlint.readers.formats.kubernetes import CONFIG_KINDS, SCALERS, WORKLOADS
from momlint.readers.formats.kubernetes.addresses.networks import connect
from momlint.readers.formats.kubernetes.building.assembly import name_services
from momlint.readers.formats.kubernetes.building.scalers import read_scaler
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.discovery.unread_workloads import CHANGED, Cause, invalid, unread_object
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.workloads import pods_of, replica_count
from momlint.readers.formats.kubernetes.parsing import app_template
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES, references
from momlint.readers.formats.kubernetes.pods.containers import start
from momlint.readers.formats.model import Project, Service, UnreadWorkload
from momlint.source.values import Invalid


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
