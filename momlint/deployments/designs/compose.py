"""Finds the slips in a Compose project with which a designed broker does not start, or its clients cannot reach it.

The start also fails if a broker refuses the written job that waits for the links.

Without a design they are no finding, because the file may be a draft or a part of another project.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

from momlint.base.loading import load
from momlint.base.phrasing import phrase, reason_of
from momlint.deployments.designs.context import DIFFERS, UNCONFIRMED, Difference, Sides
from momlint.findings import Draft
from momlint.model.facts.clients import Direction
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.written_files import WAITING_SCRIPT
from momlint.readers.formats.filesystem import below
from momlint.source.values import Scalar

if TYPE_CHECKING:
    from momlint.readers.formats.model import Service


#: Their Dockerfiles have no ``HEALTHCHECK``. Other images may bring one.
_IMAGES_WITHOUT_HEALTH_CHECK: Final = ("apache/kafka",)
#: The public images of set-up jobs, with the folders of their own programs. Other images may bring any script.
_PROGRAM_FOLDERS: Final = {
    "apache/kafka": ("/bin/", "/usr/", "/opt/", "/etc/kafka/docker/"),
    "natsio/nats-box": ("/bin/", "/usr/"),
}
#: The keys of a service that Compose 5.5 refuses without a value.
_NEVER_EMPTY: Final = ("ports", "volumes", "depends_on", "environment", "healthcheck", "networks")
_SOURCES_OF_IMAGES: Final = ("image", "build", "extends", "provider")


def refused_services(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each slip, unless unread input may make up for it."""
    if not sides.is_complete:
        return
    awaited = {name for service in sides.services for name in _dependencies(service, "service_healthy")}
    for service in sides.services:
        slips = [*_slips(service)]
        if service.name in awaited:
            slips += _missing_health_check(service)
        for at, why, advice in slips:
            draft = Draft(
                DIFFERS,
                sides.topology.place.at_setting((at.source.file, at.span)),
                phrase("design-service-refused", service=service.name, why=why),
                advice,
                label="refused by Compose",
                data={"broker": service.name, "key": at.value},
            )
            yield Difference(draft, keys=(("refused", at.source.file),))


