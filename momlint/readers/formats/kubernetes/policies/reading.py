"""Converts NetworkPolicy objects to `DirectedPolicy` records, with the defaults of the Kubernetes API.

`PolicyFiles` finds the policies that lie beside a set of plain manifests, in files of their own.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.readers.formats.kubernetes.discovery.repository import environment_of, words_of
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.reachability import (
    OF_NAMESPACE,
    UNKNOWN_SELECTOR,
    Allowance,
    DirectedPolicy,
    Direction,
    Namespace,
    Ports,
    Selector,
    SelectorTerm,
)
from momlint.source.values import Invalid, Scalar, Table, folder_of

#: Calico and Antrea have a kind with the same name.
NATIVE_VERSIONS = ("networking.k8s.io/v1", "extensions/v1beta1")
_PEERS = {Direction.INGRESS: "from", Direction.EGRESS: "to"}
#: A label key with an optional prefix, such as ``app`` or ``app.kubernetes.io/name``.
_KEY = re.compile(r"(?:[a-z0-9.-]+/)?[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?")
_VALUE = re.compile(r"(?:[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?)?")
_DNS_LABEL = re.compile(r"[a-z0-9](?:[a-z0-9-]*[a-z0-9])?")
_UNKNOWN_PEER = Allowance(UNKNOWN_SELECTOR, is_local=False, ports=())


def is_label_key(text: str) -> bool:
    """Return whether Kubernetes accepts a label's key. Any other text is a placeholder."""
    return _KEY.fullmatch(text) is not None


def is_label_value(text: str) -> bool:
    """Return whether Kubernetes accepts a label's value. Any other text is a placeholder."""
    return _VALUE.fullmatch(text) is not None


def is_dns_label(text: str) -> bool:
    """Return whether a text can name a namespace or a port. Any other text is a placeholder."""
    return _DNS_LABEL.fullmatch(text) is not None


def applied_policies(resources: Sequence[KubernetesObject]) -> list[DirectedPolicy]:
    """Return the policies of objects that are applied together. Different versions of one object are uncertain."""
    versions: dict[object, list[list[DirectedPolicy]]] = defaultdict(list)
    for resource in resources:
        if resource.kind == "NetworkPolicy" and resource.api_version in NATIVE_VERSIONS:
            namespace = Namespace(resource.namespace, resource.has_namespace)
            versions[resource.key].append(read_policy(resource.body, resource.name, namespace, resource.common_labels))
    policies: list[DirectedPolicy] = []
    for object_versions in versions.values():
        if len({tuple(policy.content for policy in version) for version in object_versions}) == 1:
            policies += object_versions[0]
        else:
            policies += (policy._replace(is_certain=False) for version in object_versions for policy in version)
    return policies


def read_policy(
    body: Table, name: Scalar, namespace: Namespace, common_labels: Mapping[str, str]
) -> list[DirectedPolicy]:
    """Return a record for each direction that a NetworkPolicy restricts. Kustomize adds `common_labels`."""
    try:
        spec = _only(body.table("spec"), "podSelector", "policyTypes", *Direction)
        if "spec" not in body:
            raise Invalid(name, "no spec")
        pods = read_selector(spec.table("podSelector"), common_labels)
        return [
            DirectedPolicy(name, namespace, direction, pods, tuple(_allowances(spec, direction, common_labels)))
            for direction in _directions(spec)
        ]
    except Invalid:
        # A cluster rejects this text, so the policy is missing or a tool completes it.
        return unknown_policy(name, namespace)


def unknown_policy(at: Scalar, namespace: Namespace) -> list[DirectedPolicy]:
    """Return the records of a policy that may restrict and allow anything in its namespace."""
    return [
        DirectedPolicy(at, namespace, direction, UNKNOWN_SELECTOR, (_UNKNOWN_PEER,), is_certain=False)
        for direction in Direction
    ]


def _directions(spec: Table) -> list[Direction]:
    stated = {value.value for value in spec.scalars("policyTypes")}
    if not stated <= {"Ingress", "Egress"}:
        raise Invalid(spec.at["policyTypes"], "unknown type")
    if stated:
        return [direction for direction in Direction if direction.capitalize() in stated]
    return [*Direction] if _items(spec, "egress") else [Direction.INGRESS]


