"""Defines the failure scenarios of a bridged topology, and the network that remains in each.

A scenario comes from a declared colour, or from a combination of failures that ``tolerate`` covers. Its `Moves` say
where the clients of the failed brokers are. A *floating node* is a stream that can move to another member of its
cluster when its own fails.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import combinations, filterfalse, product
from typing import NamedTuple

from momlint.base.components import connected
from momlint.base.phrasing import joined, phrase
from momlint.findings import Place
from momlint.model.bridged.address_choices import Way, preferred
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.subscriptions import Need
from momlint.model.failures import FailureCounter
from momlint.model.topology.covered_failures import covers_colour
from momlint.model.topology.resolved import Colour, Link
from momlint.model.topology.takeover import ROLES, Role, split_brokers, targets_of
from momlint.model.topology.tolerated import FailureLimit, Tolerate, ToleratedCase

#: The maximum number of failure scenarios to search.
MAX_FAILURES = 500
_KINDS = "connection", "broker", "group"


class FailureUnit(NamedTuple):
    """A unit of failure. `kind` is ``connection``, ``broker``, ``member`` or ``group``.

    `connections` holds values of `Arc.wire`. `brokers` includes the virtual hosts and accounts of a broker.
    A ``broker`` that several members run has those of them that fail with it as `members`.
    """

    kind: str
    name: str
    place: Place
    connections: tuple[str, ...] = ()
    brokers: tuple[int, ...] = ()
    members: tuple[str, ...] = ()
    #: The number of failures that it counts as in ``tolerate``.
    size: int = 1
    #: The index of a ``group`` in ``Topology.groups``, which also holds the sites.
    group: int | None = None
    #: What a message calls a ``connection`` that is one wire among several, such as ``route``.
    noun: str = ""

    def counts_against(self, limit: FailureLimit) -> bool:
        """Return whether a limit of ``tolerate`` lets the unit fail."""
        if self.group is not None:
            return limit.kind == "group" and limit.allows(self.group)
        if self.kind == "connection":
            return limit.kind == "link" and limit.most > 0
        if limit.among is not None and not (self.brokers or limit.has_members):
            return False  # `among` selects the members of all clusters, or of none.
        return limit.kind == "broker" and limit.most > 0 and all(map(limit.allows, self.brokers))


@dataclass(frozen=True, eq=False)
class Scenario:
    """The topology `normal` after some elements have failed. `colour` is None unless a colour declares them.

    `way` holds the picks for its address choices.
    """

    normal: BridgedNetwork
    failed: tuple[FailureUnit, ...]
    colour: Colour | None = None
    way: Way = field(default_factory=dict)

    @cached_property
    def down(self) -> frozenset[int]:
        """Return the failed brokers."""
        if self.failed and self.normal.membership.runners:
            return frozenset(self._failing[0])
        return frozenset(broker for element in self.failed for broker in element.brokers)

    @property
    def members(self) -> tuple[str, ...]:
        """Return the failed members of clusters."""
        return self._failing[1]

    @cached_property
    def _failing(self) -> tuple[tuple[int, ...], tuple[str, ...]]:
        brokers = (broker for element in self.failed for broker in element.brokers)
        return self.normal.membership.failing(brokers, (name for element in self.failed for name in element.members))

    @property
    def size(self) -> int:
        """Return the number of failures."""
        return sum(element.size for element in self.failed)

    @cached_property
    def homes(self) -> dict[int, int | None]:
        """Return the new broker of each floating node that outlives its own, or None if no member has its account."""
        membership, down = self.normal.membership, self.down
        if not down or membership.moving.isdisjoint(down):
            return {}
        return {
            number: self._first_up(node.homes)
            for number, node in membership.floating.items()
            if node.anchor in down and number not in down
        }

    @cached_property
    def changed(self) -> dict[int, Arc | None]:
        """Return each arc that moves to a standby or picked broker, and None for each arc that stops working."""
        normal, down, connections = self.normal, self.down, self.units
        links, way = normal.topology.links, self.way
        changed: dict[int, Arc | None] = {}
        for number, arc in enumerate(normal.arcs):
            link = links[arc.link]
            if arc.wire in connections or (arc.needs and arc.is_cut(connections)):
                changed[number] = None
            elif arc.tail in down or arc.head in down or (way and _has_pick(link, way)):
                tail, head = self._end(link, arc.tail, arc.head), self._end(link, arc.head, arc.tail)
                if tail is None or head is None or tail == head:
                    changed[number] = None
                elif (tail, head) != (arc.tail, arc.head):
                    changed[number] = normal.moved(arc, tail, head)
        return changed | dict.fromkeys(self._cut_copies(changed))

    def _end(self, link: Link, end: int, other: int) -> int | None:
        """Return the broker at one end of a link. A floating node at the `other` end takes the link with it."""
        if other in self.homes and self.normal.owners[other] == end:
            return self.homes[other]
        return self._first_up(preferred(self.normal, link, end, self.way))

    def _cut_copies(self, changed: Mapping[int, Arc | None]) -> list[int]:
        """Return the arcs from a stream to a stream or consumer, whose brokers are no longer connected.

        Such an arc stands for messages that cross the links between the brokers.
        """
        normal = self.normal
        if not changed or not (normal.membership.floating or normal.streams):
            return []
        floating, owners = normal.membership.floating, normal.owners
        copies = [
            (number, arc)
            for number, arc in enumerate(normal.arcs)
            if (arc.tail in floating or arc.head in floating or arc.tail in normal.streams)
            and owners[arc.tail] != arc.tail
            if owners[arc.head] != arc.head
        ]
        if not copies:
            return []
        before = _islands(normal, normal.arcs)
        after = _islands(normal, filter(None, (changed.get(number, arc) for number, arc in enumerate(normal.arcs))))
        cut = []
        for number, arc in copies:
            tail, head = (self.homes.get(end, owners[end]) for end in (arc.tail, arc.head))
            is_apart = tail is None or head is None or after[tail] != after[head]
            if is_apart and before[owners[arc.tail]] == before[owners[arc.head]]:
                cut.append(number)
        return cut

    @cached_property
    def moved(self) -> Moves:
        """Return the brokers that take over the publishers and the subscribers of each failed broker."""
        publishers, subscribers = (
            {broker: self._first_up(failover_targets_of(self.normal, broker, role)) for broker in self.down}
            for role in ROLES
        )
        return Moves(publishers, subscribers)

    @cached_property
    def net(self) -> BridgedNetwork:
        """Return the topology after failover. Arcs and subscriptions keep their numbers; only `outs` loses arcs."""
        normal = self.normal
        if not self.failed and not self.way:
            return normal
        net = replace(rewired(normal, self.changed), has_failure=bool(self.failed))
        if self.homes:
            net = replace(net, homes=tuple((node, home) for node, home in self.homes.items() if home is not None))
        if not self.moved.has_takeover:
            return net
        published = self._taken_over(normal.published, "publishers")
        wanted = self._taken_over(normal.wanted, "subscribers")
        further = self._taken_over(normal.entry_subscribers, "subscribers")
        return replace(net, published=published, wanted=wanted, entry_subscribers=further)

    @cached_property
    def working(self) -> BridgedNetwork:
        """Return `net` with only its working arcs, renumbered."""
        arcs = self.net.arcs
        return self.net.with_arcs([arc for number, arc in enumerate(arcs) if self.changed.get(number, arc)])

    @cached_property
    def touched(self) -> set[int]:
        """Return the brokers that fail, or that lose or gain a link."""
        arcs = (arcs[number] for arcs in (self.normal.arcs, self.net.arcs) for number in self.changed)
        return {end for arc in arcs for end in (arc.tail, arc.head)} | self.down

    @cached_property
    def gained(self) -> dict[int, list[int]]:
        """Return the moved arcs at each of their new ends."""
        gained: dict[int, list[int]] = {}
        for number, arc in self.changed.items():
            if arc is not None:
                gained.setdefault(arc.tail, []).append(number)
                gained.setdefault(arc.head, []).append(number)
        return gained

    @property
    def units(self) -> frozenset[str | int]:
        """Return the failed connections and brokers."""
        return self.down.union(name for element in self.failed for name in element.connections)

    @property
    def enables_parallel_links(self) -> bool:
        """Return whether a broker that uses only the first of its parallel links may now use another."""
        normal, after = self.normal, self.net
        lost = {
            (arc.tail, arc.head) for arc in map(normal.arcs.__getitem__, self.changed) if normal.guards[arc.tail].once
        }
        tails = {tail for tail, _ in lost}
        return any((tail, after.arcs[number].head) in lost for tail in tails for number in after.outs[tail])

    @property
    def names(self) -> tuple[str, ...]:
        """Return the names of the failed elements. A broker that several members run has those of the members."""
        return tuple(name for element in self.failed for name in self._names(element))

    @property
    def verb(self) -> str:
        """Return the form of "fail" that follows `words`."""
        return "fails" if len(self.names) == 1 else "fail"

    @property
    def words(self) -> str:
        """Return the failed elements, formatted for a message."""
        return joined([*map(self._described, self.failed)])

    def repaired(self, brokers: Collection[int]) -> Scenario:
        """Return the scenario without the failures of the processes that run `brokers`."""
        floating = self.normal.membership.floating
        repaired = {
            *brokers,
            *(home for broker in brokers if broker in floating for home in floating[broker].homes[:1]),
        }
        return Scenario(self.normal, tuple(element for element in self.failed if repaired.isdisjoint(element.brokers)))

    def _names(self, element: FailureUnit) -> Iterable[str]:
        has_members = element.kind == "broker" and element.members
        return map(self.normal.membership.spelling, element.members) if has_members else (element.name,)

    def _described(self, element: FailureUnit) -> str:
        if element.members and element.kind != "group":
            members = joined([f"`{name}`" for name in element.members])
            cluster = self.normal.membership.set_of[element.members[0]].name
            if len(element.members) == 1:
                return phrase("member-of-cluster", members=members, cluster=cluster)
            return phrase("members-of-cluster", members=members, cluster=cluster)
        ends = self.normal.unnamed_connections.get(element.name, ()) if element.kind == "connection" else ()
        if len(ends) == 2:
            return phrase("connection-between", first=ends[0], second=ends[1])
        noun = (
            (element.noun or element.kind) if element.group is None else self.normal.topology.groups[element.group].noun
        )
        return f"{noun} `{element.name}`"

    def _first_up(self, brokers: Iterable[int]) -> int | None:
        return next((broker for broker in brokers if broker not in self.down), None)

    def _taken_over(self, needs: Sequence[Need], role: Role) -> tuple[Need, ...]:
        targets, moved = self.moved.of(role), [*needs]
        for number, need in enumerate(needs):
            target = targets.get(need.broker)
            # A binding is part of the failed broker's configuration, so it does not move.
            if target is not None and not need.local and need.pattern is not None:
                moved[number] = self.normal.as_called(need, target)._replace(broker=target)
        return tuple(moved)


def _has_pick(link: Link, way: Way) -> bool:
    return any(choice.name in way for choice in link.address_choices)


def failover_targets_of(net: BridgedNetwork, broker: int, role: Role) -> Iterator[int]:
    """Yield the takeover targets of a role at a broker, and then the members that share its address.

    A virtual host moves to its namesake at the target of its host.
    """
    topology, names = net.topology, net.names
    if topology.clustering.has_interchangeable_servers:
        # A design's ``takeover`` applies only once the whole cluster has failed.
        yield from net.membership.peers.get(broker, ())
    yield from targets_of(topology.takeover, broker, role)
    if (host := topology.brokers[broker].host) is not None:
        for failed, targets in topology.takeover.items():
            if names[failed] != host:
                continue
            for target in targets.of(role):
                namesake = names[target] + names[broker].removeprefix(host)
                yield net.numbers.get(namesake, target)
    yield from net.membership.peers.get(broker, ())


def split_nodes(net: BridgedNetwork) -> set[int]:
    """Return the brokers whose failover may separate their own clients, and their virtual hosts and accounts.

    A split failover does that. So does a target with another prefix, which a filter with its own syntax does not get.
    """
    topology = net.topology
    split = set(split_brokers(topology.takeover))
    if topology.takeover and net.has_several_prefixes:
        interests = (*(topology.publications or ()), *(topology.subscriptions or ()))
        split |= topology.takeover.keys() & {interest.broker for interest in interests if interest.syntax is not None}
    return set(topology.with_hosted(split)) if split else set()


def movable_brokers(net: BridgedNetwork) -> set[int]:
    """Return the brokers whose failure moves a link to a standby, or something to another member of a cluster."""
    return {end for link in net.topology.links for end, _ in link.alternatives} | net.membership.moving


def _islands(net: BridgedNetwork, arcs: Iterable[Arc]) -> list[int]:
    """Return a number for each broker, which is equal for those that share a process or that some arcs connect."""
    owners, hosts = net.owners, [broker.host or broker.id for broker in net.topology.brokers]
    between = (arc for arc in arcs if owners[arc.tail] == arc.tail and owners[arc.head] == arc.head)
    islands = connected(dict.fromkeys(hosts), [(hosts[arc.tail], hosts[arc.head]) for arc in between])
    numbers = {host: number for number, island in enumerate(islands) for host in island}
    return [numbers[host] for host in hosts]


def rewired(net: BridgedNetwork, changed: Mapping[int, Arc | None]) -> BridgedNetwork:
    """Return a topology in which some arcs are replaced. None disables an arc."""
    arcs, outs = [*net.arcs], [*net.outs]
    added: dict[int, list[int]] = {arcs[number].tail: [] for number in changed}
    for number, arc in changed.items():
        if arc is not None:
            arcs[number] = arc
            added.setdefault(arc.tail, []).append(number)
    for broker, numbers in added.items():
        outs[broker] = tuple(sorted([*(number for number in outs[broker] if number not in changed), *numbers]))
    return replace(net, arcs=tuple(arcs), outs=tuple(outs))


def elements(net: BridgedNetwork) -> list[FailureUnit]:
    """Return all units of failure: the connections, then the brokers and then the groups, in declaration order.

    A broker that several members run is one unit, whose size is their number.
    """
    topology = net.topology
    connections: dict[str, FailureUnit] = {}
    for arc in net.arcs:
        if arc.wire not in connections and not _is_internal(net, arc):
            connections[arc.wire] = _connection(net, arc)
    groups = [
        FailureUnit(
            kind="group",
            name=group.name,
            place=group.place,
            connections=tuple(_connections(net, group.links)),
            brokers=group.brokers,
            members=group.members,
            group=number,
        )
        for number, group in enumerate(topology.groups)
    ]
    brokers = filterfalse(net.membership.floating.__contains__, range(len(topology.brokers)))
    return [*connections.values(), *_brokers(net, brokers), *groups]


def _is_internal(net: BridgedNetwork, arc: Arc) -> bool:
    """Return whether an arc models a step inside one broker, which cannot fail alone."""
    brokers = net.topology.brokers
    spans = net.topology.links[arc.link].wiring.spans
    if spans == ():
        return True  # It lies inside a cluster, which the design has as one broker.
    if spans is not None and arc.tail in net.streams:
        return True  # It fails with the connections that it needs.
    return brokers[arc.tail].part_of == arc.head or brokers[arc.head].part_of == arc.tail


def _connection(net: BridgedNetwork, arc: Arc) -> FailureUnit:
    link = net.topology.links[arc.link]
    noun = link.wiring.noun if link.wiring.wire else ""
    return FailureUnit("connection", link.id if link.wire is None else link.wire, link.place, (arc.wire,), noun=noun)


def _connections(net: BridgedNetwork, links: Iterable[int]) -> dict[str, FailureUnit]:
    chosen = set(links)
    return {arc.wire: _connection(net, arc) for arc in net.arcs if arc.link in chosen} if chosen else {}


def _brokers(net: BridgedNetwork, numbers: Iterable[int]) -> list[FailureUnit]:
    """Group brokers by the process or the set of members that runs them."""
    brokers = net.topology.brokers
    merged = {broker: group for group in net.membership.merged for broker in group.brokers}
    hosted: dict[str, list[int]] = {}
    for number in numbers:
        name = merged[number].name if number in merged else brokers[number].host or brokers[number].id
        hosted.setdefault(name, []).append(number)
    units = []
    for name, group in hosted.items():
        element = FailureUnit("broker", name, brokers[group[0]].place, (), tuple(group))
        if (runners := merged.get(group[0])) is not None:
            members = runners.members if element.brokers == runners.brokers else ()
            element = element._replace(members=members, size=len(runners.members))
        units.append(element)
    return units


def _member(net: BridgedNetwork, name: str) -> FailureUnit:
    """Return the failure of a member whose brokers keep working."""
    brokers = net.membership.set_of[name].brokers
    place = net.topology.brokers[brokers[0]].place if brokers else net.topology.place
    return FailureUnit("member", net.membership.spelling(name), place, members=(name,))


def scenario_of(
    net: BridgedNetwork, links: Sequence[int] = (), brokers: Sequence[int] = (), members: Sequence[str] = ()
) -> Scenario:
    """Return the scenario in which some links, brokers and members fail. A link fails with its whole connection."""
    membership = net.membership
    floating = membership.floating
    nodes = net.topology.with_hosted(brokers) if net.has_hosted else sorted(set(brokers))
    down: Sequence[int] = [node for node in nodes if node not in floating]
    if members:
        down, members = membership.failing(down, members)
    # A floating node needs an element only if it fails apart from its members.
    stopped = membership.failing(down, members)[0] if floating else ()
    failed_alone = floating.keys() & {*brokers}.difference(stopped)
    down = sorted({*filterfalse(floating.__contains__, down), *failed_alone})
    sets = ((name, membership.set_of[name].brokers) for name in members)
    others = [
        _member(net, name) for name, run_by_member in sets if not run_by_member or not {*run_by_member}.issubset(down)
    ]
    return Scenario(net, (*_connections(net, links).values(), *_brokers(net, down), *others))


def scenario_in(net: BridgedNetwork, colour: Colour) -> Scenario:
    """Return the scenario of a colour."""
    return replace(scenario_of(net, colour.failed_links, colour.failed_brokers, colour.failed_members), colour=colour)


def colours_of(net: BridgedNetwork) -> list[Scenario]:
    """Return the scenario of each colour whose failures are all known, in file order."""
    return [scenario_in(net, colour) for colour in net.topology.colours if not colour.incomplete]


def covers(case: ToleratedCase, failed: Sequence[FailureUnit]) -> bool:
    """Return whether a case of ``tolerate`` lets some units fail at once."""
    counts = [sum(unit.size for unit in failed if unit.counts_against(limit)) for limit in case]
    is_each_counted = sum(counts) == sum(unit.size for unit in failed)
    return is_each_counted and all(count <= limit.most for count, limit in zip(counts, case, strict=True))


def may_fail(unit: FailureUnit, cases: Iterable[ToleratedCase]) -> bool:
    """Return whether some cases of ``tolerate`` let a unit fail."""
    return any(unit.counts_against(limit) for case in cases for limit in case)


def tolerated(net: BridgedNetwork, is_spared: Callable[[FailureUnit], bool] | None = None) -> Iterator[Scenario]:
    """Yield each combination of failures that ``tolerate`` covers once, smallest first. No spared unit fails.

    A member is omitted while its brokers keep working, because the combination without it leaves the same topology.
    """
    tolerance = net.topology.tolerate or Tolerate()
    units = elements(net) if tolerance.has_failures else []
    if is_spared is not None:
        units = [*filterfalse(is_spared, units)]
    totals = [sum(unit.size for unit in units if unit.kind == kind) for kind in _KINDS]
    # Map the numbers of failed connections, brokers and groups to the cases that allow them.
    cases_of: dict[tuple[int, ...], list[ToleratedCase]] = {}
    for case in tolerance.cases:
        limits = case.links.most, case.brokers.most, case.groups.most + case.sites.most
        ranges = (range(min(limit, total) + 1) for limit, total in zip(limits, totals, strict=True))
        for counts in filter(any, product(*ranges)):
            cases_of.setdefault(counts, []).append(case)
    for counts in sorted(cases_of, key=lambda counts: (sum(counts), counts)):
        cases = cases_of[counts]
        for failed in _with_counts([unit for unit in units if may_fail(unit, cases)], *counts):
            if not tolerance.alternatives or any(covers(case, failed) for case in cases):
                yield Scenario(net, failed)


def changing_network(net: BridgedNetwork) -> Iterator[Scenario]:
    """Like `tolerated`, without the groups and zones that only take some members of clusters."""
    return tolerated(net, lambda unit: unit.group in net.partial_losses.idle)


def _with_counts(
    units: Sequence[FailureUnit], links: int, brokers: int, groups: int
) -> Iterator[tuple[FailureUnit, ...]]:
    """Yield each choice of units with the given numbers of failed connections, brokers or members, and groups."""
    merged = [element for element in units if element.size > 1]
    kinds = [[element for element in units if element.kind == kind and element.size == 1] for kind in _KINDS]
    yield from _combined(kinds, (links, brokers, groups))
    for members in range(1, brokers + 1):
        # Without a group, a broker needs the failure of all its members.
        stoppable = [element for element in merged if groups or element.size <= members]
        if not stoppable:
            continue
        for others in _combined(kinds, (links, brokers - members, groups)):
            for failed in _of_size(_remaining(stoppable, others), members):
                yield *others, *failed


def _remaining(merged: Iterable[FailureUnit], failed: Iterable[FailureUnit]) -> list[FailureUnit]:
    """Return some brokers with only the members that other failures leave, and without those that have none left."""
    gone = {name for element in failed for name in element.members}
    left = ((element, tuple(filterfalse(gone.__contains__, element.members))) for element in merged)
    return [element._replace(members=members, size=len(members)) for element, members in left if members]


def _of_size(units: Sequence[FailureUnit], size: int, start: int = 0) -> Iterator[tuple[FailureUnit, ...]]:
    """Yield each choice of the units from position `start` on whose sizes add up to `size`."""
    for position in range(start, len(units)):
        unit = units[position]
        if unit.size == size:
            yield (unit,)
        elif unit.size < size:
            yield from ((unit, *rest) for rest in _of_size(units, size - unit.size, position + 1))


def tolerance_of(net: BridgedNetwork) -> FailureCounter:
    """Return the counts for the failures that ``tolerate`` covers."""
    topology = net.topology
    has_links = topology.tolerate is not None and topology.tolerate.links
    connections = {arc.wire for arc in net.arcs if not _is_internal(net, arc)} if has_links else ()
    hosts = [broker.host or broker.id for broker in topology.brokers]
    runners, spares = net.membership.runners, net.membership.spares
    return FailureCounter(
        topology,
        links=len(connections),
        hosts=hosts,
        targets=partial(failover_targets_of, net),
        runners=runners,
        spares=spares,
    )


def is_tolerated(colour: Scenario) -> bool:
    """Return whether a colour repeats a failure that ``tolerate`` covers."""
    tolerate = colour.normal.topology.tolerate
    return tolerate is not None and is_tolerated_by(tolerate, colour)


def is_tolerated_by(tolerate: Tolerate, colour: Scenario) -> bool:
    """Like `is_tolerated`, for the ``tolerate`` of one service level."""
    net = colour.normal
    if any(covers(case, colour.failed) for case in tolerate.cases):
        return True
    if not tolerate.groups:
        return False
    # A connection has the name and place of whichever of its links was listed, so compare what the units stop.
    units = {(unit.connections, unit.brokers, unit.members): unit for unit in colour.failed}
    groups = []
    for group in net.topology.groups:
        is_inside = colour.down.issuperset(group.brokers)
        failed = scenario_of(net, group.links, group.brokers, group.members).failed if is_inside else ()
        groups.append({(unit.connections, unit.brokers, unit.members) for unit in failed})
    return covers_colour(tolerate, units.keys(), groups, lambda case, keys: covers(case, [units[key] for key in keys]))


def _combined(kinds: Sequence[Sequence[FailureUnit]], counts: Sequence[int]) -> Iterator[tuple[FailureUnit, ...]]:
    """Yield each choice of some elements of every kind. Unlike `itertools.product`, this is lazy."""
    for first in combinations(kinds[0], counts[0]):
        if len(kinds) == 1:
            yield first
        else:
            yield from ((*first, *rest) for rest in _combined(kinds[1:], counts[1:]))


@dataclass(frozen=True, slots=True)
class Moves:
    """Maps each failed broker to the one that serves its publishers, and to the one that serves its subscribers.

    None means that no broker serves them, so their routes are exempt.
    """

    publishers: Mapping[int, int | None]
    subscribers: Mapping[int, int | None]

    def __bool__(self) -> bool:
        return bool(self.publishers or self.subscribers)

    def of(self, role: Role) -> Mapping[int, int | None]:
        """Return the moves of one role."""
        return self.publishers if role == "publishers" else self.subscribers

    def is_taken_over(self, broker: int) -> bool:
        """Return whether another broker serves any clients of a broker."""
        return any(self.of(role).get(broker) is not None for role in ROLES)

    @property
    def has_takeover(self) -> bool:
        """Return whether any clients move to another broker."""
        return any(target is not None for role in ROLES for target in self.of(role).values())

    def homes_of(self, servers: int) -> int:
        """Return the brokers whose publishers are now at one of `servers`. Both sets are bit masks."""
        homes = servers
        for home, server in self.publishers.items():
            homes &= ~(1 << home)
            if server is not None and servers >> server & 1:
                homes |= 1 << home
        return homes

    def without_exempt(self) -> Moves:
        """Return the moves that have a target. The other clients stay where they are."""
        publishers, subscribers = (
            {broker: target for broker, target in self.of(role).items() if target is not None} for role in ROLES
        )
        return Moves(publishers, subscribers)

    def noun(self, broker: int, role: Role) -> str:
        """Name the clients of a broker that move with a role: ``clients`` if all move together, or else the role."""
        return "clients" if self.publishers.get(broker) == self.subscribers.get(broker) else role

    def takeovers(self, broker: int) -> Iterator[tuple[str, int]]:
        """Yield the `noun` and the target of each group of a broker's clients that has moved."""
        targets = {self.noun(broker, role): self.of(role).get(broker) for role in ROLES}
        return ((noun, target) for noun, target in targets.items() if target is not None)


NO_MOVES = Moves({}, {})
