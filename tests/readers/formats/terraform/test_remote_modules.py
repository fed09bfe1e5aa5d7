"""Faults beside a remote module or a generated provider."""

import pytest

from tests.support.repositories import check, codes, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

RULE = """provider "aws" {}
resource "KIND" "outages" { name = "outages" }
resource "aws_cloudwatch_event_rule" "stopped" { event_pattern = jsonencode({ source = ["aws.ec2"] }) }
resource "aws_cloudwatch_event_target" "stopped" {
  rule = aws_cloudwatch_event_rule.stopped.name
  arn  = KIND.outages.arn
}
module "chat" {
  source = "git::https://git.example/chat.git"
  arns   = [KIND.outages.arn]
  MORE
}
"""
TWO_TOPICS = """resource "aws_sns_topic" "home" { name = "sirens" }
resource "aws_sns_topic" "far" {
  provider = aws.far
  name     = "sirens"
}
resource "aws_lambda_function" "caller" { function_name = "caller" }
resource "aws_sns_topic_subscription" "far" {
  provider  = aws.far
  topic_arn = aws_sns_topic.far.arn
  protocol  = "lambda"
  endpoint  = aws_lambda_function.caller.arn
}
resource "aws_lambda_permission" "sirens" {
  action        = "lambda:InvokeFunction"
  function_name = aws_lambda_function.caller.function_name
  principal     = "sns.amazonaws.com"
  source_arn    = aws_sns_topic.ADMITTED.arn
}
"""
GENERATE = """locals { far = "us-west-2" }
generate "providers" {
  path     = "providers.tf"
  contents = <<-EOF
    provider "aws" { region = "eu-north-1" }
    provider "aws" {
      alias  = "far"
      region = "${local.far}"
    }
  EOF
}
"""
BINDING = """provider "rabbitmq" { endpoint = "https://mq.example" }
module "more" { source = "git::https://git.example/queues.git" }
resource "rabbitmq_queue" "invoices" {
  name = "invoices"
  settings { durable = true }
}
resource "rabbitmq_binding" "invoices" {
  source           = "amq.topic"
  vhost            = "/"
  destination      = "QUEUE"
  destination_type = "queue"
}
"""


def faults():
    return [finding for finding in check().findings if finding.severity != "note"]


@pytest.mark.parametrize("kind", ["aws_sns_topic", "aws_sqs_queue", "aws_lambda_function"])
def test_a_missing_grant_names_the_module_that_receives_the_destination(kind):
    write({"main.tf": RULE.replace("KIND", kind).replace("MORE", 'channel = "on-call"')})
    (finding,) = faults()
    assert (finding.code, finding.severity) == ("MOM803", "warning")
    assert finding.help.startswith("unless `module.chat` gives the grant")


@pytest.mark.parametrize(
    "sign", ['services = ["events.amazonaws.com"]', "rule = aws_cloudwatch_event_rule.stopped.arn", "add_policy = true"]
)
def test_a_module_that_probably_gives_the_grant_is_only_a_gap(sign):
    write({"main.tf": RULE.replace("KIND", "aws_sns_topic").replace("MORE", sign)})
    assert set(codes(check())) == {"MOM816 note"}


@pytest.mark.parametrize(
    ("shared", "admitted", "expected"),
    [
        (GENERATE, "home", ["MOM803 error"]),
        (GENERATE.replace("\n", "\r\n"), "home", ["MOM803 error"]),
        (GENERATE, "far", []),
        ("", "home", ["MOM816 note"]),
        ("", "far", []),
    ],
    ids=["other region", "CRLF", "admitted", "unknown region", "admitted in unknown region"],
)
def test_generated_providers_place_the_resources(shared, admitted, expected):
    unit = 'terraform { source = "../sirens" }\ninclude { path = find_in_parent_folders("root.hcl") }\n'
    write({"root.hcl": shared, "live/terragrunt.hcl": unit, "sirens/main.tf": TWO_TOPICS.replace("ADMITTED", admitted)})
    assert codes(check()) == expected


@pytest.mark.parametrize(("queue", "doubts"), [("invocies", ["input that was not read declares it"]), ("refunds", [])])
def test_a_remote_module_hides_no_misspelt_binding(queue, doubts):
    write({"main.tf": BINDING.replace("QUEUE", queue)})
    assert [finding.help.partition("unless ")[2] for finding in faults()] == doubts
