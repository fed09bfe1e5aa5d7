"""Sums up the violated routes of one scenario: how many they are, and which brokers they affect.

A lost route is *cut* if no working links lead from its publisher's broker to its subscriber's. One side of the cut has
the brokers that the publisher still reaches, and the other has those that still reach the subscriber. The end on the
smaller side is *cut off*. If both sides are equally large, both ends are.

A set of brokers is an integer with one bit per broker.

Defines what the analysers add to `momlint.model.failures` when a command asks about one message.

Only `Sharing` concerns routed topologies. In a bridged one, a message has many copies, and its ends may be clients.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

from momlint.base.components import strong_components
from momlint.model.facts.grants import first_broken
from momlint.model.failures import Damage, Status

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.findings.change_records import TopicDescription
    from momlint.model.facts.clients import ClientCondition, ClientHop, ClientName
    from momlint.model.facts.stores import Location
    from momlint.model.failures import Hop, RouteAnswer, Stop, Walk
    from momlint.model.topology.resolved import Topic, Topology


#: The reasons why a link does not forward a message.
REASONS = {
    "failed": "the link or its broker has failed",
    "filter": "no filter matches the topic",
    "denied": "a filter denies the topic",
    "transit": "the broker does not forward messages from other brokers",
    "hops": "the hop limit is reached",
    "demand": "no matching subscription is in range",
    "split": "the message arrived over the same connection",
    "visited": "loop detection has already recorded that broker",
    "once": "another link to that broker takes precedence",
    "backwards": "the link forwards only in the opposite direction",
    "dropped": "the receiver has already seen the message",
    "renamed": "the link rewrites the topic",
}
Outcome: TypeAlias = Literal["gets", "may-get", "refused"]


class ViolatedRoutes(NamedTuple):
    """The routes with one status from a set of `sources` to the broker `dest`, which serves the subscriber."""

    status: Status
    sources: int
    dest: int

    def served(self, servers: Mapping[int, int | None]) -> Iterator[ViolatedRoutes]:
        """Yield the routes from the brokers that serve the sources. `servers` has the target of each failed broker."""
        staying = self.sources
        for home, server in servers.items():
            if server is not None and staying >> home & 1:
                staying ^= 1 << home
                yield self._replace(sources=1 << server)
        yield self._replace(sources=staying)


def damage_of(
    topology: Topology, violated: Sequence[ViolatedRoutes], arcs: Iterable[tuple[int, int]], down: Iterable[int]
) -> Damage:
    """Sum up some routes. `arcs` has the tail and head of each working direction, and `down` the failed brokers."""
    if not violated:
        return Damage()
    working = ~sum(1 << broker for broker in down)
    forward, backward = _Sides(topology), _Sides(topology)
    for tail, head in arcs:
        forward.add(tail, head)
        backward.add(head, tail)

    cuts: list[ViolatedRoutes] = []
    ends: dict[Status, int] = defaultdict(int)
    for status, sources, dest in violated:
        cut = 0
        if status == "lost" and working >> dest & 1:
            cut = sources & working & ~backward.of(dest)
        if cut:
            cuts.append(ViolatedRoutes(status, cut, dest))
        if status == "leaks" and sources:
            ends[status] |= 1 << dest
        elif sources != cut:
            ends[status] |= (sources ^ cut) | 1 << dest
    return Damage(
        cut_routes=sum(routes.sources.bit_count() for routes in cuts),
        cut_off=_members(_on_smaller_sides(cuts, forward, backward)),
        losing=_members(ends["lost"] & working),
        late=_members(ends["late"] & working),
        leaked_to=_members(ends["leaks"] & working),
    )


def _on_smaller_sides(cuts: Sequence[ViolatedRoutes], forward: _Sides, backward: _Sides) -> int:
    """Return the ends that some cut routes leave cut off."""
    all_sources = 0
    for routes in cuts:
        all_sources |= routes.sources
    by_size: dict[int, int] = defaultdict(int)
    for source in _members(all_sources):
        by_size[forward.of(source).bit_count()] |= 1 << source

    @cache
    def with_side_below(limit: int) -> int:
        return sum(sources for size, sources in by_size.items() if size < limit)

    cut_off = 0
    for _, sources, dest in cuts:
        dest_size = backward.of(dest).bit_count()
        cut_off |= sources & with_side_below(dest_size + 1)
        if sources & ~with_side_below(dest_size):
            cut_off |= 1 << dest
    return cut_off


class _Sides:
    """The brokers that some arcs lead to from each broker. A path ends at a broker without transit."""

    def __init__(self, topology: Topology) -> None:
        self._brokers = topology.brokers
        self._heads: dict[int, list[int]] = {broker: [] for broker in range(len(topology.brokers))}
        #: For each broker, itself and the brokers to which it can relay a message.
        self._relayed: dict[int, int] = {}

    def add(self, tail: int, head: int) -> None:
        self._heads[tail].append(head)

    def of(self, broker: int) -> int:
        """Return a broker and those that it reaches. All arcs must have been added."""
        if not self._relayed:
            self._close()
        side = self._relayed[broker]
        if not self._brokers[broker].transit:
            for head in self._heads[broker]:
                side |= self._relayed[head]
        return side

    def _close(self) -> None:
        successors = {tail: heads if self._brokers[tail].transit else [] for tail, heads in self._heads.items()}
        for component in strong_components(successors, successors):
            side = 0
            for broker in component:
                side |= 1 << broker
                for head in successors[broker]:
                    side |= self._relayed.get(head, 0)
            self._relayed.update(dict.fromkeys(component, side))


def _members(brokers: int) -> tuple[int, ...]:
    return tuple(broker for broker, bit in enumerate(reversed(f"{brokers:b}")) if bit == "1")


class Sharing(NamedTuple):
    """How some `routers` distribute the messages of a `filter` among its subscribers, under the setting `rule`.

    The kinds ``wildcard`` and ``multicast`` are assumptions, because the input does not show the setting.
    """

    kind: Literal["wildcard", "multicast", "may-compete", "compete"]
    filter: str = ""
    routers: tuple[int, ...] = ()
    rule: str = ""


class MessageQuery(NamedTuple):
    """A message on `topic` from the broker `start`, perhaps for `goal`. Without a topic, it stands for every message.

    If an end is a client, `sender` or `receiver` is its hop to that broker.
    """

    start: int
    goal: int | None
    topic: str | None
    sender: ClientHop | None = None
    receiver: ClientHop | None = None


class FailedEnd(NamedTuple):
    """A failed broker at an end of a query. Its `client`, or else its `noun`, moves to `target` unless that is None."""

    broker: int
    target: int | None = None
    noun: str = ""
    client: str = ""


class ServedEnds(NamedTuple):
    """The brokers that serve the ends of a query. `floating` pairs each stream that has moved with its new broker."""

    start: int
    goal: int | None
    failed: tuple[FailedEnd, ...]
    floating: tuple[tuple[int, int], ...]


class BrokerDelivery(NamedTuple):
    """The copies that reach a broker over links. `copies` is None if a loop makes them endless.

    `subscribed` is None if the broker's subscriptions are unknown. `certain` is False if a choice at run time may
    prevent the delivery. `copies` is then the most that can arrive.
    """

    broker: str
    topic: str
    copies: int | None
    subscribed: bool | None
    certain: bool = True


class TracedHop(NamedTuple):
    """One forwarding step. `depth` counts from 1, and `topic` is the name after the step.

    `repeats` says why the copy is not followed further: it closes a ``loop``, its topic shows endless ``growth``, or
    it is a ``duplicate`` of a copy that is already listed. Unless it is `certain`, the broker may choose otherwise.
    """

    depth: int
    source: str
    target: str
    topic: str
    link: str
    place: Place
    repeats: Literal["loop", "growth", "duplicate"] | None
    certain: bool = True


class TracedStop(NamedTuple):
    """A link that does not forward a copy. `reason` is a key of `REASONS`."""

    source: str
    target: str
    topic: str
    link: str
    place: Place
    reason: str


class TracedSteps(NamedTuple):
    """The hops of some copies in depth-first order, and the links that do not forward them."""

    hops: list[TracedHop]
    stops: list[TracedStop]


class Crossing(NamedTuple):
    """One hop of a route over the link with the id `link`. `place` is its filter, or else the `obstacle`."""

    source: str
    target: str
    link: str
    place: Place
    obstacle: str = ""


class DeliveryCause(NamedTuple):
    """A line that forwards a message over `hop`, or that blocks it for the given `reason`."""

    place: Place
    hop: str
    reason: str = ""
    #: The key of the reason in `REASONS`.
    kind: str = ""


class Explanation(NamedTuple):
    """Why a message arrives or not. `path` is a shortest path, or empty if the message does not arrive.

    `lines` are on every path, or else block the path with the fewest obstacles. `alternatives` are on some paths.
    `crossings` are the hops of `path`, or else those up to the first obstacle and those with an obstacle.
    """

    path: list[str]
    lines: list[DeliveryCause]
    alternatives: list[DeliveryCause]
    crossings: Sequence[Crossing] = ()


class MessageAnswer(NamedTuple):
    """What happens to one message between brokers. `topic` is its name at the first one.

    `route` is the answer for the goal, if there is one. It is ``in doubt`` if a `choice` may keep the message away.
    `copies` holds the original and its `deliveries`, at the brokers that are up.
    """

    ends: ServedEnds
    topic: str
    route: RouteAnswer | None
    deliveries: Sequence[BrokerDelivery]
    copies: Sequence[BrokerDelivery]
    loops: bool
    choice: DeliveryCause | None = None


class LostRoute(NamedTuple):
    """The `walk` of a lost message, its `usual` one without the failure, and the `standbys` in use at its ends."""

    walk: Walk
    usual: Walk | None
    standbys: tuple[Hop, ...]


class Travelling(NamedTuple):
    """Topics that reach `broker` under the given `names`. `copies` is None if a loop makes them endless."""

    broker: str
    topics: TopicDescription
    names: tuple[str, ...]
    copies: int | None
    #: Whether they arrive under every choice at run time.
    certain: bool = True


class Destination(NamedTuple):
    """A `client`, or else the `broker` with this index in normal operation.

    The message reaches its broker as `arrives_as`, unless that is None. The client reads it through `name`.
    """

    broker: int
    client: ClientHop | None = None
    arrives_as: str | None = None
    name: ClientName | None = None


class ReplayedRoute(NamedTuple):
    """The answer for a route of the traced message. `requirement` is None if no entry of ``topics`` has the route."""

    requirement: Topic | None
    answer: RouteAnswer

    @property
    def stop(self) -> Stop | None:
        """Return the stop, if a client or a store stops the message."""
        return self.answer.stop

    @property
    def decides_delivery(self) -> bool:
        """Return whether the route was checked from end to end. An exempt or forbidden one was not."""
        return self.answer.status in ("holds", "lost", "late")

    @property
    def is_stopped(self) -> bool:
        """Return whether a client's link or a store stops the message."""
        return self.stop is not None and self.stop.reason in ("client", "store")


class Reception(NamedTuple):
    """The outcome for one copy of a message at a client. `reason` is a clause, and `location` is its line."""

    hop: ClientHop
    copy: BrokerDelivery
    outcome: Outcome
    reason: str
    location: Location
    conditions: Sequence[ClientCondition]
    #: Whether the client names the topic or a queue that it enters, or else certainly has the right to read it.
    is_interested: bool
    #: The topic filter or the queue through which the client gets the copy.
    name: ClientName | None = None

    @property
    def fault(self) -> ClientCondition | None:
        """Return the first broken condition, which explains a refusal."""
        return first_broken(self.conditions)


class InterestChange(NamedTuple):
    """The `published` topics of some `sources` that a client loses or gains at the broker `node`, under some `names`.

    It `is_named` if the client's settings name them, and otherwise its user may only read them.
    """

    kind: Literal["lost", "gained"]
    hop: ClientHop
    node: str
    is_named: bool
    published: TopicDescription
    names: TopicDescription
    sources: tuple[str, ...]
