"""Generates the resources of a service's functions, with the framework's logical ids.

These are the functions themselves, and their roles, aliases and destinations. `FunctionEvents` generates the resources
and permissions of a function's events.

The framework omits two grants. The dead-letter queue of ``eventBridge`` gets no policy. For ``onError``, the role gets
only ``sns:Publish``, and only if the ARN is a string.
"""

from __future__ import annotations

import hashlib
import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from momlint.readers.formats.serverless.trees import Draft, arn_reference, is_symbol, located, merged
from momlint.readers.formats.serverless.variables import ServiceVariables
from momlint.source.values import Scalar, Table, Value, as_list, mapping_of, text_at, walk

_MAX_RULE_NAME = 64
_POLLING = ("sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes")

_SHARED_ROLE = "IamRoleLambdaExecution"
_DEFAULT_TIMEOUT = "6"
_ROLES_PLUGIN = "serverless-iam-roles-per-function"
#: The settings that make the framework send events to an alias, with its name and the end of its logical id.
_ALIASES = {
    "provisionedConcurrency": ("provisioned", "ProvConcLambdaAlias"),
    "snapStart": ("snapstart", "SnapStartLambdaAlias"),
}
#: For each type of destination, a part of its ARN and the action that the framework grants.
_DESTINATIONS = {
    "function": (":function:", "lambda:InvokeFunction"),
    "sqs": (":sqs:", "sqs:SendMessage"),
    "sns": (":sns:", "sns:Publish"),
    "eventBus": (":event-bus/", "events:PutEvents"),
}


