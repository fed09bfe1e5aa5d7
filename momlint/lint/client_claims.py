"""States the default proof: which services reach their brokers, and what that assumes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.findings import Proof
from momlint.findings.verdict import Condition, Property, ReachingClient, Standing
from momlint.readers.products.registry import PRODUCTS

if TYPE_CHECKING:
    from momlint.model.facts.clients import ClientHop
    from momlint.model.network.network import Network


def proof_of_clients(hops: Sequence[ClientHop]) -> Proof:
    """Return the services that reach all their brokers, and count the names that a grant permits them.

    An unknown client or name is neither claimed nor a gap. A right that nothing restricts proves nothing.
    """
    permitted: Counter[str] = Counter()
    unreached = {hop.client for hop in hops if not hop.is_reached}
    assumed: dict[str, set[str]] = {}
    is_faulty = False
    for hop in hops:
        standings = [name.standing for name in hop.names]
        is_faulty |= Standing.BROKEN in (*standings, *(condition.standing for condition in hop.conditions))
        if hop.grants_at is not None and (count := standings.count(Standing.MET)):
            permitted[hop.client] += count
        if hop.client not in unreached:
            assumed.setdefault(hop.client, set()).update(_assumed_of(hop))
    is_start_assumed = any(hop.start and hop.start.standing is Standing.ASSUMED for hop in hops)
    return Proof(
        clients=len(permitted),
        client_names=permitted.total(),
        services=len({hop.client for hop in hops if hop.has_broker}),
        reaching=tuple(ReachingClient(name, tuple(sorted(conditions))) for name, conditions in assumed.items()),
        assumed={"brokers-start": 0} if assumed and is_start_assumed else {},
        checked=frozenset([Property.CLIENT_ACCESS] if permitted or assumed or is_faulty else []),
    )


def _assumed_of(hop: ClientHop) -> list[str]:
    assumed = [part.value for condition in hop.conditions for part in condition.unshown]
    if any(entry.condition is Condition.LOGIN and entry.standing is Standing.ASSUMED for entry in hop.conditions):
        assumed.append("client-login")
    return assumed


def counted_servers(network: Network, nodes: int) -> Proof:
    """Count the servers of each product, and their topics and queues. They run `nodes` brokers of the topology."""
    peers = network.peers
    cluster_of = {node: cluster for cluster in network.clusters for node in cluster.nodes}
    sizes: dict[tuple[str, str], int] = {}
    for broker in network.brokers.values():
        if broker.kind not in PRODUCTS or broker.family.is_client or broker.shares_nodes or not broker.nodes:
            continue
        title = broker.settings.distribution or PRODUCTS[broker.kind].title
        if cluster := cluster_of.get(peers.name(broker.id, broker.nodes[0].key)):
            # A Kafka controller is no broker, but a NATS server without JetStream is one.
            controllers = sum(member.holds_nothing and not member.broker for member in cluster.members)
            sizes[title, cluster.name] = len(cluster.members) - controllers or controllers
        else:
            sizes[title, broker.id] = broker.replicas or 1
    servers: Counter[str] = Counter()
    for (title, _), size in sizes.items():
        servers[title] += size

    names = {(hop.node, name.kind, name.name) for hop in network.client_hops for name in hop.names if name.name}
    for cluster in network.clusters:
        names.update((cluster.name, "topic", store.name) for store in cluster.stores if store.is_topic)
    kinds = Counter(kind for node, kind, _ in names if node)
    return Proof(
        servers=dict(servers),
        server_nodes=nodes if servers else 0,
        named_topics=kinds["topic"],
        named_queues=kinds["queue"],
    )
