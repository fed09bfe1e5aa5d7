"""Recognises a cluster-local name that matches no Kubernetes Service."""

from __future__ import annotations

import re
from typing import Final

from momlint.base.environments import are_apart
from momlint.base.hosts import CLUSTER_NETWORK, DEFAULT_NAMESPACE, service_of
from momlint.base.phrasing import phrase
from momlint.base.spelling import closest, is_slip
from momlint.findings import Related
from momlint.model.network.hop_facts import NetworkPath
from momlint.readers.checks.certainty import UNREAD_SERVICE
from momlint.readers.formats.model import Project
from momlint.readers.formats.reachability import Creator
from momlint.readers.inputs.addresses.endpoints import ClientEnd
from momlint.readers.inputs.addresses.places import place_of
from momlint.readers.inputs.paths.ends import Packaged, PackagedBroker
from momlint.readers.inputs.paths.repository import Repository

#: Something that creates Services whose names no manifest shows.
_INSTALLER: Final = (
    rb"\bhelm +(?:install|upgrade)|helm_release|HelmRelease|helmCharts|(?m:^[ -]*chart:)|kubernetes_service(?:_v1)?\b"
    rb"|\b(?:kubectl|oc) +(?:expose|create +(?:service|svc)\b)"
)
_POD_NAME: Final = re.compile(
    r"(?P<set>[\w-]+)-[0-9]+\.(?P<service>[\w-]+)(?:\.(?P<namespace>[\w-]+)\.svc(?:\.cluster\.local)?)?"
)
_ELSEWHERE: Final = "another repository deploys that Service"


def services_of(target: PackagedBroker) -> list[str]:
    """Return the names of a broker's Services."""
    names = (name for network, name in target.endpoint.names if network.startswith(f"{CLUSTER_NETWORK}/"))
    return sorted(name for name in names if "." not in name and "/" not in name)


def missing_service(
    source: Packaged[ClientEnd], target: PackagedBroker, host: str, repository: Repository
) -> NetworkPath | None:
    """Return a closed path if `host` is a name of the cluster that nothing in the repository defines."""
    client, broker = source.endpoint, target.endpoint
    if path := _missing_pod(source, target, host):
        return path
    name, namespace = service_of(host, client.namespace)
    is_qualified = host.endswith((".svc", ".svc.cluster.local")) and name != host
    # `NAME.NAMESPACE` looks like a public domain, so it counts only with a namespace that the manifests use.
    if not is_qualified and ("." in name or ":" in name or namespace not in (client.namespace, *broker.namespaces)):
        return None
    name, services = name.rpartition(".")[2], services_of(target)
    if name in services:
        is_open = DEFAULT_NAMESPACE in broker.namespaces or (name == host and namespace == DEFAULT_NAMESPACE)
        if is_open or namespace in broker.namespaces:
            return None  # Both may be applied to one namespace.
    if _may_be_defined(client, target, name, namespace, repository):
        return None
    assert broker.service is not None
    at = broker.service.container.service
    advice, label = f"define the Service `{name}` for the broker", "this broker has no Service"
    if services:
        meant = next((service for service in services if service.startswith(f"{name}-")), services[0])
        meant = closest(name, services) or meant
        if broker.namespaces.isdisjoint((namespace, DEFAULT_NAMESPACE)):
            meant = f"{meant}.{min(broker.namespaces)}"
        advice, label = (
            f"use the broker's Service `{meant}`, or define `{name}`",
            f"this broker has the Service `{meant}`",
        )
    return NetworkPath(
        is_open=False,
        reason=phrase("no-such-service", host=host, name=name, namespace=namespace),
        advice=advice,
        settings=(Related(at.file, at.span, label),),
        doubt=_doubt(source, target, name, namespace, repository),
    )


def _missing_pod(source: Packaged[ClientEnd], target: PackagedBroker, host: str) -> NetworkPath | None:
    """Return a closed path if an unresolved host names a pod of the broker's StatefulSet below one of its Services."""
    client, broker, parts = source.endpoint, target.endpoint, _POD_NAME.fullmatch(host)
    if parts is None or broker.service is None or not client.is_with(broker) or source.project.problems:
        return None
    container, namespace = broker.service.container, parts["namespace"] or client.namespace
    is_of_set = any(name.rpartition("-")[0] == parts["set"] for name in container.replica_names)
    is_of_service = any(name == parts["service"] or is_slip(parts["service"], name) for name in services_of(target))
    # An object without a namespace may be applied to any.
    is_open = namespace not in broker.namespaces and DEFAULT_NAMESPACE in (namespace, *broker.namespaces)
    is_elsewhere = namespace not in broker.namespaces and bool(parts["namespace"])
    if not (is_of_set and is_of_service) or is_open or is_elsewhere or container.declared is not None:
        return None
    pod = source.placement.pod
    return NetworkPath(
        is_open=False,
        reason=phrase("no-such-pod", host=host, namespace=namespace),
        advice="write `POD.SERVICE.NAMESPACE.svc` for a replica that exists, with the StatefulSet's `serviceName`",
        settings=(Related(container.service.file, container.service.span, "the broker runs here"),),
        doubt="" if pod and pod.uses_cluster_dns else "the pod's own DNS settings supply the name",
    )


