"""Decides whether an egress rule lets a pod reach the cluster's DNS server. A result of None means unknown."""

from __future__ import annotations

import re

from momlint.readers.formats.kubernetes.policies.selectors import all_of, any_of
from momlint.readers.formats.reachability import NAMESPACE_NAME, OF_NAMESPACE, Allowance, Namespace, Ports, SelectorTerm

#: The labels of CoreDNS in most distributions.
_USUAL_LABELS = {NAMESPACE_NAME: "kube-system", "k8s-app": "kube-dns"}
#: OpenShift's server listens on 5353.
_PORT, _OTHER_PORT = 53, 5353
_SYSTEM = re.compile(r"dns|^kube-|^openshift|system")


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
