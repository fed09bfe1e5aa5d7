"""MOM307: report routes that deliver only because of the way in which momlint breaks a tie between next hops.

``oslo`` can reach ``riga`` through ``bern`` or ``lima``, at the same cost. The other rules follow ``bern``, which comes
first in ``brokers``. A real router may choose ``lima``, and the message can be lost there in two ways:

- A static route at ``lima`` returns or drops it. The finding points at that route.
- ``lima`` has failed, and the brokers keep their routes after a failure. The finding points at ``oslo``.

This rule searches all ties in each colour, which is a failure scenario. It skips the topics that another rule refutes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.checks.find_failure_not_tolerated import path_breaking_failures
from momlint.analysers.routed.diagnosis import subjects
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.elements import with_failures
from momlint.analysers.routed.overlay.following import entry
from momlint.analysers.routed.overlay.form import NO_ROW
from momlint.analysers.routed.overlay.ragged import distinct, without
from momlint.analysers.routed.query_runner import QueryRunner
from momlint.base.phrasing import arrow, phrase
from momlint.findings import Draft, RelatedDraft, Witness

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.budgets.ties import LosingTie


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each static route that a tie makes harmful, and one for all routes that stay fixed."""
    if not context.ties_may_lose or not context.cutting.input_complete or not context.is_whole("routing.tables"):
        return
    from momlint.analysers.routed.budgets.ties import TieSearch

    model, only_loops = context.model, context.checks_only_loops
    if not only_loops:
        context = _with_tolerated_failures(context)
    pairs = context.failover_pairs if only_loops else _unrefuted_pairs(context)
    ties = TieSearch(model, context.overlay, context.all_colours, only_loops=only_loops).losing_ties(*pairs)
    by_row: dict[int, list[LosingTie]] = defaultdict(list)
    for tie in ties:
        by_row[_blamed_row(context, tie)].append(tie)
    for row, blamed in sorted(by_row.items()):
        yield _draft(context, row, blamed)


def _with_tolerated_failures(context: CheckContext) -> CheckContext:
    """Return a context with a further colour for each tolerated failure that can break a path which stays fixed.

    If the brokers find new routes after a failure, the context has the colours that it needs, and stays as it is.
    """
    topology, overlay = context.topology, context.overlay
    routes_change = topology.heals or context.changes_kept_routes
    if topology.tolerate is None or routes_change or not context.is_whole("groups", "failures.tolerate"):
        return context
    added = with_failures(overlay, context.cutting.elements, path_breaking_failures(context, topology.tolerate))
    extended = replace(
        overlay,
        failed_link=np.concatenate((overlay.failed_link, added.failed_link)),
        failed_broker=np.concatenate((overlay.failed_broker, added.failed_broker)),
    )
    # MOM502 repeats and counts the queries about these colours.
    return CheckContext(topology, extended, QueryRunner("graph", context.ask.timeout), needs=context.needs)


def _unrefuted_pairs(context: CheckContext) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return the sources and destinations of the topics that lose no message on momlint's own next hops."""
    sources, dests = context.failover_pairs
    lost = without(context.not_arriving, context.cut)
    if not len(lost):
        return sources, dests
    needs = context.failover_needs
    is_refuted = np.isin(needs.topic, needs.topics_of(context.causes.required_pairs(lost)))
    is_open = np.isin(context.overlay.keys.pair(sources, dests), needs.pair[~is_refuted])
    return sources[is_open], dests[is_open]


def _blamed_row(context: CheckContext, tie: LosingTie) -> int:
    """Return the static route that loses the message, or `NO_ROW` if fixed routes lead into a failure."""
    if context.keeps and not context.without_failure[tie.colour] and not tie.loops:
        return NO_ROW
    return entry(context.overlay, tie.colour, tie.dest, tie.detours[-1])[1]


def _draft(context: CheckContext, row: int, ties: Sequence[LosingTie]) -> Draft:
    tie = min(ties, key=lambda tie: (not context.without_failure[tie.colour], tie.colour, len(tie.lost)))
    lost, own = context.names(tie.lost), context.names(tie.own)
    source, dest = own[0], context.name(tie.dest)
    fork = _fork(tie)
    witness = Witness(context.colour_name(tie.colour), source, dest, lost, cut=context.failed_names(tie.colour))
    related = context.colour_defined(witness)
    if row == NO_ROW:
        place, subject = context.broker_place(fork), subjects.FIXED_ROUTES
        advice = "let the brokers reroute after a failure"
    else:
        place, subject = context.row_place(row), subjects.row(row)
        advice = "correct or remove this route"
        related.insert(0, RelatedDraft(context.broker_place(fork), "this broker has the choice"))
    if own[-1] == dest:
        advice += f", or set each link's `cost` so that messages take only {arrow(own)}"
    ends = "loops" if tie.loops else phrase("stops-at", broker=lost[-1])
    when = "" if context.without_failure[tie.colour] else f" {context.when(tie.colour)}"
    pairs = distinct(np.array([context.overlay.keys.pair(*other.home) for other in ties], np.int64))
    return Draft(
        "MOM307",
        place,
        phrase("tie-loses-message", source=source, dest=dest, ends=ends, broker=context.name(fork)),
        label=f"delivery depends on a tie{when}",
        help=advice,
        data={"broker": context.name(fork), "destination": dest},
        witness=witness,
        affected=context.of_pairs(pairs),
        related=related,
        about=[frozenset([subject])],
    )


def _fork(tie: LosingTie) -> int:
    """Return the broker at which the lost message leaves momlint's own path."""
    fork = tie.lost[0]
    for broker, own in zip(tie.lost, tie.own, strict=False):
        if broker != own:
            break
        fork = broker
    return fork
