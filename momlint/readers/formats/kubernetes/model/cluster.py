"""A set of Kubernetes objects that are applied together, and the pods that they start.

A `PodSet` describes the pods that have one template. A `Budget` is a disruption budget that may select them.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final, NamedTuple

from momlint.base.access import Access
from momlint.base.hosts import MULTI_CLUSTER
from momlint.base.phrasing import phrase
from momlint.findings import Problem, Span
from momlint.model.facts.stores import DomainKind, PlacementAspect, PlacementNote
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.filesystem import FixedValues, Volume
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.model.external_secrets import TemplatedSecret, templated_secret
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.model import Project
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, Scalar, Table

HOSTNAME: Final = "kubernetes.io/hostname"
ZONE: Final = "topology.kubernetes.io/zone"
DOMAINS: Final[Mapping[str, DomainKind]] = {HOSTNAME: "machine", ZONE: "zone"}
SCHEDULING: Final[tuple[PlacementAspect, ...]] = ("machine", "zone")
ALL_ASPECTS: Final[tuple[PlacementAspect, ...]] = ("machine", "zone", "drain")
REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
#: The value of a label that exists, but that the repository does not show.
UNKNOWN_VALUE: Final = "${value}"


class Budget(NamedTuple):
    """A PodDisruptionBudget. `doubt` says, as a clause, why it may not apply as it is written."""

    resource: KubernetesObject
    doubt: str = ""
    #: Set if an operator or a chart creates it. It says how to allow ``{count}`` evictions.
    advice: str = ""
    #: The settings of the operator that stop it from creating the budget, if they are false.
    off_switches: tuple[str, ...] = ()


@dataclass(eq=False, kw_only=True)
class PodSet:
    """The pods that `owner` starts from one template. `spec` is a pod spec in Kubernetes' own schema."""

    owner: KubernetesObject
    #: The names by which a user may mean the cluster. Messages use the first.
    cluster_names: Sequence[str]
    #: Locates the number of replicas.
    at: Scalar
    #: Maps the name of each pod to the labels that it has besides `labels`.
    pods: Mapping[str, Mapping[str, str]]
    labels: Mapping[str, str]
    spec: Table = field(default_factory=Table)
    image: str = ""
    #: The labels that a new rule should select.
    selector: Mapping[str, str] = field(default_factory=dict)
    #: The label that tells it from the other sets with that selector. A new spread constraint counts each set alone.
    pool_label: str = ""
    #: The keys of the labels whose values are only likely.
    guessed_labels: Sequence[str] = ()
    #: The labels that Kustomize adds to the selectors in `spec`.
    common_labels: Mapping[str, str] = field(default_factory=dict)
    #: Where the user writes ``affinity`` and ``topologySpreadConstraints``, such as "`spec` of `bus`".
    affinity_place: str = ""
    spread_place: str = ""
    #: How to add a budget, if that needs no new object.
    drain_advice: str = ""
    budgets: Sequence[Budget] = ()
    #: The key of each rule that is written for these pods but does not reach them, with the reason.
    ignored_rules: Sequence[tuple[Scalar, str]] = ()
    stop_hook: Scalar | None = None
    is_size_known: bool = True
    #: False for the pods that an operator runs beside the members.
    are_members: bool = True
    #: Why its rules and further labels are unknown, as a clause.
    doubt: str = ""
    #: Why the rules in `spec` may not reach the pods, as a clause.
    scheduling_doubt: str = ""

    def id_of(self, pod: str) -> str:
        """Return a name for one of the pods that is unique in the project."""
        return "/".join((*self.owner.key, pod))

    @cached_property
    def ids(self) -> tuple[str, ...]:
        """Return the id of each pod."""
        return tuple(map(self.id_of, self.pods))

    def note(self, aspects: tuple[PlacementAspect, ...], at: Scalar, reason: str, advice: str = "") -> PlacementNote:
        """Return a note about all the pods."""
        return PlacementNote(aspects, self.ids, at.location, reason, advice)


