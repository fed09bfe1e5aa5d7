"""MOM601: report messages whose worst-case latency exceeds their topic's limit."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from momlint.analysers.routed.diagnosis import subjects
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.latencies import LateTopic
from momlint.analysers.routed.diagnosis.timing import Split, failover_entries, fastest_path, replayed
from momlint.analysers.routed.walk_ends import served_ends
from momlint.base.decimals import written
from momlint.base.phrasing import arrow, phrase
from momlint.findings import Draft, Witness


def find(context: CheckContext) -> Iterator[Draft]:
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
            yield _draft(context, late, is_normal_budget=True)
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
            yield _draft(context, late, is_normal_budget=False)


def _with_normal_operation(context: CheckContext, worst: LateTopic, normal: LateTopic | None) -> Draft:
    """Return the finding for a topic. Show its path in `normal` operation if that is late too.

    The data keeps the worst latency, because it identifies the finding in a baseline.
    """
    draft = _draft(context, worst, is_normal_budget=False)
    if normal is None or context.without_failure[worst.colour]:
        return draft
    label = "exceeded in normal operation"
    if worst.latency > normal.latency:
        label += f", and reaches {written(worst.latency)} ms {context.when(worst.colour)}"
    shown = _draft(context, normal, is_normal_budget=False)
    return replace(shown, label=label, data=draft.data, affected=draft.affected, related=())


def _draft(context: CheckContext, late: LateTopic, *, is_normal_budget: bool) -> Draft:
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
        help=_advice(context, late, (at, to), split),
        data=data,
        witness=witness,
        steps=context.steps(walk),
        affected=late.affected,
        related=[*failover_entries(context, colour, late.home), *context.colour_defined(witness)],
        about=[frozenset([subjects.budget(late.topic, "latency")])],
    )


def _advice(context: CheckContext, late: LateTopic, ends: tuple[int, int], split: Split) -> str:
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
