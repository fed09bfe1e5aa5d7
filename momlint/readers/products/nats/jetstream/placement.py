"""Finds the JetStream system and the account of each stream, and follows requests between them.

A JetStream system is a set of servers that manage their streams together. The home of a stream is its system and its
account. The origin of a source or mirror is the stream that it copies from.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.findings import Severity
from momlint.model.network.model import NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.clients import user_of
from momlint.readers.products.nats.mesh_links import node_at
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import NatsMembership, server_of
from momlint.readers.products.nats.streams import Stream, StreamSource
from momlint.readers.products.nats.subjects import collide, covers
from momlint.source.template_variables import unknown_names
from momlint.source.values import Scalar

_API = "$JS.API"
#: The number of names under which a request is followed to one account. Imports can rename it in a loop.
_MAX_NAMES = 8
_DOMAIN_API = re.compile(r"\$JS\.([^.]+)\.API")


class PlacedStream(NamedTuple):
    """A stream at a server. Streams with the same `home` share their names and subjects.

    `account` is the node whose messages the stream stores. It is None if the account or the domain is unknown.
    """

    stream: Stream
    broker: BrokerBuilder
    account: NodeId | None
    home: tuple[str, ...]

    @property
    def name(self) -> str:
        """Return the stream's name."""
        return self.stream.name.value

    @property
    def key(self) -> str:
        """Return the key of the stream's node."""
        assert self.account is not None
        return f"{self.account.key}/stream:{self.name}".removeprefix("/")

    def report(self, code: str, at: Scalar, message: str, help_: str, other: Scalar | None = None) -> None:
        """Report a fault of the stream. `other` locates the stream that it concerns too."""
        broker = self.broker
        related = () if other is None else (broker.related(broker.at(other.sourced()), "the other stream"),)
        severity = Severity.WARNING if code == "MOM808" else None
        broker.report(code, broker.at(at.sourced()), message, help_, related=related, severity=severity)


