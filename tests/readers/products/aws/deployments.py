"""Describes AWS deployments once, and writes them as Terraform, as a plan, as CloudFormation and as CDK does."""

from __future__ import annotations

import json
import random
import re
from typing import NamedTuple

EVENTS, SNS, ALARMS, S3 = (f"{name}.amazonaws.com" for name in ("events", "sns", "cloudwatch", "s3"))
ACTIONS = {"queue": "sqs:SendMessage", "topic": "sns:Publish", "function": "lambda:InvokeFunction"}
#: The Terraform type, the CloudFormation type and the ARN of each kind.
KINDS = {
    "topic": ("aws_sns_topic", "AWS::SNS::Topic", "arn:aws:sns:eu-west-2:111122223333:{}"),
    "queue": ("aws_sqs_queue", "AWS::SQS::Queue", "arn:aws:sqs:eu-west-2:111122223333:{}"),
    "bus": ("aws_cloudwatch_event_bus", "AWS::Events::EventBus", "arn:aws:events:eu-west-2:111122223333:event-bus/{}"),
    "rule": ("aws_cloudwatch_event_rule", "AWS::Events::Rule", "arn:aws:events:eu-west-2:111122223333:rule/{}"),
    "function": ("aws_lambda_function", "AWS::Lambda::Function", "arn:aws:lambda:eu-west-2:111122223333:function:{}"),
    "alarm": (
        "aws_cloudwatch_metric_alarm",
        "AWS::CloudWatch::Alarm",
        "arn:aws:cloudwatch:eu-west-2:111122223333:alarm:{}",
    ),
    "bucket": ("aws_s3_bucket", "AWS::S3::Bucket", "arn:aws:s3:::{}"),
    "role": ("aws_iam_role", "AWS::IAM::Role", "arn:aws:iam::111122223333:role/{}"),
    "key": ("aws_kms_key", "AWS::KMS::Key", "arn:aws:kms:eu-west-2:111122223333:key/{}"),
}
_NAMES = {"function": "function_name", "alarm": "alarm_name", "bucket": "bucket", "key": "description"}
FORMATS = ("terraform", "documents", "plan", "yaml", "cdk")


class Ref(NamedTuple):
    """A resource's ARN, or its `id`: a queue's URL or the name of a bus, rule, role or bucket."""

    kind: str
    name: str
    attribute: str = "arn"

    @property
    def id(self):
        return self._replace(attribute="id")


class Document(NamedTuple):
    """A value that Terraform takes as JSON text."""

    value: dict


def allow(service, action, resource, source=None, **more):
    condition = {"Condition": {"ArnEquals": {"aws:SourceArn": source}}} if source else {}
    principal = {"Principal": {"Service": service}} if service else {}
    return {
        "Effect": "Allow",
        **principal,
        "Action": action,
        **({"Resource": resource} if resource else {}),
        **condition,
        **more,
    }


def _policy(statements):
    return Document({"Version": "2012-10-17", "Statement": list(statements)})


