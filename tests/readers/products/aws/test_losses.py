"""Links that AWS refuses or replaces, or whose messages it drops. `test_moto` confirms many of them."""

import json

import pytest

from tests.readers.checks.hops.chains import standings
from tests.readers.products.aws import losses
from tests.readers.products.aws.deployments import EVENTS, S3, SNS, Deployment, Document
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
TERRAFORM, ALL = ("terraform", "plan"), ("terraform", "plan", "yaml", "cdk")
REPLACED, DEAD, REFUSED = "MOM817 warning", "MOM805 warning", "MOM808 error"
#: The finding of each faulty deployment, its reason or a part of its message, and the formats that can state it.
FAULTS = {
    losses.second_notification: (REPLACED, "two different notification resources", TERRAFORM),
    losses.notification_for_eventbridge: (REPLACED, "two different notification resources", TERRAFORM),
    losses.repeated_target_id: (REPLACED, "targets with the same id", ALL),
    losses.repeated_rule_name: (REPLACED, "rules with the same name", ALL),
    losses.repeated_subscription: (REPLACED, "subscriptions for the same endpoint", ALL),
    losses.second_redrive_policy: (REPLACED, "two different redrive policies", ("terraform",)),
    losses.silent_bucket: (DEAD, "does not send its events", ALL),
    losses.no_deduplication: ("MOM803 error", "needs a deduplication id", ALL),
    losses.fifo_queue_without_suffix: (REFUSED, "FIFO queue must end in", ALL),
    losses.fifo_topic_without_suffix: (REFUSED, "FIFO topic must end in", ALL),
    losses.standard_queue_with_suffix: (REFUSED, "only the name of a FIFO queue", ALL),
    losses.standard_dead_letter_queue: ("MOM811 warning", "must be FIFO too", ALL),
    losses.function_on_fifo_topic: (REFUSED, "only to SQS queues", ALL),
    losses.target_on_other_bus: (REFUSED, "not on the bus of `rule/paid`", TERRAFORM),
    losses.url_as_target: (REFUSED, "by its URL, but needs its ARN", ALL),
    losses.url_as_endpoint: (REFUSED, "by its URL, but needs its ARN", ALL),
    losses.url_as_dead_letter_queue: (REFUSED, "by its URL, but needs its ARN", ALL),
    losses.arn_as_queue_url: (REFUSED, "by its ARN, but needs its URL", ALL),
    losses.arn_as_rule_name: (REFUSED, "by its ARN, but needs its name", TERRAFORM),
    losses.schedule_on_custom_bus: (REFUSED, "only the default bus", ALL),
    losses.sixth_target: (REFUSED, "more than 5 targets", ALL),
    losses.overlapping_notifications: (REFUSED, "the same event of one object", ALL),
    losses.wrong_protocol: (REFUSED, "`sqs` cannot deliver to a function", ALL),
    losses.raw_delivery_to_function: (REFUSED, "no raw message delivery", ALL),
    losses.short_visibility: ("MOM808 warning", "30 seconds, is less than", ALL),
    losses.batch_without_window: (REFUSED, "needs a batching window", ALL),
    losses.large_fifo_batch: (REFUSED, "at most 10 messages", ALL),
    losses.fifo_batching_window: (REFUSED, "allows no batching window", ALL),
    losses.filter_outside_body: (DEAD, "no SQS record has", ALL),
    losses.filter_ignores_wrapper: (DEAD, "an application sends to the queue itself", ALL),
    losses.service_event_not_forwarded: (DEAD, "one value of `detail.severity`", ALL),
}
UNKNOWN = "<var.x>"


def findings(deployment, form="terraform", more=""):
    files = deployment.files(form)
    if form == "terraform":
        files["more.tf"] = 'variable "x" {}\n' + more
    write(files)
    return codes(check())


def cases():
    for build, (_, _, forms) in FAULTS.items():
        for form in forms:
            yield pytest.param(build, form, marks=() if form == "terraform" else pytest.mark.slow)


