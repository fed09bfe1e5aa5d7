"""Adds a node for each JetStream stream, and the routes into and out of it.

A stream gets messages from the subjects of its account and from its sources or mirror. The origin of a source is the
stream that it copies. Messages leave through ``republish``, and through the sources of other streams.

The analysis lets every node publish every subject. A route that leaves a stream therefore selects only the subjects
that the stream can hold.

`report_mixed_domains` finds the clusters whose servers differ in their JetStream domain. NATS starts such a cluster.
But a server answers ``$JS.DOMAIN.API`` only for its own domain, so the fate of a request from a leaf node depends on
the server that it reaches.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import filterfalse
from typing import Final, NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.model.facts.backlogs import KEPT, Durability
from momlint.model.facts.links import Wiring
from momlint.model.facts.streams import Consumer, StreamFacts
from momlint.model.network.durability import lost
from momlint.model.network.locations import TOP
from momlint.model.network.model import Destination, End, Filter, Node, NodeId, Route
from momlint.model.network.peers import Attachment, AttachmentRequest, Unattached
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.jetstream.consumers import NOT_EDITED, Copy, StreamReaders, stopped
from momlint.readers.products.nats.jetstream.limits import expiry_of
from momlint.readers.products.nats.jetstream.passages import Gates
from momlint.readers.products.nats.jetstream.placement import Homes, Origin, PlacedStream
from momlint.readers.products.nats.jetstream.refusals import (
    AcceptedStreams,
    is_refused,
    report_refused_commands,
    republishing,
)
from momlint.readers.products.nats.jetstream.subject_index import SubjectIndex
from momlint.readers.products.nats.mappings import chain, renamed
from momlint.readers.products.nats.meshes import Meshes, RouteHandle
from momlint.readers.products.nats.permissions import MAX_SUBJECTS, reachable
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import Stream, StreamSource, Transform
from momlint.readers.products.nats.subjects import collide, covers, renaming
from momlint.readers.products.settings import NOT_MODELLED
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar

_ANY: Final = frozenset({">"})
#: A stream whose subjects have grown this often is in a loop that renames them, and may hold any subject.
_MAX_CHANGES: Final = 16
#: The forms of the reply subjects that client libraries generate.
_INBOXES: Final = ("_INBOX.*", "_INBOX.*.*")


def link_streams(meshes: Meshes, gates: Gates) -> LinkedStreams:
    """Check and link the streams of a deployment, and answer the requirements that name one."""
    requests = [request for request in meshes.linker.requests if request.is_required_queue]
    if not requests and not any(server_of(broker).streams for broker in meshes.brokers):
        return LinkedStreams()
    report_mixed_domains(meshes)
    homes = Homes(meshes, gates)
    streams = _Streams(meshes, homes)
    report_refused_commands(meshes)
    meshes.linker.attachments.update((request, streams.inlet(request)) for request in requests)
    readers = StreamReaders(meshes.linker, homes, streams.placed, streams.copies)
    return LinkedStreams(streams.placed, streams.routes, readers.facts(), readers.consumers)


class LinkedStreams(NamedTuple):
    """The streams that have a node, the routes that fill them and that leave them, and the nodes of their readers."""

    placed: Sequence[PlacedStream] = ()
    routes: Sequence[RouteHandle] = ()
    facts: Mapping[Stream, StreamFacts] = {}
    consumers: Mapping[NodeId, Consumer] = {}


class _Streams:
    """Checks the streams of a deployment, and adds their nodes and routes."""

    def __init__(self, meshes: Meshes, homes: Homes) -> None:
        self._linker = meshes.linker
        self._homes = homes
        self._cluster_of = meshes.clusters.of
        #: The sources that name each stream.
        self.copies: dict[Stream, list[Copy]] = defaultdict(list)
        self.placed: list[PlacedStream] = []
        self.routes: list[RouteHandle] = []
        accepted: dict[tuple[str, ...], AcceptedStreams] = defaultdict(AcceptedStreams)
        for placed in self._homes.streams.values():
            if not is_refused(placed, accepted[placed.home], self._homes):
                accepted[placed.home].add(placed)
        self._streams = {placed.stream: placed for streams in accepted.values() for placed in streams.by_name.values()}
        self._origins: dict[tuple[Stream, int], Origin] = {}
        self._sources = {stream: [*self._resolve(placed)] for stream, placed in self._streams.items()}
        #: The subject patterns that each stream can hold.
        self._held: dict[Stream, frozenset[str]] = dict.fromkeys(self._streams, frozenset())
        self._spread_subjects()
        current = (other for other in self._streams.values() if server_of(other.broker).version.at_least(2, 15))
        #: The subjects of the streams that reject a message which has crossed a source.
        self._rejecting = SubjectIndex(subject.value for other in current for subject in other.stream.subjects)
        named = {source.name.value for stream in self._streams for source in stream.sources}
        for stream, placed in self._streams.items():
            self._check(placed)
            may_be_origin = placed.name in named or bool(named and unknown_names(placed.name))
            # Gaps matter only if the stream copies or may forward messages, or if the manifest depends on delivery.
            if stream.sources or stream.republish or may_be_origin or self._linker.manifest.declares_interest:
                self._report_gaps(placed)
            if placed.account is not None:
                self.placed.append(placed)
                self._link(placed, placed.account)

    def _resolve(self, placed: PlacedStream) -> Iterator[tuple[StreamSource, PlacedStream | None]]:
        for number, source in enumerate(placed.stream.sources, 1):
            origin = self._homes.origin(placed, source)
            if origin is None or origin.placed.stream not in self._streams:
                yield source, None
            else:
                self._origins[placed.stream, number] = origin
                yield source, origin.placed

    def _spread_subjects(self) -> None:
        """Find the subjects that each stream can hold."""
        changes: Counter[Stream] = Counter()
        is_stable = False
        while not is_stable:
            is_stable = True
            for stream, placed in self._streams.items():
                held = self._held[stream] | self._stored(placed)
                if held != self._held[stream] and ">" not in self._held[stream]:
                    changes[stream] += 1
                    self._held[stream] = _ANY if changes[stream] > _MAX_CHANGES or len(held) > MAX_SUBJECTS else held
                    is_stable = False

    def _stored(self, placed: PlacedStream, *, is_transformed: bool = True) -> frozenset[str]:
        """Return the subjects that enter a stream, after its own transform if `is_transformed`."""
        stream = placed.stream
        transforms = [transform for source in stream.sources for transform in _selection(placed, source)]
        if stream.doubts or not all(map(_is_exact, [*transforms, *_own_transform(placed)])):
            return _ANY
        inputs = [_passing(subject.value for subject in stream.subjects)]
        inputs += (self._copied(placed, source, origin) for source, origin in self._sources[stream])
        if is_transformed:
            inputs = [_storing(placed, filters) for filters in inputs]
        return frozenset(renamed(entry.pattern, entry) for filters in inputs for entry in filters)

    def _copied(self, placed: PlacedStream, source: StreamSource, origin: PlacedStream | None) -> list[Filter]:
        """Return the filters of a source. An origin that is not declared may hold any subject."""
        return _selecting(self._held[origin.stream] if origin else _ANY, _selection(placed, source))

    def _check(self, placed: PlacedStream) -> None:
        """Report a stream's stored inboxes, lossy sources, filters that match nothing, and ignored transforms."""
        stream = placed.stream
        for subject in stream.subjects:
            if stream.acknowledges and any(covers(subject.value, inbox) for inbox in _INBOXES):
                message = phrase("stream-stores-inboxes", stream=placed.name, subject=subject.value)
                placed.report("MOM833", subject, message, "start the subject with a token of your own")
        for source, origin in self._sources[stream]:
            if origin is not None:
                self._check_filters(placed, _selection(placed, source), origin, self._held[origin.stream])
                if self._loses(placed, origin):
                    message = phrase("source-loses-messages", stream=origin.name, retention=_retention(origin))
                    if placed.home[0] == origin.home[0]:
                        message = phrase("source-loses-at-gateway", stream=origin.name, retention=_retention(origin))
                    help_ = "use `limits` retention for the origin, or upgrade both servers to 2.14"
                    placed.report("MOM832", source.name, message, help_, origin.stream.retention)
        self._check_filters(placed, _own_transform(placed), placed, self._stored(placed, is_transformed=False))
        self._check_filters(placed, _republished(placed), placed, self._held[stream])
        transforms = [stream.transform, *(transform for source in stream.sources for transform in source.transforms)]
        if not _has_transforms(placed) and (ignored := next(filter(None, transforms), None)):
            placed.report("MOM805", ignored.pattern, phrase("transform-ignored"), "upgrade the server, or remove it")

    def _check_filters(
        self, placed: PlacedStream, filters: Iterable[Transform], origin: PlacedStream, held: frozenset[str]
    ) -> None:
        for pattern, _ in filters:
            if held and not any(collide(pattern.value, subject) for subject in held):
                subjects = listed(sorted(held))
                message = phrase("stream-filter-dead", filter=pattern.value, stream=origin.name, subjects=subjects)
                other = None if origin is placed else origin.stream.name
                placed.report("MOM805", pattern, message, "correct the filter, or remove it", other)

    def _loses(self, placed: PlacedStream, origin: PlacedStream) -> bool:
        """Return whether the origin removes messages as it sends them over a leaf node connection or gateway."""
        is_old = not all(server_of(end.broker).version.at_least(2, 14) for end in (placed, origin))
        if not is_old or _retention(origin) not in ("workqueue", "interest"):
            return False
        if placed.home[0] != origin.home[0]:
            return True
        return len({self._cluster_of[self._homes.holder(end).broker] for end in (placed, origin) if end.account}) > 1

    def _report_gaps(self, placed: PlacedStream) -> None:
        stream, problems = placed.stream, placed.broker.problems
        problems += (doubt for doubt in stream.doubts if doubt not in problems)
        if placed.account is None:
            help_ = "connect as a user that the configuration lists, to a server that runs JetStream"
            problems.append(stream.name.problem(phrase("stream-home-unknown", stream=placed.name), help_))
        if not self._linker.manifest.declares_interest:
            return
        for source, origin in self._sources[stream]:
            if origin is None and not self._homes.is_external(stream, source):
                message = phrase("origin-not-declared", stream=source.name.value)
                problems.append(source.name.problem(message, "declare that stream in the repository"))

    def _link(self, placed: PlacedStream, account: NodeId) -> None:
        """Add the node of a stream, the routes from its account and its origins, and the route that republishes."""
        stream, broker = placed.stream, placed.broker
        broker.nodes.append(Node(placed.key, broker.at(stream.name.sourced()), part_of=account.key))
        account_end, own_transform = End(broker.id, account.key), _own_transform(placed)
        if stream.subjects:
            filters = _storing(placed, _passing(subject.value for subject in stream.subjects))
            self._add(
                placed,
                name="subjects",
                setting=stream.subjects[0],
                end=account_end,
                filters=filters,
                transforms=own_transform,
            )
        for number, (source, origin) in enumerate(self._sources[stream], 1):
            if origin is not None:
                name = "mirror" if source.is_mirror else f"source.{number}"
                filters, durability = (
                    _storing(placed, self._copied(placed, source, origin)),
                    expiry_of(origin.broker, origin.stream),
                )
                if self._loses(placed, origin):
                    reason = phrase("origin-removes-messages", stream=origin.name)
                    durability = lost(broker, broker.at(source.name.sourced()), reason, "use `limits` retention")
                end, found = End(origin.broker.id, origin.key), self._origins[stream, number]
                subjects = [entry.pattern for entry in self._copied(placed, source, origin)]
                self.copies[origin.stream].append(Copy(placed, subjects, source, found))
                self._add(
                    placed,
                    name,
                    setting=found.at or source.name,
                    end=end,
                    filters=filters,
                    transforms=[*_selection(placed, source), *own_transform],
                    durability=durability,
                )
                if filters and found.is_assumed:
                    broker.routes[-1] = broker.routes[-1]._replace(wiring=Wiring(spans=(), crosses_assumed=True))
                elif filters and self._linker.manifest.stream_subscribers:
                    holders = self._homes.holder(origin), self._homes.holder(placed)
                    broker.routes[-1] = self._homes.across(broker, broker.routes[-1], *holders)
                if filters and found.fault:
                    broker.routes[-1] = stopped(broker.routes[-1], found.fault, found.obstacle)
        for republish in _republished(placed):
            filters = _selecting(self._held[stream], [republish])
            self._add(
                placed,
                name="republish",
                setting=republish.target or republish.pattern,
                end=account_end,
                filters=filters,
                transforms=[republish],
            )
            if filters and self._may_be_rejected(placed, filters):
                message = phrase("republished-copy-rejected", stream=placed.name)
                help_ = "let the other stream copy this one with a source"
                broker.incomplete(self.routes[-1].route.at, message, help_, effect=Effect.BLOCK)
                broker.routes[-1] = broker.routes[-1].may_block()

    def _may_be_rejected(self, placed: PlacedStream, republished: Sequence[Filter]) -> bool:
        """Return whether a stream listens to messages that have crossed a source. Since 2.15 it rejects them."""
        names = [renamed(entry.pattern, entry) for entry in republished]
        has_copies = any(
            not source.is_mirror or origin is None or origin.stream.sources
            for source, origin in self._sources[placed.stream]
        )
        return has_copies and any(map(self._rejecting.colliding, names))

    def _add(
        self,
        placed: PlacedStream,
        name: str,
        setting: Scalar,
        end: End,
        filters: Sequence[Filter],
        transforms: Sequence[Transform],
        durability: Durability = KEPT,
    ) -> None:
        """Add the route `name` between a stream and `end`. Only a ``republish`` route leaves the stream."""
        broker = placed.broker
        if not filters:
            return
        at = broker.at(setting.sourced())
        # The final entry keeps the engine's MOM805 away from subjects that no manifest declares.
        entries = reachable(entry._replace(at=at) for entry in (*filters, Filter(">", "", "", at, denied=True)))
        route = Route(
            id=f"{placed.key}.{name}",
            at=at,
            outward=name == "republish",
            filters=tuple(entries),
            remote=end,
            local=End(key=placed.key),
        )
        route = route._replace(republishes=True, durability=durability, removable=False, unmodelled=NOT_EDITED)
        for pattern, target in filterfalse(_is_exact, transforms):
            message = phrase("transform-not-modelled", pattern=pattern.value)
            broker.incomplete(broker.at((target or pattern).sourced()), message, NOT_MODELLED, effect=Effect.RENAME)
            route = route.may_block()
        self.routes.append(RouteHandle.add(broker, route))

    def inlet(self, request: AttachmentRequest) -> Attachment | Unattached:
        """Return the node of the stream that a requirement names. An application may create an undeclared one."""
        placed = self._homes.streams.get((self._homes.home(NodeId(request.broker, request.key)), request.name))
        if placed is None or placed.stream not in self._streams:
            return Unattached(phrase("origin-not-declared", stream=request.name))
        destination = Destination(NodeId(placed.broker.id, placed.key), placed.name, "stream", request.at)
        return Attachment(destination, "nats", (Filter(">", "", "", request.at),))