class Deployment:
    """Each method adds the same resources in both languages."""

    def __init__(self):
        self.terraform, self.template = {}, {}

    def add(self, kind, name, arguments=None, properties=None):
        self.terraform[KINDS[kind][0], name] = {_NAMES.get(kind, "name"): name, **(arguments or {})}
        self.template[name] = {"Type": KINDS[kind][1], "Properties": properties or {}}
        return Ref(kind, name)

    def store(self, kind, name, key=None):
        """Add a topic or a queue."""
        return self.add(kind, name, key and {"kms_master_key_id": key}, key and {"KmsMasterKeyId": key})

    def key(self, name, *services):
        root = {
            "Effect": "Allow",
            "Principal": {"AWS": "arn:aws:iam::111122223333:root"},
            "Action": "kms:*",
            "Resource": "*",
        }
        policy = _policy(
            [root, *(allow(service, ["kms:GenerateDataKey*", "kms:Decrypt"], "*") for service in services)]
        )
        return self.add("key", name, {"policy": policy}, {"KeyPolicy": policy})

    def role(self, name, *statements, trusted=EVENTS):
        trust, policy = _policy([allow(trusted, "sts:AssumeRole", None)]), _policy(statements)
        policies = {"Policies": [{"PolicyName": name, "PolicyDocument": policy}]} if statements else {}
        role = self.add("role", name, {"assume_role_policy": trust}, {"AssumeRolePolicyDocument": trust, **policies})
        if statements:
            self.terraform["aws_iam_role_policy", name] = {"role": role.id, "policy": policy}
        return role

    def policy(self, holder, *statements):
        name, policy = self._name("policy"), _policy(statements)
        type_, argument, key = (
            ("aws_sqs_queue", "queue_url", "Queues") if holder.kind == "queue" else ("aws_sns_topic", "arn", "Topics")
        )
        self.terraform[f"{type_}_policy", name] = {argument: holder.id, "policy": policy}
        self.template[name] = {
            "Type": f"{KINDS[holder.kind][1]}Policy",
            "Properties": {key: [holder.id], "PolicyDocument": policy},
        }

    def permit(self, function, service, source):
        name, action = self._name("permission"), ACTIONS["function"]
        arguments = {"function_name": function, "action": action, "principal": service, "source_arn": source}
        self.terraform["aws_lambda_permission", name] = arguments
        self.template[name] = {"Type": "AWS::Lambda::Permission", "Properties": _camel(arguments)}

    def subscribe(self, topic, target, filter_policy=None, scope=None, dead_letters=None):
        name = self._name("subscription")
        arguments = {
            "topic_arn": topic,
            "protocol": "sqs" if target.kind == "queue" else "lambda",
            "endpoint": target,
            "filter_policy": filter_policy and Document(filter_policy),
            "filter_policy_scope": scope,
            "redrive_policy": dead_letters and Document({"deadLetterTargetArn": dead_letters}),
        }
        arguments = {key: value for key, value in arguments.items() if value}
        self.terraform["aws_sns_topic_subscription", name] = arguments
        self.template[name] = {"Type": "AWS::SNS::Subscription", "Properties": _camel(arguments)}

    def rule(self, name, bus, pattern, target, role=None, dead_letters=None, **more):
        on_bus = {"event_bus_name": bus.id} if bus else {}
        shared = {"event_pattern": Document(pattern), **on_bus, **more}
        own = {"arn": target, **({"role_arn": role} if role else {})}
        queue = dead_letters and {"DeadLetterConfig": {"Arn": dead_letters}}
        rule = self.add(
            "rule", name, shared, {**_camel(shared), "Targets": [{"Id": "t", **_camel(own), **(queue or {})}]}
        )
        queue = {"dead_letter_config": [{"arn": dead_letters}]} if dead_letters else {}
        self.terraform["aws_cloudwatch_event_target", name] = {"rule": rule.id, **on_bus, **own, **queue}
        return rule

    def alarm(self, name, topic):
        return self.add("alarm", name, {"alarm_actions": [topic]}, {"AlarmActions": [topic]})

    def bucket(self, name, queue):
        configuration = {"QueueConfigurations": [{"Event": "s3:ObjectCreated:*", "Queue": queue}]}
        bucket = self.add("bucket", name, None, {"NotificationConfiguration": configuration})
        self.terraform["aws_s3_bucket_notification", name] = {"bucket": bucket.id, "queue": [{"queue_arn": queue}]}
        return bucket

    def redrive(self, queue, dead_letters):
        policy = Document({"deadLetterTargetArn": dead_letters, "maxReceiveCount": 3})
        self.terraform["aws_sqs_queue_redrive_policy", queue.name] = {"queue_url": queue.id, "redrive_policy": policy}
        self.template[queue.name]["Properties"]["RedrivePolicy"] = policy

    def files(self, form):
        """Return the files of one of the `FORMATS`."""
        if form in ("terraform", "documents"):
            return {"main.tf": _module(self.terraform, with_documents=form == "documents")}
        if form == "plan":
            return {"plan.json": _plan(self.terraform)}
        resources = _in_template(self.template)
        if form == "cdk":
            metadata = {"CDKMetadata": {"Type": "AWS::CDK::Metadata", "Properties": {"Analytics": "v2"}}}
            resources = {name: {**entry, "Metadata": {"aws:cdk:path": name}} for name, entry in resources.items()}
            return {"cdk.out/Shop.template.json": json.dumps({"Resources": resources | metadata}, indent=1)}
        lines = (
            f"  {name}:\n    Type: {entry['Type']}\n    Properties: {json.dumps(entry['Properties'])}\n"
            for name, entry in resources.items()
        )
        return {"template.yaml": "Resources:\n" + "".join(lines)}

    def _name(self, prefix):
        return f"{prefix}{len(self.template)}"


