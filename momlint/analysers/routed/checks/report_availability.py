"""Build the ``check --report availability`` table: the probability that each subscription meets its budgets.

Colours are disjoint events in which exactly the listed elements have failed. The lower bound is the total probability
of the colours in which the message arrives in time, allowing for failover. The upper bound adds the probability of all
cases that no colour covers.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.timing import subscriptions, timed
from momlint.analysers.routed.overlay.latency import Timings
from momlint.analysers.routed.overlay.probabilities import Weights, weights
from momlint.analysers.routed.overlay.tables import NEVER
from momlint.base.phrasing import counted

TITLE = "Availability"
#: The number of decimal places to print. Lower bounds are rounded down and upper bounds up.
PLACES = 9
#: The placeholder topic name used when the topology declares no topics.
ANY_TOPIC = "(any)"


class Served(NamedTuple):
    """A subscription with lower and upper bounds on the probability that it meets its budgets.

    Both bounds are exact integer multiples of ``1 / Weights.whole``.
    """

    topic: str
    source: int
    dest: int
    at_least: int
    at_most: int


def explain(context: CheckContext) -> Iterator[str]:
    """Yield the lines of the availability section for one topology, without the title."""
    topology = context.topology
    if not context.is_whole("brokers", "links", "routing.tables", "failures.recovery"):
        yield "unknown: part of the topology could not be read"
        return
    availabilities = [
        *(link.availability for link in topology.links),
        *(broker.availability for broker in topology.brokers),
    ]
    unknown_links = sum(link.availability is None for link in topology.links)
    unknown_brokers = sum(broker.availability is None for broker in topology.brokers)
    if unknown_links + unknown_brokers == len(availabilities):
        yield "no link or broker declares an `availability`, so all are assumed never to fail"
        return
    rows, chances = served(context)
    if context.needs_each_uplink:
        yield "edges are assumed to use their best uplink, although the topology has `uplinks: one`"
    if unknown_links or unknown_brokers:
        yield (
            f"{counted(unknown_links, 'link')} and {counted(unknown_brokers, 'broker')} without `availability` are "
            "assumed never to fail"
        )
    colours = context.declared_overlay.colours
    verb = "covers" if colours == 1 else "cover"
    yield f"{counted(colours, 'failure scenario')} {verb} {_decimal(chances.covered, chances.whole)} of all cases"
    if not rows:
        yield "there are no subscriptions"
        return
    cells = [("topic", "subscription", "served at least", "at most")]
    for row in rows:
        pair = f"{context.name(row.source)} → {context.name(row.dest)}"
        at_most = _decimal(row.at_most, chances.whole, up=True)
        cells.append((row.topic, pair, _decimal(row.at_least, chances.whole), at_most))
    widths = [max(len(cell[column]) for cell in cells) for column in range(4)]
    for topic, pair, least, most in cells:
        yield f"{topic:<{widths[0]}}  {pair:<{widths[1]}}  {least:>{widths[2]}}  {most:>{widths[3]}}"


def served(context: CheckContext) -> tuple[list[Served], Weights]:
    """Return the availability of each subscription, in declaration order, and the probability of each colour."""
    topology, keys = context.topology, context.declared_overlay.keys
    availability = [
        *(link.availability for link in topology.links),
        *(broker.availability for broker in topology.brokers),
    ]
    known = set(context.declared_colours.tolist())
    links = context.declared_overlay.links
    # List the failed elements of each colour, as indices into `availability`: links first, then brokers.
    events: list[list[int]] = [[] for _ in range(context.declared_overlay.colours)]
    for failed, offset in ((context.declared_overlay.failed_link, 0), (context.declared_overlay.failed_broker, links)):
        for colour, element in zip(*(axis.tolist() for axis in failed.nonzero()), strict=True):
            events[colour].append(element + offset)
    # A colour whose failures could not be read gets probability 0.
    known_weights = weights(availability, [events[colour] for colour in sorted(known)])
    by_colour = dict(zip(sorted(known), known_weights.weight, strict=True))
    chances = Weights(
        tuple(by_colour.get(colour, 0) for colour in range(context.declared_overlay.colours)), known_weights.whole
    )

    if topology.topics:
        wanted = subscriptions(context, np.ones(len(topology.topics), np.bool_))
        pairs = np.unique(wanted.pair)
    else:
        pairs = keys.pair(context.declared_overlay.pair_source, context.declared_overlay.pair_dest)
    timing = timed(context, pairs, context.declared_overlay)
    place = {pair: index for index, pair in enumerate(pairs.tolist())}
    calculator = _Availability(timing, chances, context.without_failure[: timing.colours])
    uncovered = chances.whole - chances.covered
    rows = []
    for topic, max_latency, max_hops, source, dest in _wanted(context, pairs.tolist()):
        weight = calculator.weight(place[keys.pair(source, dest)], max_latency, max_hops)
        rows.append(Served(topic, source, dest, weight, weight + uncovered))
    return rows, chances


class _LatencyBudgets(NamedTuple):
    """A topic's budgets in milliseconds. None means no budget."""

    normal: float | None = None
    failure: float | None = None


