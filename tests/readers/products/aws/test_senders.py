"""Functions, pollers, log groups and other services as senders. The expected values follow AWS's guides."""

import textwrap

import pytest

from momlint.readers.products.aws.packaging import PACKAGING
from momlint.readers.products.aws.packaging.senders import PUBLISHERS
from tests.readers.products.aws.deployments import FORMATS, SNS, Deployment, Document, allow
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
LAMBDA, RDS, BUDGETS = (f"{name}.amazonaws.com" for name in ("lambda", "events.rds", "budgets"))
SEND, PUBLISH, INVOKE = "sqs:SendMessage", "sns:Publish", "lambda:InvokeFunction"
POLL = ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"]
ERROR, LOSS, NOTE = ["MOM803 error"], ["MOM811 warning"], ["MOM816 note"]
CASES = {}


def case(*expected):
    return lambda build: CASES.setdefault(build.__name__, (build, [*expected]))


def add(d, types, arguments, properties):
    name = f"resource{len(d.template)}"
    d.terraform[types[0], name] = arguments
    d.template[name] = {"Type": types[1], "Properties": properties}


def function(d, name, *statements, dead_letters=None, trusted=LAMBDA, managed=None):
    role = d.role(f"{name}role", *statements, trusted=trusted)
    if managed:
        arns = [f"arn:aws:iam::aws:policy/service-role/{managed}"]
        d.terraform["aws_iam_role", role.name]["managed_policy_arns"] = arns
        d.template[role.name]["Properties"]["ManagedPolicyArns"] = arns
    arguments, properties = {"role": role}, {"Role": role}
    if dead_letters:
        arguments["dead_letter_config"] = [{"target_arn": dead_letters}]
        properties["DeadLetterConfig"] = {"TargetArn": dead_letters}
    return d.add("function", name, arguments, properties)


def destination(d, source, target, outcome="success"):
    add(
        d,
        ("aws_lambda_function_event_invoke_config", "AWS::Lambda::EventInvokeConfig"),
        {"function_name": source, "destination_config": [{f"on_{outcome}": [{"destination": target}]}]},
        {
            "FunctionName": source,
            "Qualifier": "$LATEST",
            "DestinationConfig": {f"On{outcome.title()}": {"Destination": target}},
        },
    )


def poll(d, queue, poller):
    types = "aws_lambda_event_source_mapping", "AWS::Lambda::EventSourceMapping"
    add(
        d,
        types,
        {"event_source_arn": queue, "function_name": poller},
        {"EventSourceArn": queue, "FunctionName": poller},
    )


def invoke(d, topic, target, **options):
    d.subscribe(topic, target, **options)
    d.permit(target, SNS, topic)


def key(d, *statements):
    policy = Document({"Version": "2012-10-17", "Statement": [*statements]})
    return d.add("key", "own", {"policy": policy}, {"KeyPolicy": policy})


def database_events(d, topic):
    add(d, ("aws_db_event_subscription", "AWS::RDS::EventSubscription"), {"sns_topic": topic}, {"SnsTopicArn": topic})
    return topic


def budget(d, topic):
    subscribers = [{"SubscriptionType": "EMAIL", "Address": "ann@example.com"}, {"Address": topic}]
    add(
        d,
        ("aws_budgets_budget", "AWS::Budgets::Budget"),
        {"notification": [{"subscriber_sns_topic_arns": [topic]}]},
        {"NotificationsWithSubscribers": [{"Subscribers": subscribers}]},
    )
    return topic


def scaling_hook(d, *statements):
    queue, role = d.store("queue", "draining"), d.role("hook", *statements, trusted="autoscaling.amazonaws.com")
    types = "aws_autoscaling_lifecycle_hook", "AWS::AutoScaling::LifecycleHook"
    add(
        d,
        types,
        {"notification_target_arn": queue, "role_arn": role},
        {"NotificationTargetARN": queue, "RoleARN": role},
    )


