"""Reports the routes that run once on each node of a cluster, or in each replica of a client (MOM804).

For example, if three nodes each run the same bridge and subscribe to the same topic, every message arrives three times.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.network.broker import Broker
from momlint.model.network.model import Filter
from momlint.model.network.network import Link, Network
from momlint.source.gaps import Effect, gap

_SHARE = "let the nodes share the subscription, with `$share/GROUP/` in MQTT, a queue group or a consumer group"


def find(network: Network) -> Iterator[Problem]:
    """Yield a problem for each route that forwards the same message from several nodes."""
    for members in _clusters(network):
        # By route id, remote node and topic filter: the link and filter of each broker that runs the route.
        runners: dict[object, dict[str, tuple[Link, Filter]]] = defaultdict(dict)
        replicated = [link for broker in members for link in network.links[broker.id] if link.route.per_replica]
        for link in replicated:
            remote = link.head if link.route.outward else link.tail
            for entry in link.route.filters:
                if not (entry.denied or entry.is_shared):
                    runners[link.route.id, remote, entry.pattern].setdefault(link.owner.id, (link, entry))
        problems: dict[tuple[str, str], Problem] = {}
        for by_owner in runners.values():
            first, entry = next(iter(by_owner.values()))
            if problem := _problem([link for link, _ in by_owner.values()], entry):
                problems.setdefault((first.owner.id, first.route.id), problem)
        yield from problems.values()


def _clusters(network: Network) -> Iterator[list[Broker]]:
    """Yield the brokers of each cluster. Replicas that join none have their own subscribers, and get one copy each."""
    if not any(broker.seeds or broker.family.is_client for broker in network.brokers.values()):
        return iter(())
    groups: DisjointSets[tuple[str, str, str]] = DisjointSets()
    keys = {
        id_: (broker.kind, broker.project, network.peers.name_of(broker)) for id_, broker in network.brokers.items()
    }
    for id_, broker in network.brokers.items():
        if broker.project:  # A standalone file already counts all the nodes of its cluster.
            for seed in broker.seeds:
                groups.join(keys[id_], (broker.kind, broker.project, seed))
    clusters: dict[object, list[Broker]] = defaultdict(list)
    for id_, broker in network.brokers.items():
        clusters[groups.root(keys[id_])].append(broker)
    return (
        members for members in clusters.values() if any(member.seeds or member.family.is_client for member in members)
    )


def _problem(links: Sequence[Link], entry: Filter) -> Problem | None:
    """Return the fault of the equal `links` of one cluster, which all have the filter `entry`."""
    owner, route, _, head, *_ = links[0]
    span, file, name = entry.at.span, owner.file_of(entry.at), route.bridge or route.id
    copies = sum(link.owner.replicas or 1 for link in links)
    if copies == 1:
        if owner.replicas is not None:
            return None
        message = phrase("replicated-route-unknown", link=name)
        return gap(span, message, f"state the number of replicas, or {_SHARE}", file=file, effect=Effect.COUNT)
    # Of several connections with one client id, only one is subscribed at a time. MOM809 reports them.
    ids = [
        client.name
        for link in links
        for client in link.owner.client_ids
        if client.explicit and client.address in link.route.source.addresses
    ]
    if len(ids) > 1 and len(set(ids)) == 1:
        return None
    return Problem(
        "MOM804",
        span,
        phrase("replicated-route", link=name, broker=head, count=copies),
        f"{_SHARE}, or run the link on only one node",
        file=file,
        label="every node subscribes to this",
        data={"broker": head, "copies": copies},
    )
