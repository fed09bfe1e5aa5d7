"""Expands SAM functions and state machines into the resources, links and grants that SAM generates for them.

`expanded` generates the plain resources: the execution role, aliases, destinations and log subscriptions. `SamEvents`
turns the events into links and their grants.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TypeAlias

from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.readers.formats.resources import Attribute, Attributes, Resource, strings_in
from momlint.readers.formats.strings import LocatedString, concatenate, inserted, placeholder
from momlint.readers.products.aws.model import AwsLink, Entity, IamPolicy, Kind, Number
from momlint.readers.products.aws.packaging.attributes import EMPTY, Field, block, doubt_of, first_block, items, text
from momlint.readers.products.aws.packaging.branches import branches_of
from momlint.readers.products.aws.packaging.buckets import object_filter
from momlint.readers.products.aws.packaging.entity_settings import DEFAULT_VISIBILITY
from momlint.readers.products.aws.packaging.links import LinkReader
from momlint.readers.products.aws.packaging.reader import NODES
from momlint.readers.products.aws.packaging.template_branches import forms_of, possible_mappings
from momlint.readers.products.aws.permissions import ACTIONS, service_of
from momlint.source.values import Scalar

#: The kinds of entity to which a connector can attach a policy.
_OPENED: tuple[Kind, ...] = (*NODES, "role")

#: The types of event that become a rule.
RULE_EVENTS = ("EventBridgeRule", "CloudWatchEvent", "Schedule")
FUNCTION, STATE_MACHINE = "AWS::Serverless::Function", "AWS::Serverless::StateMachine"

#: A generated attribute, written with plain strings, mappings and lists. `_attribute` adds the source locations.
#: A function is called on first use.
Draft: TypeAlias = "Attribute | str | Mapping[str, Draft] | Sequence[Draft] | Callable[[], Draft]"

#: The action that SAM grants on each type of dead-letter target or destination.
_ACTIONS = {
    "SQS": "sqs:SendMessage",
    "SNS": "sns:Publish",
    "EventBridge": "events:PutEvents",
    "Lambda": "lambda:InvokeFunction",
    "S3Bucket": "s3:PutObject",
}
#: The destinations that SAM creates if none is stated, with the end of their logical id.
_CREATED = {"SQS": ("AWS::SQS::Queue", "Queue"), "SNS": ("AWS::SNS::Topic", "Topic")}
#: The properties that name the source of an event.
_SOURCES = ("Topic", "Queue", "Bucket")
_OUTCOMES = ("OnSuccess", "OnFailure")
#: The events whose failed batches can have a destination, and the property with their source.
_STREAMS = {"Kinesis": "Stream", "DynamoDB": "Stream", "MSK": "Stream"}
_POLLING = ("sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes")
#: The policy templates that allow an action of a link: its actions, service, and the text around the parameter.
_TEMPLATES: dict[str, tuple[Sequence[str], str, str, str]] = {
    "EventBridgePutEventsPolicy": (["events:PutEvents"], "events", "event-bus/", ""),
    "KMSDecryptPolicy": (["kms:Decrypt"], "kms", "key/", ""),
    "KMSEncryptPolicy": (["kms:Encrypt"], "kms", "key/", ""),
    "KMSEncryptPolicy_v2": (["kms:GenerateDataKey"], "kms", "key/", ""),
    "LambdaInvokePolicy": (["lambda:InvokeFunction"], "lambda", "function:", "*"),
    "SNSCrudPolicy": (["sns:Publish"], "sns", "", "*"),
    "SNSPublishMessagePolicy": (["sns:Publish"], "sns", "", ""),
    "SQSPollerPolicy": (_POLLING, "sqs", "", ""),
    "SQSSendMessagePolicy": (["sqs:SendMessage"], "sqs", "", ""),
}
_MAY_MATTER = re.compile("SQS|SNS|EventBridge|Lambda|KMS")
_MANAGED = "arn:aws:iam::aws:policy/"

_LINK_EVENTS = (*RULE_EVENTS, "SNS", "SQS", "S3", "CloudWatchLogs")


def expanded(resources: Iterable[Resource]) -> Iterator[Resource]:
    """Yield the resources, and those that SAM generates. A function gets the properties of a plain one too."""
    for resource in resources:
        if resource.type == FUNCTION and resource.exists:
            yield from _Function(resource).resources()
            continue
        yield resource
        if resource.type == STATE_MACHINE and resource.exists:
            yield from _rule_roles(resource)


class SamEvents:
    """Declares the rules and queues that SAM generates, because a policy may refer to them by their logical ids."""

    def __init__(self, reader: LinkReader) -> None:
        self._reader, self._catalogue = reader, reader.catalogue
        #: Each event as a resource with the logical id that SAM gives it, and the receiver of its messages.
        self._events: list[tuple[Resource, Entity]] = []
        for owner in reader.of_type(f"{FUNCTION}|{STATE_MACHINE}"):
            receiver = self._receiver(owner)
            self._note_unknown_events(owner)
            for event in events_of(owner):
                self._events.append((event, receiver))
                if event.type in RULE_EVENTS:
                    stated = text(event.attributes, "RuleName") or text(event.attributes, "Name")
                    self._catalogue.declare("rule", event, stated, bus=reader.bus(event))
                    if role := self._role_of(event, receiver):
                        reader.used_roles.add(role)

    def _receiver(self, owner: Resource) -> Entity:
        """Return the entity to which SAM sends events. For a function with an alias, that is the alias."""
        if owner.type == STATE_MACHINE:
            return Entity("endpoint", owner.name)
        function, suffix = self._reader.entity(owner), alias_suffix(owner)
        if not suffix:
            return function
        alias = self._catalogue.by_address[owner.address + suffix]
        self._catalogue.add_names(alias, f"{owner.address}.Alias")
        return alias

    def _role_of(self, event: Resource, receiver: Entity) -> Entity | None:
        """Return the role that SAM generates for the rule of a state machine."""
        return None if receiver.kind == "function" else self._catalogue.by_address[f"{event.address}Role"]

    def _note_unknown_events(self, owner: Resource) -> None:
        for _, events in possible_mappings(self._reader, owner, "Events"):
            for name in events:
                for _, entry in possible_mappings(self._reader, owner, name, events):
                    if text(entry, "Type") in _LINK_EVENTS:
                        self._reader.entries(owner, "Properties", entry)

    def add_links(self) -> None:
        """Add the links of the events that involve a topic, queue, bus or bucket."""
        reader = self._reader
        for event, receiver in self._events:
            is_disabled = text(event.attributes, "State") == "DISABLED" or text(event.attributes, "Enabled") == "false"
            match event.type:
                case _ if is_disabled or not event.attributes:
                    pass
                case "SNS":
                    self._subscribe(event, receiver)
                case "SQS":
                    reader.mapping(
                        event, reader.resolve(Field.of(event, "Queue"), event, "queue"), receiver, filters_of(event)
                    )
                case "S3":
                    bucket = reader.resolve(Field.of(event, "Bucket"), event, "bucket")
                    link = reader.notification(event, bucket, receiver)
                    link.settings.objects = object_filter(event, event.attributes)._replace(owner=bucket.address)
                    self._grant(link, event)
                case "ScheduleV2":
                    reader.not_read(event.name, event.type)
                case type_ if type_ in RULE_EVENTS:
                    self._add_rule(event, receiver)
        self._note_connectors()

    def _subscribe(self, event: Resource, function: Entity) -> None:
        """Subscribe a function to a topic, either directly or through the queue of ``SqsSubscription``."""
        reader, stated = self._reader, event.attributes.get("SqsSubscription")
        topic = reader.resolve(Field.of(event, "Topic"), event, "topic")
        if not stated or stated == "false":
            self._grant(reader.subscription(event, topic, "lambda", function), event)
            return
        if isinstance(stated, Attributes):
            queue = reader.resolve(Field.of(event, "QueueArn", stated), event, "queue")
        else:
            queue = self._queue(event)
            queue.settings.timeout = Number(DEFAULT_VISIBILITY, event.name)
        self._grant(reader.subscription(event, topic, "sqs", queue), event)
        if not isinstance(stated, Attributes) or text(stated, "Enabled") != "false":
            reader.mapping(event, queue, function, ())

    def _add_rule(self, event: Resource, receiver: Entity) -> None:
        reader, stated = self._reader, block(event.attributes, "DeadLetterConfig")
        link = reader.target(event, reader.rule(event, Field.of(event, "Pattern")), receiver)
        link.role, link.is_rule_role = self._role_of(event, receiver), False
        self._grant(link, event)
        if text(stated, "Type") == "SQS":
            reader.dead_letters(event, link, self._queue(event, text(stated, "QueueLogicalId")))
            self._grant(reader.stack.links[-1], event)
        else:
            reader.dead_letters(event, link, Field.of(event, "Arn", stated))

    def _queue(self, event: Resource, id_: LocatedString | None = None) -> Entity:
        """Declare a queue that SAM generates for an event."""
        address = str(id_ or f"{event.address}Queue")
        return self._catalogue.declare("queue", Resource("", address, event.name.with_value(address), EMPTY), "")

    def _grant(self, link: AwsLink, event: Resource) -> None:
        """Add the policy with which SAM lets a link's sender write to a declared target."""
        assert link.sender is not None
        if not link.target.is_external:
            statement = {
                "Effect": "Allow",
                "Principal": {"Service": service_of(link)},
                "Action": ACTIONS[link.target.kind],
                "Resource": link.target.arn,
                "Condition": {"ArnEquals": {"aws:SourceArn": link.sender.arn}},
            }
            link.target.policies.append(IamPolicy(event.name, (statement,), doubt_of(event)))

    def _note_connectors(self) -> None:
        """Report the connectors, which may grant anything to their source, their destination and the roles of both."""
        reader = self._reader
        resources = {resource.address: resource for resource in reader.of_type(".*")}
        for connector in reader.of_type("AWS::Serverless::Connector"):
            reader.not_read(connector.name, connector.type)
            prefix = connector.address[: connector.address.rfind(".") + 1]
            ends = [*items(connector.attributes.get("Source")), *items(connector.attributes.get("Destination"))]
            opened = [*self._named(connector, ("Source", "Destination"), _OPENED)]
            for stated in ends:
                name = text(stated, "Id") if isinstance(stated, Attributes) else "${end}"
                if "${" in name:
                    opened += reader.stack.entities
                elif prefix + name in self._catalogue.by_address:
                    opened.append(self._catalogue.by_address[prefix + name])
                if end := resources.get(prefix + name):
                    opened += self._named(end, ("Role", "RoleArn", "Targets"), ("role",))
            for entity in opened:
                if entity.kind in _OPENED:
                    entity.opening = connector.name, phrase("aws-connector")

    def _named(self, owner: Resource, names: Sequence[str], kinds: Sequence[Kind]) -> Iterator[Entity]:
        """Yield the declared entities that some properties of a resource name."""
        for value in strings_in(tuple(owner.attributes.get(name) for name in names)):
            yield from filter(None, (self._catalogue.find(value, (kind,), owner) for kind in kinds))


