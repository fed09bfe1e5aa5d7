"""Decides whether the address of a client that reaches no broker is a fault, and how certain that is.

For example, a container dials ``rabbitmq``, but the broker beside it is ``postbox``. The client stays attached to
that broker with a closed path. Links usually leave their project, so the address of a link is a fault only if it
evidently means a broker in that project.

A fault is certain only if the client certainly uses the address, so `ClientSettings` finds where the address comes
from. `missing_service` recognises a cluster-local name that matches no Kubernetes Service.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from momlint.base.environments import are_apart
from momlint.base.faults import FaultTrait, fault_of
from momlint.base.hosts import CLUSTER_NETWORK, DEFAULT_NAMESPACE, DOCKER_HOST, is_loopback, is_short, service_of
from momlint.base.phrasing import phrase
from momlint.base.spelling import WORD, closest, is_slip
from momlint.findings import Related, Span
from momlint.model.network.addresses import Address
from momlint.model.network.applications import Application
from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.locations import TOP
from momlint.model.network.peers import EXTERNAL, Resolution
from momlint.readers.checks.certainty import UNREAD_NAMES, UNREAD_SERVICE
from momlint.readers.formats.containers import commands_of
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.reachability import Creator
from momlint.readers.inputs.addresses.endpoints import (
    Answer,
    BrokerEndpoint,
    ClientEnd,
    Dial,
    NetworkEnd,
    place_of,
    workload_of,
)
from momlint.readers.inputs.paths.compose_networks import name_doubt
from momlint.readers.inputs.paths.ends import Packaged, PackagedBroker, Repository, broken_connection, client_end

#: Hosts that only fill a required value, as in the defaults of a chart. Their author does not expect them to resolve.
_FILLERS: Final = ("dummy", "placeholder")

#: ``${NAME}``, ``${NAME:-default}`` or Spring's ``${name:default}``. The groups hold the name and the default.
_REFERENCE: Final = re.compile(r"\$\{([\w.]+)(?:[:-]([^{}]*))?\}")
#: A variable with one of these words holds an address that the container hands to a browser or another client.
_FOR_OTHERS: Final = frozenset(
    ("advertise", "advertised", "browser", "public", "react", "vite", "vue", "ws", "websocket")
)
#: A command that only keeps a container alive, such as ``sleep infinity`` or ``sh -c "tail -f /dev/null"``.
_IDLE: Final = re.compile(r"(?:\S*sh -c )?(?:\S*/)?(?:sleep|tail) [^;&|\n]*")
_BUILD_FILE: Final = re.compile(r"(?i)(?:docker|container)file")

#: Something that creates Services whose names no manifest shows.
_INSTALLER: Final = (
    rb"\bhelm +(?:install|upgrade)|helm_release|HelmRelease|helmCharts|(?m:^[ -]*chart:)|kubernetes_service(?:_v1)?\b"
    rb"|\b(?:kubectl|oc) +(?:expose|create +(?:service|svc)\b)"
)
_POD_NAME: Final = re.compile(
    r"(?P<set>[\w-]+)-[0-9]+\.(?P<service>[\w-]+)(?:\.(?P<namespace>[\w-]+)\.svc(?:\.cluster\.local)?)?"
)
_ELSEWHERE: Final = "another repository deploys that Service"


class ClientAddresses:
    """The faulty addresses of the clients in a repository."""

    def __init__(self, repository: Repository) -> None:
        self._repository = repository
        self._settings = ClientSettings(repository.projects)

    def judged(self, source: Packaged[ClientEnd], dial: Dial[NetworkEnd], answer: Answer) -> Resolution:
        """Return the resolution of an address that has a closed path or no target."""
        resolution, host, ends = answer
        brokers = [
            Packaged(end, end.home.project, end.placement)
            for end in ends
            if isinstance(end, BrokerEndpoint) and end.home and end.placement
        ]
        setting = AddressSource() if dial.is_learnt else self._settings.of(source.endpoint, dial.address)
        if setting.is_for_others or not brokers or host in _FILLERS:
            return EXTERNAL if resolution.path else resolution
        if path := resolution.path:
            # The deployment of the first broker reports the closed path to an external one.
            targets = resolution.targets or (brokers[0].endpoint.broker.id,)
            doubt = path.doubt or setting.default_doubt
            if FaultTrait.CLOSED_TO_ALL not in fault_of(path.reason).traits:
                doubt = doubt or setting.sharing_doubt
            return resolution._replace(targets=targets, path=path._replace(doubt=doubt))
        target = _evident(brokers, dial, host)
        if target is None or resolution.kind == "service" or self._repository.unread_broker_at(dial, host):
            return resolution
        doubt = setting.default_doubt
        if source.endpoint.home.package.format == "ansible":
            path = _between_machines(source, target, host, dial.address.port)
        elif resolution.kind == "private":
            path = _own_container(source, target, host, dial.address.port)
            doubt = doubt or setting.sharing_doubt or setting.override_doubt
        elif is_loopback(host) or host in DOCKER_HOST:
            path = self._unpublished(source, target, dial.address.port)
        elif source.endpoint.is_in_kubernetes:
            path = missing_service(source, target, host, self._repository)
        elif is_short(host):
            path = self._unknown_host(source, target, host)
        if path is None:
            return resolution
        # Unread input may hide any short name, but is no sign of another broker.
        may_be_elsewhere = bool(path.doubt) and (path.doubt not in UNREAD_NAMES or "." in host)
        path = path._replace(doubt=path.doubt or doubt, may_be_elsewhere=may_be_elsewhere)
        return broken_connection(source, target, path)

    def of_link(
        self, source: PackagedBroker, dial: Dial[NetworkEnd], host: str, meant: PackagedBroker
    ) -> NetworkPath | None:
        """Return the closed path of a link that misses the broker `meant`, or None unless the fault is certain."""
        link = source.endpoint
        assert link.packaged is not None
        client = client_end(link, Application(source.name, link.packaged, TOP, ()), self._repository.claims.workspace)
        as_client = Packaged(client, source.project, source.placement)
        if is_loopback(host):
            return _own_container(as_client, meant, host, dial.address.port)
        if client.is_in_kubernetes:
            path = missing_service(as_client, meant, host, self._repository)
        else:
            path = self._unknown_host(as_client, meant, host) if is_short(host) else None
        return None if path is None or path.doubt else path

    def _unknown_host(self, source: Packaged[ClientEnd], target: PackagedBroker, host: str) -> NetworkPath:
        doubt = name_doubt(source, host, self._repository)
        if not doubt and not source.endpoint.is_with(target.endpoint):
            doubt = "a project that starts with this one has that service"
        advice = f"use the broker's name `{_host_of(target)}`, or give the broker the alias `{host}`"
        if source.endpoint.stack == "host":
            advice = "use `localhost` with a port that the broker publishes, or leave the host's network"
        elif target.endpoint.stack == "host" or host in target.endpoint.service_names:
            advice = f"put `{source.name}` and `{target.name}` on the same network"
        reason = phrase("no-such-host", host=host, client=source.name)
        return NetworkPath(is_open=False, reason=reason, advice=advice, settings=_definition(target), doubt=doubt)

    def _unpublished(self, source: Packaged[ClientEnd], target: PackagedBroker, port: int | None) -> NetworkPath | None:
        """Return the closed path to a port of the machine that no container publishes."""
        broker = target.endpoint
        if port is None or broker.namespaces or not source.endpoint.is_with(broker) or broker.stack == "host":
            return None
        if (broker.service and broker.service.problems) or port in self._repository.published_ports:
            return None
        return NetworkPath(
            is_open=False,
            reason=phrase("port-not-published", port=port),
            advice=f"use a port that `{target.name}` publishes, or reach it by its name on a shared network",
            settings=_definition(target),
            doubt="a broker outside the project has that port",
        )


def _evident(brokers: Sequence[PackagedBroker], dial: Dial[NetworkEnd], host: str) -> PackagedBroker | None:
    """Return the broker that an address most probably means: by its port, and then by its name."""
    started = [broker for broker in brokers if broker.endpoint.service and not broker.endpoint.service.unmanaged]
    port = dial.address.port
    # A protocol that needs a plugin, such as MQTT at RabbitMQ, counts only if the broker has the port.
    native = [broker for broker in started if broker.endpoint.broker.family.client_protocols[0] == dial.protocol]
    with_port = [broker for broker in started if port in broker.endpoint.ports or port in broker.placement.published]
    by_name = {broker.name: broker for broker in with_port or native}
    return by_name[closest(host.partition(".")[0], by_name) or min(by_name)] if by_name else None


def _between_machines(
    source: Packaged[ClientEnd], target: PackagedBroker, host: str, port: int | None
) -> NetworkPath | None:
    """Return the closed path of a client on a machine, whose other programs and host names are unknown."""
    if is_loopback(host) and port is not None and target.endpoint.broker.ports_known:
        reason, doubt = phrase("no-local-listener", client=source.name, port=port), "another program has that port"
    elif is_short(host) and not is_loopback(host):
        reason, doubt = phrase("no-such-machine", host=host), "DNS or a hosts file gives a broker that name"
    else:
        return None
    advice = f"use the host `{target.name}` and a port on which its broker listens"
    return NetworkPath(is_open=False, reason=reason, advice=advice, settings=_definition(target), doubt=doubt)


def _own_container(
    source: Packaged[ClientEnd], target: PackagedBroker, host: str, port: int | None
) -> NetworkPath | None:
    """Return the closed path to loopback, unless a sidecar or the client itself may listen there."""
    client, placement = source.endpoint, source.placement
    if client.service is None or placement is not client.service or port in placement.published.values():
        return None
    if placement.pod:
        is_alone = placement.pod.is_alone and all(port != number for _, number in placement.pod.ports.values())
    else:
        has_own_stack = placement.membership or any(":" not in network for network in placement.networks if network)
        has_sidecar = client.service.name in client.home.with_sidecars
        is_alone = bool(has_own_stack) and not has_sidecar and client.service.container.platform == "docker"
    if not is_alone:
        return None
    return NetworkPath(
        is_open=False,
        reason=phrase("own-container", host=host, client=source.name),
        advice=f"use the broker's name `{_host_of(target)}` and the port on which it listens for other containers",
        settings=_definition(target),
    )


def _host_of(target: PackagedBroker) -> str:
    """Return a name under which other containers reach a broker."""
    service = target.endpoint.service
    return next(iter(services_of(target)), (service and service.replica_of) or target.name)


def _definition(target: PackagedBroker) -> tuple[Related, ...]:
    assert target.endpoint.service is not None
    at = target.endpoint.service.container.service
    return (Related(at.file, at.span, "the broker runs here"),)


class AddressSource(NamedTuple):
    """Where an address comes from. Each doubt is a clause that follows "unless", or an empty string."""

    is_for_others: bool = False
    #: The value is a default or unused, or unread input may replace it.
    default_doubt: str = ""
    #: Other workloads get the value from the same file.
    sharing_doubt: str = ""
    #: The value may be meant for runs outside a container, and be replaced inside one.
    override_doubt: str = ""


class ClientSettings:
    """The variables of all containers in some projects."""

    def __init__(self, projects: Sequence[Project]) -> None:
        self._projects = projects

    def of(self, client: ClientEnd, address: Address) -> AddressSource:
        """Return where a client gets one of its addresses from."""
        service = client.service
        if service is None:
            return AddressSource()
        if any(session.is_final and session.at == address.at for session in client.application.sessions):
            return AddressSource(default_doubt=_idle_doubt(service))
        file, text = client.application.owner.texts[address.at.text]
        span, environment = address.at.span, service.container.environment
        written = "\n".join(text.lines[span.start.line - 1 : span.end.line])
        variable = next((name for name, value in environment.items() if (value.file, value.span) == (file, span)), "")
        is_inline = file == service.container.service.file or file in client.home.project.compose_files
        # A ConfigMap may lie in the file of the workloads that share it.
        is_shared = (client.is_in_kubernetes or not is_inline) and len(self._users.get((file, span), ())) > 1
        default_doubt = _idle_doubt(service) or _default_doubt(written, file, address.host)
        if not default_doubt and not is_inline and (not service.environment_known or "*" in environment):
            default_doubt = "variables that the repository lacks replace the address"
        return AddressSource(
            is_for_others=not _FOR_OTHERS.isdisjoint(WORD.findall(variable.lower())),
            default_doubt=default_doubt,
            sharing_doubt=f"`{client.name}` does not use this setting, which other services share" if is_shared else "",
            override_doubt=_override_doubt(client, address, written, is_variable=bool(variable)),
        )

    @cached_property
    def _users(self) -> Mapping[tuple[str, Span], set[str]]:
        """Map the location of each variable's value to the workloads that get it."""
        users = defaultdict(set)
        for service in (service for project in self._projects for service in project.services):
            workload = workload_of(service)
            for value in service.container.environment.values():
                users[value.file, value.span].add(workload)
        return users


def _idle_doubt(service: Service) -> str:
    commands = [" ".join(word.value for word in command) for command in commands_of(service.container)]
    return "nothing in this idle container connects" if commands and all(map(_IDLE.fullmatch, commands)) else ""


def _default_doubt(written: str, file: str, host: str) -> str:
    for name, default in _REFERENCE.findall(written):
        if host in default.lower():
            return f"`{name}` is set to another address"
    return "the image's default is replaced or unused" if _BUILD_FILE.search(os.path.basename(file)) else ""


def _override_doubt(client: ClientEnd, address: Address, written: str, *, is_variable: bool) -> str:
    if "$" in written and address.host not in written.lower():
        return "the variable has another value when the container starts"
    if not is_variable:
        return "a variable or an argument overrides this setting"
    if client.home.package.format == "helm":
        return "the release sets another address"
    sessions = client.application.sessions
    protocols = {session.protocol for session in sessions if session.at == address.at}
    others = (
        connection.address
        for session in sessions
        if session.protocol in protocols
        for connection in session.connections
    )
    if any(other and other.at != address.at and other.host != address.host for other in others):
        return f"`{client.name}` uses only its other address"
    return ""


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
