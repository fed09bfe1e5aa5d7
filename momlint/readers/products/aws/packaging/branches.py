"""Splits an attribute that depends on an unknown condition into its possible values, in any format.

``var.fifo ? a : b`` is a *choice* with two *forms*, ``a`` and ``b``. Each form applies under a guard. A resource with
such an attribute becomes several resources, each of which exists under one guard.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from momlint.readers.formats.conditions import Guard, both, either, equals, implies, is_possible
from momlint.readers.formats.resources import Attribute, Attributes, Resource, strings_in
from momlint.readers.formats.strings import LocatedString, unknown_value
from momlint.readers.products.aws.existence import ConditionalStatement, guard_of
from momlint.readers.products.aws.model import UNKNOWN_STATEMENT, Statement
from momlint.readers.products.aws.packaging.attributes import Field, doubt_of, items
from momlint.readers.products.aws.policies import Statements

#: A value with more variants stays unknown.
_MAX_VARIANTS = 32
#: The attributes that decide what a link or grant is for. It does not exist if the first one is empty.
_ENDS = {
    "aws_sns_topic_subscription": ("endpoint", "topic_arn", "protocol"),
    "aws_cloudwatch_event_target": ("arn", "rule", "role_arn"),
    "aws_lambda_event_source_mapping": ("function_name", "event_source_arn"),
    "aws_lambda_permission": ("function_name", "source_arn", "principal"),
    "aws_sqs_queue_policy": ("queue_url",),
    "aws_sns_topic_policy": ("arn",),
    "aws_iam_role_policy": ("role",),
    "aws_iam_role_policy_attachment": ("role", "policy_arn"),
    "AWS::SNS::Subscription": ("Endpoint", "TopicArn", "Protocol"),
    "AWS::Lambda::EventSourceMapping": ("FunctionName", "EventSourceArn"),
    "AWS::Lambda::Permission": ("FunctionName", "SourceArn", "Principal"),
}


def by_branch(resources: Iterable[Resource]) -> list[Resource]:
    """Return the resources, with one copy of a link or grant for each choice of its ends."""
    return [variant for resource in resources for variant in _split(resource)]


def with_exact_texts(resources: Iterable[Resource]) -> list[Resource]:
    """Give each function of an unknown value its own placeholder, so that equal texts have equal values."""
    return [
        replace(
            resource,
            attributes=_exact_mapping(resource.attributes),
            provider_settings=_exact_mapping(resource.provider_settings),
        )
        for resource in resources
    ]


def as_written(value: str) -> str:
    """Return a text whose placeholders name only the unknown value, and not the function that is applied to it."""
    return value.written if isinstance(value, LocatedString) and value.written else value


def guard_of_switch(value: LocatedString) -> Guard:
    """Return the guard under which an unknown boolean is true."""
    if value.alternatives:
        return either(
            both(guard, guard_of_switch(alternative))
            for guard, alternative in value.alternatives
            if isinstance(alternative, LocatedString)
        )
    return equals(value[2:-1]) if value.unknown else value == "true"


def variants(value: Attribute, given: Guard = True) -> list[tuple[Guard, Attribute]]:
    """Return each form of a value with its guard. If there are too many, return only the value itself."""
    forms: list[tuple[Guard, Attribute]] = []
    pending = [given]
    # Resolve one choice at a time. The list grows while it is read.
    for guard in pending:
        form = narrowed(value, guard)
        choice = next((text for text in strings_in(form) if text.alternatives), None)
        cases = [] if choice is None else [both(guard, inner) for inner, _ in choice.alternatives]
        if not cases:
            forms.append((guard, form))
        pending += (case for case in cases if case is not False)
        if len(pending) > 2 * _MAX_VARIANTS:
            return [(given, value)]
    return forms or [(given, value)]


def branches_of(owner: Resource, *fields: Field) -> Iterator[tuple[Resource, Field]]:
    """Yield each value or list element that the fields may have, with a copy of the owner.

    The copy exists only under the condition that selects the value.
    """
    by_value: dict[object, tuple[Guard, Field, str]] = {}
    for field in fields:
        for guard, item, name in _possible_items(field.value):
            key = item if isinstance(item, LocatedString) else id(item)
            # A value that occurs twice applies under either guard, and keeps its first location.
            earlier, first, _ = by_value.get(key, (False, Field(item, field.at), name))
            by_value[key] = either((earlier, guard)), first, name
    for guard, field, name in by_value.values():
        if is_possible(guard, owner.guard):
            value = field.value if guard is True else narrowed(field.value, guard)
            yield under(owner, guard, name), Field(value, field.at)


def _possible_items(value: Attribute) -> Iterator[tuple[Guard, Attribute, str]]:
    """Yield each element that a list may have, its guard, and the name of the unknown value that decides it."""
    if isinstance(value, tuple):
        for item in value:
            yield from _possible_items(item)
    elif isinstance(value, LocatedString) and value.alternatives:
        for outer, alternative in value.alternatives:
            yield from ((both(outer, guard), item, value.unknown) for guard, item, _ in _possible_items(alternative))
    elif isinstance(value, Attributes) or value:
        yield True, value, ""


def branched(value: Attribute, read: Callable[[Attribute], Iterable[Statement]]) -> list[Statement]:
    """Read the policy statements in each form of each list element. `read` never receives a list or None."""

    def statements_of(form: Attribute) -> Statements:
        return Statements(statement for item in _elements(form) for statement in read(item))

    statements: list[Statement] = []
    for item in _elements(narrowed(value, given=True)):
        forms = variants(item)
        if len(forms) == 1:
            statements += statements_of(forms[0][1])
        else:
            statements.append(
                ConditionalStatement(statements_of(item), tuple((guard, statements_of(form)) for guard, form in forms))
            )
    return statements


def _elements(value: Attribute) -> Iterator[Attribute]:
    for item in items(value):
        if isinstance(item, tuple):
            yield from _elements(item)
        elif item:
            yield item


def overridden(earlier: list[Statement], later: list[Statement]) -> list[Statement]:
    """Concatenate statements. A later one replaces earlier ones with the same ``Sid``.

    If the replacement depends on an unknown condition, an unknown statement stands in for the earlier ones.
    """
    statements = [*earlier]
    for statement in later:
        if ids := _ids(statement):
            others = [other for other in statements if ids.isdisjoint(_ids(other))]
            replaced = (other for other in statements if not ids.isdisjoint(_ids(other)))
            is_unsure = any(
                isinstance(other, ConditionalStatement) or isinstance(statement, ConditionalStatement)
                for other in replaced
            )
            statements = [*others, UNKNOWN_STATEMENT] if is_unsure else others
        statements.append(statement)
    return statements


def _ids(statement: Statement) -> set[str]:
    if isinstance(statement, ConditionalStatement):
        return {id_ for _, statements in statement.cases for inner in statements for id_ in _ids(inner)}
    return {str(statement["Sid"])} if isinstance(statement, dict) and statement.get("Sid") else set()


def has_choice(value: Attribute) -> bool:
    """Return whether an unknown condition chooses any part of a value."""
    return any(text.alternatives for text in strings_in(value))


def narrowed(value: Attribute, given: Guard) -> Attribute:
    """Resolve each choice in a value that the guard `given` decides. A list drops the elements that become None."""
    if isinstance(value, Attributes):
        return Attributes(value.at, lambda name: narrowed(value[name], given))
    if isinstance(value, tuple):
        elements = (narrowed(item, given) for item in value)
        return tuple(element for element in elements if element is not None)
    if value is None or not value.alternatives:
        return value
    possible = [inner for guard, inner in value.alternatives if is_possible(guard, given)]
    return narrowed(possible[0], given) if len(possible) == 1 else value


def under(resource: Resource, guard: Guard, name: str) -> Resource:
    """Return a copy of a resource that exists only if `guard` holds. `name` is the unknown value that it tests."""
    resource_guard = guard_of(doubt_of(resource))
    if implies(resource_guard, guard):
        return resource
    attributes = resource.attributes
    return replace(
        resource,
        attributes=Attributes(attributes.at, lambda key: narrowed(attributes[key], guard)),
        doubt=resource.doubt or unknown_value(resource.name, "this resource", name),
        guard=both(resource_guard, guard),
    )


def _split(resource: Resource) -> list[Resource]:
    """Return a copy of a link or grant for each combination of the values of its `_ENDS`."""
    names = _ENDS.get(resource.type, ()) if resource.exists else ()
    ends = tuple(resource.attributes.get(name) for name in names)
    choice = next((text for text in strings_in(ends) if text.alternatives), None)
    if choice is None:
        return [resource]
    forms = (under(resource, guard, choice.unknown) for guard, _ in variants(ends, resource.guard))
    return [form for form in forms if form.attributes.get(names[0])] or [resource]


def _exact_mapping(attributes: Attributes) -> Attributes:
    return Attributes(attributes.at, lambda name: _exact(attributes[name]))


def _exact(value: Attribute) -> Attribute:
    if isinstance(value, Attributes):
        return _exact_mapping(value)
    if isinstance(value, tuple):
        return tuple(map(_exact, value))
    if value is None or not value.unknown:
        return value
    alternatives = tuple((guard, _exact(inner)) for guard, inner in value.alternatives)
    return value.exact_form().with_alternatives(alternatives)