class FunctionEvents:
    """Adds the events of one function. `declared_buses` names the buses under ``resources``."""

    def __init__(
        self, function: Function, variables: ServiceVariables, generated: Generated, declared_buses: Collection[str]
    ) -> None:
        self._function, self._variables, self._generated = function, variables, generated
        self._declared_buses = declared_buses
        self._counts: Counter[str] = Counter()

    def add(self, type_: Scalar, stated: Value, position: int) -> None:
        """Add an event. Its `position` in the function's list starts at 1."""
        settings = mapping_of(stated)
        match type_.value:
            case "sns":
                self._sns(stated, type_)
            case "sqs":
                self._sqs(settings.get("arn", stated), settings, type_)
            case "s3" if text_at(settings, "existing") not in ("", "false"):
                self._existing_bucket(settings, type_)
            case "s3":
                self._new_bucket(text_at(settings.get("bucket", stated)), settings, type_)
            case "eventBridge":
                self._event_bridge(settings, position, type_)
            case "cloudwatchEvent":
                self._numbered_rule("CloudWatchEvent", _renamed(stated, event="EventPattern"), settings, type_)
            case "schedule":
                self._schedule(stated, type_)
            case "cloudwatchLog":
                self._log_filter(settings.get("logGroup", stated), type_)
            case "stream":
                self._stream(settings, type_)

    def _resource(self, logical_id: str, type_: str, properties: dict[str, Draft], at: Scalar, *more: Table) -> None:
        """Add a resource of the function. The properties in `more` keep their own locations."""
        added = self._generated.add(logical_id, type_, properties, at, self._function)
        for table in more:
            for key, value in table.items():
                added.put(table.at[key], value)

    def _permit(self, suffix: str, service: str, source: Draft, at: Scalar) -> None:
        properties = {
            "FunctionName": self._function.target,
            "Action": "lambda:InvokeFunction",
            "Principal": f"{service}.amazonaws.com",
            "SourceArn": source,
        }
        self._resource(self._function.prefix + suffix, "AWS::Lambda::Permission", properties, at)

    def _number(self, kind: str) -> int:
        self._counts[kind] += 1
        return self._counts[kind]

    def _sns(self, stated: Value, at: Scalar) -> None:
        """Generate the subscription and permission of an ``sns`` event, and its topic unless it gives an ARN."""
        settings = mapping_of(stated)
        # An unknown string may be a name or an ARN. The function is subscribed and permitted in both cases.
        is_arn = is_symbol(stated) or text_at(stated).startswith("arn:")
        arn = stated if is_arn else settings.get("arn")
        name = text_at(settings, "topicName") or _last_name(arn or stated)
        word, topic = alphanumeric(name), arn or located({"Ref": f"SNSTopic{alphanumeric(name)}"}, at)
        options = _renamed(stated, filterPolicy="FilterPolicy", filterPolicyScope="FilterPolicyScope")
        if redrive := mapping_of(settings.get("redrivePolicy")):
            place = settings.at["redrivePolicy"].with_value("RedrivePolicy")
            options.put(place, located({"deadLetterTargetArn": self._dead_letters(redrive, word, arn, place)}, place))
        subscription: dict[str, Draft] = {"Protocol": "lambda", "Endpoint": self._function.target}
        if arn is None:
            self._generated.add(f"SNSTopic{word}", "AWS::SNS::Topic", {"TopicName": name}, at)
        if arn or options or "condition" in self._function.settings:
            logical_id = f"{self._function.prefix}SnsSubscription{word}"
            self._resource(logical_id, "AWS::SNS::Subscription", subscription | {"TopicArn": topic}, at, options)
        else:
            properties = self._generated.resources.table(f"SNSTopic{word}").table("Properties")
            _append(properties, "Subscription", subscription, at)
        self._permit(f"LambdaPermission{word}SNS", "sns", topic, at)

    def _dead_letters(self, redrive: Table, word: str, topic: Value, at: Scalar) -> Draft:
        """Add the policy of a subscription's dead-letter queue, and return the queue's ARN."""
        arn: Draft
        url: Draft
        if reference := text_at(redrive, "deadLetterTargetRef"):
            arn, url = arn_reference(reference), {"Ref": reference}
        elif imports := mapping_of(redrive.get("deadLetterTargetImport")):
            arn, url = {"Fn::ImportValue": imports.get("arn")}, {"Fn::ImportValue": imports.get("url")}
        else:
            arn = redrive.get("deadLetterTargetArn")
            parts = re.fullmatch(r"arn:[^:]*:sqs:([^:]*):([^:]*):([^:]*)", text_at(arn))
            url = parts.expand(r"https://sqs.\1.amazonaws.com/\2/\3") if parts else arn
        statement: dict[str, Draft] = {
            "Effect": "Allow",
            "Principal": {"Service": "sns.amazonaws.com"},
            "Action": "sqs:SendMessage",
            "Resource": arn,
            # The framework names no source if it creates the topic itself.
            "Condition": {"ArnEquals": {"aws:SourceArn": topic}} if topic else None,
        }
        properties: dict[str, Draft] = {"PolicyDocument": {"Statement": [statement]}, "Queues": [url]}
        self._resource(f"{word}To{self._function.prefix}DLQPolicy", "AWS::SQS::QueuePolicy", properties, at)
        return arn

    def _sqs(self, arn: Value, settings: Table, at: Scalar) -> None:
        properties = {"EventSourceArn": arn, "FunctionName": self._function.target, "Enabled": settings.get("enabled")}
        if patterns := as_list(settings.get("filterPatterns")):
            filters = [{"Pattern": pattern} for pattern in patterns]
            properties["FilterCriteria"] = located({"Filters": filters}, settings.at["filterPatterns"])
        logical_id = f"{self._function.prefix}EventSourceMappingSQS{alphanumeric(_last_name(arn))}"
        batches = _renamed(settings, batchSize="BatchSize", maximumBatchingWindow="MaximumBatchingWindowInSeconds")
        self._resource(logical_id, "AWS::Lambda::EventSourceMapping", properties, at, batches)
        self._function.grant(_POLLING, arn)

    def _stream(self, settings: Table, at: Scalar) -> None:
        """Add the mapping of a stream if it has a destination for failed batches."""
        destinations = mapping_of(settings.get("destinations"))
        if stated := destinations.get("onFailure"):
            arn = stated.get("arn") if isinstance(stated, Table) else stated
            properties = {
                "EventSourceArn": settings.get("arn"),
                "FunctionName": self._function.target,
                "Enabled": settings.get("enabled"),
                "DestinationConfig": located({"OnFailure": {"Destination": arn}}, destinations.at["onFailure"]),
            }
            logical_id = f"{self._function.prefix}EventSourceMappingStream{self._number('stream')}"
            self._resource(logical_id, "AWS::Lambda::EventSourceMapping", properties, at)
            self._function.grant(["sns:Publish", "sqs:SendMessage"], arn)

    def _new_bucket(self, key: str, settings: Table, at: Scalar) -> None:
        name = text_at(self._variables.find("provider", "s3", key, "name")) or key
        properties: dict[str, Draft] = {"BucketName": name, "NotificationConfiguration": {}}
        bucket = self._generated.add(f"S3Bucket{alphanumeric(key)}", "AWS::S3::Bucket", properties, at)
        notifications = mapping_of(bucket["NotificationConfiguration"])
        entry = {
            "Event": _bucket_event(settings),
            "Filter": {"S3Key": {"Rules": _key_rules(settings)}},
            "Function": self._function.target,
        }
        _append(notifications, "LambdaConfigurations", entry, at)
        stated = mapping_of(self._variables.get("provider", "s3", key, "notificationConfiguration"))
        for kind, entries in stated.items():
            notifications.put(stated.at[kind], entries)
        self._permit(f"LambdaPermission{alphanumeric(key)}S3", "s3", f"arn:aws:s3:::{name}", at)

    def _existing_bucket(self, settings: Table, at: Scalar) -> None:
        """Add a notification that leaves a bucket's other ones in place, in the form that CDK gives it."""
        bucket, number = settings.get("bucket"), self._number("s3")
        entry = {
            "Events": [_bucket_event(settings)],
            "Filter": {"Key": {"FilterRules": _key_rules(settings)}},
            "LambdaFunctionArn": self._function.target,
        }
        properties: dict[str, Draft] = {
            "BucketName": bucket,
            "Managed": "false",
            "NotificationConfiguration": {"LambdaFunctionConfigurations": [entry]},
        }
        self._resource(f"{self._function.prefix}CustomS3{number}", "Custom::S3BucketNotifications", properties, at)
        self._permit(f"CustomS3Permission{number}", "s3", {"Fn::Join": ["", ["arn:aws:s3:::", bucket]]}, at)

    def _event_bridge(self, settings: Table, position: int, at: Scalar) -> None:
        options = _renamed(settings, pattern="EventPattern", schedule="ScheduleExpression", eventBus="EventBusName")
        bus = settings.get("eventBus")
        if isinstance(bus, Scalar) and bus.value.startswith("arn:"):
            options["EventBusName"] = bus.with_value(bus.value.partition("/")[2] or bus.value)
        elif isinstance(bus, Scalar) and not is_symbol(bus) and self._creates_bus(bus.value):
            logical_id = f"{normalised(bus.value)}EventBridgeEventBus"
            self._generated.add(logical_id, "AWS::Events::EventBus", {"Name": bus}, settings.at["eventBus"])
        name = f"{self._function.name}-rule-{position}"
        options.put(at.with_value("Name"), at.with_value(_shortened(name, f"rule-{position}")))
        logical_id = f"{alphanumeric(name)}EventBridgeRule"
        self._rule(logical_id, options, settings, at)
        self._permit(f"EventBridgeLambdaPermission{position}", "events", arn_reference(logical_id), at)

    def _creates_bus(self, name: str) -> bool:
        """Return whether a bus is new. The custom resource of earlier versions also accepts one that exists."""
        is_custom = text_at(self._variables.find("provider", "eventBridge", "useCloudFormation")) == "false"
        return not is_custom and name not in ("default", *self._declared_buses)

    def _schedule(self, stated: Value, at: Scalar) -> None:
        settings = mapping_of(stated)
        for rate in as_list(settings.get("rate", stated)):
            if text_at(settings, "method") != "scheduler":
                self._numbered_rule("Schedule", Table([(at.with_value("ScheduleExpression"), rate)]), settings, at)
                continue
            logical_id = f"{self._function.prefix}SchedulerSchedule{self._number('Schedule')}"
            if text_at(settings, "enabled") != "false":
                self._resource(logical_id, "AWS::Scheduler::Schedule", {"Target": {"Arn": self._function.target}}, at)

    def _numbered_rule(self, kind: str, options: Table, settings: Table, at: Scalar) -> None:
        suffix = f"EventsRule{kind}{self._number(kind)}"
        self._rule(self._function.prefix + suffix, options, settings, at)
        self._permit(f"LambdaPermission{suffix}", "events", arn_reference(self._function.prefix + suffix), at)

    def _rule(self, logical_id: str, options: Table, settings: Table, at: Scalar) -> None:
        target = _renamed(settings, input="Input", inputPath="InputPath", inputTransformer="InputTransformer")
        target.put(at.with_value("Arn"), located(self._function.target, at))
        if queue := settings.get("deadLetterQueueArn"):
            place = settings.at["deadLetterQueueArn"]
            target.put(place.with_value("DeadLetterConfig"), located({"Arn": queue}, place))
        state = "DISABLED" if text_at(settings, "enabled") == "false" else "ENABLED"
        properties: dict[str, Draft] = {"State": state, "Targets": [target]}
        self._resource(logical_id, "AWS::Events::Rule", properties, at, options, _renamed(settings, name="Name"))

    def _log_filter(self, group: Value, at: Scalar) -> None:
        suffix = f"LogsSubscriptionFilterCloudWatchLog{self._number('log')}"
        properties = {"LogGroupName": group, "DestinationArn": self._function.target}
        self._resource(self._function.prefix + suffix, "AWS::Logs::SubscriptionFilter", properties, at)
        arn: Draft = {"Fn::Join": ["", ["arn:aws:logs:${AWS.Region}:${AWS.AccountId}:log-group:", group, ":*"]]}
        self._permit(f"LambdaPermission{suffix}", "logs", arn, at)


