"""Finds the addresses outside a Compose project's networks that lead to its services.

These are its published ports, and the host names that it registers with a reverse proxy such as Traefik.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.hosts import is_loopback
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.model import Service
from momlint.readers.formats.reachability import MACHINE, AddressClaim, hosts_in
from momlint.source.values import walk


def claims_of(file: str, model: ComposeModel, services: Sequence[Service]) -> Iterator[AddressClaim]:
    """Yield the published ports of a project, and the hosts that its labels and variables announce to a proxy."""
    own_addresses = {host for service in services for host, _ in service.bound if not is_loopback(host)}
    for service in services:
        claim = AddressClaim("", file, project=file, backends=(service.name.lower(),))
        for port in service.published:
            if not any(port == bound for _, bound in service.bound):
                yield from (claim._replace(host=host, port=port) for host in (MACHINE, *own_addresses))
        yield from (claim._replace(host=host, port=port) for host, port in service.bound if host in own_addresses)
        yield from (claim._replace(host=host) for host in _announced(model, service))


def _announced(model: ComposeModel, service: Service) -> Iterator[str]:
    """Yield the host names in the labels and variables of a service that configure a reverse proxy."""
    definition, keys = model.services.table(service.name), allow_lists("compose")["address"]
    labels = walk([definition.get("labels"), definition.table("deploy").get("labels")])
    pairs = [(path[-1], text.value) if path else text.value.partition("=")[::2] for path, text in labels]
    for key, value in (*pairs, *((name, text.value) for name, text in service.container.environment.items())):
        if keys.status(key) == "modelled":
            yield from hosts_in(value)
