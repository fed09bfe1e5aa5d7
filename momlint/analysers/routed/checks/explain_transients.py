"""Build the ``check --explain-transients`` section about loops that occur while brokers switch tables.

For each failure colour, the section lists the destinations that can loop, with an example cycle. It then gives a
loop-free order for updating the brokers, or explains why none exists.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.orders import Order, update_order
from momlint.analysers.routed.overlay.sweeps import replayed
from momlint.analysers.routed.overlay.transients import MixedLoops, mixed_loops
from momlint.base.phrasing import arrow, counted

TITLE = "Transients"


def explain(context: CheckContext) -> Iterator[str]:
    """Yield the lines of the transient loop section for one topology, without the title."""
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
