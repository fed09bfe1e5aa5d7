"""MOM504: reports the stores that a required message needs, and that a failure makes unwritable."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings about stores, also in failure domains (MOM507)."""
    return context.selected(check_stores(context))


def check_stores(context: BridgedContext) -> list[Draft]:
    """Return the findings about the stores that the requirements need."""
    has_domains = context.topology.tolerate is not None and context.topology.tolerate.domain_counts
    if not ((context.topology.clusters or has_domains) and context.topology.topics):
        return []
    from momlint.analysers.bridged.storage.store_check import StoreCheck

    check = StoreCheck(context.outcomes, context.ledger)
    context.ask(phrase("store-check"), check.at_ends, None)
    context.ask(phrase("store-detour-check"), partial(check.on_the_way, context.request.spread), None)
    if has_domains:
        context.ask(phrase("domain-check"), check.in_domains, None)
        context.domain_outages = check.domain_outages
    context.writable_stores, drafts = check.writable, check.drafts()
    context.assumed |= check.assumed
    context.gaps += (context.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
    return drafts
