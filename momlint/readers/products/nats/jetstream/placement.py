"""Finds the JetStream system and the account of each stream, and follows requests between them.

A JetStream system is a set of servers that manage their streams together. The home of a stream is its system and its
account. The origin of a source or mirror is the stream that it copies from.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.findings import Severity
from momlint.model.facts.streams import Consumer, StreamFacts
from momlint.model.network.model import NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.clients import user_of
from momlint.readers.products.nats.jetstream.passages import API, Gates, Obstacle, Passages, quoted, shown
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import NatsMembership, server_of
from momlint.readers.products.nats.streams import Stream, StreamSource
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar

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

    def report(
        self,
        code: str,
        at: Scalar,
        message: str,
        help_: str,
        other: Scalar | None = None,
        *,
        obstacle: Obstacle | None = None,
    ) -> None:
        """Report a fault of the stream. `other` locates the stream that it concerns too, and `obstacle` its cause."""
        broker = self.broker
        related = () if other is None else (broker.related(broker.at(other.sourced()), "the other stream"),)
        if obstacle is not None:
            related, help_ = (obstacle.owner.related(obstacle.at, "this list stops it"),), obstacle.advice
        severity = Severity.WARNING if code == "MOM808" else None
        broker.report(code, broker.at(at.sourced()), message, help_, related=related, severity=severity)


class Origin(NamedTuple):
    """The stream that a source names. With a `fault`, which is a clause, the source copies nothing or stalls."""

    placed: PlacedStream
    fault: str = ""
    obstacle: Obstacle | None = None
    #: Whether the source reaches it only while a leaf node uses a standby hub.
    needs_failover: bool = False
    #: Where the fault is reported, if that is not the source's name.
    at: Scalar | None = None
    #: Whether the source reaches it over a link that only the design has.
    is_assumed: bool = False


class Homes:
    """The streams of a deployment. Create it after the links between servers, because requests follow those."""

    def __init__(self, meshes: Meshes, gates: Gates) -> None:
        self._by_id = meshes.linker.by_id
        self._cluster_of = meshes.clusters.of
        # A fault or a gap of a server may be the reason why a request does not arrive.
        self._known = {broker.id for broker in meshes.brokers if _is_known(broker)}
        self._is_known = len(self._known) == len(meshes.brokers)
        self._with_external_peers = {broker.id for broker, _, _ in meshes.beyond}
        self._assumes_links = meshes.linker.manifest.assumes_links
        self._has_written_links = meshes.linker.manifest.declares_links
        self._assumed_pairs = meshes.linker.manifest.assumed_pairs
        self._external_apis = {f"$JS.{domain}.API" for domain in meshes.linker.manifest.external_domains}
        self._peers = meshes.linker.peers
        self._systems = _systems(meshes)
        self.passages = Passages(meshes, gates)
        self._after_failover = Passages(meshes, gates, has_moved=True) if self.passages.has_standbys else self.passages
        self._holders_of: dict[Stream, list[NodeId]] = {}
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

    def is_external(self, stream: Stream, source: StreamSource) -> bool:
        """Return whether a source copies, without renaming, from the domain of a design's ``external`` broker."""
        renames = source.transforms or stream.transform
        return source.api is not None and source.api.value in self._external_apis and not renames

    def assumed_neighbours(self, name: str) -> set[str]:
        """Return the servers to which an ``assumed`` link without standbys joins the server with a `name`."""
        moving = {end for pair, is_standby in self._assumed_pairs.items() if is_standby for end in pair}
        pairs = (pair for pair in self._assumed_pairs if name in pair and moving.isdisjoint(pair))
        return {end for pair in pairs for end in pair} - {name}

    def server(self, account: NodeId) -> BrokerBuilder:
        """Return the server of an account."""
        return self._by_id[account.broker]

    def holder(self, placed: PlacedStream) -> NodeId:
        """Return a stream's account at one server of the cluster that holds it."""
        return self._holders(placed)[0]

    def passages_between(self, start: NodeId, goal: NodeId) -> Passages:
        """Return the links of normal operation if they join two accounts, and otherwise those after a failover."""
        if self._after_failover is self.passages or self.passages.path(start, goal) is not None:
            return self.passages
        return self._after_failover

    def across(self, owner: BrokerBuilder, route: Route, start: NodeId, goal: NodeId) -> Route:
        """Return a route of the server `owner` that depends on the connections between two accounts."""
        return self.passages_between(start, goal).across(owner, route, start, goal)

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
        reached = self.passages.reach(account, f"{API}.STREAM.CREATE.*")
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

    def origin(self, placed: PlacedStream, source: StreamSource) -> Origin | None:
        """Return the declared stream that a source copies from. Report the source if its messages cannot arrive.

        A source in another domain or account needs four kinds of message to pass: the request that creates a consumer,
        its reply, the copied messages, and flow control.
        """
        start, name = placed.account, source.name.value
        if source.api is None:
            origin = self.streams.get((placed.home, name))
            if origin is None and start is not None:
                self._check_other_domains(placed, start, source.name)
            return origin and Origin(origin)
        if start is None:
            return None
        prefix = source.api.value.removesuffix(".")
        selected = [source.filter, *(transform.pattern for transform in source.transforms)]
        filters = [text.value for text in selected if text]
        request = f"CONSUMER.CREATE.{name}" + (f".*.{quoted(filters[0])}" if len(filters) == 1 else "")
        passages = self.passages
        if not (ends := [*self._serving(start, prefix, request)]):
            if assumed := self._across_assumed_link(placed, name, prefix):
                return assumed
            if self._may_be_linked(placed, name) and not self._has_written_links:
                return None  # The check with those links decides.
            passages = self._after_failover
            ends = [*self._serving(start, prefix, request, passages)]
        if not ends:
            if blocked := self._blocked_request(placed, source, f"{prefix}.{request}"):
                return blocked
            self._report_unanswered(placed, start, source.api, name, f"{prefix}.{request}")
            return None
        origin = next(filter(None, (self.streams.get((self.home(end), name)) for end in ends)), None)
        if origin is not None and self._is_behind_leaf(placed, origin, passages):
            help_ = "reverse that leaf node connection, or copy the stream to the leaf node first"
            placed.report("MOM808", source.name, phrase("source-behind-leaf", stream=name), help_)
            return None
        far_end = ends[0] if origin is None else self.holder(origin)
        fault, help_, obstacle = self._fault(self.holder(placed), source, ends, far_end, passages)
        if fault:
            placed.report("MOM808", source.name, fault, help_, obstacle=obstacle)
        return origin and Origin(origin, fault, obstacle, needs_failover=passages is not self.passages)

    def _may_be_linked(self, placed: PlacedStream, name: str) -> bool:
        """Return whether only an ``assumed`` link can lead to a stream with a `name`. No server's files show it."""
        others = (other for other in self._by_name.get(name, ()) if other is not placed and other.account)
        start = self.holder(placed)
        return self._assumes_links and all(self.passages.path(start, self.holder(other)) is None for other in others)

    def _across_assumed_link(self, placed: PlacedStream, name: str, prefix: str) -> Origin | None:
        """Return the stream with a `name` at the other end of an ``assumed`` link, if it has the API `prefix`."""
        start = self.holder(placed)
        for other in self._by_name.get(name, ()):
            domain = server_of(other.broker).domain
            if other.account is None or prefix != f"$JS.{domain}.API" or domain == server_of(placed.broker).domain:
                continue
            goal = self.holder(other)
            pair = frozenset(self._peers.name(*end) for end in (start, goal))
            if pair in self._assumed_pairs and self.passages.path(start, goal) is None:
                return Origin(other, needs_failover=self._assumed_pairs[pair], is_assumed=True)
        return None

    def _blocked_request(self, placed: PlacedStream, source: StreamSource, request: str) -> Origin | None:
        """Report a source whose origin has the right name and domain, if a permission stops its request."""
        assert source.api is not None
        start, name = self.holder(placed), source.name.value
        if not self._is_known:
            return None
        for other in self._by_name.get(name, ()):
            if other.account is not None and request.startswith(f"$JS.{server_of(other.broker).domain}.API."):
                goal = self.holder(other)
                if obstacle := self.passages_between(start, goal).obstacle(start, goal, [request], request):
                    fault = phrase("source-unanswered", stream=name, subject=shown(request))
                    placed.report("MOM808", source.api, fault, "", obstacle=obstacle)
                    return Origin(other, fault, obstacle, at=source.api)
        return None

    def _fault(
        self, start: NodeId, source: StreamSource, ends: list[NodeId], far_end: NodeId, passages: Passages
    ) -> tuple[str, str, Obstacle | None]:
        """Return why a source whose request reaches `ends` fails, the advice, and the permission that causes it."""
        name = source.name.value
        if self._is_known and (obstacle := passages.hidden_api(start, far_end)):
            return phrase("source-api-hidden", stream=name), "", obstacle
        # An import returns replies by itself. Newer servers can name the consumer in the reply subject.
        replies = [quoted("$JSC.R.*"), quoted("$JSC.R.*.*.*.*.*")]  # No permission can name their random tokens.
        is_one_account = passages.path(start, far_end) is not None
        if is_one_account and all(self._is_cut(ends, reply, [start], passages) for reply in replies):
            help_ = "allow `$JSC.R.>` on the leaf node connection, from the origin's server to this one"
            obstacle = passages.obstacle(far_end, start, replies, "$JSC.R.>")
            return phrase("source-without-reply", stream=name), help_, obstacle
        deliver = delivery_of(source)
        if self._is_cut(ends, deliver, [start], passages):
            help_ = "set `deliver` to a prefix that the origin's account exports as a stream, and import that stream"
            needed = f"{source.deliver.removesuffix('.')}.>" if source.deliver else deliver
            obstacle = passages.obstacle(far_end, start, [deliver], needed)
            return phrase("source-not-delivered", stream=name, subject=deliver), help_, obstacle
        controls = [f"$JS.FC.{part}{name}.*.*" for part in reply_forms(self._by_id[far_end.broker])]
        if all(self._is_cut([start], control, ends, passages) for control in controls):
            help_ = "export `$JS.FC.>` as a service from the origin's account, import it, and allow it on leaf nodes"
            obstacle = passages.obstacle(start, far_end, controls, f"$JS.FC.{name}.>")
            return phrase("source-without-flow-control", stream=name), help_, obstacle
        return "", "", None

    def _is_behind_leaf(self, placed: PlacedStream, origin: PlacedStream, passages: Passages) -> bool:
        """Return whether each path between two streams leads from a leaf node's hub to its gateways or another hub.

        Such a path enters and leaves a cluster in one split-horizon group. See `mesh_transit`.
        """

        def following(state: tuple[NodeId, str | None]) -> Iterator[tuple[NodeId, str | None]]:
            node, entered_by = state
            for _, target, _, route in passages.leaving[node]:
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
        if placed.stream in self._holders_of:
            return self._holders_of[placed.stream]
        holders = []
        if placed.stream.cluster is not None:
            for id_, broker in self._by_id.items():
                cluster = server_of(broker).cluster
                if cluster is not None and cluster.text == placed.stream.cluster.value:
                    holders.append(NodeId(id_, placed.account.key))
        return self._holders_of.setdefault(placed.stream, holders or [placed.account])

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
        reached = self.passages.reach(start, request)
        if not self._is_known or (None in reached and namesakes) or self._may_be_linked(placed, name):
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
            placed.report("MOM808", api, phrase("source-unanswered", stream=name, subject=shown(request)), help_)
        elif unused := [other for other in namesakes if other.home != placed.home and not self._is_named(other)]:
            # Otherwise a leaf node outside the repository may have the domain.
            message = phrase("source-unknown-domain", stream=name, domain=domain)
            help_ = "correct the prefix, or set `domain` in the `jetstream` block of the origin's server"
            placed.report("MOM808", api, message, help_, unused[0].stream.name)

    def _is_named(self, origin: PlacedStream) -> bool:
        """Return whether a source names a stream by its domain."""
        api = f"$JS.{server_of(origin.broker).domain}.API"
        return api in self._source_apis.get(origin.name, ())

    def _serving(self, start: NodeId, prefix: str, request: str, passages: Passages | None = None) -> Iterator[NodeId]:
        """Yield the accounts whose JetStream API receives a request. A server does not map its own requests."""
        for node, subjects in (passages or self.passages).reach(start, f"{prefix}.{request}").items():
            if node is not None and self.home(node) != self.home(start):
                server = server_of(self._by_id[node.broker])
                if server.has_jetstream and subjects & {f"{API}.{request}", f"$JS.{server.domain}.API.{request}"}:
                    yield node

    def _is_cut(self, starts: list[NodeId], subject: str, ends: list[NodeId], passages: Passages) -> bool:
        """Return whether messages on a subject certainly reach none of `ends` under that name."""
        if passages.passes(starts[0], ends[0], subject):
            return False
        reached = (passages.reach(start, subject) for start in starts)
        return self._is_known and not any(
            None in names or any(subject in names.get(end, ()) for end in ends) for names in reached
        )


