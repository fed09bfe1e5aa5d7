"""Adds the links whose senders are functions, log groups and other services, in either language.

A function sends to its destinations and its dead-letter target, with its execution role. A log group sends to functions
through subscription filters, whose patterns are not modelled.

`PUBLISHERS` describes the other AWS services that publish to a topic. The principals come from each service's guide.
The SNS guide lists the services that supply ``aws:SourceOwner``. A service counts as not supplying it only if its own
guide requires a statement in the topic's policy.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from momlint.model.network.declared_facts import READS_ALL_GRANTS
from momlint.readers.formats.resources import Attributes, Resource
from momlint.readers.formats.strings import LocatedString
from momlint.readers.products.aws.arns import arn_of, kind_of
from momlint.readers.products.aws.model import AwsLink, AwsService, Entity, Kind
from momlint.readers.products.aws.packaging.attributes import Field
from momlint.readers.products.aws.packaging.branches import branches_of
from momlint.readers.products.aws.packaging.links import LinkReader
from momlint.readers.products.aws.packaging.reader import NODES, Reader
from momlint.readers.products.aws.permissions import is_poll, role_of

_FUNCTIONS = "aws_lambda_function|AWS::(?:Lambda|Serverless)::Function"
_INVOKE_CONFIGS = "aws_lambda_function_event_invoke_config|AWS::Lambda::EventInvokeConfig"

_FILTERS = "aws_cloudwatch_log_subscription_filter|AWS::Logs::SubscriptionFilter"
_GROUPS = "aws_cloudwatch_log_group|AWS::Logs::LogGroup"

_UNKNOWN_SOURCE = "${source}"


def add_senders(reader: LinkReader) -> None:
    """Add these links after all others, and record the roles whose policies the links need."""
    add_publishers(reader)
    add_log_filters(reader)
    add_function_links(reader)
    roles = (role_of(link) or link.role for link in reader.stack.links)
    reader.used_roles = {role for role in roles if role is not None and not role.is_external}
    reader.used_roles |= reader.catalogue.shared_roles
    if READS_ALL_GRANTS.get():
        reader.used_roles |= {role for role in reader.stack.entities if role.kind == "role" and not role.is_external}


def add_function_links(reader: LinkReader) -> None:
    """Add destinations, dead-letter targets and execution roles. The links to the functions must have been added."""
    for config in reader.of_type(_INVOKE_CONFIGS):
        _add_destinations(reader, config)
    links = reader.stack.links
    invoked = {link.target for link in links}
    role_users = {link.target for link in links if is_poll(link)} | {link.sender for link in links}
    aliases = defaultdict(list)
    for entity in reader.stack.entities:
        if entity.function:
            aliases[entity.function].append(entity)
    for resource in reader.of_type(_FUNCTIONS):
        function = reader.entity(resource)
        versions = [function, *aliases[function]]
        sources = [version for version in versions if version in invoked] or [function]
        has_dead_letters = _add_dead_letters(reader, resource, sources)
        if has_dead_letters or not role_users.isdisjoint(versions):
            _set_function_role(reader, resource, versions)


def _add_destinations(reader: LinkReader, config: Resource) -> None:
    function = reader.resolve(reader.field(config, "FunctionName"), config, "function")
    if qualifier := reader.field(config, "Qualifier").text:
        function = reader.catalogue.find(f"{function.arn}:{qualifier}", ("function",), config) or function
    for outcome in ("OnSuccess", "OnFailure"):
        for owner, destination in fields_at(reader, config, f"DestinationConfig.{outcome}.Destination"):
            link = reader.notification(owner, function, destination, *NODES)
            link.keeps_body, link.is_dead_letter = False, outcome == "OnFailure"


def _add_dead_letters(reader: LinkReader, resource: Resource, sources: list[Entity]) -> bool:
    """Add a link from each invoked alias to the function's dead-letter target. Return whether it has such a target."""
    targets = [*fields_at(reader, resource, "DeadLetterConfig.TargetArn")]
    for owner, target in targets:
        for source in sources:
            link = reader.notification(owner, source, target, "queue", "topic")
            link.sender, link.is_dead_letter = reader.entity(resource), True
    return bool(targets)


def _set_function_role(reader: LinkReader, resource: Resource, versions: list[Entity]) -> None:
    if (stated := reader.field(resource, "Role")).text:
        role = reader.resolve(stated, resource, "role")
        for version in versions:
            version.role = role


def declare_log_groups(reader: LinkReader) -> None:
    """Declare the log groups, whose ARNs a permission may name, if the deployment has a subscription filter."""
    if not reader.of_type(_FILTERS):
        return
    is_terraform = reader.stack.language == "terraform"
    for resource in reader.of_type(_GROUPS):
        name = reader.field(resource, "name" if is_terraform else "LogGroupName").text
        group = reader.catalogue.declare("logs", resource, name)
        if not is_terraform:
            group.arn += ":*"  # Terraform's provider removes this suffix.