@case()
def destination_with_grant(d):
    queue = d.store("queue", "results", "alias/aws/sqs")
    destination(d, function(d, "worker", allow(None, SEND, queue)), queue)


@case(*ERROR)
def destination_without_grant(d):
    queue = d.store("queue", "results")
    destination(d, function(d, "worker", allow(None, PUBLISH, "*"), managed="AWSLambdaBasicExecutionRole"), queue)


@case(*NOTE)
def destination_with_unknown_managed_policy(d):
    destination(d, function(d, "worker", managed="AWSSomethingNew"), d.store("queue", "results"))


@case(*LOSS)
def failure_destination_without_grant(d):
    destination(d, function(d, "worker"), d.store("topic", "failures"), "failure")


@case(*ERROR)
def role_that_lambda_cannot_assume(d):
    destination(d, function(d, "worker", allow(None, SEND, "*"), trusted=SNS), d.store("queue", "results"))


@case()
def dead_letters_of_subscribed_function(d):
    failed = d.store("queue", "failed")
    invoke(d, d.store("topic", "orders"), function(d, "worker", allow(None, SEND, failed), dead_letters=failed))


@case(*LOSS)
def dead_letters_without_grant(d):
    invoke(d, d.store("topic", "orders"), function(d, "worker", dead_letters=d.store("queue", "failed")))


def polled_with_dead_letters(d):
    jobs, failed = d.store("queue", "jobs"), d.store("queue", "failed")
    poll(d, jobs, function(d, "worker", allow(None, "sqs:*", "*"), dead_letters=failed))
    return jobs, failed


CASES["inert_dead_letters"] = polled_with_dead_letters, LOSS


@case()
def polled_queue_with_redrive_policy(d):
    d.redrive(*polled_with_dead_letters(d))


@case()
def dead_letters_that_return_to_the_first_queue(d):
    jobs, failed = d.store("queue", "jobs"), d.store("queue", "failed")
    d.redrive(jobs, failed)
    worker = function(d, "worker", allow(None, "sqs:*", "*"), dead_letters=jobs)
    poll(d, failed, worker)
    invoke(d, d.store("topic", "orders"), worker)


def topic_cycle(d, outcome, **options):
    topic = d.store("topic", "orders")
    worker = function(d, "worker", allow(None, PUBLISH, topic))
    invoke(d, topic, worker, **options)
    destination(d, worker, topic, outcome)


CASES["cycle_on_success"] = lambda d: topic_cycle(d, "success"), ["MOM801 error"]
CASES["cycle_on_failure"] = lambda d: topic_cycle(d, "failure"), ["MOM801 warning"]


@case(*NOTE)
def cycle_that_depends_on_the_result(d):
    topic_cycle(d, "success", filter_policy={"responsePayload": {"again": ["yes"]}}, scope="MessageBody")


@case("MOM801 error")
def cycle_of_two_functions(d):
    first, second = (function(d, name, allow(None, INVOKE, "*")) for name in ("first", "second"))
    destination(d, first, second)
    destination(d, second, first)


@case()
def permission_to_publish_is_no_cycle(d):
    topic = d.store("topic", "orders")
    invoke(d, topic, function(d, "worker", allow(None, PUBLISH, topic)))


@case()
def destination_that_the_function_polls(d):
    queue = d.store("queue", "jobs")
    worker = function(d, "worker", allow(None, "sqs:*", queue))
    poll(d, queue, worker)
    destination(d, worker, queue)


@case()
def poller_with_managed_policy(d):
    poll(d, d.store("queue", "jobs", "alias/aws/sqs"), function(d, "worker", managed="AWSLambdaSQSQueueExecutionRole"))


@case(*ERROR)
def poller_that_cannot_delete(d):
    jobs = d.store("queue", "jobs")
    poll(d, jobs, function(d, "worker", allow(None, [POLL[0], POLL[2]], jobs)))


@case()
def poller_with_unknown_managed_policy(d):
    poll(d, d.store("queue", "jobs"), function(d, "worker", managed="AWSSomethingNew"))


