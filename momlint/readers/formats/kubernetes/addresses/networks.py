"""Gives pods their host names and ports.

These come from the Services, Routes and Ingresses that lead to a pod, from the nodes that expose it, and from Skupper.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from pathlib import PurePath

from momlint.base.hosts import ANY_DOMAIN, ANY_HOST, ASSIGNED_PORT, CLUSTER_NETWORK, DEFAULT_NAMESPACE
from momlint.base.phrasing import phrase
from momlint.model.facts.choices import SharedAddress
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import ROUTES, WORKLOADS
from momlint.readers.formats.kubernetes.addresses.claims import addresses_in
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, dns_names
from momlint.readers.formats.kubernetes.model.objects import ExposedAddress, KubernetesObject, number, tables
from momlint.readers.formats.kubernetes.model.workloads import POD_INDEX, POD_NAME, replica_count, selector
from momlint.readers.formats.kubernetes.parsing.fields import resource_gaps
from momlint.readers.formats.model import Service
from momlint.source.placeholders import unknown_names
from momlint.source.values import Table, text_at, walk

_HOSTNAME = "kubernetes.io/hostname"


class PodSelection:
    """Finds the pods that a Service selects."""

    def __init__(self, pods: Iterable[Pod]) -> None:
        self._labelled: dict[tuple[str, str], list[Pod]] = defaultdict(list)
        for pod in pods:
            if pod.main:
                continue
            for label in _labels(pod):
                self._labelled[label].append(pod)

    def of(self, service: KubernetesObject) -> list[Pod]:
        """Return one pod of each selected workload. It gets the names, and `balanced` adds the other replicas."""
        return [*{_group_of(pod): pod for pod in reversed(self.replicas(service))}.values()]

    def replicas(self, service: KubernetesObject) -> list[Pod]:
        """Return every selected pod."""
        wanted = set(selector(service).items())
        fewest = min((self._labelled[label] for label in wanted), key=len, default=[])
        pods = [pod for pod in fewest if wanted <= _labels(pod)]
        if in_namespace := [pod for pod in pods if pod.owner.namespace == service.namespace]:
            return in_namespace
        return [pod for pod in pods if not (pod.owner.has_namespace and service.has_namespace)]


def connect(cluster: KubernetesCluster, services: Mapping[Pod, Service], exposures: Iterable[ExposedAddress]) -> None:
    """Set the networks, ports and host aliases of the services."""
    selection = PodSelection(services)
    aliases: dict[str, dict[str, str]] = defaultdict(dict)
    namespaces = {DEFAULT_NAMESPACE, *(pod.owner.namespace for pod in services)}
    for resource in cluster.of_kind("Service"):
        with cluster.reading(resource):
            target = resource.spec.string("externalName").lower().rstrip(".")
            if unknown_names(target):
                message = phrase("external-name-placeholder")
                cluster.project.problems.append(resource.name.problem(message, "pass its value with `--var`"))
            elif target:
                # An object without a namespace is applied to the namespace of the pods that use it.
                possible = [resource.namespace] if resource.has_namespace else sorted(namespaces)
                for namespace in possible:
                    if cluster.find("Service", resource.name.value, namespace) is resource:
                        aliases[namespace][resource.name.value] = target
                        aliases[""].update(dict.fromkeys(dns_names(resource.name.value, namespace), target))
            else:
                hosts = {_group_of(pod): _expose(resource, pod, services[pod]) for pod in selection.of(resource)}
                for pod in selection.replicas(resource):
                    services[pod].balanced |= hosts[_group_of(pod)]
                    _name_below(resource, pod, services[pod])
                    if selector(resource).keys().isdisjoint((POD_NAME, POD_INDEX)):
                        _share(resource, pod, services[pod], hosts[_group_of(pod)])
    for route in cluster.of_kind(*ROUTES):
        with cluster.reading(route):
            _route(cluster, route, selection, services)
    for exposure in (*annotated(cluster), *exposures):
        for pod in _exposed(cluster, exposure, selection, services):
            _add(services[pod], CLUSTER_NETWORK, [exposure.address.lower()])
    for pod, service in services.items():
        for host in pod.routes:
            _add_route(service, host)
        _add(service, CLUSTER_NETWORK, pod.addresses)
        with cluster.reading(pod.owner):
            service.extra_hosts = aliases[""] | aliases[pod.owner.namespace] | host_aliases(pod.spec)
            if pod.main and pod.main in services:
                service.shares_network = services[pod.main].name
            else:
                _name_pod(pod, service, cluster.project.file, cluster.products)
                service.shares_network = "host" if uses_host_network(pod) else None
            publish(cluster, pod, services.get(pod.main or pod, service))


def _group_of(pod: Pod) -> object:
    """Return a pod's workload. The workloads of one release form one cluster, so they count as one."""
    whole = [pod.labels.get(f"app.kubernetes.io/{key}") for key in ("instance", "name", "part-of")]
    if pod.owner.kind == "StatefulSet" and "helm.sh/chart" in pod.labels and all(whole):
        return pod.owner.namespace, pod.image, *whole  # The pools of a rendered chart.
    return pod.owner.release or pod.owner


