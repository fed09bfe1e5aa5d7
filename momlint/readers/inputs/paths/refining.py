"""Checks whether the container network lets a link or a client reach its broker.

Address resolution finds the broker that an address is meant for. This module then sets `Resolution.path` if Compose
networks, a Kubernetes Service or a NetworkPolicy block the connection, or may block it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.base.hosts import is_loopback
from momlint.base.spelling import is_misspelling, is_slip
from momlint.model.network.peers import Resolution
from momlint.readers.inputs.addresses.dials import Answer, Dial, Purpose
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, ClientEnd, NetworkEnd, runs_in_container
from momlint.readers.inputs.paths.compose_networks import no_way_out, separate_networks
from momlint.readers.inputs.paths.ends import Packaged, PackagedBroker, PackagedEnd, broken_connection, running_with
from momlint.readers.inputs.paths.repository import Repository

if TYPE_CHECKING:
    from momlint.readers.inputs.paths.client_addresses import ClientAddresses
    from momlint.readers.inputs.paths.kubernetes_services import PodPaths

#: The resolutions of a link that leads to no certain broker.
_UNRESOLVED = ("external", "similar", "private")


class NetworkPaths:
    """The paths to the `brokers` that run in containers."""

    def __init__(self, brokers: Sequence[BrokerEndpoint], repository: Repository) -> None:
        self._repository = repository
        #: By id, by project, by the Compose names in their project, and by the names of the Services that miss them.
        self._brokers: dict[Hashable, list[PackagedBroker]] = defaultdict(list)
        #: The brokers that an address may mean, by the project and the family of its link, its host and its port.
        self._meant: dict[Hashable, list[PackagedBroker]] = {}
        for broker in brokers:
            if broker.home and (placement := broker.placement):
                names = placement.membership.names if placement.membership else ()
                missed = {name for service in placement.missed_by for name in service.hosts}
                for key in (broker.broker.id, broker.home, *((broker.home, name) for name in names), *missed):
                    self._brokers[key].append(Packaged(broker, broker.home.project, placement))

    def with_path(self, dial: Dial[NetworkEnd], answer: Answer) -> Answer:
        """Return an answer with the path that the packaging closes or may close."""
        end, resolution = dial.source, answer.resolution
        if end.home is None or end.placement is None or dial.address.unknown or resolution.kind == "declared":
            return answer
        source = Packaged(end, end.home.project, end.placement)
        if not is_loopback(answer.host):
            check = self._between_pods if end.namespaces else self._between_containers
            resolution = check(dial, source, answer)
        is_closed = resolution.path is not None and resolution.path.is_open is False
        if isinstance(end, ClientEnd) and answer.ends and (is_closed or not resolution.targets):
            resolution = self._clients.judged(
                Packaged(end, source.project, source.placement), dial, answer._replace(resolution=resolution)
            )
        elif isinstance(end, BrokerEndpoint) and resolution.kind in _UNRESOLVED and resolution.path is None:
            resolution = (
                self._mistaken(Packaged(end, source.project, source.placement), dial, answer.host) or resolution
            )
        return answer if resolution is answer.resolution else answer._replace(resolution=resolution)

    def _mistaken(self, source: PackagedBroker, dial: Dial[NetworkEnd], host: str) -> Resolution | None:
        """Return a broken connection if a link evidently means one other broker of its project, and misses it.

        That broker has the port. The host is loopback, or else its name, apart from a slip or the namespace.
        """
        link, port = source.endpoint, dial.address.port
        if link.packaged is None or not runs_in_container(link) or port is None:
            return None
        key = link.home, link.broker.family.name, host, port
        if key not in self._meant:
            self._meant[key] = [other for other in self._brokers.get(link.home, ()) if _fits(link, other, host, port)]
        meant = [other for other in self._meant[key][:3] if other.endpoint is not link]
        path = self._clients.of_link(source, dial, host, meant[0]) if len(meant) == 1 else None
        return None if path is None else broken_connection(source, meant[0], path)

    def _between_containers(self, dial: Dial[NetworkEnd], source: PackagedEnd, answer: Answer) -> Resolution:
        resolution, host, ends = answer
        if path := no_way_out(source, host, self._repository):
            return resolution._replace(path=path)
        if dial.purpose is Purpose.CLIENT and resolution.targets:
            return resolution
        named = self._brokers.get(((ends[0] if ends else dial.source).home, host), ())
        broken = separate_networks(source, named, host, self._repository)
        # A link that may reach another broker remains a guess, so that it closes no loop.
        if broken is None or (dial.purpose is Purpose.LINK and broken.path and broken.path.doubt):
            return resolution
        return broken

    def _between_pods(self, dial: Dial[NetworkEnd], source: PackagedEnd, answer: Answer) -> Resolution:
        resolution, host, ends = answer

        def running(keys: Sequence[Hashable]) -> list[PackagedBroker]:
            brokers = [broker for key in dict.fromkeys(keys) for broker in self._brokers.get(key, ())]
            if dial.purpose is Purpose.LINK:
                return running_with(source, brokers)
            return [broker for broker in brokers if broker.endpoint in ends and not broker.endpoint.broker.shares_nodes]

        if missed := running([(network, host) for network in source.placement.networks]):
            resolution = self._pods.through_selector(source, missed, host, resolution)
        if resolution.kind not in ("found", "foreign") or resolution.path is not None:
            return resolution
        targets = running((*resolution.targets, *resolution.replicas))
        return self._pods.to_pods(source, targets, host, dial.address.port, resolution)

    @cached_property
    def _pods(self) -> PodPaths:
        from momlint.readers.inputs.paths.kubernetes_services import PodPaths

        return PodPaths(self._repository)

    @cached_property
    def _clients(self) -> ClientAddresses:
        from momlint.readers.inputs.paths.client_addresses import ClientAddresses

        return ClientAddresses(self._repository)


def _fits(link: BrokerEndpoint, other: PackagedBroker, host: str, port: int) -> bool:
    """Return whether a broker serves a link on a port, and `host` is loopback or nearly one of its names."""
    broker, name = other.endpoint, host.partition(".")[0]
    if port not in broker.ports or not link.broker.family.connects_to(broker.broker.family):
        return False
    if is_loopback(host) or name in broker.service_names:
        return True
    return any(is_slip(name, known) and is_misspelling(name, known) for known in broker.service_names)
