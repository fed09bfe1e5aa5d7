"""A service of the Serverless Framework gives the links and grants that the framework's version 3 generates."""

import json

import pytest
import yaml

from tests.support.repositories import check, codes, inspect, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
slow = pytest.mark.slow
START = "service: till\nprovider:\n  name: aws\n  region: eu-west-2\n"
FUNCTION = "function/RefundLambdaFunction"
QUEUE = "Failed: {Type: AWS::SQS::Queue, Properties: {QueueName: failed}}"
SEALED = "Failed: {Type: AWS::SQS::Queue, Properties: {KmsMasterKeyId: alias/aws/sqs}}"
PATTERN = "pattern: {source: [shop]}"


def service(*events, resources=(), settings="", more=""):
    text = f"{START}{more}\nfunctions:\n  refund:\n    handler: main.refund\n    {settings}\n    events:\n"
    text += "".join(f"      - {event}\n" for event in events)
    if resources:
        text += "resources:\n  Resources:\n" + "".join(f"    {resource}\n" for resource in resources)
    return {"serverless.yml": text}


def links(*arguments):
    deployments = inspect(".", *arguments)
    return sorted((link["from"], link["to"]) for deployment in deployments for link in deployment["links"])


@pytest.mark.slow
def test_a_subscription_is_counted_beside_the_links_of_other_deployments():
    write(service("sns: {topicName: orders, filterPolicy: {kind: [refund]}}"), "app")
    redrive = "RedrivePolicy: {deadLetterTargetArn: !GetAtt Failed.Arn}"
    write({"queues.yaml": f"Resources:\n  {QUEUE}\n  Work: {{Type: AWS::SQS::Queue, Properties: {{{redrive}}}}}\n"})
    assert links() == [("queue/Work", "queue/Failed"), ("topic/SNSTopicOrders", FUNCTION)]
    assert verdict(check()).startswith("Proved")


@slow
@pytest.mark.parametrize(
    ("event", "source"),
    [
        ("sns: order-events", "topic/SNSTopicOrderevents"),
        ("sns: arn:aws:sns:eu-west-2:111122223333:orders", "topic/orders"),
        ("sns: {arn: !ImportValue orders, topicName: orders}", "topic/orders"),
        ("sns: ${env:TOPIC}", "topic/env.TOPIC"),
        ("sqs: {arn: !GetAtt Failed.Arn, filterPatterns: [{body: {kind: [a]}}]}", "queue/Failed"),
        ("sqs: arn:aws:sqs:eu-west-2:${aws:accountId}:failed", "queue/Failed"),
        ("sqs: ${env:SOURCE}", "queue/env.SOURCE"),
        (f"eventBridge: {{{PATTERN}}}", "bus/default"),
        (f"eventBridge: {{{PATTERN}, eventBus: shop-bus}}", "bus/ShopDashbusEventBridgeEventBus"),
        ("cloudwatchEvent: {event: {source: [aws.ec2]}, input: {a: 1}}", "bus/default"),
        ("schedule: rate(1 day)", "rule/RefundEventsRuleSchedule1"),
        ("s3: learning-photos", "bucket/S3BucketLearningphotos"),
        ("s3: {bucket: learning-photos, existing: true}", "bucket/learning-photos"),
        ("s3: {bucket: '${env:BUCKET}', existing: true}", "bucket/env.BUCKET"),
    ],
)
def test_an_event_brings_its_permission(event, source):
    write(service(event, resources=[QUEUE]))
    assert links() == [(source, FUNCTION)]
    assert codes(check()) == []


@slow
@pytest.mark.parametrize(
    ("event", "resources", "expected"),
    [
        ("sns: {topicName: a, redrivePolicy: {deadLetterTargetRef: Failed}}", [QUEUE], []),
        ("sns: {topicName: a, redrivePolicy: {deadLetterTargetRef: Failed}}", [SEALED], ["MOM811"]),
        (f"eventBridge: {{{PATTERN}, deadLetterQueueArn: !GetAtt Failed.Arn}}", [QUEUE], ["MOM811"]),
        ("eventBridge: {eventBus: shop, pattern: {source: [aws.s3]}}", [], ["MOM805"]),
        ("eventBridge: {eventBus: shop, pattern: {source: [aws.s3]}, enabled: false}", [], []),
        ("sns: {topicName: a, filterPolicy: {kind: [{numeric: [x]}]}}", [], ["MOM813", "MOM816"]),
        ("sns: {topicName: a, filterPolicy: {a: {b: [c]}}, filterPolicyScope: MessageBody}", [], []),
    ],
)
def test_a_fault_is_reported_at_its_event(event, resources, expected):
    files = service(event, resources=resources)
    write(files)
    findings = check().findings
    assert sorted(finding.code for finding in findings) == expected
    assert all(event in files["serverless.yml"].splitlines()[finding.span.start.line - 1] for finding in findings)