def filters_of(mapping: Resource) -> list[Field]:
    """Return the patterns of an event source mapping."""
    stated = Field.of(mapping, "FilterCriteria")
    entries = stated.value if stated.text else block(mapping.attributes, "FilterCriteria").get("Filters")
    return Field.each(mapping, "Pattern", entries, stated.at)


def events_of(owner: Resource) -> Iterator[Resource]:
    """Yield each possible event as a resource, with the logical id that SAM gives it. An unknown one has no type."""
    taken: set[str] = set()
    for holder, stated in branches_of(owner, Field.of(owner, "Events")):
        events = first_block(stated.value)
        for name in events:
            for event in _forms_of_event(holder, events, name):
                # The forms of one event generate different rules and queues.
                yield replace(event, address=reserve(event.address, taken))


def _forms_of_event(owner: Resource, events: Attributes, name: str) -> Iterator[Resource]:
    label = events.at[name].with_value(owner.name.value + name)
    for holder, stated in branches_of(owner, Field.of(owner, name, events)):
        entry = first_block(stated.value)
        attributes = block(entry, "Properties")
        event = replace(
            holder, type=text(entry, "Type"), address=owner.address + name, name=label, attributes=attributes
        )
        yield from forms_of(event, _SOURCES)


def alias_suffix(function: Resource) -> str:
    """Return what the logical id of a function's alias adds to its own, or an empty string if it has no alias."""
    name = text(function.attributes, "AutoPublishAlias").replace("-", "D").replace("_", "U")
    return f"Alias{re.sub('[^0-9A-Za-z]', '', name)}" if name else ""