class Homes:
    """The streams of a deployment. Create it after the links between servers, because requests follow those."""

    def __init__(self, meshes: Meshes) -> None:
        self._by_id = meshes.linker.by_id
        self._cluster_of = meshes.clusters.of
        # A fault or a gap of a server may be the reason why a request does not arrive.
        self._known = {broker.id for broker in meshes.brokers if _is_known(broker)}
        self._is_known = len(self._known) == len(meshes.brokers)
        self._with_external_peers = {broker.id for broker, _, _ in meshes.beyond}
        self._systems = _systems(meshes)
        self._leaving: dict[NodeId | None, list[tuple[NodeId | None, Route]]] = defaultdict(list)
        for broker in meshes.brokers:
            for route in broker.routes:
                self._leaving[node_at(broker, route.source)].append((node_at(broker, route.target), route))
        placed = (self._place(stream, broker) for broker in meshes.brokers for stream in server_of(broker).streams)
        self.streams = {(entry.home, entry.name): entry for entry in placed}
        self._by_name: dict[str, list[PlacedStream]] = defaultdict(list)
        #: By the name of an origin, the API prefixes under which sources ask for it.
        self._source_apis: dict[str, set[str]] = defaultdict(set)
        for entry in self.streams.values():
            self._by_name[entry.name].append(entry)
            for source in entry.stream.sources:
                if source.api:
                    self._source_apis[source.name.value].add(source.api.value)
        self._has_unknown_stream = any(
            entry.account is None or unknown_names(entry.name) for entry in self.streams.values()
        )

    def home(self, account: NodeId) -> tuple[str, ...]:
        """Return the home of the streams of an account."""
        return self._systems[account.broker], account.key

    def servers_with(self, broker: BrokerBuilder) -> list[BrokerBuilder] | None:
        """Return the servers of a server's JetStream system, or None if a setting of one of them may be unknown."""
        servers = [other for other in self._by_id.values() if self._systems[other.id] == self._systems[broker.id]]
        is_known = all(other.id in self._known and not server_of(other).launch.is_scripted for other in servers)
        return servers if is_known else None

    def size_of(self, servers: Sequence[BrokerBuilder]) -> int | None:
        """Return the number of servers with their replicas, or None if there may be more."""
        for broker in servers:
            if broker.replicas is None or broker.id in self._with_external_peers or server_of(broker).system_hubs:
                return None
        return sum(broker.replicas or 0 for broker in servers)

    def forwards_api(self, account: NodeId) -> bool:
        """Return whether another account or domain may answer the JetStream requests of an account."""
        server = server_of(self._by_id[account.broker])
        if server.system_hubs or server.settings.get("default_js_domain"):
            return True
        reached = self._reach(account, f"{_API}.STREAM.CREATE.*")
        return any(node is None or node.key != account.key for node in reached)

    def _place(self, stream: Stream, broker: BrokerBuilder) -> PlacedStream:
        """Find the server and the account that get a stream which is created through `broker`.

        A request for another domain is followed to a server of that domain. The result has no account if the user's
        account or the answering server is unknown.
        """
        server = server_of(broker)
        user = user_of(server, stream.login)
        is_node = user is not None and any(node.key == user.account for node in broker.nodes)
        account = NodeId(broker.id, user.account) if user and is_node else None
        if account and stream.domain not in ("", server.domain):
            account = next(self._serving(account, f"$JS.{stream.domain}.API", "STREAM.CREATE.*"), None)
        elif broker.ports_known and not server.has_jetstream:
            account = None  # Another server answers, if any does.
        if account is None:
            return PlacedStream(stream, broker, None, (self._systems[broker.id], stream.login, stream.domain))
        return PlacedStream(stream, self._by_id[account.broker], account, self.home(account))

    def origin(self, placed: PlacedStream, source: StreamSource) -> PlacedStream | None:
        """Return the declared stream that a source copies from. Report the source if its messages cannot arrive.

        A source in another domain or account needs four kinds of message to pass: the request that creates a consumer,
        its reply, the copied messages, and flow control.
        """
        start, name = placed.account, source.name.value
        if source.api is None:
            origin = self.streams.get((placed.home, name))
            if origin is None and start is not None:
                self._check_other_domains(placed, start, source.name)
            return origin
        if start is None:
            return None
        prefix = source.api.value.removesuffix(".")
        selected = [source.filter, *(transform.pattern for transform in source.transforms)]
        filters = [text.value for text in selected if text]
        request = f"CONSUMER.CREATE.{name}" + (f".*.{filters[0]}" if len(filters) == 1 else "")
        ends = [*self._serving(start, prefix, request)]
        if not ends:
            self._report_unanswered(placed, start, source.api, name, f"{prefix}.{request}")
            return None
        origin = next(filter(None, (self.streams.get((self.home(end), name)) for end in ends)), None)
        if origin is not None and self._is_behind_leaf(placed, origin):
            help_ = "reverse that leaf node connection, or copy the stream to the leaf node first"
            placed.report("MOM808", source.name, phrase("source-behind-leaf", stream=name), help_)
            return None
        # An import returns replies by itself. Newer servers can name the consumer in the reply subject.
        is_one_account = not self._same_account(start).isdisjoint(ends)
        if is_one_account and all(self._is_cut(ends, f"$JSC.R.{part}*", [start]) for part in ("", "*.*.*.*.")):
            help_ = "allow `$JSC.R.>` on the leaf node connection, from the origin's server to this one"
            placed.report("MOM808", source.name, phrase("source-without-reply", stream=name), help_)
            return None
        deliver = f"{source.deliver.removesuffix('.') or '$JS'}.{'M' if source.is_mirror else 'S'}.*"
        if self._is_cut(ends, deliver, [start]):
            help_ = "set `deliver` to a prefix that the origin's account exports as a stream, and import that stream"
            placed.report("MOM808", source.name, phrase("source-not-delivered", stream=name, subject=deliver), help_)
            return None
        # Newer servers can put the domain and the account before the stream's name.
        if all(self._is_cut([start], f"$JS.FC.{part}{name}.*.*", ends) for part in ("", "*.*.")):
            help_ = "export `$JS.FC.>` as a service from the origin's account, import it, and allow it on leaf nodes"
            placed.report("MOM808", source.name, phrase("source-without-flow-control", stream=name), help_)
        return origin

    def _is_behind_leaf(self, placed: PlacedStream, origin: PlacedStream) -> bool:
        """Return whether each path between two streams leads from a leaf node's hub to its gateways or another hub.

        Such a path enters and leaves a cluster in one split-horizon group. See `leaf_transit`.
        """

        def following(state: tuple[NodeId, str | None]) -> Iterator[tuple[NodeId, str | None]]:
            node, entered_by = state
            for target, route in self._leaving[node]:
                if target is None:
                    continue
                if target.broker == node.broker:
                    yield target, None
                elif self._cluster_of[target.broker] == self._cluster_of[node.broker]:
                    yield target, entered_by
                elif route.connection != entered_by:
                    yield target, route.connection

        starts: list[tuple[NodeId, str | None]] = [(node, None) for node in self._holders(placed)]
        reached = {node for node, _ in reachable(starts, following)}
        return reached.isdisjoint(self._holders(origin))

    def _holders(self, placed: PlacedStream) -> list[NodeId]:
        """Return a stream's account at the servers of the cluster that it names, or else at its client's server."""
        assert placed.account is not None
        holders = []
        if placed.stream.cluster is not None:
            for id_, broker in self._by_id.items():
                cluster = server_of(broker).cluster
                if cluster is not None and cluster.text == placed.stream.cluster.value:
                    holders.append(NodeId(id_, placed.account.key))
        return holders or [placed.account]

    def _check_other_domains(self, placed: PlacedStream, start: NodeId, name: Scalar) -> None:
        """Report a source without `external` if another domain declares its origin, and nothing else copies that."""
        if not self._is_known or name.value in self._source_apis:
            return
        if self._has_unknown_stream:
            return  # That stream may be the origin.
        for other in self._by_name.get(name.value, ()):
            api = f"$JS.{server_of(other.broker).domain}.API"
            if other.home in map(self.home, self._serving(start, api, f"CONSUMER.CREATE.{other.name}")):
                help_ = f"set the source's external API prefix to `{api}`, or declare the stream in this domain too"
                message = phrase("source-in-other-domain", stream=other.name, domain=server_of(other.broker).domain)
                placed.report("MOM808", name, message, help_, other.stream.name)
                return

    def _report_unanswered(self, placed: PlacedStream, start: NodeId, api: Scalar, name: str, request: str) -> None:
        """Report why no JetStream API receives the `request` of a source for the stream `name`."""
        match, server = _DOMAIN_API.match(request), server_of(placed.broker)
        domain = match[1] if match else None
        namesakes = [other for other in self._by_name.get(name, ()) if other is not placed]
        reached = self._reach(start, request)
        if not self._is_known or (None in reached and namesakes):
            help_ = "check the configuration of both servers together"
            placed.broker.problems.append(api.problem(phrase("source-origin-unknown", api=api.value), help_))
        elif not api.value or domain == server.domain:
            message = (
                phrase("source-own-domain", stream=name) if api.value else phrase("source-without-api", stream=name)
            )
            placed.report(
                "MOM808", api, message, "remove `external` if both streams are in the same domain and account"
            )
        elif None in reached:
            return
        elif domain is None or any(server_of(broker).domain == domain for broker in self._by_id.values()):
            help_ = (
                "export the origin's JetStream API as a service, import it at this prefix, and allow it on leaf nodes"
            )
            placed.report("MOM808", api, phrase("source-unanswered", stream=name, subject=request), help_)
        elif unused := [other for other in namesakes if other.home != placed.home and not self._is_named(other)]:
            # Otherwise a leaf node outside the repository may have the domain.
            message = phrase("source-unknown-domain", stream=name, domain=domain)
            help_ = "correct the prefix, or set `domain` in the `jetstream` block of the origin's server"
            placed.report("MOM808", api, message, help_, unused[0].stream.name)

    def _is_named(self, origin: PlacedStream) -> bool:
        """Return whether a source names a stream by its domain."""
        api = f"$JS.{server_of(origin.broker).domain}.API"
        return api in self._source_apis.get(origin.name, ())

    def _serving(self, start: NodeId, prefix: str, request: str) -> Iterator[NodeId]:
        """Yield the accounts whose JetStream API receives a request. A server does not map its own requests."""
        for node, subjects in self._reach(start, f"{prefix}.{request}").items():
            if node is not None and self.home(node) != self.home(start):
                server = server_of(self._by_id[node.broker])
                if server.has_jetstream and subjects & {f"{_API}.{request}", f"$JS.{server.domain}.API.{request}"}:
                    yield node

    def _same_account(self, start: NodeId) -> set[NodeId]:
        """Return the accounts that connections between servers join to `start`, whatever their permissions are."""

        def joined(node: NodeId) -> Iterator[NodeId]:
            return (target for target, _ in self._leaving[node] if target and target.broker != node.broker)

        return set(reachable([start], joined))

    def _is_cut(self, starts: list[NodeId], subject: str, ends: list[NodeId]) -> bool:
        """Return whether messages on a subject certainly reach none of `ends` under that name."""
        reached = [self._reach(start, subject) for start in starts]
        return self._is_known and not any(
            None in names or any(subject in names.get(end, ()) for end in ends) for names in reached
        )

    def _reach(self, start: NodeId, subject: str) -> dict[NodeId | None, set[str]]:
        """Return the names under which a subject may reach each account. A ``*`` stands for a generated token.

        The key None means that it may leave the known servers, or that a mapping may rename it.
        """
        reached: dict[NodeId | None, set[str]] = {start: {subject}}
        pending = [(start, subject)]
        for node, name in pending:
            if node.key in server_of(self._by_id[node.broker]).mappings:
                reached[None] = set()
            for target, route in self._leaving[node]:
                entries = (
                    link_filter
                    for link_filter in route.filters
                    if (covers if link_filter.denied else collide)(link_filter.pattern, name)
                )
                entry = next(entries, None)
                # A leaf node connection does not carry `$JS.API.>`.
                if entry is None or entry.denied or (route.bridge and name.startswith(f"{_API}.")):
                    continue
                renamed, names = entry.add + name.removeprefix(entry.strip), reached.setdefault(target, set())
                if target and renamed not in names and len(names) < _MAX_NAMES:
                    names.add(renamed)
                    pending.append((target, renamed))
        return reached


