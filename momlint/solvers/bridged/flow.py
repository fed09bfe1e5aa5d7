"""Encodes the message flow of a topic class for a solver, in a formula of near-linear size.

    brokers: [a, b, c]
    links: [{from: a, to: b}, {from: b, to: c}, {from: a, to: c}]

    >>> flow, spots, grows = unroll(net, topic_class, [(0, Rewritten())])
    >>> flow.sources  # Node 0 is `a`. Nodes 1 and 2 are the hops that leave it, and 3 is the hop from `b` to `c`.
    ((), (0,), (0,), (1,))
    >>> [(net.names[broker], hops) for (broker, _), hops in zip(spots, flow.spots)]
    [('b', (1,)), ('c', (2, 3))]
    >>> "(assert (= t1 true))" in flow.script(counting=True)  # Spot 1, which is `c`, gets two copies.
    True

A `HopGraph` is a graph with one node for each hop that a message can take. The solver decides whether the hops contain
a cycle and which spots receive two copies. This module unrolls hop counters and visited sets with its own rules, and
shares no code with the graph engine.

Two further queries confirm what a flow takes as given. `cycles_script` encodes the claim that every loop stays on some
channels, whatever the topics are. A *channel* holds the filters of one arc that lead from one topic prefix at its tail
to one at its head. `filter_query` encodes the claim that link filters keep a class from the rest of the topology.

`trees_script` encodes the claim that the trees around a cyclic core have no loop or duplicate, and `OutageQuery` asks
where a message arrives while a connection is down.

A *spot* is a broker with the name that a topic has there. A *state* adds the hop counters and the visited brokers. The
nodes of a graph are numbered in three ranges: the origins, the hops, and the *bundles*. A bundle is no hop. It stands
for several predecessors, which keeps the graph small (see `_sources`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from math import lcm
from typing import NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.base.rendering import template
from momlint.model.bridged.families import Channel, TopicFamily, may_follow, unbounded_channels
from momlint.model.bridged.filters import Pattern
from momlint.model.bridged.forks import Fork
from momlint.model.bridged.network import Arc, BridgedNetwork, Time, arc_time, processing_time
from momlint.model.bridged.topic_class import BrokerTopic, Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import Constraint
from momlint.model.facts.choices import Choice
from momlint.solvers.sessions import GaveUp

Nodes: TypeAlias = tuple[int, ...]
#: Pairs of some origins and some targets. An origin is a node, and a target holds the nodes that deliver to it.
Claims: TypeAlias = tuple[tuple[Nodes, tuple[Nodes, ...]], ...]
#: Pairs of a node and of alternatives. If the node has the message, all the hops of one alternative get it.
Decisions: TypeAlias = tuple[tuple[int, tuple[Nodes, ...]], ...]


def unroll(
    net: BridgedNetwork, topic_class: TopicClass, starts: Sequence[BrokerTopic]
) -> tuple[HopGraph, list[BrokerTopic], bool]:
    """Return the flow of a class from `starts`, the spots that it reaches, and whether its topic keeps growing."""
    return unroll_hops(net, topic_class, starts)[:3]


class HopGraph(NamedTuple):
    """A graph whose paths are the copies of a message. Classes that flow in the same way have equal values.

    `sources` holds the predecessors of each node: first the origins, then the hops, then nodes that bundle hops.
    `spots` holds the hops that arrive at each spot.
    """

    sources: tuple[Nodes, ...]
    spots: tuple[Nodes, ...]
    decisions: Decisions = ()

    def with_choices(self, net: BridgedNetwork, first_hop: int, hops: Sequence[UnrolledHop]) -> HopGraph:
        """Return the flow in which the hops of a fork get a message only through `decisions`."""
        sources, last_hop = [*self.sources], first_hop + len(hops) - 1
        offered: dict[tuple[int, Fork], list[tuple[int, int]]] = defaultdict(list)
        for node, hop in enumerate(hops, first_hop):
            if (fork := net.forks.of_arc.get(hop.step.arc)) is None:
                continue
            # Detach the hop from its senders, and look through the bundles to find them. A hop of an optional fork gets
            # no decision, because the broker may pick none of its links.
            preceding, sources[node] = [*sources[node]], ()
            for source in preceding:
                if source > last_hop:
                    preceding += self.sources[source]
                elif not fork.optional:
                    offered[source, fork].append((hop.step.arc, node))
        decisions = tuple(
            (source, tuple(tuple(node for arc, node in nodes if arc in arcs) for arcs in fork.alternatives))
            for (source, fork), nodes in offered.items()
        )
        return HopGraph(tuple(sources), self.spots, decisions)

    def only(self, spots: Iterable[int]) -> HopGraph:
        """Return the subgraph of the hops to some spots. A cycle in it is a cycle of the whole flow."""
        last_hop = max(map(max, self.spots), default=0)
        nodes = [hop for spot in spots for hop in self.spots[spot]]
        numbers = {node: number for number, node in enumerate(nodes)}
        for node in nodes:
            for source in self.sources[node]:
                if source > last_hop and source not in numbers:
                    numbers[source] = len(nodes)
                    nodes.append(source)
        return HopGraph(
            tuple(tuple(numbers[source] for source in self.sources[node] if source in numbers) for node in nodes), ()
        )

    def script(self, *, counting: bool) -> str:
        """Return the SMT-LIB script for loops and, with `counting`, duplicates."""
        return template("smt/relay_flow.smt2.j2").render(**self._asdict(), counting=counting)

    def requirement_script(
        self,
        arriving: Claims,
        absent: Claims,
        counted: frozenset[tuple[int, int]],
        hops: int,
        budget: TimeBudget | None = None,
    ) -> str:
        """Return the script for claims about arrivals within `hops`, or a time `budget`.

        `counted` has the nodes that cross links, each with their number.
        """
        claims = {"arriving": arriving, "absent": absent}
        return template("smt/relay_requirement.smt2.j2").render(
            sources=self.sources,
            decisions=self.decisions,
            counted=dict(counted),
            layers=hops + 1,
            budget=budget,
            **claims,
        )


class UnrolledHop(NamedTuple):
    """A step of a message. A broker that forwards only once takes it only if it cannot take the steps in `rivals`."""

    step: Step
    rivals: tuple[Step, ...]


def unroll_hops(
    net: BridgedNetwork,
    topic_class: TopicClass,
    starts: Sequence[BrokerTopic],
    *,
    spare: bool = False,
    most: int | None = None,
) -> tuple[HopGraph, list[BrokerTopic], bool, list[UnrolledHop]]:
    """Like `unroll`, but also return the hops, which are the nodes after the starts.

    With `spare`, also include the hops that an earlier parallel link normally replaces. Raises `TooLarge` if there are
    more than `most` hops.
    """
    # A state is a spot with a message's memory. `untaken` holds the hops of each state that are not yet in the graph,
    # `arriving` the hops into it by split-horizon group, and `taken` the state and group that each hop leaves.
    crossed: list[UnrolledHop] = []
    # The first numbers of the states are those of the `starts`. The flag says whether the broker may forward.
    numbers: dict[tuple[BrokerTopic, _Memory, bool], int] = {}
    untaken = [[*_hops(net, topic_class, start, _empty(net), spare)] for start in starts]
    arriving: dict[int, dict[object, list[int]]] = defaultdict(dict)
    spots: dict[BrokerTopic, list[int]] = defaultdict(list)
    taken: list[tuple[int, object]] = []
    waiting: list[tuple[int, object]] = [(node, None) for node in range(len(starts))]
    grows = False
    # Here `node` is the number of a state. A hop that split horizon bars waits for an arrival over another group.
    for node, barred in waiting:
        if most is not None and len(crossed) > most:
            raise TooLarge
        hops, untaken[node] = untaken[node], [hop for hop in untaken[node] if hop[0] == barred]
        for group, hop, spot, memory in hops:
            arc = net.arcs[hop.step.arc]
            if group == barred:
                continue
            if spot in topic_class.deep:
                grows = True
                continue
            passes_on = arc.is_client or net.guards[arc.head].passes_on
            target = numbers.setdefault((spot, memory, passes_on), len(untaken))
            if target == len(untaken):
                onward = _hops(net, topic_class, spot, memory, spare)
                untaken.append([after for after in onward if passes_on or net.arcs[after[1].step.arc].is_client])
            barred_next = _barred_after(net, arc)
            arriving[target].setdefault(barred_next, []).append(len(starts) + len(taken))
            spots[spot].append(len(starts) + len(taken))
            taken.append((node, group))
            crossed.append(hop)
            waiting.append((target, barred_next))
    return (
        HopGraph(_sources(len(starts), taken, arriving), tuple(map(tuple, spots.values()))),
        [*spots],
        grows,
        crossed,
    )


def cycles_script(net: BridgedNetwork, channels: Sequence[Channel], cyclic: Sequence[Channel]) -> str:
    """Return a script that has a model if a loop can use one of some channels that is not among the `cyclic` ones."""
    channels = unbounded_channels(net, channels)
    leaving = defaultdict(list)
    for number, channel in enumerate(channels):
        leaving[channel.tail].append(number)
    successors: list[list[int]] = [[] for _ in channels]
    predecessors: list[list[int]] = [[] for _ in channels]
    for number, channel in enumerate(channels):
        for onward in leaving[channel.head]:
            if may_follow(net, net.arcs[channel.arc], net.arcs[channels[onward].arc]):
                successors[number].append(onward)
                predecessors[onward].append(number)
    cyclic_arcs = {channel.arc for channel in cyclic}
    return template("smt/relay_cycles.smt2.j2").render(
        channels=len(channels),
        neighbours=[*enumerate(successors), *enumerate(predecessors)],
        omitted=[number for number, channel in enumerate(channels) if channel.arc not in cyclic_arcs],
    )


class TopicShape(NamedTuple):
    """The topics with these tokens, where None is any token. If it `is_open`, more may follow."""

    tokens: tuple[str | None, ...]
    is_open: bool


#: The topics that have one of some shapes.
Shapes: TypeAlias = tuple[TopicShape, ...]
#: The filters of a link in order, each with whether it denies.
_Filters: TypeAlias = tuple[tuple[Shapes, bool], ...]


class Border(NamedTuple):
    """Some `arcs` that a class does not cross under some `names`. The names cut and add equally many tokens."""

    arcs: Sequence[int]
    names: list[Rewritten]


class FilterQuery(NamedTuple):
    """Asks for a topic that matches all of `inside` and none of `outside`, and passes a link of the `borders`.

    The first `added` levels of each shape stand for the prefix that links have added.
    """

    added: int
    inside: tuple[Shapes, ...]
    outside: tuple[Shapes, ...]
    #: For each border: the prefixes that links may have added, and the filters of each link.
    borders: tuple[tuple[Shapes, tuple[_Filters, ...]], ...]

    def script(self) -> str:
        """Return the SMT-LIB script. It numbers the tokens, so that it has no text from the topology."""
        every = [*self.inside, *self.outside]
        for names, links in self.borders:
            every += [names, *(shapes for filters in links for shapes, _ in filters)]
        levels: list[dict[str, int]] = []
        for shapes in every:
            for shape in shapes:
                levels += ({} for _ in range(len(shape.tokens) - len(levels)))
                for numbers, token in zip(levels, shape.tokens, strict=False):
                    if token is not None:
                        numbers.setdefault(token, len(numbers))
        return template("smt/relay_filters.smt2.j2").render(self._asdict(), levels=levels)


def is_covered(net: BridgedNetwork, topic_class: TopicClass, borders: Sequence[Border]) -> bool:
    """Return whether a query can describe a class and its borders."""
    if topic_class.deep or net.language.dollars or net.has_demand_links:
        return False
    if any(token.startswith("$") for _, name in topic_class.steps for token in name.add):
        return False
    topics = topic_class.topics.rest()
    patterns = [entry.pattern for border in borders for arc in border.arcs for entry in net.arcs[arc].entries]
    patterns += (constraint.pattern for constraint in (*topics.inside, *topics.outside))
    return all(map(_has_shapes, patterns))


def filter_query(net: BridgedNetwork, topic_class: TopicClass, borders: Sequence[Border]) -> FilterQuery:
    """Return the query for a topic of a class that crosses one of its borders.

    For example, a hub sends ``orders/1/#`` only to the first of its thousand shops. The class has no step to the
    others, so a query about its hops cannot check ``never``. This query has the filters of the other links, and the
    solver searches for a topic of the class that passes one.

    It covers the filters whose wildcards each match one token, apart from a final one that matches the rest.
    """
    added = max(len(border.names[0].add) for border in borders)
    encoded = []
    for arcs, names in borders:
        links = []
        for arc in arcs:
            entries = net.arcs[arc].entries
            links.append(tuple((_of_filter(entry.pattern, names[0], added), entry.deny) for entry in entries))
        encoded.append((tuple(TopicShape(name.add, is_open=True) for name in names), tuple(dict.fromkeys(links))))
    topics = topic_class.topics.rest()
    inside = tuple(_of_constraint(constraint, added) for constraint in topics.inside)
    outside = tuple(_of_constraint(constraint, added) for constraint in topics.outside)
    return FilterQuery(added, inside, outside, tuple(dict.fromkeys(encoded)))


@lru_cache(maxsize=100_000)
def _has_shapes(pattern: Pattern | None) -> bool:
    """Return whether shapes describe a filter. Empty tokens and those that begin with ``$`` have special rules."""
    items = () if pattern is None else pattern.items
    if items and items[-1].kind == "rest":
        items = items[:-1]
    return all(item.kind == "any" or (item.kind == "is" and item.token[:1] not in ("", "$")) for item in items)


def _shapes(pattern: Pattern, start: int = 0, prefix: Sequence[str | None] = ()) -> list[TopicShape]:
    """Return the topics that begin with a prefix, and then match a pattern from the position `start`."""
    shapes = []
    for end in sorted(end for end in pattern.ends if end >= start):
        items = pattern.items[start:end]
        tokens = [item.token if item.kind == "is" else None for item in items if item.kind != "rest"]
        shapes.append(TopicShape((*prefix, *tokens), is_open=len(tokens) < len(items)))
    return shapes


def _of_constraint(constraint: Constraint, added: int) -> Shapes:
    pattern, strip, places = constraint
    prefix = (None,) * added + strip
    return tuple(shape for start in sorted(places) for shape in _shapes(pattern, start, prefix))


def _of_filter(pattern: Pattern | None, name: Rewritten, added: int) -> Shapes:
    """Return the added tokens and published topics that match a filter after a rewrite of the size of `name`."""
    if pattern is None:
        return (TopicShape((), is_open=True),)
    shapes, length = [], len(name.add)
    for tokens, is_open in _shapes(pattern):
        if len(tokens) < length and not is_open:
            continue
        prefix, rest = tokens[:length], tokens[length:]
        if not name.is_fixed:
            # The filter does not see the unused levels of the added prefix, or the tokens that the rewrite cuts.
            skipped = (None,) * (added - len(prefix) + name.cut)
            shapes.append(TopicShape(prefix + skipped + rest, is_open))
        elif not rest:
            shapes.append(TopicShape(prefix, is_open=True))
    return tuple(shapes)


class _Memory(NamedTuple):
    """What a message records for loop prevention."""

    counters: tuple[int, ...]
    visited: frozenset[str]


class OutageLink(NamedTuple):
    """The number of a link's connection, and the fields of its `Durability` that decide where a message arrives."""

    connection: int
    state: str
    lowers_qos: bool
    needs_qos: bool