@case()
def poller_that_the_queue_admits(d):
    jobs, worker = d.store("queue", "jobs"), function(d, "worker")
    d.policy(jobs, allow(None, POLL, jobs, Principal={"AWS": d.terraform["aws_lambda_function", "worker"]["role"]}))
    poll(d, jobs, worker)


def bounded_destination(d, boundary, *statements):
    destination(d, function(d, "worker", *statements), d.store("queue", "results"))
    d.terraform["aws_iam_role", "workerrole"]["permissions_boundary"] = boundary
    d.template["workerrole"]["Properties"]["PermissionsBoundary"] = boundary


OTHER_BOUNDARY = "arn:aws:iam::111122223333:policy/boundary"
CASES["boundary_from_elsewhere"] = lambda d: bounded_destination(d, OTHER_BOUNDARY, allow(None, SEND, "*")), []
CASES["boundary_that_gives_no_grant"] = lambda d: bounded_destination(d, OTHER_BOUNDARY), ERROR


def encrypted_poll(d, *statements):
    jobs = d.store("queue", "jobs", d.add("key", "own"))
    poll(d, jobs, function(d, "worker", allow(None, POLL, jobs), *statements))


CASES["poller_that_cannot_decrypt"] = encrypted_poll, ERROR
CASES["poller_that_can_decrypt"] = lambda d: encrypted_poll(d, allow(None, "kms:Decrypt", "*")), []


def poll_through(d, host):
    condition = {"StringEquals": {"kms:ViaService": f"{host}.eu-west-2.amazonaws.com"}}
    jobs = d.store("queue", "jobs", key(d, allow(None, "kms:Decrypt", "*", Principal="*", Condition=condition)))
    poll(d, jobs, function(d, "worker", allow(None, POLL, jobs)))


CASES["key_for_everyone_through_sqs"] = lambda d: poll_through(d, "sqs"), []
CASES["key_for_everyone_through_s3"] = lambda d: poll_through(d, "s3"), ERROR
CASES["database_events_with_default_policy"] = lambda d: database_events(d, d.store("topic", "ops")), []
CASES["database_events_to_managed_key"] = lambda d: database_events(d, d.store("topic", "ops", "alias/aws/sns")), ERROR
CASES["database_events_with_own_key"] = lambda d: database_events(d, d.store("topic", "ops", d.key("own", RDS))), []
CASES["budget_with_default_policy"] = lambda d: budget(d, d.store("topic", "costs")), ERROR
CASES["scaling_hook_without_grant"] = scaling_hook, ERROR
CASES["scaling_hook_with_grant"] = lambda d: scaling_hook(d, allow(None, SEND, "*")), []


@case(*NOTE)
def database_events_with_unconfirmed_principal(d):
    topic = database_events(d, d.store("topic", "ops"))
    d.policy(topic, allow("rds.amazonaws.com", PUBLISH, topic))


@case()
def budget_with_grant(d):
    topic = budget(d, d.store("topic", "costs"))
    d.policy(topic, allow(BUDGETS, PUBLISH, topic, Condition={"ArnLike": {"aws:SourceArn": "arn:aws:budgets::*:*"}}))


@case(*NOTE)
def backup_vault_with_default_policy(d):
    topic, types = d.store("topic", "ops"), ("aws_backup_vault_notifications", "AWS::Backup::BackupVault")
    add(d, types, {"sns_topic_arn": topic}, {"Notifications": {"SNSTopicArn": topic}})


@case()
def scaling_events_with_policy_for_others(d):
    topic, types = d.store("topic", "ops"), ("aws_autoscaling_notification", "AWS::AutoScaling::AutoScalingGroup")
    add(d, types, {"topic_arn": topic}, {"NotificationConfigurations": [{"TopicARN": topic}]})
    d.policy(topic, allow(BUDGETS, PUBLISH, topic))


