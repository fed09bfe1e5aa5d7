"""Joins the links of a NATS design into leaf connections, each with the end that dials and its lists of subjects.

A link with ``kind: leaf`` says which end dials. One without ``kind`` does not, and a leaf node that dials two hubs
passes nothing between them. So each tree of such links gets a root, and every other broker dials towards it.

`Permissions` finds the subjects of JetStream that a connection with an allow list must pass. Allowing ``$JS.>`` and
``_INBOX.>`` would work, but any subscriber to ``>`` would then get the deliveries of the hub's other consumers. So each
source and each remote client gets only its own subjects, on the links of its own path:

| | Towards the stream | Towards the reader |
|---|---|---|
| A source | The creation of a consumer with its filter, and flow control | Its deliveries, and ``$JSC.R.>`` |
| A subscriber | That creation, the consumer's state, requests for messages, and acks | Its inbox |
| A publisher | | Its inbox |

These permissions do not stop a client that asks for more. It can pull from another client's consumer by name, see the
metadata of other sources on ``$JSC.R.>``, and request the filter ``a.>`` where ``a.*`` is allowed. A leaf node that
states the name of another one ends that one's connection, which then reconnects. It gains none of its subjects.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

from momlint.model.topology.covering import covers, overlap
from momlint.model.topology.nats_paths import Hop, forwards_all
from momlint.model.topology.resolved import Link, Topology
from momlint.prove.bridged.stores.streams import Reading, Stream, StreamLayout, Writing

DEFAULT_INBOX: Final = "_INBOX"
_DELIVER_PREFIX: Final = "_COPY"
#: The subjects on which all sources get their messages.
DELIVERIES: Final = f"{_DELIVER_PREFIX}.>"
#: A source gets the answer to the creation of its consumer on this subject.
_SOURCE_REPLIES: Final = "$JSC.R.>"


class Direction(NamedTuple):
    """The subjects that cross a connection in one direction. If `allowed` is None, all but the `denied` ones do."""

    allowed: tuple[str, ...] | None = None
    denied: tuple[str, ...] = ()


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


_CLOSED: Final = Direction(())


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
