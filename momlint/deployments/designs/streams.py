"""Compares the JetStream streams that a design needs with the deployed ones.

An *origin* listens to a subject, and a *source* copies another stream across a ``durable`` link. The requirements are
proved on the deployed streams. This module finds what that proof cannot: a missing stream, other replicas, a lower
limit than a link's ``backlog``, and a source that copies more than its link forwards.

Streams are matched by place and content, and not by name.

A leaf node connection must deny a subject that has an origin on each side. Otherwise core NATS would bring a message to
both origins, and a source would then deliver it a second time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from momlint.base.phrasing import listed, phrase, reason_of
from momlint.base.search import reachable
from momlint.deployments.designs.context import DIFFERS, Difference, Sides, store_difference
from momlint.deployments.designs.link_settings import lower_limit
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.backlogs import LIMIT_KEYS, QUEUE_RULES, Backlog, LimitKey
from momlint.model.facts.stores import Cluster, Location, Store, replica_count
from momlint.model.facts.streams import CopiedStream, StreamFacts, token_of
from momlint.model.topology.covering import TopicIndex, covers, overlap
from momlint.model.topology.nats_paths import Hop, forwards_all, forwards_some
from momlint.model.topology.resolved import Link
from momlint.prove.bridged.stores.streams import Source, Stream, StreamLayout


class StreamComparison:
    """Compares the streams of one topology. `counterparts` has the deployed streams for each designed one."""

    def __init__(self, sides: Sides, layout: StreamLayout) -> None:
        self._sides = sides
        self._layout = layout
        self._alone = layout.net.topology
        self._names = layout.net.names
        self._entries = {topic.name: topic for topic in self._alone.topics}
        self.deployed = DeployedStreams(sides)
        self.denials = OriginDenials(sides, layout)
        self.counterparts: dict[Stream, list[DeployedStream]] = {}
        #: The sources through which the counterparts of each designed source get its messages.
        self._copies: dict[Stream, list[DeployedCopy]] = {}
        for stream in layout.streams:
            if stream.sources:
                self._copies[stream] = self._copies_for(stream)
                found = {copy.stream.store.node: copy.stream for copy in self._copies[stream]}
                self.counterparts[stream] = [*found.values()]
            else:
                allowed = self._places_of(stream)
                origins = self.deployed.origins(stream.subject)
                self.counterparts[stream] = [origin for origin in origins if not allowed.isdisjoint(origin.brokers)]

    def _places_of(self, origin: Stream) -> set[str]:
        """Return the brokers at which the design allows an origin."""
        name = self._names[origin.broker]
        return {other for allowed in origin.stored.origins if name in allowed.brokers for other in allowed.brokers}

    def _copies_for(self, stream: Stream) -> list[DeployedCopy]:
        """Return the sources at a stream's broker. Prefer those that copy from the broker that the design names.

        A source from another broker counts too, unless the design needs that one as well.
        """
        copies: list[DeployedCopy] = []
        for origin in self.counterparts[_origin_of(stream)]:
            for text in stream.filters:
                found = self.deployed.copies(origin, text)
                copies += (copy for copy in found if self._names[stream.broker] in copy.stream.brokers)
        upstream = self._names[stream.sources[0].stream.broker]
        designed = self._upstreams[_origin_of(stream), stream.broker]
        preferred = [copy for copy in copies if upstream in copy.upstream.brokers]
        return preferred or [copy for copy in copies if designed.isdisjoint(copy.upstream.brokers)]

    @cached_property
    def _upstreams(self) -> dict[tuple[Stream, int], set[str]]:
        """Return the brokers from which each broker copies the messages of each origin, in the design."""
        upstreams = defaultdict(set)
        for stream in self._layout.streams:
            for source in stream.sources:
                upstreams[_origin_of(stream), stream.broker].add(self._names[source.stream.broker])
        return upstreams

    def differences(self) -> Iterator[Difference]:
        """Yield the differences. A missing stream explains those that would copy it."""
        for stream, found in self.counterparts.items():
            for deployed in found or self._copying_external(stream):
                yield from self._replicas(stream, deployed)
            if not found and (difference := self._missing(stream)) is not None:
                yield difference
            for copy in self._copies.get(stream, ()):
                yield from self._limits(stream.sources[0].hops, copy.upstream)
        for reading in self._layout.readings:
            for deployed in self.counterparts[reading.stream]:
                yield from self._limits(reading.hops, deployed)
        for copy in self.deployed.all_copies():
            yield from self._surplus(copy)
        for deployed in self.deployed.all.values():
            for source in deployed.facts.external_sources:
                yield from self._external_surplus(deployed, source)
        if all(self.counterparts.values()):
            yield from self.denials.differences(self._overlapping)

    def _copying_external(self, stream: Stream) -> list[DeployedStream]:
        """Return the deployed streams that copy all of a designed source from its external broker.

        They are no `counterparts`, so the verdict still lists the names that both ends must agree on.
        """
        if not stream.sources or not self._alone.brokers[stream.sources[0].stream.broker].external:
            return []
        api = f"$JS.{token_of(self._names[stream.sources[0].stream.broker])}.API"
        copying: dict[str, DeployedStream] = {}
        missing = set(stream.filters)
        for found in self._deployed_at(stream):
            copied = [text for source in found.facts.external_sources if source.api == api for text in source.subjects]
            if covered := {own for own in stream.filters if any(covers(text, own, "nats") for text in copied)}:
                copying[found.store.node] = found
                missing -= covered
        return [] if missing else [*copying.values()]

    def _deployed_at(self, stream: Stream) -> list[DeployedStream]:
        return [found for found in self.deployed.all.values() if self._names[stream.broker] in found.brokers]

    def _lacks_external_source(self, stream: Stream) -> bool:
        """Return whether a designed source copies from an external broker, and no deployed source can stand for it."""
        if not self._alone.brokers[stream.sources[0].stream.broker].external:
            return False
        # A source with an unknown origin may be the one. The reader reports it.
        is_unknown = any(
            len(own.facts.unreached) > len(own.facts.external_sources) for own in self._deployed_at(stream)
        )
        return not (is_unknown or self._copying_external(stream))

    def _replicas(self, stream: Stream, deployed: DeployedStream) -> Iterator[Difference]:
        store = deployed.store
        # A plain broker of a design may be deployed as a cluster.
        is_cluster = self._names[stream.broker] in self._sides.loaded.origins.members
        holders = sum(not member.holds_nothing for member in deployed.cluster.members)
        allowed = {stream.replicas, stream.entry.replicas, min(stream.entry.replicas, holders)}
        # An entry without publishers may add a second copy, with replicas of its own.
        allowed.update(other.replicas for other in self._designed_for[store.node])
        if not is_cluster or store.copies is None or store.copies in allowed or store.requested_copies is not None:
            return
        assert store.copies_setting is not None
        how = phrase("design-other-value", found=replica_count(store.copies), wanted=stream.replicas)
        advice = store.copies_setting.help(stream.replicas)
        yield self._other(deployed, how, store.copies_setting.location, advice, self._stated(stream, "replicas"))

    @cached_property
    def _designed_for(self) -> dict[str, list[Stream]]:
        """Return the designed streams for which each deployed one may stand, by its node."""
        designed = defaultdict(list)
        for stream, found in self.counterparts.items():
            for deployed in found:
                designed[deployed.store.node].append(stream)
        return designed

    def _missing(self, stream: Stream) -> Difference | None:
        name = self._names[stream.broker]
        cluster = self.deployed.clusters.get(name)
        if cluster is None:
            return None  # The broker is missing or external.
        if not stream.sources:
            if (misplaced := self._misplaced(stream)) is not None:
                return misplaced
            stated, lacking = self._stated(stream, "replicas"), phrase("design-lacks-origin", subject=stream.subject)
            advice = f"create a stream that listens to `{stream.subject}`"
        elif self._is_needed(stream) or self._lacks_external_source(stream):
            source = stream.sources[0]
            upstream = next((found.store.name for found in self.counterparts[source.stream]), source.stream.name)
            stated = self._durable_place(source) or self._stated(stream, "replicas")
            lacking = phrase("design-lacks-source", subject=source.filter, origin=self._names[source.stream.broker])
            advice = f"create a stream that copies {listed(stream.filters)} from `{upstream}`"
        else:
            return None
        if not self._shows_all_streams or any(hop.node in cluster.nodes for hop in self._sides.topology.client_hops):
            return None  # The verdict lists the stream's settings again.
        draft = Draft(
            DIFFERS,
            stated,
            phrase("design-missing-stream", cluster=name, lacking=lacking),
            f"{advice}, with {replica_count(stream.replicas)} at `{name}`",
            related=[RelatedDraft(stated.at_setting(cluster.location), f"`{name}` is configured here")],
            label="designed here",
            data={"broker": name, "store": stream.subject, "key": stated.path[-1]},
        )
        keys = (("missing stream", self._sides.source(stated)),)
        stray = None if stream.sources else self._stray_subjects(name)
        if stray is not None:
            draft = replace(draft, help=f"correct these subjects, or {draft.help}")
        return Difference(draft, keys, topics=self._needing(stream), blame=stray)

    def _stray_subjects(self, name: str) -> Location | None:
        """Return the subjects of the only stream at a broker that stands for no designed one."""
        strays = [
            found.facts.subjects_location
            for node, found in self.deployed.all.items()
            if name in found.brokers and found.facts.subjects and node not in self._designed_for
        ]
        return strays[0] if len(strays) == 1 else None

    def _is_needed(self, source: Stream) -> bool:
        """Return whether a missing source is a mistake of its own. One source may cross several links."""
        origin = _origin_of(source)
        is_at_home = any(self._names[origin.broker] in found.brokers for found in self.counterparts[origin])
        if not is_at_home or not self.counterparts[source.sources[0].stream]:
            return False
        upstream = {found.store.name for found in self.counterparts[source.sources[0].stream]}
        if any(upstream.intersection(found.facts.unreached) for found in self._deployed_at(source)):
            return False  # The reader says why the source does not reach its origin.
        is_read = any(reading.stream is source for reading in self._layout.readings)
        return is_read or not any(self.counterparts[later] for later in self._downstream(source))

    def _misplaced(self, origin: Stream) -> Difference | None:
        """Report a stream that listens to the subject of a missing origin, in another cluster of its supercluster."""
        numbers, superclusters = self._layout.net.numbers, self._layout.normal.superclusters
        for found in self.deployed.origins(origin.subject):
            if any(superclusters[numbers[name]] == superclusters[origin.broker] for name in found.brokers):
                wanted = self._names[origin.broker]
                how = phrase("design-other-cluster", wanted=wanted)
                advice = f"set the stream's placement cluster to `{wanted}`"
                key = "placement" if self._entries[origin.entry.name].placement else "replicas"
                difference = self._other(found, how, found.store.location, advice, self._stated(origin, key))
                return difference._replace(topics=self._needing(origin))
        return None

    @cached_property
    def _shows_all_streams(self) -> bool:
        """Return whether the files create all streams. Configuration files alone create none."""
        if not all(stream.facts.is_certain for stream in self.deployed.all.values()):
            return False
        for gap in self._sides.gaps:
            # A missing command leaves the sources that name its stream, and the stream's unused configuration file.
            is_unused = (
                bool(self.deployed.all)
                and reason_of(gap.message) == "links-not-read"
                and str(gap.file).endswith(".json")
            )
            if not is_unused and reason_of(gap.message) != "origin-not-declared":
                return False
        return bool(self.deployed.all or self._sides.has_containers)

    def _limits(self, hops: Iterable[Hop], holder: DeployedStream) -> Iterator[Difference]:
        """Compare the stream that is read across some hops with the ``backlog`` of their links."""
        for hop in hops:
            backlog = self._alone.links[hop.link].backlog_from(self._names[hop.tail])
            if backlog is not None:
                yield from filter(None, (self._lower_limit(key, backlog, holder) for key in LIMIT_KEYS))

    def _lower_limit(self, key: LimitKey, backlog: Backlog, holder: DeployedStream) -> Difference | None:
        limits, wanted = holder.store.limits, backlog.amount(key)
        if limits is None or wanted is None:
            return None
        configured = (limits.max_age,) if key == "max_age" else (limits.max_messages, limits.max_per_topic)
        for limit in configured:
            mismatch = lower_limit(key, backlog, [limit], backlog.place)
            setting = (limit and limit.setting) or QUEUE_RULES["nats"].setting(key)
            if limit is not None and mismatch is not None and setting is not None:
                advice = f"set `{limit.name}` to `{setting.text(wanted)}`"
                difference = self._other(holder, mismatch.clause, limit.location, advice, backlog.place)
                return difference._replace(draft=replace(difference.draft, code=mismatch.code))
        return None

    def _surplus(self, copy: DeployedCopy) -> Iterator[Difference]:
        """Report a source that copies a subject which a link on its way does not forward."""
        if not (copy.upstream.brokers and copy.stream.brokers):
            return
        numbers = self._layout.net.numbers
        hops = self._layout.normal.working.path(numbers[copy.upstream.brokers[0]], numbers[copy.stream.brokers[0]])
        for link in (self._alone.links[hop.link] for hop in hops or ()):
            subject = next((text for text in copy.source.subjects if not forwards_all(link, text)), None)
            if subject is not None:
                wanted = [
                    text for designed, copies in self._copies.items() if copy in copies for text in designed.filters
                ]
                advice = f"set `filter_subject` to {listed(wanted)}" if wanted else "remove the source"
                how = phrase("design-copies-more", subject=subject, origin=copy.upstream.store.name)
                difference = self._other(copy.stream, how, copy.source.location, advice, link.place.below("topics"))
                lines = [(file, span.start.line) for file, span in filter(None, [copy.source.fault])]
                yield difference._replace(topics=self._overlapping(subject), fault_lines=lines)
                return

    def _external_surplus(self, deployed: DeployedStream, source: CopiedStream) -> Iterator[Difference]:
        """Report a source that copies more from an external broker than designed. The proof follows only the design."""
        (subject,) = source.subjects
        wanted = [text for name in deployed.brokers for text in self._from_external.get(name, ())]
        if not any(covers(text, subject, "nats") for text in wanted):
            advice = f"set `filter_subject` to {listed(wanted)}" if wanted else "remove the source"
            how = phrase("design-copies-more", subject=subject, origin=source.node)
            stated = self._alone.section_places.get("links", self._alone.place).key
            difference = self._other(deployed, how, source.location, advice, stated)
            yield difference._replace(topics=self._overlapping(subject))

    @cached_property
    def _from_external(self) -> dict[str, list[str]]:
        """Return the subjects that each broker copies from external ones, in the design."""
        subjects: dict[str, list[str]] = defaultdict(list)
        for stream in self._layout.streams:
            copied = (each.filter for each in stream.sources if self._alone.brokers[each.stream.broker].external)
            subjects[self._names[stream.broker]] += copied
        return subjects

    def _other(self, deployed: DeployedStream, how: str, location: Location, advice: str, stated: Place) -> Difference:
        return store_difference(deployed.cluster, deployed.store, stated, location, how=how, advice=advice)

    def _overlapping(self, subject: str) -> list[str]:
        """Return the keys of the entries that overlap a subject."""
        return [topic.name for topic in self._alone.topics if overlap(topic.filter, subject, "nats")]

    def _stated(self, stream: Stream, key: str) -> Place:
        if stream.entry.name not in self._entries:  # Its overlaps have replaced an entry without publishers.
            return self._alone.place.below(key).at_setting(stream.entry.replicas_location)
        return self._entries[stream.entry.name].place.below(key)

    def _durable_place(self, source: Source) -> Place | None:
        links = [self._alone.links[hop.link] for hop in source.hops if hop.is_durable]
        return links[-1].place.below("durable") if links else None

    def _downstream(self, stream: Stream) -> Iterator[Stream]:
        """Yield the designed streams that copy one, directly or through others."""
        for later in self._copying[stream]:
            yield later
            yield from self._downstream(later)

    @cached_property
    def _copying(self) -> dict[Stream, Sequence[Stream]]:
        copying: dict[Stream, list[Stream]] = defaultdict(list)
        for stream in self._layout.streams:
            for upstream in dict.fromkeys(source.stream for source in stream.sources):
                copying[upstream].append(stream)
        return defaultdict(tuple, copying)

    def _needing(self, stream: Stream) -> tuple[str, ...]:
        """Return the keys of the entries whose subscribers get messages through a stream."""
        streams = {stream, *self._downstream(stream)}
        readings = (reading for reading in self._layout.readings if reading.stream in streams)
        return tuple(dict.fromkeys(entry.topic.name for reading in readings for entry in reading.requirements))


def _origin_of(stream: Stream) -> Stream:
    while stream.sources:
        stream = stream.sources[0].stream
    return stream


class DeployedStream(NamedTuple):
    """A stream of a `cluster`, whose servers have the designed names `brokers`."""

    cluster: Cluster
    store: Store
    facts: StreamFacts
    brokers: tuple[str, ...]


class DeployedCopy(NamedTuple):
    """A `stream` that copies its `upstream` through a `source`."""

    stream: DeployedStream
    source: CopiedStream
    upstream: DeployedStream


class DeployedStreams:
    """The streams of one topology."""

    def __init__(self, sides: Sides) -> None:
        names = {sides.topology.brokers[broker].id: written.name for broker, written in sides.design.brokers.items()}
        self.all: dict[str, DeployedStream] = {}
        #: The cluster of each designed broker.
        self.clusters: dict[str, Cluster] = {}
        for cluster in sides.topology.clusters:
            brokers = tuple(dict.fromkeys(names[node] for node in cluster.nodes if node in names))
            self.clusters.update(dict.fromkeys(brokers, cluster))
            for store in cluster.stores:
                if store.stream is not None:
                    self.all[store.node] = DeployedStream(cluster, store, store.stream, brokers)
        self._origins: dict[str, list[DeployedStream]] = defaultdict(list)
        self._copies: dict[str, list[DeployedCopy]] = defaultdict(list)
        for stream in self.all.values():
            for subject in stream.facts.subjects:
                self._origins[subject].append(stream)
            for source in stream.facts.sources:
                self._copies[source.node].append(DeployedCopy(stream, source, self.all[source.node]))
        self._index = TopicIndex(self._origins, "nats")

    def origins(self, subject: str) -> list[DeployedStream]:
        """Return the streams that listen to a part of a subject."""
        origins = (origin for text in self._index.overlapping(subject) for origin in self._origins[text])
        return [*{origin.store.node: origin for origin in origins}.values()]

    def all_copies(self) -> Iterator[DeployedCopy]:
        """Yield each source and mirror."""
        for copies in self._copies.values():
            yield from copies

    def copies(self, origin: DeployedStream, subject: str) -> Iterator[DeployedCopy]:
        """Yield the sources that copy a part of a subject from an origin, directly or through other streams."""
        pending, seen = [origin.store.node], {origin.store.node}
        for node in pending:
            for copy in self._copies.get(node, ()):
                if any(overlap(text, subject, "nats") for text in copy.source.subjects):
                    yield copy
                    if copy.stream.store.node not in seen:
                        seen.add(copy.stream.store.node)
                        pending.append(copy.stream.store.node)


class OriginDenials:
    """Compares the denials of one design. `open` has each subject and designed hop whose deployed link passes it."""

    def __init__(self, sides: Sides, layout: StreamLayout) -> None:
        self._sides = sides
        self._layout = layout
        self._names = layout.net.names
        self._units = {written.name: sides.design.units[broker] for broker, written in sides.design.brokers.items()}
        self._leaving: dict[int, list[Hop]] = defaultdict(list)
        self._entering: dict[int, list[Hop]] = defaultdict(list)
        by_link = defaultdict(list)
        for hop in layout.normal.working.hops:
            self._leaving[hop.tail].append(hop)
            self._entering[hop.head].append(hop)
            by_link[hop.link].append(hop)
        self.open = [
            (subject, hop) for subject, link in layout.denials for hop in by_link[link] if self._passing(hop, subject)
        ]

    def differences(self, keys_of: Callable[[str], Sequence[str]]) -> Iterator[Difference]:
        """Yield each link over which one origin hears the other's publishers. `keys_of` gives a subject's entries."""
        for subject, hop in self.open:
            if not self._joins_origins(subject, hop):
                continue
            sides, deployed = self._sides, self._passing(hop, subject)[0]
            route = sides.routes.get(deployed.id)
            key = "deny_exports" if route is None or route.route.outward else "deny_imports"
            tail, head = self._names[hop.tail], self._names[hop.head]
            how = phrase("design-joins-origins", subject=subject)
            designed = self._layout.net.topology.links[hop.link].place.below("durable")
            draft = Draft(
                DIFFERS,
                deployed.place,
                phrase("design-link-differs", tail=tail, head=head, how=how),
                f"add `{subject}` to `{key}`; a source carries those messages",
                related=[RelatedDraft(designed, "designed here")],
                label="deployed here",
                data={"source": tail, "broker": head},
            )
            keys = ("origins", sides.source(deployed.place)), ("origins", subject, sides.source(designed))
            yield Difference(draft, keys, topics=keys_of(subject))

    def _joins_origins(self, subject: str, hop: Hop) -> bool:
        homes = {stream.broker for stream in self._layout.streams if stream.subject == subject and not stream.sources}

        def before(broker: int) -> list[int]:
            return [
                each.tail for each in self._entering[broker] if each.tail != hop.head and self._passing(each, subject)
            ]

        def after(broker: int) -> list[int]:
            return [
                each.head for each in self._leaving[broker] if each.head != hop.tail and self._passing(each, subject)
            ]

        return not (homes.isdisjoint(reachable([hop.tail], before)) or homes.isdisjoint(reachable([hop.head], after)))

    def _passing(self, hop: Hop, subject: str) -> list[Link]:
        """Return the deployed links of a designed hop that forward a part of a subject."""
        tail, head = self._units.get(self._names[hop.tail], -1), self._units.get(self._names[hop.head], -1)
        return [link for link in self._sides.design.deployed.get((tail, head), ()) if forwards_some(link, subject)]