def trail(d, admitted):
    topic, types = d.store("topic", "audit"), ("aws_cloudtrail", "AWS::CloudTrail::Trail")
    add(d, types, {"name": "main", "sns_topic_name": topic}, {"TrailName": "main", "SnsTopicName": topic})
    d.policy(topic, allow("cloudtrail.amazonaws.com", PUBLISH, topic, f"arn:aws:cloudtrail:*:*:trail/{admitted}"))


CASES["trail_in_policy"] = lambda d: trail(d, "main"), []
CASES["other_trail_in_policy"] = lambda d: trail(d, "old"), ERROR


def files_of(name, form):
    CASES[name][0](deployment := Deployment())
    return deployment.files(form)


@pytest.mark.parametrize("form", FORMATS)
@pytest.mark.parametrize("name", CASES)
@pytest.mark.sample(52)
def test_every_format_gives_the_verdict(name, form):
    write(files_of(name, form))
    report, expected = check(), CASES[name][1]
    assert codes(report) == expected
    assert verdict(report).startswith("Proved") == (not expected)


@pytest.mark.parametrize(
    ("form", "reference"), [("terraform", "<aws_iam_policy.limit.arn>"), ("yaml", {"Ref": "limit"})]
)
@pytest.mark.parametrize(("action", "expected"), [(SEND, []), (PUBLISH, ERROR)])
def test_a_declared_boundary_limits_a_role(form, reference, action, expected):
    bounded_destination(deployment := Deployment(), reference, allow(None, SEND, "*"))
    policy = Document({"Statement": [allow(None, action, "*")]})
    deployment.terraform["aws_iam_policy", "limit"] = {"policy": policy}
    deployment.template["limit"] = {"Type": "AWS::IAM::ManagedPolicy", "Properties": {"PolicyDocument": policy}}
    write(deployment.files(form))
    assert codes(check()) == expected


def test_the_adapters_receive_every_publisher():
    (terraform,), (templates,) = PACKAGING.terraform.adapters, PACKAGING.aws.adapters
    types = [type_ for publisher in PUBLISHERS for type_ in publisher.paths]
    assert [type_ for type_ in types if not (terraform.receives(type_) or templates.receives(type_))] == []


def test_the_address_of_a_person_is_no_link():
    write(files_of("budget_with_grant", "yaml"))
    assert "example.com" not in run("inspect")[1]


@pytest.mark.parametrize(
    ("name", "is_assumed"), [("poller_with_managed_policy", False), ("poller_with_unknown_managed_policy", True)]
)
def test_why_says_whether_the_role_of_a_poller_is_assumed(name, is_assumed):
    write(files_of(name, "terraform"))
    output = run("why", ".", "--from", "queue/jobs", "--to", "function/worker")[1]
    assert ("does not show" in output) == is_assumed


def advised_code():
    return check().findings[0].help.partition(":\n")[2]


def add_resource(files, code):
    ((file, text),) = files.items()
    write({file: text + (code if file.endswith(".tf") else textwrap.indent(code, "  "))})


@pytest.mark.parametrize("form", ["terraform", "yaml"])
def test_the_advised_policy_admits_the_budgets_of_the_account(form):
    write(files := files_of("budget_with_default_policy", form))
    code = advised_code()
    assert "aws:SourceAccount" in code
    add_resource(files, code)
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(
    "name", ["destination_without_grant", "poller_that_cannot_delete", "poller_that_cannot_decrypt"]
)
@pytest.mark.slow
def test_the_advised_statement_completes_the_role(name):
    write(files := files_of(name, "terraform"))
    policy = f"jsonencode({{Statement = [{advised_code()}]}})"
    add_resource(
        files, f'resource "aws_iam_role_policy" "more" {{\nrole = aws_iam_role.workerrole.id\npolicy = {policy}\n}}'
    )
    assert verdict(check()).startswith("Proved")


