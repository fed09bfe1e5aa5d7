"""Decides what the grants of a deployment prove about a target that is declared elsewhere.

A queue or topic has one policy, so a policy here can admit or refuse. The grants of a function, bus or role add up, so
one here can admit, but its absence proves nothing.
"""

from __future__ import annotations

from momlint.readers.products.aws.admission import ACTIONS, Check, checks_of, has_policy, role_of
from momlint.readers.products.aws.model import AwsLink


def checks_of_external(link: AwsLink, account: str) -> list[Check] | None:
    """Return the checks of a link to an external target, or None if the link cannot be analysed."""
    target = link.target
    if target.kind not in ACTIONS:
        return None
    if link.sender is None:
        # AWS needs no grant from the target, and refuses at deployment a link that it cannot serve.
        return [] if target.is_found or target.policies else None
    checks = checks_of(link, account)
    is_governed = has_policy(target, link)
    if is_governed and target.kind in ("queue", "topic"):
        return checks
    refusals = [check for check in checks if check.verdict is False and check.part in ("trust", "deny")]
    if refusals:
        return refusals
    # A role's own permission is enough only within its account.
    has_role_grant = role_of(link) is not None and target.is_found
    if (is_governed or has_role_grant) and all(check.verdict for check in checks):
        return checks
    return None
