"""A link in a template is judged under each value of the unknown conditions that it can exist with."""

import pytest

from tests.support.repositories import check, write

pytestmark = [pytest.mark.usefixtures("repository")]

START = """
Parameters: {Stage: {Type: String}, Size: {Type: String}}
Conditions:
  Live: !Equals [!Ref Stage, live]
  Test: !Equals [!Ref Stage, test]
  NotLive: !Not [!Condition Live]
  Large: !Equals [large, !Ref Size]
  LargeLive: !And [!Condition Live, !Condition Large]
Resources:
  Loans: {Type: AWS::SNS::Topic}
  Open: {Type: AWS::SQS::Queue}
  Shut: {Type: AWS::SQS::Queue}
  Other: {Type: AWS::SQS::Queue}
  Worker: {Type: AWS::Lambda::Function}
"""
OPEN, SHUT, OTHER, NONE = "!GetAtt Open.Arn", "!GetAtt Shut.Arn", "!GetAtt Other.Arn", "!Ref AWS::NoValue"
ALLOW = "{Effect: Allow, Principal: {Service: [sns.amazonaws.com, events.amazonaws.com]}, Action: '*', Resource: '*'}"
UNRELATED = "{Effect: Allow, Principal: {Service: s3.amazonaws.com}, Action: '*', Resource: '*'}"


def resource(name, type_, properties, condition=""):
    stated = f"Condition: {condition}, " if condition else ""
    return f"  {name}: {{Type: {type_}, {stated}Properties: {{{properties}}}}}\n"


def policy(statements=ALLOW, condition=""):
    properties = f"Queues: [!Ref Open], PolicyDocument: {{Statement: [{statements}]}}"
    return resource("Policy", "AWS::SQS::QueuePolicy", properties, condition)


def subscription(endpoint=OPEN, condition=""):
    properties = f"TopicArn: !Ref Loans, Protocol: sqs, Endpoint: {endpoint}"
    return resource("Subscription", "AWS::SNS::Subscription", properties, condition)


def rule(targets):
    return resource("Rule", "AWS::Events::Rule", f"EventPattern: {{source: [a]}}, Targets: {targets}")


def codes_of(resources):
    write({"template.yaml": START + resources})
    return sorted({finding.code for finding in check().findings})


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        (subscription(f"!If [Live, {OPEN}, {SHUT}]", "Live") + policy(), []),
        (subscription(f"!If [Live, {SHUT}, {OPEN}]", "Live") + policy(), ["MOM803"]),
        (subscription(f"!If [Live, {SHUT}, {OPEN}]", "NotLive") + policy(), []),
        (subscription(f"!If [Live, {SHUT}, {OPEN}]", "Test") + policy(), []),
        (subscription(f"!If [Live, {OPEN}, {SHUT}]", "LargeLive") + policy(), []),
        (subscription(f"!If [Live, {OTHER}, {SHUT}]") + policy(), ["MOM803"]),
        (subscription(condition="LargeLive") + policy(condition="Live"), []),
        (subscription(condition="Live") + policy(condition="LargeLive"), ["MOM816"]),
        (subscription(condition="Live") + policy(f"{UNRELATED}, !If [Live, {ALLOW}, {NONE}]"), []),
        (subscription() + policy(f"{UNRELATED}, !If [Live, {ALLOW}, {NONE}]"), ["MOM816"]),
        (subscription() + policy(f"{ALLOW}, !If [Live, {UNRELATED}, {NONE}]"), []),
        (subscription() + policy(f"!If [Live, {UNRELATED}, {UNRELATED.replace('s3', 'ses')}]"), ["MOM803"]),
        (rule(f"[!If [Live, {{Id: a, Arn: {OPEN}}}, {NONE}]]") + policy(), []),
        (rule(f"[!If [Live, {{Id: a, Arn: {SHUT}}}, {NONE}]]"), ["MOM803"]),
        (rule(f"!If [Live, [{{Id: a, Arn: {OPEN}}}], []]") + policy(condition="Live"), []),
        (rule(f"[{{Id: a, Arn: !If [Live, {SHUT}, {OTHER}]}}]"), ["MOM803"]),
        (
            rule(f"[{{Id: a, Arn: {OPEN}, DeadLetterConfig: !If [Live, {{Arn: {SHUT}}}, {NONE}]}}]") + policy(),
            ["MOM811"],
        ),
    ],
)
def test_a_link_is_judged_in_each_branch(resources, expected):
    assert codes_of(resources) == expected


POLLS = f"Events: {{Due: {{Type: SQS, Properties: {{Queue: {OPEN}}}}}}}"
SEALED = resource("Sealed", "AWS::SQS::Queue", "KmsMasterKeyId: alias/aws/sqs")
SEALED_EVENT = (
    "{Type: SNS, Properties: {Topic: !Ref Loans, "
    "SqsSubscription: {QueueArn: !GetAtt Sealed.Arn, QueueUrl: !Ref Sealed}}}"
)
DENY = "{Statement: [{Effect: Deny, Action: '*', Resource: '*'}]}"


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        (f"{POLLS}, Policies: [!If [Live, {{S3ReadPolicy: {{BucketName: b}}}}, {NONE}]]", []),
        (f"{POLLS}, Policies: [!If [Live, AmazonS3ReadOnlyAccess, {NONE}]]", []),
        (f"DeadLetterQueue: {{Type: SQS, TargetArn: {OPEN}}}, Policies: [!If [Live, {DENY}, {NONE}]]", ["MOM816"]),
        (f"DeadLetterQueue: !If [Live, {{Type: SQS, TargetArn: {OPEN}}}, {NONE}]", []),
        (f"DeadLetterQueue: {{Type: SQS, TargetArn: !If [Live, {OPEN}, {SHUT}]}}", []),
        (f"Events: {{Due: {{Type: SQS, Properties: {{Queue: !If [Live, {OPEN}, {SHUT}]}}}}}}", []),
        ("Events: {Due: {Type: SNS, Properties: {Topic: !If [Live, !Ref Loans, !ImportValue loans]}}}", []),
        (f"Events: {{Due: !If [Live, {SEALED_EVENT}, {NONE}]}}", ["MOM803"]),
        (f"Events: !If [Live, {{Due: {SEALED_EVENT}}}, {NONE}]", ["MOM803"]),
    ],
)
def test_a_sam_function_is_judged_in_each_branch(properties, expected):
    assert codes_of(SEALED + resource("Reminder", "AWS::Serverless::Function", properties)) == expected