LOG_FILTERS = {
    "main.tf": """
resource "aws_lambda_function" "ship" {
  function_name = "ship"
}
resource "aws_cloudwatch_log_group" "app" {
  name = "/app"
}
resource "aws_cloudwatch_log_subscription_filter" "all" {
  log_group_name  = aws_cloudwatch_log_group.app.name
  destination_arn = aws_lambda_function.ship.arn
}
resource "aws_cloudwatch_log_subscription_filter" "stream" {
  log_group_name  = aws_cloudwatch_log_group.app.name
  destination_arn = "arn:aws:kinesis:eu-west-2:111122223333:stream/logs"
}
""",
    "template.yaml": """Resources:
  Ship: {Type: AWS::Lambda::Function}
  App: {Type: AWS::Logs::LogGroup, Properties: {LogGroupName: /app}}
  All:
    Type: AWS::Logs::SubscriptionFilter
    Properties: {LogGroupName: !Ref App, DestinationArn: !GetAtt Ship.Arn}
""",
}
LOG_PERMISSION = """resource "aws_lambda_permission" "logs" {
  action        = "lambda:InvokeFunction"
  function_name = aws_lambda_function.ship.function_name
  principal     = "%s.amazonaws.com"
  source_arn    = "%s"
}
"""


@pytest.mark.parametrize("file", LOG_FILTERS)
def test_a_log_filter_needs_the_advised_permission(file):
    write(files := {file: LOG_FILTERS[file]})
    assert codes(check()) == ERROR
    add_resource(files, advised_code())
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(
    ("principal", "source", "expected"),
    [
        ("logs", "${aws_cloudwatch_log_group.app.arn}", ERROR),
        ("logs.eu-west-2", "${aws_cloudwatch_log_group.app.arn}:*", []),
        ("logs.${var.region}", "arn:aws:logs:*:*:log-group:*", []),
        ("logs", "arn:aws:logs:*:*:log-group:/other:*", ERROR),
        ("events", "${aws_cloudwatch_log_group.app.arn}:*", ERROR),
    ],
)
def test_the_permission_of_a_log_filter(principal, source, expected):
    write({"main.tf": LOG_FILTERS["main.tf"] + LOG_PERMISSION % (principal, source)})
    assert codes(check()) == expected


SAM = """Transform: AWS::Serverless-2016-10-31
Resources:
  Patients: {Type: AWS::SNS::Topic}
  Jobs: {Type: AWS::SQS::Queue}
  Analytics: {Type: AWS::SQS::Queue}
  Indexer:
    Type: AWS::Serverless::Function
    Properties:
      Events:
        Source: %s
      %s
"""
FROM_TOPIC, FROM_QUEUE = (
    "{Type: SNS, Properties: {Topic: !Ref Patients}}",
    "{Type: SQS, Properties: {Queue: !GetAtt Jobs.Arn}}",
)
ON_SUCCESS = "EventInvokeConfig: {DestinationConfig: {OnSuccess: {Type: SQS, Destination: !GetAtt Analytics.Arn}}}"
DEAD_LETTERS = "DeadLetterQueue: {Type: SQS, TargetArn: !GetAtt Analytics.Arn}"


@pytest.mark.parametrize(
    ("event", "publisher", "expected"),
    [(FROM_TOPIC, "topic/Patients", ["MOM819 error"]), (FROM_QUEUE, "queue/Jobs", [])],
)
def test_only_an_asynchronous_invocation_reaches_a_destination(event, publisher, expected):
    requirement = f"records: {{publishers: [{publisher}], never: [queue/Analytics]}}"
    write({"aws/template.yaml": SAM % (event, ON_SUCCESS)})
    write({"topology.yaml": f"momlint: 1\ndeployment: aws\ntopics:\n  {requirement}\n"})
    assert codes(check()) == expected


@pytest.mark.parametrize(("event", "expected"), [(FROM_TOPIC, []), (FROM_QUEUE, LOSS)])
def test_the_dead_letter_queue_of_a_sam_function(event, expected):
    write({"template.yaml": SAM % (event, DEAD_LETTERS)})
    assert codes(check()) == expected