@dataclass(eq=False)
class Pod:
    """One container of a workload or custom resource. It becomes momlint's `Service` after the operators.

    `container` and `spec` are a container and a pod spec in Kubernetes' own schema. They supply the image, command,
    ``env``, ``envFrom``, ports and volumes. `files` (by absolute path), `environment` and `command` take precedence.

    `services` names the Services that an operator creates for the pod. `hostname` and `subdomain` give the DNS name
    ``HOSTNAME.SUBDOMAIN``. The user's own Services select the pod by its `labels`. `hosts` are further names inside
    the namespace, such as those of other replicas that this pod stands for. `main` is the first container of
    the same pod. An `unmanaged` pod is started outside the repository.
    """

    owner: KubernetesObject
    name: str
    product: str = ""
    image: str = ""
    files: dict[str, Scalar | TextBuilder] = field(default_factory=dict)
    environment: dict[str, Scalar] = field(default_factory=dict)
    command: list[Scalar] = field(default_factory=list)
    requests: list[ApiRequest] = field(default_factory=list)
    labels: dict[str, str] = field(default_factory=dict)
    services: Sequence[str] = ()
    hostname: str = ""
    subdomain: str = ""
    hosts: Sequence[str] = ()
    container: Table = field(default_factory=Table)
    spec: Table = field(default_factory=Table)
    problems: list[Problem] = field(default_factory=list)
    annotations: dict[str, str] = field(default_factory=dict)
    main: Pod | None = None
    unmanaged: bool = False
    #: The number of replicas that the pod stands for, or None if it is unknown.
    replicas: int | None = 1
    #: By the name of one of its `services`, the container port behind each port, if all are known.
    service_ports: dict[str, dict[int, int]] = field(default_factory=dict)
    #: Whether momlint derives the NetworkPolicies that its chart creates.
    has_derived_policies: bool = False
    #: The hosts of the Routes and Ingresses that an operator creates for the pod.
    routes: Sequence[str] = ()
    #: The outer host names and IP addresses of the Services that an operator creates for the pod.
    addresses: Sequence[str] = ()
    #: The path of the main config file, if no image or command selects it.
    config: str = ""
    #: What the operator has read from its resources. See `Container.declared`.
    declared: object = None
    #: The volumes that an operator or a chart mounts besides those in `container`, or None if they are unknown.
    volumes: Sequence[Volume] | None = None
    #: The Services of an operator or a chart that select all replicas. Only the first one has them in `services`.
    shared_services: Sequence[str] = ()
    #: The name of a release whose only server it is.
    release_name: str = ""
    #: See `Service.size_setting`.
    size_setting: Scalar | None = None
    #: See `Service.link_switch`.
    link_switch: Scalar | None = None
    #: See `Service.worker_zones`.
    worker_zones: tuple[tuple[str, ...], tuple[str, Span]] | None = None
    #: See `Service.worker_count`.
    worker_count: tuple[int, tuple[str, Span]] | None = None
    #: See `Service.trusted_secrets`.
    trusted_secrets: dict[str, tuple[tuple[str, ...], tuple[str, Span]]] = field(default_factory=dict)
    #: See `Service.paused_at`.
    paused_at: Scalar | None = None
    #: The names of the StatefulSet pods that it stands for. They are stable host names.
    replica_names: Sequence[str] = ()
    #: These two become the fields of `momlint.readers.formats.model.Service`.
    replica_of: str = ""
    is_application: bool = False
    #: Describes the pods that an operator or a chart starts for `owner`. Without it, their placement is unknown.
    pod_sets: Callable[[], Sequence[PodSet]] | None = None
    fixed_values: FixedValues | None = None

    def downward(self, path: str) -> str | None:
        """Return a field of the downward API, or None if it is known only at run time."""
        if path == "metadata.namespace":
            return self.owner.namespace
        if self.is_application and self.replicas != 1 and re.search(r"metadata\.name|/pod-(?:name|index)", path):
            return None  # The replicas that it stands for have different values.
        if path == "metadata.name":
            # The name of a Deployment's pod has a random suffix. Only its uniqueness matters.
            return self.hostname or (self.main or self).name
        match = re.fullmatch(r"metadata\.(labels|annotations)\['(.*)'\]", path)
        if match is None:
            return None
        values = self.labels if match[1] == "labels" else self.annotations
        return values.get(match[2])


