"""Checks ``survives`` rules: the selected topics form one more service level, with the rule's failures."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from momlint.analysers.bridged.deliveries.requirement_findings import requirement_drafts
from momlint.analysers.bridged.fault_tolerance.failed_targets import failed_targets
from momlint.analysers.bridged.fault_tolerance.failures import Failures
from momlint.analysers.bridged.fault_tolerance.levels import ends_of, only_delivering
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import net_of
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.policies.publishing import required_routes, selected_entries
from momlint.analysers.bridged.policies.searching import RuleSearch
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.known_faults import Faults
from momlint.analysers.custom_rules.form import CustomRule
from momlint.analysers.ledger import Ledger
from momlint.base.phrasing import phrase
from momlint.base.rule_files import traits_of
from momlint.findings import Draft
from momlint.model.topology.resolution.failover import with_further_failures
from momlint.model.topology.resolved import Topic
from momlint.model.topology.service_levels import counted_tolerate
from momlint.model.topology.tolerated import describe_cases


def survives(policy: CustomRule, outcomes: Outcomes) -> Iterator[Draft]:
    """Yield a finding for each loss of the selected topics. Raises `TooLarge` or `ReplayError`."""
    tolerate = counted_tolerate(outcomes.net.topology, policy.links_fail, policy.brokers_fail, policy.groups_fail)
    topology = with_further_failures(outcomes.net.topology, tolerate)
    # `unprotected` exempts nothing from a rule. The rule's `tolerate` has no such brokers, and nor may the clusters.
    clusters = tuple(cluster._replace(is_unprotected=False) for cluster in topology.clusters)
    whole = outcomes.of(net_of(replace(topology, tolerate=tolerate, colours=(), clusters=clusters)))
    entries = {topic.name: topic for topic in selected_entries(policy, whole.net)}
    search = RuleSearch(whole, map(_without_budgets, required_routes(policy, whole, entries)))
    search.outcomes.entries = frozenset(entries)
    subject = phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)
    if not search.requirements and topology.subscriptions and whole.net.publishes_anything:
        outcomes.queries.undecided.append((subject, phrase("no-publishers-to-survive")))
    for draft in _losses(search, subject):
        if traits_of(draft.code).violates_survives and not (draft.warned or draft.noted):
            yield _of_rule(policy, draft, entries, describe_cases(tolerate.cases))
    if whole.listed.is_partial:
        raise TooLarge


def _without_budgets(route: Requirement) -> Requirement:
    topic = replace(route.topic, max_hops=None, max_latency_ms=None, normal_latency_ms=None, durable=False)
    return only_delivering(route._replace(topic=topic))


def _losses(search: RuleSearch, subject: str) -> Iterator[Draft]:
    """Yield the findings that an entry with the rule's ``tolerate`` would get."""
    if not search.requirements:
        return
    outcomes, ledger = search.outcomes, Ledger()
    topology = outcomes.net.topology
    yield from requirement_drafts(search.normal)
    failures = Failures(outcomes, search.normal, (), Faults(), topology=0, ledger=ledger, finds_faults=False)
    for _, check in failures.checks(None, fails_run=lambda _: False):
        check()
    yield from failures.drafts
    yield from failed_targets(topology, search.requirements, ends_of(search.requirements))
    if topology.clusters:
        from momlint.analysers.bridged.storage.store_check import StoreCheck

        stores = StoreCheck(outcomes, ledger)
        stores.at_ends()
        stores.on_the_way()
        yield from stores.drafts()
        if any(draft.code == "MOM816" for draft in stores.drafts()):
            outcomes.queries.undecided.append((subject, phrase("copies-of-store-unknown")))
    if search.undecided or ledger.has_undecided:
        raise TooLarge


def _of_rule(policy: CustomRule, draft: Draft, entries: Mapping[str, Topic], failures: str) -> Draft:
    """Convert a built-in finding to one of the rule, at the first selected entry that it affects."""
    names = draft.affected.topics if draft.affected else ()
    affected = [entries[name] for name in names if name in entries]
    return Draft(
        policy.code,
        affected[0].place.key if affected else draft.place,
        draft.message,
        label=f"must survive the failure of {failures}",
        help=policy.rule.remedy or traits_of(draft.code).survives_help or draft.help,
        data={**draft.data, "promised": failures},
        witness=draft.witness,
        affected=draft.affected,
        related=draft.related,
        steps=draft.steps,
    )