def _labels(pod: Pod) -> set[tuple[str, str]]:
    return {*pod.labels.items(), *((POD_NAME, host.partition(".")[0]) for host in pod.hosts)}


def _share(resource: KubernetesObject, pod: Pod, service: Service, hosts: set[str]) -> None:
    """Record that the `hosts` of a Service lead to every replica of a pod's workload."""
    service.container = service.container._replace(has_shared_address=True)
    workload = pod.owner
    if workload.kind not in WORKLOADS:
        return
    stated = replica_count(workload.spec) or 1
    replicas = max(stated, pod.replicas or 1)
    if replicas == 1:
        return
    at = workload.spec.scalar("replicas") or workload.name
    address = service.container.shared_address or SharedAddress(
        workload.name.value, replicas, (at.source.file, at.span), frozenset(), is_autoscaled=stated == 1
    )
    ports = address.balanced_ports.union(filter(None, forwarded_ports(resource, pod).values()))
    address = address._replace(hosts=address.hosts | hosts, balanced_ports=ports)
    service.container = service.container._replace(shared_address=address)


def host_aliases(spec: Table) -> dict[str, str]:
    """Return the IP address of each host name that a pod spec defines."""
    entries = tables(spec, "hostAliases")
    return {host.value.lower(): entry.string("ip") for entry in entries for host in entry.scalars("hostnames")}


def _name_pod(pod: Pod, service: Service, file: str, products: Products) -> None:
    """Give a pod its own DNS names, and put it on the cluster's and its namespace's networks."""
    namespace = pod.owner.namespace
    pod_names = [f"{pod.hostname}.{pod.subdomain}"] if pod.hostname and pod.subdomain else []
    for name in (*pod.services, *pod.hosts, *pod_names):
        _add_name(service, name, namespace)
    service.balanced = service.balanced.union(*(_spellings(name, namespace) for name in pod.shared_services))
    # No host has a name with a slash. These put the pod on its networks, and let MOM815 find similar addresses.
    hints = {pod.name, *(node.partition(".")[0] for node in node_names(pod))}
    if products.common_words.issuperset(pod.owner.name.value.split("-")):
        hints |= {namespace, products.stem_of(pod.owner.file.removesuffix(".yml")), PurePath(file).parent.name}
    for network in (CLUSTER_NETWORK, f"{CLUSTER_NETWORK}/{namespace}"):
        _add(service, network, [f"{hint.lower()}/" for hint in hints])
    if pod.hostname:
        service.extra_hosts = {pod.hostname: pod_names[0] if pod_names else "localhost", **service.extra_hosts}


def _name_below(resource: KubernetesObject, pod: Pod, service: Service) -> None:
    """Give a pod without a namespace its own names in the namespace of the Service that is its subdomain."""
    if not pod.owner.has_namespace and pod.hostname and pod.subdomain == resource.name.value:
        for name in (*pod.hosts, f"{pod.hostname}.{pod.subdomain}"):
            _add_name(service, name, resource.namespace)


