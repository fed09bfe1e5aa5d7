"""Expands a service with several replicas to one service for each container."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import SharedAddress
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.networks import replicas
from momlint.readers.formats.model import Service
from momlint.source.gaps import Aspect, limited_to
from momlint.source.origin import Sourced

MAX_EXPANDED = 32

#: A Swarm placeholder, such as ``{{.Task.Slot}}``. Group 1 is the field.
_TEMPLATE = re.compile(r"(?i)\{\{ *\.(Task\.Slot|Service\.Name|Task\.Name|Task\.ID) *\}\}")


def expand(model: ComposeModel, services: list[Service]) -> Iterator[Service]:
    """Yield the replicas of each service. A service that cannot be expanded gets a problem."""
    shared = {service.shares_network for service in services}
    for service in services:
        count = replicas(model.services.table(service.name))
        if count is None or count.value == "1":
            yield service
            continue
        container = service.container
        words = " ".join([container.image_name, *(word.value for word in (*container.entrypoint, *container.command))])
        slots = range(1, int(count.value) + 1 if re.fullmatch(r"[0-9]{1,3}", count.value) else 0)
        if len(slots) > 1:
            location = count.source.file, count.span
            address = SharedAddress(service.name, len(slots), location, _shared_hosts(model.name, service))
            service.container = container = container._replace(shared_address=address)
        is_free = service.name not in shared and all(f"{service.name}-{slot}" not in model.services for slot in slots)
        if 0 < len(slots) <= MAX_EXPANDED and is_free and re.search(model.sources.products.images.separate, words):
            yield from (_replica(model.name, service, slot) for slot in slots)
        else:
            message = phrase("replicas-as-one", service=service.name, count=count.value)
            problem = limited_to(
                count.problem(message, "list each replica as a broker in a topology file"), Aspect.NETWORK
            )
            if problem not in service.problems:
                service.problems.append(problem)
            service.container = container._replace(replicas=len(slots) or None, has_shared_address=True)
            yield service


def _replica(project: str, service: Service, slot: int) -> Service:
    """Return one replica. Only the first gets the shared names and ports. `balanced` holds the names that all share."""
    qualified = f"{project}_{service.name}"
    fields = {"task.slot": str(slot), "service.name": qualified}
    numbered = _numbered_host(project, service)

    def fill(text: str) -> str:
        return _TEMPLATE.sub(lambda match: fields.get(match[1].lower(), f"{qualified}.{slot}"), text)

    def filled(value: Sourced) -> Sourced:
        return value._replace(value=fill(value.value))

    def answers_to(host: str) -> bool:
        match = numbered.fullmatch(host)
        if match:
            return match[1] == str(slot)
        return slot == 1 or ".task." in host

    environment = {name: filled(value) for name, value in service.container.environment.items()}
    return replace(
        service,
        name=f"{service.name}-{slot}",
        replica_of=service.name,
        container=service.container._replace(
            environment=environment, replica_names=(f"{service.name}-{slot}",), has_shared_address=True
        ),
        networks={key: frozenset(map(fill, filter(answers_to, hosts))) for key, hosts in service.networks.items()},
        published=service.published if slot == 1 else {},
        bound=service.bound if slot == 1 else {},
        balanced=_shared_hosts(project, service),
    )


def _numbered_host(project: str, service: Service) -> re.Pattern[str]:
    """Return the pattern for the name of one container. Group 1 is its number."""
    return re.compile(rf"{re.escape(project)}[-_]{re.escape(service.name.lower())}[-_](\d+)(?:\..+)?")


def _shared_hosts(project: str, service: Service) -> frozenset[str]:
    numbered = _numbered_host(project, service)
    return frozenset(host for hosts in service.networks.values() for host in hosts if not numbered.fullmatch(host))
