"""The aliases, roles, defaults and connectors of SAM give the same results as their expansion by AWS's translator."""

import json

import pytest
import yaml

from tests.support.repositories import check, codes, inspect, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

OTHERS = """
Loans: {Type: AWS::SNS::Topic}
Open: {Type: AWS::SQS::Queue}
"""
OPEN, LOANS = "{Fn::GetAtt: [Open, Arn]}", "{Ref: Loans}"
SUBSCRIBED = f"Events: {{Due: {{Type: SNS, Properties: {{Topic: {LOANS}}}}}}}"
LIVE = "AutoPublishAlias: live"


def template_with(properties="", resources="", sections="", attributes=""):
    code = {"Runtime": "python3.13", "Handler": "index.handler", "CodeUri": "s3://code/reminder.zip"}
    function = {"Type": "AWS::Serverless::Function", "Properties": code | yaml.safe_load(f"{{{properties}}}")}
    function |= yaml.safe_load(f"{{{attributes}}}")
    stated = {**yaml.safe_load(OTHERS + resources), "Reminder": function}
    return {"Transform": "AWS::Serverless-2016-10-31", "Resources": stated, **yaml.safe_load(f"{{{sections}}}")}


def result_of(template, folder):
    write({"template.json": json.dumps(template, indent=1)}, folder)
    ends = [(link["from"], link["to"]) for link in inspect(folder)[0]["links"]]
    # The alias of a function with events has the name of the function.
    links = sorted(tuple(end.removesuffix("Aliaslive") for end in pair) for pair in ends)
    return [code[:6] for code in codes(check(folder))], links


def assert_agrees(translate, template, expected, links=1):
    result = result_of(template, "sam")
    assert result == result_of(translate(template), "expanded")
    assert (result[0], len(result[1])) == (expected, links)


def subscription(endpoint, permitted=""):
    ends = f"TopicArn: {LOANS}, Protocol: lambda, Endpoint: {endpoint}"
    text = f"S: {{Type: AWS::SNS::Subscription, Properties: {{{ends}}}}}"
    grant = f"FunctionName: {permitted}, Action: 'lambda:InvokeFunction', Principal: sns.amazonaws.com"
    return f"{text}\nP: {{Type: AWS::Lambda::Permission, Properties: {{{grant}}}}}" if permitted else text


@pytest.mark.parametrize(
    ("endpoint", "permitted", "expected"),
    [
        ("{Fn::Sub: '${Reminder.Arn}:live'}", "", ["MOM803"]),
        ("{Fn::Sub: '${Reminder.Arn}:live'}", "{Ref: Reminder.Alias}", []),
        ("{Ref: Reminder.Alias}", "{Ref: ReminderAliaslive}", []),
        ("{Ref: Reminder.Alias}", "{Ref: Reminder}", ["MOM803"]),
        ("{Ref: Reminder.Version}", "{Ref: Reminder.Version}", []),
        ("{Ref: Reminder.Version}", "{Ref: Reminder.Alias}", ["MOM803"]),
    ],
)
def test_an_alias_or_version_needs_its_own_permission(endpoint, permitted, expected):
    assert result_of(template_with(LIVE, subscription(endpoint, permitted)), "sam")[0] == expected


def test_events_go_to_the_alias(translate):
    assert_agrees(translate, template_with(f"{LIVE}, {SUBSCRIBED}"), [])
    template = template_with(f"{LIVE}, {SUBSCRIBED}", subscription("{Fn::GetAtt: [Reminder, Arn]}"))
    assert result_of(template, "both")[0] == ["MOM803"]


@pytest.mark.parametrize(("attributes", "expected"), [("", ["MOM803"]), ("IgnoreGlobals: [AutoPublishAlias]", [])])
def test_globals_apply_to_each_function(translate, attributes, expected):
    stated = subscription("{Fn::Sub: '${Reminder.Arn}:live'}")
    assert_agrees(translate, template_with("", stated, f"Globals: {{Function: {{{LIVE}}}}}", attributes), expected)


