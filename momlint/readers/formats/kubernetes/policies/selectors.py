"""Matches the label selectors of NetworkPolicies and Services against pods.

`identity_of` describes a pod for them. The logic is three-valued: None means that the repository does not show the
answer.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, Generic, TypeVar

from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import Pod
from momlint.readers.formats.kubernetes.model.objects import number, tables
from momlint.readers.formats.kubernetes.model.workloads import POD_INDEX, POD_NAME
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES
from momlint.readers.formats.kubernetes.policies.reading import is_dns_label, is_label_key, is_label_value
from momlint.readers.formats.reachability import (
    NAMESPACE_NAME,
    OF_NAMESPACE,
    UNREADABLE,
    Creator,
    Namespace,
    PodIdentity,
    Selector,
    SelectorTerm,
)
from momlint.source.values import Table

T = TypeVar("T")

#: Results of a look-up that no label can have as its value.
ABSENT: Final = "(absent)"
UNKNOWN: Final = "(unknown)"
#: The pod labels that controllers, service meshes and OpenShift add.
_AUTOMATIC = re.compile(
    r"(?:.*-)?(?:template-hash|revision-hash|template-generation)|job-name|controller-uid|deployment(?:config)?"
    r"|(?:(?:batch|apps|statefulset|topology)\.kubernetes\.io|(?:[\w.-]+\.)?(?:istio\.io|linkerd\.io|kuma\.io))/.*"
)


def all_of(values: Iterable[bool | None]) -> bool | None:
    """Return the conjunction of values that may be unknown."""
    result: bool | None = True
    for value in values:
        if value is False:
            return False
        if value is None:
            result = None
    return result


def any_of(values: Iterable[bool | None]) -> bool | None:
    """Return the disjunction of values that may be unknown."""
    result: bool | None = False
    for value in values:
        if value:
            return True
        if value is None:
            result = None
    return result


def is_automatic(key: str) -> bool:
    """Return whether a pod may have a label that its template lacks."""
    return _AUTOMATIC.fullmatch(key) is not None


class PodEndpoint:
    """One end of a connection. `name` is its service's name, and `project` the main file of its project.

    `namespace_label` looks up a key in the namespace with a name. It may return `ABSENT` or `UNKNOWN`.
    """

    def __init__(self, name: str, project: str, pod: PodIdentity, namespace_label: Callable[[str, str], str]) -> None:
        self.name, self.project, self.pod = name, project, pod
        self._namespace_label = namespace_label
        self.has_known_keys = pod.creator is Creator.WORKLOAD and all(map(is_label_key, pod.labels))

    def label(self, key: str) -> str:
        """Return the value of a label of the pod or its namespace, or `ABSENT` or `UNKNOWN`."""
        if key.startswith(OF_NAMESPACE):
            namespace = self.pod.namespace
            if not is_known(namespace):
                return UNKNOWN
            if key == NAMESPACE_NAME:
                return namespace.name
            return self._namespace_label(namespace.name, key.removeprefix(OF_NAMESPACE))
        if key in self.pod.labels:
            return self.pod.labels[key] if is_label_value(self.pod.labels[key]) else UNKNOWN
        return ABSENT if self.has_known_keys and not is_automatic(key) else UNKNOWN

    def matches(self, selector: Selector) -> bool | None:
        """Return whether a selector selects the pod."""
        return all_of(self._meets(term) for term in selector)

    def is_in(self, namespace: Namespace, project: str) -> bool | None:
        """Return whether the pod is in the namespace of an object of `project`."""
        pod_namespace = self.pod.namespace
        if is_known(pod_namespace) and is_known(namespace):
            return pod_namespace == namespace
        # The objects of one project that leave their namespace open are applied to the same one.
        return True if pod_namespace == namespace and project == self.project else None

    def _meets(self, term: SelectorTerm) -> bool | None:
        if term.operator == UNREADABLE or (value := self.label(term.key)) == UNKNOWN:
            return None
        is_present = value in term.values if term.values else value != ABSENT
        return is_present if term.operator in ("In", "Exists") else not is_present


def is_known(namespace: Namespace) -> bool:
    """Return whether the repository shows the name of a namespace."""
    return namespace.is_stated and is_dns_label(namespace.name)


class SelectorIndex(Generic[T]):
    """Finds the items whose selector may match a pod. Each is filed under the rarest label that it requires."""

    def __init__(self, entries: Sequence[tuple[Selector, T]]) -> None:
        uses = Counter(term for selector, _ in entries for term in selector)
        self._unfiled: list[T] = []
        self._filed: dict[str, dict[str, list[T]]] = defaultdict(lambda: defaultdict(list))
        for selector, item in entries:
            if required := [term for term in selector if term.operator == "In"]:
                rarest = min(required, key=uses.__getitem__)
                for value in sorted(rarest.values):
                    self._filed[rarest.key][value].append(item)
            else:
                self._unfiled.append(item)
        self._outside_templates = [key for key in self._filed if key.startswith(OF_NAMESPACE) or is_automatic(key)]

    def candidates(self, party: PodEndpoint) -> Iterator[T]:
        """Yield the items that may match, possibly more than once."""
        yield from self._unfiled
        keys: Iterable[str] = (*party.pod.labels, *self._outside_templates) if party.has_known_keys else self._filed
        for key in keys:
            by_value = self._filed.get(key)
            if not by_value:
                continue
            value = party.label(key)
            if value == UNKNOWN:
                yield from (item for items in by_value.values() for item in items)
            else:
                yield from by_value.get(value, ())


def identity_of(pod: Pod) -> PodIdentity:
    """Return the namespace, labels and named ports of a pod. May raise `Invalid`."""
    owner, labels = pod.owner, pod.labels
    if pod.replicas != 1:  # It stands for replicas that differ in these labels.
        labels = {key: value for key, value in labels.items() if key not in (POD_NAME, POD_INDEX)}
    containers = [*tables(pod.spec, "initContainers"), *tables(pod.spec, "containers"), pod.container]
    ports = {
        port.string("name"): (port.string("protocol") or "TCP", number(port.string("containerPort")))
        for container in containers
        for port in tables(container, "ports")
        if port.string("name")
    }
    selector = owner.spec.get("selector") if owner.kind in WORKLOADS else None
    keys = selector.table("matchLabels") if isinstance(selector, Table) else Table()
    return PodIdentity(
        Namespace(owner.namespace, owner.has_namespace),
        labels,
        ports,
        creator_of(pod),
        {key: value for key, value in labels.items() if key in keys or key in owner.common_labels} if keys else labels,
        uses_cluster_dns=pod.spec.string("dnsPolicy") in ("", "ClusterFirst") and "dnsConfig" not in pod.spec,
        is_alone=_is_alone(pod.spec),
    )


def _is_alone(spec: Table) -> bool:
    has_sidecar = any(container.string("restartPolicy") for container in tables(spec, "initContainers"))
    return len(tables(spec, "containers")) == 1 and not has_sidecar and spec.string("hostNetwork") in ("", "false")


def creator_of(pod: Pod) -> Creator:
    """Return what creates a pod."""
    owner = pod.owner
    if pod.has_derived_policies:  # Like an operator, its chart may add labels and Services, but no unseen policy.
        return Creator.OPERATOR
    if pod.unmanaged or owner.generated_from or owner.kind in RELEASES:
        return Creator.UNKNOWN
    if owner.kind in WORKLOADS and not pod.product:
        return Creator.WORKLOAD
    return Creator.OPERATOR if owner.operator else Creator.UNKNOWN