def _allowances(spec: Table, direction: Direction, common_labels: Mapping[str, str]) -> Iterator[Allowance]:
    """Yield an allowance for each peer of each rule in one direction. A rule without peers allows every peer."""
    for rule in _items(spec, direction):
        _only(rule, _PEERS[direction], "ports")
        ports = tuple(_ports(entry) for entry in _items(rule, "ports"))
        peers = _items(rule, _PEERS[direction])
        if not peers:
            yield Allowance((), is_local=False, ports=ports)
        for peer in peers:
            _only(peer, "podSelector", "namespaceSelector", "ipBlock")
            is_local = peer.get("namespaceSelector") is None
            if peer.get("ipBlock") is not None:
                # The addresses of pods are unknown, and network plugins differ in whether a block can match them.
                yield _UNKNOWN_PEER._replace(ports=ports)
            elif is_local and peer.get("podSelector") is None:
                raise Invalid(rule.at[_PEERS[direction]], "empty peer")
            else:
                terms = read_selector(peer.table("namespaceSelector"), {})
                namespaces = tuple(term._replace(key=OF_NAMESPACE + term.key) for term in terms)
                yield Allowance(read_selector(peer.table("podSelector"), common_labels) + namespaces, is_local, ports)


def _ports(entry: Table) -> Ports:
    """Convert a ``ports`` entry to a range or a named port. An invalid entry gives ``Ports("")``, which is unknown."""
    _only(entry, "protocol", "port", "endPort")
    protocol, port, end = entry.string("protocol") or "TCP", entry.string("port"), entry.string("endPort")
    if protocol not in ("TCP", "UDP", "SCTP"):
        return Ports("")
    if not port and not end:
        return Ports(protocol)
    first, last = number(port), number(end or port)
    if first and last and first <= last:
        return Ports(protocol, first, last)
    return Ports(protocol, name=port) if first is None and is_dns_label(port) and not end else Ports("")


def read_selector(table: Table, common_labels: Mapping[str, str]) -> Selector:
    """Convert a label selector, to which Kustomize adds `common_labels`. May raise `Invalid`."""
    _only(table, "matchLabels", "matchExpressions")
    written = table.table("matchLabels")
    wanted = {key: written.string(key) for key in written}
    if isinstance(table.get("matchLabels"), Table):  # Kustomize extends this mapping, but does not create it.
        wanted |= common_labels
    terms = [SelectorTerm(key, "In", frozenset([value])) for key, value in sorted(wanted.items())]
    for expression in _items(table, "matchExpressions"):
        _only(expression, "key", "operator", "values")
        values = frozenset(value.value for value in expression.scalars("values"))
        terms.append(SelectorTerm(expression.string("key"), expression.string("operator"), values))
    return tuple(term if _is_readable(term) else UNKNOWN_SELECTOR[0] for term in terms)


def _is_readable(term: SelectorTerm) -> bool:
    operators = ("In", "NotIn") if term.values else ("Exists", "DoesNotExist")
    return term.operator in operators and is_label_key(term.key) and all(map(is_label_value, term.values))


def _items(table: Table, key: str) -> list[Table]:
    """Return a list of mappings. Unlike `tables`, it keeps the empty ones, which allow everything."""
    value = table.get(key)
    if value is None:
        return []
    if not isinstance(value, list) or not all(isinstance(item, Table) for item in value):
        raise Invalid(table.at[key], phrase("not-mappings", key=key))
    return [item for item in value if isinstance(item, Table)]


def _only(table: Table, *keys: str) -> Table:
    """Return a mapping. Raise `Invalid` if it has another key, such as a misspelt one or a patch directive."""
    for key in sorted(table.keys() - keys):
        raise Invalid(table.at[key], f"Kubernetes has no field `{key}` here")
    return table


class PolicyFiles:
    """The manifests that have policies and belong to no set. Grouping ignores them, so they name no variant."""

    def __init__(self, manifests: Sequence[Manifest], grouped: Collection[Manifest]) -> None:
        self._by_folder: dict[str, list[Manifest]] = defaultdict(list)
        for manifest in manifests:
            policies = [resource for resource in manifest.resources if resource.kind == "NetworkPolicy"]
            if policies and manifest not in grouped:
                self._by_folder[folder_of(manifest.file)].append(replace(manifest, resources=policies))

    def beside(self, members: Sequence[Manifest]) -> Iterator[Manifest]:
        """Yield the policy files in the folders of a set of manifests.

        A file whose path names an environment applies only to a set in that environment.
        """
        if not self._by_folder:
            return
        environments = environment_of(words_of(" ".join(member.file for member in members)))
        for folder in dict.fromkeys(folder_of(member.file) for member in members):
            for manifest in self._by_folder.get(folder, ()):
                if environment_of(words_of(manifest.file)) <= environments:
                    yield manifest