@pytest.mark.parametrize(("build", "form"), [*cases()])
@pytest.mark.sample(11)
def test_a_fault_is_reported_and_its_control_is_proved(build, form):
    code, words, _ = FAULTS[build]
    write(build(is_faulty=True).files(form))
    report = check()
    assert codes(report) == [code]
    assert words in report.findings[0].message
    assert not verdict(report).startswith("Proved")
    write(build(is_faulty=False).files(form))
    report = check()
    assert codes(report) == []
    assert verdict(report).startswith("Proved")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("build", "source", "target", "condition", "standing"),
    [
        (losses.target_on_other_bus, "bus/shop", "queue/billing", "start", "broken"),
        (losses.silent_bucket, "bus/default", "queue/scans", "filter", "broken"),
        (losses.filter_outside_body, "queue/jobs", "function/worker", "filter", "broken"),
        (losses.second_notification, "bucket/uploads", "queue/photos", "start", "assumed"),
        (losses.second_notification, "bucket/uploads", "queue/videos", "start", "assumed"),
    ],
)
def test_why_and_requirements_see_the_condition(build, source, target, condition, standing):
    requirement = f'"#": {{publishers: [{source}], subscribers: [{target}]}}'
    write({"topology.yaml": f"momlint: 1\ndeployment: aws\ntopics:\n  {requirement}\n"})
    write(build(is_faulty=True).files("terraform"), "aws")
    lines = json.loads(run("why", "aws", "--from", source, "--to", target, "--format", "json")[1])["lines"]
    assert (condition, standing) in [(line["condition"], line["state"]) for line in lines]
    of_requirement = [finding.code for finding in check().findings if finding.file == "topology.yaml"]
    assert of_requirement == ["MOM803" if standing == "broken" else "MOM816"]


def test_a_visibility_timeout_does_not_break_a_mapping_that_exists():
    write(losses.short_visibility(is_faulty=True).files("terraform"))
    assert standings("queue/jobs", "function/worker", ".")["start"] == "assumed"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("var.x ? 1 : 0", "var.x ? 0 : 1", []),
        ("1", "0", []),
        ("1", "var.x ? 1 : 0", [REPLACED]),
        ("var.x ? 1 : 0", "var.x ? 1 : 0", [REPLACED]),
    ],
)
def test_resources_under_exclusive_counts_do_not_clash(first, second, expected):
    text = losses.second_notification(is_faulty=True).files("terraform")["main.tf"]
    for name, count in (("photos", first), ("videos", second)):
        header = f'"aws_s3_bucket_notification" "{name}" {{\n'
        text = text.replace(header, f"{header}count = {count}\n")
    write({"main.tf": text + 'variable "x" {}\n'})
    assert codes(check()) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("second", "expected"), [("IsTest", []), ("IsLive", [REPLACED])])
def test_resources_under_different_conditions_do_not_clash(second, expected):
    text = losses.repeated_subscription(is_faulty=True).files("yaml")["template.yaml"]
    for name, condition in (("paid", "IsLive"), ("refunded", second)):
        text = text.replace(f"  {name}:\n", f"  {name}:\n    Condition: {condition}\n")
    conditions = "Conditions:\n  IsLive: !Equals [!Ref Stage, live]\n  IsTest: !Not [!Condition IsLive]\n"
    write({"template.yaml": "Parameters:\n  Stage: {Type: String}\n" + conditions + text})
    assert codes(check()) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("${var.x}-shop", "${var.x}-shop", [REPLACED]),
        ("${var.x.till}-shop", "${var.x.stock}-shop", []),
        ("${lower(var.x)}-shop", "${upper(var.x)}-shop", []),
    ],
)
def test_unknown_names_are_equal_only_if_their_expressions_are(first, second, expected):
    deployment = losses.repeated_rule_name(is_faulty=False)
    for rule, name in (("till", first), ("stock", second)):
        deployment.terraform["aws_cloudwatch_event_rule", rule]["name"] = name
    assert findings(deployment) == expected


