"""Finds the edges and leaves of a fleet, and those that are interchangeable. The reductions skip or sample them.

An *edge* forwards nothing that it receives. A *leaf* is an edge in every failure, and exchanges each topic with at most
one neighbour. No message between other brokers depends on a leaf.

The *role* of an edge lists its settings and those of its arcs, without the names that only it uses. Edges with one role
are *twins*. For example, two shops with the same link to one hub are twins: swapping them changes nothing. Every
setting counts, unless this module lists it with the reason for omitting it (see `momlint.model.bridged.traits`).

`TwinEdges` groups the edges by *kind*: swapping two of one kind changes no link, standby or requirement. For example,
500 shops with the same link and the same topics are one kind. The search for failures and the exports then let one shop
stand for the others.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import cached_property
from itertools import chain, product
from typing import NamedTuple, TypeAlias, TypeVar

from momlint.model.bridged.families import (
    Channel,
    arrival_group,
    departure_group,
    is_tree_edge,
    may_follow,
    topic_channels,
)
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.link_filters import ArcFilter, prefix_after, prefix_of
from momlint.model.bridged.network import Arc, BridgedNetwork, processing_time
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.traits import IRRELEVANT_OF_BROKERS, IRRELEVANT_OF_LINKS, all_fields_except
from momlint.model.facts.choices import Choice
from momlint.model.topology.resolved import Broker, Link

#: With more requirements that have ``never``, comparing two edges would cost too much.
_MAX_FORBIDDING = 64

#: A broker with more arcs than this counts as no edge, because the test compares its arcs in pairs.
_MAX_ARCS = 16
#: If more filters of a link may give a topic its name, twins must agree in the whole list.
_MAX_PREFIXES = 16
_Key = TypeVar("_Key", bound=Hashable)
#: Returns the filters of an arc that matter for a question.
Relevant: TypeAlias = Callable[[Arc], Iterable[ArcFilter]]

_NAME = "it is a name or a location"
_RENUMBERED = "each comparison has it, with numbers in place of the names that only one leaf uses"
_TIME = "it counts only for a latency budget, whose comparisons add it"

_of_arc = all_fields_except(
    Arc,
    {
        _NAME: ("place",),
        _RENUMBERED: ("link", "tail", "head", "connection", "choice", "entries"),
        _TIME: ("latency_ms",),
        "it decides when the arc fails, and a scenario compares the arcs that have failed": ("own_wire", "needs"),
    },
)
_of_link = all_fields_except(
    Link,
    {
        **IRRELEVANT_OF_LINKS,
        _RENUMBERED: ("tail", "head", "connection", "choice", "filters", "alternatives", "address_choices"),
        _TIME: ("latency_ms", "latency_ms_back", "has_latency"),
        "resolution has applied it to the arcs, their variants and their standbys": ("wiring",),
        "the arc has its number": ("counter",),
    },
)
_of_broker = all_fields_except(Broker, {**IRRELEVANT_OF_BROKERS, _TIME: ("processing_ms",)})

filter_traits = all_fields_except(ArcFilter, {_NAME: ("place", "given"), _RENUMBERED: ("pattern", "strip", "add")})
choice_traits = all_fields_except(Choice, {_NAME: ("causes",), _RENUMBERED: ("group", "alternative")})
need_traits = all_fields_except(
    Need,
    {
        _NAME: ("broker", "name", "place", "entry"),
        "it repeats the pattern for the prefixes of other brokers": ("elsewhere",),
    },
)


class Leaves:
    """The edges, leaves and twins of one topology, by its working arcs."""

    def __init__(self, net: BridgedNetwork) -> None:
        self._net = net
        self._is_edge: dict[int, bool] = {}

    @cached_property
    def arcs_at(self) -> dict[int, list[int]]:
        """Return the arcs that begin or end at each broker, in order."""
        arcs_at: dict[int, list[int]] = defaultdict(list)
        for number in sorted(chain.from_iterable(self._net.outs)):
            arc = self._net.arcs[number]
            arcs_at[arc.tail].append(number)
            arcs_at[arc.head].append(number)
        return arcs_at

    def arcs_of(self, broker: int) -> list[Arc]:
        """Return the arcs that `arcs_at` lists for a broker."""
        return [self._net.arcs[number] for number in self.arcs_at.get(broker, ())]

    @cached_property
    def edges(self) -> set[int]:
        """Return the edges."""
        return set(filter(self.is_edge, range(len(self._net.outs))))

    def is_edge(self, broker: int) -> bool:
        """Return whether a broker is an edge. An internal step is none, and neither is its owner."""
        if broker not in self._is_edge:
            arcs = self.arcs_of(broker)
            is_simple = len(arcs) <= _MAX_ARCS and broker not in self._compound
            self._is_edge[broker] = is_simple and not may_forward(self._net, broker, arcs)
        return self._is_edge[broker]

    @cached_property
    def _compound(self) -> set[int]:
        """Return the internal steps and their owners."""
        return {broker for step, owner in enumerate(self._net.owners) if step != owner for broker in (step, owner)}

    @cached_property
    def spokes(self) -> dict[int, Spoke]:
        """Return the edges with one arc to a hub and at most one back, which split horizon keeps apart from all others.

        A message from a spoke goes wherever it would go from its hub, except back to the spoke.
        """
        spokes = {}
        for edge in filter(self.is_edge, self.arcs_at):
            leaving = [arc for arc in self.arcs_of(edge) if arc.tail == edge]
            arriving = [arc for arc in self.arcs_of(edge) if arc.head == edge]
            if len(leaving) != 1 or len(arriving) > 1 or self._connection_ends[leaving[0].connection] > 2:
                continue
            up, down = leaving[0], next(iter(arriving), None)
            if down is None or (
                down.tail == up.head and self._blocks_return(up, down) and self._blocks_return(down, up)
            ):
                spokes[edge] = Spoke(up, down)
        return spokes

    def _blocks_return(self, first: Arc, back: Arc) -> bool:
        return arrival_group(self._net, first) == departure_group(self._net, back)

    @cached_property
    def brokers(self) -> set[int]:
        """Return the leaves.

        Standby brokers, takeover targets, internal steps and the ends of choices are never leaves. Neither is a member
        of a cluster, if clients or streams can move to it.
        """
        net = self._net
        if net.has_demand_links:
            return set()  # a subscription at a leaf creates demand on other links
        ports: dict[tuple[int, int], list[Channel]] = defaultdict(list)
        for channel in topic_channels(net):
            ports[net.arcs[channel.arc].tail, channel.tail].append(channel)
            ports[net.arcs[channel.arc].head, channel.head].append(channel)
        inner = {broker for (broker, port), channels in ports.items() if not self._is_leaf_port(port, channels)}
        # Without one of its alternatives, a choice would have fewer ways to lose a message.
        inner.update(end for arc in net.arcs if arc.choice for end in (arc.tail, arc.head))
        return set(range(len(net.outs))) - inner - self.changing

    @cached_property
    def passive(self) -> set[int]:
        """Return the leaves, and the other edges on which no delivery between other brokers depends.

        Such an edge may have several hubs, and pick among them. Unlike a leaf, it can be the cause of a duplicate.
        """
        net = self._net
        if net.has_demand_links or net.variants or net.topology.has_address_choices:
            return self.brokers
        others = set(filter(self.is_edge, set(range(len(net.outs))) - self.brokers - self.changing))
        return self.brokers | others - {arc.head for arc in net.arcs if arc.choice}

    @cached_property
    def changing(self) -> set[int]:
        """Return the internal steps, and the brokers to which a failure can bring other arcs, filters or clients."""
        net, changing = self._net, set[int]()
        for end, standbys in (pair for link in net.topology.links for pair in link.alternatives):
            changing.update((end, *standbys))
        for link in map(net.topology.links.__getitem__, net.variants):
            if any(variant.filters is not None for variant in link.wiring.variants):
                changing.update((link.tail, link.head))
        changing.update(number for number, owner in enumerate(net.owners) if owner != number)
        changing.update(target for targets in net.topology.takeover.values() for target in targets.brokers)
        changing.update(net.membership.peers)
        for node in net.membership.floating.values():
            changing.update(broker for name in node.members for broker in net.membership.set_of[name].brokers)
        return changing

    def _is_leaf_port(self, port: int, channels: Sequence[Channel]) -> bool:
        """Return whether a broker acts as a leaf at one port, given all the `channels` that touch the port.

        At most one channel may arrive and one may leave. The arriving channel must not merge topics. If both exist,
        they must connect to the same port, and no message may return.
        """
        net = self._net
        arriving = [channel for channel in channels if channel.head == port]
        leaving = [channel for channel in channels if channel.tail == port]
        if len(arriving) > 1 or len(leaving) > 1:
            return False
        if not arriving:
            return True
        inward = net.arcs[arriving[0].arc]
        if _may_merge_topics([inward.entries[index] for index in arriving[0].entries]):
            return False
        return not leaving or (
            leaving[0].head == arriving[0].tail
            and not may_follow(net, inward, net.arcs[leaving[0].arc])
            and is_tree_edge(net, channels)
        )

    def has_own_names(self, edge: int) -> bool:
        """Return whether split horizon and loop detection keep only its own messages from an edge."""
        identity = self._net.identity[edge]
        is_unique = identity is None or self._identity_counts[identity] == 1
        return is_unique and all(self._connection_ends[arc.connection] == 2 for arc in self.arcs_of(edge))

    def role(self, edge: int, relevant: Relevant = lambda arc: arc.entries, *, is_anonymous: bool = False) -> Hashable:
        """Return the role of an edge, with only the `relevant` filters. It omits latencies and clients.

        If it `is_anonymous`, it also omits the levels that the edge adds to its topics and that no filter mentions.
        """
        net, own = self._net, Numbering[Hashable]()
        identity = net.identity[edge]
        # Loop detection treats all unique identities alike. A shared one blocks the messages of its other holders.
        rows: list[Hashable] = [broker_traits(net, edge), self._identity_counts[identity] == 1 or identity]
        for arc in self.arcs_of(edge):
            is_outward = arc.tail == edge
            connection = arc.connection if self._connection_ends[arc.connection] > 2 else own[arc.connection]
            choice: Hashable = arc.choice
            if arc.choice is not None and is_outward:
                names = own["group", arc.choice.group], own["alternative", arc.choice.alternative]
                choice = names, choice_traits(arc.choice)
            entries = []
            for entry in relevant(arc):
                added: Hashable = entry.add
                if is_anonymous and is_outward and entry.add and not entry.whole and self._mentioned is not None:
                    added = tuple([level if level in self._mentioned else own["level", level] for level in entry.add])
                entries.append((entry.pattern, entry.strip, added, filter_traits(entry)))
            link = net.topology.links[arc.link]
            addresses = link.alternatives, tuple([address.brokers for address in link.address_choices])
            ends = is_outward, arc.head if is_outward else arc.tail
            rows.append((ends, connection, own[arc.link], choice, addresses, arc_traits(net, arc), *entries))
        return tuple(rows)

    @cached_property
    def _mentioned(self) -> set[str] | None:
        """Return the levels that a filter or a client can tell from others, or None if those are not all known."""
        net, topology = self._net, self._net.topology
        has_own_filters = any(topic.clients or topic.queues for topic in topology.topics)
        if net.language.glued or topology.partial_topics or has_own_filters or net.has_once:
            return None
        needs = (*net.published, *net.wanted)
        patterns = {need.pattern for need in needs} | {pattern for need in needs for _, pattern in need.elsewhere}
        levels = {"", *chain.from_iterable(net.prefixes)}
        for arc in net.arcs:
            for entry in arc.entries:
                patterns.add(entry.pattern)
                levels.update(entry.strip)
                is_own = bool(entry.add) and not entry.whole and self.is_edge(arc.tail)
                # A leading wildcard tells a level that starts with $ from others.
                levels.update(level for level in entry.add if not is_own or level.startswith("$"))
        items = [item for pattern in patterns if pattern is not None for item in pattern.items]
        if net.variants or any(item.kind in ("letter", "word", "table") for item in items):
            return None
        return levels | {item.token for item in items}

    def role_with_clients(self, broker: int, *, is_anonymous: bool = False) -> Hashable:
        """Return the role of an edge with its publications and subscriptions. Any other broker has its own."""
        net = self._net
        if not self.is_edge(broker):
            return broker
        published = tuple([need_traits(need) for need in net.published_at.get(broker, ())])
        places = Numbering[Hashable]()  # The needs with one place are one subscription.
        subscriptions = (*net.wanted_at.get(broker, ()), *net.entry_subscribers_at.get(broker, ()))
        wanted = tuple([(need_traits(need), places[need.place]) for need in subscriptions])
        return self.role(broker, is_anonymous=is_anonymous), published, wanted

    def role_in_entries(self, broker: int) -> Hashable:
        """Return `role_with_clients` with the entry of each subscription."""
        subscriptions = (*self._net.wanted_at.get(broker, ()), *self._net.entry_subscribers_at.get(broker, ()))
        return self.role_with_clients(broker), tuple(need.requirement for need in subscriptions)

    def twins(
        self, brokers: Iterable[int], prefix_at: Callable[[int], Tokens], *, publishing: bool, is_timed: bool = False
    ) -> list[list[int]]:
        """Group the `passive` edges that send, or receive, some topics alike. Other brokers stay alone.

        `prefix_at` returns a prefix of those topics at a broker.
        If the requirement `is_timed`, twins also have the same latencies.
        """
        groups: dict[Hashable, list[int]] = defaultdict(list)
        for broker in brokers:
            key: Hashable = broker
            if broker in self.passive:
                relevant = _relevant_filters(self._net, broker, prefix_at(broker), publishing=publishing)
                role = self.role(broker, relevant, is_anonymous=True)
                key = role, broker in self._net.topology.unprotected, is_timed and self.times(broker)
            groups[key].append(broker)
        return [*groups.values()]

    def times(self, edge: int) -> Hashable:
        """Return the latencies that `role` omits."""
        net, arcs = self._net, self.arcs_of(edge)
        variants = (net.topology.links[arc.link].wiring.variants for arc in arcs)
        return processing_time(net, edge), *(arc.latency_ms for arc in arcs), *variants

    @cached_property
    def _identity_counts(self) -> Counter[str | None]:
        """Count the brokers that have each identity in loop detection."""
        return Counter(identity for identity in self._net.identity if identity is not None)

    @cached_property
    def _connection_ends(self) -> dict[str, int]:
        ends: dict[str, set[int]] = defaultdict(set)
        for arc in self._net.arcs:
            ends[arc.connection].update((arc.tail, arc.head))
        return {connection: len(brokers) for connection, brokers in ends.items()}


class TwinEdges:
    """Numbers the kinds of a topology's edges. Edges that `requirements` treat differently differ in kind."""

    def __init__(self, net: BridgedNetwork, leaves: Leaves, requirements: Sequence[Requirement]) -> None:
        self._net = net
        self._leaves = leaves
        self._requirements = requirements
        self._forbidding = [requirement for requirement in requirements if requirement.never]
        self._kinds = Numbering[Hashable]()
        self._kind_at: dict[int, int | None] = {}

    @cached_property
    def are_comparable(self) -> bool:
        """Return whether `kind` covers all that can tell two edges of this topology apart."""
        net = self._net
        if len(self._forbidding) > _MAX_FORBIDDING:
            return False
        if net.has_hosted or net.membership.runners or net.topology.has_address_choices or net.variants:
            return False
        # With `once`, a failed link puts a parallel one to use.
        if net.has_once or any(arc.needs or arc.own_wire for arc in net.arcs):
            return False
        return not any(required.topic.clients or required.topic.queues for required in self._requirements)

    def may_have_twins(self, broker: int) -> bool:
        """Return whether a broker is an edge with its own identity and connections, which no failure changes."""
        leaves = self._leaves
        if broker not in leaves.edges or broker in leaves.changing or broker in self._net.topology.takeover:
            return False
        neighbours = {end for arc in leaves.arcs_of(broker) for end in (arc.tail, arc.head)} - {broker}
        return leaves.has_own_names(broker) and leaves.edges.isdisjoint(neighbours)

    def kind(self, edge: int) -> int | None:
        """Return a number that is equal for edges whose exchange changes no link, standby or requirement."""
        if edge not in self._kind_at:
            self._kind_at[edge] = self._kinds[self._described(edge)] if self.may_have_twins(edge) else None
        return self._kind_at[edge]

    def _described(self, edge: int) -> Hashable:
        leaves, topology = self._leaves, self._net.topology
        forbidden = tuple([edge in requirement.never for requirement in self._forbidding])
        clients = tuple(self._clients.get(edge, ()))
        return (
            leaves.role_with_clients(edge),
            leaves.times(edge),
            clients,
            forbidden,
            edge in topology.unprotected,
        )

    @cached_property
    def _clients(self) -> dict[int, list[Hashable]]:
        """Return the publishers and subscribers at each broker, by the positions of their requirements."""
        clients: dict[int, list[Hashable]] = defaultdict(list)
        for number, requirement in enumerate(self._requirements):
            for publisher in requirement.publishers:
                clients[publisher].append(number)
            for subscriber in requirement.subscribers:
                clients[subscriber.broker].append((number, type(subscriber).__name__))
        return clients


