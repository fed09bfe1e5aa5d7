"""Pairs each end of a connection that runs in a container with its project and its placement."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Generic, NamedTuple, TypeAlias, TypeVar

from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.peers import Resolution
from momlint.readers.formats.model import Project
from momlint.readers.formats.reachability import Placement
from momlint.readers.inputs.addresses.broker_choice import run_together
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, NetworkEnd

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