class OutageQuery(NamedTuple):
    """Asks where a message arrives while a connection is down. `hops` has the link of each node from `first_hop`.

    A claim has origins, targets, a connection or None for any, and whether a link of unknown durability loses messages.
    """

    sources: tuple[Nodes, ...]
    first_hop: int
    hops: tuple[OutageLink, ...]
    connections: int
    claims: tuple[tuple[Nodes, tuple[Nodes, ...], int | None, bool], ...]
    decisions: Decisions

    def script(self) -> str:
        hops = dict(enumerate(self.hops, self.first_hop))
        return template("smt/relay_outage.smt2.j2").render(self._asdict(), hops=hops)


class TimeBudget(NamedTuple):
    """The time that each node of a flow adds, and the `limit` of a path. The unit makes them all whole numbers."""

    delays: tuple[int, ...]
    limit: int


def time_budget(
    net: BridgedNetwork, origins: Iterable[int], hops: Iterable[UnrolledHop], size: int, limit: Time
) -> TimeBudget:
    """Return the budget of a flow with `size` nodes. The nodes that bundle hops take no time."""
    delays = [processing_time(net, origin) for origin in origins]
    delays += (arc_time(net, net.arcs[hop.step.arc]) for hop in hops)
    delays += [0] * (size - len(delays))
    scale = lcm(limit.denominator, *{delay.denominator for delay in delays})
    return TimeBudget(tuple(int(delay * scale) for delay in delays), int(limit * scale))


