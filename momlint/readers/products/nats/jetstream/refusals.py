"""Finds the streams that are never created.

- The server refuses the stream's configuration. The conditions follow ``checkStreamCfg`` in its source.
- The stream needs more than its servers provide: JetStream, replicas, storage or access.
- The command that creates it cannot connect to any of its servers.

`AcceptedStreams` indexes the streams that an account has accepted, so that a new stream is not compared with each of
them.

A stream is compared with its servers only if their whole configuration was read. The check can miss a small excess of
storage, and some cycles of sources.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import permutations

from momlint.base.phrasing import phrase, reason_of
from momlint.base.versions import Version
from momlint.readers.formats.containers import ClientCall
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import name_of_file
from momlint.readers.products.config_tree import Map
from momlint.readers.products.nats.certificate_users import mapped_user
from momlint.readers.products.nats.clients import allows
from momlint.readers.products.nats.jetstream.limits import bytes_of, count_of, seconds_of
from momlint.readers.products.nats.jetstream.placement import Homes, PlacedStream
from momlint.readers.products.nats.jetstream.subject_index import SubjectIndex
from momlint.readers.products.nats.listeners import UserLists
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import NatsServer, server_of
from momlint.readers.products.nats.stated_values import StatedValues
from momlint.readers.products.nats.streams import MAX_REPLICAS, Refusal, Stream, StreamSource, Transform
from momlint.readers.products.nats.subjects import collide, covers, is_valid, mapping_fault
from momlint.readers.products.nats.syntax import block_of, enables_jetstream, is_on, known_text
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar

#: The subjects that need ``no_ack`` since 2.10.17, and the parts of them that do not.
_RESERVED = ("$JS.>", "$JSC.>", "$NRG.>", "$SYS.>")
_EVENTS = ("$JS.EVENT.>", "$SYS.ACCOUNT.>")
#: In seconds.
_SHORTEST_WINDOW = 0.1

#: The names of the limit on each kind of storage, in a server's ``jetstream`` block and in an account's.
_SERVER_LIMITS = {
    "memory": ("max_memory_store", "max_mem_store", "max_mem"),
    "file": ("max_file_store", "max_file"),
}
_ACCOUNT_LIMITS = {
    "memory": ("max_memory", "max_mem", "mem", "memory"),
    "file": ("max_store", "max_file", "max_disk", "store", "disk"),
}


def is_refused(placed: PlacedStream, earlier: AcceptedStreams, homes: Homes) -> bool:
    """Report the first reason why the server refuses a stream. The `earlier` streams of its account exist."""
    stream, version = placed.stream, server_of(placed.broker).version
    old_refusals = () if version.at_least(2, 10) or stream.doubts else _before_2_10(stream, earlier)
    for at, reason, help_ in (*_refusals(stream, version), *old_refusals, *shortages(placed, earlier, homes)):
        placed.report("MOM813", at, phrase("stream-refused", stream=placed.name, why=reason), help_)
        return True
    overlap = None if stream.doubts else earlier.first_overlap(stream)
    if overlap is None:
        return False
    subject, other, taken = overlap
    message = phrase("streams-overlap", stream=placed.name, subject=subject.value, other=other.name, taken=taken.value)
    help_ = "give each subject to one stream, and let the other stream copy it with a source"
    placed.report("MOM813", subject, message, help_, taken)
    return True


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


def report_refused_commands(meshes: Meshes) -> None:
    """Report the first refused command at each server. A script without a certificate is one mistake at all of them."""
    without_certificate = set()
    for broker in meshes.brokers:
        for command, stream, (why, help_) in _refused_commands(broker, meshes):
            if reason_of(why) == "stream-needs-certificate":
                if command.source.file in without_certificate:
                    continue
                without_certificate.add(command.source.file)
            message = phrase("stream-refused", stream=stream.name.value, why=why)
            broker.report("MOM813", broker.at(command.sourced()), message, help_)


def republishing(stream: Stream, version: Version) -> Transform | None:
    """Return what a stream republishes. Newer servers narrow ``>`` to the result of the stream's own transform."""
    republish, transform = stream.republish, stream.transform
    narrows = version.at_least(2, 12, 2) or (version.at_least(2, 11, 11) and not version.at_least(2, 12))
    if not (narrows and republish and transform and transform.target):
        return republish
    is_whole = [subject.value for subject in stream.subjects] == [transform.pattern.value]
    narrowed = republish.pattern.with_value(transform.target.value)
    is_wide = all(text and text.value == ">" for text in republish)
    return Transform(narrowed, narrowed) if is_whole and is_wide else republish