@slow
@pytest.mark.parametrize(("topic", "expected"), [("SNSTopicOrders", []), ("Other", ["MOM803"])])
def test_a_stated_subscription_refers_to_generated_resources(topic, expected):
    properties = f"TopicArn: !Ref {topic}, Protocol: lambda, Endpoint: !GetAtt RefundLambdaFunction.Arn"
    resources = ["Other: {Type: AWS::SNS::Topic}", f"S: {{Type: AWS::SNS::Subscription, Properties: {{{properties}}}}}"]
    write(service("sns: orders", resources=resources))
    assert [finding.code for finding in check().findings] == expected


@slow
def test_events_go_to_the_alias_of_a_function_with_provisioned_concurrency():
    write(service("sns: orders", settings="provisionedConcurrency: 2"))
    assert links() == [("topic/SNSTopicOrders", "function/RefundProvConcLambdaAlias")]
    assert codes(check()) == []


SETTINGS = """
custom:
  stage: ${opt:stage, 'test'}
  names: {dev: d, test: t, prod: p}
  all: ${file(./names.yml)}
  loop: ${self:custom.loop}
params: {default: {topic: usual, other: base}, dev: {topic: own}}
"""


@pytest.mark.parametrize(
    ("value", "options", "name"),
    [
        ("${self:service}-${sls:stage}-${aws:region}", [], "Tilldeveuwest2"),
        ("${self:service}-${sls:stage}", ["--var", "stage=prod"], "Tillprod"),
        ("${self:custom.names.${self:custom.stage}}", [], "T"),
        ("${self:custom.names.${opt:stage}}", [], "D"),
        ("${opt:topic, self:custom.absent, 'a,b'}", [], "Ab"),
        ("${file(./names.yml):topics.0}", [], "Tillfirst"),
        ("${self:custom.all.topics.1}", [], "Second"),
        ("${file(./names.yml):absent, 'c'}", [], "C"),
        ("${param:topic}${param:other}", [], "Ownbase"),
        ("${env:TOPIC}", ["--var", "env.TOPIC=given"], "Given"),
        ("x${self:custom.loop}", [], "Xselfcustomloop"),
    ],
)
def test_a_variable_is_resolved(value, options, name):
    write(service(f'sns: "{value}"', more=SETTINGS) | {"names.yml": "topics: ['${self:service}first', second]"})
    assert links(*options) == [(f"topic/SNSTopic{name}", FUNCTION)]


SUBSCRIPTION = """
Work: {Type: AWS::SQS::Queue}
ToWork:
  Type: AWS::SNS::Subscription
  Properties: {TopicArn: !Ref SNSTopicOrders, Protocol: sqs, Endpoint: !GetAtt Work.Arn}
"""


@slow
@pytest.mark.parametrize(
    ("resources", "fragment"),
    [
        ("\n  Resources: ${file(queues.yml)}", SUBSCRIPTION),
        ("\n  - ${file(queues.yml)}\n  - Outputs: {}", "Resources:" + SUBSCRIPTION.replace("\n", "\n  ")),
    ],
)
def test_an_included_file_is_read_once_as_part_of_its_service(resources, fragment):
    functions = {"functions.yml": "refund: {handler: h, events: [{sns: orders}]}", "queues.yml": fragment}
    write({"serverless.yml": f"{START}functions:\n  - ${{file(functions.yml)}}\nresources:{resources}", **functions})
    assert links() == [("topic/SNSTopicOrders", FUNCTION), ("topic/SNSTopicOrders", "queue/Work")]
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM803", "queues.yml")]


@slow
def test_json_gives_the_same_links():
    write({"serverless.json": json.dumps(yaml.safe_load(service("sns: orders")["serverless.yml"]))})
    assert links() == [("topic/SNSTopicOrders", FUNCTION)]


