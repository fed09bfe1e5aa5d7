"""Resolves latency budgets and ``routing.metric``."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from decimal import Decimal
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.resolution.context import MAX_RELATED, ResolutionContext
from momlint.model.topology.resolved import Link

if TYPE_CHECKING:
    from momlint.model.topology.model import TopicEntry


def resolve_budgets(context: ResolutionContext, entry: TopicEntry, topic: Place) -> tuple[float | None, float | None]:
    """Resolve a topic's latency budget for every scenario, and its tighter one for normal operation.

    Report a budget that is empty, or higher for normal operation than for a failure.
    """
    budget = entry.max_latency_ms
    if budget is None or isinstance(budget, float):
        return budget, None
    place = Place(topic.document, (*topic.path, "max_latency_ms"))
    if budget.normal is None and budget.failure is None:
        context.drafts.append(Draft("MOM102", place, phrase("empty-budget"), "write a number, or remove the key"))
    elif budget.normal is not None and budget.failure is not None and budget.normal > budget.failure:
        context.drafts.append(Draft("MOM102", place, phrase("normal-above-failure"), "swap the two values"))
        return None, None
    return budget.failure, budget.normal


def routes_by_latency(context: ResolutionContext) -> bool:
    """Return whether ``routing.metric`` is ``latency``."""
    first: Place | None = None
    metric = "cost"
    for number, model in context.models:
        if model.routing is None or "routing.metric" not in context.documents[number].order:
            continue
        place = Place(number, ("routing", "metric"), "key")
        if first is None:
            first, metric = place, model.routing.metric
        else:
            context.report_duplicate("`routing.metric`", place, first)
    return metric == "latency"


def with_latencies_as_costs(context: ResolutionContext, links: Sequence[Link]) -> list[Link]:
    """Replace the cost of each link with its latency, so that every command routes by it.

    Report the links that state no latency, because they would attract all traffic.
    """
    unknown = [link for link in links if not link.has_latency]
    if unknown and "links" not in context.incomplete:
        context.incomplete.add("links")
        context.drafts.append(
            Draft(
                "MOM102",
                unknown[0].place,
                phrase("metric-without-latency", link=unknown[0].id),
                "give each link a `latency_ms` for every direction, or remove `metric: latency`",
                related=[
                    RelatedDraft(link.place, "this link has none either") for link in unknown[1 : MAX_RELATED + 1]
                ],
            )
        )
    least = _negligible_cost(links)
    routed = []
    for link in links:
        cost_back = None if link.latency_ms_back is None else link.latency_ms_back or least
        routed.append(replace(link, cost=link.latency_ms or least, cost_back=cost_back))
    return routed


def _negligible_cost(links: Sequence[Link]) -> float:
    """Return the cost of a link of 0 ms. A cost of 0 would let next hops form a loop.

    All such links together cost less than the smallest difference between the latencies of two paths.
    """
    decimals = 0
    for link in links:
        for latency in (link.latency_ms, link.latency_ms_back or 0.0):
            decimals = max(decimals, -int(Decimal(repr(latency)).as_tuple().exponent))
    return float(f"1e-{min(decimals + len(str(len(links))), 300)}")
