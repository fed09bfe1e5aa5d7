"""Finds the brokers that hear each other on a UDP or JGroups discovery group.

Most brokers use the default multicast address, and a file does not say which network its broker is on. Brokers are
therefore taken to share a network if one project starts them, or if their files are each other's nearest neighbours.
"""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import PurePath
from typing import Protocol, TypeVar

from momlint.base.labels import VARIANT_WORDS
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Settings
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder


class Configured(Protocol):
    """A broker, its builder or its outline."""

    @property
    def file(self) -> str:
        """Return the name of the main file."""

    @property
    def settings(self) -> Settings | None:
        """Return the product's own settings."""


B = TypeVar("B", bound=Configured)


@dataclass(slots=True)
class DiscoveryMember(Settings):
    """How a broker takes part in discovery. A product's settings extend this class."""

    #: The groups that the broker announces itself on and listens to.
    broadcasts: set[str] = field(default_factory=set)
    discovers: set[str] = field(default_factory=set)
    #: The known hosts and ports that the broker gives to its peers.
    advertised: set[tuple[str, int | None]] = field(default_factory=set)
    #: The location of the setting that makes the broker a backup.
    backup: At | None = None
    #: Whether the repository shows that the broker shares neither a store nor a cluster with its replicas.
    is_independent: bool = False
    #: Whether its configuration names a cluster, a backup or a store that its replicas may share.
    has_shared_settings: bool = False
    #: The names of the processes that the broker stands for, if it runs in a container.
    replicas: Sequence[str] = ()

    @property
    def may_share_state(self) -> bool:
        """Return whether another broker may wait for this one's store, or get its messages."""
        return not self.is_independent


def _member(broker: Configured) -> DiscoveryMember:
    return broker.settings if isinstance(broker.settings, DiscoveryMember) else DiscoveryMember()


def segments(brokers: Sequence[B]) -> Iterator[list[B]]:
    """Yield the sets of standalone brokers that use one discovery group on one network."""
    active = Counter(folder for broker in brokers if _member(broker).backup is None for folder in _folders(broker))
    backups = {folder for broker in brokers if _member(broker).backup is not None for folder in _folders(broker)}
    users: dict[tuple[str, str], list[B]] = defaultdict(list)
    for broker in brokers:
        for group in sorted(_member(broker).broadcasts | _member(broker).discovers):
            # Climb to the nearest folder that holds another active broker, but stay within one environment.
            for folder in _folders(broker):
                if active[folder] > 1 or folder in backups:
                    users[group, folder].append(broker)
                if active[folder] > 1 or os.path.basename(folder).lower() in VARIANT_WORDS:
                    break
    for members in users.values():
        # Brokers that announce the same address are copies or alternatives.
        advertised = [address for broker in members for address in _member(broker).advertised]
        if len(members) > 1 and len(advertised) == len(set(advertised)):
            yield members


def _folders(broker: Configured) -> list[str]:
    return [str(folder) for folder in PurePath(os.path.abspath(broker.file)).parents]


class Discovery:
    """Resolves the discovery groups of one deployment."""

    def __init__(self, files: Sequence[BrokerBuilder]) -> None:
        self._files = files
        self._near: dict[str, set[str]] = defaultdict(set)
        for members in segments([broker for broker in files if not broker.project]):
            for broker in members:
                self._near[broker.id].update(member.id for member in members)

    def announcers(self, broker: BrokerBuilder, group: Address) -> list[BrokerBuilder]:
        """Return the other brokers that `broker` hears, with backups last. Report those that it may also hear."""
        announcing = [other for other in self._files if other is not broker and group.host in _member(other).broadcasts]
        if namespaces := _namespaces(broker):
            announcing = [other for other in announcing if namespaces.issuperset(_namespaces(other))]
        project = broker.project
        if project:
            nearby = [other for other in announcing if other.project == project]
        else:
            nearby = [other for other in announcing if other.id in self._near[broker.id]]
        if nearby and len(nearby) < len(announcing):
            broker.incomplete(
                group.at,
                phrase("shared-discovery-group"),
                "give each cluster its own group, or list the brokers statically",
            )
        return sorted(nearby or announcing, key=lambda other: _member(other).backup is not None)


def _namespaces(broker: Configured) -> set[str]:
    """Return the Kubernetes namespaces in a broker's own addresses. Discovery there uses a Service of one namespace."""
    return {name for host, _ in _member(broker).advertised for name in re.findall(r"\.([^.]+)\.svc\b", host)}