def add_log_filters(reader: LinkReader) -> None:
    """Add a link for each filter whose destination is a function. Only the other destinations take a role."""
    for resource in reader.of_type(_FILTERS):
        destination = reader.field(resource, "DestinationArn")
        if reader.catalogue.kind_in(destination.text, ("function",), resource):
            reader.notification(resource, _group_of(reader, resource), destination, "function")


def _group_of(reader: LinkReader, subscription: Resource) -> Entity:
    name = reader.field(subscription, "LogGroupName")
    group = reader.resolve(name, subscription, "logs")
    if not kind_of(group.arn, ("logs",)):
        place = reader.catalogue.places.of(subscription)
        group.arn = arn_of("logs", reader.catalogue.expand(name.text), place.account, place.region)
    return group


class Publisher(NamedTuple):
    """A service, and the resources that make it publish.

    `paths` holds, for each resource type, the paths to its topics. `source` is the service in the ARN for which it
    sends. If it sends with a role, `role` has the path to that role in Terraform and in CloudFormation.
    """

    service: AwsService
    source: str
    paths: dict[str, tuple[str, ...]]
    role: tuple[str, str] | None = None
    kinds: tuple[Kind, ...] = ("topic",)
    #: Whether the paths also hold other addresses, such as those of people.
    has_other_addresses: bool = False
    #: A name for the role that it tries first, if another resource names that role.
    first_role: str = ""
    #: Whether its source ARNs have no region.
    is_global: bool = False
    #: The start of the resource part of its source ARN, and the attribute with the rest in each language.
    resource: str = ""
    name: tuple[str, str] | None = None


PUBLISHERS = (
    Publisher(
        AwsService("events.rds.amazonaws.com", sets_owner=True, synonyms=("rds.amazonaws.com",)),
        "rds",
        {"aws_db_event_subscription": ("sns_topic",), "AWS::RDS::EventSubscription": ("SnsTopicArn",)},
    ),
    Publisher(
        AwsService("dms.amazonaws.com", sets_source=None),
        "dms",
        {"aws_dms_event_subscription": ("sns_topic_arn",), "AWS::DMS::EventSubscription": ("SnsTopicArn",)},
    ),
    Publisher(
        AwsService("redshift.amazonaws.com", sets_owner=True),
        "redshift",
        {"aws_redshift_event_subscription": ("sns_topic_arn",), "AWS::Redshift::EventSubscription": ("SnsTopicArn",)},
    ),
    Publisher(
        AwsService("elasticache.amazonaws.com", sets_owner=True),
        "elasticache",
        {
            "aws_elasticache_cluster": ("notification_topic_arn",),
            "aws_elasticache_replication_group": ("notification_topic_arn",),
            "AWS::ElastiCache::CacheCluster": ("NotificationTopicArn",),
            "AWS::ElastiCache::ReplicationGroup": ("NotificationTopicArn",),
        },
    ),
    Publisher(
        AwsService("autoscaling.amazonaws.com", has_linked_role=True),
        "autoscaling",
        {
            "aws_autoscaling_notification": ("topic_arn",),
            "AWS::AutoScaling::AutoScalingGroup": (
                "NotificationConfiguration.TopicARN",
                "NotificationConfigurations.TopicARN",
            ),
        },
    ),
    Publisher(
        AwsService("autoscaling.amazonaws.com", sets_source=None),
        "autoscaling",
        {
            "aws_autoscaling_lifecycle_hook": ("notification_target_arn",),
            "AWS::AutoScaling::LifecycleHook": ("NotificationTargetARN",),
        },
        role=("role_arn", "RoleARN"),
        kinds=("topic", "queue"),
    ),
    Publisher(
        AwsService("codedeploy.amazonaws.com", sets_source=None),
        "codedeploy",
        {
            "aws_codedeploy_deployment_group": ("trigger_configuration.trigger_target_arn",),
            "AWS::CodeDeploy::DeploymentGroup": ("TriggerConfigurations.TriggerTargetArn",),
        },
        role=("service_role_arn", "ServiceRoleArn"),
    ),
    Publisher(
        AwsService("budgets.amazonaws.com", sets_owner=False),
        "budgets",
        {"aws_budgets_budget": ("notification.subscriber_sns_topic_arns",)},
        is_global=True,
    ),
    Publisher(
        AwsService("budgets.amazonaws.com", sets_owner=False),
        "budgets",
        {"AWS::Budgets::Budget": ("NotificationsWithSubscribers.Subscribers.Address",)},
        has_other_addresses=True,
        is_global=True,
    ),
    Publisher(
        AwsService("costalerts.amazonaws.com", sets_owner=False),
        "ce",
        {
            "aws_ce_anomaly_subscription": ("subscriber.address",),
            "AWS::CE::AnomalySubscription": ("Subscribers.Address",),
        },
        has_other_addresses=True,
        is_global=True,
    ),
    Publisher(
        AwsService("backup.amazonaws.com", sets_source=None),
        "backup",
        {
            "aws_backup_vault_notifications": ("sns_topic_arn",),
            "AWS::Backup::BackupVault": ("Notifications.SNSTopicArn",),
        },
    ),
    Publisher(
        AwsService("codestar-notifications.amazonaws.com", sets_owner=False, sets_source=None),
        "codestar-notifications",
        {
            "aws_codestarnotifications_notification_rule": ("target.address",),
            "AWS::CodeStarNotifications::NotificationRule": ("Targets.TargetAddress",),
        },
        has_other_addresses=True,
    ),
    Publisher(
        AwsService("codecommit.amazonaws.com", sets_owner=True),
        "codecommit",
        {
            "aws_codecommit_trigger": ("trigger.destination_arn",),
            "AWS::CodeCommit::Repository": ("Triggers.DestinationArn",),
        },
        has_other_addresses=True,
    ),
    Publisher(
        AwsService("cloudtrail.amazonaws.com", sets_owner=False),
        "cloudtrail",
        {"aws_cloudtrail": ("sns_topic_name",), "AWS::CloudTrail::Trail": ("SnsTopicName",)},
        resource="trail/",
        name=("name", "TrailName"),
    ),
    Publisher(
        AwsService("config.amazonaws.com"),
        "config",
        {"aws_config_delivery_channel": ("sns_topic_arn",), "AWS::Config::DeliveryChannel": ("SnsTopicARN",)},
        first_role="config-recorder",
    ),
    Publisher(
        AwsService("ses.amazonaws.com", sets_owner=True),
        "ses",
        {
            "aws_ses_identity_notification_topic": ("topic_arn",),
            "aws_ses_event_destination": ("sns_destination.topic_arn",),
            "aws_sesv2_configuration_set_event_destination": ("event_destination.sns_destination.topic_arn",),
            "aws_ses_receipt_rule": ("sns_action.topic_arn",),
            "AWS::SES::ConfigurationSetEventDestination": ("EventDestination.SnsDestination.TopicARN",),
            "AWS::SES::ReceiptRule": ("Rule.Actions.SNSAction.TopicArn",),
        },
    ),
    Publisher(AwsService("glacier.amazonaws.com"), "glacier", {"aws_glacier_vault": ("notification.sns_topic",)}),
)


