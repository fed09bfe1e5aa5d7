"""Reads the Terraform and CloudFormation resources of Amazon SNS, SQS and EventBridge into an `AwsStack`.

This module lists the resource types that discovery looks for. Start with `terraform` or `cloudformation`. Both resolve
references through `catalogue` and build links through `links`.

For the modules of terraform-aws-modules, the version decides. A call without an upper version limit counts as the
latest known one. A call of another version, of a commit, or with a range such as ``>= 3, < 6`` is like any other
remote module.
"""

from __future__ import annotations

from momlint.readers.formats.packaging import EXCLUDE, KEY, Adapter, Aws, LinkSignature, Packaging, Terraform, Unread

#: The types in `senders.PUBLISHERS`, which discovery does not import.
_TERRAFORM_PUBLISHERS = (
    "aws_(?:db|dms|redshift)_event_subscription",
    "aws_autoscaling_(?:notification|lifecycle_hook)",
    "aws_backup_vault_notifications",
    "aws_budgets_budget",
    "aws_ce_anomaly_subscription",
    "aws_cloudtrail",
    "aws_codecommit_trigger",
    "aws_codedeploy_deployment_group",
    "aws_codestarnotifications_notification_rule",
    "aws_config_delivery_channel",
    "aws_elasticache_(?:cluster|replication_group)",
    "aws_glacier_vault",
    "aws_ses_(?:identity_notification_topic|event_destination|receipt_rule)",
    "aws_sesv2_configuration_set_event_destination",
)
_CLOUDFORMATION_PUBLISHERS = (
    "AWS::(?:RDS|DMS|Redshift)::EventSubscription",
    "AWS::AutoScaling::(?:AutoScalingGroup|LifecycleHook)",
    "AWS::Backup::BackupVault",
    "AWS::Budgets::Budget",
    "AWS::CE::AnomalySubscription",
    "AWS::CloudTrail::Trail",
    "AWS::CodeCommit::Repository",
    "AWS::CodeDeploy::DeploymentGroup",
    "AWS::CodeStarNotifications::NotificationRule",
    "AWS::Config::DeliveryChannel",
    "AWS::ElastiCache::(?:CacheCluster|ReplicationGroup)",
    "AWS::SES::(?:ConfigurationSetEventDestination|ReceiptRule)",
)
_TYPE = rb"""Type["']?\s*:\s*["']?AWS::"""
_TERRAFORM = Adapter(
    (
        "aws_sns_topic",
        "aws_sns_topic_subscription",
        "aws_sqs_queue",
        "aws_cloudwatch_event_bus",
        "aws_cloudwatch_event_target",
        "aws_s3_bucket_notification",
        "aws_cloudwatch_composite_alarm",
        "aws_cloudwatch_metric_alarm",
        "aws_cloudwatch_log_subscription_filter",
        "aws_lambda_event_source_mapping",
        "aws_lambda_function_event_invoke_config",
        "aws_pipes_pipe",
    ),
    f"{__name__}.terraform:read",
    supporting=(
        *_TERRAFORM_PUBLISHERS,
        "aws_cloudwatch_event_bus_policy",
        "aws_cloudwatch_event_permission",
        "aws_cloudwatch_event_rule",
        "aws_cloudwatch_log_group",
        "aws_eventbridgev2_.*",
        "aws_iam_policy",
        "aws_iam_policy_attachment",
        "aws_iam_role(?:_policy|_policy_attachment|_policy_attachments_exclusive)?",
        "aws_kms_(?:key|key_policy|alias|grant)",
        "aws_lambda_(?:function|alias|permission)",
        "aws_s3_bucket",
        "aws_scheduler_schedule",
        "aws_sns_topic_policy",
        "aws_ssm_parameter",
        "data.aws_(?:ssm_parameter|cloudformation_(?:export|stack))",
        "aws_sqs_queue_(?:policy|redrive_policy)",
        "data.aws_caller_identity",
        "data.aws_iam_policy_document",
        "data.aws_kms_(?:key|alias)",
        "data.aws_(?:sns_topic|sqs_queue|cloudwatch_event_bus|s3_bucket|iam_(?:role|policy)|lambda_(?:function|alias))",
        "data.aws_(?:region|cloudwatch_log_group)",
        "module",
    ),
    modules=tuple(
        f"terraform-aws-modules/{repository}{name}"
        for repository in ("", "terraform-aws-")
        for name in ("sqs", "sns", "eventbridge", "notify-slack")
    ),
    names=("name", "function_name", "bucket"),
    # Keys, policies, and the roles of rules.
    shared=rb'resource\s+"?aws_(?:kms_key|sqs_queue_policy|sns_topic_policy)\b|events\.amazonaws\.com',
)
_CLOUDFORMATION = Adapter(
    (
        "AWS::SNS::Topic",
        "AWS::SNS::Subscription",
        "AWS::SQS::Queue",
        "AWS::Events::EventBus",
        "AWS::Events::Rule",
        "AWS::Pipes::Pipe",
        "AWS::Serverless::Function",
        "AWS::Serverless::StateMachine",
        "AWS::Lambda::Permission",
        "AWS::Lambda::EventInvokeConfig",
        "AWS::Lambda::EventSourceMapping",
        "AWS::Logs::SubscriptionFilter",
        "AWS::CloudWatch::Alarm",
        "AWS::CloudWatch::CompositeAlarm",
    ),
    f"{__name__}.cloudformation:read",
    supporting=(
        *_CLOUDFORMATION_PUBLISHERS,
        "AWS::CloudFormation::(?:CustomResource|Stack|StackSet)",
        "AWS::Events::EventBusPolicy",
        "AWS::EventsV2::.*",
        "AWS::IAM::(?:Role|Policy|RolePolicy|ManagedPolicy)",
        "AWS::KMS::(?:Key|Alias)",
        "AWS::Lambda::(?:Function|Alias|Version)",
        "AWS::Logs::LogGroup",
        "AWS::S3::Bucket",
        "AWS::SNS::Topic(?:Inline)?Policy",
        "AWS::SQS::Queue(?:Inline)?Policy",
        "AWS::SSM::Parameter",
        "AWS::Scheduler::Schedule",
        "AWS::Serverless::(?:Application|Connector)",
        "Custom::.*",
        ".*::MODULE",
    ),
    # Policies, and the keys and the roles of rules that a template publishes.
    shared=rb"(?s)\A(?=.*?" + _TYPE + rb"(?:SQS::Queue|SNS::Topic)(?:Inline)?Policy)"
    rb"|\A(?=.*?" + _TYPE + rb"(?:KMS::Key|IAM::Role))(?=.*?(?:AWS::KMS::Key|events\.amazonaws\.com))"
    rb"(?=.*?(?:\bExport\b|AWS::SSM::Parameter|AWS::KMS::Alias))",
    # A function matters only if it has a link.
    context=rb"AWS::(?:SNS|SQS|Events|Pipes)::|NotificationConfiguration|AlarmActions"
    rb"|DeadLetterQueue|EventInvokeConfig|EventSourceMapping|AWS::Logs::SubscriptionFilter"
    rb"""|Type["']?\s*:\s*["']?(?:SNS|SQS|S3|EventBridgeRule|CloudWatchEvent|CloudWatchLogs|Schedule)\b""",
)
#: Resources without a `Resources` section, which the Serverless Framework or `AWS::Include` inserts into a template.
_FRAGMENT = LinkSignature(
    what="the subscription or rule",
    help="check the whole template, such as the output of `serverless package`" + EXCLUDE,
    kinds=("yaml", "json"),
    keywords=(b"aws::sns::subscription", b"aws::events::rule"),
    pattern=rf"""\bType{KEY}\s*["']?AWS::(?:SNS::Subscription|Events::Rule)\b""",
    context=rf"\A(?![\s\S]*\bResources{KEY})",
)

PACKAGING = Packaging(
    terraform=Terraform(adapters=(_TERRAFORM,), allow_lists=(__name__,)),
    aws=Aws(adapters=(_CLOUDFORMATION,), allow_lists=(__name__,)),
    unread=Unread(signatures=(_FRAGMENT,)),
)
