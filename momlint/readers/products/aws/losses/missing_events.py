"""Finds the EventBridge rules that wait for events which never reach their bus.

A rule may wait for the events of a bucket which does not send them to EventBridge. Only these events name their bucket
in ``detail.bucket.name``. CloudTrail's records of S3 calls need no such setting.

A rule on a custom bus may wait for AWS service events which no rule forwards to that bus. For example, the default bus
forwards events with the state ``running``, and a rule on the custom bus matches ``stopped``. An event whose state is an
array of both values would match both patterns. Service events have a fixed form, but momlint does not know it. Such a
rule is therefore reported as suspect, and not as proved dead.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import product

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.readers.products.aws.filters.fields import MessageShape, fields_of, holds
from momlint.readers.products.aws.filters.model import FilterCondition, MessagePattern, TextTest
from momlint.readers.products.aws.filters.solving import SERVICE_EVENT, find_example
from momlint.readers.products.aws.link_problems import link_gap
from momlint.readers.products.aws.losses.assessment import Assessment, fault_at
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity, Language

#: A bus is skipped if its forwarding rules times its own rules exceed this, because the check takes quadratic time.
MAX_PAIRS = 2000


def judge_bucket_events(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check each link whose rule selects the events of particular buckets."""
    buckets = {entity.settings: entity for entity in stack.entities if entity.kind == "bucket"}
    for link in stack.links:
        if link.sender and link.sender.settings.buckets and link.selector:
            named = {text: buckets.get(settings) for text, settings in link.sender.settings.buckets.items()}
            for alternatives in link.selector.pattern.filters:
                senders = [bucket for group in alternatives for bucket in _senders(group, named)]
                if any(senders):
                    yield link, _bucket_assessment(link, senders, stack.part(link).language)


