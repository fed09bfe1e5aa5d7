"""Follows messages over every uplink, tie and failover target. The overlay holds only one path for each route.

Suppose that the edge ``mill`` has uplinks to the hubs ``east`` and ``west``. A message from ``office`` then has two
paths: the one to ``east`` followed by that uplink, and the same for ``west``. The part in the core is a *crossing*. It
follows the routes for the hub, so all edges of a hub share it, except those with routes of their own.

A link between two edges is no uplink. It is always open, and carries their messages while it works.

`UplinkNetwork` follows a message over chosen uplinks. For specifications and custom rules, `WalkSearch.route_groups`
lists the routes between the brokers that serve some clients, and `WalkSearch.walks` gives all their paths. Edges that
use the same hub form one group if the caller cannot tell them apart, so a thousand edges at each of two hubs need four
searches and not four million.

- An *edge* is a broker without transit, and the *core* is all transit brokers. An *attachment* is an edge with one of
  its uplinks, or a broker of the core by itself.
- A *home* is the broker that clients use in normal operation. Their *server* is that broker, or its failover target.
- A *colour* is a failure scenario. An integer named ``colours`` or ``part`` is a set of them, with one bit for each.
- *Twins* are edges that differ only in name. A *trait* is what the caller can tell about a broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cache, cached_property
from itertools import pairwise, product
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.model.failures import NOTHING_FAILED, Failure, Uplink, describe_uplinks
from momlint.model.routed import blocks
from momlint.model.routed.budgets import Arc, BudgetModel, Measure
from momlint.model.topology.takeover import Role
from momlint.model.topology.uplinks import has_client_edges
from momlint.prove.routed.budgets.longest import Choices, PathSearch, Towards, first_colour
from momlint.prove.routed.budgets.reductions import classes_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.resolved import Topology


class UplinkNetwork:
    """The attachments of a topology's brokers, and the paths between their hubs."""

    def __init__(self, model: BudgetModel) -> None:
        self.model = model
        self.is_core = [broker.transit for broker in model.topology.brokers]
        self.core_arcs = [arc for arc in model.arcs if self.is_core[arc.tail] and self.is_core[arc.head]]
        self._core_links = frozenset(arc.link for arc in self.core_arcs)
        #: The arcs between two edges, by their tail and head.
        self.direct: dict[tuple[int, int], list[Arc]] = {}
        for arc in model.arcs:
            if not self.is_core[arc.tail] and not self.is_core[arc.head]:
                self.direct.setdefault((arc.tail, arc.head), []).append(arc)
        self._attachments: dict[tuple[int, Role], list[Attachment]] = {}
        self._towards: dict[Target, Towards] = {}
        self._crossings: dict[tuple[int, Target, Scenario], Choices] = {}
        self._has_own_routes = cache(self._finds_own_routes)
        self.in_core = cache(self._in_core)

    def attachments(self, broker: int, role: Role) -> list[Attachment]:
        """Return the ways in which a broker sends its publishers' messages, or receives those of its subscribers."""
        if self.is_core[broker]:
            return [Attachment(broker, broker)]
        if (broker, role) not in self._attachments:
            uplinks = sorted(self.model.uplinks(broker, role), key=lambda uplink: uplink[1].link)
            self._attachments[broker, role] = [
                Attachment(broker, hub, (arc,), is_choice=len(uplinks) > 1) for hub, arc in uplinks
            ]
        return self._attachments[broker, role]

    def target(self, last: Attachment) -> Target:
        """Return the end of the crossings that lead to an attachment."""
        return Target(last.hub, last.broker if last.arcs and self._has_own_routes(last.broker) else None)

    def _finds_own_routes(self, edge: int) -> bool:
        """Return whether the routes for an edge differ from those for its hubs."""
        if not self.model.has_recovery:
            return edge in self.model.edge_rows
        uplinks = self.model.uplinks(edge, "subscribers")
        # An edge with several uplinks always follows the tables for its hubs. With one, compare its entries with those
        # of that hub, at each other broker of the core.
        if len(uplinks) > 1:
            return False
        hub, _ = uplinks[0]
        is_compared = np.array(self.is_core)
        is_compared[hub] = False
        tables = []
        for dest in (edge, hub):
            part = blocks.towards(self.model.overlay, blocks.DestinationBlock(dest, dest + 1))
            colours, _, brokers = part.keys.split(part.delta_key)
            deltas = np.array((colours, brokers, part.delta_next))[:, is_compared[brokers]]
            tables.append(np.append(part.base[dest][is_compared], deltas))
        return not np.array_equal(tables[0], tables[1])

    def _in_core(self, failed: Failure) -> Failure:
        """Return the part of a failure that can change a crossing."""
        brokers = frozenset(broker for broker in failed.brokers if self.is_core[broker])
        return Failure(failed.links & self._core_links, brokers)

    def crossings(self, source: int, target: Target, scenario: Scenario) -> Choices:
        """Return the paths from one working hub to another."""
        model, (failed, colour) = self.model, scenario
        towards = self.towards(target)
        if model.has_recovery:
            assert colour is not None
            failed = self.in_core(failed)
            # The colours that change no table for this target share one result for each failure.
            key = source, target, Scenario(failed, colour if colour in towards.changing_colours else None)
            if key not in self._crossings:
                self._crossings[key] = towards.by_recovery_tables(source, colour, failed)
            return self._crossings[key]
        # A failure that spares the normal crossing leaves it unchanged. `UplinkSearch` relies on getting the same
        # object, to group the scenarios.
        if any(failed) and not model.replaces_tables:
            normal = self.crossings(source, target, Scenario(NOTHING_FAILED))
            if failed.links.isdisjoint(normal.links) and failed.brokers.isdisjoint(normal.brokers):
                return normal
        # A route whose next hop is an edge can be withdrawn, so only shortest paths ignore the failures of edges.
        is_computed = target.edge is None and not model.leaves_shortest_paths(target.hub)
        key = source, target, Scenario(self.in_core(failed) if is_computed else failed)
        if key not in self._crossings:
            self._crossings[key] = towards.choices(source, key[2].failed, has_failure=any(failed))
        return self._crossings[key]

    def towards(self, target: Target) -> Towards:
        """Return the search for the crossings that end at a target."""
        if target not in self._towards:
            self._towards[target] = Towards(self.model, *target)
        return self._towards[target]

    def are_joined(self, first: Attachment, last: Attachment, failed: Failure) -> bool:
        """Return whether working links lead from the hub of one attachment to that of another."""
        shortest = self.towards(Target(last.hub)).shortest_choices(first.hub, self.in_core(failed))
        return first.hub == last.hub or bool(shortest.steps[first.hub])

    def working(self, broker: int, role: Role, failed: Failure) -> list[Attachment]:
        """Return the `attachments` that a failure spares."""
        return [attachment for attachment in self.attachments(broker, role) if attachment.works(failed)]

    def ends(self, source: int, dest: int, failed: Failure) -> list[tuple[Attachment, Attachment]]:
        """Return each pair of working attachments. There is none while a direct link works."""
        if not all(map(failed.stops, self.direct.get((source, dest), ()))):
            return []
        return list(product(self.working(source, "publishers", failed), self.working(dest, "subscribers", failed)))

    def paths(self, source: int, dest: int, scenario: Scenario) -> list[UplinkPath]:
        """Return the path over each pair of `ends`, on which each tie goes to the first broker."""
        paths = []
        for first, last in self.ends(source, dest, scenario.failed):
            choices = self.crossings(first.hub, self.target(last), scenario)
            crossing = first_path(choices)
            paths.append(UplinkPath(first, last, crossing, choices.own_path() if crossing is None else ()))
        return paths

    def length(self, path: UplinkPath, measure: Measure) -> int:
        """Return the hops of a path, or its latency in the model's unit."""
        return self.model.start(measure, path.first.broker) + length_of(path.arcs, measure)

    def describe(self, path: UplinkPath) -> str:
        """Describe the choices of a path, as in "`mill` uses its uplink `mill--east`"."""
        return describe_uplinks(self.model.topology, path.uplinks)


