"""Measure the routes that have a latency budget."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fractions import Fraction
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.diagnosis.evidence import EngineResults
from momlint.analysers.routed.diagnosis.timing import subscriptions, timed
from momlint.analysers.routed.overlay.latency import Timings
from momlint.analysers.routed.overlay.tables import NEVER
from momlint.base.decimals import decimal_of
from momlint.findings import Affected


class LateTopic(NamedTuple):
    """A topic over its budget: its slowest pair before failover, and all the pairs that are over the budget."""

    topic: int
    budget: Fraction
    colour: int
    home: tuple[int, int]
    latency: Fraction
    affected: Affected


class BudgetedLatencies:
    """The latencies of the topics that have ``max_latency_ms``, in every colour.

    `pairs` holds their distinct broker pairs, and `pair_of` the position in it of each subscription in `wanted`.
    """

    def __init__(self, context: EngineResults) -> None:
        self._context = context
        has_budget = [topic.has_latency_budget for topic in context.topology.topics]
        self.wanted = subscriptions(context, np.array(has_budget, np.bool_))
        self.pairs, self.pair_of = np.unique(self.wanted.pair, return_inverse=True)

    @cached_property
    def timings(self) -> Timings:
        """Return the hops and latencies of `pairs`, in normal operation and in their slowest colours."""
        return timed(self._context, self.pairs, slowest_only=True)

    @cached_property
    def worst(self) -> WorstLatencies:
        """Return the highest latency of each of `pairs`."""
        return _worst(self.timings)

    @cached_property
    def worst_normally(self) -> WorstLatencies:
        """Return the highest latency of each of `pairs` while nothing has failed."""
        return _worst_in(self.timings, np.flatnonzero(self._context.without_failure))

    def late_topics(self, budgets: Sequence[float | None], *, with_failures: bool) -> Iterator[LateTopic]:
        """Yield the topics whose highest latency exceeds their entry of `budgets`."""
        worst = self.worst if with_failures else self.worst_normally
        wanted, pair_of, timings = self.wanted, self.pair_of, self.timings
        # Compare ranks instead of latencies, which may exceed int64. Each budget maps to the first rank above it.
        allowed = {
            budget: int(np.searchsorted(worst.values, timings.delays.within(budget), "right"))
            for budget in set(budgets)
            if budget is not None
        }
        limit = np.array([len(worst.values) if budget is None else allowed[budget] for budget in budgets], np.int64)
        late = np.flatnonzero(worst.rank[pair_of] >= limit[wanted.topic])
        if not late.size:
            return
        topic, pair = wanted.topic[late], pair_of[late]
        # Sort each topic's pairs slowest first. Break ties by colour, then by pair.
        order = np.lexsort((pair, worst.colour[pair], -worst.rank[pair], topic))
        topic, pair = topic[order], pair[order]
        starts = np.flatnonzero(np.concatenate(([True], topic[1:] != topic[:-1])))
        ends = np.append(starts[1:], pair.size)
        for start, end in zip(starts.tolist(), ends.tolist(), strict=True):
            index, slowest = int(topic[start]), int(pair[start])
            yield LateTopic(
                topic=index,
                budget=decimal_of(budgets[index] or 0.0),
                colour=int(worst.colour[slowest]),
                home=(int(timings.source[slowest]), int(timings.dest[slowest])),
                latency=int(worst.values[worst.rank[slowest]]) * timings.delays.unit,
                affected=self._context.of_topic(index, self.pairs[pair[start:end]]),
            )

    def slowest_ms(self) -> float:
        """Return the highest latency of any message that arrives."""
        return float(int(self.worst.values[-1]) * self.timings.delays.unit) if len(self.worst.values) else 0.0


class WorstLatencies(NamedTuple):
    """The worst-case latency of each pair.

    `rank` (int64[P]) indexes the sorted `values` (integer units), or is -1 if the pair never delivers. `colour`
    (int64[P]) is the first colour with that latency.
    """

    values: NDArray[Any]
    rank: NDArray[np.int64]
    colour: NDArray[np.int64]


def _worst(timings: Timings) -> WorstLatencies:
    """Return each pair's highest latency over the colours that use its normal path and those that differ."""
    # Collect the candidates: each pair's normal path, and its path in each colour that differs.
    as_base = np.flatnonzero((timings.hops != NEVER) & (timings.first_as_base < timings.colours))
    other = np.flatnonzero(timings.colour_hops != NEVER)
    pair = np.concatenate((as_base, timings.pair[other]))
    colour = np.concatenate((timings.first_as_base[as_base], timings.colour[other].astype(np.int64)))
    latency = np.concatenate((timings.latency[as_base], timings.colour_latency[other]))
    return _slowest(timings, pair, colour, latency)


def _worst_in(timings: Timings, colours: NDArray[np.intp]) -> WorstLatencies:
    """Return each pair's highest latency over a few ascending colours."""
    shape = (timings.source.size, colours.size)
    hops = np.broadcast_to(timings.hops[:, None], shape).copy()
    latency = np.broadcast_to(timings.latency[:, None], shape).copy()
    differs = np.isin(timings.colour, colours)
    cell = timings.pair[differs], np.searchsorted(colours, timings.colour[differs])
    hops[cell], latency[cell] = timings.colour_hops[differs], timings.colour_latency[differs]
    pair, column = np.nonzero(hops != NEVER)
    return _slowest(timings, pair, colours[column], latency[pair, column])


def _slowest(timings: Timings, pair: NDArray[Any], colour: NDArray[Any], latency: NDArray[Any]) -> WorstLatencies:
    """Keep the slowest candidate of each pair. The three arrays have one element for each candidate."""
    values, rank = np.unique(latency, return_inverse=True)
    order = np.lexsort((colour, -rank, pair))
    pair, colour, rank = pair[order], colour[order], rank[order]
    first = np.flatnonzero(np.concatenate(([True], pair[1:] != pair[:-1]))) if pair.size else np.zeros(0, np.intp)
    ranks = np.full(timings.source.size, -1, np.int64)
    colours = np.zeros(timings.source.size, np.int64)
    ranks[pair[first]] = rank[first]
    colours[pair[first]] = colour[first]
    return WorstLatencies(values, ranks, colours)
