"""Works out what an AMQP 1.0 client of an Artemis address consumes, and where its messages go.

A *request* asks where a client, or the end of a link from another product, attaches to a broker. Its *terminus* is the
address and queue that it uses there. The rules follow `DefaultSenderController` and `ProtonServerReceiverContext`, for
a client that sets no capabilities.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.network.model import Destination, Filter, NodeId
from momlint.model.network.peers import Attachment, AttachmentRequest, Unattached
from momlint.model.network.topics import has_wildcard
from momlint.readers.products.artemis.durability import queue_durability
from momlint.readers.products.artemis.ends import ArtemisBrokers, filter_for, overlaps
from momlint.readers.products.artemis.model import (
    ANYCAST,
    MULTICAST,
    STOCK_QUEUES,
    ArtemisServer,
    ArtemisTerminus,
    is_match,
)
from momlint.source.gaps import is_unread
from momlint.source.template_variables import unknown_names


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
