"""Checks custom rules on bridged topologies, with the searches of the requirements.

`stays_within` states a rule as ``never``, `hops_within` as ``max_hops``, and `survives` as an entry's ``tolerate``.
Start with `searching`, which checks such requirements in normal operation and after each failure. `publishing` finds
the messages that a rule selects.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.policies.hops_within import hops_within
from momlint.analysers.bridged.policies.stays_within import stays_within
from momlint.analysers.bridged.policies.survives import survives
from momlint.analysers.conclusions import Assumed, Conclusion, Conclusions
from momlint.analysers.custom_rules.form import CustomRule
from momlint.base.phrasing import phrase

_CHECKS = {"stays-within": stays_within, "hops-within": hops_within, "survives": survives}


def check_custom_rules(context: BridgedContext, rules: Iterable[CustomRule]) -> Conclusions:
    """Check each of some rules under its own time limit."""
    return Conclusions(*(_check(context, rule) for rule in rules))


def _check(context: BridgedContext, policy: CustomRule) -> Iterator[Conclusion]:
    def search() -> Iterator[Conclusion]:
        yield from _CHECKS[policy.check](policy, context.outcomes)

    yield from context.collect(phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id), search())
    net = context.outcomes.net
    if policy.check == "hops-within" and net.has_choices and net.forks.has_fallback:
        yield Assumed({"idle-fallbacks"})
