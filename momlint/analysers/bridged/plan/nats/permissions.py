"""Finds the subjects of JetStream that each leaf connection with an allow list must pass.

Allowing ``$JS.>`` and ``_INBOX.>`` would work, but any subscriber to ``>`` would then get the deliveries of the hub's
other consumers. So each source and each remote client gets only its own subjects, on the links of its own path:

| | Towards the stream | Towards the reader |
|---|---|---|
| A source | The creation of a consumer with its filter, and flow control | Its deliveries, and ``$JSC.R.>`` |
| A subscriber | That creation, the consumer's state, requests for messages, and acks | Its inbox |
| A publisher | | Its inbox |
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.nats.connections import Connection
from momlint.analysers.bridged.storage.stream_layout import Reading, Stream, StreamLayout, Writing
from momlint.model.topology.covering import covers, overlap
from momlint.model.topology.nats_paths import Hop, forwards_all

DEFAULT_INBOX: Final = "_INBOX"
_DELIVER_PREFIX: Final = "_COPY"
#: The subjects on which all sources get their messages.
DELIVERIES: Final = f"{_DELIVER_PREFIX}.>"
#: A source gets the answer to the creation of its consumer on this subject.
_SOURCE_REPLIES: Final = "$JSC.R.>"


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
