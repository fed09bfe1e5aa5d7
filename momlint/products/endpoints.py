"""The input and the result of address resolution."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.hosts import CLUSTER_NETWORK
from momlint.network.addresses import Address
from momlint.products.form import NativeFile


class Placement(NamedTuple):
    """How a broker's container is attached to networks.

    `names` and `other_services` hold (network, host name) pairs: those of this container, and those of the project's
    services that are not brokers. `stack` identifies the network stack, and is ``host`` for the host's own.
    `published` maps host ports to container ports.
    """

    names: frozenset[tuple[str, str]]
    stack: str
    published: Mapping[int, int]
    extra_hosts: Mapping[str, str]
    other_services: frozenset[tuple[str, str]]
    #: The host names that forward only some ports, each to a container port or to an unknown one (None).
    ports: Mapping[str, Mapping[int, int | None]] = {}

    @property
    def namespaces(self) -> set[str]:
        """Return the Kubernetes namespaces in which the container has a name."""
        is_pod = any(network == CLUSTER_NETWORK for network, _ in self.names)
        return {network.partition("/")[2] for network, _ in self.names if is_pod and network != CLUSTER_NETWORK}


@dataclass(eq=False)
class Endpoint:
    """A broker that can connect to others and be connected to.

    `folders` lists the enclosing folders, nearest first. `file_names` are lower-case names guessed from its file's
    path. `name` and `hosts` come from a manifest or a packaging file; a port of None matches any port.

    Endpoints with the same `slot` and `variant` always run together. Those that differ only in `variant` never do.
    """

    native: NativeFile
    slot: str
    variant: str = ""
    folders: tuple[str, ...] = ("",)
    file_names: frozenset[str] = frozenset()
    name: str | None = None
    hosts: list[tuple[str, int | None]] = field(default_factory=list)
    placement: Placement | None = None
    #: The slots of the projects that mount this broker's file but never start it.
    unused_in: frozenset[str] = frozenset()

    @property
    def identity(self) -> str:
        """Return a key that all variants of this broker share."""
        return self.slot if self.placement is None else self.native.id

    @cached_property
    def addresses(self) -> dict[tuple[str, int | None], Address]:
        """Return the addresses that the broker connects to, by host and port."""
        return {(one.host, one.port): one for one in self.native.addresses()}

    @cached_property
    def ports(self) -> frozenset[int]:
        """Return the ports of the known listeners."""
        return frozenset(port for broker in self.native.brokers for port in broker.ports)

    def listens(self, port: int | None) -> bool:
        """Return whether the broker may have a listener on `port`."""
        return port is None or port in self.ports or not self.native.ports_known

    def forwarded(self, host: str) -> Mapping[int, int | None]:
        """Return the ports that a Kubernetes Service forwards under this host name. Other names have none."""
        return self.placement.ports.get(host, {}) if self.placement else {}

    def accepts(self, port: int | None) -> bool:
        """Return whether `port` is a listener, or is published and leads to one."""
        published = self.placement.published if self.placement is not None else {}
        return self.listens(port) or (port is not None and port in published and self.listens(published[port]))


class Resolution(NamedTuple):
    """What an address leads to. `targets` are broker ids; several variants of one broker may be among them.

    ``closed`` is a broker without a listener on that port. ``similar`` means that the names only resemble each other.
    ``service`` is a container that is not a known broker. ``private`` is an external broker that only the connecting
    broker reaches under this address. ``declared`` is a manifest's broker without a file, and its target is a name.
    ``claimed`` is a broker of a manifest that omits the connecting broker. ``ignored`` is a configuration file that
    Git ignores.
    """

    kind: Literal[
        "found", "closed", "declared", "claimed", "ignored", "ambiguous", "similar", "service", "private", "external"
    ]
    targets: tuple[str, ...] = ()
    #: The published port or the Kubernetes Service's ports, each with its container port if that is known.
    forwarded: tuple[tuple[int, int | None], ...] = ()


EXTERNAL = Resolution("external")
#: The id of the connecting broker, the host and the port.
PeerKey: TypeAlias = tuple[str, str, int | None]
