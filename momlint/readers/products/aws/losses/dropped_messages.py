"""Finds the deployed links whose messages AWS drops: at a FIFO target, at a poller's filter or after their retention.

A FIFO queue or topic may not accept a message. Each message needs a group id, and a deduplication id unless the
destination derives one from the body. In that check, `fifo` is None for a standard queue or topic. Otherwise
`fifo.value` is True, or None if the setting is unknown.

The filter of a poller may read the wrong layer of a message, and Lambda deletes the messages that do not match. A
filter sees the SQS record. The message is under ``body``, inside SNS's wrapper unless the delivery is raw.

The retention of a queue may be shorter than the wait that its own settings give a message (MOM811). A redrive policy
retries a message for its ``maxReceiveCount`` times the visibility timeout. A standard dead-letter queue counts the age
of a message from its first enqueueing, and a FIFO one from its arrival.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.readers.products.aws.losses.assessment import Assessment, fault_at, refusal
from momlint.readers.products.aws.model import AwsLink, AwsStack, BooleanSetting, Entity, Language
from momlint.readers.products.aws.wrappers import reading_of
from momlint.source.values import Scalar

_SUFFIX = ".fifo"

_UNDER_BODY = "put the fields of the message under `body`"


def judge_fifo(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check that the target of each link accepts its messages, and that both ends have valid FIFO names."""
    for link in stack.links:
        for end in (link.source, link.target):
            if misnamed := _misnamed(end, stack.part(end).language):
                yield link, misnamed
        yield link, _acceptance(link, stack)