def _add(service: Service, network: str, names: Iterable[str]) -> None:
    service.networks = {**service.networks, network: service.networks.get(network, frozenset()).union(names)}


def _add_name(service: Service, name: str, namespace: str) -> set[str]:
    """Add a name in a namespace, and return all its spellings."""
    spellings = _spellings(name, namespace)
    _add(service, CLUSTER_NETWORK, spellings - {name.lower()})
    _add(service, f"{CLUSTER_NETWORK}/{namespace}", [name.lower()])
    return spellings


def _spellings(name: str, namespace: str) -> set[str]:
    return {name.lower(), *dns_names(name, namespace), f"{name}.{namespace}.svc.cluster.local.".lower()}


def _expose(resource: KubernetesObject, pod: Pod, service: Service) -> set[str]:
    """Give a pod the names and ports of a Service, and return the names."""
    service.problems += resource_gaps(resource)
    hosts = _add_name(service, resource.name.value, (resource if resource.has_namespace else pod.owner).namespace)
    outer = addresses_in(resource.body)
    _add(service, CLUSTER_NETWORK, outer)
    if ports := forwarded_ports(resource, pod):
        service.ports = {**service.ports, **dict.fromkeys(sorted(hosts | outer), ports)}
        service.port_lists += (resource.spec.at["ports"].location,)
    for entry in _tcp_ports(resource):
        node_port = number(entry.string("nodePort"))
        if not node_port and resource.spec.string("type") == "NodePort":
            node_port = ASSIGNED_PORT
        if node_port and (target := _target(entry, pod)):
            service.published = {**service.published, node_port: target}
    return hosts | outer


def forwarded_ports(resource: KubernetesObject, pod: Pod) -> dict[int, int | None]:
    """Map each port of a Service to a container port. The result is empty if any port may be forwarded."""
    entries = _tcp_ports(resource)
    ports = {port: _target(entry, pod) for entry in entries if (port := number(entry.string("port")))}
    # A headless Service resolves to the pod's own address, so it neither maps nor restricts ports.
    return ports if resource.spec.string("clusterIP") != "None" and len(ports) == len(entries) else {}


def _tcp_ports(resource: KubernetesObject) -> list[Table]:
    return [entry for entry in tables(resource.spec, "ports") if entry.string("protocol") in ("", "TCP")]


def _target(entry: Table, pod: Pod) -> int | None:
    """Return the container port behind a port of a Service, or None if it is unknown."""
    target = entry.string("targetPort") or entry.string("port")
    containers = [pod.container, *tables(pod.spec, "containers"), *tables(pod.spec, "initContainers")]
    named = {
        port.string("name"): port.string("containerPort")
        for container in containers
        for port in tables(container, "ports")
    }
    return number(named.get(target, target))


def _route(
    cluster: KubernetesCluster, route: KubernetesObject, selection: PodSelection, services: Mapping[Pod, Service]
) -> None:
    for host, name in _backends(route):
        backend = cluster.find("Service", name, route.namespace)
        managed = (pod for pod in services if name in pod.services and route.may_be_in(pod.owner.namespace))
        pods: Iterable[Pod] = selection.of(backend) if backend else managed
        for pod in pods:
            _add_route(services[pod], host)
        shared = (pod for pod in services if name in pod.shared_services and route.may_be_in(pod.owner.namespace))
        replicas: Iterable[Pod] = selection.replicas(backend) if backend else shared
        for pod in replicas:
            services[pod].balanced |= {host}


def _add_route(service: Service, host: str) -> None:
    # The router may end TLS or choose by path, so the listener is unknown.
    service.ports = {**service.ports, host: {80: None, 443: None, **service.ports.get(host, {})}}
    _add(service, CLUSTER_NETWORK, [host])


