"""Finds the servers of a design and their host names, which are the same for every product.

    brokers:
      "hub-{n}": {for_each: {n: 1..3}, cluster: hub}
      "Shop 1": {hosts: [shop-1]}
      cloud: {external: true, hosts: ["mq.example.net:8883"]}

``hub`` has the servers ``hub-1`` to ``hub-3``, whose names are their hosts. ``Shop 1`` is one server with the host
``shop-1``. ``cloud`` gets no service, and links dial its address.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.analysers.bridged.plan.design import Design, Refusal
from momlint.base.hosts import is_loopback
from momlint.findings import Place
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import At

if TYPE_CHECKING:
    from momlint.model.facts.images import Image
    from momlint.model.topology.model import BrokerEntry

_LABEL: Final = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_HOST_NAME: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_IP_ADDRESS: Final = re.compile(r"[0-9]{1,3}(?:\.[0-9]{1,3}){3}|[0-9a-f]*:[0-9a-f:.]+")
#: A resolver reads such a last label as a part of an IP address.
_NUMBER: Final = re.compile(r"[0-9]+|0x[0-9a-f]*", re.IGNORECASE)
#: The longest host name that Linux allows.
_LONGEST_HOST: Final = 63


class Server(NamedTuple):
    """A plain broker, or one member of a cluster. `entry` is None if the file gives it no key."""

    name: str
    place: Place
    entry: BrokerEntry | None

    @property
    def is_external(self) -> bool:
        """Return whether it runs outside the written project."""
        return self.entry is not None and self.entry.external

    @property
    def version(self) -> str | None:
        """Return the release that the design states."""
        return None if self.entry is None else self.entry.version

    @property
    def host(self) -> str:
        """Return the name of its service: its own name if that is a host name, or else the first of its ``hosts``."""
        stated = self.stated_hosts()
        return self.name if is_host_name(self.name) or not stated else stated[0][0]

    def addresses(self, port: int) -> list[str]:
        """Return each ``host:port`` that a link dials. An external server may state another `port`, or more hosts."""
        if not (self.is_external and self.stated_hosts()):
            return [f"{self.host}:{port}"]
        addresses = []
        for host, stated_port in self.stated_hosts():
            bracketed = f"[{host}]" if ":" in host else host
            addresses.append(f"{bracketed}:{stated_port or port}")
        return addresses

    def stated_hosts(self) -> list[tuple[str, int | None]]:
        """Return the host and the port of each item of ``hosts``, without any login that it has."""
        items = (self.entry and self.entry.hosts) or ()
        addresses = [read_address(item, At(0, 0, 0, 0)) for item in items]
        return [(address.host, address.port) for address in addresses]


def servers_of(design: Design, broker: int) -> list[Server]:
    """Return the members of a cluster, or the one server of a plain broker."""
    resolved = design.topology.brokers[broker]
    members = design.loaded.origins.members.get(resolved.id)
    if members:
        return [Server(member.name, member.place, member.entry) for member in members]
    return [Server(resolved.id, resolved.place, design.loaded.broker_entry(resolved))]


def all_servers(design: Design) -> Iterator[Server]:
    """Yield the servers of all brokers, including the external ones."""
    for broker in range(len(design.topology.brokers)):
        yield from servers_of(design, broker)


def is_host_name(name: str) -> bool:
    """Return whether a container can have a name, and the others can dial it."""
    if len(name) > _LONGEST_HOST or not _HOST_NAME.fullmatch(name):
        return False
    return not (_NUMBER.fullmatch(name.rpartition(".")[2]) or is_loopback(name.lower()))


def without_number(host: str) -> str:
    """Return the host of a broker without members, given one of its servers. Kafka may need ``log-1`` to ``log-3``."""
    return re.sub(r"-[0-9]+$", "", host)


def servers_by_host(design: Design, hosts: Iterable[str]) -> list[dict[str, Server]]:
    """Return for each broker those of some `hosts` that run it, each with its entry in the design."""
    brokers = design.topology.brokers
    owners = {server.host: (number, server) for number in range(len(brokers)) for server in servers_of(design, number)}
    has_logs = design.topology.syntax_facts.has_topic_logs
    found: list[dict[str, Server]] = [{} for _ in brokers]
    for host in hosts:
        if owner := owners.get(host) or (has_logs and owners.get(without_number(host))):
            number, server = owner
            if host == server.host or brokers[number].id not in design.loaded.origins.members:
                found[number][host] = server
    return found


def host_refusals(design: Design) -> Iterator[Refusal]:
    """Yield a refusal for each server that needs a host name, or that has the host name of another."""
    owners: dict[str, str] = {}
    for server in all_servers(design):
        if server.is_external:
            yield from _address_refusals(server)
        elif not is_host_name(server.host):
            advice = "give it one with `hosts`, such as `hosts: [broker-1]`; use letters, digits, `-` and `.`"
            place = server.place.below("hosts") if server.stated_hosts() else server.place.key
            yield Refusal(place, f"`{server.host}` is not a host name", advice)
        elif (owner := owners.setdefault(server.host.lower(), server.name)) != server.name:
            reason = f"`{server.name}` and `{owner}` have the same host name"
            yield Refusal(server.place.key, reason, "rename one of them")


def image_refusals(design: Design, image: Image) -> Iterator[Refusal]:
    """Yield a refusal for each written server whose ``version`` is known to have no image."""
    for server in all_servers(design):
        if not server.is_external and (server.version or "").removeprefix("v") in image.missing:
            reason = f"`{image.repository}` has no image for the version `{server.version}`"
            yield Refusal(server.place.below("version"), reason, "state a later release, or remove `version`")


def _address_refusals(server: Server) -> Iterator[Refusal]:
    """Yield a refusal for each address of an external server that a container cannot dial."""
    advice = 'write its address, such as `hosts: ["broker.example.net:9000"]`'
    for host, _ in server.stated_hosts():
        if is_loopback(host):
            yield Refusal(server.place.below("hosts"), f"in a container, `{host}` is that container itself", advice)
        elif not (_HOST_NAME.fullmatch(host) or _IP_ADDRESS.fullmatch(host)):
            yield Refusal(server.place.below("hosts"), f"an address of `{server.name}` has no valid host", advice)