class _Function:
    """Generates the resources of one ``AWS::Serverless::Function``. `_grants` collects statements for its role."""

    def __init__(self, function: Resource) -> None:
        self._function, self._stated = function, function.attributes
        self._events = [*events_of(function)]
        self._grants: list[Draft] = []
        self._alias = alias_suffix(function)

    def resources(self) -> Iterator[Resource]:
        """Yield the function with the properties that SAM adds, and then the resources that SAM generates for it.

        The role comes last, because the other resources add grants to it.
        """
        function, at = self._function, self._function.name
        added: dict[str, Draft] = {}
        if stated := self._stated.get("DeadLetterQueue"):
            added["DeadLetterConfig"] = stated
            for _, branch in branches_of(function, Field(stated, at)):
                queue = first_block(branch.value)
                self._grant(text(queue, "Type"), queue.get("TargetArn"))
        # An unknown role may be `AWS::NoValue`. It stays unknown, and the generated one is not used.
        has_role = bool(self._stated.get("Role"))
        if not has_role:
            added["Role"] = self._reference("Role.Arn")
        yield replace(function, attributes=_extended(self._stated, added, at))
        if self._alias:
            properties = {"FunctionName": self._reference(""), "Name": self._stated["AutoPublishAlias"]}
            alias = _generated(function, self._alias, "AWS::Lambda::Alias", properties)
            # Users know the receiver of a function's events by the name of the function.
            yield replace(alias, name=at) if self._events else alias
            yield _generated(function, ".Version", "AWS::Lambda::Version", {"FunctionName": self._reference("")})
        yield from self._destinations()
        for event in self._events:
            yield from self._event_resources(event)
        if not has_role:
            yield _generated(function, "Role", "AWS::IAM::Role", self._role())

    def _reference(self, suffix: str) -> LocatedString:
        return placeholder(self._function.address + suffix, self._function.name)

    def _grant(self, type_: str, arn: Attribute) -> None:
        """Allow the action for a type of destination. An unknown type may need any of them."""
        actions = [_ACTIONS[type_]] if type_ in _ACTIONS else [*_ACTIONS.values()]
        for _, resource in branches_of(self._function, Field(arn, self._function.name)):
            self._grants.append({"Effect": "Allow", "Action": actions, "Resource": resource.value})

    def _destinations(self) -> Iterator[Resource]:
        stated = block(block(self._stated, "EventInvokeConfig"), "DestinationConfig")
        destinations: dict[str, Draft] = {}
        for outcome in filter(stated.get, _OUTCOMES):
            entry = block(stated, outcome)
            type_, arn = text(entry, "Type"), entry.get("Destination")
            destinations[outcome] = stated[outcome]
            if not arn and type_ in _CREATED:
                suffix, at = f"EventInvokeConfig{outcome}{_CREATED[type_][1]}", stated.at[outcome]
                yield _generated(self._function, suffix, _CREATED[type_][0], {}, at)
                arn = self._reference(f"{suffix}.Arn" if type_ == "SQS" else suffix)
                destinations[outcome] = _attribute({"Destination": arn}, at)
            self._grant(type_, arn)
        if destinations:
            properties = {
                "FunctionName": self._reference(""),
                "Qualifier": self._stated.get("AutoPublishAlias") or "$LATEST",
                "DestinationConfig": destinations,
            }
            at = self._stated.at["EventInvokeConfig"]
            yield _generated(self._function, "EventInvokeConfig", "AWS::Lambda::EventInvokeConfig", properties, at)

    def _event_resources(self, event: Resource) -> Iterator[Resource]:
        target = self._reference(self._alias or ".Arn")
        if event.type == "CloudWatchLogs":
            group = text(event.attributes, "LogGroupName")
            properties = _extended(event.attributes, {"DestinationArn": target}, event.name)
            yield replace(event, type="AWS::Logs::SubscriptionFilter", attributes=properties)
            permission = {
                "FunctionName": target,
                "Action": "lambda:InvokeFunction",
                "Principal": "logs.amazonaws.com",
                "SourceArn": _arn("logs", "log-group:", group, ":*", event.name),
            }
            yield _generated(event, "Permission", "AWS::Lambda::Permission", permission)
        elif event.type in _STREAMS and event.attributes.get("DestinationConfig"):
            failure = block(block(event.attributes, "DestinationConfig"), "OnFailure")
            if "Type" in failure:
                self._grant(text(failure, "Type"), failure.get("Destination"))
            ends = {"FunctionName": target, "EventSourceArn": event.attributes.get(_STREAMS[event.type])}
            properties = _extended(event.attributes, ends, event.name)
            yield replace(event, type="AWS::Lambda::EventSourceMapping", attributes=properties)

    def _role(self) -> dict[str, Draft]:
        return {
            "AssumeRolePolicyDocument": lambda: self._stated.get("AssumeRolePolicyDocument") or _trust("lambda"),
            "PermissionsBoundary": lambda: self._stated.get("PermissionsBoundary"),
            "ManagedPolicyArns": lambda: [*self._managed_policies()],
            "Policies": lambda: [*self._inline_policies()],
        }

    def _managed_policies(self) -> Iterator[Draft]:
        yield f"{_MANAGED}service-role/AWSLambdaBasicExecutionRole"
        if any(_polls_queue(event) for event in self._events):
            yield f"{_MANAGED}service-role/AWSLambdaSQSQueueExecutionRole"
        yield from items(_converted(self._stated.get("Policies"), _managed_arn, self._function.name))

    def _inline_policies(self) -> Iterator[Draft]:
        if self._grants:
            yield {"PolicyDocument": {"Statement": self._grants}}
        yield from items(_converted(self._stated.get("Policies"), _inline_policy, self._function.name))


