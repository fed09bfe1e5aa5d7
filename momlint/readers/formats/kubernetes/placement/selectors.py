"""Resolves a label selector to the pods of a project and of its neighbours.

The *neighbours* are the budgets and workloads of a repository that the project does not list, but that may run beside
its brokers. Plain manifests are grouped by their references, and nothing refers to a budget. `Neighbours` therefore
finds a ``pdb.yaml`` beside ``cluster.yaml``.

`workload_set` describes the pods of a plain workload, such as a StatefulSet. `missed_members` reports a selector that
is meant for the members of a cluster, but that matches no pod (MOM509).
"""

from __future__ import annotations

import enum
import os
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import PurePath
from typing import Final, NamedTuple, TypeAlias

from momlint.base.drives import relative_path
from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.phrasing import phrase
from momlint.base.spelling import is_slip
from momlint.findings import Problem
from momlint.readers.formats.containers import MAX_NAMED_REPLICAS
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS, WORKLOADS
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository, environment_of, words_of
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.workloads import POD_INDEX, POD_NAME, pod_labels, pod_spec, replica_count
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES
from momlint.readers.formats.kubernetes.policies.advice import flow
from momlint.readers.formats.kubernetes.policies.reading import is_dns_label, is_label_value
from momlint.readers.formats.kubernetes.policies.selectors import UNKNOWN, PodEndpoint, all_of
from momlint.readers.formats.reachability import OF_NAMESPACE, Creator, Namespace, PodIdentity, Selector
from momlint.source.values import Invalid, Scalar, folder_of, join, text_at

#: Words for programs that are often named after the cluster that they serve, as in ``bus-exporter``.
_OTHER_ROLES: Final = frozenset((
    "api", "backup", "box", "bridge", "client", "connect", "console", "consumer", "dashboard", "exporter", "gateway",
    "operator", "producer", "proxy", "registry", "ui", "web", "worker", "zookeeper",
))  # fmt: skip

#: Tests whether a rule covers the namespace of an object.
Scope: TypeAlias = Callable[[KubernetesObject], bool | None]

_NAMING_LABELS = ("app.kubernetes.io/name", "app")
#: The kinds whose number of running pods no field states.
_UNCOUNTED = ("DaemonSet", "Job", "CronJob")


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


def names_cluster(texts: Sequence[str], pod_set: PodSet) -> bool:
    """Return whether one of the texts contains the cluster's name as whole words, or misspells it."""
    return any(
        re.search(rf"(?i)(?<![a-z0-9]){re.escape(name)}(?![a-z0-9])", text) or _misspells(text, name)
        for name in pod_set.cluster_names
        for text in texts
    )


def _misspells(text: str, name: str) -> bool:
    """Return true for ``potery`` and ``pottery``, but false for siblings such as ``bus-a`` and ``bus-b``."""
    return text[-1:] == name[-1:] and is_slip(text, name)


def names_other_workload(selector: Selector, pod_set: PodSet, index: PodIndex) -> bool:
    """Return whether a selector names a program whose pods momlint does not know."""
    own = {*pod_set.cluster_names, *pod_set.labels.values()}
    values = [value for value in wanted_values(selector) if value not in own]
    if (words_of(" ".join(values)) - words_of(" ".join(own))) & _OTHER_ROLES:
        return True
    return any(
        resource.kind in (pod_set.owner.kind, *RELEASES) or text_at(resource.body, "spec", "replicas")
        for resource in index.neighbours.objects(values)
        if resource.name.value in values
    )


def missed_members(rule: str, at: Scalar, selector: Selector, pod_set: PodSet, advice: str) -> Problem:
    """Return the warning for the selector at `at`. `rule` is the phrase for what it belongs to."""
    name = pod_set.cluster_names[0]
    known = {key: value for key, value in pod_set.labels.items() if is_label_value(value)}
    labels = {key: value for key, value in known.items() if key not in pod_set.guessed_labels}
    label = ""
    for term in selector:
        if term.operator == "In" and term.key not in pod_set.labels:
            label = f"the pods have no label `{term.key}`"
        elif term.operator == "In" and term.key in labels and labels[term.key] not in term.values:
            label = f"the pods have `{term.key}: {labels[term.key]}`"
    return Problem(
        "MOM509",
        at.span,
        phrase("selector-misses-members", rule=rule, cluster=name),
        f"{advice}; the pods have the labels `{flow(labels)}`",
        file=at.source.file,
        label=label,
        data={"broker": name},
    )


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


