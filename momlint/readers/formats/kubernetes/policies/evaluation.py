"""Decides whether a set of NetworkPolicies isolates a pod, and whether it allows a connection.

A pod is *isolated* in a direction once any policy selects it. It then accepts only the traffic that one of the
selecting policies allows. An *allowance* is one peer of a rule, with the rule's ports. A result of None means that the
repository does not show the answer.

`allows_dns` decides whether an egress rule lets a pod reach the cluster's DNS server.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.readers.formats.kubernetes.policies.selectors import PodEndpoint, SelectorIndex, all_of, any_of, is_known
from momlint.readers.formats.reachability import (
    NAMESPACE_NAME,
    OF_NAMESPACE,
    Allowance,
    Creator,
    DirectedPolicy,
    Direction,
    Namespace,
    PodIdentity,
    Ports,
    Selector,
    SelectorTerm,
)

#: Linkerd and Istio's ambient mode carry the traffic of all ports to these.
_MESH_PORTS = (4143, 15008)

#: The labels of CoreDNS in most distributions.
_USUAL_LABELS = {NAMESPACE_NAME: "kube-system", "k8s-app": "kube-dns"}
#: OpenShift's server listens on 5353.
_PORT, _OTHER_PORT = 53, 5353
_SYSTEM = re.compile(r"dns|^kube-|^openshift|system")


class Scoped(NamedTuple):
    """A policy that is ignored for the pods named in `alternatives`, because it belongs to some version of them."""

    policy: DirectedPolicy
    alternatives: frozenset[str] = frozenset()


class PolicyTraffic(NamedTuple):
    """A connection as a policy sees it: the pod at the other end, and a test of a rule's ports."""

    peer: PodEndpoint
    has_port: Callable[[Ports], bool | None]


def to_port(port: int | None, destination: PodIdentity) -> Callable[[Ports], bool | None]:
    """Return the test for a TCP connection to a container port, which is None if it is unknown."""

    def has_port(ports: Ports) -> bool | None:
        if ports.protocol != "TCP":
            return False if ports.protocol else None
        if ports == Ports("TCP"):
            return True
        if port is None:
            return None
        if not ports.name:
            if ports.first <= port <= ports.last:
                return True
            return None if ports.first in _MESH_PORTS else False
        if ports.name not in destination.ports:
            return False if destination.creator is Creator.WORKLOAD else None
        protocol, number = destination.ports[ports.name]
        return None if number is None else (protocol, number) == ("TCP", port)

    return has_port


class _Group:
    """The policies that select the same pods for one direction."""

    def __init__(self, members: Sequence[Scoped]) -> None:
        self.members, self.first = members, members[0].policy
        self.alternatives = frozenset.intersection(*(member.alternatives for member in members))

    @cached_property
    def allowances(self) -> SelectorIndex[tuple[Allowance, Scoped]]:
        """Return the allowances by their peers."""
        return SelectorIndex(
            [(allowance.peer, (allowance, member)) for member in self.members for allowance in member.policy.allowances]
        )


