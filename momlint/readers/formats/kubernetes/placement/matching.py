"""Resolves a label selector to the pods of a project and of its neighbours."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple, TypeAlias

from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.pod_sets import PodSet
from momlint.readers.formats.kubernetes.placement.neighbours import Neighbours, Relation
from momlint.readers.formats.kubernetes.placement.workload_sets import workload_set
from momlint.readers.formats.kubernetes.policies.reading import is_dns_label
from momlint.readers.formats.kubernetes.policies.selectors import UNKNOWN, PodEndpoint, all_of
from momlint.readers.formats.reachability import OF_NAMESPACE, Creator, Namespace, PodIdentity, Selector
from momlint.source.values import Invalid

#: Tests whether a rule covers the namespace of an object.
Scope: TypeAlias = Callable[[KubernetesObject], bool | None]


@dataclass
class Matches:
    """The ids of the pods that a selector matches, by their set. It may also match pods of the sets in `possible`."""

    pods: dict[PodSet, list[str]] = field(default_factory=dict)
    possible: list[PodSet] = field(default_factory=list)

    @property
    def ids(self) -> tuple[str, ...]:
        """Return the ids of all matched pods."""
        return tuple(sorted({id_ for ids in self.pods.values() for id_ in ids}))

    @property
    def is_empty(self) -> bool:
        """Return whether the selector certainly matches no pod."""
        return not (self.pods or self.possible)

    @property
    def doubt(self) -> str:
        """Return why the number of matched pods is unknown, or an empty string."""
        unclear = [*self.possible, *(pod_set for pod_set in self.pods if not pod_set.is_size_known)]
        if not unclear:
            return ""
        return f"the files do not show which pods of `{unclear[0].cluster_names[0]}` the selector matches"


class _Candidate(NamedTuple):
    pod_set: PodSet
    endpoint: PodEndpoint

    def matches(self, selector: Selector) -> bool | None:
        result = self.endpoint.matches(selector)
        if result is False and self.pod_set.guessed_labels:
            stated = tuple(term for term in selector if term.key not in self.pod_set.guessed_labels)
            return all_of([self.endpoint.matches(stated), None])
        return result

    def resembles(self, selector: Selector) -> bool:
        """Return whether a selector has a sign of this pod. Any selector may match a pod with unknown labels."""
        name = self.pod_set.cluster_names[0]
        return any(name in value or value in self.pod_set.labels.values() for value in wanted_values(selector))


class PodIndex:
    """The pods of the `brokers`, and those of all other workloads."""

    def __init__(self, cluster: KubernetesCluster, brokers: Collection[PodSet], neighbours: Neighbours) -> None:
        self._cluster, self.brokers, self.neighbours = cluster, brokers, neighbours
        self._by_label: dict[str, dict[str, list[_Candidate]]] = {}

    def listed(self, selector: Selector | None, scope: Scope) -> Matches:
        """Return the project's pods that a selector matches. A missing selector matches none."""
        matches = Matches()
        if selector is not None:
            for candidate in self._candidates(selector):
                _add(matches, candidate, selector, scope(candidate.pod_set.owner))
        return matches

    def select(self, selector: Selector | None, scope: Scope) -> Matches:
        """Return the pods that a selector matches, including those of workloads that the project does not list."""
        matches = self.listed(selector, scope)
        if selector is None:
            return matches
        choices = [term.values for term in selector if term.operator == "In"]
        for candidate in _candidates_of(_workload_sets(self.neighbours.objects(["containers"], *choices))):
            owner = candidate.pod_set.owner
            if candidate.matches(selector) is False or scope(owner) is False:
                continue
            relation = self.neighbours.relation(owner)
            if relation is Relation.APPLIED:
                _add(matches, candidate, selector, scope(owner))
            elif relation is Relation.POSSIBLE:
                _add(matches, candidate, selector, None)
        return matches

    @cached_property
    def _all(self) -> list[_Candidate]:
        owners = {pod_set.owner for pod_set in self.brokers}
        others = _workload_sets(resource for resource in self._cluster.resources if resource not in owners)
        return [*_candidates_of([*self.brokers, *others])]

    def _candidates(self, selector: Selector) -> list[_Candidate]:
        """Return the pods that may have the rarest label that a selector requires."""
        choices = [self._all]
        for term in selector:
            if term.operator == "In":
                by_value = self._by_value(term.key)
                choices.append([pod for value in (*sorted(term.values), UNKNOWN) for pod in by_value.get(value, ())])
        return min(choices, key=len)

    def _by_value(self, key: str) -> dict[str, list[_Candidate]]:
        if key not in self._by_label:
            self._by_label[key] = defaultdict(list)
            for candidate in self._all:
                value = UNKNOWN if key in candidate.pod_set.guessed_labels else candidate.endpoint.label(key)
                self._by_label[key][value].append(candidate)
        return self._by_label[key]


def wanted_values(selector: Selector) -> list[str]:
    """Return the values that a selector looks for in the labels of a pod."""
    terms = (term for term in selector if term.operator == "In" and not term.key.startswith(OF_NAMESPACE))
    return [value for term in terms for value in sorted(term.values) if value]


def share_namespace(first: KubernetesObject, second: KubernetesObject) -> bool | None:
    """Return whether two objects are in one namespace. One that states none is applied where the other is."""
    if first.may_be_in(second.namespace) or not second.has_namespace:
        return True
    return False if is_dns_label(first.namespace) and is_dns_label(second.namespace) else None


def namespace_matches(selector: Selector, resource: KubernetesObject) -> bool | None:
    """Return whether a selector of namespaces matches that of an object. Only the label with its name is known."""
    terms = tuple(term._replace(key=OF_NAMESPACE + term.key) for term in selector)
    return _endpoint("", resource, {}, Creator.UNKNOWN).matches(terms)


def _add(matches: Matches, candidate: _Candidate, selector: Selector, is_in_scope: bool | None) -> None:
    result = all_of([is_in_scope, candidate.matches(selector)])
    if result:
        matches.pods.setdefault(candidate.pod_set, []).append(candidate.endpoint.name)
    elif result is None and (not candidate.pod_set.doubt or candidate.resembles(selector)):
        matches.possible.append(candidate.pod_set)


def _workload_sets(resources: Iterable[KubernetesObject]) -> Iterator[PodSet]:
    for resource in resources:
        if resource.kind in WORKLOADS:
            with suppress(Invalid):  # Kubernetes rejects a malformed workload, so it has no pods.
                yield workload_set(resource)


def _candidates_of(pod_sets: Iterable[PodSet]) -> Iterator[_Candidate]:
    for pod_set in pod_sets:
        creator = Creator.UNKNOWN if pod_set.doubt else Creator.WORKLOAD
        for id_, labels in zip(pod_set.ids, pod_set.pods.values(), strict=True):
            yield _Candidate(pod_set, _endpoint(id_, pod_set.owner, {**pod_set.labels, **labels}, creator))


def _endpoint(name: str, owner: KubernetesObject, labels: dict[str, str], creator: Creator) -> PodEndpoint:
    identity = PodIdentity(Namespace(owner.namespace, owner.has_namespace), labels, {}, creator)
    return PodEndpoint(name, "", identity, lambda _namespace, _key: UNKNOWN)
