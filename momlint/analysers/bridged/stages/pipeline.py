"""Lists the stages of a bridged analysis, and passes the result of each to those that need it.

    brokers: [a, b]
    links: [{from: a, to: b}, {from: b, to: a}]

    >>> results = run_stages(context, Conclusions())
    >>> [draft.code for draft in results.conclusions.drafts]
    ['MOM801']

A stage that takes ``earlier`` reads the conclusions so far, such as the entries that fail already. A disabled rule
still runs, because its findings count for the verdict.
"""

from __future__ import annotations

from momlint.analysers.bridged.asking import DISAGREEMENT, NoAnswer
from momlint.analysers.bridged.checks import check_filters
from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.proof import Results
from momlint.analysers.bridged.stages.deliveries import check_deliveries, skipped_requirements
from momlint.analysers.bridged.stages.durability import check_durability
from momlint.analysers.bridged.stages.failures import check_failures
from momlint.analysers.bridged.stages.idle_requirements import check_idle_keys, check_mistyped_keys
from momlint.analysers.bridged.stages.loops import check_loops
from momlint.analysers.bridged.stages.planned_streams import check_planned_streams
from momlint.analysers.bridged.stages.premises import check_premises
from momlint.analysers.bridged.stages.settings import list_settings
from momlint.analysers.bridged.stages.stores import check_stores
from momlint.analysers.bridged.stages.undeclared_loops import check_undeclared_loops
from momlint.analysers.conclusions import (
    Conclusions,
    Disagreement,
)
from momlint.analysers.ledger import (
    ALL_ENTRIES,
    Undecided,
)
from momlint.base.phrasing import phrase


def run_stages(context: BridgedContext, structure: Conclusions) -> Results:
    """Run all stages. `structure` comes from the rules that read only the topology."""
    earlier = structure + _follow_messages(context)
    if earlier.of(Disagreement):
        # The search and the solver disagree, so no later result could be trusted.
        return Results(earlier + Conclusions([Undecided(DISAGREEMENT, ALL_ENTRIES)]), context.outcomes)

    # Normal operation.
    loops = check_loops(context)
    earlier += loops.conclusions
    if loops.is_stopped:
        return Results(earlier, context.outcomes, is_followed=True, is_stopped=True)
    earlier += check_filters(context)
    deliveries = check_deliveries(context)
    earlier += deliveries.conclusions

    # Outages and failures.
    earlier += check_durability(context, loops, deliveries)
    failures = check_failures(context, loops, deliveries, earlier)
    earlier += failures.conclusions
    earlier += check_stores(context, deliveries, earlier)
    earlier = _without_needless_doubts(context, earlier)

    # Further claims, and the conditions of the proof.
    earlier += check_mistyped_keys(context, earlier)
    earlier += _check_specifications(context)
    earlier += check_planned_streams(context, deliveries, earlier)
    earlier += check_premises(context, deliveries, earlier)
    earlier += check_idle_keys(context, deliveries, earlier)
    earlier += list_settings(context, deliveries, earlier)
    earlier += check_undeclared_loops(context, failures)
    earlier += _check_custom_rules(context)
    return Results(earlier, context.outcomes, is_followed=True)


def _follow_messages(context: BridgedContext) -> Conclusions:
    """Follow every published message. ``context.outcomes`` keeps the paths for the later stages."""
    skipped = skipped_requirements(context)
    answer = context.ask(phrase("propagation-check"), context.outcomes.find_faults)
    return Conclusions([skipped, answer] if isinstance(answer, NoAnswer) else [skipped])


def _without_needless_doubts(context: BridgedContext, earlier: Conclusions) -> Conclusions:
    if not any(draft.code in ("MOM511", "MOM603") for draft in earlier.drafts):
        return earlier
    from momlint.analysers.bridged.stages.spare_paths import without_needless_doubts

    return without_needless_doubts(context, earlier)


def _check_specifications(context: BridgedContext) -> Conclusions:
    if not context.topology.specs:
        return Conclusions()
    from momlint.analysers.bridged.stages.specifications import check_specifications

    return check_specifications(context)


def _check_custom_rules(context: BridgedContext) -> Conclusions:
    request, topics = context.request, context.topology.topics
    rules = [rule for rule in request.policies if request.selects(rule.code) and rule.speaks_of(topics)]
    if not rules:
        return Conclusions()
    from momlint.analysers.bridged.policies import check_custom_rules

    return check_custom_rules(context, rules)
