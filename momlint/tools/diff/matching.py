"""Finds each broker of an old version in the new version.

Deployments cannot be matched directly, because adding or removing a bridge merges or splits them.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import product
from typing import NamedTuple, TypeAlias

from momlint.model.opened import real_location
from momlint.tools.flow.topology import OpenedTopology


class RepositoryVersion(NamedTuple):
    """The topologies of one version. Their files are compared relative to the path `root`."""

    topologies: Sequence[OpenedTopology]
    root: str


class _Broker(NamedTuple):
    topology: OpenedTopology
    name: str
    file: str


#: Maps an old and a new topology to their shared brokers, as old name to new name.
Matches: TypeAlias = dict[tuple[OpenedTopology, OpenedTopology], dict[str, str]]

#: The keys that identify a broker, best first. True allows one broker to match several variants of itself.
_KEYS: tuple[tuple[Callable[[_Broker], object], bool], ...] = (
    (lambda broker: (broker.file, broker.name, broker.topology.topology.name), False),
    (lambda broker: (broker.file, broker.name, broker.topology.topology.name.partition(":")[2]), False),
    (lambda broker: (broker.file, broker.name), True),
    (lambda broker: (broker.name, broker.topology.topology.name), False),
    (lambda broker: (broker.name, os.path.dirname(broker.file)), False),
    (lambda broker: (broker.name, broker.topology.bridged, broker.topology.topology.syntax), False),
    # A broker's own configuration file identifies it even if its name changes.
    (lambda broker: broker.file if broker.topology.opened.deployment else broker, False),
)


def match(old: RepositoryVersion, new: RepositoryVersion) -> Matches:
    """Match the brokers of two versions. External brokers match by name, within topologies that share a broker."""
    matches: Matches = defaultdict(dict)
    unmatched = dict.fromkeys(_brokers(old)), dict.fromkeys(_brokers(new))
    for key, allows_variants in _KEYS:
        groups: dict[object, tuple[list[_Broker], list[_Broker]]] = defaultdict(lambda: ([], []))
        for side, brokers in enumerate(unmatched):
            for broker in brokers:
                groups[key(broker)][side].append(broker)
        for olds, news in groups.values():
            fewer, more = sorted((len(olds), len(news)))
            is_unambiguous = fewer == 1 if allows_variants else more == 1
            if is_unambiguous:
                for before, after in product(olds, news):
                    matches[before.topology, after.topology][before.name] = after.name
                    unmatched[0].pop(before, None)
                    unmatched[1].pop(after, None)
    for (first, second), shared in matches.items():
        free = {*second.brokers} - {*shared, *shared.values()}
        shared.update({name: name for name in first.brokers if name in free})
    return dict(matches)


def matched_brokers(topology: OpenedTopology, pairs: Matches, *, is_old: bool) -> set[str]:
    """Return the brokers of a topology that also exist in the other version."""
    matched: set[str] = set()
    for pair, shared in pairs.items():
        if topology in pair:
            matched.update(shared.keys() if is_old else shared.values())
    return matched


def _brokers(version: RepositoryVersion) -> Iterator[_Broker]:
    for topology in version.topologies:
        for broker in topology.topology.brokers:
            if not (broker.external and topology.opened.deployment):
                file, _ = real_location(topology.opened, *topology.loaded.locate(broker.place)[:2])
                yield _Broker(topology, broker.id, os.path.relpath(file, version.root))
