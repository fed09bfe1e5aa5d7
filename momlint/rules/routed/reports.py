"""Builds two optional sections of the report: ``check --explain-transients`` and ``check --report availability``.

The first is about the loops that occur while brokers switch tables. The second gives the probability that each
subscription meets its budgets.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.phrasing import arrow, counted
from momlint.model.routed.tables import NEVER
from momlint.prove.routed.graph.availability import Weights, weights
from momlint.prove.routed.graph.latency import Timings
from momlint.prove.routed.graph.transient_loops import MixedLoops, mixed_loops
from momlint.prove.routed.graph.update_orders import Order, update_order
from momlint.prove.routed.table_scans import replayed
from momlint.prove.routed.timing import subscriptions, timed
from momlint.rules.routed.context import CheckContext

#: The number of decimal places to print. Lower bounds are rounded down and upper bounds up.
PLACES = 9
#: The placeholder topic name used when the topology declares no topics.
ANY_TOPIC = "(any)"


def explain_transients(context: CheckContext) -> Iterator[str]:
    """Yield the lines of the transient loop section for one topology, without the title.

    For each failure colour, the section lists the destinations that can loop, with an example cycle. It then gives a
    loop-free order for updating the brokers, or explains why none exists.
    """
    if not context.topology.colours_declared:
        yield "no failure scenarios are declared, so brokers never switch tables"
        return
    if not context.has_normal_routes:
        yield "unknown: part of the topology could not be read, or no failure scenario covers normal operation"
        return
    back = mixed_loops(context.complete_overlay)
    failed = mixed_loops(back.overlay, "failed", back)
    loops_during_failure = set(failed.columns.tolist())
    if not back.size:
        yield f"no loop is possible while brokers change between {counted(len(context.topology.colours), 'scenario')}"
        return
    # The loops are sorted by colour. Each colour has a heading, a line for each destination, and its update order.
    current_colour: int | None = None
    for index, (colour, dest, column) in enumerate(
        zip(back.colour.tolist(), back.dest.tolist(), back.columns.tolist(), strict=True)
    ):
        if colour != current_colour:
            if current_colour is not None:
                yield from _order_lines(context, back, failed, current_colour)
            current_colour = colour
            count = int((back.colour == colour).sum())
            yield f"scenario {_scenario_title(context, colour)}: loops are possible for {counted(count, 'destination')}"
        remark = "" if column in loops_during_failure else " (only when returning to normal)"
        yield f"  towards {context.name(dest)}: {arrow(context.names(replayed(back, index, context.name)))}{remark}"
    assert current_colour is not None
    yield from _order_lines(context, back, failed, current_colour)


def explain_availability(context: CheckContext) -> Iterator[str]:
    """Yield the lines of the availability section for one topology, without the title.

    Colours are disjoint events in which exactly the listed elements have failed. The lower bound is the total
    probability of the colours in which the message arrives in time, allowing for failover. The upper bound adds the
    probability of all cases that no colour covers.
    """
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


def _scenario_title(context: CheckContext, colour: int) -> str:
    """Return the colour's name followed by its failed links and brokers."""
    scenario = context.topology.colours[colour]
    names = [context.topology.links[link].id for link in scenario.failed_links]
    names += context.names(scenario.failed_brokers)
    return f"{scenario.name} ({', '.join(names)} failed)" if names else f"{scenario.name} (nothing failed)"


def _order_lines(context: CheckContext, back: MixedLoops, failed: MixedLoops, colour: int) -> Iterator[str]:
    """Yield the lines that give a loop-free update order for `colour`, or explain why there is none.

    `back` holds the loops that can occur on the return to normal, and `failed` those that can occur while the failure
    lasts.
    """
    two_way_order = update_order(list(back.cores(colour)))
    if two_way_order.verdict == "found":
        names = context.names(two_way_order.brokers)
        yield f"  order without loops: {arrow(names)}; back to normal: {arrow(reversed(names))}; others switch any time"
        return
    cores = list(failed.cores(colour))
    if cores == list(back.cores(colour)):
        yield f"  order without loops: {_no_order_reason(context, two_way_order)}"
        return
    # Failed elements drop messages, so switching to the failure colour may have a safe order even if switching back has
    # none.
    failure_order = update_order(cores)
    if failure_order.verdict == "found":
        order = arrow(context.names(failure_order.brokers)) or "any"
        yield f"  order without loops, when the failure starts: {order}; others switch any time"
    else:
        yield f"  order without loops, when the failure starts: {_no_order_reason(context, failure_order)}"
    yield f"  order without loops, back to normal: {_no_order_reason(context, two_way_order)}"


def _no_order_reason(context: CheckContext, order: Order) -> str:
    """Explain why no loop-free update order was found."""
    if order.conflict:
        constraints = (
            f"{context.name(constraint.first)} must change before {context.name(constraint.second)} (towards "
            f"{context.name(constraint.dest)})"
            for constraint in order.conflict
        )
        return f"none: {', '.join(constraints)}"
    brokers = ", ".join(context.names(order.involved))
    if order.verdict == "none":
        return f"none: every order of {brokers} loops"
    return f"not found after trying {order.sets:,} subsets of these brokers: {brokers}"


class Served(NamedTuple):
    """A subscription with lower and upper bounds on the probability that it meets its budgets.

    Both bounds are exact integer multiples of ``1 / Weights.whole``.
    """

    topic: str
    source: int
    dest: int
    at_least: int
    at_most: int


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


#: The title of each section, and the function that yields its lines.
SECTIONS = {"transients": ("Transients", explain_transients), "availability": ("Availability", explain_availability)}
