"""A parent template and its nested stacks are one deployment."""

import json

import pytest

from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

TOPIC = """\
Parameters:
  Key: {Type: String, Default: ""}
Conditions:
  HasKey: !Not [!Equals [!Ref Key, ""]]
Resources:
  Topic:
    Type: AWS::SNS::Topic
    Properties:
      KmsMasterKeyId: !If [HasKey, !Ref Key, !Ref AWS::NoValue]
Outputs:
  Arn: {Value: !Ref Topic}
"""
QUEUE = """\
Parameters:
  Source: {Type: String, Default: ""}
  Admitted: {Type: CommaDelimitedList, Default: "arn:aws:sns:eu-west-2:111122223333:other"}
Conditions:
  HasSource: !Not [!Equals [!Ref Source, ""]]
Resources:
  Queue: {Type: AWS::SQS::Queue}
  Subscription:
    Type: AWS::SNS::Subscription
    Condition: HasSource
    Properties: {TopicArn: !Ref Source, Protocol: sqs, Endpoint: !GetAtt Queue.Arn}
  Policy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Queue]
      PolicyDocument:
        Statement:
          - Effect: Allow
            Principal: {Service: sns.amazonaws.com}
            Action: sqs:SendMessage
            Resource: !GetAtt Queue.Arn
            Condition: {ArnEquals: {aws:SourceArn: !Ref Admitted}}
"""
ORDERS, REFUNDS = ({"Fn::GetAtt": [name, "Outputs.Arn"]} for name in ("Orders", "Refunds"))
TEMPLATES = {"stacks/topic.yaml": TOPIC, "stacks/queue.yaml": QUEUE}


def stack(location, **parameters):
    return {"Type": "AWS::CloudFormation::Stack", "Properties": {"TemplateURL": location, "Parameters": parameters}}


def application(location, **parameters):
    return {"Type": "AWS::Serverless::Application", "Properties": {"Location": location, "Parameters": parameters}}


def uploaded(location, **parameters):
    return stack({"Fn::Sub": "https://${Bucket}.s3.amazonaws.com/${Prefix}" + location}, **parameters)


def asset(location, **parameters):
    return stack("https://s3.amazonaws.com/cdk/0a1b.json", **parameters) | {"Metadata": {"aws:asset:path": location}}


def parent(admitted, nest=stack):
    resources = {
        "Orders": nest("stacks/topic.yaml"),
        "Refunds": nest("stacks/topic.yaml"),
        "Ledger": nest("stacks/queue.yaml", Source=ORDERS, Admitted=admitted),
    }
    return {"shop.json": json.dumps({"Resources": resources}, indent=1)}


@pytest.mark.parametrize("nest", [stack, application, uploaded, asset])
def test_parameters_go_in_and_outputs_come_out(nest):
    write(TEMPLATES | parent({"Fn::Join": [",", [REFUNDS, ORDERS]]}, nest))
    assert verdict(check()).startswith("Proved")


def test_two_stacks_of_one_template_have_different_resources():
    write(TEMPLATES | parent(REFUNDS))
    report = check()
    assert codes(report) == ["MOM803 error"]
    assert report.findings[0].file == "stacks/queue.yaml"
    assert dict(report.findings[0].data) == {"source": "topic/Orders-Topic", "target": "queue/Queue"}


@pytest.mark.slow
def test_a_nested_template_is_not_checked_with_its_defaults():
    unconditional = QUEUE.replace("    Condition: HasSource\n", "").replace('Default: ""', "Default: arn:aws:sns:::own")
    write({"stacks/queue.yaml": unconditional})
    assert codes(check()) == ["MOM803 error"]
    write({"stacks/topic.yaml": TOPIC} | parent(ORDERS))
    assert codes(check()) == []


@pytest.mark.slow
@pytest.mark.parametrize("path", ["shop.json", "queue.yaml"])
def test_one_file_stands_for_the_whole_tree(path):
    files = TEMPLATES | parent(REFUNDS)
    write({name.removeprefix("stacks/"): text.replace("stacks/", "") for name, text in files.items()})
    assert codes(check(path)) == ["MOM803 error"]


@pytest.mark.slow
def test_a_url_that_matches_two_templates_is_not_followed():
    write(TEMPLATES | parent(REFUNDS, uploaded) | {"old/stacks/queue.yaml": QUEUE})
    assert {*codes(check())} == {"MOM816 note"}


@pytest.mark.slow
def test_the_asset_manifest_of_cdk_locates_a_template():
    resources = {"Pager": stack("https://s3.amazonaws.com/cdk/0a1b.json", Key="alias/aws/sns")}
    actions = [{"Fn::GetAtt": ["Pager", "Outputs.Arn"]}]
    resources["Backlog"] = {"Type": "AWS::CloudWatch::Alarm", "Properties": {"AlarmActions": actions}}
    manifest = {"files": {"0a1b": {"source": {"path": "topic.yaml"}}}}
    write({"Shop.template.json": json.dumps({"Resources": resources}), "topic.yaml": TOPIC})
    assert codes(check()) == []
    write({"Shop.assets.json": json.dumps(manifest)})
    assert codes(check()) == ["MOM803 error"]


@pytest.mark.slow
def test_templates_that_include_each_other_are_read():
    queue = {"Type": "AWS::SQS::Queue"}
    for name, other in (("a.json", "b.json"), ("b.json", "a.json")):
        write({name: json.dumps({"Resources": {"Queue": queue, "Other": stack(other)}})})
    assert set(codes(check())) == {"MOM816 note"}


@pytest.mark.slow
def test_a_circular_output_is_reported():
    echo = "Parameters: {In: {Type: String}}\n"
    echo += "Resources: {Queue: {Type: AWS::SQS::Queue, Properties: {QueueName: !Ref In}}}\n"
    looped = stack("echo.yaml", In={"Fn::GetAtt": ["Echo", "Outputs.Out"]})
    write({"echo.yaml": echo + "Outputs: {Out: {Value: !Ref In}}\n"})
    write({"shop.json": json.dumps({"Resources": {"Echo": looped}})})
    assert codes(check()) == ["MOM816 note"]


@pytest.mark.slow
def test_an_optional_stack_is_judged_as_if_it_exists():
    resources = json.loads(parent(REFUNDS)["shop.json"])["Resources"]
    resources["Ledger"]["Condition"] = "HasLedger"
    sections = {"Parameters": {"Mode": {"Type": "String"}}, "Resources": resources}
    sections["Conditions"] = {"HasLedger": {"Fn::Equals": [{"Ref": "Mode"}, "full"]}}
    write(TEMPLATES | {"shop.json": json.dumps(sections, indent=9)})
    assert codes(check()) == ["MOM803 error"]
