"""Expands the calls of five modules of terraform-aws-modules into the resources that they create.

Their source is not in the repository, but their inputs map directly to topics, queues, rules, links and grants. The
roles that they create stay external. Calls of other major versions are not expanded.

`expand_calls` is the entry point, and `_MODULES` names the function for each module. In those functions, `part` is the
name of a created resource within its call, such as ``dead_letter_queue``. `ModuleCall` builds each generic resource
from the call's inputs.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.strings import LocatedString, concatenate
from momlint.readers.products.aws.arns import ACCOUNT
from momlint.readers.products.aws.packaging.attributes import Field
from momlint.readers.products.aws.packaging.branches import guard_of_switch, under
from momlint.readers.products.aws.packaging.registry_sources import registry_source
from momlint.source.values import Scalar

#: The version of the SNS module whose default statement first tests ``aws:SourceAccount``.
_SOURCE_ACCOUNT_SINCE = (6, 1, 3)
_TARGET_ARGUMENTS = ("arn", "target_id", "input", "input_path", "input_transformer")


def expand_calls(resources: Sequence[Resource]) -> tuple[list[Resource], list[ModuleCall]]:
    """Return the resources with those that the well-known modules create, and the calls of these modules."""
    expanded, calls = [], []
    for resource in resources:
        call = _expanded(resource) if resource.exists else None
        if call is None:
            expanded.append(resource)
        else:
            expanded += (call.remainder, *call.resources)
            calls.append(call)
    return expanded, calls


def _queues(call: ModuleCall) -> None:
    name = _without_fifo(call.input("name"))
    _queue(call, "queue", name, "")
    redrive = call.input("redrive_policy")
    if call.is_on("create_dlq", default=False):
        stated = _without_fifo(call.input("dlq_name"))
        _queue(call, "dead_letter_queue", stated if stated.text else call.suffixed(name, "-dlq"), "dlq_")
        target = {"deadLetterTargetArn": call.reference("dead_letter_queue", "arn")}
        redrive = Field(mapping(target | fields_in(redrive)), call.input("create_dlq").at)
    if redrive.is_set:
        arguments = {"queue_url": call.reference("queue", "url"), "redrive_policy": redrive}
        call.add("aws_sqs_queue_redrive_policy", "redrive", arguments, "create_dlq", at=redrive.at)


def _queue(call: ModuleCall, part: str, name: Field, prefix: str) -> None:
    """Add the queue or its dead-letter queue, whose own inputs start with `prefix`."""
    arguments = {"fifo_queue": call.input("fifo_queue")}
    for setting in (
        "kms_master_key_id",
        "content_based_deduplication",
        "visibility_timeout_seconds",
        "message_retention_seconds",
        "delay_seconds",
    ):
        prefixed = call.input(prefix + setting)
        arguments[setting] = prefixed if prefixed.is_set else call.input(setting)
    call.add("aws_sqs_queue", part, {"name": _full_name(call, name, "fifo_queue"), **arguments})
    call.export(part, "id", "url", "name")
    switch = f"create_{prefix}queue_policy"
    if call.is_on(switch, default=False):
        policy = {"queue_url": call.reference(part, "url"), "policy": _document(call, part, f"{prefix}queue", [])}
        call.add("aws_sqs_queue_policy", f"{part}_policy", policy, switch)


def _without_fifo(name: Field) -> Field:
    return Field(name.text.cut(0, len(name.text) - len(".fifo")), name.at) if name.text.endswith(".fifo") else name


def _full_name(call: ModuleCall, name: Field, fifo_switch: str) -> Field:
    if call.is_on("use_name_prefix", default=False):
        return Field(None, name.at)
    fifo = call.input(fifo_switch)
    if fifo.switch is None:
        return name
    return call.suffixed(name, ".fifo" if fifo.switch.value else fifo.text)


def _document(call: ModuleCall, part: str, word: str, defaults: list[Attribute]) -> Field:
    """Add the policy document from the inputs whose names have `word`, and return a reference to it."""
    statements = [*defaults]
    for key, entry in call.entries(f"{word}_policy_statements"):
        stated = fields_in(entry)
        if "conditions" in stated:
            stated["condition"] = stated.pop("conditions")
        implied = {"resources": Field((call.reference(part, "arn").value,), entry.at), "sid": call.literal(key)}
        statements.append(mapping(implied | stated) if stated else entry.value)
    at = call.input(f"{word}_policy_statements").at
    arguments = {
        f"{use}_policy_documents": call.input(f"{use}_{word}_policy_documents") for use in ("source", "override")
    }
    arguments["statement"] = Field(tuple(statements), at)
    call.add("data.aws_iam_policy_document", f"{part}_document", arguments, at=at)
    return call.reference(f"{part}_document", "json")


def _topic(call: ModuleCall) -> None:
    name = _without_fifo(call.input("name"))
    arguments = {key: call.input(key) for key in ("fifo_topic", "content_based_deduplication", "kms_master_key_id")}
    has_document = call.is_on("create_topic_policy", default=True)
    if not has_document:
        arguments["policy"] = call.input("topic_policy")
    call.add("aws_sns_topic", "topic", {"name": _full_name(call, name, "fifo_topic"), **arguments})
    call.export("topic", "id", "name")
    arn = call.reference("topic", "arn")
    if has_document:
        document = _document(call, "topic", "topic", _default_statements(call))
        call.add("aws_sns_topic_policy", "topic_policy", {"arn": arn, "policy": document}, "create_topic_policy")
    if call.is_on("create_subscription", default=True):
        for key, entry in call.entries("subscriptions", has_links=True):
            arguments = {**fields_in(entry), "topic_arn": arn}
            call.add("aws_sns_topic_subscription", f"subscription.{key}", arguments, "create_subscription", at=entry.at)


def _default_statements(call: ModuleCall) -> list[Attribute]:
    enabled = call.input("enable_default_topic_policy")
    if enabled.text.unknown:
        return [enabled.value]
    if not call.is_on("enable_default_topic_policy", default=True):
        return []
    key = "aws:SourceAccount" if call.version >= _SOURCE_ACCOUNT_SINCE else "aws:SourceOwner"

    def block(**arguments: str) -> Field:
        return Field((mapping({name: call.literal(value) for name, value in arguments.items()}),), call.call.name)

    statement = {
        "sid": call.literal("DefaultStatementID"),
        "actions": call.literal("sns:Publish"),
        "resources": call.reference("topic", "arn"),
        "principals": block(type="AWS", identifiers="*"),
        "condition": block(test="StringEquals", variable=key, values=ACCOUNT),
    }
    return [mapping(statement)]


def _slack_topic(call: ModuleCall) -> None:
    name = {"name": call.input("sns_topic_name")}
    if call.is_on("create_sns_topic", default=True) and not call.input("create_sns_topic").text.unknown:
        settings = {"kms_master_key_id": call.input("sns_topic_kms_key_id"), "policy": call.input("sns_topic_policy")}
        call.add("aws_sns_topic", "slack_topic", name | settings)
    else:
        call.add("data.aws_sns_topic", "slack_topic", name)
    call.export("slack_topic")
    call.outputs[f"{call.call.address}.this_slack_topic_arn"] = call.reference("slack_topic", "arn").text


def _function(call: ModuleCall) -> None:
    """Expand a call of the ``lambda`` module into a function, its permissions and its event source mappings."""
    if not call.is_on("create_function", default=True) or call.is_on("create_layer", default=False):
        return
    role = call.input("lambda_role")
    if call.is_on("create_role", default=True):
        role = call.literal(f"${{{call.call.address}.lambda_role_arn}}")
    settings = {name: call.input(name) for name in ("function_name", "timeout")}
    call.add("aws_lambda_function", "lambda_function", {**settings, "role": role})
    call.export("lambda_function", "name")
    switch = "create_unqualified_alias_allowed_triggers"
    if not call.is_on(switch, default=True):
        return
    function = {"function_name": call.reference("lambda_function", "arn")}
    for key, entry in call.entries("allowed_triggers"):
        stated = fields_in(entry)
        # An unknown trigger may admit any service.
        principal = call.suffixed(stated["service"], ".amazonaws.com") if "service" in stated else entry
        arguments = {"action": call.literal("lambda:InvokeFunction"), "principal": principal} | stated | function
        call.add("aws_lambda_permission", f"trigger.{key}", arguments, switch, at=entry.at)
    for key, entry in call.entries("event_source_mapping", has_links=True):
        arguments = fields_in(entry) | function
        if criteria := arguments.get("filter_criteria"):
            filters = criteria.value if isinstance(criteria.value, tuple) else (criteria.value,)
            arguments["filter_criteria"] = Field((mapping({"filter": Field(filters, criteria.at)}),), criteria.at)
        call.add("aws_lambda_event_source_mapping", f"mapping.{key}", arguments, switch, at=entry.at)


def _rules(call: ModuleCall) -> None:
    """Expand a call of the ``eventbridge`` module into a bus, its rules and their targets.

    If the call does not create the bus, a lookup stands for it.
    """
    bus = call.input("bus_name") if call.input("bus_name").is_set else call.literal("default")
    is_created = call.input("create_bus").text in ("", "true") and bus.text != "default"
    if is_created:
        arguments = {"name": bus, "event_source_name": call.input("event_source_name")}
        call.add("aws_cloudwatch_event_bus", "eventbridge_bus", arguments)
        bus = call.reference("eventbridge_bus", "name")
    else:
        call.add("data.aws_cloudwatch_event_bus", "eventbridge_bus", {"name": bus})
    call.export("eventbridge_bus", "name")
    call.skip("_target_arns")  # These are the permissions of the module's role.
    if not call.is_on("create_rules", default=True):
        return
    targets = dict(call.entries("targets", has_links=True)) if call.is_on("create_targets", default=True) else {}
    for key, entry in call.entries("rules", has_links=True):
        part = f"rule.{_address_key(key)}"
        _rule(call, part, key, entry, bus)
        if key not in targets:
            continue
        for position, target in entries_in(targets[key]):
            if isinstance(target.value, Attributes):
                _target(call, part, position, target, bus)
            else:
                call.unknown_links.append(target)


def _rule(call: ModuleCall, part: str, key: str, entry: Field, bus: Field) -> None:
    """Add the rule for the entry `key` of the input ``rules``, and the outputs for its ARN and id."""
    stated = fields_in(entry)
    name = f"{key.replace('_', '-')}-rule" if call.is_on("append_rule_postfix", default=True) else key
    arguments = {"name": call.literal(name), "event_bus_name": bus}
    arguments |= {name: stated[name] for name in ("event_pattern", "schedule_expression") if name in stated}
    state = stated.get("enabled") or stated.get("state")
    if state is not None and state.text.upper() in ("FALSE", "DISABLED"):
        arguments["state"] = call.literal("DISABLED")
    if "role_arn" in stated and stated["role_arn"].switch:
        arguments["role_arn"] = _own_role(call)
    call.add("aws_cloudwatch_event_rule", part, arguments, "create_rules", at=entry.at)
    for attribute in ("arn", "id"):
        output = f"{call.call.address}.eventbridge_rule_{attribute}s.{_address_key(key)}"
        call.outputs[output] = call.reference(part, attribute).text


def _target(call: ModuleCall, rule: str, position: str, target: Field, bus: Field) -> None:
    """Add one target of a rule. `rule` is the rule's part, and `position` is the target's place in its list."""
    stated = fields_in(target)
    arguments = {name: stated[name] for name in _TARGET_ARGUMENTS if name in stated}
    arguments |= {"rule": call.reference(rule, "name"), "event_bus_name": bus}
    if "destination" in stated:
        arguments["arn"] = call.literal(f"arn:aws:events:::api-destination/{stated['destination'].text}")
    role = stated.get("attach_role_arn")
    if role is not None and role.switch:
        arguments["role_arn"] = _own_role(call) if role.switch.value else role
    if group := nested("message_group_id", stated.get("message_group_id")):
        arguments["sqs_target"] = group
    if queue := nested("arn", stated.get("dead_letter_arn")):
        arguments["dead_letter_config"] = queue
    part = f"{rule}.target.{position}"
    call.add("aws_cloudwatch_event_target", part, arguments, "create_rules", "create_targets", at=target.at)


def _own_role(call: ModuleCall) -> Field:
    return call.literal(f"${{{call.call.address}.eventbridge_role_arn}}")


def _address_key(key: str) -> str:
    return re.sub(r"[^\w.-]+", "_", key)


class ModuleCall:
    """One instance of a module. It collects the `resources` that it creates and the values of its `outputs`."""

    def __init__(self, call: Resource, version: tuple[int, ...]) -> None:
        self.call, self.version = call, version
        self.resources: list[Resource] = []
        self.outputs: dict[str, str] = {}
        #: The inputs that hold links, and whose value is unknown.
        self.unknown_links: list[Field] = []
        self._read: set[str] = set()

    @property
    def remainder(self) -> Resource:
        """Return the call with only the inputs that have not been read, which may declare other links."""
        inputs = self.call.attributes
        unread = {name: at for name, at in inputs.at.items() if name not in self._read}
        return replace(self.call, attributes=Attributes(unread, inputs.__getitem__))

    def input(self, name: str) -> Field:
        """Return an input."""
        self._read.add(name)
        return Field.of(self.call, name)

    def skip(self, suffix: str) -> None:
        """Record that the inputs whose names have a suffix declare no link."""
        self._read.update(name for name in self.call.attributes if name.endswith(suffix))

    def literal(self, text: str) -> Field:
        """Return a value that the module supplies, located at the call."""
        return Field(LocatedString([self.call.name.with_value(text)]), self.call.name)

    def is_on(self, name: str, *, default: bool) -> bool:
        """Return whether a boolean input may be true."""
        field = self.input(name)
        return default if field.value is None else field.switch is not None

    def reference(self, part: str, attribute: str) -> Field:
        """Return a reference to an attribute of one of the module's resources."""
        return self.literal(f"${{{self.call.address}.{part}.{attribute}}}")

    def suffixed(self, name: Field, suffix: str) -> Field:
        """Return a name with a suffix. An empty name stays empty."""
        return Field(concatenate((name.text, self.literal(suffix).text)), name.at) if name.text else name

    def entries(self, name: str, *, has_links: bool = False) -> Iterator[tuple[str, Field]]:
        """Yield the keys and values of a map, or the positions and elements of a list. An unknown one has one entry."""
        for key, entry in entries_in(self.input(name)):
            if has_links and not isinstance(entry.value, Attributes | tuple):
                self.unknown_links.append(entry)
            else:
                yield key, entry

    def add(
        self, type_: str, part: str, arguments: Mapping[str, Field], *switches: str, at: Scalar | None = None
    ) -> None:
        """Add a resource with the address ``CALL.part``. The boolean inputs `switches` decide whether it exists."""
        call = self.call
        for field in map(self.input, ("create", *switches)):
            if field.text.unknown:
                call = under(call, guard_of_switch(field.text), field.text.unknown)
        region = {"region": self.input("region")}
        name = (at or call.name).with_value(f"{call.name.value}-{part.replace('.', '-')}")
        attributes = mapping({**region, **arguments})
        self.resources.append(
            replace(call, type=type_, address=f"{call.address}.{part}", name=name, attributes=attributes)
        )

    def export(self, part: str, *attributes: str) -> None:
        """Name the last resource after its output ``PART_arn``, and define that output and those of `attributes`."""
        resource = self.resources[-1]
        self.resources[-1] = replace(resource, name=resource.name.with_value(f"{resource.address}_arn"))
        self.outputs[f"{resource.address}_arn_static"] = self.reference(part, "arn").text
        for attribute in ("arn", *attributes):
            self.outputs[f"{resource.address}_{attribute}"] = self.reference(part, attribute).text