def judge_service_events(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check the rules of each bus whose service events can come only from the declared rules."""
    incoming: dict[Entity, list[AwsLink]] = defaultdict(list)
    filtered: dict[Entity, list[AwsLink]] = defaultdict(list)
    for link in stack.links:
        incoming[link.target].append(link)
        if link.source.kind == "bus" and link.selector:
            filtered[link.source].append(link)
    for bus, links in filtered.items():
        is_open = bus.is_external or bus.opening or bus.has_unknown_publishers or bus.policies
        if is_open or not 0 < len(incoming[bus]) * len(links) <= MAX_PAIRS:
            continue
        for link in links:
            if assessment := _service_event_assessment(link, incoming[bus]):
                yield link, assessment


def _senders(group: Sequence[FilterCondition], named: Mapping[str, Entity | None]) -> list[Entity | None]:
    """Return the buckets whose events meet one alternative of a rule's pattern. None stands for any other sender.

    `named` maps each bucket name or ARN in the pattern to the declared bucket.
    """
    values = {field: [*map(_exact_text, tests)] for field, tests in group}
    if values.get("body.source") != ["aws.s3"]:
        return [None]
    is_object_event = all(type_.startswith("Object ") for type_ in values.get("body.detail-type", [""]))
    texts = values.get("body.detail.bucket.name")
    if texts is None and is_object_event:
        texts = values.get("body.resources")
    return [named.get(text) for text in texts] if texts else [named.get("")]


def _exact_text(test: object) -> str:
    """Return the one string that a test accepts, or an empty string for any other kind of test."""
    return test.parts[0] if isinstance(test, TextTest) and len(test.parts) == 1 and not test.ignore_case else ""


def _bucket_assessment(link: AwsLink, senders: Sequence[Entity | None], language: Language) -> Assessment:
    """Assess a rule's filter by whether the buckets that it selects send events to EventBridge."""
    assert link.sender is not None
    assert link.selector is not None
    at, declared = link.selector.at, [bucket for bucket in senders if bucket]
    silent = [bucket for bucket in declared if bucket.settings.sends_events is False]
    # A bucket with an opening may have its events switched on by a file that momlint does not read.
    closed = [bucket for bucket in silent if not bucket.opening]
    if closed:
        bucket = closed[0]
        why = phrase("aws-bucket-silent", bucket=bucket.title)
        advice, related = _advice(language), (bucket.label, bucket.title)
        if len(closed) == len(senders):
            message = phrase("aws-dead-filter", owner=link.sender.title, why=why)
            return Assessment(
                Condition.FILTER, verdict=False, at=at, why=why, fault=fault_at(at, "MOM805", message, advice, related)
            )
        message = phrase("aws-partly-dead-filter", owner=link.sender.title, why=why)
        return Assessment(Condition.FILTER, None, at, why, fault_at(at, "MOM805", message, advice, related))
    for bucket in silent:
        if bucket.opening:
            opening_at, opening = bucket.opening
            why = phrase("aws-bucket-opened", bucket=bucket.title, why=opening)
            return Assessment(Condition.FILTER, None, at, why, link_gap(link, why, (opening_at.related(bucket.title),)))
    for bucket in declared:
        if bucket.settings.sends_events is None:
            return Assessment(Condition.FILTER, None, bucket.label, phrase("aws-bucket-unknown", bucket=bucket.title))
    return Assessment(
        Condition.FILTER, verdict=True, at=declared[0].label, why=phrase("aws-bucket-sends", bucket=declared[0].title)
    )


def _advice(language: Language) -> str:
    if language == "terraform":
        return "set `eventbridge = true` in the bucket's `aws_s3_bucket_notification`; add one only if it has none"
    return "add `EventBridgeConfiguration: {EventBridgeEnabled: true}` to the bucket's `NotificationConfiguration`"


def _service_event_assessment(link: AwsLink, publishers: Sequence[AwsLink]) -> Assessment | None:
    """Report a rule for service events that a forwarded event can match only if one of its fields is an array.

    `publishers` are the links into the rule's bus. Return None if any of them may supply an ordinary matching event.
    """
    assert link.selector is not None
    pattern, at = link.selector.pattern, link.selector.at
    if not find_example([pattern], [SERVICE_EVENT]).impossible:
        return None
    suspects = []
    for forwarder in publishers:
        if forwarder.source.kind != "bus" or forwarder.selector is None or not forwarder.keeps_body:
            return None
        if find_example([forwarder.selector.pattern, pattern]).impossible:
            continue
        if not (field := _field_with_two_values(forwarder.selector.pattern, pattern)):
            return None
        suspects.append((field, forwarder.selector.at))
    if not suspects:
        return None  # No event at all can match, which `dead_filters` reports.
    field, forwarder_at = suspects[0]
    why = phrase("aws-needs-array", bus=link.source.title, field=field.removeprefix("body."))
    message = phrase("aws-filter-needs-array", owner=(link.sender or link.target).title, why=why)
    advice = "widen the pattern of the rule that forwards the events, or correct this one"
    fault = fault_at(at, "MOM805", message, advice, (forwarder_at, "only these events are forwarded"))
    return Assessment(Condition.FILTER, None, at, why, fault)


def _field_with_two_values(first: MessagePattern, second: MessagePattern) -> str:
    """Return a field that needs two values, if every event that matches both patterns has such a field, or else ''."""
    fields = []
    for groups in product(*first.filters, *second.filters):
        fields.append(_contradicted([condition for group in groups for condition in group]))
        if not fields[-1] or len(fields) > MAX_PAIRS:
            return ""
    # An alternative that contradicts the envelope is impossible even with arrays.
    return next((field for field in fields if field.startswith("body.detail.")), "")


def _contradicted(conditions: Sequence[FilterCondition]) -> str:
    """Return a field whose conditions no single value can meet, or ''."""
    for name, field in fields_of(conditions, MessageShape()).items():
        needed = [tests for read, tests in conditions if read == name]
        options = field.simple_options()
        if field.complete and all(False in [holds(tests, option) for tests in needed] for option in options):
            return name
    return ""
