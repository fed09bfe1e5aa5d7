"""Reads the streams and domains that a folder's servers may already have, and keeps their names.

A new stream is named after its subject, as in ``ORDERS_EU_hub``. If that subject grows to ``orders.>``, the stream
keeps this name, and with it its messages and consumers. A source finds its stream through the name of a domain, and
would copy everything again through another one.

Gives each JetStream stream the limits that its links state, and that the subscribers who read it need.

The ``backlog`` of a link belongs to each stream that is read across it, which may be a source. A stream that is read
across several links gets the highest of their values.

Finds the subjects of JetStream that each leaf connection with an allow list must pass.

Allowing ``$JS.>`` and ``_INBOX.>`` would work, but any subscriber to ``>`` would then get the deliveries of the hub's
other consumers. So each source and each remote client gets only its own subjects, on the links of its own path:

| | Towards the stream | Towards the reader |
|---|---|---|
| A source | The creation of a consumer with its filter, and flow control | Its deliveries, and ``$JSC.R.>`` |
| A subscriber | That creation, the consumer's state, requests for messages, and acks | Its inbox |
| A publisher | | Its inbox |

Joins the links of a NATS design into leaf connections, each with the end that dials and its lists of subjects.

A link with ``kind: leaf`` says which end dials. One without ``kind`` does not, and a leaf node that dials two hubs
passes nothing between them. So each tree of such links gets a root, and every other broker dials towards it.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, NamedTuple

from momlint.model.bridged.requirements import Subscriber
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.nats_names import UniqueNames, token_of
from momlint.model.facts.queue_limits import LIMIT_KEYS, Amount, Backlog, LimitKey
from momlint.model.recorded_plan import RecordedPlan, Values, is_retired
from momlint.model.topology.covering import TopicIndex, covers, overlap
from momlint.model.topology.nats_paths import Hop, forwards_all
from momlint.model.topology.resolved import Link, Topology
from momlint.prove.bridged.durability.backlogs import is_covered
from momlint.prove.bridged.durability.loads import StreamLoads
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.prove.bridged.stores.streams import Reading, Stream, StreamLayout, Writing

#: The kinds of items in the recorded plan. `momlint.deployments.plans.nats_items` states their fields.
STREAM: Final = "stream"
DOMAIN: Final = "JetStream domain"

DEFAULT_INBOX: Final = "_INBOX"
_DELIVER_PREFIX: Final = "_COPY"
#: The subjects on which all sources get their messages.
DELIVERIES: Final = f"{_DELIVER_PREFIX}.>"
#: A source gets the answer to the creation of its consumer on this subject.
_SOURCE_REPLIES: Final = "$JSC.R.>"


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


class Grant(NamedTuple):
    """Some subjects of a permission, and a phrase that says what needs them."""

    purpose: str
    subjects: list[str]


def deliver_prefix(stream: Stream) -> str:
    """Return the ``external.deliver`` of a stream's sources."""
    return f"{_DELIVER_PREFIX}.{stream.name}"


