"""Faults that a region, a choice of keys, a repetition or a generated resource can hide. Each has a control."""

import pytest

from tests.readers.products.aws.sources import ORDERS, grant, permission, resource, results, subscription
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
PROVIDERS = """
provider "aws" { region = "eu-west-1" }
provider "aws" {
  alias  = "us"
  region = "us-east-1"
}
"""
VARIABLES = 'variable "x" {}\nvariable "y" {}\n'
QUEUE_ARN, QUEUE_URL, RULE_ARN = (
    "aws_sqs_queue.inbox.arn",
    "aws_sqs_queue.inbox.id",
    "aws_cloudwatch_event_rule.paid.arn",
)
BUCKET = resource("aws_s3_bucket", "uploads", bucket='"uploads"')
BUCKET_GRANT = grant(QUEUE_URL, "aws_s3_bucket.uploads.arn", service="s3")
RULE_GRANT = grant(QUEUE_URL, RULE_ARN, service="events")
SERVICE = "service: till\nprovider: {name: aws, region: eu-west-1}\n"


def queue(**more):
    return resource("aws_sqs_queue", "inbox", name='"inbox"', **more)


def alarm(**more):
    return resource("aws_cloudwatch_metric_alarm", "load", alarm_actions="[aws_sns_topic.orders.arn]", **more)


def rule(**more):
    pattern = 'jsonencode({ source = ["shop"] })'
    return resource("aws_cloudwatch_event_rule", "paid", name='"paid"', event_pattern=pattern, **more)


def target(arn=QUEUE_ARN, **more):
    return resource("aws_cloudwatch_event_target", "paid", rule="aws_cloudwatch_event_rule.paid.name", arn=arn, **more)


def notification(bucket="aws_s3_bucket.uploads.id", more=""):
    entry = f'queue {{\nqueue_arn = {QUEUE_ARN}\nevents = ["s3:ObjectCreated:*"]\n}}'
    return f'resource "aws_s3_bucket_notification" "uploads" {{\n{more}\nbucket = {bucket}\n{entry}\n}}\n'


def key(service):
    principal = f'{{ Service = "{service}.amazonaws.com" }}'
    statement = f'{{ Effect = "Allow", Principal = {principal}, Action = "kms:*", Resource = "*" }}'
    return resource("aws_kms_key", service, policy=f"jsonencode({{ Statement = [{statement}] }})")


def findings(text, name="main.tf"):
    write({name: text})
    report = check()
    assert verdict(report).startswith("Proved") == (not report.findings)
    return codes(report)


@pytest.mark.parametrize(("provider", "expected"), [("aws", []), ("aws.us", ["MOM808 error"])])
class TestRegions:
    def test_an_alarm_reaches_only_its_own_region(self, provider, expected):
        assert findings(PROVIDERS + ORDERS + alarm(provider=provider)) == expected

    def test_a_bucket_reaches_only_its_own_region(self, provider, expected):
        assert findings(PROVIDERS + BUCKET + queue(provider=provider) + BUCKET_GRANT + notification()) == expected

    def test_a_rule_reaches_only_its_own_region(self, provider, expected):
        assert findings(PROVIDERS + rule() + target() + queue(provider=provider) + RULE_GRANT) == expected

    def test_a_subscription_is_created_in_the_region_of_its_topic(self, provider, expected):
        topic = resource("aws_sns_topic", "orders", name='"orders"', provider=provider)
        assert findings(PROVIDERS + topic + queue() + grant(QUEUE_URL) + subscription(QUEUE_ARN)) == expected


def test_a_subscription_may_deliver_to_another_region():
    function = resource("aws_lambda_function", "worker", function_name='"worker"', provider="aws.us")
    arn = "aws_lambda_function.worker.arn"
    link = subscription(arn, protocol="lambda")
    assert results(PROVIDERS, ORDERS, function, link, permission(arn, provider="aws.us")) == ["admitted"]


@pytest.mark.parametrize(("provider", "expected"), [("aws", "admitted"), ("aws.us", "refused")])
def test_a_target_looks_for_its_rule_in_its_own_region(provider, expected):
    assert results(PROVIDERS, rule(), target(provider=provider), queue(), RULE_GRANT) == [expected]