def _camel(arguments):
    return {key.title().replace("_", ""): value for key, value in arguments.items()}


def _converted(value, reference, document):
    if isinstance(value, Ref):
        return reference(value)
    if isinstance(value, Document):
        return document(_converted(value.value, reference, document))
    if isinstance(value, dict):
        return {key: _converted(item, reference, document) for key, item in value.items()}
    return [_converted(item, reference, document) for item in value] if isinstance(value, list) else value


def _in_template(value):
    def reference(ref):
        return {"Ref": ref.name} if ref.attribute == "id" or ref.kind == "topic" else {"Fn::GetAtt": [ref.name, "Arn"]}

    return _converted(value, reference, lambda document: document)


def _expression(value):
    def reference(ref):
        attribute = "name" if ref.attribute == "id" and ref.kind in ("bus", "rule") else ref.attribute
        return f"<{KINDS[ref.kind][0]}.{ref.name}.{attribute}>"

    text = re.sub(r'"<([\w.]+)>"', r"\1", json.dumps(_converted(value, reference, lambda document: document)))
    return f"jsonencode({text})" if isinstance(value, Document) else text


def _body(arguments):
    lines = []
    for name, value in arguments.items():
        is_block = isinstance(value, list) and isinstance(value[0], dict)
        lines += [f"{name} {{\n{_body(item)}}}" for item in value] if is_block else [f"{name} = {_expression(value)}"]
    return "".join(f"{line}\n" for line in lines)


def _statement_block(statement):
    def listed(value):
        return value if isinstance(value, list) else [value]

    block = {"effect": statement["Effect"], "actions": listed(statement["Action"])}
    block |= {"resources": listed(statement["Resource"])} if "Resource" in statement else {}
    principal = {"*": "*"} if statement.get("Principal") == "*" else statement.get("Principal", {})
    principals = [{"type": type_, "identifiers": listed(names)} for type_, names in principal.items()]
    conditions = [
        {"test": test, "variable": key, "values": listed(values)}
        for test, keys in statement.get("Condition", {}).items()
        for key, values in keys.items()
    ]
    return block | {name: blocks for name, blocks in (("principals", principals), ("condition", conditions)) if blocks}


def _module(resources, *, with_documents):
    blocks = []
    for (type_, name), stated in resources.items():
        arguments = dict(stated)
        document_keys = {"policy", "assume_role_policy"}.intersection(arguments) if with_documents else ()
        for key in document_keys:
            statements = [*map(_statement_block, arguments[key].value["Statement"])]
            blocks.append(f'data "aws_iam_policy_document" "{type_}_{name}" {{\n{_body({"statement": statements})}}}\n')
            arguments[key] = f"<data.aws_iam_policy_document.{type_}_{name}.json>"
        blocks.append(f'resource "{type_}" "{name}" {{\n{_body(arguments)}}}\n')
    return "\n".join(blocks)


