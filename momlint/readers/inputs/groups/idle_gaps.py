"""Finds the gaps in names, ports and networks on which no connection depends.

A gap is a part of the input that momlint could not evaluate, such as a variable without a value. Its `Extent` specifies
what it can affect. If no value can redirect a connection (a *dial*), the gap is *idle*, and the deployment is checked
without it. `momlint.deployments.relevance` handles the gaps in routes, because that needs the result of a check.
"""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import accumulate
from typing import TYPE_CHECKING

from momlint.base.hosts import DOCKER_HOST, is_loopback
from momlint.model.units import Deployment, OutgoingConnection
from momlint.source.gaps import Aspect, Extent, Gap, is_bounded

if TYPE_CHECKING:
    from momlint.findings import Problem
    from momlint.model.network.broker import Broker
    from momlint.readers.formats.model import Project

_VARIABLE = re.compile(r"\$\{[^}]*\}?")
_IP_ADDRESS = re.compile(r"[\d.]+|.*:.*")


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