def _converted(policies: Attribute, convert: Callable[[Attribute, Scalar], Attribute], at: Scalar) -> Attribute:
    """Convert each entry of ``Policies``, in each branch of a condition."""
    if isinstance(policies, tuple):
        entries = (_converted(policy, convert, at) for policy in policies)
        return tuple(entry for entry in entries if entry is not None)
    if isinstance(policies, LocatedString) and policies.alternatives:
        cases = tuple((guard, _converted(branch, convert, at)) for guard, branch in policies.alternatives)
        return policies.with_alternatives(cases)
    return convert(policies, at)


def _managed_arn(policy: Attribute, at: Scalar) -> Attribute:
    """Return the ARN of an entry in ``Policies`` that is a string. A plain name is that of a policy from AWS."""
    if not isinstance(policy, LocatedString):
        return None
    return inserted(f"{_MANAGED}{policy}", at) if re.fullmatch(r"[\w+=,.@-]+", policy) else policy


def _inline_policy(policy: Attribute, at: Scalar) -> Attribute:
    """Return the role's policy for an entry in ``Policies`` that is a document, or a template that matters."""
    if not isinstance(policy, Attributes):
        return None
    if "Statement" in policy:
        return _attribute({"PolicyDocument": policy}, policy.at["Statement"])
    statements = [_from_template(policy, name) for name in filter(_MAY_MATTER.search, policy)]
    return _attribute({"PolicyDocument": {"Statement": statements}}, at) if statements else None


