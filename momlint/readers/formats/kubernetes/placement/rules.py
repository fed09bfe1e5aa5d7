"""Collects the rules of one set of pods, and words the YAML that would add a missing rule."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from momlint.findings import Problem
from momlint.model.facts.stores import (
    AffinityRule,
    DisruptionBudget,
    MemberTemplate,
    Pin,
    Placement,
    PlacementNote,
    SpreadRule,
)
from momlint.readers.formats.kubernetes.model.cluster import HOSTNAME, REQUIRED, ZONE, PodSet
from momlint.readers.formats.kubernetes.policies.advice import flow


@dataclass
class PodRules:
    """The fields of a `Placement` while they are read, and the `problems` of its selectors."""

    pod_set: PodSet
    anti_affinities: list[AffinityRule] = field(default_factory=list)
    affinities: list[AffinityRule] = field(default_factory=list)
    spreads: list[SpreadRule] = field(default_factory=list)
    pins: list[Pin] = field(default_factory=list)
    budgets: list[DisruptionBudget] = field(default_factory=list)
    weak_rules: list[PlacementNote] = field(default_factory=list)
    unknowns: list[PlacementNote] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)

    def placement(self, siblings: Sequence[PodSet]) -> Placement:
        """Return the rules. They name pods by their ids. The advice keeps the pods apart from their `siblings`."""
        hook = self.pod_set.stop_hook
        return Placement(
            templates=(_template(self.pod_set, siblings),),
            anti_affinities=tuple(self.anti_affinities),
            affinities=tuple(self.affinities),
            spreads=tuple(self.spreads),
            pins=tuple(self.pins),
            budgets=tuple(self.budgets),
            stop_hook=hook.location if hook and not self.pod_set.doubt else None,
            weak_rules=tuple(self.weak_rules),
            unknowns=tuple(self.unknowns),
        )


def selector_text(labels: Mapping[str, str]) -> str:
    """Return a selector in YAML's flow style."""
    return f"{{matchLabels: {flow(labels or {'LABEL': 'VALUE'})}}}"


def _joint_selector(pod_set: PodSet, siblings: Sequence[PodSet]) -> str:
    """Return a selector for all `siblings`, or only for `pod_set` if they have no label in common."""
    labels = pod_set.selector.items()
    if common := {key: value for key, value in labels if all(other.labels.get(key) == value for other in siblings)}:
        return selector_text(common)
    for key in pod_set.selector:
        if all(key in other.labels for other in siblings):
            values = json.dumps(sorted({other.labels[key] for other in siblings}))
            return f"{{matchExpressions: [{{key: {key}, operator: In, values: {values}}}]}}"
    return selector_text(pod_set.selector)


def _template(pod_set: PodSet, siblings: Sequence[PodSet]) -> MemberTemplate:
    if pod_set.doubt:
        return MemberTemplate(pod_set.ids, pod_set.at.location)
    selector = _joint_selector(pod_set, siblings)
    term = f"{{topologyKey: {HOSTNAME}, labelSelector: {selector}}}"
    spread = f"topologyKey: {ZONE}, maxSkew: 1, minDomains: 3, whenUnsatisfiable: DoNotSchedule"
    spread += f", labelSelector: {selector_text(pod_set.selector)}"
    if pod_set.pool_label:
        spread += f", matchLabelKeys: [{pod_set.pool_label}]"
    budget = f"add a PodDisruptionBudget with `spec: {{maxUnavailable: 1, selector: {selector}}}`"
    return MemberTemplate(
        members=pod_set.ids,
        location=pod_set.at.location,
        machine_advice=f"add `affinity: {{podAntiAffinity: {{{REQUIRED}: [{term}]}}}}` to {pod_set.affinity_place}",
        zone_advice=f"add `topologySpreadConstraints: [{{{spread}}}]` to {pod_set.spread_place}",
        drain_advice=pod_set.drain_advice or budget,
    )