class Relation(enum.Enum):
    """Whether an object is applied with a project."""

    APPLIED = enum.auto()
    POSSIBLE = enum.auto()
    #: It lies in a folder of the project's kustomizations, which do not list it.
    UNLISTED = enum.auto()
    #: It belongs to another environment or overlay.
    FOREIGN = enum.auto()


class Neighbours:
    """The rest of the repository, as seen from the objects `owners` that start a project's brokers."""

    def __init__(
        self, cluster: KubernetesCluster, owners: Collection[KubernetesObject], repository: ManifestRepository
    ) -> None:
        self.repository, self._project, self._owners = repository, cluster.project, owners
        self._cluster = cluster
        self._listed = {(resource.kind, resource.name.value) for resource in cluster.resources}
        self._files = {join("", file) for file in (cluster.project.file, *cluster.project.texts)}
        self._folders = set(map(folder_of, self._files))
        self._paths = {path for file in self._files for path in _paths_to(file)}
        self._is_built = any(os.path.basename(file) in KUSTOMIZATIONS for file in self._files)
        self._objects: dict[str, list[KubernetesObject]] = {}

    def objects(self, *choices: Collection[str]) -> Iterator[KubernetesObject]:
        """Yield the unlisted objects of the files that contain a word from each of the `choices`."""
        having = [{file for word in words for file in self.repository.containing(word)} for words in choices]
        for file in sorted(set.intersection(*having)):
            if file not in self._objects:
                found = self._objects_in(file)
                self._objects[file] = [item for item in found if not self._is_listed(item)]
            yield from self._objects[file]

    def _is_listed(self, resource: KubernetesObject) -> bool:
        """Return whether the project has an object, or another version of it. Kustomize may change its namespace."""
        if self._is_built or not resource.has_namespace:
            return (resource.kind, resource.name.value) in self._listed
        return self._cluster.find(resource.kind, resource.name.value, resource.namespace) is not None

    def mention(self, word: str, start: str, rest: str) -> str:
        """Return a file of this environment that contains a word and matches two adjacent patterns, or an empty string.

        Only `rest` may depend on the pods, because the whole repository is searched for each distinct `start`.
        """
        for file, passages in self.repository.passages(word, start).items():
            if any(re.search(start + rest, passage) for passage in passages) and not self._is_in_other_environment(
                file
            ):
                return relative_path(file, self.repository.root)
        return ""

    def unparsed(self, *words: str) -> str:
        """Return a template or malformed file that has all the words and may be applied, or an empty string."""
        for file in self.repository.containing(words[0]):
            if file in self.repository.errors and all(file in self.repository.containing(word) for word in words):
                is_rendered = file in self._project.rendered
                if not is_rendered and not self._is_foreign(file) and self._is_in_own_chart_or_plain(file):
                    return relative_path(file, self.repository.root)
        return ""

    def _is_in_own_chart_or_plain(self, file: str) -> bool:
        chart, is_template, _ = f"./{file}".rpartition("/templates/")
        return not is_template or join("", chart) in self._folders

    def is_near(self, resource: KubernetesObject) -> bool:
        """Return whether an object lies in one of the project's folders."""
        return folder_of(join("", resource.file)) in self._folders

    def relation(self, resource: KubernetesObject) -> Relation:
        """Return whether an unlisted object is applied with the project."""
        file = join("", resource.file)
        if self._is_foreign(file):
            return Relation.FOREIGN
        relation = self._relation_by_folder(resource, file)
        is_optional = not environment_of(self.repository.words(file)) <= self._environment
        return Relation.POSSIBLE if relation is Relation.APPLIED and is_optional else relation

    def _relation_by_folder(self, resource: KubernetesObject, file: str) -> Relation:
        folder = folder_of(file)
        if file in self._files:  # A patch or a condition may have removed or renamed the object.
            return Relation.FOREIGN if self._is_built or self._project.rendered else Relation.APPLIED
        kustomization = b"".join(self.repository.files.get(join(folder, name), b"") for name in KUSTOMIZATIONS)
        if folder in self._folders:
            return Relation.UNLISTED if self._is_built else Relation.APPLIED
        if self._is_built and re.search(rb"\.\./|kind: *Component", kustomization):
            return Relation.FOREIGN
        is_plain = not (kustomization or self._is_built or "templates" in PurePath(file).parts)
        namespaces = {owner.namespace for owner in self._owners if owner.has_namespace}
        is_certain = is_plain and resource.has_namespace and resource.namespace in namespaces
        return Relation.APPLIED if is_certain else Relation.POSSIBLE

    def _is_foreign(self, file: str) -> bool:
        return self._is_in_other_environment(file) or self._has_nearer_namesake(file)

    def _is_in_other_environment(self, file: str) -> bool:
        other = environment_of(self.repository.words(file))
        return bool(other - self._environment and self._environment - other)

    @cached_property
    def _environment(self) -> frozenset[str]:
        names = " ".join(f"{owner.namespace} {owner.name.value}" for owner in self._owners)
        words = words_of(f"{self._project.variant} {names}").union(*map(self.repository.words, self._files))
        return environment_of(words)

    def _has_nearer_namesake(self, file: str) -> bool:
        """Return whether another definition of a broker is closer to a file than all of the project's files are."""
        branch = next((path for path in _paths_to(file) if path not in self._paths), None)
        return branch is not None and branch in self._namesake_paths

    @cached_property
    def _namesake_paths(self) -> set[tuple[str, ...]]:
        """Return the parts of each other file that defines one of the brokers, and of each folder above it."""
        keys = {(owner.kind, owner.name.value) for owner in self._owners}
        files = {join("", file) for _, name in keys for file in self.repository.containing(name)} - self._files
        paths: set[tuple[str, ...]] = set()
        for file in sorted(files):
            if any((item.kind, item.name.value) in keys for item in self._objects_in(file)):
                paths.update(_paths_to(file))
        return paths

    def _objects_in(self, file: str) -> Iterator[KubernetesObject]:
        data = self.repository.files.get(file, b"")
        if not file.lower().endswith(YAML) or b"openAPIV3Schema" in data:
            return
        for body in self.repository.documents(file):
            kind, namespace = text_at(body, "kind"), text_at(body, "metadata", "namespace")
            if kind and text_at(body, "metadata", "name"):
                name = body.table("metadata")["name"]
                assert isinstance(name, Scalar)
                yield KubernetesObject(
                    kind=kind,
                    api_version=text_at(body, "apiVersion"),
                    name=name,
                    namespace=namespace or DEFAULT_NAMESPACE,
                    body=body,
                    has_namespace=bool(namespace),
                )