def _polls_queue(event: Resource) -> bool:
    if event.type == "SNS":
        return event.attributes.get("SqsSubscription") not in (None, "false")
    return event.type == "SQS"


def _from_template(policy: Attributes, name: str) -> Draft:
    """Return the statement of a policy template, which has one parameter. An unlisted one may allow anything."""
    if name not in _TEMPLATES:
        return {"Effect": "Allow", "Action": "${action}", "Resource": "*"}
    actions, service, before, after = _TEMPLATES[name]
    parameters, at = block(policy, name), policy.at[name]
    value = next((text(parameters, key) for key in parameters), placeholder(name, at))
    return {"Effect": "Allow", "Action": actions, "Resource": _arn(service, before, value, after, at)}


def _arn(service: str, before: str, name: LocatedString, after: str, at: Scalar) -> LocatedString:
    start = f"arn:aws:{service}:${{AWS.Region}}:${{AWS.AccountId}}:{before}"
    return concatenate([inserted(start, at), name, inserted(after, at)])


def _trust(service: str) -> Draft:
    principal = {"Service": f"{service}.amazonaws.com"}
    return {"Statement": [{"Effect": "Allow", "Principal": principal, "Action": "sts:AssumeRole"}]}


def _rule_roles(machine: Resource) -> Iterator[Resource]:
    """Yield the role with which each rule starts a state machine."""
    arn = placeholder(machine.address, machine.name)
    statement: Draft = {"Effect": "Allow", "Action": "states:StartExecution", "Resource": arn}
    properties: dict[str, Draft] = {
        "AssumeRolePolicyDocument": _trust("events"),
        "Policies": [{"PolicyDocument": {"Statement": [statement]}}],
        "PermissionsBoundary": lambda: machine.attributes.get("PermissionsBoundary"),
    }
    for event in events_of(machine):
        if event.type in RULE_EVENTS:
            yield _generated(event, "Role", "AWS::IAM::Role", properties)


def _generated(
    owner: Resource, suffix: str, type_: str, properties: Mapping[str, Draft], at: Scalar | None = None
) -> Resource:
    """Return a resource that exists if its `owner` does, and whose logical id extends the owner's."""
    name = (at or owner.name).with_value(owner.name.value + suffix)
    attributes = _extended(EMPTY, properties, name)
    return replace(owner, type=type_, address=owner.address + suffix, name=name, attributes=attributes)


def _extended(stated: Attributes, added: Mapping[str, Draft], at: Scalar) -> Attributes:
    """Return attributes with further values, which are located at `at`."""
    places = {**stated.at, **{name: at.with_value(name) for name in added}}
    return Attributes(places, lambda name: _attribute(added[name], at) if name in added else stated[name])


def _attribute(draft: Draft, at: Scalar) -> Attribute:
    if draft is None or isinstance(draft, LocatedString | Attributes):
        return draft
    if isinstance(draft, str):
        return inserted(draft, at)
    if isinstance(draft, Mapping):
        return _extended(EMPTY, draft, at)
    if isinstance(draft, Sequence):
        return tuple(_attribute(item, at) for item in draft)
    return _attribute(draft(), at)