def reply_forms(broker: BrokerBuilder) -> tuple[str, ...]:
    """Return what may precede a stream's name in the subjects of acknowledgements and flow control.

    A feature flag makes a server add its domain and the account. Without the flag, 2.15.3 adds neither.
    """
    return ("", "*.*.") if server_of(broker).settings.get("feature_flags") else ("",)


def delivery_of(source: StreamSource) -> str:
    """Return the subject on which the origin of a source or mirror sends the messages."""
    return f"{source.deliver.removesuffix('.') or '$JS'}.{'M' if source.is_mirror else 'S'}.*"


def record_memberships(
    meshes: Meshes,
    streams: Sequence[PlacedStream],
    facts: Mapping[Stream, StreamFacts],
    consumers: Mapping[NodeId, Consumer],
) -> None:
    """Give each server a copy of its settings that states its `NatsMembership`. Call this last in linking."""
    systems = _systems(meshes)
    with_external_routes = {broker.id for broker, _, name in meshes.beyond if name.startswith("route")}
    created: dict[str, dict[str, Stream]] = defaultdict(dict)
    for placed in streams:
        created[placed.broker.id][placed.key] = placed.stream
    reading: dict[str, dict[str, Consumer]] = defaultdict(dict)
    for node, consumer in consumers.items():
        reading[node.broker][node.key] = consumer
    for broker in meshes.brokers:
        id_ = broker.id
        membership = NatsMembership(
            cluster=meshes.clusters.of[id_],
            system=systems[id_],
            has_external_route=id_ in with_external_routes,
            streams=created[id_],
            stream_facts={key: facts[stream] for key, stream in created[id_].items()},
            consumers=reading[id_],
        )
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