def named(letter: str, numbers: Iterable[int]) -> list[str]:
    """Return the names of numbered Booleans."""
    return [f"{letter}{number}" for number in numbers]


def _sources(
    starts: int, taken: Sequence[tuple[int, object]], arriving: dict[int, dict[object, list[int]]]
) -> tuple[Nodes, ...]:
    """Return the predecessors of each node. A hop follows the hops that arrive in other split-horizon groups.

    Listing them all for each hop would take quadratic space, so extra nodes bundle them in a binary tree.

    `taken` has the state and the group that each hop leaves. `arriving` has the hops into each state, by the group that
    they bar.
    """
    sources: list[Nodes] = [()] * (starts + len(taken))

    def bundle(nodes: Nodes) -> Nodes:
        if len(nodes) > 2:
            sources.append(nodes)
            return (len(sources) - 1,)
        return nodes

    def complements(groups: Sequence[Nodes]) -> tuple[Nodes, list[Nodes]]:
        """Return nodes that stand for all the groups, and for each group nodes that stand for the others."""
        if len(groups) == 1:
            return groups[0], [()]
        pairs = [groups[first : first + 2] for first in range(0, len(groups), 2)]
        every, outside = complements([bundle(sum(pair, ())) for pair in pairs])
        others: list[Nodes] = []
        for pair, rest in zip(pairs, map(bundle, outside), strict=True):
            others += [rest + pair[1], rest + pair[0]] if len(pair) > 1 else [rest]
        return every, others

    preceding: dict[int, tuple[Nodes, dict[object, Nodes]]] = {node: ((node,), {}) for node in range(starts)}
    for hop, (node, group) in enumerate(taken, starts):
        if node not in preceding:
            every, rests = complements([bundle(tuple(hops)) for hops in arriving[node].values()])
            preceding[node] = every, dict(zip(arriving[node], rests, strict=True))
        every, others = preceding[node]
        sources[hop] = others.get(group, every)
    return tuple(sources)