def _refusals(stream: Stream, version: Version) -> Iterator[Refusal]:
    """Yield the faults in a stream's own settings, subjects, sources, republishing and transforms."""
    yield from _settings(stream)
    yield from _subjects(stream, version)
    mirror = next((source for source in stream.sources if source.is_mirror), None)
    if mirror and (stream.subjects or stream.sources[1:]):
        yield mirror.name, phrase("mirror-with-input"), "use a source instead of the mirror"
    for source in stream.sources:
        yield from _source(stream, source, version)
    republish = republishing(stream, version)
    if republish and republish.target:
        target = republish.target
        for subject in stream.subjects:
            if not collide(subject.value, target.value):
                continue
            reason = phrase("republish-cycle", target=target.value, subject=subject.value)
            yield target, reason, "republish under a prefix that the stream does not store"
    transforms = [stream.transform, *(transform for source in stream.sources for transform in source.transforms)]
    for pattern, renamed in filter(None, [republish, *(transforms if version.at_least(2, 10) else ())]):
        if renamed and renamed.value != pattern.value and (help_ := mapping_fault(pattern.value, renamed.value)):
            yield renamed, phrase("invalid-transform", pattern=pattern.value, target=renamed.value), help_


def _settings(stream: Stream) -> Iterator[Refusal]:
    """Yield a refusal for an invalid name, too many replicas, or a duplicate window out of its range."""
    if re.search(r"[\s.*>/\\]", stream.name.value) and not unknown_names(stream.name.value):
        yield stream.name, phrase("stream-name-invalid"), "use letters, digits, `-` and `_`"
    if stream.replicas and (count_of(stream.replicas.value) or 0) > MAX_REPLICAS:
        yield stream.replicas, phrase("too-many-replicas", limit=MAX_REPLICAS), "use 1, 3 or 5 replicas"
    if stream.duplicate_window and (window := seconds_of(stream.duplicate_window.value)):
        age = seconds_of(stream.max_age.value) if stream.max_age else None
        if window < _SHORTEST_WINDOW:
            yield stream.duplicate_window, phrase("window-too-short"), "lengthen it; a number counts nanoseconds"
        elif age and window > age:
            yield stream.duplicate_window, phrase("window-exceeds-age"), "shorten the window, or raise the maximum age"


def _before_2_10(stream: Stream, earlier: AcceptedStreams) -> Iterator[Refusal]:
    """Compare filters with the subjects that streams listen on, which older servers do."""
    checks = [(stream.republish.pattern, stream.subjects)] if stream.republish else []
    subjects: list[Scalar] = []
    for source in stream.sources:
        if placed := earlier.by_name.get(source.name.value):
            origin = placed.stream
            subjects = subjects + origin.subjects
            if source.filter and subjects and not origin.doubts:
                checks.append((source.filter, subjects))
    for pattern, listened in checks:
        if not any(collide(pattern.value, subject.value) for subject in listened):
            yield pattern, phrase("filter-outside-subjects", filter=pattern.value), "correct it, or upgrade the server"


def _subjects(stream: Stream, version: Version) -> Iterator[Refusal]:
    for subject in stream.subjects:
        text = subject.value
        if not is_valid(text):
            help_ = "write subjects without spaces or empty tokens, with `>` only at the end"
            yield subject, phrase("stream-subject-invalid", subject=text), help_
        if _is_reserved(text, stream, version):
            yield subject, phrase("stream-subject-reserved", subject=text), "start the subject with a token of your own"
    index = SubjectIndex(subject.value for subject in stream.subjects)
    for position, first in enumerate(stream.subjects):
        for number in index.colliding(first.value):
            if number <= position:
                continue
            second = stream.subjects[number]
            reason = phrase("stream-subjects-overlap", subject=second.value, other=first.value)
            yield second, reason, "keep only subjects that do not overlap"


def _is_reserved(subject: str, stream: Stream, version: Version) -> bool:
    """Return whether the server refuses a subject of a stream because it uses that subject itself."""
    if not version.at_least(2, 10, 17):
        return covers("$JS.API.>", subject)
    is_event = any(covers(events, subject) for events in _EVENTS)
    return stream.acknowledges and not is_event and any(collide(subject, reserved) for reserved in _RESERVED)


