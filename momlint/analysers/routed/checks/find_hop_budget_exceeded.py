"""MOM602: report messages that take more hops than their topic allows.

Without a `BudgetScope`, the check runs one query for each distinct ``max_hops``, over the broker pairs of its topics. A
pair is packed as ``source * n + dest``.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from momlint.analysers.routed.diagnosis import subjects
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.timing import failover_entries
from momlint.analysers.routed.overlay.following import measure, walk
from momlint.analysers.routed.overlay.latency import failed_ends, placed_ends
from momlint.analysers.routed.overlay.ragged import distinct, without
from momlint.analysers.routed.overlay.tables import NEVER
from momlint.analysers.routed.questions.question import RoutingQuery
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, counted, phrase
from momlint.findings import Affected, Draft, Witness

if TYPE_CHECKING:
    from numpy.typing import NDArray

#: Stands for a topic without ``max_hops`` in an array of budgets.
_NO_BUDGET: Final = -1


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per topic that exceeds ``max_hops``, with the first longest path across all colours.

    Clients of a failed broker are measured from their failover target. Other rules report undelivered messages.
    """
    if not context.is_whole("brokers", "links", "routing.tables"):
        return
    allowed = [topic.max_hops for topic in context.topology.topics]
    if allowed.count(None) == len(allowed):
        return
    lost = context.broken  # A proof of the budgets needs this query, even if no rule about delivery is selected.
    if (scope := context.budget_scope) is not None:
        for index, route, affected in scope.over_limit("hops", allowed, with_failures=True):
            path = _LongPath(route.length, scope.colour_of[route.scenario], route.ends, route.home)
            yield _draft(context.budgeted, index, path, affected)
        return
    bounds = np.array([_NO_BUDGET if bound is None else bound for bound in allowed], dtype=np.int64)
    if context.budgeted is not context:
        lost = lost[context.overlay.keys.colour_of(lost) < max(context.named_colours, 1)]
        context = context.budgeted
    needs = context.failover_needs
    bound_of = bounds[needs.topic]
    # For each topic index: its longest path, and its pairs over the limit.
    exceeded: dict[int, tuple[_LongPath, Affected]] = {}
    for bound in distinct(bound_of[bound_of != _NO_BUDGET]).tolist():
        with_bound = np.flatnonzero(bound_of == bound)
        pairs = distinct(needs.pair[with_bound])
        topics = [topic.name for topic in context.topology.topics if topic.max_hops == bound]
        context.ask.record_scope(_subject(bound), topics)
        late = _LongPaths.joined(
            _without_failover(context, pairs, bound, lost), _after_failover(context, pairs, bound)
        ).worst_of_each_pair()
        exceeded.update(_by_topic(context, late, needs.topic[with_bound], needs.pair[with_bound]))
    for index in sorted(exceeded):
        yield _draft(context, index, *exceeded[index])


class _LongPath(NamedTuple):
    """A path over the hop limit: its length, its colour, and its endpoints after and before failover."""

    hops: int
    colour: int
    now: tuple[int, int]
    home: tuple[int, int]


class _LongPaths(NamedTuple):
    """The message paths that exceed a hop limit, as int64 arrays.

    `home` and `now` are the packed broker pair before and after failover.
    """

    hops: NDArray[np.int64]
    colour: NDArray[np.int64]
    now: NDArray[np.int64]
    home: NDArray[np.int64]

    @classmethod
    def joined(cls, *batches: _LongPaths) -> _LongPaths:
        """Concatenate several sets of paths."""
        return cls(*(np.concatenate(columns) for columns in zip(*batches, strict=True)))

    def worst_of_each_pair(self) -> _LongPaths:
        """Return the longest path between each publisher and subscriber, sorted by their brokers before failover.

        Ties go to the first colour.
        """
        order = np.lexsort((self.colour, -self.hops, self.home))
        home = self.home[order]
        first = order[np.concatenate(([True], home[1:] != home[:-1]))] if order.size else order
        return _LongPaths(*(column[first] for column in self))


_NONE = _LongPaths(*[np.zeros(0, np.int64)] * 4)