class WalkSearch:
    """The paths of a topology's messages in some `colours` of an overlay, which needs no computed next hops."""

    def __init__(self, topology: Topology, overlay: Overlay, colours: NDArray[np.int32]) -> None:
        self.model = BudgetModel(topology, overlay, skips_dead_ends=False)
        self.network = UplinkNetwork(self.model)
        self.paths = PathSearch(self.model, overlay, colours)
        #: Whether each broker is only a client of its hub.
        self.is_client = self.model.is_edge if has_client_edges(topology) else [False] * len(topology.brokers)
        #: The brokers whose routes resemble no others.
        self._unique = {*topology.takeover, *(edge for ends in self.network.direct for edge in ends)}
        self._unique.update(broker for targets in topology.takeover.values() for broker in targets.brokers)
        self._towards: tuple[Target, Towards] | None = None

    def is_in_overlay(self, group: RouteGroup) -> bool:
        """Return whether the overlay holds a group's routes, so that only ties can give them other paths."""
        return all(end.home == end.server and not self.is_client[end.server] for end in (group.first, group.last))

    def route_groups(
        self,
        publishers: Sequence[int],
        subscribers: Sequence[int],
        trait: Callable[[int], Hashable],
        *,
        with_failed_ends: bool = False,
    ) -> Iterator[RouteGroup]:
        """Yield groups that cover the routes between some homes. Only brokers with the same `trait` share a group.

        With `with_failed_ends`, the clients of a failed broker stay there if they have no working failover target.
        """
        senders = self._grouped(publishers, "publishers", trait, with_failed_ends=with_failed_ends)
        receivers = self._grouped(subscribers, "subscribers", trait, with_failed_ends=with_failed_ends)
        for (lasts, last_colours), (firsts, first_colours) in product(receivers, senders):
            if (colours := first_colours & last_colours) and (ends := next(_distinct_pairs(firsts, lasts), None)):
                yield RouteGroup(*ends, firsts, lasts, colours)

    def walks(self, first: RouteEnd, last: RouteEnd, colours: int) -> Iterator[tuple[int, Choices]]:
        """Divide some colours into parts in which a message between two ends has the same choices."""
        source, dest = first.server, last.server
        if self.is_client[source]:
            for arc in self.network.direct.get((source, dest), ()):
                if part := colours & self.paths.using(arc):
                    yield part, Choices.of_arcs(source, dest, [arc])
                    colours &= ~part
        if not colours:
            return
        # The message stays at its source. If only the destination lacks an uplink, it stops at the first hub.
        if source == dest or first.attachment is None:
            yield colours, Choices(source, dest, {source: [], dest: []})
        elif last.attachment is None:
            hub = first.attachment.hub
            yield colours, Choices(source, dest, {source: list(first.attachment.arcs), hub: [], dest: []})
        else:
            towards = self.towards(self.network.target(last.attachment))
            for part, crossing in self.paths.divided(towards, first.attachment.hub, colours):
                yield part, crossing.with_uplinks(first.attachment.arcs, last.attachment.arcs)

    def walk(self, first: RouteEnd, last: RouteEnd, colour: int) -> Choices:
        """Return the choices of a message in one colour."""
        ((_, choices),) = self.walks(first, last, 1 << colour)
        return choices

    def towards(self, target: Target) -> Towards:
        """Return the search for the paths to a target. Only the last one stays in memory."""
        if self._towards is None or self._towards[0] != target:
            self._towards = target, Towards(self.model, *target)
        return self._towards[1]

    def describe_uplinks(self, first: RouteEnd, last: RouteEnd, brokers: Sequence[int]) -> str:
        """Describe the uplinks that the ends of a path have chosen, or return an empty string if they had no choice."""
        is_direct = self.is_client[first.server] and len(brokers) > 1 and self.is_client[brokers[1]]
        if first.attachment is None or is_direct:
            return ""
        return self.network.describe(UplinkPath(first.attachment, last.attachment or Attachment(-1, -1), None))

    def _grouped(
        self, homes: Sequence[int], role: Role, trait: Callable[[int], Hashable], *, with_failed_ends: bool
    ) -> list[tuple[list[RouteEnd], int]]:
        """Return the groups of some homes' ends, each with the colours of all its members."""
        groups: dict[Hashable, list[RouteEnd]] = defaultdict(list)
        twins: dict[Hashable, int] = defaultdict(int)
        for home in dict.fromkeys(homes):
            if self.is_client[home] and home not in self._unique:
                for end in self._ends(home, role, with_failed_ends=with_failed_ends):
                    groups[trait(home), self._target(end, role)].append(end)
                continue
            # Two twins stand for all. One of them differs from the other end of any route.
            likeness = self.twin_classes[home], trait(home)
            twins[likeness] += 1
            if twins[likeness] <= 2 or home in self._unique:
                groups.update((end, [end]) for end in self._ends(home, role, with_failed_ends=with_failed_ends))
        return [(ends, _colours_of(ends)) for ends in groups.values()]

    @cached_property
    def twin_classes(self) -> Sequence[int]:
        """Return the first twin of each broker."""
        return range(len(self.is_client)) if self.model.has_recovery else classes_of(self.model)

    def _target(self, end: RouteEnd, role: Role) -> Target | None:
        if end.attachment is None:
            return None
        return self.network.target(end.attachment) if role == "subscribers" else Target(end.attachment.hub)

    def _ends(self, home: int, role: Role, *, with_failed_ends: bool) -> list[RouteEnd]:
        """Return each way in which the publishers or the subscribers of a broker can join the network."""
        ends, unserved = [], self.paths.colours
        for server in self.model.servers_of([home], role):
            broker, colours = server.broker, self.paths.serving(server)
            unserved &= ~colours
            if not self.is_client[broker]:
                ends.append(RouteEnd(home, broker, Attachment(broker, broker), colours))
                continue
            unattached = colours
            for attachment in self.network.attachments(broker, role):
                ends.append(RouteEnd(home, broker, attachment, colours & self.paths.using(attachment.arcs[0])))
                unattached &= ~ends[-1].colours
            ends.append(RouteEnd(home, broker, None, unattached))
        if with_failed_ends:
            has_routes = role == "subscribers" and not self.is_client[home]
            ends.append(RouteEnd(home, home, Attachment(home, home) if has_routes else None, unserved))
        return [end for end in ends if end.colours]


