"""Rewrites a filter so that it applies to the published message, without the wrappers that AWS adds on the way.

For example, SQS passes a message to Lambda under the key ``body``. A poller's filter on ``body.state`` therefore tests
the field ``state`` of the published message.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from momlint.readers.formats.conditions import Verdict
from momlint.readers.products.aws.filters.fields import ENVELOPE
from momlint.readers.products.aws.filters.matching import matches
from momlint.readers.products.aws.filters.model import (
    Alternatives,
    FilterCondition,
    FilteredMessage,
    MessagePattern,
    TextTest,
)
from momlint.readers.products.aws.model import AwsLink

#: The sources whose messages the user's own code publishes. AWS writes those of other sources, which are not modelled.
_STATED_SOURCES = ("topic", "queue", "bus", "function")
_ATTRIBUTE_VALUE = re.compile(r"body\.MessageAttributes\.(.+)\.Value")
#: The start of a text that may be a number or an array in JSON.
_MAY_BE_ENCODED = re.compile(r"[-\d\[$]")


class Wrapper(NamedTuple):
    """The envelope that a service puts around a message. A field that it does not list is absent."""

    #: The field that holds the original body, or an empty string.
    payload: str = ""
    #: The fields that are unknown, with all that lies below them.
    hidden: tuple[str, ...] = ()
    #: The strings that it adds, by their names below the body. A placeholder is an unknown string.
    added: tuple[tuple[str, str], ...] = ()
    #: Whether it lists the text of each SNS attribute.
    lists_attributes: bool = False


class UnwrappedFilter(NamedTuple):
    """A filter in terms of the published message.

    A message certainly passes if it matches `sure`, and certainly fails unless it matches `possible`.
    """

    sure: MessagePattern
    possible: MessagePattern
    #: Whether `sure` applies only if no attribute is an array, because the filter sees the attributes as text.
    needs_plain_attributes: bool = False

    @property
    def is_exact(self) -> bool:
        """Return whether the filter reads nothing unknown."""
        return self.sure == self.possible

    def applies_to(self, message: FilteredMessage) -> bool:
        """Return whether a match of `sure` proves that a message passes."""
        if not self.needs_plain_attributes:
            return True
        return not any(isinstance(value, list) for value in message.attributes.values())

    def passes(self, message: FilteredMessage) -> Verdict:
        """Return whether a message passes."""
        verdict = matches(self.possible, message)
        # A match of `possible` is certain only if `sure` applies and matches too.
        if verdict and not (self.applies_to(message) and (self.is_exact or matches(self.sure, message))):
            return None
        return verdict


def _below(parent: str, names: str) -> tuple[str, ...]:
    return tuple(f"{parent}.{name}" for name in names.split())


_UNKNOWN = Wrapper(hidden=("body", "attributes"))
_SAME_BODY = Wrapper("body", ("attributes",))
#: A rule's target sets no attributes.
_EVENT, _TRANSFORMED_EVENT = Wrapper("body"), Wrapper(hidden=("body",))
#: ``Message`` holds the body as one string, so no filter can read its fields.
_NOTIFICATION = Wrapper(
    hidden=_below("body", "Subject SequenceNumber SignatureVersion Signature SigningCertURL MessageAttributes"),
    added=(
        ("Type", "Notification"),
        *((name, f"${{SNS {name}}}") for name in ("MessageId", "TopicArn", "Message", "Timestamp", "UnsubscribeURL")),
    ),
    lists_attributes=True,
)
_NOTIFICATION_RECORDS = Wrapper(hidden=("body.Records",))
_QUEUE_RECORD = Wrapper(
    "body.body",
    _below("body", "messageId receiptHandle attributes messageAttributes md5OfBody md5OfMessageAttributes")
    + _below("body", "eventSource eventSourceARN awsRegion"),
)
_INVOCATION_FIELDS = "version timestamp requestContext responseContext responsePayload"
_INVOCATION = Wrapper("body.requestPayload", ("attributes", *_below("body", _INVOCATION_FIELDS)))


def _invocation_event(outcome: str) -> Wrapper:
    stated = {"source": "lambda", "detail-type": f"Lambda Function Invocation Result - {outcome}"}
    unknown = {name: f"${{event {name}}}" for name in (field.removeprefix("body.") for field in ENVELOPE)}
    hidden = ("body.resources", *_below("body.detail", _INVOCATION_FIELDS))
    return Wrapper("body.detail.requestPayload", hidden, tuple((unknown | stated).items()))


def wrapper_of(link: AwsLink) -> Wrapper:
    """Return what the target of a link receives."""
    if link.sender is not None and link.sender.kind == "rule":
        return _EVENT if link.keeps_body else _TRANSFORMED_EVENT
    if link.keeps_body:
        return _SAME_BODY
    if link.source.kind == "function" and link.target.kind == "bus":
        return _invocation_event("Failure" if link.is_dead_letter else "Success")
    if link.source.kind == "function":
        return _INVOCATION
    if link.source.kind != "topic" or link.is_dead_letter:
        return _UNKNOWN
    if link.target.kind == "function":
        return _NOTIFICATION_RECORDS
    return _NOTIFICATION if link.settings.is_raw is False else _UNKNOWN


def wrappers_before(links: Sequence[AwsLink]) -> list[Wrapper]:
    """Return the wrappers between the published message and the filter of the last link, the outermost first."""
    *before, last = links
    wrappers = [wrapper_of(link) for link in reversed(before)]
    if last.selector is not None and last.selector.reads == "envelope":
        wrappers.insert(0, _QUEUE_RECORD)
    if links[0].source.kind not in _STATED_SOURCES:
        wrappers.append(_UNKNOWN)
    return wrappers


def reading_of(links: Sequence[AwsLink]) -> UnwrappedFilter:
    """Return the filter of the last link in terms of the message that entered the first link."""
    selector = links[-1].selector
    if selector is None:
        return UnwrappedFilter(MessagePattern(()), MessagePattern(()))
    return unwrapped(selector.pattern, wrappers_before(links))


def unwrapped(pattern: MessagePattern, wrappers: Sequence[Wrapper]) -> UnwrappedFilter:
    """Return a pattern in terms of the message inside the `wrappers`, of which the first is the outermost."""
    sure = possible = pattern
    needs_plain_attributes = False
    for wrapper in wrappers:
        if wrapper.lists_attributes:
            needs_plain_attributes |= any(_attribute_in(condition) for condition in sure.conditions)
        sure = _inner_pattern(sure, wrapper, if_unknown=False)
        possible = _inner_pattern(possible, wrapper, if_unknown=True)
    return UnwrappedFilter(sure, possible, needs_plain_attributes)


def _inner_pattern(pattern: MessagePattern, wrapper: Wrapper, *, if_unknown: bool) -> MessagePattern:
    filters = (_inner_filter(alternatives, wrapper, if_unknown) for alternatives in pattern.filters)
    # An alternative without conditions always holds, so its filter can go.
    return MessagePattern(tuple(alternatives for alternatives in filters if () not in alternatives))


def _inner_filter(alternatives: Alternatives, wrapper: Wrapper, if_unknown: bool) -> Alternatives:
    """Drop the conditions that the wrapper meets, and the alternatives that it contradicts."""
    kept = []
    for conditions in alternatives:
        results = [_inner_condition(condition, wrapper) for condition in conditions]
        if False not in results and (if_unknown or None not in results):
            kept.append(tuple(result for result in results if isinstance(result, FilterCondition)))
    return tuple(kept)


def _inner_condition(condition: FilterCondition, wrapper: Wrapper) -> FilterCondition | Verdict:
    """Return the same condition on the original message, or its result if the wrapper alone decides it."""
    field = condition.field
    if wrapper.payload and field.startswith(f"{wrapper.payload}."):
        return condition._replace(field="body" + field.removeprefix(wrapper.payload))
    if wrapper.lists_attributes and (name := _attribute_in(condition)):
        return condition._replace(field=f"attributes.{name}")
    if any(f"{field}.".startswith(f"{name}.") for name in (wrapper.payload, *wrapper.hidden) if name):
        return None
    # `exists: false` needs a body that is not empty.
    body: Mapping[str, str] = {"": "", **dict(wrapper.added)}
    return matches(MessagePattern((((condition,),),)), FilteredMessage(body))


def _attribute_in(condition: FilterCondition) -> str:
    """Return the attribute whose text a condition compares, if only a string can meet it. Otherwise return ''."""
    match = _ATTRIBUTE_VALUE.fullmatch(condition.field)
    is_about_strings = all(
        isinstance(test, TextTest) and test.parts[0] and not _MAY_BE_ENCODED.match(test.parts[0])
        for test in condition.tests
    )
    return match[1] if match and is_about_strings else ""
