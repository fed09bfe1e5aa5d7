"""Reports the messages that exceed a budget of their topic.

MOM601   the worst-case latency exceeds ``max_latency_ms``
MOM602   a message takes more hops than ``max_hops``
MOM604   a budget holds only because of the way in which momlint breaks a tie between equal paths

A ``context.budget_scope`` has searched the lengths of the routes itself. Without one, the rules measure them in an
overlay. Either way, ``context.budgeted`` is the context whose overlay holds the paths to report. Its colours beyond the
declared ones are its own, so a rule switches to it before it names a colour.

``home`` is the brokers of a publisher and a subscriber in normal operation, and ``now`` is their brokers after a
failover. In arrays, such a pair is packed as ``source * n + dest``.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from momlint.base.decimals import written
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, counted, phrase
from momlint.findings import Affected, Draft, RelatedDraft, Witness
from momlint.model.routed.arrays import distinct, without
from momlint.model.routed.queries import RoutingQuery
from momlint.model.routed.required_routes import placed_ends
from momlint.model.routed.tables import NEVER, MessagePath
from momlint.prove.routed.context import leave_budgets_undecided
from momlint.prove.routed.graph.latency import failed_ends, served_ends
from momlint.prove.routed.next_hops.routing import measure, walk
from momlint.prove.routed.timing import LateTopic, Split, fastest_path, latency_of, replayed
from momlint.rules.routed import subjects
from momlint.rules.routed.context import CheckContext

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.budgets import Budget, BudgetModel
    from momlint.prove.routed.budgets.longest import LongPath


#: Stands for a topic without ``max_hops`` in an array of budgets.
_NO_BUDGET: Final = -1


def find_latency_budget_exceeded(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per exceeded budget of ``max_latency_ms``, with its slowest pair.

    Latency is the sum of ``latency_ms`` over the path's links and ``processing_ms`` over its brokers, including both
    ends. Clients of a failed broker are measured from their failover target. Other rules report undelivered messages.
    """
    latencies, topics = context.latencies, context.topology.topics
    if latencies is None:
        return
    context = context.budgeted
    normal_budgets = [topic.normal_latency_ms for topic in topics]
    if any(budget is not None for budget in normal_budgets):
        for late in latencies.late_topics(normal_budgets, with_failures=False):
            yield _latency_draft(context, late, is_normal_budget=True)
    budgets = [topic.max_latency_ms for topic in topics]
    late_topics = list(latencies.late_topics(budgets, with_failures=True))
    if not late_topics:
        return
    late_normally = {late.topic: late for late in latencies.late_topics(budgets, with_failures=False)}
    for late in late_topics:
        if normal_budgets[late.topic] is None:
            yield _with_normal_operation(context, late, late_normally.get(late.topic))
        # The tighter budget has already reported a path that is slowest in normal operation.
        elif not context.without_failure[late.colour]:
            yield _latency_draft(context, late, is_normal_budget=False)


