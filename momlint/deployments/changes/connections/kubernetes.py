"""Describes the Services and workloads of a Kubernetes project, whether or not momlint knows what they run."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from typing import NamedTuple

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.admission.refusals import is_final
from momlint.readers.formats.kubernetes.model.cluster import dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, tables
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, pod_spec, selector
from momlint.readers.formats.kubernetes.policies.selectors import is_automatic
from momlint.readers.formats.model import Project, real_place
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Value, walk


class Forward(NamedTuple):
    """A TCP port of a Service. `target` is a number or the name of a container port."""

    place: EditableSpan
    target: str
    target_place: EditableSpan

    @property
    def number(self) -> int | None:
        """Return the target, unless it is a name."""
        return number(self.target)


class KubernetesService(NamedTuple):
    """A Service. Its `namespace` is empty if that is chosen when it is applied."""

    key: str
    name: str
    namespace: str
    place: EditableSpan
    selector: Mapping[str, str]
    #: The values of the selector, its key, and the namespace.
    selector_places: Sequence[EditableSpan]
    ports: Mapping[int, Forward]
    is_headless: bool
    #: False if a patch, a placeholder or a label that Kubernetes adds may decide where it leads.
    is_certain: bool

    @property
    def hosts(self) -> frozenset[str]:
        """Return its host names."""
        return dns_names(self.name, self.namespace or DEFAULT_NAMESPACE) | {self.name}


class Workload(NamedTuple):
    """An object that starts pods. `ports` (names and numbers) and `images` are by the name of the container."""

    name: str
    namespace: str
    place: EditableSpan
    labels: Mapping[str, str]
    label_places: Sequence[EditableSpan]
    ports: Mapping[str, Sequence[tuple[str, int | None]]]
    images: Mapping[str, str]
    #: The count of its replicas, if that is zero.
    stopped_at: EditableSpan | None
    is_certain: bool

    def port_named(self, target: str) -> int | None:
        """Return the number of a ``targetPort``, or None if the pod has no port of that name."""
        named = (port for ports in self.ports.values() for name, port in ports if name == target)
        return number(target) or next(named, None)

    def containers_with(self, port: int | None) -> set[str]:
        """Return the names of the containers that declare a port."""
        return {name for name, ports in self.ports.items() if any(port == own for _, own in ports)}


class KubernetesObjects:
    """The objects of a project. A malformed one is left out, because the project's own check reports it."""

    def __init__(self, project: Project, objects: Sequence[object]) -> None:
        self._project = project
        resources = (resource for resource in objects if isinstance(resource, KubernetesObject))
        self._objects = [*{resource.key: resource for resource in resources}.values()]

    @cached_property
    def services(self) -> dict[str, KubernetesService]:
        """Return the Services by name. A name that several namespaces have starts with the namespace."""
        services = {}
        for key, resource in self._keyed(("Service",)):
            with suppress(Invalid):
                services[key] = self._service(key, resource)
        return services

    @cached_property
    def workloads(self) -> dict[str, Workload]:
        """Return the workloads, with keys like those of the Services."""
        workloads = {}
        for key, resource in self._keyed(WORKLOADS):
            with suppress(Invalid):
                workloads[key] = self._workload(resource)
        return workloads

    @cached_property
    def stopped_resources(self) -> dict[tuple[str, str], EditableSpan]:
        """Return the count of each custom resource that has no replicas, by its kind and name."""
        counts = {}
        for resource in self._project.custom_resources:
            for path, value in walk(resource.body):
                if path == ("spec", "replicas") and value.value == "0":
                    counts[resource.kind, resource.name.value] = self._place(value)
        return counts

    def workload_named(self, name: str, namespace: str) -> Workload | None:
        """Return a workload. Its namespace matters only if several have the name."""
        return self.workloads.get(name) or self.workloads.get(f"{namespace or DEFAULT_NAMESPACE}/{name}")

    def selected_by(self, service: KubernetesService) -> list[Workload]:
        """Return the workloads whose pods a Service selects."""
        wanted = service.selector.items()
        fewest = min((self._labelled.get(label, ()) for label in wanted), key=len, default=())
        matching = (workload for workload in fewest if wanted <= workload.labels.items())
        return [workload for workload in matching if len({workload.namespace, service.namespace} - {""}) < 2]

    def selecting(self, workload: Workload) -> Sequence[str]:
        """Return the keys of the Services that select a workload."""
        return self._selecting.get((workload.namespace, workload.name), ())

    @cached_property
    def _selecting(self) -> Mapping[tuple[str, str], Sequence[str]]:
        keys = defaultdict(list)
        for key, service in self.services.items():
            for workload in self.selected_by(service):
                keys[workload.namespace, workload.name].append(key)
        return keys

    @cached_property
    def _labelled(self) -> Mapping[tuple[str, str], Sequence[Workload]]:
        labelled = defaultdict(list)
        for workload in self.workloads.values():
            for label in workload.labels.items():
                labelled[label].append(workload)
        return labelled

    def _keyed(self, kinds: Sequence[str]) -> Iterator[tuple[str, KubernetesObject]]:
        resources = [resource for resource in self._objects if resource.kind in kinds]
        uses = Counter(resource.name.value for resource in resources)
        for resource in resources:
            name = resource.name.value
            yield name if uses[name] == 1 else f"{resource.namespace}/{name}", resource

    def _service(self, key: str, resource: KubernetesObject) -> KubernetesService:
        spec, ports = resource.spec, {}
        for entry in tables(spec, "ports"):
            port = entry.scalar("port")
            if port and (outer := number(port.value)) and entry.string("protocol") in ("", "TCP"):
                target = entry.scalar("targetPort") or port
                ports[outer] = Forward(self._place(port), target.value, self._place(target))
        labels = selector(resource) if spec.table("selector") and "externalName" not in spec else {}
        places = [*self._places_in(spec.get("selector")), self._place(spec.at.get("selector", resource.name))]
        values = (value.value for part in ("selector", "ports") for _, value in walk(spec.get(part)))
        return KubernetesService(
            key=key,
            name=resource.name.value.lower(),
            namespace=resource.namespace if resource.has_namespace else "",
            place=self._place(resource.name),
            selector=labels,
            selector_places=[*places, *self._places_in(resource.body.table("metadata").get("namespace"))],
            ports=ports,
            is_headless=spec.string("clusterIP") == "None",
            is_certain=is_final(resource) and not (any(map(unknown_names, values)) or any(map(is_automatic, labels))),
        )

    def _workload(self, resource: KubernetesObject) -> Workload:
        spec, labels = pod_spec(resource), pod_labels(resource)
        ports, images = {}, {}
        for container in (*tables(spec, "containers"), *tables(spec, "initContainers")):
            entries = tables(container, "ports")
            images[container.string("name")] = container.string("image")
            ports[container.string("name")] = [
                (entry.string("name"), number(entry.string("containerPort"))) for entry in entries
            ]
        count = resource.spec.scalar("replicas")
        places = self._places_in(resource.spec.table("template").table("metadata").get("labels"))
        return Workload(
            name=resource.name.value,
            namespace=resource.namespace if resource.has_namespace else "",
            place=self._place(resource.name),
            labels=labels,
            label_places=[*places, *self._places_in(resource.body.table("metadata").get("namespace"))],
            ports=ports,
            images=images,
            stopped_at=self._place(count) if count and count.value == "0" else None,
            is_certain=is_final(resource) and not any(map(unknown_names, labels.values())),
        )

    def _places_in(self, value: Value) -> list[EditableSpan]:
        return [self._place(scalar) for _, scalar in walk(value)]

    def _place(self, value: Scalar) -> EditableSpan:
        return EditableSpan(*real_place(self._project, value.source.file, value.span))