def record_memberships(meshes: Meshes, streams: Sequence[PlacedStream]) -> None:
    """Give each server a copy of its settings that states its `NatsMembership`. Call this last in linking."""
    systems = _systems(meshes)
    with_external_routes = {broker.id for broker, _, name in meshes.beyond if name.startswith("route")}
    created: dict[str, dict[str, Stream]] = defaultdict(dict)
    for placed in streams:
        created[placed.broker.id][placed.key] = placed.stream
    for broker in meshes.brokers:
        id_ = broker.id
        membership = NatsMembership(meshes.clusters.of[id_], systems[id_], id_ in with_external_routes, created[id_])
        broker.settings = replace(server_of(broker), membership=membership)


def _is_known(broker: BrokerBuilder) -> bool:
    server = server_of(broker)
    return broker.ports_known and not (broker.problems or server.open_accounts or unknown_names(server.domain))


def _systems(meshes: Meshes) -> dict[str, str]:
    """Return the JetStream system of each server. A leaf node joins its hub's by sharing its system account."""
    systems = {**meshes.meshes.of}
    for broker in meshes.brokers:
        server = server_of(broker)
        for address in server.system_hubs:
            hub = meshes.resolve(broker, address)
            if hub is not None and server_of(hub).domain == server.domain:
                old, new = systems[broker.id], systems[hub.id]
                systems = {id_: new if system == old else system for id_, system in systems.items()}
    return systems
