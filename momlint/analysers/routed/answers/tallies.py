"""Count the routes of each topic with each status, from the arrays of `RouteOutcomes`. This follows no walk.

A *need* is one route of one topic.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from momlint.analysers.answers import Length, Route, Scenario, Status, Tally
from momlint.analysers.damage import ViolatedRoutes
from momlint.analysers.routed.outcomes import NeedLengths, TopicNeeds

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.answers.table import RouteTable
    from momlint.model.topology.resolved import Topic

#: The statuses of a need, from the best example to the worst.
_STATUSES: Final[tuple[Status, ...]] = ("lost", "late", "holds", "exempt", "down")
_LOST, _LATE, _HOLDS, _EXEMPT, _DOWN = range(len(_STATUSES))


class Tallies:
    """The tallies of some `topics`, whose routes are all in the table."""

    def __init__(self, table: RouteTable, topics: Sequence[Topic]) -> None:
        self._table, self._topics = table, topics
        self._needs = needs = TopicNeeds(table.outcomes, topics)
        self._sources, self._dests = table.overlay.keys.split_pair(table.pairs[needs.position])
        #: The needs of a topic are those from its entry to the next one.
        self._starts = np.searchsorted(needs.topic, np.arange(len(topics) + 1))
        #: The verdict counts a route within one broker only if it is the topic's only route.
        self._is_counted = (self._sources != self._dests) | (np.diff(self._starts) == 1)[needs.topic]
        self._masks: dict[frozenset[str | None], NDArray[np.bool_]] = {}

    def in_scenarios(self, scenarios: Sequence[Scenario]) -> list[dict[int, Tally]]:
        """Return the tally of each topic in the first scenario and in each that differs, by their positions."""
        tallies: list[dict[int, Tally]] = [{} for _ in self._topics]
        usual: list[NDArray[Any]] = []
        for position, scenario in enumerate(scenarios):
            lengths = self._needs.lengths(self._table.colour_of(scenario))
            statuses = self._statuses(scenario, lengths)
            current = [statuses, lengths.hops, lengths.latency, lengths.most_latency]
            usual = usual or current
            differs = np.full(statuses.size, position == 0)
            for now, before in zip(current, usual, strict=True):
                differs |= now != before
            for topic in np.unique(self._needs.topic[differs]).tolist():
                tally = self._tally(topic, statuses, lengths, scenario)
                if tally != tallies[topic].get(0):
                    tallies[topic][position] = tally
        return tallies

    def violated(self, scenario: Scenario) -> Iterator[ViolatedRoutes]:
        """Yield the violated routes of a scenario, between their home brokers."""
        statuses = self._statuses(scenario, self._needs.lengths(self._table.colour_of(scenario)))
        needs = np.flatnonzero(statuses < _HOLDS)
        if not needs.size:
            return
        keys = np.stack((statuses[needs], self._needs.topic[needs], self._dests[needs]))
        order = np.lexsort(keys)
        starts = np.flatnonzero(np.diff(keys[:, order]).any(axis=0)) + 1
        for group in np.split(needs[order], starts):
            is_source = np.zeros(len(self._table.topology.brokers), np.bool_)
            is_source[self._sources[group]] = True
            sources = int.from_bytes(np.packbits(is_source, bitorder="little").tobytes(), "little")
            yield ViolatedRoutes(_STATUSES[int(statuses[group[0]])], sources, int(self._dests[group[0]]))

    def _statuses(self, scenario: Scenario, lengths: NeedLengths) -> NDArray[np.int64]:
        table, positions = self._table, self._needs.position
        measured = table.outcomes.measure(table.colour_of(scenario))
        statuses = np.where(measured.arrives[positions], _HOLDS, _LOST)
        statuses[lengths.is_late] = _LATE
        is_unbound = self._needs_of(scenario.unbound)
        statuses[lengths.is_late & is_unbound] = _HOLDS
        if not measured.arrives.all():
            is_cut_off = table.exempt(scenario)[positions]
            if not scenario.accepts_cuts:
                is_cut_off &= ~self._needs_of(scenario.intolerant)
            statuses[is_cut_off | (is_unbound & (statuses == _LOST))] = _EXEMPT
            statuses[measured.is_down[positions]] = _DOWN
        return statuses

    def _needs_of(self, keys: frozenset[str | None]) -> NDArray[np.bool_]:
        """Mark the needs of the topics with some keys."""
        if keys not in self._masks:
            self._masks[keys] = np.array([topic.name in keys for topic in self._topics], np.bool_)[self._needs.topic]
        return self._masks[keys]

    def _tally(self, number: int, statuses: NDArray[np.int64], measured: NeedLengths, scenario: Scenario) -> Tally:
        topic, own = self._topics[number], slice(*self._starts[number : number + 2])
        status, hops, latency = statuses[own], measured.hops[own], measured.latency[own]
        is_counted = self._is_counted[own]
        totals = np.bincount(status[is_counted | (status < _HOLDS)]).tolist()
        counts = Counter({name: total for name, total in zip(_STATUSES, totals, strict=False) if total})
        lengths = []
        budget = topic.latency_budget(has_failure=any(scenario.failure))
        if budget is not None and latency.max() >= 0:
            lengths.append(Length(float(int(latency.max()) * self._table.outcomes.delays.unit), budget, "ms"))
        if topic.max_hops is not None and hops.max() >= 0:
            lengths.append(Length(int(hops.max()), topic.max_hops, "hops"))
        worst = np.lexsort((~is_counted, -hops, -latency.astype(np.float64), np.minimum(status, _EXEMPT)))[0]
        example = Route(int(self._sources[own][worst]), int(self._dests[own][worst]))
        return Tally(counts, tuple(lengths), example)
