"""The verdict counts every declared link once, and says why it does not cover the others."""

import json

import pytest

from tests.readers.products.aws.named_resources import TOPIC, queue
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
SOUND = TOPIC + queue("shipping", "shipping")
ASSUMED = "Assumed:\n  Function code"
FOREIGN = '"arn:aws:sqs:eu-west-1:444455556666:partner"'
LAMBDA = "terraform-aws-modules/lambda/aws"
TARGET = (
    'resource "aws_cloudwatch_event_rule" "hourly" {\n  schedule_expression = "rate(1 hour)"\n}\n'
    'resource "aws_cloudwatch_event_target" "hourly" {\n  rule = aws_cloudwatch_event_rule.hourly.name\n  arn = %s\n}\n'
)
SELF_LINK = (
    'resource "aws_sqs_queue" "again" {\n  name = "again"\n}\n'
    'resource "aws_sqs_queue_redrive_policy" "again" {\n  queue_url = aws_sqs_queue.again.id\n'
    "  redrive_policy = jsonencode({deadLetterTargetArn = aws_sqs_queue.again.arn, maxReceiveCount = 3})\n}\n"
)


def subscription(protocol, endpoint):
    return (
        f'resource "aws_sns_topic_subscription" "{protocol}" {{\n  topic_arn = aws_sns_topic.orders.arn\n'
        f'  protocol = "{protocol}"\n  endpoint = {endpoint}\n}}\n'
    )


def module(source, inputs):
    return f'module "extra" {{\n  source = "{source}"\n  {inputs}\n}}\n'


@pytest.mark.parametrize(
    ("more", "status", "covered", "reason"),
    [
        (queue("audit", "audit"), "proved", 2, None),
        (queue("audit", "audit", ""), "failed", 2, None),
        (SELF_LINK, "failed", 2, None),
        (subscription("sqs", FOREIGN), "proved", 1, "external-destination"),
        (TARGET % "var.destination", "proved", 1, "external-destination"),
        (TARGET % "aws_sfn_state_machine.flow.arn", "proved", 1, "unchecked-target-type"),
        (subscription("email", '"ops@example.com"'), "proved", 1, "unchecked-target-type"),
        (queue("audit", "audit", "policy = var.policy"), "incomplete", 1, "unknown-policy"),
    ],
)
def test_every_link_is_counted_once(more, status, covered, reason):
    write({"main.tf": SOUND + more})
    record = json.loads(run("check", "--format", "json")[1])["verdict"]
    coverage = record["coverage"]
    assert (record["status"], coverage["declared"], coverage["covered"]) == (status, 2, covered)
    assert coverage["omitted"] == ({reason: 1} if reason else {})
    text = run("check", "--verbose")[1]
    assert f"{covered} of 2 declared links" in text
    assert ", 2 links" in text
    assert ASSUMED in text
    assert [link.get("omission") for link in inspect()[0]["links"]].count(reason) == (1 if reason else 2)


@pytest.mark.slow
def test_each_report_has_the_counts_of_all_deployments():
    write({"shop/main.tf": SOUND, "partner/main.tf": TOPIC + subscription("sqs", FOREIGN)})
    expected = {"declared": 2, "covered": 1, "omitted": {"external-destination": 1}}
    (log,) = json.loads(run("check", "--format", "sarif")[1])["runs"]
    assert log["properties"]["verdict"]["coverage"] == expected | {"internal": 1, "internal_covered": 1}
    assert "1 of 2 declared links" in run("check", "--format", "markdown")[1]
    assert "not covered: external destination" in run("inspect")[1]


def test_a_run_that_covers_no_link_is_not_proved():
    write({"aws/main.tf": TOPIC + subscription("sqs", FOREIGN)})
    assert check().verdict.status == "nothing-to-prove"
    entry = "'#': {publishers: [topic/orders], subscribers: ['queue/*']}"
    write({"topology.yaml": f"momlint: 1\ndeployment: aws\ntopics:\n  {entry}\n"})
    assert check().verdict.status == "not-proved"


def test_a_proof_about_brokers_says_that_it_covers_no_declared_link():
    write({"aws/main.tf": TOPIC + subscription("sqs", FOREIGN), "a.conf": mosquitto("b:1883"), "b.conf": mosquitto()})
    assert verdict(check()).startswith("Proved: no message loops")
    assert "Covered: 0 of 1 declared link." in run("check")[1]


