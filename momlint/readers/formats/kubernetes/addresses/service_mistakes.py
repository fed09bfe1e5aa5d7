"""Finds the Services that are meant for a broker but do not reach it, because of a wrong selector or target port."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.hosts import CLUSTER_NETWORK
from momlint.base.spelling import differ_in_number, is_near
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.addresses.networks import PodSelection, forwarded_ports
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, tables
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, selector
from momlint.readers.formats.kubernetes.policies.reading import is_dns_label, is_label_key, is_label_value
from momlint.readers.formats.kubernetes.policies.selectors import creator_of
from momlint.readers.formats.model import Service
from momlint.readers.formats.reachability import NOT_TCP, Creator, MissedPod
from momlint.source.values import Scalar

_SUFFIXES = ("-svc", "-service", "-headless")


def add_missed_pods(cluster: KubernetesCluster, services: Mapping[Pod, Service], brokers: Sequence[Pod]) -> None:
    """Record each selector that misses a broker, and each named target port that a broker lacks."""
    selection = PodSelection(services)
    named: dict[str, dict[KubernetesObject, Pod]] = defaultdict(dict)
    for broker in brokers:
        if creator_of(broker) is Creator.WORKLOAD:
            for name in (broker.owner.name.value, broker.subdomain):
                named[name].setdefault(broker.owner, broker.main or broker)
    if not named:
        return
    for resource in cluster.services:
        with cluster.reading(resource):
            if "externalName" in resource.spec or not resource.spec.table("selector"):
                continue
            if selected := selection.replicas(resource):
                _add_missing_ports(cluster, resource, selected, services)
            elif (pod := _intended(resource, named)) and pod in services and _is_literal(resource, pod):
                services[pod].missed_by = [*services[pod].missed_by, _missed(resource, pod)]


def _intended(resource: KubernetesObject, named: Mapping[str, Mapping[KubernetesObject, Pod]]) -> Pod | None:
    """Return the only broker in a Service's namespace that is named like it, or has it as its ``serviceName``.

    Otherwise, return the only one in the Service's file that declares one of its target ports and has a similar label.
    """
    name = resource.name.value
    for stem in (name, *(name.removesuffix(suffix) for suffix in _SUFFIXES)):
        pods = [pod for owner, pod in named.get(stem, {}).items() if owner.namespace == resource.namespace]
        if pods:
            return pods[0] if len(pods) == 1 else None
    beside = {
        pod
        for workloads in named.values()
        for owner, pod in workloads.items()
        if (owner.file, owner.namespace) == (resource.file, resource.namespace)
        if _has_target_port(resource, pod) and _has_similar_label(resource, pod)
    }
    return beside.pop() if len(beside) == 1 else None


def _has_target_port(resource: KubernetesObject, pod: Pod) -> bool:
    declared = {number(port.string("containerPort")) for port in tables(pod.container, "ports")}
    return any(target and target in declared for target in forwarded_ports(resource, pod).values())


def _has_similar_label(resource: KubernetesObject, pod: Pod) -> bool:
    """Return false for a selector that names something else, such as a proxy that another repository deploys."""
    return any(
        wanted in label or label in wanted or (is_near(wanted, label, 1) and not differ_in_number(wanted, label))
        for wanted in filter(None, selector(resource).values())
        for label in filter(None, pod.labels.values())
    )


def _is_literal(resource: KubernetesObject, pod: Pod) -> bool:
    labels = [*selector(resource).items(), *pod.labels.items()]
    return all(is_label_key(key) and is_label_value(value) for key, value in labels)


def _missed(resource: KubernetesObject, pod: Pod) -> MissedPod:
    name, namespace = resource.name.value, resource.namespace
    hosts = {(CLUSTER_NETWORK, host) for host in dns_names(name, namespace)}
    hosts.add((f"{CLUSTER_NETWORK}/{namespace}", name.lower()))
    ports = tuple(forwarded_ports(resource, pod).items())
    written = {key: value for key, value in selector(resource).items() if key not in resource.common_labels}
    return MissedPod(resource.name, written, resource.spec.at["selector"], frozenset(hosts), ports)


def _add_missing_ports(
    cluster: KubernetesCluster, resource: KubernetesObject, selected: Sequence[Pod], services: Mapping[Pod, Service]
) -> None:
    """Record the named target ports that no selected pod has, and the ports without TCP. Neither has an endpoint."""
    identities = [services[pod].pod for pod in selected]
    if not all(pod and pod.creator is Creator.WORKLOAD and all(map(is_dns_label, pod.ports)) for pod in identities):
        return
    declared = {name for pod in identities if pod for name, (protocol, _) in pod.ports.items() if protocol == "TCP"}
    missing = {port: target for port, target in _named_targets(resource) if target.value not in declared}
    missing |= _without_tcp(resource)
    # A headless Service resolves to the pod's own address, and maps no port.
    if not missing or resource.spec.string("clusterIP") == "None" or _selects_others(cluster, resource, selected):
        return
    for pod in selected:
        hosts = (resource.name.value.lower(), *dns_names(resource.name.value, pod.owner.namespace))
        entries = {(host, port): target for host in hosts for port, target in missing.items()}
        services[pod].missing_ports = {**services[pod].missing_ports, **entries}


def _named_targets(resource: KubernetesObject) -> Iterator[tuple[int, Scalar]]:
    """Yield the number and the ``targetPort`` of each TCP port of a Service whose target is a port name."""
    for entry in tables(resource.spec, "ports"):
        port, target = number(entry.string("port")), entry.scalar("targetPort")
        is_named = target is not None and number(target.value) is None and is_dns_label(target.value)
        if port and target and is_named and entry.string("protocol") in ("", "TCP"):
            yield port, target


def _without_tcp(resource: KubernetesObject) -> dict[int, Scalar]:
    """Return the ``protocol`` of each port, if a Service has no TCP port. `forwarded_ports` covers the other cases."""
    protocols = {}
    for entry in tables(resource.spec, "ports"):
        port, protocol = number(entry.string("port")), entry.scalar("protocol")
        if port is None or protocol is None or protocol.value not in NOT_TCP:
            return {}
        protocols[port] = protocol
    return protocols


def _selects_others(cluster: KubernetesCluster, resource: KubernetesObject, selected: Sequence[Pod]) -> bool:
    """Return whether a Service also selects a workload that does not concern brokers."""
    owners, wanted = {pod.owner for pod in selected}, selector(resource).items()
    return any(wanted <= pod_labels(other).items() for other in cluster.of_kind(*WORKLOADS) if other not in owners)