class _Module(NamedTuple):
    """The oldest and the latest major version whose inputs `expand` reads."""

    oldest: int
    latest: int
    expand: Callable[[ModuleCall], None]


_MODULES = {
    "sqs": _Module(4, 5, _queues),
    "sns": _Module(5, 7, _topic),
    "notify-slack": _Module(4, 7, _slack_topic),
    "lambda": _Module(2, 8, _function),
    "eventbridge": _Module(1, 4, _rules),
}


def _expanded(resource: Resource) -> ModuleCall | None:
    source = registry_source(resource)
    if source is None or source.name not in _MODULES:
        return None
    module = _MODULES[source.name]
    version = source.installed(module.latest)
    if version is None or not module.oldest <= version[0] <= module.latest:
        return None
    call = ModuleCall(resource, version)
    if call.is_on("create", default=True):
        module.expand(call)
    else:
        call.skip("")
    return call


def entries_in(field: Field) -> Iterator[tuple[str, Field]]:
    """Yield the keys and values of a map, or the positions and elements of a list. An unknown one has one entry."""
    value = field.value
    if isinstance(value, Attributes):
        yield from ((str(key), Field(value[key], value.at[key])) for key in value if value[key] is not None)
    elif isinstance(value, tuple):
        yield from ((str(position), Field(item, field.at)) for position, item in enumerate(value))
    elif value:
        yield "unknown", field


def fields_in(entry: Field) -> dict[str, Field]:
    """Return the attributes of an object. Any other value has none."""
    return dict(entries_in(entry)) if isinstance(entry.value, Attributes) else {}


def mapping(fields: Mapping[str, Field]) -> Attributes:
    """Return the fields that have a value as attributes."""
    values: dict[str, Attribute] = {name: field.value for name, field in fields.items() if field.value is not None}
    return Attributes({name: fields[name].at for name in values}, values.__getitem__)


def nested(name: str, field: Field | None) -> Field | None:
    """Return a block with one argument, or None if the argument is absent."""
    return None if field is None else Field((mapping({name: field}),), field.at)
