"""Finds the required routes that deliver on momlint's own next hops, but not on other equally short ones.

Suppose that a reaches d through b or c at the same cost, and that a static route at c returns the message to a. momlint
chooses b, but a router that chooses c makes a loop.

A message that follows only shortest working paths always arrives. A tie can therefore lose it only by leading it to a
static route, or into a failure while the routes stay fixed.

A *colour* is a failure scenario. An integer named ``colours`` or ``part`` is a set of them, with one bit for each. A
*home* is the broker that clients use before any failover.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.model.failures import Failure
from momlint.model.routed.budgets import BudgetModel, Server
from momlint.prove.routed.budgets.longest import PathSearch, Towards, failed_in, first_colour
from momlint.prove.routed.next_hops.routing import walk

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.budgets import Route
    from momlint.model.routed.overlay import Overlay


class TieSearch:
    """The search over the given `colours` of an overlay. With `only_loops`, a dropped message is no loss."""

    def __init__(
        self, model: BudgetModel, overlay: Overlay, colours: NDArray[np.int32], *, only_loops: bool = False
    ) -> None:
        self._model = model
        self._only_loops = only_loops
        self._overlay = overlay
        self._paths = PathSearch(model, overlay, colours)
        #: The brokers whose fixed next hop may fail. One with a single neighbour has no choice and relays nothing.
        self._exposed: set[int] = set()
        if not model.topology.heals and not only_loops:
            may_fail = np.asarray(overlay.failed_link.any(axis=0))[overlay.arc_link]
            may_fail |= np.asarray(overlay.failed_broker.any(axis=0))[overlay.arc_head]
            for broker in overlay.arc_tail[may_fail].tolist():
                if len(model.hops[broker]) > 1 or not model.is_stub[broker]:
                    self._exposed.add(broker)

    def losing_ties(self, sources: NDArray[np.int32], dests: NDArray[np.int32]) -> Iterator[LosingTie]:
        """Yield one example for each pair of brokers that serves one of the given routes and depends on a tie."""
        subscribers_at: dict[int, list[Server]] = defaultdict(list)
        for subscriber in self._model.servers_of(sorted(set(dests.tolist())), "subscribers"):
            subscribers_at[subscriber.broker].append(subscriber)
        for dest, subscribers in subscribers_at.items():
            suspects = self._suspects(dest)
            if not suspects:
                continue
            towards = Towards(self._model, dest)
            for subscriber in subscribers:
                homes = sources[dests == subscriber.home].tolist()
                colours = self._paths.serving(subscriber)
                # If the suspects are no more than the publishers, it pays to search from them first, to narrow the
                # colours.
                if len(suspects) <= len(homes):
                    colours = self._losing_colours(towards, suspects, colours)
                if colours:
                    yield from self._ties_towards(towards, homes, subscriber, colours)

    def _suspects(self, dest: int) -> set[int]:
        """Return the brokers that may lose a message after a tie. Each such message passes one of them."""
        model, suspects = self._model, set(self._exposed)
        if dest in model.hub_routed and model.is_edge[dest]:
            hubs = {hub for hub, _ in model.uplinks(dest, "subscribers")}
            for hub in hubs:
                suspects.update(broker for broker in model.static_routes.get(hub, ()) if not model.is_stub[broker])
            return suspects.union(model.edge_rows.get(dest, ()))
        static = model.static_routes.get(dest, {})
        for broker in static:
            senders = {arc.tail for arc in model.arcs_into[broker]} - {dest}
            # No tie leads to a broker if each neighbour that could send to it has a static route in force.
            may_be_chosen = model.withdraws_routes or not senders <= static.keys()
            if may_be_chosen and not model.is_stub[broker]:
                suspects.add(broker)
        return suspects

    def _losing_colours(self, towards: Towards, brokers: Iterable[int], colours: int) -> int:
        """Return those `colours` in which a message from one of some brokers may be lost."""
        losing = 0
        for broker in brokers:
            for part, choices in self._paths.divided(towards, broker, colours & self._paths.working(broker) & ~losing):
                if choices.lost_path(only_loops=self._only_loops) is not None:
                    losing |= part
        return losing

    def _ties_towards(
        self, towards: Towards, homes: Iterable[int], subscriber: Server, colours: int
    ) -> Iterator[LosingTie]:
        for publisher in self._model.servers_of(homes, "publishers"):
            if towards.dest in self._model.hub_routed and self._model.has_uplink_choice(publisher.broker, towards.dest):
                continue  # MOM308 follows the ties behind each uplink.
            for part, choices in self._paths.divided(
                towards, publisher.broker, colours & self._paths.serving(publisher)
            ):
                may_arrive = any(arc.head == towards.dest for arcs in choices.steps.values() for arc in arcs)
                lost = choices.lost_path(only_loops=self._only_loops) if may_arrive or self._only_loops else None
                if lost is None:
                    continue
                colour = first_colour(part)
                own = walk(self._overlay, colour, publisher.broker, towards.dest)
                # Other rules report the path that momlint itself chooses.
                if own.end == "arrived" or (self._only_loops and own.end != "looped"):
                    detours = towards.detours(lost, failed_in(self._overlay, colour))
                    home = publisher.home, subscriber.home
                    yield LosingTie(colour, home, towards.dest, lost, tuple(own.brokers), detours)
                    break


class LosingTie(NamedTuple):
    """A `lost` path of a route in one colour, and momlint's `own` path. `home` holds its ends before failover.

    If the message loops, the last broker of `lost` occurs twice. `detours` lists the brokers on that path whose static
    route leaves the shortest paths. The own path reaches `dest`, unless only loops count.
    """

    colour: int
    home: tuple[int, int]
    dest: int
    lost: tuple[int, ...]
    own: tuple[int, ...]
    detours: tuple[int, ...]

    @property
    def loops(self) -> bool:
        """Return whether the message returns to a broker."""
        return self.lost[-1] in self.lost[:-1]


class LossReplay:
    """Follows the messages for `dest` without the solver, to replay and shrink the failures that it selects.

    With `has_own_ties`, a message takes momlint's own next hops. Otherwise it may take any equally short path.
    """

    def __init__(self, model: BudgetModel, dest: int, *, only_loops: bool, has_own_ties: bool) -> None:
        self._model = model
        self._towards = Towards(model, dest)
        self._only_loops = only_loops
        self._has_own_ties = has_own_ties

    def smallest(self, route: Route, parts: Sequence[Failure]) -> Failure:
        """Return the failure of those `parts` that the loss of a route needs. Raises `ReplayError` if it arrives."""
        needed = list(parts)
        if not self.lost([route], _together(needed)):
            source, dest = (self._model.topology.brokers[home].id for home in route)
            raise ReplayError(phrase("loss-not-replayed", source=source, dest=dest, colour=""))
        for part in reversed(parts):
            others = [other for other in needed if other is not part]
            if self.lost([route], _together(others)):
                needed = others
        return _together(needed)

    def lost(self, routes: Iterable[Route], failure: Failure) -> set[Route]:
        """Return those of some routes that a failure loses on their way to the destination."""
        lost = set()
        for route in routes:
            ends = self._model.served(route, failure)
            if ends is not None and ends[1] == self._towards.dest and self._loses(ends[0], failure):
                lost.add(route)
        return lost

    def _loses(self, source: int, failure: Failure) -> bool:
        towards = self._towards
        if source == towards.dest:
            return False
        if not (self._only_loops or towards.shortest_choices(source, failure).steps[source]):
            return False  # The search for cuts decides a route without a path.
        choices = towards.choices(source, failure, has_failure=any(failure))
        if not self._has_own_ties:
            return choices.lost_path(only_loops=self._only_loops) is not None
        brokers = [source, *(arc.head for arc in choices.own_path())]
        if self._only_loops:
            return brokers[-1] in brokers[:-1]
        return brokers[-1] != towards.dest


def _together(failures: Sequence[Failure]) -> Failure:
    links = [link for failure in failures for link in failure.links]
    brokers = [broker for failure in failures for broker in failure.brokers]
    return Failure.of(links, brokers)
