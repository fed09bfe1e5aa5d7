"""MOM601: report messages whose worst-case latency exceeds their topic's limit.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.latencies import WorstLatencies
from momlint.analysers.routed.diagnosis.timing import failover_entries, replayed
from momlint.analysers.routed.overlay.latency import Timings
from momlint.analysers.routed.walk_ends import served_ends
from momlint.base.decimals import decimal_of, written
from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, Witness


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per topic that exceeds ``max_latency_ms``, with its slowest pair and colour.

    Latency is the sum of ``latency_ms`` over the path's links and ``processing_ms`` over its brokers, including both
    ends. Clients of a failed broker are measured from their failover target. Other rules report undelivered messages.
    """
    latencies = context.latencies
    if latencies is None:
        return
    budgets = [topic.max_latency_ms for topic in context.topology.topics]
    wanted, pair_of, timings, worst = latencies.wanted, latencies.pair_of, latencies.timings, latencies.worst
    # Compare ranks instead of latencies, which may exceed int64. Each budget maps to the first rank above it.
    allowed = {
        budget: int(np.searchsorted(worst.values, timings.delays.within(budget), "right"))
        for budget in set(budgets)
        if budget is not None
    }
    limit = np.array([-1 if budget is None else allowed[budget] for budget in budgets], np.int64)
    late = np.flatnonzero(worst.rank[pair_of] >= limit[wanted.topic])
    if not late.size:
        return
    topic, pair = wanted.topic[late], pair_of[late]
    # Sort each topic's pairs slowest first. Break ties by colour, then by pair.
    order = np.lexsort((pair, worst.colour[pair], -worst.rank[pair], topic))
    topic, pair = topic[order], pair[order]
    starts = np.flatnonzero(np.concatenate(([True], topic[1:] != topic[:-1])))
    for index, first, count in zip(
        topic[starts].tolist(),
        pair[starts].tolist(),
        np.diff(np.append(starts, topic.size)).tolist(),
        strict=True,
    ):
        yield _draft(context, timings, worst, index, pair=first, count=count)


def _draft(context: CheckContext, timings: Timings, worst: WorstLatencies, index: int, pair: int, count: int) -> Draft:
    """Build the finding for topic `index`, given its slowest pair and its number of pairs over the limit."""
    topic = context.topology.topics[index]
    colour = int(worst.colour[pair])
    total = int(worst.values[worst.rank[pair]]) * timings.delays.unit
    home = (int(timings.source[pair]), int(timings.dest[pair]))
    at, to, _ = served_ends(context.topology, context.overlay, colour, *home)
    walk, split = replayed(context, colour, at, to, total)
    witness = Witness(context.colour_name(colour), context.name(at), context.name(to), context.names(walk.brokers))
    witness = replace(witness, cut=context.failed_names(colour))
    assert topic.max_latency_ms is not None
    budget = written(decimal_of(topic.max_latency_ms))
    related = failover_entries(context, colour, home)
    return Draft(
        "MOM601",
        topic.latency_place,
        phrase(
            "latency-budget",
            topic=topic.name,
            budget=budget,
            source=witness.source,
            destination=witness.destination,
            total=written(total),
        ),
        label=f"exceeded{context.unnamed(colour)}",
        help=f"allow more time or shorten the path: links take {written(split.links)} ms, brokers "
        f"{written(split.brokers)} ms",
        data={"topic": topic.name, "allowed_ms": budget, "takes_ms": written(total)},
        witness=witness,
        steps=context.steps(walk),
        affected=Affected((topic.name,), count),
        related=[*related, *context.colour_defined(witness)],
    )