def _renamed(settings: Value, **names: str) -> Table:
    """Return the stated settings under their names in CloudFormation, at their own locations."""
    table = mapping_of(settings)
    return Table((table.at[key].with_value(name), table[key]) for key, name in names.items() if table.get(key))


def _append(table: Table, key: str, entry: Draft, at: Scalar) -> None:
    table.put(table.at.get(key, at.with_value(key)), [*as_list(table.get(key)), located(entry, at)])


def _bucket_event(settings: Table) -> Draft:
    return settings.get("event") or "s3:ObjectCreated:*"


def _key_rules(settings: Table) -> list[Draft]:
    """Return the prefix and suffix of a bucket's event. An unknown rule stays as it is."""
    rules: list[Draft] = []
    for rule in as_list(settings.get("rules")):
        if isinstance(rule, Table):
            rules += ({"Name": name, "Value": value} for name, value in rule.items())
        else:
            rules.append(rule)
    return rules


def _last_name(arn: Value) -> str:
    """Return the resource that an ARN, or an expression for one, names."""
    if isinstance(arn, Scalar):
        return arn.value.rpartition(":")[2]
    words = [scalar.value for _, scalar in walk(arn)]
    if "Fn::GetAtt" in mapping_of(arn):
        return "".join(words[:1]).partition(".")[0]
    return "".join(words)