class Numbering(dict[_Key, int]):
    """Numbers its keys in the order in which they are first read, so that their names do not count."""

    def __missing__(self, key: _Key) -> int:
        self[key] = number = len(self)
        return number


class Spoke(NamedTuple):
    """The arc from an edge to its hub, and the one back if there is one."""

    up: Arc
    down: Arc | None


def may_pass_on(net: BridgedNetwork, first: Arc, second: Arc) -> bool:
    """Return False if no message can cross `second` directly after `first`."""
    if not may_follow(net, first, second):
        return False
    # In sorted order, each `root` prefix is followed by all the prefixes that extend it.
    arriving = {(prefix_after(entry), True) for entry in first.entries if not entry.deny}
    leaving = {(prefix_of(entry.pattern), False) for entry in second.entries if not entry.deny}
    root: Tokens | None = None
    is_root_arriving = False
    for prefix, is_arriving in sorted(arriving | leaving):
        if root is None or prefix[: len(root)] != root:
            root, is_root_arriving = prefix, is_arriving
        elif is_arriving != is_root_arriving:
            return True
    return False


def may_forward(net: BridgedNetwork, broker: int, arcs: Sequence[Arc]) -> bool:
    """Return False if a broker can pass no message from one of some arcs to another."""
    arriving = [arc for arc in arcs if arc.head == broker]
    leaving = [arc for arc in arcs if arc.tail == broker]
    return any(may_pass_on(net, first, second) for first, second in product(arriving, leaving))