class Permissions:
    """The permissions of one design. `domains` has the name of each broker's JetStream domain."""

    def __init__(self, layout: StreamLayout, connections: Sequence[Connection], domains: Sequence[str]) -> None:
        self._layout = layout
        self._links = layout.net.topology.links
        self._domains = domains
        self._restricted = {number: each for each in connections if each.has_allow_list for number in each.links}
        self._filtered = {
            number: each
            for each in connections
            if each.has_allow_list or each.up.denied or each.down.denied
            for number in each.links
        }
        self._subjects = dict.fromkeys(stream.subject for stream in layout.streams)
        self._is_blocking: dict[Connection, bool] = {}

    def restricted(self, hops: Iterable[Hop]) -> list[Connection]:
        """Return the connections with an allow list that some hops cross."""
        return [self._restricted[hop.link] for hop in hops if hop.link in self._restricted]

    @cached_property
    def inboxes(self) -> Mapping[int, str]:
        """Return the inbox prefix of the JetStream clients at each broker that cannot use the default one.

        A consumer delivers to an inbox. A link that blocks a stored subject must therefore pass only the inboxes of the
        clients behind it. A supercluster has one prefix, so that its clients keep theirs when they fail over.
        """
        clients: list[Reading | Writing] = [*self._layout.readings, *self._layout.writings]
        private = set()
        for client in clients:
            if any(map(self._blocks_stream, self.restricted(client.hops))):
                private.add(self._domains[client.broker])
        if any(map(self._passes_inboxes, dict.fromkeys(self._restricted.values()))):
            private.update(self._domains[reading.broker] for reading in self._layout.readings)
        domains = {client.broker: self._domains[client.broker] for client in clients}
        return {broker: f"{DEFAULT_INBOX}_{domain}" for broker, domain in domains.items() if domain in private}

    def _blocks_stream(self, connection: Connection) -> bool:
        """Return whether a connection blocks a part of some stored subject."""
        if connection not in self._is_blocking:
            links = [self._links[number] for number in connection.links]
            passes = all(forwards_all(link, subject) for link in links for subject in self._subjects)
            self._is_blocking[connection] = not passes or () in (connection.up.allowed, connection.down.allowed)
        return self._is_blocking[connection]

    def _passes_inboxes(self, connection: Connection) -> bool:
        """Return whether the design lets the default inboxes cross a connection that blocks a stored subject."""
        allowed = (*(connection.up.allowed or ()), *(connection.down.allowed or ()))
        candidates = (text for text in allowed if text.startswith((DEFAULT_INBOX, "*")))
        return any(covers(text, f"{DEFAULT_INBOX}.*.*", "nats") for text in candidates) and self._blocks_stream(
            connection
        )

    def grants(self, connection: Connection, *, is_up: bool) -> list[Grant]:
        """Return what JetStream needs in one direction. Each subject occurs once."""
        by_purpose: dict[str, list[str]] = defaultdict(list)
        for subject, purpose in self._granted.get((connection, is_up), {}).items():
            by_purpose[purpose].append(subject)
        return [Grant(*item) for item in by_purpose.items()]

    @cached_property
    def _granted(self) -> dict[tuple[Connection, bool], dict[str, str]]:
        granted: dict[tuple[Connection, bool], dict[str, str]] = defaultdict(dict)

        def grant(hops: Collection[Hop], purpose: str, forward: Sequence[str], backward: Sequence[str]) -> None:
            for hop in hops:
                if (connection := self._filtered.get(hop.link)) is not None:
                    is_up = hop.tail == connection.leaf
                    for key, subjects in (((connection, is_up), forward), ((connection, not is_up), backward)):
                        for subject in subjects:
                            granted[key].setdefault(subject, purpose)

        names = self._layout.net.names
        for stream in self._layout.streams:
            for source in stream.sources:
                requests = [self._creation(source.stream, source.filter), *self._replies("FC", source.stream)]
                purpose = f"The stream {stream.name} copies {source.stream.name}"
                grant(source.hops, purpose, [f"{deliver_prefix(stream)}.>", _SOURCE_REPLIES], requests)
        for reading in self._layout.readings:
            stream = reading.stream
            api = f"$JS.{self._domains[stream.broker]}.API.CONSUMER"
            requests = [self._creation(stream, reading.filter), f"{api}.INFO.{stream.name}.*"]
            requests += [f"{api}.MSG.NEXT.{stream.name}.*", *self._replies("ACK", stream)]
            purpose = f"The subscribers at {names[reading.broker]} read {stream.name}"
            grant(reading.hops, purpose, [self._inbox(reading.broker)], requests)
        for writing in self._layout.writings:
            purpose = f"The publishers at {names[writing.broker]} write to {writing.stream.name}"
            # The origin's subscription crosses a link only if it covers an allowed subject, or lies within one.
            is_hidden = any(self._hides(each, writing.stream.subject) for each in self.restricted(writing.hops))
            grant(writing.hops, purpose, [self._inbox(writing.broker)], [writing.filter] if is_hidden else [])
        return granted

    def _inbox(self, broker: int) -> str:
        return f"{self.inboxes.get(broker, DEFAULT_INBOX)}.>"

    def _creation(self, stream: Stream, subject: str) -> str:
        """Return the request that creates a consumer with one filter. The server refuses another filter in its body."""
        return f"$JS.{self._domains[stream.broker]}.API.CONSUMER.CREATE.{stream.name}.*.{subject}"

    def _replies(self, kind: str, stream: Stream) -> list[str]:
        """Return both formats of acks or of flow control, and a subject that nobody sends.

        A server subscribes to ``$JS.DOMAIN.API.CONSUMER.>``. No entry with an inner ``*`` lets that subscription cross
        a link, but a literal one does.
        """
        domain = self._domains[stream.broker]
        replies = [f"$JS.{kind}.{stream.name}.>", f"$JS.{kind}.{domain}.*.{stream.name}.>"]
        return [*replies, f"$JS.{domain}.API.CONSUMER.NONE"]

    @staticmethod
    def _hides(connection: Connection, subject: str) -> bool:
        """Return whether an allowed subject overlaps only a part of `subject`, and has other subjects too."""
        allowed = (*(connection.up.allowed or ()), *(connection.down.allowed or ()))
        overlapping = (text for text in allowed if overlap(text, subject, "nats"))
        return any(not (covers(text, subject, "nats") or covers(subject, text, "nats")) for text in overlapping)


class Direction(NamedTuple):
    """The subjects that cross a connection in one direction. If `allowed` is None, all but the `denied` ones do."""

    allowed: tuple[str, ...] | None = None
    denied: tuple[str, ...] = ()