def _empty(net: BridgedNetwork) -> _Memory:
    return _Memory((0,) * net.counters, frozenset())


def _hops(
    net: BridgedNetwork, topic_class: TopicClass, spot: BrokerTopic, memory: _Memory, spare: bool
) -> Iterator[tuple[object, UnrolledHop, BrokerTopic, _Memory]]:
    """Yield the hops from a spot that only split horizon could block, each with its group."""
    once = net.guards[spot[0]].once
    earlier: dict[BrokerTopic, list[Step]] = {}
    for step in topic_class.steps[spot]:
        arc = net.arcs[step.arc]
        target = arc.head, step.topic
        if _is_spent(arc, memory):
            continue
        rivals: tuple[Step, ...] = ()
        if once and not arc.forgets:
            parallel = earlier.setdefault(target, [])
            parallel.append(step)
            first_on_arc = [other.arc for other in parallel].index(step.arc)
            rivals = tuple(parallel[:first_on_arc])
            if rivals and net.has_choices:
                rivals = _picked_with(net, arc, rivals)
        if (spare or not rivals) and (after := _cross(net, arc, memory)) is not None:
            yield _split_group(net, arc), UnrolledHop(step, rivals), target, after


def _picked_with(net: BridgedNetwork, arc: Arc, earlier: Sequence[Step]) -> tuple[Step, ...]:
    """Return the earlier parallel steps that an arc does not exclude. Raises `GaveUp` if other picks decide them."""
    together = tuple(step for step in earlier if not (arc.choice and arc.choice.excludes(net.arcs[step.arc].choice)))
    choices = [net.arcs[step.arc].choice if step.arc in net.forks.groups else None for step in together]
    if choices and all(choice is not None and _may_pick_without(arc, choice) for choice in choices):
        raise GaveUp(phrase("pick-decides-precedence"))
    return together


