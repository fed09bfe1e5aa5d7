"""Adds the API calls of set-up scripts and Terraform providers to the services of a project.

`setup_targets` has decided which service each set-up configures. The product's reader later applies the calls as if
they were part of the broker's configuration.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from momlint.base.access import Access
from momlint.base.hosts import is_loopback
from momlint.base.phrasing import listed, phrase
from momlint.findings import Problem
from momlint.model.units import Package, SetupAttachment
from momlint.readers.formats.containers import ApiRequest, Container
from momlint.readers.formats.filesystem import ContainerFiles, below
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.setups import Setup
from momlint.source.values import Scalar


def with_setups(
    project: Project, attachments: Sequence[SetupAttachment], project_of: Callable[[Package], Project], access: Access
) -> Project:
    """Return a copy of `project` whose services have the requests of the attached set-ups."""
    sources = {
        package: project_of(package) for package in dict.fromkeys(attachment.source for attachment in attachments)
    }
    merged = replace(project, texts={**project.texts}, origins={**project.origins}, problems=[*project.problems])
    certain = {attachment.source for attachment in attachments if not attachment.is_guess}
    for package, source in sources.items():
        if package not in certain:
            continue
        merged.texts.update(source.texts)
        merged.origins.update(source.origins)
        if source.file != project.file and source.configures_links:
            merged.problems += [replace(problem, file=problem.file or source.file) for problem in source.problems]
    if any(attachment.number >= len(sources[attachment.source].setups) for attachment in attachments):
        raise OSError(phrase("changed-while-read"))  # A trial edit has removed a call.
    setups = [sources[attachment.source].setups[attachment.number] for attachment in attachments]
    services = {service.name: service for service in project.services}
    callers = {(package, caller.name): caller for package, source in sources.items() for caller in source.services}
    for attachment, setup in zip(attachments, setups, strict=True):
        service = services.get(attachment.service) or _unmanaged(attachment.service, setup, setups, access)
        container = service.container
        if attachment.is_guess:
            requests = [*container.requests, *_as_guesses(setup, container)]
            services[service.name] = replace(service, container=container._replace(requests=requests))
            continue
        problems = [*service.problems, *setup.problems, *_ambiguity(attachment, setup)]
        container = container._replace(
            product=setup.product,
            is_product_implied=not container.is_product_stated,
            requests=[*container.requests, *_with_client(setup, callers.get((attachment.source, setup.caller)))],
        )
        possible = [*service.possible, *setup.requests] if setup.is_possible else service.possible
        services[service.name] = replace(service, container=container, problems=problems, possible=possible)
    merged.services = [*services.values()]
    return merged


def _with_client(setup: Setup, caller: Service | None) -> Sequence[ApiRequest]:
    """Return the requests of a set-up, with its `Setup.client` if no unread setting of the caller can change that."""
    if setup.client is None or caller is None or not caller.environment_known:
        return setup.requests
    container = caller.container
    # A tool may keep its login in a saved context.
    if container.is_built or _may_hide_settings(container) or any("context" in path for path in container.paths):
        return setup.requests
    return [request._replace(client=setup.client) for request in setup.requests]


def _may_hide_settings(container: Container) -> bool:
    """Return whether a container has an unread mount, other than secrets. No tool looks for its settings there."""
    return any(below(mount.value, "/run/secrets") is None for mount in container.opaque)


def _as_guesses(setup: Setup, container: Container) -> Iterator[ApiRequest]:
    """Yield requests of a set-up as uncertain ones. They are located at the service, and have no body."""
    at = Scalar.of(container.service)
    for request in filter(setup.api.may_be_guessed, setup.requests):
        path = tuple(at.with_value(part.value) for part in request.path)
        yield ApiRequest(request.method, path, None, at, is_certain=False)


def _unmanaged(name: str, setup: Setup, setups: Sequence[Setup], access: Access) -> Service:
    """Return a service for a broker that the repository configures but does not start."""
    container = Container(
        service=setup.at.with_value(name).sourced(),
        image=setup.product,
        entrypoint=(),
        command=(),
        environment={},
        paths=(),
        opaque=(),
    )
    service = Service(name, container, ContainerFiles((), "/", access), unmanaged=True)
    if not setup.api.describes_broker:
        return service  # No address leads to it, so links to the same host remain external.
    names = {name, setup.container, setup.host, *setup.aliases}
    ports = {other.port for other in setups if other.host == setup.host and other.port}
    if setup.port and setup.host and (len(ports) > 1 or is_loopback(setup.host)):
        # Several brokers may share this machine, so the port identifies them.
        service.published = setup.api.published_ports(setup.port)
        service.extra_hosts = dict.fromkeys((setup.host, "localhost", "127.0.0.1"), "host-gateway")
        names.discard(setup.host)
    service.networks = {"": frozenset(host.lower() for host in names if host and not is_loopback(host))}
    for alias in sorted(setup.aliases):
        if match := re.fullmatch(r"([^.]+)\.([^.]+)\.svc", alias):
            service.networks = {"kubernetes": setup.aliases, f"kubernetes/{match[2]}": frozenset({match[1]})}
    return service


def _ambiguity(attachment: SetupAttachment, setup: Setup) -> Iterator[Problem]:
    """Yield a problem if a set-up defines links and several services match its address."""
    if attachment.candidates and setup.defines_links:
        yield setup.at.problem(
            phrase("ambiguous-call-target", candidates=listed(attachment.candidates)),
            "address one broker, for example with `docker compose exec SERVICE` or with its host name",
        )
