"""Finds the declarations that replace each other, because AWS keeps only one of them.

For example, a bucket has one notification configuration, so two resources that set it overwrite each other. Such a
place is a *slot*, and each declaration that writes to it is a *claim*.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.readers.products.aws.link_problems import link_gap
from momlint.readers.products.aws.losses.assessment import Assessment, fault_at, go_together
from momlint.readers.products.aws.model import AwsLink, AwsStack
from momlint.readers.products.aws.settings import Slot, SlotClaim

_ADVICE: dict[Slot, str] = {
    "notifications": "put all the notifications of the bucket, and `eventbridge`, in one resource",
    "target": "give each target its own id",
    "rule": "give each rule its own name",
    "subscription": "keep one subscription, with a filter that accepts all the messages that the endpoint needs",
    "redrive": "keep one redrive policy",
}


def judge(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check each link that another declaration may replace. The order of the calls to AWS decides which one stays."""
    rivals: dict[tuple[Slot, Hashable], list[SlotClaim]] = defaultdict(list)
    for claim in stack.claims:
        rivals[claim.slot, claim.key].append(claim)
    for link in stack.links:
        of_rule = link.sender.settings.claims if link.sender else []
        for claim in (*link.settings.claims, *of_rule):
            claims = rivals[claim.slot, claim.key]
            if rival := next((other for other in claims if _clash(claim, other)), None):
                first, second = sorted((claim, rival), key=claims.index)
                why = _reason(second)
                fault = fault_at(second.at, "MOM817", why, _ADVICE[second.slot], (first.at, "the other one"))
                yield link, Assessment(Condition.START, None, rival.at, why, fault)
            elif claim.is_repeated:
                why = phrase("aws-repeated-claim", holder=claim.holder)
                yield link, Assessment(Condition.START, None, claim.at, why, link_gap(link, why))


def _clash(claim: SlotClaim, other: SlotClaim) -> bool:
    """Return whether two claims differ, and one of them exists only together with the other."""
    return claim.content != other.content and go_together(claim.doubt, other.doubt)


def _reason(claim: SlotClaim) -> str:
    match claim.slot:
        case "notifications":
            return phrase("aws-two-notifications", holder=claim.holder)
        case "target":
            return phrase("aws-two-targets", holder=claim.holder)
        case "rule":
            return phrase("aws-two-rules", holder=claim.holder)
        case "subscription":
            return phrase("aws-two-subscriptions", holder=claim.holder)
        case "redrive":
            return phrase("aws-two-redrive-policies", holder=claim.holder)
