"""Finds the gaps in names, ports and networks on which no connection depends.

A gap is a part of the input that momlint could not evaluate, such as ``hostname: ${NAME}``. Its `Extent` specifies what
it can affect. `Dials` lists the outgoing connections that may lead to a broker whose name or port is unknown. If no
value can redirect such a *dial*, the gap is *idle*, and the deployment is checked without it.

`momlint.deployments.incomplete` handles the gaps in routes, because that needs the result of a check.
"""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import accumulate
from typing import TYPE_CHECKING

from momlint.base.hosts import DOCKER_HOST, is_loopback
from momlint.model.units import Deployment, OutgoingConnection
from momlint.source.gaps import Aspect, Extent, Gap, is_bounded

if TYPE_CHECKING:
    from momlint.findings import Problem
    from momlint.model.network.broker import Broker
    from momlint.readers.formats.model import Project
    from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint
    from momlint.readers.inputs.groups.candidates import DeploymentCandidate
    from momlint.readers.inputs.groups.edges import Peers


_VARIABLE = re.compile(r"\$\{[^}]*\}?")
_IP_ADDRESS = re.compile(r"[\d.]+|.*:.*")

#: The resolutions that name one broker with certainty.
_RESOLVED = ("found", "closed", "foreign")


def without_idle_gaps(
    deployment: Deployment, brokers: Sequence[Broker], projects: Sequence[Project]
) -> tuple[list[Broker], list[Problem]]:
    """Return the brokers without their idle gaps, and those gaps."""
    if deployment.dials is None or deployment.described_by is not None or _may_hide_dial(deployment, brokers, projects):
        return [*brokers], []
    dials = [*deployment.dials, *_client_dials(deployment)]
    ids = {broker.id for broker in brokers}
    kept: list[Broker] = []
    idle: list[Problem] = []
    for broker in brokers:
        problems = []
        for problem in broker.problems:
            extent = _extent_of(problem)
            if extent is None or any(_may_change(extent, broker.id, dial, dial.source in ids) for dial in dials):
                problems.append(problem)
            else:
                idle.append(problem)
        kept.append(replace(broker, problems=tuple(problems)))
    # Several brokers can have the same gap, for example through a YAML anchor.
    deciding = {problem for broker in kept for problem in broker.problems}
    return kept, [problem for problem in dict.fromkeys(idle) if problem not in deciding]


def _extent_of(problem: Problem) -> Extent | None:
    return problem.extent if isinstance(problem, Gap) else None


def _may_hide_dial(deployment: Deployment, brokers: Sequence[Broker], projects: Sequence[Project]) -> bool:
    """Return whether unread input may add a connection."""
    if deployment.unread or any(project.link_problems for project in projects):
        return True
    gaps = (problem for broker in brokers for problem in broker.problems if isinstance(problem, Gap))
    return any(gap.extent is None and not is_bounded(gap) for gap in gaps)


def _client_dials(deployment: Deployment) -> Iterator[OutgoingConnection]:
    """Yield the connections of the applications."""
    for package, clients in deployment.clients:
        for client in clients:
            for _, key, resolution in client.reaches:
                host = key[1] if key else ""
                targets = resolution.targets if resolution.kind == "found" else ()
                is_beside = bool(targets) and all(target.startswith(f"{package.file}#") for target in targets)
                yield OutgoingConnection(
                    client.id, host, targets, is_direct=is_beside and not _may_be_own_machine(host)
                )


def _may_change(extent: Extent, owner: str, dial: OutgoingConnection, is_own_link: bool) -> bool:
    """Return whether a value of a gap of the broker `owner` can change a connection.

    `is_own_link` means that a broker of the same deployment makes the connection.
    """
    if extent.aspect in (Aspect.NETWORK, Aspect.CLUSTER_MEMBER):
        return True
    if extent.aspect is Aspect.PUBLISHED_PORT:
        is_outward = dial.source == owner and bool(dial.host) and not _may_be_own_machine(dial.host)
        return not (dial.is_direct or is_outward)
    if extent.aspect is Aspect.HOST_NAME and is_own_link:
        return True  # It may be the default of a client id or a cluster name, which must be unique.
    if dial.is_direct and dial.targets == (owner,):
        return False
    return not dial.host or may_answer(extent.name, dial.host)


