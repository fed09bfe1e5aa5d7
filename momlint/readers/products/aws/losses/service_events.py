"""Finds the rules on a custom bus that wait for AWS service events which no rule forwards to that bus.

For example, the default bus forwards events with the state ``running``, and a rule on the custom bus matches
``stopped``. An event whose state is an array of both values would match both patterns. Service events have a fixed
form, but momlint does not know it. Such a rule is therefore reported as suspect, and not as proved dead.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import product

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.readers.products.aws.filters.examples import SERVICE_EVENT, find_example
from momlint.readers.products.aws.filters.fields import MessageShape, fields_of, holds
from momlint.readers.products.aws.filters.model import FilterCondition, MessagePattern
from momlint.readers.products.aws.losses.assessment import Assessment, fault_at
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity

#: A bus is skipped if its forwarding rules times its own rules exceed this, because the check takes quadratic time.
MAX_PAIRS = 2000


def judge(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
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
            if assessment := _assessment(link, incoming[bus]):
                yield link, assessment


def _assessment(link: AwsLink, publishers: Sequence[AwsLink]) -> Assessment | None:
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
