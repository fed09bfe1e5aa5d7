"""Adds the required clients to a topology as end nodes, so that the engines follow a message from client to client.

A publisher's node has one link to its broker, and a subscriber's node has one link from its broker. So an end node
forwards nothing and closes no loop. The nodes are added after the failures of a scenario, so they never fail. Brokers
and arcs keep their numbers, and clients with equal links share a node.

`ClientLinks` describes each connection as such a link, with filters, a choice and a durability. The filters are the
rights of the client's user. A link is closed if the client cannot connect, or misspells the topic. Subscribers that
share a group or a queue are the alternatives of one choice.

The rights are `Filters`: a list of (filter, denies) pairs, of which the first match applies. A set of topics is a
`Constrained`: it matches all its ``inside`` filters and no ``outside`` filter.

A right is not a use, so `ClientNames` also compares the names in a client's settings with its requirement. A client
that may write ``orders.*`` but names only ``orders.v2`` probably does not write ``orders.v1``. A client that names
nothing in that direction may have the name in its code.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import replace
from enum import Enum, auto
from functools import cached_property
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_slip
from momlint.model.bridged.filters import Language, Tokens, unshared
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, overlap, prefix_of
from momlint.model.bridged.network import Arc, BridgedNetwork, BrokerGuard
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, beginning, whole
from momlint.model.facts.backlogs import KEPT, Durability
from momlint.model.facts.choices import Choice
from momlint.model.facts.clients import ClientCondition, ClientHop, ClientName, Filters, NameKind, obstacles
from momlint.model.facts.stores import Location
from momlint.model.facts.syntaxes import has_wildcards
from momlint.model.topology.resolved import Broker, Link, Topic
from momlint.model.topology.resolved_clients import ClientEnd

_FORWARDS_NOTHING: Final = BrokerGuard("none", passes_on=False)


class LinkFault(NamedTuple):
    """Why a client's link loses messages. `why` continues "the client X". `rival` locates another client's setting."""

    why: str
    help: str
    location: Location | None
    rival: Location | None = None


class ClientLink(NamedTuple):
    """The link of a client for one requirement. `filters` of None pass every topic.

    `fault` is set if the link is closed or is part of a choice.
    """

    filters: Filters | None
    fault: LinkFault | None = None
    choice: Choice | None = None
    durability: Durability = KEPT


class EndNode(NamedTuple):
    """A client of one requirement, with the numbers of its `node` and of the `arc` of its `link`."""

    client: ClientEnd
    link: ClientLink
    node: int
    arc: int


class EndToEnd(NamedTuple):
    """A requirement between end nodes, and the same requirement `between_brokers`.

    The subscribers of both are in the same order, and `subscribers` has the end node at each position that has one. The
    broker of a publishing client stays a publisher, so that a closed link hides no fault behind it.
    """

    requirement: Requirement
    between_brokers: Requirement
    publishers: Sequence[EndNode]
    subscribers: dict[int, EndNode]

    def connected(self, between_brokers: Callable[[str, int], int]) -> Callable[[str, int], int]:
        """Extend to the end nodes a function that returns the bit set of publishers which must reach a broker."""
        stated = self.between_brokers.subscribers
        brokers = {end.node: stated[position].broker for position, end in self.subscribers.items()}
        origins = {end.node: end.client.broker for end in self.publishers}

        def required(key: str, node: int) -> int:
            broker = brokers.get(node, node)
            sources = between_brokers(key, broker) | 1 << broker
            return sources | sum(1 << origin for origin, home in origins.items() if sources >> home & 1)

        return required


class EndNodes:
    """The topology `net` with the end nodes of some requirements, and their `routes` by key. Raises `TooLarge`.

    `nodes` has the first client of each end node, in the order of the new arcs.
    """

    def __init__(self, net: BridgedNetwork, requirements: Sequence[Requirement]) -> None:
        self._original = net
        self._links = ClientLinks(net)
        self._numbers: dict[Hashable, int] = {}
        self._arcs: list[Arc] = []
        self.nodes: list[EndNode] = []
        self.routes = {entry.topic.name: self._end_to_end(entry) for entry in requirements if entry.has_clients}
        self.net = self._extended() if self.nodes else net

    def lowered(self, requirement: Requirement) -> Requirement:
        """Return the delivery that a requirement asks for, between the nodes of `net`."""
        routes = self.routes.get(requirement.topic.name)
        return requirement if routes is None else routes.requirement

    def at(self, node: int) -> EndNode | None:
        """Return the first client at a node, or None if the node is a broker."""
        position = node - len(self._original.outs)
        return self.nodes[position] if position >= 0 else None

    def _end_to_end(self, stated: Requirement) -> EndToEnd:
        requirement = stated.with_picks()
        publishers = [self._attach(requirement.topic, client, client.broker) for client in requirement.writers]
        subscribers, moved = {}, [*requirement.subscribers]
        for position, subscriber in enumerate(requirement.subscribers):
            if subscriber.client is not None:
                subscribers[position] = self._attach(requirement.topic, subscriber.client, subscriber.broker)
                moved[position] = subscriber._replace(broker=subscribers[position].node)
        origins = dict.fromkeys((*requirement.publishers, *(end.node for end in publishers)))
        lowered = Requirement(requirement.topic, tuple(origins), tuple(moved), never=())
        return EndToEnd(lowered, requirement, publishers, subscribers)

    def _attach(self, topic: Topic, client: ClientEnd, broker: int) -> EndNode:
        net, link = self._original, self._links.of(topic, client)
        if link.filters:
            link = link._replace(filters=self._relevant(link.filters, self._links.names.required(topic, client)))
        key = broker, client.role, link.filters, link.choice, link.durability
        position = self._numbers.setdefault(key, len(self.nodes))
        end = EndNode(client, link, len(net.outs) + position, len(net.arcs) + position)
        if position == len(self.nodes):
            self._arcs.append(self._arc(end, broker, len(net.topology.links) + position))
            self.nodes.append(end)
        return end

    def _relevant(self, filters: Filters, required: Constraint) -> Filters | None:
        """Return fewer filters that treat the required topics alike, so that more clients share a node."""
        pattern_of, prefix = self._original.language.filter, beginning(required)
        near = tuple((text, denies) for text, denies in filters if overlap(prefix_of(pattern_of(text)), prefix))
        passes_all = any(not denies and pattern_of(text) == required.pattern for text, denies in near[:1])
        return None if passes_all else near

    def _arc(self, end: EndNode, broker: int, link: int) -> Arc:
        place, filters, language = end.client.place, end.link.filters, self._original.language
        everything = ArcFilter(pattern=None, strip=(), add=(), deny=False, place=place, given=None)
        entries = [everything._replace(pattern=language.filter(text), deny=denies) for text, denies in filters or ()]
        tail, head = (end.node, broker) if end.client.role == "publishers" else (broker, end.node)
        return Arc(
            link=link,
            tail=tail,
            head=head,
            entries=(everything,) if filters is None else tuple(entries),
            connection=f"link {link}",
            max_hops=None,
            echoes=False,
            place=place,
            unguarded=True,
            choice=end.link.choice,
            is_client=True,
        )

    def _extended(self) -> BridgedNetwork:
        net = self._original
        brokers, links = [*net.topology.brokers], [*net.topology.links]
        leaving: dict[int, list[int]] = {}
        for end, arc in zip(self.nodes, self._arcs, strict=True):
            name, broker = f"client {end.client.name}", min(arc.tail, arc.head)
            brokers.append(Broker(name, arc.place, prefix=brokers[broker].prefix, part_of=net.owners[broker]))
            links.append(Link(name, arc.place, arc.tail, arc.head, one_way=True, unguarded=True, choice=arc.choice))
            leaving.setdefault(arc.tail, []).append(end.arc)
        outs = [*net.outs, *[()] * len(self.nodes)]
        for tail, numbers in leaving.items():
            outs[tail] = (*outs[tail], *numbers)
        return replace(
            net,
            topology=replace(net.topology, brokers=brokers, links=links),
            arcs=(*net.arcs, *self._arcs),
            outs=tuple(outs),
            guards=net.guards + (_FORWARDS_NOTHING,) * len(self.nodes),
            identity=net.identity + (None,) * len(self.nodes),
            has_choices=net.has_choices or any(arc.choice for arc in self._arcs),
        )


def permitted_sets(language: Language, filters: Filters) -> list[Constrained]:
    """Return a set of topics for each filter that allows, without the topics that an earlier filter denies."""
    denials: list[Constraint] = []
    index = PrefixIndex()
    permitted = []
    for text, denies in filters:
        constraint = whole(language.filter(text))
        if denies:
            index.add(beginning(constraint), len(denials))
            denials.append(constraint)
        else:
            earlier = tuple(denials[number] for number in index.along(beginning(constraint)))
            permitted.append(Constrained((constraint,), earlier))
    return permitted


class TopicRights:
    """Answers questions about `ClientHop.readable` and `ClientHop.writable`.

    The answer is None if the filters are unknown. The methods raise `TooLarge`.
    """

    def __init__(self, sets: TopicSets) -> None:
        self._sets = sets
        # The key is the identity of the filters, because hashing thousands of them for each question is too slow.
        self._indices: dict[int, tuple[Filters, list[Constrained], PrefixIndex]] = {}

    def allows_topic(self, filters: Filters | None, topic: Tokens) -> bool | None:
        """Return whether the filters allow one topic."""
        if filters is None:
            return None
        return any(self._sets.contains(permitted, topic) for permitted in self._near(filters, topic))

    def allows(self, filters: Filters | None, topics: Constrained) -> bool | None:
        """Return whether the filters allow every topic of a set."""
        if filters is None:
            return None
        return not self.refused(filters, topics)

    def permitted(self, filters: Filters, topics: Constrained) -> list[Constrained]:
        """Return the parts of a set that the filters allow. No part is empty, but parts may overlap."""
        parts = (
            Constrained((*topics.inside, *inside), (*topics.outside, *outside))
            for inside, outside in self._near(filters, _prefix(topics))
        )
        return [part for part in parts if self._sets.example(part) is not None]

    def refused(self, filters: Filters, topics: Constrained) -> list[Constrained]:
        """Return the parts of a set that the filters do not allow. No part is empty, but parts may overlap."""
        near = self._near(filters, _prefix(topics))
        unmatched = Constrained(topics.inside, (*topics.outside, *(permitted.inside[0] for permitted in near)))
        # A topic is refused if no filter allows it, or if a denial matches it before any filter that allows it.
        parts = [unmatched]
        for denial in dict.fromkeys(denial for permitted in near for denial in permitted.outside):
            earlier = (permitted.inside[0] for permitted in near if denial not in permitted.outside)
            parts.append(Constrained((*topics.inside, denial), (*topics.outside, *earlier)))
        return [part for part in parts if self._sets.example(part) is not None]

    def difference(self, first: Filters, second: Filters) -> list[Constrained]:
        """Return the topics that only the `first` filters allow, as parts that are not empty but may overlap.

        A part is inside the filter that allows it, and then inside the denial of `second` that refuses it, if any.
        """
        unchanged = set(permitted_sets(self._sets.language, second))
        changed = (topics for topics in permitted_sets(self._sets.language, first) if topics not in unchanged)
        return [part for topics in changed for part in self.refused(second, topics)]

    def _near(self, filters: Filters, prefix: Tokens) -> list[Constrained]:
        """Return the permitted sets that may contain a topic with this prefix."""
        if id(filters) not in self._indices:
            permitted = permitted_sets(self._sets.language, filters)
            self._indices[id(filters)] = filters, permitted, PrefixIndex(map(_prefix, permitted))
        _, permitted, index = self._indices[id(filters)]
        return [permitted[number] for number in index.along(prefix)]


def _prefix(topics: Constrained) -> Tokens:
    return max(map(beginning, topics.inside), key=len, default=())


class Share(NamedTuple):
    """A group or queue whose consumers each get only some of its messages."""

    #: The broker, or the first of the servers that have the same groups.
    broker: int
    noun: str
    name: str


class ClientLinks:
    """The links of one topology's required clients. The methods raise `TooLarge`."""

    def __init__(self, net: BridgedNetwork) -> None:
        self.names = ClientNames(net)
        self._net = net
        self._consumers: dict[str, dict[Share, dict[str, Location]]] = {}

    def of(self, topic: Topic, end: ClientEnd) -> ClientLink:
        """Return the link of a publisher or subscriber of an entry."""
        use = self.names.use(topic, end)
        if fault := _refusal(end) or _misspelling(end, use) or self._clash(topic, end):
            return ClientLink((), fault)
        durability = self._durability(end) if topic.durable else KEPT
        if end.role == "publishers":
            return ClientLink(end.hop.writable, durability=durability)
        # The right to read a queue covers all its topics.
        link = ClientLink(None if end.queue else end.hop.readable, durability=durability)
        for share, location in self.shares(end, use):
            consumers = self._consumers_of(topic).get(share, {})
            if rival := next((name for name in consumers if name != end.name), None):
                why = phrase("client-competes", noun=share.noun, name=share.name, other=rival)
                fault = LinkFault(why, f"give each subscriber its own {share.noun}", location, consumers[rival])
                # The choice is optional, because the other consumer may be at another server.
                return link._replace(fault=fault, choice=Choice(f"{share.noun} {share.name}", end.name, optional=True))
        return link

    def shares(self, end: ClientEnd, use: NameUse) -> Iterator[tuple[Share, Location]]:
        """Yield the consumer group or shared queue that a subscriber's settings name, with its location."""
        hop, broker = end.hop, min((end.broker, *end.peers))
        if prefix := hop.protocol_facts.share_prefix:
            noun = "shared subscription"
            names = use.names if use.naming is Naming.REQUIRED else ()
            if not all((name.name or "").startswith(prefix) for name in names):
                return
        elif hop.protocol_facts.has_exchanges and end.queue:
            yield Share(broker, "queue", end.queue), use.names[0].location if use.names else hop.location
            return
        else:
            noun = "queue" if hop.protocol_facts.has_exchanges else "group"
            names = [name for name in hop.names if name.kind == noun and name.likely_direction != "writes"]
        if len(names) == 1 and names[0].name:
            yield Share(broker, noun, names[0].name), names[0].location

    def _consumers_of(self, topic: Topic) -> dict[Share, dict[str, Location]]:
        if topic.name not in self._consumers:
            consumers = self._consumers[topic.name] = defaultdict(dict)
            for end in topic.clients_in("subscribers"):
                for share, location in self.shares(end, self.names.use(topic, end)):
                    consumers[share][end.name] = location
        return self._consumers[topic.name]

    def _clash(self, topic: Topic, end: ClientEnd) -> LinkFault | None:
        """Return the fault of a client id that another client has too. The broker then closes the older connection."""
        hop = end.hop
        if not hop.client_id:
            return None
        for other in self._by_client_id.get((hop.node, hop.client_id), ()):
            # A service that only shares a file of variables with the client may never connect.
            connects = other.client_id_at != hop.client_id_at or any(own.hop is other for own in topic.clients)
            if other.client != hop.client and connects:
                why = phrase("client-id-clashes", other=other.client)
                return LinkFault(why, "give each client its own id", hop.client_id_at, other.client_id_at)
        return None

    @cached_property
    def _by_client_id(self) -> dict[tuple[str, str], list[ClientHop]]:
        hops = defaultdict(list)
        for hop in self._net.topology.client_hops:
            if hop.client_id and not obstacles(hop, "writes"):
                hops[hop.node, hop.client_id].append(hop)
        return hops

    def _durability(self, end: ClientEnd) -> Durability:
        """Return the first option that loses messages. The verdict assumes that the unstated ones keep them."""
        for option in end.hop.options:
            applies = option.direction == end.direction and (not option.needs_replicas or self._has_replicas(end))
            if applies and not option.needs_failover and option.durability.state != "kept":
                return option.durability
        return KEPT

    def _has_replicas(self, end: ClientEnd) -> bool:
        clusters = (cluster for cluster in self._net.topology.clusters if end.hop.node in cluster.nodes)
        return all(len(cluster.members) > 1 or not cluster.is_size_known for cluster in clusters)


