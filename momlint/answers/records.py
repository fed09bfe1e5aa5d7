"""Defines the answer to one question: what happens to a route in a scenario?

Routed and bridged topologies give the same records. ``trace``, ``why``, ``diff``, ``view`` and the editors select
routes and scenarios, and format the answers. For example::

    answers = RoutedAnswers(topology)
    answer = answers.of(Route(publisher, subscriber, "orders"), answers.scenario(failed=["hub-a"]))

Brokers, links and colours are indices into the lists of the `Topology`. Counts and worst examples come from the
searches' arrays and bit sets. A walk is computed only if a command shows it.

`damage_of` sums up the violated routes of one scenario. A lost route is *cut* if no working links lead from its
publisher's broker to its subscriber's. One side of the cut has the brokers that the publisher still reaches, and the
other has those that still reach the subscriber. The end on the smaller side is *cut off*. If both sides are equally
large, both ends are. A set of brokers is an integer with one bit per broker.

The records from `Sharing` onwards answer for one message, and only `Sharing` concerns routed topologies. In a bridged
one, a message has many copies, and its ends may be clients.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from functools import cache
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, Protocol, TypeAlias

from momlint.base.components import strong_components
from momlint.findings.change_records import Overrun
from momlint.model.facts.clients import first_broken
from momlint.model.failures import Failure, Move, Scenario, Uplink

if TYPE_CHECKING:
    from momlint.findings import Place, Witness
    from momlint.findings.change_records import TopicDescription
    from momlint.model.facts.clients import ClientCondition, ClientHop, ClientName
    from momlint.model.facts.stores import Location, Store
    from momlint.model.topology.resolved import QueueSubscriber, Topic, Topology
    from momlint.model.topology.resolved_clients import ClientEnd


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


#: The default time limit of one search for a command, in seconds.
ANSWER_SECONDS = 60.0

#: - ``holds``: each message arrives, within its budgets.
#: - ``late``: each message arrives, but some exceed a budget.
#: - ``lost``: some message does not arrive.
#: - ``in doubt``: the result depends on a tie or a choice that the input does not decide.
#: - ``exempt``: the topology accepts the loss in this scenario. No links join the ends, or the route is unbound.
#: - ``down``: an end has failed, and no broker takes over its clients.
#: - ``blocked``, ``leaks``: no message, or some message, takes a forbidden route.
Status: TypeAlias = Literal["holds", "late", "lost", "in doubt", "exempt", "down", "blocked", "leaks"]
#: The statuses that fail a requirement.
VIOLATIONS: Final = frozenset[Status]({"late", "lost", "leaks"})
End: TypeAlias = Literal["arrived", "stopped", "looped"]

StopReason: TypeAlias = Literal[
    "loop",
    "cut",
    "failed",
    "broker-failed",
    "no-route",
    "no-link",
    "filter",
    "denied",
    "transit",
    "hops",
    "demand",
    "split",
    "visited",
    "once",
    "unwanted",
    "choice",
    "client",
    "store",
]


class Route(NamedTuple):
    """The home brokers of a publisher and a subscriber. Without a `topic`, it stands for all that need the pair.

    Only a bridged topology has clients, queues and forbidden routes. Its analyser sets `group` to find the route again.
    """

    publisher: int
    subscriber: int
    #: The key of an entry of ``topics``.
    topic: str | None = None
    sender: ClientEnd | None = None
    receiver: ClientEnd | None = None
    queue: QueueSubscriber | None = None
    is_forbidden: bool = False
    group: int = -1


class Hop(NamedTuple):
    """One step of a message. `link` is -1 if there is none. `place` is its routing entry or filter, unless computed."""

    tail: int
    head: int
    link: int
    place: Place | None = None


class Stop(NamedTuple):
    """Why a message for `goal` gets no further than `broker`. `hop` is the step that it cannot take, if any."""

    reason: StopReason
    broker: int
    goal: int
    hop: Hop | None = None
    #: The line to blame. A client or a store has a `location` in its own file instead.
    place: Place | None = None
    location: Location | None = None
    #: A clause that describes the fault of a `client` or a `store`, or a name that the subscriber does not read.
    clause: str = ""
    client: ClientEnd | None = None
    store: Store | None = None


class Walk(NamedTuple):
    """The path of one copy of a message. It arrives unless it has a `stop`. A loop ends at a repeated broker."""

    source: int
    hops: tuple[Hop, ...] = ()
    stop: Stop | None = None
    latency_ms: Fraction = Fraction(0)
    #: Whether anything on the path states a time, and the number of its links that state none.
    is_timed: bool = False
    untimed_links: int = 0
    overruns: tuple[Overrun, ...] = ()
    #: The name of the message at the last broker, in a bridged topology.
    topic: str = ""
    #: The choices that lead to this path. With `is_tie`, a broker breaks a tie differently from momlint.
    uplinks: tuple[Uplink, ...] = ()
    is_tie: bool = False

    @property
    def brokers(self) -> tuple[int, ...]:
        """Return the brokers that the message visits."""
        return (self.source, *(hop.head for hop in self.hops))

    @property
    def arrives(self) -> bool:
        """Return whether the message is delivered."""
        return self.stop is None

    @property
    def end(self) -> End:
        """Return how the path ends."""
        if self.stop is None:
            return "arrived"
        return "looped" if self.stop.reason == "loop" else "stopped"

    @property
    def attempted(self) -> tuple[Hop, ...]:
        """Return the hops, followed by the one that the message cannot take."""
        return self.hops if self.stop is None or self.stop.hop is None else (*self.hops, self.stop.hop)


class RouteAnswer(NamedTuple):
    """What happens to the messages of a route in a scenario.

    `source` and `dest` serve the ends after any takeover. An end that is `down` stays at its failed broker. The first
    of `walks` is the usual path. The others need an uplink or a tie, or carry further copies.
    """

    status: Status
    source: int
    dest: int
    walks: tuple[Walk, ...] = ()
    moves: tuple[Move, ...] = ()
    down: tuple[int, ...] = ()
    #: Whether no chain of working links joins the ends.
    is_cut: bool = False
    #: The budgets that some walk exceeds without a tie.
    overruns: tuple[Overrun, ...] = ()
    #: Whether no entry of the route must survive the scenario. A loss is then ``exempt``, and no budget applies.
    is_unbound: bool = False

    @property
    def arrives(self) -> bool:
        """Return whether the message is delivered, if the brokers break ties as momlint does."""
        return self.status in ("holds", "late", "in doubt")

    @property
    def choices(self) -> list[Walk]:
        """Return the path over each choice of uplinks. A route without a choice has none."""
        return [walk for walk in self.walks if walk.uplinks and not walk.is_tie]

    @property
    def ties(self) -> list[Walk]:
        """Return the equally short paths that lose the message or exceed a budget."""
        return [walk for walk in self.walks if walk.is_tie]

    @property
    def worst(self) -> Walk:
        """Return the path that shows the status best, without a tie. The answer must have a walk."""
        usual, choices = self.walks[0], self.choices
        for walk in (usual, *choices):
            if not walk.arrives:
                return walk
        if not (choices and self.overruns):
            return usual
        if self.overruns[0].key == "max_hops":
            return max(choices, key=lambda walk: len(walk.hops))
        return max(choices, key=lambda walk: walk.latency_ms)

    @property
    def stop(self) -> Stop | None:
        """Return why a message does not arrive, if it was sent."""
        return self.worst.stop if self.walks else None

    @property
    def measures(self) -> tuple[int, Fraction]:
        """Return the hops and the latency of the usual path, or the highest of all choices if the route is late."""
        walks = (self.choices if self.overruns else ()) or self.walks[:1]
        return max(len(walk.hops) for walk in walks), max(walk.latency_ms for walk in walks)


class Length(NamedTuple):
    """The latency or the hops of a longest route. If it `is_least`, a case that was not measured may be longer."""

    value: float
    budget: float
    unit: Literal["ms", "hops"]
    is_least: bool = False

    @property
    def load(self) -> float:
        """Return the share of the budget that the route uses."""
        if not self.budget:
            return math.inf if self.value else 1.0
        return self.value / self.budget


class Tally(NamedTuple):
    """The number of a requirement's routes with each status in one scenario, their longest, and the worst of them."""

    counts: Counter[Status]
    lengths: tuple[Length, ...]
    example: Route

    def doubting(self, *statuses: Status) -> Tally:
        """Count the routes with some statuses as in doubt."""
        counts = self.counts.copy()
        for status in statuses:
            counts["in doubt"] += counts.pop(status, 0)
        return self._replace(counts=+counts)


