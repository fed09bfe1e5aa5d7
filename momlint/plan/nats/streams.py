"""Gives each JetStream stream of a plan its limits, and keeps the names of the streams and domains of an earlier run.

A stream gets the limits that its links state, and that its subscribers need. The ``backlog`` of a link belongs to each
stream that is read across it, which may be a source. A stream that is read across several links gets the highest value.

A new stream is named after its subject, as in ``ORDERS_EU_hub``. If that subject grows to ``orders.>``, `EarlierPlan`
keeps this name, and with it the messages and consumers. A source finds its stream through the name of a domain, and
would copy everything again through another one.

Stream names differ even between domains, because one ack can otherwise acknowledge a message in two streams.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.model.bridged.requirements import Subscriber
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.backlogs import LIMIT_KEYS, Amount, Backlog, LimitKey
from momlint.model.facts.streams import UniqueNames, token_of
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.nats_paths import Hop
from momlint.model.topology.resolved import Topology
from momlint.model.written_files import RecordedPlan, Values, is_retired
from momlint.prove.bridged.durability.backlogs import is_covered
from momlint.prove.bridged.durability.loads import StreamLoads
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.prove.bridged.stores.streams import Reading, Stream, StreamLayout

#: The kinds of items in the recorded plan. `momlint.deployments.plans.nats` states their fields.
STREAM: Final = "stream"
DOMAIN: Final = "JetStream domain"


class _Place(NamedTuple):
    """The broker of a stream, and the name of a stream that it copies. That name is empty for an origin."""

    broker: str
    upstream: str = ""


class _Holders:
    """The names of the recorded streams at one place, by the subjects that they hold."""

    def __init__(self, names: Mapping[str, Sequence[str]]) -> None:
        self._names = names
        self._index = TopicIndex(names, "nats")

    def equal(self, subject: str) -> Sequence[str]:
        """Return the streams with exactly this subject."""
        return self._names.get(subject, ())

    def overlapping(self, subject: str) -> Sequence[str]:
        """Return the streams that hold a part of a subject."""
        return [name for text in self._index.overlapping(subject) for name in self._names[text]]

    def all(self, _: str) -> Sequence[str]:
        """Return every stream."""
        return [name for names in self._names.values() for name in names]


class EarlierPlan:
    """The NATS items of a recorded plan."""

    def __init__(self, record: RecordedPlan) -> None:
        self.streams = record.get(STREAM, {})
        self.domains = record.get(DOMAIN, {})
        self._domain_of = {broker: name for name, values in self.domains.items() for broker in values["brokers"]}
        names: dict[tuple[_Place, bool], dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
        for name, values in self.streams.items():
            for subject, upstream in _recorded_subjects(values):
                names[_Place(values["broker"], upstream), is_retired(values)][subject].append(name)
        self._holders = {key: _Holders(by_subject) for key, by_subject in names.items()}

    def has_jetstream(self, broker: str) -> bool:
        """Return whether a broker has ever had JetStream. Its applications may have streams of their own."""
        return broker in self._domain_of

    def origins(self, broker: str, subject: str) -> Sequence[str]:
        """Return the origins of the last run that listen to a part of a subject at a broker."""
        holders = self._holders.get((_Place(broker), False))
        return holders.overlapping(subject) if holders else ()

    def domain_names(self, superclusters: Sequence[Sequence[str]]) -> list[str]:
        """Return the domain for the brokers of each supercluster. A new one is named after its first broker."""
        unique, free = UniqueNames(self.domains), set(self.domains)
        names = []
        for brokers in superclusters:
            kept = next((name for name in map(self._domain_of.get, brokers) if name in free), None)
            names.append(kept or unique.take(token_of(brokers[0])))
            free.discard(names[-1])
        return names

    def stream_names(self, streams: Sequence[Stream], brokers: Sequence[str]) -> dict[Stream, str]:
        """Return the name of each stream. A new one never gets that of a recorded stream."""
        names: dict[Stream, str] = {}
        unique, free = UniqueNames(self.streams), set(self.streams)
        for level in _levels(streams):
            # An origin has other messages unless its subject overlaps. A source stream may get any other filter.
            searches = [_Holders.equal, _Holders.overlapping, *([_Holders.all] if level[0].sources else ())]
            for are_retired in (False, True):
                for search in searches:
                    for stream in (stream for stream in level if stream not in names):
                        places = _planned_subjects(stream, brokers[stream.broker], names)
                        if kept := self._first_free(places, search, free, are_retired=are_retired):
                            names[stream] = kept
                            free.remove(kept)
            names.update({stream: unique.take(stream.name) for stream in level if stream not in names})
        return names

    def _first_free(
        self,
        subjects: Iterator[tuple[str, _Place]],
        search: Callable[[_Holders, str], Sequence[str]],
        free: Collection[str],
        *,
        are_retired: bool,
    ) -> str | None:
        for subject, place in subjects:
            holders = self._holders.get((place, are_retired))
            if holders and (name := next((name for name in search(holders, subject) if name in free), None)):
                return name
        return None


def _recorded_subjects(values: Values) -> list[tuple[str, str]]:
    """Return each subject of a recorded stream, with the name of the stream from which it comes."""
    return [*values["sources"].items()] if "sources" in values else [(values["subject"], "")]


def _planned_subjects(stream: Stream, broker: str, names: Mapping[Stream, str]) -> Iterator[tuple[str, _Place]]:
    for source in stream.sources:
        yield source.filter, _Place(broker, names[source.stream])
    if not stream.sources:
        yield stream.subject, _Place(broker)


def _levels(streams: Sequence[Stream]) -> list[list[Stream]]:
    """Return the origins, then the streams that copy them, and so on."""
    depths: dict[Stream, int] = {}
    levels: dict[int, list[Stream]] = defaultdict(list)
    for stream in streams:
        depths[stream] = depths[stream.sources[0].stream] + 1 if stream.sources else 0
        levels[depths[stream]].append(stream)
    return [*levels.values()]


@dataclass(slots=True)
class Limits:
    """The lowest number of messages and of seconds that a stream must keep. `math.inf` is no limit."""

    amounts: dict[LimitKey, Amount] = field(default_factory=lambda: dict.fromkeys(LIMIT_KEYS, 0))
    #: Whether a ``backlog`` states them. Otherwise the files give the stream no limit.
    are_stated: bool = False
    #: Whether a proof of ``max_outage`` relies on them.
    are_needed: bool = False

    def raise_to(self, key: LimitKey, amount: Amount) -> None:
        """Make one limit at least `amount`."""
        self.amounts[key] = max(self.amounts[key], amount)


def stream_limits(layout: StreamLayout, finder: RouteFinder) -> dict[Stream, Limits]:
    """Return the limits of the streams that have or need any."""
    topology = layout.net.topology
    limits: dict[Stream, Limits] = defaultdict(Limits)
    for consumer in layout.consumers():
        for backlog in filter(None, (_backlog_of(topology, hop) for hop in consumer.hops)):
            limits[consumer.stream].are_stated = True
            for key in LIMIT_KEYS:
                limits[consumer.stream].raise_to(key, backlog.amount(key) or math.inf)
    timed = [reading for reading in layout.readings if any(each.topic.max_outage for each in reading.requirements)]
    if not timed:
        return {**limits}
    loads = StreamLoads(layout)
    for reading in timed:
        stream = reading.stream
        for held in _with_upstream(stream):
            if held in limits:
                limits[held].are_needed = True
        is_away = _may_be_away(reading, finder)
        # The backlog of a link also arrives at once, in the stream that its subscribers read.
        if is_away or stream in limits:
            outage = max(seconds_of(each.topic.max_outage) for each in reading.requirements if each.topic.max_outage)
            limits[stream].are_needed = True
            limits[stream].raise_to("max_age", outage)
            messages = math.inf if loads.is_unrated(stream) else math.ceil(outage * loads.known(stream))
            limits[stream].raise_to("max_messages", messages)
    return {**limits}


def _backlog_of(topology: Topology, hop: Hop) -> Backlog | None:
    """Return the ``backlog`` of a hop. A standby has that of the end for which it stands."""
    link = topology.links[hop.link]
    sender = next((end for end, standbys in link.alternatives if hop.tail in standbys), hop.tail)
    return link.backlog_from(topology.brokers[sender].id)


def _with_upstream(stream: Stream) -> Iterator[Stream]:
    yield stream
    for upstream in dict.fromkeys(source.stream for source in stream.sources):
        yield from _with_upstream(upstream)


def _may_be_away(reading: Reading, finder: RouteFinder) -> bool:
    """Return whether ``max_outage`` also covers the time for which a subscriber itself is disconnected."""
    takeover = finder.net.topology.takeover
    for requirement in reading.requirements:
        if requirement.topic.max_outage is None:
            continue
        homes = [home for home in takeover if reading.broker in takeover[home].of("subscribers")]
        for broker in (reading.broker, *homes):
            is_local = broker in requirement.publishers and broker in requirement.topic.subscribers
            if is_local and is_covered(finder, requirement, Subscriber(broker, requirement.topic.place)):
                return True
    return False
