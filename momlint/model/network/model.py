"""The records of a message network. All are immutable, and each has its source location."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from types import MappingProxyType
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Span
from momlint.findings.verdict import Condition, Omission, Standing
from momlint.model.facts.backlogs import KEPT, UNSTATED, Durability
from momlint.model.facts.choices import Choice, ChoiceCause
from momlint.model.facts.forwarding import KindName
from momlint.model.facts.links import UNWIRED, Dialling, LinkSelector, Wiring
from momlint.model.facts.syntaxes import Syntax
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Feature, SizeLimit
from momlint.model.network.locations import At
from momlint.model.network.protocols import Protocol
from momlint.model.network.users import UserList
from momlint.source.node_names import NodeNaming


class NodeId(NamedTuple):
    """Identifies a node by `Broker.id` and `Node.key`."""

    broker: str
    key: str = ""


class Cause(NamedTuple):
    """A setting that lets a message pass or stops it. `reason` is a clause."""

    at: At
    reason: str


class Node(NamedTuple):
    """A space of topics: a broker, or its virtual host or account `key`. `hosts` are the names that it states."""

    key: str
    at: At
    hosts: frozenset[str] = frozenset()
    #: Whether a router forwards the messages of other routers.
    transit: bool = True
    #: The key of the node that this one belongs to, if it only models an internal step such as a divert.
    part_of: str | None = None
    #: Whether the broker only refers to the node, which is declared elsewhere.
    external: bool = False
    #: The first levels of the topics that no client can publish here, each with the setting that prevents it.
    reserved: tuple[tuple[str, Cause], ...] = ()
    #: The largest message that it takes, if a setting states that. A default does not count.
    size_limit: SizeLimit | None = None
    #: Its noun and deployed name, unless it is a broker.
    naming: NodeNaming | None = None


class Listener(NamedTuple):
    """A port on which a broker accepts connections. `protocols` is empty if it may be any of the product's."""

    port: int
    at: At
    protocols: frozenset[Protocol] = frozenset()
    #: The location of the bind address, if the port accepts only connections from the broker's own machine.
    loopback: At | None = None
    #: The host that it binds. It is empty for every interface, and None if the configuration does not state the port.
    bind: str | None = None
    #: The values of `Connection.service` that it serves. The set is empty if they are unknown.
    services: frozenset[str] = frozenset()
    uses_tls: bool | None = None
    requires_certificate: bool | None = None
    #: These replace the `users` and the `features` of the whole broker.
    users: UserList | None = None
    features: Mapping[str, Feature] = {}
    #: The address to which it sends its clients, if it does so. They use the listener of this `name` on each member.
    #: An empty host stands for the broker's own host name. An empty text means that the listener is not advertised.
    advertised: Address | None = None
    name: str = ""
    #: Each SASL mechanism with its own users, if any. The mapping is empty without SASL, and None if that is unknown.
    mechanisms: Mapping[str, UserList | None] | None = None
    #: The settings that choose its security protocol and its mechanisms, if they are not at `at`.
    protocol_at: At | None = None
    mechanisms_at: At | None = None


DestinationKind: TypeAlias = Literal["topic", "queue", "stream"]


class Destination(NamedTuple):
    """A named place for messages. The consumers of a queue compete, and those of a topic or stream each get a copy."""

    node: NodeId
    name: str
    kind: DestinationKind
    at: At


class Filter(NamedTuple):
    """Selects the topics that match `pattern`, removes the prefix `strip` and adds the prefix `add`.

    If `denied`, the route blocks these topics. If `to` is set, it publishes all of them as that one topic, which is
    written in `to_syntax` or else in the route's syntax. A route applies its first matching filter.
    """

    pattern: str
    strip: str
    add: str
    at: At
    denied: bool = False
    to: str = ""
    to_syntax: Syntax | None = None
    #: Limits the durability of the route for these topics.
    durability: Durability = KEPT
    #: Whether the filter is a shared subscription, whose members get one copy between them.
    is_shared: bool = False
    #: Whether the product adds the filter without a setting. The comparison with a design skips its topics.
    is_built_in: bool = False
    #: Whether its topics are published straight to a step inside the broker, such as the queue that a shovel reads.
    is_inner: bool = False
    #: The file and span of the binding that selects its topics, which may belong to another broker than the route.
    binding: tuple[str, Span] | None = None

    def prefixed(self, prefix: str) -> Filter:
        """Return the filter with `prefix` in front of the topics that it forwards."""
        if self.denied:
            return self
        return self._replace(to=prefix + self.to) if self.to else self._replace(add=prefix + self.add)