class WorstFailure(NamedTuple):
    """The tolerated failure that leaves the budgets of a requirement the least room, and the longest path in it."""

    failure: Failure
    lengths: tuple[Length, ...]
    walk: Walk


class StoppedStore(NamedTuple):
    """A store at a broker that refuses writes, unless it `is_out_of_reach` because it is down or cut off.

    If no path leads from a stream to its subscribers, `broker` is theirs.
    """

    broker: int
    name: str
    is_out_of_reach: bool = False


class Damage(NamedTuple):
    """The brokers that the violated routes of a scenario affect (see `damage_of`)."""

    #: The number of lost routes that have no path, and their ends on the smaller side of the cut.
    cut_routes: int = 0
    cut_off: tuple[int, ...] = ()
    #: Both ends of the other lost routes, and of the late ones.
    losing: tuple[int, ...] = ()
    late: tuple[int, ...] = ()
    #: The brokers that a forbidden message reaches.
    leaked_to: tuple[int, ...] = ()
    #: The failed brokers whose clients have no working failover target, and need one.
    stranded: tuple[int, ...] = ()
    #: The stores that stop a route. One that fails only for that reason loses no message, so its ends are not `losing`.
    stopped_stores: tuple[StoppedStore, ...] = ()
    #: The brokers whose subscribers get nothing because of such a store, or because their publishers are stranded.
    waiting: tuple[int, ...] = ()
    #: The keys of the requirements whose messages they wait for.
    awaited: tuple[str, ...] = ()
    #: The failover targets that lack the earlier messages of their new subscribers. Only a finding has them.
    empty_standbys: tuple[int, ...] = ()


class Answers(Protocol):
    """The answers about one topology."""

    def routes(self) -> Iterator[Route]:
        """Yield the routes that the topology requires or forbids."""
        ...

    def scenario(self, failed: Sequence[str] = (), colour: str | None = None) -> Scenario:
        """Return a declared scenario, or else the one in which some links, brokers and groups are down."""
        ...

    def declared(self) -> list[Scenario]:
        """Return the scenario of each declared colour."""
        ...

    def of(self, route: Route, scenario: Scenario) -> RouteAnswer:
        """Return what happens to a route in a scenario."""
        ...

    def witnessed(self, witness: Witness) -> Scenario | None:
        """Return the colour or the cut of a witness, or else normal operation. Return None if it has no answers."""
        ...

    def damage(self, scenario: Scenario, skipped: Container[str | None] = ()) -> Damage:
        """Sum up the violated routes of a scenario, except those of the entries with the `skipped` keys."""
        ...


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
