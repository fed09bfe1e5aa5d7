"""Chooses among several brokers that match an address, and checks that the chosen one listens on the port.

`searching` finds the candidates. A broker's `slot` is the path of its project or standalone file.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence

from momlint.base.hosts import is_short
from momlint.base.labels import VARIANT_WORDS
from momlint.model.network.peers import Resolution
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, NetworkEnd
from momlint.readers.products.registry import is_cluster_server


def environment_words(endpoint: BrokerEndpoint) -> list[str]:
    """Return the words in the path of a broker's project that name an environment."""
    return sorted(word for word in re.findall(r"[^\W_]+", endpoint.slot.lower()) if word in VARIANT_WORDS)


def same_environment(source: BrokerEndpoint, found: list[BrokerEndpoint]) -> list[BrokerEndpoint]:
    """Prefer the projects whose paths name the source's environment, so ``edge/prod`` finds ``hub/prod``.

    Among those, prefer a folder with the same name as the source's.
    """

    def folder_name(endpoint: BrokerEndpoint) -> list[str]:
        return endpoint.slot.split("/")[-2:-1]  # Empty if the path has no folder.

    if len(found) > 1:
        found = [endpoint for endpoint in found if environment_words(endpoint) == environment_words(source)] or found
    return [endpoint for endpoint in found if folder_name(endpoint) == folder_name(source)] or found


def series(endpoint: BrokerEndpoint) -> str:
    """Return the path of a broker's file without its number or letter, as in ``broker2b.xml`` or ``brokerA.xml``."""
    return re.sub(r"(?:[0-9]+[a-z]?|(?<=[a-z])[A-Z]|(?<=[a-z][_-])[A-Za-z])(?=[._-][^/]*$)", "*", endpoint.slot)


def run_together(first: NetworkEnd, other: NetworkEnd) -> bool:
    """Return whether two ends can be part of the same deployment."""
    are_alternatives = first.slot == other.slot and first.variant != other.variant
    return not are_alternatives and first.slot not in other.unused_in and other.slot not in first.unused_in


def is_unpublished_container(target: BrokerEndpoint, source: BrokerEndpoint) -> bool:
    """Return whether `target` is a container that publishes no port, and `source` belongs to another project."""
    placement = target.placement
    return placement is not None and target.slot != source.slot and target.stack != "host" and not placement.published


def has_only_similar_name(target: BrokerEndpoint, source: BrokerEndpoint, host: str) -> bool:
    """Return whether a container dials a host that matches a broker's file or settings, but none of its host names.

    Such a match counts only if the broker may run on another machine, which could have that name.
    """
    if source.placement is None or host in target.service_names or is_cluster_server(target.broker.kind):
        return False
    if target.placement is None:
        # A file in the folder of the project lacks the service that would give it this name.
        return is_short(host) and source.stack != "host" and source.folders[0] in target.folders
    if host.partition(".")[0] in target.placement.first_labels:
        return False
    is_stated = any(host in node.hosts for node in target.broker.nodes)
    if is_stated and (target.stack == "host" or not is_short(host)):
        return False  # The broker binds or advertises an address of its machine.
    if target.slot == source.slot:
        return True
    shares_network = not {*source.networks}.isdisjoint(target.networks)
    return is_short(host) and (shares_network or is_unpublished_container(target, source))


def through_service(
    candidates: Sequence[BrokerEndpoint],
    host: str,
    port: int | None,
    directly: Callable[[BrokerEndpoint, int | None], bool],
) -> Resolution:
    """Choose among the brokers that have a host name, after a Kubernetes Service has mapped the port.

    If no Service maps it, `directly` decides whether a broker accepts the port.
    """

    def is_open(endpoint: BrokerEndpoint) -> bool:
        ports = endpoint.forwarded(host)
        if ports and port:
            return port in ports and endpoint.listens(ports[port])
        return directly(endpoint, port)

    resolution = decide(candidates, is_open)
    target = next(endpoint for endpoint in candidates if endpoint.broker.id in resolution.targets)
    return Resolution(resolution.kind, resolution.targets, tuple(target.forwarded(host).items()))


def through_published(candidates: Sequence[BrokerEndpoint], port: int | None) -> Resolution:
    """Choose among the brokers that use a port of the host machine, and map it to the container port."""
    resolution = decide(candidates, lambda _: True)
    placements = (endpoint.placement for endpoint in candidates)
    container_ports = {
        placement.published.get(port or 0) if placement and placement.shares_network != "host" else None
        for placement in placements
    }
    inner, *others = container_ports
    # Map the port only if all candidates publish it for the same container port.
    if resolution.kind != "found" or port is None or inner is None or others:
        return resolution
    return decide(candidates, lambda endpoint: endpoint.listens(inner))._replace(forwarded=((port, inner),))


def through_bound(candidates: Sequence[BrokerEndpoint], host: str, port: int) -> Resolution:
    """Choose among the brokers that publish a port on one IP address of the machine."""
    inner = next(endpoint.placement.bound[host, port] for endpoint in candidates if endpoint.placement)
    return decide(candidates, lambda endpoint: endpoint.listens(inner))._replace(forwarded=((port, inner),))


def decide(candidates: Sequence[BrokerEndpoint], is_open: Callable[[BrokerEndpoint], bool]) -> Resolution:
    """Resolve an address to the candidates that accept it, or to all candidates if none does."""
    if len(candidates) == 1:
        return Resolution("found" if is_open(candidates[0]) else "closed", (candidates[0].broker.id,))
    listening = {endpoint.identity for endpoint in candidates if is_open(endpoint)}
    best = [endpoint for endpoint in candidates if endpoint.identity in listening] or candidates
    if len({endpoint.identity for endpoint in best}) > 1:
        return Resolution("ambiguous", ids_of(best))
    return Resolution("found" if listening else "closed", ids_of(best))


def replicas_of(targets: Sequence[BrokerEndpoint], sharing: Sequence[BrokerEndpoint]) -> tuple[str, ...]:
    """Return the ids of the brokers in `sharing` that are replicas of a target, or none if it is the only one."""

    def workload(endpoint: BrokerEndpoint) -> object:
        return endpoint.slot, endpoint.variant, endpoint.broker.kind, endpoint.namespaces

    workloads = {*map(workload, targets)}
    replicas = ids_of(other for other in sharing if workload(other) in workloads)
    return replicas if len(replicas) > len(ids_of(targets)) else ()


def ids_of(endpoints: Iterable[BrokerEndpoint]) -> tuple[str, ...]:
    return tuple(sorted({endpoint.broker.id for endpoint in endpoints}))
