"""Reads the messaging resources of a CloudFormation template."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import Attributes, Resource
from momlint.readers.formats.strings import LocatedString
from momlint.readers.products.aws.model import ANY_GRANT, IamPolicy, Kind
from momlint.readers.products.aws.packaging.attributes import Field, block, doubt_of, text, texts
from momlint.readers.products.aws.packaging.branches import branches_of, by_branch
from momlint.readers.products.aws.packaging.links import LinkReader
from momlint.readers.products.aws.packaging.sam import SamEvents, expanded, filters_of
from momlint.readers.products.aws.packaging.senders import add_senders, declare_log_groups
from momlint.readers.products.aws.packaging.template_branches import choices_of, forms_of, possible_mappings

#: The kind of each type, and the property with its name.
_ENTITIES: dict[str, tuple[Kind, str]] = {
    "AWS::SNS::Topic": ("topic", "TopicName"),
    "AWS::SQS::Queue": ("queue", "QueueName"),
    "AWS::Events::EventBus": ("bus", "Name"),
    "AWS::(?:Lambda|Serverless)::Function": ("function", "FunctionName"),
    "AWS::S3::Bucket": ("bucket", "BucketName"),
    "AWS::IAM::Role": ("role", "RoleName"),
    "AWS::KMS::Key": ("key", ""),
    "AWS::CloudWatch::.*Alarm": ("alarm", "AlarmName"),
}
#: The resources that attach a ``PolicyDocument``, and the property that names its holders.
_POLICIES: dict[str, tuple[Kind, str]] = {
    "AWS::SQS::QueuePolicy": ("queue", "Queues"),
    "AWS::SQS::QueueInlinePolicy": ("queue", "Queue"),
    "AWS::SNS::TopicPolicy": ("topic", "Topics"),
    "AWS::SNS::TopicInlinePolicy": ("topic", "TopicArn"),
}
_ROLE_POLICIES = {"AWS::IAM::(?:Managed)?Policy": "Roles", "AWS::IAM::RolePolicy": "RoleName"}
#: The lists of a bucket's notifications, with the kind and the key of each destination. CDK uses the API's names.
_NOTIFICATIONS: tuple[tuple[str, Kind, str], ...] = (
    ("TopicConfigurations", "topic", "Topic"),
    ("QueueConfigurations", "queue", "Queue"),
    ("LambdaConfigurations", "function", "Function"),
    ("LambdaFunctionConfigurations", "function", "LambdaFunction"),
)
_CDK_NOTIFICATIONS = "Custom::S3BucketNotifications"
#: This part of a logical id from the Serverless Framework shows that an unknown event source is a queue.
_FRAMEWORK_QUEUE_EVENT = "EventSourceMappingSQS"
_OPAQUE = f"(?!{_CDK_NOTIFICATIONS})Custom::.*|AWS::CloudFormation::.*|AWS::Serverless::Application|.*::MODULE"


def read(template: ResourceSet) -> None:
    """Add the topics, queues, buses and links of a template."""
    is_json = template.resources[0].name.source.text.text.lstrip().startswith("{")
    reader = _TemplateReader(
        template._replace(resources=by_branch(expanded(template.resources))), "json" if is_json else "yaml"
    )
    reader.declare_entities()
    events = SamEvents(reader)
    declare_log_groups(reader)
    reader.add_policies()
    reader.add_links()
    events.add_links()
    add_senders(reader)
    reader.add_role_policies()
    reader.finish()


class _TemplateReader(LinkReader):
    def declare_entities(self) -> None:
        self.declare(_ENTITIES, "AWS::Events::Rule")
        for bus in self.of_type("AWS::Events::EventBus"):
            self.entity(bus).has_unknown_publishers = "EventSourceName" in bus.attributes.at
        self.declare_aliases("AWS::Lambda::Alias", "AWS::KMS::Alias", "AliasName")
        self.encrypt("AWS::SNS::Topic|AWS::SQS::Queue")
        self.read_fifo_settings("AWS::SNS::Topic|AWS::SQS::Queue")

    def add_policies(self) -> None:
        """Attach the resource policies and Lambda permissions, and note what opaque resources may grant."""
        for type_, (kind, holder) in _POLICIES.items():
            for resource in self.of_type(type_):
                if holders := texts(resource.attributes.get(holder)):
                    self.attach(self.policy(Field.of(resource, "PolicyDocument"), resource), holders, kind, resource)
        for resource in self.of_type("AWS::KMS::Key|AWS::Events::EventBus"):
            field = Field.of(resource, "KeyPolicy" if resource.type.endswith("Key") else "Policy")
            if field.is_set:
                self.entity(resource).policies.append(self.policy(field, resource)._replace(doubt=""))
        for resource in self.of_type("AWS::Events::EventBusPolicy"):
            self.bus(resource).policies.append(IamPolicy(resource.name, (ANY_GRANT,), doubt_of(resource)))
        for permission in self.of_type("AWS::Lambda::Permission"):
            self.permit(permission, text(permission.attributes, "FunctionName"))
        for resource in self.of_type(_OPAQUE):
            # The function that runs a custom resource is not passed to it.
            self.pass_on(resource, without="ServiceToken")

    def add_links(self) -> None:
        """Add the links of subscriptions, rules, alarms, bucket notifications, redrive policies and mappings.

        A disabled rule or event source mapping adds no link.
        """
        for resource in self.of_type("AWS::SNS::Subscription"):
            self.subscribe(resource)
        for resource in self.of_type("AWS::SNS::Topic"):
            for owner, entry in self._links_in(resource, "Subscription", ("Endpoint", "Protocol")):
                self.subscribe(owner, entry)
        for resource in self.of_type("AWS::Events::Rule"):
            if text(resource.attributes, "State") != "DISABLED":
                rule = self.rule(resource, Field.of(resource, "EventPattern"), Field.of(resource, "RoleArn"))
                for owner, entry in self._links_in(resource, "Targets", ("Arn", "RoleArn")):
                    self.add_target(owner, rule, entry)
        self.alarms("AWS::CloudWatch::.*Alarm")
        for resource in self.of_type(f"AWS::S3::Bucket|{_CDK_NOTIFICATIONS}"):
            for form in forms_of(resource, ("NotificationConfiguration",)):
                self._add_notifications(form)
        for resource in self.of_type("AWS::SQS::Queue"):
            self.redrive(resource, self.entity(resource))
        for resource in self.of_type("AWS::Lambda::EventSourceMapping"):
            if text(resource.attributes, "Enabled") != "false":
                self._add_mapping(resource)
        self.unread_links("AWS::(?:Pipes|Scheduler|EventsV2)::.*")

    def _links_in(self, resource: Resource, name: str, ends: Sequence[str]) -> Iterator[tuple[Resource, Attributes]]:
        """Yield the mappings that a list of links may have, each with the resource under its condition."""
        for owner, entry in possible_mappings(self, resource, name):
            yield from choices_of(owner, entry, ends)

    def _add_mapping(self, resource: Resource) -> None:
        stated, function = Field.of(resource, "EventSourceArn"), Field.of(resource, "FunctionName")
        source = self.resolve(stated, resource, "queue") if _FRAMEWORK_QUEUE_EVENT in resource.address else stated
        self.mapping(resource, source, function, filters_of(resource))

    def add_role_policies(self) -> None:
        """Read the policies, trust policy and permissions boundary of each role in `used_roles`."""
        for type_, holder in _ROLE_POLICIES.items():
            for resource in self.of_type(type_):
                roles = texts(resource.attributes.get(holder))
                if used := [role for role in roles if self.may_be_used(role, resource)]:
                    self.attach(self.policy(Field.of(resource, "PolicyDocument"), resource), used, "role", resource)
        for resource in self.of_type("AWS::IAM::Role"):
            if (role := self.entity(resource)) in self.used_roles:
                role.trust = self.policy(Field.of(resource, "AssumeRolePolicyDocument"), resource)
                role.policies += self._role_policies(resource)
                role.boundary = self._declared_policy(text(resource.attributes, "PermissionsBoundary"))

    def _role_policies(self, role: Resource) -> Iterator[IamPolicy]:
        """Yield the policies of a role. A policy is conditional only if the role can exist without it."""
        certain = replace(role, doubt=None, guard=True)
        for owner, entry in branches_of(certain, Field.of(role, "Policies")):
            for field in Field.each(role, "PolicyDocument", entry.value, role.name):
                yield self.policy(field, owner)
        for owner, entry in branches_of(certain, Field.of(role, "ManagedPolicyArns")):
            for arn in texts(entry.value):
                policy = self._declared_policy(arn) or self.managed_policy(arn, role)
                yield policy._replace(doubt=doubt_of(owner))

    def _declared_policy(self, arn: str) -> IamPolicy | None:
        for policy in self.of_type("AWS::IAM::ManagedPolicy"):
            if arn in (f"${{{policy.address}}}", f"${{{policy.address}.PolicyArn}}"):
                return self.policy(Field.of(policy, "PolicyDocument"), policy)
        return None

    def _add_notifications(self, resource: Resource) -> None:
        if isinstance(resource.attributes.get("NotificationConfiguration"), LocatedString):
            self.not_read(resource.attributes.at["NotificationConfiguration"], "NotificationConfiguration")
        stated, is_cdk = block(resource.attributes, "NotificationConfiguration"), resource.type == _CDK_NOTIFICATIONS
        for name, kind, key in _NOTIFICATIONS:
            for entry in self.entries(resource, name, stated):
                if is_cdk:
                    bucket = self.resolve(Field.of(resource, "BucketName"), resource, "bucket")
                    target = Field.of(resource, f"{key}Arn", entry)
                else:
                    bucket = self.entity(resource)
                    target = Field.of(resource, key, entry)
                self.bucket_notification(resource, bucket, target, kind, entry)