def _refusal(end: ClientEnd) -> LinkFault | None:
    """Return the fault that stops a client for every topic, or None."""
    hop = end.hop
    if hop.is_observer:
        return LinkFault(phrase("client-only-observes"), "name the workload that it scales", None)
    if broken := obstacles(hop, end.direction):
        return _broken_condition(hop, broken[0])
    if end.lacks_address:
        why = phrase("client-lacks-standby", broker=hop.node)
        return LinkFault(why, "add the address of the broker that takes over to the client's addresses", hop.location)
    if end.may_read is False:
        why = phrase("client-may-not-read-queue", queue=end.queue, broker=hop.node)
        return LinkFault(why, f"let its user read `{end.queue}`", hop.grants_at or hop.location)
    return None


def _broken_condition(hop: ClientHop, condition: ClientCondition) -> LinkFault:
    problem = condition.fault
    if problem is not None and problem.file is not None:
        return LinkFault(phrase("client-is-stopped", why=problem.message), problem.help, (problem.file, problem.span))
    help_ = "correct the client's settings, or the rights of its user"
    return LinkFault(phrase("client-is-stopped", why=condition.reason), help_, condition.location or hop.location)


def _misspelling(end: ClientEnd, use: NameUse) -> LinkFault | None:
    if use.naming is not Naming.NEAR_MISS:
        return None
    (name,) = use.names
    if end.role == "publishers":
        why = phrase("client-writes-near-miss", kind=name.kind, name=name.name, meant=use.meant)
    else:
        why = phrase("client-reads-near-miss", kind=name.kind, name=name.name, meant=use.meant)
    return LinkFault(why, f"change the name to `{use.meant}`", name.location)


