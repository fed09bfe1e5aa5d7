"""Follow one message between two working brokers: on momlint's own next hops, over each uplink, and at each tie.

This adds no search. The overlay gives the usual path, as in ``check``. `UplinkNetwork` and `Towards` give the others,
as for MOM307, MOM308 and MOM604.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache, cached_property
from itertools import pairwise
from typing import TYPE_CHECKING

from momlint.analysers.answers import Hop, Scenario, Stop, StopReason, Uplink, Walk, has_budget, overruns_of
from momlint.analysers.routed.budgets.longest import Choices
from momlint.analysers.routed.budgets.model import MEASURES, Arc, Measure
from momlint.analysers.routed.overlay.following import MessagePath, live_arc
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW
from momlint.analysers.routed.overlay.latency import Delays
from momlint.analysers.routed.uplinks.network import Target, UplinkPath, length_of, lost_arcs
from momlint.analysers.routed.uplinks.routes import UplinkRoutes
from momlint.analysers.routed.walk_ends import followed_path
from momlint.model.topology.uplinks import has_client_edges

if TYPE_CHECKING:
    from fractions import Fraction

    from momlint.analysers.routed.answers.table import RouteTable
    from momlint.findings import Place
    from momlint.findings.change_records import Overrun
    from momlint.model.topology.resolved import Topic


class Walks:
    """The paths of the routes in a `table`. The `topics` of a call are those whose budgets apply."""

    def __init__(self, table: RouteTable) -> None:
        self.table = table
        self._topology, self._overlay = table.topology, table.overlay
        self._delays = Delays.of(table.overlay, [broker.processing_ms for broker in table.topology.brokers])
        self._crossing = cache(self._find_crossing)

    @cached_property
    def uplinks(self) -> UplinkRoutes:
        """Return the search for the other paths."""
        return UplinkRoutes(self._topology, self._overlay)

    def usual(self, source: int, dest: int, scenario: Scenario, topics: Sequence[Topic]) -> Walk:
        """Return the path on which each tie goes to the first broker, and each edge keeps its cheapest uplink."""
        colour = self.table.colour_of(scenario)
        path = followed_path(self._topology, self._overlay, colour, source, dest)
        hops, delay = [], int(self._delays.broker[source])
        for (tail, head), row in zip(pairwise(path.brokers), path.rows, strict=False):
            link, hop_delay = self._crossing(colour, tail, head)
            hops.append(Hop(tail, head, link, self._entry(row, dest)))
            delay += hop_delay
        walk = Walk(source, tuple(hops), self._stop(path, dest, scenario))
        return self._measured(walk, delay * self._delays.unit, scenario, topics)

    def _find_crossing(self, colour: int, tail: int, head: int) -> tuple[int, int]:
        """Return the link and the delay of a hop. The link is the cheapest that works, or a failed one, or -1."""
        overlay = self._overlay
        if (arc := live_arc(overlay, colour, tail, head)) is not None:
            return int(overlay.arc_link[arc]), int(self._delays.arc[arc]) + int(self._delays.broker[head])
        failed = overlay.arc_link[(overlay.arc_tail == tail) & (overlay.arc_head == head)]
        return int(failed[0]) if failed.size else -1, 0

    def _entry(self, row: int, dest: int) -> Place | None:
        if row == NO_ROW:
            return None
        if self._topology.recovery_rows is not None:
            return self._topology.recovery_rows[row].place
        return self._topology.table_rows[row].destination_place(dest)

    def _stop(self, path: MessagePath, dest: int, scenario: Scenario) -> Stop | None:
        last = path.brokers[-1]
        if path.end == "arrived":
            return None
        if path.end == "looped":
            return Stop("loop", last, dest, place=self._entry(path.rows[-1], dest))
        if path.refused == NO_HOP:
            return Stop("no-route", last, dest)
        link, _ = self._crossing(self.table.colour_of(scenario), last, path.refused)
        hop = Hop(last, path.refused, link, self._entry(path.rows[-1], dest))
        reason: StopReason = "failed"
        if link < 0:
            reason = "no-link"
        elif path.refused in scenario.failure.brokers:
            reason = "broker-failed"
        return Stop(reason, last, dest, hop, hop.place)

    def _measured(self, walk: Walk, latency_ms: Fraction, scenario: Scenario, topics: Sequence[Topic]) -> Walk:
        if not walk.arrives:
            return walk
        timed_links = sum(self._topology.links[hop.link].has_latency for hop in walk.hops)
        return walk._replace(
            latency_ms=latency_ms,
            is_timed=bool(timed_links or latency_ms),
            untimed_links=len(walk.hops) - timed_links,
            overruns=overruns_of(topics, len(walk.hops), latency_ms, has_failure=any(scenario.failure)),
        )

    def overruns(self, walks: Sequence[Walk], scenario: Scenario, topics: Sequence[Topic]) -> tuple[Overrun, ...]:
        """Return the budgets that any of some walks exceeds."""
        hops, latency_ms = max(len(walk.hops) for walk in walks), max(walk.latency_ms for walk in walks)
        return overruns_of(topics, hops, latency_ms, has_failure=any(scenario.failure))

    def over_uplinks(self, source: int, dest: int, scenario: Scenario, topics: Sequence[Topic]) -> list[Walk]:
        """Return a path for each choice of working uplinks. A route without a choice has none."""
        if not has_client_edges(self._topology):
            return []
        routes = self.uplinks.between(source, dest, self.uplinks.scenario(self.table.colour_of(scenario)))
        walks = []
        for path, _, _ in routes:
            walk = self._along(source, path.last.hub, path.arcs, scenario, topics, arrives=path.arrives)
            if not path.arrives and not self.uplinks.are_joined(path, scenario.failure):
                walk = walk._replace(stop=Stop("cut", path.first.hub, path.last.hub))
            walks.append(walk._replace(uplinks=path.uplinks))
        return walks

    def _along(
        self, source: int, goal: int, arcs: Sequence[Arc], scenario: Scenario, topics: Sequence[Topic], *, arrives: bool
    ) -> Walk:
        walk = Walk(source, tuple(Hop(arc.tail, arc.head, arc.link) for arc in arcs))
        if not arrives:
            *earlier, last = walk.brokers
            return walk._replace(stop=Stop("loop" if last in earlier else "no-route", last, goal))
        model = self.uplinks.network.model
        delay = model.start("latency", source) + length_of(arcs, "latency")
        return self._measured(walk, delay * model.unit, scenario, topics)

    @cached_property
    def tied_measures(self) -> list[Measure]:
        """Return the budgeted measures in which two equally cheap paths may differ."""
        if not any(map(has_budget, self._topology.topics)):
            return []
        model = self.uplinks.network.model
        budgeted = {budget.measure for budget in model.budgets}
        return [measure for measure in MEASURES if measure in budgeted and model.may_tie(measure)]

    @cached_property
    def _tie_may_lose(self) -> bool:
        """Return whether a tie can lead to a static route, or into a failure while the routes stay fixed."""
        topology = self._topology
        is_computed = topology.protocol == "shortest-path" and topology.recovery_rows is None
        return is_computed and bool(topology.table_rows or not topology.heals)

    def faulty_ties(self, source: int, dest: int, scenario: Scenario, topics: Sequence[Topic]) -> list[Walk]:
        """Return the equally short paths that lose a message or exceed a budget, although momlint's own do not."""
        measures = self.tied_measures if any(map(has_budget, topics)) else []
        if source == dest or not (measures or self._tie_may_lose):
            return []
        ties = []
        for uplinks, choices in self._choices(source, dest, scenario):
            paths = [(lost_arcs(choices), False), *((choices.longest_path(measure), True) for measure in measures)]
            for arcs, arrives in paths:
                if arcs is not None:
                    walk = self._along(source, dest, arcs, scenario, topics, arrives=arrives)
                    ties.append(walk._replace(uplinks=uplinks, is_tie=True))
        return [*dict.fromkeys(walk for walk in ties if walk.overruns or not walk.arrives)]

    def _choices(self, source: int, dest: int, scenario: Scenario) -> Iterator[tuple[tuple[Uplink, ...], Choices]]:
        """Yield the arcs that a message may take, for each choice of uplinks."""
        network, failure = self.uplinks.network, scenario.failure
        asked = self.uplinks.scenario(self.table.colour_of(scenario))
        if not has_client_edges(self._topology):
            towards = network.towards(Target(dest))
            if network.model.has_recovery:
                yield (), towards.by_recovery_tables(source, self.table.colour_of(scenario))
            else:
                yield (), towards.choices(source, failure, has_failure=any(failure))
        elif direct := [arc for arc in network.direct.get((source, dest), ()) if not failure.stops(arc)]:
            cheapest = min(arc.cost for arc in direct)
            yield (), Choices.of_arcs(source, dest, [arc for arc in direct if arc.cost == cheapest])
        else:
            for first, last in network.ends(source, dest, failure):
                crossing = network.crossings(first.hub, network.target(last), asked)
                yield UplinkPath(first, last, ()).uplinks, crossing.with_uplinks(first.arcs, last.arcs)