def add_publishers(reader: LinkReader) -> None:
    """Add a link from each resource of the `PUBLISHERS` to each of its topics, unless it is disabled."""
    for publisher in PUBLISHERS:
        for type_, paths in publisher.paths.items():
            for resource in reader.of_type(type_):
                targets = {
                    (field.text, owner.guard): (owner, field)
                    for owner, field in _targets(reader, publisher, resource, paths)
                }
                if targets and reader.field(resource, "Enabled").text != "false":
                    sender = _sender(reader, publisher, resource)
                    for owner, target in targets.values():
                        link = reader.notification(owner, sender, target, *publisher.kinds)
                        _set_publisher_role(reader, publisher, resource, link)


def _targets(
    reader: LinkReader, publisher: Publisher, resource: Resource, paths: tuple[str, ...]
) -> Iterator[tuple[Resource, Field]]:
    for path in paths:
        for owner, field in fields_at(reader, resource, path):
            if not publisher.has_other_addresses or reader.catalogue.kind_in(field.text, publisher.kinds, resource):
                yield owner, field


def _sender(reader: LinkReader, publisher: Publisher, resource: Resource) -> Entity:
    place = reader.catalogue.places.of(resource)
    region = "" if publisher.is_global else place.region
    name = reader.catalogue.expand(_field(reader, resource, publisher.name).text) if publisher.name else ""
    arn = f"arn:aws:{publisher.source}:{region}:{place.account}:{publisher.resource}{name or _UNKNOWN_SOURCE}"
    service_name = publisher.service.principal.split(".")[-3]
    label = resource.name.with_value(f"{service_name}-{resource.name.value}")
    return Entity(
        kind="service",
        label=label,
        address=resource.address,
        name="",
        arn=arn,
        provider=resource.provider,
        service=publisher.service,
    )


def _set_publisher_role(reader: LinkReader, publisher: Publisher, resource: Resource, link: AwsLink) -> None:
    if publisher.role:
        link.role = reader.resolve(_field(reader, resource, publisher.role), resource, "role")
    elif publisher.first_role:
        link.role, link.is_rule_role = Entity("role", resource.name.with_value(publisher.first_role)), True


def _field(reader: LinkReader, resource: Resource, names: tuple[str, str]) -> Field:
    in_terraform, in_template = names
    return Field.of(resource, in_terraform if reader.stack.language == "terraform" else in_template)


def fields_at(
    reader: Reader, owner: Resource, path: str, within: Attributes | None = None
) -> Iterator[tuple[Resource, Field]]:
    """Yield the strings at a dotted path, such as ``DeadLetterConfig.TargetArn``. `Reader.field` reads each name.

    Each string comes with a copy of the owner that exists only when that string applies. If a block on the path is
    unknown, its placeholder is yielded instead.
    """
    name, _, rest = path.partition(".")
    for branch, field in branches_of(owner, reader.field(owner, name, within)):
        if isinstance(field.value, Attributes) and rest:
            yield from fields_at(reader, branch, rest, field.value)
        elif isinstance(field.value, LocatedString) and (not rest or "${" in field.value):
            yield branch, field
