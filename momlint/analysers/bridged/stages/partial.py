"""Runs only the searches that a trial or a draft needs, in place of `pipeline`.

    brokers: [a, b]
    links: [{from: a, to: b, topics: [stock]}]
    topics:
      orders: {publishers: [a], subscribers: [b]}

    >>> [(entry.topic, sorted(entry.violated)) for entry in only_requirements(context)]
    [('orders', ['MOM803'])]
    >>> [draft.code for draft in only_delivery(context, colours=()).conclusions.drafts]
    ['MOM803']

`only_requirements` returns the state of each entry, and no finding. `only_delivery` returns findings, but knows only
normal operation and the given colours.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial

from momlint.analysers.bridged.asking import NoAnswer, undecided_by
from momlint.analysers.bridged.checks.find_wildcard_of_another_syntax import foreign_wildcards
from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
from momlint.analysers.bridged.deliveries.list_findings import list_findings
from momlint.analysers.bridged.fault_tolerance.levels import level_searches
from momlint.analysers.bridged.fault_tolerance.survival import Survival
from momlint.analysers.bridged.model.scenarios import colours_of
from momlint.analysers.bridged.proof import Results, left_open
from momlint.analysers.bridged.stages.deliveries import (
    UNFINISHED,
    Deliveries,
    RequirementSearch,
    missed_messages,
    report_requirements,
    required_clients_of,
    search_requirements,
    skipped_requirements,
)
from momlint.analysers.bridged.stages.durability import empty_standbys, losses_in_outages, losses_in_restarts
from momlint.analysers.bridged.stages.failures import failed_failover_targets
from momlint.analysers.bridged.stages.stores import search_stores
from momlint.analysers.conclusions import (
    Conclusion,
    Conclusions,
    set_aside,
)
from momlint.analysers.ledger import (
    ALL_ENTRIES,
    Unchecked,
    Undecided,
)
from momlint.base.phrasing import phrase
from momlint.findings import CheckedRequirement, Draft
from momlint.model.topology.membership import has_members_or_zones


def only_requirements(context: BridgedContext) -> tuple[CheckedRequirement, ...]:
    """Check the entries of ``topics`` in normal operation and after failures, without the search for other faults."""
    earlier = Conclusions([skipped_requirements(context)], foreign_wildcards(context))
    normal = search_requirements(context)
    earlier += normal.conclusions
    if durable := context.durable_keys:
        earlier += context.collect(phrase("durability-check"), losses_in_outages(context, (), has_loop=False), durable)
        if context.topology.takeover_places:
            earlier += context.collect(phrase("empty-standby-check"), empty_standbys(context, normal.verdict), durable)
    if context.restarting_keys:
        earlier += losses_in_restarts(context, earlier)
    earlier += _states_in_failures(context, normal.verdict, earlier)
    if has_members_or_zones(context.topology):
        targets = failed_failover_targets(context, normal.verdict)
        earlier += context.collect(phrase("standby-check"), targets, ALL_ENTRIES)
    earlier += search_stores(context, Deliveries(normal.conclusions, normal.verdict), earlier)
    earlier += left_open(context.outcomes)
    return earlier.ledger().records(context.loaded)


def _states_in_failures(context: BridgedContext, verdict: DeliveryVerdict | None, earlier: Conclusions) -> Conclusions:
    """Decide the entries in each colour and tolerated failure, without wording any finding."""
    from momlint.analysers.bridged.fault_tolerance.failures import record_tolerated

    ledger = earlier.ledger_for_search()

    def run(subject: str, check: Callable[[], object]) -> None:
        if isinstance(answer := context.ask(subject, check), NoAnswer):
            ledger.add([undecided_by(answer, ALL_ENTRIES)])

    for _, outcomes, _ in level_searches(context.outcomes, is_listed=verdict is not None):
        survival = Survival(outcomes, outcomes.pruner, verdict, (), ledger)
        colours = colours_of(outcomes.net) if survival.requirements else ()
        for scenario in colours:
            if scenario.colour is not None and scenario.failed:
                # The copy caches the topology of the colour, which is then freed.
                check = partial(survival.record_colour, replace(scenario))
                run(phrase("colour-check", colour=scenario.colour.name), check)
        if outcomes.net.topology.tolerate is not None:
            run(phrase("tolerance-check"), partial(survival.count_tolerated, with_subscriptions=False))
            run(phrase("tolerance-check"), partial(record_tolerated, outcomes, survival))
        ledger.leave_undecided(phrase("search-too-large"), survival.undecided)
    return Conclusions(ledger.states())


def only_delivery(context: BridgedContext, colours: Collection[str]) -> Results:
    """Check delivery in normal operation and in some colours, without the other rules."""
    skipped = skipped_requirements(context)
    normal = search_requirements(context)
    rest = context.collect(phrase("delivery-check"), _undelivered(context, normal, colours), ALL_ENTRIES)
    return Results(Conclusions([skipped], normal.conclusions, rest), context.outcomes)


def _undelivered(context: BridgedContext, normal: RequirementSearch, colours: Collection[str]) -> Iterator[Conclusion]:
    """Yield the findings last, because a trial needs all of them or none."""
    outcomes, topology = context.outcomes, context.topology
    drafts = yield from set_aside(Draft, report_requirements(context, normal))
    yield missed_messages(drafts)
    has_subscriptions = not all(need.required for need in outcomes.net.wanted)
    if has_subscriptions or outcomes.listed.expected or outcomes.listed.starved:
        outcomes.find_faults()
        if not outcomes.finished:
            yield Undecided(UNFINISHED, ALL_ENTRIES)
            return
        drafts += yield from set_aside(Draft, list_findings(outcomes, normal.verdict, drafts))
        yield missed_messages(drafts)
    # The trial needs only the entries that such a filter leaves unchecked.
    yield from Conclusions(foreign_wildcards(context)).without_drafts()
    if context.with_clients:
        drafts += yield from set_aside(Draft, required_clients_of(context))

    scenarios = colours_of(outcomes.net) if colours else ()
    for scenario in scenarios:
        if scenario.colour is not None and scenario.colour.name in colours:
            survival = Survival(outcomes, outcomes.pruner, normal.verdict, drafts)
            drafts += survival.in_colour(scenario)
            yield from survival.ledger.states()
            yield Undecided(phrase("search-too-large"), survival.undecided)
    failing = (colour for colour in topology.colours if colour.has_failures)
    if topology.tolerate is not None or any(colour.name not in colours for colour in failing):
        yield Unchecked("the run left out some failure scenarios", ALL_ENTRIES)
    yield Unchecked("the run left out `durable`", context.durable_keys)
    yield from drafts