def _shortened(name: str, suffix: str) -> str:
    """Return the name of a rule. The framework replaces the middle of a long one with a hash."""
    if len(name) <= _MAX_RULE_NAME or "${" in name:
        return name
    digest = hashlib.md5(name.encode(errors="replace"), usedforsecurity=False).hexdigest()
    return f"{name[: 31 - len(suffix)]}{digest}-{suffix}"


def normalised(name: str) -> str:
    """Return the form that a function's or bus's name has in logical ids."""
    return alphanumeric(name.replace("-", "Dash").replace("_", "Underscore"))


def alphanumeric(name: str) -> str:
    """Return the form that any other name has in logical ids."""
    name = re.sub("[^0-9A-Za-z]", "", name)
    return name[:1].upper() + name[1:]


@dataclass
class Function:
    """An entry of ``functions``. `name` is its name in AWS, and `prefix` starts the logical ids of its resources."""

    key: Scalar
    settings: Table
    name: str
    prefix: str
    #: The statements that the framework adds to the role that it generates.
    grants: list[Draft] = field(default_factory=list)

    @property
    def logical_id(self) -> str:
        """Return the logical id of the function itself."""
        return f"{self.prefix}LambdaFunction"

    @property
    def alias(self) -> tuple[str, str] | None:
        """Return the name and the logical id of the alias that receives the events."""
        for setting, (name, suffix) in _ALIASES.items():
            if text_at(self.settings, setting) not in ("", "0", "false"):
                return name, self.prefix + suffix
        return None

    @property
    def target(self) -> Draft:
        """Return the ARN to which events go."""
        return {"Ref": self.alias[1]} if self.alias else arn_reference(self.logical_id)

    def grant(self, actions: Sequence[str], resource: Draft) -> None:
        """Allow actions in the generated role."""
        self.grants.append({"Effect": "Allow", "Action": actions, "Resource": resource})