def _exposed(
    cluster: KubernetesCluster, exposure: ExposedAddress, selection: PodSelection, pods: Iterable[Pod]
) -> list[Pod]:
    """Return the pods behind the Service or workload that Skupper or ``kubectl expose`` exposes."""
    is_service, name, namespace, _ = exposure
    near = [pod for pod in pods if not namespace or pod.owner.may_be_in(namespace)]
    if not is_service:
        return [*{pod.owner: pod for pod in reversed(near) if pod.owner.name.value == name}.values()]
    selected = {
        pod for service in cluster.of_kind("Service") if service.name.value == name for pod in selection.of(service)
    }
    return [pod for pod in near if pod in selected or name in pod.services]


def _backends(route: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield each host of a Route or Ingress, with the name of a Service behind it."""
    if route.kind == "Route":
        host = route.spec.string("host") or route_host(route.name.value, route.namespace)
        yield host.lower(), route.spec.table("to").string("name")
    for rule in tables(route.spec, "rules"):
        if not rule.string("host"):
            continue
        for path in tables(rule.table("http"), "paths"):
            backend = path.table("backend")
            yield rule.string("host").lower(), backend.table("service").string("name") or backend.string("serviceName")


def uses_host_network(pod: Pod) -> bool:
    """Return whether a pod listens on the addresses of its node."""
    return pod.spec.string("hostNetwork").lower() == "true"


def node_names(pod: Pod) -> list[str]:
    """Return the nodes that a pod is pinned to, if it has a port there. It runs on one of them."""
    containers = [pod.container, *tables(pod.spec, "containers")]
    has_host_port = any(port.get("hostPort") for container in containers for port in tables(container, "ports"))
    if not has_host_port and not uses_host_network(pod):
        return []
    if name := pod.spec.string("nodeName") or text_at(pod.spec, "nodeSelector", _HOSTNAME):
        return [name.lower()]
    affinity = pod.spec.table("affinity").table("nodeAffinity").table("requiredDuringSchedulingIgnoredDuringExecution")
    terms = [[*_named_nodes(term)] for term in tables(affinity, "nodeSelectorTerms")]
    return sorted({name for names in terms for name in names}) if all(terms) else []


def publish(cluster: KubernetesCluster, pod: Pod, service: Service) -> None:
    """Publish a container's ports on its node. `service` owns the network of the container's pod."""
    nodes = node_names(pod)
    # The cluster's DNS answers with a Service before it tries a node of the same name.
    is_certain = len(nodes) == 1 and cluster.find("Service", nodes[0], pod.owner.namespace) is None
    for port in tables(pod.container, "ports"):
        outer, inner = number(port.string("hostPort")), number(port.string("containerPort"))
        if uses_host_network(pod):
            outer = inner
        if not outer or not inner or port.string("protocol") not in ("", "TCP"):
            continue
        service.published = {**service.published, outer: inner}
        if is_certain and port.string("hostIP") in ANY_HOST:
            service.bound = {**service.bound, (nodes[0], outer): inner}


def _named_nodes(term: Table) -> Iterator[str]:
    for requirement in (*tables(term, "matchExpressions"), *tables(term, "matchFields")):
        if requirement.string("key") in (_HOSTNAME, "metadata.name") and requirement.string("operator") == "In":
            yield from (name.value.lower() for _, name in walk(requirement.get("values")))


def route_host(name: str, namespace: str, domain: str = "") -> str:
    """Return the host that OpenShift generates for a route."""
    return f"{name}-{namespace}.{domain or ANY_DOMAIN}".lower()


def annotated(cluster: KubernetesCluster) -> Iterator[ExposedAddress]:
    """Yield the Services and workloads that an annotation exposes to a Skupper network."""
    for resource in cluster.of_kind("Service", *WORKLOADS):
        with cluster.reading(resource):
            annotations = resource.body.table("metadata").table("annotations")
            if "skupper.io/proxy" in annotations:
                address = annotations.string("skupper.io/address") or resource.name.value
                yield ExposedAddress(resource.kind == "Service", resource.name.value, resource.namespace, address)