def invalid_host_names(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each ``hostname`` with a space. YAML joins it with a list that has lost its key."""
    for service in sides.services:
        if service.definition is None or service.definition.kind != "service" or service.is_application:
            continue
        name = service.definition.body.get("hostname")
        if isinstance(name, Scalar) and " " in name.value and "$" not in name.value:
            draft = Draft(
                DIFFERS,
                sides.topology.place.at_setting((name.source.file, name.span)),
                phrase("design-hostname-with-space", service=service.name),
                "remove the space, or restore the key of a list that follows, such as `ports:`",
                label="not a host name",
                data={"broker": service.name, "key": "hostname"},
            )
            yield Difference(draft, keys=(("refused", name.source.file),))


def unread_jobs(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each job whose script cannot be evaluated, if a broker or mirror waits for it."""
    waiting: dict[str, str] = {}
    for service in sides.services:
        if not service.is_application:
            waiting.update(dict.fromkeys(_dependencies(service, "service_completed_successfully"), service.name))
    for job in sides.services:
        if job.name not in waiting:
            continue
        for problem in job.problems:
            if problem.file is not None and reason_of(problem.message) == "script-not-evaluated":
                draft = Draft(
                    UNCONFIRMED,
                    sides.topology.place.at_setting((problem.file, problem.span)),
                    phrase("design-job-unread", service=waiting[job.name], job=job.name, why=problem.message),
                    "correct the script",
                    data={"broker": job.name, "key": "command"},
                )
                yield Difference(draft, keys=(("job", job.name),))


def unmounted_scripts(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each job whose command names a set-up script that its container lacks."""
    script_names = {os.path.basename(script) for script in sides.standalone_scripts}
    if not script_names or not sides.is_complete:
        return
    for job in sides.services:
        container = job.container
        folders = _PROGRAM_FOLDERS.get(container.repository)
        if folders is None or container.is_built or container.entrypoint or not container.command:
            continue
        program = container.command[0]
        if os.path.basename(program.value) not in script_names or not program.value.startswith("/"):
            continue
        # A mount that was not read, such as the secrets in a fresh clone, matters only if it covers the path.
        is_unread = any(below(program.value, mount.value) is not None for mount in container.opaque)
        if program.value.startswith(folders) or program.value in container.paths or is_unread:
            continue
        draft = Draft(
            DIFFERS,
            sides.topology.place.at_setting((program.file, program.span)),
            phrase("design-script-unmounted", job=job.name, path=program.value),
            "mount the job's script at that path, under `volumes`",
            label="not in the container",
            data={"broker": job.name, "key": "volumes"},
        )
        yield Difference(draft, keys=(("job", job.name),))


def _dependencies(service: Service, condition: str) -> Iterator[str]:
    """Yield the services that must meet a `condition` of ``depends_on`` before a service starts."""
    if service.definition is None or service.definition.kind != "service":
        return
    dependencies = service.definition.body.table("depends_on")
    for name in dependencies:
        dependency = dependencies.table(name)
        if dependency.string("condition") == condition and dependency.string("required") != "false":
            yield name


def _missing_health_check(service: Service) -> Iterator[tuple[Scalar, str, str]]:
    """Yield a slip, as `_slips` does, if neither a service nor its image has a health check."""
    container, definition = service.container, service.definition
    if definition is None or container.is_built or container.repository not in _IMAGES_WITHOUT_HEALTH_CHECK:
        return
    if "test" not in definition.body.table("healthcheck"):
        at = definition.body.at.get("healthcheck", definition.name)
        yield at, phrase("design-no-health-check"), "add `healthcheck.test`, or wait for `service_started`"


def unserved_ports(sides: Sides, owner: Broker, name: str, setting: str) -> Iterator[Difference]:
    """Yield a difference if a broker's container publishes ports, and the broker listens on none of them.

    `setting` precedes the port for clients in the broker's configuration.
    """
    if not (owner.published_ports and owner.ports.isdisjoint(owner.published_ports) and sides.is_complete):
        return
    listener, published = owner.listeners[0], min(owner.published_ports)
    file, span = location_of(owner, listener.at)
    place = sides.topology.place.at_setting((file, span))
    message = phrase("design-broker-differs", name=name, how=phrase("design-port-unserved", port=published))
    help_ = f"write `{setting} {published}`, or publish the container's port {listener.port}"
    draft = Draft(DIFFERS, place, message, help_, label="not published", data={"broker": name})
    yield Difference(draft, keys=(("port", sides.source(place)),), fault_lines={(file, span.start.line)})


def _slips(service: Service) -> Iterator[tuple[Scalar, str, str]]:
    """Yield the location of each slip of a service, with a clause about it and advice."""
    if service.definition is None or service.definition.kind != "service":
        return
    body = service.definition.body
    for key in _NEVER_EMPTY:
        if key in body and body[key] is None and key not in body.replaced:
            yield body.at[key], phrase("design-empty-key", key=key), f"give `{key}` a value, or remove it"
    if not any(key in body for key in _SOURCES_OF_IMAGES):
        yield service.definition.name, phrase("design-no-image"), "add `image`"
    if " " in service.container.image and "$" not in service.container.image and "image" in body:
        yield body.at["image"], phrase("design-image-with-space"), "check the indentation of the next line"
    for volume in service.container.volumes or ():
        if volume.is_undefined:
            name = volume.at.value
            yield volume.at, phrase("design-undefined-volume", name=name), f"add `{name}:` to the top-level `volumes`"


def refused_waiting_job(
    sides: Sides, login: str, direction: Direction, topic: str, is_asked: Callable[[Broker], bool]
) -> Iterator[Difference]:
    """Yield a difference for each broker that the job asks, and at which its `login` may not use a `topic`."""
    if not sides.runs_script(WAITING_SCRIPT):
        return
    rights_of = None
    for number, (owner, node) in sides.nodes.items():
        if number not in sides.design.brokers or not (owner.family.client_rights and is_asked(owner)):
            continue
        rights_of = rights_of or load(owner.family.client_rights)(sides.joined.network)
        # A broker with an error of its own may have reported this one.
        rights = rights_of(owner, node.key) if owner.is_fully_read else None
        if rights is None or (login in rights.logins and rights._replace(logins=[login]).allows_some(direction, topic)):
            continue
        name, place = sides.name(number), sides.topology.place.at_setting(location_of(owner, rights.at))
        message = phrase("design-broker-differs", name=name, how=phrase("design-refuses-waiting-job"))
        advice = f"allow `{topic}` to the user `{login}`"
        draft = Draft(DIFFERS, place, message, advice, label="refuses the job", data={"broker": name})
        yield Difference(draft, keys=(("job", sides.source(place)),))