def _plan(resources):
    """Write the plan for resources that exist, so that every value is known."""

    def reference(ref):
        name = resources.get((KINDS[ref.kind][0], ref.name), {}).get("name", ref.name)
        if ref.attribute == "arn" or ref.kind == "topic":
            return KINDS[ref.kind][2].format(name)
        return f"https://sqs.eu-west-2.amazonaws.com/111122223333/{name}" if ref.kind == "queue" else name

    kinds = {types[0]: kind for kind, types in KINDS.items()}
    planned, configured = [], []
    for (type_, name), arguments in resources.items():
        header = {"address": f"{type_}.{name}", "mode": "managed", "type": type_, "name": name}
        assigned = {key: Ref(kinds[type_], name, key) for key in ("arn", "id")} if type_ in kinds else {}
        planned.append({**header, "values": _converted({**arguments, **assigned}, reference, json.dumps)})
        configured.append({**header, "provider_config_key": "aws", "expressions": {key: {} for key in arguments}})
    plan = {
        "format_version": "1.2",
        "planned_values": {"root_module": {"resources": planned}},
        "configuration": {"root_module": {"resources": configured}},
    }
    return json.dumps(plan, indent=1)


def random_deployment(seed, links=6, without=None):
    """Return a deployment in which every link has just the grants that it needs, and the number of those grants.

    `without` is the number of a grant to leave out.
    """
    chance, deployment, count = random.Random(seed), Deployment(), 0
    statements, key_users = {}, {}

    def is_kept():
        nonlocal count
        count += 1
        return count - 1 != without

    def grant(target, service, source):
        if not is_kept():
            return
        if target.kind == "function":
            deployment.permit(target, service, source)
        else:
            named = None if (service, target.kind) == (EVENTS, "topic") else source
            statements.setdefault(target, []).append(allow(service, ACTIONS[target.kind], target, named))

    def destination(kind, name, service):
        if kind == "function":
            return deployment.add(kind, name)
        if service and chance.random() < 0.25:
            key_users[f"key{name}"] = [service] * is_kept()
            return deployment.store(kind, name, Ref("key", f"key{name}"))
        return deployment.store(kind, name)

    shared = deployment.store("queue", "shared")
    for number in range(links):
        shape, name = chance.choice(("subscription", "rule", "role", "alarm", "bucket")), f"to{number}"
        failed = shared if chance.random() < 0.3 and shape in ("subscription", "rule") else None
        if shape == "subscription":
            source, target = (
                deployment.store("topic", f"topic{number}"),
                destination(chance.choice(("queue", "function")), name, SNS),
            )
            deployment.subscribe(source, target, {"kind": [name]}, dead_letters=failed)
            service = SNS
        elif shape == "rule":
            target, service = destination(chance.choice([*ACTIONS]), name, EVENTS), EVENTS
            source = deployment.rule(f"rule{number}", None, {"source": [name]}, target, dead_letters=failed)
        elif shape == "role":
            target = destination(chance.choice([*ACTIONS]), name, None)
            permissions = [allow(None, ACTIONS[target.kind], target)] * is_kept()
            role = deployment.role(f"role{number}", *permissions, trusted=EVENTS if is_kept() else SNS)
            deployment.rule(f"rule{number}", None, {"source": [name]}, target, role)
            continue
        elif shape == "alarm":
            target, service = destination("topic", name, ALARMS), ALARMS
            source = deployment.alarm(f"alarm{number}", target)
            # Any policy replaces the default one, which admits alarms.
            statements[target] = [allow(S3, ACTIONS["topic"], target)]
        else:
            target, service = destination("queue", name, S3), S3
            source = deployment.bucket(f"bucket{number}", target)
        for receiver in filter(None, (target, failed)):
            grant(receiver, service, source)
    for holder, own in statements.items():
        deployment.policy(holder, *own)
    for name, services in key_users.items():
        deployment.key(name, *services)
    return deployment, count
