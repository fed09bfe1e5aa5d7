"""Finds the limits of each link's queue, and decides whether it has room for an outage.

A queue has room for an outage of T seconds if ``T <= max_age`` and ``ceil(T * load) <= max_messages``. A limit comes
from the sender's files, from ``backlog``, or from the product's default, in that order. A message has at least one
byte, so a limit in bytes also limits their number.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from fractions import Fraction
from functools import cached_property
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from momlint.analysers.bridged.matching.patterns import Constraint, TooLarge
from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
from momlint.analysers.bridged.model.required_stores import RequiredStores
from momlint.analysers.bridged.storage.loads import Loads, LoadShare, Queue, stream_queue
from momlint.analysers.bridged.storage.placements import addresses_of
from momlint.findings import Place
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.durability import lowest_limit
from momlint.model.facts.forwarding import LINK_KINDS
from momlint.model.facts.queue_limits import (
    LIMIT_KEYS,
    QUEUE_RULES,
    Amount,
    Backlog,
    ConfiguredLimit,
    LimitKey,
    QueueLimits,
)
from momlint.model.facts.stores import Store
from momlint.model.topology.covering import overlap

if TYPE_CHECKING:
    from momlint.analysers.bridged.storage.stream_layout import Stream, StreamLayout
    from momlint.analysers.bridged.storage.stream_loads import StreamLoads


class QueueLimit(NamedTuple):
    """One limit of a queue. `amount` is None if it is unknown."""

    amount: Amount | None
    #: The ``backlog`` that states it, and the id of that link.
    stated: Backlog | None = None
    link: str = ""
    #: Its setting, if the broker's files decide it.
    configured: ConfiguredLimit | None = None
    is_from_files: bool = False


_NO_LIMIT: Final = QueueLimit(math.inf)
_UNKNOWN: Final = QueueLimit(None)


class Room(NamedTuple):
    """Whether `queue` can hold the backlog of one `outage`, given the limits at the broker `holder`.

    That broker is the sender of `arc`. If it is the receiver, the limits are those of its subscribers' queues.
    """

    state: Literal["kept", "lost", "unknown"]
    queue: Queue
    arc: Arc
    holder: int
    outage: str
    product: str | None
    max_messages: QueueLimit
    max_age: QueueLimit
    #: The messages of the outage that have a rate, and whether others have none. Unlimited queues are not counted.
    need: int = 0
    is_unrated: bool = False
    #: The ``backlog`` of the link for this direction.
    backlog: Backlog | None = None
    max_bytes: ConfiguredLimit | None = None
    #: The planned JetStream stream that holds the backlog. It has its own load.
    stream: Stream | None = None
    #: The deployed stream that holds it.
    deployed: Store | None = None
    #: The messages per second of one filter, if `max_messages` applies to each subject.
    subject_load: Fraction | None = None

    @property
    def is_for_subscribers(self) -> bool:
        """Return whether the limits are those of the subscribers at the receiver."""
        return self.holder != self.arc.tail

    @property
    def has_size_limit(self) -> bool:
        """Return whether the number of messages matters."""
        return self.max_messages.amount != math.inf or self.max_bytes is not None

    @property
    def lacks_bytes(self) -> bool:
        """Return whether `max_messages` stands for `max_bytes`, which is too low or may be."""
        return self.max_bytes is not None and self.max_messages.configured is self.max_bytes

    def limit(self, key: LimitKey) -> QueueLimit:
        """Return one of the two limits."""
        return self.max_messages if key == "max_messages" else self.max_age

    def needed(self, key: LimitKey) -> int | Fraction:
        """Return the lowest value of a limit that holds the known backlog."""
        return self.need if key == "max_messages" else seconds_of(self.outage)

    def is_short(self, key: LimitKey) -> bool:
        """Return whether a limit is certainly too low."""
        amount = self.limit(key).amount
        return amount is not None and amount < self.needed(key)

    @property
    def place(self) -> Place:
        """Return the setting or the written link to change."""
        limits = [self.limit(key) for key in LIMIT_KEYS if self.is_short(key)]
        limits += (limit for limit in map(self.limit, LIMIT_KEYS) if limit.amount != math.inf)
        limit = limits[0] if limits else _NO_LIMIT
        if limit.configured is not None:
            return self.arc.place.at_setting(limit.configured.location)
        backlog = limit.stated if self.is_for_subscribers else self.backlog
        return self.arc.place if backlog is None else backlog.place


class Queues:
    """The queues of one topology. `connections` has the connection of each arc. `layout` finds a design's streams."""

    def __init__(
        self,
        net: BridgedNetwork,
        connections: Sequence[Hashable],
        layout: Callable[[], StreamLayout],
        *,
        has_files: bool,
    ) -> None:
        self._layout = layout
        self.net = net
        self._connections = connections
        self.has_files = has_files
        self._loads: Loads | TooLarge | None = None
        self.stores = RequiredStores(net)

    @property
    def loads(self) -> Loads:
        """Return the loads, which are added up on first use. Raises `TooLarge`."""
        if self._loads is None:
            try:
                self._loads = Loads(self.net, self._connections)
            except TooLarge as error:
                self._loads = error
        if isinstance(self._loads, TooLarge):
            raise self._loads
        return self._loads

    @cached_property
    def _stream_loads(self) -> StreamLoads:
        from momlint.analysers.bridged.storage.stream_loads import StreamLoads

        return StreamLoads(self._layout())

    def load_of(self, room: Room) -> Fraction:
        """Return the messages per second that enter a room, as far as they have a rate. Raises `TooLarge`."""
        if room.subject_load is not None:
            return room.subject_load
        return self.loads.known(room.queue) if room.stream is None else self._stream_loads.known(room.stream)

    def shares_of(self, room: Room) -> Iterable[LoadShare]:
        """Return what each traffic adds to a room. Raises `TooLarge`."""
        return self.loads.shares(room.queue) if room.stream is None else self._stream_loads.shares(room.stream)

    def has_queue(self, arc: Arc) -> bool:
        """Return whether an arc leads to another broker, and is not a step inside one or the link of a client."""
        if arc.is_client:  # It is no link of the topology.
            return False
        if self.net.topology.links[arc.link].wiring.spans == () and arc.tail not in self.net.streams:
            return False  # It is a route inside a designed NATS cluster.
        return self.net.owners[arc.tail] != self.net.owners[arc.head]

    def queue_of(self, number: int) -> Queue:
        """Return the queue of an arc at its usual addresses."""
        return self._connections[number], self.net.arcs[number].tail

    def is_bounded(self, number: int) -> bool:
        """Return whether the queue of an arc may have a limit on its messages."""
        return self._empty_room(number, self.net.arcs[number], "", None, (), None).has_size_limit

    def depends_on_topics(self, broker: int) -> bool:
        """Return whether the files of a broker give each topic its own limits."""
        return self.has_files and broker in self.stores.with_topics

    def stream_behind(self, arc: Arc, subject: str | None) -> int | None:
        """Return the node of the deployed stream in which a subject waits while an arc is down, if there is one."""
        if arc.tail in self.net.streams:
            return arc.tail
        node = self.stores.copied_across(arc, subject) if subject else None
        return None if node is None or self.net.streams[node].limits is None else node

    def of_link(
        self,
        number: int,
        arc: Arc,
        outage: str,
        *,
        expiry: ConfiguredLimit | None,
        stores: Sequence[QueueLimits] = (),
        subject: str | None = None,
    ) -> Room:
        """Return the room of the arc with some `number`, at the addresses of `arc`. Raises `TooLarge`.

        `expiry` is that of its session. `stores` has the limits of the route's topics at the sender, if they have any.
        If planned streams store the route's `subject`, the room is that of the fullest one. A deployed stream may also
        limit that subject by itself.
        """
        room = self._empty_room(number, arc, outage, expiry, stores, subject)
        if (deployed := room.deployed) is not None:
            whole = self._compared(self.counted(room) if room.has_size_limit else room)
            per_subject = deployed.limits and deployed.limits.max_per_topic
            return self._for_subject(whole, subject, per_subject) if subject and per_subject else whole
        streams = self._stream_loads.behind(subject, arc.link, arc.tail) if subject else []
        rooms = [room._replace(stream=stream) for stream in streams] or [room]
        if not room.has_size_limit:
            return self._compared(max(rooms, key=self.load_of) if streams else room)
        compared = (self._compared(self.counted(each)) for each in rooms)
        return max(compared, key=lambda each: (each.state == "lost", each.state == "unknown", each.need))

    def _empty_room(
        self,
        number: int,
        arc: Arc,
        outage: str,
        expiry: ConfiguredLimit | None,
        stores: Sequence[QueueLimits],
        subject: str | None,
    ) -> Room:
        """Return the limits of `of_link`, without a backlog."""
        link = self.net.topology.links[arc.link]
        product = self.net.topology.product if link.kind is None else LINK_KINDS[link.kind].product
        backlog = link.backlog_from(self.net.names[self.net.arcs[number].tail])
        if arc.tail in self._of_brokers:
            stores = [self._of_brokers[arc.tail]]
        node = self.stream_behind(arc, subject)
        deployed = None if node is None else self.net.streams[node]
        if deployed is not None and deployed.limits is not None:
            stores = [deployed.limits]
        if stores:
            product = stores[0].product
        limits = {}
        for key in LIMIT_KEYS:
            stated = self.stated_at(arc.tail, key) if _is_per_broker(product) else _stated(backlog, link.id, key)
            configured = [getattr(store, key) for store in stores]
            if key == "max_age" and expiry is not None:
                configured.append(expiry)
            if stores:
                limits[key] = _lowest([*map(_configured, configured), stated or _NO_LIMIT])
            elif stated is not None:
                limits[key] = stated
            else:
                limits[key] = self._default(arc.tail, product, key, is_other_stated=backlog is not None)
        return Room(
            "kept",
            queue=(self._connections[number], arc.tail) if node is None else stream_queue(node),
            arc=arc,
            holder=arc.tail,
            outage=outage,
            product=product,
            max_messages=limits["max_messages"],
            max_age=limits["max_age"],
            backlog=backlog,
            max_bytes=lowest_limit(store.max_bytes for store in stores),
            deployed=deployed,
        )

    def _for_subject(self, whole: Room, subject: str, limit: ConfiguredLimit) -> Room:
        """Return the room for one filter under a stream's per-subject limit, or `whole` if that is worse."""
        if whole.state == "lost":
            return whole
        shares = [
            share for share in self.shares_of(whole) if overlap(share.traffic.entry.topic.filter, subject, "nats")
        ]
        load = sum((share.load for share in shares if share.load), Fraction())
        room = whole._replace(max_messages=_configured(limit), need=math.ceil(seconds_of(whole.outage) * load))
        room = self._compared(room._replace(is_unrated=any(share.load is None for share in shares), subject_load=load))
        if room.state == "lost" and any(share.traffic.entry.topic.is_filter for share in shares):
            return room._replace(state="unknown")  # The messages may spread over many subjects.
        return whole if room.state == "kept" else room

    def of_subscribers(self, link: Room) -> Room | None:
        """Return the room at the receiver of a link, or None if its subscribers' queues have limits of their own.

        A limit that neither the files nor the links state is the need, which then becomes a setting.
        """
        broker = link.arc.head
        configured = self._of_brokers.get(broker)
        if configured is not None:
            product, limit = configured.product, _configured(configured.max_messages)
        elif _is_per_broker(self.net.topology.product) and self._has_defaults(broker):
            product, limit = self.net.topology.product or "", self.stated_at(broker, "max_messages") or _NO_LIMIT
        else:
            return None
        room = self.counted(link)._replace(holder=broker, product=product, max_messages=limit, max_age=_NO_LIMIT)
        return self._compared(room._replace(max_bytes=configured.max_bytes if configured else None))

    def counted(self, room: Room) -> Room:
        """Return a room with the messages of its outage. Raises `TooLarge` if a cycle feeds its queue."""
        if room.stream is not None:
            is_unrated = self._stream_loads.is_unrated(room.stream)
        elif self.loads.is_endless(room.queue):
            raise TooLarge
        else:
            is_unrated = self.loads.is_unrated(room.queue)
        return room._replace(need=math.ceil(seconds_of(room.outage) * self.load_of(room)), is_unrated=is_unrated)

    def default_of(self, broker: int, product: str | None, key: LimitKey) -> Amount | None:
        """Return the default of a limit at a broker, or None if it is unknown."""
        rules = QUEUE_RULES.get(product or "")
        if rules is None:
            return None
        setting = rules.setting(key)
        if setting is None:
            return math.inf
        if not self._has_defaults(broker):
            return None
        if key == "max_messages":
            return rules.default_messages(self.net.topology.releases.get(broker) or ())
        return setting.default

    def _has_defaults(self, broker: int) -> bool:
        """Return whether the product's defaults apply: the broker has no files, and is an instance of ``product``."""
        topology = self.net.topology
        is_other_product = topology.releases.get(broker, ()) is None
        return not (self.has_files or topology.brokers[broker].external or is_other_product)

    def _default(self, broker: int, product: str | None, key: LimitKey, *, is_other_stated: bool) -> QueueLimit:
        default = self.default_of(broker, product, key)
        if default is not None:
            return QueueLimit(default)
        return _NO_LIMIT if is_other_stated else _UNKNOWN

    @staticmethod
    def _compared(room: Room) -> Room:
        if room.max_bytes is not None and (room.is_unrated or (room.max_bytes.amount or 0) < room.need):
            room = room._replace(max_messages=_lowest([room.max_messages, _configured(room.max_bytes)]))
        if any(map(room.is_short, LIMIT_KEYS)):
            return room._replace(state="lost")
        may_fill = room.is_unrated and room.max_messages.amount != math.inf
        is_unknown = may_fill or None in (room.max_messages.amount, room.max_age.amount)
        return room._replace(state="unknown" if is_unknown else "kept")

    def stated_at(self, broker: int, key: LimitKey) -> QueueLimit | None:
        """Return the lowest limit that the links of a broker state."""
        return self._lowest_stated.get((broker, key))

    @cached_property
    def _lowest_stated(self) -> dict[tuple[int, LimitKey], QueueLimit]:
        """Return the lowest value of each limit among the links that a broker may send on."""
        lowest: dict[tuple[int, LimitKey], QueueLimit] = {}
        for sender, key, limit in self._stated_limits():
            lowest[sender, key] = _lowest([lowest.get((sender, key), limit), limit])
        return lowest

    def _stated_limits(self) -> Iterator[tuple[int, LimitKey, QueueLimit]]:
        net = self.net
        for arc in net.arcs:
            link = net.topology.links[arc.link]
            backlog = link.backlog_from(net.names[arc.tail])
            if backlog is None:
                continue
            for key in LIMIT_KEYS:
                if (limit := _stated(backlog, link.id, key)) is not None:
                    yield from ((sender, key, limit) for sender in addresses_of(net, arc, arc.tail))

    @cached_property
    def _of_brokers(self) -> dict[int, QueueLimits]:
        """Return the limits that a broker's files give all its queues."""
        limits = {}
        for cluster in self.net.topology.clusters:
            store = cluster.subscriber_store
            if store is not None and store.limits is not None:
                brokers = (self.net.numbers[node] for node in cluster.nodes if node in self.net.numbers)
                limits.update(dict.fromkeys(brokers, store.limits))
        return limits

    def of_topics(self, broker: int, topics: Constraint) -> list[QueueLimits]:
        """Return the limits of some topics at a broker that `depends_on_topics`. Raises `TooLarge`."""
        limits = [held.store.limits for held in self.stores.matching(broker, topics)]
        return [] if None in limits else [*filter(None, limits)]


def advice_for_bytes(limit: ConfiguredLimit, broker: str, messages: int) -> str:
    """Return the advice to raise a limit in bytes. momlint does not know the size of a message."""
    return f"raise `{limit.name}` at `{broker}` to {messages:,} times the size of a message, or remove it"


def _is_per_broker(product: str | None) -> bool:
    return product is not None and product in QUEUE_RULES and QUEUE_RULES[product].scope == "broker"


def _stated(backlog: Backlog | None, link: str, key: LimitKey) -> QueueLimit | None:
    amount = None if backlog is None else backlog.amount(key)
    return None if amount is None else QueueLimit(amount, backlog, link)


def _configured(limit: ConfiguredLimit | None) -> QueueLimit:
    return QueueLimit(math.inf if limit is None else limit.amount, configured=limit, is_from_files=True)


def _lowest(limits: Sequence[QueueLimit]) -> QueueLimit:
    """Return the first of the lowest limits. An unknown one may be the lowest."""
    return min(limits, key=lambda limit: limit.amount or 0)