@pytest.mark.parametrize(("region", "expected"), [("eu-west-1", []), ("us-east-1", ["MOM803 error"])])
@pytest.mark.slow
def test_the_resources_of_a_service_are_in_its_region(region, expected):
    resources = f"""
functions:
  worker: {{handler: app.run}}
resources:
  Resources:
    Orders:
      Type: AWS::SNS::Topic
      Properties:
        TopicName: orders
        Subscription: [{{Protocol: lambda, Endpoint: !GetAtt WorkerLambdaFunction.Arn}}]
    Grant:
      Type: AWS::Lambda::Permission
      Properties:
        FunctionName: !Ref WorkerLambdaFunction
        Action: lambda:InvokeFunction
        Principal: sns.amazonaws.com
        SourceArn: arn:aws:sns:{region}:${{aws:accountId}}:orders
"""
    assert findings(SERVICE + resources, "serverless.yml") == expected


@pytest.mark.parametrize(
    ("choice", "expected"),
    [
        ("var.x ? aws_kms_key.cloudwatch.arn : aws_kms_key.cloudwatch.id", "admitted"),
        ('var.x ? aws_kms_key.s3.arn : "alias/aws/sns"', "refused"),
        ("var.x ? aws_kms_key.cloudwatch.arn : aws_kms_key.s3.arn", "unknown"),
        ("var.x ? aws_kms_key.s3.arn : aws_kms_key.cloudwatch.arn", "unknown"),
        ("var.x ? aws_kms_key.cloudwatch.arn : var.y", "unknown"),
        ('var.x ? (var.y ? aws_kms_key.s3.arn : "alias/aws/sns") : null', "unknown"),
    ],
)
def test_a_choice_of_keys_has_the_verdict_that_they_share(choice, expected):
    topic = resource("aws_sns_topic", "orders", kms_master_key_id=choice)
    assert results(VARIABLES, key("cloudwatch"), key("s3"), topic, alarm()) == [expected]


@pytest.mark.parametrize(("name", "expected"), [("var.y", []), ("var.x", ["MOM817 warning"])])
def test_a_lookup_and_its_name_share_one_notification_configuration(name, expected):
    lookup = resource("aws_s3_bucket", "uploads", block="data", bucket="var.x")
    first = notification("data.aws_s3_bucket.uploads.id") + grant(QUEUE_URL, '"*"', service="s3")
    second = resource("aws_s3_bucket_notification", "events", bucket=name, eventbridge="true")
    assert findings(VARIABLES + lookup + queue() + first + second) == expected


@pytest.mark.parametrize(
    ("repetition", "expected"), [("count = var.x ? 1 : 0", "admitted"), ("for_each = var.x", "unknown")]
)
def test_a_bucket_keeps_one_of_an_unknown_number_of_notification_resources(repetition, expected):
    assert results(VARIABLES, BUCKET, queue(), BUCKET_GRANT, notification(more=repetition)) == [expected]


@pytest.mark.parametrize(("id_", "expected"), [("each.key", "admitted"), ('"inbox"', "unknown")])
def test_a_rule_keeps_one_of_an_unknown_number_of_targets_with_one_id(id_, expected):
    targets = target(for_each="var.x", target_id=id_, input="jsonencode(each.value)")
    assert results(VARIABLES, rule(), targets, queue(), RULE_GRANT) == [expected]


@pytest.mark.parametrize(
    ("account", "expected"),
    [
        ("data.aws_caller_identity.own.account_id", "admitted"),
        ("data.aws_caller_identity.own.arn", "refused"),
        ("aws_sns_topic.orders.arn", "refused"),
    ],
)
def test_an_arn_is_not_an_account(account, expected):
    caller = resource("aws_caller_identity", "own", block="data")
    policy = grant(QUEUE_URL, account).replace("ArnEquals", "StringEquals").replace("SourceArn", "SourceAccount")
    assert results(caller, ORDERS, queue(), subscription(QUEUE_ARN), policy) == [expected]


@pytest.mark.parametrize(("timeout", "expected"), [(30, []), (60, ["MOM808 warning"])])
def test_a_queue_that_sam_generates_has_the_default_visibility_timeout(timeout, expected):
    template = f"""
Transform: AWS::Serverless-2016-10-31
Resources:
  Orders: {{Type: AWS::SNS::Topic}}
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Timeout: {timeout}
      Events:
        Order: {{Type: SNS, Properties: {{Topic: !Ref Orders, SqsSubscription: true}}}}
"""
    assert findings(template, "template.yaml") == expected


@pytest.mark.parametrize(("reference", "is_refused"), [("!GetAtt Inbox.Arn", False), ("!Ref Inbox", True)])
def test_the_queue_event_of_a_service_needs_an_arn(reference, is_refused):
    functions = f"functions:\n  worker: {{handler: app.run, events: [{{sqs: {{arn: {reference}}}}}]}}\n"
    resources = "resources:\n  Resources:\n    Inbox: {Type: AWS::SQS::Queue}\n"
    assert ("MOM808 error" in findings(SERVICE + functions + resources, "serverless.yml")) == is_refused