def _retention(placed: PlacedStream) -> str:
    retention = placed.stream.retention.value.lower() if placed.stream.retention else "limits"
    return "workqueue" if retention.startswith("work") else retention


def _has_transforms(placed: PlacedStream) -> bool:
    return server_of(placed.broker).version.at_least(2, 10)


def _own_transform(placed: PlacedStream) -> list[Transform]:
    return [placed.stream.transform] if placed.stream.transform and _has_transforms(placed) else []


def _republished(placed: PlacedStream) -> list[Transform]:
    return [*filter(None, [republishing(placed.stream, server_of(placed.broker).version)])]


def _selection(placed: PlacedStream, source: StreamSource) -> Sequence[Transform]:
    """Return what a source copies."""
    transforms = source.transforms if _has_transforms(placed) else ()
    return transforms or [Transform(source.filter or source.name.with_value(">"))]


def _rename(transform: Transform) -> tuple[str, str] | None:
    return renaming(transform.pattern.value, (transform.target or transform.pattern).value)


def _is_exact(transform: Transform) -> bool:
    return _rename(transform) is not None


def _filter(transform: Transform) -> Filter:
    """Convert a transform. One that does more than replace a prefix keeps the subjects, and is a gap."""
    return Filter(transform.pattern.value, *(_rename(transform) or ("", "")), TOP)