def _may_be_own_machine(host: str) -> bool:
    return is_loopback(host) or host in DOCKER_HOST or _IP_ADDRESS.fullmatch(host) is not None


def may_answer(name: str, host: str) -> bool:
    """Return whether a look-up of `host` may find a name with placeholders.

    Docker also answers for ``NAME.NETWORK``, and a search domain completes a short host.
    """
    pattern = _VARIABLE.sub("*", name.lower())
    hosts = accumulate(host.split("."), _dotted)
    patterns = [*accumulate(pattern.split("."), _dotted)]
    if any(fnmatch.fnmatchcase(start, pattern) for start in hosts):
        return True
    return any(fnmatch.fnmatchcase(host, start) for start in patterns)


def _dotted(first: str, second: str) -> str:
    return f"{first}.{second}"


class Dials:
    """The connections of all brokers in a run. `has_manifest` means that a manifest lists further brokers."""

    def __init__(self, candidates: Sequence[DeploymentCandidate], peers: Peers, *, has_manifest: bool) -> None:
        self._candidates, self._peers, self._has_manifest = candidates, peers, has_manifest

    def around(self, chosen: Sequence[DeploymentCandidate]) -> tuple[OutgoingConnection, ...] | None:
        """Return the connections of one deployment's brokers, and those of the run that lead to no known broker.

        Return None if every gap counts, or if there is none. Most deployments then do not depend on the others.
        """
        endpoints = [endpoint for candidate in chosen for endpoint in candidate.endpoints]
        aspects = {aspect for endpoint in endpoints for aspect in _unknown_aspects(endpoint)}
        if self._has_manifest or not aspects:
            return None
        if Aspect.CLUSTER_MEMBER in aspects and self._has_links:
            return None
        by_id = {endpoint.broker.id: endpoint for endpoint in endpoints}
        own_dials = (dial for endpoint in endpoints for dial in self._of(endpoint, by_id))
        return tuple(sorted({*own_dials, *self._unresolved}))

    @cached_property
    def _has_links(self) -> bool:
        return any(endpoint.broker.addresses or endpoint.broker.route_ids for endpoint in self._peers)

    @cached_property
    def _unresolved(self) -> set[OutgoingConnection]:
        dials = {dial for endpoint in self._peers for dial in self._of(endpoint, {}) if not dial.targets}
        for candidate in self._candidates:
            # A broker that a script only configures may be one whose name or port is unknown.
            if candidate.project and any(service.unmanaged for service in candidate.project.services):
                dials.add(OutgoingConnection(candidate.slot))
        return dials

    def _of(self, source: BrokerEndpoint, by_id: dict[str, BrokerEndpoint]) -> Iterator[OutgoingConnection]:
        """Yield the connections of a broker. Only one that leads to a broker in `by_id` can be direct."""
        broker, placement = source.broker, source.placement
        if broker.seeds or (broker.settings and broker.settings.discovers):
            yield OutgoingConnection(broker.id)
        for (_, host, port), resolution in self._peers[source].items():
            if source.addresses[host, port].unknown:
                yield OutgoingConnection(broker.id)
                continue
            targets = resolution.targets if resolution.kind in _RESOLVED else ()
            is_direct = bool(targets) and all(_is_direct(source, host, by_id.get(target)) for target in targets)
            yield OutgoingConnection(broker.id, host, targets, is_direct)
            if placement and host in placement.extra_hosts:
                yield OutgoingConnection(broker.id, placement.extra_hosts[host], targets, is_direct)


def _unknown_aspects(endpoint: BrokerEndpoint) -> set[Aspect]:
    problems = endpoint.packaged.problems if endpoint.packaged else ()
    return {problem.extent.aspect for problem in problems if isinstance(problem, Gap) and problem.extent}


def _is_direct(source: BrokerEndpoint, host: str, target: BrokerEndpoint | None) -> bool:
    """Return whether one container reaches another without a port of the machine."""
    if target is None or source.placement is None or target.placement is None:
        return False
    if is_loopback(host):
        return source.stack == target.stack != "host"
    return any((network, host) in target.names for network, _ in source.names)
