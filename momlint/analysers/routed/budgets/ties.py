"""Find the required routes that deliver on momlint's own next hops, but not on other equally short ones.

A message that follows only shortest working paths always arrives. A tie can therefore lose it only by leading it to a
static route, or into a failure while the routes stay fixed. A *colour* is a failure scenario, and a set of colours is a
bit mask.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.budgets.longest import Choices, PathSearch, Towards, failed_in, first_colour
from momlint.analysers.routed.budgets.model import BudgetModel, Server
from momlint.analysers.routed.overlay.following import walk

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay


class LosingTie(NamedTuple):
    """A `lost` path of a route in one colour, and the path that `arrives`. `home` holds its ends before failover.

    If the message loops, the last broker of `lost` occurs twice. `detours` lists the brokers on that path whose static
    route leaves the shortest paths.
    """

    colour: int
    home: tuple[int, int]
    lost: tuple[int, ...]
    arrives: tuple[int, ...]
    detours: tuple[int, ...]

    @property
    def loops(self) -> bool:
        """Return whether the message returns to a broker."""
        return self.lost[-1] in self.lost[:-1]


class TieSearch:
    """The search over the given `colours` of an overlay."""

    def __init__(self, model: BudgetModel, overlay: Overlay, colours: NDArray[np.int32]) -> None:
        self._model = model
        self._overlay = overlay
        self._paths = PathSearch(model, overlay, colours, omitted=frozenset())
        self._ignores_failures = not model.topology.heals and overlay.changes

    def losing_ties(self, sources: NDArray[np.int32], dests: NDArray[np.int32]) -> Iterator[LosingTie]:
        """Yield one example for each pair of brokers that serves one of the given routes and depends on a tie."""
        subscribers_at: dict[int, list[Server]] = defaultdict(list)
        for subscriber in self._model.servers_of(sorted(set(dests.tolist())), "subscribers"):
            subscribers_at[subscriber.broker].append(subscriber)
        for dest, subscribers in subscribers_at.items():
            towards = Towards(self._model, dest)
            suspect_colours = self._suspect_colours(towards)
            for subscriber in subscribers:
                if colours := suspect_colours & self._paths.serving(subscriber):
                    yield from self._ties_towards(
                        towards, sources[dests == subscriber.home].tolist(), subscriber, colours
                    )

    def _suspect_colours(self, towards: Towards) -> int:
        """Return the colours in which a computed next hop may lead to a broker that loses the message."""
        colours = self._paths.working(towards.dest)
        if self._ignores_failures:
            return colours
        model, suspect = self._model, 0
        static = model.static_routes.get(towards.dest, {})
        for broker in static:
            neighbours = {arc.tail for arc in model.arcs_into[broker]} - {towards.dest}
            if model.is_stub[broker] or (neighbours <= static.keys() and not model.withdraws_routes):
                continue  # No computed next hop leads here.
            for part, choices in self._paths.divided(towards, broker, colours & self._paths.working(broker) & ~suspect):
                if _lost_path(choices) is not None:
                    suspect |= part
        return suspect

    def _ties_towards(
        self, towards: Towards, homes: Iterable[int], subscriber: Server, colours: int
    ) -> Iterator[LosingTie]:
        for publisher in self._model.servers_of(homes, "publishers"):
            for part, choices in self._paths.divided(
                towards, publisher.broker, colours & self._paths.serving(publisher)
            ):
                may_arrive = any(arc.head == towards.dest for arcs in choices.steps.values() for arc in arcs)
                lost = _lost_path(choices) if may_arrive else None
                if lost is None:
                    continue
                colour = first_colour(part)
                own = walk(self._overlay, colour, publisher.broker, towards.dest)
                # Other rules report the path that momlint itself chooses.
                if own.end == "arrived":
                    detours = towards.detours(lost, failed_in(self._overlay, colour))
                    yield LosingTie(colour, (publisher.home, subscriber.home), lost, tuple(own.brokers), detours)
                    break


def _lost_path(choices: Choices) -> tuple[int, ...] | None:
    """Return the brokers of a path that loops or ends early, or None if every choice arrives."""
    safe = {choices.dest}
    path = [] if choices.source in safe else [choices.source]
    while path:
        broker = path[-1]
        if broker in choices.dropping or not choices.steps[broker]:
            return tuple(path)
        onward = next((arc.head for arc in choices.steps[broker] if arc.head not in safe), None)
        if onward is None:
            safe.add(path.pop())
        elif onward in path:
            return (*path, onward)
        else:
            path.append(onward)
    return None
