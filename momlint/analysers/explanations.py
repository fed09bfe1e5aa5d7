"""Defines what the analysers add to `momlint.analysers.answers` when a command asks about one message.

Only `Sharing` concerns routed topologies. In a bridged one, a message has many copies, and its ends may be clients.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

from momlint.model.facts.grants import first_broken

if TYPE_CHECKING:
    from momlint.analysers.answers import Hop, RouteAnswer, Stop, Walk
    from momlint.findings import Place
    from momlint.findings.change_records import TopicDescription
    from momlint.model.facts.clients import ClientCondition, ClientHop, ClientName
    from momlint.model.facts.stores import Location
    from momlint.model.topology.resolved import Topic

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
