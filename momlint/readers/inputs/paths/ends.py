"""Pairs each end of a connection that runs in a container with its project and its placement."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Generic, NamedTuple, TypeAlias, TypeVar

from momlint.base.phrasing import reason_of
from momlint.model.network.applications import Application
from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.peers import Resolution
from momlint.readers.formats.model import Project
from momlint.readers.formats.reachability import Placement
from momlint.readers.inputs.addresses.broker_choice import run_together
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, ClientEnd, NetworkEnd
from momlint.readers.inputs.addresses.places import place_of
from momlint.source.workspace import Workspace

_MISSED_NAMES = ("no-such-host", "no-such-pod", "no-such-service", "own-container")
End_co = TypeVar("End_co", bound=NetworkEnd, covariant=True)


class Packaged(NamedTuple, Generic[End_co]):
    """An end in a container. A sidecar has the `placement` of the service that owns its network stack."""

    endpoint: End_co
    project: Project
    placement: Placement

    @property
    def name(self) -> str:
        """Return the name of its own service."""
        return self.endpoint.name or ""


PackagedEnd: TypeAlias = Packaged[NetworkEnd]
PackagedBroker: TypeAlias = Packaged[BrokerEndpoint]


def may_restrict_paths(project: Project) -> bool:
    """Return whether a project has pods, or Compose services on different or internal networks."""
    networks = {frozenset(service.networks) for service in project.services if service.membership}
    if len(networks) > 1 or frozenset() in networks:
        return True
    return any(service.pod or (service.membership and service.membership.is_internal) for service in project.services)


def running_with(source: PackagedEnd, ends: Sequence[PackagedBroker]) -> list[PackagedBroker]:
    """Return the brokers that may run with `source`. Variants with the same name are deployed together."""
    possible = [end for end in ends if run_together(source.endpoint, end.endpoint)]
    return [end for end in possible if end.endpoint.variant == source.endpoint.variant] or possible


def broken_connection(source: PackagedEnd, target: PackagedBroker, path: NetworkPath) -> Resolution:
    """Return the broker that an address is meant for, with the closed path that keeps `source` from connecting."""
    own, broker = source.endpoint, target.endpoint.broker
    is_foreign = isinstance(own, BrokerEndpoint) and not own.broker.family.connects_to(broker.family)
    return Resolution("foreign" if is_foreign else "found", (broker.id,), path=path)


def misses_name(resolution: Resolution) -> bool:
    """Return whether an address only means its target, because the host itself leads to no broker."""
    return resolution.path is not None and reason_of(resolution.path.reason) in _MISSED_NAMES


def client_end(broker: BrokerEndpoint, application: Application, workspace: Workspace) -> ClientEnd:
    """Return the container of a broker as a client that has the sessions of `application`."""
    assert broker.home is not None
    pod = broker.placement.pod if broker.placement else None
    return ClientEnd(
        slot=broker.slot,
        variant=broker.variant,
        folders=broker.folders,
        name=broker.name,
        home=broker.home,
        service=broker.service,
        other_services=broker.home.named,
        application=application,
        place=place_of(broker.slot, broker.variant, workspace.root_of(broker.slot)),
        namespace=pod.namespace.name if pod else "",
    )
