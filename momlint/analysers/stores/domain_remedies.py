"""Chooses the change after which the stores of a cluster survive a failed machine, a failed zone or a drain.

Each candidate is applied to the cluster's records and checked again, so the advice is known to be enough.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.stores.domain_query import ZONE_LABEL, DomainOutage
from momlint.analysers.stores.domains import ASPECTS, DomainFailure, judge_store
from momlint.analysers.stores.remedies import SAFE_NEEDS, may_lose_acknowledged
from momlint.base.phrasing import counted, listed
from momlint.model.facts.stores import (
    AffinityRule,
    Cluster,
    DisruptionBudget,
    Location,
    MemberTemplate,
    Placement,
    SpreadRule,
    Store,
    majority,
)

#: The ``minDomains`` in `MemberTemplate.zone_advice`.
_ADVISED_ZONES = 3
#: More copies than these slow every write down, so the advice is then to add domains.
_MOST_COPIES = 7


class DomainRemedy(NamedTuple):
    """The `location` of the weak rule, a `label` that says what is wrong there, and the advice."""

    location: Location
    label: str
    help: str


def domain_remedy(
    cluster: Cluster, stores: Sequence[Store], outage: DomainOutage, failure: DomainFailure
) -> DomainRemedy:
    """Return one remedy for some stores that stop because their holders fail together, as in `failure`."""
    assert cluster.placement is not None
    if outage.key == "drains":
        return _for_drains(cluster.placement, failure)
    location, label = _weak_rule(cluster.placement, outage, failure.members)
    holders = {member.name for store in stores for member in cluster.holders_of(store)}
    templates = [template for template in cluster.placement.templates if holders.intersection(template.members)]
    for changed, steps in _store_changes(cluster, stores, outage):
        if not _survive(_with_rules(cluster, templates, outage), changed, outage):
            if not (steps and _survive(cluster, changed, outage)):
                continue
            templates = []
        for template in [*templates]:
            fewer = [other for other in templates if other != template]
            if _survive(_with_rules(cluster, fewer, outage), changed, outage):
                templates = fewer
        advice = [*_rule_advice(cluster, templates, outage), *(step.help for step in steps)]
        if templates:
            members = [member for template in templates for member in template.members]
            location, label = _weak_rule(cluster.placement, outage, members)
        else:
            location, label, _ = steps[0]
        return DomainRemedy(location, label, "; ".join(dict.fromkeys(advice)))
    needed = counted(2 * outage.failures + 1, outage.key.removesuffix("s"))
    help_ = f"spread the brokers evenly over more {outage.key}, and add brokers if needed: a majority needs {needed}"
    if any(pin.location == location for pin in cluster.placement.pins):
        help_ = f"remove or widen this restriction; {help_}"
    return DomainRemedy(location, label, help_)


def endless_drains(placement: Placement) -> Iterator[tuple[DisruptionBudget, DisruptionBudget | None]]:
    """Yield each budget that blocks an eviction, with the other budget that selects its pod if that is the cause."""
    budgets = sorted(placement.budgets, key=lambda budget: not budget.is_generated)
    for position, budget in enumerate(budgets):
        other = next((earlier for earlier in budgets[:position] if {*earlier.members} & {*budget.members}), None)
        if other is not None or (budget.members and budget.evictions <= 0):
            yield budget, other


def replicas_of(placement: Placement, members: Collection[str]) -> MemberTemplate:
    """Return the first pod template of some members."""
    return max(placement.templates, key=lambda template: not {*template.members}.isdisjoint(members))


def _survive(cluster: Cluster, stores: Sequence[Store], outage: DomainOutage) -> bool:
    return all(judge_store(cluster, store, outage).holds for store in stores)


def _store_changes(
    cluster: Cluster, stores: Sequence[Store], outage: DomainOutage
) -> Iterator[tuple[Sequence[Store], list[DomainRemedy]]]:
    """Yield the stores unchanged, then with racks, and then also with ever more copies, each time with the steps."""
    yield stores, []
    steps, with_racks = [], []
    for store in stores:
        if outage.key == "zones" and store.racks is not None and store.racks.label != ZONE_LABEL:
            setting = store.racks.setting
            steps.append(
                DomainRemedy(setting.location, "no `rack` makes the replicas follow the zones", setting.help())
            )
            with_racks.append(store._replace(racks=store.racks._replace(label=ZONE_LABEL)))
        else:
            with_racks.append(store)
    if steps:
        yield with_racks, steps
    for copies in range(3, _MOST_COPIES + 1):
        grown, more_steps = [], []
        for store in with_racks:
            room = min(len(cluster.holders_of(store)), store.max_copies or copies)
            place = store.copies_setting
            if place is not None and "{count}" in place.advice and (store.copies or 0) < copies <= room:
                needs = majority(copies) if store.is_majority else store.requested_needs or store.needs
                grown.append(store._replace(copies=copies, needs=needs))
                advice = place.help(copies)
                if store.is_topic and store.needs_setting is not None and needs is not None and needs < SAFE_NEEDS:
                    advice += f"; {may_lose_acknowledged(needs)}"
                more_steps.append(DomainRemedy(place.location, "too few replicas for this placement", advice))
            else:
                grown.append(store)
        if more_steps:
            yield grown, [*steps, *more_steps]


def _with_rules(cluster: Cluster, templates: Sequence[MemberTemplate], outage: DomainOutage) -> Cluster:
    """Return a cluster after the advice of some pod templates is followed."""
    rules = cluster.placement
    assert rules is not None
    everyone = tuple(member.name for member in cluster.members)
    for template in templates:
        members = template.members
        if outage.key == "machines":
            rule = AffinityRule("machine", members, everyone, template.location)
            rules = rules._replace(anti_affinities=(*rules.anti_affinities, rule))
        else:
            # A pod has only one hard constraint for each topology key.
            kept = [
                old._replace(owners=tuple(name for name in old.owners if old.domain != "zone" or name not in members))
                for old in rules.spreads
            ]
            spread = SpreadRule("zone", members, members, template.location, min_domains=_ADVISED_ZONES)
            rules = rules._replace(spreads=(*kept, spread))
    return cluster._replace(placement=rules)


def _rule_advice(cluster: Cluster, templates: Sequence[MemberTemplate], outage: DomainOutage) -> Iterator[str]:
    placement = cluster.placement
    assert placement is not None
    members = {member for template in templates for member in template.members}
    attracting = (rule for rule in placement.affinities if rule.domain == "machine" or outage.key == "zones")
    if any(members.intersection(rule.owners) for rule in attracting):
        yield "remove the `podAffinity` term"
    over_zones = (rule for rule in placement.spreads if rule.domain == "zone")
    if outage.key == "zones" and any(members.intersection(rule.owners) for rule in over_zones):
        yield "remove the present constraint on zones"
    for template in templates:
        yield template.machine_advice if outage.key == "machines" else template.zone_advice
    if templates:
        yield f"pods stay pending without enough {outage.key}"


def _weak_rule(placement: Placement, outage: DomainOutage, members: Collection[str]) -> tuple[Location, str]:
    """Return the rule that fails to keep some members apart, or else their number of replicas, with a label."""
    kind, names = ASPECTS[outage.key][0], set(members)
    for rule in placement.affinities:
        if kind != "drain" and rule.domain in (kind, "machine") and names.intersection(rule.owners):
            return rule.location, "this affinity keeps the brokers together"
    for note in placement.weak_rules:
        if kind in note.aspects and names.intersection(note.members):
            return note.location, str(note.reason)
    for pin in placement.pins:
        if pin.domain == kind and len(pin.values) <= 2 * outage.failures and len(names.intersection(pin.members)) > 1:
            return pin.location, f"this restricts the brokers to {listed(pin.values)}"
    for spread in placement.spreads:
        if spread.domain == kind and names.intersection(spread.owners):
            return spread.location, _weakness(placement, spread)
    for rule in placement.anti_affinities:
        if rule.domain == kind and names.intersection(rule.owners):
            return rule.location, "this term does not separate all of them"
    label = "no disruption budget selects these pods" if kind == "drain" else f"no hard rule spreads them over {kind}s"
    return replicas_of(placement, names).location, label


def _weakness(placement: Placement, spread: SpreadRule) -> str:
    if spread.other_pods:
        return f"this constraint also counts {counted(spread.other_pods, 'other pod')}"
    if sum(not {*template.members}.isdisjoint(spread.matched) for template in placement.templates) > 1:
        return "this constraint counts several pools together"
    return f"this constraint lets them share a {spread.domain}"


def _for_drains(placement: Placement, failure: DomainFailure) -> DomainRemedy:
    members = set(failure.members)
    advice = replicas_of(placement, members).drain_advice
    if not placement.budgets:
        return DomainRemedy(*_weak_rule(placement, DomainOutage("drains"), members), advice)
    for budget in placement.budgets:
        if members.issubset(budget.members):
            label = f"this allows {counted(budget.evictions, 'eviction')} at once"
            return DomainRemedy(budget.setting.location, label, budget.setting.help(1))
    names = listed([budget.name for budget in placement.budgets])
    label = "no single budget selects all these pods"
    return DomainRemedy(placement.budgets[0].setting.location, label, f"remove {names}; {advice}")