def _source(stream: Stream, source: StreamSource, version: Version) -> Iterator[Refusal]:
    """Yield the faults of one source or mirror of a stream. Its transforms are checked only from 2.10."""
    # Without an external API, the stream's own name means the stream itself. Only a source with a filter may use it.
    if source.api is None and source.name.value == stream.name.value and (source.is_mirror or not source.filter):
        yield source.name, phrase("source-is-itself"), "name the origin's domain in `external`, such as `$JS.hub.API`"
    if source.api and source.api.value == "$JS.API":
        yield source.api, phrase("source-api-is-local"), "remove `external`, or use a domain's or an import's prefix"
    if not version.at_least(2, 10):
        return
    if source.filter and source.transforms:
        yield source.filter, phrase("filter-and-transforms"), "remove the filter; the transforms select the subjects"
    conflicts = collide if source.is_mirror else covers
    for (narrow, _), (wide, _) in permutations(source.transforms, 2):
        if conflicts(wide.value, narrow.value):
            reason = phrase("stream-subjects-overlap", subject=narrow.value, other=wide.value)
            yield narrow, reason, "select each subject in one transform only"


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


class AcceptedStreams:
    """The streams of one account. The totals and the subjects omit the streams that are not fully known."""

    def __init__(self) -> None:
        self.by_name: dict[str, PlacedStream] = {}
        self.count = 0
        #: The least number of bytes that the streams reserve, by kind of storage.
        self.reserved: Counter[str] = Counter()
        #: For each subject in `_subjects`: the position of its stream, the stream, and the subject as written.
        self._owners: list[tuple[int, PlacedStream, Scalar]] = []
        self._subjects = SubjectIndex()

    def add(self, placed: PlacedStream) -> None:
        """Record that the server creates a stream."""
        stream = placed.stream
        self.by_name[placed.name] = placed
        if stream.doubts:
            return
        self.count += 1
        self.reserved[storage_of(stream)] += reserved_bytes(stream)
        for subject in stream.subjects:
            self._subjects.add(subject.value)
            self._owners.append((self.count, placed, subject))

    def first_overlap(self, stream: Stream) -> tuple[Scalar, PlacedStream, Scalar] | None:
        """Return a subject of `stream`, the earliest stream that it overlaps, and the subject of that stream."""
        overlaps = []
        for subject in stream.subjects:
            if numbers := self._subjects.colliding(subject.value):
                rank, other, taken = self._owners[numbers[0]]
                overlaps.append((rank, (subject, other, taken)))
        return min(overlaps, key=lambda overlap: overlap[0])[1] if overlaps else None


def storage_of(stream: Stream) -> str:
    """Return a stream's kind of storage."""
    return stream.storage.value.lower() if stream.storage and stream.storage.value else "file"


def reserved_bytes(stream: Stream) -> int:
    """Return the least number of bytes that a stream reserves."""
    return (bytes_of(stream.max_bytes.value, 1000) or 0) if stream.max_bytes else 0


def _refused_commands(broker: BrokerBuilder, meshes: Meshes) -> Iterator[tuple[Scalar, Stream, tuple[str, str]]]:
    """Yield the first command of each refused kind whose first address is a server, with its stream and refusal."""
    server = server_of(broker)
    first_streams: dict[ClientCall, tuple[Scalar, Stream]] = {}
    for stream in server.streams:
        if stream.creation is not None:
            command, client = stream.creation
            first_streams.setdefault(client, (command, stream))
    for client, (command, stream) in first_streams.items():
        if (refusal := _refusal(broker, client, client.port)) is None:
            continue
        # The further addresses are known only if they are servers of the same cluster.
        peers = {address.host: meshes.resolve(broker, address) for address in server.routes}
        if all((peer := peers.get(host)) and _refusal(peer, client, port) for host, port in client.others):
            yield command, stream, refusal


def _refusal(broker: BrokerBuilder, client: ClientCall, port: int) -> tuple[str, str] | None:
    """Return why a server certainly refuses the connection of a command at a port, with advice."""
    server, values = server_of(broker), StatedValues(broker)
    if not values.is_whole or not broker.ports_known:
        return None
    if (client_port := server.ports.get("client")) and port not in server.ports.values():
        return phrase("stream-port-closed", port=port), f"connect to port {client_port}"
    lists = UserLists(server, values)
    verifies = server.maps_client_certificates or is_on(block_of(server.settings, "tls").get("verify"))
    if port == client_port and verifies and not client.certificate and not server.settings.get("allow_non_tls"):
        return phrase("stream-needs-certificate"), "give the command `--tlscert` and `--tlskey`"
    if port == client_port and server.maps_client_certificates:
        users = lists.of_certificates()
        name = mapped_user(name_of_file(client.certificate), server.client_users)
        if users is None or name is None or not users.is_complete:
            return None
        user = users.users.get(name)
        if user is None or (user.services is not None and "nats" not in user.services):
            return phrase("stream-certificate-refused"), f"give the server the user `{name}`, with the type `STANDARD`"
        return None
    users = lists.of_clients(server.settings)
    if users is not None and users.admits_anonymous is False and not client.has_login:
        return phrase("stream-needs-login"), "give the command a login, or set `no_auth_user` on the server"
    return None
