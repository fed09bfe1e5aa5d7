"""A SAM template gives the same links and findings as its expansion by AWS's own translator."""

import json

import pytest
import yaml

from tests.support.repositories import check, codes, inspect, run, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]
OTHERS = """
Loans: {Type: AWS::SNS::Topic}
Library: {Type: AWS::Events::EventBus, Properties: {Name: library}}
Covers: {Type: AWS::S3::Bucket}
Open: {Type: AWS::SQS::Queue}
Sealed: {Type: AWS::SQS::Queue, Properties: {KmsMasterKeyId: alias/aws/sqs}}
"""
PATTERN, TOPIC = "Pattern: {detail-type: [Overdue]}", "Topic: {Ref: Loans}"
OPEN, SEALED = (f"QueueArn: {{Fn::GetAtt: [{name}, Arn]}}, QueueUrl: {{Ref: {name}}}" for name in ("Open", "Sealed"))
#: The events of a function, and their findings.
EVENTS = [
    ([f"SNS {TOPIC}, FilterPolicy: {{shelf: [a]}}", "S3 Bucket: {Ref: Covers}, Events: s3:ObjectCreated:*"], []),
    ([f"SNS {TOPIC}, FilterPolicy: {{shelf: [b]}}, FilterPolicyScope: MessageBody, SqsSubscription: true"], []),
    ([f"SNS {TOPIC}, SqsSubscription: {{{OPEN}}}", "SQS Queue: {Fn::GetAtt: [Sealed, Arn]}"], []),
    ([f"SNS {TOPIC}, SqsSubscription: {{{SEALED}}}"], ["MOM803 error"]),
    ([f"SNS {TOPIC}, RedrivePolicy: {{deadLetterTargetArn: {{Fn::GetAtt: [Open, Arn]}}}}"], ["MOM811 warning"]),
    ([f"EventBridgeRule {PATTERN}, EventBusName: {{Ref: Library}}", f"CloudWatchEvent {PATTERN}, Input: '1'"], []),
    ([f"EventBridgeRule {PATTERN}, DeadLetterConfig: {{Type: SQS}}"], []),
    ([f"EventBridgeRule {PATTERN}, DeadLetterConfig: {{Type: SQS, QueueLogicalId: Failed}}"], []),
    ([f"EventBridgeRule {PATTERN}, DeadLetterConfig: {{Arn: {{Fn::GetAtt: [Open, Arn]}}}}"], ["MOM811 warning"]),
    (["EventBridgeRule Pattern: {source: [aws.s3]}, EventBusName: {Ref: Library}"], ["MOM805 warning"]),
    ([f"EventBridgeRule {PATTERN}, State: DISABLED", "Schedule Schedule: rate(1 day), Enabled: false"], []),
    (["Schedule Schedule: rate(1 day), DeadLetterConfig: {Type: SQS}"], []),
]


@pytest.mark.parametrize(("events", "expected"), EVENTS)
def test_the_expansion_agrees_with_the_translator(translate, events, expected):
    stated = {
        f"Event{number}": {"Type": type_, "Properties": yaml.safe_load(f"{{{properties}}}")}
        for number, (type_, _, properties) in enumerate(event.partition(" ") for event in events)
    }
    code = {"Runtime": "python3.13", "Handler": "index.handler", "InlineCode": "pass"}
    function = {"Type": "AWS::Serverless::Function", "Properties": {**code, "Events": stated}}
    template = {
        "Transform": "AWS::Serverless-2016-10-31",
        "Resources": {**yaml.safe_load(OTHERS), "Reminder": function},
    }
    links = {}
    for folder, content in (("sam", template), ("expanded", translate(template))):
        write({"template.json": json.dumps(content, indent=1)}, folder)
        assert codes(check(folder)) == expected
        links[folder] = sorted((link["from"], link["to"]) for link in inspect(folder)[0]["links"])
    assert links["sam"] == links["expanded"]
    assert run("diff", "sam", "expanded") == (0, "No delivery changes in 1 deployment.\n")
