"""Converts between the messages that users write and those that filters read, and builds sample messages.

A message at a bus is an event. At a topic it is a body, or ``{"Message": BODY, "MessageAttributes": {…}}``. At a queue
it is a body, and at a function it is the payload of an asynchronous invocation.

`samples_of` builds a message for each value that a filter lists.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.content import Sample
from momlint.readers.products.aws.filters.fields import ENVELOPE
from momlint.readers.products.aws.filters.matching import values_of
from momlint.readers.products.aws.filters.model import (
    AnythingBut,
    FilterCondition,
    FilteredMessage,
    Keyword,
    MessagePattern,
    Range,
    Test,
    TextTest,
    UnknownTest,
    Value,
)
from momlint.readers.products.aws.filters.solving import find_example
from momlint.readers.products.aws.model import AwsLink, Kind
from momlint.readers.products.aws.wrappers import reading_of

#: The fields that lead a label, as in the key of a requirement.
_LEADING_FIELDS = ("body.source", "body.detail-type")

#: Every event has these strings, so one that a message omits is unknown, and not absent.
_UNSTATED = {field.removeprefix("body."): f"${{unstated {field}}}" for field in ENVELOPE}


def message_at(source: Kind, value: Any) -> FilteredMessage:
    """Convert the JSON value of a message that is published to a resource of some kind."""
    if source == "bus" and isinstance(value, Mapping):
        return FilteredMessage({**_UNSTATED, **value})
    if source != "topic" or not _is_publish_input(value):
        return FilteredMessage(value)
    attributes = value.get("MessageAttributes")
    stated = attributes.items() if isinstance(attributes, Mapping) else ()
    return FilteredMessage(_decoded(value.get("Message")), {name: _attribute(attribute) for name, attribute in stated})


def samples_of(link: AwsLink) -> Iterator[Sample]:
    """Yield a message for each value and operator in the filter of a link, and for each value that it excludes."""
    source = link.source.kind
    for choice in _choices(reading_of([link]).sure):
        pattern = MessagePattern(((choice.conditions,),))
        message = find_example([pattern], event=source == "bus", attributes=source == "topic").message
        if message is not None:
            yield _sample(source, choice, pattern, message)


class _Choice(NamedTuple):
    """One test of a field, with one test of each other field in its alternative."""

    field: str
    test: Test
    is_excluded: bool
    conditions: tuple[FilterCondition, ...]


def message_with(link: AwsLink, value: str) -> str:
    """Return a message that has a value in the only field that a filter reads, if it lists strings. Else return ''."""
    conditions = reading_of([link]).sure.conditions
    if len(conditions) != 1 or not all(isinstance(test, TextTest) for test in conditions[0].tests):
        return ""
    pattern = MessagePattern((((conditions[0]._replace(tests=(TextTest((value,)),)),),),))
    source = link.source.kind
    message = find_example([pattern], event=source == "bus", attributes=source == "topic").message
    return "" if message is None else json_of(source, message, pattern)


def field_name(field: str) -> str:
    """Return the name of a field as a filter spells it."""
    return field.partition(".")[2]


def _choices(pattern: MessagePattern) -> Iterator[_Choice]:
    """Yield a choice for each test of each field in a pattern, and for each test that ``anything-but`` excludes.

    The other fields of the alternative keep their `_usual_test`.
    """
    for alternatives in pattern.filters:
        for conditions in alternatives:
            usual = {condition.field: _usual_test(condition) for condition in conditions}
            for field, tests in conditions:
                excluded = [part for test in tests if isinstance(test, AnythingBut) for part in test.tests]
                for number, test in enumerate((*tests, *excluded)):
                    chosen = usual | {field: test}
                    narrowed = tuple(FilterCondition(name, (chosen_test,)) for name, chosen_test in chosen.items())
                    yield _Choice(field, test, number >= len(tests), narrowed)


def _usual_test(condition: FilterCondition) -> Test:
    """Return the first test that is known, so that the message is easy to read."""
    return next((test for test in condition.tests if not _is_unknown(test)), condition.tests[0])


def _is_unknown(test: Test) -> bool:
    return isinstance(test, UnknownTest) or (isinstance(test, TextTest) and test.is_symbolic)


def _is_single_value(test: Test) -> bool:
    if isinstance(test, TextTest):
        return len(test.parts) == 1
    return isinstance(test, Keyword) or (isinstance(test, Range) and test.low == test.high)


def _sample(source: Kind, choice: _Choice, pattern: MessagePattern, message: FilteredMessage) -> Sample:
    values = values_of(message)
    fields = [condition.field for condition in choice.conditions]
    ordered = dict.fromkeys([*(field for field in _LEADING_FIELDS if field in fields), *fields])
    words = [_word(field, values.get(field, [])) for field in ordered]
    return Sample(
        field=field_name(choice.field),
        values=tuple(values.get(choice.field, ())),
        is_literal=_is_single_value(choice.test),
        is_excluded=choice.is_excluded,
        message=json_of(source, message, pattern),
        label="/".join(word for word in words if "${" not in word),
    )


def _word(field: str, values: list[Value]) -> str:
    """Describe the value of a field. Only a string makes sense without the field's name."""
    name = field.rpartition(".")[2]
    if not values:
        return f"no-{name}"
    return values[0] if isinstance(values[0], str) else f"{name}={json.dumps(values[0])}"


def mistake_in(source: Kind, value: Any) -> str:
    """Return why a JSON value cannot be published to a resource of some kind, or an empty string."""
    if source == "bus":
        if not isinstance(value, Mapping):
            return phrase("aws-event-not-object")
        if not {"Source", "DetailType", "Detail", "Entries"}.isdisjoint(value):
            return phrase("aws-event-is-request")
    if source != "topic" or not _is_publish_input(value):
        return ""
    attributes = value.get("MessageAttributes", {})
    if not isinstance(attributes, Mapping):
        return phrase("aws-attributes-not-object")
    for name, attribute in attributes.items():
        if isinstance(attribute, Mapping) and not {"StringValue", "Value", "BinaryValue"}.intersection(attribute):
            return phrase("aws-attribute-without-value", name=name)
    return ""


def json_of(source: Kind, message: FilteredMessage, read: MessagePattern) -> str:
    """Return the text that `message_at` reads. An event keeps only its main fields and those that a pattern reads."""
    body, attributes = message
    if source == "bus" and isinstance(body, dict):
        kept = {"source", "detail-type", "detail", *(condition.field.split(".")[1] for condition in read.conditions)}
        body = {name: value for name, value in body.items() if name in kept}
    if attributes:
        body = {"Message": body, "MessageAttributes": dict(attributes)}
    elif source == "topic" and _is_publish_input(body):
        body = {"Message": body}
    return json.dumps(body, ensure_ascii=False)


def _is_publish_input(value: Any) -> bool:
    return isinstance(value, Mapping) and ("Message" in value or "MessageAttributes" in value)


def _attribute(attribute: Any) -> Any:
    """Return the value of an attribute, which is either plain or typed as in ``Publish``."""
    if not isinstance(attribute, Mapping):
        return attribute
    value = attribute.get("StringValue", attribute.get("Value"))
    type_ = str(attribute.get("DataType", attribute.get("Type", "String")))
    if type_.startswith("Binary"):
        return []  # Filters ignore it.
    if type_.startswith(("Number", "String.Array")):
        return _decoded(value)
    return value if isinstance(value, str) else json.dumps(value)


def _decoded(value: Any) -> Any:
    with contextlib.suppress(ValueError, TypeError, RecursionError):  # Other text stays text.
        return json.loads(value)
    return value
