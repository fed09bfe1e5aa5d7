"""Applies every kind of assessment to the links of a deployment."""

from __future__ import annotations

from momlint.readers.products.aws.losses import (
    bucket_events,
    fifo,
    pollers,
    refusals,
    replacements,
    retention,
    service_events,
)
from momlint.readers.products.aws.losses.assessment import Assessment
from momlint.readers.products.aws.model import AwsLink, AwsStack

_KINDS = (
    refusals.judge,
    replacements.judge,
    bucket_events.judge,
    service_events.judge,
    pollers.judge,
    fifo.judge,
    retention.judge,
)


def judge_losses(stack: AwsStack) -> dict[AwsLink, list[Assessment]]:
    """Return the assessments of each link. Each link has one on ``accept``, unless AWS refuses it."""
    assessments: dict[AwsLink, list[Assessment]] = {link: [] for link in stack.links}
    for judge in _KINDS:
        for link, assessment in judge(stack):
            assessments[link].append(assessment)
    return assessments
