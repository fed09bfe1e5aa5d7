"""Models the AMQP 1.0 links between Artemis and other products, whichever side opens them.

Artemis opens them for its senders, receivers and bridge policies. Such a link between two products is a *transfer*.
Artemis opens one AMQP link for each matching queue or address, so a wildcard stands for the declared ones.

Clients and other brokers open them too. A *request* asks where a client, or the end of a link from another product,
attaches to a broker. Its *terminus* is the address and queue that it uses there. The rules follow
`DefaultSenderController` and `ProtonServerReceiverContext`, for a client that sets no capabilities.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.model import Destination, End, Filter, NodeId, Route
from momlint.model.network.peers import Attachment, AttachmentRequest, Peers, Transfer, Unattached
from momlint.model.network.topics import has_wildcard
from momlint.readers.products.artemis.brokers import ArtemisBrokers, filter_for, overlaps
from momlint.readers.products.artemis.durability import queue_durability
from momlint.readers.products.artemis.model import (
    ANYCAST,
    MULTICAST,
    STOCK_QUEUES,
    AmqpPolicy,
    ArtemisServer,
    ArtemisTerminus,
    is_match,
    server_of,
)
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.xml_syntax import DECLARE_LINKS
from momlint.source.gaps import is_unread
from momlint.source.placeholders import unknown_names


def transfers(brokers: Sequence[Broker], peers: Peers) -> Iterator[Transfer]:
    """Yield a transfer for each AMQP link that a broker opens to a broker of another product."""
    for broker in brokers:
        for policy in server_of(broker).amqp_policies:
            yield from (Transfer(broker.id, route) for route in _routes(broker, policy, peers))


def find_termini(brokers: ArtemisBrokers, requests: Iterable[AttachmentRequest]) -> None:
    """Record the requests' termini, and declare the addresses that they create. Refuse a request that has none."""
    termini = brokers.termini
    for request in requests:
        if request.protocol != "amqp10":
            continue
        server = brokers.server(request.broker)
        if request.is_required_queue and request.name not in server.declared_queues:
            brokers.linker.attachments[request] = _undeclared(request, brokers)
            continue
        result = _terminus(_qualified(request, server), server)
        if isinstance(result, str):
            brokers.linker.attachments[request] = Unattached(_about(request, brokers, result))
        else:
            termini[request] = result
    for request, terminus in termini.items():
        server = brokers.server(request.broker)
        if terminus.is_anycast and terminus.topic not in server.multicast | server.anycast:
            brokers.servers[request.broker] = replace(server, anycast=server.anycast | {terminus.topic})


def attach_termini(brokers: ArtemisBrokers, primaries: Mapping[str, str]) -> None:
    """Answer the requests that have a terminus. Call this when the routes are complete.

    `primaries` has the primary of each backup. A required queue of a backup is that of its primary.
    """
    moved = {
        request: request._replace(broker=primaries[request.broker])
        for request in brokers.linker.requests
        if request.is_required_queue and request.broker in primaries
    }
    find_termini(brokers, moved.values())
    _attach(brokers)
    attachments = brokers.linker.attachments
    attachments.update({request: attachments[at_primary] for request, at_primary in moved.items()})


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


def _qualified(request: AttachmentRequest, server: ArtemisServer) -> AttachmentRequest:
    """Return a request that names a required queue as ``address::queue``."""
    if not request.is_required_queue:
        return request
    return request._replace(name=f"{server.declared_queues[request.name].address}::{request.name}")


def _undeclared(request: AttachmentRequest, brokers: ArtemisBrokers) -> Unattached:
    """Refuse a required queue that the file does not declare. It is missing unless unread input may declare it."""
    reason = phrase("queue-not-in-definitions", name=brokers.name(request.broker), queue=request.name)
    is_certain = not any(map(is_unread, brokers.linker.by_id[request.broker].problems))
    return Unattached(reason, tuple(brokers.server(request.broker).declared_queues) if is_certain else None)


def _about(request: AttachmentRequest, brokers: ArtemisBrokers, clause: str) -> str:
    return phrase("not-attached", address=request.name[:80], broker=brokers.name(request.broker), why=clause)


def _terminus(request: AttachmentRequest, server: ArtemisServer) -> ArtemisTerminus | str:
    """Return the terminus of a request, or the reason why it is unknown."""
    if server.backup is not None:
        return phrase("on-backup")
    if request.address is not None and request.port in server.routed_ports:
        return phrase("behind-connection-router")
    # Split the name into an acceptor's routing prefix, an address and a queue.
    prefixes = [prefix for prefix in server.prefixes if request.address and request.port in (prefix.port, None)]
    if unknown_names(" ".join([request.name, *(prefix.text for prefix in prefixes)])):
        return phrase("name-has-placeholder")
    prefix = next((prefix for prefix in prefixes if request.name.startswith(prefix.text)), None)
    if prefix is not None and request.port is None:
        return phrase("acceptor-prefix-unknown")
    address, _, queue = request.name.removeprefix(prefix.text if prefix else "").partition("::")
    topic = server.wildcards.standard(address)
    words = topic.split(".")
    if "?" in request.name or "" in words or any(len(word) > 1 and has_wildcard(word) for word in words):
        return phrase("unsupported-form")
    # The routing type comes from the address's declaration, else the prefix, else the address settings.
    declared = server.addresses.get(address, frozenset())
    if prefix is not None and declared - {prefix.routing_type}:
        return phrase("prefix-routing-type")
    default = server.setting("default-address-routing-type", topic) or MULTICAST
    if default not in (ANYCAST, MULTICAST) and not (declared or prefix):
        return phrase("unknown-routing-type")
    # The broker's own bridge of an address subscribes to it, even if the address also has anycast queues.
    is_subscriber = request.address is None and not queue and (MULTICAST in declared or not declared)
    routing_types = declared or {prefix.routing_type if prefix else default}
    is_anycast = ANYCAST in routing_types and not is_subscriber
    if queue in server.declared_queues:
        is_anycast = server.declared_queues[queue].is_anycast
    if fault := _address_fault(request, server, address, queue, is_anycast=is_anycast):
        return fault
    if is_anycast and not queue:
        queues = server.queues_of(address, only_anycast=True)
        queue = address if address in queues or not queues else queues[0]
    return ArtemisTerminus(topic, queue, is_anycast)