def _wanted(context: CheckContext, pairs: Sequence[int]) -> Iterator[tuple[str, _LatencyBudgets, int | None, int, int]]:
    """Yield (topic, latency budgets, hop budget, publisher, subscriber) for each subscription."""
    if not context.topology.topics:
        for pair in pairs:
            yield ANY_TOPIC, _LatencyBudgets(), None, *context.declared_overlay.keys.split_pair(pair)
    for topic in context.topology.topics:
        budgets = _LatencyBudgets(topic.latency_budget(has_failure=False), topic.latency_budget(has_failure=True))
        for source in topic.publishers:
            for dest in topic.subscribers:
                yield topic.name, budgets, topic.max_hops, source, dest


class _Availability:
    """Computes and caches the probability that a broker pair delivers within its budgets."""

    def __init__(self, timing: Timings, chances: Weights, is_normal: NDArray[np.bool_]) -> None:
        self.is_normal = is_normal.tolist()
        self.normal_weight = sum(chances.weight[colour] for colour in np.flatnonzero(is_normal).tolist())
        self.timing = timing
        self.chances = chances
        self.colours = timing.colour.tolist()
        self.known: dict[tuple[int, _LatencyBudgets, int | None], int] = {}

    def weight(self, pair: int, max_latency: _LatencyBudgets, max_hops: int | None) -> int:
        """Return the probability that a broker pair delivers within its budgets, as an integer weight."""
        key = (pair, max_latency, max_hops)
        if key not in self.known:
            self.known[key] = self._weight(*key)
        return self.known[key]

    def _weight(self, pair: int, max_latency: _LatencyBudgets, max_hops: int | None) -> int:
        """Return the total weight of the colours in which a pair delivers within both budgets. None means no budget."""
        timing, weight = self.timing, self.chances.weight
        normal, failure = (None if budget is None else timing.delays.within(budget) for budget in max_latency)

        def in_time(hops: int, latency: int, limit: int | None) -> bool:
            return hops != NEVER and (limit is None or latency <= limit) and (max_hops is None or hops <= max_hops)

        # Start from the result for the base tables, then adjust for the colours that differ.
        base = int(timing.hops[pair]), int(timing.latency[pair])
        total = self.normal_weight * in_time(*base, normal)
        total += (self.chances.covered - self.normal_weight) * in_time(*base, failure)
        for index in range(int(timing.start[pair]), int(timing.start[pair + 1])):
            colour = self.colours[index]
            limit = normal if self.is_normal[colour] else failure
            is_served = in_time(int(timing.colour_hops[index]), int(timing.colour_latency[index]), limit)
            total += weight[colour] * (is_served - in_time(*base, limit))
        return total


def _decimal(weight: int, whole: int, *, up: bool = False) -> str:
    """Format ``weight / whole`` with `PLACES` decimals, rounding down or up so that a bound stays valid."""
    scaled, rest = divmod(weight * 10**PLACES, whole)
    if up and rest > 0:
        scaled += 1
    return f"{scaled // 10**PLACES}.{scaled % 10**PLACES:0{PLACES}}"
