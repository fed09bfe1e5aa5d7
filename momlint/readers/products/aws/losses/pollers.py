"""Finds the filters of pollers that read the wrong layer of a message. Lambda deletes the messages that do not match.

A filter sees the SQS record. The message is under ``body``, inside SNS's wrapper unless the delivery is raw.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.readers.products.aws.losses.assessment import Assessment, fault_at
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity
from momlint.readers.products.aws.wrappers import reading_of

_UNDER_BODY = "put the fields of the message under `body`"


def judge(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check each link from a queue that has a filter."""
    incoming: dict[Entity, list[AwsLink]] = defaultdict(list)
    for link in stack.links:
        incoming[link.target].append(link)
    for link in stack.links:
        if link.source.kind != "queue" or link.selector is None:
            continue
        if assessment := _outside_record(link) or _outside_wrapper(link, incoming[link.source]):
            yield link, assessment


def _live_alternatives(links: Sequence[AwsLink]) -> int | None:
    """Count the alternatives of the last link's filter that can match a message sent along `links`.

    Return None if an alternative always matches.
    """
    filters = reading_of(links).possible.filters
    return len(filters[0]) if filters else None


def _outside_record(link: AwsLink) -> Assessment | None:
    """Report a filter that reads fields which an SQS record does not have."""
    assert link.selector is not None
    at, remaining, why = link.selector.at, _live_alternatives([link]), phrase("aws-not-in-record")
    if remaining == 0:
        message = phrase("aws-dead-filter", owner=link.target.title, why=why)
        return Assessment(
            Condition.FILTER, verdict=False, at=at, why=why, fault=fault_at(at, "MOM805", message, _UNDER_BODY)
        )
    if remaining is not None and remaining < len(link.selector.pattern.filters[0]):
        message = phrase("aws-partly-dead-filter", owner=link.target.title, why=why)
        return Assessment(Condition.FILTER, None, at, why, fault_at(at, "MOM805", message, _UNDER_BODY))
    return None


def _outside_wrapper(link: AwsLink, publishers: Sequence[AwsLink]) -> Assessment | None:
    """Report a filter for the messages of topics. It may still match what an application sends to the queue."""
    assert link.selector is not None
    if not publishers or any(
        publisher.settings.is_raw is not False or _live_alternatives([publisher, link]) != 0 for publisher in publishers
    ):
        return None
    at, first = link.selector.at, publishers[0]
    why = phrase("aws-wrapped-by-topic", topic=first.source.title)
    advice = "switch on raw message delivery, and let the function read the body without SNS's wrapper"
    message = phrase("aws-filter-misses-wrapper", owner=link.target.title, why=why)
    return Assessment(Condition.FILTER, None, at, why, fault_at(at, "MOM805", message, advice, (first.at, "not raw")))