HTTP = "httpApi: GET /"
PROGRAM = "export default {service: 'till', provider: {name: 'aws'}, functions: {refund}};"


@slow
@pytest.mark.parametrize(
    ("files", "is_gap"),
    [
        (service(HTTP, more="custom: ${file(absent.yml)}"), False),
        (service(HTTP, more="plugins: [serverless-offline-sqs, serverless-esbuild, serverless-lift]"), False),
        (service(HTTP, more="constructs: {site: {type: static-website}}"), False),
        (service(HTTP, more="constructs: {jobs: {type: queue}}"), True),
        (service(HTTP, more="plugins: [serverless-plugin-aws-alerts]"), True),
        (service(HTTP, more="stepFunctions: {stateMachines: {m: {events: [{schedule: rate(1 day)}]}}}"), True),
        (service("snsSqs: {name: jobs}", more="plugins: [./local]\ncustom: {sns: 1}"), True),
        (service("${file(events.js)}"), True),
        (service("sns: a", more="plugins: [./local]") | {"local.js": "add('AWS::SQS::QueuePolicy')"}, True),
        (service("sns: a", more="plugins: [./local]") | {"local.js": "zip()"}, False),
        (service("sns: [", HTTP), True),
        (service("sns: a", resources=["Loop: {Again: '${self:resources}'}"]), True),
        ({"serverless.ts": PROGRAM, "src/refund.ts": "export default {events: [{http: {}}, {sns: 'a'}]}"}, True),
        ({"serverless.ts": PROGRAM, "src/refund.ts": "export default {events: [{http: {}}]}"}, False),
    ],
)
def test_only_what_may_add_a_link_is_a_gap(files, is_gap):
    write(files, "app")
    write({"queue.yaml": f"Resources:\n  {QUEUE}\n"})
    assert codes(check()) == (["MOM816 note"] if is_gap else [])


FAILED = "!GetAtt Failed.Arn"
SEND = f"[{{Effect: Allow, Action: 'sqs:SendMessage', Resource: {FAILED}}}]"
SHARED = f"  iam: {{role: {{statements: {SEND}}}}}\n"
PLUGIN = "plugins: [serverless-iam-roles-per-function]"
OWN = f"onError: {FAILED}\n    iamRoleStatements: "


@slow
@pytest.mark.parametrize(
    ("settings", "more", "expected"),
    [
        (f"onError: {FAILED}", "", ["MOM811"]),
        (f"onError: {FAILED}", SHARED, []),
        (OWN + SEND, PLUGIN, []),
        (OWN + "[]", SHARED + PLUGIN, ["MOM811"]),
        (OWN + "[]\n    iamRoleStatementsInherit: true", SHARED + PLUGIN, []),
        (f"destinations: {{onSuccess: refund2, onFailure: {{type: sqs, arn: {FAILED}}}}}\n  refund2:", "", []),
        (f"destinations: {{onSuccess: {{type: sns, arn: {FAILED}}}}}", "", ["MOM803"]),
    ],
)
def test_the_role_has_the_frameworks_grants_and_the_stated_ones(settings, more, expected):
    write(service("sns: orders", resources=[QUEUE], settings=settings, more=more))
    assert [finding.code for finding in check().findings] == expected
    assert (FUNCTION, "queue/Failed") in links()


@slow
def test_a_log_group_may_invoke_its_function():
    write(service("cloudwatchLog: /aws/lambda/till"))
    assert (len(links()), codes(check())) == (1, [])


@slow
@pytest.mark.parametrize(
    "reference", ["${cf:queues-${sls:stage}.Failed}", "${ssm:/till/failed}", "!ImportValue failed"]
)
def test_a_value_from_another_service_is_joined(reference):
    parameter = f"{{Type: AWS::SSM::Parameter, Properties: {{Name: /till/failed, Value: {FAILED}}}}}"
    outputs = f"  Outputs:\n    Failed: {{Value: {FAILED}, Export: {{Name: failed}}}}\n"
    start = START.replace("till", "queues")
    write({"serverless.yml": f"{start}resources:\n  Resources:\n    {QUEUE}\n    P: {parameter}\n{outputs}"}, "queues")
    write(service(f"sqs:\n          arn: {reference}"), "app")
    assert links() == [("queue/Failed", FUNCTION)]
    assert codes(check()) == []
