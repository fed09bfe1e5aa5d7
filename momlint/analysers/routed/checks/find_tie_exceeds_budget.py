"""MOM604: report budgets that hold only because of the way in which momlint breaks a tie between equal paths."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import TYPE_CHECKING

from momlint.analysers.routed.diagnosis import subjects
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.timing import failover_entries, latency_of
from momlint.analysers.routed.overlay.following import MessagePath, walk
from momlint.base.decimals import written
from momlint.base.phrasing import arrow, counted, phrase
from momlint.findings import Affected, Draft, RelatedDraft, Witness

if TYPE_CHECKING:
    from momlint.analysers.routed.budgets.longest import LongPath
    from momlint.analysers.routed.budgets.model import Budget, BudgetModel


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each budget that an equally short path exceeds, with the longest such path."""
    paths = context.longest_paths
    if paths is None:
        return
    context.leave_budgets_undecided(paths.found.unfinished)
    context = context.budgeted
    for budget, longest in sorted(paths.found.worst.items(), key=lambda item: item[0][:2]):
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
            yield _draft(context, paths.model, budget, longest, taken)


def _draft(context: CheckContext, model: BudgetModel, budget: Budget, longest: LongPath, taken: MessagePath) -> Draft:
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
        related=[*related, *failover_entries(context, colour, longest.home), *context.colour_defined(witness)],
        about=[frozenset([subjects.budget(budget.topic, budget.measure)])],
    )