class AnyOf(NamedTuple):
    """The nodes of which a connection reaches any one, and the setting that leaves this open."""

    nodes: tuple[NodeId, ...]
    cause: ChoiceCause


class End(NamedTuple):
    """One end of a route: the node `key` of the broker with the id `broker`.

    If `broker` is empty, the end is at the first of `addresses`, and the others are standby addresses. Without
    addresses, a local end is at the route's own broker, and a remote end leads nowhere.

    An end with a `protocol` is a client of the destination `name`. The broker at that end decides which topics the name
    stands for (see `momlint.model.network.linking`).
    """

    broker: str = ""
    key: str = ""
    addresses: tuple[Address, ...] = ()
    #: The nodes that the route fails over to, in order.
    standby: tuple[NodeId, ...] = ()
    protocol: Protocol | None = None
    name: str = ""
    #: Identifies an external broker, if different addresses can mean the same one.
    external_id: tuple[object, ...] = ()
    #: Whether `name` is only the start of a producer's topics.
    is_prefix: bool = False
    #: The client's user name. It is empty without a login, and None if it is unknown.
    user: str | None = None
    #: The choices among this end and its standby nodes. With None, each address that replicas share gives one.
    any_of: tuple[AnyOf, ...] | None = None
    #: Whether the route leaves a standby once its first address works again, if that is known, and the setting for it.
    returns: bool | None = None
    returns_at: At | None = None
    #: Whether the product has a setting for `returns`.
    can_return: bool = True
    #: Set if the end is in a hub cluster.
    dialling: Dialling | None = None


HERE: Final = End()
#: Some settings that each connect two brokers, by the id of the broker that has them.
Cut: TypeAlias = tuple[tuple[str, At], ...]


class Ruling(NamedTuple):
    """The effect of a setting on one condition of a `Passage`."""

    condition: Condition
    standing: Standing
    cause: Cause


class Passage(NamedTuple):
    """How a route selects messages by their content. Only the product's `ContentSelection` reads `selector`."""

    selector: object
    #: The location of its filter, if it has one.
    filter: At | None = None
    #: The conditions that do not depend on the message, in their order. A managed service neither connects nor logs in.
    rulings: tuple[Ruling, ...] = ()
    #: ``faulty`` and ``unknown`` routes have a finding. An ``unchecked`` one ends outside the deployment.
    status: Literal["proved", "faulty", "unknown", "unchecked"] = "proved"
    #: Whether it carries only the messages that could not be delivered.
    is_fallback: bool = False
    #: Whether an unknown value decides if it exists. Its `status` is what holds if it does.
    is_optional: bool = False
    #: Why it is ``unknown`` or ``unchecked``.
    omission: Omission | None = None
    #: Whether the input declares both its ends.
    is_internal: bool = False
    #: What its `status` assumes besides the assumption of the product's `ContentSelection`.
    assumptions: tuple[str, ...] = ()
    #: The keys of its filter whose values are written elsewhere, such as in a variable, each with that location.
    outside_values: tuple[tuple[str, At], ...] = ()

    @property
    def is_certain(self) -> bool:
        """Return whether a message that passes the filter and meets no refusal is known to cross."""
        is_assumed = any(ruling.standing is Standing.ASSUMED for ruling in self.rulings)
        is_doubted = self.status == "unknown" or (self.status == "faulty" and is_assumed)
        return not is_doubted and not self.is_optional

    @property
    def refusal(self) -> Ruling | None:
        """Return the first ruling that stops all messages."""
        return next((ruling for ruling in self.rulings if ruling.standing is Standing.BROKEN), None)