@pytest.mark.parametrize(
    ("call", "is_gap"),
    [
        (module("./vendor/alerts", ""), True),
        (module("example/subscriber/aws", "topic = aws_sns_topic.orders.arn"), True),
        (module("example/worker/aws", "sources = [{arn = aws_sqs_queue.shipping.arn}]"), True),
        (module(LAMBDA, "dead_letter_target_arn = aws_sqs_queue.shipping.arn"), True),
        (module(LAMBDA, "event_source_mapping = {a = {event_source_arn = aws_sqs_queue.shipping.arn}}"), False),
        (module("example/network/aws", 'name = "shop"'), False),
        (module("example/alarms/aws", "queue = aws_sqs_queue.shipping.name"), False),
        (module("example/iam-role/aws", "arns = [aws_sqs_queue.shipping.arn]"), False),
        (module("example/worker/aws", "environment_variables = {TOPIC = aws_sns_topic.orders.arn}"), False),
    ],
)
def test_an_unread_module_is_a_gap_if_it_may_declare_links(call, is_gap):
    write({"main.tf": SOUND + call})
    assert check().verdict.status == ("incomplete" if is_gap else "proved")


def test_an_unread_module_hides_no_fault():
    refusal = 'kms_master_key_id = "alias/aws/sqs"'
    write({"main.tf": TOPIC + queue("audit", "audit", refusal) + module("./vendor/alerts", "")})
    assert set(codes(check())) == {"MOM803 error", "MOM816 note"}


@pytest.mark.parametrize(
    ("url", "parameters", "expected"),
    [
        ("https://shop.s3.amazonaws.com/vendor/alerts/main.yaml", "{}", "submodule `vendor/alerts`"),
        ("./missing.yaml", "{}", "its source is missing"),
        ("https://shop.s3.amazonaws.com/pager.yaml", "{Topic: !Ref Orders}", "it receives a topic"),
        ("https://shop.s3.amazonaws.com/network.yaml", "{Name: shop}", ""),
    ],
)
def test_an_unread_nested_stack_is_a_gap_if_it_may_declare_links(url, parameters, expected):
    stack = f"{{Type: AWS::CloudFormation::Stack, Properties: {{TemplateURL: '{url}', Parameters: {parameters}}}}}"
    template = f"Resources:\n  Orders: {{Type: AWS::SNS::Topic}}\n  Nested: {stack}\n"
    write({"shop.yaml": template, ".gitmodules": '[submodule "alerts"]\n\tpath = vendor/alerts\n'})
    assert [expected in finding.message for finding in check().findings] == ([True] if expected else [])


@pytest.mark.parametrize(
    ("path", "files", "expected"),
    [("template", {}, ["MOM816 note"]), ("template", {"template/LICENSE": "MIT"}, []), ("vendor/fmt", {}, [])],
)
def test_an_absent_submodule_of_templates_is_a_gap(path, files, expected):
    write({"shop.yaml": "Resources:\n  Orders: {Type: AWS::SNS::Topic}\n", **files})
    write({".gitmodules": f'[submodule "other"]\n\tpath = {path}\n'})
    assert codes(check()) == expected


def test_the_text_shows_one_note_for_one_cause():
    topic = 'resource "aws_sns_topic" "alerts" {\n  kms_master_key_id = var.key\n}\n'
    alarms = (
        'resource "aws_cloudwatch_metric_alarm" "a" {\n  count = 3\n  alarm_actions = [aws_sns_topic.alerts.arn]\n}\n'
    )
    write({"main.tf": topic + alarms})
    output = run("check")[1]
    assert (len(check().findings), output.count("note[MOM816]")) == (1, 1)
    assert "the same cause affects 3 instances" in output


def test_the_text_packs_the_notes_of_separate_links_with_one_cause():
    topic = 'resource "aws_sns_topic" "alerts" {\n  kms_master_key_id = var.key\n}\n'
    alarm = 'resource "aws_cloudwatch_metric_alarm" "{}" {{\n  alarm_actions = [aws_sns_topic.alerts.arn]\n}}\n'
    write({"main.tf": topic + "".join(map(alarm.format, "abc"))})
    output = run("check")[1]
    assert (len(check().findings), output.count("note[MOM816]")) == (3, 1)
    assert "affects: 2 more links, because of main.tf:2" in output