def _address_fault(
    request: AttachmentRequest, server: ArtemisServer, address: str, queue: str, *, is_anycast: bool
) -> str:
    """Return why the messages of an address or queue cannot be followed, or an empty string."""
    topic, is_declared = server.wildcards.standard(address), address in server.addresses
    named = server.declared_queues.get(queue or address)
    # The name belongs to a queue of another address. An address of the same name wins, unless the client names a queue.
    if named is not None and named.address != address and (queue or not is_declared):
        return phrase("queue-of-address", address=named.address[:80])
    if not is_declared and not server.creates_addresses(topic):
        return phrase("address-not-created")
    if has_wildcard(topic):
        meets_queue = any(is_match(topic, name) for name in server.anycast - STOCK_QUEUES)
        if not request.consumes or is_anycast or meets_queue:
            return phrase("unsupported-wildcard")
    if not request.consumes:
        has_others = queue and (not is_anycast or set(server.queues_of(address)) - {queue})
        return phrase("bypasses-queues") if has_others else ""
    # The route of a core bridge includes the diverts that feed it, so their copies are missing at the broker itself.
    sources = {divert.source.text for divert in server.diverts}
    fed = (divert.bridged for divert in server.diverts if divert.bridged)
    if any(is_match(topic, target) or target in sources for target in fed):
        return phrase("divert-feeds-bridge")
    return ""


def _attach(brokers: ArtemisBrokers) -> None:
    """Give each request with a terminus its attachment: the filters that it receives, and any caveats."""
    termini = brokers.termini
    # The queues of one name count as one queue in a cluster, behind a queue policy, and in a mirror.
    groups = brokers.clusters() if termini else {}
    consumers: dict[tuple[str, str], set[str]] = defaultdict(set)
    for request, terminus in termini.items():
        if request.consumes and terminus.queue:
            consumers[groups.get(request.broker, request.broker), terminus.queue].add(request.broker)
    for request, terminus in termini.items():
        server, group = brokers.server(request.broker), groups.get(request.broker, request.broker)
        caveats = [*_caveats(request, terminus, server)]
        if request.consumes and terminus.queue:
            members = {request.broker, *(end for end in groups if groups[end] == group)}
            if len(consumers[group, terminus.queue]) > 1 or _is_forwarded(brokers, members, terminus):
                caveats.append(phrase("queue-shared-with-link"))
        taken = {divert.source.text for divert in server.diverts if divert.exclusive}
        denied = [
            Filter(name, "", "", request.at, denied=True) for name in sorted(taken) if is_match(terminus.topic, name)
        ]
        filters = () if terminus.topic in taken else (*denied, Filter(terminus.topic, "", "", request.at))
        node, name = NodeId(request.broker), terminus.queue or terminus.topic
        brokers.linker.attachments[request] = Attachment(
            Destination(node, name, "queue" if terminus.queue else "topic", request.at),
            "amqp",
            filters,
            terminus.topic,
            tuple(_about(request, brokers, caveat) for caveat in caveats),
            durability=queue_durability(brokers.by_id[request.broker], server, terminus.queue),
        )


def _caveats(request: AttachmentRequest, terminus: ArtemisTerminus, server: ArtemisServer) -> Iterator[str]:
    """Yield the broker's own reasons why a client may send or receive only some of the messages."""
    action = "consume" if request.consumes else "send"
    restricted = (match.text for withdrawn, match in server.restricted if withdrawn == action)
    if request.address is not None and any(overlaps(match, terminus.topic) for match in restricted):
        yield phrase("security-may-deny", action=action)
    queue = server.declared_queues.get(terminus.queue) if request.consumes else None
    if queue is not None and queue.has_filter:
        yield phrase("filtered-queue")
    if queue is not None and queue.is_anycast and len(server.queues_of(queue.address, only_anycast=True)) > 1:
        yield phrase("several-anycast-queues")
    is_strict = any(cluster.balancing == "STRICT" and terminus.topic in cluster.carries for cluster in server.clusters)
    if request.consumes and terminus.is_anycast and is_strict:
        yield phrase("shared-with-cluster")


def _is_forwarded(brokers: ArtemisBrokers, members: set[str], terminus: ArtemisTerminus) -> bool:
    """Return whether a core bridge or an AMQP link between Artemis brokers consumes a queue at one of `members`."""
    for owner, route in brokers.routes():
        sender, receiver = brokers.ends(owner, route)
        server = brokers.server(owner.id)
        if sender not in members or sender == receiver:
            continue
        if route.id in server.bridges:
            if server.bridges[route.id].rpartition("::")[2] == terminus.queue:
                return True
        elif route.unguarded and route.id not in server.policies and filter_for(route, terminus.topic):
            return True
    return False