def _passing(subjects: Iterable[str]) -> list[Filter]:
    return reachable(Filter(subject, "", "", TOP) for subject in sorted(subjects))


def _selecting(held: Iterable[str], transforms: Sequence[Transform]) -> list[Filter]:
    """Return the filters that apply `transforms` to the `held` subjects."""
    single = (chain([entry], [*map(_filter, transforms)], TOP) for entry in _passing(held))
    return reachable(entry for filters in single for entry in filters)


def _storing(placed: PlacedStream, filters: Sequence[Filter]) -> list[Filter]:
    """Return `filters` followed by the stream's own transform, which keeps the subjects that it does not match."""
    own_filters = [*map(_filter, _own_transform(placed)), *_passing(_ANY)]
    return reachable(entry for first in filters for entry in chain([first], own_filters, TOP))


def report_mixed_domains(meshes: Meshes) -> None:
    """Report a gap at each server whose domain is not the commonest one of its cluster."""
    clusters: dict[str, list[BrokerBuilder]] = defaultdict(list)
    for broker in meshes.brokers:
        server = server_of(broker)
        if server.has_jetstream and not broker.problems and not unknown_names(server.domain):
            clusters[meshes.clusters.of[broker.id]].append(broker)
    for members in clusters.values():
        counts = Counter(server_of(broker).domain for broker in members)
        # In a tie, a stated domain wins over an omitted one.
        usual = max(counts, key=lambda domain: (counts[domain], domain))
        for broker in members:
            server = server_of(broker)
            if server.domain != usual:
                setting = server.settings.get("jetstream")
                at = setting.key_at if setting else broker.nodes[0].at
                help_ = f"set `domain: {usual}` in its `jetstream` block" if usual else "remove its `domain`"
                broker.incomplete(at, phrase("mixed-domains"), help_)