def find_hop_budget_exceeded(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per topic that exceeds ``max_hops``, with the first longest path across all colours.

    Clients of a failed broker are measured from their failover target. Other rules report undelivered messages.

    Without a `BudgetScope`, the check runs one query for each distinct ``max_hops``, over the broker pairs of its
    topics. A pair is packed as ``source * n + dest``.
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
            yield _hop_draft(context.budgeted, index, path, affected)
        return
    bounds = np.array([_NO_BUDGET if bound is None else bound for bound in allowed], dtype=np.int64)
    if context.budgeted is not context:
        # The two contexts share only the declared colours, so the other keys would mean different failures.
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
        yield _hop_draft(context, index, *exceeded[index])


def find_tie_exceeds_budget(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each budget that an equally short path exceeds, with the longest such path."""
    paths = context.longest_paths
    if paths is None:
        return
    leave_budgets_undecided(context.ask, context.topology, paths.found.unfinished)
    context = context.budgeted
    for budget, longest in sorted(paths.found.worst.items(), key=lambda item: item[0][:2]):
        # `longest` is the worst of all equally short paths, and `taken` is the one that momlint chooses.
        if longest.length <= longest.limit or not longest.arcs:
            continue
        taken = walk(context.overlay, longest.colour, longest.source, longest.arcs[-1].head)
        if budget.measure == "latency":
            length = latency_of(context.topology, context.overlay, longest.colour, taken).total / paths.model.unit
            is_exceeded = length > longest.limit
        else:
            is_exceeded = len(taken.brokers) - 1 > longest.limit
        # MOM601 and MOM602 report the path that momlint itself chooses.
        if taken.end != "arrived" or not is_exceeded:
            yield _tie_draft(context, paths.model, budget, longest, taken)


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
    # An end is -1 if its broker has failed, and no failover target works.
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


def _hop_draft(context: CheckContext, index: int, worst: _LongPath, affected: Affected) -> Draft:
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
    related = _failover_entries(context, worst.colour, worst.home)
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


def _with_normal_operation(context: CheckContext, worst: LateTopic, normal: LateTopic | None) -> Draft:
    """Return the finding for a topic. Show its path in `normal` operation if that is late too.

    The data keeps the worst latency, because it identifies the finding in a baseline.
    """
    draft = _latency_draft(context, worst, is_normal_budget=False)
    if normal is None or context.without_failure[worst.colour]:
        return draft
    label = "exceeded in normal operation"
    if worst.latency > normal.latency:
        label += f", and reaches {written(worst.latency)} ms {context.when(worst.colour)}"
    shown = _latency_draft(context, normal, is_normal_budget=False)
    return replace(shown, label=label, data=draft.data, affected=draft.affected, related=())


def _latency_draft(context: CheckContext, late: LateTopic, *, is_normal_budget: bool) -> Draft:
    topic, colour = context.topology.topics[late.topic], late.colour
    at, to, _ = served_ends(context.topology, context.overlay, colour, *late.home)
    walk, split = replayed(context, colour, at, to, late.latency)
    witness = Witness(context.colour_name(colour), context.name(at), context.name(to), context.names(walk.brokers))
    witness = replace(witness, cut=context.failed_names(colour))
    budget, total = written(late.budget), written(late.latency)
    data = {"topic": topic.name, "allowed_ms": budget, "takes_ms": total}
    source, destination = witness.source, witness.destination
    if is_normal_budget:
        data["budget"] = "normal"
        message = phrase(
            "normal-latency-budget",
            topic=topic.name,
            budget=budget,
            source=source,
            destination=destination,
            total=total,
        )
    else:
        message = phrase(
            "latency-budget", topic=topic.name, budget=budget, source=source, destination=destination, total=total
        )
    return Draft(
        "MOM601",
        topic.latency_place,
        message,
        label=f"exceeded{context.unnamed(colour)}",
        label_place=topic.latency_budget_place(has_failure=not is_normal_budget),
        help=_latency_advice(context, late, (at, to), split),
        data=data,
        witness=witness,
        steps=context.steps(walk),
        affected=late.affected,
        related=[*_failover_entries(context, colour, late.home), *context.colour_defined(witness)],
        about=[frozenset([subjects.budget(late.topic, "latency")])],
    )


def _latency_advice(context: CheckContext, late: LateTopic, ends: tuple[int, int], split: Split) -> str:
    """Show the fastest working path if it meets the budget, and otherwise where the time goes."""
    topology = context.topology
    fastest = fastest_path(topology, context.overlay, late.colour, *ends)
    if fastest.latency > late.budget:
        return (
            f"allow more time or shorten the path: links take {written(split.links)} ms, brokers "
            f"{written(split.brokers)} ms"
        )
    faster = f"{arrow(context.names(fastest.brokers))} takes {written(fastest.latency)} ms"
    if context.rows_are_recovery or topology.table_rows or topology.protocol != "shortest-path":
        return f"{faster}: change the routes to use it, or allow more time"
    if topology.routes_by_latency:
        return f"{faster}, but routing ignores `processing_ms`: route by `cost`, or allow more time"
    return f"{faster}, but routing follows `cost`: lower the cost of its links, or set `routing: {{metric: latency}}`"


def _tie_draft(
    context: CheckContext, model: BudgetModel, budget: Budget, longest: LongPath, taken: MessagePath
) -> Draft:
    """Build the finding for a `longest` path over its budget. A latency is a multiple of ``model.unit``."""
    topology, colour = context.topology, longest.colour
    topic = topology.topics[budget.topic]
    brokers = (longest.source, *(arc.head for arc in longest.arcs))
    names = context.names(brokers)
    witness = Witness(context.colour_name(colour), names[0], names[-1], names, cut=context.failed_names(colour))
    advice = "raise the `cost` of one of its links"
    has_failure = not context.without_failure[colour]
    if budget.measure == "latency":
        milliseconds = topic.latency_budget(has_failure=has_failure)
        place, allowed = topic.latency_place, f"{milliseconds:.15g} ms"
        takes = f"{written(longest.length * model.unit)} ms"
        if topology.routes_by_latency:
            advice = "route by `cost` instead, because `metric: latency` ignores `processing_ms`"
        else:
            advice += ", or set `routing: {metric: latency}`"
    else:
        place, allowed, takes = topic.hops_place, counted(longest.limit, "hop"), counted(longest.length, "hop")
        if topology.routes_by_latency:
            advice = "allow more hops, or route by `cost` instead"
    # Point at the first link that momlint's own path avoids, or else at one of several parallel links.
    own_hops = set(pairwise(taken.brokers))
    differing = [arc for arc in longest.arcs if (arc.tail, arc.head) not in own_hops]
    differing += (arc for arc in longest.arcs if len(model.hops[arc.tail][arc.head]) > 1)
    related = [RelatedDraft(topology.links[arc.link].place, "the longer path takes this link") for arc in differing[:1]]
    return Draft(
        "MOM604",
        place,
        phrase("tie-exceeds-budget", topic=topic.name, allowed=allowed, source=names[0], dest=names[-1], takes=takes),
        label=f"depends on a tie{context.unnamed(colour)}",
        label_place=topic.latency_budget_place(has_failure=has_failure) if budget.measure == "latency" else None,
        help=f"a broker may choose {arrow(names)}: {advice}",
        data={"topic": topic.name, "measure": budget.measure},
        witness=witness,
        affected=Affected((topic.name,), 1),
        related=[*related, *_failover_entries(context, colour, longest.home), *context.colour_defined(witness)],
        about=[frozenset([subjects.budget(budget.topic, budget.measure)])],
    )


def _failover_entries(context: CheckContext, colour: int, home: tuple[int, int]) -> list[RelatedDraft]:
    """Return the location of each ``takeover`` entry that moves an end of the pair `home` in `colour`."""
    return [
        RelatedDraft(
            context.topology.takeover_places[failed],
            f"`{context.name(target)}` serves the {noun} of `{context.name(failed)}` after failover",
        )
        for failed, target, noun in served_ends(context.topology, context.overlay, colour, *home).moves
    ]