class Route(NamedTuple):
    """One direction in which messages move. They go from `local` to `remote` if `outward`.

    `id` is unique within the broker that declares the route. Either end may be at another broker.
    """

    id: str
    at: At
    outward: bool
    filters: tuple[Filter, ...]
    remote: End
    local: End = HERE
    #: Whether the configuration sets no filter.
    unfiltered: bool = False
    #: Overrides the topic syntax of the broker's family.
    syntax: Syntax | None = None
    #: The filters that certainly pass, if unevaluated access control or a condition may block the others.
    certain: tuple[Filter, ...] | None = None
    #: Whether the access control at both ends of a mirror's flow is known, and grants all that the flow needs.
    is_permitted: bool = False
    #: Whether the route publishes like a client, so that it can also lead back to the node that it starts at.
    republishes: bool = False
    #: Whether each node of a cluster, or each replica of a client, carries its own copy of a message.
    per_replica: bool = False
    #: The conditions under which the route delivers all that its filters match. `momlint.report.claims` words them.
    assumes: tuple[str, ...] = ()
    #: Set if the route stands for a chain of other connections. It cannot work if a whole cut is faulty.
    cuts: tuple[Cut, ...] = ()
    #: Whether it is a short cut for a path of several links, so that no connection joins its ends.
    is_shortcut: bool = False
    #: The ``kind`` that a design gives the connection. See `momlint.model.facts.forwarding`.
    kind: KindName | None = None
    #: The cost of a link between routers. Such a link carries all messages in both directions.
    cost: int = 1
    #: What happens to the messages that are published while the route is down.
    durability: Durability = UNSTATED
    #: Replaces `filters` in a family that routes by content.
    passage: Passage | None = None
    #: Set if the route competes for messages, or gets them only under a condition. See `momlint.model.network.choices`.
    choice: Choice | None = None
    #: The setting to blame for a topic that no filter matches, if it is not at the link.
    selector: LinkSelector | None = None
    #: The largest message that the link itself carries, also by default.
    size_limit: SizeLimit | None = None
    #: The facts about a link of a cluster. Lowering adds those of its ends.
    wiring: Wiring = UNWIRED

    # Loop prevention.
    #: The split-horizon group. It is unique within the broker or, with `global_connection`, the network.
    connection: str | None = None
    global_connection: bool = False
    #: Whether the receiver may send a message back over the connection.
    echoes: bool = False
    #: The instruction that stops those echoes, if the receiver has a setting for that.
    echo_remedy: str = ""
    #: Whether the route is exempt from loop prevention. `forgets` also resets hop counts and visited lists.
    unguarded: bool = False
    forgets: bool = False
    #: The hop limit, and the name of the counter that it applies to.
    max_hops: int | None = None
    counter: str | None = None
    #: The greatest distance to a subscription, and whether each subscription gets its own copy.
    demand_hops: int | None = None
    per_subscription: bool = False
    #: Whether the route forwards without demand, because it keeps a subscription on behalf of its target.
    is_static: bool = False
    #: Whether the receiver gives its subscribers and its routes only the first copy of a message.
    deduplicated: bool = False
    #: The clause that names the assumed version, if the loop prevention depends on it.
    assumption: str = ""

    # Facts for fixes; see `momlint.model.facts.links`.
    #: The name that the routes of one bridge share. The default is `id`.
    bridge: str = ""
    #: Locates the whole bridge, if `at` locates only one direction.
    extent: At | None = None
    #: Whether `extent` holds all the settings that affect the route.
    is_self_contained: bool = False
    guarantees: frozenset[str] = frozenset()
    #: The QoS level of the filter at each location.
    qos: Mapping[At, int] = MappingProxyType({})
    unmodelled: str = ""
    settings: str = ""
    removable: bool = True

    @property
    def source(self) -> End:
        """Return the end that messages leave."""
        return self.local if self.outward else self.remote

    @property
    def target(self) -> End:
        """Return the end that messages reach."""
        return self.remote if self.outward else self.local

    def addresses(self) -> Iterator[Address]:
        """Yield the addresses of both ends."""
        yield from self.local.addresses
        yield from self.remote.addresses

    def may_block(self, certain: tuple[Filter, ...] = ()) -> Route:
        """Return the route with the record that all its filters except `certain` may be blocked."""
        return self._replace(certain=tuple(kept for kept in certain if self.certain is None or kept in self.certain))


class Client(NamedTuple):
    """An application that subscribes to `pattern` at the node `key`, as far as the configuration shows."""

    key: str
    pattern: str
    at: At


class ClientId(NamedTuple):
    """The client id of a connection to `address`. `effect` describes a clash, and `advice` is the advice for it."""

    name: str
    explicit: bool
    address: Address
    at: At
    effect: str = phrase("knock-each-other-out")
    advice: str = "give each connection a `remote_clientid` of its own"
    #: Whether the id is a user name. Findings omit it, because it may be a token.
    is_user_name: bool = False
