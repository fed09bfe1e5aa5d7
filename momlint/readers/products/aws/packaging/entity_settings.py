"""Reads the settings of queues, topics, functions and rules that decide whether AWS deploys their links.

`references_to` finds the form in which a setting names a resource: its ARN, its URL or its name. `claim_key` builds the
key that shows when two declarations compete for a slot of which AWS keeps only one.
"""

from __future__ import annotations

import re
from collections.abc import Hashable

from momlint.readers.formats.resources import REFERENCE, Resource
from momlint.readers.formats.strings import Derived
from momlint.readers.products.aws.model import AwsStack, Entity, Form, Kind, Number, Reference, SlotClaim, TextSetting
from momlint.readers.products.aws.packaging.attributes import Field, doubt_of, plain, texts
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue, placement_of
from momlint.readers.products.aws.packaging.reader import Reader

#: The visibility timeout of a queue that states none, in seconds.
DEFAULT_VISIBILITY = 30
#: The attribute with the name of each type.
_NAMES = {
    "aws_sqs_queue": "name",
    "aws_sns_topic": "name",
    "AWS::SQS::Queue": "QueueName",
    "AWS::SNS::Topic": "TopicName",
}
#: The attribute with the timeout of each type, and its default.
_TIMEOUTS = {
    "aws_sqs_queue": ("visibility_timeout_seconds", DEFAULT_VISIBILITY),
    "aws_lambda_function": ("timeout", 3),
    "AWS::SQS::Queue": ("VisibilityTimeout", DEFAULT_VISIBILITY),
    "AWS::(?:Lambda|Serverless)::Function": ("Timeout", 3),
}
#: The retention of a queue that states none, in seconds.
_DEFAULT_RETENTION = 345_600
#: The attributes with the retention and the delay of each type.
_WAITS = {
    "aws_sqs_queue": ("message_retention_seconds", "delay_seconds"),
    "AWS::SQS::Queue": ("MessageRetentionPeriod", "DelaySeconds"),
}
#: The attribute by which each type names the queues of its policy.
_QUEUE_POLICIES = {
    "aws_sqs_queue_policy": "queue_url",
    "AWS::SQS::QueuePolicy": "Queues",
    "AWS::SQS::QueueInlinePolicy": "Queue",
}
_TOPIC_POLICIES = {
    "aws_sns_topic_policy": "arn",
    "AWS::SNS::TopicPolicy": "Topics",
    "AWS::SNS::TopicInlinePolicy": "TopicArn",
}


def read_entity_settings(reader: Reader) -> None:
    """Fill in the `settings` of the declared entities."""
    for type_, attribute in _NAMES.items():
        for owner in reader.of_type(type_):
            reader.entity(owner).settings.name = setting_of(Field.of(owner, attribute))
    for type_, (attribute, default) in _TIMEOUTS.items():
        for owner in reader.of_type(type_):
            reader.entity(owner).settings.timeout = number_of(Field.of(owner, attribute), default)
    for type_, (retention, delay) in _WAITS.items():
        for owner in reader.of_type(type_):
            settings = reader.entity(owner).settings
            settings.retention = number_of(Field.of(owner, retention), _DEFAULT_RETENTION)
            settings.delay = number_of(Field.of(owner, delay), 0)
    _read_policy_references(reader)
    for owner in reader.of_type("aws_cloudwatch_event_rule|AWS::Events::Rule"):
        _read_rule(reader, owner)
    _share_rule_claims(reader.stack)


def setting_of(field: Field) -> TextSetting | None:
    """Return the text of a field, or None if it is absent or is computed from an unknown value."""
    if not field.text or isinstance(field.text, Derived):
        return None
    return TextSetting(str(field.text), field.at)


def number_of(field: Field, default: int) -> Number | None:
    """Return a whole number, or None if it is unknown."""
    if field.value is None:
        return Number(default, field.at)
    is_number = field.text.isascii() and field.text.isdigit() and len(field.text) < 10
    return Number(int(field.text), field.at) if is_number else None


def bus_setting(reader: Reader, owner: Resource) -> TextSetting | None:
    """Return the name of the bus that a rule or target states, or else of the default bus."""
    field = reader.field(owner, "EventBusName")
    return None if isinstance(field.text, Derived) else TextSetting(reader.bus(owner).name, field.at)


