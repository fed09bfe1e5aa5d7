"""MOM504: reports the stores that a required message needs, and that a failure makes unwritable."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from functools import partial

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.findings.verdict import AssumedDetail, Limit
from momlint.model.facts.stores import Store


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings about stores, also in failure domains (MOM507), and about their lost writes (MOM820)."""
    return context.selected(check_stores(context))


def check_stores(context: BridgedContext) -> list[Draft]:
    """Return the findings about the stores that the requirements need."""
    has_domains = context.topology.tolerate is not None and context.topology.tolerate.domain_counts
    # A subscription needs stores only at the clusters that the topology file declares.
    is_designed = any(cluster.is_designed for cluster in context.topology.clusters)
    if not (is_designed or ((context.topology.clusters or has_domains) and context.topology.topics)):
        return []
    from momlint.analysers.bridged.fault_tolerance.levels import LevelSearch
    from momlint.analysers.bridged.storage.sessions import exposed_sessions
    from momlint.analysers.bridged.storage.store_check import StoreCheck
    from momlint.analysers.stores.design_assumptions import assumed_of_stores
    from momlint.analysers.stores.domains import is_outside_zones

    writable: dict[Hashable, bool] = {}
    designed: dict[int, list[Store]] = {}

    def in_level(search: LevelSearch) -> list[Draft]:
        tolerate, topics, _ = search.level
        if not (topics or is_designed):
            return []
        check = StoreCheck(search.outcomes, context.ledger)
        keys = None if search.outcomes is context.outcomes else [topic.name for topic in topics]
        context.ask(phrase("store-check"), check.at_ends, keys)
        context.ask(phrase("store-detour-check"), partial(check.on_the_way, context.request.spread), keys)
        if tolerate is not None and tolerate.domain_counts:
            context.ask(phrase("domain-check"), check.in_domains, keys)
            routes = sum(map(context.ledger.routes_of, topics)) if context.required_routes else 0
            context.domain_outages.update(dict.fromkeys(check.domain_outages, routes))
        for store, is_writable in check.writable.items():
            writable[store] = is_writable and writable.get(store, True)
        context.assumed |= check.assumed
        for held in check.designed.values():
            designed.setdefault(held.cluster, []).append(held.store)
        return check.drafts()

    drafts = context.in_levels(in_level)
    context.assumed_details.update(assumed_of_stores(context.topology, designed))
    if "outside-zones" in context.assumed:
        outside = filter(is_outside_zones, context.topology.clusters)
        context.assumed_details.update(AssumedDetail("outside-zones", cluster.name) for cluster in outside)
    context.assumed.update(detail.condition for detail in context.assumed_details)
    for cluster in exposed_sessions(context.topology):
        if cluster.sessions == "local":
            context.not_covered.add(Limit("lost-sessions", (cluster.name,)))
        else:
            context.assumed.add("sessions-replicated")
    context.writable_stores = sum(writable.values())
    context.gaps += (context.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
    if context.verdict is not None and context.topology.clusters and (durable := context.durable_keys):
        drafts += context.ask(phrase("acknowledged-check"), partial(_check_acknowledged, context), durable) or ()
    return drafts


def _check_acknowledged(context: BridgedContext) -> list[Draft]:
    """Record whether acknowledged messages survive, and return the findings. Raises `TooLarge`."""
    from momlint.analysers.bridged.storage.acknowledged import acknowledgements
    from momlint.analysers.bridged.storage.route_ends import RouteFinder

    finder = RouteFinder(context.outcomes.net)
    routes = [*finder.ends(context.outcomes.listed.required)]
    context.acknowledgements.update(acknowledgements(finder, routes))
    exposed = {key for claim in context.acknowledgements if claim.lost_in for key in claim.topics}
    if not exposed:
        return []
    from momlint.analysers.bridged.storage.acknowledged_findings import lost_writes

    return lost_writes(finder, [ends for ends in routes if ends.requirement.entry in exposed], context.ledger)