@pytest.mark.parametrize(("end", "expected"), [("Reminder", ["MOM816", "MOM816"]), ("Open", ["MOM803", "MOM816"])])
@pytest.mark.parametrize("is_embedded", [False, True])
def test_a_connector_opens_only_its_ends(end, expected, is_embedded):
    template = template_with("", subscription("{Fn::GetAtt: [Reminder, Arn]}"))
    properties = {"Destination": {"Id": end}, "Permissions": ["Write"]}
    if is_embedded:
        template["Resources"]["Loans"]["Connectors"] = {"Sends": {"Properties": properties}}
    else:
        properties["Source"] = {"Id": "Loans"}
        template["Resources"]["Sends"] = {"Type": "AWS::Serverless::Connector", "Properties": properties}
    assert result_of(template, "sam")[0] == expected


@pytest.mark.parametrize(("queue", "expected"), [("Type: SQS", []), (f"Arn: {OPEN}", ["MOM811"])])
def test_the_role_of_a_state_machines_rule_writes_no_dead_letters(translate, queue, expected):
    event = f"{{Type: EventBridgeRule, Properties: {{Pattern: {{source: [a]}}, DeadLetterConfig: {{{queue}}}}}}}"
    properties = f"DefinitionUri: 's3://code/flow.json', Role: 'arn:aws:iam::1:role/r', Events: {{Due: {event}}}"
    template = template_with("", f"Flow: {{Type: AWS::Serverless::StateMachine, Properties: {{{properties}}}}}")
    assert_agrees(translate, template, expected, links=2)


def test_unknown_events_are_a_gap():
    template = template_with("Events: {Fn::Transform: {Name: AWS::Include}}", subscription("x", "y"))
    assert "MOM816" in result_of(template, "sam")[0]


SEALED = "Sealed: {Type: AWS::SQS::Queue, Properties: {KmsMasterKeyId: {Ref: Key}}}\nKey: {Type: AWS::KMS::Key}\n"
TRUST = "{Effect: Allow, Principal: {Service: lambda.amazonaws.com}, Action: 'sts:AssumeRole'}"
EMPTY_ROLE = f"Own: {{Type: AWS::IAM::Role, Properties: {{AssumeRolePolicyDocument: {{Statement: [{TRUST}]}}}}}}\n"
OWN_ROLE = "Role: {Fn::GetAtt: [Own, Arn]}"
DEAD_LETTERS = f"DeadLetterQueue: {{Type: SQS, TargetArn: {OPEN}}}"
DESTINATIONS = "EventInvokeConfig: {DestinationConfig: {OnSuccess: {Type: SNS}, OnFailure: {Type: SQS}}}"
POLLS = "Events: {Due: {Type: SQS, Properties: {Queue: {Fn::GetAtt: [%s, Arn]}}}}"


@pytest.mark.parametrize(
    ("properties", "expected", "links"),
    [
        (DEAD_LETTERS, [], 1),
        (f"{DEAD_LETTERS}, {OWN_ROLE}", ["MOM811"], 1),
        (f"{DEAD_LETTERS}, {LIVE}, {SUBSCRIBED}", [], 2),
        (f"DeadLetterQueue: {{Type: SNS, TargetArn: {OPEN}}}", ["MOM811"], 1),
        (DESTINATIONS, [], 2),
        (f"{DESTINATIONS}, {LIVE}, {SUBSCRIBED}", [], 3),
        (f"{DESTINATIONS}, {OWN_ROLE}", ["MOM803", "MOM811"], 2),
        (POLLS % "Open", [], 1),
        (f"{POLLS % 'Open'}, {OWN_ROLE}", ["MOM803"], 1),
        (POLLS % "Sealed", ["MOM803"], 1),
        (POLLS % "Sealed" + ", Policies: [{KMSDecryptPolicy: {KeyId: {Ref: Key}}}]", [], 1),
        (POLLS % "Open" + ", Policies: [{Statement: [{Effect: Deny, Action: 'sqs:*', Resource: '*'}]}]", ["MOM803"], 1),
        ("Events: {Due: {Type: CloudWatchLogs, Properties: {LogGroupName: /app, FilterPattern: late}}}", [], 1),
    ],
)
def test_sam_grants_access_only_in_the_role_that_it_generates(translate, properties, expected, links):
    assert_agrees(translate, template_with(properties, SEALED + EMPTY_ROLE), expected, links)
