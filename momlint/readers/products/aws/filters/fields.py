"""Describes the values that each field of a message may have in a query, and builds messages from them.

The search in `solving` does not try every value. It picks among *classes*: groups of values that no test in the query
can tell apart (see `values`). An *option* is a tuple of classes for one field. An empty option means that the field is
absent, and a longer one is an array.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from momlint.readers.formats.conditions import Verdict
from momlint.readers.products.aws.filters.model import FieldAbsent, FilterCondition, FilteredMessage, Test, UnknownTest
from momlint.readers.products.aws.filters.values import ValueClass, classes_of

#: The strings that every EventBridge event has, with example values.
ENVELOPE = {
    "body.version": "0",
    "body.id": "6a7e8feb-b491-4cf7-a9f1-bf3703467718",
    "body.detail-type": "Example",
    "body.source": "com.example",
    "body.account": "123456789012",
    "body.time": "2025-01-01T00:00:00Z",
    "body.region": "us-east-1",
}

#: The values of each field, by name.
Choice = dict[str, tuple[ValueClass, ...]]


class MessageShape(NamedTuple):
    """What a publisher can send: whether the body is an EventBridge event, and whether there are attributes."""

    event: bool = True
    attributes: bool = True


class MessageField(NamedTuple):
    """A field of a message, whose values are any subset of its `classes`. A `single` field has exactly one value."""

    name: str
    tests: tuple[Test, ...]
    classes: tuple[ValueClass, ...]
    complete: bool = True
    single: bool = False

    def simple_options(self) -> list[tuple[ValueClass, ...]]:
        """Return the ways to give the field a value without making it an array, the simplest first."""
        options: list[tuple[ValueClass, ...]] = [(value_class,) for value_class in self.classes]
        return options if self.single else [(), *options]


def holds(tests: tuple[Test, ...], option: tuple[ValueClass, ...]) -> Verdict:
    """Return whether a condition holds for these values, provided that the message has some field."""
    verdicts = {value_class.verdicts[test] for value_class in option for test in tests}
    if True in verdicts or (not option and FieldAbsent() in tests):
        return True
    return None if None in verdicts or any(isinstance(test, UnknownTest) for test in tests) else False


def fields_of(conditions: Iterable[FilterCondition], shape: MessageShape) -> dict[str, MessageField]:
    """Return the fields that the conditions read or the shape requires, and a spare one for ``exists: false``."""
    tests: dict[str, dict[Test, None]] = defaultdict(dict)
    if shape.event:
        for name in ENVELOPE:
            tests[name] = {}
    for condition in conditions:
        tests[condition.field].update(dict.fromkeys(condition.tests))
    for root in sorted({name.partition(".")[0] for name in tests if FieldAbsent() in tests[name]}):
        spare = f"{root}.example"
        while spare in tests:
            spare += "_"
        tests[spare] = {}
    return {name: _field(name, tuple(tests[name]), shape) for name in tests}


def _field(name: str, tests: tuple[Test, ...], shape: MessageShape) -> MessageField:
    """Return a field with its classes of values. It has none if a message of this shape cannot contain the field.

    An event has only its envelope, ``resources``, ``replay-name`` and the fields below ``detail``.
    """
    if name.startswith("attributes"):
        exists, only_strings = shape.attributes, False
    else:
        only_strings = shape.event and (name in ENVELOPE or name in ("body.resources", "body.replay-name"))
        exists = not shape.event or only_strings or name.startswith("body.detail.")
    if not exists:
        return MessageField(name, tests, ())
    single = shape.event and name in ENVELOPE
    classes, complete = classes_of(tests, ENVELOPE[name] if single else "example", only_strings=only_strings)
    return MessageField(name, tests, classes, complete, single)


def message_of(choice: Mapping[str, tuple[ValueClass, ...]], shape: MessageShape) -> FilteredMessage:
    """Return the message whose fields have the chosen values."""
    body: dict[str, Any] = {}
    attributes: dict[str, object] = {}
    values = {name: [value_class.value for value_class in option] for name, option in choice.items() if option}
    for name, field_values in values.items():
        root, _, key = name.partition(".")
        is_array = len(field_values) > 1 or (shape.event and name == "body.resources")
        value = field_values if is_array else field_values[0]
        if root == "attributes":
            attributes[key] = value if isinstance(value, list) or type(value) in (str, int, float) else field_values
            continue
        parent = body
        # A key stays dotted if its parent is itself a value.
        path = root
        while "." in key:
            step, _, rest = key.partition(".")
            path = f"{path}.{step}"
            if path in values:
                break
            parent, key = parent.setdefault(step, {}), rest
        parent[key] = value
    if shape.event:
        body["resources"], body["detail"] = body.pop("resources", []), body.pop("detail", {})
    return FilteredMessage(body, attributes)