class Naming(Enum):
    """Which topics a client's settings name: the required ones, none, only others, or a misspelling."""

    REQUIRED = auto()
    NOTHING = auto()
    ONLY_OTHERS = auto()
    NEAR_MISS = auto()


class NameUse(NamedTuple):
    """The result of the comparison, and the `names` that decide it. A near miss misspells `meant`."""

    naming: Naming
    names: Sequence[ClientName] = ()
    meant: str = ""


class ClientNames:
    """The names of one topology's clients. The methods raise `TooLarge`."""

    def __init__(self, net: BridgedNetwork) -> None:
        self.sets = TopicSets(net.language)
        self._net = net

    def use(self, topic: Topic, end: ClientEnd) -> NameUse:
        """Return whether a publisher or subscriber names the topics of an entry, or the queue that gets them."""
        facts = end.hop.protocol_facts
        if facts.has_exchanges and end.queue:
            return self._compared(end, "queue", end.queue, lambda name: name == end.queue)
        # A stream is read by its own name, and an AMQP or JMS broker renames the topics of MQTT clients.
        if end.queue or self._net.topology.syntax in facts.renamed_in:
            return NameUse(Naming.NOTHING)
        queues = self._candidates(end, "queue")
        if facts.has_exchanges and self._candidates(end, "topic"):
            return self._with_address(filter_at(topic, end), end)
        if queues and all(queue.near_miss for queue in queues) and end.role == "subscribers":
            return NameUse(Naming.NEAR_MISS, queues[:1], queues[0].near_miss)

        def overlaps(name: str) -> bool:
            if not facts.has_exchanges and end.hop.mount + name == filter_at(topic, end):
                return True
            both = Constrained((self.required(topic, end), self.selected_by(end, name)), ())
            return self.sets.example(both) is not None

        use = self._compared(end, "exchange" if facts.has_exchanges else "topic", filter_at(topic, end), overlaps)
        if use.naming is Naming.REQUIRED and end.role == "publishers" and end.hop.routing_keys:
            return self._with_routing_key(topic, end, use, has_queue=bool(queues))
        # A client can reach a queue without the exchanges that it names.
        return NameUse(Naming.NOTHING) if queues and use.naming is Naming.ONLY_OTHERS else use

    def _with_address(self, required: str, end: ClientEnd) -> NameUse:
        """Compare addresses of AMQP 1.0. Each product has its own forms, such as ``/queues/a`` and ``a::b``."""
        are_plain = all({*":/"}.isdisjoint(name.name or "") for name in self._candidates(end, "topic"))
        if not are_plain or has_wildcards(required, self._net.topology.syntax):
            return NameUse(Naming.NOTHING)
        return self._compared(end, "topic", required, lambda name: f".{required}".endswith(f".{name}"))

    def _with_routing_key(self, topic: Topic, end: ClientEnd, use: NameUse, *, has_queue: bool) -> NameUse:
        """Compare the keys of a publisher that names the required exchange."""
        exchange, keys = use.names[0].name, end.hop.routing_keys
        for key in keys:
            published = whole(self._net.language.filter(f"{exchange}.{key.name}", "amqp"))
            if self.sets.example(Constrained((self.required(topic, end), published), ())) is not None:
                return use
        meant = topic.filter.removeprefix(f"{exchange}.")
        for key in keys:
            if key.is_missing and not has_wildcards(meant, "amqp") and is_slip(key.name or "", meant):
                return NameUse(Naming.NEAR_MISS, [key], meant)
        # A client may bind its own queue with the key.
        return use if has_queue and not any(key.direction for key in keys) else NameUse(Naming.ONLY_OTHERS, keys)

    def required(self, topic: Topic, end: ClientEnd) -> Constraint:
        """Return the required topics, as they are called at a client's broker."""
        text = self._net.topology.brokers[end.broker].prefix + filter_at(topic, end)
        return whole(self._net.language.filter(text))

    def selected_by(self, end: ClientEnd, name: str) -> Constraint:
        """Return the topics that a client selects with a topic or filter, or with an exchange if it uses AMQP."""
        language, protocol, facts = self._net.language, end.hop.protocol, end.hop.protocol_facts
        if facts.has_exchanges:
            return whole(language.filter(f"{name}.#", "amqp"))
        text = self._net.topology.brokers[end.broker].prefix + end.hop.mount + unshared(name, protocol)
        return whole(language.topic(text) if facts.names_stores else language.filter(text, protocol))

    def _compared(self, end: ClientEnd, kind: NameKind, written: str, fits: Callable[[str], bool]) -> NameUse:
        """Compare the names of one kind with the required one, which the entry spells as `written`."""
        names = self._candidates(end, kind)
        if fitting := [name for name in names if name.name and fits(name.name)]:
            return NameUse(Naming.REQUIRED, fitting)
        if any(name.name is None for name in names):
            return NameUse(Naming.NOTHING)
        for name in names:
            if name.near_miss and fits(name.near_miss):
                return NameUse(Naming.NEAR_MISS, [name], name.near_miss)
            if self._misspells(end, name, written):
                return NameUse(Naming.NEAR_MISS, [name], written)
        # A key such as `KAFKA_TOPICS` shows no direction, but the user's rights or another entry may.
        required_elsewhere = self._required_filters[end.name, end.role]
        settings = {name.location for name in names if name.likely_direction or name.name in required_elsewhere}
        others = [name for name in names if name.location in settings]
        return NameUse(Naming.ONLY_OTHERS, others) if others else NameUse(Naming.NOTHING)

    def _candidates(self, end: ClientEnd, kind: NameKind) -> list[ClientName]:
        return [name for name in end.hop.names if name.kind == kind and name.likely_direction in ("", end.direction)]

    def _misspells(self, end: ClientEnd, name: ClientName, written: str) -> bool:
        """Return whether a name is a typo for `written`, and no other client, store or entry uses it."""
        text, syntax = name.name or "", self._net.topology.syntax
        if name.declared_at or has_wildcards(text, syntax) != has_wildcards(written, syntax):
            return False
        return is_slip(text, written) and self._users[text] == {end.name}

    @cached_property
    def _users(self) -> dict[str | None, set[str | None]]:
        """Return the clients that use each name. None stands for a store or an entry with that name."""
        topology = self._net.topology
        users: dict[str | None, set[str | None]] = defaultdict(set)
        for hop in topology.client_hops:
            for name in hop.names:
                users[name.name].add(hop.client)
        stores = (store.name for cluster in topology.clusters for store in cluster.stores)
        for text in (*stores, *(topic.filter for topic in topology.topics)):
            users[text].add(None)
        return users

    @cached_property
    def _required_filters(self) -> dict[tuple[str, str], set[str]]:
        """Return the filters of the entries that list each client in each role."""
        filters = defaultdict(set)
        for topic in self._net.topology.topics:
            for end in topic.clients:
                filters[end.name, str(end.role)].add(filter_at(topic, end))
        return filters


def filter_at(topic: Topic, end: ClientEnd) -> str:
    """Return the filter of an entry at one of its ends."""
    return topic.arrives_as or topic.filter if end.role == "subscribers" else topic.filter
