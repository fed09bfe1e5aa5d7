"""Lists the combinations of link addresses that the delivery check must try.

A *choice* is a link address that may lead to any of several brokers, such as a load balancer. A *pick* is one of them.
A *way* maps some choices to the position of the picked broker. The other choices keep position 0, which the topology
specifies. The choices of a group *pick alike* if they all take the same position.

Trying every way takes exponential time, but one message depends on only a few choices. So `Ways` varies the choices
that no message has in common together. For example, a fleet whose edges each connect to one of three replicas needs
only three ways.

`Dependence` finds the choices of a message between two brokers. A *terminal* is a broker that forwards nothing it
receives, so the choices of its links matter only for messages that start or end there. All other choices are *inner*.
So is one that moves a link into a ``choice`` group with other links, its *rivals*, because that link may then take
their messages. A *port* is a broker with a topic prefix, and a *channel* holds the filters of one arc that lead from
one port to another (see `momlint.model.bridged.families`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from itertools import product
from math import prod
from typing import NamedTuple

from momlint.base.errors import TooLarge
from momlint.model.bridged.address_choices import Way, with_every_end
from momlint.model.bridged.families import Channel, arrival_group, departure_group, may_follow, topic_channels
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.topic_class import Junction, Move, Rewritten, StateGraph, Step
from momlint.model.facts.choices import AddressChoice
from momlint.prove.bridged.graph.arrival_orders import components
from momlint.prove.bridged.graph.arrivals import members_of
from momlint.prove.exemptions import core_of

#: A check that needs more ways is undecided.
MAX_WAYS = 256

#: `Dependence.inner_groups` intersects at most this many pairs of link sets.
_MAX_PAIRS = 1_000_000


class TrafficEnds(NamedTuple):
    """The messages from some brokers to others.

    `sample` returns sources and targets whose pairs stand for all pairs. With `merges_topics`, a target accepts one
    message under several names. If it `is_for_faults`, only the loops and duplicates of the messages matter.
    """

    sources: Collection[int]
    targets: Collection[int]
    sample: Callable[[], tuple[Collection[int], Collection[int]]] | None = None
    merges_topics: bool = False
    is_for_faults: bool = False


class Ways:
    """Lists the ways of one topology. No list includes the empty way, because that is the topology as written."""

    def __init__(self, net: BridgedNetwork) -> None:
        self._net = net
        self.choices: dict[str, AddressChoice] = {
            choice.name: choice for link in net.topology.links for choice in link.address_choices
        }

    @cached_property
    def dependence(self) -> Dependence:
        """Return the choices that each message can depend on."""
        return Dependence(self._net)

    @property
    def are_few(self) -> bool:
        """Return whether `every` can list the ways."""
        return len(self.choices) < MAX_WAYS and prod(map(self._size, self.choices)) <= MAX_WAYS

    def are_all(self, ways: Collection[Way]) -> bool:
        """Return whether the result of `covering` has every combination of picks."""
        return self.are_few and len(ways) + 1 >= prod(map(self._size, self.choices))

    def every(self) -> list[Way]:
        """Return every combination of picks. Raises `TooLarge`."""
        return _without_first_picks(self._combinations([[name] for name in self.choices]))

    def covering(self, traffic: Iterable[TrafficEnds]) -> list[Way]:
        """Return ways that have every combination of picks that some message depends on. Raises `TooLarge`."""
        if not self.choices:
            return []
        ways = _without_first_picks(_packed(way for messages in traffic for way in self._of(messages)))
        if not self._net.has_demand_links:
            return ways
        return self._with_every_pick(ways, [[name] for name in self.dependence.drawing_choices])

    def with_ways_to_core(self, ways: Sequence[Way]) -> list[Way]:
        """Combine some ways with the picks that may join an unprotected broker to the core. Raises `TooLarge`.

        Such a pick decides whether a lost route is exempt, although no message of that route may cross its link.
        """
        return self._with_every_pick(ways, self._groups_near_core)

    def _with_every_pick(self, ways: Sequence[Way], groups: Sequence[Sequence[str]]) -> list[Way]:
        """Combine some ways with each way in which the choices of a group pick alike. Raises `TooLarge`."""
        if not groups:
            return [*ways]
        combined: list[Way] = []
        for picks in self._combinations(groups):
            combined += ({**way, **picks} for way in ({}, *ways))
        distinct = {frozenset(way.items()): way for way in _without_first_picks([*ways, *combined])}
        if len(distinct) > MAX_WAYS:
            raise TooLarge
        return [*distinct.values()]

    @cached_property
    def _groups_near_core(self) -> list[list[str]]:
        """Group the choices that can join an unprotected broker to the core, or to another one that relays.

        One link to the core is enough, so the choices of the links that end in the core pick alike.
        """
        topology, numbers = self._net.topology, self._net.numbers
        connections: dict[int, set[str]] = defaultdict(set)
        for arc in with_every_end(self._net, with_standbys=True).arcs:
            connections[arc.tail].add(arc.connection)
            connections[arc.head].add(arc.connection)
        passable = {broker for broker in topology.unprotected if len(connections[broker]) > 1}
        passable = {broker for broker in passable if topology.brokers[broker].transit}
        core, from_core, others = core_of(topology), set(), set()
        for link in topology.links:
            for choice in link.address_choices:
                fixed_end = link.tail if choice.at_head else link.head
                is_near = any(numbers.get(name) in topology.unprotected for name in choice.brokers)
                if is_near and fixed_end in core:
                    from_core.add(choice.name)
                elif is_near and fixed_end in passable:
                    others.add(choice.name)
        groups = [sorted(from_core - others), *([name] for name in sorted(others))]
        return [names for names in groups if names]

    def _of(self, traffic: TrafficEnds) -> Iterator[Way]:
        """Yield ways that combine the picks of the terminals with the picks of the inner choices, for some messages."""
        sets = self.dependence.inner_groups(traffic.sources, traffic.targets, joins_uplinks=not traffic.is_for_faults)
        combinations = partial(self._combinations, is_for_faults=traffic.is_for_faults)
        inner = _packed(way for groups in sets for way in combinations(groups)) or [{}]
        for groups in self._terminal_groups(traffic):
            yield from ({**outer, **way} for outer in combinations(groups) for way in inner)

    def _terminal_groups(self, traffic: TrafficEnds) -> Iterator[list[list[str]]]:
        """Yield groupings of the terminals' choices. The choices of a group pick alike.

        For each pair of a source and a target, one grouping puts all their choices into different groups.

        For example, four shops with one choice each send to each other, and get the codes 0 to 3. Bit 0 gives the
        groups {0, 2} and {1, 3}, and bit 1 gives {0, 1} and {2, 3}. Any two shops differ in one of the two groupings,
        which thus has every combination of their picks.
        """
        dependence = self.dependence
        sending = {name: broker for broker in traffic.sources for name in dependence.sending.get(broker, ())}
        receiving = {name: broker for broker in traffic.targets for name in dependence.receiving.get(broker, ())}
        # Give each choice a code, so that the codes of a source and a target differ. Each bit then gives one grouping.
        if sending.keys().isdisjoint(receiving):
            codes = dict.fromkeys(sending, 0) | dict.fromkeys(receiving, 1)
        else:
            # Two different numbers differ in a bit. It is enough to number the smaller side.
            terminals = {*sending.values(), *receiving.values()}
            sources, targets = traffic.sample() if traffic.sample else (traffic.sources, traffic.targets)
            sides = [sorted(terminals.intersection(sources)), sorted(terminals.intersection(targets))]
            numbered = min(sides, key=len)
            # The terminals outside that side all get the number 0.
            first = 1 if len(numbered) < len(terminals) else 0
            numbers = {broker: number for number, broker in enumerate(numbered, first)}
            codes = {name: numbers.get(broker, 0) for name, broker in (sending | receiving).items()}
        ranks = dependence.positions if traffic.merges_topics else dependence.ranks
        for bit in range(max(codes.values(), default=0).bit_length() or 1):
            groups: dict[tuple[int, int], list[str]] = defaultdict(list)
            for name, code in codes.items():
                groups[code >> bit & 1, ranks[name]].append(name)
            yield [groups[key] for key in sorted(groups)]

    def _combinations(self, groups: Sequence[Sequence[str]], *, is_for_faults: bool = False) -> Iterator[Way]:
        """Yield each way in which the choices of a group pick alike. Raises `TooLarge`."""
        known = self._picks_for_faults if is_for_faults else {}
        options = {name: known.get(name) or range(self._size(name)) for names in groups for name in names}
        sizes = [max(len(options[name]) for name in names) for names in groups]
        if prod(sizes) > MAX_WAYS:
            raise TooLarge
        for picks in product(*map(range, sizes)):
            named = ((name, pick) for names, pick in zip(groups, picks, strict=True) for name in names)
            # A choice with fewer brokers than the others of its group starts again at its first.
            yield {name: options[name][pick % len(options[name])] for name, pick in named}

    @cached_property
    def _picks_for_faults(self) -> dict[str, Sequence[int]]:
        """Return the picks of some choices without those that add no loop or duplicate to an earlier one."""
        picks: dict[str, Sequence[int]] = {}
        for link in self._net.topology.links:
            pool_of = {name: pool for pool in link.wiring.fault_pools for name in pool}
            for choice in link.address_choices:
                first: dict[object, int] = {}
                for pick, name in enumerate(choice.brokers):
                    first.setdefault(pool_of.get(name, name), pick)
                picks[choice.name] = [*first.values()]
        return picks

    def _size(self, name: str) -> int:
        return len(self.choices[name].brokers)


def _packed(parts: Iterable[Way]) -> list[Way]:
    """Merge each way into the first one that agrees with it. Raises `TooLarge`."""
    ways: list[dict[str, int]] = []
    for picks in parts:
        agreeing = (way for way in ways if all(way.get(name, pick) == pick for name, pick in picks.items()))
        if (way := next(agreeing, None)) is not None:
            way.update(picks)
        elif len(ways) < MAX_WAYS:
            ways.append({**picks})
        else:
            raise TooLarge
    return [*ways]


def _without_first_picks(ways: Iterable[Way]) -> list[Way]:
    """Drop the picks of the brokers that the topology states, and the ways that have no others."""
    reduced = ({name: pick for name, pick in way.items() if pick} for way in ways)
    return [way for way in reduced if way]


class Dependence:
    """The address choices of a topology, by name.

    To find the inner choices of a message, it builds one topology with the arcs of all picks and standbys, and collects
    the links on the message's paths there. A set of links is an integer with one bit per link that has an inner choice.
    """

    def __init__(self, net: BridgedNetwork) -> None:
        #: For each terminal, the choices on its outgoing links and on its incoming links.
        self.sending: dict[int, set[str]] = defaultdict(set)
        self.receiving: dict[int, set[str]] = defaultdict(set)
        #: Numbers the choices of each terminal. Two choices that carry the same topics get different numbers.
        self.ranks: dict[str, int] = {}
        #: Numbers the choices of each terminal, so that all get different numbers.
        self.positions: dict[str, int] = {}
        self._links = net.topology.links
        self._union = with_every_end(net, with_standbys=True)
        self._channels = topic_channels(self._union)
        self._entering: dict[int, list[Channel]] = defaultdict(list)
        self._leaving: dict[int, list[Channel]] = defaultdict(list)
        self._ports: dict[int, set[int]] = defaultdict(set)
        for channel in self._channels:
            arc = self._union.arcs[channel.arc]
            self._leaving[channel.tail].append(channel)
            self._entering[channel.head].append(channel)
            self._ports[arc.tail].add(channel.tail)
            self._ports[arc.head].add(channel.head)
        #: The links in each ``choice`` group, by its broker and name.
        self._rivals: dict[tuple[int, str], set[int]] = defaultdict(set)
        for arc in self._union.arcs:
            if arc.choice is not None:
                self._rivals[arc.tail, arc.choice.group].add(arc.link)
        for broker, names in self._choices_by_fixed_end().items():
            if not any(map(self._passes_on, self._ports[broker])):
                self._add_terminal(broker, names)
        #: The links that have an inner choice. Bit n of a set of links stands for item n of this list.
        self._inner_links = [number for number in range(len(self._links)) if self._inner_choices(number)]

    def inner_groups(
        self, sources: Iterable[int], targets: Iterable[int], *, joins_uplinks: bool = False
    ) -> list[tuple[tuple[str, ...], ...]]:
        """Return the inner choices of each message from a source to a target, without repeats. Raises `TooLarge`.

        The choices of a group may pick alike. Only if it `joins_uplinks` can a group have several.
        """
        if not self._inner_links:
            return []
        after, before = self._links_around
        starts = {after.get(port, 0) for source in sources for port in self._ports[source]}
        ends = {before.get(target, 0) for target in targets}
        if len(starts) * len(ends) > _MAX_PAIRS:
            raise TooLarge
        # A link can lie on a message's path only if it comes after the source and before the target.
        shared = {start & end for start in starts for end in ends} - {0}
        return sorted({self._groups(links, joins_uplinks and self._has_only_wires) for links in shared})

    def between(self, source: int, target: int) -> set[str]:
        """Return all the choices that the messages from one broker to another can depend on."""
        inner = (name for groups in self.inner_groups([source], [target]) for names in groups for name in names)
        return {*self.sending.get(source, ()), *inner, *self.receiving.get(target, ())}

    @cached_property
    def drawing_choices(self) -> list[str]:
        """Return the choices that can draw a message towards a subscriber, although it does not cross their links.

        In the chain ``a → b → c``, a subscription may travel over only one link. Then ``c`` gets a message only if
        ``b`` has other demand, such as that of a link which picks ``b``.
        """
        ports = [*self._ports_beyond_range()]
        seen = set(ports)
        names: set[str] = set()
        for port in ports:
            names |= self._choices_of(self._leaving[port])
            for channel in self._leaving[port]:
                if self._union.arcs[channel.arc].demand_hops is not None and channel.head not in seen:
                    seen.add(channel.head)
                    ports.append(channel.head)
        return sorted(names)

    def _ports_beyond_range(self) -> set[int]:
        """Return the head of each demand link after which a message may go further than the link sees subscriptions."""
        arcs = self._union.arcs
        on_demand = [channel for channel in self._channels if arcs[channel.arc].demand_hops is not None]
        longest = _longest_run(self._union)
        ports: set[int] = set()
        # The ports from which a message may cross `distance` further demand links.
        starts = {channel.head for channel in on_demand}
        ranges = {arcs[channel.arc].demand_hops or 0 for channel in on_demand}
        short_ranges = [hops for hops in ranges if hops < longest]
        for distance in range(1, max(short_ranges, default=0) + 1):
            tails = {channel.tail for channel in on_demand if channel.head in starts}
            starts = set(filter(self._passes_on, tails))
            for channel in on_demand:
                if arcs[channel.arc].demand_hops == distance and channel.head in starts:
                    ports.add(channel.head)
        return ports

    def _choices_by_fixed_end(self) -> dict[int, set[str]]:
        """Group the choices whose links all have the same broker at their other end, and no rivals elsewhere."""
        ends: dict[str, set[int | None]] = defaultdict(set)
        for link in self._links:
            for choice in link.address_choices:
                other = link.tail if choice.at_head else link.head
                ends[choice.name].add(None if other in dict(link.alternatives) else other)
        for (broker, _), rivals in self._rivals.items():
            names_by_link = [{choice.name for choice in self._links[link].address_choices} for link in rivals]
            for name in set.union(*names_by_link) - set.intersection(*names_by_link):
                ends[name].add(broker)
        grouped: dict[int, set[str]] = defaultdict(set)
        for name, (end, *others) in ends.items():
            if end is not None and not others:
                grouped[end].add(name)
        return grouped

    def _passes_on(self, port: int) -> bool:
        """Return whether a message that enters a port can leave it again."""
        arcs = self._union.arcs
        pairs = ((first, second) for first in self._entering[port] for second in self._leaving[port])
        return any(may_follow(self._union, arcs[first.arc], arcs[second.arc]) for first, second in pairs)

    def _add_terminal(self, broker: int, names: set[str]) -> None:
        """Record the choices of a terminal, and number them by a greedy colouring: those that share a port differ."""
        sharing: dict[str, set[str]] = defaultdict(set)
        for port in self._ports[broker]:
            sending = names & self._choices_of(self._leaving[port])
            receiving = names & self._choices_of(self._entering[port])
            self.sending[broker] |= sending
            self.receiving[broker] |= receiving
            for name in sending | receiving:
                sharing[name] |= sending | receiving
        for position, name in enumerate(sorted(names)):
            taken = {self.ranks.get(other) for other in sharing[name]}
            self.ranks[name] = next(rank for rank in range(len(names)) if rank not in taken)
            self.positions[name] = position

    def _choices_of(self, channels: Iterable[Channel]) -> set[str]:
        links = {self._union.arcs[channel.arc].link for channel in channels}
        return {choice.name for link in links for choice in self._links[link].address_choices}

    def _inner_choices(self, link: int) -> list[str]:
        """Return the choices of a link that belong to no terminal. Only those of terminals have a rank."""
        return [choice.name for choice in self._links[link].address_choices if choice.name not in self.ranks]

    def _groups(self, links: int, joins_uplinks: bool) -> tuple[tuple[str, ...], ...]:
        """Group the inner choices of a bit set of links.

        A message crosses only one of the links on which the servers of a leaf cluster send to their hubs, and only one
        of those on which they receive. Their choices may pick alike, unless the message may cross both kinds. It can
        do so only through a second hub cluster.
        """
        numbers = [self._inner_links[bit] for bit in members_of(links)]
        wirings = [self._links[number].wiring for number in numbers]
        sending = {wiring.head.origin for wiring in wirings if wiring.head}
        receiving = {wiring.tail.origin for wiring in wirings if wiring.tail}
        groups: dict[object, set[str]] = defaultdict(set)
        for number, wiring in zip(numbers, wirings, strict=True):
            dialling = wiring.head or wiring.tail
            origin = dialling.origin if dialling and joins_uplinks else None
            for position, name in enumerate(self._inner_choices(number)):
                is_alone = origin is None or origin in sending & receiving & self._with_several_hubs
                groups[name if is_alone else (origin, position)].add(name)
        return tuple(sorted(tuple(sorted(names)) for names in groups.values()))

    @cached_property
    def _with_several_hubs(self) -> set[str]:
        """Return the origins whose links may lead to more than one hub cluster."""
        clusters: dict[str, set[object]] = defaultdict(set)
        for link in self._links:
            if dialling := link.wiring.head or link.wiring.tail:
                clusters[dialling.origin].update(dialling.clusters)
        return {origin for origin, own in clusters.items() if len(own) > 1}

    @cached_property
    def _has_only_wires(self) -> bool:
        """Return whether each link is a route, a gateway or a leaf connection, so that no path enters a mesh twice."""
        wirings = [link.wiring for link in self._links]
        # A short cut for a path needs its own wire.
        return all(wiring.noun and wiring.wire not in dict(wiring.needs) for wiring in wirings)

    @cached_property
    def _links_around(self) -> tuple[Mapping[int, int], Mapping[int, int]]:
        """Return the links that a message may cross after it leaves each port, and before it reaches each broker."""
        arcs = [self._union.arcs[channel.arc] for channel in self._channels]
        bits = {link: 1 << bit for bit, link in enumerate(self._inner_links)}
        own_links = {}
        for state, arc in enumerate(arcs):
            links = (arc.link,) if arc.choice is None else self._rivals[arc.tail, arc.choice.group]
            own_links[state] = sum(bits.get(link, 0) for link in links)
        ordered, successors = components(self._graph(), range(len(arcs)))
        predecessors: dict[int, list[int]] = defaultdict(list)
        for node, following in successors.items():
            for successor in following:
                predecessors[successor].append(node)
        onward, backward = _gathered(ordered, successors, own_links), _gathered(ordered[::-1], predecessors, own_links)
        after: dict[int, int] = defaultdict(int)
        before: dict[int, int] = defaultdict(int)
        for state, channel in enumerate(self._channels):
            after[channel.tail] |= onward[state]
            before[arcs[state].head] |= backward[state]
        return after, before

    def _graph(self) -> StateGraph:
        """Return the graph with one state for each channel. Only transit and split horizon restrict its moves."""
        union, graph = self._union, StateGraph()
        junctions: dict[int, Junction] = defaultdict(Junction)
        for state, channel in enumerate(self._channels):
            arc = union.arcs[channel.arc]
            if union.guards[arc.tail].passes_on:
                step = Step(channel.arc, 0, Rewritten())
                junctions[channel.tail].moves.append(Move(state, step, state, departure_group(union, arc)))
        for channel in self._channels:
            graph.add_state(junctions[channel.head], arrival_group(union, union.arcs[channel.arc]))
        return graph


def _longest_run(net: BridgedNetwork) -> int:
    """Return a bound on the consecutive demand links that a message crosses on its first way to a broker."""
    arcs = [arc for arc in net.arcs if arc.demand_hops is not None]
    longest = len(net.names) - 1
    if len({arc.counter for arc in arcs}) > 1 or any(arc.forgets or arc.unguarded for arc in arcs):
        return longest
    return min(longest, max((longest if arc.max_hops is None else arc.max_hops for arc in arcs), default=0))


def _gathered(
    ordered: Sequence[Sequence[int]], neighbours: Mapping[int, Sequence[int]], own_links: Mapping[int, int]
) -> dict[int, int]:
    """Return, for each node, its own links and those of all nodes that it leads to.

    `ordered` lists the strongly connected components, each after those that it leads to.
    """
    gathered: dict[int, int] = {}
    for component in ordered:
        links = 0
        for node in component:
            links |= own_links.get(node, 0)
            for neighbour in neighbours.get(node, ()):
                links |= gathered.get(neighbour, 0)
        gathered.update(dict.fromkeys(component, links))
    return gathered
