"""Models the senders, receivers and bridge policies that connect to a broker of another product.

Such a link between two products is a *transfer*. Artemis opens one AMQP link for each matching queue or address, so a
wildcard stands for the declared ones.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.model import End, Route
from momlint.model.network.peers import Peers, Transfer
from momlint.model.network.topics import has_wildcard
from momlint.readers.products.artemis.ends import ArtemisBrokers, overlaps
from momlint.readers.products.artemis.model import MULTICAST, AmqpPolicy, ArtemisServer, server_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.xml_values import DECLARE_LINKS


def transfers(brokers: Sequence[Broker], peers: Peers) -> Iterator[Transfer]:
    """Yield a transfer for each AMQP link that a broker opens to a broker of another product."""
    for broker in brokers:
        for policy in server_of(broker).amqp_policies:
            yield from (Transfer(broker.id, route) for route in _routes(broker, policy, peers))


def _routes(broker: BrokerView, policy: AmqpPolicy, peers: Peers) -> list[Route]:
    """Return a route for each queue or address of a policy. There are none unless it leads to another product."""
    server, route = server_of(broker), policy.route
    target = peers.foreign(broker, route.remote.addresses[0])
    if server.backup is not None or not policy.is_exact or target is None:
        return []
    # A failover to another broker is not modelled, so its address is still reported as unchecked.
    addresses = tuple(address for address in route.remote.addresses if peers.foreign(broker, address) is target)
    matched, routes = _matched(policy, server), []
    for address, queue in matched:
        local = address if not queue or (policy.kind == "link" and not route.outward) else f"{address}::{queue}"
        remote = policy.remote_address or (queue if policy.kind == "queue" else address)
        routes.append(
            route._replace(
                id=route.id if len(matched) == 1 else f"{route.id} {queue or address}",
                local=End(protocol="amqp10", name=local),
                remote=End(addresses=addresses, protocol="amqp10", name=policy.prefix + remote + policy.suffix),
                bridge=route.id,
            )
        )
    return routes


def _matched(policy: AmqpPolicy, server: ArtemisServer) -> list[tuple[str, str]]:
    """Return the (address, queue) pairs that a policy declares or names. An address policy has no queues."""
    by_queue = policy.kind != "address"
    pairs = [(queue.address, name) for name, queue in server.declared_queues.items()] if by_queue else []
    bound = {address for address, _ in pairs}
    if not by_queue:
        pairs = [(address, "") for address, types in server.addresses.items() if MULTICAST in types]
    for include in policy.includes:
        # A client that creates a queue gives it the name of its address.
        names = [pattern.replace(".", server.wildcards.delimiter) for pattern in include if not has_wildcard(pattern)]
        if names and by_queue and names[-1] not in bound | server.declared_queues.keys():
            pairs.append((names[0], names[-1]))
        elif names and not by_queue and names[0] not in server.addresses:
            pairs.append((names[0], ""))
    standard = server.wildcards.standard
    return [pair for pair in dict.fromkeys(pairs) if policy.matches(standard(pair[0]), standard(pair[1] or pair[0]))]


def remove_transferred(brokers: ArtemisBrokers) -> list[tuple[BrokerBuilder, AmqpPolicy]]:
    """Remove the routes that transfers replace, and return their policies. Report the policies that have neither."""
    transferred = []
    for broker, server in brokers:
        ids = set()
        for policy in server.amqp_policies:
            if _routes(broker, policy, brokers.peers):
                transferred.append((broker, policy))
                ids.add(policy.route.id)
            elif policy.gap is not None:
                broker.incomplete(policy.gap.at, policy.gap.text, DECLARE_LINKS)
        if ids:
            broker.routes = [route for route in broker.routes if route.id not in ids]
            kept = [policy for policy in server.queue_policies if policy.route.id not in ids]
            brokers.servers[broker.id] = replace(server, queue_policies=kept)
    return transferred


def report_created(brokers: ArtemisBrokers, transferred: Sequence[tuple[BrokerBuilder, AmqpPolicy]]) -> None:
    """Report a wildcard that matches addresses which clients may create, if those can travel over another link.

    An address that crosses only this link cannot be part of a loop or of a second path.
    """
    for broker, policy in transferred:
        server = brokers.server(broker.id)
        wildcards = _open_patterns(policy, server)
        if not wildcards:
            continue
        covered = {server.wildcards.standard(address) for address, _ in _matched(policy, server)}
        if policy.kind == "address":
            covered |= server.anycast
        others = {*brokers.used(broker.id), *_carried(brokers, broker.id)} - covered
        for owner, other in transferred:
            if owner is broker and other is not policy:
                others.update(_open_patterns(other, server))
        is_shared = any(
            overlaps(pattern, name) and (has_wildcard(name) or policy.matches(name, name))
            for pattern in wildcards
            for name in others
        )
        has_mqtt = any(bridge.target.id == broker.id for bridge in brokers.linker.mqtt_bridges)
        if is_shared or has_mqtt or brokers.has_declarations:
            message = phrase("wildcard-matches-created")
            help_ = "declare the addresses and their queues, and set `auto-create-addresses` to false"
            broker.incomplete(policy.route.at, message, help_)


def _open_patterns(policy: AmqpPolicy, server: ArtemisServer) -> list[str]:
    """Return the patterns by which a policy can match an undeclared queue or address."""
    patterns = [
        queue if address == "#" else address
        for address, queue in policy.includes
        if has_wildcard(address) and has_wildcard(queue)
    ]
    return [pattern for pattern in patterns if server.may_create(pattern)]


def _carried(brokers: ArtemisBrokers, end: str) -> Iterator[str]:
    """Yield the address patterns of the routes that start or end at a broker, including its diverts."""
    for owner, route in brokers.routes():
        if end in brokers.ends(owner, route):
            for entry in route.filters:
                if entry.denied:
                    continue
                # The wildcard of a cluster's prefix can be inside a word.
                pattern = "#" if route.syntax == "kafka" else entry.pattern
                yield from (pattern, entry.add + pattern.removeprefix(entry.strip))