def _may_pick_without(arc: Arc, other: Choice) -> bool:
    """Return whether a broker may pick an arc without another one that it does not exclude."""
    if arc.choice is None or arc.choice.group != other.group:
        return True
    return other.fallback and not arc.choice.fallback


def _is_spent(arc: Arc, memory: _Memory) -> bool:
    """Return whether a message has reached the hop limit of an arc."""
    return arc.max_hops is not None and memory.counters[arc.counter] >= arc.max_hops


def _cross(net: BridgedNetwork, arc: Arc, memory: _Memory) -> _Memory | None:
    """Return a message's memory after it crosses an arc, or None if loop detection blocks it."""
    if arc.unguarded or not (net.most_hops or net.remembers):
        return _empty(net) if arc.unguarded and arc.forgets else memory
    identity = net.identity[arc.tail]
    visited = memory.visited if identity is None else memory.visited | {identity}
    counters = (min(count + (number == arc.counter), net.most_hops) for number, count in enumerate(memory.counters))
    return None if net.identity[arc.head] in visited else _Memory(tuple(counters), visited)


def _split_group(net: BridgedNetwork, arc: Arc) -> object:
    """Return the split-horizon group through which a message leaves over an arc."""
    return arc.link if net.guards[arc.tail].split == "link" else arc.connection


