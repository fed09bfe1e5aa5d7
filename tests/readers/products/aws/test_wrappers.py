"""A filter reads a message through the wrappers that AWS has added on its way."""

import json

import pytest

from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("repository")
ARRIVES, STOPS, UNKNOWN = 0, 1, 3
OPEN = 'jsonencode({ Statement = [{ Effect = "Allow", Principal = "*", Action = "*", Resource = "*" }] })'
POLLED = f"""
variable "raw" {{}}
resource "aws_sns_topic" "in" {{}}
resource "aws_sqs_queue" "buffer" {{ policy = {OPEN} }}
resource "aws_sqs_queue" "failed" {{}}
resource "aws_lambda_function" "out" {{
  function_name = "out"
  dead_letter_config {{ target_arn = aws_sqs_queue.failed.arn }}
}}
resource "aws_sns_topic_subscription" "s" {{
  topic_arn            = aws_sns_topic.in.arn
  protocol             = "sqs"
  endpoint             = aws_sqs_queue.buffer.arn
  raw_message_delivery = RAW
}}
resource "aws_lambda_event_source_mapping" "m" {{
  event_source_arn = aws_sqs_queue.buffer.arn
  function_name    = aws_lambda_function.out.arn
  filter_criteria {{
    filter {{ pattern = jsonencode(PATTERN) }}
  }}
}}
"""
INVOKED = f"""
resource "aws_iam_role" "in" {{ assume_role_policy = {OPEN} }}
resource "aws_iam_role_policy" "in" {{
  role   = aws_iam_role.in.id
  policy = jsonencode({{ Statement = [{{ Effect = "Allow", Action = "events:PutEvents", Resource = "*" }}] }})
}}
resource "aws_lambda_function" "in" {{
  function_name = "in"
  role          = aws_iam_role.in.arn
}}
resource "aws_cloudwatch_event_bus" "results" {{ name = "results" }}
resource "aws_sqs_queue" "out" {{ policy = {OPEN} }}
resource "aws_lambda_function_event_invoke_config" "c" {{
  function_name = aws_lambda_function.in.function_name
  destination_config {{
    on_success {{ destination = aws_cloudwatch_event_bus.results.arn }}
  }}
}}
resource "aws_cloudwatch_event_rule" "r" {{
  event_bus_name = aws_cloudwatch_event_bus.results.name
  event_pattern  = jsonencode(PATTERN)
}}
resource "aws_cloudwatch_event_target" "t" {{
  rule           = aws_cloudwatch_event_rule.r.name
  event_bus_name = aws_cloudwatch_event_bus.results.name
  arn            = aws_sqs_queue.out.arn
}}
"""
SALE = {"kind": "sale"}
PUBLISHED = {"Message": json.dumps(SALE), "MessageAttributes": {"shop": "york", "tags": ["new"]}}


def traced(module, pattern, message, source, goal):
    write({"main.tf": module.replace("PATTERN", json.dumps(pattern)), "m.json": json.dumps(message)})
    return run("trace", ".", "--from", source, "--to", goal, "--message", "m.json")[0]


def listed(name, value):
    return {"body": {"MessageAttributes": {name: {"Value": [value]}}}}


@pytest.mark.parametrize(
    ("raw", "pattern", "message", "expected"),
    [
        ("false", {"body": {"kind": ["sale"]}}, SALE, STOPS),
        ("true", {"body": {"kind": ["sale"]}}, SALE, ARRIVES),
        ("true", {"body": {"kind": ["refund"]}}, SALE, STOPS),
        ("var.raw", {"body": {"kind": ["sale"]}}, SALE, UNKNOWN),
        ("false", {"body": {"Message": {"kind": ["sale"]}}}, SALE, STOPS),
        ("false", {"body": {"Type": ["Notification"]}}, SALE, ARRIVES),
        ("true", {"body": {"Type": ["Notification"]}}, SALE, STOPS),
        ("false", {"body": {"Subject": ["sale"]}}, SALE, UNKNOWN),
        ("false", listed("shop", "york"), {"MessageAttributes": {"shop": "york"}}, ARRIVES),
        ("false", listed("shop", "hull"), PUBLISHED, STOPS),
        ("false", listed("tags", "new"), PUBLISHED, UNKNOWN),
        ("true", {"body": {"kind": ["sale"]}, "awsRegion": ["eu-west-2"]}, SALE, UNKNOWN),
        ("true", {"body": {"kind": ["refund"]}, "awsRegion": ["eu-west-2"]}, SALE, STOPS),
    ],
)
def test_a_poller_reads_what_the_subscription_wrote(raw, pattern, message, expected):
    assert traced(POLLED.replace("RAW", raw), pattern, message, "topic/in", "function/out") == expected


@pytest.mark.slow
def test_a_polled_message_takes_no_link_of_its_function():
    module, pattern = POLLED.replace("RAW", "true"), {"body": {"kind": ["sale"]}}
    assert traced(module, pattern, SALE, "topic/in", "queue/failed") == STOPS
    assert traced(module, pattern, SALE, "function/out", "queue/failed") != STOPS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        ({"source": ["lambda"], "detail": {"requestPayload": {"kind": ["sale"]}}}, ARRIVES),
        ({"detail": {"requestPayload": {"kind": ["refund"]}}}, STOPS),
        ({"detail": {"kind": ["sale"]}}, STOPS),
        ({"detail-type": ["Lambda Function Invocation Result - Failure"]}, STOPS),
        ({"detail": {"responsePayload": {"kind": ["sale"]}}}, UNKNOWN),
    ],
)
def test_a_destination_gets_the_invocation_record(pattern, expected):
    assert traced(INVOKED, pattern, SALE, "function/in", "queue/out") == expected
