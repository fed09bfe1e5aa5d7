"""Checks custom rules on bridged topologies, with the searches of the requirements.

`stays_within` states a rule as ``never``, `hops_within` as ``max_hops``, and `survives` as an entry's ``tolerate``.
Start with `searching`, which checks such requirements in normal operation and after each failure. `publishing` finds
the messages that a rule selects.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from momlint.analysers.bridged.policies.hops_within import hops_within
from momlint.analysers.bridged.policies.stays_within import stays_within
from momlint.analysers.bridged.policies.survives import survives
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from momlint.analysers.bridged.asking import CheckRunner
    from momlint.analysers.bridged.propagation.outcomes import Outcomes
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.findings import Draft

_CHECKS = {"stays-within": stays_within, "hops-within": hops_within, "survives": survives}


def check_policy(policy: CustomRule, outcomes: Outcomes, runner: CheckRunner) -> list[Draft]:
    """Return the violations of a custom rule. The `runner` records a rule that cannot be decided."""
    subject = phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)
    return runner.findings(subject, partial(_CHECKS[policy.check], policy, outcomes))
