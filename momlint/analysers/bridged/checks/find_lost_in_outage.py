"""MOM820: reports the durable messages that an outage or a restart loses."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings about the entries with ``durable``."""
    if durable := context.durable_keys:
        yield from context.run(phrase("durability-check"), check_outages, durable)
    if restarting := context.restarting_keys:
        yield from context.run(phrase("restart-check"), check_stores_in_restarts, restarting)


def check_outages(context: BridgedContext) -> list[Draft]:
    """Return the findings about `durable`. The links that may lose messages make the result incomplete."""
    from momlint.analysers.bridged.storage.durability import check_durability
    from momlint.analysers.bridged.storage.moved_backlogs import check_moved_backlogs

    configured = context.loaded.link_durability()
    relay, durable = context.outcomes.relay, context.outcomes.listed.durable
    context.durable_routes, drafts = check_durability(
        relay, durable, configured, context.outcomes.cross_check, context.ledger
    )
    context.gaps += (context.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
    stranded, assumed = check_moved_backlogs(relay, durable, configured, context.outcomes.cross_check, context.ledger)
    context.assumed |= assumed
    return [*drafts, *stranded]


def check_stores_in_restarts(context: BridgedContext) -> list[Draft]:
    """Return the findings about restarts. The stores that may lose messages make the result incomplete."""
    from momlint.analysers.bridged.storage.restarts import check_restarts

    configured = context.loaded.link_durability()
    relay, keys = context.outcomes.relay, set(context.restarting_keys)
    durable = [requirement for requirement in context.outcomes.listed.durable if requirement.entry in keys]
    drafts, assumed = check_restarts(relay, durable, keys, configured, context.outcomes.cross_check, context.ledger)
    context.assumed |= assumed
    context.gaps += (context.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
    return drafts
