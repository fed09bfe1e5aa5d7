"""Combines the placement rules of a cluster's pods, and names those pods as members."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from momlint.model.facts.stores import (
    AffinityRule,
    Cluster,
    ClusterMember,
    DisruptionBudget,
    MemberTemplate,
    Placement,
    PlacementNote,
    SpreadRule,
)
from momlint.model.network.broker import Broker


def placement_of(cluster: Cluster, brokers: Mapping[str, Broker]) -> Placement:
    """Return the placement of a cluster of which Kubernetes runs at least one member."""
    by_runner: dict[str, list[ClusterMember]] = defaultdict(list)
    for member in cluster.members:
        by_runner[member.runner].append(member)
    names: dict[str, dict[str, str]] = defaultdict(dict)
    rules: dict[tuple[str, Placement], None] = {}
    parts = []
    for runner, members in by_runner.items():
        placed = brokers[runner].placed if runner in brokers else None
        if placed is None or len(placed.pods) != len(members):
            parts.append(_unknown(members, placed.rules if placed else ()))
            continue
        project = brokers[runner].project
        names[project].update(zip(placed.pods, (member.name for member in members), strict=True))
        rules.update(dict.fromkeys((project, placement) for placement in placed.rules))
    parts += [_Renamer(names[project]).placement(placement) for project, placement in rules]
    if len(names) > 1:
        reason = "the members are deployed separately, and may run in different Kubernetes clusters"
        parts.append(Placement(unknowns=(_note(cluster.members, reason),)))
    hooks = [part.stop_hook for part in parts]
    return Placement(
        templates=tuple(template for part in parts for template in part.templates),
        anti_affinities=tuple(rule for part in parts for rule in part.anti_affinities if rule.matched),
        affinities=tuple(rule for part in parts for rule in part.affinities),
        spreads=_merged(rule for part in parts for rule in part.spreads),
        pins=tuple(pin for part in parts for pin in part.pins),
        budgets=tuple(dict.fromkeys(budget for part in parts for budget in part.budgets if budget.members)),
        stop_hook=hooks[0] if all(hooks) else None,
        weak_rules=tuple(note for part in parts for note in part.weak_rules),
        unknowns=tuple(note for part in parts for note in part.unknowns),
    )


def _unknown(members: Sequence[ClusterMember], rules: Sequence[Placement]) -> Placement:
    reasons = (note.reason for placement in rules for note in placement.unknowns)
    note = _note(members, next(reasons, f"the files do not show the pod of `{members[0].name}`"))
    return Placement(templates=(MemberTemplate(note.members, note.location),), unknowns=(note,))


def _note(members: Sequence[ClusterMember], reason: str) -> PlacementNote:
    names = tuple(member.name for member in members)
    return PlacementNote(("machine", "zone", "drain"), names, members[0].location, reason)


def _merged(spreads: Iterable[SpreadRule]) -> tuple[SpreadRule, ...]:
    """Join the equal constraints of several pod templates."""
    merged: dict[object, SpreadRule] = {}
    for rule in spreads:
        key = rule.domain, rule.matched, rule.max_skew, rule.min_domains, rule.other_pods
        first = merged.get(key, rule)
        merged[key] = first._replace(owners=tuple(dict.fromkeys(first.owners + rule.owners)))
    return tuple(merged.values())


class _Renamer:
    """Replaces the id of each pod with its member's name, and counts the pods that are not members."""

    def __init__(self, names: Mapping[str, str]) -> None:
        self._names = names

    def placement(self, rules: Placement) -> Placement:
        among_members = (rule for rule in rules.affinities if self._names.keys() >= set(rule.matched))
        return rules._replace(
            templates=tuple(entry._replace(members=self._members(entry.members)) for entry in rules.templates),
            anti_affinities=tuple(map(self._affinity, rules.anti_affinities)),
            affinities=tuple(map(self._affinity, among_members)),
            spreads=tuple(map(self._spread, rules.spreads)),
            pins=tuple(pin._replace(members=self._members(pin.members)) for pin in rules.pins),
            budgets=tuple(map(self._budget, rules.budgets)),
            weak_rules=tuple(note._replace(members=self._members(note.members)) for note in rules.weak_rules),
            unknowns=tuple(note._replace(members=self._members(note.members)) for note in rules.unknowns),
        )

    def _members(self, pods: Iterable[str]) -> tuple[str, ...]:
        wanted = set(pods)
        return tuple(name for pod, name in self._names.items() if pod in wanted)

    def _affinity(self, rule: AffinityRule) -> AffinityRule:
        owners, matched = self._members(rule.owners), self._members(rule.matched)
        return rule._replace(owners=owners, matched=matched, other_pods=len(rule.matched) - len(matched))

    def _spread(self, rule: SpreadRule) -> SpreadRule:
        owners, matched = self._members(rule.owners), self._members(rule.matched)
        return rule._replace(owners=owners, matched=matched, other_pods=len(rule.matched) - len(matched))

    def _budget(self, budget: DisruptionBudget) -> DisruptionBudget:
        members = self._members(budget.members)
        return budget._replace(members=members, other_pods=len(budget.members) - len(members))