def _relevant_filters(net: BridgedNetwork, leaf: int, prefix: Tokens, *, publishing: bool) -> Relevant:
    """Select the filters that decide how a leaf sends, or receives, the topics with a prefix."""

    def relevant(arc: Arc) -> Iterable[ArcFilter]:
        if (arc.tail == leaf) != publishing:
            return ()
        lists = net.filter_lists
        prefixes = {prefix}
        if not publishing:
            giving = (arc.entries[position] for position in lists.giving(arc.entries, prefix))
            prefixes = {prefix_of(entry.pattern) for entry in giving if not entry.deny}
        if len(prefixes) > _MAX_PREFIXES:
            return arc.entries
        positions = set[int]().union(*(lists.along(arc.entries, other) for other in prefixes))
        return [arc.entries[position] for position in sorted(positions)]

    return relevant


def _may_merge_topics(entries: Sequence[ArcFilter]) -> bool:
    """Return whether some filters may give the same name to topics that arrive from different families."""
    if not any(entry.add or entry.strip for entry in entries):
        return False
    first = entries[0]
    return len(entries) > 1 or first.whole or prefix_of(first.pattern)[: len(first.strip)] != first.strip


def arc_traits(net: BridgedNetwork, arc: Arc) -> Hashable:
    """Return the settings of an arc and its link, apart from its ends, connection, choice and filters."""
    return _of_arc(arc), _of_link(net.topology.links[arc.link])


def broker_traits(net: BridgedNetwork, broker: int) -> Hashable:
    """Return the settings of a broker, apart from its name in loop detection."""
    return _of_broker(net.topology.brokers[broker]), net.guards[broker]
