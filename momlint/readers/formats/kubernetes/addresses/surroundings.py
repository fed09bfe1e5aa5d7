"""Searches a whole repository for what may affect a connection between two pods.

Before momlint reports that a NetworkPolicy blocks a link, it must rule out policies, namespace labels and pods that
other projects, templates or scripts define. The search is textual, and assumes the worst about files it cannot parse.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property

from momlint.base.literals import matches
from momlint.base.screening import NameTest
from momlint.readers.formats.kubernetes import BUILT_IN, KUSTOMIZATIONS, WORKLOADS, document_ranges, without_blobs
from momlint.readers.formats.kubernetes.discovery.go_templates import parse_template
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository, text_of
from momlint.readers.formats.kubernetes.policies.reading import (
    NATIVE_VERSIONS,
    is_label_key,
    is_label_value,
    read_policy,
    unknown_policy,
)
from momlint.readers.formats.kubernetes.policies.selectors import ABSENT, UNKNOWN
from momlint.readers.formats.reachability import DirectedPolicy, Namespace
from momlint.source.decoding import as_utf8, decode
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join, walk

#: Matches the definition of a policy of any kind, in YAML, JSON, a script or Terraform.
_POLICY = re.compile(r"""(?i:kind)["']? *[:=] *["']?\w*Network[Pp]olicy(?:List)?\b|kubernetes_network_policy""")
_POLICY_WORD = rb"(?i)network_?polic|netpol"
_NAMESPACE = rb"""kind["']? *: *["']?Namespace\b"""
_GENERATOR = re.compile(r"\.(?:j2|jinja2?|jsonnet|libsonnet|cue|tmpl|template|tftpl|ya?ml\.\w+)$")
#: A command that changes a policy, such as the arguments in ``kubectl delete -n prod netpol deny-all``.
_POLICY_COMMAND = re.compile(r"\b(?:delete|patch|edit) +(?:-\S+ +\S+ +)*(?:netpol|networkpolic)")
_PLUGIN_POLICY = re.compile(r"\wNetworkPolicy|projectcalico")
_LABELS_NAMESPACES = rb"\blabel\b.*\b(?:ns|namespaces?)\b|managedNamespaceMetadata|kubernetes_labels"
#: The labels that platforms give a namespace. ``helm install --create-namespace`` sets ``name``.
_OF_PLATFORM = re.compile(r"name|.*\b(?:openshift|cattle|fluxcd|argoproj|kubernetes|azure)\.(?:io|com)/.*")
_CHANGES_LABELS = rb"commonLabels|commonMetadata|labels:|Namespace"
ANYWHERE = Namespace("", is_stated=False)
_START_NO_PODS = {*BUILT_IN, "NetworkPolicy", "PodDisruptionBudget", "ServiceMonitor", "PodMonitor"} - {*WORKLOADS}


@dataclass
class FilePolicies:
    """The policies in one file. `foreign` holds the namespaces of the policies of network plugins, which can deny."""

    #: The well-formed NetworkPolicy documents, which the reader of a project also finds.
    plain: list[DirectedPolicy]
    unknown: list[DirectedPolicy]
    foreign: list[Namespace]
    #: Whether it patches or deletes a policy.
    changes: bool = False


@dataclass
class _Document:
    """One document of a manifest, or the whole of another file."""

    source: PackagingFile
    text: str

    @cached_property
    def bodies(self) -> list[Table]:
        """Return the objects. A script or a malformed document has none."""
        return _objects(self.source, self.text) if _is_manifest(self.source.file) else []

    def matches(self, pattern: bytes) -> bool:
        return matches(pattern, self.text.encode(errors="replace"))


class Surroundings:
    """The files of a repository, and the Kubernetes `manifests` of the run, which may lie outside it."""

    def __init__(self, repository: ManifestRepository, manifests: Mapping[str, bytes]) -> None:
        self._repository, self._manifests = repository, manifests
        self._namespace_labels: dict[tuple[str, str], str] = {}
        self._matched: dict[bytes, dict[str, bytes]] = {}
        self._split: dict[str, list[_Document]] = {}

    @cached_property
    def _other_files(self) -> dict[str, bytes]:
        """Return the run's manifests outside the repository, and the templates from which tools may generate more."""
        outside = {file: data for file, data in self._manifests.items() if file not in self._repository.files}
        return outside | self._repository.other_files(_may_generate_manifests)

    @cached_property
    def _names(self) -> set[str]:
        return {join("", file) for file in (*self._repository.files, *self._other_files)}

    def _matching(self, pattern: bytes) -> dict[str, bytes]:
        if pattern not in self._matched:
            others = {file: data for file, data in self._other_files.items() if matches(pattern, as_utf8(data))}
            files = self._repository.matching(pattern) | others
            self._matched[pattern] = {join("", file): as_utf8(data) for file, data in files.items()}
        return self._matched[pattern]

    def mentions(self, pattern: bytes) -> bool:
        """Return whether a manifest, script or Terraform file matches a pattern."""
        return bool(self._matching(pattern))

    def files_matching(self, pattern: bytes) -> set[str]:
        """Return the manifests, scripts and Terraform files that match a pattern."""
        return set(self._matching(pattern))

    def policies(self) -> Iterator[tuple[str, FilePolicies]]:
        """Yield each file that may define or change policies."""
        for file, data in self._matching(_POLICY_WORD).items():
            found = FilePolicies([], [], [])
            for document in self._documents(file, data):
                if document.matches(_POLICY_WORD):
                    code = re.sub(r"(?m)^\s*#.*", "", document.text)
                    if _POLICY.search(code) or _POLICY_COMMAND.search(code):
                        self._add_policies(found, document.source, code, document.bodies)
            yield file, found

    def _add_policies(self, found: FilePolicies, source: PackagingFile, code: str, bodies: list[Table]) -> None:
        """Add the policies in one part of a file to `found`. `code` is its text, and `bodies` are its parsed documents.

        A policy that cannot be parsed, or that has template directives, is unknown and may apply in any namespace.
        """
        if any(text_of(body, "kind") == "CustomResourceDefinition" for body in bodies):
            return
        policies = [body for body in bodies if text_of(body, "kind").endswith("NetworkPolicy")]
        if not policies or re.search(r"(?m)^[ \t-]*\{\{", code):
            # A patch, a template with conditions, a script, or an object that generates policies.
            found.unknown.extend(unknown_policy(Scalar("", source), ANYWHERE))
            if _PLUGIN_POLICY.search(code):
                found.foreign.append(ANYWHERE)
            found.changes |= "patch" in code or _POLICY_COMMAND.search(code) is not None
            return
        for body in policies:
            name = text_of(body, "metadata.namespace")
            namespace = Namespace(name, is_stated=True) if name and not self._is_kustomized(source.file) else ANYWHERE
            kind = text_of(body, "kind")
            if kind == "NetworkPolicy" and text_of(body, "apiVersion") in NATIVE_VERSIONS:
                is_named = text_of(body, "metadata.name") and not re.search(r": *\{\{", code)
                collected = found.plain if is_named else found.unknown
                collected.extend(read_policy(body, body.at["kind"], namespace, {}))
            else:
                found.foreign.append(namespace if kind in ("NetworkPolicy", "CiliumNetworkPolicy") else ANYWHERE)

    def _is_kustomized(self, file: str) -> bool:
        """Return whether a kustomization may move the objects of a file to another namespace."""
        return any(join(folder_of(file), name) in self._names for name in KUSTOMIZATIONS)

    def namespace_label(self, name: str, key: str) -> str:
        """Return the value of a label of a namespace, or `ABSENT` or `UNKNOWN`."""
        if (name, key) not in self._namespace_labels:
            values = {_label(labels, key) for labels in self._namespaces.get(name, ())}
            is_certain = len(values) == 1 and not any(key.encode() in data for data in self._labelling)
            if values == {ABSENT} and _OF_PLATFORM.fullmatch(key):
                is_certain = False
            self._namespace_labels[name, key] = values.pop() if is_certain else UNKNOWN
        return self._namespace_labels[name, key]

    @cached_property
    def _namespaces(self) -> dict[str, list[Mapping[str, str]]]:
        """Return the labels of each definition of a namespace."""
        namespaces: dict[str, list[Mapping[str, str]]] = defaultdict(list)
        for file, data in self._matching(_NAMESPACE).items():
            for document in self._documents(file, data):
                if "Namespace" not in document.text:
                    continue
                for body in document.bodies:
                    if text_of(body, "kind") == "Namespace":
                        # A template directive may add any label. An invalid key marks the labels as incomplete.
                        labels = {"{{": ""} if document.matches(rb"(?m)^\s*\{\{") else _labels_at(body, "metadata")
                        namespaces[text_of(body, "metadata.name")].append(labels)
        return namespaces

    @cached_property
    def _labelling(self) -> list[bytes]:
        """Return the files that may add labels to a namespace."""
        kustomizations = [
            data
            for file, data in self._matching(_CHANGES_LABELS).items()
            if b"Kustomization" in data or os.path.basename(file) in KUSTOMIZATIONS
        ]
        return [*self._matching(_LABELS_NAMESPACES).values(), *kustomizations]

    def selectors_of(self, service: str) -> Iterator[dict[str, str]]:
        """Yield the selector of each Service with a name. It is empty if the Service has none."""
        for document in self._words.get(service, ()):
            for body in document.bodies:
                if (text_of(body, "kind"), text_of(body, "metadata.name")) == ("Service", service):
                    yield {path[-1]: value.value for path, value in walk(body) if path[:2] == ("spec", "selector")}

    def may_start_pod(self, selector: Mapping[str, str], values: Collection[str]) -> bool:
        """Return whether a pod may match a Service's selector. A file that starts one must have all of `values`."""
        documents = min((self._words.get(value, ()) for value in values), key=len)
        return any(
            all(value in document.text for value in values) and _may_start(document.bodies, selector)
            for document in documents
        )

    @cached_property
    def _words(self) -> Mapping[str, list[_Document]]:
        """Map each word that can be a label's value to the documents that have it."""
        documents = defaultdict(list)
        for file, data in self._matching(b"").items():
            for document in self._documents(file, data):
                for word in {"", *re.findall(r"[\w.-]+", without_blobs(document.text))}:
                    documents[word].append(document)
        return documents

    def _documents(self, file: str, data: bytes) -> list[_Document]:
        if file not in self._split:
            source = PackagingFile(file, decode(data)[0], folder_of(file))
            text = source.text.text
            self._split[file] = [_Document(source, text[start:end]) for start, end in _ranges(file, text)]
        return self._split[file]


def _is_manifest(file: str) -> bool:
    return file.lower().endswith((*YAML, ".json"))


def _ranges(file: str, text: str) -> list[tuple[int, int]]:
    return document_ranges(text) if _is_manifest(file) else [(0, len(text))]


def _objects(source: PackagingFile, text: str) -> list[Table]:
    # Parsing a document alone keeps the work linear in a file with thousands of them.
    alone = source._replace(text=decode(text.encode("utf-8", "replace"))[0])
    try:
        bodies = parse_template(alone)
    except Invalid:
        return []  # The callers assume that such a document may define anything that it mentions.
    objects = []
    for body in bodies:
        items = body.get("objects") if text_of(body, "kind") == "Template" else body.get("items")
        objects += [item for item in items if isinstance(item, Table)] if isinstance(items, list) else [body]
    return objects


def _labels_at(body: Table, *keys: str) -> dict[str, str]:
    """Return the labels below some keys. Labels that are no mapping give a key that is a placeholder."""
    prefix = (*keys, "labels")
    found = ((path[len(prefix) :], value) for path, value in walk(body) if path[: len(prefix)] == prefix)
    return {" ".join(path): value.value for path, value in found}


def _label(labels: Mapping[str, str], key: str) -> str:
    if key in labels:
        return labels[key] if is_label_value(labels[key]) else UNKNOWN
    return ABSENT if all(map(is_label_key, labels)) else UNKNOWN


def _may_start(bodies: list[Table], selector: Mapping[str, str]) -> bool:
    """Return whether a document may start a pod that matches a selector. One without objects may start any."""
    for body in bodies:
        kind = text_of(body, "kind")
        if kind in WORKLOADS:
            template = {"Pod": (), "CronJob": ("spec", "jobTemplate", "spec", "template")}.get(
                kind, ("spec", "template")
            )
            labels = _labels_at(body, *template, "metadata")
            if all(_label(labels, key) in (value, UNKNOWN) for key, value in selector.items()):
                return True
        elif kind not in _START_NO_PODS and "momlint" not in body:
            return True
    return not bodies


@NameTest
def _may_generate_manifests(name: str) -> bool:
    return _GENERATOR.search(name) is not None