class Generated:
    """The resources that the framework generates, by logical id."""

    def __init__(self) -> None:
        self.resources = Table()

    def add(
        self, logical_id: str, type_: str, properties: Mapping[str, Draft], at: Scalar, owner: Function | None = None
    ) -> Table:
        """Add a resource under the condition of its `owner`, and return its properties. Equal ids are merged."""
        condition = owner.settings.get("condition") if owner else None
        entry = located({"Type": type_, "Condition": condition, "Properties": properties}, at)
        key = self.resources.at.get(logical_id, at.with_value(logical_id))
        self.resources.put(key, merged(self.resources.get(logical_id), entry))
        return self.resources.table(logical_id).table("Properties")


def add_function(
    function: Function, functions: Mapping[str, Function], variables: ServiceVariables, generated: Generated
) -> None:
    """Add a function with its alias, dead-letter target and destinations."""
    settings, at = function.settings, function.key
    properties = generated.add(
        function.logical_id, "AWS::Lambda::Function", {"FunctionName": function.name}, at, function
    )
    timeout = settings.get("timeout") or variables.get("provider", "timeout") or at.with_value(_DEFAULT_TIMEOUT)
    properties.put(settings.at.get("timeout", at).with_value("Timeout"), timeout)
    reference: dict[str, Draft] = {"FunctionName": {"Ref": function.logical_id}}
    if function.alias:
        generated.add(function.alias[1], "AWS::Lambda::Alias", reference | {"Name": function.alias[0]}, at, function)
    if target := settings.get("onError"):
        place = settings.at["onError"]
        properties.put(place.with_value("DeadLetterConfig"), located({"TargetArn": target}, place))
        # The framework grants nothing for an intrinsic function, and nothing on a queue.
        if isinstance(target, Scalar):
            function.grant(["sns:Publish"], target)
    stated = mapping_of(settings.get("destinations"))
    destinations = {
        alphanumeric(outcome): located({"Destination": _destination(value, function, functions)}, stated.at[outcome])
        for outcome, value in stated.items()
    }
    if destinations:
        reference |= {
            "Qualifier": function.alias[0] if function.alias else "$LATEST",
            "DestinationConfig": destinations,
        }
        place = settings.at["destinations"]
        generated.add(f"{function.prefix}LambdaEvConf", "AWS::Lambda::EventInvokeConfig", reference, place, function)


