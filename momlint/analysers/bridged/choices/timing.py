"""Measures the latency of the routes of one topic class.

The latency of a route is the time of its earliest copy, under the slowest choices at run time. A message reaches a
numbered target if it reaches one of its spots. A set of origins is an integer with one bit per broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property, partial

from momlint.analysers.bridged.choices.certainty import Certainty, meets_fork
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.delays import Time, arc_time, processing_time
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.search.arrivals import Arrivals, bit_set, members_of
from momlint.analysers.bridged.search.earliest import TimedCopy, first_arrivals, timed_runs
from momlint.analysers.bridged.search.states import Path, Spot
from momlint.analysers.bridged.search.topic_class import TopicClass


class RouteTimes:
    """The latencies from the senders of `arrivals` to some targets. `latencies` raises `TooLarge`."""

    def __init__(
        self, relay: Relay, topic_class: TopicClass, arrivals: Arrivals, targets: Mapping[int, Sequence[Spot]]
    ) -> None:
        self._relay, self._arrivals, self._targets = relay, arrivals, targets
        self.has_fork = meets_fork(relay, topic_class)
        self._latest_runs: dict[int, list[dict[Spot, TimedCopy]]] = {}
        self._targets_at: dict[Spot, list[int]] = defaultdict(list)
        for target, spots in targets.items():
            for spot in spots:
                self._targets_at[spot].append(target)

    @property
    def is_measurable(self) -> bool:
        """Return False if both a fork and a race between copies affect the class."""
        return not (self.has_fork and self._arrivals.has_race)

    def latencies(self) -> Iterator[tuple[Time, int, int]]:
        """Yield each route that is certain to deliver once, as a latency, a target and a set of origins."""
        if not self.is_measurable:
            raise TooLarge
        if self.has_fork:
            return self._through_forks()
        return self._through_races() if self._arrivals.has_race else self._without_choices()

    def path(self, origin: int, target: int) -> Path | None:
        """Return the path that decides the latency of a route, or None if that is unknown or may not exist."""
        if not self.has_fork:
            try:
                copy = self._deciding_copy(origin, target)
            except TooLarge:
                return None
            return None if copy is None else copy.path
        state = self._arrivals.senders.index(origin)
        if not (self.is_measurable and self._certainty.reached(state) >> target & 1):
            return None
        return next(self._certainty.paths(state, target))

    def _without_choices(self) -> Iterator[tuple[Time, int, int]]:
        served: dict[int, int] = defaultdict(int)
        for time, spot, origins in first_arrivals(self._relay, self._arrivals):
            for target in self._targets_at.get(spot, ()):
                if new := origins & ~served[target]:
                    served[target] |= new
                    yield time, target, new

    def _through_forks(self) -> Iterator[tuple[Time, int, int]]:
        for state, origin in enumerate(self._arrivals.senders):
            for distance, targets in self._certainty.distances(state):
                for target in members_of(targets):
                    yield processing_time(self._relay, origin) + distance, target, 1 << origin

    def _through_races(self) -> Iterator[tuple[Time, int, int]]:
        for origin in self._arrivals.senders:
            for target in self._targets:
                if (copy := self._deciding_copy(origin, target)) is not None:
                    yield copy.time, target, 1 << origin

    def _deciding_copy(self, origin: int, target: int) -> TimedCopy | None:
        """Return the earliest copy in the slowest run, or None if a run has no copy."""
        if origin not in self._latest_runs:
            orders = self._arrivals.orders_from(origin)
            self._latest_runs = {origin: timed_runs(self._relay, orders, drops=self._arrivals.has_race)}
        earliest = []
        for run in self._latest_runs[origin]:
            copies = [run[spot] for spot in self._targets[target] if spot in run]
            if not copies:
                return None
            earliest.append(min(copies))
        return max(earliest)

    @cached_property
    def _certainty(self) -> Certainty:
        search = self._arrivals.search
        goals = [bit_set(self._targets_at.get(copy.spot, ())) for copy in search.copies]
        return Certainty(self._relay, search.graph, goals, partial(arc_time, self._relay))
