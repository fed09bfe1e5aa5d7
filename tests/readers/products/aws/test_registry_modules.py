"""The modules of terraform-aws-modules, whose inputs declare resources, links and grants."""

import pytest

from tests.readers.products.aws.sources import ORDERS, grant, module, permission, resource, results, subscription
from tests.support.repositories import check, codes, run

pytestmark = pytest.mark.usefixtures("repository")
INBOX = resource("aws_sqs_queue", "inbox", name='"inbox"')
TO_MODULE = subscription("module.inbox.queue_arn")


def published(label, name, /, **inputs):
    return module(label, f"terraform-aws-modules/{name}/aws", **inputs)


def statements(source):
    return f"""{{ sns = {{
      actions    = ["sqs:SendMessage"]
      principals = [{{ type = "Service", identifiers = ["sns.amazonaws.com"] }}]
      conditions = [{{ test = "ArnEquals", variable = "aws:SourceArn", values = [{source}] }}]
    }} }}"""


ADMITS = {"create_queue_policy": "true", "queue_policy_statements": statements("aws_sns_topic.orders.arn")}


@pytest.mark.parametrize(
    ("inputs", "expected"),
    [
        (ADMITS, ["admitted"]),
        (ADMITS | {"create_dlq": "true"}, ["admitted", "admitted"]),
        (ADMITS | {"version": '"~> 4.0"'}, ["admitted"]),
        (ADMITS | {"create_queue_policy": "false"}, ["refused"]),
        (ADMITS | {"create_queue_policy": "var.grant"}, ["unknown"]),
        (ADMITS | {"queue_policy_statements": statements('"arn:aws:sns:*:*:returns"')}, ["refused"]),
        (ADMITS | {"queue_policy_statements": "var.statements"}, ["unknown"]),
        (ADMITS | {"kms_master_key_id": '"alias/aws/sqs"'}, ["refused"]),
        (ADMITS | {"fifo_queue": "true"}, ["refused"]),
        ({"version": '"3.5.0"'}, ["unchecked"]),
        ({"version": '">= 3, < 6"'}, ["unchecked"]),
    ],
)
def test_the_queue_module(inputs, expected):
    assert results(ORDERS, published("inbox", "sqs", name='"inbox"', **inputs), TO_MODULE) == expected


@pytest.mark.slow
def test_a_modules_queue_has_its_released_name_and_a_policy_beside_it():
    queue = published("inbox", "sqs", name='"inbox"')
    assert results(ORDERS, queue, TO_MODULE, grant("module.inbox.queue_url")) == ["admitted"]
    assert "\n  The modules of terraform-aws-modules" in run("check", ".", "--verbose")[1]
    assert run("why", ".", "--from", "topic/orders", "--to", "queue/module.inbox.queue_arn")[0] == 0


@pytest.mark.parametrize(("source", "expected"), [("module.orders.topic_arn", "admitted"), ('"other"', "refused")])
def test_the_topic_module_subscribes_a_declared_queue(source, expected):
    subscriptions = '{ inbox = { protocol = "sqs", endpoint = aws_sqs_queue.inbox.arn } }'
    topic = published("orders", "sns", name='"orders"', subscriptions=subscriptions)
    assert results(INBOX, topic, grant("aws_sqs_queue.inbox.id", source)) == [expected]
    assert "MOM816 note" not in codes(check())


def test_unknown_subscriptions_are_a_gap():
    results(INBOX, published("orders", "sns", name='"orders"', subscriptions="var.subscriptions"))
    assert any("`subscriptions`" in finding.message for finding in check().findings)


@pytest.mark.parametrize(("version", "expected"), [("6.1.2", "refused"), ("~> 6.1", "admitted")])
def test_the_default_statement_of_the_topic_module_depends_on_its_version(version, expected):
    notification = """resource "aws_s3_bucket_notification" "uploads" {
      bucket = "uploads"
      topic { topic_arn = module.orders.topic_arn }
    }
    """
    assert results(published("orders", "sns", name='"orders"', version=f'"{version}"'), notification) == [expected]


@pytest.mark.parametrize(("key", "expected"), [('""', "admitted"), ('"alias/aws/sns"', "refused")])
def test_an_alarm_notifies_the_slack_module(key, expected):
    alarm = resource("aws_cloudwatch_metric_alarm", "load", alarm_actions="[module.slack.slack_topic_arn]")
    slack = published("slack", "notify-slack", sns_topic_name='"slack"', sns_topic_kms_key_id=key)
    assert results(ORDERS, slack, alarm) == [expected]


@pytest.mark.parametrize(
    ("triggers", "expected"),
    [
        ('{ orders = { service = "sns", source_arn = aws_sns_topic.orders.arn } }', "admitted"),
        ('{ orders = { principal = "events.amazonaws.com" } }', "refused"),
        ("var.triggers", "unknown"),
    ],
)
def test_the_triggers_of_the_function_module(triggers, expected):
    function = published("worker", "lambda", function_name='"worker"', allowed_triggers=triggers)
    link = subscription("module.worker.lambda_function_arn", protocol="lambda")
    assert results(ORDERS, function, link) == [expected]
    assert results(ORDERS, function, link, permission("module.worker.lambda_function_name")) == ["admitted"]


@pytest.mark.parametrize(("rule", "expected"), [("orders", "admitted"), ("returns", "refused")])
@pytest.mark.parametrize("bus", [{"bus_name": '"shop"'}, {"create_bus": "false"}])
def test_the_rules_of_the_bus_module(bus, rule, expected):
    pattern = '{ event_pattern = jsonencode({ source = ["shop"] }) }'
    rules, targets = (
        f"{{ orders = {pattern}, returns = {pattern} }}",
        "{ orders = [{ arn = aws_sqs_queue.inbox.arn }] }",
    )
    policy = grant("aws_sqs_queue.inbox.id", f'module.bus.eventbridge_rule_arns["{rule}"]', service="events")
    assert results(INBOX, published("bus", "eventbridge", rules=rules, targets=targets, **bus), policy) == [expected]


@pytest.mark.parametrize(
    ("source", "argument", "expected"),
    [
        ("terraform-aws-modules/lambda/aws", "dead_letter_target_arn", "refused"),
        ("terraform-aws-modules/s3-bucket/aws//modules/notification", "queue_arn", "unknown"),
        ("example/grants/aws", "queue", "unknown"),
        ("example/grants/aws", "depends_on", "refused"),
    ],
)
def test_only_a_module_that_may_grant_access_leaves_a_missing_grant_open(source, argument, expected):
    call = module("other", source, **{argument: "[aws_sqs_queue.inbox]"})
    assert results(ORDERS, INBOX, call, subscription("aws_sqs_queue.inbox.arn")) == [expected]


def test_a_root_with_only_modules_is_read():
    subscriptions = '{ inbox = { protocol = "sqs", endpoint = module.inbox.queue_arn } }'
    topic = published("orders", "sns", name='"orders"', subscriptions=subscriptions)
    assert results(topic, published("inbox", "sqs", name='"inbox"')) == ["refused"]


@pytest.mark.slow
def test_the_advice_for_a_modules_queue_uses_its_outputs():
    parts = published("orders", "sns", name='"orders"'), published("inbox", "sqs", name='"inbox"')
    parts += (subscription("module.inbox.queue_arn", "module.orders.topic_arn"),)
    results(*parts)
    assert results(*parts, check().findings[0].help.partition(":\n")[2]) == ["admitted"]
