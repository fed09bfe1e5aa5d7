"""Evaluate custom rules (policies) on routed topologies.

`find` below selects one module for each check type. Start with `selection`, which finds the routes that a policy
covers, and `deriving`, which restricts a topology to them. Then read `hops_within`, the shortest check.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.analysers.routed.diagnosis.context import CheckContext
    from momlint.findings import Draft


def find(policy: CustomRule, context: CheckContext) -> Iterator[Draft]:
    """Return the violations of a custom rule in the topology."""
    for draft in _violations(policy, context):
        if draft.affected is None:
            yield draft
        else:
            # A selected entry may stand for several topics with its name.
            yield replace(draft, affected=replace(draft.affected, topics=tuple(dict.fromkeys(draft.affected.topics))))


def _violations(policy: CustomRule, context: CheckContext) -> Iterator[Draft]:
    match policy.check:
        case "stays-within":
            from momlint.analysers.routed.policies import stays_within

            return stays_within.find(policy, context)
        case "survives":
            from momlint.analysers.routed.policies import survives

            return survives.find(policy, context)
        case "hops-within":
            from momlint.analysers.routed.policies import hops_within

            return hops_within.find(policy, context)
