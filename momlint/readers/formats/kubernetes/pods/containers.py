"""Converts a pod's container to a `Service`."""

from __future__ import annotations

import re
from typing import NamedTuple

from momlint.readers.formats.compose.images import add_image
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles, ContainerPaths
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.readers.formats.kubernetes.model.workloads import is_sidecar
from momlint.readers.formats.kubernetes.parsing.fields import pod_gaps
from momlint.readers.formats.kubernetes.pods.environment import MAX_LINKED_SERVICES, ContainerEnvironment
from momlint.readers.formats.kubernetes.pods.storage import with_storage
from momlint.readers.formats.kubernetes.pods.volumes import Volumes
from momlint.readers.formats.kubernetes.policies.pods import identity_of
from momlint.readers.formats.model import Service, ServiceDefinition
from momlint.source.origin import Sourced
from momlint.source.values import Scalar, Table, walk

_SECRET_NAME = re.compile(r"secretName|secret(?:Key)?Ref/name|secret/name")


class Started(NamedTuple):
    """A service, and the ConfigMap and Secret values that it or its init containers get as files or variables."""

    service: Service
    files: dict[str, Scalar]
    variables: list[Scalar]


def start(cluster: KubernetesCluster, pod: Pod) -> Started:
    """Build the service of a container, without its network. May raise `Invalid`."""
    started = _container(cluster, pod, pod.container)
    service = started.service
    service.container = with_storage(service.container, pod)._replace(
        command=[word.sourced() for word in pod.command] or service.container.command,
        product=pod.product,
        config=pod.config,
        declared=pod.declared,
        requests=pod.requests,
        ordering_probe=_ordering_probe(pod),
    )
    service.problems += [*pod.problems, *pod_gaps(cluster, pod)]
    service.unmanaged, service.is_application = pod.unmanaged, pod.is_application
    service.pod, service.secrets = identity_of(pod), _secrets(pod)
    service.definition = _definition(pod.owner.release or pod.owner)
    service.fixed_values = pod.fixed_values
    service.started_by = pod.owner.kind, pod.owner.name.value
    for name, ports in pod.service_ports.items():
        service.ports = {**service.ports, **dict.fromkeys([name, *sorted(dns_names(name, pod.owner.namespace))], ports)}
    hook = pod.container.table("lifecycle").table("postStart").table("exec")
    service.post_start = [word.sourced() for word in hook.scalars("command")]
    before = [
        _container(cluster, pod, definition)
        for definition in tables(pod.spec, "initContainers")
        if not is_sidecar(definition)
    ]
    service.init = [init.service for init in before]
    service.empty_volumes = _empty_volumes(pod) if before else frozenset()
    for init in before:
        started.files.update(init.files)
        started.variables.extend(init.variables)
    return started


def _ordering_probe(pod: Pod) -> list[Sourced]:
    """Return the command of the readiness probe of a StatefulSet that starts its pods one after another."""
    definition = _definition(pod.owner)
    if definition is None or definition.kind != "StatefulSet" or not definition.is_exact:
        return []
    if pod.owner.spec.string("podManagementPolicy") not in ("", "OrderedReady"):
        return []
    return [word.sourced() for word in pod.container.table("readinessProbe").table("exec").scalars("command")]


def _definition(owner: KubernetesObject) -> ServiceDefinition | None:
    """Return the object as it is applied. One that momlint derives from Helm values has only some of its fields."""
    if owner.generated_from:
        return None
    return ServiceDefinition(
        kind=owner.kind,
        name=owner.name,
        body=owner.body,
        namespace=owner.namespace if owner.has_namespace else "",
        is_exact=owner.is_exact and not (owner.has_unapplied_patch or owner.has_unread_change),
        common_labels=owner.common_labels,
    )


def _container(cluster: KubernetesCluster, pod: Pod, definition: Table) -> Started:
    """Convert one container of a pod to a service, and list the ConfigMap and Secret values that the container gets.

    Only the pod's main container gets the files of its image, and only if the pod has no `product`.
    """
    environment = ContainerEnvironment(cluster, pod, definition)
    volumes = Volumes(cluster, pod, definition, environment.expand)
    files = ContainerFiles(volumes.mounts, definition.string("workingDir") or "/", cluster.access)
    hostname = {"HOSTNAME": pod.owner.name.with_value(pod.hostname)} if pod.hostname else {}
    image = (pod.image if definition is pod.container else "") or definition.string("image")
    container = Container(
        service=pod.owner.name.with_value(pod.name).sourced(),
        image=image,
        replicas=pod.replicas,
        entrypoint=[environment.expand(word).sourced() for word in definition.scalars("command")],
        command=[environment.expand(word).sourced() for word in definition.scalars("args")],
        environment={name: value.sourced() for name, value in (hostname | environment.values).items()},
        paths=ContainerPaths(files, pod.problems),
        opaque=files.opaque(volumes.mounts),
        working_dir=definition.string("workingDir"),
    )
    service = Service(pod.name, container, files, volumes=volumes.writable, replica_of=pod.replica_of)
    service.size_setting = pod.size_setting and pod.size_setting.location
    service.link_switch = pod.link_switch and pod.link_switch.location
    service.injected = sorted(environment.injected)
    service.has_service_links = pod.spec.string("enableServiceLinks") != "false"
    if definition is pod.container and not pod.product:
        add_image(cluster.project, service, files, pod.owner.name.with_value(image), cluster.products)
        # A script in the image may use the variable of any Service.
        has_all_links = pod.is_application or len(cluster.services) <= MAX_LINKED_SERVICES
        service.environment_known = has_all_links or not service.container.is_built
    return Started(service, volumes.sources, environment.sources)


def _empty_volumes(pod: Pod) -> frozenset[str]:
    sidecars = filter(is_sidecar, tables(pod.spec, "initContainers"))
    filled = {mount.string("name") for sidecar in sidecars for mount in tables(sidecar, "volumeMounts")}
    return frozenset(volume.string("name") for volume in tables(pod.spec, "volumes") if "emptyDir" in volume) - filled


def _secrets(pod: Pod) -> tuple[str, ...]:
    """Return the names of the Secrets that a container or its init containers read."""
    containers = [pod.container, *tables(pod.spec, "initContainers")]
    mounted = {mount.string("name") for container in containers for mount in tables(container, "volumeMounts")}
    volumes = [volume for volume in tables(pod.spec, "volumes") if volume.string("name") in mounted]
    names = (name for path, name in walk([*containers, *volumes]) if _SECRET_NAME.search("/".join(path[-2:])))
    return tuple(dict.fromkeys(name.value for name in names))
