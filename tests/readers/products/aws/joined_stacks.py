"""Writes modules and templates that each hold one end of a link."""

import json

REFUSED, MANAGED = ["MOM803 error"], "alias/aws/sns"


def template(resources, **sections):
    return json.dumps({**sections, "Resources": resources}, indent=1)


def resource(type_, **properties):
    return {"Type": f"AWS::{type_}", "Properties": {name: value for name, value in properties.items() if value}}


def topic_template(key=MANAGED, export="shop-pager", name=None):
    resources = {
        "Pager": resource("SNS::Topic", KmsMasterKeyId=key, TopicName=name),
        "Published": resource("SSM::Parameter", Name={"Fn::Sub": "/shop/${Stage}/pager"}, Value={"Ref": "Pager"}),
    }
    output = {"Value": {"Ref": "Pager"}, "Export": {"Name": {"Fn::Sub": export}}}
    return template(resources, Outputs={"PagerArn": output}, Parameters={"Stage": {"Type": "String"}})


def topic_module(key=MANAGED, name="shop-pager", state="core/terraform.tfstate"):
    return f"""\
terraform {{
  backend "s3" {{
    bucket = "shop-state"
    key    = "{state}"
  }}
}}
resource "aws_sns_topic" "pager" {{
  name              = "{name}"
  kms_master_key_id = {json.dumps(key)}
}}
resource "aws_ssm_parameter" "pager" {{
  name  = "/shop/${{var.stage}}/pager"
  value = aws_sns_topic.pager.arn
}}
output "topics" {{
  value = {{ pager = aws_sns_topic.pager }}
}}
"""


def alarm_template(action, **parameters):
    resources = {"Work": resource("SQS::Queue"), "Errors": resource("CloudWatch::Alarm", AlarmActions=[action])}
    return template(resources, Parameters={"Env": {"Type": "String"}, **parameters})


def alarm_module(action, lookup=""):
    return f"""\
{lookup}
variable "pager" {{}}
resource "aws_sqs_queue" "work" {{}}
resource "aws_cloudwatch_metric_alarm" "errors" {{
  alarm_actions = [{action}]
}}
"""


def looked_up(type_, attribute, **arguments):
    body = "".join(f"  {name} = {json.dumps(value)}\n" for name, value in arguments.items())
    return alarm_module(f"data.{type_}.found.{attribute}", f'data "{type_}" "found" {{\n{body}}}')


IMPORT = alarm_template({"Fn::ImportValue": "shop-pager"})
BY_NAME = looked_up("aws_sns_topic", "arn", name="shop-pager")
PROVIDERS = {
    "template": lambda key: {"core/template.json": topic_template(key, name="shop-pager")},
    "module": lambda key: {"core/main.tf": topic_module(key)},
}


def consumer(text, folder="service"):
    return {f"{folder}/template.json" if text.startswith("{") else f"{folder}/main.tf": text}


def subscriber(source):
    """Return a template whose own topic has the same logical id as the one that it imports."""
    statement = {"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}
    statement["Condition"] = {"ArnEquals": {"aws:SourceArn": source}}
    subscription = {"TopicArn": {"Fn::ImportValue": "shop-pager"}, "Endpoint": {"Fn::GetAtt": ["Work", "Arn"]}}
    resources = {
        "Pager": resource("SNS::Topic"),
        "Work": resource("SQS::Queue"),
        "Subscription": resource("SNS::Subscription", Protocol="sqs", **subscription),
        "Policy": resource("SQS::QueuePolicy", Queues=[{"Ref": "Work"}], PolicyDocument={"Statement": [statement]}),
    }
    return template(resources)