class Attachment(NamedTuple):
    """One way in which a broker joins the core. A broker of the core is its own `hub`, and has no `arcs`."""

    broker: int
    hub: int
    arcs: tuple[Arc, ...] = ()
    #: Whether the broker has other uplinks.
    is_choice: bool = False

    def works(self, failed: Failure) -> bool:
        """Return whether the broker, the uplink and the hub are up."""
        return self.broker not in failed.brokers and not any(map(failed.stops, self.arcs))


class RouteEnd(NamedTuple):
    """The clients of `home` at the broker `server`, in some `colours`.

    `attachment` is None if an edge has no working uplink, or if a publisher's broker is down.
    """

    home: int
    server: int
    attachment: Attachment | None
    colours: int


class RouteGroup(NamedTuple):
    """The routes from some ends to some others, which share the path between their hubs.

    `first` and `last` are one of those routes, and `colours` holds the colours of all.
    """

    first: RouteEnd
    last: RouteEnd
    firsts: Sequence[RouteEnd]
    lasts: Sequence[RouteEnd]
    colours: int

    def example(
        self, colours: int, exempt: Callable[[int, int], int] = lambda *_: 0
    ) -> tuple[RouteEnd, RouteEnd, int] | None:
        """Return a route of the group and its first colour among some, or None if no route has any of them.

        `exempt` returns the colours to skip for two homes.
        """
        for first, last in _distinct_pairs(self.firsts, self.lasts):
            shared = first.colours & last.colours & colours
            if shared and (shared := shared & ~exempt(first.home, last.home)):
                return first, last, first_colour(shared)
        return None


