"""Groups pipelines with the deployments and other pipelines that they may exchange messages with."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.base.components import connected
from momlint.inputs.endpoints import Endpoint
from momlint.inputs.model import Deployment, enclosing_folders
from momlint.inputs.pipelines.reader import End
from momlint.network.broker import Broker


class Site(NamedTuple):
    """A deployment's files and brokers. `names` are its own host names, and `peers` are those that it connects to."""

    files: Collection[str]
    brokers: Sequence[Broker]
    names: set[str]
    peers: set[str]


def site_of(deployment: Deployment, slots: Mapping[str, Sequence[Endpoint]]) -> Site:
    """Describe a deployment. `slots` holds the brokers of each loose file and project."""
    endpoints = [one for file in deployment.files for one in slots.get(file, ())]
    names: set[str] = set()
    peers: set[str] = set()
    for one in endpoints:
        services = one.placement.names | one.placement.other_services if one.placement else ()
        names.update(one.file_names, (name for _, name in services))
        hosts = (host for node in one.broker.nodes for host in node.hosts)
        peers.update(map(_label, (*hosts, *(host for host, _ in one.addresses))))
    return Site(deployment.files, [one.broker for one in endpoints], names, peers)


def groups(
    ends: Mapping[str, Sequence[End]], sites: Sequence[Site], topologies: Sequence[str]
) -> Iterator[tuple[list[str], list[Broker]]]:
    """Yield the pipeline files and brokers of each group. `ends` holds the inputs and outputs of each file.

    Skip a group that has no broker or may include a topology file, because its brokers' behaviour is unknown.
    """
    by_id = {f"site {number}": one for number, one in enumerate(sites)}
    edges = [(file, other) for file in ends for other in _neighbours(file, ends, by_id, topologies)]
    for group in connected({*ends, *(other for _, other in edges)}, edges):
        brokers = [broker for one in group if one in by_id for broker in by_id[one].brokers]
        if brokers and {*group}.isdisjoint(topologies):
            yield [one for one in group if one in ends], brokers


def _neighbours(
    file: str, ends: Mapping[str, Sequence[End]], sites: Mapping[str, Site], topologies: Sequence[str]
) -> Iterator[str]:
    if not all(end.hosts for end in ends[file]):  # An unknown host may be any broker.
        yield from (*ends, *sites, *topologies)
        return
    own = [id_ for id_, one in sites.items() if file in one.files]
    yield from own
    yield from (one for one in topologies if _are_nested(one, file))
    hosts = {host for end in ends[file] for host in end.hosts}.difference(*(sites[one].names for one in own))
    for label in map(_label, hosts):
        words = {label, *re.split("[-_]", label)}
        yield from (f"host {label}", *topologies)
        yield from (id_ for id_, one in sites.items() if label in one.peers or words & {*map(_label, one.names)})


def _are_nested(one: str, other: str) -> bool:
    first, second = enclosing_folders(one), enclosing_folders(other)
    return first[0] in second or second[0] in first


def _label(host: str) -> str:
    """Return an IP address, or the first label of a name. `host` may have a port."""
    return re.split("[: ]" if host[:1].isdigit() else "[.: ]", host.lower())[0]
