"""Accounts for the workloads that grouping leaves out of the deployments.

An unread broker becomes an entry of the census and a gap. Both go to the deployment of its project. If there is none,
they form a *remainder*: a unit without brokers, which only ``check`` and ``inspect`` use. An unread chart beside a
Compose project thus makes the verdict incomplete, but changes neither the name nor the requirements of that project.

These containers are not brokers:

- An image such as ``acme/alerts-nats`` that holds a broker's address, and has no port, file, command or caller of a
  broker.
- A container whose whole command is ``echo`` or ``true``. It is no client either.
- A container that only sees a broker's configuration, because it shares a folder or ConfigMap with the real broker.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final

from momlint.findings import Position, Span
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole
from momlint.model.units import Deployment, Package, remainder_of
from momlint.readers.formats.model import EXCLUDE, NO_READER, Project, UnreadWorkload, real_place
from momlint.readers.inputs.clients.reading import applications_of
from momlint.readers.inputs.groups.candidates import CollectedBrokers
from momlint.readers.inputs.reading.brokers import read_service
from momlint.readers.inputs.reading.launchers import with_syntax_error
from momlint.readers.products.identification import broker_distribution
from momlint.readers.products.workloads import dialled_distribution
from momlint.source.workspace import Workspace, attempt

_KEY: Final = re.compile(r"""([ \t]+)["']?([\w.-]+)["']?[ \t]*:""")


def without_remainders(deployments: Sequence[Deployment]) -> list[Deployment]:
    """Return the real deployments. If there are none, the unread brokers form one, so that a command can name them."""
    real = [deployment for deployment in deployments if not deployment.is_remainder]
    if real or not any(deployment.unloaded and deployment.census for deployment in deployments):
        return real
    (remainder,) = remainder_of(entry for deployment in deployments for entry in deployment.census)
    return [remainder._replace(unloaded=tuple(gap for deployment in deployments for gap in deployment.unloaded))]


def with_unread_workloads(
    deployments: Sequence[Deployment], collected: CollectedBrokers, kinds: Mapping[str, str], workspace: Workspace
) -> list[Deployment]:
    """Add the unread and the stopped brokers to their deployments. The remainders follow, one for each file."""
    running: dict[tuple[str, str], set[str]] = defaultdict(set)
    for candidate in collected.candidates:
        if isinstance(candidate.source, Package):
            running[candidate.source.file, candidate.source.variant].update(candidate.source.services)
    unread: dict[tuple[str, str], list[UnreadWorkload]] = defaultdict(list)
    configured = set(kinds.values())
    for package, project in collected.projects.items():
        key = package.file, package.variant
        unread[key] += _unread_in(project, running[key], configured, workspace)
    for package, project in collected.projects.items():
        if package.format == "compose" and project.problems and not project.services:
            listed = unread[package.file, package.variant]
            names = {workload.name for workload in listed}
            overridden = overridden_workloads(project, collected.projects, workspace)
            listed += (workload for workload in overridden if workload.name not in names)

    completed = []
    placed: set[tuple[str, str, Span]] = set()
    for deployment in deployments:
        packages = (member for package in deployment.packages for member in package.members)
        own = [workload for package in packages for workload in unread[package.file, package.variant]]
        completed.append(_with_workloads(deployment, own))
        placed.update(workload.identity for workload in own)
    left: dict[str, list[UnreadWorkload]] = defaultdict(list)
    for workload in (workload for workloads in unread.values() for workload in workloads):
        if workload.identity not in placed and (workload.file in kinds or not workspace.excludes(workload.file)):
            left[workload.file].append(workload._replace(has_gap=False))
    remainders = (_with_workloads(Deployment(file, (), is_remainder=True), left[file]) for file in sorted(left))
    return [*completed, *remainders, *remainder_of(_stopped_brokers(collected.projects))]


def workload_names(projects: Iterable[Project], deployments: Iterable[Deployment]) -> frozenset[str]:
    """Return the names of all workloads that are not brokers, including those without a readable address."""
    entries = (entry for deployment in deployments for entry in deployment.census)
    names = {entry.name for entry in entries if entry.role is WorkloadRole.CLIENT}
    for project in projects:
        for service in (*project.services, *project.stopped):
            if not service.container.product and broker_distribution(service) is None:
                names.add(service.replica_of or service.name)
    return frozenset(names)


def skipped_workload_names(projects: Iterable[Project], kinds: Mapping[str, str], workspace: Workspace) -> set[str]:
    """Return the names of the workloads in the manifests that no project reads, because they mention no broker."""
    from momlint.readers.formats.kubernetes import workloads_named_in

    read = {file for project in projects for file in project.texts}
    names: set[str] = set()
    for file, kind in kinds.items():
        if kind == "kubernetes" and file not in read:
            # Discovery reports an unreadable input.
            data = attempt(partial(workspace.access(file).read, file)) or b""
            names.update(workloads_named_in(data.decode(errors="replace")))
    return names


def _unread_in(
    project: Project, brokers: set[str], configured: set[str], workspace: Workspace
) -> Iterator[UnreadWorkload]:
    """Yield a project's unread workloads at their real locations.

    `brokers` names the services that were read. `configured` has the products with a configuration file in the run.
    """
    workloads = [*project.unread]
    for service in project.services:
        if service.name in brokers or service.unmanaged:
            continue
        distribution = broker_distribution(service) or dialled_distribution(service, project.services)
        if distribution is None:
            continue
        # A private image may be built from a configuration file, which is then checked on its own.
        is_skipped = service.is_application and distribution.reader not in configured
        # A broker that a topology file lists is not among the `brokers`, but it is read.
        if is_skipped or attempt(partial(read_service, project, service, workspace)) is None:
            at = service.container.service
            reason = "its settings were not found" if distribution.reader else NO_READER
            workloads.append(UnreadWorkload(service.name, at.file, at.span, distribution, reason, EXCLUDE))
    for workload in workloads:
        file, span = real_place(project, workload.file, workload.span)
        yield workload._replace(file=file, span=span)


def _with_workloads(deployment: Deployment, workloads: Sequence[UnreadWorkload]) -> Deployment:
    if not workloads:
        return deployment
    distinct = {workload.identity: workload for workload in workloads}.values()
    gaps = (workload.gap() for workload in distinct if workload.distribution and not workload.has_gap)
    return deployment._replace(
        files=tuple(dict.fromkeys([*deployment.files, *(workload.file for workload in distinct)])),
        census=(*deployment.census, *map(_entry_of, distinct)),
        unloaded=(*deployment.unloaded, *gaps),
    )


def _entry_of(workload: UnreadWorkload) -> CensusEntry:
    return CensusEntry(
        workload.name,
        role=WorkloadRole.BROKER if workload.distribution else WorkloadRole.CLIENT,
        outcome=WorkloadOutcome.UNREAD,
        file=workload.file,
        line=workload.span.start.line,
        reason=workload.reason[:],  # A phrase becomes plain text.
        product=workload.distribution.title if workload.distribution else "",
        advice=workload.advice[:],
    )


def _stopped_brokers(projects: Mapping[Package, Project]) -> Iterator[CensusEntry]:
    """Yield the brokers that no variant of their project starts."""
    started = {
        (project.file, service.replica_of or service.name)
        for project in projects.values()
        for service in project.services
    }
    for project in projects.values():
        for service in project.stopped:
            if (project.file, service.name) not in started and (distribution := broker_distribution(service)):
                file, span = real_place(project, service.container.service.file, service.container.service.span)
                yield CensusEntry(
                    service.name,
                    role=WorkloadRole.BROKER,
                    outcome=WorkloadOutcome.NOT_STARTED,
                    file=file,
                    line=span.start.line,
                    reason="no variant of its project starts it",
                    product=distribution.title,
                )


def overridden_workloads(
    invalid: Project, projects: Mapping[Package, Project], workspace: Workspace
) -> Iterator[UnreadWorkload]:
    """Yield the workloads of the Compose projects in its own or its parent folder that an `invalid` file names.

    An override such as ``compose.prod.yaml`` seldom repeats an image, so only the names of its services show which
    workloads it concerns.
    """
    spans = dict(_service_keys(invalid))
    folder = os.path.dirname(invalid.file)
    for package, project in projects.items():
        if package.format != "compose" or os.path.dirname(project.file) not in (folder, os.path.dirname(folder)):
            continue
        for service in project.services:
            name = service.replica_of or service.name
            if name not in spans:
                continue
            distribution = broker_distribution(service)
            if distribution or applications_of(package._replace(services=(service.name,)), project, workspace):
                workload = UnreadWorkload(name, invalid.file, spans.pop(name), distribution, reason="")
                yield with_syntax_error(workload, [invalid])


def _service_keys(project: Project) -> Iterator[tuple[str, Span]]:
    """Yield the keys below ``services`` that have the indentation of the first one."""
    text = project.texts.get(project.file)
    if text is None:
        return
    is_inside, indentation = False, ""
    for number, line in enumerate(text.lines, 1):
        if line[:1].isalpha():
            is_inside = line.startswith("services")
        elif is_inside and (key := _KEY.match(line)):
            indentation = indentation or key[1]
            if key[1] == indentation:
                yield key[2], Span(Position(number, key.start(2) + 1), Position(number, key.end(2) + 1))