_CLOSED: Final = Direction(())


@dataclass(eq=False, frozen=True, slots=True)
class Connection:
    """A leaf connection from the broker `leaf` to the first of some `hubs` that works."""

    name: str
    leaf: int
    hubs: tuple[int, ...]
    #: From the leaf node to the hub, and back.
    up: Direction
    down: Direction
    #: The indices of its links in `Topology.links`.
    links: tuple[int, ...]

    @property
    def has_allow_list(self) -> bool:
        """Return whether some direction passes only the listed subjects."""
        return self.up.allowed is not None or self.down.allowed is not None


def connections_of(topology: Topology, superclusters: Sequence[int]) -> list[Connection]:
    """Return the leaf connections. `superclusters` has a number for each broker, which is equal within one."""
    by_ends: dict[frozenset[int], list[int]] = defaultdict(list)
    for number, link in enumerate(topology.links):
        # A link that needs other wires only stands for a path through a leaf cluster.
        if link.kind in (None, "leaf") and not link.wiring.needs:
            by_ends[frozenset((link.tail, link.head))].append(number)
    firsts = [topology.links[numbers[0]] for numbers in by_ends.values()]
    depths = _depths(topology, firsts, superclusters) if any(_hub_of(link) is None for link in firsts) else {}
    connections = []
    for numbers in by_ends.values():
        links = [topology.links[number] for number in numbers]
        first = links[0]
        hub = next((end for end in map(_hub_of, links) if end is not None), None)
        if hub is None:
            hub = min(first.head, first.tail, key=lambda end: depths[superclusters[end]])
        leaf = first.tail if hub == first.head else first.head
        standbys = [standby for link in links for standby in dict(link.alternatives).get(hub, ())]
        connections.append(
            Connection(
                name=first.shown_id if first.kind or len(links) == 1 else first.connection or first.id,
                leaf=leaf,
                hubs=tuple(dict.fromkeys((hub, *standbys))),
                up=_direction_from(leaf, links),
                down=_direction_from(hub, links),
                links=tuple(numbers),
            )
        )
    return connections


def _hub_of(link: Link) -> int | None:
    """Return the end that accepts the connection, if the link decides it."""
    if link.kind == "leaf":
        return link.head if link.wiring.head is not None else link.tail
    return link.alternatives[0][0] if link.alternatives else None


def _depths(topology: Topology, links: Sequence[Link], superclusters: Sequence[int]) -> dict[int, int]:
    """Return the number of links between each supercluster and the root of its tree.

    The root is a stated hub, or else a cluster, or else the broker with most links. It dials no stated hub itself.
    """
    neighbours: dict[int, list[int]] = defaultdict(list)
    hubs, leaves = set(), set()
    for link in links:
        head, tail = superclusters[link.head], superclusters[link.tail]
        neighbours[head].append(tail)
        neighbours[tail].append(head)
        if (hub := _hub_of(link)) is not None:
            hubs.add(superclusters[hub])
            leaves.add(tail if hub == link.head else head)
    clustered = {superclusters[number] for number, broker in enumerate(topology.brokers) if broker.external}
    names = {cluster.name for cluster in topology.clusters}
    clustered.update(superclusters[number] for number, broker in enumerate(topology.brokers) if broker.id in names)

    def rank(part: int) -> tuple[bool, bool, bool, int]:
        return part in leaves, part not in hubs, part not in clustered, -len(neighbours[part])

    depths: dict[int, int] = {}
    for root in sorted(neighbours, key=rank):
        if root in depths:
            continue
        depths[root] = 0
        reached = [root]
        for part in reached:
            for neighbour in neighbours[part]:
                if neighbour not in depths:
                    depths[neighbour] = depths[part] + 1
                    reached.append(neighbour)
    return depths


def links_from(sender: int, links: Sequence[Link]) -> Iterator[Link]:
    """Yield those links of a connection that carry the messages of one end."""
    return (link for link in links if link.tail == sender or not link.one_way)


def _direction_from(sender: int, links: Sequence[Link]) -> Direction:
    """Convert the filters of a link, of which the first match decides, to NATS's lists, in which a denial wins."""
    link = next(links_from(sender, links), None)
    if link is None:
        return _CLOSED
    if link.filters is None:
        return Direction()
    allowed = [entry.filter for entry in link.filters if not entry.deny]
    denied = []
    for position, entry in enumerate(link.filters):
        later = (other.filter for other in link.filters[position + 1 :] if not other.deny)
        is_first = all(other.deny for other in link.filters[:position]) if entry.deny else False
        # Any other denial only stops what no later entry would allow.
        if entry.deny and entry.filter != ">" and (is_first or any(overlap(entry.filter, s, "nats") for s in later)):
            denied.append(entry.filter)
    return Direction(None if ">" in allowed else tuple(dict.fromkeys(allowed)), tuple(denied))
