"""MOM301: report subscribers that no chain of links connects to a publisher."""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import hop
from momlint.analysers.routed.overlay import cuts
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.ragged import without
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, RelatedDraft, Witness

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.findings import Subject


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per strongly connected component that lacks a required path to or from another."""
    if not context.is_whole("brokers", "links"):
        return
    if not len(context.cut_without_failure):
        return
    keys_of = context.overlay.keys
    component_of = _strong_parts(context.overlay)
    # Blame the smaller component (the later one in a tie), so that each component has at most one finding.
    size = Counter(component_of)
    groups: defaultdict[int, list[int]] = defaultdict(list)
    for key in context.cut_without_failure.tolist():
        _, dest, source = keys_of.split(key)
        ends = component_of[source], component_of[dest]
        blamed = min(ends, key=lambda component: (size[component], -component))
        groups[blamed].append(key)
    for members in groups.values():
        keys = np.array(members, dtype=np.int64)
        yield replace(_draft(context, keys), without=partial(_unreported, context, keys))


def _unreported(context: CheckContext, keys: NDArray[np.int64], is_reported: Callable[[Subject], bool]) -> Draft | None:
    """Rebuild the finding without the pairs that an already reported missing link explains."""
    explained = [
        key
        for blamed in context.causes.blamed
        if blamed.entry.fault == "not-neighbour" and is_reported(hop(blamed.entry.location, blamed.entry.hop))
        for key in blamed.keys
    ]
    unexplained = without(keys, np.array(explained, dtype=np.int64))
    return _draft(context, unexplained) if len(unexplained) else None


def _draft(context: CheckContext, keys: NDArray[np.int64]) -> Draft:
    keys_of = context.overlay.keys
    pairs = context.pairs_of(keys)
    affected = context.affected(keys)
    source, dest = keys_of.split_pair(int(pairs[0]))
    colour = keys_of.colour_of(int(keys[0]))
    context.confirm_cut(keys_of.pack(colour, dest, source))
    witness = Witness(context.colour_name(colour), context.name(source), context.name(dest))
    if affected.topics:
        topic = int(context.needs.topics_of(pairs[:1])[0])
        place = context.subscriber_place(topic, dest)
    else:
        place = context.broker_place(dest)
    advice = f"declare links that lead from `{witness.source}` to `{witness.destination}`"
    if any(link.one_way for link in context.topology.links):
        advice += " (check the direction of one-way links)"
    blocking = _without_transit(context, source, dest)
    if blocking:
        advice = _transit_advice(context, blocking)
    return Draft(
        "MOM301",
        place,
        phrase("unreachable-subscriber", source=witness.source, destination=witness.destination),
        label=f"cannot be reached from `{witness.source}`",
        help=advice,
        witness=witness,
        affected=affected,
        related=[
            RelatedDraft(context.broker_place(broker), f"`{context.name(broker)}` forwards nothing for other brokers")
            for broker in blocking
        ],
        data={"source": context.name(source), "destination": context.name(dest)},
    )


def _without_transit(context: CheckContext, source: int, dest: int) -> tuple[int, ...]:
    """Return the fewest brokers whose ``transit: false`` blocks a chain of links, or none if there is no chain."""
    overlay = context.overlay
    if overlay.transit is None or dest not in overlay.arc_head:
        return ()
    blocking: dict[int, tuple[int, ...]] = {source: ()}
    # Transit brokers go to the front, so the queue stays sorted by the number of blocking brokers.
    waiting = deque([source])
    while waiting:
        broker = waiting.popleft()
        first, last = np.searchsorted(overlay.arc_tail, (broker, broker + 1))
        for head in overlay.arc_head[first:last].tolist():
            if head == dest:
                return blocking[broker]
            if head in blocking:
                continue
            if overlay.transit[head]:
                blocking[head] = blocking[broker]
                waiting.appendleft(head)
            else:
                blocking[head] = (*blocking[broker], head)
                waiting.append(head)
    return ()


def _transit_advice(context: CheckContext, blocking: tuple[int, ...]) -> str:
    """Name the setting. A broker with clients may be an edge with two uplinks, which must not join its hubs."""
    names = listed(context.names(blocking))
    advice = f"the links exist, but `transit: false` stops the messages: remove it if {names} should forward them"
    topics = context.topology.topics
    if not topics or any(blocking[0] in (*topic.publishers, *topic.subscribers) for topic in topics):
        advice += f"; if `{context.name(blocking[0])}` is an edge, link its hubs to each other"
    return advice


def _strong_parts(overlay: Overlay) -> list[int]:
    """Label each broker with the lowest id in its strongly connected component."""
    part, parts = cuts.strong_parts(cuts.AdjacencyLists(overlay))
    names = [min(members) for members in parts]
    return [names[index] for index in part]