def _barred_after(net: BridgedNetwork, arc: Arc) -> object:
    """Return the split-horizon group that a message may not use after an arc, or None."""
    connection, link = arc.came
    split = net.guards[arc.head].split
    if split == "connection":
        return connection
    if split == "link":
        return link
    return None


def trees_script(net: BridgedNetwork, families: Sequence[TopicFamily]) -> str:
    """Return a script that has a model if a pruned channel can take part in a loop or create a duplicate."""
    names: list[str] = []
    ports: list[list[str]] = []
    # Families share no ports, so those whose trees have the same shape need one encoding.
    for edge_count, edges_at in dict.fromkeys(_pruned_edges(net, family) for family in families):
        own = named("e", range(len(names), len(names) + edge_count))
        names += own
        ports += ([own[edge] for edge in edges] for edges in edges_at)
    return template("smt/relay_trees.smt2.j2").render(edges=names, ports=ports)


def _pruned_edges(net: BridgedNetwork, family: TopicFamily) -> tuple[int, tuple[tuple[int, ...], ...]]:
    """Return the number of edges in the trees of a family, and the edges of each port outside its core.

    An *edge* here is a pair of ports with the channels between them, and a port is a broker with a topic prefix.
    """
    core = {port for channel in family.core for port in (channel.tail, channel.head)}
    edges: dict[frozenset[int], list[Arc]] = defaultdict(list)
    for channel in (*family.inward, *family.outward):
        edges[frozenset((channel.tail, channel.head))].append(net.arcs[channel.arc])
    ports: dict[int, list[int]] = defaultdict(list)
    for number, (ends, arcs) in enumerate(edges.items()):
        # An edge that returns or multiplies messages counts twice, which makes it a cycle.
        for port in ends - core:
            ports[port] += [number, number] if _is_cycle(net, arcs) else [number]
    return len(edges), tuple(sorted(map(tuple, ports.values())))


def _is_cycle(net: BridgedNetwork, arcs: Sequence[Arc]) -> bool:
    """Return whether the arcs between two ports can duplicate a message or send it back."""
    if len({arc.tail for arc in arcs}) < len(arcs) or (net.asks and any(arc.per_subscription for arc in arcs)):
        return True
    return len(arcs) == 2 and (_returns(net, arcs[0], arcs[1]) or _returns(net, arcs[1], arcs[0]))


def _returns(net: BridgedNetwork, outward: Arc, back: Arc) -> bool:
    """Return whether a new message that crosses `outward` can come straight back over `back`."""
    if _barred_after(net, outward) == _split_group(net, back) or not net.guards[outward.head].passes_on:
        return False
    memory = _cross(net, outward, _empty(net))
    return memory is not None and not _is_spent(back, memory) and _cross(net, back, memory) is not None
