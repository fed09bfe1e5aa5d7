"""Reports a running client whose Kubernetes Service selects only a broker without replicas.

Such a broker belongs to no deployment, so no check of a connection sees it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.environments import are_apart
from momlint.base.hosts import service_of
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.model import Project, Service, real_place
from momlint.readers.inputs.addresses.endpoints import ClientEnd, workload_of
from momlint.readers.inputs.addresses.places import place_of
from momlint.readers.inputs.paths.ends import Packaged
from momlint.readers.inputs.paths.repository import Repository
from momlint.readers.products.identification import broker_distribution

#: A command or an autoscaler that changes the replicas of the workload with a name.
_SCALING = rb"(?:\b(?:kubectl|oc)\b.*\bscale\b.*|scaleTargetRef:(?s:.{0,200}?)name\W+)(?:\$|\b%b(?![\w-]))"


def stopped_broker_faults(unanswered: Sequence[tuple[ClientEnd, str]], repository: Repository) -> Iterator[Problem]:
    """Yield one problem for each stopped broker that is needed. `unanswered` has the hosts that lead to no broker."""
    stopped = {
        workload_of(service): (project, service)
        for project in repository.projects
        for service in project.stopped
        if service.pod and broker_distribution(service)
    }
    for project, broker in stopped.values():
        place = place_of(project.file, project.variant, repository.claims.workspace.root_of(project.file))
        for client, host in unanswered:
            if client.placement is None or are_apart(client.place.environments, place.environments):
                continue
            source = Packaged(client, client.home.project, client.placement)
            if _leads_only_to(broker, project.file, source, host=host, repository=repository):
                yield graded(_problem(project, broker, source.name, host), _doubt(broker, source, repository))
                break


def _leads_only_to(broker: Service, file: str, source: Packaged[ClientEnd], host: str, repository: Repository) -> bool:
    assert broker.pod is not None
    name, namespace = service_of(host, source.endpoint.namespace)
    if broker.container.replicas != 0 or broker.pod.namespace.name != namespace:
        return False
    selectors = [*repository.around(source).selectors_of(name)]
    if file == source.project.file and source.endpoint.sees_other_service(host):
        # The Service of this project has a selector, so a document without one is a patch or belongs elsewhere.
        selectors = [*filter(None, selectors)]
    # A project further away, such as a chart beside these manifests, is another way to deploy the broker.
    depth_of = source.endpoint.place.shared_depth
    near = (project for project in repository.projects if depth_of(project.file) >= depth_of(file))
    running = [service for project in near for service in project.services]
    return bool(selectors) and all(
        _selects(selector, broker) and not any(_selects(selector, service) for service in running)
        for selector in selectors
    )


def _selects(selector: Mapping[str, str], service: Service) -> bool:
    return bool(selector) and service.pod is not None and selector.items() <= service.pod.labels.items()


def _doubt(broker: Service, source: Packaged[ClientEnd], repository: Repository) -> str:
    if repository.around(source).mentions(_SCALING % re.escape(broker.name.encode())):
        return "a script or an autoscaler starts the broker"
    if any(workload.distribution for workload in repository.unread):
        return "a part that was not read starts a broker"
    return ""


def _problem(project: Project, broker: Service, client: str, host: str) -> Problem:
    at = broker.container.service
    file, span = real_place(project, at.file, at.span)
    why = phrase("broker-without-replicas", host=host, broker=broker.name)
    return Problem(
        code="MOM808",
        span=span,
        message=phrase("client-refused", client=client, why=why),
        help="give the broker at least one replica, or stop its clients too",
        file=file,
        label="scaled to zero",
        data={"client": client},
    )
