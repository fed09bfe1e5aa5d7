"""Converts between the messages that users write and those that filters read.

A message at a bus is an event. At a topic it is a body, or ``{"Message": BODY, "MessageAttributes": {…}}``. At a queue
it is a body, and at a function it is the payload of an asynchronous invocation.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Mapping
from typing import Any

from momlint.base.phrasing import phrase
from momlint.readers.products.aws.filters.fields import ENVELOPE
from momlint.readers.products.aws.filters.model import FilteredMessage, MessagePattern
from momlint.readers.products.aws.model import Kind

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