def _may_be_defined(
    client: ClientEnd, target: PackagedBroker, name: str, namespace: str, repository: Repository
) -> bool:
    """Return whether a manifest, an operator or a chart in the client's environment may define a Service."""
    claims = repository.claims
    files = {claim.file for claim in claims.of(name, None)}
    files.update(file for file in claims.installers_of(name) if not _is_rendered(file, client))
    networks = {f"{CLUSTER_NETWORK}/{other}" for other in (namespace, DEFAULT_NAMESPACE)}
    naming = repository.projects_naming(networks, name)
    files.update(project.file for project in naming)
    for project in naming:
        if _deploys_again(project, client, target):
            files -= {project.file, *project.texts} - target.project.texts.keys()
    if name in services_of(target):
        files -= target.project.texts.keys()  # These define it in another namespace.
    places = (place_of(file, "", claims.workspace.root_of(file)) for file in files)
    return any(not are_apart(client.place.environments, place.environments) for place in places)


def _is_rendered(file: str, client: ClientEnd) -> bool:
    """Return whether a file is a source of the client's chart, all of whose objects are known."""
    project = client.home.project
    is_complete = client.home.package.format == "helm" and project.rendered and not (project.problems or project.unread)
    return bool(is_complete) and file in project.texts and file not in project.origins


def _deploys_again(project: Project, client: ClientEnd, target: PackagedBroker) -> bool:
    """Return whether a project elsewhere has another copy of the client's broker, like a chart beside manifests."""
    is_further = client.place.shared_depth(project.file) < client.place.shared_depth(target.project.file)
    return is_further and any(service.name == target.name for service in project.broker_services)


def _doubt(
    source: Packaged[ClientEnd], target: PackagedBroker, name: str, namespace: str, repository: Repository
) -> str:
    """Return what may still supply a Service that the repository does not define."""
    client, broker, services = source.endpoint, target.endpoint, services_of(target)
    if source.project.problems or target.project.link_problems:
        return UNREAD_SERVICE
    if source.placement.pod and not source.placement.pod.uses_cluster_dns:
        return "the pod's own DNS settings supply the name"
    if client.home.package.format == "helm" and not client.is_with(broker):
        return "the release sets another address"
    if target.project.file.endswith("Chart.yaml") and not client.is_with(broker):
        return "the broker's chart is installed under another name"
    if namespace not in broker.namespaces:
        is_mistaken = namespace == client.namespace or any(is_slip(namespace, own) for own in broker.namespaces)
        is_open = DEFAULT_NAMESPACE in broker.namespaces or namespace == DEFAULT_NAMESPACE
        return "" if name in services and is_mistaken and not is_open else _ELSEWHERE
    is_near = client.is_with(broker) or not {*client.folders[:2]}.isdisjoint(broker.folders[:2])
    if namespace == DEFAULT_NAMESPACE and not is_near:
        return _ELSEWHERE
    if any(is_slip(name, service) for service in services):
        return ""
    pod = target.placement.pod
    is_generated = pod is None or pod.creator is not Creator.WORKLOAD
    if is_generated and broker.service and name.startswith(f"{broker.service.container.service.value}-"):
        return "the broker's operator or chart creates that Service"
    protocol = broker.broker.family.client_protocols[0]
    for workload in repository.unread:
        if workload.distribution and protocol in workload.distribution.protocols:
            return f"the unread broker `{workload.name}` has that Service"
    # The name of a chart's Service starts with that of its release or of the chart.
    release = re.escape(name.partition("-")[0].encode())
    pattern = rb"(?s)\A(?!.*\nkind: CustomResourceDefinition)(?=.*\b%b\b).*?(?:%b)" % (release, _INSTALLER)
    installers = repository.around(source).files_matching(pattern)
    if is_generated and broker.service and not broker.service.container.product:
        installers.discard(broker.service.container.service.file)  # The Services of its own release are known.
    return "a chart or a script creates that Service" if installers else ""