def _by_topic(
    context: CheckContext, late: _LongPaths, topic: NDArray[np.int64], pair: NDArray[np.int64]
) -> Iterator[tuple[int, tuple[_LongPath, Affected]]]:
    """Yield each affected topic with its longest path and its pairs over the limit.

    `topic` and `pair` are parallel arrays: ``topic[i]`` requires ``pair[i]``.
    """
    if not late.home.size:
        return
    # Find each pair's position in `late`, and drop the pairs that are not in it.
    row = np.minimum(np.searchsorted(late.home, pair), late.home.size - 1)
    hit = np.flatnonzero(late.home[row] == pair)
    topic, row = topic[hit], row[hit]
    # Group by topic, with the longest path first.
    order = np.lexsort((row, late.colour[row], -late.hops[row], topic))
    topic, row = topic[order], row[order]
    starts = np.flatnonzero(np.concatenate(([True], topic[1:] != topic[:-1]))) if topic.size else topic
    ends = np.append(starts[1:], topic.size)
    keys = context.overlay.keys
    for first, last in zip(starts.tolist(), ends.tolist(), strict=False):
        worst = row[first]
        now, home = (keys.split_pair(int(ends_of[worst])) for ends_of in (late.now, late.home))
        affected = context.of_topic(int(topic[first]), late.home[distinct(row[first:last])])
        yield (
            int(topic[first]),
            (_LongPath(int(late.hops[worst]), int(late.colour[worst]), now, home), affected),
        )


def _subject(bound: int) -> str:
    return f"whether topics arrive within {counted(bound, 'hop')}"


def _without_failover(
    context: CheckContext, pairs: NDArray[np.int64], bound: int, lost: NDArray[np.int64]
) -> _LongPaths:
    """Return the paths between `pairs` that arrive after more than `bound` hops. `lost` is known not to arrive."""
    n = context.overlay.n
    if bound >= n - 1:
        return _NONE  # a delivered message takes fewer than n hops
    source, dest = context.overlay.keys.split_pair(pairs)
    question = RoutingQuery("arrive-within", source.astype(np.int32), dest.astype(np.int32), context.all_colours, bound)
    failing = context.refuted(question, _subject(bound))
    failing = without(failing, lost)
    colour, dest, source = context.overlay.keys.split(failing)
    return _longer(context, bound, colour, (source, dest), (source, dest))


def _after_failover(context: CheckContext, pairs: NDArray[np.int64], bound: int) -> _LongPaths:
    """Return the paths that exceed `bound` hops after clients have failed over."""
    takeover, overlay = context.topology.takeover, context.overlay
    if not takeover:
        return _NONE
    source, dest = (ends.astype(np.int32) for ends in overlay.keys.split_pair(pairs))
    colour, pair = failed_ends(overlay, source, dest)
    known = np.isin(colour, context.all_colours)
    colour, pair = colour[known], pair[known]
    at, to = placed_ends(overlay, colour, source[pair], dest[pair], takeover)
    is_served = (at >= 0) & (to >= 0)
    home = source[pair[is_served]], dest[pair[is_served]]
    return _longer(context, bound, colour[is_served], (at[is_served], to[is_served]), home)


def _longer(
    context: CheckContext,
    bound: int,
    colour: NDArray[np.int64],
    now: tuple[NDArray[np.integer], NDArray[np.integer]],
    home: tuple[NDArray[np.integer], NDArray[np.integer]],
) -> _LongPaths:
    """Return the paths that reach their destination in more than `bound` hops."""
    keys = context.overlay.keys
    hops = measure(context.overlay, colour, now[0], now[1])
    too_long = np.flatnonzero((hops != NEVER) & (hops > bound))
    now_pair, home_pair = (
        keys.pair(source[too_long].astype(np.int64), dest[too_long].astype(np.int64)) for source, dest in (now, home)
    )
    return _LongPaths(hops[too_long].astype(np.int64), colour[too_long].astype(np.int64), now_pair, home_pair)


def _draft(context: CheckContext, index: int, worst: _LongPath, affected: Affected) -> Draft:
    topic = context.topology.topics[index]
    path = walk(context.overlay, worst.colour, *worst.now)
    if path.end != "arrived" or len(path.brokers) - 1 != worst.hops:
        raise ReplayError(f"a walk of {worst.hops} hops does not replay: {arrow(context.names(path.brokers))}")
    source, dest = context.names(worst.now)
    witness = Witness(
        context.colour_name(worst.colour),
        source,
        dest,
        context.names(path.brokers),
        cut=context.failed_names(worst.colour),
    )
    related = failover_entries(context, worst.colour, worst.home)
    return Draft(
        "MOM602",
        topic.hops_place,
        phrase(
            "hop-budget",
            topic=topic.name,
            allowed=counted(topic.max_hops or 0, "hop"),
            source=source,
            dest=dest,
            hops=worst.hops,
        ),
        label=phrase("hops-exceeded", when=context.unnamed(worst.colour)),
        help="allow more hops, or shorten the path",
        data={"topic": topic.name, "allowed_hops": topic.max_hops or 0, "takes_hops": worst.hops},
        witness=witness,
        steps=context.steps(path),
        affected=affected,
        related=[*related, *context.colour_defined(witness)],
        about=[frozenset([subjects.budget(index, "hops")])],
    )