@pytest.mark.slow
def test_one_name_in_two_regions_is_two_rules():
    deployment = losses.repeated_rule_name(is_faulty=True)
    for type_ in ("aws_cloudwatch_event_rule", "aws_cloudwatch_event_target"):
        deployment.terraform[type_, "stock"]["provider"] = "<aws.far>"
    assert REPLACED not in findings(deployment, more='provider "aws" {\nalias = "far"\nregion = "us-west-1"\n}\n')


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "expected"),
    [
        ('resource "aws_s3_bucket_notification" "n" {\nbucket = aws_s3_bucket.uploads.id\n}', [DEAD]),
        ('resource "aws_s3_bucket_notification" "n" {\nbucket = "other"\neventbridge = true\n}', [DEAD]),
        ('resource "aws_s3_bucket_notification" "n" {\nbucket = var.x\neventbridge = true\n}', []),
        ('resource "aws_s3_bucket_notification" "n" {\nbucket = "uploads"\neventbridge = var.x\n}', []),
    ],
)
def test_a_bucket_is_silent_unless_something_may_switch_its_events_on(more, expected):
    assert findings(losses.silent_bucket(is_faulty=True), more=more) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pattern", "words"),
    [
        (losses.uploads_to("uploads", "elsewhere"), "a part of the filter"),
        ({"source": ["aws.s3"], "detail-type": ["Object Created"], "resources": ["arn:aws:s3:::uploads"]}, "never"),
        (losses.uploads_to("elsewhere"), ""),
        ({"detail": {"bucket": {"name": ["uploads"]}}}, ""),
        ({"source": ["aws.s3"], "resources": ["arn:aws:s3:::uploads"]}, ""),
        ({"source": ["aws.s3"], "detail": {"requestParameters": {"bucketName": ["uploads"]}}}, ""),
    ],
)
def test_only_object_events_need_the_setting(pattern, words):
    deployment = losses.silent_bucket(is_faulty=True)
    deployment.terraform["aws_cloudwatch_event_rule", "uploaded"]["event_pattern"] = Document(pattern)
    write(deployment.files("terraform"))
    assert [words in finding.message for finding in check().findings] == ([True] if words else [])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ({"suffix": ".jpg"}, {"prefix": "new/"}, [REFUSED]),
        ({}, {"event": "s3:ObjectCreated:Put"}, [REFUSED]),
        ({"suffix": ".jpg"}, {"suffix": ".png"}, []),
        ({}, {"event": "s3:ObjectRemoved:*"}, []),
        ({"prefix": "new/"}, {"prefix": UNKNOWN}, []),
    ],
)
def test_notifications_overlap_in_event_prefix_and_suffix(first, second, expected):
    deployment = Deployment()
    bucket = deployment.add("bucket", "uploads")
    for name, selected in (("first", first), ("second", second)):
        losses.notify(deployment, "all", bucket, losses.admitting_queue(deployment, name, S3), **selected)
    assert findings(deployment) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("build", "resource", "argument", "value"),
    [
        (losses.fifo_queue_without_suffix, ("aws_sqs_queue", "ledger"), "name", "ledger${var.x}"),
        (losses.standard_queue_with_suffix, ("aws_sqs_queue", "ledger"), "fifo_queue", UNKNOWN),
        (losses.target_on_other_bus, ("aws_cloudwatch_event_target", "paid"), "event_bus_name", UNKNOWN),
        (losses.schedule_on_custom_bus, ("aws_cloudwatch_event_rule", "paid"), "schedule_expression", UNKNOWN),
        (losses.raw_delivery_to_function, ("aws_sns_topic_subscription", "work"), "raw_message_delivery", UNKNOWN),
        (losses.filter_ignores_wrapper, ("aws_sns_topic_subscription", "work"), "raw_message_delivery", UNKNOWN),
        (losses.short_visibility, ("aws_sqs_queue", "jobs"), "visibility_timeout_seconds", UNKNOWN),
        (
            losses.large_fifo_batch,
            ("aws_lambda_event_source_mapping", "poller"),
            "provisioned_poller_config",
            [{"a": 2}],
        ),
    ],
)
def test_a_setting_that_may_remedy_a_fault_gives_no_finding(build, resource, argument, value):
    deployment = build(is_faulty=True)
    deployment.terraform[resource][argument] = value
    assert findings(deployment) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("patterns", "expected"),
    [
        ([{"body": {"Type": ["Notification"]}}], []),
        ([{"body": {"MessageAttributes": {"kind": {"Value": ["resize"]}}}}], []),
        ([{"kind": [{"exists": False}]}], []),
        ([{"body": {"Message": {"kind": ["resize"]}}}], [DEAD]),
        ([{"body": {"Subject": ["resize"]}}, {"kind": ["resize"]}], [DEAD]),
    ],
)
def test_a_poller_may_filter_on_the_wrapper(patterns, expected):
    deployment = Deployment()
    queue = losses.admitting_queue(deployment, "jobs", SNS)
    deployment.subscribe(deployment.store("topic", "orders"), queue)
    losses.poll(deployment, queue, *patterns)
    assert findings(deployment) == expected


@pytest.mark.slow
def test_the_suffix_shows_that_an_external_queue_is_fifo():
    deployment = Deployment()
    topic = deployment.store("topic", "orders")
    losses.subscribe(deployment, "far", topic, "sqs", "arn:aws:sqs:eu-west-2:111122223333:ledger.fifo")
    assert findings(deployment) == ["MOM803 error"]


