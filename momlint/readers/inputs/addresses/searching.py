"""Holds the exact rules by which an address leads to a container. Links, clients and set-ups share them.

Each end is indexed under its keys (see `host_keys`) and under every enclosing folder. A look-up walks up from the
source's folder and stops at the first folder with a candidate, so its cost does not grow with the number of ends.
"""

from __future__ import annotations

import enum
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Generic, NamedTuple, TypeVar

from momlint.base.hosts import DOCKER_HOST, is_loopback, without_cluster_id
from momlint.model.network.peers import EXTERNAL, Resolution
from momlint.readers.inputs.addresses.broker_choice import decide, through_bound, through_published, through_service
from momlint.readers.inputs.addresses.dials import Answer, Dial, Purpose
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, NetworkEnd

Source = TypeVar("Source", bound=NetworkEnd)
Target = TypeVar("Target", bound=NetworkEnd)

PRIVATE = Resolution("private")
#: The longest chain of DNS aliases that is followed.
MAX_ALIASES = 8


class HostKind(enum.Enum):
    """What a host names, as seen from the source."""

    #: An IP address on which a container publishes the port.
    BOUND = enum.auto()
    OWN_STACK = enum.auto()
    MACHINE = enum.auto()
    #: A possible target on one of the source's networks.
    NEIGHBOUR = enum.auto()
    #: Another service of the source's project.
    OTHER_SERVICE = enum.auto()
    UNKNOWN = enum.auto()


class Match(NamedTuple, Generic[Target]):
    """The ends at an address. There may be none."""

    kind: HostKind
    host: str
    ends: list[Target]


class Search(ABC, Generic[Source, Target]):
    """Finds the ends at an address. A subclass says which ends run with a source, and handles an unknown host."""

    def __init__(self) -> None:
        self._by_key: dict[Hashable, list[Target]] = defaultdict(list)
        self._by_folder: dict[Hashable, dict[str, list[Target]]] = {}

    @abstractmethod
    def answers(self, dial: Dial[Source]) -> list[Answer]:
        """Return what a dial leads to. The list is never empty."""

    @abstractmethod
    def _choose(self, dial: Dial[Source], ends: list[Target]) -> list[Target] | None:
        """Choose among the ends in one folder. Return None to continue in its parent."""

    @abstractmethod
    def _on_machine(self, dial: Dial[Source]) -> list[Target]:
        """Return the ends that have the port on the machine of the source."""

    def _match(self, dial: Dial[Source], host: str) -> Match[Target]:
        """Apply the exact rules to the host that remains after all aliases."""
        source, port = dial.source, dial.address.port
        is_local = is_loopback(host)
        if is_local and source.stack != "host":
            return Match(HostKind.OWN_STACK, host, self._nearest(dial, [("stack", source.stack, port)]))
        # Unrelated projects bind the same loopback address, so only a link follows one into another project.
        if (dial.purpose is Purpose.LINK or not is_local) and (ends := self._nearest(dial, [("bound", host, port)])):
            return Match(HostKind.BOUND, host, ends)
        if is_local or host in DOCKER_HOST:
            return Match(HostKind.MACHINE, host, self._on_machine(dial))
        if source.placement is None:
            return Match(HostKind.UNKNOWN, host, [])
        for name in dict.fromkeys((host, without_cluster_id(host))):
            if ends := self._on_networks(dial, name):
                return Match(HostKind.NEIGHBOUR, name, ends)
        if source.sees_other_service(host):
            # The service's image may be built elsewhere from a configuration file in the project's folder.
            loose = self._nearest(dial, [("name", host)], lambda other: not other.placement, source.folders[:1])
            return Match(HostKind.OTHER_SERVICE, host, loose)
        return Match(HostKind.UNKNOWN, host, [])

    def _on_networks(self, dial: Dial[Source], host: str) -> list[Target]:
        """Return the ends that have a host name on a network of the source."""
        return self._nearest(dial, [("network", network, host) for network in dial.source.networks])

    def _add(self, end: Target, keys: Iterable[Hashable]) -> None:
        for key in set(keys):
            self._by_key[key].append(end)

    def _folders(self, dial: Dial[Source], wanted: Sequence[str]) -> Sequence[str]:
        """Return the folders to search, nearest first."""
        return wanted or dial.source.folders

    def _nearest(
        self,
        dial: Dial[Source],
        keys: Sequence[Hashable],
        accept: Callable[[Target], bool] = lambda _: True,
        folders: Sequence[str] = (),
    ) -> list[Target]:
        """Return the ends with one of the keys in the nearest folder that has any."""
        if not (keys := [key for key in keys if key in self._by_key]):
            return []
        for folder in self._folders(dial, folders):
            ends = [end for key in keys for end in self._below(folder, key) if accept(end)]
            if ends and (chosen := self._choose(dial, ends)) is not None:
                return chosen
        return []

    def _below(self, folder: str, key: Hashable) -> Sequence[Target]:
        """Return the ends with a key in or below a folder. Most keys are never looked up."""
        if key not in self._by_folder:
            folders: dict[str, list[Target]] = {}
            for end in self._by_key.get(key, ()):
                for enclosing in end.folders:
                    folders.setdefault(enclosing, []).append(end)
            self._by_folder[key] = folders
        return self._by_folder[key].get(folder, ())


def unaliased(source: NetworkEnd, host: str) -> str:
    """Follow a container's host aliases and ``ExternalName`` Services."""
    if source.placement is None or host not in source.placement.extra_hosts:
        return host
    for _ in range(MAX_ALIASES if source.namespaces else 1):
        host = source.placement.extra_hosts.get(host, host)
    return host


def resolution_of(match: Match[BrokerEndpoint], port: int | None) -> Resolution:
    """Choose among the brokers at an address, and map the port to that of the container."""
    kind, host, brokers = match
    if kind is HostKind.OWN_STACK:
        return decide(brokers, lambda _: True) if brokers else PRIVATE
    if not brokers:
        return Resolution("service") if kind is HostKind.OTHER_SERVICE else EXTERNAL
    if kind is HostKind.BOUND:
        return through_bound(brokers, host, port or 0)
    if kind is HostKind.MACHINE:
        return through_published(brokers, port)
    return through_service(brokers, host, port, BrokerEndpoint.listens)