def _destination(stated: Value, function: Function, functions: Mapping[str, Function]) -> Draft:
    """Return the ARN of a destination, and grant the function access to it."""
    if receiver := functions.get(text_at(stated)):
        function.grant(["lambda:InvokeFunction"], arn_reference(receiver.logical_id))
        return receiver.target
    arn = stated.get("arn") if isinstance(stated, Table) else stated
    actions = [
        action
        for type_, (part, action) in _DESTINATIONS.items()
        if text_at(stated, "type") == type_ or part in text_at(stated) or is_symbol(stated)
    ]
    if actions:
        function.grant(actions, arn)
    return arn


def add_roles(
    functions: Sequence[Function], variables: ServiceVariables, plugins: Sequence[str], generated: Generated
) -> None:
    """Give each function its role. Call this after the events have added their grants."""
    stated = variables.get("provider", "iam", "role")
    shared = mapping_of(stated)
    is_existing = isinstance(stated, Scalar) or any(key == "Ref" or key.startswith("Fn::") for key in shared)
    existing = stated if is_existing else variables.get("provider", "role")
    statements = as_list(shared.get("statements") or variables.get("provider", "iamRoleStatements"))
    managed = shared.get("managedPolicies") or variables.get("provider", "iamManagedPolicies")
    boundary = (
        shared.get("permissionsBoundary")
        or shared.get("permissionBoundary")
        or variables.get("provider", "rolePermissionsBoundary")
    )
    inherits = text_at(variables.find("custom", _ROLES_PLUGIN, "defaultInherit")) if _ROLES_PLUGIN in plugins else ""
    for function in functions:
        settings = function.settings
        role = settings.get("role") or existing
        own_role = mapping_of(mapping_of(settings.get("iam")).get("role"))
        if "iamRoleStatements" in settings and _ROLES_PLUGIN in plugins:
            own_role = mapping_of(located({"statements": as_list(settings["iamRoleStatements"])}, function.key))
        if own_role:
            role = function.key.with_value(function.prefix + _SHARED_ROLE)
            choice = text_at(settings, "iamRoleStatementsInherit") or text_at(settings, "iam", "inheritStatements")
            inherited = [] if (choice or inherits) in ("", "false") else statements
            granted = [*function.grants, *inherited, *as_list(own_role.get("statements"))]
            generated.add(role.value, "AWS::IAM::Role", _role(granted, own_role.get("managedPolicies")), role)
        properties = generated.resources.table(function.logical_id).table("Properties")
        properties.put(function.key.with_value("Role"), located(_role_arn(role), function.key))
    if not existing and any("role" not in function.settings for function in functions):
        granted = [*(grant for function in functions for grant in function.grants), *statements]
        shared_properties = _role(granted, managed) | {"RoleName": shared.get("name"), "PermissionsBoundary": boundary}
        generated.add(_SHARED_ROLE, "AWS::IAM::Role", shared_properties, mapping_of(variables.find()).at["provider"])


def _role_arn(role: Value) -> Draft:
    if role is None:
        return arn_reference(_SHARED_ROLE)
    return arn_reference(role.value) if isinstance(role, Scalar) and role.value.isalnum() else role


def _role(statements: Sequence[Draft], managed: Value) -> dict[str, Draft]:
    trust: Draft = {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    logging: Draft = {"Effect": "Allow", "Action": "logs:PutLogEvents", "Resource": "*"}
    return {
        "AssumeRolePolicyDocument": {"Statement": [trust]},
        "Policies": [{"PolicyDocument": {"Statement": [logging, *statements]}}],
        "ManagedPolicyArns": managed,
    }