@pytest.mark.slow
@pytest.mark.parametrize(("attribute", "words"), [("function_name", "its name"), ("invoke_arn", "its invoke ARN")])
def test_a_target_needs_the_arn_of_a_function(attribute, words):
    deployment = Deployment()
    function = deployment.add("function", "worker")
    deployment.permit(
        function, EVENTS, deployment.rule("paid", None, losses.TILL, function._replace(attribute=attribute))
    )
    write(deployment.files("terraform"))
    (finding,) = check().findings
    assert words in finding.message


@pytest.mark.slow
@pytest.mark.parametrize(("options", "expected"), [({}, [REFUSED]), ({"subscription_role_arn": UNKNOWN}, [])])
def test_firehose_needs_a_role(options, expected):
    deployment = Deployment()
    losses.subscribe(deployment, "archive", deployment.store("topic", "orders"), "firehose", UNKNOWN, **options)
    assert findings(deployment) == expected


def sam_function(**events):
    entries = {name: {"Type": type_, "Properties": stated} for name, (type_, stated) in events.items()}
    return {"Type": "AWS::Serverless::Function", "Properties": {"Events": entries}}


@pytest.mark.slow
@pytest.mark.parametrize(("attribute", "expected"), [("arn", []), ("id", [REFUSED])])
def test_a_sam_event_needs_the_arn_of_its_queue(attribute, expected):
    deployment = Deployment()
    queue = deployment.store("queue", "jobs")._replace(attribute=attribute)
    deployment.template["Worker"] = sam_function(Job=("SQS", {"Queue": queue}))
    assert findings(deployment, "yaml") == expected


@pytest.mark.slow
@pytest.mark.parametrize(("second_topic", "expected"), [("refunds", []), ("orders", [REPLACED])])
def test_two_sam_events_cannot_subscribe_to_one_topic(second_topic, expected):
    deployment = Deployment()
    topics = {name: deployment.store("topic", name) for name in ("orders", "refunds")}
    deployment.template["Worker"] = sam_function(
        Paid=("SNS", {"Topic": topics["orders"], "FilterPolicy": {"kind": ["paid"]}}),
        Refunded=("SNS", {"Topic": topics[second_topic], "FilterPolicy": {"kind": ["refunded"]}}),
    )
    assert findings(deployment, "yaml") == expected


@pytest.mark.slow
@pytest.mark.parametrize(("visibility", "expected"), [(60, []), (59, ["MOM808 warning"])])
def test_the_timeouts_of_registry_modules_count(visibility, expected):
    modules = f"""
module "jobs" {{
  source                     = "terraform-aws-modules/sqs/aws"
  name                       = "jobs"
  visibility_timeout_seconds = {visibility}
}}
module "worker" {{
  source               = "terraform-aws-modules/lambda/aws"
  function_name        = "worker"
  timeout              = 60
  event_source_mapping = {{ jobs = {{ event_source_arn = module.jobs.queue_arn }} }}
}}
"""
    deployment = Deployment()
    deployment.store("topic", "orders")
    assert [code for code in findings(deployment, more=modules) if code != "MOM816 note"] == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("aws/more.tf", 'module "n" {\nsource = "example/events/aws"\nbucket = aws_s3_bucket.uploads.id\n}\n'),
        ("other/main.tf", 'resource "aws_s3_bucket_notification" "n" {\nbucket = "uploads"\neventbridge = true\n}\n'),
    ],
)
def test_a_module_or_another_deployment_may_switch_the_events_on(file, text):
    write(losses.silent_bucket(is_faulty=True).files("terraform"), "aws")
    write({file: text})
    report = check()
    assert set(codes(report)) == {"MOM816 note"}
    assert any("may be switched on elsewhere" in finding.message for finding in report.findings)


@pytest.mark.slow
def test_the_branches_of_one_declaration_do_not_clash():
    deployment = losses.sixth_target(is_faulty=False)
    text = deployment.files("terraform")["main.tf"]
    choice = "var.x ? aws_sqs_queue.copy0.arn : aws_sqs_queue.copy1.arn"
    text = text.replace("\narn = aws_sqs_queue.copy0.arn", f"\narn = {choice}").replace('target_id = "t0"\n', "")
    policies = [f"jsonencode({{deadLetterTargetArn = aws_sqs_queue.copy{number}.arn}})" for number in (0, 1)]
    text += f'resource "aws_sqs_queue" "jobs" {{\nredrive_policy = var.x ? {policies[0]} : {policies[1]}\n}}\n'
    write({"main.tf": text + 'variable "x" {}\n'})
    assert codes(check()) == []