def bus_key(reader: Reader, owner: Resource) -> Hashable:
    """Return a key that is equal for two rules or targets only if they are on one bus."""
    bus = reader.bus(owner)
    stated = "default" if bus.name == "default" else claim_key(reader.field(owner, "EventBusName"), owner, bus)
    return place_of(owner), stated


def _read_policy_references(reader: Reader) -> None:
    catalogue = reader.catalogue
    holders: tuple[tuple[Kind, Form, dict[str, str]], ...] = (
        ("queue", "url", _QUEUE_POLICIES),
        ("topic", "arn", _TOPIC_POLICIES),
    )
    for kind, wanted, types in holders:
        for type_, attribute in types.items():
            for owner in reader.of_type(type_):
                field = Field.of(owner, attribute)
                for value in texts(field.value):
                    if holder := catalogue.find(value, (kind,), owner):
                        holder.settings.references += references_to(holder, Field(value, field.at), wanted, catalogue)


def _read_rule(reader: Reader, owner: Resource) -> None:
    rule = reader.entity(owner)
    rule.settings.schedule = setting_of(reader.field(owner, "ScheduleExpression"))
    rule.settings.bus = bus_setting(reader, owner)
    name = reader.field(owner, "Name")
    if name.text:
        effect = [plain(reader.field(owner, key).value) for key in ("EventPattern", "ScheduleExpression", "State")]
        key = bus_key(reader, owner), claim_key(name, owner)
        claim = SlotClaim(
            slot="rule",
            key=key,
            content=repr(effect),
            at=name.at,
            holder=reader.bus(owner).title,
            doubt=doubt_of(owner),
        )
        rule.settings.claims.append(claim)
        reader.stack.claims.append(claim)


def _share_rule_claims(stack: AwsStack) -> None:
    """Give a target the claims of the rules that it names. If two rules share a name, it resolves to neither."""
    claims: dict[Hashable, list[SlotClaim]] = {}
    for claim in stack.claims:
        if claim.slot == "rule":
            claims.setdefault(claim.key, []).append(claim)
    for link in stack.links:
        link.settings.claims += claims.get(link.settings.rule_key, ())


def claim_key(field: Field, owner: Resource, entity: Entity | None = None) -> Hashable:
    """Return a key that is equal for two fields only if their values are. `entity` is what the field names."""
    value = field.text
    if entity is not None and not entity.is_external:
        return entity
    if not value or isinstance(value, Derived):
        return object()
    # In a template, different functions of one parameter leave the same placeholder in a longer text.
    unknowns = [name for name in REFERENCE.findall(value) if not name.startswith("AWS.")]
    is_template = not owner.type.startswith("aws_")
    if is_template and not REFERENCE.fullmatch(value) and (unknowns or "()}" in value):
        return object()
    # A lookup and a name may stand for one bucket, whose name is the same in every region.
    return entity if entity is not None and entity.kind == "bucket" else str(value)


def place_of(owner: Resource) -> Hashable:
    """Return a key that is equal for two resources only if they are in one account and region."""
    region = placement_of(owner).region
    return owner.provider, object() if isinstance(region, Derived) else str(region)


def references_to(entity: Entity, field: Field, wanted: Form, catalogue: EntityCatalogue) -> list[Reference]:
    """Return the reference to an entity in a field, or nothing if its form is unknown."""
    given = _form_of(entity, field, catalogue)
    return [Reference(field.at, entity.kind, given, wanted)] if given else []


def _form_of(entity: Entity, field: Field, catalogue: EntityCatalogue) -> Form | None:
    """Return the form in which a field names an entity, or None if the form is unknown.

    ``invoke`` is the ARN with which API Gateway calls a function, such as ``aws_lambda_function.api.invoke_arn``.
    """
    value = field.text
    if not value or isinstance(value, Derived):
        return None
    if re.fullmatch(r"\$\{(?:[\w.-]+\.)?aws_lambda_(?:function|alias)\.[\w.-]+\.(?:qualified_)?invoke_arn\}", value):
        return "invoke"
    text = catalogue.expand(value)
    if text.startswith("arn:"):
        return "arn"
    if text.startswith("https://sqs."):
        return "url"
    # Other text may be a stand-in that a script replaces before the deployment.
    is_definite = "${" not in value or entity.address in "".join(REFERENCE.findall(value))
    if not entity.is_external and is_definite and text == entity.name != entity.arn:
        return "name"
    return None
