"""Compute the latency of each subscription for the budget checks and the availability report.

Here a publisher and a subscriber on the same broker also count as a pair, because they depend on that broker's
processing time and availability.
"""

from __future__ import annotations

from fractions import Fraction
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.diagnosis.evidence import EngineResults
from momlint.analysers.routed.overlay.following import MessagePath, live_arc, walk
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.latency import Timings, timings
from momlint.analysers.routed.overlay.ragged import without
from momlint.analysers.routed.walk_ends import served_ends
from momlint.base.decimals import decimal_of, written
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import RelatedDraft
from momlint.model.topology.resolved import Topology


class TopicPairs(NamedTuple):
    """The publisher and subscriber brokers of each topic, as parallel int64[K] arrays.

    A pair is ``source * n + dest``, and its two brokers may be the same.

    The arrays are sorted by topic. Within a topic, same-broker pairs come last.
    """

    topic: NDArray[np.int64]
    pair: NDArray[np.int64]


def subscriptions(context: EngineResults, topics: NDArray[np.bool_]) -> TopicPairs:
    """Return the subscriptions of the topics selected by the boolean mask `topics`."""
    keys = context.overlay.keys
    needs = context.needs
    keep = topics[needs.topic]
    parts = [(needs.topic[keep], needs.pair[keep])]
    local_topics, local_pairs = [], []
    for index in np.flatnonzero(topics).tolist():
        topic = context.topology.topics[index]
        for broker in sorted(set(topic.publishers).intersection(topic.subscribers)):
            local_topics.append(index)
            local_pairs.append(keys.pair(broker, broker))
    parts.append((np.array(local_topics, np.int64), np.array(local_pairs, np.int64)))
    topic_of = np.concatenate([topic for topic, _ in parts])
    order = np.argsort(topic_of, kind="stable")
    return TopicPairs(topic_of[order], np.concatenate([pair for _, pair in parts])[order])


def timed(
    context: EngineResults,
    pairs: NDArray[np.int64],
    overlay: Overlay | None = None,
    *,
    with_brokers: bool = True,
    slowest_only: bool = False,
) -> Timings:
    """Measure the hop counts and latencies of the distinct `pairs` (``source * n + dest``), allowing for failover.

    Nothing is delivered in a colour whose failures are unknown. Pass `overlay` to use only the first colours of the
    context. Without `with_brokers`, only links take time. For `slowest_only`, see `Timings.slowest_only`.
    The query stays undecided if a worker does not finish its part.
    """
    overlay_used = context.overlay if overlay is None else overlay
    unknown = without(np.arange(overlay_used.colours), context.all_colours.astype(np.int64))
    source, dest = overlay_used.keys.split_pair(pairs)
    processing = [broker.processing_ms if with_brokers else 0.0 for broker in context.topology.brokers]
    takeover = context.topology.takeover
    if context.ask.spread is not None:
        parts = context.ask.spread.timings(
            overlay_used, processing, source, dest, takeover, unknown, slowest_only=slowest_only
        )
        if parts is not None:
            context.ask.record_unanswered(phrase("how-long-messages-take"), parts.undecided)
            return parts.answer
    measured = timings(overlay_used, processing, source, dest, takeover, unknown)
    return measured.slowest_only(overlay_used) if slowest_only else measured


class Split(NamedTuple):
    """The latency of a path in milliseconds, split into link time and broker time."""

    links: Fraction
    brokers: Fraction

    @property
    def total(self) -> Fraction:
        """Return the total latency in milliseconds."""
        return self.links + self.brokers


def latency_of(topology: Topology, overlay: Overlay, colour: int, path: MessagePath) -> Split:
    """Return the latency of one path."""
    links = Fraction(0)
    for at, to in pairwise(path.brokers):
        arc = live_arc(overlay, colour, at, to)
        links += decimal_of(overlay.arc_latency[arc]) if arc is not None else 0
    return Split(links, sum((decimal_of(topology.brokers[at].processing_ms) for at in path.brokers), Fraction(0)))


class TimedPath(NamedTuple):
    """The brokers of a path, and its latency in milliseconds."""

    latency: Fraction
    brokers: tuple[int, ...]


def fastest_path(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> TimedPath:
    """Return the working path with the lowest latency between two connected brokers, whatever the routes are."""
    import rustworkx

    is_down = overlay.failed_broker[colour]
    is_usable = ~(overlay.failed_link[colour, overlay.arc_link] | is_down[overlay.arc_tail] | is_down[overlay.arc_head])
    if overlay.transit is not None:
        is_usable &= overlay.transit[overlay.arc_head] | (overlay.arc_head == dest)
        is_usable &= overlay.transit[overlay.arc_tail] | (overlay.arc_tail == source)
    delay_of_hop: dict[tuple[int, int], Fraction] = {}
    for arc in np.flatnonzero(is_usable).tolist():
        tail, head = int(overlay.arc_tail[arc]), int(overlay.arc_head[arc])
        delay = decimal_of(overlay.arc_latency[arc]) + decimal_of(topology.brokers[head].processing_ms)
        delay_of_hop[tail, head] = min(delay, delay_of_hop.get((tail, head), delay))
    brokers = [source]
    if source != dest:
        graph = rustworkx.PyDiGraph()
        graph.extend_from_weighted_edge_list([(*hop, float(delay)) for hop, delay in delay_of_hop.items()])
        brokers = list(rustworkx.dijkstra_shortest_paths(graph, source, dest, weight_fn=float)[dest])
    start = decimal_of(topology.brokers[source].processing_ms)
    return TimedPath(sum((delay_of_hop[hop] for hop in pairwise(brokers)), start), tuple(brokers))


def replayed(
    context: EngineResults, colour: int, source: int, dest: int, expected: Fraction
) -> tuple[MessagePath, Split]:
    """Replay one message and return its path and latency.

    Raises `ReplayError` if it does not arrive in exactly `expected` milliseconds.
    """
    path = walk(context.overlay, colour, source, dest)
    split = latency_of(context.topology, context.overlay, colour, path)
    if path.end != "arrived" or split.total != expected:
        raise ReplayError(
            f"the message from {context.name(source)} to {context.name(dest)} takes {written(split.total)} ms "
            f"when it is replayed, and {written(expected)} ms were expected"
        )
    return path, split


def failover_entries(context: EngineResults, colour: int, home: tuple[int, int]) -> list[RelatedDraft]:
    """Return the location of each ``takeover`` entry that moves an end of the pair `home` in `colour`."""
    return [
        RelatedDraft(
            context.topology.takeover_places[failed],
            f"`{context.name(target)}` serves the {noun} of `{context.name(failed)}` after failover",
        )
        for failed, target, noun in served_ends(context.topology, context.overlay, colour, *home).moves
    ]