class KubernetesCluster:
    """Looks up objects. Operators append to `pods`, and to the setups and problems of `project`."""

    def __init__(
        self,
        resources: Sequence[KubernetesObject],
        project: Project,
        access: Access,
        variables: Mapping[str, str],
        products: Products,
    ) -> None:
        self.resources = resources
        self.project = project
        self.access = access
        self.variables = variables
        self.products = products
        self.pods: list[Pod] = []
        #: The problem of each object that `reading` has found malformed.
        self.errors: dict[KubernetesObject, Problem] = {}
        #: The ConfigMaps and Secrets that an operator has looked up.
        self.used: set[KubernetesObject] = set()
        self._named: dict[tuple[str, str], dict[str, KubernetesObject]] = defaultdict(dict)
        self._default_namespaces = {resource.namespace for resource in resources if not resource.has_namespace}
        for resource in resources:
            self._named[resource.kind, resource.name.value][resource.namespace] = resource
        #: The template of each value that an ExternalSecret writes.
        self.templates: dict[Scalar, Scalar] = {}
        self._add_templated_secrets()

    def _add_templated_secrets(self) -> None:
        """Make the Secrets of ExternalSecrets available. One with several writers stays unknown."""
        writers = defaultdict(list)
        for resource in self.resources:
            if name := templated_secret(resource):
                writers[name, resource.namespace].append(resource)
        stores = []
        for resource, *others in writers.values():
            if not others and resource.is_exact and not resource.has_unapplied_patch:
                # The operator writes no Secret for a malformed object. Its users report the missing values.
                with suppress(Invalid):
                    secret = TemplatedSecret(resource, self.find, self.variables)
                    stores.append(secret.store)
                    self.templates |= secret.templates
        for name, namespace in writers:
            self._named["Secret", name].pop(namespace, None)
        for store in stores:
            self._named["Secret", store.name.value][store.namespace] = store

    def of_kind(self, *kinds: str, group: str = "") -> list[KubernetesObject]:
        """Return the objects that have one of `kinds` and whose ``apiVersion`` contains `group`."""
        return [resource for resource in self.resources if resource.kind in kinds and group in resource.api_version]

    @cached_property
    def services(self) -> list[KubernetesObject]:
        """Return the Services."""
        return self.of_kind("Service")

    @cached_property
    def linked(self) -> Mapping[str, list[KubernetesObject]]:
        """Return the Services by the prefix of their variables."""
        services = defaultdict(list)
        for service in self.services:
            services[variable_name(service.name.value)].append(service)
        return services

    def find(self, kind: str, name: str, namespace: str) -> KubernetesObject | None:
        """Return an object, or None if the repository does not define it."""
        named = self._named.get((kind, name), {})
        if namespace in named:
            return named[namespace]
        # An object without a namespace is applied to the namespace of the objects that it works with.
        candidates = [
            resource
            for resource in named.values()
            if not resource.has_namespace or namespace in self._default_namespaces
        ]
        return candidates[0] if len(candidates) == 1 else None

    def data(self, kind: str, name: str, namespace: str) -> Mapping[str, Scalar] | None:
        """Return the decoded values of a ``ConfigMap`` or ``Secret``, or None unless the repository has them all."""
        resource = self.find(kind, name, namespace)
        if resource is None or resource.has_other_keys:
            return None
        self.used.add(resource)
        return resource.data

    def value(self, kind: str, name: str, namespace: str, key: str) -> Scalar | None:
        """Return one decoded value of a ``ConfigMap`` or ``Secret``, or None if it is unknown."""
        resource = self.find(kind, name, namespace)
        if resource is None:
            return None
        self.used.add(resource)
        return resource.data.get(key)

    @contextmanager
    def reading(self, resource: KubernetesObject) -> Iterator[None]:
        """Report `Invalid` as a problem of one object, so that the other objects are still read."""
        try:
            yield
        except Invalid as error:
            problem = replace(error.problem, message=phrase("resource-not-read", kind=resource.kind, why=error))
            self.errors[resource] = problem
            if problem not in self.project.problems:
                self.project.problems.append(problem)


def variable_name(name: str) -> str:
    """Write a Service's name as Kubernetes does in a variable."""
    return name.upper().replace("-", "_")


def dns_names(name: str, namespace: str) -> frozenset[str]:
    """Return the names of a Service, or of ``POD.SERVICE``, that work in every namespace.

    A command can export a Service to other clusters, so its multi-cluster name needs no ``ServiceExport`` in the files.
    """
    suffixes = ("", ".svc", ".svc.cluster.local", MULTI_CLUSTER)
    return frozenset(f"{name}.{namespace}{suffix}".lower() for suffix in suffixes)


def doubt_about(*resources: KubernetesObject) -> str:
    """Return why one of the objects may differ from what was read, or an empty string."""
    for resource in resources:
        if not resource.is_exact or resource.has_unapplied_patch or resource.has_unread_change:
            return f"a patch or value that momlint did not read may change `{resource.name.value}`"
    return ""
