"""Finds the queues whose retention is shorter than the wait that their own settings give a message (MOM811).

A redrive policy retries a message for its ``maxReceiveCount`` times the visibility timeout. A standard dead-letter
queue counts the age of a message from its first enqueueing, and a FIFO one from its arrival.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.readers.products.aws.losses.assessment import Assessment, fault_at
from momlint.readers.products.aws.model import AwsLink, AwsStack


def judge(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check each link to a queue that delays its messages, and each redrive policy."""
    for link in stack.links:
        for assessment in (_outlasted_by_delay(link), _outlasted_by_retries(link)):
            if assessment:
                yield link, assessment


def _outlasted_by_delay(link: AwsLink) -> Assessment | None:
    queue = link.target
    delay, retention = queue.settings.delay, queue.settings.retention
    if link.is_dead_letter or delay is None or retention is None or delay.value < retention.value:
        return None
    why = phrase("aws-expires-while-delayed", queue=queue.title, retention=retention.value, delay=delay.value)
    advice = f"raise the retention to more than {delay.value} seconds"
    fault = fault_at(retention.at, "MOM811", why, advice, (delay.at, "the delay"))
    return Assessment(Condition.ACCEPT, None, retention.at, why, fault)


def _outlasted_by_retries(link: AwsLink) -> Assessment | None:
    attempts, visibility = link.settings.attempts, link.source.settings.timeout
    if attempts is None or visibility is None:
        return None
    wait = attempts.value * visibility.value
    queues = [link.source] if link.target.fifo else [link.source, link.target]
    for queue in queues:
        retention = queue.settings.retention
        if retention is None or wait < retention.value:
            continue
        if queue is link.source:
            why = phrase("aws-expires-while-retried", queue=queue.title, retention=retention.value, wait=wait)
        else:
            why = phrase("aws-expires-on-arrival", queue=queue.title, retention=retention.value, wait=wait)
        advice = (
            f"raise the retention of `{queue.title}` above {wait} seconds, up to 14 days, "
            "or lower `maxReceiveCount` or the visibility timeout"
        )
        related = (attempts.at, f"{attempts.value} attempts"), (visibility.at, f"{visibility.value} seconds each")
        return Assessment(
            Condition.ACCEPT, None, retention.at, why, fault_at(retention.at, "MOM811", why, advice, *related)
        )
    return None
