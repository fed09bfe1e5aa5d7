"""Finds the connections that the networks of a Compose project close."""

from __future__ import annotations

import os
from collections.abc import Sequence

from momlint.base.hosts import is_private, is_short
from momlint.base.phrasing import listed, phrase
from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.peers import Resolution
from momlint.readers.checks.certainty import UNREAD_COMPOSE_SERVICE
from momlint.readers.formats.model import Project
from momlint.readers.inputs.groups.address_gaps import may_answer
from momlint.readers.inputs.paths.ends import PackagedBroker, PackagedEnd, Repository, broken_connection
from momlint.source.gaps import Aspect


def separate_networks(
    source: PackagedEnd, named: Sequence[PackagedBroker], host: str, repository: Repository
) -> Resolution | None:
    """Return a broken connection if `source` shares no network with the broker that is `named` like the host."""
    # The replicas of a service count as one. Brokers that share a network stack or an alias do not.
    definitions = {end.placement.membership.at.start for end in named if end.placement.membership}
    if not is_short(host) or len(definitions) != 1 or len({end.endpoint.stack for end in named}) < len(named):
        return None
    target = named[0]
    own, other = source.placement.membership, target.placement.membership
    if own is None or other is None or own is other or source.endpoint.sees_other_service(host):
        return None
    own_networks, other_networks = (end.placement.container_networks(end.name) for end in (source, target))
    if own_networks is None or other_networks is None or (path := own_networks.closed_path(other_networks)) is None:
        return None
    doubt = _network_doubt(source, repository)
    # Another project can join a network that has a fixed name.
    if repository.projects_naming((network for network in source.placement.networks if "/" not in network), host):
        doubt = name_doubt(source, host, repository)
    doubt = doubt or _profile_doubt(source, host)
    # Services that run the same code often copy all its variables, and join only the networks that they need.
    if not doubt and own.dependencies and own.dependencies.isdisjoint(other.names):
        doubt = f"`{source.name}` does not use this setting, as its `depends_on` suggests"
    return broken_connection(source, target, path._replace(doubt=doubt))


def no_way_out(source: PackagedEnd, host: str, repository: Repository) -> NetworkPath | None:
    """Return the closed path from a container that has only internal networks to a public host."""
    membership = source.placement.membership
    if membership is None or not membership.is_internal or is_private(host):
        return None
    if repository.projects_naming(source.placement.networks, host):
        return None
    return NetworkPath(
        is_open=False,
        reason=phrase("internal-network", source=source.name, host=host),
        advice=f"if the connection is intended, add `{source.name}` to a network that is not `internal`",
        settings=(membership.at.related(f"`{source.name}` is only on {listed(membership.networks)}"),),
        doubt=name_doubt(source, host, repository),
    )


def name_doubt(source: PackagedEnd, host: str, repository: Repository) -> str:
    """Return what may supply a name that no service has on the networks of `source`, or an empty string."""
    if doubt := _network_doubt(source, repository) or _profile_doubt(source, host):
        return doubt
    naming = repository.projects_naming(source.placement.networks, host)
    if others := [project for project in naming if not _replaces(project, source)]:
        return f"it runs with `{others[0].variant or os.path.basename(others[0].file)}`, which has that service"
    if source.project.problems:
        return UNREAD_COMPOSE_SERVICE
    if home := source.endpoint.home:
        for service, extent in home.unknown_names:
            if extent.aspect is Aspect.NETWORK or may_answer(extent.name, host):
                return f"a variable gives `{service}` that name"
    return ""


def _replaces(other: Project, source: PackagedEnd) -> bool:
    """Return whether a project runs instead of that of `source`: other files define the same service again."""
    own = source.project
    is_alternative = other.file == own.file and {*other.compose_files}.isdisjoint(own.compose_files)
    return is_alternative and any(service.name == source.name for service in other.services)


def _profile_doubt(source: PackagedEnd, host: str) -> str:
    for service in source.project.stopped:
        if any(host in service.networks.get(network, ()) for network in source.placement.networks):
            return f"the service `{service.name}` is started too"
    return ""


def _network_doubt(source: PackagedEnd, repository: Repository) -> str:
    membership = source.placement.membership
    if source.endpoint.stack == "host":
        return "the machine resolves that name"
    if membership is None:
        return "a container that is started elsewhere has that name"
    if membership.external:
        return f"a container on the external network `{membership.external[0]}` has that name"
    if membership.lookup_key:
        return f"`{membership.lookup_key}` supplies that name"
    if repository.around(source).mentions(rb"\bnetwork +connect\b"):
        return "`docker network connect` adds a network"
    return ""