def _paths_to(file: str) -> list[tuple[str, ...]]:
    """Return the parts of each folder above a file, outermost first, and then those of the file."""
    parts = PurePath(os.path.abspath(file)).parts
    return [parts[: depth + 1] for depth in range(len(parts))]


def workload_set(workload: KubernetesObject, names: Sequence[str] = ()) -> PodSet:
    """Return the pods of a workload, under their `names` if it runs a broker. May raise `Invalid`."""
    name, labels, count = workload.name.value, pod_labels(workload), replica_count(workload.spec)
    if not names:
        size = 1 if count is None else min(count, MAX_NAMED_REPLICAS)
        names = [f"{name}-{ordinal}" for ordinal in range(size)]
    keys = workload.spec.table("selector").table("matchLabels")
    path = "spec" if workload.kind == "Pod" else "spec.template.spec"
    return PodSet(
        owner=workload,
        cluster_names=[name, *(labels[key] for key in _NAMING_LABELS if labels.get(key))],
        at=workload.spec.scalar("replicas") or workload.name,
        pods=stateful_pods(names) if workload.kind == "StatefulSet" else {pod: {} for pod in names},
        labels=labels,
        spec=pod_spec(workload),
        selector={key: value for key, value in labels.items() if key in keys} or labels,
        common_labels=workload.common_labels if workload.kind in ("Deployment", "StatefulSet") else {},
        affinity_place=f"`{path}` of `{name}`",
        spread_place=f"`{path}` of `{name}`",
        is_size_known=count == len(names) and workload.kind not in _UNCOUNTED,
        doubt=unread_chart(name) if workload.generated_from else doubt_about(workload),
    )


def stateful_pods(names: Iterable[str]) -> dict[str, dict[str, str]]:
    """Return the labels that a StatefulSet gives each of its pods."""
    return {name: {POD_NAME: name, POD_INDEX: name.rpartition("-")[2]} for name in names}


def unread_chart(name: str) -> str:
    """Return the doubt about the pods of a chart whose placement has no reader."""
    return f"momlint does not read the placement of `{name}` from the values of its chart"
