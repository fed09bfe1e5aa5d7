"""Classifies the containers of a project before any product reads them.

The ``images`` setting decides first, then a container's commands, and only then the name of its image. A container that
is not ruled out here is a broker if a product's reader recognises its start or its configuration.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final

from momlint.base.hosts import is_loopback
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import At
from momlint.readers.formats.containers import Container, WorkloadKind, commands_of, is_harmless, program_of
from momlint.readers.formats.distributions import APPLICATION, Distribution, Distributions
from momlint.readers.formats.model import Service
from momlint.readers.products.distributions import DISTRIBUTIONS

#: The words in the names of images that accompany or use a broker, as in ``nats-box`` or ``rabbitmq-exporter``.
_COMPANION: Final = re.compile(
    r"(?:^|[-_])(?:api|app|bench|box|cli|clients?|connector|console|consumer|dashboard|exporter|init|monitor|operator"
    r"|perf|producer|proxy|pub|publisher|reloader|setup|sub|subscriber|surveyor|tools?|top|ui|webui|worker|admin)"
    r"(?:$|[-_.])|admin$"
)
#: A variable with one of these words may hold the address of another broker, or a broker's own.
_OF_BROKERS: Final = re.compile(r"(?i)advertis|bridge|cluster|gateway|hub|leaf|listen|peer|remote|route|upstream")
#: A whole command that does nothing, such as that of a service which only builds an image.
_NO_WORK: Final = re.compile(r"(?:\S*sh -c )?(?:/\S*/)?(?:true|exit 0|echo(?: [^;&|`$>\n]*)?)")


def is_companion_image(container: Container) -> bool:
    """Return whether an image is named like a program beside a broker. A command may still start a broker in it."""
    return _COMPANION.search(container.image_name) is not None and DISTRIBUTIONS.of_image(container.image) is None


def as_written(service: Service, distributions: Distributions) -> Service:
    """Classify a service by its image and its command, before its scripts are evaluated."""
    container = service.container
    if container.product:
        return service
    meant = distributions.stated_as(container.image)
    if meant == APPLICATION:
        container = container._replace(kind=WorkloadKind.APPLICATION, is_image_stated=True)
    elif meant:
        container = container._replace(image=meant, is_image_stated=True)
    if not service.init and _NO_WORK.fullmatch(
        " ".join(word.value for word in (*container.entrypoint, *container.command))
    ):
        container = container._replace(kind=WorkloadKind.NOTHING)
    return service if container is service.container else replace(service, container=container)


def as_started(service: Service, neighbours: Sequence[Service]) -> Service:
    """Classify a service by the commands that its scripts run, and by the other services of its project."""
    container = service.container
    if container.product or container.kind is not WorkloadKind.UNDECIDED:
        return service
    if distribution := DISTRIBUTIONS.of_image(container.image):
        is_application = _runs_only_tools(container, distribution)
    else:
        is_application = DISTRIBUTIONS.is_mentioned(container.image_name) and _only_dials(service, neighbours)
    return replace(service, container=container._replace(kind=WorkloadKind.APPLICATION)) if is_application else service


def _runs_only_tools(container: Container, distribution: Distribution) -> bool:
    """Return whether a container needs a running server first, and has no command that starts one."""
    commands = [command for command in commands_of(container) if not is_harmless(program_of(command))]
    lines = [[word.value for word in command] for command in commands]
    if not lines or any(map(distribution.is_started_by, lines)):
        return False
    program, *arguments = lines[0]
    first = " ".join([posixpath.basename(program).removesuffix(".sh"), *arguments, ""])
    return any(first.startswith(f"{tool} ") for tool in distribution.tools)


def _only_dials(service: Service, neighbours: Sequence[Service]) -> bool:
    """Return whether a container has the address of a broker, and no port, file, setting or caller of one."""
    container = service.container
    own_names = {service.name.lower(), *(name for names in service.networks.values() for name in names)}
    hosts = {*_dialled_hosts(container)}
    if not hosts or hosts & own_names or any(map(is_loopback, hosts)):
        return False
    if (
        container.entrypoint
        or container.command
        or container.paths
        or any(map(_OF_BROKERS.search, container.environment))
    ):
        return False
    ports = set(service.published.values())
    if service.pod:
        ports.update(number for _, number in service.pod.ports.values() if number is not None)
    if any(port in entry.ports for entry in DISTRIBUTIONS for port in ports):
        return False
    return all(own_names.isdisjoint(_dialled_hosts(other.container)) for other in neighbours)


def _dialled_hosts(container: Container) -> Iterator[str]:
    return (address.host for address in _dialled_addresses(container))


def _dialled_addresses(container: Container) -> Iterator[Address]:
    for name, variable in container.environment.items():
        yield from _addresses_in(name, variable.value)


@lru_cache(maxsize=10_000)  # Each service asks about the variables of all its neighbours.
def _addresses_in(name: str, value: str) -> tuple[Address, ...]:
    if not DISTRIBUTIONS.address.search(f"{name}={value}"):
        return ()
    return tuple(read_address(address, At(0, 0, 0, 0)) for address in value.split(","))


def dialled_distribution(service: Service, neighbours: Sequence[Service]) -> Distribution | None:
    """Return the broker whose name ends that of a private image, if a neighbour dials the service on its port."""
    container = service.container
    if container.product or container.kind is not WorkloadKind.UNDECIDED or is_companion_image(container):
        return None
    distribution = DISTRIBUTIONS.of_image(re.split("[-_]", container.image_name)[-1])
    if distribution is None:
        return None
    own_names = {service.name.lower(), *(name for names in service.networks.values() for name in names)}
    for other in neighbours:
        addresses = () if other is service else _dialled_addresses(other.container)
        if any(address.host in own_names and address.port in distribution.ports for address in addresses):
            return distribution
    return None


def images_advice(container: Container, kind: str, otherwise: str) -> str:
    """Return the step out of a custom image's gap. `otherwise` applies if the image has its own configuration."""
    stock = next((entry for entry in DISTRIBUTIONS if entry.reader == kind and entry.images), None)
    if stock is None or container.is_image_stated or not container.image_name:
        return otherwise
    return stock.images_advice(container.image, otherwise)
