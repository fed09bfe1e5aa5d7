"""Follow messages over every tie, uplink and failover target, for specifications and custom rules.

The overlay holds one path for each route. `WalkSearch.route_groups` lists the routes between the brokers that serve
some clients, and `WalkSearch.walks` gives all their paths. Edges that use the same hub form one group if the caller
cannot tell them apart, so a thousand edges at each of two hubs need four searches and not four million.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import cached_property
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.budgets.longest import Choices, PathSearch, Towards, first_colour
from momlint.analysers.routed.budgets.model import Arc, BudgetModel
from momlint.analysers.routed.budgets.twins import classes_of
from momlint.analysers.routed.uplinks.network import Attachment, Target, UplinkNetwork, UplinkPath
from momlint.model.topology.uplinks import has_client_edges

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.takeover import Role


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