def brokers_of(source: int, arcs: Sequence[Arc]) -> tuple[int, ...]:
    """Return the brokers of a path. If it loops, the last one occurs twice."""
    return (source, *(arc.head for arc in arcs))


def _colours_of(ends: Sequence[RouteEnd]) -> int:
    colours = 0
    for end in ends:
        colours |= end.colours
    return colours


def _distinct_pairs(firsts: Sequence[RouteEnd], lasts: Sequence[RouteEnd]) -> Iterator[tuple[RouteEnd, RouteEnd]]:
    """Yield the routes between two groups, except those whose clients both stay at one broker."""
    for first, last in product(firsts, lasts):
        if not first.home == first.server == last.home == last.server:
            yield first, last


class Scenario(NamedTuple):
    """A failure, and the index of its colour. Recovery tables need that colour."""

    failed: Failure
    colour: int | None = None


class Target(NamedTuple):
    """The end of a crossing. `edge` is the client of the `hub` that the messages are for, if it has its own routes."""

    hub: int
    edge: int | None = None


class UplinkPath(NamedTuple):
    """The path of a message between two attachments. If it is lost, `crossing` is None and it goes `astray`."""

    first: Attachment
    last: Attachment
    crossing: tuple[Arc, ...] | None
    astray: tuple[Arc, ...] = ()

    @property
    def arrives(self) -> bool:
        """Return whether the message is delivered."""
        return self.crossing is not None

    @property
    def arcs(self) -> tuple[Arc, ...]:
        """Return the arcs that the message takes."""
        if self.crossing is None:
            return (*self.first.arcs, *self.astray)
        return (*self.first.arcs, *self.crossing, *self.last.arcs)

    @property
    def loops(self) -> bool:
        """Return whether the message returns to a broker."""
        return self.brokers[-1] in self.brokers[:-1]

    @property
    def brokers(self) -> tuple[int, ...]:
        """Return the brokers that the message visits."""
        return (self.first.broker, *(arc.head for arc in self.arcs))

    @property
    def choices(self) -> list[Attachment]:
        """Return the ends that could use another uplink."""
        return [end for end in (self.first, self.last) if end.is_choice]

    @property
    def uplinks(self) -> tuple[Uplink, ...]:
        """Return the link that each of the `choices` uses."""
        return tuple(Uplink(end.broker, end.arcs[0].link) for end in self.choices)


def length_of(arcs: Iterable[Arc], measure: Measure) -> int:
    """Return what some arcs add to a path."""
    return sum(arc.length(measure) for arc in arcs)


def first_path(choices: Choices) -> tuple[Arc, ...] | None:
    """Return the path on which each tie goes to the first broker, as in the overlay, or None if that is lost."""
    arcs = choices.own_path()
    return arcs if choices.dest == (arcs[-1].head if arcs else choices.source) else None


def lost_arcs(choices: Choices, *, only_loops: bool = False) -> tuple[Arc, ...] | None:
    """Return the arcs of a message that some way to break ties loses, or None. See `Choices.lost_path`."""
    brokers = None if choices.path is not None else choices.lost_path(only_loops=only_loops)
    if brokers is None:
        return None
    return tuple(next(arc for arc in choices.steps[tail] if arc.head == head) for tail, head in pairwise(brokers))
