"""Finds the streams that need more than their servers provide: JetStream, replicas, storage or access."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import Map
from momlint.readers.products.nats.clients import allows
from momlint.readers.products.nats.jetstream.accepted import AcceptedStreams, reserved_bytes, storage_of
from momlint.readers.products.nats.jetstream.placement import Homes, PlacedStream
from momlint.readers.products.nats.jetstream.quantities import bytes_of, count_of
from momlint.readers.products.nats.server import NatsServer, server_of
from momlint.readers.products.nats.streams import Refusal, Stream
from momlint.readers.products.nats.values import block_of, enables_jetstream, known_text

#: The names of the limit on each kind of storage, in a server's ``jetstream`` block and in an account's.
_SERVER_LIMITS = {
    "memory": ("max_memory_store", "max_mem_store", "max_mem"),
    "file": ("max_file_store", "max_file"),
}
_ACCOUNT_LIMITS = {
    "memory": ("max_memory", "max_mem", "mem", "memory"),
    "file": ("max_store", "max_file", "max_disk", "store", "disk"),
}


def shortages(placed: PlacedStream, earlier: AcceptedStreams, homes: Homes) -> Iterator[Refusal]:
    """Yield what the servers certainly lack for a stream. The `earlier` streams of its account exist."""
    stream, servers = placed.stream, homes.servers_with(placed.broker)
    if stream.doubts or servers is None:
        return
    yield from _permission(placed)
    if placed.account is None:
        if _is_isolated(server_of(placed.broker)) and not server_of(placed.broker).has_jetstream:
            yield stream.name, phrase("server-without-jetstream"), "add `jetstream {}`, or start the server with `-js`"
        return
    yield from _replicas(stream, servers, homes)
    account = placed.account.key
    if not any(_has_jetstream(server_of(broker), account) for broker in servers):
        if not homes.forwards_api(placed.account):
            reason = phrase("account-without-jetstream", account=account)
            yield stream.name, reason, f"add `jetstream: enabled` to account `{account}`"
        return
    # Each server has its own copy of the limits, and any of them may hold the stream.
    refusals = [[*_limits(stream, earlier, server_of(broker), account)] for broker in servers]
    if all(refusals):
        yield from refusals[0]


def _is_isolated(server: NatsServer) -> bool:
    """Return whether no other server can answer this one's clients."""
    return not (server.routes or server.leaves or server.gateway_at or "leafnodes" in server.ports or server.cluster)


def _permission(placed: PlacedStream) -> Iterator[Refusal]:
    """Yield a refusal if the user may not publish the request that creates the stream."""
    stream = placed.stream
    user = server_of(placed.broker).client_users.get(stream.login)
    subject = f"$JS.API.STREAM.CREATE.{placed.name}"
    # A request to a named domain has another subject, which is not checked.
    if user and user.permissions.is_known and not stream.domain and not allows(user.permissions.publish, subject):
        reason = phrase("stream-creation-denied", subject=subject)
        yield stream.name, reason, "allow the user to publish to `$JS.API.>`, or create the stream as another user"


def _replicas(stream: Stream, servers: Sequence[BrokerBuilder], homes: Homes) -> Iterator[Refusal]:
    """Yield a refusal if a stream needs several replicas, and its JetStream system certainly has too few servers."""
    requested = count_of(stream.replicas.value) if stream.replicas else None
    if stream.replicas is None or requested is None or requested < 2:
        return
    if len(servers) == 1 and _is_standalone(server_of(servers[0])):
        yield stream.replicas, phrase("replicas-without-cluster", replicas=requested), "use one replica, or a cluster"
    elif (size := homes.size_of(servers)) is not None and 1 < size < requested:
        reason = phrase("replicas-exceed-servers", replicas=requested, servers=size)
        yield stream.replicas, reason, f"use at most {size} replicas, or add servers"


def _is_standalone(server: NatsServer) -> bool:
    return not (server.cluster_at or server.gateway_at or server.system_hubs)


def _account_block(server: NatsServer, account: str) -> Map | None:
    entries = reversed(block_of(server.settings, "accounts").entries)
    value = next((entry.value for entry in entries if entry.key == account), None)
    return value if isinstance(value, Map) else None


def _has_jetstream(server: NatsServer, account: str) -> bool:
    """Return whether an account may have JetStream. The default account has no block."""
    block = _account_block(server, account)
    return block is None or block.partial or enables_jetstream(block.get("jetstream"))


def _limits(stream: Stream, earlier: AcceptedStreams, server: NatsServer, account: str) -> Iterator[Refusal]:
    """Yield each limit of one server or of its account that a new stream exceeds."""
    limits = block_of(_account_block(server, account) or Map(server.settings.at), "jetstream")
    max_streams = known_text(limits.get("max_streams", "streams"))
    if max_streams and 0 < (count_of(max_streams.text) or 0) <= earlier.count:
        yield stream.name, phrase("too-many-streams", limit=max_streams.text), "raise the account's `max_streams`"
    required = known_text(limits.get("max_bytes_required", "max_stream_bytes", "max_bytes"))
    if required and required.text.lower() in ("true", "yes", "on") and _has_no_size(stream):
        yield stream.name, phrase("stream-size-required"), "set the stream's maximum size in bytes"
    storage = storage_of(stream)
    if storage not in _SERVER_LIMITS:
        return
    stream_bytes = reserved_bytes(stream)
    total = stream_bytes + earlier.reserved[storage]
    # A cluster can spread the streams over its servers.
    needs = (
        (limits.get(*_ACCOUNT_LIMITS[storage]), total),
        (
            block_of(server.settings, "jetstream").get(*_SERVER_LIMITS[storage]),
            total if _is_standalone(server) else stream_bytes,
        ),
    )
    for entry, needed in needs:
        limit = known_text(entry)
        available = bytes_of(limit.text, 1024) if limit else None
        # Only a stream that reserves space can exceed a limit, and only a known limit is checked.
        if entry and limit and available is not None and stream_bytes and needed > available:
            reason = phrase("stream-exceeds-storage", key=entry.key, limit=limit.text)
            yield stream.max_bytes or stream.name, reason, f"lower the sizes of the streams, or raise `{entry.key}`"


def _has_no_size(stream: Stream) -> bool:
    return stream.max_bytes is None or stream.max_bytes.value in ("0", "-1")
