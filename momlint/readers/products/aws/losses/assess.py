"""Applies every kind of assessment to the links of a deployment.

An unknown setting gives no finding, and an imported bucket is not checked. Regions are compared only if one root module
states both. Repeated ids of Lambda permissions are not checked.
"""

from __future__ import annotations

from momlint.readers.products.aws.losses import dropped_messages, missing_events, refusals
from momlint.readers.products.aws.losses.assessment import Assessment
from momlint.readers.products.aws.model import AwsLink, AwsStack

_KINDS = (
    refusals.judge_refusals,
    refusals.judge_replacements,
    missing_events.judge_bucket_events,
    missing_events.judge_service_events,
    dropped_messages.judge_pollers,
    dropped_messages.judge_fifo,
    dropped_messages.judge_retention,
)


def judge_losses(stack: AwsStack) -> dict[AwsLink, list[Assessment]]:
    """Return the assessments of each link. Each link has one on ``accept``, unless AWS refuses it."""
    assessments: dict[AwsLink, list[Assessment]] = {link: [] for link in stack.links}
    for judge in _KINDS:
        for link, assessment in judge(stack):
            assessments[link].append(assessment)
    return assessments
