"""Warns if the default TTL of 1 stops messages between two brokers of a connected network."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.model.network.model import NodeId
from momlint.model.network.queues import QueueRoute, QueueRoutes
from momlint.model.network.topics import TooMany, Words, example
from momlint.readers.products.activemq.model import KINDS, Bridge
from momlint.readers.products.linker import Linker

#: The number of destination names of each kind that are tried.
_MAX_NAMES = 32


def check_default_ttl(bridges: Sequence[Bridge], linker: Linker) -> None:
    """Report the first pair of brokers that would exchange a destination if the default TTLs were unlimited."""
    bridges = [bridge for bridge in bridges if bridge.source.broker and bridge.target.broker]
    if not any(bridge.connector.defaults for bridge in bridges):
        return
    standbys = _standbys(bridges)
    for kind in KINDS:
        for name in islice(_names(bridges, kind), _MAX_NAMES):
            carrying = [(bridge, route) for bridge in bridges if (route := bridge.route(kind, name))]
            actual = QueueRoutes(route for _, route in carrying)
            raised = QueueRoutes(_without_default_ttls(bridge, route) for bridge, route in carrying)
            for start in actual.leaving:
                reached = {*actual.paths(start), *standbys[start]}
                blocked_paths = (path for end, path in raised.paths(start).items() if end not in reached)
                if path := next(blocked_paths, None):
                    _report(path, kind, name, linker)
                    return


def _standbys(bridges: Sequence[Bridge]) -> dict[NodeId, set[NodeId]]:
    """Return the brokers that share a failover list with each broker. They never run at the same time."""
    standbys: dict[NodeId, set[NodeId]] = defaultdict(set)
    group: set[NodeId] = set()
    for bridge in bridges:
        if bridge.source != (bridge.owner.id, bridge.connector.node):
            continue  # The reverse direction of a duplex connector.
        group = {bridge.target, *(group if bridge.is_standby else ())}
        for member in group:
            standbys[member] |= group
    return standbys


def _names(bridges: Sequence[Bridge], kind: str) -> Iterator[Words]:
    """Yield a destination name for each different pattern."""
    groups = ((pattern, tuple(bridge.excluded(kind))) for bridge in bridges for pattern in bridge.included(kind))
    for pattern, excluded in dict.fromkeys(groups):
        with suppress(TooMany):  # This warning is advice, and no proof depends on it.
            if name := example(pattern, excluded):
                yield name


def _without_default_ttls(bridge: Bridge, route: QueueRoute) -> QueueRoute:
    defaults = bridge.connector.defaults
    return route._replace(
        max_hops=None if "messageTTL" in defaults else route.max_hops,
        demand_hops=None if "consumerTTL" in defaults else route.demand_hops,
    )


def _report(path: Sequence[QueueRoute], kind: str, name: Words, linker: Linker) -> None:
    names = [linker.peers.name(*path[0].source), *(linker.peers.name(*hop.target) for hop in path)]
    route = next((hop for hop in path[1:] if hop.max_hops is None), None)
    route = route or next(hop for hop in path if hop.demand_hops is None)
    message = phrase("default-ttl", kind=kind, name=".".join(name), source=names[0], target=names[-1], hops=len(path))
    help_ = (
        f'set `networkTTL="{len(path)}"` on each connector of {" → ".join(names)} and check again for duplicates; '
        'if the separation is intended, set `networkTTL="1"`'
    )
    linker.by_id[route.owner].report("MOM803", route.at, message, help_, label="default TTL", severity=Severity.WARNING)