class PolicySet:
    """The policies of the project whose main file is `project`. An empty `project` means the whole repository."""

    def __init__(self, policies: Iterable[Scoped], project: str = "") -> None:
        self._project = project
        grouped: dict[tuple[Direction, Namespace, Selector], list[Scoped]] = defaultdict(list)
        for scoped in policies:
            grouped[scoped.policy.direction, scoped.policy.namespace, scoped.policy.pods].append(scoped)
        self._groups = SelectorIndex(
            [(_in_namespace(namespace) + pods, _Group(members)) for (_, namespace, pods), members in grouped.items()]
        )
        self._selecting: dict[PodEndpoint, dict[_Group, bool | None]] = {}

    def isolates(self, party: PodEndpoint, direction: Direction) -> bool | None:
        """Return whether a policy selects a pod for a direction."""
        return any_of(selects for _, selects in self._groups_of(party, direction))

    def isolating(self, party: PodEndpoint, direction: Direction) -> Iterator[DirectedPolicy]:
        """Yield the policies that certainly select a pod for a direction."""
        for group, selects in self._groups_of(party, direction):
            if selects:
                yield from (member.policy for member in group.members)

    def allows(self, party: PodEndpoint, direction: Direction, traffic: PolicyTraffic) -> bool | None:
        """Return whether a policy that selects a pod has a rule for some traffic."""
        results = self._matches(party, direction, traffic)
        if self._project:
            return any_of(results)
        # A policy from outside the project may not be applied, so any possible match makes the answer unknown.
        return None if any(result is not False for result in results) else False

    def _matches(self, party: PodEndpoint, direction: Direction, traffic: PolicyTraffic) -> Iterator[bool | None]:
        for group, selects in self._groups_of(party, direction):
            for allowance, member in group.allowances.candidates(traffic.peer):
                if party.name not in member.alternatives:
                    is_near = not allowance.is_local or traffic.peer.is_in(group.first.namespace, self._project)
                    has_port = not allowance.ports or any_of(map(traffic.has_port, allowance.ports))
                    yield all_of((selects, is_near, has_port, traffic.peer.matches(allowance.peer)))

    def allowances(self, party: PodEndpoint, direction: Direction) -> Iterator[tuple[Allowance, bool | None]]:
        """Yield each allowance that may apply to a pod, and whether it does."""
        for group, selects in self._groups_of(party, direction):
            for member in group.members:
                if party.name not in member.alternatives:
                    yield from ((allowance, selects) for allowance in member.policy.allowances)

    def _groups_of(self, party: PodEndpoint, direction: Direction) -> Iterator[tuple[_Group, bool | None]]:
        if party not in self._selecting:
            results = {group: self._selects(group, party) for group in self._groups.candidates(party)}
            self._selecting[party] = {group: selects for group, selects in results.items() if selects is not False}
        return (item for item in self._selecting[party].items() if item[0].first.direction is direction)

    def _selects(self, group: _Group, party: PodEndpoint) -> bool | None:
        if party.name in group.alternatives:
            return False
        is_applied = True if self._project else None
        return all_of((is_applied, party.is_in(group.first.namespace, self._project), party.matches(group.first.pods)))


def _in_namespace(namespace: Namespace) -> Selector:
    return (SelectorTerm(NAMESPACE_NAME, "In", frozenset([namespace.name])),) if is_known(namespace) else ()


def allows_dns(allowance: Allowance, namespace: Namespace) -> bool | None:
    """Return whether an allowance of a pod in `namespace` reaches the DNS server.

    The repository does not show that server. False therefore means that the rule names other ports, or names the
    namespaces or pods of an application.
    """
    has_port = not allowance.ports or any_of(map(_has_port, allowance.ports))
    is_near: bool | None = True
    if allowance.is_local:
        is_near = None if _SYSTEM.search(namespace.name) else False
    return all_of((has_port, is_near, *map(_selects_server, allowance.peer)))


def _has_port(ports: Ports) -> bool | None:
    if not ports.protocol:
        return None
    if ports.name:
        return None if "dns" in ports.name else False
    if ports.first <= _PORT <= ports.last:
        return True if ports.protocol == "UDP" else None
    return None if ports.first <= _OTHER_PORT <= ports.last else False


def _selects_server(term: SelectorTerm) -> bool | None:
    if term.operator != "In":
        return None
    if _USUAL_LABELS.get(term.key) in term.values:
        return True
    is_name = term.key == NAMESPACE_NAME or (not term.key.startswith(OF_NAMESPACE) and _is_name_key(term.key))
    return False if is_name and not any(map(_SYSTEM.search, term.values)) else None


def _is_name_key(key: str) -> bool:
    return key in ("app", "k8s-app", "name", "app.kubernetes.io/name")