def judge_pollers(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check each link from a queue that has a filter."""
    incoming: dict[Entity, list[AwsLink]] = defaultdict(list)
    for link in stack.links:
        incoming[link.target].append(link)
    for link in stack.links:
        if link.source.kind != "queue" or link.selector is None:
            continue
        if assessment := _outside_record(link) or _outside_wrapper(link, incoming[link.source]):
            yield link, assessment


def judge_retention(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check each link to a queue that delays its messages, and each redrive policy."""
    for link in stack.links:
        for assessment in (_outlasted_by_delay(link), _outlasted_by_retries(link)):
            if assessment:
                yield link, assessment


def _misnamed(entity: Entity, language: Language) -> Assessment | None:
    """Refuse a queue or topic whose name and setting disagree on whether it is FIFO."""
    name, fifo = entity.settings.name, entity.fifo
    if name is None:
        return None
    if fifo is None and name.value.endswith(_SUFFIX):
        kind = entity.kind
        setting = f"fifo_{kind} = true" if language == "terraform" else f"Fifo{kind.title()}: true"
        return refusal(name.at, kind, phrase("aws-fifo-unset", kind=kind), f"set `{setting}`, or remove the suffix")
    # A placeholder may supply a part of the suffix.
    _, placeholder, ending = name.value.rpartition("}")
    if fifo and fifo.value and not ending.endswith(_SUFFIX) and not (placeholder and _SUFFIX.endswith(ending)):
        why = phrase("aws-fifo-suffix", kind=entity.kind)
        return refusal(name.at, entity.kind, why, f"add `{_SUFFIX}` to the name", (fifo.at, "this makes it FIFO"))
    return None


def _fifo_of(entity: Entity) -> BooleanSetting | None:
    """Return the setting that makes an entity FIFO. For an external entity, only the suffix of its name shows that."""
    if entity.is_external and entity.kind in ("topic", "queue"):
        return BooleanSetting(True if entity.name.endswith(_SUFFIX) else None, entity.label)
    return entity.fifo


def _acceptance(link: AwsLink, stack: AwsStack) -> Assessment:
    """Assess whether the target of a link accepts its messages, given the FIFO settings of both ends."""
    target = link.target
    fifo = _fifo_of(target)
    assessment = _at_standard_target(link) if fifo is None else _at_fifo_target(link, fifo.at, stack)
    # An external target is never proved to accept. Its refusal counts only if it is known whether the target is FIFO.
    if target.is_external and (assessment.verdict is not False or (fifo and not fifo.value)):
        return Assessment(Condition.ACCEPT, None, link.at, phrase("aws-declared-elsewhere", holder=target.title))
    if fifo and not fifo.value and not assessment.verdict:
        return _unknown(fifo.at)
    return assessment


def _at_standard_target(link: AwsLink) -> Assessment:
    """Assess a link to a target that is not FIFO. Only a FIFO source can cause a problem."""
    source, target = link.source, link.target
    fifo = _fifo_of(source)
    is_subscribed_queue = source.kind == "topic" and target.kind == "queue" and not link.is_dead_letter
    is_polled = source.kind == "queue" and not link.is_dead_letter
    # A FIFO topic may deliver to a standard queue, and any consumer may poll a FIFO queue. An external source counts as
    # FIFO only if its name has the suffix.
    if fifo is None or is_subscribed_queue or is_polled or (source.is_external and not fifo.value):
        return _accepted(link, target.label)
    if fifo.value and source.kind == "queue":
        advice = f"make `{target.title}` a FIFO queue; AWS replaces a queue to change its type"
        return _refused(link, target.label, phrase("aws-standard-after-fifo"), advice)
    protocol = link.settings.protocol.value if link.settings.protocol else ""
    is_other_protocol = target.kind == "function" or (protocol not in ("", "sqs") and "${" not in protocol)
    if fifo.value and is_other_protocol and not link.is_dead_letter:
        advice = "subscribe a queue to the topic, and let a function or application poll it"
        return refusal(link.at, "subscription", phrase("aws-fifo-protocol"), advice, (fifo.at, source.title))
    return Assessment(Condition.ACCEPT, None, fifo.at, phrase("aws-fifo-source", source=source.title))


def _at_fifo_target(link: AwsLink, at: Scalar, stack: AwsStack) -> Assessment:
    """Assess a link to a FIFO target. `at` locates the setting that makes it FIFO."""
    source, target = link.source, link.target
    if source.kind in ("topic", "queue"):
        # A FIFO topic or queue passes on the ids of its own publisher.
        if fifo := _fifo_of(source):
            return _accepted(link, at) if fifo.value else _unknown(at)
        advice = f"use a standard queue, or make `{source.title}` a FIFO {source.kind}"
        return _refused(link, at, phrase("aws-fifo-after-standard", kind=source.kind), advice)
    sender = link.sender.kind if link.sender else ""
    if sender == "rule" and link.is_dead_letter:
        return _refused(link, at, phrase("aws-fifo-dead-letters"), "use a standard queue for the dead letters")
    if sender == "rule" and target.kind == "queue":
        return _unknown(at) if target.is_external else _from_rule(link, stack)
    advice = f"use a standard {target.kind}"
    if sender in ("rule", "alarm", "bucket"):
        advice += ", or send the events to a FIFO queue through an EventBridge rule"
    return _refused(link, at, phrase("aws-fifo-without-group", kind=target.kind), advice)


def _from_rule(link: AwsLink, stack: AwsStack) -> Assessment:
    """Check a rule's target, which can set a group id but no deduplication id."""
    fifo, deduplicates = link.target.fifo, link.target.deduplicates
    assert fifo is not None
    if link.sets_group is False:
        is_terraform = stack.part(link).language == "terraform"
        setting = "sqs_target.message_group_id" if is_terraform else "SqsParameters.MessageGroupId"
        return _refused(link, fifo.at, phrase("aws-fifo-group-unset"), f"set `{setting}` on the target")
    if deduplicates is None:
        is_terraform = stack.part(link.target).language == "terraform"
        setting = "content_based_deduplication = true" if is_terraform else "ContentBasedDeduplication: true"
        advice = f"set `{setting}` on the queue; it then drops a body that repeats within five minutes"
        return _refused(link, fifo.at, phrase("aws-fifo-without-deduplication"), advice)
    if not (link.sets_group and deduplicates.value):
        return _unknown(deduplicates.at)
    return Assessment(
        Condition.ACCEPT,
        verdict=True,
        at=deduplicates.at,
        why=phrase("aws-fifo-deduplicates", target=link.target.title),
    )


def _accepted(link: AwsLink, at: Scalar) -> Assessment:
    return Assessment(Condition.ACCEPT, verdict=True, at=at, why=phrase("aws-accepts", target=link.target.title))


def _unknown(at: Scalar) -> Assessment:
    return Assessment(Condition.ACCEPT, None, at, phrase("aws-value-unknown", what="a FIFO setting of the link"))


def _refused(link: AwsLink, at: Scalar, why: str, advice: str) -> Assessment:
    sender, target = (link.sender or link.source).title, link.target.title
    if link.is_dead_letter:
        code, message = "MOM811", phrase("aws-dead-letters-refused", sender=sender, target=target, why=why)
    else:
        code, message = "MOM803", phrase("aws-refused", sender=sender, target=target, why=why)
    fault = fault_at(link.at, code, message, advice, (at, target))
    return Assessment(
        Condition.ACCEPT,
        verdict=False,
        at=at,
        why=why,
        fault=replace(fault, data={"source": link.source.title, "target": target}),
    )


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
