"""Writes the narrowest NetworkPolicy that lets a link connect.

The advice is a new policy, because a rule in an existing one would open every pod that this one selects.
"""

from __future__ import annotations

import json
from collections.abc import Mapping

from momlint.readers.formats.kubernetes.policies.selectors import PodEndpoint
from momlint.readers.formats.reachability import Direction

_DNS_RULE = (
    "{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}, "
    "podSelector: {matchLabels: {k8s-app: kube-dns}}}], ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]}"
)


def flow(labels: Mapping[str, str]) -> str:
    """Write labels as a YAML mapping on one line."""
    return "{" + ", ".join(f"{key}: {json.dumps(value)}" for key, value in labels.items()) + "}"


def allowing_link(direction: Direction, client: PodEndpoint, server: PodEndpoint, port: int | None) -> str:
    """Describe the policy that allows a connection in one direction."""
    if direction is Direction.INGRESS:
        selected, other, key = server, client, "from"
    else:
        selected, other, key = client, server, "to"
    peer = f"podSelector: {_selector(other)}"
    if other.pod.namespace.name != selected.pod.namespace.name:
        name = flow({"kubernetes.io/metadata.name": other.pod.namespace.name})
        peer = f"namespaceSelector: {{matchLabels: {name}}}, {peer}"
    return _policy(selected, direction, f"{{{key}: [{{{peer}}}], ports: [{{port: {port or 'PORT'}}}]}}")


def allowing_dns(client: PodEndpoint) -> str:
    """Describe the policy that lets a pod ask the usual DNS server."""
    return _policy(client, Direction.EGRESS, _DNS_RULE)


def _policy(party: PodEndpoint, direction: Direction, rule: str) -> str:
    namespace = party.pod.namespace
    place = f" in the namespace `{namespace.name}`" if namespace.is_stated else ""
    spec = f"{{podSelector: {_selector(party)}, policyTypes: [{direction.capitalize()}], {direction}: [{rule}]}}"
    return f"a NetworkPolicy{place} with `spec: {spec}`"


def _selector(party: PodEndpoint) -> str:
    # An empty selector would select every pod.
    return f"{{matchLabels: {flow(party.pod.own_selector or {'LABEL': party.name})}}}"
